import ClusterReading
package import EtcdClient
package import KubernetesObjects
import PlaybookLanguage

/// The keys that a person has named on the command line, by their bytes or as Kubernetes calls its objects.
package enum KeySelection: Sendable, Hashable {
    case keys([[UInt8]])
    case prefix([UInt8])
    /// All objects of a Kubernetes namespace, and the namespace itself.
    case namespace(String, KubernetesRoot)
    /// Objects by their names, while it is unknown whether they are those of OpenShift.
    indirect case either(KeySelection, openShift: KeySelection)

    /// Reads `--prefix`: text with which keys begin, or a name such as `secret shop/database`.
    package init(prefix text: String) { self.init { KeySelection(prefix: text, below: $0) } }

    /// Reads the names of single keys. `secret shop/database` may be two arguments.
    package init(keys texts: [String]) { self.init { KeySelection(keys: texts, below: $0) } }

    private init(_ below: (KubernetesRoot) -> KeySelection) {
        let usual = below(.registry)
        let other = below(.openShift)
        self = usual == other ? usual : .either(usual, openShift: other)
    }

    package init(prefix text: String, below root: KubernetesRoot) {
        switch KubernetesChoice(text, below: root) {
        case .object(let name): self = name.kind == "namespace" ? .namespace(name.name, root) : .keys([name.key])
        case .prefix(let prefix): self = .prefix(Array(prefix.utf8))
        case nil: self = .prefix(Array(text.utf8))
        }
    }

    package init(keys texts: [String], below root: KubernetesRoot) {
        let joined = texts.count == 2 ? KubernetesChoice(texts.joined(separator: " "), below: root) : nil
        if case .object(let name)? = joined {
            self = .keys([name.key])
        } else {
            self = .keys(
                texts.map { text in
                    if case .object(let name)? = KubernetesChoice(text, below: root) {
                        name.key
                    } else {
                        Array(text.utf8)
                    }
                })
        }
    }

    /// The keys that the names mean in a cluster: those of OpenShift if it has only such.
    package func settled(by client: EtcdClient) async -> KeySelection {
        guard case .either(let usual, let openShift) = self else { return self }
        func has(_ root: KubernetesRoot) async -> Bool {
            (try? await DirectReader(client).hasKeys(below: root.rawValue)) == true
        }
        guard await has(.openShift) else { return usual }
        return await has(.registry) ? usual : openShift
    }

    /// Finds out whether a key is chosen.
    package var filter: @Sendable (UnsafeRawBufferPointer) -> Bool {
        switch self {
        case .prefix(let prefix): return { $0.starts(with: prefix) }
        case .keys(let keys):
            let wanted = Set(keys)
            return { wanted.contains(Array($0)) }
        case .either(let usual, let openShift):
            return { [first = usual.filter, second = openShift.filter] in first($0) || second($0) }
        case .namespace(let name, let root):
            let part = Array("/\(name)/".utf8)
            let own = Array("\(root.rawValue)namespaces/\(name)".utf8)
            return { key in
                guard KubernetesRoot(of: key) == root else { return false }
                // Most keys are of other namespaces, which shows faster than their names can be read.
                let isBelow = key.indices.contains { key[$0] == part[0] && key[$0...].starts(with: part) }
                return isBelow ? KubernetesName(key: key)?.namespace == name : key.elementsEqual(own)
            }
        }
    }

    /// The key of the run lock. It is no data: written back, it would never be released.
    package static let runLock = Array(LockSettings.key(below: LockSettings().prefix.value).utf8)

    /// Like `filter`, without the run lock.
    package var data: @Sendable (UnsafeRawBufferPointer) -> Bool {
        { [filter] key in filter(key) && !key.elementsEqual(Self.runLock) }
    }

    /// The range in which all chosen keys are.
    package var range: KeyRange {
        switch self {
        case .prefix(let prefix): prefix.isEmpty ? .all : .prefix(prefix)
        case .keys(let keys): keys.count == 1 ? .key(keys[0]) : .all
        case .namespace(_, .registry): .prefix(KubernetesRoot.registry.rawValue)
        case .namespace, .either: .all
        }
    }
}
