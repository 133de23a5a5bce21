"""Resolve names to locals, constants, sorts and other module globals."""

from __future__ import annotations

import ast
import builtins
from dataclasses import replace
from enum import Enum
from types import FunctionType, ModuleType
from typing import Final, TypeGuard

from modelcheck import lang
from modelcheck.frontend.errors.expressions import (
    NonFinalGlobal,
    NotAValue,
    UnknownName,
    UnsupportedConstant,
)
from modelcheck.frontend.errors.refinements import AbstractStateRead
from modelcheck.frontend.errors.typing import PossiblyUndefined
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.instances import Callback, Instance
from modelcheck.frontend.lowering.core.messages import element_by_number
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.resolution.constants import (
    is_expected_tuple,
    to_ir_constant,
    to_nested_constant,
)
from modelcheck.frontend.lowering.resolution.type_analysis import analyse_annotation
from modelcheck.ir.expr import Constant, Domain, Expr, Literal, Local
from modelcheck.ir.types import EnumType, IterableType, SortType, Type
from modelcheck.lang import Ordered, Symmetric
from modelcheck.source.span import Span
from modelcheck.source.spelling import did_you_mean

MISSING: Final = object()
"""What a name stands for that stands for nothing."""


def lower_name(node: ast.Name, scope: Scope, expected: Type | None = None) -> Expr:
    """Give the value of a name; `expected` says whether a module's tuple is one value or a list.

    Raises: `LoweringError` when it has none, or may have none yet.
    """
    span = scope.span(node)
    if scope.is_abstract_state(node):
        raise LoweringError(AbstractStateRead(node.id, span=span))
    if node.id in scope.poisoned:
        raise LoweringError(None)
    if node.id in scope.locals:
        if node.id not in scope.assigned:
            raise LoweringError(undefined_local_error(node.id, scope, span))
        return Local(node.id, scope.locals[node.id], span=span)
    if node.id in scope.given:
        return lower_component_argument(node, node.id, scope.part, scope)
    if node.id in scope.own:
        raise LoweringError(_unset(node.id, scope, span))
    thing = lookup_global(node.id, scope)
    if thing is MISSING:
        sort = lookup_global(node.id.rstrip("0123456789"), scope)
        if is_domain(sort) and sort.__name__ != node.id:
            raise LoweringError(element_by_number(lower_domain(sort, scope, span).of, span))
        raise LoweringError(UnknownName(node.id, _advice(node.id, scope), span=span))
    return lower_global(node, node.id, thing, scope, expected)


def lower_component_argument(node: ast.expr, name: str, part: Instance, scope: Scope) -> Expr:
    """Give the value of what the component `part` was given as `name`.

    Raises: `LoweringError` when it was given a method, which is not a value.
    """
    thing, span = part.given[name], scope.span(node)
    if isinstance(thing, Callback):
        instead = f"call it: `self.{name}(...)`"
        raise LoweringError(NotAValue(ast.unparse(node), "a method", instead, span=span))
    if is_domain(thing):
        return lower_domain(thing, scope, span)
    constant = to_ir_constant(thing, scope.context, span)
    if constant is None:
        raise LoweringError(UnsupportedConstant(name, type(thing).__name__, span=span))
    known_as = part.names.get(name)
    if not known_as:
        return Literal(*constant, span=span)
    return Constant(known_as, *constant, given_in=part.named_in[name], span=span)


def lower_global(
    node: ast.expr, name: str, thing: object, scope: Scope, expected: Type | None = None
) -> Expr:
    """Give the value of a thing of a module: a constant, or the domain that a class is.

    Raises: `LoweringError` when it is not a value of the language.
    """
    span = scope.span(node)
    if is_domain(thing):
        return lower_domain(thing, scope, span)
    is_part = is_expected_tuple(thing, expected)
    constant = (to_nested_constant if is_part else to_ir_constant)(thing, scope.context, span)
    if constant is None:
        if callable(thing) or isinstance(thing, ModuleType):
            raise LoweringError(_no_value(name, thing, span))
        raise LoweringError(UnsupportedConstant(name, type(thing).__name__, span=span))
    if isinstance(node, ast.Name) and not _is_final(node.id, scope):
        raise LoweringError(NonFinalGlobal(name, span=span))
    return Constant(name, *constant, span=span)


def lower_domain(cls: type, scope: Scope, span: Span) -> Domain:
    """Give the elements of a sort or enum.

    Raises: `LoweringError` when the class is outside of the language.
    """
    type_ = analyse_annotation(cls, scope.context, span, bounded=False)
    match type_:
        case SortType(symmetric=symmetric):
            return Domain(type_, IterableType(type_, ordered=not symmetric), span=span)
        case EnumType():
            return Domain(type_, IterableType(type_, ordered=True), span=span)
        case _:
            raise LoweringError(_no_value(cls.__name__, cls, span))


def _unset(name: str, scope: Scope, span: Span) -> PossiblyUndefined | None:
    """Give what is wrong with a local that is assigned to later only, if nothing says so yet."""
    return None if constant_meaning(name, scope) else undefined_local_error(name, scope, span)


def undefined_local_error(name: str, scope: Scope, span: Span) -> PossiblyUndefined:
    """Give what is wrong with a local that may have no value, which may be meant for a field."""
    found = PossiblyUndefined(name, span=span)
    meant = suggest_self_member(name, scope)
    return replace(found, instead=f"{found.instead}, or write `{meant}`") if meant else found


def suggest_self_member(name: str, scope: Scope) -> str | None:
    """Give the field or method that is meant by a name without `self`; `None` if there is none."""
    part = scope.part
    if scope.self_name is None or name.startswith("_"):
        return None
    if name in {*part.fields, *part.given, *part.parts}:
        return f"{scope.self_name}.{name}"
    method = getattr(part.cls, name, None)
    return f"{scope.self_name}.{name}(...)" if isinstance(method, FunctionType) else None


def constant_meaning(name: str, scope: Scope) -> str | None:
    """Say what a name means in the whole module, where that is a value; `None` where it is not."""
    if is_domain(scope.unit.namespace.get(name)):
        return "a sort or enum"
    for statement in scope.unit.tree.body:
        match statement:
            case ast.AnnAssign(target=ast.Name(id=target), annotation=annotation) if target == name:
                return "a constant" if "Final" in ast.unparse(annotation) else None
            case _:
                pass
    return None


def _no_value(name: str, thing: object, span: Span) -> NotAValue:
    if isinstance(thing, ModuleType):
        return NotAValue(name, "a module", f"name what is in it: `{name}.NAME`", span=span)
    if not isinstance(thing, type):
        return NotAValue(name, "a function", f"call it: `{name}(...)`", span=span)
    instead = f"make a record of it, as `{name}(...)`, or name a type's elements"
    return NotAValue(name, "a class", instead, span=span)


def is_domain(thing: object) -> TypeGuard[type]:
    """Tell whether the thing is a class whose elements can be iterated: a sort or an enum."""
    return (
        isinstance(thing, type)
        and issubclass(thing, Symmetric | Ordered | Enum)
        and thing not in {Symmetric, Ordered}
    )


def lookup_global(name: str, scope: Scope) -> object:
    """Give what a name stands for outside of the body, or `MISSING`."""
    if name.startswith("__") and not name.endswith("__") and scope.owner is not None:
        return MISSING  # within a class, Python makes another name of it
    if name in scope.unit.namespace:
        return scope.unit.namespace[name]
    return getattr(builtins, name, MISSING)


def lookup_qualified(node: ast.expr, scope: Scope) -> object:
    """Give what a dotted name stands for: `lang.require` through modules; `MISSING` otherwise.

    Raises: `LoweringError` when the name is a local that has no value yet, or the abstract state
    that a mapping sets; without a finding when the statement that defines it has one.
    """
    match node:
        case ast.Name(id=name) if name in scope.given and name not in scope.locals:
            return scope.given[name]
        case ast.Name(id=name) if scope.is_abstract_state(node):
            raise LoweringError(AbstractStateRead(name, span=scope.span(node)))
        case ast.Name(id=name) if name in scope.poisoned:
            raise LoweringError(None)
        case ast.Name(id=name) if name in scope.own and name not in scope.locals:
            raise LoweringError(_unset(name, scope, scope.span(node)))
        case ast.Name(id=name) if name not in scope.locals and not scope.is_self(node):
            return lookup_global(name, scope)
        case ast.Attribute(value=value, attr=attr) if (
            part := scope.instance_of(value)
        ) is not None:
            return part.given.get(attr, MISSING)
        case ast.Attribute(value=value, attr=attr):
            owner = lookup_qualified(value, scope)
            return getattr(owner, attr, MISSING) if isinstance(owner, ModuleType) else MISSING
        case _:
            return MISSING


def named_type(node: ast.expr, scope: Scope) -> Type:
    """Give the type that a class in a pattern or an `isinstance` names.

    Raises: `LoweringError` when it names none.
    """
    thing = lookup_qualified(node, scope)
    span = scope.span(node)
    if thing is MISSING:
        text = ast.unparse(node)
        raise LoweringError(UnknownName(text, suggestion(text, _known(scope)), span=span))
    return analyse_annotation(thing, scope.context, span, bounded=False)


def to_import(name: str) -> str | None:
    """Say how to import a name, if it is a word of the language."""
    return f"import it: `from {lang.__name__} import {name}`" if name in lang.__all__ else None


def suggestion(name: str, known: list[str]) -> str:
    """Say what the author may have meant by `name`, of the names that are known."""
    otherwise = "define it as a constant at the module's top, or assign to it before"
    return did_you_mean(name, known) or otherwise


def _advice(name: str, scope: Scope) -> str:
    """Say what may be meant by an unknown name: one after `self`, a member, or a name like it."""
    if name == "self":
        return "make it the first parameter of a method: `def name(self, ...)`"
    meant = suggest_self_member(name, scope)
    if meant is not None:
        return f"write `{meant}`"
    for enum, thing in scope.unit.namespace.items():
        if is_domain(thing) and issubclass(thing, Enum) and name in thing.__members__:
            return f"write `{enum}.{name}`"
    return to_import(name) or suggestion(name, _known(scope))


def _known(scope: Scope) -> list[str]:
    return sorted(
        {*scope.locals, *(name for name in scope.unit.namespace if not name.startswith("_"))}
    )


def _is_final(name: str, scope: Scope) -> bool:
    """Tell whether a module's name is declared `Final`, imported, or made by def and class."""
    for statement in scope.unit.tree.body:
        match statement:
            case ast.Assign(targets=targets) if any(
                isinstance(each, ast.Name) and each.id == name for each in targets
            ):
                return False
            case ast.AnnAssign(target=ast.Name(id=target), annotation=annotation) if target == name:
                return "Final" in ast.unparse(annotation)
            case _:
                pass
    return True
