"""JSON report for `mc conform`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.report.json_diagnostics import json_line
from modelcheck.report.json_report import SCHEMA

if TYPE_CHECKING:
    from modelcheck.report.json_values import Json
    from modelcheck.report.results.conformance import Conformance
    from modelcheck.report.results.divergence import Blocked, Divergence


def conformance_json(result: Conformance) -> str:
    """Return the report as one line of JSON; only `seconds` is nondeterministic."""
    split: Json = {"by": result.split, "keys": result.keys, "key": result.key}
    return json_line(
        {
            "schema": SCHEMA,
            "conform": result.log,
            "spec": result.spec,
            "files": list(result.files),
            "verdict": result.verdict.value,
            "reason": result.reason_code,
            "detail": result.reason,
            "exit_code": result.exit_code,
            "events": result.events,
            "explained": result.explained,
            "open_calls": result.open_calls,
            "divergence": _divergence_json(result.divergence),
            "order": result.order,
            "sizes": dict(result.sizes + result.kept),
            "spec_sizes": dict(result.spec_sizes),
            "parameters": dict(result.parameters),
            "false_assumptions": list(result.false_assumptions),
            "split": None if result.split is None else split,
            "skipped": {each.kind: each.count for each in result.skipped},
            "ignored": dict(result.ignored),
            "unchecked": dict(result.unchecked),
            "hidden": dict(result.hidden),
            "unseen": list(result.unseen),
            "claims": _claims_json(result),
            "visited": result.visited,
            "seconds": {"total": round(result.seconds, 3)},
        }
    )


def _divergence_json(divergence: Divergence | None) -> Json:
    if divergence is None:
        return None
    return {
        "blamed": _blocked_json(divergence.blamed),
        "allowed": list(divergence.allowed),
        "waiting": [_blocked_json(each) for each in divergence.waiting],
        "hints": list(divergence.hints),
    }


def _blocked_json(event: Blocked) -> Json:
    return {
        "path": event.path,
        "line": event.line,
        "return_line": event.return_line,
        "event": event.event,
        "step": event.step or None,
        "cause": event.cause.value,
        "because": "\n".join(event.because),
        "spec_location": event.spec_location,
        "location": event.location,
        "logged": event.logged,
        "expected": event.expected,
    }


def _claims_json(result: Conformance) -> Json:
    if result.claims is None:
        return None
    return {
        "holding": list(result.claims.holding),
        "too_costly": list(result.claims.too_costly),
        "not_safety": list(result.claims.not_safety),
        "unselected": list(result.claims.unselected),
        "violated": [
            {
                "name": each.name,
                "step": each.step,
                "path": each.path,
                "line": each.line,
                "message": each.message,
            }
            for each in result.broken_claims
        ],
    }
