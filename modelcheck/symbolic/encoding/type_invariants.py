"""Implicit type invariants: symbolic integer bounds and totality of maps.

In a state of a run such a dict is whole; to an induction, which begins in any state, nobody
has said so.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from modelcheck.ir.symbolic_parameters import Bounds, IntBounds, MapBounds, RecordBounds
from modelcheck.ir.types import INT, IntType, MapType, RecordType, Type
from modelcheck.semantics.results.proof import TOTALITY_LEMMA_PREFIX
from modelcheck.symbolic.encoding.environment import SymbolicEnv
from modelcheck.symbolic.encoding.expressions import evaluate_int
from modelcheck.symbolic.smt.integers import SymbolicInt, at_most, concrete
from modelcheck.symbolic.smt.terms import Formula, conj, conj_all, disj, neg
from modelcheck.symbolic.values.algebra import EncodingError
from modelcheck.symbolic.values.flattening import keys
from modelcheck.symbolic.values.types import Struct, Symbolic, SymbolicMap


def erase_int_bounds(type_: Type) -> Type:
    """Give the type of a field without the bounds of the integers in it.

    Those of keys stay: they say which keys there are.
    """
    match type_:
        case IntType():
            return INT
        case MapType(value=value):
            return replace(type_, value=erase_int_bounds(value))
        case RecordType(fields=fields):
            return replace(type_, fields=tuple((name, erase_int_bounds(of)) for name, of in fields))
        case _:
            return type_


def bounds_invariant(
    type_: Type, written: Bounds | None, value: Symbolic, scope: SymbolicEnv
) -> Formula:
    """Give that the integers in a value keep their bounds: those written, else the type's."""
    numbers = scope.algebra.numbers
    match type_, value:
        case IntType(low, high), SymbolicInt():
            if isinstance(written, IntBounds):
                least = None if written.low is None else evaluate_int(written.low, scope)
                most = None if written.high is None else evaluate_int(written.high, scope)
            else:
                least = None if low is None else concrete(low)
                most = None if high is None else concrete(high)
            return conj(
                True if least is None else at_most(numbers, least, value),
                True if most is None else at_most(numbers, value, most),
            )
        case MapType(value=of), SymbolicMap(entries):
            inner = written.of if isinstance(written, MapBounds) else None
            return conj_all(
                disj(neg(there), bounds_invariant(of, inner, each, scope))
                for there, each in entries.values()
            )
        case RecordType(fields=fields), Struct(parts=parts):
            named = dict(written.fields) if isinstance(written, RecordBounds) else {}
            return conj_all(
                bounds_invariant(of, named.get(name), part, scope)
                for (name, of), part in zip(fields, parts, strict=True)
            )
        case _:
            if _has_integers(type_):
                message = "integers elsewhere than in a field, a dict or a record"
                raise EncodingError(message)
            return True


def _has_integers(type_: Type) -> bool:
    return erase_int_bounds(type_) != type_


def totality_invariants(type_: Type, value: Symbolic, name: str) -> Iterator[tuple[str, Formula]]:
    """Give, for each level of dicts in a field, that all of them have every key."""
    level: list[tuple[Formula, Symbolic]] = [(True, value)]
    while isinstance(type_, MapType):
        tables = [(guard, each) for guard, each in level if isinstance(each, SymbolicMap)]
        every = keys(type_.key)
        whole = conj_all(
            disj(
                neg(guard),
                conj_all(table.of[key][0] if key in table.of else False for key in every),
            )
            for guard, table in tables
        )
        if whole is not True:
            yield f"{TOTALITY_LEMMA_PREFIX}{name}", whole
        level = [table.of[key] for _, table in tables for key in every if key in table.of]
        type_, name = type_.value, f"{name}[..]"
