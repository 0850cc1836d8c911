#!/usr/bin/env bash
# Builds the tests with the sanitizers of addresses and of threads, each into a folder of its own, and runs those that
# have threads, memory or C below them: the libraries' unit tests, and the client's on real clusters.
#
#   scripts/test/sanitize.sh                    both, over everything below
#   scripts/test/sanitize.sh thread             one
#   scripts/test/sanitize.sh thread 'Watch.*'   one, over the tests that fit
#
# ETCD_PLAYBOOK_TEST_TARGETS chooses other test targets.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# Only the command that is built here can show the faults.
unset ETCD_PLAYBOOK

sanitizers=(address thread)
[ -z "${1:-}" ] || sanitizers=("$1")
tests=${2:-.}
targets=(
    HTTP2WireTests CurlHTTPTests EtcdClientWireTests EtcdClientTests EtcdConcurrencyTests EtcdRecipesTests EtcdSandboxTests
    YAMLSyntaxTests PlaybookLanguageTests PlaybookRecordTests PlaybookEngineTests PlaybookHostTests PlaybookReportsTests
)
ETCD_PLAYBOOK_TEST_TARGETS=${ETCD_PLAYBOOK_TEST_TARGETS:-$(IFS=, && echo "${targets[*]}")}
ETCD_SANDBOX_ETCD=$(scripts/setup/install-etcd.sh)
export ETCD_PLAYBOOK_TEST_TARGETS ETCD_SANDBOX_ETCD ETCD_PLAYBOOK_BUILD=quick
PATH=$(dirname "$ETCD_SANDBOX_ETCD"):$PATH
ulimit -Sn 8192 2>/dev/null || ulimit -Sn hard

# Leaks are the business of tests that count; what libcurl and Foundation keep until the end is none.
export ASAN_OPTIONS=detect_leaks=0:exitcode=86
export TSAN_OPTIONS=halt_on_error=0:exitcode=86
# A test takes many times as long as without a sanitizer.
export ETCD_PLAYBOOK_TEST_LIMIT=3600

# See there why. Only the compiler that comes with Swift knows how Swift calls.
explain_mutex() {
    "$(scripts/setup/toolchain.sh)/clang" -O1 -shared -fPIC -o "$1" \
        scripts/test/thread-sanitizer-mutex.c -ldl
}

finding='(WARNING|ERROR): (Thread|Address)Sanitizer'
failed=0
for sanitizer in "${sanitizers[@]}"; do
    folder=.build-sanitize-$sanitizer
    export ETCD_PLAYBOOK_BUILD_PATH=$folder ETCD_PLAYBOOK_TEST_RESULTS=$folder
    export ETCD_PLAYBOOK_BUILD_FLAGS=--sanitize=$sanitizer
    echo "$sanitizer sanitizer: building into $folder"
    scripts/build.sh --tests
    scripts/build.sh --product etcd-playbook
    preload=
    if [ "$sanitizer" = thread ]; then
        preload=$PWD/$folder/mutex.so
        explain_mutex "$preload"
    fi
    status=0
    LD_PRELOAD=$preload python3 scripts/test/test-lanes.py "$folder"/release/*PackageTests.xctest unit servers \
        --filter "$tests" </dev/null || status=$?
    found=$(cat "$folder"/test-logs/*.log | grep -acE "$finding" || true)
    if [ "$status" = 0 ] && [ "$found" = 0 ]; then
        echo "$sanitizer sanitizer: nothing found"
        continue
    fi
    # The other one still has its say.
    failed=1
    grep -ahE -A 30 "$finding" "$folder"/test-logs/*.log | head -n 200 | swift demangle --simplified || true
    echo "$sanitizer sanitizer: $found findings, exit code $status; the output is in $folder/test-logs" >&2
done
exit "$failed"
