#!/usr/bin/env bash
# Usage: stage.sh NAME COMMAND...
#
# Runs a command, and prints its wall and processor time. The line is also appended to the file STAGE_TIMES, if that is set.
name=$1
shift
TIMEFORMAT='%0R %0U %0S'
{ times=$({ time "$@" >&3 2>&4 3>&- 4>&-; } 2>&1); } 3>&1 4>&2
status=$?
read -r wall user system <<<"${times##*$'\n'}"
printf 'stage %-14s %5d s wall %5d s processor, exit code %d\n' "$name" "$wall" $((user + system)) "$status" |
    tee -a "${STAGE_TIMES:-/dev/null}"
exit "$status"
