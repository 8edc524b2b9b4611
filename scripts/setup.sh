#!/bin/sh
# Usage: setup.sh [run|test|python|node|firefox|drills|bench|packages|roots|asterisk|extended]
#
# Installs the system packages of one group on Debian and Ubuntu (as root or through sudo). On other systems it lists
# the missing packages. The default group, `run`, has what is needed to build Okno and run the demo.
set -eu

PATH="$PATH:/usr/sbin:/sbin"
missing=""
# These packages are only unpacked for their programs, because installing them would start services.
unpacked=""
nut=/usr/local/lib/nut
exim=/usr/local/lib/exim4
rsyslog=/usr/local/lib/rsyslog
clamav=/usr/local/lib/clamav
proxies=/usr/local/lib/proxies
have() { command -v "$1" >/dev/null 2>&1; }

for_run() {
    have c++ || missing="$missing g++"
    have make || missing="$missing make"
    have protoc || missing="$missing protobuf-compiler"
    # bindgen loads libclang to read RocksDB's headers. libclang-cpp is a different library.
    libclang=""
    for folder in /usr/lib/llvm-*/lib /usr/lib/*-linux-gnu* /usr/lib64 /usr/lib "${LIBCLANG_PATH:-/nonexistent}"; do
        for file in "$folder"/libclang.so* "$folder"/libclang-[0-9]*.so*; do
            if [ -e "$file" ]; then libclang="$file"; fi
        done
    done
    [ -n "$libclang" ] || missing="$missing libclang-dev"
    # The signer and the emulator of the state's systems link the system's OpenSSL and load its GOST engine.
    have openssl || missing="$missing openssl"
    have pkg-config || missing="$missing pkg-config"
    [ -e /usr/include/openssl/evp.h ] || missing="$missing libssl-dev"
    openssl engine gost >/dev/null 2>&1 || missing="$missing libengine-gost-openssl"
    # Nodes decode, repair and render scans with these programs.
    have pdftoppm || missing="$missing poppler-utils"
    have qpdf || missing="$missing qpdf"
    have vips || missing="$missing libvips-tools"
    have tiff2rgba || missing="$missing libtiff-tools"
    have bmptopnm || missing="$missing netpbm"
    # Nodes print on official blanks in this font.
    [ -e /usr/share/fonts/truetype/dejavu/DejaVuSans.ttf ] || missing="$missing fonts-dejavu-core"
    # Connectors trust the system's certificate authorities unless their settings name one.
    [ -s /etc/ssl/certs/ca-certificates.crt ] || missing="$missing ca-certificates"
}

# Linters and third-party clients are installed into virtual environments.
for_python() {
    have python3 || missing="$missing python3"
    python3 -c 'import ensurepip, venv' >/dev/null 2>&1 || missing="$missing python3-venv"
}

# The checks of pages come from npm.
for_node() {
    have node || missing="$missing nodejs"
    have npm || missing="$missing npm"
}

# The builds of Firefox on conda-forge use these libraries of the system.
for_firefox() {
    for library in libgtk-3.so.0:libgtk-3-0 libdbus-glib-1.so.2:libdbus-glib-1-2 libasound.so.2:libasound2 libXtst.so.6:libxtst6 \
        libX11-xcb.so.1:libx11-xcb1; do
        ldconfig -p | grep -qF "${library%:*}" || missing="$missing ${library#*:}"
    done
}

for_test() {
    for_python
    for_node
    # Page tests run in a real browser and check accessibility with axe-core, which comes from npm (`make axe`).
    have chromium || missing="$missing chromium"
    have chromium-headless-shell || missing="$missing chromium-headless-shell"
    have chromedriver || missing="$missing chromium-driver"
    # The shipped proxy configurations run in the real servers on loopback.
    [ -x /usr/sbin/nginx ] || [ -x $proxies/nginx ] || unpacked="$unpacked nginx"
    if ! [ -x /usr/sbin/haproxy ] && ! [ -x $proxies/haproxy ]; then
        unpacked="$unpacked haproxy"
        missing="$missing liblua5.3-0 libopentracing-c-wrapper0"
    fi
    # Report files are opened in a spreadsheet.
    [ -e /usr/lib/libreoffice/program/libsclo.so ] || have localc || missing="$missing libreoffice-calc-nogui"
    # zbar reads the QR code of a printed payment document.
    have zbarimg || missing="$missing zbar-tools"
    # Another eSCL client drives the stand-in scanner.
    have scanimage || missing="$missing sane-utils"
    have airscan-discover || missing="$missing sane-airscan"
    # libxml2 validates messages against the state's schemas.
    have xmllint || missing="$missing libxml2-utils"
    # Alert rules are tested with promtool, which Debian packages with Prometheus.
    have promtool || unpacked="$unpacked prometheus"
    # Power tests monitor a simulated UPS through Network UPS Tools.
    if ! [ -x /lib/nut/upsd ] && ! [ -x $nut/upsd ]; then
        unpacked="$unpacked nut-server"
        missing="$missing libupsclient6 libwrap0 libnss3"
    fi
    # Notice tests send e-mail to a real server on loopback, which delivers it into a temporary folder.
    if ! [ -x /usr/sbin/exim4 ] && ! [ -x $exim/exim4 ]; then
        unpacked="$unpacked exim4-daemon-light"
        missing="$missing libdb5.3 libgnutls-dane0 libidn12 libnsl2"
    fi
    # The security log is sent to a real syslog server on loopback.
    if [ -x /usr/sbin/rsyslogd ]; then
        ls /usr/lib/*/rsyslog/lmnsd_ossl.so >/dev/null 2>&1 || missing="$missing rsyslog-openssl"
    elif ! [ -x $rsyslog/rsyslogd ]; then
        unpacked="$unpacked rsyslog rsyslog-openssl"
        missing="$missing libestr0 libfastjson4"
    fi
    # Uploads are checked by a real virus scanner. The test writes its own signatures, so no updater is needed.
    if ! [ -x /usr/sbin/clamd ] && ! [ -x $clamav/clamd ]; then
        unpacked="$unpacked clamav-daemon"
        missing="$missing libclamav12 libncurses6"
    fi
    # Office tests connect network namespaces with a virtual link.
    have ip && have tc || missing="$missing iproute2"
}

# Drills of networks, disks and clocks are reported as skipped without these programs.
for_drills() {
    have iptables || missing="$missing iptables"
    have strace || missing="$missing strace"
    have mkfs.ext4 && have e2fsck || missing="$missing e2fsprogs"
    have losetup && have mount && have unshare || missing="$missing mount util-linux"
}

# The benchmark compares Okno with etcd.
for_bench() {
    have python3 || missing="$missing python3"
    have etcd || unpacked="$unpacked etcd-server"
}

for_packages() {
    have python3 || missing="$missing python3"
    have dpkg-deb || missing="$missing dpkg"
    have rpmbuild || missing="$missing rpm"
    have readelf && have strip || missing="$missing binutils"
}

for_extended() {
    have curl || missing="$missing curl"
    have zstd || missing="$missing zstd"
}

# The packages are checked in clean roots, under systemd and in a container image.
for_roots() {
    have debootstrap || missing="$missing debootstrap"
    have systemd-nspawn || missing="$missing systemd-container"
    have buildah || missing="$missing buildah"
    have pgrep || missing="$missing procps"
}

# The dial plan is checked in a root with Asterisk, in a network namespace.
for_asterisk() {
    have debootstrap || missing="$missing debootstrap"
    have ip || missing="$missing iproute2"
    have python3 || missing="$missing python3"
}

"for_${1:-run}"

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
        [ ! -e "$work/files/usr/sbin/rsyslogd" ] || $run install -D -t $rsyslog "$work/files/usr/sbin/rsyslogd" "$work"/files/usr/lib/*/rsyslog/*.so
        [ ! -e "$work/files/usr/sbin/clamd" ] || $run install -D -t $clamav "$work/files/usr/sbin/clamd"
        for proxy in nginx haproxy; do
            [ ! -e "$work/files/usr/sbin/$proxy" ] || $run install -D -t $proxies "$work/files/usr/sbin/$proxy"
        done
        if [ -e "$work/files/usr/sbin/exim4" ]; then
            # Not set-uid, as the package has it. It does not start without the account that it was built for.
            getent passwd Debian-exim >/dev/null ||
                $run /usr/sbin/useradd --system --user-group --no-create-home --home-dir /nonexistent --shell /usr/sbin/nologin Debian-exim
            $run install -D -m 755 -t $exim "$work/files/usr/sbin/exim4"
        fi
    fi
else
    echo "setup: please install (Debian's names):$missing$unpacked" >&2
    echo "setup: Fedora: gcc-c++ make protobuf-compiler clang-devel python3 chromium chromedriver npm poppler-utils qpdf vips-tools vips-heif netpbm-progs dejavu-sans-fonts libtiff-tools zbar; Arch: base-devel protobuf clang python chromium npm poppler qpdf libvips libheif netpbm ttf-dejavu libtiff zbar" >&2
    exit 1
fi
