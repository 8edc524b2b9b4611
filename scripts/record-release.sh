#!/bin/sh
# Records a release for the compatibility tests (tests/e2e/tests/releases/released.rs): its contracts in
# proto/released/NAME.binpb, and a small data directory with the responses to queries on it in tests/data/released/NAME.
# A recording never changes. Usage, on the released commit: make record NAME=<its short hash>
#
# Environment: BUF (the program), BIN (the folder of the built programs), OKNO_BIN (the release's `okno`, if it is another
# commit's; its contracts must then be there already). An argument after the name goes to the program record-release.
set -eu

name=${1:?usage: record-release.sh NAME [young]}
kind=${2:-}
contracts=proto/released/$name.binpb
into=tests/e2e/data/released/$name${kind:+-$kind}
[ ! -e "$into" ] || { echo "record-release.sh: $into is there already" >&2; exit 1; }
if [ -z "${OKNO_BIN:-}" ] && [ ! -e "$contracts" ]; then
    "$BUF" build proto --exclude-source-info -o "$contracts"
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 1' INT TERM
# shellcheck disable=SC2086 # nothing, or one word
"$BIN/record-release" "$name" "$work" $kind
tar --sort=name --owner=0 --group=0 --numeric-owner --mtime=@0 -C "$work" -czf "$work/data.tar.gz" data
mkdir -p "$into"
mv "$work/data.tar.gz" "$work/record.json" "$work/answers.jsonl" "$into"
du -sh "$into"
