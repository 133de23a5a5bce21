"""Text and JSON reports of `mc sweep`: a grid of verdicts and a row per cell."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import groupby
from typing import assert_never

from modelcheck.report.json_diagnostics import diagnostic_json, json_line
from modelcheck.report.json_report import SCHEMA
from modelcheck.report.json_values import Json
from modelcheck.report.no_verdict import NoVerdict, NoVerdictReason, no_verdict_object
from modelcheck.report.terminal import RenderOptions, Style, table_lines, wrap_words
from modelcheck.results.sweep import CellVerdict, Point, Sweep, SweepCell


def sweep_text(sweep: Sweep, options: RenderOptions) -> str:
    """Return the verdict grids, their legend, and a table of statistics per cell."""
    blocks = _render_grids(sweep, options)
    legend = [
        line
        for text in legend_lines(sweep)
        for line in wrap_words(text, min(options.width, 80), " ", "   ", splits_strings=False)
    ]
    rows = [_statistics_row(cell, options) for cell in sweep.cells]
    names = [axis.name for axis in sweep.axes]
    table = _render_table(
        [[*names, "verdict", "states", "depth", "time", ""], *rows],
        [*("right" for _ in names), "left", "right", "right", "right", "left"],
    )
    return "\n\n".join([*blocks, *(["\n".join(legend)] if legend else []), table])


def sweep_summary(sweep: Sweep) -> str:
    """Return what `--quiet` prints: only the legend."""
    return "\n".join(legend_lines(sweep))


def legend_lines(sweep: Sweep) -> list[str]:
    """Return the legend of the grid's symbols, and whether the assumption is tight."""
    lines: list[str] = []
    names = dict.fromkeys(name for cell in sweep.cells for name in cell.outside)
    if names:
        lines.append(f"* outside of the assumption {', '.join(names)}, and checked all the same")
    if any(cell.unreached for cell in sweep.cells):
        lines.append("- a cover is not reached: the claims may be vacuous")
    refused = [cell for cell in sweep.undecided if cell.kind is CellVerdict.REFUSED]
    if refused:
        points = ", ".join(point_text(cell.point) for cell in refused)
        lines.append(f"refused, so that nothing was checked: {points}")
    raising = [cell for cell in sweep.undecided if cell.has_only_evaluation_error]
    if raising:
        points = ", ".join(point_text(cell.point) for cell in raising)
        lines.append(f"evaluation: a run ends in an error, which is not a verdict there: {points}")
    if len(sweep.undecided) > len(refused) + len(raising):
        lines.append(f".. not decided: {_inconclusive_reasons_text(sweep)}")
    if sweep.crosses_assumption:
        lines.append(_tightness_text(sweep))
    return lines


def _tightness_text(sweep: Sweep) -> str:
    if sweep.unexpected_cells:
        exceptions = "; ".join(
            f"{point_text(cell.point)} {_describe_unexpected_cell(cell)}"
            for cell in sweep.unexpected_cells
        )
        return f"The claims do not fail exactly there: {exceptions}."
    if sweep.undecided:
        return "Tight as far as cells are decided: the claims fail exactly there."
    return "Tight: the claims fail exactly there."


def _describe_unexpected_cell(cell: SweepCell) -> str:
    if not cell.outside:
        failure = "ends in an error" if cell.has_only_evaluation_error else "is violated"
        return f"{failure} inside of it"
    return f"{cell.kind.value}, perhaps vacuously" if cell.unreached else cell.kind.value


def point_text(point: Point) -> str:
    """Format a point as command-line parameters: `N=3 F=1`."""
    return " ".join(f"{name}={value}" for name, value in point)


def grid_rows(sweep: Sweep) -> Iterator[tuple[Point, dict[Point, list[SweepCell]]]]:
    """Yield a grid over the first two axes for each point of the other axes.

    A grid has the cells along the first axis, by their point on the second.
    """
    across, *others = sweep.axes
    downs = [((others[0].name, value),) for value in others[0].values] if others else [()]
    ordered = sorted(sweep.cells, key=lambda cell: cell.point[2:])
    for rest, group in groupby(ordered, lambda cell: cell.point[2:]):
        cells = {cell.point[:2]: cell for cell in group}
        yield (
            rest,
            {down: [cells[(across.name, n), *down] for n in across.values] for down in downs},
        )


def _render_grids(sweep: Sweep, options: RenderOptions) -> Iterator[str]:
    across, *others = sweep.axes
    corner = f"{others[0].name} \\ {across.name}" if others else across.name
    for rest, grid in grid_rows(sweep):
        rows = [[corner, *map(str, across.values)]]
        for down, cells in grid.items():
            texts = (_cell_verdict_text(cell, options) for cell in cells)
            rows.append([str(down[0][1]) if down else "", *texts])
        table = _render_table(rows, ["right", *("left" for _ in across.values)])
        yield f"{point_text(rest)}\n{table}" if rest else table


def _render_table(rows: list[list[str]], alignments: list[str]) -> str:
    return "\n".join(f" {line}".rstrip() for line in table_lines(rows, alignments))


def _cell_verdict_text(cell: SweepCell, options: RenderOptions) -> str:
    marks = f"{' *' if cell.outside else ''}{' -' if cell.unreached else ''}"
    match cell.kind:
        case CellVerdict.HOLDS | CellVerdict.WITHIN:
            return options.paint(f"{cell.kind.value}{marks}", Style.GOOD)
        case CellVerdict.VIOLATED:
            claims = "\n".join(
                f"{name} {'forever' if steps is None else steps}" for name, steps in cell.violated
            )
            return options.paint(f"{claims}{marks}", Style.QUIET if cell.outside else Style.BAD)
        case CellVerdict.INCONCLUSIVE:
            return options.paint(f"..{' *' if cell.outside else ''}", Style.OPEN)
        case CellVerdict.REFUSED:
            return options.paint("refused", Style.BAD)
        case _:
            assert_never(cell.kind)


def _statistics_row(cell: SweepCell, options: RenderOptions) -> list[str]:
    statistics = cell.figures
    counts = ("", "") if statistics is None else (f"{statistics.distinct:,}", f"{statistics.depth}")
    time = f"{cell.seconds:.2f} s" if cell.seconds else ""
    values = [str(value) for _, value in cell.point]
    return [*values, _cell_verdict_text(cell, options), *counts, time, _cell_note(cell)]


def _cell_note(cell: SweepCell) -> str:
    if cell.kind is CellVerdict.INCONCLUSIVE:
        return cell.reason or ""
    return f"unreached: {', '.join(cell.unreached)}" if cell.unreached else ""


def _inconclusive_reasons_text(sweep: Sweep) -> str:
    by_reason: dict[str, list[str]] = {}
    for cell in sweep.undecided:
        if cell.kind is CellVerdict.INCONCLUSIVE:
            by_reason.setdefault(cell.reason or "", []).append(point_text(cell.point))
    return "; ".join(f"{reason} in {', '.join(points)}" for reason, points in by_reason.items())


def sweep_json(sweep: Sweep) -> str:
    """Return the report as one line of JSON; only `seconds` is nondeterministic."""
    is_tight = not sweep.unexpected_cells and not sweep.undecided
    report: dict[str, Json] = {
        "schema": SCHEMA,
        "sweep": sweep.spec,
        "axes": [{"name": axis.name, "values": list(axis.values)} for axis in sweep.axes],
        "parameters": dict(sweep.fixed),
        "exit_code": sweep.exit_code,
        "tight": is_tight if sweep.crosses_assumption else None,
        "cells": [_cell_json(cell) for cell in sweep.cells],
        "seconds": {"total": round(sweep.seconds, 3)},
    }
    if all(cell.kind is CellVerdict.REFUSED for cell in sweep.cells):
        findings = tuple(
            dict.fromkeys(diagnostic for cell in sweep.cells for diagnostic in cell.findings)
        )
        refused = NoVerdict(sweep.spec, NoVerdictReason.REFUSED, sweep.exit_code, findings)
        report |= no_verdict_object(refused, "sweep")
    return json_line(report)


def no_verdict_sweep_json(no_verdict: NoVerdict) -> str:
    """Return the JSON line for a sweep without a verdict, which has no cells."""
    return json_line({**no_verdict_object(no_verdict, "sweep"), "cells": []})


def _cell_json(cell: SweepCell) -> Json:
    statistics = cell.figures
    return {
        "at": dict(cell.point),
        "verdict": cell.kind.value,
        "reason": cell.reason,
        "exit_code": cell.exit_code,
        "violated": dict(cell.violated),
        "unreached": list(cell.unreached),
        "outside": list(cell.outside),
        "distinct": None if statistics is None else statistics.distinct,
        "generated": None if statistics is None else statistics.generated,
        "depth": None if statistics is None else statistics.depth,
        "findings": [diagnostic_json(diagnostic) for diagnostic in cell.findings],
        "seconds": {"total": round(cell.seconds, 3)},
    }
