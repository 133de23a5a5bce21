"""The page of components is current, and names everything that the package exports."""

from __future__ import annotations

import re

import pytest
from support.documents.components_page import render_components_page
from support.documents.doc_examples import DOCS
from support.documents.docstrings import assert_current

from modelcheck.components import PUBLIC_NAMES


def test_the_page_of_components_is_up_to_date(pytestconfig: pytest.Config) -> None:
    page = DOCS / "reference/language/components.md"
    assert_current(page, render_components_page(), pytestconfig)


def test_the_page_of_components_names_every_public_class() -> None:
    assert set(PUBLIC_NAMES) <= set(re.findall(r"`(\w+)", render_components_page()))
