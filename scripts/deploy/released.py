"""A cluster that was installed by hand from the package and the manual of release 8841e53, and its upgrade."""

import shutil
from collections.abc import Callable

from hosts import wait_until
from story import OKNOCTL, TOPOLOGY, Story

NODES = ("n1", "n2", "n3")
CLUSTER = "0198c0de-0000-7000-8000-000000000001"
FOUNDERS = ",".join(f"{name[1]}={name}.okno.mfc.example:7401" for name in NODES)
SETTINGS = """\
[cluster]
name = "region-42"
id = "{cluster}"

[node]
id = {id}
data_dir = "/var/lib/okno"

[clients]
listen = "0.0.0.0:7400"
advertise = "n{id}.okno.mfc.example:7400"
[clients.tls]
ca = "/etc/okno/tls/clients-ca.pem"
certificate = "/etc/okno/tls/server.pem"
key = "/etc/okno/tls/server.key"
revocation_lists = ["/etc/okno/tls/clients.crl"]

[peers]
listen = "0.0.0.0:7401"
[peers.tls]
ca = "/etc/okno/tls/peers-ca.pem"
certificate = "/etc/okno/tls/peer.pem"
key = "/etc/okno/tls/peer.key"
revocation_lists = ["/etc/okno/tls/peers.crl"]

[web]
listen = "0.0.0.0:8443"
certificate = "/etc/okno/tls/pages.pem"
key = "/etc/okno/tls/pages.pem"
addresses = ["https://okno.mfc.example", "https://n{id}.okno.mfc.example:8443"]
domain = "okno.mfc.example"

[backup]
target = "/mnt/backup"
recipients = ["{recipient}"]
"""


class Released(Story):
    def steps(self) -> list[Callable[[], None]]:
        return [self.install_by_hand, self.upgrade, self.roll_back, self.finish]

    def install_by_hand(self) -> None:
        self.network.boot(*NODES, "balancer")
        home = self.operator.root / "root"
        self.operator.sh("cp /srv/old/okno_*.deb okno.deb && apt-get install -y ./okno.deb")
        # The load keeps calling with the released client.
        self.operator.sh("cp /usr/bin/oknoctl released-oknoctl")
        self.operator.sh("okno certificates init --cluster region-42 && okno certificates caller admin/petrov")
        for name in NODES:
            self.operator.sh(f"okno certificates node {name[1]} {name}.okno.mfc.example")

        # The topology is rendered this early only because it supplies the pages' certificates, the backups' key and the balancer.
        self.operator.sh("apt-get install -y --allow-downgrades /srv/new/debian/okno_*.deb")
        existing = f'id = "{CLUSTER}"\nfounders = "{FOUNDERS}"\nauthorities = "okno-certificates"\ncallers = ["admin/petrov"]\n'
        self.topology.write_text(existing + TOPOLOGY)
        self.render()
        recipient = self.operator.sh("grep -o 'age1[0-9a-z]*' okno-deploy/rendered/hosts/node-1/etc/okno/okno.toml")

        for name in NODES:
            host = self.hosts[name]
            shutil.copy(home / "okno.deb", host.root / "root")
            shutil.copytree(home / "okno-certificates/nodes" / name[1], host.root / "root/tls")
            pages = home / f"okno-deploy/rendered/hosts/node-{name[1]}/etc/okno/tls/pages-with-key.pem"
            shutil.copy(pages, host.root / "root/tls/pages.pem")
            host.sh("apt-get install -y ./okno.deb && install -o root -g okno -m 0640 tls/* /etc/okno/tls/")
            (host.root / "etc/okno/okno.toml").write_text(SETTINGS.format(cluster=CLUSTER, id=name[1], recipient=recipient))
            host.sh("chown okno: /mnt/backup && runuser -u okno -- oknoctl backup init --target /mnt/backup")
            host.sh(f"runuser -u okno -- okno init --config /etc/okno/okno.toml --members {FOUNDERS} && systemctl start okno")
        wait_until("the released cluster", lambda: self.operator.attempt(f"{OKNOCTL} health").returncode == 0)
        self.play("install.yml --limit okno_balancers")
        self.add_clerk()

    def change_packages(self, old: str, new: str) -> None:
        before = self.running_versions()
        self.edit(old, new)
        self.render()
        with self.load("./released-oknoctl"):
            self.play("upgrade.yml")
        after = self.running_versions()
        assert len(after) == 1 and after != before, after
        print(f"  from {before} to {after}", flush=True)

    def running_versions(self) -> set[str]:
        pids = zip(NODES, self.process_ids(*NODES), strict=True)
        return {self.hosts[name].sh(f"/proc/{pid}/exe --version") for name, pid in pids}

    def upgrade(self) -> None:
        by_hand = self.hosts["n1"].sh("cat /etc/okno/okno.toml")
        self.change_packages("/srv/old", "/srv/new")
        assert self.hosts["n1"].sh("cat /etc/okno/okno.toml.by-hand") == by_hand

    def roll_back(self) -> None:
        self.change_packages("/srv/new", "/srv/old")

    def finish(self) -> None:
        self.change_packages("/srv/old", "/srv/new")
        self.operator.sh(f"{OKNOCTL} --yes level raise")
        self.sign_in()
        self.expect_healthy("members", "certificates", "backups")
