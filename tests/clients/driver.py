"""Lets the scenarios drive the Python package: driver.py CONTEXT. `workstation --driver CONTEXT` is its Rust twin.

Each line of input is `[verb, name, data]`. Each line of output is data, null, or `[outcome, reason, message]`. Data are
bytes or an encoded message, in hexadecimal.
"""

import functools
import json
import sys

import okno
from okno import v1

OUTCOMES = {okno.Refused: "refused", okno.NotApplied: "not applied", okno.OutcomeUnknown: "unknown"}
client, responses = okno.Client.from_context(sys.argv[1]), iter(())


@functools.lru_cache(maxsize=1)
def request(name, data):
    """A repeated command reuses its request object."""
    return getattr(v1, name).FromString(data)


for line in sys.stdin:
    verb, name, data = json.loads(line)
    data, reply = bytes.fromhex(data), None
    try:
        match verb:
            case "call":
                reply = client.call(request(name, data)).SerializeToString().hex()
            case "upload":
                reply = client.upload(name, data).id.encode().hex()
            case "download":
                reply = client.download(name).hex()
            case "open":
                responses = client.stream(request(name, data))
            case "next":
                reply = next((one.SerializeToString().hex() for one in responses), None)
    except okno.Error as error:
        reply = [OUTCOMES[type(error)], error.reason, str(error)]
    print(json.dumps(reply), flush=True)
