"""Bad specs, each with its findings on the lines that say so: one elsewhere, or none, fails.

How they are printed was reviewed: places, carets, what is wrong, what to write.
"""

from __future__ import annotations

from pathlib import Path

import pytest
from support.expected_diagnostics import diagnostics_of, expected_in, places_of
from support.golden import Golden

from modelcheck.source.render import render
from modelcheck.source.span import SourceFile

CASES = sorted((Path(__file__).parent / "cases").glob("*.py"))


@pytest.mark.parametrize("path", CASES, ids=[path.stem for path in CASES])
def test_a_bad_spec_has_the_findings_that_its_comments_name_printed_as_reviewed(
    path: Path, golden: Golden
) -> None:
    text = path.read_text(encoding="utf-8")
    expected, found = expected_in(text), diagnostics_of(path)
    assert path.stem in {code for _, code in expected}
    assert places_of(found) == expected
    printed = render(found, {path.name: SourceFile(path.name, text)})
    golden(f"errors/{path.stem}.txt", f"{printed}\n")
