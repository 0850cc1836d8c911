import Driver
import EtcdSnapshot
import Glibc

// The pages of a database from the third on. The first two are added here, as they have checksums.

@main
struct FuzzSnapshot: FuzzTarget {
    private static let pageSize = 512
    private static let path = "/dev/shm/etcd-playbook-fuzz-\(getpid())"

    static func look(at bytes: [UInt8]) {
        let pages = bytes.count / pageSize
        guard pages > 0 else { return }
        let meta = BoltMeta(pageSize: pageSize, root: 2, pageCount: UInt64(pages + 2), transaction: 1)
        write(meta.page(number: 0) + meta.page(number: 1) + bytes)
        defer { unlink(path) }
        guard let database = try? EtcdDatabase(path: path) else { return }
        _ = try? database.verify()
        _ = try? database.hashKV()
        try? database.forEachKey { _ in }
        _ = try? database.leases()
        _ = try? database.users()
        _ = try? database.roles()
    }

    private static func write(_ image: [UInt8]) {
        let descriptor = open(path, O_WRONLY | O_CREAT | O_TRUNC, 0o600)
        precondition(descriptor >= 0 && Glibc.write(descriptor, image, image.count) == image.count)
        close(descriptor)
    }
}
