"""Check vacuity reports by mutation: only a vacuous clause can be replaced by anything.

Each clause in turn is replaced by `False` and by `True`, and the Python engine checks whether the
claim still holds.
"""

from __future__ import annotations

import ast
from pathlib import Path
from typing import Final

import pytest
from support.engines import explore_native, load_program

from modelcheck.ir.expr import Expr
from modelcheck.passes.coverage_instrumentation import instrument_claims
from modelcheck.results.vacuity import UnreachedClause
from modelcheck.results.verdict import Holds, Result
from modelcheck.runner.drivers.python import Options, explore
from modelcheck.source.span import Span

pytestmark = pytest.mark.thorough_except("test_a_claim_holds_whatever_replaces_a_vacuous_clause")

ROOT: Final = Path(__file__).parents[3]
CASES: Final = (("tests/differential/specs/untested.py", "Outbox"),)


def holding_claims(result: Result) -> set[str]:
    return {each.name for each in result.properties if isinstance(each.verdict, Holds)}


def replace_span(text: str, span: Span, replacement: str) -> str:
    lines = text.splitlines(keepends=True)
    before = "".join(lines[: span.line - 1]) + lines[span.line - 1][: span.column - 1]
    after = lines[span.end_line - 1][span.end_column - 1 :] + "".join(lines[span.end_line :])
    return f"{before}({replacement}){after}"


def method_line_ranges(text: str) -> dict[str, range]:
    """Return the line range of each method."""
    functions = [node for node in ast.walk(ast.parse(text)) if isinstance(node, ast.FunctionDef)]
    return {
        each.name: range(each.lineno, (each.end_lineno or each.lineno) + 1) for each in functions
    }


@pytest.mark.parametrize(("path", "name"), CASES)
def test_a_claim_holds_whatever_replaces_a_vacuous_clause(
    path: str, name: str, tmp_path: Path
) -> None:
    text = (ROOT / path).read_text(encoding="utf-8")
    program = load_program(ROOT / path, name)
    module = program.module
    result = explore(program, Options(keep_going=True))
    assert explore_native(program, Options(keep_going=True), workers=1) == result
    reported = [
        each.cause.clause.span
        for each in result.untested
        if isinstance(each.cause, UnreachedClause)
    ]

    def still_holds(clause: Expr, claim: str, replacement: str) -> bool:
        changed = tmp_path / Path(path).name
        changed.write_text(replace_span(text, clause.span, replacement), encoding="utf-8")
        only = frozenset({claim})
        return claim in holding_claims(
            explore(load_program(changed, name), Options(properties=only))
        )

    free: set[str] = set()
    for clause in instrument_claims(module).clauses:
        # A clause in a helper may also be evaluated by other claims and by actions.
        if (
            not clause.is_obligation
            or clause.expr.span.line not in method_line_ranges(text)[clause.claim]
        ):
            continue
        is_free = all(
            still_holds(clause.expr, clause.claim, replacement) for replacement in ("False", "True")
        )
        assert is_free or clause.expr.span not in reported, clause
        free |= {clause.claim} if is_free else set()
    assert free == {
        each.name for each in result.untested if isinstance(each.cause, UnreachedClause)
    }
