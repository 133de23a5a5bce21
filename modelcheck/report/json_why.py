"""JSON report for `mc why`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.report.json_diagnostics import json_line
from modelcheck.report.json_report import SCHEMA, _binding
from modelcheck.report.json_values import encode

if TYPE_CHECKING:
    from modelcheck.report.json_values import Json
    from modelcheck.semantics.results.trace_analysis import PointOfNoReturn, TraceAnalysis
    from modelcheck.semantics.trace import Step


def why_json(spec: str, analysis: TraceAnalysis, exit_code: int) -> str:
    """Return the analysis of a trace of `spec` as one line of JSON."""
    report: dict[str, Json] = {
        "schema": SCHEMA,
        "why": spec,
        "property": analysis.found.name,
        "kind": analysis.found.kind.value,
        "exit_code": exit_code,
        "complete": analysis.is_complete,
        "steps": analysis.whole,
        "needed": [{"step": each.number, "missed": each.missed} for each in analysis.kept],
        "lost": None if analysis.lost is None else _point_of_no_return(analysis.lost),
        "never_taken": [
            {
                "action": each.action,
                "arguments": _binding(each.arguments),
                "possible": each.possible,
                "impossible": each.impossible,
            }
            for each in analysis.idle
        ],
    }
    return json_line(report)


def _point_of_no_return(point: PointOfNoReturn) -> Json:
    alternatives: list[Json] = [[_call(step) for step in steps] for steps in point.instead]
    return {"step": point.number, "first": point.is_first, "instead": alternatives}


def _call(step: Step) -> Json:
    return {
        "action": step.action,
        "arguments": _binding(step.arguments),
        "choices": [encode(each) for each in step.choices],
    }
