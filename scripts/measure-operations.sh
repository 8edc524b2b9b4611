#!/bin/sh
# Measures operations for docs/operator/operations.md: a leadership transfer, a rolling restart, replacing a member's host,
# and the time from a power loss to the notice at a workstation; then writes, a backup and a restore with CASES cases
# (1,000,000), and a restore of 2,000 MB of files.
# Each prints one JSON object. The script needs an idle host, Debian's nut-server, about 10 GB in TMPDIR and 30 minutes.
#   scripts/measure-operations.sh BINARIES [CASES]      make measure-operations builds them
set -eu
bin=$1
for what in transfer rolling replace mains scans; do
    "$bin/measure" "$what"
done
"$bin/measure" archive "${2:-1000000}"
exec "$bin/measure" restore-files
