"""Compare the transitions of two expansions of a state, and pair them with their mirrors.

`steps.py` and `expansion.py` test a spec by expanding a state twice: unchanged for determinism, or
with sets or dicts reversed for dependence on their order.  Each test compares the transitions as
sets, under a key that drops what may rightly differ.  A key that drops too little rejects a correct
spec, and one that drops too much accepts a spec whose other behaviours are never searched.

A dict that is filled from a set carries the set's order into later steps.  If the spec can
observe that dict's order, the state includes its mirror: the state that the same steps reach when
sets are iterated in reverse.  Steps and claims run on both, and must agree on all but the order
of dicts.

For example, `self.d = {k: 0 for k in {1, 2}}` gives a state with the keys 1, 2, whose mirror has
2, 1.  A later `self.x = next(iter(self.d))` gives 1 in one and 2 in the other, and is rejected.

A target is a `StepError` or a state.  A state is a tuple with one integer for each field, and one
more, its *suffix*, if it has shared objects or a mirror.  The *choices* of a transition are the
results of its `oneof` calls.

Below, `forward` has the transitions in canonical set order, and `backward` those in reverse order.
The tests are in `tests/unit/engines/python/tier/audit/test_rejections.py` and
`tests/verdicts/test_python_tier.py`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable

from modelcheck.engines.model import StepError, Transition
from modelcheck.engines.python.tier.instances import PythonTierInstances
from modelcheck.tier_runtime.structure import PyObject


def _outcome(transition: Transition) -> PyObject:
    """Return the target, or `()` for any error, whose text may contain an address.

    The empty tuple lets `target_prefix` slice either result.
    """
    return () if type(transition.target) is StepError else transition.target


def comparable(transition: Transition) -> tuple[PyObject, ...]:
    """Return the key for determinism.  It drops the choices, which may vary with addresses."""
    return transition.action, transition.arguments, _outcome(transition)


def action_and_target(transition: Transition) -> tuple[int, PyObject]:
    """Return the key that compares a state that shares objects with the same state unshared.

    It drops the arguments: an object that a collection holds twice is one possible argument, while
    its two copies are two.
    """
    return transition.action, _outcome(transition)


def target_prefix(end: int | None, transition: Transition) -> PyObject:
    """Return the key for reversed dicts: the target up to `end`.

    The caller compares one action at a time.  The arguments are dropped, since equal objects are
    labelled in the order in which they are found.  If such objects are keys of a dict, the suffix
    may differ too, and `end` is its index.  Otherwise `end` is `None`.
    """
    return _outcome(transition)[:end]


def differing(
    first: list[Transition], second: list[Transition], key: Callable[[Transition], object]
) -> list[Transition]:
    """Return the transitions whose key only one of the lists has."""
    keys = set(map(key, first)) ^ set(map(key, second))
    return [transition for transition in (*first, *second) if key(transition) in keys]


def fingerprint(transitions: list[Transition]) -> int:
    """Return a hash that ignores the order of the transitions, and what `comparable` drops.

    The arguments -1 and -2 have one hash.  To confuse them hides no successor, since a target
    consists of nodes, which are never negative.
    """
    # This inlines `comparable`, because it may run for every state.  Keep the two alike.
    keys = [
        (action, arguments, () if type(target) is StepError else target)
        for action, arguments, _, target in transitions
    ]
    return hash(frozenset(keys))


def order_dependent(
    instances: PythonTierInstances, forward: list[Transition], backward: list[Transition]
) -> Transition | None:
    """Return a transition that only one order has, if there is one.

    A call that raises in canonical order is reported as an evaluation error, so it is skipped.
    """
    failing_calls = [
        (step.action, step.arguments) for step in forward if isinstance(step.target, StepError)
    ]

    def by_key(steps: list[Transition]) -> dict[object, Transition]:
        return {
            _key(instances, step): step
            for step in steps
            if (step.action, step.arguments) not in failing_calls
        }

    first, second = by_key(forward), by_key(backward)
    unmatched = first.keys() ^ second.keys()
    return next((step for key, step in (first | second).items() if key in unmatched), None)


def with_mirrors(
    instances: PythonTierInstances, forward: list[Transition], backward: list[Transition]
) -> list[Transition]:
    """Return `forward`, with the matching target in `backward` as the mirror of each target.

    A target that equals its mirror is stored without one.
    Requires: `order_dependent` finds nothing, so only the steps of a failing call can lack a match.
    """
    candidates: defaultdict[object, list[Transition]] = defaultdict(list)
    for step in backward:
        candidates[_key(instances, step)].append(step)
    transitions: list[Transition] = []
    for step in forward:
        action, arguments, chosen, target = step
        # A step without a match is its own mirror.  Of several matches, prefer the one that has
        # made the same choices.
        matches = candidates[_key(instances, step)] or [step]
        mirror = next((other for other in matches if other.choices == chosen), matches[0]).target
        if not (isinstance(target, StepError) or isinstance(mirror, StepError) or mirror == target):
            target = instances.with_mirror(target, mirror)
        transitions.append(Transition(action, arguments, chosen, target))
    return transitions


def _key(instances: PythonTierInstances, transition: Transition) -> object:
    """Return what both orders must agree on: the call, and the target up to the order of dicts."""
    action, arguments, _, target = transition
    return action, arguments, None if isinstance(target, StepError) else instances.unordered(target)
