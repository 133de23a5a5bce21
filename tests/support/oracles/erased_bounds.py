"""Compare generated specs with copies whose bounds are erased."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Final
from unittest.mock import patch

from fuzz.source.specs import GeneratedSpec

from modelcheck.engines.options import OptLevel
from modelcheck.results.slowdown import Effect
from modelcheck.results.verdict import Limits, Result, Violated
from modelcheck.runner.drivers.native import explore as explore_natively
from modelcheck.runner.drivers.python import Options, explore
from support.engines import load_program, native_options
from support.oracles.engine_comparison import MAX_STATES, compare_engines

_INT: Final = re.compile(r"Annotated\[int, Interval\(ge=[^,]*, le=[^\]]*\)\]")
_LIST: Final = re.compile(r", MaxLen\([^\]]*\)\]")
_FIELD: Final = re.compile(r"^    \w+: .*$", re.MULTILINE)


def erase_bounds(text: str) -> str:
    """Return a spec's source without the bounds of the integers and lists in its fields."""
    return _FIELD.sub(lambda line: _LIST.sub(", None]", _INT.sub("int", line[0])), text)


@contextmanager
def forced_widening(*, resumes: bool) -> Generator[None]:
    """Start with the least capacities, and always resume the search, or always restart it."""
    package = "modelcheck.engines.native"
    with (
        patch(f"{package}.capacities.widening.sample_walks"),
        patch(f"{package}.capacities.widening.add_assigned_bounds"),
        patch(f"{package}.capacities.bounded_module._SPARE_BITS", (0,)),
        patch(f"{package}.capacities.bounded_module._MIN_LENGTH", 1),
        patch("modelcheck.runner.drivers.native_search.RESTART_LIMIT", 0 if resumes else 1 << 62),
    ):
        yield


def summarise(result: Result) -> object:
    """Return what must not depend on the layout, even under symmetry reduction."""
    verdicts = [
        (
            each.name,
            each.verdict.trace.depth if isinstance(each.verdict, Violated) else each.verdict,
        )
        for each in result.properties
    ]
    covers = [each.witness and each.witness.depth for each in result.covers]
    counts = result.statistics, result.actions, result.excluded_states
    effects = {each for slowdown in result.slowdowns for each in slowdown.effects} - {
        Effect.SLOW_PATH
    }
    return counts, verdicts, covers, result.symmetry, len(result.untested), effects


def compare_erased_bounds(spec: GeneratedSpec, folder: Path, number: int) -> Counter[str]:
    """Compare the engines on the erased spec, and that with the spec if its bounds suffice.

    Raises: `AssertionError`, with the spec's source, if the results differ.
    """
    erased = replace(spec, text=erase_bounds(spec.text))
    if erased == spec:
        return Counter(["without bounds"])
    with forced_widening(resumes=number % 3 > 0):
        tally = compare_engines(erased, folder, number)
    if not tally["equal"]:
        return tally
    (folder / "bounded.py").write_text(spec.text, encoding="utf-8")
    bounded = load_program(folder / "bounded.py", spec.name)
    options = Options(Limits(states=5 * MAX_STATES), keep_going=True)
    reference = explore(bounded, options)
    if not reference.complete or any(each.name == "evaluation" for each in reference.properties):
        return tally
    native = native_options(opt_level=OptLevel.NONE)
    expected = explore_natively(bounded, options, native)
    with forced_widening(resumes=True):
        actual = explore_natively(load_program(folder / "generated.py", spec.name), options, native)
    assert summarise(actual) == summarise(expected), f"{spec.text}\n\n{actual}\n\n{expected}"
    return tally + Counter(["as with bounds"])
