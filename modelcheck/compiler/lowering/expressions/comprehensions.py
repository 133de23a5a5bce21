"""Lower comprehensions, generator expressions and iterables."""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import lru_cache
from itertools import pairwise
from typing import TypeVar

from modelcheck.compiler.lowering.core import dispatch
from modelcheck.compiler.lowering.core.builders import singleton
from modelcheck.compiler.lowering.core.coercions import as_variadic
from modelcheck.compiler.lowering.core.context import LoweringError
from modelcheck.compiler.lowering.core.narrowing import narrowing_maps
from modelcheck.compiler.lowering.core.scope import Scope
from modelcheck.compiler.lowering.core.type_errors import format_type, not_narrowed_error
from modelcheck.compiler.lowering.expressions import collection_literals, strings, tuple_unions
from modelcheck.compiler.lowering.expressions.lvalues import fresh_local_name, is_ever_read
from modelcheck.compiler.lowering.resolution.name_resolution import written_keys
from modelcheck.compiler.release_history import Fallback
from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.traversal import free_names
from modelcheck.ir.type_relations import (
    element_type,
    has_iteration_order,
    item_types,
    try_element_type,
)
from modelcheck.ir.types import Type
from modelcheck.loader.errors import expressions
from modelcheck.loader.errors.typing import NotIterable
from modelcheck.loader.syntax.parser import parse
from modelcheck.loader.syntax.traversal import CACHED_MODULES, all_names, of_type, walk
from modelcheck.source.span import SourceFile

_T = TypeVar("_T")


def lower_comprehension(
    node: ast.SetComp | ast.ListComp | ast.DictComp | ast.GeneratorExp,
    scope: Scope,
    expected: Type | None,
) -> Expr:
    """Lower a comprehension; a generator expression gets an `IterableType`."""
    span = scope.span(node)
    match node:
        case ast.DictComp(value=None):  # pyright: ignore[reportUnnecessaryComparison]  # `{**row for row in rows}`, since Python 3.15
            raise LoweringError(expressions.StarredArgument(span=span))
        case ast.DictComp():
            return _lower_dict_comprehension(node, scope, expected)
        case ast.GeneratorExp():
            hint = expected.element if isinstance(expected, ty.IterableType) else None
        case _:
            kind = ty.SetType if isinstance(node, ast.SetComp) else ty.ListType
            hint = collection_literals.expected_element(expected, kind)
    generators, lowered = lower_generators(
        node.generators, scope, lambda: dispatch.lower_expr(node.elt, scope, hint)
    )
    if isinstance(node, ast.GeneratorExp):
        in_order = all(has_iteration_order(generator.iterable.type) for generator in generators)
        iterable_type = ty.IterableType(lowered.type, ordered=in_order)
        return ex.ListComprehension(lowered, generators, iterable_type, span=span)
    element = collection_literals.infer_element_type((lowered,), hint)
    if isinstance(node, ast.ListComp):
        return ex.ListComprehension(lowered, generators, ty.ListType(element), span=span)
    collection_literals.check_hashable(element, "a member of a set", lowered)
    return ex.SetComprehension(lowered, generators, ty.SetType(element), span=span)


def _lower_dict_comprehension(node: ast.DictComp, scope: Scope, expected: Type | None) -> Expr:
    key_hint, value_hint = collection_literals.expected_entry(expected)

    def item() -> tuple[Expr, Expr]:
        key = dispatch.lower_expr(node.key, scope, key_hint)
        return key, dispatch.lower_expr(node.value, scope, value_hint)

    generators, (key, value) = lower_generators(node.generators, scope, item)
    key_type = collection_literals.infer_element_type((key,), key_hint)
    type_ = ty.MapType(key_type, collection_literals.infer_element_type((value,), value_hint))
    collection_literals.check_hashable(key_type, "a key", key)
    return ex.MapComprehension(key, value, generators, type_, span=scope.span(node))


def lower_generators(
    nodes: list[ast.comprehension], scope: Scope, lower_body: Callable[[], _T]
) -> tuple[tuple[ex.Generator, ...], _T]:
    """Lower the `for` and `if` clauses, and call `lower_body` with their variables in scope.

    Raises: `LoweringError` if an iterable is not iterable.
    """
    with scope.nested_bindings({}):
        generators: list[ex.Generator] = []
        for index, node in enumerate(nodes):
            if node.is_async:
                raise LoweringError(
                    expressions.AsynchronousCode("async for", span=scope.span(node.target))
                )
            iterable = lower_iterable(node.iter, scope)
            if index == 0:
                _shadow_targets(nodes, scope)
            generators += _target_bindings(node.target, iterable, scope)
            conditions: list[Expr] = []
            for test in node.ifs:
                condition = dispatch.lower_condition(test, scope)
                conditions.append(condition)
                scope.narrow(narrowing_maps(condition)[0])
            generators[-1] = replace(generators[-1], conditions=tuple(conditions))
        _check_rebindings(generators)
        return tuple(generators), lower_body()


def _check_rebindings(generators: list[ex.Generator]) -> None:
    """Refuse a rebinding that the next iteration of an enclosing clause would read.

    In `for q in a for v in b if q for q in c`, CPython has one `q`, so for the second `v` the test
    sees an element of `c`.  In the IR, each clause binds a variable of its own.
    """
    bound: set[str] = set()
    repeated: set[str] = set()  # A loop has started since the latest binding of these,
    carried: set[str] = set()  # and these are read inside that loop.
    for previous, generator in pairwise(generators):
        bound.update(previous.targets)
        match previous.iterable:
            case ex.ListLiteral((_,)):  # It has no next iteration.
                pass
            case _:
                repeated |= bound
        repeated.difference_update(previous.targets)
        if repeated:
            carried |= repeated & free_names(*previous.conditions, generator.iterable)
        if names := carried.intersection(generator.targets):
            raise LoweringError(expressions.ParameterReassigned(min(names), span=generator.span))


def _target_bindings(target: ast.expr, iterable: Expr, scope: Scope) -> Iterator[ex.Generator]:
    """Yield the generators of `for target in iterable`, and bind the names in `scope`."""
    names, nested = loop_targets(target, iterable, scope)
    _bind_targets(names, scope)
    unpack = is_unpacked_by_loop(target, nested)
    yield ex.Generator(tuple(names), unpack, iterable, (), span=scope.span(target))
    for subtarget, name in nested:
        value = ex.Local(name, names[name], span=scope.span(subtarget))
        yield from _nested_target_bindings(subtarget, value, scope)


def _nested_target_bindings(target: ast.expr, value: Expr, scope: Scope) -> Iterator[ex.Generator]:
    """Yield generators that unpack a nested target by iterating over `[value]`."""
    if isinstance(target, ast.Tuple | ast.List) and _needs_assignment(target.elts, value.type):
        value = tuple_unions.narrow_unpacked(value, target.elts, scope)
        if tuple_unions.can_unpack(value.type, target.elts):
            items = tuple_unions.unpacked_items(value, target.elts)
        elif isinstance(value.type, ty.ListType) and target.elts and not ty.is_text(value.type):
            items = tuple_unions.unpacked_list(value, target.elts)
        else:
            raise unpack_error(target, value.type, scope)
        for subtarget, item in zip(target.elts, items, strict=True):
            inner = subtarget.value if isinstance(subtarget, ast.Starred) else subtarget
            yield from _nested_target_bindings(inner, item, scope)
        return
    yield from _target_bindings(target, singleton(value), scope)


def _shadow_targets(nodes: list[ast.comprehension], scope: Scope) -> None:
    """Hide outer variables named like the targets; only the first iterable can see them."""
    names = {name: ty.NEVER for node in nodes for name in all_names(node.target)}
    scope.locals = {**scope.locals, **names}
    scope.assigned = scope.assigned - names.keys()


def _bind_targets(names: dict[str, Type], scope: Scope) -> None:
    """Bind names until the enclosing `scope.nested_bindings` block ends."""
    scope.locals = {**scope.locals, **names}
    scope.assigned = scope.assigned | names.keys()
    scope.poisoned = scope.poisoned - names.keys()
    for name in names:
        scope.invalidate_narrowing("local", name)


def lower_iterable(node: ast.expr, scope: Scope) -> Expr:
    """Lower the iterable of a loop or comprehension; a dict yields its keys.

    Raises: `LoweringError` (MC213) if the value is not iterable.
    """
    iterable = dispatch.lower_expr(tuple_literal_as_list(node), scope)
    # Only there: in a step, the Python engine sorts the keys of a dict that it iterates.
    keys = written_keys(node, scope)
    if keys and _names_processes(node, scope) and scope.context.releases.uses(Fallback.OBJECTS):
        iterable = dispatch.lower_expr(keys, scope)
    return as_iterable(strings.as_text(iterable, scope))


def _names_processes(node: ast.expr, scope: Scope) -> bool:
    """Return whether `node` is the `x` of `@process(x)` or `@process(tuple(x))`."""
    forms = ast.unparse(node), f"tuple({ast.unparse(node)})"
    domains = _process_domains(scope.unit.source)
    return any(x.lineno == node.lineno and ast.unparse(x) in forms for x in domains)


@lru_cache(maxsize=CACHED_MODULES)
def _process_domains(source: SourceFile) -> tuple[ast.expr, ...]:
    methods = of_type(walk(parse(source)), ast.FunctionDef)
    marks = (x for method in methods for x in method.decorator_list if isinstance(x, ast.Call))
    return tuple(x for mark in marks if ast.unparse(mark.func) == "process" for x in mark.args)


def as_iterable(value: Expr) -> Expr:
    """Like `lower_iterable`, for a lowered value."""
    iterable = as_variadic(value)
    if isinstance(iterable.type, ty.UnionType):
        raise not_narrowed_error(iterable, "elements")
    if ty.is_dict_record(iterable.type):
        hint = "this dict is compiled as a record: write out its keys in a tuple, in their order"
        raise LoweringError(NotIterable(format_type(iterable.type), hint, span=iterable.span))
    element = try_element_type(iterable.type)
    if element is None:
        raise LoweringError(NotIterable(format_type(iterable.type), span=iterable.span))
    if isinstance(iterable.type, ty.MapType):
        return ex.Keys(iterable, ty.IterableType(element, ordered=False), span=iterable.span)
    return iterable


def tuple_literal_as_list(node: ast.expr) -> ast.expr:
    """Rewrite a tuple literal that is only iterated, as in `x in (a, b)`, to a list literal."""
    if isinstance(node, ast.Tuple):
        return ast.copy_location(ast.List(node.elts, ast.Load()), node)
    return node


def loop_targets(
    target: ast.expr, iterable: Expr, scope: Scope
) -> tuple[dict[str, Type], list[tuple[ast.expr, str]]]:
    """Return the typed names that an iteration binds, and the nested targets.

    A nested target, like `(a, b)` in `k, (a, b)`, is paired with the temporary that holds its
    value. A repeated name, as in `_, _, c`, binds its last occurrence.
    Raises: `LoweringError` if the target is not made of names, or has the wrong length.
    """
    element = element_type(iterable.type)
    match target:
        case ast.Name(id=name) if name == scope.self_name:
            raise LoweringError(expressions.ParameterReassigned(name, span=scope.span(target)))
        case ast.Name(id=name):
            return {name: element}, []
        case ast.Tuple(elts=elements) | ast.List(elts=elements):
            elements = _without_unread_star(elements, len(item_types(element) or ()), scope)
            if _needs_assignment(elements, element) and not isinstance(element, ty.TupleType):
                return _name_unpacked_items([target], (element,), scope)
            for node in elements:
                if isinstance(node, ast.Starred):
                    raise LoweringError(expressions.StarredArgument(span=scope.span(node)))
                if not isinstance(node, ast.Name | ast.Tuple | ast.List):
                    raise LoweringError(
                        expressions.InvalidAssignmentTarget("unpacked into", span=scope.span(node))
                    )
            types = item_types(element)
            if types is None or len(types) != len(elements):
                raise unpack_error(target, element, scope)
            return _name_unpacked_items(elements, types, scope)
        case _:
            raise LoweringError(
                expressions.InvalidAssignmentTarget("a loop variable", span=scope.span(target))
            )


def _without_unread_star(elements: list[ast.expr], count: int, scope: Scope) -> list[ast.expr]:
    """Replace `*_` by as many `_` as make `count` targets, if the function never reads `_`."""
    star = tuple_unions.star_index(elements)
    if star is None or ast.unparse(elements[star]) != "*_" or not scope.statements:
        return elements
    if count < len(elements) or is_ever_read("_", scope):
        return elements
    wildcard = ast.copy_location(ast.Name("_", ast.Store()), elements[star])
    return [*elements[:star], *[wildcard] * (count - len(elements) + 1), *elements[star + 1 :]]


def is_unpacked_by_loop(target: ast.expr, nested: list[tuple[ast.expr, str]]) -> bool:
    """Return whether the names from `loop_targets` are bound to the items of each element."""
    return isinstance(target, ast.Tuple | ast.List) and target not in dict(nested)


def _needs_assignment(targets: list[ast.expr], element: Type) -> bool:
    """Return whether unpacking is beyond the IR's loops, which take tuples of one length."""
    return (
        isinstance(element, ty.UnionType | ty.ListType)
        or tuple_unions.star_index(targets) is not None
    )


def unpack_error(target: ast.Tuple | ast.List, type_: Type, scope: Scope) -> LoweringError:
    description = f"a value of type {format_type(type_)}"
    return LoweringError(
        expressions.UnpackMismatch(str(len(target.elts)), description, span=scope.span(target))
    )


def _name_unpacked_items(
    elements: list[ast.expr], types: tuple[Type, ...], scope: Scope
) -> tuple[dict[str, Type], list[tuple[ast.expr, str]]]:
    written = [element.id if isinstance(element, ast.Name) else "" for element in elements]
    names: dict[str, Type] = {}
    nested: list[tuple[ast.expr, str]] = []
    for index, (element, type_) in enumerate(zip(elements, types, strict=True)):
        name = written[index]
        if not name or name in written[index + 1 :]:
            name = fresh_local_name("part", scope)
            scope.declare(name, type_)
        if not isinstance(element, ast.Name):
            nested.append((element, name))
        names[name] = type_
    return names, nested
