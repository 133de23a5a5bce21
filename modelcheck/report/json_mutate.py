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


def mutants_json(mutated: MutationResult) -> str:
    """Give the mutants as one line of JSON; only `seconds` differs between runs."""
    report: dict[str, Json] = {
        "schema": SCHEMA,
        "mutate": mutated.spec,
        "exit_code": mutated.exit_code,
        "score": mutated.score,
        "floor": mutated.floor,
        "counts": {each.value: len(mutated.having(each)) for each in MutantStatus},
        "mutants": [_mutant(mutated, each) for each in mutated.mutants],
        "seconds": {"total": round(mutated.seconds, 3)},
    }
    return json_line(report)


def no_verdict_mutants_json(found: NoVerdict) -> str:
    """Give the line of JSON of a spec whose mutants were not tried."""
    return json_line({**no_verdict_object(found, "mutate"), "mutants": []})


def _mutant(mutated: MutationResult, mutant: Mutant) -> Json:
    change, run = mutant.change, mutant.run
    before, after = diff_lines(mutated.source, change.span, change.text)
    return {
        "change": change.kind.value,
        "path": change.span.path,
        "line": change.span.line,
        "column": change.span.column,
        "before": "\n".join(before),
        "after": "\n".join(after),
        "fate": mutant.fate.value,
        "by": list(mutant.by),
        "lacks": mutant.lacks,
        "trace": None if run is None else trace_json(run, mutated.module),
    }
