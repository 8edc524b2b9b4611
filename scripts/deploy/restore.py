"""Three restores with restore.yml: one that meets every obstacle, one under load, and one after the loss of the site."""

import base64
import fcntl
import json
import os
import re
import shlex
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from clerk import PASSWORD
from hosts import wait_until
from story import OKNOCTL, PLAYBOOK, TOPOLOGY, Story

NODES = ("n1", "n2", "n3")
RESTORE = f"{PLAYBOOK}/restore.yml"
UNTOUCHED = "No node was stopped and no data was changed"
STANDBY = '\n[standby]\nnodes = [{ id = 11, host = "n11.okno.mfc.example" }]\n'
# An `oknoctl` that answers as the cluster does while an office server runs an older program.
REFUSE_TO_RAISE = """#!/bin/sh
case "$*" in *"level raise") echo "office s: level 11" >&2; exit 3 ;; esac
exec /usr/bin/oknoctl.real "$@"
"""


@dataclass(frozen=True)
class Case:
    id: str
    scan: str


class Restore(Story):
    def steps(self) -> list[Callable[[], None]]:
        return [self.install, self.refuse_to_restore, self.restore_with_obstacles, self.restore_under_load, self.restore_a_lost_site]

    def ask(self, arguments: str) -> Any:
        return json.loads(self.operator.sh(f"{OKNOCTL} -o json {arguments} 2>/dev/null"))

    def open_case(self) -> Case:
        person = "--person 'Иванов Иван Примерович' --snils '112-233-445 95'"
        case = self.ask(f"case open --office sosnovaya --service mvd.no-criminal-record {person}")["case_id"]
        self.ask(f"case add-document {case} --kind application")
        self.operator.sh("pgmnoise 1000 1000 | pnmtopng >scan.png")
        scan = self.ask("file put --office sosnovaya scan.png")["id"]
        self.ask(f"scan add {case} 1 {scan}")
        return Case(case, scan)

    def metric(self, name: str, metric: str) -> int:
        return int(self.hosts[name].sh(f"curl -fs http://127.0.0.1:7402/metrics | sed -n 's/^{metric} //p'") or 0)

    def wait_for_archive(self) -> None:
        """Waits until the standby, which reads only the target, has all work and scans."""
        applied = max(self.metric(name, "okno_cluster_applied_index") for name in NODES)
        wait_until("the standby to have all work", lambda: self.metric("n11", "okno_standby_index") >= applied)
        wait_until("the scans' copies", lambda: all(list(self.target.glob(f"*/files/*/*/{case.scan}*")) for case in self.kept))

    def cluster(self) -> str:
        return self.hosts["n1"].sh("sed -n 's/^id = \"\\(.*\\)\"/\\1/p' /etc/okno/okno.toml")

    def restored_clusters(self) -> set[str]:
        return {file.name for file in self.target.glob("restored/*")}

    def add_damaged_segment(self, cluster: str) -> Path:
        """Makes the archive of a stopped cluster end with entries that nobody can read."""
        last = max((self.target / cluster / "archive").glob("*/*.seg.age"), key=lambda file: file.name.split("-")[1])
        _, end, rest = last.name.split("-")
        damaged = last.with_name(f"{int(end) + 1:020}-{int(end) + 5:020}-{rest}")
        damaged.write_bytes(last.read_bytes()[:-1])
        return damaged

    def holds_key(self, name: str) -> bool:
        return self.hosts[name].attempt("find /proc/[0-9]*/fd -lname '/dev/shm/tmp.*' 2>/dev/null").stdout != ""

    def expect_no_key(self) -> None:
        """Searches all that the nodes' hosts have written, and their logs, for the secret key in both of its forms."""
        text = self.operator.sh("cat okno-deploy/state/backup.key")
        forms = [*re.findall(r"AGE-SECRET-KEY-\w+", text), base64.b64encode(text.encode()).decode()]
        patterns = " ".join(f"-e {form}" for form in forms)
        for name in NODES:
            places = "/etc /home /root /run /tmp /var/tmp /var/log /var/lib/okno-deploy /var/lib/okno /dev/shm"
            search = f"grep -rlsF -D skip {patterns} {places}; journalctl -a -o export | grep -acF {patterns}"
            found = self.hosts[name].attempt(search).stdout
            assert found == "0\n" and not self.holds_key(name), f"{name} has the key: {found}"

    def expect_restored(self, former: str, dropped: list[Case]) -> None:
        cluster = self.cluster()
        assert cluster != former and self.topology.read_text().count(f'id = "{cluster}"') == 1
        assert self.members() == [1, 2, 3]
        for case in self.kept:
            assert case.scan in self.operator.sh(f"{OKNOCTL} -o json scan list {case.id}")
            assert self.operator.sh(f"rm -f got && {OKNOCTL} file get {case.scan} --out got >/dev/null && sha256sum <got").startswith(case.scan)
        for case in dropped:
            self.refuse(f"{OKNOCTL} case show {case.id}", "CASE_UNKNOWN")
        wait_until("every node's scans", lambda: not any(self.ask(f"--node {node} backup missing-files")["missing"] for node in (1, 2, 3)))
        assert "the level is raised" not in self.operator.sh(f"{OKNOCTL} --yes level raise")
        self.kept.append(self.open_case())
        self.wait_for_archive()
        assert cluster in self.hosts["n11"].sh("cat /var/lib/okno/standby.json")
        self.wait_for_standby(self.hosts["n11"], f"--of {cluster}")
        self.expect_healthy("members", "certificates", "backups", "standby")
        self.expect_green()
        self.expect_no_key()
        assert all(self.hosts[name].sh("systemctl is-enabled okno") == "enabled" for name in (*NODES, "n11"))

    def expect_green(self) -> None:
        deadline = time.monotonic() + 180
        while (done := self.operator.attempt(f"{OKNOCTL} doctor")).returncode != 0:
            assert time.monotonic() < deadline, done.stdout
            time.sleep(2)

    def answer(self, arguments: str, answer: str) -> tuple[int, str]:
        """Runs the playbook on a terminal, and answers its question."""
        log = self.operator.root / "root/terminal"
        log.write_text("")
        command = self.operator.command(f"script -qefc {shlex.quote(f'{RESTORE} {arguments}')} terminal")
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True, bufsize=1) as process:

            def has_answered() -> bool:
                _, asked, rest = log.read_text().partition("Type yes")
                if process.poll() is not None or "TASK" in rest:
                    return True
                # Ansible discards what is typed before it begins to read.
                if asked:
                    print(answer, file=process.stdin)
                return False

            wait_until("the question", has_answered)
            process.wait()
        assert log.read_text().count("Type yes") == 1, log.read_text()[-6000:]
        return process.returncode, log.read_text()

    def interrupt(self, arguments: str, task: str, is_ready: Callable[[], object] = lambda: True) -> None:
        """Kills the playbook as soon as it has begun `task`, and `is_ready` holds."""
        script = f"echo $$; exec {RESTORE} {arguments} 2>&1"
        command = self.operator.command(f"PYTHONUNBUFFERED=1 setsid --wait sh -c {shlex.quote(script)}")
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as process:
            assert process.stdout
            group, seen = int(process.stdout.readline()), ""
            for line in process.stdout:
                seen += line
                if f"TASK [{task}]" in line:
                    wait_until("the moment to interrupt", is_ready)
                    self.operator.sh(f"kill -KILL -{group}")
                    return
        raise AssertionError(f"the playbook never began {task}: {seen[-6000:]}")

    def install(self) -> None:
        self.network.boot(*NODES, "n11", "balancer")
        self.target = self.network.work / "backup"
        self.operator.sh("apt-get install -y /srv/new/debian/okno_*.deb")
        callers = 'callers = ["admin/petrov", "operator/sokolova"]\nsettings.encryption.trusted = ["/"]\n'
        self.topology.write_text(callers + TOPOLOGY.replace("/srv/old", "/srv/new") + STANDBY)
        self.render()
        self.play("install.yml")
        self.add_clerk()
        self.operator.sh(f"{OKNOCTL} --yes catalogue load")
        self.operator.sh(f"{OKNOCTL} directory person put sokolova --name 'Соколова Анна' --offices sosnovaya")
        self.operator.sh(f"{OKNOCTL} account add uvolen --name 'Уволенный Пётр' --offices sosnovaya")

        self.kept = [self.open_case()]
        self.operator.sh(f"{OKNOCTL} backup now")
        self.kept.append(self.open_case())
        self.wait_for_archive()
        self.moment = f"-e moment={datetime.now(UTC).isoformat()}"
        self.dropped = self.open_case()
        self.wait_for_archive()
        self.operator.sh(f"{OKNOCTL} --yes account close lipova && {OKNOCTL} --yes directory person remove uvolen")
        self.wait_for_archive()

    def refuse_to_restore(self) -> None:
        before = self.process_ids(*NODES, "n11"), self.topology.read_text()
        self.refuse(RESTORE, "-e moment=end")
        self.operator.sh("mkdir other && cp topology.toml other && cd other && oknoctl deploy render")
        self.refuse(f"{RESTORE} {self.moment} -e confirm=true -e identity=other/okno-deploy/state/backup.key", "key", UNTOUCHED)
        self.refuse(f"{RESTORE} {self.moment}", "was not confirmed")
        code, output = self.answer(self.moment, "no")
        assert code != 0 and f"Cluster {self.cluster()} is restored" in output and UNTOUCHED in output, output[-6000:]
        assert (self.process_ids(*NODES, "n11"), self.topology.read_text()) == before and not self.restored_clusters()
        self.expect_no_key()

    def restore_with_obstacles(self) -> None:
        former, n2 = self.cluster(), self.hosts["n2"]
        identities = {name: self.hosts[name].sh("stat -c %i /var/lib/okno/identity") for name in NODES}
        self.interrupt(f"{self.moment} -e confirm=true", "Fix the last entry")

        n2.sh("mount -t tmpfs tmpfs /mnt/backup")
        code, output = self.answer(self.moment, "yes")
        assert code != 0 and "fatal: [node-2]" in output and "To give the restore up" in output, output[-6000:]
        self.expect_no_key()
        self.refuse(f"{PLAYBOOK}/install.yml", "A restore is unfinished")
        n2.sh("umount /mnt/backup")

        # No later run has a confirmation, so none can begin a second restore.
        segment = self.add_damaged_segment(former)
        self.refuse(f"{RESTORE} {self.moment}", "The review is incomplete", "accept_incomplete")
        segment.unlink()

        result = next((self.hosts["n3"].root / "var/lib/okno").glob("restore-*/result"))
        result.write_text(json.dumps(json.loads(result.read_text()) | {"chain": "00"}))
        self.refuse(f"{RESTORE} {self.moment}", "The hosts have restored different data")
        assert identities == {name: self.hosts[name].sh("stat -c %i /var/lib/okno/identity") for name in NODES}
        result.unlink()

        # The lock holds the restore on one host until the playbook is dead.
        lock = os.open(self.hosts["n3"].root / "var/lib/okno", os.O_RDONLY)
        try:
            fcntl.flock(lock, fcntl.LOCK_EX)
            self.interrupt(self.moment, "Run oknoctl with the secret key", lambda: self.holds_key("n3"))
        finally:
            os.close(lock)
        wait_until("the restore to end by itself", lambda: not any(map(self.holds_key, NODES)))
        self.expect_no_key()

        for task in ("Put the restored data in its place", "Render it", "Wait for a leader", "Clear its data directory"):
            self.interrupt(self.moment, task)
        self.operator.sh(f"cd /usr/bin && mv oknoctl oknoctl.real && echo {shlex.quote(REFUSE_TO_RAISE)} >oknoctl && chmod +x oknoctl")
        output = self.operator.sh(f"{RESTORE} {self.moment}")
        self.operator.sh("mv /usr/bin/oknoctl.real /usr/bin/oknoctl")
        assert "The feature level is NOT raised" in output and "office s: level 11" in output, output[-6000:]
        self.refuse(f"{RESTORE} {self.moment} -e confirm=true", "This restore is complete")
        assert self.restored_clusters() == {self.cluster()}

        aside = f"/var/lib/okno/lost+found/okno-before-{self.cluster()}"
        assert output.count(f"rm -r {aside}") == 4 and "dropped.csv" in output, output[-6000:]
        assert former in self.hosts["n11"].sh(f"cat {aside}/standby.json")
        for name in NODES:
            assert self.hosts[name].sh(f"stat -c %i {aside}/identity") == identities[name]
            listed = self.hosts[name].sh("cat /var/lib/okno/dropped.csv")
            assert self.dropped.id in listed and not any(case.id in listed for case in self.kept), listed
        self.expect_restored(former, [self.dropped])
        assert "uvolen" not in self.operator.sh(f"{OKNOCTL} directory person show")
        assert self.operator.attempt(f"python3 clerk.py sign-in '{PASSWORD}'").returncode != 0, "a closed account works again"
        self.operator.sh(f"python3 clerk.py sign-in {self.ask('account add lipova')['password']}")

    def restore_under_load(self) -> None:
        """Restores to the end, which keeps every acknowledged write. One host has no room for its old data."""
        former, n3 = self.cluster(), self.hosts["n3"]
        n3.sh("truncate -s 15T /var/lib/okno/blobs/filler")
        self.refuse(f"{RESTORE} -e moment=end -e confirm=true", "no room for the restored data beside the old on node-3.", UNTOUCHED)

        put = f"{OKNOCTL} --deadline 5s directory person put load-$n --name 'Нагрузкина Анна' --offices sosnovaya"
        loop = f"for n in $(seq 2000); do [ ! -e stop ] && {put} >/dev/null 2>&1 || break; echo load-$n; sleep 0.2; done"
        with subprocess.Popen(self.operator.command(loop), stdout=subprocess.PIPE, text=True) as process:
            try:
                self.measure("running hosts", "-e moment=end -e delete_old_data=true -e verify_later=true -e skip_software=true")
            finally:
                self.operator.sh("touch stop")
            written = set(process.communicate()[0].split())
        lost = written - set(re.findall(r"load-\d+", self.operator.sh(f"{OKNOCTL} -o json directory person show")))
        assert len(written) > 10 and not lost, (len(written), lost)
        has_old_data = [(self.hosts[name].root / f"var/lib/okno/lost+found/okno-before-{self.cluster()}").exists() for name in NODES]
        assert has_old_data == [True, True, False]
        self.expect_restored(former, [self.dropped])

    def restore_a_lost_site(self) -> None:
        """Restores on hosts without Okno, from an archive whose end is damaged."""
        former = self.cluster()
        index = self.metric("n11", "okno_standby_index")
        late = self.open_case()
        self.wait_for_archive()
        self.network.reinstall(*NODES)
        self.operator.sh("rm -rf .ansible/cp")
        for name in NODES:
            self.hosts[name].sh("mkdir /srv/volume /var/lib/okno && mount --bind /srv/volume /var/lib/okno")
        self.add_damaged_segment(former)
        output = self.measure("empty hosts", f"-e moment={index} -e of={former} -e accept_loss=true -e accept_incomplete=true")
        assert "check who has access" in output, output[-6000:]
        self.expect_restored(former, [self.dropped, late])
        self.sign_in()
        assert self.play("install.yml") == 0, "the restore has left something for install.yml to do"

    def measure(self, what: str, arguments: str) -> str:
        began = time.monotonic()
        output = self.operator.sh(f"{RESTORE} -e confirm=true {arguments}")
        seconds = time.monotonic() - began
        database, scans = (int(self.hosts["n1"].sh(f"du -sb /var/lib/okno/{name} | cut -f 1")) / 1e6 for name in ("db", "blobs"))
        print(f"  restore.yml on three {what} and a standby: {seconds:.0f} s for {database:.1f} MB of data and {scans:.1f} MB of scans", flush=True)
        return output
