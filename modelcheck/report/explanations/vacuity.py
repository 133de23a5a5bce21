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


def vacuity_trace(untested: Untested) -> Trace | None:
    """Return the trace that demonstrates the vacuity, if there is one."""
    why = untested.why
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


def vacuity_line(untested: Untested, module: Module, sources: Mapping[str, SourceFile]) -> str:
    """Return the claim's name, the reason why it is vacuous, and the location."""
    span = vacuity_span(untested, module)
    location = f"line {span.line}" if span.path == module.path else f"{span.path}:{span.line}"
    return f"{untested.name}: {_message(untested, sources)} ({location})"


def untested_message(untested: Untested, module: Module, sources: Mapping[str, SourceFile]) -> str:
    """Return `vacuity_line` with a lead-in, for reports that have no label column."""
    lead = "vacuous liveness" if untested.is_vacuous_liveness else "vacuous claim"
    return f"{lead}: {vacuity_line(untested, module, sources)}"


def vacuity_json(
    untested: Untested, module: Module, sources: Mapping[str, SourceFile]
) -> dict[str, Json]:
    """Encode a vacuity warning; `clause` is the clause that is never evaluated, if any."""
    span = vacuity_span(untested, module)
    clause = (
        source_text(untested.why.clause, sources)
        if isinstance(untested.why, UnreachedClause)
        else None
    )
    entry: dict[str, Json] = {
        "name": untested.name,
        "says": _message(untested, sources),
        "clause": clause,
        "place": f"{span.path}:{span.line}",
    }
    if untested.is_vacuous_liveness:
        entry["vacuous"] = _VACUITY_KINDS[type(untested.why)]
    if isinstance(untested.why, ForcedFault):
        entry["faults"] = list(untested.why.faults)
    return entry


def vacuity_span(untested: Untested, module: Module) -> Span:
    """Return the span of the responsible clause, premise or action, or else of the claim."""
    if isinstance(untested.why, UnreachedClause) and untested.why.clause.span.line:
        return untested.why.clause.span
    if isinstance(untested.why, UnsatisfiedPremise) and untested.why.condition.span.line:
        return untested.why.condition.span
    if isinstance(untested.why, MaskedDeadlock):
        return module.action(untested.why.actions[0]).function.span
    return module.evaluated_claims()[untested.name].span


def _message(untested: Untested, sources: Mapping[str, SourceFile]) -> str:
    match untested.why:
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
            return _vacuity_text(untested.why)
        case _:
            assert_never(untested.why)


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


def _reason(cause: Since, sources: Mapping[str, SourceFile]) -> str:
    match cause:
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
            assert_never(cause)


def _always(test: Expr, sources: Mapping[str, SourceFile], *, held: bool) -> str:
    return f"{_code(test, sources)} is {'always' if held else 'never'} true"


def _code(expr: Expr, sources: Mapping[str, SourceFile]) -> str:
    return f"`{truncate(source_text(expr, sources))}`"
