"""IR nodes for comprehensions, quantifiers, folds, calls and nondeterministic choice."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from modelcheck.ir.types import (
    BOOL,
    DIGEST_IF_SET,
    INT,
    BoolType,
    IntType,
    IterableType,
    ListType,
    MapType,
    SetType,
    TupleType,
    Type,
)
from modelcheck.source.span import NO_SPAN, Span

if TYPE_CHECKING:
    from modelcheck.ir.expr import Expr
    from modelcheck.ir.expr.operators import Extremum, Quantifier
    from modelcheck.ir.stmt import Function


@dataclass(frozen=True, slots=True)
class Generator:
    """`for targets in iterable if conditions`; with `unpack`, each element is destructured."""

    targets: tuple[str, ...]
    unpack: bool
    iterable: Expr
    conditions: tuple[Expr, ...]
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class SetComprehension:
    """A set comprehension."""

    element: Expr
    generators: tuple[Generator, ...]
    type: SetType
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class ListComprehension:
    """A list comprehension, or a generator expression that another expression consumes."""

    element: Expr
    generators: tuple[Generator, ...]
    type: ListType | IterableType
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)
    first_only: bool = field(default=False, kw_only=True, repr=False, metadata=DIGEST_IF_SET)
    """Whether only the first item is read, as by `next`, so that later ones do not raise.

    Native code evaluates them anyway, and leaves a step that raises to the Python engine.
    """


@dataclass(frozen=True, slots=True)
class MapComprehension:
    """A dict comprehension; for duplicate keys the last value wins."""

    key: Expr
    value: Expr
    generators: tuple[Generator, ...]
    type: MapType
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Quantified:
    """`all(body for ...)` or `any(body for ...)`, with short-circuit evaluation."""

    quantifier: Quantifier
    body: Expr
    generators: tuple[Generator, ...]
    type: BoolType = BOOL
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Sum:
    """`sum(operand)` of integers."""

    operand: Expr
    type: IntType = INT
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class MinMax:
    """`min(operand)` or `max(operand)`; if it is empty, `default` or an evaluation error."""

    extremum: Extremum
    operand: Expr
    default: Expr | None
    type: Type
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class UniqueElement:
    """The only element of `operand`; if it is empty, `default` or an evaluation error."""

    operand: Expr
    default: Expr | None
    type: Type
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Call:
    """A call of a helper function; with `old`, it is evaluated in the pre-state."""

    function: Function
    arguments: tuple[Expr, ...]
    old: bool
    type: Type
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class OneOf:
    """Nondeterministic choice, in canonical order; empty `options` disable the step."""

    options: Expr
    type: Type
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Subsets:
    """The subsets of `operand` with `minimum` to `maximum` members (`None`: no upper bound)."""

    operand: Expr
    minimum: Expr
    maximum: Expr | None
    type: ListType
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Let:
    """`let name = value in body`."""

    name: str
    value: Expr
    body: Expr
    type: Type
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Fold:
    """A loop as an expression: the tuple of the final values of the accumulators `names`.

    The accumulators start as `initial`.  Each iteration binds an element of `iterable` to `targets`
    (destructured if `unpack`) and assigns them the items of `step`.  The loop exits before an
    iteration in which `until` holds.  Only passes create this node.
    """

    names: tuple[str, ...]
    initial: tuple[Expr, ...]
    targets: tuple[str, ...]
    iterable: Expr
    step: Expr
    until: Expr | None
    type: TupleType
    unpack: bool = field(default=False, kw_only=True)
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)
