"""How every client must behave: suite.py CLUSTER WORKSTATION [PART OF A NAME ...]

CLUSTER is the folder of three running development nodes, and WORKSTATION is the program with the Rust driver. Scenarios
run side by side, so each looks only at its own cases and tickets.
"""

import asyncio
import itertools
import json
import shutil
import subprocess
import sys
import threading
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc
import okno
from grpc import StatusCode
from okno import v1
from rig import (
    ADMIN,
    CLERK,
    OFFICE,
    PATIENCE,
    PORTAL,
    SERVICE,
    Rig,
    abort,
    application,
    document,
    drivers,
    eventually,
    failure,
)

SCENARIOS = []
UNSENT = ("not applied", "UNREACHABLE")
SOME_SERVICES = v1.ListServicesRequest(page_size=1)
FILE = "0" * 64


def both(scenario):
    SCENARIOS.extend((scenario, client) for client in ("rust", "python"))


def python_only(scenario):
    """Marks a scenario about a part of the package that the Rust library does not have."""
    SCENARIOS.append((scenario, "python"))


def ticket():
    return v1.TakeTicketRequest(office=OFFICE, service=SERVICE, purpose=v1.VISIT_PURPOSE_APPLY)


def until(responses, is_last):
    seen, end = [], time.monotonic() + PATIENCE
    while not seen or not is_last(seen[-1]):
        assert time.monotonic() < end, "the awaited response does not come"
        seen.append(next(responses))
    return seen


def raised(kind, action, *arguments):
    try:
        action(*arguments)
    except kind as error:
        return error
    raise AssertionError("it has succeeded")


def client_with(rig, earlier, context, **arguments):
    """Returns a client with the named behaviours of version 0.3.0."""

    class Portal(okno.Client):
        pass

    Portal.earlier = okno.Earlier[earlier]
    return rig.enter_context(Portal.from_context(context, **arguments))


def presented_certificate(_, context):
    yield v1.GetCaseResponse(case=v1.Case(office=context.auth_context()["x509_pem_cert"][0].strip()))


def stay_silent(context):
    ended = threading.Event()
    if context.add_callback(ended.set):
        ended.wait()


@both
def a_download_of_only_keep_alives_ends(rig):
    def content(*_):
        yield v1.GetFileContentResponse(file=v1.FileRef(size=9))
        while True:
            time.sleep(0.5)
            yield v1.GetFileContentResponse()

    client = rig.client(rig.mock(GetFileContent=content), deadline="1s")
    assert failure(client.download, FILE)[:2] == ("not applied", "FILE_OUT_OF_REACH")


@both
def a_slow_link_carries_lists_and_files(rig):
    client, content = rig.client(rig.link(rate=16_000).address), document(100_000)
    assert client.call(v1.ListServicesRequest()).ByteSize() > 90_000
    assert client.download(client.upload(content)) == content


@both
def a_silent_stream_is_reopened_although_pings_are_answered(rig):
    def watch(request, context):
        yield v1.WatchCasesResponse(resume_token=request.resume_token + "+")
        stay_silent(context)

    responses = rig.client(rig.mock(WatchCases=watch), deadline="15s").stream(v1.WatchCasesRequest())
    assert [next(responses).resume_token for _ in range(2)] == ["+", "++"]


@both
def a_stream_that_always_ends_at_once_fails(rig):
    client = rig.client(rig.mock(WatchCases=lambda *_: ()), deadline="1s")
    assert failure(next, client.stream(v1.WatchCasesRequest()))[0] == "not applied"


@both
def a_download_that_always_breaks_ends(rig):
    def content(_, context):
        yield v1.GetFileContentResponse(file=v1.FileRef(size=9))
        abort(context, StatusCode.UNAVAILABLE, "FILE_OUT_OF_REACH")

    client = rig.client(rig.mock(GetFileContent=content), deadline="3s")
    assert failure(client.download, FILE)[:2] == ("not applied", "FILE_OUT_OF_REACH")


@both
def an_upload_to_a_forgetful_node_ends(rig):
    for answers in [0], [0, 10, 20]:
        calls = itertools.count()

        def piece(*_, answers=answers, calls=calls):
            yield v1.UploadPieceResponse(received=answers[next(calls) % len(answers)], served_by=1)

        client = rig.client(rig.mock(UploadPiece=piece), deadline="3s")
        assert failure(client.upload, document(100))[:2] == ("not applied", "FILES_UNAVAILABLE")
        assert next(calls) < 300, "the client does not pause"


@both
def a_round_robin_balancer_carries_files(rig):
    client = rig.client(rig.nginx(is_plain=True))
    for content in document(2_000), document(440_000):
        assert client.download(client.upload(content)) == content


@both
def a_quiet_stream_opens_through_a_balancer(rig):
    def watch(*_):
        # This is the interval of a node's keep-alives.
        time.sleep(10)
        yield v1.WatchQueueResponse(resume_token="late")

    rig.nodes = [rig.mock(WatchQueue=watch)] * 3
    assert next(rig.client(rig.nginx(is_plain=True)).stream(v1.WatchQueueRequest(follow=True))).resume_token == "late"


@both
def a_long_refusal_fits_the_default_buffer_of_nginx(rig):
    client, request = rig.client(rig.nginx(is_plain=True), deadline="40s"), application()
    form = rig.direct().call(v1.GetServiceRequest(code="mvd.passport-abroad", with_schema=True))
    answers = {key.title().replace("_", ""): value for key, value in json.loads(form.example_json).items()}
    request.application.service, request.application.edition = form.service.code, form.service.edition
    request.application.answers_json = json.dumps(answers)
    assert (found := failure(client.call, request))[:2] == ("refused", "ANSWERS_INVALID"), found
    assert client.call(SOME_SERVICES).services


@both
def the_shipped_balancer_serves_only_its_own_client(rig):
    address = rig.nginx()
    client = rig.client(address)
    watch = client.stream(v1.WatchCasesRequest())
    next(watch)
    case = client.call(application(client.upload(document(100_000)))).case_id
    until(watch, lambda one: one.changed.case_id == case)
    stranger = rig.client(address, who=CLERK, deadline="5s")
    assert "403" in (found := failure(stranger.call, v1.GetCaseRequest(case_id=case)))[2], found


@both
def a_renewed_certificate_is_used_once_it_is_whole(rig):
    link = rig.link(rig.mock(GetCase=presented_certificate))
    files = {name: shutil.copy(path, rig.folder) for name, path in rig.pair(PORTAL).items()}
    client = rig.client(link.address, **files)

    def presents(who):
        link.cut()
        return client.call(v1.GetCaseRequest()).case.office == rig.pair(who)["cert"].read_text().strip()

    assert presents(PORTAL)
    shutil.copyfile("/dev/null", files["cert"])
    assert presents(PORTAL)
    shutil.copy(rig.pair(CLERK)["cert"], files["cert"])
    assert presents(PORTAL)
    shutil.copy(rig.pair(CLERK)["key"], files["key"])
    assert presents(CLERK)


@both
def a_reused_request_acts_again_unless_the_caller_gave_its_id(rig):
    client, request = rig.client(who=CLERK), ticket()
    assert len({client.call(request).ticket.number for _ in range(3)}) == 3
    request.meta.request_id = okno.request_id()
    assert len({client.call(request).ticket.number for _ in range(3)}) == 1


@both
def the_context_may_have_der_files_a_cluster_and_a_workstation(rig):
    files = {name: rig.folder / name for name in ("ca", "cert", "key")}
    for name, source in {"ca": rig.ca, **rig.pair(CLERK)}.items():
        kind = "pkey" if name == "key" else "x509"
        subprocess.run(["openssl", kind, "-in", source, "-outform", "der", "-out", files[name]], check=True)
    client = rig.client(f"https://{rig.nodes[0]}/", cluster="dev", workstation="ws-7", **files)
    history = rig.direct(CLERK).call(v1.GetCaseHistoryRequest(case_id=client.call(application()).case_id))
    assert history.events[0].actor.workstation == "ws-7"


@both
def an_unsent_request_is_not_applied_and_names_the_cause(rig):
    for endpoints, keys, cause in [
        ([], {"ca": rig.cluster / "ca/peers.pem"}, "certificate"),
        ([], {"key": rig.pair(CLERK)["key"]}, "key"),
        ([], {"cluster": "other"}, "expected other"),
        ([rig.nobody()], {"deadline": "3s"}, "refused"),
    ]:
        found = failure(rig.client(*endpoints, **{"deadline": "1h"} | keys).call, application())
        assert found[:2] == UNSENT and cause in found[2].lower(), found


@both
def a_certificate_of_another_authority_has_a_definite_outcome(rig):
    client = rig.client(cert=rig.cluster / "node-1/peer.pem", key=rig.cluster / "node-1/peer.key", deadline="5s")
    # gRPC for Python does not pass on the node's alert.
    assert (found := failure(client.call, application()))[:2] in (("refused", "CERTIFICATE_UNTRUSTED"), UNSENT), found


@both
def a_cut_after_sending_is_unknown_although_later_attempts_are_unsent(rig):
    def take(*_):
        link.is_down = True
        link.cut()
        yield v1.TakeTicketResponse()

    link = rig.link(rig.mock(TakeTicket=take))
    assert failure(rig.client(link.address, deadline="10s").call, ticket())[0] == "unknown"


@both
def a_lost_response_is_fetched_from_another_node(rig):
    link, workstation = rig.link(), okno.request_id()
    client = rig.client(link.address, rig.nodes[1], who=CLERK, workstation=workstation)
    client.call(SOME_SERVICES)
    link.is_deaf = True
    number = client.call(ticket()).ticket.number
    client.call(SOME_SERVICES)
    events = client.stream(v1.WatchQueueRequest(office=OFFICE))
    assert [one.ticket.number for one in events if one.actor.workstation == workstation] == [number]


@both
def a_call_leaves_a_frozen_leader_as_soon_as_another_node_names_a_successor(rig):
    is_frozen, attempts = threading.Event(), []

    def former(context):
        if is_frozen.is_set():
            stay_silent(context)
        return {"okno-served-by": "1", "okno-leader": "1"}

    def take(request, _):
        attempts.append((request.meta.request_id, request.meta.attempt))
        yield v1.TakeTicketResponse()

    successor = rig.mock(lambda _: {"okno-served-by": "2", "okno-leader": "2"}, TakeTicket=take)
    client = rig.client(rig.mock(former, TakeTicket=take), successor)
    client.call(ticket())
    is_frozen.set()
    began = time.monotonic()
    client.call(ticket())
    # An attempt would time out after 3 s in Rust, and after 5 s in Python.
    assert time.monotonic() - began < 2.8
    assert [attempt for _, attempt in attempts if attempt > 1] == [2]


@python_only
def a_client_whose_calls_are_turned_away_holds_most_of_them_back(rig):
    arrived = []

    def refuse(_, context):
        arrived.append(time.monotonic())
        abort(context, StatusCode.RESOURCE_EXHAUSTED, "OVERLOADED")
        yield

    client = rig.enter_context(okno.Client.from_context(rig.context([rig.mock(TakeTicket=refuse)], deadline="3s")))
    errors = list(ThreadPoolExecutor(20).map(lambda _: raised(okno.NotApplied, client.call, ticket()), range(20)))
    assert {error.reason for error in errors} == {"OVERLOADED"}
    # Each thread tries five times a second, which would make 300 attempts.
    assert 20 <= len(arrived) < 100, len(arrived)


@both
def a_foreign_case_or_file_is_refused_like_a_missing_one(rig):
    client, clerk = rig.client(), rig.direct(CLERK)
    file = clerk.upload("a.xml", document(100), OFFICE).id
    case = clerk.call(application(file)).case_id
    assert failure(client.call, v1.GetCaseRequest(case_id=case))[:2] == ("refused", "CASE_UNKNOWN")
    assert failure(client.download, file)[:2] == failure(client.download, FILE)[:2] == ("refused", "FILE_UNKNOWN")


@both
def a_watch_of_cases_leaves_a_deaf_node_and_misses_nothing(rig):
    link, portal = rig.link(), rig.direct()
    watch = rig.client(link.address, rig.nodes[1]).stream(v1.WatchCasesRequest())
    next(watch)
    link.is_deaf = True
    cases = [portal.call(application()).case_id for _ in range(3)]
    seen = [one.changed for one in until(watch, lambda one: one.changed.case_id == cases[-1])]
    assert [one.case_id for one in seen if one.case_id in cases and one.event.kind == "opened"] == cases


@both
def broken_streams_resume_at_their_position(rig):
    def broken(respond):
        def method(request, context):
            yield from respond(request)
            abort(context, StatusCode.RESOURCE_EXHAUSTED, "WATCH_TOO_SLOW")

        return method

    def content(request):
        assert (request.case_id, request.carried.token, request.offset + request.length) == ("case", "token", 5)
        yield v1.GetFileContentResponse(file=v1.FileRef(size=9))
        yield v1.GetFileContentResponse(offset=request.offset, data=b"%d" % request.offset)

    node = rig.mock(
        WatchQueue=broken(lambda request: [v1.WatchQueueResponse(resume_token=request.resume_token + "+")]),
        WatchBoard=broken(lambda request: [v1.WatchBoardResponse(sequence=request.after + 1)]),
        GetFileContent=broken(content),
    )
    client = rig.client(node)
    queue = client.stream(v1.WatchQueueRequest(follow=True))
    assert [next(queue).resume_token for _ in range(3)] == ["+", "++", "+++"]
    board = client.stream(v1.WatchBoardRequest())
    assert [next(board).sequence for _ in range(3)] == [1, 2, 3]
    part = v1.GetFileContentRequest(offset=2, length=3, case_id="case", carried=v1.CarriedMessage(token="token"))
    assert b"".join(one.data for one in client.stream(part)) == b"234"


@both
def a_broken_backup_is_not_started_again(rig):
    calls = itertools.count()

    def backup(_, context):
        yield v1.CreateBackupResponse(served_by=next(calls))
        abort(context, StatusCode.UNAVAILABLE, "NODE_CLOSED")

    responses = rig.client(rig.mock(CreateBackup=backup)).stream(v1.CreateBackupRequest())
    assert failure(list, responses)[1] == "NODE_CLOSED" and next(calls) == 1


@both
def a_node_serves_the_other_streams(rig):
    clerk, admin = rig.client(who=CLERK), rig.client(who=ADMIN)
    first, second = (clerk.call(ticket()) for _ in range(2))
    queue = clerk.stream(v1.WatchQueueRequest(office=OFFICE, follow=True, resume_token=first.meta.resume_token))
    until(queue, lambda one: one.ticket.number == second.ticket.number)
    assert next(clerk.stream(v1.WatchBoardRequest(office=OFFICE))).anew
    admin.call(SOME_SERVICES)
    assert next(admin.stream(v1.WatchNoticesRequest())).served_by
    assert "metrics.txt" in {one.part for one in admin.stream(v1.GetSupportDataRequest())}


@both
def a_reader_that_stops_holds_back_the_node_and_loses_nothing(rig):
    sent, count, event = [], 1000, v1.JournalEvent(text="x" * 64_000)

    def watch(request, _):
        for number in range(int(request.resume_token or 0) + 1, count + 1):
            sent.append(time.monotonic())
            yield v1.WatchCasesResponse(resume_token=str(number), changed=v1.CaseChanged(event=event))

    client = rig.client(rig.mock(WatchCases=watch))
    responses = client.stream(v1.WatchCasesRequest())
    next(responses)
    before = client.peak_bytes()
    eventually(lambda: time.monotonic() - sent[-1] > 3)
    assert len(sent) < count / 4 and client.peak_bytes() - before < 16 << 20, len(sent)
    expected = range(2, len(sent) + 5)
    assert [int(next(responses).resume_token) for _ in expected] == list(expected)


@python_only
def a_watch_starts_at_once_and_another_thread_ends_it(rig):
    client, pool = rig.direct(), ThreadPoolExecutor(1)
    watches = [client.watch_cases(), client.watch_cases()]
    case = client.call(application()).case_id
    for watch, stop in zip(watches, [watches[0].close, client.close], strict=True):
        until(watch, lambda one: one.changed.case_id == case)
        reader = pool.submit(list, watch)
        eventually(reader.running)
        stop()
        assert reader.exception(PATIENCE) is None
    assert raised(ValueError, client.call, SOME_SERVICES).reason == "CLIENT_CLOSED"


@python_only
def a_generated_id_stays_readable_and_is_replaced_only_after_a_definite_outcome(rig):
    codes, seen = [StatusCode.ABORTED, StatusCode.FAILED_PRECONDITION, StatusCode.UNAVAILABLE, None, None], []

    def submit(request, context):
        seen.append(request.meta.request_id)
        if code := codes[len(seen) - 1]:
            abort(context, code, "SOME_REASON")
        yield v1.SubmitApplicationResponse()

    context, request = rig.context([rig.mock(SubmitApplication=submit)]), application()
    with okno.Client.from_context(context, patience=0, fresh_ids=True, timeouts=okno.Timeouts(attempt=60, ping=60)) as client:
        for kind in okno.OutcomeUnknown, okno.Refused, okno.NotApplied:
            raised(kind, client.call, request)
        client.call(request)
        client.call(request)
    assert [seen.index(one) for one in seen] == [0, 0, 2, 3, 4] and request.meta.request_id == seen[-1]


@python_only
def a_request_that_is_sent_again_while_in_flight_is_a_retry(rig):
    seen, request = set(), ticket()

    def take(request, _):
        seen.add(request.meta.attempt)
        eventually(lambda: len(seen) > 1)
        yield v1.TakeTicketResponse(ticket=v1.Ticket(number=request.meta.request_id))

    async def twice(client):
        first = asyncio.create_task(asyncio.to_thread(client.call, request))
        await asyncio.to_thread(eventually, lambda: seen)
        assert await asyncio.to_thread(client.call, request) == await first

    with okno.Client.from_context(rig.context([rig.mock(TakeTicket=take)]), timeouts=okno.Timeouts(attempt=60, ping=60)) as client:
        asyncio.run(twice(client))


@python_only
def pages_end_on_every_kind_of_list(rig):
    assert len(list(rig.direct(CLERK).pages(v1.ListDesksRequest(office=OFFICE)))) == 1
    node = rig.mock(
        ListCases=lambda *_: [v1.ListCasesResponse(next_page_token="same")],
        ListOfficeTasks=lambda request, _: [v1.ListOfficeTasksResponse(tasks=[{"number": 7}] * (request.after < 7))],
    )
    with okno.Client.from_context(rig.context([node])) as client:
        assert [len(page.tasks) for page in client.pages(v1.ListOfficeTasksRequest())] == [1, 0]
        assert "advance" in str(raised(okno.Error, list, client.pages(v1.ListCasesRequest())))
        assert "Client.stream" in str(raised(TypeError, client.call, v1.WatchBoardRequest()))


@python_only
def a_proxy_that_refuses_is_not_applied_and_can_be_turned_off(rig):
    proxy = [("grpc.http_proxy", f"http://{rig.nobody()}")]
    with okno.Client.from_context(rig.context(), patience=0, options=proxy) as client:
        assert raised(okno.NotApplied, client.call, application()).reason == "UNREACHABLE"
    with okno.Client.from_context(rig.context(), options=[*proxy, ("grpc.enable_http_proxy", 0)]) as client:
        assert client.call(SOME_SERVICES).services


@python_only
def a_subclass_with_the_constructor_of_0_3_0_reads_any_context(rig):
    class Portal(okno.Client):
        def __init__(self, endpoints, ca, cert, key, language="ru", patience=30):
            super().__init__(endpoints, ca, cert, key, language, patience)
            self.channel = rig.enter_context(grpc.secure_channel(endpoints[0], grpc.ssl_channel_credentials(ca, key, cert)))

    for keys in {"cluster": "dev"}, {"workstation": "ws-7"}, {}:
        client = Portal.from_context(rig.context(**keys))
        rig.callback(client.close)
        grpc.channel_ready_future(client.channel).result(PATIENCE)
        assert client.call(SOME_SERVICES).services


@python_only
def a_subclass_of_0_4_0_gets_paths_keywords_and_renewed_certificates(rig):
    class Open(okno.Client):
        def __init__(self, *arguments, **more):
            super().__init__(*arguments, **more)
            self.given = Path(arguments[2]), more

    class Plain(okno.Client):
        def __init__(self, endpoints, ca, cert, key, language, patience):
            super().__init__(endpoints, ca, cert, key, language, patience)
            self.name = cert.name

    with Open.from_context(rig.context(cluster="dev", workstation="ws-7"), fresh_ids=True) as client:
        assert client.given == (rig.pair(PORTAL)["cert"], {"cluster": "dev", "workstation": "ws-7", "fresh_ids": True})
    files = {name: shutil.copy(path, rig.folder) for name, path in rig.pair(PORTAL).items()}
    with Plain.from_context(rig.context([rig.mock(GetCase=presented_certificate)], **files)) as client:
        assert client.name == f"{PORTAL}.pem"
        for name, path in rig.pair(CLERK).items():
            shutil.copy(path, files[name])
        assert client.call(v1.GetCaseRequest()).case.office == rig.pair(CLERK)["cert"].read_text().strip()


@python_only
def the_constants_of_0_3_0_can_be_read_and_changed(rig):
    # The constants belong to the whole process, so the program that changes them has its own.
    program = """if True:
        import sys, okno
        from okno.client import ATTEMPT_SECONDS, OPTIONS, PAUSE_SECONDS, PIECE_BYTES, outcome, request_id
        assert (ATTEMPT_SECONDS, PAUSE_SECONDS, PIECE_BYTES) == (5, 0.2, 65536)
        assert dict(OPTIONS)["grpc.max_receive_message_length"] == 16 << 20
        okno.client.ATTEMPT_SECONDS, okno.client.PAUSE_SECONDS, okno.client.PIECE_BYTES = 100, 1.5, 40
        OPTIONS.append(("grpc.primary_user_agent", "portal-17"))
        okno.Client.from_context(sys.argv[1], patience=120).upload("a.xml", bytes(100))
    """
    pieces, finishes = [], []

    def piece(request, _):
        pieces.append(len(request.data))
        yield v1.UploadPieceResponse(received=sum(pieces), served_by=1)

    def finish(_, context):
        finishes.append((time.monotonic(), context.time_remaining(), dict(context.invocation_metadata())["user-agent"]))
        if len(finishes) == 1:
            abort(context, StatusCode.UNAVAILABLE, "NO_LEADER")
        yield v1.FinishUploadResponse()

    subprocess.run([sys.executable, "-c", program, rig.context([rig.mock(UploadPiece=piece, FinishUpload=finish)])], check=True)
    (first, _, _), (second, seconds, agent) = finishes
    assert [size for size in pieces if size] == [40, 40, 20]
    assert second - first >= 1.5 and seconds > 200 and agent.startswith("portal-17"), finishes


@python_only
def a_closed_client_raises_value_error_also_for_a_retry(rig):
    client, request = rig.direct(), application()
    request.meta.request_id = okno.request_id()
    client.close()
    assert isinstance(raised(ValueError, client.call, request), okno.OutcomeUnknown)


@python_only
def earlier_ids_make_every_repetition_a_retry(rig):
    client, request = client_with(rig, "IDS", rig.context(who=CLERK)), ticket()
    assert len({client.call(request).ticket.number for _ in range(3)}) == 1
    codes, seen = [StatusCode.UNAVAILABLE, StatusCode.FAILED_PRECONDITION, StatusCode.UNAVAILABLE], []

    def submit(request, context):
        seen.append(request.meta.request_id)
        yield abort(context, codes[len(seen) - 1], "SOME_REASON")

    context, request = rig.context([rig.mock(SubmitApplication=submit)]), application()
    client = client_with(rig, "IDS", context, patience=0, timeouts=okno.Timeouts(attempt=60, ping=60))
    for kind in okno.NotApplied, okno.Refused, okno.OutcomeUnknown:
        raised(kind, client.call, request)
    assert seen == [request.meta.request_id] * 3


@python_only
def earlier_outcomes_make_an_unreachable_cluster_unknown(rig):
    client = client_with(rig, "OUTCOMES", rig.context([rig.nobody()]), patience=0)
    for action, *arguments in (
        (client.call, application()),
        (client.call, SOME_SERVICES),
        (client.upload, "a.xml", document(100)),
        (client.download, FILE),
        (next, client.watch_cases()),
    ):
        assert raised(okno.OutcomeUnknown, action, *arguments).reason == ""
    client, began = client_with(rig, "OUTCOMES", rig.context(ca=rig.cluster / "ca/peers.pem"), patience=3), time.monotonic()
    raised(okno.OutcomeUnknown, client.call, SOME_SERVICES)
    assert time.monotonic() - began >= 3


@python_only
def earlier_watches_open_at_the_first_read_and_fail_with_their_client(rig):
    client = client_with(rig, "WATCHES", rig.context())
    watch = client.watch_cases()
    before = client.call(application()).case_id
    seen = [next(watch)]
    after = client.call(application()).case_id
    seen += until(watch, lambda one: one.changed.case_id == after)
    assert before not in [one.changed.case_id for one in seen if one.changed.event.kind == "opened"]
    client.close()
    raised(ValueError, list, watch)


@python_only
def an_earlier_context_gives_only_endpoints_and_the_bytes_of_its_files(rig):
    class Portal(okno.Client):
        earlier = okno.Earlier.V0_3

        def __init__(self, *arguments, **more):
            super().__init__(*arguments, **more)
            self.given = arguments, more

    files = {name: shutil.copy(path, rig.folder) for name, path in rig.pair(PORTAL).items()}
    node, contents = rig.mock(GetCase=presented_certificate), [path.read_bytes() for path in (rig.ca, *rig.pair(PORTAL).values())]
    with Portal.from_context(rig.context([node], cluster="other", workstation="ws-7", **files)) as client:
        assert client.given == (([node], *contents, "ru", 30), {})
        for name, path in rig.pair(CLERK).items():
            shutil.copy(path, files[name])
        assert client.call(v1.GetCaseRequest()).case.office == rig.pair(PORTAL)["cert"].read_text().strip()


def main(cluster, workstation, *parts):
    def passes(name):
        (scenario, client), began, problem = chosen[name], time.monotonic(), ""
        try:
            with Rig(cluster, drivers(workstation)[client]) as rig:
                scenario(rig)
        except Exception:  # noqa: BLE001
            problem = traceback.format_exc(-2)
        print(f"{'FAILED' if problem else 'ok'} {name} {time.monotonic() - began:.0f} s\n{problem}", end="", flush=True)
        return not problem

    named = {f"{client}::{scenario.__name__}": (scenario, client) for scenario, client in SCENARIOS}
    chosen = {name: one for name, one in named.items() if not parts or any(part in name for part in parts)}
    results = list(ThreadPoolExecutor(6).map(passes, chosen))
    sys.exit(not results or not all(results))


main(*sys.argv[1:])
