"""Connections to the nodes, single attempts, and the decision to try again."""

import re
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from weakref import WeakSet

import grpc  # type: ignore[import]

from okno import v1
from okno._calls import METHODS  # type: ignore[import]
from okno._context import cluster_of, pem
from okno._earlier import Earlier
from okno._hold_back import HoldBack
from okno.outcomes import (
    UNREACHABLE,
    Error,
    NotApplied,
    OutcomeUnknown,
    Refused,
    outcome,
)

# A request gets the time that it needs on the slowest supported link, which has 128 kbit/s.
SLOWEST_BYTES_PER_SECOND = 16_000
# A ping would wait too long behind a larger request.
BULK_BYTES = 32 * 1024
# For this time, the last working certificate replaces a renewed one that has failed to connect.
FALLBACK_SECONDS = 5
# A call to the leader that is unanswered for this long asks the other nodes who leads. The followers wait as long for it.
ASK_AFTER_SECONDS = 0.2
# The pauses between such questions: short for as long as an election can take, and long afterwards.
QUESTION_PAUSES = (0.04,) * 25 + (0.5,)
HEALTH_CHECK = "/grpc.health.v1.Health/Check"
CLOSED = ("the client is closed", "CLIENT_CLOSED")
MISTRUST = re.compile("certificate", re.IGNORECASE)


@dataclass(frozen=True)
class Timeouts:
    """Time limits in seconds."""

    attempt: float = 5
    """A response must begin within this time."""
    transfer: float = 120
    """A response that has begun must end within this time."""
    ping: float = 2
    """A connection gets a ping after this time without an arriving byte, and has as long again to answer it."""
    silence: float = 20
    """A stream is reopened after this time without a message."""


class Closed(NotApplied, ValueError):
    """The client has been closed. Programs may catch this as the `ValueError` of a closed gRPC channel."""


class ClosedOnRetry(OutcomeUnknown, ValueError):
    """The client has been closed, and an earlier attempt of the request may still take effect."""


class Transport:
    """The channels of a client, which are opened on first use."""

    def __init__(
        self,
        endpoints: Sequence[str],
        sources: Sequence[bytes | Path],
        cluster: str,
        language: str,
        patience: float,
        timeouts: Timeouts,
        options: Sequence[tuple[str, Any]],
        earlier: Earlier,
        pause: Callable[[], None],
    ) -> None:
        self.endpoints, self.patience, self.timeouts = list(endpoints), patience, timeouts
        self.earlier, self.pause = earlier, pause
        # A node that reports work on a file gets this long: ten minutes by default.
        self.work_seconds = 20 * max(patience, 1)
        self.node, self.metadata, self.is_closed = 0, {"accept-language": language}, False
        self._sources, self._cluster, self._options = sources, cluster, dict(options)
        self._working, self._fallback_until = [pem(source) for source in sources], 0.0
        self._channels: dict[tuple[int, bool], tuple[list[bytes], Any]] = {}
        self._failed: list[bytes] = []
        self._calls: WeakSet[Any] = WeakSet()
        self._lock = threading.RLock()
        self.hold_back = HoldBack()
        # The id of the node at each endpoint and that of the leader, as responses have named them.
        self._ids: dict[int, str] = {}
        self._leader = ""
        self._asking = threading.Lock()
        # Nodes up to 0.4.0 deny the health check to some kinds of caller, and record each denial.
        self._may_ask = len(self.endpoints) > 1

    def close(self) -> None:
        with self._lock:
            self.is_closed = True
            for call in list(self._calls):
                call.cancel()
            while self._channels:
                self._channels.popitem()[1][1].close()

    def start(self, node: int, path: str, request: bytes | Iterator[bytes], seconds: float | None, is_bulk: bool) -> "Call":
        files = self._working
        with suppress(OSError):
            fresh = [pem(source) for source in self._sources]
            if fresh != self._failed or time.monotonic() >= self._fallback_until:
                files = fresh
        with self._lock:
            if self.is_closed:
                raise Closed(*CLOSED)
            key = (node, is_bulk)
            if key not in self._channels or self._channels[key][0] != files:
                # A replaced channel closes itself after its last call.
                self._channels[key] = (files, self._connect(node, files, is_bulk))
            channel = self._channels[key][1]
            method = channel.unary_stream(path) if isinstance(request, bytes) else channel.stream_stream(path)
            call = method(request, timeout=seconds, metadata=list(self.metadata.items()))
            self._calls.add(call)
        return Call(self, key, files, call)

    def send(self, node: int, request: Any, is_long: bool = False, is_bulk: bool = False) -> "Call":
        """Starts a unary call. gRPC has one deadline for both sides, so only a long call may outlast the attempt's time."""
        seconds = self.seconds_for(request) + (self.timeouts.transfer if is_long else 0)
        encoded = request.SerializeToString()
        return self.start(node, METHODS[type(request)][0], encoded, seconds, is_bulk or len(encoded) > BULK_BYTES)

    def seconds_for(self, request: Any) -> float:
        # A node checks and replicates a whole file before it answers.
        attempts = 3 if isinstance(request, v1.FinishUploadRequest) else 1
        return attempts * self.timeouts.attempt + request.ByteSize() / SLOWEST_BYTES_PER_SECOND

    def note(self, key: tuple[int, bool], files: list[bytes], failure: Error | None) -> None:
        """Records whether a channel has reached a node."""
        with self._lock:
            if failure is None or failure.reason not in ("", UNREACHABLE):
                self._working = files
                return
            self._channels.pop(key, None)
            if failure.reason == UNREACHABLE:
                # A renewal may have replaced only one of the files so far.
                self._failed = files
                self._fallback_until = time.monotonic() + FALLBACK_SECONDS

    def learn(self, node: int, headers: dict[str, str]) -> None:
        self._ids[node] = headers.get("okno-served-by", "")
        self._leader = headers.get("okno-leader", self._leader)

    def is_leader(self, node: int) -> bool:
        return bool(self._leader) and self._ids.get(node) == self._leader

    def is_replaced(self, node: int, asked: int) -> bool:
        """Asks the next of the other nodes whether the leader at `node` has a successor. One call asks for all."""
        if self._may_ask and self.is_leader(node) and self._asking.acquire(blocking=False):
            other = (node + 1 + asked % (len(self.endpoints) - 1)) % len(self.endpoints)
            try:
                check = self.start(other, HEALTH_CHECK, b"", 1, is_bulk=False)
                check.begin(1)
                check.read()
            except Error as failure:
                self._may_ask = not isinstance(failure, Refused)
            finally:
                self._asking.release()
        return not self.is_leader(node)

    def is_silent(self, node: int) -> bool:
        """A leader that has only handed over still answers, and a slow call may be the one that made it do so."""
        with suppress(Error):
            check = self.start(node, HEALTH_CHECK, b"", 1, is_bulk=False)
            check.begin(QUESTION_PAUSES[0])
            return not check.headers
        return False

    def _connect(self, node: int, files: list[bytes], is_bulk: bool) -> Any:
        ca, cert, key = files
        # gRPC hides the node's certificate. This check is as strict, because a node refuses callers of other clusters.
        if self._cluster and (found := cluster_of(cert)) not in ("", self._cluster):
            raise NotApplied(f"the certificate belongs to cluster {found}, expected {self._cluster}", UNREACHABLE)
        options = {
            # These probes are pings that wait behind arriving data. They also let a stream's buffer grow.
            "grpc.http2.bdp_probe": 0,
            # Despite its name, this limits the time to connect. It ends first, so the request is known to be unsent.
            "grpc.min_reconnect_backoff_ms": int(self.timeouts.attempt * 600),
            "grpc.use_local_subchannel_pool": 1,
            "grpc.max_receive_message_length": 16 * 1024 * 1024,
        }
        if not is_bulk:
            options["grpc.keepalive_time_ms"] = options["grpc.http2.ping_timeout_ms"] = int(self.timeouts.ping * 1000)
            options["grpc.http2.max_pings_without_data"] = 0
        # A file may be empty while it is renewed, and gRPC aborts the process if it gets only half of a pair.
        if key or cert:
            key, cert = key or b"-", cert or b"-"
        credentials = grpc.ssl_channel_credentials(ca, key, cert)
        return grpc.secure_channel(self.endpoints[node], credentials, list((options | self._options).items()))


class Call:
    """One gRPC call, whose waits are limited and whose failures are `okno.Error`s."""

    def __init__(self, transport: Transport, key: tuple[int, bool], files: list[bytes], call: Any) -> None:
        self._transport, self._key, self._files, self._call = transport, key, files, call
        self._is_late = False
        self.headers: dict[str, str] = {}

    def cancel(self) -> None:
        self._call.cancel()

    def begin(self, seconds: float, may_move: bool = False) -> None:
        """Waits for the response's headers. If the call has failed, there are none, and `read` raises the error.

        A call that may move is given up early if its node was the leader and has been replaced, as a frozen one is.
        """
        with self._within(seconds, may_move and self._transport.is_leader(self._key[0])):
            self.headers = dict(self._call.initial_metadata() or ())
        if self.headers:
            self._transport.note(self._key, self._files, None)
            self._transport.learn(self._key[0], self.headers)
        if replaced := self.headers.get("okno-replaces"):
            self._transport.metadata["okno-replaces"] = replaced

    def read(self, seconds: float | None = None) -> bytes | None:
        """Returns the next message, or `None` at the end."""
        try:
            if seconds is None:
                return next(self._call, None)
            with self._within(seconds):
                return next(self._call, None)
        except grpc.RpcError as error:
            failure = OutcomeUnknown("the node did not answer in time") if self._is_late else outcome(error)
        self._transport.note(self._key, self._files, failure)
        raise failure

    def response(self, request: Any, may_move: bool = False) -> Any:
        """Returns the response to a unary request."""
        self.begin(self._transport.seconds_for(request), may_move and not self._key[1])
        message = self.read()
        if message is None or self.read() is not None:
            raise OutcomeUnknown("the call did not return one response")
        return METHODS[type(request)][1].FromString(message)

    @contextmanager
    def _within(self, seconds: float, watches_leader: bool = False) -> Iterator[None]:
        ended, until = threading.Event(), time.monotonic() + seconds

        def expire() -> None:
            node, is_watching, asked = self._key[0], watches_leader, 0
            pause = ASK_AFTER_SECONDS if is_watching else seconds
            while not ended.wait(min(pause, until - time.monotonic())):
                is_over = time.monotonic() >= until
                if is_watching and not is_over and self._transport.is_replaced(node, asked):
                    is_over, is_watching = self._transport.is_silent(node), False
                if is_over and not ended.is_set():
                    self._is_late = True
                    self.cancel()
                    return
                pause = QUESTION_PAUSES[min(asked, len(QUESTION_PAUSES) - 1)] if is_watching else seconds
                asked += 1

        threading.Thread(target=expire, daemon=True).start()
        try:
            yield
        finally:
            ended.set()


class Retries:
    """Limits the attempts of one operation to the client's patience."""

    def __init__(self, transport: Transport) -> None:
        self._transport, self.since, self._mistrusted = transport, time.monotonic(), 0
        self._broken_in_a_row = 0

    def renew(self) -> None:
        self.since, self._broken_in_a_row = time.monotonic(), 0

    def failed(self, node: int | None, failure: Error) -> None:
        """Leaves the node, if one is given. Raises the failure if it is final, and pauses unless another node is worth a try."""
        if isinstance(failure, Refused | Closed):
            raise failure from None
        is_broken = node is not None and failure.reason in ("", UNREACHABLE)
        self._broken_in_a_row = self._broken_in_a_row + 1 if is_broken else 0
        if node is not None:
            self._transport.node = (node + 1) % len(self._transport.endpoints)
        if failure.reason == UNREACHABLE and Earlier.OUTCOMES in self._transport.earlier:
            failure = OutcomeUnknown(str(failure).replace(UNREACHABLE, "UNAVAILABLE", 1))
        is_mistrust = failure.reason == UNREACHABLE and MISTRUST.search(str(failure))
        self._mistrusted = self._mistrusted + 1 if is_mistrust else 0
        # Waiting does not mend a certificate, once every node has been tried with both the renewed and the last files.
        is_hopeless = self._mistrusted >= 2 * len(self._transport.endpoints)
        if is_hopeless or time.monotonic() - self.since > self._transport.patience:
            raise failure from None
        if not 0 < self._broken_in_a_row < len(self._transport.endpoints):
            self._transport.pause()


def copy(message: Any) -> Any:
    return type(message).FromString(message.SerializeToString())
