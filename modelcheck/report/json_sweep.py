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
    """Return the report as one line of JSON; only `seconds` is nondeterministic."""
    report: dict[str, Json] = {
        "schema": SCHEMA,
        "sweep": sweep.spec,
        "axes": [{"name": axis.name, "values": list(axis.values)} for axis in sweep.axes],
        "parameters": dict(sweep.fixed),
        "exit_code": sweep.exit_code,
        "tight": not sweep.unexpected_cells and not sweep.undecided
        if sweep.crosses_assumption
        else None,
        "cells": [_cell_json(cell) for cell in sweep.cells],
        "seconds": {"total": round(sweep.seconds, 3)},
    }
    if all(cell.kind is CellVerdict.REFUSED for cell in sweep.cells):
        findings = tuple(dict.fromkeys(each for cell in sweep.cells for each in cell.findings))
        refused = NoVerdict(sweep.spec, NoVerdictReason.REFUSED, sweep.exit_code, findings)
        report |= no_verdict_object(refused, "sweep")
    return json_line(report)


def no_verdict_sweep_json(no_verdict: NoVerdict) -> str:
    """Return the JSON line for a sweep without a verdict, which has no cells."""
    return json_line({**no_verdict_object(no_verdict, "sweep"), "cells": []})


def _cell_json(cell: Cell) -> Json:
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
        "findings": [diagnostic_json(each) for each in cell.findings],
        "seconds": {"total": round(cell.seconds, 3)},
    }
