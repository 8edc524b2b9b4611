#!/bin/sh
# Usage: build-release.sh FOLDER COMMIT
#
# Builds the development programs of a released commit with that commit's own Makefile, and prints the folder that holds them:
# FOLDER/<short hash>/bin. The sources stay beside it, because a release's test programs read them. A release is built only once,
# and all releases share the compiled dependencies in FOLDER/target.
set -eu

folder=$1
commit=$(git rev-parse --quiet --verify --short=7 "$2^{commit}") || {
    echo "build-release: this clone has no commit '$2'. CHANGELOG.md lists the releases; a shallow clone needs 'git fetch --unshallow'." >&2
    exit 2
}
release=$folder/$commit
target=$folder/target

mkdir -p "$target/debug"
exec 9>"$folder/lock"
flock 9
if [ ! -d "$release/bin" ]; then
    rm -rf "$release"
    mkdir -p "$release/source" "$release/bin-part"
    git archive -o "$release/source.tar" "$commit"
    # With the commit's own times, cargo would take another release's crates for newer than these sources.
    tar -x -m -C "$release/source" -f "$release/source.tar"
    rm "$release/source.tar"
    # These programs are another release's.
    find "$target/debug" -maxdepth 1 -type f -perm -u+x -delete
    # Today's Makefile exports settings that the release must choose by itself.
    env -u MAKEFLAGS -u RUSTFLAGS -u ROCKSDB_LIB_DIR -u JEMALLOC_OVERRIDE -u RUSTC_WORKSPACE_WRAPPER \
        CARGO_TARGET_DIR="$target" CARGO_INCREMENTAL=0 CARGO_PROFILE_DEV_CODEGEN_UNITS=1 SOURCE_COMMIT="$commit" \
        make -C "$release/source" build >&2
    find "$target/debug" -maxdepth 1 -type f -perm -u+x -exec cp -t "$release/bin-part" {} +
    "$release/bin-part/okno" --version >&2
    mv "$release/bin-part" "$release/bin"
fi
echo "$release/bin"
