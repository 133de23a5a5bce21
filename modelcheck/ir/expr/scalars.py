"""IR nodes for variables, records, Boolean logic, comparison and arithmetic."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from modelcheck.ir.types import (
    BOOL,
    INT,
    BoolType,
    EnumType,
    IntType,
    IterableType,
    RecordType,
    SortType,
    TupleType,
    Type,
)
from modelcheck.source.span import NO_SPAN, Span

if TYPE_CHECKING:
    from modelcheck.ir.expr import Expr
    from modelcheck.ir.expr.operators import ArithOp, Relation
    from modelcheck.ir.values import Value


@dataclass(frozen=True, slots=True)
class Literal:
    """A literal value."""

    value: Value
    type: Type
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Constant:
    """A reference to a module constant, with its value in this model.

    If the constant was passed to a component's constructor, `name` is its name in the file
    `given_in`.
    """

    name: str
    value: Value
    type: Type
    given_in: str | None = field(default=None, kw_only=True, compare=False, repr=False)
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)

    @property
    def path(self) -> str:
        """The file in which `name` is defined."""
        return self.given_in or self.span.path


@dataclass(frozen=True, slots=True)
class FieldRead:
    """A read of the state field `name`; with `old`, from the pre-state."""

    name: str
    old: bool
    type: Type
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Local:
    """A parameter, local variable or comprehension variable."""

    name: str
    type: Type
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Domain:
    """All values of a sort or enum: `Process` in `for p in Process`."""

    of: SortType | EnumType
    type: IterableType
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class MakeRecord:
    """A record constructor call, with values in field order."""

    values: tuple[Expr, ...]
    type: RecordType
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Attribute:
    """A field of a record."""

    operand: Expr
    name: str
    type: Type
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Not:
    """`not operand`."""

    operand: Expr
    type: BoolType = BOOL
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class And:
    """Short-circuiting conjunction of at least two operands."""

    operands: tuple[Expr, ...]
    type: BoolType = BOOL
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Or:
    """Short-circuiting disjunction of at least two operands."""

    operands: tuple[Expr, ...]
    type: BoolType = BOOL
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Conditional:
    """`then if test else otherwise`; only the branch taken is evaluated."""

    test: Expr
    then: Expr
    otherwise: Expr
    type: Type
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Compare:
    """`left op right`.  The front end expands chains such as `a < b < c`."""

    op: Relation
    left: Expr
    right: Expr
    type: BoolType = BOOL
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Membership:
    """`element in container`, for a set, map (its keys), list, bag or iterable."""

    element: Expr
    container: Expr
    type: BoolType = BOOL
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class IsInstance:
    """`isinstance(operand, options)`."""

    operand: Expr
    options: tuple[Type, ...]
    type: BoolType = BOOL
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Narrow:
    """A cast to a narrower `type` that the context guarantees; the value is unchanged."""

    operand: Expr
    type: Type
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class CoverageProbe:
    """Evaluates `operand` and records a hit of probe `number`.  Only passes create this node."""

    operand: Expr
    number: int
    type: BoolType = BOOL
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Arith:
    """`left op right` on integers; division by zero is an evaluation error."""

    op: ArithOp
    left: Expr
    right: Expr
    type: IntType = INT
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Negate:
    """`-operand`."""

    operand: Expr
    type: IntType = INT
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class MakeTuple:
    """A tuple, as produced by the step of a `Fold`."""

    items: tuple[Expr, ...]
    type: TupleType
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class TupleItem:
    """The item `index` of a tuple."""

    operand: Expr
    index: int
    type: Type
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)
