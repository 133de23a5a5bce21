"""Constructors of the IR fragments that desugarings share, and static properties of iterables.

Generated variables have a space in their names, so they cannot capture a user's.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from modelcheck.compiler.lowering.core.context import LoweringError
from modelcheck.compiler.lowering.core.effects import IDENTITY
from modelcheck.compiler.lowering.core.type_errors import format_type
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.iteration_order import has_defined_order
from modelcheck.ir.stmt import Stmt
from modelcheck.ir.type_relations import assignable_join, element_type, erase_bounds, union_members
from modelcheck.ir.types import Type
from modelcheck.ir.values import MapValue
from modelcheck.loader.errors.typing import TypeMismatch
from modelcheck.passes.expr_properties import is_total
from modelcheck.source.span import Span


def integer(value: int, span: Span) -> ex.Literal:
    return ex.Literal(value, ty.IntType(value, value), span=span)


def none(span: Span) -> ex.Literal:
    return ex.Literal(None, ty.NONE, span=span)


def singleton(value: Expr) -> ex.ListLiteral:
    """Build `[value]`."""
    return ex.ListLiteral((value,), ty.ListType(value.type), span=value.span)


def literal_int(expr: Expr) -> int | None:
    """Return the value of an integer literal.  A named constant is none: it may be symbolic."""
    return expr.value if isinstance(expr, ex.Literal) and type(expr.value) is int else None


def as_int(expr: Expr) -> Expr:
    """Convert a `bool` to 0 or 1; return anything else unchanged."""
    if not isinstance(expr.type, ty.BoolType):
        return expr
    span = expr.span
    return ex.Conditional(expr, integer(1, span), integer(0, span), ty.IntType(0, 1), span=span)


def arith(left: Expr, op: str, right: Expr | int) -> Expr:
    """Build `left op right`, where `op` is spelled as in Python."""
    other = integer(right, left.span) if isinstance(right, int) else right
    return ex.Arith(ex.ArithOp(op), left, other, span=left.span)


def compare(left: Expr, op: str, right: Expr | int) -> Expr:
    """Build `left op right`, where `op` is spelled as in Python."""
    other = integer(right, left.span) if isinstance(right, int) else right
    return ex.Compare(ex.Relation(op), left, other, span=left.span)


def conjunction(tests: Sequence[Expr], span: Span) -> Expr:
    """Build `a and b and ...` of one or more tests."""
    return tests[0] if len(tests) == 1 else ex.And(tuple(tests), span=span)


def size(items: Expr) -> Expr:
    return ex.Size(items, span=items.span)


def indexes(stop: Expr, step: int = 1) -> Expr:
    """Build `range(0, stop, step)`."""
    span, type_ = stop.span, ty.IterableType(ty.INT, ordered=True)
    return ex.Range(integer(0, span), stop, integer(step, span), type_, span=span)


def as_list(items: Expr) -> Expr:
    """Convert an iterable to a list, unless it is a sequence already."""
    if isinstance(items.type, ty.ListType):
        return items
    return ex.Convert(
        items, ty.ListType(element_type(items.type)), span=items.span, is_implicit=True
    )


def item_at(items: Expr, index: Expr) -> Expr:
    return ex.Index(items, index, element_type(items.type), span=items.span)


def sublist(items: Expr, start: Expr | None, stop: Expr | None) -> Expr:
    """Build the list `items[start:stop]`."""
    return ex.Slice(
        items, start, stop, ty.ListType(element_type(items.type)), span=items.span, is_implicit=True
    )


def first_items(items: Expr, count: Expr, span: Span) -> Expr:
    """Build `items[:max(count, 0)]`.  Requires: `count` is deterministic."""
    stop = ex.Conditional(compare(count, ">", 0), count, integer(0, span), ty.INT, span=span)
    return sublist(items, None, stop)


def bind_index(items: Expr) -> tuple[ex.Local, ex.Generator]:
    """Return the variable and the clause of `for index in range(len(items))`."""
    return bind("the place", indexes(size(items)))


def bind(name: str, items: Expr) -> tuple[ex.Local, ex.Generator]:
    """Return the variable and the clause of `for name in items`."""
    variable = ex.Local(name, element_type(items.type), span=items.span)
    return variable, ex.Generator((name,), False, items, (), span=items.span)


def iterator(
    element: Expr,
    generators: Sequence[ex.Generator],
    span: Span,
    operands: ex.OperandUse | None = None,
) -> ex.ListComprehension:
    """Build a generator expression."""
    is_ordered = all(has_defined_order(generator.iterable) for generator in generators)
    type_ = ty.IterableType(element.type, ordered=is_ordered)
    return ex.ListComprehension(element, tuple(generators), type_, operands=operands, span=span)


def make_tuple(items: Sequence[Expr], span: Span) -> Expr:
    """Build a tuple: a storable record if no item is mutable, else one that is only unpacked."""
    types = tuple(item.type for item in items)
    members = [member for type_ in types for member in union_members(type_)]
    if any(ty.is_mutable(member) or isinstance(member, ty.TupleType) for member in members):
        return ex.MakeTuple(tuple(items), ty.TupleType(types), span=span)
    return ex.MakeRecord(tuple(items), ty.tuple_type(types), span=span)


def call_generated(
    name: str, arguments: Mapping[ex.Local, Expr], body: Sequence[Stmt], result: Type, span: Span
) -> ex.Call:
    """Build a call of a new function, whose parameters are the keys of `arguments`."""
    parameters = tuple(st.Parameter(local.name, local.type, span=span) for local in arguments)
    function = st.Function(name, parameters, tuple(body), result, span=span)
    return ex.Call(function, tuple(arguments.values()), False, result, span=span)


def identity_test(left: Expr, right: Expr, answer: Expr | None, span: Span) -> ex.Call:
    """Build `left is right` for objects.  The alias analysis rejects it without an `answer`."""
    result = ex.Local("answer", ty.BOOL, span=span)
    arguments = {ex.Local("left", left.type): left, ex.Local("right", right.type): right}
    if answer is not None:
        arguments[result] = answer
    return call_generated(IDENTITY, arguments, [st.Return(result, span=span)], ty.BOOL, span)


def eager_clauses(*collections: Expr) -> list[ex.Generator]:
    """Return clauses that run once and raise if evaluating one of the collections does.

    CPython evaluates every argument of a call, even one that an empty outer loop never reaches.
    """
    return [
        bind(f"the size {n}", singleton(size(collection)))[1]
        for n, collection in enumerate(collections)
        if not is_total(collection)
    ]


def checked(value: Expr, condition: Expr) -> Expr:
    """Build an expression that is `value` if `condition` holds, and raises otherwise."""
    span = value.span
    zero, one = integer(0, span), integer(1, span)
    index = ex.Conditional(condition, zero, one, ty.IntType(0, 1), span=span)
    return item_at(singleton(value), index)  # the index 1 is out of range


def failure(type_: Type, span: Span) -> Expr:
    """Build an expression that always raises.  The IR has none, so `[][0]` stands for it."""
    return item_at(ex.ListLiteral((), ty.ListType(type_), span=span), integer(0, span))


def with_value(value: Expr, name: str, build: Callable[[Expr], Expr]) -> Expr:
    """Return `build(value)`; the errors and choices of `value` come first, even if it is unused."""
    if is_total(value):
        return build(value)
    body = build(ex.Local(name, value.type, span=value.span))
    return ex.Let(name, value, body, body.type, span=value.span)


def type_with_default(type_: Type, default: Expr | None) -> Type:
    """Return the type of a result that is of `type_`, or else the default, if there is one."""
    return type_ if default is None else assignable_join(type_, default.type)


def true_or_recompile(guess: Expr) -> ex.Lookup:
    """Build a test that is true, or else has the spec compiled again without this guess."""
    return replace(presumed(guess), is_presumed=True)


def presumed(condition: Expr) -> ex.Lookup:
    """Build a test that is true, or else a table miss: an error that CPython does not have."""
    span, type_ = condition.span, ty.MapType(ty.BOOL, ty.BOOL, frozen=True)
    table = ex.Literal(MapValue([(True, True)]), type_, span=span)
    return ex.Lookup(table, condition, ty.BOOL, span=span)


def default_value(factory: ty.DefaultFactory, declared: Type, span: Span) -> Expr:
    """Build a new default value for a `defaultdict` whose values are of type `declared`."""
    value = factory.value
    type_ = erase_bounds(next(filter(ty.is_mutable, union_members(declared)), declared))
    match type_:
        case ty.SetType() if value == frozenset():
            return ex.SetLiteral((), type_, span=span)
        case ty.ListType() if value == ():
            return ex.ListLiteral((), type_, span=span)
        case ty.MapType() if value == MapValue(()):
            return ex.MapLiteral((), type_, span=span)
        case ty.SetType() | ty.ListType() | ty.MapType() | ty.BagType() if value is not None:
            return ex.Convert(ex.Literal(value, type_, span=span), type_, span=span)
        case _:
            return ex.Literal(value, erase_bounds(declared), span=span)


def has_distinct_elements(iterable: Expr) -> bool:
    """Return whether iteration yields no element twice."""
    is_view = isinstance(iterable, ex.Domain | ex.Keys | ex.Items)
    return is_view or isinstance(iterable.type, ty.SetType | ty.BagType)


def reject_iterator(value: Expr) -> None:
    """Check that a value that is kept is not a one-shot iterator.

    Raises: `LoweringError` for a generator or `reversed(...)`, which a second use finds empty.
    """
    match value:
        case ex.Conditional(then=then, otherwise=otherwise):
            reject_iterator(then)
            reject_iterator(otherwise)
        case ex.ListComprehension() | ex.Reversed() if isinstance(value.type, ty.IterableType):
            expected = format_type(ty.ListType(element_type(value.type)))
            hint = "if it is read once, before its inputs change, wrap it in `list(...)`"
            found, span = "a single-use iterator or a view", value.span
            raise LoweringError(TypeMismatch(expected, found, hint, span=span, keeps_meaning=True))
        case _:
            pass
