import EtcdClient
import Foundation

/// Writes keys with EtcdClient and measures the time; the equivalent in Go is `Benchmarks/clientv3`.
///
///     EtcdBenchmark ENDPOINT COUNT IN-FLIGHT VALUE-BYTES [CA-FILE]
///
/// Prints one line of JSON: the seconds for all puts, and the median of one put in microseconds. For streams and large
/// responses, it prints the amount and the seconds:
///
///     EtcdBenchmark ENDPOINT watch WATCHERS EVENTS
///     EtcdBenchmark ENDPOINT keep-alive LEASES
///     EtcdBenchmark ENDPOINT fill | mirror | get | fill-json | cache | fill-large | cache-large KEYS
///     EtcdBenchmark ENDPOINT cache-updates UPDATES
///     EtcdBenchmark ENDPOINTS steady checked | unchecked
///     EtcdBenchmark ENDPOINT values KEY
@main
struct EtcdBenchmark {
    @concurrent
    static func main() async throws {
        let arguments = CommandLine.arguments
        if arguments.count == 5, arguments[2] == "steady", let rate = Int(arguments[4]), rate > 0 {
            let endpoints = arguments[1].split(separator: ",").map(String.init)
            return try await SteadyWriter.run(endpoints, checksHealth: arguments[3] == "checked", perSecond: rate)
        }
        if arguments.count == 4, arguments[2] == "values" {
            return try await printValues(of: arguments[3], arguments[1])
        }
        if arguments.count > 3, let streams = Streams(arguments[2], arguments.dropFirst(3).compactMap { Int($0) }) {
            return try await streams.run(arguments[1])
        }
        guard arguments.count >= 5, let count = Int(arguments[2]), let inFlight = Int(arguments[3]),
            let size = Int(arguments[4])
        else {
            FileHandle.standardError.write(Data("usage: EtcdBenchmark ENDPOINT COUNT IN-FLIGHT BYTES [CA]\n".utf8))
            exit(64)
        }
        var configuration = EtcdConfiguration(endpoints: [arguments[1]])
        configuration.trustedCAFile = arguments.count > 5 ? arguments[5] : nil
        let result = try await withEtcdClient(configuration) { client in
            _ = try await client.get(GetRequest(key: "warm-up"))
            return try await puts(client, count, inFlight, [UInt8](repeating: 0x78, count: size))
        }
        print("{\"seconds\": \(result.seconds), \"median_us\": \(result.median)}")
    }

    /// Prints each value that a key has had or gets, with the default settings.
    private static func printValues(of key: String, _ endpoint: String) async throws {
        try await EtcdClient(url: endpoint).watch(key, startRevision: 1) { watch in
            for try await update in watch {
                for event in update.events { FileHandle.standardOutput.write(Data(event.keyValue.value + [10])) }
            }
        }
    }

    private static func puts(
        _ client: EtcdClient, _ count: Int, _ inFlight: Int, _ value: [UInt8]
    ) async throws -> (seconds: Double, median: Double) {
        let start = ContinuousClock.now
        let times = try await withThrowingTaskGroup(of: [Double].self) { group in
            for worker in 0..<inFlight {
                group.addTask { try await work(client, Array(stride(from: worker, to: count, by: inFlight)), value) }
            }
            return try await group.reduce(into: []) { $0 += $1 }
        }
        let seconds = start.duration(to: .now) / .seconds(1)
        return (seconds, times.sorted()[times.count / 2])
    }

    private static func work(_ client: EtcdClient, _ indices: [Int], _ value: [UInt8]) async throws -> [Double] {
        var times: [Double] = []
        for index in indices {
            let start = ContinuousClock.now
            _ = try await client.put(PutRequest(key: Array("benchmark/\(index)".utf8), value: value))
            times.append(start.duration(to: .now) / .microseconds(1))
        }
        return times
    }
}
