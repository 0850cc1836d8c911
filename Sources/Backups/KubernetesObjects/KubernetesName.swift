/// The name of an object as people write it, such as `secret shop/database`, and the key where Kubernetes stores it.
package struct KubernetesName: Sendable, Hashable, CustomStringConvertible {
    /// The singular of a built-in kind; for a custom resource the plural with the group, as in
    /// `certificates.cert-manager.io`.
    package var kind: String
    /// Nil if the object is in no namespace.
    package var namespace: String?
    package var name: String
    package var root = KubernetesRoot.registry

    package var description: String { "\(kind) \(namespace.map { "\($0)/" } ?? "")\(name)" }

    /// The object that is stored at a key; nil for another key.
    package init?(key: some Sequence<UInt8>) {
        let key = Array(key)
        guard let root = KubernetesRoot(of: key) else { return nil }
        let parts = String(decoding: key, as: UTF8.self).split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count >= 4, !parts.dropFirst(2).contains("") else { return nil }
        self.init(path: parts.dropFirst(2).map(String.init))
        self.root = root
    }

    private init?(path rest: [String]) {
        for length in [2, 1] where rest.count > length {
            guard let known = KubernetesKind.stored(at: rest[..<length].joined(separator: "/")) else { continue }
            self.init(known.singular, rest[length...], isNamespaced: known.isNamespaced)
            return
        }
        // A custom resource: its group, its plural, and the names.
        if rest[0].contains("."), rest.count > 2 {
            self.init("\(rest[1]).\(rest[0])", rest[2...], isNamespaced: rest.count > 3)
        } else {
            self.init(rest[0], rest[1...], isNamespaced: rest.count > 2)
        }
    }

    private init?(_ kind: String, _ names: ArraySlice<String>, isNamespaced: Bool) {
        guard names.count == (isNamespaced ? 2 : 1), let name = names.last else { return nil }
        self.kind = kind
        self.name = name
        namespace = isNamespaced ? names.first : nil
    }

    /// The owner of an object, which is in the same namespace or in none.
    ///
    /// - Parameter apiVersion: such as `apps/v1`.
    package init(kind: String, apiVersion: String, name: String, besideNamespace namespace: String?) {
        let known = KubernetesKind.named(kind)
        let group = apiVersion.contains("/") ? String(apiVersion.prefix { $0 != "/" }) : ""
        // A custom resource can have the name of a built-in one.
        let isBuiltIn = known != nil && (!group.contains(".") || group.hasSuffix(".k8s.io"))
        self.kind = isBuiltIn ? known?.singular ?? kind : "\(Self.plural(kind.lowercased())).\(group)"
        self.name = name
        self.namespace = isBuiltIn && known?.isNamespaced == false ? nil : namespace
    }

    /// The key. For a custom resource it is a guess, because only its definition has the plural.
    package var key: [UInt8] {
        Array(("\(root.rawValue)\(Self.path(of: kind))/" + (namespace.map { "\($0)/" } ?? "") + name).utf8)
    }

    /// Whether the place of the kind is certain.
    package var isBuiltIn: Bool { KubernetesKind.named(kind) != nil }

    static func path(of kind: String) -> String {
        if let known = KubernetesKind.named(kind) { return known.path }
        guard let dot = kind.firstIndex(of: ".") else { return kind }
        return "\(kind[kind.index(after: dot)...])/\(kind[..<dot])"
    }

    /// The plural of a kind by the rules of English, as most definitions have it.
    static func plural(_ kind: String) -> String {
        if kind.hasSuffix("s") || kind.hasSuffix("x") || kind.hasSuffix("ch") || kind.hasSuffix("sh") {
            return kind + "es"
        }
        if kind.hasSuffix("y"), let before = kind.dropLast().last, !"aeiou".contains(before) {
            return kind.dropLast() + "ies"
        }
        return kind + "s"
    }
}

/// What a person names with a text such as `secret shop/database`, `secret shop` or `namespace shop`.
package enum KubernetesChoice: Sendable, Hashable {
    case object(KubernetesName)
    /// All objects of a kind in a namespace, below this prefix.
    case prefix(String)

    /// Nil if the text is not such a name: a kind that Kubernetes has, or the plural and group of a custom resource; one
    /// space; and a valid name. No key of Kubernetes has a space, and other keys rarely look like this.
    package init?(_ text: String, below root: KubernetesRoot = .registry) {
        let words = text.split(separator: " ", omittingEmptySubsequences: false)
        guard words.count == 2, Self.isKind(words[0]) else { return nil }
        let kind = String(words[0])
        let names = words[1].split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        guard names.count <= 2, names.allSatisfy(Self.isName) else { return nil }
        let known = KubernetesKind.named(kind)
        var name = KubernetesName(kind: known?.singular ?? kind.lowercased(), name: names[names.count - 1])
        name.root = root
        if names.count == 2 {
            guard known?.isNamespaced != false else { return nil }
            name.namespace = names[0]
            self = .object(name)
        } else if known?.isNamespaced == false {
            self = .object(name)
        } else {
            self = .prefix("\(root.rawValue)\(KubernetesName.path(of: name.kind))/\(names[0])/")
        }
    }

    private static func isKind(_ word: Substring) -> Bool {
        if KubernetesKind.named(String(word)) != nil { return true }
        let parts = word.split(separator: ".", omittingEmptySubsequences: false)
        return parts.count > 2
            && parts.allSatisfy { part in
                !part.isEmpty && part.utf8.allSatisfy { isLetterOrDigit($0) || $0 == UInt8(ascii: "-") }
            }
    }

    private static func isName(_ text: String) -> Bool {
        guard let first = text.utf8.first, isLetterOrDigit(first) else { return false }
        return text.utf8.allSatisfy { isLetterOrDigit($0) || "-.:_".utf8.contains($0) }
    }

    private static func isLetterOrDigit(_ byte: UInt8) -> Bool {
        (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte | 0x20)
            || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
    }
}

extension KubernetesName {
    fileprivate init(kind: String, name: String) {
        self.kind = kind
        namespace = nil
        self.name = name
    }
}
