"""A bounded depth-first search for a few hidden steps that unblock an event.  It is a heuristic."""

from __future__ import annotations

from itertools import product
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.conformance.matching import leaves
from modelcheck.explicit.conformance.trail.containers import TrackedList, TrackedSet
from modelcheck.explicit.conformance.trail.journal import ABSENT, Tracked, undo
from modelcheck.ir.types import SortType
from modelcheck.logs.events import ANY, StepPattern

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence

    from modelcheck.explicit.conformance.problem import Move
    from modelcheck.explicit.conformance.trail.journal import Write
    from modelcheck.explicit.conformance.trail.stepper import Outcome, Stepper
    from modelcheck.logs.events import LogEvent

_MAX_DEPTH: Final = 64
_MAX_NODES: Final = 300
"""For one event and one depth."""
_SMALL_SORT: Final = 16
"""Of a larger sort, only the elements that the event names are tried."""


class HiddenSteps:
    """Finds hidden steps on demand, preferring those that name what the event names."""

    def __init__(self, stepper: Stepper, actions: Sequence[int]) -> None:
        """Use these actions."""
        self._stepper = stepper
        self._actions = actions
        self._depth = 1
        """The first depth to try: the last that sufficed."""
        self._named: dict[Hashable, None] = {}
        self._patterns: list[StepPattern] = []
        self._seen: set[frozenset[Hashable]] = set()
        self._is_cut_off = False

    def unblock(self, event: LogEvent) -> tuple[list[Move], list[Write]] | None:
        """Apply hidden steps, none of them superfluous, and then a step that explains `event`."""
        logged = [(e.arguments, [each.value for each in e.observations]) for e in event.patterns]
        self._named = dict.fromkeys(leaves(logged))
        self._patterns = [each for action in self._actions for each in self._patterns_of(action)]
        depth = self._depth
        while depth <= _MAX_DEPTH:
            self._seen.clear()
            self._is_cut_off = False
            path = self._search(event, [], [], depth)
            if path is not None:
                self._depth = depth
                return self._apply(self._minimise(path, event), event)
            if not self._is_cut_off:
                break
            depth *= 2
        return None

    def _patterns_of(self, action: int) -> Iterator[StepPattern]:
        program = self._stepper.program
        function = program.module.actions[action].function
        options = [
            [e for e in self._named if type(e) is program.classes[each.type.name]]
            if isinstance(each.type, SortType)
            and each.type.size > _SMALL_SORT
            and (function.name, each.name) not in program.domains
            else [ANY]
            for each in function.parameters
        ]
        return (StepPattern(action, each) for each in product(*options))

    def _search(
        self, event: LogEvent, path: list[Move], written: list[Write], depth: int
    ) -> list[Move] | None:
        """Return an extension of `path` that unblocks the event, leaving the state as it is."""
        if path and (outcome := self._stepper.take(event)) is not None:
            undo(outcome[1])
            return path
        if len(path) == depth:
            self._is_cut_off = True
            return None
        steps = [e for each in self._patterns for e in self._stepper.matching(each) if e[1]]
        for move, redo in sorted(steps, key=self._distance):
            writes = undo(redo)
            changes = frozenset(map(_fingerprint, written + writes))
            found = None
            if changes not in self._seen and len(self._seen) < _MAX_NODES:
                self._seen.add(changes)
                found = self._search(event, [*path, move], written + writes, depth)
            undo(writes)
            if found is not None:
                return found
        return None

    def _distance(self, step: Outcome) -> int:
        return sum(each not in self._named for each in leaves(step[0].arguments))

    def _minimise(self, path: list[Move], event: LogEvent) -> list[Move]:
        for index in reversed(range(len(path) - 1)):
            shorter = path[:index] + path[index + 1 :]
            applied = self._apply(shorter, event)
            if applied is not None:
                undo(applied[1])
                path = shorter
        return path

    def _apply(self, path: list[Move], event: LogEvent) -> tuple[list[Move], list[Write]] | None:
        """Apply all of `path` and the event's step, or nothing."""
        moves: list[Move] = []
        writes: list[Write] = []
        for move in (*path, None):
            outcome = self._stepper.take(event) if move is None else self._stepper.repeat(move)
            if outcome is None:
                undo(writes)
                return None
            moves.append(outcome[0])
            writes += outcome[1]
        return moves, writes


def _fingerprint(write: Write) -> Hashable:
    """Return a written location with a summary of its current value."""
    node, key, _, _ = write
    if isinstance(node, TrackedList):
        return node.id, len(node.data), *node.data[-_MAX_DEPTH:]
    if isinstance(node, TrackedSet):
        return node.id, key, key in node.data
    value = node.data.get(key, ABSENT)
    return node.id, key, value.id if isinstance(value, Tracked) else value
