"""Replace the monotonic parameter of a temporal claim by a prophecy variable in the state.

    def decides(self, r: Round):     ->     def decides(self):
        return claim(r)                         return implies(eventually(fixed), claim(self.<r>))

The variable is shifted with the state.  The claim cannot distinguish two congruent values that are
more than a margin below, or above, every stored value.  So a value far below is clamped, and one
far above stands for all greater ones until the state comes near it and a step fixes it.

Source: Abadi and Lamport, "The existence of refinement mappings", 1991.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import fields, is_dataclass, replace
from typing import Final, assert_never, cast, get_args

from modelcheck.ir import expr as ex
from modelcheck.ir import temporal
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Field, Module, TrackedParameter, Typed
from modelcheck.ir.monotonic import monotonic_sorts, sorts_in
from modelcheck.ir.stmt import For
from modelcheck.ir.traversal import free_names, free_variables
from modelcheck.ir.types import BOOL, INT, Type

TRACKED_VALUE: Final = Field("modelcheck_parameter", INT)
IS_FIXED: Final = Field("modelcheck_parameter_is_fixed", BOOL)

_ADDITIVE: Final = frozenset({ex.ArithOp.ADD, ex.ArithOp.SUB})


class Untrackable(Exception):  # control flow, not an error
    """The claim may distinguish values at any distance from the stored ones."""


def monotonic_positions(claim: temporal.Temporal) -> list[int]:
    """Return the positions of the claim's parameters that range over a monotonic sort."""
    return [n for n, parameter in enumerate(claim.parameters) if sorts_in(parameter.type)]


def track_parameter(module: Module, claim: temporal.Temporal, value: int | None = None) -> Typed:
    """Return the spec with `claim` as its only temporal claim, for `value` or for all values.

    The variable exists only after `normalise_shifts`.  Raises: `Untrackable`.
    """
    positions = monotonic_positions(claim)
    if len(positions) > 1:
        raise Untrackable
    parameter = claim.parameters[positions[0]]
    (sort,) = sorts_in(parameter.type)
    if sort not in monotonic_sorts(module):
        raise Untrackable
    reach = _reach(claim.formula, module)
    tracked = TrackedParameter(sort, positions[0], reach + -reach % sort.period, value)
    read = ex.FieldRead(TRACKED_VALUE.name, False, INT)
    premise = temporal.TemporalOp(
        ex.Quantifier.ANY, temporal.StatePredicate(ex.FieldRead(IS_FIXED.name, False, BOOL))
    )
    claim = replace(
        claim,
        parameters=tuple(other for other in claim.parameters if other is not parameter),
        formula=temporal.Implies(premise, _substitute(claim.formula, {parameter.name: read})),
    )
    return Typed(replace(module, temporal=(claim,), refinements=(), tracked=tracked))


def _substitute(formula: temporal.Formula, values: Mapping[str, Expr]) -> temporal.Formula:
    """Bind these names in each atomic proposition, because only those may read the state."""
    match formula:
        case temporal.StatePredicate(condition):
            return temporal.StatePredicate(_bind(condition, values))
        case temporal.TemporalOp(of=of):
            return replace(formula, of=_substitute(of, values))
        case temporal.Implies(first, then):
            return temporal.Implies(_substitute(first, values), _substitute(then, values))
        case temporal.Junction(of=parts):
            return replace(formula, of=tuple(_substitute(part, values) for part in parts))
        case temporal.QuantifiedFormula(generators=generators, of=of):
            free = {name.name for generator in generators for name in free_variables(generator)}
            if not values.keys().isdisjoint(
                free.union(*(generator.targets for generator in generators))
            ):
                raise Untrackable
            return replace(formula, of=_substitute(of, values))
        case temporal.FormulaCall(name, parameters, arguments, of):
            pairs = list(zip(parameters, arguments, strict=True))
            inner = {
                p.name: bound
                for p, argument in pairs
                if (bound := _bind(argument, values)) is not argument
            }
            if any(list(free_variables(value)) for value in inner.values()):
                raise Untrackable
            kept = [(p, argument) for p, argument in pairs if p.name not in inner]
            return temporal.FormulaCall(
                name,
                tuple(p for p, _ in kept),
                tuple(argument for _, argument in kept),
                _substitute(of, inner),
            )
        case _:
            assert_never(formula)


def _bind(expr: Expr, values: Mapping[str, Expr]) -> Expr:
    for name in sorted(values.keys() & free_names(expr)):
        expr = ex.Let(name, values[name], expr, expr.type, span=expr.span)
    return expr


def _reach(node: object, module: Module) -> int:
    """Return the sum of the constants that the code may add to values before it compares them."""
    match node:
        case ex.Compare(_, ex.Arith(ex.ArithOp.SUB, a, b), limit) | ex.Compare(
            _, limit, ex.Arith(ex.ArithOp.SUB, a, b)
        ) if (size := _magnitude(limit)) is not None:
            return size + _reach((a, b), module) + (_magnitude(a) or 0) + (_magnitude(b) or 0)
        case ex.Arith(op, left, right) if op in _ADDITIVE and not _is_count(node):
            size = _magnitude(right) if _magnitude(left) is None else _magnitude(left)
            if size is None:
                raise Untrackable
            return size + _reach((left, right), module)
        case ex.Range(start, stop) if not (_is_count(start) and _is_count(stop)):
            raise Untrackable
        case ex.Happened(action=name) | ex.Possible(action=name) if name is not None:
            domains = tuple(
                parameter.domain for parameter in module.action(name).function.parameters
            )
            return _reach((node.arguments, domains), module)
        case tuple():
            return sum(_reach(item, module) for item in cast("tuple[object, ...]", node))
        case _ if is_dataclass(node) and not isinstance(node, get_args(Type)):
            total = sum(_reach(getattr(node, field.name), module) for field in fields(node))
            if total and isinstance(node, For):  # each iteration may add again
                raise Untrackable
            return total
        case _:
            return 0


def _magnitude(expr: Expr) -> int | None:
    match expr:
        case ex.Literal(value=int() as value) | ex.Constant(value=int() as value):
            return abs(value)
        case ex.Negate(operand):
            return _magnitude(operand)
        case _:
            return None


def _is_count(expr: Expr) -> bool:
    """Return whether an integer is evidently neither a monotonic value nor a difference of two."""
    if isinstance(expr, ex.Arith):
        return expr.op not in _ADDITIVE or (_is_count(expr.left) and _is_count(expr.right))
    return isinstance(expr, ex.Size | ex.Total | ex.Sum | ex.CountOf | ex.Literal | ex.Constant)
