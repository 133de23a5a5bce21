"""Infer the types of locals and fields from the values that are stored in them.

    found = []                  the type of `found` is open
    found.append(m)             it is `list[Message]`, so the spec is lowered again

A round declares each local with the type that the earlier rounds found, as an annotation would.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from typing import Final, TypeAlias

from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.library_methods import INSERTIONS
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.core.types.type_error_messages import redefinition_error
from modelcheck.frontend.lowering.core.types.type_merging import merge_types
from modelcheck.frontend.lowering.expressions.comprehensions import lower_iterable
from modelcheck.frontend.lowering.expressions.lvalues import fresh_local_name
from modelcheck.frontend.lowering.expressions.tuple_unions import pairs_as_dict
from modelcheck.frontend.lowering.inference.live_ranges import split_live_range
from modelcheck.frontend.syntax.traversal import child_nodes, walk
from modelcheck.ir.type_relations.accessors import element_type, is_partial_type, union_members
from modelcheck.ir.types import (
    NEVER,
    NONE,
    BagType,
    ListType,
    MapType,
    RecordType,
    SetType,
    Type,
    UnionType,
)

_Refinement: TypeAlias = Callable[[Type], Type]

_INSERTING_METHODS: Final = frozenset({"add", "append", "appendleft", "insert", *INSERTIONS})
_EXTENDING_METHODS: Final = frozenset({"extend", "extendleft", "update"})


def rebinding_error(
    name: str, declared: Type, new: Type, target: ast.expr, scope: Scope
) -> LoweringError:
    """Return the error for binding a local at another type, and avoid it in the next round.

    The binding gets a name of its own if the old value is dead; otherwise the type is extended.
    """
    error = redefinition_error(name, declared, new, scope.span(target))
    facts, inference = scope.facts, scope.context.inference
    if facts.definition is None or _is_annotated(name, scope):
        return LoweringError(error)
    merged = merge_types(declared, new)
    if NONE not in {declared, new} and not is_partial_type(declared):
        names = (each for each in walk(target) if getattr(each, "id", None) == name)
        fresh = fresh_local_name(name, scope)
        split = split_live_range(facts.definition, next(names, target), fresh)
        if split is not None:
            facts.definition, inference.unsettled = split, error
            scope.local_names |= {fresh}
            return LoweringError(error)
    if merged is not None and name not in scope.parameters:
        _extend_local(name, merged, target, scope)
    return LoweringError(error)


def observe_stores(statement: ast.stmt, scope: Scope) -> None:
    """Extend the inferred types by what a statement stores, leaving out its nested blocks."""
    record_fields = scope.context.inference.record_fields
    if not (scope.facts.types or scope.instance.inferred_fields or record_fields):
        return
    match statement:
        case ast.Assign(targets=targets, value=value):
            for target in targets:
                _observe_assignment(target, value, scope)
        case ast.AnnAssign(target=target, value=ast.expr() as value):
            _observe_assignment(target, value, scope)
        case ast.AugAssign(target=target, op=ast.Add() | ast.BitOr(), value=value):
            _observe(target, lambda type_: _extended(type_, value, scope), scope)
        case _:
            pass
    for call in _calls_in(statement):
        match call:
            case ast.Call(func=ast.Attribute(value=place, attr=method), args=[*_, last]):
                _observe_method(call, place, method, last, scope)
            case _:
                pass


def observe_skipped_blocks(statement: ast.stmt, scope: Scope) -> None:
    """Lower the blocks of a statement whose test failed, perhaps for want of what they store."""
    is_open = any(each == NONE or is_partial_type(each) for each in _variable_types(scope))
    if is_open and isinstance(statement, ast.If | ast.While):
        reported = len(scope.context.diagnostics)
        with scope.nested_bindings({}):
            dispatch.lower_block(statement.body, scope)
            dispatch.lower_block(statement.orelse, scope)
        del scope.context.diagnostics[reported:]


def _variable_types(scope: Scope) -> Iterator[Type]:
    yield from scope.locals.values()
    yield from scope.context.inference.record_fields.values()
    yield from (scope.instance.fields[each] for each in scope.instance.inferred_fields)


def _calls_in(statement: ast.stmt) -> Iterator[ast.Call]:
    operands = (each for each in child_nodes(statement) if isinstance(each, ast.expr))
    return (each for operand in operands for each in walk(operand) if isinstance(each, ast.Call))


def _observe_assignment(target: ast.expr, value: ast.expr, scope: Scope) -> None:
    match target, value:
        case ast.Tuple(elts=targets), ast.Tuple(elts=values) if len(targets) == len(values):
            for each, item in zip(targets, values, strict=True):
                _observe_assignment(each, item, scope)
        case _, ast.BinOp(left, ast.Add() | ast.BitOr(), right) if ast.unparse(left) == ast.unparse(
            target
        ):
            _observe(target, lambda type_: _extended(type_, right, scope), scope)
        case ast.Name(), _:
            pass  # see `rebinding_error`
        case _:
            _observe(target, lambda type_: _merged(type_, value, scope), scope)


def _observe_method(
    call: ast.Call, place: ast.expr, method: str, argument: ast.expr, scope: Scope
) -> None:
    def insert(type_: Type) -> Type:
        if isinstance(type_, SetType | ListType):
            return replace(type_, element=_merged(type_.element, argument, scope))
        return type_

    if method in _INSERTING_METHODS:
        _observe(place, insert, scope)
    elif method in _EXTENDING_METHODS:
        _observe(place, lambda type_: _extended(type_, argument, scope), scope)
    elif method == "setdefault":
        _observe(call, lambda type_: type_, scope)


def _observe(place: ast.expr, refine: _Refinement, scope: Scope) -> None:
    """Apply `refine` to the part of an inferred variable's type that `place` selects."""
    if isinstance(place, ast.Name) and (source := _aliased_place(place.id, scope)) is not None:
        _observe(source, refine, scope)
    match place:
        case ast.Name(id=name) if name in scope.facts.types:
            _extend_local(name, _each_member(scope.facts.types[name], refine), place, scope)
        case ast.Attribute(value=owner, attr=name) if scope.is_self(owner):
            instance, inference = scope.instance, scope.context.inference
            if name in instance.inferred_fields:
                known = instance.fields[name]
                refined = refine(known) if _is_store(place) else _each_member(known, refine)
                if refined != known:
                    instance.fields[name] = inference.fields[instance.qualified_name(name)] = (
                        refined
                    )
                    inference.unsettled = redefinition_error(
                        name, known, refined, scope.span(place)
                    )
                    scope.report(inference.unsettled)  # this round's fields are out of date
        case ast.Attribute(attr=name):
            _observe_record_field(place, name, refine, scope)
        case ast.Subscript(value=base, slice=key) if not isinstance(key, ast.Slice):
            if isinstance(key, ast.Constant) and isinstance(key.value, str):
                _observe_record_field(place, key.value, refine, scope)
            item = refine if _is_store(place) else lambda type_: _each_member(type_, refine)
            _observe(base, lambda type_: _at_key(type_, key, item, scope), scope)
        case ast.Call(func=ast.Attribute(value=base, attr="setdefault"), args=[key, default]):

            def entry(type_: Type) -> Type:
                return _each_member(_merged(type_, default, scope), refine)

            _observe(base, lambda type_: _at_key(type_, key, entry, scope), scope)
        case _:
            pass


def _observe_record_field(
    place: ast.Attribute | ast.Subscript, field: str, refine: _Refinement, scope: Scope
) -> None:
    inference = scope.context.inference
    if all(name != field for _, name in inference.record_fields):
        return
    with suppress(LoweringError):  # reported when the statement is lowered
        for owner in union_members(dispatch.lower_expr(place.value, scope).type):
            cls = scope.context.classes.get(owner.name) if isinstance(owner, RecordType) else None
            if cls and not issubclass(cls, tuple) and (cls, field) in inference.record_fields:
                known = inference.record_fields[cls, field]
                refined = refine(known) if _is_store(place) else _each_member(known, refine)
                inference.observe_record_field(cls, field, refined, scope.span(place))


def _aliased_place(name: str, scope: Scope) -> ast.expr | None:
    """Return the `self.…` place in the first assignment to a local whose type is still open."""
    if not is_partial_type(scope.locals.get(name, NONE)) and name not in scope.facts.types:
        return None
    for node in (each for statement in scope.statements for each in walk(statement)):
        match node:
            case ast.Assign(targets=[ast.Name(id=target)], value=value) if target == name:
                root = value
                while isinstance(root, ast.Attribute | ast.Subscript):
                    root = root.value
                return value if scope.is_self(root) and root is not value else None
            case _:
                pass
    return None


def _is_store(place: ast.Attribute | ast.Subscript) -> bool:
    return isinstance(place.ctx, ast.Store)


def _each_member(type_: Type, refine: _Refinement) -> Type:
    members = tuple(map(refine, union_members(type_)))
    return UnionType(members) if len(members) > 1 else members[0]


def _at_key(type_: Type, key: ast.expr, refine: _Refinement, scope: Scope) -> Type:
    match type_:
        case MapType():
            return replace(type_, key=_merged(type_.key, key, scope), value=refine(type_.value))
        case ListType():
            return replace(type_, element=refine(type_.element))
        case BagType():
            return replace(type_, element=_merged(type_.element, key, scope))
        case _:
            return type_


def _merged(known: Type, value: ast.expr, scope: Scope) -> Type:
    with suppress(LoweringError):  # reported when the statement is lowered
        expected = None if known == NEVER else known
        return merge_types(known, dispatch.lower_expr(value, scope, expected).type) or known
    return known


def _extended(known: Type, values: ast.expr, scope: Scope) -> Type:
    """Return the type of a collection after the elements of `values` are added to it."""
    if isinstance(known, SetType | ListType | BagType):
        with suppress(LoweringError):
            added = element_type(lower_iterable(values, scope).type)
            return replace(known, element=merge_types(known.element, added) or known.element)
    if isinstance(known, MapType):
        with suppress(LoweringError):
            entries = pairs_as_dict(dispatch.lower_expr(values, scope, known), scope)
            return merge_types(known, entries.type) or known
    return known


def _extend_local(name: str, type_: Type, node: ast.expr, scope: Scope) -> None:
    known = scope.facts.types.get(name, NEVER)
    merged = merge_types(known, type_) or known
    if merged != known:
        scope.facts.types[name] = merged
        scope.context.inference.unsettled = redefinition_error(
            name, known, merged, scope.span(node)
        )


def _is_annotated(name: str, scope: Scope) -> bool:
    nodes = (each for statement in scope.statements for each in walk(statement))
    return any(
        isinstance(each, ast.AnnAssign) and getattr(each.target, "id", None) == name
        for each in nodes
    )
