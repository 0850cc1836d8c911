import Glibc
import SystemTools

/// Recognises the files that a kubelet has mounted from a Secret. They belong to root, so a pod's user can read them
/// only if their mode allows it to the group or to all, and no user outside the pod can reach them.
package enum KubernetesSecret {
    /// Whether the file at this path is one of them.
    static func isMounted(at path: String) -> Bool {
        guard let resolved = realpath(path, nil) else { return false }
        defer { free(resolved) }
        guard let table = readFile("/proc/self/mountinfo", limit: 4 << 20) else { return false }
        return isMounted(at: String(cString: resolved), in: table)
    }

    /// The kubelet gives each Secret a tmpfs, and writes the files below a directory such as `..2027_01_04_09_30_00.123`.
    /// With `subPath`, the name of that directory shows only in the root of the mount. A ConfigMap has the same
    /// directory, but on a disk.
    ///
    /// - Parameters:
    ///   - path: an absolute path without links.
    ///   - table: the text of `/proc/self/mountinfo`.
    package static func isMounted(at path: String, in table: String) -> Bool {
        let file = path.replacing(" ", with: "\\040").split(separator: "/")
        let mounts = table.split(separator: "\n").compactMap(Mount.init).filter { file.starts(with: $0.point) }
        // Of several mounts at one point, the last one is visible.
        guard let depth = mounts.map(\.point.count).max(), let mount = mounts.last(where: { $0.point.count == depth }),
            mount.type == "tmpfs", let top = (mount.root + file.dropFirst(depth)).first
        else { return false }
        return top.wholeMatch(of: /\.\.[0-9]{4}(_[0-9]{2}){5}\.[0-9]+/) != nil
    }

    /// One line of the table, with the components of its paths.
    private struct Mount {
        var root: [Substring]
        var point: [Substring]
        var type: Substring

        init?(_ line: Substring) {
            let fields = line.split(separator: " ")
            guard let end = fields.firstIndex(of: "-"), end > 4, end + 1 < fields.count else { return nil }
            root = fields[3].split(separator: "/")
            point = fields[4].split(separator: "/")
            type = fields[end + 1]
        }
    }
}
