"""Measure clause coverage of claims by interpreting them on the visited states.

The interpreter sees it, which is slow, but a clause that is asked at all is mostly asked in many
states.  So claims are asked at the end of a search, in states that differ much, until each clause
was asked.  Of those that differ only in what a claim does not read, one is enough.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final, Generic, TypeAlias, TypeVar

from modelcheck.passes.coverage_instrumentation import InstrumentedClaims
from modelcheck.passes.stuttering import uses_action_predicates
from modelcheck.passes.unobserved_actions import read_set
from modelcheck.semantics.interpreter.environment import ActionDisabled, Env, EvaluationError
from modelcheck.semantics.interpreter.statements import execute
from modelcheck.semantics.interpreter.transition_system import DomainError, bindings, claim_env

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from modelcheck.ir.module import Claim, Module
    from modelcheck.ir.values import Value
    from modelcheck.semantics.trace import State


_S = TypeVar("_S", bound=tuple[object, ...])
_Projection: TypeAlias = tuple[object, ...]
"""The values of the fields that a claim reads: in a state, or in the two of a step."""

_STRIDE: Final = 2_654_435_761
"""A prime that is far from the multiples of small numbers: its multiples are everywhere."""


@dataclass(frozen=True)
class _PendingClaim(Generic[_S]):
    """A claim, the clauses of it that are `left` to be asked, and the places of what it reads.

    `seen` has what it read where it was asked, `noted` the states or steps where it was not yet.
    """

    claim: Claim
    left: set[int]
    places: tuple[int, ...]
    bindings: tuple[dict[str, Value], ...]
    seen: set[_Projection] = field(default_factory=set[_Projection])
    noted: list[tuple[_S, _S | None]] = field(default_factory=list[tuple[_S, _S | None]])

    def is_new(self, now: _S, old: _S | None) -> bool:
        """Tell whether the claim would read something else than before, and take note of it."""
        both = (now,) if old is None else (now, old)
        read = tuple([each[place] for each in both for place in self.places])
        if read in self.seen:
            return False
        self.seen.add(read)
        return True


def _sampling_order(many: int) -> Iterator[int]:
    """Give the numbers below `many`, some twice: in turn the last that is left, and any.

    What is rare is mostly found late, and what is found together is alike.
    """
    for at in range(many):
        yield many - 1 - at
        yield at * _STRIDE % many


def _field_indexes(module: Module, claim: Claim) -> tuple[int, ...]:
    if uses_action_predicates(claim.function):
        return tuple(range(len(module.fields)))
    read = set(read_set(claim.function))
    return tuple(at for at, each in enumerate(module.fields) if each.name in read)


class ClauseCoverage(Generic[_S]):
    """The clauses that no state has asked yet, by their numbers in `marks`."""

    def __init__(
        self,
        module: Module,
        marks: InstrumentedClaims,
        names: frozenset[str] | None,
        state: Callable[[_S], State],
    ) -> None:
        """Begin with all clauses of the claims in `names`, or of all of them.

        States are looked at as something for each field, from which `state` makes the values.
        """
        self._module = module
        self._state = state
        self.marks = marks
        self.unasked = {
            number
            for number, each in enumerate(marks.clauses)
            if names is None or each.claim in names
        }
        """Those that were not asked so far: before `finish`, too many."""
        left = [(each, self.unasked & {*marks.of(each.name)}) for each in marks.claims]
        self._waiting: list[_PendingClaim[_S]] = [
            _PendingClaim(claim, numbers, _field_indexes(module, claim), _bindings(claim))
            for claim, numbers in left
            if numbers
        ]
        self._drop()

    def _drop(self) -> None:
        self._waiting = [each for each in self._waiting if each.left]
        self.looks_at_steps = any(each.claim.over_steps for each in self._waiting)
        """Whether a clause of a claim over steps is still looked for."""
        self.looks_at_states = any(not each.claim.over_steps for each in self._waiting)
        """Whether a clause of a claim over states is still looked for."""

    def look(self, now: _S, old: _S | None = None) -> None:
        """Take note of a state or, after `old`, of a step; ask in the 1st, 2nd, 4th, 8th, .."""
        before = len(self.unasked)
        for each in self._waiting:
            if each.claim.over_steps is (old is not None) and each.is_new(now, old):
                many = len(each.seen)
                if many & (many - 1):
                    each.noted.append((now, old))
                else:
                    self._ask(each, now, old)
        if len(self.unasked) < before:
            self._drop()

    def finish(self, states: Sequence[_S] = ()) -> None:
        """Ask the claims in what was noted and in these states, until all clauses were asked."""
        for each in self._waiting:
            noted: list[tuple[_S, _S | None] | None] = [*each.noted]
            for at in _sampling_order(len(noted)):
                moment, noted[at] = noted[at], None
                if moment is not None and each.left:
                    self._ask(each, *moment)
            if each.claim.over_steps:
                continue
            for at in _sampling_order(len(states)):
                if not each.left:
                    break
                if each.is_new(states[at], None):
                    self._ask(each, states[at], None)
        self._waiting.clear()

    def _ask(self, waiting: _PendingClaim[_S], now: _S, old: _S | None) -> None:
        state, before = self._state(now), None if old is None else self._state(old)
        at = claim_env(self._module, (), state, before)
        asked: set[int] = set()
        for binding in waiting.bindings:
            moment = Env(at.fields, binding, at.before, marks=asked, module=at.module)
            with suppress(EvaluationError, ActionDisabled):  # that it raises is told elsewhere
                execute(waiting.claim.function.body, moment)
            if waiting.left <= asked:
                break
        waiting.left.difference_update(asked)
        self.unasked -= asked


def _bindings(claim: Claim) -> tuple[dict[str, Value], ...]:
    """Give the values of the parameters, by name, for which a claim is asked everywhere."""
    every = bindings(claim.function.parameters, Env({}, {}))
    return tuple(dict(each) for each in every if not isinstance(each, DomainError))
