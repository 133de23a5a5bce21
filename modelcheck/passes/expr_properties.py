"""Syntactic analyses of expressions: totality, nondeterminism, size and use counts."""

from __future__ import annotations

from typing import TYPE_CHECKING, assert_never

from modelcheck.ir.expr import (
    And,
    Arith,
    ArithOp,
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
from modelcheck.ir.traversal import Node, is_expr, walk
from modelcheck.ir.types import ListType, RecordType

if TYPE_CHECKING:
    from collections.abc import Iterator

_MAX_DUPLICATED_NODES = 4
"""Nodes up to which a total expression may be repeated rather than named."""


def is_nondeterministic(expr: Expr) -> bool:
    """Tell whether there is a choice in `expr`, which may also disable the step."""
    return any(isinstance(node, OneOf) for node in walk(expr))


def is_total(expr: Expr, known: frozenset[Expr] = frozenset()) -> bool:
    """Tell whether `expr` gives a value always, the same one however often it is evaluated.

    What is in `known` has given one already.
    """
    return not any(
        isinstance(node, OneOf) or (is_partial_operator(node) and node not in known)
        for node in walk(expr)
        if is_expr(node)
    )


def is_trivial(expr: Expr) -> bool:
    """Tell whether `expr` is as short as a name for it would be, and total."""
    match expr:
        case Literal() | Constant() | FieldRead() | Local() | Domain():
            return True
        case Narrow(operand) | TupleItem(operand):
            return is_trivial(operand)
        case Attribute(operand):
            return is_trivial(operand) and isinstance(operand.type, RecordType)
        case _:
            return False


def is_small(expr: Expr) -> bool:
    """Tell whether `expr` is total and short enough to be written more than once."""
    binds = any(isinstance(node, Generator | Fold | Let) for node in walk(expr))
    return is_total(expr) and not binds and sum(1 for _ in walk(expr)) <= _MAX_DUPLICATED_NODES


def use_count(node: Node, name: str) -> int:
    """Give how often the local `name` stands in `node`; it must not be bound inside."""
    return sum(1 for each in walk(node) if isinstance(each, Local) and each.name == name)


def locals_in(node: Node) -> Iterator[str]:
    """Give the names of the locals in `node`, bound ones included, with repeats."""
    return (each.name for each in walk(node) if isinstance(each, Local))


def is_partial_operator(expr: Expr) -> bool:
    """Tell whether `expr` may give no value though its operands have one."""
    match expr:
        case FieldRead() | Local() | Literal() | Constant() | Domain() | Narrow() | CoverageProbe():
            return False
        case Compare() | And() | Or() | Not() | Membership() | IsInstance() | Quantified():
            return False
        case Lookup() | Index() | IndexOf() | Removed() | UniqueElement() | Call():
            return True
        case MinMax(default=None, operand=operand):
            return not isinstance(operand, Domain)
        case Arith(op=ArithOp.FLOORDIV | ArithOp.MOD, right=right):
            return not _is_nonzero(right)
        case Range(step=step):
            return not _is_nonzero(step)
        case Store(type=type_):
            return isinstance(type_, ListType)
        case Attribute(operand=operand):
            return not isinstance(operand.type, RecordType)
        case MakeRecord() | Conditional() | Negate() | Let() | Fold() | MakeTuple() | TupleItem():
            return False
        case (
            SetLiteral()
            | ListLiteral()
            | MapLiteral()
            | SetComprehension()
            | ListComprehension()
            | MapComprehension()
        ):
            return False
        case SetBinary() | BagBinary() | Merge() | Concat() | Slice() | Convert() | Sorted():
            return False
        case Arith() | Size() | Total() | CountOf() | Sum() | MinMax() | GetOr():
            return False
        case Happened() | Possible():
            return False
        case Keys() | MapValues() | Items() | Reversed() | Subsets():
            return False
        case OneOf():
            return True  # where no option is left
        case _:
            assert_never(expr)


def _is_nonzero(expr: Expr) -> bool:
    # A constant will not do: in proofs for every size it stands for any integer.
    return isinstance(expr, Literal) and expr.value != 0
