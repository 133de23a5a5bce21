"""CPython, the typed IR and the normal form agree on generated specs.

A failing spec is printed as it is. With `FUZZ_SPECS` (see `support.thoroughness`) it is shrunk
first, which takes minutes.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from fuzz.runner import try_specs
from fuzz.source.specs import MadeUp
from support.ir_coverage import EVERYTHING, seen_in_module, seen_in_normal
from support.nearby_states import Reachable
from support.oracles.semantics_comparison import Comparison, DisagreementError
from support.thoroughness import IS_FULL

from modelcheck.frontend.loader.loader import load_spec_file
from modelcheck.frontend.pipeline import LoadedSpec, lower
from modelcheck.source.diagnostic import SpecError

SPECS: Final = 36
WHICH: Final = 0
"""This seed's specs cover the whole IR; few other seeds do."""
STATES_EACH: Final = 180 if IS_FULL else 24
"""The number of states explored per spec, in BFS order."""
COMPARED: Final = STATES_EACH if IS_FULL else 8
"""The size of the diverse sample of those states that is compared."""
MEAN_STATES: Final = COMPARED // 2
REFUSED: Final = 0.1
"""The largest fraction of specs that may be rejected."""
REASONS: Final = tuple(f"MC{number}" for number in range(180, 200))
"""The only acceptable rejections: the rules on aliasing, order, symmetry, ghosts and bags."""


@dataclass
class Tally:
    """Statistics over the specs compared so far."""

    states: list[int] = field(default_factory=list[int])
    refused: Counter[str] = field(default_factory=Counter[str])
    seen: set[str] = field(default_factory=set[str])


def loaded(generated: MadeUp, folder: Path) -> LoadedSpec:
    path = folder / "generated.py"
    path.write_text(generated.text, encoding="utf-8")
    return lower(load_spec_file(path, {}), generated.name)


def compare(generated: MadeUp, folder: Path, tally: Tally) -> None:
    """Compare the three semantics on a spec, and update `tally`."""
    try:
        spec = loaded(generated, folder)
    except SpecError as error:
        codes = sorted({each.code for each in error.diagnostics})
        unexpected = [each for each in error.diagnostics if each.code not in REASONS]
        assert not unexpected, f"{unexpected[0].code}: {unexpected[0].message}\n{generated.text}"
        tally.refused[codes[0]] += 1
        return
    comparison = Comparison(Reachable(spec))
    try:
        explored = comparison.explore(COMPARED, STATES_EACH)
    except DisagreementError as error:
        message = f"{generated.text}\n{error}"
        raise DisagreementError(message) from None
    tally.states.append(explored.states)
    tally.seen |= seen_in_module(spec.module) | seen_in_normal(comparison.normal)


def test_the_three_semantics_agree_on_generated_specs_that_cover_the_ir(tmp_path: Path) -> None:
    tally = Tally()

    def check_spec(generated: MadeUp) -> None:
        compare(generated, tmp_path, tally)

    try_specs(check_spec, SPECS, WHICH, shrinks=True)
    tried = len(tally.states) + tally.refused.total()
    assert tally.refused.total() <= REFUSED * tried, tally.refused
    assert sum(tally.states) >= MEAN_STATES * len(tally.states)
    assert sorted(EVERYTHING - tally.seen) == []
