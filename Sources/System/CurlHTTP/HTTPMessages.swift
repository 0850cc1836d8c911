package import HTTPCommon

/// One HTTP/1.1 request, without its body.
package struct HTTPRequest: Sendable {
    package var origin: HTTPOrigin
    package var method: HTTPMethod
    /// The path with its query, as it is sent.
    package var path: String
    package var fields: [HTTPField]
    package var connection: HTTPConnectionUse
    /// When the exchange fails with `deadlineExceeded`; nil for no limit.
    package var deadline: ContinuousClock.Instant?
    /// For how many seconds nothing may be sent or received; nil for no limit. A stream that is not read does not count.
    package var longestSilence: Int?
    /// The largest response body; a larger one fails with `tooLarge`. Streams have no such limit.
    package var maxBodyBytes: Int
    /// Checks a response early, after each part of its body. Streams ignore it.
    package var inspect: (@Sendable (HTTPResponseHead, [UInt8]) -> HTTPVerdict)?
    /// Whether it goes over a connection of its own making. libcurl sends a request without a body again if a kept
    /// connection turns out to be dead, so a change without a body needs this to be sent once only.
    package var needsNewConnection = false
    /// Kept connections from before this time are closed instead of used, give or take a second.
    package var oldestConnection: ContinuousClock.Instant?

    package init(
        _ method: HTTPMethod, _ origin: HTTPOrigin, _ path: String, fields: [HTTPField] = [],
        connection: HTTPConnectionUse = .shared, deadline: ContinuousClock.Instant? = nil,
        maxBodyBytes: Int = 1 << 20
    ) {
        self.method = method
        self.origin = origin
        self.path = path
        self.fields = fields
        self.connection = connection
        self.deadline = deadline
        self.maxBodyBytes = maxBodyBytes
    }
}

/// The supported methods.
package enum HTTPMethod: String, Sendable, Hashable {
    case get = "GET"
    case head = "HEAD"
    case post = "POST"
    case put = "PUT"
    case delete = "DELETE"
}

/// Whether an exchange may have to wait for others.
package enum HTTPConnectionUse: Sendable, Hashable {
    /// For calls. There are at most ``HTTPClientConfiguration/connectionsPerOrigin`` at a time.
    case shared
    /// For long streams, pages, and probes of silent servers. They do not wait for calls.
    case own
}

/// The result of an early check of a body.
package enum HTTPVerdict: Sendable, Hashable {
    /// Continue reading.
    case more
    /// Stop reading; the exchange ends successfully with the data so far.
    case enough
}

/// One header field.
package struct HTTPField: Sendable, Hashable {
    /// The name in lower case.
    package var name: String
    package var value: String

    package init(_ name: String, _ value: String) {
        self.name = name
        self.value = value
    }
}

extension [HTTPField] {
    /// The value of the first field of that name (lower case).
    package func value(of name: String) -> String? { first { $0.name == name }?.value }
}

/// The first part of a response.
package struct HTTPResponseHead: Sendable, Hashable {
    package var status: Int
    package var fields: [HTTPField]

    /// The value of the first field of that name (lower case).
    package func value(of name: String) -> String? { fields.value(of: name) }
}

/// A collected response.
package struct HTTPResponse: Sendable {
    package var head: HTTPResponseHead
    package var body: [UInt8]
}
