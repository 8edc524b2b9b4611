#!/usr/bin/env bash
# cargo-nextest runs each test through this script (.config/nextest.toml). It sets a test's clock and temporary folder, and
# prints the command that repeats a failed test. If TEST_TIMES names a file, each test's time is appended to it.
set -eu
shopt -s inherit_errexit

here=${0%/*}
# A test is <target>/<profile>/build/<package>/<hash>/out/<name>.
target=${1%/*/build/*/*/out/*}

# Usage: compiled SOURCE FLAGS... Prints the path of a C helper, which is compiled once for each version of its source.
compiled() {
    local output
    output=$target/$(basename "$1" .c)-$(cksum <"$1" | cut -d ' ' -f 1)
    if [ ! -e "$output" ]; then
        cc -O2 -o "$output.$$" "$@"
        mv "$output.$$" "$output"
    fi
    echo "$output"
}

repeat="check CRATE=${CARGO_PKG_NAME#okno-}"
if [ "$NEXTEST_BINARY_ID" = okno-e2e::e2e ]; then
    repeat="e2e${TEST_TIME:+ TEST_TIME='$TEST_TIME'}${OKNO_BROWSER:+ OKNO_BROWSER=$OKNO_BROWSER}"
    library=$(compiled "$here/../chaos/drills/src/clock/skew.c" -shared -fPIC -fno-builtin -ldl)
    # The certificates in tests/inputs begin in 2027.
    case $NEXTEST_TEST_NAME in *::verdicts::*) TEST_TIME=2027-01-12T10:00+07:00 ;; esac
    # The default is a Tuesday morning in the test offices.
    start=$(date -d "${TEST_TIME:-2026-12-15T10:00+07:00}" +%s)
    export SKEW_BASE_SECONDS=$((start - $(date +%s))) TEST_LOGS="$target/failed-tests"
    # This test runs buf. A Go program ignores the library, and would find the nodes' certificates expired.
    case $NEXTEST_TEST_NAME in *::third_party_clients_open_a_case_by_reflection) SKEW_BASE_SECONDS=0 ;; esac
    export LD_PRELOAD="$library"
fi

# These tests would spend much of their time in fsync. The storage's own tests and the drills stay on the disk.
if [ -n "${TEST_FOLDERS:-}" ] && [[ $NEXTEST_BINARY_ID = okno-e2e::e2e || $NEXTEST_TEST_NAME = backup::tests::generated::* ]]; then
    export TEST_LOCKS=${TMPDIR:-/tmp} TMPDIR=$TEST_FOLDERS
fi

# `oknoctl` builds its commands on the main thread, and their unoptimised code needs that thread's stack size.
[ "$NEXTEST_BINARY_ID" != okno-ctl ] || export RUST_MIN_STACK=$((8 << 20))

[ -z "${TEST_TIMES:-}" ] || set -- "$(compiled "$here/time-test.c")" "$TEST_TIMES" "${NEXTEST_BINARY_ID%::*} $NEXTEST_TEST_NAME" "$@"

# The script outlives a test that is terminated for taking too long.
trap : TERM
"$@" || {
    status=$?
    echo "To repeat this test: make $repeat ONLY=$NEXTEST_TEST_NAME${PROPTEST_RNG_SEED:+ SEED=$PROPTEST_RNG_SEED}" >&2
    exit "$status"
}
