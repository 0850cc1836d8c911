import PlaybookLanguage
import Testing

@Suite("Keys and ranges in playbooks")
struct KeyArgumentTests {
    private func scope(_ value: String) -> Scope {
        var scope = Scope.standard
        scope.declare("inputs", "tenant", FieldType(.string))
        scope.set("inputs.tenant", .string(value))
        scope.readFile = { _ in [] }
        return scope
    }

    private func problems(_ range: String, tenant: String = "") throws -> [String] {
        switch KeyRangeArgument.bind(try node(range), in: scope(tenant)) {
        case .bound(let range): range.shortened.map { [$0.message] } ?? []
        case .invalid(let findings): findings.map(\.message)
        case .unknown(let names): names
        }
    }

    @Test(
        "A range to change is known to be every key if its start is empty because of an expression or a file",
        arguments: [
            ("{prefix: \"${{ inputs.tenant }}\"}", "prefix"), ("{from-key: \"${{ inputs.tenant }}\"}", "from-key"),
            ("{key: \"${{ inputs.tenant }}\", range-end: b}", "key"), ("{prefix: {file: a}}", "prefix"),
            ("{prefix: \"${{ inputs.tenant }}${{ inputs.tenant }}\"}", "prefix"),
            ("{prefix: {base64: \"${{ inputs.tenant }}\"}}", "prefix"),
        ])
    func emptied(range: String, field: String) throws {
        let message = "\"\(field)\" is empty, because its expression has no text: that would select every key"
        #expect(try problems(range) == [message])
    }

    @Test(
        "Every key can be meant: with a word of its own, or with an empty text in the playbook itself",
        arguments: ["{all-keys: true}", "{prefix: \"\"}", "{from-key: \"\"}", "{prefix: {base64: \"\"}}"])
    func every(range: String) throws {
        #expect(try problems(range) == [])
    }

    @Test("A range to change is known to be larger if an expression at the end of its start has no text")
    func shortened() throws {
        let message = "\"prefix\" ends with an expression that has no text, so it would select more keys than intended"
        #expect(try problems("prefix: \"/t/${{ inputs.tenant }}\"") == [message])
        #expect(try problems("prefix: \"/t/${{ inputs.tenant }}\"", tenant: "a") == [])
        #expect(try problems("prefix: \"${{ inputs.tenant }}/t/\"") == [])
        #expect(try problems("key: \"/t/${{ inputs.tenant }}\"") == [])
        #expect(try problems("{key: a, range-end: \"${{ inputs.tenant }}\"}") != [])
        #expect(try problems("all-keys: false") == ["all-keys: false selects no keys"])
    }

    @Test(
        "The syntax of another tool in a key is a warning",
        arguments: [
            ("/${STAGE}/limit", "${STAGE}"), ("/$STAGE/limit", "$STAGE"), ("/$(hostname)/a", "$(hostname)"),
            ("/{{ stage }}/a", "{{ stage }}"), ("/pg/*", "*"), ("/${{ inputs.tenant }}/*", "*"),
        ])
    func foreign(key: String, syntax: String) throws {
        for range in ["key", "prefix", "from-key"] {
            let findings = KeyRangeArgument.check(try node("\(range): \"\(key)\""), in: scope("a"))
            #expect(findings.map(\.code) == [.foreignSyntax])
            #expect(findings.first?.message.contains("\"\(syntax)\"") == true)
        }
    }

    @Test(
        "Such characters can be meant, and a key can look odd",
        arguments: ["/a${{ '$' }}STAGE", "/a${{ '*' }}", "/price$", "/a$1", "/{a}", "/a/${{ inputs.tenant }}"])
    func meant(key: String) throws {
        #expect(KeyRangeArgument.check(try node("key: \"\(key)\""), in: scope("$NAME *")) == [])
    }
}

@Suite("Paths in playbooks")
struct PathArgumentTests {
    private struct Files: ArgumentSet {
        @Argument("A path.", isPath: true) var path: String
        @Argument("Another path.", isPath: true) var literal: Literal<String>?
        @Argument("Bytes.") var bytes: ByteText?
        @Argument("Any text.") var text: String?
    }

    private func scope() -> Scope {
        var scope = Scope.standard
        scope.declare("inputs", "folder", FieldType(.string))
        scope.set("inputs.folder", .string("~/from-input"))
        scope.readFile = { Array("content of \($0)".utf8) }
        scope.expandHome = { path throws(UnreadableContent) in
            guard path.hasPrefix("~") else { return path }
            guard path.hasPrefix("~/") else { throw UnreadableContent("there is no user \"\(path.dropFirst())\"") }
            return "/users/me" + path.dropFirst()
        }
        return scope
    }

    @Test("A leading ~ is the home folder, in paths alone")
    func home() throws {
        let text = "{path: ~/a, literal: ~/b, bytes: {file: ~/c}, text: ~/d}"
        let files = try #require(Files.bind(try node(text), in: scope()).value)
        #expect(files.path == "/users/me/a")
        #expect(files.literal?.value == "/users/me/b")
        #expect(files.bytes?.text == "content of /users/me/c")
        #expect(files.text == "~/d")
    }

    @Test(
        "An expression can be part of a path, and ./~ is a name that begins with a tilde",
        arguments: [
            ("${{ inputs.folder }}/a", "/users/me/from-input/a"), ("./~/a", "./~/a"), ("a~", "a~"),
            ("a${{ '$' }}HOME", "a$HOME"), ("c$/a$1", "c$/a$1"), ("$${{ a }}", "${{ a }}"),
        ])
    func written(path: String, value: String) throws {
        #expect(Files.check(try node("path: \"\(path)\""), in: scope()) == [])
        #expect(Files.bind(try node("path: \"\(path)\""), in: scope()).value?.path == value)
    }

    @Test("An unknown user is an error when the path is used")
    func unknownUser() throws {
        #expect(Files.check(try node("path: ~nobody"), in: scope()) == [])
        guard case .invalid(let findings) = Files.bind(try node("path: ~nobody"), in: scope()) else {
            Issue.record("it was bound")
            return
        }
        #expect(findings.map(short) == ["EP0210 1:7 there is no user \"nobody\""])
        #expect(findings.first?.help == "write ./~nobody if the file name begins with ~")
    }

    @Test(
        "Shell syntax is an error that says what to write",
        arguments: [
            ("a-$(date +%F).db", "$(date +%F)", "write ${{ run.stamp }} for the time of the run"),
            ("a-`date`.db", "`date`", "write ${{ run.stamp }} for the time of the run"),
            ("$HOME/a", "$HOME", "write ~ for the home directory"),
            ("${HOME}/a", "${HOME}", "write ~ for the home directory"),
            ("${{ inputs.folder }}/$NAME", "$NAME", "declare the input name, and write ${{ inputs.name }}"),
            ("a/$(hostname)", "$(hostname)", "declare an input for the value, and write ${{ inputs.NAME }}"),
            ("${DIR:-b}/a", "${DIR:-b}", "declare the input dir, and write ${{ inputs.dir }}"),
        ])
    func shellSyntax(path: String, syntax: String, help: String) throws {
        for key in ["path", "bytes: {file"] {
            let end = key == "path" ? "" : "}"
            let others = key == "path" ? "" : "path: a\n"
            let findings = Files.check(try node("\(others)\(key): \"\(path)\"\(end)"), in: scope())
            #expect(findings.map(\.code) == [.shellSyntax])
            #expect(findings.first?.message.contains("\"\(syntax)\"") == true)
            #expect(findings.first?.help == help)
        }
        #expect(Files.check(try node("{path: a, text: \"a $HOME `b`\"}"), in: scope()) == [])
    }

    @Test(
        "An address is not a path: its scheme would become a local folder", arguments: ["s3://b/one.db", "file:///a"])
    func address(_ address: String) throws {
        #expect(Files.check(try node("path: \(address)"), in: scope()).map(\.code) == [.invalidText])
        var scope = scope()
        scope.set("inputs.folder", .string(address))
        guard case .invalid(let findings) = Files.bind(try node("path: ${{ inputs.folder }}"), in: scope) else {
            Issue.record("it was bound")
            return
        }
        #expect(findings.map(\.code) == [.invalidText])
        #expect(Files.check(try node("path: ./\(address)"), in: scope) == [])
    }
}
