#!/usr/bin/env bash
# Runs `swift build` for the demo, the tests and the checks, which share one build. Arguments go to `swift build`.
#
#   scripts/build.sh --product etcd-playbook
#   scripts/build.sh --tests            the tests, with the command and all libraries
#   scripts/build.sh --show-bin-path
#   scripts/build.sh --swift-test       runs `swift test` on what --tests has built
#
# The build is in .build/quick. It compiles each module as a whole, without optimisation or debug information,
# which is much faster than a debug build. After a change, it compiles the changed modules again.
# The frontend flags -enable-single-module-llvm-emission and -disable-incremental-llvm-codegen would shorten a clean
# build a little, but they nearly double the time of a rebuild after one edit.
#
# ETCD_PLAYBOOK_BUILD=debug uses the usual debug build instead, which compiles single files again and suits a debugger.
# ETCD_PLAYBOOK_BUILD_FLAGS has further flags, with spaces between them, and ETCD_PLAYBOOK_BUILD_PATH another directory.
set -euo pipefail

read -ra flags <<<"${ETCD_PLAYBOOK_BUILD_FLAGS:-}"
case "${ETCD_PLAYBOOK_BUILD:-quick}" in
    quick)
        flags+=(
            --scratch-path "${ETCD_PLAYBOOK_BUILD_PATH:-.build/quick}" -c release -debug-info-format none
            -Xswiftc -Onone -Xswiftc -enable-testing -Xswiftc -use-ld=lld
            # SwiftPM indexes the tests to look for XCTest cases.
            -Xswiftc -index-ignore-system-modules
            # Otherwise a second process checks the declarations of each module again.
            -Xswiftc -no-emit-module-separately-wmo
            -Xswiftc -Xfrontend -Xswiftc -disable-llvm-verify
            # The tests start the command thousands of times, and it would search for its types by name each time.
            -Xswiftc -Xfrontend -Xswiftc -disable-concrete-type-metadata-mangled-name-accessors
        )
        ;;
    debug) ;;
    *)
        echo "There is no build \"$ETCD_PLAYBOOK_BUILD\". Use quick or debug." >&2
        exit 2
        ;;
esac
if [ "${1:-}" = --swift-test ]; then exec swift test "${flags[@]}" --skip-build "${@:2}"; fi
# --build-tests can also compile the tools of the dependencies after a build of one product:
# protoc alone takes over 10 minutes.
if [ "${1:-}" = --tests ]; then set -- --product etcd-playbookPackageTests; fi
# The compiler needs less CPU time if its heap is in huge pages, which many hosts only provide on request.
export GLIBC_TUNABLES=${GLIBC_TUNABLES:-glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864}
exec swift build "${flags[@]}" "$@"
