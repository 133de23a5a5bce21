"""JSON report for `mc classify`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.report.classification.textbook_names import textbook_name
from modelcheck.report.json_diagnostics import diagnostic_json, json_line
from modelcheck.report.json_report import SCHEMA
from modelcheck.report.no_verdict import no_verdict_object

if TYPE_CHECKING:
    from modelcheck.report.classification.result import (
        Classification,
        Counterexample,
        GuaranteeResult,
        Row,
        Unclassified,
    )
    from modelcheck.report.json_values import Json
    from modelcheck.report.no_verdict import NoVerdict


def classification_json(result: Classification) -> str:
    """Return the report as one line of JSON; only `seconds` is nondeterministic."""
    return json_line(
        {
            "schema": SCHEMA,
            "classify": list(result.specs),
            "exit_code": result.exit_code,
            "histories": [_row_json(each) for each in result.rows],
            "unclassified": [_unclassified_json(each) for each in result.unclassified],
            "interrupted": result.is_interrupted,
            "seconds": {"total": round(result.seconds, 3)},
        }
    )


def no_verdict_classification_json(no_verdict: NoVerdict) -> str:
    """Return the JSON line for a command without a verdict, which has no histories."""
    specs: list[Json] = [] if no_verdict.subject is None else [no_verdict.subject]
    return json_line(
        {**no_verdict_object(no_verdict, "classify"), "classify": specs, "histories": []}
    )


def _row_json(row: Row) -> Json:
    return {
        "spec": row.spec,
        "at": dict(row.point),
        "history": row.history,
        "kind": row.kind,
        "name": textbook_name(row),
        "exit_code": row.exit_code,
        "guarantees": {each.name: _guarantee_json(each) for each in row.guarantees},
        "outside": list(row.outside),
        "within": list(row.within),
        "error": _counterexample_json(row.error),
        "notes": list(row.notes),
        "distinct": row.statistics.distinct,
        "depth": row.statistics.depth,
    }


def _guarantee_json(guarantee: GuaranteeResult) -> Json:
    return {
        "verdict": guarantee.verdict.value,
        "trivial": guarantee.is_trivial,
        "reason": guarantee.reason,
        "counterexample": _counterexample_json(guarantee.counterexample),
    }


def _counterexample_json(counterexample: Counterexample | None) -> Json:
    if counterexample is None:
        return None
    return {
        "length": counterexample.length,
        "shortest": counterexample.is_shortest,
        "loop": counterexample.loop,
        "explanation": counterexample.explanation,
        "missing_fairness": dict(counterexample.missing_fairness),
        "command": counterexample.command,
    }


def _unclassified_json(model: Unclassified) -> Json:
    return {
        "spec": model.spec,
        "at": dict(model.point),
        "exit_code": model.exit_code,
        "findings": [diagnostic_json(each) for each in model.diagnostics],
    }
