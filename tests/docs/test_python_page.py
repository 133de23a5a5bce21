"""The examples in `docs/reference/python.md` run as doctests."""

from __future__ import annotations

import doctest

import pytest
from support.documents.doc_examples import DOCS, ROOT

from modelcheck.api import check, conform
from modelcheck.api.worker import handle_request


@pytest.mark.thorough
def test_the_page_on_python_shows_what_python_prints(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(ROOT)
    monkeypatch.setattr(check, "run_in_child", handle_request)  # in this process, which is faster
    monkeypatch.setattr(conform, "run_in_child", handle_request)
    text = (
        (DOCS / "reference" / "python.md").read_text(encoding="utf-8").replace("\n```", "\n\n```")
    )
    examples = doctest.DocTestParser().get_doctest(text, {}, "python.md", None, 0)
    assert doctest.DocTestRunner().run(examples).failed == 0
