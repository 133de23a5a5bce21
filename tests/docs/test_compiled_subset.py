"""The page of the compiled subset is current, and each of its examples is true of the compiler.

When a case fails because its code now compiles, remove the limit from `compiled_forms.py`.
"""

from pathlib import Path

import pytest
from support.documents.compiled_forms import CASES
from support.documents.compiled_subset_page import render_compiled_subset_page
from support.documents.doc_examples import DOCS
from support.documents.docstrings import assert_current

from modelcheck.compiler.tiers import select_tier
from modelcheck.loader.spec_file import load_spec_file

ALL_CASES = [case for cases in CASES.values() for case in cases]


def is_compiled(case):
    file = load_spec_file(Path("example.py"), {}, text=case.source())
    return select_tier(file, "Example").module.has_bodies


def short_name(case):
    return " ".join(case.statement.split()[:12])


@pytest.mark.thorough_except("A list that is built from a set or a dict cannot")
@pytest.mark.parametrize("case", ALL_CASES, ids=short_name)
def test_code_compiles_up_to_a_stated_limit_and_not_beyond(case):
    assert is_compiled(case.inside()), "the form within the limit is refused"
    if case.is_limit:
        assert not is_compiled(case.outside()), "the limit no longer exists"


def test_the_page_of_the_compiled_subset_is_up_to_date(pytestconfig):
    page = DOCS / "reference/language/compiled-subset.md"
    assert_current(page, render_compiled_subset_page(), pytestconfig)
