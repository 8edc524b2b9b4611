"""The measurements of `bench.py` that inject a fault: the loss of a leader, and a flood (docs/operator/performance.md).

Every round of a failover has a cluster that has just started, because a quarantine is for good, and because a node suspects a
silent leader at most every 30 s.
"""

import contextlib
import json
import os
import resource
import signal
import statistics
import subprocess
import sys
import time
import urllib.request
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

# Okno's default timers, as flags of etcd. Both draw the election timeout from 500 to 1,000 ms.
ETCD_TIMERS = {"heartbeat-interval": 100, "election-timeout": 500}
# A round lasts this long after its fault. etcd needs over a second if a vote splits.
ROUND_SECONDS = {"Okno": 2, "etcd": 3}
READY_SECONDS = 30
EXIT_IO = 74
# RocksDB reads the end of a table when it opens it, and keeps that in memory.
DAMAGED_SHARE = 0.7

Row = dict[str, Any]


@dataclass
class Members:
    """A running cluster: the command that loads it, and the processes and data of its members."""

    bench: list[Any]
    flags: list[str]
    processes: list[subprocess.Popen[Any]]
    nodes: list[Row]


def read_url(url: str) -> str | None:
    """Returns the body of a successful response."""
    try:
        with urllib.request.urlopen(url, timeout=1) as response:
            return str(response.read().decode())
    except OSError:
        return None


@contextlib.contextmanager
def fresh_okno(binaries: Path, folder: Path, pristine: Path) -> Iterator[Members]:
    """Starts the nodes of the demo cluster in `folder`, from a copy of its data."""
    subprocess.run(["rm", "-rf", folder], check=True)
    subprocess.run(["cp", "-a", "--sparse=always", pristine, folder], check=True)
    # Otherwise the first syncs of the nodes would wait for the copy.
    os.sync()
    nodes, processes = json.loads((folder / "dev.json").read_text())["nodes"], []
    try:
        for node in nodes:
            # The node inherits that SIGXFSZ is ignored, so a file limit is a write error for it.
            command = [str(binaries / "okno"), "serve", "--config", node["settings"]]
            processes.append(subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, restore_signals=False))
        until = time.monotonic() + READY_SECONDS
        while any(read_url(f"http://{node['health']}/readyz") is None for node in nodes):
            if time.monotonic() > until:
                sys.exit(f"bench: the nodes were not ready within {READY_SECONDS} s")
            time.sleep(0.05)
        yield Members([binaries / "oknoctl", "--config", folder / "oknoctl.toml", "bench"], [], processes, nodes)
    finally:
        for process in processes:
            process.kill()
            process.wait()


def kill(members: Members, leader: int) -> None:
    members.processes[leader].kill()


def freeze(members: Members, leader: int) -> None:
    members.processes[leader].send_signal(signal.SIGSTOP)


def fail_disk(members: Members, leader: int) -> None:
    resource.prlimit(members.processes[leader].pid, resource.RLIMIT_FSIZE, (0, 0))
    if (code := members.processes[leader].wait(READY_SECONDS)) != EXIT_IO:
        sys.exit(f"bench: a node whose writes fail ended with {code}")


def damage_data(members: Members, leader: int) -> None:
    node = members.nodes[leader]
    for table in Path(node["data"]).glob("db*/*.sst"):
        with table.open("r+b") as file:
            file.write(bytes(int(table.stat().st_size * DAMAGED_SHARE)))
    # The node finds the damage when it reads a case that it has not cached.
    listing = [*members.bench[:-1], "--node", str(node["id"]), "--local", "--deadline", "300ms", "case", "list", "--office", "rechnaya"]
    said = subprocess.run(listing, check=False, capture_output=True, text=True).stderr
    if "NODE_QUARANTINED" not in said:
        sys.exit(f"bench: a node with damaged data did not quarantine itself: {said}")


FAULTS: dict[str, Callable[[Members, int], None]] = {"SIGKILL": kill, "fatal exit": fail_disk, "quarantine": damage_data, "SIGSTOP": freeze}
ETCD_FAULTS = ("SIGKILL", "SIGSTOP")


def one_round(members: Members, fault: str, seconds: int) -> Row:
    command = [*members.bench, "gaps", "--seconds", str(seconds), *members.flags]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as load:
        assert load.stdout
        ready = load.stdout.readline() or sys.exit("bench: the load did not start")
        # The fault must not always come at the same point of the members' timers.
        time.sleep(0.05 + int.from_bytes(os.urandom(1)) / 1000)
        FAULTS[fault](members, json.loads(ready)["leader"])
        result: Row = json.loads(load.stdout.readline())
    for process in members.processes:
        process.kill()
    return result


def failover(systems: dict[str, Callable[[], contextlib.AbstractContextManager[Members]]], faults: list[str], rounds: int) -> list[Row]:
    """Loses the leader of each system in turns, and prints a table."""
    rows, lines = [], [
        "| The leader's fault | Okno, ms | etcd, ms | Ratio | Through the library, ms | Its slowest call, ms | Terms, most | Failed calls |",
        "|---|---|---|---|---|---|---|---|",
    ]
    for fault in faults:
        print(f"{fault}: {rounds} rounds", file=sys.stderr)
        results: dict[str, list[Row]] = {name: [] for name in systems if name == "Okno" or fault in ETCD_FAULTS}
        for _ in range(rounds):
            for name, own in results.items():
                with systems[name]() as members:
                    own.append(one_round(members, fault, ROUND_SECONDS[name]))
        rows.append({"fault": fault, **results})
        ours, theirs = results["Okno"], results.get("etcd", [])
        ratio = f"{median(ours, 'probe_gap_ms') / median(theirs, 'probe_gap_ms'):.2f}" if theirs else "–"
        cells = [spread(ours, "probe_gap_ms"), spread(theirs, "probe_gap_ms"), ratio, spread(ours, "library_gap_ms"), spread(ours, "library_slowest_ms")]
        counts = [max(row["terms"] for row in ours), sum(row["library_failed"] for row in ours)]
        lines.append("| " + " | ".join(map(str, [fault, *cells, *counts])) + " |")
    print("\n".join(lines))
    print(f"\nThe longest time without an acknowledged write: the median of {rounds} rounds, and the worst in brackets.\n")
    return rows


def median(rows: list[Row], key: str) -> float:
    return float(statistics.median(row[key] for row in rows))


def spread(rows: list[Row], key: str) -> str:
    return f"{median(rows, key):,.0f} ({max(row[key] for row in rows):,.0f})" if rows else "–"


def overload(systems: dict[str, Callable[[], contextlib.AbstractContextManager[Members]]], seconds: int, flags: list[str]) -> list[Row]:
    """Floods each system, and prints a table."""
    rows, lines = [], [
        "| System | Times | Capacity /s | Offered /s | Goodput | Not applied | Unknown | The clerk's failed calls | Their p99, ms | Normal after, ms |",
        "|---|---|---|---|---|---|---|---|---|---|",
    ]
    for name, start in systems.items():
        print(f"floods of {name}", file=sys.stderr)
        with start() as members:
            command = [*members.bench, "overload", "--seconds", str(seconds), *members.flags, *flags]
            floods = subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout
        for row in map(json.loads, floods.splitlines()):
            rows.append({"system": name, **row})
            lines.append(
                "| {system} | {times} | {capacity_per_s:,.0f} | {offered_per_s:,.0f} | {goodput:.2f} | {not_applied:.1%} | {unknown:.1%} "
                "| {clerk_failed} of {clerk_calls} | {clerk_p99_ms:,.0f} | {normal_after_ms:,} |".format(**rows[-1])
            )
    print("\n".join(lines))
    print(f"\nEach flood lasts {seconds} s. Goodput is the share of the capacity that was done in that time.\n")
    return rows
