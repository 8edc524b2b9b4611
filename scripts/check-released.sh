#!/bin/sh
# Usage: check-released.sh BIN_DIR FOLDER
#
# Opens clusters that earlier releases wrote with today's programs. Each FOLDER/*.tar.zst holds a stopped cluster of
# `okno dev --dir /tmp/rel`. Its nodes must pass `okno verify`, start, agree on their digests, and pass the check again.
# They listen on the loopback ports in their settings.
set -eu
bin=$1
folder=${2:?usage: check-released.sh BIN_DIR FOLDER}
work=$(mktemp -d)
pids=""

# shellcheck disable=SC2086 # a list of process ids
stop() { [ -z "$pids" ] || { kill $pids 2>/dev/null || true; wait $pids || true; }; pids=""; }
trap 'stop; rm -rf "$work"' EXIT
trap 'exit 1' INT TERM
fail() { echo "check-released: $archive: $*" >&2; exit 1; }
ctl() { "$bin/oknoctl" --config "$work/rel/oknoctl.toml" "$@"; }

verify() {
    for node in "$work"/rel/node-*; do
        "$bin/okno" verify --dir "$node/data" >"$work/report" || fail "okno verify: $(cat "$work/report")"
    done
}

# Runs a command until it succeeds. On a host whose clock is not synchronized, the first write waits five minutes
# (docs/runbooks/clock-deviates.md).
eventually() {
    deadline=$(($(date +%s) + 360))
    until "$@" >"$work/output" 2>&1; do
        [ "$(date +%s)" -lt "$deadline" ] || fail "$*: $(cat "$work/output"; tail -n 5 "$work"/rel/node-*/node.log)"
        sleep 1
    done
}

for archive in "$folder"/*.tar.zst; do
    rm -rf "$work/rel"
    tar -C "$work" -I zstd -xf "$archive"
    sed -i "s|/tmp/rel|$work/rel|g" "$work"/rel/node-*/okno.toml "$work/rel/oknoctl.toml"
    # An archive may name its connector's program without the folder, which no release accepts.
    sed -i "s|^command = \\[\"okno|command = [\"$bin/okno|" "$work"/rel/node-*/okno.toml
    verify
    openssl x509 -checkend 600 -noout -in "$work/rel/node-1/peer.pem" >/dev/null ||
        fail "the data are intact, but the nodes cannot start, because their certificates have expired"
    for node in "$work"/rel/node-*; do
        "$bin/okno" serve --config "$node/okno.toml" >"$node/node.log" 2>&1 &
        pids="$pids $!"
    done
    eventually ctl health
    eventually ctl digest --place-marker
    stop
    verify
    echo "check-released: $archive: passed"
done
