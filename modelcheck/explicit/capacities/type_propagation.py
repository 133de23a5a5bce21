"""Propagate the capacities of the fields into the code, so that it needs few conversions.

    self.seen.add(n + 1)          the union is built as a `set[0..7]`, the type of `seen`
    require(m in self.wire)       `m` has the type of a member of `wire`

Range analysis derives all other temporaries from the types of the field reads.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import fields, is_dataclass, replace
from typing import Any, Final, TypeVar, cast, get_args

from modelcheck.ir.bit_width import is_bounded
from modelcheck.ir.expr import (
    Call,
    Concat,
    Constant,
    Expr,
    FieldRead,
    ListLiteral,
    Literal,
    SetBinary,
    SetLiteral,
    SetOp,
)
from modelcheck.ir.module import Action, Field, Module, Typed
from modelcheck.ir.stmt import Assign, FieldPlace, KeyPlace, Parameter, Place
from modelcheck.ir.traversal import walk
from modelcheck.ir.type_relations.accessors import element_type, union_members
from modelcheck.ir.type_relations.bounds import same_erased_type
from modelcheck.ir.types import IntType, ListType, MapType, RecordType, SetType, Type, UnionType
from modelcheck.passes.range_analysis import infer_bounds
from modelcheck.source.span import Span

_CODE_FIELDS: Final = ("init", "actions", "claims", "refinements", "temporal", "fair")
_LEAVES: Final = (*get_args(Type), Span, Module, Literal, Constant)

_T = TypeVar("_T")


def with_field_types(module: Typed, bounded: tuple[Field, ...]) -> Typed:
    """Return the module with these fields, which have bounds where its own have none."""
    pairs = zip(module.fields, bounded, strict=True)
    changed = {new.name: new.type for old, new in pairs if new != old}
    if not changed:
        return module
    retyper = _Retyper(changed)
    code = {name: retyper.rewrite(getattr(module, name)) for name in _CODE_FIELDS}
    return replace(module, fields=bounded, **code)


class _Retyper:
    """A bottom-up rewriter of any part of a module.  A shared helper stays shared."""

    def __init__(self, types: Mapping[str, Type]) -> None:
        self._types = types
        self._cache: dict[int, tuple[object, object]] = {}

    def rewrite(self, node: _T) -> _T:
        cached = self._cache.get(id(node))
        if cached is None:
            cached = self._cache[id(node)] = node, self._retype(self._rewrite_children(node))
        return cast("_T", cached[1])

    def _rewrite_children(self, node: object) -> object:
        if type(node) is tuple:
            parts = cast("tuple[object, ...]", node)
            rewritten = tuple(map(self.rewrite, parts))
            is_same = all(a is b for a, b in zip(parts, rewritten, strict=True))
            return parts if is_same else rewritten
        if not is_dataclass(node) or isinstance(node, _LEAVES):
            return node
        changed: dict[str, Any] = {}  # Any: the type of a field depends on the node
        for each in fields(node):
            before = getattr(node, each.name)
            if (after := self.rewrite(before)) is not before:
                changed[each.name] = after
        return replace(cast("Any", node), **changed) if changed else node

    def _retype(self, node: object) -> object:
        if isinstance(node, FieldRead | FieldPlace) and node.name in self._types:
            return replace(node, type=self._types[node.name])
        if isinstance(node, Assign) and (target := self._stored_type(node.place)) is not None:
            return replace(node, value=_built_as(node.value, target))
        if isinstance(node, Action):
            parameters = _narrow_parameters(node.function.parameters)
            return replace(node, function=replace(node.function, parameters=parameters))
        return node

    def _stored_type(self, place: Place) -> Type | None:
        """Return the type of a place inside a field that has capacities."""
        if isinstance(place, FieldPlace):
            return self._types.get(place.name)
        match self._stored_type(place.base) if isinstance(place, KeyPlace) else None:
            case MapType(value=item) | ListType(element=item):
                return item
            case _:
                return None


def _built_as(expr: Expr, target: Type) -> Expr:
    """Return a collection with the type of the place that receives all its elements."""
    if isinstance(target, SetType):
        if isinstance(expr, SetBinary) and expr.op is SetOp.UNION:
            left, right = _built_as(expr.left, target), _built_as(expr.right, target)
            return replace(expr, left=left, right=right, type=target)
        if isinstance(expr, SetLiteral):
            return replace(expr, type=target)
    if isinstance(target, ListType) and isinstance(expr, Concat | ListLiteral):
        return replace(expr, type=target)
    return expr


def _narrow_parameters(parameters: tuple[Parameter, ...]) -> tuple[Parameter, ...]:
    """Bound the parameters by their domains.

    A member that does not fit its parameter is skipped, so the bounds must be sound.  Those of a
    helper's result need not be: its fixpoint iteration may end early.
    """
    types: dict[str, Type] = {}
    for each in parameters:
        types[each.name] = (
            each.type
            if each.domain is None or any(isinstance(node, Call) for node in walk(each.domain))
            else _narrow(each.type, element_type(infer_bounds(each.domain, types)))
        )
    return tuple(replace(each, type=types[each.name]) for each in parameters)


def _narrow(declared: Type, inferred: Type) -> Type:
    """Return `declared` with the bounds of `inferred` where it has none."""
    if is_bounded(declared):
        return declared
    if isinstance(declared, UnionType):
        return UnionType(tuple(_narrow(each, inferred) for each in declared.options))
    match [
        declared,
        *(each for each in union_members(inferred) if same_erased_type(each, declared)),
    ]:
        case [IntType() as own, IntType() as other]:
            low = other.low if own.low is None else own.low
            high = other.high if own.high is None else own.high
            return (
                own if low is not None and high is not None and low > high else IntType(low, high)
            )
        case [RecordType() as own, RecordType() as other]:
            pairs = zip(own.fields, other.fields, strict=True)
            return replace(own, fields=tuple((n, _narrow(a, b)) for (n, a), (_, b) in pairs))
        case [ListType() as own, ListType() as other]:
            length = other.max_length if own.max_length is None else own.max_length
            return replace(own, element=_narrow(own.element, other.element), max_length=length)
        case [SetType() as own, SetType() as other]:
            return replace(own, element=_narrow(own.element, other.element))
        case [MapType() as own, MapType() as other]:
            return replace(
                own, key=_narrow(own.key, other.key), value=_narrow(own.value, other.value)
            )
        case _:
            return declared
