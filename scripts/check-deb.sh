#!/bin/sh
# Installs the package in a clean Debian root, checks its files, upgrades it and removes it.
# Usage: check-deb.sh FILE.deb [ROOT]. It needs root, debootstrap and a Debian mirror (MIRROR, by default the one that
# this host's apt uses). ROOT is an existing Debian root, which is not deleted.
set -eu
deb="$1"
. "$(dirname "$0")/clean-root.sh"

cp "$deb" "$root/tmp/okno.deb"
inside dpkg -s libstdc++6 >/dev/null 2>&1 || inside apt-get install -y -qq --no-install-recommends libstdc++6 >/dev/null
inside dpkg -s adduser >/dev/null 2>&1 || inside apt-get install -y -qq --no-install-recommends adduser >/dev/null
inside dpkg -s poppler-utils fonts-dejavu-core >/dev/null 2>&1 || inside apt-get install -y -qq --no-install-recommends poppler-utils fonts-dejavu-core >/dev/null
inside dpkg -i /tmp/okno.deb

inside getent passwd okno | grep -q ':/var/lib/okno:' || fail "no service user"
[ "$(inside stat -c '%a %U:%G' /var/lib/okno)" = "700 okno:okno" ] || fail "/var/lib/okno: wrong owner or mode"
[ "$(inside stat -c '%a %U:%G' /etc/okno/okno.toml)" = "640 root:okno" ] || fail "okno.toml: wrong owner or mode"
[ "$(inside stat -c '%a %U:%G' /etc/okno/tls)" = "750 root:okno" ] || fail "/etc/okno/tls: wrong owner or mode"
[ "$(inside stat -c '%a %U:%G %s' /etc/okno/tls/files.key)" = "640 root:okno 64" ] || fail "files.key: wrong owner, mode or size"
inside dpkg-query -W -f '${Conffiles}\n' okno | grep -q /etc/okno/okno.toml || fail "okno.toml is no conffile"
for file in /usr/bin/okno /usr/bin/oknoctl /usr/share/man/man1/okno.1.gz /usr/share/man/man1/oknoctl.1.gz \
    /usr/share/man/man1/okno-serve.1.gz /usr/share/bash-completion/completions/oknoctl \
    /usr/share/zsh/vendor-completions/_okno /usr/share/fish/vendor_completions.d/okno.fish \
    /lib/systemd/system/okno.service /lib/systemd/system/okno-poweroff.path /usr/lib/okno/okno-poweroff \
    /usr/share/doc/okno/power.md /usr/share/doc/okno/operator/power.md /usr/share/doc/okno/clerk/README.md \
    /usr/share/doc/okno/runbooks/on-battery.md /usr/share/doc/okno/prometheus/rules.yml \
    /usr/share/doc/okno/grafana/overview.json /usr/share/doc/okno/grafana/channels.json \
    /usr/bin/okno-notify /usr/share/man/man1/okno-notify.1.gz /usr/share/okno/notices/rules.toml \
    /usr/share/okno/notices/mail-channel.toml /usr/share/okno/notices/sms.toml \
    /usr/bin/okno-signer /lib/systemd/system/okno-signer.service /usr/share/doc/okno/examples/signer.toml /etc/okno-signer/lists \
    /usr/bin/okno-smev /usr/share/man/man1/okno-smev.1.gz /usr/share/doc/okno/examples/smev.toml \
    /usr/bin/okno-https /usr/share/man/man1/okno-https.1.gz /usr/share/doc/okno/channels.md /usr/share/doc/okno/queue.md; do
    [ -e "$root$file" ] || fail "$file is missing"
done
[ -L "$root/etc/systemd/system/multi-user.target.wants/okno.service" ] || fail "the unit is not enabled"
python3 "$(dirname "$0")/manuals.py" check "$root/usr/share/doc/okno" || fail "the manuals have dead links"
# Every alert rule links to an existing page.
sed -n 's/.*runbook_url: file:\/\///p' "$root/usr/share/doc/okno/prometheus/rules.yml" | sort -u |
    while read -r page; do [ -e "$root$page" ] || fail "$page is missing"; done
# The completion scripts are valid shell code.
bash -n "$root/usr/share/bash-completion/completions/okno" "$root/usr/share/bash-completion/completions/oknoctl" ||
    fail "the completion cannot be read by bash"
# Every program reports the package's version, a commit and a feature level.
version=$(dpkg-deb --field "$deb" Version)
for program in okno oknoctl okno-https okno-notify okno-phone okno-signer okno-smev okno-state; do
    inside "$program" --version | grep -E "^$program ${version%-*} \(commit [0-9a-f]{7,}(-dirty)?, feature level [0-9]+\)$" ||
        fail "$program --version does not give version ${version%-*}, commit and feature level"
done
zcat "$root/usr/share/man/man1/okno-https.1.gz" | grep -q '^\.TH okno-https 1' || fail "okno-https(1) is no manual page"
# The connector's packaged example is valid, and fails only because its first certificate is missing.
example=/usr/share/doc/okno/examples/egrn.toml
if [ -e "$root$example.gz" ]; then zcat "$root$example.gz"; else cat "$root$example"; fi >"$root/tmp/egrn.toml" ||
    fail "the example of a connector is missing"
status=0
inside okno-https --config /tmp/egrn.toml --check >"$root/tmp/egrn.log" 2>&1 || status=$?
[ "$status" = 2 ] && grep -q '/tmp/tls/egrn-ca\.pem: No such file' "$root/tmp/egrn.log" || {
    cat "$root/tmp/egrn.log" >&2
    fail "okno-https --check of the example: status $status, and not for want of its certificates"
}
rm "$root/tmp/egrn.toml" "$root/tmp/egrn.log"
inside okno check-config 2>&1 | grep -q 'cluster.name' || fail "check-config does not say what is missing"
inside systemd-analyze verify --man=no /lib/systemd/system/okno.service /lib/systemd/system/okno-poweroff.service \
    /lib/systemd/system/okno-poweroff.path /lib/systemd/system/okno-signer.service || fail "systemd-analyze verify"
inside systemd-analyze security --offline=true /lib/systemd/system/okno.service | tail -n 1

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
[ ! -e "$root/etc/okno/okno.toml" ] || fail "purge left the conffile"
[ ! -L "$root/etc/systemd/system/multi-user.target.wants/okno.service" ] || fail "the unit is still enabled"
[ ! -L "$root/etc/systemd/system/okno.service" ] || fail "the unit is still masked"
rm -rf "$root/var/lib/okno/node" "$root/tmp/okno.deb"
echo "check-deb: well"
