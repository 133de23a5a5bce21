"""Decide whether the encoding may lack a step that CPython takes, which would void every proof.

An unrolled `while` loop and a lookup table of strings have limits, beyond which the IR has an
evaluation error and CPython goes on. A proof of `evaluation` shows that no limit is reached. For
tables, it suffices to prove that no lookup misses, whatever else may raise.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Final

from modelcheck.commands.common.iteration_limits import limited_loops, table_lookups
from modelcheck.commands.common.loader import PreparedSpec
from modelcheck.commands.proofs.counterexample_replay import try_instantiate_spec
from modelcheck.commands.proofs.counterexample_search import find_counterexamples
from modelcheck.commands.proofs.parameterized_proofs import ParameterizedProver
from modelcheck.commands.proofs.smt_encoding import encode_spec
from modelcheck.explicit.cpython.claims import check_assumptions
from modelcheck.frontend.parametric.unbounded_sorts import sorts_among
from modelcheck.ir.claims import ClaimKind
from modelcheck.semantics.results.certificate import InductionProof
from modelcheck.semantics.results.verdict import Reason, Violated
from modelcheck.source.diagnostic import ConfigError
from modelcheck.symbolic.first_order.induction import InductionProver, NotInductive
from modelcheck.symbolic.first_order.verification_conditions import Query
from modelcheck.symbolic.induction.k_induction import (
    EVALUATION,
    Goal,
    ProofResult,
    Proved,
    Refuted,
    candidate_lemmas,
    claim_goals,
    houdini,
    prove_by_induction,
)
from modelcheck.symbolic.smt.cancellation import CancelledError
from modelcheck.symbolic.smt.solver import Deadline, Unknown
from modelcheck.symbolic.smt.terms import conj, disj_all, neg

_MAX_K: Final = 3


@dataclass(frozen=True, eq=False)
class EncodingLimits:
    """The limits of a spec's encoding, with the parameters `for_all` symbolic."""

    spec: PreparedSpec
    for_all: tuple[str, ...]
    deadline: Deadline

    @property
    def may_be_reached(self) -> bool:
        """Whether no claim is proved unless `evaluation` is.  The first use may run a solver."""
        return bool(limited_loops(self.spec.loaded.module)) or self._table_miss is not None

    def admissible(self, outline: Iterable[InductionProof]) -> list[InductionProof]:
        """Return the inductions of a certificate, or none if they may overlook a step."""
        inductions = [*outline]
        is_total = any(EVALUATION in each.claims for each in inductions)
        return inductions if is_total or not self.may_be_reached else []

    def withdraw(self, proofs: list[tuple[Goal, ProofResult]]) -> list[tuple[Goal, ProofResult]]:
        """Replace the proofs that may overlook a step, with a counterexample if one is found."""
        proved = [goal.name for goal, each in proofs if isinstance(each, Proved)]
        if EVALUATION in proved and not sorts_among(self.spec.loaded.module, self.for_all):
            search_for_hidden_errors(self.spec, self.deadline)
        if not proved or EVALUATION in proved or not self.may_be_reached:
            return proofs
        why = describe_table_miss(self.spec)
        if loops := limited_loops(self.spec.loaded.module):
            line = loops[0].line
            why = f"the `while` in line {line} may run for more iterations than are unrolled"
        unknown = Unknown(Reason.UNKNOWN, f"`{EVALUATION}` is not proved, so {why}")
        withdrawn = dict.fromkeys(proved, unknown) | dict(self._counterexamples(proved))
        return [(goal, withdrawn.get(goal.name, each)) for goal, each in proofs]

    def _counterexamples(self, names: Sequence[str]) -> Iterator[tuple[str, Refuted]]:
        """Search where a table may miss; the declared values are searched for every open claim."""
        values = self._table_miss
        if values and (spec := try_instantiate_spec(self.spec, values)) is not None:
            for name, each in find_counterexamples(spec, names, self.deadline).violations.items():
                if isinstance(each.verdict, Violated):
                    yield name, Refuted(each.verdict.trace, values)

    @cached_property
    def _table_miss(self) -> Mapping[str, int] | None:
        """`None` if no lookup in a table misses; else parameter values at which one may, if any."""
        module = self.spec.loaded.module
        if not table_lookups(module):
            return None
        constraints = [x.function for x in module.claims if x.kind is ClaimKind.CONSTRAINT]
        if not table_lookups(module, constraints):
            with suppress(ConfigError, CancelledError):  # the main proof reports these
                is_first_order = sorts_among(module, self.for_all)
                return self._first_order_miss() if is_first_order else self._fixed_sorts_miss()
        return {}

    def _fixed_sorts_miss(self) -> Mapping[str, int] | None:
        context = encode_spec(self.spec, self.spec.loaded.file, self.for_all, self.deadline)
        system = context.system
        misses = (conj(each.raises, disj_all(each.table_misses)) for each in system.transitions)
        goal = Goal(EVALUATION, neg(disj_all(misses)))  # under this name, `@init` is checked too
        proof = prove_by_induction(context, goal, 1)
        if not isinstance(proof, Proved | Refuted):
            claims = (each for each in claim_goals(system) if not each.over_steps)
            invariants, _ = houdini(context, (*candidate_lemmas(system), *claims))
            proof = prove_by_induction(replace(context, invariants=invariants), goal, _MAX_K)
        if isinstance(proof, Proved):
            return None
        return {} if isinstance(proof, Unknown) else proof.values

    def _first_order_miss(self) -> Mapping[str, int] | None:
        prover = ParameterizedProver(self.spec, self.spec.loaded.file, self.for_all, self.deadline)
        conditions, system = prover.conditions, prover.conditions.spec
        misses = tuple(
            Query(str(step.action), step.action is not None, (step.axioms,), each)
            for step in (system.init_transition, *system.transitions)
            for each in step.table_misses
        )
        queries = {name: conditions.queries[name] for name in conditions.invariants}
        conditions = replace(conditions, queries={**queries, EVALUATION: misses}, unencoded=None)
        outcome = InductionProver(conditions, self.deadline).prove_all()[EVALUATION]
        if isinstance(outcome, NotInductive):
            return outcome.sizes
        return {} if isinstance(outcome, Unknown) else None


def search_for_hidden_errors(spec: PreparedSpec, deadline: Deadline) -> None:
    """Raise MC409 if a short search finds an error that the encoded order of a dict hides."""
    if spec.loaded.searches and all(each.holds for each in check_assumptions(spec.program)):
        find_counterexamples(spec, [EVALUATION], deadline)


def describe_table_miss(spec: PreparedSpec) -> str:
    """Return why a proof is withheld from a spec with lookup tables."""
    lines = " or ".join(map(str, sorted({x.line for x in table_lookups(spec.loaded.module)})))
    return f"a string in line {lines} may be built from a value outside its declared bounds"
