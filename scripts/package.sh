#!/bin/sh
# Builds the Debian packages from compiled programs: package.sh BIN_DIR CARGO_DEB. BIN_DIR is the folder of the profile
# `dist`, which node/server/Cargo.toml and node/office/Cargo.toml name. The packages are written to $CARGO_TARGET_DIR/debian.
set -eu
bin="$1"
cargo_deb="$2"

rm -rf "$bin/manuals"
for package in okno okno-office; do
    python3 scripts/manuals.py stage "$package" "$bin/manuals/$package"
done

paper="$bin/paper"
rm -rf "$paper"
mkdir -p "$paper/man" "$paper/completion"
"$bin/okno" paper "$paper"
"$bin/oknoctl" paper "$paper"
cp ops/packaging/okno-https.1 ops/packaging/okno-notify.1 ops/packaging/okno-phone.1 ops/packaging/okno-signer.1 ops/packaging/okno-smev.1 "$paper/man/"
gzip -9n "$paper"/man/*.1
"$cargo_deb" --no-build --manifest-path node/server/Cargo.toml

paper="$bin/office-paper"
rm -rf "$paper"
mkdir -p "$paper/man" "$paper/completion"
"$bin/okno-office" paper "$paper"
gzip -9n "$paper"/man/*.1
"$cargo_deb" --no-build --manifest-path node/office/Cargo.toml
