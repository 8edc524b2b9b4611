# The checks of the packages source this file. They need root, debootstrap and a Debian mirror: MIRROR, by default the
# one that this host's apt uses. SUITE is the release of Debian, by default bookworm. ROOT names an existing root to use
# instead of a new one; it is changed, and not deleted.
scripts=$(cd "$(dirname "$0")/.." && pwd)
work=$(mktemp -d /tmp/okno-check.XXXXXX)
chmod 0755 "$work"
root=${ROOT:-$work/root}
trap 'rm -rf --one-file-system "$work"' EXIT
trap 'exit 130' INT TERM

fail() {
    echo "$(basename "$0" .sh): $*" >&2
    exit 1
}

clean_root() {
    [ -z "${ROOT:-}" ] || return 0
    mirror="${MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Codename: bookworm' | head -n 1)}"
    debootstrap --variant=minbase --include=systemd "${SUITE:-bookworm}" "$root" "${mirror:-http://deb.debian.org/debian}" \
        >"$work/debootstrap.log" 2>&1 || fail "debootstrap: $(tail "$work/debootstrap.log")"
    # The service users must be able to enter the root, as on a real host.
    chmod 0755 "$root"
}

# Runs a command in the root. Its mounts and its processes end with it.
inside() {
    # shellcheck disable=SC2016 # the inner shell expands them
    unshare --mount --pid --fork --kill-child --mount-proc="$root/proc" sh -c '"$@"; exit' sh chroot "$root" \
        /usr/bin/env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive LC_ALL=C.UTF-8 "$@"
}

apt_install() {
    inside apt-get install -y -qq --no-install-recommends "$@" >"$work/apt.log" 2>&1 || fail "apt: $(tail "$work/apt.log")"
}

install_gost_engine() {
    if inside apt-get install --simulate libengine-gost-openssl >/dev/null 2>&1; then
        apt_install libengine-gost-openssl
    else
        apt_install libengine-gost-openssl1.1
    fi
}

# expect_mode PATH 'MODE OWNER:GROUP'
expect_mode() {
    found=$(inside stat -c '%a %U:%G' "$1")
    [ "$found" = "$2" ] || fail "$1 is $found instead of $2"
}

expect_files() {
    for file in "$@"; do [ -e "$root$file" ] || fail "$file is missing"; done
}

# Checks the output of `okno dev --once`, which succeeds even if it has to leave out the signer.
expect_whole_demo() {
    grep -q -e 'подпись проверена' -e 'signature is verified' "$1" || fail "the demo verified no GOST signature: $(tail -n 30 "$1")"
}

# Runs the main job with the installed programs: three nodes serve visitors, lose their leader and query the state.
run_demo() {
    inside setpriv --reuid okno --regid okno --clear-groups okno dev --once >"$work/demo.log" 2>&1 ||
        fail "okno dev --once: $(tail -n 30 "$work/demo.log")"
    expect_whole_demo "$work/demo.log"
}

# check_node UNITS ZSH VERSION checks the installed package `okno`. UNITS and ZSH are the format's folders.
check_node() {
    inside getent passwd okno | grep -q ':/var/lib/okno:' || fail "the service user is missing"
    expect_mode /var/lib/okno "700 okno:okno"
    expect_mode /etc/okno "750 root:okno"
    expect_mode /etc/okno/okno.toml "640 root:okno"
    expect_mode /etc/okno/tls "750 root:okno"
    expect_mode /etc/okno/tls/files.key "640 root:okno"
    [ "$(wc -c <"$root/etc/okno/tls/files.key")" = 64 ] || fail "files.key has the wrong size"
    inside sha256sum --check --quiet /usr/share/okno/programs.sha256 || fail "the programs differ from their list"
    doc=/usr/share/doc/okno
    for page in okno oknoctl okno-serve okno-https okno-notify okno-smev; do expect_files /usr/share/man/man1/$page.1.gz; done
    expect_files /usr/share/bash-completion/completions/oknoctl "$2/_okno" /usr/share/fish/vendor_completions.d/okno.fish \
        "$1/okno.service" "$1/okno-signer.service" "$1/okno-poweroff.path" /usr/lib/okno/okno-poweroff /etc/okno-signer/lists \
        $doc/power.md $doc/channels.md $doc/queue.md $doc/operator/power.md $doc/clerk/README.md $doc/runbooks/on-battery.md \
        $doc/prometheus/rules.yml $doc/grafana/overview.json $doc/grafana/channels.json $doc/copyright \
        $doc/examples/signer.toml $doc/examples/smev.toml /usr/share/okno/notices/rules.toml \
        /usr/share/okno/notices/mail-channel.toml /usr/share/okno/notices/sms.toml /usr/share/okno/modules/gmp/module.toml \
        /usr/share/okno/ansible/install.yml /usr/share/okno/ansible/vars/restore.yml \
        /usr/share/okno/manual/en/search.html /usr/share/okno/manual/ru/clerk/index.html
    grep -q '"name": "rocksdb"' "$root/usr/share/okno/sbom.cdx.json" || fail "the SBOM does not list RocksDB"
    [ -L "$root/etc/systemd/system/multi-user.target.wants/okno.service" ] || fail "the unit is not enabled"
    python3 "$scripts/manuals.py" check "$root$doc" || fail "the manuals have dead links"
    # Every alert rule links to an existing page.
    sed -n 's/.*runbook_url: file:\/\///p' "$root$doc/prometheus/rules.yml" | sort -u |
        while read -r page; do expect_files "$page"; done
    bash -n "$root/usr/share/bash-completion/completions/okno" "$root/usr/share/bash-completion/completions/oknoctl" ||
        fail "bash cannot read the completion"
    for program in okno oknoctl okno-chaos okno-https okno-notify okno-phone okno-signer okno-smev okno-state; do
        inside "$program" --version | grep -E "^$program $3 \(commit [0-9a-z]+(-dirty)?, feature level [0-9]+\)$" |
            grep -v 'commit unknown' || fail "$program --version does not give version $3, commit and feature level"
    done
    zcat "$root/usr/share/man/man1/okno-https.1.gz" | grep -q '^\.TH okno-https 1' || fail "okno-https(1) is no manual page"
    # The connector's packaged example is valid, and fails only because its first certificate is missing.
    status=0
    said=$(inside okno-https --config $doc/examples/egrn.toml --check 2>&1) || status=$?
    [ "$status" = 2 ] && echo "$said" | grep -q '/tls/egrn-ca\.pem: No such file' ||
        fail "okno-https --check of the example: status $status: $said"
    inside okno check-config 2>&1 | grep -q 'cluster.name' || fail "check-config does not say what is missing"
    check_units "$1/okno.service" "$1/okno-poweroff.service" "$1/okno-poweroff.path" "$1/okno-signer.service" \
        "$1/okno-signer-lists.service"
}

# check_office UNITS ZSH checks the installed package `okno-office`.
check_office() {
    inside getent passwd okno-office | grep -q ':/var/lib/okno-office:' || fail "the service user is missing"
    expect_mode /var/lib/okno-office "700 okno-office:okno-office"
    expect_mode /etc/okno-office/office.toml "640 root:okno-office"
    expect_mode /etc/okno-office/tls "750 root:okno-office"
    doc=/usr/share/doc/okno-office
    expect_files /usr/share/man/man1/okno-office.1.gz /usr/share/man/man1/okno-office-join.1.gz \
        /usr/share/bash-completion/completions/okno-office "$2/_okno-office" \
        /usr/share/fish/vendor_completions.d/okno-office.fish $doc/office.md $doc/clerk-alone.md $doc/pictures/alone.png \
        /usr/share/okno-office/manual/ru/clerk/offline.html \
        /usr/share/okno-office/sbom.cdx.json /usr/bin/pdftoppm /usr/bin/qpdf /usr/bin/vips /usr/bin/tiff2rgba /usr/bin/bmptopnm
    python3 "$scripts/manuals.py" check "$root$doc" || fail "the manuals have dead links"
    [ -L "$root/etc/systemd/system/multi-user.target.wants/okno-office.service" ] || fail "the unit is not enabled"
    inside okno-office --version
    # The service user can read the packaged settings, which are valid except for the missing certificates.
    status=0
    said=$(inside setpriv --reuid okno-office --regid okno-office --clear-groups okno-office check 2>&1) || status=$?
    [ "$status" = 1 ] && echo "$said" | grep -q '/etc/okno-office/tls/.*No such file' || fail "check: status $status: $said"
    check_units "$1/okno-office.service"
}

# systemd only warns about an unknown key, so its output is checked. Old versions ignore Landlock's system calls.
check_units() {
    # Debian 11's systemd-analyze needs a cgroup file system, which it only reads.
    # shellcheck disable=SC2016 # the inner shell expands it
    said=$(inside unshare --cgroup sh -c 'mkdir -p /sys/fs/cgroup && mount -t cgroup2 -o ro none /sys/fs/cgroup &&
        systemd-analyze verify --man=no "$@"' sh "$@" 2>&1) || fail "the units: $said"
    ! echo "$said" | grep -v landlock_ | grep -q okno || fail "the units: $said"
}
