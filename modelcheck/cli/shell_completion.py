"""Answer the shell's tab-completion requests.

The shell runs `mc` with the partial command line in the environment. The reply has one candidate
per line, with a trailing space after complete words.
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
"""Holds the command line up to the cursor."""
WORDBREAKS_ENV_VAR: Final = "_MC_BREAKS"
"""Holds the shell's word-break characters; bash's include `:`."""

_NO_SPACE_SUFFIXES: Final = ("/", "=")
"""A candidate with one of these suffixes is not a complete word yet."""
_SHELL_METACHARACTER: Final = re.compile(r"([\s\\'\"$&|;<>()*?\[\]#`])")


def print_completions(commands: click.Command) -> None:
    """Print the completions of the command line in the environment."""
    completions = completion_candidates(
        commands, os.environ[LINE_ENV_VAR], os.environ.get(WORDBREAKS_ENV_VAR, "")
    )
    sys.stdout.write("".join(f"{each}\n" for each in completions))


def completion_candidates(commands: click.Command, line: str, breaks: str = "") -> list[str]:
    """Return the completions of the last word of `line`, from its last word break on."""
    words = split_arg_string(line)
    last = words.pop() if words and not line[-1].isspace() else ""
    word_start = max((last.rfind(each) + 1 for each in breaks if each in ":="), default=0)
    texts = _complete_option_value(words, last) or _complete_with_click(commands, words, last)
    return [
        _SHELL_METACHARACTER.sub(r"\\\1", each[word_start:])
        + ("" if each.endswith(_NO_SPACE_SUFFIXES) else " ")
        for each in texts
        if each != last or not each.endswith(_NO_SPACE_SUFFIXES)
    ]


def _complete_option_value(words: list[str], last: str) -> list[str]:
    """Complete an option's value with names defined in the spec file."""
    option, equals, prefix = last.partition("=")
    if not equals or option not in COMPLETERS_BY_OPTION:
        option, equals, prefix = (words or [""])[-1], "", last
    before = f"{option}=" if equals else ""
    files = (each.partition("::")[0] for each in words)
    path = next((each for each in files if each.endswith(".py")), None)
    if option not in COMPLETERS_BY_OPTION or path is None:
        return []
    return [
        f"{before}{each}" for each in COMPLETERS_BY_OPTION[option](path) if each.startswith(prefix)
    ]


def _complete_with_click(commands: click.Command, words: list[str], last: str) -> list[str]:
    """Complete subcommands, options, fixed choices and paths through click."""
    completions = ShellComplete(commands, {}, "mc", LINE_ENV_VAR).get_completions(words[1:], last)
    if any(each.type in {"dir", "file"} for each in completions):
        return complete_paths(last)
    before = last[: last.find("=") + 1] if last.startswith("--") else ""
    return [f"{before}{each.value}" for each in completions]
