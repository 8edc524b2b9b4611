"""Reads which libraries and symbol versions a program needs, and whether a system with glibc 2.28 has them."""

import os
import re
import subprocess
from dataclasses import dataclass
from pathlib import Path

Version = tuple[int, ...]

# The newest symbol versions of the oldest supported systems: glibc 2.28, GCC 8, OpenSSL 1.1.1 and OpenSSL 3.0.
NEWEST: dict[str, Version] = {"GLIBC": (2, 28), "GCC": (7, 0, 0), "OPENSSL": (3, 0, 0)}
PORTABLE_LIBRARIES = re.compile(
    r"lib(c|m)\.so\.6|libdl\.so\.2|libpthread\.so\.0|lib(rt|util|gcc_s)\.so\.1|ld-linux-x86-64\.so\.2"
    r"|lib(ssl|crypto)\.so\.(1\.1|3)"
)


@dataclass(frozen=True)
class Needs:
    libraries: frozenset[str]
    # Names such as GLIBC_2.28.
    versions: frozenset[str]
    search_path: str | None

    def newest(self, family: str) -> Version:
        """Returns the newest version of a family such as GLIBC, or () if the program needs none."""
        return max((number for name, number in map(split, self.versions) if name == family), default=())

    def openssl(self) -> str | None:
        """Returns the series of OpenSSL that the program links."""
        prefix = "libcrypto.so."
        return next((name.removeprefix(prefix) for name in self.libraries if name.startswith(prefix)), None)

    def obstacles(self) -> list[str]:
        """Describes everything that the oldest supported system lacks."""
        found = [f"the library {name}" for name in sorted(self.libraries) if not PORTABLE_LIBRARIES.fullmatch(name)]
        for version in sorted(self.versions):
            family, number = split(version)
            if family not in NEWEST or number > NEWEST[family]:
                found.append(f"the symbol version {version}")
        if self.search_path is not None:
            found.append(f"the library folder {self.search_path}")
        return found


def split(version: str) -> tuple[str, Version]:
    """Splits GLIBC_2.28 or OPENSSL_1_1_1. A name without a number, such as GLIBC_ABI_DT_RELR, is a family of its own."""
    match = re.fullmatch(r"([A-Z]+)_(\d+(?:[._]\d+)*)[a-z]?", version)
    return (match[1], tuple(map(int, re.split(r"[._]", match[2])))) if match else (version, ())


def parse(listing: str) -> Needs:
    """Parses the output of `readelf --dynamic --version-info`."""
    search_path = re.search(r"\((?:RPATH|RUNPATH)\).*\[(.*)\]", listing)
    return Needs(
        libraries=frozenset(re.findall(r"\(NEEDED\).*\[(.*)\]", listing)),
        versions=frozenset(re.findall(r"Name: (\S+) +Flags:", listing)),
        search_path=search_path[1] if search_path else None,
    )


def read(program: Path) -> Needs:
    command = ["readelf", "--wide", "--dynamic", "--version-info", str(program)]
    listing = subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, env={**os.environ, "LC_ALL": "C"})
    return parse(listing.stdout)
