"""Ctrl-C at any moment ends every command with its partial results."""

from __future__ import annotations

import os
import signal
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from types import FrameType

import pexpect
import pytest

from modelcheck.cli.main import run
from modelcheck.crosscheck.sampling import Sampler
from modelcheck.host import supervisor
from modelcheck.host.interrupts import latch_interrupts

ROOT = Path(__file__).parents[3]
RING = """\
from __future__ import annotations

from typing import Annotated, Final

from annotated_types import Interval

from modelcheck.lang import Spec, action, init, invariant

N: Final[int] = 4


class Ring(Spec):
    token: Annotated[int, Interval(ge=0, le=9)]

    @init
    def start(self) -> None:
        self.token = 0

    @action
    def pass_on(self) -> None:
        self.token = (self.token + 1) % 10

    @invariant
    def small(self) -> bool:
        return self.token < 6 + N
"""


@pytest.fixture
def ring(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[str]:
    path = tmp_path / "ring.py"
    path.write_text(RING, encoding="utf-8")
    monkeypatch.setenv("MODELCHECK_CACHE", "")
    yield str(path)
    sys.setprofile(None)


@pytest.fixture
def finalisers_may_swallow_interrupts(monkeypatch):
    """Python drops an interrupt in a generator's exit, a `__del__` or a weak reference's callback.

    It is then only latched.  Any other exception that is dropped still fails the test.
    """
    report = sys.unraisablehook
    monkeypatch.setattr(
        sys, "unraisablehook", lambda lost: lost.exc_type is KeyboardInterrupt or report(lost)
    )


def count_calls(words: list[str], interrupted_at: int = 0) -> int:
    """Run `mc`, raising SIGINT at profiler event `interrupted_at`; return the event count."""
    calls = 0

    def count(frame: FrameType, event: str, arg: object) -> None:  # noqa: ARG001  # the profiler's signature
        nonlocal calls
        calls += 1
        if calls == interrupted_at:
            sys.setprofile(None)
            signal.raise_signal(signal.SIGINT)

    sys.setprofile(count)
    try:
        run(words)
    finally:
        sys.setprofile(None)
    return calls


# An interrupt during a directory listing leaves its iterator unclosed.
@pytest.mark.thorough
@pytest.mark.filterwarnings("ignore:unclosed scandir iterator:ResourceWarning")
@pytest.mark.usefixtures("finalisers_may_swallow_interrupts")
@pytest.mark.parametrize(
    "words",
    [
        lambda ring: ["check", ring, "--engine", "python"],
        lambda ring: ["check", ring],
        lambda ring: ["simulate", ring, "--runs", "20"],
        lambda ring: ["sweep", ring, "-p", "N=4..5", "--engine", "python"],
        lambda ring: ["prove", ring],
        lambda ring: ["bmc", ring],
    ],
    ids=["python", "native", "simulate", "sweep", "prove", "bmc"],
)
# An interrupt between `open` and its `with` leaves the file to the garbage collector.
@pytest.mark.filterwarnings("ignore:unclosed file:ResourceWarning")
def test_an_interrupt_at_any_call_is_reported(
    ring: str, words: Callable[[str], list[str]], capsys: pytest.CaptureFixture[str]
) -> None:
    args = words(ring)
    run(args)
    # The least count has no one-time work, and the fewest polls of a child that the load delays.
    calls = min(count_calls(args) for _ in range(3))
    capsys.readouterr()
    modules = {*sys.modules}
    for fraction in (0.1, 0.35, 0.6, 0.85):
        count_calls(args, interrupted_at=int(calls * fraction))
        output = capsys.readouterr()
        assert "interrupted" in output.out + output.err, fraction
        assert modules <= sys.modules.keys(), fraction


@pytest.mark.thorough
@pytest.mark.full_cross_check
def test_an_interrupt_that_a_finaliser_swallows_during_the_cross_check_is_reported(
    ring, monkeypatch, capsys
):
    walk = Sampler.run

    def swallow_interrupt(sampler, *arguments):
        with suppress(KeyboardInterrupt):
            signal.raise_signal(signal.SIGINT)
        return walk(sampler, *arguments)

    monkeypatch.setattr(Sampler, "run", swallow_interrupt)
    assert run(["check", ring, "--engine", "python"]) == 20
    assert "interrupted" in capsys.readouterr().out


def test_an_interrupt_during_a_fork_leaves_no_child(monkeypatch):
    fork, children = os.fork, []

    def interrupted_fork():
        pid = fork()
        if pid:
            children.append(pid)
            with suppress(KeyboardInterrupt):  # as in a handler of `os.register_at_fork`
                signal.raise_signal(signal.SIGINT)
        return pid

    monkeypatch.setattr(os, "fork", interrupted_fork)
    monkeypatch.setattr(supervisor, "can_fork", lambda: True)
    with latch_interrupts(), pytest.raises(KeyboardInterrupt):
        supervisor.Child(lambda _: ())
    with pytest.raises(ChildProcessError):
        os.waitpid(children[0], os.WNOHANG)


PIGEONHOLE = """\
from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import Ordered, Spec, action, init, invariant


class Pigeon(Ordered, size=13):
    pass


class Holes(Spec):
    hole: dict[Pigeon, Annotated[int, Interval(ge=0, le=11)]]

    @init
    def start(self) -> None:
        self.hole = {each: 0 for each in Pigeon}

    @action
    def move(self, who: Pigeon) -> None:
        self.hole[who] = (self.hole[who] + 1) % 12

    @invariant
    def some_meet(self) -> bool:
        return any(self.hole[a] == self.hole[b] for a in Pigeon for b in Pigeon if a < b)
"""
"""A pigeonhole problem: quick to encode, and too hard for any solver."""


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("after_s", "words"),
    [
        (0.0, ["specs/isis.py", "-p", "Receiver=3"]),
        (0.4, ["specs/isis.py", "-p", "Receiver=3"]),  # during encoding
        (1.2, ["holes.py"]),  # during solving
    ],
)
def test_an_interrupt_ends_a_long_proof(after_s: float, words: list[str], tmp_path: Path) -> None:
    (tmp_path / "specs").symlink_to(ROOT / "specs")
    (tmp_path / "holes.py").write_text(PIGEONHOLE, encoding="utf-8")
    program = (
        "import sys, modelcheck.cli.main as mc\n"
        "class Telling:\n"
        "    def find_spec(self, name, *_):\n"
        "        if name == 'click': print('begun', flush=True)\n"
        "sys.meta_path.insert(0, Telling())\n"
        "mc.main()\n"
    )
    command = ["-c", program, "prove", *words]
    child: pexpect.spawn[str] = pexpect.spawn(
        sys.executable, command, cwd=str(tmp_path), encoding="utf-8", timeout=120
    )
    child.expect("begun")
    with pytest.raises(pexpect.TIMEOUT):
        child.expect("proved", timeout=after_s)
    child.kill(signal.SIGINT)
    child.expect("interrupted")
    child.expect(pexpect.EOF)
    child.close()
    assert child.exitstatus == 20
