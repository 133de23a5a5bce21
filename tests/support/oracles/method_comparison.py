"""Cross-check explicit search, bounded model checking and k-induction on one spec.

Depth and state count are bounded, and z3 has a resource limit instead of a timeout, so results are
the same on every machine.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Generator, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Final

from fuzz.source.specs import GeneratedSpec

from modelcheck.commands.check.command import check
from modelcheck.commands.prove.command import prove_all
from modelcheck.compiler.pipeline import lower
from modelcheck.engines.options import Engine, EngineOptions, SearchFlags
from modelcheck.ir.bit_width import bit_width
from modelcheck.ir.claims import ClaimKind
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.smt.terms import z3
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import (
    Holds,
    Inconclusive,
    Limits,
    Reason,
    Result,
    Violated,
)
from modelcheck.runner.request import CheckRequest
from modelcheck.runner.spec_runner import SpecResult
from modelcheck.source.diagnostic import SpecError
from support.first_search import without_first_search

DEPTH: Final = 3
"""The BMC depth."""
K: Final = 2
"""The maximum k of k-induction."""
MAX_STATE_BITS: Final = 40
"""The widest state, in bits, of a generated spec that is compared."""
MAX_STATES: Final = 400
"""The state limit of the explicit search."""
Z3_RLIMIT: Final = 2_000_000
"""z3's `rlimit` per query: about a second on an idle machine."""


@contextmanager
def limited_z3(rlimit: int = Z3_RLIMIT) -> Generator[None]:
    """Set z3's resource limit per query for the duration of the block."""
    context = z3.main_ctx().ref()
    z3.Z3_update_param_value(context, "rlimit", str(rlimit))
    try:
        yield
    finally:
        z3.Z3_update_param_value(context, "rlimit", "0")


def only_result(results: Iterator[SpecResult]) -> Result | None:
    """Return the only result, or `None` if the spec cannot be encoded."""
    (outcome,) = results
    if isinstance(outcome, Outcome):
        return outcome.result
    codes = [each.code for each in outcome.error.diagnostics]
    assert codes == ["MC356"], codes
    return None


def safety_trace_lengths(result: Result) -> dict[str, int]:
    """Return the counterexample length of each violated safety claim."""
    return {
        each.name: each.verdict.trace.depth
        for each in result.properties
        if isinstance(each.verdict, Violated) and each.kind not in _NON_SAFETY_KINDS
    }


_NON_SAFETY_KINDS: Final = {ClaimKind.REFINEMENT, ClaimKind.TEMPORAL}


def lasso_lengths(result: Result) -> dict[str, int]:
    """Return the counterexample length of each violated temporal claim."""
    return {
        each.name: each.verdict.trace.depth
        for each in result.properties
        if isinstance(each.verdict, Violated) and each.kind is ClaimKind.TEMPORAL
    }


def finite_trace_lengths(result: Result) -> dict[str, int]:
    """Return the lengths of safety counterexamples and cover witnesses.

    A cover is evaluated only until it is reached. One that also raises at the same depth is
    omitted: which comes first depends on the order within a BFS level, which z3 does not have.
    """
    reached = {each.name: each.witness.depth for each in result.covers if each.witness is not None}
    raisers = {
        each.name: each.verdict.raising_claim or ""
        for each in result.properties
        if isinstance(each.verdict, Violated)
    }
    violated = {
        name: length
        for name, length in safety_trace_lengths(result).items()
        if reached.get(raisers[name]) != length
    }
    return violated | {f"cover {name}": length for name, length in reached.items()}


def compare_methods(spec: str, states: int) -> Counter[str]:
    """Compare the methods on `path::name`, and tally the verdicts that were compared.

    Raises: `AssertionError` if two of them contradict each other.
    """
    limits = Limits(states=states)
    engine = EngineOptions(Engine.PYTHON)  # faster than compiling, for so few states
    explored = only_result(
        check(
            CheckRequest(
                spec, limits=limits, flags=SearchFlags(keep_going=True), engine_options=engine
            )
        )
    )
    assert explored is not None
    return _compare_with_bmc(spec, explored) + _compare_with_induction(spec, explored)


def compare_methods_on_generated(
    generated: GeneratedSpec, folder: Path, number: int
) -> Counter[str]:
    """Compare the methods on a generated spec, unless its state is too wide."""
    del number  # every spec gets the same options
    path = folder / "generated.py"
    path.write_text(generated.text, encoding="utf-8")
    try:
        spec = lower(load_spec_file(path, {}), generated.name)
    except SpecError:
        return Counter(["rejected"])
    if sum(bit_width(each.type) for each in spec.module.fields) > MAX_STATE_BITS:
        return Counter(["too wide"])
    return Counter(["compared"]) + compare_methods(f"{path}::{generated.name}", MAX_STATES)


def _covers_depth(explored: Result, length: int) -> bool:
    """Return whether the search covered all traces of `length` steps."""
    return explored.complete or explored.statistics.depth > length


def _compare_with_bmc(spec: str, explored: Result) -> Counter[str]:
    request = CheckRequest(spec, limits=Limits(depth=DEPTH), flags=SearchFlags(keep_going=True))
    bounded = only_result(check(replace(request, is_bounded=True)))
    if bounded is None:
        return Counter(["not encodable"])
    if bounded.stopped is Reason.UNKNOWN:
        return Counter(["unknown to z3"])
    depth = bounded.statistics.depth
    if not _covers_depth(explored, depth):
        return Counter(["too large"])
    not_encodable = {
        each.name
        for each in bounded.properties
        if each.verdict == Inconclusive(Reason.NOT_ENCODABLE)
    }
    shown, expected = finite_trace_lengths(bounded), finite_trace_lengths(explored)
    if not bounded.complete:
        expected = {name: n for name, n in expected.items() if n <= depth}
    expected = {name: n for name, n in expected.items() if name not in not_encodable}
    assert shown == expected, f"bounded: {shown}, explored: {expected}"
    bmc_lassos, search_lassos = lasso_lengths(bounded), lasso_lengths(explored)
    within_depth = {
        name for name, n in search_lassos.items() if n <= depth and name not in not_encodable
    }
    assert within_depth <= bmc_lassos.keys(), f"bounded: {bmc_lassos}, explored: {search_lassos}"
    assert not explored.complete or bmc_lassos.keys() <= search_lassos.keys()
    tally = Counter({"traces of equal length": len(shown), "lassos in both": len(bmc_lassos)})
    if bounded.complete:
        assert explored.complete
        holding = [each for each in bounded.properties if isinstance(each.verdict, Holds)]
        assert {each.name for each in holding}.isdisjoint(safety_trace_lengths(explored))
        tally["hold in both"] = len(holding)
    else:
        assert not any(isinstance(each.verdict, Holds) for each in bounded.properties)
        checked = {each.name for each in bounded.properties} - not_encodable
        tally["without a trace in both"] = len(checked - {*shown})
    return tally


def _compare_with_induction(spec: str, explored: Result) -> Counter[str]:
    with without_first_search():
        proved = only_result(prove_all(ProveRequest(spec, k=K)))
    if proved is None:
        return Counter()
    violated, tally = safety_trace_lengths(explored), Counter[str]()
    verdicts: Mapping[str, object] = {each.name: each.verdict for each in explored.properties}
    for each in proved.properties:
        length = violated.get(each.name)
        match each.verdict:
            case Holds():
                assert length is None, f"{each.name} is proved, but violated in {length} steps"
                tally["proved and not violated"] += 1
            case Violated(trace=trace):
                assert not isinstance(verdicts.get(each.name), Holds), f"{each.name} holds"
                if _covers_depth(explored, trace.depth):
                    assert length is not None, f"{each.name} is violated by induction only"
                    assert length <= trace.depth
                    tally["violated in both"] += 1
            case Inconclusive(reason=Reason.EVALUATION):
                assert "evaluation" in violated, f"{each.name} raises in induction only"
                tally["raises in both"] += 1
            case Inconclusive(reason=reason) if reason is not Reason.UNKNOWN:
                assert length is None or length >= K, f"{each.name} is violated in {length} steps"
                tally["not violated within k steps"] += 1
            case _:
                tally["unknown to z3"] += 1
    return tally
