"""Pair the transitions of a state with those that reverse set order gives.

A dict that is filled from a set carries the set's order into later steps.  If the spec can observe
that dict's order, the state includes its mirror: the state that the same steps reach when sets are
iterated in reverse.  Steps and claims run on both, and must agree on all but the order of dicts.
"""

from __future__ import annotations

from collections import defaultdict

from modelcheck.explicit.cpython.transition_system import Transition
from modelcheck.explicit.model import StepError
from modelcheck.explicit.python_tier.instances import GenericInstances


def order_dependent(
    instances: GenericInstances, forward: list[Transition], backward: list[Transition]
) -> Transition | None:
    """Return a transition that only one order has.

    A binding that raises in canonical order is reported as an evaluation error, so it is skipped.
    """
    failing = [each[:2] for each in forward if isinstance(each[3], StepError)]
    first, second = (
        {_key(instances, each): each for each in run if each[:2] not in failing}
        for run in (forward, backward)
    )
    different = first.keys() ^ second.keys()
    return next((each for key, each in (first | second).items() if key in different), None)


def with_mirrors(
    instances: GenericInstances, forward: list[Transition], backward: list[Transition]
) -> list[Transition]:
    """Return `forward`, with the matching target in `backward` as the mirror of each target."""
    candidates: defaultdict[object, list[Transition]] = defaultdict(list)
    for each in backward:
        candidates[_key(instances, each)].append(each)
    transitions: list[Transition] = []
    for each in forward:
        index, labels, choices, after = each
        matches = candidates[_key(instances, each)] or [each]
        mirror = next((other for other in matches if other[2] == choices), matches[0])[3]
        if not (isinstance(after, StepError) or isinstance(mirror, StepError) or mirror == after):
            after = instances.with_mirror(after, mirror)
        transitions.append((index, labels, choices, after))
    return transitions


def _key(instances: GenericInstances, transition: Transition) -> object:
    index, labels, _, after = transition
    return index, labels, None if isinstance(after, StepError) else instances.unordered(after)
