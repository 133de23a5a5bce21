"""Each stage of the action fuzzer agrees with CPython, on fixed seeds: see `fuzz/batch/`."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

import pytest
from fuzz.batch import compilation
from fuzz.batch.batches import generate_batch
from fuzz.batch.campaign import Job, Tally, check_batch, plan, run_job
from fuzz.batch.grammars import GRAMMARS
from fuzz.batch.shrinking import shrink
from fuzz.batch.stage import Agreement, Disagreement, Skip, Stage
from fuzz.batch.stages import STAGES
from support.oracles.tlc import needs_tlc

pytestmark = pytest.mark.thorough_except(
    "test_a_few_actions_agree_with_cpython",
    "test_a_refused_or_crashing_case_does_not_hide_the_others",
)

SEED: Final = 2
WRONG: Final = """\
@action
def case0(self) -> None:
    x = self.b
    if self.on:
        self.b = 0
        self.a = min(x, 2) + 1
"""


def run(stages: Sequence[str], grammars: Sequence[str], cases: int) -> Tally:
    """Assert that there is no disagreement, and return the tally."""
    tally = Tally()
    jobs = plan(SEED, cases, grammars, dict.fromkeys(stages, 1))
    findings = [finding for job in jobs for finding in run_job(job, tally)]
    assert not findings, "\n".join(map(str, findings))
    return tally


def test_a_few_actions_agree_with_cpython() -> None:
    assert run(["normal"], ["dense"], 20).compared_in("normal") >= 18


def test_the_normal_form_agrees_with_cpython_in_every_grammar() -> None:
    tally = run(["normal"], list(GRAMMARS), 480)
    assert tally.compared_in("normal") >= 360
    assert [name for name in GRAMMARS if tally.compared["normal", name] < 10] == []


def test_both_encodings_and_native_code_agree_with_cpython() -> None:
    tally = run(["one-size", "every-size", "native"], ["dense", "varied"], 120)
    assert tally.compared_in("one-size") >= 100
    assert tally.compared_in("every-size") >= 60
    assert tally.compared_in("native") >= 100


@pytest.mark.parametrize(
    ("grammar", "stage"), [("loops", "alone"), ("loops", "native"), ("narrowing", "one-size")]
)
def test_a_grammar_agrees_with_cpython_in_the_stage_that_it_aims_at(grammar, stage) -> None:
    assert run([stage], [grammar], 30).compared_in(stage) >= 15


@needs_tlc
def test_the_export_agrees_with_cpython() -> None:
    assert run(["export"], ["dense", "varied"], 80).compared_in("export") >= 60


# --- The fuzzer itself.


def batch_of(*texts: str):
    cases = {f"case{n}": text.replace("case0", f"case{n}") for n, text in enumerate(texts)}
    return replace(generate_batch(GRAMMARS["dense"], "", 0), cases=cases)


@pytest.fixture
def compiles_min_as_max(monkeypatch: pytest.MonkeyPatch) -> None:
    real = compilation.compile_text
    monkeypatch.setattr(compilation, "compile_text", lambda x: real(x.replace("min(x", "max(x")))


@pytest.mark.usefixtures("compiles_min_as_max")
@pytest.mark.parametrize("stage", STAGES)
def test_each_stage_finds_a_wrong_action_and_a_wrong_claim(stage: str) -> None:
    claim = (
        "@step_invariant\ndef case0(self) -> bool:\n    x = old(self).a\n    return min(x, 2) < 2"
    )
    batch = batch_of(WRONG, claim, WRONG.replace("min", "max"))
    results = [result for where, _, result in check_batch(batch, [stage]) if where == stage]
    if results[0] == Skip("TLC is not installed"):
        pytest.skip("no TLC")
    assert [type(result) for result in results] == [Disagreement, Disagreement, Agreement]


def test_a_case_that_z3_does_not_decide_is_skipped(monkeypatch: pytest.MonkeyPatch) -> None:
    batch = batch_of("@action\ndef case0(self) -> None:\n    self.a = oneof(range(2))")

    def results():
        return [result for at, _, result in check_batch(batch, ["one-size"]) if at == "one-size"]

    assert results() == [Agreement()]
    monkeypatch.setattr("fuzz.batch.stages.one_size._Z3_RLIMIT", 1)
    assert results() == [Skip("z3 gave up")]


@pytest.mark.usefixtures("compiles_min_as_max")
def test_shrinking_keeps_only_what_the_disagreement_needs() -> None:
    (finding,) = run_job(Job(0, "dense", batch_of(WRONG), ["normal"]), Tally())
    (text,) = shrink(finding).batch.cases.values()
    assert text.splitlines()[2:] == ["    x = self.b", "    self.a = min(x, 2)"]


@pytest.mark.parametrize(("fills", "sampled"), [("pass", [1]), ("self.votes[k] = 0", [0, 1])])
def test_only_a_dict_that_no_case_fills_is_sampled_in_ascending_order(fills, sampled) -> None:
    batch = generate_batch(GRAMMARS["comprehensions"], "", 0)
    case = f"@action\ndef case0(self, k: Key) -> None:\n    self.out = len(self.votes)\n    {fills}"
    states = tuple({**batch.states[0], "votes": x} for x in ("{3: 0, 0: 3}", "{0: 3, 3: 0}"))
    compiled, _ = compilation.compile_batch(replace(batch, cases={"case0": case}, states=states))
    assert [sample.number for sample in compiled.samples["case0"]] == sampled


def test_a_refused_or_crashing_case_does_not_hide_the_others(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def check(compiled):
        assert "case2" not in compiled.samples
        return [(name, Agreement()) for name in compiled.samples]

    monkeypatch.setitem(STAGES, "crashing", Stage(check, share=1))
    batch = batch_of(WRONG, WRONG.replace("self.b = 0", "self.b = None"), WRONG)
    results = {name: type(result) for _, name, result in check_batch(batch, ["crashing"])}
    assert results == {"case0": Agreement, "case1": Skip, "case2": Disagreement}
