"""Resolve calls of user functions and monomorphise them for their argument types."""

from __future__ import annotations

import ast
from collections.abc import Callable
from dataclasses import dataclass
from inspect import Parameter, signature
from types import FunctionType
from typing import Never, NoReturn, TypeVar

from modelcheck.frontend.errors.calls import RecursiveHelper, UnsupportedSuper
from modelcheck.frontend.errors.classes import WrongSignature
from modelcheck.frontend.errors.components import ComponentNotInstantiated, PreconditionAlwaysFails
from modelcheck.frontend.errors.temporal import FormulaAsValue
from modelcheck.frontend.errors.typing import WrongArguments
from modelcheck.frontend.lowering.calls import functions
from modelcheck.frontend.lowering.calls.preconditions import violated_precondition
from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.arguments import check_evaluation_order
from modelcheck.frontend.lowering.core.context import LoweringContext, LoweringError, SourceUnit
from modelcheck.frontend.lowering.core.instances import Callback, Instance
from modelcheck.frontend.lowering.core.scope import FunctionKind, Scope
from modelcheck.frontend.lowering.expressions.member_access import resolve_instance
from modelcheck.frontend.lowering.resolution.annotation_evaluation import annotations_of
from modelcheck.frontend.lowering.resolution.class_members import Method
from modelcheck.frontend.lowering.resolution.component_instantiation import (
    CONSTRUCTOR,
    constructor_of,
)
from modelcheck.frontend.lowering.resolution.constants import to_ir_constant
from modelcheck.frontend.lowering.resolution.name_resolution import lookup_qualified
from modelcheck.frontend.lowering.resolution.source_lookup import (
    annotation_spans,
    check_positional_parameters,
    definition_of,
    qualified_name,
)
from modelcheck.frontend.lowering.resolution.type_analysis import analyse_annotation
from modelcheck.frontend.lowering.resolution.type_variables import is_abstract, unify
from modelcheck.ir.expr import Call, Expr, Literal
from modelcheck.ir.stmt import CallStmt, Function, Stmt
from modelcheck.ir.type_relations.bounds import erase_bounds
from modelcheck.ir.types import NONE, Type
from modelcheck.lang import Component, Spec
from modelcheck.lang.formulas import Formula
from modelcheck.source.span import Span


@dataclass(frozen=True)
class Helper:
    """A resolved callee: a method of `owner`, or a module-level function.

    `self` is bound to `receiver` for a record's method, and to `instance` otherwise.
    `reads_pre_state` is set for a call through `old(self)`.
    """

    function: Callable[..., object]
    owner: type | None
    part: Instance
    old: bool = False
    first: Expr | None = None


def resolve_helper(node: ast.Call, scope: Scope) -> Helper | None:
    """Resolve the callee to a user function, or return `None` if it is not one.

    Raises: `LoweringError` if `super()` is used other than to call an inherited method.
    """
    match node.func:
        case ast.Attribute(value=value, attr=name) if resolved := resolve_instance(value, scope):
            return _method(name, *resolved)
        case ast.Attribute(value=ast.Call(func=ast.Name(id="super"), args=super_args), attr=name):
            mro = scope.part.cls.__mro__
            bases = mro[mro.index(scope.owner) + 1 :] if scope.owner in mro else ()
            owner = _owner(name, bases)
            if super_args or owner is None or not issubclass(owner, Spec | Component):
                raise LoweringError(_no_parent(name, node, scope))
            return Helper(vars(owner)[name], owner, scope.part, old=scope.old)
        case ast.Name(id="super") if lookup_qualified(node.func, scope) is super:
            problem = "`super()` is only for calling a method"
            hint = "call the method that this one overrides, as `super().name(...)`"
            raise LoweringError(UnsupportedSuper(problem, hint, span=scope.span(node)))
        case _:
            callee = lookup_qualified(node.func, scope)
            if isinstance(callee, FunctionType) and scope.context.loaded.source_of(
                callee.__module__
            ):
                return Helper(callee, None, scope.part)
            return None


def _method(name: str, instance: Instance, old: bool) -> Helper | None:  # unpacked from a tuple
    """Look up a method of an instance; a callback resolves to the method that was passed."""
    argument = instance.given.get(name)
    if isinstance(argument, Callback):
        instance, name = argument.of, argument.name
    owner = _owner(name, instance.cls.__mro__)
    return Helper(vars(owner)[name], owner, instance, old=old) if owner is not None else None


def _no_parent(name: str, node: ast.Call, scope: Scope) -> UnsupportedSuper:
    has_arguments = (
        isinstance(node.func, ast.Attribute) and ast.unparse(node.func.value) != "super()"
    )
    if has_arguments:
        problem = "`super` takes no arguments here"
        return UnsupportedSuper(problem, f"write `super().{name}(...)`", span=scope.span(node))
    owner = scope.owner.__name__ if scope.owner else scope.part.cls.__name__
    problem = f"no parent spec of `{owner}` has a method `{name}`"
    hint = "leave it out, or call another method of this class, as `self.name(...)`"
    return UnsupportedSuper(problem, hint, span=scope.span(node))


def record_helper(operand: Expr, cls: type, name: str, scope: Scope) -> Helper | None:
    """Return the user-defined method `name` of a record class, or `None`."""
    function = vars(cls).get(name)
    if not isinstance(function, FunctionType):
        return None
    return Helper(function, cls, scope.part, first=operand)


def _owner(name: str, mro: tuple[type, ...]) -> type | None:
    return next((cls for cls in mro if callable(vars(cls).get(name))), None)


@dataclass(frozen=True)
class CallFrame:
    """A call of a helper: its definition, its arguments and the scope of its body."""

    definition: ast.FunctionDef
    parameters: tuple[tuple[str, Type], ...]
    arguments: tuple[Expr, ...]
    scope: Scope


def enter_call(helper: Helper, node: ast.Call, scope: Scope) -> CallFrame:
    """Bind the arguments of a call and create the callee's scope.

    Raises: `LoweringError` if the arguments do not match or the helper is recursive.
    """
    bound_call = _called(helper, node, scope)
    call = helper.part.path(qualified_name(helper.function))
    unit, definition = bound_call.unit, bound_call.definition
    callee_scope = scope.inside(
        helper.part, unit, definition, helper.owner, old=helper.old, call=call
    )
    for name, type_ in bound_call.parameters:
        callee_scope.declare(name, type_)
    return CallFrame(definition, bound_call.parameters, bound_call.arguments, callee_scope)


def call_helper(helper: Helper, node: ast.Call, scope: Scope) -> Call:
    """Lower a call, specialising the helper for the argument types.

    Raises: `LoweringError` if the arguments do not match or the helper is recursive.
    """
    span = scope.span(node)
    bound_call = _called(helper, node, scope)
    if bound_call.result is Formula:
        raise LoweringError(FormulaAsValue(ast.unparse(node), span=span))
    result = _result(
        bound_call.result, bound_call.variables, scope, bound_call.definition, bound_call.unit
    )
    function = _lowered(helper, bound_call, result, scope)
    if helper.part not in {scope.part, scope.context.root}:
        reason = violated_precondition(function, bound_call.arguments)
        if reason is not None:
            component = helper.part.cls.__name__
            raise LoweringError(
                PreconditionAlwaysFails(ast.unparse(node), component, reason, span=span)
            )
    receiver = () if helper.first is None else (helper.first,)
    arguments = (*receiver, *bound_call.arguments)
    return Call(function, arguments, helper.old, function.result or NONE, span=span)


@dataclass(frozen=True)
class _BoundCall:
    """A helper's definition with a call's arguments bound to its parameters."""

    unit: SourceUnit
    definition: ast.FunctionDef
    parameters: tuple[tuple[str, Type], ...]
    arguments: tuple[Expr, ...]
    variables: dict[object, Type]
    result: object


def _called(helper: Helper, node: ast.Call, scope: Scope) -> _BoundCall:
    span = scope.span(node)
    unit, definition = definition_of(helper.function, scope.context, span, ast.unparse(node.func))
    names = _names(definition, unit, is_method=helper.owner is not None)
    calls = (*scope.calls, helper.part.path(qualified_name(helper.function)))
    if calls[-1] in scope.calls:
        path = " -> ".join(each.rpartition(".")[2] for each in calls)
        raise LoweringError(RecursiveHelper(definition.name, path, span=span))
    hints = _hints(helper.function, definition, names, unit, scope)
    type_arguments = dict(helper.part.variables)
    spans = annotation_spans(definition, unit)
    arguments, types = _arguments(helper, node, scope, names, hints, type_arguments, spans)
    parameters = tuple(zip(names, types, strict=True))
    return _BoundCall(
        unit, definition, parameters, tuple(arguments), type_arguments, hints["return"]
    )


def _result(
    annotation: object,
    type_arguments: dict[object, Type],
    scope: Scope,
    definition: ast.FunctionDef,
    unit: SourceUnit,
) -> Type | None:
    if annotation in {None, type(None), Never, NoReturn}:
        return None
    span = annotation_spans(definition, unit)["return"]
    return erase_bounds(
        analyse_annotation(annotation, scope.context, span, bounded=False, variables=type_arguments)
    )


def _names(definition: ast.FunctionDef, unit: SourceUnit, *, is_method: bool) -> list[str]:
    """Return the parameter names, without `self`."""
    parameters = check_positional_parameters(definition, unit, is_method=is_method)
    names = [each.arg for each in parameters.args]
    return names[1:] if is_method else names


def _hints(
    function: Callable[..., object],
    definition: ast.FunctionDef,
    names: list[str],
    unit: SourceUnit,
    scope: Scope,
) -> dict[str, object]:
    span = unit.source.name_span(definition)
    hints = annotations_of(function, scope.context)
    for name in (*names, "return"):
        if name not in hints:
            subject = "a result" if name == "return" else f"the parameter `{name}`"
            problem = f"`{definition.name}` has {subject} without a type"
            raise LoweringError(
                WrongSignature(problem, "annotate parameters and result", span=span)
            )
    return hints


def _arguments(
    helper: Helper,
    node: ast.Call,
    scope: Scope,
    names: list[str],
    hints: dict[str, object],
    type_arguments: dict[object, Type],
    spans: dict[str, Span],
) -> tuple[list[Expr], list[Type]]:
    usage = ", ".join(names)
    name = ast.unparse(node.func)
    span = scope.span(node)
    if len(node.args) > len(names):
        problem = f"`{name}` takes {len(names)} arguments, and is given {len(node.args)}"
        raise LoweringError(WrongArguments(problem, usage, span=span))
    argument_nodes = dict(zip(names, node.args, strict=False))
    for keyword in node.keywords:
        if keyword.arg not in names or keyword.arg in argument_nodes:
            is_duplicate = keyword.arg in names
            problem = (
                f"`{name}` {'is given' if is_duplicate else 'has no parameter'} `{keyword.arg}`"
                f"{' twice' if is_duplicate else ''}"
            )
            raise LoweringError(WrongArguments(problem, usage, span=scope.span(keyword)))
        argument_nodes[keyword.arg] = keyword.value
    arguments: list[Expr] = []
    types: list[Type] = []
    for parameter in names:
        argument = _argument(helper, parameter, argument_nodes, scope, node)
        annotation = hints[parameter]
        unify(annotation, argument.type, type_arguments)
        type_arguments |= helper.part.variables
        if not is_abstract(annotation):
            annotation_span = spans[parameter]
            declared = analyse_annotation(
                annotation, scope.context, annotation_span, bounded=False, variables=type_arguments
            )
            if parameter in argument_nodes and not getattr(annotation, "__parameters__", ()):
                argument = dispatch.lower_expr(argument_nodes[parameter], scope, declared)
            types.append(erase_bounds(declared))
            dispatch.check_type(argument, declared)
        else:
            types.append(argument.type)
        arguments.append(argument)
    check_evaluation_order(node, scope, argument_nodes, dict(zip(names, arguments, strict=True)))
    return arguments, types


def _argument(
    helper: Helper,
    parameter: str,
    argument_nodes: dict[str, ast.expr],
    scope: Scope,
    node: ast.Call,
) -> Expr:
    if parameter in argument_nodes:
        return dispatch.lower_expr(argument_nodes[parameter], scope)
    span = scope.span(node)
    declared = signature(helper.function).parameters
    default_value: object = declared[parameter].default
    has_default = default_value is not Parameter.empty
    default = to_ir_constant(default_value, scope.context, span) if has_default else None
    if default is None:
        problem = f"`{ast.unparse(node.func)}` needs `{parameter}`"
        usage = ", ".join(name for name in declared if helper.owner is None or name != "self")
        raise LoweringError(WrongArguments(problem, usage, span=span))
    return Literal(*default, span=span)


def _lowered(helper: Helper, bound_call: _BoundCall, result: Type | None, scope: Scope) -> Function:
    definition, parameters = bound_call.definition, bound_call.parameters
    receiver = () if helper.first is None else (_first(helper.first, definition),)
    key = (helper.function, helper.part, receiver + parameters, helper.old, scope.over_steps)
    function = scope.context.functions.get(key)
    if function is None:
        call = helper.part.path(qualified_name(helper.function))
        callee_scope = scope.inside(
            helper.part, bound_call.unit, definition, helper.owner, old=helper.old, call=call
        )
        if helper.first is not None:
            callee_scope.self_name = None
        function = functions.lower_function(definition, receiver + parameters, result, callee_scope)
        scope.context.functions[key] = function
    return function


def _variables(annotation: object) -> set[object]:
    if isinstance(annotation, TypeVar):
        return {annotation}
    return set(getattr(annotation, "__parameters__", ()))


def lower_instantiation(target: ast.expr, node: ast.stmt, scope: Scope) -> list[Stmt] | None:
    """Lower a statement that instantiates a component or stores a constructor argument.

    Return `None` for any other statement.
    """
    if not isinstance(target, ast.Attribute) or not scope.is_self(target.value):
        return None
    if scope.given and isinstance(node, ast.Assign) and target.attr in scope.part.given:
        return [] if ast.unparse(node.value) == target.attr else None
    instance = scope.part.parts.get(target.attr)
    if instance is None:
        return None
    span = scope.span(node)
    if instance.made_by is not node:
        problem = "another statement makes it"
        raise LoweringError(
            ComponentNotInstantiated(target.attr, problem, _made_once(instance, scope), span=span)
        )
    owner, unit, definition = constructor_of(instance, scope.context, span)
    call = instance.path(qualified_name(vars(owner)[CONSTRUCTOR]))
    callee_scope = scope.inside(instance, unit, definition, owner, old=False, call=call)
    callee_scope.given = instance.given
    initialiser = functions.lower_function(definition, (), None, callee_scope)
    return [CallStmt(Call(initialiser, (), False, NONE, span=span), None, span=span)]  # `old`


def _made_once(instance: Instance, scope: Scope) -> str:
    if instance.made_in is None or instance.made_in is scope.owner:
        return "leave this out: a component is made once, and changed by its own methods"
    return (
        f"`{instance.made_in.__name__}` makes another one: let it call no `super()` here, "
        "and set the other fields in a helper that both call"
    )


def _first(operand: Expr, definition: ast.FunctionDef) -> tuple[str, Type]:
    return definition.args.args[0].arg, operand.type


def lower_uncalled(method: Method, context: LoweringContext) -> None:
    """Lower an uncalled helper for its diagnostics only. Generic helpers are skipped.

    Raises: `LoweringError` if its signature is unsupported.
    """
    analysed = standalone_signature(method, context)
    if analysed is not None:
        parameters, result, callee_scope = analysed
        functions.lower_function(method.definition, parameters, result, callee_scope)


def standalone_signature(
    method: Method, context: LoweringContext
) -> tuple[tuple[tuple[str, Type], ...], Type | None, Scope] | None:
    """Return the parameters, return type and a fresh scope of an uncalled helper.

    Return `None` for a generic helper, whose types depend on the call site.
    """
    names = _names(method.definition, method.unit, is_method=True)
    instance = method.part
    outer = Scope(
        context, instance, method.unit, FunctionKind.HELPER, method.owner, None, over_steps=True
    )
    hints = _hints(method.function, method.definition, names, method.unit, outer)
    bound_variables = method.part.variables.keys()
    if any(is_abstract(each) or not bound_variables >= _variables(each) for each in hints.values()):
        return None
    spans = annotation_spans(method.definition, method.unit)
    parameters = tuple(
        (
            name,
            erase_bounds(
                analyse_annotation(
                    hints[name], context, spans[name], bounded=False, variables=instance.variables
                )
            ),
        )
        for name in names
    )
    annotation = None if hints["return"] is Formula else hints["return"]
    result = _result(annotation, instance.variables, outer, method.definition, method.unit)
    call = instance.path(qualified_name(method.function))
    callee_scope = outer.inside(
        instance, method.unit, method.definition, method.owner, old=False, call=call
    )
    return parameters, result, callee_scope
