import PlaybookHost
import Testing

@Suite("Files that Kubernetes has mounted from a Secret")
struct KubernetesSecretTests {
    private static let stamp = "..2027_01_04_09_30_00.1234567"
    private static let table = """
        1 0 0:90 / / ro,relatime - overlay overlay rw
        2 1 0:91 / /tls ro,relatime - tmpfs tmpfs rw,size=8000k
        3 1 0:92 /\(stamp)/tls.key /etc/one.key ro,relatime master:4 - tmpfs tmpfs rw
        4 1 8:1 /var/lib/kubelet/pods/1/volumes/kubernetes.io~configmap/c /config ro - ext4 /dev/sda1 rw
        5 1 0:93 / /dev/shm rw - tmpfs shm rw
        6 1 0:94 / /my\\040keys ro - tmpfs tmpfs rw
        7 1 0:95 / /covered ro - tmpfs tmpfs rw
        8 7 8:1 / /covered rw - ext4 /dev/sda1 rw
        """

    @Test(
        "Only the kubelet's directory on a tmpfs counts",
        arguments: [
            ("/tls/\(stamp)/tls.key", true), ("/etc/one.key", true), ("/my keys/\(stamp)/tls.key", true),
            ("/config/\(stamp)/tls.key", false), ("/dev/shm/tls.key", false), ("/dev/shm/..keys/tls.key", false),
            ("/tls2/\(stamp)/tls.key", false), ("/covered/\(stamp)/tls.key", false), ("/etc/other.key", false),
        ])
    func recognised(path: String, isSecret: Bool) {
        #expect(KubernetesSecret.isMounted(at: path, in: Self.table) == isSecret)
    }
}
