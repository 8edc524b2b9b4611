#!/usr/bin/env python3
"""Runs a region's life through the playbooks: install, upgrade under load, grow, drill, renew, replace a node, lose the site.

The hosts are containers with systemd and sshd in a network namespace of their own. This needs root, debootstrap,
systemd-nspawn, promtool and a Debian mirror. OLD and NEW are output folders of scripts/package.py, with both formats.
"""

import argparse
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from hosts import Network, prepare_root, run, wait_until
from released import Released
from restore import Restore
from story import OKNOCTL, PLAYBOOK, TOPOLOGY, Story

REST = """
[settings]
encryption.trusted = ["/"]

[signer]
files = "signer"
keys.system = { key = "system.key", certificate = "system.pem" }

[connectors.smev]
smev = { url = "http://smev.mfc.example:7500/smev/v1.3/ws", certificates = ["smev.pem"] }
kinds.without_schemas = true

[connectors.mail]
smtp = { host = "smtp.mfc.example", from = "mfc@mfc.example" }

[[offices]]
code = "sosnovaya"
host = "sosnovaya.office.example"

[standby]
nodes = [{ id = 11, host = "n11.okno.mfc.example" }]
"""
# An .rpm host is Debian without its mark, with a package that tells rpm what the system has.
BECOME_RPM_HOST = """set -e
apt-get update -qq; apt-get install -y -qq libengine-gost-openssl; rm /etc/debian_version
printf 'Name: system\\nVersion: 1\\nRelease: 1\\nSummary: s\\nLicense: MIT\\nBuildArch: noarch\\n' >system.spec
sed '/^rpmlib/d; /^config/d; s/^/Provides: /' requires >>system.spec
printf '%%description\\n%%files\\n' >>system.spec
rpmbuild -bb system.spec; rpm -i rpmbuild/RPMS/noarch/system-*.rpm
"""


class Life(Story):
    """The playbooks install the region themselves."""

    def steps(self) -> list[Callable[[], None]]:
        return [self.install, self.upgrade, self.grow, self.drill, self.renew, self.replace, self.lose_the_site]

    def install(self) -> None:
        n1, n2, n3, _ = self.network.boot("n1", "n2", "n3", "balancer")
        (n3.root / "root/requires").write_text(self.operator.sh("rpm -qpR /srv/old/rpm/okno-[0-9]* /srv/new/rpm/okno-[0-9]*") + "\n")
        n3.sh(BECOME_RPM_HOST)

        began = time.monotonic()
        self.operator.sh("apt-get install -y /srv/new/debian/okno_*.deb")
        self.topology.write_text(TOPOLOGY.replace("balancers", "balansers"))
        self.refuse("oknoctl deploy render", "topology.toml:12:", "did you mean `balancers`?")
        self.topology.write_text(TOPOLOGY)
        self.render()

        n2.sh("systemctl stop ssh")
        self.refuse(f"{PLAYBOOK}/install.yml", "node-2 cannot be reached", "Nothing was changed")
        assert not (n1.root / "usr/bin/okno").exists()
        n2.sh("systemctl start ssh")

        self.operator.sh(f"systemd-run --unit first --same-dir --uid 0 --setenv LC_ALL=C.UTF-8 {PLAYBOOK}/install.yml")

        def has_begun() -> bool:
            assert self.operator.attempt("systemctl is-active first").returncode == 0, self.operator.sh("journalctl -u first -o cat")
            return (n1.root / "var/lib/okno/identity").exists()

        wait_until("the first node's data", has_begun)
        self.operator.sh("systemctl kill --signal KILL first")
        self.play("install.yml")

        self.add_clerk()
        print(f"  from packages to a sign-in, with a typo, a lost host and an interruption: {time.monotonic() - began:.0f} s")

        assert self.play("install.yml") == 0, "a second run changed something"
        for host in (n1, n3):
            assert host.sh("stat -c '%a %U:%G' /etc/okno/tls/peer-with-key.pem") == "640 root:okno"

    def upgrade(self) -> None:
        nodes = ("n1", "n2", "n3")
        self.edit("/srv/old", "/srv/new")
        self.refuse(f"{PLAYBOOK}/upgrade.yml", "Run `oknoctl deploy render` first")
        self.render()
        old = self.hosts["n2"].sh("okno --version; sha256sum /usr/bin/okno")
        with self.load():
            before = self.process_ids(*nodes)
            fault = self.hosts["n1"].root / "etc/systemd/system/okno.service.d/fault.conf"
            fault.parent.mkdir()
            fault.write_text("[Service]\nExecStartPre=/bin/false\n")
            self.hosts["n1"].sh("systemctl daemon-reload")
            self.refuse(f"{PLAYBOOK}/upgrade.yml", "is not healthy, so no further host was touched")
            self.refuse(f"{PLAYBOOK}/upgrade.yml --limit node-2", "another node is not ready")
            assert self.process_ids("n2", "n3") == before[1:]
            assert self.hosts["n2"].sh("okno --version; sha256sum /usr/bin/okno") == old

            fault.unlink()
            self.hosts["n1"].sh("systemctl daemon-reload")
            self.play("upgrade.yml")
        new = self.operator.sh("sha256sum </usr/bin/okno")
        for name, pid in zip(nodes, self.process_ids(*nodes), strict=True):
            assert pid not in before and self.hosts[name].sh(f"sha256sum </proc/{pid}/exe") == new, name
        print(f"  from {old.splitlines()[0]} to {self.operator.sh('okno --version')}")
        assert self.play("upgrade.yml") == 0, "a second run changed something"
        self.operator.sh(f"{OKNOCTL} --yes level raise")

    def grow(self) -> None:
        standby, office = self.network.boot("n11", "office")
        self.operator.sh(
            "apt-get update -qq && apt-get install -y libengine-gost-openssl && okno-signer trial --dir trial"
            " && mkdir -p files signer/trusted signer/lists && cp trial/system.* signer && cp trial/smev.pem files"
            " && cp trial/ca.pem signer/trusted && cp trial/crl.pem signer/lists"
        )
        self.edit("ssh.user", 'files = "files"\nssh.user')
        self.edit("balancers", 'public = "status.mfc.example"\nbalancers')
        good = self.topology.read_text() + REST
        self.topology.write_text(good.replace("from =", "form ="))
        self.refuse("oknoctl deploy check", "connectors.mail.smtp.form", "did you mean `from`?")

        # Only the host can tell that this folder is missing.
        self.topology.write_text(good.replace("[settings]", '[settings]\nsecurity.archive = "/mnt/archive"'))
        self.render()
        before = self.process_ids("n1", "n2", "n3")
        self.refuse(f"{PLAYBOOK}/install.yml", "refuses its settings", "/mnt/archive")
        self.refuse(f"{PLAYBOOK}/upgrade.yml --limit node-1", "refuses its settings", "may not survive a restart")
        assert self.process_ids("n1", "n2", "n3") == before
        assert "/mnt/archive" not in self.hosts["n1"].sh("cat /etc/okno/okno.toml")

        self.topology.write_text(good)
        self.render()
        with self.load():
            self.play("install.yml")
        assert self.hosts["n1"].attempt("runuser -u okno -- cat /etc/okno-signer/system.key").returncode != 0
        assert json.loads(office.sh("okno-office status"))["ready"]
        assert self.operator.sh("stat -c %a okno-deploy/recovery-code-sosnovaya.txt") == "600"
        self.operator.sh("curl -fsS --cacert okno-deploy/state/pages/ca.pem https://status.mfc.example:9443/status")
        self.operator.sh(f"{OKNOCTL} channel install /usr/share/okno/notices/mail-channel.toml")
        wait_until("a connector to attach", lambda: "mail-1" in self.operator.sh(f"{OKNOCTL} channel show mail"))
        self.wait_for_standby(standby)
        self.expect_healthy("members", "certificates", "backups", "standby", "signers", "offices", "security")
        self.check_prometheus()

    def check_prometheus(self) -> None:
        rendered = self.operator.root / "root/okno-deploy/rendered"
        with tempfile.TemporaryDirectory() as folder:
            shutil.copy(rendered / "prometheus-targets.json", folder)
            config = Path(folder, "prometheus.yml")
            config.write_text((rendered / "prometheus.yml").read_text().replace("/usr/", f"{self.operator.root}/usr/"))
            run("promtool", "check", "config", config)
        targets = [target for group in json.loads((rendered / "prometheus-targets.json").read_text()) for target in group["targets"]]
        assert len(targets) == 5
        for target in targets:
            assert "okno_" in self.operator.sh(f"curl -fsS http://{target}/metrics"), target

    def drill(self) -> None:
        """Runs the live drills through the rendered inventory, with the hosts' real ssh, sudo, systemd and firewall."""
        live = "okno-chaos live --context okno-deploy/oknoctl.toml --inventory okno-deploy/inventory.json --yes region-42"
        live += " --hold 5s --max-downtime 1m"
        nodes = [self.hosts[name] for name in ("n1", "n2", "n3")]

        def is_isolated() -> bool:
            return any("OKNO-DRILL" in host.sh("iptables -S OUTPUT") for host in nodes)

        def assert_undone() -> None:
            assert not is_isolated()
            assert all(host.attempt("systemctl is-active okno-drill-undo.timer").returncode != 0 for host in nodes)

        self.operator.sh(f"{live} stop-one-node kill-leader pause-leader isolate-leader --report drills")
        for report in json.loads(self.operator.sh("cat drills/report.json")):
            print(f"  {report['name']}: down {report['downtime_ms']} ms, lost {report['lost']} of {report['acknowledged']}", flush=True)
        assert_undone()

        for host in nodes:
            host.sh("cp -p /etc/okno/okno.toml . && echo '[mistake]' >>/etc/okno/okno.toml")
        self.refuse(f"{live} kill-leader", "the drill does not begin", "mistake")
        for host in nodes:
            host.sh("cp -p okno.toml /etc/okno")

        # Once the file `lost` exists, the drill cannot reach the host, whose timer must undo the fault.
        command = self.operator.command(f"{live} isolate-follower --verify-within 10s --ssh 'test ! -e lost && ssh' --report drills")
        with subprocess.Popen(command, stdin=subprocess.DEVNULL) as drill:
            wait_until("the isolation", is_isolated)
            self.operator.sh("touch lost")
        (report,) = json.loads(self.operator.sh("cat drills/report.json"))
        assert drill.returncode == 1 and "The undo command failed" in report["explanation"] and report["redundancy_ms"], report
        assert_undone()

    def renew(self) -> None:
        def serial(address: str) -> str:
            return self.operator.sh(f"openssl s_client -connect {address} </dev/null 2>/dev/null | openssl x509 -noout -serial")

        listeners = ["n1:7400", "n3:7401", "n2:8443", "balancer:443", "office:8443"]
        serials = {address: serial(address) for address in listeners}
        before = self.process_ids("n1", "n2", "n3")
        self.operator.sh("oknoctl deploy renew --within 400d")
        self.hosts["office"].sh("ip link set host0 down")
        self.operator.sh("rm -rf .ansible/cp")
        self.refuse(f"{PLAYBOOK}/renew.yml", "still have their old certificates and revocation lists: office-sosnovaya.")
        self.hosts["office"].sh("ip link set host0 up")
        self.operator.sh("cp okno-deploy/rendered/okno-renew.* /etc/systemd/system && systemctl enable --now okno-renew.timer")
        self.operator.sh("systemctl start okno-renew.service || { journalctl -u okno-renew -o cat; false; }")
        wait_until("the new certificates", lambda: all(serial(address) != old for address, old in serials.items()))
        assert self.process_ids("n1", "n2", "n3") == before
        self.sign_in()

    def replace(self) -> None:
        self.network.boot("n4")
        self.operator.sh("mkdir -p again && cp -r topology.toml files signer again && cd again && oknoctl deploy render")
        self.refuse(f"cd again && {PLAYBOOK}/install.yml", "holds data that does not belong to node-1")
        self.hosts["n3"].sh("systemctl stop okno && rm -r /var/lib/okno/*")
        self.refuse(f"{PLAYBOOK}/install.yml", "a node id cannot outlive its data")
        self.hosts["n3"].switch_off()

        self.edit('id = 3, host = "n3', 'id = 4, host = "n4')
        self.render()
        self.refuse(f"{PLAYBOOK}/replace.yml", "-e old=ID -e new=ID")
        with self.load():
            self.play("replace.yml -e old=3 -e new=4")
        assert self.members() == [1, 2, 4]
        for name in ("n1", "n11", "balancer", "office"):
            assert self.hosts[name].attempt("grep -rs n3.okno /etc/okno /etc/okno-office /etc/haproxy").stdout == "", name
        assert "Serial Number" in self.hosts["n4"].sh("openssl crl -noout -text -in /etc/okno/tls/peers.crl")
        self.expect_healthy("members", "certificates", "backups", "standby", "signers", "offices")

    def lose_the_site(self) -> None:
        standby = self.hosts["n11"]
        self.wait_for_standby(standby)
        for name in ("n1", "n2", "n4"):
            self.hosts[name].sh("systemctl stop okno")
        standby.sh("runuser -u okno -- oknoctl --yes standby promote --target /mnt/backup")
        alive = "curl -fs --cacert okno-deploy/state/pages/ca.pem https://okno.mfc.example/alive"
        wait_until("the balancer to find the new site", lambda: self.operator.attempt(alive).returncode == 0)
        self.sign_in()

        done = self.operator.attempt(f"{PLAYBOOK}/install.yml")
        promoted = re.search(r'The standby was promoted.*?id = \\"([-0-9a-f]+)', done.stdout)
        assert done.returncode != 0 and promoted, done.stdout[-6000:]
        text = self.topology.read_text()
        text = re.sub(r"nodes = \[\n.*?\n\]", 'nodes = [{ id = 11, host = "n11.okno.mfc.example" }]', text, flags=re.DOTALL)
        text = text[: text.index("[standby]")] + '[standby]\nnodes = [{ id = 1, host = "n1.okno.mfc.example" }]\n'
        self.topology.write_text(f'id = "{promoted[1]}"\n{text}')
        self.render()
        self.refuse(f"{PLAYBOOK}/install.yml", "empty its data directory")
        self.hosts["n1"].sh("rm -r /var/lib/okno/*")
        self.play("install.yml")
        assert self.members() == [11]
        follows = "curl -fs http://127.0.0.1:7402/metrics | grep '^okno_standby_index [1-9]'"
        wait_until("the old site to follow the new one", lambda: self.hosts["n1"].attempt(follows).returncode == 0)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", type=Path, help="the packages that are installed first")
    parser.add_argument("new", type=Path, help="the packages of the upgrade and of the operator's host")
    parser.add_argument("--root", type=Path, required=True, help="the hosts' shared root; it is made once")
    parser.add_argument("--released", action="store_true", help="OLD holds the .deb of a release: install it by hand, and upgrade it")
    parser.add_argument("--restore", action="store_true", help="install NEW, and restore it from its backups")
    parser.add_argument("--isolated", action="store_true", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if not arguments.isolated:
        prepare_root(arguments.root, os.environ.get("MIRROR", "http://deb.debian.org/debian"))
        os.execvp("unshare", ["unshare", "--net", "--mount", sys.executable, "-B", *sys.argv, "--isolated"])
    with tempfile.TemporaryDirectory(prefix="okno-check.") as work:
        network = Network(arguments.root.resolve(), Path(work), {"old": arguments.old.resolve(), "new": arguments.new.resolve()})
        try:
            story = Released(network) if arguments.released else Restore(network) if arguments.restore else Life(network)
            for step in story.steps():
                began = time.monotonic()
                step()
                print(f"check-deploy: {step.__name__} passed in {time.monotonic() - began:.0f} s", flush=True)
        finally:
            network.close()


if __name__ == "__main__":
    main()
