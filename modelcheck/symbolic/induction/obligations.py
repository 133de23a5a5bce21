"""Generate the base-case and inductive-step proof obligations of a certificate.

    start      begins(0)                                       and not P(0)
    step       P(0), step(0, 1), P(1), ... step(k-1, k)        and not P(k)

An induction over `k` steps has a start for every run of fewer than `k` steps.  All of them may
make use of what was proved before, in every state.  None of them has a model, if they are made of
a proof.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace

from modelcheck.semantics.results.certificate import ExpectedStatus, InductionProof, Obligation
from modelcheck.symbolic.encoding.transition_system import TransitionSystem
from modelcheck.symbolic.encoding.unrolling import Unrolling
from modelcheck.symbolic.induction.k_induction import (
    EVALUATION,
    Goal,
    ProofContext,
    goals,
    lemmas,
    no_error_goal,
)
from modelcheck.symbolic.induction.virtual_substitution import init_exists_condition
from modelcheck.symbolic.smt.cancellation import CancellationCheck, never_cancel
from modelcheck.symbolic.smt.smtlib import to_smtlib
from modelcheck.symbolic.smt.terms import Formula, conj, conj_all, disj_all, neg


class InvalidCertificateError(Exception):
    """An induction is about what is not a claim of the spec, or not at once; the text says what."""


def generate_obligations(
    theory: ProofContext, made: Iterable[InductionProof], tick: CancellationCheck = never_cancel
) -> tuple[InductionProof, ...]:
    """Give the inductions with their obligations, each of which may use the claims before it.

    Raises: `InvalidCertificateError` where one proves what is not a claim of the spec, or nothing,
    or claims over states together with claims over steps; and what `tick` raises.
    """
    every = {
        each.name: each
        for each in (*lemmas(theory.system), *goals(theory.system), no_error_goal(theory.system))
    }
    found: list[InductionProof] = []
    for each in made:
        proved = [every[name] for name in each.claims if name in every]
        if len(proved) < len(each.claims) or len({goal.over_steps for goal in proved}) != 1:
            raise InvalidCertificateError(", ".join(each.claims) or "nothing")
        found.append(
            replace(
                each, obligations=_ObligationBuilder(theory, proved, each.k, tick).obligations()
            )
        )
        theory = replace(theory, known=(*theory.known, *proved))
    return tuple(found)


def assumptions_satisfiable(theory: ProofContext) -> tuple[Obligation, ...]:
    """Give that the assumptions can be true, of constants that are unknown."""
    if not theory.system.unknowns:
        return ()
    about = "some sizes satisfy all assumptions"
    return (Obligation("sizes", ExpectedStatus.SATISFIABLE, to_smtlib([theory.assumed], about)),)


def init_exists_obligation(theory: ProofContext) -> Obligation:
    """Give that there is an initial state, whatever the unknown constants are.

    Without it, every claim would be true of a size of which nothing starts.
    """
    system, name = theory.system, "every size starts"
    if not system.unknowns:
        begins = Unrolling(system).at(system.init, 0)
        return Obligation(name, ExpectedStatus.SATISFIABLE, to_smtlib([begins], "an initial state"))
    without = [theory.assumed, neg(init_exists_condition(system))]
    text = to_smtlib(without, "a size of which there is no initial state")
    return Obligation(name, ExpectedStatus.UNSATISFIABLE, text)


@dataclass(eq=False)
class _ObligationBuilder:
    """Makes the obligations of one induction."""

    theory: ProofContext
    proved: list[Goal]
    k: int
    tick: CancellationCheck

    def __post_init__(self) -> None:
        self.unrolling = Unrolling(self.theory.system)
        self.over_steps = any(each.over_steps for each in self.proved)
        self.goal = conj_all(each.formula for each in self.proved)

    def obligations(self) -> tuple[Obligation, ...]:
        return (*self._begins(), *(self._start(place) for place in range(self.k)), self._step())

    def _begins(self) -> tuple[Obligation, ...]:
        """Give that there is a way to begin, and none that raises, where that is to be proved."""
        if not any(each.name == EVALUATION for each in self.proved):
            return ()
        begins = [self.theory.assumed, self._at(self.system.init, 0)]
        some = to_smtlib(begins, f"{EVALUATION}: an initial state")
        raises = [self._at(self.system.start.raises, 0)]
        return (
            Obligation("some start", ExpectedStatus.SATISFIABLE, some),
            self._question("no start raises", "a start that raises", raises),
        )

    def _start(self, place: int) -> Obligation:
        """Give that no run of so many steps breaks what is to be proved."""
        run = [self._at(self.system.init, 0), *map(self._leads, range(place))]
        if self.over_steps:
            run.append(self._leads(place))
        length = place + self.over_steps
        what = f"a run of {length} {'step' if length == 1 else 'steps'} that breaks it"
        return self._question(f"start {place}", what, [*run, neg(self._at(self.goal, place))])

    def _step(self) -> Obligation:
        """Give that what is to be proved is kept, once it was true for `k` steps."""
        last = self.k + self.over_steps
        run = [*map(self._leads, range(last))]
        held = [self._at(self.goal, place) for place in range(self.k)]
        what = f"a step that breaks it, after {self.k} in which it is true"
        return self._question("step", what, [*run, *held, neg(self._at(self.goal, self.k))])

    def _question(self, name: str, what: str, formulas: Iterable[Formula]) -> Obligation:
        self.tick()
        claims = ", ".join(each.name for each in self.proved)
        text = to_smtlib([self.theory.assumed, *formulas], f"{claims}: {what}")
        return Obligation(name, ExpectedStatus.UNSATISFIABLE, text)

    def _leads(self, place: int) -> Formula:
        """Give a step from state `place`, and what is known of both its states."""
        system = self.system
        known = conj_all(each.formula for each in self.theory.known if not each.over_steps)
        step = disj_all(map(system.action_relation, system.transitions))
        return conj(
            self._at(conj(system.domain, known, step), place),
            self._at(conj(system.domain, known), place + 1),
        )

    @property
    def system(self) -> TransitionSystem:
        return self.theory.system

    def _at(self, formula: Formula, place: int) -> Formula:
        return self.unrolling.at(formula, place)
