import ArgumentParser
import PlaybookHost
import PlaybookJobs

/// The flags for a playbook's inputs, and for how it may read secrets.
struct PlaybookOptions: ParsableArguments {
    @Option(
        name: .customLong("set"),
        help: ArgumentHelp("Set an input; can be repeated.", valueName: "name=value"), completion: .inputName,
        transform: InputSetting.input)
    var settings: [InputSetting] = []

    @Option(
        name: .customLong("inputs"),
        help: ArgumentHelp(
            "A YAML file with input values; can be repeated. A later file wins, and --set overrides all.",
            valueName: "file"),
        completion: .file(), transform: pathOption)
    private var inputFiles: [String] = []

    /// The files of inputs, each once: a pipe cannot be read twice.
    var inputs: [String] { inputFiles.enumerated().filter { inputFiles.lastIndex(of: $1) == $0 }.map(\.element) }

    @Option(
        help: ArgumentHelp("Run only the steps with this id or tag; can be repeated.", valueName: "name"),
        completion: .stepName)
    var only: [String] = []

    @Option(
        help: ArgumentHelp("Skip the steps with this id or tag; can be repeated.", valueName: "name"),
        completion: .stepName)
    var skip: [String] = []

    @Flag(help: "Allow the playbook to run its commands, such as commands that restart members or print secrets.")
    var allowCommand = false

    @Flag(help: .rare("Allow passwords written in the playbook. For sandboxes and tests only."))
    var allowLiteralSecrets = false

    var givesInputs: Bool { !inputs.isEmpty || !settings.isEmpty || !only.isEmpty || !skip.isEmpty }

    func request(_ path: String, _ typed: TypedLine) -> PlaybookRequest {
        var request = PlaybookRequest(path: path)
        request.inputs.settings = settings.map { ($0.name, $0.text) }
        request.inputs.paths = inputs
        request.inputs.contextInPaths = typed.contextInPaths
        request.steps.only = only
        request.steps.skip = skip
        request.permissions.allowsCommands = allowCommand
        request.permissions.allowsLiteralSecrets = allowLiteralSecrets
        return request
    }
}
