extension EtcdPlaybookCommand {
    /// The version of the command, the libraries and the packages. scripts/package/version.sh reads this line.
    static let version = "0.11.0"
}
