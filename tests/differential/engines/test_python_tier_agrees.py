"""Compilable specs, forced onto the Python tier, give the results of their lowered form."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Final

import pytest
from fuzz.protocols import random_protocol
from fuzz.source.draw import RandomSource, seeded_randint
from fuzz.source.specs import random_spec
from support.engines import explore_native
from support.fuzzing import IS_FUZZING, fuzz_spec_count
from support.spec_library import (
    SPECS,
    load_cached_file,
    load_cached_file_for,
    lower_cached_spec,
    spec_names,
)

from modelcheck.compiler.pipeline import LoadedSpec, lower
from modelcheck.compiler.python_tier.declare import declare
from modelcheck.engines.options import Options, OptLevel
from modelcheck.loader.spec_file import LoadedFile, load_spec_file
from modelcheck.results.verdict import Limits, Result, Violated
from modelcheck.runner.drivers.python import explore
from modelcheck.runner.spec_loading import build_program
from modelcheck.source.diagnostic import SpecError

pytestmark = pytest.mark.thorough_except("test_generated_specs_agree[0]")

OPTIONS: Final = Options(Limits(states=1000 if IS_FUZZING else 60), keep_going=True)
COMPILED_ONLY: Final = ("tendermint",)
"""The Python tier rejects monotonic sorts."""


def verdicts(result: Result) -> dict[str, object]:
    """Return the length of each counterexample and witness, or else the kind of verdict."""
    outcomes: dict[str, object] = {
        each.name: each.verdict.trace.depth
        if isinstance(each.verdict, Violated)
        else type(each.verdict)
        for each in result.properties
    }
    return outcomes | {each.name: each.witness and each.witness.depth for each in result.covers}


def without_dict_order(spec: LoadedSpec) -> LoadedSpec:
    description = spec.description
    if description is None:  # a compiled target of a refinement
        return spec
    observations = replace(description.observations, order_masks={}, is_reflective=False)
    return replace(
        spec,
        description=replace(description, observations=observations, engine_cache={}),
        abstract={name: without_dict_order(target) for name, target in spec.abstract.items()},
    )


def assert_tiers_agree(file: LoadedFile, lowered: LoadedSpec, *, is_native: bool = False) -> None:
    declared, program = declare(file, lowered.module.name), build_program(lowered)
    options = replace(OPTIONS, limits=Limits()) if is_native else OPTIONS
    expected = (
        explore_native(program, options, 1, [OptLevel.NONE])
        if is_native
        else explore(program, options)
    )
    actual = explore(build_program(declared), options)
    if actual.statistics != expected.statistics:
        # The compiler has shown that no dict order matters, which this tier's analysis may miss.
        actual = explore(build_program(without_dict_order(declared)), options)
    for part in ("fields", "actions", "claims", "temporal", "fair", "refinements"):
        names = ([each.name for each in getattr(e.module, part)] for e in (declared, lowered))
        assert next(names) == next(names)
    assert [e.over_steps for e in declared.module.claims] == [
        e.over_steps for e in lowered.module.claims
    ]
    assert declared.module.parameters == lowered.module.parameters
    assert actual.assumptions == expected.assumptions
    assert verdicts(actual) == verdicts(expected)
    assert actual.statistics == expected.statistics
    assert actual.actions == expected.actions


@pytest.mark.parametrize(
    "path",
    [each for each in SPECS if each.stem not in COMPILED_ONLY],
    ids=lambda each: each.stem,
)
def test_the_library_agrees(path: Path) -> None:
    for name in spec_names(path):
        assert_tiers_agree(load_cached_file_for(path, name), lower_cached_spec(path, name))


def test_an_exhaustive_search_agrees_with_the_native_engine() -> None:
    (path,) = [each for each in SPECS if each.stem == "two_phase_commit"]
    lowered = lower_cached_spec(path, spec_names(path)[0])
    assert_tiers_agree(load_cached_file(path), lowered, is_native=True)


@pytest.mark.parametrize("seed", range(fuzz_spec_count(4)))
def test_generated_specs_agree(seed: int, tmp_path: Path) -> None:
    rng = RandomSource(seeded_randint(0, seed))
    generated = random_protocol(rng) if seed % 3 == 0 else random_spec(rng, with_temporal=True)
    path = tmp_path / "generated.py"
    path.write_text(generated.text, encoding="utf-8")
    file = load_spec_file(path, {})
    try:
        lowered = lower(file, generated.name)
    except SpecError:
        return
    assert_tiers_agree(file, lowered)
