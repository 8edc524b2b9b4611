"""The behaviours in which releases of the package contradict each other."""

import enum


class Earlier(enum.Flag):
    """Each member brings back a behaviour of version 0.3.0. `Client.earlier` selects them."""

    NONE = 0
    IDS = enum.auto()
    """A generated request id is never replaced, so sending the same object again is always a retry."""
    OUTCOMES = enum.auto()
    """An unreachable cluster is tried for the whole patience, and raises `OutcomeUnknown` without a reason."""
    WATCHES = enum.auto()
    """A stream opens at its first read, and fails when its client is closed."""
    CONTEXT = enum.auto()
    """`from_context` ignores `deadline`, `cluster` and `workstation`, and reads the certificates once, as bytes."""
    V0_3 = IDS | OUTCOMES | WATCHES | CONTEXT
    """All of the above."""
