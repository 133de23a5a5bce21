"""The history of a library spec gives the verdicts of the handwritten claims."""

from __future__ import annotations

import re
from functools import cache
from pathlib import Path
from typing import NamedTuple

import pytest
from support.python_tier import depths

from modelcheck.compiler.pipeline import lower
from modelcheck.engines.options import Options
from modelcheck.loader.spec_file import LoadedFile, load_spec_file
from modelcheck.runner.drivers.python import explore
from modelcheck.runner.spec_loading import build_program

pytestmark = pytest.mark.thorough

SPECS = Path(__file__).parents[3] / "specs"
HANDWRITTEN = Path(__file__).parents[2] / "catalogue" / "specs" / "handwritten"
"""Copies of the specs whose library versions have promises instead."""


class Comparison(NamedTuple):
    """The handwritten claim for each promise, and the models to compare them in."""

    claims: dict[str, str]
    parameters: dict[str, str]
    variants: tuple[str, ...]


COMPARISONS = {
    "fifo_broadcast": Comparison(
        {
            "fifo_order": "no_gap",
            "no_duplication": "no_duplication",
            "no_creation": "no_creation",
            "validity": "delivery",
        },
        {"Process": "2", "K": "2,0"},
        ("SkippingGaps", "WithoutBuffer", "WithoutRescan", "IncrementPerDestination"),
    ),
    "causal_broadcast": Comparison(
        {
            "causal_order": "causal_order",
            "fifo_order": "fifo_order",
            "no_duplication": "no_duplication",
            "validity": "delivery",
        },
        {"Process": "2", "K": "2,1"},
        ("WithoutDependencies", "DependingOnOwnDeliveries", "DependingOnItself", "WithoutBuffer"),
    ),
    "bracha_broadcast": Comparison(
        {
            "consistency": "agreement",
            "integrity": "integrity",
            "totality": "totality",
            "validity": "validity",
        },
        {},
        ("EchoesOfTwo", "DeliveryOfTwo"),
    ),
    "byzantine_generals_signed": Comparison(
        {"consistency": "ic1", "integrity": "ic2"}, {"N": "4"}, ("UnsignedMessages", "WithoutRelay")
    ),
}


@cache
def promising_file(module: str) -> LoadedFile:
    """Load a spec with the compared guarantees as the promises of its history."""
    comparison, copy = COMPARISONS[module], HANDWRITTEN / f"{module}.py"
    text, count = re.subn(
        r"(History\(\s*\w+)",
        rf"\1, promises={[*comparison.claims]}",
        (copy if copy.exists() else SPECS / copy.name).read_text(encoding="utf-8"),
    )
    assert count == 1
    return load_spec_file(SPECS / "promising.py", comparison.parameters, text=text)


@pytest.mark.parametrize(
    ("module", "variant"),
    [(module, variant) for module, each in COMPARISONS.items() for variant in ("", *each.variants)],
)
def test_a_history_agrees_with_the_handwritten_claims(module: str, variant: str) -> None:
    comparison = COMPARISONS[module]
    pairs = {f"history.{promise}": claim for promise, claim in comparison.claims.items()}
    options = Options(keep_going=len(pairs) > 1, properties=frozenset({*pairs, *pairs.values()}))
    file = promising_file(module)
    result = explore(build_program(lower(file, variant or file.main_spec().name)), options)
    lengths = depths(result)
    assert result.complete or len(lengths) == 2 * len(pairs)
    assert "evaluation" not in lengths
    for promise, claim in pairs.items():
        assert (promise in lengths) == (claim in lengths), promise
        if promise not in {"validity", "totality"}:  # lassos may be of different bindings
            assert lengths.get(promise) == lengths.get(claim), promise
    if variant in {"", comparison.variants[0]}:
        assert bool(lengths) == bool(variant)
