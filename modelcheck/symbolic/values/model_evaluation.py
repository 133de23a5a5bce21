"""Evaluate symbolic values in a z3 model."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from modelcheck.ir.values import BagValue, MapValue, Record, Value
from modelcheck.symbolic.smt.integers import SymbolicInt
from modelcheck.symbolic.smt.terms import Formula, Term
from modelcheck.symbolic.values.algebra import Algebra, EncodingError
from modelcheck.symbolic.values.types import (
    Counts,
    GuardedUnion,
    Nothing,
    Struct,
    Symbolic,
    SymbolicEnum,
    SymbolicList,
    SymbolicMap,
    SymbolicSet,
    Truth,
    kind,
)


@dataclass(frozen=True, slots=True, eq=False)
class ModelEvaluator:
    """Evaluates symbolic values, given functions that read formulas and integers from a model."""

    algebra: Algebra
    truth: Callable[[Formula], bool]
    figure: Callable[[Term], int]

    def value(self, value: Symbolic) -> Value:
        """Return the concrete value in the model.

        Raises: `EncodingError` for a value that no field or choice can hold.
        """
        match value:
            case Truth(formula):
                return self.truth(formula)
            case SymbolicInt():
                return self.figure(value.term) if value.known is None else value.known
            case SymbolicEnum(name, index):
                position = self.value(index)
                return self.algebra.atoms[name][position if isinstance(position, int) else 0]
            case Nothing():
                return None
            case Struct(name, names, parts):
                return Record(name, names, tuple(map(self.value, parts)))
            case GuardedUnion(options):
                return next(self.value(each) for guard, each in options if self.truth(guard))
            case SymbolicSet(contents):
                return frozenset(key for key, present in contents.items() if self.truth(present))
            case SymbolicMap(contents):
                entries = [
                    (key, each) for key, (present, each) in contents.items() if self.truth(present)
                ]
                return MapValue([(key, self.value(each)) for key, each in entries])
            case SymbolicList(contents):
                items = next(
                    items for has_length, items in contents.values() if self.truth(has_length)
                )
                return tuple(map(self.value, items))
            case Counts(contents):
                counts = [(key, self.value(each)) for key, each in contents.items()]
                return BagValue([(key, n) for key, n in counts if isinstance(n, int)])
            case _:
                message = f"the value of {kind(value)[0]}"
                raise EncodingError(message)
