#!/bin/sh
# Builds programs that run on glibc 2.28 and later, and collects them for scripts/package.py.
#   build-portable.sh TOOLCHAIN OUT PROFILE CARGO_ARGUMENTS...
#
# The compilers, the sysroot and both series of OpenSSL are installed from conda-forge into the folder TOOLCHAIN, which
# needs micromamba. libstdc++ is linked statically, because RocksDB needs a newer one than old systems have. Programs that
# link OpenSSL are built for both series, into OUT/openssl-1.1 and OUT/openssl-3: a GOST engine works only with the
# OpenSSL of its own system.
#
# CARGO_TARGET_DIR and ROCKSDB_LIB_DIR must not be those of ordinary builds, because cargo does not notice another compiler.
set -eu
[ $# -ge 4 ] || { echo "usage: build-portable.sh TOOLCHAIN OUT PROFILE CARGO_ARGUMENTS..." >&2; exit 2; }
[ "$(uname -m)" = x86_64 ] || { echo "build-portable: only x86-64 is supported" >&2; exit 2; }
: "${CARGO_TARGET_DIR:?}" "${ROCKSDB_LIB_DIR:?}"
toolchain=$(realpath -m "$1")
out=$(realpath -m "$2")
profile=$3
shift 3
cd "$(dirname "$0")/.."

conda() {
    prefix=$toolchain/$1
    shift
    micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge "$@"
}

if [ ! -e "$toolchain/installed" ]; then
    command -v micromamba >/dev/null ||
        { echo "build-portable: micromamba is missing; see https://mamba.readthedocs.io" >&2; exit 2; }
    rm -rf "$toolchain/gcc" "$toolchain/openssl-1.1" "$toolchain/openssl-3" "$toolchain/bin" "$toolchain/static"
    conda gcc gxx_impl_linux-64=12.4 sysroot_linux-64=2.28
    conda openssl-1.1 --no-deps openssl=1.1.1w
    conda openssl-3 --no-deps openssl=3.0
    gcc=$toolchain/gcc/bin/x86_64-conda-linux-gnu
    # conda's compiler would make every program look for libraries in the toolchain's folder.
    sed -i 's/-rpath [^ }]*//g' "$("$gcc-gcc" -print-file-name=specs)"
    # The linker searches this folder first, and finds no shared libstdc++ there.
    mkdir "$toolchain/bin" "$toolchain/static"
    cp "$("$gcc-gcc" -print-file-name=libstdc++.a)" "$toolchain/static"
    for tool in cc gcc c++ g++; do
        printf '#!/bin/sh\nexec "%s" -L"%s" "$@"\n' "$gcc-$tool" "$toolchain/static" >"$toolchain/bin/$tool"
        chmod +x "$toolchain/bin/$tool"
    done
    touch "$toolchain/installed"
fi

# rustc, the build scripts and rocksdb.sh find the compilers by their usual names.
unset CC CXX
export PATH="$toolchain/bin:$PATH" ROCKSDB_STATIC=1
sh scripts/rocksdb.sh "$ROCKSDB_LIB_DIR"

mkdir -p "$out"
messages=$out/messages.json
for series in 1.1 3; do
    OPENSSL_DIR=$toolchain/openssl-$series cargo build --locked --profile "$profile" \
        --message-format json-render-diagnostics "$@" >"$messages"
    mkdir -p "$out/openssl-$series"
    sed -n 's/.*"kind":\["bin"\].*"executable":"\([^"]*\)".*/\1/p' "$messages" | while read -r program; do
        if readelf --dynamic "$program" | grep -q 'NEEDED.*libcrypto'; then
            cp --remove-destination "$program" "$out/openssl-$series"
        else
            cp --remove-destination "$program" "$out"
        fi
    done
done
rm "$messages"
