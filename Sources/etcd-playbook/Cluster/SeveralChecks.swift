import ArgumentParser
import PlaybookHost
import PlaybookJobs
import PlaybookRecord
import PlaybookReports

/// A command that only reads, on several clusters. It needs no journal and no process for each, and checks them all.
enum SeveralChecks {
    /// Checks one cluster, and notes the result and its exit code.
    typealias Check =
        @Sendable (ConnectionPlan, CommandOutput, inout ClustersRecord.Cluster) async throws(SessionFailure) -> Void

    private static let atOnce = 16

    /// If several contexts are named, this shows their results and throws the exit code. Otherwise it does nothing.
    static func endCommand(_ connection: ConnectionOptions, _ output: CommandOutput, _ check: @escaping Check)
        async throws
    {
        // A single cluster reports what is wrong with its context itself.
        guard let contexts = try? connection.contexts(output.environment, readsOnly: true), contexts.count > 1 else {
            return
        }
        let record: ClustersRecord
        do throws(SessionFailure) {
            try ContextFile(output.environment).expect(contexts.map(\.name))
            let flags = connection.settings(output)
            record = try await output.untilStopped { () async throws(SessionFailure) in
                await output.showing("Checking \(contexts.count) clusters") { await all(contexts, flags, check) }
            }
        } catch { throw ExitCode(await output.deliver(error)) }
        try await output.finish(record, record.exitCode) { Page($0) }
        throw ExitCode.success
    }

    private static func all(_ contexts: [ContextChoice], _ flags: ConnectionSettings, _ check: @escaping Check) async
        -> ClustersRecord
    {
        await withTaskGroup(of: (Int, ClustersRecord.Cluster).self) { group in
            var clusters = contexts.map { ClustersRecord.Cluster(context: $0.name) }
            for (index, context) in contexts.enumerated() {
                if index >= atOnce, let (place, cluster) = await group.next() { clusters[place] = cluster }
                group.addTask { (index, await one(context, flags, check)) }
            }
            for await (place, cluster) in group { clusters[place] = cluster }
            return ClustersRecord(clusters)
        }
    }

    private static func one(_ context: ContextChoice, _ flags: ConnectionSettings, _ check: Check) async
        -> ClustersRecord.Cluster
    {
        var output = CommandOutput(.never)
        output.showsProgress = false
        var cluster = ClustersRecord.Cluster(context: context.name)
        do throws(SessionFailure) {
            let plan = try ConnectionPlan(
                flags: flags, clusterFile: nil, context: context, output.environment, output.redactor)
            try await check(plan, output, &cluster)
        } catch { (cluster.exitCode, cluster.error) = (error.verdict.exitCode, error.failure) }
        // Only this redactor knows the secrets of this context.
        return (try? output.redactor.redact(cluster))
            ?? ClustersRecord.Cluster(context: context.name, exitCode: Verdict.bug.exitCode)
    }
}
