"""Runs the commands of the client developer's manual. `manual.py CLUSTER OKNOCTL` runs the tutorial on a running cluster."""

import importlib.metadata
import os
import re
import subprocess
import sys
from pathlib import Path

import okno
from rig import PATIENCE, ROOT


def blocks(page):
    return re.findall(r"(?s)```sh\n(.*?)```", (ROOT / "docs/client-developer" / page).read_text(encoding="utf-8"))


def shell(block, cluster, seconds=PATIENCE, **variables):
    """Starts a block with the test's folders. `timeout` passes a signal on to all of its processes."""
    folders = {"/tmp/venv": sys.prefix, "/tmp/okno": str(cluster), "/tmp/stubs": f"{cluster}/stubs"}
    script = re.sub("|".join(folders), lambda found: folders[found[0]], block)
    command, environment = ["timeout", str(seconds), "sh", "-euc", script], os.environ | variables
    return subprocess.Popen(command, cwd=ROOT, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8")


def output(process, status=0):
    text = process.stdout.read()
    assert process.wait() == status, text
    return text


def wait_for(process, start):
    """Returns the first line of output with the given start."""
    lines = []
    for line in process.stdout:
        if line.startswith(start):
            return line
        lines.append(line)
    raise AssertionError("".join(lines))


def tutorial(cluster):
    """install.sh has run the first block, and extended.py runs the second."""
    assert blocks("portal.md") == blocks("ru/portal.md")
    assert okno.__version__ == importlib.metadata.version("okno") == output(shell("oknoctl --version", cluster)).split()[1]
    _, _, submit, serve = blocks("portal.md")
    portal = shell(submit, cluster)
    try:
        output(shell(serve, cluster, CASE=wait_for(portal, "submitted ").split()[1]))
        assert "result extract.xml 26\n" in output(portal)
    finally:
        portal.terminate()


def grpcurl(cluster):
    # grpcurl exits with 64 plus the status, which is NOT_FOUND.
    text = output(shell(blocks("stock-tools.md")[0], cluster), 69)
    assert all(part in text for part in ("okno.v1.CaseService", "rosreestr.extract", '"reason": "SERVICE_UNKNOWN"')), text


def stubs(cluster):
    _, go, go_with_flags, java = blocks("stock-tools.md")
    # Debian's libraries for Go are sources outside any module.
    build = "cd /tmp/stubs/go; go build ./...; go list -f '{{.Name}}' ./..."
    text = output(shell(go + go_with_flags + build, cluster, 1200, GO111MODULE="off", GOPATH="/usr/share/gocode"))
    assert text.split() == ["oknov1", "api"], text
    output(shell(java, cluster, 1200))
    for name in "Cases$OpenCaseRequest", "CaseServiceGrpc":
        assert Path(cluster, f"stubs/classes/okno/v1/{name}.class").exists(), name


if __name__ == "__main__":
    os.environ["PATH"] = f"{Path(sys.argv[2]).parent}:{os.environ['PATH']}"
    tutorial(sys.argv[1])
