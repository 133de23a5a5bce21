"""Resolve the callee of a call expression and dispatch to its lowering."""

from __future__ import annotations

import ast
from typing import Final, is_typeddict

from modelcheck.frontend.errors.calls import (
    ImpureCallInExpression,
    NotAFunction,
    StarredArgument,
    UnsupportedBuiltin,
    UnsupportedCall,
)
from modelcheck.frontend.errors.expressions import UnknownField, UnknownName
from modelcheck.frontend.errors.typing import UnsupportedType, VoidResultUsed
from modelcheck.frontend.lowering.calls import helper_calls
from modelcheck.frontend.lowering.calls.closures import lower_closure_call
from modelcheck.frontend.lowering.calls.constructors import lower_plain_constructor
from modelcheck.frontend.lowering.calls.function_arguments import lower_specialised_call
from modelcheck.frontend.lowering.calls.library.calls import lower_library_call
from modelcheck.frontend.lowering.calls.method_calls import lower_method_call
from modelcheck.frontend.lowering.calls.sequential import lower_history_event, lower_sequential_call
from modelcheck.frontend.lowering.calls.starred_arguments import (
    expand_starred_arguments,
    lower_variadic_call,
)
from modelcheck.frontend.lowering.core.component_instances import Instance
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.effects import NeedsStatement, has_effect, may_mutate
from modelcheck.frontend.lowering.core.scope import FunctionKind, Scope
from modelcheck.frontend.lowering.core.types.type_error_messages import element_by_index_error
from modelcheck.frontend.lowering.expressions import strings
from modelcheck.frontend.lowering.expressions.dict_records import (
    as_dict_display,
    lower_dict_display,
)
from modelcheck.frontend.lowering.expressions.records import lower_record_constructor
from modelcheck.frontend.lowering.primitives.builtin_functions import BUILTINS, UNSUPPORTED_BUILTINS
from modelcheck.frontend.lowering.primitives.intrinsics import INTRINSICS
from modelcheck.frontend.lowering.primitives.iterator_builtins import lower_fromkeys
from modelcheck.frontend.lowering.resolution.name_resolution import (
    MISSING,
    import_hint,
    is_sort_or_enum,
    lookup_qualified,
    lower_domain,
    spelling_hint,
    suggest_self_member,
)
from modelcheck.frontend.lowering.resolution.plain_classes import is_plain_class
from modelcheck.frontend.lowering.resolution.type_analysis import (
    analyse_annotation,
    is_record_class,
)
from modelcheck.frontend.syntax.language_imports import REPLACEMENTS
from modelcheck.ir.expr import Call, Expr
from modelcheck.ir.types import Type
from modelcheck.lang.marks import MARK
from modelcheck.lang.monotonic import is_monotonic

_STDLIB_HINTS: Final = {
    "random": "write `oneof(options)`, which tries every option",
    "typing": "import `Counter` from `collections`",
}
"""Hints for calls into unsupported standard library modules."""


def lower_call(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    """Lower a call in expression position.

    Raises: `LoweringError` if the call is unsupported or has side effects.
    """
    result = lower_call_allowing_effects(node, scope, expected)
    if isinstance(result, Call):
        check_returns_value(result, node, scope)
        if has_effect(result.function):
            effect = "changes the state" if may_mutate(result.function) else "has a `require`"
            raise NeedsStatement(
                ImpureCallInExpression(ast.unparse(node.func), effect, span=scope.span(node)), node
            )
    return result


def check_returns_value(call: Call, node: ast.Call, scope: Scope) -> None:
    """Check that a helper whose result is used returns a value.

    Raises: `LoweringError` (MC228) for an action or a helper annotated `-> None`.
    """
    if call.function.result is not None:
        return
    name = ast.unparse(node.func)
    is_decorated = getattr(called_method(node, scope), MARK, None) is not None
    description = "an action" if is_decorated else "a helper annotated `-> None`"
    hint = f"{description} must be called as a separate statement: `{name}(...)`"
    if is_decorated and scope.function_kind in {FunctionKind.CLAIM, FunctionKind.STEP_CLAIM}:
        intrinsic = "happened" if scope.allows_old else "possible"
        hint = f"a claim cannot run an action: use `{intrinsic}({name}, ...)`"
    raise LoweringError(VoidResultUsed(name, hint, span=scope.span(node), is_mistake=is_decorated))


def called_method(node: ast.Call, scope: Scope) -> object:
    """Return the spec or component method that a call names, or `None`."""
    instance = (
        scope.resolve_instance(node.func.value) if isinstance(node.func, ast.Attribute) else None
    )
    return getattr((instance or scope.instance).cls, getattr(node.func, "attr", ""), None)


def lower_call_allowing_effects(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    """Lower a call, allowing helpers with side effects (see `CallStmt`)."""
    if (folded := lower_variadic_call(node, scope)) is not None:
        return folded
    node = expand_starred_arguments(node, scope)
    for keyword in node.keywords:
        if keyword.arg is None:
            raise LoweringError(StarredArgument(span=scope.span(keyword)))
    if isinstance(node.func, ast.Attribute):
        instance = scope.resolve_instance(node.func.value)
        if instance is not None:
            _check_method_exists(node.func, instance, scope)
    if isinstance(node.func, ast.Name) and node.func.id in scope.closures:
        return lower_closure_call(scope.closures[node.func.id], node, scope)
    helper = helper_calls.resolve_helper(node, scope)
    if helper is not None:
        return (
            lower_history_event(helper, node, scope)
            or lower_specialised_call(helper, node, scope)
            or helper_calls.lower_generator_call(helper, node, scope)
            or helper_calls.lower_helper_call(helper, node, scope)
        )
    callee = lookup_qualified(node.func, scope)
    return (
        _lower_call_on_value(node, scope, expected)
        if callee is MISSING
        else _lower_global_call(node, callee, scope, expected)
    )


def _not_a_record_error(cls: type, node: ast.Call, scope: Scope) -> LoweringError:
    """Build the error for instantiating a non-record user class, unless already reported."""
    try:
        analyse_annotation(cls, scope.context, scope.span(node.func), bounded=False)
    except LoweringError as error:
        reported = [each for each in scope.context.diagnostics if isinstance(each, UnsupportedType)]
        return LoweringError(None) if any(each.type == cls.__name__ for each in reported) else error
    return LoweringError(UnsupportedCall(ast.unparse(node.func), span=scope.span(node)))


def _check_method_exists(function: ast.Attribute, instance: Instance, scope: Scope) -> None:
    spec = instance.cls
    if function.attr in instance.poisoned:
        raise LoweringError(None)
    if hasattr(spec, function.attr) or function.attr in {
        *instance.fields,
        *instance.arguments,
        *instance.components,
    }:
        return
    hint = spelling_hint(function.attr, [name for name in dir(spec) if not name.startswith("_")])
    if not hint.startswith("did you"):
        hint = f"define it in the class: `def {function.attr}(self, ...)`"
    span = scope.attribute_span(function)
    raise LoweringError(UnknownField(function.attr, spec.__name__, hint, span=span))


def _lower_call_on_value(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    match node.func:
        case ast.Attribute(value=value) if isinstance(
            lookup_qualified(value, scope), type
        ) and not is_sort_or_enum(lookup_qualified(value, scope)):
            if lookup_qualified(value, scope) is dict and node.func.attr == "fromkeys":
                return lower_fromkeys(node, scope, expected)
            raise LoweringError(UnsupportedCall(ast.unparse(node.func), span=scope.span(node)))
        case ast.Attribute():
            return lower_method_call(node, node.func, scope, expected)
        case ast.Name(id=name) if name not in scope.locals:
            hint = spelling_hint(name, [each for each in scope.unit.namespace if each[0] != "_"])
            member = suggest_self_member(name, scope)
            if member is not None:
                hint = f"write `{member}`"
            elif suggestion := import_hint(name):
                hint = suggestion
            elif not hint.startswith("did you"):
                hint = f"define it as a method, or as a module-level function: `def {name}(...)`"
                hint = REPLACEMENTS.get(name, hint)
            raise LoweringError(UnknownName(name, hint, span=scope.span(node.func)))
        case _:
            raise LoweringError(UnsupportedCall(ast.unparse(node.func), span=scope.span(node)))


def _lower_global_call(node: ast.Call, callee: object, scope: Scope, expected: Type | None) -> Expr:
    name = ast.unparse(node.func)
    if is_monotonic(callee):
        analyse_annotation(callee, scope.context, scope.span(node.func), bounded=False)
        scope.context.monotonic_calls.setdefault(callee.__name__, scope.span(node))
        callee = int
    display = as_dict_display(node) if callee is dict or is_typeddict(callee) else None
    if display and (record := lower_dict_display(display, scope, expected)) is not None:
        return record
    if isinstance(callee, type) and is_plain_class(callee, scope.context):
        return lower_plain_constructor(callee, node, scope)
    for primitive, lower in (*INTRINSICS, *BUILTINS):
        if callee is primitive:
            return lower(node, scope, expected)
    if result := lower_library_call(callee, node, scope) or lower_sequential_call(
        callee, node, scope
    ):
        return result
    if (converted := strings.lower_conversion(callee, node, scope)) is not None:
        return converted
    if is_sort_or_enum(callee):
        domain_type = lower_domain(callee, scope, scope.span(node.func)).of
        raise LoweringError(element_by_index_error(domain_type, scope.span(node)))
    if is_record_class(callee):
        return lower_record_constructor(callee, node, scope)
    for builtin, hint in UNSUPPORTED_BUILTINS:
        if callee is builtin:
            raise LoweringError(UnsupportedBuiltin(name, hint, span=scope.span(node)))
    if scope.context.loaded.local_module(getattr(callee, "__module__", "")):
        if isinstance(callee, type):
            raise _not_a_record_error(callee, node, scope)
        raise LoweringError(NotAFunction(name, span=scope.span(node)))
    library = getattr(callee, "__module__", None) or getattr(
        getattr(callee, "__self__", None), "__module__", ""
    )
    if library in _STDLIB_HINTS:
        hint, span = _STDLIB_HINTS[library], scope.span(node)
        # A seeded generator is deterministic.
        raise LoweringError(
            UnsupportedCall(name, hint, span=span, keeps_meaning=library != "random")
        )
    raise LoweringError(UnsupportedCall(name, span=scope.span(node)))
