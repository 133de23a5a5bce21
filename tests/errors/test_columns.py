"""Diagnostic columns count code points, and a tab is one column."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.expected_diagnostics import collect_diagnostics

from modelcheck.source.render import render_diagnostics
from modelcheck.source.span import SourceFile

SPEC = '''from __future__ import annotations

from modelcheck.lang import Spec, Symmetric, action, init


class Käse(Symmetric, size=2):
    """Cheeses."""


class Laden(Spec):
    """A shop."""

    größe: set[Käse]
    offen: bool

    @init
    def start(self) -> None:
        self.größe = set()
        self.offen = True

    @action
    def kaufen(self, käse: Käse) -> None:
'''

Location = tuple[str, int, int, int, int]


def diagnostic_locations(body: str, folder: Path) -> list[Location]:
    """Return each diagnostic's code and span, with lines numbered from the start of `body`."""
    path = folder / "spec.py"
    path.write_text(SPEC + body, encoding="utf-8")
    header_lines = SPEC.count("\n")
    return sorted(
        (
            each.code,
            span.line - header_lines,
            span.column,
            span.end_line - header_lines,
            span.end_column,
        )
        for each in collect_diagnostics(path)
        for span in [each.span]
    )


@pytest.mark.parametrize(
    ("body", "expected"),
    [
        pytest.param(
            "        self.offen = 1\n",
            [("MC210", 1, 22, 1, 23)],
            id="plain text",
        ),
        pytest.param(
            "        self.größe.add(1)\n",
            [("MC210", 1, 24, 1, 25)],
            id="after two-byte characters",
        ),
        pytest.param(
            "        self.größer.add(käse)\n",
            [("MC146", 1, 14, 1, 20)],
            id="a name with two-byte characters",
        ),
        pytest.param(
            '        """店"""; self.offen = 1\n',
            [("MC210", 1, 31, 1, 32)],
            id="a character that is two cells wide",
        ),
        pytest.param(
            '        """🧀🧀"""; self.offen = 1\n',
            [("MC210", 1, 32, 1, 33)],
            id="characters outside the BMP",
        ),
        pytest.param(
            '        """e\u0301"""; self.offen = 1\n',
            [("MC210", 1, 32, 1, 33)],
            id="a combining accent is a character of its own",
        ),
        pytest.param(
            "    \tself.offen = 1\n",
            [("MC210", 1, 19, 1, 20)],
            id="a tab is one character",
        ),
        pytest.param(
            "    \tif käse in self.größe:\n    \t\tself.offen =\t1\n",
            [("MC210", 2, 20, 2, 21)],
            id="tabs in the middle of a line",
        ),
        pytest.param(
            "        self.offen = \\\n            1\n",
            [("MC210", 2, 13, 2, 14)],
            id="a line continued with a backslash",
        ),
        pytest.param(
            "        self.größe = (\n            self.größe\n            + {käse}\n        )\n",
            [("MC227", 2, 13, 3, 21)],
            id="an expression over several lines",
        ),
        pytest.param(
            "        self.größe.add(\n            käse,\n            käse,\n        )\n",
            [("MC159", 1, 9, 4, 10)],
            id="a call over several lines",
        ),
        pytest.param(
            "        self.offen = False; self.offen = 1; self.x = 2\n",
            [("MC146", 1, 50, 1, 51), ("MC210", 1, 42, 1, 43)],
            id="several statements on a line",
        ),
        pytest.param(
            "        with self.offen:\n            self.offen = False\n",
            [("MC125", 1, 9, 2, 31)],
            id="a compound statement",
        ),
    ],
)
def test_columns_count_characters(body: str, expected: list[Location], tmp_path: Path) -> None:
    assert diagnostic_locations(body, tmp_path) == expected


@pytest.mark.parametrize(
    ("body", "line", "carets"),
    [
        ("    \tself.offen = 1\n", "        self.offen = 1", " " * 21 + "^"),
        ("    \tself.offen =\t1\n", "        self.offen =    1", " " * 24 + "^"),
        ('        """店"""; self.offen = 1\n', '        """店"""; self.offen = 1', " " * 31 + "^"),
        ('        """🧀"""; self.offen = 1\n', '        """🧀"""; self.offen = 1', " " * 31 + "^"),
        (
            '        """e\u0301"""; self.offen = 1\n',
            '        """e\u0301"""; self.offen = 1',
            " " * 30 + "^",
        ),
        ("    \tself.größer = 1\n", "        self.größer = 1", " " * 13 + "^" * 6),
        (
            "    \tself.größe = {käse} + (\n    \t\tself.größe\n    \t)\n",
            "        self.größe = {käse} + (",
            " " * 21 + "^" * 10,
        ),
    ],
)
def test_carets_are_aligned_by_display_width(
    body: str, line: str, carets: str, tmp_path: Path
) -> None:
    path = tmp_path / "spec.py"
    path.write_text(SPEC + body, encoding="utf-8")
    source = SourceFile(path.name, SPEC + body)
    rows = render_diagnostics(collect_diagnostics(path), {path.name: source}).splitlines()
    assert [row[5:] for row in rows[3:5]] == [line, carets]


def test_diagnostics_from_several_methods_are_reported_together(tmp_path: Path) -> None:
    body = (
        "        self.offen = 1\n"
        "        with self.offen:\n"
        "            pass\n"
        "        self.ofen = True\n"
        "\n"
        "    @action\n"
        "    def zu(self, n: int) -> None:\n"
        "        self.offen = n\n"
    )
    codes = [(code, line) for code, line, *_ in diagnostic_locations(body, tmp_path)]
    assert codes == [("MC125", 2), ("MC146", 4), ("MC161", 7), ("MC210", 1), ("MC210", 8)]
