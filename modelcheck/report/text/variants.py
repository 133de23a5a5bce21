"""Table of variants, with their expected and actual violations."""

from __future__ import annotations

import textwrap
from itertools import groupby
from typing import TYPE_CHECKING

from modelcheck.report.results.outcome import OverallVerdict
from modelcheck.report.terminal.style import Style
from modelcheck.report.terminal.table import table_lines
from modelcheck.semantics.results.verdict import Reason, Violated

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from modelcheck.report.results.outcome import Outcome
    from modelcheck.report.terminal.layout import RenderOptions

_HEADER = ("spec", "should violate", "found", "states", "")
_ALIGNMENTS = ("left", "left", "left", "right", "left")
_STATES_COLUMN = _HEADER.index("states")


def variant_table(
    outcomes: Sequence[Outcome], options: RenderOptions, rejected: Mapping[str, bool]
) -> str:
    """Return a table of the expected and actual violations of each spec and variant.

    Specs from several files are grouped by path. The `states` column is dropped if the table is too
    wide. Mismatches, rejected specs and totals follow the table. `rejected` maps each rejected spec
    to whether it is a variant.
    """
    files = [each.spec.partition("::")[0] for each in outcomes]
    paths = {each.partition("::")[0] for each in rejected}
    lines = _grouped_table_lines(outcomes, options, files if len({*files, *paths}) > 1 else None)
    differing = [
        f"{each.module.name} {each.reason}" for each in outcomes if each.differs_from_declaration
    ]
    differing += [f"{each} was rejected, see above" for each in rejected]
    for text in differing:
        lines += textwrap.wrap(
            text,
            options.width,
            subsequent_indent="  ",
            break_long_words=False,
            break_on_hyphens=False,
        )
    return "\n".join([*lines, *_totals_lines(outcomes, options, rejected)])


def _grouped_table_lines(
    outcomes: Sequence[Outcome], options: RenderOptions, files: list[str] | None
) -> list[str]:
    """Return the table's lines, grouped under `files` (one per outcome) if that is given."""
    rows = [
        (number, row)
        for number, each in enumerate(outcomes)
        for row in _violation_rows(each, options)
    ]
    wide = _align_columns([row for _, row in rows], range(len(_HEADER)))
    if (
        max(map(len, _align_columns([row for _, row in rows], range(_STATES_COLUMN + 1))))
        > options.width - 13
    ):
        wide = _align_columns(
            [row for _, row in rows], [n for n in range(len(_HEADER)) if n != _STATES_COLUMN]
        )
    head, *lines = wide
    if files is None:
        return [head, *lines]
    shown = [f"  {head}"]
    numbered = zip((number for number, _ in rows), lines, strict=True)
    for file, group in groupby(numbered, lambda pair: files[pair[0]]):
        shown += [file, *(f"  {line}" for _, line in group)]
    return shown


def _align_columns(rows: list[tuple[str, ...]], columns: Sequence[int]) -> list[str]:
    cells = [[row[column] for column in columns] for row in (_HEADER, *rows)]
    return table_lines(cells, [_ALIGNMENTS[column] for column in columns])


def _violation_rows(outcome: Outcome, options: RenderOptions) -> list[tuple[str, ...]]:
    """Return a row per expected or actual violation; only the first names the spec."""
    expected = outcome.declared.breaks if outcome.declared is not None else ()
    actual = {
        each.name: _violation_depth_text(each.verdict)
        for each in outcome.result.properties
        if isinstance(each.verdict, Violated)
    }
    missed = "not violated" if outcome.result.is_exhaustive_within_constraints else "not found"
    pairs = [(name, actual.get(name, missed)) for name in expected]
    kinds = {each.name: "lemma " for each in outcome.module.claims if each.lemma}
    kinds |= {each.name: "mapping " for each in outcome.module.refinements}
    pairs += [
        ("", f"{kinds.get(name, '')}{name} {steps}")
        for name, steps in actual.items()
        if name not in expected
    ]
    (claim, steps), *others = pairs or [("nothing", "nothing")]
    result = outcome.result
    states = f"{result.statistics.distinct:,}" if result.method.counts_states else ""
    first = (outcome.module.name, claim, steps, states, _status_cell(outcome, options))
    return [first, *(("", *pair, "", "") for pair in others)]


def _violation_depth_text(violated: Violated) -> str:
    return f"after {violated.trace.depth}" if violated.loop is None else "forever"


def _status_cell(outcome: Outcome, options: RenderOptions) -> str:
    if outcome.exit_code == 0:
        return options.paint("as declared", Style.GOOD)
    if outcome.result.stopped is Reason.CROSS_CHECK:
        return options.paint(f"inconclusive: {Reason.CROSS_CHECK.value}", Style.OPEN)
    if outcome.verdict is OverallVerdict.INCONCLUSIVE:
        return options.paint(f"inconclusive: {outcome.reason}", Style.OPEN)
    if (
        outcome.verdict in {OverallVerdict.HOLDS, OverallVerdict.WITHIN}
        and not outcome.differs_from_declaration
    ):
        return options.paint(outcome.reason or "", Style.BAD)
    return options.paint("not as declared", Style.BAD)


def _totals_lines(
    outcomes: Sequence[Outcome], options: RenderOptions, rejected: Mapping[str, bool]
) -> list[str]:
    """Return the totals, unless there is only one spec."""
    failed = sum(each.exit_code != 0 for each in outcomes) + len(rejected)
    variants = sum(each.declared is not None for each in outcomes) + sum(rejected.values())
    specs = len(outcomes) + len(rejected) - variants
    if specs <= 1:
        return []
    count = f"{specs} specs and {variants} variants"
    if failed:
        return ["", f"{count}: {options.paint(f'{failed} not as declared', Style.BAD)}"]
    return ["", f"{count}: {options.paint('all as declared', Style.GOOD)}"]
