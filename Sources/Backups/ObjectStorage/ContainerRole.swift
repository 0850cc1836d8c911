import CurlHTTP
import Glibc
import HTTPCommon

/// The keys that ECS gives to a task, and EKS Pod Identity to a pod.
package struct ContainerRole: Sendable, Equatable {
    private var origin: HTTPOrigin
    private var path: String
    private var token: String?
    private var tokenFile: String?

    static let variables = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI or AWS_CONTAINER_CREDENTIALS_FULL_URI"
    /// The agents of ECS and EKS.
    private static let agents = ["169.254.170.2", "169.254.170.23", "fd00:ec2::23"]

    /// Nil if the variables name no address. Throws if the token would cross a network unencrypted.
    init?(_ environment: [String: String]) throws(StoreError) {
        let relative = environment.value("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")
        let name = "AWS_CONTAINER_CREDENTIALS_\(relative == nil ? "FULL" : "RELATIVE")_URI"
        guard let url = relative.map({ "http://\(Self.agents[0])\($0)" }) ?? environment.value(name) else { return nil }
        guard let request = HTTPRequest(.get, url: url), request.origin.usesTLS || Self.isLocal(request.origin.host)
        else {
            throw StoreError(
                .configuration, "\(name) is not an allowed address for container credentials",
                advice: "use https, or http with a loopback address or one of \(Self.agents.joined(separator: ", "))")
        }
        origin = request.origin
        path = request.path
        token = environment.value("AWS_CONTAINER_AUTHORIZATION_TOKEN")
        tokenFile = environment.value("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE")
    }

    func keys() async throws(StoreError) -> IssuedKeys {
        var token = token
        if let tokenFile { token = try Login.token(in: tokenFile, of: "this container") }
        var request = HTTPRequest(.get, origin, path, fields: [HTTPField("accept", "application/json")])
        if let token { request.fields.append(HTTPField("authorization", token)) }
        let service = CredentialService(
            failure: "the container credentials cannot be read",
            advice: "check the role of the task, or the pod identity of the service account")
        return try service.keys(in: .decoded(await service.send(request)))
    }

    private static func isLocal(_ host: String) -> Bool {
        var bytes = [UInt8](repeating: 0, count: 16)
        if inet_pton(AF_INET, host, &bytes) == 1, bytes[0] == 127 { return true }
        if inet_pton(AF_INET6, host, &bytes) == 1, bytes == [UInt8](repeating: 0, count: 15) + [1] { return true }
        return (agents + ["localhost"]).contains(host.lowercased())
    }
}
