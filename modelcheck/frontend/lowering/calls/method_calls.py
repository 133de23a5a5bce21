"""Resolve and lower method calls by the type of the receiver."""

from __future__ import annotations

import ast
from collections.abc import Mapping
from typing import Final

from modelcheck.frontend.errors.calls import MutationInExpression, UnknownMethod
from modelcheck.frontend.errors.typing import NotNarrowed
from modelcheck.frontend.lowering.calls.library import ordered_lists
from modelcheck.frontend.lowering.calls.record_methods import lower_record_method
from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.arguments import match_arguments
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.effects import NeedsStatement
from modelcheck.frontend.lowering.core.library_methods import HEAP_POPS
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.core.types.mistakes import lacks_attribute
from modelcheck.frontend.lowering.core.types.tuples import as_variadic
from modelcheck.frontend.lowering.core.types.type_error_messages import (
    collection_name,
    format_type,
    format_type_with_article,
)
from modelcheck.frontend.lowering.expressions import strings
from modelcheck.frontend.lowering.expressions.dict_records import lower_dict_method
from modelcheck.frontend.lowering.expressions.integers import count_bits
from modelcheck.frontend.lowering.expressions.records import lower_record_update
from modelcheck.frontend.lowering.primitives import (
    counters,
    deques,
    dicts,
    lists,
    ordered_dicts,
    sets,
)
from modelcheck.frontend.lowering.primitives.collections import MethodTable
from modelcheck.frontend.lowering.resolution.name_resolution import lookup_qualified, spelling_hint
from modelcheck.ir.expr import Expr
from modelcheck.ir.type_relations.accessors import dict_shapes
from modelcheck.ir.types import (
    BagType,
    IntType,
    ListKind,
    ListType,
    MapType,
    RecordType,
    SetType,
    Type,
    UnionType,
    is_mutable,
)
from modelcheck.ir.values import is_tuple

POPPING_METHODS: Final = frozenset({"pop", "popleft", "popitem", *HEAP_POPS})
_VALUE_RETURNING_METHODS: Final = frozenset({*POPPING_METHODS, "setdefault"})


def lower_method_call(
    node: ast.Call, function: ast.Attribute, scope: Scope, expected: Type | None
) -> Expr:
    """Lower `operand.method(...)` in expression position.

    Raises: `LoweringError` if the type has no such method, or the method mutates its receiver.
    """
    del expected
    match node:
        case ast.Call(
            ast.Attribute(ast.Call(callee, [number], []), "count"), [ast.Constant("1")], []
        ) if lookup_qualified(callee, scope) is bin:
            return count_bits(dispatch.lower_int(number, scope), only_ones=True)
        case _:
            pass
    operand = dispatch.lower_expr(function.value, scope)
    name = function.attr
    if (string := strings.lower_string_method(operand, name, node, scope)) is not None:
        return string
    if isinstance(operand.type, IntType) and name in {"bit_count", "bit_length"}:
        match_arguments(node, scope, f"n.{name}()", min_args=0)
        return count_bits(operand, only_ones=name == "bit_count")
    type_ = operand.type
    if dict_shapes(type_):
        return lower_dict_method(operand, node, function, scope)
    if (
        name == "_replace"
        and isinstance(type_, RecordType)
        and not (type_.by_class or is_tuple(type_.name))
    ):
        return lower_record_update(operand, type_, node, scope)
    if (call := lower_record_method(operand, name, node, scope)) is not None:
        return call
    value = _lower_pure_method(name, as_variadic(operand), node, scope)
    if value is not None:
        return value
    if name in mutating_method_names(operand.type):
        raise mutation_in_expression_error(node, scope)
    raise unknown_method_error(operand.type, function, scope)


def mutation_in_expression_error(node: ast.Call, scope: Scope) -> LoweringError:
    function = node.func
    if not isinstance(function, ast.Attribute):
        return LoweringError(None)
    text = ast.unparse(node)
    hint = f"write it as a separate statement: `{text}`"
    if function.attr in _VALUE_RETURNING_METHODS:
        hint = f"write the expression as statements, with `x = {text}` in its `if` or loop"
    receiver = ast.unparse(function.value)
    span = scope.attribute_span(function)
    diagnostic = MutationInExpression(function.attr, receiver, hint, span=span)
    base = function.value
    while isinstance(base, ast.Attribute | ast.Subscript):
        base = base.value
    if not isinstance(base, ast.Name):  # as in `d.get(k).add(x)`: the receiver needs a name first
        return NeedsStatement(diagnostic, base)
    if function.attr in _VALUE_RETURNING_METHODS:
        return NeedsStatement(diagnostic, node)
    return LoweringError(diagnostic)


def mutating_method_names(type_: Type) -> tuple[str, ...]:
    """Return the names of the methods of `type_` that mutate in place."""
    match type_:
        case SetType(frozen=False):
            return tuple(sets.MUTATING_METHODS)
        case MapType(frozen=False):
            return tuple(_mutating_dict_methods(type_))
        case ListType() if is_mutable(type_):
            return tuple(_mutating_list_methods(type_))
        case BagType():
            return (*counters.MUTATING_METHODS, "subtract")
        case _:
            return ()


def _mutating_dict_methods(type_: MapType) -> MethodTable[MapType]:
    return ordered_dicts.MUTATING_METHODS if type_.is_ordered else dicts.MUTATING_METHODS


def _mutating_list_methods(type_: ListType) -> MethodTable[ListType]:
    if type_.kind is ListKind.DEQUE:
        return deques.MUTATING_METHODS
    return {**lists.MUTATING_METHODS, **ordered_lists.MUTATING_METHODS}


def _pure_list_methods(type_: ListType) -> MethodTable[ListType]:
    return lists.PURE_METHODS if is_mutable(type_) else lists.TUPLE_METHODS


def _pure_method_names(type_: Type) -> tuple[str, ...]:
    match type_:
        case SetType():
            return tuple(sets.PURE_METHODS)
        case MapType():
            return tuple(dicts.PURE_METHODS)
        case ListType():
            return tuple(_pure_list_methods(type_))
        case BagType():
            return tuple(counters.PURE_METHODS)
        case _:
            return ()


def unknown_method_error(type_: Type, function: ast.Attribute, scope: Scope) -> LoweringError:
    span = scope.attribute_span(function)
    if isinstance(type_, UnionType):
        member = f"a method `{function.attr}`"
        return LoweringError(
            NotNarrowed(format_type(type_), member, span=scope.span(function.value))
        )
    methods = [*_pure_method_names(type_), *mutating_method_names(type_)]
    methods = [each for each in methods if each.isidentifier()]
    hint = _METHOD_HINTS.get((collection_name(type_), function.attr))
    if hint is None:
        hint = spelling_hint(function.attr, methods)
        if not hint.startswith("did you"):
            hint = f"it has {', '.join(methods)}" if methods else "it has no methods"
    is_mistake = "." not in function.attr and lacks_attribute(
        type_, function.attr, scope.context.classes
    )
    return LoweringError(
        UnknownMethod(
            format_type_with_article(type_), function.attr, hint, span=span, is_mistake=is_mistake
        )
    )


_METHOD_HINTS: Final[Mapping[tuple[str, str], str]] = {
    ("set", "append"): "write `add`, or declare a `list`",
    ("list", "add"): "write `append`, or declare a `set`",
    ("list", "push"): "write `append`",
}


def _lower_pure_method(name: str, operand: Expr, node: ast.Call, scope: Scope) -> Expr | None:
    """Lower a call of a non-mutating method; return `None` if the type has no such method."""
    match operand.type:
        case SetType() as type_ if name in sets.PURE_METHODS:
            return sets.PURE_METHODS[name](operand, type_, node, scope)
        case MapType() as type_ if name in dicts.PURE_METHODS:
            return dicts.PURE_METHODS[name](operand, type_, node, scope)
        case ListType() as type_ if name in _pure_list_methods(type_):
            return lists.PURE_METHODS[name](operand, type_, node, scope)
        case BagType() as type_ if name in counters.PURE_METHODS:
            return counters.PURE_METHODS[name](operand, type_, node, scope)
        case _:
            return None


def lower_mutating_method(name: str, receiver: Expr, node: ast.Call, scope: Scope) -> Expr | None:
    """Return the receiver's value after a mutating call, or `None` if `name` does not mutate.

    Raises: `LoweringError` if the arguments do not match.
    """
    match receiver.type:
        case SetType(frozen=False) as type_ if name in sets.MUTATING_METHODS:
            return sets.MUTATING_METHODS[name](receiver, type_, node, scope)
        case MapType(frozen=False) as type_ if name in _mutating_dict_methods(type_):
            return _mutating_dict_methods(type_)[name](receiver, type_, node, scope)
        case ListType() as type_ if is_mutable(type_) and name in _mutating_list_methods(type_):
            return _mutating_list_methods(type_)[name](receiver, type_, node, scope)
        case BagType() as type_ if name in counters.MUTATING_METHODS:
            return counters.MUTATING_METHODS[name](receiver, type_, node, scope)
        case _:
            return None
