import Foundation
import Testing

@Suite("Names of actions")
struct ActionNameTests {
    @Test("No renderer decides by the name of an action")
    func renderers() throws {
        let paths = ["Command/PlaybookReports", "Command/PlaybookJobs/Output", "Formats/PlaybookRecord"]
        for path in paths {
            let files = try Repository.files("Sources/\(path)", endings: [".swift"])
            #expect(!files.isEmpty)
            #expect(files.flatMap(comparisons) == [], "declare an ActionPresentation in the action instead")
        }
    }

    @Test(
        "Each way to compare a name is found",
        arguments: [
            #"step.action == "get""#, #""get" != steps[0].action"#, "step.action == wanted",
            #"["put", "txn"].contains($0.action)"#, "reads.contains(action)", "hidden[step.action]",
            "switch shown.step.action {", #"if case "get" = step.action {"#, #"step.action.hasPrefix("member-")"#,
        ])
    func found(line: String) {
        #expect(comparisons(in: SourceFile(path: "A.swift", text: line)) == ["A.swift:1"])
    }

    @Test(
        "A renderer may print a name, and tell a group from an action",
        arguments: ["code(step.action)", "step.action == StepRecord.groupAction", "step.title == step.action"])
    func allowed(line: String) {
        #expect(comparisons(in: SourceFile(path: "A.swift", text: line)) == [])
    }

    /// The places where a file compares `action`, or looks it up.
    private func comparisons(in file: SourceFile) -> [String] {
        let action = #"([\w$?\[\]]+\.)*\baction\b"#
        let forms = [
            #"\baction [=!]= (?!StepRecord\.groupAction|nil)"#,
            #"" [=!~]?= \#(action)"#,
            #"contains\(\#(action)\)"#,
            #"\w\[\#(action)[\],]"#,
            #"switch \(?\#(action)"#,
            #"\baction\??\.(hasPrefix|hasSuffix|contains|starts)\("#,
        ]
        let pattern = forms.joined(separator: "|")
        return file.text.components(separatedBy: "\n").enumerated().compactMap { index, line in
            guard strstr(line, "action") != nil else { return nil }
            return line.range(of: pattern, options: .regularExpression) == nil ? nil : "\(file.path):\(index + 1)"
        }
    }
}
