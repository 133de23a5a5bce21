"""Compute the points-to shape of an expression: fresh objects or borrowed ones.

`{a, b}`, `x | y` and `x.copy()` allocate; `self.log[p]` borrows the list in the field.  A copy of a
dict is fresh, but shares its values with the original.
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
    """The environment for computing shapes.

    `frame` is the call stack, which makes allocation sites context-sensitive.  `field` and `local`
    look up a variable, and `local` also checks the read.  `call` returns the shape of a call's
    result.
    """

    frame: tuple[int, ...]
    field: Callable[[FieldRead], Shape]
    local: Callable[[Local], Shape]
    call: Callable[[Call, tuple[Shape, ...]], Shape]
    bound: Mapping[str, Shape]
    """The variables of the enclosing comprehensions."""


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


def shape_of(expr: Expr, env: ShapeEnv) -> Shape:
    """Return the points-to shape of `expr`, visiting every read in it."""
    return _shape(expr, env)[: depth(expr.type)]


def _shape(expr: Expr, env: ShapeEnv) -> Shape:
    match expr:
        case FieldRead():
            return env.field(expr)
        case Local(name):
            return env.bound[name] if name in env.bound else env.local(expr)
        case Constant(name):
            return entry_shape(expr.type, name)
        case Call(_, arguments):
            return env.call(expr, tuple(shape_of(each, env) for each in arguments))
        case Conditional(test, then, otherwise):
            shape_of(test, env)
            return join(shape_of(then, env), shape_of(otherwise, env))
        case Narrow(operand):
            return shape_of(operand, env)
        case Lookup(operand, key) | Index(operand, key):
            shape_of(key, env)
            return element_shape(shape_of(operand, env))
        case GetOr(operand, key, default):
            shape_of(key, env)
            return join(element_shape(shape_of(operand, env)), shape_of(default, env))
        case MinMax(_, operand, default) | UniqueElement(operand, default):
            element = element_shape(shape_of(operand, env))
            return element if default is None else join(element, shape_of(default, env))
        case OneOf(options):
            return element_shape(shape_of(options, env))
        case Keys(operand) | MapValues(operand) | Items(operand) | Reversed(operand):
            return shape_of(operand, env)  # a view of the object itself
        case SetComprehension() | ListComprehension() | MapComprehension():
            return _comprehension(expr, env)
        case MakeTuple(items):
            return join_siblings(*(shape_of(each, env) for each in items))
        case MakeRecord() | Attribute() | TupleItem() | Let() | Fold() | CoverageProbe():
            return _immutable_shape(expr, env)
        case Not() | And() | Or() | Compare() | Membership() | IsInstance() | Quantified():
            return _immutable_shape(expr, env)
        case Happened() | Possible():
            return _immutable_shape(expr, env)
        case Arith() | Negate() | Size() | Total() | CountOf() | IndexOf() | Sum():
            return _immutable_shape(expr, env)
        case _:
            return _fresh_shape(expr, env)


def _immutable_shape(expr: Expr, env: ShapeEnv) -> Shape:
    """Visit the reads of an expression whose value is deeply immutable."""
    _visit_other_operands(expr, None, env)
    return NOTHING


def _fresh_shape(expr: _Making, env: ShapeEnv) -> Shape:
    """Return the shape of an expression that allocates its outermost object, if any."""
    fresh = allocated_at(expr.type, (*env.frame, id(expr)))
    match expr:
        case Literal() | Domain() | Range():
            return fresh
        case ListLiteral(elements) | SetLiteral(elements):
            return fresh[:1] + join_siblings(*(shape_of(each, env) for each in elements))
        case MapLiteral(items):
            for key, _ in items:
                shape_of(key, env)
            return fresh[:1] + join_siblings(*(shape_of(value, env) for _, value in items))
        case Concat(Concat(Slice(items, None, index), added), Slice(same, start, None)) if (
            items,
            index,
        ) == (same, start) and index is not None:
            # `insert`: the slices before and after the index are disjoint.
            shape_of(index, env)
            existing = element_shape(shape_of(items, env))
            return fresh[:1] + join_siblings(existing, element_shape(shape_of(added, env)))
        case Merge(left, right) | Concat(left, right):
            parts = (element_shape(shape_of(left, env)), element_shape(shape_of(right, env)))
            return fresh[:1] + join_siblings(*parts)
        case Store(operand, key, GetOr(same, lookup_key, default)) if (same, lookup_key) == (
            operand,
            key,
        ):
            # `setdefault`: the existing value is not duplicated.
            shape_of(key, env)
            existing = element_shape(shape_of(operand, env))
            return fresh[:1] + join_siblings(existing, shape_of(default, env))
        case Store(operand, key, value):
            shape_of(key, env)
            existing = element_shape(shape_of(operand, env))
            return fresh[:1] + join_siblings(existing, shape_of(value, env))
        case Convert(operand) | Sorted(operand):
            return fresh[:1] + element_shape(shape_of(operand, env))
        case Slice(operand) | Removed(operand):
            _visit_other_operands(expr, operand, env)
            return fresh[:1] + element_shape(shape_of(operand, env))
        case SetBinary() | BagBinary() | Subsets():
            _visit_other_operands(expr, None, env)
            return fresh
        case _:
            assert_never(expr)


def _visit_other_operands(expr: Expr, skipped: Expr | None, env: ShapeEnv) -> None:
    """Visit the reads in the operands of `expr`, except `skipped`."""
    generators = [each for each in children(expr) if isinstance(each, Generator)]
    inner = _bound(generators, env)
    for each in children(expr):
        if each is not skipped and is_expr(each):
            shape_of(each, inner)


def _bound(generators: Iterable[Generator], env: ShapeEnv) -> ShapeEnv:
    """Visit a comprehension's generators, and return the environment inside them."""
    for each in generators:
        element = element_shape(shape_of(each.iterable, env))
        env = replace(env, bound={**env.bound, **dict.fromkeys(each.targets, element)})
        for condition in each.conditions:
            shape_of(condition, env)
    return env


def _comprehension(
    expr: SetComprehension | ListComprehension | MapComprehension, env: ShapeEnv
) -> Shape:
    inner = _bound(expr.generators, env)
    match expr:
        case SetComprehension(element) | ListComprehension(element):
            item = element
        case MapComprehension(key, value):
            shape_of(key, inner)
            item = value
    fresh = allocated_at(expr.type, (*env.frame, id(expr)))
    return fresh[:1] + _merge_iterations(item, expr.generators, shape_of(item, inner), inner)


def _merge_iterations(
    element: Expr, generators: tuple[Generator, ...], shape: Shape, env: ShapeEnv
) -> Shape:
    """Join the shapes of all iterations; a borrowed object may occur in each."""
    if _differs(element, generators):
        return shape
    element_nodes = {id(node) for node in walk(element)}
    depth_of_frame = len(env.frame)

    def is_new(region: Region) -> bool:
        return len(region.site) > depth_of_frame and region.site[depth_of_frame] in element_nodes

    return tuple(
        replace(level, repeated=level.repeated or not all(map(is_new, level.objects)))
        for level in shape
    )


def _differs(element: Expr, generators: tuple[Generator, ...]) -> bool:
    """Return whether different iterations borrow different objects.

    That holds for the elements of one container, and for values under distinct keys.
    """
    if len(generators) != 1:
        return False
    generator = generators[0]
    match element:
        case Local(name):
            return name in generator.targets
        case Lookup(operand, key) | Index(operand, key):
            is_loop_variable = isinstance(key, Local) and key.name in generator.targets
            if is_loop_variable and _distinct(generator, key):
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
    match generator.iterable:
        case Domain() | Range() | Keys():
            return True
        case Items():
            return isinstance(variable, Local) and variable.name == generator.targets[0]
        case _:
            return isinstance(generator.iterable.type, SetType) and not generator.unpack


def _mentions(expr: Expr, names: tuple[str, ...]) -> bool:
    return any(isinstance(each, Local) and each.name in names for each in walk(expr))
