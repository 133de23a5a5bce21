"""`docs/reference/python.md` is current and complete, and its examples run as doctests."""

from __future__ import annotations

import doctest

import pytest
from support.documents.doc_examples import DOCS, ROOT
from support.documents.docstrings import assert_current
from support.documents.python_page import SECTIONS, render_python_page

from modelcheck import API_MODULES, testing
from modelcheck.api import check, conform
from modelcheck.api.worker import handle_request


def test_the_page_on_python_is_current(pytestconfig: pytest.Config) -> None:
    assert_current(DOCS / "reference" / "python.md", render_python_page(), pytestconfig)


def test_the_page_on_python_has_every_public_name() -> None:
    shown = {subject.__name__ for subjects in SECTIONS.values() for subject in subjects}
    assert shown >= {*API_MODULES, *testing.__all__, "Recorder"}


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
