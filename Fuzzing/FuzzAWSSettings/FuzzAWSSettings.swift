import Driver
import ObjectStorage

// The files config and credentials, with a zero byte between them. A login is chosen, and never used.

@main
struct FuzzAWSSettings: FuzzTarget {
    static func look(at bytes: [UInt8]) {
        let files = bytes.split(separator: 0, maxSplits: 1).map { String(decoding: $0, as: UTF8.self) }
        for profile in [nil, "a"] {
            let settings = try? AWSSettings(profile: profile, environment: ["HOME": "/nowhere"]) {
                $0.hasSuffix("config") ? files.first : files.last
            }
            guard let settings else { continue }
            _ = (settings.endpoint, settings.authorities, settings.warnings, settings.options.problems)
            _ = try? settings.login(region: settings.region)
        }
    }
}
