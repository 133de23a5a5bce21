"""Evaluate invariants, step claims, covers, constraints and deadlock during a search."""

from __future__ import annotations

from collections.abc import Container

from modelcheck.explicit.cpython.claims import BoundClaim, ClaimOutcome, bound_claims
from modelcheck.explicit.cpython.execution import InternedState
from modelcheck.explicit.cpython.refinement import RefinementChecker
from modelcheck.explicit.cpython.transition_system import TransitionSystem
from modelcheck.explicit.cpython.value_conversion import PyObject
from modelcheck.explicit.hits import Hit
from modelcheck.explicit.model import Claims
from modelcheck.ir.claims import ClaimKind
from modelcheck.semantics.results.verdict import AbstractActionCoverage


class ClaimEvaluator(Claims):
    """Asks the claims that were asked for by name, and the covers not reached yet."""

    def __init__(self, machine: TransitionSystem, names: frozenset[str] | None) -> None:
        """Prepare to ask the claims and covers in `names`, all if it is `None`."""
        self._machine = machine
        program = machine.program
        covers = bound_claims(program, ClaimKind.COVER, names)
        self.invariants = bound_claims(program, ClaimKind.INVARIANT, names)
        self.step_invariants = bound_claims(program, ClaimKind.STEP_INVARIANT, names)
        self._state_covers = [each for each in covers if not each.claim.over_steps]
        self._step_covers = [each for each in covers if each.claim.over_steps]
        self._finals = bound_claims(program, ClaimKind.FINAL)
        bounds = bound_claims(program, ClaimKind.CONSTRAINT)
        self._constraints = [each for each in bounds if not each.claim.over_steps]
        self._step_constraints = [each for each in bounds if each.claim.over_steps]
        self._names = names
        self.refined = tuple(
            RefinementChecker(each, program, machine.instances)
            for each in program.module.refinements
            if names is None or each.name in names
        )

    @property
    def looks_at_steps(self) -> bool:
        """Whether a claim, a constraint or an open cover speaks of steps."""
        asked_of = self.step_invariants or self._step_covers or self._step_constraints
        return bool(asked_of or self.refined)

    def matched(self, seen: Container[tuple[str, str]] = ()) -> tuple[AbstractActionCoverage, ...]:
        """Give what was seen of the abstract specs, for each refinement that was asked for.

        Others have `seen` actions of them, each with the name of the mapping.
        """
        return tuple(each.matched(seen) for each in self.refined)

    def drop(self, cover: str) -> None:
        """Ask the cover no more: it was reached."""
        for covers in (self._state_covers, self._step_covers):
            covers[:] = (each for each in covers if each.name != cover)

    def of_state(self, packed: InternedState) -> list[Hit]:
        """Give what the invariants and covers say of the state; mostly nothing.

        Requires: the machine's run is the current one, here and below.
        """
        view = self._machine.instances.over(packed)
        self._machine.run.previous = None
        return self._hits(view, self.invariants, self._state_covers)

    def of_start(self, packed: InternedState) -> list[Hit]:
        """Give what refinements say of an initial state."""
        return [hit for each in self.refined for hit in each.of_start(packed)]

    def of_step(self, before: InternedState, after: InternedState) -> list[Hit]:
        """Give what the claims and covers of steps, and the refinements, say of the step."""
        over = self._machine.instances.over
        self._machine.run.previous = over(before)
        view = over(after)
        hits = self._hits(view, self.step_invariants, self._step_covers)
        for each in self._step_constraints:
            hits += [self._hit(each, a) for a in each.answers(view, truth=False) if a.raised]
        self._machine.run.previous = None
        return hits + [hit for each in self.refined for hit in each.of_step(before, after)]

    def of_stuck(self, packed: InternedState) -> list[Hit]:
        """Give what is to be said of a state without a step: a deadlock, unless it is final."""
        view = self._machine.instances.over(packed)
        raised: list[Hit] = []
        for final in self._finals:
            answers = final.answers(view, truth=False)
            if not answers:
                return []
            raised += [self._hit(final, each) for each in answers if each.raised]
        asked_for = self._names is None or "deadlock" in self._names
        return raised or ([Hit("deadlock", ClaimKind.DEADLOCK)] if asked_for else [])

    def is_final(self, packed: InternedState) -> bool:
        """Tell whether the state is one of those that are marked as final."""
        view = self._machine.instances.over(packed)
        return any(not each.answers(view, truth=False) for each in self._finals)

    @property
    def has_finals(self) -> bool:
        """Whether any state may be final."""
        return bool(self._finals)

    def cuts(self, before: InternedState, after: InternedState) -> bool:
        """Tell whether a constraint leaves the step out; what changes nothing is not a step."""
        if not self._step_constraints or before == after:
            return False
        over, run = self._machine.instances.over, self._machine.run
        run.previous = over(before)
        view = over(after)
        is_cut = any(each.answers(view, truth=False) for each in self._step_constraints)
        run.previous = None
        return is_cut

    def outside(self, packed: InternedState) -> tuple[bool, list[Hit]]:
        """Tell whether the state is outside of a constraint, and what constraints raised."""
        if not self._constraints:
            return False, []
        view = self._machine.instances.over(packed)
        asked_of = [(each, each.answers(view, truth=False)) for each in self._constraints]
        raised = [self._hit(each, a) for each, answers in asked_of for a in answers if a.raised]
        return any(answers for _, answers in asked_of), raised

    def _hits(
        self, view: PyObject, claims: list[BoundClaim], covers: list[BoundClaim]
    ) -> list[Hit]:
        hits: list[Hit] = []
        for claim in claims:
            hits += [self._hit(claim, each) for each in claim.answers(view, truth=False)]
        for cover in covers:
            hits += [self._hit(cover, each) for each in cover.answers(view, truth=True)]
        return hits

    def _hit(self, claim: BoundClaim, answer: ClaimOutcome) -> Hit:
        binding = self._machine.binding(claim.claim.function.parameters, answer.arguments)
        if answer.raised is not None:
            return Hit("evaluation", ClaimKind.EVALUATION, binding, answer.raised, claim.name)
        return Hit(claim.name, claim.claim.kind, binding)
