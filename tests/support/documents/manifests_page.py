"""Generate `docs/reference/manifests.md` from the code that reads, checks and writes manifests."""

from __future__ import annotations

import inspect
import re
from typing import Final

from modelcheck import gate
from modelcheck.gate import manifest_update
from modelcheck.manifests import discovery, parser, schema
from support.documents.docstrings import section

_HEAD: Final = """# Manifests and the gate

<!-- `pytest tests/docs/test_manifests_page.py --update-golden`
generates this page from the docstrings of `modelcheck/manifests` and `modelcheck/gate`. -->

A *manifest* records the expected results of a spec and its variants, and `mc gate` checks them.
To write your first one, see [continuous integration](../how-to/ci.md).
"""

SECTIONS: Final = {
    "## Manifest format": schema.TopLevel,
    "### Settings of a model": schema.Settings,
    "### Short models": schema.Holds,
    "### Full models": schema.FullResult,
    "### No violation found": schema.NoViolation,
    "### Covers and vacuity": schema.Coverage,
    "### Variants": schema.Variants,
    "### Only violations": parser.is_partial,
    "### Proofs": schema.Proofs,
    "### Large models": schema.Resources,
    "### Dead messages": schema.Reduction,
    "### Several specs": schema.Siblings,
    "### Hunted variants": schema.Hunt,
    "### The model to classify": schema.Classify,
    "### Mutation score": schema.Mutation,
    "## Writing a manifest": manifest_update,
    "## The gate": gate,
    "## Spec discovery": discovery,
    "## Folder settings": schema.Folder,
}


def render_manifests_page() -> str:
    blocks = [f"{heading}\n\n{_body(subject)}" for heading, subject in SECTIONS.items()]
    return re.sub(r"\bMC\d{3}\b", r"[\g<0>](../errors/\g<0>.md)", "\n".join([_HEAD, *blocks]))


def _body(subject) -> str:
    """Return a class's text and keys, or a docstring without its summary, which is about code."""
    text = section(subject) if inspect.isclass(subject) else f"{inspect.getdoc(subject)}\n"
    return text.partition("\n\n")[2]
