"""A violated guarantee is reported by its events, at its promise, by every command and format."""

from __future__ import annotations

import json
import re
from dataclasses import replace
from pathlib import Path
from typing import Final

import pytest

from modelcheck.api.result import Event, Form
from modelcheck.api.result_conversion import to_check_result
from modelcheck.commands.check.command import check
from modelcheck.commands.replay.command import (
    LoadedTrace,
    explain_replayed_guarantee,
    load_or_cross_replay,
)
from modelcheck.commands.replay.cross_replay import CrossReplay
from modelcheck.commands.why import explain_counterexample
from modelcheck.engines.options import EngineOptions, SearchFlags
from modelcheck.report.why import why_json
from modelcheck.results.analyses import TraceAnalysis
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import NO_LIMITS
from modelcheck.runner.histories import with_events
from modelcheck.runner.request import CheckRequest

SPECS: Final = """
from dataclasses import dataclass

from modelcheck import Component, Ghost, Spec, action, init, invariant, oneof, require
from modelcheck.guarantees import BroadcastHistory, ConsensusHistory

NAMES = ["a", "<b>`"]
PROMISES = (
    "integrity",
    "uniform_agreement",  # consensus
)


@dataclass(frozen=True)
class Message:
    clock: tuple[int, ...]


class Script(Spec):
    turn: int
    last: Message
    history: BroadcastHistory[int, Message]

    @init
    def start(self) -> None:
        self.turn = 0
        self.last = Message(())
        self.history = BroadcastHistory(
            range(3),
            promises=(
                "no_duplication",
                "causal_order",  # broadcast
            ),
        )

    @action
    def advance(self) -> None:
        require(self.turn <= 2)
        if self.turn == 0:
            self.last = Message((1,))
            self.history.broadcast(0, Message((1,)))
        elif self.turn == 1:
            self.history.deliver(1, self.last)
            self.last = Message((1, 1))
            self.history.broadcast(1, Message((1, 1)))
        else:
            self.history.deliver(2, self.last)
        self.turn += 1

    @action
    def idle(self) -> None:
        pass


class Uncompiled(Script):
    load: float = 0.5

    @action
    def idle(self) -> None:
        self.load = self.load * 1.0


class Repeats(Script):
    @action
    def advance(self) -> None:
        self.history.broadcast(0, Message((1,)))


class Counting(ConsensusHistory[str, int]):
    count: Ghost[int] = 0

    def decide(self, process: str, value: int) -> None:
        self.count += 1
        super().decide(process, value + 10)

    @invariant
    def integrity(self) -> bool:
        return self.count <= 1


class Node(Component):
    votes: Counting

    def __init__(self) -> None:
        self.votes = Counting(NAMES, promises=PROMISES)


class Vote(Spec):
    decided: set[str]
    node: Node
    other: ConsensusHistory[str, int]

    @init
    def start(self) -> None:
        self.decided = set()
        self.node = Node()
        self.other = ConsensusHistory(NAMES, promises=("termination",))
        self.other.propose("a", oneof([7]))

    @action
    def decide(self, p: str) -> None:
        require(p in NAMES)
        require(p not in self.decided)
        self.decided.add(p)
        self.node.votes.decide(p, oneof([0, 1]))


class Woken(Spec):
    is_awake: bool = False

    @init
    def start(self) -> None:
        self.history = ConsensusHistory[int, int](range(2), promises=("validity",))

    @action
    def wake(self, p: int) -> None:
        require(p == 1)
        self.is_awake = True

    @action
    def decide(self, p: int) -> None:
        require(p == 0 and self.is_awake)
        self.history.decide(p, 7)
"""
CAUSAL: Final = (
    "process 2 delivered Message([1, 1]) (step {}) before Message([1]), which process 1 had "
    "delivered (step {}) before it broadcast Message([1, 1]) (step {})"
)
SENTENCE: Final = CAUSAL.format(3, 2, 2)


def line_of(text: str) -> int:
    return SPECS[: SPECS.index(text)].count("\n") + 1


PROMISE_LINE: Final = line_of("# broadcast")


@pytest.fixture(scope="module")
def path(tmp_path_factory: pytest.TempPathFactory) -> Path:
    file = tmp_path_factory.mktemp("guarantees") / "events.py"
    file.write_text(SPECS, encoding="utf-8")
    return file


def outcome_of(path: Path, name: str) -> Outcome:
    request = CheckRequest(f"{path}::{name}", engine_options=EngineOptions("python"))
    (outcome,) = check(replace(request, flags=SearchFlags(keep_going=name == "Vote")))
    assert isinstance(outcome, Outcome), outcome
    return outcome


@pytest.fixture(scope="module")
def script(path: Path) -> Outcome:
    return outcome_of(path, "Script")


@pytest.fixture(scope="module")
def vote(path: Path) -> Outcome:
    return outcome_of(path, "Vote")


@pytest.mark.thorough
def test_a_message_is_the_same_whether_it_is_new_or_comes_from_the_state(script: Outcome) -> None:
    claim = to_check_result(script).claims["history.causal_order"]
    assert claim.explanation == SENTENCE
    assert [(each.step, each.name, each.process) for each in claim.events] == [
        (2, "deliver", 1),
        (2, "broadcast", 1),
        (3, "deliver", 2),
    ]
    assert claim.run is not None
    assert [len(each.events) for each in claim.run.steps] == [0, 1, 2, 1]


@pytest.mark.thorough
def test_the_python_tier_explains_the_same_events(path: Path) -> None:
    outcome = outcome_of(path, "Uncompiled")
    assert outcome.not_compiled
    text = " ".join(to_check_result(outcome).report().split())
    assert SENTENCE.replace("[1, 1]", "(1, 1)").replace("[1]", "(1)") in text
    assert f"events.py:{PROMISE_LINE}" in text
    assert "history.sent" not in text


@pytest.mark.thorough
def test_text_shows_events_in_place_of_the_fields_of_the_history(script: Outcome) -> None:
    text = " ".join(to_check_result(script).report().split())
    assert f"events.py:{PROMISE_LINE} " in text
    assert f"because {SENTENCE} model" in text
    assert "process 1 advance delivers Message([1]) broadcasts Message([1, 1]) turn:" in text
    assert not re.search(r"history\.\w+\S*: [-+F]|guarantees/\w+\.py", text)


def test_json_keeps_every_field_and_adds_the_events(script: Outcome, path: Path) -> None:
    report = json.loads(to_check_result(script).report("json"))
    claim = next(each for each in report["properties"] if each["verdict"] == "violated")
    assert (claim["explanation"]["text"], claim["place"]) == (SENTENCE, f"{path}:{PROMISE_LINE}")
    assert claim["explanation"]["events"] == [
        each for step in claim["trace"][2:] for each in step["events"]
    ]
    assert [*claim["trace"][0]["state"]] == [each.name for each in script.module.fields]


@pytest.mark.parametrize(
    ("form", "place"),
    [
        ("junit", f"events.py:{PROMISE_LINE}"),
        ("sarif", f'"startLine": {PROMISE_LINE},'),
        ("github", f"events.py,line={PROMISE_LINE},"),
        ("markdown", f"events.py:{PROMISE_LINE}"),
        ("html", f"events.py:{PROMISE_LINE}"),
    ],
)
def test_each_format_has_the_sentence_and_the_promise(
    script: Outcome, form: Form, place: str
) -> None:
    text = to_check_result(script).report(form).replace("\\", "")
    assert SENTENCE[1:] in text
    assert place in text
    assert "guarantees/broadcast.py" not in text


def test_the_diagram_highlights_exactly_the_events_of_the_sentence(script: Outcome) -> None:
    page = to_check_result(script).report("html")
    page = page.replace("<wbr>", "")
    rows = page.split("<li data-step=")[1:]
    assert [re.findall('class="remark cited">(.*?)<', row) for row in rows] == [
        [],
        [],
        ["delivers Message([1])", "broadcasts Message([1, 1])"],
        ["delivers Message([1, 1])"],
    ]
    assert '"remark">broadcasts Message([1])<' in page


@pytest.mark.thorough
def test_a_step_without_events_is_in_the_lane_of_its_integer_process(path: Path) -> None:
    page = to_check_result(outcome_of(path, "Woken")).report("html")
    assert ">process 1<" in page
    assert ">others<" not in page


@pytest.mark.thorough
def test_a_subclass_in_a_component_keeps_the_explanations_that_it_inherits(vote: Outcome) -> None:
    result = to_check_result(vote)
    assert result.claims["node.votes.uniform_agreement"].explanation == (
        'process "<b>`" decided 10 (step 1), but process "a" decided 11 (step 2)'
    )
    assert result.claims["node.votes.integrity"].explanation is None
    spans = vote.module.claim_spans()
    assert spans["node.votes.uniform_agreement"].line == line_of("# consensus")
    assert spans["node.votes.integrity"].line == line_of("def integrity")
    assert spans["node.votes.some_decision"].line == line_of("self.votes = ")
    assert "node.votes.count: 0 -> 1" in result.report()
    assert "<b>`" not in result.report("html")
    assert "&lt;b&gt;`&#34; decided 10 (step 1)" in result.report("html")


@pytest.mark.thorough
def test_the_events_of_init_and_of_each_history_are_distinguished(vote: Outcome) -> None:
    result = to_check_result(vote)
    run = result.claims["other.termination"].run
    assert run is not None
    assert run.steps[0].events == (Event(0, "other", "propose", "a", (7,)),)
    assert "which is correct, never decides" in str(result.claims["other.termination"].explanation)
    assert 'other: process "a" proposes 7' in result.report()


@pytest.mark.thorough
def test_a_step_that_raises_shows_the_event_that_caused_it(path: Path) -> None:
    text = " ".join(to_check_result(outcome_of(path, "Repeats")).report().split())
    assert "2 process 0 advance broadcasts Message([1]) error:" in text


@pytest.fixture(scope="module")
def padded(script: Outcome, path: Path) -> Path:
    """A saved counterexample with an unnecessary second step."""
    report = json.loads(to_check_result(script).report("json"))
    trace = next(each["trace"] for each in report["properties"] if each["trace"])
    trace.insert(2, trace[1] | {"action": "idle"})
    for number, step in enumerate(trace):
        step["step"] = number
    file = path.with_suffix(".json")
    file.write_text(json.dumps(report), encoding="utf-8")
    return file


def test_replay_and_why_cite_the_steps_of_the_saved_trace(path: Path, padded: Path) -> None:
    loaded = load_or_cross_replay(f"{path}::Script", (), padded, None)
    assert isinstance(loaded, LoadedTrace)
    trace, sentence = with_events(loaded.spec, loaded.trace), CAUSAL.format(4, 3, 3)
    assert explain_replayed_guarantee(loaded, trace) == ("history.causal_order", sentence)
    assert explain_replayed_guarantee(loaded, replace(trace, steps=trace.steps[:-1])) is None
    analysis = explain_counterexample(loaded, NO_LIMITS)
    assert isinstance(analysis, TraceAnalysis)
    assert [each.number for each in analysis.necessary_steps] == [1, 3, 4]
    assert json.loads(why_json("Script", analysis, 0))["explanation"]["text"] == sentence


@pytest.mark.thorough
def test_replay_on_another_class_explains_what_is_still_violated(path: Path, padded: Path) -> None:
    replay = load_or_cross_replay(f"{path}::Uncompiled", (), padded, None)
    assert isinstance(replay, CrossReplay)
    assert "(step 4) before" in str(replay.explanation)
