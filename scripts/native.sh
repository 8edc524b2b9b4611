#!/bin/sh
# Usage: native.sh FOLDER SOURCE_BUILD
#
# Fills FOLDER with links to the C and C++ libraries of development builds: the system's jemalloc, and conda-forge's RocksDB
# of the version in Cargo.lock. If that RocksDB cannot be installed, rocksdb.sh compiles one into the folder SOURCE_BUILD.
set -eu
cd "$(dirname "$0")/.."

folder=$1
source_build=$2
mkdir -p "$folder"

# The compiler prints the bare name of a file that it does not find.
jemalloc=$(cc -print-file-name=libjemalloc_pic.a)
[ ! -e "$jemalloc" ] || [ -e "$folder/libjemalloc_pic.a" ] || ln -sf "$jemalloc" "$folder"

if [ -e "$folder/librocksdb.so" ] || [ -e "$folder/librocksdb.a" ]; then exit 0; fi

version=$(sed -n '/^name = "librocksdb-sys"$/{n;s/^version = ".*+\(.*\)"$/\1/p;}' Cargo.lock)
prefix=$folder/conda
rm -rf "$prefix"
if ! command -v micromamba >/dev/null; then
    echo "setup: micromamba is missing. With it (https://mamba.readthedocs.io), a ready-made RocksDB installs in seconds."
# The package's other variant would load a second jemalloc.
elif micromamba create --yes --quiet --prefix "$prefix" --override-channels -c conda-forge "rocksdb=$version=*_default"; then
    # Programs load libraries from this folder first, because this RocksDB needs a newer libstdc++ than Debian 12 has.
    ldd "$prefix/lib/librocksdb.so" | while read -r name _; do
        [ ! -e "$prefix/lib/$name" ] || ln -sf "$prefix/lib/$name" "$folder"
    done
    ln -sf "$prefix/lib/librocksdb.so.${version%%.*}" "$prefix/lib/librocksdb.so" "$folder"
    exit 0
else
    echo "setup: micromamba could not install RocksDB $version."
fi
sh scripts/rocksdb.sh "$source_build"
ln -sf "$source_build/librocksdb.a" "$folder"
