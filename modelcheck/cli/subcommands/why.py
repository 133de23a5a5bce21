"""`mc why`: minimize and explain a counterexample."""

from __future__ import annotations

from dataclasses import replace

import click

from modelcheck.cli import options
from modelcheck.cli.output import emit, emit_utf8, print_error, print_note, terminal_options
from modelcheck.cli.param_types import NonEmptyStringType
from modelcheck.engines.options import EngineOptions
from modelcheck.host.overrun import enforced
from modelcheck.manifests.parameters import RawParameters
from modelcheck.results.verdict import Limits
from modelcheck.source.exit_codes import ExitCode

_EPILOG = """\b
Examples:
  mc init specs/isis --from isis           copy the example spec
  mc check specs/isis.py::WithoutTieBreak --report json -o run.json
  mc why run.json
  mc why run.json --property one_agreed_priority
  mc why specs/isis.py::WithoutTieBreak    run the check first

Exit codes: 0 explained, 12 the spec no longer allows the trace, 20 limit reached.
"""


@click.command("why", epilog=_EPILOG)
@click.argument("run", metavar="RUN", type=NonEmptyStringType())
@options.trace_name_option
@click.option(
    "--spec", metavar="SPEC", type=NonEmptyStringType(), help="The spec's path, if it has moved."
)
@options.parameter_option
@options.drop_option()
@options.hunt_option
@options.seed_option
@options.resource_limit_options
@options.max_states_option(
    help="Search up to N states for continuations that satisfy the claim (default: 5000)."
)
@click.option("--json", "as_json", is_flag=True, help="Print only JSON.")
@options.color_option
def command(
    *,
    run: str,
    name: str | None,
    spec: str | None,
    parameters: RawParameters,
    drops_dead_messages: bool,
    hunt: bool,
    seed: int,
    limits: Limits,
    as_json: bool,
    color: str,
) -> int:
    """Minimize and explain the counterexample in RUN, a saved JSON report or a spec.

    Show which steps are needed to violate the claim, after which step the violation is unavoidable,
    and what could have averted it just before.

    To explain an error code such as MC120, use `mc explain`.
    """
    from modelcheck.commands.why import explain_counterexample, load_counterexample
    from modelcheck.engines.replay import RejectedStep
    from modelcheck.report.why import why_json, why_text

    counterexample = load_counterexample(
        run,
        spec,
        parameters,
        name,
        replace(limits, states=None),
        seed if hunt else None,
        EngineOptions(drops_dead_messages=drops_dead_messages),
    )
    for note in counterexample.notes:
        print_note(note)
    with enforced(limits.seconds, limits.memory_bytes):
        explanation = explain_counterexample(counterexample, limits)
    if isinstance(explanation, RejectedStep):
        print_error(
            f"step {explanation.step} of the trace is not allowed: {explanation.reason.message}"
        )
        return ExitCode.SAFETY
    exit_code = ExitCode.HOLDS if explanation.is_complete else ExitCode.INCONCLUSIVE
    if as_json:
        emit_utf8(why_json(counterexample.spec.spec, explanation, exit_code))
        return exit_code
    loaded = counterexample.spec.loaded
    emit(why_text(loaded.module, loaded.sources, explanation, terminal_options(color)))
    return exit_code
