"""Ctrl-C is latched whenever it arrives, even where its exception is swallowed."""

from __future__ import annotations

import os
import signal
import time
from collections.abc import Callable, Iterator
from functools import partial
from threading import Thread, Timer
from types import FrameType

import pytest

from modelcheck.host.interrupts import current_latch, latch_interrupts, sigterm_as_interrupt
from modelcheck.host.supervisor import ProgressCallback, stream_from_child
from modelcheck.limits import Deadline, Progress
from modelcheck.proofs.smt.cancellation import translate_z3_errors
from modelcheck.proofs.smt.solver import Solver, check_with_deadline, interruptible_check
from modelcheck.proofs.smt.terms import Term, z3
from modelcheck.results.verdict import NO_LIMITS, Reason


class InterruptedFinaliser:
    """Receives Ctrl-C in its finaliser, as z3 terms may."""

    def __del__(self) -> None:
        signal.raise_signal(signal.SIGINT)


def pigeonhole_formula(holes: int) -> list[Term]:
    """Return the pigeonhole formula for `holes` holes, which z3 refutes slowly."""
    sits = [[z3.Bool(f"{bird} in {hole}") for hole in range(holes)] for bird in range(holes + 1)]
    alone = [
        z3.Or(z3.Not(sits[one][hole]), z3.Not(sits[other][hole]))
        for hole in range(holes)
        for one in range(holes + 1)
        for other in range(one)
    ]
    return [*map(z3.Or, sits), *alone]


@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")
def test_an_interrupt_whose_exception_is_swallowed_still_stops_the_search() -> None:
    with latch_interrupts():
        deadline = Deadline.start(NO_LIMITS)
        freed = InterruptedFinaliser()
        del freed  # Python prints the exception and continues
        assert deadline.poll(lambda seconds: Progress(0, 0, 0, 0, seconds)) is Reason.INTERRUPTED


def test_a_signal_that_is_sent_twice_may_count_once() -> None:
    with latch_interrupts(debounce_s=3600) as latch, latch.deferred():
        signal.raise_signal(signal.SIGINT)
        signal.raise_signal(signal.SIGINT)
    assert latch.count == 1


def test_nested_latches_share_one_state() -> None:
    with latch_interrupts() as outer, latch_interrupts() as inner:
        assert inner is outer is current_latch()
        with pytest.raises(KeyboardInterrupt):
            signal.raise_signal(signal.SIGINT)
        assert outer.is_set
    assert signal.getsignal(signal.SIGINT) is signal.default_int_handler
    assert not current_latch().is_set


@pytest.mark.parametrize("answer", [signal.default_int_handler, signal.SIG_IGN])
def test_sigterm_interrupts_even_where_ctrl_c_is_ignored(
    answer: Callable[[int, FrameType | None], None] | signal.Handlers,
) -> None:
    # A shell's background jobs ignore Ctrl-C.
    before = signal.signal(signal.SIGINT, answer)
    try:
        with latch_interrupts(), sigterm_as_interrupt(), pytest.raises(KeyboardInterrupt):
            signal.raise_signal(signal.SIGTERM)
    finally:
        signal.signal(signal.SIGINT, before)


def report_when_interrupted(send_progress: ProgressCallback) -> Iterator[str]:
    latch, deadline = current_latch(), time.monotonic() + 30
    with latch.deferred():
        send_progress()
        while not latch.is_set and time.monotonic() < deadline:
            time.sleep(0.001)
    yield "saved" if latch.is_set else "never interrupted"


@pytest.mark.parametrize("answer", [signal.default_int_handler, signal.SIG_IGN])
def test_sigterm_is_forwarded_to_a_child_that_may_finish_its_work(
    answer: Callable[[int, FrameType | None], None] | signal.Handlers,
) -> None:
    before = signal.signal(signal.SIGINT, answer)
    terminate = partial(signal.raise_signal, signal.SIGTERM)
    try:
        with latch_interrupts(), sigterm_as_interrupt(), current_latch().deferred():
            assert [*stream_from_child(report_when_interrupted, terminate)] == ["saved"]
    finally:
        signal.signal(signal.SIGINT, before)


def interrupt() -> None:
    os.kill(os.getpid(), signal.SIGINT)


@translate_z3_errors()  # as every command does: ctypes wraps an interrupt in another exception
def query_until_interrupted(solver: Term, clock: Deadline) -> None:
    sender = Timer(0.002, interrupt)
    sender.start()
    while sender.is_alive():
        check_with_deadline(solver, clock)
    check_with_deadline(solver, clock)


def query_and_interrupt(solver: Solver, after_s: float) -> None:
    Timer(after_s, interrupt).start()
    solver.check()


# An exception cannot propagate from a finaliser, so the interrupt is only latched.
@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")
@pytest.mark.parametrize("finite", [True, False])
def test_an_interrupt_that_arrives_with_the_answer_is_not_lost(*, finite: bool) -> None:
    # z3's own SIGINT handler would swallow it, and the proof would run to its end.
    for _ in range(20):
        solver = z3.SolverFor("QF_FD") if finite else z3.Solver()
        with latch_interrupts() as latch, pytest.raises(KeyboardInterrupt):
            query_until_interrupted(solver, Deadline(None, latch.was_interrupted))


@pytest.mark.thorough
def test_z3_is_interrupted_during_a_long_query() -> None:
    solver = Solver(Deadline(None), finite=True)
    solver.add(*pigeonhole_formula(14))
    with pytest.raises(KeyboardInterrupt):
        query_and_interrupt(solver, after_s=0.2)


def test_a_query_from_another_thread_is_answered() -> None:
    answers: list[Term] = []
    thread = Thread(
        target=lambda: answers.append(interruptible_check(z3.Solver(ctx=z3.Context()), 60_000))
    )
    thread.start()
    thread.join()
    assert answers == [z3.sat]


def test_a_critical_section_postpones_ctrl_c_to_its_end() -> None:
    finished: list[bool] = []

    def interrupted_section() -> None:
        with current_latch().critical_section():
            signal.raise_signal(signal.SIGINT)
            finished.append(True)

    with latch_interrupts(), pytest.raises(KeyboardInterrupt):
        interrupted_section()
    assert finished
