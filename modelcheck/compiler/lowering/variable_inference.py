"""Infer the types of locals and fields from the values that are stored in them.

    found = []                  the type of `found` is open
    found.append(m)             it is `list[Message]`, so the spec is lowered again

A round declares each local with the type that the earlier rounds found, as an annotation would.

A value counts also if it is added through an alias or by a helper.  A local may be reused for a
value of another type.  A helper's result has the union of the types that it returns.  Where two
`frozenset`s, `Map`s or variable-length tuples meet, as in `a if c else b`, the result has the union
of their element types.

Algorithm: type inference by fixpoint iteration, and live range splitting.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from copy import copy
from dataclasses import replace
from functools import partial
from typing import Final, NamedTuple, TypeAlias, TypeVar, cast

from modelcheck.compiler.lowering.core import dispatch
from modelcheck.compiler.lowering.core.context import LoweringError
from modelcheck.compiler.lowering.core.method_rewrites import access_root
from modelcheck.compiler.lowering.core.scope import COMPREHENSIONS, Scope
from modelcheck.compiler.lowering.core.type_errors import redefinition_error
from modelcheck.compiler.lowering.core.unions import merge_types
from modelcheck.compiler.lowering.expressions.comprehensions import lower_iterable
from modelcheck.compiler.lowering.expressions.lvalues import fresh_local_name
from modelcheck.compiler.lowering.expressions.tuple_unions import pairs_as_dict
from modelcheck.compiler.lowering.resolution.component_types import observe_argument
from modelcheck.compiler.release_history import Fallback
from modelcheck.ir import types as ty
from modelcheck.ir.collection_methods import INSERTING_METHODS, INSERTIONS, Effect, methods_with
from modelcheck.ir.type_relations import (
    element_type,
    erase_bounds,
    is_assignable,
    is_partial_type,
    make_union,
    union_members,
)
from modelcheck.ir.types import Type
from modelcheck.loader.syntax.traversal import child_nodes, is_name, of_type, walk
from modelcheck.source.span import is_in_source_order, origin_of

_Refinement: TypeAlias = Callable[[Type], Type]

_INSERTING_METHODS: Final = INSERTING_METHODS.union(INSERTIONS)
_EXTENDING_METHODS: Final = methods_with(Effect.ADDS_MANY)

_N = TypeVar("_N", bound=ast.AST)


def rebinding_error(
    name: str, declared: Type, new: Type, target: ast.expr, scope: Scope
) -> LoweringError:
    """Return the error for binding a local at another type, and avoid it in the next round.

    The binding gets a name of its own if the old value is dead; otherwise the type is extended.
    """
    error = redefinition_error(name, declared, new, scope.span(target))
    facts, inference = scope.facts, scope.context.inference
    if facts.definition is None or is_annotated(name, scope):
        if isinstance(new, ty.UnionType):  # as for an argument of an inlined generator
            hint = f"widen the annotation of `{name}`, or first narrow the value with an `assert`"
            error = replace(error, instead=hint)
        return LoweringError(error)
    merged = merge_types(declared, new)
    if ty.NONE not in {declared, new} and not is_partial_type(declared):
        names = (node for node in walk(target) if getattr(node, "id", None) == name)
        fresh = fresh_local_name(name, scope)
        split = _split_live_range(facts.definition, next(names, target), fresh)
        if split is not None:
            facts.definition, inference.unsettled = split, error
            scope.local_names |= {fresh}
            return LoweringError(error)
    if merged is not None and name not in scope.parameters:
        _extend_local(name, merged, target, scope)
    return LoweringError(error)


def observe_stores(statement: ast.stmt, scope: Scope) -> None:
    """Extend the inferred types by what a statement stores, leaving out its nested blocks."""
    is_inferring = scope.facts.types or scope.instance.inferred_fields or scope.origins
    if not (is_inferring or scope.context.inference.record_fields or origin_of(statement)):
        return
    match statement:
        case ast.For(target=ast.Name(name) | ast.Tuple([_, ast.Name(name)]), iter=items):
            scope.origins[name] = ast.Starred(items), scope
        case ast.Return(ast.Name() as value) if scope.return_type and not scope.infers_result:
            observe_use(value, scope.return_type, scope)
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
        if isinstance(call.func, ast.Attribute) and call.args:
            _observe_method(call, call.func, scope)


def observe_result(target: ast.expr, stored: Type, scope: Scope) -> None:
    """Extend a target's type by what only its statement computes, as in `a.x, b = items.pop()`."""
    with scope.context.noting_new_facts():
        _observe(target, lambda known: merge_types(known, stored) or known, scope)


def observe_use(value: ast.expr, declared: Type, scope: Scope) -> None:
    """Complete the type of a local collection that is used where a type is `declared`."""
    known = scope.facts.types.get(value.id) if isinstance(value, ast.Name) else None
    if known and known != ty.NEVER:
        for member in union_members(erase_bounds(declared)):
            is_wider = member != known and is_assignable(known, member)
            if is_wider and scope.context.releases.uses(Fallback.OBJECTS):
                _observe(value, lambda _, wider=member: wider, scope)


def observe_skipped_blocks(statement: ast.stmt, scope: Scope) -> None:
    """Lower the blocks of a statement whose test failed, perhaps for want of what they store."""
    is_open = any(type_ == ty.NONE or is_partial_type(type_) for type_ in _variable_types(scope))
    if isinstance(statement, ast.For) and scope.context.inference.record_fields:
        is_open = True  # a field may gain a class
    elif not isinstance(statement, ast.If | ast.While):
        return
    if is_open:
        reported = len(scope.context.diagnostics)
        with scope.nested_bindings({}):
            dispatch.lower_block(statement.body, scope)
            dispatch.lower_block(statement.orelse, scope)
        del scope.context.diagnostics[reported:]


def _variable_types(scope: Scope) -> Iterator[Type]:
    yield from scope.locals.values()
    yield from scope.context.inference.record_fields.values()
    yield from (scope.instance.fields[field] for field in scope.instance.inferred_fields)


def _calls_in(statement: ast.stmt) -> list[ast.Call]:
    operands = (node for node in child_nodes(statement) if isinstance(node, ast.expr))
    return of_type(walk(*operands), ast.Call)


def _observe_assignment(target: ast.expr, value: ast.expr, scope: Scope) -> None:
    match target, value:
        case ast.Tuple(elts=targets), ast.Tuple(elts=values) if len(targets) == len(values):
            for subtarget, item in zip(targets, values, strict=True):
                _observe_assignment(subtarget, item, scope)
        case ast.Tuple(elts=targets), _:  # only the keys; for the items, see `observe_result`
            for entry in (x for x in targets if isinstance(x, ast.Subscript)):
                observe_result(entry, ty.NEVER, scope)
        case _, ast.BinOp(left, ast.Add() | ast.BitOr(), right) if ast.unparse(left) == ast.unparse(
            target
        ):
            _observe(target, lambda type_: _extended(type_, right, scope), scope)
        case ast.Name(name), _:
            scope.origins[name] = value, scope  # for the local's own type, see `rebinding_error`
        case _:
            _observe(target, lambda type_: _merged(type_, value, scope), scope)


def _observe_method(call: ast.Call, function: ast.Attribute, scope: Scope) -> None:
    place, method, argument = function.value, function.attr, call.args[-1]

    def insert(type_: Type) -> Type:
        if isinstance(type_, ty.SetType | ty.ListType):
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
    if isinstance(place, ast.Name) and place.id in scope.origins:
        with scope.context.noting_new_facts():
            _observe_origin(place.id, refine, scope)
    match place:
        case ast.Name(id=name) if name in scope.facts.types:
            _extend_local(name, _each_member(scope.facts.types[name], refine), place, scope)
        case ast.Attribute(value=owner, attr=name) if instance := scope.writable_instance(owner):
            inference = scope.context.inference
            if instance.inferred_variables and name in instance.fields and not scope.is_self(owner):
                # An inlined method has no call whose arguments would bind the type variables.
                context, stored = scope.context, _refine_place(place, instance.fields[name], refine)
                for cls in instance.cls.__mro__:
                    annotation = context.annotations_of(cls).get(name)
                    observe_argument(instance, annotation, stored, context, scope.span(place))
            if name in instance.inferred_fields:
                known = instance.fields[name]
                refined = _refine_place(place, known, refine)
                if refined != known:
                    span = scope.span(place)
                    inference.check_growth(name, known, refined, span)
                    instance.fields[name] = refined
                    inference.fields[instance.qualified_name(name)] = refined
                    inference.unsettled = redefinition_error(name, known, refined, span)
                    scope.report(inference.unsettled)  # this round's fields are out of date
        case ast.Attribute(attr=name):
            _observe_record_field(place, name, refine, scope)
        case ast.Subscript(value=base, slice=key) if not isinstance(key, ast.Slice):
            if isinstance(key, ast.Constant) and isinstance(key.value, str):
                _observe_record_field(place, key.value, refine, scope)
            item = partial(_refine_place, place, refine=refine)
            _observe(base, lambda type_: _at_key(type_, key, item, scope), scope)
        case ast.Call(func=ast.Attribute(value=base, attr="setdefault"), args=[key, default]):

            def entry(type_: Type) -> Type:
                return _each_member(_merged(type_, default, scope), refine)

            _observe(base, lambda type_: _at_key(type_, key, entry, scope), scope)
        case _:
            pass


def _observe_origin(name: str, refine: _Refinement, scope: Scope) -> None:
    """Apply `refine` to the place of which a local or parameter is an alias."""

    def refine_items(type_: Type) -> Type:
        match type_:
            case ty.MapType():
                return replace(type_, value=_each_member(type_.value, refine))
            case ty.ListType():
                return replace(type_, element=_each_member(type_.element, refine))
            case _:
                return type_

    origin, owner = scope.origins.pop(name)  # or else `row = row[0]` would never end
    match origin:
        case ast.Call(ast.Attribute(container, "get")) | ast.Starred(
            ast.Call(ast.Attribute(container, "values" | "items")) | container
        ):  # a star stands for the items of a loop
            _observe(container, refine_items, owner)
        case _:
            _observe(origin, refine, owner)
    scope.origins[name] = origin, owner


def _observe_record_field(
    place: ast.Attribute | ast.Subscript, field: str, refine: _Refinement, scope: Scope
) -> None:
    inference = scope.context.inference
    if all(name != field for _, name in inference.record_fields):
        return
    with suppress(LoweringError):  # reported when the statement is lowered
        for owner in union_members(dispatch.lower_expr(place.value, scope).type):
            cls = (
                scope.context.classes.get(owner.name) if isinstance(owner, ty.RecordType) else None
            )
            if cls and not issubclass(cls, tuple) and (cls, field) in inference.record_fields:
                known = inference.record_fields[cls, field]
                refined = _refine_place(place, known, refine)
                inference.observe_record_field(cls, field, refined, scope.span(place))


def _aliased_place(name: str, scope: Scope) -> ast.expr | None:
    """Return the `self.…` place in the first assignment to a local whose type is still open."""
    if not is_partial_type(scope.locals.get(name, ty.NONE)) and name not in scope.facts.types:
        return None
    for node in scope.nodes():
        match node:
            case ast.Assign(targets=[ast.Name(id=target)], value=value) if target == name:
                root = access_root(value)
                return value if scope.is_self(root) and root is not value else None
            case _:
                pass
    return None


def _refine_place(place: ast.Attribute | ast.Subscript, known: Type, refine: _Refinement) -> Type:
    """Refine a place's type: a store may add a member to a union, a mutation changes each."""
    return refine(known) if isinstance(place.ctx, ast.Store) else _each_member(known, refine)


def _each_member(type_: Type, refine: _Refinement) -> Type:
    return make_union(map(refine, union_members(type_)))


def _at_key(type_: Type, key: ast.expr, refine: _Refinement, scope: Scope) -> Type:
    match type_:
        case ty.MapType():
            return replace(type_, key=_merged(type_.key, key, scope), value=refine(type_.value))
        case ty.ListType():
            return replace(type_, element=refine(type_.element))
        case ty.BagType():
            return replace(type_, element=_merged(type_.element, key, scope))
        case _:
            return type_


def _merged(known: Type, value: ast.expr, scope: Scope) -> Type:
    with suppress(LoweringError):  # reported when the statement is lowered
        expected = None if known == ty.NEVER else known
        return merge_types(known, dispatch.lower_expr(value, scope, expected).type) or known
    return known


def _extended(known: Type, values: ast.expr, scope: Scope) -> Type:
    """Return the type of a collection after the elements of `values` are added to it."""
    if isinstance(known, ty.SetType | ty.ListType | ty.BagType):
        with suppress(LoweringError):
            added = element_type(lower_iterable(values, scope).type)
            return replace(known, element=merge_types(known.element, added) or known.element)
    if isinstance(known, ty.MapType):
        with suppress(LoweringError):
            entries = pairs_as_dict(dispatch.lower_expr(values, scope, known), scope)
            return merge_types(known, entries.type) or known
    return known


def _extend_local(name: str, type_: Type, node: ast.expr, scope: Scope) -> None:
    known = scope.facts.types.get(name, ty.NEVER)
    merged = merge_types(known, type_) or known
    if merged != known:
        scope.context.inference.check_growth(name, known, merged, scope.span(node))
        scope.facts.types[name] = merged
        scope.context.inference.unsettled = redefinition_error(
            name, known, merged, scope.span(node)
        )


def is_annotated(name: str, scope: Scope) -> bool:
    targets = (node.target for node in of_type(scope.nodes(), ast.AnnAssign))
    return any(getattr(target, "id", None) == name for target in targets)


# --- Live range splitting: rename a local that is reused for an unrelated value.
#
# for p in Process: ...            for p in Process: ...
# for p in range(3): use(p)   ->   for p_2 in range(3): use(p_2)


class _Region(NamedTuple):
    """The targets of a binding, and the nodes that it dominates."""

    targets: frozenset[ast.AST]
    nodes: frozenset[ast.AST]


def _split_live_range(
    definition: ast.FunctionDef, target: ast.AST, fresh: str
) -> ast.FunctionDef | None:
    """Rename the binding `target` and its uses to `fresh`, in a copy of the function.

    Return `None` if a use elsewhere may see that binding. Unchanged subtrees are shared.
    """
    if not isinstance(target, ast.Name):
        return None
    name, nodes = target.id, walk(definition)
    if any(
        _is_beyond_analysis(node, name) for node in nodes[1:] if node not in definition.args.args
    ):
        return None
    regions = [*_regions(nodes, name)]
    own = next((region for region in regions if target in region.targets), None)
    if own is None:
        return None
    updated = {node.target for node in nodes if isinstance(node, ast.AugAssign)}
    for use in _occurrences(nodes, name):
        if use in own.nodes or (isinstance(use.ctx, ast.Store) and use not in updated):
            continue
        enclosing = [region.nodes for region in regions if use in region.nodes]
        innermost = min(enclosing, key=len, default=frozenset(nodes))
        if target in innermost and _may_follow(use, target, innermost, definition):
            return None
    return _rename(definition, frozenset(_occurrences(own.targets | own.nodes, name)), fresh)


def _is_beyond_analysis(node: ast.AST, name: str) -> bool:
    match node:
        case ast.FunctionDef() | ast.Assign(value=ast.Lambda()):
            return any(_occurrences(walk(node), name))
        case ast.arg(arg=bound) | ast.MatchAs(name=bound) | ast.MatchStar(name=bound):
            return bound == name
        case _:
            return False


def _occurrences(nodes: Iterable[ast.AST], name: str) -> Iterator[ast.Name]:
    return (node for node in nodes if is_name(node, name))


def _subtrees(roots: Iterable[ast.AST]) -> frozenset[ast.AST]:
    return frozenset(walk(*roots))


def _regions(nodes: list[ast.AST], name: str) -> Iterator[_Region]:
    def bindings(targets: Iterable[ast.expr]) -> frozenset[ast.AST]:
        names = _occurrences(_subtrees(targets), name)
        return frozenset(node for node in names if isinstance(node.ctx, ast.Store))

    for node in nodes:
        if isinstance(node, ast.For) and (targets := bindings([node.target])):
            yield _Region(targets, _subtrees(node.body))
        elif isinstance(node, COMPREHENSIONS) and bindings(
            clause.target for clause in node.generators
        ):
            yield _Region(frozenset(), _subtrees([node]) - _subtrees([node.generators[0].iter]))
        for block in (getattr(node, "body", None), getattr(node, "orelse", None)):
            statements = cast("list[ast.stmt]", block) if isinstance(block, list) else []
            for index, statement in enumerate(statements):
                if isinstance(statement, ast.Assign) and (targets := bindings(statement.targets)):
                    yield _Region(targets, _subtrees(statements[index + 1 :]))


def _may_follow(
    use: ast.Name, target: ast.Name, region: frozenset[ast.AST], definition: ast.FunctionDef
) -> bool:
    """Return whether `use` may be evaluated after `target` is bound, without leaving `region`."""
    is_operand = False
    for node in region:
        if isinstance(node, ast.For | ast.While) and {use, target} <= _subtrees(node.body):
            return True
        if isinstance(node, ast.While) and use in walk(node.test) and target in walk(node):
            return True
        if isinstance(node, ast.Assign) and target in walk(node):
            is_operand = use in walk(node.value)
        if isinstance(node, ast.For) and target in walk(node.target):
            is_operand = use in walk(node.iter)
    is_later = (use.lineno, use.col_offset) > (target.lineno, target.col_offset)
    return not is_operand and (is_later or not is_in_source_order(definition.body))


def _rename(node: _N, names: frozenset[ast.AST], fresh: str) -> _N:
    children = {child: _rename(child, names, fresh) for child in child_nodes(node)}
    if node not in names and all(old is new for old, new in children.items()):
        return node
    result = copy(node)
    for attribute, value in ast.iter_fields(node):
        if isinstance(value, list):
            items = cast("list[ast.AST]", value)
            setattr(result, attribute, [children.get(item, item) for item in items])
        elif isinstance(value, ast.AST):
            setattr(result, attribute, children.get(value, value))
    if isinstance(result, ast.Name):
        result.id = fresh
    return result
