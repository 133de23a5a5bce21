"""The obligations of a proof at one size whose inductive invariant R is the reachable set.

    initiation     init(0)                and not R(0)
    consecution    R(0) and step(0, 1)    and not R(1)
    claims         R(0)                   and not P(0)

R comes from a search, which is not trusted: if it lost a state, one of the first two is
satisfiable.  The claims always include `evaluation`, which justifies the bounds of the encoding.

Within accepted constraints, R has the states that the search expands, and the claims must also hold
in those that it only checks.

This is the last resort of `inference`, and `--recheck` regenerates it.  R is written as a decision
diagram.  For a counter that goes 0, 1, 2, 0 and the claim `n < 3`, R is {0, 1, 2} and all three
queries are unsatisfiable.  Had the search missed 2, the step from 1 would satisfy consecution.

The constraints are accepted only if every one is `@constraint(within=True)`, and are otherwise
ignored.  A claim that the search violates gets its trace; if that is `evaluation`, R proves
nothing.

R needs no templates, so it works for any spec that is small and has an encoding.  Lemmas are tried
first, because they explain the protocol and may hold at other sizes.  Their budget is in processor
time, so that a loaded machine finds the same proof.  Since a recheck searches again, a certificate
needs no language of invariants.  In return, a change to the order of the variables or to the
clauses invalidates the certificates of schema 5.

Rejected: clauses that are learnt from counterexamples to induction.  In a trial they scaled further
on regular models, but were slower on most small ones.  They over-approximate, so they do not notice
a state that the search has lost.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from functools import cached_property
from typing import Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.limits import Deadline
from modelcheck.passes.fallible_searches import run_searches_to_end
from modelcheck.proofs.one_size.encoding.encoder import encode_system
from modelcheck.proofs.one_size.encoding.transition_system import SymbolicSystem
from modelcheck.proofs.one_size.encoding.unrolling import Unrolling
from modelcheck.proofs.one_size.induction import k_induction
from modelcheck.proofs.one_size.induction.decision_diagram import DecisionDiagram, build_diagram
from modelcheck.proofs.prove.explicit.state_enumeration import (
    StateSpace,
    reachable_states,
    states_within_constraints,
)
from modelcheck.proofs.prove.preparation.smt_encoding import (
    can_enumerate,
    encode_within,
    reporting_encoding_errors,
)
from modelcheck.proofs.prove.side_conditions.iteration_order import search_loops
from modelcheck.proofs.smt.smtlib import to_smtlib
from modelcheck.proofs.smt.solver import Sat, Unknown, check_with_deadline
from modelcheck.proofs.smt.terms import Formula, as_term, conj, conj_all, disj, neg, z3
from modelcheck.results.proof import ExpectedStatus, Obligation, ReachableSet
from modelcheck.results.verdict import Reason
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.source.frozen import frozen

MAX_STATES: Final = 100_000
MAX_EDGES: Final = 30_000
"""The largest diagram that z3 is given.  Lowering either limit would invalidate certificates."""

_SOME_START: Final = "some start"
"""The only query that must be satisfiable."""


def enumerate_states(spec: PreparedSpec, deadline: Deadline) -> StateSpace | None:
    """Return the states, within the constraints if all are accepted; `None` if there are too many.

    Raises: `CancelledError` and `KeyboardInterrupt` from `deadline`.
    """
    if not can_enumerate(spec):
        return None
    constraints = spec.loaded.module.claims_of_kind(ClaimKind.CONSTRAINT)
    if constraints and all(constraint.within for constraint in constraints):
        return states_within_constraints(spec.program, deadline, MAX_STATES)
    states = reachable_states(spec, deadline, MAX_STATES)
    return None if states is None else StateSpace(states)


@frozen(eq=False)
class ReachableSetProver:
    """Proves claims from `space`, which has an expanded state.

    A proof from the reachable set R has one induction.  The certificate does not store the states,
    so a recheck searches for R again.  Besides `some start` and `no start raises`, the induction
    has these obligations, which must be `unsat`:

    - `initiation`: an initial state outside R.
    - `consecution: ACTION`: a step of the action from R to a state outside R.
    - `invariants`, `step invariants`: a state of R, or a step from one, that violates a claim.
    - `evaluation`: a state of R in which a claim or a step raises, or a step exceeds a bound.
    - `... in any order`: the same error, if every search of a dict or set runs to its end.
    - `excluded starts`, `excluded steps`: only with `within`.  A first state outside the
      constraints, in which a claim is false or raises.

    With `within`, the first two cover only the states and steps that satisfy the constraints.  R is
    written as a decision diagram, through which the variables `the node` and `the label` follow a
    state.

    Raises: as `encode_within` does.
    """

    spec: PreparedSpec
    space: StateSpace
    deadline: Deadline

    @cached_property
    def system(self) -> SymbolicSystem:
        """The spec, encoded within the bounds of the states."""
        states = [*self.space.expanded, *self.space.excluded]
        return encode_within(self.spec, states, self.deadline).system

    @cached_property
    def diagram(self) -> DecisionDiagram:
        """The candidate invariant."""
        with reporting_encoding_errors(self.spec):
            return build_diagram(self.system, self.space.expanded, self.deadline.check_cancelled)

    @property
    def summary(self) -> ReachableSet:
        """What a report or a certificate says about the invariant."""
        constraints = self.spec.loaded.module.claims_of_kind(ClaimKind.CONSTRAINT)
        within = tuple(constraint.name for constraint in constraints) if self.space.excluded else ()
        is_ignored = not all(constraint.within for constraint in constraints)
        return ReachableSet(len(self.space.expanded), within, ignores_constraints=is_ignored)

    def prove(self, names: Collection[str]) -> k_induction.Proved | Unknown:
        """Prove all the named claims and `evaluation`, or none."""
        if self.diagram.edge_count > MAX_EDGES:
            why = f"its decision diagram has more than {MAX_EDGES:,} edges"
            return Unknown(Reason.STATES, why)
        for name, query in self._queries(names):
            solver = z3.Solver()  # for one query: an incremental solver is much slower
            solver.add(as_term(query))
            answer = check_with_deadline(solver, self.deadline)
            if isinstance(answer, Unknown):
                return answer
            if isinstance(answer, Sat) != (name == _SOME_START):
                return Unknown(Reason.INDUCTION, f"z3 refutes its obligation `{name}`")
        return k_induction.Proved(1, ())

    def obligations(self, names: Collection[str]) -> Iterator[Obligation]:
        """Yield the queries of `prove`, for a certificate."""
        for name, query in self._queries(names):
            self.deadline.check_cancelled()
            status = ExpectedStatus("sat" if name == _SOME_START else "unsat")
            yield Obligation(name, status, to_smtlib([query], f"the reachable set: {name}"))

    def _queries(self, names: Collection[str]) -> Iterator[tuple[str, Formula]]:
        """Yield each obligation with its name.  All but the first must be unsatisfiable."""
        system, unrolling = self.system, Unrolling(self.system)
        at, is_cut = unrolling.at_frame, bool(self.summary.within)
        init, step = at(system.init, 0), at(system.step, 0)
        inside = self.diagram.encode(unrolling, 0, is_member=True)
        outside = [self.diagram.encode(unrolling, frame, is_member=False) for frame in (0, 1)]
        is_allowed = [unrolling.constraints_at(frame) if is_cut else True for frame in (0, 1)]
        goals = [*k_induction.candidate_lemmas(system), *k_induction.claim_goals(system)]
        by_name = {goal.name: goal for goal in goals}
        goals = [by_name[name] for name in names if name != k_induction.EVALUATION]
        violation = neg(conj_all(goal.formula for goal in goals if not goal.over_steps))
        bad_step = neg(conj_all(goal.formula for goal in goals if goal.over_steps))

        yield _SOME_START, init
        yield "initiation", conj(init, is_allowed[0], outside[0])
        yield "invariants", conj(inside, at(violation, 0))
        yield "step invariants", conj(inside, step, at(bad_step, 0))
        for suffix, variant in self._evaluation_orders():
            rename, goal = Unrolling(variant).at_frame, k_induction.no_error_goal(variant)
            yield f"no start raises{suffix}", rename(variant.init_transition.raises, 0)
            yield f"evaluation{suffix}", conj(inside, rename(neg(goal.formula), 0))
            violation = disj(violation, k_induction.state_claim_errors(variant))
        if is_cut:
            yield "excluded starts", conj(init, at(violation, 0))
            yield "excluded steps", conj(inside, step, neg(is_allowed[1]), at(violation, 1))
        # With one action, a solver can substitute the next state.  cvc5 depends on that.
        for transition in system.transitions:
            step = at(system.action_relation(transition), 0)
            yield f"consecution: {transition.action}", conj(inside, step, is_allowed[1], outside[1])

    def _evaluation_orders(self) -> Iterator[tuple[str, SymbolicSystem]]:
        """Yield the system, and one over the same variables in which no search stops early."""
        yield "", self.system
        if loops := search_loops(self.spec):
            with reporting_encoding_errors(self.spec):
                exhaustive = encode_system(
                    run_searches_to_end(self.system.normal, loops),
                    self.system.algebra.numbers,
                    check_cancelled=self.deadline.check_cancelled,
                )
            yield " in any order", exhaustive
