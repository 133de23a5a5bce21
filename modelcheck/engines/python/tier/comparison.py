"""Compare the transitions of two expansions of a state, and pair them with their mirrors.

A dict that is filled from a set carries the set's order into later steps.  If the spec can
observe that dict's order, the state includes its mirror: the state that the same steps reach when
sets are iterated in reverse.  Steps and claims run on both, and must agree on all but the order
of dicts.

For example, `self.d = {k: 0 for k in {1, 2}}` gives a state with the keys 1, 2, whose mirror has
2, 1.  A later `self.x = next(iter(self.d))` gives 1 in one and 2 in the other, and is rejected.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable

from modelcheck.engines.model import StepError, Transition
from modelcheck.engines.python.tier.instances import PythonTierInstances
from modelcheck.runtime.structure import PyObject


def comparable(transition: Transition) -> tuple[PyObject, ...]:
    """Drop the choices, whose order may vary with addresses, and the text of an error."""
    outcome = transition.target
    return transition.action, transition.arguments, () if type(outcome) is StepError else outcome


def action_and_target(transition: Transition) -> tuple[int, PyObject]:
    """Drop the arguments too."""
    outcome = transition.target
    return transition.action, () if type(outcome) is StepError else outcome


def target_prefix(end: int | None, transition: Transition) -> PyObject:
    """Return the target up to the index `end`, or `()` for an error."""
    outcome: PyObject = transition.target
    return () if type(outcome) is StepError else outcome[:end]


def differing(
    first: list[Transition], second: list[Transition], key: Callable[[Transition], object]
) -> list[Transition]:
    """Return the transitions whose key only one of the lists has."""
    keys = set(map(key, first)) ^ set(map(key, second))
    return [transition for transition in (*first, *second) if key(transition) in keys]


def fingerprint(transitions: list[Transition]) -> int:
    """Return a hash that ignores the order of the transitions, and what `comparable` drops."""
    keys = [(i, labels, () if type(to) is StepError else to) for i, labels, _, to in transitions]
    return hash(frozenset(keys))  # of `comparable`, inlined


def order_dependent(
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


def with_mirrors(
    instances: PythonTierInstances, forward: list[Transition], backward: list[Transition]
) -> list[Transition]:
    """Return `forward`, with the matching target in `backward` as the mirror of each target."""
    candidates: defaultdict[object, list[Transition]] = defaultdict(list)
    for step in backward:
        candidates[_key(instances, step)].append(step)
    transitions: list[Transition] = []
    for step in forward:
        index, labels, chosen, after = step
        # Of several matches, prefer the one that has made the same choices.
        matches = candidates[_key(instances, step)] or [step]
        mirror = next((other for other in matches if other.choices == chosen), matches[0]).target
        if not (isinstance(after, StepError) or isinstance(mirror, StepError) or mirror == after):
            after = instances.with_mirror(after, mirror)
        transitions.append(Transition(index, labels, chosen, after))
    return transitions


def _key(instances: PythonTierInstances, transition: Transition) -> object:
    """Return what both orders must agree on: the call, and the target up to the order of dicts."""
    index, labels, _, after = transition
    return index, labels, None if isinstance(after, StepError) else instances.unordered(after)
