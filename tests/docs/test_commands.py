"""The command reference is current, and the page on results has all exit codes."""

from __future__ import annotations

import re

import pytest
from support.documents.commands_page import render_commands_page
from support.documents.doc_examples import DOCS

from modelcheck.source.exit_codes import ExitCode


def test_the_command_reference_is_up_to_date(pytestconfig: pytest.Config) -> None:
    page, text = DOCS / "reference" / "commands.md", render_commands_page()
    if pytestconfig.getoption("--update-golden"):
        page.write_text(text, encoding="utf-8")
    assert page.read_text(encoding="utf-8") == text, "run with --update-golden, and read the diff"


def test_the_exit_codes_are_listed_in_order_of_severity() -> None:
    page = (DOCS / "reference" / "verdicts.md").read_text(encoding="utf-8")
    assert [int(code) for code in re.findall(r"^\| (\d+) \|", page, re.MULTILINE)] == [*ExitCode]
