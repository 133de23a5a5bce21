"""A coverage tool, a debugger or a profiler turns no guard off, and goes on working itself."""

from __future__ import annotations

import cProfile
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from types import FrameType
from typing import Any, Final

import pytest

from modelcheck.compiler.python_tier.declare import declare
from modelcheck.engines.options import Options
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.runner.drivers.python import explore
from modelcheck.runner.spec_loading import build_program
from modelcheck.source.diagnostic import SpecError
from modelcheck.tier_runtime.profilers import profiling

LIBRARY: Final = """{header}
from queue import SimpleQueue
OUTBOX = SimpleQueue()
class Mailer:
    def send(self): OUTBOX.put("mail")
    def stamp(self): return time.time()
"""
SPEC: Final = """
from traced_mailer import Mailer
from modelcheck import Spec, action
class Post(Spec):
    mailer: Mailer = Mailer()
    @action
    def send(self) -> None: self.mailer.send()
"""


@pytest.fixture(params=["", "import time"], ids=["alone", "beside_the_input_guard"])
def refusal(
    request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Callable[[Any], str]]:
    """Return the message with which the spec is refused under a trace function."""
    (tmp_path / "src").mkdir()
    (tmp_path / "src" / "traced_mailer.py").write_text(LIBRARY.format(header=request.param))
    (tmp_path / "specs").mkdir()
    (tmp_path / "specs" / "spec.py").write_text(SPEC)
    monkeypatch.syspath_prepend(tmp_path / "src")

    def run(tracer: Any) -> str:
        program = build_program(declare(load_spec_file(tmp_path / "specs" / "spec.py", {}), "Post"))
        previous = sys.gettrace()
        sys.settrace(tracer)
        try:
            with pytest.raises(SpecError) as raised:
                explore(program, Options())
        finally:
            sys.settrace(previous)
        return raised.value.diagnostics[0].message

    yield run
    sys.modules.pop("traced_mailer", None)


def test_a_tracer_that_reinstalls_itself_turns_no_guard_off(
    refusal: Callable[..., str],
) -> None:
    called: set[str] = set()

    def trace(frame: FrameType, _event: str, _argument: object) -> None:
        called.add(frame.f_code.co_qualname)
        sys.settrace(trace)  # as coverage's C tracer does

    assert "`OUTBOX`" in refusal(trace)
    assert "Mailer.send" in called


def test_a_debugger_that_detaches_turns_no_guard_off(refusal: Callable[..., str]) -> None:
    def trace(frame: FrameType, _event: str, _argument: object) -> None:
        if frame.f_code.co_qualname == "Post.send":
            sys.settrace(None)  # as pdb's `continue` does

    assert "`OUTBOX`" in refusal(trace)


def test_cprofile_goes_on_after_a_profile_function() -> None:
    def later() -> None: ...

    with cProfile.Profile() as profile:
        with profiling(lambda *_: None):
            pass
        later()
    assert later.__code__ in [entry.code for entry in profile.getstats()]
