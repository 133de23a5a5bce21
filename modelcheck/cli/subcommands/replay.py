"""`mc replay`: replay a saved trace against a spec."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import click

from modelcheck.cli.options import (
    color_option,
    full_option,
    parameter_option,
    spec_argument,
)
from modelcheck.cli.output import emit, print_error, terminal_options
from modelcheck.source.exit_codes import ExitCode

if TYPE_CHECKING:
    from modelcheck.commands.cross_replay import CrossReplay
    from modelcheck.commands.external_replay import ExternalReplay
    from modelcheck.manifests.parameters import RawParameters
    from modelcheck.report.terminal.layout import RenderOptions

_EPILOG = """\b
Examples:
  mc check specs/isis.py::WithoutTieBreak --report json -o run.json
  mc replay specs/isis.py::WithoutTieBreak run.json
  mc replay specs/isis.py run.json     does the mended spec still allow it?
  mc replay specs/isis.py --trace lecture.json --property overtaken
  mc replay specs/isis.py tlc.out      a run that TLC prints, or one in ITF
\b
Exit codes: 0 every step is allowed, 12 one is not,
20 a loop over omitted fields is undecided.
"""


@click.command("replay", epilog=_EPILOG)
@spec_argument
@click.argument("file", required=False, type=click.Path(path_type=Path), metavar="TRACE")
@click.option("--trace", type=click.Path(path_type=Path), metavar="FILE", help="The same as TRACE.")
@click.option("--property", "name", metavar="NAME", help="The run of this claim or cover.")
@parameter_option
@full_option
@color_option
def command(
    *,
    spec: str,
    file: Path | None,
    trace: Path | None,
    name: str | None,
    given: RawParameters,
    color: str,
    full: bool,
) -> int:
    """Take the run in TRACE, a saved JSON report, again: step by step, by running SPEC.

    TRACE may also be what TLC prints (also with -tool) or writes with -dumpTrace json, or a
    trace in ITF, as Apalache and Quint write it.

    The first step that SPEC does not allow is named.  The run may be one of another class
    of the same protocol: of a broken twin, say.
    """
    from modelcheck.commands.replay import (
        LoadedTrace,
        explain_disabled_step,
        load_or_cross_replay,
        replay_trace,
        text_of,
    )
    from modelcheck.explicit.traces.replay import Refused, StateMismatch
    from modelcheck.report.text.replay import accepted_text, rejected_step_text

    path = file or trace
    if path is None or (file is not None and trace is not None):
        message = "name one saved report: mc replay SPEC TRACE"
        raise click.UsageError(message)
    on = terminal_options(color, is_full=full)
    text = text_of(path)
    if '"schema": "modelcheck/' not in text:
        from modelcheck.commands.external_replay import replay_external_trace  # seldom needed

        told = replay_external_trace(spec, given, path, text)
        if told is not None:
            return _print_external_replay(told, on)
    run = load_or_cross_replay(spec, given, path, name)
    for note in run.notes:
        print_error(f"note: {note}")
    if not isinstance(run, LoadedTrace):
        return _print_cross_replay(run, on)
    module = run.ready.loaded.module
    found = replay_trace(run)
    if isinstance(found, Refused):
        why = found.why.fields if isinstance(found.why, StateMismatch) else found.why.message
        guard = explain_disabled_step(run, found, on.width)
        emit(rejected_step_text(module, run.trace, found.step, why, on, guard))
        return ExitCode.SAFETY
    emit(accepted_text(module, found.trace, on, run.loop))
    return ExitCode.HOLDS


def _print_external_replay(told: ExternalReplay, on: RenderOptions) -> int:
    """Say what the spec makes of a run that another checker has found."""
    from modelcheck.explicit.traces.action_inference import NoMatchingStep, Undecided
    from modelcheck.report.text.replay import accepted_text, diverged_text, undecided_text

    module, found, trace = told.ready.loaded.module, told.found, told.told
    if told.omitted:
        names = ", ".join(f"`{name}`" for name in told.omitted)
        print_error(f"note: the trace omits {names}; every possible value is tried")
    if isinstance(found, Undecided):
        emit(undecided_text(found.rounds))
        return ExitCode.INCONCLUSIVE
    if isinstance(found, NoMatchingStep):
        closes_loop = found.rounds > 0 and found.number == trace.loop
        action = trace.loop_action if closes_loop else trace.actions[found.number]
        target = "the state that closes the loop" if closes_loop else "the state that is told"
        if repetition := found.rounds - closes_loop:
            target += f", in round {repetition + 1} of the loop"
        emit(
            diverged_text(module, found.before, action, found.nearest, found.differing, on, target)
        )
        return ExitCode.SAFETY
    emit(accepted_text(module, found.trace, on, found.loop))
    return ExitCode.HOLDS


def _print_cross_replay(found: CrossReplay, on: RenderOptions) -> int:
    """Say what a class makes of the run of another one."""
    from modelcheck.commands.cross_replay import summarize_cross_replay
    from modelcheck.report.text.cross_replay import cross_replay_text

    emit(cross_replay_text(found.ready.loaded.module, summarize_cross_replay(found, on.width), on))
    return ExitCode.HOLDS if found.attempted.refused is None else ExitCode.SAFETY
