# The package checks source this file; their arguments are FILE.deb [ROOT]. It creates a clean Debian root unless one is
# given, and defines `root`, `inside` and `fail`.
mirror="${MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Codename: bookworm' 2>/dev/null |
    head -n 1)}"
mirror="${mirror:-http://deb.debian.org/debian}"
if [ $# -gt 1 ]; then
    root="$2"
else
    root="$(mktemp -d /tmp/okno-root.XXXXXX)"
    trap 'rm -rf "$root"' EXIT
    debootstrap --variant=minbase --include=systemd,adduser bookworm "$root" "$mirror" >"$root.log" 2>&1 || {
        cat "$root.log" >&2
        exit 1
    }
    rm -f "$root.log"
    # The service user must be able to enter the root, as on a real host.
    chmod 0755 "$root"
fi
fail() { echo "check-deb: $*" >&2; exit 1; }
inside() { chroot "$root" /usr/bin/env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive LC_ALL=C "$@"; }
