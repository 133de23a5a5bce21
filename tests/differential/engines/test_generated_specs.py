"""CPython, the typed IR and the normal form agree on generated specs.

These specs have every kind of IR node and claim, which a few states suffice to exercise.  Faults
that need a coincidence in one body are left to `test_generated_actions.py`, which is much faster.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

import pytest
from fuzz.runner import run_on_generated_specs
from fuzz.source.specs import GeneratedSpec
from support.fuzzing import IS_FUZZING
from support.ir_coverage import ALL_FEATURES, module_features, normal_form_features
from support.nearby_states import LazyStateSpace
from support.oracles.semantics_comparison import DisagreementError, SemanticsComparison

from modelcheck.compiler.pipeline import LoadedSpec, lower
from modelcheck.loader.errors.typing import ImpossibleClassTest
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.source.diagnostic import Diagnostic, SpecError

pytestmark = pytest.mark.thorough_except(
    "test_the_three_semantics_agree_on_generated_specs_that_cover_the_ir"
)

SPECS: Final = 36
SEED: Final = 0
"""This seed's specs cover the whole IR; few other seeds do."""
SLOW: Final = (4, 5, 6, 7, 9, 12, 13, 15, 16, 21, 22, 25, 26, 30, 31, 32, 33, 34)
"""The others cover the IR too, in a quarter of the time."""
POOL_SIZE: Final = 16
"""The number of states explored per spec, in BFS order."""
SAMPLE_SIZE: Final = 4
"""The size of the diverse sample of those states that is compared."""
MEAN_STATES: Final = SAMPLE_SIZE // 2
MAX_REJECTED: Final = 0.1
"""The largest fraction of specs that may be rejected."""
ACCEPTABLE_CODES: Final = tuple(f"MC{number}" for number in range(180, 200))
"""The acceptable rejections: the rules on aliasing, order, symmetry, ghosts and bags."""


@dataclass
class Tally:
    """Statistics over the specs compared so far."""

    states: list[int] = field(default_factory=list[int])
    refused: Counter[str] = field(default_factory=Counter[str])
    seen: set[str] = field(default_factory=set[str])


def load_generated(generated: GeneratedSpec, folder: Path) -> LoadedSpec:
    path = folder / "generated.py"
    path.write_text(generated.text, encoding="utf-8")
    # As `mc` does, ignore the `str` of a local that gets a growing string. No fixed spec has one.
    return lower(load_spec_file(path, {}), generated.name, may_ignore_annotations=IS_FUZZING)


def is_acceptable(rejection: Diagnostic) -> bool:
    # The generator does not know that the path in `max(path, default=...)` has a choice.
    has_choice = "with the choice assigned to a local" in repr(rejection)
    # Nor does it know what an earlier operand of `or` has shown about a value's class.
    is_unforeseen = has_choice or isinstance(rejection, ImpossibleClassTest)
    return rejection.code in ACCEPTABLE_CODES or (IS_FUZZING and is_unforeseen)


def compare_semantics(generated: GeneratedSpec, folder: Path, tally: Tally) -> None:
    """Compare the three semantics on a spec, and update `tally`."""
    try:
        spec = load_generated(generated, folder)
    except SpecError as error:
        codes = sorted({each.code for each in error.diagnostics})
        unexpected = [each for each in error.diagnostics if not is_acceptable(each)]
        assert not unexpected, f"{unexpected[0].code}: {unexpected[0].message}\n{generated.text}"
        tally.refused[codes[0]] += 1
        return
    comparison = SemanticsComparison(LazyStateSpace(spec))
    try:
        explored = comparison.compare_states(SAMPLE_SIZE, POOL_SIZE)
    except DisagreementError as error:
        message = f"{generated.text}\n{error}"
        raise DisagreementError(message) from None
    tally.states.append(explored.states)
    tally.seen |= module_features(spec.module) | normal_form_features(comparison.normal)


def test_the_three_semantics_agree_on_generated_specs_that_cover_the_ir(tmp_path: Path) -> None:
    tally = Tally()

    def check_spec(generated: GeneratedSpec) -> None:
        compare_semantics(generated, tmp_path, tally)

    run_on_generated_specs(check_spec, SPECS, SEED, slow=SLOW)
    tried = len(tally.states) + tally.refused.total()
    assert tally.refused.total() <= MAX_REJECTED * tried, tally.refused
    assert sum(tally.states) >= MEAN_STATES * len(tally.states)
    assert IS_FUZZING or sorted(ALL_FEATURES - tally.seen) == []
