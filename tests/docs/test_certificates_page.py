"""The reference of certificates is current, and has every key that released ones have."""

from __future__ import annotations

import json
import re

import pytest
from support.documents.certificates_page import render_certificates_page
from support.documents.doc_examples import DOCS, ROOT
from support.documents.docstrings import assert_current


def test_the_reference_of_certificates_is_up_to_date(pytestconfig: pytest.Config) -> None:
    assert_current(DOCS / "reference/certificates.md", render_certificates_page(), pytestconfig)


def test_the_keys_of_stored_certificates_are_documented_in_their_order() -> None:
    section = render_certificates_page().partition("## File format")[2].partition("\n## ")[0]
    documented = re.findall(r"^- `(\w+)`:", section, re.MULTILINE)
    texts = (path.read_text(encoding="utf-8") for path in ROOT.glob("tests/golden/**/*.json"))
    certificates = [json.loads(text) for text in texts if "modelcheck/certificate/" in text]
    assert certificates
    for certificate in certificates:
        assert [*certificate] == [key for key in documented if key in certificate]
