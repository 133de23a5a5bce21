"""One-line descriptions of claims and actions, taken from their docstrings."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from modelcheck.ir.claims import ClaimKind
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from modelcheck.ir.module import Module
    from modelcheck.ir.stmt import Function
    from modelcheck.report.results.outcome import Outcome
    from modelcheck.semantics.results.verdict import PropertyResult


def first_paragraph(doc: str) -> str:
    """Return the first paragraph of a docstring, on one line."""
    return " ".join(re.split(r"\n\s*\n", doc.strip(), maxsplit=1)[0].split())


def docstring_summary(function: Function | None) -> str:
    """Return the first paragraph of the function's docstring, or "" if there is none."""
    return "" if function is None else first_paragraph(function.doc)


def claim_docstring(module: Module, name: str) -> str:
    """Return the escaped docstring summary of a claim or cover; "" for a refinement mapping."""
    if any(name == each.name for each in module.refinements):
        return ""
    return escape_controls(docstring_summary(module.evaluated_claims().get(name)))


def claim_description(outcome: Outcome, claim_result: PropertyResult) -> str:
    """Return one sentence that describes the claim, built-in or not."""
    description = docstring_summary(outcome.module.evaluated_claims().get(claim_result.name))
    match claim_result.kind:
        case ClaimKind.DEADLOCK:
            return "Deadlock: no action is enabled."
        case ClaimKind.EVALUATION:
            return "Evaluation error: an action or a claim fails to evaluate."
        case ClaimKind.REFINEMENT:
            abstract = outcome.module.refinement(claim_result.name).abstract
            return f"Every step maps to a step of {abstract.name} or to a stuttering step."
        case _:
            return description or claim_result.name
