"""Sequential BFS over a `Model`, checking safety claims, covers and deadlock.

States are expanded in discovery order, so the result is deterministic and the first violation of
each claim has a shortest trace.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise
from typing import Final, TypeAlias

from modelcheck.engines import shortest_trace
from modelcheck.engines.claim_hits import Hit, HitLog, LocatedHit
from modelcheck.engines.model import INIT_ACTION, Claims, Model, ModelState, StepError, Transition
from modelcheck.engines.options import Options
from modelcheck.engines.replay import validate_trace
from modelcheck.engines.settlement import Settlement, conclude
from modelcheck.ir.claims import ClaimKind
from modelcheck.limits import (
    PYTHON_STEP_COST,
    STOP_EXCEPTIONS,
    Deadline,
    Prefix,
    Progress,
    stop_reason,
)
from modelcheck.results.verdict import (
    ActionCount,
    Method,
    Reason,
    Result,
    Statistics,
    with_safe_depth,
)
from modelcheck.semantics.trace import Trace
from modelcheck.source.diagnostic import InternalError

_MIN_PAUSE_INTERVAL: Final = 64
"""The fewest states that are expanded between two pauses within a level."""
_POLL_INTERVAL: Final = 64
"""Limits are polled after each state, and after this many transitions of one state."""

_HitLocation: TypeAlias = tuple[int, Transition | None]
"""A state id (`INIT_ACTION` before an initial state) and a transition from it, if it has any."""


class _StopSearch(Exception):
    def __init__(self, reason: Reason) -> None:
        super().__init__(reason)
        self.reason = reason


def check_safety(model: Model, options: Options) -> Result:
    """Search the reachable states of `model`; every trace is a shortest one and is replayed.

    Raises: `InternalError` if a trace fails to replay.
    """
    deadline = Deadline.start(options.limits)
    search = SequentialBFS(model, model.claims(options.properties), options, deadline)
    with model.activate():
        return conclude(search.with_best_traces(search.build_result(search.run())), deadline)


class SequentialBFS:
    """The search and its stored states.  Subclasses observe it through the `_on_*` hooks.

    Requires: the model is active during `run` and `build_result`.
    """

    def __init__(self, model: Model, claims: Claims, options: Options, deadline: Deadline) -> None:
        """Prepare a search for violations and cover witnesses of `claims`."""
        self._model = model
        self._claims = claims
        self._options = options
        self._deadline = deadline
        self._hits: HitLog[_HitLocation] = HitLog()
        self._has_new_violation = False
        self._ids: dict[ModelState, int] = {}
        # The states in discovery order.  Those from `_expanded` on are the queue, and a level is a
        # range of ids.
        self._states: list[ModelState] = []
        # Only the parent is kept; `_transitions_to` finds the step again when a trace needs it.
        self._parents: list[int] = []
        self._initial: list[ModelState] = []
        self._excluded: set[ModelState] = set()
        self._excluded_by_step: set[ModelState] = set()
        """The targets of excluded steps.  They are still explored if another step reaches them."""
        self._generated = 0
        self._action_counts = [0] * len(model.signature.actions)
        self._depth = 0
        """The depth of the states that are being discovered."""
        self._expanded = 0
        self._level_starts: list[int] = []
        """The first id of each level whose predecessors are all expanded."""
        self._settlement = Settlement(deadline, options.on_violation)

    def run(self) -> Reason | None:
        """Search level by level; return why the search is incomplete, or `None`."""
        # The search is a generator so that each pause runs outside `run_with_limits`.
        levels = self._search_levels()
        pauses = (
            self._check_pause if level else self._report_violation
            for level in levels
            if level is None or self.on_counts(level)
        )
        try:
            while pause := self._deadline.run_with_limits(lambda: next(pauses, None)):
                pause()
        except _StopSearch as stop:
            return stop.reason
        except STOP_EXCEPTIONS as error:
            return stop_reason(error)
        return None

    def _check_pause(self) -> None:
        if self.on_pause():
            raise _StopSearch(Reason.STOPPED)

    def _report_violation(self) -> None:
        self._has_new_violation = False
        result = self._untraced_result(Reason.STATES)
        self._settlement.with_counterexamples(result, self._hits, self.replay_hit)

    @property
    def _counts(self) -> Prefix:
        return Prefix(self._expanded, len(self._states), len(self._states), self._generated)

    def _search_levels(self) -> Iterator[Prefix | None]:
        """Search, yielding the counts before each level and within wide ones.

        Yields `None` before going on after a new violation, if the options ask for those.
        """
        for transition in self._model.initial_transitions():
            self._visit(INIT_ACTION, transition)
            self._poll_limits()
        while self._expanded < len(self._states):
            # Here every state at `_depth` is stored, and none of them is expanded.
            self._level_starts.append(self._expanded)
            # A violation stops the search only between levels, so every invariant that fails at the
            # least depth is found, whatever the order of the actions.  A deadlock or an action's
            # error at that depth would show only in the next expansion.
            if self._hits.has_violation and not self._options.keep_going:
                raise _StopSearch(Reason.STOPPED)
            if any(name == self._options.goal for _, name in self._hits.by_name):
                raise _StopSearch(Reason.STOPPED)
            if self._depth == self._options.limits.depth:
                raise _StopSearch(Reason.DEPTH)
            depth, pause = self._depth + 1, self._expanded
            # The range is fixed now, so the states that this loop appends wait for the next level.
            for state_id in range(self._expanded, len(self._states)):
                if self._has_new_violation and self._options.on_violation is not None:
                    yield None
                if state_id == pause:
                    yield self._counts
                    pause = self._counts.next_pause(_MIN_PAUSE_INTERVAL)
                self._depth = depth
                self._expand(state_id)
                # Only now: if a limit ends the expansion, the state still counts as unexpanded.
                self._expanded += 1
                self._poll_limits()
        self._level_starts.append(self._expanded)
        # The queue is empty, but whatever lies beyond a constraint was never explored.
        if self._excluded or self._excluded_by_step:
            raise _StopSearch(Reason.CONSTRAINT)

    def _expand(self, state_id: int) -> None:
        state = self._states[state_id]
        edges: list[tuple[int, ModelState]] = []
        checked: set[ModelState] = set()
        ids, action_counts, checks_steps = self._ids, self._action_counts, self.checks_steps()
        count = 0
        for count, transition in enumerate(self._model.successors(state), 1):
            # One state may have so many successors that it overruns a limit by itself.
            if not count % _POLL_INTERVAL:
                self._poll_limits()
            action, after = transition.action, transition.target
            if not isinstance(after, StepError):
                edges.append((action, after))
                if not checks_steps and after in ids:  # the commonest case of `_visit`, inlined
                    self._generated += 1
                    action_counts[action] += 1
                    continue
                # A step claim can fail on a step into a known state, so this precedes the test for
                # duplicates.  It sees only the two states, so once for each target is enough.
                if checks_steps and after not in checked and self.checks_steps():
                    checked.add(after)
                    self._record(self._claims.check_step(state, after), state_id, transition)
                    self.on_step(state, after)
            self._visit(state_id, transition)
        if edges:
            self.on_expanded(state, edges)
        # A step that raises, or that a constraint excludes, counts as enabled: such a state is not
        # a deadlock.
        if not count:
            self._record(self._claims.check_deadlock(state), state_id, None)

    def _visit(self, parent: int, transition: Transition) -> None:
        """Count a transition and, if its target is new, store and check the target."""
        action, state = transition.action, transition.target
        claims, is_initial = self._claims, parent == INIT_ACTION
        if isinstance(state, StepError):
            error = Hit("evaluation", ClaimKind.EVALUATION, (), state.message)
            self._record([error], parent, transition)
            return
        self._generated += 1
        if not is_initial:
            self._action_counts[action] += 1
        is_step_excluded = not is_initial and claims.excludes_step(self._states[parent], state)
        # The target of an excluded step is still checked against the claims, once.
        if is_step_excluded:
            if state in self._excluded_by_step:
                return
        elif state in self._ids or state in self._excluded:
            return
        is_excluded, errors = claims.check_state_constraints(state)
        # Only the last branch gives the state an id, and so queues it.  The limit is tested for a
        # state that would exceed it, so a model of exactly that size is complete.
        if is_step_excluded:
            self._excluded_by_step.add(state)
        elif is_excluded:
            self._excluded.add(state)
        elif len(self._states) == self._options.limits.states:
            raise _StopSearch(Reason.STATES)
        else:
            self._parents.append(parent)
            self._ids[state] = len(self._states)
            self._states.append(state)
        if is_initial:
            self._initial.append(state)
        # Claims are checked on discovery, not on expansion, which would come a level later.
        hits = errors + claims.check_state(state)
        self.on_state(state)
        if is_initial:
            hits += claims.check_initial_state(state)
        if hits:
            self._record(hits, parent, transition)

    def _record(self, hits: list[Hit], state_id: int, transition: Transition | None) -> None:
        for hit in hits:
            # Without a transition, the hit is in the expanded state, one level up.
            depth = self._depth if transition is not None else self._depth - 1
            if hit.kind is ClaimKind.COVER:
                self._claims.retire_cover(hit.name)
            elif (hit.kind, hit.name) not in self._hits.by_name:
                self._has_new_violation = True
            self._hits.add(hit, depth, (state_id, transition))

    def _poll_limits(self) -> None:
        if self._options.on_poll is not None:
            self._options.on_poll(self._counts, self._hits.has_violation)
        reason = self._deadline.poll(self._progress)
        if reason is not None:
            raise _StopSearch(reason)

    def _progress(self, seconds: float) -> Progress:
        states = len(self._states)
        frontier, cost = states - self._expanded, PYTHON_STEP_COST * self.step_weight()
        return Progress(states, self._generated, frontier, self._depth, seconds, step_cost=cost)

    # Hooks

    def step_weight(self) -> int:
        """Return how many ordinary steps in CPython one step of this model is worth."""
        return 1

    def checks_steps(self) -> bool:
        return self._claims.checks_steps

    def on_state(self, _state: ModelState, /) -> None:
        """Observe a new state, which a constraint may exclude."""

    def on_step(self, _before: ModelState, _after: ModelState, /) -> None:
        """Observe a distinct step, while `checks_steps` is true."""

    def on_expanded(self, _state: ModelState, _edges: list[tuple[int, ModelState]], /) -> None:
        """Observe the actions and targets of a state that has successors."""

    def on_counts(self, _search: Prefix, /) -> bool:
        """Observe the counts between two expansions; return whether to pause for `on_pause`."""
        return False

    def on_pause(self) -> bool:
        """Run between two expansions, without a watchdog; return whether to stop the search."""
        return False

    # Results

    def build_result(self, stopped: Reason | None) -> Result:
        """Return the verdicts with the traces that BFS found, and open the budget for advice."""
        steps = self._generated * PYTHON_STEP_COST
        is_limited, weight = self._options.limits_advice, self.step_weight()
        self._deadline.advice.is_search_in_python = True
        self._deadline.advice.open(self._expanded, steps, is_limited=is_limited, step_weight=weight)
        result = with_safe_depth(self._untraced_result(stopped))
        return self._settlement.with_traces(result, self._hits, self.replay_hit)

    def _untraced_result(self, stopped: Reason | None) -> Result:
        signature, names, hits = self._model.signature, self._options.properties, self._hits
        # Without states no claim may hold vacuously; the evaluation error explains the cause.
        incomplete = stopped if self._states else stopped or Reason.EVALUATION
        counts = zip(signature.actions, self._action_counts, strict=True)
        depth = len(self._path_to(len(self._states) - 1)) - 1 if self._states else 0
        return Result(
            method=Method.EXHAUSTIVE,
            statistics=Statistics(len(self._states), self._generated, depth),
            complete=stopped is None,
            stopped=stopped,
            properties=hits.claim_results(signature.claims, names, incomplete),
            covers=hits.cover_results(signature.claims, names),
            actions=tuple(ActionCount(action.name, count) for action, count in counts),
            assumptions=self._model.check_assumptions(),
            excluded_states=len(self._excluded) + len(self._excluded_by_step),
        )

    def with_best_traces(self, result: Result) -> Result:
        """Return `result` with the best of the shortest traces for each hit that is displayed."""
        if not self._options.picks_best_traces:
            return result
        model, starts = self._model, self._level_starts
        successors = shortest_trace.memoised_successors(model)

        def oracle_for(target: shortest_trace.TraceTarget) -> shortest_trace.PathOracle:
            levels = [self._states[start:end] for start, end in pairwise(starts)]
            return shortest_trace.PythonPathOracle(model, successors, target, levels)

        targets = shortest_trace.trace_targets(
            model, self._hits, self._options, lambda where: where[1] is None
        )
        return shortest_trace.with_best_traces(
            result, model, targets, starts, oracle_for, self._deadline
        )

    def _path_to(self, state_id: int) -> list[int]:
        """Return the ids on the BFS tree's path from an initial state to this one."""
        path: list[int] = []
        while state_id != INIT_ACTION:
            path.append(state_id)
            state_id = self._parents[state_id]
        return path[::-1]

    def replay_hit(self, located: LocatedHit[_HitLocation]) -> tuple[Trace, Hit]:
        """Return the validated trace of a hit, and the hit at its end."""
        model = self._model
        state_id, last = located.where
        steps = list(map(model.to_step, self._transitions_to(state_id)))
        if last is not None:
            steps.append(model.to_step(last))
        return validate_trace(model, Trace(tuple(steps)), located.hit)

    def _transitions_to(self, state_id: int) -> Iterator[Transition]:
        model, before = self._model, None
        for state in (self._states[ancestor] for ancestor in self._path_to(state_id)):
            candidates = model.transitions_from(before)
            # Any step to the stored state will do, since the path has the same length.
            transition = next((step for step in candidates if step.target == state), None)
            if transition is None:
                message = "a stored state is not a successor of its parent"
                raise InternalError(message)
            yield transition
            before = state
