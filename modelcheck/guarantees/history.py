"""The base class of histories."""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

from modelcheck.lang import Component, fail

# The loader substitutes true for the one that `-p History.promises` names.
PROMISES_ALL: Final[bool] = False
PROMISES_FINITE: Final[bool] = False
"""All but sequential consistency, which stores every call and so can make a model infinite."""
PROMISES_EXTENDED: Final[bool] = False
"""The finite ones, and `_EXTENDED_ONLY`."""
PROMISES_CLASSIFY: Final[bool] = False
"""What `mc classify` uses: the extended ones, and `_CLASSIFY_ONLY`."""
ORDER_IS_RELATION: Final[bool] = False
"""True for `History.order=relation`, which proofs set: a list has no first-order encoding."""

_EXTENDED_ONLY: Final = (
    "uniform_total_order",
    "correct_broadcast",
    "two_orders",
    "beyond_fifo",
    "some_recovery",
)
"""What `all` and `finite` leave out: more claims would fail users' checks and void their stores."""

_CLASSIFY_ONLY: Final = (
    "fifo_with_gaps",
    "two_from_one_sender",
    "some_restart",
    "two_values",
    "two_deciders",
    "two_correct_deciders",
)
"""What `extended` leaves out, for the same reason.  New claims belong here."""

_ON_REQUEST: Final = ("validity_when_quiet", "agreement_when_quiet", "totality_when_quiet")
"""The guarantees that only `promises` switches on, because they need `is_quiet`."""

_VOCABULARY: Final = (
    *("sender", "was_broadcast_by", "broadcast_before", "may_have_caused", "was_broadcast"),
    *("has_delivered", "has_duplicate", "delivered_before"),
    *("was_proposed", "has_decided", "has_decided_value"),
)
"""The methods for lemmas.  An older subclass may have a claim of the same name."""


def missing_is_quiet() -> bool:
    """Fail: the default of `is_quiet`, since a constant would make its guarantees meaningless."""
    fail("a `..._when_quiet` promise needs the history's argument `is_quiet`")


def never_fails(_process: object) -> bool:
    """Return true: by default, every process is correct."""
    return True


class History(Component):
    """A component whose fields are all ghosts, and whose claims are the promised guarantees."""

    promises: Collection[str]

    def is_promised(self, guarantee: str) -> bool:
        """Return whether a guarantee is claimed, so that the events it needs are recorded."""
        if guarantee == "some_recovery" and self.has_option("recovers"):
            return False
        if guarantee == "some_restart" and not self.has_option("recovers"):
            return False
        if guarantee == "two_from_one_sender":  # Formulas ask this, and may not read `promises`.
            return PROMISES_CLASSIFY
        if guarantee in _ON_REQUEST:
            return guarantee in self.promises
        if guarantee in _CLASSIFY_ONLY:
            return PROMISES_CLASSIFY or guarantee in self.promises
        is_extended = PROMISES_EXTENDED or PROMISES_CLASSIFY
        if guarantee in _EXTENDED_ONLY:
            return is_extended or guarantee in self.promises
        return (
            PROMISES_ALL
            or ((PROMISES_FINITE or is_extended) and guarantee != "sequentially_consistent")
            or guarantee in self.promises
        )

    def is_added_by_subclass(self, name: str, base: type) -> bool:
        """Return whether a subclass of `base` adds the claim, which then needs no promise."""
        # A subclass may be older than these.
        if name in {*_EXTENDED_ONLY, *_CLASSIFY_ONLY, *_ON_REQUEST, *_VOCABULARY, "global_order"}:
            return getattr(type(self), name, None) != getattr(base, name, None)
        return not hasattr(base, name)

    def may_use_relation(self) -> bool:
        return ORDER_IS_RELATION

    def has_option(self, name: str) -> bool:
        """Return a Boolean argument, which the constructor of a subclass need not have."""
        return getattr(self, name, False)
