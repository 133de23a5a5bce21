"""Lemma inference for claims that are not inductive: its steps, and end to end."""

from __future__ import annotations

import ast
from pathlib import Path
from types import SimpleNamespace

import pytest
from lemmas import copy_without_lemmas
from support.spec_library import SPECS

from modelcheck.commands.prove.command import prove_all
from modelcheck.commands.prove.inference import prove_with_inferred_lemmas
from modelcheck.ir.expr import FieldRead
from modelcheck.ir.module import Field
from modelcheck.ir.types import (
    BOOL,
)
from modelcheck.limits import Deadline
from modelcheck.proofs.find.ic3.predicate_templates import Template
from modelcheck.proofs.find.ic3.samples import Samples
from modelcheck.proofs.find.ic3.separation import OpenAtom, SampleTable, Separator
from modelcheck.proofs.find.ic3.uniform_search import UniformSearch
from modelcheck.proofs.find.state_sampling import sample_fixed_instance
from modelcheck.proofs.one_size.induction.k_induction import Proved
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.smt.cancellation import never_cancel
from modelcheck.results.proof import InferredLemma
from modelcheck.results.verdict import Holds, Inconclusive, Reason, Result, Violated
from modelcheck.runner.spec_loading import RejectedSpec, prepare_single_spec

TWO_PHASE = next(path for path in SPECS if path.stem == "two_phase_commit")


def without_lemmas(path: Path) -> str:
    """Return the spec's source with its lemmas removed."""
    tree = ast.parse(path.read_text(encoding="utf-8"))
    for each in tree.body:
        if isinstance(each, ast.ClassDef):
            each.body = [member for member in each.body if "lemma=True" not in ast.unparse(member)]
    return ast.unparse(tree)


def prove_spec(spec: str, *, find: bool = True) -> Result:
    (result,) = prove_all(ProveRequest(spec, k=1, find=find))
    assert not isinstance(result, RejectedSpec), result.error
    return result.result


def prove_two_phase_without_lemmas(folder: Path) -> Result:
    path = folder / "spec.py"
    path.write_text(without_lemmas(TWO_PHASE), encoding="utf-8")
    return prove_spec(str(path))


@pytest.mark.thorough
def test_inferred_lemmas_pasted_into_the_spec_prove_the_claim(tmp_path: Path) -> None:
    result = prove_two_phase_without_lemmas(tmp_path)
    assert {each.name for each in result.properties if isinstance(each.verdict, Holds)} == {
        "tc_consistent",
        "evaluation",
    }
    text = (tmp_path / "spec.py").read_text(encoding="utf-8")
    methods = "\n\n".join(each.method for each in result.lemmas)
    indented = "\n".join(f"    {line}" for line in methods.splitlines())
    offset = text.index("    @cover")
    pasted = tmp_path / "pasted.py"
    pasted.write_text(f"{text[:offset]}{indented}\n\n{text[offset:]}", encoding="utf-8")
    assert not all(
        isinstance(each.verdict, Holds)
        for each in prove_spec(str(tmp_path / "spec.py"), find=False).properties
    ), "nothing had to be found"
    assert all(
        isinstance(each.verdict, Holds) for each in prove_spec(str(pasted), find=False).properties
    )


SEEN = """
from typing import Annotated
from annotated_types import Interval
from modelcheck.lang import Spec, Symmetric, action, init, invariant, require

class Thread(Symmetric, size=2): ...

class Seen(Spec):
    n: Annotated[int, Interval(ge=0, le=4)]
    seen: dict[Thread, Annotated[int, Interval(ge=0, le=4)]]
    shown: Annotated[int, Interval(ge=0, le=4)]

    @init
    def start(self) -> None:
        self.n = self.shown = 0
        self.seen = {t: 0 for t in Thread}

    @action
    def add(self) -> None:
        require(self.n < 4)
        self.n += 1

    @action
    def read(self, t: Thread) -> None:
        self.seen[t] = self.n

    @action
    def show(self, t: Thread) -> None:
        self.shown = self.seen[t]

    @invariant
    def not_ahead(self) -> bool:
        return self.shown <= self.n
"""


@pytest.mark.thorough
def test_no_variable_of_a_lemma_is_named_like_a_field(tmp_path: Path) -> None:
    (tmp_path / "seen.py").write_text(SEEN.replace("shown", "t"), encoding="utf-8")
    lemmas = prove_spec(str(tmp_path / "seen.py")).lemmas
    nodes = [node for each in lemmas for node in ast.walk(ast.parse(each.method))]
    variables = {ast.unparse(each.target) for each in nodes if isinstance(each, ast.comprehension)}
    variables |= {each.arg for each in nodes if isinstance(each, ast.arg)} - {"self"}
    assert variables
    assert variables.isdisjoint({"n", "seen", "t"})


@pytest.mark.thorough
def test_a_false_claim_is_violated_and_no_lemmas_are_inferred() -> None:
    result = prove_spec(f"{TWO_PHASE}::LateAbort")
    assert isinstance(result.properties[0].verdict, Violated)
    assert not result.lemmas


RING = """
from enum import Enum
from typing import Annotated
from annotated_types import MaxLen
from modelcheck.lang import Spec, action, init, invariant

class Bead(Enum):
    RED = "red"
    BLUE = "blue"

class Ring(Spec):
    beads: Annotated[list[Bead], MaxLen(6)]

    @init
    def start(self) -> None:
        self.beads = [Bead.RED, *[Bead.BLUE for _ in range(5)]]

    @action
    def turn(self) -> None:
        self.beads = [*self.beads[1:], self.beads[0]]

    @invariant
    def apart(self) -> bool:
        return len(self.beads) > 5 and not (self.beads[0] == Bead.RED and self.beads[5] == Bead.RED)
"""
"""A claim that needs a lemma about middle elements, which no predicate template can express."""


@pytest.fixture
def without_the_reachable_set(monkeypatch):
    monkeypatch.setattr("modelcheck.proofs.prove.reachable_set.MAX_STATES", 0)


@pytest.mark.thorough
@pytest.mark.usefixtures("without_the_reachable_set")
def test_without_a_suitable_template_the_counterexample_to_induction_is_shown(
    tmp_path: Path,
) -> None:
    path = tmp_path / "ring.py"
    path.write_text(RING, encoding="utf-8")
    result = prove_spec(str(path))
    assert result.lemmas
    (claim,) = [each for each in result.properties if each.name == "apart"]
    assert claim.verdict == Inconclusive(Reason.INDUCTION)
    (proof,) = [each for each in result.proofs if each.name == "apart"]
    assert proof.counterexample_to_induction is not None
    assert proof.counterexample_to_induction.lemma in {each.name for each in result.lemmas}


@pytest.mark.thorough
@pytest.mark.usefixtures("without_the_reachable_set")
def test_no_lemma_is_inferred_if_a_constraint_excludes_every_state(tmp_path: Path) -> None:
    # A vacuously true candidate must not be printed as an unconditional lemma.
    path = tmp_path / "ring.py"
    excluded = "    @constraint\n    def nothing(self) -> bool:\n        return not self.beads\n"
    text = RING.replace("action,", "action, constraint,")
    path.write_text(f"{text}\n{excluded}", encoding="utf-8")
    result = prove_spec(str(path))
    assert not result.lemmas
    assert not any(isinstance(each.verdict, Holds) for each in result.properties[:1])


def test_both_searches_of_a_separator_find_the_only_minimal_hitting_set() -> None:
    rows = [(True, False, True, False), (True, False, True, True), (True, True, False, True)]
    samples = Samples(SimpleNamespace(fields=[Field(name, BOOL) for name in "pqrs"]), rows)
    templates = [Template(FieldRead(name, old=False, type=BOOL), ()) for name in "pqrs"]
    atoms = [OpenAtom(number, ()) for number in range(4)]
    separator = Separator(atoms, [], [SampleTable(samples, templates, {})], never_cancel)
    assert separator.separate(0b1111, 0b1111, 4) == [0b0110]
    assert separator.separate_greedily(0b1111, 0b1111) == [0b0110]
    assert separator.separate_greedily(0b0101, 0b1111) == []  # the first row


@pytest.mark.thorough
@pytest.mark.parametrize("name", ["paxos", "perfect_failure_detector"])
def test_a_library_spec_is_proved_from_few_inferred_lemmas(name: str, tmp_path: Path) -> None:
    path = copy_without_lemmas(TWO_PHASE.with_stem(name), tmp_path)
    spec = prepare_single_spec(str(path), ())
    names = [claim.name for claim in spec.loaded.module.claims if claim.kind.has_counterexamples]
    attempt = prove_with_inferred_lemmas(spec, names, Deadline(None))
    assert all(isinstance(proof, Proved) for _, proof in attempt.proofs)
    assert len(attempt.lemmas) < 35


@pytest.mark.thorough
def test_a_lemma_that_cannot_be_pasted_is_reported_and_the_others_are_kept(
    tmp_path: Path, monkeypatch
) -> None:
    print_cubes = UniformSearch.print_cubes
    invalid = InferredLemma("broken", "def broken(", "True", "not_ahead", None)
    monkeypatch.setattr(UniformSearch, "print_cubes", lambda *x: {0: invalid} | print_cubes(*x))
    (tmp_path / "seen.py").write_text(SEEN, encoding="utf-8")
    result = prove_spec(str(tmp_path / "seen.py"))
    assert result.complete
    assert result.lemmas
    assert invalid not in result.lemmas
    assert "an inferred lemma was left out: a lemma is not the source" in result.note


@pytest.mark.thorough
def test_a_lemma_is_not_named_like_a_global(tmp_path: Path) -> None:
    (path := tmp_path / "seen.py").write_text(SEEN, encoding="utf-8")
    name = prove_spec(str(path)).lemmas[0].name
    path.write_text(f"{SEEN}\ndef {name}() -> None: ...\n", encoding="utf-8")
    assert prove_spec(str(path)).lemmas[0].name != name


@pytest.mark.thorough
def test_an_interrupted_search_reports_the_lemmas_so_far(tmp_path: Path, monkeypatch) -> None:
    def interrupt(*_: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr("modelcheck.proofs.find.ic3.uniform_search._Round._prune", interrupt)
    (tmp_path / "seen.py").write_text(SEEN, encoding="utf-8")
    result = prove_spec(str(tmp_path / "seen.py"))
    assert result.stopped is Reason.INTERRUPTED
    assert result.lemmas


RELAY = """
from dataclasses import dataclass
from modelcheck.lang import Spec, Symmetric, action, init, invariant

class Node(Symmetric, size=2): ...

@dataclass(frozen=True)
class Packet:
    sender: Node
    is_signed: bool

class Relay(Spec):
    sent: frozenset[Packet]
    got: frozenset[Packet]

    @init
    def start(self) -> None:
        self.sent = frozenset()
        self.got = frozenset()

    @action
    def send(self, who: Node) -> None:
        self.sent |= {Packet(sender=who, is_signed=True)}

    @action
    def receive(self) -> None:
        self.got = self.sent

    @invariant
    def signed(self) -> bool:
        return all(packet.is_signed for packet in self.got)
"""
VALIDATED = "is_signed: bool\n    def __post_init__(self) -> None:\n        assert self.is_signed"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("frozen=True", "frozen=True, kw_only=True"),
        ("is_signed: bool", VALIDATED),
        ("def signed", "def invariant"),
    ],
    ids=["rejected", "raising", "hidden decorator"],
)
def test_a_lemma_whose_text_fails_still_proves_the_claim(
    tmp_path: Path, old: str, new: str
) -> None:
    (path := tmp_path / "relay.py").write_text(RELAY.replace(old, new), encoding="utf-8")
    result = prove_spec(str(path))
    assert all(isinstance(claim.verdict, Holds) for claim in result.properties)
    assert result.lemmas
    assert result.note.startswith("edit the lemmas before you paste them")


@pytest.mark.thorough
def test_a_lemma_that_raises_does_not_refute_the_evaluation_of_an_infinite_model(
    tmp_path: Path,
) -> None:
    text = RELAY.replace("is_signed: bool", VALIDATED).replace("    got:", "    n: int\n    got:")
    text = text.replace("got = frozenset()", "got = frozenset(); self.n = 0")
    text = text.replace("got = self.sent", "got = self.sent; self.n += 1")
    (path := tmp_path / "relay.py").write_text(text, encoding="utf-8")
    spec = prepare_single_spec(str(path), ())
    attempt = prove_with_inferred_lemmas(spec, ["signed", "evaluation"], Deadline(None))
    assert [isinstance(proof, Proved) for _, proof in attempt.proofs] == [True, True]


@pytest.mark.thorough
def test_a_search_that_wrongly_reports_success_proves_nothing(tmp_path: Path, monkeypatch) -> None:
    (path := tmp_path / "relay.py").write_text(RELAY, encoding="utf-8")
    true_spec = prepare_single_spec(str(path), ())
    monkeypatch.setattr(
        "modelcheck.commands.prove.inference.sample_fixed_instance",
        lambda _, deadline: sample_fixed_instance(true_spec, deadline),
    )
    path = tmp_path / "unsigned.py"
    path.write_text(RELAY.replace("is_signed=True", "is_signed=False"), encoding="utf-8")
    spec = prepare_single_spec(str(path), ())
    attempt = prove_with_inferred_lemmas(spec, ["signed"], Deadline(None))
    assert attempt.lemmas
    assert [isinstance(proof, Proved) for _, proof in attempt.proofs] == [False]


@pytest.mark.thorough
def test_no_variable_of_a_lemma_hides_a_function(tmp_path: Path) -> None:
    (path := tmp_path / "relay.py").write_text(RELAY.replace("who", "max"), encoding="utf-8")
    result = prove_spec(str(path))
    assert result.lemmas
    assert not result.note
