import Glibc
import KubernetesPods
import PlaybookHost
import PlaybookRecord

/// What the manifest of a Kubernetes job tells a run about its pod. Nobody can log in to that pod afterwards, so the
/// advice of the run must work from elsewhere.
struct JobPod: Sendable {
    /// `NAMESPACE/NAME`.
    let job: String
    /// The job's backups, if they are on a volume.
    private let folder: String?
    /// Whether the journal ends with the pod.
    let losesJournal: Bool

    /// Nil outside such a pod.
    init?(_ environment: HostEnvironment) {
        guard let job = environment["ETCD_PLAYBOOK_POD_JOB"] else { return nil }
        self.job = job
        folder = environment[JobVolume.folderVariable]
        losesJournal = environment["ETCD_PLAYBOOK_POD_JOURNAL"] == "temporary"
    }

    /// The kubelet writes both streams to one log. As one stream, they keep their order, and no error is shown twice.
    func joinStreams() { dup2(STDOUT_FILENO, STDERR_FILENO) }

    /// Replaces the advice that would work only inside the pod.
    func adaptAdvice(of record: inout RunRecord) {
        record.attention = record.attention?.map(withWayToBackups)
        if record.error?.next == .confirm {
            let name = CommandWords.quoted(record.playbook.name)
            record.error?.remedy = Remedy(
                help: "if these changes are what you intend, add --confirm \(name) to the args of the job \(job)")
        }
        guard losesJournal else { return }
        Self.dropResumption(from: &record.error)
        for index in record.steps.indices { Self.dropResumption(from: &record.steps[index].error) }
    }

    private static func dropResumption(from failure: inout FailureRecord?) {
        guard [.resume, .assume].contains(failure?.next) || failure?.kind == Verdict.unknown.rawValue else { return }
        // The last line of the run says what to do instead.
        failure?.help = nil
    }

    private func withWayToBackups(_ entry: Attention) -> Attention {
        guard let folder else { return entry }
        var entry = entry
        let remedy = entry.remedy
        let fetch = ["snapshot", "fetch", job]
        if let command = remedy.command, let path = command.first(where: { $0.hasPrefix(folder + "/") }) {
            let copy = String(path.split(separator: "/").last ?? "")
            let later = CommandWords.line(command.map { $0 == path ? copy : $0 })
            let help = [remedy.help, "with \"\(later)\""].compactMap(\.self).joined(separator: " ")
            entry.remedy = Remedy(
                help: "\(help). That file is on the job's volume, so fetch it first",
                command: fetch + [String(path.dropFirst(folder.count + 1))])
        } else if entry.sentence.contains(folder) {
            let way = "\(folder) is on the job's volume; to list its backups, and to fetch one, use"
            entry.remedy = Remedy(help: "\(remedy.detachedSentence). \(way) this command", command: fetch)
        }
        return entry
    }
}
