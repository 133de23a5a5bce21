"""The HTML sections of `mc sweep` and `mc classify`: grids of verdicts."""

from __future__ import annotations

from typing import assert_never

from modelcheck.report import classification
from modelcheck.report.html.render import render_template
from modelcheck.report.sweep import grid_rows, legend_lines, point_text, sweep_text
from modelcheck.report.terminal import RenderOptions
from modelcheck.results.classification import Classification
from modelcheck.results.sweep import CellVerdict, Sweep, SweepCell
from modelcheck.source.frozen import frozen


def sweep_section(sweep: Sweep, options: RenderOptions) -> str:
    """Return the HTML section of a sweep, which includes its text report."""
    # The grid spells out what the text report marks with symbols.
    lines = [line.removeprefix("* ") for line in legend_lines(sweep) if not line.startswith("-")]
    text = sweep_text(sweep, options)
    return render_template(
        "sweep.html", spec=sweep.spec, grids=sweep_grids(sweep), lines=lines, text=text
    )


def classification_section(result: Classification) -> str:
    """Return the HTML section of a classification."""
    return render_template(
        "classify.html",
        specs=result.specs,
        matrices=classification.matrices(result),
        rows=classification.labeled_rows(result),
        legend=classification.legend(result),
        notes=list(classification.matrix_notes(result)),
        cell_text=classification.cell_text,
        length_text=classification.length_text,
    )


@frozen(slots=True)
class GridCell:
    """The verdict word (`kind`) and the detail lines of one point."""

    kind: str
    lines: tuple[str, ...]
    is_outside: bool


@frozen(slots=True)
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
    down = others[0].name if others else ""
    grids: list[Grid] = []
    for rest, grid in grid_rows(sweep):
        rows = [(point_text(point), tuple(map(_grid_cell, row))) for point, row in grid.items()]
        grids.append(Grid(point_text(rest), across.name, tuple(across.values), down, tuple(rows)))
    return tuple(grids)


def _grid_cell(cell: SweepCell) -> GridCell:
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
