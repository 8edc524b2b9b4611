#!/bin/sh
# Builds the Containerfile with buildah and runs the demo in the image. Usage: check-image.sh NODE.deb. See common.sh.
# A clean root replaces the base image, so neither a registry nor a container engine is needed.
set -eu
. "$(dirname "$0")/common.sh"
clean_root
export BUILDAH_ISOLATION=chroot BUILDAH_FORMAT=docker
build() { buildah --root "$work/storage" --runroot "$work/run" --storage-driver vfs "$@"; }

base=$(build from scratch)
build add --quiet "$base" "$root" / >/dev/null
build commit --quiet --rm "$base" localhost/base >/dev/null
mkdir "$work/context"
cp "$1" "$work/context/okno.deb"
build build --pull-never --from localhost/base --file "$scripts/../ops/packaging/Containerfile" --tag localhost/okno \
    "$work/context" >"$work/build.log" 2>&1 || fail "the build: $(tail -n 20 "$work/build.log")"
image=$(build from --pull-never localhost/okno)

[ "$(build run "$image" id -u)" = 64001 ] || fail "the image does not run as okno"
build run "$image" test -s /etc/ssl/certs/ca-certificates.crt || fail "mail has no certificate authorities"
build run "$image" test ! -e /etc/okno/tls/files.key || fail "all containers would share files.key"
build run --user okno-signer "$image" sh -c 'okno-signer engine && test -w /run/okno-signer' || fail "the signer cannot work"
build inspect --type image localhost/okno | grep -q 8443/tcp || fail "the pages' port is not exposed"
build run "$image" okno dev --once >"$work/demo.log" 2>&1 || fail "okno dev --once: $(tail -n 30 "$work/demo.log")"
expect_whole_demo "$work/demo.log"
echo "check-image: passed"
