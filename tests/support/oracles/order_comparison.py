"""Compare `mc check`, `mc bmc` and `mc prove` with CPython over all iteration orders.

The cross-check is off: if it fails, the check restarts without the presumption, and hides the bug.
"""

from __future__ import annotations

import subprocess
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Final
from unittest.mock import patch

from modelcheck.commands.check.command import check
from modelcheck.commands.prove.command import prove_all
from modelcheck.engines.options import Engine, EngineOptions, SearchFlags
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import Limits, Result
from modelcheck.runner.request import CheckRequest
from modelcheck.runner.spec_runner import SpecResult
from support.first_search import without_first_search
from support.oracles.all_orders import Exploration, Orders, TooLargeError, explore

_INVALID_SPEC_EXIT_CODE: Final = 150
_RARE_SHARE: Final = 0.1
_BMC_DEPTH: Final = 5
_PROOF_TIMEOUT_S: Final = 4
"""A few proofs would never end.  A timeout can only hide a wrong proof, not fail the comparison."""
_SEARCH_FOR_ORDERS: Final = "modelcheck.proofs.prove.side_conditions.iteration_order.explore"


def compare_orders(
    text: str, folder: Path, *, keep_going: bool = True, baseline: Path | None = None
) -> Counter[str]:
    """Check the spec `S` of `text` against the oracle, and tally what kind of case it was.

    A spec that no order of a set affects may be rejected only if the program `baseline`, another
    `mc`, rejects it too; by default, only if the Python engine does.

    Raises: `AssertionError` on a disagreement.
    """
    path = folder / "generated.py"
    path.write_text(text, encoding="utf-8")
    try:
        free, real = explore(text, Orders.ALL), explore(text, Orders.OF_SETS)
    except TooLargeError:
        return Counter(["too large for the oracle"])
    outcome = _check(path, keep_going=keep_going, uses_symmetry=False)
    _compare_check(outcome, free, real, has_timeout="timeout" in text)
    if not isinstance(outcome, Outcome):
        is_independent = not (free.dependences and (real.dependences or real.orders_dict_by_set))
        if is_independent and keep_going and outcome.error.diagnostics[0].code == "MC405":
            is_independent = not _depends_once_violated(text)
        assert not is_independent or _is_rejected(path, baseline), f"rejected: {outcome.error}"
    elif _has_kept_presumption(outcome) and "dict[Node" in text:
        reduced = _check(path, keep_going=keep_going, uses_symmetry=True)
        assert isinstance(reduced, Outcome), f"rejected only with symmetry: {reduced.error}"
        _compare_check(reduced, free, real, has_timeout="timeout" in text)
    tally = Counter([f"{_describe_dependence(text, free)}: {_describe_path(outcome)}"])
    if free.dependences and (refuted := real.hits.keys() & {"safe", "claim1", "claim2"}):
        tally += _compare_proofs(path, refuted)
    return tally


def _only(results: Iterator[SpecResult]) -> SpecResult:
    (result,) = results
    return result


def _check(
    path: Path, *, keep_going: bool, uses_symmetry: bool, engine: Engine = Engine.AUTO
) -> SpecResult:
    options = EngineOptions(engine, uses_symmetry, workers=1, cross_check=0)
    flags = SearchFlags(keep_going=keep_going)
    request = CheckRequest(str(path), flags=flags, engine_options=options)
    return _only(check(request, in_process=True))


def _is_rejected(path: Path, baseline: Path | None) -> bool:
    if baseline is None:
        outcome = _check(path, keep_going=True, uses_symmetry=False, engine=Engine.PYTHON)
        return not isinstance(outcome, Outcome)
    command = [baseline, "check", path, "--keep-going"]
    finished = subprocess.run(command, capture_output=True, check=False)
    return finished.returncode == _INVALID_SPEC_EXIT_CODE


def _depends_once_violated(text: str) -> bool:
    """Return whether a set's order decides a result, if violated invariants are still evaluated.

    A check that keeps going may evaluate them, and then rejects the spec.
    """
    return bool(explore(text, Orders.OF_SETS, settles_invariants=False).dependences)


def _compare_check(
    outcome: SpecResult, free: Exploration, real: Exploration, *, has_timeout: bool
) -> None:
    """Compare with the oracle's searches for `Orders.ALL` and `Orders.OF_SETS`."""
    if not isinstance(outcome, Outcome):
        return
    result = outcome.result
    if not (outcome.not_compiled or result.is_accelerated):
        # A search that stops at a violation has not expanded its last level.
        horizon = free.states if result.is_search_finished else result.statistics.depth - 1
        missed = {name: depth for name, depth in free.dependences.items() if depth < horizon}
        assert not missed, f"a dependence was missed, at these depths: {missed}"
        if not free.dependences:
            _compare_verdicts(result, free)
        if result.is_search_finished and result.symmetry.group_order == 1:
            states = result.statistics.distinct + result.excluded_states
            assert states == free.states, f"states differ: {states}, but {free.states} in CPython"
    elif real.dependences:
        is_qualified = result.violations or result.has_untried_orders
        assert is_qualified, f"a plain `holds`, though a set's order decides {real.dependences}"
    elif not (real.orders_dict_by_set or (has_timeout and real.only_reorders)):
        _compare_verdicts(result, real)


def _compare_verdicts(result: Result, expected: Exploration) -> None:
    violations = {name: verdict.trace.depth for name, verdict in result.violated.items()}
    hits = violations | result.cover_depths
    message = f"verdicts differ: {hits}, but {expected.hits} in CPython"
    if result.is_search_finished:
        assert hits == expected.hits, message
        assert {claim.name for claim in result.properties} == result.held | {*violations}, message
    else:
        assert violations, message
        assert hits.items() <= expected.hits.items(), message
        earlier = (
            name for name, depth in expected.hits.items() if depth < min(violations.values())
        )
        assert hits.keys() >= {*earlier}, message


def _compare_proofs(path: Path, refuted: set[str]) -> Counter[str]:
    """Check that no claim is proved that some order refutes.

    On so small a model, an explicit search would answer for the prover, so those are off.
    """
    bmc = CheckRequest(
        str(path),
        limits=Limits(depth=_BMC_DEPTH, seconds=_PROOF_TIMEOUT_S),
        engine_options=EngineOptions(workers=1, cross_check=0),
        is_bounded=True,
    )
    proof = ProveRequest(str(path), limits=Limits(seconds=_PROOF_TIMEOUT_S), k=1, cross_check=0)
    with (
        without_first_search(),
        patch("modelcheck.commands.prove.command.check_presumptions"),
        patch(_SEARCH_FOR_ORDERS, return_value=SimpleNamespace(complete=False)),
    ):
        outcomes = {
            "bmc": _only(check(bmc, in_process=True)),
            "prove": _only(prove_all(proof)),
        }
    tally = Counter[str]()
    for command, outcome in outcomes.items():
        if isinstance(outcome, Outcome):
            wrong = outcome.result.held & refuted
            assert not wrong, f"`mc {command}` proves what some order refutes: {wrong}"
        answer = "not proved" if isinstance(outcome, Outcome) else _describe_path(outcome)
        tally[f"mc {command} on a refuted claim: {answer}"] += 1
    return tally


def _describe_dependence(text: str, free: Exploration) -> str:
    if not free.dependences:
        return "independent"
    if not explore(text, Orders.TWO).dependences:
        return "dependent only in a third order"
    is_rare = free.dependent_states <= _RARE_SHARE * free.states
    return "dependent in a rare state" if is_rare else "dependent"


def _describe_path(outcome: SpecResult) -> str:
    if not isinstance(outcome, Outcome):
        return f"rejected with {outcome.error.diagnostics[0].code}"
    if _has_kept_presumption(outcome):
        return "presumption kept"
    if outcome.result.is_accelerated:
        return "accelerated"
    return "Python tier" if outcome.not_compiled else "compiled without sites"


def _has_kept_presumption(outcome: Outcome) -> bool:
    return outcome.module.has_order_sites and not outcome.result.is_accelerated
