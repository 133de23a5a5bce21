"""Lower calls of the methods and properties of records and enums, dispatching over a union."""

from __future__ import annotations

import ast
from dataclasses import replace
from types import FunctionType

from modelcheck.frontend.errors.calls import ImpureCallInExpression
from modelcheck.frontend.lowering.calls.helper_calls import Helper, lower_helper_call
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.effects import has_effect
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.resolution.record_classes import find_member
from modelcheck.ir.expr import Call, Expr, IsInstance, Local, Narrow
from modelcheck.ir.stmt import CallStmt, Function, If, LocalPlace, Parameter, Return, Stmt
from modelcheck.ir.type_relations.accessors import union_members
from modelcheck.ir.types import EnumType, RecordType, StrType, Type
from modelcheck.ir.values import is_tuple


def lower_record_method(
    receiver: Expr, name: str, node: ast.Call, scope: Scope, *, is_property: bool = False
) -> Call | None:
    """Lower a call of a user-defined method; `None` unless every class of `receiver` has it."""
    calls: list[Call] = []
    members = union_members(receiver.type)
    for member in members:
        is_string = isinstance(member, StrType)
        if not isinstance(member, RecordType | EnumType) or is_string or is_tuple(member.name):
            return None
        owner, function = find_member(name, scope.context.classes[member.name].__mro__) or (
            None,
            None,
        )
        if is_property:
            function = function.fget if isinstance(function, property) else None
        if not isinstance(function, FunctionType) or function.__module__ in {"collections", "enum"}:
            return None
        exact = receiver if len(members) == 1 else Narrow(receiver, member, span=receiver.span)
        calls.append(
            lower_helper_call(Helper(function, owner, scope.instance, receiver=exact), node, scope)
        )
    return calls[0] if len(calls) == 1 else _dispatch(receiver, calls)


def lower_record_property(receiver: Expr, node: ast.Attribute, scope: Scope) -> Expr | None:
    """Lower the read of a `@property`; `None` unless every class of `receiver` has it.

    Raises: `LoweringError` if it has a side effect.
    """
    source = ast.copy_location(ast.Call(node, [], []), node)
    call = lower_record_method(receiver, node.attr, source, scope, is_property=True)
    if call is not None and (has_effect(call.function) or call.function.result is None):
        span = scope.span(node)
        raise LoweringError(
            ImpureCallInExpression(ast.unparse(node), "changes the state", span=span)
        )
    return call


def _dispatch(receiver: Expr, calls: list[Call]) -> Call | None:
    """Return a call of a generated function that makes the one of `calls` for its receiver's class.

    Return `None` if the overriding methods differ in their signatures or defaults.
    """

    def signature(call: Call) -> tuple[object, ...]:
        types: list[Type | None] = [each.type for each in call.function.parameters[1:]]
        return (*types, call.function.result, *call.arguments[1:])

    if not calls or any(signature(each) != signature(calls[0]) for each in calls):
        return None
    first, span = calls[0], calls[0].span
    own = Local(first.function.parameters[0].name, receiver.type, span=span)
    parameters = (Parameter(own.name, own.type, span=span), *first.function.parameters[1:])
    arguments = tuple(Local(each.name, each.type, span=span) for each in parameters[1:])
    body: tuple[Stmt, ...] = ()
    for each in reversed(calls):
        member = each.arguments[0].type
        call = replace(each, arguments=(Narrow(own, member, span=span), *arguments))
        branch: tuple[Stmt, ...] = (Return(call, span=span),)
        if each.function.result is None:
            branch = (CallStmt(call, None, span=span),)
        elif has_effect(each.function):
            result = LocalPlace(f"{first.function.name}_result", call.type, span=span)
            returned = Return(Local(result.name, result.type, span=span), span=span)
            branch = (CallStmt(call, result, span=span), returned)
        test = IsInstance(own, (member,), span=span)
        body = (If(test, branch, body, span=span),) if body else branch
    function = Function(first.function.name, parameters, body, first.function.result, span=span)
    return replace(first, function=function, arguments=(receiver, *first.arguments[1:]))
