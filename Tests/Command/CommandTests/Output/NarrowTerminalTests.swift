import EtcdSandbox
import TestSupport
import Testing

extension Command {
    @Suite("What an operator reads at 80 columns", .cluster(.one))
    struct NarrowTerminal {
        private let folder: PlaybookFolder
        private let endpoint: String

        init() throws {
            folder = try PlaybookFolder()
            endpoint = try TestCluster.current.endpoints[0]
        }

        /// The lines on the terminal. Questions are answered with yes.
        private func lines(_ arguments: String) async throws -> [Substring] {
            let command = "stty cols 80; \"$ETCD_PLAYBOOK\" \(arguments) --state-dir state --color never"
            let ended = try await folder.shell("echo y | script -qefc '\(command)' /dev/null")
            let lines = ended.output.split(whereSeparator: \.isNewline)
            for line in lines { #expect(line.count <= 80, "\(line)") }
            return lines
        }

        @Test("A run shows the members once, and history shows it again")
        func run() async throws {
            let name = "a-playbook-with-a-long-name"
            let title = String(repeating: "A long title. ", count: 7)
            let step = "  - {name: \(title), action: put, with: {key: narrow, value: x}}\n"
            try folder.playbook(name, step + Steps.put)
            let run = try await lines("run \(name).yaml --endpoints \(endpoint) --progress none")
            #expect(run.last?.hasPrefix("Run: done") == true, "\(run)")
            #expect(run.count { $0.contains(endpoint) } == 1 && !run.contains { $0.contains("uorum") }, "\(run)")
            #expect(try await lines("history").contains { $0.contains(name) && $0.contains(/^\d{8}T\d{6}Z-/) })
            let shown = try await lines("history last --report html=run.html")
            #expect(shown.contains { $0.contains("+ key narrow") })
            #expect(try folder.read("run.html").contains(name))
            #expect(try await lines("do defragmnt").contains { $0.hasPrefix("error: ") })
        }

        @Test("A long command in an instruction stays one line, so that it can be pasted")
        func instruction() async throws {
            let message = "ssh node-3 mv" + String(repeating: " /var/lib/etcd/member", count: 5)
            try folder.playbook("ask", "  - {action: pause, with: {message: \(message)}}")
            let run = "stty cols 80; \"$ETCD_PLAYBOOK\" run ask.yaml -y --endpoints \(endpoint) --state-dir state"
            let ended = try await folder.shell("echo y | script -qefc '\(run)' /dev/null")
            #expect(ended.output.contains("\(message)\r\nContinue?"), "\(ended.output)")
        }

        @Test("The sentences of an instruction break between words")
        func sentences() async throws {
            let message = String(repeating: "Then restart etcd on that host. ", count: 6) + "Keep its data."
            try folder.playbook("ask", "  - {action: pause, with: {message: \(message)}}")
            let shown = try await lines("run ask.yaml -y --endpoints \(endpoint) --progress none")
            #expect(shown.joined(separator: " ").contains(message), "\(shown)")
        }

        @Test("A plan names all missing secrets, and a log has the error once")
        func secrets() async throws {
            let users = "[{name: root, password: {env: NO_A}, roles: [root]}, {name: b, password: {env: NO_B}}]"
            try folder.playbook(
                "users",
                "  - {action: auth-bootstrap, with: {users: \(users)}}\n"
                    + "  - {action: user-add, with: {user: c, password: {env: NO_C}}}")
            let ended = try await folder.shell("$ETCD_PLAYBOOK plan users.yaml --endpoints \(endpoint) 2>&1")
            ended.expect(78, "set NO_A", "set NO_B", "set NO_C")
            #expect(ended.output.ranges(of: "error: ").count == 1, "\(ended.output)")
        }
    }
}
