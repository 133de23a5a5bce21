"""`mc replay`: replay a saved trace against a spec."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

import click

from modelcheck.cli import options
from modelcheck.cli.output import print_note
from modelcheck.cli.report_on_failure import ReportCommand
from modelcheck.cli.report_writer import ReportWriter
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.quoting import quote_names

if TYPE_CHECKING:
    from collections.abc import Callable

    from modelcheck.commands.replay.command import LoadedTrace
    from modelcheck.commands.replay.cross_replay import CrossReplay
    from modelcheck.commands.replay.external import ExternalReplay
    from modelcheck.manifests.parameters import RawParameters
    from modelcheck.report.terminal import RenderOptions
    from modelcheck.results.outcome import Outcome
    from modelcheck.runner.spec_loading import PreparedSpec
    from modelcheck.semantics.trace import Trace

_ONE_LINE: Final = 10_000
"""A width at which nothing is wrapped."""

_EPILOG = """\b
Examples:
  mc init specs/isis --from isis          copy the example spec
  mc check specs/isis.py::WithoutTieBreak --report json -o run.json
  mc replay specs/isis.py::WithoutTieBreak run.json
  mc replay specs/isis.py::WithoutTieBreak run.json --report html -o run.html
  mc replay specs/isis.py run.json        does the fixed spec still allow it?
  mc replay specs/isis.py --trace run.json --property held_back_final
  mc check specs/isis.py --property done --report itf -o done.itf.json
  mc replay specs/isis.py done.itf.json   a trace in ITF, or from TLC

Exit codes: 0 every step is allowed, 12 a step is not allowed, 20 undecided (a lasso with omitted
fields).
"""


@click.command("replay", cls=ReportCommand, epilog=_EPILOG)
@options.spec_argument
@click.argument("file", required=False, type=click.Path(path_type=Path), metavar="TRACE")
@click.option("--trace", type=click.Path(path_type=Path), metavar="FILE", help="The same as TRACE.")
@options.trace_name_option
@options.parameter_option
@options.report_options(*options.CHECK_FORMATS)
@options.full_option
@options.show_option
@options.color_option
def command(
    *,
    spec: str,
    file: Path | None,
    trace: Path | None,
    name: str | None,
    parameters: RawParameters,
    show: str | None,
    writer: ReportWriter,
) -> int:
    """Replay TRACE, a saved JSON report, step by step against SPEC.

    TRACE may also be the output of TLC (plain, -tool or -dumpTrace json), or an ITF trace from
    Apalache or Quint.

    The first step that SPEC does not allow is reported. The trace may come from another class of
    the same protocol, such as a variant.
    """
    from modelcheck.commands.replay import command as traces
    from modelcheck.runner.spec_runner import validate_show

    path = file or trace
    if path is None or (file is not None and trace is not None):
        message = "expected exactly one trace: mc replay SPEC TRACE"
        raise click.UsageError(message)
    text = traces.read_trace_file(path)
    if '"schema": "modelcheck/' not in text:
        from modelcheck.commands.replay import external as foreign  # seldom needed

        first = foreign.first_simulated_trace(text)
        external = foreign.replay_external_trace(spec, parameters, path, first or text)
        if external is not None:
            validate_show(external.spec, show)
            if first:
                print_note("the file has several traces; only the first is replayed")
            return _report(writer, _external_replay(external, show))
    loaded = traces.load_or_cross_replay(spec, parameters, path, name)
    validate_show(loaded.spec, show)
    for note in loaded.notes:
        print_note(note)
    if isinstance(loaded, traces.LoadedTrace):
        return _report(writer, _saved_replay(loaded, show))
    return _report(writer, _cross_replay(loaded, show))


class _Failure(NamedTuple):
    """Why a replay has not accepted a trace."""

    exit_code: ExitCode
    why: str

    @classmethod
    def at_step(cls, number: int) -> _Failure:
        return cls(ExitCode.SAFETY, f"the spec does not allow step {number} of the trace")


class _Replay(NamedTuple):
    """A finished replay: its text report, and the trace if the spec allows it."""

    text: Callable[[RenderOptions], str]
    result: LoadedTrace | _Failure


def _report(writer: ReportWriter, replay: _Replay) -> int:
    """Write the reports, and return the exit code, which is the same in every format."""
    from modelcheck.commands.replay.outcome import replay_outcome
    from modelcheck.report.errors import NoResult
    from modelcheck.report.no_verdict import NoVerdict, NoVerdictReason

    code, result = ExitCode.HOLDS, replay.result
    outcomes: list[Outcome] = []
    failures: list[NoVerdict] = []
    if isinstance(result, _Failure):
        code = result.exit_code
        error = NoResult(result.why, "for the details, run `mc replay` with a text report")
        failures.append(NoVerdict(writer.subject, NoVerdictReason.REFUSED, code, (error,)))
    elif not writer.is_text:
        outcomes.append(replay_outcome(result, writer.render_options.show))
        writer.render_options = replace(writer.render_options, selected=frozenset({result.name}))

    def render(form: str, layout: RenderOptions) -> str:
        match form, failures:
            case "text", _:
                return replay.text(layout)
            case "summary", _:
                return replay.text(replace(layout, width=_ONE_LINE)).partition("\n")[0]
            case _, [failure]:
                return writer.renderers.render_no_verdict(failure, form)
            case _:
                return writer.renderers.render(outcomes[0], form, layout)

    writer.report(render)
    writer.conclude(outcomes, failures)
    return code


def _with_values(spec: PreparedSpec, trace: Trace, show: str | None) -> Trace:
    from modelcheck.runner.shown_expressions import ShownExpressions

    return ShownExpressions(spec, show).in_trace(trace)


def _saved_replay(loaded: LoadedTrace, show: str | None) -> _Replay:
    """Replay a trace of the spec's own class."""
    from modelcheck.commands.replay import command as traces
    from modelcheck.engines.replay import RejectedStep, StateMismatch
    from modelcheck.report.text import replay as replay_text
    from modelcheck.runner.histories import with_events

    module = loaded.spec.loaded.module
    result = traces.replay_trace(loaded)
    if isinstance(result, RejectedStep):
        why = result.reason
        reason = why.fields if isinstance(why, StateMismatch) else why.message
        steps = traces.with_replayed_prefix(loaded, result)
        steps = with_events(loaded.spec, steps, allowed=result.step)
        allowed = _with_values(loaded.spec, replace(steps, steps=steps.steps[: result.step]), show)
        steps = replace(steps, steps=(*allowed.steps, *steps.steps[result.step :]))

        def rejection(layout: RenderOptions) -> str:
            guard = traces.explain_disabled_step(loaded, result, layout.width)
            return replay_text.rejected_step_text(module, steps, result.step, reason, layout, guard)

        return _Replay(rejection, _Failure.at_step(result.step))
    steps = with_events(loaded.spec, result.trace)
    violation = traces.explain_replayed_guarantee(loaded, steps)
    steps = _with_values(loaded.spec, steps, show)
    text = partial(
        replay_text.accepted_trace_text, module, steps, loop=loaded.loop, violation=violation
    )
    return _Replay(text, replace(loaded, trace=result.trace))


def _external_replay(replay: ExternalReplay, show: str | None) -> _Replay:
    """Describe the replay of another checker's trace."""
    from modelcheck.commands.replay.action_inference import NoMatchingStep, Undecided
    from modelcheck.commands.replay.command import LoadedTrace
    from modelcheck.report.saved_traces import PLAIN_TRACE_NAME
    from modelcheck.report.text import replay as replay_text
    from modelcheck.runner.histories import with_events

    spec, result, trace = replay.spec, replay.result, replay.trace
    module = spec.loaded.module
    if replay.omitted:
        names = quote_names(replay.omitted)
        print_note(f"the trace omits {names}; every possible value is tried")
    if isinstance(result, Undecided):
        failure = _Failure(ExitCode.INCONCLUSIVE, "no state of the trace's loop has repeated")

        def undecided(_: RenderOptions) -> str:
            return replay_text.undecided_lasso_text(result.rounds)

        return _Replay(undecided, failure)
    if isinstance(result, NoMatchingStep):
        closes_loop = result.rounds > 0 and result.number == trace.loop
        action = trace.loop_action if closes_loop else trace.actions[result.number]
        target = "the state that closes the loop" if closes_loop else "the recorded state"
        if repetition := result.rounds - closes_loop:
            target += f", in iteration {repetition + 1} of the loop"
        before = _with_values(spec, with_events(spec, result.before), show)
        details = module, before, action, result.nearest, result.differing
        text = partial(replay_text.unreachable_state_text, *details, target=target)
        return _Replay(text, _Failure.at_step(len(before.steps)))
    steps = _with_values(spec, with_events(spec, result.trace), show)
    text = partial(replay_text.accepted_trace_text, module, steps, loop=result.loop)
    return _Replay(text, LoadedTrace(spec, PLAIN_TRACE_NAME, result.trace, loop=result.loop))


def _cross_replay(replay: CrossReplay, show: str | None) -> _Replay:
    """Describe the replay of another class's trace."""
    from modelcheck.commands.replay.command import LoadedTrace
    from modelcheck.commands.replay.cross_replay import summarize_cross_replay
    from modelcheck.report.text import replay as replay_text

    spec, result = replay.spec, replay.result
    steps = _with_values(spec, result.trace, show)

    def text(layout: RenderOptions) -> str:
        summary = replace(summarize_cross_replay(replay, layout.width), allowed=steps)
        return replay_text.cross_replay_text(spec.loaded.module, summary, layout)

    # Another class may reach other states, but the trace's own class must not.
    is_own = replay.saved_class == spec.loaded.module.name
    if failure := result.refused or (is_own and result.divergence):
        return _Replay(text, _Failure.at_step(failure.step))
    allowed = LoadedTrace(spec, replay.name, result.trace, replay.binding, loop=replay.loop)
    return _Replay(text, allowed)
