#!/usr/bin/env bash
# cargo-nextest runs each test through this script (.config/nextest.toml). It sets the clock of an end-to-end test, and prints the
# command that repeats a failed test.
set -eu

repeat="check CRATE=${CARGO_PKG_NAME#okno-}"
if [ "$NEXTEST_BINARY_ID" = okno-e2e::e2e ]; then
    repeat="e2e${TEST_TIME:+ TEST_TIME='$TEST_TIME'}${OKNO_BROWSER:+ OKNO_BROWSER=$OKNO_BROWSER}"
    target=${1%/*/deps/*}
    source=$(dirname "$0")/../chaos/drills/src/clock/skew.c
    library=$target/skew-$(cksum <"$source" | cut -d ' ' -f 1).so
    if [ ! -e "$library" ]; then
        cc -shared -fPIC -O2 -fno-builtin -o "$library.$$" "$source" -ldl
        mv "$library.$$" "$library"
    fi
    # The certificates in tests/inputs begin in 2027.
    case $NEXTEST_TEST_NAME in *::verdicts::*) TEST_TIME=2027-01-12T10:00+07:00 ;; esac
    # The default is a Tuesday morning in the test offices.
    start=$(date -d "${TEST_TIME:-2026-12-15T10:00+07:00}" +%s)
    export SKEW_BASE_SECONDS=$((start - $(date +%s))) TEST_LOGS="$target/failed-tests"
    # This test runs buf. A Go program ignores the library, and would find the nodes' certificates expired.
    case $NEXTEST_TEST_NAME in *::third_party_clients_open_a_case_by_reflection) SKEW_BASE_SECONDS=0 ;; esac
    export LD_PRELOAD="$library"
fi

# `oknoctl` builds its commands on the main thread, and their unoptimised code needs that thread's stack size.
[ "$NEXTEST_BINARY_ID" != okno-ctl ] || export RUST_MIN_STACK=$((8 << 20))

# The script outlives a test that is terminated for taking too long.
trap : TERM
"$@" || {
    status=$?
    echo "To repeat this test: make $repeat ONLY=$NEXTEST_TEST_NAME${PROPTEST_RNG_SEED:+ SEED=$PROPTEST_RNG_SEED}" >&2
    exit "$status"
}
