"""Symbolic integer parameters (`--for-all`), derived constants and symbolic bounds.

The typed IR is specialised to concrete parameter values.  These nodes generalise it to all values:
which constants are symbolic, how others derive from them, and the symbolic bounds of the state.

    N: Final[int] = 4                              names        N, F
    F: Final[int] = 1                              definitions  MOST = N - F
    MOST: Final[int] = N - F                       bounds       votes: OfValues(Between(0, MOST))
    votes: dict[Side, Annotated[int, Interval(ge=0, le=MOST)]]

NOTE(types-under-unknowns): the types of expressions and locals carry the bounds for the concrete
parameter values.  These bounds must not be relied on when a parameter is symbolic.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, TypeAlias

if TYPE_CHECKING:
    from modelcheck.ir.expr import Expr


@dataclass(frozen=True, slots=True)
class IntBounds:
    """Inclusive bounds of an integer; `None` means unbounded."""

    low: Expr | None
    high: Expr | None


@dataclass(frozen=True, slots=True)
class MapBounds:
    """The bounds of every value of a dict."""

    of: Bounds


@dataclass(frozen=True, slots=True)
class RecordBounds:
    """The bounds of each field of a record, in field order."""

    fields: tuple[tuple[str, Bounds], ...]


@dataclass(frozen=True, slots=True)
class NoSymbolicBounds:
    """No bound depends on a symbolic parameter, so the type alone describes the value."""


Bounds: TypeAlias = IntBounds | MapBounds | RecordBounds | NoSymbolicBounds
"""The symbolic integer bounds in a field's annotation."""


@dataclass(frozen=True, slots=True)
class SymbolicParameters:
    """The constants `names`, which range over all integers, and what depends on them.

    `definitions` are the derived constants in dependency order; `bounds` has one entry per state
    field, in field order.  The expressions consist of integer literals, `Arith`, `Negate` and
    `Constant`, and no divisor is symbolic.  A `Constant` that is in neither `names` nor
    `definitions` keeps its concrete value.
    """

    names: tuple[str, ...]
    definitions: tuple[tuple[str, Expr], ...]
    bounds: tuple[tuple[str, Bounds], ...]
