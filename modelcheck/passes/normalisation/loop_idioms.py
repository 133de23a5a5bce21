"""Loop idiom recognition: rewrite accumulating folds as comprehensions.

for r in Receiver: latest[r] = 0         latest' = {r: 0 for r in Receiver}
for r in Receiver: inbox[r] |= {m}       inbox' = {r: inbox[r] | {m} for r in Receiver}
for p in view: sent.add(Ping(p))         sent' = sent | {Ping(p) for p in view}
for m in log: if f(m): out.append(m)     out' = out + [m for m in log if f(m)]
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from modelcheck.ir.expr import (
    Concat,
    Conditional,
    Domain,
    Expr,
    Fold,
    Generator,
    Keys,
    ListComprehension,
    ListLiteral,
    Local,
    Lookup,
    MakeTuple,
    MapComprehension,
    Merge,
    SetBinary,
    SetComprehension,
    SetLiteral,
    SetOp,
    Store,
    TupleItem,
)
from modelcheck.ir.traversal import rewrite
from modelcheck.ir.types import ListType, MapType, SetType, TupleType
from modelcheck.passes.expr_properties import is_nondeterministic, is_trivial, use_count
from modelcheck.passes.simplify import negation

if TYPE_CHECKING:
    from modelcheck.ir.types import Type


def folds_to_comprehensions(fold: Fold) -> tuple[Expr, ...] | None:
    """Return each accumulator's final value, if at least one becomes a comprehension.

    The others become separate folds.  Returns `None` if none does or if they depend on each other.
    Requires: the fold has no `until`, and its initial values are trivial.
    """
    if not isinstance(fold.step, MakeTuple) or (is_nondeterministic(fold) and len(fold.names) > 1):
        return None
    results: list[Expr] = []
    has_comprehension = False
    for index, name in enumerate(fold.names):
        item = fold.step.items[index]
        if any(use_count(item, other) for other in fold.names if other != name):
            return None
        start = fold.initial[index]
        comprehension = _Accumulator(name, start, fold, fold.type.items[index]).as_comprehension(
            item
        )
        has_comprehension = has_comprehension or comprehension is not None
        results.append(comprehension or _project_accumulator(fold, index))
    return tuple(results) if has_comprehension else None


def _project_accumulator(fold: Fold, index: int) -> Expr:
    """Return a fold of only the accumulator at `index`.

    Requires: its step reads no other accumulator.
    """
    step = fold.step.items[index] if isinstance(fold.step, MakeTuple) else fold.step
    type_ = TupleType((fold.type.items[index],))
    projected = replace(
        fold,
        names=(fold.names[index],),
        initial=(fold.initial[index],),
        step=MakeTuple((step,), type_),
        type=type_,
    )
    return TupleItem(projected, 0, type_.items[0], span=fold.span)


@dataclass(frozen=True, slots=True)
class _Accumulator:
    """One accumulator of a fold, with its initial value and type."""

    name: str
    start: Expr
    fold: Fold
    type: Type

    def as_comprehension(self, item: Expr, conditions: tuple[Expr, ...] = ()) -> Expr | None:
        """Return the comprehension equivalent to updating to `item` each iteration, or `None`."""
        accumulator = Local(self.name, self.type)
        match item:
            case Conditional(test, then, otherwise) if not use_count(test, self.name):
                if self._is_accumulator(otherwise):
                    return self.as_comprehension(then, (*conditions, test))
                if self._is_accumulator(then):
                    return self.as_comprehension(otherwise, (*conditions, negation(test)))
                return None
            case Store(operand, key, value) if self._is_accumulator(operand):
                return self._as_map_comprehension(key, value, conditions, accumulator)
            case SetBinary(SetOp.UNION, operand, added) if self._is_accumulator(operand):
                return self._as_set_comprehension(added, conditions)
            case Concat(operand, ListLiteral((added,))) if self._is_accumulator(operand):
                return self._as_list_comprehension(added, conditions)
            case _:
                return None

    def _is_accumulator(self, expr: Expr) -> bool:
        return isinstance(expr, Local) and expr.name == self.name

    def _make_generator(self, conditions: tuple[Expr, ...]) -> Generator:
        targets = self.fold.targets
        return Generator(targets, self.fold.unpack, self.fold.iterable, conditions)

    def _as_map_comprehension(
        self, key: Expr, value: Expr, conditions: tuple[Expr, ...], accumulator: Local
    ) -> Expr | None:
        if (
            not isinstance(self.type, MapType)
            or use_count(key, self.name)
            or not is_trivial(self.start)
        ):
            return None
        iterable = self.fold.iterable
        key_is_loop_variable = isinstance(key, Local) and (key.name,) == self.fold.targets
        if key_is_loop_variable and isinstance(iterable, Domain | Keys):
            # Iterations have distinct keys, so each key still has its value from before the loop.
            value = _redirect_lookups_to_initial(value, accumulator, key, self.start)
        if use_count(value, self.name):
            return None
        new = MapComprehension(
            key, value, (self._make_generator(conditions),), self.type, span=self.fold.span
        )
        is_total = (
            key_is_loop_variable and isinstance(iterable, Domain) and iterable.of == self.type.key
        )
        return new if is_total and not conditions else Merge(self.start, new, self.type)

    def _as_set_comprehension(self, added: Expr, conditions: tuple[Expr, ...]) -> Expr | None:
        if not isinstance(self.type, SetType) or use_count(added, self.name):
            return None
        generators = (self._make_generator(conditions),)
        match added:
            case SetLiteral((element,)):
                new = SetComprehension(element, generators, self.type, span=self.fold.span)
            case _:
                return None
        return SetBinary(SetOp.UNION, self.start, new, self.type, span=self.fold.span)

    def _as_list_comprehension(self, added: Expr, conditions: tuple[Expr, ...]) -> Expr | None:
        if not isinstance(self.type, ListType) or use_count(added, self.name):
            return None
        type_ = ListType(self.type.element)
        new = ListComprehension(
            added, (self._make_generator(conditions),), type_, span=self.fold.span
        )
        return Concat(self.start, new, type_, span=self.fold.span)


def _redirect_lookups_to_initial(value: Expr, accumulator: Local, key: Expr, start: Expr) -> Expr:
    def rule(expr: Expr) -> Expr:
        match expr:
            case Lookup(Local(name), lookup_key) if name == accumulator.name and lookup_key == key:
                return replace(expr, operand=start)
            case _:
                return expr

    return rewrite(value, rule)
