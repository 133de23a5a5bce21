"""IR pass that rewrites sets over large domains as bounded sorted lists.

A bitset takes one bit per value of the element type.  Where that is too many, as for messages with
several integer fields, the set usually has few members at a time, and becomes a sorted list without
duplicates.

    sent: set[Vote]                       sent: [Vote], at most 8, as a set
    sent = sent | {Vote(a, 3)}            sent = sorted(sent + [Vote(a, 3)]), deduplicated
    v in sent                             v in sent

The semantics are unchanged; a state that exceeds the capacity raises `SparseSetOverflow`.
"""

from __future__ import annotations

from dataclasses import fields, is_dataclass, replace
from functools import cache
from typing import TYPE_CHECKING, Any, Final, TypeVar, cast, get_args

from modelcheck.explicit.abi.fallback_exceptions import Unsupported
from modelcheck.explicit.codegen.values.ssa_values import MAX_COLLECTION_BITS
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

_MODULE_FIELDS: Final = ("fields", "init", "actions", "claims", "refinements", "temporal", "fair")

_MAX_NESTED_BITS: Final = MAX_COLLECTION_BITS.bit_length()
"""A collection nested in a member must take fewer bits than this."""

CAPACITIES: Final = (8, 32, 128)
"""The list capacities that are tried in turn."""

_ONE, _OTHER, _MEMBER = "one set", "the other", "a member"
"""Names of temporaries. The spaces rule out a clash with the spec's names."""

_TYPES: Final = frozenset(get_args(Type))
_EXPRESSIONS: Final = frozenset(get_args(Expr))
_T = TypeVar("_T")


def sparsify_sets(module: Typed, capacity: int) -> Typed:
    """Return the spec with its large sets rewritten as lists of at most `capacity` members.

    Smaller sets that may share a member with a large one are rewritten too. A spec without large
    sets is returned unchanged.

    Raises: `Unsupported` if the members of such a set contain large collections, or the set is used
    in a way that a list does not support.
    """
    tags = _sparse_type_tags({each.element for each in _walk_set_types(module, set())})
    if not tags:
        return module
    rewriter = _Rewriter(capacity, tags)
    changed = {name: rewriter.rewrite(getattr(module, name)) for name in _MODULE_FIELDS}
    rewritten = replace(module, **changed)
    if fault := next(
        iter(verify_module(rewritten, Stage.COMPILED)), None
    ):  # a sparse set is combined with a bitset
        message = f"unsupported use of a large set: {fault.message}"
        raise Unsupported(message)
    return rewritten


def _walk_set_types(node: object, seen: set[int]) -> Iterator[SetType]:
    """Yield every set type that occurs in an IR node."""
    if id(node) in seen:
        return
    seen.add(id(node))
    if isinstance(node, SetType):
        yield node
    if type(node) is tuple:
        inner = cast("tuple[object, ...]", node)
    elif is_dataclass(node) and not isinstance(node, Span):
        names = _MODULE_FIELDS if isinstance(node, Module) else _field_names(type(node))
        inner = tuple(getattr(node, name) for name in names)
    else:
        return
    for each in inner:
        yield from _walk_set_types(each, seen)


def _sparse_type_tags(elements: set[Type]) -> frozenset[str]:
    """Return the type tags of the members of large sets, and of sets that overlap those."""
    tags: set[str] = set()
    for element in elements:
        if cardinality(element) > MAX_COLLECTION_BITS:
            tags |= _type_tags(element)
    while (
        overlapping := {
            kind for each in elements if tags & _type_tags(each) for kind in _type_tags(each)
        }
        - tags
    ):
        tags |= overlapping
    return frozenset(tags)


def _type_tags(type_: Type) -> set[str]:
    """Return the type tags of a type's values."""
    match type_:
        case UnionType(options=options):
            return set[str]().union(*map(_type_tags, options))
        case RecordType(name=name) | SortType(name=name) | EnumType(name=name):
            return {name}
        case NeverType():
            return set()
        case _:
            return {type(type_).__name__}


class _Rewriter:
    """A memoising rewriter of set types and of the expressions that construct such sets."""

    def __init__(self, capacity: int, tags: frozenset[str]) -> None:
        self._capacity, self._tags = capacity, tags
        self._cache: dict[int, tuple[object, object]] = {}

    def rewrite(self, node: _T) -> _T:
        cached = self._cache.get(id(node))
        if cached is None:
            cached = self._cache[id(node)] = node, self._rewrite_uncached(node)
        return cast("_T", cached[1])

    def _rewrite_uncached(self, node: object) -> object:
        if type(node) in _TYPES:
            type_ = self.rewrite_type(cast("Type", node))
            return node if type_ == node else type_
        if type(node) is tuple:
            parts = cast("tuple[object, ...]", node)
            rewritten = tuple(map(self.rewrite, parts))
            return (
                parts if all(a is b for a, b in zip(parts, rewritten, strict=True)) else rewritten
            )
        if not is_dataclass(node) or isinstance(node, Span):
            return node
        changed: dict[str, Any] = {}  # Any: the type of a field depends on the node
        for name in _field_names(type(node)):
            before = getattr(node, name)
            after = self.rewrite(before)
            if after is not before:
                changed[name] = after
        if not changed:
            return node
        rebuilt = replace(cast("Any", node), **changed)
        return self._rewrite_set_operation(rebuilt) if type(rebuilt) in _EXPRESSIONS else rebuilt

    def rewrite_type(self, type_: Type) -> Type:
        """Return the type with each large set replaced by a list."""
        match type_:
            case SetType(element=element) if _type_tags(element) & self._tags:
                is_rankable = _is_rankable(element) and cardinality(element) < SATURATION_LIMIT
                if not is_rankable or self.rewrite_type(element) != element:
                    raise Unsupported(type_)
                return ListType(element, self._capacity, is_set=True)
            case SetType() | ListType() | BagType() | IterableType():
                return replace(type_, element=self.rewrite_type(type_.element))
            case MapType():
                return replace(
                    type_, key=self.rewrite_type(type_.key), value=self.rewrite_type(type_.value)
                )
            case RecordType(fields=fields):
                return replace(
                    type_, fields=tuple((n, self.rewrite_type(each)) for n, each in fields)
                )
            case UnionType(options=options):
                return UnionType(tuple(map(self.rewrite_type, options)))
            case TupleType(items=items):
                return TupleType(tuple(map(self.rewrite_type, items)))
            case _:
                return type_

    def _rewrite_set_operation(self, expr: Expr) -> Expr:
        """Translate a set operation, whose operands are already rewritten, to list operations."""
        sparse = _sparse_type(expr)
        match expr:
            case SetLiteral(elements=elements) if sparse:
                return _sorted_unique(
                    ListLiteral(elements, _plain_list_type(sparse, len(elements)), span=expr.span),
                    sparse,
                )
            case SetComprehension(element=element, generators=generators) if sparse:
                return _sorted_unique(
                    ListComprehension(
                        element, generators, _plain_list_type(sparse), span=expr.span
                    ),
                    sparse,
                )
            case SetBinary(op=op, left=left, right=right) if sparse:
                return _rewrite_set_binary(op, left, right, sparse)
            case Convert(operand=operand) if sparse:
                return operand if _sparse_type(operand) else _sorted_unique(operand, sparse)
            case Removed(operand=operand, key=key) if _sparse_type(operand):
                temporary = _temporary(operand, _ONE)
                return _let(
                    temporary,
                    operand,
                    replace(expr, operand=temporary, key=IndexOf(temporary, key)),
                )
            case Membership(container=Sorted(operand=ListLiteral() as literal)):
                return replace(expr, container=literal)
            case Compare(op=op, left=left, right=right) if _sparse_type(left) or _sparse_type(
                right
            ):
                if _is_empty(left) or _is_empty(right):
                    return _rewrite_comparison_with_empty(expr)
                return expr if op in {Relation.EQ, Relation.NE} else _rewrite_inclusion(expr)
            case Subsets() | Domain():
                raise _unsupported_error(expr)
            case _:
                return expr


def _unsupported_error(expr: Expr) -> Unsupported:
    error = Unsupported(expr)
    error.set_span(expr.span)
    return error


def _sparse_type(expr: Expr) -> ListType | None:
    """Return the expression's type if it is a sparse set, else `None`."""
    type_: Type = expr.type
    return type_ if isinstance(type_, ListType) and type_.is_set else None


def _is_rankable(type_: Type) -> bool:
    """Return whether `values.encoding.rank` supports the type, however large it is."""
    match type_:
        case RecordType(fields=fields):
            return all(
                _is_rankable(part) or bit_width(part) < _MAX_NESTED_BITS for _, part in fields
            )
        case UnionType(options=options):
            return all(map(_is_rankable, options))
        case _:
            return not isinstance(type_, SetType | MapType | ListType | BagType)


def _plain_list_type(type_: ListType, capacity: int | None = None) -> ListType:
    return ListType(type_.element, type_.max_length if capacity is None else capacity)


def _sorted_unique(operand: Expr, type_: ListType) -> Sorted:
    return Sorted(operand, descending=False, type=type_, span=operand.span)


def _temporary(expr: Expr, name: str) -> Local:
    return Local(name, expr.type, span=expr.span)


def _let(name: Local, value: Expr, body: Expr) -> Let:
    return Let(name.name, value, body, body.type, span=body.span)


def _bind_operands(left: Expr, right: Expr, build: Callable[[Local, Local], Expr]) -> Let:
    """Bind both operands to temporaries, the left one first, and apply `build` to these."""
    one, other = _temporary(left, _ONE), _temporary(right, _OTHER)
    return _let(one, left, _let(other, right, build(one, other)))


def _rewrite_set_binary(op: SetOp, left: Expr, right: Expr, type_: ListType) -> Expr:

    def union(one: Expr, other: Expr) -> Expr:
        return _sorted_unique(
            Concat(_strip_sort(one), _strip_sort(other), _plain_list_type(type_), span=left.span),
            type_,
        )

    match op:
        case SetOp.UNION:
            return union(left, right)
        case SetOp.INTERSECTION:
            return _bind_operands(
                left, right, lambda a, b: _filter_by_membership(a, b, type_, keep_present=True)
            )
        case SetOp.DIFFERENCE:
            return _bind_operands(
                left, right, lambda a, b: _filter_by_membership(a, b, type_, keep_present=False)
            )
        case SetOp.SYMMETRIC:

            def symmetric_difference(one: Local, other: Local) -> Expr:
                first = _filter_by_membership(one, other, type_, keep_present=False)
                return union(first, _filter_by_membership(other, one, type_, keep_present=False))

            return _bind_operands(left, right, symmetric_difference)


def _is_empty(expr: Expr) -> bool:
    return isinstance(expr.type, SetType) and isinstance(expr.type.element, NeverType)


def _rewrite_comparison_with_empty(comparison: Compare) -> Compare:
    """Rewrite a comparison with the empty set as a comparison of sizes."""
    zero = Literal(0, INT)
    left, right = ((zero if _is_empty(e) else Size(e)) for e in (comparison.left, comparison.right))
    return replace(comparison, left=left, right=right)


def _rewrite_inclusion(comparison: Compare) -> Expr:
    """Rewrite set inclusion in terms of the number of missing members.

    The result is a single comparison, so that a claim has the same clauses in both representations.
    """
    sparse = _sparse_type(comparison.left) or _sparse_type(comparison.right)
    if sparse is None:
        raise _unsupported_error(comparison)

    def compare(left: Local, right: Local) -> Expr:
        subset, superset = left, right
        if comparison.op in {Relation.GT, Relation.GE}:
            subset, superset = right, left
        missing = Size(_filter_by_membership(subset, superset, sparse, keep_present=False))
        if comparison.op in {Relation.LE, Relation.GE}:
            return replace(comparison, op=Relation.EQ, left=missing, right=Literal(0, INT))
        # If any member is missing, this exceeds every possible size.
        penalty = Arith(ArithOp.MUL, missing, Literal((sparse.max_length or 0) + 1, INT), INT)
        size = Arith(ArithOp.ADD, Size(subset), penalty, INT)
        return replace(comparison, op=Relation.LT, left=size, right=Size(superset))

    return _bind_operands(comparison.left, comparison.right, compare)


def _strip_sort(expr: Expr) -> Expr:
    """Strip the sort from an operand whose consumer sorts anyway."""
    return expr.operand if isinstance(expr, Sorted) and _sparse_type(expr) else expr


def _filter_by_membership(
    left: Local, right: Local, type_: ListType, *, keep_present: bool
) -> ListComprehension:
    """Return the members of `left` that are (or are not) in `right`."""
    member = Local(_MEMBER, type_.element, span=left.span)
    within: Expr = Membership(member, right, span=left.span)
    if not keep_present:
        within = Not(within, span=left.span)
    generator = Generator((_MEMBER,), False, left, (within,), span=left.span)  # `False` is `unpack`
    return ListComprehension(member, (generator,), type_, span=left.span)


@cache
def _field_names(node_class: Any) -> tuple[str, ...]:  # noqa: ANN401  # any dataclass
    return tuple(each.name for each in fields(node_class))
