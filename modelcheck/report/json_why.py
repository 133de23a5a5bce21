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


def why_json(spec: str, explained: TraceAnalysis, exit_code: int) -> str:
    """Give what is known of a run of `spec` as one line of JSON."""
    report: dict[str, Json] = {
        "schema": SCHEMA,
        "why": spec,
        "property": explained.found.name,
        "kind": explained.found.kind.value,
        "exit_code": exit_code,
        "complete": explained.is_complete,
        "steps": explained.whole,
        "needed": [{"step": each.number, "missed": each.missed} for each in explained.kept],
        "lost": None if explained.lost is None else _point_of_no_return(explained.lost),
        "never_taken": [
            {
                "action": each.action,
                "arguments": _binding(each.arguments),
                "possible": each.possible,
                "impossible": each.impossible,
            }
            for each in explained.idle
        ],
    }
    return json_line(report)


def _point_of_no_return(lost: PointOfNoReturn) -> Json:
    ways: list[Json] = [[_call(step) for step in way] for way in lost.instead]
    return {"step": lost.number, "first": lost.is_first, "instead": ways}


def _call(step: Step) -> Json:
    return {
        "action": step.action,
        "arguments": _binding(step.arguments),
        "choices": [encode(each) for each in step.choices],
    }
