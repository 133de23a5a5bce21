"""A temporal claim that is proved for every size holds in a search with one to three nodes.

The rule is asked directly, since `mc prove` would refute most false claims by a search first.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable
from pathlib import Path
from typing import Final

import pytest
from fuzz.staged_protocols import CLAIMS, staged_protocol
from support.fuzzing import fuzz_spec_count

from modelcheck.engines.options import Engine, EngineOptions, Options
from modelcheck.limits import Deadline
from modelcheck.proofs.every_size.liveness import termination
from modelcheck.proofs.every_size.liveness.enabledness import ActionEncoder
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.preparation.parameterized_encoding import EncodingChoices
from modelcheck.results.verdict import Holds, Violated
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import prepare_single_spec

QUICK_SPECS: Final = 5


def proved_claims(path: Path) -> set[str]:
    spec = prepare_single_spec(str(path), ())
    prover = ParameterizedProver(
        spec,
        ("Node",),
        Deadline(None),
        is_trial=True,
        selected=CLAIMS,
        choices=EncodingChoices(exemptions=()),
    )
    return {*CLAIMS} & prover.proved_names()


def violated_claims(path: Path, size: int, names: set[str]) -> set[str]:
    if not names:
        return set()
    spec = prepare_single_spec(str(path), (("Node", str(size)),))
    options = Options(properties=frozenset(names), keep_going=True, picks_best_traces=False)
    result = search_and_cross_check(spec, options, EngineOptions(Engine.PYTHON, cross_check=0))
    verdicts = {claim.name: claim.verdict for claim in result.properties}
    assert all(isinstance(verdicts[name], Holds | Violated) for name in names), verdicts
    return names.intersection(result.violated)


def compare(seeds: Iterable[int], folder: Path) -> Counter[str]:
    """Assert that no proved claim is violated, and count the claims of each kind."""
    tally = Counter[str]()
    for seed in seeds:
        text, path = staged_protocol(seed), folder / f"protocol_{seed}.py"
        path.write_text(text)
        proved, violated = proved_claims(path), set[str]()
        for size in (1, 2, 3):
            violated |= violated_claims(path, size, {*CLAIMS} - violated)
        assert not proved & violated, f"false proof with seed {seed}:\n{text}"
        # A claim that fails without fairness is neither vacuous nor trivial.
        unfair = folder / f"unfair_{seed}.py"
        unfair.write_text(re.sub(r'\(fair="\w+"\)', "", text))
        need_fairness = violated_claims(unfair, 2, proved)
        tally.update(proved=len(proved), violated=len(violated), need_fairness=len(need_fairness))
    return tally


def test_the_proved_claims_of_a_few_protocols_hold(tmp_path: Path) -> None:
    tally = compare(range(QUICK_SPECS), tmp_path)
    assert tally["need_fairness"] > 0
    assert tally["violated"] > 0


@pytest.mark.thorough
def test_a_hundred_proved_claims_that_need_fairness_hold(tmp_path: Path) -> None:
    tally = compare(range(QUICK_SPECS, max(90, fuzz_spec_count(0))), tmp_path)
    assert tally["need_fairness"] >= 100, tally
    assert tally["violated"] >= 100, tally


@pytest.mark.parametrize(
    ("owner", "safeguard", "seed"),
    [(termination, "ranking_queries", 8), (ActionEncoder, "_obstacle", 16)],
)
def test_the_comparison_notices_a_removed_safeguard(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, owner: object, safeguard: str, seed: int
) -> None:
    monkeypatch.setattr(owner, safeguard, lambda *_: ())
    with pytest.raises(AssertionError, match="false proof"):
        compare([seed], tmp_path)
