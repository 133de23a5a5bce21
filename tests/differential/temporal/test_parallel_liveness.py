"""Building products ahead on other threads changes no result, and keeps to the limits."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from threading import Event
from typing import Final
from unittest.mock import Mock, patch

import pytest
from support.engines import explore_native, load_program

from modelcheck.engines.options import Options, OptLevel
from modelcheck.host.resources import resident_bytes
from modelcheck.limits import TimeLimitExceeded
from modelcheck.liveness.native import checker, pipeline
from modelcheck.liveness.native.emptiness import CsrStateGraph, NativeProduct
from modelcheck.results.verdict import Holds, Inconclusive, Limits, Reason, Violated

SPEC: Final = """
from typing import Annotated
from annotated_types import Interval
from modelcheck import Formula, Spec, action, always, eventually, happened, leads_to, require
from modelcheck import all_of, temporal

Seat = Annotated[int, Interval(ge=0, le=3)]

class Model(Spec):
    waiting: set[Seat] = set()

    @action
    def ask(self, p: Seat) -> None:
        self.waiting.add(p)

    @action(fair="weak")
    def serve(self, p: Seat) -> None:
        require(p in self.waiting and (p != 2 or 0 not in self.waiting))
        self.waiting.remove(p)

    @temporal
    def starves_at_two(self, p: Seat) -> Formula:
        return leads_to(lambda: p in self.waiting, lambda: p not in self.waiting)

    @temporal
    def served(self, p: Seat) -> Formula:
        return leads_to(lambda: p != 2 and p in self.waiting, lambda: p not in self.waiting)

    @temporal
    def stops_asking(self) -> Formula:
        return eventually(always(lambda: not happened(self.ask)))

    @temporal
    def by_step(self, p: Seat) -> Formula:
        return leads_to(lambda: p in self.waiting, lambda: happened(self.serve, p))

    @temporal
    def fails_before_it_raises(self, p: Seat) -> Formula:
        return always(eventually(lambda: len(self.waiting) >= p // (2 - p)))

    @temporal
    def raises(self, p: Seat) -> Formula:
        return eventually(lambda: len(self.waiting) // (2 - p) >= 0)
"""
CLAIMS: Final = frozenset({"starves_at_two", "served", "by_step", "fails_before_it_raises"})


@pytest.fixture
def built_ahead(monkeypatch: pytest.MonkeyPatch) -> Iterator[Mock]:
    """Let a tiny graph use threads, and record the products that come from them."""
    monkeypatch.setattr(pipeline, "_MIN_STATES", 0)
    move_to = NativeProduct.move_to
    with patch.object(NativeProduct, "move_to", autospec=True, side_effect=move_to) as spy:
        yield spy


def check(folder: Path, options: Options, workers: int, spec: str = SPEC):
    path = folder / "model.py"
    path.write_text(spec, encoding="utf-8")
    return explore_native(load_program(path, "Model"), options, workers, (OptLevel.NONE,))


def verdicts(result):
    return {claim.name: claim.verdict for claim in result.properties}


@pytest.mark.thorough
@pytest.mark.parametrize(
    "options",
    [
        Options(),
        Options(properties=CLAIMS),
        Options(properties=CLAIMS | {"stops_asking"}),
        Options(properties=CLAIMS - {"fails_before_it_raises"}, needs_fairness=True),
        Options(properties=CLAIMS, limits=Limits(depth=3)),
    ],
)
def test_any_number_of_workers_gives_the_same_result(tmp_path, built_ahead, options):
    expected = check(tmp_path, options, 1)
    assert isinstance(verdicts(expected)["starves_at_two"], Violated)
    assert not built_ahead.called
    for workers in (2, 7):
        assert check(tmp_path, options, workers) == expected
    assert built_ahead.called


def test_the_first_binding_of_the_next_claim_is_built_ahead(tmp_path, built_ahead):
    check(tmp_path, Options(properties=frozenset({"served", "by_step"})), 2)
    assert built_ahead.call_count == 3 + 3


def test_products_that_might_not_fit_together_are_built_in_turn(tmp_path, built_ahead):
    limits = Limits(memory_bytes=resident_bytes() + (400 << 20))
    with patch.object(CsrStateGraph, "max_product_bytes", return_value=300 << 20):
        result = check(tmp_path, Options(properties=CLAIMS, limits=limits), 4)
    assert isinstance(verdicts(result)["served"], Holds)
    assert not built_ahead.called


def test_products_are_built_in_turn_in_a_limited_address_space(tmp_path, built_ahead):
    resource = pytest.importorskip("resource")
    with patch.object(resource, "getrlimit", return_value=(2 << 30, 2 << 30)):
        result = check(tmp_path, Options(properties=frozenset({"served"})), 4)
    assert isinstance(verdicts(result)["served"], Holds)
    assert not built_ahead.called


@pytest.mark.usefixtures("built_ahead")
def test_a_verdict_waits_only_for_its_own_automaton_if_the_next_is_large(tmp_path, monkeypatch):
    conjuncts = ", ".join(f"eventually(lambda: len(self.waiting) != {n})" for n in range(1, 11))
    large = f"    @temporal\n    def large(self) -> Formula:\n        return all_of({conjuncts})\n"
    tabulate, proposition_counts = checker.tabulate_automaton, []

    def time_out_if_large(automaton, proposition_count):
        proposition_counts.append(proposition_count)
        if proposition_count == 10:
            raise TimeLimitExceeded
        return tabulate(automaton, proposition_count)

    monkeypatch.setattr(checker, "tabulate_automaton", time_out_if_large)
    options = Options(properties=frozenset({"served", "large"}), limits=Limits(seconds=3600))
    result = check(tmp_path, options, 4, SPEC + large)
    assert isinstance(verdicts(result)["served"], Holds)
    assert proposition_counts == [2, 10]


def test_no_processor_budget_is_spent_on_products_that_may_go_unused(tmp_path, built_ahead):
    options = Options(properties=frozenset({"served"}), limits=Limits(budget_ends_at=1e6))
    assert isinstance(verdicts(check(tmp_path, options, 4))["served"], Holds)
    assert not built_ahead.called


@pytest.mark.thorough
def test_a_halted_product_is_built_again(tmp_path, built_ahead, monkeypatch):
    detach, options = CsrStateGraph.detach, Options(properties=CLAIMS)
    decompose, halts = NativeProduct.decompose, {}

    def record_halt(fork):
        halts[fork.context] = halt = detach(fork)
        return halt

    def halt_and_decompose(product):
        halts.get(product.context, lambda: None)()
        decompose(product)

    monkeypatch.setattr("modelcheck.liveness.native.emptiness._DIRECT_CALL_LIMIT", 0)
    monkeypatch.setattr(CsrStateGraph, "detach", record_halt)
    monkeypatch.setattr(NativeProduct, "decompose", halt_and_decompose)
    assert check(tmp_path, options, 2) == check(tmp_path, options, 1)
    assert halts
    assert not built_ahead.called


@pytest.mark.usefixtures("built_ahead")
@pytest.mark.parametrize(
    ("error", "reason"), [(TimeLimitExceeded, Reason.TIME), (KeyboardInterrupt, Reason.INTERRUPTED)]
)
def test_a_stop_halts_an_unfinished_binding_and_is_inconclusive(
    tmp_path, monkeypatch, error, reason
):
    detach, halted = CsrStateGraph.detach, Event()

    def record_halt(fork):
        detach(fork)
        return halted.set

    monkeypatch.setattr(CsrStateGraph, "detach", record_halt)
    monkeypatch.setattr(pipeline, "Future", lambda _: Mock(result=Mock(side_effect=error)))
    result = check(tmp_path, Options(properties=frozenset({"served"})), 2)
    assert verdicts(result)["served"] == Inconclusive(reason)
    assert halted.is_set()
