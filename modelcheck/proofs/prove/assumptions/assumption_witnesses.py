"""Report the assumptions that proofs for every size need, with counterexamples at small sizes.

The unsat cores say which assumptions a proof uses.  That the claim itself needs one is shown by an
explicit-state search of a model in which only that assumption is false.  Loading a model is slow,
so the encoded assumptions select the sizes first, and one search serves all claims.

For example, let the proof use `len(Node) > 3 * F`.  The small sizes at which only that is false are
tried in ascending order, first those with `len(Node) >= 3 * F`.  If a search with three nodes and
`F = 1` violates the claim, the report shows that trace, and so that the bound is tight.  Finding no
such model shows nothing, and none of this changes a verdict.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from functools import cached_property
from itertools import islice, product
from typing import Final, TypeAlias, cast

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import NormalClaim
from modelcheck.ir.printer.expressions import show_expr
from modelcheck.limits import Deadline
from modelcheck.proofs import budgets
from modelcheck.proofs.every_size.encoding.signature import sort_size_constant
from modelcheck.proofs.every_size.encoding.values import SymbolicInt
from modelcheck.proofs.every_size.encoding.verification_conditions import VerificationConditions
from modelcheck.proofs.every_size.parameters.symbolic_parameters import UnboundedSorts
from modelcheck.proofs.prove.assumptions.assumption_analysis import (
    assumption_source,
    has_limit,
    weakenings,
)
from modelcheck.proofs.prove.explicit import counterexamples
from modelcheck.proofs.smt.cancellation import (
    catch_cancellation,
)
from modelcheck.proofs.smt.solver import Sat, Solver, Unsat
from modelcheck.proofs.smt.terms import Formula, Term, conj, conj_all, neg
from modelcheck.results.proof import AssumptionNecessity, ParameterCounterexample
from modelcheck.results.verdict import Violated
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.source.frozen import frozen

_Sizes: TypeAlias = Mapping[str, int]

SMALL_SIZE: Final = 4
"""The largest size of a sort that is searched here; integers stay below it.

`explanation.refutation` also uses it, as the largest magnitude of a constant that it tries.
"""
_MAX_CANDIDATES: Final = 512
"""The number of small sizes is exponential in that of the parameters."""
_MAX_MODELS: Final = 24
"""The number of models that are loaded for one assumption."""
_FILTER_EFFORT: Final = 100_000
"""The limit on each query about a size, in z3's resource units."""


@frozen(eq=False)
class WitnessSearch:
    """Looks for models that show that the claims of `spec` need their assumptions."""

    spec: PreparedSpec
    conditions: VerificationConditions
    unbounded: UnboundedSorts
    deadline: Deadline

    def report(
        self, used: Mapping[str, Collection[str]]
    ) -> Mapping[str, tuple[AssumptionNecessity, ...]]:
        """Return the necessity of every assumption for each claim, given those its proof `used`."""
        needs: dict[str, list[AssumptionNecessity]] = {name: [] for name in used}
        for assumption in self.conditions.spec.claims_of_kind(ClaimKind.ASSUME):
            users = [name for name, names in used.items() if assumption.name in names]
            found, is_cut_short = dict[str, ParameterCounterexample](), True
            with catch_cancellation(self.deadline):
                found, is_cut_short = self._search(assumption, users) if users else ({}, False)
            text = assumption_source(self.spec, assumption.name)
            for name, own in needs.items():
                need = AssumptionNecessity(assumption.name, text, name in users, found.get(name))
                own.append(replace(need, is_cut_short=is_cut_short))
        return {name: tuple(own) for name, own in needs.items()}

    def _search(
        self, assumption: NormalClaim, claims: Collection[str]
    ) -> tuple[Mapping[str, ParameterCounterexample], bool]:
        """Return counterexamples without `assumption`, and whether time or memory ran out.

        The sizes are only ever a sample, so reaching `_MAX_MODELS` or `_MAX_CANDIDATES` does not
        count as being cut short.
        """
        found: dict[str, ParameterCounterexample] = {}
        is_cut_short = False
        for instead, sizes in islice(self._sizes_without(assumption), _MAX_MODELS):
            spec = counterexamples.instantiate_if_valid(self.spec, sizes)
            if spec is None or counterexamples.false_assumptions(spec) != [assumption.name]:
                continue
            deadline = self.deadline.with_processor_budget(budgets.WITNESS_PER_SIZE_S)
            pending = [name for name in claims if name not in found]
            search = counterexamples.find_counterexamples(spec, pending, deadline)
            is_cut_short |= deadline.has_expired and not search.is_complete
            values = counterexamples.model_parameters(self.spec, sizes)
            for name, result in search.violations.items():
                if isinstance(result.verdict, Violated):
                    found[name] = ParameterCounterexample(instead, values, result.verdict.trace)
            if len(found) == len(claims):
                break
        return found, is_cut_short or self._is_stopped

    @property
    def _is_stopped(self) -> bool:
        return self.deadline.has_expired or self.deadline.is_out_of_memory()

    def _sizes_without(self, assumption: NormalClaim) -> Iterator[tuple[str | None, _Sizes]]:
        """Yield the small sizes at which only `assumption` may be false, until the deadline.

        Those that satisfy a slightly weaker condition come first, each with that condition.
        """
        if self._is_stopped:
            return
        assumed, name = self.conditions.assumptions, assumption.name
        others = {other: formula for other, formula in assumed.items() if other != name}
        solver = Solver(self.deadline, finite=False, effort=_FILTER_EFFORT)
        solver.add(replace(self.conditions, assumptions=others).size_constraints)
        # The formula says that the assumption is true or raises, so its negation leaves the sizes
        # at which it is false.  This is only a filter: `_search` checks each loaded model again.
        solver.add(neg(assumed[name]))
        remaining = [*self._small_sizes]
        for instead, weaker in (*self._weakenings(assumption), (None, True)):
            for sizes in [*remaining]:
                if self._is_stopped:
                    return
                fixed = conj_all(self._terms[name] == size for name, size in sizes.items())
                answer = solver.check(fixed, weaker)
                if isinstance(answer, Sat) or (instead is None and not isinstance(answer, Unsat)):
                    remaining.remove(sizes)
                    yield instead, sizes

    def _weakenings(self, assumption: NormalClaim) -> Iterator[tuple[str, Formula]]:
        """Yield slightly weaker conditions, each as text and as a formula.

        There are none if the assumption was compiled with an unrolled loop or a table
        (`has_limit`), since its IR would then not read like its source.
        """
        system = self.conditions.spec
        if not has_limit(self.spec, assumption.name):
            for condition in weakenings(assumption.condition):
                weaker = system.encode_claim(
                    replace(assumption, condition=condition), system.pre_state
                )
                yield show_expr(condition), conj(weaker.holds, weaker.side_axioms)

    @cached_property
    def _terms(self) -> Mapping[str, Term]:
        """The size of each sort that is not computed, and the value of each integer."""
        unbounded, constants = self.unbounded, self.conditions.spec.constants
        sorts = [name for name in unbounded.sorts if name not in unbounded.sizes]
        return {
            **{name: sort_size_constant(name) for name in sorts},
            **{name: cast("SymbolicInt", constants[name]).value for name in unbounded.integers},
        }

    @cached_property
    def _small_sizes(self) -> list[_Sizes]:
        """Small values of the parameters, smallest first."""
        ranges = (
            range(1, SMALL_SIZE + 1) if name in self.unbounded.sorts else range(SMALL_SIZE)
            for name in self._terms
        )
        ordered = sorted(product(*ranges), key=lambda values: (sum(values), values))
        return [dict(zip(self._terms, values, strict=True)) for values in ordered[:_MAX_CANDIDATES]]
