"""Uploads. All pieces of a file must reach one node, so behind a balancer they share one stream of calls."""

import time
from queue import SimpleQueue
from typing import Any

from okno import v1
from okno._calls import METHODS  # type: ignore[import]
from okno._ids import request_id
from okno._transport import Call, Retries, Transport
from okno.multiplex.v1.multiplex_pb2 import CallRequest, CallResponse  # type: ignore[import]
from okno.outcomes import Error, NotApplied, OutcomeUnknown, from_status

# A call on a stream has at most 64 KiB.
PIECE_BYTES_MAX = 60 * 1024
# Bytes that are sent again count as progress for so many restarts.
RESTARTS_MAX = 6


class Route:
    """Makes calls at one endpoint: unary ones, or after `pin` on one stream."""

    def __init__(self, transport: Transport) -> None:
        self._transport, self.node, self._is_offered = transport, transport.node, False
        self._requests: SimpleQueue[bytes | None] = SimpleQueue()
        self._stream: Call | None = None

    def pin(self) -> bool:
        """Returns true if it has opened the stream."""
        if self._stream or not self._is_offered:
            return False
        path, self._requests = "/okno.multiplex.v1.MultiplexService/Call", SimpleQueue()
        self._stream = self._transport.start(self.node, path, iter(self._requests.get, None), None, True)
        return True

    def close(self) -> None:
        if self._stream:
            self._requests.put(None)
            self._stream.cancel()
            self._stream = None

    def call(self, request: Any) -> Any:
        if not self._stream:
            call = self._transport.send(self.node, request, is_bulk=True)
            response = call.response(request)
            self._is_offered = "okno-multiplex" in call.headers
            return response
        (path, kind, _), seconds = METHODS[type(request)], self._transport.seconds_for(request)
        wrapped = CallRequest(id=1, method=path, message=request.SerializeToString(), timeout_ms=int(seconds * 1000))
        wrapped.metadata.update(self._transport.metadata)
        self._requests.put(wrapped.SerializeToString())
        try:
            answer = CallResponse.FromString(self._stream.read(seconds) or b"")
            if not answer.id:
                raise OutcomeUnknown("the node closed the stream")
        except Error:
            self.close()
            raise
        if answer.HasField("error"):
            raise from_status(answer.error.code, answer.error.message, answer.error.details)
        return kind.FromString(answer.message)


def store(transport: Transport, upload: Any, content: bytes, workstation: str, piece_bytes: int) -> None:
    """Stores a file whose SHA-256 is the upload's id."""
    route, retries = Route(transport), Retries(transport)
    piece_bytes = min(piece_bytes, PIECE_BYTES_MAX)
    received: int | None = None
    whole_since: float | None = None
    furthest = restarts = holder = 0
    try:
        while True:
            try:
                if received is not None and received >= len(content):
                    whole_since = whole_since or time.monotonic()
                    # A file is named by its content, so storing it twice does no harm.
                    meta = v1.RequestMeta(request_id=request_id(), attempt=1, workstation=workstation)
                    route.call(v1.FinishUploadRequest(meta=meta, upload=upload, sha256=upload.id))
                    return
                # An empty piece asks how much the node has.
                offset, data = received or 0, b"" if received is None else content[received : received + piece_bytes]
                answer = route.call(v1.UploadPieceRequest(upload=upload, offset=offset, data=data))
                has_moved, holder, received = answer.served_by != holder, answer.served_by, min(answer.received, len(content))
                if received > furthest:
                    furthest, restarts = received, 0
                if data and received > offset and restarts <= RESTARTS_MAX:
                    retries.renew()
                if data and has_moved and route.pin():
                    received = None
                elif data and received <= offset:
                    raise NotApplied("no piece is taken", "FILES_UNAVAILABLE")
            except Error as error:
                if error.reason == "FILE_IN_WORK" and whole_since and time.monotonic() - whole_since < transport.work_seconds:
                    retries.renew()
                    transport.pause()
                    continue
                received, restarts = None, restarts + 1
                if error.reason == "UPLOAD_INCOMPLETE":
                    retries.failed(None, NotApplied("no node keeps all pieces", "FILES_UNAVAILABLE"))
                    route.pin()
                else:
                    route.close()
                    retries.failed(route.node, error)
                    route = Route(transport)
    finally:
        route.close()
