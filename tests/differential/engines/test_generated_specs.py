"""On made-up specs, class, typed IR and normal form agree in every state seen.

A spec that fails is shown as it is; with `FUZZ_SPECS` (see `depth`) it is made smaller first,
which takes minutes.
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
"""These specs use all of the IR, few of others do."""
STATES_EACH: Final = 180 if IS_FULL else 24
"""How many states of a spec, those nearest to its start, are known at the most."""
COMPARED: Final = STATES_EACH if IS_FULL else 8
"""And how many of them are looked at, those that differ most."""
MEAN_STATES: Final = COMPARED // 2
REFUSED: Final = 0.1
"""Which part of the specs may be refused."""
REASONS: Final = tuple(f"MC{number}" for number in range(180, 200))
"""What the rules on aliasing, order, symmetry, ghosts and bags may refuse; nothing else may be."""


@dataclass
class Tally:
    """What the specs of a run have shown so far."""

    states: list[int] = field(default_factory=list[int])
    refused: Counter[str] = field(default_factory=Counter[str])
    seen: set[str] = field(default_factory=set[str])


def loaded(made: MadeUp, folder: Path) -> LoadedSpec:
    path = folder / "made_up.py"
    path.write_text(made.text, encoding="utf-8")
    return lower(load_spec_file(path, {}), made.name)


def compare(made: MadeUp, folder: Path, tally: Tally) -> None:
    """Explore a spec in its three meanings, and note what it has shown."""
    try:
        spec = loaded(made, folder)
    except SpecError as error:
        codes = sorted({each.code for each in error.diagnostics})
        strange = [each for each in error.diagnostics if each.code not in REASONS]
        assert not strange, f"{strange[0].code}: {strange[0].message}\n{made.text}"
        tally.refused[codes[0]] += 1
        return
    comparison = Comparison(Reachable(spec))
    try:
        explored = comparison.explore(COMPARED, STATES_EACH)
    except DisagreementError as error:
        message = f"{made.text}\n{error}"
        raise DisagreementError(message) from None
    tally.states.append(explored.states)
    tally.seen |= seen_in_module(spec.module) | seen_in_normal(comparison.normal)


def test_made_up_specs_agree_and_use_all_of_the_ir(tmp_path: Path) -> None:
    tally = Tally()

    def look(made: MadeUp) -> None:
        compare(made, tmp_path, tally)

    try_specs(look, SPECS, WHICH, shrinks=True)
    tried = len(tally.states) + tally.refused.total()
    assert tally.refused.total() <= REFUSED * tried, tally.refused
    assert sum(tally.states) >= MEAN_STATES * len(tally.states)
    assert sorted(EVERYTHING - tally.seen) == []
