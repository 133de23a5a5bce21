"""Sequences of steps that Hypothesis chooses and shrinks."""

from __future__ import annotations

from typing import Final

from modelcheck.testing.driving.errors import driver_error
from modelcheck.testing.driving.execution import Divergence, Harness, Run
from modelcheck.testing.driving.graph import Call, Graph
from modelcheck.testing.driving.strategies import RandomRuns

_MAX_DRAW: Final = 0xFFFF


def run_examples(harness: Harness, options: RandomRuns) -> None:
    """Run Hypothesis's examples.

    An example does not depend on the state, so an implementation may be nondeterministic.
    Raises: the shortest `Divergence` that was seen; `DriverError`.
    """
    __tracebackhide__ = True
    try:
        import hypothesis
        from hypothesis import strategies
    except ImportError:
        cause = "`runs=hypothesis()` needs Hypothesis, which is not installed"
        raise driver_error(cause, "run `pip install hypothesis`") from None
    graph = harness.graph
    kinds = 2 * len(graph.model.signature.actions)
    failures: list[Divergence] = []

    def run_example(start: int, draws: list[tuple[int, int]]) -> None:
        __tracebackhide__ = True
        try:
            with harness.new_run() as run:
                _take(graph, run, 0, start, kinds)
                for kind, index in draws:
                    if kind:  # Shrinking a kind to zero deletes the step.
                        _take(graph, run, kind - 1, index, kinds)
        except Divergence as failure:
            failures.append(failure)
            raise

    indexes = strategies.integers(0, _MAX_DRAW)
    draw = strategies.tuples(strategies.integers(0, kinds), indexes)
    draws = strategies.lists(draw, min_size=options.steps, max_size=options.steps)
    settings = hypothesis.settings(
        max_examples=options.examples or hypothesis.settings().max_examples,
        database=None,  # All drivers would share one key.
        deadline=None,
        phases=(hypothesis.Phase.generate, hypothesis.Phase.shrink),
        report_multiple_bugs=False,
        suppress_health_check=[*hypothesis.HealthCheck],
        verbosity=hypothesis.Verbosity.quiet,
    )
    test = settings(hypothesis.given(start=indexes, draws=draws)(run_example))
    try:
        (test if options.seed is None else hypothesis.seed(options.seed)(test))()
    except Exception:  # Hypothesis wraps a failure that does not recur.
        if not failures:
            raise
    if failures:
        raise min(failures, key=lambda each: len(each.calls))


def _take(graph: Graph, run: Run, kind: int, index: int, kinds: int) -> None:
    """Make a call of the first kind from `kind` on that has any.

    A kind is an action, enabled or refused.  A draw thus keeps its meaning, where it can, when
    earlier steps are deleted.
    """
    __tracebackhide__ = True
    moves = graph.moves(run.belief)
    by_distance: dict[int, list[Call]] = {}
    for call, outcomes in moves.items():
        own_kind = 2 * call.action + (outcomes is not None)
        by_distance.setdefault((own_kind - kind) % kinds, []).append(call)
    if by_distance:
        calls = by_distance[min(by_distance)]
        call = calls[index % len(calls)]
        run.take(call, moves[call])
