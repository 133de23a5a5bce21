"""Ctrl-C and the memory limit during z3 calls surface as the right exceptions."""

from __future__ import annotations

import time
from ctypes import ArgumentError
from threading import Event, Thread, current_thread, main_thread

import pytest

from modelcheck.limits import CancelledError
from modelcheck.proofs.smt.cancellation import memory_watchdog, translate_z3_errors
from modelcheck.proofs.smt.context import using_context
from modelcheck.proofs.smt.terms import z3
from modelcheck.results.verdict import Reason


def test_ctrl_c_inside_a_z3_call_is_raised_as_keyboard_interrupt() -> None:
    message = "argument 1: KeyboardInterrupt: "  # the wording of ctypes
    with pytest.raises(KeyboardInterrupt), translate_z3_errors(lambda: False):
        raise ArgumentError(message)


def test_other_argument_errors_propagate() -> None:
    message = "argument 1: wrong type"
    with pytest.raises(ArgumentError), translate_z3_errors(lambda: False):
        raise ArgumentError(message)


def test_an_error_after_the_memory_limit_is_reported_as_out_of_memory() -> None:
    message = "canceled"
    with pytest.raises(CancelledError) as stopped, translate_z3_errors(lambda: True):
        raise ArgumentError(message)
    assert stopped.value.reason is Reason.MEMORY


def test_the_watchdog_keeps_interrupting_z3(monkeypatch: pytest.MonkeyPatch) -> None:
    repeated, calls = Event(), list[Thread]()

    def interrupt(_: object) -> None:
        calls.append(current_thread())
        if len(calls) > 1:
            repeated.set()
        message = "canceled"  # z3 reports the other thread's last error
        raise z3.Z3Exception(message)

    monkeypatch.setattr(z3.Context, "interrupt", interrupt)
    with memory_watchdog(0) as is_full:
        assert repeated.wait(30)
        assert is_full()
    assert main_thread() not in calls


def test_the_watchdog_interrupts_a_context_that_the_work_enters_later(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    inner, reached = z3.Context(), Event()
    monkeypatch.setattr(z3.Context, "interrupt", lambda context: context is inner and reached.set())
    with memory_watchdog(0), using_context(inner):
        assert reached.wait(30)


def test_only_the_main_thread_accesses_the_z3_context(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    callers: list[Thread] = []
    context: object = z3.main_ctx()

    def main_ctx() -> object:
        callers.append(current_thread())
        return context

    monkeypatch.setattr(z3, "main_ctx", main_ctx)
    with memory_watchdog(0) as is_full:
        while not is_full():
            time.sleep(0.01)
    assert {*callers} == {main_thread()}


@pytest.mark.thorough
def test_no_interrupt_is_left_pending_after_the_watchdog_exits() -> None:
    number = z3.Var(0, z3.IntSort())
    large = z3.Or(*(number + each > 2 * number for each in range(3000)))
    with memory_watchdog(0) as is_full:
        while not is_full():
            time.sleep(0.01)
    z3.substitute_vars(large, z3.IntVal(1))  # would raise on a pending interrupt
