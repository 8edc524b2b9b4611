#!/bin/sh
# Runs the packaged programs and the demo in a root whose only libraries are glibc 2.28, libgcc, OpenSSL 1.1.1 and its GOST
# engine. Usage: check-glibc.sh TOOLCHAIN NODE.deb OFFICE.deb, where build-portable.sh has filled TOOLCHAIN. See common.sh.
set -eu
SUITE=bullseye
. "$(dirname "$0")/common.sh"
# Debian 11 supplies the other libraries, which work with glibc 2.28, and a shell.
clean_root
install_gost_engine
apt_install busybox-static

old=$work/old
libraries=usr/lib/x86_64-linux-gnu
mkdir -p "$old/lib64" "$old/$libraries" "$old/bin" "$old/proc" "$old/etc" "$old/tmp"
cp -a "$1"/gcc/x86_64-conda-linux-gnu/sysroot/lib64/*.so* "$old/lib64"
cp "$root/lib/x86_64-linux-gnu/libgcc_s.so.1" "$root/$libraries"/libssl.so.1.1 "$root/$libraries"/libcrypto.so.1.1 "$old/lib64"
cp -a "$root/$libraries/engines-1.1" "$old/$libraries"
cp -a "$root/dev" "$old"
cp "$root/etc/passwd" "$old/etc"
echo '127.0.0.1 localhost' >"$old/etc/hosts"
cp "$root/bin/busybox" "$old/bin"
chroot "$old" /bin/busybox --install -s /bin
dpkg-deb --extract "$2" "$old"
dpkg-deb --extract "$3" "$old"
ln -s /bin/env "$old/usr/bin/env"
root=$old

inside /lib64/libc.so.6 | grep 'version 2\.28\.' || fail "the root has another glibc"
inside /usr/lib/okno/select-openssl
# LD_BIND_NOW resolves every symbol, also those that --version does not use.
for program in "$old"/usr/bin/okno*; do
    inside LD_BIND_NOW=1 "$(basename "$program")" --version || fail "$(basename "$program") does not start"
done
inside okno-signer engine | grep 'OpenSSL 1\.1\.1' || fail "the signer does not load the engine of OpenSSL 1.1.1"
inside okno dev --once >"$work/demo.log" 2>&1 || fail "okno dev --once: $(tail -n 30 "$work/demo.log")"
expect_whole_demo "$work/demo.log"
echo "check-glibc: passed"
