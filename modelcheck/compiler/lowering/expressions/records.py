"""Lower record construction and functional update (`_replace`, `replace`)."""

from __future__ import annotations

import ast
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import MISSING, fields, is_dataclass, replace
from typing import Any, cast

from modelcheck.compiler.lowering.core import dispatch
from modelcheck.compiler.lowering.core.arguments import check_evaluation_order
from modelcheck.compiler.lowering.core.builders import with_value
from modelcheck.compiler.lowering.core.context import LoweringContext, LoweringError, NeedsStatement
from modelcheck.compiler.lowering.core.narrowing import non_none_members
from modelcheck.compiler.lowering.core.scope import FunctionKind, Scope
from modelcheck.compiler.lowering.core.type_errors import format_type, missing_annotation_error
from modelcheck.compiler.lowering.core.unions import narrow_checked, split_union
from modelcheck.compiler.lowering.resolution import type_analysis
from modelcheck.compiler.lowering.resolution.constants import lower_unnamed_constant, to_ir_constant
from modelcheck.compiler.lowering.resolution.source_lookup import find_default_factory
from modelcheck.compiler.release_history import Fallback
from modelcheck.ir.expr import Attribute, Constant, Expr, MakeRecord
from modelcheck.ir.type_relations import (
    erase_bounds,
    is_assignable,
    is_overlapping,
    is_partial_type,
    union_members,
)
from modelcheck.ir.types import NEVER, RecordType, Type, is_dict_record, is_mutable
from modelcheck.ir.values import frame_label
from modelcheck.lang.lazy_annotations import raw_annotations
from modelcheck.loader.errors.expressions import UnsupportedCall
from modelcheck.loader.errors.typing import (
    RECORDS_HELP,
    NeedsAnnotation,
    UnsupportedType,
    WrongArguments,
)
from modelcheck.loader.syntax.traversal import module_classes, of_type, walk
from modelcheck.passes.expr_properties import may_choose
from modelcheck.source.span import Span


class RecordDisplay(ast.Call):
    """Generated code that builds a record from keywords; `func` is the name of its class."""


def lower_record_display(node: RecordDisplay, scope: Scope) -> Expr:
    """Lower a record whose class is already analysed, without calling `__init__`."""
    cls, span = scope.context.classes[ast.literal_eval(node.func)], scope.span(node)
    type_ = type_analysis.analyse_record_class(cls, scope.context, span)
    pairs = zip(type_.fields, node.keywords, strict=True)
    values = (
        _lower_field_value(cls, name, keyword.value, t, scope) for (name, t), keyword in pairs
    )
    return MakeRecord(tuple(values), type_, span=span)


def attribute_type(local: str, scope: Scope) -> Type | None:
    """Return the type of the attribute that a constructor's local `self.name` becomes."""
    _, dot, name = local.partition(".")
    display = next(iter(of_type(scope.nodes(), RecordDisplay)), None) if dot else None
    if display is None or not scope.context.releases.uses(Fallback.OBJECTS):
        return None
    cls = scope.context.classes[ast.literal_eval(display.func)]
    type_ = type_analysis.analyse_record_class(cls, scope.context, scope.span(display)).field_type(
        name
    )
    return None if type_ is None or type_ == NEVER else erase_bounds(type_)


def fit_field(cls: type, name: str, value: Expr, type_: Type, scope: Scope) -> Expr:
    """Return `value` as that of a record's field, whose type may be inferred."""
    if type_analysis.is_inferred_field(cls, name, scope.context):
        return _fit_inferred_field(cls, name, value, type_, scope)
    return dispatch.check_type(value, type_)


def lower_record_constructor(cls: type, node: ast.Call, scope: Scope) -> Expr:
    """Lower a record constructor call, filling in defaults.

    Raises: `LoweringError` (MC219) for missing, surplus or unknown arguments.
    """
    span = scope.span(node)
    type_ = type_analysis.analyse_record_class(cls, scope.context, span)
    return MakeRecord(tuple(lower_given_fields(cls, type_, node, scope).values()), type_, span=span)


def lower_given_fields(
    cls: type, type_: RecordType, node: ast.Call, scope: Scope
) -> dict[str, Expr]:
    """Return the fields that a constructor call sets, before any `__post_init__`."""
    span, computed = scope.span(node), _computed_fields(cls)
    accepted = replace(type_, fields=tuple(x for x in type_.fields if x[0] not in computed))
    arguments = _match_arguments(node, accepted, scope, positional_fields(cls))
    values: dict[str, Expr] = {}
    for name, field_type in type_.fields:
        if name in arguments:
            values[name] = _lower_field_value(cls, name, arguments[name], field_type, scope)
            continue
        if (factory := find_default_factory(cls, name, scope.context)) is not None:
            source, unit = factory
            outer = Scope(scope.context, scope.instance, unit, FunctionKind.HELPER, None, None)
            values[name] = _lower_field_value(cls, name, source, field_type, outer)
            if may_choose(values[name]):
                problem = f"the default of `{name}` makes a choice"
                raise _arguments_error(problem, type_, span, is_mistake=False)
            continue
        defaults = _field_defaults(cls)
        if name in computed and name not in defaults:
            continue
        default = to_ir_constant(defaults[name], scope.context, span) if name in defaults else None
        if default is None:
            problem = f"`{type_.name}` is missing the argument `{name}`"
            raise _arguments_error(problem, type_, span, is_mistake=name not in defaults)
        values[name] = lower_unnamed_constant(defaults[name], default, scope.context, span)
        if isinstance(values[name], Constant):
            scope.context.releases.note_newly_compiled()
        scope.context.inference.observe_constant_field(values[name].type, field_type)
        if type_analysis.is_inferred_field(cls, name, scope.context):
            _fit_inferred_field(cls, name, values[name], field_type, scope)
    check_evaluation_order(node, scope, arguments, values)
    return values


def _computed_fields(cls: type) -> list[str]:
    return [field.name for field in fields(cls) if not field.init] if is_dataclass(cls) else []


def _lower_field_value(cls: type, name: str, node: ast.expr, type_: Type, scope: Scope) -> Expr:
    value = dispatch.lower_expr(node, scope, None if type_ == NEVER else type_)
    if scope.context.inference.observe_options(cls, name, type_, value):
        scope.context.releases.note_newly_compiled()
    if not type_analysis.is_inferred_field(cls, name, scope.context):
        return dispatch.check_type(dispatch.presume_not_none(value, type_, scope), type_)
    return _fit_inferred_field(cls, name, value, type_, scope)


def _fit_inferred_field(cls: type, name: str, value: Expr, type_: Type, scope: Scope) -> Expr:
    """Extend a field's type by `value`, or check `value` against it once it is settled."""
    inference = scope.context.inference
    if not issubclass(cls, tuple) or not any(map(is_mutable, union_members(value.type))):
        known = inference.record_fields.get((cls, name), NEVER)
        if is_assignable(known, value.type) or _adds_member(known, value.type):
            inference.observe_record_field(cls, name, value.type, value.span)
    # A later round has the wider type; going on lets this one see the other fields.
    return value if inference.unsettled else dispatch.check_type(value, type_)


def _adds_member(known: Type, new: Type) -> bool:
    """Return whether `known | new` is a union whose members are distinguishable."""
    added = (member for member in union_members(new) if not is_assignable(member, known))
    return not any(is_overlapping(a, b) for a in added for b in union_members(known))


def check_inferred_fields(context: LoweringContext, span: Span) -> None:
    """Report each record whose uses leave a field's type open."""
    for name, declaration in context.named_types.items():
        record = declaration.type
        if isinstance(record, RecordType) and any(is_partial_type(t) for _, t in record.fields):
            if notes := [*_open_attributes(record, context)]:
                for note in notes:
                    context.report(note)
                continue
            if any(isinstance(error, UnsupportedCall) for error in context.diagnostics):
                continue  # The callee may fill it.
            hint = f"annotate its fields in `class {name}(typing.NamedTuple):` (`import typing`)"
            if raw_annotations(context.classes[name]):
                hint = "complete the annotations of its fields, as in `list[int]`"
            if record.by_identity:
                hint = "annotate its fields in `__init__`, as in `self.items: list[int] = []`"
            elif is_dict_record(record):
                hint = RECORDS_HELP
            context.report(UnsupportedType(format_type(record), hint, span=span))


def _open_attributes(record: RecordType, context: LoweringContext) -> Iterator[NeedsAnnotation]:
    """Yield a diagnostic at the first declaration of each attribute whose type is open."""
    pending = {name: type_ for name, type_ in record.fields if is_partial_type(type_)}
    if not pending or frame_label(record.name):
        return
    for cls in reversed(context.classes[record.name].__mro__):
        if (module := context.loaded.local_module(cls.__module__)) is None:
            continue
        definitions = (x for x in module_classes(module.tree) if x.name == cls.__name__)
        for node in walk(*definitions):
            match node:
                case (
                    ast.Assign([ast.Attribute(attr=name) as target], place)
                    | ast.AnnAssign(ast.Attribute(attr=name) as target, _, ast.expr() as place)
                    | ast.AnnAssign(ast.Name(name) as target, place)
                ) if place and name in pending:
                    span = module.source.span(place)
                    yield missing_annotation_error(pending.pop(name), ast.unparse(target), span)
                case _:
                    pass


def _field_defaults(cls: type) -> Mapping[str, object]:
    record_class: Any = cls
    declared = fields(record_class) if is_dataclass(record_class) else ()
    return getattr(cls, "_field_defaults", {}) or {
        field.name: field.default
        for field in declared
        if field.default is not MISSING or field.default_factory is not MISSING
    }


def positional_fields(cls: type) -> tuple[str, ...] | None:
    """Return the fields that can be passed positionally, or `None` if all can."""
    record_class: Any = cls
    declared = fields(record_class) if is_dataclass(record_class) else ()
    if not any(field.kw_only for field in declared):
        return None
    return tuple(field.name for field in declared if field.init and not field.kw_only)


def _match_arguments(
    node: ast.Call, type_: RecordType, scope: Scope, positional: tuple[str, ...] | None = None
) -> dict[str, ast.expr]:
    names = list(type_.field_names)
    positional_names = names if positional is None else positional
    if len(node.args) > len(positional_names):
        problem = f"`{type_.name}` has {len(names)} fields, but is given {len(node.args)} values"
        if positional is not None:
            problem = f"`{type_.name}` takes {len(positional)} positional arguments"
        raise _arguments_error(problem, type_, scope.span(node))
    arguments = dict(zip(positional_names, node.args, strict=False))
    for keyword in node.keywords:
        if keyword.arg not in names or keyword.arg in arguments:
            problem = f"`{type_.name}` has no field `{keyword.arg}`"
            if keyword.arg in names:
                problem = f"`{type_.name}` is given `{keyword.arg}` twice"
            raise _arguments_error(problem, type_, scope.span(keyword))
        arguments[keyword.arg] = keyword.value
    return arguments


def lower_replace(node: ast.Call, scope: Scope, _expected: Type | None) -> Expr:
    """Lower `dataclasses.replace(record, name=value, ...)`."""
    operand = dispatch.lower_expr(node.args[0], scope) if len(node.args) == 1 else None
    members = non_none_members(operand.type) if operand else []
    classes = scope.context.classes
    records = [
        x for x in members if isinstance(x, RecordType) and is_dataclass(classes.get(x.name))
    ]
    if operand is None or not records or records != members:
        problem, span = "`replace` takes a dataclass, and fields by name", scope.span(node)
        raise LoweringError(
            WrongArguments(problem, "record, name=value", span=span, is_mistake=False)
        )
    keyword_call = ast.copy_location(ast.Call(node.func, [], node.keywords), node)
    return lower_record_update(operand, records, keyword_call, scope)


def lower_record_update(
    operand: Expr, records: Sequence[RecordType], node: ast.Call, scope: Scope
) -> Expr:
    """Lower `operand._replace(name=value, ...)`, which raises unless it is one of `records`.

    Raises: `LoweringError` (MC219) unless the keywords are fields of one of them.
    """
    span = scope.span(node)
    if node.args:
        problem = "`_replace` takes fields by name"
        raise _arguments_error(problem, records[0], span)
    names = {keyword.arg for keyword in node.keywords}
    fitting = [record for record in records if names <= dict(record.fields).keys()] or records
    if len(fitting) < len(union_members(operand.type)):
        for name, argument in _match_arguments(node, fitting[0], scope).items():
            # CPython makes the choice, which may disable the step, before it rejects the record.
            if may_choose(dispatch.lower_expr(argument, scope, fitting[0].field_type(name))):
                raise NeedsStatement(UnsupportedCall("oneof", span=span), argument)

    def update(value: Expr) -> Expr:
        return split_union(narrow_checked(value, fitting), lambda x: _updated(x, node, scope))

    return with_value(operand, "the record", update) if may_choose(operand) else update(operand)


def _updated(operand: Expr, node: ast.Call, scope: Scope) -> Expr:
    span, type_ = scope.span(node), cast("RecordType", operand.type)
    arguments = _match_arguments(node, type_, scope)
    cls = scope.context.classes[type_.name]
    if hasattr(cls, "__post_init__") or _computed_fields(cls):
        hint = f"it initialises the copy again: write `{cls.__name__}(...)` with every argument"
        raise LoweringError(UnsupportedCall(ast.unparse(node.func), hint, span=span))
    values = {
        name: _lower_field_value(cls, name, arguments[name], field_type, scope)
        if name in arguments
        else Attribute(operand, name, field_type, span=span)
        for name, field_type in type_.fields
    }
    check_evaluation_order(node, scope, arguments, values)
    result = MakeRecord(tuple(values.values()), type_, span=span)
    keeps_a_field = len(arguments) < len(values)
    return result if keeps_a_field else with_value(operand, "the old record", lambda _: result)


def _arguments_error(
    problem: str, record: RecordType, span: Span, *, is_mistake: bool = True
) -> LoweringError:
    usage = ", ".join(f"{name}: {format_type(type_)}" for name, type_ in record.fields)
    return LoweringError(WrongArguments(problem, usage, span=span, is_mistake=is_mistake))
