import CurlHTTP
import HTTPCommon

/// A server that gives out keys.
struct CredentialService {
    /// What the server is asked for, as the beginning of a message: "the role of this container cannot be read".
    var failure: String
    var advice: String
    var configuration = HTTPClientConfiguration(connectTimeout: .seconds(2))
    /// How long one try may take.
    var limit = Duration.seconds(5)
    var tries = 3

    /// The body of the response. Temporary failures are tried again.
    ///
    /// - Parameter reason: the words for a refusal, without secrets. Otherwise only its status is shown.
    func send(
        _ request: HTTPRequest, body: [UInt8] = [], reason: (StoreResponse) -> String? = { _ in nil }
    ) async throws(StoreError) -> [UInt8] {
        let http = HTTPClient(configuration)
        defer { http.shutdown() }
        for number in 1..<tries {
            do throws(StoreError) { return try await sendOnce(request, body, http, reason) } catch {
                guard error.isTemporary else { throw error }
            }
            try await Self.pause(.milliseconds(250) * number)
        }
        return try await sendOnce(request, body, http, reason)
    }

    /// The keys in a response.
    func keys(in document: IssuedKeys.Document?) throws(StoreError) -> IssuedKeys {
        guard let keys = document.flatMap(IssuedKeys.init) else {
            throw StoreError(.denied, "\(failure): the response contains no valid credentials", advice: advice)
        }
        return keys
    }

    /// Waits during a login.
    static func pause(_ duration: Duration) async throws(StoreError) {
        do { try await Task.sleep(for: duration) } catch { throw .loginCancelled }
    }

    private func sendOnce(
        _ request: HTTPRequest, _ body: [UInt8], _ http: HTTPClient, _ reason: (StoreResponse) -> String?
    ) async throws(StoreError) -> [UInt8] {
        var request = request
        request.deadline = .now + limit
        let received: HTTPResponse
        do throws(HTTPError) { received = try await http.send(request, body: body) } catch {
            throw problem(error, at: request.origin)
        }
        let response = StoreResponse(status: received.head.status, fields: received.head.fields, body: received.body)
        guard response.status != 200 else { return response.body }
        let isBusy =
            response.status >= 500 || response.status == 429
            || ["Throttling", "IDPCommunicationError"].contains(response.errorCode)
        let words = reason(response) ?? "the status is \(response.status)"
        throw StoreError(
            isBusy ? .unreachable : .denied, "\(failure): \(request.origin.name): \(words)", advice: advice,
            isTemporary: isBusy)
    }

    private func problem(_ error: HTTPError, at origin: HTTPOrigin) -> StoreError {
        let message = "\(failure): \(origin.name): \(error.message)"
        return switch error.code {
        case .cancelled, .closed: .loginCancelled
        case .tls, .tlsFile: StoreError(.configuration, message, advice: "check the address and the CA certificates")
        case .invalidRequest, .tooLarge: StoreError(.configuration, message, advice: advice)
        default: StoreError(.unreachable, message, advice: "check that address and the network", isTemporary: true)
        }
    }
}

extension HTTPRequest {
    /// Nil if the text is not `http[s]://HOST[:PORT][/PATH][?QUERY]`.
    init?(_ method: HTTPMethod, url: String) {
        guard let (_, start, rest) = url.wholeMatch(of: /([a-z]+:\/\/[^\/?]*)([!-~]*)/)?.output,
            let origin = HTTPOrigin(url: String(start))
        else { return nil }
        self.init(method, origin, rest.first == "/" ? String(rest) : "/\(rest)")
    }
}

extension StoreError {
    static var loginCancelled: StoreError {
        StoreError(.cancelled, "fetching the credentials for the bucket was cancelled")
    }
}
