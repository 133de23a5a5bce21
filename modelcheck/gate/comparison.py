"""Compare actual results with a manifest's expectations and report each mismatch."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from modelcheck.commands.common.exit_status import spec_status
from modelcheck.gate.variant_check import breaks_mismatches
from modelcheck.ir.claims import IMPLICIT_CLAIMS, ClaimKind
from modelcheck.manifests.editing import inline_toml
from modelcheck.manifests.errors import (
    MissingKey,
    UnexpectedResult,
    Unfinished,
    UnknownName,
    UnmetExpectation,
    ValueMismatch,
)
from modelcheck.manifests.manifest import LOOP, Expectation, ResultKind, TraceLength
from modelcheck.report.explanations.vacuity import untested_message
from modelcheck.semantics.results.verdict import Holds, Inconclusive, Reason, Violated
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.spelling import did_you_mean

if TYPE_CHECKING:
    from modelcheck.ir.module import Module
    from modelcheck.report.results.outcome import Outcome
    from modelcheck.semantics.results.verdict import Result
    from modelcheck.source.diagnostic import Diagnostic
    from modelcheck.source.span import Span

_KINDS = {
    ExitCode.SAFETY: ResultKind.SAFETY,
    ExitCode.DEADLOCK: ResultKind.DEADLOCK,
    ExitCode.LIVENESS: ResultKind.LIVENESS,
    ExitCode.EVALUATION: ResultKind.EVALUATION,
}


@dataclass(frozen=True)
class ActualResult:
    """A spec or a twin explored: every state, and one per orbit where something is symmetric.

    `look` is the call that shows a person what was found.
    """

    spec: str
    module: Module
    every_state: Result
    orbits: Result | None
    look: str

    @property
    def look_at_every_state(self) -> str:
        """The call that shows what was found without symmetry."""
        return self.look if self.orbits is None else f"{self.look} --symmetry off"

    @property
    def stopped(self) -> Reason | None:
        """Why one of the two did not come to its end."""
        results = [each for each in (self.every_state, self.orbits) if each is not None]
        reasons = [reason for each in results if (reason := each.cutoff or each.stopped)]
        return min(reasons, key=lambda each: each is Reason.CONSTRAINT, default=None)

    @property
    def constraints(self) -> tuple[str, ...]:
        """The names of the spec's constraints."""
        return tuple(each.name for each in self.module.of_kind(ClaimKind.CONSTRAINT))


def result_kind(result: Result) -> ResultKind:
    """Give how a complete run ended: by what it breaks, else by what it assumes."""
    kind = _KINDS.get(spec_status(result).exit_code)
    if kind is not None:
        return kind
    assumed = all(each.holds for each in result.assumptions)
    return ResultKind.SUCCESS if assumed else ResultKind.ASSUMPTION


def incomplete_reason(expected: Expectation, explored: ActualResult) -> Reason | None:
    """Say why a run did not come to its end; what declared constraints leave out is no reason."""
    stopped = explored.stopped
    if stopped is not Reason.CONSTRAINT:
        return stopped
    is_asked_for = bool(explored.every_state.within)  # as the spec says itself
    return None if is_asked_for or {*explored.constraints} == {*expected.within} else stopped


def find_mismatches(expected: Expectation, explored: ActualResult) -> tuple[Diagnostic, ...]:
    """Give how what was found differs from what is expected; nothing if it is the same.

    Names that the spec does not have come first, and alone; then a run that did not come to its
    end, of which nothing else is said.
    """
    unknown = tuple(_unknown_names(expected, explored.module))
    if unknown:
        return unknown
    reason = incomplete_reason(expected, explored)
    if reason is not None:
        return (_unfinished(expected, explored, reason),)
    look = explored.look_at_every_state
    if expected.is_brief and expected.holds is None:  # of a twin, nothing else is declared
        both = (explored.every_state, explored.orbits or explored.every_state)
        name = explored.module.name
        found = (
            each for one in both for each in breaks_mismatches(name, _violated(one), expected, look)
        )
        return tuple(dict.fromkeys(found))
    found = [*_count_mismatches(expected, explored), *_named(expected, explored.every_state, look)]
    found += _dead(expected, explored)
    if explored.stopped is None:
        for name in expected.within:
            place = expected.place("within", name)
            what = "it leaves no state out"
            found.append(UnmetExpectation("within", name, what, look, span=place))
    if explored.orbits is not None:
        known = set(found)
        same = _named(expected, explored.orbits, look)
        other = _named(expected, explored.orbits, explored.look)
        pairs = zip(same, other, strict=True)
        found += [_with_symmetry(each) for without, each in pairs if without not in known]
    return tuple(found)


def _unknown_names(expected: Expectation, module: Module) -> Iterator[Diagnostic]:
    claims = [each.name for each in module.claims if each.kind.has_counterexamples]
    claims += [each.name for each in module.temporal]
    covers = [each.name for each in module.of_kind(ClaimKind.COVER)]
    finals = [each.name for each in module.of_kind(ClaimKind.FINAL)]
    fair = [each.name for each in module.fair]
    constraints = [each.name for each in module.of_kind(ClaimKind.CONSTRAINT)]
    claims += [each.name for each in module.refinements]
    mapped = [f"{each.name}.{a.name}" for each in module.refinements for a in each.abstract.actions]
    named = (
        ("holds", "claim", expected.holds or (), claims),
        ("violated", "claim", [name for name, _ in expected.violated], [*claims, *IMPLICIT_CLAIMS]),
        ("covers", "cover", [name for name, _ in expected.covers], covers),
        ("unreachable", "cover", expected.unreachable, [*covers, *mapped]),
        ("dead", "action", expected.dead, [each.name for each in module.actions]),
        ("untested", "claim", expected.untested or (), [*claims, *finals, *fair, "deadlock"]),
        ("vacuous", "claim", expected.vacuous or (), claims),
        ("within", "constraint", expected.within, constraints),
        ("proved", "claim", expected.proved, [*claims, ClaimKind.EVALUATION.value]),
    )
    for key, kind, names, known in named:
        for name in names:
            if name not in known:
                place = expected.place(key, name)
                yield unknown_name(module.name, kind, name, known, place)


def unknown_name(spec: str, kind: str, name: str, known: list[str], place: Span) -> UnknownName:
    """Give the finding that a manifest speaks of something that the spec does not have."""
    present = ", ".join(f"`{each}`" for each in known) or "none"
    advice = did_you_mean(name, known) or "name one of these, or leave it out"
    return UnknownName(spec, kind, name, present, advice, span=place)


def _unfinished(expected: Expectation, explored: ActualResult, reason: Reason) -> Diagnostic:
    advice = "raise the limit, or make the model smaller"
    if reason is Reason.CONSTRAINT:
        names = ", ".join(f'"{each}"' for each in explored.constraints)
        advice = f"if the states within the constraint are enough, add `within = [{names}]`"
    place = expected.place("")
    return Unfinished(explored.spec, f"reason {reason.value}", advice, span=place)


def _count_mismatches(expected: Expectation, explored: ActualResult) -> Iterator[Diagnostic]:
    figures = explored.every_state.figures
    if expected.is_brief and result_kind(explored.every_state) is not ResultKind.ASSUMPTION:
        return
    pairs = [
        ("result", f'"{expected.result.value}"', f'"{result_kind(explored.every_state).value}"'),
        ("distinctStates", str(expected.distinct), str(figures.distinct)),
        ("totalStates", str(expected.generated), str(figures.generated)),
        ("stateDepth", str(expected.depth), str(figures.depth)),
    ][: 1 if expected.is_brief else None]
    if expected.is_brief:
        pass
    elif explored.orbits is not None:
        orbits = explored.orbits.figures.distinct
        if expected.orbits is None:
            table = f"the model of `{explored.module.name}`"
            yield MissingKey(table, "orbits", f"orbits = {orbits}", span=expected.place("orbits"))
        else:
            pairs.append(("orbits", str(expected.orbits), str(orbits)))
    elif expected.orbits is not None:
        pairs.append(("orbits", str(expected.orbits), "nothing, as no sort is symmetric,"))
    for key, declared, found in pairs:
        if declared != found:
            place, look = expected.place(key), explored.look_at_every_state
            shown = explored.look if key == "orbits" else look
            yield ValueMismatch(key, declared, found, "", shown, span=place)


def _violated(result: Result) -> dict[str, TraceLength]:
    """Give the length of the run that breaks each claim that is violated."""
    return {
        each.name: length_of(each.verdict)
        for each in result.properties
        if isinstance(each.verdict, Violated)
    }


def _named(expected: Expectation, result: Result, look: str) -> Iterator[Diagnostic]:
    """Give the differences in what is violated and what is reached, and after how many steps."""
    violated = _violated(result)
    reached = {each.name: each.witness.depth for each in result.covers if each.witness is not None}
    yield from _holding(expected, result, violated, look)
    excused = expected.excused.difference(dict(expected.violated))
    told: dict[str, TraceLength] = {
        name: length for name, length in violated.items() if name not in excused
    }
    yield from _lengths(expected, "violated", dict(expected.violated), told, look)
    if expected.has_covers:
        yield from _lengths(expected, "covers", dict(expected.covers), reached, look)
    for each in result.covers:
        name = each.name
        if each.witness is None and name not in (*expected.unreachable, *dict(expected.covers)):
            line, what = f'unreachable = ["{name}"]', f"the cover `{name}` is not reached"
            yield UnexpectedResult(what, line, look, span=expected.place("unreachable"))
        elif each.witness is not None and name in expected.unreachable:
            place = expected.place("unreachable", name)
            what = f"is reached after {_steps(each.witness.depth)}"
            yield UnmetExpectation("unreachable", name, what, look, span=place)
    yield from _matched(expected, result, look)
    yield from _untested(expected, result, look)
    yield from _vacuous(expected, result, look)


def _untested(expected: Expectation, result: Result, look: str) -> Iterator[Diagnostic]:
    """Give the differences in what no state puts to the test, where the manifest speaks of it."""
    if expected.untested is None:
        return
    found = untested_names(result)
    for name in found:
        if name not in expected.untested:
            what, line = f"no state puts `{name}` to the test", f'untested = ["{name}"]'
            yield UnexpectedResult(what, line, look, span=expected.place("untested"))
    for name in expected.untested:
        if name not in (*found, *vacuous_names(result)):
            place = expected.place("untested", name)
            yield UnmetExpectation("untested", name, "it is put to the test", look, span=place)


def _vacuous(expected: Expectation, result: Result, look: str) -> Iterator[Diagnostic]:
    """Yield the differences in vacuous liveness, if the manifest opts in."""
    if expected.vacuous is None:
        return
    for name in _undeclared_vacuous(expected, result):
        what, line = f"the claim `{name}` holds vacuously", f'vacuous = ["{name}"]'
        yield UnexpectedResult(what, line, look, span=expected.place("vacuous"))
    for name in expected.vacuous:
        if name not in vacuous_names(result):
            place = expected.place("vacuous", name)
            yield UnmetExpectation("vacuous", name, "it is put to the test", look, span=place)


def untested_names(result: Result) -> tuple[str, ...]:
    """Return what a manifest lists under `untested`, each name once."""
    return tuple(dict.fromkeys(e.name for e in result.untested if not e.is_vacuous_liveness))


def vacuous_names(result: Result) -> tuple[str, ...]:
    """Return what a manifest lists under `vacuous`."""
    return tuple(each.name for each in result.untested if each.is_vacuous_liveness)


def _undeclared_vacuous(expected: Expectation, result: Result) -> list[str]:
    # Reports label these lines `untested`, so that key declares them too.
    declared = (*(expected.vacuous or ()), *(expected.untested or ()))
    return [name for name in vacuous_names(result) if name not in declared]


def vacuity_notes(expected: Expectation, explored: Outcome) -> tuple[str, ...]:
    """Return a note for each vacuous liveness claim of a model that does not opt in."""
    names = _undeclared_vacuous(expected, explored.result)
    if expected.vacuous is not None or expected.holds is None:
        return ()
    listed = ", ".join(f'"{each}"' for each in names)
    advice = f"if that is known, add `vacuous = [{listed}]` to {expected.place('').path}"
    return tuple(
        f"{untested_message(each, explored.module, explored.sources)}: {advice}"
        for each in explored.result.untested
        if each.name in names
    )


def unsaid(expected: Expectation, result: Result) -> tuple[str, ...]:
    """Say what a model has untested, if it does not speak of that; nothing of a twin."""
    names = untested_names(result)
    if expected.untested is not None or expected.holds is None or not names:
        return ()
    which, listed = ", ".join(f"`{each}`" for each in names), ", ".join(f'"{n}"' for n in names)
    known = f"if that is known, add `untested = [{listed}]` to {expected.place('').path}"
    return (f"no state puts {which} to the test: {known}",)


def _matched(expected: Expectation, result: Result, look: str) -> Iterator[Diagnostic]:
    """Give the differences in which actions of refined specs are taken: all but those named."""
    for matched in result.matched:
        for action in matched.missed:
            name = f"{matched.name}.{action}"
            if name not in expected.unreachable:
                what = f"the action `{action}` of `{matched.abstract}` is never taken"
                line, place = f'unreachable = ["{name}"]', expected.place("unreachable")
                yield UnexpectedResult(what, line, look, span=place)
        for action in matched.taken:
            name = f"{matched.name}.{action}"
            if name in expected.unreachable:
                place = expected.place("unreachable", name)
                yield UnmetExpectation("unreachable", name, "is taken", look, span=place)


def _holding(
    expected: Expectation, result: Result, violated: Mapping[str, TraceLength], look: str
) -> Iterator[Diagnostic]:
    if expected.holds is None:
        return
    # Only where its constraints are declared is a run compared of which this is the verdict.
    within = Inconclusive(Reason.CONSTRAINT)
    holding = [
        each.name
        for each in result.properties
        if isinstance(each.verdict, Holds) or each.verdict == within
    ]
    for name in expected.holds:
        if name not in holding:
            what = f"is violated {_after(violated[name])}" if name in violated else "raises"
            place = expected.place("holds", name)
            yield UnmetExpectation("holds", name, f"it {what}", look, span=place)
    for name in holding:
        if name not in expected.holds:
            what, line = f"the claim `{name}` holds", f'holds = ["{name}"]'
            yield UnexpectedResult(what, line, look, span=expected.place("holds"))


def _lengths(
    expected: Expectation,
    key: str,
    declared: Mapping[str, TraceLength | None],
    found: Mapping[str, TraceLength],
    look: str,
) -> Iterator[Diagnostic]:
    happens = "is violated" if key == "violated" else "is reached"
    what = "claim" if key == "violated" else "cover"
    for name, steps in declared.items():
        place = expected.place(key, name)
        if name not in found:
            problem = "it holds" if key == "violated" else "it is not reached"
            yield UnmetExpectation(key, name, problem, look, span=place)
        elif steps is not None and found[name] != steps:
            yield ValueMismatch(
                f"{key}.{name}", _steps(steps), _steps(found[name]), "", look, span=place
            )
    for name, steps in found.items():
        if name not in declared and not (key == "covers" and name in expected.unreachable):
            said = f"the {what} `{name}` {happens} {_after(steps)}"
            line = f"{key} = {inline_toml({name: steps})}"
            yield UnexpectedResult(said, line, look, span=expected.place(key))


def _dead(expected: Expectation, explored: ActualResult) -> Iterator[Diagnostic]:
    for each in explored.every_state.actions:
        if not each.taken and each.name not in expected.dead:
            what = f"the action `{each.name}` is never taken"
            line, place = f'dead = ["{each.name}"]', expected.place("dead")
            yield UnexpectedResult(what, line, explored.look, span=place)
        elif each.taken and each.name in expected.dead:
            place = expected.place("dead", each.name)
            times = f"is taken {each.taken:,} times"
            yield UnmetExpectation("dead", each.name, times, explored.look, span=place)


def _with_symmetry(found: Diagnostic) -> Diagnostic:
    match found:
        case ValueMismatch():
            return replace(found, how=" with symmetry")
        case UnexpectedResult() | UnmetExpectation():
            return replace(found, what=f"{found.what} with symmetry")
        case _:
            return found


def length_of(verdict: Violated) -> TraceLength:
    """Give the steps of a run; of one that breaks a claim about whole runs, they say little."""
    return verdict.trace.depth if verdict.loop is None else LOOP


def _after(length: TraceLength) -> str:
    return "by a loop" if length == LOOP else f"after {_steps(length)}"


def _steps(length: TraceLength) -> str:
    if length == LOOP:
        return "a loop"
    return "1 step" if length == 1 else f"{length} steps"
