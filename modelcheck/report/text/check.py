"""Text report for `mc check`, `mc bmc` and `mc simulate`, and the table of variants.

A violation is reported with the claim and its location, the false clause, the model, the
counterexample as state diffs, the statistics and the command that opens the debugger.

Each claim has a line, but the lemmas that hold share one, unless `--property` selects them. A trace
that violates several claims is printed once.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import groupby
from typing import assert_never

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Module
from modelcheck.report import phrases
from modelcheck.report.explanations.vacuity import vacuity_line, vacuity_trace
from modelcheck.report.notes import (
    cross_check_rows,
    cut_short_text,
    dead_code_lines,
    python_tier_note,
    sharding_rows,
)
from modelcheck.report.terminal import LabeledRows, RenderOptions, Style, table_lines, wrap_words
from modelcheck.results import verdict as verdicts
from modelcheck.results.outcome import Outcome, OverallVerdict
from modelcheck.results.verdict import Result
from modelcheck.semantics.trace import format_binding
from modelcheck.source.quoting import escape_controls

_VERDICT_STYLES = {
    OverallVerdict.HOLDS: Style.GOOD,
    OverallVerdict.WITHIN: Style.GOOD,
    OverallVerdict.VIOLATED: Style.BAD,
    OverallVerdict.INCONCLUSIVE: Style.OPEN,
}


def titled_report(outcome: Outcome, options: RenderOptions) -> str:
    """Return `text_report`, under the name of the spec if the options ask for it."""
    text = text_report(outcome, options)
    return (
        f"{escape_controls(outcome.spec)}\n{text}"
        if options.is_titled or outcome.has_siblings
        else text
    )


def text_report(outcome: Outcome, options: RenderOptions) -> str:
    """Return the full text report, without a trailing newline."""
    result = outcome.result
    if result.method.is_proof:
        from modelcheck.report.text.prove import proof_report  # only proofs need it

        return proof_report(outcome, options)
    selected = outcome.module.claim_names().resolve_all(options.selected)
    options = replace(options, selected=frozenset(selected))
    violated = [(claim.name, verdict.trace.depth) for claim, verdict in result.violations]
    footer = LabeledRows(options)
    _add_verdicts(footer, outcome, options)
    if not violated:
        footer.add_wrapped("model", phrases.model_text(outcome))
    _add_coverage_warnings(footer, outcome)
    for untested in result.untested:
        if vacuity_trace(untested) is None:  # The others have a section.
            line = vacuity_line(untested, outcome.module, outcome.sources)
            footer.add_wrapped("untested", line, Style.OPEN)
    for note in outcome.history_notes:
        footer.add_wrapped("note", note.text, Style.OPEN)
    if result.growth is not None:
        footer.add_wrapped("growing", result.growth.summary, Style.OPEN)
        footer.add_lines("help", [result.growth.advice, "", *result.growth.constraint.lines(), ""])
    add_statistics(footer, outcome)
    for label, text in sharding_rows(result, is_compiled=outcome.module.has_bodies):
        footer.add_wrapped(label, text)
    if result.profile is not None:
        from modelcheck.report.profile import add_profile  # seldom needed

        add_profile(footer, result.profile, result)
    if not result.is_search_finished and not violated:
        from modelcheck.report.next_steps import add_next_steps  # seldom needed

        add_next_steps(footer, outcome)
    _add_python_tier_note(footer, outcome, options)
    for entry in result.cut_short:
        footer.add_wrapped("not run", cut_short_text(entry))
    if not result.is_refuted:
        for name, depth in violated:
            footer.add_lines("look", phrases.debug_command_lines(outcome, name, depth))
    _add_cover_commands(footer, outcome, options)
    return "\n\n".join([*_trace_blocks(outcome, options), footer.text()])


def _trace_blocks(outcome: Outcome, options: RenderOptions) -> list[str]:
    result = outcome.result
    has_trace = any(vacuity_trace(untested) is not None for untested in result.untested)
    if not (has_trace or result.violations or result.walks or options.selected):
        return []
    from modelcheck.report.text.counterexamples import trace_sections, walk_sections  # slow to load

    return [*walk_sections(outcome, options), *trace_sections(outcome, options)]


def _add_python_tier_note(rows: LabeledRows, outcome: Outcome, options: RenderOptions) -> None:
    if (note := python_tier_note(outcome)) is not None:
        if options.lists_blockers:
            rows.add_wrapped("note", note.summary, Style.OPEN)
            for line in note.blockers:
                rows.add_wrapped("", line)
        rows.add_wrapped("not run", note.skipped)


def _add_cover_commands(rows: LabeledRows, outcome: Outcome, options: RenderOptions) -> None:
    """Add `mc debug` commands for the selected covers, and a hint on how to see the others."""
    if outcome.result.stopped is verdicts.Reason.STOPPED:
        return
    reached = outcome.result.cover_depths
    for name, depth in reached.items():
        if name in options.selected:
            rows.add_lines("look", phrases.debug_command_lines(outcome, name, depth))
    others = [name for name in reached if name not in options.selected]
    if others:
        rows.add_lines("look", phrases.cover_command_lines(outcome, others))


def verdict_line(outcome: Outcome, options: RenderOptions) -> str:
    """Return the one-line verdict that `--quiet` prints."""
    if outcome.declared is not None and outcome.exit_code == 0:
        word = options.paint("as declared", Style.GOOD)
        return f"{escape_controls(outcome.spec)}: {word} ({', '.join(outcome.declared.breaks)})"
    if outcome.differs_from_declaration:
        word = options.paint("not as declared", Style.BAD)
        return f"{escape_controls(outcome.spec)}: {word} ({outcome.reason})"
    violated = ", ".join(claim.name for claim, _ in outcome.result.violations)
    untested = ", ".join(dict.fromkeys(vacuous.name for vacuous in outcome.result.untested))
    rest = outcome.reason or violated or (f"untested: {untested}" if untested else "")
    if unconfirmed := ", ".join(outcome.result.unconfirmed):
        rest += f"; violations found, but not replayed: {unconfirmed}"
    within = outcome.result.within if outcome.verdict is OverallVerdict.WITHIN else ()
    word = " ".join([outcome.verdict.value, *within])
    word = options.paint(word, _VERDICT_STYLES[outcome.verdict])
    return f"{escape_controls(outcome.spec)}: {word}{f' ({rest})' if rest else ''}"


def unused_parameters_text(outcome: Outcome) -> str | None:
    """Return a warning about `-p` parameters that the spec does not depend on, if there are any."""
    unused = [
        f"`{name}`" for name, _ in outcome.parameters if name in outcome.module.unused_parameters
    ]
    name = outcome.module.name
    return f"nothing in {name} depends on {' or '.join(unused)}" if unused else None


def _add_verdicts(rows: LabeledRows, outcome: Outcome, options: RenderOptions) -> None:
    """Add a row for each claim that is not violated and for each cover; lemmas may share one."""
    locations = {
        name: phrases.location_text(span) for name, span in outcome.module.claim_spans().items()
    }
    entries: list[tuple[str, str, str, Style]] = []
    undecided: dict[verdicts.Reason, list[str]] = {}
    cut_off: list[str] = []
    foldable, folded = _foldable_lemmas(outcome, options), Counter[str]()
    for result in outcome.result.properties:
        match result.verdict:
            case verdicts.Holds() if phrases.cut_off_text(outcome):
                cut_off.append(result.name)
            case verdicts.Holds(within=within) if result.name in foldable:
                folded["holds within" if within else "holds"] += 1
            case verdicts.Holds(fair=fair, within=within):
                word = "holds within" if within else "holds"
                entries.append(
                    (word, result.name, _fairness_note(outcome.module, fair), Style.GOOD)
                )
            case verdicts.Inconclusive() if result.has_violation:
                text = f"{result.name}: {phrases.inconclusive_text(result.verdict)}"
                rows.add_wrapped("inconclusive", text, Style.BAD)
            case verdicts.Inconclusive(reason):
                undecided.setdefault(reason, []).append(result.name)
            case verdicts.Violated():
                pass
            case _:
                assert_never(result.verdict)
    entries += [
        (word, phrases.count_text(n, "lemma"), "", Style.GOOD) for word, n in folded.items()
    ]
    if cut_off:
        rows.add_wrapped("cut off", f"{', '.join(cut_off)}: {phrases.NOT_VIOLATED_YET}", Style.OPEN)
    if outcome.result.stopped is not verdicts.Reason.STOPPED:
        entries += _cover_rows(outcome, options)
    name_width = max((len(name) for _, name, _, _ in entries), default=0)
    location_width = max((len(locations.get(name, "")) for _, name, _, _ in entries), default=0)
    for label, name, detail, style in entries:
        head = f"{name:<{name_width}}  {locations.get(name, ''):<{location_width}}  "
        # A cover's binding is also shown with its trace, so it may be dropped here.
        short = detail.partition(":")[0] if label == "reached" else detail
        fitting = next(
            (text for text in (detail, short) if len(head + text) <= rows.text_width), None
        )
        rows.add(label, head.rstrip() if fitting is None else head + fitting, style)
        if fitting is None:
            rows.add_wrapped("", f"  {short}")
        if label == "unreached":
            description = phrases.claim_docstring(outcome.module, name)
            rows.add_wrapped("", f"  {description}" if description else "")
    _add_required_fairness(rows, outcome)
    assumed = undecided.pop(verdicts.Reason.ASSUMPTION, None)
    if assumed is not None:
        _add_false_assumptions(rows, outcome)
    for reason, claims in undecided.items():
        stopped = "search stopped at the first violation (use --keep-going to continue)"
        why = (
            stopped
            if reason is verdicts.Reason.STOPPED
            else phrases.inconclusive_reason_text(reason)
        )
        if reason is verdicts.Reason.EVALUATION and _has_no_states(outcome):
            why = "no states to check (see `evaluation`)"
        text = f"{', '.join(claims)}: {why}"
        rows.add_wrapped("inconclusive", text, Style.OPEN)


def _foldable_lemmas(outcome: Outcome, options: RenderOptions) -> set[str]:
    """Return the lemmas that need no row of their own if they hold: all, or none if selected."""
    kinds, listed = outcome.module.claim_kinds(), {x.name for x in outcome.result.properties}
    # The API has no `options.selected`; its selection shows in the claims that are missing.
    is_selection = any(kinds[name].has_counterexamples for name in kinds.keys() - listed)
    lemmas = set(outcome.module.lemma_names())
    return set() if is_selection or options.selected else lemmas


def _add_required_fairness(rows: LabeledRows, outcome: Outcome) -> None:
    """Add the results of `--needs-fairness`."""
    for result in outcome.result.properties:
        if not isinstance(result.verdict, verdicts.Violated) and result.verdict.needs:
            from modelcheck.report.explanations.liveness import required_fairness_lines  # slow

            for line in required_fairness_lines(outcome.module, result.name, result.verdict):
                rows.add_wrapped("needs", line)


def _fairness_note(module: Module, fair: Iterable[tuple[str, str]]) -> str:
    owners = (x.process.name if (x := module.resumed(name)) else name for name, _ in fair)
    names = ", ".join(dict.fromkeys(owners))
    return f"under fairness: {names}" if names else ""


def _has_no_states(outcome: Outcome) -> bool:
    result = outcome.result
    if result.method.counts_states:
        return not result.statistics.distinct
    return result.complete and not result.statistics.depth


def _cover_rows(outcome: Outcome, options: RenderOptions) -> Iterator[tuple[str, str, str, Style]]:
    """Yield the label, name, detail and style of each cover whose trace is not shown."""
    for cover in outcome.result.covers:
        if cover.witness is not None:
            if cover.name in options.selected:
                continue
            with_ = format_binding(cover.binding)
            detail = phrases.reached_text(cover.witness, cover.hits) + (
                f": {with_}" if with_ else ""
            )
            yield "reached", cover.name, detail, Style.GOOD
        elif outcome.result.is_exhaustive_within_constraints:
            yield "unreached", cover.name, "so the claims may be vacuous", Style.BAD
        elif cover.hits is not None:
            yield "not reached", cover.name, "0 hits", Style.OPEN


def _add_coverage_warnings(rows: LabeledRows, outcome: Outcome) -> None:
    result = outcome.result
    if result.stopped is verdicts.Reason.ASSUMPTION:
        return
    for coverage in result.refinement_coverage:
        if result.is_exhaustive_within_constraints and coverage.missed:
            missed = ", ".join(coverage.missed)
            text = f"{missed} of {coverage.abstract}: {coverage.name} may be vacuous"
            rows.add_wrapped("not matched", text, Style.BAD)
    has_claims = any(kind.is_selectable for kind in outcome.module.claim_kinds().values())
    if not (has_claims or any(claim.kind is ClaimKind.STUCK for claim in result.properties)):
        rows.add("no claims", "checked only for deadlocks and evaluation errors")
    raises = any(claim.kind is ClaimKind.EVALUATION for claim in result.properties)
    never = [phrases.located_action(outcome.module, x.name) for x in result.actions if not x.taken]
    is_hunted = result.method is verdicts.Method.HUNT and not result.violations
    if (result.is_exhaustive_within_constraints or is_hunted) and never and not raises:
        rows.add_wrapped("never taken", ", ".join(never))
    rows.add_paragraphs("never ran", dead_code_lines(result))


def add_statistics(rows: LabeledRows, outcome: Outcome) -> None:
    """Add the state counts, the depth and the elapsed time."""
    result = outcome.result
    if result.stopped is verdicts.Reason.ASSUMPTION:
        return
    if result.method is verdicts.Method.BOUNDED:
        rows.add_wrapped("runs", _bmc_depth_text(outcome))
    elif result.method is verdicts.Method.HUNT:
        rows.add_wrapped("hunt", _hunt_text(outcome))
    else:
        _add_state_counts(rows, outcome)
    if result.has_untried_orders:
        rows.add_wrapped("orders", "only two orders of a set were tried; `sorted(...)` fixes one")
    for label, text in cross_check_rows(result.cross_check, is_restarted=bool(result.restart)):
        rows.add_wrapped(label, text)
    rows.add_paragraphs("warning", outcome.internal_errors)
    rows.add("time", f"{outcome.seconds.total:.2f} s")


def _add_state_counts(rows: LabeledRows, outcome: Outcome) -> None:
    result, figures = outcome.result, outcome.result.statistics
    counted = (
        f"{figures.distinct:,} distinct, {figures.generated:,} generated, depth {figures.depth}"
    )
    if result.complete:
        rows.add("states", counted)
        symmetry = result.symmetry
        if symmetry.group_order > 1:
            sorts = " and ".join(symmetry.sorts)
            orbits = f"symmetry reduction over {sorts} ({symmetry.group_order:,} permutations)"
            rows.add_wrapped("", orbits)
        rows.add_wrapped("", _incomplete_liveness_text(result))
        if result.is_liveness_reduced and (symmetry.group_order > 1 or result.sharding):
            rows.add_wrapped("", "liveness decided by safety checks: these states have no cycle")
        elif result.liveness_cutoff is None and result.liveness_states is not None:
            rows.add_wrapped("", f"liveness checked on all {result.liveness_states:,} states")
        if figures.distinct:
            seen = "exhaustive search (full states stored, no fingerprint collisions)"
            if result.dead_messages is not None:
                seen = "exhaustive search up to dead messages (no fingerprint collisions)"
            rows.add_wrapped("", phrases.cut_off_text(outcome) or seen)
    elif result.within:
        rows.add("states", counted)
        rows.add_wrapped("", _constraint_text(result))
        rows.add_wrapped("", phrases.cut_off_text(outcome) or "")
        rows.add_wrapped("", _incomplete_liveness_text(result))
    elif result.stopped is verdicts.Reason.CROSS_CHECK:
        rows.add("states", counted)
    elif result.stopped is verdicts.Reason.MERGED:
        rows.add("states", counted)
        rows.add_wrapped("", "not exhaustive: paths were merged by a key that may miss differences")
    elif result.stopped is not None:
        rows.add_wrapped("states", f"{counted}; {phrases.inconclusive_reason_text(result.stopped)}")
    if (dropped := result.dead_messages) is not None:
        rows.add_wrapped("", phrases.reduction_text(dropped))
        if dropped.has_lost_symmetry:
            rows.add_wrapped("", "symmetry reduction was switched off for that")
    if result.lengths:
        rows.add("runs", f"{sum(runs for _, runs in result.lengths):,}, by length:")
        rows.add_lines("", list(_length_histogram(result.lengths)))


def _incomplete_liveness_text(result: Result) -> str:
    """Say why the liveness check was cut off, or return "" if it was not."""
    if result.liveness_cutoff is None:
        return ""
    after = "" if result.liveness_states is None else f" after {result.liveness_states:,} states"
    reason = phrases.inconclusive_reason_text(result.liveness_cutoff)
    return f"liveness check incomplete{after}: {reason}"


def _constraint_text(result: Result) -> str:
    names = " and ".join(result.within)
    count = phrases.count_text(result.excluded_states, "state")
    return f"within {names}: {count} outside the constraint (not expanded)"


def _hunt_text(outcome: Outcome) -> str:
    """Describe what a hunt has exercised."""
    result = outcome.result
    steps = phrases.count_text(sum(action.taken for action in result.actions), "step")
    text = f"{steps}, greatest depth {result.statistics.depth}, seed {result.seed or 0}"
    if (
        any(claim.kind is ClaimKind.TEMPORAL for claim in result.properties)
        and not result.violations
    ):
        text += "; temporal claims were tested only on behaviours that end, not on cycles"
    return text


def _bmc_depth_text(outcome: Outcome) -> str:
    """Describe the depth that bounded model checking reached, and why it stopped."""
    result = outcome.result
    checked = f"all traces of up to {phrases.steps_text(result.statistics.depth)}"
    if result.is_exhaustive_within_constraints and (hidden := phrases.cut_off_text(outcome)):
        return f"{checked}; {hidden}"
    if result.within:
        return f"{checked}: no trace is longer within {' and '.join(result.within)}"
    if result.stopped is None:
        return f"{checked}: no trace is longer"
    is_bounded = result.stopped in {verdicts.Reason.DEPTH, verdicts.Reason.CONSTRAINT}
    if not result.statistics.depth and not is_bounded:
        checked = "no depth was fully checked"
    return f"{checked}; {phrases.inconclusive_reason_text(result.stopped)}"


def _add_false_assumptions(rows: LabeledRows, outcome: Outcome) -> None:
    from modelcheck.report.explanations.violations import assumption_lines  # slow to load

    rows.add("inconclusive", "search skipped: an assumption is false", Style.OPEN)
    for assumption in outcome.result.assumptions:
        if not assumption.holds:
            lines = assumption_lines(
                outcome.module, outcome.sources, assumption.name, rows.text_width
            )
            rows.add_lines("because", lines)
    rows.add("look", "use `mc check --regardless` to search anyway")


def _length_histogram(lengths: Sequence[tuple[int, int]]) -> Iterator[str]:
    """Yield a bar chart from pairs of a trace length and a number of simulations."""
    max_count = max((count for _, count in lengths), default=1)
    for length, count in lengths:
        bar = "#" * max(1, round(40 * count / max_count))
        yield f"{length:>3} {'step ' if length == 1 else 'steps'}  {bar} {count:,}"


# --- Table of variants, with their expected and actual violations.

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
    files = [outcome.spec.partition("::")[0] for outcome in outcomes]
    paths = {spec.partition("::")[0] for spec in rejected}
    lines = _grouped_table_lines(outcomes, options, files if len({*files, *paths}) > 1 else None)
    differing = [
        f"{outcome.module.name} {outcome.reason}"
        for outcome in outcomes
        if outcome.differs_from_declaration
    ]
    differing += [f"{spec} was rejected, see above" for spec in rejected]
    if reduced := [outcome.module.name for outcome in outcomes if outcome.result.dead_messages]:
        names = "" if len(reduced) == len(outcomes) else f" in {', '.join(reduced)}"
        differing.append(f"dead messages were dropped{names}: fewer states, and maybe more steps")
    for text in differing:
        lines += wrap_words(text, options.width, "", "  ", splits_strings=False)
    return "\n".join([*lines, *_totals_lines(outcomes, options, rejected)])


def _grouped_table_lines(
    outcomes: Sequence[Outcome], options: RenderOptions, files: list[str] | None
) -> list[str]:
    """Return the table's lines, grouped under `files` (one per outcome) if that is given."""
    rows = [
        (number, row)
        for number, outcome in enumerate(outcomes)
        for row in _violation_rows(outcome, options)
    ]
    cells, columns = [row for _, row in rows], [*range(len(_HEADER))]
    if max(map(len, _align_columns(cells, range(_STATES_COLUMN + 1)))) > options.width - 13:
        columns.remove(_STATES_COLUMN)
    head, *lines = _align_columns(cells, columns)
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
        claim.name: f"after {verdict.trace.depth}" if verdict.loop is None else "forever"
        for claim, verdict in outcome.result.violations
    }
    result = outcome.result
    is_complete = result.is_exhaustive_within_constraints and not result.has_undecided
    missed = "not violated" if is_complete else "not found"
    pairs = [(name, actual.get(name, missed)) for name in expected]
    kinds = {claim.name: "lemma " for claim in outcome.module.claims if claim.lemma}
    kinds |= {refinement.name: "mapping " for refinement in outcome.module.refinements}
    pairs += [
        ("", f"{kinds.get(name, '')}{name} {steps}")
        for name, steps in actual.items()
        if name not in expected
    ]
    (claim, steps), *others = pairs or [("nothing", "nothing")]
    states = f"{result.statistics.distinct:,}" if result.method.counts_states else ""
    first = (outcome.module.name, claim, steps, states, _status_cell(outcome, options))
    return [first, *(("", *pair, "", "") for pair in others)]


def _status_cell(outcome: Outcome, options: RenderOptions) -> str:
    if outcome.exit_code == 0:
        return options.paint("as declared", Style.GOOD)
    if outcome.result.stopped is verdicts.Reason.CROSS_CHECK:
        return options.paint(f"inconclusive: {verdicts.Reason.CROSS_CHECK.value}", Style.OPEN)
    if outcome.result.has_undecided and not outcome.differs_from_declaration:
        return options.paint(f"inconclusive: {verdicts.Reason.DROPPED.value}", Style.OPEN)
    if outcome.verdict is OverallVerdict.INCONCLUSIVE:
        return options.paint(f"inconclusive: {outcome.reason}", Style.OPEN)
    holds = outcome.verdict in {OverallVerdict.HOLDS, OverallVerdict.WITHIN}
    if holds and not outcome.differs_from_declaration:
        return options.paint(outcome.reason or "", Style.BAD)
    return options.paint("not as declared", Style.BAD)


def _totals_lines(
    outcomes: Sequence[Outcome], options: RenderOptions, rejected: Mapping[str, bool]
) -> list[str]:
    """Return the totals, unless there is only one spec."""
    failed = sum(outcome.exit_code != 0 for outcome in outcomes) + len(rejected)
    variants = sum(outcome.declared is not None for outcome in outcomes) + sum(rejected.values())
    specs = len(outcomes) + len(rejected) - variants
    if specs <= 1:
        return []
    count = f"{specs} specs and {variants} {'variant' if variants == 1 else 'variants'}"
    if failed:
        return ["", f"{count}: {options.paint(f'{failed} not as declared', Style.BAD)}"]
    return ["", f"{count}: {options.paint('all as declared', Style.GOOD)}"]
