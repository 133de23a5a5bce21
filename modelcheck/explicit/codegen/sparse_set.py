"""IR pass that rewrites sets over large domains as bounded sorted lists.

A set takes a bit for each value of its elements' type.  Where that is more than compiled code can
hold, as of messages with several numbers, few of them mostly are there at a time: the set is then a
list of these, in order, each once.

    sent: set[Vote]                       sent: [Vote], at most 8, as a set
    sent = sent | {Vote(a, 3)}            sent = sorted(sent + [Vote(a, 3)]), each once
    v in sent                             v in sent

What the spec means is unchanged; a state with more members is `Outgrown`.
"""

from __future__ import annotations

from dataclasses import fields, is_dataclass, replace
from functools import cache
from typing import TYPE_CHECKING, Any, Final, TypeVar, cast, get_args

from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.codegen.values.representation import MAX_COLLECTION_BITS
from modelcheck.ir.bit_width import SATURATION_LIMIT, bit_width, cardinality
from modelcheck.ir.expr import (
    Arith,
    ArithOp,
    Compare,
    Concat,
    Convert,
    Domain,
    Expr,
    Generator,
    IndexOf,
    Let,
    ListComprehension,
    ListLiteral,
    Literal,
    Local,
    Membership,
    Not,
    Relation,
    Removed,
    SetBinary,
    SetComprehension,
    SetLiteral,
    SetOp,
    Size,
    Sorted,
    Subsets,
)
from modelcheck.ir.expr_verifier import Stage
from modelcheck.ir.module import Module
from modelcheck.ir.types import (
    INT,
    BagType,
    EnumType,
    IterableType,
    ListType,
    MapType,
    NeverType,
    RecordType,
    SetType,
    SortType,
    TupleType,
    Type,
    UnionType,
)
from modelcheck.ir.verifier import verify_module
from modelcheck.source.span import Span

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from modelcheck.ir.module import Typed

_PARTS: Final = ("fields", "init", "actions", "claims", "refinements", "temporal", "fair")

_NARROW: Final = MAX_COLLECTION_BITS.bit_length()
"""A collection that is a part of a member takes fewer bits."""

CAPACITIES: Final = (8, 32, 128)
"""How many members are tried, one after the other."""

_ONE, _OTHER, _MEMBER = "one set", "the other", "a member"
"""No name of a spec has spaces."""

_TYPES: Final = frozenset(get_args(Type))
_EXPRESSIONS: Final = frozenset(get_args(Expr))
_T = TypeVar("_T")


def sparsify_sets(module: Typed, most: int) -> Typed:
    """Give the spec with its large sets as lists of at most `most` members.

    So are smaller sets that may have a member in common with them.  Where there are no large ones,
    it is unchanged.
    Raises: `Unsupported` where the members of such a set hold large collections, or one is put to
    a use that a list does not have.
    """
    kinds = _kinds_of_large({each.element for each in _sets_in(module, set())})
    if not kinds:
        return module
    writer = _Rewriter(most, kinds)
    changed = {name: writer.of(getattr(module, name)) for name in _PARTS}
    made = replace(module, **changed)
    if fault := next(
        iter(verify_module(made, Stage.COMPILED)), None
    ):  # such a set meets one of another kind
        message = f"a large set is used as something else: {fault.what}"
        raise Unsupported(message)
    return made


def _sets_in(thing: object, seen: set[int]) -> Iterator[SetType]:
    """Give the types of sets in all that a part of a module is made from."""
    if id(thing) in seen:
        return
    seen.add(id(thing))
    if isinstance(thing, SetType):
        yield thing
    if type(thing) is tuple:
        inner = cast("tuple[object, ...]", thing)
    elif is_dataclass(thing) and not isinstance(thing, Span):
        names = _PARTS if isinstance(thing, Module) else _field_names(type(thing))
        inner = tuple(getattr(thing, name) for name in names)
    else:
        return
    for each in inner:
        yield from _sets_in(each, seen)


def _kinds_of_large(elements: set[Type]) -> frozenset[str]:
    """Give the kinds of the members that large sets have, and sets that may meet them."""
    found: set[str] = set()
    for element in elements:
        if cardinality(element) > MAX_COLLECTION_BITS:
            found |= _kinds(element)
    while (
        more := {kind for each in elements if found & _kinds(each) for kind in _kinds(each)} - found
    ):
        found |= more
    return frozenset(found)


def _kinds(type_: Type) -> set[str]:
    """Name the kinds of values that a type has."""
    match type_:
        case UnionType(options=options):
            return set[str]().union(*map(_kinds, options))
        case RecordType(name=name) | SortType(name=name) | EnumType(name=name):
            return {name}
        case NeverType():
            return set()
        case _:
            return {type(type_).__name__}


class _Rewriter:
    """Rewrites types and whatever makes values of them; each thing once."""

    def __init__(self, most: int, kinds: frozenset[str]) -> None:
        self._most, self._kinds = most, kinds
        self._known: dict[int, tuple[object, object]] = {}

    def of(self, thing: _T) -> _T:
        """Give a part of a module as it is with these lists."""
        known = self._known.get(id(thing))
        if known is None:
            known = self._known[id(thing)] = thing, self._of(thing)
        return cast("_T", known[1])

    def _of(self, thing: object) -> object:
        if type(thing) in _TYPES:
            type_ = self.type(cast("Type", thing))
            return thing if type_ == thing else type_
        if type(thing) is tuple:
            parts = cast("tuple[object, ...]", thing)
            found = tuple(map(self.of, parts))
            return parts if all(a is b for a, b in zip(parts, found, strict=True)) else found
        if not is_dataclass(thing) or isinstance(thing, Span):
            return thing
        changed: dict[str, Any] = {}  # Any: what a field holds depends on the node
        for name in _field_names(type(thing)):
            before = getattr(thing, name)
            after = self.of(before)
            if after is not before:
                changed[name] = after
        if not changed:
            return thing
        made = replace(cast("Any", thing), **changed)
        return self._made(made) if type(made) in _EXPRESSIONS else made

    def type(self, type_: Type) -> Type:
        """Give a type with a list in the place of each large set."""
        match type_:
            case SetType(element=element) if _kinds(element) & self._kinds:
                is_numbered = _has_numbers(element) and cardinality(element) < SATURATION_LIMIT
                if not is_numbered or self.type(element) != element:
                    raise Unsupported(type_)
                return ListType(element, self._most, is_set=True)
            case SetType() | ListType() | BagType() | IterableType():
                return replace(type_, element=self.type(type_.element))
            case MapType():
                return replace(type_, key=self.type(type_.key), value=self.type(type_.value))
            case RecordType(fields=fields):
                return replace(type_, fields=tuple((n, self.type(each)) for n, each in fields))
            case UnionType(options=options):
                return UnionType(tuple(map(self.type, options)))
            case TupleType(items=items):
                return TupleType(tuple(map(self.type, items)))
            case _:
                return type_

    def _made(self, made: Expr) -> Expr:
        """Give what makes the list that a set has become."""
        few = _sparse_type(made)
        match made:
            case SetLiteral(elements=elements) if few:
                return _sorted_unique(
                    ListLiteral(elements, _plain(few, len(elements)), span=made.span), few
                )
            case SetComprehension(element=element, generators=generators) if few:
                return _sorted_unique(
                    ListComprehension(element, generators, _plain(few), span=made.span), few
                )
            case SetBinary(op=op, left=left, right=right) if few:
                return _joined(op, left, right, few)
            case Convert(operand=operand) if few:
                return operand if _sparse_type(operand) else _sorted_unique(operand, few)
            case Removed(operand=operand, key=key) if _sparse_type(operand):
                held = _held(operand, _ONE)
                return _let(held, operand, replace(made, operand=held, key=IndexOf(held, key)))
            case Membership(container=Sorted(operand=ListLiteral() as shown)):
                return replace(made, container=shown)
            case Compare(op=op, left=left, right=right) if _sparse_type(left) or _sparse_type(
                right
            ):
                if _is_empty(left) or _is_empty(right):
                    return _compared_with_none(made)
                return made if op in {Relation.EQ, Relation.NE} else _included(made)
            case Subsets() | Domain():
                raise _unsupported(made)
            case _:
                return made


def _unsupported(expr: Expr) -> Unsupported:
    found = Unsupported(expr)
    found.at(expr.span)
    return found


def _sparse_type(expr: Expr) -> ListType | None:
    """Give the type of an expression that stands for a set; `None` of others."""
    type_: Type = expr.type
    return type_ if isinstance(type_, ListType) and type_.is_set else None


def _has_numbers(type_: Type) -> bool:
    """Tell whether compiled code numbers the values of a type, however many: see `number_of`."""
    match type_:
        case RecordType(fields=fields):
            return all(_has_numbers(part) or bit_width(part) < _NARROW for _, part in fields)
        case UnionType(options=options):
            return all(map(_has_numbers, options))
        case _:
            return not isinstance(type_, SetType | MapType | ListType | BagType)


def _plain(type_: ListType, most: int | None = None) -> ListType:
    return ListType(type_.element, type_.max_length if most is None else most)


def _sorted_unique(operand: Expr, type_: ListType) -> Sorted:
    """Give the members of something in order, each once."""
    return Sorted(operand, descending=False, type=type_, span=operand.span)


def _held(expr: Expr, name: str) -> Local:
    return Local(name, expr.type, span=expr.span)


def _let(name: Local, value: Expr, body: Expr) -> Let:
    """Give `body`, in which a name stands for a value: that is found once, and before."""
    return Let(name.name, value, body, body.type, span=body.span)


def _of_both(left: Expr, right: Expr, make: Callable[[Local, Local], Expr]) -> Let:
    """Give what is made of two sets, each of which is found once, the left one first."""
    one, other = _held(left, _ONE), _held(right, _OTHER)
    return _let(one, left, _let(other, right, make(one, other)))


def _joined(op: SetOp, left: Expr, right: Expr, type_: ListType) -> Expr:
    """Give the members of either of two sets, of both, or of one alone."""

    def union(one: Expr, other: Expr) -> Expr:
        return _sorted_unique(
            Concat(_inner(one), _inner(other), _plain(type_), span=left.span), type_
        )

    match op:
        case SetOp.UNION:
            return union(left, right)
        case SetOp.INTERSECTION:
            return _of_both(
                left, right, lambda a, b: _filter_by_membership(a, b, type_, are_there=True)
            )
        case SetOp.DIFFERENCE:
            return _of_both(
                left, right, lambda a, b: _filter_by_membership(a, b, type_, are_there=False)
            )
        case SetOp.SYMMETRIC:

            def alone(one: Local, other: Local) -> Expr:
                first = _filter_by_membership(one, other, type_, are_there=False)
                return union(first, _filter_by_membership(other, one, type_, are_there=False))

            return _of_both(left, right, alone)


def _is_empty(expr: Expr) -> bool:
    return isinstance(expr.type, SetType) and isinstance(expr.type.element, NeverType)


def _compared_with_none(compared: Compare) -> Compare:
    """Compare a set with an empty one: by the numbers of their members."""
    zero = Literal(0, INT)
    left, right = ((zero if _is_empty(e) else Size(e)) for e in (compared.left, compared.right))
    return replace(compared, left=left, right=right)


def _included(compared: Compare) -> Expr:
    """Tell whether a set is a part of another: none of its members is missing there.

    It stays one comparison, as a claim has as many clauses in every form.
    """
    few = _sparse_type(compared.left) or _sparse_type(compared.right)
    if few is None:
        raise _unsupported(compared)

    def compare(left: Local, right: Local) -> Expr:
        part, whole = left, right
        if compared.op in {Relation.GT, Relation.GE}:
            part, whole = right, left
        missing = Size(_filter_by_membership(part, whole, few, are_there=False))
        if compared.op in {Relation.LE, Relation.GE}:
            return replace(compared, op=Relation.EQ, left=missing, right=Literal(0, INT))
        # Where some are missing, this is more than there can be.
        many = Arith(ArithOp.MUL, missing, Literal((few.max_length or 0) + 1, INT), INT)
        size = Arith(ArithOp.ADD, Size(part), many, INT)
        return replace(compared, op=Relation.LT, left=size, right=Size(whole))

    return _of_both(compared.left, compared.right, compare)


def _inner(expr: Expr) -> Expr:
    """Give what is put in order, where something else will do that."""
    return expr.operand if isinstance(expr, Sorted) and _sparse_type(expr) else expr


def _filter_by_membership(
    left: Local, right: Local, type_: ListType, *, are_there: bool
) -> ListComprehension:
    """Give the members of `left` that are in `right`, or those that are not."""
    member = Local(_MEMBER, type_.element, span=left.span)
    within: Expr = Membership(member, right, span=left.span)
    if not are_there:
        within = Not(within, span=left.span)
    one = Generator((_MEMBER,), False, left, (within,), span=left.span)  # `unpack`
    return ListComprehension(member, (one,), type_, span=left.span)


@cache
def _field_names(node_class: Any) -> tuple[str, ...]:  # noqa: ANN401  # any dataclass
    return tuple(each.name for each in fields(node_class))
