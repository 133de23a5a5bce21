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

    from modelcheck.explicit.cpython.execution import InternedState
    from modelcheck.explicit.cpython.temporal_claims import TemporalInstance
    from modelcheck.explicit.liveness.lasso_finder import LivenessContext


def is_bad_prefix(asked: TemporalInstance, states: Sequence[InternedState]) -> bool:
    """Return whether every behaviour that starts with these states violates the formula.

    A trace on which a condition raises is not a bad prefix.
    """
    with suppress(PropositionError):
        labels = [asked.truths(*step) for step in pairwise((states[0], *states))]
        return is_refuted(asked.formula, labels)
    return False


def shortest_bad_prefix(
    looking: LivenessContext, asked: TemporalInstance
) -> list[InternedState] | None:
    """Return the states of a shortest explored bad prefix; the last may lie beyond a cut.

    Raises: `InternalError` if the spec's class does not confirm what the finder found.
    """
    if not has_bad_prefix(asked.formula):
        return None
    for start in looking.cut_starts():
        if is_bad_prefix(asked, [start]):
            return [start]
    stem = looking.finder.bad_prefix(asked)
    if stem is None:
        return None
    states = [looking.reached.state(each) for each in stem]
    for candidate in (states, *([*states, end] for end in looking.fairness.ends(states[-1]))):
        if is_bad_prefix(asked, candidate):
            return candidate
    message = f"the spec's class does not confirm a bad prefix of {asked.name}"
    raise InternalError(message)
