"""A failure of `--find` leaves a counterexample to induction, and the lemmas that bear on it."""

import json
import re
from pathlib import Path

import pytest

from modelcheck.cli.main import run
from modelcheck.commands.prove import all_sizes, command
from modelcheck.limits import CancelledError
from modelcheck.proofs.prove.attempt import Attempt
from modelcheck.proofs.prove.explanation.small_models import ModelSearch
from modelcheck.results.proof import InferredLemma
from modelcheck.results.verdict import Reason

pytestmark = pytest.mark.thorough

SPECS = """\
from typing import Annotated
from annotated_types import Interval
from modelcheck import *

class Node(Symmetric, size=2): ...

class Relay(Spec):
    asked: set[Node] = set()
    sent: set[Node] = set()
    got: set[Node] = set()
    done: set[Node] = set()
    noise: set[Node] = set()

    @action
    def ask(self, n: Node):
        self.asked.add(n)
        self.sent.add(n)

    @action
    def receive(self, n: Node):
        require(n in self.sent)
        self.got.add(n)

    @action
    def finish(self, n: Node):
        require(n in self.got)
        self.done.add(n)

    @invariant
    def wanted(self):
        return self.done <= self.asked

class Wide(Relay):
    stamps: set[tuple[Node, Annotated[int, Interval(ge=0, le=10**6)]]] = set()

class Other(Relay):
    @action
    def audit(self, n: Node):
        assert n in self.sent or n not in self.got

    @step_invariant
    def in_order(self):
        return self.got - old(self).got <= self.asked
"""


def lemma(name: str, condition: str, claim: str) -> InferredLemma:
    method = f"@invariant(lemma=True)\ndef {name}(self) -> bool:\n    return {condition}"
    return InferredLemma(name, method, condition, claim, None)


GOT = lemma("got_asked", "self.got <= self.asked", "wanted")
SENT = lemma("sent_asked", "self.sent <= self.asked", "got_asked")
QUIET = lemma("quiet", "not self.noise", "evaluation")


@pytest.fixture
def prove(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("s.py").write_text(SPECS)

    def output(line: str) -> str:
        run(["prove", *line.split(), "--find", "--cross-check", "off"])
        return " ".join("".join(capsys.readouterr()[: 1 if "--json" in line else 2]).split())

    return output


def give_up(monkeypatch, *lemmas, reason=Reason.TIME):
    monkeypatch.setattr(command, "_attempt_proof", lambda _: Attempt(lemmas=lemmas).abandon(reason))


@pytest.mark.parametrize("reason", [Reason.TIME, Reason.UNKNOWN])
@pytest.mark.parametrize("line", ["Relay", "Relay --for-all Node", "Wide --for-all Node"])
def test_an_abandoned_search_shows_a_step_and_its_fields(prove, monkeypatch, line, reason):
    give_up(monkeypatch, reason=reason)
    text = prove(f"s.py::{line}")
    assert "not inductive wanted" in text
    assert re.findall(r"(\w+) = {", text) == ["asked", "got", "done"]
    assert "omitted sent, noise" in text


def test_a_spec_without_an_encoding_at_a_fixed_size_has_a_counterexample(prove, monkeypatch):
    monkeypatch.setattr(all_sizes, "search_lemmas", lambda *_: None)
    assert "finish done: + Node" in prove("s.py::Wide --for-all Node")


@pytest.mark.parametrize(("claim", "action"), [("evaluation", "audit"), ("in_order", "receive")])
def test_errors_and_step_invariants_have_counterexamples(prove, monkeypatch, claim, action):
    give_up(monkeypatch)
    assert re.search(rf"1 Node\d {action}", prove(f"s.py::Other --property {claim}"))


def test_only_related_lemmas_are_printed_unless_all_are_requested(prove, monkeypatch):
    give_up(monkeypatch, GOT, QUIET)
    text, full = prove("s.py::Relay"), prove("s.py::Relay --full")
    assert "it depends on `got_asked`" in text
    assert re.findall(r"def (\w+)", text) == ["got_asked"]
    assert re.findall(r"def (\w+)", full) == ["got_asked", "quiet"]
    assert "noise = {}" in full
    assert len(json.loads(prove("s.py::Relay --json"))["found_lemmas"]) == 2


def test_a_counterexample_names_the_lemma_that_excludes_it(prove, monkeypatch):
    give_up(monkeypatch, GOT, SENT)
    assert "`got_asked` excludes the pre-state" in prove("s.py::Relay")


def test_the_candidates_of_an_unfinished_trial_are_reported_as_unproved(prove, monkeypatch):
    def search(trials, _):
        trials.deadline.expires_at = 0
        trials.try_lemmas([GOT, SENT])

    monkeypatch.setattr(all_sizes, "search_lemmas", search)
    text = prove("s.py::Relay --for-all Node --certificate proof.json")
    assert "unproved lemmas: the last 2 of 2" in text
    assert "inconclusive wanted" in text
    assert "got_asked" not in Path("proof.json").read_text()


def test_no_search_follows_an_interrupt(prove, monkeypatch):
    give_up(monkeypatch, GOT, QUIET, reason=Reason.INTERRUPTED)
    text = prove("s.py::Relay")
    assert "not inductive" not in text
    assert "def quiet" in text


def test_a_timeout_while_explaining_one_claim_leaves_the_others_proved(prove, monkeypatch):
    def time_out(*_):
        raise CancelledError(Reason.TIME)

    monkeypatch.setattr(all_sizes, "search_lemmas", lambda *_: None)
    monkeypatch.setattr(ModelSearch, "solve", time_out)
    assert "proved evaluation" in prove("s.py::Relay --for-all Node")


@pytest.mark.parametrize(
    ("enum", "sort"),
    [
        ("Node = Enum('Node', 'a b c')", "class Node(Symmetric, size=3): ..."),
        ("class Node(IntEnum):\n    A = 1\n    B = 2", "class Node(Ordered, size=2): ..."),
    ],
)
def test_an_enum_in_for_all_gets_the_declaration_of_a_sort(prove, enum, sort):
    text = SPECS.replace("class Node(Symmetric, size=2): ...", enum)
    Path("s.py").write_text(f"from enum import Enum, IntEnum\n{text}")
    assert f"`{sort}`" in prove("s.py::Relay --for-all Node")
