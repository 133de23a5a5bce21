"""Propositional LTL: formulas, their meaning on lassos and bad prefixes, and grounding.

`truth_by_position` defines them.  `leads_to(f, g)` is `Always(Implies(f, Eventually(g)))`.

Algorithm: informative bad prefixes.

Source: Kupferman and Vardi, CAV 1999.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import pairwise
from typing import Literal, TypeAlias, TypeVar, assert_never

from modelcheck.ir import temporal
from modelcheck.ir.expr import Expr, Quantifier
from modelcheck.ir.module import Module
from modelcheck.ir.values import Value
from modelcheck.semantics.interpreter.environment import Env, EvaluationError
from modelcheck.semantics.interpreter.evaluation import comprehension_envs, evaluate, evaluate_bool
from modelcheck.semantics.interpreter.transition_system import named_fields
from modelcheck.semantics.trace import Binding, State, Trace
from modelcheck.source.frozen import frozen


@frozen(slots=True)
class Proposition:
    """The atomic proposition with this index."""

    number: int


@frozen(slots=True)
class Always:
    """G: `of` holds at this and every later position."""

    of: Formula


@frozen(slots=True)
class Eventually:
    """F: `of` holds at this or some later position."""

    of: Formula


@frozen(slots=True)
class Implies:
    """`first` implies `then`."""

    first: Formula
    then: Formula


@frozen(slots=True)
class Conjunction:
    """N-ary conjunction; the empty one is true."""

    of: tuple[Formula, ...]


@frozen(slots=True)
class Disjunction:
    """N-ary disjunction; the empty one is false."""

    of: tuple[Formula, ...]


Formula: TypeAlias = Proposition | Always | Eventually | Implies | Conjunction | Disjunction


def subformulas(formula: Formula) -> Iterator[Formula]:
    """Yield a formula and all its subformulas, in pre-order."""
    yield formula
    match formula:
        case Proposition():
            return
        case Always(of=of) | Eventually(of=of):
            yield from subformulas(of)
        case Implies(first=first, then=then):
            yield from subformulas(first)
            yield from subformulas(then)
        case Conjunction(of=operands) | Disjunction(of=operands):
            for operand in operands:
                yield from subformulas(operand)
        case _:
            assert_never(formula)


def antecedents(formula: Formula) -> Iterator[int]:
    """Yield the atomic propositions that are the left side of an implication."""
    for part in subformulas(formula):
        if isinstance(part, Implies) and isinstance(part.first, Proposition):
            yield part.first.number


# --- Reference semantics of LTL and of weak and strong fairness on lasso traces.
#
# This is the definition that the liveness searches must agree with; it favours clarity over speed.

Fairness: TypeAlias = tuple[Literal["weak", "strong"], ...]
"""The kind of each fairness constraint, by index."""


@frozen(slots=True)
class Position:
    """A position in a trace: a state and the step that led to it, as bit masks.

    Bit n of `truths` is atomic proposition n.  Bit n of `taken` says that the incoming step belongs
    to fairness constraint n (0 without a step), and bit n of `enabled` that such a step is
    enabled.
    """

    truths: int
    taken: int = 0
    enabled: int = 0


@frozen(slots=True)
class Lasso:
    """An ultimately periodic trace: the positions from index `loop` on repeat forever.

    Requires: `loop` is a valid index.
    """

    positions: tuple[Position, ...]
    loop: int


def satisfies(formula: Formula, lasso: Lasso, at: int = 0) -> bool:
    """Return whether the formula holds at position `at` of the lasso."""
    return truth_by_position(formula, lasso)[at]


def truth_by_position(formula: Formula, lasso: Lasso) -> list[bool]:
    """Return the formula's truth value at each position.

    Cost: O(formula size * positions).
    """
    positions = range(len(lasso.positions))
    match formula:
        case Proposition(number=number):
            return [bool(position.truths >> number & 1) for position in lasso.positions]
        case Always(of=of):
            inner = truth_by_position(of, lasso)
            # Every suffix reaches the end: if it has any false position, it has the last such one.
            last_false = max((j for j in positions if not inner[j]), default=-1)
            return [last_false not in _suffix_positions(i, lasso) for i in positions]
        case Eventually(of=of):
            inner = truth_by_position(of, lasso)
            last_true = max((j for j in positions if inner[j]), default=-1)
            return [last_true in _suffix_positions(i, lasso) for i in positions]
        case Implies(first=first, then=then):
            premise, conclusion = truth_by_position(first, lasso), truth_by_position(then, lasso)
            return [not premise[i] or conclusion[i] for i in positions]
        case Conjunction(of=parts):
            operand_truths = [truth_by_position(part, lasso) for part in parts]
            return [all(part[i] for part in operand_truths) for i in positions]
        case Disjunction(of=parts):
            operand_truths = [truth_by_position(part, lasso) for part in parts]
            return [any(part[i] for part in operand_truths) for i in positions]
        case _:
            assert_never(formula)


def is_fair(kinds: Fairness, lasso: Lasso) -> bool:
    """Return whether the lasso satisfies every fairness constraint."""
    return not violated_fairness(kinds, lasso)


def violated_fairness(kinds: Fairness, lasso: Lasso) -> tuple[int, ...]:
    """Return the indexes of the fairness constraints that the lasso violates."""
    return tuple(index for index, kind in enumerate(kinds) if _is_unfair(index, kind, lasso))


def _suffix_positions(position: int, lasso: Lasso) -> range:
    """Return the positions at or after `position`; inside the loop, that is the whole loop."""
    return range(min(position, lasso.loop), len(lasso.positions))


def _is_unfair(index: int, kind: Literal["weak", "strong"], lasso: Lasso) -> bool:
    """Return whether the loop never takes the constraint, though it is enabled often enough."""
    loop = lasso.positions[lasso.loop :]
    if any(position.taken >> index & 1 for position in loop):
        return False
    enabled = [bool(position.enabled >> index & 1) for position in loop]
    return all(enabled) if kind == "weak" else any(enabled)


# --- Bad prefixes: finite traces of which every continuation violates an LTL formula.
#
# Each occurrence of an atomic proposition may have any value after the prefix, so these are the
# informative prefixes of O. Kupferman and M. Vardi, "Model checking of safety properties", CAV
# 1999.  Every prefix of a behaviour has a fair continuation, so fairness plays no part.

_Truth = TypeVar("_Truth")


def is_refuted(formula: Formula, labels: Sequence[int], at: int = 0) -> bool:
    """Return whether the formula is false at position `at`, however the prefix continues.

    `labels` has, for each position, a bit for each atomic proposition that is true there.
    """

    def literal(number: int, at: int, value: bool) -> bool:
        return bool(labels[at] >> number & 1) is value

    return refuted_positions(formula, len(labels), literal, all, any)[at]


def has_bad_prefix(formula: Formula) -> bool:
    """Return whether any finite trace can refute the formula; none refutes `Eventually`."""
    return refuted_positions(formula, 1, lambda *_: True, all, any)[0]


def refuted_positions(
    formula: Formula,
    length: int,
    literal: Callable[[int, int, bool], _Truth],
    conjoin: Callable[[Iterable[_Truth]], _Truth],
    disjoin: Callable[[Iterable[_Truth]], _Truth],
) -> list[_Truth]:
    """Return for each position of a prefix whether the formula is false in every continuation.

    One more entry stands for all later positions.  `literal(number, position, value)` is whether
    an atomic proposition has that value there; truth values are bools or solver terms.
    """
    positions = range(length + 1)

    def forced(subformula: Formula, value: bool) -> list[_Truth]:
        every, some = (conjoin, disjoin) if value else (disjoin, conjoin)
        match subformula:
            case Proposition(number=number):
                return [
                    *(literal(number, position, value) for position in range(length)),
                    disjoin(()),
                ]
            case Always(of=of) | Eventually(of=of):
                # The last entry stands for an unknown future, so `inner[length]` stays as it is.
                inner, join = forced(of, value), every if isinstance(subformula, Always) else some
                for position in reversed(range(length)):
                    inner[position] = join(inner[position : position + 2])
                return inner
            case Implies(first=first, then=then):
                pairs = zip(forced(first, not value), forced(then, value), strict=True)
                return [some(pair) for pair in pairs]
            case Conjunction(of=operands) | Disjunction(of=operands):
                rows = [forced(operand, value) for operand in operands]
                join = every if isinstance(subformula, Conjunction) else some
                return [join(row[position] for row in rows) for position in positions]
            case _:
                assert_never(subformula)

    return forced(formula, False)


# --- Ground a parameterised temporal claim to a propositional LTL formula.
#
# `all_of(*(self.served(c) for c in Client))` becomes a conjunction with separate atoms per client.


@frozen(slots=True)
class GroundAtom:
    """An atomic proposition, with values for the names in its scope."""

    condition: Expr
    names: Binding


@frozen(slots=True)
class GroundFormula:
    """A propositional formula whose `Proposition`s are indexes into `conditions`."""

    formula: Formula
    conditions: tuple[GroundAtom, ...]

    @property
    def named_values(self) -> tuple[Value, ...]:
        """The values of the names in the scope of each proposition."""
        return tuple(value for condition in self.conditions for _, value in condition.names)


def ground_claim(claim: temporal.Temporal, binding: Binding) -> GroundFormula:
    """Return the propositional formula of `claim` for one binding of its parameters.

    Raises: `EvaluationError` from a comprehension or a helper's arguments.
    """
    conditions: dict[GroundAtom, int] = {}
    formula = _ground_formula(claim.formula, Env({}, dict(binding)), conditions)
    return GroundFormula(formula, tuple(conditions))


def _ground_formula(
    formula: temporal.Formula, env: Env, conditions: dict[GroundAtom, int]
) -> Formula:
    match formula:
        case temporal.StatePredicate(condition=condition):
            atom = GroundAtom(condition, tuple(env.locals.items()))
            return Proposition(conditions.setdefault(atom, len(conditions)))
        case temporal.TemporalOp(quantifier=quantifier, of=of):
            inner = _ground_formula(of, env, conditions)
            return Always(inner) if quantifier is Quantifier.ALL else Eventually(inner)
        case temporal.Implies(first=test) if _decide_branch(test, env) is False:
            return Conjunction(())  # true: an argument is outside its parameter's bounds
        case temporal.Implies(first=first, then=then):
            return Implies(
                _ground_formula(first, env, conditions), _ground_formula(then, env, conditions)
            )
        case temporal.Junction(
            Quantifier.ALL, (temporal.Implies(test, then), temporal.Implies(_, otherwise))
        ) if (is_taken := _decide_branch(test, env)) is not None:
            return _ground_formula(then if is_taken else otherwise, env, conditions)
        case temporal.Junction(Quantifier.ALL, (test, _)) if _decide_branch(test, env) is False:
            return Disjunction(())  # the witness of a premise in a branch that is not taken
        case temporal.Junction(quantifier=quantifier, of=parts):
            return _make_junction(
                quantifier, tuple(_ground_formula(part, env, conditions) for part in parts)
            )
        case temporal.QuantifiedFormula(quantifier=quantifier, generators=generators, of=of):
            envs = comprehension_envs(generators, env)
            return _make_junction(
                quantifier, tuple(_ground_formula(of, inner, conditions) for inner in envs)
            )
        case temporal.FormulaCall(parameters=parameters, arguments=arguments, of=of):
            names = [parameter.name for parameter in parameters]
            inner = env.for_call(
                names, [evaluate(argument, env) for argument in arguments], old=False
            )
            return _ground_formula(of, inner, conditions)
        case _:
            assert_never(formula)


def _decide_branch(test: temporal.Formula, env: Env) -> bool | None:
    """Return the value of a branch test; `None` for another formula."""
    if isinstance(test, temporal.StatePredicate) and test.is_branch_test:
        # A test that raises stays an atom: it may only exceed a limit, which CPython decides.
        with suppress(EvaluationError):
            return evaluate_bool(test.condition, env)
    return None


def _make_junction(quantifier: Quantifier, parts: tuple[Formula, ...]) -> Formula:
    return Conjunction(parts) if quantifier is Quantifier.ALL else Disjunction(parts)


def atom_holds_at(module: Module, atom: GroundAtom, before: State | None, state: State) -> bool:
    """Return whether `atom` holds in `state`, reached by a step from `before`.

    `before` is `None` at an initial or stuttering position.
    Raises: `EvaluationError` where CPython raises.
    """
    fields = named_fields(module, state)
    old = fields if before is None else named_fields(module, before)
    return evaluate_bool(atom.condition, Env(fields, dict(atom.names), old, module=module))


def trace_to_lasso(module: Module, ground: GroundFormula, trace: Trace, loop: int) -> Lasso:
    """Label a trace with the formula's atoms, as a lasso that repeats after step `loop`.

    If `loop` is the last step, the trace stutters forever.
    Requires: every step of the trace completes.
    """
    states = [step.state or () for step in trace.steps]
    pairs: list[tuple[State | None, State]] = [(None, states[0])]
    pairs += pairwise(states)
    if loop == trace.depth:
        pairs.append((None, states[-1]))
    atoms = [*enumerate(ground.conditions)]
    labels = (
        sum(1 << n for n, atom in atoms if atom_holds_at(module, atom, *pair)) for pair in pairs
    )
    # The state after step `loop` recurs as the last one, so the cycle starts one position later.
    return Lasso(tuple(map(Position, labels)), loop + 1)
