"""How findings are printed where there is little room; `test_cases` has all of them."""

from __future__ import annotations

from modelcheck.commands.common.errors import ExpectedSingleSpec
from modelcheck.source.render import render


def test_help_can_be_as_wide_as_a_terminal_and_breaks_at_no_hyphen() -> None:
    finding = ExpectedSingleSpec("specs/with-a-long-name/and-more-in-it")
    assert render([finding], {}, 60).splitlines()[1:] == [
        "  = help: name one of its files, as in",
        "          `specs/with-a-long-name/and-more-in-it/spec.py`",
    ]
