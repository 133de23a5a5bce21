"""The `LassoFinder` of the annotated quotient. Its lassos are real, and fair to all constraints."""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Sequence
from functools import partial
from typing import TYPE_CHECKING, NoReturn

from modelcheck.explicit.cpython.fairness import FairnessEvaluator
from modelcheck.explicit.cpython.value_conversion import to_value
from modelcheck.explicit.liveness.automata.graph import StateLasso
from modelcheck.explicit.liveness.automata.lasso_stems import StemDag
from modelcheck.explicit.liveness.checker import check_liveness
from modelcheck.explicit.liveness.lasso_finder import LassoResult
from modelcheck.explicit.liveness.quotient.conjuncts import (
    distinct_conjuncts,
    named_values,
    orbit_key,
)
from modelcheck.explicit.liveness.quotient.fair_scc import FairnessTerms, nearest_fair_scc
from modelcheck.explicit.liveness.quotient.graph import NeedsFullGraph, Quotient
from modelcheck.explicit.liveness.quotient.product import QuotientProduct
from modelcheck.explicit.liveness.quotient.terms import orbit
from modelcheck.explicit.liveness.quotient.unrolling import unroll_lasso, unroll_stem
from modelcheck.explicit.symmetry.permutations import is_orbit_minimum
from modelcheck.passes.premises import ANY_BEHAVIOUR, witness_claim
from modelcheck.semantics.interpreter.environment import EvaluationError
from modelcheck.semantics.ltl.formula import Proposition
from modelcheck.semantics.ltl.grounding import GroundFormula, atom_holds_at, ground_claim

if TYPE_CHECKING:
    from modelcheck.explicit.cpython.choice_enumeration import InternedState
    from modelcheck.explicit.cpython.fairness import FairnessConstraint
    from modelcheck.explicit.cpython.parameter_domains import Arguments
    from modelcheck.explicit.cpython.temporal_claims import TemporalInstance
    from modelcheck.explicit.liveness.quotient.order_check import OrderCheck
    from modelcheck.explicit.liveness.result import LivenessResult
    from modelcheck.explicit.options import Options
    from modelcheck.limits import Deadline
    from modelcheck.semantics.results.verdict import Reason


def check_on_quotient(
    quotient: Quotient,
    options: Options,
    stopped: Reason | None,
    deadline: Deadline,
    order_check: OrderCheck | None = None,
) -> LivenessResult:
    """Return the verdicts of `check_liveness`, without building the full graph.

    Without `order_check`, an evaluation error that depends on iteration order can be missed.
    Requires: no fair refinement is selected.
    Raises: `NeedsFullGraph`, also for an evaluation error; one of `STOP_EXCEPTIONS`.
    """
    finder = deadline.run_with_limits(lambda: QuotientLassoFinder(quotient, order_check))
    cut_starts = quotient.fixing(()).cut_starts
    return check_liveness(
        quotient.machine, finder.states, lambda: cut_starts, options, stopped, deadline, finder
    )


class _RealStates:
    """A `StateGraph` of some initial states and the states of the lassos found, without edges."""

    def __init__(self, starts: Iterable[InternedState]) -> None:
        self._states = [*starts]
        self.starts = range(len(self._states))

    def __len__(self) -> int:
        return len(self._states)

    def add(self, states: Sequence[InternedState]) -> list[int]:
        ids = {each: len(self._states) + n for n, each in enumerate(dict.fromkeys(states))}
        self._states += ids
        return [ids[each] for each in states]

    def state(self, state_id: int, /) -> InternedState:
        return self._states[state_id]

    def successors(self, _: int, /) -> NoReturn:
        raise NeedsFullGraph

    def path(self, _: int, /) -> NoReturn:
        raise NeedsFullGraph


class _Stem:
    """The `ProductGraph` of one path, whose nodes are its positions."""

    def __init__(self, states: Sequence[int]) -> None:
        self._states = states

    def state(self, node: int, /) -> int:
        return self._states[node]

    def successors(self, node: int, /) -> Sequence[int]:
        return (node + 1,)


class QuotientLassoFinder:
    """Implements `LassoFinder`. It decides all fairness constraints at once, active or not."""

    def __init__(self, quotient: Quotient, order_check: OrderCheck | None = None) -> None:
        self._quotient, self._order_check = quotient, order_check
        graph = quotient.fixing(())
        self.states = _RealStates(graph.states[each] for each in graph.starts)
        """The states to which the ids in all results refer."""
        self._machine = quotient.machine
        self._claims = {
            each.name: each for each in (*self._machine.program.module.temporal, ANY_BEHAVIOUR)
        }
        self._latest: tuple[TemporalInstance, list[QuotientProduct]] | None = None
        self._fair: FairnessTerms | None = None

    def find(
        self,
        instance: TemporalInstance,
        _: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
    ) -> LassoResult:
        """Return a violating lasso; one that stutters is preferred, and is a shortest such."""
        products, fair, blocking = self._products(instance), self._terms(fairness), set[str]()
        stems = [
            unroll_stem(each, end)
            for each in products
            if (end := _nearest_fair_end(each, fair, blocking)) is not None
        ]
        if not stems:
            return self._find_cycle(products, fair, blocking)
        stem = min(stems, key=len)
        return LassoResult(self._lasso(stem, len(stem) - 1), frozenset())

    def find_cycle(
        self,
        instance: TemporalInstance,
        _: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
    ) -> LassoResult:
        """Return a violating lasso that does not stutter."""
        return self._find_cycle(self._products(instance), self._terms(fairness), set())

    def _find_cycle(
        self, products: Sequence[QuotientProduct], fair: FairnessTerms, blocking: set[str]
    ) -> LassoResult:
        for each in products:
            if (scc := nearest_fair_scc(each, fair, blocking)) is not None:
                return LassoResult(self._lasso(*unroll_lasso(each, fair, scc)), frozenset())
        return LassoResult(None, frozenset(blocking))

    def _lasso(self, states: Sequence[InternedState], loop: int) -> StateLasso:
        return StateLasso(tuple(self.states.add(states)), loop)

    def fair_states(
        self,
        instance: TemporalInstance,
        _: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
        _size: int,
    ) -> list[int] | None:
        """Return an empty sample if there is a fair lasso: no constraint remains to be added."""
        fair = self._terms(fairness)
        has_lasso = any(
            _nearest_fair_end(each, fair, set()) is not None or nearest_fair_scc(each, fair, set())
            for each in self._products(instance)
        )
        return [] if has_lasso else None

    def bad_prefix(self, instance: TemporalInstance) -> list[int] | None:
        """Return a shortest bad prefix without its last step."""
        ends = ((each, each.bad_prefix_end()) for each in self._products(instance))
        stems = [unroll_stem(product, end) for product, end in ends if end is not None]
        return self.states.add(min(stems, key=len)) if stems else None

    def stem_dag(self, lasso: StateLasso) -> StemDag:
        """Return the lasso's own stem as the only one."""
        return StemDag(_Stem(lasso.states), range(lasso.loop + 2), lambda _: 1)

    def satisfiable_propositions(self, _: TemporalInstance, ground: GroundFormula) -> int:
        """Scan the positions for one proposition of each orbit, until it holds."""
        is_satisfiable: dict[Hashable, bool] = {}
        satisfiable = 0
        for bit, atom in enumerate(ground.conditions):
            alone = GroundFormula(Proposition(0), (atom,))
            if (key := orbit_key(alone, self._quotient)) not in is_satisfiable:
                graph = self._quotient.fixing(named_values(alone))
                is_satisfiable[key] = any(
                    self._interpret(alone, *each) for each in graph.positions()
                )
            satisfiable |= is_satisfiable[key] << bit
        return satisfiable

    def nonempty_constraints(
        self, constraints: Sequence[FairnessConstraint]
    ) -> list[FairnessConstraint]:
        """Return the constraints of which a permutation is enabled in some representative."""
        graph, encoder = self._quotient.fixing(()), self._quotient.encoder
        fair = self._terms(FairnessEvaluator(self._machine, self._machine.predicates))
        generators = [each for members in graph.classes for each in encoder.generators(members)]
        pending = set(map(fair.term, constraints))
        for node in graph.nodes():
            for term in fair.enabled(graph.states[node]):
                if term in pending:
                    pending.difference_update(orbit(term, generators))
            if not pending:
                break
        return [each for each in constraints if fair.term(each) not in pending]

    def is_representative_binding(self, arguments: Arguments) -> bool:
        """Return whether the binding is the least of its orbit; the others are symmetric."""
        return is_orbit_minimum(tuple(map(to_value, arguments)), self._quotient.liveness_group)

    def _terms(self, fairness: FairnessEvaluator) -> FairnessTerms:
        if self._fair is None or self._fair.evaluator is not fairness:
            self._fair = FairnessTerms(fairness, self._quotient.encoder, self._order_check)
        return self._fair

    def _products(self, instance: TemporalInstance) -> list[QuotientProduct]:
        """Return products of which one accepts a fair run exactly if the instance is violated."""
        if self._latest is None or self._latest[0] is not instance:
            self._latest = instance, self._build_products(instance)
        return self._latest[1]

    def _build_products(self, instance: TemporalInstance) -> list[QuotientProduct]:
        claim, quotient = self._claims[instance.name], self._quotient
        binding = self._machine.to_binding(claim.parameters, instance.arguments)
        ground = ground_claim(witness_claim(claim, instance.premise), binding)
        check = None
        if self._order_check and instance.premise is None and claim is not ANY_BEHAVIOUR:
            check = self._order_check.for_claim(claim.name, binding)
        arguments = tuple(value for _, value in binding)
        if quotient.elements(named_values(ground)) <= quotient.elements(arguments):
            label = instance.evaluate_propositions
            return [QuotientProduct(quotient.fixing(arguments), instance.formula, label, check)]
        # The formula ranges over a sort, and a permutation must preserve each proposition.
        return [
            QuotientProduct(
                quotient.fixing(named_values(each)),
                each.formula,
                partial(self._interpret, each),
                check,
            )
            for each in distinct_conjuncts(ground, quotient)
        ]

    def _interpret(self, ground: GroundFormula, before: InternedState, after: InternedState) -> int:
        """Return the mask of the propositions that hold after a step; equal states mean none."""
        module, values = self._machine.program.module, self._machine.instances.to_values
        step = None if before == after else values(before), values(after)
        try:
            return sum(
                atom_holds_at(module, e, *step) << n for n, e in enumerate(ground.conditions)
            )
        except EvaluationError:
            raise NeedsFullGraph from None


def _nearest_fair_end(
    product: QuotientProduct, fair: FairnessTerms, blocking: set[str]
) -> int | None:
    """Return the nearest node in which stuttering forever is fair and violates the claim."""
    for node in filter(product.accepts_stuttering, product.nodes()):
        first = next(iter(fair.enabled(product.state(node)).values()), None)
        if first is None:
            return node
        blocking.add(first.name)
    return None
