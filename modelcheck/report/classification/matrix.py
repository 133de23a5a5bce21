"""Lay out a classification as matrices with notes, for the text, Markdown and HTML reports."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from modelcheck.report.classification.result import GuaranteeVerdict
from modelcheck.report.classification.textbook_names import textbook_name
from modelcheck.report.phrases import steps_text
from modelcheck.report.text.sweep import point_text
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.report.classification.result import (
        Classification,
        Counterexample,
        GuaranteeResult,
        Row,
        Unclassified,
    )

_LEGEND: Final = {
    "yes": "holds",
    "(yes)": "holds trivially",
    "[yes]": "holds within the constraints",
    "N": "violated; the shortest counterexample has N steps",
    "N+": "violated by a counterexample of N steps; a shorter one may exist",
    "-": "vacuous",
    "?": "inconclusive",
}
_SYMBOLS: Final = {
    GuaranteeVerdict.HOLDS: "yes",
    GuaranteeVerdict.WITHIN: "[yes]",
    GuaranteeVerdict.VACUOUS: "-",
    GuaranteeVerdict.INCONCLUSIVE: "?",
}


@dataclass(frozen=True)
class LabeledRow:
    """A row with a label that tells it from the others, and its textbook name."""

    label: str
    name: str
    row: Row


@dataclass(frozen=True)
class Matrix:
    """The rows whose histories have the same guarantees."""

    columns: tuple[str, ...]
    rows: tuple[LabeledRow, ...]


def labeled_rows(result: Classification) -> list[LabeledRow]:
    """Label each row with its class, and with as much of its file and field as is needed."""
    specs = {row.spec for row in result.rows}
    classes = Counter(_class_name(spec) for spec in specs)
    histories = Counter(spec for spec, _ in {(row.spec, row.history) for row in result.rows})

    def label(row: Row) -> str:
        spec = _class_name(row.spec) if classes[_class_name(row.spec)] == 1 else row.spec
        field = f".{row.history}" if histories[row.spec] > 1 else ""
        words = (f"{spec}{field}", point_text(row.point), "*" if row.outside else "")
        return escape_controls(" ".join(filter(None, words)))

    return [LabeledRow(label(row), textbook_name(row), row) for row in result.rows]


def _class_name(spec: str) -> str:
    return spec.rpartition("::")[2]


def matrices(result: Classification) -> list[Matrix]:
    """Group the rows by their guarantees, in order of first appearance."""
    groups: dict[tuple[str, ...], list[LabeledRow]] = {}
    for each in labeled_rows(result):
        groups.setdefault(tuple(cell.name for cell in each.row.guarantees), []).append(each)
    return [Matrix(columns, tuple(rows)) for columns, rows in groups.items()]


def cell_text(guarantee: GuaranteeResult) -> str:
    """Return the symbol of a verdict, with the length of its counterexample."""
    found = guarantee.counterexample
    return _symbol(guarantee).replace("N", "" if found is None else str(found.length))


def _symbol(guarantee: GuaranteeResult) -> str:
    if guarantee.counterexample is not None:
        return "N" if guarantee.counterexample.is_shortest else "N+"
    return "(yes)" if guarantee.is_trivial else _SYMBOLS[guarantee.verdict]


def legend(result: Classification) -> list[tuple[str, str]]:
    """Return the symbols that the matrices use, with their meanings."""
    used = {_symbol(each) for row in result.rows for each in row.guarantees}
    entries = [(symbol, meaning) for symbol, meaning in _LEGEND.items() if symbol in used]
    if false := ", ".join(dict.fromkeys(name for row in result.rows for name in row.outside)):
        entries.append(("*", f"checked although an assumption is false: {false}"))
    return entries


def length_text(counterexample: Counterexample) -> str:
    """Describe the length of a counterexample, and whether it is the shortest."""
    steps = steps_text(counterexample.length)
    if counterexample.loop is not None:
        steps += ", then stops" if counterexample.loop == counterexample.length else ", then loops"
    return (
        f"{steps} ({'shortest trace' if counterexample.is_shortest else 'may not be the shortest'})"
    )


def row_notes(row: Row) -> Iterator[str]:
    """Yield what qualifies the verdicts of a row; guarantees with the same remark share a note."""
    remarks: dict[str, list[str]] = {}
    for each in row.guarantees:
        if (remark := _remark(each)) is not None:
            remarks.setdefault(remark, []).append(each.name)
    for remark, names in remarks.items():
        is_all = len(names) == len(row.guarantees) > 1
        yield escape_controls(f"{'all guarantees' if is_all else ', '.join(names)}: {remark}")
    if row.error is not None:
        yield escape_controls(
            f"evaluation error after {steps_text(row.error.length)}: {row.error.explanation}"
        )
    yield from map(escape_controls, row.notes)


def _remark(guarantee: GuaranteeResult) -> str | None:
    found = guarantee.counterexample
    if found is not None and found.missing_fairness:
        actions: dict[str, list[str]] = {}
        for action, kind in found.missing_fairness:
            actions.setdefault(kind, []).append(f"`{action}`")
        marks = (f'`fair="{kind}"` to {", ".join(names)}' for kind, names in actions.items())
        return f"violated only for lack of fairness; add {' and '.join(marks)}"
    if guarantee.reason is None:
        return None
    return f"{'trivial' if guarantee.holds else guarantee.verdict.value} ({guarantee.reason})"


def matrix_notes(result: Classification) -> Iterator[str]:
    """Yield each distinct note with the rows that it applies to, then what was not classified."""
    rows = labeled_rows(result)
    labels: dict[str, list[str]] = {}
    for each in rows:
        for note in row_notes(each.row):
            labels.setdefault(note, []).append(each.label)
    for note, where in labels.items():
        yield note if len(where) == len(rows) else f"in {', '.join(where)}: {note}"
    yield from missing_notes(result)


def missing_notes(result: Classification) -> Iterator[str]:
    """Yield a note for each spec that has no row, and for an interrupt."""
    for each in result.unclassified:
        first = each.diagnostics[0]
        yield f"{model_label(each)} is not classified: {first.message} [{first.code}]"
    if result.is_interrupted:
        yield "interrupted: the remaining models were not checked"


def model_label(model: Unclassified) -> str:
    """Return the spec and the point of the grid."""
    return escape_controls(f"{model.spec} {point_text(model.point)}".rstrip())
