#!/bin/sh
# Compiles RocksDB once per host: rocksdb.sh FOLDER builds FOLDER/librocksdb.a, which shipped and measured programs link to
# through ROCKSDB_LIB_DIR and ROCKSDB_STATIC. It does nothing if the library exists.
#
# The sources are those of the crate `librocksdb-sys` in Cargo.lock. Twelve files of a directory are joined into one unit, so
# that their common headers are read once, in about a quarter of the time. Cargo compiles the same sources itself where
# these variables are not set. CARGO_BUILD_JOBS limits the number of compilers.
set -eu
cd "$(dirname "$0")/.."

folder=$1
[ ! -e "$folder/librocksdb.a" ] || exit 0

cargo fetch --locked --quiet
registry=${CARGO_HOME:-$HOME/.cargo}/registry/src
version=$(sed -n '/^name = "librocksdb-sys"$/{n;s/^version = "\(.*\)"$/\1/p;}' Cargo.lock)
source=$(ls -d "$registry"/*/librocksdb-sys-"$version" | head -n 1)
lz4=$(ls -d "$registry"/*/lz4-sys-*/liblz4/lib | head -n 1)
jobs=${CARGO_BUILD_JOBS:-$(nproc 2>/dev/null || getconf _NPROCESSORS_ONLN)}
echo "setup: compiling RocksDB, once on this machine: about $(((21 + jobs - 1) / jobs)) minutes on $jobs cores of 2 GHz"

# The library is built in a temporary folder and then renamed, so an interrupted build never looks complete.
mkdir -p "$folder"
work=$(mktemp -d "$folder/work.XXXXXX")
trap 'rm -rf "$work"' EXIT
trap 'exit 1' INT TERM

# A unit has files of only one directory, so that unnamed namespaces do not clash.
grep -v 'util/build_version.cc' "$source/rocksdb_lib_sources.txt" | awk -v out="$work" -v joined=12 -v source="$source" '
    NF {
        name = $1
        sub("/[^/]*$", "", name)
        count = seen[name]++
        gsub("/", "_", name)
        unit = sprintf("%s/%s_%d.cc", out, name, int(count / joined))
        print "#include \"" source "/rocksdb/" $1 "\"" > unit
    }'
echo "#include \"$source/build_version.cc\"" >"$work/build_version.cc"

# These flags match the crate's build script, except for -fPIE. The library is linked only into programs, and -fPIC would forbid
# inlining its exported functions and make each access to a thread-local variable a call.
flags="-std=c++20 -O2 -fPIE -w -include cstdint -DNDEBUG -DLZ4 -DHAVE_ALIGNED_NEW -DHAVE_UINT128_EXTENSION -DOS_LINUX
    -DROCKSDB_PLATFORM_POSIX -DROCKSDB_LIB_IO_POSIX -DROCKSDB_SCHED_GETCPU_PRESENT -DROCKSDB_AUXV_GETAUXVAL_PRESENT
    -DROCKSDB_FALLOCATE_PRESENT -DROCKSDB_RANGESYNC_PRESENT -I$source -I$source/rocksdb/include -I$source/rocksdb
    -I$source/rocksdb/third-party/gtest-1.8.1/fused-src -I$lz4"
# Checksums use hardware instructions, which every x86-64 server since 2010 has.
[ "$(uname -m)" != x86_64 ] || flags="$flags -msse4.2 -mpclmul"

# The largest units start first, so that no core waits for the last one. Cargo's registry path has no spaces.
# shellcheck disable=SC2016 # the inner shell expands them
ls -S "$work"/*.cc | FLAGS=$(echo "$flags" | tr -s ' \n' ' ') xargs -P "$jobs" -I{} sh -c \
    'c++ $FLAGS -c "$1" -o "${1%.cc}.o" && rm "$1"' sh {}
ar crs "$work/librocksdb.a" "$work"/*.o
mv "$work/librocksdb.a" "$folder/librocksdb.a"
