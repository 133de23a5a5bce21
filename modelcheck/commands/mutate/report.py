"""The result of `mc mutate`, with its score, and its text and JSON reports.

An undecided mutant counts as not killed. After Ctrl-C, the report has the mutants so far, and no
score.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import field
from enum import Enum

from modelcheck.ir.module import Typed
from modelcheck.report.errors import NoResult
from modelcheck.report.json_diagnostics import json_line
from modelcheck.report.json_report import timed_report, trace_json
from modelcheck.report.json_values import Json
from modelcheck.report.no_verdict import NoVerdict, NoVerdictReason, no_verdict_object
from modelcheck.report.phrases import inconclusive_reason_text, steps_text
from modelcheck.report.step_table import step_table
from modelcheck.report.terminal import LabeledRows, RenderOptions, Style
from modelcheck.results.verdict import Reason
from modelcheck.semantics.trace import Trace
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import escape_controls
from modelcheck.source.span import SourceFile, Span, diff_lines


class MutationKind(Enum):
    """A mutation operator."""

    GUARD = "drops a guard"
    THRESHOLD = "moves a threshold"
    QUANTIFIER = "swaps a quantifier"
    ASSIGNMENT = "skips an assignment"
    MESSAGE = "loses a message"
    CRASH = "stops half way"


@frozen
class Mutation:
    """A source edit that replaces `span` with `text`."""

    kind: MutationKind
    span: Span
    text: str


class MutantStatus(Enum):
    """The result of checking a mutant: `NOTICED` means killed, `UNNOTICED` survived."""

    NOTICED = "noticed"
    UNNOTICED = "unnoticed"
    SAME = "same"
    """Equivalent: it has the same states and transitions as the original."""
    REFUSED = "refused"
    """The mutated source is not a valid spec."""
    UNDECIDED = "undecided"
    """It has no verdict, for the `Mutant.reason`."""


class Obstacle(Enum):
    """Why a mutant is undecided, if that is no `Reason` of its search."""

    BUDGET = "budget"
    CRASH = "crash"
    IMPORT = "import"
    COMPARISON = "comparison"


_OBSTACLE_TEXTS = {
    Obstacle.BUDGET: "default limit on CPU time reached",
    Obstacle.CRASH: "crashed",
    Obstacle.IMPORT: "its import took too long",
    Obstacle.COMPARISON: "during the comparison, the original takes a step that is not compiled",
}


@frozen
class Mutant:
    """A mutated spec and its status.

    `killed_by` names the claims and covers that detect it first. For a survivor, `trace` is a
    shortest trace that only the mutant allows, or only the original if `lacks_trace`. Its states
    are those of `trace_module`, since only one of the two may be on the Python tier.
    An undecided mutant has a `reason`, and a `detail` if its process has ended with it.
    """

    change: Mutation
    status: MutantStatus
    killed_by: tuple[str, ...] = ()
    trace: Trace | None = None
    lacks_trace: bool = False
    trace_module: Typed | None = field(default=None, repr=False, compare=False)
    reason: Reason | Obstacle | None = None
    detail: str = ""


@frozen
class MutationResult:
    """A spec with all its mutants, in source order.

    `seconds` is CPU time, and `floor` the minimum required score. `cutoff` is the limit that ended
    the check of the original spec, which may therefore be violated.
    """

    spec: str
    module: Typed = field(repr=False)
    source: SourceFile = field(repr=False)
    mutants: tuple[Mutant, ...]
    seconds: float
    floor: int | None = None
    cutoff: Reason | None = None

    def with_status(self, *statuses: MutantStatus) -> tuple[Mutant, ...]:
        """Return the mutants that have one of `statuses`."""
        return tuple(mutant for mutant in self.mutants if mutant.status in statuses)

    @property
    def is_interrupted(self) -> bool:
        """Whether Ctrl-C has left only the mutants so far, and so no score."""
        return self.cutoff is Reason.INTERRUPTED

    @property
    def scored_count(self) -> int:
        """The number of mutants that are neither equivalent nor invalid."""
        return len(
            self.with_status(MutantStatus.NOTICED, MutantStatus.UNNOTICED, MutantStatus.UNDECIDED)
        )

    @property
    def score(self) -> int:
        """The percentage of killed mutants, rounded down; 100 if no mutant counts."""
        return self._percent_with_status(MutantStatus.NOTICED)

    @property
    def exit_code(self) -> ExitCode:
        """Success if the score reaches the floor; inconclusive if undecided mutants matter."""
        floor = self.floor or 0
        if self.cutoff is not None or (not floor and self.with_status(MutantStatus.UNDECIDED)):
            return ExitCode.INCONCLUSIVE
        if self.score >= floor:
            return ExitCode.HOLDS
        could_be = self._percent_with_status(MutantStatus.NOTICED, MutantStatus.UNDECIDED) >= floor
        return ExitCode.INCONCLUSIVE if could_be else ExitCode.UNREACHED

    def _percent_with_status(self, *statuses: MutantStatus) -> int:
        scored = self.scored_count
        return 100 * len(self.with_status(*statuses)) // scored if scored else 100


_COUNTED_LABELS = {
    MutantStatus.NOTICED: "killed",
    MutantStatus.UNNOTICED: "survived",
    MutantStatus.UNDECIDED: "undecided",
}
_UNCOUNTED_LABELS = {MutantStatus.SAME: "equivalent", MutantStatus.REFUSED: "invalid"}
_QUIET_LABELS = {
    MutantStatus.NOTICED: "noticed",
    MutantStatus.UNNOTICED: "not noticed",
    MutantStatus.UNDECIDED: "not decided",
    MutantStatus.SAME: "with the states and steps of the protocol, not counted",
    MutantStatus.REFUSED: "that are not specs, not counted",
}
"""Scripts parse the `--quiet` line, so its wording is fixed."""


def mutant_line(mutant: Mutant) -> str:
    """Return the line that reports a mutant as soon as it has ended."""
    label, change = (_COUNTED_LABELS | _UNCOUNTED_LABELS)[mutant.status], mutant.change
    location = f"{escape_controls(change.span.path)}:{change.span.line}"
    return f"{label:<10} {location}: {change.kind.value}"


def mutants_text(result: MutationResult, options: RenderOptions) -> str:
    """Return each surviving or undecided mutant with a distinguishing trace, then the score."""
    parts = [
        part for mutant in result.mutants for part in _survivor_blocks(result, mutant, options)
    ]
    rows = LabeledRows(options)
    rows.add_wrapped("mutants", _status_counts_text(result))
    if result.is_interrupted:
        rows.add("stopped", "interrupted; the other mutants were not checked", Style.BAD)
    else:
        rows.add("score", _score_text(result), Style.GOOD if result.exit_code == 0 else Style.BAD)
    rows.add("time", f"{result.seconds:.1f} s of CPU time")
    return "\n\n".join([escape_controls(result.spec), *parts, rows.text()])


def mutation_summary(result: MutationResult) -> str:
    """Return the score and the counts as the line that `--quiet` prints."""
    floor = f"; at least {result.floor} % are asked for" if result.floor is not None else ""
    score = "interrupted" if result.is_interrupted else f"{result.score} % are noticed{floor}"
    counts = _count_by_status(result, _QUIET_LABELS) or "none"
    return f"{escape_controls(result.spec)}: {score}; {counts}"


def _survivor_blocks(
    result: MutationResult, mutant: Mutant, options: RenderOptions
) -> Iterator[str]:
    if mutant.status not in {MutantStatus.UNNOTICED, MutantStatus.UNDECIDED}:
        return
    change, rows = mutant.change, LabeledRows(options)
    location = f"{escape_controls(change.span.path)}:{change.span.line}"
    rows.headline(mutant.status.value, change.kind.value, location, Style.BAD)
    before, after = diff_lines(result.source, change.span, change.text)
    rows.add_lines("", [f"-{escape_controls(line)}" for line in before])
    rows.add_lines("", [f"+{escape_controls(line)}" for line in after])
    if mutant.reason is not None:
        rows.add_wrapped("stopped", _reason_text(mutant.reason, mutant.detail))
    if mutant.trace is None:
        yield rows.text()
        return
    whose = "original" if mutant.lacks_trace else "mutant"
    steps = mutant.trace.depth
    rows.add_wrapped("run", f"{steps_text(steps)} (shortest trace that only the {whose} allows)")
    yield rows.text()
    yield step_table(mutant.trace_module or result.module, mutant.trace, options)


def _reason_text(reason: Reason | Obstacle, detail: str) -> str:
    text = (
        inconclusive_reason_text(reason) if isinstance(reason, Reason) else _OBSTACLE_TEXTS[reason]
    )
    return f"{text}: {escape_controls(detail)}" if detail else text


def _score_text(result: MutationResult) -> str:
    floor = f" (required: {result.floor}%)" if result.floor is not None else ""
    return f"{result.score}% of mutants killed{floor}"


def _status_counts_text(result: MutationResult) -> str:
    counted = _count_by_status(result, _COUNTED_LABELS)
    uncounted = _count_by_status(result, _UNCOUNTED_LABELS)
    return "; ".join(filter(None, [counted, uncounted and f"not counted: {uncounted}"])) or "none"


def _count_by_status(result: MutationResult, labels: Mapping[MutantStatus, str]) -> str:
    counts = [(len(result.with_status(status)), label) for status, label in labels.items()]
    return ", ".join(f"{count} {label}" for count, label in counts if count)


def mutants_json(result: MutationResult) -> str:
    """Return the report as one line of JSON; only CPU time makes it nondeterministic."""
    mutants = [_mutant_json(result, mutant) for mutant in result.mutants]
    if result.is_interrupted:
        cause = NoResult("the run was interrupted", "run it again")
        missing = NoVerdict(result.spec, NoVerdictReason.INTERRUPTED, result.exit_code, (cause,))
        return json_line({**no_verdict_object(missing, "mutate"), "mutants": mutants})
    report: dict[str, Json] = {
        "mutate": result.spec,
        "exit_code": result.exit_code,
        "score": result.score,
        "floor": result.floor,
        "counts": {status.value: len(result.with_status(status)) for status in MutantStatus},
        "mutants": mutants,
    }
    return timed_report(report, result.seconds)


def no_verdict_mutants_json(no_verdict: NoVerdict) -> str:
    """Return the JSON line for a spec whose mutants were not checked."""
    return json_line({**no_verdict_object(no_verdict, "mutate"), "mutants": []})


def _mutant_json(result: MutationResult, mutant: Mutant) -> Json:
    change, trace = mutant.change, mutant.trace
    before, after = diff_lines(result.source, change.span, change.text)
    return {
        "change": change.kind.value,
        "path": change.span.path,
        "line": change.span.line,
        "column": change.span.column,
        "before": "\n".join(before),
        "after": "\n".join(after),
        "fate": mutant.status.value,
        "by": list(mutant.killed_by),
        "reason": None if mutant.reason is None else mutant.reason.value,
        "lacks": mutant.lacks_trace,
        "trace": None if trace is None else trace_json(trace, mutant.trace_module or result.module),
    }
