"""The broadcast protocols refine their counter abstractions for four to seven processes."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.engines import load_program

from modelcheck.engines.options import EngineOptions
from modelcheck.host.cache import Cache
from modelcheck.ir.claims import ClaimKind
from modelcheck.results.verdict import Completeness, Holds, Method
from modelcheck.runner.drivers.native import explore
from modelcheck.runner.drivers.python import Options

pytestmark = pytest.mark.thorough

SPECS = Path(__file__).parents[2] / "specs"
ONLY_THE_MAPPING = Options(properties=frozenset({"counted"}))


@pytest.mark.parametrize(("n", "t"), [(4, 1), (5, 1), (6, 1), (7, 2)])
@pytest.mark.parametrize(
    ("stem", "name", "abstract"),
    [
        ("bracha_broadcast", "BrachaBroadcast", "BrachaCounters"),
        ("srikanth_toueg_broadcast", "SrikanthTouegBroadcast", "SrikanthTouegCounters"),
    ],
)
def test_a_protocol_refines_its_counter_abstraction_and_uses_all_its_actions(
    stem: str, name: str, abstract: str, n: int, t: int
) -> None:
    program = load_program(SPECS / f"{stem}.py", name, N=str(n), T=str(t), F=str(t))
    result = explore(program, ONLY_THE_MAPPING, EngineOptions(workers=1, custom_cache=Cache(None)))
    (refinement,) = result.properties
    assert (refinement.name, refinement.kind) == ("counted", ClaimKind.REFINEMENT)
    assert refinement.verdict == Holds(Completeness(Method.EXHAUSTIVE, None))
    assert result.symmetry.group_order > 1
    (matched,) = result.refinement_coverage
    assert (matched.abstract, matched.missed) == (abstract, ())
    assert dict(program.module.parameters)["N"] == n
    assert dict(program.abstract["counted"].module.parameters) == {"N": n, "T": t, "F": t}
