"""Helpers for running one program on both the native and the Python engine."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from itertools import groupby
from pathlib import Path
from typing import Final

from modelcheck.compiler.pipeline import lower
from modelcheck.engines.options import EngineOptions, OptLevel
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.transition_system import successors
from modelcheck.ir.digest import module_digest
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.results.verdict import NO_SYMMETRY, Result
from modelcheck.runner import spec_loading
from modelcheck.runner.drivers.native import explore
from modelcheck.runner.drivers.python import Options
from modelcheck.runner.drivers.searched import StateReader, StoredSearch
from support.fuzzing import IS_FUZZING
from support.spec_library import lower_cached_spec

_PROJECT: Final = Path(__file__).parents[2]
_SAMPLED_STATES: Final = 60


def load_program(path: Path, name: str, **parameters: str) -> Program:
    """Load a spec as a `Program`. Files inside the project are cached."""
    if path.is_relative_to(_PROJECT):
        return spec_loading.build_program(lower_cached_spec(path, name, *parameters.items()))
    return spec_loading.build_program(lower(load_spec_file(path, parameters), name))


def native_options(
    workers: int = 1, *, is_symmetric: bool = True, opt_level: OptLevel | None = None
) -> EngineOptions:
    """Return native engine options that use the compiled-code cache, as `mc check` does."""
    return EngineOptions(uses_symmetry=is_symmetric, workers=workers, opt_level=opt_level)


def sample_opt_levels(program: Program) -> tuple[OptLevel, ...]:
    """Return the optimisation levels to test: both when fuzzing, otherwise one.

    The spec's digest selects the slower, full optimisation for one spec in three.
    """
    if IS_FUZZING:
        return OptLevel.NONE, OptLevel.FULL
    return (OptLevel.NONE if int(module_digest(program.module), 16) % 3 else OptLevel.FULL,)


def explore_native(
    program: Program,
    options: Options,
    workers: int,
    opt_levels: Sequence[OptLevel] = (OptLevel.NONE, OptLevel.FULL),
) -> Result:
    """Run the native engine without symmetry, and relabel the result as the Python engine's.

    Asserts that all the optimisation levels give the same result, and that CPython takes a sample
    of the steps: a `Result` has only counts and traces, which a wrong value seldom changes.
    """

    def check_and_pass_on(stored: StoredSearch) -> None:
        _assert_steps_are_those_of_cpython(program, stored.reader)
        if options.on_stored is not None:
            options.on_stored(stored)

    checking = replace(options, on_stored=check_and_pass_on)
    result, *others = (
        explore(program, checking, native_options(workers, is_symmetric=False, opt_level=opt_level))
        for opt_level in opt_levels
    )
    assert all(other == result for other in others)
    assert result.engine == "native"
    assert result.symmetry == NO_SYMMETRY
    return replace(result, engine="python", note=None)


def _assert_steps_are_those_of_cpython(program: Program, reader: StateReader) -> None:
    """Check that some stored states, from all depths, are successors of their parents."""
    children = range(0, reader.size, reader.size // _SAMPLED_STATES + 1)
    for parent, group in groupby(children, reader.parent):
        if parent >= 0:
            expected = {step.state for step in successors(program, reader.values(parent))}
            assert {*map(reader.values, group)} <= expected, f"after {reader.values(parent)}"
