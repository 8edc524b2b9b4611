"""What an operator does in every test of the playbooks."""

import json
import re
import shutil
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from clerk import PASSWORD
from hosts import Host, Network, wait_until

TOPOLOGY = """\
name = "region-42"
packages = "/srv/old"
nodes = [
  { id = 1, host = "n1.okno.mfc.example" },
  { id = 2, host = "n2.okno.mfc.example" },
  { id = 3, host = "n3.okno.mfc.example" },
]
ssh.user = "deploy"

[pages]
domain = "okno.mfc.example"
balancers = ["192.0.2.5"]

[backup]
target = "/mnt/backup"
"""
OKNOCTL = "oknoctl --config okno-deploy/oknoctl.toml"
PLAYBOOK = "ansible-playbook -i okno-deploy/inventory.json /usr/share/okno/ansible"


class Story:
    def __init__(self, network: Network) -> None:
        self.network = network
        self.hosts = network.hosts
        (self.operator,) = network.boot("operator")
        self.topology = self.operator.root / "root/topology.toml"
        shutil.copy(Path(__file__).with_name("clerk.py"), self.operator.root / "root")

    def edit(self, old: str, new: str) -> None:
        text = self.topology.read_text()
        assert old in text, f"the topology lacks {old}"
        self.topology.write_text(text.replace(old, new, 1))

    def render(self) -> None:
        self.operator.sh("oknoctl deploy render")

    def play(self, arguments: str) -> int:
        """Runs a playbook, and returns the number of tasks that changed something."""
        return sum(map(int, re.findall(r"changed=(\d+)", self.operator.sh(f"{PLAYBOOK}/{arguments}"))))

    def refuse(self, script: str, *messages: str) -> None:
        done = self.operator.attempt(script)
        assert done.returncode != 0 and all(text in done.stdout for text in messages), f"{script}: {done.stdout[-6000:]}"

    def process_ids(self, *names: str) -> list[str]:
        return [self.hosts[name].sh("systemctl show --property MainPID --value okno") for name in names]

    def members(self) -> list[int]:
        return [int(one["node_id"]) for one in json.loads(self.operator.sh(f"{OKNOCTL} -o json member list"))["members"]]

    def expect_healthy(self, *checks: str) -> None:
        """Waits until `oknoctl doctor` finds these parts present and well."""
        deadline = time.monotonic() + 180
        while True:
            report = json.loads(self.operator.sh(f"{OKNOCTL} -o json doctor 2>/dev/null || true"))
            if set(checks) <= {check["name"] for check in report["checks"] if check["state"] == "ok"}:
                return
            assert time.monotonic() < deadline, report
            time.sleep(2)

    def wait_for_standby(self, host: Host, options: str = "") -> None:
        status = f"runuser -u okno -- oknoctl standby status --target /mnt/backup {options}"
        wait_until("the standby", lambda: host.attempt(status).returncode == 0)

    def sign_in(self) -> None:
        self.operator.sh(f"python3 clerk.py sign-in '{PASSWORD}'")

    @contextmanager
    def load(self, client: str = "oknoctl") -> Iterator[None]:
        self.operator.sh("rm -f stop")
        process = subprocess.Popen(self.operator.command(f"python3 clerk.py load stop {client}"), stdout=subprocess.PIPE)
        try:
            yield
        finally:
            self.operator.sh("touch stop")
            output = process.communicate()[0]
        result = json.loads(output)
        print(f"  load: {result}", flush=True)
        assert not result["failures"] and not result["lost"] and min(result[kind] for kind in ("writes", "reads", "pages")) > 10

    def add_clerk(self) -> None:
        self.operator.sh(f"{OKNOCTL} directory office put sosnovaya --name Сосновая --time-zone Asia/Novokuznetsk")
        account = self.operator.sh(f"{OKNOCTL} -o json account add lipova --name 'Липова Вера' --offices sosnovaya")
        self.operator.sh(f"python3 clerk.py sign-in {json.loads(account)['password']}")
