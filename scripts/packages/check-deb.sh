#!/bin/sh
# Installs the node's package in a clean Debian root, checks its files, upgrades it, runs the demo and removes it.
# Usage: check-deb.sh FILE.deb [EARLIER.deb]. The package of an earlier release is installed first. See common.sh.
set -eu
deb="$1"
. "$(dirname "$0")/common.sh"
clean_root

cp "$deb" "$root/tmp/okno.deb"
if [ $# -gt 1 ]; then
    cp "$2" "$root/tmp/earlier.deb"
    apt_install /tmp/earlier.deb
    echo '# edited before the upgrade' >>"$root/etc/okno/okno.toml"
    cp "$root/etc/okno/okno.toml" "$root/etc/okno/tls/files.key" "$work"
    apt_install --reinstall -o Dpkg::Options::=--force-confold /tmp/okno.deb
    cmp "$work/okno.toml" "$root/etc/okno/okno.toml" || fail "the upgrade changed the settings"
    cmp "$work/files.key" "$root/etc/okno/tls/files.key" || fail "the upgrade changed files.key"
else
    apt_install /tmp/okno.deb
fi
version=$(dpkg-deb --field "$deb" Version)
check_node /lib/systemd/system /usr/share/zsh/vendor-completions "${version%-*}"
inside dpkg-query -W -f '${Conffiles}\n' okno | grep -q /etc/okno/okno.toml || fail "okno.toml is no conffile"

# Edited settings survive a reinstallation, an upgrade with a different example, and a removal. The link that enables
# the unit stays as the operator left it.
echo '# edited by hand' >>"$root/etc/okno/okno.toml"
rm "$root/etc/systemd/system/multi-user.target.wants/okno.service"
inside dpkg -i /tmp/okno.deb
tail -n 1 "$root/etc/okno/okno.toml" | grep -q 'edited by hand' || fail "the same package again lost settings"
# dpkg runs the same scripts for a package of the installed version as for an upgrade.
newer="$root/tmp/newer"
dpkg-deb --raw-extract "$deb" "$newer"
echo '# a newer example' >>"$newer/etc/okno/okno.toml"
(cd "$newer" && find . -type f ! -path './DEBIAN/*' -printf '%P\0' | sort -z | xargs -0 md5sum >DEBIAN/md5sums)
dpkg-deb -Znone --root-owner-group --build "$newer" "$root/tmp/newer.deb" >/dev/null
inside dpkg --force-confold -i /tmp/newer.deb
grep -q 'a newer example' "$root/etc/okno/okno.toml.dpkg-dist" || fail "the newer example was not installed"
tail -n 1 "$root/etc/okno/okno.toml" | grep -q 'edited by hand' || fail "an upgrade lost settings"
[ "$(inside stat -c '%a %U:%G' /etc/okno/okno.toml)" = "640 root:okno" ] || fail "okno.toml: wrong after an upgrade"
[ ! -L "$root/etc/systemd/system/multi-user.target.wants/okno.service" ] || fail "an upgrade enabled the unit again"
inside dpkg --remove okno
tail -n 1 "$root/etc/okno/okno.toml" | grep -q 'edited by hand' || fail "a removal took settings along"
for file in okno oknoctl okno-https okno-notify; do [ ! -e "$root/usr/bin/$file" ] || fail "a removal left $file"; done
inside dpkg --force-confold -i /tmp/okno.deb
tail -n 1 "$root/etc/okno/okno.toml" | grep -q 'edited by hand' || fail "installed again: settings are lost"
[ ! -L "$root/etc/systemd/system/multi-user.target.wants/okno.service" ] || fail "installing again enabled the unit again"
inside systemctl --quiet enable okno.service
inside dpkg --remove okno && inside dpkg --force-confold -i /tmp/okno.deb
[ -L "$root/etc/systemd/system/multi-user.target.wants/okno.service" ] || fail "removed and installed, it is not enabled"
[ ! -L "$root/etc/systemd/system/okno.service" ] || fail "removed and installed, the unit is masked"
rm -rf "$newer" "$root/tmp/newer.deb"

install_gost_engine
run_demo

# A node can be initialised, and its data survives removal of the package.
inside install -d -m 0700 -o okno -g okno /var/lib/okno/node
inside setpriv --reuid okno --regid okno --clear-groups okno init --dir /var/lib/okno/node \
    --cluster-id 0198c0de-0000-7000-8000-000000000001 --node-id 1 --members 1=localhost:7401
inside dpkg --purge okno 2>&1 | tee "$root/tmp/purge.log"
grep -q '/var/lib/okno' "$root/tmp/purge.log" || fail "purge does not say that data are left"
[ -e "$root/var/lib/okno/node/identity" ] || fail "purge removed data"
[ -d "$root/etc/okno/tls" ] || fail "purge removed the folder of the keys"
inside getent passwd okno >/dev/null || fail "purge removed the owner of the data"
for file in okno oknoctl okno-https okno-notify; do [ ! -e "$root/usr/bin/$file" ] || fail "$file is still there"; done
[ ! -e "$root/usr/lib/okno" ] || fail "purge left /usr/lib/okno"
[ ! -e "$root/etc/okno/okno.toml" ] || fail "purge left the conffile"
[ ! -L "$root/etc/systemd/system/multi-user.target.wants/okno.service" ] || fail "the unit is still enabled"
[ ! -L "$root/etc/systemd/system/okno.service" ] || fail "the unit is still masked"
rm -rf "$root/var/lib/okno/node" "$root/tmp/okno.deb"
echo "check-deb: passed"
