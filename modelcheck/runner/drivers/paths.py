"""Search asyncio code, or any spec whose states are paths (`engines/python/paths/`), for bugs.

`search_paths` is the only way from such a spec to a result, since `TransitionSystem` refuses it.
Its only `return` withdraws everything that would need an exhaustive search, so the only verdicts
are `violated` and inconclusive.

The search is breadth first.  Random paths then test its keys: another path to the same state must
have the same successors.  Each violation and each cover's witness is replayed in a new interpreter,
where no other path has changed a global, and the reported trace is the one that ran there.
"""

from __future__ import annotations

import os
from dataclasses import replace
from functools import partial
from pathlib import Path as FilePath
from random import Random
from typing import TYPE_CHECKING, Final, cast

from modelcheck.engines.claim_hits import Hit, LocatedHit
from modelcheck.engines.model import INIT_ACTION, StepError, Transition
from modelcheck.engines.python.claims import check_assumptions
from modelcheck.engines.python.paths.model import Path, PathModel, PathState
from modelcheck.engines.python.paths.usage import Usage
from modelcheck.engines.python.tier.state.errors import is_about_suspended_code
from modelcheck.engines.sequential_bfs import SequentialBFS
from modelcheck.engines.settlement import conclude
from modelcheck.host.interrupts import current_latch
from modelcheck.host.overrun import enforced
from modelcheck.host.supervisor import Child, ChildCrash, single_call, start_environment
from modelcheck.ir.claims import ClaimKind
from modelcheck.limits import STOP_EXCEPTIONS, Deadline, Progress, stop_reason
from modelcheck.liveness.checker import inconclusive_liveness
from modelcheck.results.verdict import (
    Inconclusive,
    Reason,
    Result,
    relative_to_constraints,
    withdraw,
)
from modelcheck.runner import spec_loading
from modelcheck.semantics.trace import NO_INITIAL_STATE, Trace
from modelcheck.source.diagnostic import ConfigError, Diagnostic, SpecError
from modelcheck.source.quoting import quote_names

if TYPE_CHECKING:
    from modelcheck.compiler.options import CompileOptions
    from modelcheck.engines.options import Options
    from modelcheck.limits import ProgressObserver
    from modelcheck.manifests.parameters import RawParameters
    from modelcheck.runner.spec_loading import PreparedSpec

MAX_PATH_LENGTH: Final = 200
"""The most steps in a path.  Each transition runs them all, so a chain takes quadratic time."""

_LONG_PATH: Final = 50
"""From this length, a user who waits is told why the search may not end."""
_MIN_RANDOM_STEPS: Final = 30
_TRANSITIONS_PER_RANDOM_STEP: Final = 20
_HASH_SEEDS: Final = ("1", "2", "3", "4")
"""A trace may need one order of a set of strings, and the search's own seed is seldom known."""
_REPLAY_LIMIT_S: Final = 60.0

_UNCHECKED: Final = Inconclusive(Reason.NOT_BY_PATHS)
_TOO_LONG: Final = (
    f"a path may have at most {MAX_PATH_LENGTH} steps; bound what the environment does, or call"
    " `loop.settle()` to run several callbacks in one step"
)
_WRONG_MERGE: Final = (
    "random paths show that the search has merged states that differ, or that a step reads a clock"
    " or a global; it may have missed violations, and a trace may not be a shortest one"
)


class _NotRepeatableError(Exception):
    """A path does not lead to its `hit` again."""

    def __init__(self, hit: Hit) -> None:
        super().__init__(hit)
        self.hit = hit


def search_paths(spec: PreparedSpec, options: Options, observer: ProgressObserver | None) -> Result:
    """Return a result in which nothing holds, and that is not complete.

    Raises: `SpecError` if a step does not end, if a path is not repeatable, or if the rejection
    that has led here stands.
    """
    model = spec_loading.path_model(spec)
    _require_reason_for_paths(model, cast("Diagnostic", spec.program.path_cause))
    if observer is not None:
        note = f"{spec.loaded.module.name} holds suspended code, so only violations can be found"
        observer(Progress(0, 0, 0, 0, 0.0, note))
    depth = options.limits.depth
    is_capped = depth is None or depth > MAX_PATH_LENGTH
    limits = replace(options.limits, depth=MAX_PATH_LENGTH if is_capped else depth)
    deadline = Deadline.start(limits, observer)
    # A violation counts only after its replay, so none is passed on earlier.
    own = replace(options, limits=limits, on_violation=None)
    search = _PathSearch(model, own, deadline, spec, observer)
    with model.activate():
        result = conclude(search.find_violations(), deadline)
    reason = Reason.MERGED if result.is_search_finished else result.stopped or Reason.MERGED
    notes = [result.note, _TOO_LONG if is_capped and reason is Reason.DEPTH else None]
    if unreadable := sorted(model.fingerprinter.unreadable):
        notes.append(f"states that hold a {quote_names(unreadable)} were never merged")
    if reason is Reason.MERGED and (unreached := search.claims.unreached_covers()):
        notes.append(f"no path was found to {quote_names(unreached)}")
    if not any(claim.has_violation for claim in result.properties):
        notes += search.usage.warnings(is_finished=reason is Reason.MERGED)
    note = "; ".join(filter(None, notes)) or None
    result = replace(result, note=note, assumptions=check_assumptions(spec.program))
    is_pruned = relative_to_constraints(result, model.module, ()).cutoff is Reason.CONSTRAINT
    result = _with_unchecked_claims(withdraw(result, reason), model, options.properties)
    unchecked = [x.name for x in result.properties if x.verdict == _UNCHECKED]
    gaps = {
        "states that differ were merged": search.has_wrong_merges,
        "a constraint without `within=True` excludes states": is_pruned,
        "an assumption is false": not all(assumption.holds for assumption in result.assumptions),
        f"no path reaches {quote_names(result.unreached_covers)}": result.unreached_covers,
        f"{quote_names(unchecked)} cannot be checked": unchecked,
    }
    return replace(result, path_gaps=tuple(text for text, applies in gaps.items() if applies))


def _require_reason_for_paths(model: PathModel, cause: Diagnostic) -> None:
    """Raise `cause` unless it is about suspended code, or the initial state has an event loop.

    A module that only names a class of loops, or keeps its loop in a global, gains nothing here.
    """
    if is_about_suspended_code(cause):
        return
    with model.activate():
        first = next(model.initial_transitions()).target
        if isinstance(first, PathState) and not model.instance_at(first).display().has_event_loop():
            raise SpecError(cause)


def _with_unchecked_claims(
    result: Result, model: PathModel, names: frozenset[str] | None
) -> Result:
    """Mark the claims about steps and behaviours as not checked."""
    checked = model.claims(names).checked_names
    liveness = inconclusive_liveness(model.module, names, _UNCHECKED.reason)
    claims = {
        claim.name: claim
        if claim.name in checked or claim.has_violation
        else replace(claim, verdict=_UNCHECKED)
        for claim in (*result.properties, *liveness)
    }
    return replace(result, properties=tuple(claims.values()), has_path_states=True)


class _PathSearch(SequentialBFS):
    """The BFS, followed by random paths.  A new interpreter replays the hits."""

    def __init__(
        self,
        model: PathModel,
        options: Options,
        deadline: Deadline,
        spec: PreparedSpec,
        observer: ProgressObserver | None,
    ) -> None:
        self.claims = model.claims(options.properties)
        super().__init__(model, self.claims, options, deadline)
        self._paths, self._spec, self._early_observer = model, spec, observer
        self._targets: dict[PathState | None, list[PathState]] = {None: self._initial}
        self._note: str | None = None
        self.has_wrong_merges = False
        self.usage = Usage([action.name for action in model.signature.actions])

    def on_state(self, state: PathState, /) -> None:
        self._paths.plan(state)
        self.usage.add_state(self._paths.instance_at(state).loops())
        if len(state.path) == _LONG_PATH and (observer := self._early_observer):
            self._early_observer = None
            for warning in self.usage.warnings(is_finished=False):
                observer(Progress(0, 0, 0, 0, 0.0, warning))

    def on_expanded(self, state: PathState, edges: list[tuple[int, PathState]], /) -> None:
        self._targets[state] = [target for _, target in edges]
        self.usage.add_steps([action for action, _ in edges])

    def find_violations(self) -> Result:
        """Search, and replay the hits.  Those that do not recur are dropped, with a note."""
        try:
            stopped = self.run()
        except SpecError:  # A task may have caught the exception of a limit, and so left its path.
            if (stopped := self._deadline.poll(self._progress)) is None:
                raise
        if stopped in {None, Reason.CONSTRAINT} and self._states and not self._hits.has_violation:
            try:
                self._deadline.run_with_limits(self._follow_random_paths)
            except STOP_EXCEPTIONS as error:
                stopped = stop_reason(error)
        while True:
            try:
                return replace(self.build_result(stopped or Reason.MERGED), note=self._note)
            except _NotRepeatableError as error:
                del self._hits.by_name[error.hit.kind, error.hit.name]
                stopped = Reason.CROSS_CHECK
                self._note = (
                    f"a trace for `{error.hit.name}` was found, but did not recur in its replay;"
                    " `patch` clocks and randomness, and reset in `@init` the globals that change"
                )

    def _follow_random_paths(self) -> None:
        """Walk through the graph of keys, and run the same moves; check each unexpected state."""
        random = Random(0)  # noqa: S311  # reproducible
        max_length = min(2 * self._depth + 6, MAX_PATH_LENGTH)
        expected: PathState | None = None
        path: Path = ()
        for _ in range(_MIN_RANDOM_STEPS + self._generated // _TRANSITIONS_PER_RANDOM_STEP):
            if len(path) > max_length or expected not in self._targets:
                expected, path = None, ()
            expected = random.choice(self._targets[expected])
            transition, _ = self._paths.extend(path, expected.path[-1])
            actual = transition and transition.target
            # A state without a key equals no other, so there is nothing to compare.
            is_comparable = isinstance(expected.key, bytes)
            if not isinstance(actual, PathState) or (is_comparable and actual != expected):
                self._note, self.has_wrong_merges = _WRONG_MERGE, True
            if transition is None or not self._is_passable(transition):
                expected, path = None, ()
            else:
                path = transition.target.path

    def _is_passable(self, transition: Transition) -> bool:
        """Record the hits of a step of a random path; return whether the path may go on."""
        target, is_excluded = transition.target, False
        if isinstance(target, StepError):
            hits = [Hit("evaluation", ClaimKind.EVALUATION, (), target.message)]
        else:
            is_excluded, hits = self._claims.check_state_constraints(target)
            hits += self._claims.check_state(target)
        for hit in hits:
            self._hits.add(hit, len(target.path) - 1, (INIT_ACTION, transition))  # pyright: ignore[reportAttributeAccessIssue]
            if hit.kind is ClaimKind.COVER:
                self._claims.retire_cover(hit.name)
        return not (is_excluded or any(hit.kind.has_counterexamples for hit in hits))

    def replay_hit(self, located: LocatedHit[tuple[int, Transition | None]]) -> tuple[Trace, Hit]:
        """Return the trace of a hit.  Raises: `_NotRepeatableError`."""
        state_id, last = located.where
        hit, path = located.hit, self._states[state_id].path if last is None else last.target.path
        if hit.kind is ClaimKind.DEADLOCK:  # Only a second run may show a thread that is at work.
            self._paths.trace(path)
        replayed = _replay_in_new_interpreter(self._spec, path, hit)
        if replayed is None:
            raise _NotRepeatableError(hit)
        return replayed


def _replay(model: PathModel, path: Path, hit: Hit) -> tuple[Trace, Hit] | None:
    """Run a path, and return its trace and its last hit if that is like `hit`."""
    if not path:
        return Trace((NO_INITIAL_STATE,)), hit
    trace, state = model.trace(path), PathState(path, path)
    if len(trace.steps) < len(path):
        return None
    claims = model.claims(frozenset({hit.raiser or hit.name}))
    if (error := trace.steps[-1].error) is not None:
        hits = [Hit("evaluation", ClaimKind.EVALUATION, (), error)]
    else:
        hits = [*claims.arrival_hits(None, state)]
        if not hits:
            hits = claims.check_deadlock(state)  # First, while the state has the trace's instance.
            if model.can_move(state):
                return None
    alike = (found for found in hits if (found.name, found.raiser) == (hit.name, hit.raiser))
    return next(((model.with_all_tracked(path, trace), found) for found in alike), None)


def _replay_in_new_interpreter(
    spec: PreparedSpec, path: Path, hit: Hit
) -> tuple[Trace, Hit] | None:
    """Like `_replay`, as the first thing that a process runs; try several hash seeds.

    It outlasts one Ctrl-C, like any replay of a violation (`engines/settlement.py`).
    """
    file, _, name = spec.spec.rpartition("::")
    target = spec_loading.Target(FilePath(file), name, text=spec.loaded.file.source.text)
    work = single_call(
        partial(_load_and_replay, target, spec.parameters, spec.loaded.options), path, hit
    )
    environment, latch = start_environment(), current_latch()
    earlier_interrupts = latch.count
    own_seed = environment.get("PYTHONHASHSEED", "")
    for seed in [own_seed] if own_seed.isdecimal() else _HASH_SEEDS:
        seeded = {**environment, "PYTHONHASHSEED": seed}
        with (
            open(os.devnull, "wb") as null,  # noqa: PTH123  # not a path on Windows
            Child(
                work, is_interruptible=False, output=null, environment=seeded, allowed_interrupts=1
            ) as child,
        ):
            try:
                replayed = next(child.results())
            except (ChildCrash, SpecError, ConfigError):
                if latch.count > earlier_interrupts:  # It kills a child that is still starting.
                    return _replay_in_new_interpreter(spec, path, hit)
                return None
        if replayed is not None:
            return replayed
    return None


def _load_and_replay(
    target: spec_loading.Target,
    parameters: RawParameters,
    options: CompileOptions,
    path: Path,
    hit: Hit,
) -> tuple[Trace, Hit] | None:
    # The search has loaded the same file, so this ends, however large its libraries are.
    file, (spec_class,) = spec_loading.load_target(target, parameters)
    spec = spec_loading.prepare_spec(target, parameters, file, spec_class, options)
    model = spec_loading.path_model(spec)
    with enforced(_REPLAY_LIMIT_S), model.activate():
        return _replay(model, path, hit)
