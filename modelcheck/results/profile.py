"""The profile of a state space: exact sizes of the BFS levels, and figures from a sample.

A profile tells the user why a search is large.  `commands/check/profile/` computes it after the
search, and the reports show it.  These classes are plain data, and no verdict depends on them.

For example, a field `log` that gains an item in each step has a `PartProfile` with `is_collection`
and `is_growing`, whose `high` is the greatest length in the sample.  It is followed by the profile
of its items, `log[*]`, with a `nesting` of 1.

`report/json_report.py` writes `Level` and `PartProfile` with `asdict`, so adding or renaming one of
their fields changes the JSON report.

The tests are in `tests/cli/reports/test_profile.py`.
"""

from __future__ import annotations

from modelcheck.source.frozen import frozen


@frozen
class Level:
    """The new states at a depth or, in a very deep search, at a range of depths."""

    depth: int
    last_depth: int
    """The inclusive end of the range.  It equals `depth` for a single level."""
    states: int


@frozen
class PartProfile:
    """The sampled values of a field, or of a part of one such as `nodes[*].log`."""

    path: str
    nesting: int
    """The number of parts above this one, which is 0 for a field."""
    values: int
    """The number of distinct values in the sample."""
    is_collection: bool
    low: int | None
    high: int | None
    """`low` and `high` bound its lengths if it `is_collection`, and otherwise its integers.

    Both are `None` if it has neither.
    """
    is_growing: bool
    """Whether those were still reaching new peaks near the frontier of an unfinished search."""


@frozen
class Profile:
    """What makes a state space large."""

    is_full: bool
    """Whether the user asked for it.  A search that is cut short gets a brief profile anyway."""
    levels: tuple[Level, ...]
    """The levels whose states have all been found, in order of depth."""
    last_levels: tuple[int, ...]
    """The sizes of the last few of them, each for a single depth.  Each must be positive."""
    sampled: int = 0
    """The number of states from which `parts` is computed; 0 if none could be read."""
    parts: tuple[PartProfile, ...] = ()
    """The tree of parts in preorder, with the largest of any siblings first."""
    actions: tuple[tuple[str, int], ...] = ()
    """How many states of a uniform sample each action was the first to reach.

    The commonest action comes first, and those with no state are left out.
    """
    advice: tuple[str, ...] = ()
    """Suggestions for making the state space smaller, as text for the user."""
    notes: tuple[str, ...] = ()
    """What is missing or inexact, and why."""
