/// Why a store did not do what it was asked for.
package struct StoreError: Error, Sendable, Equatable {
    /// What the caller can do about it.
    package enum Kind: Sendable, Hashable {
        /// No connection, no response, or the store is busy.
        case unreachable
        /// The keys, their rights or the clock.
        case denied
        /// There is no such bucket or object.
        case missing
        /// An object with this name exists.
        case exists
        /// The store has no space left.
        case full
        /// A setting is wrong, such as the region.
        case configuration
        /// What arrived differs from what was sent.
        case damaged
        case cancelled
        case failed
    }

    package var kind: Kind
    /// One line for people.
    package var message: String
    /// What to do next; empty if nothing is known.
    package var advice = ""
    /// Whether the same request may succeed a little later.
    package private(set) var isTemporary = false
    /// Whether the store knows the keys, and does not allow them this request.
    package private(set) var isOfPolicy = false
    /// Whether MinIO reports a full quota. Its kind is `failed`, because the kind decides the exit code.
    package private(set) var isOverQuota = false
    /// The status of the response; nil if there was none.
    private(set) var status: Int?

    package init(_ kind: Kind, _ message: String, advice: String = "") {
        self.init(kind, message, advice: advice, isTemporary: false)
    }

    init(_ kind: Kind, _ message: String, advice: String = "", isTemporary: Bool) {
        self.kind = kind
        self.message = message
        self.advice = advice
        self.isTemporary = isTemporary
    }
}

extension StoreError {
    /// The error that a response reports.
    ///
    /// - Parameter what: what was asked for, for example "writing backups/a.db".
    init(_ response: StoreResponse, _ what: String, _ settings: BucketSettings, now: Int) {
        let code = response.errorCode
        let location = "\(settings.name) at \(settings.endpoint)"
        switch code {
        case "NoSuchBucket":
            self.init(.missing, "there is no bucket \(location)", advice: "check the name, or create the bucket")
        case "NoSuchKey", "NoSuchUpload", "NotFound":
            self.init(.missing, "\(what): there is no such object in \(location)")
        case "SignatureDoesNotMatch":
            self.init(
                .denied, "\(location) does not accept the secret key of \(settings.keyID)",
                advice: "check AWS_SECRET_ACCESS_KEY, and the credentials in the profile")
        case "InvalidAccessKeyId":
            self.init(
                .denied, "\(location) does not know the access key \(settings.keyID)",
                advice: "check AWS_ACCESS_KEY_ID, the profile and the endpoint")
        case "ExpiredToken", "TokenRefreshRequired", "InvalidToken":
            self.init(
                .denied, "the temporary credentials for \(location) have expired or are invalid",
                advice: "get new credentials, and set AWS_SESSION_TOKEN together with them")
        case "RequestTimeTooSkewed":
            let difference = response.seconds.map { "by \(abs($0 - now) / 60) minutes " } ?? ""
            self.init(
                .denied,
                """
                the clocks of this host and of \(location) differ \(difference)and the allowed difference is at most \
                15 minutes
                """,
                advice: "correct the clock of this host")
        case "AuthorizationHeaderMalformed", "PermanentRedirect", "IllegalLocationConstraintException":
            let region = response.value(of: "x-amz-bucket-region") ?? response.text(of: "Region")
            self.init(
                .configuration, "\(location) is not in the region \(settings.region)",
                advice: region.map { "set AWS_REGION=\($0)" } ?? "set AWS_REGION to the region of the bucket")
        case "PreconditionFailed", "ConditionalRequestConflict":
            self.init(.exists, "\(what): an object with this name exists in \(location)")
        // MinIO can also call a part incomplete if its disk fills up meanwhile. The next try names that cause.
        case "BadDigest", "XAmzContentSHA256Mismatch", "XAmzContentChecksumMismatch", "InvalidDigest", "IncompleteBody":
            self.init(
                .damaged, "\(what): \(location) received data that differs from the data that was sent",
                isTemporary: true)
        case "XMinioStorageFull", "InsufficientStorage", "QuotaExceeded", "ServiceQuotaExceeded",
            _ where response.status == 507 || response.saysFull:
            self.init(
                .full, "\(what): \(location) has no space left", advice: "free space there, or use another bucket")
        case "XMinioAdminBucketQuotaExceeded":
            self.init(
                .failed, "\(what): \(location) has reached its quota", advice: "free space there, or raise the quota")
            isOverQuota = true
        case "InvalidObjectState":
            self.init(
                .configuration, "\(what): the object is archived in \(location), and cannot be read immediately",
                advice: """
                    restore the object from the archive first, for example with aws s3api restore-object, or use a \
                    newer backup
                    """)
        case "InvalidStorageClass", "InvalidRequest", "InvalidArgument", "MalformedXML", "NotImplemented":
            self.init(.configuration, "\(what): \(location) rejects the request: \(response.errorText)")
        case _ where response.status == 401 || response.status == 403:
            self.init(
                .denied,
                """
                \(what): \(location) denies this request for the access key \(settings.keyID): \(response.errorText)
                """,
                advice: "allow the request in the bucket policy or the user's policy; "
                    + "without the permission to list the bucket, a missing object is also reported as denied")
            isOfPolicy = response.status == 403
        case _ where response.status == 404: self.init(.missing, "\(what): there is no such object in \(location)")
        case _ where [408, 429, 500, 502, 503, 504].contains(response.status) || code == "RequestTimeout":
            self.init(
                .unreachable,
                "\(what): \(location) is busy or failing, with status \(response.status): \(response.errorText)",
                advice: "try again later; this error does not indicate a problem with the backups", isTemporary: true)
        default: self.init(.failed, "\(what): \(location) failed with status \(response.status): \(response.errorText)")
        }
        status = response.status
    }
}
