"""Interval analysis with widening: bounds of integers and collection sizes.

    latest[r] + 1   :  int   becomes   1..4
    items + [m]     :  list  becomes   at most one longer

The analysis is flow-insensitive and over-approximates: the inferred type contains every value
that the expression can take.  A local that keeps growing in a loop is widened to unbounded.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from functools import reduce
from typing import Final, TypeAlias, assert_never

from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.bit_width import cardinality
from modelcheck.ir.expr import Expr
from modelcheck.ir.stmt import Stmt
from modelcheck.ir.type_relations import (
    add_bounds,
    element_type,
    interval_join,
    max_bound,
    max_size,
    narrow_union,
    target_types,
    type_of_value,
    union_members,
    widen,
)
from modelcheck.ir.types import Type
from modelcheck.ir.writes import direct_writes

BoundsEnv: TypeAlias = Mapping[str, Type]
"""The bounded type of each local."""

_Memo: TypeAlias = dict[tuple[object, ...], Type]
"""The result of each call within one query, which is otherwise exponential in the call depth."""

_WIDENING_THRESHOLD: Final = 4
"""The number of fixpoint iterations after which growing bounds are dropped."""


def infer_bounds(expr: Expr, env: BoundsEnv) -> Type:
    """Return a type that contains every value of `expr`, given the bounds of locals."""
    return _RangeEvaluator(env, {}).infer(expr)


def infer_local_bounds(function: st.Function, parameters: BoundsEnv) -> dict[str, Type]:
    """Return the bounds of every local and parameter, by fixpoint iteration."""
    return _local_bounds(function, parameters, {})


def _local_bounds(function: st.Function, parameters: BoundsEnv, memo: _Memo) -> dict[str, Type]:
    env: dict[str, Type] = dict(parameters)
    for iteration in range(_WIDENING_THRESHOLD * 2):
        before = dict(env)
        _propagate_bounds(function.body, env, memo)
        if env == before:
            return env
        if iteration >= _WIDENING_THRESHOLD:
            env = {
                name: widen(before[name], type_) if name in before else type_
                for name, type_ in env.items()
            }
    return env


def infer_result_bounds(function: st.Function, parameters: BoundsEnv) -> Type:
    """Return a type that contains every value that the function can return."""
    return _result_bounds(function, parameters, {})


def _result_bounds(function: st.Function, parameters: BoundsEnv, memo: _Memo) -> Type:
    key = id(function), *parameters.values()
    if key not in memo:
        env = _local_bounds(function, parameters, memo)
        memo[key] = _return_value_bounds(function.body, env, memo)
    return memo[key]


class _RangeEvaluator:
    """Abstract evaluation of expressions over intervals."""

    def __init__(self, env: BoundsEnv, memo: _Memo) -> None:
        self.memo = memo
        self.env = env

    def infer(self, expr: Expr) -> Type:  # noqa: PLR0915  # one case per node
        """Return a type that contains every value of `expr`."""
        match expr:
            case ex.Literal(value=value, type=type_) | ex.Constant(value=value, type=type_):
                return type_of_value(value, type_)
            case ex.FieldRead(type=type_):
                return type_
            case ex.Local(name=name, type=type_):
                return self.env.get(name, type_)
            case ex.Arith():
                return self._arith_bounds(expr)
            case ex.Negate(operand=operand):
                inner = _as_int_type(self.infer(operand))
                return ty.IntType(_negate_bound(inner.high), _negate_bound(inner.low))
            case ex.Size(operand=operand) | ex.Total(operand=operand):
                return ty.IntType(0, self.max_element_count(operand))
            case ex.CountOf(operand=operand):
                container = self.infer(operand)
                if isinstance(container, ty.BagType):
                    return ty.IntType(0, container.max_count)
                return ty.IntType(0, max_size(container))
            case ex.IndexOf(operand=operand):
                max_length = max_size(self.infer(operand))
                return ty.IntType(0, None if max_length is None else max(0, max_length - 1))
            case ex.Sum(operand=operand):
                return self._sum_bounds(operand)
            case ex.Conditional(then=left, otherwise=right) | ex.Merge(left=left, right=right):
                return interval_join(self.infer(left), self.infer(right))
            case (
                ex.MinMax(operand=operand, default=default)
                | ex.UniqueElement(operand=operand, default=default)
            ):
                element = element_type(self.infer(operand))
                return element if default is None else interval_join(element, self.infer(default))
            case ex.OneOf(options=operand) | ex.Index(operand=operand):
                return element_type(self.infer(operand))
            case ex.Narrow(operand=operand, type=type_):
                return narrow_union(self.infer(operand), type_)
            case ex.Attribute(operand=operand, name=name):
                return _attribute_bounds(self.infer(operand), name)
            case ex.MakeRecord(values=values, type=record):
                pairs = zip(record.fields, values, strict=True)
                fields = tuple((name, self.infer(value)) for (name, _), value in pairs)
                return replace(record, fields=fields)
            case ex.Lookup(operand=operand):
                return _as_map_type(self.infer(operand)).value
            case ex.GetOr(operand=operand, default=default):
                return interval_join(_as_map_type(self.infer(operand)).value, self.infer(default))
            case ex.Call(function=function, arguments=arguments):
                pairs = zip(function.parameters, arguments, strict=True)
                types = {parameter.name: self.infer(argument) for parameter, argument in pairs}
                return _result_bounds(function, types, self.memo)
            case ex.Let(name=name, value=value, body=body):
                return _RangeEvaluator({**self.env, name: self.infer(value)}, self.memo).infer(body)
            case ex.MakeTuple(items=items):
                return ty.TupleType(tuple(map(self.infer, items)))
            case ex.TupleItem(operand=operand, index=index):
                container = self.infer(operand)
                return container.items[index] if isinstance(container, ty.TupleType) else ty.NEVER
            # Collections
            case ex.SetBinary(op=op, left=left, right=right, type=type_):
                first, second = self.infer(left), self.infer(right)
                if op in {ex.SetOp.INTERSECTION, ex.SetOp.DIFFERENCE}:
                    return first
                return ty.SetType(
                    interval_join(element_type(first), element_type(second)), frozen=type_.frozen
                )
            case ex.Concat(left=left, right=right):
                first, second = _as_list_type(self.infer(left)), _as_list_type(self.infer(right))
                length = add_bounds(first.max_length, second.max_length)
                return ty.ListType(interval_join(first.element, second.element), length)
            case ex.BagBinary(op=op, left=left, right=right):
                joined = interval_join(self.infer(left), self.infer(right))
                if op in {ex.BagOp.SUM, ex.BagOp.UPDATE} and isinstance(joined, ty.BagType):
                    first, second = _as_bag_type(self.infer(left)), _as_bag_type(self.infer(right))
                    return ty.BagType(joined.element, add_bounds(first.max_count, second.max_count))
                return joined
            case ex.SetLiteral(elements=items, type=type_):
                return ty.SetType(self._join_bounds(items), frozen=type_.frozen)
            case ex.ListLiteral(elements=items):
                return ty.ListType(self._join_bounds(items), len(items))
            case ex.MapLiteral(items=items, type=type_):
                key = self._join_bounds(key for key, _ in items)
                item = self._join_bounds(item for _, item in items)
                return ty.MapType(key, item, frozen=type_.frozen)
            case ex.SetComprehension(element=element, generators=generators, type=type_):
                return ty.SetType(
                    self.bind_generators(generators).infer(element), frozen=type_.frozen
                )
            case ex.ListComprehension(element=element, generators=generators, type=type_):
                inner = self.bind_generators(generators).infer(element)
                if isinstance(type_, ty.IterableType):
                    return ty.IterableType(inner, ordered=type_.ordered)
                return ty.ListType(inner, self._max_iterations(generators))
            case ex.MapComprehension(key=key, value=value, generators=generators, type=type_):
                inside = self.bind_generators(generators)
                return ty.MapType(inside.infer(key), inside.infer(value), frozen=type_.frozen)
            case ex.Store(operand=operand, key=key, value=value):
                return _store_bounds(self.infer(operand), self.infer(key), self.infer(value))
            case ex.Removed(operand=operand) | ex.Slice(operand=operand):
                return self.infer(operand)
            case ex.Sorted(operand=operand) | ex.Convert(operand=operand):
                return self._conversion_bounds(operand, expr.type)
            case ex.Reversed(operand=operand):
                return ty.IterableType(element_type(self.infer(operand)), ordered=True)
            case ex.Keys(operand=operand):
                return ty.IterableType(element_type(self.infer(operand)), ordered=False)
            case ex.MapValues(operand=operand):
                return ty.IterableType(_as_map_type(self.infer(operand)).value, ordered=False)
            case ex.Items(operand=operand):
                mapping = _as_map_type(self.infer(operand))
                return ty.IterableType(ty.TupleType((mapping.key, mapping.value)), ordered=False)
            case ex.Range(start=start, stop=stop, step=step):
                bounds = (_as_int_type(self.infer(part)) for part in (start, stop, step))
                return ty.IterableType(_range_element_bounds(*bounds), ordered=True)
            case ex.Subsets(operand=operand):
                return ty.ListType(ty.SetType(element_type(self.infer(operand)), frozen=True))
            # Nodes whose static type cannot be refined
            case (
                ex.Not()
                | ex.And()
                | ex.Or()
                | ex.Compare()
                | ex.Membership()
                | ex.IsInstance()
                | ex.Quantified()
            ):
                return expr.type
            case ex.CoverageProbe() | ex.Domain() | ex.Fold() | ex.Happened() | ex.Possible():
                return expr.type
            case _:
                assert_never(expr)

    def _arith_bounds(self, expr: ex.Arith) -> Type:
        left, right = _as_int_type(self.infer(expr.left)), _as_int_type(self.infer(expr.right))
        match expr.op:
            case ex.ArithOp.ADD:
                return ty.IntType(
                    add_bounds(left.low, right.low), add_bounds(left.high, right.high)
                )
            case ex.ArithOp.SUB:
                low = add_bounds(left.low, _negate_bound(right.high))
                return ty.IntType(low, add_bounds(left.high, _negate_bound(right.low)))
            case ex.ArithOp.MUL:
                return _endpoint_hull(left, right, lambda a, b: a * b)
            case ex.ArithOp.FLOORDIV if right.low is not None and right.low > 0 and right.high != 0:
                # The bounds of an empty range, such as `range(1, 1)`, are 1 and 0.
                return _endpoint_hull(left, right, lambda a, b: a // b)
            case ex.ArithOp.MOD if right.low is not None and right.low > 0:
                return ty.IntType(0, None if right.high is None else right.high - 1)
            case _:
                return ty.INT

    def _sum_bounds(self, operand: Expr) -> Type:
        element = _as_int_type(element_type(self.infer(operand)))
        iterations = self.max_element_count(operand)
        if iterations is None or element.low is None or element.high is None:
            low = 0 if element.low is not None and element.low >= 0 else None
            return ty.IntType(low, None)
        return ty.IntType(min(0, element.low * iterations), max(0, element.high * iterations))

    def _join_bounds(self, items: Iterable[Expr]) -> Type:
        return reduce(interval_join, map(self.infer, items), ty.NEVER)

    def bind_generators(self, generators: tuple[ex.Generator, ...]) -> _RangeEvaluator:
        env = dict(self.env)
        for generator in generators:
            element = element_type(_RangeEvaluator(env, self.memo).infer(generator.iterable))
            env.update(target_types(generator.targets, element, unpack=generator.unpack))
        return _RangeEvaluator(env, self.memo)

    def _max_iterations(self, generators: tuple[ex.Generator, ...]) -> int | None:
        scope, iterations = self, 1
        for generator in generators:
            if (count := scope.max_element_count(generator.iterable)) is None:
                return None
            scope, iterations = scope.bind_generators((generator,)), iterations * count
        return iterations

    def max_element_count(self, expr: Expr) -> int | None:
        """Return an upper bound on the number of elements of an iterable; `None` if unknown."""
        match expr:
            case ex.Domain(of=of):
                return cardinality(of)
            case (
                ex.Keys(operand=operand) | ex.MapValues(operand=operand) | ex.Items(operand=operand)
            ):
                return max_size(self.infer(operand))
            case ex.Reversed(operand=operand):
                return self.max_element_count(operand)
            case ex.ListComprehension(generators=generators):
                return self._max_iterations(generators)
            case ex.Range():
                bounds = _as_int_type(element_type(self.infer(expr)))
                if bounds.low is None or bounds.high is None:
                    return None
                return max(0, bounds.high - bounds.low + 1)
            case _:
                return max_size(self.infer(expr))

    def _conversion_bounds(self, operand: Expr, type_: Type) -> Type:
        container = self.infer(operand)
        match type_:
            case ty.SetType():
                return ty.SetType(element_type(container), frozen=type_.frozen)
            case ty.ListType():
                return ty.ListType(element_type(container), self.max_element_count(operand))
            case ty.MapType() if isinstance(container, ty.MapType):
                return ty.MapType(container.key, container.value, frozen=type_.frozen)
            case ty.BagType() if isinstance(container, ty.BagType):
                return container
            case ty.BagType():
                return ty.BagType(element_type(container), self.max_element_count(operand))
            case _:
                return container


def _store_bounds(container: Type, key: Type, value: Type) -> Type:
    match container:
        case ty.MapType(keys, items):
            wider = interval_join(keys, key)
            return ty.MapType(wider, interval_join(items, value), frozen=container.frozen)
        case ty.ListType(element, max_length):
            return ty.ListType(interval_join(element, value), max_length)
        case ty.BagType(element, count):
            return ty.BagType(
                interval_join(element, key), max_bound(count, _as_int_type(value).high)
            )
        case _:
            return container


def _attribute_bounds(container: Type, name: str) -> Type:
    joined: Type = ty.NEVER
    for option in union_members(container):
        if isinstance(option, ty.RecordType):
            joined = interval_join(joined, option.field_type(name) or ty.NEVER)
    return joined


def _as_int_type(type_: Type) -> ty.IntType:
    return type_ if isinstance(type_, ty.IntType) else ty.INT


def _as_list_type(type_: Type) -> ty.ListType:
    return type_ if isinstance(type_, ty.ListType) else ty.ListType(element_type(type_))


def _as_map_type(type_: Type) -> ty.MapType:
    return type_ if isinstance(type_, ty.MapType) else ty.MapType(ty.NEVER, ty.NEVER)


def _as_bag_type(type_: Type) -> ty.BagType:
    return type_ if isinstance(type_, ty.BagType) else ty.BagType(element_type(type_))


def _negate_bound(bound: int | None) -> int | None:
    return None if bound is None else -bound


def _endpoint_hull(
    left: ty.IntType, right: ty.IntType, operation: Callable[[int, int], int]
) -> ty.IntType:
    bounds = (left.low, left.high, right.low, right.high)
    if any(bound is None for bound in bounds):
        return ty.INT
    a, b, c, d = (bound or 0 for bound in bounds)
    corners = [operation(x, y) for x in (a, b) for y in (c, d)]
    return ty.IntType(min(corners), max(corners))


def _range_element_bounds(start: ty.IntType, stop: ty.IntType, step: ty.IntType) -> ty.IntType:
    if step.low is not None and step.low > 0:
        return ty.IntType(start.low, None if stop.high is None else stop.high - 1)
    if step.high is not None and step.high < 0:
        return ty.IntType(None if stop.low is None else stop.low + 1, start.high)
    return ty.INT


def _propagate_bounds(body: tuple[Stmt, ...], env: dict[str, Type], memo: _Memo) -> None:
    for statement in body:
        match statement:
            case st.If(then=then, otherwise=otherwise):
                _propagate_bounds(then, env, memo)
                _propagate_bounds(otherwise, env, memo)
            case st.For(targets=targets, unpack=unpack, iterable=iterable, body=inner):
                element = element_type(_RangeEvaluator(env, memo).infer(iterable))
                for name, type_ in target_types(targets, element, unpack=unpack).items():
                    env[name] = interval_join(env.get(name, ty.NEVER), type_)
                _propagate_bounds(inner, env, memo)
            case _:
                for write in direct_writes(statement):
                    _join_store(write.place, write.value, env, memo)


def _join_store(place: st.Place, value: Expr, env: dict[str, Type], memo: _Memo) -> None:
    if isinstance(place, st.LocalPlace):
        bounds = _RangeEvaluator(env, memo).infer(value)
        env[place.name] = interval_join(env.get(place.name, ty.NEVER), bounds)
    elif isinstance(place, st.KeyPlace):
        _join_item_store(place, _RangeEvaluator(env, memo).infer(value), env, memo)


def _join_item_store(place: st.KeyPlace, value: Type, env: dict[str, Type], memo: _Memo) -> None:
    """Join the key and value of a possibly nested item assignment into the local's type."""
    path: list[st.KeyPlace] = [place]
    while isinstance(path[-1].base, st.KeyPlace):
        path.append(path[-1].base)
    root = path[-1].base
    if not isinstance(root, st.LocalPlace):
        return

    def join_at_path(type_: Type, steps: list[st.KeyPlace]) -> Type:
        if not steps:
            return interval_join(type_, value)
        match type_:
            case ty.MapType(key=key, value=item):
                wider = interval_join(key, _RangeEvaluator(env, memo).infer(steps[-1].key))
                return ty.MapType(wider, join_at_path(item, steps[:-1]), frozen=type_.frozen)
            case ty.ListType(element=element):
                return ty.ListType(join_at_path(element, steps[:-1]), type_.max_length)
            case ty.BagType(element=element, max_count=count):
                wider = interval_join(element, _RangeEvaluator(env, memo).infer(steps[-1].key))
                return ty.BagType(wider, max_bound(count, _as_int_type(value).high))
            case _:
                return type_

    env[root.name] = join_at_path(env.get(root.name, root.type), path)


def _return_value_bounds(body: tuple[Stmt, ...], env: BoundsEnv, memo: _Memo) -> Type:
    joined: Type = ty.NEVER
    for statement in body:
        match statement:
            case st.Return(value=value) if value is not None:
                joined = interval_join(joined, _RangeEvaluator(env, memo).infer(value))
            case st.If(then=then, otherwise=otherwise):
                branches = (
                    _return_value_bounds(then, env, memo),
                    _return_value_bounds(otherwise, env, memo),
                )
                joined = interval_join(joined, interval_join(*branches))
            case st.For(body=inner):
                joined = interval_join(joined, _return_value_bounds(inner, env, memo))
            case _:
                pass
    return joined
