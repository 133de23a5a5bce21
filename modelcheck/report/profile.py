"""Present the profile of a state space: as rows of text, and for the HTML template.

`commands/check/profile/` computes a `Profile`; this module only formats it. The text report calls
`add_profile`. The HTML report uses `summary_rows` and `profile_tables`, so both say the same. A
short profile has only the summary, and `--profile` adds the tables:

    levels     still growing, 2.00 times a level: 10 -> 20 -> 40 -> 80 new states at depth 6
    fields     distinct values in a sample of 150 of 200 states:
               `nodes` 120 ([*].log 31, [*].term 4)

A *part* is a field or something within it, such as `nodes[*].log`. `Profile.parts` lists the tree
of parts in preorder, with the largest sibling first, and a part's `nesting` is its level. The
functions below rely on that order to find a part's parent and children. Paths may contain the
user's strings, so each output format has to escape them.

Tests: `tests/cli/reports/test_profile.py`.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import takewhile
from typing import Final, TypeAlias

from modelcheck.report.phrases import count_text
from modelcheck.report.terminal import LabeledRows, table_lines
from modelcheck.results.profile import PartProfile, Profile
from modelcheck.results.verdict import Result
from modelcheck.source.quoting import escape_controls

_SHORT_ITEMS: Final = 3
"""The length to which the lists in the summary are cut."""
_STEADY_RATIO: Final = 1.02
"""Levels count as steady if their size changes by at most this factor from each to the next."""
_BAR_WIDTH: Final = 30
"""The columns of the longest bar in the table by depth."""

_Table: TypeAlias = list[tuple[str, str, str]]
"""Rows of a name, a number and a remark.  The first row is the header."""


def add_profile(rows: LabeledRows, profile: Profile, result: Result) -> None:
    """Add the short or the full profile to a text report."""
    for label, lines in summary_rows(profile, result).items():
        rows.add_paragraphs(label, [escape_controls(line) for line in lines])
    if not profile.is_full:
        return
    for label, (header, *body) in profile_tables(profile).items():
        if body:
            cells = [[*map(escape_controls, row)] for row in (header, *body)]
            rows.add("", "")
            rows.add_lines(label, table_lines(cells, ["left", "right", "left"]))
    rows.add("", "")


def summary_rows(profile: Profile, result: Result) -> dict[str, list[str]]:
    """Return the lines of the summary, by label.

    A label may have no lines, and the caller must then leave it out. Even a full profile names only
    a few fields here, since its table by field has them all.
    """
    limit = None if profile.is_full else _SHORT_ITEMS
    rows: dict[str, list[str]] = {}
    if len(profile.last_levels) > 1 and not result.is_search_finished:
        rows["levels"] = [_trend(profile)]
    if profile.parts:
        states = count_text(result.statistics.distinct, "state")
        heading = f"distinct values in a sample of {profile.sampled:,} of {states}:"
        rows["fields"] = [heading, *[*_largest_fields(profile.parts)][:_SHORT_ITEMS]]
    growing = [part for part in profile.parts if part.is_growing]
    growing.sort(key=lambda part: part.nesting)
    # While the levels shrink, the search is nearing its end, and a bounded part peaks there too.
    if growing and _level_ratio(profile) >= 1 / _STEADY_RATIO:
        texts = (f"`{part.path}` ({_extent(part)})" for part in growing[:_SHORT_ITEMS])
        rows["rising"] = [f"with depth, so check for a bound: {', '.join(texts)}"]
    return rows | {"to cut": [*profile.advice[:limit]], "profile": [*profile.notes]}


def profile_tables(profile: Profile) -> dict[str, _Table]:
    """Return the tables of the full profile, by label.  One may have only its header."""
    return {
        "by depth": _level_table(profile),
        "by field": _part_table(profile),
        "by action": _action_table(profile),
    }


def _level_table(profile: Profile) -> _Table:
    table = [("depth", "new states", "")]
    widest = max((level.states for level in profile.levels), default=1)
    for level in profile.levels:
        last = "" if level.last_depth == level.depth else f"-{level.last_depth}"
        bar = "#" * round(_BAR_WIDTH * level.states / widest)
        table.append((f"{level.depth}{last}", f"{level.states:,}", bar))
    return table


def _part_table(profile: Profile) -> _Table:
    """Return the tree of parts, each indented and named relative to its parent."""
    table = [("field or part", "values", "range")]
    parent_paths = {0: ""}  # by the nesting of the child
    for part in profile.parts:
        parent_paths[part.nesting + 1] = part.path
        name = "  " * part.nesting + part.path.removeprefix(parent_paths[part.nesting])
        rising = ", rising" if part.is_growing else ""
        table.append((name, f"{part.values:,}", _extent(part) + rising))
    return table


def _action_table(profile: Profile) -> _Table:
    total = sum(count for _, count in profile.actions)
    header = ("first reached by", "new states", f"of {total:,} sampled")
    rows = [(name, f"{count:,}", f"{count / total:.1%}") for name, count in profile.actions]
    return [header, *rows]


def _level_ratio(profile: Profile) -> float:
    """Return the geometric mean of the growth of the last levels, or 1 for a single level."""
    sizes = profile.last_levels
    return (sizes[-1] / sizes[0]) ** (1 / (len(sizes) - 1)) if len(sizes) > 1 else 1.0


def _trend(profile: Profile) -> str:
    """Describe the last levels by the geometric mean of their growth.  Requires: at least two."""
    sizes, ratio = profile.last_levels, _level_ratio(profile)
    trend = "steady"
    if ratio > _STEADY_RATIO:
        # The mean depends only on the first and the last size, so it misses a peak between them.
        is_widest = sizes[-1] == max(sizes)
        trend = f"still growing, {ratio:.2f} times a level" if is_widest else "levelling off"
    elif ratio < 1 / _STEADY_RATIO:
        trend = "shrinking"
    counts = " -> ".join(f"{size:,}" for size in sizes)
    return f"{trend}: {counts} new states at depth {profile.levels[-1].last_depth}"


def _largest_fields(parts: tuple[PartProfile, ...]) -> Iterator[str]:
    """Yield a line for each field, with the largest of its outermost parts that have names."""
    for index, field in enumerate(parts):
        if field.nesting:
            continue
        within = takewhile(lambda part: part.nesting > 0, parts[index + 1 :])
        # `[*]`, `.keys()` and `.values()` say little, so look through them for attributes.
        named = [part for part in within if not part.path.endswith(("[*]", "()"))]
        least = min((part.nesting for part in named), default=0)
        outermost = [part for part in named if part.nesting == least][:_SHORT_ITEMS]
        details = ", ".join(
            f"{child.path.removeprefix(field.path)} {child.values:,}" for child in outermost
        )
        yield f"`{field.path}` {field.values:,}" + (f" ({details})" if details else "")


def _extent(part: PartProfile) -> str:
    """Return the range of an integer or of a collection's length, and "" for other parts."""
    if part.low is None:
        return ""
    numbers = f"{part.low}" if part.low == part.high else f"{part.low} to {part.high}"
    return f"length {numbers}" if part.is_collection else numbers
