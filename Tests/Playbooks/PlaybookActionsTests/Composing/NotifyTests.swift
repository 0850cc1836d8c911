import Foundation
import PlaybookActions
import PlaybookEngine
import PlaybookLanguage
import PlaybookRecord
import TestSupport
import Testing

@Suite("Where notifications go")
struct WebhookURLTests {
    @Test(
        "A URL with a host, and nothing in it that is a secret or cannot be sent",
        arguments: [
            ("https://hooks.example.com/etcd?a=b", true), ("http://127.0.0.1:8080", true), ("http://[::1]:80/x", true),
            ("HTTPS://x/", true), ("ftp://x/", false), ("https://", false), ("https:///x", false),
            ("https://user:secret@x/", false), ("https://x:0/", false), ("https://x:99999/", false),
            ("https://x/a b", false), ("https://x/#a", false), ("https://x/\r\nHost: y", false), ("x", false),
            ("https://[::1/", false), (" https://x/a\r\n", true),
        ])
    func urls(text: String, isRight: Bool) { #expect((WebhookURL(text: text) != nil) == isRight) }
}

@Suite("Text for chat servers")
struct ChatTextTests {
    @Test("A sign that a combining mark follows is escaped too")
    func combiningMarks() throws {
        let playbook = PlaybookIdentity(name: "<\u{301}&\u{301}>\u{301} @here\u{301} ](\u{301}", path: "", digest: "")
        let record = RunRecord(kind: .run, playbook: playbook, run: RunIdentity(id: "", started: .now()))
        let json = PlaybookActions.Notification(record) { $0 }.json
        let fields = try #require(try JSONSerialization.jsonObject(with: Data(json.utf8)) as? [String: Any])
        let text = try #require(fields["text"] as? String)
        let escaped = "&lt;\u{301}&amp;\u{301}&gt;\u{301} @\u{200B}here\u{301} ]\u{200B}(\u{301}"
        #expect(text.utf8.starts(with: escaped.utf8), "\(text)")
    }

    @Test(
        "A long summary fits into 2,000 characters, and keeps the beginning of each entry",
        arguments: ["a", "&", "😀", "@here "], [1, 5, 40])
    func length(filler: String, entries: Int) throws {
        let playbook = PlaybookIdentity(name: "backup", path: "", digest: "")
        let long = String(repeating: filler, count: 3000)
        var record = RunRecord(kind: .run, playbook: playbook, run: RunIdentity(id: "", started: .now()))
        record.error = FailureRecord(kind: "failed", message: long)
        record.raise((0..<entries).map { Attention(.memberDown, "m\($0) \(long)", help: "") }, accepting: [])
        let json = PlaybookActions.Notification(record, job: "shop/nightly") { $0 }.json
        let fields = try #require(try JSONSerialization.jsonObject(with: Data(json.utf8)) as? [String: Any])
        let text = try #require(fields["text"] as? String)
        #expect((1800...2000).contains(text.utf16.count))
        #expect(text.hasPrefix("shop/nightly: backup: ") && text.contains("Shortened"))
        #expect((0..<min(entries, 11)).allSatisfy { text.contains("Needs attention: m\($0) ") })
        #expect(!text.replacing("&amp;", with: "").contains("&") && !text.contains("@here"))
        #expect(fields["error"] as? String == long && (fields["attention"] as? [Any])?.count == entries)
    }
}

extension OnRealClusters {
    @Suite("Webhooks that are told of a run", .cluster(.one))
    struct NotifyTests {
        private func object(_ text: String) throws -> [String: Any] {
            try #require(try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any])
        }

        @Test("A host that takes the message and never answers ends the step, not the run's patience")
        func silent() async throws {
            let server = try RawServer { connection in while connection.readHead() != nil {} }
            try await OnRealClusters.onCluster(of: .lane) { session in
                let record = try await session.run(
                    "- action: notify\n  with: {url: \"http://127.0.0.1:\(server.port)\", answer-timeout: 300ms}")
                #expect(record.steps[0].error?.kind == "timed-out", "\(record.problems)")
            }
        }

        @Test("The steps so far are told, with their failures, and no secret")
        func body() async throws {
            let hook = try WebhookStub()
            try await OnRealClusters.onCluster(
                of: .lane, secrets: ["token": "s3cr3t-token", "url": hook.url + "/secret"]
            ) {
                session in
                var session = session
                session.catalog = .withTrials
                let steps = """
                    - block:
                        - {action: put, with: {key: n, value: a}}
                        - {action: trial, id: bad, with: {book: n, mark: hunter22, failures: 9}}
                      always:
                        - action: notify
                          with: {secret-url: {env: url}, bearer-token: {env: token}}
                    """
                var planned = try await session.plan(steps)
                #expect(hook.calls.isEmpty, "a plan tells nobody")
                planned.setting.host.redact = { $0.replacing("hunter22", with: "***") }
                let record = await planned.run()
                #expect(record.verdict == .failed)
                let call = try #require(hook.calls.first)
                #expect(call.head.hasPrefix("POST /secret HTTP/1.1"))
                #expect(call.head.lowercased().contains("authorization: bearer s3cr3t-token"))
                let body = try object(call.body)
                #expect(body["failed"] as? Bool == true)
                #expect((body["text"] as? String)?.contains("step 3, \"bad\", failed") == true)
                let told = try #require(body["steps"] as? [[String: Any]])
                #expect(told.map { $0["status"] as? String } == ["succeeded", "failed"])
                #expect(!call.body.contains("hunter22") && call.body.contains("trial 1 of ***"))
            }
        }

        @Test("A body of its own replaces all; an answer but 2xx, and no answer, fail the step")
        func failures() async throws {
            let hook = try WebhookStub()
            let refusing = try WebhookStub(status: "302 Found")
            try await OnRealClusters.onCluster(of: .lane) { session in
                let sent = try await session.run(
                    "- action: notify\n  with: {url: \(hook.url)/x, body: 'run=${{ run.id }}', content-type: text/plain}"
                )
                #expect(sent.verdict == .done, "\(sent.problems)")
                #expect(sent.output("status") == .integer(204))
                #expect(hook.calls.map(\.body) == ["run=test"])
                let refused = try await session.run("- action: notify\n  with: {url: \(refusing.url)}")
                #expect(refused.steps[0].error?.message.hasSuffix("responded with status 302") == true)
                let nobody = try await session.run(
                    "- action: notify\n  with: {url: 'http://127.0.0.1:1/'}\n  retry: {attempts: 2, backoff: 1ms}")
                // The cluster can be reached.
                #expect(nobody.steps[0].error?.kind == "failed")
                #expect(nobody.steps[0].notes.contains { $0.hasPrefix("attempt 1 of 2") })
            }
        }
    }
}
