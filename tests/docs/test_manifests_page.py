"""`docs/reference/manifests.md` is current, and has every key that the parsers accept."""

from __future__ import annotations

import inspect
from typing import TYPE_CHECKING, is_typeddict

from support.documents.doc_examples import DOCS
from support.documents.docstrings import assert_current, members
from support.documents.manifests_page import SECTIONS, render_manifests_page

from modelcheck.manifests import schema

if TYPE_CHECKING:
    import pytest


def test_the_page_on_manifests_is_current(pytestconfig: pytest.Config) -> None:
    assert_current(DOCS / "reference" / "manifests.md", render_manifests_page(), pytestconfig)


def test_the_page_on_manifests_describes_every_key() -> None:
    groups = [group for _, group in inspect.getmembers(schema, is_typeddict)]
    assert groups
    for group in groups:
        assert group in SECTIONS.values()
        assert tuple(name for name, _ in members(group)) == schema.keys_of(group)
