"""Expand a state without the cache: choose the actions to run, and run all their bindings.

This defines the transitions of a state, and `step_cache.py` must give the same ones.  The actions
other than timeouts run first, because their transitions decide whether the timeouts are enabled.
The result is in the order in which the actions are declared.

`runs.py` makes each run, and checks what a single run can show.  The checks here repeat runs under
other conditions, and reject the spec if the targets differ:

    method                what it varies                          when it is called
    check_reverse_order   the order of iteration over sets        after a binding has used it
    audit_libraries       libraries' globals; object addresses    after a state is expanded

`steps.py` makes two more such comparisons, for determinism and for the order of dicts.  If one
fails, it calls a `reject_` method here, which repeats the runs to find what to blame.

The tests are in `tests/unit/engines/python/tier/audit/test_rejections.py` and
`tests/verdicts/test_library_state.py`.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from operator import attrgetter
from typing import Final, NoReturn

from modelcheck.engines.model import StepError, Transition
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.tier.audit import comparison
from modelcheck.engines.python.tier.audit.address_audit import AddressAudit, Steps
from modelcheck.engines.python.tier.audit.cache_audit import SUCCESSORS
from modelcheck.engines.python.tier.audit.rejections import Call
from modelcheck.engines.python.tier.memo.bindings import Binding, Callee
from modelcheck.engines.python.tier.runs import UNRECORDED, MethodRunner, Recording, Selection
from modelcheck.engines.python.tier.stored_orders import StoredOrders
from modelcheck.ir.module import Action
from modelcheck.source.diagnostic import SpecError
from modelcheck.tier_runtime.slow_modes import SlowMode
from modelcheck.tier_runtime.structure import PyObject

_target: Final = attrgetter("target")


class Expander:
    """Computes transitions by running the spec.  It raises `SpecError` to reject the spec.

    Call its methods within `MethodRunner.run_isolated`.  The exception is `audit_libraries`, which
    enters that context itself.  `actions` has the declaration of each of `runner.actions`.
    """

    def __init__(self, runner: MethodRunner, actions: Sequence[Action]) -> None:
        self._runner = runner
        self._address_audit = AddressAudit(runner.instances, runner.callee)
        self.stored_orders = StoredOrders(runner)
        self.selection: Selection | None = None
        """The only action to run, during `StepRunner.selected_transitions`; otherwise `None`."""
        self._ordinary = {index for index, action in enumerate(actions) if action.is_ordinary}
        self.timeouts = [action for action in runner.actions if actions[action.index].timeout]
        self.untimed = [action for action in runner.actions if not actions[action.index].timeout]

    def expand(self, state: InternedState | None) -> list[Transition]:
        """Return the transitions of a state, by running every binding."""
        transitions = self._steps(self.first_callees(state), state)
        if timeouts := self.enabled_timeouts(state, transitions):
            return in_source_order(transitions + self._steps(timeouts, state))
        return transitions

    def _steps(self, callees: list[Callee], state: InternedState | None) -> list[Transition]:
        transitions: list[Transition] = []
        runner = self._runner
        control = runner.control
        for callee in callees:
            for binding in runner.bindings(callee, state or runner.blank_state, self.selection):
                start = len(transitions)
                control.saw_set_order = False
                runner.run_choices(callee, binding, state, transitions)
                if control.saw_set_order and not control.is_reversed:
                    self.check_reverse_order(callee, binding, state, transitions[start:])
        return transitions

    def first_callees(self, state: InternedState | None) -> list[Callee]:
        """Return the methods to run in a state before `enabled_timeouts` can be decided."""
        if state is None:
            return [self._runner.init]
        return self.untimed if self.selection is None else [self.selection.callee]

    def enabled_timeouts(
        self, state: InternedState | None, transitions: list[Transition]
    ) -> list[Callee]:
        """Return the timeouts to run, given the transitions of `first_callees`.

        A timeout is enabled only if no action, apart from faults and timeouts, changes the state.
        """
        if not self.timeouts or state is None or self.selection is not None:
            return []
        unchanged, _ = self._runner.instances.split(state)
        is_stuck = all(
            step.target == unchanged for step in transitions if step.action in self._ordinary
        )
        return self.timeouts if is_stuck else []

    # The order of sets

    def check_reverse_order(
        self,
        callee: Callee,
        binding: Binding,
        state: InternedState | None,
        transitions: list[Transition],
        recording: Recording = UNRECORDED,
    ) -> None:
        """Run a binding with sets in reverse order, and compare with its `transitions`.

        `self.x = list({1, 2})[0]` gives 1 and then 2, and is rejected.  A dependence on which the
        two orders agree is missed.  Targets that differ only in the order of dicts are accepted.
        This then sets `needs_mirrors`, and `steps.py` stores the target of the reversed run within
        the ordinary target, as its *mirror*, so that later steps are compared on both.

        It also masks the lists that differ only in their order (`stored_orders.py`).  The step that
        stores one may read it first, so it is also run with each member in each place.
        """
        runner = self._runner
        control = runner.control

        def run_reversed(rotation: int) -> list[Transition]:
            was_muted, found = runner.output.is_muted, list[Transition]()
            control.is_reversed = runner.output.is_muted = True
            control.rotation = rotation
            try:
                runner.run_choices(callee, binding, state, found, recording)
            finally:
                control.rotation = 0
            control.is_reversed, runner.output.is_muted = False, was_muted
            return found

        def agrees(found: list[Transition]) -> bool:
            masked = self.stored_orders.mask(transitions, found)
            return comparison.order_dependent(runner.instances, *masked) is None

        others = run_reversed(0)
        if [*map(_target, transitions)] == [*map(_target, others)]:  # the usual case, and cheap
            return
        if comparison.fingerprint(transitions) == comparison.fingerprint(others):
            return
        if agrees(others) and all(
            agrees(run_reversed(rotation)) for rotation in range(1, self.stored_orders.longest)
        ):
            runner.findings.needs_mirrors = True
            runner.slow_modes.setdefault(SlowMode.MIRRORS, callee.method.span)
            return

        def repeat() -> list[Transition]:
            again: list[Transition] = []
            runner.run_choices(callee, binding, state, again, recording)
            return again

        # Blame the order only if the canonical order gives the same result twice.
        if comparison.fingerprint(repeat()) != comparison.fingerprint(transitions):
            self.reject_nondeterminism(state, transitions, repeat)
        raise runner.rejections.set_order(Call(callee, binding.labels, repeat), state)

    # Libraries

    def audit_libraries(self, state: InternedState | None) -> None:
        """Check that the steps of an expanded state ignore libraries' globals and addresses."""
        runner = self._runner
        if runner.instances.globals.library.is_empty:
            return
        state = state and runner.instances.split_mirror(state)[0]
        observe = partial(self._observe, state, self.selection)
        try:
            runner.cache_audit.check(SUCCESSORS, observe)
        except SpecError as error:
            raise runner.towards_paths(error) from None
        self._address_audit.sample(state, observe)

    def _observe(self, state: InternedState | None, selection: Selection | None) -> Steps:
        """Expand a state for an audit, which may happen long after the search has left it.

        `selection` is the one that applied when the search was there.  The targets leave out which
        objects are shared, since a harmless cache in a library may change that.
        """
        runner = self._runner

        def expand() -> list[Transition]:
            runner.output.is_muted = True
            return self.expand(state)

        def contents(target: InternedState) -> object:
            if runner.instances.is_graph and runner.cache_audit.suspect is not None:
                return runner.instances.to_values(target)
            return target[: runner.instances.size]

        outer, self.selection = self.selection, selection
        try:
            steps = runner.run_isolated(state, expand)
        finally:
            self.selection = outer
        return {
            (index, labels, None if isinstance(target, StepError) else contents(target))
            for index, labels, _, target in steps
        }

    # Rejections for the comparisons that `steps.py` makes

    def reject_dict_order(
        self, callee: Callee, labels: tuple[PyObject, ...], state: InternedState
    ) -> NoReturn:
        """Reject the spec because a call has other targets when dicts are reversed."""
        runner = self._runner

        def run() -> None:
            for binding in runner.bindings(callee, state, self.selection):
                runner.run_choices(callee, binding, state, [])

        raise runner.rejections.dict_order(Call(callee, labels, run))

    def reject_nondeterminism(
        self,
        state: InternedState | None,
        transitions: list[Transition],
        repeat: Callable[[], list[Transition]],
    ) -> NoReturn:
        """Reject the spec because `repeat`, which should give `transitions` again, has not."""
        runner = self._runner
        # These two causes have more precise diagnostics.
        observe = partial(self._observe, state, self.selection)
        runner.cache_audit.check(SUCCESSORS, observe)
        self._address_audit.check(state, observe)
        runner.rejections.reject_nondeterminism(transitions, repeat)


def in_source_order(transitions: list[Transition]) -> list[Transition]:
    """Sort transitions by their actions.  Those of one action keep their order."""
    return sorted(transitions, key=attrgetter("action"))
