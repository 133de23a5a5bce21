"""Text report for `mc check`, `mc bmc` and `mc simulate`.

For a violated claim: the claim and its line, the clause that is false, the model, the
shortest run with only what changes, the figures, and the line that opens the debugger.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, assert_never

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.values import format_value
from modelcheck.report.descriptions import claim_docstring
from modelcheck.report.explanations.fairness import required_fairness_lines
from modelcheck.report.explanations.vacuity import vacuity_line, vacuity_trace
from modelcheck.report.explanations.violations import assumption_lines
from modelcheck.report.phrases import (
    cover_command_lines,
    debug_command_lines,
    inconclusive_reason_text,
    model_text,
    steps_text,
)
from modelcheck.report.results.outcome import Outcome, OverallVerdict
from modelcheck.report.terminal.layout import LabeledRows, RenderOptions
from modelcheck.report.terminal.style import Style
from modelcheck.report.text.counterexamples import trace_sections
from modelcheck.semantics.results.verdict import (
    Holds,
    Inconclusive,
    Method,
    Reason,
    Violated,
)
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from modelcheck.semantics.results.verdict import Result


def text_report(outcome: Outcome, page: RenderOptions) -> str:
    """Give the whole report, without an end of line at its end."""
    result = outcome.result
    broken = [
        (each.name, each.verdict.trace.depth)
        for each in result.properties
        if isinstance(each.verdict, Violated)
    ]
    parts, untested = list[str](), list[str]()
    if broken or result.untested or page.asked.intersection(each.name for each in result.covers):
        parts = trace_sections(outcome, page)
        untested = [
            vacuity_line(each, outcome.module, outcome.sources)
            for each in result.untested
            if vacuity_trace(each) is None
        ]
    foot = LabeledRows(page)
    _add_verdicts(foot, outcome, page)
    if not broken:
        foot.wrapped("model", model_text(outcome))
    _add_coverage_warnings(foot, outcome)
    for line in untested:
        foot.wrapped("untested", line, Style.OPEN)
    add_statistics(foot, outcome)
    for name, depth in broken:
        foot.block("look", debug_command_lines(outcome, name, depth))
    _look_at_covers(foot, outcome, page)
    return "\n\n".join([*parts, foot.text()])


def _look_at_covers(rows: LabeledRows, outcome: Outcome, page: RenderOptions) -> None:
    """Add the calls that open the runs to covers, and how to see those that are not shown."""
    if outcome.result.stopped is Reason.STOPPED:
        return
    reached = {
        each.name: each.witness.depth for each in outcome.result.covers if each.witness is not None
    }
    for name, depth in reached.items():
        if name in page.asked:
            rows.block("look", debug_command_lines(outcome, name, depth))
    others = [name for name in reached if name not in page.asked]
    if others:
        rows.block("look", cover_command_lines(outcome, others))


def summary(outcome: Outcome, page: RenderOptions) -> str:
    """Give the verdict in one line."""
    if outcome.declared is not None and outcome.exit_code == 0:
        word = page.paint("as declared", Style.GOOD)
        return f"{escape_controls(outcome.spec)}: {word} ({', '.join(outcome.declared.breaks)})"
    if outcome.differs:
        word = page.paint("not as declared", Style.BAD)
        return f"{escape_controls(outcome.spec)}: {word} ({outcome.reason})"
    broken = ", ".join(
        each.name for each in outcome.result.properties if isinstance(each.verdict, Violated)
    )
    untested = ", ".join(dict.fromkeys(each.name for each in outcome.result.untested))
    rest = outcome.reason or broken or (f"untested: {untested}" if untested else "")
    word = " ".join([outcome.verdict.value, *outcome.result.within])
    word = page.paint(word, _TONES[outcome.verdict])
    return f"{escape_controls(outcome.spec)}: {word}{f' ({rest})' if rest else ''}"


_TONES = {
    OverallVerdict.HOLDS: Style.GOOD,
    OverallVerdict.WITHIN: Style.GOOD,
    OverallVerdict.VIOLATED: Style.BAD,
    OverallVerdict.INCONCLUSIVE: Style.OPEN,
}


def unused_parameters_text(outcome: Outcome) -> str | None:
    """Say which parameters were given on which nothing depends."""
    idle = [f"`{name}`" for name, _ in outcome.given if name in outcome.module.idle]
    name = outcome.module.name
    return f"nothing in {name} depends on {' or '.join(idle)}" if idle else None


def _add_verdicts(rows: LabeledRows, outcome: Outcome, page: RenderOptions) -> None:
    """Add what is known of the claims that are not violated, and of the covers."""
    places = {
        name: f"{escape_controls(each.span.path)}:{each.span.line}"
        for name, each in outcome.module.evaluated_claims().items()
    }
    known: list[tuple[str, str, str, Style]] = []
    undecided: dict[Reason, list[str]] = {}
    for each in outcome.result.properties:
        match each.verdict:
            case Holds(fair=fair, within=within):
                word = "holds within" if within else "holds"
                known.append((word, each.name, _as_fair(fair), Style.GOOD))
            case Inconclusive(reason):
                undecided.setdefault(reason, []).append(each.name)
            case Violated():
                pass
            case _:
                assert_never(each.verdict)
    if outcome.result.stopped is not Reason.STOPPED:
        known += _covers(outcome, page)
    names = max((len(name) for _, name, _, _ in known), default=0)
    widest = max((len(places[name]) for _, name, _, _ in known), default=0)
    for label, name, detail, tone in known:
        head = f"{name:<{names}}  {places[name]:<{widest}}  "
        # The binding of a cover is told with its run as well.
        short = detail.partition(":")[0] if label == "reached" else detail
        told = next((each for each in (detail, short) if len(head + each) <= rows.room), None)
        rows.add(label, head.rstrip() if told is None else head + told, tone)
        if told is None:
            rows.wrapped("", f"  {short}")
        if label == "unreached":
            says = claim_docstring(outcome.module, name)
            rows.wrapped("", f"  {says}" if says else "")
    _needs(rows, outcome)
    assumed = undecided.pop(Reason.ASSUMPTION, None)
    if assumed is not None:
        _assumed(rows, outcome)
    for reason, claims in undecided.items():
        stopped = "search stopped at the first violation (use --keep-going to continue)"
        why = stopped if reason is Reason.STOPPED else inconclusive_reason_text(reason)
        if reason is Reason.EVALUATION and _is_without_states(outcome):
            why = "no states to check (see `evaluation`)"
        text = f"{', '.join(claims)}: {why}"
        rows.wrapped("inconclusive", text, Style.OPEN)


def _needs(rows: LabeledRows, outcome: Outcome) -> None:
    """Add which fairness each claim needs, where that was asked."""
    for each in outcome.result.properties:
        if not isinstance(each.verdict, Violated) and each.verdict.needs:
            for line in required_fairness_lines(each.name, each.verdict):
                rows.wrapped("needs", line)


def _as_fair(fair: Iterable[tuple[str, str]]) -> str:
    """Say by the fairness of what a claim holds."""
    names = ", ".join(name for name, _ in fair)
    return f"under fairness: {names}" if names else ""


def _is_without_states(outcome: Outcome) -> bool:
    """Tell whether no state was seen of which to say anything."""
    result = outcome.result
    if result.method.counts_states:
        return not result.figures.distinct
    return result.complete and not result.figures.depth


def _covers(outcome: Outcome, page: RenderOptions) -> Iterator[tuple[str, str, str, Style]]:
    """Give what is known of the covers whose run is not shown."""
    for each in outcome.result.covers:
        if each.witness is not None:
            if each.name in page.asked:
                continue
            depth = each.witness.depth
            with_ = ", ".join(f"{name} = {format_value(value)}" for name, value in each.binding)
            detail = f"after {steps_text(depth)}{f': {with_}' if with_ else ''}"
            yield "reached", each.name, detail, Style.GOOD
        elif outcome.result.is_answered:
            yield "unreached", each.name, "so the claims may be vacuous", Style.BAD


def _add_coverage_warnings(rows: LabeledRows, outcome: Outcome) -> None:
    """Add what the spec does not speak of: claims that it lacks, actions that never happen."""
    result = outcome.result
    if result.stopped is Reason.ASSUMPTION:
        return
    for each in result.matched:
        if result.is_answered and each.missed:
            text = f"{', '.join(each.missed)} of {each.abstract}: {each.name} may be vacuous"
            rows.wrapped("not matched", text, Style.BAD)
    claims = [each for each in outcome.module.claims if each.kind.is_selectable]
    if not (claims or outcome.module.temporal or outcome.module.refinements):
        rows.add("no claims", "checked only for deadlocks and evaluation errors")
    raises = any(each.kind is ClaimKind.EVALUATION for each in result.properties)
    never = [each.name for each in result.actions if not each.taken]
    if result.is_answered and never and not raises:
        rows.wrapped("never taken", ", ".join(never))


def add_statistics(rows: LabeledRows, outcome: Outcome) -> None:
    """Add how much was seen, and how long it took."""
    result = outcome.result
    if result.stopped is Reason.ASSUMPTION:
        return
    figures = result.figures
    if result.method is Method.BOUNDED:
        rows.wrapped("runs", _bmc_depth_text(outcome))
        rows.add("time", f"{outcome.seconds.total:.2f} s")
        return
    counted = f"{figures.distinct:,} distinct, {figures.generated:,} generated"
    if result.complete:
        rows.add("states", f"{counted}, depth {figures.depth}")
        symmetry = result.symmetry
        if symmetry.group_order > 1:
            sorts = " and ".join(symmetry.sorts)
            orbits = f"symmetry reduction over {sorts} ({symmetry.group_order:,} permutations)"
            rows.wrapped("", orbits)
        if result.liveness_cutoff is not None:
            rows.wrapped("", _incomplete_liveness(result.states_for_runs, result.liveness_cutoff))
        elif result.states_for_runs is not None:
            rows.wrapped("", f"liveness checked on all {result.states_for_runs:,} states")
        if figures.distinct:
            seen = "exhaustive search (full states stored, no fingerprint collisions)"
            rows.wrapped("", seen)
    elif result.within:
        rows.add("states", f"{counted}, depth {figures.depth}")
        rows.wrapped("", _constraint_text(result))
        if result.liveness_cutoff is not None:
            rows.wrapped("", _incomplete_liveness(result.states_for_runs, result.liveness_cutoff))
    elif result.stopped is not None:
        rows.wrapped(
            "states",
            f"{counted}, depth {figures.depth}; {inconclusive_reason_text(result.stopped)}",
        )
    if result.lengths:
        rows.add("runs", f"{sum(runs for _, runs in result.lengths):,}, by length:")
        rows.block("", list(_lengths(result.lengths)))
    rows.add("time", f"{outcome.seconds.total:.2f} s")


def _incomplete_liveness(states: int | None, cutoff: Reason) -> str:
    after = "" if states is None else f" after {states:,} states"
    return f"liveness check incomplete{after}: {inconclusive_reason_text(cutoff)}"


def _constraint_text(result: Result) -> str:
    """Say how many states constraints cut off that are part of the question."""
    names = " and ".join(result.within)
    count = f"{result.outside:,} state{'' if result.outside == 1 else 's'}"
    return f"within {names}: {count} outside the constraint (not expanded)"


def _bmc_depth_text(outcome: Outcome) -> str:
    """Say how long the runs were that were looked at, and why there was an end."""
    result = outcome.result
    looked = f"all traces of up to {steps_text(result.figures.depth)}"
    if result.within:
        return f"{looked}: no trace is longer within {' and '.join(result.within)}"
    match result.stopped:
        case None:
            return f"{looked}: no trace is longer"
        case Reason.DEPTH | Reason.CONSTRAINT:
            return f"{looked}; {inconclusive_reason_text(result.stopped)}"
        case _ if result.figures.depth:
            return f"{looked}; {inconclusive_reason_text(result.stopped)}"
        case _:
            return f"no depth was fully checked; {inconclusive_reason_text(result.stopped)}"


def _assumed(rows: LabeledRows, outcome: Outcome) -> None:
    """Say which assumptions are false, and that nothing was explored for that reason."""
    rows.add("inconclusive", "search skipped: an assumption is false", Style.OPEN)
    for each in outcome.result.assumptions:
        if not each.holds:
            lines = assumption_lines(outcome.module, outcome.sources, each.name, rows.room)
            rows.block("because", lines)
    rows.add("look", "use `mc check --regardless` to search anyway")


def _lengths(lengths: Iterable[tuple[int, int]]) -> Iterator[str]:
    """Draw how long the runs of a simulation were."""
    counted = list(lengths)
    most = max((runs for _, runs in counted), default=1)
    for length, runs in counted:
        bar = "#" * max(1, round(40 * runs / most))
        yield f"{length:>3} {'step ' if length == 1 else 'steps'}  {bar} {runs:,}"
