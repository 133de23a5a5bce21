"""Depth-first search for a trace that leaves the constraints while a temporal claim is open.

A claim is open after a trace if stuttering from there on would violate it.  The search tracks the
set of states of the Büchi automaton of the negated claim, as in the subset construction.
"""

from __future__ import annotations

from contextlib import suppress
from itertools import islice
from typing import TYPE_CHECKING, Final, TypeAlias

from modelcheck.explicit.cpython.claim_evaluator import ClaimEvaluator
from modelcheck.explicit.cpython.parameter_domains import claim_bindings
from modelcheck.explicit.cpython.temporal_claims import PropositionError, WitnessQuery
from modelcheck.explicit.cpython.transition_system import StepError
from modelcheck.explicit.liveness.automata.buchi import BuchiAutomaton
from modelcheck.explicit.liveness.automata.nnf import negate
from modelcheck.explicit.liveness.lasso_trace import trace_through

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.explicit.cpython.choice_enumeration import InternedState
    from modelcheck.explicit.cpython.fairness import FairnessConstraint, FairnessEvaluator
    from modelcheck.explicit.cpython.transition_system import TransitionSystem
    from modelcheck.ir.temporal import Temporal
    from modelcheck.semantics.trace import Trace

_MAX_STEPS: Final = 1000
"""A longer trace is not reported: nobody would read it."""
_MAX_NODES: Final = 2 * _MAX_STEPS
"""The trace only illustrates a warning, so it is not worth a long search."""

_Obligations: TypeAlias = frozenset[tuple[int, int]]
"""Pairs of a binding's index and a state of its automaton."""
_Waits: TypeAlias = "dict[FairnessConstraint, int]"
"""The step that last took each fairness set."""


def open_trace_to_cut(
    machine: TransitionSystem,
    fairness: FairnessEvaluator,
    claim: Temporal,
    prefix: Sequence[InternedState] | None,
) -> Trace | None:
    """Return a trace to the cut after which `claim` is open for some binding, if one is found.

    It first tries to follow `prefix`, and then the enabled fairness set that has waited longest.
    """
    if prefix is None:
        return None
    bindings = claim_bindings(claim.head, machine.program)
    queries = [WitnessQuery(machine, claim, None, each) for each in bindings]
    automata = [BuchiAutomaton(negate(each.formula)) for each in queries]
    evaluator = ClaimEvaluator(machine, frozenset())

    def advance(old: _Obligations, before: InternedState, after: InternedState) -> _Obligations:
        labels = {n: queries[n].evaluate_propositions(before, after) for n in dict(old)}
        return frozenset(
            (n, x.target) for n, q in old for x in automata[n].transitions(q, labels[n])
        )

    def is_open(now: _Obligations, last: InternedState) -> bool:
        labels = {n: queries[n].evaluate_propositions(last, last) for n in dict(now)}
        return any(automata[n].accepts_stuttering(q, labels[n]) for n, q in now)

    initial = frozenset((n, BuchiAutomaton.start) for n in range(len(queries)))
    outcomes = (each[3] for each in islice(machine.initial_transitions(), _MAX_NODES))
    starts = [each for each in outcomes if not isinstance(each, StepError)]
    stack: list[tuple[list[InternedState], _Obligations, _Waits]] = [
        ([each], initial, {}) for each in (*reversed(starts), prefix[0])
    ]
    seen: set[tuple[InternedState, _Obligations]] = set()
    for _ in range(_MAX_NODES):
        if not stack:
            break
        path, obligations, waits = stack.pop()
        known, last = path[-2:][0], path[-1]
        is_cut = evaluator.excludes_step_or_state(known if len(path) > 1 else None, last)
        with suppress(PropositionError):  # A constraint may exist to prevent this.
            obligations, known = advance(obligations, known, last), last
        with suppress(PropositionError):
            if is_cut and is_open(obligations, known):
                return trace_through(machine, path)
            if is_cut or not obligations or (last, obligations) in seen or len(path) > _MAX_STEPS:
                continue
            seen.add((last, obligations))
            steps = _fair_schedule(fairness, last, waits, len(path))
            if len(prefix) > len(path) and path == [*prefix[: len(path)]]:
                steps.insert(0, (prefix[len(path)], waits))
            stack += [([*path, end], obligations, new) for end, new in reversed(steps)]
    return None


def _fair_schedule(
    fairness: FairnessEvaluator, here: InternedState, waits: _Waits, number: int
) -> list[tuple[InternedState, _Waits]]:
    """Return the successors, by how long their fairness set has waited, and last those in none."""
    ends = fairness.proper_successors(here)
    steps: dict[InternedState, _Waits] = {}
    for each in sorted(fairness.enabled_constraints([here]), key=lambda x: waits.get(x, 0)):
        for end in ends:
            if end not in steps and fairness.contains_step(each, here, end):
                steps[end] = {**waits, each: number}
    return [*steps.items(), *((end, waits) for end in ends if end not in steps)]
