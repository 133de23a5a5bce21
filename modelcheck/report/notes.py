"""How a check ran, as text and JSON: its tier, slowdowns, store and cross-check."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.types import SortType
from modelcheck.report.phrases import count_text
from modelcheck.results.slowdown import Cause, Effect, Slowdown
from modelcheck.results.verdict import Advice, CutShort, Method, Reason
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import escape_controls, format_size, quote_names
from modelcheck.source.span import NO_SPAN

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from modelcheck.ir.module import Module
    from modelcheck.report.json_values import Json
    from modelcheck.results.outcome import Outcome
    from modelcheck.results.verdict import (
        BranchCount,
        CrossCheck,
        Disagreement,
        Result,
        Sharding,
        Statistics,
        Tour,
    )


_VACUITY_CHECKS: Final = {
    "clause_coverage": "unreached clauses",
    "unused_parameters": "unused parameters",
    "vacuous_liveness": "vacuous liveness",
    "hidden_deadlock": "deadlocks hidden by always-enabled actions",
}
"""The vacuity checks that need the IR: their names in JSON, and what they look for."""
_ORDER_CODES: Final = ("MC186", "MC187", "MC188", "MC189", "MC190", "MC191")
_FOR_SYMMETRY: Final = "for symmetry reduction, change these too:"
_OPTIONAL: Final = "once those are gone, `mc check` usually needs no change to these:"


@frozen
class PythonTierNote:
    """Why a spec is not compiled, and what the check lacks.  `reasons` has one for each line."""

    reasons: tuple[Diagnostic, ...]
    is_symmetry_off: bool = False
    skipped_checks: tuple[str, ...] = ()
    is_refused: bool = False
    """Whether nothing was searched, because of a store or a cluster."""
    libraries: tuple[str, ...] = ()
    """The libraries that are not compiled.  With any, no rewrite of the spec would help."""

    @classmethod
    def from_reasons(
        cls,
        reasons: Sequence[Diagnostic],
        searched: Module | None = None,
        libraries: tuple[str, ...] = (),
    ) -> PythonTierNote:
        """Return the note on `reasons`; `searched` is the spec, if its search is exhaustive."""
        ranked = sorted(reasons, key=_rank)
        first = {(reason.span.path, reason.span.line): reason for reason in reversed(ranked)}
        types = () if searched is None else (named.type for named in searched.named)
        sorts = (type_ for type_ in types if isinstance(type_, SortType))
        has_symmetry = any(sort.symmetric and sort.size > 1 for sort in sorts)
        kept = tuple(reason for reason in dict.fromkeys(reasons) if reason in first.values())
        return cls(kept, has_symmetry, libraries=libraries)

    @property
    def blockers(self) -> list[str]:
        """Each message once, with its places and help.  Iteration orders come last."""
        if self.libraries:
            return []
        places: dict[tuple[str, str, str, str], list[str]] = {}
        for reason in sorted(self.reasons, key=_rank):
            key = escape_controls(reason.span.path), reason.message, reason.code, reason.help
            places.setdefault(key, []).append(str(reason.span.line))
        required = {reason.message for reason in self.reasons if not _allows_accelerator(reason)}
        heading = _FOR_SYMMETRY if self.is_symmetry_off else _OPTIONAL
        references: dict[str, str] = {}
        lines: list[str] = []
        for (path, message, code, advice), (first, *rest) in places.items():
            if required and message not in required and heading not in lines:
                lines.append(heading)
            also = f" (also line{'s' if len(rest) > 1 else ''} {', '.join(rest)})" if rest else ""
            lines.append(f"{path}:{first}: {message}{also} [{code}]")
            lines.append(f"help: {references.get(advice, advice)}")
            references.setdefault(advice, f"as for line {first}")
        if self.is_symmetry_off:
            general = (getattr(reason, "general_advice", "") for reason in self.reasons)
            lines += (f"in general, {advice}" for advice in dict.fromkeys(general) if advice)
        return lines

    @property
    def summary(self) -> str:
        if self.is_refused:
            return "not compiled"
        symmetry = ", without symmetry reduction" if self.is_symmetry_off else ""
        cause = f", as it uses {quote_names(self.libraries)}" if self.libraries else ""
        return f"not compiled{cause}, so its check is slower{symmetry}"

    @property
    def skipped(self) -> str:
        """The vacuity checks that did not run, or "" if the search would not have run them."""
        checks = ", ".join(_VACUITY_CHECKS[check] for check in self.skipped_checks)
        return checks and f"the vacuity checks for {checks}"

    @property
    def text(self) -> str:
        """The whole note, on one line."""
        skipped = f"; not run: {self.skipped}" if self.skipped else ""
        blockers = "" if self.libraries else f": {'; '.join(self.blockers)}"
        return f"{self.summary}{blockers}{skipped}"


def _rank(reason: Diagnostic) -> tuple[bool, bool]:
    """Put possible mistakes first, since they can make a claim vacuous, and orders last."""
    return _allows_accelerator(reason), not getattr(reason, "is_suspect", False)


def _allows_accelerator(reason: Diagnostic) -> bool:
    return reason.code in _ORDER_CODES and not getattr(reason, "prevents_accelerator", False)


def python_tier_note(outcome: Outcome) -> PythonTierNote | None:
    """Return the note for a spec on the Python tier, or `None` if it was compiled."""
    if not outcome.not_compiled:
        return None
    if outcome.result.method is not Method.EXHAUSTIVE:
        return PythonTierNote.from_reasons(outcome.not_compiled, libraries=outcome.libraries)
    note = PythonTierNote.from_reasons(outcome.not_compiled, outcome.module, outcome.libraries)
    is_refused = outcome.result.stopped is Reason.NOT_SHARDED
    return replace(note, skipped_checks=tuple(skipped_checks(outcome)), is_refused=is_refused)


def symmetry_help(outcome: Outcome) -> list[str]:
    """Return the lines that lead from the search of an accelerator back to symmetry reduction."""
    if outcome.not_compiled or not outcome.result.obstacles:
        return []
    note = PythonTierNote.from_reasons(outcome.result.obstacles, outcome.module)
    heading = "for symmetry reduction, change each of these:"
    return [heading, *note.blockers] if note.is_symmetry_off else []


def skipped_checks(outcome: Outcome) -> Iterator[str]:
    """Yield the vacuity checks that this search would have run on compiled code."""
    module, result = outcome.module, outcome.result
    if result.complete:
        yield from ("clause_coverage", "unused_parameters")
    if module.temporal and result.is_exhaustive_within_constraints:
        yield "vacuous_liveness"
    if result.complete and not module.claims_of_kind(ClaimKind.FINAL):
        yield "hidden_deadlock"


# --- Notes and JSON for the parts of a check that ran in Python or without symmetry reduction.

_PHRASES: Final = {
    Effect.NO_SYMMETRY: "symmetry reduction is off",
    Effect.INITIAL_STATES: "finding the initial states is not compiled, so it is slow",
    Effect.SLOW_MODE: "the search is slowed",
    Effect.LIVENESS: "the liveness check is not compiled, so it is slow",
}


def result_notes(outcome: Outcome) -> list[str]:
    """Return the notes on the slowdowns, and on what a proof leaves open, and the result's own."""
    notes = (_quiescence_note(outcome), outcome.result.note, *outcome.internal_errors)
    return [*slowdown_notes(outcome), *filter(None, notes)]


def cut_short_text(entry: CutShort) -> str:
    """Return which advice is missing, why, and how to get it."""
    if entry.reason is Reason.NOT_SHARDED:
        return f"{entry.advice.value}: --store and --cluster keep no state graph"
    if entry.reason is Reason.DROPPED:
        return f"{entry.advice.value}: not with --drop-dead-messages"
    why, fix = {
        None: ("too many steps", "use --all-advice"),
        Reason.STATES: ("too many states", "raise --max-states"),
        Reason.TIME: ("too little time", "raise --time"),
        Reason.MEMORY: ("too little memory", "allow more"),
        Reason.INTERRUPTED: ("interrupted", "run it again"),
    }.get(entry.reason, ("it needs a slower search", "use --engine python"))
    if entry.advice is Advice.STUCK:
        fix = "use --property stuck to check it"
    return f"{entry.advice.value}: {why} ({fix})"


def cut_short_notes(result: Result) -> list[str]:
    return [f"not run: {cut_short_text(entry)}" for entry in result.cut_short]


def cut_short_json(result: Result) -> dict[str, Json]:
    entries: list[Json] = [
        {"advice": entry.advice.value, "reason": entry.reason.value if entry.reason else "budget"}
        for entry in result.cut_short
    ]
    keys: dict[str, Json] = {"cut_short": entries} if entries else {}
    for entry in result.cut_short:
        if entry.advice is Advice.STUCK:
            keys["stuck_not_run"] = cut_short_text(entry)
    return keys


def _quiescence_note(outcome: Outcome) -> str | None:
    proved = {proof.name for proof in outcome.result.proofs} - {*outcome.result.violated}
    if any(name.endswith("_when_quiet") for name in proved & outcome.module.promises().keys()):
        return (
            "quiescence itself is not proved: a `..._when_quiet` guarantee says nothing about a"
            " behaviour in which `is_quiet` stays false"
        )
    return None


def slowdown_notes(outcome: Outcome) -> list[str]:
    """Return a line for each slowdown: its effects, place, reason and fix."""
    result = outcome.result
    return [
        f"{_effects_text(slowdown, outcome)}: {_cause_text(slowdown.cause)}"
        for slowdown in result.slowdowns
        if not _is_redundant(slowdown, result)
        # The fix for a slow mode would be to rewrite the library.
        and not (outcome.libraries and Effect.SLOW_MODE in slowdown.effects)
    ]


def slow_mode_note(spec_name: str, slowdown: Slowdown) -> str:
    """Return the line that `slowdown_notes` has for a slow mode, before there is a result."""
    return f"{spec_name}: {_PHRASES[Effect.SLOW_MODE]}: {_cause_text(slowdown.cause)}"


def slow_path_steps(result: Result) -> int:
    """Return how many of the generated steps took the slow path."""
    # A limit can end the search before the steps of a slow expansion are all generated.
    return min(sum(slowdown.steps for slowdown in result.slowdowns), result.statistics.generated)


def slowdowns_json(result: Result) -> dict[str, Json]:
    """Return the report's keys for the slowdowns; there are none after a check at full speed."""
    if not result.slowdowns:
        return {}
    steps = slow_path_steps(result)
    return {
        "slowdowns": [_slowdown_json(slowdown) for slowdown in result.slowdowns],
        "slow_path": {"steps": steps, "share": steps / max(1, result.statistics.generated)},
    }


def _slowdown_json(slowdown: Slowdown) -> Json:
    cause = slowdown.cause
    return {
        "effects": [effect.value for effect in slowdown.effects],
        "reason": cause.reason,
        "help": cause.help,
        "path": cause.span.path or None,
        "line": cause.span.line or None,
        "steps": slowdown.steps,
    }


def _is_redundant(slowdown: Slowdown, result: Result) -> bool:
    """Return whether the note would only repeat the evaluation error that the report shows."""
    exceeds_bound = any(verdict.trace.exceeds_bound for _, verdict in result.violations)
    return slowdown.cause.is_error and (Effect.NO_SYMMETRY not in slowdown.effects or exceeds_bound)


def _effects_text(slowdown: Slowdown, outcome: Outcome) -> str:
    result, effects = outcome.result, slowdown.effects
    if Effect.PYTHON_ENGINE in effects:
        search = "simulation" if result.method is Method.SIMULATION else "search"
        if slowdown.cause.span == NO_SPAN:  # the machine: without a name, it is printed only once
            return f"the {search} is not compiled"
        symmetry = ", and has no symmetry reduction" if Effect.NO_SYMMETRY in effects else ""
        return f"the {search} of {outcome.spec} is not compiled{symmetry}"
    phrases = (_PHRASES.get(effect) or _share_text(slowdown.steps, result) for effect in effects)
    is_partial = Effect.NO_SYMMETRY in effects and result.symmetry.group_order > 1
    return f"{outcome.module.name}: {', and '.join(phrases)}{' for one sort' if is_partial else ''}"


def _share_text(steps: int, result: Result) -> str:
    total = result.statistics.generated
    steps = min(steps, total)
    if not steps:
        return "some states took the slow path"
    percent = f"{steps / total:.0%}"
    share = "under 1%" if percent == "0%" else percent
    return f"{steps:,} of {total:,} steps ({share}) took the slow path"


def _cause_text(cause: Cause) -> str:
    place = "" if cause.span == NO_SPAN else f"{cause.span.path}:{cause.span.line}: "
    return escape_controls(f"{place}{cause.reason}{f'; {cause.help}' if cause.help else ''}")


# --- Format the store and cluster of a sharded search, for reports and progress lines.

_RESUMABLE: Final = frozenset({Reason.TIME, Reason.INTERRUPTED, Reason.NODE_LOST})
"""The stops after which the same command gets further."""


def resume_note(sharding: Sharding) -> str | None:
    """Return the note that a search continues from a checkpoint, if it does."""
    if sharding.resumed is None:
        return None
    return f"resuming from {escape_controls(sharding.store or '')} {_position(sharding.resumed)}"


def sharding_rows(result: Result, *, is_compiled: bool = True) -> Iterator[tuple[str, str]]:
    """Yield the label and text of the rows about the store and the cluster, or a hint at them."""
    sharding = result.sharding
    if (restart := result.restart) is not None:
        text = f"with compression, when {restart.distinct:,} states had filled the memory"
        if restart.abandoned is not None:
            text = f"with compression, but got no further: {escape_controls(restart.abandoned)}"
        yield "restarted", text
    if sharding is not None and sharding.store is not None:
        yield "store", f"{escape_controls(sharding.store)} ({format_size(sharding.disk_bytes)})"
        if sharding.resumed is not None:
            yield "resumed", _position(sharding.resumed)
        if sharding.saved is not None and result.stopped in _RESUMABLE:
            yield "checkpoint", f"{_position(sharding.saved)}; run the same command to continue"
    if sharding is not None and sharding.nodes is not None:
        lost = f", {sharding.lost_nodes} lost" if sharding.lost_nodes else ""
        yield "cluster", f"{sharding.nodes} node{'' if sharding.nodes == 1 else 's'}{lost}"
    if is_compiled and (hint := _store_hint(result)) is not None:
        yield "help", hint


STORE_CAVEAT: Final = "; it may refuse liveness claims, or a step that is not compiled"


def option_advice(option: str, result: Result) -> str:
    """Tell the user to add an option that `--drop-dead-messages` excludes."""
    if result.dead_messages is None:
        return f"add `{option}`"
    return f"use `{option}` instead of `--drop-dead-messages`"


def _store_hint(result: Result) -> str | None:
    has_store = result.sharding is not None and result.sharding.store is not None
    if has_store or result.method is not Method.EXHAUSTIVE or result.engine != "native":
        return None
    if result.stopped is Reason.NODE_LOST:
        return "add `--store FOLDER`, on shared storage, to survive the loss of a node"
    if result.stopped is Reason.MEMORY and result.growth is None:
        store = option_advice("--store FOLDER", result)
        return f"{store} to start again, with the states on disk{STORE_CAVEAT}"
    return None


def _position(counts: Statistics) -> str:
    return f"at depth {counts.depth}, with {count_text(counts.distinct, 'state')}"


def sharding_json(sharding: Sharding | None) -> dict[str, Json]:
    """Return the report's `sharding` key, if the search was sharded."""
    if sharding is None:
        return {}
    return {
        "sharding": {
            "store": sharding.store,
            "nodes": sharding.nodes,
            "lost_nodes": sharding.lost_nodes,
            "resumed": _counts_json(sharding.resumed),
            "saved": _counts_json(sharding.saved),
            "checkpoints": sharding.checkpoints,
            "checkpoint_seconds": round(sharding.checkpoint_s, 3),
            "disk_bytes": sharding.disk_bytes,
            "peak_disk_bytes": max(sharding.peak_disk_bytes, sharding.disk_bytes),
        }
    }


def _counts_json(counts: Statistics | None) -> Json:
    if counts is None:
        return None
    return {"distinct": counts.distinct, "generated": counts.generated, "depth": counts.depth}


# --- Format the cross-check against CPython, for the text and JSON reports.

_CONSTRUCTED = "a constructed state, which may be unreachable"
_REPORT_IT = "unless the spec is not deterministic, this is a bug in modelcheck: please report it"
_HIDDEN_STATE = "something outside the fields keeps state, such as a library's global"
_RESET_IT = "move that state into a field, or replace it with `patch` in each step"


def cross_check_rows(
    check: CrossCheck | None, *, is_restarted: bool = False
) -> Iterator[tuple[str, str]]:
    """Yield the label and text of the rows about the cross-check; a replay alone has none."""
    if check is None:
        return
    if check.disagreement is not None:
        yield from _disagreement_rows(check.disagreement)
    elif check.refuted is not None:
        yield "sampled", _missed_text(check)
        if check.refuting_seed is None:
            yield "help", _REPORT_IT
        else:
            yield "cause", f"{_HIDDEN_STATE}, or the order of a set matters"
            yield (
                "help",
                f"search with PYTHONHASHSEED={check.refuting_seed}; if that holds, {_RESET_IT}",
            )
    elif check.steps or check.is_sampled:
        states = f" and {count_text(check.stored_states, 'state')}" if check.stored_states else ""
        steps = count_text(check.steps, "step")
        compared = f"{steps}{states}" if check.tour is None else _tour_text(check.tour)
        yield "sampled", f"cross-check with plain CPython: {compared}"
        if check.is_tour_refused:
            yield "", "only a sample: `all` needs a complete search; fix the failure first"
        if check.uncompared_fields:
            yield "", f"fields not compared: {', '.join(check.uncompared_fields)}"
        if (branches := check.branches) is not None and check.probes is not None:
            yield "", _probes_text(branches, check.probes)
        elif branches is not None:
            is_partial = branches.compared < branches.taken and check.tour is None
            advice = " (raise --cross-check)" if is_partial else ""
            taken = "1 branch" if branches.taken == 1 else f"{branches.taken:,} branches"
            when = " before the restart" if is_restarted else ""
            yield "", f"compared {branches.compared:,} of the {taken} that ran{when}{advice}"
        if check.dropped_deliveries:
            delivered = count_text(check.dropped_deliveries, "dropped message")
            yield "", f"delivered {delivered}, and nothing changed"
        if check.liveness:
            yield "", f"liveness decided again: {', '.join(check.liveness)}"
        if (tour := check.tour) and tour.left_out:
            advice = " (use --cross-check all)" * tour.is_reduced
            yield "", f"liveness not decided again: {', '.join(tour.left_out)}{advice}"
        if check.is_expanded:
            yield "", "processes ran as actions, not as generators: their file runs only once"
        if (new := check.new_interpreter) and new.paths:
            seeds = f"hash seed{'s' if len(new.hash_seeds) > 1 else ''}"
            seeds += f" {', '.join(map(str, new.hash_seeds))}"
            yield "", f"in a new interpreter: {count_text(new.paths, 'path')}, with {seeds}"
    if gap := _replay_gap_text(check):
        yield "" if check.is_sampled else "replay", escape_controls(gap)


def _replay_gap_text(check: CrossCheck) -> str | None:
    gap = check.new_interpreter.gap if check.new_interpreter else None
    return None if gap is None else f"not all was compared in a new interpreter: {gap}"


def _probes_text(branches: BranchCount, probes: int) -> str:
    total = "1 branch" if branches.taken == 1 else f"{branches.taken:,} branches"
    how = f", with {count_text(probes, 'step')} from constructed states" if probes else ""
    return f"compared {branches.compared:,} of {total}{how}"


def _tour_text(tour: Tour) -> str:
    if tour.is_complete:
        count = count_text(tour.taken, "transition")
        return f"{'all ' * (tour.taken > 1)}{count}{' up to symmetry' * tour.is_reduced}"
    why = "the others cannot be replayed" if tour.stopped is None else "then a limit was reached"
    return f"{tour.taken:,} of at least {count_text(tour.known, 'transition')}; {why}"


def _disagreement_rows(found: Disagreement) -> Iterator[tuple[str, str]]:
    yield "differs", escape_controls(_summary(found))
    rows = ("after", found.steps), ("in state", found.state)
    if found.is_constructed:
        rows = ("from", (f"{_CONSTRUCTED}:", *found.state)), ("after", found.steps)
    for label, lines in rows:
        for number, line in enumerate(lines):
            yield "" if number else label, escape_controls(line)
    yield "checker", escape_controls(found.checker)
    yield "CPython", escape_controls(found.python)
    if found.is_in_new_interpreter:
        yield "cause", _HIDDEN_STATE
    yield "help", _RESET_IT if found.is_in_new_interpreter else _REPORT_IT


def cross_check_notes(*results: Result | None) -> Iterator[str]:
    """Yield each failed cross-check as one line, for the commands that print no full report."""
    checks = (result.cross_check for result in results if result)
    yield from filter(None, (cross_check_note(check) for check in checks if check))


def cross_check_gap_notes(spec: str, check: CrossCheck) -> Iterator[str]:
    """Yield what `--cross-check all` has left out, for the commands that print no full report."""
    subject = f"the cross-check of `{spec}`"
    if check.is_tour_refused:
        yield f"{subject} is only a sample: `all` needs a complete search"
    if check.tour is not None and not check.tour.is_complete and not cross_check_note(check):
        yield f"{subject} compared {_tour_text(check.tour)}"
    if check.uncompared_fields:
        yield f"{subject} did not compare these fields: {', '.join(check.uncompared_fields)}"
    if gap := _replay_gap_text(check):
        yield escape_controls(f"in {subject}, {gap}")


def cross_check_note(check: CrossCheck) -> str | None:
    """Return a failed cross-check as one line."""
    if check.refuted is not None:
        return _missed_text(check)
    if (found := check.disagreement) is None:
        return None
    where = f"after {', '.join(found.steps)}" if found.steps else "in a stored state"
    if found.is_constructed:
        where = f"from {_CONSTRUCTED} ({', '.join(found.state)}), {where}"
    sides = f"checker: {found.checker}; CPython: {found.python}"
    return escape_controls(f"{where}, {_summary(found)}; {sides}")


def _missed_text(check: CrossCheck) -> str:
    if check.refuting_seed is not None:
        return f"a new interpreter violates `{check.refuted}`, although the search did not"
    return f"plain CPython violates `{check.refuted}`, which the checker itself missed"


def _summary(found: Disagreement) -> str:
    place = f"{found.span.path}:{found.span.line}"
    other = "a new interpreter" if found.is_in_new_interpreter else "plain CPython"
    return f"the checker and {other} disagree on {found.subject} ({place})"


def _branches_json(branches: BranchCount) -> dict[str, Json]:
    return {"compared": branches.compared, "taken": branches.taken}


def _tour_json(tour: Tour) -> dict[str, Json]:
    return {
        "taken": tour.taken,
        "known": tour.known,
        "complete": tour.is_complete,
        "up_to_symmetry": tour.is_reduced,
    }


def _new_interpreter_json(check: CrossCheck) -> dict[str, Json]:
    if (new := check.new_interpreter) is None:
        return {}
    is_different = check.disagreement is not None and check.disagreement.is_in_new_interpreter
    return {
        "new_interpreter": {
            "traces": new.traces,
            "paths": new.paths,
            "steps": new.steps,
            "hash_seeds": [*new.hash_seeds],
            "differs": is_different or check.refuting_seed is not None,
            "gap": new.gap,
        }
    }


def cross_check_json(check: CrossCheck | None) -> dict[str, Json]:
    """Return the report's `cross_check` key, if anything was compared."""
    if check is None:
        return {}
    disagreement: Json = None
    if (found := check.disagreement) is not None:
        disagreement = {
            "subject": found.subject,
            "checker": found.checker,
            "python": found.python,
            "path": found.span.path,
            "line": found.span.line,
            "steps": [*found.steps],
            "state": [*found.state],
            **({"constructed": True} if found.is_constructed else {}),
        }
    return {
        "cross_check": {
            "steps": check.steps,
            "stored_states": check.stored_states,
            "traces": check.traces,
            "refuted": check.refuted,
            "disagreement": disagreement,
            **({"looked_up": check.looked_up} if check.looked_up else {}),
            **({"dropped": check.dropped_deliveries} if check.dropped_deliveries else {}),
            **({"branches": _branches_json(check.branches)} if check.branches else {}),
            **({"probes": check.probes} if check.probes is not None else {}),
            **({"transitions": _tour_json(check.tour)} if check.tour else {}),
            **({"liveness": [*check.liveness]} if check.liveness else {}),
            **({"uncompared": [*check.uncompared_fields]} if check.uncompared_fields else {}),
            **({"expanded": True} if check.is_expanded else {}),
            **_new_interpreter_json(check),
        }
    }


# --- Format the code that never ran.

_MAX_DEAD_ROWS: Final = 8


def dead_code_lines(result: Result) -> list[str]:
    """Return a line for each function with dead code, beginning with those that never ran."""
    rows: dict[str, list[str]] = {}
    for dead in sorted(result.dead_code, key=lambda dead: not dead.is_whole):
        if not dead.is_implied:
            name = dead.function if dead.is_whole else f"part of {dead.function}"
            end = "" if dead.is_whole or dead.line == dead.end_line else f"-{dead.end_line}"
            rows.setdefault(f"{name} ({dead.source.path}", []).append(f"{dead.line}{end}")
    lines = [escape_controls(f"{start}:{', '.join(ranges)})") for start, ranges in rows.items()]
    if len(lines) > _MAX_DEAD_ROWS + 1:
        lines[_MAX_DEAD_ROWS:] = [f"and {len(lines) - _MAX_DEAD_ROWS} more, marked in HTML reports"]
    return lines


def dead_code_json(result: Result) -> Iterator[Json]:
    for dead in result.dead_code:
        lines: dict[str, Json] = {"line": dead.line, "end_line": dead.end_line}
        yield {"function": dead.function, "whole": dead.is_whole, "path": dead.source.path, **lines}
