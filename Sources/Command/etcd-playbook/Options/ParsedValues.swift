import ArgumentParser
import PlaybookHost
import PlaybookJobs
import PlaybookLanguage
import PlaybookRecord

/// Parses a path option.
func pathOption(_ text: String) throws -> String { try HostEnvironment.current().path(text) }

/// Parses the option for a snapshot: a path, or `s3://BUCKET/NAME`.
func backupOption(_ text: String) throws -> String { try HostEnvironment.current().backupAddress(text) }

/// Parses a duration option, with the same syntax as in playbooks.
func durationOption(_ text: String) throws -> PlaybookDuration {
    do { return try PlaybookDuration.parse(text: text) } catch {
        throw ValidationError([error.message, error.help].compactMap { $0 }.joined(separator: "; "))
    }
}

/// Parses a time option: RFC 3339, also without seconds, or a duration and "ago".
func timeOption(_ text: String) throws -> Timestamp {
    if let time = Timestamp(reading: text) { return time }
    if text.hasSuffix(" ago") {
        let spelled = text.dropLast(4).replacing(/^([0-9]+) ?(second|minute|hour|day)s?$/) {
            "\($0.1)\($0.2.prefix(1))"
        }
        return Timestamp.now().adding(.zero - (try durationOption(String(spelled)).duration))
    }
    throw ValidationError("\"\(text)\" is not a time; \(Timestamp.form)")
}

/// Parses a time, or a duration up to now.
func pastOption(_ text: String) throws -> Timestamp {
    if let time = (try? timeOption(text)) ?? (try? timeOption(text + " ago")) { return time }
    throw ValidationError("write a duration such as 2h, or a time such as 2026-12-24T02:15:00Z")
}

/// Parses whole days: `30d`, or the number alone.
func daysOption(_ text: String) throws -> Int {
    guard let days = Int(text.hasSuffix("d") ? text.dropLast() : text[...]) else {
        throw ValidationError("write whole days, as in 30d")
    }
    return days
}

/// Parses a size option, with the same syntax as in playbooks; returns bytes.
func sizeOption(_ text: String) throws -> Int {
    do {
        let size = try ByteSize.parse(text: text)
        return Int(size.bytes)
    } catch {
        throw ValidationError([error.message, error.help].compactMap { $0 }.joined(separator: "; "))
    }
}

/// The time limits of a run, which are the same for new and resumed runs.
struct LimitOptions: ParsableArguments {
    @Option(
        help: .rare(
            "Stop at a safe point after this time; resume continues the run.", valueName: "duration"),
        transform: durationOption)
    var maxDuration: PlaybookDuration?

    @Option(
        help: .rare(
            "Wait this long for the cluster's run lock if another run holds it.", valueName: "duration"),
        transform: durationOption)
    var lockTimeout: PlaybookDuration?
}
