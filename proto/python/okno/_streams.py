"""Server streams that are reopened on another node after the last response."""

import time
from typing import Any, Generic, Self, TypeVar

from okno import v1
from okno._calls import METHODS  # type: ignore[import]
from okno._earlier import Earlier
from okno._transport import CLOSED, Call, Closed, Retries, Transport, copy
from okno.outcomes import Error, NotApplied, OutcomeUnknown

T = TypeVar("T")

ENDLESS = (v1.WatchCasesRequest, v1.WatchBoardRequest, v1.WatchNoticesRequest)


class Stream(Generic[T]):
    """An iterator over the responses of an open stream. One thread reads it, and any thread may close it."""

    def __init__(self, transport: Transport, request: Any) -> None:
        self._transport, self._request, self._retries = transport, copy(request), Retries(transport)
        self._is_file = isinstance(request, v1.GetFileContentRequest)
        self._is_endless = isinstance(request, ENDLESS) or getattr(request, "follow", False)
        self._is_resumable = self._is_endless or self._is_file or isinstance(request, v1.WatchQueueRequest)
        self._is_closed = self._has_begun = self._has_failed = False
        self._node, self._position = 0, (0, 0)
        self._call: Call | None = None
        self._first: T | Error | None = None
        self._is_earlier = Earlier.WATCHES in transport.earlier
        if self._is_earlier:
            return
        if transport.is_closed:
            self._first = Closed(*CLOSED)
            return
        try:
            # A watch of cases sends its first token at once. Other streams may have nothing to say yet.
            self._first = self._read(is_opening=not isinstance(request, v1.WatchCasesRequest))
        except Error as failure:
            self._first = failure

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> T:
        first, self._first = self._first, None
        if isinstance(first, Error):
            raise first
        response = self._read() if first is None else first
        if response is None:
            raise StopIteration
        return response

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Ends the stream. A reader that is waiting leaves its loop."""
        self._is_closed, self._first = True, None
        if call := self._call:
            call.cancel()

    def _read(self, is_opening: bool = False) -> T | None:
        """Returns the next new response. Returns `None` at the end, and with `is_opening` once a node has accepted."""
        transport, (path, kind, _) = self._transport, METHODS[type(self._request)]
        # Only resumable streams have keep-alives.
        silence = transport.timeouts.silence if self._is_resumable else transport.work_seconds
        give_up = time.monotonic() + silence + transport.work_seconds
        while not self._is_closed:
            try:
                if self._call is None:
                    self._node = transport.node
                    self._call = transport.start(self._node, path, self._request.SerializeToString(), None, False)
                    # nginx holds back the headers until the first message.
                    self._call.begin(silence)
                    if is_opening and self._call.headers:
                        return None
                    continue
                message = self._call.read(silence)
                if message is None:
                    if self._is_endless:
                        raise NotApplied("the node closed the stream")
                    break
                response = kind.FromString(message)
                if self._advance(response):
                    self._has_begun, self._has_failed = True, False
                    return response
            except Error as failure:
                self._call = None
                if self._is_closed or (transport.is_closed and self._is_endless and not self._is_earlier):
                    break
                self._recover(failure)
            if self._is_file and time.monotonic() > give_up:
                self.close()
                raise NotApplied("no node within reach gives the bytes of the file", "FILE_OUT_OF_REACH")
        self.close()
        return None

    def _recover(self, failure: Error) -> None:
        """Raises the failure, unless the stream may be reopened."""
        # The patience starts with the first failure, because neither silence nor a slow reader may use it up.
        if not self._has_failed:
            self._retries.renew()
        self._has_failed = True
        try:
            if not self._is_resumable and (self._has_begun or isinstance(failure, OutcomeUnknown)):
                raise failure
            self._retries.failed(self._node, failure)
        except Error:
            self.close()
            raise

    def _advance(self, response: Any) -> bool:
        """Moves the request past a response. Returns false if the response tells the reader nothing new."""
        request, event = self._request, None
        if self._is_file:
            request.offset += len(response.data)
            if request.length:
                request.length = max(request.length - len(response.data), 0)
                # A reopened stream would take 0 for the rest of the file.
                self._is_closed |= not request.length
            return bool(response.data) or not self._has_begun
        if isinstance(request, v1.WatchBoardRequest):
            request.after = response.sequence
        elif isinstance(request, v1.WatchCasesRequest):
            request.resume_token = response.resume_token
            event = response.changed.event
        elif isinstance(request, v1.WatchQueueRequest):
            request.resume_token = response.resume_token
            event = response
        if event is not None and event.index:
            if (event.index, event.number) <= self._position:
                return False
            self._position = (event.index, event.number)
        return True
