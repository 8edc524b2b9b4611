#!/bin/sh
# Runs a command while Ceph's radosgw serves an empty bucket on loopback, and exits with the command's status. The command
# finds the bucket in TEST_BUCKET_URL and TEST_BUCKET_CREDENTIALS. One monitor and one OSD keep everything in memory. It
# uses the twelve ports from RADOSGW_PORT (23340) on.
#   scripts/with-radosgw.sh COMMAND...      make check-ceph uses it
set -eu
port=${RADOSGW_PORT:-23340}
work=$(mktemp -d)
secret=$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n')
id=$(cat /proc/sys/kernel/random/uuid)
echo "okno:$secret" >"$work/credentials"
export CEPH_CONF="$work/ceph.conf"
cat >"$CEPH_CONF" <<END
[global]
fsid = $id
mon host = v2:127.0.0.1:$((port + 1))
public addr = 127.0.0.1
cluster addr = 127.0.0.1
ms bind msgr1 = false
ms bind port min = $((port + 2))
ms bind port max = $((port + 11))
auth cluster required = none
auth service required = none
auth client required = none
# radosgw would otherwise ask for an encrypted connection, which needs keys.
ms mon client mode = crc
run dir = $work
log file = $work/\$name.log
mon cluster log file = $work/cluster.log
mon data = $work/mon
mon data avail crit = 1
osd data = $work/osd
osd objectstore = memstore
memstore device bytes = 4294967296
osd pool default size = 1
osd crush chooseleaf type = 0
rgw data = $work/rgw
rgw frontends = beast endpoint=127.0.0.1:$port
[mon]
public addr = v2:127.0.0.1:$((port + 1))
END
servers=
trap 'kill -KILL $servers 2>/dev/null || true; wait; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
serve() {
    "$@" --foreground >>"$work/log" 2>&1 &
    servers="$servers $!"
}
step() {
    timeout 120 "$@" >>"$work/log" 2>&1 || { echo "with-radosgw: $1 failed:" >&2; tail -n 20 "$work/log" >&2; exit 1; }
}
mkdir "$work/mon" "$work/osd" "$work/rgw"
step monmaptool --create --fsid "$id" --addv a "[v2:127.0.0.1:$((port + 1))]" "$work/monmap"
step ceph-mon --id a --mkfs --monmap "$work/monmap"
serve ceph-mon --id a
step ceph osd new "$id"
step ceph-osd --id 0 --mkfs --osd-uuid "$id"
serve ceph-osd --id 0
step radosgw-admin user create --uid okno --display-name okno --access-key okno --secret "$secret"
serve radosgw
url=http://127.0.0.1:$port/okno
step curl --silent --show-error --fail --noproxy '*' --retry 60 --retry-delay 1 --retry-all-errors --request PUT \
    --aws-sigv4 aws:amz:us-east-1:s3 --user "okno:$secret" --header 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "$url"
TEST_BUCKET_URL=$url TEST_BUCKET_CREDENTIALS=$work/credentials "$@"
