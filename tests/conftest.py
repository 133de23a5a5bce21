"""What all tests share: reviewed text, the option that writes it anew, and how cases are drawn.

Made-up cases are the same in every run, so that a change is what turns a test red.
`pytest --hypothesis-profile=search` draws others.
"""

from __future__ import annotations

import gc
import json
import os
import signal
import sys
import threading
from collections.abc import Callable, Generator
from importlib.util import find_spec
from pathlib import Path
from types import SimpleNamespace
from typing import Final

import pytest
from hypothesis import settings
from support.golden import Golden
from support.json_schema import faults

from modelcheck.report import json_diagnostics

if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
    # As of a shell's job in the background, which hands it on: Ctrl-C is tested all the same.
    signal.signal(signal.SIGINT, signal.default_int_handler)

os.environ.pop("COLUMNS", None)  # reports are as wide as they are where nothing says how wide

_ROOM: Final = 33_000
"""How many values the stack of the frame around a test may have: a little over 256 KiB, for which
the next piece has 512 KiB."""

_LONG: Final = 20_000
"""How many characters a report has that is too long to be held to its schema."""

_GARBAGE: Final = 100_000
"""After how many new objects there is a search for garbage among them."""

settings.register_profile("fixed", derandomize=True)
settings.register_profile("search", derandomize=False)
settings.load_profile("fixed")


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--update-golden",
        action="store_true",
        help="write what is printed now into the golden files; then read the diff",
    )


def pytest_ignore_collect(collection_path: Path) -> bool | None:
    """Leave specs that tests are about to these: as tests of their own, many would fail."""
    is_other = collection_path.suffix == ".py" and not collection_path.name.startswith("test_")
    return True if is_other else None


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Measure no coverage where two ways to one answer are compared: it takes twice the time.

    All other tests of a file run in one worker, where what they share is made once.
    """
    differential = Path(__file__).parent / "differential"
    for each in items:
        if differential in each.path.parents:
            each.add_marker(pytest.mark.no_cover)
        elif each.get_closest_marker("xdist_group") is None:
            each.add_marker(pytest.mark.xdist_group(each.path.stem))


def pytest_collection_finish() -> None:
    """Search for garbage seldom, and not in what stays: it takes a fifth of the time otherwise."""
    gc.collect()
    gc.freeze()
    gc.set_threshold(_GARBAGE)


def _roomy(test: Callable[..., object]) -> Callable[..., object]:
    """Give a test that is called with room for deep calls.

    CPython keeps frames in pieces of memory of 16 KiB, and takes and frees one in each call that
    crosses their border: deep in pytest that can be most calls of an interpreter that calls
    itself, and takes a fifth of the time.  A frame with a large stack gets a large piece.
    """

    def call(**arguments: object) -> object:
        return test(**arguments)

    call.__code__ = call.__code__.replace(co_stacksize=_ROOM)
    return call


@pytest.hookimpl(wrapper=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> Generator[None, object, object]:
    """Run a test that is marked `no_cover` without tracing, in a worker of pytest-xdist as well.

    pytest-cov starts coverage twice in a worker, one inside the other, and pauses the inner one.
    """
    pyfuncitem.obj = _roomy(pyfuncitem.obj)
    if pyfuncitem.get_closest_marker("no_cover") is None:
        return (yield)
    here, in_threads = sys.gettrace(), threading.gettrace()
    sys.settrace(None)
    threading.settrace(None)
    try:
        return (yield)
    finally:
        sys.settrace(here)
        threading.settrace(in_threads)


@pytest.fixture(scope="session", autouse=True)
def _described() -> Generator[None]:
    """Hold every report in JSON that the tests make in their own process to its schema.

    Of long ones, which take long, there are shorter ones of the same form.
    """
    if find_spec("jsonschema") is None:
        yield
        return

    def dumps(report: dict[str, object], *, ensure_ascii: bool) -> str:
        text = json.dumps(report, ensure_ascii=ensure_ascii)
        if report.get("schema") == "modelcheck/1" and len(text) < _LONG:
            assert faults(report) == []
        return text

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(json_diagnostics, "json", SimpleNamespace(dumps=dumps))
        yield


@pytest.fixture
def golden(request: pytest.FixtureRequest) -> Golden:
    """Give the comparison of text with a reviewed file of `tests/golden`."""
    return Golden(update=bool(request.config.getoption("--update-golden")))
