"""The manual's specs are checked, and its console sessions print what they show.

In a session's output, a line `...` matches any lines. Timings are normalised before comparison.
"""

from __future__ import annotations

import ast
import io
import os
import re
import shlex
import shutil
import subprocess
import sys
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path

import pytest
from support.documents.doc_examples import (
    DOCS,
    PAGES,
    REAL_CODE,
    ROOT,
    TUTORIALS,
    WORKED_EXAMPLE,
    Session,
    code_blocks,
    console_sessions,
    example_files,
)
from support.fixtures import ABANDONS_TASKS

from modelcheck import lang
from modelcheck.cli.main import run
from modelcheck.cli.subcommands import explore
from modelcheck.commands.mutate import command as mutate

pytestmark = ABANDONS_TASKS


def command_output(command: str) -> str:
    """Run an `mc` command and return its output, followed by its exit code if that is not 0."""
    printed = io.StringIO()
    with redirect_stdout(printed), redirect_stderr(printed):
        code = run(shlex.split(command))
    return printed.getvalue() + (f"[exit {code}]\n" if code else "")


def fresh_process_output(command: str) -> str:
    """Like `command_output`, in a new process: which model z3 finds depends on its earlier work."""
    arguments = [sys.executable, "-m", "modelcheck", *shlex.split(command)]
    ended = subprocess.run(
        arguments,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
        env=os.environ,  # without the COLUMNS that readline exports
    )
    return ended.stdout + (f"[exit {ended.returncode}]\n" if ended.returncode else "")


def renumbered_members(text: str) -> str:
    """Number names like `Client2` by first mention: each z3 picks its own of symmetric models."""
    numbers: dict[str, int] = {}
    return re.sub(
        r"\b([A-Z][a-z]+)\d+\b",
        lambda member: f"{member[1]}{numbers.setdefault(member[0], len(numbers) + 1)}",
        text,
    )


def normalised_lines(text: str) -> list[str]:
    """Return the non-blank lines, without progress, timings, sample sizes and trailing spaces."""
    text = re.sub(r"plain CPython: (all )?\d.*", "plain CPython", text)
    lines = re.sub(r"\d+\.\d+ s\b", "0.00 s", text).splitlines()
    return [line.rstrip() for line in lines if line.strip() and not line.startswith("progress: ")]


def matches_with_ellipsis(shown: list[str], printed: list[str]) -> bool:
    """Return whether `printed` matches `shown`, in which `...` matches any lines."""
    pattern = "".join(r"(?:.*\n)*?" if line == "..." else f"{re.escape(line)}\\n" for line in shown)
    return re.fullmatch(pattern, "".join(f"{line}\n" for line in printed)) is not None


def session_groups(page: Path) -> list[list[Session]]:
    """Return a page's sessions, in groups that run in order in one folder.

    A tutorial or worked example is one group. Elsewhere, a `--recheck` joins the session that
    writes its certificate.
    """
    if page in (*TUTORIALS, WORKED_EXAMPLE, REAL_CODE):
        return [list(console_sessions(page))]
    groups: list[list[Session]] = []
    for session in console_sessions(page):
        if "--recheck" in session.command:
            groups[-1].append(session)
        else:
            groups.append([session])
    return groups


SESSIONS = [
    pytest.param(page.name, group, id=f"{page.name}-{group[0].command}")
    for page in PAGES
    for group in session_groups(page)
]


@pytest.mark.thorough
@pytest.mark.parametrize(("page", "sessions"), SESSIONS)
def test_a_session_prints_what_the_page_says(
    page: str, sessions: list[Session], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(mutate, "default_workers", lambda: 1)  # starts no processes
    monkeypatch.setattr(explore, "wait_for_interrupt", lambda: None)
    monkeypatch.setattr(explore, "_has_display", lambda: False)
    Path("specs").symlink_to(ROOT / "specs")
    for session in sessions:
        for name, text in session.files.items():
            Path(name).parent.mkdir(exist_ok=True)
            Path(name).write_text(text, encoding="utf-8")
        shows_a_model = "counterexample to induction" in session.printed
        output = (fresh_process_output if shows_a_model else command_output)(session.command)
        texts = (session.printed, output)
        if shows_a_model:
            texts = map(renumbered_members, texts)
        shown, printed = map(normalised_lines, texts)
        assert matches_with_ellipsis(shown, printed), f"{page}: mc {session.command}\n{output}"


@pytest.mark.thorough
@pytest.mark.parametrize(
    "session", list(console_sessions(ROOT / "examples/chat/README.md")), ids=lambda s: s.command
)
def test_the_chat_example_prints_what_its_readme_says(
    session: Session, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.chdir(shutil.copytree(ROOT / "examples/chat", tmp_path / "chat"))
    output = command_output(session.command)
    shown, printed = normalised_lines(session.printed), normalised_lines(output)
    assert matches_with_ellipsis(shown, printed), output


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
def test_every_file_on_a_page_is_checked_there(page: Path) -> None:
    commands = " ".join(session.command for session in console_sessions(page))
    files = example_files(page)
    checked = {name for name in files if f"check {name}" in commands}
    imports = (re.findall(r"^from (\w+) import", files[name], re.MULTILINE) for name in checked)
    imported = {f"{module}.py" for modules in imports for module in modules}
    assert files.keys() - checked - imported == set()


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
def test_the_python_blocks_on_a_page_parse(page: Path) -> None:
    for block in code_blocks(page, "python"):
        ast.parse(block)


def test_the_reference_lists_every_public_name_of_the_language() -> None:
    text = (DOCS / "reference/language/summary.md").read_text(encoding="utf-8")
    table = text.partition("## API index\n")[2].partition("\n## ")[0]
    first = " ".join(re.findall(r"^\| (.*?) \|", table, re.MULTILINE))
    listed = set(re.findall(r"`@?(\w+)`", first))
    assert listed == set(lang.PUBLIC_NAMES)
