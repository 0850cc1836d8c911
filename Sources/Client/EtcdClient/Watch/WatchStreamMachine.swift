/// The watches on one stream.
///
/// Requests for watches are answered in order, which ``CreationOrder`` restores behind a proxy. If a proxy rejects one of
/// several requests, the watches are created one after another on a new stream, to find out which.
///
/// If a reader is slow, its watch is cancelled on the server, and created again at its current revision once the reader
/// has caught up. That is not done during a response in parts, because the server would send the rest anyway and then all
/// of it again. The stream then waits for the reader if this is its only watch.
///
/// Watches ask for parts only after a response was too large. The time that etcd needs to split a response grows with
/// the square of its events.
package struct WatchStreamMachine: SharedStreamMachine {
    package typealias Value = [WatchUpdate]
    package typealias Delivery = StreamDelivery<[WatchUpdate]>

    private struct Watch {
        var request: WatchRequest
        var state: WatchState
        var stage = Stage.nowhere
        var isHeld = false
        /// Whether its reader is slow during a response in parts.
        var isBehind = false
        /// Whether it asks for large responses in parts.
        var wantsParts = false
        var wasCreated = false
        /// Notifications up to this revision may be from before the server had the watch, and say nothing about it.
        var doubtsProgressUpTo: Int64 = 0
        /// How many of these notifications may still come.
        var doubtfulNotifications = 0
        var createBy: ContinuousClock.Instant?
        var endBy: ContinuousClock.Instant?
    }

    private enum Stage {
        case nowhere
        /// Sent, but without a response yet.
        case creating
        case open(id: Int64)
    }

    private enum Pace {
        case together
        /// The responses on the open stream can no longer be matched with their requests.
        case halted
        /// Each request waits for the response to the previous request, until all have been sent.
        case singly
    }

    private var watches: [Int: Watch] = [:]
    private var numbers: [Int64: Int] = [:]
    private var isOpen = false
    /// How many streams in parts may still follow a response that was too large. One is not enough: etcd does not
    /// split a response that was ready before it had confirmed the creation of the watch, which happens on a busy host.
    private var attemptsInParts = 0
    /// The watches to create, in this order; some may have ended in the meantime.
    private var toCreate: [Int] = []
    /// Created, but without a response yet, starting at `answered`.
    private var created: [Int] = []
    private var answered = 0
    private var order = CreationOrder()
    private var pace = Pace.together
    private var commands: [WatchCommand] = []
    /// No watch has an earlier deadline.
    private var nextDeadline: ContinuousClock.Instant?
    private var lastUpdates = LastUpdates()
    package var history = ClusterHistory()
    package var progress = ProgressRequests()
    package var lastFailure: EtcdError?

    package init() {}

    package static func outlivesStream(_ command: WatchCommand) -> Bool { command == .progress }

    package var isEmpty: Bool { watches.isEmpty }
    package var wantsStream: Bool { watches.values.contains { !$0.isHeld } }
    package var needsStep: Bool { isEmpty || isOpen && (pace == .halted || !commands.isEmpty || !toCreate.isEmpty) }

    package var waitsForReader: Bool { watches.count == 1 && watches.first?.value.isBehind == true }

    package var readableKey: [UInt8] { watches.values.first?.request.range.key ?? [0] }

    package var onlyWatch: WatchRequest? {
        guard watches.count == 1, var watch = watches.first?.value, case .open = watch.stage, !watch.state.isAmidAnswer
        else { return nil }
        watch.request.startRevision = watch.state.next
        return watch.request
    }

    package var suspect: (subscriber: Int, range: KeyRange)? {
        for number in created[answered...] {
            if let watch = watches[number] { return (number, watch.request.range) }
        }
        return nil
    }

    // MARK: - Subscribers

    package mutating func add(_ subscriber: Int, _ subscription: WatchSubscription, now: ContinuousClock.Instant) {
        let request = subscription.request
        watches[subscriber] = Watch(
            request: request,
            state: WatchState(
                startRevision: request.startRevision, createdNotify: request.createdNotify,
                checksContinuity: request.checksContinuity),
            createBy: subscription.createBy, endBy: subscription.endBy)
        toCreate.append(subscriber)
        nextDeadline = [nextDeadline, subscription.createBy, subscription.endBy].compactMap(\.self).min()
    }

    package mutating func remove(_ subscriber: Int) {
        withdraw(subscriber)
        watches[subscriber] = nil
    }

    package mutating func hold(_ subscriber: Int) {
        let isAmidAnswer = watches[subscriber]?.state.isAmidAnswer == true
        watches[subscriber]?.isBehind = isAmidAnswer
        if isAmidAnswer { return }
        withdraw(subscriber)
        watches[subscriber]?.isHeld = true
    }

    package mutating func release(_ subscriber: Int) {
        watches[subscriber]?.isBehind = false
        guard let watch = watches[subscriber], watch.isHeld else { return }
        watches[subscriber]?.isHeld = false
        if case .nowhere = watch.stage { toCreate.append(subscriber) }
    }

    /// Cancels a watch on the server; one without a response is cancelled after it.
    private mutating func withdraw(_ subscriber: Int) {
        guard case .open(let id)? = watches[subscriber]?.stage else { return }
        numbers[id] = nil
        commands.append(.cancel(id: id))
        watches[subscriber]?.stage = .nowhere
        watches[subscriber]?.state.open()
    }

    package mutating func end(_ error: EtcdError, onlyUnanswered: Bool) -> [Delivery] {
        end(error) { !onlyUnanswered || !$0.wasCreated }
    }

    package mutating func endAnswered(_ error: EtcdError) -> [Delivery] { end(error) { $0.wasCreated } }

    private mutating func end(_ error: EtcdError, where isMeant: (Watch) -> Bool) -> [Delivery] {
        watches.filter { isMeant($0.value) }.keys.sorted().map { number in
            remove(number)
            var error = error
            error.method = "watch"
            return Delivery(number, .end(error))
        }
    }

    // MARK: - The stream

    package mutating func open(now: ContinuousClock.Instant) {
        isOpen = true
        history.open()
        progress = ProgressRequests()
        toCreate = watches.keys.sorted()
    }

    package mutating func lose() {
        isOpen = false
        numbers = [:]
        toCreate = []
        created = []
        answered = 0
        order = CreationOrder()
        if pace == .halted { pace = .singly }
        commands = []
        for number in watches.keys {
            watches[number]?.stage = .nowhere
            watches[number]?.state.open()
            if watches[number]?.isBehind == true { hold(number) }
        }
    }

    package mutating func askForSmallerResponses() -> Bool {
        guard attemptsInParts > 0 else { return false }
        attemptsInParts -= 1
        // The error does not tell which watch the response was for.
        for number in watches.keys { watches[number]?.wantsParts = true }
        return true
    }

    package mutating func step(now: ContinuousClock.Instant) -> StreamStep<WatchCommand, [WatchUpdate]> {
        var step = StreamStep<WatchCommand, [WatchUpdate]>()
        if let nextDeadline, nextDeadline <= now { step.deliveries = endLate(now) }
        step.next = nextDeadline
        guard isOpen else { return step }
        step.needsNewStream = pace == .halted
        step.commands = commands
        commands = []
        var waiting = toCreate[...]
        while pace == .together || created.isEmpty, let number = waiting.popFirst() {
            guard let watch = watches[number], !watch.isHeld, case .nowhere = watch.stage else { continue }
            step.commands.append(.create(watch.request, revision: watch.state.start, inParts: watch.wantsParts))
            if !watch.wantsParts { attemptsInParts = 2 }
            watches[number]?.stage = .creating
            watches[number]?.doubtsProgressUpTo = progress.unanswered > 0 ? .max : 0
            watches[number]?.doubtfulNotifications = progress.unanswered
            created.append(number)
        }
        toCreate = Array(waiting)
        if pace == .singly, toCreate.isEmpty { pace = .together }
        return step
    }

    private mutating func endLate(_ now: ContinuousClock.Instant) -> [Delivery] {
        var deliveries: [Delivery] = []
        nextDeadline = nil
        for (number, watch) in watches {
            let deadlines = [watch.createBy, watch.endBy].compactMap(\.self)
            guard let first = deadlines.min() else { continue }
            guard first <= now else {
                nextDeadline = min(nextDeadline ?? first, first)
                continue
            }
            let isCreationLate = watch.createBy.map { $0 <= now } ?? false
            remove(number)
            deliveries.append(Delivery(number, .end(isCreationLate ? lastFailure ?? .notCreated : .watchOver)))
        }
        return deliveries
    }

    package mutating func take(_ message: WatchStreamResponse, now: ContinuousClock.Instant) -> [Delivery] {
        lastFailure = nil
        let ended = history.take(message.header).map { endAnswered($0) } ?? []
        let unanswered = created.count - answered
        if CreationOrder.isAmbiguous(message, unanswered: unanswered) { pace = .halted }
        if pace == .halted, message.isCreated { return ended }
        guard order.concerns(message) else { return ended + distribute(message) }
        let due = order.arrange(message, unanswered: unanswered)
        return ended + due.flatMap { distribute($0) }
    }

    private mutating func distribute(_ message: WatchStreamResponse) -> [Delivery] {
        if message.isCreated { return takeCreated(message) }
        if message.watchID == WatchStreamResponse.broadcastID {
            return message.isCancelled ? [] : takeBroadcast(message)
        }
        guard let number = numbers[message.watchID] else { return [] }
        return give(message, to: number)
    }

    private mutating func takeCreated(_ message: WatchStreamResponse) -> [Delivery] {
        guard answered < created.count else { return [] }
        let number = created[answered]
        answered += 1
        if answered == created.count {
            created = []
            answered = 0
        }
        guard !message.isCancelled else {
            watches[number]?.stage = .nowhere
            return watches[number] == nil ? [] : refuse(number, message.end)
        }
        guard let watch = watches[number], !watch.isHeld else {
            watches[number]?.stage = .nowhere
            commands.append(.cancel(id: message.watchID))
            return []
        }
        numbers[message.watchID] = number
        watches[number]?.stage = .open(id: message.watchID)
        watches[number]?.wasCreated = true
        watches[number]?.doubtsProgressUpTo = min(watch.doubtsProgressUpTo, message.header.revision)
        progress.member = message.header.memberID
        watches[number]?.createBy = nil
        return give(message, to: number)
    }

    private mutating func refuse(_ number: Int, _ error: EtcdError) -> [Delivery] {
        if error.isAboutToken || error.code == .permissionDenied { return [Delivery(number, .refused(error))] }
        remove(number)
        return [Delivery(number, .end(error))]
    }

    /// The progress notification for all watches of the stream.
    private mutating func takeBroadcast(_ message: WatchStreamResponse) -> [Delivery] {
        let revision = message.header.revision
        var update = WatchUpdate(progress: message)
        update.isOnlyPosition = !progress.noteNotification()
        var deliveries: [Delivery] = []
        for number in numbers.values.sorted() {
            guard let watch = watches[number] else { continue }
            let isDoubtful = watch.doubtfulNotifications > 0 && revision <= watch.doubtsProgressUpTo
            watches[number]?.doubtfulNotifications = max(watch.doubtfulNotifications - 1, 0)
            // Whoever saves such a position would skip events.
            if revision >= watch.state.next, isDoubtful || watch.state.isAmidAnswer { continue }
            let isProof = progress.isReliable && revision > watch.doubtsProgressUpTo && !watch.state.isAmidAnswer
            if isProof { watches[number]?.state.confirm(upTo: revision) }
            update.provesPosition = isProof && watch.request.reportsPosition
            if !update.isOnlyPosition || update.provesPosition { deliveries.append(Delivery(number, .value([update]))) }
        }
        return deliveries
    }

    private mutating func give(_ message: WatchStreamResponse, to number: Int) -> [Delivery] {
        // A single watch shares with no other one.
        defer { if watches.count == 1 { lastUpdates = LastUpdates() } }
        do throws(EtcdError) {
            guard let updates = try watches[number]?.state.take(message, &lastUpdates), !updates.isEmpty else {
                return []
            }
            return [Delivery(number, .value(updates))]
        } catch {
            // The server keeps a compacted watch until it is cancelled, and meanwhile reports no progress on its stream.
            if message.isCancelled, message.compactRevision == 0 {
                numbers[message.watchID] = nil
            } else {
                withdraw(number)
            }
            if watches[number]?.state.pass(compaction: message.compactRevision) == true {
                toCreate.append(number)
                return []
            }
            watches[number] = nil
            return [Delivery(number, .end(error))]
        }
    }
}

/// The requirements of a subscriber.
package struct WatchSubscription: Sendable {
    package var request: WatchRequest
    /// The deadline for creating the watch; nil for none.
    package var createBy: ContinuousClock.Instant?
    /// When the watch ends; nil for no limit.
    package var endBy: ContinuousClock.Instant?

    package init(
        _ request: WatchRequest, createBy: ContinuousClock.Instant? = nil, endBy: ContinuousClock.Instant? = nil
    ) {
        self.request = request
        self.createBy = createBy
        self.endBy = endBy
    }
}

/// The commands on a stream of watches.
package enum WatchCommand: Sendable, Hashable {
    /// Watch from `revision` onwards; 0 for changes from now on. With `inParts`, the server splits large responses.
    case create(WatchRequest, revision: Int64, inParts: Bool)
    case cancel(id: Int64)
    /// Request a progress notification for all watches.
    case progress
}

extension EtcdError {
    fileprivate static let notCreated = EtcdError(
        .deadlineExceeded, "the deadline passed before the watch was created", outcome: .unknown, method: "watch"
    ).ofRead
    fileprivate static let watchOver = EtcdError(
        .deadlineExceeded, "the deadline of the watch passed", outcome: .unknown, method: "watch"
    ).ofRead
}
