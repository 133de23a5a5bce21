"""Whole paths, each for an instance in a process in which no other step has run.

A library keeps what any branch of a search did to it, so an instance in the search's process may
agree with the search only because it meets the same leftovers.  Such an instance can try a move
and replay the earlier ones.  This one cannot: it makes each move of its path once.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from random import Random
from typing import Final, NamedTuple

from modelcheck.crosscheck import lockstep
from modelcheck.crosscheck.arguments import ArgumentGuesser
from modelcheck.crosscheck.instance import Call, LiveInstance, LiveModule, Move, Undecidable
from modelcheck.crosscheck.interface import Difference, Engine, EngineStep, State
from modelcheck.crosscheck.values import OPAQUE, Plain
from modelcheck.lang import Disabled
from modelcheck.lang.marks import Role

_MAX_VISITS: Final = 3
"""A path may return to a state, with other hidden contents, but should not linger there."""
_GUESSES: Final = 4
"""The arguments that are guessed for a claim whose parameters depend on the state."""


class Goal(NamedTuple):
    """A claim that is false or raises `error` at the end of a path, or a cover that is true."""

    name: str
    arguments: tuple[Plain, ...]
    error: str | None = None


class Invariant(NamedTuple):
    """A claim, and the `bindings` for which to evaluate it, unless they depend on the state.

    One that `needs_replay` reads the previous state or changes the present one, and so is
    evaluated only at the end of a path.
    """

    name: str
    bindings: Sequence[tuple[Plain, ...]] | None
    needs_replay: bool


class Path(NamedTuple):
    """Steps whose targets are fields; the `goal` that they reach, or the claims that they keep."""

    steps: tuple[EngineStep, ...]
    goal: Goal | None = None
    invariants: Sequence[Invariant] = ()


@dataclass
class Outcome:
    """What the first `length` steps of a path did.

    `values` has all that the state held at the `difference`.  `counterexample` has the steps as the
    instance made them, up to an invariant that fails.  `is_ambiguous` means that a move's values
    did not determine its objects.  `undecided` names the step or claim that could not be judged.
    """

    length: int = 0
    difference: Difference | None = None
    values: frozenset[Plain] = frozenset()
    counterexample: Path | None = None
    is_ambiguous: bool = False
    undecided: str | None = None

    @property
    def has_finding(self) -> bool:
        return self.difference is not None or self.counterexample is not None

    @property
    def is_as_expected(self) -> bool:
        return self.undecided is None and not self.has_finding

    def note(self, difference: Difference | None, live: LiveInstance) -> None:
        """Replace the difference."""
        self.difference, self.values = difference, frozenset(value for value, _ in live.parts)


# --- Choose paths.


class PathBudget(NamedTuple):
    """So many `paths` of up to `length` steps, and `steps` in all.

    Once the engine has listed `transitions`, paths end at each state that is not yet expanded.
    """

    paths: int
    length: int
    steps: int
    transitions: float


def random_paths(
    engine: Engine, budget: PathBudget, random: Random
) -> list[tuple[EngineStep, ...]]:
    """Return distinct paths from an initial state, with fields as their targets."""
    offers: dict[State | None, list[list[EngineStep]]] = {}
    listed, steps_left = 0, budget.steps

    def walk() -> Iterator[EngineStep]:
        nonlocal listed
        state, visits = None, Counter[State | None]()
        while visits.total() < min(budget.length, steps_left) and visits[state] < _MAX_VISITS:
            if state not in offers and listed < budget.transitions:
                listed += len(steps := engine.steps(state)[0])
                offers[state] = _by_action(steps)
            if not offers.get(state):
                return
            visits[state] += 1
            step = random.choice(random.choice(offers[state]))
            yield step._replace(target=engine.fields(step.target))
            if engine.excludes(state, step.target):
                return
            state = step.target

    paths: list[tuple[EngineStep, ...]] = []
    for _ in range(budget.paths):
        if (path := tuple(walk())) and path not in paths:
            paths.append(path)
            steps_left -= len(path)
    return paths


def _by_action(steps: Sequence[EngineStep]) -> list[list[EngineStep]]:
    """Group the steps that an instance can follow, so that a rare action is chosen as often."""
    groups: dict[str | None, list[EngineStep]] = {}
    for step in steps:
        if step.error is None and OPAQUE not in step.move.arguments:
            groups.setdefault(step.move.action, []).append(step)
    return [*groups.values()]


def with_exact_moves(module: LiveModule, path: Path) -> Path | None:
    """Return the path with the choices under which an instance of `module` follows it, if any.

    Those choices say which of several equal objects a move means.
    """
    live, steps = LiveInstance(module), list[EngineStep]()
    with suppress(Undecidable):
        for expected in path.steps:
            live, call, step = lockstep.repeat_step(live, expected)
            if step is None:
                return None
            steps.append(step._replace(move=call.move))
        exact = path._replace(steps=tuple(steps))
        if follow(LiveInstance(module), exact).is_as_expected:
            return exact
    return None


# --- Follow a path.


def follow(live: LiveInstance, path: Path) -> Outcome:
    """Make the moves of a path on a new instance, and compare what they do.

    A counterexample recurs if it ends in its goal or error, even with other fields on the way.
    Any other path goes on after a difference, in search of a false claim.
    """
    outcome = Outcome()
    try:
        if _make_moves(live, path, outcome) and path.goal is not None:
            outcome.undecided = f"`{path.goal.name}`"
            outcome.note(_compare_goal(live, path.goal), live)
            outcome.undecided = None
    except Undecidable:
        outcome.undecided = outcome.undecided or f"`{path.steps[outcome.length].move}`"
    return outcome


def _make_moves(live: LiveInstance, path: Path, outcome: Outcome) -> bool:
    """Record the steps in `outcome`; return whether all of them were completed."""
    made, guesser = list[EngineStep](), ArgumentGuesser(Random(0))  # noqa: S311  # reproducible
    for expected in path.steps:
        moves, call = [*live.moves], live.call(expected.move)
        made.append(EngineStep(call.move, live.fields))
        outcome.is_ambiguous |= call.is_guess or not _is_exact(call, expected)
        difference = lockstep.compare_step(moves, live, call, expected)
        if difference and outcome.difference is None:
            # A guard may list values that differ in each process, such as a library's own id.
            if not (call.is_enabled or _has_fixed_arguments(live, call.move, guesser)):
                raise Undecidable
            outcome.note(difference, live)
        outcome.length += 1
        if not call.has_completed:
            if difference is None:  # It has raised, as expected.
                outcome.difference = None
            return False
        is_last = outcome.length == len(path.steps)
        claims = [claim for claim in path.invariants if is_last or not claim.needs_replay]
        if goal := _failing_invariant(live, claims, guesser):
            outcome.counterexample = Path(tuple(made), goal)
            return False
        if outcome.difference and path.goal is None and not _may_go_on(live, outcome):
            return False
    return True


def _has_fixed_arguments(live: LiveInstance, move: Move, guesser: ArgumentGuesser) -> bool:
    """Return whether the annotations of a move's action list all its arguments."""
    return move.action is None or guesser.is_unguarded(live, move.action)


def _is_exact(call: Call, expected: EngineStep) -> bool:
    """Return whether a call made the expected choices, and no other option looked the same."""
    is_same = Counter(call.move.choices) == Counter(expected.move.choices)
    return is_same and not call.has_equal_options


def _may_go_on(live: LiveInstance, outcome: Outcome) -> bool:
    """Return whether any enabled move is a step of the model, even in a state that it lacks."""
    marks = live.marks().values()
    is_restricted = any(mark.timeout or mark.role is Role.CONSTRAINT for mark in marks)
    return not (is_restricted or outcome.is_ambiguous)


def _failing_invariant(
    live: LiveInstance, invariants: Sequence[Invariant], guesser: ArgumentGuesser
) -> Goal | None:
    for name, bindings, _ in invariants:
        for arguments in guesser.guess(live, name, _GUESSES) if bindings is None else bindings:
            try:
                if not live.evaluate(name, arguments):
                    return Goal(name, arguments)
            except (Disabled, Undecidable):
                continue
            except Exception as error:  # noqa: BLE001  # user code may raise anything
                if bindings is not None:  # A guess may be outside the parameter's domain.
                    return Goal(name, arguments, f"{type(error).__name__}: {error}")
    return None


def _compare_goal(live: LiveInstance, goal: Goal) -> Difference | None:
    if goal.error is None:
        return lockstep.compare_end(live, goal.name, goal.arguments)
    try:
        value = live.evaluate(goal.name, goal.arguments)
    except Exception:  # noqa: BLE001  # user code may raise anything
        return None
    return Difference(goal.name, goal.name, "raises", str(value).lower(), tuple(live.moves))
