"""Runs the Node example into its failures: node_example.py CLUSTER NODE_MODULES [NODE ...]

CLUSTER is the folder of a running development node, and each NODE is a release of Node, by default the installed one.
"""

import hashlib
import os
import shutil
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import okno
from grpc import StatusCode
from okno import v1
from rig import OFFICE, PATIENCE, PORTAL, ROOT, Link, Rig, abort, document

cluster, modules, *programs = sys.argv[1:]
RESULT = b"<result/>"
RESULT_ID = hashlib.sha256(RESULT).hexdigest()


def run(rig, node, endpoints, office=OFFICE, order=""):
    """Returns the example's exit status, output and errors."""
    for name, path in {"ca": rig.ca, **rig.pair(PORTAL)}.items():
        shutil.copy(path, rig.folder / f"{name}.pem")
    (scan := rig.folder / "scan.xml").write_bytes(document(100))
    arguments = [rig.folder, ",".join(endpoints), office, "выписка егрн", order or okno.request_id(), scan]
    # What one release of Node warns about, a later one refuses.
    command = [node, "--throw-deprecation", ROOT / "proto/node/portal.js", *arguments]
    done = subprocess.run(command, env=os.environ | {"NODE_PATH": modules}, capture_output=True, encoding="utf-8", timeout=PATIENCE, check=False)
    return done.returncode, done.stdout, done.stderr


def answer(name, **fields):
    return lambda *_: [getattr(v1, f"{name}Response")(**fields)]


def ready_case(rig, **changed):
    """Starts a mock node on which any application is ready at once."""

    def content(request, _):
        assert (request.id, request.case_id) == (RESULT_ID, "case")
        yield from (v1.GetFileContentResponse(data=piece) for piece in (b"", RESULT[:4], RESULT[4:]))

    answers = {
        "ListServiceSummaries": {"services": [{"code": "some"}]},
        "GetService": {"service": {}},
        "UploadPiece": {"received": 100},
        "FinishUpload": {},
        "SubmitApplication": {"case_id": "case"},
        "GetCase": {"case": {"state": v1.CASE_STATE_READY_FOR_ISSUE, "documents": [{"number": 2, "kind": "result"}]}},
        "ListScans": {"scans": [{"document": 2, "files": [{"id": RESULT_ID, "name": "a.xml"}]}]},
    }
    return rig.mock(**{name: answer(name, **fields) for name, fields in answers.items()} | {"GetFileContent": content} | changed)


def a_nodes_refusal_shows_its_reason_and_fields(rig, node):
    status, _, errors = found = run(rig, node, rig.nodes, office="nowhere")
    assert status == 1 and errors.startswith("refused OFFICE_UNKNOWN: "), found
    status, _, errors = found = run(rig, node, rig.nodes, order="x" * 1000)
    assert status == 1 and errors.startswith("refused FIELD_TOO_LONG: ") and "\n  key: " in errors, found


def any_other_failure_has_an_unknown_outcome(rig, node):
    for end, expected in [
        (lambda _, context: abort(context, StatusCode.RESOURCE_EXHAUSTED, "OVERLOADED"), "unknown OVERLOADED: "),
        (lambda _, context: abort(context, StatusCode.INTERNAL, "INTERNAL"), "unknown INTERNAL: "),
        (lambda _, context: context.abort(StatusCode.PERMISSION_DENIED, "from a proxy"), "unknown: from a proxy"),
    ]:
        status, _, errors = found = run(rig, node, [ready_case(rig, SubmitApplication=end)])
        assert status == 1 and errors.startswith(expected), found


def an_upload_goes_to_the_next_node_unless_the_file_is_refused(rig, node):
    for code, reason, expected in [
        (StatusCode.RESOURCE_EXHAUSTED, "OVERLOADED", 0),
        (StatusCode.FAILED_PRECONDITION, "UPLOAD_INCOMPLETE", 0),
        (StatusCode.PERMISSION_DENIED, "ACCESS_DENIED", 1),
    ]:
        first = ready_case(rig, FinishUpload=lambda _, context, end=(code, reason): abort(context, *end))
        status, _, errors = found = run(rig, node, [first, ready_case(rig)])
        assert status == expected and reason in errors, found


def a_watch_is_reopened_unless_it_is_refused(rig, node):
    tokens = []

    def watch(request, context):
        tokens.append(request.resume_token)
        yield v1.WatchCasesResponse(resume_token=request.resume_token + "+")
        if len(tokens) == 1:
            context.abort(StatusCode.UNKNOWN, "from a proxy")
        abort(context, StatusCode.PERMISSION_DENIED, "ACCESS_DENIED")

    draft = answer("GetCase", case={"state": v1.CASE_STATE_DRAFT}, meta={"resume_token": "start"})
    status, _, errors = found = run(rig, node, [ready_case(rig, GetCase=draft, WatchCases=watch)])
    assert status == 1 and errors.startswith("refused ACCESS_DENIED: "), found
    assert len(tokens) == 2 and all(token.startswith("start") for token in tokens), tokens


def a_download_names_its_case_and_is_checked(rig, node):
    assert (found := run(rig, node, [ready_case(rig)])) == (0, "submitted case\nresult a.xml 9\n", ""), found
    found = run(rig, node, [ready_case(rig, GetFileContent=answer("GetFileContent", data=b"<forged/>"))])
    assert found == (1, "submitted case\n", "a.xml: the content does not match the file's id\n"), found


def a_certificate_without_a_listed_address_is_not_trusted(rig, node):
    # The node's certificate has 127.0.0.1 and `localhost`, but not this loopback address.
    listener = rig.enter_context(socket.create_server(("127.0.0.2", 0)))
    Link(listener, ready_case(rig), 0)
    rig.callback(listener.shutdown, socket.SHUT_RDWR)
    status, output, errors = found = run(rig, node, [f"127.0.0.2:{listener.getsockname()[1]}"])
    assert (status, output) == (1, "") and "certificate has none of the addresses" in errors, found


def check(scenario, node):
    with Rig(cluster, None) as rig:
        scenario(rig, node)
    print("ok", node, scenario.__name__, flush=True)


SCENARIOS = [
    a_certificate_without_a_listed_address_is_not_trusted,
    a_nodes_refusal_shows_its_reason_and_fields,
    any_other_failure_has_an_unknown_outcome,
    an_upload_goes_to_the_next_node_unless_the_file_is_refused,
    a_watch_is_reopened_unless_it_is_refused,
    a_download_names_its_case_and_is_checked,
]
with ThreadPoolExecutor(2) as pool:
    checks = [pool.submit(check, scenario, node) for node in programs or ["node"] for scenario in SCENARIOS]
for one in checks:
    one.result()
