"""Format types and build type-error diagnostics."""

from __future__ import annotations

from modelcheck.frontend.errors.typing import (
    ElementByNumber,
    LocalChangesType,
    Mismatch,
    NeedsAnnotation,
    NotIndexable,
    OperandTypes,
    OverlappingRecords,
    OverlappingUnion,
)
from modelcheck.ir.type_relations.accessors import union_members
from modelcheck.ir.type_relations.bounds import erase_bounds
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
    """Give the type as an author thinks of it: without the bounds of what is in it."""
    match type_:
        case IterableType(element=element):
            return f"iterable of {format_type(element)}"
        case TupleType(items=items):
            return f"({', '.join(format_type(item) for item in items)})"
        case _:
            return show_type(erase_bounds(type_))


def format_type_with_article(type_: Type) -> str:
    """Give the type as in "this is an int"."""
    text = format_type(type_)
    return f"{'an' if text[0] in 'aeiouAEIOU' else 'a'} {text}"


def collection_name(type_: Type) -> str:
    """Give the name of a collection type, without its elements: `set`, `Counter`."""
    return show_type(type_).split("[")[0]


def mismatch(expected: Type, found: Type, span: Span) -> Mismatch:
    """Give the finding that a value of one type stands where another is expected."""
    return Mismatch(format_type(expected), format_type(found), _hint(expected, found), span=span)


def not_indexable(type_: Type, text: str, span: Span) -> NotIndexable:
    """Give the finding that `text`, of a type without positions or keys, is indexed."""
    match type_:
        case SetType():
            instead = f"ask `x in {text}`; `add` and `discard` change it"
        case RecordType(name=name, fields=fields) if is_tuple(name):
            instead = f"write which part is meant: {', '.join(f'`[{part}]`' for part, _ in fields)}"
        case RecordType(fields=fields):
            names = ", ".join(f"`.{name}`" for name, _ in fields)
            instead = f"name the field: {names or 'it has none'}"
        case _:
            return NotIndexable(format_type(type_), span=span)
    return NotIndexable(format_type(type_), instead, span=span)


def redefinition_error(name: str, before: Type, after: Type, span: Span) -> LocalChangesType:
    """Give the finding that a local of one type is given a value of another."""
    options = dict.fromkeys((*union_members(before), *union_members(after)))
    ordered = sorted(options, key=lambda option: isinstance(option, NoneType))
    both = " | ".join(format_type(option) for option in ordered)
    return LocalChangesType(name, format_type(before), format_type(after), both, span=span)


def needs_annotation(type_: Type, name: str, span: Span) -> NeedsAnnotation:
    """Give the finding that nothing says what is in an empty collection, assigned to `name`."""
    kind = collection_name(type_)
    inner = "Key, Value" if isinstance(type_, MapType) else "Type"
    empty = {"set": "set()", "list": "[]", "dict": "{}"}.get(kind, f"{kind}()")
    return NeedsAnnotation(kind, f"{name}: {kind}[{inner}] = {empty}", span=span)


def element_by_number(of: SortType | EnumType, span: Span) -> ElementByNumber:
    """Give the finding that an element of a sort or enum is made, or taken by its number."""
    match of:
        case EnumType(name=name, members=members):
            return ElementByNumber(
                "the members", name, f"name the member: `{name}.{members[0]}`", span=span
            )
        case SortType(name=name, symmetric=symmetric):
            instead = f"name one at the module's top, `FIRST: Final = one({name})`, or choose one"
            if not symmetric:
                instead = (
                    f"use `min({name})` or `max({name})`, a constant `one({name})`, or choose one"
                )
            return ElementByNumber("the elements", name, instead, span=span)


def operand_types(sign: str, left: Type, right: Type, span: Span) -> OperandTypes:
    """Give the finding that an operator stands between values that do not have it."""
    match [sign, left, right]:
        case "+", SetType(), SetType():
            instead = "write `|` for the union of sets"
        case "+" | "|" | "-", SetType(element=element), _ if element == right:
            instead = "put the element in braces: `{...}`"
        case _, SetType(), ListType() | IterableType():
            instead = "write `set(...)` around the right side"
        case _, IterableType(), SetType():
            instead = "write `set(...)` around the left side"
        case "+", ListType(element=element), _ if element == right:
            instead = "put the element in brackets: `[...]`"
        case "-", ListType(), _:
            instead = "keep the others: `[x for x in items if ...]`"
        case "*", ListType(), _:
            instead = "write the elements out, or `[x for _ in range(n)]`"
        case "+", MapType(), MapType():
            instead = "write `|`, by which the right side's values win"
        case _, BagType(), SetType() | ListType():
            instead = "write `Counter(...)` around the right side"
        case "&" | "|" | "^", IntType(), IntType():
            instead = "use a set, or a `bool` per bit"
        case _, EnumType() | SortType(), _:
            instead = f"a {format_type(left)} is not a number: compare it with `==`"
        case _:
            instead = "give it two integers, two sets, two lists or two Counters"
    return OperandTypes(sign, format_type(left), format_type(right), instead, span=span)


def _hint(expected: Type, found: Type) -> str:
    wanted = next(
        (each for each in union_members(expected) if not isinstance(each, NoneType)), NONE
    )
    match [wanted, found]:
        case _, NoneType():
            return (
                f"give a value; what may be missing is declared as `{format_type(expected)} | None`"
            )
        case (
            (SetType(element=element), SetType())
            | (ListType(element=element), ListType())
            | (BagType(element=element), BagType())
        ) if collection_name(wanted) == collection_name(found):
            return f"give it elements of type {format_type(element)}"
        case SetType(frozen=frozen), MapType(key=NeverType()):
            return f"write `{'frozenset' if frozen else 'set'}()`: `{{}}` is an empty dict"
        case SetType(frozen=False), SetType() | ListType() | IterableType():
            return "write `set(...)` around it, with elements of that type"
        case SetType(frozen=True), SetType() | ListType() | IterableType():
            return "write `frozenset(...)` around it, with elements of that type"
        case ListType(), SetType() | ListType() | IterableType():
            return "write a list, as `[x, y]`, with elements of that type"
        case BagType(), _:
            return "write `Counter(xs)`, with the elements one by one"
        case MapType(frozen=True), MapType(frozen=False):
            return "write `Map(...)` around it"
        case MapType(frozen=False), MapType(frozen=True):
            return "write `dict(...)` around it"
        case SortType(name=name), IterableType(element=SortType(name=other)) if name == other:
            return f"name one element: a parameter, a constant, or `oneof({name})`"
        case EnumType(name=name, members=members), _:
            return f"name a member, as `{name}.{members[0]}`"
        case _:
            return f"give a value of type {format_type(expected)}"


def overlap_error(left: Type, right: Type, span: Span, *, compared: bool = False) -> Diagnostic:
    """Give the finding that a union, or a comparison, has two types with values in common."""
    if isinstance(left, RecordType) and isinstance(right, RecordType):
        named = next((each.name for each in (left, right) if not is_tuple(each.name)), "")
        instead = (
            f"write both as tuples, or both as `{named}(...)`"
            if is_tuple(left.name) or is_tuple(right.name)
            else f"write each as `@dataclass(frozen=True)` above `class {named}:`, without "
            "`NamedTuple`: those compare by their class"
        )
        return OverlappingRecords(format_type(left), format_type(right), instead, span=span)
    if not may_compare_equal(left, right):  # `bool` and integers other than 0 and 1
        left, right = erase_bounds(left), erase_bounds(right)
    if compared:
        mine, theirs = format_type(left), format_type(right)
        instead = f"ask first which it is: `isinstance(x, {theirs})`, or `x is not None`"
        return OverlappingUnion(mine, theirs, "are compared here, and", instead, span=span)
    return OverlappingUnion(show_type(left), show_type(right), span=span)
