import ArgumentParser
import PlaybookActions
import PlaybookEngine
import PlaybookHost
import PlaybookJobs
import PlaybookLanguage
import PlaybookRecord

/// `do`: runs one action, without a playbook.
struct DoCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "do",
        _superCommandName: "etcd-playbook",
        abstract: "Run one action, without writing a playbook.",
        discussion: """
            Examples:
              etcd-playbook do defragment
              etcd-playbook do put key=config/limit value=8
              etcd-playbook do get prefix=config/ show-values=true
              etcd-playbook do delete prefix=config/old/ --dry-run
              etcd-playbook do member-list --endpoints http://127.0.0.1:2379

            The action has the same plan, guards, lock and journal as in a playbook. Its arguments are those that \
            etcd-playbook explain ACTION lists, and show-values and timeout. Write several values as a,b or [a, b]. \
            As in a playbook, ${{ begins an expression; write $${{ for these characters.

            Exit codes: those of run.
            """
    )

    @ArgumentParser.Argument(help: "The action, for example defragment.", completion: .actionName)
    var action: String

    @ArgumentParser.Argument(
        help: ArgumentHelp("An argument of the action.", valueName: "name=value"), transform: InputSetting.init)
    var arguments: [InputSetting] = []

    @OptionGroup(title: "Confirmation")
    var confirmation: ConfirmationOptions

    @OptionGroup(title: "Limits")
    var limits: LimitOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    @OptionGroup(title: "Several clusters")
    var several: SeveralOptions

    @OptionGroup(title: "Journal")
    var state: StateOptions

    @OptionGroup(title: "Output")
    var options: RunOutputOptions

    func validate() throws {
        _ = try SingleStep(action, arguments)
        try confirmation.check(options)
    }

    @concurrent func run() async throws {
        try await SingleStep(action, arguments).run(
            confirmation, RunSurroundings(limits, connection, several, state, options))
    }
}

/// `snapshot save`: the action `snapshot`, for people who know the command from etcdctl.
struct SnapshotSaveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "save",
        _superCommandName: "etcd-playbook snapshot",
        abstract: "Take a snapshot of a cluster.",
        discussion: """
            Examples:
              etcd-playbook snapshot save backup.db
              etcd-playbook snapshot save s3://backups/etcd/today.db compress=true
              etcd-playbook snapshot save backup.db encrypt-for="$(age-keygen -y age.key)"

            The snapshot is verified before the file appears. The arguments after the file are those of the action snapshot: \
            etcd-playbook explain snapshot. With several contexts, write {context} in the name of the file.

            Exit codes: those of run.
            """
    )

    @ArgumentParser.Argument(help: "The file to write, or s3://BUCKET/NAME.", completion: .file())
    var file: String

    @ArgumentParser.Argument(
        help: ArgumentHelp("An argument of the action snapshot.", valueName: "name=value"),
        transform: InputSetting.init)
    var arguments: [InputSetting] = []

    @OptionGroup(title: "Confirmation")
    var confirmation: ConfirmationOptions

    @OptionGroup(title: "Limits")
    var limits: LimitOptions

    @OptionGroup(title: "Connection")
    var connection: ConnectionOptions

    @OptionGroup(title: "Several clusters")
    var several: SeveralOptions

    @OptionGroup(title: "Journal")
    var state: StateOptions

    @OptionGroup(title: "Output")
    var options: RunOutputOptions

    private var step: SingleStep {
        get throws { try SingleStep("snapshot", [InputSetting("to=\(file)")] + arguments) }
    }

    func validate() throws {
        _ = try step
        try confirmation.check(options)
    }

    @concurrent func run() async throws {
        try await step.run(confirmation, RunSurroundings(limits, connection, several, state, options), writing: file)
    }
}

/// A playbook with one step, from words on the command line.
struct SingleStep {
    private let action: String
    /// The arguments in the form of a playbook.
    private var lines: [String] = []
    /// The keys of the step itself, in the same form.
    private var settings: [String] = []
    private var warnings: [String] = []

    private static let stepKeys = ["show-values", "timeout"]

    init(_ name: String, _ arguments: [InputSetting]) throws {
        let actions = Catalog.all.declarations
        guard let declaration = actions.first(where: { $0.name == name || $0.otherNames.contains(name) }) else {
            let near = NearMiss.of(name, among: actions.map(\.name)).map { "did you mean \"\($0)\"? " } ?? ""
            throw ValidationError("unknown action \"\(name)\"; \(near)etcd-playbook explain actions lists them all")
        }
        action = declaration.name
        let fields = declaration.arguments
        for argument in arguments {
            if Self.stepKeys.contains(argument.name), !fields.contains(where: { $0.name == argument.name }),
                !argument.text.contains(where: \.isNewline)
            {
                settings.append("    \(argument.name): \(argument.text)")
                continue
            }
            guard let field = fields.first(where: { $0.name == argument.name }) else {
                let near =
                    NearMiss.of(argument.name, among: fields.map(\.name)).map { "did you mean \"\($0)\"? " } ?? ""
                throw ValidationError(
                    "\(action) has no argument \"\(argument.name)\"; \(near)see etcd-playbook explain \(action)")
            }
            guard !argument.text.contains(where: \.isNewline) || field.shape.isText else {
                throw ValidationError("the value of \(argument.name) must be in one line")
            }
            // An empty variable of the shell must not turn `encrypt-for=$KEY` into a backup without encryption.
            guard field.shape.isText || argument.text.contains(where: { !$0.isWhitespace && $0 != "," }) else {
                throw ValidationError("the value of \(argument.name) is empty; write a value, or remove the argument")
            }
            if field.shape.isText, argument.text.contains(/^\{\s*(base64|hex)\s*:.*\}$/) {
                warnings.append(
                    "\(argument.name) is taken as text, with the braces; only a playbook decodes base64 and hex")
            }
            lines.append("      \(argument.name): \(field.shape.yaml(argument.text))")
        }
    }

    var playbook: String {
        let head = ["version: 1", "name: \(action)", "steps:", "  - action: \(action)"]
        return (head + settings + (lines.isEmpty ? [] : ["    with:"]) + lines).joined(separator: "\n") + "\n"
    }

    private var origin: PlaybookOrigin {
        var origin = PlaybookOrigin(name: action)
        for (index, line) in playbook.split(separator: "\n").enumerated() where line.hasPrefix("    ") {
            let head = line.prefix { $0 != ":" }
            origin.arguments[index + 1] = (String(head.drop { $0 == " " }), head.count + 2)
        }
        return origin
    }

    /// - Parameter file: the file that the step writes; `{context}` in it stands for the name of each cluster.
    func run(_ confirmation: ConfirmationOptions, _ surroundings: RunSurroundings, writing file: String? = nil)
        async throws
    {
        // An expression can make a name for each cluster, too.
        let paths = file?.contains("${{") == false ? [file] : []
        try await surroundings.run(confirmation, reading: [], writing: paths, origin: origin) {
            output, context throws(SessionFailure) in
            for warning in warnings { output.warn(warning) }
            let file = try KeptPlaybook(
                file == nil ? playbook : pathOfContext(playbook, context), name: action,
                in: surroundings.state.folder(output))
            return (SessionRequest(path: file.path), { file.remove(after: $0) })
        }
    }
}

extension ArgumentShape {
    /// Whether every value is text.
    fileprivate var isText: Bool {
        switch self {
        case .text, .bytes, .choice, .scalar(.string), .scalar(.bytes), .expression: true
        case .literal(let shape): shape.isText
        default: false
        }
    }

    /// A value from the command line as a playbook has it. Text is quoted, so that `007` and `yes` stay text.
    fileprivate func yaml(_ text: String) -> String {
        switch self {
        case _ where isText: JSONValue.string(text).line
        case .literal(let shape): shape.yaml(text)
        case .list(let element) where !text.hasPrefix("["):
            "[" + text.split(separator: ",").map { element.yaml(String($0)) }.joined(separator: ", ") + "]"
        case .either(let shapes) where text.contains(",") && !text.hasPrefix("{"):
            shapes.first { if case .list = $0 { true } else { false } }?.yaml(text) ?? text
        default: text
        }
    }
}
