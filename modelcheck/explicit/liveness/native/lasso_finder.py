"""Native `LassoFinder` over the state store of a completed search."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.cpython.value_conversion import to_value
from modelcheck.explicit.liveness.automata.buchi import BuchiAutomaton
from modelcheck.explicit.liveness.automata.fairness import fairness_masks
from modelcheck.explicit.liveness.automata.nnf import negate
from modelcheck.explicit.liveness.lasso_finder import LassoResult
from modelcheck.explicit.liveness.native.buchi_tables import tabulate
from modelcheck.explicit.liveness.native.context import LivenessField
from modelcheck.explicit.liveness.native.emptiness import (
    Call,
    NativeFairnessLabels,
    NativeProduct,
    StateGraph,
)
from modelcheck.explicit.symmetry.group import symmetry_group
from modelcheck.explicit.symmetry.permutations import is_orbit_minimum
from modelcheck.passes.premises import ANY_BEHAVIOUR, witness_claim
from modelcheck.semantics.ltl.grounding import GroundFormula
from modelcheck.semantics.ltl.grounding import ground as grounded
from modelcheck.source.diagnostic import InternalError

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from modelcheck.explicit.cpython.domains import Arguments
    from modelcheck.explicit.cpython.fairness import FairnessConstraint, FairnessEvaluator
    from modelcheck.explicit.cpython.temporal_claims import TemporalInstance
    from modelcheck.explicit.liveness.automata.fairness import FairnessMasks
    from modelcheck.explicit.liveness.automata.graph import StateLasso
    from modelcheck.explicit.liveness.automata.stems import StemDag
    from modelcheck.explicit.liveness.native.emptiness import Functions
    from modelcheck.explicit.liveness.native.predicates import CompiledPredicates
    from modelcheck.explicit.search.interface import SearchResult
    from modelcheck.ir.module import Module
    from modelcheck.ir.temporal import FairKind


_MAX_SCC_DEPTH: Final = 16
"""How often parts of parts may be looked for, one in the other."""


_MAX_FAIRNESS_SETS: Final = 62
"""How many fair sets steps can be in, as far as the bits of a number tell."""


@dataclass(frozen=True)
class _CachedProduct:
    """The nodes of what is asked."""

    name: str
    premise: int | None
    arguments: Arguments
    nodes: NativeProduct


class NativeLassoFinder:
    """Looks for runs in the states of a search that has stored every reachable one."""

    def __init__(
        self,
        module: Module,
        judges: CompiledPredicates,
        functions: Functions,
        found: SearchResult,
        starts: Sequence[int],
        call: Call,
    ) -> None:
        """Prepare to look by these functions, which ask what `judges` names.

        Raises: `Unforeseen` where a state is left to the class, here and below.
        """
        self._module, self._judges, self._functions = module, judges, functions
        self._starts, self._call = starts, call
        self._group = symmetry_group(module, of_runs=True)
        self._links = StateGraph(found)
        # Without `@fair` methods, dropping the fault actions is enough to exclude faults.
        is_fault = [each.fault for each in module.actions] if module.fair else []
        self._links.write(functions, call, is_fault)
        self._now: _CachedProduct | None = None

    def find(
        self,
        asked: TemporalInstance,
        sets: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
    ) -> LassoResult:
        """Give a run that breaks what is asked, if there is one: see `Finder`."""
        nodes = self._nodes(asked)
        run = nodes.find(self._heed(sets, fairness), self._functions, self._call)
        self._links.check()
        blocking = self._links.web[LivenessField.BLOCKING] if run is None else 0
        named = (name for n, name in enumerate(self._judges.names) if blocking >> n & 1)
        return LassoResult(run, frozenset(named))

    def fair_states(
        self,
        asked: TemporalInstance,
        sets: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
        size: int,
    ) -> list[int] | None:
        """Return a sample of a fair accepting SCC: see `Finder`."""
        nodes = self._nodes(asked)
        states = nodes.fair_states(self._heed(sets, fairness), size, self._functions, self._call)
        self._links.check()
        return states

    def _heed(
        self, sets: Sequence[FairnessConstraint], fairness: FairnessEvaluator
    ) -> FairnessMasks:
        names = self._bits(fairness.kinds)
        self._links.heed(self._entries(sets), names, excludes_faults=fairness.excludes_faults)
        kinds: tuple[FairKind, ...] = tuple(each.kind for each in sets)
        return fairness_masks(kinds, NativeFairnessLabels(self._links, self._functions))

    def bad_prefix(self, asked: TemporalInstance) -> list[int] | None:
        """Return a shortest bad prefix without its last step: see `Finder`."""
        return self._nodes(asked).bad_prefix(self._starts, self._functions, self._call)

    def way_in(self, run: StateLasso) -> StemDag:
        """Give the shortest ways into a loop, or to an end."""
        if self._now is None:
            message = "a way into a loop is asked for, and no run was"
            raise InternalError(message)
        is_fault = [each.fault for each in self._module.actions]
        return self._now.nodes.way_in(run, is_fault, self._functions, self._call)

    def seen(self, asked: TemporalInstance, _: GroundFormula) -> int:
        """Give a bit for each condition that is true at some moment."""
        self._nodes(asked)
        return self._links.seen(self._functions, self._call)

    def stepping(self, sets: Sequence[FairnessConstraint]) -> list[FairnessConstraint]:
        """Give the fair sets that some step is in."""
        found: list[FairnessConstraint] = []
        for begin in range(0, len(sets), _MAX_FAIRNESS_SETS):
            some = sets[begin : begin + _MAX_FAIRNESS_SETS]
            self._links.heed(self._entries(some), 0)
            taken = self._links.stepping(len(some), self._functions, self._call)
            self._links.check()
            found += [each for number, each in enumerate(some) if taken >> number & 1]
        return found

    def is_needed(self, arguments: Arguments) -> bool:
        """Tell whether the binding is the first of its orbit: runs are the same for the others."""
        return is_orbit_minimum(tuple(map(to_value, arguments)), self._group)

    def _bits(self, names: Iterable[str]) -> int:
        """Give a bit for each of the names, by their places among those that are known."""
        return sum(1 << self._judges.names.index(each) for each in names)

    def _entries(self, sets: Sequence[FairnessConstraint]) -> list[list[int]]:
        """Give the fair sets as they stand in the table."""
        if len(sets) > _MAX_FAIRNESS_SETS:
            message = f"{len(sets)} fair sets are asked for at once"
            raise Unsupported(message)
        return [self._judges.set_entry(each) for each in sets]

    def _nodes(self, asked: TemporalInstance) -> NativeProduct:
        """Give the nodes of what is asked; what is true at each moment is labelled then."""
        now, key = self._now, (asked.name, asked.premise, asked.arguments)
        if now is None or (now.name, now.premise, now.arguments) != key:
            now = self._now = self._explored(asked)
        return now.nodes

    def _explored(self, asked: TemporalInstance) -> _CachedProduct:
        claims = {**self._judges.claims, ANY_BEHAVIOUR.name: ANY_BEHAVIOUR}
        claim = witness_claim(claims[asked.name], asked.premise)
        names = (each.name for each in claim.parameters)
        binding = tuple(zip(names, map(to_value, asked.arguments), strict=True))
        ground = grounded(claim, binding)
        tables = tabulate(BuchiAutomaton(negate(ground.formula)), len(ground.conditions))
        self._links.ask([self._judges.condition_entry(each) for each in ground.conditions])
        self._links.web[LivenessField.LOOKS_BACK] = any(
            map(self._judges.looks_back, ground.conditions)
        )
        self._links.label(self._functions, self._call)
        nodes = NativeProduct(self._links, tables, _MAX_SCC_DEPTH)
        nodes.explore(self._starts, self._functions, self._call)
        return _CachedProduct(asked.name, asked.premise, asked.arguments, nodes)
