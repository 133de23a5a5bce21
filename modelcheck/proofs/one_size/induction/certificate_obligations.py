"""Generate the base-case and inductive-step proof obligations of a certificate.

A certificate is an ordered list of *inductions*.  Each proves a group of claims together, by
induction over `k` steps.  It may assume only the claims of earlier inductions, in every state, so
the argument cannot be circular.

An induction consists of *obligations*: solver queries, each with the answer that the proof
requires.  These must be `unsat`:

- `start 0` to `start k-1`: a trace of that many steps from an initial state to a state that
  violates a claim.
- `step`: `k` consecutive states that satisfy the claims, and then a step to a state that violates
  one.
- `no start raises`, for `evaluation`: an initialisation that raises, or produces a value outside
  its type.
- `every size starts`, with symbolic constants: allowed values that have no initial state.

These must be `sat`:

- `some start`, for `evaluation`: an initial state, at any size.
- `sizes`, with symbolic constants: values at which no assumption is false.
- `every size starts`, with concrete constants: an initial state.

If every query has the required answer, the `claims` are proved for the model given by `parameters`.
With symbolic constants, they are proved for every model that satisfies the assumptions.  A query
assumes only that each assumption is true or raises.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace

from modelcheck.proofs.one_size.encoding.unrolling import Unrolling
from modelcheck.proofs.one_size.induction import k_induction
from modelcheck.proofs.one_size.induction.virtual_substitution import init_exists_condition
from modelcheck.proofs.smt.cancellation import CancellationCheck, never_cancel
from modelcheck.proofs.smt.smtlib import to_smtlib
from modelcheck.proofs.smt.terms import Formula, conj, conj_all, disj_all, neg
from modelcheck.results.proof import ExpectedStatus, InductionProof, Obligation


class InvalidCertificateError(Exception):
    """A certificate lists an unknown claim or an invalid group; the message names it."""


def generate_obligations(
    context: k_induction.ProofContext,
    outline: Iterable[InductionProof],
    check_cancelled: CancellationCheck = never_cancel,
) -> tuple[InductionProof, ...]:
    """Return the inductions with their obligations; each may assume the earlier ones.

    Raises: `InvalidCertificateError` if an induction is empty, names an unknown claim, or mixes
    state and step claims; whatever `check_cancelled` raises.
    """
    goals_by_name = {goal.name: goal for goal in k_induction.proof_goals(context.system)}
    inductions: list[InductionProof] = []
    for proof in outline:
        proved = [goals_by_name[name] for name in proof.claims if name in goals_by_name]
        if len(proved) < len(proof.claims) or len({goal.over_steps for goal in proved}) != 1:
            raise InvalidCertificateError(", ".join(proof.claims) or "nothing")
        builder = _ObligationBuilder(context, proved, proof.k, check_cancelled)
        inductions.append(replace(proof, obligations=builder.build_all()))
        context = replace(context, invariants=(*context.invariants, *proved))
    return tuple(inductions)


def satisfiability_obligations(context: k_induction.ProofContext) -> tuple[Obligation, ...]:
    """Return the obligation that the assumptions on symbolic parameters are satisfiable."""
    if not context.system.parameters:
        return ()
    comment = "some sizes satisfy all assumptions"
    return (
        Obligation("sizes", ExpectedStatus.SATISFIABLE, to_smtlib([context.assumptions], comment)),
    )


def init_exists_obligation(context: k_induction.ProofContext) -> Obligation:
    """Return the obligation that an initial state exists for all parameter values.

    Without it, claims could hold vacuously at some sizes.
    """
    system, name = context.system, "every size starts"
    if not system.parameters:
        init = Unrolling(system).at_frame(system.init, 0)
        return Obligation(name, ExpectedStatus.SATISFIABLE, to_smtlib([init], "an initial state"))
    without = [context.assumptions, neg(init_exists_condition(system))]
    text = to_smtlib(without, "a size of which there is no initial state")
    return Obligation(name, ExpectedStatus.UNSATISFIABLE, text)


@dataclass(eq=False)
class _ObligationBuilder:
    """Builds the obligations of one induction."""

    context: k_induction.ProofContext
    proved: list[k_induction.Goal]
    k: int
    check_cancelled: CancellationCheck

    def __post_init__(self) -> None:
        self.system = self.context.system
        self._at_frame = Unrolling(self.system).at_frame
        self.over_steps = any(goal.over_steps for goal in self.proved)
        self.goal = conj_all(goal.formula for goal in self.proved)

    def build_all(self) -> tuple[Obligation, ...]:
        return (
            *self._init_obligations(),
            *(self._base_case_obligation(frame) for frame in range(self.k)),
            self._inductive_step_obligation(),
        )

    def _init_obligations(self) -> tuple[Obligation, ...]:
        """For `evaluation`, require that an initial state exists and `@init` does not raise."""
        if not any(goal.name == k_induction.EVALUATION for goal in self.proved):
            return ()
        init = [self.context.assumptions, self._at_frame(self.system.init, 0)]
        script = to_smtlib(init, f"{k_induction.EVALUATION}: an initial state")
        raises = [self._at_frame(self.system.init_transition.raises, 0)]
        return (
            Obligation("some start", ExpectedStatus.SATISFIABLE, script),
            self._make_unsat_obligation("no start raises", "a start that raises", raises),
        )

    def _base_case_obligation(self, frame: int) -> Obligation:
        path = [self._at_frame(self.system.init, 0), *map(self._encode_step, range(frame))]
        if self.over_steps:
            path.append(self._encode_step(frame))
        length = frame + self.over_steps
        comment = f"a run of {length} {'step' if length == 1 else 'steps'} that breaks it"
        return self._make_unsat_obligation(
            f"start {frame}", comment, [*path, neg(self._at_frame(self.goal, frame))]
        )

    def _inductive_step_obligation(self) -> Obligation:
        """Build the inductive step, which assumes the goal in `k` consecutive frames."""
        last = self.k + self.over_steps
        path = [*map(self._encode_step, range(last))]
        hypotheses = [self._at_frame(self.goal, frame) for frame in range(self.k)]
        comment = f"a step that breaks it, after {self.k} in which it is true"
        return self._make_unsat_obligation(
            "step", comment, [*path, *hypotheses, neg(self._at_frame(self.goal, self.k))]
        )

    def _make_unsat_obligation(
        self, name: str, comment: str, formulas: Iterable[Formula]
    ) -> Obligation:
        self.check_cancelled()
        claims = ", ".join(goal.name for goal in self.proved)
        text = to_smtlib([self.context.assumptions, *formulas], f"{claims}: {comment}")
        return Obligation(name, ExpectedStatus.UNSATISFIABLE, text)

    def _encode_step(self, frame: int) -> Formula:
        """Encode a step from state `frame`, and the known invariants in both of its states."""
        system, known = self.system, conj_all(self.context.state_invariants)
        # A disjunction needs no bit-vector selector, so the script stays within one logic.
        step = disj_all(map(system.action_relation, system.transitions))
        return conj(
            self._at_frame(conj(system.domain, known, step), frame),
            self._at_frame(conj(system.domain, known), frame + 1),
        )
