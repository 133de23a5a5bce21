"""Compute the transitions of a state on the Python tier, with the checks that compare expansions.

`system.py` asks `StepRunner.transitions` for the steps from a state.  The layers:

    transitions               saves and restores the context, since a claim may be the caller
    _mirrored_transitions     also expands the state's mirror, if it has or needs one
    _checked_transitions      checks determinism, the order of dicts, and shadows
    step_cache, expansion     expand a state with the cache; without it

Determinism.  A sample of the states, and every step of a replayed trace, run again without the
cache and without recording, which detects nondeterminism and tests the cache.

Dict order.  The heap drops the order of a dict that the spec does not seem to observe.  The order
may still break a *tie*, as in `max(d.values())` with the values `1` and `1.0`.  The sampled states,
and every method in which a tie may have been broken, also run with those dicts reversed.

Sharing.  Sharing that the spec cannot observe is not part of a state.  Each way in which a state
was reached with shared objects is kept as a *shadow* of it, whose steps run too: they must not
mutate a shared object, and they pass the sharing on to their successors.  After `self.a = self.b =
[]`, the search sees two empty lists, and the shadow has one.  A later `self.a.append(1)` would
change `b` only in the shadow, so it is rejected.  If references are tracked (`instances.py`), all
sharing is part of the state, and an object that only saved locals share with one place may be
mutated.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import partial
from typing import Final

from modelcheck.engines.model import INIT_ACTION, BranchRun, Transition, target_states
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.tier.audit import comparison
from modelcheck.engines.python.tier.expansion import Expander
from modelcheck.engines.python.tier.memo.bindings import Callee
from modelcheck.engines.python.tier.runs import MethodRunner, Selection, Selector
from modelcheck.engines.python.tier.state import errors
from modelcheck.engines.python.tier.step_cache import StepCache
from modelcheck.ir.module import Action
from modelcheck.source.diagnostic import SpecError
from modelcheck.tier_runtime.description import SpecDescription
from modelcheck.tier_runtime.structure import PyObject

THOROUGH_RUNS: Final = 16
SAMPLE_PERIOD: Final = 31
"""A method is run twice the first `THOROUGH_RUNS` times that it counts, then once per period."""
_PERIOD_GROWTH: Final = 128
"""The period of the sample of states grows by one for this many states."""
_UNEXPANDED: Final[PyObject] = object()


class StepRunner:
    """Computes transitions.  All methods raise `SpecError` if the spec must be rejected."""

    def __init__(
        self, description: SpecDescription, actions: Sequence[Action], *, may_merge_states: bool
    ) -> None:
        self.runner = MethodRunner(description, self._without_shadow)
        self._expander = Expander(self.runner, actions)
        is_graph = self.runner.instances.is_graph
        self._expander.stored_orders.is_enabled = may_merge_states and not is_graph
        self._cache = StepCache(self.runner, self._expander)
        self._keeps_mirrors = not description.is_abstract
        self._fingerprints: dict[InternedState | None, int | None] = {}
        """A hash of the transitions of each expanded state, unless the cache has them all."""
        self._next_sample = SAMPLE_PERIOD
        self._shadows: set[InternedState] = set()
        self._waiting: dict[InternedState | None, list[InternedState]] = {}
        """The shadows of the states that are not expanded yet."""
        self._worklist: list[InternedState] = []
        """The shadows that are ready to be checked, because their states have been expanded."""
        self._thorough_runs = dict.fromkeys(
            range(INIT_ACTION, len(self.runner.actions)), THOROUGH_RUNS
        )
        """For each method, how many more of the states in which it has a step must be sampled."""
        self._last: tuple[InternedState | None, list[Transition]] | None = None
        """The state that was expanded last, and its transitions."""

    @property
    def shadow_count(self) -> int:
        return len(self._shadows)

    def transitions(
        self, state: InternedState | None, *, is_replay: bool = False
    ) -> list[Transition]:
        """Return the transitions from a state, or into the initial states for `None`."""
        if self._last is not None and self._last[0] == state and not is_replay:
            return self._last[1]
        expand = partial(self._mirrored_transitions, state, is_replay=is_replay)
        transitions = self.runner.run_isolated(state, expand)
        self._expander.audit_libraries(state)
        self._last = state, transitions
        return transitions

    def branch_runs(self, state: InternedState) -> list[BranchRun]:
        """Run the actions in a state, without the cache, and return the branches of each run."""
        runner = self.runner
        split = runner.instances.split_mirror
        # A plain run yields a target without its mirror.
        stored = [*target_states(self.transitions(state))]
        targets: dict[object, InternedState] = {split(after)[0]: after for after in stored}

        def expand() -> list[Transition]:
            runner.output.is_muted = True
            return self._expander.expand(split(state)[0])

        runs = runner.branches.runs = list[BranchRun]()
        try:
            plain = target_states(runner.run_isolated(state, expand))
        finally:
            runner.branches.runs = None
        targets = {**dict(zip(plain, stored, strict=False)), **targets}  # Nor are its lists masked.
        return [run._replace(target=targets.get(run.target)) for run in runs]

    def selected_transitions(
        self, state: InternedState, action: int, select: Selector
    ) -> list[Transition]:
        """Return the transitions of one action, for the bindings that `select` gives.

        They are not memoised, nor checked for nondeterminism; the other checks apply.
        """
        runner = self.runner
        self._expander.selection = Selection(runner.actions[action], select)
        try:
            expand = partial(self._mirrored_transitions, state, is_replay=False)
            transitions = runner.run_isolated(state, expand)
            self._expander.audit_libraries(state)
        finally:
            self._expander.selection = None
        return transitions

    def _mirrored_transitions(
        self, state: InternedState | None, *, is_replay: bool
    ) -> list[Transition]:
        """Return the transitions of a state, with a mirror in each target that needs one.

        A state without a mirror is its own: the two orders have agreed so far.
        """
        runner = self.runner
        instances, mirror = runner.instances, None
        runner.findings.needs_mirrors = False
        if instances.has_mirrors and state is not None:
            state, mirror = instances.split_mirror(state)
        forward = self._checked_transitions(state, is_replay=is_replay)
        if mirror is None and not (runner.findings.needs_mirrors and self._keeps_mirrors):
            return forward
        runner.control.is_reversed = True
        backward = self._expander.expand(mirror or state)
        forward, backward = self._expander.stored_orders.mask(forward, backward)
        if (differing := comparison.order_dependent(instances, forward, backward)) is not None:
            callee = runner.callee(differing.action)
            step = callee.describe(differing.arguments)
            raise SpecError(errors.SetOrderDependence(step, span=callee.method.span))
        return comparison.with_mirrors(instances, forward, backward)

    def _checked_transitions(
        self, state: InternedState | None, *, is_replay: bool
    ) -> list[Transition]:
        """Return the transitions of a state without a mirror, after the checks that are due.

        Determinism is checked by comparing their fingerprint with `previous`, that of another
        expansion: an earlier one, an uncached one if the state is sampled, or in a replay the
        cache's.  If `previous` stays `None`, there is nothing to compare with.
        """
        runner = self.runner
        runner.control.saw_ties = False
        runner.findings.tie_breakers.clear()
        if self._expander.selection is not None:
            return self._expand_selection(state)
        previous = self._fingerprints.get(state, _UNEXPANDED)
        is_new = previous is _UNEXPANDED
        is_cached = False
        runner.output.is_muted = not is_new
        if state is None or is_replay or not runner.instances.tracks_reads(state):
            transitions = self._expander.expand(state)
        else:
            transitions = self._cache.expand(state)
            is_cached = self._cache.misses.are_all_stored
        runner.output.is_muted = True
        callees_to_reverse = [*runner.findings.tie_breakers]
        if is_new:
            previous = None
            if self._is_sampled(transitions):
                previous = comparison.fingerprint(self._expander.expand(state))
                timeouts = self._expander.enabled_timeouts(state, transitions)
                callees_to_reverse = self._expander.first_callees(state) + timeouts
        elif previous is None and state is not None and is_replay:
            previous = comparison.fingerprint(self._cache.expand(state))
        fingerprint = (
            None if is_cached and previous is None else comparison.fingerprint(transitions)
        )
        if previous not in (None, fingerprint) or runner.chooser.has_diverged:
            self._expander.reject_nondeterminism(
                state, transitions, partial(self._expander.expand, state)
            )
        if callees_to_reverse:
            self._check_dict_order(state, transitions, callees_to_reverse)
        if self._waiting:
            self._worklist += self._waiting.pop(state, ())
        self._fingerprints[state] = fingerprint
        while self._worklist:
            self._check_shadow(self._worklist.pop())
        return transitions

    def _expand_selection(self, state: InternedState | None) -> list[Transition]:
        """Expand a state and its shadows for the selected action, without marking it expanded."""
        runner = self.runner
        runner.output.is_muted = True
        transitions = self._expander.expand(state)
        self._check_dict_order(state, transitions, [*runner.findings.tie_breakers])
        for shadow in [*self._waiting.get(state, ())]:
            self._expander.expand(shadow)  # It must not mutate a shared object.
        return transitions

    def _check_dict_order(
        self, state: InternedState | None, transitions: list[Transition], callees: Iterable[Callee]
    ) -> None:
        """Check that methods have the same targets if the dicts without an order are reversed.

        Equal objects are numbered in the order in which they are found, so arguments may differ,
        and so may the description of sharing if those objects are keys.
        """
        runner = self.runner
        heap, control = runner.instances.heap, runner.control
        if state is None or not heap.has_unordered_dicts:
            return
        for callee in callees:
            others: list[Transition] = []
            heap.reverses_dicts = True
            for binding in runner.bindings(callee, state, self._expander.selection):
                runner.run_choices(callee, binding, state, others)
            heap.reverses_dicts = control.saw_ties = False
            own = [transition for transition in transitions if transition.action == callee.index]
            end = runner.instances.size if heap.has_tied_keys else None
            if differing := comparison.differing(
                own, others, partial(comparison.target_prefix, end)
            ):
                self._expander.reject_dict_order(callee, differing[0].arguments, state)

    def _without_shadow(self, concrete: InternedState) -> InternedState:
        """Return a target without its unobservable sharing, and queue it as a shadow if new."""
        state, is_shadow = self.runner.instances.split(concrete)
        if is_shadow and concrete not in self._shadows and not self.runner.control.is_reversed:
            self._shadows.add(concrete)
            is_expanded = state in self._fingerprints
            queue = self._worklist if is_expanded else self._waiting.setdefault(state, [])
            queue.append(concrete)
        return state

    def _expand_shadow(self, shadow: InternedState) -> list[Transition]:
        runner = self.runner
        if hash(shadow) % SAMPLE_PERIOD == 0 or not runner.instances.tracks_reads(shadow):
            return self._expander.expand(shadow)
        runner.findings.tie_breakers.clear()
        transitions = self._cache.expand(shadow)
        if runner.instances.heap.has_unordered_dicts:
            # These runs are not repeated with dicts reversed, so no state may rely on them.
            for callee in runner.findings.tie_breakers:
                self._cache.forget_shared_runs(callee)
        return transitions

    def _check_shadow(self, shadow: InternedState) -> None:
        """Check that a shadow has the transitions of its state; `deepcopy` preserves sharing."""
        runner = self.runner
        instances = runner.instances
        state, transitions = instances.split(shadow)[0], self._expand_shadow(shadow)
        if comparison.fingerprint(transitions) == self._fingerprints[state]:
            return
        # Arguments may differ: an object that a collection holds twice is one option.
        own = (
            self._cache.expand(state)
            if instances.tracks_reads(state)
            else self._expander.expand(state)
        )
        differing = comparison.differing(transitions, own, comparison.action_and_target)
        if not differing:
            return
        instances.restart_for_references()
        index, labels, *_ = differing[0]
        callee = runner.actions[index]
        alias = instances.pattern_of(shadow)[0]  # Which of them caused the difference is not known.
        places = (instances.describe_place(shadow, place) for place in (alias.target, alias.place))
        raise SpecError(
            errors.SharedMutation(callee.describe(labels), *places, span=callee.method.span)
        )

    def _is_sampled(self, transitions: list[Transition]) -> bool:
        """Return whether a new state with these transitions is to be expanded a second time.

        The sample has the first states, the first in which each method has a step, and then states
        at growing intervals.
        """
        count, remaining = len(self._fingerprints), self._thorough_runs
        is_sampled = count < THOROUGH_RUNS
        if count >= self._next_sample:
            is_sampled, self._next_sample = True, count + SAMPLE_PERIOD + count // _PERIOD_GROWTH
        if not remaining:
            return is_sampled
        for index in remaining.keys() & {transition.action for transition in transitions}:
            is_sampled = True
            remaining[index] -= 1
            if not remaining[index]:
                del remaining[index]
        return is_sampled
