"""Find the line or the action to blame, once a check has decided to reject a spec.

Ordinary runs of the spec's methods are not traced, so a check knows only that a run has misbehaved.
To find the line, the run is repeated under a tracer, which tests a condition after each line.  For
example, after `self.x = list({1, 2})[0]`, the condition is `control.saw_set_order`, which the
spec's instrumented code sets when it iterates over a set.  If no line is found, the method is
named.  A condition that reads the whole state is too costly for that, so `runs.py` bisects.

Nothing here decides whether a spec is rejected.  The class of a diagnostic does matter, since the
runner may answer some by starting again with states that are object graphs.

The tests are in `tests/unit/engines/python/tier/audit/test_rejections.py`.
"""

from __future__ import annotations

from collections.abc import Callable
from operator import attrgetter
from typing import Final, NamedTuple, NoReturn

from modelcheck.engines.model import INIT_ACTION, StepError, Transition
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.tier import choices
from modelcheck.engines.python.tier.audit import comparison
from modelcheck.engines.python.tier.instances import PythonTierInstances
from modelcheck.engines.python.tier.memo.bindings import Callee
from modelcheck.engines.python.tier.state import errors
from modelcheck.engines.python.tier.state.addresses import (
    held_classes,
    set_paths,
)
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.span import Span
from modelcheck.tier_runtime.structure import PyObject

_MAX_ATTEMPTS: Final = 50
"""How often a nondeterministic state is expanded again to find a step that varies."""


class Call(NamedTuple):
    """A call of `@init` or an action that has misbehaved."""

    callee: Callee
    labels: tuple[PyObject, ...]
    """Its arguments, as a transition has them."""
    repeat: Callable[[], object]
    """Runs it again, from the same state."""

    def describe(self) -> str:
        """Return the call as it appears in a trace."""
        return self.callee.describe(self.labels)


class Rejections:
    """Builds the errors.  `callee` returns the method for the `action` of a transition."""

    def __init__(
        self,
        instances: PythonTierInstances,
        locator: choices.Locator,
        callee: Callable[[int], Callee],
    ) -> None:
        self._instances, self._locator, self._callee = instances, locator, callee
        self._control = instances.heap.control

    def _line(self, call: Call, has_happened: Callable[[], object]) -> Span:
        """Return the line of a call that makes `has_happened` true, or else the method."""
        return self._locator.first_line(call.repeat, has_happened) or call.callee.method.span

    def dict_order(self, call: Call) -> SpecError:
        """Return the error for a call that has other targets when dicts are reversed."""
        span = self._line(call, lambda: self._control.saw_ties)
        return SpecError(errors.DroppedDictOrder(call.describe(), span=span))

    def set_order(self, call: Call, state: InternedState | None) -> SpecError:
        """Return the error for a call that has other targets when sets are reversed."""
        self._control.saw_set_order = False
        span = self._line(call, lambda: self._control.saw_set_order)
        step, culprit = call.describe(), self._describe_reordered_sets(state)
        return SpecError(errors.SetOrderDependence(step, culprit, span=span))

    def _describe_reordered_sets(self, state: InternedState | None) -> str:
        """Name the sets that a library may have iterated over, since no line shows which."""
        instances = self._instances
        if state is None or not instances.heap.set_layouts.has_other_orders:
            return "a set"
        fields = instances.named_fields(instances.instance_over(state))
        paths = "` or `".join(dict.fromkeys(set_paths(fields, instances.heap.by_id)))
        return f"a set, probably `{paths}`" if paths else "a set"

    def reject_nondeterminism(
        self, transitions: list[Transition], repeat: Callable[[], list[Transition]]
    ) -> NoReturn:
        """Reject the spec at a step in which some result of `repeat` differs from `transitions`."""
        differing: list[Transition] = []
        for _ in range(_MAX_ATTEMPTS):
            again = repeat()
            differing = comparison.differing(transitions, again, comparison.comparable)
            if differing:
                self._check_redefined_classes(differing[0], again)
                break
        # If no step has varied again, name the first, or else `@init`.
        index, labels = INIT_ACTION, ()
        if candidates := differing or transitions:
            index, labels = candidates[0].action, candidates[0].arguments
        callee = self._callee(index)
        raise SpecError(errors.Nondeterminism(callee.describe(labels), span=callee.method.span))

    def _check_redefined_classes(self, step: Transition, again: list[Transition]) -> None:
        """Reject the spec if `again` lacks a class of the step's target, but has its namesake."""
        later = self._target_classes(again)
        names = {cls.__qualname__ for cls in later}
        for cls, place in self._target_classes([step]).items():
            if cls not in later and cls.__qualname__ in names:
                callee = self._callee(step.action)
                call = callee.describe(step.arguments)
                raise SpecError(errors.redefined_class(call, cls, place, callee.method.span))

    def _target_classes(self, transitions: list[Transition]) -> dict[type, str]:
        instances, classes = self._instances, dict[type, str]()
        for target in map(attrgetter("target"), transitions):
            if not isinstance(target, StepError):
                classes |= held_classes(instances.named_fields(instances.eager_instance(target)))
        return classes
