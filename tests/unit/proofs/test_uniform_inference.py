"""Lemma inference from samples of several sizes, and for fields without bounds."""

from __future__ import annotations

from itertools import product
from pathlib import Path
from typing import Any, Final

import pytest

from modelcheck.commands.prove import command
from modelcheck.limits import Deadline
from modelcheck.proofs.find.ic3.samples import Samples
from modelcheck.proofs.find.ic3.separation import Separator
from modelcheck.proofs.find.ic3.uniform_search import UniformSearch
from modelcheck.proofs.find.ic3.vocabulary import guard_lookups
from modelcheck.proofs.find.state_sampling import sample_instance, walk_states
from modelcheck.proofs.prove.explicit.counterexamples import instantiate_spec
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.smt.cancellation import never_cancel
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import Holds, Inconclusive, Reason, Result, Violated
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.semantics.interpreter.domains import enumerate_type
from modelcheck.semantics.interpreter.environment import Env, EvaluationError
from modelcheck.semantics.interpreter.evaluation import evaluate
from modelcheck.semantics.interpreter.transition_system import named_fields

SPECS: Final = """\
from typing import Annotated, NamedTuple
from annotated_types import Interval
from modelcheck import *
from modelcheck.guarantees import BroadcastHistory

class Node(Symmetric, size=2): ...
class Msg(Symmetric, size=2): ...

class Slip(NamedTuple):
    node: Node
    number: int

class Counters(Spec):
    drawn: dict[Node, int] = {}
    top: int = 0

    @action
    def draw(self, n: Node) -> None:
        self.drawn[n] = self.top
        self.top += 1

    @invariant
    def unique(self, a: Node, b: Node) -> bool:
        return a == b or not (a in self.drawn and b in self.drawn) or self.drawn[a] != self.drawn[b]

class Mixed(Counters):
    slips: set[Slip] = set()
    last: Node | None = None

    @action
    def publish(self, n: Node) -> None:
        require(n in self.drawn and len(oneof(subsets(self.drawn))) * 2 > len(Node))
        self.slips.add(Slip(n, self.drawn[n]))
        self.last = n

class Pairs(Spec):
    \"\"\"With two nodes everybody leaves at once, so `left` implies that nobody is inside.\"\"\"
    inside: set[Node] = set(Node)
    outside: set[Node] = set()
    left: bool = False
    is_broken: bool = False

    @action
    def leave(self, a: Node, b: Node) -> None:
        require(a != b and a in self.inside and b in self.inside)
        self.inside -= {a, b}
        self.outside |= {a, b}
        self.left = True

    @action
    def look(self, a: Node) -> None:
        require(self.left and a in self.inside and a in self.outside)
        self.is_broken = True

    @invariant
    def intact(self) -> bool:
        return not self.is_broken

class Ask(NamedTuple):
    asker: Node

class Grant(NamedTuple):
    holder: Node
    is_final: bool

class Alternatives(Pairs):
    level: Annotated[int, Interval(ge=0, le=1)] | None = None

    @action
    def take(self, m: Ask | Grant | None) -> None:
        require(isinstance(m, Ask) and m.asker in self.inside)
        require(self.level is None or self.level < 1)
        self.level = 1
        self.left = True

class Branches(Pairs):
    @action
    def tally(self, a: Node) -> None:
        if a not in self.inside:
            self.outside.add(a)
            if len(self.outside) == len(Node):
                self.left = True
                self.inside = set()

class FromFive(Spec):
    voted: set[Node] = set()
    done: bool = False

    @action
    def vote(self, n: Node) -> None:
        self.voted.add(n)

    @action
    def finish(self) -> None:
        require(len(self.voted) >= 5)
        self.done = True

    @invariant
    def never(self) -> bool:
        return not self.done

class Triple(Spec):
    \"\"\"The missing lemma, `large == 3 * small`, is beyond the vocabulary.\"\"\"
    seen: set[Node] = set()
    small: int = 0
    large: int = 0

    @action
    def count(self, n: Node) -> None:
        self.seen.add(n)
        self.small += 1
        self.large += 3

    @invariant
    def avoids(self) -> bool:
        return self.large != 1000

class Quorum(Spec):
    vote: dict[Node, Msg | None] = {n: None for n in Node}
    decided: set[Msg] = set()

    @action
    def cast(self, n: Node, m: Msg) -> None:
        require(self.vote[n] is None)
        self.vote[n] = m

    @action
    def decide(self, m: Msg) -> None:
        quorum = oneof(subsets(Node))
        require(2 * len(quorum) > len(Node) and all(self.vote[n] == m for n in quorum))
        self.decided.add(m)

    @invariant
    def agreement(self, a: Msg, b: Msg) -> bool:
        return a == b or a not in self.decided or b not in self.decided

Slot = Annotated[int, Interval(ge=0, le=2)]

class Sequencer(Spec):
    sent: set[Msg] = set()
    slot: dict[Msg, Slot] = {}
    top: Slot = 0
    cursor: dict[Node, Slot] = {p: 0 for p in Node}
    h: BroadcastHistory[Node, Msg]

    @init
    def start(self) -> None:
        self.h = BroadcastHistory(Node, promises=("no_duplication", "total_order"))

    @action
    def send(self, p: Node, m: Msg) -> None:
        require(m not in self.sent)
        self.sent.add(m)
        self.h.broadcast(p, m)

    @action
    def order(self, m: Msg) -> None:
        require(m in self.sent and m not in self.slot)
        self.slot[m] = self.top
        self.top += 1

    @action
    def take(self, p: Node, m: Msg) -> None:
        require(m in self.slot and self.slot[m] == self.cursor[p])
        self.cursor[p] += 1
        self.h.deliver(p, m)
"""


@pytest.fixture(scope="module")
def path(tmp_path_factory: pytest.TempPathFactory) -> Path:
    file = tmp_path_factory.mktemp("uniform") / "specs.py"
    file.write_text(SPECS, encoding="utf-8")
    return file


def prove(path: Path, name: str, *for_all: str) -> Result:
    request = ProveRequest(f"{path}::{name}", for_all=for_all, find=True, cross_check=0)
    (outcome,) = command.prove_all(request)
    assert isinstance(outcome, Outcome), outcome
    return outcome.result


def verdicts(result: Result) -> dict[str, type]:
    return {claim.name: type(claim.verdict) for claim in result.properties}


def lemmas(path: Path, name: str, claim: str, *sizes: int) -> list[str]:
    """Return the lemmas that the first of `sizes` needs, given samples of all of them."""
    spec = prepare_single_spec(f"{path}::{name}", ())
    programs = (instantiate_spec(spec, {"Node": size}).program for size in sizes)
    search = UniformSearch([sample_instance(program, Deadline(None)) for program in programs])
    assert not search.strengthen(search.first, [claim])
    return [lemma.condition for lemma in search.print_lemmas()]


@pytest.mark.thorough
def test_predicates_have_the_interpreters_value_in_every_sample(path: Path) -> None:
    program = prepare_single_spec(f"{path}::Mixed", ()).program
    instance = sample_instance(program, Deadline(None))
    states = walk_states(program, 12, never_cancel)
    samples, partial = Samples(program.module, states), instance.partial_dicts()
    assert partial == {"drawn"}
    seen: set[Any] = set()
    for template in instance.rich.values():
        names = [parameter.name for parameter in template.parameters]
        guarded = guard_lookups(template.condition, partial)
        domains = (enumerate_type(parameter.type)[:2] for parameter in template.parameters)
        for values, (index, state) in product(product(*domains), enumerate(states)):
            env = Env(named_fields(program.module, state), dict(zip(names, values, strict=True)))
            for condition in (template.condition, guarded):
                try:
                    expected = [evaluate(condition, env)]
                except EvaluationError:
                    assert condition is template.condition
                    continue
                truths = samples.evaluate(condition, env.locals)
                assert [x for x, where in truths.items() if where >> index & 1] == expected
                seen.update(expected)
    assert seen == {False, True}


@pytest.mark.thorough
def test_a_lemma_compares_counters_with_each_other(path: Path) -> None:
    assert lemmas(path, "Counters", "unique", 2, 3) == [
        "all(a not in self.drawn or self.top > self.drawn[a] for a in Node)"
    ]


@pytest.mark.thorough
def test_no_lemma_is_false_at_a_neighbouring_size(path: Path) -> None:
    assert lemmas(path, "Pairs", "intact", 2) == [
        "all(not (self.left and a in self.inside) for a in Node)"
    ]
    assert lemmas(path, "Pairs", "intact", 2, 3) == [
        "all(not (a in self.inside and a in self.outside) for a in Node)"
    ]


@pytest.mark.thorough
@pytest.mark.parametrize("for_all", [(), pytest.param(("Node",), marks=pytest.mark.thorough)])
def test_an_infinite_model_is_proved_from_a_sample(path: Path, for_all: tuple[str, ...]) -> None:
    result = prove(path, "Counters", *for_all)
    assert verdicts(result) == {"unique": Holds, "evaluation": Holds}
    assert len(result.lemmas) == 1


def test_a_guard_may_narrow_a_parameter_or_a_field_to_one_alternative(path: Path) -> None:
    assert verdicts(prove(path, "Alternatives"))["intact"] is Holds


@pytest.mark.thorough
def test_a_branch_may_test_a_field_that_it_has_just_changed(path: Path) -> None:
    assert lemmas(path, "Branches", "intact", 2, 3) == [
        "all(not (a in self.inside and a in self.outside) for a in Node)"
    ]


@pytest.mark.thorough
def test_an_interrupted_search_proves_nothing(path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def interrupt(*_: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(Separator, "separate", interrupt)
    result = prove(path, "Counters")
    assert (verdicts(result)["unique"], result.stopped) == (Inconclusive, Reason.INTERRUPTED)


@pytest.mark.thorough
def test_a_claim_that_fails_only_from_five_nodes_is_violated(path: Path) -> None:
    assert verdicts(prove(path, "FromFive", "Node"))["never"] is Violated


@pytest.mark.thorough
@pytest.mark.usefixtures("short_searches")
def test_a_search_without_the_right_predicate_ends_inconclusive(path: Path) -> None:
    result = prove(path, "Triple", "Node")
    assert (verdicts(result)["avoids"], result.stopped) == (Inconclusive, Reason.INDUCTION)


@pytest.mark.thorough
def test_the_test_of_a_chosen_quorum_is_applied_to_the_voters(path: Path) -> None:
    result = prove(path, "Quorum", "Node", "Msg")
    assert result.complete
    assert any("2 * len({" in lemma.condition for lemma in result.lemmas)
    assert prove(path, "Quorum", "Node", "Msg").lemmas == result.lemmas


@pytest.mark.thorough
def test_a_total_order_is_proved_at_a_fixed_size_in_the_historys_vocabulary(path: Path) -> None:
    result = prove(path, "Sequencer")
    assert result.complete
    assert not any("_pairs" in x.method or ".delivered[" in x.method for x in result.lemmas)
