import CurlHTTP
import Digests

/// Writes one large object piece by piece. It becomes visible when ``finish()`` succeeds, and not before.
///
/// Each part but the last has exactly 8 MiB, as some stores demand. Up to three are in memory.
package final class ObjectUpload {
    private let bucket: Bucket
    private let name: String
    private let metadata: [String: String]
    private let replaces: Bool
    private let token: String
    private var rest: [UInt8] = []
    private var id: String?
    private var parts: [Task<Result<String, StoreError>, Never>] = []
    private var tags: [String] = []

    private static let partBytes = 8 << 20
    private static let partsInFlight = 2

    /// - Parameter replaces: whether it may replace an object with this name.
    package init(_ bucket: Bucket, _ name: String, metadata: [String: String] = [:], replaces: Bool = false) {
        self.bucket = bucket
        self.name = name
        // Shows afterwards whose object has the name.
        token = String(UInt64.random(in: 0 ... .max), radix: 16)
        self.metadata = metadata.merging(["upload": token]) { $1 }
        self.replaces = replaces
    }

    /// Adds bytes; waits while too many of them are on their way.
    package func write(_ bytes: [UInt8]) async throws(StoreError) {
        var bytes = bytes[...]
        while !bytes.isEmpty {
            // The last part may be smaller, but not empty, so a full one waits until more bytes follow.
            if rest.count == Self.partBytes { try await sendPart() }
            let piece = bytes.prefix(Self.partBytes - rest.count)
            rest += piece
            bytes.removeFirst(piece.count)
        }
    }

    /// Makes the object visible.
    package func finish() async throws(StoreError) {
        do throws(StoreError) { try await complete() } catch {
            // If only the response was lost, the next try is refused although the object is stored.
            guard let facts = try? await bucket.facts(of: name), facts.metadata["upload"] == token else { throw error }
            id = nil
        }
    }

    private func complete() async throws(StoreError) {
        guard let id else { return try await bucket.put(name, rest, metadata: metadata, replaces: replaces) }
        if !rest.isEmpty { try await sendPart() }
        while !parts.isEmpty { try await awaitPart() }
        let list = tags.enumerated().map { "<Part><PartNumber>\($0 + 1)</PartNumber><ETag>\($1)</ETag></Part>" }
        let body = "<CompleteMultipartUpload>\(list.joined())</CompleteMultipartUpload>"
        try await bucket.finishing(name, replaces: replaces) { condition async throws(StoreError) in
            _ = try await bucket.send(
                "completing \(name)", .post, name, query: [("uploadId", id)], fields: condition, body: Array(body.utf8))
        }
        self.id = nil
    }

    /// Removes what was sent. What cannot be removed now stays in the store until its lifecycle rule deletes it.
    package func discard() async {
        for part in parts { part.cancel() }
        for part in parts { _ = await part.value }
        parts = []
        guard let id else { return }
        self.id = nil
        // An upload is often given up because its task is cancelled.
        let removal = Task { [bucket, name] in
            _ = try? await bucket.send(
                "removing the uploaded parts of \(name)", .delete, name, query: [("uploadId", id)])
        }
        let limit = Task {
            try await Task.sleep(for: .seconds(10))
            removal.cancel()
        }
        await removal.value
        limit.cancel()
    }

    private func sendPart() async throws(StoreError) {
        let id = try await begin()
        if parts.count == Self.partsInFlight { try await awaitPart() }
        let bucket = bucket
        let name = name
        let bytes = rest
        let number = tags.count + parts.count + 1
        rest = []
        rest.reserveCapacity(Self.partBytes)
        parts.append(
            Task {
                await Result { () async throws(StoreError) in
                    let query = [("partNumber", "\(number)"), ("uploadId", id)]
                    let response = try await bucket.send(
                        "writing part \(number) of \(name)", .put, name, query: query, body: bytes)
                    return response.value(of: "etag") ?? ""
                }
            })
    }

    private func awaitPart() async throws(StoreError) {
        let part = parts.removeFirst()
        tags.append(
            try await withTaskCancellationHandler {
                await part.value
            } onCancel: {
                part.cancel()
            }.get())
    }

    private func begin() async throws(StoreError) -> String {
        if let id { return id }
        let response = try await bucket.send(
            "beginning \(name)", .post, name, query: [("uploads", "")], fields: bucket.newObjectFields(name, metadata))
        guard let id = response.text(of: "UploadId") else {
            throw StoreError(.failed, "starting the upload of \(name): the server returned no upload ID")
        }
        self.id = id
        return id
    }
}

extension Result where Success: Sendable, Failure == StoreError {
    fileprivate init(_ body: () async throws(StoreError) -> Success) async {
        do throws(StoreError) { self = .success(try await body()) } catch { self = .failure(error) }
    }
}
