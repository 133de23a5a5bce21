"""Tests of the shop, and of its conformance to the spec."""

from __future__ import annotations

from pathlib import Path

import pytest
from shop import Shop

from modelcheck import CheckResult, check

SPEC = Path(__file__).parents[1] / "specs" / "payments.py"


@pytest.fixture
def shop() -> Shop:
    """Return a shop without orders."""
    return Shop(":memory:")


@pytest.fixture(scope="module")
def payments() -> CheckResult:
    """Check the spec and its variants."""
    return check(SPEC, variant="all")


def test_an_order_is_paid(shop: Shop) -> None:
    shop.order("a book")
    shop.relay()
    shop.till()
    assert shop.rows("payments") == ["a book"]
    assert shop.rows("outbox") == shop.rows("queue") == []


def test_the_protocol_holds(payments: CheckResult) -> None:
    payments.must_hold()


@pytest.mark.parametrize("cover", ["told_again", "done"])
def test_the_shop_conforms_to_the_traces_of_the_spec(
    shop: Shop, payments: CheckResult, cover: str
) -> None:
    trace = payments.covers[cover].run
    assert trace is not None
    for step in trace.steps[1:]:
        getattr(shop, str(step.action))(step.arguments["o"])
        assert step.state is not None
        for table in ("orders", "outbox", "queue", "remembered"):
            assert {*shop.rows(table)} == step.state[table], (step.action, table)


def test_the_shop_is_paid_once_on_the_counterexample_of_a_variant(
    shop: Shop, payments: CheckResult
) -> None:
    (variant,) = (each for each in payments.twins if each.spec.endswith("WithoutMemory"))
    trace = variant.claims["paid_once"].run
    assert trace is not None
    for step in trace.steps[1:]:
        getattr(shop, str(step.action))(step.arguments["o"])
    assert len(shop.rows("payments")) == 1
