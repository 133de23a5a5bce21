"""Recognise a value that an action stores in the state for good, from the syntax alone."""

from __future__ import annotations

import ast
import builtins
from collections.abc import Iterator

from modelcheck.frontend.lowering.core.scope import FunctionKind, Scope
from modelcheck.frontend.syntax.guards.leading_guards import MUTATING_METHODS
from modelcheck.frontend.syntax.traversal import walk


def stays_in_state(node: ast.expr, scope: Scope) -> bool:
    """Return whether an action stores `node` in a declared field and certainly ends with it there.

    A value of another type is then an error at the end of the step, so it may be raised now.
    """
    if scope.function_kind is not FunctionKind.STEP:
        return False
    nodes = [each for statement in scope.statements for each in walk(statement)]
    for statement in (each for each in nodes if isinstance(each, ast.Assign | ast.Expr)):
        match statement:
            case ast.Assign(targets=[place], value=stored):
                pass
            case ast.Expr(ast.Call(ast.Attribute(place, "add" | "append"), [stored])):
                pass
            case _:
                continue
        if node not in _stored_parts(stored, scope):
            continue
        while isinstance(place, ast.Subscript):
            place = place.value
        if not (isinstance(place, ast.Attribute) and scope.is_self(place.value)):
            return False
        loops = (each for each in nodes if isinstance(each, ast.For | ast.While))
        later = [e for e in nodes if getattr(e, "lineno", 0) >= statement.lineno]
        own = {*walk(statement)}
        aliases = (e for e in nodes if isinstance(e, ast.Assign) and e not in own)
        return not (
            place.attr in scope.instance.inferred_fields
            or any(statement in walk(each) for each in loops)
            or any(_may_disable(each, scope) for each in later)
            or any(getattr(e, "attr", None) == place.attr for e in later if e not in own)
            or any(getattr(e, "attr", None) == place.attr for a in aliases for e in walk(a.value))
        )
    return False


def _stored_parts(value: ast.expr, scope: Scope) -> Iterator[ast.expr]:
    yield value
    match value:
        case ast.Tuple(elts=parts):
            yield from parts
        case ast.Call(func=ast.Name(id=name), args=parts, keywords=keywords):
            cls = scope.context.classes.get(name)
            is_inferred = any(each is cls for each, _ in scope.context.inference.record_fields)
            if cls is not None and not (is_inferred or hasattr(cls, "__post_init__")):
                yield from (*parts, *(each.value for each in keywords))
        case _:
            pass


def _may_disable(node: ast.AST, scope: Scope) -> bool:
    """Return whether a node may be a guard, a choice, or a call of a function that has one."""
    match node:
        case ast.Call(func=ast.Name(id=name)):
            is_builtin = hasattr(builtins, name) and name not in scope.unit.namespace
            return name in scope.closures or not (is_builtin or name in scope.context.classes)
        case ast.Call(func=ast.Attribute(receiver, name)):
            return name not in MUTATING_METHODS or scope.is_helper_receiver(receiver)
        case _:
            return False
