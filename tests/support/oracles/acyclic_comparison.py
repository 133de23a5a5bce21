"""Compare the safety checks that decide liveness on an acyclic graph with the full search.

The oracle is the Python engine: it searches the product with a Büchi automaton, without symmetry.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from random import Random
from typing import Final
from unittest.mock import patch

from fuzz.symmetric_liveness import terminating_spec

from modelcheck.engines.options import Engine, EngineOptions, Options, OptLevel
from modelcheck.ir.claims import ClaimKind
from modelcheck.liveness.acyclic.verdicts import decide
from modelcheck.liveness.checker import unchecked_liveness_result
from modelcheck.liveness.native.compilation import LivenessCode
from modelcheck.liveness.result import LivenessResult
from modelcheck.results.verdict import (
    Holds,
    Inconclusive,
    Reason,
    Result,
    Verdict,
    Violated,
)
from modelcheck.runner.drivers import native, native_search
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import PreparedSpec, prepare_single_spec

_CLAIMS: Final = 6
_IMPLICATIONS: Final = 4
"""The number of further claims, which have a temporal premise."""
_OPTIONS: Final = Options(keep_going=True, picks_best_traces=False)
_PYTHON: Final = EngineOptions(Engine.PYTHON, cross_check=0)
_NATIVE: Final = EngineOptions(Engine.NATIVE, workers=1, cross_check=0, opt_level=OptLevel.NONE)

_FEATURES: Final = {
    "a symmetric sort": "(Symmetric,",
    "a `@fair` set": "@fair(",
    "strong fairness": '"strong"',
    "a constraint": "@constraint",
    "a monotonic sort": "round: Round",
}


def generated_source(seed: int) -> str:
    """Return the spec with this number."""
    random = Random(seed)  # noqa: S311  # to be repeatable, not secret
    return terminating_spec(random, _CLAIMS, _IMPLICATIONS)


def compare_generated(seed: int, folder: Path, *, is_end_to_end: bool = False) -> Counter[str]:
    """Assert that what the rules say of a generated spec is right, and return a tally.

    With `is_end_to_end`, the claims that they decide are also checked as a user would select them,
    and the whole spec is checked with a store.
    """
    text, path = generated_source(seed), folder / f"generated_{seed}.py"
    path.write_text(text)
    spec = prepare_single_spec(str(path), ())
    results = {"": _explore_by_rules_alone(spec)}
    proved = frozenset(_verdicts(results[""], _is_proof))
    if is_end_to_end and proved:
        results[" end to end"] = search_and_cross_check(
            spec, replace(_OPTIONS, properties=proved), _NATIVE
        )
        assert results[" end to end"].is_liveness_reduced
    if is_end_to_end:
        store = folder / f"store_{seed}"
        results[" with a store"] = search_and_cross_check(
            spec, _OPTIONS, replace(_NATIVE, store=store)
        )
    tally = Counter(specs=1, claims=_CLAIMS + _IMPLICATIONS)
    names = frozenset(name for each in results.values() for name in _verdicts(each, _is_decided))
    if names:
        expected = search_and_cross_check(spec, replace(_OPTIONS, properties=names), _PYTHON)
        for mode, actual in results.items():
            tally.update(f"claims {outcome}{mode}" for outcome in _compare(actual, expected))
    if proved:
        features = (name for name, marker in _FEATURES.items() if marker in text)
        tally.update(["specs with a proof", *(f"specs with a proof and {x}" for x in features)])
    return tally


def _is_proof(verdict: Verdict) -> bool:
    return isinstance(verdict, Holds) or verdict == Inconclusive(Reason.CONSTRAINT)


def _is_decided(verdict: Verdict) -> bool:
    return _is_proof(verdict) or isinstance(verdict, Violated)


def _verdicts(result: Result, is_wanted: Callable[[Verdict], bool]) -> dict[str, Verdict]:
    temporal = (each for each in result.properties if each.kind is ClaimKind.TEMPORAL)
    return {each.name: each.verdict for each in temporal if is_wanted(each.verdict)}


def _compare(actual: Result, expected: Result) -> Iterator[str]:
    """Assert equal verdicts, fairness and vacuity notes; yield the outcome of each claim."""
    verdicts = _verdicts(expected, lambda _: True)
    for name, verdict in _verdicts(actual, _is_decided).items():
        if isinstance(verdict, Violated):
            assert isinstance(verdicts[name], Violated), f"{name} is not violated"
            yield "refuted by a stuck state"
        else:
            assert not isinstance(verdicts[name], Violated), f"{name} is violated"
            assert verdict == verdicts[name], f"{name}: {verdict} is not {verdicts[name]}"
            for prefix in (name, "moves"):  # the latter are the `@fair` sets
                assert _notes(actual, prefix) == _notes(expected, prefix), f"notes on {prefix}"
            yield "proved by the rules"
            if int(name.removeprefix("claim")) >= _CLAIMS:
                yield "with a premise proved by the rules"


def _notes(result: Result, prefix: str) -> list[object]:
    return [note for note in result.untested if note.name.startswith(prefix)]


def _explore_by_rules_alone(spec: PreparedSpec) -> Result:
    """Return only the temporal verdicts that need no lasso search.

    The engine uses the rules if they decide every selected claim.  Selecting those that they can
    decide after the search tests each claim, with one compilation.
    """
    reduce_liveness = native._NativeCheck._reduce_liveness  # noqa: SLF001  # see above

    def by_rules(check, safety, stopped):
        if (monitor := safety.monitor) is None:
            names = check.options.properties
            unchecked = unchecked_liveness_result(check.module, names, Reason.UNTRACKED)
            return replace(unchecked, cutoff=None)
        candidates = decide(check.program, monitor.claims, monitor.facts, stopped).properties
        options = replace(check.options, properties=frozenset(each.name for each in candidates))
        proved = candidates and reduce_liveness(replace(check, options=options), safety, stopped)
        refuted = native_search._check_stuck_states(  # noqa: SLF001  # only long searches call it
            safety, monitor, safety.result.counts, check.options, check.deadline
        )
        proved = proved or LivenessResult(())
        assert {x.name for x in proved.properties}.isdisjoint(x.name for x in refuted.properties)
        return replace(proved, properties=proved.properties + refuted.properties)

    with (
        patch.object(native._NativeCheck, "_reduce_liveness", by_rules),  # noqa: SLF001  # as above
        patch.object(LivenessCode, "generate", return_value=iter(())),  # for the lasso search
    ):
        return search_and_cross_check(spec, _OPTIONS, _NATIVE)
