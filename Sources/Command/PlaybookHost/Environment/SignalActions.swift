import Glibc

/// The signals that the tool handles or ignores, as they were set when this value was made.
package struct SignalActions {
    private let actions = [SIGHUP, SIGINT, SIGTERM, SIGPIPE, SIGXFSZ].map { number in
        var action = sigaction()
        sigaction(number, nil, &action)
        return (number: number, action: action)
    }

    package init() {}

    /// Sets them again, for a program that replaces this process and would inherit an ignored signal.
    package func restore() {
        for var saved in actions { sigaction(saved.number, &saved.action, nil) }
    }
}
