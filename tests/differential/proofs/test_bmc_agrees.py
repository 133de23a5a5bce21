"""Bounded model checking agrees with explicit search on the library specs."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.spec_library import BOUNDED_SPECS, load_cached_file, main_spec_name, variant_names

from modelcheck.commands.bmc import run_bmc
from modelcheck.engines.options import EngineOptions
from modelcheck.ir.claims import ClaimKind
from modelcheck.results.verdict import Inconclusive, Limits, Reason, Result, Violated
from modelcheck.runner.drivers.python import Options
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import PreparedSpec, Target, applicable_parameters, prepare_spec

pytestmark = pytest.mark.thorough_except("perfect_links::WeaklyFairLink")

ROOT = Path(__file__).parents[3]

DEPTH = 1
"""The default depth, for specs that take seconds to encode."""
DEPTHS = {
    "best_effort_broadcast": 5,
    "byzantine_generals_signed": 4,
    "causal_broadcast": 8,
    "chandy_lamport": 5,
    "consensus_vote": 12,
    "eager_reliable_broadcast": 5,
    "fifo_broadcast": 8,
    "isis": 8,
    "leader_total_order": 10,
    "perfect_failure_detector": 16,
    "perfect_links": 8,
    "sequencer_total_order": 6,
    "srikanth_toueg_broadcast": 8,
    "two_phase_commit": 12,
}
SMALL = {
    "causal_broadcast": (("Process", "2"), ("K", "1,1")),
    "chandy_lamport": (("Process", "2"), ("Token", "1"), ("SENDS", "2")),
    "consensus_vote": (("Process", "2"), ("F", "1")),
    "fifo_broadcast": (("Process", "2"), ("K", "1,1")),
    "isis": (("Message", "1"),),
    "leader_total_order": (("Process", "2"), ("K", "1,1")),
    "sequencer_total_order": (("Process", "2"), ("K", "1,1")),
}
"""Smaller parameters that encode quickly, so that the depth can be greater."""
WITHOUT_VARIANTS = {*SMALL} - {"consensus_vote"}


def prepare_small_spec(path: Path, name: str) -> PreparedSpec:
    parameters = SMALL.get(path.stem, ())
    file = load_cached_file(path, *parameters)
    spec_class = file.get_spec(name)
    return prepare_spec(
        Target(path, name), applicable_parameters(parameters, spec_class), file, spec_class
    )


def trace_lengths(result: Result, max_length: int) -> dict[str, int]:
    """Return the lengths up to `max_length` of counterexamples and witnesses, but no refinement."""
    violated = [
        (each.name, each.verdict.trace.depth)
        for each in result.properties
        if isinstance(each.verdict, Violated) and each.kind is not ClaimKind.REFINEMENT
    ]
    reached = [
        (f"cover {each.name}", each.witness.depth)
        for each in result.covers
        if each.witness is not None
    ]
    return {name: length for name, length in violated + reached if length <= max_length}


def verdict_names(result: Result) -> dict[str, str]:
    return {
        each.name: type(each.verdict).__name__
        for each in result.properties
        if each.kind is not ClaimKind.REFINEMENT
    }


CLASSES = [
    (path, name)
    for path in BOUNDED_SPECS
    if path.parent.name == "specs"
    for name in (main_spec_name(path), *variant_names(path))
    if name == main_spec_name(path) or path.stem in DEPTHS.keys() - WITHOUT_VARIANTS
]


@pytest.mark.parametrize(
    ("path", "name"), CLASSES, ids=[f"{path.stem}::{name}" for path, name in CLASSES]
)
def test_bmc_and_explicit_search_find_traces_of_equal_length(path: Path, name: str) -> None:
    spec = prepare_small_spec(path, name)
    limits = Limits(depth=DEPTHS.get(path.stem, DEPTH))
    bounded = run_bmc(spec, Options(limits, keep_going=True))
    # The gate cross-checks the search of each default model.
    engine = EngineOptions(cross_check=None if path.stem in SMALL else 0)
    explored = search_and_cross_check(spec, Options(keep_going=True), engine)
    depth = bounded.statistics.depth
    assert trace_lengths(bounded, depth) == trace_lengths(explored, depth)
    if bounded.complete:
        assert explored.complete
        assert explored.statistics.depth <= depth
        assert verdict_names(bounded) == verdict_names(explored)
        assert trace_lengths(bounded, depth) == trace_lengths(
            explored, explored.statistics.depth + 1
        )
    else:
        assert depth == limits.depth
        assert bounded.stopped in {Reason.DEPTH, Reason.CONSTRAINT}
        assert {"Holds"}.isdisjoint(verdict_names(bounded).values())


def test_bmc_is_inconclusive_on_a_refinement() -> None:
    spec = prepare_small_spec(ROOT / "specs" / "srikanth_toueg_broadcast.py", "ThreeProcesses")
    result = run_bmc(spec, Options(keep_going=True))
    (refinement,) = (each for each in result.properties if each.kind is ClaimKind.REFINEMENT)
    assert result.complete
    assert refinement.verdict == Inconclusive(Reason.NOT_ENCODABLE)
