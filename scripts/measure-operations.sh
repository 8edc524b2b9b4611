#!/bin/sh
# Measures what operating costs, for docs/operator/operations.md: leadership handed over, a rolling restart, a member's machine
# replaced, mains lost to the notice at a workstation; then backup, verification and restore of CASES cases (1,000,000),
# and a restore of 2,000 MB of files.
# One JSON object each. Needs a quiet machine, Debian's nut-server, some 10 GB in TMPDIR and about half an hour.
#   scripts/measure-operations.sh BINARIES [CASES]      make measure-operations builds them
set -eu
bin=$1
for what in transfer rolling replace mains scans; do
    "$bin/measure" "$what"
done
"$bin/measure-backup" "${2:-1000000}"
exec "$bin/measure-restore-files"
