"""Lemma inference for claims that are not inductive: its steps, and end to end."""

from __future__ import annotations

import ast
from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from random import Random

import pytest
from support.spec_library import SPECS

from modelcheck.engines.native.abi.packing import pack_state, scalar_fields, unrank
from modelcheck.engines.native.abi.state_layout import layout_fields
from modelcheck.ir.bit_width import cardinality
from modelcheck.ir.module import Field
from modelcheck.ir.types import (
    BagType,
    EnumType,
    IntType,
    ListType,
    MapType,
    NoneType,
    RecordType,
    SetType,
    SortType,
    Type,
    UnionType,
)
from modelcheck.ir.values import BagValue, Value
from modelcheck.proofs.prove.command import prove_all
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.smt.cancellation import never_cancel
from modelcheck.proofs.smt.integers import BitVectorEncoding
from modelcheck.proofs.smt.terms import z3
from modelcheck.proofs.strengthening.bit_slicing import make_evaluator
from modelcheck.proofs.strengthening.generalisation import minimal_hitting_sets
from modelcheck.proofs.values.algebra import Algebra
from modelcheck.proofs.values.flattening import BoolLeaf, IntLeaf, flatten, type_leaves
from modelcheck.proofs.values.types import lift
from modelcheck.runner.spec_loading import RejectedSpec
from modelcheck.semantics.packed_states import PackedStates
from modelcheck.semantics.results.verdict import Holds, Inconclusive, Reason, Result, Violated

P = SortType("P", 3, symmetric=False)
COLOUR = EnumType("Colour", ("RED", "GREEN", "BLUE"))
VOTE = RecordType("Vote", (("by", P), ("number", IntType(-2, 3))))
MAYBE = UnionType((VOTE, COLOUR, NoneType()))
"""A union whose members have different tags in packed states and in formulas."""
FIELDS: dict[str, Type] = {
    "n": IntType(3, 9),
    "below": IntType(-3, -1),
    "fixed": IntType(2, 2),
    "maybe": MAYBE,
    "heard": SetType(VOTE),
    "votes": MapType(P, MAYBE),
    "counts": MapType(P, MapType(COLOUR, IntType(1, 4))),
    "log": ListType(MAYBE, 2),
    "bag": BagType(COLOUR, 2),
}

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


def test_no_variable_of_a_lemma_is_named_like_a_field(tmp_path: Path) -> None:
    (tmp_path / "seen.py").write_text(SEEN, encoding="utf-8")
    lemmas = prove_spec(str(tmp_path / "seen.py")).lemmas
    nodes = [node for each in lemmas for node in ast.walk(ast.parse(each.method))]
    variables = {ast.unparse(each.target) for each in nodes if isinstance(each, ast.comprehension)}
    assert variables
    assert variables.isdisjoint({"n", "seen", "shown"})


def random_value(type_: Type, random: Random) -> Value:
    if isinstance(type_, ListType | BagType):
        items = [random_value(type_.element, random) for _ in range(random.randrange(3))]
        return tuple(items) if isinstance(type_, ListType) else BagValue(Counter(items).items())
    return unrank(random.randrange(cardinality(type_)), type_)


def test_columnar_evaluation_agrees_with_the_packed_states() -> None:
    random = Random(0)  # noqa: S311  # a fixed seed
    layout = layout_fields(tuple(Field(name, type_) for name, type_ in FIELDS.items()))
    states = [tuple(random_value(each, random) for each in FIELDS.values()) for _ in range(100)]
    size = layout.words * 8
    packed = b"".join(pack_state(each, layout).to_bytes(size, "little") for each in states)
    population = PackedStates(len(states), size, packed, scalar_fields(layout))

    algebra = Algebra.for_types(BitVectorEncoding(), [P, COLOUR], never_cancel)
    all_leaves = [leaf for name, type_ in FIELDS.items() for leaf in type_leaves(type_, name)]
    terms = [
        z3.Bool(each.name)
        if isinstance(each, BoolLeaf)
        else algebra.numbers.declare_variable(each.name, each.low, each.high)[0]
        for each in all_leaves
    ]
    columns = make_evaluator(terms, population)
    for index, state in enumerate(states):
        pairs = zip(FIELDS.values(), state, strict=True)
        written = [
            piece
            for type_, value in pairs
            for piece in flatten(type_, lift(value), algebra).leaf_values
        ]
        for leaf, term, piece in zip(all_leaves, terms, written, strict=True):
            if isinstance(leaf, IntLeaf):
                matches = term == algebra.numbers.to_variable_sort(piece, leaf.low, leaf.high)
            else:
                matches = term if piece is True else z3.Not(term)
            assert columns.evaluate(matches) >> index & 1, (state, leaf)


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


def test_minimal_hitting_sets_are_yielded_by_cost() -> None:
    examples = ([True, False, True, False], [True, False, True, True], [True, True, False, True])

    def example(indexes: Sequence[int]) -> Sequence[bool] | None:
        return next((each for each in examples if all(each[index] for index in indexes)), None)

    result = minimal_hitting_sets([1.0, 1.0, 1.5, 5.0], example)
    assert list(result) == [(2.5, (1, 2))]
    assert list(minimal_hitting_sets([1.0], lambda indexes: None if indexes else [False])) == [
        (1.0, (0,))
    ]
