"""Lists the crates that are compiled into a package's programs, as a CycloneDX 1.6 document."""

import json
import re
import subprocess
import tomllib
from pathlib import Path
from typing import Any
from urllib.parse import quote

Json = dict[str, Any]

# These crates contain a C or C++ library, whose version follows the plus sign in the crate's version.
BUNDLED = {
    "librocksdb-sys": ("rocksdb", "facebook/rocksdb", "v", "Apache-2.0 OR GPL-2.0-only"),
    "lz4-sys": ("lz4", "lz4/lz4", "v", "BSD-2-Clause"),
    "tikv-jemalloc-sys": ("jemalloc", "jemalloc/jemalloc", "", "BSD-2-Clause"),
}


def cargo(root: Path, *arguments: str) -> str:
    return subprocess.run(["cargo", *arguments, "--locked"], cwd=root, check=True, stdout=subprocess.PIPE, text=True).stdout


def parse_tree(tree: str) -> tuple[dict[tuple[str, str], str], set[tuple[tuple[str, str] | None, tuple[str, str]]]]:
    """Returns the licence of each crate in a `cargo tree`, and the edges. A root's parent is None."""
    licences = {}
    edges = set()
    path: list[tuple[str, str]] = []
    for depth, name, version, licence in re.findall(r"^(\d+)(\S+) v(\S+).*\|(.*)\|", tree, re.MULTILINE):
        # Older crates separate alternatives with a slash, which SPDX does not allow.
        licences[name, version] = re.sub(r" */ *", " OR ", licence)
        del path[int(depth) :]
        edges.add((path[-1] if path else None, (name, version)))
        path.append((name, version))
    return licences, edges


def component(name: str, version: str, purl: str, licence: str) -> Json:
    found: Json = {"type": "library", "bom-ref": purl, "name": name, "version": version, "purl": purl}
    if licence:
        found["licenses"] = [{"expression": licence}]
    return found


def document(root: Path, package: str, version: str, crates: list[str], timestamp: str) -> str:
    selection = [argument for crate in crates for argument in ("--package", crate)]
    form = ["--edges", "normal,no-proc-macro", "--prefix", "depth", "--format", "{p}|{l}|", "--color", "never"]
    licences, edges = parse_tree(cargo(root, "tree", *selection, *form))
    locked = tomllib.loads((root / "Cargo.lock").read_text(encoding="utf-8"))["package"]
    checksums = {(crate["name"], crate["version"]): crate.get("checksum") for crate in locked}

    def reference(crate: tuple[str, str] | None) -> str:
        return f"pkg:cargo/{crate[0]}@{quote(crate[1])}" if crate else package

    components = []
    uses: dict[str, set[str]] = {package: set()} | {reference(crate): set() for crate in licences}
    for parent, child in edges:
        uses[reference(parent)].add(reference(child))
    for crate, licence in sorted(licences.items()):
        components.append(component(*crate, reference(crate), licence))
        if checksum := checksums[crate]:
            components[-1]["hashes"] = [{"alg": "SHA-256", "content": checksum}]
        if crate[0] in BUNDLED:
            name, repository, tag_prefix, licence = BUNDLED[crate[0]]
            number = re.findall(r"\d+\.\d+\.\d+", crate[1])[1]
            purl = f"pkg:github/{repository}@{tag_prefix}{number}"
            components.append(component(name, number, purl, licence))
            uses[reference(crate)].add(purl)
            uses[purl] = set()
    whole = {
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "version": 1,
        "metadata": {
            "timestamp": timestamp,
            "component": {"type": "application", "bom-ref": package, "name": package, "version": version},
        },
        "components": components,
        "dependencies": [{"ref": name, "dependsOn": sorted(used)} for name, used in sorted(uses.items())],
    }
    return json.dumps(whole, indent=1) + "\n"
