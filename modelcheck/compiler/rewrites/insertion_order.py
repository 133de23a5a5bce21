"""Define the iteration order of dicts whose insertion order never changes.

    self.load = {p: 0 for p in range(N)}      # in @init; later steps only change the values
    next(p for p, n in self.load.items() if n == 0)

The engines keep a dict's keys in canonical order.  That is CPython's order if the dict is built in
ascending order, and no key is added or removed afterwards.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import pairwise

from modelcheck.compiler.checks.call_graph import CallGraph
from modelcheck.compiler.lowering.core.builders import bind, iterator
from modelcheck.compiler.rewrites.function_map import map_body
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir.expr import Expr
from modelcheck.ir.iteration_order import has_defined_order
from modelcheck.ir.module import Module
from modelcheck.ir.traversal import Node, has_node, is_statement_without, replace_children, walk
from modelcheck.ir.type_relations import unorderable_component
from modelcheck.ir.types import EnumType, IterableType, ListType, MapType, StrType, TupleType
from modelcheck.ir.values import Value, canonical_key
from modelcheck.ir.writes import written_fields
from modelcheck.passes.expr_properties import is_generator_expression


def fixed_order_fields(module: Module) -> frozenset[str]:
    """Return the dict fields whose keys are always the same, in ascending order."""
    sources = fixed_key_sources(module).items()
    return frozenset(
        x for x, keys in sources if not isinstance(keys, ex.Domain) or has_defined_order(keys)
    )


def fixed_key_sources(module: Module) -> dict[str, Expr]:
    """Return the keys of the dict fields that are always in canonical order in CPython too."""
    call_graph = CallGraph()
    bodies = [
        (function, call_graph.nodes(function)) for function in call_graph.all_functions(module)
    ]
    return {
        field.name: keys
        for field in module.fields
        if isinstance(field.type, MapType)
        and field.type.default is None
        and (keys := _fixed_keys(field.name, bodies)) is not None
    }


def _fixed_keys(name: str, bodies: Sequence[tuple[st.Function, Sequence[Node]]]) -> Expr | None:
    """Return the keys that all assignments give the field, unless a store may add one."""
    sources: set[Expr | None] = set()
    stores: list[tuple[st.Function, Expr]] = []
    for function, nodes in bodies:
        for node in nodes:
            match node:
                case st.Assign(st.FieldPlace(field), value) if field == name:
                    sources.add(_ascending_keys(value))
                case st.CallStmt(result=st.FieldPlace(field)) if field == name:
                    return None
                case (
                    st.Assign(st.KeyPlace(st.FieldPlace(field), key))
                    | st.CallStmt(result=st.KeyPlace(st.FieldPlace(field), key))
                ) if field == name and not _reads_entry_first(node, name, key):
                    if not _follows_lookup(node, function, name, key):
                        stores.append((function, key))
                case _:
                    pass
    source = sources.pop() if len(sources) == 1 else None
    is_fixed = source is not None and (
        isinstance(source, ex.Domain)  # every possible key is present
        or all(_is_existing_key(key, name, source, function) for function, key in stores)
    )
    return source if is_fixed else None


def _ascending_keys(value: Expr) -> Expr | None:
    """Return the keys of a dict expression, if they are constant and ascending."""
    match value:
        case ex.MapComprehension(
            ex.Local(key), _, (ex.Generator((target,), False, source, ()),)
        ) if key == target:
            return source if _is_constant_and_ascending(source) else None
        case ex.MapLiteral(items, type_):
            keys = ex.ListLiteral(tuple(key for key, _ in items), ListType(type_.key))
            return keys if _is_constant_and_ascending(keys) else None
        case _:
            return None


def _is_constant_and_ascending(source: Expr) -> bool:
    match source:
        case ex.Domain():
            return True
        case ex.Range(step=ex.Literal(1)):
            return not has_node((ex.Local, ex.FieldRead, ex.Call, ex.OneOf), source)
        case ex.Constant(value=tuple(values)):
            return _is_ascending(values)
        case ex.ListLiteral(items):
            values = [item.value for item in items if isinstance(item, ex.Literal | ex.Constant)]
            return len(values) == len(items) and _is_ascending(values)
        case _:
            return False


def _is_ascending(values: Sequence[Value]) -> bool:
    return all(a < b for a, b in pairwise(map(canonical_key, values)))


def _reads_entry_first(statement: Node, name: str, key: Expr) -> bool:
    """Return whether a store to `name[key]` raises if the key is missing, as `+=` does."""
    match statement:
        case st.Assign(in_place=True):
            return True
        case st.Assign(value=ex.Arith(left=ex.Lookup(ex.FieldRead(field), other))):
            return field == name and other == key and not has_node((ex.Call, ex.OneOf), key)
        case _:
            return False


def _follows_lookup(store: Node, function: st.Function, name: str, key: Expr) -> bool:
    """Return whether the statement before a store to `name[key]` raises if the key is missing."""
    for previous, statement in pairwise(function.body):
        match previous:
            case st.Require(
                ex.Compare(left=ex.Lookup(ex.FieldRead(field), ex.Local() as other))
            ) if statement is store:
                return field == name and other == key
            case _:
                pass
    return False


def _is_existing_key(key: Expr, name: str, source: Expr, function: st.Function) -> bool:
    """Return whether `key` is one of the constant keys, or a variable that ranges over them."""

    def has_only_keys(container: Expr) -> bool:
        match container:
            case ex.FieldRead(field) | ex.Keys(ex.FieldRead(field)):
                return field == name
            case ex.Call(
                st.Function(body=(st.Return(ex.ListComprehension(ex.Local(item), (clause,))),))
            ):
                keys = clause.iterable
                if clause.unpack and isinstance(keys, ex.Items):
                    return clause.targets[0] == item and has_only_keys(keys.operand)
                return not clause.unpack and clause.targets == (item,) and has_only_keys(keys)
            case _:
                return container == source

    if not isinstance(key, ex.Local):
        return isinstance(source, ex.ListLiteral) and key in source.elements
    for node in walk(*function.body):
        match node:
            case st.Assign(st.LocalPlace(local)) | st.CallStmt(result=st.LocalPlace(local)) if (
                local == key.name
            ):
                return False
            case st.For((target, _), True, ex.Items(table)) if target == key.name and has_only_keys(
                table
            ):
                pass
            case st.For(targets, unpack, iterable) if key.name in targets:
                if unpack or not has_only_keys(iterable):
                    return False
            case _:
                pass
    return all(parameter.name != key.name for parameter in function.parameters) or any(
        isinstance(guard, ex.Membership) and guard.element == key and has_only_keys(guard.container)
        for guard in _leading_guards(function)
    )


def _leading_guards(function: st.Function) -> Iterator[Expr]:
    for statement in function.body:
        if not isinstance(statement, st.Require):
            return
        yield from (
            statement.test.operands if isinstance(statement.test, ex.And) else [statement.test]
        )


def order_views(function: st.Function, fields: frozenset[str]) -> st.Function:
    """Return `function` with the views of the dicts `fields` iterating in ascending key order."""

    def visit(node: Node, names: frozenset[str]) -> Node:
        if is_statement_without(node, ex.Keys, ex.MapValues, ex.Items, ex.ListComprehension):
            return node
        match node:
            case (
                ex.Keys(ex.FieldRead(name) as table)
                | ex.MapValues(ex.FieldRead(name) as table)
                | ex.Items(ex.FieldRead(name) as table)
            ) if name in names:
                return _ordered_view(node, table)
            case st.For(iterable=iterable) if not isinstance(iterable, ex.Keys):
                # CPython reads the values lazily, so it would see what the body writes.
                calls_helper = has_node(st.CallStmt, node)
                stable = frozenset[str]() if calls_helper else names - written_fields([node])
                return replace_children(
                    node, lambda child: visit(child, stable if child is iterable else names)
                )
            case _:
                result = replace_children(node, lambda child: visit(child, names))
                if is_generator_expression(result):
                    return replace(
                        result, type=replace(result.type, ordered=has_defined_order(result))
                    )
                return result

    return map_body(function, lambda statement: visit(statement, fields))


def _ordered_view(view: ex.Keys | ex.MapValues | ex.Items, table: ex.FieldRead) -> Expr:
    type_, span = table.type, view.span
    if not isinstance(type_, MapType):
        return view
    if isinstance(type_.key, EnumType) and not isinstance(type_.key, StrType):
        key, generator = bind(
            "the key", ex.Domain(type_.key, IterableType(type_.key, ordered=True), span=span)
        )
        generator = replace(generator, conditions=(ex.Membership(key, table, span=span),))
    elif unorderable_component(type_.key) is None:
        keys = ex.Keys(table, IterableType(type_.key, ordered=False), span=span)
        key, generator = bind("the key", ex.Sorted(keys, False, ListType(type_.key), span=span))
    else:
        return view
    value = ex.Lookup(table, key, type_.value, span=span)
    if isinstance(view, ex.Items):
        pair = ex.MakeTuple((key, value), TupleType((key.type, value.type)), span=span)
        return iterator(pair, [generator], span)
    return iterator(key if isinstance(view, ex.Keys) else value, [generator], span)
