"""Implementation of `mc sweep`: check a spec at every point of a parameter grid."""

from __future__ import annotations

import re
import time
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass
from functools import partial
from itertools import product
from math import prod
from typing import TYPE_CHECKING, Final

from modelcheck.commands.check import check
from modelcheck.commands.common.engine_options import DEFAULT_ENGINE_OPTIONS, EngineOptions
from modelcheck.commands.common.engines import preload_engines
from modelcheck.commands.common.errors import BadRange, NothingToSweep, TooManyCells
from modelcheck.commands.common.exit_status import worst_exit_code
from modelcheck.commands.common.isolation import stream_isolated
from modelcheck.commands.common.loader import one_target
from modelcheck.commands.common.rejected_spec import RejectedSpec
from modelcheck.commands.common.request import CheckRequest
from modelcheck.frontend.loader.parameter_overrides import index_overrides
from modelcheck.frontend.syntax.parser import read_source
from modelcheck.manifests.parameters import RawParameters
from modelcheck.report.results.outcome import OverallVerdict
from modelcheck.report.results.sweep import Axis, Cell, CellVerdict, Point, Sweep
from modelcheck.semantics.results.verdict import NO_LIMITS, Limits, Reason, Violated
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.exit_codes import ExitCode

if TYPE_CHECKING:
    from modelcheck.explicit.limits import Observer
    from modelcheck.report.results.outcome import Outcome
    from modelcheck.source.diagnostic import Diagnostic

MAX_CELLS: Final = 1000
"""More of them nobody reads."""

_RANGE = re.compile(r"(-?\d{1,18})\s*\.\.\s*(-?\d{1,18})")

_KINDS = {
    OverallVerdict.HOLDS: CellVerdict.HOLDS,
    OverallVerdict.WITHIN: CellVerdict.WITHIN,
    OverallVerdict.VIOLATED: CellVerdict.VIOLATED,
    OverallVerdict.INCONCLUSIVE: CellVerdict.INCONCLUSIVE,
}


@dataclass(frozen=True)
class SweepRequest:
    """What `mc sweep` is asked for: the limits are those of each cell."""

    spec: str
    given: RawParameters
    limits: Limits = NO_LIMITS
    means: EngineOptions = DEFAULT_ENGINE_OPTIONS


def sweep(request: SweepRequest, observer: Observer | None = None) -> Sweep:
    """Check the spec in every cell, to the end, under false assumptions too.

    What is wrong with one cell spoils no other; Ctrl-C keeps those that are done.
    The exit code is that of the claims in the cells inside of all assumptions, and of what could
    not be decided or was refused; covers do not count, since a fault model may lack its faults.
    Raises: `ConfigError` for ranges that make no grid (MC117, MC327 to MC329), for a folder, and
    for a file that cannot be read (MC101).
    """
    path = one_target(request.spec).path
    read_source(path, str(path))  # what is wrong with it, no cell is needed to tell
    axes, fixed = parse_grid(request.given)
    preload_engines()
    start = time.perf_counter()
    cells = tuple(_cells(request, axes, fixed, observer))
    code = worst_exit_code(map(_cell_exit_code, cells))
    return Sweep(request.spec, axes, fixed, cells, time.perf_counter() - start, code)


def parse_grid(given: RawParameters) -> tuple[tuple[Axis, ...], RawParameters]:
    """Give the axes, `NAME=FROM..TO` each, and the other parameters.

    Raises: `ConfigError` for what is not a range (MC327), too many cells (MC328), no range at all
    (MC329), and a parameter that is given twice (MC117).
    """
    findings: list[Diagnostic] = []
    axes: list[Axis] = []
    fixed: list[tuple[str, str]] = []
    for name, text in index_overrides(given).items():
        found = _RANGE.fullmatch(text)
        if found is not None and int(found[1]) <= int(found[2]):
            axes.append(Axis(name, range(int(found[1]), int(found[2]) + 1)))
        elif found is not None:
            why = f"is backward: it has no value, since {found[1]} is above {found[2]}"
            findings.append(BadRange(name, text, why, f"{found[2]}..{found[1]}"))
        elif ".." in text:
            findings.append(BadRange(name, text, "is not a range of integers", "3..7"))
        else:
            fixed.append((name, text))
    if findings:
        raise ConfigError(*findings)
    if not axes:
        raise ConfigError(NothingToSweep())
    count = prod(len(axis.values) for axis in axes)
    if count > MAX_CELLS:
        raise ConfigError(TooManyCells(f"{count:,}", f"{MAX_CELLS:,}"))
    return tuple(axes), tuple(fixed)


def _cells(
    request: SweepRequest, axes: tuple[Axis, ...], fixed: RawParameters, observer: Observer | None
) -> Iterator[Cell]:
    interrupted = False
    for values in product(*(axis.values for axis in axes)):
        point = tuple((axis.name, value) for axis, value in zip(axes, values, strict=True))
        if interrupted:
            yield _interrupted_cell(point)
            continue
        try:
            cell = _cell(request, point, fixed, observer)
        except KeyboardInterrupt:
            cell = _interrupted_cell(point)
        interrupted = cell.reason == Reason.INTERRUPTED.value
        yield cell


def _cell(
    request: SweepRequest, point: Point, fixed: RawParameters, observer: Observer | None
) -> Cell:
    given = (*((name, str(value)) for name, value in point), *fixed)
    asked = CheckRequest(
        request.spec,
        given,
        request.limits,
        keep_going=True,
        means=request.means,
        regardless=True,
    )
    with closing(stream_isolated(request.spec, partial(check, asked), observer)) as results:
        found = next(results)
    if isinstance(found, RejectedSpec):
        findings = found.error.diagnostics
        reason = findings[0].message
        return Cell(point, CellVerdict.REFUSED, found.exit_code, reason=reason, findings=findings)
    return _cell_from_outcome(point, found)


def _cell_from_outcome(point: Point, found: Outcome) -> Cell:
    result = found.result
    return Cell(
        point,
        _KINDS[found.verdict],
        found.exit_code,
        violated=tuple(
            (each.name, each.verdict.trace.depth if each.verdict.loop is None else None)
            for each in result.properties
            if isinstance(each.verdict, Violated)
        ),
        unreached=tuple(
            each.name for each in result.covers if each.witness is None and result.is_answered
        ),
        outside=tuple(each.name for each in result.assumptions if not each.holds),
        reason=found.reason if found.verdict is OverallVerdict.INCONCLUSIVE else None,
        figures=result.figures,
        seconds=found.seconds.total,
    )


def _interrupted_cell(point: Point) -> Cell:
    reason = Reason.INTERRUPTED.value
    return Cell(point, CellVerdict.INCONCLUSIVE, ExitCode.INCONCLUSIVE, reason=reason)


def _cell_exit_code(cell: Cell) -> int:
    """Give the exit code that a cell counts for."""
    if cell.holds or (cell.outside and cell.kind is CellVerdict.VIOLATED):
        return ExitCode.HOLDS
    return cell.exit_code
