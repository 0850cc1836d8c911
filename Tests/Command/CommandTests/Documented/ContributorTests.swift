import EtcdSandbox
import Foundation
import TestSupport
import Testing

/// The scripts run in a copy without Git's files, as in a source archive.
@Suite("What a contributor's checkout relies on", .startsProcesses)
struct ContributorTests {
    private let folder: PlaybookFolder

    init() async throws {
        folder = try PlaybookFolder()
        (try await folder.shell("cp -r '\(DocumentedPage.root)/scripts' .")).expect(0)
    }

    /// Publishes an archive with the layout of etcd's releases, and serves it on loopback.
    private func download(after change: String) async throws -> Ended {
        let port = try FreePorts.reserve(1)[0]
        return try await folder.shell(
            """
            mkdir -p site/v3.7.1 && cd site/v3.7.1
            for name in etcd-v3.7.1-linux-amd64 etcd-v3.7.1-linux-arm64; do
                mkdir -p $name
                for tool in etcd etcdctl etcdutl; do printf '#!/bin/sh\\necho etcd Version: 3.7.1\\n' >$name/$tool; done
                chmod +x $name/* && tar -czf $name.tar.gz $name
            done
            sha256sum *.tar.gz >SHA256SUMS
            \(change)
            cd ../..
            python3 -m http.server --bind 127.0.0.1 --directory site \(port) >/dev/null 2>&1 &
            trap "kill $!" EXIT
            export ETCD_DOWNLOAD_URL=http://127.0.0.1:\(port)
            until curl -so /dev/null $ETCD_DOWNLOAD_URL; do sleep 0.1; done
            scripts/setup/download-etcd.sh 3.7
            """)
    }

    @Test("A release of etcd is installed only if it has its published checksum")
    func release() async throws {
        for (change, words) in [
            ("truncate -s +1 *.tar.gz", "does not match its published checksum"), (": >SHA256SUMS", "does not list"),
            ("rm *.tar.gz", "cannot be downloaded"),
        ] {
            (try await download(after: change)).expect(1, words, ".tools/etcd-3.7.1: etcd etcdctl etcdutl")
            #expect(try FileManager.default.contentsOfDirectory(atPath: folder.file(".tools")).isEmpty)
        }
        // The second time, the binaries are there.
        for change in ["", "rm *.tar.gz"] { (try await download(after: change)).expect(0, ".tools/etcd-3.7.1/etcd") }
        (try await folder.shell("scripts/setup/download-etcd.sh latest")).expect(2, "Use 3.4, 3.5, 3.6, 3.7")
    }

    @Test("A changed host script fails the check of generated files")
    func generated() async throws {
        let root = "'\(DocumentedPage.root)'"
        let copy = "cp -r \(root)/hosts . && ln -s \(root)/Sources \(root)/schemas \(root)/playbooks ."
        (try await folder.shell("\(copy) && scripts/generate/generate.sh --check")).expect(0)
        (try await folder.shell("echo : >>hosts/kubeadm.sh; scripts/generate/generate.sh --check")).expect(
            1, "differs from hosts/")
    }

    @Test("A check that needs the history says how to get it")
    func history() async throws {
        (try await folder.shell("scripts/test/check-api.sh 4cebb05")).expect(1, "git fetch --unshallow")
    }

    @Test(
        "A sandbox keeps away from the ports of another process, although nothing listens on them",
        .enabled("a network of its own needs root or user namespaces") {
            try await PlaybookFolder().shell("unshare --map-root-user --net true").code == 0
        })
    func ports() async throws {
        try folder.write(
            #"""
            import fcntl, os, socket, struct, subprocess
            fcntl.ioctl(socket.socket(), 0x8914, struct.pack("16sh22x", b"lo", 1))  # SIOCSIFFLAGS, IFF_UP
            held = []
            for block in range(10256, 32768, 128):
                held.append(socket.socket(socket.AF_UNIX))
                held[-1].bind(f"\0etcd-sandbox-ports-{block}".ljust(108, "\0"))
            sandbox = [os.environ["ETCD_PLAYBOOK"], "sandbox", "--members", "1", "--"]
            show = ["sh", "-c", 'echo "block $(((${ETCDCTL_ENDPOINTS##*:} - 10000) / 128))."; exec "$@"', "-"]
            subprocess.run(sandbox + show + sandbox + show + ["true"], check=True)
            """#, to: "two.py")
        (try await folder.shell("unshare --map-root-user --net python3 two.py")).expect(0, "block 0.", "block 1.")
    }
}
