"""Implicit type invariants: symbolic integer bounds and totality of maps.

Induction starts from an arbitrary state, so it needs these as lemmas even where they are evident in
every reachable state.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace

from modelcheck.ir import types as ty
from modelcheck.ir.module import Bounds, IntBounds, MapBounds, RecordBounds
from modelcheck.ir.types import INT, IntType, MapType, RecordType, Type
from modelcheck.proofs.one_size.encoding.environment import SymbolicEnv
from modelcheck.proofs.one_size.encoding.expressions import evaluate_int
from modelcheck.proofs.one_size.values import types
from modelcheck.proofs.one_size.values.algebra import Algebra, EncodingError, guarded_alternatives
from modelcheck.proofs.one_size.values.flattening import flatten, key_domain
from modelcheck.proofs.one_size.values.types import Symbolic, SymbolicMap, SymbolicRecord
from modelcheck.proofs.smt.integers import SymbolicInt, concrete, less_or_equal
from modelcheck.proofs.smt.terms import Formula, conj, conj_all, disj, disj_all, implies, neg
from modelcheck.results.proof import TOTALITY_LEMMA_PREFIX


def erase_int_bounds(type_: Type) -> Type:
    """Return `type_` without integer bounds, except on keys, where they define the domain."""
    match type_:
        case IntType():
            return INT
        case MapType(value=value):
            return replace(type_, value=erase_int_bounds(value))
        case RecordType(fields=fields):
            erased = tuple((name, erase_int_bounds(field_type)) for name, field_type in fields)
            return replace(type_, fields=erased)
        case _:
            return type_


def bounds_invariant(
    type_: Type, declared: Bounds | None, value: Symbolic, env: SymbolicEnv
) -> Formula:
    """Encode that the integers in `value` are within `declared`, or else their type's bounds."""
    numbers = env.algebra.numbers
    match type_, value:
        case IntType(low, high), SymbolicInt():
            if isinstance(declared, IntBounds):
                lower = None if declared.low is None else evaluate_int(declared.low, env)
                upper = None if declared.high is None else evaluate_int(declared.high, env)
            else:
                lower = None if low is None else concrete(low)
                upper = None if high is None else concrete(high)
            return conj(
                True if lower is None else less_or_equal(numbers, lower, value),
                True if upper is None else less_or_equal(numbers, value, upper),
            )
        case MapType(value=inner_type), SymbolicMap(entries):
            inner = declared.of if isinstance(declared, MapBounds) else None
            return conj_all(
                disj(neg(present), bounds_invariant(inner_type, inner, item, env))
                for present, item in entries.values()
            )
        case RecordType(fields=fields), SymbolicRecord(parts=parts):
            named = dict(declared.fields) if isinstance(declared, RecordBounds) else {}
            return conj_all(
                bounds_invariant(inner_type, named.get(name), part, env)
                for (name, inner_type), part in zip(fields, parts, strict=True)
            )
        case _:
            if erase_int_bounds(type_) != type_:
                message = "integers elsewhere than in a field, a dict or a record"
                raise EncodingError(message)
            return True


def within_bounds(type_: Type, value: Symbolic, algebra: Algebra) -> Formula:
    """Encode that `value` fits `type_`, which unlike for `flatten` may be infinite."""

    def all_within(of: Type, parts: Iterable[types.Guarded]) -> Formula:
        return conj_all(implies(guard, within_bounds(of, part, algebra)) for guard, part in parts)

    match type_, value:
        case _, types.GuardedUnion():
            return all_within(type_, guarded_alternatives(value))
        case ty.UnionType(kinds), _:
            return disj_all(within_bounds(kind, value, algebra) for kind in kinds)
        case RecordType(name, fields), SymbolicRecord(other, _, parts) if name == other:
            pairs = zip(fields, parts, strict=True)
            return conj_all(within_bounds(of, part, algebra) for (_, of), part in pairs)
        case ty.SetType(element), types.SymbolicSet():
            return all_within(element, algebra.elements(value))
        case MapType(element, item), SymbolicMap(entries):
            rest = all_within(item, entries.values())
        case ty.ListType(element, limit), types.SymbolicList(by_length):
            lengths = ((guard, concrete(length)) for length, (guard, _) in by_length.items())
            rest = all_within(IntType(None, limit), lengths)
        case ty.BagType(element, limit), types.SymbolicBag(counts):
            rest = all_within(IntType(None, limit), ((True, count) for count in counts.values()))
        case RecordType() | MapType() | ty.SetType() | ty.ListType() | ty.BagType(), _:
            return False
        case ty.StrType(is_literal=False), _:
            return isinstance(value, types.SymbolicEnum)
        case _:
            return flatten(type_, value, algebra).fits
    return conj(rest, all_within(element, algebra.elements(value)))


def totality_invariants(
    type_: Type, value: Symbolic, name: str, is_initially_true: Callable[[Formula], bool]
) -> Iterator[tuple[str, Formula]]:
    """Yield, for each level of dicts in a field, the invariant that every key is present.

    If only some keys are at the start, as of a dict of strings, also yield that those are.
    """
    level: list[tuple[Formula, Symbolic]] = [(True, value)]
    while isinstance(type_, MapType):
        maps = [(guard, table) for guard, table in level if isinstance(table, SymbolicMap)]
        all_keys = key_domain(type_.key)
        is_total = conj_all(
            disj(neg(guard), conj_all(table.entries.get(key, (False,))[0] for key in all_keys))
            for guard, table in maps
        )
        if is_total is not True:
            yield f"{TOTALITY_LEMMA_PREFIX}{name}", is_total
        keys = [(guard, has) for guard, table in maps for has, _ in table.entries.values()]
        initial = [disj(neg(guard), has) for guard, has in keys if is_initially_true(has)]
        if 0 < len(initial) < len(keys):
            yield f"{TOTALITY_LEMMA_PREFIX}the initial {name}", conj_all(initial)
        level = [
            table.entries[key] for _, table in maps for key in all_keys if key in table.entries
        ]
        type_, name = type_.value, f"{name}[..]"
