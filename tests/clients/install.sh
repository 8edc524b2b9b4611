#!/bin/sh
# Usage: install.sh FOLDER
#
# Installs the Python package into FOLDER/venv with the tutorial's first commands, unless these sources are installed already.
set -eu

mkdir -p "$1"
exec 9>"$1/lock"
flock 9
cd "$(dirname "$0")/../.."
# pip writes into the package's folder, so it gets a copy.
rm -rf "$1/sources"
mkdir "$1/sources"
tar -c --exclude build --exclude '*.egg-info' --exclude __pycache__ Cargo.toml proto/okno proto/python | tar -x -C "$1/sources"
awk '/^```$/ { exit } inside; /^```sh/ { inside = 1 }' docs/client-developer/portal.md | sed "s|/tmp/venv|../venv|g" >"$1/sources/commands"
cd "$1"
if diff -rq sources installed >/dev/null 2>&1; then exit; fi
rm -rf installed checkout venv
cp -r sources checkout
(cd checkout && PIP_QUIET=1 sh -eu commands)
venv/bin/pip install -q jsonschema==4.25.1
mv sources installed
