"""IR expressions: frozen nodes with a type and a source span, which equality ignores.

Expressions have no side effects.  Their value depends on the state, the locals and, for `OneOf`, a
nondeterministic choice.  Operands are evaluated from left to right.
"""

from __future__ import annotations

from typing import TypeAlias

from modelcheck.ir.expr.action_predicates import Happened, Possible
from modelcheck.ir.expr.binders import (
    Call,
    Fold,
    Generator,
    Let,
    ListComprehension,
    MapComprehension,
    MinMax,
    OneOf,
    Quantified,
    SetComprehension,
    Subsets,
    Sum,
    UniqueElement,
)
from modelcheck.ir.expr.collections import (
    BagBinary,
    Concat,
    Convert,
    CountOf,
    GetOr,
    Index,
    IndexOf,
    Items,
    Keys,
    ListLiteral,
    Lookup,
    MapLiteral,
    MapValues,
    Merge,
    Range,
    Removed,
    Reversed,
    SetBinary,
    SetLiteral,
    Size,
    Slice,
    Sorted,
    Store,
    Total,
)
from modelcheck.ir.expr.operators import ArithOp, BagOp, Extremum, Quantifier, Relation, SetOp
from modelcheck.ir.expr.scalars import (
    And,
    Arith,
    Attribute,
    Compare,
    Conditional,
    Constant,
    CoverageProbe,
    Domain,
    FieldRead,
    IsInstance,
    Literal,
    Local,
    MakeRecord,
    MakeTuple,
    Membership,
    Narrow,
    Negate,
    Not,
    Or,
    TupleItem,
)

__all__ = [
    "And",
    "Arith",
    "ArithOp",
    "Attribute",
    "BagBinary",
    "BagOp",
    "Call",
    "Compare",
    "Concat",
    "Conditional",
    "Constant",
    "Convert",
    "CountOf",
    "CoverageProbe",
    "Domain",
    "Expr",
    "Extremum",
    "FieldRead",
    "Fold",
    "Generator",
    "GetOr",
    "Happened",
    "Index",
    "IndexOf",
    "IsInstance",
    "Items",
    "Keys",
    "Let",
    "ListComprehension",
    "ListLiteral",
    "Literal",
    "Local",
    "Lookup",
    "MakeRecord",
    "MakeTuple",
    "MapComprehension",
    "MapLiteral",
    "MapValues",
    "Membership",
    "Merge",
    "MinMax",
    "Narrow",
    "Negate",
    "Not",
    "OneOf",
    "Or",
    "Possible",
    "Quantified",
    "Quantifier",
    "Range",
    "Relation",
    "Removed",
    "Reversed",
    "SetBinary",
    "SetComprehension",
    "SetLiteral",
    "SetOp",
    "Size",
    "Slice",
    "Sorted",
    "Store",
    "Subsets",
    "Sum",
    "Total",
    "TupleItem",
    "UniqueElement",
]

Expr: TypeAlias = (
    Literal
    | Constant
    | FieldRead
    | Local
    | Domain
    | MakeRecord
    | Attribute
    | Not
    | And
    | Or
    | Conditional
    | Compare
    | Membership
    | IsInstance
    | Narrow
    | CoverageProbe
    | Arith
    | Negate
    | SetBinary
    | BagBinary
    | Merge
    | Concat
    | Size
    | Total
    | Lookup
    | GetOr
    | Index
    | Slice
    | CountOf
    | IndexOf
    | SetLiteral
    | ListLiteral
    | MapLiteral
    | SetComprehension
    | ListComprehension
    | MapComprehension
    | Quantified
    | Sum
    | MinMax
    | UniqueElement
    | Keys
    | MapValues
    | Items
    | Range
    | Sorted
    | Reversed
    | Convert
    | Store
    | Removed
    | Call
    | OneOf
    | Subsets
    | Let
    | Fold
    | MakeTuple
    | TupleItem
    | Happened
    | Possible
)
