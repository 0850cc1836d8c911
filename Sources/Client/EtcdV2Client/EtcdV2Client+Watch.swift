import CurlHTTP
public import EtcdClient
import HTTPCommon
import Synchronization

/// The changes of a key or directory, in order.
///
/// The client asks for one change after another. If an endpoint fails, the next one is asked from the same index, so that no
/// change is missed or repeated. The watch ends with an error, never silently:
/// - `eventsCleared`: more than 1,000 changes happened in the meantime. Read the keys again, and watch from that index.
/// - `noEndpointAvailable` or `unavailable`: no endpoint answers.
public struct V2Watch: AsyncSequence, Sendable {
    /// A watch has no end but an error.
    public typealias Failure = EtcdError
    let client: EtcdV2Client
    let path: V2Path
    let isRecursive: Bool
    let index: UInt64?

    /// Starts to watch.
    public func makeAsyncIterator() -> Iterator { Iterator(watch: self, next: index.map { $0 + 1 }) }

    /// Waits for changes.
    public struct Iterator: AsyncIteratorProtocol {
        fileprivate let watch: V2Watch
        /// The index to wait for; nil for any change from now on.
        fileprivate var next: UInt64?

        /// Waits for the next change. It is nil never.
        public mutating func next() async throws(EtcdError) -> V2Event? { try await next(isolation: nil) }

        /// Waits for the next change. It is nil never.
        public mutating func next(isolation: isolated (any Actor)?) async throws(EtcdError) -> V2Event? {
            while true {
                let (event, start) = try await watch.client.change(watch.path, recursive: watch.isRecursive, at: next)
                if let event {
                    next = (event.node?.modifiedIndex ?? start) + 1
                    return event
                }
                // The server ended the request without a change. Its index at the start is known.
                if next == nil, start > 0 { next = start + 1 }
            }
        }
    }
}

extension EtcdV2Client {
    /// Watches a key, or everything below a directory. Hidden keys are reported only to a watch of their own path.
    ///
    /// - Parameters:
    ///   - key: The path; `/` for everything.
    ///   - recursive: Whether to watch everything below, too.
    ///   - index: Report changes after this index, such as ``V2Response/index`` of a read; nil for changes from now on.
    public func watch(
        _ key: String, recursive: Bool = false, after index: UInt64? = nil
    ) throws(EtcdError) -> V2Watch {
        V2Watch(client: self, path: try V2Path(key), isRecursive: recursive, index: index)
    }
}

extension EtcdV2Client {
    /// Waits for one change, at one endpoint after another.
    ///
    /// - Parameter index: The first index that counts; nil for any change from now on.
    /// - Returns: The change, or nil if the server gave up waiting; and the server's index when it started to wait.
    func change(
        _ path: V2Path, recursive: Bool, at index: UInt64?
    ) async throws(EtcdError) -> (event: V2Event?, start: UInt64) {
        var parameters = [V2Parameter("wait", true)]
        if recursive { parameters.append(V2Parameter("recursive", true)) }
        if let index { parameters.append(V2Parameter("waitIndex", index)) }
        let request = V2Request.key("v2 watch", .get, path, parameters)
        let fields = try await fields(of: request)
        var failures = V2Failures(request)
        var start = UInt64(0)
        repeat {
            let endpoint = try endpoint(avoiding: failures.endpoints, request)
            do throws(EtcdError) {
                let answer = try await wait(request, fields, at: endpoint, &start)
                return (answer.body.allSatisfy { $0 <= 0x20 } ? nil : try answer.decoded(), start)
            } catch {
                guard error.isAboutEndpoint else { throw failures.error(adding: error) }
                pool.withLock { $0.leave(endpoint) }
                // What changed since the wait began must not be lost to the next endpoint.
                if index == nil, start > 0 { return (nil, start) }
                failures.add(error)
            }
        } while failures.endpoints.count < endpoints.count
        throw failures.error
    }

    /// Waits at one endpoint, without a time limit.
    ///
    /// - Parameter start: Gets the index of the server as soon as it has begun to wait.
    private func wait(
        _ request: V2Request, _ fields: [HTTPField], at endpoint: EtcdEndpoint, _ start: inout UInt64
    ) async throws(EtcdError) -> V2Answer {
        printCommand(of: request, fields, at: endpoint)
        let message = HTTPRequest(
            .get, HTTPOrigin(endpoint), request.path, fields: fields, connection: .own,
            maxBodyBytes: settings.maxReceiveBytes)
        var stream: HTTPStream?
        var body: [UInt8] = []
        do throws(HTTPError) {
            let opened = try http.open(message)
            stream = opened
            while let piece = try await opened.next() { body += piece }
        } catch {
            start = stream?.head?.index ?? 0
            throw EtcdError(error, request, at: endpoint)
        }
        guard let head = stream?.head else {
            throw EtcdError(HTTPError(.noAnswer, "the server sent no response", sent: .unknown), request, at: endpoint)
        }
        start = head.index
        let answer = V2Answer(request: request, endpoint: endpoint, head: head, body: body)
        if let failure = V2Refusal(answer)?.error(answer, hasCredentials: settings.credentials != nil) { throw failure }
        return answer
    }
}
