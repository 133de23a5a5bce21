"""Analyse temporal claims: atomic propositions, premises, abstract fairness and stuttering.

    always(implies(a, implies(b, c)))   ->   eventually(a),  eventually(all_of(a, b))

Algorithm: vacuity detection by antecedent failure.

Source: D. Beatty and R. Bryant, DAC 1994.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Final, NamedTuple, assert_never, cast

from modelcheck.ir import expr as ex
from modelcheck.ir import temporal
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Action, Claim, Module, Refinement
from modelcheck.ir.stmt import Function, Parameter, Return, Stmt
from modelcheck.ir.traversal import (
    Node,
    free_variables,
    reaches_node,
    replace_children,
    walk_with_callees,
)
from modelcheck.ir.types import BOOL
from modelcheck.ir.values import Value
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from modelcheck.semantics.ltl import GroundAtom


_FALSE: Final = temporal.Junction(ex.Quantifier.ANY, ())

ANY_BEHAVIOUR: Final = temporal.Temporal("any behaviour", (), _FALSE, ())
"""A claim to which every behaviour is a counterexample."""
SEPARATOR: Final = "/"
"""Separates the name of a mapping from a name in its abstract spec."""


@frozen(slots=True)
class Premise:
    """The left side of an implication in a claim."""

    witness: temporal.Formula
    """True of the behaviours in which the premise is true where the claim evaluates it."""
    conditions: tuple[Expr, ...]
    """Its own atomic propositions, in source order."""

    @property
    def is_constant(self) -> bool:
        """Whether it only selects bindings, as `p != q` does."""
        return not any(map(reads_state, self.conditions))

    @property
    def is_reachability(self) -> bool:
        """Whether it only asks that one atomic proposition is true at some time."""
        formula, is_eventually = self.witness, False
        while isinstance(
            formula, temporal.TemporalOp | temporal.QuantifiedFormula | temporal.FormulaCall
        ):
            if (
                not isinstance(formula, temporal.FormulaCall)
                and formula.quantifier is ex.Quantifier.ALL
            ):
                return False
            is_eventually |= isinstance(formula, temporal.TemporalOp)
            formula = formula.of
        return is_eventually and isinstance(formula, temporal.StatePredicate)


def premises(formula: temporal.Formula) -> list[Premise]:
    """Return the premises of a formula, outermost first."""
    match formula:
        case temporal.StatePredicate():
            return []
        case temporal.Implies(first=first, then=then):
            if then == _FALSE:  # a negation
                return []
            inner = (
                replace(
                    premise, witness=temporal.Junction(ex.Quantifier.ALL, (first, premise.witness))
                )
                for premise in premises(then)
            )
            return [Premise(first, tuple(temporal.state_conditions(first))), *inner]
        case temporal.Junction(of=parts):
            return [premise for part in parts for premise in premises(part)]
        case temporal.TemporalOp() | temporal.QuantifiedFormula() | temporal.FormulaCall():
            # Even under `always` or `all`, it is enough that the premise is true somewhere.
            if not isinstance(formula, temporal.FormulaCall):
                formula = replace(formula, quantifier=ex.Quantifier.ANY)
            return [
                replace(premise, witness=replace(formula, of=premise.witness))
                for premise in premises(formula.of)
            ]
        case _:
            assert_never(formula)


def witness_claim(claim: temporal.Temporal, index: int | None) -> temporal.Temporal:
    """Return a claim whose counterexamples satisfy premise number `index` of `claim`.

    For `None`, it is the claim itself.
    """
    if index is None:
        return claim
    return replace(claim, formula=temporal.Implies(premises(claim.formula)[index].witness, _FALSE))


def is_safety(formula: temporal.Formula, *, is_negated: bool = False) -> bool:
    """Return whether every violation has a bad prefix: no `eventually` in negation normal form."""
    match formula:
        case temporal.StatePredicate():
            return True
        case temporal.TemporalOp(quantifier=quantifier, of=of):
            is_always = (quantifier is ex.Quantifier.ALL) is not is_negated
            return is_always and is_safety(of, is_negated=is_negated)
        case temporal.Implies(first=first, then=then):
            is_first_safe = is_safety(first, is_negated=not is_negated)
            return is_first_safe and is_safety(then, is_negated=is_negated)
        case temporal.Junction(of=parts):
            return all(is_safety(part, is_negated=is_negated) for part in parts)
        case temporal.QuantifiedFormula(of=of) | temporal.FormulaCall(of=of):
            return is_safety(of, is_negated=is_negated)
        case _:
            assert_never(formula)


# --- Reduce the abstract spec's fairness under a refinement mapping to temporal claims.
#
# With the mapping `same`, the abstract `@action(fair="weak") def flip(self, p)` becomes
#
# temporal same/flip(p): always(eventually(happened(same/flip, p) or not possible(same/flip, p)))
#
# `happened` and `possible` of such a qualified name are evaluated on mapped states, and only by
# compiled code.  The name may be that of a `@fair` method.  A step that leaves the abstract state
# unchanged has not happened.


def abstract_fairness_claims(refinement: Refinement) -> list[temporal.Temporal]:
    """Return a claim for each fair action and `@fair` method of the abstract spec."""
    abstract = refinement.abstract
    functions = {fair.name: fair.function for fair in (*abstract.actions, *abstract.fair)}
    return [
        _fairness_claim(f"{refinement.name}{SEPARATOR}{name}", functions[name], kind)
        for name, kind in abstract.fairness().items()
    ]


def _fairness_claim(name: str, function: Function, kind: temporal.FairKind) -> temporal.Temporal:
    parameters = _without_domains(function.parameters)
    arguments = _parameter_references(parameters)
    taken = temporal.StatePredicate(ex.Happened(name, arguments))
    disabled = temporal.StatePredicate(ex.Not(ex.Possible(name, arguments)))
    if kind == "weak":
        formula = _infinitely_often(temporal.Junction(ex.Quantifier.ANY, (taken, disabled)))
    else:
        disabled_forever = temporal.TemporalOp(
            ex.Quantifier.ANY, temporal.TemporalOp(ex.Quantifier.ALL, disabled)
        )
        formula = temporal.Junction(ex.Quantifier.ANY, (_infinitely_often(taken), disabled_forever))
    return temporal.Temporal(name, parameters, formula, (), span=function.span)


def _infinitely_often(formula: temporal.Formula) -> temporal.Formula:
    return temporal.TemporalOp(ex.Quantifier.ALL, temporal.TemporalOp(ex.Quantifier.ANY, formula))


# --- Specialise a proposition to a position with no incoming step: initial or stuttering.
#
# happened(self.take, c) and old(self).holder is None         False and self.holder is None


def specialise_to_stutter(function: Function) -> Function:
    """Rewrite a predicate for a position without a step, so that it reads one state."""
    rewritten: dict[int, Function] = {}  # by id, so that shared helpers stay shared

    def rewrite_function(original: Function) -> Function:
        if id(original) not in rewritten:
            body = tuple(cast("Stmt", rewrite(statement)) for statement in original.body)
            rewritten[id(original)] = replace(original, body=body)
        return rewritten[id(original)]

    def rewrite(node: Node) -> Node:
        match changed := replace_children(node, rewrite):
            case ex.FieldRead(old=True):
                return replace(changed, old=False)
            case ex.Call(function=callee):
                return replace(changed, function=rewrite_function(callee), old=False)
            case ex.Happened(span=span):
                return ex.Literal(False, BOOL, span=span)
            case _:
                return changed

    return rewrite_function(function)


def is_step_dependent(function: Function) -> bool:
    """Return whether a function depends on the incoming step or the pre-state."""
    return any(
        isinstance(node, ex.Happened) or (isinstance(node, ex.FieldRead | ex.Call) and node.old)
        for node in walk_with_callees(*function.body)
    )


def uses_action_predicates(function: Function) -> bool:
    """Return whether a function uses `happened` or `possible`, which read the whole state."""
    return reaches_node((ex.Happened, ex.Possible), *function.domains, *function.body)


def reads_state(node: Node) -> bool:
    """Return whether the value of `node` depends on the position in the trace."""
    return reaches_node((ex.FieldRead, ex.Happened, ex.Possible), node)


# --- Extract the atomic propositions and fairness predicates of temporal claims as claims.


class AtomicProposition(NamedTuple):
    """An atomic proposition of a temporal claim, as claims over its free variables."""

    on_stutter: Claim
    """Its meaning at an initial or stuttering position."""
    after_step: Claim
    """Its meaning at a position reached by a step."""
    is_step_dependent: bool
    """Whether it depends on the incoming step or the pre-state."""


def ground_proposition_claims(
    atoms: Sequence[GroundAtom],
) -> tuple[tuple[Claim, ...], tuple[Claim, ...]]:
    """Return the atoms as claims for stuttering positions, and for positions after a step.

    The second tuple is empty if no atom is step-dependent.
    """
    functions = [
        _bind_free_variables(n, atom.condition, dict(atom.names)) for n, atom in enumerate(atoms)
    ]
    on_stutter = tuple(
        _make_cover_claim(specialise_to_stutter(function), over_steps=False)
        for function in functions
    )
    if not any(map(is_step_dependent, functions)):
        return on_stutter, ()
    return on_stutter, tuple(_make_cover_claim(function, over_steps=True) for function in functions)


def parametric_propositions(
    claims: Iterable[temporal.Temporal],
) -> dict[Function, AtomicProposition]:
    """Return the claims' atomic propositions, keyed by `abstract_free_variables` of each."""
    propositions: dict[Function, AtomicProposition] = {}
    for claim in claims:
        names = {parameter.name for parameter in claim.parameters}
        for predicate in _state_predicates_in(claim.formula, names):
            if predicate not in propositions:
                name = f"condition.{len(propositions)}"
                propositions[predicate] = _make_atomic_proposition(replace(predicate, name=name))
    return propositions


def abstract_free_variables(condition: Expr, names: Collection[str]) -> Function:
    """Return `condition` as a function of those of `names` that are free in it."""
    free_types = {variable.name: variable.type for variable in free_variables(condition)}
    parameters = (Parameter(name, type_) for name, type_ in free_types.items() if name in names)
    return replace(_make_predicate("condition", condition), parameters=tuple(parameters))


def taken_predicates(module: Module, actions: Sequence[str]) -> tuple[Claim, ...]:
    """Return step predicates that are true when these actions or a `@fair` set are taken."""
    happened = [_taken_predicate(module.action(action)) for action in actions]
    predicates = (*happened, *(fair.function for fair in module.fair))
    return tuple(_make_cover_claim(predicate, over_steps=True) for predicate in predicates)


def _taken_predicate(action: Action) -> Function:
    parameters = action.function.parameters
    happened = ex.Happened(action.name, _parameter_references(parameters), or_spins=action.may_spin)
    taken = happened if action.expiry is None else ex.Or((action.expiry, happened))
    return replace(_make_predicate(action.name, taken), parameters=_without_domains(parameters))


def enabled_predicates(module: Module, actions: Sequence[str]) -> tuple[Claim, ...]:
    """Return, for each action, a state predicate that is true when it is enabled."""
    possible = (_enabled_predicate(module.action(action)) for action in actions)
    return tuple(_make_cover_claim(predicate, over_steps=False) for predicate in possible)


def _enabled_predicate(action: Action) -> Function:
    if not action.may_spin:
        return _make_predicate(action.name, ex.Possible(action.name, ()))
    parameters = action.function.parameters
    arguments = _parameter_references(parameters)
    spins = ex.Happened(action.name, arguments, or_spins=True)
    enabled = ex.And((ex.Possible(action.name, arguments), ex.Not(spins)))
    return replace(_make_predicate(action.name, enabled), parameters=parameters)


def _state_predicates_in(formula: temporal.Formula, names: Collection[str]) -> Iterator[Function]:
    match formula:
        case temporal.StatePredicate(condition=condition):
            yield abstract_free_variables(condition, names)
        case temporal.TemporalOp(of=of):
            yield from _state_predicates_in(of, names)
        case temporal.Implies(first=first, then=then):
            yield from _state_predicates_in(first, names)
            yield from _state_predicates_in(then, names)
        case temporal.Junction(of=parts):
            for part in parts:
                yield from _state_predicates_in(part, names)
        case temporal.QuantifiedFormula(generators=generators, of=of):
            targets = (name for generator in generators for name in generator.targets)
            yield from _state_predicates_in(of, {*names, *targets})
        case temporal.FormulaCall(parameters=parameters, of=of):
            yield from _state_predicates_in(of, {parameter.name for parameter in parameters})
        case _:
            assert_never(formula)


def _make_atomic_proposition(function: Function) -> AtomicProposition:
    return AtomicProposition(
        _make_cover_claim(specialise_to_stutter(function), over_steps=False),
        _make_cover_claim(function, over_steps=True),
        is_step_dependent(function),
    )


def _without_domains(parameters: tuple[Parameter, ...]) -> tuple[Parameter, ...]:
    return tuple(replace(parameter, domain=None) for parameter in parameters)


def _parameter_references(parameters: tuple[Parameter, ...]) -> tuple[ex.Local, ...]:
    return tuple(ex.Local(parameter.name, parameter.type) for parameter in parameters)


def _bind_free_variables(index: int, condition: Expr, bindings: Mapping[str, Value]) -> Function:
    """Return `condition` as a nullary function, with `bindings` for its free variables."""
    inner = replace(abstract_free_variables(condition, bindings), name=f"condition.{index}")
    if not inner.parameters:
        return inner
    arguments = tuple(
        ex.Literal(bindings[parameter.name], parameter.type) for parameter in inner.parameters
    )
    return _make_predicate(inner.name, ex.Call(inner, arguments, False, BOOL))  # `old`


def _make_predicate(name: str, value: Expr) -> Function:
    return Function(name, (), (Return(value),), BOOL)


def _make_cover_claim(function: Function, *, over_steps: bool) -> Claim:
    return Claim(ClaimKind.COVER, function, over_steps)  # the search reports where a cover is true
