"""Check every guarantee of the histories of several specs, at every point of a parameter grid."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import closing, suppress
from dataclasses import replace
from functools import partial
from itertools import product
from typing import Final, TypeAlias

from modelcheck.commands.check.growth import GrowthWatch
from modelcheck.commands.classify.rows import history_row
from modelcheck.commands.sweep import split_ranges
from modelcheck.compiler.pipeline import LoadedSpec
from modelcheck.engines.native.search.memory import MemoryBudget
from modelcheck.engines.options import Options, ShownCovers, default_workers
from modelcheck.host.supervisor import run_in_parallel
from modelcheck.ir.types import SortType
from modelcheck.limits import Deadline, ProgressObserver
from modelcheck.manifests.manifest import ClassifyModel
from modelcheck.manifests.parser import read_classify_model
from modelcheck.report.notes import cut_short_notes, slowdown_notes
from modelcheck.report.phrases import inconclusive_reason_text
from modelcheck.results import verdict as verdicts
from modelcheck.results.classification import (
    Classification,
    GuaranteeVerdict,
    Row,
    Unclassified,
)
from modelcheck.results.sweep import Point
from modelcheck.runner import spec_loading, spec_runner
from modelcheck.runner.engine_selection import preload_engines
from modelcheck.runner.exit_status import worst_exit_code
from modelcheck.runner.history_covers import find_histories, with_promises
from modelcheck.runner.isolation import stream_isolated
from modelcheck.runner.request import CheckRequest, NoteCallback, ignore_note
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import RejectedSpec
from modelcheck.runner.spec_runner import SpecContext
from modelcheck.source.diagnostic import ConfigError, Diagnostic, SpecError
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.frozen import frozen

_Job: TypeAlias = "tuple[spec_loading.Target, Point]"

_SEQUENTIAL: Final = "sequentially_consistent"

MIN_SEQUENTIAL_S: Final = 10.0
_SEQUENTIAL_SLOWDOWN: Final = 5
"""Without a limit, the search for sequential consistency may take this many times the processor
time of that for linearizability, or `MIN_SEQUENTIAL_S` if that is longer."""

_MIN_VARIANT_S: Final = 60.0
_VARIANT_SLOWDOWN: Final = 20
"""Likewise for a variant in a folder, relative to its spec: its defect may make it infinite."""

_SEQUENTIAL_NOTE: Final = (
    "sequential consistency stores every call, so its search has a time limit by default: "
    "bound the number of calls, or pass `--time`"
)


def classify(
    specs: tuple[str, ...], request: CheckRequest, observer: ProgressObserver | None = None
) -> Classification:
    """Check all guarantees in every model, even where an assumption is false.

    Each of `specs` takes the place of `request.spec`, and the limits apply to each model.
    A file or folder stands for those of its specs that have a history, if there are any, and a
    folder also for their variants.  An error in one model does not affect the others, and Ctrl-C
    keeps the finished ones.
    Raises: `ConfigError` for an invalid grid (MC117, MC327, MC328) or a folder without specs.
    """
    start = time.perf_counter()
    axes, fixed = split_ranges(request.parameters)
    points = [*product(*([(axis.name, value) for value in axis.values] for axis in axes))]
    arguments = [
        spec_loading.resolve_targets(spec, request.on_note) for spec in dict.fromkeys(specs)
    ]
    jobs = [job for targets in arguments for job in product(targets, points)]
    if len(jobs) > 1:
        preload_engines()
    by_job: dict[_Job, list[Row | Unclassified]] = {job: [] for job in jobs}
    is_interrupted = False
    try:
        picklable = replace(request, parameters=fixed, on_note=ignore_note)
        for job, result in _classify_all(picklable, [*by_job], observer):
            by_job[job].append(result)
    except KeyboardInterrupt:
        is_interrupted = True
    found = [
        [result for job in product(targets, points) for result in by_job[job]]
        for targets in arguments
    ]
    all_rows = [row for group in found for row in group if isinstance(row, Row)]
    rows = tuple({(row.spec, row.point, row.history): row for row in all_rows}.values())
    unclassified = tuple(error for group in found for error in _errors(group, request.on_note))
    codes = [model.exit_code for model in (*all_rows, *unclassified)]
    code = worst_exit_code([*codes, ExitCode.INCONCLUSIVE if is_interrupted else ExitCode.HOLDS])
    seconds = time.perf_counter() - start
    return Classification(specs, rows, unclassified, is_interrupted, seconds, code)


def _errors(results: list[Row | Unclassified], on_note: NoteCallback) -> list[Unclassified]:
    """Return the errors of one argument.  It needs only one spec with a history."""
    errors = [result for result in results if isinstance(result, Unclassified)]
    skipped = [error for error in errors if isinstance(error.diagnostics[0], NoHistory)]
    if len(skipped) == len(results):
        return skipped[:1]
    if names := ", ".join(dict.fromkeys(error.spec.rpartition("::")[2] for error in skipped)):
        on_note(f"skipped, for lack of a history: {names}")
    return [error for error in errors if error not in skipped]


def _classify_all(
    request: CheckRequest, jobs: list[_Job], observer: ProgressObserver | None
) -> Iterator[tuple[_Job, Row | Unclassified]]:
    """Yield each result with its job.

    The files of a folder run in parallel, each with one thread and a share of the memory.  One
    that crashes or needs more memory runs again, alone.
    """
    engine, done = request.engine_options, set[int]()
    shared = [index for index, (target, _) in enumerate(jobs) if target.is_from_folder]
    processes = min(default_workers(), len(shared))
    if processes > 1 and engine.workers is None and not engine.is_sharded:
        share = MemoryBudget.available(None).bytes // processes
        limits = replace(
            request.limits, memory_bytes=min(share, request.limits.memory_bytes or share)
        )
        small = replace(request, limits=limits, engine_options=replace(engine, workers=1))
        tasks = {index: (small, *jobs[index]) for index in shared}
        with suppress(OSError), closing(run_in_parallel(_classify_job, tasks, processes)) as ended:
            for index, results in ended:
                if isinstance(results, list) and not any(map(_may_lack_memory, results)):
                    done.add(index)
                    yield from ((jobs[index], result) for result in results)
    for index, job in enumerate(jobs):
        if index not in done:
            yield from ((job, result) for result in _classify_isolated(request, *job, observer))


def _classify_job(
    request: CheckRequest, target: spec_loading.Target, point: Point
) -> list[Row | Unclassified]:
    return [*_classify_isolated(request, target, point, None)]


def _may_lack_memory(result: Row | Unclassified) -> bool:
    if isinstance(result, Unclassified):
        return result.exit_code == ExitCode.INCONCLUSIVE
    reason = inconclusive_reason_text(verdicts.Reason.MEMORY)
    return any(guarantee.reason == reason for guarantee in result.guarantees)


def _classify_isolated(
    request: CheckRequest,
    target: spec_loading.Target,
    point: Point,
    observer: ProgressObserver | None,
) -> Iterator[Row | Unclassified]:
    """Classify the specs of one file in a child process.

    Raises: `KeyboardInterrupt`, after the rows of a search that Ctrl-C has ended.
    """
    parameters = (*((name, str(value)) for name, value in point), *request.parameters)
    parameters = with_promises(parameters, "classify")
    try:
        model = ClassifyModel() if request.model else read_classify_model(target.path)
    except ConfigError as error:
        yield Unclassified(target.name, point, ExitCode.USAGE, error.diagnostics)
        return
    defaults = {name: text for name, text in model.parameters if name not in dict(parameters)}
    within = tuple(dict.fromkeys((*model.within, *request.within)))
    request = replace(request, parameters=parameters, within=within)
    adds_variants = target.is_from_folder and request.variant is None
    work = partial(_classify_with_variants, point, model.name, adds_variants=adds_variants)
    target = replace(target, is_from_folder=True, defaults=tuple(defaults.items()))
    run = partial(spec_runner.run_on_target, target, request, work)
    with closing(stream_isolated(str(target.path), run, observer)) as results:
        for result in results:
            if isinstance(result, RejectedSpec):
                diagnostics = tuple(
                    replace(found, span=model.span)
                    if getattr(found, "name", None) in defaults
                    else found
                    for found in result.error.diagnostics
                )
                code = ExitCode.HOLDS if adds_variants and result.is_variant else result.exit_code
                yield Unclassified(result.spec, point, code, diagnostics)
                continue
            yield from result.rows
            if result.is_interrupted:
                raise KeyboardInterrupt


@frozen
class _SpecRows:
    rows: tuple[Row, ...]
    is_interrupted: bool


def _classify_with_variants(
    point: Point,
    model_name: str | None,
    request: CheckRequest,
    context: SpecContext,
    *,
    adds_variants: bool,
) -> Iterator[_SpecRows | RejectedSpec]:
    """Classify a spec and the selected variants.

    With `adds_variants` these are all of them, if the spec can be classified.  Nobody has asked for
    them, so they leave the exit code alone, and none may search forever.
    """
    target, file, spec = context.target, context.file, context.spec
    if target.class_name is None and (
        spec.is_auxiliary(file.specs) or spec.cls in file.incomplete_bases
    ):
        return
    wanted = None if request.variant == "none" else request.variant
    variants = spec_loading.select_variants(target.path, file, spec, wanted)
    start, spec_s = time.process_time(), 0.0
    for spec_class in (
        spec,
        *(spec_loading.find_variants(file, spec) if adds_variants else variants),
    ):
        is_variant = spec_class is not spec
        is_added = is_variant and adds_variants
        own = spec_loading.variant_parameters(spec_class)  # a variant keeps its own values
        own_point = tuple((name, value) for name, value in point if name not in own)
        own_context = context.for_variant(spec_class) if is_variant else context
        limits = request.limits
        if is_added:
            limits = _or_budget(limits, _MIN_VARIANT_S, _VARIANT_SLOWDOWN * spec_s)
        try:
            found = _classify_spec(replace(request, limits=limits), own_point, own_context)
        except (SpecError, ConfigError) as error:
            yield RejectedSpec(f"{target.path}::{spec_class.name}", error, is_variant)
            if adds_variants and not is_variant:
                return
            continue
        chosen = [f"{name}={text}" for name, text in target.defaults if name not in own]
        if model_name and (chosen or request.within):
            chosen.insert(0, f"model `{model_name}`")
        notes = (f"the manifest chooses {', '.join(chosen)}",) if chosen else ()
        rows = (
            replace(
                row,
                exit_code=ExitCode.HOLDS if is_added else row.exit_code,
                notes=(*notes, *row.notes),
                variant_of=f"{target.path}::{spec.name}" if is_variant else None,
            )
            for row in found.rows
        )
        yield replace(found, rows=tuple(rows))
        if not is_variant:
            spec_s = time.process_time() - start


def _has_limit(limits: verdicts.Limits) -> bool:
    return replace(limits, memory_bytes=None) != verdicts.NO_LIMITS


def _or_budget(limits: verdicts.Limits, min_s: float, wanted_s: float) -> verdicts.Limits:
    """Return `limits`, with a budget of processor time if nothing else would end a search."""
    if _has_limit(limits):
        return limits
    deadline = Deadline(None).with_processor_budget(min_s, extra_s=max(0.0, wanted_s - min_s))
    return replace(limits, budget_ends_at=deadline.budget_ends_at)


def _classify_spec(request: CheckRequest, point: Point, context: SpecContext) -> _SpecRows:
    """Classify one spec; sequential consistency, which may need an infinite search, comes last."""
    start = time.process_time()
    found = _search(request, point, context)
    first_s = time.process_time() - start
    rows, is_interrupted = [*found.rows], found.is_interrupted
    for index, row in enumerate(rows):
        results = {guarantee.name: guarantee for guarantee in row.guarantees}
        linearizable = results.get("linearizable")
        if row.kind != "CallHistory" or linearizable is None or _SEQUENTIAL in results:
            continue
        if linearizable.verdict is not GuaranteeVerdict.VIOLATED:  # it implies the other
            implied = replace(linearizable, name=_SEQUENTIAL)
            rows[index] = replace(row, guarantees=(*row.guarantees, implied))
        elif not is_interrupted:
            second = _search_sequential(request, point, context, row.history, first_s)
            (extra,), is_interrupted = second.rows, second.is_interrupted
            rows[index] = replace(
                row,
                guarantees=(*row.guarantees, *extra.guarantees),
                exit_code=worst_exit_code((row.exit_code, extra.exit_code)),
                notes=tuple(dict.fromkeys((*row.notes, *extra.notes))),
            )
    return _SpecRows(tuple(rows), is_interrupted)


def _search_sequential(
    request: CheckRequest, point: Point, context: SpecContext, history: str, first_s: float
) -> _SpecRows:
    """Check the sequential consistency of one history, which is infinite if the calls never end."""
    has_limit = _has_limit(request.limits)
    limits = _or_budget(request.limits, MIN_SEQUENTIAL_S, _SEQUENTIAL_SLOWDOWN * first_s)
    # The spec has loaded once, so running out of time now must not discard the first search.
    context = replace(_with_all_promises(context), limits=verdicts.NO_LIMITS)
    found = _search(replace(request, limits=limits), point, context, history)
    (row,) = found.rows
    if has_limit or found.is_interrupted or row.exit_code != ExitCode.INCONCLUSIVE:
        return found
    return replace(found, rows=(replace(row, notes=(*row.notes, _SEQUENTIAL_NOTE)),))


def _with_all_promises(context: SpecContext) -> SpecContext:
    parameters = with_promises(context.parameters, "all")
    file, (spec,) = spec_loading.load_target(
        replace(context.target, class_name=context.spec.name), parameters
    )
    return replace(context, parameters=parameters, file=file, spec=spec)


def _search(
    request: CheckRequest, point: Point, context: SpecContext, only: str | None = None
) -> _SpecRows:
    """Check the guarantees of all histories in one search, and none of the spec's own claims.

    With `only`, the path of a history, search just for a violation of its sequential consistency.
    """
    run = spec_runner.SpecRun(
        replace(context, options=replace(context.options, copied_fields=None))
    )
    spec = run.spec
    with run.searching():
        histories = [
            history if only is None else replace(history, guarantees=(_SEQUENTIAL,), covers=())
            for history in find_histories(spec.loaded)
            if only in {None, history.path}
        ]
        if not histories:
            raise ConfigError(_no_history(context, spec.loaded))
        spec_runner.validate_constraint_names(spec, request.within)
        names = frozenset(
            history.qualified(name)
            for history in histories
            for name in (*history.guarantees, *history.covers)
        )
        limits = context.remaining(request.limits)
        options = Options(
            limits, names, ShownCovers.NONE, keep_going=only is None, suggests_fairness=True
        )
        watch = GrowthWatch(spec, limits, context.on_progress)
        result = watch.add_growth(
            search_and_cross_check(spec, options, request.engine_options, watch.observe)
        )
    outcome = run.outcome(
        verdicts.relative_to_constraints(result, spec.loaded.module, request.within)
    )
    if only is None:  # It has the same states, in a plainer word.
        word = "finite" if any(history.kind == "CallHistory" for history in histories) else "all"
        outcome = replace(outcome, parameters=with_promises(outcome.parameters, word))
    slowdowns = (*slowdown_notes(outcome), *cut_short_notes(outcome.result))
    rows = tuple(
        replace(history_row(outcome, history, point, request.limits), slowdowns=slowdowns)
        for history in histories
    )
    return _SpecRows(
        rows, verdicts.Reason.INTERRUPTED in {outcome.result.stopped, outcome.result.cutoff}
    )


def _no_history(context: SpecContext, spec: LoadedSpec) -> NoHistory:
    # By convention, an action's first parameter is the process that takes it. Receivers tend to
    # act last, and a sender may be identified by its message.
    actions = reversed(spec.module.actions)
    actors = (parameter for action in actions for parameter in action.function.parameters[:1])
    sorts = (actor.type.name for actor in actors if isinstance(actor.type, SortType))
    ranges = (name for name, obj in context.file.namespace.items() if isinstance(obj, range))
    processes = next(sorts, None) or next(ranges, "range(3)")
    return NoHistory(context.spec.name, processes, span=context.spec.span)


class NoHistory(Diagnostic):
    """A spec has no history, so it has no guarantees to classify."""

    code = "MC390"
    message_template = "`{spec}` has no history, so there is nothing to classify"
    help_template = (
        "import `BroadcastHistory` from `modelcheck.guarantees`, and add three lines "
        "(there are also `ConsensusHistory` and `CallHistory`):"
    )

    spec: str
    processes: str = "PROCESSES"

    @property
    def help_lines(self) -> tuple[str, ...]:
        """The three lines."""
        lines = {
            f"history = BroadcastHistory({self.processes})": "among the fields",
            "self.history.broadcast(p, m)": "where p broadcasts m",
            "self.history.deliver(p, m)": "where p delivers m",
        }
        width = max(map(len, lines))
        return tuple(f"{line:{width}}  # {place}" for line, place in lines.items())
