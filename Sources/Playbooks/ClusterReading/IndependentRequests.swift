import SystemTools

/// Makes a request for each element, without waiting for the responses to the others. At most 32 are in flight, so
/// that the round trips do not add up, and the cluster still serves its other clients.
///
/// - Returns: the responses in the order of the elements.
/// - Throws: the failure of the first element that has one.
package func independently<Element: Sendable, Response: Sendable, Failure>(
    _ elements: [Element], _ request: @escaping @Sendable (Element) async throws(Failure) -> Response
) async throws(Failure) -> [Response] {
    try await concurrently(elements, atMost: 32, request)
}
