"""The constructs that slow a search on the Python tier.

The tier's optimisations rest on assumptions about the spec.  A *slow mode* records that one does
not hold, with the source location to blame.  `compiler/python_tier/observations.py` finds most of
them in the source; `engines/python/tier/` notes `SHARING`, `MIRRORS` and `TIES` as they
occur.  A step is *memoised* if its outcome is reused in states that agree on what it has read.

For example, `vars(self)` in an action may read any field without the tier noticing.  That gives
`REFLECTION`, so each step gets all fields and is not memoised, and a long search reports the line.

A mode is therefore more than a message: the tier tests for some, such as `EAGER_MODES` and
`IDENTITY`, to switch off an optimisation that would be unsound.  The tests are in
`tests/unit/engines/python/tier/test_slow_modes.py`.
"""

from enum import Enum


class SlowMode(Enum):
    """Each value is a pair of texts for the user: the reason, and a fix.

    They become a `Cause` (`results/slowdown.py`), in which "this" is the blamed code, and
    the tier fills in the names in braces.  The pairs must all differ, or `Enum` would make one mode
    an alias of another.  A new mode switches nothing off until the tier tests for it.
    """

    REFLECTION = "this may use all fields at once, so no step is memoised", "do without it"
    """`vars`, `__dict__`, or `del` of a field."""
    OPAQUE_MODULE = (
        "this module is not analysed and might be given the spec, so no step is memoised",
        "define what you use of it in the spec's file, and remove the import",
    )
    """A standard module such as `unittest.mock`, if a class passes `self` or a component on."""

    # Runs are memoised by whole objects, and not by their attributes (`tier/state/attributes.py`).
    RAW_ACCESS = "this may bypass attribute lookup, so objects are read whole", "do without it"
    """`__getattribute__`, `eval`, `weakref`, or another way around attribute lookup.

    The others are `__getstate__`, `getattr_static`, `getmembers_static`, `runtime_checkable`,
    `exec`, `gc`, `ctypes` and assignment to `__class__`.  If the spec also passes `self` on, no
    step is memoised.
    """

    # States cannot share one interned object for equal records (`tier/state/heap.py`).
    IDENTITY = "a test of identity makes each step copy its records", "compare a key with `==`"
    """`id`, or `is` on a tuple, a frozen record, a number or a string; sometimes any `is`."""
    FROZEN_WRITES = "this may change frozen records, so each step copies them", "use `replace`"
    """`object.__setattr__` outside a constructor."""
    PACKAGE = "this package is not analysed, so each step copies its records", "do without it"
    """An imported third-party package.

    `attrs`, `sortedcontainers` and packages for logging, metrics and tests do not count.  Objects
    are also read whole.  If the spec passes `self` or a component on, no step is memoised.
    """

    # Steps run again: with the sharing, or with sets or dicts in reverse (`tier/steps.py`).
    SHARING = (
        "`{step}` leaves a mutable `{cls}` in two places",
        "keep its key, or use an immutable type, such as a `@dataclass(frozen=True)`",
    )
    """A mutable object in two places, such as a field and a local at a `yield`.

    The state is expanded again for each way of sharing, and each counts towards the 1,000 states
    after which the note appears.  A step that uses one of those fields reads them all.  A subclass
    of a frozen dataclass needs its own decorator.
    """
    MIRRORS = "a dict takes the order of a set, so later steps run twice", "loop over `sorted(...)`"
    """A dict that is filled from a set, and whose order is observed."""
    TIES = "a dict gets values that are equal but distinct, so steps run twice", "use a list"
    """Values such as `1` and `1.0` in one dict."""


EAGER_MODES = frozenset({SlowMode.REFLECTION, SlowMode.OPAQUE_MODULE})
"""The modes in which each step builds all fields in advance, and not on their first read."""
