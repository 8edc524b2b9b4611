#!/bin/sh
# Installs the last commit with `cargo install --git`, deletes the sources and the build, and runs the demo: first with
# `okno` alone, then with the programs that emulate the state. Usage: check-install.sh [ARGUMENTS OF CARGO INSTALL]
set -eu
. "$(dirname "$0")/common.sh"
# Cargo names its copies of a repository after the last part of the URL.
name=$(basename "$work" | tr . -)
git clone --quiet "$scripts/.." "$work/$name"
# The programs get separate folders, so that the first demo cannot find the others.
cd "$work"
export CARGO_TARGET_DIR="$work/target"
cargo install --locked --git "file://$work/$name" --root "$work/installed" "$@" okno-node
cargo install --locked --git "file://$work/$name" --root "$work/others" "$@" okno-signer okno-smev okno-emulator
cargo_git=${CARGO_HOME:-$HOME/.cargo}/git
rm -rf "${work:?}/$name" "$work/target" "$cargo_git/checkouts/$name"-* "$cargo_git/db/$name"-*

installed/bin/okno dev --once >demo.log 2>&1 || fail "okno dev --once: $(tail -n 30 demo.log)"
mv others/bin/* installed/bin
installed/bin/okno dev --once >demo.log 2>&1 || fail "okno dev --once with the signer: $(tail -n 30 demo.log)"
expect_whole_demo demo.log
echo "check-install: passed"
