"""Invalid specs must produce exactly the diagnostics that their `# error:` comments declare.

The rendered output (locations, carets, messages and help) is compared with golden files.
"""

from __future__ import annotations

from pathlib import Path

import pytest
from support.expected_diagnostics import collect_diagnostics, expected_line_codes, line_codes
from support.golden import Golden

from modelcheck.source.render import render_diagnostics
from modelcheck.source.span import SourceFile

CASES = sorted((Path(__file__).parent / "cases").glob("*/MC*.py"))


@pytest.mark.parametrize("path", CASES, ids=[path.stem for path in CASES])
def test_an_invalid_spec_reports_its_annotated_diagnostics_and_matches_its_golden(
    path: Path, golden: Golden
) -> None:
    text = path.read_text(encoding="utf-8")
    expected, diagnostics = expected_line_codes(text), collect_diagnostics(path)
    assert path.stem in {code for _, code in expected}
    assert line_codes(diagnostics) == expected
    rendered = render_diagnostics(diagnostics, {path.name: SourceFile(path.name, text)})
    golden(f"errors/{path.parent.name}/{path.stem}.txt", f"{rendered}\n")
