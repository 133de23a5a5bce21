"""Memoising steps by entries changes no transition of a written or a generated spec."""

from __future__ import annotations

from pathlib import Path
from random import Random
from typing import Final

import pytest
from fuzz.entry_specs import random_entry_spec
from fuzz.source.draw import RandomSource, seeded_randint
from fuzz.source.plain.specs import random_plain_spec
from support.fuzzing import IS_FUZZING, fuzz_spec_count
from support.oracles.view_comparison import compare_views
from support.python_tier import declared_program

from modelcheck.compiler.python_tier.declare import declare
from modelcheck.loader.spec_file import LoadedFile, load_spec_file
from modelcheck.runner.spec_loading import build_program
from modelcheck.source.diagnostic import SpecError

pytestmark = pytest.mark.thorough_except(
    "test_generated_operations_on_entries_have_the_same_transitions_without_views[2]"
)

STATES: Final = 3000 if IS_FUZZING else 80
ROOT: Final = Path(__file__).parents[3]
FIRST_TRY: Final = ROOT / "tests" / "catalogue" / "specs" / "first_try"
UNCOMPILED: Final = (
    *("python/help_refused", "python/mutable_arguments", "rough/jobs", "rough/swim"),
    *("readme_only/distance_vector", "readme_only/mesi_cache", "readme_only/tcp_handshake"),
)
WRITTEN: Final = [
    *(FIRST_TRY / f"{name}.py" for name in (*UNCOMPILED, "rough/ricart", "rough/three_pc")),
    *sorted(FIRST_TRY.glob("*.py")),
    ROOT / "specs" / "isis.py",
]
"""The last has components."""


def compare(file: LoadedFile) -> int:
    return compare_views(build_program(declare(file, file.main_spec().name)), STATES)


@pytest.mark.parametrize("path", WRITTEN, ids=lambda path: path.stem)
def test_a_written_spec_has_the_same_transitions_without_views(path: Path) -> None:
    assert compare(load_spec_file(path, {})) > 1


@pytest.mark.parametrize("seed", range(fuzz_spec_count(2)))
def test_generated_plain_python_has_the_same_transitions_without_views(seed: int) -> None:
    generated = random_plain_spec(RandomSource(seeded_randint(1, seed)))
    assert compare(load_spec_file(Path("generated.py"), {}, text=generated.text)) > 0


@pytest.mark.parametrize("seed", range(fuzz_spec_count(10)))
def test_generated_operations_on_entries_have_the_same_transitions_without_views(seed: int) -> None:
    text = random_entry_spec(Random(seed))  # noqa: S311  # a fixed seed
    print(text)  # noqa: T201  # shown if the test fails
    try:
        compare_views(declared_program(text), STATES)
    except SpecError as error:  # A cache that is wrong in a sampled state looks nondeterministic.
        assert error.diagnostics[0].code != "MC404"  # noqa: PT017  # most specs raise nothing
