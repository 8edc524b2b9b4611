#!/bin/sh
# check-systemd.sh runs this in its container. It starts the node, the signer and an office server through their packaged
# units, takes a case with a scan to its result, and kills the node.
set -eu
fail() { echo "under-systemd: $*" >&2; exit 1; }
eventually() {
    tries=0
    until "$@" >/tmp/last 2>&1; do
        tries=$((tries + 1))
        [ "$tries" -le 120 ] || fail "$*: $(cat /tmp/last)"
        sleep 1
    done
}
# Prints the first text field of this name in oknoctl's JSON.
field() { sed -n "s/.*\"$1\": *\"\([^\"]*\)\".*/\1/p" | head -n 1 | grep .; }

systemctl is-system-running --wait >/dev/null || true
! unshare --user true 2>/dev/null || fail "user namespaces are allowed"
! systemctl --quiet is-active okno || fail "the node runs before it was initialised"

trial=/etc/okno-signer
okno-signer trial --dir $trial/trial >/dev/null
chown -R okno-signer: $trial/trial
cp -a $trial/trial/. $trial
sed -i 's|^socket = .*|socket = "/run/okno-signer/signer.sock"|' $trial/signer.toml
systemctl start okno-signer
eventually runuser -u okno -- okno-signer conform --socket /run/okno-signer/signer.sock

dev=/etc/okno/dev
okno dev --prepare --nodes 1 --dir $dev >/dev/null
cp -a $dev/node-1/data/. /var/lib/okno
sed -e 's|^data_dir = .*|data_dir = "/var/lib/okno"|' -e 's|^\[signer\]$|&\nsocket = "/run/okno-signer/signer.sock"|' \
    $dev/node-1/okno.toml >/etc/okno/okno.toml
cp /etc/okno/tls/files.key $dev/node-1
chown -R okno: $dev /var/lib/okno
systemctl start okno
export OKNOCTL_CONFIG=$dev/oknoctl.toml OKNOCTL_OUTPUT=json
eventually oknoctl catalogue load
oknoctl directory office put tikhaya --name "МФЦ «Тихая»" --address "Вымышленск" --region 42 --time-zone Europe/Moscow >/dev/null
oknoctl directory person put lipova --name "Липова Вера Примеровна" --offices tikhaya >/dev/null
case=$(oknoctl case open --office tikhaya --service mvd.no-criminal-record --person "Иванов Иван Примерович" \
    --snils "112-233-445 95" | field case_id)
for kind in application passport; do oknoctl case add-document "$case" --kind $kind >/dev/null; done
# The decoders must work within the unit's sandbox.
file=$(oknoctl file put --office tikhaya /usr/share/doc/okno/pictures/alone.png | field id)
oknoctl scan add "$case" 1 "$file" >/dev/null
oknoctl --as operator call PictureService/GetPicture "{\"file\": \"$file\", \"page\": 1}" | grep -q '"/9j/' ||
    fail "the scan is not drawn as a JPEG"
oknoctl case advance "$case" accept >/dev/null

systemctl kill --signal KILL okno
eventually sh -c 'systemctl show okno --property NRestarts | grep -qx NRestarts=1'
eventually oknoctl case show "$case"
oknoctl case advance "$case" send-to-authority >/dev/null
oknoctl case advance "$case" receive-result --reference "№ 17" >/dev/null
oknoctl case advance "$case" make-ready >/dev/null
oknoctl case advance "$case" issue --to "Иванов Иван Примерович" >/dev/null

tls=/etc/okno-office/tls
cp $dev/ca/clients.pem $tls/ca.pem
cp $dev/identities/office-tikhaya.pem $tls/cert.pem
cp $dev/identities/office-tikhaya.key $tls/key.pem
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout $tls/pages.key -out $tls/pages.pem \
    -subj /CN=mfc-1.office.example -addext subjectAltName=DNS:mfc-1.office.example 2>/dev/null
chgrp okno-office $tls/*
chmod 0640 $tls/*
sed -i -e 's/^name = .*/name = "dev"/' -e 's/^code = .*/code = "tikhaya"/' \
    -e "s/^nodes = .*/nodes = $(sed -n 's/^endpoints = //p' $dev/oknoctl.toml)/" /etc/okno-office/office.toml
runuser -u okno-office -- okno-office join --code "$(oknoctl --yes office invite tikhaya | field code)" >/dev/null
systemctl start okno-office
eventually sh -c 'okno-office status | grep -q "\"ready\": *true"'

systemctl stop okno-office okno okno-signer
for unit in okno-office okno okno-signer; do
    systemctl show $unit --property Result | grep -qx Result=success || fail "$unit did not stop cleanly"
done
