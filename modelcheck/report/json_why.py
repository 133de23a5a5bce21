"""JSON report for `mc why`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.report.json_diagnostics import json_line
from modelcheck.report.json_report import SCHEMA, _binding_json, explanation_json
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
        "property": analysis.minimised.name,
        "kind": analysis.minimised.kind.value,
        "exit_code": exit_code,
        "complete": analysis.is_complete,
        "steps": analysis.original_length,
        "needed": [
            {"step": each.number, "missed": each.first_disabled}
            for each in analysis.necessary_steps
        ],
        "lost": None
        if analysis.point_of_no_return is None
        else _point_of_no_return_json(analysis.point_of_no_return),
        "never_taken": [
            {
                "action": each.action,
                "arguments": _binding_json(each.arguments),
                "possible": each.enabled_after,
                "impossible": each.disabled_after,
            }
            for each in analysis.starved
        ],
    }
    return json_line(report | explanation_json(analysis.minimised))


def _point_of_no_return_json(point: PointOfNoReturn) -> Json:
    alternatives: list[Json] = [
        [_action_call_json(step) for step in steps] for steps in point.alternatives
    ]
    return {"step": point.number, "first": point.is_first, "instead": alternatives}


def _action_call_json(step: Step) -> Json:
    return {
        "action": step.action,
        "arguments": _binding_json(step.arguments),
        "choices": [encode(each) for each in step.choices],
    }
