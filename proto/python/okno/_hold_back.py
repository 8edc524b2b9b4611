"""Holds attempts back while the cluster turns most of them away, as `proto/client/src/hold_back.rs` does."""

import math
import threading

OVERLOADED = "OVERLOADED"
HELD_BACK = ("not sent, because the cluster turns most of this client's calls away", OVERLOADED)
# The counts fade to 37 % in this time. Once the cluster has turned nothing away for as long, nothing is held back.
MEMORY_SECONDS = 1.0
# The first attempts that are sent for each one that was served, and the repeats for each of those.
SENT_PER_SERVED = 2.0
REPEATS_SHARE = 0.1
# This many attempts of either kind are sent in MEMORY_SECONDS whatever happens, so that the client notices a recovery.
ALWAYS_SENT = 10.0


class HoldBack:
    """The recent attempts of one client. Each list has the first attempts, and then the repeats."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._counts, self._credits = [0.0, 0.0], [0.0, 0.0]
        self._served = self._counted_at = 0.0
        self._active_until = -math.inf

    def lets_through(self, is_repeat: bool, now: float) -> bool:
        """Returns false, and counts the attempt, if it must not be sent."""
        with self._lock:
            self._fade(now)
            wanted = SENT_PER_SERVED * self._served
            if sum(self._counts) <= wanted + ALWAYS_SENT:
                return True
            allowed = ALWAYS_SENT + (REPEATS_SHARE * wanted if is_repeat else wanted)
            self._credits[is_repeat] += min(allowed / (self._counts[is_repeat] + 1), 1)
            if self._credits[is_repeat] >= 1:
                self._credits[is_repeat] -= 1
                return True
            self._counts[is_repeat] += 1
            return False

    def answered(self, is_repeat: bool, is_overloaded: bool, now: float) -> None:
        """Counts an attempt that a node has answered."""
        with self._lock:
            self._fade(now)
            self._counts[is_repeat] += 1
            if is_overloaded:
                self._active_until = now + MEMORY_SECONDS
            else:
                self._served += 1

    def _fade(self, now: float) -> None:
        is_active = now < self._active_until
        kept = math.exp(min(self._counted_at - now, 0) / MEMORY_SECONDS) if is_active else 0
        self._counts = [count * kept for count in self._counts]
        self._served, self._counted_at = self._served * kept, now
