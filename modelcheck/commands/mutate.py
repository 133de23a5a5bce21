"""The work of `mc mutate`: every mutant of each spec, in processes side by side."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, TypeAlias

from modelcheck.commands.engines import default_workers
from modelcheck.commands.mutants.changes import changes_of
from modelcheck.commands.mutants.trying import Trial, check_baseline
from modelcheck.commands.opening import Target, opened, ready, targets, with_model
from modelcheck.commands.rejected import Rejected
from modelcheck.commands.request import Tell, tell_nobody
from modelcheck.commands.workers import Lost, side_by_side
from modelcheck.manifests.reading import manifest_path, read_manifest
from modelcheck.report.mutants import Fate, Mutant, Mutated
from modelcheck.report.phrases import why_open
from modelcheck.semantics.verdict import NO_LIMITS, Limits, Reason
from modelcheck.source.diagnostic import ConfigError, SpecError

if TYPE_CHECKING:
    from modelcheck.commands.opening import Ready
    from modelcheck.manifests.given import Given
    from modelcheck.report.mutants import Change

Counter: TypeAlias = Callable[[int, int], None]
"""Hears how many mutants are done, and of how many."""

_AT_ONCE: Final = 12
"""How many mutants a process is given: it reads the spec anew for them."""


@dataclass(frozen=True)
class MutateRequest:
    """What `mc mutate` is asked for; the limits are those of each mutant.

    Without `processes`, there are as many as processors.  The `floor` is the least score, by
    default that of the manifest.
    """

    spec: str
    given: Given = ()
    limits: Limits = NO_LIMITS
    model: str | None = None
    floor: int | None = None
    processes: int | None = None
    tell: Tell = tell_nobody


@dataclass(frozen=True)
class _Planned:
    """A spec that can be run, where it is, and how many mutants it has."""

    spec: Ready
    target: Target
    count: int
    floor: int | None
    cutoff: Reason | None


@dataclass(frozen=True)
class _Piece:
    """Some of the mutants of a spec, by their places among all."""

    target: Target
    given: Given
    limits: Limits
    begin: int
    end: int


_Tried: TypeAlias = tuple[tuple[Mutant, ...], float]
"""What became of some mutants, and how many seconds of a processor that took."""


def mutate(request: MutateRequest, observer: Counter) -> Iterator[Mutated | Rejected]:
    """Try the mutants of each spec that the call names.

    Raises: `ConfigError` when a folder has no spec.
    """
    plans = [_plan(each, request) for each in targets(request.spec, request.tell)]
    pieces = {
        (number, begin): _Piece(
            each.target, each.spec.given, request.limits, begin, min(begin + _AT_ONCE, each.count)
        )
        for number, each in enumerate(plans)
        if isinstance(each, _Planned)
        for begin in range(0, each.count, _AT_ONCE)
    }
    done = _done(list(pieces.values()), request.processes or default_workers())
    found: dict[tuple[int, int], _Tried] = {}
    total = sum(each.end - each.begin for each in pieces.values())
    for number, plan in enumerate(plans):
        if isinstance(plan, Rejected):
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
                f"the check of {plan.spec.spec} itself is incomplete: {why_open(plan.cutoff)}"
            )
        yield Mutated(
            plan.spec.spec,
            loaded.module,
            loaded.file.source,
            mutants,
            seconds,
            plan.floor,
            plan.cutoff,
        )


def _plan(target: Target, request: MutateRequest) -> _Planned | Rejected:
    try:
        given = with_model(target, request.given, request.model)
        spec = _ready(target, given)
        floor = request.floor
        if floor is None and manifest_path(target.path).exists():
            floor = read_manifest(target.path).floor
        cutoff = check_baseline(spec, request.limits)
    except (SpecError, ConfigError) as error:
        name = f"::{target.class_name}" if target.class_name else ""
        return Rejected(f"{target.path}{name}", error)
    return _Planned(spec, target, len(_changes(spec)), floor, cutoff)


def _ready(target: Target, given: Given) -> Ready:
    file, specs = opened(target, given)
    return ready(target, given, file, specs[0])


def _changes(spec: Ready) -> tuple[Change, ...]:
    return changes_of(spec.loaded.module, spec.loaded.file.source)


def _done(pieces: list[_Piece], processes: int) -> Iterator[tuple[int, _Tried]]:
    """Try the mutants, some at a time; those whose process ends are undecided."""
    if min(processes, len(pieces)) <= 1:
        yield from enumerate(map(_try, pieces))
        return
    work = {number: (piece,) for number, piece in enumerate(pieces)}
    for number, tried in side_by_side(_try, work, min(processes, len(pieces))):
        yield number, _lost(pieces[number]) if isinstance(tried, Lost) else tried


def _try(piece: _Piece) -> _Tried:
    """Try some mutants, in a process that may have none of the others."""
    start = time.process_time()
    spec = _ready(piece.target, piece.given)
    trial = Trial(spec, piece.target.path, piece.limits)
    mutants = tuple(map(trial.tried, _changes(spec)[piece.begin : piece.end]))
    return mutants, time.process_time() - start


def _lost(piece: _Piece) -> _Tried:
    changes = _changes(_ready(piece.target, piece.given))[piece.begin : piece.end]
    return tuple(Mutant(each, Fate.UNDECIDED) for each in changes), 0.0
