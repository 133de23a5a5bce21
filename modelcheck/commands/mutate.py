"""Implementation of `mc mutate`: check each spec's mutants in parallel."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, TypeAlias

from modelcheck.commands.common.engines import default_workers
from modelcheck.commands.common.loader import Target, load_target, prepare_spec, targets, with_model
from modelcheck.commands.common.rejected_spec import RejectedSpec
from modelcheck.commands.common.request import NoteCallback, ignore_note
from modelcheck.commands.common.supervisor import WorkerCrash, run_in_parallel
from modelcheck.commands.mutants.operators import find_mutations
from modelcheck.commands.mutants.runner import MutantRunner, check_baseline
from modelcheck.manifests.parser import manifest_path, read_manifest
from modelcheck.report.phrases import inconclusive_reason_text
from modelcheck.report.results.mutants import Mutant, MutantStatus, MutationResult
from modelcheck.semantics.results.verdict import NO_LIMITS, Limits, Reason
from modelcheck.source.diagnostic import ConfigError, SpecError

if TYPE_CHECKING:
    from modelcheck.commands.common.loader import PreparedSpec
    from modelcheck.manifests.parameters import RawParameters
    from modelcheck.report.results.mutants import Mutation

ProgressCallback: TypeAlias = Callable[[int, int], None]
"""Hears how many mutants are done, and of how many."""

_BATCH_SIZE: Final = 12
"""How many mutants a process is given: it reads the spec anew for them."""


@dataclass(frozen=True)
class MutateRequest:
    """What `mc mutate` is asked for; the limits are those of each mutant.

    Without `processes`, there are as many as processors.  The `floor` is the least score, by
    default that of the manifest.
    """

    spec: str
    given: RawParameters = ()
    limits: Limits = NO_LIMITS
    model: str | None = None
    floor: int | None = None
    processes: int | None = None
    tell: NoteCallback = ignore_note


@dataclass(frozen=True)
class _Planned:
    """A spec that can be run, where it is, and how many mutants it has."""

    spec: PreparedSpec
    target: Target
    count: int
    floor: int | None
    cutoff: Reason | None


@dataclass(frozen=True)
class _Batch:
    """Some of the mutants of a spec, by their places among all."""

    target: Target
    given: RawParameters
    limits: Limits
    begin: int
    end: int


_BatchResult: TypeAlias = tuple[tuple[Mutant, ...], float]
"""What became of some mutants, and how many seconds of a processor that took."""


def mutate(
    request: MutateRequest, observer: ProgressCallback
) -> Iterator[MutationResult | RejectedSpec]:
    """Try the mutants of each spec that the call names.

    Raises: `ConfigError` when a folder has no spec.
    """
    plans = [_plan(each, request) for each in targets(request.spec, request.tell)]
    pieces = {
        (number, begin): _Batch(
            each.target,
            each.spec.given,
            request.limits,
            begin,
            min(begin + _BATCH_SIZE, each.count),
        )
        for number, each in enumerate(plans)
        if isinstance(each, _Planned)
        for begin in range(0, each.count, _BATCH_SIZE)
    }
    done = _run_batches(list(pieces.values()), request.processes or default_workers())
    found: dict[tuple[int, int], _BatchResult] = {}
    total = sum(each.end - each.begin for each in pieces.values())
    for number, plan in enumerate(plans):
        if isinstance(plan, RejectedSpec):
            yield plan
            continue
        own = [key for key in pieces if key[0] == number]
        while any(key not in found for key in own):
            place, tried = next(done)
            found[[*pieces][place]] = tried
            observer(sum(len(each) for each, _ in found.values()), total)
        mutants = tuple(mutant for key in own for mutant in found[key][0])
        seconds = sum(found[key][1] for key in own)
        loaded = plan.spec.loaded
        if plan.cutoff is not None:
            request.tell(
                f"the check of {plan.spec.spec} itself is "
                f"incomplete: {inconclusive_reason_text(plan.cutoff)}"
            )
        yield MutationResult(
            plan.spec.spec,
            loaded.module,
            loaded.file.source,
            mutants,
            seconds,
            plan.floor,
            plan.cutoff,
        )


def _plan(target: Target, request: MutateRequest) -> _Planned | RejectedSpec:
    try:
        given = with_model(target, request.given, request.model)
        spec = _ready(target, given)
        floor = request.floor
        if floor is None and manifest_path(target.path).exists():
            floor = read_manifest(target.path).floor
        cutoff = check_baseline(spec, request.limits)
    except (SpecError, ConfigError) as error:
        name = f"::{target.class_name}" if target.class_name else ""
        return RejectedSpec(f"{target.path}{name}", error)
    return _Planned(spec, target, len(_changes(spec)), floor, cutoff)


def _ready(target: Target, given: RawParameters) -> PreparedSpec:
    file, specs = load_target(target, given)
    return prepare_spec(target, given, file, specs[0])


def _changes(spec: PreparedSpec) -> tuple[Mutation, ...]:
    return find_mutations(spec.loaded.module, spec.loaded.file.source)


def _run_batches(pieces: list[_Batch], processes: int) -> Iterator[tuple[int, _BatchResult]]:
    """Try the mutants, some at a time; those whose process ends are undecided."""
    if min(processes, len(pieces)) <= 1:
        yield from enumerate(map(_run_batch, pieces))
        return
    work = {number: (piece,) for number, piece in enumerate(pieces)}
    for number, tried in run_in_parallel(_run_batch, work, min(processes, len(pieces))):
        yield number, _lost(pieces[number]) if isinstance(tried, WorkerCrash) else tried


def _run_batch(piece: _Batch) -> _BatchResult:
    """Try some mutants, in a process that may have none of the others."""
    start = time.process_time()
    spec = _ready(piece.target, piece.given)
    trial = MutantRunner(spec, piece.target.path, piece.limits)
    mutants = tuple(map(trial.tried, _changes(spec)[piece.begin : piece.end]))
    return mutants, time.process_time() - start


def _lost(piece: _Batch) -> _BatchResult:
    changes = _changes(_ready(piece.target, piece.given))[piece.begin : piece.end]
    return tuple(Mutant(each, MutantStatus.UNDECIDED) for each in changes), 0.0
