package import BackupStorage
import Digests
package import PlaybookLanguage
package import PlaybookRecord
import Synchronization
import SystemTools

extension ValueDigest {
    /// The digest of one value.
    package init(of value: [UInt8]) { self.init { SHA256Hasher.hash(value).hexadecimal } }

    /// The digest of a file, or a fixed text if it cannot be read.
    package init(ofFile file: LocalBackup) {
        self.init(once: { hasher throws(FileProblem) in try OpenFile(file.path).forEachPiece { hasher.update($0) } })
    }

    /// - Parameter secretKeys: the keys of which only the names count.
    package init(ofPairs pairs: KeyPairs, withoutValuesOf secretKeys: Set<[UInt8]> = []) {
        self.init(once: { hasher in
            for pair in pairs {
                let value = secretKeys.contains(pair.key) ? [] : pair.value
                hasher.update(Array("\(pair.key.count) \(value.count) ".utf8) + pair.key + value)
            }
        })
    }

    /// It is computed once: each transaction of a long import compares it with that of a saved plan.
    private init(once fill: @escaping @Sendable (inout SHA256Hasher) throws -> Void) {
        let known = KnownDigest()
        self.init {
            known.text {
                var hasher = SHA256Hasher()
                return (try? fill(&hasher)) == nil ? "unreadable" : hasher.finalize().hexadecimal
            }
        }
    }
}

private final class KnownDigest: Sendable {
    private let known = Mutex<String?>(nil)

    /// The text, which is computed at the first call.
    func text(_ compute: () -> String) -> String {
        known.withLock { known in
            let text = known ?? compute()
            known = text
            return text
        }
    }
}
