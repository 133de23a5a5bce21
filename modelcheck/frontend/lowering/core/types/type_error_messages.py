"""Format types and build type-error diagnostics."""

from __future__ import annotations

from modelcheck.frontend.errors.typing import (
    ElementByNumber,
    LocalChangesType,
    NeedsAnnotation,
    NotIndexable,
    OverlappingRecords,
    OverlappingUnion,
    TypeMismatch,
    UnsupportedOperandTypes,
)
from modelcheck.frontend.lowering.core.types.mistakes import is_wrong_type
from modelcheck.ir.monotonic import sorts_in
from modelcheck.ir.type_relations.accessors import union_members
from modelcheck.ir.type_relations.bounds import erase_bounds
from modelcheck.ir.type_relations.compatibility import is_assignable
from modelcheck.ir.type_relations.overlap import may_compare_equal
from modelcheck.ir.types import (
    NONE,
    BagType,
    EnumType,
    IntType,
    IterableType,
    ListType,
    MapType,
    NeverType,
    NoneType,
    RecordType,
    SetType,
    SortType,
    TupleType,
    Type,
    show_type,
)
from modelcheck.ir.values import is_tuple
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import Span


def format_type(type_: Type) -> str:
    """Format a type for a diagnostic, without bounds."""
    match type_:
        case IterableType(element=element):
            return f"iterable of {format_type(element)}"
        case TupleType(items=items):
            return f"({', '.join(format_type(item) for item in items)})"
        case _:
            return show_type(type_ if sorts_in(type_) else erase_bounds(type_))


def format_type_with_article(type_: Type) -> str:
    text = format_type(type_)
    return f"{'an' if text[0] in 'aeiouAEIOU' else 'a'} {text}"


def collection_name(type_: Type) -> str:
    """Return a collection type's name without its element type: `set`, `Counter`."""
    return show_type(type_).split("[")[0]


def type_mismatch_error(expected: Type, actual: Type, span: Span) -> TypeMismatch:
    return TypeMismatch(
        format_type(expected),
        format_type(actual),
        _mismatch_hint(expected, actual),
        span=span,
        is_mistake=is_wrong_type(expected, actual),
        keeps_meaning=isinstance(actual, NoneType),
    )


def not_indexable_error(type_: Type, text: str, span: Span) -> NotIndexable:
    """Build the diagnostic for subscripting `text`, whose type has no indexes or keys."""
    match type_:
        case SetType():
            hint = f"test membership with `x in {text}`; `add` and `discard` change it"
            return NotIndexable(format_type(type_), hint, span=span, is_mistake=True)
        case RecordType(name=name, fields=fields) if is_tuple(name):
            hint = f"use a constant index: {', '.join((f'`[{part}]`' for part, _ in fields))}"
        case RecordType(fields=fields):
            names = ", ".join(f"`.{name}`" for name, _ in fields)
            hint = f"name the field: {names or 'it has none'}"
        case _:
            is_scalar = isinstance(type_, IntType | SortType)
            return NotIndexable(format_type(type_), span=span, is_mistake=is_scalar)
    return NotIndexable(format_type(type_), hint, span=span)


def redefinition_error(name: str, before: Type, after: Type, span: Span) -> LocalChangesType:
    """Build the diagnostic for assigning a value of a different type to a local."""
    return LocalChangesType(name, format_type(before), format_type(after), span=span)


def missing_annotation_error(type_: Type, name: str, span: Span) -> NeedsAnnotation:
    """Build the diagnostic for an empty collection whose element type cannot be inferred."""
    if not isinstance(type_, SetType | ListType | MapType | BagType):
        return NeedsAnnotation("variable", f"{name}: Type", span=span)
    kind = collection_name(type_)
    inner = "Key, Value" if isinstance(type_, MapType) else "Type"
    empty = {"set": "set()", "list": "[]", "dict": "{}"}.get(kind, f"{kind}()")
    return NeedsAnnotation(kind, f"{name}: {kind}[{inner}] = {empty}", span=span)


def element_by_index_error(type_: SortType | EnumType, span: Span) -> ElementByNumber:
    """Build the diagnostic for calling or subscripting a sort or enum to get an element."""
    what = "the members" if isinstance(type_, EnumType) else "the elements"
    return ElementByNumber(what, type_.name, span=span)


def operand_types_error(
    symbol: str, left: Type, right: Type, span: Span
) -> UnsupportedOperandTypes:
    """Build the diagnostic for unsupported operand types of a binary operator."""
    match [symbol, left, right]:
        case "+", SetType(), SetType():
            hint = "write `|` for the union of sets"
        case "+" | "|" | "-", SetType(element=element), _ if is_assignable(right, element):
            hint = "put the element in braces: `{...}`"
        case _, SetType(), ListType() | IterableType():
            hint = "wrap the right operand in `set(...)`"
        case _, IterableType(), SetType():
            hint = "wrap the left operand in `set(...)`"
        case "+", ListType(element=element), _ if is_assignable(right, element):
            hint = "put the element in brackets: `[...]`"
        case "-", ListType(), _:
            hint = "filter it: `[x for x in items if ...]`"
        case "*", ListType(), _:
            hint = "the copies of a repeated list share their mutable elements"
        case "+", MapType(), MapType():
            hint = "write `|` to merge dicts"
        case _, BagType(), SetType() | ListType():
            hint = "wrap the right operand in `Counter(...)`"
        case "+", ListType(kind=kind), ListType() | RecordType(by_class=False):
            hint = f"wrap the right operand in `{kind.value}(...)`"
        case _, EnumType() | SortType(), _:
            hint = f"a {format_type(left)} is not a number: compare it with `==`"
        case _:
            hint = "use two integers, two sets, two lists or two Counters"
    is_mistake = isinstance(left, SortType) or (symbol == "+" and isinstance(left, SetType))
    return UnsupportedOperandTypes(
        symbol, format_type(left), format_type(right), hint, span=span, is_mistake=is_mistake
    )


def _mismatch_hint(expected: Type, actual: Type) -> str:
    wanted = next(
        (each for each in union_members(expected) if not isinstance(each, NoneType)), NONE
    )
    match [wanted, actual]:
        case _, NoneType():
            return f"declare the type as `{format_type(expected)} | None`"
        case SetType(frozen=frozen), MapType(key=NeverType()):
            return f"write `{'frozenset' if frozen else 'set'}()`: `{{}}` is an empty dict"
        case EnumType(name=name, members=members), _ if type(wanted) is EnumType:
            return f"use a member, such as `{name}.{members[0]}`"
        case _:
            return f"use a value of type {format_type(expected)}"


def overlap_error(left: Type, right: Type, span: Span, *, compared: bool = False) -> Diagnostic:
    """Build the diagnostic for a union or comparison of two types that share values."""
    if isinstance(left, RecordType) and isinstance(right, RecordType):
        return OverlappingRecords(format_type(left), format_type(right), span=span)
    if not may_compare_equal(left, right):  # `bool` and integers other than 0 and 1
        left, right = erase_bounds(left), erase_bounds(right)
    if compared:
        left_text, right_text = format_type(left), format_type(right)
        return OverlappingUnion(left_text, right_text, "are compared here, but", span=span)
    return OverlappingUnion(show_type(left), show_type(right), span=span)
