"""Evaluate symbolic values in a z3 model."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from modelcheck.ir.values import BagValue, MapValue, Record, Value
from modelcheck.symbolic.smt.integers import SymbolicInt
from modelcheck.symbolic.smt.terms import Formula, Term
from modelcheck.symbolic.values.algebra import Algebra, EncodingError
from modelcheck.symbolic.values.types import (
    GuardedUnion,
    Symbolic,
    SymbolicBag,
    SymbolicBool,
    SymbolicEnum,
    SymbolicList,
    SymbolicMap,
    SymbolicNone,
    SymbolicRecord,
    SymbolicSet,
    type_tag,
)


@dataclass(frozen=True, slots=True, eq=False)
class ModelEvaluator:
    """Evaluates symbolic values, given functions that read formulas and integers from a model."""

    algebra: Algebra
    read_bool: Callable[[Formula], bool]
    read_int: Callable[[Term], int]

    def evaluate(self, value: Symbolic) -> Value:
        """Return the concrete value in the model.

        Raises: `EncodingError` for a value that no field or choice can hold.
        """
        match value:
            case SymbolicBool(formula):
                return self.read_bool(formula)
            case SymbolicInt():
                return (
                    self.read_int(value.term)
                    if value.concrete_value is None
                    else value.concrete_value
                )
            case SymbolicEnum(_, index):
                position = self.evaluate(index)
                return self.algebra.members(value)[position if isinstance(position, int) else 0]
            case SymbolicNone():
                return None
            case SymbolicRecord(name, names, parts):
                return Record(name, names, tuple(map(self.evaluate, parts)))
            case GuardedUnion(options):
                return next(self.evaluate(each) for guard, each in options if self.read_bool(guard))
            case SymbolicSet(contents):
                return frozenset(
                    key for key, present in contents.items() if self.read_bool(present)
                )
            case SymbolicMap(contents):
                entries = [
                    (key, each)
                    for key, (present, each) in contents.items()
                    if self.read_bool(present)
                ]
                return MapValue([(key, self.evaluate(each)) for key, each in entries])
            case SymbolicList(contents):
                items = next(
                    items for has_length, items in contents.values() if self.read_bool(has_length)
                )
                return tuple(map(self.evaluate, items))
            case SymbolicBag(contents):
                counts = [(key, self.evaluate(each)) for key, each in contents.items()]
                return BagValue([(key, n) for key, n in counts if isinstance(n, int)])
            case _:
                message = f"the value of {type_tag(value)[0]}"
                raise EncodingError(message)
