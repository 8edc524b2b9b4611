#!/bin/sh
# Makes sure that what the build needs is there: installs it on Debian and Ubuntu (as root or through sudo),
# elsewhere says what is missing and how it is called. Does nothing where nothing is missing.
set -eu

missing=""
# Packages of which only programs are wanted: installed, they would run services, and NUT look for supplies.
unpacked=""
have() { command -v "$1" >/dev/null 2>&1; }
have c++ || missing="$missing g++"
have make || missing="$missing make"
have protoc || missing="$missing protobuf-compiler"
# Tests call a node with clients that are not ours; what of them is missing is put into a virtual environment.
have python3 || missing="$missing python3"
python3 -c 'import ensurepip, venv' >/dev/null 2>&1 || missing="$missing python3-venv"
# The tests of pages work in a real browser, and look at them with axe-core, which comes from npm (`make axe`).
have chromium || missing="$missing chromium"
have chromedriver || missing="$missing chromium-driver"
have npm || missing="$missing npm"
# They have a spreadsheet open the files of reports.
[ -e /usr/lib/libreoffice/program/libsclo.so ] || have localc || missing="$missing libreoffice-calc-nogui"
# Nodes draw pages of scans with poppler. Tests have libtiff and OpenSSL make samples, as scanners and signers do.
have pdftoppm || missing="$missing poppler-utils"
have tiffcp || missing="$missing libtiff-tools"
# They read the QR code of a printed payment document back.
have zbarimg || missing="$missing zbar-tools"
have openssl || missing="$missing openssl"
# The signer and the emulator of the state's systems link the system's OpenSSL, and load its GOST engine.
have pkg-config || missing="$missing pkg-config"
[ -e /usr/include/openssl/evp.h ] || missing="$missing libssl-dev"
openssl engine gost >/dev/null 2>&1 || missing="$missing libengine-gost-openssl"
# `make vectors` holds our messages against the state's schemas with libxml2.
have xmllint || missing="$missing libxml2-utils"
# The tests of alert rules call promtool, which Debian packs with Prometheus itself.
have promtool || unpacked="$unpacked prometheus"
# The tests of power supplies watch a made-up one through Network UPS Tools.
nut=/usr/local/lib/nut
if ! [ -x /lib/nut/upsd ] && ! [ -x $nut/upsd ]; then
    unpacked="$unpacked nut-server"
    missing="$missing libupsclient6 libwrap0 libnss3"
fi
# The tests of notices send mail to a real server, which they start on loopback and which delivers into a folder of theirs.
exim=/usr/local/lib/exim4
if ! [ -x /usr/sbin/exim4 ] && ! [ -x $exim/exim4 ]; then
    unpacked="$unpacked exim4-daemon-light"
    missing="$missing libdb5.3 libgnutls-dane0 libidn12 libnsl2"
fi
# Their connectors trust the system's authorities where a file names none.
[ -s /etc/ssl/certs/ca-certificates.crt ] || missing="$missing ca-certificates"
# The tests of an office's line lay a wire between network namespaces.
(PATH="$PATH:/usr/sbin:/sbin"; have ip && have tc) || missing="$missing iproute2"
# bindgen loads libclang at build time to read RocksDB's headers.
# libclang-cpp, which other packages bring with them, is another library.
libclang=""
for folder in /usr/lib/llvm-*/lib /usr/lib/*-linux-gnu* /usr/lib64 /usr/lib "${LIBCLANG_PATH:-/nonexistent}"; do
    for file in "$folder"/libclang.so* "$folder"/libclang-[0-9]*.so*; do
        if [ -e "$file" ]; then libclang="$file"; fi
    done
done
[ -n "$libclang" ] || missing="$missing libclang-dev"
# `setup.sh drills`: what the drills on networks, disks and clocks call. Without it they are reported as skipped.
if [ "${1:-}" = drills ]; then
    PATH="$PATH:/usr/sbin:/sbin"
    have iptables || missing="$missing iptables"
    have strace || missing="$missing strace"
    have mkfs.ext4 && have e2fsck || missing="$missing e2fsprogs"
    have losetup && have mount && have unshare || missing="$missing mount util-linux"
fi
# `setup.sh bench`: what Okno is compared with.
if [ "${1:-}" = bench ]; then
    have etcd || unpacked="$unpacked etcd-server"
fi

if ! have cargo; then
    echo "setup: cargo is missing. Install Rust 1.95 with rustup (https://rustup.rs), then run make again." >&2
    exit 1
fi
[ -n "$missing$unpacked" ] || exit 0

if have apt-get; then
    run=""
    if [ "$(id -u)" != 0 ]; then
        have sudo || { echo "setup: as root, run: apt-get install -y$missing$unpacked" >&2; exit 1; }
        run="sudo"
    fi
    echo "setup: installing$missing$unpacked"
    $run apt-get update -qq
    # shellcheck disable=SC2086 # a list of packages
    [ -z "$missing" ] || DEBIAN_FRONTEND=noninteractive $run apt-get install -y -qq --no-install-recommends $missing >/dev/null
    if [ -n "$unpacked" ]; then
        work=$(mktemp -d)
        trap 'rm -rf "$work"' EXIT
        # apt fetches as a user of its own.
        chmod 777 "$work"
        # shellcheck disable=SC2086 # a list of packages
        (cd "$work" && apt-get download -qq $unpacked)
        for package in "$work"/*.deb; do dpkg-deb --extract "$package" "$work/files"; done
        [ ! -e "$work/files/usr/bin/promtool" ] || $run install -D -t /usr/local/bin "$work/files/usr/bin/promtool"
        [ ! -e "$work/files/usr/bin/etcd" ] || $run install -D -t /usr/local/bin "$work/files/usr/bin/etcd"
        [ ! -e "$work/files/lib/nut/upsd" ] || $run install -D -t $nut "$work/files/lib/nut/upsd" "$work/files/lib/nut/dummy-ups"
        if [ -e "$work/files/usr/sbin/exim4" ]; then
            # Not set-uid, as the package has it. It does not start without the account that it was built for.
            getent passwd Debian-exim >/dev/null ||
                $run /usr/sbin/useradd --system --user-group --no-create-home --home-dir /nonexistent --shell /usr/sbin/nologin Debian-exim
            $run install -D -m 755 -t $exim "$work/files/usr/sbin/exim4"
        fi
    fi
else
    echo "setup: please install (Debian's names):$missing$unpacked" >&2
    echo "setup: Fedora: gcc-c++ make protobuf-compiler clang-devel python3 chromium chromedriver npm poppler-utils libtiff-tools zbar; Arch: base-devel protobuf clang python chromium npm poppler libtiff zbar" >&2
    exit 1
fi
