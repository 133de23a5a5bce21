"""Extract example files and console sessions from the documentation.

A `python` block whose first line is a file name in a comment creates that file. A block that starts
with `# lock.py, changed` patches it: each class or method replaces the one of the same name or is
appended. A `diff` block edits the file that its first line names in the same way. A `console` block
holds commands after `$ `, their output, and `[exit N]` unless N is 0. A command sees the files as
they are at that point of the page. `$ cp PATH .` at the start of a block copies a repository file.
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

ROOT = Path(__file__).parents[3]
DOCS = ROOT / "docs"
TUTORIALS = [DOCS / "tutorial/tutorial.md", DOCS / "tutorial/processes.md"]
WORKED_EXAMPLE = DOCS / "how-to/worked-example.md"
REAL_CODE = DOCS / "how-to/real-code.md"
GUIDES = (
    "reference/language/summary.md",
    "reference/language/specs.md",
    "reference/language/liveness.md",
    "reference/language/processes.md",
    "reference/language/components.md",
    "reference/language/compiled-subset.md",
    "reference/language/not-compiled.md",
    "how-to/byzantine.md",
    "how-to/ci.md",
    "how-to/counterexamples.md",
    "how-to/faults.md",
    "how-to/large-models.md",
    "how-to/from-tla.md",
    "how-to/proofs.md",
    "reference/proofs.md",
    "explanation/soundness.md",
    "reference/guarantees.md",
)
PAGES = [
    ROOT / "README.md",
    *TUTORIALS,
    WORKED_EXAMPLE,
    REAL_CODE,
    *(DOCS / name for name in GUIDES),
    ROOT / "tests/docs/byzantine_sessions.md",
]

_BLOCK = re.compile(r'^```(\w+(?: title="logs/\S+")?)\n(.*?)^```$', re.MULTILINE | re.DOTALL)
_COPY = re.compile(r"\$ cp (\S+) \.\n")
_NAME = re.compile(r"# (\S+\.py)(, changed)?\n")

_Definition: TypeAlias = ast.FunctionDef | ast.ClassDef


@dataclass(frozen=True)
class Session:
    """An `mc` command, its documented output, and the files that it sees."""

    command: str
    printed: str
    files: dict[str, str]


def code_blocks(page: Path, language: str) -> list[str]:
    return [text for block_language, text in _fenced_blocks(page) if block_language == language]


def example_files(page: Path) -> dict[str, str]:
    """Return the final contents of a page's example files, by name."""
    contents: dict[str, str] = {}
    for language, text in _fenced_blocks(page):
        contents |= _file_from_block(contents, language, text)
    return contents


def console_sessions(page: Path) -> Iterator[Session]:
    """Yield a page's `mc` sessions in order."""
    contents: dict[str, str] = {}
    for language, text in _fenced_blocks(page):
        contents |= _file_from_block(contents, language, text)
        if "title=" in language:
            contents[language.split('"')[1]] = text
        elif language == "console":
            for part in f"\n{text}".split("\n$ ")[1:]:
                command, _, printed = part.partition("\n")
                if command.startswith("mc "):
                    yield Session(command[3:], printed, dict(contents))
                if command.startswith("mc init "):
                    starter = starter_files(command.split()[2])
                    contents |= {str(path): starter[path] for path in starter}


def apply_diff(text: str, diff: str) -> str:
    """Apply the hunks of `diff`, which are separated by `@@` and must each match once."""
    for hunk in diff.split("@@\n"):
        lines = [each if each != "\n" else " \n" for each in hunk.splitlines(keepends=True)]
        before, after = ("".join(x[1:] for x in lines if x[0] != sign) for sign in "+-")
        assert text.count(before) == 1, before
        text = text.replace(before, after)
    return text


def _fenced_blocks(page: Path) -> list[tuple[str, str]]:
    text = page.read_text(encoding="utf-8")
    return [(block[1], block[2]) for block in _BLOCK.finditer(text)]


def _file_from_block(contents: dict[str, str], language: str, block: str) -> dict[str, str]:
    """Return the file that `block` copies, creates or patches, if any."""
    if copy := _COPY.match(block):
        return {Path(copy[1]).name: (ROOT / copy[1]).read_text(encoding="utf-8")}
    match = _NAME.match(block)
    if match is None:
        return {}
    if language == "diff":
        return {match[1]: apply_diff(contents[match[1]], block[match.end() :])}
    return {match[1]: _apply_patch(contents[match[1]], block) if match[2] else block}


def _apply_patch(text: str, patch: str) -> str:
    """Return `text` patched with the classes and methods of `patch`."""
    lines = text.splitlines()
    edits = _patch_edits(ast.parse(text).body, ast.parse(patch).body, patch, gap="\n\n")
    downwards = sorted(edits, key=itemgetter(0))
    for start, end, source in reversed(downwards):  # bottom up, so that line numbers stay valid
        lines[start:end] = source.splitlines()
    return "\n".join(lines) + "\n"


def _patch_edits(
    old: list[ast.stmt], new: list[ast.stmt], patch: str, gap: str
) -> Iterator[tuple[int, int, str]]:
    """Yield a (start line, end line, replacement) edit for each definition in `new`."""
    existing = {each.name: each for each in old if isinstance(each, _Definition)}
    end = old[-1].end_lineno or 0
    added = ""
    for node in new:
        assert isinstance(node, _Definition)
        source = "\n".join(patch.splitlines()[_first_line(node) - 1 : node.end_lineno])
        same = existing.get(node.name)
        if same is None:
            added += f"{gap}{source}\n"
        elif isinstance(same, ast.ClassDef):
            yield from _patch_edits(same.body, node.body, patch, gap="\n")
        else:
            yield _first_line(same) - 1, same.end_lineno or 0, source
    if added:
        yield end, end, added


def _first_line(node: _Definition) -> int:
    """Return the first line of a definition, including its decorators."""
    return min([node.lineno, *(decorator.lineno for decorator in node.decorator_list)])
