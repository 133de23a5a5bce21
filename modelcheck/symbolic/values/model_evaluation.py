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
    """How formulas and numbers are read off a model."""

    algebra: Algebra
    truth: Callable[[Formula], bool]
    figure: Callable[[Term], int]

    def value(self, value: Symbolic) -> Value:
        """Give what the value is in the model.

        Raises: `EncodingError` for what no field or choice is.
        """
        match value:
            case Truth(formula):
                return self.truth(formula)
            case SymbolicInt():
                return self.figure(value.term) if value.known is None else value.known
            case SymbolicEnum(name, index):
                at = self.value(index)
                return self.algebra.atoms[name][at if isinstance(at, int) else 0]
            case Nothing():
                return None
            case Struct(name, names, parts):
                return Record(name, names, tuple(map(self.value, parts)))
            case GuardedUnion(options):
                return next(self.value(each) for guard, each in options if self.truth(guard))
            case SymbolicSet(of):
                return frozenset(key for key, there in of.items() if self.truth(there))
            case SymbolicMap(of):
                found = [(key, each) for key, (there, each) in of.items() if self.truth(there)]
                return MapValue([(key, self.value(each)) for key, each in found])
            case SymbolicList(of):
                items = next(items for is_it, items in of.values() if self.truth(is_it))
                return tuple(map(self.value, items))
            case Counts(of):
                counts = [(key, self.value(each)) for key, each in of.items()]
                return BagValue([(key, n) for key, n in counts if isinstance(n, int)])
            case _:
                message = f"the value of {kind(value)[0]}"
                raise EncodingError(message)
