#!/bin/sh
# Runs scripts/setup.sh as an ordinary user in a clean root, and then the whole demo with this host's development programs.
# Usage: check-setup.sh FOLDER_OF_PROGRAMS FOLDER_OF_LIBRARIES
set -eu
. "$(dirname "$0")/common.sh"
clean_root
cp "$scripts/setup.sh" "$root/setup.sh"
inside useradd --create-home developer
as_developer() { inside runuser -u developer -- "$@" >"$work/log" 2>&1; }

! as_developer sh /setup.sh || fail "set-up succeeded without rights"
grep -qF "run this as root: sh '/setup.sh' run" "$work/log" || fail "no command for root: $(cat "$work/log")"
apt_install sudo
echo 'developer ALL=(ALL) NOPASSWD: ALL' >"$root/etc/sudoers.d/developer"
for group in run test; do
    as_developer sh /setup.sh $group || fail "$group: $(tail "$work/log")"
    as_developer sh /setup.sh $group || fail "$group, again: $(tail "$work/log")"
    ! grep installing "$work/log" || fail "a second set-up installs again"
done
as_developer openssl engine gost || fail "set-up installed no GOST engine: $(cat "$work/log")"

# Where the engine comes from another release, a mirror without that release must not stop the demo's set-up.
inside dpkg --purge libengine-gost-openssl >/dev/null
if ! inside apt-get install --simulate libengine-gost-openssl >/dev/null 2>&1; then
    inside MIRROR=file:/nonexistent sh /setup.sh >"$work/log" 2>&1 || fail "a missing engine stops set-up: $(tail "$work/log")"
    grep -q 'GOST engine could not be installed' "$work/log" || fail "set-up does not name the missing engine: $(tail "$work/log")"
fi
as_developer sh /setup.sh gost || fail "gost: $(tail "$work/log")"

cp "$1/okno" "$1/okno-signer" "$1/okno-state" "$1/okno-smev" "$root/usr/bin"
mkdir -p "$root$2"
cp -a "$2/." "$root$2"
inside okno dev --once >"$work/log" 2>&1 || fail "okno dev --once: $(tail -n 30 "$work/log")"
expect_whole_demo "$work/log"
echo "check-setup: passed"
