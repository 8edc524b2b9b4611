#!/bin/sh
# Checks the office server's package like check-deb.sh. Usage: check-office-deb.sh FILE.deb. See common.sh.
set -eu
. "$(dirname "$0")/common.sh"
clean_root
unit=/lib/systemd/system/okno-office.service
link="$root/etc/systemd/system/multi-user.target.wants/okno-office.service"
settings=/etc/okno-office/office.toml

cp "$1" "$root/tmp/okno-office.deb"
apt_install /tmp/okno-office.deb
check_office /lib/systemd/system /usr/share/zsh/vendor-completions
inside dpkg-query -W -f '${Conffiles}\n' okno-office | grep -q $settings || fail "office.toml is no conffile"

# Settings, data and the operator's choice survive a reinstallation. Data and keys survive a purge.
echo '# edited by hand' >>"$root$settings"
echo 'not told yet' >"$root/var/lib/okno-office/store.sealed"
rm "$link"
inside dpkg -i /tmp/okno-office.deb
tail -n 1 "$root$settings" | grep -q 'edited by hand' || fail "the package again lost settings"
[ ! -L "$link" ] || fail "the package again enabled the unit again"
inside dpkg --purge okno-office 2>&1 | grep '/var/lib/okno-office' || fail "purge does not say that data are left"
[ -s "$root/var/lib/okno-office/store.sealed" ] || fail "purge removed data"
[ -d "$root/etc/okno-office/tls" ] || fail "purge removed the folder of the keys"
for file in /usr/bin/okno-office $settings $unit; do [ ! -e "$root$file" ] || fail "purge left $file"; done
[ ! -L "$root/etc/systemd/system/okno-office.service" ] || fail "the unit is still masked"
rm "$root/var/lib/okno-office/store.sealed" "$root/tmp/okno-office.deb"
echo "check-office-deb: passed"
