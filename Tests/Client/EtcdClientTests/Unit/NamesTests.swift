import EtcdClient
import Testing

@Suite("Names of the client")
struct NamesTests {
    @Test("Options have a full name, although the module and the class share theirs")
    func options() {
        let options: EtcdClient.CallOptions = .timeout(.seconds(1))
        #expect(options.timeout == EtcdCallOptions.timeout(.seconds(1)).timeout)
    }
}
