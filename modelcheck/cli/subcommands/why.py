"""`mc why`: minimize and explain a counterexample."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from modelcheck.cli.options import color_option, parameter_option, resource_limit_options
from modelcheck.cli.output import emit, emit_utf8, print_error, terminal_options
from modelcheck.cli.param_types import NonEmptyStringType
from modelcheck.semantics.results.verdict import Limits
from modelcheck.source.exit_codes import ExitCode

if TYPE_CHECKING:
    from modelcheck.manifests.parameters import RawParameters

_EPILOG = """\b
Examples:
  mc check specs/isis.py::WithoutTieBreak --report json -o run.json
  mc why run.json
  mc why run.json --property pairwise_total_order
  mc why specs/isis.py::WithoutTieBreak    checks it first
\b
Exit codes: 0 it is explained, 12 the spec does not allow the run any more, 20 a limit came first.
"""


@click.command("why", epilog=_EPILOG)
@click.argument("run", metavar="RUN", type=NonEmptyStringType())
@click.option("--property", "name", metavar="NAME", help="The run of this claim or cover.")
@click.option(
    "--spec", metavar="SPEC", type=NonEmptyStringType(), help="The spec, if it is not where it was."
)
@parameter_option
@resource_limit_options
@click.option(
    "--max-states",
    type=click.IntRange(min=1),
    metavar="N",
    help="Look at N states for ways on that keep the claim; by default, 5000.",
)
@click.option("--json", "as_json", is_flag=True, help="Print it as JSON, and nothing else.")
@color_option
def command(
    *,
    run: str,
    name: str | None,
    spec: str | None,
    given: RawParameters,
    seconds: float | None,
    memory: int | None,
    max_states: int | None,
    as_json: bool,
    color: str,
) -> int:
    """Say which steps of RUN, a saved JSON report, are needed to break the claim.

    Also since which step every way on breaks it, and what could have averted that just before.
    """
    from modelcheck.commands.why import explain_counterexample, load_counterexample
    from modelcheck.explicit.traces.replay import Refused
    from modelcheck.report.text.why import why_text

    limits = Limits(max_states, None, seconds, memory)
    shown = load_counterexample(run, spec, given, name, Limits(None, None, seconds, memory))
    for note in shown.notes:
        print_error(f"note: {note}")
    found = explain_counterexample(shown, limits)
    if isinstance(found, Refused):
        print_error(f"step {found.step} of the run is not allowed: {found.why.message}")
        return ExitCode.SAFETY
    ending = ExitCode.HOLDS if found.is_complete else ExitCode.INCONCLUSIVE
    if as_json:
        from modelcheck.report.json_why import why_json

        emit_utf8(why_json(shown.ready.spec, found, ending))
        return ending
    loaded = shown.ready.loaded
    emit(why_text(loaded.module, loaded.sources, found, terminal_options(color)))
    return ending
