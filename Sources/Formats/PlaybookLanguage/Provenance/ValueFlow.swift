/// The origins of a value that is on its way to a step: an input of a called playbook, the item of a loop, or the result
/// of an expression. The fields of a record are kept apart, and all elements of a list count as one.
struct ValueFlow: Sendable {
    struct Part: Sendable, Hashable {
        /// The field of the value that has this origin; empty for the value as a whole.
        var field: [String] = []
        var origin: ValueOrigin
        var form = ValueUse.Form.whole
        var isFromItem = false
    }

    private(set) var parts: Set<Part> = []

    init() {}

    init(_ root: ValueOrigin.Root) { parts = [Part(origin: ValueOrigin(root))] }

    /// A value that can come from any of these.
    init(_ flows: some Sequence<ValueFlow>) {
        for flow in flows { parts.formUnion(flow.parts) }
    }

    /// The flow of one of its fields.
    func selecting(_ name: String) -> ValueFlow {
        changing { part in
            if let first = part.field.first {
                part.field.removeFirst()
                return first == name
            }
            if part.form == .whole { part.origin.fields.append(name) }
            return true
        }
    }

    /// The flow of a record that has this value as one of its fields.
    func asField(_ name: String) -> ValueFlow {
        changing { part in
            part.field.insert(name, at: 0)
            return true
        }
    }

    /// The flow of a text or a result that is made of this value.
    func reduced(to form: ValueUse.Form) -> ValueFlow {
        changing { part in
            part.field = []
            part.form = max(part.form, form)
            return true
        }
    }

    /// The flow of `item`, if this is the list of a `for-each`.
    var item: ValueFlow {
        changing { part in
            part.isFromItem = true
            return true
        }
    }

    /// - Parameter change: returns false to drop the part.
    private func changing(_ change: (inout Part) -> Bool) -> ValueFlow {
        var flow = ValueFlow()
        for var part in parts {
            if change(&part) { flow.parts.insert(part) }
        }
        return flow
    }
}

extension InputDeclaration {
    /// The flow of what the declaration itself says of the value: its default or its choices.
    var flowOfDeclaration: ValueFlow {
        guard !choices.isEmpty || byDefault?.isBlank == false else { return ValueFlow() }
        return ValueFlow(.declared(isText: choices.isEmpty && byDefault?.type == .string, at: range))
    }

    /// The same for the fields of its records, whose defaults also complete the records that a caller gives.
    var flowOfFields: ValueFlow {
        guard case .records(let fields) = type else { return ValueFlow() }
        return ValueFlow(fields.map { ValueFlow([$0.flowOfDeclaration, $0.flowOfFields]).asField($0.name) })
    }
}

extension Value {
    fileprivate var isBlank: Bool { self == .string("") || self == .list([]) }
}
