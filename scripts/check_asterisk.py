#!/usr/bin/env python3
"""Runs the shipped dial plan on a real Asterisk: check_asterisk.py ROOT

ROOT is a Debian root with Asterisk, which is created with debootstrap if it is missing. SUITE names its release (by
default bullseye; Debian 12 and 13 have no Asterisk) and MIRROR the mirror. The check needs root. It runs in new network
and process namespaces with nothing but loopback, where this script plays the trunk, the operator and the callers.
"""

import os
import re
import shutil
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parent.parent
SHIPPED = REPOSITORY / "ops/telephone"
# The unit tests of okno-phone check that it writes this call file and reads these outcomes.
SAMPLES = REPOSITORY / "node/connectors/sdk/tests/phone"
SAMPLE_NUMBER = "79000000001"
CALLER_ID = "+73842000000"
PEER = ("127.0.0.1", 5070)
DEADLINE_S = 120

MODULES = """res_timing_timerfd res_pjproject res_sorcery_config res_sorcery_memory res_sorcery_astdb res_pjsip
res_pjsip_pubsub res_pjsip_session res_pjsip_sdp_rtp res_pjsip_caller_id res_pjsip_endpoint_identifier_ip
res_rtp_asterisk chan_pjsip res_curl func_curl func_callerid func_channel func_cut func_env func_hangupcause func_strings
func_timeout func_uri app_dial app_playback app_read app_senddtmf bridge_simple codec_alaw format_sln pbx_config
pbx_spool"""

PJSIP = f"""[udp]
type=transport
protocol=udp
bind=127.0.0.1:5060
[peer]
type=aor
contact=sip:{PEER[0]}:{PEER[1]}
[nowhere]
type=aor
[endpoint](!)
type=endpoint
allow=!all,alaw
[trunk](endpoint)
aors=peer
[operator](endpoint)
aors=peer
[unregistered](endpoint)
aors=nowhere
"""

# Each extension is what one caller of the menu does. okno-phone does not run, so a lookup finds it away.
EXTENSIONS = """[globals]
[callers]
exten => silent,1,Wait(100)
exten => zero,1,Wait(3)
 same => n,SendDTMF(0)
 same => n,Wait(100)
exten => lookup,1,Wait(3)
 same => n,SendDTMF(1ww42000000017#ww123456)
 same => n,Wait(100)
#include extensions-okno.conf
"""
# A caller of the menu, and the seconds within which the operator must ring. Silence alone takes 14 s.
CALLERS = {"silent": 30, "zero": 10, "lookup": 18}


class Failure(Exception):
    """A check that did not hold."""


def wait_for(what: str, condition: Callable[[], object], seconds: int = DEADLINE_S) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            raise Failure(f"{what} did not happen within {seconds} s")
        time.sleep(0.1)


class Peer:
    """A SIP peer that is both the trunk and the operator's telephone."""

    def __init__(self) -> None:
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind(PEER)
        # What to do with a call to each number. Other calls are the operator's.
        self.behaviours: dict[str, str] = {}
        # The calling and the called number of each call.
        self.calls: set[tuple[str, str]] = set()
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self) -> None:
        while True:
            data, source = self.socket.recvfrom(65536)
            for response in self.respond(data.decode()):
                self.socket.sendto(response.encode(), source)

    def respond(self, request: str) -> list[str]:
        lines = request.split("\r\n")
        method = lines[0].split()[0]
        if method in ("BYE", "CANCEL"):
            return [response(lines, 200)]
        if method != "INVITE":
            return []
        called = user(lines[0])
        self.calls.add((user(next(line for line in lines if line.startswith("From:"))), called))
        behaviour = self.behaviours.get(called, "486")
        statuses = {"silent": [], "tries": [100], "rings": [100, 180], "answers": [180, 200]}.get(behaviour)
        return [response(lines, status) for status in ([100, int(behaviour)] if statuses is None else statuses)]


def user(line: str) -> str:
    found = re.search(r"sip:([^@>\s]*)@", line)
    return found[1] if found else ""


def response(request: list[str], status: int) -> str:
    headers = [line for line in request if line.startswith(("Via:", "From:", "To:", "Call-ID:", "CSeq:"))]
    headers = [f"{line};tag=peer" if line.startswith("To:") and "tag=" not in line else line for line in headers]
    body = ""
    if status == 200 and request[0].startswith("INVITE"):
        headers += [f"Contact: <sip:{PEER[0]}:{PEER[1]}>", "Content-Type: application/sdp"]
        body = "v=0\r\no=- 1 1 IN IP4 127.0.0.1\r\ns=-\r\nc=IN IP4 127.0.0.1\r\nt=0 0\r\nm=audio 5072 RTP/AVP 8\r\n"
    return "\r\n".join([f"SIP/2.0 {status} Status", *headers, f"Content-Length: {len(body)}", "", body])


class Check:
    def __init__(self, root: Path) -> None:
        self.root = root
        self.spool = root / "var/spool/asterisk"
        self.log = root / "asterisk.log"
        self.peer = Peer()

    def configure(self) -> None:
        etc = self.root / "etc/asterisk"
        sounds = self.root / "usr/share/asterisk/sounds/ru"
        for folder in [etc, *(self.spool / name for name in ("tmp", "outgoing", "outgoing_done"))]:
            shutil.rmtree(folder, ignore_errors=True)
            folder.mkdir(parents=True)
        files = {
            "asterisk.conf": "[directories]\nastspooldir=/var/spool/asterisk\nastdatadir=/usr/share/asterisk\n",
            "modules.conf": "[modules]\nautoload=no\n" + "".join(f"load={name}.so\n" for name in MODULES.split()),
            "logger.conf": "[logfiles]\nconsole=notice,warning,error,verbose\n",
            "pjsip.conf": PJSIP,
            "extensions.conf": EXTENSIONS,
            "extensions-okno.conf": (SHIPPED / "extensions-okno.conf").read_text(),
        }
        for name, text in files.items():
            (etc / name).write_text(text)
        # Asterisk resolves the host's name, and failing that a root server's, to find its own address.
        (self.root / "etc/hosts").write_text(f"127.0.0.1 localhost {socket.gethostname()}\n")
        (self.root / "etc/nsswitch.conf").write_text("passwd: files\ngroup: files\nhosts: files\n")
        prompts = re.findall(r"^(okno/\S+):", (SHIPPED / "prompts.txt").read_text(), re.MULTILINE)
        for name in [*prompts, *(f"digits/{digit}" for digit in range(10))]:
            path = sounds / f"{name}.sln"
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(bytes(1600))

    def place(self, name: str, text: str) -> None:
        (self.spool / "tmp" / name).write_text(text)
        (self.spool / "tmp" / name).rename(self.spool / "outgoing" / name)

    def call(self, index: int, behaviour: str) -> tuple[str, str]:
        """Calls an applicant as okno-phone does. Returns the call file's status and the dial plan's report."""
        number, name = f"790000001{index:02}", f"okno-{behaviour}"
        self.peer.behaviours[f"+{number}"] = behaviour
        text = (SAMPLES / "sample.call").read_text().replace(SAMPLE_NUMBER, number).replace("okno-sample-1", name)
        self.place(name, text + ("Setvar: OKNO_TRUNK=unregistered\n" if behaviour == "unreachable" else ""))
        done, outcome = self.spool / "outgoing_done" / name, self.spool / "tmp" / f"{name}.outcome"
        wait_for("the end of the call", lambda: done.exists() and re.search(r"Status: \w+\n", done.read_text()))
        if behaviour != "unreachable" and (CALLER_ID, f"+{number}") not in self.peer.calls:
            raise Failure(f"the trunk saw no call from {CALLER_ID} to +{number}: {sorted(self.peer.calls)}")
        return done.read_text().split("Status: ")[1].strip(), outcome.read_text().strip() if outcome.exists() else ""

    def outgoing(self, index: int, behaviour: str, expected: tuple[str, str]) -> None:
        found = self.call(index, behaviour)
        if found != expected:
            raise Failure(f"expected {expected}, found {found}")

    def incoming(self, index: int, caller: str) -> None:
        number = f"790000002{index:02}"
        self.place(
            f"caller-{caller}",
            f"Channel: Local/s@okno-menu/n\nCallerID: <{number}>\nContext: callers\nExtension: {caller}\nPriority: 1\n",
        )
        wait_for("the call to the operator", lambda: (number, "") in self.peer.calls, CALLERS[caller])

    def scenarios(self) -> list[str]:
        """Runs all calls at once, and returns the failures."""
        lines = (SAMPLES / "outcomes.txt").read_text().splitlines()
        rows = [[cell.strip() for cell in line.split("|")] for line in lines if not line.startswith("#")]
        outcomes = {"answers": ("Completed", ""), **{row[0]: ("Expired", row[1]) for row in rows}}
        with ThreadPoolExecutor(len(outcomes) + len(CALLERS)) as pool:
            jobs = {f"trunk {name}": pool.submit(self.outgoing, at, name, outcomes[name]) for at, name in enumerate(outcomes)}
            jobs |= {f"caller {name}": pool.submit(self.incoming, at, name) for at, name in enumerate(CALLERS)}
        failures = [f"{name}: {job.exception()}" for name, job in jobs.items() if job.exception()]
        print(f"{len(jobs) - len(failures)} of {len(jobs)} calls went as expected")
        log = self.log.read_text(errors="replace")
        unheard = [name for name in ("okno/news-issued", "okno/away") if f"Playing '{name}." not in log]
        return failures + [f"{name} was not played" for name in unheard]

    def run(self) -> list[str]:
        self.configure()
        asterisk = ["chroot", str(self.root), "/usr/sbin/asterisk"]
        subprocess.run([*asterisk, "-V"], check=True)
        with self.log.open("w") as log:
            process = subprocess.Popen([*asterisk, "-fnvvv"], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        try:
            wait_for("the start of Asterisk", lambda: "Asterisk Ready" in self.log.read_text(errors="replace"))
            return self.scenarios()
        finally:
            process.kill()
            process.wait()


def create(root: Path) -> None:
    suite, mirror = os.environ.get("SUITE", "bullseye"), os.environ.get("MIRROR", "http://deb.debian.org/debian")
    root.parent.mkdir(parents=True, exist_ok=True)
    command = ["debootstrap", "--variant=minbase", "--include=asterisk,asterisk-modules", suite, str(root), mirror]
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)


def main(arguments: list[str]) -> int:
    if len(arguments) == 1:
        root = Path(arguments[0]).resolve()
        if not (root / "usr/sbin/asterisk").exists():
            create(root)
        namespaces = ["unshare", "--net", "--pid", "--fork", "--kill-child"]
        return subprocess.run([*namespaces, sys.executable, __file__, "--inside", str(root)], check=False).returncode
    # Only the first process of a new namespace may go on, so that Asterisk never sees the host's network.
    if len(arguments) != 2 or arguments[0] != "--inside" or os.getpid() != 1:
        print(__doc__, file=sys.stderr)
        return 2
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    check = Check(Path(arguments[1]))
    try:
        failures = check.run()
    except Failure as failure:
        failures = [str(failure)]
    for line in failures:
        print(f"check_asterisk: {line} (see {check.log})", file=sys.stderr)
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
