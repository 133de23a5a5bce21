"""Implementation of `mc check --graph`: choose an engine, and build the graph or refuse it.

The graph is that of one class. It includes symmetric states, and those after a violation.
`Monotonic` values are shown modulo shifts, and `--property` selects the claims and covers that are
marked.

In a projection, an arrow lists the actions that lead from some state of one node to some state of
the other, whichever process takes them. Steps that change none of the values are left out, unless
they are marked. A projection of more than 1,000 states is searched by `graph_scan.py`, unless
it has an expression.

The limits of the check also apply to the graph, which then says that it is incomplete. It gets half
of `--time`.
"""

from __future__ import annotations

import time
from contextlib import suppress
from dataclasses import replace
from itertools import pairwise
from typing import TYPE_CHECKING, Final

from modelcheck import limits
from modelcheck.commands.check import graph_builder
from modelcheck.commands.check.graph_builder import GraphTooLarge
from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.native.abi.claim_bits import spec_to_compile
from modelcheck.engines.options import Engine, EngineOptions, Options
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.ir.monotonic import monotonic_sorts
from modelcheck.ir.types import BoolType, EnumType, MapType
from modelcheck.ir.values import canonical_key
from modelcheck.report.traces import projection as projections
from modelcheck.report.traces.projection import InvalidShow
from modelcheck.results.analyses import MAX_NODES, GraphMark, StateGraph
from modelcheck.results.verdict import Reason, Result, Violated
from modelcheck.runner.engine_selection import native_unavailable_reason
from modelcheck.runner.shown_expressions import state_evaluator
from modelcheck.semantics.shifts import shift_state, state_base
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.quoting import shell_quote
from modelcheck.traces.shifted_traces import NormalisedProgram

if TYPE_CHECKING:
    from modelcheck.ir.module import Field, Module
    from modelcheck.limits import ProgressObserver
    from modelcheck.runner.spec_loading import PreparedSpec
    from modelcheck.semantics.trace import State

_PYTHON_STATES: Final = 1000
"""The Python engine projects this many states before the spec is compiled."""


def graph_in_place_of_trace(
    spec: PreparedSpec, result: Result, options: Options, engine_options: EngineOptions
) -> StateGraph | None:
    """Return the graph for `--report dot`, if `result` has no trace and few states."""
    has_trace = result.violated or any(cover.witness is not None for cover in result.covers)
    is_searched = result.complete or result.stopped is Reason.CONSTRAINT
    is_small = is_searched and result.statistics.distinct <= MAX_NODES
    if is_small and not has_trace:
        with suppress(ConfigError):  # too large without symmetry reduction
            return build_state_graph(spec, None, options, engine_options)
    return None


def build_state_graph(
    spec: PreparedSpec,
    show: str | None,
    options: Options,
    engine_options: EngineOptions,
    observer: ProgressObserver | None = None,
) -> StateGraph:
    """Return the reachable graph, projected onto `show` if given; a limit leaves it incomplete.

    Raises: `ConfigError` if it is too large (MC920) or `show` is invalid (MC921).
    """
    program, module = spec.program, spec.loaded.module
    projection = _projection(spec, show)
    if monotonic_sorts(module):
        program = NormalisedProgram(program).program
    can_compile = not (
        projection.is_whole
        or projection.expressions
        or spec.loaded.reasons
        or engine_options.engine is Engine.PYTHON
    )
    if can_compile:
        program = replace(program, module=spec_to_compile(program.module, options.properties))
    builder = graph_builder.GraphBuilder(spec_model(program), projection, options.properties)
    try:
        with builder.model.activate():
            stopped = _search(builder, options, engine_options if can_compile else None, observer)
    except (limits.TimeLimitExceeded, limits.MemoryLimitExceeded) as limit:
        stopped = limits.stop_reason(limit)
    except graph_builder.TooManyNodes:
        advice = _advice(module, projection)
        raise ConfigError(GraphTooLarge(module.name, f"{MAX_NODES:,}", advice)) from None
    graph = builder.build(stopped)
    if graph.nodes and stopped in {None, Reason.CONSTRAINT}:
        for index, text in enumerate(graph.columns):
            if all(node.values[index] == projections.ABSENT for node in graph.nodes):
                advice = "write keys as the reports print them, or show the whole field"
                raise ConfigError(InvalidShow(text, "no reachable state has this entry", advice))
    return graph


def _projection(spec: PreparedSpec, show: str | None) -> projections.Projection:
    projection = projections.parse_projection(spec.loaded.module.fields, show)
    if not projection.expressions:
        return projection
    return replace(projection, evaluate=state_evaluator(spec, projection.expressions))


def _search(
    builder: graph_builder.GraphBuilder,
    options: Options,
    engine_options: EngineOptions | None,
    observer: ProgressObserver | None,
) -> Reason | None:
    """Use the Python engine; with `engine_options`, go on natively if there are many states."""
    start, budget = time.monotonic(), options.limits
    deadline = limits.Deadline.start(budget)
    if engine_options is not None and (budget.states is None or budget.states > _PYTHON_STATES):
        brief = replace(budget, states=_PYTHON_STATES)
        stopped = deadline.run_with_limits(lambda: builder.search(brief))
        if stopped is not Reason.STATES:
            return stopped
        if native_unavailable_reason() is None:
            from modelcheck.commands.check.graph_scan import project_natively  # slow to load

            remaining = budget.remaining_after(time.monotonic() - start)
            own = Options(remaining, keep_going=True, properties=options.properties)
            with suppress(Unsupported):  # Fall back to the Python engine.
                return project_natively(builder, own, engine_options, observer)
    return deadline.run_with_limits(lambda: builder.search(budget))


def _advice(module: Module, projection: projections.Projection) -> str:
    smaller = "or make the model smaller with `-p` or `--max-depth`"
    shown = [module.fields[column.field] for column in projection.columns if not column.path]
    parts = [part for _, part in sorted(map(_small_part, shown), key=lambda pair: pair[0])]
    parts = [part for part in parts if [part] != [column.text for column in projection.columns]]
    example = f", as in `--show {shell_quote(parts[0])}`" if parts else " with `--show`"
    return f"show {'some' if projection.is_whole else 'fewer'} fields{example}, {smaller}"


def _small_part(field: Field) -> tuple[tuple[bool, ...], str]:
    """Return the field, or its first entry, with a rank that is low if that has few values."""
    type_, text = field.type, field.name
    while isinstance(type_, MapType) and (keys := projections.key_names(type_.key)):
        type_, text = type_.value, f"{text}[{keys[0]}]"
    return (field.ghost, not isinstance(type_, EnumType), not isinstance(type_, BoolType)), text


def mark_liveness_violations(
    graph: StateGraph, spec: PreparedSpec, show: str | None, result: Result
) -> StateGraph:
    """Mark the cycle of each lasso, or the last state of a counterexample without such edges."""
    module, projection = spec.loaded.module, _projection(spec, show)
    ids = {canonical_key(node.values): index for index, node in enumerate(graph.nodes)}
    nodes, edges = list(graph.nodes), {(edge.source, edge.target): edge for edge in graph.edges}
    for claim in result.properties:
        verdict, mark = claim.verdict, GraphMark(claim.kind, claim.name)
        if not isinstance(verdict, Violated) or (claim.kind.is_safety and verdict.loop is None):
            continue
        steps = verdict.trace.steps[-1 if verdict.loop is None else verdict.loop.start :]
        states = (_normalised(module, step.state) for step in steps if step.state is not None)
        path = [ids.get(canonical_key(projection.project(state)), -1) for state in states]
        cycle = [ends for ends in dict.fromkeys(pairwise(path)) if ends in edges]
        for ends in cycle:
            edges[ends] = replace(edges[ends], marks=(*edges[ends].marks, mark))
        if not cycle and (last := path[-1]) >= 0:
            nodes[last] = replace(nodes[last], marks=(mark, *nodes[last].marks))
    return replace(graph, nodes=tuple(nodes), edges=tuple(edges.values()))


def _normalised(module: Module, state: State) -> State:
    amounts = {sort: -state_base(module, state, sort) for sort in monotonic_sorts(module)}
    return shift_state(module, state, amounts) if amounts else state
