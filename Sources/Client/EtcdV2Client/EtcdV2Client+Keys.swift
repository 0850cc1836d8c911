import CurlHTTP
public import EtcdClient

extension EtcdV2Client {
    /// Reads a key or a directory.
    ///
    /// Hidden names, which start with `_`, are not listed. Read them by their own path.
    ///
    /// - Parameters:
    ///   - key: The path, such as `/config/mode`; `/` for everything.
    ///   - recursive: Whether to read everything below a directory, too.
    ///   - sorted: Whether nodes are sorted by name.
    ///   - quorum: Whether the read sees every earlier write, also if the member lags behind.
    public func get(
        _ key: String, recursive: Bool = false, sorted: Bool = false, quorum: Bool = false
    ) async throws(EtcdError) -> V2Response {
        var parameters: [V2Parameter] = []
        if recursive { parameters.append(V2Parameter("recursive", true)) }
        if sorted { parameters.append(V2Parameter("sorted", true)) }
        if quorum { parameters.append(V2Parameter("quorum", true)) }
        return try await event(.key("v2 get", .get, try V2Path(key), parameters))
    }

    /// Writes a key.
    ///
    /// - Parameters:
    ///   - key: The path. Directories above it are created.
    ///   - value: The value; nil for a directory and for a refresh.
    ///   - options: Conditions, the time to live, and whether it is a directory.
    @discardableResult
    public func set(
        _ key: String, _ value: String?, _ options: V2SetOptions = V2SetOptions()
    ) async throws(EtcdError) -> V2Response { try await write("v2 set", .put, key, value, options) }

    /// Writes a key that must not exist yet; throws `keyExists` if it does.
    @discardableResult
    public func create(_ key: String, _ value: String, ttl: Int64? = nil) async throws(EtcdError) -> V2Response {
        try await write("v2 create", .put, key, value, V2SetOptions(mustExist: false, ttl: ttl))
    }

    /// Writes a key that must exist; throws `keyNotFound` if it does not.
    @discardableResult
    public func update(_ key: String, _ value: String, ttl: Int64? = nil) async throws(EtcdError) -> V2Response {
        try await write("v2 update", .put, key, value, V2SetOptions(mustExist: true, ttl: ttl))
    }

    /// Renews the time to live of a key, and keeps its value. Watches do not report it.
    @discardableResult
    public func refresh(_ key: String, ttl: Int64) async throws(EtcdError) -> V2Response {
        try await write("v2 refresh", .put, key, nil, V2SetOptions(mustExist: true, ttl: ttl, isRefresh: true))
    }

    /// Writes a new key in a directory. The server names it by the index, so that names sort by age.
    ///
    /// - Returns: The answer; its node has the name.
    @discardableResult
    public func createInOrder(
        in directory: String, _ value: String, ttl: Int64? = nil
    ) async throws(EtcdError) -> V2Response {
        try await write("v2 create in order", .post, directory, value, V2SetOptions(ttl: ttl))
    }

    /// Deletes a key or a directory.
    @discardableResult
    public func delete(
        _ key: String, _ options: V2DeleteOptions = V2DeleteOptions()
    ) async throws(EtcdError) -> V2Response {
        try await event(.key("v2 delete", .delete, try V2Path(key), options.parameters))
    }

    private func write(
        _ label: String, _ method: HTTPMethod, _ key: String, _ value: String?, _ options: V2SetOptions
    ) async throws(EtcdError) -> V2Response {
        let own = value.map { [V2Parameter("value", $0)] } ?? []
        return try await event(.key(label, method, try V2Path(key), own + options.parameters))
    }

    private func event(_ request: V2Request) async throws(EtcdError) -> V2Response {
        let answer = try await send(request)
        return V2Response(try answer.decoded(), answer.head)
    }
}

/// The conditions and details of a write.
public struct V2SetOptions: Sendable, Hashable {
    /// The key must have this value. Must not be empty.
    public var previousValue: String?
    /// The last change of the key must have this index.
    public var previousIndex: UInt64?
    /// Whether the key must exist, true, or must not, false; nil for either.
    public var mustExist: Bool?
    /// The seconds until the key expires; nil for never, which also ends a time to live that the key has.
    public var ttl: Int64?
    /// Renew the time to live and keep the value. Watches do not report it. Needs ``ttl`` and no value.
    public var isRefresh: Bool
    /// Write a directory.
    public var isDirectory: Bool
    /// Leave the nodes out of the answer.
    public var omitsNodes: Bool

    /// Options with these values.
    public init(
        previousValue: String? = nil, previousIndex: UInt64? = nil, mustExist: Bool? = nil, ttl: Int64? = nil,
        isRefresh: Bool = false, isDirectory: Bool = false, omitsNodes: Bool = false
    ) {
        self.previousValue = previousValue
        self.previousIndex = previousIndex
        self.mustExist = mustExist
        self.ttl = ttl
        self.isRefresh = isRefresh
        self.isDirectory = isDirectory
        self.omitsNodes = omitsNodes
    }

    var parameters: [V2Parameter] {
        var parameters: [V2Parameter] = []
        if let previousValue { parameters.append(V2Parameter("prevValue", previousValue)) }
        if let previousIndex { parameters.append(V2Parameter("prevIndex", previousIndex)) }
        if let mustExist { parameters.append(V2Parameter("prevExist", mustExist)) }
        if let ttl { parameters.append(V2Parameter("ttl", ttl)) }
        if isRefresh { parameters.append(V2Parameter("refresh", true)) }
        if isDirectory { parameters.append(V2Parameter("dir", true)) }
        if omitsNodes { parameters.append(V2Parameter("noValueOnSuccess", true)) }
        return parameters
    }
}

/// The conditions and details of a deletion.
public struct V2DeleteOptions: Sendable, Hashable {
    /// The key must have this value. Must not be empty.
    public var previousValue: String?
    /// The last change of the key must have this index.
    public var previousIndex: UInt64?
    /// Delete a directory with everything in it, hidden keys too.
    public var isRecursive: Bool
    /// Delete an empty directory.
    public var isDirectory: Bool

    /// Options with these values.
    public init(
        previousValue: String? = nil, previousIndex: UInt64? = nil, isRecursive: Bool = false,
        isDirectory: Bool = false
    ) {
        self.previousValue = previousValue
        self.previousIndex = previousIndex
        self.isRecursive = isRecursive
        self.isDirectory = isDirectory
    }

    var parameters: [V2Parameter] {
        var parameters: [V2Parameter] = []
        if let previousValue { parameters.append(V2Parameter("prevValue", previousValue)) }
        if let previousIndex { parameters.append(V2Parameter("prevIndex", previousIndex)) }
        if isRecursive { parameters.append(V2Parameter("recursive", true)) }
        if isDirectory { parameters.append(V2Parameter("dir", true)) }
        return parameters
    }
}

/// The path of a v2 key, as etcd stores it: one slash before each name, none at the end.
package struct V2Path: Sendable, Hashable, CustomStringConvertible {
    /// The names from the top down; empty for the root.
    package var names: [String]

    /// Reads a path. etcd ignores repeated and trailing slashes, and so does this.
    ///
    /// - Throws: `configuration` for a path with `.` or `..`, which servers would resolve to another key.
    package init(_ text: String) throws(EtcdError) {
        names = text.split(separator: "/").map(String.init)
        if names.contains(where: { $0 == "." || $0 == ".." }) {
            throw .configuration("\"\(text)\" is not a v2 key: names must not be \".\" or \"..\"")
        }
    }

    /// The path as text; `/` for the root.
    package var description: String { "/" + names.joined(separator: "/") }

    /// Whether a recursive read of the directory above leaves the key out.
    package var isHidden: Bool { names.last?.hasPrefix("_") ?? false }

    var encoded: String { description.percentEncoded(isPath: true) }
}
