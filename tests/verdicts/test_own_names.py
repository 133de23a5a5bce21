"""A name that a file binds after importing the language means what it does in CPython."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from modelcheck.cli.main import run

CASE = (Path(__file__).parent / "cases/own_process_decorator.py").read_text(encoding="utf-8")
STAR = "from modelcheck import *\n"
OWN = "def process(function):\n    return function\n"
OWN_FORMS = {
    "defined": CASE,
    "after an import by name": CASE.replace(STAR, f"{STAR}from modelcheck import process\n"),
    "assigned": CASE.replace(OWN, "process = lambda function: function\n"),
    "unpacked": CASE.replace(OWN, "process, _ = (lambda function: function), 0\n"),
    "imported": CASE.replace(OWN, "from helpers import process\n"),
    "imported by a star": CASE.replace(OWN, "from helpers import *\n"),
    "conditional": CASE.replace(OWN, "if True:\n    from helpers import process\n"),
    "fair": CASE.replace(OWN, "def fair(level):\n    return lambda function: function\n").replace(
        "@process", "@fair(3)"
    ),
    "Ordered": CASE.replace(OWN, f"{OWN}class Ordered: ...\nclass Queue(Ordered): ...\n"),
}
PROCESS = """
from modelcheck import *
{before}
class Once(Spec):
    count: int = 0

    @process
    def main(self) -> Steps:
        yield "add"
        self.count += 1

    @invariant
    def is_zero(self) -> bool:
        return self.count == 0
{after}
"""


@pytest.fixture
def check(tmp_path, capsys):
    def check(text, *flags):
        helpers = f"{OWN}def require(condition):\n    pass\n"
        (tmp_path / "helpers.py").write_text(helpers, encoding="utf-8")
        (tmp_path / "common.py").write_text(STAR, encoding="utf-8")
        (tmp_path / "spec.py").write_text(text, encoding="utf-8")
        run(["check", str(tmp_path / "spec.py"), "--json", *flags])
        return json.loads(capsys.readouterr().out)

    return check


@pytest.mark.thorough
@pytest.mark.parametrize("flags", [(), ("--cross-check", "off")], ids=["default", "off"])
@pytest.mark.parametrize("form", OWN_FORMS)
def test_an_own_name_is_not_taken_for_the_languages(form, flags, check):
    report = check(OWN_FORMS[form], *flags)
    assert (report["exit_code"], report.get("distinct")) == (0, 3), report


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("", "process = 0"),
        (OWN + STAR, ""),
        ("from common import *", ""),
        ("from common import process", ""),
        ("from helpers import require", ""),
    ],
)
@pytest.mark.parametrize("returns", [" -> Steps", ""])
def test_a_process_keeps_its_meaning_beside_other_bindings(before, after, returns, check):
    plain = check(PROCESS.format(before="", after=""), "--keep-going")
    text = PROCESS.format(before=before, after=after).replace(" -> Steps", returns)
    report = check(text, "--keep-going")
    assert (report["exit_code"], report.get("distinct")) == (12, plain["distinct"]), report


def test_a_later_star_import_shadows_an_own_name(check):
    report = check(CASE.replace(OWN, OWN + STAR))
    assert "has no `yield`" in report["findings"][0]["message"]
