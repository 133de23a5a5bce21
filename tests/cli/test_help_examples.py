"""The examples in each command's `--help` work, in order, in an empty folder."""

from __future__ import annotations

import ast
import io
import re
import shlex
from pathlib import Path

import click
import pytest

from modelcheck.cli.app import mc_group
from modelcheck.cli.main import run
from modelcheck.cli.subcommands import explore

pytestmark = pytest.mark.thorough

COMMANDS = [
    name for name in mc_group.list_commands(click.Context(mc_group)) if name != "completion"
]
"""The examples of `mc completion` edit the shell's configuration."""

VERDICTS = {0, 12, 20}
"""Some examples show a violation, and simulation and BMC are usually inconclusive."""

SEARCH_EVERY_VARIANT = {"check", "classify"}
"""Their examples with `--variant all` would compile each variant; the gate does that already."""


def examples(name: str, capsys) -> list[list[str]]:
    """Return the arguments of each example; two spaces start its comment."""
    assert run([name, "--help"]) == 0
    section = capsys.readouterr().out.partition("Examples:\n")[2].partition("\n\n")[0]
    lines = [re.split(r"  +", line.strip())[0] for line in section.splitlines()]
    assert lines
    assert all(line.startswith(("mc ", "echo ")) for line in lines)
    return [shlex.split(line.removeprefix("mc ")) for line in lines]


def drop_unnamed_variants(spec: Path, commands: list[list[str]]) -> None:
    """Shrink a copied spec to its first variant and those that the examples name."""
    named = {word.partition("::")[2] for words in commands for word in words}
    text = spec.read_text(encoding="utf-8")
    classes = [node for node in ast.parse(text).body if isinstance(node, ast.ClassDef)]
    variants = [
        node for node in classes if "variant(" in "".join(map(ast.unparse, node.decorator_list))
    ]
    lines = text.splitlines(keepends=True)
    for node in reversed(variants[1:]):
        if node.name not in named:
            del lines[node.decorator_list[0].lineno - 1 : node.end_lineno]
    spec.write_text("".join(lines), encoding="utf-8")


@pytest.mark.parametrize("name", COMMANDS)
def test_the_examples_work_in_an_empty_folder(name, tmp_path, monkeypatch, capsys) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(explore, "wait_for_interrupt", lambda: None)
    monkeypatch.setattr("webbrowser.open", lambda _: True)
    commands = examples(name, capsys)
    for words in commands:
        if words[0] == "echo":
            _, text, _, path = words
            Path(path).write_text(f"{text}\n", encoding="utf-8")
        elif words[0] == "init":
            assert run(words) == 0, words
            if name in SEARCH_EVERY_VARIANT:
                drop_unnamed_variants(Path(f"{words[1]}.py"), commands)
        else:
            monkeypatch.setattr("sys.stdin", io.StringIO("c\n"))  # for the debugger
            assert run(words) in VERDICTS, words
