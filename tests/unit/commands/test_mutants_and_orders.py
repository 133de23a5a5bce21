"""Mutation testing of specs that may observe an iteration order."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from support.documents.json_schema import schema_errors
from support.sample_specs import replace_once

from modelcheck.cli.main import run
from modelcheck.commands.mutate.command import MutateRequest, mutate
from modelcheck.commands.mutate.orders import without_orders
from modelcheck.commands.mutate.report import (
    Mutant,
    MutantStatus,
    MutationResult,
    mutants_json,
)
from modelcheck.ir import types as ty
from modelcheck.ir.values import MapValue, Record, make_tuple_value
from modelcheck.source.span import apply_edit, diff_lines


def run_mutation(folder: Path, text: str) -> MutationResult:
    (folder / "spec.py").write_text(text)
    (result,) = mutate(MutateRequest(str(folder / "spec.py"), processes=1), lambda _, __: None)
    assert isinstance(result, MutationResult), result.error
    return result


def new_line(result: MutationResult, mutant: Mutant) -> str:
    return diff_lines(result.source, mutant.change.span, mutant.change.text)[1][0].strip()


def mutant_with(result: MutationResult, text: str) -> Mutant:
    (mutant,) = (each for each in result.mutants if text in new_line(result, each))
    return mutant


def calls(mutant: Mutant) -> list[tuple[object, ...]]:
    assert mutant.trace is not None
    return [(step.action, *dict(step.arguments).values()) for step in mutant.trace.steps[1:]]


AUCTION = """\
from modelcheck import Spec, Symmetric, action, invariant, oneof, require
class Bidder(Symmetric, size=2): ...
class Auction(Spec):
    bids: dict[Bidder, int] = {}
    leader: Bidder | None = None
    latest: Bidder | None = None
    @action
    def bid(self, bidder: Bidder, price: int):
        require(price in range(2))
        require(bidder not in self.bids)
        require(all(price > other for other in self.bids.values()))
        self.bids[bidder] = price
        self.leader = max(self.bids, key=lambda each: self.bids[each])
        self.latest = bidder
    @action
    def close(self):
        require(len(self.bids) > 0)
        self.bids = {}
    @invariant
    def latest_leads(self):
        return self.leader == self.latest
"""
"""No order matters, until a mutant allows a tie."""

QUEUE = """\
from modelcheck import Spec, action, invariant, oneof, require
class Queue(Spec):
    waiting: dict[int, int] = {}
    served: int = 0
    @action
    def join(self, n: int):
        require(n in range(2))
        require(n not in self.waiting)
        self.waiting[n] = n
    @action
    def serve(self):
        require(len(self.waiting) > 0)
        self.served = next(n for n in self.waiting if n < min(self.waiting) + 1)
        self.waiting = {}
    @invariant
    def is_small(self):
        return self.served < 2
"""
"""With `+ 1 + 1` it serves the first key, which in the sorted order is still the least."""
FIRST_KEY = "+ 1 + 1"
FIFO = replace_once(QUEUE, "+ 1)", "+ 2)")
"""An order matters, unless a mutant has `+ 2 - 1`."""


@pytest.mark.thorough
@pytest.mark.parametrize("text", [AUCTION, QUEUE, FIFO], ids=["auction", "queue", "fifo"])
def test_each_mutant_has_the_verdict_of_its_own_check(text, tmp_path):
    result = run_mutation(tmp_path, text)
    assert not schema_errors(json.loads(mutants_json(result)))
    assert result.with_status(MutantStatus.NOTICED)
    for mutant in result.mutants:
        edited = apply_edit(result.source, mutant.change.span, mutant.change.text)
        (tmp_path / "mutant.py").write_text(edited)
        code = run(["check", str(tmp_path / "mutant.py"), "--engine", "python"])
        expected = {0: {"unnoticed", "same"}, 150: {"refused"}}.get(code, {"noticed"})
        if new_line(result, mutant) == "pass":  # An action without an effect does not count.
            expected.add("refused")
        assert mutant.status.value in expected, new_line(result, mutant)


@pytest.mark.thorough
@pytest.mark.parametrize("spec", [QUEUE, FIFO], ids=["sites", "accelerator"])
def test_the_rewrites_for_orders_neither_hide_nor_add_mutations(spec, tmp_path):
    text = replace_once(
        spec,
        "        self.waiting = {}\n",
        "        for n in self.waiting:\n"
        "            if n < 1:\n"
        "                self.served = n\n"
        "        self.waiting = {}\n",
    )
    twin = text.replace("for n in self.waiting", "for n in sorted(self.waiting)")
    rewritten, compiled = run_mutation(tmp_path, text), run_mutation(tmp_path, twin)
    assert rewritten.module.has_order_sites or not rewritten.module.has_bodies
    assert not compiled.module.has_order_sites
    ours, theirs = (
        [(each.change.span.line, each.change.kind) for each in result.mutants]
        for result in (rewritten, compiled)
    )
    assert ours == theirs


@pytest.mark.thorough
def test_a_mutant_that_differs_only_in_another_order_survives_with_its_trace(tmp_path, capsys):
    mutant = mutant_with(run_mutation(tmp_path, QUEUE), FIRST_KEY)
    assert mutant.status is MutantStatus.UNNOTICED
    assert calls(mutant) == [("join", 1), ("join", 0), ("serve",)]
    assert not mutant.lacks_trace
    assert run(["mutate", str(tmp_path / "spec.py"), "--workers", "1"]) == 0
    assert "served: 0 -> 1" in capsys.readouterr().out


@pytest.mark.thorough
def test_a_mutant_on_its_accelerator_may_be_equivalent_to_an_original_with_sites(tmp_path):
    ascending = replace_once(QUEUE, "n not in self.waiting", "n == len(self.waiting)")
    result = run_mutation(tmp_path, ascending)
    assert result.module.has_order_sites
    assert mutant_with(result, FIRST_KEY).status is MutantStatus.SAME


@pytest.mark.thorough
def test_where_an_order_matters_survivors_are_compared_on_accelerators(tmp_path):
    result = run_mutation(tmp_path, FIFO)
    assert mutant_with(result, "+ 2 + 1").status is MutantStatus.SAME
    least = mutant_with(result, "+ 2 - 1")
    assert least.status is MutantStatus.UNNOTICED
    assert calls(least) == [("join", 1), ("join", 0), ("serve",)]
    # The trace has dicts, as the class does, and not the accelerator's lists of pairs.
    assert all(isinstance(step.state[0], MapValue) for step in least.trace.steps)


@pytest.mark.thorough
def test_a_mutant_that_depends_on_the_order_of_a_set_is_invalid(tmp_path):
    text = QUEUE.replace("dict[int, int]", "set[int]").replace("{}", "set()")
    result = run_mutation(tmp_path, replace_once(text, "[n] = n", ".add(n)"))
    assert mutant_with(result, FIRST_KEY).status is MutantStatus.REFUSED


SECOND = """\
from modelcheck import Spec, action
class Second(Spec):
    items: set[int] = {0, 1, 2, 3, 4, 5, 6}
    is_large: bool = False
    @action
    def look(self):
        self.is_large = list(self.items)[1] > 6
"""


@pytest.mark.thorough
def test_two_orders_of_a_set_do_not_show_that_a_mutant_is_equivalent(tmp_path):
    mutant = mutant_with(run_mutation(tmp_path, SECOND), "> 5")
    assert (mutant.status, mutant.trace) == (MutantStatus.UNNOTICED, None)


ONLY = """\
from modelcheck import Spec, action, oneof, require
class Only(Spec):
    table: dict[int, int] = {}
    found: int = 0
    @action
    def add(self):
        self.table[oneof(range(2))] = 0
    @action
    def find(self):
        require(len(self.table) == 1)
        self.found = next(iter(self.table))
"""


@pytest.mark.thorough
def test_a_mutant_that_needs_an_order_stays_invalid_if_its_original_needs_none(tmp_path):
    # Manifests have minimum scores in which such a mutant does not count.
    result = run_mutation(tmp_path, ONLY)
    assert not result.module.has_order_sites
    assert mutant_with(result, "== 2").status is MutantStatus.REFUSED


@pytest.mark.thorough
@pytest.mark.parametrize("text", [QUEUE, FIFO], ids=["sites", "accelerator"])
def test_the_gate_enforces_the_floor_of_a_spec_that_iterates(text, tmp_path):
    score = run_mutation(tmp_path, text).score
    for floor, code in ((score, 0), (score + 1, 14)):
        (tmp_path / "spec.toml").write_text(f'holds = ["is_small"]\n[mutation]\nfloor = {floor}\n')
        assert run(["gate", str(tmp_path), "--all", "--workers", "1"]) == code


def test_only_what_was_written_as_a_dict_loses_its_order():
    pairs = tuple(make_tuple_value((n, 0)) for n in (1, 0))
    table, listed = ty.MapType(ty.INT, ty.INT), ty.ListType(ty.tuple_type((ty.INT, ty.INT)))
    names = ("table", "listed")
    node = ty.RecordType("Node", (("table", ty.UnionType((ty.NONE, table))), ("listed", listed)))
    value = (make_tuple_value(("a", Record("Node", names, (pairs, pairs)))),)
    expected = Record("Node", names, (MapValue([(0, 0), (1, 0)]), pairs))
    assert without_orders(value, ty.MapType(ty.STR, node)) == MapValue([("a", expected)])
