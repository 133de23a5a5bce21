"""Compare native liveness with the Python engine on generated specs with large SCCs."""

from __future__ import annotations

import json
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable
from hashlib import sha256
from pathlib import Path
from random import Random
from typing import Final, NamedTuple
from unittest.mock import patch

from fuzz.symmetric_liveness import MIN_PERIOD, cyclic_spec

from modelcheck.engines.options import Engine, EngineOptions, Options, OptLevel
from modelcheck.engines.python.choice_enumeration import InternedState, use_context
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.host.cache import Cache
from modelcheck.results.verdict import Holds, Result, Violated
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import PreparedSpec, prepare_single_spec

_CLAIMS: Final = 3
_SCC_SIZES: Final = (60, 60, 60, 1100, 60, 60, 60, 2200)
"""The least size of the largest SCC, by seed.  The check for vacuity samples 1,000 states."""

_OPTIONS: Final = Options(keep_going=True, picks_best_traces=False, finds_lassos_early=False)
_PYTHON: Final = EngineOptions(Engine.PYTHON, cross_check=0)

FEATURES: Final = {
    "symmetry": "(Symmetric,",
    "a process": "@process",
    "weak fairness": '"weak"',
    "strong fairness": '"strong"',
    "a `@fair` set": "@fair(",
    "messages": "def receive",
    "a parameter domain": "n: int",
}


class Expectation(NamedTuple):
    """The clock period that gives a spec its size, and the Python engine's verdicts for it."""

    period: int
    verdicts: dict[str, str]
    fairness: str


def generated_source(seed: int) -> str:
    """Return the spec with this number."""
    return cyclic_spec(Random(seed), _CLAIMS)  # noqa: S311  # to be repeatable, not secret


def expectation(seed: int, folder: Path) -> Expectation:
    """Return the result of the Python engine, which runs only if `folder` has no record of it."""
    size = _SCC_SIZES[seed % len(_SCC_SIZES)]
    record = folder / f"{sha256(generated_source(seed).encode()).hexdigest()[:16]}_{size}.json"
    if not record.exists():
        smallest = _largest_scc_size(_prepare(seed, MIN_PERIOD, folder))
        period = max(MIN_PERIOD, size * MIN_PERIOD // smallest + 1)
        result = search_and_cross_check(_prepare(seed, period, folder), _OPTIONS, _PYTHON)
        assert result.statistics.distinct >= size
        record.write_text(json.dumps(Expectation(period, _verdicts(result), _fairness(result))))
    return Expectation(*json.loads(record.read_text()))


def compare_generated(seed: int, folder: Path) -> Counter[str]:
    """Assert that the engines give the same verdicts, fairness and vacuity; return a tally."""
    period, expected, fairness = expectation(seed, folder)
    spec, text = _prepare(seed, period, folder), generated_source(seed)
    native = EngineOptions(
        Engine.NATIVE,
        workers=1 + (seed % 3 == 0),
        cross_check=0,
        opt_level=OptLevel.NONE,
        custom_cache=Cache(None),
    )
    # These graphs and groups are too small for the engine to choose either method by itself.
    with (
        patch("modelcheck.liveness.native.checker._NATIVE_THRESHOLD", 0),
        patch("modelcheck.liveness.native.pipeline._MIN_STATES", 0),
    ):
        results = {"full graph": search_and_cross_check(spec, _OPTIONS, native)}
        if FEATURES["symmetry"] in text:
            with (
                patch("modelcheck.runner.drivers.native._MIN_QUOTIENT_ORDER", 1),
                patch("modelcheck.liveness.quotient.selection._MIN_ORBIT_SIZE", 0),
                patch("modelcheck.liveness.quotient.selection._MIN_NATIVE_ORBITS", 0),
                patch("modelcheck.liveness.quotient.selection._NODE_COST", 1e-6),
            ):
                results["quotient"] = search_and_cross_check(spec, _OPTIONS, native)
    for graph, result in results.items():
        actual = _verdicts(result)
        assert actual == expected, f"-p PERIOD={period}, {graph}: {actual} is not {expected}"
        assert not result.slowdowns
    # The quotient may show that other fairness conditions suffice.
    used = _fairness(results["full graph"])
    assert used == fairness, f"-p PERIOD={period}, only the fairness: {used} is not {fairness}"
    tally = Counter(f"claims: {verdict.split()[0]}" for verdict in expected.values())
    tally.update(["specs", *(f"specs with {x}" for x, mark in FEATURES.items() if mark in text)])
    if len({result.liveness_states for result in results.values()}) > 1:
        tally["specs checked on the quotient"] += 1
    return tally


def _prepare(seed: int, period: int, folder: Path) -> PreparedSpec:
    path = folder / f"generated_{seed}.py"
    path.write_text(generated_source(seed))
    return prepare_single_spec(str(path), (("PERIOD", str(period)),))


def _verdicts(result: Result) -> dict[str, str]:
    verdicts: dict[str, str] = {}
    for claim in result.properties:
        assert claim.name.startswith("claim"), claim
        if isinstance(claim.verdict, Holds):
            notes = [type(x.cause).__name__ for x in result.untested if x.name == claim.name]
            verdicts[claim.name] = f"holds {notes}"
        else:
            assert isinstance(claim.verdict, Violated), claim
            verdicts[claim.name] = "violated"
    return verdicts


def _fairness(result: Result) -> str:
    return str({x.name: x.verdict.fair for x in result.properties if isinstance(x.verdict, Holds)})


def _largest_scc_size(spec: PreparedSpec) -> int:
    """Find SCCs by the forward-backward algorithm."""
    system = TransitionSystem(spec.program)
    successors, predecessors = {}, defaultdict(list)

    def expand(state: InternedState) -> list[InternedState]:
        successors[state] = [step.target for step in system.successors(state)]
        for target in successors[state]:
            predecessors[target].append(state)
        return successors[state]

    with use_context(system.context):
        (initial,) = system.initial_transitions()
        remaining = _reachable(initial.target, expand)
    largest = 0
    while len(remaining) > largest:
        root = remaining.pop()
        scc = _reachable(root, successors.__getitem__) & _reachable(root, predecessors.__getitem__)
        remaining -= scc
        largest = max(largest, len(scc))
    return largest


def _reachable(
    root: InternedState, neighbours: Callable[[InternedState], Iterable[InternedState]]
) -> set[InternedState]:
    seen, stack = {root}, [root]
    while stack:
        new = set(neighbours(stack.pop())) - seen
        seen |= new
        stack += new
    return seen
