"""Runs the long checks of clients on the tutorial's cluster: extended.py PROGRAMS [manuals] [slow_link] [balancer]"""

import json
import os
import signal
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

import manual
from okno import v1
from rig import ADMIN, PATIENCE, Rig, application, document, drivers, eventually

BYTES_PER_SECOND, FILE_BYTES, RATIO_MAX, APPLICATIONS = 16_000, 440_000, 1.3, 1000


def manuals(rigs):
    for check in manual.tutorial, manual.grpcurl, manual.stubs:
        check(rigs["python"].cluster)
        print(f"{check.__name__}: the commands work", flush=True)


def slow_link(rigs):
    def measure(name):
        client, content = rigs[name].client(rigs[name].link(rate=BYTES_PER_SECOND).address, deadline="30s"), document(FILE_BYTES)
        # This waits for the program to start, and does not connect.
        client.ask("next")

        def timed(what, action, size):
            began, result = time.monotonic(), action()
            took, own = time.monotonic() - began, size(result) / BYTES_PER_SECOND
            print(f"{name}: {what} of {size(result)} bytes took {took:.1f} s, {took / own:.2f} times the link's time", flush=True)
            assert own <= took <= RATIO_MAX * own
            return result

        timed("the list", lambda: client.call(v1.ListServicesRequest()), lambda page: page.ByteSize())
        file = timed("the upload", lambda: client.upload(content), lambda _: FILE_BYTES)
        assert timed("the download", lambda: client.download(file), len) == content

    list(ThreadPoolExecutor().map(measure, rigs))


def balancer(rigs):
    """Each client submits half of the applications and watches all. One leader is paused, and the next one is killed."""
    first, files, pool, began = rigs["python"], {}, ThreadPoolExecutor(4), time.monotonic()
    address, portal, admin = first.nginx(), first.direct(), first.direct(ADMIN)
    processes = {node["id"]: node["pid"] for node in json.loads((first.cluster / "dev.json").read_text())["nodes"]}

    def listed():
        return {case.case_id for page in portal.pages(v1.ListCasesRequest()) for case in page.cases}

    def submit(client):
        longest = 0
        for _ in range(APPLICATIONS // len(rigs)):
            since, file = time.monotonic(), client.upload(document(70_000))
            files[client.call(application(file)).case_id] = file
            longest = max(longest, time.monotonic() - since)
        return longest

    def follow(watch):
        opened = set()
        while len(opened) < APPLICATIONS:
            if (changed := next(watch).changed).event.kind == "opened":
                opened.add(changed.case_id)
        return opened

    def reach(percent):
        eventually(lambda: any(load.done() for load in loads) or len(files) * 100 >= APPLICATIONS * percent)
        assert not [load.result() for load in loads if load.done()], "a client has ended before the faults"

    def signal_leader(number):
        process = processes[eventually(lambda: admin.call(v1.GetStatusRequest()).leader)]
        os.kill(process, number)
        return process

    earlier = listed()
    start = v1.WatchCasesRequest(resume_token=portal.call(v1.ListCasesRequest()).meta.resume_token)
    watches = [pool.submit(follow, rig.client(address, deadline="30s").stream(start)) for rig in rigs.values()]
    loads = [pool.submit(submit, rig.client(address, deadline="30s")) for rig in rigs.values()]
    reach(10)
    paused = signal_leader(signal.SIGSTOP)
    try:
        reach(30)
    finally:
        os.kill(paused, signal.SIGCONT)
    reach(45)
    signal_leader(signal.SIGKILL)
    for name, load in zip(rigs, loads, strict=True):
        print(f"{name}: the slowest application with its file took {load.result():.1f} s")
    took = time.monotonic() - began
    assert len(files) == APPLICATIONS and listed() - earlier == set(files)
    assert all(watch.result(PATIENCE) == set(files) for watch in watches)
    for case, file in files.items():
        assert [one.id for scan in portal.call(v1.ListScansRequest(case_id=case)).scans for one in scan.files] == [file]
        portal.download(file)
    print(f"{APPLICATIONS} applications with files were each applied once, in {took:.0f} s")


def main(programs, *checks):
    os.environ["PATH"] = f"{programs}:{os.environ['PATH']}"
    commands = drivers(f"{programs}/workstation")
    with tempfile.TemporaryDirectory() as cluster:
        dev = manual.shell("exec " + manual.blocks("portal.md")[1], cluster, 3600)
        try:
            manual.wait_for(dev, ("Open ", "Откройте "))
            for check in checks:
                with Rig(cluster, commands["rust"]) as rust, Rig(cluster, commands["python"]) as python:
                    globals()[check]({"rust": rust, "python": python})
        finally:
            dev.terminate()
            dev.communicate()


main(*sys.argv[1:])
