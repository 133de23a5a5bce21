"""Run the examples in `docs/errors`: an invalid spec, the output of `mc`, and the fix.

A `console` block is a session whose commands are run and compared.  If a command is shown without
output, only its exit code is compared.  Any other fenced block is written to `spec.py`, or to the
file named by `title="..."`.  The last section, `## Fixed`, contains replacement files, diffs of
those files, or commands.  If it has no command, the page's first command must accept and compile
it.  If the Python engine can check the first spec, the fixed one must have the same verdicts and
states, unless the page warns that it need not.
`pytest tests/errors --update-golden` regenerates the output.
"""

from __future__ import annotations

import io
import pkgutil
import re
import shlex
import time
from contextlib import ExitStack, redirect_stderr, redirect_stdout
from dataclasses import dataclass
from importlib import import_module
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.behaviour import behaviour
from support.documents.doc_examples import apply_diff
from support.programs import require_program

import modelcheck
from modelcheck.cli.main import run
from modelcheck.engines.sharded.store import folder as store_folder
from modelcheck.engines.sharded.store.folder import exclusive_lock
from modelcheck.loader import import_hooks
from modelcheck.source.diagnostic import Diagnostic


def find_diagnostics() -> set[type[Diagnostic]]:
    """Return every class of the package that declares an error code."""
    found: set[type[Diagnostic]] = set()
    for module in pkgutil.walk_packages(modelcheck.__path__, "modelcheck."):
        source = Path(module.module_finder.find_spec(module.name).origin).read_text("utf-8")
        # Other modules may need an optional dependency, or run a command when imported.
        if re.search(r"""["']MC\d+["']""", source):
            found |= {
                value
                for value in vars(import_module(module.name)).values()
                if isinstance(value, type)
                and issubclass(value, Diagnostic)
                and "code" in vars(value)
            }
    return found


PAGES = Path(__file__).parents[2] / "docs" / "errors"
REJECTION_EXIT_CODES = (2, 150, 255)
CAVEAT = "This change is not an equivalent rewrite in general"
VACUITY_NOTE = """\
note: not run: the vacuity checks for unreached clauses, unused parameters, deadlocks hidden by
        always-enabled actions
"""
"""Every check on the Python tier prints this.  MC203 shows it; other pages have `...` for it."""
DIAGNOSTICS = find_diagnostics()
CODES = sorted(diagnostic.code for diagnostic in DIAGNOSTICS)
SEVERITIES = {diagnostic.code: diagnostic.severity for diagnostic in DIAGNOSTICS}
RETIRED_CODES = [
    f"MC{number}" for number in (107, 121, 131, 144, 157, 197, 201, 202, 209, 271, 276, 283, 376)
]
"""Codes that only earlier versions report.  They keep a page, and are never reused."""

_FENCE = re.compile(r"^```(\w+)(?: title=\"([^\"]+)\")?\n(.*?)^```$", re.MULTILINE | re.DOTALL)
_COMMAND = re.compile(r"^\$ mc (.*)\n((?:(?!\$ mc |\[exit ).*\n)*)\[exit (\d+)\]\n", re.MULTILINE)


@dataclass(frozen=True)
class Block:
    """A fenced code block: a console session or a file."""

    language: str
    title: str | None
    text: str
    is_fix: bool


def parse_blocks(page: str) -> list[Block]:
    fix_offset = page.index("\n## Fixed\n")
    return [
        Block(each[1], each[2], each[3], each.start() > fix_offset)
        for each in _FENCE.finditer(page)
    ]


def run_mc(command: str) -> tuple[str, int]:
    """Run `mc` in process; return its combined stdout and stderr, and its exit code."""
    stream = io.StringIO()
    with redirect_stdout(stream), redirect_stderr(stream):
        code = run(shlex.split(command))
    return "".join(f"{line.rstrip()}\n" for line in stream.getvalue().splitlines()), code


def rerun_session(text: str) -> str:
    """Return the session with each command's actual output and exit code."""

    def rerun_command(command: re.Match[str]) -> str:
        output, code = run_mc(command[1])
        return f"$ mc {command[1]}\n{output if command[2] else ''}[exit {code}]\n"

    assert _COMMAND.sub("", text).strip() == "", "every command must end with `[exit N]`"
    return _COMMAND.sub(rerun_command, text)


def rerun_page(page: str) -> str:
    """Run the page's examples in the current folder; return the page with the actual output."""
    commands: list[str] = []
    fix_has_command = False
    is_advice = re.search("is not compiled, so|order may matter|MC299", page) and CAVEAT not in page
    before = None
    for block in parse_blocks(page):
        if block.language == "console" and is_advice and not commands:
            before = behaviour(Path("spec.py"))
        if block.language == "console":
            actual = rerun_session(block.text)
            commands += [each[1] for each in _COMMAND.finditer(block.text)]
            fix_has_command |= block.is_fix
            page = page.replace(f"```console\n{block.text}```", f"```console\n{actual}```")
        elif block.language == "diff":
            path = Path(block.title or "spec.py")
            path.write_text(apply_diff(path.read_text(encoding="utf-8"), block.text), "utf-8")
        else:
            path = Path(block.title or "spec.py")
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(block.text, encoding="utf-8")
    if not fix_has_command:
        output, code = run_mc(commands[0])
        assert code not in REJECTION_EXIT_CODES, f"the fixed spec is rejected:\n{output}"
        assert "not compiled, so" not in output, f"the fixed spec is not compiled:\n{output}"
        assert "order may matter" not in output, f"the fixed spec needs an order:\n{output}"
    assert before is None or behaviour(Path("spec.py")) == before
    return page


@pytest.mark.thorough
@pytest.mark.parametrize("code", CODES)
def test_a_page_matches_the_actual_output(
    code: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, pytestconfig: pytest.Config
) -> None:
    path = PAGES / f"{code}.md"
    page = path.read_text(encoding="utf-8")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "100")
    if code == "MC119":  # Speed up the clock, so that the load timeout expires early.
        fast_clock = SimpleNamespace(
            monotonic=lambda: 5 * time.monotonic(), process_time=lambda: 5 * time.process_time()
        )
        monkeypatch.setattr(import_hooks, "time", fast_clock)
    if code == "MC655":
        monkeypatch.setenv("PATH", "")
    if code == "MC656":
        require_program("java")
    with ExitStack() as other_search:
        if code == "MC702":
            Path("states").mkdir()
            other_search.enter_context(exclusive_lock(Path("states", "lock"), 0))
            monkeypatch.setattr(store_folder, "LOCK_TIMEOUT_S", 0)
        actual = rerun_page(page)
    if code != "MC203":
        actual = actual.replace(VACUITY_NOTE, "...\n")
    assert page.startswith(f"# {code}: ")
    assert f"{SEVERITIES[code]}[{code}]" in actual or f" [{code}]\n" in actual
    exit_codes = [
        int(each[3])
        for block in parse_blocks(actual)
        if block.is_fix
        for each in _COMMAND.finditer(block.text)
    ]
    assert not [each for each in exit_codes if each in REJECTION_EXIT_CODES]
    if pytestconfig.getoption("--update-golden"):
        path.write_text(actual, encoding="utf-8")
    else:
        assert actual == page


def test_there_is_exactly_one_page_per_code() -> None:
    assert sorted(path.stem for path in PAGES.glob("*.md")) == sorted([*CODES, *RETIRED_CODES])


@pytest.mark.parametrize("code", ["MC107", "MC271", "mc276"])
def test_a_retired_code_is_explained_and_not_reused(code: str) -> None:
    output, exit_code = run_mc(f"explain {code}")
    assert exit_code == 0
    assert output.startswith(f"# {code.upper()}: ")
    assert "retired" in output
    assert code.upper() not in CODES


def test_diagnostic_codes_are_unique() -> None:
    assert len(set(CODES)) == len(CODES)


def test_every_diagnostic_has_a_docstring_for_its_sarif_rule() -> None:
    assert [diagnostic.code for diagnostic in DIAGNOSTICS if not diagnostic.__doc__] == []
