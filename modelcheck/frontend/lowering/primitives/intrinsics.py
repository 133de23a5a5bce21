"""Lower the language's intrinsics: `oneof`, `subsets`, `the` and `Map`."""

from __future__ import annotations

import ast
from collections.abc import Callable
from dataclasses import replace
from typing import Final, TypeAlias

from modelcheck.frontend.errors.calls import UnsupportedCall
from modelcheck.frontend.errors.expressions import SelfAsValue
from modelcheck.frontend.errors.temporal import FormulaAsValue
from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.arguments import match_arguments, signature_error
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.expressions.collection_literals import (
    check_hashable,
    expected_map_type,
)
from modelcheck.frontend.lowering.expressions.comprehensions import (
    lower_iterable,
    tuple_literal_as_list,
)
from modelcheck.frontend.lowering.expressions.member_access import is_old_self
from modelcheck.frontend.lowering.expressions.records import lower_replace
from modelcheck.frontend.lowering.primitives.action_predicates import lower_happened, lower_possible
from modelcheck.frontend.lowering.resolution.name_resolution import lookup_qualified
from modelcheck.ir.expr import Convert, Expr, Literal, MapLiteral, OneOf, Subsets, UniqueElement
from modelcheck.ir.type_relations.accessors import element_type
from modelcheck.ir.type_relations.joins import assignable_join
from modelcheck.ir.types import (
    NEVER,
    IntType,
    IterableType,
    ListType,
    MapType,
    SetType,
    Type,
)
from modelcheck.lang import (
    Map,
    all_of,
    always,
    any_of,
    each,
    eventually,
    fail,
    happened,
    implies,
    leads_to,
    old,
    one,
    oneof,
    possible,
    require,
    subsets,
    the,
)

CallLowering: TypeAlias = Callable[[ast.Call, Scope, Type | None], Expr]
"""Lowers a call, given the expected type if there is one."""


def _lower_oneof(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    (options,), _ = match_arguments(node, scope, "oneof(options)", min_args=1)
    hint = None if expected is None else IterableType(expected, ordered=False)
    if lookup_qualified(options, scope) is bool:
        booleans = [ast.copy_location(ast.Constant(value=each), options) for each in (False, True)]
        options = ast.copy_location(ast.List([*booleans], ast.Load()), options)
    if isinstance(options, ast.GeneratorExp):
        lowered = dispatch.lower_expr(options, scope, hint)
    elif isinstance(options, ast.Tuple | ast.List):
        items = tuple_literal_as_list(options)
        lowered = dispatch.lower_expr(items, scope, ListType(expected) if expected else None)
    else:
        lowered = lower_iterable(options, scope)
    element = element_type(lowered.type)
    check_hashable(element, "an option of `oneof`", lowered)
    return OneOf(lowered, element, span=scope.span(node))


def _lower_subsets(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    del expected
    usage = "subsets(elements, size=, min=, max=)"
    (operand,), keywords = match_arguments(
        node, scope, usage, min_args=1, keywords=("size", "min", "max")
    )
    if "size" in keywords and len(keywords) > 1:
        raise signature_error(node, scope, usage)
    elements = lower_iterable(operand, scope)
    element = element_type(elements.type)
    check_hashable(element, "a member of a subset", elements)
    span = scope.span(node)
    zero = Literal(0, IntType(0, 0), span=span)
    min_size = keywords.get("size", keywords.get("min"))
    max_size = keywords.get("size", keywords.get("max"))
    return Subsets(
        elements,
        zero if min_size is None else dispatch.lower_int(min_size, scope),
        None if max_size is None else dispatch.lower_int(max_size, scope),
        ListType(SetType(element, frozen=True)),
        span=span,
    )


def _lower_unique_element(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    del expected
    usage = "the(elements, default=)"
    (operand,), keywords = match_arguments(node, scope, usage, min_args=1, keywords=("default",))
    elements = lower_iterable(operand, scope)
    element = element_type(elements.type)
    check_hashable(element, "found by `the`", elements)
    default = dispatch.lower_expr(keywords["default"], scope, element) if keywords else None
    type_ = element if default is None else assignable_join(element, default.type)
    return UniqueElement(elements, default, type_, span=scope.span(node))


def _lower_frozen_map(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    usage = "Map({key: value, ...})"
    operands, _ = match_arguments(node, scope, usage, min_args=0, max_args=1)
    span = scope.span(node)
    hint = expected_map_type(expected)
    if not operands:
        return MapLiteral((), hint or MapType(NEVER, NEVER, frozen=True), span=span)
    mutable = None if hint is None else MapType(hint.key, hint.value)
    items = dispatch.lower_expr(operands[0], scope, mutable)
    if not isinstance(items.type, MapType):
        raise signature_error(node, scope, usage)
    value = items.type.value
    check_hashable(value, "a value of a Map", items)
    return Convert(items, MapType(items.type.key, value, frozen=True), span=span)


def _reject_old_as_value(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    del expected
    is_old_self(node, scope)
    raise LoweringError(SelfAsValue(ast.unparse(node), span=scope.span(node)))


def _reject_misplaced_intrinsic(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    del expected
    name = ast.unparse(node.func).rpartition(".")[2]
    raise LoweringError(UnsupportedCall(name, _MISPLACED_HINTS[name], span=scope.span(node)))


def _reject_formula_as_value(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    del expected
    raise LoweringError(FormulaAsValue(ast.unparse(node), span=scope.span(node)))


_MISPLACED_HINTS: Final = {
    "require": "write it as a separate statement, under the conditions that it has here",
    "fail": "write it as a separate statement, under an `if`",
    "one": "define a module-level constant: `NAME: Final = one(...)`",
    "each": "define a module-level constant: `NAME: Final = each(..., (...))`",
}
"""Hints for intrinsics that are not allowed in expressions."""

INTRINSICS: Final[tuple[tuple[object, CallLowering], ...]] = (
    (oneof, _lower_oneof),
    (subsets, _lower_subsets),
    (the, _lower_unique_element),
    (Map, _lower_frozen_map),
    (old, _reject_old_as_value),
    (happened, lower_happened),
    (possible, lower_possible),
    (replace, lower_replace),
    (require, _reject_misplaced_intrinsic),
    (fail, _reject_misplaced_intrinsic),
    (one, _reject_misplaced_intrinsic),
    (each, _reject_misplaced_intrinsic),
    (all_of, _reject_formula_as_value),
    (always, _reject_formula_as_value),
    (any_of, _reject_formula_as_value),
    (eventually, _reject_formula_as_value),
    (implies, _reject_formula_as_value),
    (leads_to, _reject_formula_as_value),
)
"""The intrinsics and their lowerings in expression position."""
