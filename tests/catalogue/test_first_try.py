"""Specs written as a Python programmer would, without the manual, get the right answers.

`expected.json` comes from an independent search, without symmetry reduction.
"""

from __future__ import annotations

import json
import sys
from pathlib import Path
from typing import Final

import pytest
from support.engines import explore_native

from modelcheck.compiler.pipeline import LoadedSpec, lower
from modelcheck.compiler.tiers import select_tier
from modelcheck.engines.options import OptLevel
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.results.verdict import Limits, Result, Violated
from modelcheck.runner.drivers.python import Options, explore
from modelcheck.runner.spec_loading import build_program
from modelcheck.source.diagnostic import SpecError

pytestmark = pytest.mark.thorough

FOLDER: Final = Path(__file__).parent / "specs" / "first_try"
EXPECTED: Final = json.loads((FOLDER / "expected.json").read_text(encoding="utf-8"))

FIRST_VIOLATIONS: Final = {
    "python/bound_overflow": {"evaluation": 4},
    "python/errors_in_rounds": {},
    "python/for_all_counter": {"deadlock": 3},
    "python/help_refused": {},
    "python/mutable_arguments": {"deadlock": 3},
    "python/plain_python": {},
    "python/plain_python_refused": {},
    "python/record_parameter": {},
    "rough/cache": {"not_stale": 4},
    "rough/jobs": {"at_most_once": 6},
    "rough/rate_limiter": {"within_limit": 6},
    "rough/saga": {},
}
"""The lengths of the shortest violations, worked out by hand."""

NOT_COMPILED: Final = {"python/help_refused", "python/mutable_arguments", "rough/jobs"}


def load(path: Path) -> LoadedSpec:
    file = load_spec_file(path, {})
    return select_tier(file, file.main_spec().name)


def violations(result: Result) -> dict[str, int]:
    verdicts = ((each.name, each.verdict) for each in result.properties)
    return {name: each.trace.depth for name, each in verdicts if isinstance(each, Violated)}


@pytest.mark.parametrize("name", EXPECTED)
def test_a_first_try_is_compiled_and_agrees_with_an_independent_search(name: str) -> None:
    file = load_spec_file(FOLDER / f"{name}.py", {})
    program = build_program(lower(file, file.main_spec().name))
    result = explore_native(program, Options(keep_going=True), 1, (OptLevel.NONE,))
    assert {"distinct": result.statistics.distinct, "violated": violations(result)} == EXPECTED[
        name
    ]


@pytest.mark.parametrize("name", FIRST_VIOLATIONS)
def test_ordinary_python_gets_its_verdict(name: str) -> None:
    spec = load(FOLDER / f"{name}.py")
    assert name in NOT_COMPILED or not spec.reasons
    assert violations(explore(build_program(spec), Options())) == FIRST_VIOLATIONS[name]


def test_a_range_in_a_local_of_init_is_compiled() -> None:
    program = build_program(load(FOLDER / "python" / "range_in_init.py"))
    assert explore_native(program, Options(), 1, (OptLevel.NONE,)).statistics.distinct == 2**10


@pytest.mark.parametrize("name", ["ricart", "swim", "three_pc"])
def test_a_rough_spec_is_accepted(name: str) -> None:
    result = explore(
        build_program(load(FOLDER / "rough" / f"{name}.py")), Options(limits=Limits(depth=2))
    )
    assert result.statistics.distinct > 1


@pytest.mark.parametrize(
    ("name", "code"),
    [
        ("rough/bounded_queue", "MC297"),
        ("python/advice_refused", "MC148"),
        # From 3.14 on, annotations are lazy, so importing the file succeeds.
        ("python/advice_without_import", "MC208" if sys.version_info >= (3, 14) else "MC110"),
    ],
)
def test_a_real_mistake_is_the_only_error(name: str, code: str) -> None:
    with pytest.raises(SpecError) as caught:
        load(FOLDER / f"{name}.py")
    assert [each.code for each in caught.value.diagnostics] == [code]


@pytest.mark.parametrize("name", ["causal", "peterson"])
def test_the_help_for_a_parameter_without_a_domain_compiles(name: str, tmp_path: Path) -> None:
    path = FOLDER / "rough" / f"{name}.py"
    with pytest.raises(SpecError) as caught:
        load(path)
    (error,) = caught.value.diagnostics
    lines = path.read_text(encoding="utf-8").split("\n")
    lines.insert(error.span.line, " " * 8 + error.help.split("`")[1])
    fixed = tmp_path / path.name
    fixed.write_text("\n".join(lines), encoding="utf-8")
    assert not load(fixed).reasons
