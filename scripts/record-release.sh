#!/bin/sh
# Records a release for the compatibility tests (docs/contributor/releases.md): its contracts in proto/released/NAME.binpb, a
# small data directory with the responses to queries on it in tests/e2e/data/released/NAME, and the calls and posts of the
# scripted journeys in NAME-journeys beside it. A recording never changes, so only the missing parts are made.
# Usage: make record NAME=<the release's short hash>
#
# Environment: BUF (the program), BIN (the folder of today's record-release), RELEASE (the folder with the release's own `bin`
# and `source`). `young` after the name records only a cluster that was stopped in its first second, as NAME-young.
set -eu

name=${1:?usage: record-release.sh NAME [young]}
kind=${2:-}
contracts=proto/released/$name.binpb
recordings=tests/e2e/data/released
export OKNO_BIN_DIR="$RELEASE/bin"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 1' INT TERM

# Usage: keep RECORDING FOLDER... Packs these folders of $work, and moves them and its files into the recording.
keep() {
    into=$1
    shift
    tar --sort=name --owner=0 --group=0 --numeric-owner --mtime=@0 -C "$work" -czf "$work/data.tar.gz" --remove-files "$@"
    mkdir "$into"
    mv "$work"/* "$into"
    du -sh "$into"
}

if [ ! -e "$contracts" ]; then
    "$BUF" build "$RELEASE/source/proto" --exclude-source-info -o "$contracts"
fi
if [ ! -e "$recordings/$name${kind:+-$kind}" ]; then
    # shellcheck disable=SC2086 # nothing, or one word
    "$BIN/record-release" data "$name" "$work" $kind
    keep "$recordings/$name${kind:+-$kind}" data
fi
if [ -z "$kind" ] && [ ! -e "$recordings/$name-journeys" ]; then
    "$BIN/record-release" journeys "$name" "$RELEASE/source" "$work"
    keep "$recordings/$name-journeys" data signer
    # A recording that its own release cannot repeat would fail every later version.
    if ! "$BIN/record-release" replay "$name" uncorrected; then
        rm -r "${recordings:?}/$name-journeys"
        exit 1
    fi
fi
