"""Resolve names to locals, constants, sorts and other module globals."""

from __future__ import annotations

import ast
import builtins
import math
from contextlib import suppress
from dataclasses import replace
from enum import Enum
from functools import partial
from types import FunctionType, ModuleType
from typing import Final, NewType, TypeGuard, is_typeddict

from modelcheck.compiler.lowering.core.builders import integer
from modelcheck.compiler.lowering.core.context import Callback, Instance, LoweringError
from modelcheck.compiler.lowering.core.method_rewrites import access_root, is_load
from modelcheck.compiler.lowering.core.scope import Scope
from modelcheck.compiler.lowering.core.type_errors import element_by_index_error
from modelcheck.compiler.lowering.resolution import constants
from modelcheck.compiler.lowering.resolution.annotation_suggestions import suggest_integer
from modelcheck.compiler.lowering.resolution.record_classes import (
    has_class_constant,
    is_plain_class,
)
from modelcheck.compiler.lowering.resolution.source_lookup import BOUND_CLASS
from modelcheck.compiler.lowering.resolution.type_analysis import analyse_annotation
from modelcheck.compiler.release_history import Fallback
from modelcheck.ir.expr import Constant, Domain, Expr, Local, Range
from modelcheck.ir.type_relations import make_optional, union_members
from modelcheck.ir.types import INT, NONE, EnumType, IterableType, SortType, Type
from modelcheck.lang import Map, Ordered, Symmetric
from modelcheck.lang.monotonic import is_monotonic
from modelcheck.loader.declarations.annotations import evaluate_annotation
from modelcheck.loader.errors import expressions
from modelcheck.loader.errors.checks import InvalidMonotonicType
from modelcheck.loader.errors.expressions import explain_exception_attribute
from modelcheck.loader.errors.temporal import AbstractStateRead
from modelcheck.loader.errors.typing import PossiblyUndefined, UnsupportedType
from modelcheck.loader.syntax.language_imports import import_hint
from modelcheck.loader.syntax.traversal import is_name, located, unqualified_name, walk
from modelcheck.source.quoting import did_you_mean, quote_names
from modelcheck.source.span import Span

MISSING: Final = object()
"""Sentinel for an unresolved name."""
_not_a_value = partial(expressions.NotAValue, keeps_meaning=True)


def lower_name(node: ast.Name, scope: Scope, expected: Type | None = None) -> Expr:
    """Lower a name. `expected` decides whether a tuple constant is a tuple or a list.

    Raises: `LoweringError` if the name is undefined or possibly unassigned.
    """
    span = scope.span(node)
    if scope.is_abstract_state(node):
        raise LoweringError(AbstractStateRead(node.id, span=span))
    reject_exception_object(node, scope)
    if node.id in scope.poisoned:
        raise LoweringError(None)
    if node.id in scope.locals:
        if node.id not in scope.assigned:
            _observe_unbound(node.id, scope, span)
            raise LoweringError(undefined_local_error(node.id, scope, span))
        return Local(node.id, scope.locals[node.id], span=span)
    if node.id in scope.init_arguments:
        return lower_component_argument(node, node.id, scope.instance, scope)
    if node.id in scope.closures:
        raise LoweringError(expressions.NestedDefinition(node.id, span=span))
    if node.id in scope.local_names:
        raise LoweringError(undefined_local_error(node.id, scope, span))
    obj = getattr(node, BOUND_CLASS, lookup_global(node.id, scope))
    if obj is MISSING:
        sort = lookup_global(node.id.rstrip("0123456789"), scope)
        if is_sort_or_enum(sort) and sort.__name__ != node.id:
            raise LoweringError(element_by_index_error(lower_domain(sort, scope, span).of, span))
        hint = _unknown_name_hint(node.id, scope)
        raise LoweringError(expressions.UnknownName(node.id, hint, span=span))
    return lower_global(node, node.id, obj, scope, expected)


def reject_exception_object(node: ast.expr, scope: Scope) -> None:
    """Raise `LoweringError` if `node` is a local that may hold an exception."""
    if isinstance(node, ast.Name) and (cls := scope.exceptions.get(node.id)):
        hint = "keep an attribute or `str()` of it instead, before any `yield`"
        raise LoweringError(_not_a_value(cls.__name__, "an exception", hint, span=scope.span(node)))


def lower_exception_part(name: str, node: ast.expr, scope: Scope) -> Expr:
    """Lower `name.attribute` or `str(name)`, which each `raise` supplies from the next round on."""
    part, inference = getattr(node, "attr", "__str__"), scope.context.inference
    if (local := f"{name}.{part}") in scope.assigned:
        return lower_name(ast.copy_location(ast.Name(local), node), scope)
    cls = scope.exceptions[name]
    what, hint = explain_exception_attribute(cls, part)
    error = _not_a_value(f"{cls.__name__}.{part}", what, hint, span=scope.span(node))
    if part not in inference.exception_parts:
        scope.context.releases.note_new_form()
        inference.exception_parts.add(part)
        inference.unsettled = error
    raise LoweringError(error)


def _observe_unbound(name: str, scope: Scope, span: Span) -> None:
    """Make a local optional in the next round, with `None` for unbound, if that is unambiguous."""
    nodes = scope.nodes()
    plain = {t for node in nodes if isinstance(node, ast.Assign) for t in walk(node.targets[0])}
    is_plain = all(
        node in plain or is_load(node)
        for node in nodes
        if name in (getattr(node, attribute, None) for attribute in ("id", "arg", "name"))
    )
    facts, type_ = scope.facts, scope.locals[name]
    if is_plain and facts.definition is not None and NONE not in union_members(type_):
        facts.unbound.add(name)
        facts.types[name] = make_optional(type_)
        scope.context.inference.unsettled = undefined_local_error(name, scope, span)


def lower_class_attribute(node: ast.Attribute, cls: type, scope: Scope) -> Expr:
    """Lower a read of a constant that a class defines."""
    owner = next(base for base in cls.__mro__ if node.attr in vars(base))
    return lower_global(node, f"{owner.__name__}.{node.attr}", vars(owner)[node.attr], scope)


def lower_component_argument(node: ast.expr, name: str, instance: Instance, scope: Scope) -> Expr:
    """Lower a read of the constructor argument `name` of a component.

    Raises: `LoweringError` if it is a callback, which is not a value.
    """
    obj, span = instance.init_arguments[name], scope.span(node)
    if isinstance(obj, Callback | FunctionType):
        hint = f"call it: `self.{name}(...)`"
        raise LoweringError(expressions.NotAValue(ast.unparse(node), "a method", hint, span=span))
    if is_sort_or_enum(obj) or isinstance(obj, range):
        return lower_global(node, name, obj, scope)
    constant = constants.to_ir_constant(obj, scope.context, span)
    if constant is None:
        raise LoweringError(expressions.UnsupportedConstant(name, type(obj).__name__, span=span))
    source_name = instance.constant_names.get(name)
    if source_name:
        return Constant(source_name, *constant, given_in=instance.constant_files[name], span=span)
    return constants.lower_unnamed_constant(obj, constant, scope.context, span)


def lower_global(
    node: ast.expr, name: str, obj: object, scope: Scope, expected: Type | None = None
) -> Expr:
    """Lower a module global: a constant, or the domain of a sort or enum.

    Raises: `LoweringError` if it is not a supported value.
    """
    span = scope.span(node)
    if is_sort_or_enum(obj):
        return lower_domain(obj, scope, span)
    if is_monotonic(obj):
        hint = "use the values that the state holds, such as the keys of a dict"
        raise LoweringError(InvalidMonotonicType(obj.__name__, "be enumerated", hint, span=span))
    if isinstance(obj, range):
        start, stop, step = (integer(number, span) for number in (obj.start, obj.stop, obj.step))
        return Range(start, stop, step, IterableType(INT, ordered=True), span=span)
    keeps_tuple = constants.is_expected_tuple(obj, expected)
    convert = constants.to_nested_constant if keeps_tuple else constants.to_ir_constant
    constant = convert(obj, scope.context, span)
    if constant is None:
        if callable(obj) or isinstance(obj, ModuleType):
            raise LoweringError(_not_a_value_error(name, obj, span))
        hint, found = _constant_hint(name, obj, scope), type(obj).__name__
        raise LoweringError(expressions.UnsupportedConstant(name, found, hint, span=span))
    if type(obj) in {tuple, frozenset, Map} and (declared := _declared_type(name, scope, span)):
        constant = constants.to_nested_constant(obj, scope.context, span, declared) or constant
    return Constant(name, *constant, span=span)


def _constant_hint(name: str, obj: object, scope: Scope) -> str:
    """Suggest how to compile an infinity, or a constant that holds plain objects; else ""."""
    if isinstance(obj, float) and math.isinf(obj):
        return suggest_integer(name)
    items = [*obj.values()] if isinstance(obj, (dict, Map)) else obj
    classes = map(type, items if isinstance(items, (list, tuple, set, frozenset)) else [obj])
    if plain := sorted({cls.__name__ for cls in classes if is_plain_class(cls, scope.context)}):
        rewrite = f"declare {quote_names(plain)} with `@dataclass(frozen=True)` and no `__init__`"
        return f"if these objects are never changed or compared, {rewrite}"
    return ""


def written_keys(node: ast.expr, scope: Scope) -> ast.List | None:
    """Return the keys of a global dict if they are literals, whose order is the same each run."""
    if not isinstance(node, ast.Name) or type(table := lookup_qualified(node, scope)) is not dict:
        return None
    for statement in scope.unit.tree.body:
        match statement:
            case ast.Assign([target], ast.Dict(keys)) | ast.AnnAssign(target, _, ast.Dict(keys)):
                values = [key.value for key in keys if isinstance(key, ast.Constant)]
                if is_name(target, node.id) and values and values == [*table]:
                    return located(ast.List([*map(ast.Constant, values)], ast.Load()), node)
            case _:
                pass
    return None


def _declared_type(name: str, scope: Scope, span: Span) -> Type | None:
    """Return the `T` of a global that is annotated `Final[T]`, if that is a compiled type."""
    for statement in scope.unit.tree.body:
        match statement:
            case ast.AnnAssign(ast.Name(target), ast.Subscript(qualifier, type_)) if (
                target == name and unqualified_name(qualifier) == "Final"
            ):
                if not scope.context.releases.uses(Fallback.CONVERSIONS):
                    return None
                annotation = evaluate_annotation(ast.unparse(type_), scope.unit.namespace)
                with suppress(LoweringError):
                    return analyse_annotation(annotation, scope.context, span)
            case _:
                pass
    return None


def lower_domain(cls: type, scope: Scope, span: Span) -> Domain:
    """Return the expression for all elements of a sort or enum.

    Raises: `LoweringError` if the class is unsupported.
    """
    type_ = analyse_annotation(cls, scope.context, span)
    match type_:
        case SortType(symmetric=symmetric):
            return Domain(type_, IterableType(type_, ordered=not symmetric), span=span)
        case EnumType():
            return Domain(type_, IterableType(type_, ordered=True), span=span)
        case _:
            raise LoweringError(_not_a_value_error(cls.__name__, cls, span))


def undefined_local_error(name: str, scope: Scope, span: Span) -> PossiblyUndefined:
    """Build the diagnostic for a possibly undefined local, suggesting a field of that name."""
    diagnostic = PossiblyUndefined(name, span=span)
    if member := suggest_self_member(name, scope):
        hint = f"{diagnostic.instead}, or write `{member}`"
        return replace(diagnostic, instead=hint, keeps_meaning=False)
    return diagnostic


def suggest_self_member(name: str, scope: Scope) -> str | None:
    """Return `self.name` if an unqualified name matches a field or method, else `None`."""
    instance = scope.instance
    if scope.self_name is None or name.startswith("_"):
        return None
    if instance.has_attribute(name):
        return f"{scope.self_name}.{name}"
    method = getattr(instance.cls, name, None)
    return f"{scope.self_name}.{name}(...)" if isinstance(method, FunctionType) else None


def _not_a_value_error(name: str, obj: object, span: Span) -> expressions.NotAValue:
    what, hint = "a function", f"call it: `{name}(...)`"
    if isinstance(obj, ModuleType):
        what, hint = "a module", f"use one of its attributes: `{name}.NAME`"
    elif isinstance(obj, type):
        hint = f"if it is only called later, call a class in each branch: `{name}(...)`"
        return expressions.NotAValue(name, "a class", hint, span=span, keeps_meaning=True)
    return expressions.NotAValue(name, what, hint, span=span)


def is_sort_or_enum(obj: object) -> TypeGuard[type]:
    """Return whether `obj` is a sort or enum class."""
    return (
        isinstance(obj, type)
        and issubclass(obj, Symmetric | Ordered | Enum)
        and obj not in {Symmetric, Ordered}
    )


def lookup_global(name: str, scope: Scope) -> object:
    """Look a name up in the module and the builtins; return `MISSING` if undefined."""
    if name.startswith("__") and not name.endswith("__") and scope.owner is not None:
        return MISSING  # Python mangles it inside a class
    if name in scope.unit.namespace:
        return scope.unit.namespace[name]
    return getattr(builtins, name, MISSING)


def lookup_qualified(node: ast.expr, scope: Scope) -> object:
    """Resolve a possibly dotted global, such as `lang.require`, or return `MISSING`.

    Raises: `LoweringError` for an unassigned local or a mapping's abstract state; without a
    diagnostic for a poisoned name.
    """
    match node:
        case ast.Name(name) if name in scope.exceptions:
            return MISSING
        case ast.Name() if hasattr(node, BOUND_CLASS):
            return getattr(node, BOUND_CLASS)
        case ast.Call(ast.Name("type") as callee, [value], []) if (
            lookup_qualified(callee, scope) is type
        ):
            return _receiver_class(value, scope) or MISSING
        case ast.Attribute(value, "__class__"):
            return _receiver_class(value, scope) or MISSING
        case ast.Name(id=name) if name in scope.init_arguments and name not in scope.locals:
            return scope.init_arguments[name]
        case ast.Name(id=name) if scope.is_abstract_state(node):
            raise LoweringError(AbstractStateRead(name, span=scope.span(node)))
        case ast.Name(id=name) if name in scope.poisoned:
            raise LoweringError(None)
        case ast.Name(id=name) if name in scope.closures:
            return MISSING
        case ast.Name(id=name) if name in scope.local_names and name not in scope.locals:
            raise LoweringError(undefined_local_error(name, scope, scope.span(node)))
        case ast.Name(id=name) if name not in scope.locals and not scope.is_self(node):
            return lookup_global(name, scope)
        case ast.Attribute(value=value, attr=attr) if (
            instance := scope.resolve_instance(value)
        ) is not None:
            if attr in instance.constants:
                return _inner_class(instance.cls, attr, scope)
            return instance.arguments.get(attr, MISSING)
        case ast.Attribute(value, attr) if cls := _receiver_class(value, scope):
            is_field = attr in dict(
                getattr(scope.context.named_types[cls.__name__].type, "fields", ())
            )
            return MISSING if is_field else _inner_class(cls, attr, scope)
        case ast.Attribute(value=value, attr=attr):
            owner = lookup_qualified(value, scope)
            is_range_part = isinstance(owner, range) and attr in {"start", "stop", "step"}
            has_constants = is_range_part or isinstance(owner, ModuleType)
            return (
                getattr(owner, attr, MISSING) if has_constants else _inner_class(owner, attr, scope)
            )
        case _:
            return MISSING


def _receiver_class(node: ast.expr, scope: Scope) -> type | None:
    """Return the class of `node` if it is the `self` of a record: methods are lowered for each."""
    own = scope.receiver
    if own is None or getattr(node, "id", None) != own.name or scope.locals[own.name] != own.type:
        return None
    return scope.context.classes.get(getattr(own.type, "name", ""))


def _inner_class(owner: object, name: str, scope: Scope) -> object:
    """Return the class that is nested in the class `owner`, or is its constant; else `MISSING`."""
    value = getattr(owner, name) if has_class_constant(owner, name, scope.context) else None
    if not isinstance(value, type):
        return MISSING
    scope.context.releases.note_newly_compiled()
    return value


def resolve_class_type(node: ast.expr, scope: Scope) -> Type:
    """Return the type named by a class in a pattern or an `isinstance` call.

    Raises: `LoweringError` if it names no supported type.
    """
    obj = lookup_qualified(node, scope)
    span = scope.span(node)
    if obj is MISSING:
        text, root = ast.unparse(node), access_root(node)
        if not isinstance(root, ast.Name) or scope.is_self(root) or root.id in scope.locals:
            raise LoweringError(UnsupportedType(text, "test for each class by name", span=span))
        raise LoweringError(expressions.UnknownName(text, _spelling_hint(text, scope), span=span))
    if is_monotonic(obj):
        misuse = "be tested for, because its values are plain integers"
        hint = "test for the other members of the union, as in `x is not None`"
        raise LoweringError(InvalidMonotonicType(obj.__name__, misuse, hint, span=span))
    if isinstance(obj, NewType):
        hint = "a `NewType` is no class at run time"
        raise LoweringError(UnsupportedType(ast.unparse(node), hint, span=span))
    if is_typeddict(obj):
        hint = "a `TypedDict` is no class at run time: test a key, as in `'key' in d`"
        raise LoweringError(UnsupportedType(ast.unparse(node), hint, span=span))
    return analyse_annotation(obj, scope.context, span)


def _spelling_hint(name: str, scope: Scope) -> str:
    public = (known for known in scope.unit.namespace if not known.startswith("_"))
    hint = did_you_mean(name, sorted({*scope.locals, *public}))
    return hint or "define it at module level, or assign it first"


def _unknown_name_hint(name: str, scope: Scope) -> str:
    """Suggest a member of `self`, an enum member, an import or a similar name."""
    if name == "self":
        return "make it the first parameter of a method: `def name(self, ...)`"
    member = suggest_self_member(name, scope)
    if member is not None:
        return f"write `{member}`"
    for enum, obj in scope.unit.namespace.items():
        if is_sort_or_enum(obj) and issubclass(obj, Enum) and name in obj.__members__:
            return f"write `{enum}.{name}`"
    return import_hint(name) or _spelling_hint(name, scope)
