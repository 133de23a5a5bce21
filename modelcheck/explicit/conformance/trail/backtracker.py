"""Backtracking search that splits cases on the order of racing events and on their outcomes.

A run that is stuck refutes the conjunction of its decisions, so the last untried one is reversed,
as in DPLL.  Decision 039 argues that no trace is missed.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.explicit.conformance.matching import ObservationError
from modelcheck.explicit.conformance.trail.journal import undo
from modelcheck.explicit.conformance.trail.races import RaceDetector
from modelcheck.explicit.conformance.trail.schedule import Schedule

if TYPE_CHECKING:
    from collections.abc import Iterable

    from modelcheck.explicit.conformance.problem import Move
    from modelcheck.explicit.conformance.trail.races import Step
    from modelcheck.explicit.conformance.trail.stepper import Outcome, Stepper
    from modelcheck.logs.events import Chains, LogEvent


@dataclass(slots=True)
class _Decision:
    """An assumption about `event`, which is in force as the last item of its list of them.

    It is an edge from the event `racing`, or else whether the event takes a certain move.
    """

    event: LogEvent
    place: tuple[int, int]
    """The event's chain and its number there."""
    racing: LogEvent | None
    intact: int
    """The length of a prefix of the current run that has none of the events concerned."""
    is_reversed: bool = False


class Backtracker:
    """Searches every order and outcome of the events, from the stepper's current state."""

    def __init__(self, stepper: Stepper, chains: Chains) -> None:
        """Start with an empty run and no decisions."""
        self._stepper = stepper
        self._chains = chains
        self._cut = [0] * len(chains)
        self._races = RaceDetector(len(chains), stepper.journal)
        self._decisions: list[_Decision] = []
        self._edges: defaultdict[LogEvent, list[tuple[int, int]]] = defaultdict(list)
        self._choices: defaultdict[LogEvent, list[tuple[Move, bool]]] = defaultdict(list)
        self.moves: list[Move] = []
        """The current run."""
        self.farthest: list[Move] = []
        """The longest run that has ended."""
        self._shared = 0
        """The length of a common prefix of both."""

    def extend(self) -> bool:
        """Run until no event can take a step; return whether all events are explained."""
        schedule = Schedule(self._chains, self._cut, self._edges)
        while (chain := schedule.pop()) is not None:
            event = schedule.head(chain)
            outcomes = self._outcomes(event)
            if not outcomes:
                schedule.block(chain, self._stepper.journal)
                continue
            self._order_reads(event, chain)
            move, redo = outcomes[0]
            if len(outcomes) > 1:
                self._choices[event].append((move, True))
                self._decisions.append(_Decision(event, self._place(chain), None, len(self.moves)))
            writes = undo(redo)
            self._assume(self._races.finish(event, chain, writes), event, chain)
            self.moves.append(move)
            schedule.advance(chain, writes)
        if len(self.moves) > len(self.farthest):
            self.farthest[self._shared :] = self.moves[self._shared :]
            self._shared = len(self.moves)
        for chain in reversed(schedule.due()):
            self._outcomes(schedule.head(chain))
            self._order_reads(schedule.head(chain), chain)
        return schedule.is_complete

    def backtrack(self) -> bool:
        """Reverse the last decision that has not been reversed; return whether there is one."""
        intact = len(self.moves)
        while self._decisions:
            last = self._decisions.pop()
            intact = min(intact, last.intact)
            if last.racing is None:
                move, _ = self._choices[last.event].pop()
                if last.is_reversed:
                    continue
                self._choices[last.event].append((move, False))
                reverse = _Decision(last.event, last.place, None, intact, is_reversed=True)
            else:
                place = self._edges[last.event].pop()
                if last.is_reversed:
                    continue
                self._edges[last.racing].append(last.place)
                reverse = _Decision(last.racing, place, last.event, intact, is_reversed=True)
            self._decisions.append(reverse)
            while len(self.moves) > intact:
                self._cut[self._races.undo_last().chain] -= 1
                self.moves.pop()
            self._shared = min(self._shared, intact)
            return True
        return False

    def _outcomes(self, event: LogEvent) -> list[Outcome]:
        outcomes = self._stepper.outcomes(event)
        for move, is_taken in self._choices.get(event, ()):
            outcomes = [each for each in outcomes if (each[0] == move) == is_taken]
            if is_taken:
                return outcomes[:1]
        return outcomes

    def _order_reads(self, event: LogEvent, chain: int) -> None:
        stepper = self._stepper

        def is_blocked() -> bool:
            # The state is a mixture that may be unreachable, so its errors are not reported.
            errors, error = stepper.errors, stepper.error
            try:
                return not self._outcomes(event) and stepper.errors == errors
            except ObservationError:
                return False
            finally:
                stepper.error = error

        self._races.begin(chain, (*event.after, *self._edges.get(event, ())))
        self._assume(self._races.order_reads(is_blocked), event, chain)

    def _assume(self, races: Iterable[Step], event: LogEvent, chain: int) -> None:
        for step in races:
            self._edges[event].append((step.chain, step.number))
            self._decisions.append(_Decision(event, self._place(chain), step.event, step.position))

    def _place(self, chain: int) -> tuple[int, int]:
        return chain, self._cut[chain] + 1
