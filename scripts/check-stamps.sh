#!/bin/sh
# Verifies real time-stamp tokens: check-stamps.sh SIGNER FOLDER. Each NAME.tst has its stamped bytes in NAME.value, and its chain in NAME.pem.
set -eu
signer=$1
settings=$(mktemp)
trap 'rm -f "$settings"' EXIT
for token in "$(realpath "$2")"/*.tst; do
    name=${token%.tst}
    printf 'socket = "unused"\ntrusted = ["%s"]\nwithout_list = "accept"\n' "$name.pem" >"$settings"
    "$signer" stamp --config "$settings" "$name.value" "$token"
    if "$signer" stamp --config "$settings" "$name.pem" "$token" 2>/dev/null; then
        echo "$token is accepted for other content" >&2
        exit 1
    fi
done
