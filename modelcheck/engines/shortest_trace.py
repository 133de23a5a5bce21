"""Beam search among shortest traces for the fewest faults, then fewest context switches.

Ties are broken by the model's order of transitions, so the result depends on the spec alone.  A
`PathOracle` says which steps lie on a shortest path; the steps themselves come from the model.

A claim often has hundreds of shortest counterexamples.  The first one found depends on the order of
storage, and so on symmetry reduction, and may contain needless crashes.  So
`traces/native_shortest.py` sweeps the BFS levels backwards, and this module follows the best steps
forwards.  The number of faults is minimal, and the number of switches is minimal within a beam of
1,024 paths.

- The cost is one single-threaded sweep for each violated claim.  It is advice (decision 046):
  beyond the budget or a limit, the first trace is reported.
- The beam may spend half of the budget that the sweep leaves.  Where steps are costly it narrows,
  down to one path, which still has the fewest faults.
- A cover's witness is optimised only if the cover is requested by name or the report has diagrams,
  so a passing check pays nothing.
- A lasso's length is that of its stem.  Its cycle is the first one found, since comparing all
  cycles would take a search for each.  The stem and the steps around that cycle are optimised.

Rejected: tracking costs during the search would slow every check, including those that pass.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from functools import cache, lru_cache, partial
from itertools import count
from typing import Final, Protocol, TypeAlias, TypeVar

from modelcheck.engines.claim_hits import Hit, HitLog
from modelcheck.engines.model import Model, ModelState, StepError, Transition
from modelcheck.engines.options import Options
from modelcheck.engines.replay import validate_trace
from modelcheck.engines.settlement import with_trace
from modelcheck.ir.claims import ClaimKind
from modelcheck.limits import AdviceBudget, Deadline
from modelcheck.results.verdict import Advice, Result
from modelcheck.semantics.trace import Trace
from modelcheck.source.frozen import frozen

BEAM_WIDTH: Final = 1024
"""The budget of partial traces; a deeper trace has a narrower beam."""

_SUCCESSOR_CACHE_SIZE: Final = 4 * BEAM_WIDTH
"""The number of states whose successors are cached."""

_BEAM_SHARE: Final = 0.5
"""The part of the remaining budget for advice beyond which the beam narrows."""

_Location = TypeVar("_Location")


SuccessorFunction: TypeAlias = Callable[[ModelState], Sequence[Transition]]
"""Returns the transitions from a state."""


def memoised_successors(model: Model) -> SuccessorFunction:
    """Return a cached successor function; the paths to several targets share most states."""

    @lru_cache(_SUCCESSOR_CACHE_SIZE)
    def successors(state: ModelState) -> Sequence[Transition]:
        return tuple(model.successors(state))

    return successors


class TraceTarget:
    """A hit that a trace must reach in exactly `depth` steps."""

    def __init__(
        self,
        model: Model,
        key: tuple[ClaimKind, str],
        depth: int,
        names: frozenset[str],
        *,
        is_terminal: bool,
    ) -> None:
        """Evaluate the claims in `names`.

        With `is_terminal`, the hit comes from the last state having no successor.
        """
        self.key, self.depth, self.is_terminal = key, depth, is_terminal
        self._model, self._claims = model, model.claims(names)
        self.excludes_step = self._claims.excludes_step
        self._cached_stuck_hits = cache(self._hits_if_stuck)

    def hit_on_step(self, before: ModelState | None, after: ModelState) -> Hit | None:
        """Return the target's hit on a last step or its state, if any.

        `before` is ignored for a terminal target.
        """
        hits = self._hits_on_step(before, after)
        return next((hit for hit in hits if (hit.kind, hit.name) == self.key), None)

    def _hits_on_step(self, before: ModelState | None, after: ModelState) -> Iterator[Hit]:
        claims = self._claims
        if isinstance(after, StepError):
            yield Hit("evaluation", ClaimKind.EVALUATION, (), after.message)
        elif self.is_terminal:
            yield from self._cached_stuck_hits(after)
        else:
            if before is not None:
                yield from claims.check_step(before, after)
            yield from claims.check_state_constraints(after)[1]
            yield from claims.check_state(after)

    def _hits_if_stuck(self, state: ModelState) -> Sequence[Hit]:
        return [] if list(self._model.successors(state)) else self._claims.check_deadlock(state)


def trace_targets(
    model: Model,
    hits: HitLog[_Location],
    options: Options,
    is_terminal: Callable[[_Location], bool],
) -> Iterator[TraceTarget]:
    """Yield a target for each displayed hit, except those in initial states.

    An evaluation error may come from any claim that the search evaluated at its depth, which
    excludes the covers reached earlier.
    """
    located_hits, all_names = hits.by_name, {claim.name for claim in model.signature.claims}
    for key in hits.displayed_keys(options):
        located, names = located_hits[key], {key[1]}
        if located.depth == 0:
            continue
        if key[0] is ClaimKind.EVALUATION:
            names = all_names if options.properties is None else {*options.properties}
            names -= {
                name
                for (kind, name), other in located_hits.items()
                if kind is ClaimKind.COVER and other.depth < located.depth
            }
        ends_stuck = is_terminal(located.where)
        yield TraceTarget(model, key, located.depth, frozenset(names), is_terminal=ends_stuck)


@frozen(slots=True)
class NextStep:
    """A step on a shortest path, with its index among the steps from its source.

    It leads to `node`, from which at least `faults_ahead` more faults are needed.
    """

    index: int
    transition: Transition
    node: Hashable
    faults_ahead: int


class PathOracle(Protocol):
    """Knows which steps lie on a shortest path to a target."""

    def next_steps(self, depth: int, node: ModelState, /) -> Sequence[NextStep]:
        """Return the steps from `node` that can be step number `depth` of a shortest path.

        Step 0 is that of `@init`, from `None`.  A long list may be truncated.
        """
        ...


def steps_on_shortest_paths(
    steps: Iterable[Transition], faults_after: Callable[[ModelState], int | None]
) -> tuple[NextStep, ...]:
    """Return the transitions for whose target `faults_after` is not `None`."""
    viable: list[NextStep] = []
    known: dict[ModelState, int | None] = {}
    # `faults_after` may enumerate transitions too, so finish this enumeration first.
    for index, transition in enumerate(list(steps)):
        after = transition.target
        if isinstance(after, StepError):
            faults = faults_after(after)
        elif after in known:
            faults = known[after]
        else:
            faults = known[after] = faults_after(after)
        if faults is not None:
            viable.append(
                NextStep(index, transition, None if isinstance(after, StepError) else after, faults)
            )
    return tuple(viable)


@frozen(slots=True, eq=False)
class _BeamEntry:
    """A partial trace in the beam, linked from its last step.

    `order` is its lexicographic rank among those of the same length.
    """

    transition: Transition
    prefix: _BeamEntry | None
    node: Hashable
    actor: object
    switches: int
    order: int


_Candidate: TypeAlias = tuple[tuple[int, int], NextStep, _BeamEntry | None, object, int]
"""The lexicographic key, the last step, the prefix, the actor and the context switches."""


def best_trace(
    model: Model, depth: int, oracle: PathOracle, budget: AdviceBudget
) -> tuple[Transition, ...] | None:
    """Return the best trace of `depth` steps, or `None` if the model does not repeat its steps.

    It has the fewest faults.  The beam keeps the prefixes with the fewest context switches, then
    the first in order.
    Requires: the model is active.
    Cost: at most `max(BEAM_WIDTH, depth)` states are expanded, and fewer if `budget` is short.
    """
    width = max(1, BEAM_WIDTH // max(1, depth))
    beam: list[_BeamEntry | None] = [None]
    spent_at_end = budget.spent + _BEAM_SHARE * budget.steps
    for position in range(depth + 1):
        # The remaining steps of the trace get equal shares.  The best entries come first.
        spent_at_next = budget.spent + (spent_at_end - budget.spent) / (depth + 1 - position)
        candidates: list[_Candidate] = []
        steps: dict[Hashable, Sequence[NextStep]] = {}
        for entry in beam:
            if candidates and budget.spent > spent_at_next:
                break
            node, order = (None, 0) if entry is None else (entry.node, entry.order)
            if node not in steps:
                with budget.abandonable():
                    steps[node] = _with_fewest_faults(model, oracle.next_steps(position, node))
            for step in steps[node]:
                actor = model.actor(step.transition)
                is_switch = entry is not None and position > 1 and actor != entry.actor
                switches = is_switch + (0 if entry is None else entry.switches)
                candidates.append(((order, step.index), step, entry, actor, switches))
        beam = [*_prune_beam(candidates, width)]
    return _unlink_transitions(beam[0]) if beam else None


def _with_fewest_faults(model: Model, steps: Sequence[NextStep]) -> Sequence[NextStep]:
    faults = [step.faults_ahead + model.is_fault(step.transition) for step in steps]
    fewest = min(faults, default=0)
    return [step for step, total in zip(steps, faults, strict=True) if total == fewest]


def _prune_beam(candidates: Iterable[_Candidate], width: int) -> list[_BeamEntry]:
    """Return the best `width` entries, at most one for each node and last actor."""
    orders = count()
    entries: dict[tuple[Hashable, object], _BeamEntry] = {}
    for _, step, prefix, actor, switches in sorted(candidates, key=lambda candidate: candidate[0]):
        key = step.node, actor
        rival = entries.get(key)
        if rival is None or switches < rival.switches:
            entries[key] = _BeamEntry(
                step.transition, prefix, step.node, actor, switches, next(orders)
            )
    return sorted(entries.values(), key=lambda entry: (entry.switches, entry.order))[:width]


def _unlink_transitions(entry: _BeamEntry | None) -> tuple[Transition, ...]:
    steps: list[Transition] = []
    while entry is not None:
        steps.append(entry.transition)
        entry = entry.prefix
    return tuple(reversed(steps))


def best_trace_and_hit(
    model: Model, target: TraceTarget, oracle: PathOracle, budget: AdviceBudget
) -> tuple[Trace, Hit] | None:
    """Return the best shortest trace to `target` and its hit, or `None` as `best_trace`."""
    path = best_trace(model, target.depth, oracle, budget)
    if path is None:
        return None
    before, after = path[-2].target, path[-1].target
    hit = None if isinstance(before, StepError) else target.hit_on_step(before, after)
    return None if hit is None else (Trace(tuple(map(model.to_step, path))), hit)


def with_best_traces(
    result: Result,
    model: Model,
    targets: Iterable[TraceTarget],
    level_starts: Sequence[int],
    oracle_for: Callable[[TraceTarget], PathOracle],
    deadline: Deadline,
    sweep_weight: float = 1,
) -> Result:
    """Replace the traces of a BFS by the best of their length, within the budget for advice.

    A step of the oracle's sweep is `sweep_weight` times as costly as is usual.
    """
    budget = deadline.advice

    def improve(result: Result, target: TraceTarget) -> Result:
        budget.count_states(sweep_weight * level_starts[target.depth + target.is_terminal])
        with budget.abandonable():
            oracle = oracle_for(target)
        best = best_trace_and_hit(model, target, oracle, budget)
        if best is None or with_trace(result, *best) == result:
            return result
        return with_trace(result, *validate_trace(model, *best))

    for target in sorted(targets, key=lambda target: target.key[0] is ClaimKind.COVER):
        is_replayed = target.key[1] in {*result.violated, *result.cover_depths}
        # Traces are compared only if the levels that they cross are complete.
        if is_replayed and len(level_starts) > target.depth + target.is_terminal:
            result = deadline.advise(Advice.TRACES, partial(improve, result, target)) or result
    return result


class PythonPathOracle:
    """The `PathOracle` that re-expands the BFS levels in Python."""

    def __init__(
        self,
        model: Model,
        successors: SuccessorFunction,
        target: TraceTarget,
        levels: Sequence[Sequence[ModelState]],
    ) -> None:
        """Sweep backward from `target`; `levels` holds the states by their BFS depth."""
        self._model, self._target = model, target
        self._next_steps: list[dict[ModelState, tuple[NextStep, ...]]] = [
            {} for _ in range(target.depth + 1)
        ]
        for depth in reversed(range(1, target.depth + 1)):
            for state in levels[depth - 1]:
                steps = steps_on_shortest_paths(
                    successors(state), partial(self._faults_after_step, depth, state)
                )
                if steps:
                    self._next_steps[depth][state] = steps

    def _faults_after_step(
        self, depth: int, before: ModelState | None, after: ModelState
    ) -> int | None:
        """Return the fewest faults ahead of step number `depth`, if it is on a shortest path."""
        if depth == self._target.depth:
            return None if self._target.hit_on_step(before, after) is None else 0
        if isinstance(after, StepError) or (
            before is not None and self._target.excludes_step(before, after)
        ):
            return None
        steps = self._next_steps[depth + 1].get(after, ())
        is_fault = self._model.is_fault
        return min((step.faults_ahead + is_fault(step.transition) for step in steps), default=None)

    def next_steps(self, depth: int, node: ModelState) -> Sequence[NextStep]:
        if depth == 0:
            return steps_on_shortest_paths(
                self._model.initial_transitions(), partial(self._faults_after_step, 0, None)
            )
        return self._next_steps[depth].get(node, ())
