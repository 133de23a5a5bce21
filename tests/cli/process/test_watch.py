"""`mc check --watch` in a terminal, as the problem matcher in the manual reads it."""

from __future__ import annotations

import json
import os
import re
import sys
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path

import pexpect
import psutil
import pytest

from modelcheck.cli.main import run

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="needs a pseudo-terminal")

PAGE = (Path(__file__).parents[3] / "docs/how-to/counterexamples.md").read_text(encoding="utf-8")
(TASK,) = json.loads(PAGE.split("```json")[1].split("```")[0])["tasks"]
MATCHER = TASK["problemMatcher"]
SPEC = """\
from modelcheck.lang import Spec, action, cover, init, invariant


class Ring(Spec):
    token: int

    @init
    def start(self) -> None:
        self.token = 0

    @action
    def pass_on(self) -> None:
        self.token = (self.token + 1) % 4

    @invariant
    def small(self) -> bool:
        return self.token < 4

    @cover
    def last(self) -> bool:
        return self.token == 3
"""
Problem = tuple[str, str, str, int]


class Session:
    """The task of the page, running on `ring.py` in `folder`."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.write("ring.py", SPEC)
        words = [each.replace("${relativeFile}", "ring.py") for each in TASK["args"]]
        self.process = pexpect.spawn(
            sys.executable,
            ["-m", "modelcheck", *words, "--engine", "python"],
            cwd=folder,
            env={**os.environ, "NO_COLOR": "1"},
            encoding="utf-8",
            timeout=60,
        )
        self.output = ""

    def write(self, name: str, text: str) -> None:
        path = self.folder / name
        path.parent.mkdir(exist_ok=True)
        (self.folder / "saving~").write_text(text, encoding="utf-8")
        (self.folder / "saving~").replace(path)

    def next_check(self) -> list[Problem]:
        """Return the severity, code, file and line of each problem of the next check."""
        self._lines_until(MATCHER["background"]["beginsPattern"])
        lines = self._lines_until(MATCHER["background"]["endsPattern"])
        self.output = "\n".join(lines)
        first, second = MATCHER["pattern"]
        return [
            (a[first["severity"]], a[first["code"]], b[second["file"]], int(b[second["line"]]))
            for head, place in pairwise(lines)
            if (a := re.search(first["regexp"], head)) and (b := re.search(second["regexp"], place))
        ]

    def save(self, text: str, name: str = "ring.py") -> list[Problem]:
        self.write(name, text)
        return self.next_check()

    def _lines_until(self, pattern: str) -> list[str]:
        lines: list[str] = []
        while not (lines and re.search(pattern, lines[-1])):
            self.process.expect_exact("\r\n")
            lines.append(self.process.before.rpartition("\r")[2])
        return lines


@pytest.fixture(scope="module")
def session(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Session]:
    session = Session(tmp_path_factory.mktemp("watch"))
    try:
        assert session.next_check() == []
        yield session
    finally:
        session.process.close(force=True)


@pytest.mark.parametrize(
    ("old", "new", "problem"),
    [
        ("< 4", "< 3", ("error", "invariant", "ring.py", 16)),
        ("== 3", "== 4", ("error", "cover", "ring.py", 20)),
        ("% 4", "% (4 if self.token < 3 else 0)", ("error", "evaluation", "ring.py", 12)),
        ("token = 0", "token = = 0", ("error", "MC104", "ring.py", 9)),
    ],
)
def test_the_matcher_locates_each_problem_of_a_save(
    session: Session, old: str, new: str, problem: Problem
) -> None:
    assert session.save(SPEC.replace(old, new)) == [problem]


def test_a_module_on_a_computed_path_is_watched_while_missing_and_broken(session: Session) -> None:
    spec = SPEC.replace("< 4", "< LIMIT").replace(
        "\n\n\n", "\nimport sys; sys.path.append('lib')\nfrom limits import LIMIT\n", 1
    )
    assert session.save(spec) == [("error", "MC109", "ring.py", 3)]
    assert session.save("LIMIT = (", "lib/limits.py")
    assert session.save("LIMIT = 4", "lib/limits.py") == []
    assert "exit code 0" in session.output
    assert session.save("LIMIT = 3", "lib/limits.py") == [("error", "invariant", "ring.py", 16)]


def test_a_spec_that_ends_its_process_does_not_end_the_watch(session: Session) -> None:
    session.save(f"import os; os._exit(0)\n{SPEC}")
    assert "MC374" in session.output
    assert "exit code 20" in session.output
    assert session.save(SPEC) == []
    assert "exit code 0" in session.output


@pytest.mark.thorough
def test_a_save_cancels_the_search_and_ctrl_c_leaves_no_process(session: Session) -> None:
    endless = "print('loaded')\n" + SPEC.replace(" % 4", "").replace("< 4", ">= 0")
    session.write("ring.py", endless)
    session.process.expect_exact("loaded")
    processes = psutil.Process(session.process.pid).children(recursive=True)
    session.write("ring.py", SPEC.replace("< 4", "< 3"))
    session.process.expect_exact("] cancelled")
    assert session.next_check() == [("error", "invariant", "ring.py", 16)]
    session.process.sendintr()
    session.process.expect(pexpect.EOF)
    assert session.process.wait() == 12
    assert processes
    assert not any(each.is_running() for each in processes)


@pytest.mark.thorough
def test_watch_cannot_be_combined_with_a_store(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["check", "ring.py", "--watch", "--store", str(tmp_path)]) == 2
    assert "`--watch` and `--store` cannot be combined" in capsys.readouterr().err
