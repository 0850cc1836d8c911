import EtcdSandbox
import TestSupport
import Testing

@Suite("Retention of compressed snapshots", .startsProcesses)
struct RetentionTests {
    @Test(
        "Old snapshots are deleted together without being unpacked, corrupt ones do not count, and the new one restores"
    )
    func compressed() async throws {
        try await withEtcdCluster(.one) { cluster in
            let folder = try PlaybookFolder()
            try folder.playbook(
                "keep", version: 2,
                "  - {action: snapshot, with: {to: 'b/${{ run.stamp }}.db.zst', compress: true, keep: 2}}")
            let ended = try await folder.shell(
                """
                set -ex
                export ETCDCTL_ENDPOINTS=\(cluster.endpoints[0])
                etcdctl put /kept precious
                $ETCD_PLAYBOOK run keep.yaml
                mv b/*.zst first
                for day in {11..30}; do cp first b/202601${day}T000000Z.db.zst; done
                head -c 300 first >b/20260131T000000Z.db.zst
                printf XXXX | dd of=b/20260130T000000Z.db.zst bs=1 seek=100 conv=notrunc
                # Nothing can be unpacked there.
                TMPDIR=/nowhere $ETCD_PLAYBOOK run keep.yaml --state-dir state
                files=(b/*)
                echo "${#files[@]} remain: ${files[*]:0:2}; $(grep -c '^{"intent"' state/runs/*.jsonl) intents"
                zstd -d -o plain.db "${files[3]}"
                $ETCD_PLAYBOOK snapshot verify plain.db
                $ETCD_PLAYBOOK snapshot restore "${files[3]}" --data-dir restored
                $ETCD_PLAYBOOK snapshot export restored --prefix /kept --to keys.json
                """, within: .seconds(300))
            ended.expect(0, "4 remain: b/20260129T000000Z.db.zst b/20260130T000000Z.db.zst; 2 intents")
            #expect(try folder.read("keys.json").contains("precious"))
        }
    }
}
