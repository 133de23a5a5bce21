"""Verify the scoping and operand types of IR expressions."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from enum import Enum
from typing import TypeAlias, assert_never

from modelcheck.ir.expr import (
    And,
    Arith,
    Attribute,
    BagBinary,
    Call,
    Compare,
    Concat,
    Conditional,
    Constant,
    Convert,
    CountOf,
    CoverageProbe,
    Domain,
    Expr,
    FieldRead,
    Fold,
    Generator,
    GetOr,
    Happened,
    Index,
    IndexOf,
    IsInstance,
    Items,
    Keys,
    Let,
    ListComprehension,
    ListLiteral,
    Literal,
    Local,
    Lookup,
    MakeRecord,
    MakeTuple,
    MapComprehension,
    MapLiteral,
    MapValues,
    Membership,
    Merge,
    MinMax,
    Narrow,
    Negate,
    Not,
    OneOf,
    Or,
    Possible,
    Quantified,
    Range,
    Relation,
    Removed,
    Reversed,
    SetBinary,
    SetComprehension,
    SetLiteral,
    Size,
    Slice,
    Sorted,
    Store,
    Subsets,
    Sum,
    Total,
    TupleItem,
    UniqueElement,
)
from modelcheck.ir.traversal import children, is_expr
from modelcheck.ir.type_relations import (
    element_type,
    is_consistent,
    item_types,
    union_members,
)
from modelcheck.ir.types import (
    BagType,
    BoolType,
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
    UnionType,
    show_type,
)
from modelcheck.source.span import NO_SPAN, Span

_ITERABLE = (SetType, MapType, ListType, BagType, IterableType, NeverType)
_ORDERINGS = {Relation.LT, Relation.LE, Relation.GT, Relation.GE}


@dataclass(frozen=True)
class VerifierError:
    """A malformed construct in the named body of an IR module; always a checker bug."""

    body: str
    message: str
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


class Stage(Enum):
    """The compilation stage of an expression, which determines the nodes it may contain."""

    TYPED = "typed"
    NORMAL = "normal"
    CHOICE = "normal, in a bind"


@dataclass(frozen=True)
class Scope:
    """What is in scope: fields, locals and, if `old`, the pre-state."""

    body: str
    stage: Stage
    fields: Mapping[str, Type]
    locals: frozenset[str]
    old: bool

    def error(self, message: str, span: Span) -> VerifierError:
        """Return an error located in this scope's body."""
        return VerifierError(self.body, message, span=span)

    def with_locals(self, *names: str) -> Scope:
        """Return this scope extended with `names`."""
        return replace(self, locals=self.locals | set(names))


def verify_expr(expr: Expr, scope: Scope, expected: Type | None = None) -> Iterator[VerifierError]:
    """Yield the errors in `expr`, whose type must be consistent with `expected`."""
    if expected is not None and not is_consistent(expr.type, expected):
        message = (
            f"{_node_name(expr)} is {show_type(expr.type)} where {show_type(expected)} is wanted"
        )
        yield scope.error(message, expr.span)
    yield from (scope.error(message, expr.span) for message in _verify_node(expr, scope))
    yield from _verify_subexpressions(expr, scope)


def verify_generators(
    generators: tuple[Generator, ...], scope: Scope
) -> Iterator[VerifierError | Scope]:
    """Yield the errors in the generators, and finally the scope inside them."""
    for generator in generators:
        yield from verify_expr(generator.iterable, scope)
        message = verify_targets(
            generator.targets, generator.iterable.type, unpack=generator.unpack
        )
        if message is not None:
            yield scope.error(message, generator.span)
        scope = scope.with_locals(*generator.targets)
        for condition in generator.conditions:
            yield from verify_expr(condition, scope, BoolType())
    yield scope


def verify_targets(targets: tuple[str, ...], iterable: Type, *, unpack: bool) -> str | None:
    """Return an error message if `targets` cannot bind the elements of `iterable`."""
    if not isinstance(iterable, _ITERABLE):
        return f"nothing iterates over {show_type(iterable)}"
    if not unpack:
        return None if len(targets) == 1 else f"{len(targets)} targets take one element"
    items = item_types(element_type(iterable)) or ()
    if isinstance(element_type(iterable), NeverType) or len(items) == len(targets):
        return None
    return f"{len(targets)} targets take {len(items)} parts"


def _verify_subexpressions(expr: Expr, scope: Scope) -> Iterator[VerifierError]:
    match expr:
        case SetComprehension() | ListComprehension() | MapComprehension() | Quantified():
            inner_scope = scope
            for result in verify_generators(expr.generators, scope):
                if isinstance(result, VerifierError):
                    yield result
                else:
                    inner_scope = result
            yield from _verify_children(replace(expr, generators=()), inner_scope)
        case Let(name, value, body):
            yield from verify_expr(value, scope)
            yield from verify_expr(body, scope.with_locals(name))
        case Fold(names, initial, targets, iterable, step, until):
            for operand in (*initial, iterable):
                yield from verify_expr(operand, scope)
            inner_scope = scope.with_locals(*names, *targets)
            yield from verify_expr(step, inner_scope, expr.type)
            if until is not None:
                yield from verify_expr(until, inner_scope, BoolType())
        case _:
            yield from _verify_children(expr, scope)


def _verify_children(expr: Expr, scope: Scope) -> Iterator[VerifierError]:
    for child in children(expr):
        if is_expr(child):
            yield from verify_expr(child, scope)


def _verify_node(expr: Expr, scope: Scope) -> Iterator[str]:
    """Yield the errors in `expr` itself, without descending into its operands."""
    yield from _verify_allowed_in_stage(expr, scope)
    yield from _verify_operand_types(expr)
    match expr:
        case Local(name) if name not in scope.locals:
            yield f"the local {name} is not bound"
        case FieldRead(name, old):
            if name not in scope.fields:
                yield f"there is no field {name}"
            if old and not scope.old:
                yield f"{name} is read before a step where there is none"
        case And(operands) | Or(operands) if len(operands) < 2:
            yield f"{_node_name(expr)} of {len(operands)} operands"
        case Compare(op, left, right):
            # Inlining may put an argument that is never `None` in the place of an optional one.
            is_none_test = scope.stage is not Stage.TYPED and show_type(right.type) == "None"
            if not is_none_test and not is_consistent(left.type, right.type):
                yield f"{show_type(left.type)} {op.value} {show_type(right.type)}"
            if op in _ORDERINGS and not (
                supports_less_than(left.type) and supports_less_than(right.type)
            ):
                yield f"{show_type(left.type)} has no order for {op.value}"
        case Attribute(operand, name):
            if not any(name in dict(each.fields) for each in _record_members(operand.type)):
                yield f"{show_type(operand.type)} has no field {name}"
        case MakeRecord(values, type_) if len(values) != len(type_.fields):
            yield f"{type_.name} of {len(values)} values, not {len(type_.fields)}"
        case MakeRecord(values, type_):
            for value, (name, expected) in zip(values, type_.fields, strict=True):
                if not is_consistent(value.type, expected):
                    yield (
                        f"{type_.name}.{name} is {show_type(expected)}, not {show_type(value.type)}"
                    )
        case TupleItem(operand, index):
            if not isinstance(operand.type, TupleType) or index >= len(operand.type.items):
                yield f"{show_type(operand.type)} has no item {index}"
        case Fold(names, initial) if not len(names) == len(initial) == len(expr.type.items):
            yield f"a loop of {len(names)} names, {len(initial)} initial values"
        case Call(function, arguments) if len(arguments) != len(function.parameters):
            yield f"{function.name} takes {len(function.parameters)}, not {len(arguments)}"
        case Conditional(_, then, otherwise):
            for branch in (then, otherwise):
                if not is_consistent(branch.type, expr.type):
                    yield f"a branch is {show_type(branch.type)}, not {show_type(expr.type)}"
        case _:
            pass


def _verify_allowed_in_stage(expr: Expr, scope: Scope) -> Iterator[str]:
    match expr:
        case Fold() | TupleItem() if scope.stage is Stage.TYPED:
            yield f"{_node_name(expr)} is made by passes, but stands in a body as written"
        case Call(function) if scope.stage in {Stage.NORMAL, Stage.CHOICE}:
            yield f"{function.name} is not unfolded"
        case OneOf() if scope.stage is Stage.NORMAL:
            yield "a choice outside of a bind"
        case _:
            pass


Operands: TypeAlias = tuple[tuple[Expr | None, tuple[type, ...]], ...]


def _verify_operand_types(expr: Expr) -> Iterator[str]:
    for operand, allowed in _expected_operand_types(expr):
        if operand is not None and not isinstance(operand.type, (*allowed, NeverType)):
            yield f"{_node_name(expr)} of {show_type(operand.type)}"


def _expected_operand_types(expr: Expr) -> Operands:
    """Return the operands of `expr`, each with the type classes that it may have."""
    numeric, boolean = (IntType, BoolType), (BoolType,)
    match expr:
        case Not(operand) | Quantified(body=operand) | Conditional(test=operand):
            return ((operand, boolean),)
        case And(operands) | Or(operands):
            return tuple((operand, boolean) for operand in operands)
        case Arith(_, left, right):
            return ((left, numeric), (right, numeric))
        case Negate(operand):
            return ((operand, numeric),)
        case Range(start, stop, step):
            return ((start, numeric), (stop, numeric), (step, numeric))
        case SetBinary(_, left, right):
            return ((left, (SetType,)), (right, (SetType,)))
        case BagBinary(_, left, right):
            return ((left, (BagType,)), (right, (BagType,)))
        case Merge(left, right):
            return ((left, (MapType,)), (right, (MapType,)))
        case Concat(left, right):
            return ((left, (ListType,)), (right, (ListType,)))
        case Total(operand):
            return ((operand, (BagType,)),)
        case Lookup(operand) | GetOr(operand) | Keys(operand) | MapValues(operand) | Items(operand):
            return ((operand, (MapType,)),)
        case Index(operand, index):
            return ((operand, (ListType,)), (index, numeric))
        case Slice(operand, start, stop):
            return ((operand, (ListType,)), (start, numeric), (stop, numeric))
        case IndexOf(operand) | Reversed(operand):
            return ((operand, (ListType,)),)
        case CountOf(operand):
            return ((operand, (ListType, BagType)),)
        case Store(operand):
            return ((operand, (MapType, ListType, BagType)),)
        case Removed(operand):
            return ((operand, (SetType, MapType, ListType)),)
        case Size(operand) | Membership(container=operand) | Convert(operand) | OneOf(operand):
            return ((operand, _ITERABLE),)
        case Sum(operand) | MinMax(_, operand) | UniqueElement(operand) | Sorted(operand):
            return ((operand, _ITERABLE),)
        case Subsets(operand, minimum, maximum):
            return ((operand, _ITERABLE), (minimum, numeric), (maximum, numeric))
        case Literal() | Constant() | FieldRead() | Local() | Domain():
            return ()
        case MakeRecord() | Attribute() | TupleItem() | Compare() | Call():
            return ()  # checked by `_verify_node`
        case (
            IsInstance()
            | Narrow()
            | CoverageProbe()
            | Let()
            | Fold()
            | MakeTuple()
            | Happened()
            | Possible()
        ):
            return ()
        case (
            SetLiteral()
            | ListLiteral()
            | MapLiteral()
            | SetComprehension()
            | ListComprehension()
            | MapComprehension()
        ):
            return ()
        case _:
            assert_never(expr)


def _record_members(type_: Type) -> list[RecordType]:
    return [each for each in union_members(type_) if isinstance(each, RecordType)]


def _node_name(expr: Expr) -> str:
    return type(expr).__name__


def supports_less_than(type_: Type) -> bool:
    """Return whether `<` is defined on the type, if only as a partial order on sets."""
    match type_:
        case IntType() | BoolType() | SetType() | NeverType():
            return True
        case SortType(symmetric=symmetric):
            return not symmetric
        case RecordType(fields=fields, ordered=ordered):
            return ordered and all(supports_less_than(part) for _, part in fields)
        case ListType(element):
            return supports_less_than(element)
        case TupleType(parts) | UnionType(parts):
            return all(map(supports_less_than, parts))
        case EnumType():
            return type_.is_ordered
        case NoneType() | MapType() | BagType() | IterableType():
            return False
