import Synchronization

/// The order among the tasks of one session. etcd cannot keep it, because a session has one key in each line.
///
/// Only the task of the first turn of a line may create or use that key.
final class Turns: Sendable {
    /// A turn whose key is the first in etcd.
    struct Holder: Sendable {
        var number: Int
        var revision: Int64
    }

    /// A share in a turn. The turn ends with its last ticket, because then no one could end it any more.
    /// Only a lock that belongs to the session needs no ticket to be held.
    final class Ticket: Sendable {
        let number: Int
        /// Whether it was taken while a `withLock` held the turn, which then also ends it.
        let isNested: Bool
        /// Whether its holder's last attempt to give the lock back has failed.
        let hasFailedRelease = Atomic(false)
        fileprivate let line: [UInt8]
        private let turns: Turns

        fileprivate init(_ turn: Turn, _ line: [UInt8], _ turns: Turns) {
            number = turn.number
            isNested = turn.bodies > 0
            self.line = line
            self.turns = turns
        }

        deinit { turns.change(number, in: line) { $0.tickets -= 1 } }

        /// Notes that etcd has given the lock to this turn.
        func hold(_ revision: Int64) { turns.change(number, in: line) { $0.revision = revision } }

        /// Counts a body of `withLock`; false if the turn is over.
        func beginBody() -> Bool {
            turns.change(number, in: line) { turn in
                if !turn.isEnding { turn.bodies += 1 }
                return !turn.isEnding
            } ?? false
        }

        /// Whether more than one body of `withLock` is running.
        var hasOtherBodies: Bool { turns.change(number, in: line) { $0.bodies > 1 } ?? false }

        /// Returns whether this was the last body, so that the caller must give the lock back.
        func endBody() -> Bool {
            turns.change(number, in: line) { turn in
                turn.bodies -= 1
                // Tasks that the body has started can go on. The task that ran it has to wait for them like any other.
                if !isNested { turn.owners = [] }
                if turn.bodies == 0 { turn.isEnding = true }
                return turn.isEnding
            } ?? true
        }

        /// Lets the next task go on.
        func end() { turns.end(number, in: line) }
    }

    /// What a task gets that asks for a turn.
    enum Answer {
        /// No other task is before it.
        case first
        /// It holds the lock already, with this revision.
        case again(Int64)
        /// It has to wait until `over` ends: then it is first, or can ask again to share the session's lock.
        /// `holder` names the turn right before it, once that has the lock.
        case wait(over: AsyncStream<Never>, holder: AsyncStream<Holder>)
    }

    fileprivate struct Turn {
        let number: Int
        var owners: Set<TaskIdentity>
        let isForSession: Bool
        /// Nil until etcd has given it the lock.
        var revision: Int64?
        var tickets = 1
        var bodies = 0
        var isEnding = false
        var over: AsyncStream<Never>.Continuation?
        var holder: AsyncStream<Holder>.Continuation?

        /// Whether the session holds it for all its tasks.
        var isShared: Bool { isForSession && revision != nil && !isEnding }

        func isHeld(by caller: Caller) -> Bool {
            if isShared && caller.owner == .session { return true }
            return revision != nil && !isEnding && (owners.contains(caller.task) || caller.inherited.contains(number))
        }
    }

    private struct Line {
        var turns: [Turn] = []

        /// Wakes the first task and those that can share its turn, and tells the second whom it waits for.
        mutating func notify() {
            guard !turns.isEmpty else { return }
            turns[0].over.take()?.finish()
            if turns[0].isShared {
                for index in turns.indices where turns[index].isForSession { turns[index].over.take()?.finish() }
            }
            guard turns.count > 1, let revision = turns[0].revision else { return }
            turns[1].holder?.yield(Holder(number: turns[0].number, revision: revision))
        }
    }

    /// By the prefix of their keys.
    private let lines = Mutex<[[UInt8]: Line]>([:])
    /// The numbers are unique among all sessions, because a task inherits turns of all of them.
    private static let lastNumber = Atomic(0)

    /// Shares the turn that the caller holds, or adds one at the end of the line.
    func ask(_ name: [UInt8], _ caller: Caller) -> (Ticket, Answer) {
        change(name) { line in
            if let first = line.turns.first, first.isHeld(by: caller), let revision = first.revision {
                line.turns[0].tickets += 1
                return (Ticket(first, name, self), .again(revision))
            }
            var turn = Self.turn(of: caller)
            var answer = Answer.first
            if !line.turns.isEmpty {
                let over = AsyncStream<Never>.makeStream()
                let holder = AsyncStream<Holder>.makeStream(bufferingPolicy: .bufferingNewest(1))
                turn.over = over.continuation
                turn.holder = holder.continuation
                answer = .wait(over: over.stream, holder: holder.stream)
            }
            line.turns.append(turn)
            return (Ticket(turn, name, self), answer)
        }
    }

    /// Shares the first turn, for a caller who has proven that it knows the revision of the lock.
    func resume(_ name: [UInt8], _ caller: Caller, revision: Int64) -> Ticket {
        change(name) { line in
            if line.turns.isEmpty { line.turns = [Self.turn(of: caller)] } else { line.turns[0].tickets += 1 }
            line.turns[0].owners.insert(caller.task)
            line.turns[0].revision = revision
            return Ticket(line.turns[0], name, self)
        }
    }

    /// The numbers of the turns that the caller holds.
    func held(by caller: Caller) -> Set<Int> {
        lines.withLock { Set($0.values.compactMap(\.turns.first).filter { $0.isHeld(by: caller) }.map(\.number)) }
    }

    /// The turn that has the lock; nil if none has.
    func holder(_ name: [UInt8]) -> Holder? {
        change(name) { line in
            line.turns.first.flatMap { turn in turn.revision.map { Holder(number: turn.number, revision: $0) } }
        }
    }

    /// Whether no turn is before this one.
    func isFirst(_ ticket: Ticket) -> Bool { change(ticket.line) { $0.turns.first?.number == ticket.number } }

    /// Ends a turn; without effect if it is over.
    func end(_ number: Int, in name: [UInt8]) {
        change(name) { line in
            if let index = line.turns.firstIndex(where: { $0.number == number }) { line.turns.remove(at: index) }
        }
    }

    private static func turn(of caller: Caller) -> Turn {
        let number = lastNumber.add(1, ordering: .relaxed).newValue
        return Turn(number: number, owners: [caller.task], isForSession: caller.owner == .session)
    }

    /// Nil if the turn is over.
    @discardableResult
    private func change<Value>(_ number: Int, in name: [UInt8], _ body: (inout Turn) -> Value) -> Value? {
        change(name) { line in
            guard let index = line.turns.firstIndex(where: { $0.number == number }) else { return nil }
            defer { if line.turns[index].tickets == 0 && !line.turns[index].isShared { line.turns.remove(at: index) } }
            return body(&line.turns[index])
        }
    }

    private func change<Value>(_ name: [UInt8], _ body: (inout Line) -> Value) -> Value {
        lines.withLock { lines in
            var line = lines.removeValue(forKey: name) ?? Line()
            let value = body(&line)
            line.notify()
            if !line.turns.isEmpty { lines[name] = line }
            return value
        }
    }
}
