package import PlaybookHost
import PlaybookRecord

/// Decides who runs a script's line. The real etcdctl gets every line that the tool would not do better.
package struct Handover {
    /// The name of the command, and its operands.
    private let words: [String]
    /// The names of the flags, as etcdctl spells them.
    private let flags: [String]
    /// Nil if the tool cannot parse the line.
    private let line: EtcdctlLine?
    private let environment: HostEnvironment
    /// Whether the line has a flag or a spelling that only this tool knows.
    package var hasOwnFlags = false

    package init(_ words: [String], flags: [String], parsedAs command: EtcdctlCommand?, _ environment: HostEnvironment)
    {
        self.words = words
        self.flags = flags
        line = command?.line
        self.environment = environment
    }

    /// Replaces this process by the real etcdctl, if there is one, and it should get the line.
    ///
    /// - Parameters:
    ///   - arguments: byte for byte.
    ///   - program: the name with which this process was started.
    package func perform(_ arguments: [UnsafeMutablePointer<CChar>?], program: String) {
        guard !staysInAnyCase, let real = RealEtcdctl(for: words, program: program, environment),
            real.choosesCluster || !isDoneBetter
        else { return }
        if isGuarded, real.choosesCluster {
            warn(
                "\(real.path) chooses the cluster itself, so no guard applies; set \(RealEtcdctl.variable) to the binary"
            )
        } else if isGuarded, environment.errorIsTerminal {
            warn("etcd-playbook does not understand this line, so no guard applies")
        }
        // etcdctl rejects a flag beside its variable. In the tool, the flag has always won.
        real.execute(arguments, without: line == nil ? [] : flags.map(HostEnvironment.variable))
    }

    private func warn(_ text: String) { Console(Redactor()).say("warning: " + text) }

    /// The command that the words name, also on a line that the tool cannot parse.
    private var spelling: Spelling? {
        guard ScriptForm.speaksV3(environment), !flags.contains("help"), !words.isEmpty else { return nil }
        return try? Spelling.named(by: words, isScript: true)
    }

    private var isGuarded: Bool {
        spelling.map { $0.reply != nil && $0.request == nil && $0.command != "snapshot" } ?? false
    }

    private var staysInAnyCase: Bool {
        guard let spelling else { return false }
        if hasOwnFlags || line?.settings.isEmpty == false { return true }
        if spelling.name == "del", words.dropFirst().first == "" {
            return !Risk.emptyPrefix.isAccepted(in: environment)
        }
        // Since 3.6, etcdctl prints its help for these two, and succeeds.
        return ["snapshot restore", "snapshot status"].contains(spelling.name)
    }

    private var isDoneBetter: Bool {
        guard let line else { return false }
        let readsValue = line.spelling.name == "put" && line.operands.count == 1
        // These work in the tool, and not in etcdctl 3.5.
        let isNewer = environment["ETCDCTL_AUTH_JWT_TOKEN"] != nil || flags.contains(where: Self.newerFlags.contains)
        return isGuarded || line.command == "snapshot" || readsValue || isNewer
    }

    private static let newerFlags: Set = [
        "min-mod-rev", "max-mod-rev", "min-create-rev", "max-create-rev", "range", "max-request-bytes",
        "max-recv-bytes",
    ]
}

extension HostEnvironment {
    /// The variable that etcdctl reads for one of its flags.
    package static func variable(ofFlag name: String) -> String {
        "ETCDCTL_" + name.uppercased().replacing("-", with: "_")
    }
}
