"""Run `@init` and the actions of a spec on the Python tier, checking that they are well behaved.

Sharing that the spec cannot observe is not part of a state.  Each way in which a state was reached
with shared objects is kept as a shadow of it, whose steps run too: they must not mutate a shared
object, and they pass the sharing on to their successors.  If references are tracked, all sharing is
part of the state, and an object that only saved locals share with one place may be mutated.

Runs are memoised by the fields and entries that they read (`views.py`).  A sample of the states,
and every step of a replayed trace, run again without that cache and without views, which detects
nondeterminism and tests the cache.  That sample, and every method in which a tie may have been
broken, also run with the dicts reversed whose order is dropped.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from operator import attrgetter
from typing import Final, NoReturn, TypeAlias

from modelcheck.engines.model import INIT_ACTION, BranchRun, StepError, Transition, target_states
from modelcheck.engines.python.choice_enumeration import InternedState, OutOfBounds
from modelcheck.engines.python.tier import choices, errors
from modelcheck.engines.python.tier.bindings import Binding, Callee, Effect
from modelcheck.engines.python.tier.branches import BranchLog
from modelcheck.engines.python.tier.entries import memoised
from modelcheck.engines.python.tier.heap import ABSENT
from modelcheck.engines.python.tier.instances import PythonTierInstances
from modelcheck.engines.python.tier.views import ViewRecorder
from modelcheck.ir.module import Action
from modelcheck.lang import Disabled
from modelcheck.lang.intrinsics import current_run
from modelcheck.runtime.control import MAX_ITERATIONS, IterationLimit
from modelcheck.runtime.description import SpecDescription
from modelcheck.runtime.structure import PyObject, UnsupportedObject
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.process_errors import InvalidLocal
from modelcheck.source.span import Span

THOROUGH_RUNS: Final = 16
SAMPLE_PERIOD: Final = 31
"""A method is run twice the first `THOROUGH_RUNS` times that it counts, then once per period."""
_new_tuple: Final[PyObject] = tuple.__new__
_target: Final = attrgetter("target")
_PERIOD_GROWTH: Final = 128
"""The period of the sample of states grows by one for this many states."""
_MAX_ATTEMPTS: Final = 50
_UNEXPANDED: Final[PyObject] = object()

_Selector: TypeAlias = Callable[[Callee, PyObject], list[Binding]]
"""Returns bindings of a method in an instance."""


class StepRunner:
    """Computes transitions.  All methods raise `SpecError` if the spec must be rejected."""

    def __init__(self, description: SpecDescription, actions: Sequence[Action]) -> None:
        self.instances = PythonTierInstances(description)
        self.options = choices.Options(self.instances.heap)
        self.locator = choices.Locator(description.sources, description.init.span.path)
        self.output = choices.OutputLimiter()
        self.control = description.control
        self.control.has_default_dicts = description.observations.has_default_dicts
        self.branches = BranchLog(self.control.hits)
        self._keeps_mirrors = not description.is_abstract
        self._needs_mirrors = False
        """Whether reverse set order gives a successor of this state other orders of dicts."""
        self._chooser = choices.StepChooser(self.options)
        self._init = Callee(description.init, INIT_ACTION, self.options)
        self._actions = [
            Callee(method, n, self.options) for n, method in enumerate(description.actions)
        ]
        for callee in self._actions:
            self._find_drawn_field(callee)
        self._ordinary = {index for index, action in enumerate(actions) if action.is_ordinary}
        self._timeouts = [action for action in self._actions if actions[action.index].timeout]
        self._untimed = [action for action in self._actions if not actions[action.index].timeout]
        self._blank = (ABSENT,) * self.instances.size
        self._fingerprints: dict[InternedState | None, int | None] = {}
        """A hash of the transitions of each expanded state, unless the cache has them all."""
        self._is_cached = False
        """Whether the cache has all the transitions of the current state."""
        self._next_sample = SAMPLE_PERIOD
        self._recorder = ViewRecorder(self.instances, self.control)
        self._has_views = False
        self._shadows: set[InternedState] = set()
        self._waiting: dict[InternedState | None, list[InternedState]] = {}
        """The shadows of the states that are not expanded yet."""
        self._worklist: list[InternedState] = []
        self._thorough_runs = dict.fromkeys(range(INIT_ACTION, len(self._actions)), THOROUGH_RUNS)
        self._effects: list[Effect] | None = None
        """The effects of the current binding's runs, except errors and those that share."""
        self._tie_breakers: dict[Callee, None] = {}
        """The methods whose runs may have broken a tie since this was last cleared."""
        self._last: tuple[InternedState | None, list[Transition]] | None = None
        self._selection: tuple[Callee, _Selector] | None = None
        """The only action to run, and its bindings."""

    def _find_drawn_field(self, callee: Callee) -> None:
        method, immutable = callee.method, self.instances.heap.immutable
        name = method.domains[0].field if len(method.domains) == 1 else None
        if name and (slot := self.instances.viewable_slot(method.path, name)):
            callee.drawn_from = slot.index, memoised(partial(callee.member_binding, immutable))
            callee.note_reads([slot.index])

    def transitions(
        self, state: InternedState | None, *, is_replay: bool = False
    ) -> list[Transition]:
        """Return the transitions from a state, or into the initial states for `None`."""
        if self._last is not None and self._last[0] == state and not is_replay:
            return self._last[1]
        expand = partial(self._mirrored_transitions, state, is_replay=is_replay)
        self._last = state, self._run_isolated(state, expand)
        return self._last[1]

    def branch_runs(self, state: InternedState) -> list[BranchRun]:
        """Run the actions in a state, without the cache, and return the branches of each run."""
        split = self.instances.split_mirror
        # A plain run yields a target without its mirror.
        targets: dict[object, InternedState] = {
            split(after)[0]: after for after in target_states(self.transitions(state))
        }

        def expand() -> list[Transition]:
            self.output.is_muted = True
            return self._expand(split(state)[0])

        runs = self.branches.runs = list[BranchRun]()
        try:
            self._run_isolated(state, expand)
        finally:
            self.branches.runs = None
        return [run._replace(target=targets.get(run.target)) for run in runs]

    def selected_transitions(
        self, state: InternedState, action: int, select: _Selector
    ) -> list[Transition]:
        """Return the transitions of one action, for the bindings that `select` gives.

        They are not memoised, nor checked for nondeterminism; the other checks apply.
        """
        self._selection = self._actions[action], select
        try:
            expand = partial(self._mirrored_transitions, state, is_replay=False)
            return self._run_isolated(state, expand)
        finally:
            self._selection = None

    def _run_isolated(
        self, state: InternedState | None, expand: Callable[[], list[Transition]]
    ) -> list[Transition]:
        self.branches.state = state
        self._effects, self._has_views = None, False  # A rejected step may have left them set.
        # A claim may be running, which asks through `possible` or `happened`.
        control, output = self.control, self.output
        saved = control.is_reversed, control.saw_set_order, control.fuel, output.is_muted
        heap = self.instances.heap
        for_dicts, heap.reverses_dicts = (control.saw_ties, heap.reverses_dicts), False
        token, control.is_reversed = current_run.set(self._chooser), False
        try:
            with self.output:
                return expand()
        finally:
            current_run.reset(token)
            control.is_reversed, control.saw_set_order, control.fuel, output.is_muted = saved
            control.saw_ties, heap.reverses_dicts = for_dicts

    def _mirrored_transitions(
        self, state: InternedState | None, *, is_replay: bool
    ) -> list[Transition]:
        instances, mirror, self._needs_mirrors = self.instances, None, False
        if instances.has_mirrors and state is not None:
            state, mirror = instances.split_mirror(state)
        forward = self._checked_transitions(state, is_replay=is_replay)
        if mirror is None and not (self._needs_mirrors and self._keeps_mirrors):
            return forward
        self.control.is_reversed = True
        backward = self._expand(mirror or state)
        if (differing := _order_dependent(instances, forward, backward)) is not None:
            callee = self._callee(differing.action)
            step = callee.describe(differing.arguments)
            raise SpecError(errors.SetOrderDependence(step, span=callee.method.span))
        return _with_mirrors(instances, forward, backward)

    def _callee(self, index: int) -> Callee:
        return self._init if index == INIT_ACTION else self._actions[index]

    def _checked_transitions(
        self, state: InternedState | None, *, is_replay: bool
    ) -> list[Transition]:
        self.control.saw_ties = False
        self._tie_breakers.clear()
        if self._selection is not None:
            return self._expand_selection(state)
        previous = self._fingerprints.get(state, _UNEXPANDED)
        is_new, self._is_cached = previous is _UNEXPANDED, False
        self.output.is_muted = not is_new
        if state is None or is_replay or not self.instances.tracks_reads(state):
            transitions = self._expand(state)
        else:
            transitions = self._expand_with_cache(state)
        self.output.is_muted = True
        suspects = [*self._tie_breakers]
        if is_new:
            previous = None
            if self._is_sampled(transitions):
                previous = _fingerprint(self._expand(state))
                suspects = [*self._callees(state, [*transitions])]
        elif previous is None and state is not None and is_replay:
            previous = _fingerprint(self._expand_with_cache(state))
        fingerprint = None if self._is_cached and previous is None else _fingerprint(transitions)
        if previous not in (None, fingerprint) or self._chooser.has_diverged:
            self._reject_nondeterminism(state, transitions)
        if suspects:
            self._check_dict_order(state, transitions, suspects)
        if self._waiting:
            self._worklist += self._waiting.pop(state, ())
        self._fingerprints[state] = fingerprint
        while self._worklist:
            self._check_shadow(self._worklist.pop())
        return transitions

    def _expand_selection(self, state: InternedState | None) -> list[Transition]:
        self.output.is_muted = True
        transitions = self._expand(state)
        self._check_dict_order(state, transitions, [*self._tie_breakers])
        for shadow in [*self._waiting.get(state, ())]:
            self._expand(shadow)  # It must not mutate a shared object.
        return transitions

    def _check_dict_order(
        self, state: InternedState | None, transitions: list[Transition], callees: Iterable[Callee]
    ) -> None:
        """Check that methods have the same targets if the dicts without an order are reversed.

        Equal objects are numbered in the order in which they are found, so arguments may differ,
        and so may the description of sharing if those objects are keys.
        """
        heap, control = self.instances.heap, self.control
        if state is None or not heap.has_unordered_dicts:
            return
        for callee in callees:
            others: list[Transition] = []
            heap.reverses_dicts = True
            for binding in self.bindings(callee, state):
                self._run_choices(callee, binding, state, others)
            heap.reverses_dicts = control.saw_ties = False
            own = [transition for transition in transitions if transition.action == callee.index]
            end = self.instances.size if heap.has_tied_keys else None
            if differing := _differing(
                own, others, lambda step, end=end: _comparable(step)[2][:end]
            ):
                self._reject_dict_order(callee, differing[0].arguments, state)

    def _check_shadow(self, shadow: InternedState) -> None:
        """Check that a shadow has the transitions of its state; `deepcopy` preserves sharing."""
        instances = self.instances
        state, transitions = instances.split(shadow)[0], self._expand(shadow)
        if _fingerprint(transitions) == self._fingerprints[state]:
            return
        # Arguments may differ: an object that a collection holds twice is one option.
        differing = _differing(
            transitions, self._expand(state), lambda step: _comparable(step)[::2]
        )
        if not differing:
            return
        instances.restart_for_references()
        index, labels, *_ = differing[0]
        callee, (alias, _) = self._actions[index], instances.instance_with_aliases(shadow)[1][0]
        places = (instances.describe_place(shadow, place) for place in (alias.target, alias.place))
        raise SpecError(
            errors.SharedMutation(callee.describe(labels), *places, span=callee.method.span)
        )

    def _is_sampled(self, transitions: list[Transition]) -> bool:
        count, remaining = len(self._fingerprints), self._thorough_runs
        is_sampled = count < THOROUGH_RUNS
        if count >= self._next_sample:
            is_sampled, self._next_sample = True, count + SAMPLE_PERIOD + count // _PERIOD_GROWTH
        for index in remaining and remaining.keys() & {
            transition.action for transition in transitions
        }:
            is_sampled = True
            remaining[index] -= 1
            if not remaining[index]:
                del remaining[index]
        return is_sampled

    def _callees(
        self, state: InternedState | None, transitions: list[Transition]
    ) -> Iterator[Callee]:
        """Yield the methods to run in a state, leaving out disabled timeouts.

        Requires: the caller appends each method's steps to `transitions` before it takes the next.
        They are in source order at the end.
        """
        if state is None:
            yield self._init
            return
        if self._selection is not None:
            yield self._selection[0]
            return
        yield from self._untimed
        if self._timeouts:
            unchanged = self.instances.split(state)[0]
            if all(
                step.target == unchanged for step in transitions if step.action in self._ordinary
            ):
                yield from self._timeouts
                transitions.sort(key=lambda transition: transition.action)

    def bindings(self, callee: Callee, state: InternedState) -> list[Binding]:
        if self._selection is None and callee.fixed is not None:
            return callee.fixed
        select = Callee.bindings if self._selection is None else self._selection[1]
        self.control.fuel = MAX_ITERATIONS
        name, span = callee.method.name, callee.method.span
        try:
            instance = self.instances.instance_over(state)
            if self._has_views:
                self._recorder.start(instance)
            try:
                bindings = select(callee, instance)
            finally:
                self._recorder.stop()
        except choices.REJECTING_EXCEPTIONS as error:
            raise self.locator.rejection(error, name, span) from None
        except errors.Unfreezable as error:
            raise SpecError(errors.UnsupportedValue(name, *error.args, span=span)) from None
        self._note_ties(callee)
        if what := self.instances.globals.end_run():
            self.reject_global_mutation(
                what, name, span, lambda: select(callee, self.instances.instance_over(state))
            )
        return bindings

    def _note_ties(self, callee: Callee) -> None:
        if self.control.saw_ties or self.instances.heap.has_tied_values:
            self._tie_breakers[callee], self.control.saw_ties = None, False

    def domain_error(self, callee: Callee, error: BaseException) -> SpecError:
        """Return the rejection for a constant domain that cannot be listed."""
        method = callee.method
        problem = f"a parameter's domain raises {self.locator.describe(error, method.span.path)}"
        hint = "take the values from a constant collection"
        return SpecError(errors.UnsupportedValue(method.name, problem, hint, span=method.span))

    def _expand(self, state: InternedState | None) -> list[Transition]:
        transitions: list[Transition] = []
        control = self.control
        for callee in self._callees(state, transitions):
            for binding in self.bindings(callee, state or self._blank):
                control.saw_set_order, start = False, len(transitions)
                self._run_choices(callee, binding, state, transitions)
                if control.saw_set_order and not control.is_reversed:
                    self._check_reverse_order(callee, binding, state, transitions[start:])
        return transitions

    def _expand_with_cache(self, state: InternedState) -> list[Transition]:
        """Return the transitions of a state.  This is the inner loop."""
        transitions: list[Transition] = []
        self._is_cached = True
        for callee in self._callees(state, transitions) if self._timeouts else self._untimed:
            enabled = callee.enabled.get(callee.project(state))
            if enabled is None:
                bindings = callee.fixed or callee.cached_bindings.get(state)
                if bindings is None:
                    bindings = self._record_bindings(callee, state)
                enabled = callee.look_up(bindings, state)
            else:
                callee.lookups += len(enabled)
            for binding, effects in enabled:
                if effects is None:
                    self._record_effects(callee, binding, state, transitions)
                    continue
                start = len(transitions)
                try:
                    for chosen, writes, edits in effects:
                        after = [*state]
                        for field, value in writes:
                            after[field] = value
                        for field, edited in edits:
                            after[field] = edited(state[field])
                        step = callee.index, binding.labels, chosen, tuple(after)
                        # A named tuple's constructor is Python code, and too slow for this loop.
                        transitions.append(_new_tuple(Transition, step))
                except OutOfBounds:  # Running the step describes the error.
                    del transitions[start:]
                else:
                    continue
                self._record_effects(callee, binding, state, transitions)
        return transitions

    def _record_bindings(self, callee: Callee, state: InternedState) -> list[Binding]:
        instances, reads = self.instances, self.instances.reads
        if callee.drawn_from is not None:
            # A set may have too many values to cache, but its children are in the right order.
            field, by_node = callee.drawn_from
            if instances.entries.keys(state[field]) is not None:
                shape, members = instances.heap.parts[state[field]]
                if shape.is_set and True not in (found := [*map(by_node, members)]):
                    return [*filter(None, found)]
        reads.clear()
        self._has_views = callee.uses_views
        bindings = self.bindings(callee, state)
        self._has_views = False
        if self._may_break_ties(callee):
            self._widen_reads()
        callee.note_reads(reads)
        self._is_cached &= callee.cached_bindings.put(state, reads, bindings)
        return bindings

    def _record_effects(
        self, callee: Callee, binding: Binding, state: InternedState, out: list[Transition]
    ) -> None:
        """Append the transitions of a binding that misses the cache, and store them there."""
        control, reads, start = self.control, self.instances.reads, len(out)
        reads.clear()
        callee.count_miss()
        control.saw_set_order, self._has_views = False, callee.uses_views
        effects: list[Effect] = []
        self._effects = effects
        self._run_choices(callee, binding, state, out)
        if control.saw_set_order:
            # Without views there are no edits to compare, and no probes to widen.
            backward = self._effects = list[Effect]() if self._has_views else None
            self._check_reverse_order(callee, binding, state, out[start:])
            if backward is not None and _changes(backward) != _changes(effects):
                self._widen_reads()
        self._effects, self._has_views = None, False
        if self._may_break_ties(callee):
            self._widen_reads()
        callee.note_reads(reads)
        # A run that raised or left sharing has no effect to record, so it is not cached.
        is_complete = len(effects) == len(out) - start and not self._needs_mirrors
        self._is_cached &= is_complete and binding.effects.put(state, reads, effects)

    def _may_break_ties(self, callee: Callee) -> bool:
        return self.instances.heap.has_unordered_dicts and callee in self._tie_breakers

    def _widen_reads(self) -> None:
        """Replace each probe by a read of its whole field.

        Other orders of sets and dicts are tried only on a miss, and compared by their targets.
        Different edits can have one target here, and two in a state with other unread entries.
        """
        reads = self.instances.reads
        reads[:] = [read if isinstance(read, int) else read[0] for read in reads]

    def _run_choices(
        self, callee: Callee, binding: Binding, state: InternedState | None, out: list[Transition]
    ) -> None:
        """Append the transitions of one binding, for every sequence of choices."""
        chooser, labels = self._chooser, binding.labels
        if binding.error is not None:
            message = self.locator.describe(binding.error, callee.method.span.path)
            out.append(Transition(callee.index, labels, (), StepError(message, None)))
            return
        chooser.script.clear()
        while True:
            self.control.hits.clear()
            outcome = self._run(callee, binding, state)
            if not (self.control.is_reversed or self.instances.heap.reverses_dicts):
                self.branches.end_run(callee.index, outcome)
            self._note_ties(callee)
            if what := self.instances.globals.end_run():  # The next run may undo the change.
                self.reject_global_mutation(
                    what,
                    callee.describe(labels),
                    callee.method.span,
                    lambda: self._call(callee, binding, self._fresh_instance(state)),
                )
            if not chooser.script:
                if outcome is not None:
                    out.append(_new_tuple(Transition, (callee.index, labels, (), outcome)))
                return
            chooser.has_diverged |= chooser.position < len(chooser.script)
            if outcome is not None:
                step = callee.index, labels, chooser.choices, outcome
                out.append(_new_tuple(Transition, step))
            if not chooser.advance():
                return

    def _call(self, callee: Callee, binding: Binding, instance: PyObject) -> None:
        self._chooser.position, self.control.fuel = 0, MAX_ITERATIONS
        arguments = binding.objects
        if not binding.is_reusable:
            arguments = callee.arguments(instance, binding.labels)
        callee.function(instance if callee.owner is None else callee.owner(instance), *arguments)

    def _run(
        self, callee: Callee, binding: Binding, state: InternedState | None
    ) -> InternedState | StepError | None:
        """Run a method once, with the current script; return `None` if it is disabled."""
        instances, is_mutated = self.instances, None
        if state is None:
            instance = self._fresh_instance(None)
        elif len(state) == instances.size:
            instance = instances.instance_over(state)
        else:
            instance, is_mutated = self._instance_with_aliases(state)
        try:
            try:
                if self._has_views:
                    self._recorder.start(instance)
                self._call(callee, binding, instance)
            finally:  # even a run that raises or is disabled must leave shared objects alone
                self._recorder.stop()
                if self._has_views:
                    callee.recorded_runs += 1
                    callee.accesses += self._recorder.accesses
                if is_mutated is not None and (places := is_mutated()):
                    self._reject_shared_mutation(callee, binding, state or (), places)
            if self.control.fuel < 0:  # a bare `except` has caught it
                raise IterationLimit  # noqa: TRY301  # handled below, like the original
            after = instances.state_after_action(state or self._blank, instance)
        except Disabled:
            return None
        except choices.STOPPING_EXCEPTIONS:
            raise
        except OutOfBounds as error:
            return StepError(str(error), instances.unchecked_values(instance))
        except choices.REJECTING_EXCEPTIONS as error:
            step = callee.describe(binding.labels)
            raise self.locator.rejection(error, step, callee.method.span) from None
        except errors.Unfreezable as error:
            self._reject_value(callee, binding, state, error)
        except BaseException as error:  # noqa: BLE001  # all are evaluation errors
            return StepError(self.locator.describe(error, callee.method.span.path), None)
        if len(after) > instances.size:
            return self._without_shadow(after)
        if self._effects is not None:
            chosen = self._chooser.choices if self._chooser.script else ()
            self._effects.append((chosen, *self._recorder.changes(state or ())))
        return after

    # Sharing

    def _without_shadow(self, concrete: InternedState) -> InternedState:
        state, is_shadow = self.instances.split(concrete)
        if is_shadow and concrete not in self._shadows and not self.control.is_reversed:
            self._shadows.add(concrete)
            is_expanded = state in self._fingerprints
            queue = self._worklist if is_expanded else self._waiting.setdefault(state, [])
            queue.append(concrete)
        return state

    def _instance_with_aliases(
        self, state: InternedState
    ) -> tuple[PyObject, Callable[[], tuple[str, str] | None]]:
        """Return an instance, and a function that names the places of a mutated shared object."""
        instances, heap = self.instances, self.instances.heap
        instance, aliases = instances.instance_with_aliases(state)
        aliases = [
            (alias, obj)
            for alias, obj in aliases
            if isinstance(alias.target, int) or not instances.is_reference(alias)
        ]
        before = [heap.freeze(obj, -1) for _, obj in aliases]

        def mutated_places() -> tuple[str, str] | None:
            heap.root = instance
            for (alias, obj), node in zip(aliases, before, strict=True):
                try:
                    is_same = heap.freeze(obj, -1) == node
                except (UnsupportedObject, RecursionError):
                    is_same = False
                # A constant that is changed through a saved local is reported as a global.
                if not (is_same or (instances.is_reference(alias) and instances.globals.changed())):
                    first = instances.describe_place(state, alias.target)
                    return first, instances.describe_place(state, alias.place)
            return None

        return instance, mutated_places

    # Rejections.  Each runs the step again under a tracer, to find the line.

    def _reject_shared_mutation(
        self, callee: Callee, binding: Binding, state: InternedState, places: tuple[str, str]
    ) -> NoReturn:
        self.instances.globals.restore()
        self.instances.restart_for_references()
        instance, is_mutated = self._instance_with_aliases(state)
        span = self.locator.first_line(lambda: self._call(callee, binding, instance), is_mutated)
        step = callee.describe(binding.labels)
        raise SpecError(errors.SharedMutation(step, *places, span=span or callee.method.span))

    def _fresh_instance(self, state: InternedState | None) -> PyObject:
        if state is not None:
            return self.instances.instance_over(state)
        try:
            return self.instances.blank_instance()
        except errors.Unfreezable as error:
            method = self._init.method
            raise SpecError(
                errors.UnsupportedValue(method.name, *error.args, span=method.span)
            ) from None

    def _reject_value(
        self,
        callee: Callee,
        binding: Binding,
        state: InternedState | None,
        error: errors.Unfreezable,
    ) -> NoReturn:
        instance = self._fresh_instance(state)
        span = self.locator.raised_at(error) or self.locator.first_line(
            lambda: self._call(callee, binding, instance),
            lambda: getattr(self.instances.refusal(instance), "args", None) == error.args,
        )
        if isinstance(error, errors.UnsavableLocal):
            raise SpecError(InvalidLocal(*error.args, span=span or callee.method.span))
        step = callee.describe(binding.labels)
        raise SpecError(errors.UnsupportedValue(step, *error.args, span=span or callee.method.span))

    def reject_global_mutation(
        self, what: str, step: str, default: Span, run: Callable[[], object]
    ) -> NoReturn:
        """Reject the spec because `run` has changed the global `what`."""
        snapshot = self.instances.globals
        span = self.locator.first_line(run, snapshot.changed) if snapshot.restore() else None
        snapshot.restore()
        raise SpecError(errors.GlobalMutation(step, f"`{what}`", span=span or default))

    def _reject_dict_order(
        self, callee: Callee, labels: tuple[PyObject, ...], state: InternedState
    ) -> NoReturn:
        def run() -> None:
            for binding in self.bindings(callee, state):
                self._run_choices(callee, binding, state, [])

        span = self.locator.first_line(run, lambda: self.control.saw_ties)
        raise SpecError(
            errors.DroppedDictOrder(callee.describe(labels), span=span or callee.method.span)
        )

    def _reject_nondeterminism(
        self, state: InternedState | None, transitions: list[Transition]
    ) -> NoReturn:
        differing: list[Transition] = []
        for _ in range(_MAX_ATTEMPTS):
            differing = _differing(transitions, self._expand(state), _comparable)
            if differing:
                break
        index, labels, *_ = (*differing, *transitions, (INIT_ACTION, ()))[0]
        callee = self._callee(index)
        raise SpecError(errors.Nondeterminism(callee.describe(labels), span=callee.method.span))

    def _check_reverse_order(
        self,
        callee: Callee,
        binding: Binding,
        state: InternedState | None,
        transitions: list[Transition],
    ) -> None:
        """Run a binding with sets in reverse order."""
        control, was_muted = self.control, self.output.is_muted
        others: list[Transition] = []
        control.is_reversed = self.output.is_muted = True
        self._run_choices(callee, binding, state, others)
        control.is_reversed, self.output.is_muted = False, was_muted
        has_same_targets = [*map(_target, transitions)] == [*map(_target, others)]
        if has_same_targets or _fingerprint(transitions) == _fingerprint(others):
            return
        if _order_dependent(self.instances, transitions, others) is None:
            self._needs_mirrors = True
            return
        again: list[Transition] = []
        self._run_choices(callee, binding, state, again)
        if _fingerprint(again) != _fingerprint(transitions):
            self._reject_nondeterminism(state, transitions)
        control.saw_set_order = False
        span = self.locator.first_line(
            lambda: self._run_choices(callee, binding, state, []), lambda: control.saw_set_order
        )
        step = callee.describe(binding.labels)
        raise SpecError(errors.SetOrderDependence(step, span=span or callee.method.span))


def _changes(effects: list[Effect]) -> set[frozenset[object]]:
    return {frozenset((*writes, *edits)) for _, writes, edits in effects}


def _comparable(transition: Transition) -> tuple[PyObject, ...]:
    """Drop the choices, whose order may vary with addresses, and the text of an error."""
    outcome = transition.target
    return transition.action, transition.arguments, () if type(outcome) is StepError else outcome


def _differing(
    first: list[Transition], second: list[Transition], key: Callable[[Transition], object]
) -> list[Transition]:
    """Return the transitions whose key only one of the lists has."""
    keys = set(map(key, first)) ^ set(map(key, second))
    return [transition for transition in (*first, *second) if key(transition) in keys]


def _fingerprint(transitions: list[Transition]) -> int:
    keys = [(i, labels, () if type(to) is StepError else to) for i, labels, _, to in transitions]
    return hash(frozenset(keys))  # of `_comparable`, inlined


# --- Pair the transitions of a state with those that reverse set order gives.
#
# A dict that is filled from a set carries the set's order into later steps.  If the spec can
# observe that dict's order, the state includes its mirror: the state that the same steps reach when
# sets are iterated in reverse.  Steps and claims run on both, and must agree on all but the order
# of dicts.


def _order_dependent(
    instances: PythonTierInstances, forward: list[Transition], backward: list[Transition]
) -> Transition | None:
    """Return a transition that only one order has.

    A binding that raises in canonical order is reported as an evaluation error, so it is skipped.
    """
    failing = [(index, labels) for index, labels, _, to in forward if isinstance(to, StepError)]
    first, second = (
        {
            _key(instances, step): step
            for step in run
            if (step.action, step.arguments) not in failing
        }
        for run in (forward, backward)
    )
    different = first.keys() ^ second.keys()
    return next((step for key, step in (first | second).items() if key in different), None)


def _with_mirrors(
    instances: PythonTierInstances, forward: list[Transition], backward: list[Transition]
) -> list[Transition]:
    """Return `forward`, with the matching target in `backward` as the mirror of each target."""
    candidates: defaultdict[object, list[Transition]] = defaultdict(list)
    for step in backward:
        candidates[_key(instances, step)].append(step)
    transitions: list[Transition] = []
    for step in forward:
        index, labels, chosen, after = step
        matches = candidates[_key(instances, step)] or [step]
        mirror = next((other for other in matches if other.choices == chosen), matches[0]).target
        if not (isinstance(after, StepError) or isinstance(mirror, StepError) or mirror == after):
            after = instances.with_mirror(after, mirror)
        transitions.append(Transition(index, labels, chosen, after))
    return transitions


def _key(instances: PythonTierInstances, transition: Transition) -> object:
    index, labels, _, after = transition
    return index, labels, None if isinstance(after, StepError) else instances.unordered(after)
