"""Differential testing of the sharded search against the search in memory."""

from __future__ import annotations

import pickle
from collections import Counter
from collections.abc import Callable, Generator
from contextlib import contextmanager, nullcontext
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Concatenate, Final, ParamSpec, TypeVar
from unittest.mock import patch

from fuzz.source.specs import GeneratedSpec

from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.options import EngineOptions, Options, OptLevel
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.sharded.cluster import NodeLost
from modelcheck.engines.sharded.messages import NodeConfig
from modelcheck.engines.sharded.node import Node
from modelcheck.results.vacuity import MaskedDeadlock
from modelcheck.results.verdict import Limits, Reason, Result
from modelcheck.runner.drivers.native import explore
from modelcheck.source.diagnostic import SpecError
from support.engines import load_program, native_options
from support.oracles.engine_comparison import tally_result
from support.oracles.erased_bounds import erase_bounds, forced_widening, summarise

MAX_STATES: Final = 300
"""A larger model is compared up to the last complete level within this many states."""

_P = ParamSpec("_P")
_T = TypeVar("_T")


class SimulatedCluster:
    """Nodes in this process.  The calls whose numbers are in `failures` lose a node for good."""

    def __init__(self, count: int, failures: tuple[int, ...] = ()) -> None:
        self._count, self._failures = count, failures
        self._nodes: list[Node] = []
        self.calls = 0

    def start(self, config: NodeConfig) -> int:
        self.stop()
        self._nodes = [Node(config, index, self._count) for index in range(self._count)]
        return self._count

    def call(
        self, method: Callable[Concatenate[Node, _P], _T], *args: _P.args, **kwargs: _P.kwargs
    ) -> list[_T]:
        self.calls += 1
        if self.calls in self._failures:
            method(self._nodes[0], *args, **kwargs)
            self._count = max(1, self._count - 1)
            message = "a node was lost"
            raise NodeLost(message)
        results = [method(node, *args, **kwargs) for node in self._nodes]
        return pickle.loads(pickle.dumps(results))  # noqa: S301  # as a real cluster would

    def exchange(self) -> None:
        batches = [node.flush() for node in self._nodes]
        for node, received in zip(self._nodes, zip(*batches, strict=True), strict=True):
            node.receive(received)

    def stop(self) -> None:
        while self._nodes:
            self._nodes.pop().stop()


@contextmanager
def simulated_cluster(count: int, failures: tuple[int, ...] = ()) -> Generator[SimulatedCluster]:
    """Run the sharded searches of the block on a `SimulatedCluster`, whatever their options."""
    cluster = SimulatedCluster(count, failures)
    with patch("modelcheck.runner.drivers.sharded._enter_cluster", return_value=cluster):
        try:
            yield cluster
        finally:
            cluster.stop()


def answer(result: Result) -> object:
    """Return what must be the same in memory, on disk and on a cluster."""
    vacuity = [
        (
            each.name,
            each.cause.trace.depth if isinstance(each.cause, MaskedDeadlock) else each.cause,
        )
        for each in result.untested
    ]
    return (
        summarise(result),
        (result.complete, result.stopped),
        (vacuity, result.refinement_coverage, result.unused_ghosts),
    )


def assert_same_answer(program: Program, options: Options, native: EngineOptions) -> Result:
    """Compare the sharded search that `native` describes with one in memory; return its result."""
    expected = explore(program, options, replace(native, store=None, cluster=None))
    actual = explore(program, options, native)
    assert actual.sharding is not None
    assert answer(actual) == answer(expected), f"{answer(actual)}\n\n{answer(expected)}"
    return actual


def compare_sharded(
    spec: GeneratedSpec, folder: Path, number: int, cluster: str | None = None
) -> Counter[str]:
    """Compare a generated spec in memory with a store, or else on `cluster`; tally the outcome.

    `number` varies the options, the nodes, and whether the layout must widen.
    Raises: `AssertionError`, with the spec's source, if the answers differ.
    """
    widens = number % 3 == 1
    text, path = erase_bounds(spec.text) if widens else spec.text, folder / "generated.py"
    path.write_text(text, encoding="utf-8")
    native = native_options(1 + number % 5 % 2, opt_level=OptLevel.NONE)
    options = Options(
        Limits(states=MAX_STATES), keep_going=number % 4 != 3, picks_best_traces=False
    )
    try:
        program = load_program(path, spec.name)
        expected = explore(program, options, native)
    except (SpecError, Unsupported):
        return Counter(["rejected"])
    if expected.stopped is Reason.STATES:
        options = replace(options, limits=Limits(depth=max(0, expected.statistics.depth - 1)))
        expected = explore(program, options, native)
    with (
        TemporaryDirectory(dir=folder) as store,
        forced_widening(resumes=True) if widens else nullcontext(),
        simulated_cluster(3) if cluster is None and number % 2 else nullcontext(),
    ):
        sharded = replace(native, store=None if cluster else Path(store), cluster=cluster)
        actual = explore(program, options, sharded)
    assert answer(actual) == answer(expected), f"{text}\n\n{answer(actual)}\n\n{answer(expected)}"
    return Counter(["equal"]) + tally_result(actual)
