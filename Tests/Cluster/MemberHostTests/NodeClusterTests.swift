import EtcdSandbox
import Foundation
import PlaybookHost
import PlaybookRecord
import TestSupport
import Testing

/// The etcd of Kubernetes on this host, in files laid out as each distribution does.
@Suite struct NodeClusterTests {
    private let host: TemporaryFolder

    init() throws { host = try TemporaryFolder(prefix: "node") }

    private func environment(_ variables: [String: String] = [:]) -> HostEnvironment {
        var environment = HostEnvironment(variables: variables)
        environment.nodeRoot = host.path
        return environment
    }

    private func write(_ files: [String: String]) throws {
        for (path, text) in files {
            let file = URL(filePath: host.path + path)
            try FileManager.default.createDirectory(
                at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
            try text.write(to: file, atomically: true, encoding: .utf8)
        }
    }

    /// What a command that only reads uses if nothing else names a cluster.
    private func found(
        _ flags: ConnectionSettings = ConnectionSettings(), _ variables: [String: String] = [:]
    ) throws -> ConnectionPlan? {
        let environment = environment(variables)
        let choice = try ContextChoice.all(nil, flags: flags, clusterFile: nil, mayFindNode: true, environment)
        guard let choice = choice.first else { return nil }
        #expect(choice == ContextChoice("this-node", isFixed: false))
        return try plan(choice.name, environment)
    }

    private func plan(_ context: String, _ environment: HostEnvironment) throws -> ConnectionPlan {
        try ConnectionPlan(
            flags: ConnectionSettings(), clusterFile: nil, context: ContextChoice(context, isFixed: true), environment,
            Redactor())
    }

    @Test("The files of each distribution lead to its etcd", arguments: Distribution.all)
    func distribution(_ distribution: Distribution) throws {
        try write(distribution.files)
        let plan = try #require(try found())
        #expect(plan.settings.endpoints == distribution.endpoints)
        #expect(plan.settings.trustedCAFile == host.path + distribution.authority)
        #expect(plan.settings.certificate?.certFile == host.path + distribution.certificate)
        #expect(plan.settings.certificate?.keyFile == host.path + distribution.key)
        #expect(plan.settings.insecureSkipTLSVerify == nil)
        let folder = host.path + distribution.authority.split(separator: "/").dropLast().map { "/\($0)" }.joined()
        #expect(
            plan.announcement == "Using the etcd of \(distribution.name) on this host: "
                + "\(distribution.endpoints.joined(separator: ",")) (certificates in \(folder))")
    }

    @Test("Anything else that names a server has precedence")
    func precedence() throws {
        try write(Distribution.kubeadm.files)
        var flags = ConnectionSettings()
        flags.trustedCAFile = "ca.pem"
        #expect(try found(flags) == nil)
        flags = ConnectionSettings()
        flags.endpoints = ["a:1"]
        #expect(try found(flags) == nil)
        for name in ["ETCDCTL_ENDPOINTS", "ETCDCTL_CACERT", "ETCDCTL_USER"] {
            #expect(try found(ConnectionSettings(), [name: "x"]) == nil)
        }
        #expect(
            try found(ConnectionSettings(), ["ETCDCTL_COMMAND_TIMEOUT": "9s"])?.settings.limits.requestTimeout
                == .seconds(9))
    }

    @Test("A command that may change something does not use it, and says how")
    func notAsked() throws {
        try write(Distribution.k3s.files)
        let environment = environment()
        let choices = try ContextChoice.all(nil, flags: ConnectionSettings(), clusterFile: nil, environment)
        #expect(choices.isEmpty)
        let plan = try ConnectionPlan(flags: ConnectionSettings(), clusterFile: nil, environment, Redactor())
        #expect(plan.settings.endpoints == nil && plan.announcement == nil)
        #expect(plan.warnings.contains { $0.contains("--context this-node") })
    }

    @Test("A host without etcd has no such context, and nothing is said about it")
    func none() throws {
        try write(["/var/lib/rancher/k3s/agent/client-ca.crt": "", "/etc/kubernetes/kubelet.conf": ""])
        #expect(try found() == nil)
        let plan = try ConnectionPlan(flags: ConnectionSettings(), clusterFile: nil, environment(), Redactor())
        #expect(plan.warnings.isEmpty)
        let failure = #expect(throws: SessionFailure.self) { try self.plan("this-node", environment()) }
        #expect(failure?.failure.message == "no Kubernetes etcd member was found on this host")
    }

    @Test(
        "A control plane with another database has no such context, and the reason is given",
        arguments: [
            ("/var/lib/rancher/k3s/server/db/state.db", "", "k3s keeps its data in SQLite"),
            ("/var/lib/k0s/db/state.db", "", "k0s keeps its data in SQLite"),
            ("/etc/rancher/k3s/config.yaml", "datastore-endpoint: mysql://a:secret@b/c", "k3s uses another database"),
            ("/var/snap/k8s/common/args/kube-apiserver", "--etcd-servers=\"unix:///a/k8s-dqlite.sock\"", "in dqlite"),
        ])
    func otherDatabase(file: String, text: String, reason: String) throws {
        let folder = "/var/lib/rancher/k3s/server"
        try write([
            file: text, "\(folder)/db/etcd/name": "a-1234", "\(folder)/tls/etcd/server-ca.crt": "",
            "\(folder)/tls/etcd/client.crt": "",
        ])
        #expect(try found() == nil)
        let plan = try ConnectionPlan(flags: ConnectionSettings(), clusterFile: nil, environment(), Redactor())
        #expect(
            plan.warnings.contains { $0.hasPrefix("Kubernetes does not run etcd on this host") && $0.contains(reason) })
        let failure = #expect(throws: SessionFailure.self) { try self.plan("this-node", environment()) }
        #expect(failure?.failure.message.contains(reason) == true)
    }

    @Test("Of two clusters, one must be named")
    func two() throws {
        try write(Distribution.kubeadm.files)
        try write(Distribution.k0s.files)
        let failure = #expect(throws: SessionFailure.self) { try found() }
        #expect(failure?.failure.message.contains("kubeadm (https://127.0.0.1:2379) and k0s") == true)
        #expect(failure?.failure.help?.contains("this-node-kubeadm, this-node-k0s") == true)
        #expect(try plan("this-node-k0s", environment()).settings.trustedCAFile?.contains("k0s") == true)
    }

    @Test("Events can have an etcd of their own, which has its own name")
    func events() throws {
        var files = Distribution.kubeadm.files
        let manifest = "/etc/kubernetes/manifests/kube-apiserver.yaml"
        files[manifest] = files[manifest]?.replacing(
            "    - --etcd-servers=",
            with:
                "    - --etcd-servers-overrides=/events#https://10.0.0.1:2381;https://10.0.0.2:2381\n    - --etcd-servers="
        )
        try write(files)
        #expect(try found()?.settings.endpoints == ["https://127.0.0.1:2379"])
        let events = try plan("this-node-events", environment())
        #expect(events.settings.endpoints == ["https://10.0.0.1:2381", "https://10.0.0.2:2381"])
        #expect(events.settings.certificate != nil)
    }

    @Test("A key that cannot be read asks for sudo", .enabled(if: getuid() != 0, "root can read every file"))
    func unreadable() throws {
        try write(Distribution.kubeadm.files)
        #expect(chmod(host.path + Distribution.kubeadm.key, 0) == 0)
        let failure = #expect(throws: SessionFailure.self) { try found() }
        #expect(failure?.failure.help?.hasPrefix("run it with sudo") == true)
    }

    @Test("A context of the user with this name has precedence")
    func ownContext() throws {
        try write(Distribution.kubeadm.files)
        try write(["/settings/etcd-playbook/contexts.yaml": "contexts:\n  this-node: {endpoints: [\"http://a:1\"]}\n"])
        let environment = environment(["XDG_CONFIG_HOME": "\(host.path)/settings"])
        #expect(try plan("this-node", environment).settings.endpoints == ["http://a:1"])
    }

    @Test("Files that are not as expected do not end the process", arguments: ["", "spec: 1", "- a", "\u{0}", "{"])
    func strange(text: String) throws {
        try write([
            "/etc/kubernetes/manifests/kube-apiserver.yaml": text, "/etc/etcd.env": text,
            "/etc/kubernetes/static-pod-resources/etcd-certs/configmaps/etcd-scripts/etcd.env": text,
        ])
        #expect(try found() == nil)
    }
}

/// Where a distribution keeps its etcd, with the files that say so.
struct Distribution: Sendable, CustomStringConvertible {
    var name: String
    var endpoints = ["https://127.0.0.1:2379"]
    var authority: String
    var certificate: String
    var key: String
    /// Further files than the certificates.
    var others: [String: String] = [:]

    var description: String { name }
    var files: [String: String] { others.merging([authority: "", certificate: "", key: ""]) { $1 } }

    static let kubeadm = Distribution(
        name: "kubeadm", authority: "/etc/kubernetes/pki/etcd/ca.crt",
        certificate: "/etc/kubernetes/pki/apiserver-etcd-client.crt",
        key: "/etc/kubernetes/pki/apiserver-etcd-client.key",
        others: [
            "/etc/kubernetes/manifests/kube-apiserver.yaml": apiServer(
                "https://127.0.0.1:2379", "/etc/kubernetes/pki/etcd/ca.crt",
                "/etc/kubernetes/pki/apiserver-etcd-client")
        ])

    /// A host that has only etcd.
    static let kubeadmEtcd = Distribution(
        name: "kubeadm", authority: "/etc/kubernetes/pki/etcd/ca.crt",
        certificate: "/etc/kubernetes/pki/etcd/healthcheck-client.crt",
        key: "/etc/kubernetes/pki/etcd/healthcheck-client.key")

    static let kubespray = Distribution(
        name: "kubespray", endpoints: ["https://10.0.0.1:2379", "https://10.0.0.2:2379"],
        authority: "/etc/ssl/etcd/ssl/ca.pem", certificate: "/etc/ssl/etcd/ssl/node-a.crt",
        key: "/etc/ssl/etcd/ssl/node-a.key",
        others: [
            "/etc/kubernetes/manifests/kube-apiserver.yaml": apiServer(
                "https://10.0.0.1:2379,https://10.0.0.2:2379", "/etc/ssl/etcd/ssl/ca.pem", "/etc/ssl/etcd/ssl/node-a"),
            "/etc/etcd.env": "ETCDCTL_ENDPOINTS=https://127.0.0.1:2379\n",
        ])

    static let kubesprayEtcd = Distribution(
        name: "kubespray", authority: "/etc/ssl/etcd/ssl/ca.pem", certificate: "/etc/ssl/etcd/ssl/admin-a.pem",
        key: "/etc/ssl/etcd/ssl/admin-a-key.pem",
        others: [
            "/etc/etcd.env": """
            # Environment file for etcd
            ETCD_DATA_DIR=/var/lib/etcd
            ETCD_ADVERTISE_CLIENT_URLS=https://10.0.0.1:2379

            ETCDCTL_ENDPOINTS=https://127.0.0.1:2379
            ETCDCTL_CACERT=/etc/ssl/etcd/ssl/ca.pem
            ETCDCTL_KEY=/etc/ssl/etcd/ssl/admin-a-key.pem
            ETCDCTL_CERT=/etc/ssl/etcd/ssl/admin-a.pem

            """
        ])

    static let k3s = Distribution(
        name: "k3s", authority: "/var/lib/rancher/k3s/server/tls/etcd/server-ca.crt",
        certificate: "/var/lib/rancher/k3s/server/tls/etcd/client.crt",
        key: "/var/lib/rancher/k3s/server/tls/etcd/client.key",
        others: ["/var/lib/rancher/k3s/server/db/etcd/member/snap/db": ""])

    /// With another folder for its data, and only IPv6.
    static let k3sElsewhere = Distribution(
        name: "k3s", endpoints: ["https://[::1]:2379"], authority: "/data/server/tls/etcd/server-ca.crt",
        certificate: "/data/server/tls/etcd/client.crt", key: "/data/server/tls/etcd/client.key",
        others: [
            "/etc/rancher/k3s/config.yaml": "data-dir: /old\n",
            "/etc/rancher/k3s/config.yaml.d/50-disk.yaml": "data-dir: /data\n",
            "/data/server/db/etcd/config": "listen-client-urls: https://[fd00::1]:2379,https://[::1]:2379\n",
        ])

    static let k3sExternal = Distribution(
        name: "k3s", endpoints: ["https://a:2379", "https://b:2379"], authority: "/tls/ca.pem",
        certificate: "/tls/a.pem",
        key: "/tls/a.key",
        others: [
            "/etc/rancher/k3s/config.yaml": """
            datastore-endpoint: https://a:2379,https://b:2379
            datastore-cafile: /tls/ca.pem
            datastore-certfile: /tls/a.pem
            datastore-keyfile: /tls/a.key

            """
        ])

    static let k0sExternal = Distribution(
        name: "k0s", endpoints: ["https://a:2379"], authority: "/tls/ca.pem", certificate: "/tls/a.pem",
        key: "/tls/a.key",
        others: [
            "/etc/k0s/k0s.yaml": """
            spec:
              storage:
                etcd:
                  externalCluster:
                    endpoints: ["https://a:2379"]
                    caFile: /tls/ca.pem
                    clientCertFile: /tls/a.pem
                    clientKeyFile: /tls/a.key

            """
        ])

    /// A pod with everything that the kubelet and the API server accept.
    static let kubeadmEdited = Distribution(
        name: "kubeadm", endpoints: ["https://a:2379", "https://b:2379"], authority: "/host/ca.crt",
        certificate: "/host/a.crt", key: "/host/a.key",
        others: [
            "/etc/kubernetes/manifests/kube-apiserver.yml": """
            spec:
              containers:
              - command: [kube-apiserver, --etcd-servers, "https://$(FIRST):2379", "--etcd-servers=https://b:2379"]
                args: [--etcd-cafile=/old.crt, --etcd_cafile=/pki/ca.crt, --etcd-certfile, /pki/a.crt, --etcd-keyfile=/pki/a.key]
                env: [{name: FIRST, value: a}]
                volumeMounts: [{name: keys, mountPath: /pki}]
              volumes: [{name: keys, hostPath: {path: /host}}]

            """
        ])

    /// Older releases start the API server with a shell.
    static let kops: Distribution = {
        let folder = "/etc/kubernetes/pki/kube-apiserver"
        return Distribution(
            name: "kops", endpoints: ["https://127.0.0.1:4001"], authority: "\(folder)/etcd-ca.crt",
            certificate: "\(folder)/etcd-client.crt", key: "\(folder)/etcd-client.key",
            others: [
                "/etc/kubernetes/manifests/kube-apiserver.manifest": """
                spec:
                  containers:
                  - command:
                    - /bin/sh
                    - -c
                    - exec kube-apiserver --etcd-cafile=\(folder)/etcd-ca.crt --etcd-certfile=\(folder)/etcd-client.crt
                      --etcd-keyfile=\(folder)/etcd-client.key --etcd-servers=https://127.0.0.1:4001 > /tmp/pipe

                """
            ])
    }()

    /// Not every such file is one of kubespray.
    static let variables = Distribution(
        name: "/etc/etcd.env", endpoints: ["https://a:2379"], authority: "/my keys/ca.pem",
        certificate: "/my keys/a.pem",
        key: "/my keys/a.key",
        others: [
            "/etc/etcd.env": """
            ETCD_ADVERTISE_CLIENT_URLS=https://a:2379
            # ETCDCTL_ENDPOINTS=https://old:2379
            ETCD_TRUSTED_CA_FILE="/my keys/ca.pem"
            ETCD_CERT_FILE='/my keys/a.pem'
            ETCD_KEY_FILE=/my keys/a.key

            """
        ])

    static let rke2 = Distribution(
        name: "rke2", authority: "/var/lib/rancher/rke2/server/tls/etcd/server-ca.crt",
        certificate: "/var/lib/rancher/rke2/server/tls/etcd/client.crt",
        key: "/var/lib/rancher/rke2/server/tls/etcd/client.key",
        others: [
            "/var/lib/rancher/rke2/agent/pod-manifests/kube-apiserver.yaml": apiServer(
                "https://127.0.0.1:2379", "/var/lib/rancher/rke2/server/tls/etcd/server-ca.crt",
                "/var/lib/rancher/rke2/server/tls/etcd/client"),
            "/var/lib/rancher/rke2/server/db/etcd/name": "a-1234",
        ])

    static let k0s = Distribution(
        name: "k0s", authority: "/var/lib/k0s/pki/etcd/ca.crt",
        certificate: "/var/lib/k0s/pki/apiserver-etcd-client.crt", key: "/var/lib/k0s/pki/apiserver-etcd-client.key")

    static let openShift: Distribution = {
        let folder = "/etc/kubernetes/static-pod-resources/etcd-certs"
        let node = ProcessInfo.processInfo.hostName
        return Distribution(
            name: "openshift", endpoints: ["https://10.0.0.1:2379", "https://10.0.0.2:2379"],
            authority: "\(folder)/configmaps/etcd-all-bundles/server-ca-bundle.crt",
            certificate: "\(folder)/secrets/etcd-all-certs/etcd-peer-\(node).crt",
            key: "\(folder)/secrets/etcd-all-certs/etcd-peer-\(node).key",
            others: [
                "\(folder)/configmaps/etcd-scripts/etcd.env": """
                export ETCDCTL_API="3"
                export ETCDCTL_CACERT="/etc/kubernetes/static-pod-certs/configmaps/etcd-all-bundles/server-ca-bundle.crt"
                export ETCDCTL_CERT="/etc/kubernetes/static-pod-certs/secrets/etcd-all-certs/etcd-peer-NODE_NAME.crt"
                export ETCDCTL_ENDPOINTS="https://10.0.0.1:2379,https://10.0.0.2:2379"
                export ETCDCTL_KEY="/etc/kubernetes/static-pod-certs/secrets/etcd-all-certs/etcd-peer-NODE_NAME.key"

                """
            ])
    }()

    static let all = [
        kubeadm, kubeadmEtcd, kubeadmEdited, kubespray, kubesprayEtcd, variables, k3s, k3sElsewhere, k3sExternal, rke2,
        k0s,
        k0sExternal, openShift, kops,
    ]

    /// The manifest of an API server, as kubeadm writes it.
    private static func apiServer(_ endpoints: String, _ authority: String, _ client: String) -> String {
        """
        apiVersion: v1
        kind: Pod
        metadata:
          annotations:
            kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint: 10.0.0.1:6443
          labels:
            component: kube-apiserver
            tier: control-plane
          name: kube-apiserver
          namespace: kube-system
        spec:
          containers:
          - command:
            - kube-apiserver
            - --advertise-address=10.0.0.1
            - --enable-admission-plugins=NodeRestriction
            - --etcd-cafile=\(authority)
            - --etcd-certfile=\(client).crt
            - --etcd-keyfile=\(client).key
            - --etcd-servers=\(endpoints)
            - --secure-port=6443
            image: registry.k8s.io/kube-apiserver:v1.34.3
            livenessProbe:
              failureThreshold: 8
              httpGet: {host: 10.0.0.1, path: /livez, port: probe-port, scheme: HTTPS}
            name: kube-apiserver
            volumeMounts:
            - mountPath: /etc/kubernetes/pki
              name: k8s-certs
              readOnly: true
          hostNetwork: true
          volumes:
          - hostPath:
              path: /etc/kubernetes/pki
              type: DirectoryOrCreate
            name: k8s-certs
        status: {}

        """
    }
}
