/// A playbook that `init` can write.
package struct Starter: Sendable {
    package let name: String
    package let text: String

    /// Its description.
    package var summary: String {
        let key = "description: "
        return text.split(separator: "\n").first { $0.hasPrefix(key) }.map { String($0.dropFirst(key.count)) } ?? ""
    }

    package static func named(_ name: String) -> Starter? { (shipped + earlier).first { $0.name == name } }
}
