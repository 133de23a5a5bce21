"""The frame rule skips only what the solver would prove, and keeps large proofs small."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Any, Final

import pytest
from campaigns.compare_proofs import FAMILIES
from fuzz.source.draw import RandomSource, seeded_randint
from growth import INDEPENDENT, MUTUAL, STEP_CLAIMS, ring_spec
from support.fixtures import Write
from support.fuzzing import fuzz_spec_count
from support.oracles.method_comparison import limited_z3

from modelcheck.commands.prove import command, fixed_size
from modelcheck.limits import Deadline
from modelcheck.proofs.every_size.solving.induction import InductionProver
from modelcheck.proofs.one_size.induction.k_induction import (
    ProofContext,
    Proved,
    candidate_lemmas,
    claim_goals,
    houdini,
    prove_by_induction,
)
from modelcheck.proofs.prove.preparation.smt_encoding import encode_spec
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.prove.side_conditions import side_proofs
from modelcheck.proofs.prove.stored.certificates import serialize_certificate
from modelcheck.proofs.prove.stored.manifest_proofs import reprove
from modelcheck.proofs.prove.stored.recheck import recheck_certificate
from modelcheck.proofs.smt.solver import Sat, Solver
from modelcheck.proofs.smt.terms import iff, neg
from modelcheck.results.outcome import Outcome
from modelcheck.results.proof import Hints
from modelcheck.results.verdict import Holds, Result, Violated
from modelcheck.runner.spec_loading import (
    load_target,
    prepare_single_spec,
    prepare_spec,
    resolve_single_target,
)
from modelcheck.source.diagnostic import ConfigError

pytestmark = pytest.mark.thorough_except(
    "test_every_way_of_reading_and_writing_is_seen",
    "test_the_solver_confirms_the_frame_rule_on_generated_specs[2]",
)

ROUTES: Final = """
from collections import defaultdict
from collections.abc import Callable
from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import *


class Node(Ordered, size=2):
    pass


class Switch(Component):
    notify: Callable[[], None]
    is_on: bool

    def __init__(self, notify: Callable[[], None]) -> None:
        self.notify = notify
        self.is_on = False

    @action
    def press(self) -> None:
        self.is_on = True
        self.notify()


class Routes(Spec):
    switch: Switch
    notified: bool
    helped: bool
    inbox: dict[Node, set[Node]]
    seen: defaultdict[Node, set[Node]]
    history: Ghost[set[Node]]
    members: set[Node]
    is_open: bool
    is_done: bool
    is_served: bool
    keys: set[Node]
    level: Annotated[int, Interval(ge=0, le=1)]
    fixed: bool

    @init
    def start(self) -> None:
        self.switch = Switch(self.on_press)
        self.notified = False
        self.helped = False
        self.inbox = {n: set() for n in Node}
        self.seen = defaultdict(set)
        self.history = set()
        self.members = set()
        self.is_open = False
        self.is_done = False
        self.is_served = False
        self.keys = set(Node)
        self.level = 1
        self.fixed = False

    def on_press(self) -> None:
        self.notified = True

    def assist(self) -> None:
        self.helped = True

    def was_helped(self) -> bool:
        return self.helped

    @action
    def by_helper(self) -> None:
        self.assist()

    @action
    def by_alias(self, n: Node) -> None:
        box = self.inbox[n]
        box.add(n)

    @action
    def by_default(self, n: Node) -> None:
        require(not self.seen[n])

    @action
    def by_ghost(self, n: Node) -> None:
        self.history.add(n)

    @action
    def join(self, n: Node) -> None:
        self.members.add(n)

    @action
    def serve(self, n) -> None:
        require(n in self.members)
        self.is_served = not self.is_served

    @action
    def unlock(self) -> None:
        self.is_open = True

    @action
    def enter(self) -> None:
        require(self.is_open)
        self.is_done = True

    @action
    def forget(self) -> None:
        self.keys.clear()

    @action
    def overflow(self) -> None:
        self.level += 1

    @invariant
    def reads_helper(self) -> bool:
        return not self.was_helped()

    @invariant
    def reads_component(self) -> bool:
        return not self.switch.is_on

    @invariant
    def reads_callback(self) -> bool:
        return not self.notified

    @invariant
    def reads_alias(self, n: Node) -> bool:
        boxes = self.inbox
        return not boxes.get(n)

    @invariant
    def reads_keys(self) -> bool:
        return len(self.seen) == 0

    @invariant
    def reads_ghost(self) -> bool:
        return not self.history

    @invariant
    def reads_domain(self) -> bool:
        return not possible(self.serve)

    @invariant
    def reads_guard(self) -> bool:
        return not possible(self.enter)

    @invariant
    def reads_to_raise(self) -> bool:
        return min(self.keys) in Node

    @invariant
    def false_at_first(self) -> bool:
        return self.fixed

    @invariant
    def untouched(self) -> bool:
        return not self.fixed

    @step_invariant
    def always_changes(self) -> bool:
        return self.fixed != old(self).fixed
"""

WRITERS: Final = {
    "reads_helper": {"by_helper"},
    "reads_component": {"switch.press"},
    "reads_callback": {"switch.press"},
    "reads_alias": {"by_alias"},
    "reads_keys": {"by_default"},
    "reads_ghost": {"by_ghost"},
    "reads_domain": {"join"},
    "reads_guard": {"unlock", "enter"},
    "reads_to_raise": {"forget"},
    "false_at_first": set[str](),
    "untouched": set[str](),
}

ANY_SIZE: Final = """
from modelcheck.lang import *


class Node(Symmetric, size=2):
    pass


class Sets(Spec):
    asked: set[Node]
    granted: set[Node]
    members: set[Node]
    others: set[Node]

    @init
    def start(self) -> None:
        self.asked = set()
        self.granted = set()
        self.members = set()
        self.others = set()

    def has(self, n: Node) -> bool:
        return n in self.members

    @action
    def ask(self, n: Node) -> None:
        self.asked.add(n)

    @action
    def grant(self, n: Node) -> None:
        require(n in self.asked)
        self.granted.add(n)

    @action
    def join(self, n: Node) -> None:
        group = self.members
        group.add(n)

    @invariant
    def was_asked(self, n: Node) -> bool:
        return n not in self.granted or n in self.asked

    @invariant
    def few(self) -> bool:
        return len(self.others) <= len(self.asked)

    @invariant
    def reads_helper(self, n: Node) -> bool:
        return not self.has(n)

    @invariant
    def reads_domain(self) -> bool:
        return all(n in self.others for n in self.members)

    @step_invariant
    def always_changes(self) -> bool:
        return self.others != old(self).others
"""


ALTERNATING: Final = """
from modelcheck.lang import *


class Node(Ordered, size=2):
    pass


class Graph(Spec):
    edge: dict[Node, set[Node]]
    marked: set[Node]

    @init
    def start(self) -> None:
        self.edge = {n: set(Node) for n in Node}
        self.marked = set()

    @action
    def mark(self, n: Node) -> None:
        require(all(any(y not in self.marked for y in self.edge[x]) for x in Node))
        self.marked.add(n)

    @invariant
    def confluent(self, n: Node) -> bool:
        return any(
            all(any(z in self.edge[y] for z in self.edge[x]) for y in self.edge[n]) for x in Node
        )

    @invariant
    def majority(self, n: Node) -> bool:
        return 2 * len(self.edge[n]) > len(Node)
"""


def encode(spec: str, for_all: tuple[str, ...] = ()) -> ProofContext:
    target = resolve_single_target(spec)
    file, (spec_class,) = load_target(target, ())
    return encode_spec(prepare_spec(target, (), file, spec_class), for_all, Deadline(None))


def prove(spec: str, **options: Any) -> Result:
    (outcome,) = command.prove_all(ProveRequest(spec, **options))
    assert isinstance(outcome, Outcome), outcome.error
    return outcome.result


def names_with(verdict: type, result: Result) -> set[str]:
    return {each.name for each in result.properties if isinstance(each.verdict, verdict)}


def assert_rechecks(result: Result, spec: str) -> None:
    path = Path(spec).with_name("proof.json")
    assert result.certificate is not None
    path.write_text(serialize_certificate(result.certificate), encoding="utf-8")
    recheck = recheck_certificate(path, spec, None)
    assert recheck.undecided is None
    assert set(recheck.claims) >= names_with(Holds, result)


def test_every_way_of_reading_and_writing_is_seen(write: Write) -> None:
    system = encode(str(write("spec.py", ROUTES))).system
    actual = {
        goal.name: {system.transitions[n].action for n in system.frame_rule.writers(goal.formula)}
        for goal in claim_goals(system)
    }
    assert actual == WRITERS | {"always_changes": {each.action for each in system.transitions}}


@pytest.mark.parametrize("many_goals", [0, 100], ids=["in bulk", "one by one"])
def test_no_false_claim_is_proved(
    monkeypatch: pytest.MonkeyPatch, many_goals: int, write: Write
) -> None:
    monkeypatch.setattr(fixed_size, "_MANY_GOALS", many_goals)
    # `overflow` raises in the first step, which settles each search for a side condition.
    monkeypatch.setattr(side_proofs, "_MAX_SEARCHED_STATES", 200)
    result = prove(str(write("spec.py", ROUTES)))
    assert names_with(Holds, result) == {"untouched"}
    assert names_with(Violated, result) >= {"evaluation", "always_changes", "reads_guard"}


def test_a_bound_that_no_invariant_reads_is_still_checked(write: Write) -> None:
    text = ring_spec(INDEPENDENT, 2).replace("self.sent_0 < 7 and ", "")
    assert names_with(Holds, prove(str(write("spec.py", text)))) == {
        "ordered_0",
        "in_window_0",
        "behind_0",
    }


def test_sorts_of_any_size_skip_the_solver_but_keep_every_obligation(
    monkeypatch: pytest.MonkeyPatch, write: Write
) -> None:
    solved: list[Any] = []
    solve = InductionProver._solve_claim  # noqa: SLF001  # to count the queries
    monkeypatch.setattr(
        InductionProver, "_solve_claim", lambda *args: solved.append(args[1]) or solve(*args)
    )
    spec = str(write("spec.py", ANY_SIZE))
    result = prove(spec, for_all=("Node",), wants_certificate=True)
    assert names_with(Holds, result) == {"was_asked", "few", "evaluation"}
    # `join` is solved only for the two claims that it breaks.
    assert sum(each.name == "join" for each in solved) == 2
    assert result.certificate is not None
    assert "was_asked: join" in {each.name for each in result.certificate.inductions[0].obligations}
    assert_rechecks(result, spec)


def test_framed_obligations_with_quantifier_alternation_and_cardinalities_recheck(
    write: Write,
) -> None:
    spec = str(write("spec.py", ALTERNATING))
    result = prove(spec, for_all=("Node",), wants_certificate=True)
    assert result.certificate is not None
    hints = {each.name: each.hints for each in result.certificate.inductions[0].obligations}
    for claim in ("confluent", "majority"):
        assert hints[f"{claim}: mark"] == Hints((claim,), ())
    assert_rechecks(result, spec)


def test_the_shortcuts_for_many_invariants_prove_no_false_claim(
    monkeypatch: pytest.MonkeyPatch, write: Write
) -> None:
    for module in ("solving.induction", "encoding.verification_conditions"):
        monkeypatch.setattr(f"modelcheck.proofs.every_size.{module}.MANY_INVARIANTS", 0)
    spec = prepare_single_spec(str(write("spec.py", ANY_SIZE)), ())
    names = [*(each.name for each in spec.loaded.module.claims), "evaluation"]
    assert reprove(spec, names, 3600, ("Node",)).proved == {"was_asked", "few", "evaluation"}


@pytest.mark.parametrize("number", range(fuzz_spec_count(6)))
def test_the_solver_confirms_the_frame_rule_on_generated_specs(number: int, write: Write) -> None:
    family = FAMILIES[number % len(FAMILIES)]
    generated = family.make(RandomSource(seeded_randint(31, number), is_brief=True))
    symbolic = family.for_all if "N" in family.for_all else ()
    try:
        context = encode(f"{write('spec.py', generated.text)}::{generated.name}", symbolic)
    except ConfigError:
        pytest.skip("not encodable")
    system, at = context.system, context.unrolling.at_frame
    goals = (*candidate_lemmas(system), *claim_goals(system))
    with limited_z3():
        solver = context.make_solver()
        for goal in goals:
            changes = neg(iff(at(goal.formula, 0), at(goal.formula, 1)))
            writers = system.frame_rule.writers(goal.formula)
            for index, each in enumerate(system.transitions):
                if index not in writers:
                    answer = solver.check(at(system.action_relation(each), 0), changes)
                    assert not isinstance(answer, Sat), (goal.name, each.action)
        lemmas, _ = houdini(context, candidate_lemmas(system))
        plain = replace(context, invariants=lemmas)
        shared = plain.with_shared_solvers()
        for goal in goals:
            if shared.is_one_step_inductive(goal):
                assert isinstance(prove_by_induction(plain, goal, 1), Proved), goal.name


def test_shared_solvers_are_not_used_with_fewer_invariants(write: Write) -> None:
    context = encode(str(write("spec.py", ring_spec(MUTUAL, 4)))).with_shared_solvers()
    goals = {each.name: each for each in claim_goals(context.system)}
    stronger = replace(context, invariants=(goals["quiet_0"],))
    assert isinstance(prove_by_induction(stronger, goals["quiet_1"], 1), Proved)
    assert not isinstance(prove_by_induction(context, goals["quiet_1"], 1), Proved)


@pytest.mark.parametrize("claim", [INDEPENDENT, STEP_CLAIMS, MUTUAL], ids=["state", "step", "ring"])
def test_the_system_is_encoded_as_often_for_many_claims_as_for_few(
    monkeypatch: pytest.MonkeyPatch, claim: str, write: Write
) -> None:
    solvers: list[None] = []
    monkeypatch.setattr(fixed_size, "_MANY_GOALS", 0)
    create = Solver.__init__
    monkeypatch.setattr(
        Solver,
        "__init__",
        lambda *args, **options: solvers.append(None) or create(*args, **options),
    )
    counts: list[int] = []
    for actions in (4, 8):
        solvers.clear()
        spec = str(write("spec.py", ring_spec(claim, actions)))
        result = prove(spec, wants_certificate=actions == 4)
        assert result.complete
        counts.append(len(solvers))
        if actions == 4:
            assert_rechecks(result, spec)
    assert counts[0] == counts[1]
