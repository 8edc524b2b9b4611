#!/usr/bin/env python3
"""Measures a development cluster on loopback, and stops what it started (docs/operator/performance.md).

versus    Okno and etcd in turns: durable writes and linearizable reads, with processor time for every process
failover  the pause in writes when the leader of Okno or of etcd is lost
overload  floods of Okno and of etcd; what follows `overload` goes to `oknoctl bench overload`
audit     reads on two clusters in turns, with and without their audit records
day       a large region's day; what follows `day` goes to `oknoctl bench day`
"""

import argparse
import contextlib
import json
import os
import pathlib
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time
import types

import bench_faults

TICK = os.sysconf("SC_CLK_TCK")


def wait_for(what, condition, seconds=180):
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            sys.exit(f"bench: {what} did not happen within {seconds} s")
        time.sleep(0.2)


@contextlib.contextmanager
def running(command, log):
    with open(log, "w") as out:
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=out, stderr=out)
    try:
        yield process
    finally:
        process.send_signal(signal.SIGINT)
        try:
            process.wait(30)
        except subprocess.TimeoutExpired:
            process.kill()


def processor_seconds(pid):
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / TICK


def resident_mib(pid):
    return int(pathlib.Path(f"/proc/{pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE") >> 20


class Okno:
    """Three nodes of `okno dev`."""

    def __init__(self, stack, binaries, folder, record_reads: bool = True):
        log = folder / "dev.log"
        if not record_reads:
            subprocess.run([binaries / "okno", "dev", "--prepare", "--dir", folder / "okno"], check=True, capture_output=True)
            for settings in folder.glob("okno/node-*/okno.toml"):
                before, after = settings.read_text().split("record_reads = true")
                settings.write_text(f"{before}record_reads = false{after}")
        dev = stack.enter_context(running([binaries / "okno", "dev", "--dir", folder / "okno"], log))
        # The demo runs first and then hashes its accounts' passwords. Its last line has the password.
        wait_for("the start of Okno", lambda: dev.poll() is not None or "okno-okno-okno" in log.read_text())
        if dev.poll() is not None:
            sys.exit(log.read_text())
        self.file = json.loads((folder / "okno/dev.json").read_text())
        self.pids = [node["pid"] for node in self.file["nodes"]]
        self.bench = [binaries / "oknoctl", "--config", folder / "okno/oknoctl.toml", "bench"]


class Etcd:
    """Three members with Okno's certificates, mutual TLS on both sides, and etcd's default durability."""

    def __init__(self, stack, okno, folder, program: str, timers=()):
        program = shutil.which(program) or sys.exit(f"bench: there is no {program}; `make bench` installs Debian's etcd")
        self.version = subprocess.run([program, "--version"], check=True, capture_output=True, text=True).stdout.split()[2]
        folder = pathlib.Path(tempfile.mkdtemp(dir=folder))
        with contextlib.ExitStack() as held:
            ports = [held.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(6)]
        urls = [f"https://127.0.0.1:{port}" for port in ports]
        members = ",".join(f"m{n}={urls[3 + n]}" for n in range(3))
        authorities, self.processes = okno.file["authorities"], []
        for n, node in enumerate(okno.file["nodes"]):
            flags = {
                "name": f"m{n}", "data-dir": folder / f"etcd-{n}", "initial-cluster": members,
                "listen-client-urls": urls[n], "advertise-client-urls": urls[n],
                "listen-peer-urls": urls[3 + n], "initial-advertise-peer-urls": urls[3 + n],
                "cert-file": node["server"]["certificate"], "key-file": node["server"]["key"],
                "trusted-ca-file": authorities["clients"]["certificate"], "client-cert-auth": "true",
                "peer-cert-file": node["peer"]["certificate"], "peer-key-file": node["peer"]["key"],
                "peer-trusted-ca-file": authorities["peers"]["certificate"], "peer-client-cert-auth": "true",
                "enable-grpc-gateway": "false", "quota-backend-bytes": 8 << 30, **dict(timers),
            }
            command = [program, *(f"--{flag}={value}" for flag, value in flags.items())]
            self.processes.append(stack.enter_context(running(command, folder / f"etcd-{n}.log")))
        self.pids = [process.pid for process in self.processes]
        logs = [folder / f"etcd-{n}.log" for n in range(3)]
        wait_for("the start of etcd", lambda: all("ready to serve" in log.read_text() for log in logs), 30)
        self.flags = ["--etcd", ",".join(url.removeprefix("https://") for url in urls[:3])]
        self.bench = [*okno.bench, *self.flags]


def settle(pids):
    """Lets compactions end, for ten seconds at most: they are no part of the other system's turn."""
    for _ in range(40):
        before = sum(map(processor_seconds, pids))
        time.sleep(0.25)
        if sum(map(processor_seconds, pids)) - before < 0.035:
            return


def turn(system, op, clients, seconds, more=()):
    """One run, with the microseconds of processor time that an operation cost each node (the busiest first) and the load."""
    flags = ["--op", op, "--clients", str(clients), "--seconds", str(seconds), "--warm-up", "1", "-o", "json", *more]
    load = subprocess.Popen([*system.bench, *flags], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    samples = []
    while load.poll() is None:
        samples.append((time.monotonic(), [processor_seconds(pid) for pid in [*system.pids, load.pid]]))
        time.sleep(0.2)
    out, said = load.communicate()
    if load.returncode:
        sys.exit(said)
    run = json.loads(out)["runs"][0]
    # The measurement is the end of the run.
    end, last = samples[-2]
    start, first = next(sample for sample in samples if sample[0] >= end - seconds + 0.4)
    *nodes, own = [(b - a) / (end - start) / max(run["ops_per_s"], 1) * 1e6 for a, b in zip(first, last)]
    return {**run, "processor_us": [*sorted(nodes, reverse=True), own]}


def versus(stack: contextlib.ExitStack, okno: Okno, folder: pathlib.Path, options: argparse.Namespace) -> list:
    etcds, runs = [Etcd(stack, okno, folder, program) for program in options.etcd or ["etcd"]], []
    pids = okno.pids + [pid for etcd in etcds for pid in etcd.pids]
    lines = [
        "| Operation | Clients | Okno's calls | Okno /s | etcd | etcd /s | Ratio (least to most) | p99 ms, Okno; etcd"
        " | Okno µs: nodes; load | etcd µs: members; load |",
        "|---|---|---|---|---|---|---|---|---|---|",
    ]
    for op in options.op.split(","):
        transports = ["unary", "library"]
        for clients in map(int, options.clients.split(",")):
            print(f"{op} with {clients} clients: {options.rounds} turns each", file=sys.stderr)
            turns: dict[str, list] = {name: [] for name in [*transports, "etcd"]}
            rivals = etcds
            for _ in range(options.rounds):
                for name in transports:
                    settle(pids)
                    turns[name].append(turn(okno, op, clients, options.seconds, ["--transport", name]))
                tried = []
                for etcd in rivals:
                    settle(pids)
                    tried.append(({**turn(etcd, op, clients, options.seconds), "version": etcd.version}, etcd))
                # Only the faster etcd of the first round takes the other turns.
                best, *rivals = max(tried, key=lambda one: one[0]["ops_per_s"])
                turns["etcd"].append(best)
            runs.append(turns)
            lines += [row(op, clients, name, turns[name], turns["etcd"]) for name in transports]
    failed = {"Okno": 0, "etcd": 0}
    for name, own in (item for turns in runs for item in turns.items()):
        failed["etcd" if name == "etcd" else "Okno"] += sum(sum(run["errors"].values()) for run in own)
    print("\n".join(lines))
    print(f"\nMedians of {options.rounds} turns of {options.seconds} s. Failed operations: Okno {failed['Okno']}, etcd {failed['etcd']}.")
    return runs


def row(op: str, clients: int, transport: str, ours: list, theirs: list) -> str:
    ratios = [a["ops_per_s"] / max(b["ops_per_s"], 1) for a, b in zip(ours, theirs)]

    def both(key: str) -> list[float]:
        return [statistics.median(run[key] for run in own) for own in (ours, theirs)]

    def cost(own: list) -> str:
        *nodes, load = [f"{statistics.median(us):.0f}" for us in zip(*(run["processor_us"] for run in own))]
        return f"{', '.join(nodes)}; {load}"

    rates = both("ops_per_s")
    return "| {} | {} | {} | {:,.0f} | {} | {:,.0f} | {:.2f} ({:.2f} to {:.2f}) | {:.1f}; {:.1f} | {} | {} |".format(
        op, clients, transport, rates[0], theirs[0]["version"], rates[1], statistics.median(ratios), min(ratios), max(ratios),
        *both("p99_ms"), cost(ours), cost(theirs),
    )


def audit(stack: contextlib.ExitStack, okno: Okno, folder: pathlib.Path, options: argparse.Namespace) -> list:
    (folder / "unaudited").mkdir()
    other, runs = Okno(stack, options.binaries, folder / "unaudited", record_reads=False), []
    for clients in map(int, options.clients.split(",")):
        pairs = []
        for _ in range(options.rounds):
            settle(okno.pids + other.pids)
            pairs.append([turn(system, "read", clients, options.seconds) for system in (okno, other)])
        ratios = [audited["ops_per_s"] / max(plain["ops_per_s"], 1) for audited, plain in pairs]
        print(f"{clients} clients, audited to unaudited reads: {statistics.median(ratios):.3f} ({min(ratios):.3f} to {max(ratios):.3f})")
        runs += pairs
    return runs


def with_faults(folder: pathlib.Path, options: argparse.Namespace) -> list:
    live, pristine = folder / "okno", folder / "pristine"
    subprocess.run([options.binaries / "okno", "dev", "--once", "--dir", live], check=True, capture_output=True)
    file = json.loads((live / "dev.json").read_text())
    with open(live / "oknoctl.toml", "a") as context:
        context.write('\n[identity.portal]\ncert = "{certificate}"\nkey = "{key}"\n'.format(**file["identities"]["portal/region"]))
    subprocess.run(["cp", "-a", live, pristine], check=True)
    okno = types.SimpleNamespace(file=file, bench=[options.binaries / "oknoctl", "--config", live / "oknoctl.toml", "bench"])

    @contextlib.contextmanager
    def fresh_etcd():
        with contextlib.ExitStack() as stack:
            own = stack.enter_context(tempfile.TemporaryDirectory(dir=folder))
            etcd = Etcd(stack, okno, own, options.etcd[-1], bench_faults.ETCD_TIMERS)
            yield bench_faults.Members(okno.bench, etcd.flags, etcd.processes, [])

    systems = {"Okno": lambda: bench_faults.fresh_okno(options.binaries, live, pristine)}
    if options.etcd:
        systems["etcd"] = fresh_etcd
    if options.what == "overload":
        return bench_faults.overload(systems, options.seconds, options.flags)
    return bench_faults.failover(systems, options.faults.split(","), options.failovers)


def day(okno, flags):
    before, began = [processor_seconds(pid) for pid in okno.pids], time.monotonic()
    code = subprocess.run([*okno.bench, "day", "--trial-cluster", *flags], check=False).returncode
    for pid, used in zip(okno.pids, before):
        print(f"a node used {(processor_seconds(pid) - used) / (time.monotonic() - began):.2f} cores, and holds {resident_mib(pid)} MiB")
    sys.exit(code)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=pathlib.Path, help="the folder of okno and oknoctl")
    parser.add_argument("--op", default="write,read")
    parser.add_argument("--clients", default=os.environ.get("CLIENTS", "1,64,256"))
    parser.add_argument("--seconds", type=int, default=int(os.environ.get("SECONDS_PER_RUN", 20)), help="of a turn, 2 at least")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--failovers", type=int, default=int(os.environ.get("FAILOVERS", 20)), help="the rounds of each fault")
    parser.add_argument("--faults", default=",".join(bench_faults.FAULTS))
    parser.add_argument("--etcd", action="append", help="a program to compare with; of several, the faster counts, and with faults the last")
    parser.add_argument("--json", type=pathlib.Path, help="write every run into this file")
    parser.add_argument("what", choices=["versus", "failover", "overload", "audit", "day"])
    parser.add_argument("flags", nargs=argparse.REMAINDER)
    options = parser.parse_args()
    if options.seconds < 2 or options.rounds < 1 or (options.flags and options.what not in ("day", "overload")):
        parser.error("expected 2 seconds and 1 round at least, and options before the measurement's name")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="okno-bench.")))
        if options.what in ("failover", "overload"):
            runs = with_faults(folder, options)
        else:
            okno = Okno(stack, options.binaries, folder)
            if options.what == "day":
                day(okno, options.flags)
            runs = {"versus": versus, "audit": audit}[options.what](stack, okno, folder, options)
    if options.json:
        options.json.write_text(json.dumps(runs, indent=1))


if __name__ == "__main__":
    main()
