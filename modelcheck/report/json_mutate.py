"""JSON report for `mc mutate`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.report.json_diagnostics import json_line
from modelcheck.report.json_report import SCHEMA, trace_json
from modelcheck.report.no_verdict import no_verdict_object
from modelcheck.report.results.mutants import MutantStatus
from modelcheck.source.edits import diff_lines

if TYPE_CHECKING:
    from modelcheck.report.json_values import Json
    from modelcheck.report.no_verdict import NoVerdict
    from modelcheck.report.results.mutants import Mutant, MutationResult


def mutants_json(result: MutationResult) -> str:
    """Return the report as one line of JSON; only `seconds` is nondeterministic."""
    report: dict[str, Json] = {
        "schema": SCHEMA,
        "mutate": result.spec,
        "exit_code": result.exit_code,
        "score": result.score,
        "floor": result.floor,
        "counts": {each.value: len(result.with_status(each)) for each in MutantStatus},
        "mutants": [_mutant_json(result, each) for each in result.mutants],
        "seconds": {"total": round(result.seconds, 3)},
    }
    return json_line(report)


def no_verdict_mutants_json(no_verdict: NoVerdict) -> str:
    """Return the JSON line for a spec whose mutants were not checked."""
    return json_line({**no_verdict_object(no_verdict, "mutate"), "mutants": []})


def _mutant_json(result: MutationResult, mutant: Mutant) -> Json:
    change, trace = mutant.change, mutant.trace
    before, after = diff_lines(result.source, change.span, change.text)
    return {
        "change": change.kind.value,
        "path": change.span.path,
        "line": change.span.line,
        "column": change.span.column,
        "before": "\n".join(before),
        "after": "\n".join(after),
        "fate": mutant.status.value,
        "by": list(mutant.killed_by),
        "lacks": mutant.lacks_trace,
        "trace": None if trace is None else trace_json(trace, result.module),
    }
