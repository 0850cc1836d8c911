import BackupStorage
import ObjectStorage
import TestSupport
import Testing

@Suite("Options of buckets")
struct BucketOptionsTests {
    private static let keys = ["AWS_ACCESS_KEY_ID": "E", "AWS_SECRET_ACCESS_KEY": "e"]

    @Test("The files may have indented settings, colons, and a region next to the keys")
    func syntax() async throws {
        let setting = try LoginSetting(
            config:
                "[default]\r\n  s3 =\r\n    addressing_style = virtual\r\n  endpoint_url: https://store.example\r\n",
            credentials: "[default]\n\taws_access_key_id: A\n\tAWS_Secret_Access_Key = a:=\n\tregion = north")
        let settings = try await setting.settings(["AWS_DEFAULT_REGION": ""])
        #expect(settings.keys == AccessKeys(id: "A", secret: "a:="))
        #expect(settings.region == "north" && settings.host == "backups.store.example")
    }

    @Test("A line break after a key is dropped")
    func lineBreak() async throws {
        let settings = try await LoginSetting().settings(Self.keys.mapValues { "\($0)\n" })
        #expect(settings.keys.id == "E" && settings.keys.secret == "e")
    }

    @Test(
        "The host follows from the region, the name and the style",
        arguments: [
            ("b", nil, "eu-west-1", nil, "b.s3.eu-west-1.amazonaws.com"),
            ("b", nil, "cn-north-1", nil, "b.s3.cn-north-1.amazonaws.com.cn"),
            ("b", nil, "eusc-de-east-1", true, "s3.eusc-de-east-1.amazonaws.eu"),
            ("a.b", nil, "eu-west-1", false, "s3.eu-west-1.amazonaws.com"),
            ("b", "https://store.example:9000", "r", nil, "store.example:9000"),
            ("b", "https://store.example:9000", "r", false, "b.store.example:9000"),
            ("b", "http://127.0.0.1", "r", false, "127.0.0.1"),
        ] as [(String, String?, String, Bool?, String)])
    func hosts(name: String, endpoint: String?, region: String, usesPathStyle: Bool?, host: String) throws {
        let settings = try BucketSettings(
            name: name, endpoint: endpoint, region: region, keys: BucketServer.keys, usesPathStyle: usesPathStyle)
        #expect(settings.host == host)
    }

    @Test("New objects get the encryption and the class; a step comes before the variables")
    func newObjects() async throws {
        let store = try BucketServer()
        var choices = StoreChoices()
        choices.options.storageClass = "STANDARD_IA"
        let variables = [
            "ETCD_PLAYBOOK_S3_KMS_KEY_ID": "alias/backups", "ETCD_PLAYBOOK_S3_STORAGE_CLASS": "GLACIER_IR",
        ]
        let settings = try await LoginSetting().settings(store.environment.merging(variables) { $1 }, choices)
        try await Bucket(settings).put("a", [1])
        let fields = try #require(store.requests.last).fields
        #expect(fields["x-amz-server-side-encryption"] == "aws:kms" && fields["x-amz-storage-class"] == "STANDARD_IA")
        #expect(fields["x-amz-server-side-encryption-aws-kms-key-id"] == "alias/backups")
    }

    @Test(
        "Wrong options are refused",
        arguments: [
            ["SERVER_SIDE_ENCRYPTION": "yes"], ["SERVER_SIDE_ENCRYPTION": "AES256", "KMS_KEY_ID": "k"],
            ["ADDRESSING_STYLE": "host"], ["STORAGE_CLASS": "a\nb"],
        ])
    func wrong(options: [String: String]) async throws {
        let variables = Self.keys.merging(options.map { ("ETCD_PLAYBOOK_S3_\($0.key)", $0.value) }) { $1 }
        let error = await #expect(throws: StoreError.self) { try await LoginSetting().settings(variables) }
        #expect(error?.kind == .configuration)
    }
}
