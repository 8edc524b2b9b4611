"""The client of an Okno cluster. `okno.v1` has the messages of the contract."""

from okno._calls import VERSION as __version__  # type: ignore[import]
from okno._earlier import Earlier
from okno._ids import request_id
from okno._streams import Stream
from okno._transport import Timeouts
from okno.client import Client
from okno.outcomes import Error, NotApplied, OutcomeUnknown, Refused

__all__ = ["Client", "Earlier", "Error", "NotApplied", "OutcomeUnknown", "Refused", "Stream", "Timeouts", "__version__", "request_id"]
