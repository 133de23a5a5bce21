"""Generate definitions for helpers, invariants, temporal properties and fairness."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from modelcheck.export.tla.definitions import Definition, define
from modelcheck.export.tla.expressions.comprehensions import subset
from modelcheck.export.tla.expressions.temporal import quantify_parameters, temporal_property
from modelcheck.export.tla.stuttering import holds_when_unchanged
from modelcheck.export.tla.syntax.pretty_printer import concat
from modelcheck.export.tla.syntax.terms import (
    Precedence,
    Term,
    applied,
    binder,
    infix,
    junction,
    prefixed,
)
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import (
    And,
    Attribute,
    Compare,
    Happened,
    Local,
    Or,
    Quantified,
    Quantifier,
    Relation,
)
from modelcheck.ir.module import Claim, Guard
from modelcheck.passes.normal_form import function_as_expression
from modelcheck.passes.stuttering import reads_state

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.export.tla.definitions import ExportContext
    from modelcheck.export.tla.scope import Scope
    from modelcheck.ir.expr import Expr
    from modelcheck.ir.module import GuardedCommand

_EXISTENTIAL_KINDS = {ClaimKind.COVER, ClaimKind.FINAL}
"""The kinds of claims that are true where some values of their parameters are."""


def helpers(source: ExportContext) -> Iterator[Definition]:
    """Give the helpers."""
    for name, function in source.helpers():
        body = source.within(function.parameters)(function_as_expression(source.module, function))
        names = source.arguments(function.parameters)
        yield define(source.name(name), body, function.doc, function.span, names)


def claims(source: ExportContext) -> Iterator[Definition]:
    """Give the claims about states and steps, and the assumptions."""
    for claim, normal in zip(source.module.claims, source.normal.claims, strict=True):
        name = source.name(claim.name)
        scope = replace(source.within(claim.function.parameters), primed=claim.over_steps)
        sign = r"\E" if claim.kind in _EXISTENTIAL_KINDS else r"\A"
        body = quantify_parameters(sign, normal.parameters, scope, scope(normal.condition))
        if claim.kind is ClaimKind.STEP_INVARIANT:
            yield from _step_invariant(claim, body, normal.condition, source)
            continue
        found = define(name, body, claim.function.doc, claim.function.span)
        if claim.kind is ClaimKind.ASSUME and claim.name not in source.false:
            found = replace(found, text=f"{found.text}\nASSUME {name}")
        yield found


def step_name(claim: Claim) -> str:
    """Return the key in `World.names` of the action that a step invariant is made of."""
    return f".{claim.name}_step"


def _step_invariant(
    claim: Claim, body: Term, condition: Expr, source: ExportContext
) -> Iterator[Definition]:
    """Yield the definitions for the property that every step satisfies `body`.

    `[][A]_vars` exempts all stuttering steps, but an action that leaves the state unchanged is
    subject to a step invariant. A second conjunct covers those, unless they cannot violate it.
    """
    name, doc, span = source.name(claim.name), claim.function.doc, claim.function.span
    if holds_when_unchanged(condition):
        yield define(name, Term(concat("[][", body.text, "]_vars")), doc, span)
        return
    step = source.scope.world.reference(step_name(claim))
    yield define(source.name(step_name(claim)), body, doc, span)
    # With `UNCHANGED vars`, TLC warns of each step of `Next` that changes a variable.
    violation = [applied("Next"), Term("vars' = vars"), prefixed("~", step, Precedence.APPLIED)]
    none = Term(concat("~ENABLED (", junction("/\\", violation).text, ")"), Precedence.NOT)
    rows = [Term(concat("[][", step.text, "]_vars")), *_in_explored_states(none, source)]
    doc = "Also of an action that changes nothing."
    yield define(name, junction("/\\", rows, always=True), doc, span)


def _in_explored_states(condition: Term, source: ExportContext) -> list[Term]:
    """Return the conjuncts of a property: `condition` holds wherever the search takes steps.

    TLC also evaluates invariants in the states at which a constraint stops the search.
    """
    condition = _within_constraints(condition, source)
    of_steps = _constraints(source, over_steps=True)
    if not of_steps:
        return [Term(concat("[](", condition.text, ")"))]
    after = Term(concat("(", condition.text, ")'"))
    step = infix(junction("/\\", of_steps), "=>", after, Precedence.IMPLIES)
    return [condition, Term(concat("[][", step.text, "]_vars"))]


def _within_constraints(condition: Term, source: ExportContext) -> Term:
    tests = _constraints(source, over_steps=False)
    return (
        infix(junction("/\\", tests), "=>", condition, Precedence.IMPLIES) if tests else condition
    )


def _constraints(source: ExportContext, *, over_steps: bool) -> list[Term]:
    every = source.module.of_kind(ClaimKind.CONSTRAINT)
    return [applied(source.name(each.name)) for each in every if each.over_steps == over_steps]


def deadlock_invariant(source: ExportContext) -> Iterator[Definition]:
    """Give the claim that runs end only where that is fine, if the spec says where it is.

    It is an invariant, or a property if the spec has a constraint on steps.
    """
    finals = source.module.of_kind(ClaimKind.FINAL)
    if finals:
        rows = [applied(source.name(each.name)) for each in finals]
        body = junction("\\/", [*rows, Term("ENABLED Next", Precedence.APPLIED)])
        if _constraints(source, over_steps=True):
            body = junction("/\\", _in_explored_states(body, source))
        else:
            body = _within_constraints(body, source)
        yield define("NoDeadlock", body, "A run ends only where that is fine.")


def temporal_definitions(source: ExportContext) -> Iterator[Definition]:
    """Give the claims about whole runs."""
    for claim in source.module.temporal:
        body = temporal_property(claim, source.module, source.within(claim.parameters))
        yield define(source.name(claim.name), body, claim.doc, claim.span)


def fairness(source: ExportContext) -> Iterator[Definition]:
    """Give the steps that are not put off for ever, if there are any."""
    rows: list[Term] = []
    for one, step in zip(source.module.actions, source.normal.actions, strict=True):
        if one.fair is not None:
            sign = "WF" if one.fair == "weak" else "SF"
            names = source.arguments(step.parameters)
            body = applied(f"{sign}_vars", applied(source.name(one.name), *names))
            rows.append(_for_all_bindings(step, 0, source.within(step.parameters), body))
    for steps in source.module.fair:
        parameters = steps.function.parameters
        scope = replace(source.within(parameters), primed=True)
        condition = function_as_expression(source.module, steps.function)
        of = [scope(condition)]
        if not _starts_with_action(condition):
            of.insert(0, applied("Next"))
        sign = "WF" if steps.kind == "weak" else "SF"
        step = applied(f"{sign}_vars", junction("/\\", of))
        rows.append(quantify_parameters(r"\A", parameters, scope, step))
    if rows:
        yield define("Fairness", junction("/\\", rows, always=True))


def _starts_with_action(condition: Expr) -> bool:
    """Check whether `condition` implies `Next`, and fixes the next state before reading it."""
    match condition:
        case Happened(_, arguments):
            return not any(map(reads_state, arguments))
        case And(operands):
            return _starts_with_action(operands[0])
        case Or(operands):
            return all(
                isinstance(each, Happened) and _starts_with_action(each) for each in operands
            )
        case Quantified(Quantifier.ANY, body, generators):
            return not any(map(reads_state, generators)) and _starts_with_action(body)
        case _:
            return False


def _for_all_bindings(step: GuardedCommand, start: int, scope: Scope, body: Term) -> Term:
    r"""Give `body` for all steps of an action that are ever possible, from parameter `start` on.

    Of the messages to somebody, that are those which name them:
    `\A r \in Receiver : \A m \in {m \in Request : m.receiver = r}`.
    """
    for number, one in enumerate(step.parameters[start:], start):
        if one.domain is None:
            continue
        first, name = step.parameters[start:number], scope.names[one.name].shown
        tests = [
            scope(each) for each in _equality_guards(step, one.name, {each.name for each in first})
        ]
        of = scope.world.set_of(one.type, one.span)
        if tests:
            of = subset(name, of, junction("/\\", tests))
        head = concat(rf"\A {name} \in ", of.at(Precedence.MERGE), " :")
        return quantify_parameters(
            r"\A", first, scope, binder(head, _for_all_bindings(step, number + 1, scope, body))
        )
    return quantify_parameters(r"\A", step.parameters[start:], scope, body)


def _equality_guards(step: GuardedCommand, name: str, others: set[str]) -> Iterator[Expr]:
    """Give the guards by which a field of one parameter is another one."""
    for clause in step.clauses:
        if not isinstance(clause, Guard):
            continue
        for test in clause.test.operands if isinstance(clause.test, And) else (clause.test,):
            match test:
                case Compare(Relation.EQ, Attribute(Local(of)), Local(other)) if (
                    of == name and other in others
                ):
                    yield test
                case _:
                    pass
