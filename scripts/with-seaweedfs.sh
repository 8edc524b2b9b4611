#!/bin/sh
# Runs a command while SeaweedFS serves an empty bucket on loopback, and exits with the command's status. The command
# finds the bucket in TEST_BUCKET_URL and TEST_BUCKET_CREDENTIALS. SeaweedFS is installed from conda-forge into FOLDER
# unless it is there, which needs micromamba. It uses the eight ports from SEAWEEDFS_PORT (23330) on.
#   scripts/with-seaweedfs.sh FOLDER COMMAND...      make check-bucket and make measure-bucket use it
set -eu
weed=$1/bin/weed
if [ ! -x "$weed" ]; then
    command -v micromamba >/dev/null || { echo "with-seaweedfs: install micromamba, or SeaweedFS as $weed" >&2; exit 2; }
    micromamba create --yes --quiet --prefix "$1" --override-channels --channel conda-forge 'seaweedfs>=4.18'
fi
shift
port=${SEAWEEDFS_PORT:-23330}
work=$(mktemp -d)
secret=$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n')
echo "okno:$secret" >"$work/credentials"
cat >"$work/s3.json" <<END
{"identities": [{"name": "okno", "credentials": [{"accessKey": "okno", "secretKey": "$secret"}],
                 "actions": ["Admin", "Read", "Write", "List"]}]}
END
mkdir "$work/data"
(cd "$work" && exec "$weed" server -dir="$work/data" -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false \
    -master.port="$port" -master.port.grpc=$((port + 1)) -master.volumeSizeLimitMB=1024 \
    -volume.port=$((port + 2)) -volume.port.grpc=$((port + 3)) -volume.max=32 -volume.minFreeSpace=100MiB \
    -filer -filer.port=$((port + 4)) -filer.port.grpc=$((port + 5)) -filer.localSocket="$work/filer.sock" \
    -s3 -s3.port=$((port + 6)) -s3.port.grpc=$((port + 7)) -s3.port.iceberg=0 -s3.localSocket="$work/s3.sock" \
    -s3.config="$work/s3.json") >"$work/log" 2>&1 &
server=$!
trap 'kill -KILL "$server" 2>/dev/null || true; wait "$server" 2>/dev/null || true; rm -rf "$work" /tmp/seaweedfs-*-grpc-$((port + 1)).sock \
    /tmp/seaweedfs-*-grpc-$((port + 3)).sock /tmp/seaweedfs-*-grpc-$((port + 5)).sock /tmp/seaweedfs-*-grpc-$((port + 7)).sock' EXIT
trap 'exit 130' INT TERM

url=http://127.0.0.1:$((port + 6))/okno
put() {
    curl --silent --fail --output /dev/null --noproxy '*' --max-time 20 --aws-sigv4 aws:amz:us-east-1:s3 --user "okno:$secret" \
        --header 'x-amz-content-sha256: UNSIGNED-PAYLOAD' --request PUT "$@"
}
tries=0
# The server creates its volumes during the first writes, which takes longer than a lease lasts.
until { put "$url" || true; } && put --data-binary ready "$url/ready" &&
    put --header 'If-None-Match: *' --data-binary ready "$url/ready-$tries"; do
    tries=$((tries + 1))
    if [ "$tries" -gt 120 ] || ! kill -0 "$server" 2>/dev/null; then
        echo "with-seaweedfs: the server did not start:" >&2
        tail -n 20 "$work/log" >&2
        exit 1
    fi
    sleep 1
done
TEST_BUCKET_URL=$url TEST_BUCKET_CREDENTIALS=$work/credentials "$@"
