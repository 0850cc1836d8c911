import ClusterReading

extension ClusterReader {
    /// Like `servesKubernetes`, for advice that a step can do without: false if it cannot be read, or was not recorded.
    package func isKnownToServeKubernetes() async -> Bool {
        if isRecorded { return context.run.cluster.recorded?.state.servesKubernetes == true }
        return (try? await servesKubernetes()) == true
    }
}
