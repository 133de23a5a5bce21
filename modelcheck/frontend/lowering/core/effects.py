"""Effect queries on IR: nondeterministic choice, mutation and guards."""

from __future__ import annotations

from modelcheck.ir.expr import Call, Expr, OneOf
from modelcheck.ir.stmt import (
    Assign,
    CallStmt,
    FieldPlace,
    For,
    Function,
    If,
    KeyPlace,
    LocalPlace,
    Place,
    Require,
    Stmt,
)
from modelcheck.ir.traversal import walk


def is_nondeterministic(node: Expr | Stmt) -> bool:
    for child in walk(node):
        if isinstance(child, OneOf):
            return True
        if isinstance(child, Call) and any(
            is_nondeterministic(inner) for inner in child.function.body
        ):
            return True
    return False


def root_place(place: Place) -> FieldPlace | LocalPlace:
    """Return the field or local at the base of an lvalue."""
    return root_place(place.base) if isinstance(place, KeyPlace) else place


def has_effect(function: Function) -> bool:
    """Return whether a helper may mutate the state or its arguments, or disable the step."""
    return _body_has_effect(function, count_guards=True)


def may_mutate(function: Function) -> bool:
    """Return whether a helper or its callees may mutate the state or its arguments."""
    return _body_has_effect(function, count_guards=False)


def _body_has_effect(function: Function, *, count_guards: bool) -> bool:
    parameters = {parameter.name for parameter in function.parameters}
    return any(
        _statement_has_effect(statement, parameters, count_guards=count_guards)
        for statement in function.body
    )


def _statement_has_effect(statement: Stmt, parameters: set[str], *, count_guards: bool) -> bool:
    match statement:
        case Assign(place=place, in_place=in_place):
            root = root_place(place)
            changed = in_place or isinstance(place, KeyPlace)
            return isinstance(root, FieldPlace) or (changed and root.name in parameters)
        case Require():
            return count_guards
        case CallStmt(call=call):
            return count_guards or may_mutate(call.function)
        case If(then=then, otherwise=otherwise):
            return any(
                _statement_has_effect(each, parameters, count_guards=count_guards)
                for each in (*then, *otherwise)
            )
        case For(body=body):
            return any(
                _statement_has_effect(each, parameters, count_guards=count_guards) for each in body
            )
        case _:
            return False
