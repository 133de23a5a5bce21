"""One search for clauses: sample the spec, run Houdini, and print the lemmas."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Final, NamedTuple

from modelcheck.limits import Deadline
from modelcheck.proofs.find.clause_search import obstacles
from modelcheck.proofs.find.clause_search.circuit import TooLargeError
from modelcheck.proofs.find.clause_search.cubes import Cube
from modelcheck.proofs.find.clause_search.derived_predicates import derive_predicates
from modelcheck.proofs.find.clause_search.grounding import Sizes, Universe
from modelcheck.proofs.find.clause_search.houdini import Houdini
from modelcheck.proofs.find.clause_search.instances import Instance
from modelcheck.proofs.find.clause_search.literals import LiteralTable
from modelcheck.proofs.find.clause_search.obstacles import UnsuitedSpecError
from modelcheck.proofs.find.clause_search.printing import print_cube
from modelcheck.proofs.find.clause_search.problem import Problem
from modelcheck.proofs.find.clause_search.samples import Samples
from modelcheck.proofs.find.clause_search.separation import Order
from modelcheck.proofs.find.clause_search.sizes import MAX_SIZE, Scope, plan_sizes
from modelcheck.proofs.find.clause_search.walks import Walker
from modelcheck.results.proof import InferredLemma

_LANES: Final = 2048
_TINY_SIZE: Final = 2
"""A spec with no larger sort gets a quarter of the lanes."""
_STEPS_PER_ELEMENT: Final = 30
_MAX_STEPS: Final = 120


class Proposal(NamedTuple):
    """The `claims` that are inductive with `lemmas` at the sizes that were solved."""

    claims: Sequence[str]
    lemmas: Sequence[InferredLemma]
    cubes: Mapping[str, Cube]
    """By the name of the lemma."""


class ClauseSearch:
    """The circuits of one spec, in one vocabulary."""

    def __init__(
        self, problem: Problem, scope: Scope, deadline: Deadline, report: Callable[[str], None]
    ) -> None:
        """Ground the spec at each size where it is small enough.

        Raises: `UnsuitedSpecError` if there is no such size; `CancelledError`.
        """
        self._problem, self._deadline, self._report = problem, deadline, report
        self._plan = plan = plan_sizes(problem, scope, deadline.check_cancelled)
        if not plan.solved:
            raise UnsuitedSpecError(obstacles.NO_SMALL_SIZE)
        # A variable beyond the size of a fixed sort would only be a second name for an element.
        self._variable_counts = {
            kind: min(count, scope.declared[kind.sort]) if kind.sort in scope.fixed else count
            for kind, count in problem.vocabulary.variables.items()
        }
        singletons = {
            kind for kind, count in self._variable_counts.items() if kind.sort and count == 1
        }
        self._predicates = derive_predicates(problem.vocabulary.facts, plan.thresholds, singletons)
        if (first := self._ground(plan.solved[0])) is None:  # The others would not be typical.
            raise UnsuitedSpecError(obstacles.too_large(problem, plan.solved[0]))
        others = map(self._ground, (*plan.solved[1:], *plan.sampled))
        self._instances = [first, *filter(None, others)]

    def _ground(self, universe: Universe) -> Instance | None:
        """Return the circuit at one size, unless it is too large."""
        instance = Instance(self._problem, universe, self._deadline.check_cancelled)
        self._report(f"grounding the spec with {instance}")
        with suppress(TooLargeError):
            instance.build(self._predicates)
            return instance
        return None

    @property
    def has_ordered_integers(self) -> bool:
        """Whether the relative vocabulary differs from the other."""
        slots = self._problem.vocabulary.slots
        kinds = (x for slot in slots for x in (slot.kind, *(y.root_kind for y in slot.parameters)))
        return any(kind and kind.root().is_integer and kind.is_ordered for kind in kinds)

    def start(
        self,
        claims: Sequence[str],
        settled: Collection[str],
        seed: int,
        order: Order = Order.CHEAPEST_FIRST,
    ) -> Houdini:
        """Sample the spec, and return a new search.  Raises: `UnsuitedSpecError`."""
        samples = [self._sample(instance, seed) for instance in self._instances]
        if not samples[0].valid:
            raise UnsuitedSpecError(obstacles.no_start(self._instances[0]))
        variables = self._variable_counts.items()
        try:
            table = LiteralTable(variables, self._predicates, self._plan.thresholds, samples[0])
        except TooLargeError:
            raise UnsuitedSpecError(
                obstacles.too_large(self._problem, self._plan.solved[0])
            ) from None
        solved = [x for x in self._instances if x.universe in self._plan.solved]
        claims = [claim for claim in claims if claim in self._problem.failures]
        return Houdini(table, samples, solved, claims, settled, seed, self._deadline, order)

    def _sample(self, instance: Instance, seed: int) -> Samples:
        self._report(f"sampling states with {instance}")
        size = max(map(instance.universe.sizes.__getitem__, self._problem.reader.sorts), default=3)
        samples = Samples(instance, _LANES if size > _TINY_SIZE else _LANES // 4)
        length = min(_MAX_STEPS, _STEPS_PER_ELEMENT * (size + 1))
        is_costly = size >= MAX_SIZE or instance.universe in self._plan.sampled[:1]
        walker = Walker(samples, seed, self._deadline.check_cancelled)
        walker.walk_from_start(length // 2 if is_costly else length)
        return samples

    def run(self, houdini: Houdini) -> None:
        """Run the search to its end.  Raises: `CancelledError`, which leaves its proofs valid."""

        def report(instance: Instance, lemma_count: int) -> None:
            self._report(f"inferring lemmas with {instance}: {lemma_count} so far")

        with suppress(TooLargeError):
            houdini.run(report)
            houdini.prune(houdini.inductive_claims())

    def enlarge(self, houdini: Houdini, failures: Iterable[Sizes]) -> None:
        """Have the search solve one more size: that of one of a trial's `failures`, or a wide one.

        Raises: `CancelledError`.
        """
        first = houdini.solved[0].universe.sizes
        failing = (
            Universe({name: own.get(name, first[name]) for name in first}) for own in failures
        )
        solved = [instance.universe.sizes for instance in houdini.solved]
        for universe in (*failing, *self._plan.sampled[:1]):
            is_small = all(abs(size) <= MAX_SIZE for size in universe.sizes.values())
            if is_small and universe.sizes not in solved and (instance := self._ground(universe)):
                houdini.solve_too(self._sample(instance, len(solved)))
                return

    def proposal(self, houdini: Houdini, reserved: Collection[str]) -> Proposal:
        """Return what the search has found so far.  No lemma gets a `reserved` name."""
        claims, taken = houdini.inductive_claims(), {*reserved}
        lemmas: dict[Cube, InferredLemma] = {}
        for claim in claims:
            for cube in houdini.lemmas([claim]):
                if cube not in lemmas:
                    lemmas[cube] = print_cube(cube, claim, self._problem, taken)
                    taken.add(lemmas[cube].name)
        cubes = {lemma.name: cube for cube, lemma in lemmas.items()}
        return Proposal(claims, [*lemmas.values()], cubes)
