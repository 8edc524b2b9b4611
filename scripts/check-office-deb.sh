#!/bin/sh
# Checks the office server's package like check-deb.sh. Usage: check-office-deb.sh FILE.deb [ROOT].
set -eu
deb="$1"
. "$(dirname "$0")/clean-root.sh"
unit=/lib/systemd/system/okno-office.service
link="$root/etc/systemd/system/multi-user.target.wants/okno-office.service"
settings=/etc/okno-office/office.toml

cp "$deb" "$root/tmp/okno-office.deb"
inside apt-get install -y -qq --no-install-recommends /tmp/okno-office.deb >/dev/null

inside getent passwd okno-office | grep -q ':/var/lib/okno-office:' || fail "no service user"
[ "$(inside stat -c '%a %U:%G' /var/lib/okno-office)" = "700 okno-office:okno-office" ] || fail "the data: wrong owner or mode"
[ "$(inside stat -c '%a %U:%G' $settings)" = "640 root:okno-office" ] || fail "office.toml: wrong owner or mode"
[ "$(inside stat -c '%a %U:%G' /etc/okno-office/tls)" = "750 root:okno-office" ] || fail "tls: wrong owner or mode"
inside dpkg-query -W -f '${Conffiles}\n' okno-office | grep -q $settings || fail "office.toml is no conffile"
for file in /usr/share/man/man1/okno-office.1.gz /usr/share/man/man1/okno-office-join.1.gz \
    /usr/share/bash-completion/completions/okno-office /usr/share/zsh/vendor-completions/_okno-office \
    /usr/share/fish/vendor_completions.d/okno-office.fish /usr/share/doc/okno-office/office.md \
    /usr/share/doc/okno-office/clerk-alone.md /usr/share/doc/okno-office/pictures/alone.png /usr/bin/pdftoppm; do
    [ -e "$root$file" ] || fail "$file is missing"
done
python3 "$(dirname "$0")/manuals.py" check "$root/usr/share/doc/okno-office" || fail "the manuals have dead links"
[ -L "$link" ] || fail "the unit is not enabled"
inside okno-office --version
# The service user can read the packaged settings, which are valid except for the missing certificates.
status=0
said="$(inside setpriv --reuid okno-office --regid okno-office --clear-groups okno-office check 2>&1)" || status=$?
[ "$status" = 1 ] && echo "$said" | grep -q '/etc/okno-office/tls/.*No such file' || fail "check: status $status: $said"
# systemd only warns about an unknown key, so its output is checked.
said="$(inside systemd-analyze verify --man=no $unit 2>&1)" && ! echo "$said" | grep -q okno-office || fail "the unit: $said"
inside systemd-analyze security --offline=true $unit | tail -n 1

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
echo "check-office-deb: well"
