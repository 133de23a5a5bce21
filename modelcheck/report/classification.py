"""Reports of `mc classify`: matrices of verdicts, as text, JSON and Markdown."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import accumulate, takewhile
from typing import Final, TypeAlias

from modelcheck.report.json_diagnostics import diagnostic_json, json_line
from modelcheck.report.json_report import timed_report
from modelcheck.report.json_values import Json
from modelcheck.report.markdown import code_span, escape, markdown_table
from modelcheck.report.no_verdict import NoVerdict, no_verdict_object
from modelcheck.report.phrases import steps_text
from modelcheck.report.sweep import point_text
from modelcheck.report.terminal import LabeledRows, RenderOptions, Style, wrap_words
from modelcheck.results import classification
from modelcheck.results.classification import GuaranteeVerdict
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import escape_controls

_LEGEND: Final = {
    "yes": "holds",
    "(yes)": "holds trivially",
    "[yes]": "holds within the constraints",
    "N": "violated; the shortest counterexample has N steps",
    "N+": "violated by a counterexample of N steps; a shorter one may exist",
    "-": "vacuous",
    "?": "inconclusive",
}
_CATALOGUE_NOTE: Final = (
    "`mc classify FILE --variant all` also names the variants, and has more notes"
)
_ROWS_PER_HEADING: Final = 35
"""After this many rows, the next spec gets the column headings again."""
_SYMBOLS: Final = {
    classification.GuaranteeVerdict.HOLDS: "yes",
    classification.GuaranteeVerdict.WITHIN: "[yes]",
    classification.GuaranteeVerdict.VACUOUS: "-",
    classification.GuaranteeVerdict.INCONCLUSIVE: "?",
}
_STYLES: Final = {
    classification.GuaranteeVerdict.HOLDS: Style.GOOD,
    classification.GuaranteeVerdict.WITHIN: Style.GOOD,
    classification.GuaranteeVerdict.VIOLATED: Style.BAD,
    classification.GuaranteeVerdict.VACUOUS: Style.OPEN,
    classification.GuaranteeVerdict.INCONCLUSIVE: Style.OPEN,
}


@frozen
class LabeledRow:
    """A row with a label that tells it from the others, and its textbook name."""

    label: str
    name: str
    row: classification.Row
    heading: str
    """The label in a matrix, where a variant stands under its spec."""


@frozen
class Matrix:
    """The rows whose histories have the same guarantees."""

    columns: tuple[str, ...]
    rows: tuple[LabeledRow, ...]


def labeled_rows(result: classification.Classification) -> list[LabeledRow]:
    """Label each row with its class, and with as much of its file and field as is needed."""
    specs = {row.spec for row in result.rows}
    classes = Counter(_class_name(spec) for spec in specs)
    bases = Counter(map(_class_name, {row.spec for row in result.rows if not row.variant_of}))
    histories = Counter(spec for spec, _ in {(row.spec, row.history) for row in result.rows})

    def label(row: classification.Row, *, is_short: bool = False) -> str:
        is_short = is_short or (classes if row.variant_of else bases)[_class_name(row.spec)] == 1
        spec = _class_name(row.spec) if is_short else row.spec
        field = f".{row.history}" if histories[row.spec] > 1 else ""
        words = (f"{spec}{field}", point_text(row.point), "*" if row.outside else "")
        return escape_controls(" ".join(filter(None, words)))

    return [
        LabeledRow(label(row), textbook_name(row), row, label(row, is_short=bool(row.variant_of)))
        for row in result.rows
    ]


def _is_catalogue(result: classification.Classification) -> bool:
    """Return whether several specs have variants, which makes too many rows to discuss each."""
    return len({row.variant_of for row in result.rows if row.variant_of}) > 1


def _class_name(spec: str) -> str:
    return spec.rpartition("::")[2]


def matrices(result: classification.Classification) -> list[Matrix]:
    """Group the rows by their guarantees, in order of first appearance."""
    groups: dict[tuple[str, ...], list[LabeledRow]] = {}
    for row in labeled_rows(result):
        groups.setdefault(tuple(cell.name for cell in row.row.guarantees), []).append(row)
    return [Matrix(columns, tuple(rows)) for columns, rows in groups.items()]


def cell_text(guarantee: classification.GuaranteeResult) -> str:
    """Return the symbol of a verdict, with the length of its counterexample."""
    found = guarantee.counterexample
    return _symbol(guarantee).replace("N", "" if found is None else str(found.length))


def _symbol(guarantee: classification.GuaranteeResult) -> str:
    if guarantee.counterexample is not None:
        return "N" if guarantee.counterexample.is_shortest else "N+"
    return "(yes)" if guarantee.is_trivial else _SYMBOLS[guarantee.verdict]


def legend(result: classification.Classification) -> list[tuple[str, str]]:
    """Return the symbols that the matrices use, with their meanings."""
    used = {_symbol(guarantee) for row in result.rows for guarantee in row.guarantees}
    entries = [(symbol, meaning) for symbol, meaning in _LEGEND.items() if symbol in used]
    if false := ", ".join(dict.fromkeys(name for row in result.rows for name in row.outside)):
        entries.append(("*", f"checked although an assumption is false: {false}"))
    return entries


def length_text(counterexample: classification.Counterexample) -> str:
    """Describe the length of a counterexample, and whether it is the shortest."""
    steps = steps_text(counterexample.length)
    if counterexample.loop is not None:
        steps += ", then stops" if counterexample.loop == counterexample.length else ", then loops"
    is_shortest = counterexample.is_shortest
    return f"{steps} ({'shortest trace' if is_shortest else 'may not be the shortest'})"


def _row_notes(row: classification.Row) -> Iterator[str]:
    """Yield what qualifies the verdicts of a row; guarantees with the same remark share a note."""
    remarks: dict[str, list[str]] = {}
    for guarantee in row.guarantees:
        if (remark := _remark(guarantee)) is not None:
            remarks.setdefault(remark, []).append(guarantee.name)
    for remark, names in remarks.items():
        is_all = len(names) == len(row.guarantees) > 1
        yield escape_controls(f"{'all guarantees' if is_all else ', '.join(names)}: {remark}")
    if row.error is not None:
        yield escape_controls(
            f"evaluation error after {steps_text(row.error.length)}: {row.error.explanation}"
        )
    yield from map(escape_controls, row.notes)


def _remark(guarantee: classification.GuaranteeResult) -> str | None:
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


def matrix_notes(result: classification.Classification) -> Iterator[str]:
    """Yield each distinct note with the rows that it applies to, then what was not classified."""
    rows, is_catalogue = labeled_rows(result), _is_catalogue(result)
    labels: dict[str, list[str]] = {}
    for row in rows:
        for note in _row_notes(_abridged(row.row) if is_catalogue else row.row):
            labels.setdefault(note, []).append(row.label)
    for note, where in labels.items():
        yield note if len(where) == len(rows) else f"in {', '.join(where)}: {note}"
    yield from _missing_notes(result)


def _abridged(row: classification.Row) -> classification.Row:
    """Keep what a catalogue remarks on: undecided guarantees, and the rest only for a spec."""
    undecided = [cell for cell in row.guarantees if not (cell.holds or cell.counterexample)]
    guarantees = tuple(
        cell
        if cell in undecided or (cell.counterexample and not row.variant_of)
        else replace(cell, reason=None, counterexample=None)
        for cell in row.guarantees
    )
    notes = tuple(note for note in row.notes if note not in row.slowdowns)
    return replace(
        row, guarantees=guarantees, notes=notes if undecided or not row.variant_of else ()
    )


def _missing_notes(result: classification.Classification) -> Iterator[str]:
    """Yield a note for each spec that has no row, and for an interrupt."""
    for model in result.unclassified:
        first = model.diagnostics[0]
        yield f"{model_label(model)} is not classified: {first.message} [{first.code}]"
    if result.is_interrupted:
        yield "interrupted: the remaining models were not checked"


def model_label(model: classification.Unclassified) -> str:
    """Return the spec and the point of the grid."""
    return escape_controls(f"{model.spec} {point_text(model.point)}".rstrip())


# --- Name a set of guarantees as Cachin, Guerraoui and Rodrigues do: "reliable, FIFO; not causal".


@frozen
class _Level:
    """An abstraction, and the guarantees that it adds to the level below."""

    name: str
    guarantees: tuple[str, ...]
    negation: str | None = None


_Hierarchy: TypeAlias = tuple[_Level, ...]

_RELIABILITY: Final = (
    _Level("best-effort", ("no_creation", "no_duplication", "validity")),
    _Level("reliable", ("agreement",)),
    _Level("uniform reliable", ("uniform_agreement",)),
)
_SENDER_ORDERS: Final = (_Level("FIFO", ("fifo_order",)), _Level("causal", ("causal_order",)))
# The book's total order is the pairwise one.
_PAIRWISE: Final = _Level("totally ordered", ("pairwise_total_order",))
_STRONGER_ORDERS: Final = (
    _Level("totally ordered", ("total_order",), "not prefix-ordered"),
    _Level("totally ordered", ("uniform_total_order",), "not uniformly ordered"),
)

_HIERARCHIES: Final[dict[str, tuple[_Hierarchy, ...]]] = {
    "BroadcastHistory": (_RELIABILITY, _SENDER_ORDERS, (_PAIRWISE, *_STRONGER_ORDERS)),
    "MulticastHistory": (
        _RELIABILITY,
        _SENDER_ORDERS,
        (
            _Level("pairwise ordered", ("pairwise_total_order",)),
            _Level("totally ordered", ("global_order",), "not globally ordered"),
            *_STRONGER_ORDERS,
        ),
    ),
    "ByzantineBroadcastHistory": (
        (
            _Level(
                "Byzantine consistent", ("validity", "no_duplication", "integrity", "consistency")
            ),
            _Level("Byzantine reliable", ("totality",)),
        ),
    ),
    "ConsensusHistory": (
        (
            _Level("consensus", ("validity", "integrity", "agreement", "termination")),
            _Level("uniform consensus", ("uniform_agreement",)),
        ),
    ),
    "CallHistory": (
        (
            _Level("sequentially consistent", ("sequentially_consistent",)),
            _Level("linearizable", ("linearizable",)),
        ),
    ),
}
"""For each kind of history, its independent hierarchies, each from the weakest level up."""


def textbook_name(row: classification.Row) -> str:
    """Return the strongest level reached in each hierarchy, and the weakest that is violated.

    A level that holds only trivially is not named, nor are those above it, unless the name can say
    "validity not tested".

    `fifo_with_gaps` is in no name.  A protocol gets no name if a process recovers, but its history
    lacks `recovers=True`.
    """
    results = {guarantee.name: guarantee for guarantee in row.guarantees}
    verdicts = {name: result.verdict for name, result in results.items()}
    if GuaranteeVerdict.VACUOUS in verdicts.values():
        return "unclassified: an event is never recorded"
    if row.has_recovery and not all(result.is_trivial for result in results.values()):
        return "unclassified: a process recovers, but counts as faulty"
    violated = {name for name, verdict in verdicts.items() if verdict is GuaranteeVerdict.VIOLATED}
    holding = {name for name, result in results.items() if result.holds}
    trivial = {name for name, result in results.items() if result.is_trivial}
    reached: list[str] = []
    missed: list[str] = []
    untested: list[str] = []
    is_decided = True
    # The guarantees of a user's own history are unrelated: each is a hierarchy of one level.
    for hierarchy in _HIERARCHIES.get(row.kind) or [(_Level(name, (name,)),) for name in results]:
        possible = [*takewhile(lambda level: violated.isdisjoint(level.guarantees), hierarchy)]
        certain = [*takewhile(lambda level: holding.issuperset(level.guarantees), possible)]
        skips_first = "validity" in trivial.intersection(hierarchy[0].guarantees)
        tested = takewhile(
            lambda level: trivial.isdisjoint(level.guarantees), certain[skips_first:]
        )
        reached += [level.name for level in tested][-1:]
        untested = untested or [name for name in hierarchy[0].guarantees if name in trivial]
        is_decided &= certain == possible
        missed += [_negation(level, violated) for level in hierarchy[len(possible) :][:1]]
    parts = [", ".join(names) for names in (reached, missed) if names]
    if reached and "validity" in trivial:  # A higher level would otherwise suggest that it is.
        parts.append("validity not tested")
    if not is_decided:
        parts.append("otherwise inconclusive" if parts else "inconclusive")
    cause = f"{', '.join(untested)} not tested" if holding - trivial else "no guarantee is tested"
    name = "; ".join(parts) or f"unclassified: {cause}"
    return f"{name} (within {', '.join(row.within)})" if row.within else name


def _negation(level: _Level, violated: set[str]) -> str:
    text = level.negation or f"not {level.name}"
    causes = ", ".join(guarantee for guarantee in level.guarantees if guarantee in violated)
    return f"{text} (violates {causes})" if len(level.guarantees) > 1 else text


# --- Text report for `mc classify`: a list of verdicts for one history, else a matrix.


def classification_text(result: classification.Classification, options: RenderOptions) -> str:
    """Return the full text report."""
    match labeled_rows(result):
        case []:
            return classification_summary(result)
        case [only]:
            return _single_text(result, only, options)
        case _:
            return _matrices_text(result, options)


def classification_summary(result: classification.Classification) -> str:
    """Return one line per history with its textbook name."""
    names = [f"{row.label}: {row.name}" for row in labeled_rows(result)]
    return "\n".join([*names, *_missing_notes(result)])


def _single_text(
    result: classification.Classification, only: LabeledRow, options: RenderOptions
) -> str:
    row, rows = only.row, LabeledRows(options)
    width = max((len(guarantee.name) for guarantee in row.guarantees), default=0)
    for guarantee in row.guarantees:
        found = guarantee.counterexample
        detail = length_text(found) if found else "trivially" if guarantee.is_trivial else ""
        text = f"{guarantee.name:{width}}  {detail}"
        rows.add(guarantee.verdict.value, text, _STYLES[guarantee.verdict])
        if found is not None and found.explanation is not None:
            sentence = escape_controls(found.explanation)
            rows.add_lines("", wrap_words(sentence, rows.text_width, "  ", "  "))
    for note in (*_row_notes(row), *_missing_notes(result)):
        rows.add_wrapped("note", note, Style.OPEN)
    rows.add_wrapped("model", row.model)
    rows.add("states", f"{row.statistics.distinct:,} distinct, depth {row.statistics.depth}")
    rows.add("time", f"{result.seconds:.2f} s")
    _add_commands(rows, result.rows)
    title = wrap_words(f"{only.label.removesuffix(' *')}: {only.name}", options.width, "", "  ")
    return "\n".join([*title, "", rows.text()])


def _matrices_text(result: classification.Classification, options: RenderOptions) -> str:
    rows = LabeledRows(options)
    for symbol, meaning in legend(result):
        rows.add_wrapped(symbol, meaning)
    for note in matrix_notes(result):
        rows.add_wrapped("note", note, Style.OPEN)
    if is_catalogue := _is_catalogue(result):
        rows.add_wrapped("note", _CATALOGUE_NOTE, Style.OPEN)
    rows.add("time", f"{result.seconds:.2f} s")
    _add_commands(rows, result.rows)
    blocks: list[str] = []
    for matrix in matrices(result):
        named = [row for row in matrix.rows if not (is_catalogue and row.row.variant_of)]
        blocks += map("\n".join, (_matrix_lines(matrix, options), _name_lines(named, options)))
    return "\n\n".join([*filter(None, blocks), rows.text()])


def _matrix_lines(matrix: Matrix, options: RenderOptions) -> Iterator[str]:
    """Yield the matrix; a label that would make it too wide has a line of its own."""
    labels = [f"{'  ' if row.row.variant_of else ''}{row.heading}" for row in matrix.rows]
    cells = [[cell_text(cell) for cell in row.row.guarantees] for row in matrix.rows]
    widths = [max(map(len, ("yes", *column))) + 2 for column in zip(*cells, strict=True)]
    margin = max(map(len, labels)) + 2
    if margin + sum(widths) > options.width:
        widths = [width - 1 for width in widths]
        margin = min(margin, max(options.width + 1 - sum(widths), options.width // 4))
    offsets = [*zip(accumulate(widths, initial=0), matrix.columns, strict=False)]
    if any(margin + at + len(name) > options.width for at, name in offsets):
        room = max(len(name) + 1 - at for at, name in offsets)  # for headings that face left
        margin = max(margin, min(room, options.width + 1 - sum(widths)))
    last_heading = -_ROWS_PER_HEADING
    for index, (row, label, texts) in enumerate(zip(matrix.rows, labels, cells, strict=True)):
        if not index or (index >= last_heading + _ROWS_PER_HEADING and not row.row.variant_of):
            yield from [""] if index else []
            yield from _heading_lines(matrix.columns, margin, widths, options.width)
            last_heading = index
        if len(label) >= margin:
            yield label
        painted = (
            options.paint(text, _STYLES[cell.verdict]) + " " * (width - len(text))
            for cell, text, width in zip(row.row.guarantees, texts, widths, strict=True)
        )
        yield f"{label if len(label) < margin else '':{margin}}{''.join(painted)}".rstrip()


def _heading_lines(
    names: Sequence[str], margin: int, widths: Sequence[int], limit: int
) -> list[str]:
    """Return stepped headings, which keep columns narrow; they face left if they pass `limit`."""
    bars = " " * margin + "".join("|".ljust(width) for width in widths)
    starts = [*zip(accumulate(widths, initial=margin), names, strict=False)]
    lines = [bars[:start] + name for start, name in starts]
    if all(len(line) <= limit for line in lines) or any(len(name) >= at for at, name in starts):
        return lines
    return [f"{name:>{start - 1}} .{bars[start + 1 :]}".rstrip() for start, name in starts[::-1]]


def _name_lines(rows: Sequence[LabeledRow], options: RenderOptions) -> Iterator[str]:
    margin = min(max((len(row.label) for row in rows), default=0) + 2, options.width // 2)
    for row in rows:
        fits = len(row.label) < margin
        yield from [] if fits else [row.label]
        first = (row.label if fits else "").ljust(margin)
        yield from wrap_words(row.name, options.width, first, " " * margin)


def _add_commands(rows: LabeledRows, results: Sequence[classification.Row]) -> None:
    """Add the commands that show each evaluation error and the first counterexample."""
    for command in dict.fromkeys(row.error.command for row in results if row.error):
        rows.add("look", command)
    found = [guarantee.counterexample for row in results for guarantee in row.guarantees]
    commands = [example.command for example in found if example is not None]
    if commands:
        rows.add("look", commands[0])
    if len(commands) > 1:
        rows.add("", "(likewise for the other violated guarantees)")


def classification_json(result: classification.Classification) -> str:
    """Return the report as one line of JSON; only `seconds` is nondeterministic."""
    report: dict[str, Json] = {
        "classify": list(result.specs),
        "exit_code": result.exit_code,
        "histories": [_row_json(row) for row in result.rows],
        "unclassified": [_unclassified_json(model) for model in result.unclassified],
        "interrupted": result.is_interrupted,
    }
    return timed_report(report, result.seconds)


def no_verdict_classification_json(no_verdict: NoVerdict) -> str:
    """Return the JSON line for a command without a verdict, which has no histories."""
    specs: list[Json] = [] if no_verdict.subject is None else [no_verdict.subject]
    return json_line(
        {**no_verdict_object(no_verdict, "classify"), "classify": specs, "histories": []}
    )


def _row_json(row: classification.Row) -> Json:
    return {
        "spec": row.spec,
        "at": dict(row.point),
        "history": row.history,
        "kind": row.kind,
        "name": textbook_name(row),
        "exit_code": row.exit_code,
        "guarantees": {guarantee.name: _guarantee_json(guarantee) for guarantee in row.guarantees},
        "outside": list(row.outside),
        "within": list(row.within),
        "error": _counterexample_json(row.error),
        "notes": list(row.notes),
        "distinct": row.statistics.distinct,
        "depth": row.statistics.depth,
    }


def _guarantee_json(guarantee: classification.GuaranteeResult) -> Json:
    return {
        "verdict": guarantee.verdict.value,
        "trivial": guarantee.is_trivial,
        "reason": guarantee.reason,
        "counterexample": _counterexample_json(guarantee.counterexample),
    }


def _counterexample_json(counterexample: classification.Counterexample | None) -> Json:
    if counterexample is None:
        return None
    return {
        "length": counterexample.length,
        "shortest": counterexample.is_shortest,
        "loop": counterexample.loop,
        "explanation": counterexample.explanation,
        "missing_fairness": dict(counterexample.missing_fairness),
        "command": counterexample.command,
    }


def _unclassified_json(model: classification.Unclassified) -> Json:
    return {
        "spec": model.spec,
        "at": dict(model.point),
        "exit_code": model.exit_code,
        "findings": [diagnostic_json(diagnostic) for diagnostic in model.diagnostics],
    }


def classification_markdown(result: classification.Classification) -> str:
    """Return the matrices, their legend and the notes; the same specs give the same text."""
    items = [f"{code_span(symbol)}: {escape(meaning)}" for symbol, meaning in legend(result)]
    items += map(escape, matrix_notes(result))
    return "\n\n".join([*map(_table, matrices(result)), "\n".join(f"- {item}" for item in items)])


def _table(matrix: Matrix) -> str:
    def indent(row: LabeledRow) -> str:
        return "↳ " if row.row.variant_of else ""

    header = ["spec", *(escape(column.replace("_", " ")) for column in matrix.columns), "result"]
    rows = (
        [
            indent(row) + code_span(row.heading),
            *map(cell_text, row.row.guarantees),
            escape(row.name),
        ]
        for row in matrix.rows
    )
    return markdown_table(header, rows)
