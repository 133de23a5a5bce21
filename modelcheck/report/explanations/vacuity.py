"""Describe claims that hold vacuously, as text and as JSON.

all_shipped: `self.quiet()` is never true (line 33)
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, assert_never

from modelcheck.ir.expr import Expr, Not
from modelcheck.report.explanations.source_text import source_text, truncate
from modelcheck.report.json_values import Json
from modelcheck.report.phrases import steps_text
from modelcheck.semantics.results.vacuity import (
    ConstantGuard,
    EarlyReturn,
    EmptyDomain,
    ForcedFault,
    MaskedDeadlock,
    NeverFinal,
    NoFairBehaviour,
    NoStep,
    Since,
    UnreachedClause,
    Unread,
    UnsatisfiedPremise,
    Untested,
)

if TYPE_CHECKING:
    from collections.abc import Mapping

    from modelcheck.ir.module import Module
    from modelcheck.semantics.results.vacuity import Vacuity
    from modelcheck.semantics.trace import Trace
    from modelcheck.source.span import SourceFile, Span

_VACUITY_KINDS: Final[Mapping[type, str]] = {
    NoFairBehaviour: "no fair behaviour",
    UnsatisfiedPremise: "unsatisfied premise",
    ForcedFault: "forced fault",
}


def vacuity_trace(found: Untested) -> Trace | None:
    """Give the run that shows it, if one does."""
    why = found.why
    return (
        why.trace
        if isinstance(why, MaskedDeadlock | NoFairBehaviour | UnsatisfiedPremise)
        else None
    )


def cut_text(trace: Trace) -> str:
    """Describe a trace that follows a fair schedule until it leaves the constraints."""
    if not trace.depth:
        return "an initial state outside the constraints"
    return f"{steps_text(trace.depth)}; the last step leaves the constraints"


def vacuity_line(found: Untested, module: Module, sources: Mapping[str, SourceFile]) -> str:
    """Say what was not put to the test, and why; `sources` has the files of the spec."""
    span = vacuity_span(found, module)
    place = f"line {span.line}" if span.path == module.path else f"{span.path}:{span.line}"
    return f"{found.name}: {_message(found, sources)} ({place})"


def untested_message(found: Untested, module: Module, sources: Mapping[str, SourceFile]) -> str:
    """Return `vacuity_line` with a lead-in, for reports that have no label column."""
    lead = "vacuous liveness" if found.is_vacuous_liveness else "vacuous claim"
    return f"{lead}: {vacuity_line(found, module, sources)}"


def vacuity_json(
    found: Untested, module: Module, sources: Mapping[str, SourceFile]
) -> dict[str, Json]:
    """Give the same for machines; `clause` is the one that is never asked, if it is that."""
    span = vacuity_span(found, module)
    clause = (
        source_text(found.why.clause, sources) if isinstance(found.why, UnreachedClause) else None
    )
    entry: dict[str, Json] = {
        "name": found.name,
        "says": _message(found, sources),
        "clause": clause,
        "place": f"{span.path}:{span.line}",
    }
    if found.is_vacuous_liveness:
        entry["vacuous"] = _VACUITY_KINDS[type(found.why)]
    if isinstance(found.why, ForcedFault):
        entry["faults"] = list(found.why.faults)
    return entry


def vacuity_span(found: Untested, module: Module) -> Span:
    """Give the place of the clause that is never asked, or of what has no such clause."""
    if isinstance(found.why, UnreachedClause) and found.why.clause.span.line:
        return found.why.clause.span
    if isinstance(found.why, UnsatisfiedPremise) and found.why.condition.span.line:
        return found.why.condition.span
    if isinstance(found.why, MaskedDeadlock):
        return module.action(found.why.actions[0]).function.span
    return module.evaluated_claims()[found.name].span


def _message(found: Untested, sources: Mapping[str, SourceFile]) -> str:
    match found.why:
        case UnreachedClause(_, since):
            return _reason(since, sources)
        case Unread(parameter):
            return f"`{parameter}` makes no difference, as it is never read"
        case NeverFinal():
            return "no reachable state is final"
        case NoStep():
            return "no step is in this set, so it makes no difference"
        case MaskedDeadlock(_, actions):
            listed = _quoted(actions, "and")
            one = len(actions) == 1
            verb, them = ("is", "it") if one else ("are", "them")
            return f"after this run only {listed} {verb} possible: without {them}, a deadlock"
        case NoFairBehaviour() | UnsatisfiedPremise() | ForcedFault():
            return _vacuity_text(found.why)
        case _:
            assert_never(found.why)


def _vacuity_text(why: Vacuity) -> str:
    match why:
        case NoFairBehaviour(constraints):
            return f"no fair behaviour stays within {_constraints(constraints)}"
        case UnsatisfiedPremise(_, constraints):
            within = f" and stays within {_constraints(constraints)}" if constraints else ""
            return f"no fair behaviour satisfies the premise{within}"
        case ForcedFault(faults, fairness):
            forcing, forced = _quoted(fairness, "and"), _quoted(faults, "or")
            return f"holds only because the fairness of {forcing} forces the fault {forced}"
        case _:
            assert_never(why)


def _constraints(names: tuple[str, ...]) -> str:
    return f"the constraint{'s' if len(names) > 1 else ''} {_quoted(names, 'and')}"


def _quoted(names: tuple[str, ...], conjunction: str) -> str:
    return f" {conjunction} ".join(f"`{each}`" for each in names)


def _reason(since: Since, sources: Mapping[str, SourceFile]) -> str:
    match since:
        case ConstantGuard(Not(operand) as test, held) if operand.span != test.span:
            return _always(operand, sources, held=not held)
        case ConstantGuard(test, held):
            return _always(test, sources, held=held)
        case EmptyDomain(iterable, ()):
            return f"{_code(iterable, sources)} is always empty"
        case EmptyDomain(iterable, conditions):
            tests = " and ".join(_code(each, sources) for each in conditions)
            return f"{tests} is true of nothing in {_code(iterable, sources)}"
        case EarlyReturn():
            return "it always returns before"
        case _:
            assert_never(since)


def _always(test: Expr, sources: Mapping[str, SourceFile], *, held: bool) -> str:
    return f"{_code(test, sources)} is {'always' if held else 'never'} true"


def _code(expr: Expr, sources: Mapping[str, SourceFile]) -> str:
    return f"`{truncate(source_text(expr, sources))}`"
