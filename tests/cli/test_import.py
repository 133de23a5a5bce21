"""`mc import` around a hand-written translation: its files, docstring, output and errors."""

from __future__ import annotations

import ast
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.oracles.tlc import PACKAGE, needs_tlc
from wcwidth import wcswidth

from modelcheck.cli.main import run
from modelcheck.commands import import_
from modelcheck.tla_import.tree import Translation

MODULE = """---- MODULE MCHourClock ----
EXTENDS Naturals
VARIABLE hour
Init == hour = 0
Next == hour' = (hour + 1) % 12
====
"""
SOURCE = """from modelcheck.lang import action, Spec
class Clock(Spec):
    hour: int = 0
    @action
    def tick(self) -> None: self.hour = (self.hour+1) % 12
"""
SPEC = Path("mc_hour_clock.py")


@pytest.fixture
def mc_import(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "80")
    Path("MCHourClock.tla").write_text(MODULE)
    Path("MCHourClock.cfg").write_text("INIT Init NEXT Next")

    def call(*flags, source=SOURCE, comment="", translate=None):
        model = SimpleNamespace(comment=comment, notes=["A."], properties=(), checks_deadlock=True)
        model.renamed, model.hidden = {}, ()
        translation = Translation(source, "Clock", {"hour": "hour"}, {}, {}, {}, ("B.",))
        monkeypatch.setattr(import_, "_translate", translate or (lambda _: (model, translation)))
        return run(["import", "MCHourClock.tla", *flags]), "".join(capsys.readouterr())

    return call


@pytest.mark.thorough
def test_the_spec_is_formatted_and_written_beside_the_module(mc_import):
    code, output = mc_import(comment="A clock.")
    assert code == 0
    assert output.splitlines() == [
        "Wrote mc_hour_clock.py.",
        "note: A.",
        "note: B.",
        "It compiles.",
        "It was not compared with TLC; `--tlc tla2tools.jar` does that.",
        "Next: mc check mc_hour_clock.py",
    ]
    assert SPEC.read_text().startswith(
        '"""Imported from MCHourClock.tla and MCHourClock.cfg.\n\nA clock.\n\nA.\n\nB.\n\n'
        'It was not compared with TLC.\n"""\n\nfrom modelcheck.lang import Spec, action\n\n\nclass'
    )


@pytest.mark.thorough
@pytest.mark.parametrize("comment", ["\\N \\in /\\", '""""; x = 1 \\""" "' * 30, "界" * 150])
def test_a_comment_stays_text_within_100_columns(mc_import, comment):
    assert mc_import(comment=comment)[0] == 0
    text = SPEC.read_text("utf-8")
    assert "".join(comment.split()) in "".join(ast.get_docstring(ast.parse(text)).split())
    assert max(map(wcswidth, text.splitlines())) <= 100


@pytest.mark.thorough
def test_a_file_is_overwritten_only_with_force(mc_import):
    SPEC.write_text("mine")
    code, output = mc_import()
    assert (code, SPEC.read_text()) == (2, "mine")
    assert "--force" in output
    assert mc_import("--force")[0] == 0


@pytest.mark.skipif(sys.platform == "win32", reason="needs symbolic links")
@pytest.mark.parametrize("name", ["MCHourClock.tla", "link.py"])
def test_an_input_is_never_overwritten(mc_import, name):
    Path("link.py").symlink_to("MCHourClock.tla")
    assert mc_import("--force", "-o", name)[0] == 2
    assert Path("MCHourClock.tla").read_text() == MODULE


def test_a_missing_configuration_names_the_option(mc_import):
    Path("MCHourClock.cfg").unlink()
    code, output = mc_import()
    assert code == 2
    assert "`--config`" in output


@pytest.mark.thorough
def test_the_lines_that_do_not_compile_are_listed(mc_import):
    code, output = mc_import(source=SOURCE.replace("% 12", '% int(f"{self.hour / 7:.0f}9")'))
    assert code == 0
    assert "Not compiled" in output
    assert f"{SPEC}:{len(SPEC.read_text().splitlines())}:" in output


@pytest.mark.thorough
def test_a_spec_that_does_not_load_is_kept(mc_import):
    code, output = mc_import(source=SOURCE + "def (")
    assert code == 150
    assert "error[MC104]" in output
    assert "def (" in SPEC.read_text()


def test_endless_recursion_is_a_diagnostic(mc_import):
    def recurse(request):
        return recurse(request)

    limit = sys.getrecursionlimit()
    code, output = mc_import(translate=recurse)
    assert (code, sys.getrecursionlimit(), SPEC.exists()) == (150, limit, False)
    assert "error[MC650]" in output


def test_a_missing_tool_is_named_before_anything_is_written(mc_import, monkeypatch):
    monkeypatch.setenv("PATH", "")
    assert "needs `java`" in mc_import("--tlc", "MCHourClock.cfg")[1]
    assert "'absent.jar' does not exist" in mc_import("--tlc", "absent.jar")[1]
    monkeypatch.setitem(sys.modules, "tree_sitter_tlaplus", None)
    message = " ".join(mc_import()[1].split())
    assert "pip install --upgrade tree-sitter-tlaplus tree-sitter ruff" in message
    assert "--with tree-sitter-tlaplus,tree-sitter,ruff" in message
    assert not SPEC.exists()


@pytest.mark.usefixtures("mc_import")
@pytest.mark.parametrize("command", ["check", "classify", "gate", "why"])
def test_other_commands_name_the_importer(command, capsys):
    assert run([command, "MCHourClock.tla"]) == 2
    assert "`mc import MCHourClock.tla`" in " ".join("".join(capsys.readouterr()).split())


@needs_tlc
@pytest.mark.thorough
@pytest.mark.parametrize(
    ("hours", "code", "status"), [("12", 0, "agrees with TLC on 12 states"), ("3", 20, "DIFFERS")]
)
def test_the_result_of_the_comparison_is_in_the_docstring(mc_import, hours, code, status):
    jar = Path(PACKAGE.origin).with_name("tla2tools.jar")
    assert mc_import("--tlc", str(jar), source=SOURCE.replace("12", hours))[0] == code
    assert status in SPEC.read_text()
    assert len([*Path().iterdir()]) == 3
