"""Answer the shell's tab-completion requests.

The shell calls `mc` with the line as typed so far in the environment; the answer has a candidate
on each line, and a blank behind those that are whole words.
"""

from __future__ import annotations

import os
import re
import sys
from typing import TYPE_CHECKING, Final

from click.shell_completion import ShellComplete, split_arg_string

from modelcheck.cli.completers import COMPLETERS_BY_OPTION, complete_paths

if TYPE_CHECKING:
    import click

LINE_ENV_VAR: Final = "_MC_COMPLETE"
"""The variable with the line up to the cursor."""
WORDBREAKS_ENV_VAR: Final = "_MC_BREAKS"
"""The variable with the characters at which the shell begins a new word: bash does so at `:`."""

_NO_SPACE_SUFFIXES: Final = ("/", "=")
"""What ends a candidate that is to go on."""
_SPECIAL: Final = re.compile(r"([\s\\'\"$&|;<>()*?\[\]#`])")


def print_completions(commands: click.Command) -> None:
    """Tell the shell that calls how its line may go on."""
    found = candidates(commands, os.environ[LINE_ENV_VAR], os.environ.get(WORDBREAKS_ENV_VAR, ""))
    sys.stdout.write("".join(f"{each}\n" for each in found))


def candidates(commands: click.Command, line: str, breaks: str = "") -> list[str]:
    """Give how the last word of a line may go on, from the last of the `breaks` in it."""
    words = split_arg_string(line)
    last = words.pop() if words and not line[-1].isspace() else ""
    done = max((last.rfind(each) + 1 for each in breaks if each in ":="), default=0)
    texts = _values(words, last) or _words(commands, words, last)
    return [
        _SPECIAL.sub(r"\\\1", each[done:]) + ("" if each.endswith(_NO_SPACE_SUFFIXES) else " ")
        for each in texts
        if each != last or not each.endswith(_NO_SPACE_SUFFIXES)
    ]


def _values(words: list[str], last: str) -> list[str]:
    """Give the values of an option that are names in the file of the spec."""
    option, equals, begun = last.partition("=")
    if not equals or option not in COMPLETERS_BY_OPTION:
        option, equals, begun = (words or [""])[-1], "", last
    before = f"{option}=" if equals else ""
    files = (each.partition("::")[0] for each in words)
    path = next((each for each in files if each.endswith(".py")), None)
    if option not in COMPLETERS_BY_OPTION or path is None:
        return []
    return [
        f"{before}{each}" for each in COMPLETERS_BY_OPTION[option](path) if each.startswith(begun)
    ]


def _words(commands: click.Command, words: list[str], last: str) -> list[str]:
    """Give commands, options, the values of options that have few, and paths."""
    found = ShellComplete(commands, {}, "mc", LINE_ENV_VAR).get_completions(words[1:], last)
    if any(each.type in {"dir", "file"} for each in found):
        return complete_paths(last)
    before = last[: last.find("=") + 1] if last.startswith("--") else ""
    return [f"{before}{each.value}" for each in found]
