"""Native `LassoFinder` over the state store of a completed search."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.abi.fallback_exceptions import Unsupported
from modelcheck.explicit.cpython.value_conversion import to_value
from modelcheck.explicit.liveness.automata.buchi import BuchiAutomaton
from modelcheck.explicit.liveness.automata.fairness import fairness_masks
from modelcheck.explicit.liveness.automata.nnf import negate
from modelcheck.explicit.liveness.lasso_finder import LassoResult
from modelcheck.explicit.liveness.native.buchi_tables import tabulate_automaton
from modelcheck.explicit.liveness.native.emptiness import (
    CsrStateGraph,
    InterruptibleCall,
    NativeFairnessLabels,
    NativeProduct,
)
from modelcheck.explicit.liveness.native.kernel_struct import LivenessField
from modelcheck.explicit.symmetry.group import symmetry_group
from modelcheck.explicit.symmetry.permutations import is_orbit_minimum
from modelcheck.passes.premises import ANY_BEHAVIOUR, witness_claim
from modelcheck.semantics.ltl.grounding import GroundFormula, ground_claim
from modelcheck.source.diagnostic import InternalError

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from modelcheck.explicit.cpython.fairness import FairnessConstraint, FairnessEvaluator
    from modelcheck.explicit.cpython.parameter_domains import Arguments
    from modelcheck.explicit.cpython.temporal_claims import TemporalInstance
    from modelcheck.explicit.liveness.automata.fairness import FairnessMasks
    from modelcheck.explicit.liveness.automata.graph import StateLasso
    from modelcheck.explicit.liveness.automata.lasso_stems import StemDag
    from modelcheck.explicit.liveness.native.emptiness import LivenessKernel
    from modelcheck.explicit.liveness.native.predicates import CompiledPredicates
    from modelcheck.explicit.search.interface import SearchResult
    from modelcheck.ir.module import Module
    from modelcheck.ir.temporal import FairKind


_MAX_SCC_DEPTH: Final = 16
"""The most nested SCC decompositions."""


_MAX_FAIRNESS_SETS: Final = 62
"""The most active fairness constraints: each needs a bit of one word."""


@dataclass(frozen=True)
class _CachedProduct:
    """The product of the most recent claim instance."""

    name: str
    premise: int | None
    arguments: Arguments
    product: NativeProduct


class NativeLassoFinder:
    """Finds lassos with the native kernel, in a store without symmetry reduction."""

    def __init__(
        self,
        module: Module,
        predicates: CompiledPredicates,
        kernel: LivenessKernel,
        result: SearchResult,
        starts: Sequence[int],
        call: InterruptibleCall,
    ) -> None:
        """Build the edges of the state graph.

        Raises: `NeedsReferenceEngine` if compiled code bails out, as does every other method.
        """
        self._module, self._predicates, self._kernel = module, predicates, kernel
        self._starts, self._call = starts, call
        self._group = symmetry_group(module, for_liveness=True)
        self._graph = CsrStateGraph(result)
        # Without `@fair` methods, dropping the fault actions is enough to exclude faults.
        is_fault = [each.fault for each in module.actions] if module.fair else []
        self._graph.build_edges(kernel, call, is_fault)
        self._cached: _CachedProduct | None = None

    def find(
        self,
        instance: TemporalInstance,
        constraints: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
    ) -> LassoResult:
        """Return a violating lasso, if there is one: see `LassoFinder`."""
        product = self._product_for(instance)
        lasso = product.find_fair_lasso(
            self._activate_fairness(constraints, fairness), self._kernel, self._call
        )
        self._graph.raise_if_bailed_out()
        blocking = self._graph.context[LivenessField.BLOCKING] if lasso is None else 0
        named = (name for n, name in enumerate(self._predicates.names) if blocking >> n & 1)
        return LassoResult(lasso, frozenset(named))

    def find_cycle(
        self,
        instance: TemporalInstance,
        constraints: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
    ) -> LassoResult:
        """Return a violating lasso that does not stutter: see `LassoFinder`."""
        lasso = self._product_for(instance).find_fair_cycle(
            self._activate_fairness(constraints, fairness), self._kernel, self._call
        )
        self._graph.raise_if_bailed_out()
        return LassoResult(lasso, frozenset())

    def fair_states(
        self,
        instance: TemporalInstance,
        constraints: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
        size: int,
    ) -> list[int] | None:
        """Return a sample of a fair accepting SCC: see `LassoFinder`."""
        product = self._product_for(instance)
        states = product.fair_states(
            self._activate_fairness(constraints, fairness), size, self._kernel, self._call
        )
        self._graph.raise_if_bailed_out()
        return states

    def _activate_fairness(
        self, constraints: Sequence[FairnessConstraint], fairness: FairnessEvaluator
    ) -> FairnessMasks:
        names = self._names_mask(fairness.kinds)
        self._graph.set_fairness(
            self._table_entries(constraints), names, excludes_faults=fairness.excludes_faults
        )
        kinds: tuple[FairKind, ...] = tuple(each.kind for each in constraints)
        return fairness_masks(kinds, NativeFairnessLabels(self._graph, self._kernel))

    def bad_prefix(self, instance: TemporalInstance) -> list[int] | None:
        """Return a shortest bad prefix without its last step: see `LassoFinder`."""
        return self._product_for(instance).bad_prefix(self._starts, self._kernel, self._call)

    def stem_dag(self, lasso: StateLasso) -> StemDag:
        """Return the DAG of the shortest stems of the most recently found lasso."""
        if self._cached is None:
            message = "stems were requested before any lasso search"
            raise InternalError(message)
        is_fault = [each.fault for each in self._module.actions]
        return self._cached.product.stem_dag(lasso, is_fault, self._kernel, self._call)

    def satisfiable_propositions(self, instance: TemporalInstance, _: GroundFormula) -> int:
        """Return the mask of the propositions that hold at some position."""
        self._product_for(instance)
        return self._graph.satisfiable_propositions(self._kernel, self._call)

    def nonempty_constraints(
        self, constraints: Sequence[FairnessConstraint]
    ) -> list[FairnessConstraint]:
        """Return those of the constraints that some step takes."""
        nonempty: list[FairnessConstraint] = []
        for begin in range(0, len(constraints), _MAX_FAIRNESS_SETS):
            batch = constraints[begin : begin + _MAX_FAIRNESS_SETS]
            self._graph.set_fairness(self._table_entries(batch), 0)
            taken = self._graph.nonempty_constraints(len(batch), self._kernel, self._call)
            self._graph.raise_if_bailed_out()
            nonempty += [each for bit, each in enumerate(batch) if taken >> bit & 1]
        return nonempty

    def is_representative_binding(self, arguments: Arguments) -> bool:
        """Return whether the binding is the least of its orbit; the others are symmetric."""
        return is_orbit_minimum(tuple(map(to_value, arguments)), self._group)

    def _names_mask(self, names: Iterable[str]) -> int:
        """Return the mask of these fair actions and methods."""
        return sum(1 << self._predicates.names.index(each) for each in names)

    def _table_entries(self, constraints: Sequence[FairnessConstraint]) -> list[list[int]]:
        """Encode the constraints as entries of a claim table."""
        if len(constraints) > _MAX_FAIRNESS_SETS:
            message = f"{len(constraints)} fairness constraints are active at once"
            raise Unsupported(message)
        return [self._predicates.fairness_entry(each) for each in constraints]

    def _product_for(self, instance: TemporalInstance) -> NativeProduct:
        """Return the product for a claim instance, building and labelling it if it is new."""
        cached, key = self._cached, (instance.name, instance.premise, instance.arguments)
        if cached is None or (cached.name, cached.premise, cached.arguments) != key:
            cached = self._cached = self._build_product(instance)
        return cached.product

    def _build_product(self, instance: TemporalInstance) -> _CachedProduct:
        claims = {**self._predicates.claims, ANY_BEHAVIOUR.name: ANY_BEHAVIOUR}
        claim = witness_claim(claims[instance.name], instance.premise)
        names = (each.name for each in claim.parameters)
        binding = tuple(zip(names, map(to_value, instance.arguments), strict=True))
        ground = ground_claim(claim, binding)
        tables = tabulate_automaton(BuchiAutomaton(negate(ground.formula)), len(ground.conditions))
        self._graph.set_propositions(
            [self._predicates.proposition_entry(each) for each in ground.conditions]
        )
        self._graph.context[LivenessField.IS_STEP_DEPENDENT] = any(
            map(self._predicates.is_step_dependent, ground.conditions)
        )
        self._graph.label_positions(self._kernel, self._call)
        product = NativeProduct(self._graph, tables, _MAX_SCC_DEPTH)
        product.explore(self._starts, self._kernel, self._call)
        return _CachedProduct(instance.name, instance.premise, instance.arguments, product)
