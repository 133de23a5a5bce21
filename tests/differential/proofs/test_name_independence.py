"""Names in a spec cannot collide in its SMT encoding.

z3 identifies constants with equal names and sorts; each spec here provokes such a collision.
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest
from support.fixtures import Write

from modelcheck.commands.bmc import run_bmc
from modelcheck.commands.prove.command import prove_all
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import Limits, Result, Violated
from modelcheck.runner.drivers.python import Options, explore
from modelcheck.runner.spec_loading import (
    PreparedSpec,
    Target,
    applicable_parameters,
    load_target,
    prepare_spec,
)

pytestmark = pytest.mark.thorough_except(
    "test_bmc_finds_the_counterexamples_of_the_python_engine[action_as_the_start]"
)

HEAD: Final = '''
from enum import Enum
from typing import Annotated, Final

from annotated_types import Interval
from modelcheck import lang
from modelcheck.lang import Ordered, Spec, init, invariant, oneof, require

N: Final[int] = 3


class Phase(Enum):
    IDLE = 0
    BUSY = 1


class Mode(Enum):
    IDLE = 0
    FAST = 1


class P(Ordered, size=11):
    """The last one is shown as `P11`."""


class P1(Ordered, size=1):
    """The only one is shown as `P11`."""

'''

FIELD_AS_THE_CHOSEN_STEP: Final = '''
class Made(Spec):
    """A field is named like the action selector."""

    action: Annotated[int, Interval(ge=0, le=3)]

    @init
    def start(self) -> None:
        self.action = 3

    @lang.action
    def down(self) -> None:
        require(self.action > 0)
        self.action -= 1

    @lang.action
    def up(self) -> None:
        require(self.action == 0)
        self.action = 3

    @invariant
    def never_one(self) -> bool:
        return self.action != 1
'''

ACTION_AS_THE_START: Final = '''
class Made(Spec):
    """An action with a choice is named like the initial step."""

    first: bool
    last: bool

    @init
    def begin(self) -> None:
        self.first = oneof((False, True))
        self.last = self.first

    @lang.action
    def start(self) -> None:
        self.last = oneof((False, True))

    @invariant
    def alike(self) -> bool:
        return self.first == self.last
'''

MEMBERS_OF_TWO_ENUMS: Final = '''
class Made(Spec):
    """Members of two enums have the same name."""

    seen: set[Phase | Mode]

    @init
    def start(self) -> None:
        self.seen = set()

    @lang.action
    def see(self) -> None:
        require(Mode.IDLE not in self.seen)
        self.seen.add(Phase.IDLE)

    @invariant
    def never_idle(self) -> bool:
        return Phase.IDLE not in self.seen
'''

ELEMENTS_OF_TWO_SORTS: Final = '''
class Made(Spec):
    """Elements of two sorts have the same name."""

    members: set[P | P1]

    @init
    def start(self) -> None:
        self.members = set()

    @lang.action
    def join(self, p: P1) -> None:
        require(len(self.members) == 0)
        self.members.add(p)

    @invariant
    def is_empty(self) -> bool:
        return not any(p in self.members for p in P1)
'''

SPECS: Final = {
    "field_as_the_chosen_step": FIELD_AS_THE_CHOSEN_STEP,
    "action_as_the_start": ACTION_AS_THE_START,
    "members_of_two_enums": MEMBERS_OF_TWO_ENUMS,
    "elements_of_two_sorts": ELEMENTS_OF_TWO_SORTS,
}


def prepare_from_file(path: Path) -> PreparedSpec:
    target = Target(path, "Made")
    file, (spec_class,) = load_target(target, ())
    return prepare_spec(target, applicable_parameters((), spec_class), file, spec_class)


def trace_lengths(result: Result) -> dict[str, int]:
    """Return the counterexample length of each violated claim."""
    verdicts = {each.name: each.verdict for each in result.properties}
    return {
        name: verdict.trace.depth
        for name, verdict in verdicts.items()
        if isinstance(verdict, Violated)
    }


def violations_by_induction(path: Path, for_all: tuple[str, ...] = ()) -> dict[str, bool]:
    """Return, for each claim, whether the prover finds it violated."""
    (outcome,) = prove_all(ProveRequest(str(path), for_all=for_all))
    assert isinstance(outcome, Outcome)
    return {each.name: isinstance(each.verdict, Violated) for each in outcome.result.properties}


@pytest.mark.parametrize("name", SPECS)
def test_bmc_finds_the_counterexamples_of_the_python_engine(name: str, write: Write) -> None:
    spec = prepare_from_file(write("made.py", HEAD + SPECS[name]))
    actual = trace_lengths(run_bmc(spec, Options(Limits(depth=3), keep_going=True)))
    assert actual == trace_lengths(explore(spec.program, Options(keep_going=True)))
    assert actual


@pytest.mark.parametrize("name", SPECS)
def test_induction_reports_the_violation(name: str, write: Write) -> None:
    assert any(violations_by_induction(write("made.py", HEAD + SPECS[name])).values())


FIELD_AS_AN_UNKNOWN: Final = '''
class Made(Spec):
    """A field is named like a symbolic parameter."""

    N: Annotated[int, Interval(ge=0, le=N)]

    @init
    def start(self) -> None:
        self.N = 0

    @lang.action
    def up(self) -> None:
        require(self.N != N)
        self.N += 1

    @invariant
    def never(self) -> bool:
        return self.N == 0

    @lang.assume
    def natural(self) -> bool:
        return N >= 0
'''


def test_a_field_does_not_collide_with_a_symbolic_parameter(write: Write) -> None:
    assert violations_by_induction(write("made.py", HEAD + FIELD_AS_AN_UNKNOWN), ("N",))["never"]
