"""Points-to shapes, and that of an expression: fresh objects or borrowed ones.

`{a, b}`, `x | y` and `x.copy()` allocate; `self.log[p]` borrows the list in the field.  A copy of a
dict is fresh, but shares its values with the original.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from itertools import combinations, zip_longest
from typing import TypeAlias, assert_never

from modelcheck.compiler.lowering.core.access_paths import has_distinct_places
from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.traversal import children, is_expr, walk
from modelcheck.ir.types import Type
from modelcheck.passes.expr_properties import uses_any_local
from modelcheck.source.frozen import frozen


@frozen
class ShapeEnv:
    """The environment for computing shapes.

    `frame` is the call stack, which makes allocation sites context-sensitive.  `field` and `local`
    look up a variable, and `local` also checks the read.  `call` returns the shape of a call's
    result.
    """

    frame: tuple[int, ...]
    field: Callable[[ex.FieldRead], Shape]
    local: Callable[[ex.Local], Shape]
    call: Callable[[ex.Call, tuple[Shape, ...]], Shape]
    bound: Mapping[str, Shape]
    """The variables of the enclosing comprehensions."""


_AllocatingExpr: TypeAlias = (
    ex.Literal
    | ex.Domain
    | ex.Range
    | ex.ListLiteral
    | ex.SetLiteral
    | ex.MapLiteral
    | ex.Concat
    | ex.Merge
    | ex.Store
    | ex.Convert
    | ex.Sorted
    | ex.Slice
    | ex.Removed
    | ex.SetBinary
    | ex.BagBinary
    | ex.Subsets
)


def points_to_shape(expr: Expr, env: ShapeEnv) -> Shape:
    """Return the points-to shape of `expr`, visiting every read in it."""
    return _untruncated_shape(expr, env)[: mutable_depth(expr.type)]


def _untruncated_shape(expr: Expr, env: ShapeEnv) -> Shape:
    match expr:
        case ex.FieldRead():
            return env.field(expr)
        case ex.Local(name):
            return env.bound[name] if name in env.bound else env.local(expr)
        case ex.Constant(name):
            return entry_shape(expr.type, name)
        case ex.Call(_, arguments):
            return env.call(expr, tuple(points_to_shape(argument, env) for argument in arguments))
        case ex.Conditional(test, then, otherwise):
            points_to_shape(test, env)
            return join(points_to_shape(then, env), points_to_shape(otherwise, env))
        case ex.Narrow(operand):
            return points_to_shape(operand, env)
        case ex.Lookup(operand, key) | ex.Index(operand, key):
            points_to_shape(key, env)
            return _elements(operand, env)
        case ex.GetOr(operand, key, default):
            points_to_shape(key, env)
            return join(_elements(operand, env), points_to_shape(default, env))
        case ex.MinMax(_, operand, default) | ex.UniqueElement(operand, default):
            element = _elements(operand, env)
            return element if default is None else join(element, points_to_shape(default, env))
        case ex.OneOf(operand) | ex.Attribute(operand):
            return _elements(operand, env)
        case ex.Keys(operand) | ex.MapValues(operand) | ex.Items(operand) | ex.Reversed(operand):
            return points_to_shape(operand, env)  # a view of the object itself
        case ex.SetComprehension() | ex.ListComprehension() | ex.MapComprehension():
            return _comprehension_shape(expr, env)
        case ex.MakeTuple(items):
            return _join_siblings(*(points_to_shape(item, env) for item in items))
        case ex.MakeRecord(values, ty.RecordType(mutable=True)):
            fresh = allocated_at(expr.type, (*env.frame, id(expr)))
            return fresh[:1] + _join_siblings(*(points_to_shape(field, env) for field in values))
        case ex.Compare(_, ex.Local(), ex.Literal(None)) | ex.IsInstance(ex.Local()):
            return EMPTY_SHAPE  # no mutation changes the class of an object
        case ex.Let(name, value, body):
            bound = {**env.bound, name: points_to_shape(value, env)}
            return points_to_shape(body, replace(env, bound=bound))
        case ex.MakeRecord() | ex.TupleItem() | ex.Fold() | ex.CoverageProbe():
            return _immutable_shape(expr, env)
        case (
            ex.Not()
            | ex.And()
            | ex.Or()
            | ex.Compare()
            | ex.Membership()
            | ex.IsInstance()
            | ex.Quantified()
            | ex.Happened()
            | ex.Possible()
        ):
            return _immutable_shape(expr, env)
        case (
            ex.Arith()
            | ex.Negate()
            | ex.Size()
            | ex.Total()
            | ex.CountOf()
            | ex.IndexOf()
            | ex.Sum()
        ):
            return _immutable_shape(expr, env)
        case _:
            return _fresh_shape(expr, env)


def _elements(container: Expr, env: ShapeEnv) -> Shape:
    return element_shape(points_to_shape(container, env))


def _immutable_shape(expr: Expr, env: ShapeEnv) -> Shape:
    """Visit the reads of an expression whose value is deeply immutable."""
    _visit_other_operands(expr, None, env)
    return EMPTY_SHAPE


def _fresh_shape(expr: _AllocatingExpr, env: ShapeEnv) -> Shape:
    """Return the shape of an expression that allocates its outermost object, if any."""
    fresh = allocated_at(expr.type, (*env.frame, id(expr)))
    match expr:
        case ex.Literal() | ex.Domain() | ex.Range():
            return fresh
        case ex.ListLiteral(elements) | ex.SetLiteral(elements):
            return fresh[:1] + _join_siblings(
                *(points_to_shape(element, env) for element in elements)
            )
        case ex.MapLiteral(items):
            for key, _ in items:
                points_to_shape(key, env)
            return fresh[:1] + _join_siblings(*(points_to_shape(value, env) for _, value in items))
        case ex.Concat(
            ex.Concat(ex.Slice(items, None, index), added), ex.Slice(same, start, None)
        ) if items == same and index == start and index is not None:
            # `insert`: the slices before and after the index are disjoint.
            points_to_shape(index, env)
            return fresh[:1] + _join_siblings(_elements(items, env), _elements(added, env))
        case ex.Merge(left, right) | ex.Concat(left, right):
            return fresh[:1] + _join_siblings(_elements(left, env), _elements(right, env))
        case ex.Store(operand, key, value):
            if isinstance(value, ex.GetOr) and (value.operand, value.key) == (operand, key):
                value = value.default  # `setdefault`: the existing value is not duplicated
            points_to_shape(key, env)
            return fresh[:1] + _join_siblings(_elements(operand, env), points_to_shape(value, env))
        case ex.Convert(operand) | ex.Sorted(operand) | ex.Slice(operand) | ex.Removed(operand):
            _visit_other_operands(expr, operand, env)
            return fresh[:1] + _elements(operand, env)
        case ex.SetBinary() | ex.BagBinary() | ex.Subsets():
            _visit_other_operands(expr, None, env)
            return fresh
        case _:
            assert_never(expr)


def _visit_other_operands(expr: Expr, skipped: Expr | None, env: ShapeEnv) -> None:
    generators = [child for child in children(expr) if isinstance(child, ex.Generator)]
    inner = _bind_generators(generators, env)
    for child in children(expr):
        if child is not skipped and is_expr(child):
            points_to_shape(child, inner)


def _bind_generators(generators: Iterable[ex.Generator], env: ShapeEnv) -> ShapeEnv:
    """Visit a comprehension's generators, and return the environment inside them."""
    for generator in generators:
        element = element_shape(points_to_shape(generator.iterable, env))
        env = replace(env, bound={**env.bound, **dict.fromkeys(generator.targets, element)})
        for condition in generator.conditions:
            points_to_shape(condition, env)
    return env


def _comprehension_shape(
    expr: ex.SetComprehension | ex.ListComprehension | ex.MapComprehension, env: ShapeEnv
) -> Shape:
    inner = _bind_generators(expr.generators, env)
    match expr:
        case ex.SetComprehension(element) | ex.ListComprehension(element):
            item = element
        case ex.MapComprehension(key, value):
            points_to_shape(key, inner)
            item = value
    fresh = allocated_at(expr.type, (*env.frame, id(expr)))
    return fresh[:1] + _merge_iterations(item, expr.generators, points_to_shape(item, inner), inner)


def _merge_iterations(
    element: Expr, generators: tuple[ex.Generator, ...], shape: Shape, env: ShapeEnv
) -> Shape:
    """Join the shapes of all iterations; a borrowed object may occur in each."""
    if _is_distinct_per_iteration(element, generators):
        return shape
    element_nodes = {id(node) for node in walk(element)}
    depth_of_frame = len(env.frame)

    def is_new(region: Region) -> bool:
        return len(region.site) > depth_of_frame and region.site[depth_of_frame] in element_nodes

    return tuple(
        replace(level, repeated=level.repeated or not all(map(is_new, level.objects)))
        for level in shape
    )


def _is_distinct_per_iteration(element: Expr, generators: tuple[ex.Generator, ...]) -> bool:
    """Return whether different iterations borrow different objects.

    That holds for the elements of one container, and for values under distinct keys.
    """
    if len(generators) != 1:
        return False
    generator = generators[0]
    match element:
        case ex.Local(name):
            return name in generator.targets
        case ex.Lookup(operand, key) | ex.Index(operand, key):
            is_loop_variable = isinstance(key, ex.Local) and key.name in generator.targets
            if is_loop_variable and _takes_distinct_values(generator, key):
                is_one_container = not uses_any_local(operand, generator.targets)
                return is_one_container and has_distinct_places(operand.type, generator.iterable)
            return not uses_any_local(key, generator.targets) and _is_distinct_per_iteration(
                operand, generators
            )
        case (
            ex.Convert(operand)
            | ex.Slice(operand)
            | ex.Sorted(operand)
            | ex.Narrow(operand)
            | ex.Attribute(operand)
        ):
            return _is_distinct_per_iteration(operand, generators)
        case ex.Conditional(_, then, otherwise):
            return _is_distinct_per_iteration(then, generators) and _is_distinct_per_iteration(
                otherwise, generators
            )
        case ex.MakeTuple(items):
            return all(
                mutable_depth(item.type) == 0 or _is_distinct_per_iteration(item, generators)
                for item in items
            )
        case _:
            return False


def _takes_distinct_values(generator: ex.Generator, variable: Expr) -> bool:
    match generator.iterable:
        case ex.Domain() | ex.Range() | ex.Keys():
            return not generator.unpack
        case ex.Items():
            return isinstance(variable, ex.Local) and variable.name == generator.targets[0]
        case _:
            return isinstance(generator.iterable.type, ty.SetType) and not generator.unpack


# --- The abstract domain of alias analysis: allocation-site regions per nesting level.
#
# Mutable containers nest linearly: a `dict[P, list[set[Q]]]` has a dict at level 0, lists at level
# 1 and sets at level 2.  A `Shape` is the points-to set of each level.  A `Region` summarises the
# objects at one level of a field, or those allocated at one site.  The fields of a mutable record
# share the level below it.


@frozen(slots=True)
class Region:
    """An abstract heap object that summarises a set of concrete ones.

    `owner` is the field or constant that held them on entry (`self.log`), or empty for objects that
    the body allocates at `site`.  `recent` distinguishes the latest allocation (recency
    abstraction).
    """

    owner: str
    level: int
    site: tuple[int, ...] = ()
    recent: bool = False


@frozen(slots=True)
class Level:
    """The points-to set of one level; `repeated` if an object may occur in it more than once."""

    objects: frozenset[Region] = frozenset()
    repeated: bool = False


Shape: TypeAlias = tuple[Level, ...]

EMPTY_SHAPE: Shape = ()
"""The shape of a deeply immutable value."""


def mutable_depth(type_: Type) -> int:
    """Return the number of nesting levels at which the type may have mutable containers."""
    match type_:
        case ty.SetType(frozen=frozen):
            return 0 if frozen else 1
        case ty.BagType():
            return 1
        case ty.ListType(element=element) | ty.IterableType(element=element):
            return 1 + mutable_depth(element)
        case ty.MapType(value=value, frozen=frozen):
            return 0 if frozen else 1 + mutable_depth(value)
        case ty.RecordType(fields=fields, mutable=True):
            return 1 + max((mutable_depth(part) for _, part in fields), default=0)
        case ty.UnionType(options):
            return max(map(mutable_depth, options))
        case ty.TupleType(items):
            return max(map(mutable_depth, items), default=0)
        case _:
            return 0


def allocated_at(type_: Type, site: tuple[int, ...]) -> Shape:
    """Return the shape of a value whose objects are all allocated at `site`."""
    return tuple(
        Level(frozenset({Region("", level, site, recent=True)}))
        for level in range(mutable_depth(type_))
    )


def entry_shape(type_: Type, owner: str) -> Shape:
    """Return the shape of a field or constant at the start of a step."""
    return tuple(Level(frozenset({Region(owner, level)})) for level in range(mutable_depth(type_)))


def join(*shapes: Shape) -> Shape:
    """Return the least upper bound of the shapes."""
    return tuple(
        Level(
            frozenset(region for level in levels for region in level.objects),
            any(level.repeated for level in levels),
        )
        for levels in zip_longest(*shapes, fillvalue=Level())
    )


def _join_siblings(*shapes: Shape) -> Shape:
    """Join the shapes of elements of one container; shared objects become `repeated`."""
    merged: list[Level] = []
    for level, levels in zip(join(*shapes), zip_longest(*shapes, fillvalue=Level()), strict=True):
        is_shared = any(left.objects & right.objects for left, right in combinations(levels, 2))
        merged.append(replace(level, repeated=level.repeated or is_shared))
    return tuple(merged)


def mark_repeats_across_levels(shape: Shape) -> Shape:
    """Mark the levels that share objects with another, as the fields of a record can."""
    counts = Counter(region for level in shape for region in level.objects)
    return tuple(
        replace(level, repeated=True) if any(counts[obj] > 1 for obj in level.objects) else level
        for level in shape
    )


def element_shape(shape: Shape) -> Shape:
    """Return the shape of a container's elements or values."""
    return shape[1:]


def age_allocations(shape: Shape, frame: tuple[int, ...]) -> Shape:
    """Clear `recent` on the regions within `frame`, because their sites may allocate again.

    A caller's regions must stay as they are: after a call in an expression, it keeps its own state.
    """

    def age(region: Region) -> Region:
        return replace(region, recent=False) if region.site[: len(frame)] == frame else region

    return tuple(replace(level, objects=frozenset(map(age, level.objects))) for level in shape)


def shape_after_insert(shape: Shape, nesting: int, item: Shape) -> Shape:
    """Return a container's shape after `item` is inserted at nesting level `nesting`."""
    return _outer_levels(shape, nesting) + _join_siblings(shape[nesting:], item)


def shape_after_update(shape: Shape, nesting: int, changed: Shape) -> Shape:
    """Return a container's shape after a weak update to `changed` at level `nesting`."""
    return _outer_levels(shape, nesting) + join(shape[nesting:], changed)


def _outer_levels(shape: Shape, nesting: int) -> Shape:
    return tuple(shape[level] if level < len(shape) else Level() for level in range(nesting))


def is_repeated_up_to(shape: Shape, level: int) -> bool:
    """Return whether a mutation at `level` may be visible through several paths."""
    return any(outer.repeated for outer in shape[: level + 1])


def first_shared_level(shape: Shape, objects: Iterable[Region]) -> int | None:
    """Return the first level of `shape` that may contain one of the objects."""
    regions = frozenset(objects)
    indexes = (index for index, level in enumerate(shape) if level.objects & regions)
    return next(indexes, None)
