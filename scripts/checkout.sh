#!/bin/sh
# Cargo detects changes by modification time and treats the same crate in two clones as one. With a shared target folder,
# a clone could therefore run another clone's binaries, which contain that clone's paths. This script records which clone
# built last, and forces a rebuild when the clone changes. It does not protect concurrent builds or direct calls of cargo.
# Usage: checkout.sh TARGET_FOLDER, at the root of the clone.
set -eu

note=$1/last-clone
here=$(pwd -P)
built=""
# Cargo keeps what it has compiled in each profile's folder.
for compiled in "$1"/*/build "$1"/lint/*/build; do
    [ ! -d "$compiled" ] || built=yes
done
if [ -n "$built" ] && [ "$(cat "$note" 2>/dev/null || true)" != "$here" ]; then
    echo "setup: $1 was last used by another clone; this one's crates are built anew"
    find . -path ./target -prune -o -path ./.git -prune -o -type f \( -name '*.rs' -o -name '*.proto' -o -name '*.toml' \) -exec touch -c {} +
fi
mkdir -p "$1"
printf '%s\n' "$here" >"$note"
