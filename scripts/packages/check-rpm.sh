#!/bin/sh
# Installs both .rpm packages in a clean root, checks their files, runs the demo, upgrades them and removes them.
# Usage: check-rpm.sh NODE.rpm OFFICE.rpm. See common.sh.
#
# ROOT may be a root of RED OS or ALT that has the dependencies and the GOST engine. By default the root is Debian's with
# rpm added and Debian's own helpers removed. Its rpm database is empty, so only the required files are checked there.
set -eu
. "$(dirname "$0")/common.sh"
clean_root
nodeps=""
if [ -e "$root/etc/debian_version" ]; then
    apt_install rpm ca-certificates poppler-utils qpdf libvips-tools libtiff-tools netpbm fonts-dejavu-core libxml2-utils
    install_gost_engine
    rm -f "$root/usr/sbin/adduser" "$root/usr/bin/deb-systemd-helper"
    nodeps=--nodeps
fi
wants=$root/etc/systemd/system/multi-user.target.wants

# rpm only warns if a script fails.
run_rpm() {
    inside rpm $nodeps "$@" >"$work/rpm.log" 2>&1 && ! grep -q 'scriptlet failed' "$work/rpm.log" ||
        fail "rpm $*: $(cat "$work/rpm.log")"
}

cp "$1" "$root/tmp/okno.rpm"
cp "$2" "$root/tmp/office.rpm"
inside rpm -qp --requires /tmp/okno.rpm /tmp/office.rpm >"$work/requires"
# shellcheck disable=SC2046 # the paths have no spaces
expect_files $(grep '^/' "$work/requires")
! grep -E 'RichDependencies|PayloadIsZstd' "$work/requires" || fail "an old rpm cannot install the packages"
run_rpm --install /tmp/okno.rpm /tmp/office.rpm
check_node /usr/lib/systemd/system /usr/share/zsh/site-functions "$(inside rpm -q --queryformat '%{VERSION}' okno)"
check_office /usr/lib/systemd/system /usr/share/zsh/site-functions
inside rpm --verify --nodeps okno okno-office || fail "the installation changed packaged files"
run_demo

# Settings, keys and the operator's choice survive an upgrade. `--reinstall` runs the same scripts.
echo '# edited by hand' | tee -a "$root/etc/okno/okno.toml" >>"$root/etc/okno-office/office.toml"
cp "$root/etc/okno/tls/files.key" "$work"
rm "$wants/okno.service"
run_rpm --reinstall /tmp/okno.rpm /tmp/office.rpm
for file in /etc/okno/okno.toml /etc/okno-office/office.toml; do
    tail -n 1 "$root$file" | grep -q 'edited by hand' || fail "an upgrade lost $file"
done
expect_mode /etc/okno "750 root:okno"
expect_mode /etc/okno/okno.toml "640 root:okno"
[ ! -L "$wants/okno.service" ] || fail "an upgrade enabled the node's unit again"
[ -L "$wants/okno-office.service" ] || fail "an upgrade disabled the office server's unit"
inside okno-signer engine || fail "the signer does not work after an upgrade"

# Data, keys and edited settings survive the removal.
echo kept | tee "$root/var/lib/okno/identity" >"$root/var/lib/okno-office/store.sealed"
run_rpm --erase okno okno-office
grep -q /var/lib/okno-office "$work/rpm.log" || fail "the removal does not say that data are left"
expect_files /var/lib/okno/identity /var/lib/okno-office/store.sealed /etc/okno/okno.toml.rpmsave
cmp "$work/files.key" "$root/etc/okno/tls/files.key" || fail "files.key has changed"
for file in /usr/bin/okno /usr/bin/okno-office /usr/lib/okno /usr/share/okno /usr/share/doc/okno; do
    [ ! -e "$root$file" ] || fail "the removal left $file"
done
[ ! -L "$wants/okno-office.service" ] || fail "the unit is still enabled"
echo "check-rpm: passed"
