"""The vocabulary for lemmas means what the events say, in both forms of the order."""

from __future__ import annotations

from collections import Counter
from itertools import product
from pathlib import Path
from random import Random
from typing import Any

import pytest
from support.fuzzing import example_count
from support.history_predicates import history_predicates

from modelcheck import check
from modelcheck.cli.main import run
from modelcheck.compiler.python_tier.declare import declare
from modelcheck.guarantees import (
    BroadcastHistory,
    ByzantineBroadcastHistory,
    ConsensusHistory,
    MulticastHistory,
)
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.runner.spec_loading import prepare_single_spec

PROCESSES, MESSAGES = range(2), range(3)
ORDERS = ("pairwise_total_order", "total_order", "uniform_total_order")


def relational(cls: type) -> type:
    return type("Relational", (cls,), {"may_use_relation": lambda _: True})


@pytest.mark.thorough
@pytest.mark.parametrize("cls", [BroadcastHistory, MulticastHistory])
def test_the_list_and_the_relation_give_the_same_verdicts(cls: type) -> None:
    random, seen = Random(46), Counter[tuple[str, bool, bool]]()  # noqa: S311  # test data
    for _ in range(example_count(60, 20_000)):
        promises = random.sample(ORDERS, random.choice((1, 3)))
        forms: list[Any] = [form(PROCESSES, promises) for form in (cls, relational(cls))]
        assert not hasattr(forms[1], "log")
        for m in MESSAGES if cls is MulticastHistory else ():
            destinations = random.choice(({0}, {0, 1}, {0, 1}))
            for form in forms:
                form.multicast(0, m, destinations)
        common, logs = random.choices(MESSAGES, k=9), ([], [])
        for p in random.choices(PROCESSES, k=9):
            m = common[len(logs[p])] if random.random() < 0.85 else random.choice(MESSAGES)
            logs[p].append(m)
            for form in forms:
                form.deliver(p, m)
            is_repeated = len({*logs[p]}) < len(logs[p])
            for name, q in product(promises, PROCESSES):
                expected, actual = (getattr(form, name)(q, 1 - q) for form in forms)
                assert actual == expected, (name, logs)
                seen[name, expected, is_repeated] += 1
            first = [*dict.fromkeys(logs[p])]
            for form, a, b in product(forms, MESSAGES, MESSAGES):
                assert form.has_delivered(p, a) == (a in first)
                is_before = b in first and a in first[: first.index(b)]
                assert form.delivered_before(p, a, b) == is_before
                assert "total_order" not in promises or form.has_duplicate(p) == is_repeated
    assert min(seen["total_order", x, y] for x, y in product((False, True), repeat=2)) >= 5


def test_both_forms_of_byzantine_consistency_give_the_same_verdicts() -> None:
    random, seen = Random(46), set[bool]()  # noqa: S311  # test data
    classes = ByzantineBroadcastHistory, relational(ByzantineBroadcastHistory)
    for _ in range(example_count(40, 20_000)):
        forms: list[Any] = [cls(range(3), ("consistency",), lambda p: p < 2) for cls in classes]
        for _ in range(6):
            event = [*map(random.choice, (range(3), MESSAGES, (None, 0), (0, 1)))]
            for form in forms:
                form.deliver(*event)
            for pair in product(range(3), repeat=2):
                seen.add(expected := forms[0].consistency(*pair))
                assert forms[1].consistency(*pair) == expected
    assert seen == {False, True}


def test_the_vocabulary_of_broadcast_describes_senders_and_causes() -> None:
    history = BroadcastHistory[int, str](PROCESSES, ("fifo_order", "causal_order"))
    history.broadcast(0, "a")
    history.broadcast(0, "b")
    history.deliver(1, "a")
    history.broadcast(1, "c")
    pairs = [*product("abcd", repeat=2)]
    assert [history.sender(m) for m in "abc"] == [0, 0, 1]
    assert [m for m in "abcd" if history.was_broadcast_by(1, m)] == ["c"]
    assert [a + b for a, b in pairs if history.broadcast_before(a, b)] == ["ab"]
    assert [a + b for a, b in pairs if history.may_have_caused(a, b)] == ["ab", "ac"]


def test_the_vocabulary_of_byzantine_broadcast_tells_instances_apart() -> None:
    history = ByzantineBroadcastHistory[int, str](PROCESSES, ("integrity", "consistency"))
    history.broadcast(0, "a", 1)
    history.deliver(1, "a", 0, 1)
    assert [history.was_broadcast(0, "a", i) for i in (0, 1)] == [False, True]
    assert [history.has_delivered(1, "a", 0, i) for i in (0, 1, None)] == [False, True, True]
    assert not history.has_delivered(1, "a", 1)


def test_the_vocabulary_of_consensus_describes_proposals_and_decisions() -> None:
    history = ConsensusHistory[int, str](PROCESSES, ("validity", "agreement"))
    history.propose(0, "a")
    history.decide(1, "b")
    assert [history.was_proposed(v) for v in "ab"] == [True, False]
    assert [history.has_decided(p) for p in PROCESSES] == [False, True]
    assert [history.has_decided_value(1, v) for v in "ab"] == [False, True]


SPEC = """\
from modelcheck import *
from modelcheck.guarantees import *

class P(Symmetric, size=1): ...
class M(Symmetric, size=1): ...
class Own({kind}[P, M]):
    {members}
class S(Spec):
    h: Own
    @init
    def start(self) -> None:
        self.h = Own(P, promises={promises})
    @action
    def idle(self) -> None:
        pass
    @invariant(lemma=True)
    def lemma(self, p: P, m: M) -> bool:
        return not ({lemma})
"""


@pytest.fixture
def write_spec(write):
    def fill_in(kind: str, promises: str, lemma: str, members: str = "pass") -> Path:
        text = SPEC.format(kind=kind, promises=promises.split(), lemma=lemma, members=members)
        return write("spec.py", text)

    return fill_in


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("kind", "promises", "names"),
    [
        ("BroadcastHistory", "", "was_broadcast"),
        ("MulticastHistory", "uniform_total_order", "was_broadcast has_delivered delivered_before"),
        (
            "BroadcastHistory",
            "fifo_order causal_order no_duplication",
            (
                "was_broadcast was_broadcast_by broadcast_before may_have_caused has_delivered "
                "has_duplicate"
            ),
        ),
        ("ByzantineBroadcastHistory", "integrity consistency", "was_broadcast has_delivered"),
        ("ConsensusHistory", "validity agreement", "was_proposed has_decided has_decided_value"),
    ],
)
def test_the_listed_predicates_compile_and_do_not_raise(
    kind: str, promises: str, names: str, write_spec
) -> None:
    module = prepare_single_spec(str(write_spec(kind, promises, "False")), ()).loaded.module
    predicates = [*history_predicates(module)]
    assert [each.name for each in predicates] == names.split()
    calls = [x.source(*(type_.name.lower() for type_ in x.parameters)) for x in predicates]
    path = write_spec(kind, promises, " or ".join(calls))
    assert prepare_single_spec(str(path), ()).loaded.module.has_bodies
    assert check(path, engine="python").claims["lemma"].verdict == "holds"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("call", "promise"),
    [
        ("delivered_before(p, m, m)", "pairwise_total_order"),
        ("may_have_caused(m, m)", "causal_order"),
        ("sender(m) == p", "fifo_order"),
    ],
)
def test_a_predicate_without_its_fields_names_the_promise_to_add(
    call: str, promise: str, capsys: pytest.CaptureFixture[str], write_spec
) -> None:
    path = write_spec("BroadcastHistory", "no_creation", f"self.h.{call}")
    assert prepare_single_spec(str(path), ()).loaded.module.has_bodies
    assert run(["check", str(path), "--engine", "python"]) != 0
    assert f"`{promise}`" in capsys.readouterr().out


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("members", "claim"),
    [
        (
            (
                "sender: Ghost[dict[M, P]] = {}; is_quiet: Ghost[bool] = False\n"
                "    @invariant\n"
                "    def has_delivered(self) -> bool: return len(self.sender) > 0 or self.is_quiet"
            ),
            "has_delivered",
        ),
        (
            (
                "has_duplicate = False\n"
                "    def sender(self) -> bool: return self.has_duplicate\n"
                "    @invariant\n    def is_quiet(self) -> bool: return self.sender()"
            ),
            "is_quiet",
        ),
    ],
    ids=["fields", "methods"],
)
def test_a_subclass_keeps_its_members_that_are_named_like_newer_ones(
    members: str, claim: str, write_spec
) -> None:
    path = write_spec("BroadcastHistory", "", "False", members)
    assert prepare_single_spec(str(path), ()).loaded.module.has_bodies
    declared = declare(load_spec_file(path, {}), "S").module
    assert ("h.is_quiet" in {field.name for field in declared.fields}) == (claim != "is_quiet")
    assert check(path, engine="python").claims[f"h.{claim}"].verdict == "violated"
