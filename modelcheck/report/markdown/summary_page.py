"""Markdown summary of the verified specs, claims and models in a folder.

Users commit these pages and `mc gate` compares them byte for byte, so any change to the text, here
or in `verified.html`, fails their gates unless `gate/summary_pages.py` allows for it.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from modelcheck.report.markdown.markup import code_span, escape, markdown_table


@dataclass(frozen=True)
class ClaimSummary:
    """A claim, its description, and the models in which it does not hold.

    `proof` says for which sizes it is proved, or that it is a lemma; "" if neither.
    """

    name: str
    description: str
    except_in: tuple[str, ...]
    proof: str = ""


@dataclass(frozen=True)
class ModelSummary:
    """An exhaustively checked model, with its parameters as they are typed."""

    name: str
    parameters: str
    states: int
    is_passing: bool


@dataclass(frozen=True)
class VariantSummary:
    """A variant, its description, and the claims that it violates."""

    name: str
    description: str
    breaks: tuple[str, ...]


@dataclass(frozen=True)
class SpecSummary:
    """A spec whose results all match its manifest."""

    file: str
    name: str
    description: str
    claims: tuple[ClaimSummary, ...]
    models: tuple[ModelSummary, ...]
    variants: tuple[VariantSummary, ...]


TITLE: Final = "What holds"

INTRODUCTION: Final = (
    "Each claim was checked in every reachable state, or every behaviour, of each model. "
    "Each variant is the protocol with a deliberate bug, which shows that the claims it violates "
    "can fail. Claims marked as proved were also proved by induction with z3, from the lemmas."
)
GENERATED_NOTICE: Final = "`mc gate` generates this page, and fails if it is out of date."


def summary_page(specs: Sequence[SpecSummary]) -> str:
    """Return the Markdown page. The output is deterministic."""
    blocks = [
        f"# {TITLE}",
        f"Verdict: {escape(verdict_text(specs))}",
        INTRODUCTION,
        GENERATED_NOTICE,
        totals_text(specs),
    ]
    for each in specs:
        blocks += [f"## {escape(each.name)}", f"{code_span(each.file)}: {escape(each.description)}"]
        claims = [
            (
                f"`{item.name}`",
                escape(item.description),
                escape(holds_in_text(item)),
                escape(item.proof),
            )
            for item in each.claims
        ]
        blocks += _table_if_nonempty(("holds", "what it says", "where", "proved"), claims)
        models = [
            (
                code_span(item.name),
                code_span(item.parameters) if item.parameters else "",
                f"{item.states:,}",
            )
            for item in each.models
        ]
        blocks += _table_if_nonempty(("model", "parameters", "states"), models)
        variants = [
            (
                f"`{item.name}`",
                escape(item.description),
                ", ".join(f"`{name}`" for name in item.breaks),
            )
            for item in each.variants
        ]
        blocks += _table_if_nonempty(("variant", "what it does", "breaks"), variants)
    return "\n\n".join(blocks) + "\n"


def verdict_text(specs: Sequence[SpecSummary]) -> str:
    """Return how many models pass, and name those whose manifests record a failure."""
    models = [(spec, model) for spec in specs for model in spec.models]
    failing = [f"{spec.name} ({model.name})" for spec, model in models if not model.is_passing]
    passing = len(models) - len(failing)
    text = f"{passing} of {len(models)} {'model passes' if len(models) == 1 else 'models pass'}."
    if failing:
        text += f" Declared to fail: {', '.join(failing)}."
    if any(each.variants for each in specs):
        text += " Every variant violates the claims that it declares."
    return text


def totals_text(specs: Sequence[SpecSummary]) -> str:
    """Return the numbers of specs, claims, models and variants."""
    claims = sum(len(each.claims) for each in specs)
    models = sum(len(each.models) for each in specs)
    variants = sum(len(each.variants) for each in specs)
    return f"{len(specs)} specs, {claims} claims, {models} models, {variants} variants."


def holds_in_text(claim: ClaimSummary) -> str:
    """Describe in which models a claim holds."""
    return f"not in {', '.join(claim.except_in)}" if claim.except_in else "everywhere"


def _table_if_nonempty(header: tuple[str, ...], rows: Iterable[tuple[str, ...]]) -> Iterator[str]:
    rows = list(rows)
    if rows:
        yield markdown_table(header, rows)
