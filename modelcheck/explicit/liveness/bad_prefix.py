"""Complete and confirm a bad prefix of a temporal claim, in CPython."""

from __future__ import annotations

from contextlib import suppress
from itertools import pairwise
from typing import TYPE_CHECKING

from modelcheck.explicit.cpython.temporal_claims import PropositionError
from modelcheck.semantics.ltl.bad_prefix import has_bad_prefix, is_refuted
from modelcheck.source.diagnostic import InternalError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.explicit.cpython.choice_enumeration import InternedState
    from modelcheck.explicit.cpython.temporal_claims import TemporalInstance
    from modelcheck.explicit.liveness.lasso_finder import LivenessContext


def is_bad_prefix(instance: TemporalInstance, states: Sequence[InternedState]) -> bool:
    """Return whether every behaviour that starts with these states violates the formula.

    A trace on which a condition raises is not a bad prefix.
    """
    with suppress(PropositionError):
        labels = [instance.evaluate_propositions(*step) for step in pairwise((states[0], *states))]
        return is_refuted(instance.formula, labels)
    return False


def shortest_bad_prefix(
    context: LivenessContext, instance: TemporalInstance
) -> list[InternedState] | None:
    """Return the states of a shortest explored bad prefix; the last may lie beyond a cut.

    Raises: `InternalError` if the spec's class does not confirm what the finder found.
    """
    if not has_bad_prefix(instance.formula):
        return None
    for start in context.cut_starts():
        if is_bad_prefix(instance, [start]):
            return [start]
    stem = context.finder.bad_prefix(instance)
    if stem is None:
        return None
    states = [context.graph.state(each) for each in stem]
    for candidate in (
        states,
        *([*states, end] for end in context.fairness.proper_successors(states[-1])),
    ):
        if is_bad_prefix(instance, candidate):
            return candidate
    message = f"the spec's class does not confirm a bad prefix of {instance.name}"
    raise InternalError(message)
