"""What explorer, bounded search and induction say of one spec, compared wherever two of them speak.

Each looks at the runs of few steps only, and at few states; z3 may take so many steps for a
question, and no clock runs, so the answers are the same on every machine.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Generator, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from fuzz.source.specs import MadeUp

from modelcheck.commands.bmc import check_bounded
from modelcheck.commands.check import check
from modelcheck.commands.common.engine_options import Engine, EngineOptions
from modelcheck.commands.common.request import CheckRequest
from modelcheck.commands.common.runner import SpecResult
from modelcheck.commands.proofs.prove import prove_all
from modelcheck.commands.proofs.request import ProveRequest
from modelcheck.frontend.loader.loader import load_spec_file
from modelcheck.frontend.pipeline import lower
from modelcheck.ir.bit_width import bit_width
from modelcheck.ir.claims import ClaimKind
from modelcheck.report.results.outcome import Outcome
from modelcheck.semantics.results.verdict import (
    Holds,
    Inconclusive,
    Limits,
    Reason,
    Result,
    Violated,
)
from modelcheck.source.diagnostic import SpecError
from modelcheck.symbolic.smt.terms import z3

DEPTH: Final = 3
"""How long the runs are that are looked at."""
K: Final = 2
"""The most steps of an induction: it begins with the runs of fewer steps."""
SMALL: Final = 40
"""The bits of the states of made-up specs that are compared: formulas have as many unknowns."""
STATES: Final = 400
"""How many states of a made-up spec are explored."""
EFFORT: Final = 2_000_000
"""How much z3 may do for a question: such as take a second on an idle machine."""


@contextmanager
def limited_z3(effort: int = EFFORT) -> Generator[None]:
    """Let z3 give up on a question after so much effort, meanwhile."""
    context = z3.main_ctx().ref()
    z3.Z3_update_param_value(context, "rlimit", str(effort))
    try:
        yield
    finally:
        z3.Z3_update_param_value(context, "rlimit", "0")


def result_of(found: Iterator[SpecResult]) -> Result | None:
    """Give what is known of a spec; `None` where no formula is made of it."""
    (outcome,) = found
    if isinstance(outcome, Outcome):
        return outcome.result
    codes = [each.code for each in outcome.error.diagnostics]
    assert codes == ["MC356"], codes
    return None


def runs(result: Result) -> dict[str, int]:
    """Give the steps of each run that breaks a claim on states or steps."""
    return {
        each.name: each.verdict.trace.depth
        for each in result.properties
        if isinstance(each.verdict, Violated) and each.kind not in _OF_OTHERS
    }


_OF_OTHERS: Final = {ClaimKind.REFINEMENT, ClaimKind.TEMPORAL}


def whole_runs(result: Result) -> dict[str, int]:
    """Give the steps of each run that breaks a claim on whole runs."""
    return {
        each.name: each.verdict.trace.depth
        for each in result.properties
        if isinstance(each.verdict, Violated) and each.kind is ClaimKind.TEMPORAL
    }


def all_runs(result: Result) -> dict[str, int]:
    """Give the steps of each run that breaks a claim, or reaches a cover.

    A cover is asked until it is reached.  One that raises after as many steps is left out: which
    of the two comes first is the order of the runs of one length, of which z3 has none.
    """
    reached = {each.name: each.witness.depth for each in result.covers if each.witness is not None}
    raisers = {
        each.name: each.verdict.raiser or ""
        for each in result.properties
        if isinstance(each.verdict, Violated)
    }
    broken = {
        name: length
        for name, length in runs(result).items()
        if reached.get(raisers[name]) != length
    }
    return broken | {f"cover {name}": length for name, length in reached.items()}


def compare(spec: str, states: int) -> Counter[str]:
    """Compare the methods on a spec, `path::name`, and count the answers that were compared.

    Raises: `AssertionError` where two of them cannot both be right.
    """
    limits = Limits(states=states)
    by = EngineOptions(Engine.PYTHON)  # to compile takes longer than so few states
    explored = result_of(check(CheckRequest(spec, limits=limits, keep_going=True, means=by)))
    assert explored is not None
    return _bounded(spec, explored) + _proved(spec, explored)


def compare_made_up(made: MadeUp, folder: Path, number: int) -> Counter[str]:
    """Compare the methods on a made-up spec, if it is a small one."""
    del number  # all are looked at in one way
    path = folder / "made_up.py"
    path.write_text(made.text, encoding="utf-8")
    try:
        spec = lower(load_spec_file(path, {}), made.name)
    except SpecError:
        return Counter(["refused"])
    if sum(bit_width(each.type) for each in spec.module.fields) > SMALL:
        return Counter(["not small"])
    return Counter(["compared"]) + compare(f"{path}::{made.name}", STATES)


def _is_known(explored: Result, length: int) -> bool:
    """Tell whether all runs of so many steps were explored."""
    return explored.complete or explored.figures.depth > length


def _bounded(spec: str, explored: Result) -> Counter[str]:
    request = CheckRequest(spec, limits=Limits(depth=DEPTH), keep_going=True)
    bounded = result_of(check_bounded(request))
    if bounded is None:
        return Counter(["without formulas"])
    if bounded.stopped is Reason.UNKNOWN:
        return Counter(["left open by z3"])
    depth = bounded.figures.depth
    if not _is_known(explored, depth):
        return Counter(["too large"])
    open_ = {
        each.name for each in bounded.properties if each.verdict == Inconclusive(Reason.BEYOND)
    }
    shown, expected = all_runs(bounded), all_runs(explored)
    if not bounded.complete:
        expected = {name: n for name, n in expected.items() if n <= depth}
    expected = {name: n for name, n in expected.items() if name not in open_}
    assert shown == expected, f"bounded: {shown}, explored: {expected}"
    endless, known = whole_runs(bounded), whole_runs(explored)
    near = {name for name, n in known.items() if n <= depth and name not in open_}
    assert near <= endless.keys(), f"bounded: {endless}, explored: {known}"
    assert not explored.complete or endless.keys() <= known.keys()
    told = Counter({"runs of one length": len(shown), "whole runs in both": len(endless)})
    if bounded.complete:
        assert explored.complete
        holding = [each for each in bounded.properties if isinstance(each.verdict, Holds)]
        assert {each.name for each in holding}.isdisjoint(runs(explored))
        told["hold in both"] = len(holding)
    else:
        assert not any(isinstance(each.verdict, Holds) for each in bounded.properties)
        asked = {each.name for each in bounded.properties} - open_
        told["without a run in both"] = len(asked - {*shown})
    return told


def _proved(spec: str, explored: Result) -> Counter[str]:
    proved = result_of(prove_all(ProveRequest(spec, k=K)))
    if proved is None:
        return Counter()
    broken, told = runs(explored), Counter[str]()
    verdicts: Mapping[str, object] = {each.name: each.verdict for each in explored.properties}
    for each in proved.properties:
        length = broken.get(each.name)
        match each.verdict:
            case Holds():
                assert length is None, f"{each.name} is proved, and broken in {length} steps"
                told["proved and not broken"] += 1
            case Violated(trace=trace):
                assert not isinstance(verdicts.get(each.name), Holds), f"{each.name} holds"
                if _is_known(explored, trace.depth):
                    assert length is not None, f"{each.name} is broken by induction only"
                    assert length <= trace.depth
                    told["broken in both"] += 1
            case Inconclusive(reason=Reason.EVALUATION):
                assert "evaluation" in broken, f"{each.name} raises in induction only"
                told["raises in both"] += 1
            case Inconclusive(reason=reason) if reason is not Reason.UNKNOWN:
                assert length is None or length >= K, f"{each.name} is broken in {length} steps"
                told["not broken in few steps"] += 1
            case _:
                told["left open by z3"] += 1
    return told
