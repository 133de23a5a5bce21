"""The fixtures `mc` and `write`, which `conftest.py` gives to every test.

    def test_a_counter_holds(mc, write):
        done = mc("check --engine python", write("counter.py", COUNTER))
        assert done.code == 0
        assert "4 states" in done.flat

A file that always needs the same options or template adds them in a fixture with another name.
"""

from __future__ import annotations

import gc
import json
import shlex
from collections.abc import Iterator
from dataclasses import dataclass
from inspect import CORO_CREATED, getcoroutinestate
from pathlib import Path
from types import CoroutineType
from typing import Any, Protocol

import pytest

from modelcheck.cli.main import run


@dataclass(frozen=True)
class Output:
    """The exit code of a command, and what it has printed."""

    code: int
    out: str
    err: str

    @property
    def text(self) -> str:
        """Stdout, and then stderr."""
        return self.out + self.err

    @property
    def flat(self) -> str:
        """`text` on one line with single spaces, so that a phrase is found wherever it wraps."""
        return " ".join(self.text.split())

    @property
    def flat_out(self) -> str:
        """Like `flat`, but without stderr."""
        return " ".join(self.out.split())

    @property
    def json(self) -> dict[str, Any]:
        """The report of a command with `--json`."""
        assert self.out, f"exit code {self.code}, and no report: {self.err}"
        return json.loads(self.out)

    @property
    def verdicts(self) -> dict[str, str]:
        """The verdict of each claim in `json`, by its name."""
        return {claim["name"]: claim["verdict"] for claim in self.json["properties"]}


class Mc(Protocol):
    def __call__(self, line: str, *arguments: str | Path) -> Output: ...


class Write(Protocol):
    def __call__(self, name: str | Path, text: str = "") -> Path: ...


@pytest.fixture
def mc(request: pytest.FixtureRequest) -> Mc:
    """Run `mc` in this process. The first argument is split as by a shell; the others stay whole.

    To include the output of child processes, the test must also use the fixture `capfd`.
    """
    capture = request.getfixturevalue("capfd" if "capfd" in request.fixturenames else "capsys")

    def run_command(line: str, *arguments: str | Path) -> Output:
        code = run([*shlex.split(line), *map(str, arguments)])
        return Output(code, *capture.readouterr())

    return run_command


@pytest.fixture
def write(tmp_path: Path) -> Write:
    """Write a UTF-8 file below `tmp_path`, create its folders, and return its absolute path."""

    def write_file(name: str | Path, text: str = "") -> Path:
        path = tmp_path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
        return path

    return write_file


ABANDONS_TASKS = [
    pytest.mark.filterwarnings("ignore:coroutine .* was never awaited:RuntimeWarning"),
    pytest.mark.usefixtures("close_abandoned_coroutines"),
]
"""The marks of a module that checks asyncio code: each restart with paths abandons a task."""


@pytest.fixture(scope="module")
def close_abandoned_coroutines() -> Iterator[None]:
    """Keep their warnings out of later modules, in which a cache may release them."""
    yield
    for obj in gc.get_objects():
        if type(obj) is CoroutineType and getcoroutinestate(obj) == CORO_CREATED:
            obj.close()
