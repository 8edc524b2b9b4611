"""Calls, files and streams that survive the loss of a node."""

import hashlib
import inspect
import time
import tomllib
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, ClassVar, Self

from okno import v1
from okno._calls import METHODS, Calls  # type: ignore[import]
from okno._context import FileBytes, seconds
from okno._earlier import Earlier
from okno._hold_back import HELD_BACK, OVERLOADED
from okno._ids import marked, request_id
from okno._streams import Stream
from okno._transport import Closed, ClosedOnRetry, Retries, Timeouts, Transport, copy
from okno._upload import store
from okno.outcomes import Error, NotApplied, OutcomeUnknown, Refused
from okno.outcomes import outcome as outcome  # noqa: PLC0414

# A program may change the next four values before it creates a client.
# This is `Timeouts.attempt` for a client that is given no `timeouts`.
ATTEMPT_SECONDS = Timeouts.attempt
# This is the pause between attempts.
PAUSE_SECONDS = 0.2
# No piece of an upload is larger.
PIECE_BYTES = 64 * 1024
# These options suit a program's own channel on a fast link. A client takes those that the program has added or changed.
OPTIONS: list[tuple[str, Any]] = [
    ("grpc.keepalive_time_ms", 2000),
    ("grpc.keepalive_timeout_ms", 2000),
    ("grpc.http2.ping_timeout_ms", 2000),
    ("grpc.http2.max_pings_without_data", 0),
    ("grpc.max_reconnect_backoff_ms", 2000),
    ("grpc.max_receive_message_length", 16 * 1024 * 1024),
]
_UNCHANGED_OPTIONS = tuple(OPTIONS)

# These requests ask for one more of something, so the same contents are a new action each time.
RECURRING = (v1.PullMessagesRequest, v1.TakeTicketRequest, v1.CallNextRequest, v1.CallAgainRequest)


class Client(Calls):
    """A connection to all nodes of a cluster. Threads may share it.

    `call` sends any unary request, and `stream` opens any server stream. Both try node after node for `patience` seconds,
    and then raise an `okno.Error`. A certificate or key that is given as a `Path` is read again when it changes.

    `call` writes a request id into a request that has none. Sending that object again is a retry after an unknown outcome,
    and a new action after a definite failure. After a success it is a retry, unless it is `RECURRING` or `fresh_ids` is set.
    """

    earlier: ClassVar[Earlier] = Earlier.NONE
    """The behaviours of an earlier release. Set it on this class or a subclass before creating a client."""

    def __init__(
        self,
        endpoints: Sequence[str],
        ca: bytes | Path,
        cert: bytes | Path,
        key: bytes | Path,
        language: str = "ru",
        patience: float = 30,
        *,
        cluster: str = "",
        workstation: str = "",
        fresh_ids: bool = False,
        timeouts: Timeouts | None = None,
        options: Sequence[tuple[str, Any]] = (),
    ) -> None:
        if not endpoints:
            raise ValueError("expected at least one endpoint")
        endpoints = [endpoint.strip().removeprefix("https://").rstrip("/") for endpoint in endpoints]
        timeouts = timeouts or Timeouts(attempt=ATTEMPT_SECONDS)
        options = [*(one for one in OPTIONS if one not in _UNCHANGED_OPTIONS), *options]
        self._transport = Transport(endpoints, (ca, cert, key), cluster, language, patience, timeouts, options, self.earlier, _pause)
        self._workstation, self._fresh_ids = workstation, fresh_ids

    @classmethod
    def from_context(
        cls, path: str | Path, language: str = "ru", patience: float | None = None, *, identity: str = "", **more: Any
    ) -> Self:
        """Reads a context file of `oknoctl`. `identity` names one of its further identities; `more` goes to `Client`.

        A subclass gets the context's `cluster` and `workstation` if its constructor takes them. One that takes neither is
        written for certificates as `bytes`, and gets them so.
        """
        context = tomllib.loads(Path(path).read_text(encoding="utf-8-sig"))
        if identity:
            context |= context.get("identity", {})[identity]
        keywords = [name for name in ("cluster", "workstation") if _takes(cls.__init__, name)]
        files: list[Any] = [Path(path).absolute().parent / context[name] for name in ("ca", "cert", "key")]
        if Earlier.CONTEXT in cls.earlier:
            context, files = {"endpoints": context["endpoints"]}, [file.read_bytes() for file in files]
        elif not keywords:
            files = [FileBytes.read(file) for file in files]
        ca, cert, key = files
        patience = seconds(context.get("deadline", "30s")) if patience is None else patience
        more = {name: context[name] for name in keywords if name in context} | more
        return cls(context["endpoints"], ca, cert, key, language, patience, **more)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Closes the connections. Watches end, and other calls fail."""
        self._transport.close()

    def pages(self, request: Any) -> Iterator[Any]:
        """Yields the responses to a request for a list, to the last page."""
        request = copy(request)
        while True:
            page = self._call(request)
            yield page
            field, position = _next_page(page)
            if not position:
                return
            if position == getattr(request, field):
                raise Error("the list does not advance")
            setattr(request, field, position)

    def upload(self, name: str, content: bytes, office: str = "") -> v1.NamedFile:
        """Stores a file. Only staff name an `office`."""
        upload = v1.Upload(id=hashlib.sha256(content).hexdigest(), office=office, size=len(content), name=name)
        store(self._transport, upload, content, self._workstation, PIECE_BYTES)
        return v1.NamedFile(id=upload.id, name=name)

    def download(self, file_id: str, case_id: str = "", carried: v1.CarriedMessage | None = None) -> bytes:
        """Returns a file's content, checked against its id. `case_id` or `carried` names what gives access to it."""
        with self._stream(v1.GetFileContentRequest(id=file_id, case_id=case_id, carried=carried)) as pieces:
            content = b"".join(piece.data for piece in pieces)
        if hashlib.sha256(content).hexdigest() != file_id.lower():
            raise Error("the content does not match the file's id")
        return content

    def watch_cases(self, resume_token: str = "", case_id: str = "") -> Stream[v1.WatchCasesResponse]:
        """Yields each change once, and progress messages between them. Save `resume_token` to go on after a restart."""
        return self._stream(v1.WatchCasesRequest(resume_token=resume_token, case_id=case_id))

    def _stream(self, request: Any) -> Stream[Any]:
        _expect(request, "stream")
        return Stream(self._transport, request)

    def _call(self, request: Any) -> Any:
        _expect(request, "call")
        if "meta" not in request.DESCRIPTOR.fields_by_name:
            return self._persist(request, is_write=False)
        # Attempt 1 with a marked id means that the id is spent. Any other id may have been sent before.
        meta = request.meta
        if not meta.request_id or (meta.attempt == 1 and meta.request_id == marked(meta.request_id)):
            meta.request_id, meta.attempt = marked(request_id()), 1
        else:
            meta.attempt = max(meta.attempt, 2)
        meta.workstation = meta.workstation or self._workstation
        sent, is_spent = copy(request), False
        # Another thread may send the same object before this call ends, and that is a retry.
        meta.attempt = max(meta.attempt, 2)
        try:
            response = self._persist(sent, is_write=True)
            is_spent = self._fresh_ids or isinstance(request, RECURRING)
            return response
        except NotApplied as error:
            if sent.meta.attempt > 1:
                kind = ClosedOnRetry if isinstance(error, Closed) else OutcomeUnknown
                raise kind("an earlier attempt may still take effect", error.reason, error.details) from error
            is_spent = True
            raise
        except Refused as error:
            # These refusals say nothing about an earlier attempt.
            is_spent = sent.meta.attempt == 1 or not error.reason.startswith(("ACCESS_", "CERTIFICATE_", "REQUEST_ID_"))
            raise
        finally:
            is_spent = is_spent and Earlier.IDS not in self._transport.earlier
            meta.attempt = 1 if is_spent and meta.request_id == marked(meta.request_id) else max(sent.meta.attempt, 2)

    def _persist(self, request: Any, is_write: bool) -> Any:
        """Sends a request to node after node."""
        # Under the short deadline, a node says in time why it cannot answer. A large response needs the long one.
        retries, is_long = Retries(self._transport), not is_write
        hold_back, is_repeat = self._transport.hold_back, False
        while True:
            node = self._transport.node
            if not hold_back.lets_through(is_repeat, time.monotonic()) and not self._transport.is_closed:
                retries.failed(None, NotApplied(*HELD_BACK))
                is_repeat = True
                continue
            call = self._transport.send(node, request, is_long)
            try:
                response = call.response(request, may_move=True)
            except Error as failure:
                if failure.reason == OVERLOADED or isinstance(failure, Refused):
                    hold_back.answered(is_repeat, failure.reason == OVERLOADED, time.monotonic())
                if isinstance(failure, OutcomeUnknown):
                    is_long = bool(call.headers)
                    if is_write:
                        request.meta.attempt += 1
                retries.failed(node, failure)
                is_repeat = True
            else:
                hold_back.answered(is_repeat, False, time.monotonic())
                return response


def _pause() -> None:
    time.sleep(PAUSE_SECONDS)


def _takes(function: Any, keyword: str) -> bool:
    return any(one.name == keyword or one.kind is one.VAR_KEYWORD for one in inspect.signature(function).parameters.values())


def _expect(request: Any, method: str) -> None:
    if type(request) not in METHODS:
        raise TypeError(f"{type(request).__name__} is the request of neither a unary method nor a server stream")
    if (needed := METHODS[type(request)][2]) != method:
        raise TypeError(f"{type(request).__name__} must be passed to Client.{needed}")


def _next_page(page: Any) -> tuple[str, str | int]:
    """Returns the request's field that selects the next page, and its value, which is empty after the last page."""
    if isinstance(page, v1.ListMissingFilesResponse):
        return "after", page.next
    if isinstance(page, v1.ListOfficeTasksResponse):
        return "after", page.tasks[-1].number if page.tasks else 0
    if isinstance(page, v1.ListCheckpointsResponse):
        return "after", page.checkpoints[-1].number if page.checkpoints else 0
    return "page_token", getattr(page, "next_page_token", "")
