import EtcdctlDialect
import PlaybookHost
import PlaybookJobs

extension SplitLine {
    /// Replaces this process by the real etcdctl, if the line is a script's and that program should get it.
    ///
    /// - Parameters:
    ///   - arguments: those of the process, byte for byte.
    ///   - parsed: nil if the tool cannot run the line.
    func handOver(
        _ arguments: [UnsafeMutablePointer<CChar>?], _ program: ProgramName, parsedAs parsed: ParsedCommand?,
        _ environment: HostEnvironment
    ) {
        guard dialect == .script else { return }
        var command: EtcdctlCommand?
        if case .etcdctl(let known)? = parsed?.command { command = known }
        let flags = tokens.compactMap(\.name).map { $0 == "format" ? "write-out" : $0 }
        var handover = Handover(tokens.operands, flags: flags, parsedAs: command, environment)
        handover.hasOwnFlags = tokens.contains(where: isOwnFlag)
        var arguments = arguments
        if let placeOfScriptWord { arguments.remove(at: placeOfScriptWord) }
        handover.perform(arguments, program: program.path)
    }

    /// Whether etcdctl would not understand a flag that the tool does.
    private func isOwnFlag(_ token: Token) -> Bool {
        guard let name = token.name, let kind = FlagTable.shared(name) else { return false }
        switch name {
        case "format": return token.words[0].hasPrefix("--format") || token.words[0].hasPrefix("-o")
        case "cluster": return !token.isClusterSwitch(in: dialect)
        case "context", "statefulset", "forward", "server-name": return true
        default: return FlagTable.run[name] != nil || kind.isPath && token.value?.hasPrefix("~") == true
        }
    }
}
