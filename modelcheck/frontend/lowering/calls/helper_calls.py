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
    """A function that a call names: a method (of `owner`) or a function of a module.

    `part` is its `self`, unless `first` is: the record whose method it is.  `old` says that it
    runs on the state before.
    """

    function: Callable[..., object]
    owner: type | None
    part: Instance
    old: bool = False
    first: Expr | None = None


def resolve_helper(node: ast.Call, scope: Scope) -> Helper | None:
    """Give the helper that a call names, `None` if it names something else.

    Raises: `LoweringError` when `super()` is used otherwise than to call a method.
    """
    match node.func:
        case ast.Attribute(value=value, attr=name) if seen := resolve_instance(value, scope):
            return _method(name, *seen)
        case ast.Attribute(value=ast.Call(func=ast.Name(id="super"), args=given), attr=name):
            mro = scope.part.cls.__mro__
            after = mro[mro.index(scope.owner) + 1 :] if scope.owner in mro else ()
            owner = _owner(name, after)
            if given or owner is None or not issubclass(owner, Spec | Component):
                raise LoweringError(_no_parent(name, node, scope))
            return Helper(vars(owner)[name], owner, scope.part, old=scope.old)
        case ast.Name(id="super") if lookup_qualified(node.func, scope) is super:
            problem = "`super()` is only for calling a method"
            instead = "call the method that this one overrides, as `super().name(...)`"
            raise LoweringError(UnsupportedSuper(problem, instead, span=scope.span(node)))
        case _:
            thing = lookup_qualified(node.func, scope)
            if isinstance(thing, FunctionType) and scope.context.loaded.source_of(thing.__module__):
                return Helper(thing, None, scope.part)
            return None


def _method(name: str, part: Instance, old: bool) -> Helper | None:  # one of a pair
    """Give the method `name` of a part; of what it was given, the method of its owner."""
    given = part.given.get(name)
    if isinstance(given, Callback):
        part, name = given.of, given.name
    owner = _owner(name, part.cls.__mro__)
    return Helper(vars(owner)[name], owner, part, old=old) if owner is not None else None


def _no_parent(name: str, node: ast.Call, scope: Scope) -> UnsupportedSuper:
    given = isinstance(node.func, ast.Attribute) and ast.unparse(node.func.value) != "super()"
    if given:
        problem = "`super` takes no arguments here"
        return UnsupportedSuper(problem, f"write `super().{name}(...)`", span=scope.span(node))
    owner = scope.owner.__name__ if scope.owner else scope.part.cls.__name__
    problem = f"no parent spec of `{owner}` has a method `{name}`"
    instead = "leave it out, or call another method of this class, as `self.name(...)`"
    return UnsupportedSuper(problem, instead, span=scope.span(node))


def record_helper(operand: Expr, cls: type, name: str, scope: Scope) -> Helper | None:
    """Give the method `name` of a record's class, if the author defined one."""
    function = vars(cls).get(name)
    if not isinstance(function, FunctionType):
        return None
    return Helper(function, cls, scope.part, first=operand)


def _owner(name: str, mro: tuple[type, ...]) -> type | None:
    return next((cls for cls in mro if callable(vars(cls).get(name))), None)


@dataclass(frozen=True)
class CallFrame:
    """A helper that is called: its definition, what it is given, and the scope of its body."""

    definition: ast.FunctionDef
    parameters: tuple[tuple[str, Type], ...]
    arguments: tuple[Expr, ...]
    scope: Scope


def enter_call(helper: Helper, node: ast.Call, scope: Scope) -> CallFrame:
    """Give what the body of a helper begins with that is called by `node`.

    Raises: `LoweringError` when the arguments do not fit, or the helper is recursive.
    """
    called = _called(helper, node, scope)
    call = helper.part.path(qualified_name(helper.function))
    unit, definition = called.unit, called.definition
    own = scope.inside(helper.part, unit, definition, helper.owner, old=helper.old, call=call)
    for name, type_ in called.parameters:
        own.declare(name, type_)
    return CallFrame(definition, called.parameters, called.arguments, own)


def call_helper(helper: Helper, node: ast.Call, scope: Scope) -> Call:
    """Give the call, its helper lowered for the types of these arguments.

    Raises: `LoweringError` when the arguments do not fit, or the helper is recursive.
    """
    span = scope.span(node)
    called = _called(helper, node, scope)
    if called.result is Formula:
        raise LoweringError(FormulaAsValue(ast.unparse(node), span=span))
    result = _result(called.result, called.variables, scope, called.definition, called.unit)
    function = _lowered(helper, called, result, scope)
    if helper.part not in {scope.part, scope.context.root}:
        why = violated_precondition(function, called.arguments)
        if why is not None:
            component = helper.part.cls.__name__
            raise LoweringError(
                PreconditionAlwaysFails(ast.unparse(node), component, why, span=span)
            )
    first = () if helper.first is None else (helper.first,)
    arguments = (*first, *called.arguments)
    return Call(function, arguments, helper.old, function.result or NONE, span=span)


@dataclass(frozen=True)
class _BoundCall:
    """Where a helper is defined, and what a call gives it; `result` is its annotation."""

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
    variables = dict(helper.part.variables)
    spans = annotation_spans(definition, unit)
    arguments, types = _arguments(helper, node, scope, names, hints, variables, spans)
    parameters = tuple(zip(names, types, strict=True))
    return _BoundCall(unit, definition, parameters, tuple(arguments), variables, hints["return"])


def _result(
    annotation: object,
    variables: dict[object, Type],
    scope: Scope,
    definition: ast.FunctionDef,
    unit: SourceUnit,
) -> Type | None:
    if annotation in {None, type(None), Never, NoReturn}:
        return None
    span = annotation_spans(definition, unit)["return"]
    return erase_bounds(
        analyse_annotation(annotation, scope.context, span, bounded=False, variables=variables)
    )


def _names(definition: ast.FunctionDef, unit: SourceUnit, *, is_method: bool) -> list[str]:
    """Give the names of the parameters that arguments are given for."""
    given = check_positional_parameters(definition, unit, is_method=is_method)
    names = [each.arg for each in given.args]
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
            what = "a result" if name == "return" else f"the parameter `{name}`"
            problem = f"`{definition.name}` has {what} without a type"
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
    variables: dict[object, Type],
    spans: dict[str, Span],
) -> tuple[list[Expr], list[Type]]:
    takes = ", ".join(names)
    name = ast.unparse(node.func)
    span = scope.span(node)
    if len(node.args) > len(names):
        problem = f"`{name}` takes {len(names)} arguments, and is given {len(node.args)}"
        raise LoweringError(WrongArguments(problem, takes, span=span))
    given = dict(zip(names, node.args, strict=False))
    for keyword in node.keywords:
        if keyword.arg not in names or keyword.arg in given:
            twice = keyword.arg in names
            problem = (
                f"`{name}` {'is given' if twice else 'has no parameter'} `{keyword.arg}`"
                f"{' twice' if twice else ''}"
            )
            raise LoweringError(WrongArguments(problem, takes, span=scope.span(keyword)))
        given[keyword.arg] = keyword.value
    arguments: list[Expr] = []
    types: list[Type] = []
    for parameter in names:
        argument = _argument(helper, parameter, given, scope, node)
        annotation = hints[parameter]
        unify(annotation, argument.type, variables)
        variables |= helper.part.variables
        if not is_abstract(annotation):
            where = spans[parameter]
            declared = analyse_annotation(
                annotation, scope.context, where, bounded=False, variables=variables
            )
            if parameter in given and not getattr(annotation, "__parameters__", ()):
                argument = dispatch.lower_expr(given[parameter], scope, declared)
            types.append(erase_bounds(declared))
            dispatch.check_type(argument, declared)
        else:
            types.append(argument.type)
        arguments.append(argument)
    check_evaluation_order(node, scope, given, dict(zip(names, arguments, strict=True)))
    return arguments, types


def _argument(
    helper: Helper, parameter: str, given: dict[str, ast.expr], scope: Scope, node: ast.Call
) -> Expr:
    if parameter in given:
        return dispatch.lower_expr(given[parameter], scope)
    span = scope.span(node)
    declared = signature(helper.function).parameters
    given_default: object = declared[parameter].default
    has_default = given_default is not Parameter.empty
    default = to_ir_constant(given_default, scope.context, span) if has_default else None
    if default is None:
        problem = f"`{ast.unparse(node.func)}` needs `{parameter}`"
        takes = ", ".join(name for name in declared if helper.owner is None or name != "self")
        raise LoweringError(WrongArguments(problem, takes, span=span))
    return Literal(*default, span=span)


def _lowered(helper: Helper, called: _BoundCall, result: Type | None, scope: Scope) -> Function:
    definition, parameters = called.definition, called.parameters
    first = () if helper.first is None else (_first(helper.first, definition),)
    key = (helper.function, helper.part, first + parameters, helper.old, scope.over_steps)
    known = scope.context.functions.get(key)
    if known is None:
        call = helper.part.path(qualified_name(helper.function))
        own = scope.inside(
            helper.part, called.unit, definition, helper.owner, old=helper.old, call=call
        )
        if helper.first is not None:
            own.self_name = None
        known = functions.lower_function(definition, first + parameters, result, own)
        scope.context.functions[key] = known
    return known


def _variables(annotation: object) -> set[object]:
    if isinstance(annotation, TypeVar):
        return {annotation}
    return set(getattr(annotation, "__parameters__", ()))


def lower_instantiation(target: ast.expr, node: ast.stmt, scope: Scope) -> list[Stmt] | None:
    """Give what a statement does that makes a component, or keeps what one is given.

    `None` for any other statement.
    """
    if not isinstance(target, ast.Attribute) or not scope.is_self(target.value):
        return None
    if scope.given and isinstance(node, ast.Assign) and target.attr in scope.part.given:
        return [] if ast.unparse(node.value) == target.attr else None
    part = scope.part.parts.get(target.attr)
    if part is None:
        return None
    span = scope.span(node)
    if part.made_by is not node:
        problem = "another statement makes it"
        raise LoweringError(
            ComponentNotInstantiated(target.attr, problem, _made_once(part, scope), span=span)
        )
    owner, unit, definition = constructor_of(part, scope.context, span)
    call = part.path(qualified_name(vars(owner)[CONSTRUCTOR]))
    own = scope.inside(part, unit, definition, owner, old=False, call=call)
    own.given = part.given
    start = functions.lower_function(definition, (), None, own)
    return [CallStmt(Call(start, (), False, NONE, span=span), None, span=span)]  # `old`


def _made_once(part: Instance, scope: Scope) -> str:
    """Give what to do about a second statement that makes a component."""
    if part.made_in is None or part.made_in is scope.owner:
        return "leave this out: a component is made once, and changed by its own methods"
    return (
        f"`{part.made_in.__name__}` makes another one: let it call no `super()` here, "
        "and set the other fields in a helper that both call"
    )


def _first(operand: Expr, definition: ast.FunctionDef) -> tuple[str, Type]:
    return definition.args.args[0].arg, operand.type


def lower_uncalled(method: Method, context: LoweringContext) -> None:
    """Read a helper that nothing calls, for its findings; a generic one is left alone.

    Raises: `LoweringError` when its signature is not of the language.
    """
    read = standalone_signature(method, context)
    if read is not None:
        parameters, result, own = read
        functions.lower_function(method.definition, parameters, result, own)


def standalone_signature(
    method: Method, context: LoweringContext
) -> tuple[tuple[tuple[str, Type], ...], Type | None, Scope] | None:
    """Give the parameters, the result and the empty scope of a helper that nothing calls.

    `None` if it is generic: what it is given says what it means.
    """
    names = _names(method.definition, method.unit, is_method=True)
    part = method.part
    outer = Scope(
        context, part, method.unit, FunctionKind.HELPER, method.owner, None, over_steps=True
    )
    hints = _hints(method.function, method.definition, names, method.unit, outer)
    known = method.part.variables.keys()
    if any(is_abstract(each) or not known >= _variables(each) for each in hints.values()):
        return None
    spans = annotation_spans(method.definition, method.unit)
    parameters = tuple(
        (
            name,
            erase_bounds(
                analyse_annotation(
                    hints[name], context, spans[name], bounded=False, variables=part.variables
                )
            ),
        )
        for name in names
    )
    annotation = None if hints["return"] is Formula else hints["return"]
    result = _result(annotation, part.variables, outer, method.definition, method.unit)
    call = part.path(qualified_name(method.function))
    own = outer.inside(part, method.unit, method.definition, method.owner, old=False, call=call)
    return parameters, result, own
