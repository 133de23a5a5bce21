"""Diagram footer: each process's final values of the fields the claim reads."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.report.html.view_model import Cell, Place, Run


@dataclass(frozen=True, slots=True)
class FooterRow:
    """A field in the end, for each lane; `is_told` where the claim's own processes differ."""

    name: str
    values: tuple[str, ...]
    is_told: bool


def footer_rows(run: Run) -> tuple[FooterRow, ...]:
    """Give the fields that the claim reads and that say something of processes."""
    last = next((each.cells for each in reversed(run.moments) if each.cells), ())
    rows: dict[str, list[tuple[Place, Cell]]] = {}
    for place, cell in zip(run.places, last, strict=bool(last)):
        if place.is_read and place.row == place.field:
            rows.setdefault(place.row, []).append((place, cell))
    return tuple(_rows(run, rows))


def _rows(run: Run, rows: dict[str, list[tuple[Place, Cell]]]) -> Iterator[FooterRow]:
    names = [each.name for each in run.lanes]
    for name, cells in rows.items():
        (place, cell), *_ = cells
        if place.sort:
            known = {place.column: format_cell(place, cell) for place, cell in cells}
            values = tuple(known.get(each, "") for each in names)
        elif isinstance(cell, tuple) and cell and {*cell} <= {*names}:
            values = tuple(
                "" if not each.sort else "yes" if each.name in cell else "no" for each in run.lanes
            )
        else:
            continue
        compared = {value for lane, value in zip(run.lanes, values, strict=True) if lane.alias}
        if any(values):
            yield FooterRow(name, values, len(compared) > 1)


def format_cell(place: Place, cell: Cell) -> str:
    """Give a cell on one line."""
    if isinstance(cell, str):
        return cell
    return f"{place.empty[0]}{', '.join(cell)}{place.empty[1]}"
