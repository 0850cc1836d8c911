import ArgumentParser
import BackupStorage
import ClusterBackup
import EtcdSnapshot
import PlaybookHost
import PlaybookJobs
import PlaybookLanguage
import PlaybookRecord
import SystemTools

/// How commands read a snapshot that is encrypted, in a bucket, or a moment of a followed cluster.
struct BackupOptions: ParsableArguments {
    @OptionGroup var decryption: DecryptionOptions

    @Option(
        help: ArgumentHelp(
            "Use the data as of this time, such as 2026-12-24T02:15:00Z or \"10m ago\". Requires a continuous backup.",
            valueName: "time"), transform: timeOption)
    var at: Timestamp?

    @Option(
        help: ArgumentHelp(
            "Use the data as of this revision. For a backup, this requires a continuous backup.", valueName: "number"))
    var revision: Int64?

    func validate() throws {
        if at != nil, revision != nil { throw ValidationError("--at and --revision cannot be combined") }
        if let revision, revision < 1 { throw ValidationError("--revision must be 1 or greater") }
    }

    var moment: Moment? { at.map(Moment.time) ?? revision.map(Moment.revision) }

    /// The backup at an address.
    func source(_ name: String, _ output: CommandOutput) throws(SessionFailure) -> BackupSource {
        output.source(name, at: moment, try decryption.reader(output))
    }
}

/// How commands read what is encrypted.
struct DecryptionOptions: ParsableArguments {
    @Option(
        name: .customLong("decrypt-with"),
        help: ArgumentHelp(
            "The file with the secret key for an encrypted snapshot, from age-keygen.", valueName: "path"),
        completion: .file(), transform: pathOption)
    var keyFile: String?

    /// What reads backups; `s3://` works as with the AWS tools.
    func reader(_ output: CommandOutput) throws(SessionFailure) -> BackupReader {
        let stores = BackupStores(output)
        guard let keyFile else { return BackupReader(stores) }
        let text: String?
        do throws(FileProblem) { text = try readWholeFile(keyFile, mebibytes: 1) } catch {
            throw SessionFailure(.configuration, "the key file \(error)", help: "check --decrypt-with")
        }
        guard let text else {
            guard AgeSecrets.occur(in: keyFile) else {
                let reason = isRegularFile(keyFile) ? "cannot be read by this user" : "does not exist, or is not a file"
                throw SessionFailure(.inputMissing, "\(keyFile) \(reason)", help: "check --decrypt-with")
            }
            throw SessionFailure(
                .inputMissing, "--decrypt-with takes the path of a file, not the secret key itself",
                help: "write the key to a file that only you can read, and remove the key from your shell history")
        }
        let reader: BackupReader
        do throws(BackupProblem) {
            reader = try BackupReader(stores, keyFile: Array(text.utf8), name: keyFile, path: keyFile)
        } catch { throw SessionFailure(error) }
        let secrets = SecretStore(output.environment, Redactor())
        secrets.checkAccess(to: keyFile)
        for warning in secrets.warnings { output.warn(warning) }
        return reader
    }
}

/// What each command says about the address of a backup.
let backupHelp: ArgumentHelp =
    "A snapshot, the data directory of a stopped member, a directory of snapshots, or a continuous backup."
