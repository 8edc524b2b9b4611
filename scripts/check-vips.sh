#!/bin/sh
# Usage: check-vips.sh WORKER VERSION
#
# Has the scan worker decode its samples with an old vips from conda-forge, whose builds have no HEIF codec. It needs root,
# because the worker's sandbox runs only programs below /usr.
set -eu
prefix=$(mktemp -d /usr/local/lib/okno-vips.XXXXXX)
trap 'rm -rf "$prefix"' EXIT
micromamba create --yes --quiet --prefix "$prefix/conda" --override-channels -c conda-forge "libvips=$2"
ln -s "$prefix/conda/bin/vips" "$prefix/conda/bin/vipsheader" "$prefix"
time='{"secs": 60, "nanos": 0}'
limits="\"memory\": 1073741824, \"cpu\": $time, \"time\": $time, \"wait\": $time, \"output\": 4096, \"pages\": 1, \"at_once\": 1"
failed=$(echo "{\"limits\": {$limits}, \"counted\": [], \"job\": \"CheckDecoders\"}" | PATH="$prefix:$PATH" "$1" scan-worker | tail -n 1)
echo "check-vips: $2 does not decode $failed"
[ "$failed" = '["HEIC","AVIF"]' ]
