import FoundationEssentials
package import PlaybookLanguage
import Synchronization
import YAMLSyntax

/// Removes known secrets from text before it is shown or stored.
///
/// Secrets are registered before their first use. Each is found by its bytes, in all of its ``SecretForms``, even
/// inside a word. Some stay, because removing them would destroy ordinary text: those of fewer than four bytes, and
/// common words. ``keepsWeakSecret`` then tells that the user needs a better one. Secret keys of age need no
/// registration: ``AgeSecrets`` finds them.
package final class Redactor: Sendable {
    private struct State {
        var secrets: Set<[UInt8]> = []
        /// The forms of all secrets.
        var known: Set<[UInt8]> = []
        /// Those that are removed from text.
        var forms = SecretIndex()
        /// Texts that are no secret.
        var fixed: [String] = []
        var hasShortSecret = false

        func isOrdinary(_ bytes: [UInt8]) -> Bool {
            OrdinaryText.includes(String(decoding: bytes, as: UTF8.self), fixed: fixed)
        }
    }
    private let state = Mutex(State())

    package init() {}

    /// Whether a secret is too weak to be removed from text.
    package var keepsWeakSecret: Bool {
        state.withLock { state in state.hasShortSecret || state.secrets.contains(where: state.isOrdinary) }
    }

    package func register(_ secret: Secret) {
        let bytes = secret.reveal()
        guard bytes.count >= SecretForms.shortest else {
            return state.withLock { $0.hasShortSecret = $0.hasShortSecret || !bytes.isEmpty }
        }
        let new = SecretForms.all(of: bytes)
        state.withLock { state in
            state.secrets.insert(bytes)
            state.known.formUnion(new)
            for form in new where !state.isOrdinary(form) { state.forms.insert(form) }
        }
    }

    /// Leaves the plain words of `text` in all output, even if one of them is a password: it is the text of a playbook, a
    /// path or a name.
    package func keep(_ text: String) {
        state.withLock { state in
            state.fixed.append(text)
            state.forms = SecretIndex(state.known.filter { !state.isOrdinary($0) })
        }
    }

    /// `text` with each secret replaced by `***`; overlapping ones are replaced together.
    package func redact(_ text: String) -> String {
        let known = state.withLock { $0.forms }
        var text = text
        return text.withUTF8 { bytes in
            let bytes = UnsafeRawBufferPointer(bytes)
            let ranges = (known.ranges(in: bytes) + AgeSecrets.ranges(in: bytes)).merged
            return ranges.isEmpty ? nil : Self.without(ranges, bytes)
        } ?? text
    }

    /// Whether `text` has a secret that was registered.
    package func knowsSecret(in text: String) -> Bool {
        let known = state.withLock { $0.forms }
        var text = text
        return text.withUTF8 { !known.ranges(in: UnsafeRawBufferPointer($0)).isEmpty }
    }

    private static func without(_ ranges: [Range<Int>], _ text: UnsafeRawBufferPointer) -> String {
        var clean: [UInt8] = []
        var end = 0
        for position in ranges {
            clean += text[end..<position.lowerBound]
            clean += Array("***".utf8)
            end = position.upperBound
        }
        clean += text[end...]
        return String(decoding: clean, as: UTF8.self)
    }
}

extension Redactor {
    /// The JSON of `value` without known secrets.
    ///
    /// - Parameter hidden: further texts to remove.
    package func json(_ value: some Encodable, hiding hidden: [String] = []) throws -> JSONValue {
        let change = { (text: String) in hidden.reduce(self.redact(text)) { $0.replacingBytes(of: $1, with: "***") } }
        return try JSONForm.unchanged(value, by: change) ?? JSONValue(encoding: value, JSONForm(changingTexts: change))
    }

    /// The same value without known secrets.
    ///
    /// Text is redacted before a report escapes, wraps or truncates it, because afterwards a secret would not be
    /// recognised.
    package func redact<Value: Codable>(_ value: Value) throws -> Value {
        let change: (String) -> String = { self.redact($0) }
        guard try JSONForm.unchanged(value, copy: CopiedValues(), by: change) == nil else { return value }
        let copied = CopiedValues()
        var hasSecret = false
        let form = JSONForm(copy: copied) { [self] text in
            let clean = redact(text)
            hasSecret = hasSecret || clean != text
            return clean
        }
        let json = try JSONValue(encoding: value, form)
        guard hasSecret else { return value }
        let decoder = JSONDecoder()
        if let key = CodingUserInfoKey.copy { decoder.userInfo[key] = copied }
        return try decoder.decode(Value.self, from: Data(json.utf8Line))
    }
}

extension [Range<Int>] {
    /// In order; those that overlap or touch are one.
    var merged: [Range<Int>] {
        guard count > 1 else { return self }
        var merged: [Range<Int>] = []
        for position in sorted(by: { $0.lowerBound < $1.lowerBound }) {
            if let last = merged.last, position.lowerBound <= last.upperBound {
                merged[merged.count - 1] = last.lowerBound..<Swift.max(last.upperBound, position.upperBound)
            } else {
                merged.append(position)
            }
        }
        return merged
    }
}

/// Decides which texts, such as secrets, cannot be told from ordinary text.
///
/// If the password is `health`, removing it would turn "healthy" into "***y", which is unreadable and shows the password.
package enum OrdinaryText {
    /// Whether a text is made of plain words or numbers, and occurs in the words of this program or in `fixed`.
    ///
    /// - Parameter fixed: the texts of the current run that are no secret, such as its playbook and its paths.
    package static func includes(_ text: String, fixed: [String] = []) -> Bool {
        guard text.utf8.count <= longest, text.utf8.allSatisfy({ $0 < 0x80 }) else { return false }
        let parts = text.split(whereSeparator: { "-_. ".contains($0) })
        guard !parts.isEmpty, parts.allSatisfy(isPlain) else { return false }
        // Times, sizes, ports and releases.
        if parts.allSatisfy({ $0.allSatisfy(\.isNumber) }) { return text.utf8.count <= longestNumber }
        if parts.count == 1, isCommon(text) { return true }
        return fixed.contains { occurs(text, in: $0) }
    }

    /// Letters, digits, or a common word with digits, such as `backup1`.
    private static func isPlain(_ part: Substring) -> Bool {
        let letters = part.prefix(while: \.isLetter)
        let digits = part.dropFirst(letters.count)
        guard digits.allSatisfy(\.isNumber) else { return false }
        let rest = letters.dropFirst()
        guard rest.allSatisfy(\.isLowercase) || letters.allSatisfy(\.isUppercase) else { return false }
        return letters.isEmpty || digits.isEmpty || isCommon(String(letters))
    }

    private static func isCommon(_ word: String) -> Bool { words.contains(word.lowercased()) }

    /// Whether `text` stands between characters that do not belong to a word.
    private static func occurs(_ text: String, in fixed: String) -> Bool {
        fixed.ranges(of: text).contains { range in
            let before = range.lowerBound == fixed.startIndex ? nil : fixed[fixed.index(before: range.lowerBound)]
            let after = range.upperBound == fixed.endIndex ? nil : fixed[range.upperBound]
            return ![before, after].contains { $0?.isLetter == true || $0?.isNumber == true }
        }
    }

    private static let longest = 40
    private static let longestNumber = 10

    /// Frequent words of this program's output, and of names that people give to clusters. Parts of them count, too.
    private static let words = """
        about above absent accepted accepts access added address administrator advertise afterwards against agent ahead
        alarms alert aliases allowed allows alone already also always among anchor another answered answers anything
        anyway apart appears application applied apply arguments around asked asks assert assume attempts authentication
        authority authorization auto backoff backups because become been before begins behind belongs below between
        blocked blocker blocking body booleans bootstrap both braces brackets branch breaking bucket bytes cacert cache
        called calls cancelled cannot catch caught certificates changes changing characters checked checks choose chosen
        class clients clientv closed clusters codes colon column combined comes commands commas comments common
        compacted compaction compared comparisons completed completely conditions configuration confirmation confirmed
        connected connections consist contact contains content contexts continues copied copies copy corrupt could
        counts crash created creates credentials current damaged databases days deadline declared deep defaults defined
        defragmentation defragmented deleted deletes deleting deletion demo denied depends describes description details
        determined development dial differences differently differs digest digits directly directories directory disable
        disarmed discarded discovery disk docs document does domain double doubtful downgrade downtime durations during
        earlier editors effect election elements else empty enabled encoding encrypted ending endpoints enough entries
        environment equal errors escape etcdctl etcdutl evaluated evaluates everyone everything exactly examples
        exceeded except exec existing exists exit expired expires explain export expressions failed fails failures faint
        false fewer field files fills findings finds finished first fixed flags folders followed follower forever
        formats found fraction free from full function further gateway generated gets given goes gone good granted
        grants greater green groups grpc guard guest handshake hashes have header held help hexadecimal hidden history
        holds home hosts https idempotent identified ignored immediately import included includes including indentation
        indented index initial inputs insecure inside installed instead integer intended interrupted interval into
        invalid issued items itself jitter jobs joined journals json keepalive keeps kept keys kind kubernetes language
        larger largest last later latest leadership leading leads learners least leaves left legend length letters level
        like limit linearizable lines listed lists literal localhost logged logins logs longer longest looks loop lost
        lowest made maintenance majority make many mappings margin markdown marks matches meaning means meantime members
        memory merge message metadata metrics migrate migration minor minutes mirror missing misspelled mode more most
        much must mvcc named names needed needs negative neither nested network never newer newest next nightly node
        none nospace notes nothing notified notify null numbers objects offline oldest omit once ones only onwards
        opened openssl operations operators orders others otherwise outcome outputs outside overrides overwrite owner
        pages passed passwd passwords path pause peer percentages permissions pipe planned playbooks possible post
        prefix preparation present prevents previous prints private problem processes production program progress
        prometheus promoted promotion prompt protocol provided provider proxy prune quorum quota quoted quotes raft
        raised raises range reachable reached reading reads readwrite reasons reclaimed reclaims records recovery
        recursive reference refers refresh refused refuses registry regular rehearsal rehearse rejects relative releases
        remaining removed renewed repair repeated replaced reported reports requested requests required requires rescued
        responds response restarted restored result resumed retried retries retry returns review revisions revoked
        revokes right risky roles room root running runs safe same sandbox sarif saved says schema scheme scroll seconds
        secrets section seen sees select sends separate separator servers serves service sessions setpriv sets settings
        several share shell shop short should shown shows sides signal signed since single sizes skipped skips smaller
        snapshots socket something sort source spaces span speak split staging stamp standard stands starts state status
        stays steps still stopped stops stores stream strings style subject subtraction succeeded succeeds success such
        summary support synced system table tags taken takes target tell temporary terminal testcase testing testsuites
        than that their themselves therefore these they this those thousand through timed timeline timeout times title
        tmpdir together token told took tools total track transactions transfer transport treats true truncated trusted
        twice types unary unavailable unchanged underscores undone unexpected unhealthy units unix unknown unless
        unreadable until unused update upgraded urls usage username users validate values variables verdict verified
        verify version visible voters waited waiting waits warnings warns watchers webhook welcome well what when where
        whether which while whole whose width will window wire within without works would writers writes writing written
        wrong wrote yaml yourself zero zone
        """
}
