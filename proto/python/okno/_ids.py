"""Request ids. A message cannot carry a note, so an id that the package generates ends with a mark of this process."""

import hashlib
import os
import time
import uuid

SECRET = os.urandom(16)


def request_id() -> str:
    """Returns a new UUID of version 7, from which the cluster reads a request's age."""
    value = time.time_ns() // 1_000_000 << 80 | int.from_bytes(os.urandom(10))
    return str(uuid.UUID(int=value & ~(0xF << 76 | 0x3 << 62) | 0x7 << 76 | 0x2 << 62))


def marked(text: str) -> str:
    """Replaces the last three bytes of an id with a keyed hash of the rest."""
    return text[:-6] + hashlib.blake2s(text[:-6].encode(), digest_size=3, key=SECRET).hexdigest()
