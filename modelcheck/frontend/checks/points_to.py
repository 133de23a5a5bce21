"""Compute the points-to shape of an expression: fresh objects or borrowed ones.

`{a, b}`, `x | y` and `x.copy()` are new; `self.log[p]` is the list in the field; a copy of a
dict is new, and its values are those of the dict.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, replace
from typing import TypeAlias, assert_never

from modelcheck.frontend.checks.abstract_heap import (
    NOTHING,
    Region,
    Shape,
    allocated_at,
    depth,
    element_shape,
    entry_shape,
    join,
    join_siblings,
)
from modelcheck.ir.expr import (
    And,
    Arith,
    Attribute,
    BagBinary,
    Call,
    Compare,
    Concat,
    Conditional,
    Constant,
    Convert,
    CountOf,
    CoverageProbe,
    Domain,
    Expr,
    FieldRead,
    Fold,
    Generator,
    GetOr,
    Happened,
    Index,
    IndexOf,
    IsInstance,
    Items,
    Keys,
    Let,
    ListComprehension,
    ListLiteral,
    Literal,
    Local,
    Lookup,
    MakeRecord,
    MakeTuple,
    MapComprehension,
    MapLiteral,
    MapValues,
    Membership,
    Merge,
    MinMax,
    Narrow,
    Negate,
    Not,
    OneOf,
    Or,
    Possible,
    Quantified,
    Range,
    Removed,
    Reversed,
    SetBinary,
    SetComprehension,
    SetLiteral,
    Size,
    Slice,
    Sorted,
    Store,
    Subsets,
    Sum,
    Total,
    TupleItem,
    UniqueElement,
)
from modelcheck.ir.traversal import children, is_expr, walk
from modelcheck.ir.types import SetType


@dataclass(frozen=True)
class ShapeEnv:
    """What the names of a body stand for while an expression is evaluated.

    `frame` is the path of calls that lead to the body: it tells apart what one place makes in
    two calls.  `local` and `field` look names up, the first noting that the name is read;
    `call` gives the shape of a helper's result.
    """

    frame: tuple[int, ...]
    field: Callable[[FieldRead], Shape]
    local: Callable[[Local], Shape]
    call: Callable[[Call, tuple[Shape, ...]], Shape]
    bound: Mapping[str, Shape]
    """The variables of the comprehensions around."""


_Making: TypeAlias = (
    Literal
    | Domain
    | Range
    | ListLiteral
    | SetLiteral
    | MapLiteral
    | Concat
    | Merge
    | Store
    | Convert
    | Sorted
    | Slice
    | Removed
    | SetBinary
    | BagBinary
    | Subsets
)


def shape_of(expr: Expr, names: ShapeEnv) -> Shape:
    """Give the objects that `expr` gives, having looked at all that it reads."""
    return _shape(expr, names)[: depth(expr.type)]


def _shape(expr: Expr, names: ShapeEnv) -> Shape:
    match expr:
        case FieldRead():
            return names.field(expr)
        case Local(name):
            return names.bound[name] if name in names.bound else names.local(expr)
        case Constant(name):
            return entry_shape(expr.type, name)
        case Call(_, arguments):
            return names.call(expr, tuple(shape_of(each, names) for each in arguments))
        case Conditional(test, then, otherwise):
            shape_of(test, names)
            return join(shape_of(then, names), shape_of(otherwise, names))
        case Narrow(operand):
            return shape_of(operand, names)
        case Lookup(operand, key) | Index(operand, key):
            shape_of(key, names)
            return element_shape(shape_of(operand, names))
        case GetOr(operand, key, default):
            shape_of(key, names)
            return join(element_shape(shape_of(operand, names)), shape_of(default, names))
        case MinMax(_, operand, default) | UniqueElement(operand, default):
            found = element_shape(shape_of(operand, names))
            return found if default is None else join(found, shape_of(default, names))
        case OneOf(options):
            return element_shape(shape_of(options, names))
        case Keys(operand) | MapValues(operand) | Items(operand) | Reversed(operand):
            return shape_of(operand, names)  # a view of the object itself
        case SetComprehension() | ListComprehension() | MapComprehension():
            return _comprehension(expr, names)
        case MakeTuple(items):
            return join_siblings(*(shape_of(each, names) for each in items))
        case MakeRecord() | Attribute() | TupleItem() | Let() | Fold() | CoverageProbe():
            return _immutable_shape(expr, names)
        case Not() | And() | Or() | Compare() | Membership() | IsInstance() | Quantified():
            return _immutable_shape(expr, names)
        case Happened() | Possible():
            return _immutable_shape(expr, names)
        case Arith() | Negate() | Size() | Total() | CountOf() | IndexOf() | Sum():
            return _immutable_shape(expr, names)
        case _:
            return _fresh_shape(expr, names)


def _immutable_shape(expr: Expr, names: ShapeEnv) -> Shape:
    """Look at all that an expression reads whose value is, or holds, no mutable object."""
    _visit_other_operands(expr, None, names)
    return NOTHING


def _fresh_shape(expr: _Making, names: ShapeEnv) -> Shape:
    """Give the shape of an expression that makes its outermost object, if it has one."""
    fresh = allocated_at(expr.type, (*names.frame, id(expr)))
    match expr:
        case Literal() | Domain() | Range():
            return fresh
        case ListLiteral(elements) | SetLiteral(elements):
            return fresh[:1] + join_siblings(*(shape_of(each, names) for each in elements))
        case MapLiteral(items):
            for key, _ in items:
                shape_of(key, names)
            return fresh[:1] + join_siblings(*(shape_of(value, names) for _, value in items))
        case Concat(Concat(Slice(items, None, at), added), Slice(same, start, None)) if (
            items,
            at,
        ) == (same, start) and at is not None:
            # `insert`: the parts before and after have no element in common.
            shape_of(at, names)
            held = element_shape(shape_of(items, names))
            return fresh[:1] + join_siblings(held, element_shape(shape_of(added, names)))
        case Merge(left, right) | Concat(left, right):
            parts = (element_shape(shape_of(left, names)), element_shape(shape_of(right, names)))
            return fresh[:1] + join_siblings(*parts)
        case Store(operand, key, GetOr(same, under, default)) if (same, under) == (operand, key):
            # `setdefault`: what there is under the key stays the only one.
            shape_of(key, names)
            held = element_shape(shape_of(operand, names))
            return fresh[:1] + join_siblings(held, shape_of(default, names))
        case Store(operand, key, value):
            shape_of(key, names)
            held = element_shape(shape_of(operand, names))
            return fresh[:1] + join_siblings(held, shape_of(value, names))
        case Convert(operand) | Sorted(operand):
            return fresh[:1] + element_shape(shape_of(operand, names))
        case Slice(operand) | Removed(operand):
            _visit_other_operands(expr, operand, names)
            return fresh[:1] + element_shape(shape_of(operand, names))
        case SetBinary() | BagBinary() | Subsets():
            _visit_other_operands(expr, None, names)
            return fresh
        case _:
            assert_never(expr)


def _visit_other_operands(expr: Expr, known: Expr | None, names: ShapeEnv) -> None:
    """Look at all that `expr` reads, but for the operand that is looked at elsewhere."""
    generators = [each for each in children(expr) if isinstance(each, Generator)]
    inner = _bound(generators, names)
    for each in children(expr):
        if each is not known and is_expr(each):
            shape_of(each, inner)


def _bound(generators: Iterable[Generator], names: ShapeEnv) -> ShapeEnv:
    """Give the names inside of a comprehension, having looked at iterables and conditions."""
    for each in generators:
        parts = element_shape(shape_of(each.iterable, names))
        names = replace(names, bound={**names.bound, **dict.fromkeys(each.targets, parts)})
        for condition in each.conditions:
            shape_of(condition, names)
    return names


def _comprehension(
    expr: SetComprehension | ListComprehension | MapComprehension, names: ShapeEnv
) -> Shape:
    inner = _bound(expr.generators, names)
    match expr:
        case SetComprehension(element) | ListComprehension(element):
            part = element
        case MapComprehension(key, value):
            shape_of(key, inner)
            part = value
    fresh = allocated_at(expr.type, (*names.frame, id(expr)))
    return fresh[:1] + _merge_iterations(part, expr.generators, shape_of(part, inner), inner)


def _merge_iterations(
    element: Expr, generators: tuple[Generator, ...], shape: Shape, names: ShapeEnv
) -> Shape:
    """Give the levels of what all rounds give: an object of before may be there in each."""
    if _differs(element, generators):
        return shape
    here = {id(node) for node in walk(element)}
    depth_of_frame = len(names.frame)

    def is_new(region: Region) -> bool:
        return len(region.site) > depth_of_frame and region.site[depth_of_frame] in here

    return tuple(
        replace(level, repeated=level.repeated or not all(map(is_new, level.objects)))
        for level in shape
    )


def _differs(element: Expr, generators: tuple[Generator, ...]) -> bool:
    """Tell whether the elements of two rounds are, as far as they are borrowed, two objects.

    So it is with the elements of one container, and with what stands under different keys.
    """
    if len(generators) != 1:
        return False
    generator = generators[0]
    match element:
        case Local(name):
            return name in generator.targets
        case Lookup(operand, key) | Index(operand, key):
            named = isinstance(key, Local) and key.name in generator.targets
            if named and _distinct(generator, key):
                return not _mentions(operand, generator.targets)
            return not _mentions(key, generator.targets) and _differs(operand, generators)
        case Convert(operand) | Slice(operand) | Sorted(operand) | Narrow(operand):
            return _differs(operand, generators)
        case Conditional(_, then, otherwise):
            return _differs(then, generators) and _differs(otherwise, generators)
        case MakeTuple(items):
            return all(depth(each.type) == 0 or _differs(each, generators) for each in items)
        case _:
            return False


def _distinct(generator: Generator, variable: Expr) -> bool:
    """Tell whether each round has another value of the variable."""
    match generator.iterable:
        case Domain() | Range() | Keys():
            return True
        case Items():
            return isinstance(variable, Local) and variable.name == generator.targets[0]
        case _:
            return isinstance(generator.iterable.type, SetType) and not generator.unpack


def _mentions(expr: Expr, names: tuple[str, ...]) -> bool:
    return any(isinstance(each, Local) and each.name in names for each in walk(expr))
