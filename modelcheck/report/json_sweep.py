"""JSON report for `mc sweep`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.report.json_diagnostics import diagnostic_json, json_line
from modelcheck.report.json_report import SCHEMA
from modelcheck.report.no_verdict import NoVerdict, NoVerdictReason, no_verdict_object
from modelcheck.report.results.sweep import CellVerdict

if TYPE_CHECKING:
    from modelcheck.report.json_values import Json
    from modelcheck.report.results.sweep import Cell, Sweep


def sweep_json(sweep: Sweep) -> str:
    """Give the sweep as one line of JSON; only `seconds` differs between runs."""
    report: dict[str, Json] = {
        "schema": SCHEMA,
        "sweep": sweep.spec,
        "axes": [{"name": axis.name, "values": list(axis.values)} for axis in sweep.axes],
        "parameters": dict(sweep.fixed),
        "exit_code": sweep.exit_code,
        "tight": not sweep.astray and not sweep.undecided if sweep.has_bound else None,
        "cells": [_cell(cell) for cell in sweep.cells],
        "seconds": {"total": round(sweep.seconds, 3)},
    }
    if all(cell.kind is CellVerdict.REFUSED for cell in sweep.cells):
        findings = tuple(dict.fromkeys(each for cell in sweep.cells for each in cell.findings))
        refused = NoVerdict(sweep.spec, NoVerdictReason.REFUSED, sweep.exit_code, findings)
        report |= no_verdict_object(refused, "sweep")
    return json_line(report)


def no_verdict_sweep_json(found: NoVerdict) -> str:
    """Give the line of JSON of a sweep without a verdict: it has no cell."""
    return json_line({**no_verdict_object(found, "sweep"), "cells": []})


def _cell(cell: Cell) -> Json:
    figures = cell.figures
    return {
        "at": dict(cell.point),
        "verdict": cell.kind.value,
        "reason": cell.reason,
        "exit_code": cell.exit_code,
        "violated": dict(cell.violated),
        "unreached": list(cell.unreached),
        "outside": list(cell.outside),
        "distinct": None if figures is None else figures.distinct,
        "generated": None if figures is None else figures.generated,
        "depth": None if figures is None else figures.depth,
        "findings": [diagnostic_json(each) for each in cell.findings],
        "seconds": {"total": round(cell.seconds, 3)},
    }
