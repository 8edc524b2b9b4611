"""Reads the values of a context file as `oknoctl` does."""

import base64
import re
from pathlib import Path
from typing import Any, Self

UNITS = {
    1e-9: "ns nsec nanos",
    1e-6: "us usec",
    1e-3: "ms msec millis",
    1: "s sec secs second seconds",
    60: "m min mins minute minutes",
    3600: "h hr hrs hour hours",
    86400: "d day days",
}


class FileBytes(bytes):
    """A file's content that also has the attributes of its path, from which a client reads a renewed file."""

    path = Path()

    @classmethod
    def read(cls, path: Path) -> Self:
        content = cls(path.read_bytes())
        content.path = path
        return content

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_"):
            raise AttributeError(name)
        return getattr(self.path, name)


def seconds(text: str) -> float:
    """Parses a duration such as `1m 30s`."""
    part = r"(\d+(?:\.\d+)?) *([a-z]+) *"
    units = {name: size for size, names in UNITS.items() for name in names.split()}
    parts = re.findall(part, text)
    if not re.fullmatch(f"({part})+", text.strip()) or any(unit not in units for _, unit in parts):
        raise ValueError(f'deadline: {text!r} is no duration, expected e.g. "30s"')
    return sum(float(number) * units[unit] for number, unit in parts)


def pem(source: bytes | Path) -> bytes:
    """Returns a certificate or key as PEM, which is the only form that gRPC reads."""
    content = source.read_bytes() if isinstance(source, Path | FileBytes) else source
    if not content or len(content) < 8 or content[0] != 0x30 or b"-----BEGIN" in content:
        return content
    body = content[2 + (content[1] & 0x7F if content[1] & 0x80 else 0) :]
    # A key starts with a version, and the type of the next element tells SEC 1 and PKCS #1 from PKCS #8.
    key = {b"\x04": b"EC ", b"\x02": b"RSA "}.get(body[3:4], b"") + b"PRIVATE KEY"
    label = key if body.startswith(b"\x02") else b"CERTIFICATE"
    return b"-----BEGIN %s-----\n%s-----END %s-----\n" % (label, base64.encodebytes(content), label)


def cluster_of(chain: bytes) -> str:
    """Returns the cluster in the identity of a chain's first certificate, or an empty string."""
    leaf = re.search(rb"-----BEGIN CERTIFICATE-----([^-]+)-----END", chain)
    # 0x86 is the tag of a URI among the alternative names.
    name = re.search(rb"(?s)\x86.{1,2}okno://([\w.-]+)/", base64.b64decode(leaf[1])) if leaf else None
    return name[1].decode() if name else ""
