"""Beam search among shortest traces for the fewest faults, then fewest context switches.

Of those that are equal in this it is the first in order: by the choices of `@init`, then step by
step, actions as in the source, arguments and choices as ever.  So it depends on the spec alone.
Where the shortest runs lead, a `PathOracle` knows; the runs themselves are steps of the class.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache, lru_cache, partial
from itertools import count
from typing import TYPE_CHECKING, Final, Protocol, TypeAlias, TypeVar

from modelcheck.explicit.hits import Hit
from modelcheck.explicit.model import Model, ModelState, StepError, Transition
from modelcheck.ir.claims import ClaimKind
from modelcheck.semantics.trace import Trace

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence

    from modelcheck.explicit.hits import HitLog
    from modelcheck.explicit.options import Options

BEAM_WIDTH: Final = 1024
"""How many ways are followed for a run, at the most: of a long one, fewer at a time."""

_REMEMBERED: Final = 4 * BEAM_WIDTH
"""Of how many states the steps are remembered."""

_W = TypeVar("_W")

Key: TypeAlias = tuple[ClaimKind, str]
"""What a run shows: a kind, and the name of a claim or cover."""


StepsOf: TypeAlias = "Callable[[ModelState], Sequence[Transition]]"
"""Gives the steps out of a state."""


def memoised_successors(model: Model) -> StepsOf:
    """Give the steps of a model, and remember them: ways to several targets share most states."""

    @lru_cache(_REMEMBERED)
    def steps_of(state: ModelState) -> Sequence[Transition]:
        return tuple(model.successors(state))

    return steps_of


class Target:
    """What a run is to show after so many steps, as the class tells it."""

    def __init__(
        self,
        model: Model,
        key: Key,
        depth: int,
        names: frozenset[str],
        *,
        is_over: bool,
    ) -> None:
        """Prepare to ask the claims in `names`.

        Where the run `is_over`, it is shown by its last state having no step.
        """
        self.key, self.depth, self.is_over = key, depth, is_over
        self._model, self._judge = model, model.claims(names)
        self.cuts = self._judge.cuts
        self._end = cache(self._of_end)

    def shown(self, before: ModelState | None, after: ModelState) -> Hit | None:
        """Give what the last step of a run shows, or the state that it leads to.

        Where the run is over, what was `before` says nothing.
        """
        return next((each for each in self._hits(before, after) if self._is_it(each)), None)

    def _is_it(self, hit: Hit) -> bool:
        return (hit.kind, hit.name) == self.key

    def _hits(self, before: ModelState | None, after: ModelState) -> Iterator[Hit]:
        judge = self._judge
        if isinstance(after, StepError):
            yield Hit("evaluation", ClaimKind.EVALUATION, (), after.message)
        elif self.is_over:
            yield from self._end(after)
        else:
            if before is not None:
                yield from judge.of_step(before, after)
            yield from judge.outside(after)[1]
            yield from judge.of_state(after)

    def _of_end(self, state: ModelState) -> Sequence[Hit]:
        """Give what a state shows by having no step."""
        return [] if list(self._model.successors(state)) else self._judge.of_stuck(state)


def targets(
    model: Model, findings: HitLog[_W], options: Options, is_over: Callable[[_W], bool]
) -> Iterator[Target]:
    """Give what runs are to show of which somebody looks at the best; `is_over` as in `Target`.

    Of those without a step the first is the best.
    What raises may be any claim that the search has asked: a cover, until it is reached.
    """
    found, every = findings.by_name, {each.name for each in model.signature.claims}
    for key in findings.looked_at(options):
        finding, asked = found[key], {key[1]}
        if finding.depth == 0:
            continue
        if key[0] is ClaimKind.EVALUATION:
            asked = every if options.properties is None else {*options.properties}
            asked -= {
                name
                for (kind, name), each in found.items()
                if kind is ClaimKind.COVER and each.depth < finding.depth
            }
        over = is_over(finding.where)
        yield Target(model, key, finding.depth, frozenset(asked), is_over=over)


@dataclass(frozen=True, slots=True)
class NextStep:
    """A step with which a shortest run goes on, as which of the steps from where it stands.

    After it the run stands `at` a place from which `left` faults are still to come, at the least.
    """

    place: int
    taken: Transition
    at: Hashable
    left: int


class PathOracle(Protocol):
    """Knows the shortest ways to a target."""

    def on(self, number: int, at: ModelState, /) -> Sequence[NextStep]:
        """Give the steps of this number with which a shortest run may go on from a place.

        Step 0 is that of `@init`, from `None`; those that come after many others may be missing.
        """
        ...


def steps_on(
    steps: Iterable[Transition], left: Callable[[ModelState], int | None]
) -> tuple[NextStep, ...]:
    """Give those of some steps after which a shortest run can go on, as `left` tells.

    A run stands at its state.
    """
    found: list[NextStep] = []
    known: dict[ModelState, int | None] = {}
    for place, taken in enumerate(list(steps)):
        after = taken[3]
        if isinstance(after, StepError):
            faults = left(after)
        elif after in known:
            faults = known[after]
        else:
            faults = known[after] = left(after)
        if faults is not None:
            found.append(
                NextStep(place, taken, None if isinstance(after, StepError) else after, faults)
            )
    return tuple(found)


@dataclass(frozen=True, slots=True, eq=False)
class _Way:
    """The last step of a run so far, and where the run stands among others of its length.

    `order` orders the runs by their steps.
    """

    taken: Transition
    before: _Way | None
    at: Hashable
    who: object
    changes: int
    order: int


_Candidate: TypeAlias = tuple[tuple[int, int], NextStep, "_Way | None", "object", int]
"""What orders runs, the last step, the run before it, and `who` and `changes`."""


def best_trace(model: Model, depth: int, nearing: PathOracle) -> tuple[Transition, ...] | None:
    """Give the best of the shortest runs, which have `depth` steps.

    It has the fewest faults.  Where more ways lead on at a time than are followed, those are that
    have the fewest changes so far, then the first in order.  `None` where the class does not
    take the same steps again.
    Requires: the model's run is the current one.
    Cost: so many states are asked for their steps as are followed, or one for each step.
    """
    most = max(1, BEAM_WIDTH // max(1, depth))
    ways: list[_Way | None] = [None]
    for number in range(depth + 1):
        found: list[_Candidate] = []
        steps: dict[Hashable, Sequence[NextStep]] = {}
        for way in ways:
            at, order = (None, 0) if way is None else (way.at, way.order)
            if at not in steps:
                steps[at] = _fewest(model, nearing.on(number, at))
            for each in steps[at]:
                who = model.actor(each.taken)
                is_other = way is not None and number > 1 and who != way.who
                changes = is_other + (0 if way is None else way.changes)
                found.append(((order, each.place), each, way, who, changes))
        ways = [*_best(found, most)]
    return _steps(ways[0]) if ways else None


def _fewest(model: Model, steps: Sequence[NextStep]) -> Sequence[NextStep]:
    """Give the steps with which the fewest faults are taken from here on."""
    faults = [each.left + model.is_fault(each.taken) for each in steps]
    return [each for each, here in zip(steps, faults, strict=True) if here == min(faults)]


def _best(candidates: Iterable[_Candidate], most: int) -> list[_Way]:
    """Give the best ways, one to each place for each who acted last."""
    orders = count()
    found: dict[tuple[Hashable, object], _Way] = {}
    for _, on, before, who, changes in sorted(candidates, key=lambda each: each[0]):
        key = on.at, who
        known = found.get(key)
        if known is None or changes < known.changes:
            found[key] = _Way(on.taken, before, on.at, who, changes, next(orders))
    return sorted(found.values(), key=lambda each: (each.changes, each.order))[:most]


def _steps(way: _Way | None) -> tuple[Transition, ...]:
    steps: list[Transition] = []
    while way is not None:
        steps.append(way.taken)
        way = way.before
    return tuple(reversed(steps))


def best_shown(model: Model, target: Target, nearing: PathOracle) -> tuple[Trace, Hit] | None:
    """Give the best of the shortest runs to a target, and what it shows; `None` as `best_trace`."""
    run = best_trace(model, target.depth, nearing)
    if run is None:
        return None
    before, after = run[-2][3], run[-1][3]
    hit = None if isinstance(before, StepError) else target.shown(before, after)
    return None if hit is None else (Trace(tuple(map(model.to_step, run))), hit)


class ReferencePathOracle:
    """Knows the shortest ways by taking each step again: see `PathOracle`."""

    def __init__(
        self,
        model: Model,
        steps_of: StepsOf,
        target: Target,
        levels: Sequence[Sequence[ModelState]],
    ) -> None:
        """Look back from a target; `levels` has the states by their distance from a start."""
        self._model, self._target = model, target
        self._ways: list[dict[ModelState, tuple[NextStep, ...]]] = [
            {} for _ in range(target.depth + 1)
        ]
        for number in reversed(range(1, target.depth + 1)):
            for state in levels[number - 1]:
                ways = steps_on(steps_of(state), partial(self._left, number, state))
                if ways:
                    self._ways[number][state] = ways

    def _left(self, number: int, before: ModelState | None, after: ModelState) -> int | None:
        """Give the fewest faults still to come after the step of this number."""
        if number == self._target.depth:
            return None if self._target.shown(before, after) is None else 0
        if isinstance(after, StepError) or (
            before is not None and self._target.cuts(before, after)
        ):
            return None
        ways = self._ways[number + 1].get(after, ())
        is_fault = self._model.is_fault
        return min((each.left + is_fault(each.taken) for each in ways), default=None)

    def on(self, number: int, at: ModelState) -> Sequence[NextStep]:
        """Give the steps that go on: see `PathOracle`."""
        if number == 0:
            return steps_on(self._model.initial_transitions(), partial(self._left, 0, None))
        return self._ways[number].get(at, ())
