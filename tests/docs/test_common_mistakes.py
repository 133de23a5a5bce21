"""The page of common mistakes is current, and lists the variants of the library."""

from __future__ import annotations

import re

import pytest
from support.documents.doc_examples import DOCS, ROOT
from support.documents.docstrings import assert_current
from support.documents.mistakes_page import render_mistakes_page


def test_the_page_is_up_to_date(pytestconfig: pytest.Config) -> None:
    assert_current(DOCS / "explanation/common-mistakes.md", render_mistakes_page(), pytestconfig)


def test_every_variant_has_an_entry() -> None:
    sources = [path.read_text(encoding="utf-8") for path in ROOT.glob("specs/*.py")]
    variants = sum(len(re.findall(r"(?m)^@variant\b", source)) for source in sources)
    assert len(re.findall(r"(?m)^- `[A-Z]\w*`: ", render_mistakes_page())) == variants
