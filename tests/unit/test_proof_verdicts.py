"""`mc prove` reports a proof only where it has one."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from modelcheck.commands.proofs.prove import prove_all
from modelcheck.commands.proofs.request import ProveRequest
from modelcheck.report.outcome import Outcome
from modelcheck.semantics.verdict import Violated

HEAD: Final = """
from enum import Enum
from typing import Final

from modelcheck.lang import (
    Spec, Symmetric, action, assume, init, invariant, old, oneof, require, step_invariant, subsets
)

class Process(Symmetric, size=2): ...
"""


def write_spec(folder: Path, text: str) -> str:
    path = folder / "spec.py"
    path.write_text(HEAD + text, encoding="utf-8")
    return str(path)


def prove(folder: Path, text: str, *for_all: str, only: tuple[str, ...] = ()) -> Outcome:
    (outcome,) = prove_all(ProveRequest(write_spec(folder, text), properties=only, for_all=for_all))
    assert isinstance(outcome, Outcome), outcome
    return outcome


VOTES: Final = """
class Topic(Enum):
    T0 = 0
    T1 = 1
    T2 = 2
    T3 = 3
    T4 = 4
    T5 = 5
    T6 = 6
    T7 = 7

class Votes(Spec):
    yes: dict[Topic, set[Process]]
    no: dict[Topic, set[Process]]
    closed: bool

    @init
    def start(self) -> None:
        self.yes = {t: set() for t in Topic}
        self.no = {t: set() for t in Topic}
        self.closed = True

    @action
    def reopen(self) -> None:
        self.closed = False

    @action
    def vote(self, p: Process, t: Topic) -> None:
        require(p not in self.no[t])
        self.yes[t].add(p)

    @invariant(lemma=True)
    def once(self, t: Topic, p: Process) -> bool:
        return not (p in self.yes[t] and p in self.no[t])

    @step_invariant
    def stays(self) -> bool:
        return (self.closed or not old(self).closed) and all(
            2 * len(self.yes[t]) <= len(Process) or 2 * len(self.no[t]) <= len(Process)
            for t in Topic
        )
"""


def test_a_later_action_does_not_erase_the_failure_of_an_earlier_one(tmp_path: Path) -> None:
    """The query for `vote` is hard enough to be split into cases, all of which are proved."""
    (stays,) = prove(tmp_path, VOTES, "Process", only=("stays",)).result.properties
    assert isinstance(stays.verdict, Violated)
    assert [step.action for step in stays.verdict.trace.steps] == [None, "reopen"]
