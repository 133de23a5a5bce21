"""Compare the engines on a spec with processes to a replay of its real generators."""

from __future__ import annotations

from collections import Counter
from pathlib import Path
from typing import Final

from fuzz.processes import ProcessProgram

from modelcheck.compiler.python_tier.declare import declare
from modelcheck.compiler.tiers import select_tier
from modelcheck.engines.options import Options, OptLevel
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.results.verdict import Holds, Limits, Result, Violated
from modelcheck.runner.drivers import native, python
from modelcheck.runner.spec_loading import build_program
from support.engines import native_options
from support.oracles.generator_replay import Answer, TooLargeError, search

MAX_STATES: Final = 200
_OPTIONS: Final = Options(Limits(states=10 * MAX_STATES), keep_going=True)


def answer_of(result: Result) -> Answer:
    """Return the answer of an exhaustive search, asserting that the other claims hold."""
    verdicts = {each.name: each.verdict for each in result.properties}
    depths = {name: x.trace.depth for name, x in verdicts.items() if isinstance(x, Violated)}
    assert result.complete, result.stopped
    if "evaluation" not in depths:
        assert all(isinstance(each, Holds | Violated) for each in verdicts.values()), verdicts
    return Answer(result.statistics.distinct, depths)


def compare_with_generators(
    program: ProcessProgram, *, on_python_tier: bool, natively: bool
) -> Counter[str]:
    """Assert that each class of `program` has the oracle's answer, and return a tally.

    The Python engine always runs, on the tier that `mc check` would select.
    Raises: `SpecError` if the program is rejected.
    """
    try:
        answers = {name: search(program.text, name, MAX_STATES) for name in program.names}
    except TooLargeError:
        return Counter({"too large": 1})
    tally = Counter({"programs agree": 1})
    file = load_spec_file(Path("generated.py"), {}, text=program.text)
    for name, expected in answers.items():
        loaded = select_tier(file, name)
        compiled = build_program(loaded)
        results = {"on the Python engine": python.explore(compiled, _OPTIONS)}
        if on_python_tier:
            declared = build_program(declare(file, name))
            results["on the Python tier"] = python.explore(declared, _OPTIONS)
        if natively and not loaded.reasons:
            options = native_options(is_symmetric=False, opt_level=OptLevel.NONE)
            results["natively"] = native.explore(compiled, _OPTIONS, options)
            if "(Symmetric" in program.text and "@process(Node" in program.text:
                options = native_options(opt_level=OptLevel.NONE)
                reduced = answer_of(native.explore(compiled, _OPTIONS, options))
                assert reduced.depths == expected.depths, f"{name} with symmetry: {reduced}"
                tally["classes with symmetry"] += 1
        for engine, result in results.items():
            assert answer_of(result) == expected, f"{name} {engine}: {answer_of(result)} {expected}"
            tally[f"classes {engine}"] += 1
        limit = next((each.code for each in loaded.reasons), None)
        tally[f"classes not compiled ({limit})" if limit else "classes compiled"] += 1
        tally["states"] += expected.distinct
    return tally
