"""`docs/contributing/algorithms.md` is current, and has every header that names an algorithm."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from support.documents.algorithms_page import SOURCE, TOPICS, render_algorithms_page
from support.documents.docstrings import assert_current

PAGE = Path(__file__).parents[2] / "docs" / "contributing" / "algorithms.md"


def test_the_index_of_algorithms_is_up_to_date(pytestconfig: pytest.Config) -> None:
    assert_current(PAGE, render_algorithms_page(), pytestconfig)


def test_the_index_has_every_module_that_names_its_algorithm() -> None:
    labelled = {
        path.relative_to(SOURCE).as_posix().removesuffix("__init__.py")
        for path in SOURCE.rglob("*.py")
        if re.search(rb"(?m)^Algorithm: ", path.read_bytes())
    }
    assert labelled
    assert labelled <= {name for names in TOPICS.values() for name in names}
