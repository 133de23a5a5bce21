"""A sampling test that the steps of a state do not depend on the addresses of its objects.

A set of objects that are hashed by address has another order in each copy of a state.  The spec's
own code is instrumented to iterate in canonical order, but an installed library is not.  If such a
library takes `next(iter(self.waiters))`, the search would see just one of the possible results.

So `expansion.py` offers each state to `AddressAudit.sample`.  For a few states with such a set,
the audit disturbs the allocator and expands the state again, and rejects the spec if a step varies.
It can miss a dependence.  The constants trade that risk against time, and change no transition.

The tests are in `tests/verdicts/test_library_state.py`.
"""

from __future__ import annotations

from collections.abc import Callable
from random import Random
from typing import Final, TypeAlias

from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.tier.instances import PythonTierInstances
from modelcheck.engines.python.tier.memo.bindings import Callee
from modelcheck.engines.python.tier.state.addresses import sets_ordered_by_address
from modelcheck.engines.python.tier.state.errors import SetOrderDependence
from modelcheck.source.diagnostic import SpecError
from modelcheck.tier_runtime.structure import PyObject

Steps: TypeAlias = set[tuple[int, tuple[PyObject, ...], object]]
"""The index of the action, the labels of the arguments and the outcome of each step.

`Expander._observe` makes them.  The outcome is the target, or `None` for an evaluation error.
"""

_SAMPLES: Final = 8
"""In how many states with a set that is ordered by address other addresses are tried."""
_ATTEMPTS: Final = 24
"""How many copies of each such state are expanded."""
_PERIOD: Final = 64
"""Such sets are looked for in this many states, and then in one of this many."""
_PADDING_BYTES: Final = (8, 24, 40, 56) * 64
"""The lengths of the `bytes` that each attempt allocates, to occupy blocks of small sizes."""


class AddressAudit:
    """The audit for one `Expander`, with the counters that choose its sample.

    `callee` returns the method for an action's index.  Each call of `observe` must run the steps on
    new copies of `state`, without the step cache.  The state `None` is the time before `@init`,
    which has no sets to test.
    """

    def __init__(self, instances: PythonTierInstances, callee: Callable[[int], Callee]) -> None:
        self._instances, self._callee = instances, callee
        self._offered_states = 0
        self._tested_states = 0

    def sample(self, state: InternedState | None, observe: Callable[[], Steps]) -> None:
        """Count a state, and `check` it if it belongs to the sample."""
        self._offered_states += 1
        is_due = self._offered_states < _PERIOD or self._offered_states % _PERIOD == 0
        if is_due and self._tested_states < _SAMPLES:
            self.check(state, observe)

    def check(self, state: InternedState | None, observe: Callable[[], Steps]) -> None:
        """Raise `SpecError` if a step varies with the addresses of the members of some set.

        `expansion.py` also calls this once it has seen a step vary, since this diagnostic is
        more precise than that for nondeterminism.
        """
        instances = self._instances
        # If all code is instrumented, every set is iterated in canonical order.
        if state is None or not instances.globals.has_unanalysed_code:
            return
        fields = instances.named_fields(instances.instance_over(state))
        if not (paths := sets_ordered_by_address(fields, pinned=instances.heap.by_id)):
            return
        self._tested_states += 1
        random = Random(0)  # noqa: S311  # any fixed seed
        expected, padding = observe(), list[bytes]()
        for _ in range(_ATTEMPTS):
            # Free small blocks in random order, so that the next copy gets other addresses.
            padding += map(bytes, _PADDING_BYTES)
            random.shuffle(padding)
            del padding[len(padding) // 2 :]
            if differing := expected ^ observe():
                # Labels need not be comparable, so their text chooses the step to report.
                index, labels, _ = min(differing, key=lambda step: (step[0], repr(step[1])))
                callee, sets = self._callee(index), "` or `".join(dict.fromkeys(paths))
                step, span = callee.describe(labels), callee.method.span
                raise SpecError(SetOrderDependence(step, f"the set `{sets}`", span=span))
