"""The examples in each command's `--help` work, in order, in an empty folder.

Running them all takes minutes, so that needs `FUZZ_SPECS`. By default, only the cheapest run; the
others are parsed, and their files and names are looked up.
"""

from __future__ import annotations

import io
import re
import shlex
from itertools import pairwise
from pathlib import Path

import click
import pytest
from support.thoroughness import IS_FULL

from modelcheck.cli.app import mc_group
from modelcheck.cli.completers import COMPLETERS_BY_OPTION, complete_spec
from modelcheck.cli.main import run
from modelcheck.cli.subcommands import explore

COMMANDS = [
    name for name in mc_group.list_commands(click.Context(mc_group)) if name != "completion"
]
"""The examples of `mc completion` edit the shell's configuration."""

CHEAP = {"init", "explain", "why"}

VERDICTS = {0, 12, 20}
"""Some examples show a violation, and simulation and BMC are usually inconclusive."""


def examples(name: str, capsys) -> list[list[str]]:
    """Return the arguments of each example; two spaces start its comment."""
    assert run([name, "--help"]) == 0
    section = capsys.readouterr().out.partition("Examples:\n")[2].partition("\n\n")[0]
    lines = [re.split(r"  +", line.strip())[0] for line in section.splitlines()]
    assert lines
    assert all(line.startswith(("mc ", "echo ")) for line in lines)
    return [shlex.split(line.removeprefix("mc ")) for line in lines]


def check_names(words: list[str]) -> None:
    """Check that the options, files, classes, parameters, claims and models of an example exist."""
    command = mc_group.get_command(click.Context(mc_group), words[0])
    command.make_context(words[0], words[1:])
    spec = next((each.partition("::")[0] for each in words if ".py" in each), "")
    for option, word in pairwise(words):
        if "::" in word:
            assert word in complete_spec(word)
        elif option in COMPLETERS_BY_OPTION:
            assert re.sub(r"=.*", "=", word) in set(COMPLETERS_BY_OPTION[option](spec))
        elif option in {"-o", "--certificate", "--graph"}:
            if Path(word).suffix:  # a later example may read it
                Path(word).touch()
        elif Path(word).suffix[1:].isalpha() or word == "specs":
            assert Path(word).exists()


@pytest.mark.parametrize("name", COMMANDS)
def test_the_examples_work_in_an_empty_folder(name, tmp_path, monkeypatch, capsys) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(explore, "wait_for_interrupt", lambda: None)
    monkeypatch.setattr("webbrowser.open", lambda _: True)
    for words in examples(name, capsys):
        if words[0] == "echo":
            _, text, _, path = words
            Path(path).write_text(f"{text}\n", encoding="utf-8")
        elif words[0] == "init":
            assert run(words) == 0, words
        elif IS_FULL or name in CHEAP:
            monkeypatch.setattr("sys.stdin", io.StringIO("c\n"))  # for the debugger
            assert run(words) in VERDICTS, words
        else:
            check_names(words)
