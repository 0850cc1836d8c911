import CLibYAML

/// libyaml's parser over bytes that outlive it.
@safe struct EventStream: ~Copyable {
    private let parser: UnsafeMutablePointer<yaml_parser_t>

    /// Nil if out of memory.
    init?(_ bytes: UnsafeBufferPointer<UInt8>) {
        unsafe parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)
        guard unsafe yaml_parser_initialize(parser) == 1 else {
            unsafe parser.deallocate()
            return nil
        }
        unsafe yaml_parser_set_encoding(parser, YAML_UTF8_ENCODING)
        unsafe yaml_parser_set_input_string(parser, bytes.baseAddress, bytes.count)
    }

    deinit {
        unsafe yaml_parser_delete(parser)
        unsafe parser.deallocate()
    }

    /// The next event; nil after an error, which `failure` returns.
    func next() -> YAMLEvent? {
        var event = unsafe yaml_event_t()
        guard unsafe yaml_parser_parse(parser, &event) == 1 else { return nil }
        defer { unsafe yaml_event_delete(&event) }
        guard let kind = unsafe Self.kind(of: event) else { return nil }
        let (start, end) = unsafe (event.start_mark, event.end_mark)
        return YAMLEvent(
            kind: kind, range: SourceRange(Self.position(start), Self.position(end)),
            indices: Int(clamping: start.index)..<max(Int(clamping: start.index), Int(clamping: end.index)))
    }

    /// libyaml's error, with its position.
    var failure: ParserFault {
        let parser = unsafe parser.pointee
        let problem = unsafe parser.problem.map { unsafe String(cString: $0) }
        let context = unsafe parser.context.map { unsafe String(cString: $0) }
        return unsafe ParserFault(
            problem: problem ?? "cannot be read", position: Self.position(parser.problem_mark), context: context,
            start: context == nil ? nil : Self.position(parser.context_mark))
    }

    private static func position(_ mark: yaml_mark_t) -> SourcePosition {
        SourcePosition(line: Int(clamping: mark.line) + 1, column: Int(clamping: mark.column) + 1)
    }

    private static func kind(of event: yaml_event_t) -> YAMLEvent.Kind? {
        switch unsafe event.type {
        case YAML_STREAM_START_EVENT: return .streamStart
        case YAML_STREAM_END_EVENT: return .streamEnd
        case YAML_DOCUMENT_START_EVENT:
            let start = unsafe event.data.document_start
            let hasTags = unsafe start.tag_directives.start != start.tag_directives.end
            return unsafe .documentStart(hasDirective: start.version_directive != nil || hasTags)
        case YAML_DOCUMENT_END_EVENT: return .documentEnd
        case YAML_ALIAS_EVENT: return unsafe .alias(text(event.data.alias.anchor) ?? "")
        case YAML_SCALAR_EVENT: return unsafe scalar(event.data.scalar)
        case YAML_SEQUENCE_START_EVENT:
            let start = unsafe event.data.sequence_start
            return unsafe .sequenceStart(
                .init(anchor: text(start.anchor), tag: text(start.tag)),
                isFlow: start.style == YAML_FLOW_SEQUENCE_STYLE)
        case YAML_SEQUENCE_END_EVENT: return .sequenceEnd
        case YAML_MAPPING_START_EVENT:
            let start = unsafe event.data.mapping_start
            return unsafe .mappingStart(
                .init(anchor: text(start.anchor), tag: text(start.tag)),
                isFlow: start.style == YAML_FLOW_MAPPING_STYLE)
        case YAML_MAPPING_END_EVENT: return .mappingEnd
        default: return nil
        }
    }

    private typealias ScalarEvent = yaml_event_s.__Unnamed_union_data.__Unnamed_struct_scalar

    private static func scalar(_ scalar: ScalarEvent) -> YAMLEvent.Kind {
        let bytes = unsafe UnsafeBufferPointer(start: scalar.value, count: scalar.length)
        let style: Scalar.Style =
            switch unsafe scalar.style {
            case YAML_SINGLE_QUOTED_SCALAR_STYLE: .singleQuoted
            case YAML_DOUBLE_QUOTED_SCALAR_STYLE: .doubleQuoted
            case YAML_LITERAL_SCALAR_STYLE: .literal
            case YAML_FOLDED_SCALAR_STYLE: .folded
            default: .plain
            }
        let properties = unsafe YAMLEvent.Properties(anchor: text(scalar.anchor), tag: text(scalar.tag))
        return unsafe .scalar(String(decoding: bytes, as: UTF8.self), style, properties)
    }

    private static func text(_ pointer: UnsafeMutablePointer<UInt8>?) -> String? {
        unsafe pointer.map { unsafe String(cString: $0) }
    }
}

/// One event of a YAML stream, with its position. Lines and columns count from 1.
struct YAMLEvent {
    enum Kind {
        case streamStart, streamEnd, documentEnd, sequenceEnd, mappingEnd
        case documentStart(hasDirective: Bool)
        case alias(String)
        case scalar(String, Scalar.Style, Properties)
        case sequenceStart(Properties, isFlow: Bool)
        case mappingStart(Properties, isFlow: Bool)
    }

    /// The tag and the anchor of a node.
    struct Properties {
        var anchor: String?
        var tag: String?
    }

    var kind: Kind
    var range: SourceRange
    /// The code points before the event and before its end.
    var indices: Range<Int>

    /// Whether it is the second brace of `{{`.
    func isBraceRightBehind(_ first: YAMLEvent) -> Bool {
        guard case .mappingStart(_, true) = kind, case .mappingStart(_, true) = first.kind else { return false }
        return indices.lowerBound == first.indices.lowerBound + 1
    }
}
