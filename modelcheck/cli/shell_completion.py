"""Answer the shell's tab-completion requests.

The shell runs `mc` with the partial command line in the environment. The reply has one candidate
per line, with a trailing space after complete words.  Spec files are only parsed, because pressing
Tab must never execute user code.
"""

from __future__ import annotations

import ast
import os
import re
import sys
import tomllib
from collections.abc import Callable, Iterable, Iterator, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Final, TypeAlias, cast

from click.shell_completion import ShellComplete, split_arg_string

from modelcheck.loader.syntax import outline
from modelcheck.loader.syntax.outline import CLAIM_DECORATORS, decorator_names
from modelcheck.loader.syntax.parameters import find_parameters
from modelcheck.source.span import SourceFile

if TYPE_CHECKING:
    import click


LINE_ENV_VAR: Final = "_MC_COMPLETE"
"""Holds the command line up to the cursor."""
WORDBREAKS_ENV_VAR: Final = "_MC_BREAKS"
"""Holds the shell's word-break characters; bash's include `:`."""

_NO_SPACE_SUFFIXES: Final = ("/", "=")
"""A candidate with one of these suffixes is not a complete word yet."""
_SHELL_METACHARACTER: Final = re.compile(r"([\s\\'\"$&|;<>()*?\[\]#`])")

Completer: TypeAlias = Callable[[str], Iterable[str]]
"""Maps the path of a spec file to completion candidates."""


def print_completions(commands: click.Command) -> None:
    """Print the completions of the command line in the environment."""
    completions = completion_candidates(
        commands, os.environ[LINE_ENV_VAR], os.environ.get(WORDBREAKS_ENV_VAR, "")
    )
    sys.stdout.write("".join(f"{completion}\n" for completion in completions))


def completion_candidates(commands: click.Command, line: str, breaks: str = "") -> list[str]:
    """Return the completions of the last word of `line`, from its last word break on."""
    words = split_arg_string(line)
    last = words.pop() if words and not line[-1].isspace() else ""
    word_start = max((last.rfind(name) + 1 for name in breaks if name in ":="), default=0)
    texts = _complete_option_value(words, last) or _complete_with_click(commands, words, last)
    return [
        _SHELL_METACHARACTER.sub(r"\\\1", text[word_start:])
        + ("" if text.endswith(_NO_SPACE_SUFFIXES) else " ")
        for text in texts
        if text != last or not text.endswith(_NO_SPACE_SUFFIXES)
    ]


def _complete_option_value(words: list[str], last: str) -> list[str]:
    """Complete an option's value with names defined in the spec file."""
    option, equals, prefix = last.partition("=")
    if not equals or option not in _COMPLETERS_BY_OPTION:
        option, equals, prefix = (words or [""])[-1], "", last
    before = f"{option}=" if equals else ""
    files = (word.partition("::")[0] for word in words)
    path = next((file for file in files if file.endswith(".py")), None)
    if option not in _COMPLETERS_BY_OPTION or path is None:
        return []
    return [
        f"{before}{name}" for name in _COMPLETERS_BY_OPTION[option](path) if name.startswith(prefix)
    ]


def _complete_with_click(commands: click.Command, words: list[str], last: str) -> list[str]:
    """Complete subcommands, options, fixed choices and paths through click."""
    completions = ShellComplete(commands, {}, "mc", LINE_ENV_VAR).get_completions(words[1:], last)
    if any(completion.type in {"dir", "file"} for completion in completions):
        return _complete_paths(last)
    before = last[: last.find("=") + 1] if last.startswith("--") else ""
    return [f"{before}{completion.value}" for completion in completions]


def _complete_paths(prefix: str, *, only_specs: bool = False) -> list[str]:
    """Return the paths that start with `prefix`, optionally only folders and `.py` files."""
    folder, name = os.path.split(prefix)
    try:
        entries = sorted(Path(folder).expanduser().iterdir())
    except (OSError, RuntimeError):  # unknown folder or `~user`
        return []
    names = [
        f"{entry.name}/" if entry.is_dir() else entry.name
        for entry in entries
        if entry.is_dir() or entry.suffix == ".py" or not only_specs
    ]
    directory = prefix[: len(prefix) - len(name)]
    hidden = ("__pycache__",) if name.startswith(".") else (".", "__pycache__")
    shown = (entry for entry in names if not entry.startswith(hidden))
    return [f"{directory}{entry}" for entry in shown if entry.startswith(name)]


def complete_spec(prefix: str) -> list[str]:
    """Complete a spec's path or, after `::`, its class name."""
    path, colons, name = prefix.rpartition("::")
    if not colons:
        return _complete_paths(prefix, only_specs=True)

    names = (node.name for node in outline.spec_class_nodes(_parse_or_empty(path)))
    return [f"{path}::{found}" for found in names if found.startswith(name)]


def _complete_parameters(path: str) -> Iterable[str]:
    found = find_parameters(_parse_or_empty(path), SourceFile(path, _read_or_empty(path)))
    return [f"{name}=" for name in found.with_class_constants().parameters if "." not in name]


def _complete_variants(path: str) -> Iterator[str]:

    yield from (cls.name for cls in _top_level_classes(path) if "variant" in decorator_names(cls))
    yield "all"


def _complete_claims(path: str) -> Iterable[str]:
    names = [*_decorated_methods(path, {*CLAIM_DECORATORS, "cover"})]
    for node in ast.walk(_parse_or_empty(path)):
        match node:
            case ast.keyword("promises", ast.Tuple(items)):
                names += (str(item.value) for item in items if isinstance(item, ast.Constant))
            case ast.Call(ast.Name("aliases"), keywords=keywords):
                names += (keyword.arg for keyword in keywords if keyword.arg)
            case _:
                pass
    return dict.fromkeys([*names, "deadlock", "evaluation"])


def _decorated_methods(path: str, decorators: set[str]) -> Iterable[str]:
    members = (node for cls in _top_level_classes(path) for node in cls.body)
    methods = (member for member in members if decorator_names(member) & decorators)
    return dict.fromkeys(str(getattr(method, "name", "")) for method in methods)


def _complete_models(path: str) -> Iterable[str]:

    try:
        manifest = tomllib.loads(_read_or_empty(str(Path(path).with_suffix(".toml"))))
    except ValueError:
        return ()
    models = manifest.get("models")
    return list(map(str, cast("dict[object, object]", models))) if isinstance(models, dict) else ()


_COMPLETERS_BY_OPTION: Final[Mapping[str, Completer]] = {
    "-p": _complete_parameters,
    "--hidden": lambda path: _decorated_methods(path, {"action"}),
    "--model": _complete_models,
    "--property": _complete_claims,
    "--variant": _complete_variants,
}


def _read_or_empty(path: str) -> str:
    """Return the text of a file, or "" if it is unreadable."""
    try:
        return Path(path).expanduser().read_text("utf-8-sig")
    except (OSError, ValueError):
        return ""


def _parse_or_empty(path: str) -> ast.Module:
    try:
        return ast.parse(_read_or_empty(path))
    except (SyntaxError, ValueError, RecursionError, MemoryError):
        return ast.Module([], [])


def _top_level_classes(path: str) -> list[ast.ClassDef]:
    return [node for node in _parse_or_empty(path).body if isinstance(node, ast.ClassDef)]
