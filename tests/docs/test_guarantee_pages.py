"""The generated pages on guarantees and logs are current."""

from __future__ import annotations

import pytest
from support.documents.doc_examples import DOCS, ROOT, code_blocks
from support.documents.docstrings import assert_current
from support.documents.guarantee_pages import PAGES


@pytest.mark.parametrize("name", PAGES)
def test_a_generated_page_is_current(name: str, pytestconfig: pytest.Config) -> None:
    assert_current(DOCS / "reference" / name, PAGES[name](), pytestconfig)


def test_the_listing_of_a_stack_of_layers_is_part_of_the_chat_example() -> None:
    source = (ROOT / "examples/chat/causal_chat.py").read_text(encoding="utf-8")
    listing = code_blocks(DOCS / "reference/guarantees.md", "python")[-1]
    assert [line for line in listing.splitlines() if line not in source] == []
