"""One test: load the spec, connect the driver, run the sequences and report."""

from __future__ import annotations

import warnings
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from itertools import islice
from typing import Any, Final

from modelcheck.api.result_conversion import to_public_value
from modelcheck.api.spec_source import locate_source
from modelcheck.commands.common.loader import prepare_single_spec, read_diagnostic_sources
from modelcheck.explicit.cpython.loaded_spec import Program
from modelcheck.explicit.cpython.parameter_domains import all_bindings
from modelcheck.explicit.cpython.spec_model import spec_model
from modelcheck.explicit.model import INIT_ACTION
from modelcheck.frontend.loader.parameter_overrides import format_override
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Module
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.render import render_diagnostics
from modelcheck.testing.driving import reports
from modelcheck.testing.driving.comparison import Comparison
from modelcheck.testing.driving.driver import Drives
from modelcheck.testing.driving.errors import DriverError, UnreachedWarning, driver_error
from modelcheck.testing.driving.execution import Divergence, Harness
from modelcheck.testing.driving.graph import Edge, Graph
from modelcheck.testing.driving.methods import error_at, find_methods, spec_of
from modelcheck.testing.driving.random_runs import run_examples
from modelcheck.testing.driving.shrinking import shrink
from modelcheck.testing.driving.strategies import RandomRuns, TourRuns
from modelcheck.testing.driving.tour import Tour, too_many_transitions
from modelcheck.testing.driving.translation import Translator

_SAMPLED_EDGES: Final = 2000
"""The number of transitions in which random runs look for the arguments of refusable calls."""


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
        raise DriverError(render_diagnostics(error.diagnostics, sources)) from None
    except DriverError as error:
        raise error.with_traceback(None) from None


def _load(driver: type, parameters: Mapping[str, object]) -> Program:
    spec = spec_of(driver)
    try:
        location, text = locate_source(spec)
    except ValueError as error:
        raise DriverError(str(error)) from None
    if text is not None:
        cause = f"`{spec.__name__}` has no source file"
        raise error_at(driver, cause, "write it to a file, and import it from there")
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
    methods = find_methods(driver, model.signature, exclude)
    dictated = {index for index, method in methods.items() if method.takes_choices}
    graph = Graph(model, methods.keys(), dictated, _key_fields(module), depth)
    translator = Translator(program, spec_of(driver))
    parameters = {name: to_public_value(value) for name, value in module.parameters}

    def new_driver() -> Drives[Any]:
        instance = construct()
        vars(instance).update(parameters=parameters, _elements=translator.elements)
        return instance

    comparison = Comparison(program.classes)
    return Harness(graph, module, driver, new_driver, methods, comparison, translator)


def _key_fields(module: Module) -> list[int] | None:
    """Return the fields that determine behaviour, or `None` if whole states must be kept apart.

    Timeouts and constraints can depend on ghosts, and values on the Python tier omit details such
    as the order of a dict.
    """
    fields = [index for index, each in enumerate(module.fields) if not each.ghost]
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
            if any(each.refusals is not None for each in harness.methods.values()):
                sample = [*islice(harness.graph.breadth_first(), _SAMPLED_EDGES)]
                _add_refusable_calls(harness, program, sample)
            run_examples(harness, runs)
    except Divergence as divergence:
        failure = divergence
    if failure is not None:
        failure, is_shortest = shrink(harness, failure, shrink_runs)
        raise reports.to_failure(harness, failure, is_shortest) from failure.error
    if not harness.steps:
        cause = "no step was taken, so nothing was tested"
        fix = "exclude fewer actions, and have `state()` distinguish the initial states"
        raise driver_error(cause, fix)
    print(reports.summary(harness, tour, edges, depth))  # noqa: T201  # pytest captures it
    for message in reports.gaps(harness, tour, edges):
        warnings.warn(UnreachedWarning(f"{harness.driver.__name__}: {message}"), stacklevel=1)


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
            arguments = [*_typed_bindings(program, index), *(each.arguments for each in seen)]
            harness.graph.add_refusable(index, arguments)


def _typed_bindings(program: Program, index: int) -> Iterable[tuple[object, ...]]:
    """Return the bindings of an action, or none if they range over a collection in the state."""
    function = program.module.actions[index].function
    if program.runtime is not None:
        return program.runtime.bindings(function.name) or ()
    if any((function.name, each.name) in program.domains for each in function.parameters):
        return ()
    return all_bindings(function, program.classes)
