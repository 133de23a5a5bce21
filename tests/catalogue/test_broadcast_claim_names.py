"""The names that the broadcasts' claims had before they became promises still select them."""

from __future__ import annotations

import pytest
from support.state_counts import ROOT

from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.runner.spec_runner import resolve_claim_names

pytestmark = pytest.mark.thorough

RELIABLE = "no_creation no_duplication validity validity_when_quiet agreement"
DELIVERY = {"delivery": "validity", "all_delivered_when_quiet": "validity_when_quiet"}


@pytest.mark.parametrize(
    ("spec", "kept", "renamed"),
    [
        ("best_effort_broadcast.py::ExpectingAgreement", RELIABLE, {}),
        ("eager_reliable_broadcast.py", f"{RELIABLE} agreement_when_quiet", {}),
        ("uniform_reliable_broadcast.py", f"{RELIABLE} agreement_when_quiet uniform_agreement", {}),
        (
            "fifo_broadcast.py",
            "fifo_order no_creation no_duplication",
            {**DELIVERY, "no_gap": "fifo_order"},
        ),
        ("fifo_broadcast.py::SkippingGaps", "", {"no_gap": "fifo_order"}),
        ("causal_broadcast.py", "causal_order fifo_order no_duplication", DELIVERY),
        (
            "sequencer_total_order.py",
            "total_order pairwise_total_order fifo_order no_duplication",
            DELIVERY,
        ),
        (
            "bracha_broadcast.py",
            "integrity validity_when_quiet totality_when_quiet",
            {"agreement": "consistency"},
        ),
    ],
)
def test_a_former_name_selects_the_promise(spec: str, kept: str, renamed: dict[str, str]) -> None:
    prepared = prepare_single_spec(str(ROOT / "specs" / spec), ())
    for name, promise in {**{name: name for name in kept.split()}, **renamed}.items():
        assert [*resolve_claim_names(prepared, (name,))] == [f"history.{promise}"]
