"""One test: load the spec, connect the driver, run the sequences and report."""

from __future__ import annotations

import warnings
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from itertools import islice
from typing import Any, Final

from modelcheck.api.result_conversion import to_public_value
from modelcheck.api.spec_source import locate_source
from modelcheck.engines.model import INIT_ACTION
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.parameter_domains import all_bindings
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Module
from modelcheck.ir.values import format_value
from modelcheck.loader.parameter_overrides import format_override
from modelcheck.report.phrases import count_text
from modelcheck.runner.spec_loading import prepare_single_spec, read_diagnostic_sources
from modelcheck.semantics.trace import state_diff
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.render import render_diagnostics
from modelcheck.testing.driving import binding, errors
from modelcheck.testing.driving.driver import Drives, RandomRuns, TourRuns
from modelcheck.testing.driving.execution import Divergence, Harness
from modelcheck.testing.driving.graph import Edge, Graph, format_calls
from modelcheck.testing.driving.sequences import Tour, run_examples, shrink, too_many_transitions

_SAMPLED_EDGES: Final = 2000
"""The number of transitions in which random runs look for the arguments of refusable calls."""
_MAX_UNREACHED_SHOWN: Final = 5


def run_test(
    driver: type[Drives[Any]],
    fixtures: Mapping[str, object],
    runs: TourRuns | RandomRuns,
    parameters: Mapping[str, object],
    exclude: Collection[str],
    shrink_runs: int,
) -> None:
    """Run the test that `drive` describes.  Raises: `DriveFailure`, `DriverError`."""
    __tracebackhide__ = True
    try:
        program = _load(driver, parameters)
        depth = runs.depth if isinstance(runs, TourRuns) else None
        harness = _connect(program, driver, lambda: driver(**fixtures), exclude, depth)
        _run(harness, program, runs, shrink_runs)
    except (SpecError, ConfigError) as error:
        sources = read_diagnostic_sources(error.diagnostics)
        raise errors.DriverError(render_diagnostics(error.diagnostics, sources)) from None
    except errors.DriverError as error:
        raise error.with_traceback(None) from None


def _load(driver: type, parameters: Mapping[str, object]) -> Program:
    spec = binding.spec_of(driver)
    try:
        location, text = locate_source(spec)
    except ValueError as error:
        raise errors.DriverError(str(error)) from None
    if text is not None:
        cause = f"`{spec.__name__}` has no source file"
        raise binding.error_at(driver, cause, "write it to a file, and import it from there")
    overrides = tuple((name, _format_parameter(value)) for name, value in parameters.items())
    return prepare_single_spec(location, overrides).program


def _format_parameter(value: Any) -> str:  # noqa: ANN401  # any literal
    return format_override(tuple(value) if type(value) is list else value)


def _connect(
    program: Program,
    driver: type[Drives[Any]],
    construct: Callable[[], Drives[Any]],
    exclude: Collection[str],
    depth: int | None,
) -> Harness:
    model, module = spec_model(program), program.module
    methods = binding.find_methods(driver, model.signature, exclude)
    dictated = {index for index, method in methods.items() if method.takes_choices}
    graph = Graph(model, methods.keys(), dictated, _key_fields(module), depth)
    translator = binding.Translator(program, binding.spec_of(driver))
    parameters = {name: to_public_value(value) for name, value in module.parameters}

    def new_driver() -> Drives[Any]:
        instance = construct()
        vars(instance).update(parameters=parameters, _elements=translator.elements)
        return instance

    comparison = binding.Comparison(program.classes)
    return Harness(graph, module, driver, new_driver, methods, comparison, translator)


def _key_fields(module: Module) -> list[int] | None:
    """Return the fields that determine behaviour, or `None` if whole states must be kept apart.

    Timeouts and constraints can depend on ghosts, and values on the Python tier omit details such
    as the order of a dict.
    """
    fields = [index for index, field in enumerate(module.fields) if not field.ghost]
    may_read_ghosts = module.timeouts() or module.claims_of_kind(ClaimKind.CONSTRAINT)
    is_exact = module.has_bodies and not may_read_ghosts
    return fields if is_exact and len(fields) < len(module.fields) else None


def _run(harness: Harness, program: Program, runs: TourRuns | RandomRuns, shrink_runs: int) -> None:
    __tracebackhide__ = True
    tour, depth, failure = None, None, None
    edges: list[Edge] = []
    try:
        if isinstance(runs, TourRuns):
            edges = _all_edges(harness.graph, runs.limit)
            _add_refusable_calls(harness, program, edges)
            tour, depth = Tour(harness, runs.tries, runs.limit), runs.depth
            tour.run()
        else:
            if any(method.refusals is not None for method in harness.methods.values()):
                sample = [*islice(harness.graph.breadth_first(), _SAMPLED_EDGES)]
                _add_refusable_calls(harness, program, sample)
            run_examples(harness, runs)
    except Divergence as divergence:
        failure = divergence
    # Outside the handler, so that the report is not chained to the first divergence.
    if failure is not None:
        failure, is_shortest = shrink(harness, failure, shrink_runs)
        raise _to_failure(harness, failure, is_shortest) from failure.error
    if not harness.steps:
        cause = "no step was taken, so nothing was tested"
        fix = "exclude fewer actions, and have `state()` distinguish the initial states"
        raise errors.driver_error(cause, fix)
    print(summary(harness, tour, edges, depth))  # noqa: T201  # pytest captures it
    for message in gaps(harness, tour, edges):
        warnings.warn(
            errors.UnreachedWarning(f"{harness.driver.__name__}: {message}"), stacklevel=1
        )


def _all_edges(graph: Graph, limit: int) -> list[Edge]:
    starts = sum(map(len, graph.edges(graph.root).values()))
    edges = [*islice(graph.breadth_first(), starts + limit + 1)]
    if len(edges) > starts + limit:
        raise too_many_transitions(limit)
    return edges


def _add_refusable_calls(harness: Harness, program: Program, edges: Sequence[Edge]) -> None:
    """Register the arguments that each refusing action has in `edges`, or by its types."""
    for index, method in harness.methods.items():
        if method.refusals is not None and index != INIT_ACTION:
            seen = dict.fromkeys(call for _, call, _ in edges if call.action == index)
            arguments = [*_typed_bindings(program, index), *(call.arguments for call in seen)]
            harness.graph.add_refusable(index, arguments)


def _typed_bindings(program: Program, index: int) -> Iterable[tuple[object, ...]]:
    """Return the bindings of an action, or none if they range over a collection in the state."""
    function = program.module.actions[index].function
    if program.runtime is not None:
        return program.runtime.bindings(function.name) or ()
    if any((function.name, parameter.name) in program.domains for parameter in function.parameters):
        return ()
    rows = all_bindings(function, program.classes)
    return [row for row in rows if program.admits(function.name, row)]


# --- The text of a failure, and of what a passing test has covered.


def _to_failure(harness: Harness, divergence: Divergence, is_shortest: bool) -> errors.DriveFailure:
    rows, count = [*divergence.rows], len(divergence.calls) - 1
    if count == 0 and harness.runs > 1:
        rows.append(("note", "an earlier start succeeded: does `start` reset everything?"))
    if count == 0:
        where = "at the start"
    else:
        quality = "every shorter sequence passed" if is_shortest else "the shortest found"
        where = f"after {count_text(count, 'step')} ({quality})"
    parts = (
        f"{harness.driver.__name__} differs from {harness.module.name}",
        f"{where}:\n",
        f"{format_calls(divergence.lines)}\n",
        *(errors.wrap(f"{label:<15} ", text) for label, text in rows),
    )
    return errors.DriveFailure("\n".join(parts), tuple(call.text for call in divergence.calls[1:]))


def summary(harness: Harness, tour: Tour | None, edges: Sequence[Edge], depth: int | None) -> str:
    """Return what a passing test has done; `edges` are those that a tour was to cover."""
    rows = [("ran", f"{count_text(harness.steps, 'step')} in {count_text(harness.runs, 'run')}")]
    if tour is not None:
        steps = [edge for edge in edges if edge[1].action != INIT_ACTION]
        covered = [step for step in steps if step in tour.covered]
        text = f"{len(covered):,} of {count_text(len(steps), 'transition')}"
        if depth is not None:
            text += f" within {count_text(depth, 'step')}"
        if ambiguous := sum(edge not in tour.identified for edge in covered):
            text += f"; `state()` cannot tell {ambiguous:,} of them from others"
        rows.append(("covered", text))
    if ignored := [name for name in harness.indexes if name not in harness.compared]:
        rows.append(("not compared", ", ".join(ignored)))
    actions = enumerate(harness.module.actions)
    if excluded := [action.name for index, action in actions if index not in harness.methods]:
        rows.append(("excluded", ", ".join(excluded)))
    head = f"{harness.driver.__name__} agrees with {harness.module.name}"
    return "\n".join([head, *(errors.wrap(f"{label:<13} ", text) for label, text in rows)])


def gaps(harness: Harness, tour: Tour | None, edges: Sequence[Edge]) -> Iterator[str]:
    """Yield a message for each kind of thing that a passing test has left untested."""
    actions = harness.module.actions
    methods = [pair for pair in harness.methods.items() if pair[0] != INIT_ACTION]
    if names := [actions[index].name for index, _ in methods if index not in harness.taken]:
        yield f"actions never taken: {', '.join(names)}"
    refusing = (index for index, method in methods if method.refusals is not None)
    if names := [actions[index].name for index in refusing if index not in harness.refused]:
        yield f"actions with `@refuses` never called while disabled: {', '.join(names)}"
    if tour is not None and (unreached := [edge for edge in edges if edge not in tour.covered]):
        # The others lie behind these.
        reached = {harness.graph.root, *(target for _, _, target in tour.covered)}
        nearest = [edge for edge in unreached if edge[0] in reached][:_MAX_UNREACHED_SHOWN]
        lines = (errors.wrap("  - ", _describe_edge(harness, edge)) for edge in nearest)
        count = sum(call.action != INIT_ACTION for _, call, _ in unreached)
        head = count_text(count, "transition")
        if count < len(unreached):
            head += f" and {count_text(len(unreached) - count, 'initial state')}"
        yield "\n".join([f"{head} never reached, starting with:", *lines])


def _describe_edge(harness: Harness, edge: Edge) -> str:
    source, call, target = edge
    names = [field.name for field in harness.module.fields]
    # Show the fields in which this outcome differs from the others.
    varying = {
        name: value
        for other in harness.graph.edges(source)[call]
        for name, value, _ in state_diff(names, target.values, other.values)
        if name in harness.indexes
    }
    text = ", ".join(taken.text for taken in (*source.path()[1:], call))
    outcome = ", ".join(f"{name} = {format_value(value)}" for name, value in varying.items())
    return f"{text} giving {outcome}" if outcome else text
