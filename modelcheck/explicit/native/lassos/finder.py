"""Looks for runs by compiled code, in the states that a search has stored: see `Finder`."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.lassos.automaton import Automaton
from modelcheck.explicit.lassos.heeded import heeded
from modelcheck.explicit.lassos.opposite import opposite
from modelcheck.explicit.native.lassos.fields import Web
from modelcheck.explicit.native.lassos.search import Call, CompiledSteps, Links, Nodes
from modelcheck.explicit.native.lassos.tables import tables_of
from modelcheck.explicit.native.symmetry.group import symmetry_group
from modelcheck.explicit.native.symmetry.permutations import is_first
from modelcheck.explicit.native.unsupported import Unsupported
from modelcheck.explicit.reference.looking import Answer
from modelcheck.explicit.reference.mirror import value_of
from modelcheck.passes.premises import ANY_BEHAVIOUR, witness_claim
from modelcheck.semantics.grounding import Ground, grounded
from modelcheck.source.diagnostic import InternalError

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from modelcheck.explicit.lassos.graph import Run
    from modelcheck.explicit.lassos.heeded import Heeded
    from modelcheck.explicit.lassos.way_in import WayIn
    from modelcheck.explicit.native.lassos.judges import Judges
    from modelcheck.explicit.native.lassos.search import Functions
    from modelcheck.explicit.native.searched import Found
    from modelcheck.explicit.reference.domains import Arguments
    from modelcheck.explicit.reference.fairness import Fairness, Steps
    from modelcheck.explicit.reference.formulas import Asked
    from modelcheck.ir.module import Module
    from modelcheck.ir.temporal import FairKind


_REFINED: Final = 16
"""How often parts of parts may be looked for, one in the other."""


_AT_ONCE: Final = 62
"""How many fair sets steps can be in, as far as the bits of a number tell."""


@dataclass(frozen=True)
class _Explored:
    """The nodes of what is asked."""

    name: str
    premise: int | None
    arguments: Arguments
    nodes: Nodes


class CompiledFinder:
    """Looks for runs in the states of a search that has stored every reachable one."""

    def __init__(
        self,
        module: Module,
        judges: Judges,
        functions: Functions,
        found: Found,
        starts: Sequence[int],
        call: Call,
    ) -> None:
        """Prepare to look by these functions, which ask what `judges` names.

        Raises: `Unforeseen` where a state is left to the class, here and below.
        """
        self._module, self._judges, self._functions = module, judges, functions
        self._starts, self._call = starts, call
        self._group = symmetry_group(module, of_runs=True)
        self._links = Links(found)
        # Without `@fair` methods, dropping the fault actions is enough to exclude faults.
        is_fault = [each.fault for each in module.actions] if module.fair else []
        self._links.write(functions, call, is_fault)
        self._now: _Explored | None = None

    def find(self, asked: Asked, sets: Sequence[Steps], fairness: Fairness) -> Answer:
        """Give a run that breaks what is asked, if there is one: see `Finder`."""
        nodes = self._nodes(asked)
        run = nodes.find(self._heed(sets, fairness), self._functions, self._call)
        self._links.check()
        blocking = self._links.web[Web.BLOCKING] if run is None else 0
        named = (name for n, name in enumerate(self._judges.names) if blocking >> n & 1)
        return Answer(run, frozenset(named))

    def fair_states(
        self, asked: Asked, sets: Sequence[Steps], fairness: Fairness, size: int
    ) -> list[int] | None:
        """Return a sample of a fair accepting SCC: see `Finder`."""
        nodes = self._nodes(asked)
        states = nodes.fair_states(self._heed(sets, fairness), size, self._functions, self._call)
        self._links.check()
        return states

    def _heed(self, sets: Sequence[Steps], fairness: Fairness) -> Heeded:
        names = self._bits(fairness.kinds)
        self._links.heed(self._entries(sets), names, excludes_faults=fairness.excludes_faults)
        kinds: tuple[FairKind, ...] = tuple(each.kind for each in sets)
        return heeded(kinds, CompiledSteps(self._links, self._functions))

    def bad_prefix(self, asked: Asked) -> list[int] | None:
        """Return a shortest bad prefix without its last step: see `Finder`."""
        return self._nodes(asked).bad_prefix(self._starts, self._functions, self._call)

    def way_in(self, run: Run) -> WayIn:
        """Give the shortest ways into a loop, or to an end."""
        if self._now is None:
            message = "a way into a loop is asked for, and no run was"
            raise InternalError(message)
        is_fault = [each.fault for each in self._module.actions]
        return self._now.nodes.way_in(run, is_fault, self._functions, self._call)

    def seen(self, asked: Asked, _: Ground) -> int:
        """Give a bit for each condition that is true at some moment."""
        self._nodes(asked)
        return self._links.seen(self._functions, self._call)

    def stepping(self, sets: Sequence[Steps]) -> list[Steps]:
        """Give the fair sets that some step is in."""
        found: list[Steps] = []
        for begin in range(0, len(sets), _AT_ONCE):
            some = sets[begin : begin + _AT_ONCE]
            self._links.heed(self._entries(some), 0)
            taken = self._links.stepping(len(some), self._functions, self._call)
            self._links.check()
            found += [each for number, each in enumerate(some) if taken >> number & 1]
        return found

    def is_needed(self, arguments: Arguments) -> bool:
        """Tell whether the binding is the first of its orbit: runs are the same for the others."""
        return is_first(tuple(map(value_of, arguments)), self._group)

    def _bits(self, names: Iterable[str]) -> int:
        """Give a bit for each of the names, by their places among those that are known."""
        return sum(1 << self._judges.names.index(each) for each in names)

    def _entries(self, sets: Sequence[Steps]) -> list[list[int]]:
        """Give the fair sets as they stand in the table."""
        if len(sets) > _AT_ONCE:
            message = f"{len(sets)} fair sets are asked for at once"
            raise Unsupported(message)
        return [self._judges.set_entry(each) for each in sets]

    def _nodes(self, asked: Asked) -> Nodes:
        """Give the nodes of what is asked; what is true at each moment is labelled then."""
        now, key = self._now, (asked.name, asked.premise, asked.arguments)
        if now is None or (now.name, now.premise, now.arguments) != key:
            now = self._now = self._explored(asked)
        return now.nodes

    def _explored(self, asked: Asked) -> _Explored:
        claims = {**self._judges.claims, ANY_BEHAVIOUR.name: ANY_BEHAVIOUR}
        claim = witness_claim(claims[asked.name], asked.premise)
        names = (each.name for each in claim.parameters)
        binding = tuple(zip(names, map(value_of, asked.arguments), strict=True))
        ground = grounded(claim, binding)
        tables = tables_of(Automaton(opposite(ground.formula)), len(ground.conditions))
        self._links.ask([self._judges.condition_entry(each) for each in ground.conditions])
        self._links.web[Web.LOOKS_BACK] = any(map(self._judges.looks_back, ground.conditions))
        self._links.label(self._functions, self._call)
        nodes = Nodes(self._links, tables, _REFINED)
        nodes.explore(self._starts, self._functions, self._call)
        return _Explored(asked.name, asked.premise, asked.arguments, nodes)
