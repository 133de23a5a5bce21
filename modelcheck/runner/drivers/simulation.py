"""Random simulation of a spec, by the Python engine or with a compiled stepper."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from modelcheck.engines.options import Options
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.random_walk import SimulationOptions, Stepper, run_random_walks
from modelcheck.limits import STOP_EXCEPTIONS, Deadline, ProgressObserver, stop_reason
from modelcheck.liveness.checker import inconclusive_liveness
from modelcheck.results.verdict import Method, Reason, Result
from modelcheck.runner.drivers.python import empty_result


def simulate(
    program: Program,
    options: SimulationOptions,
    observer: ProgressObserver | None = None,
    make_stepper: Callable[[TransitionSystem], Stepper] | None = None,
) -> Result:
    """Check `program` on random walks.  Liveness claims are reported as inconclusive."""
    deadline = Deadline.start(options.limits, observer)
    try:
        model, stepper = deadline.run_with_limits(lambda: spec_model(program)), None
        if make_stepper is not None:
            with model.activate():
                stepper = deadline.run_with_limits(lambda: make_stepper(model.system))
        result = run_random_walks(model, options, deadline, stepper)
    except STOP_EXCEPTIONS as error:
        selection = Options(options.limits, properties=options.properties)
        return replace(
            empty_result(program, selection, stop_reason(error)), method=Method.SIMULATION
        )
    reason = result.stopped or Reason.SIMULATION
    liveness = inconclusive_liveness(program.module, options.properties, reason)
    return replace(result, properties=result.properties + liveness)
