"""The console sessions in the Markdown pages of `sessions/` print what they show.

A `python` block whose first line is a comment with a file name creates that file. A `console` block
has commands after `$ `, their output on either stream, and `[exit N]` if the exit code is not 0. A
page's commands run in one folder, in which `specs` links to the project's specs. Timings and hashes
are masked before comparison.
"""

from __future__ import annotations

import io
import re
import shlex
from contextlib import redirect_stderr, redirect_stdout
from dataclasses import dataclass
from pathlib import Path

import pytest

from modelcheck.cli.main import run

HERE = Path(__file__).parent
PAGES = sorted(HERE.glob("sessions/*.md"))

_CONSOLE = re.compile(r"^```console\n(.*?)^```$", re.MULTILINE | re.DOTALL)
_MASKS = (
    (r"\d+\.\d+ s\b", "0.00 s"),
    (r'"(compile|explore|total)": [\d.e-]+', r'"\1": 0'),
    (r"plain CPython: (all )?\d.*", "plain CPython: .."),
    (r'"(steps|stored_states)": \d+(?=,\s+"(stored_states|traces)")', r'"\1": 0'),
    (r"sha256:[0-9a-f]+", "sha256:.."),
    (r"Python 3\.\d+\.\d+", "Python 3"),
    ("integer division or modulo by zero", "division by zero"),  # Python 3.14's wording
)


@dataclass(frozen=True)
class Command:
    """A command on a page, its line number and its expected output."""

    line: int
    words: tuple[str, ...]
    printed: str


def page_files(page: str) -> dict[str, str]:
    """Return the files that a page creates, by name."""
    blocks = re.findall(r"^```python\n# (\S+\.py)\n(.*?)^```$", page, re.MULTILINE | re.DOTALL)
    return {name: f"# {name}\n{text}" for name, text in blocks}


def page_commands(page: str) -> list[Command]:
    """Return the commands of a page, in order."""
    commands: list[Command] = []
    for block in _CONSOLE.finditer(page):
        first = page[: block.start(1)].count("\n") + 1
        lines = block[1].splitlines()
        starts = [n for n, line in enumerate(lines) if line.startswith("$ ")]
        for start, end in zip(starts, [*starts[1:], len(lines)], strict=True):
            words = tuple(shlex.split(lines[start][2:]))
            commands.append(Command(first + start, words, "\n".join(lines[start + 1 : end])))
    return commands


def command_output(words: tuple[str, ...]) -> str:
    """Run a command and return its output, followed by its exit code if that is not 0."""
    assert words[0] == "mc"
    printed = io.StringIO()
    with redirect_stdout(printed), redirect_stderr(printed):
        code = run(words[1:])
    return printed.getvalue() + (f"[exit {code}]\n" if code else "")


def mask_volatile(text: str) -> str:
    """Mask timings, sample sizes, hashes and versions, and strip trailing whitespace."""
    for pattern, form in _MASKS:
        text = re.sub(pattern, form, text)
    return "\n".join(line.rstrip() for line in text.splitlines()).strip("\n")


def regenerate_page(page: str) -> str:
    """Return the page with each command's current output."""

    def session(block: re.Match[str]) -> str:
        lines: list[str] = []
        for line in block[1].splitlines():
            if line.startswith("$ "):
                lines += [line, mask_volatile(command_output(tuple(shlex.split(line[2:]))))]
        return "\n".join(["```console", *filter(None, lines), "```"])

    return _CONSOLE.sub(session, page)


@pytest.mark.thorough
@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
def test_the_sessions_of_a_page_print_what_it_says(
    page: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, request: pytest.FixtureRequest
) -> None:
    text = page.read_text(encoding="utf-8")
    (tmp_path / "specs").symlink_to(HERE.parents[1] / "specs")
    for name, content in page_files(text).items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(content, encoding="utf-8")
    monkeypatch.chdir(tmp_path)
    if request.config.getoption("--update-golden"):
        text = regenerate_page(text)
        page.write_text(text, encoding="utf-8")
        return
    commands = page_commands(text)
    assert commands, "a page without a session tests nothing"
    for command in commands:
        location = f"{page.name}:{command.line}: {shlex.join(command.words)}"
        assert mask_volatile(command_output(command.words)) == mask_volatile(command.printed), (
            location
        )
