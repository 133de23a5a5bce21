"""`mc debug`: open pdb at one step of a trace."""

from __future__ import annotations

import pdb  # noqa: T100  # this command exists to open pdb
from fnmatch import fnmatch
from pathlib import Path
from typing import TYPE_CHECKING

import click

from modelcheck.cli import options
from modelcheck.cli.output import emit, print_error, print_note
from modelcheck.conformance.request import ConformRequest, LogOptions
from modelcheck.host.overrun import exempt
from modelcheck.results.verdict import Limits
from modelcheck.runner.errors import ExclusiveOptions
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Callable
    from types import FrameType, TracebackType

    from modelcheck.manifests.parameters import RawParameters
    from modelcheck.traces.debugger_setup import DebugCall

_EPILOG = """\b
Examples:
  mc init specs/isis --from isis                    copy the example spec
  mc debug specs/isis.py::WithoutTieBreak           the last step of its trace
  mc debug specs/isis.py --property done --step 1   step 1 of a cover's trace
  mc debug specs/isis.py::WithoutTieBreak --property total_order --step 7
  mc debug specs/isis.py --model large --property held_back_final
  mc check specs/isis.py::WithoutTieBreak --report json -o run.json
  mc debug specs/isis.py::WithoutTieBreak --trace run.json --step 3
  echo '{"event": "propose"}' > a.jsonl             a log that differs
  mc debug specs/isis.py --log a.jsonl              the step that differs

Debugger commands: `n` next line, `s` step into a helper, `p self` or `p self.field` print the
state, `p old(self).field` print the previous state in a step invariant, `c` continue, `q` quit.
If a claim raises an exception, the debugger opens in the claim.
"""

_SKIPPED_MODULES = (
    *("modelcheck", "modelcheck.*", "bdb", "namedtuple_*"),
    *("abc", "_collections_abc", "collections", "enum", "functools", "typing", "asyncio.events"),
)
"""Glob patterns of the modules that `s` does not step into and `w` does not show."""


@click.command("debug", epilog=_EPILOG)
@options.spec_argument
@options.trace_name_option
@click.option(
    "--step", type=click.IntRange(min=0), metavar="N", help="Step to debug (default: last)."
)
@click.option(
    "--trace", type=click.Path(path_type=Path), metavar="FILE", help="Load the trace from a report."
)
@options.model_option
@options.drop_option()
@options.hunt_option
@options.seed_option
@click.option(
    "--log",
    "logs",
    type=click.Path(readable=False),
    multiple=True,
    metavar="LOG",
    help="Debug the event that `mc conform` blames in this file or folder.  Repeatable.",
)
@options.log_options
@options.parameter_option
@options.limit_options
@options.engine_options
def command(
    *,
    spec: str,
    name: str | None,
    step: int | None,
    trace: Path | None,
    model: str | None,
    hunt: bool,
    seed: int,
    logs: tuple[str, ...],
    parameters: RawParameters,
    limits: Limits,
    **flags: options.Flag,
) -> int:
    """Open pdb at the first line of a step of a trace; `oneof` replays the recorded choices.

    When the step ends, print what it changed and the value of the claim. The trace is the one that
    `mc check` prints with the same options.  With --log, the step is that of the logged event which
    the spec does not explain.
    """
    log_options: LogOptions = flags.pop("options")
    if logs:
        others = {"--property": name, "--step": step, "--trace": trace, "--model": model}
        for option, value in {**others, "--max-depth": limits.depth}.items():
            if value is not None:
                reason = "the log determines the trace, the step and the sizes"
                raise ConfigError(ExclusiveOptions("--log", option, reason))
        return _debug_log(ConformRequest(spec, logs, parameters, log_options, limits))
    if log_options != LogOptions():
        message = (
            "--process-by-file, --strict-fail, --map, --split, --skew, --hidden, --ignore and the "
            "--*-key options need --log"
        )
        raise click.UsageError(message)
    from modelcheck.commands.debug import prepare_breakpoint
    from modelcheck.commands.replay.command import find_trace, load_saved_trace
    from modelcheck.engines.replay import RejectedStep
    from modelcheck.report.text import replay

    if trace is not None:
        if model is not None:
            reason = "a saved trace uses the parameters it was saved with"
            raise ConfigError(ExclusiveOptions("--trace", "--model", reason))
        loaded = load_saved_trace(spec, parameters, trace, name)
    else:
        engine = options.pop_engine_options({**flags, "cross_check": 0})
        loaded = find_trace(spec, parameters, name, engine, limits, model, seed if hunt else None)
    for note in loaded.notes:
        print_note(note)
    stop = prepare_breakpoint(loaded, step)
    module, entry = loaded.spec.loaded.module, stop.entry
    if isinstance(entry, RejectedStep):
        print_error(f"step {entry.step} of the trace is not allowed: {entry.reason.message}")
        return ExitCode.SAFETY
    if stop.claim is not None:
        emit(replay.debug_claim_banner(module, loaded.trace, stop.claim, loaded.binding))
        _run_in_debugger(entry, "the claim", lambda returned: f"the claim returns {returned}")
        return ExitCode.HOLDS
    before = loaded.trace.steps[stop.number - 1].state if stop.number else None
    emit(replay.debug_step_banner(module, loaded.trace, stop.number, loaded.name))
    _run_in_debugger(
        entry,
        "the step",
        lambda _: replay.debug_step_result(
            module, before, entry.state(), loaded.name, loaded.binding
        ),
    )
    return ExitCode.HOLDS


def _debug_log(request: ConformRequest) -> int:
    from modelcheck.commands.debug import prepare_log_breakpoint

    stop = prepare_log_breakpoint(request)
    blamed = stop.divergence.blamed
    place = escape_controls(f"{blamed.path}:{blamed.line}")
    emit("\n".join([f"{place}: {blamed.step or blamed.event}", *blamed.because]))
    label = "the step" if blamed.step else "the observation"
    _run_in_debugger(stop.entry, label, lambda returned: f"{label} returns {stop.show(returned)}")
    return ExitCode.HOLDS


class _SpecDebugger(pdb.Pdb):
    """A pdb that shows only the user's frames and records whether the user quit."""

    has_quit = False
    _has_run_a_line = False

    def __init__(self) -> None:
        super().__init__(skip=_SKIPPED_MODULES)

    def user_call(self, frame: FrameType, argument_list: None) -> None:
        if self._has_run_a_line:  # Resuming a process calls each generator in which it waits.
            super().user_call(frame, argument_list)

    def user_line(self, frame: FrameType) -> None:
        self._has_run_a_line = True
        super().user_line(frame)

    def set_quit(self) -> None:
        self.has_quit = True
        super().set_quit()

    def get_stack(
        self, f: FrameType | None, t: TracebackType | None
    ) -> tuple[list[tuple[FrameType, int]], int]:
        stack, index = super().get_stack(f, t)
        shown = [entry for entry in stack if not self._is_skipped(entry[0])]
        current = stack[index] if stack else None
        return shown, shown.index(current) if current in shown else len(shown) - 1

    def _is_skipped(self, frame: FrameType) -> bool:
        name = str(frame.f_globals.get("__name__"))
        return any(fnmatch(name, pattern) for pattern in _SKIPPED_MODULES)


@exempt()  # Ctrl-C belongs to pdb.
def _run_in_debugger(entry: DebugCall, label: str, format_result: Callable[[object], str]) -> None:
    """Run `entry` under pdb, then print `format_result` of its return value."""
    debugger = _SpecDebugger()
    try:
        with entry.import_scope:
            returned: object = entry.context.run(debugger.runcall, entry.method, *entry.arguments)
    except Exception as error:  # noqa: BLE001  # the exception is what the user is debugging
        emit(f"{label} raised {type(error).__name__}: {error}".removesuffix(": "))
        return
    if not debugger.has_quit:
        emit(format_result(returned))
