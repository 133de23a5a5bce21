"""Load and replay saved traces, and prepare a step for the debugger."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING

from modelcheck.commands.common.engine_options import DEFAULT_ENGINE_OPTIONS, EngineOptions
from modelcheck.commands.common.engines import explore
from modelcheck.commands.common.errors import (
    NoSuchStep,
    NothingToDebug,
    ParameterMismatch,
    UnreadableTrace,
)
from modelcheck.commands.common.loader import (
    PreparedSpec,
    applicable_parameters,
    lemmas_shown_first,
    load_target,
    one_target,
    prepare_spec,
    with_model,
)
from modelcheck.commands.common.runner import check_names
from modelcheck.commands.cross_replay import CrossReplay, cross_replay
from modelcheck.explicit.cpython.spec_model import spec_model
from modelcheck.explicit.options import Options
from modelcheck.explicit.traces.debug_entry import DebugCall, prepare_claim, prepare_step
from modelcheck.explicit.traces.replay import (
    Accepted,
    ActionDisabled,
    Refused,
    StateMismatch,
    replay,
)
from modelcheck.frontend.loader.loader import LoadedFile
from modelcheck.ir.claims import ClaimKind
from modelcheck.manifests.parameters import RawParameters
from modelcheck.report.explanations.guards import explain_false_guard
from modelcheck.report.saved_traces.errors import InvalidTraceValue, NotAReport
from modelcheck.report.saved_traces.reader import (
    SavedTrace,
    changed_constants,
    decode_trace,
    read_saved_trace,
    trace_subject,
)
from modelcheck.semantics.results.verdict import NO_LIMITS, Limits, Reason, Violated
from modelcheck.semantics.trace import Binding, Trace, state_diff
from modelcheck.source.decoding import read_text
from modelcheck.source.diagnostic import ConfigError

if TYPE_CHECKING:
    from modelcheck.semantics.results.verdict import Result


@dataclass(frozen=True)
class LoadedTrace:
    """A run of a spec, and what it shows: the property or cover `name`, for this `binding`.

    `raiser` is the claim that raises at its end, where one does; `loop` is the step after which it
    repeats, if it has no end.  Of a run that was saved, `notes` says what is otherwise now.
    """

    ready: PreparedSpec
    name: str
    trace: Trace
    binding: Binding = ()
    raiser: str | None = None
    notes: tuple[str, ...] = ()
    loop: int | None = None


def saved_run(spec: str, given: RawParameters, path: Path, name: str | None) -> LoadedTrace:
    """Give the run that the saved report at `path` shows of `spec`, for the property `name`.

    The spec has the parameters of the report, except for those in `given`.
    Raises: `SpecError`; `ConfigError` when the file shows no such run (MC307, MC330 to MC337).
    """
    saved, made, _ = opened_for(spec, given, path, name)
    return _own(saved, made, given)


def reported(path: Path, name: str | None) -> str:
    """Give the spec that the saved report at `path` is about, as it was named.

    Of several it is the first that is violated, with a run for the claim or cover `name`.
    Raises: `ConfigError` when it has no run (MC307, MC330 to MC336).
    """
    target = read_saved_trace(text_of(path), str(path), "", name, of_others=True).target
    try:
        Path(target).is_dir()
    except OSError as error:
        why = f'its "spec" is not a usable path: {error.strerror}'
        raise ConfigError(NotAReport(str(path), why)) from error
    return target


def load_or_cross_replay(
    spec: str, given: RawParameters, path: Path, name: str | None
) -> LoadedTrace | CrossReplay:
    """Give the run as `saved_run` does, or what `spec` makes of one of another class.

    Raises: as `saved_run`; MC333 only where the other class is of another protocol.
    """
    saved, made, file = opened_for(spec, given, path, name, of_others=True)
    if saved.spec == made.loaded.module.name:
        return _own(saved, made, given)

    return cross_replay(made, saved, file.parameters)


def opened_for(
    spec: str, given: RawParameters, path: Path, name: str | None, *, of_others: bool = False
) -> tuple[SavedTrace, PreparedSpec, LoadedFile]:
    """Read a saved run as `read_saved_trace` does, and open `spec` under its parameters.

    Of those of another class, these are the ones that the file of `spec` has as well.
    """
    target = one_target(spec)
    text = text_of(path)
    file, (found,) = load_target(target, given)
    saved = read_saved_trace(text, str(path), found.name, name, of_others=of_others)
    then = applicable_parameters(saved.parameters, found)
    if saved.spec != found.name:
        known = {each.name for each in file.parameters}
        then = tuple(each for each in then if each[0] in known or "." in each[0])
    merged = tuple({**dict(then), **dict(given)}.items())
    if merged != given:
        file, (found,) = load_target(target, merged, given)
    return saved, prepare_spec(target, merged, file, found), file


def _own(saved: SavedTrace, made: PreparedSpec, given: RawParameters) -> LoadedTrace:
    module = made.loaded.module
    changes = _changes(saved, given)
    notes = tuple(_notes(saved, changes, made))
    try:
        shown, trace = trace_subject(saved, module), decode_trace(saved, module)
    except ConfigError as error:
        (misfit,) = error.diagnostics
        if changes is None or not isinstance(misfit, InvalidTraceValue):
            raise
        problem = f"in step {misfit.step}, {misfit.problem}"
        raise ConfigError(ParameterMismatch(saved.path, *changes, problem)) from error
    return LoadedTrace(made, saved.name, trace, shown.binding, shown.raiser, notes, saved.loop)


def _changes(saved: SavedTrace, given: RawParameters) -> tuple[str, str] | None:
    """Give the parameters that are otherwise now: as they were, and as they are."""
    known = dict(saved.parameters)
    others = [(name, text) for name, text in given if known.get(name, text) != text]
    if not others:
        return None
    then = " ".join(f"{name}={known[name]}" for name, _ in others)
    return then, " ".join(f"{name}={text}" for name, text in others)


def _notes(saved: SavedTrace, changes: tuple[str, str] | None, made: PreparedSpec) -> Iterator[str]:
    if saved.spec_hash is not None and saved.spec_hash != made.loaded.hash:
        yield "the spec has changed since the run was saved"
    for each in (changes, changed_constants(saved, made.loaded.module)):
        if each is not None:
            yield f"the run was saved under {each[0]}, and is taken under {each[1]}"


def text_of(path: Path) -> str:
    """Give the content of a file with a run.  Raises: `ConfigError` (MC307)."""
    try:
        return read_text(path)
    except OSError as error:
        raise ConfigError(UnreadableTrace(str(path), error.strerror or str(error))) from error
    except ValueError as error:
        raise ConfigError(UnreadableTrace(str(path), str(error))) from error


def find_trace(
    spec: str,
    given: RawParameters,
    name: str | None,
    means: EngineOptions = DEFAULT_ENGINE_OPTIONS,
    limits: Limits = NO_LIMITS,
    model: str | None = None,
) -> LoadedTrace:
    """Give the run that a check of `spec` by these means shows for the claim or cover `name`.

    Without a name it is that of the first claim that is violated.  A `model` of the manifest
    gives the parameters that are not in `given`.
    Raises: `SpecError`; `ConfigError` when there is no such run (MC301, MC309), or no such model.
    """
    target = one_target(spec)
    merged = with_model(target, given, model)
    file, (found,) = load_target(target, merged, given)
    made = prepare_spec(target, applicable_parameters(merged, found, given), file, found)
    lemmas = lemmas_shown_first(found)
    if name is None and lemmas is not None:
        made = made.with_lemmas(lemmas)
    check_names(made, () if name is None else (name,))
    # Which claim raises is not known: for `evaluation` all are asked.
    wanted = None if name is None else frozenset({name})
    if name == ClaimKind.EVALUATION.value:
        wanted = None
    options = Options(limits, properties=wanted)
    result = explore(made, options, means)
    if name is not None and result.stopped is Reason.STOPPED and name not in _runs(result):
        result = explore(made, replace(options, keep_going=True), means)
    runs = _runs(result)
    violated = [each.name for each in result.properties if isinstance(each.verdict, Violated)]
    chosen = name if name is not None else next(iter(violated), None)
    if chosen is None or chosen not in runs:
        asked = "a violation" if chosen is None else f"`{chosen}`"
        raise ConfigError(NothingToDebug(made.spec, asked, _why_not(result)))
    shown = runs[chosen]
    loop = None if shown.loop is None else shown.loop.start
    return LoadedTrace(made, chosen, shown.trace, shown.binding, shown.raiser, loop=loop)


def _runs(result: Result) -> dict[str, Violated]:
    """Give the runs by what they show; a cover's as if it were a violation."""
    runs = {
        each.name: Violated(each.witness, each.binding)
        for each in result.covers
        if each.witness is not None
    }
    for each in result.properties:
        if isinstance(each.verdict, Violated):
            runs[each.name] = each.verdict
    return runs


def _why_not(result: Result) -> str:
    if result.stopped is None:
        return "every reachable state was seen"
    return f"the search ended early, reason {result.stopped.value}"


def replay_trace(run: LoadedTrace) -> Accepted | Refused:
    """Take the run by running the author's class, up to the first step that is not allowed.

    The last step of one that repeats must lead back to where that begins.
    """
    found = replay(spec_model(run.ready.program), run.trace)
    if isinstance(found, Refused) or run.loop is None:
        return found
    *_, last = found.trace.steps
    back = found.trace.steps[run.loop].state or ()
    names = (each.name for each in run.ready.loaded.module.fields)
    changed = state_diff(names, back, last.state or ())
    return Refused(run.trace.depth, last.action, StateMismatch(changed)) if changed else found


def explain_disabled_step(run: LoadedTrace, refused: Refused, width: int) -> list[str]:
    """Give the lines on the guard that does not allow a step, in a report of this width."""
    if not isinstance(refused.why, ActionDisabled):
        return []

    loaded, steps = run.ready.loaded, run.trace.steps
    taken = replay(spec_model(run.ready.program), Trace(steps[: refused.step]))
    state = taken.trace.steps[-1].state if isinstance(taken, Accepted) else None
    if state is None:
        return []
    return explain_false_guard(loaded.module, loaded.sources, steps[refused.step], state, width)


@dataclass(frozen=True)
class Breakpoint:
    """Where a debugger begins: in step `number`, or after it in the `claim` that raises there."""

    number: int
    claim: str | None
    entry: DebugCall | Refused


def stop_at(run: LoadedTrace, number: int | None) -> Breakpoint:
    """Give step `number` of the run, by default the last, ready to be run by hand.

    Where a claim raises at the end of the run, it stands for the last step.
    Raises: `ConfigError` (MC310) when there is no such step.
    """
    last = run.trace.depth
    chosen = last if number is None else number
    if not 0 <= chosen <= last:
        raise ConfigError(NoSuchStep(chosen, last))
    program = run.ready.program
    if chosen == last and run.raiser is not None:
        entered = prepare_claim(program, run.trace, run.raiser, run.binding)
        return Breakpoint(chosen, run.raiser, entered)
    return Breakpoint(chosen, None, prepare_step(program, run.trace, chosen))
