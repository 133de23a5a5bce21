"""Decide the guarantees of a spec's histories from the calls that one trace makes on them.

The direct procedure is linear and, unlike a history's invariants, sees the predecessors of a
message that the trace happens to deliver before its broadcast.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Callable, Collection, Hashable, Iterator, Sequence
from functools import cache, cached_property
from inspect import unwrap
from operator import attrgetter
from typing import Final

from modelcheck.conformance.claims.determinacy import Determinacy
from modelcheck.conformance.classify.broadcast import judge_broadcast
from modelcheck.conformance.classify.consensus import judge_consensus
from modelcheck.conformance.classify.run import (
    Event,
    Judgement,
    Run,
    inputs_of,
    values_of,
)
from modelcheck.conformance.search.problem import Move, Problem
from modelcheck.conformance.search.witness import ClaimViolation, Witness
from modelcheck.ir.expr import FieldRead
from modelcheck.ir.module import History, Module
from modelcheck.ir.traversal import walk_with_callees
from modelcheck.tier_runtime.structure import PyObject

EVENTS: Final = ("broadcast", "propose", "submit", "deliver", "decide")
_OUTPUTS: Final = ("deliver", "decide")
_JUDGES: Final = {
    "BroadcastHistory": judge_broadcast,
    "MulticastHistory": judge_broadcast,
    "ConsensusHistory": judge_consensus,
}
_NEEDS_SOURCE: Final = ("no_creation", "validity")
"""The invariants that depend on the order between processes."""


def direct_claims(module: Module) -> dict[str, History]:
    """Return the invariants that the direct procedure decides, each with its history."""
    # Whether a state is quiet does not show in the events.
    invariants = {x.name for x in module.invariants() if not x.name.endswith("_when_quiet")}
    histories = (history for history in module.histories if history.kind in _JUDGES)
    return {name: each for each in histories for name, _ in each.promises if name in invariants}


class RecordedHistory:
    """The events of one history along a trace; the origin of each is the index of its move."""

    def __init__(
        self,
        module: Module,
        declared: History,
        witness: Witness,
        determinacy: Determinacy,
        text: Callable[[object], str],
    ) -> None:
        self._module, self._declared, self._determinacy = module, declared, determinacy
        self._history = history = attrgetter(declared.path)(witness.instance)
        # Each load executes the package afresh, so its classes are known by name only.
        classes = type(history).__mro__
        bundled = [cls for cls in classes if cls.__module__.startswith("modelcheck.")]
        own = {n for cls in classes[: classes.index(bundled[0])] for n in vars(cls)}
        self._overridden = {name for name in own if hasattr(bundled[0], name)}
        # Every override, a multicast too, ends in the method of the most basic class.
        methods = {n: vars(cls)[n] for cls in bundled for n in EVENTS if n in vars(cls)}
        codes = {unwrap(method).__code__ for method in methods.values()}
        self._destinations: PyObject = getattr(history, "destinations", {})
        self.events: list[Event] = []
        for move, code, arguments in witness.calls:
            if code in codes and arguments[0] is history:
                _, process, value = arguments
                who = _Client((process,)) if code.co_name == "submit" else process
                is_output = code.co_name in _OUTPUTS
                to = None if is_output else self._destinations.get(value)
                self.events.append(Event(who, is_output, value, move, to))
        self._format = text
        self._judge = cache(self._judgements)

    def check(self, claim: str) -> ClaimViolation | bool:
        """Return a violation, true if the claim holds, or false if only its method can tell."""
        if any(name.startswith("_") and not name.endswith("__") for name in self._overridden):
            return False
        guarantee = claim.rpartition(".")[2]
        if guarantee in _NEEDS_SOURCE:
            event = next(self._unfounded(), None)
            return event is None or ClaimViolation(claim, event.origin, ())
        if self._judge(())[guarantee].verdict != "violated":
            return True
        try:
            failed = tuple(p for p in self._history.processes if not self._history.is_correct(p))
        except Exception:  # noqa: BLE001  # It is user code; the claim's method reports the error.
            return False
        if (judgement := self._judge(failed)[guarantee]).verdict != "violated":
            return False  # It matters whether a process failed before or after the violation.
        explanation, events = judgement.witnesses[0]
        move = max(event.origin for event in events if event.is_output)
        return ClaimViolation(claim, move, (), explanation)

    def is_unavoidable(self, claim: str, problem: Problem, moves: Sequence[Move]) -> bool:
        """Return whether the violation that `check` found is on every explaining trace."""
        module, declared = self._module, self._declared
        if not module.has_bodies:
            return False
        # Besides the history's own fields, a claim reads those of `is_correct`.
        nodes = walk_with_callees(*module.evaluated_claims()[claim].body)
        fields = declared.fields | {node.name for node in nodes if isinstance(node, FieldRead)}
        # A method of the history may call an override, whose effect may depend on the state.
        names = {*EVENTS, "multicast", "submit_to"} - self._overridden
        if not self._overridden.isdisjoint(EVENTS):
            names &= {*EVENTS}
        if not self._determinacy.fixes({f"{declared.path}.{name}" for name in names}, fields):
            return False
        if claim.rpartition(".")[2] in _NEEDS_SOURCE:
            outputs = (event for event in self.events if event.is_output)
            is_stuck = sources_first(problem, moves, [self.events]) is None
            return bool(self._orphans) or any(map(self._is_stray, outputs)) or is_stuck
        # The events of `@init` precede all others.
        steps = (
            [logged for event in events if (logged := moves[int(event.origin)].event)]
            for events in self._sequences.values()
        )
        is_order = claim.endswith(("_order", ".fifo_with_gaps"))
        return not is_order or all(map(self._determinacy.is_ordered, steps))

    def _text(self, value: object) -> str:
        return self._format(value[0] if isinstance(value, _Client) else value)

    def _unfounded(self) -> Iterator[Event]:
        sent: set[Hashable] = set()
        for event in self.events:
            if not event.is_output:
                sent.add(event.value)
            elif event.value not in sent or self._is_stray(event):
                yield event

    def _is_stray(self, event: Event) -> bool:
        return event.process not in self._destinations.get(event.value, (event.process,))

    @cached_property
    def _orphans(self) -> list[Hashable]:
        sent = {event.value for event in self.events if not event.is_output}
        return [*dict.fromkeys(event.value for event in self.events if event.value not in sent)]

    @cached_property
    def _sequences(self) -> dict[Hashable, list[Event]]:
        sequences: dict[Hashable, list[Event]] = {p: [] for p in self._history.processes}
        for event in self.events:
            sequences.setdefault(event.process, []).append(event)
        return sequences

    def _judgements(self, failed: Collection[Hashable]) -> dict[str, Judgement]:
        sequences = dict(self._sequences)
        # To a history, a message that nobody has sent is addressed to every process.
        if self._destinations:
            for value in self._orphans:
                sender = _Client((value, None))
                sequences[sender] = [Event(sender, is_output=False, value=value)]
        senders = [process for process in sequences if isinstance(process, _Client)]
        run = Run(sequences, failed, senders, process_text=self._text, value_text=self._text)
        return _JUDGES[self._declared.kind](run)


class _Client(tuple[object, ...]):
    """A sender outside the group, which may equal a process."""

    __slots__ = ()


def sources_first(
    problem: Problem, moves: Sequence[Move], histories: Sequence[Sequence[Event]]
) -> tuple[Move, ...] | None:
    """Reorder moves within the log's order, so that each output follows an input of its value.

    Return `None` if no order does.  Outputs without any input are not moved.  The greedy choice
    is complete, since a move never blocks another.
    """
    gives: defaultdict[int, set[Hashable]] = defaultdict(set)
    needs: defaultdict[int, set[Hashable]] = defaultdict(set)
    for number, events in enumerate(histories):
        sent = set(values_of(inputs_of(events)))
        for event in events:
            if event.value in sent and (key := (number, event.value)) not in gives[event.origin]:
                (needs if event.is_output else gives)[event.origin].add(key)
    if needs[0]:
        return None
    # Hidden steps stay with the event that follows them.
    chains = {event: number for number, chain in enumerate(problem.chains) for event in chain}
    queues: defaultdict[int, deque[tuple[int, int, Sequence[tuple[int, int]]]]] = defaultdict(deque)
    start = 1
    for index, move in enumerate(moves):
        if move.event is not None:
            queues[chains[move.event]].append((start, index, move.event.after))
            start = index + 1
    order, given, counts = [moves[0]], set(gives[0]), [0] * len(problem.chains)
    while queues:
        ready = (
            (index, first, chain)
            for chain, queue in queues.items()
            for first, index, after in (queue[0],)
            if needs[index] <= given and all(counts[other] >= count for other, count in after)
        )
        if (earliest := min(ready, default=None)) is None:
            return None
        index, first, chain = earliest
        order += moves[first : index + 1]
        given.update(*(gives[each] for each in range(first, index + 1)))
        counts[chain] += 1
        queues[chain].popleft()
        if not queues[chain]:
            del queues[chain]
    return tuple(order)
