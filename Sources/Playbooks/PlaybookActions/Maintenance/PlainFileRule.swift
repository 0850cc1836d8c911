import BackupStorage
import ClusterReading
import EtcdSnapshot
import PlaybookEngine
import PlaybookRecord

/// Refuses a plain snapshot or export where the operator expects an encrypted one, so that a lost key leaks nothing.
struct PlainFileRule {
    let format: NewBackupArguments
    let address: BackupAddress
    /// Whether a refusal also stops the other plain files of the run.
    let isSnapshot: Bool
    let cluster: ClusterReader

    private var applies: Bool { format.encryptFor.isEmpty && !format.evenIfPlain }

    /// The part of the rule that needs no store.
    func checkName() throws(StepFailure) {
        if !format.encryptFor.isEmpty { cluster.noteEncryptedFile("\(address)") }
        guard applies, let objection = address.objectionToPlainFile else { return }
        throw refusal(objection)
    }

    /// Applies the rest of the rule. A directory that cannot be read in half of the step's time refuses nothing.
    ///
    /// - Parameter isKnownPlain: whether the file's series is known to have only plain files.
    /// - Returns: how to store the file.
    func encoding(replacing: Bool, isKnownPlain: Bool = false, _ stores: BackupStores) async throws(StepFailure)
        -> BackupEncoding
    {
        var encoding = format.encoding
        encoding.continuesPlainSeries = isKnownPlain && format.encryptFor.isEmpty
        guard applies else { return encoding }
        let plain = "\(address) would not be encrypted"
        if replacing, await stores.isEncrypted(address) {
            throw refusal("\(plain), although the file that it replaces is")
        }
        if let variable = cluster.variableWithUnusedKey {
            throw refusal(
                "\(plain), although \(variable) holds an age public key, which no step of this run uses",
                help: "pass the key on to encrypt-for, or to the input encrypt_for of a built-in playbook. If it is "
                    + "meant for another job, unset the variable")
        }
        if !isKnownPlain {
            switch await search(stores) {
            case .encrypted(address)?: throw refusal("\(plain), although the file that has this name now is")
            case .encrypted(let file)?: throw refusal("\(plain), although \(file) in the same directory is")
            case .plain?: encoding.continuesPlainSeries = BackupIdentity.hasTime(in: address.name)
            case .unknown?, nil: break
            }
        }
        if let other = cluster.refusedSnapshot {
            throw refusal("\(plain), and another snapshot of this run is refused: \(other)")
        }
        return encoding
    }

    private func search(_ stores: BackupStores) async -> EncryptedSeries.Finding? {
        let planned = cluster.earlierEncryptedFiles.map { BackupAddress($0) }
        return await within(cluster.timeLeft.map { $0 / 2 }) { [address] in
            try? await EncryptedSeries.find(before: address, planned: planned, stores)
        }.result ?? nil
    }

    private func refusal(
        _ cause: String,
        help: String = "set encrypt-for, or the input encrypt_for of a built-in playbook, to an age public key"
    ) -> StepFailure {
        // No earlier step can change the reason.
        let failure = StepFailure(.refused, cause, help: help, restsOn: [])
            .offering(.init("even-if-plain", to: "write a plain file on purpose"))
        cluster.notePlainRefusal(failure, isOfSnapshot: isSnapshot)
        return failure
    }
}
