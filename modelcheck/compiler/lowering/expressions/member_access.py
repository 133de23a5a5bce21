"""Lower attribute, subscript and slice expressions."""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterable
from dataclasses import replace
from types import FunctionType
from typing import Final

from modelcheck.compiler.lowering.core import dispatch, type_errors, unions
from modelcheck.compiler.lowering.core.builders import as_int, as_list, integer, with_value
from modelcheck.compiler.lowering.core.coercions import enum_value
from modelcheck.compiler.lowering.core.context import Callback, Instance, LoweringError
from modelcheck.compiler.lowering.core.method_rewrites import defines, method_call
from modelcheck.compiler.lowering.core.scope import FunctionKind, Scope
from modelcheck.compiler.lowering.expressions import strings
from modelcheck.compiler.lowering.expressions.dict_records import lower_item
from modelcheck.compiler.lowering.expressions.sequences import lower_slice, ranked_count
from modelcheck.compiler.lowering.expressions.tuple_unions import lower_union_subscript
from modelcheck.compiler.lowering.resolution import name_resolution
from modelcheck.compiler.lowering.resolution.record_classes import has_class_constant
from modelcheck.compiler.release_history import Fallback
from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.collection_methods import MUTATING_METHODS
from modelcheck.ir.expr import Expr
from modelcheck.ir.type_relations import assignable_join, dict_shapes, is_assignable, union_members
from modelcheck.ir.types import Type
from modelcheck.ir.values import Atom, frame_label, is_tuple
from modelcheck.lang import Component, Spec
from modelcheck.lang import old as old_intrinsic
from modelcheck.loader.errors.classes import ClassAttribute, ComponentAsValue
from modelcheck.loader.errors.expressions import (
    InvalidOldArgument,
    NotAValue,
    OldOutsideStep,
    UnknownField,
)
from modelcheck.loader.errors.typing import UnknownAttribute, UnknownMember
from modelcheck.loader.syntax.traversal import keyword_values, of_type
from modelcheck.loader.user_modules import is_component_module
from modelcheck.passes.expr_properties import is_total, may_choose
from modelcheck.source.quoting import did_you_mean, quote_names
from modelcheck.source.span import Span

_LENGTH_ALIASES: Final = frozenset({"size", "length", "len"})
"""Other languages' attribute names for `len`."""


def lower_attribute(
    node: ast.Attribute,
    scope: Scope,
    lower_property: Callable[[Expr, ast.Attribute, Scope], Expr | None],
) -> Expr:
    """Lower `operand.name`; `lower_property` handles the properties of records.

    Raises: `LoweringError` if the operand has no such field.
    """
    if node.attr == "__name__" and (name := _lower_class_name(node.value, scope)):
        return name
    resolved = resolve_instance(node.value, scope)
    if resolved is not None:
        return _lower_instance_attribute(node, *resolved, scope)
    owner = name_resolution.lookup_qualified(node.value, scope)
    if name_resolution.is_sort_or_enum(owner):
        return _lower_enum_member(node, owner, scope)
    if has_class_constant(owner, node.attr, scope.context) or (
        isinstance(owner, type)
        and issubclass(owner, Spec | Component)
        and hasattr(owner, node.attr)
    ):
        return name_resolution.lower_class_attribute(node, owner, scope)
    value = name_resolution.lookup_qualified(node, scope)
    if value is not name_resolution.MISSING:
        return name_resolution.lower_global(node, ast.unparse(node), value, scope)
    operand = dispatch.lower_expr(node.value, scope)
    return (
        lower_property(operand, node, scope)
        or _lower_class_constant(operand, node, scope)
        or _lower_record_attribute(operand, node, scope)
    )


def _lower_class_name(cls: ast.expr, scope: Scope) -> Expr | None:
    """Lower `type(record).__name__`, by cases on the class; else return `None`."""
    match cls:
        case ast.Call(callee, [value]) if name_resolution.lookup_qualified(callee, scope) is type:
            record = dispatch.lower_expr(value, scope)
        case _:
            return None
    records = (x for x in union_members(record.type) if isinstance(x, ty.RecordType))
    named = (x for x in records if not ty.is_dict_record(x) and not is_tuple(x.name))
    names: dict[Type, Expr] = {x: ex.Literal(x.name, ty.STR, span=record.span) for x in named}
    if (*names,) != union_members(record.type):
        return None
    scope.context.releases.note_conversion()
    return with_value(record, "the owner", lambda x: unions.split_union(x, lambda y: names[y.type]))


def _lower_class_constant(operand: Expr, node: ast.Attribute, scope: Scope) -> Expr | None:
    """Lower the read of a `ClassVar` through a record, by cases on its class; else `None`."""
    classes, values = scope.context.classes, dict[Type, Expr]()
    for member in union_members(operand.type):
        cls = classes.get(member.name) if isinstance(member, ty.RecordType) else None
        if _record_field_type(member, node.attr):
            return None
        if has_class_constant(cls, node.attr, scope.context):
            values[member] = name_resolution.lower_class_attribute(node, cls, scope)
        elif not type_errors.lacks_attribute(member, node.attr, classes):
            return None
    if not values or not unions.are_joinable(value.type for value in values.values()):
        return None

    def select(record: Expr) -> Expr:
        checked = unions.narrow_checked(record, [*values])
        return with_value(
            checked, "the owner", lambda x: unions.split_union(x, lambda y: values[y.type])
        )

    return with_value(operand, "the record", select)


def resolve_instance(node: ast.expr, scope: Scope) -> tuple[Instance, bool] | None:
    """Return the instance that `node` refers to, and whether it is seen in the pre-state.

    Raises: `LoweringError` if `old` is misused.
    """
    instance = scope.resolve_instance(node)
    if instance is not None:
        return instance, scope.reads_pre_state
    if is_old_self(node, scope):
        return scope.instance, True
    if isinstance(node, ast.Attribute) and (owner := resolve_instance(node.value, scope)):
        component = owner[0].components.get(node.attr)
        return (component, owner[1]) if component else None
    return None


def _lower_instance_attribute(
    node: ast.Attribute, instance: Instance, old: bool, scope: Scope
) -> Expr:
    if node.attr in instance.arguments and not isinstance(instance.arguments[node.attr], Callback):
        return name_resolution.lower_component_argument(node, node.attr, instance, scope)
    if node.attr in instance.constants:
        return name_resolution.lower_class_attribute(node, instance.cls, scope)
    if (
        node.attr not in instance.poisoned
        and type(getattr(instance.cls, node.attr, None)) is property
    ):
        return dispatch.lower_expr(ast.copy_location(ast.Call(node, [], []), node), scope)
    type_ = field_type(node, instance, scope)
    return ex.FieldRead(instance.qualified_name(node.attr), old, type_, span=scope.span(node))


def field_type(node: ast.Attribute, instance: Instance, scope: Scope) -> Type:
    """Return the type of the field of `instance` that `node` names.

    Raises: `LoweringError` if there is no such field, or its type already has a diagnostic.
    """
    scope.context.releases.taint.depend_on(instance.root_field(node.attr))
    if node.attr in instance.poisoned:
        raise LoweringError(None)
    if node.attr in instance.components:
        raise LoweringError(ComponentAsValue(ast.unparse(node), span=scope.span(node)))
    if node.attr in instance.constants or type(getattr(instance.cls, node.attr, None)) is property:
        raise LoweringError(ClassAttribute(node.attr, span=scope.attribute_span(node)))
    type_ = instance.fields.get(node.attr)
    if type_ is None:
        raise LoweringError(unknown_field_diagnostic(node, instance, scope))
    return type_


def unknown_field_diagnostic(node: ast.Attribute, instance: Instance, scope: Scope) -> UnknownField:
    cls, text = instance.cls, _written_text(node)
    if callable(getattr(cls, node.attr, None)) or node.attr in instance.arguments:
        hint = f"`{node.attr}` is a method: call it, as `{text}(...)`"
        if _is_called_later(node, scope):
            raise _method_as_value_error(node, scope)
        calls = of_type(scope.nodes(), ast.Call)
        if any(
            node in (*x.args, *keyword_values(x)) and _may_take_callback(x.func, scope)
            for x in calls
        ):
            hint = f"call `{text}(...)` here, and pass its result"
            raise LoweringError(
                NotAValue(text, "a method", hint, span=scope.span(node), is_mistake=False)
            )
    elif node.attr in instance.omitted_fields:
        hint = "with these arguments it is not stored: record what you need in a field of your own"
    else:
        hint = did_you_mean(node.attr, sorted(instance.fields))
        if instance.fields and any(is_component_module(base.__module__) for base in cls.__mro__):
            hint = hint or f"use one of its fields, {quote_names(instance.fields)}, or declare it"
        hint = hint or f"declare it in the class, and initialise it: `{node.attr}: Type = ...`"
    return UnknownField(node.attr, cls.__name__, hint, span=scope.attribute_span(node))


def _is_called_later(method: ast.Attribute, scope: Scope) -> bool:
    """Return whether a method is put in a dict, or in a local that is called."""
    nodes = scope.nodes()
    called = {ast.unparse(node.func) for node in nodes if isinstance(node, ast.Call)}
    return any(
        isinstance(node, ast.Dict) or ast.unparse(node.targets[0]) in called
        for node in nodes
        if isinstance(node, ast.Dict | ast.Assign) and method in ast.walk(node)
    )


def _may_take_callback(callee: ast.expr, scope: Scope) -> bool:
    if isinstance(callee, ast.Attribute):
        return callee.attr not in MUTATING_METHODS
    module = getattr(name_resolution.lookup_qualified(callee, scope), "__module__", "")
    return scope.context.loaded.local_module(module) is not None


def _written_text(node: ast.Attribute) -> str:
    """Return `node` as the user wrote it.

    For `Sender(network.post)`, `function_arguments.specialise` replaces the parameter `send` by
    `send.post`, which a diagnostic must still call `send`.
    """
    return getattr(node, "written_as", ast.unparse(node))


def _method_as_value_error(node: ast.Attribute, scope: Scope) -> LoweringError:
    text, span = _written_text(node), scope.span(node)
    hint = f"call `{text}(...)` where it is needed; to choose a method, use `if` or `match`"
    return LoweringError(NotAValue(text, "a method", hint, span=span, keeps_meaning=True))


def is_old_self(node: ast.expr, scope: Scope) -> bool:
    """Return whether `node` is `old(self)`.

    Raises: `LoweringError` if `old` has another argument or is not allowed here.
    """
    if not (
        isinstance(node, ast.Call)
        and name_resolution.lookup_qualified(node.func, scope) is old_intrinsic
    ):
        return False
    span = scope.span(node)
    if len(node.args) != 1 or node.keywords or not scope.is_self(node.args[0]):
        name = getattr(node.args[0], "attr", "field") if len(node.args) == 1 else "field"
        is_component = any(map(scope.resolve_instance, node.args))  # The Python tier allows it.
        raise LoweringError(
            InvalidOldArgument(f"old(self).{name}", span=span, is_mistake=not is_component)
        )
    if not scope.allows_old:
        hint = "use it in a `@step_invariant`, `@cover` or `@constraint`, or in their helpers"
        if scope.function_kind in {FunctionKind.INIT, FunctionKind.STEP}:
            hint = "save the field in a local before assigning it: `before = ...`"
        raise LoweringError(OldOutsideStep(scope.function_kind.value, hint, span=span))
    return True


def _lower_enum_member(node: ast.Attribute, owner: type, scope: Scope) -> Expr:
    domain = name_resolution.lower_domain(owner, scope, scope.span(node.value))
    match domain.of:
        case ty.EnumType(name, members) if node.attr in members:
            atom = Atom(name, node.attr, members.index(node.attr))
            return ex.Literal(atom, domain.of, span=scope.span(node))
        case ty.EnumType(name, members):
            hint = did_you_mean(node.attr, [*members]) or f"its members are {', '.join(members)}"
            span, is_mistake = scope.attribute_span(node), not hasattr(owner, node.attr)
            raise LoweringError(
                UnknownMember(name, node.attr, hint, span=span, is_mistake=is_mistake)
            )
        case ty.SortType():
            raise LoweringError(type_errors.element_by_index_error(domain.of, scope.span(node)))


def _lower_record_attribute(operand: Expr, node: ast.Attribute, scope: Scope) -> Expr:
    span = scope.span(node)
    if (value := strings.lower_enum_attribute(operand, node.attr, scope, span)) is not None:
        return value
    members = union_members(operand.type)
    members_with_field = [member for member in members if _record_field_type(member, node.attr)]
    if isinstance(operand.type, ty.UnionType) and members_with_field:
        others = (option for option in operand.type.options if option not in members_with_field)
        if all(
            other == ty.NONE or type_errors.lacks_attribute(other, node.attr, scope.context.classes)
            for other in others
        ):
            operand = unions.narrow_checked(operand, members_with_field)
        if len(members_with_field) < len(union_members(operand.type)):
            raise type_errors.not_narrowed_error(operand, f"a field `{node.attr}`")
        types = (_record_field_type(member, node.attr) or ty.NEVER for member in members_with_field)
        return ex.Attribute(operand, node.attr, unions.join_types(types), span=span)
    match operand.type:
        case ty.RecordType(_, fields):
            type_ = _record_field_type(operand.type, node.attr) or ty.NEVER
            inference, name = scope.context.inference, operand.type.name
            if inference.forwards_slots and inference.unsettled and frame_label(name):
                type_ = inference.record_fields.get((scope.context.classes[name], node.attr), type_)
                scope.report(inference.unsettled)  # this round's frames are out of date
            if (
                type_ == ty.NONE
                and frame_label(name)
                and scope.context.releases.uses(Fallback.CONVERSIONS)
            ):
                inference.widen_slot(scope.context.classes[name], node.attr, span)
            if type_ != ty.NEVER:
                return ex.Attribute(operand, node.attr, type_, span=span)
            if isinstance(getattr(scope.context.classes.get(name), node.attr, None), FunctionType):
                raise _method_as_value_error(node, scope)
            names = [name for name, _ in fields]
            hint = did_you_mean(node.attr, names) or f"its fields are {', '.join(names) or 'none'}"
        case ty.SortType() if node.attr == "index":
            raise LoweringError(type_errors.element_by_index_error(operand.type, span))
        case ty.EnumType(name, members) if type(operand.type) is ty.EnumType:
            hint = f"compare it with its members, as in `== {name}.{members[0]}`"
        case ty.ListType(maxlen=int(maxlen)) if node.attr == "maxlen" and is_total(operand):
            return integer(maxlen, span)
        case ty.SetType() | ty.ListType() | ty.MapType() | ty.BagType() if (
            node.attr in _LENGTH_ALIASES
        ):
            hint = f"write `len({ast.unparse(node.value)})`"
        case ty.SetType() | ty.ListType() | ty.MapType() | ty.BagType():
            hint = f"only records have fields; a method is called, as `.{node.attr}(...)`"
        case _:
            hint = "only records have fields"
    type_name = type_errors.format_type(operand.type)
    is_mistake = type_errors.lacks_attribute(operand.type, node.attr, scope.context.classes)
    span = scope.attribute_span(node)
    if _record_field_type(operand.type, node.attr) == ty.NEVER and not frame_label(type_name):
        unknown = type_errors.missing_annotation_error(ty.NEVER, None, span)
        raise LoweringError(replace(unknown, is_derived=True))
    raise LoweringError(
        UnknownAttribute(type_name, node.attr, hint, span=span, is_mistake=is_mistake)
    )


def _record_field_type(type_: Type, name: str) -> Type | None:
    has_attributes = isinstance(type_, ty.RecordType) and not ty.is_dict_record(type_)
    return type_.field_type(name) if has_attributes else None  # pyright: ignore[reportAttributeAccessIssue]


def _lower_tuple_item(operand: Expr, type_: ty.RecordType, index: int, span: Span) -> Expr:
    """Lower a constant index into a tuple or `NamedTuple`."""
    if not -len(type_.fields) <= index < len(type_.fields):
        hint = f"it has {len(type_.fields)} items, indexed from 0"
        raise LoweringError(
            UnknownAttribute(type_errors.format_type(type_), f"[{index}]", hint, span=span)
        )
    return ex.Attribute(operand, *type_.fields[index], span=span)


def _common_item_type(types: Iterable[Type]) -> Type | None:
    """Return the common type of a tuple's items, or `None` if it is heterogeneous."""
    joined: Type = ty.NEVER
    for type_ in types:
        if not (is_assignable(type_, joined) or is_assignable(joined, type_)):
            return None
        joined = assignable_join(joined, type_)
    return joined


def _literal_index(node: ast.expr) -> int | None:
    """Return the value of an integer literal such as `0` or `-1`, or `None`."""
    match node:
        case ast.Constant(value=int() as number):
            return number
        case ast.UnaryOp(op=ast.USub(), operand=ast.Constant(value=int() as number)):
            return -number
        case _:
            return None


def _lower_key(node: ast.expr, table: ty.MapType, scope: Scope) -> Expr:
    """Lower the key of a dict lookup, where `None` is a `KeyError` unless it can be a key."""
    key = dispatch.lower_expr(node, scope, table.key)
    if table.default is None:
        key = unions.narrow_key(key, table.key)
    return dispatch.check_type(key, table.key)


def lower_subscript(node: ast.Subscript, scope: Scope) -> Expr:
    """Lower `operand[key]` or `operand[start:stop]`.

    Raises: `LoweringError` if the operand is not subscriptable or the key has the wrong type.
    """
    operand = dispatch.lower_expr(node.value, scope)
    if operand.type == ty.NEVER:  # go on, since a later statement may give it a type
        scope.report(
            type_errors.not_indexable_error(ty.NEVER, ast.unparse(node.value), operand.span)
        )
        return operand

    def lower_member(member: Expr) -> Expr:
        return _subscript(member, node, scope)

    split = lower_union_subscript(operand, _literal_index(node.slice), lower_member)
    return split or lower_member(operand)


def _subscript(operand: Expr, node: ast.Subscript, scope: Scope) -> Expr:
    span = scope.span(node)
    if (string := strings.lower_string_subscript(operand, node, scope)) is not None:
        return string
    if dict_shapes(operand.type):
        return lower_item(operand, dispatch.lower_expr(node.slice, scope), scope)
    if defines(operand.type, "__getitem__"):
        return dispatch.lower_expr(method_call(node, node.value, "__getitem__", node.slice), scope)
    if isinstance(node.slice, ast.Slice):
        return lower_slice(operand, node, node.slice, scope)
    if _literal_index(node.slice) == 1 and (count := ranked_count(operand)) is not None:
        return count
    if isinstance(operand, ex.Range):
        operand = as_list(operand)
    match operand.type:
        case ty.MapType(value=value):
            key = _lower_key(node.slice, operand.type, scope)
            return ex.Lookup(operand, key, value, span=span)
        case ty.ListType(element=element):
            index = as_int(
                enum_value(unions.narrow_index(dispatch.lower_expr(node.slice, scope, ty.INT)))
            )
            return ex.Index(operand, dispatch.check_type(index, ty.INT), element, span=span)
        case ty.BagType(element=element):
            counted = dispatch.lower_as(node.slice, scope, element)
            return ex.CountOf(operand, counted, span=span)
        case ty.UnionType():
            raise type_errors.not_narrowed_error(operand, "`[...]`")
        case ty.RecordType(by_class=False) if (number := _literal_index(node.slice)) is not None:
            return _lower_tuple_item(operand, operand.type, number, span)
        case ty.RecordType(by_class=False, fields=fields) if (
            element := _common_item_type(type_ for _, type_ in fields)
        ) is not None and not may_choose(operand):
            items = tuple(ex.Attribute(operand, *field, span=span) for field in fields)
            item_list = ex.ListLiteral(items, ty.ListType(element), span=span)
            return ex.Index(item_list, dispatch.lower_int(node.slice, scope), element, span=span)
        case _ if isinstance(operand, ex.Domain):
            raise LoweringError(type_errors.element_by_index_error(operand.of, span))
        case _:
            raise LoweringError(
                type_errors.not_indexable_error(operand.type, ast.unparse(node.value), operand.span)
            )
