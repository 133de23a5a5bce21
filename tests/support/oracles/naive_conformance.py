"""Decide conformance by visiting every pair of a set of explained events and a state.

It filters all the successors of a state, and shares no code with the searches.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from modelcheck.conformance.search.problem import Move, Problem
from modelcheck.engines.model import INIT_ACTION, Model, ModelState, StepError, Transition
from modelcheck.logs.events import ANY, LogEvent, StepPattern


class StateGraph:
    """The transitions of a model, computed on demand."""

    def __init__(self, model: Model) -> None:
        self.model = model
        with model.activate():
            self.initial = list(model.initial_transitions())
        self._successors: dict[ModelState, list[Transition]] = {}

    def successors(self, state: ModelState) -> list[Transition]:
        if state not in self._successors:
            with self.model.activate():
                self._successors[state] = list(self.model.successors(state))
        return self._successors[state]


class Answer(NamedTuple):
    conforms: bool
    meets_error: bool
    """Whether a step that the log allows raises or leaves a bound."""


def decide_naively(graph: StateGraph, problem: Problem, max_nodes: int) -> Answer | None:
    """Return whether a trace explains the log, or `None` if there are too many nodes.

    Once the events of a truncated chain are explained, any step may be one that it lost.
    """
    before = _predecessors(problem)
    required = {each for each in before if not each.is_optional}
    stack = [(frozenset[LogEvent](), each.target) for each in graph.initial]
    seen = set(stack)
    meets_error = False
    while stack:
        done, state = stack.pop()
        if required <= done:
            return Answer(True, meets_error)
        steps = [
            (done | {event}, transition.target)
            for event in before
            if event not in done and before[event] <= done
            for pattern in event.patterns
            for transition in _steps(graph, pattern, state)
        ]
        steps += [(done, each.target) for each in _unlogged(graph, problem, done, state)]
        for node in steps:
            if isinstance(node[1], StepError):
                meets_error = True
            elif node not in seen:
                seen.add(node)
                stack.append(node)
        if len(seen) > max_nodes:
            return None
    return Answer(False, meets_error)


def is_explanation(
    graph: StateGraph, problem: Problem, moves: Sequence[Move], *, is_complete: bool
) -> bool:
    """Return whether the moves are a trace that explains the log, or a prefix of it."""
    before = _predecessors(problem)
    done: set[LogEvent] = set()
    state = None
    for move in moves:
        if state is None or move.action == INIT_ACTION:
            candidates = graph.initial if state is None else []
        elif move.event is None:
            candidates = _unlogged(graph, problem, done, state)
        elif move.event in done or not before[move.event] <= done:
            return False
        else:
            candidates = _steps(graph, move.event.patterns[move.pattern], state)
            done.add(move.event)
        step = (move.action, move.arguments, move.choices)
        state = next((each.target for each in candidates if each[:3] == step), None)
        if state is None or isinstance(state, StepError):
            return False
    return not is_complete or all(each in done or each.is_optional for each in before)


def _predecessors(problem: Problem) -> dict[LogEvent, set[LogEvent]]:
    return {
        event: {*chain[:index]}.union(*(problem.chains[c][:count] for c, count in event.after))
        for chain in problem.chains
        for index, event in enumerate(chain)
    }


def _unlogged(graph: StateGraph, problem: Problem, done, state: ModelState) -> list[Transition]:
    is_cut = any(
        all(each in done or each.is_optional for each in problem.chains[chain])
        for chain in problem.truncated
    )
    if not is_cut and not problem.hidden:
        return []
    return [each for each in graph.successors(state) if is_cut or each.action in problem.hidden]


def _steps(graph: StateGraph, pattern: StepPattern, state: ModelState) -> Iterator[Transition]:
    if pattern.action is None:
        if _is_observed(graph.model, pattern, state, state):
            yield Transition(None, (), (), state)
        return
    for transition in graph.successors(state):
        action, arguments, choices, after = transition
        if action != pattern.action or not _fits(pattern.arguments, arguments):
            continue
        if isinstance(after, StepError) or (
            (pattern.choices is None or _fits(pattern.choices, choices))
            and _is_observed(graph.model, pattern, state, after)
        ):
            yield transition


def _is_observed(model: Model, pattern: StepPattern, before: ModelState, after: ModelState) -> bool:
    for location, logged, is_suffix in pattern.observations:
        old, new = (_value(location, model.view(each)) for each in (before, after))
        if is_suffix:
            actual, expected = tuple(*new), (*tuple(*old), *logged)
        elif new:
            actual, expected = new[0], logged
        else:
            return False
        if not _fits(expected, actual):
            return False
    return True


def _value(location, view: object) -> list[object]:
    """Return the value of a location in a list, which is empty if the location does not exist."""
    try:
        return [location(view)]
    except LookupError:
        return []


def _fits(logged: object, actual: object) -> bool:
    if isinstance(logged, tuple) and isinstance(actual, tuple):
        return len(logged) == len(actual) and all(map(_fits, logged, actual))
    return logged is ANY or logged == actual
