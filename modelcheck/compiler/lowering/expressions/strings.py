"""Lower operations on strings, and conversions between strings, integers and enums.

An operation on operands with few possible values is a lookup table, and its result joins the
string pool.  Concatenating arbitrary strings gives a *text*: a list of characters, on which the
list nodes work.  Each function returns `None` for operands that are none of its business.
"""

from __future__ import annotations

import ast
import operator
from collections.abc import Callable, Mapping, Sequence
from enum import Enum
from functools import reduce
from typing import Any, Final, cast

from modelcheck.compiler.lowering.core import dispatch
from modelcheck.compiler.lowering.core.builders import bind, compare, integer, none
from modelcheck.compiler.lowering.core.coercions import (
    as_variadic,
    comparable_with,
    enum_value,
    is_fixed_tuple,
    tuple_items,
)
from modelcheck.compiler.lowering.core.scope import Scope
from modelcheck.compiler.lowering.expressions.tabulation import (
    lookup_in_table,
    note_folded_class,
    or_reject,
    possible_values,
    tabulate,
    tabulate_string,
)
from modelcheck.compiler.lowering.resolution.name_resolution import lower_exception_part
from modelcheck.compiler.lowering.resolution.type_analysis import analyse_annotation
from modelcheck.compiler.release_history import Fallback
from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.type_relations import try_element_type
from modelcheck.ir.types import Type
from modelcheck.ir.values import Atom, MapValue, Text
from modelcheck.passes.expr_properties import may_choose
from modelcheck.source.span import Span

_CONVERSIONS: Final[Mapping[int, Callable[[object], object]]] = {
    ord("s"): str,
    ord("r"): repr,
    ord("a"): ascii,
}
"""The conversions of an f-string, such as `!r`."""
_SCALAR_BUILTINS: Final[tuple[tuple[object, Type], ...]] = (
    *((builtin, ty.STR) for builtin in (str, repr, chr, format, bin, hex, oct)),
    (ord, ty.INT),
)
_GROWING_METHODS: Final = frozenset(
    {"center", "format", "join", "ljust", "replace", "rjust", "zfill"}
)


def is_string(expr: Expr) -> bool:
    """Return whether the value is an instance of `str`."""
    return _is_plain_string(enum_value(expr))


def _is_plain_string(expr: Expr) -> bool:
    return isinstance(expr.type, ty.StrType) or ty.is_text(expr.type)


def as_text(expr: Expr, scope: Scope) -> Expr:
    """Convert a pooled string to a list of characters; any other expression is unchanged."""
    if not isinstance(expr.type, ty.StrType):
        return expr
    if isinstance(expr, ex.Literal | ex.Constant):
        return ex.Literal(Text(cast("str", expr.value)), ty.TEXT, span=expr.span)
    strings = cast("tuple[str, ...]", possible_values(expr, scope) or ())
    return lookup_in_table(((string, Text(string)) for string in strings), expr, ty.TEXT, expr.span)


def lower_fstring(node: ast.JoinedStr, scope: Scope) -> Expr:
    """Lower an f-string.  Raises: `LoweringError` (MC134) if a part has too many values."""
    span = scope.span(node)
    parts = [
        _lower_formatted(value, scope)
        if isinstance(value, ast.FormattedValue)
        else ex.Literal(cast("str", cast("ast.Constant", value).value), ty.STR, span=span)
        for value in node.values
    ]
    return parts[0] if len(parts) == 1 else _concatenate(parts, scope, span)


def _lower_formatted(node: ast.FormattedValue, scope: Scope) -> Expr:
    value = dispatch.lower_expr(node.value, scope)
    convert = _CONVERSIONS.get(node.conversion)
    if convert is None and node.format_spec is None and _is_plain_string(value):
        return value
    specs = [] if node.format_spec is None else [dispatch.lower_expr(node.format_spec, scope)]

    def render(obj: object, spec: str = "") -> str:
        return format(convert(obj) if convert else obj, spec)

    table = tabulate_string(render, [value, *specs], scope, value.span, Fallback.CONVERSIONS)
    return or_reject(table, f"formatting `{ast.unparse(node.value)}`", value.span)


def _concatenate(parts: Sequence[Expr], scope: Scope, span: Span) -> Expr:
    def join(*strings: str) -> str:
        return "".join(strings)

    if (table := tabulate(join, parts, ty.STR, scope, span, may_grow=True)) is not None:
        return table
    for part in parts:
        root = part
        while isinstance(root, ex.Lookup):
            root = root.operand
        if isinstance(root, ex.FieldRead) and part.type == ty.STR:
            scope.context.inference.observe_growth(root.name, span)
    texts = (as_text(part, scope) for part in parts)
    return reduce(lambda left, right: ex.Concat(left, right, ty.TEXT, span=span), texts)


def lower_string_operator(
    left: Expr, op: ast.operator, right: Expr, scope: Scope, span: Span
) -> Expr | None:
    """Lower `+`, `*` or `%` with a string operand."""
    if not (is_string(left) or is_string(right)) or not isinstance(
        op, ast.Add | ast.Mult | ast.Mod
    ):
        return None
    if isinstance(op, ast.Add):
        are_strings = is_string(left) and is_string(right)
        parts = [enum_value(left), enum_value(right)]
        return _concatenate(parts, scope, span) if are_strings else None
    items = tuple_items(right) if isinstance(op, ast.Mod) and is_fixed_tuple(right.type) else None
    if items and scope.context.releases.uses(Fallback.CONVERSIONS):
        table = tabulate_string(_interpolate, [left, *items], scope, span)
    elif isinstance(op, ast.Mod):
        table = tabulate_string(operator.mod, [left, right], scope, span)
    else:
        table = tabulate(operator.mul, [left, right], ty.STR, scope, span, may_grow=True)
    return or_reject(table, "this operator", span)


def _interpolate(template: str, *values: object) -> str:
    return template % values


def unify_operands(left: Expr, op: ast.cmpop, right: Expr, scope: Scope) -> tuple[Expr, Expr]:
    """Convert the operands of a comparison to one representation, keeping its result."""
    match op:
        case ast.Is() | ast.IsNot():
            return left, right
        case ast.In() | ast.NotIn():
            return comparable_with(left, try_element_type(right.type) or left.type), right
        case ast.Eq() | ast.NotEq():
            left, right = comparable_with(left, right.type), comparable_with(right, left.type)
        case _ if left.type == right.type and getattr(left.type, "is_ordered", False):
            pass
        case _:
            left, right = enum_value(left), enum_value(right)
    if ty.is_text(left.type) or ty.is_text(right.type):
        return as_text(left, scope), as_text(right, scope)
    return left, right


def lower_substring_test(element: Expr, string: Expr, scope: Scope, span: Span) -> Expr | None:
    """Lower `element in string`."""
    if not is_string(string):
        return None
    table = tabulate(_is_substring, [element, string], ty.BOOL, scope, span)
    if table is None and (character := _as_character(element, scope)) is not None:
        return ex.Membership(character, as_text(enum_value(string), scope), span=span)
    return or_reject(table, "this search for a substring", span)


def _is_substring(part: str, whole: str) -> bool:
    return part in whole


def _slice(string: str, *bounds: int | None) -> str:
    return string[slice(*bounds)]


def _as_character(expr: Expr, scope: Scope) -> Expr | None:
    """Return `expr` if it is a string of one character; a table checks its declared type."""
    if isinstance(expr, ex.Index) and ty.is_text(expr.operand.type):
        return expr
    values = possible_values(expr, scope)
    if values is None or not all(isinstance(value, str) and len(value) == 1 for value in values):
        return None
    return tabulate(str, [expr], ty.STR, scope, expr.span)


def folded_length(text: Expr, span: Span) -> Expr | None:
    """Return the length of what `as_text` converted, without its characters."""
    match text:
        case ex.Literal(Text() as characters):
            return ex.Literal(len(characters), ty.INT, span=span)
        case ex.Lookup(ex.Literal(MapValue(items)), key) if ty.is_text(text.type):
            lengths = ((string, len(cast("Text", characters))) for string, characters in items)
            return lookup_in_table(lengths, key, ty.INT, span)
        case _:
            return None


def lower_string_subscript(operand: Expr, node: ast.Subscript, scope: Scope) -> Expr | None:
    """Lower an index or slice of a string, or the member `Enum[name]`."""
    span, key = scope.span(node), node.slice
    if isinstance(operand, ex.Domain) and isinstance(operand.of, ty.EnumType):
        cls: Any = scope.context.classes[operand.of.name]
        name = dispatch.lower_expr(key, scope)
        member = cls.__members__.__getitem__
        return tabulate(member, [name], operand.of, scope, span) if is_string(name) else None
    if not is_string(operand):
        return None
    if not isinstance(key, ast.Slice):
        text = as_text(enum_value(operand), scope)
        return ex.Index(text, dispatch.lower_int(key, scope), ty.STR, span=span)
    start, stop, step = (
        None if limit is None else dispatch.lower_int(limit, scope)
        for limit in (key.lower, key.upper, key.step)
    )
    bounds = [limit or none(span) for limit in (start, stop, step)]
    table = tabulate(_slice, [operand, *bounds], ty.STR, scope, span)
    if table is None and step is None:
        return ex.Slice(as_text(enum_value(operand), scope), start, stop, ty.TEXT, span=span)
    return or_reject(table, "this slice", span)


def lower_string_method(operand: Expr, name: str, node: ast.Call, scope: Scope) -> Expr | None:
    """Lower a call of a method of `str`."""
    if not is_string(operand) or not hasattr(str, name):
        return None
    span, operation = scope.span(node), f"`{name}`"
    if node.keywords or name.startswith("_"):
        return or_reject(None, operation, span)
    arguments = [_lower_argument(arg, scope) for arg in node.args]
    result = (
        ty.BOOL if name.startswith("is") or name.endswith("swith")
        else ty.INT if name.endswith(("count", "find", "index"))
        else ty.STR
    )  # fmt: skip

    def call(string: str, *values: object) -> object:
        if name == "format":  # `"{0.quorum}"` runs a property.
            _note_formatted_attributes(string, values, scope, span)
        return getattr(string, name)(*values)

    may_grow = name in _GROWING_METHODS
    table = tabulate(call, [operand, *arguments], result, scope, span, may_grow=may_grow)
    if table is None and name == "join" and len(arguments) == 1:
        table = _join(operand, arguments[0], scope, span)
    elif table is None and name == "format":
        table = tabulate_string(call, [operand, *arguments], scope, span)
    elif table is None and len(arguments) == 1 and is_string(arguments[0]):
        text = as_text(enum_value(operand), scope)
        table = _lower_text_method(text, name, enum_value(arguments[0]), scope, span)
    return or_reject(table, operation, span)


def _note_formatted_attributes(
    template: str, values: Sequence[object], scope: Scope, span: Span
) -> None:
    if "." in template:
        for value in values:
            note_folded_class(type(value), scope, span)


def _join(separator: Expr, items: Expr, scope: Scope, span: Span) -> Expr | None:
    """Build `separator.join(items)` as a text, for a constant separator and a sequence."""
    items = as_variadic(items)
    if not isinstance(separator, ex.Literal | ex.Constant) or not isinstance(separator.value, str):
        return None
    if not isinstance(items.type, ty.ListType | ty.IterableType):
        return None
    part, parts = bind("the part", items)
    if not _is_plain_string(part):
        return None
    # Put the separator before every part, and then drop the first one.
    prefixed = ex.Concat(as_text(separator, scope), as_text(part, scope), ty.TEXT, span=span)
    character, characters = bind("the character", prefixed)
    joined = ex.ListComprehension(character, (parts, characters), ty.TEXT, span=span)
    return ex.Slice(joined, integer(len(separator.value), span), None, ty.TEXT, span=span)


def _lower_argument(node: ast.expr, scope: Scope) -> Expr:
    """Lower an argument; a tuple of string literals, as for `startswith`, is one constant."""
    value = dispatch.lower_expr(node, scope)
    if isinstance(value, ex.MakeRecord) and all(
        isinstance(item, ex.Literal) for item in value.values
    ):
        items = tuple(cast("ex.Literal", item).value for item in value.values)
        if isinstance(node, ast.Tuple) and all(isinstance(item, str) for item in items):
            return ex.Literal(items, ty.ListType(ty.STR, kind=ty.ListKind.TUPLE), span=value.span)
    return value


def _lower_text_method(
    text: Expr, name: str, argument: Expr, scope: Scope, span: Span
) -> Expr | None:
    if name == "count" and (character := _as_character(argument, scope)) is not None:
        return ex.CountOf(text, character, span=span)
    if name not in {"startswith", "endswith"} or any(map(may_choose, (text, argument))):
        return None
    affix = as_text(argument, scope)
    length = ex.Size(affix, span=span)
    rest = ex.Arith(ex.ArithOp.SUB, ex.Size(text, span=span), length, span=span)
    start, stop = (None, length) if name == "startswith" else (rest, None)
    return compare(ex.Slice(text, start, stop, ty.TEXT, span=span), "==", affix)


def lower_enum_attribute(operand: Expr, name: str, scope: Scope, span: Span) -> Expr | None:
    """Lower `member.value` or `member.name`."""
    if type(operand.type) is not ty.EnumType or name not in {"name", "value"}:
        return None
    return tabulate(operator.attrgetter(name), [operand], ty.STR, scope, span)


def lower_conversion(callee: object, node: ast.Call, scope: Scope) -> Expr | None:
    """Lower `Enum(value)`, `str(x)`, `ord(c)` and the like."""
    span = scope.span(node)
    result = next((type_ for builtin, type_ in _SCALAR_BUILTINS if builtin is callee), None)
    is_enum = isinstance(callee, type) and issubclass(callee, Enum)
    if node.keywords or (result is None and not (is_enum and len(node.args) == 1)):
        return None
    name = getattr(node.args[0], "id", None) if callee is str and len(node.args) == 1 else None
    if scope.is_exception(name):
        return lower_exception_part(name, node, scope)
    result = result or analyse_annotation(callee, scope.context, span)
    arguments = [dispatch.lower_expr(arg, scope) for arg in node.args]
    if callee is str and len(arguments) == 1 and _is_plain_string(arguments[0]):
        return arguments[0]
    _note_missing_hook(callee, scope, span)
    function = cast("Callable[..., object]", callee)
    if callee is str:
        table = tabulate_string(function, arguments, scope, span)
    else:
        table = tabulate(function, arguments, result, scope, span, may_grow=result == ty.STR)
    if table is None and is_enum and isinstance(arguments[0].type, ty.IntType):
        return _member_by_number(callee, arguments[0], result, span)  # pyright: ignore[reportArgumentType]
    return or_reject(table, f"`{ast.unparse(node.func)}(...)`", span)


def _note_missing_hook(callee: object, scope: Scope, span: Span) -> None:
    if isinstance(callee, type) and _has_missing_hook(callee):
        note_folded_class(callee, scope, span)


def _has_missing_hook(cls: type) -> bool:
    return any("_missing_" in vars(base) for base in cls.__mro__ if base is not Enum)


def _member_by_number(cls: type[Enum], number: Expr, type_: Type, span: Span) -> Expr | None:
    """Return `cls(number)` for an unbounded integer, if only the members' values are valid."""
    members: list[Any] = list(cls)
    if _has_missing_hook(cls) or any(type(member.value) is not int for member in members):
        return None
    entries = (
        (member.value, Atom(cls.__name__, member.name, n)) for n, member in enumerate(members)
    )
    return lookup_in_table(entries, number, type_, span)
