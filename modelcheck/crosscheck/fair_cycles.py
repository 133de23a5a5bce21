"""Decide liveness on a whole state graph by fixed points, in the manner of Emerson and Lei.

"Efficient model checking in fragments of the propositional mu-calculus", LICS 1986.  There is no
automaton, no search for components and no symmetry, so nothing is shared with `liveness/`.
Conditions and `@fair` methods run on live instances, one for each state.

This runs after a tour of the whole graph.  It takes the fairness from the decorators, and also
decides `@recoverable` claims.

Source: Emerson and Lei, LICS 1986.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property, partial
from typing import NamedTuple, NoReturn, TypeAlias, TypeVar

from modelcheck.crosscheck.instance import LiveInstance, LiveModule, Move, Undecidable
from modelcheck.crosscheck.interface import Engine, State
from modelcheck.crosscheck.values import OPAQUE, Plain, PyObject, Reader, are_same
from modelcheck.lang.formulas import Formula
from modelcheck.lang.marks import Role, member_name
from modelcheck.lang.processes import processes_of

_T = TypeVar("_T")


class Edge(NamedTuple):
    """A transition that a live instance has taken."""

    move: Move
    target: State
    is_excluded: bool


@dataclass
class Graph:
    """The edges from each state within the constraints, and the moves that lead to each target.

    The edges of `@init` are those from `None`.
    """

    edges: dict[State | None, list[Edge]] = field(default_factory=dict[State | None, list[Edge]])
    paths: dict[State, Sequence[Move]] = field(default_factory=dict[State, Sequence[Move]])


class _Position(NamedTuple):
    """A state, with the one before it; `source` is `None` at the start of a behaviour.

    Steps change the state, so equal states stand for a behaviour that has ended and stutters.
    """

    source: State | None
    state: State
    is_excluded: bool = False


_Positions: TypeAlias = frozenset[int]
_Ground: TypeAlias = "_Positions | _Operator"
"""A formula, with the positions where it is true in place of each part without time."""


class _Operator(NamedTuple):
    word: str
    operands: list[_Ground]


class _FairnessSet(NamedTuple):
    is_strong: bool
    taken: _Positions
    enabled: _Positions


class LivenessChecker:
    """Decides temporal and recoverable claims.  Its methods raise `Undecidable` if they cannot."""

    def __init__(
        self, module: LiveModule, engine: Engine, graph: Graph, poll: Callable[[], None]
    ) -> None:
        """Take the graph of a tour.  `poll` is called often, and may end the check by raising."""
        self._module, self._engine, self._graph, self._poll = module, engine, graph, poll
        self._instances: dict[State, LiveInstance] = {}
        self._steps = [
            *dict.fromkeys(
                _Position(source, edge.target, edge.is_excluded)
                for source, edges in graph.edges.items()
                for edge in edges
                if edge.target != source
            )
        ]
        """The positions that a step enters, numbered from 0.  Those that stutter follow them."""
        self._entering = defaultdict[State, list[int]](list)
        for number, step in enumerate(self._steps):
            if not step.is_excluded:
                self._entering[step.state].append(number)

    def find_violation(self, name: str) -> str | None:
        """Return a description of a violation of the claim, or `None` if it has none."""
        if not self._steps:
            raise Undecidable
        is_temporal = self._instance(self._steps[0].state).marks()[name].role is Role.TEMPORAL
        for arguments in self._engine.bindings(name):
            call = partial(_call, name, arguments)
            if is_temporal and not self._holds(call):
                return f"some fair behaviour violates {Move(name, arguments)}"
            if not is_temporal and not self._is_recoverable(call):
                return f"some state has no path to {Move(name, arguments)}"
        return None

    # Claims

    def _is_recoverable(self, call: Callable[[LiveInstance], object]) -> bool:
        steps = self._steps
        inside = [step for step in steps if not step.is_excluded]
        truths = self._evaluate(lambda live: bool(call(live)), inside)
        goals = {n for n, step in enumerate(steps) if step.is_excluded or truths[step]}
        return len(self._reaching(goals, frozenset(range(len(steps))), steps)) == len(steps)

    def _holds(self, call: Callable[[LiveInstance], object]) -> bool:
        positions, start = self._positions, self._steps[0]
        truths = self._evaluate(
            lambda live: [bool(c()) for c in _conditions(call(live))], positions
        )
        columns = zip(*(truths[position] for position in positions), strict=True)
        leaves = (frozenset(n for n, is_true in enumerate(c) if is_true) for c in columns)
        violating = self._violating(self._ground(self._evaluate(call, [start])[start], leaves))
        return all(positions[number].source is not None for number in violating)

    def _ground(self, claim: object, leaves: Iterator[_Positions]) -> _Ground:
        if not isinstance(claim, Formula):
            return next(leaves)
        operands = [self._ground(operand, leaves) for operand in claim.claims]
        sets = [operand for operand in operands if isinstance(operand, frozenset)]
        match claim.word:
            case "all_of" if sets == operands:
                return self._everywhere.intersection(*sets)
            case "any_of" if sets == operands:
                return frozenset[int]().union(*sets)
            case "implies" if sets == operands:
                return (self._everywhere - sets[0]) | sets[1]
            case _:
                return _Operator(claim.word, operands)

    def _violating(self, formula: _Ground) -> _Positions:
        """Return the positions from which a fair behaviour, or a bad prefix, violates a formula."""
        everywhere = self._everywhere
        match formula:
            case frozenset():
                return everywhere - formula
            case _Operator("all_of", operands):
                return frozenset[int]().union(*map(self._violating, operands))
            case _Operator("any_of", operands) if sum(isinstance(x, tuple) for x in operands) == 1:
                return everywhere.intersection(*map(self._violating, operands))
            case _Operator("implies", [frozenset() as premise, conclusion]):
                return premise & self._violating(conclusion)
            case _Operator("always", [operand]):
                return self._reaching(self._violating(operand), everywhere, self._positions)
            case _Operator("eventually", [frozenset() as goal]):
                return self._staying(everywhere - goal, everywhere)
            case _Operator("eventually", [_Operator("always", [frozenset() as goal])]):
                return self._staying(everywhere, everywhere - goal)
            case _:
                raise Undecidable

    # Fixed points

    def _reaching(
        self, goals: Iterable[int], within: _Positions, positions: Sequence[_Position]
    ) -> _Positions:
        """Return the positions with a path to one of `goals` that stays `within`."""
        reached = {*within.intersection(goals)}
        pending, sources = [*reached], set[State | None]()
        while pending:
            if (source := positions[pending.pop()].source) not in sources:
                sources.add(source)
                new = within.intersection(self._entering.get(source, ())) - reached
                reached |= new
                pending += new
        return frozenset(reached)

    def _staying(self, within: _Positions, recurring: _Positions) -> _Positions:
        """Return the positions of fair behaviours that stay `within`, and often are `recurring`.

        No position of such a behaviour's cycle is ever removed.  And what remains has one, since a
        cycle through all of a bottom component meets every requirement.
        """
        positions, core, size = self._positions, within, -1
        while len(core) != size:
            self._poll()
            size, sources = len(core), {positions[number].source for number in core}
            core = frozenset(
                n for n in core if positions[n].state in sources and not positions[n].is_excluded
            )
            if len(core) != size:  # trim first, which is cheaper
                continue
            core = self._reaching(recurring, core, positions)
            for is_strong, taken, enabled in self._fairness:
                if is_strong:
                    core = self._reaching(taken, core, positions) | (core - enabled)
                else:
                    core = self._reaching(taken | (core - enabled), core, positions)
        return self._reaching(core, within, positions)

    # Fairness

    @cached_property
    def _fair_steps(self) -> list[tuple[bool, set[_Position]]]:
        """Whether each fairness set is strong, and its steps.  Only a resumption may stutter."""
        layouts = processes_of(self._module.cls) or self._module.spec.layouts
        resumptions = {location.action for layout in layouts for location in layout.locations}
        marks = self._instance(self._steps[0].state).marks()
        sets = defaultdict[tuple[str, tuple[Plain, ...]], set[_Position]](set)
        for source, edges in self._graph.edges.items():
            for (name, arguments, _), target, is_excluded in edges:
                if (
                    name is not None
                    and marks[name].fair
                    and (target != source or name in resumptions)
                ):
                    if OPAQUE in arguments:
                        raise Undecidable
                    sets[name, arguments].add(_Position(source, target, is_excluded))
        steps = [step for step in self._steps if step.source is not None]
        for name in (name for name, mark in marks.items() if mark.role is Role.FAIR):
            for arguments in self._engine.bindings(name):
                is_member = self._evaluate(partial(_call, name, arguments), steps)
                sets[name, arguments] = {step for step in steps if is_member[step]}
        return [(marks[name].fair == "strong", members) for (name, _), members in sets.items()]

    @cached_property
    def _positions(self) -> list[_Position]:
        """All positions.  A fair behaviour can end only where each enabled set can stutter."""
        busy = {s for _, steps in self._fair_steps for s in _sources(steps) - _stuttering(steps)}
        return [*self._steps, *(_Position(s, s) for s in self._entering if s not in busy)]

    @cached_property
    def _everywhere(self) -> _Positions:
        return frozenset(range(len(self._positions)))

    @cached_property
    def _fairness(self) -> list[_FairnessSet]:
        numbers = {position: number for number, position in enumerate(self._positions)}
        return [
            _FairnessSet(
                is_strong,
                # A behaviour can take a step that stutters whenever it is in that state.
                frozenset(numbers[step] for step in steps if step in numbers).union(
                    *(self._entering[state] for state in _stuttering(steps))
                ),
                frozenset(n for step in steps for n in self._entering[step.source]),
            )
            for is_strong, steps in self._fair_steps
        ]

    # Evaluation

    def _instance(self, state: State) -> LiveInstance:
        """Return an instance that has made only the moves to a state."""
        if state not in self._instances:
            live = self._module.replay(self._graph.paths[state])
            if not are_same(self._engine.fields(state), live.fields):
                raise Undecidable
            self._instances[state] = live
        return self._instances[state]

    def _evaluate(
        self, function: Callable[[LiveInstance], _T], positions: Iterable[_Position]
    ) -> dict[_Position, _T]:
        """Apply a function at positions; only once for a state, unless it looks at the step."""
        by_state: dict[State, _T] = {}
        results: dict[_Position, _T] = {}
        for position in positions:
            if position.state in by_state:
                results[position] = by_state[position.state]
                continue
            self._poll()
            live = self._instance(position.state)
            step = _Step(position, self._graph, self._instance)
            try:
                results[position] = live.run(function, [live], step)
            except MemoryError:
                raise
            except Exception:  # noqa: BLE001  # user code may raise anything
                raise Undecidable from None
            if not step.is_read:
                by_state[position.state] = results[position]
        return results


def _sources(steps: Iterable[_Position]) -> set[State | None]:
    return {step.source for step in steps}


def _stuttering(steps: Iterable[_Position]) -> set[State]:
    return {step.state for step in steps if step.source == step.state}


def _call(name: str, arguments: Sequence[Plain], live: LiveInstance) -> object:
    return live.method(name)(*map(live.build, arguments))


def _conditions(claim: PyObject) -> Iterator[Callable[[], object]]:
    if isinstance(claim, Formula):
        for operand in claim.claims:
            yield from _conditions(operand)
    else:
        yield claim


class _Step:
    """The language's `Run` at a position: it answers `old`, `happened` and `possible`."""

    def __init__(
        self, position: _Position, graph: Graph, instance: Callable[[State], LiveInstance]
    ) -> None:
        self._source = None if position.source == position.state else position.source
        self._state, self._edges, self._instance = position.state, graph.edges, instance
        self.is_read = False
        """Whether an answer has depended on the step, and not only on the state."""

    def choose(self, options: Sequence[object]) -> NoReturn:  # of `Run`
        raise Undecidable

    def before(self, state: object) -> object:
        self.is_read = True
        if self._source is None:
            return state
        owners = self._instance(self._state).owners()
        prefix = next((prefix for prefix, owner in owners.items() if owner is state), "?")
        return self._instance(self._source).owners()[prefix]

    def happened(self, action: object, first: tuple[object, ...]) -> bool:
        self.is_read = True
        if self._source is None:
            return False
        return action is None or self._state in self._targets(self._source, action, first)

    def possible(self, action: object, first: tuple[object, ...]) -> bool:
        return any(target != self._state for target in self._targets(self._state, action, first))

    def _targets(self, source: State, action: PyObject, first: tuple[object, ...]) -> list[State]:
        owners = self._instance(self._state).owners()
        (prefix,) = (prefix for prefix, owner in owners.items() if owner is action.__self__)
        name, wanted = prefix + member_name(action), tuple(map(Reader().read_field, first))
        if OPAQUE in wanted:
            raise Undecidable
        build, targets = self._instance(self._state).build, list[State]()
        for (other, arguments, _), target, _ in self._edges[source]:
            if other == name:
                is_match = arguments[: len(first)] == wanted
                if is_match != (tuple(map(build, arguments[: len(first)])) == first):
                    raise Undecidable  # `==` differs from the values, as for a `StrEnum`
                if is_match:
                    targets.append(target)
        return targets
