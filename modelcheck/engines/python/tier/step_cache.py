"""Compute the transitions of a state from memoised runs.

`steps.py` calls `StepCache.expand` for most states.  Runs are memoised by what they read
(`bindings.py`, `views.py`, `attributes.py`): whole fields, or *probes*, which are single facts
about a field.  The *effect* of a run has *writes*, which give a field a fixed node (`heap.py`), and
*edits*, which map its old node to the new one.  On a hit, no spec code runs.

A state is a tuple with a *node* for each field: the number of its interned value.  A `Callee` is an
action, and a `Binding` one tuple of its arguments; those two own the caches.  A *view* stands in
for a field's value during a run, and records probes and edits.  In a list of reads, a whole field
is its index, and a probe is a pair of that index and a function from nodes to answers.

For example, `require(self.on); self.x = 5; self.sent.add(1)` misses in the first state.  `runs.py`
runs it, and it is stored under the value of `on` and the class of `sent`, with a write to `x` and
an edit of `sent`.  Any later state that agrees on those two gets its successor from that effect.

The invariant is that the stored reads determine the effects, and the outcome of the checks that
only a miss makes.  Too many reads cost hits; too few give wrong successors, and perhaps a false
`holds`.  So probes are widened to whole fields if an order may matter, and a run is not stored if
it has a consequence that a hit would lack.  `memo/views.py` has the rules that the views follow.

The cache pays because the spec's own code takes under a tenth of a step, and thawing and freezing
far more.  Running the loop over hits in native code was rejected, since misses dominate.

`tests/differential/engines/test_python_tier_views.py` compares the cache with plain runs of
generated specs.  A search also repeats a sample of its hits without the cache, as
`test_the_sample_and_the_replay_notice_a_missed_read` shows.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import partial
from typing import TypeAlias

from modelcheck.engines.model import Transition
from modelcheck.engines.python.choice_enumeration import InternedState, OutOfBounds
from modelcheck.engines.python.tier.expansion import Expander, in_source_order
from modelcheck.engines.python.tier.memo.bindings import CONVERTED, Binding, Callee, Effect
from modelcheck.engines.python.tier.runs import UNRECORDED, MethodRunner, Recording, new_tuple
from modelcheck.engines.python.tier.state.entries import Probe, fields_of, memoised
from modelcheck.engines.python.tier.state.suffixes import NO_SHARING

_Reads: TypeAlias = list[int | Probe]


class StepCache:
    """Looks up the runs of each action and applies their effects.  Misses go to `MissHandler`.

    There are three caches.  An entry never becomes wrong, and `put` may decline to store one.

        cache                    key                                 filled by
        callee.cached_bindings   what the guards have read           `record_bindings`
        binding.effects          what the binding's runs have read   `record_effects`
        callee.enabled           all fields given to `note_reads`    `callee.look_up`, if all hit

    The first is not needed if the bindings are `fixed`.  The third only saves lookups.
    """

    def __init__(self, runner: MethodRunner, expander: Expander) -> None:
        self._runner, self._expander = runner, expander
        self.misses = MissHandler(runner, expander)
        self._with_suffix: dict[int, Callee] = {}
        """The copy of each action that holds its caches for states with a suffix, by index."""
        for callee in self._runner.actions:
            self.misses.find_domain_field(callee)

    def expand(self, state: InternedState) -> list[Transition]:
        """Return what `Expander.expand` would, and set `misses.are_all_stored` for this state.

        Requires: this is within `MethodRunner.run_isolated`, and the expander has no `selection`.
        """
        expander = self._expander
        self.misses.are_all_stored = True
        transitions = self._steps(expander.untimed, state)
        if expander.timeouts and (timeouts := expander.enabled_timeouts(state, transitions)):
            return in_source_order(transitions + self._steps(timeouts, state))
        return transitions

    def forget_shared_runs(self, callee: Callee) -> None:
        """Empty the caches that an action has for states with a suffix."""
        self._with_suffix.pop(callee.index, None)

    def _steps(self, callees: list[Callee], state: InternedState) -> list[Transition]:
        """Return the transitions of some actions, each from its cache with or without a suffix.

        A *suffix* is one more integer at the end of a state, which says what objects are shared.
        Runs probe it (`group_probes`) and edit it like a field, so they need caches of their own.
        An action that creates sharing uses those in every state, padded with `NO_SHARING`.
        """
        runner = self._runner
        transitions: list[Transition] = []
        has_suffix = len(state) > runner.instances.size
        if not (has_suffix or runner.findings.sharers):
            return self._add_steps(callees, state, transitions, tuple)
        padded = state if has_suffix else (*state, NO_SHARING)
        for callee in callees:
            index = callee.index
            if has_suffix or index in runner.findings.sharers:
                if index not in self._with_suffix:
                    self._with_suffix[index] = Callee(callee.method, index, runner.options)
                    self.misses.find_domain_field(self._with_suffix[index])
                self._add_steps(
                    [self._with_suffix[index]], padded, transitions, self._shared_target
                )
            else:
                self._add_steps([callee], state, transitions, tuple)
        return transitions

    def _shared_target(self, nodes: list[int]) -> InternedState:
        """Return the state for nodes that end with a suffix, which it omits if that is empty.

        `without_shadow` drops the sharing that the spec cannot observe.  It also queues the check
        of that sharing in `steps.py`, so a hit must call it too.
        """
        is_shared = nodes[-1] != NO_SHARING
        return self._runner.without_shadow(tuple(nodes)) if is_shared else tuple(nodes[:-1])

    def _add_steps(
        self,
        callees: Iterable[Callee],
        state: InternedState,
        transitions: list[Transition],
        to_target: Callable[[list[int]], InternedState],
    ) -> list[Transition]:
        """Extend and return `transitions`.  `to_target` makes a state of the changed nodes.

        This is the inner loop of the Python tier, so a hit avoids calls where it can.
        """
        for callee in callees:
            # First try all bindings at once, by the fields that any run of the action has read.
            enabled = callee.enabled.get(callee.project(state))
            if enabled is None:
                bindings = callee.fixed or callee.cached_bindings.get(state)
                if bindings is None:
                    bindings = self.misses.record_bindings(callee, state)
                enabled = callee.look_up(bindings, state)
            else:
                # `count_miss` switches views off if too few lookups are hits.
                callee.lookups += len(enabled)
            for binding, effects in enabled:
                if effects is not None:  # a hit
                    start = len(transitions)
                    try:
                        for chosen, writes, edits in effects:
                            after = [*state]
                            for field, value in writes:
                                after[field] = value
                            for field, edited in edits:
                                after[field] = edited(state[field])
                            step = callee.index, binding.labels, chosen, to_target(after)
                            transitions.append(new_tuple(Transition, step))  # a faster constructor
                        continue
                    except OutOfBounds:  # Treat it as a miss, since only a run describes the error.
                        del transitions[start:]
                self.misses.record_effects(callee, binding, state, transitions)
        return transitions


class MissHandler:
    """Runs the spec's code on a miss, and stores the result under the reads that determine it.

    This class chooses the keys and decides what may be stored, so it must keep the invariant.
    It assumes that `instances.py`, `views.py` and `attributes.py` append every read of the state to
    the one list `instances.reads`.  A `record_` method that runs code takes these steps:

    1. Clear that list, and run the code.
    2. Widen the probes to whole fields, if the order of a set or a dict may have mattered.
    3. Add the probes of the sharing of the fields that were read (`group_probes`).
    4. Pass the reads to `callee.note_reads`, so that the key of `callee.enabled` covers them.
    5. Store the result, or else clear `are_all_stored`.
    """

    def __init__(self, runner: MethodRunner, expander: Expander) -> None:
        self._runner, self._expander = runner, expander
        self.are_all_stored = False
        """Whether the result of every miss in the latest `StepCache.expand` has been stored.

        If so, `steps.py` need not keep a fingerprint of that state's transitions for its check of
        determinism, since it can ask the cache again.
        """

    def find_domain_field(self, callee: Callee) -> None:
        """Note if the only parameter ranges over a field, as with `require(m in self.network)`.

        `record_bindings` can then read the bindings off the node of a set, and run no guard.
        """
        method, immutable = callee.method, self._runner.instances.heap.immutable
        name = method.domains[0].field if len(method.domains) == 1 else None
        if name and (slot := self._runner.instances.viewable_slot(method.path, name)):
            callee.drawn_from = slot.index, memoised(partial(callee.member_binding, immutable))
            callee.note_reads([slot.index])

    def record_bindings(self, callee: Callee, state: InternedState) -> list[Binding]:
        """Return the bindings of a state that misses `cached_bindings`, and try to store them."""
        runner = self._runner
        instances = runner.instances
        if callee.drawn_from is not None:
            # A set may have too many values to cache, but its children are in the right order.
            field, binding_of = callee.drawn_from
            if instances.entries.keys(state[field]) is not None:
                shape, members = instances.heap.parts[state[field]]
                if shape.is_set:
                    candidates = [*map(binding_of, members)]  # `None` for an excluded member
                    if CONVERTED not in candidates:
                        return [*filter(None, candidates)]
        instances.reads.clear()
        bindings = runner.bindings(callee, state, has_views=callee.uses_views)
        reads = instances.reads
        if self._may_break_ties(callee):
            reads = self._widened(state, reads)
        reads = [*reads, *instances.group_probes(state, reads)]
        callee.note_reads(reads)
        if not callee.cached_bindings.put(state, reads, bindings):
            self.are_all_stored = False
        return bindings

    def record_effects(
        self, callee: Callee, binding: Binding, state: InternedState, out: list[Transition]
    ) -> None:
        """Append the transitions of a binding that misses the cache, and store them there."""
        runner = self._runner
        control, start = runner.control, len(out)
        reads = runner.instances.reads  # The runs in both orders of sets append to it.
        reads.clear()
        callee.count_miss()
        has_views = callee.uses_views  # which `count_miss` may just have switched off
        control.saw_set_order = False
        effects: list[Effect] = []
        runner.run_choices(callee, binding, state, out, Recording(has_views, effects))
        if control.saw_set_order:
            # Without views there are no edits to compare, and no probes to widen.
            backward = Recording(has_views, effects=[]) if has_views else UNRECORDED
            self._expander.check_reverse_order(callee, binding, state, out[start:], backward)
            if backward.effects is not None and _changes(backward.effects) != _changes(effects):
                reads = self._widened(state, reads)
        if self._may_break_ties(callee):
            reads = self._widened(state, reads)
        # The cache tests all the reads.  Their order affects only how many states share an entry.
        location, rest = self._split_location_probe(callee, reads)
        reads = [*location, *rest, *runner.instances.group_probes(state, rest)]
        callee.note_reads(reads)
        # A run that raised or added a suffix has no effect to record, so it is not cached.  Nor is
        # any run once `needs_mirrors` is set.  That flag has `steps.py` also expand the state with
        # sets reversed, and a hit would not set it.
        is_complete = len(effects) == len(out) - start and not runner.findings.needs_mirrors
        if not (is_complete and binding.effects.put(state, reads, effects)):
            self.are_all_stored = False

    def _split_location_probe(self, callee: Callee, reads: _Reads) -> tuple[_Reads, _Reads]:
        """Split the reads of a process's action into a probe of its frame's class, and the rest.

        A *frame* holds the saved locals of a process, and its class says at which `yield` the
        process waits.  The generated action starts with a guard that looks up the frame only to
        test its class, so the probe can replace that read.  Any later lookup is a read of its own.
        An instance that waits elsewhere is thus disabled by one entry, whatever it holds.

        For any other action, there is no such probe.
        """
        instances = self._runner.instances
        field = instances.heap.frames.field_of_action.get(callee.method.name)
        match reads:
            case [(index, entry), *_] if (
                index < instances.size and instances.field_name(index) == field
            ):
                return [(index, instances.entries.class_probes(entry))], reads[1:]
            case _:
                return [], reads

    def _may_break_ties(self, callee: Callee) -> bool:
        """Return whether a run may have depended on a dict order that states do not store."""
        return (
            self._runner.instances.heap.has_unordered_dicts
            and callee in self._runner.findings.tie_breakers
        )

    def _widened(self, state: InternedState, reads: _Reads) -> _Reads:
        """Return the reads with each probe replaced by its whole field.

        Other orders of sets and dicts are tried only on a miss, and compared by their targets.
        Different edits can have one target here, and two in a state with other unread entries.
        """
        fields: _Reads = [*fields_of(reads)]
        # A dict that a saved local refers to is not reversed, so also probe the aliases in frames.
        return [*fields, *self._runner.instances.group_probes(state, fields, with_references=True)]


def _changes(effects: list[Effect]) -> set[frozenset[object]]:
    """Return the writes and edits of each run, without its choices and in no order."""
    return {frozenset((*writes, *edits)) for _, writes, edits in effects}
