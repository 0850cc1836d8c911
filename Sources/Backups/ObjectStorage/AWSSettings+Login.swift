import ShellQuoting

extension AWSSettings {
    /// The login that the AWS tools would choose; nil if there is none.
    ///
    /// - Parameter region: that of the bucket, if it is known. Roles are assumed there.
    /// - Throws: if that login is incomplete, or not supported.
    package func login(region: String?) throws(StoreError) -> Login? {
        if !isProfileChosen, let keysInEnvironment { return .keys(keysInEnvironment) }
        let service = TokenService(endpoint: endpoint(of: "sts"), region: region, authorities: authorities)
        if profile.assumesRole { return try role(of: profile, service, after: []) }
        let variables = isProfileChosen || ignoresWebIdentity ? [:] : environment
        if let login = try ownLogin(of: profile, service, variables) { return login }
        if let container = try ContainerRole(environment) { return .container(container) }
        let asksForInstance =
            metadataDisabled == "false" || profile["credential_source"]?.lowercased() == "ec2instancemetadata"
        return asksForInstance ? try allowedInstanceRole(for: profile) : nil
    }

    /// The login with the role of this machine.
    package var instanceRole: Login {
        func choice(_ name: String) -> String? { environment.value("AWS_\(name.uppercased())") ?? profile[name] }
        let usesIPv6 = choice("ec2_metadata_service_endpoint_mode")?.lowercased() == "ipv6"
        let usual = usesIPv6 ? "http://[fd00:ec2::254]" : "http://169.254.169.254"
        return .instance(
            InstanceRole(
                endpoint: choice("ec2_metadata_service_endpoint") ?? usual,
                needsToken: choice("ec2_metadata_v1_disabled")?.lowercased() == "true"))
    }

    /// The AWS tools prefer these variables. But a cluster sets them unasked, and a job that has keys must keep them.
    var ignoresWebIdentity: Bool {
        environment.value("AWS_WEB_IDENTITY_TOKEN_FILE") != nil && !isProfileChosen && keysInEnvironment == nil
            && profile["role_arn"] == nil && profile.keys != nil
    }

    private var metadataDisabled: String? { environment.value("AWS_EC2_METADATA_DISABLED")?.lowercased() }

    private func allowedInstanceRole(for profile: Profile) throws(StoreError) -> Login {
        guard metadataDisabled == "true" else { return instanceRole }
        throw profile.problem(
            """
            requires the EC2 instance profile, but AWS_EC2_METADATA_DISABLED disables access to the instance metadata
            """, "unset that variable")
    }

    /// A login that needs no other profile.
    ///
    /// - Parameter variables: those that may name a web identity.
    private func ownLogin(
        of profile: Profile, _ service: TokenService, _ variables: [String: String] = [:]
    ) throws(StoreError) -> Login? {
        if let login = try webIdentity(of: profile, service, variables) { return login }
        if profile["sso_account_id"] ?? profile["sso_role_name"] != nil { throw profile.unsupported("SSO") }
        if let keys = AccessKeys(profile.inCredentials) { return .keys(keys) }
        if profile["login_session"] != nil { throw profile.unsupported("aws login") }
        guard let command = profile["credential_process"] else { return profile.keys.map(Login.keys) }
        guard let program = KeyProgram(command, profile: profile.name, environment: environment) else {
            throw profile.problem("has a credential_process that is incomplete", "check its quotes and backslashes")
        }
        return .program(program)
    }

    private func webIdentity(
        of profile: Profile, _ service: TokenService, _ variables: [String: String]
    ) throws(StoreError) -> Login? {
        guard let file = variables.value("AWS_WEB_IDENTITY_TOKEN_FILE") ?? profile["web_identity_token_file"] else {
            return nil
        }
        guard let name = variables.value("AWS_ROLE_ARN") ?? profile["role_arn"] else {
            throw StoreError(
                .configuration, "there is a token file for a web identity, but no role",
                advice: "set AWS_ROLE_ARN, or role_arn in the profile \"\(profile.name)\"")
        }
        let session = variables.value("AWS_ROLE_SESSION_NAME") ?? profile["role_session_name"]
        return .webIdentity(AssumedRole(name: name, session: session, service: service), tokenFile: file)
    }

    /// - Parameter earlier: the profiles whose `source_profile` has led here.
    private func role(of profile: Profile, _ service: TokenService, after earlier: [String]) throws(StoreError) -> Login
    {
        guard profile["mfa_serial"] == nil else { throw profile.unsupported("MFA") }
        let role = AssumedRole(
            name: profile["role_arn"] ?? "", session: profile["role_session_name"], externalID: profile["external_id"],
            seconds: profile["duration_seconds"].flatMap { Int($0) }, service: service)
        switch (profile["source_profile"], profile["credential_source"]) {
        case (let name?, nil): return .role(role, source: try source(name, of: profile, service, after: earlier))
        case (nil, let name?): return .role(role, source: try credentialSource(name, of: profile))
        default:
            throw profile.problem(
                "has role_arn, and needs exactly one of source_profile and credential_source",
                "specify the source of the credentials that may assume the role")
        }
    }

    private func source(
        _ name: String, of profile: Profile, _ service: TokenService, after earlier: [String]
    ) throws(StoreError) -> Login {
        guard let source = self.profile(named: name) else {
            throw profile.problem("has the source_profile \"\(name)\", which does not exist", "correct the name")
        }
        // A profile can be its own source if it has keys.
        guard !earlier.contains(name), name != profile.name || source.keys != nil else {
            let circle = (earlier + [profile.name, name]).joined(separator: ", ")
            throw profile.problem(
                "is part of a cycle: \(circle)", "end the chain of source_profile at a profile with credentials")
        }
        if source.assumesRole, source.keys == nil {
            return try role(of: source, service, after: earlier + [profile.name])
        }
        guard let login = try ownLogin(of: source, service) else {
            throw source.problem(
                "is the source_profile of \"\(profile.name)\", and has no credentials",
                "add credentials to that profile")
        }
        return login
    }

    private func credentialSource(_ name: String, of profile: Profile) throws(StoreError) -> Login {
        let (login, variables): (Login?, String)
        switch name.lowercased() {
        case "ec2instancemetadata": return try allowedInstanceRole(for: profile)
        case "environment":
            login = keysInEnvironment.map(Login.keys)
            variables = "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
        case "ecscontainer":
            login = try ContainerRole(environment).map(Login.container)
            variables = ContainerRole.variables
        default:
            throw profile.problem(
                "has the unknown credential_source \"\(name)\"",
                "write Environment, EcsContainer or Ec2InstanceMetadata")
        }
        guard let login else {
            throw profile.problem("has the credential_source \(name), which has no credentials", "set \(variables)")
        }
        return login
    }
}

extension AWSSettings.Profile {
    fileprivate var assumesRole: Bool { self["role_arn"] != nil && self["web_identity_token_file"] == nil }

    fileprivate func problem(_ text: String, _ advice: String) -> StoreError {
        StoreError(.configuration, "the profile \"\(name)\" \(text)", advice: advice)
    }

    /// Exported keys work for every login, also for one that asks for a code.
    fileprivate func unsupported(_ way: String) -> StoreError {
        let export = "aws configure export-credentials --profile \(ShellWord.quoted(name)) --format"
        return problem(
            "uses \(way), which is not supported",
            "run eval \"$(\(export) env)\" first, or use another profile with credential_process = \(export) process")
    }
}
