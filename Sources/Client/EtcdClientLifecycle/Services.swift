public import EtcdConcurrency
public import EtcdRecipes
public import ServiceLifecycle

/// Lets a `ServiceGroup` run a cache. List it before the services that read it.
extension EtcdCache: Service {}

/// Lets a `ServiceGroup` run a registration. List it after the server, so that the address is removed first.
extension EtcdRegistration: Service {}

/// Lets a `ServiceGroup` run a leader.
extension EtcdLeader: Service {}
