"""Load a saved trace or find one by a search, and replay it."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import chain, combinations, islice
from pathlib import Path
from typing import Final

from modelcheck.commands.replay import cross_replay
from modelcheck.compiler.options import DEFAULT_OPTIONS, CompileOptions
from modelcheck.engines.model import Model
from modelcheck.engines.options import DEFAULT_ENGINE_OPTIONS, EngineOptions, Options
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.engines.replay import AcceptedTrace, ActionDisabled, RejectedStep, StateMismatch
from modelcheck.engines.replay import replay_trace as replay_on_model
from modelcheck.host.overrun import enforced
from modelcheck.ir.claims import ClaimKind, ClaimNames
from modelcheck.loader.parameter_overrides import format_override
from modelcheck.loader.spec_file import LoadedFile
from modelcheck.manifests.parameters import RawParameters
from modelcheck.report import saved_traces
from modelcheck.report.errors import InvalidTraceValue, NotAReport
from modelcheck.report.saved_traces import SavedTrace
from modelcheck.report.text.replay import refusal_lines
from modelcheck.results.verdict import NO_LIMITS, Limits, Reason, Result, Violated
from modelcheck.runner import errors, spec_loading
from modelcheck.runner.dropping_option import validate_dropping, with_dropping_of_model
from modelcheck.runner.histories import explain_trace
from modelcheck.runner.request import with_hunt_time
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.runner.spec_runner import resolve_claim_names
from modelcheck.semantics.shifts import cycle_shift, shift_state
from modelcheck.semantics.trace import Binding, Trace, state_diff
from modelcheck.source.decoding import read_text
from modelcheck.source.diagnostic import ConfigError, Diagnostic, SpecError
from modelcheck.source.explanation_faults import optional_explanation
from modelcheck.source.frozen import frozen
from modelcheck.traces.disabled_actions import explain_refused_step

_MAX_FIELD_SUBSETS: Final = 15


@frozen
class LoadedTrace:
    """A trace of a spec that violates the claim, or reaches the cover, `name` for `binding`.

    `raiser` is the claim that raises in the last state, if any. `loop` is the step at which a
    lasso's cycle starts. `notes` lists what has changed since the trace was saved.
    """

    spec: PreparedSpec
    name: str
    trace: Trace
    binding: Binding = ()
    raiser: str | None = None
    notes: tuple[str, ...] = ()
    loop: int | None = None


def load_saved_trace(
    spec: str, parameters: RawParameters, path: Path, name: str | None
) -> LoadedTrace:
    """Load the trace for the claim or cover `name` from the saved report at `path`.

    The spec is loaded with the report's parameters, overridden by `parameters`.
    Raises: `SpecError`; `ConfigError` if the report has no such trace (MC307, MC330 to MC337).
    """
    saved, prepared, _ = load_trace_and_spec(spec, parameters, path, name)
    return decode_saved_trace(saved, prepared, parameters)


def saved_report_target(path: Path, name: str | None) -> str:
    """Return the `path::Class` target recorded in the saved report at `path`.

    If there are several, return the first violated one that has a trace for `name`.
    Raises: `ConfigError` if the report has no trace (MC307, MC330 to MC336).
    """
    text = read_trace_file(path)
    read = partial(
        saved_traces.read_saved_trace,
        text,
        str(path),
        "",
        name,
        allow_other_specs=True,
        is_required=False,
    )
    saved = read()
    try:
        Path(saved.target).is_dir()
    except OSError as error:
        reason = f'its "spec" is not a usable path: {error.strerror}'
        raise ConfigError(NotAReport(str(path), reason)) from error
    if name not in {None, saved.name}:  # It may be an alias, which only the spec's file knows.
        _, (spec,) = spec_loading.load_target(spec_loading.resolve_single_target(saved.target), ())
        saved = read(ClaimNames((), spec.aliases))
    return saved.target


def load_or_cross_replay(
    spec: str, parameters: RawParameters, path: Path, name: str | None
) -> LoadedTrace | cross_replay.CrossReplay:
    """Load a trace like `load_saved_trace`, or cross-replay it if it is of another class.

    So is a trace from before a change of `promises`, which decide the fields of a history.
    Raises: as `load_saved_trace`, but MC333 only if that class is of another protocol.
    """
    saved, prepared, file = load_trace_and_spec(spec, parameters, path, name, of_others=True)
    module = prepared.loaded.module
    if saved.spec == module.name and not saved_traces.has_other_history(saved, module):
        return decode_saved_trace(saved, prepared, parameters)

    attempt = partial(cross_replay.cross_replay, saved=saved, parameters=file.parameters)
    _, result = spec_loading.with_restarts(prepared, attempt)
    if result.claim_status is None and spec_loading.sharing_fields(result.spec):
        # The trace may show the members of a default by their contents, as copies do.
        _, other = spec_loading.with_restarts(spec_loading.with_copied_members(prepared), attempt)
        return result if other.claim_status is None else other
    return result


def load_trace_and_spec(
    spec: str,
    parameters: RawParameters,
    path: Path,
    name: str | None,
    *,
    of_others: bool = False,
    text: str | None = None,
) -> tuple[SavedTrace, PreparedSpec, LoadedFile]:
    """Read a saved trace, and load `spec` with the trace's parameters.

    If the trace is of another class, parameters that the spec's file lacks are ignored.
    `text` replaces the content of `path`.
    """
    target = spec_loading.resolve_single_target(spec)
    text = read_trace_file(path) if text is None else text
    file, (spec_class,) = spec_loading.load_target(target, parameters)
    # The claims depend on the saved parameters, so the first reading is only for those.
    read = partial(saved_traces.read_saved_trace, text, str(path), allow_other_specs=of_others)
    saved = read(spec_class.name, name, ClaimNames((), spec_class.aliases), is_required=False)
    saved_parameters = spec_loading.applicable_parameters(saved.parameters, spec_class)
    if saved.spec != spec_class.name:
        declared = {parameter.name for parameter in file.parameters}
        declarations = file.declarations
        declared |= declarations.class_constants.keys()
        declared |= {key for key, each in declarations.parameters.items() if each.is_implicit}
        saved_parameters = tuple(
            (key, value) for key, value in saved_parameters if key in declared or "." in key
        )
    merged = tuple({**dict(saved_parameters), **dict(parameters)}.items())
    loaded = {each.name: format_override(each.value) for each in file.parameters} | dict(parameters)
    if any(loaded.get(key) != value for key, value in merged):
        file, (spec_class,) = spec_loading.load_target(target, merged, parameters)
    options = _path_options() if saved.has_path_states else DEFAULT_OPTIONS
    prepared = spec_loading.prepare_spec(target, merged, file, spec_class, options)
    return read(saved.spec, name, prepared.loaded.module.claim_names()), prepared, file


def _path_options() -> CompileOptions:
    """Return the options for a trace whose states hold suspended code."""
    from modelcheck.engines.python.tier.state.errors import (  # start-up time
        PATHS_HINT,
        UnsupportedValue,
    )

    problem = "the states hold suspended code"
    cause = UnsupportedValue("the trace", problem, PATHS_HINT, has_suspended_code=True)
    return CompileOptions(path_cause=cause, copied_fields=None)


def replay_model(spec: PreparedSpec) -> Model:
    """Return the model on which the traces of `spec` are replayed."""
    return spec_loading.path_model(spec) if spec.has_path_states else spec_model(spec.program)


def decode_saved_trace(
    saved: SavedTrace, prepared: PreparedSpec, parameters: RawParameters
) -> LoadedTrace:
    """Return the trace, with the spec in the mode that replays it.  Raises: `ConfigError`."""
    module = prepared.loaded.module
    changes = _changed_parameters(saved, parameters)
    notes = tuple(_change_notes(saved, changes, prepared))
    try:
        subject = saved_traces.trace_subject(saved, module)
        trace = saved_traces.decode_trace(saved, module)
    except ConfigError as error:
        (diagnostic,) = error.diagnostics
        if changes is None or not isinstance(diagnostic, InvalidTraceValue):
            raise
        problem = f"in step {diagnostic.step}, {diagnostic.problem}"
        raise ConfigError(errors.TraceParameterMismatch(saved.path, *changes, problem)) from error
    prepared = _for_replay(prepared, trace)
    return LoadedTrace(
        prepared, saved.name, trace, subject.binding, subject.raiser, notes, saved.loop
    )


def _for_replay(spec: PreparedSpec, trace: Trace) -> PreparedSpec:
    """Return the spec in the mode of the Python tier that accepts the most steps of a trace."""
    if spec.loaded.description is None or spec.has_path_states:
        return spec

    def accepted_steps(candidate: PreparedSpec) -> int:
        result = replay_on_model(replay_model(candidate), trace)
        return result.step if isinstance(result, RejectedStep) else len(trace.steps)

    best, most = spec_loading.with_restarts(spec, accepted_steps)
    for options in _other_modes(best):
        if most == len(trace.steps):
            break
        with suppress(SpecError):
            other, count = spec_loading.with_restarts(
                spec_loading.prepare_again(spec, options), accepted_steps
            )
            if count > most:
                best, most = other, count
    return best


def _other_modes(spec: PreparedSpec) -> Iterator[CompileOptions]:
    """Yield the modes that the search may have needed only outside a trace.

    They show objects differently.  Releases up to 0.5.0 copied the members in all fields.
    """
    options, fields = spec.loaded.options, spec_loading.sharing_fields(spec)
    yield replace(options, graph_cause=Diagnostic())
    subsets = (combinations(fields, size) for size in range(len(fields), 0, -1))
    for copied in islice(chain.from_iterable(subsets), _MAX_FIELD_SUBSETS):
        for cause in None, Diagnostic():
            all_copied = frozenset(copied).union(options.copied_fields or ())
            yield replace(options, copied_fields=all_copied, graph_cause=cause)


def _changed_parameters(saved: SavedTrace, parameters: RawParameters) -> tuple[str, str] | None:
    """Return the saved and the current values of the overridden parameters, if any."""
    saved_values = dict(saved.parameters)
    changed = [(name, text) for name, text in parameters if saved_values.get(name, text) != text]
    if not changed:
        return None
    before = " ".join(f"{name}={saved_values[name]}" for name, _ in changed)
    return before, " ".join(f"{name}={text}" for name, text in changed)


def _change_notes(
    saved: SavedTrace, changes: tuple[str, str] | None, prepared: PreparedSpec
) -> Iterator[str]:
    if saved.spec_hash is not None and saved.spec_hash != prepared.loaded.hash:
        # The hash covers the bundled components too.
        library = ", or modelcheck's library," if prepared.loaded.file.has_bundled_source else ""
        yield f"the spec{library} has changed since the trace was saved"
    for pair in (changes, saved_traces.changed_constants(saved, prepared.loaded.module)):
        if pair is not None:
            yield f"the trace was saved with {pair[0]}, but is replayed with {pair[1]}"


def read_trace_file(path: Path) -> str:
    """Read a trace file.  Raises: `ConfigError` (MC307)."""
    try:
        return read_text(path)
    except (OSError, ValueError) as error:
        reason = getattr(error, "strerror", None) or str(error)
        raise ConfigError(errors.UnreadableTrace(str(path), reason)) from error


def find_trace(
    spec: str,
    parameters: RawParameters,
    name: str | None,
    engine_options: EngineOptions = DEFAULT_ENGINE_OPTIONS,
    limits: Limits = NO_LIMITS,
    model: str | None = None,
    hunt_seed: int | None = None,
) -> LoadedTrace:
    """Check `spec`, or hunt if there is a seed, and return the trace for the claim or cover `name`.

    Without `name`, return that of the first violated claim. The manifest's `model` supplies the
    values that are not in `parameters`.
    Raises: `SpecError`; `ConfigError` if there is no such trace (MC301, MC309) or model.
    """
    is_hunt = hunt_seed is not None
    validate_dropping(engine_options, is_hunt=is_hunt)
    prepared, spec_class = spec_loading.prepare_with_model(spec, parameters, model)
    path = Path(prepared.spec.rpartition("::")[0])
    engine_options = with_dropping_of_model(engine_options, path, model, is_hunt=is_hunt)
    lemmas = spec_loading.relevant_lemmas(spec_class)
    if name is not None:
        (name,) = resolve_claim_names(prepared, (name,), allows_stuck=True)
    elif lemmas is not None:
        prepared = prepared.with_lemmas(lemmas)
    # Any claim may raise, so `evaluation` selects them all.
    selected = None if name is None or name == ClaimKind.EVALUATION.value else frozenset({name})
    options = Options(limits, properties=selected)

    def search(options: Options) -> Result:
        nonlocal prepared
        prepared, result = spec_loading.with_restarts(prepared, partial(attempt, options))
        return result

    def attempt(options: Options, prepared: PreparedSpec) -> Result:
        if hunt_seed is not None:
            from modelcheck.runner.hunt.driver import run_hunt  # slow to load

            timed = replace(options, limits=with_hunt_time(limits))
            with enforced(timed.limits.seconds, limits.memory_bytes):
                return run_hunt(prepared, timed, engine_options, hunt_seed)
        with enforced(limits.seconds, limits.memory_bytes):
            return search_and_cross_check(prepared, options, engine_options)

    result = search(options)
    is_missing = name is not None and name not in _traces_by_name(result)
    if is_missing and result.stopped is Reason.STOPPED:  # Another violation came first.
        result = search(replace(options, keep_going=True))
    traces = _traces_by_name(result)
    chosen = name if name is not None else next(iter(result.violated), None)
    if chosen is None or chosen not in traces:
        description = "a violation" if chosen is None else f"`{chosen}`"
        why = "the search was exhaustive"
        if result.stopped is not None:
            why = f"the search ended early, reason {result.stopped.value}"
        raise ConfigError(errors.NothingToDebug(prepared.spec, description, why))
    violation = traces[chosen]
    loop = violation.loop_start
    return LoadedTrace(
        prepared, chosen, violation.trace, violation.binding, violation.raising_claim, loop=loop
    )


def _traces_by_name(result: Result) -> dict[str, Violated]:
    """Map claim and cover names to their traces, wrapping a cover's witness in `Violated`."""
    traces = {
        cover.name: Violated(cover.witness, cover.binding)
        for cover in result.covers
        if cover.witness is not None
    }
    return traces | result.violated


def replay_trace(loaded: LoadedTrace) -> AcceptedTrace | RejectedStep:
    """Replay a trace in the Python engine, up to the first step that is not allowed.

    The last step of a lasso must return to the start of its cycle, or to a shift of it.
    """
    result = replay_on_model(replay_model(loaded.spec), loaded.trace)
    if isinstance(result, RejectedStep) or loaded.loop is None:
        return result
    *_, last = result.trace.steps
    module = loaded.spec.loaded.module
    rises = cycle_shift(module, result.trace, loaded.loop)
    cycle_start = shift_state(module, result.trace.steps[loaded.loop].state or (), rises)
    names = module.field_names()
    changed = state_diff(names, cycle_start, last.state or ())
    return (
        RejectedStep(loaded.trace.depth, last.action, StateMismatch(changed)) if changed else result
    )


def explain_replayed_guarantee(loaded: LoadedTrace, trace: Trace) -> tuple[str, str] | None:
    """Return the guarantee that a replayed trace, with its events, still violates, and why."""
    spec, name = loaded.spec, loaded.name
    if name not in spec.loaded.module.promises():
        return None
    status = cross_replay.claim_status(spec, name, trace, loaded.loop, lambda: loaded.binding)
    text = explain_trace(spec, name, loaded.binding, trace)
    return (name, text) if text and status is cross_replay.ClaimStatus.VIOLATED else None


def with_replayed_prefix(loaded: LoadedTrace, refused: RejectedStep) -> Trace:
    """Return the trace with the spec's own values before the refused step.

    On the Python tier, a saved value is plain JSON, in which a frame has its generated names.
    """
    steps = loaded.trace.steps
    if not refused.step:
        return loaded.trace
    prefix = replay_on_model(replay_model(loaded.spec), Trace(steps[: refused.step]))
    if isinstance(prefix, RejectedStep):
        return loaded.trace
    return Trace((*prefix.trace.steps, *steps[refused.step :]))


def explain_disabled_step(
    loaded_trace: LoadedTrace, refused: RejectedStep, width: int
) -> list[str]:
    """Return lines of `width` columns that explain which guard disables the step."""
    if not isinstance(refused.reason, ActionDisabled) or not refused.step:
        return []

    program, step = loaded_trace.spec.program, loaded_trace.trace.steps[refused.step]
    state = with_replayed_prefix(loaded_trace, refused).steps[refused.step - 1].state
    if state is None or loaded_trace.spec.has_path_states:
        return []
    with optional_explanation("the false guard"):
        return refusal_lines(explain_refused_step(program, state, step), width)
    return []
