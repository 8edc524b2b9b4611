#!/bin/sh
# Boots a clean root with both packages in systemd-nspawn, forbids user namespaces there as FSTEC recommends, and runs
# under-systemd.sh in it. Usage: check-systemd.sh NODE.deb OFFICE.deb. See common.sh.
set -eu
. "$(dirname "$0")/common.sh"
clean_root
cp "$1" "$root/tmp/okno.deb"
cp "$2" "$root/tmp/office.deb"
apt_install /tmp/okno.deb /tmp/office.deb openssl
install_gost_engine
rm "$root/tmp/okno.deb" "$root/tmp/office.deb"
cp "$scripts/packages/under-systemd.sh" "$root/root"
# The container's journal needs an id, and the name of the host must resolve.
systemd-machine-id-setup --root="$root" >/dev/null 2>&1
printf '127.0.0.1 localhost okno-check\n' >"$root/etc/hosts"

# On a host without systemd, this script creates and removes the container's control groups.
unit=""
groups=""
if [ ! -d /run/systemd/system ]; then
    unit=--keep-unit
    for hierarchy in /sys/fs/cgroup /sys/fs/cgroup/systemd /sys/fs/cgroup/unified; do
        [ ! -e $hierarchy/cgroup.procs ] || groups="$groups $hierarchy/$(basename "$work")"
    done
fi
# shellcheck disable=SC2016 # the inner shell expands them
sh -ec 'for group in $0; do mkdir "$group"; echo $$ >"$group/cgroup.procs"; done; exec "$@"' "$groups" \
    systemd-nspawn --quiet --boot --directory "$root" --machine okno-check --register=no $unit --private-network \
    --private-users=pick --private-users-ownership=chown --console=passive --link-journal=no \
    --system-call-filter='landlock_create_ruleset landlock_add_rule landlock_restrict_self' >"$work/nspawn.log" 2>&1 &
container=$!
stop() {
    kill "$container" 2>/dev/null || true
    wait "$container" || true
    for group in $groups; do find "$group" -depth -type d -delete || true; done
    rm -rf --one-file-system "$work"
}
trap stop EXIT

booted() {
    nsenter --target "$init" --all /usr/bin/env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C.UTF-8 "$@"
}
tries=0
until init=$(pgrep --parent "$container" --exact systemd) && booted test -S /run/systemd/private; do
    tries=$((tries + 1))
    [ "$tries" -le 300 ] && kill -0 "$container" || fail "the container did not boot: $(cat "$work/nspawn.log")"
    sleep 1
done
# The limit belongs to the container's own user namespace, so the host's is not touched.
[ "$(readlink "/proc/$init/ns/user")" != "$(readlink /proc/self/ns/user)" ] || fail "the container has no user namespace"
nsenter --target "$init" --user sh -c 'echo 0 >/proc/sys/user/max_user_namespaces'
booted sh /root/under-systemd.sh || fail "$(booted journalctl --no-pager --lines 40 --unit 'okno*')"
echo "check-systemd: passed"
