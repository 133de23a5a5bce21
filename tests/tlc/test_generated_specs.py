"""TLC gives the checker's verdicts and state counts on the exports of generated specs."""

from __future__ import annotations

import re
from dataclasses import replace
from pathlib import Path

import pytest
from fuzz.source.draw import RandomSource, seeded_randint
from fuzz.source.specs import random_spec
from support.fuzzing import IS_FUZZING, fuzz_spec_count
from support.oracles.tlc import NoVerdictError, needs_tlc
from support.oracles.tlc_comparison import compare_verdicts

from modelcheck.compiler.pipeline import lower
from modelcheck.engines.python.claims import check_assumptions
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Typed
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.results.verdict import Holds, Limits, Violated
from modelcheck.runner.drivers.python import Options, explore
from modelcheck.runner.spec_loading import build_program
from modelcheck.source.diagnostic import SpecError
from modelcheck.tla.module import export_module

pytestmark = pytest.mark.thorough

SEED = 27
MAX_STATES = 400
NUMBERS = range(fuzz_spec_count(0)) if IS_FUZZING else (2,)


def with_exportable_claims(module: Typed) -> Typed:
    """Return `module` without the temporal claims about steps that TLC cannot check."""
    kept = []
    for claim in module.temporal:
        try:
            export_module(replace(module, temporal=(claim,)))
        except SpecError:
            continue
        kept.append(claim)
    return replace(module, temporal=tuple(kept))


@needs_tlc
@pytest.mark.parametrize("number", NUMBERS)
def test_tlc_agrees_on_a_generated_spec(number: int, tmp_path: Path) -> None:
    spec = random_spec(
        RandomSource(seeded_randint(SEED, number), is_brief=True), with_temporal=True
    )
    path = tmp_path / "generated.py"
    path.write_text(spec.text, encoding="utf-8")
    try:
        program = build_program(lower(load_spec_file(path, {}), spec.name))
    except SpecError:
        pytest.skip("the front end rejects it")
    if not all(each.holds for each in check_assumptions(program)):
        pytest.skip("an assumption is false")
    result = explore(program, Options(Limits(states=MAX_STATES), keep_going=True))
    violated = {each.name for each in result.properties if isinstance(each.verdict, Violated)}
    if result.statistics.distinct >= MAX_STATES or "evaluation" in violated:
        pytest.skip("too many states, or an evaluation error, at which TLC stops")
    module = with_exportable_claims(program.module)
    is_constrained = bool(module.claims_of_kind(ClaimKind.CONSTRAINT))
    # Under a constraint, the checker also refutes a temporal claim by a bad prefix.
    temporal = {each.name for each in module.temporal} - (violated if is_constrained else set())
    claims = [
        each
        for each in result.properties
        if each.kind is not ClaimKind.TEMPORAL or each.name in temporal
    ]
    exported = export_module(module, with_symmetry=False)
    if re.search(r"\d{10}", exported.text):
        pytest.skip("TLC's integers have 32 bits")
    try:
        answer, differences, _ = compare_verdicts(exported, claims, tmp_path)
    except NoVerdictError as error:
        if re.search(r"The constraint of \w+ is equal to FALSE|ran out of memory", str(error)):
            pytest.skip("TLC rejects a constant constraint, or cannot expand so much fairness")
        raise
    assert answer.verdict is Holds
    assert differences == []
    if not is_constrained:  # TLC does not count excluded states
        assert (answer.distinct, answer.depth) == (
            result.statistics.distinct,
            result.statistics.depth,
        )
