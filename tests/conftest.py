"""Shared pytest configuration: golden files, Hypothesis profiles and speed-ups.

Generated cases are deterministic, so that only a code change can make a test fail. `pytest
--hypothesis-profile=search` draws new ones.
"""

from __future__ import annotations

import atexit
import gc
import itertools
import json
import os
import pkgutil
import re
import signal
import sys
import threading
import time
import traceback
from collections.abc import Callable, Generator
from importlib.util import find_spec
from pathlib import Path
from types import SimpleNamespace
from typing import Final

import pytest
from hypothesis import settings
from support.documents.json_schema import schema_errors
from support.fixtures import close_abandoned_coroutines, mc, write  # noqa: F401  # fixtures
from support.golden import Golden

from modelcheck.commands.check.plan import TIER_TRIAL_STEPS
from modelcheck.engines.options import OptLevel
from modelcheck.host import supervisor
from modelcheck.report import json_diagnostics

pytest_plugins = ["support.processor_times", "support.programs", "support.selection"]

if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
    # A shell's background job inherits an ignored SIGINT, but Ctrl-C must still be testable.
    signal.signal(signal.SIGINT, signal.default_int_handler)

os.environ.pop("COLUMNS", None)  # use the default report width
os.environ["MODELCHECK_CACHE"] = str(Path(__file__).parents[1] / ".modelcheck_cache")
os.environ["MODELCHECK_STRICT"] = "1"  # An error that users would survive fails its test.

_STACK_SLOTS: Final = 33_000
"""Stack slots of the frame around a test: just over 256 KiB, so that it gets a 512 KiB chunk."""

_MAX_VALIDATED_CHARS: Final = 20_000
"""Reports of this many characters or more are not validated against the schema."""

_GC_THRESHOLD: Final = 100_000
"""Allocations between garbage collections."""

_BUDGET_FACTOR: Final = 2.0
"""Multiplies the default budgets of processor time, since coverage halves the speed."""

_TRIAL_STEPS: Final = "modelcheck.commands.check.plan.TIER_TRIAL_STEPS"
_SHOWN_TO_USERS: Final = frozenset({"docs", "errors", "golden", "test_sessions.py"})
_CROSS_CHECK_BUDGETS: Final = (
    "modelcheck.runner.cross_check.comparison._BASE_WORK",
    "modelcheck.proofs.prove.cross_check.comparison._MAX_STEPS",
    "modelcheck.proofs.prove.cross_check.comparison._MAX_WORK",
)
_FOLDER_NUMBERS: Final = itertools.count()

gc.disable()  # until collection ends: it creates long-lived objects and little garbage
atexit.register(gc.freeze)  # Python would take seconds to collect the caches as it exits.

settings.register_profile("fixed", derandomize=True, deadline=None)
settings.register_profile("search", derandomize=False, deadline=None)
settings.load_profile("fixed")


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--update-golden",
        action="store_true",
        help="rewrite the golden files with the current output; then review the diff",
    )
    parser.addoption(
        "--opt-level",
        choices=[level.name for level in OptLevel],
        help="compile every native search that runs in process at this level",
    )


def pytest_ignore_collect(collection_path: Path) -> bool | None:
    """Do not collect helper modules and sample specs, many of which fail on purpose."""
    is_other = collection_path.suffix == ".py" and not collection_path.name.startswith("test_")
    return True if is_other else None


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector: pytest.Collector) -> Generator[None, object, object]:
    """Let one worker at a time import a test file, so that only the first rewrites its asserts."""
    if sys.platform == "win32" or not isinstance(collector, pytest.Module):
        return (yield)
    import fcntl

    with collector.path.open("rb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        try:
            return (yield)
        finally:
            fcntl.flock(file, fcntl.LOCK_UN)  # A forked child may have inherited the descriptor.


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Disable coverage for differential tests, where it doubles the time."""
    for item in items:
        if item.nodeid.startswith("tests/differential/"):
            item.add_marker(pytest.mark.no_cover)


def pytest_collection_finish() -> None:
    """Freeze long-lived objects and collect rarely; GC otherwise takes a fifth of the time."""
    gc.collect()
    gc.freeze()
    gc.set_threshold(_GC_THRESHOLD)
    gc.enable()


@pytest.fixture(scope="module", autouse=True)
def _freeze_what_a_file_has_cached() -> Generator[None]:
    """Keep full collections short: otherwise each takes a second to visit the growing caches."""
    yield
    gc.collect()
    gc.freeze()


def _with_large_stack(test: Callable[..., object]) -> Callable[..., object]:
    """Wrap a test in a frame that makes CPython allocate one large stack chunk.

    CPython stores frames in 16 KiB chunks, and allocates and frees one on every call that crosses a
    chunk boundary. Under pytest's deep stack, that can cost a recursive interpreter a fifth of its
    time.
    """

    def call(**arguments: object) -> object:
        return test(**arguments)

    call.__code__ = call.__code__.replace(co_stacksize=_STACK_SLOTS)
    return call


@pytest.hookimpl(wrapper=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> Generator[None, object, object]:
    """Run a test that is marked `no_cover` without tracing, in a worker of pytest-xdist as well.

    pytest-cov starts coverage twice in a worker, one inside the other, and pauses the inner one.
    """
    pyfuncitem.obj = _with_large_stack(pyfuncitem.obj)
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
def _validate_json_reports() -> Generator[None]:
    """Validate every JSON report that the tests produce in-process against the schema.

    Long reports are skipped for speed; shorter ones have the same shape.
    """
    if find_spec("jsonschema") is None:
        yield
        return

    def dumps(report: dict[str, object], *, ensure_ascii: bool) -> str:
        text = json.dumps(report, ensure_ascii=ensure_ascii)
        if report.get("schema") == "modelcheck/1" and len(text) < _MAX_VALIDATED_CHARS:
            assert schema_errors(report) == []
        return text

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(json_diagnostics, "json", SimpleNamespace(dumps=dumps))
        yield


@pytest.fixture(scope="session", autouse=True)
def _fork_despite_xdist() -> Generator[None]:
    """Fork children as `mc` does, although pytest-xdist has a thread: they inherit monkeypatches.

    Threads that earlier tests left in our own code, which may hold LLVM's lock, must end first.
    """
    package = str(Path(supervisor.__file__).parents[1])

    def has_our_threads() -> bool:
        frames = sys._current_frames()  # noqa: SLF001
        del frames[threading.get_ident()]
        stacks = (traceback.walk_stack(frame) for frame in frames.values())
        return any(
            frame.f_code.co_filename.startswith(package) for each in stacks for frame, _ in each
        )

    def can_fork() -> bool:
        for _ in range(500):
            if not has_our_threads():
                return sys.platform == "linux"
            time.sleep(0.01)
        return False

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(supervisor, "can_fork", can_fork)
        yield


@pytest.fixture(scope="session", autouse=True)
def _generous_search_budgets() -> Generator[None]:
    """Let secondary searches finish on a slow machine. A test of a budget sets it itself."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("modelcheck.limits.BUDGET_FACTOR", _BUDGET_FACTOR)
        yield


@pytest.fixture(scope="session", autouse=True)
def _skip_tier_trial() -> Generator[None]:
    """Let accelerators search: the tier would decide any small spec before they run."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(_TRIAL_STEPS, 0)
        yield


@pytest.fixture(scope="module", autouse=True)
def _restore_tier_trial(request: pytest.FixtureRequest) -> Generator[None]:
    """Let the manual and the golden files show what a user gets."""
    with pytest.MonkeyPatch.context() as patch:
        if _SHOWN_TO_USERS & {request.path.parent.name, request.path.name}:
            patch.setattr(_TRIAL_STEPS, TIER_TRIAL_STEPS)
        yield


@pytest.fixture(scope="session", autouse=True)
def _forced_opt_level(request: pytest.FixtureRequest) -> Generator[None]:
    """Apply `--opt-level`, whatever level a test asks for."""
    with pytest.MonkeyPatch.context() as patch:
        if name := request.config.getoption("--opt-level"):
            module = "modelcheck.engines.native.jit.tiered_compilation"
            patch.setattr(f"{module}.IRModule.acceptable_levels", lambda *_: (OptLevel[name],))
            patch.setattr(f"{module}._next_levels", lambda units, *_: [OptLevel[name]] * len(units))
        yield


@pytest.fixture(autouse=True)
def _short_cross_check(request: pytest.FixtureRequest) -> Generator[None]:
    """Shorten the default cross-check in slow tests of other things. Traces are still replayed.

    Quick tests keep the whole budget: there it finds faults that they do not look for.
    """
    test = request.node
    with pytest.MonkeyPatch.context() as patch:
        if (
            test.nodeid.startswith(("tests/cli/", "tests/unit/"))
            and test.path.name not in _SHOWN_TO_USERS
            and test.get_closest_marker("thorough")
            and not test.get_closest_marker("full_cross_check")
        ):
            for name in _CROSS_CHECK_BUDGETS:
                patch.setattr(name, pkgutil.resolve_name(name) // 10)
        yield


@pytest.fixture
def tmp_path(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Replace pytest's fixture, which lists the folders of all earlier tests to find a number."""
    name = re.sub(r"\W", "_", request.node.name)[:26]
    return tmp_path_factory.mktemp(f"{name}_{next(_FOLDER_NUMBERS)}", numbered=False)


@pytest.fixture
def untimed_loading(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep a short `--time` from ending a command before its spec is loaded."""
    monkeypatch.setattr(
        "modelcheck.runner.spec_runner._load_within_time_limit",
        lambda _limits, _spec, work: work(),
    )


@pytest.fixture
def without_order_presumption(monkeypatch: pytest.MonkeyPatch) -> None:
    """Go straight to the accelerator, as a check does once an iteration order has mattered."""
    monkeypatch.setattr("modelcheck.runner.spec_loading.with_presumed_orders", lambda spec: spec)


@pytest.fixture
def short_searches(monkeypatch: pytest.MonkeyPatch) -> None:
    """End a proof's searches of an infinite model at a small number of states, not at a timeout."""
    from modelcheck.proofs.prove.explicit import counterexamples

    stages = counterexamples._SEARCH_STAGES  # noqa: SLF001
    short = tuple((engine, min(states, 2_000), seconds) for engine, states, seconds in stages)
    monkeypatch.setattr(counterexamples, "_SEARCH_STAGES", short)


@pytest.fixture(autouse=True)
def _restore_sigint_handler() -> Generator[None]:
    """Remove the handler that pdb's `continue` leaves behind when a test debugs in process."""
    handler = signal.getsignal(signal.SIGINT)
    yield
    signal.signal(signal.SIGINT, handler)


@pytest.fixture
def golden(request: pytest.FixtureRequest) -> Golden:
    return Golden(update=bool(request.config.getoption("--update-golden")))
