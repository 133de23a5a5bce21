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
    """Give the first paragraph of a docstring, on one line."""
    return " ".join(re.split(r"\n\s*\n", doc.strip(), maxsplit=1)[0].split())


def docstring_summary(function: Function | None) -> str:
    """Give what the docstring of a function says first; nothing if there is none."""
    return "" if function is None else first_paragraph(function.doc)


def claim_docstring(module: Module, name: str) -> str:
    """Give what the claim or cover `name` says in its docstring, fit to be shown.

    There is nothing for what has none, and for a mapping, which claims nothing itself.
    """
    if any(name == each.name for each in module.refinements):
        return ""
    return escape_controls(docstring_summary(module.evaluated_claims().get(name)))


def claim_description(outcome: Outcome, found: PropertyResult) -> str:
    """Give in a sentence what a run breaks."""
    says = docstring_summary(outcome.module.evaluated_claims().get(found.name))
    match found.kind:
        case ClaimKind.DEADLOCK:
            return "Deadlock: no action is enabled."
        case ClaimKind.EVALUATION:
            return "Evaluation error: an action or a claim fails to evaluate."
        case ClaimKind.REFINEMENT:
            abstract = outcome.module.refinement(found.name).abstract
            return f"Every step maps to a step of {abstract.name} or to a stuttering step."
        case _:
            return says or found.name
