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
    """A component whose fields are all ghosts, and whose claims are the promised guarantees.

    The constructors take these arguments, where their signatures show them:

    - `processes` is a sort, or a constant collection such as `range(3)` or `["ann", "bob"]`.
    - `promises` is a constant tuple, list or set of names, which may depend on parameters.  Type
      checkers and `mc` reject a misspelt one, and `mc check` notes if there is none.
    - `is_correct(p)` returns whether `p` has not failed so far.  By default nobody fails.
    - `recovers=True` selects the crash-recovery model, which is described below.
    - `open_group=True` lets clients outside `processes` submit messages.  A client is any immutable
      value, and never fails or delivers.  It is usually inferred from a call of `submit`.
    - `is_quiet()` returns whether no message for a correct process is in transit, and none waits to
      be relayed or delivered.  By default it is the spec's `@final` method, if there is only one.

    A history may be a field's default.  One whose arguments use `self` belongs in `@init`.  A spec
    or a component may have several, and a subclass may add one.  Only type checkers need the
    annotation.

    A history's fields are ghosts, so an event may depend on the spec's ghosts.  Messages and values
    must be immutable.  An event of an unknown process is an evaluation error.

    A history keeps symmetry reduction, and stores only what its promises need.  So a method for
    lemmas is an evaluation error without one of the promises that it needs.  These methods mean the
    same in `mc check` and in a proof.

    **Invariants and liveness.**  The "eventually" guarantees are temporal claims, which need
    fairness.  A `..._when_quiet` promise is the safety half of one: once `is_quiet()` is true,
    everything that is due has been delivered.  It needs no fairness, and does not show that the
    protocol ever becomes quiet.  Only `promises` switches it on, not `History.promises` or
    `mc classify`.

    **Crashes.**  A *correct* process never fails, but `is_correct` knows only the current state.  A
    temporal claim applies to the processes for which it is true throughout the behaviour.  An
    invariant about correct processes applies to those for which it is true now, and so excuses a
    process from the step in which it crashes.  That equals the book's definition if a failed
    process stays failed, and no fairness condition forces a failure.  Otherwise it is stricter,
    never weaker.

    **Recovery.**  With `recovers=True`, `is_correct(p)` says whether `p` is up, and a process is
    correct if it eventually stays up (section 2.2.4 of the book).  It must then deliver or decide,
    whatever it missed.  The invariants excuse it only while it is down.  `validity` still binds
    only a sender that never crashes, as in the book's logged broadcast, while `validity_when_quiet`
    binds every sender that is up.  Record a delivery once, even if the process finds it again in
    stable storage.

    Once a process recovers, a state no longer shows whether it has ever failed.  The `validity` of
    a broadcast, and every "eventually" guarantee without `recovers=True`, then needs the search for
    lassos.  So it cannot hold with `--store` or `--cluster`.

    **Guarantees that are not promised.**  In any command, `-p History.promises=VALUE` makes every
    history promise more, and a saved trace remembers it.  That also adds states, and covers such as
    `some_failure`.  The values are:

    - `all`: every guarantee but `uniform_total_order` and `fifo_with_gaps`.  Only multicast gets
      `global_order`.
    - `finite`: the same without `sequentially_consistent`, which makes a model infinite if its
      calls never end.
    - `extended`: `finite` and `uniform_total_order`.
    - `classify`: `extended` and `fifo_with_gaps`.  It may grow with each release, so do not use it
      for a store.
    """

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
