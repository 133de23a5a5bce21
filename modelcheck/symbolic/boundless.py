"""Integers whose bounds follow from unknown constants: they have none, and are to keep them."""

from __future__ import annotations

from dataclasses import replace

from modelcheck.ir.types import INT, IntType, MapType, RecordType, Type
from modelcheck.ir.unknowns import Bounds, IntBounds, MapBounds, RecordBounds
from modelcheck.symbolic.algebra import EncodingError
from modelcheck.symbolic.evaluate import evaluate_int
from modelcheck.symbolic.numbers import SymbolicInt, at_most, concrete
from modelcheck.symbolic.scope import SymbolicEnv
from modelcheck.symbolic.terms import Formula, conj, conj_all, disj, neg
from modelcheck.symbolic.values import Struct, Symbolic, SymbolicMap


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
