import PlaybookLanguage
package import PlaybookRecord
import SystemTools

extension ConnectionFlags {
    /// The flags of a request, which also work from another directory.
    package init(_ request: ConnectionRequest) {
        self.init(request.flags.mappingPaths(absolutePath))
        clusterFile = request.clusterFile.map(absolutePath)
        context = request.context?.name
        contextIsFixed = request.context?.isFixed
    }

    /// The flags that give these settings.
    package init(_ flags: ConnectionSettings) {
        self.init()
        endpoints = flags.endpoints
        statefulSet = flags.statefulSet?.description
        forward = flags.forward
        discoverySRV = flags.discovery?.domain
        discoverySRVName = flags.discovery?.name
        certFile = flags.certificate?.certFile
        keyFile = flags.certificate?.keyFile
        trustedCAFile = flags.trustedCAFile
        serverName = flags.serverName
        insecureSkipTLSVerify = flags.insecureSkipTLSVerify
        commandTimeout = flags.limits.requestTimeout.map { "\(PlaybookDuration($0))" }
        dialTimeout = flags.limits.dialTimeout.map { "\(PlaybookDuration($0))" }
        // The text after a colon may be a password.
        if case .user(let name, _)? = flags.login, !name.contains(":") { user = name }
    }

    /// The settings to merge with those of other sources, without the login.
    package var settings: ConnectionSettings {
        var settings = ConnectionSettings()
        settings.endpoints = endpoints
        settings.forward = forward
        settings.statefulSet = statefulSet.flatMap(StatefulSetName.init)
        settings.discovery = discoverySRV.map { .init(domain: $0, name: discoverySRVName) }
        if certFile != nil || keyFile != nil { settings.certificate = .init(certFile: certFile, keyFile: keyFile) }
        settings.trustedCAFile = trustedCAFile
        settings.serverName = serverName
        settings.insecureSkipTLSVerify = insecureSkipTLSVerify
        settings.limits.requestTimeout = commandTimeout.flatMap { try? PlaybookDuration.parse(text: $0) }?.duration
        settings.limits.dialTimeout = dialTimeout.flatMap { try? PlaybookDuration.parse(text: $0) }?.duration
        return settings
    }

    /// The flags for a printed command, each with its value. A forward that may hold a credential is a placeholder.
    package var printed: [[String]] {
        var forward = forward?.joined(separator: " ")
        if let command = forward, Self.mayHoldCredential(command) { forward = "FORWARD_COMMAND" }
        let list = endpoints?.map { $0.contains(",") ? "\"\($0)\"" : $0 }.joined(separator: ",")
        let options: KeyValuePairs<String, String?> = [
            "endpoints": list, "discovery-srv": discoverySRV, "discovery-srv-name": discoverySRVName,
            "cluster": clusterFile.map(CommandWords.path), "context": context,
            "cacert": trustedCAFile.map(CommandWords.path), "cert": certFile.map(CommandWords.path),
            "key": keyFile.map(CommandWords.path),
            "user": user, "server-name": serverName, "statefulset": statefulSet,
            "forward": forward, "command-timeout": commandTimeout, "dial-timeout": dialTimeout,
        ]
        return options.compactMap { name, value in value.map { ["--\(name)", $0] } }
            + (insecureSkipTLSVerify == true ? [["--insecure-skip-tls-verify"]] : [])
    }

    private static func mayHoldCredential(_ command: String) -> Bool {
        let credential =
            #/
            (?:token|pass(?:word|wd|phrase)?|secret|auth|bearer|--session)[\ =:] | (?:^|\ )-\S*key\  | key[=:]
            | \ -u\ \S+: | \ -p\ [0-9]*[^0-9\ {] | ://[^\ /]*@
            /#
        return command.lowercased().contains(credential)
    }
}
