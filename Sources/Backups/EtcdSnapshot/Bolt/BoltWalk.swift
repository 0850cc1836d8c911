/// Visits the trees of a file, and checks them: every page is in use once, and every key is where a search would look for
/// it.
struct BoltWalk {
    let file: BoltFile
    /// The pages that were visited, with their overflow pages.
    private(set) var reached: NumberSet
    private let buffer = PageBuffer()

    init(_ file: BoltFile) {
        self.file = file
        reached = NumberSet(count: file.meta.pageCount)
    }

    /// A page to visit, and the range of its keys.
    private struct Position {
        var page: UInt64
        var low: [UInt8]
        var high: [UInt8]?
        /// How many branches are above it.
        var depth = 0

        func has(_ key: UnsafeRawBufferPointer) -> Bool {
            !low.withUnsafeBytes { key.precedes($0) }
                && high.map { high in high.withUnsafeBytes { key.precedes($0) } } ?? true
        }
    }

    /// Calls `body` with the items below a page, in order.
    mutating func items(
        below root: UInt64, _ body: (BoltPage.Item) throws(SnapshotError) -> Void
    ) throws(SnapshotError) {
        var positions = [Position(page: root, low: [], high: nil)]
        while let position = positions.popLast() {
            let page = try buffer.read(position.page, of: file)
            try reach(position.page, page.overflow)
            switch page.kind {
            case .leaf: try items(of: page, at: position, body)
            case .branch where position.depth < Self.deepest: positions += try children(of: page, at: position)
            case .branch: throw file.damage("its tree is too deep")
            default: throw file.damage("page \(position.page) is neither a branch nor a leaf")
            }
        }
    }

    /// Calls `body` with the items of a bucket, in order. A small bucket is stored in its parent, as one leaf.
    mutating func items(
        ofBucket value: [UInt8], _ body: (BoltPage.Item) throws(SnapshotError) -> Void
    ) throws(SnapshotError) {
        guard value.count >= Self.bucketHead else { throw file.damage("a bucket has no root page") }
        let root = value.withUnsafeBytes { $0.integer64(at: 0) }
        guard root == 0 else { return try items(below: root, body) }
        guard value.count >= Self.bucketHead + BoltPage.headSize else {
            throw file.damage("a small bucket is truncated")
        }
        // withUnsafeBytes does not accept a closure with a typed error.
        let image = UnsafeMutableRawBufferPointer.allocate(byteCount: value.count - Self.bucketHead, alignment: 16)
        defer { image.deallocate() }
        image.copyBytes(from: value[Self.bucketHead...])
        let page = BoltPage(UnsafeRawBufferPointer(image))
        guard page.kind == .leaf else { throw file.damage("a small bucket is not a leaf") }
        try items(of: page, at: Position(page: 0, low: [], high: nil), body)
    }

    /// Calls `body` with the last item of a bucket, if it has one. Only the pages on the way there are read.
    func lastItem(
        ofBucket value: [UInt8], _ body: (BoltPage.Item) throws(SnapshotError) -> Void
    ) throws(SnapshotError) {
        guard value.count >= Self.bucketHead else { throw file.damage("a bucket has no root page") }
        var number = value.withUnsafeBytes { $0.integer64(at: 0) }
        if number == 0 {
            var last = [UInt8]()
            var walk = self
            var keySize = 0
            try walk.items(ofBucket: value) { (item: BoltPage.Item) throws(SnapshotError) in
                last = Array(item.bytes)
                keySize = item.keySize
            }
            guard !last.isEmpty else { return }
            return try last.asItem(keySize: keySize, body)
        }
        for _ in 0...Self.deepest {
            let page = try buffer.read(number, of: file)
            guard page.kind == .branch else {
                var last: BoltPage.Item?
                let fault = page.items { last = $0 }
                if let fault { throw file.damage("page \(number) \(fault.what)") }
                if let last { try body(last) }
                return
            }
            do throws(BoltPage.Fault) { number = try page.children().last?.page ?? 0 } catch {
                throw file.damage("page \(number) \(error.what)")
            }
        }
        throw file.damage("its tree is too deep")
    }

    private func items(
        of page: BoltPage, at position: Position, _ body: (BoltPage.Item) throws(SnapshotError) -> Void
    ) throws(SnapshotError) {
        var first = true
        var last: UnsafeRawBufferPointer?
        let fault = try page.items { (item: BoltPage.Item) throws(SnapshotError) in
            // The page has checked their order: the first and the last are enough.
            if first, !position.has(item.key) { throw misplaced(position.page) }
            first = false
            last = item.key
            try body(item)
        }
        if let fault { throw file.damage("page \(position.page) \(fault.what)") }
        if let last, !position.has(last) { throw misplaced(position.page) }
    }

    /// In reverse, as the next page is taken from the end.
    private func children(of page: BoltPage, at position: Position) throws(SnapshotError) -> [Position] {
        let children: [(key: [UInt8], page: UInt64)]
        do throws(BoltPage.Fault) { children = try page.children() } catch {
            throw file.damage("page \(position.page) \(error.what)")
        }
        var high = position.high
        var positions: [Position] = []
        positions.reserveCapacity(children.count)
        for child in children.reversed() {
            guard child.key.withUnsafeBytes({ position.has($0) }) else { throw misplaced(position.page) }
            positions.append(Position(page: child.page, low: child.key, high: high, depth: position.depth + 1))
            high = child.key
        }
        return positions
    }

    private mutating func reach(_ page: UInt64, _ overflow: Int) throws(SnapshotError) {
        for number in page...(page + UInt64(overflow)) where !reached.insert(number) {
            throw file.damage("page \(number) is in use twice")
        }
    }

    private func misplaced(_ page: UInt64) -> SnapshotError {
        file.damage("page \(page) has keys that belong to another page")
    }

    private static let bucketHead = 16
    /// With two children for each branch, this is enough for more pages than a file can have.
    private static let deepest = 64
}

/// The list of free pages. Etcd does not write it on Linux, and finds them when it starts.
struct FreePages {
    private let file: BoltFile

    init(_ file: BoltFile) { self.file = file }

    /// Every page must be in use or free, and not both.
    func check(against reached: NumberSet) throws(SnapshotError) {
        guard file.meta.freelist != BoltMeta.noFreelist else { return }
        var known = reached
        let page = try PageBuffer().read(file.meta.freelist, of: file)
        guard page.kind == .freelist else { throw file.damage("its list of free pages is invalid") }
        try add(0, &known)
        try add(1, &known)
        for number in 0...UInt64(page.overflow) { try add(file.meta.freelist + number, &known) }
        // A count that does not fit in the header is the first number of the list.
        let isLong = page.count == 0xFFFF
        let start = BoltPage.headSize + (isLong ? 8 : 0)
        let count = isLong ? page.bytes.integer64(at: BoltPage.headSize) : UInt64(page.count)
        guard count <= UInt64(page.bytes.count - start) / 8 else {
            throw file.damage("its list of free pages is truncated")
        }
        for index in 0..<Int(count) { try add(page.bytes.integer64(at: start + index * 8), &known) }
        guard UInt64(known.count) == file.meta.pageCount else {
            throw file.damage("some pages are neither in use nor free")
        }
    }

    private func add(_ page: UInt64, _ known: inout NumberSet) throws(SnapshotError) {
        guard page < file.meta.pageCount else {
            throw file.damage("its list of free pages has page \(page), which does not exist")
        }
        guard known.insert(page) else { throw file.damage("page \(page) is both free and in use") }
    }
}
