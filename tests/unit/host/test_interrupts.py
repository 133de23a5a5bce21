"""Ctrl-C is noted at whatever moment it comes, also where its exception is lost."""

from __future__ import annotations

import os
import signal
from collections.abc import Callable
from threading import Thread, Timer
from types import FrameType

import pytest

from modelcheck.explicit.limits import LimitMonitor, Progress
from modelcheck.host.interrupts import current_latch, latch_interrupts, sigterm_as_interrupt
from modelcheck.semantics.results.verdict import NO_LIMITS, Reason
from modelcheck.symbolic.smt.interrupts import interruptible_check
from modelcheck.symbolic.smt.solver import Deadline, Solver, ask_once
from modelcheck.symbolic.smt.terms import Term, z3


class Freed:
    """Gets Ctrl-C as it is freed, as terms of z3 may."""

    def __del__(self) -> None:
        signal.raise_signal(signal.SIGINT)


def pigeons(many: int) -> list[Term]:
    """Give that so many pigeons and one more have holes of their own, which z3 refutes slowly."""
    sits = [[z3.Bool(f"{bird} in {hole}") for hole in range(many)] for bird in range(many + 1)]
    alone = [
        z3.Or(z3.Not(sits[one][hole]), z3.Not(sits[other][hole]))
        for hole in range(many)
        for one in range(many + 1)
        for other in range(one)
    ]
    return [*map(z3.Or, sits), *alone]


@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")
def test_an_interrupt_whose_exception_is_lost_ends_the_search_all_the_same() -> None:
    with latch_interrupts():
        watch = LimitMonitor(NO_LIMITS, None)
        freed = Freed()
        del freed  # Python prints the exception, and goes on
        assert watch.reached(lambda seconds: Progress(0, 0, 0, 0, seconds)) is Reason.INTERRUPTED


def test_who_notes_interrupts_is_asked_by_those_inside() -> None:
    with latch_interrupts() as outer, latch_interrupts() as inner:
        assert inner is outer is current_latch()
        with pytest.raises(KeyboardInterrupt):
            signal.raise_signal(signal.SIGINT)
        assert outer.noted
    assert signal.getsignal(signal.SIGINT) is signal.default_int_handler
    assert not current_latch().noted


@pytest.mark.parametrize("answer", [signal.default_int_handler, signal.SIG_IGN])
def test_a_call_to_end_interrupts_also_where_ctrl_c_is_ignored(
    answer: Callable[[int, FrameType | None], None] | signal.Handlers,
) -> None:
    # What a shell runs in the background ignores Ctrl-C.
    before = signal.signal(signal.SIGINT, answer)
    try:
        with latch_interrupts(), sigterm_as_interrupt(), pytest.raises(KeyboardInterrupt):
            signal.raise_signal(signal.SIGTERM)
    finally:
        signal.signal(signal.SIGINT, before)


def interrupt() -> None:
    os.kill(os.getpid(), signal.SIGINT)


def ask_until_interrupted(solver: Term, clock: Deadline) -> None:
    sender = Timer(0.002, interrupt)
    sender.start()
    while sender.is_alive():
        ask_once(solver, clock)
    ask_once(solver, clock)


def ask_and_interrupt(solver: Solver, after_s: float) -> None:
    Timer(after_s, interrupt).start()
    solver.check()


# Where Python frees an object it cannot raise: then the interrupt is only noted.
@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")
@pytest.mark.parametrize("finite", [True, False])
def test_an_interrupt_that_comes_with_the_answer_is_not_forgotten(*, finite: bool) -> None:
    # z3 had a handler of its own while it checked, and forgot it: a proof then ran to its end.
    for _ in range(20):
        solver = z3.SolverFor("QF_FD") if finite else z3.Solver()
        with latch_interrupts() as noting, pytest.raises(KeyboardInterrupt):
            ask_until_interrupted(solver, Deadline(None, noting.are_noted))


def test_z3_is_interrupted_in_the_middle_of_a_long_question() -> None:
    solver = Solver(Deadline(None), finite=True)
    solver.add(*pigeons(14))
    with pytest.raises(KeyboardInterrupt):
        ask_and_interrupt(solver, after_s=0.2)


def test_a_question_of_another_thread_is_answered() -> None:
    found: list[Term] = []
    asking = Thread(
        target=lambda: found.append(interruptible_check(z3.Solver(ctx=z3.Context()), 60_000))
    )
    asking.start()
    asking.join()
    assert found == [z3.sat]
