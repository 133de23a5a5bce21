"""The reasons for which no step explains a logged event."""

from __future__ import annotations

from enum import Enum


class Cause(Enum):
    """Why an event is blocked, from the strongest evidence of a fault to the weakest."""

    VALUE = "value"
    """The step is enabled, but a logged value or result differs."""
    ERROR = "error"
    """The step raises an exception."""
    BOUND = "bound"
    """The step leaves a bound of the spec."""
    GUARD = "guard"
    """The step is disabled."""
    UNREACHED = "unreached"
    """The step is possible here, but the search did not get past it."""
