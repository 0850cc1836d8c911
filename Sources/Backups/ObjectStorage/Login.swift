import FoundationEssentials
import Glibc
import SystemTools

/// A way to get keys.
package indirect enum Login: Sendable, Equatable {
    /// Keys that are written down.
    case keys(AccessKeys)
    /// The `credential_process` of a profile.
    case program(KeyProgram)
    /// The role of an ECS task, or EKS Pod Identity.
    case container(ContainerRole)
    /// The role of an Amazon machine.
    case instance(InstanceRole)
    /// A role for the owner of a token, such as the service account of a pod.
    case webIdentity(AssumedRole, tokenFile: String)
    /// A role for the owner of other keys.
    case role(AssumedRole, source: Login)

    /// Gets new keys.
    func fetch() async throws(StoreError) -> IssuedKeys {
        switch self {
        case .keys(let keys): IssuedKeys(keys: keys)
        case .program(let program): try await program.keys()
        case .container(let role): try await role.keys()
        case .instance(let role): try await role.keys()
        case .webIdentity(let role, let file):
            try await role.keys(webIdentity: Self.token(in: file, of: "the web identity"))
        case .role(let role, let source): try await role.keys(signingWith: source.fetch().keys)
        }
    }

    /// The token in a file. Kubernetes replaces such files, so they are read for each login.
    static func token(in file: String, of owner: String) throws(StoreError) -> String {
        guard let token = (try? readWholeFile(file, mebibytes: 1))?.withoutLineEnd, !token.isEmpty else {
            throw StoreError(
                .configuration, "the token file of \(owner) is empty, larger than 1 MiB, or cannot be read: \(file)",
                advice: "check the path, and that this user may read the file")
        }
        return token
    }
}

/// Keys, and how long they work.
struct IssuedKeys: Sendable {
    var keys: AccessKeys
    /// In seconds since 1970; nil if they do not expire.
    var expiry: Int?
}

extension IssuedKeys {
    /// What programs, containers and machines respond.
    struct Document: Decodable {
        var version: Int?
        var id: String?
        var secret: String?
        var sessionToken: String?
        var token: String?
        var expiration: String?

        private enum CodingKeys: String, CodingKey {
            case version = "Version"
            case id = "AccessKeyId"
            case secret = "SecretAccessKey"
            case sessionToken = "SessionToken"
            case token = "Token"
            case expiration = "Expiration"
        }

        /// Nil if the bytes are not such JSON. The reason is dropped, because it could quote a secret.
        static func decoded(_ json: [UInt8]) -> Document? { try? JSONDecoder().decode(Self.self, from: Data(json)) }
    }

    /// Nil if a key is missing, or the expiration is not a time.
    init?(_ document: Document) {
        guard let id = document.id, let secret = document.secret, !id.isEmpty, !secret.isEmpty else { return nil }
        keys = AccessKeys(id: id, secret: secret, sessionToken: document.sessionToken ?? document.token)
        guard let expiration = document.expiration, !expiration.isEmpty else { return }
        guard let seconds = Self.seconds(expiration) else { return nil }
        expiry = seconds
    }

    /// A time as in RFC 3339, in seconds since 1970. Without a zone it is in UTC.
    private static func seconds(_ text: String) -> Int? {
        let form = /([0-9-]{10}[Tt ][0-9:]{8})(?:\.[0-9]+)? ?(?:[Zz]|UTC|([+-])([0-9]{2}):?([0-9]{2})?)?/
        guard let (_, time, sign, hours, minutes) = text.wholeMatch(of: form)?.output else { return nil }
        let numbers = time.split { !$0.isNumber }.compactMap { Int32($0) }
        guard numbers.count == 6 else { return nil }
        var parts = tm()
        parts.tm_year = numbers[0] - 1900
        parts.tm_mon = numbers[1] - 1
        parts.tm_mday = numbers[2]
        parts.tm_hour = numbers[3]
        parts.tm_min = numbers[4]
        parts.tm_sec = numbers[5]
        let offset: Int = (Int(hours ?? "") ?? 0) * 3600 + (Int(minutes ?? "") ?? 0) * 60
        return timegm(&parts) + (sign == "-" ? offset : -offset)
    }
}
