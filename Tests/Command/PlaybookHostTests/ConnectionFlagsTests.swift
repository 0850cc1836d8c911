import PlaybookHost
import PlaybookLanguage
import PlaybookRecord
import Testing

@Suite struct ConnectionFlagsTests {
    @Test("Every flag survives merging and the journal, and is printed")
    func roundTrip() {
        var flags = ConnectionFlags()
        flags.endpoints = ["a:1", "b:2"]
        flags.forward = ["ssh", "{local}"]
        flags.statefulSet = "shop/etcd"
        flags.discoverySRV = "etcd.test"
        flags.discoverySRVName = "main"
        flags.serverName = "etcd"
        flags.trustedCAFile = "/no/ca"
        flags.certFile = "/no/cert"
        flags.keyFile = "/no/key"
        flags.clusterFile = "/no/file"
        flags.context = "prod"
        flags.contextIsFixed = true
        flags.user = "root"
        flags.insecureSkipTLSVerify = true
        flags.commandTimeout = "30s"
        flags.dialTimeout = "500ms"
        let fields = Mirror(reflecting: flags).children
        #expect(fields.filter { "\($0.value)" == "nil" }.map(\.label) == ["variables"], "set a new flag above")

        var request = ConnectionRequest()
        request.flags = ConnectionSettings().over(flags.settings)
        request.flags.login = .user("root", password: .reference(.environment("PASSWORD")))
        request.clusterFile = "/no/file"
        request.context = ContextChoice("prod", isFixed: true)
        #expect(ConnectionFlags(request) == flags)
        // `variables` and `contextIsFixed` are no flags.
        #expect(flags.printed.count == fields.count - 2)
    }

    @Test(
        "A forward with a credential is not repeated",
        arguments: [
            "sshpass -p s3cr ssh", "tunnel --api-key s3cr", "tunnel --passphrase s3cr", "curl -u ops:s3cr",
            "kubectl --token=s3cr", "env AWS_SECRET_ACCESS_KEY=s3cr aws", "fw --auth_token s3cr", "fw --api_key s3cr",
            "fw --k8s-token s3cr", "gost -F socks://ops:s3cr@proxy", "fw -p 1s3cr", "fw -H Bearer s3cr",
            "fw --session s3cr",
        ])
    func hiddenForward(command: String) {
        var flags = ConnectionFlags()
        flags.forward = command.split(separator: " ").map(String.init)
        #expect(flags.printed == [["--forward", "FORWARD_COMMAND"]])
    }

    @Test("A forward that only names a key file is repeated")
    func shownForward() {
        let command = "ssh -N -p 22 -i bastion-key -o StrictHostKeyChecking=yes -L {local}:{host}:{port} ops@bastion"
        var flags = ConnectionFlags()
        flags.forward = command.split(separator: " ").map(String.init)
        #expect(flags.printed == [["--forward", command]])
    }
}
