"""The outcomes of a call that did not succeed."""

import re
from typing import Any

from google.rpc.error_details_pb2 import BadRequest, ErrorInfo  # type: ignore[import]
from google.rpc.status_pb2 import Status  # type: ignore[import]
from grpc import StatusCode  # type: ignore[import]

UNREACHABLE = "UNREACHABLE"
# gRPC reports only by these words that a call never had a connection. Any other failure has an unknown outcome.
UNSENT = ("failed to connect to all addresses", "DNS resolution failed", "errors resolving", "empty address list")
CAUSES = {
    "security handshaker|empty address list": "a certificate is unreadable, or the key does not match it",
    "TSI_DATA_CORRUPTED": "the node refuses this certificate, which may be expired, revoked or from another authority",
}


class Error(Exception):
    """A failed call. `reason` is the cluster's code, `UNREACHABLE` without a connection, or empty without an answer."""

    def __init__(self, message: str, reason: str = "", details: dict[str, str] | None = None) -> None:
        super().__init__(f"{reason}: {message}" if reason else message)
        self.reason = reason
        self.details = details or {}
        # Maps the path of each invalid field in the request to its fault, in the caller's language.
        self.violations: dict[str, str] = {}


class Refused(Error):
    """A rule or the caller's rights forbid the request. Repeating it does not help."""


class NotApplied(Error):
    """Nothing was done, and the request may succeed later."""


class OutcomeUnknown(Error):
    """The request may have taken effect. Repeat the same request, with its id."""


OUTCOMES: dict[StatusCode, type[Error]] = {
    StatusCode.INVALID_ARGUMENT: Refused,
    StatusCode.NOT_FOUND: Refused,
    StatusCode.FAILED_PRECONDITION: Refused,
    StatusCode.PERMISSION_DENIED: Refused,
    StatusCode.UNAUTHENTICATED: Refused,
    StatusCode.OUT_OF_RANGE: Refused,
    StatusCode.UNIMPLEMENTED: Refused,
    StatusCode.UNAVAILABLE: NotApplied,
    StatusCode.RESOURCE_EXHAUSTED: NotApplied,
}


def outcome(error: Any) -> Error:
    """Classifies a `grpc.RpcError`. Only the cluster's own reason, or a failure to connect, says what happened."""
    text, details = error.details() or "", dict(error.trailing_metadata() or ()).get("grpc-status-details-bin", b"")
    if error.code() == StatusCode.UNAVAILABLE and not details and text.startswith(UNSENT):
        cause = next((f"{cause}: " for words, cause in CAUSES.items() if re.search(words, text)), "")
        return NotApplied(cause + text, UNREACHABLE)
    return from_status(error.code().value[0], text, details)


def from_status(number: int, text: str, details: bytes) -> Error:
    """Classifies a status by its code and its encoded `google.rpc.Status`."""
    code, info = next((code for code in StatusCode if code.value[0] == number), StatusCode.UNKNOWN), ErrorInfo()
    invalid = BadRequest()
    for detail in Status.FromString(details).details:
        detail.Unpack(invalid if info.domain == "okno" or detail.Is(BadRequest.DESCRIPTOR) else info)
    if info.domain != "okno":
        return OutcomeUnknown(f"{code.name}: {text}")
    error = OUTCOMES.get(code, OutcomeUnknown)(text, info.reason, dict(info.metadata))
    error.violations = {one.field: one.description for one in invalid.field_violations}
    return error
