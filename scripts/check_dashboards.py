#!/usr/bin/env python3
"""Runs every query of the Grafana dashboards in a real Prometheus: check_dashboards.py BIN

BIN is the folder with the built programs. Prometheus scrapes three nodes on loopback while `okno dev` plays its demo,
which makes the traffic. Each query must return a number at some moment of that run. A failed check keeps its logs.
"""

import json
import math
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

OPS = Path(__file__).resolve().parent.parent / "ops"
DEADLINE_S = 600
# The nodes refresh the age of the backup every five seconds.
LAST_SCRAPES_S = 15
DEMO_END = "The reports of"
# These queries must be valid, but may return nothing.
MAY_BE_EMPTY = {
    "overview / Failed calls / {{code}}": "it hides zero rates, and calls of the demo fail only by chance",
}


def expressions(part: Any, name: str) -> Iterator[tuple[str, str]]:
    """Yields the name and the query of each target, annotation and variable, also in collapsed rows."""
    if isinstance(part, list):
        for item in part:
            yield from expressions(item, name)
    elif isinstance(part, dict):
        if label := part.get("title") or part.get("name") or part.get("legendFormat"):
            name = f"{name} / {label}"
        if "expr" in part:
            yield name, part["expr"]
        elif part.get("type") == "query":
            # Only Grafana knows label_values(), so this selects the series that have the label.
            selector = r"count by (\2) (\1) unless vector(0)"
            yield name, re.sub(r"label_values\((.+), *(\w+)\)", selector, part["query"]["query"])
        else:
            yield from expressions(list(part.values()), name)


def prepare(programs: Path, work: Path) -> list[str]:
    """Creates the demo cluster with a backup target, and returns the addresses of its metrics."""
    target = work / "backups"
    subprocess.check_output([programs / "okno", "dev", "--prepare", "--dir", work])
    target.mkdir()
    subprocess.check_output([programs / "oknoctl", "backup", "init", "--target", target])
    nodes = json.loads((work / "dev.json").read_text())["nodes"]
    for node in nodes:
        settings = Path(node["settings"])
        text = settings.read_text().replace('\ntarget = ""', f'\ntarget = "{target}"')
        settings.write_text(text.replace("same_medium = false", "same_medium = true"))
    return [node["health"] for node in nodes]


def get(address: str, path: str) -> tuple[int, str]:
    with closing(HTTPConnection(address, timeout=DEADLINE_S)) as connection:
        connection.request("GET", path)
        response = connection.getresponse()
        return response.status, response.read().decode()


def is_ready(address: str) -> bool:
    try:
        return get(address, "/-/ready")[0] == 200
    except ConnectionError:
        return False


@contextmanager
def running(command: list[str | Path], log: Path, ready: Callable[[], bool]) -> Iterator[None]:
    """Starts a program, waits until it is ready, and stops it after the block."""
    with log.open("w") as output, subprocess.Popen(command, stdout=output, stderr=output) as process:
        try:
            deadline = time.monotonic() + DEADLINE_S
            while not ready():
                if process.poll() is not None or time.monotonic() > deadline:
                    sys.exit(f"check-dashboards: {command[0]} did not become ready; see {log}")
                time.sleep(1)
            yield
        finally:
            process.terminate()


@contextmanager
def prometheus(work: Path, targets: list[str]) -> Iterator[str]:
    """Runs a Prometheus that scrapes the targets, and yields its address."""
    job = {"job_name": "okno", "scrape_interval": "1s", "static_configs": [{"targets": targets}]}
    # The annotations need an alert that fires.
    alerts = {"name": "check", "interval": "1s", "rules": [{"alert": "Always", "expr": "up"}]}
    (work / "rules.yml").write_text(json.dumps({"groups": [alerts]}))
    (work / "prometheus.yml").write_text(json.dumps({"scrape_configs": [job], "rule_files": ["rules.yml"]}))
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = f"127.0.0.1:{free.getsockname()[1]}"
    flags = [f"--config.file={work}/prometheus.yml", f"--storage.tsdb.path={work}/metrics", f"--web.listen-address={address}"]
    with running(["prometheus", *flags], work / "prometheus.log", lambda: is_ready(address)):
        yield address


def play_demo(programs: Path, work: Path) -> None:
    """Plays the demo, and then takes a backup, which is refused while the nodes take their own."""
    log = work / "demo.log"
    backup = [str(programs / "oknoctl"), "--config", str(work / "oknoctl.toml"), "backup", "now"]

    def is_done() -> bool:
        if DEMO_END.encode() not in log.read_bytes():
            return False
        with (work / "backup.log").open("a") as output:
            return subprocess.call(backup, stdout=output, stderr=output, timeout=DEADLINE_S) == 0

    with running([programs / "okno", "dev", "--verbose", "--lang", "en", "--dir", work], log, is_done):
        time.sleep(LAST_SCRAPES_S)


def check(address: str, start: float) -> bool:
    """Runs all queries over the time since `start`, and returns whether they pass."""
    queries: list[tuple[str, str]] = []
    for path in sorted(OPS.glob("grafana/*.json")):
        queries += expressions(list(json.loads(path.read_text()).values()), path.stem)
    faults = [f"{name}: is in MAY_BE_EMPTY, but in no dashboard" for name in MAY_BE_EMPTY.keys() - dict(queries).keys()]
    with_data = 0
    for name, expression in queries:
        query = expression.replace("$job", "okno").replace("$channel", ".*")
        parameters = urlencode({"query": query, "start": start, "end": time.time(), "step": 1})
        status, body = get(address, f"/api/v1/query_range?{parameters}")
        if status != 200:
            faults.append(f"{name}: {body}")
        elif any(math.isfinite(float(value)) for row in json.loads(body)["data"]["result"] for _, value in row["values"]):
            with_data += 1
        elif name in MAY_BE_EMPTY:
            print(f"empty  {name}: {MAY_BE_EMPTY[name]}")
        else:
            faults.append(f"{name}: no data from {query}")
    for fault in faults:
        print(f"FAILED {fault}")
    print(f"check-dashboards: {len(queries)} queries, {with_data} with data, {len(faults)} failed")
    return not faults


def main(programs: Path) -> None:
    work = Path(tempfile.mkdtemp(prefix="okno-dashboards-"))
    with prometheus(work, prepare(programs, work)) as address:
        start = time.time()
        play_demo(programs, work)
        if not check(address, start):
            sys.exit(f"check-dashboards: the logs and metrics are in {work}")
    shutil.rmtree(work)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(Path(sys.argv[1]))
