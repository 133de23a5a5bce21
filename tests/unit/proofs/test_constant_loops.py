"""A proof for every size unrolls a loop over a constant, unless the constant depends on a size."""

import json
from textwrap import indent

import pytest

from modelcheck.cli.main import run
from modelcheck.limits import Deadline
from modelcheck.proofs.every_size.solving.certificate_obligations import proof_outline
from modelcheck.proofs.prove import loop_form
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.preparation.parameterized_encoding import EncodingChoices
from modelcheck.proofs.prove.stored.certificates import serialize_certificate
from modelcheck.proofs.prove.stored.recheck import (
    build_parameterized_certificate,
    recheck_certificate,
)
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.results.proof import LoopForm
from modelcheck.results.verdict import Reason
from modelcheck.runner.spec_loading import prepare_single_spec

pytestmark = pytest.mark.thorough

SPEC = """
from typing import ClassVar
from modelcheck import Component, Ordered, Spec, action, invariant
class Node(Ordered, size=2): ...
N = 2
FIXED = 2
{definitions}
class Tally(Spec):
    rounds: dict[Node, int] = {{node: 0 for node in Node}}
{members}
    @action
    def count(self, node: Node) -> None:
        total = 0
        for _ in {items}:
            total = 2 * total + 1
        self.rounds[node] = min(total, 7) + 0 * N
    @invariant
    def at_most_two_iterations(self, node: Node) -> bool:
        return self.rounds[node] <= 3
"""

# Each form splits a different number of these loops, and each proves the claim.
SEATS = """
from modelcheck import Ordered, Spec, action, invariant
class Node(Ordered, size=2): ...
BITS = (0, 1)
class Seats(Spec):
    count: int = 0
    last: Node | None = None
    @action
    def take(self, node: Node) -> None:
        for bit in BITS:
            self.count = 2 * self.count + bit
        for other in [node, min(Node)]:
            self.last = other if self.last is None else None
    @invariant
    def is_natural(self) -> bool:
        return self.count >= 0
"""


@pytest.fixture
def tally(write):
    def fill_in(items, definitions="", members=""):
        text = SPEC.format(items=items, definitions=definitions, members=indent(members, "    "))
        return str(write("tally.py", text))

    return fill_in


def prove(path, *options):
    return run(["prove", path, "--for-all", "Node,N", "--cross-check", "off", *options])


@pytest.mark.parametrize(
    ("items", "definitions", "members"),
    [
        ("BITS", "BITS = (0, 1)", ""),
        ("reversed(BITS)", "BITS = [0, 1]", ""),
        ("BITS", "BITS = tuple(range(FIXED))", ""),
        ("range(FIXED)", "", ""),
        ("self.BITS", "", "BITS: ClassVar[tuple[int, ...]] = (0, 1)"),
        ("bits()", "BITS = (0, 1)\ndef bits() -> tuple[int, ...]: return BITS", ""),
    ],
)
def test_a_loop_over_a_fixed_constant_is_one_step(tally, capsys, items, definitions, members):
    assert prove(tally(items, definitions, members)) == 0
    assert "Each iteration" not in capsys.readouterr().out


def test_the_last_iteration_counts(tally):
    assert prove(tally("BITS", "BITS = (0, 1, 2)")) == 12


HOLDER = """
class Holder(Component):
    def __init__(self, items: tuple[int, ...]) -> None:
        self.items = items
"""


@pytest.mark.parametrize(
    ("items", "definitions", "members"),
    [
        ("ITEMS", "ITEMS = tuple(range(N))", ""),
        ("ITEMS", "ITEMS = range(N)", ""),
        ("ITEMS", "ITEMS = tuple(Node)", ""),
        ("ITEMS", "ITEMS = (0,) * len(Node)", ""),
        ("ITEMS", "ITEMS = (0, 1) if N < 50 else (0, 1, 2)", ""),
        ("ITEMS", "def make(): return tuple(range(N))\nITEMS = make()", ""),
        ("ITEMS", "ITEMS = []\nITEMS.extend(range(N))", ""),
        ("ITEMS", "ITEMS = tuple(range(globals()['N']))", ""),
        ("self.ITEMS", "", "ITEMS: ClassVar[tuple[int, ...]] = tuple(range(N))"),
        ("Table.ITEMS", "class Table:\n ITEMS = (0, 1) if len(Node) < 50 else (0, 1, 2)", ""),
        ("self.holder.items", HOLDER, "holder: Holder = Holder(tuple(range(N)))"),
        ("same()", "def same(x: tuple[int, ...] = (0,) * N) -> tuple[int, ...]: return x", ""),
        ("items()", "def items() -> tuple[int, ...]: return tuple(range(N))", ""),
        ("tuple(range(N))", "", ""),
        ("tuple(Node)", "", ""),
        ("(0,) * N", "", ""),
        ("(0, 1) if N < 50 else (0, 1, 2)", "", ""),
        ("range(N)", "", ""),
        ("reversed(range(N))", "", ""),
        ("range(DERIVED)", "DERIVED = 2 * N - 2", ""),
        ("range(SQUARE)", "SQUARE = N * N - 2", ""),
        ("range(len(Node))", "", ""),
        ("range(SIZE)", "SIZE = len(Node)", ""),
    ],
)
def test_a_claim_that_fails_with_a_longer_sequence_is_not_proved(
    tally, items, definitions, members
):
    path = tally(items, definitions, members)
    assert run(["check", path, "--engine", "python"]) == 0
    assert prove(path) != 0


@pytest.mark.parametrize("form", LoopForm)
def test_a_certificate_rechecks_in_each_form(write, tmp_path, form):
    path, stored = str(write("seats.py", SEATS)), tmp_path / "proof.json"
    prover = prover_for(path, choices=EncodingChoices(loop_form=form))
    outline = proof_outline(prover.conditions, prover.prove().results)
    text = serialize_certificate(build_parameterized_certificate(prover, outline))
    stored.write_text(text, "utf-8")
    assert ("unrolls_constants" in json.loads(text)) == (form is LoopForm.UNROLLED_CONSTANTS)
    assert ("take.loop1" in text) == (form is not LoopForm.UNROLLED_CONSTANTS)
    assert ("take.loop2" in text) == (form is LoopForm.SPLIT)
    assert "is_natural" in recheck_certificate(stored, path, None).claims


def prover_for(path, **options):
    return ParameterizedProver(prepare_single_spec(path, ()), ("Node",), Deadline(None), **options)


def test_no_loop_is_split_if_elimination_proves_the_claims(write):
    runs = []
    loop_form.choose_loop_form(prover_for(str(write("seats.py", SEATS))), runs.append)
    assert [run.encoding.loop_form for run in runs] == [LoopForm.UNROLLED_CONSTANTS]


def test_loops_are_split_if_the_certificate_would_not_recheck(write, monkeypatch):
    monkeypatch.setattr(
        loop_form, "check_obligation", lambda *_: Unknown(Reason.UNKNOWN, "too hard")
    )
    chosen = loop_form.choose_loop_form(prover_for(str(write("seats.py", SEATS))))
    assert chosen.encoding.loop_form is LoopForm.SPLIT
