"""Describe claims that hold vacuously, as text and as JSON.

all_shipped: `self.quiet()` is never true (line 33)
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final, assert_never

from modelcheck.ir.expr import Expr, Not
from modelcheck.ir.module import Module
from modelcheck.report.explanations.source_text import source_text, truncate
from modelcheck.report.json_values import Json
from modelcheck.report.phrases import binding_lead, steps_text
from modelcheck.results import vacuity
from modelcheck.semantics.trace import Trace
from modelcheck.source.span import SourceFile, Span

_VACUITY_KINDS: Final[Mapping[type, str]] = {
    vacuity.NoFairBehaviour: "no fair behaviour",
    vacuity.UnsatisfiedPremise: "unsatisfied premise",
    vacuity.ForcedFault: "forced fault",
    vacuity.RecoveryByFault: "recovery by fault",
    vacuity.StuckInstance: "stuck instance",
}


def vacuity_trace(untested: vacuity.VacuousPass) -> Trace | None:
    """Return the trace that demonstrates the vacuity, if there is one."""
    why = untested.cause
    has_trace = isinstance(
        why,
        vacuity.MaskedDeadlock
        | vacuity.NoFairBehaviour
        | vacuity.RecoveryByFault
        | vacuity.StuckInstance
        | vacuity.UnsatisfiedPremise,
    )
    return why.trace if has_trace else None


def constraint_exit_text(trace: Trace) -> str:
    """Describe a trace that leaves the constraints."""
    if not trace.depth:
        return "an initial state outside the constraints"
    return f"{steps_text(trace.depth)}; the last step leaves the constraints"


def vacuity_line(
    untested: vacuity.VacuousPass, module: Module, sources: Mapping[str, SourceFile]
) -> str:
    """Return the claim's name, the reason why it is vacuous, and the location."""
    span = vacuity_span(untested, module)
    location = f"line {span.line}" if span.path == module.path else f"{span.path}:{span.line}"
    return f"{untested.name}: {_vacuity_message(untested, module, sources)} ({location})"


def untested_message(
    untested: vacuity.VacuousPass, module: Module, sources: Mapping[str, SourceFile]
) -> str:
    """Return `vacuity_line` with a lead-in, for reports that have no label column."""
    if isinstance(untested.cause, vacuity.StuckInstance | vacuity.AtomicCalls):
        return vacuity_line(untested, module, sources)
    lead = "vacuous liveness" if untested.is_vacuous_liveness else "vacuous claim"
    return f"{lead}: {vacuity_line(untested, module, sources)}"


def vacuity_json(
    untested: vacuity.VacuousPass, module: Module, sources: Mapping[str, SourceFile]
) -> dict[str, Json]:
    """Encode a vacuity warning; `clause` is the clause that is never evaluated, if any."""
    span = vacuity_span(untested, module)
    cause = untested.cause
    clause = (
        source_text(cause.clause, sources) if isinstance(cause, vacuity.UnreachedClause) else None
    )
    entry: dict[str, Json] = {
        "name": untested.name,
        "says": _vacuity_message(untested, module, sources),
        "clause": clause,
        "place": f"{span.path}:{span.line}",
    }
    if untested.is_vacuous_liveness:
        entry["vacuous"] = _VACUITY_KINDS[type(untested.cause)]
    if isinstance(
        untested.cause, vacuity.ForcedFault | vacuity.RecoveryByFault | vacuity.StuckInstance
    ):
        entry["faults"] = list(untested.cause.faults)
    return entry


def vacuity_span(untested: vacuity.VacuousPass, module: Module) -> Span:
    """Return the span of the responsible clause, premise or action, or else of the claim."""
    if isinstance(untested.cause, vacuity.MistypedComparison | vacuity.AtomicCalls):
        return untested.cause.span
    if untested.name in module.promises():
        return module.promises()[untested.name]
    if isinstance(untested.cause, vacuity.UnreachedClause) and untested.cause.clause.span.line:
        return untested.cause.clause.span
    if (
        isinstance(untested.cause, vacuity.UnsatisfiedPremise)
        and untested.cause.condition.span.line
    ):
        return untested.cause.condition.span
    if isinstance(untested.cause, vacuity.MaskedDeadlock):
        return module.action(untested.cause.actions[0]).function.span
    if isinstance(untested.cause, vacuity.StuckInstance):
        path, line = untested.cause.site
        return Span(path, line, 1, line, 1)
    return module.claim_spans()[untested.name]


def _vacuity_message(
    untested: vacuity.VacuousPass, module: Module, sources: Mapping[str, SourceFile]
) -> str:
    match untested.cause:
        case vacuity.UnreachedClause(_, since):
            return _unreached_clause_text(since, sources)
        case vacuity.UnusedParameter(parameter):
            return f"`{parameter}` makes no difference, as it is never read"
        case vacuity.MistypedComparison(message):
            return message
        case vacuity.AtomicCalls(use):
            return (
                "each call ran atomically; to find a race or deadlock within one, model it as a"
                f" `@process` that yields where another thread can run. The code {use}"
            )
        case vacuity.NeverFinal():
            return "no reachable state is final"
        case vacuity.NeverRecovered(binding):
            return f"{binding_lead(binding)}no state within the constraints satisfies it"
        case vacuity.EmptyFairSet():
            return "no step is in this set, so it makes no difference"
        case vacuity.MaskedDeadlock(_, actions):
            listed = _join_quoted(map(module.action_title, actions), "and")
            one = len(actions) == 1
            verb, them = ("is", "it") if one else ("are", "them")
            return f"after this run only {listed} {verb} possible: without {them}, a deadlock"
        case vacuity.NoFairBehaviour(constraints):
            return f"no fair behaviour stays within {_constraint_names_text(constraints)}"
        case vacuity.UnsatisfiedPremise(_, constraints):
            within = (
                f" and stays within {_constraint_names_text(constraints)}" if constraints else ""
            )
            return f"no fair behaviour satisfies the premise{within}"
        case vacuity.ForcedFault(faults, fairness):
            forcing = _join_quoted(map(module.action_title, fairness), "and")
            forced = _join_quoted(faults, "or")
            return f"holds only because the fairness of {forcing} forces the fault {forced}"
        case vacuity.RecoveryByFault(faults, binding, trace):
            lead = binding_lead(binding)
            needed = f"recovery needs the fault {_join_quoted(faults, 'or')}"
            return f"{lead}after {steps_text(trace.depth)}, {needed}, which may never happen"
        case vacuity.StuckInstance(message):
            return f"after this run {message}"
        case _:
            assert_never(untested.cause)


def _constraint_names_text(names: tuple[str, ...]) -> str:
    return f"the constraint{'s' if len(names) > 1 else ''} {_join_quoted(names, 'and')}"


def _join_quoted(names: Iterable[str], conjunction: str) -> str:
    return f" {conjunction} ".join(f"`{name}`" for name in names)


def _unreached_clause_text(
    cause: vacuity.UnreachedReason, sources: Mapping[str, SourceFile]
) -> str:
    match cause:
        case vacuity.ConstantGuard(Not(operand) as test, held) if operand.span != test.span:
            return _constant_condition_text(operand, sources, held=not held)
        case vacuity.ConstantGuard(test, held):
            return _constant_condition_text(test, sources, held=held)
        case vacuity.EmptyDomain(iterable, ()):
            return f"{_quoted_source(iterable, sources)} is always empty"
        case vacuity.EmptyDomain(iterable, conditions):
            tests = " and ".join(_quoted_source(condition, sources) for condition in conditions)
            return f"{tests} is true of nothing in {_quoted_source(iterable, sources)}"
        case vacuity.EarlyReturn():
            return "it always returns before"
        case _:
            assert_never(cause)


def _constant_condition_text(test: Expr, sources: Mapping[str, SourceFile], *, held: bool) -> str:
    return f"{_quoted_source(test, sources)} is {'always' if held else 'never'} true"


def _quoted_source(expr: Expr, sources: Mapping[str, SourceFile]) -> str:
    return f"`{truncate(source_text(expr, sources))}`"
