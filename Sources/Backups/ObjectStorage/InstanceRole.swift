import CurlHTTP
import HTTPCommon

/// The keys of the role that an Amazon machine has. They come from an address that only such machines have, so this is
/// used only if the user asks for it.
package struct InstanceRole: Sendable, Equatable {
    /// The address of the metadata service.
    var endpoint: String
    /// Whether version 1 of the service, which has no token, must not be used.
    var needsToken: Bool

    private static let service = CredentialService(
        failure: "the EC2 instance profile cannot be read",
        advice: "attach an instance profile to the machine, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
        tries: 1)

    func keys() async throws(StoreError) -> IssuedKeys {
        guard let origin = HTTPOrigin(url: endpoint) else {
            throw StoreError(
                .configuration, "AWS_EC2_METADATA_SERVICE_ENDPOINT is not a valid URL",
                advice: "set the variable to http://HOST:PORT, or unset it")
        }
        do throws(StoreError) { return try await keys(at: origin) } catch {
            // Most often, this is not an Amazon machine.
            guard error.kind == .unreachable else { throw error }
            throw StoreError(.denied, error.message, advice: Self.service.advice)
        }
    }

    private func keys(at origin: HTTPOrigin) async throws(StoreError) -> IssuedKeys {
        let lifetime = HTTPField("x-aws-ec2-metadata-token-ttl-seconds", "60")
        let token: [UInt8]
        do throws(StoreError) {
            token = try await Self.service.send(HTTPRequest(.put, origin, "/latest/api/token", fields: [lifetime]))
        } catch {
            // In a container, the response with the token may be dropped on its way.
            guard !needsToken, error.kind != .cancelled, let keys = try? await keys(at: origin, []) else { throw error }
            return keys
        }
        return try await keys(
            at: origin, [HTTPField("x-aws-ec2-metadata-token", String(decoding: token, as: UTF8.self))])
    }

    private func keys(at origin: HTTPOrigin, _ fields: [HTTPField]) async throws(StoreError) -> IssuedKeys {
        var request = HTTPRequest(.get, origin, "/latest/meta-data/iam/security-credentials/", fields: fields)
        request.path += String(decoding: try await Self.service.send(request), as: UTF8.self).prefix { !$0.isNewline }
        return try Self.service.keys(in: .decoded(await Self.service.send(request)))
    }
}
