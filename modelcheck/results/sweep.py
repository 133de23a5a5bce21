"""Result types for `mc sweep`: one cell per point of the parameter grid."""

from __future__ import annotations

from enum import Enum
from typing import TYPE_CHECKING, TypeAlias

from modelcheck.ir.claims import ClaimKind
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from modelcheck.results.verdict import Statistics
    from modelcheck.source.diagnostic import Diagnostic

Point: TypeAlias = tuple[tuple[str, int], ...]
"""A parameter name and a value for each axis."""


@frozen
class Axis:
    """A parameter and its nonempty range of values."""

    name: str
    values: range | tuple[bool, ...]


class CellVerdict(Enum):
    """The verdict at one point of the grid."""

    HOLDS = "holds"
    WITHIN = "holds within"
    """Holds in the states within the constraints that `--within` accepts."""
    VIOLATED = "violated"
    INCONCLUSIVE = "inconclusive"
    REFUSED = "refused"
    """The parameter values are invalid for the spec."""


@frozen
class SweepCell:
    """The result of checking the spec at one point, continuing after violations.

    `violated` pairs each claim with the length of its shortest counterexample, `None` for a lasso.
    `unreached` names the unreached covers, and `outside` the false assumptions. `reason` says why
    the cell is inconclusive or rejected; `findings` has the diagnostics for the latter.
    """

    point: Point
    kind: CellVerdict
    exit_code: int
    violated: tuple[tuple[str, int | None], ...] = ()
    unreached: tuple[str, ...] = ()
    outside: tuple[str, ...] = ()
    reason: str | None = None
    figures: Statistics | None = None
    seconds: float = 0.0
    findings: tuple[Diagnostic, ...] = ()
    note: str | None = None
    """The first note on why the check was cut short, doubtful or slow."""

    @property
    def is_decided(self) -> bool:
        """Whether the claims are known to hold, or one is known to be violated.

        Outside the assumptions, an evaluation error alone decides nothing: the spec is not meant
        for such parameters, and may for example exceed its bounds.
        """
        if self.kind is CellVerdict.VIOLATED and self.outside:
            return not self.has_only_evaluation_error
        return self.holds or self.kind is CellVerdict.VIOLATED

    @property
    def holds(self) -> bool:
        """Whether all claims hold, possibly within constraints."""
        return self.kind in {CellVerdict.HOLDS, CellVerdict.WITHIN}

    @property
    def has_only_evaluation_error(self) -> bool:
        """Whether an evaluation error is the only violation."""
        return [name for name, _ in self.violated] == [ClaimKind.EVALUATION.value]


@frozen
class Sweep:
    """A grid and its cells, the last axis varying fastest; `fixed` has the other parameters."""

    spec: str
    axes: tuple[Axis, ...]
    fixed: tuple[tuple[str, str], ...]
    cells: tuple[SweepCell, ...]
    seconds: float
    exit_code: int

    @property
    def crosses_assumption(self) -> bool:
        """Whether the decided cells lie on both sides of the assumptions."""
        return len({bool(cell.outside) for cell in self.cells if cell.is_decided}) > 1

    @property
    def unexpected_cells(self) -> tuple[SweepCell, ...]:
        """The decided cells that are violated inside the assumptions, or hold outside them."""
        return tuple(
            cell for cell in self.cells if cell.is_decided and cell.holds == bool(cell.outside)
        )

    @property
    def undecided(self) -> tuple[SweepCell, ...]:
        """The cells without a conclusive verdict."""
        return tuple(cell for cell in self.cells if not cell.is_decided)
