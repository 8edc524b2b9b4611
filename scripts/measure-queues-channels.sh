#!/bin/sh
# Measures queues, boards, channels and timers, for docs/operator/performance.md: a call among 5,000 waiting; 500 commits a second in
# one office with 1,000 boards and without; messages of one channel end to end; commands and restarts with TIMERS pending
# (1,000,000). It prints a table, then one JSON object each, and needs an idle host, about 10 GB in TMPDIR and 40 minutes.
#   scripts/measure-queues-channels.sh BINARIES [TIMERS]      make measure-queues builds them
set -eu
bin=$1
"$bin/examples/call_next"
"$bin/measure" boards
"$bin/measure" channel
exec "$bin/measure" timers "${2:-1000000}"
