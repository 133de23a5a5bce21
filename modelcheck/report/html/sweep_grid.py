"""Lay out sweep results as two-dimensional grids."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import groupby
from typing import TYPE_CHECKING, assert_never

from modelcheck.report.results.sweep import CellVerdict
from modelcheck.report.text.sweep import point_text

if TYPE_CHECKING:
    from modelcheck.report.results.sweep import Cell, Sweep


@dataclass(frozen=True, slots=True)
class GridCell:
    """The verdict word (`kind`) and the detail lines of one point."""

    kind: str
    lines: tuple[str, ...]
    is_outside: bool


@dataclass(frozen=True, slots=True)
class Grid:
    """A grid for the values `rest` of the other parameters; each row starts with its heading."""

    rest: str
    across: str
    columns: tuple[int, ...]
    down: str
    rows: tuple[tuple[str, tuple[GridCell, ...]], ...]


def sweep_grids(sweep: Sweep) -> tuple[Grid, ...]:
    """Return a grid over the first two axes for each combination of the other axes."""
    across, *others = sweep.axes
    below = others[0] if others else None
    ordered = sorted(sweep.cells, key=lambda cell: cell.point[2:])
    grids: list[Grid] = []
    for rest, group in groupby(ordered, lambda cell: cell.point[2:]):
        cells = {cell.point[:2]: _grid_cell(cell) for cell in group}
        rows: list[tuple[str, tuple[GridCell, ...]]] = []
        for down in [()] if below is None else [((below.name, each),) for each in below.values]:
            squares = tuple(cells[((across.name, each), *down)] for each in across.values)
            rows.append((point_text(down), squares))
        name = "" if below is None else below.name
        grids.append(Grid(point_text(rest), across.name, tuple(across.values), name, tuple(rows)))
    return tuple(grids)


def _grid_cell(cell: Cell) -> GridCell:
    lines = [f"not reached: {', '.join(cell.unreached)}"] if cell.unreached else []
    match cell.kind:
        case CellVerdict.HOLDS | CellVerdict.WITHIN:
            pass
        case CellVerdict.VIOLATED:
            lines = [
                f"{name}, {'forever' if steps is None else f'{steps} steps'}"
                for name, steps in cell.violated
            ] + lines
        case CellVerdict.INCONCLUSIVE | CellVerdict.REFUSED:
            lines = [cell.reason] if cell.reason else []
        case _:
            assert_never(cell.kind)
    if cell.figures is not None:
        lines.append(f"{cell.figures.distinct:,} states")
    return GridCell(cell.kind.value, tuple(lines), bool(cell.outside))
