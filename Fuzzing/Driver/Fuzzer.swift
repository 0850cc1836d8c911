import CLibFuzzer
import Glibc

/// A parser of untrusted text that libFuzzer tests; the program's `@main`.
package protocol FuzzTarget {
    /// Reads one input. Ends the program if something is wrong.
    static func look(at bytes: [UInt8])
}

extension FuzzTarget {
    /// Runs libFuzzer with the arguments of this program.
    package static func main() {
        var count = CommandLine.argc
        var arguments: UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>? = CommandLine.unsafeArgv
        Target.current = self
        exit(
            LLVMFuzzerRunDriver(&count, &arguments) { data, size in
                Target.current?.look(at: Array(UnsafeBufferPointer(start: data, count: size)))
                return 0
            })
    }
}

private enum Target {
    // A C function cannot capture values, so it finds the target here. Written once, before the first input.
    nonisolated(unsafe) static var current: (any FuzzTarget.Type)?
}
