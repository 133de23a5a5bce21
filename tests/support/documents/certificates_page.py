"""Generate docs/reference/certificates.md from the docstrings of the code that writes them."""

from __future__ import annotations

import inspect
import re

from modelcheck.proofs.every_size.solving.certificate_obligations import (
    cardinality_axiom,
    generate_scripts,
)
from modelcheck.proofs.one_size.induction import certificate_obligations
from modelcheck.proofs.prove import stored
from modelcheck.proofs.prove.preparation.added_lemmas import add_lemmas
from modelcheck.proofs.prove.reachable_set import ReachableSetProver
from modelcheck.proofs.prove.stored.certificates import serialize_certificate
from modelcheck.proofs.prove.stored.recheck import recheck_certificate
from modelcheck.proofs.smt.smtlib import to_quantified_smtlib, to_smtlib
from modelcheck.results.proof import Obligation

_HEADER = """# Proof certificates

<!-- `pytest tests/docs/test_certificates_page.py --update-golden`
generates this page from docstrings in `modelcheck/`. -->

[Proving a claim](../how-to/proofs.md#recheck-the-certificate) has an example."""
_SECTIONS = {
    "## What a certificate shows": [stored],
    "## Rechecking": [recheck_certificate],
    "## Using another solver": [Obligation],
    "## File format": [serialize_certificate],
    "## Proof obligations": [certificate_obligations],
    "### Sorts of any size": [generate_scripts],
    "### Cardinality axioms": [cardinality_axiom],
    "### Inferred lemmas": [add_lemmas],
    "### The reachable set": [ReachableSetProver],
    "## Logics and symbols": [to_smtlib, to_quantified_smtlib],
}


def render_certificates_page() -> str:
    parts = [_HEADER]
    for heading, subjects in _SECTIONS.items():
        parts += [heading, *map(_description, subjects)]
    return re.sub(r"MC\d{3}", r"[\g<0>](../errors/\g<0>.md)", "\n\n".join(parts)) + "\n"


def _description(subject: object) -> str:
    """Return a docstring without its summary and exceptions, which are for callers."""
    _, *paragraphs = (inspect.getdoc(subject) or "").split("\n\n")
    text = "\n\n".join(each for each in paragraphs if not each.startswith("Raises:"))
    return re.sub(r"(?<=\S)  (?=\S)", " ", text)
