"""The run that is shown is the best of all the shortest, as a list of all of them tells."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from itertools import pairwise
from pathlib import Path
from typing import Final

import pytest
from compare_engines import made_up
from support.engines import natively, program_of

from modelcheck.explicit.cpython.claim_evaluator import ClaimEvaluator
from modelcheck.explicit.cpython.domains import all_bindings
from modelcheck.explicit.cpython.execution import use_context
from modelcheck.explicit.cpython.fairness import FairnessEvaluator
from modelcheck.explicit.cpython.program import Program
from modelcheck.explicit.cpython.temporal_claims import TemporalInstance
from modelcheck.explicit.cpython.transition_system import Transition, TransitionSystem
from modelcheck.explicit.engines.reference import explore
from modelcheck.explicit.liveness.lasso_validation import violates
from modelcheck.explicit.model import INIT_ACTION, StepError
from modelcheck.explicit.options import Options
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Typed
from modelcheck.semantics.results.verdict import Limits, PropertyResult, Result, Violated
from modelcheck.semantics.trace import Trace
from modelcheck.source.diagnostic import SpecError

MOST = 3000
"""How many runs are listed, at most."""


def every_other_action_is_a_fault(program: Program) -> Program:
    module = program.module
    actions = [replace(each, fault=at % 2 == 0) for at, each in enumerate(module.actions)]
    return replace(program, module=Typed(replace(module, actions=tuple(actions))))


def runs(
    machine: TransitionSystem, length: int
) -> Iterator[tuple[tuple[int, ...], tuple[Transition, ...]]]:
    """Give all runs of a length in order, each with the places of its steps."""
    waiting = [((at,), (taken,)) for at, taken in enumerate(list(machine.initial()))][::-1]
    while waiting:
        places, run = waiting.pop()
        state = run[-1][3]
        if len(run) > length:
            yield places, run
        elif not isinstance(state, StepError):
            steps = list(enumerate(list(machine.steps(state))))
            waiting += [((*places, at), (*run, taken)) for at, taken in reversed(steps)]


def worth(program: Program, run: tuple[Transition, ...]) -> tuple[int, int]:
    """Give how many faults a run has, and how often another process acts."""
    actions = program.module.actions
    steps = [(actions[at], arguments) for at, arguments, _, _ in run if at != INIT_ACTION]
    who = []
    for action, arguments in steps:
        names = [each.name for each in action.function.parameters]
        who.append(action.actor if action.by is None else arguments[names.index(action.by)])
    changes = sum(one != other for one, other in pairwise(who))
    return sum(action.fault for action, _ in steps), changes


def names_shown(
    judge: ClaimEvaluator, machine: TransitionSystem, run: tuple[Transition, ...], kind: ClaimKind
) -> set[str]:
    """Give the names of what of a kind the last step of a run shows, or its state."""
    last = run[-1][3]
    if isinstance(last, StepError):
        return {"evaluation"} if kind is ClaimKind.EVALUATION else set()
    hits = judge.of_state(last) + judge.outside(last)[1]
    before = run[-2][3] if len(run) > 1 else None
    hits += judge.of_start(last) if len(run) == 1 else judge.of_step(before, last)
    if kind is ClaimKind.DEADLOCK and not list(machine.steps(last)):
        hits += judge.of_stuck(last)
    return {each.name for each in hits if each.kind is kind}


def best(
    program: Program, kind: ClaimKind, name: str, depth: int, asked: frozenset[str]
) -> Trace | None:
    """Give the best of all runs that show something; `None` if there are too many, or none."""
    machine = TransitionSystem(program)
    judge = ClaimEvaluator(machine, asked)
    found: list[tuple[tuple[int, int], tuple[int, ...], tuple[Transition, ...]]] = []
    with use_context(machine.run):
        for number, (places, run) in enumerate(runs(machine, depth)):
            if number == MOST:
                return None
            if name in names_shown(judge, machine, run, kind):
                found.append((worth(program, run), places, run))
        if not found:
            return None
        _, _, run = min(found, key=lambda each: each[:2])
        return Trace(tuple(map(machine.step, run)))


def compared(program: Program, result: Result) -> Counter[ClaimKind]:
    """Compare the runs of a result with the best ones; count those that have steps."""
    module = program.module
    shown = [
        (each.kind, each.name, each.verdict.trace)
        for each in result.properties
        if isinstance(each.verdict, Violated)
    ]
    covers = [(each.name, each.witness) for each in result.covers if each.witness is not None]
    shown += [(ClaimKind.COVER, name, run) for name, run in covers]
    tally = Counter[ClaimKind]()
    for kind, name, trace in shown:
        if result.stopped is not None and trace.depth >= result.figures.depth:
            continue  # of the states that far, not all were seen
        reached = {other for other, run in covers if run.depth < trace.depth}
        asked = {each.name for each in module.claims} - reached if name == "evaluation" else {name}
        if kind is not ClaimKind.EVALUATION:
            asked |= {each.name for each in module.refinements}
        expected = best(program, kind, name, trace.depth, frozenset(asked))
        if expected is not None:
            steps = [(each.action, each.arguments, each.choices) for each in trace.steps]
            assert steps == [(e.action, e.arguments, e.choices) for e in expected.steps], name
            tally[kind] += trace.depth > 0
    return tally


ENOUGH: Final = 6
"""So many made-up specs are enough, if one of them shows something."""


@pytest.mark.parametrize("seed", range(6))
def test_the_run_that_is_shown_is_the_best_of_all_shortest(seed: int, tmp_path: Path) -> None:
    tally = Counter[ClaimKind]()
    for number in range(60):
        if number >= ENOUGH and tally.total() > tally[ClaimKind.COVER]:
            break
        made = made_up(seed, 16 * number + 1)
        path = tmp_path / "made_up.py"
        path.write_text(made.text, encoding="utf-8")
        try:
            program = every_other_action_is_a_fault(program_of(path, made.name))
        except SpecError:
            continue
        options = Options(Limits(states=100), keep_going=True, shows_covers=True)
        tally += compared(program, explore(program, options))
    assert tally.total() > tally[ClaimKind.COVER]


def best_for_ever(program: Program, found: PropertyResult, most: int = MOST) -> Trace | None:
    """Give the best of all runs like this one: as long, to an end or round in the same states."""
    assert isinstance(found.verdict, Violated)
    assert found.verdict.loop is not None
    shown, loop = found.verdict.trace, found.verdict.loop.start
    machine = TransitionSystem(program)
    (claim,) = [each for each in program.module.temporal if each.name == found.name]
    alike: list[tuple[tuple[int, int], tuple[int, ...], tuple[Transition, ...]]] = []
    with use_context(machine.run):
        fairness = FairnessEvaluator(machine, machine.ways)
        (arguments,) = [
            each
            for each in all_bindings(claim.head, program.classes)
            if machine.binding(claim.parameters, each) == found.verdict.binding
        ]
        states = [machine.instances.packed(each.state or ()) for each in shown.steps]
        asked, has_ended = (
            TemporalInstance(machine, claim, arguments, states[0]),
            loop == shown.depth,
        )
        for number, (places, run) in enumerate(runs(machine, shown.depth)):
            if number == most:
                return None
            taken = [each[3] for each in run if not isinstance(each[3], StepError)]
            if len(taken) < len(run) or not (has_ended or taken[loop:] == states[loop:]):
                continue
            once = taken if has_ended else taken[:-1]
            if violates(asked, once, loop, fairness) and not fairness.objections(once, loop):
                alike.append((worth(program, run), places, run))
        return Trace(tuple(map(machine.step, min(alike, key=lambda each: each[:2])[2])))


LETTERS: Final = '''
"""Letters that may be lost, or stolen, while a lamp blinks or does not."""

from enum import Enum

from modelcheck.lang import *


class Letter(Ordered, size=2):
    """Each is sent once."""


class Is(Enum):
    """Where a letter is."""

    WRITTEN = 0
    SENT = 1
    GONE = 2
    READ = 3


class Letters(Spec):
    """A letter is read, unless something happens to it."""

    where: dict[Letter, Is]
    light: bool

    @init
    def start(self) -> None:
        self.where = {each: Is.WRITTEN for each in Letter}
        self.light = False

    @action(fault=True)
    def lose(self, letter: Letter) -> None:
        require(self.where[letter] == Is.SENT)
        self.where[letter] = Is.GONE

    @action(fair="weak")
    def send(self, letter: Letter) -> None:
        require(self.where[letter] == Is.WRITTEN)
        self.where[letter] = Is.SENT

    @action(fair="weak")
    def read(self, letter: Letter) -> None:
        require(self.where[letter] == Is.SENT)
        self.where[letter] = Is.READ

    @action
    def steal(self, thief: Letter, letter: Letter) -> None:
        require(self.where[letter] == Is.SENT and self.where[thief] == Is.READ)
        self.where[letter] = Is.GONE

    @temporal
    def is_read(self, letter: Letter) -> Formula:
        return eventually(lambda: self.where[letter] == Is.READ)


class Blinking(Letters):
    """The lamp blinks for ever."""

    @action(fault=True)
    def flicker(self) -> None:
        self.light = not self.light

    @action(fair="weak")
    def blink(self) -> None:
        self.light = not self.light
'''


@pytest.mark.parametrize("name", ["Letters", "Blinking"])
def test_so_it_is_for_runs_that_end_and_for_those_that_go_on_for_ever(
    name: str, tmp_path: Path
) -> None:
    path = tmp_path / "letters.py"
    path.write_text(LETTERS, encoding="utf-8")
    program = program_of(path, name)
    options = Options(properties=frozenset({"is_read"}))
    result = explore(program, options)
    (found,) = result.properties
    assert isinstance(found.verdict, Violated)
    assert found.verdict.trace == best_for_ever(program, found, most=12_000)
    steps = [each.action for each in found.verdict.trace.steps[1:]]
    assert (
        steps
        == {
            "Letters": ["send", "send", "read", "steal"],
            "Blinking": [
                "send",
                "lose",
                "send",
                "lose",
                "blink",
                "blink",
            ],  # to the loop that was found
        }[name]
    )
    assert natively(program, options, workers=1) == result


def test_so_it_is_for_made_up_runs_that_go_on_for_ever(tmp_path: Path) -> None:
    tally = Counter[bool]()
    for number in range(1, 60):
        if number >= ENOUGH and tally[True]:
            break
        made = made_up(0, number, of_runs=True)
        path = tmp_path / "made_up.py"
        path.write_text(made.text, encoding="utf-8")
        try:
            program = every_other_action_is_a_fault(program_of(path, made.name))
        except SpecError:
            continue
        claims = frozenset(each.name for each in program.module.temporal)
        result = explore(program, Options(Limits(states=100), properties=claims))
        for each in result.properties:
            if isinstance(each.verdict, Violated) and each.verdict.loop is not None:
                assert best_for_ever(program, each) in {None, each.verdict.trace}, made.text
                tally[each.verdict.trace.depth > 1] += 1
    assert tally[True]


LAMPS: Final = '''
"""Lamps that processes switch on, and a count of them that may go up by one only."""

from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import Ordered, Spec, action, cover, init, invariant, refines, require


class Lamp(Ordered, size=3):
    """Each switches itself on."""


class Count(Spec):
    """How many are on: none goes out."""

    on: Annotated[int, Interval(ge=0, le=3)]

    @init
    def start(self) -> None:
        self.on = 0

    @action
    def up(self) -> None:
        require(self.on < 3)
        self.on += 1


class Lamps(Spec):
    """A storm puts a lamp out, and so may any lamp that is on beside another."""

    on: set[Lamp]
    burnt: set[Lamp]

    @init
    def start(self) -> None:
        self.on = set()
        self.burnt = set()

    @action(fault=True)
    def storm(self, lamp: Lamp) -> None:
        require(lamp in self.on)
        self.on.remove(lamp)
        self.burnt.add(lamp)

    @action
    def light(self, lamp: Lamp) -> None:
        require(lamp not in self.on)
        self.on.add(lamp)

    @action
    def dim(self, lamp: Lamp, other: Lamp) -> None:
        require(other in self.on and lamp != other and lamp in self.on)
        self.on.remove(other)
        self.burnt.add(other)

    @refines(Count)
    def counted(self, count: Count) -> None:
        count.on = len(self.on)

    @invariant
    def a_lamp_is_left(self) -> bool:
        return 3 // (2 - len(self.burnt)) > -9

    @cover
    def two_have_burnt(self) -> bool:
        return len(self.burnt) == 2
'''


def test_so_it_is_for_refinements_errors_and_covers_by_either_engine(tmp_path: Path) -> None:
    path = tmp_path / "lamps.py"
    path.write_text(LAMPS, encoding="utf-8")
    program = program_of(path, "Lamps")
    options = Options(keep_going=True, shows_covers=True)
    result = explore(program, options)
    assert compared(program, result).keys() == {
        *(ClaimKind.REFINEMENT, ClaimKind.EVALUATION, ClaimKind.COVER)
    }
    assert natively(program, options, workers=2) == result
