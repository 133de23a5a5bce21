"""Select the members of a guard's collection by their shape, never by their bounds.

The shape of a value is its class and, for a tuple of fixed length, its length and the shape and
`Literal` tag of each item.  The domain of a parameter is filtered by shape, and its type is widened
to the bounds of the members.  So no back end can lose a member by converting it to that type.

`TypeHint.matches_shape` is the same rule on the Python tier.

So `m: tuple[Literal["ping"], int]` takes neither `("pong", 1)` nor `None`. But if `Stamp` ends at
8, `m: tuple[Node, Stamp]` still takes `(0, 9)`. Only a bound on the parameter itself, such as a
range or a length, excludes members.

A `TypedDict` takes every dict that has its required keys, whatever their values. A dict with
further keys is left out only if a union, such as `Ping | Pong`, lists its type as an alternative,
and the user's files define no subclass of the `TypedDict`.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial, reduce

from modelcheck.compiler.lowering.core import builders
from modelcheck.compiler.lowering.core.inference import typed_dict_shapes
from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.stmt import For
from modelcheck.ir.traversal import reaches_node
from modelcheck.ir.type_relations import (
    dict_shapes,
    element_type,
    erase_bounds,
    interval_join,
    make_union,
    max_bound,
    nested_types,
    same_erased_type,
    union_members,
)
from modelcheck.ir.types import Type
from modelcheck.ir.values import is_tuple
from modelcheck.loader.declarations.annotations import extended_typed_dicts
from modelcheck.loader.spec_file import LoadedFile
from modelcheck.passes.range_analysis import BoundsEnv, infer_bounds


def select_members(domain: Expr, declared: Type, earlier: BoundsEnv) -> tuple[Expr, Type]:
    """Return the domain without members of another tag, and a type that holds all the others.

    The back ends test the class of a member themselves.  An integer parameter keeps its bounds.
    """
    actual = element_type(infer_bounds(domain, earlier))
    if reaches_node(For, domain):  # the fixpoint may end early
        actual = interval_join(actual, erase_bounds(element_type(domain.type)))
    others = [member for member in union_members(actual) if not isinstance(member, ty.IntType)]
    type_ = reduce(partial(_widen, has_tags=True), others, declared)
    variable, generator = builders.bind("the member", domain)
    tests = _shape_tests(variable, _same_class(actual, type_) or ty.NEVER, type_)
    if tests:
        generators = (replace(generator, conditions=tuple(tests)),)
        result = ty.SetType(variable.type, frozen=True)
        domain = ex.SetComprehension(variable, generators, result, span=domain.span)
    return domain, type_


def base_with_other_members(file: LoadedFile, declared: Type, element: Type) -> type | None:
    """Return a `TypedDict` of `declared` whose subclass may be a member with more keys."""
    wanted, offered = (
        {frozenset(dict(x.fields)) for part in nested_types(type_) for x in dict_shapes(part)}
        for type_ in (declared, element)
    )
    if offered <= wanted:
        return None
    for base in extended_typed_dicts(file):
        own = wanted & {*map(frozenset, typed_dict_shapes(base))}
        if any(keys < other for keys in own for other in offered - wanted):
            return base
    return None


def _same_class(type_: Type, other: Type) -> Type | None:
    """Return the members of `type_` that have the class of a member of `other`, if any."""
    wanted = union_members(other)
    same = [a for a in union_members(type_) if any(same_erased_type(a, b) for b in wanted)]
    return make_union(same) if same else None


def _widen(declared: Type, actual: Type, *, has_tags: bool = False) -> Type:
    """Return `declared` with bounds that hold the values of `actual` that have its shape."""
    for member in union_members(actual):
        same = [own for own in union_members(declared) if same_erased_type(own, member)]
        if member == ty.NEVER or (has_tags and all(map(ty.tags, same))):
            continue
        wider = [_widen_member(own, member, has_tags=has_tags) for own in same]
        merged = reduce(interval_join, wider or [member])
        if not any(own == new for own, new in zip(same, wider, strict=True)):
            kept = [merged if own in same else own for own in union_members(declared)]
            declared = make_union([*dict.fromkeys((*kept, merged))])
    return declared


def _widen_member(own: Type, member: Type, *, has_tags: bool) -> Type:
    match [own, member]:
        case ty.RecordType(name, fields) as record, ty.RecordType(fields=others):
            widen = partial(_widen, has_tags=has_tags and is_tuple(name))
            pairs = zip(fields, others, strict=True)
            return replace(record, fields=tuple((key, widen(a, b)) for (key, a), (_, b) in pairs))
        case ty.SetType() as items, ty.SetType(element):
            return replace(items, element=_widen(items.element, element))
        case ty.ListType() as items, ty.ListType(element, length):
            length = max_bound(items.max_length, length)
            return replace(items, element=_widen(items.element, element), max_length=length)
        case ty.MapType() as table, ty.MapType(key, value):
            return replace(table, key=_widen(table.key, key), value=_widen(table.value, value))
        case ty.IntType(sort=ty.MonotonicSort()), _:
            return own
        case _:
            return interval_join(own, member)


def _shape_tests(value: Expr, actual: Type, wanted: Type) -> list[Expr]:
    """Return the conjuncts that `value`, which is of type `actual`, has the shape of `wanted`."""
    span, tests = value.span, list[Expr]()
    if actual != ty.NEVER:
        for member in union_members(actual):
            static = _same_class(value.type, member) or member
            narrowed = value if static == value.type else ex.Narrow(value, static, span=span)
            own = _member_tests(narrowed, member, _same_class(wanted, member))
            if own and narrowed is not value:
                is_other = ex.Not(ex.IsInstance(value, union_members(static), span=span), span=span)
                own = [ex.Or((is_other, builders.conjunction(own, span)), span=span)]
            tests += own
    return tests


def _member_tests(value: Expr, member: Type, wanted: Type | None) -> list[Expr]:
    span = value.span
    if wanted is None:
        return [ex.Literal(False, ty.BOOL, span=span)]
    match [value.type, member, wanted]:
        case ty.RecordType(name, fields), ty.RecordType(_, given), ty.RecordType(_, items) if (
            is_tuple(name)
        ):
            parts = zip(fields, given, items, strict=True)
            return [
                test
                for (key, static), (_, actual), (_, item) in parts
                for test in _shape_tests(ex.Attribute(value, key, static, span=span), actual, item)
            ]
        case _:
            options = union_members(wanted)
            if not all(map(ty.tags, options)) or _widen(wanted, member) == wanted:
                return []
            tags = [ex.Literal(tag, own, span=span) for own in options for tag in ty.tags(own)]
            tests = tuple(builders.compare(value, "==", tag) for tag in tags)
            return [tests[0] if len(tests) == 1 else ex.Or(tests, span=span)]
