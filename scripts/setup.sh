#!/bin/sh
# Usage: setup.sh [run|gost|test|python|node|firefox|drills|bench|packages|roots|asterisk|dashboards|extended|ceph|stock]
#
# Installs the system packages of one group on Debian and Ubuntu (as root or through sudo). On other systems it lists
# the missing packages. The default group, `run`, has what is needed to build Okno and run the demo. Of "a|b", the
# first package that the distribution has is taken. The group `gost` has only OpenSSL's GOST engine; `run` tries to
# install it too, but succeeds without it.
set -eu

PATH="$PATH:/usr/local/bin:/usr/sbin:/sbin"
missing=""
# These packages are installed only where the distribution has them.
optional=""
# These packages are only unpacked for their programs, because installing them would start services.
unpacked=""
nut=/usr/local/lib/nut
exim=/usr/local/lib/exim4
rsyslog=/usr/local/lib/rsyslog
clamav=/usr/local/lib/clamav
proxies=/usr/local/lib/proxies
gost=libengine-gost-openssl
have() { command -v "$1" >/dev/null 2>&1; }
have_gost() { openssl engine gost >/dev/null 2>&1; }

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
    # Without apt, cargo compiles jemalloc.
    ! have apt-get || ls /usr/lib/*/libjemalloc_pic.a >/dev/null 2>&1 || missing="$missing libjemalloc-dev"
    # The signer and the emulator of the state's systems link the system's OpenSSL and load its GOST engine.
    have openssl || missing="$missing openssl"
    have pkg-config || missing="$missing pkg-config"
    [ -e /usr/include/openssl/evp.h ] || missing="$missing libssl-dev"
    # libxml2 validates messages against the state's schemas.
    have xmllint || missing="$missing libxml2-utils"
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

for_gost() {
    have openssl || missing="$missing openssl"
    have_gost || missing="$missing $gost"
}

# Linters and third-party clients are installed into virtual environments.
for_python() {
    have python3 || missing="$missing python3"
    python3 -c 'import ensurepip, venv' >/dev/null 2>&1 || missing="$missing python3-venv"
}

# The Node example and the checks of pages need Node.js 26, which the distributions do not have.
for_node() {
    if ! have npm || ! node -e 'process.exit(parseInt(process.versions.node) >= 26 ? 0 : 1)' 2>/dev/null; then
        echo "setup: the tests need Node.js 26 with npm. Install it from https://nodejs.org." >&2
        exit 1
    fi
}

# The builds of Firefox on conda-forge use these libraries of the system.
for_firefox() {
    for library in 'libgtk-3.so.0:libgtk-3-0t64|libgtk-3-0' libdbus-glib-1.so.2:libdbus-glib-1-2 \
        'libasound.so.2:libasound2t64|libasound2' libXtst.so.6:libxtst6 libX11-xcb.so.1:libx11-xcb1; do
        ldconfig -p | grep -qF "${library%:*}" || missing="$missing ${library#*:}"
    done
}

for_test() {
    for_python
    for_node
    # Page tests run in a real browser and check accessibility with axe-core, which comes from npm (`make axe`).
    # On Ubuntu, the second name of each pair installs a snap.
    have chromium || have chromium-browser || missing="$missing chromium|chromium-browser"
    have chromium-headless-shell || optional="$optional chromium-headless-shell"
    have chromedriver || missing="$missing chromium-driver|chromium-chromedriver"
    # The shipped proxy configurations run in the real servers on loopback.
    [ -x /usr/sbin/nginx ] || [ -x $proxies/nginx ] || unpacked="$unpacked nginx"
    [ -x /usr/sbin/haproxy ] || [ -x $proxies/haproxy ] || unpacked="$unpacked haproxy"
    # Report files are opened in a spreadsheet.
    [ -e /usr/lib/libreoffice/program/libsclo.so ] || have localc || missing="$missing libreoffice-calc-nogui"
    # Keys are tested on a PKCS#11 token, and the GOST tunnel in stunnel.
    have softhsm2-util || missing="$missing softhsm2"
    have stunnel4 || missing="$missing stunnel4"
    # zbar reads the QR code of a printed payment document.
    have zbarimg || missing="$missing zbar-tools"
    # Another eSCL client drives the stand-in scanner.
    have scanimage || missing="$missing sane-utils"
    have airscan-discover || missing="$missing sane-airscan"
    # Alert rules are tested with promtool, which Debian 12 packages with Prometheus.
    have promtool || unpacked="$unpacked promtool|prometheus"
    # Power tests monitor a simulated UPS through Network UPS Tools.
    [ -x /lib/nut/upsd ] || [ -x $nut/upsd ] || unpacked="$unpacked nut-server"
    # Notice tests send e-mail to a real server on loopback, which delivers it into a temporary folder.
    [ -x /usr/sbin/exim4 ] || [ -x $exim/exim4 ] || unpacked="$unpacked exim4-daemon-light"
    # The security log is sent to a real syslog server on loopback.
    if [ -x /usr/sbin/rsyslogd ]; then
        ls /usr/lib/*/rsyslog/lmnsd_ossl.so >/dev/null 2>&1 || missing="$missing rsyslog-openssl"
    elif ! [ -x $rsyslog/rsyslogd ]; then
        unpacked="$unpacked rsyslog rsyslog-openssl"
    fi
    # Uploads are checked by a real virus scanner. The test writes its own signatures, so no updater is needed.
    [ -x /usr/sbin/clamd ] || [ -x $clamav/clamd ] || unpacked="$unpacked clamav-daemon"
    # Scan tests write AVIF. From Debian 13 on, its encoder is a package of its own.
    ls /usr/lib/*/libheif/plugins/libheif-aomenc.so >/dev/null 2>&1 || [ ! -d "$(echo /usr/lib/*/libheif/plugins)" ] ||
        optional="$optional libheif-plugin-aomenc"
    have git || missing="$missing git"
    # A test posts JSON to the gRPC port, as a newcomer would.
    have curl || missing="$missing curl"
    # Tests hold a node's thread and delay its syncs.
    have strace || missing="$missing strace"
    # Office tests connect network namespaces with a virtual link.
    have ip && have tc || missing="$missing iproute2"
}

# Drills of networks, disks and clocks are reported as skipped without these programs.
for_drills() {
    have iptables || missing="$missing iptables"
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

# The manual's commands generate and compile clients in Go and Java.
for_stock() {
    [ -e /usr/include/google/protobuf/timestamp.proto ] || missing="$missing libprotobuf-dev"
    have go || missing="$missing golang-go"
    for package in protoc-gen-go protoc-gen-go-grpc; do have $package || missing="$missing $package"; done
    for library in grpc protobuf; do
        [ -d /usr/share/gocode/src/google.golang.org/$library ] || missing="$missing golang-google-$library-dev"
    done
    have javac || missing="$missing default-jdk-headless"
    have grpc_java_plugin || missing="$missing protobuf-compiler-grpc-java-plugin"
    for jar in grpc-stub:libgrpc-java protobuf:libprotobuf-java guava:libguava-java \
        geronimo-annotation-1.3-spec:libgeronimo-annotation-1.3-spec-java; do
        [ -e "/usr/share/java/${jar%:*}.jar" ] || missing="$missing ${jar#*:}"
    done
}

for_ceph() {
    for_extended
    for package in radosgw ceph-mon ceph-osd; do have $package || missing="$missing $package"; done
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

# The dashboards' queries run in a real Prometheus on loopback.
for_dashboards() {
    have python3 || missing="$missing python3"
    have prometheus || unpacked="$unpacked prometheus"
}

# Prints the first available package of each argument, or nothing if it has none.
available() {
    for choice in "$@"; do
        for name in $(echo "$choice" | tr '|' ' '); do
            if LC_ALL=C apt-cache policy "$name" 2>/dev/null | grep -q 'Candidate: [0-9]'; then
                echo "$name"
                break
            fi
        done
    done
}

# Like `available`, but leaves it to apt to report a package that does not exist.
resolved() {
    for wanted in "$@"; do
        case $wanted in *'|'*) available "$wanted" | grep . || echo "${wanted%%|*}" ;; *) echo "$wanted" ;; esac
    done
}

# Usage: place FOLDER NAME [ARGUMENT]. Installs an unpacked program, if there is one, after checking that it starts.
place() {
    program=$(find "$work/files" -type f -perm -u+x -name "$2" ! -path '*/etc/*' ! -path '*/share/*' | head -n 1)
    [ -n "$program" ] || return 0
    # Exim must not stay set-uid. It prints its version, and then misses its settings.
    chmod 755 "$program"
    "$program" "${3:---version}" >"$work/output" 2>&1 || grep -q '^Exim version' "$work/output" ||
        { echo "setup: $2 does not start: $(cat "$work/output")" >&2; exit 1; }
    install -D -t "$1" "$program"
}

unpack() {
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    (cd "$work" && apt-get -o APT::Sandbox::User=root download -qq "$@")
    for package in "$work"/*.deb; do
        dpkg-deb --extract "$package" "$work/files"
        dpkg-deb --field "$package" Depends | tr , '\n' | grep '^ *lib' | grep -v '^ *libjs-' >>"$work/libraries" || true
    done
    [ ! -s "$work/libraries" ] || apt-get satisfy -y -qq --no-install-recommends "$(paste -sd, "$work/libraries")" >/dev/null
    # Exim does not start without the account that it was built for.
    [ ! -e "$work/files/usr/sbin/exim4" ] || getent passwd Debian-exim >/dev/null ||
        useradd --system --user-group --no-create-home --home-dir /nonexistent --shell /usr/sbin/nologin Debian-exim
    [ ! -e "$work/files/usr/sbin/rsyslogd" ] || install -D -t $rsyslog "$work"/files/usr/lib/*/rsyslog/*.so
    # The package's other `upsd` is a wrapper that reads the service's settings.
    rm -f "$work/files/sbin/upsd" "$work/files/usr/sbin/upsd"
    place /usr/local/bin promtool
    place /usr/local/bin prometheus
    place /usr/local/bin etcd
    place $nut dummy-ups -V
    place $nut upsd -V
    place $rsyslog rsyslogd -v
    place $clamav clamd --help
    place $proxies nginx -v
    place $proxies haproxy -v
    place $exim exim4
}

# Debian 13 has no GOST engine, but Debian 12's package works with its OpenSSL. The package comes from MIRROR, by default the
# host's mirror. apt checks the archive's signature, and uses lists of its own, so the host's sources do not change.
install_gost_of_debian_12() {
    # shellcheck disable=SC2016 # apt expands it
    mirror=${MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Label: Debian' | head -n 1)}
    [ -n "$mirror" ] || { echo "setup: apt knows neither $gost nor a mirror of Debian. Name one in MIRROR." >&2; exit 1; }
    echo "setup: this system has no $gost, so it gets Debian 12's package"
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    mkdir -p "$work/lists/partial"
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg target=Packages] $mirror bookworm main" >"$work/sources.list"
    set -- -qq -o Dir::Etc::SourceList="$work/sources.list" -o Dir::Etc::SourceParts=- -o Dir::State::Lists="$work/lists" \
        -o Dir::Cache="$work" -o APT::Sandbox::User=root
    apt-get "$@" update
    (cd "$work" && apt-get "$@" download $gost)
    apt-get install -y -qq --no-install-recommends --no-remove -o APT::Sandbox::User=root openssl "$work"/*.deb >/dev/null
}

# shellcheck disable=SC2046,SC2086 # lists of packages
install_all() {
    echo "setup: installing$missing$optional$unpacked"
    export DEBIAN_FRONTEND=noninteractive
    apt-get update -qq
    if [ "$group" = gost ] && [ -z "$(available $gost)" ]; then
        install_gost_of_debian_12
        return
    fi
    apt-get install -y -qq --no-install-recommends $(resolved $missing) $(available $optional) >/dev/null
    [ -z "$unpacked" ] || unpack $(resolved $unpacked)
}

group=${1:-run}
look() {
    missing="" optional="" unpacked=""
    "for_$group"
}

look
# shellcheck disable=SC2086 # a list of packages
if have apt-get && [ -n "$missing$unpacked$(available $optional)" ]; then
    script=$(realpath "$0")
    if [ "$(id -u)" = 0 ]; then
        install_all
    elif ! have sudo || ! sudo sh "$script" "$group"; then
        echo "setup: to install$missing$optional$unpacked, run this as root: sh '$script' $group" >&2
    fi
    look
fi
if [ -n "$missing$unpacked" ]; then
    echo "setup: these packages are missing (Debian's names):$missing$unpacked" >&2
    have apt-get || [ "$group" = gost ] || echo "setup: Fedora: gcc-c++ make protobuf-compiler clang-devel python3 chromium chromedriver poppler-utils qpdf vips-tools vips-heif netpbm-progs dejavu-sans-fonts libtiff-tools zbar; Arch: base-devel protobuf clang python chromium poppler qpdf libvips libheif netpbm ttf-dejavu libtiff zbar" >&2
    exit 1
fi
if [ "$group" = run ] && ! sh "$0" gost; then
    echo "setup: OpenSSL's GOST engine could not be installed, so the demo omits СМЭВ and the tests that sign fail (docs/contributor/testing.md#systems)." >&2
fi
