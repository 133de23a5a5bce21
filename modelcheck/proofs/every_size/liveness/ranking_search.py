"""Greedy search for a lexicographic ranking: the list of measures and steps that `rule` needs.

A *measure* is a part of the state that can move only finitely often in its direction.  A step is
*monotone* in it if the step keeps it or moves it in that direction: see `measures`.

`ClaimQueries.find_ranking` runs the search.  A step is *open* until it is in the ranking.
Each round appends one entry:

- an open step that has *ended*: if it keeps the measures so far, it changes nothing; or else
- a measure in which every open step is monotone, provided that it keeps the measures so far.

Either entry only makes the later questions easier, so the search never backtracks.  Each round
uses up a step or a measure.  If there is no entry to append, the open steps may cycle.

For example, `receive` takes a message from `network`.  If the message is new, it is added to
`delivered` and relayed.  At first, "`network` loses Msg" is not monotone, but "`delivered` gains
Msg" is, and becomes the first entry.  A `receive` that keeps `delivered` relays nothing, so
"`network` loses Msg" is the second.  No `receive` keeps both, so that step is the third.

The search is untrusted, since `rule` asks these questions again.  A mistake can only cost a proof.

The search may find no ranking for a process with nested loops.  A counter that is tested with `!=`
needs a lemma that bounds it, such as `m.hop <= len(Node)`.

Tests: tests/unit/proofs/test_termination_measures.py.
"""

from __future__ import annotations

from functools import cache
from typing import Final, TypeAlias

from modelcheck.limits import Deadline
from modelcheck.proofs.every_size.encoding.transition_system import Transition
from modelcheck.proofs.every_size.encoding.verification_conditions import VerificationConditions
from modelcheck.proofs.every_size.liveness.measures import Movement, PointwiseMeasure, limit_axiom
from modelcheck.proofs.every_size.liveness.rule import Rule
from modelcheck.proofs.every_size.solving.native_instantiation import NativeRefuter
from modelcheck.proofs.smt.terms import Formula, neg
from modelcheck.results.proof import LivenessHints

_ATTEMPTS: Final = ({"rlimit": 60_000},)
"""One brief run of z3 for each of the many questions.  If it gives up, the answer counts as no."""

_Names: TypeAlias = tuple[str, ...]
_OpenSteps: TypeAlias = dict[Transition, _Names]
"""For each open step, the measures that questions about it assume it keeps.

These are the measures of the ranking so far, apart from those that it is proved to keep anyway.
"""


class RankingSearch:
    """Finds the hints for a rule.

    `rule` must have an encoding of its own.  The search declares numbered symbols in it, and a
    recheck, which skips the search, must number those of the proof in the same way.  `safety` is
    from the proof's encoding.  Its lemmas apply all the same, since z3 identifies symbols by name,
    and both encodings give the fields the same names.
    """

    def __init__(self, rule: Rule, safety: VerificationConditions, deadline: Deadline) -> None:
        """Encode what every question needs.  Nothing is solved yet."""
        self._rule = rule
        self._prover = _StepProver(rule, safety, deadline)

    def run(self, claims: _Names, lemmas: _Names) -> LivenessHints:
        """Return a ranking, which lacks the steps that may cycle.  It may rest on `lemmas`.

        `lemmas` are keys of `safety.lemmas`, and need not be proved yet.  `claims` are only copied
        into the result, since one ranking serves all temporal claims.

        Raises: `CancelledError`.
        """
        ranking = _GreedyRanking(self._rule, self._prover).complete(lemmas)
        fair = {action.name for action in self._rule.original.actions if action.fair}
        # If an action always changes the state, `enabledness` can encode it by its guards alone.
        never_stutter = (
            str(step.action)
            for step in self._rule.system.transitions
            if step.action in fair and self._prover.never_stutters(step)
        )
        return LivenessHints(claims, ranking, tuple(never_stutter))


def _candidate_tiers(rule: Rule) -> list[list[str]]:
    """Return the names of all measures, in groups that each round tries in turn."""
    measures = rule.measures
    histories = tuple(f"{history.path}." for history in rule.original.histories)
    # The protocol's own sets and flags make the best explanations.  So flags precede numbers,
    # and the fields of histories, which only record events for the claims, come last.
    costs = {
        name: (measure.field.startswith(histories), measure.is_number)
        for name, measure in measures.items()
        if isinstance(measure, PointwiseMeasure)
    }
    pointwise = sorted(costs, key=lambda name: costs[name])
    # These have harder formulas, so a round tries them only if it finds nothing else.
    queues_and_multisets = [name for name in measures if name not in costs]
    return [pointwise, queues_and_multisets]


class _GreedyRanking:
    """The state of one run: the steps and measures that are not in the ranking yet."""

    def __init__(self, rule: Rule, prover: _StepProver) -> None:
        self._prover = prover
        self._unused_measures = _candidate_tiers(rule)
        self._open: _OpenSteps = dict.fromkeys(rule.system.transitions, ())

    def complete(self, lemmas: _Names) -> _Names:
        """Take entries until no step is open or no entry fits, and return their names."""
        ranking: list[str] = []
        while self._open and (entry := self._next_entry(lemmas)):
            ranking.append(entry)
        return tuple(ranking)

    def _next_entry(self, lemmas: _Names) -> str | None:
        """Do one round, and return the name of the step or measure that it takes, if any."""
        for candidates in self._unused_measures:
            # An entry that needs no lemma stays valid if a lemma turns out not to be inductive.
            for assumed in ((), lemmas):
                if entry := self._take_step(assumed) or self._take_measure(candidates, assumed):
                    return entry
        return None

    def _take_step(self, lemmas: _Names) -> str | None:
        """Close the first open step that has ended, and return its name."""
        for step, kept in self._open.items():
            if self._prover.has_ended(step, kept, lemmas):
                del self._open[step]
                return step.action
        return None

    def _take_measure(self, candidates: list[str], lemmas: _Names) -> str | None:
        """Remove from `candidates` a measure in which all open steps are monotone, and return it.

        One that ends a step is preferred, since it keeps the ranking short.
        """
        chosen: str | None = None
        affected: _OpenSteps = {}
        for name in candidates.copy():
            if not all(
                self._prover.is_monotone(name, step, kept, lemmas)
                for step, kept in self._open.items()
            ):
                continue
            moving = self._steps_that_move(name)
            if not moving:  # It is constant already, so it will never help.
                candidates.remove(name)
            elif any(self._prover.has_ended(step, kept, lemmas) for step, kept in moving.items()):
                chosen, affected = name, moving
                break
            elif chosen is None:
                chosen, affected = name, moving
        if chosen is not None:
            candidates.remove(chosen)
            self._open |= affected
        return chosen

    def _steps_that_move(self, measure: str) -> _OpenSteps:
        """Return the open steps that may move `measure`, as they will be once it is taken.

        The other steps do not record the measure.  So they must keep it without any lemma, or a
        later question that has no lemmas would lose that fact.
        """
        return {
            step: (*kept, measure)
            for step, kept in self._open.items()
            if not self._prover.keeps(measure, step, kept)
        }


class _StepProver:
    """Asks z3 about single steps.  False means only that z3 found no proof.

    A question assumes the invariants `lemmas`, and that the step keeps the measures `kept`.
    """

    def __init__(self, rule: Rule, safety: VerificationConditions, deadline: Deadline) -> None:
        self._deadline = deadline
        self._refuter = NativeRefuter(safety.lemmas, deadline)
        self._given = (
            *safety.sort_axioms,
            safety.domain,
            *safety.assumptions.values(),
            limit_axiom(rule.system),
        )
        measures = rule.measures

        def relate(name: str, step: Transition) -> Movement:
            return measures[name].relate(rule.system, step)

        self._stutters = {
            step: rule.is_unchanged(step.after.fields) for step in rule.system.transitions
        }
        # A round repeats the questions about each step that the last measure did not affect.
        self._relate = cache(relate)
        self.has_ended = cache(self._prove_ended)
        self.is_monotone = cache(self._prove_monotone)

    def keeps(self, measure: str, step: Transition, kept: _Names) -> bool:
        """Return whether the step keeps `measure` too, without any lemma."""
        return self._proves(self._relate(measure, step).shows_no_progress, step, kept, lemmas=())

    def never_stutters(self, step: Transition) -> bool:
        """Return whether the step always changes the state, without any lemma."""
        return self._proves(neg(self._stutters[step]), step, kept=(), lemmas=())

    def _prove_ended(self, step: Transition, kept: _Names, lemmas: _Names) -> bool:
        return self._proves(self._stutters[step], step, kept, lemmas)

    def _prove_monotone(self, measure: str, step: Transition, kept: _Names, lemmas: _Names) -> bool:
        return self._proves(self._relate(measure, step).is_monotone, step, kept, lemmas)

    def _proves(self, goal: Formula, step: Transition, kept: _Names, lemmas: _Names) -> bool:
        """Return whether z3 proves `goal` of a step that keeps the measures `kept`."""
        self._deadline.check_cancelled()
        keeps_measures = (self._relate(name, step).shows_no_progress for name in kept)
        formulas = (*self._given, step.enabled, *keeps_measures, neg(goal))
        return goal is True or self._refuter.unsat_core(formulas, lemmas, _ATTEMPTS) is not None
