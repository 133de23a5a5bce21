"""An incremental z3 solver with deadlines, assumption literals and unsat cores."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Final, TypeAlias

from modelcheck.semantics.results.verdict import Reason
from modelcheck.symbolic.smt.cancellation import CancelledError, never
from modelcheck.symbolic.smt.interrupts import interruptible_check
from modelcheck.symbolic.smt.terms import Formula, Term, Z3Error, as_term, z3

_NO_LIMIT_MS: Final = 2**32 - 1
"""What z3 takes as no limit."""


@dataclass(frozen=True, slots=True, eq=False)
class Sat:
    """There is a model."""

    model: Term


@dataclass(frozen=True, slots=True)
class Unsat:
    """There is none."""


@dataclass(frozen=True, slots=True)
class Unknown:
    """z3 cannot tell; `says` is what it says of why, where that is more than the reason."""

    reason: Reason
    says: str


Answer: TypeAlias = Sat | Unsat | Unknown


@dataclass(frozen=True, slots=True)
class Deadline:
    """The moment, of `time.monotonic()`, at which there is no more time; `None` is never.

    `is_interrupted` tells whether somebody wants the work to end before, `is_full` whether there
    is no more memory.  `now` is what tells the time.
    """

    deadline: float | None
    is_interrupted: Callable[[], bool] = never
    is_full: Callable[[], bool] = never
    now: Callable[[], float] = time.monotonic

    @staticmethod
    def of(seconds: float | None, is_interrupted: Callable[[], bool] = never) -> Deadline:
        """Give a clock that stops in so many seconds from now."""
        deadline = None if seconds is None else time.monotonic() + seconds
        return Deadline(deadline, is_interrupted)

    @property
    def milliseconds(self) -> int:
        """What is left, at least 1."""
        if self.deadline is None:
            return _NO_LIMIT_MS
        return max(1, int((self.deadline - self.now()) * 1000))

    @property
    def seconds(self) -> float:
        """What is left, none if it is over."""
        if self.deadline is None:
            return math.inf
        return max(0.0, self.deadline - self.now())

    @property
    def is_over(self) -> bool:
        """Whether there is no more time."""
        return self.deadline is not None and self.now() >= self.deadline

    def tick(self) -> None:
        """End the work, if it is to end: called between its pieces.

        Raises: `CancelledError` without time or memory; `KeyboardInterrupt` if there was one.
        """
        if self.is_interrupted():
            raise KeyboardInterrupt
        if self.is_full():
            raise CancelledError(Reason.MEMORY)
        if self.is_over:
            raise CancelledError(Reason.TIME)


class Solver:
    """A solver of z3 and its clock.

    `finite` is for formulas over Booleans and bit-vectors only: a SAT solver decides these.
    """

    def __init__(self, clock: Deadline, *, finite: bool) -> None:
        """Begin without assertions."""
        self._solver = z3.SolverFor("QF_FD") if finite else z3.Solver()
        self._clock = clock

    def add(self, *formulas: Formula) -> None:
        """Assert the formulas."""
        for each in formulas:
            if each is not True:
                self._solver.add(as_term(each))

    def check(self, *formulas: Formula) -> Answer:
        """Tell whether the formulas can be true together with all that is asserted."""
        if any(each is False for each in formulas):
            return Unsat()
        if self._clock.is_over:
            return Unknown(Reason.TIME, "")
        # A question is asserted under a name of its own: what is learned of the rest stays.
        question = z3.FreshConst(z3.BoolSort(), "question")
        self._solver.add(*(z3.Implies(question, as_term(each)) for each in formulas))
        try:
            return ask_once(self._solver, self._clock, question)
        finally:
            self._solver.add(z3.Not(question))

    def unsat_core(self, question: Term, parts: Sequence[Term]) -> tuple[int, ...] | Sat | Unknown:
        """Give the places of a few parts that cannot be true together with the question.

        The question and the parts are Boolean constants of z3, or negations of these.
        """
        answer = ask_once(self._solver, self._clock, question, *parts)
        if not isinstance(answer, Unsat):
            return answer
        core = self._solver.unsat_core()
        needed = {each.get_id() for each in core}
        return tuple(at for at, each in enumerate(parts) if each.get_id() in needed)

    def consequences(self, parts: Sequence[Term], others: Sequence[Term]) -> tuple[Term, ...]:
        """Give those of the `others`, constants of z3, that are true or false where the parts are.

        A constant that is false is given negated.  Where there is no time, none is given.
        """
        if self._clock.is_over:
            return ()
        self._solver.set(timeout=self._clock.milliseconds)
        answer, found = self._solver.consequences([*parts], [*others])
        return tuple(each.arg(1) for each in found) if answer == z3.sat else ()


def ask_once(solver: Term, clock: Deadline, *questions: Term) -> Answer:
    """Let a solver of z3 tell whether what it knows can be true, and the questions with it.

    Raises: `KeyboardInterrupt`, even where its own exception was lost as z3 was freeing a term.
    """
    if clock.is_interrupted():
        raise KeyboardInterrupt
    if clock.is_full():
        return Unknown(Reason.MEMORY, "")
    if clock.is_over:
        return Unknown(Reason.TIME, "")
    try:
        found = interruptible_check(solver, clock.milliseconds, *questions)
        if found == z3.sat:
            return Sat(solver.model())
        if found == z3.unsat:
            return Unsat()
        return _unknown(solver.reason_unknown(), clock)
    except Z3Error as error:
        return _unknown(str(error), clock)


def _unknown(says: str, clock: Deadline) -> Unknown:
    if clock.is_full():
        return Unknown(Reason.MEMORY, "")
    if "memory" in says:
        return Unknown(Reason.MEMORY, says)
    if clock.is_over or "timeout" in says:
        return Unknown(Reason.TIME, "")
    return Unknown(Reason.UNKNOWN, says)
