"""Lemmas that are found where claims are not inductive: each step of the search, and the whole."""

from __future__ import annotations

import ast
from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from random import Random

from support.spec_library import SPECS

from modelcheck.commands.common.rejected_spec import RejectedSpec
from modelcheck.commands.proofs.prove import prove_all
from modelcheck.commands.proofs.request import ProveRequest
from modelcheck.explicit.abi.layout import layout_fields
from modelcheck.explicit.abi.packing import pack_state, unrank
from modelcheck.explicit.abi.scalar_fields import scalar_fields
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
from modelcheck.semantics.packed_states import PackedStates
from modelcheck.semantics.results.verdict import Holds, Inconclusive, Reason, Result, Violated
from modelcheck.symbolic.smt.cancellation import never_cancel
from modelcheck.symbolic.smt.integers import BitVectorEncoding
from modelcheck.symbolic.smt.terms import z3
from modelcheck.symbolic.strengthening.bit_slicing import make_evaluator
from modelcheck.symbolic.strengthening.hitting_sets import minimal_hitting_sets
from modelcheck.symbolic.values.algebra import Algebra
from modelcheck.symbolic.values.flattening import BoolLeaf, IntLeaf, flatten, leaves
from modelcheck.symbolic.values.types import lift

P = SortType("P", 3, symmetric=False)
COLOUR = EnumType("Colour", ("RED", "GREEN", "BLUE"))
VOTE = RecordType("Vote", (("by", P), ("number", IntType(-2, 3))))
MAYBE = UnionType((VOTE, COLOUR, NoneType()))
"""A union whose options are numbered otherwise in packed states than in formulas."""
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
    """Give the text of a spec whose lemmas are gone."""
    tree = ast.parse(path.read_text(encoding="utf-8"))
    for each in tree.body:
        if isinstance(each, ast.ClassDef):
            each.body = [one for one in each.body if "lemma=True" not in ast.unparse(one)]
    return ast.unparse(tree)


def proved(spec: str, *, find: bool = True) -> Result:
    (found,) = prove_all(ProveRequest(spec, k=1, find=find))
    assert not isinstance(found, RejectedSpec), found.error
    return found.result


def found_for_two_phase(folder: Path) -> Result:
    path = folder / "spec.py"
    path.write_text(without_lemmas(TWO_PHASE), encoding="utf-8")
    return proved(str(path))


def test_what_is_found_can_be_pasted_into_the_spec_and_proves_the_claim(tmp_path: Path) -> None:
    found = found_for_two_phase(tmp_path)
    assert {each.name for each in found.properties if isinstance(each.verdict, Holds)} == {
        "tc_consistent",
        "evaluation",
    }
    text = (tmp_path / "spec.py").read_text(encoding="utf-8")
    methods = "\n\n".join(each.method for each in found.lemmas)
    indented = "\n".join(f"    {line}" for line in methods.splitlines())
    place = text.index("    @cover")
    pasted = tmp_path / "pasted.py"
    pasted.write_text(f"{text[:place]}{indented}\n\n{text[place:]}", encoding="utf-8")
    assert not all(
        isinstance(each.verdict, Holds)
        for each in proved(str(tmp_path / "spec.py"), find=False).properties
    ), "nothing had to be found"
    assert all(
        isinstance(each.verdict, Holds) for each in proved(str(pasted), find=False).properties
    )


def some_value(type_: Type, random: Random) -> Value:
    if isinstance(type_, ListType | BagType):
        items = [some_value(type_.element, random) for _ in range(random.randrange(3))]
        return tuple(items) if isinstance(type_, ListType) else BagValue(Counter(items).items())
    return unrank(random.randrange(cardinality(type_)), type_)


def test_columns_have_what_the_states_have() -> None:
    random = Random(0)  # noqa: S311  # the same values each time
    layout = layout_fields(tuple(Field(name, type_) for name, type_ in FIELDS.items()))
    states = [tuple(some_value(each, random) for each in FIELDS.values()) for _ in range(100)]
    size = layout.words * 8
    packed = b"".join(pack_state(each, layout).to_bytes(size, "little") for each in states)
    population = PackedStates(len(states), size, packed, scalar_fields(layout), is_complete=True)

    algebra = Algebra.over(BitVectorEncoding(), [P, COLOUR], never_cancel)
    found = [leaf for name, type_ in FIELDS.items() for leaf in leaves(type_, name)]
    terms = [
        z3.Bool(each.name)
        if isinstance(each, BoolLeaf)
        else algebra.numbers.variable(each.name, each.low, each.high)[0]
        for each in found
    ]
    columns = make_evaluator(terms, population)
    for at, state in enumerate(states):
        pairs = zip(FIELDS.values(), state, strict=True)
        written = [
            piece for type_, value in pairs for piece in flatten(type_, lift(value), algebra).pieces
        ]
        for leaf, term, piece in zip(found, terms, written, strict=True):
            if isinstance(leaf, IntLeaf):
                is_so = term == algebra.numbers.constant(piece, leaf.low, leaf.high)
            else:
                is_so = term if piece is True else z3.Not(term)
            assert columns.evaluate(is_so) >> at & 1, (state, leaf)


def test_a_claim_that_is_false_is_violated_and_no_lemma_is_looked_for() -> None:
    found = proved(f"{TWO_PHASE}::LateAbort")
    assert isinstance(found.properties[0].verdict, Violated)
    assert not found.lemmas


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
"""A claim that needs a lemma on the places in the middle, of which a search does not speak."""


def test_where_words_are_missing_nothing_is_proved_and_the_step_in_the_way_is_shown(
    tmp_path: Path,
) -> None:
    path = tmp_path / "ring.py"
    path.write_text(RING, encoding="utf-8")
    found = proved(str(path))
    assert found.lemmas
    (claim,) = [each for each in found.properties if each.name == "apart"]
    assert claim.verdict == Inconclusive(Reason.INDUCTION)
    (told,) = [each for each in found.proofs if each.name == "apart"]
    assert told.obstacle is not None
    assert told.obstacle.lemma in {each.name for each in found.lemmas}


def test_where_a_constraint_excludes_every_state_there_is_nothing_to_learn(tmp_path: Path) -> None:
    # What is true in all of no states was printed as a lemma without a condition.
    path = tmp_path / "ring.py"
    excluded = "    @constraint\n    def nothing(self) -> bool:\n        return not self.beads\n"
    text = RING.replace("action,", "action, constraint,")
    path.write_text(f"{text}\n{excluded}", encoding="utf-8")
    found = proved(str(path))
    assert not found.lemmas
    assert not any(isinstance(each.verdict, Holds) for each in found.properties[:1])


def test_sets_of_facts_that_are_never_all_so_come_by_their_price() -> None:
    examples = ([True, False, True, False], [True, False, True, True], [True, True, False, True])

    def example(places: Sequence[int]) -> Sequence[bool] | None:
        return next((each for each in examples if all(each[at] for at in places)), None)

    found = minimal_hitting_sets([1.0, 1.0, 1.5, 5.0], example)
    assert list(found) == [(2.5, (1, 2))]
    assert list(minimal_hitting_sets([1.0], lambda places: None if places else [False])) == [
        (1.0, (0,))
    ]
