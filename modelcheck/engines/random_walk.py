"""Random simulation of a `Model`: seeded, uniform random walks."""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import islice
from random import Random
from typing import Final, Protocol, TypeAlias

from modelcheck.engines.claim_hits import Hit, HitLog, LocatedHit
from modelcheck.engines.model import INIT_ACTION, Model, ModelState, StepError, Transition
from modelcheck.engines.options import Options
from modelcheck.engines.replay import complete_by_replay
from modelcheck.engines.sequential_bfs import check_safety
from modelcheck.engines.settlement import Settlement
from modelcheck.engines.shrinking import Shrinker
from modelcheck.ir.claims import IMPLICIT_CLAIMS, ClaimKind
from modelcheck.limits import STOP_EXCEPTIONS, Deadline, Progress, stop_reason
from modelcheck.results import verdict as verdicts
from modelcheck.results.verdict import Result
from modelcheck.semantics.trace import Trace
from modelcheck.source.frozen import frozen

_SHORTCUT_STATE_LIMIT: Final = 1000
"""How many states a BFS visits in search of traces shorter than those of the walks."""

Successor: TypeAlias = tuple[int, Hashable | None]
"""An action's index and the next state, which is `None` after an evaluation error."""

_Walk: TypeAlias = tuple[int, ...]
"""A trace as the index of each step among the successors of its state."""


@frozen(slots=True)
class SimulationOptions:
    """The number of walks, their maximum length, and the random seed.

    `properties` selects claims and covers; `None` selects all.  The depth and state limits do not
    apply.  The result has the traces of the first `kept_walks` walks.
    """

    runs: int
    max_length: int
    seed: int
    limits: verdicts.Limits = verdicts.NO_LIMITS
    properties: frozenset[str] | None = None
    kept_walks: int = 0


class Stepper(Protocol):
    """The inner loop of a walk, which compiled code can take over.  It has its own state type."""

    @property
    def engine(self) -> str:
        """The engine's name in reports."""
        ...

    def initial_states(self) -> Sequence[Successor]:
        """Return the initial states, in the model's order."""
        ...

    def successors(self, state: Hashable, /) -> Sequence[Successor]:
        """Return the successors of a state, in the model's order."""
        ...

    def check_step(self, before: Hashable | None, after: Hashable, /) -> tuple[Sequence[Hit], bool]:
        """Return the hits of a step and its target, and whether a constraint excludes either.

        `before` is `None` for an initial state.  The hits may lack their bindings.
        """
        ...

    def check_deadlock(self, state: Hashable, /) -> Sequence[Hit]:
        """Return the hits of a state without successors."""
        ...


class PythonStepper:
    """The `Stepper` that runs the model itself."""

    engine = "python"

    def __init__(self, model: Model, names: frozenset[str] | None) -> None:
        self._model = model
        self._claims = model.claims(names)

    def initial_states(self) -> Sequence[Successor]:
        return [_to_successor(transition) for transition in self._model.initial_transitions()]

    def successors(self, state: ModelState, /) -> Sequence[Successor]:
        return [_to_successor(successor) for successor in self._model.successors(state)]

    def check_step(self, before: ModelState, after: ModelState, /) -> tuple[Sequence[Hit], bool]:
        claims, hits = self._claims, list[Hit]()
        if before is None:
            hits += claims.check_initial_state(after)
        elif claims.checks_steps:
            hits += claims.check_step(before, after)
        errors = claims.check_state_constraints(after)[1]
        hits += errors + claims.check_state(after)
        return hits, claims.excludes_step_or_state(before, after)

    def check_deadlock(self, state: ModelState, /) -> Sequence[Hit]:
        return self._claims.check_deadlock(state)


def _to_successor(transition: Transition) -> Successor:
    after = transition.target
    return transition.action, None if isinstance(after, StepError) else after


def run_random_walks(
    model: Model,
    options: SimulationOptions,
    deadline: Deadline | None = None,
    stepper: Stepper | None = None,
) -> Result:
    """Take random walks, drawing each step uniformly from those that change the state.

    A walk ends after `max_length` steps, without such a step, outside a constraint, or at a
    violation.  The walks stop early once nothing is left to find.

    The shortest trace of each claim and cover is shrunk and replayed; a claim that no
    walk violates is inconclusive.  The statistics count the distinct states and the steps that
    were drawn, and the length of the longest walk.  A `stepper` does not change the result.
    Raises: `InternalError` if a trace fails to replay.
    Cost: the number of steps times the branching factor.
    """
    deadline = deadline or Deadline.start(options.limits)
    with model.activate():
        stepper = stepper or PythonStepper(model, options.properties)
        walker = _RandomWalker(model, stepper, options, deadline)
        return walker.build_result(walker.run())


class _RandomWalker:
    def __init__(
        self, model: Model, stepper: Stepper, options: SimulationOptions, deadline: Deadline
    ) -> None:
        self._model = model
        self._stepper = stepper
        self._options = options
        self._deadline = deadline
        self._random = Random(options.seed)  # noqa: S311  # to be repeatable, not secret
        self._hits: HitLog[_Walk] = HitLog()
        self._shrunk: dict[tuple[ClaimKind, str], tuple[Trace, Hit]] = {}
        self._visited: set[Hashable] = set()
        self._lengths: Counter[int] = Counter()
        self._action_counts = [0] * len(model.signature.actions)
        self._generated = 0
        self._kept: list[Trace] = []
        self._cover_hits: Counter[str] = Counter()
        claims, names = model.signature.claims, options.properties
        self._wanted = {claim.name for claim in claims if claim.kind.has_counterexamples}
        if names is not None:
            self._wanted = {*(claim.name for claim in claims), *IMPLICIT_CLAIMS} & names

    def run(self) -> verdicts.Reason:
        """Take all walks; return why the simulation ended."""
        try:
            return self._deadline.run_with_limits(self._take_all_walks)
        except STOP_EXCEPTIONS as error:
            return stop_reason(error)

    def _take_all_walks(self) -> verdicts.Reason:
        initial = list(enumerate(self._stepper.initial_states()))
        for _ in range(self._options.runs):
            reason = self._take_walk(initial)
            if reason is not None:
                return reason
            if self._has_found_everything():
                break
        return verdicts.Reason.SIMULATION

    def _has_found_everything(self) -> bool:
        """Return whether every selected claim is violated, and no requested trace is missing."""
        found = {name for _, name in self._hits.by_name}
        has_walks = len(self._kept) >= self._options.kept_walks
        return has_walks and self._hits.has_violation and self._wanted <= found

    def _take_walk(self, initial: list[tuple[int, Successor]]) -> verdicts.Reason | None:
        """Take one walk; return the limit that it reached, if any."""
        walk: list[int] = []
        candidates, before = initial, None
        while candidates:
            index, successor = self._random.choice(candidates)
            walk.append(index)
            after = self._check_last_step(walk, before, successor)
            if after is None or len(walk) > self._options.max_length:
                break
            successors = self._stepper.successors(after)
            if not successors:
                self._record(self._stepper.check_deadlock(after), walk)
            candidates = [(n, step) for n, step in enumerate(successors) if step[1] != after]
            before = after
            reason = self._deadline.poll(self._progress)
            if reason is not None:
                return reason
        if walk and len(self._kept) < self._options.kept_walks:
            self._kept.append(self._to_trace(tuple(walk)))
        self._lengths[len(walk) - 1] += 1
        return None

    def _check_last_step(
        self, walk: list[int], before: Hashable | None, successor: Successor
    ) -> Hashable | None:
        """Record the hits of the walk's last step; return its state if the walk can continue."""
        action, after = successor
        if after is None:
            self._record([Hit("evaluation", ClaimKind.EVALUATION)], walk)
            return None
        self._generated += 1
        self._visited.add(after)
        if action != INIT_ACTION:
            self._action_counts[action] += 1
        hits, is_excluded = self._stepper.check_step(before, after)
        self._record(hits, walk)
        is_violation = any(hit.kind.has_counterexamples for hit in hits)
        return None if is_excluded or is_violation else after

    def _record(self, hits: Sequence[Hit], walk: list[int]) -> None:
        for hit in hits:
            if hit.kind is ClaimKind.COVER:
                self._cover_hits[hit.name] += 1
            self._hits.add(hit, len(walk) - 1, tuple(walk))

    def _progress(self, seconds: float) -> Progress:
        longest = max(self._lengths, default=0)
        return Progress(len(self._visited), self._generated, 0, longest, seconds)

    def _shrink_traces(self) -> None:
        """Find shorter traces by a small BFS, or else by shrinking the walks."""
        located_hits = self._hits.by_name
        raisers = {located.hit.raiser for located in located_hits.values() if located.hit.raiser}
        names = frozenset(name for _, name in located_hits) | raisers
        options = Options(
            verdicts.Limits(states=_SHORTCUT_STATE_LIMIT), keep_going=True, properties=names
        )
        nearby = check_safety(self._model.fresh_copy(), options)
        for claim, verdict in nearby.violations:
            # A different claim may be the first to raise on this trace.
            hit = Hit(claim.name, claim.kind, raiser=verdict.raising_claim)
            self._shrunk[claim.kind, claim.name] = verdict.trace, hit
        for cover in nearby.covers:
            if cover.witness is not None:
                hit = Hit(cover.name, ClaimKind.COVER)
                self._shrunk[ClaimKind.COVER, cover.name] = cover.witness, hit
        shrinker = Shrinker(self._model)
        for key, located in located_hits.items():
            shortcut = self._shrunk.get(key)
            if shortcut is None or shortcut[0].depth > located.depth:
                path = shrinker.shrink(self._retrace(located.where), located.hit)
                self._shrunk[key] = Trace(tuple(map(self._model.to_step, path))), located.hit

    def build_result(self, stopped: verdicts.Reason) -> Result:
        """Return the verdicts with every trace replayed."""
        if self._hits.by_name:
            with suppress(*STOP_EXCEPTIONS):  # report the walks unshrunk
                self._deadline.run_with_limits(self._shrink_traces)
        result = self._untraced_result(stopped)
        return Settlement(self._deadline).with_traces(result, self._hits, self._replay_hit)

    def _untraced_result(self, stopped: verdicts.Reason) -> Result:
        signature, names, hits = self._model.signature, self._options.properties, self._hits
        counts = zip(signature.actions, self._action_counts, strict=True)
        longest = max(self._lengths, default=0)
        covers = hits.cover_results(signature.claims, names)
        return Result(
            method=verdicts.Method.SIMULATION,
            statistics=verdicts.Statistics(len(self._visited), self._generated, longest),
            complete=False,
            stopped=stopped,
            properties=hits.claim_results(signature.claims, names, stopped),
            covers=tuple(replace(cover, hits=self._cover_hits[cover.name]) for cover in covers),
            actions=tuple(verdicts.ActionCount(action.name, count) for action, count in counts),
            assumptions=self._model.check_assumptions(),
            engine=self._stepper.engine,
            lengths=tuple(sorted(self._lengths.items())),
            walks=tuple(self._kept),
        )

    def _replay_hit(self, located: LocatedHit[_Walk]) -> tuple[Trace, Hit]:
        shrunk = self._shrunk.get((located.hit.kind, located.hit.name))
        if shrunk is not None:
            return complete_by_replay(self._model, *shrunk)
        return complete_by_replay(self._model, self._to_trace(located.where), located.hit)

    def _to_trace(self, walk: _Walk) -> Trace:
        return Trace(tuple(map(self._model.to_step, self._retrace(walk))))

    def _retrace(self, walk: _Walk) -> tuple[Transition, ...]:
        model, path = self._model, list[Transition]()
        for index in walk:
            before = path[-1].target if path else None
            if isinstance(before, StepError):
                break
            candidates = model.transitions_from(before)
            path.append(next(islice(candidates, index, None)))
        return tuple(path)
