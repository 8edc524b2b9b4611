#!/bin/sh
# Usage: etcd.sh FOLDER
#
# Unpacks Debian 13's etcd 3.5 as FOLDER/etcd, for `make bench`. It also runs on Debian 12. apt checks the archive's signature,
# and uses lists of its own, so the host's packages do not change. MIRROR names another mirror.
set -eu

folder=$1
[ ! -x "$folder/etcd" ] || exit 0
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p lists/partial
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] ${MIRROR:-http://deb.debian.org/debian} trixie main" >sources.list
for command in update "download etcd-server/trixie"; do
    # shellcheck disable=SC2086 # the command has arguments
    apt-get -qq -o Dir::Etc::SourceList="$work/sources.list" -o Dir::Etc::SourceParts=- -o Dir::State::Lists="$work/lists" \
        -o Dir::Cache="$work" -o APT::Sandbox::User="$(id -un)" $command
done
dpkg-deb --extract etcd-server_*.deb files
install -D -t "$folder" files/usr/bin/etcd
