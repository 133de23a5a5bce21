"""Diagram footer: each process's final values of the fields the claim reads."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.report.html.view_model import Cell, CellPosition, TraceView


@dataclass(frozen=True, slots=True)
class FooterRow:
    """A field's final value per lane; `differs` if it differs between the claim's processes."""

    name: str
    values: tuple[str, ...]
    differs: bool


def footer_rows(view: TraceView) -> tuple[FooterRow, ...]:
    """Return a row for each per-process field that the claim reads."""
    last = next((each.cells for each in reversed(view.steps) if each.cells), ())
    rows: dict[str, list[tuple[CellPosition, Cell]]] = {}
    for place, cell in zip(view.places, last, strict=bool(last)):
        if place.is_read and "[" not in place.row:
            rows.setdefault(place.row, []).append((place, cell))
    return tuple(_per_lane_rows(view, rows))


def _per_lane_rows(
    view: TraceView, rows: dict[str, list[tuple[CellPosition, Cell]]]
) -> Iterator[FooterRow]:
    names = [each.name for each in view.lanes]
    for name, cells in rows.items():
        (place, cell), *_ = cells
        if place.sort:
            by_column = {place.column: format_cell(place, cell) for place, cell in cells}
            values = tuple(by_column.get(each, "") for each in names)
        elif isinstance(cell, tuple) and cell and {*cell} <= {*names}:
            values = tuple(
                "" if not each.sort else "yes" if each.name in cell else "no" for each in view.lanes
            )
        else:
            continue
        compared = {value for lane, value in zip(view.lanes, values, strict=True) if lane.alias}
        if any(values):
            yield FooterRow(name, values, len(compared) > 1)


def format_cell(place: CellPosition, cell: Cell) -> str:
    """Format a cell on one line."""
    if isinstance(cell, str):
        return cell
    return f"{place.empty[0]}{', '.join(cell)}{place.empty[1]}"
