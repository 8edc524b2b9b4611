"""Hosts for the test of the playbooks: containers with systemd and sshd, on one bridge without a way out.

Every host is an overlay of one Debian root. The caller must be in its own network and mount namespaces.
"""

import hashlib
import os
import shutil
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

ADDRESSES = {
    "operator": "192.0.2.2",
    "balancer": "192.0.2.5",
    "n1": "192.0.2.11",
    "n2": "192.0.2.12",
    "n3": "192.0.2.13",
    "n4": "192.0.2.14",
    "n11": "192.0.2.21",
    "office": "192.0.2.30",
}
NAMES = {
    "balancer": "okno.mfc.example status.mfc.example",
    "office": "sosnovaya.office.example",
    "operator": "smtp.mfc.example smev.mfc.example",
}
# The root has Okno's dependencies and the test's tools. The playbooks must install the others from the local mirror.
INSTALLED = ["systemd", "systemd-sysv", "dbus", "openssh-server", "openssh-client", "sudo", "python3", "ansible-core", "iproute2"]
INSTALLED += ["curl", "rpm", "dnf", "ca-certificates", "libssl3", "poppler-utils", "qpdf", "libvips-tools", "libtiff-tools"]
INSTALLED += ["libxml2-utils"]
INSTALLED += ["netpbm", "fonts-dejavu-core", "iptables"]
MIRRORED = ["haproxy", "libengine-gost-openssl"]
ENVIRONMENT = ["/usr/bin/env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL=C.UTF-8", "HOME=/root"]
# By default Ansible polls its workers a thousand times a second, which takes a core from the hosts. It also has SSH
# compress, which takes a minute for a package of development programs.
ANSIBLE_CONFIG = """\
[defaults]
internal_poll_interval = 0.05
[ssh_connection]
ssh_args = -o ControlMaster=auto -o ControlPersist=600s
"""


def run(*command: str | Path) -> str:
    done = subprocess.run(command, capture_output=True, text=True, stdin=subprocess.DEVNULL, check=False)
    assert done.returncode == 0, f"{command}: {done.stdout[-2000:]}{done.stderr[-2000:]}"
    return done.stdout


def wait_until(what: str, condition: Callable[[], object], seconds: int = 600) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < deadline, f"still waiting for {what}"
        time.sleep(0.5)


def prepare_root(root: Path, mirror: str) -> None:
    """Makes the root that all hosts share, unless it is complete. This is the only step that uses the network."""
    if (root / "srv/mirror/Packages").exists():
        return
    if not (root / "etc/debian_version").exists():
        run("debootstrap", "--variant=minbase", "bookworm", root, mirror)
    root.chmod(0o755)
    inside: list[str | Path] = ["chroot", root, *ENVIRONMENT, "DEBIAN_FRONTEND=noninteractive"]
    policy = root / "usr/sbin/policy-rc.d"
    policy.write_text("#!/bin/sh\nexit 101\n")
    policy.chmod(0o755)
    run(*inside, "apt-get", "install", "-y", "--no-install-recommends", *INSTALLED)
    run(*inside, "apt-get", "clean")
    run(*inside, "apt-get", "install", "-y", "--download-only", *MIRRORED)
    policy.unlink()

    # The playbooks log in as an ordinary user, with sudo.
    run(*inside, "useradd", "--create-home", "--password", "*", "deploy")
    run(*inside, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", "/root/.ssh/id_ed25519")
    (root / "root/.ssh/config").write_text("StrictHostKeyChecking accept-new\n")
    (root / "home/deploy/.ssh").mkdir()
    shutil.copy(root / "root/.ssh/id_ed25519.pub", root / "home/deploy/.ssh/authorized_keys")
    (root / "etc/sudoers.d/deploy").write_text("deploy ALL=(ALL) NOPASSWD: ALL\n")

    lines = [f"{address} {name} {NAMES.get(name, f'{name}.okno.mfc.example')}\n" for name, address in ADDRESSES.items()]
    (root / "etc/hosts").write_text("127.0.0.1 localhost\n" + "".join(lines))
    (root / "etc/nsswitch.conf").write_text("passwd: files\ngroup: files\nshadow: files\nhosts: files\n")
    (root / "root/.ansible.cfg").write_text(ANSIBLE_CONFIG)
    (root / "etc/machine-id").write_text("")
    (root / "etc/dnf/vars").mkdir(parents=True, exist_ok=True)
    (root / "etc/dnf/vars/releasever").write_text("12\n")
    shutil.rmtree(root / "etc/systemd/system/timers.target.wants", ignore_errors=True)
    shutil.rmtree(root / "var/lib/apt/lists")
    (root / "etc/apt/sources.list").write_text("deb [trusted=yes] file:/srv/mirror ./\n")
    (root / "srv/mirror").mkdir()
    index = ""
    for package in sorted((root / "var/cache/apt/archives").glob("*.deb")):
        content = package.read_bytes()
        name = package.name.replace("%", "_")
        index += run("dpkg-deb", "--field", package)
        index += f"Filename: ./{name}\nSize: {len(content)}\nSHA256: {hashlib.sha256(content).hexdigest()}\n\n"
        package.rename(root / "srv/mirror" / name)
    (root / "srv/mirror/Packages").write_text(index)


def own_cgroups() -> list[Path]:
    """Returns this process's control groups in the hierarchies that systemd manages."""
    base = Path("/sys/fs/cgroup")
    unified = base if (base / "cgroup.controllers").exists() else base / "unified"
    mounts = {"": unified, "name=systemd": base / "systemd"}
    entries = [line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines()]
    return [mounts[name] / path.lstrip("/") for _, name, path in entries if name in mounts and mounts[name].exists()]


class Host:
    """A running container. `root` is its file system as the test sees it."""

    def __init__(self, name: str, base: Path, work: Path, binds: list[str]) -> None:
        self.name = name
        self.root = work / name / "root"
        for folder in ("root", "upper", "work"):
            (work / name / folder).mkdir(parents=True)
        layers = f"lowerdir={base},upperdir={work / name}/upper,workdir={work / name}/work"
        run("mount", "-t", "overlay", "overlay", "-o", layers, self.root)
        (self.root / "etc/hostname").write_text(f"{name}\n")
        self.cgroups = [parent / f"okno-check-{os.getpid()}-{name}" for parent in own_cgroups()]
        for cgroup in self.cgroups:
            cgroup.mkdir()
        enter = "".join(f"echo $$ >'{cgroup}/cgroup.procs'; " for cgroup in self.cgroups)
        options = ["--quiet", "--boot", "--register=no", "--keep-unit", "--console=passive", "--link-journal=no"]
        options += ["--resolv-conf=off", "--network-bridge=br0", f"--machine={name}", f"--directory={self.root}"]
        options += ["--system-call-filter=landlock_create_ruleset landlock_add_rule landlock_restrict_self", *binds]
        self.log = work / name / "nspawn.log"
        with self.log.open("w") as log:
            command = ["sh", "-c", enter + 'exec systemd-nspawn "$@"', "sh", *options]
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.init = 0

    def wait_for_boot(self) -> None:
        def has_booted() -> bool:
            assert self.process.poll() is None, f"{self.name} did not boot: {self.log.read_text()}"
            pid = self.process.pid
            for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split():
                if Path(f"/proc/{child}/root/run/systemd/private").exists() and self.is_systemd(child):
                    self.init = int(child)
            return self.init != 0 and self.attempt("systemctl is-active ssh").returncode == 0

        wait_until(f"{self.name} to boot", has_booted)
        self.sh(f"ip address add {ADDRESSES[self.name]}/24 dev host0 && ip link set host0 up")

    @staticmethod
    def is_systemd(pid: str) -> bool:
        return Path(f"/proc/{pid}/comm").read_text() == "systemd\n"

    def command(self, script: str) -> list[str]:
        return ["nsenter", f"--target={self.init}", "--all", *ENVIRONMENT, "sh", "-c", f"cd /root && {script}"]

    def attempt(self, script: str) -> "subprocess.CompletedProcess[str]":
        """Runs a shell script on the host. Its `stdout` has both outputs."""
        return subprocess.run(
            self.command(script), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False
        )

    def sh(self, script: str) -> str:
        done = self.attempt(script)
        assert done.returncode == 0, f"{self.name}: {script}: exit code {done.returncode}\n{done.stdout[-6000:]}"
        return done.stdout.strip()

    def switch_off(self) -> None:
        """Ends the host at once, as a power cut does."""
        if self.process.poll() is None:
            if self.init:
                os.kill(self.init, signal.SIGKILL)
            else:
                self.process.terminate()
            self.process.wait()
        for cgroup in self.cgroups:
            for folder, _, _ in os.walk(cgroup, topdown=False):
                os.rmdir(folder)


class Network:
    """All hosts, which share one backup folder. The operator's host also sees the folders `packages`."""

    def __init__(self, base: Path, work: Path, packages: dict[str, Path]) -> None:
        self.base, self.work, self.packages = base, work, packages
        self.hosts: dict[str, Host] = {}
        # systemd-nspawn keeps its locks there.
        run("mount", "-t", "tmpfs", "tmpfs", "/run")
        (work / "backup").mkdir()
        run("mount", "-t", "tmpfs", "-o", "mode=0755", "tmpfs", work / "backup")
        run("ip", "link", "add", "name", "br0", "type", "bridge")
        run("ip", "link", "set", "dev", "br0", "up")

    def boot(self, *names: str) -> list[Host]:
        for name in names:
            binds = [f"--bind={self.work}/backup:/mnt/backup"]
            if name == "operator":
                binds += [f"--bind-ro={folder}:/srv/{label}" for label, folder in self.packages.items()]
            self.hosts[name] = Host(name, self.base, self.work, binds)
        for name in names:
            self.hosts[name].wait_for_boot()
        return [self.hosts[name] for name in names]

    def reinstall(self, *names: str) -> None:
        """Cuts the power of these hosts, and boots empty ones in their place."""
        for name in names:
            self.hosts[name].switch_off()
        for name in names:
            run("umount", self.hosts.pop(name).root)
            shutil.rmtree(self.work / name)
        # The kernel removes a container's link some time after its end.
        wait_until("the links to go", lambda: not any(f"vb-{name}@" in run("ip", "link") for name in names))
        self.boot(*names)

    def close(self) -> None:
        for host in self.hosts.values():
            host.switch_off()
            run("umount", host.root)
        run("umount", self.work / "backup")
