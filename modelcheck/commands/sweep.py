"""Implementation of `mc sweep`: check a spec at every point of a parameter grid."""

from __future__ import annotations

import re
import time
from collections.abc import Iterator
from contextlib import closing
from dataclasses import replace
from functools import partial
from itertools import product
from math import prod
from typing import Final

from modelcheck.commands.check.command import check
from modelcheck.engines.native.search.interface import NONDETERMINISTIC_STOPS
from modelcheck.limits import ProgressObserver
from modelcheck.loader.parameter_overrides import index_overrides
from modelcheck.loader.syntax.parser import read_source
from modelcheck.manifests.parameters import RawParameters
from modelcheck.report.notes import cross_check_notes, slowdown_notes
from modelcheck.results.outcome import Outcome, OverallVerdict
from modelcheck.results.sweep import Axis, CellVerdict, Point, Sweep, SweepCell
from modelcheck.results.verdict import Reason
from modelcheck.runner.engine_selection import preload_engines
from modelcheck.runner.errors import InvalidSweepRange, NothingToSweep, TooManyCells
from modelcheck.runner.exit_status import worst_exit_code
from modelcheck.runner.isolation import stream_outcomes
from modelcheck.runner.request import CheckRequest
from modelcheck.runner.spec_loading import RejectedSpec, resolve_single_target
from modelcheck.source.diagnostic import ConfigError, Diagnostic
from modelcheck.source.exit_codes import ExitCode

MAX_CELLS: Final = 1000
"""A larger table would be unreadable."""

_RANGE = re.compile(r"(-?\d{1,18})\s*\.\.\s*(-?\d{1,18})")


def sweep(request: CheckRequest, observer: ProgressObserver | None = None) -> Sweep:
    """Check the spec exhaustively in every cell, even where an assumption is false.

    The limits apply to each cell. An error in one cell does not affect the others, and Ctrl-C keeps
    the finished cells. The exit code reflects violations in cells that satisfy all assumptions, and
    inconclusive or rejected cells. Covers do not count, since some cells may allow no faults.
    Raises: `ConfigError` for an invalid grid (MC117, MC327 to MC329), a folder, or an unreadable
    file (MC101).
    """
    path = resolve_single_target(request.spec).path
    read_source(path, str(path))  # report an unreadable file once, not per cell
    axes, fixed = parse_grid(request.parameters)
    preload_engines()
    start = time.perf_counter()
    cells = tuple(_check_cells(request, axes, fixed, observer))
    code = worst_exit_code(map(_cell_exit_code, cells))
    return Sweep(request.spec, axes, fixed, cells, time.perf_counter() - start, code)


def parse_grid(parameters: RawParameters) -> tuple[tuple[Axis, ...], RawParameters]:
    """Like `split_ranges`, but raise `ConfigError` (MC329) if there is no range."""
    axes, fixed = split_ranges(parameters)
    if not axes:
        raise ConfigError(NothingToSweep())
    return axes, fixed


def split_ranges(parameters: RawParameters) -> tuple[tuple[Axis, ...], RawParameters]:
    """Split `parameters` into the axes (`NAME=FROM..TO`) and the fixed values.

    Raises: `ConfigError` for an invalid range (MC327), too many cells (MC328) or a repeated
    parameter (MC117).
    """
    diagnostics: list[Diagnostic] = []
    axes: list[Axis] = []
    fixed: list[tuple[str, str]] = []
    for name, text in index_overrides(parameters).items():
        match = _RANGE.fullmatch(text)
        bounds = [bound.strip().lower() for bound in text.split("..")]
        if bounds == ["false", "true"]:
            axes.append(Axis(name, (False, True)))
        elif len(bounds) > 1 and not {"false", "true"}.isdisjoint(bounds):
            problem = "is not the range of a bool"
            diagnostics.append(InvalidSweepRange(name, text, problem, "false..true"))
        elif match is not None and int(match[1]) <= int(match[2]):
            axes.append(Axis(name, range(int(match[1]), int(match[2]) + 1)))
        elif match is not None:
            problem = f"is backward: it has no value, since {match[1]} is above {match[2]}"
            diagnostics.append(InvalidSweepRange(name, text, problem, f"{match[2]}..{match[1]}"))
        elif ".." in text:
            diagnostics.append(InvalidSweepRange(name, text, "is not a range of integers", "3..7"))
        else:
            fixed.append((name, text))
    if diagnostics:
        raise ConfigError(*diagnostics)
    count = prod(len(axis.values) for axis in axes)
    if count > MAX_CELLS:
        raise ConfigError(TooManyCells(f"{count:,}", f"{MAX_CELLS:,}"))
    return tuple(axes), tuple(fixed)


def _check_cells(
    request: CheckRequest,
    axes: tuple[Axis, ...],
    fixed: RawParameters,
    observer: ProgressObserver | None,
) -> Iterator[SweepCell]:
    interrupted = False
    for values in product(*(axis.values for axis in axes)):
        point = tuple((axis.name, value) for axis, value in zip(axes, values, strict=True))
        if interrupted:
            yield _interrupted_cell(point)
            continue
        try:
            cell = _check_cell(request, point, fixed, observer)
        except KeyboardInterrupt:
            cell = _interrupted_cell(point)
        interrupted = cell.reason == Reason.INTERRUPTED.value
        yield cell


def _check_cell(
    request: CheckRequest, point: Point, fixed: RawParameters, observer: ProgressObserver | None
) -> SweepCell:
    parameters = (*((name, str(value)) for name, value in point), *fixed)
    # A cell lists all of its violated claims, not only the first.
    flags = replace(request.flags, keep_going=True)
    work = partial(check, replace(request, parameters=parameters, flags=flags, regardless=True))
    with closing(stream_outcomes(request.spec, work, (), observer)) as results:
        outcome = next(results)
    if isinstance(outcome, RejectedSpec):
        diagnostics = outcome.error.diagnostics
        reason = diagnostics[0].message
        return SweepCell(
            point, CellVerdict.REFUSED, outcome.exit_code, reason=reason, findings=diagnostics
        )
    return _cell_from_outcome(point, outcome)


def _cell_from_outcome(point: Point, outcome: Outcome) -> SweepCell:
    result = outcome.result
    speed_notes = () if outcome.not_compiled else slowdown_notes(outcome)
    cut_note = result.note if result.stopped in NONDETERMINISTIC_STOPS else None
    return SweepCell(
        point,
        CellVerdict[outcome.verdict.name],
        outcome.exit_code,
        violated=tuple(
            (name, verdict.trace.depth if verdict.loop is None else None)
            for name, verdict in result.violated.items()
        ),
        unreached=tuple(
            cover.name
            for cover in result.covers
            if cover.witness is None and result.is_exhaustive_within_constraints
        ),
        outside=tuple(assumption.name for assumption in result.assumptions if not assumption.holds),
        reason=outcome.reason if outcome.verdict is OverallVerdict.INCONCLUSIVE else None,
        figures=result.statistics,
        seconds=outcome.seconds.total,
        note=cut_note or next(iter([*cross_check_notes(result), *speed_notes]), None),
    )


def _interrupted_cell(point: Point) -> SweepCell:
    reason = Reason.INTERRUPTED.value
    return SweepCell(point, CellVerdict.INCONCLUSIVE, ExitCode.INCONCLUSIVE, reason=reason)


def _cell_exit_code(cell: SweepCell) -> int:
    """Return the cell's contribution to the exit code of the sweep."""
    if cell.holds or (cell.outside and cell.kind is CellVerdict.VIOLATED):
        return ExitCode.HOLDS
    return cell.exit_code
