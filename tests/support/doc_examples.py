"""The pages that teach: the files that they show, and the sessions with what these print.

A `python` block whose first line is a comment with a file's name makes that file.  One that begins
with `# lock.py, changed` changes it: a method or class stands in the place of that of its name, or
after the others; where its body is `...`, only its marks change.  A `console` block has commands
after `$ `, what they print, and `[exit N]` where that is not 0.  A command sees the files as they
are at its place on the page.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from dataclasses import dataclass
from operator import itemgetter
from pathlib import Path
from typing import TypeAlias

from modelcheck.commands.init import starter_files

ROOT = Path(__file__).parents[2]
DOCS = ROOT / "docs"
TAUGHT = ("tutorial.md", "language.md", "cookbook.md", "manifests.md", "byzantine.md")
PAGES = [ROOT / "README.md", *(DOCS / name for name in TAUGHT)]

_BLOCK = re.compile(r"^```(\w+)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
_NAME = re.compile(r"# (\S+\.py)(, changed)?\n")

_Definition: TypeAlias = ast.FunctionDef | ast.ClassDef


@dataclass(frozen=True)
class Session:
    """A command of `mc`, what is printed below it, and the files that it sees, by name."""

    command: str
    printed: str
    files: dict[str, str]


def blocks(page: Path, language: str) -> list[str]:
    """Return the blocks of a page that are in `language`."""
    return [text for written, text in _blocks(page) if written == language]


def files(page: Path) -> dict[str, str]:
    """Return the files that a page shows, by name, as they are at its end."""
    found: dict[str, str] = {}
    for block in blocks(page, "python"):
        found |= _shown(found, block)
    return found


def sessions(page: Path) -> Iterator[Session]:
    """Yield the commands of `mc` on a page, from top to bottom."""
    found: dict[str, str] = {}
    for language, text in _blocks(page):
        if language == "python":
            found |= _shown(found, text)
        elif language == "console":
            for part in f"\n{text}".split("\n$ ")[1:]:
                command, _, printed = part.partition("\n")
                if command.startswith("mc "):
                    yield Session(command[3:], printed, dict(found))
                if command.startswith("mc init "):
                    made = starter_files(command.split()[2])
                    found |= {str(path): made[path] for path in made}


def _blocks(page: Path) -> list[tuple[str, str]]:
    text = page.read_text(encoding="utf-8")
    return [(block[1], block[2]) for block in _BLOCK.finditer(text)]


def _shown(found: dict[str, str], block: str) -> dict[str, str]:
    """Return the file that a block makes or changes, if it does."""
    match = _NAME.match(block)
    if match is None:
        return {}
    return {match[1]: _changed(found[match[1]], block) if match[2] else block}


def _changed(text: str, part: str) -> str:
    """Return `text` with the classes and methods of `part`."""
    lines = text.splitlines()
    edits = _edits(ast.parse(text).body, ast.parse(part).body, part, gap="\n\n")
    downwards = sorted(edits, key=itemgetter(0))
    for start, end, source in reversed(downwards):  # so that the places above stay where they are
        lines[start:end] = source.splitlines()
    return "\n".join(lines) + "\n"


def _edits(
    old: list[ast.stmt], new: list[ast.stmt], part: str, gap: str
) -> Iterator[tuple[int, int, str]]:
    """Yield for each definition in `new` the lines in whose place it stands, and its text."""
    known = {each.name: each for each in old if isinstance(each, _Definition)}
    end = old[-1].end_lineno or 0
    added = ""
    for node in new:
        assert isinstance(node, _Definition)
        source = "\n".join(part.splitlines()[_first(node) - 1 : node.end_lineno])
        same = known.get(node.name)
        if same is None:
            added += f"{gap}{source}\n"
        elif isinstance(same, ast.ClassDef):
            yield from _edits(same.body, node.body, part, gap="\n")
        elif ast.unparse(node.body[0]) == "...":
            marks = "\n".join(part.splitlines()[_first(node) - 1 : node.lineno - 1])
            yield _first(same) - 1, same.lineno - 1, marks
        else:
            yield _first(same) - 1, same.end_lineno or 0, source
    if added:
        yield end, end, added


def _first(node: _Definition) -> int:
    """Return the line in which a definition begins, with its marks."""
    return min([node.lineno, *(mark.lineno for mark in node.decorator_list)])
