"""The jobs of a hunt: a portfolio of randomised searches with doubling budgets.

No single strategy finds every deep bug, so the jobs take the strategies in turn.  A job depends
only on the hunt's seed and on its own number, and shares nothing with the others.  The lowest job
that finds a violation wins, so the result depends neither on the workers nor on the clock.

Algorithm: swarm testing, priority-based scheduling, partial order sampling, swarm verification and
Go-Explore.

Source: Groce et al., ISSTA 2012; Burckhardt et al., ASPLOS 2010; Yuan, Yang and Gu, CAV 2018;
Holzmann, Joshi and Groce, IEEE TSE, 2011; Ecoffet et al., Nature, 2021.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from enum import IntEnum, auto
from random import Random
from typing import Final, Protocol

from modelcheck.engines.claim_hits import Hit
from modelcheck.engines.model import Model, ModelState, StepError, Transition, target_states
from modelcheck.ir.claims import ClaimKind
from modelcheck.semantics.trace import Trace
from modelcheck.source.frozen import frozen

FAILED_STEP: Final = Hit("evaluation", ClaimKind.EVALUATION)
"""The hit of a state from which some step raises."""

WEIGHT_EXPONENTS: Final = 5
"""A random weight is a power of four below `4 ** WEIGHT_EXPONENTS`."""
DEMOTION_ODDS: Final = 10
"""After one step in this many, the action of that step gets the lowest priority."""

MAX_INTERPRETED_INITIAL_STATES: Final = 10_000
"""Of the initial states that the Python engine enumerates, a hunt takes this many."""

_USUAL_DEPTH: Final = 100
_MAX_DEPTH_DOUBLINGS: Final = 6


class Strategy(IntEnum):
    """How a job chooses its steps.  All of them skip a successor that equals its state.

    The kernel relies on the order: walks, then searches with a Bloom filter, then archives.
    """

    UNIFORM = 0
    """Walks that take any successor."""
    WEIGHTS = auto()
    """Each walk draws a weight for each action (Groce et al., "Swarm testing", ISSTA 2012)."""
    PRIORITIES = auto()
    """Each walk draws a priority for each action, and takes the highest that is enabled
    (Burckhardt et al., "A randomized scheduler with probabilistic guarantees of finding bugs",
    ASPLOS 2010)."""
    DELAYS = auto()
    """Each step, such as the delivery of one message, draws a delay and keeps it until it is taken.
    The shortest delay wins, so an unlucky message stays late for many steps (Yuan, Yang and Gu,
    "Partial order aware concurrency sampling", CAV 2018).  Each walk scales the delays of an action
    by a random weight."""
    DEPTH_FIRST = auto()
    """Depth-first search in random order, with a Bloom filter of visited states (Holzmann, Joshi
    and Groce, "Swarm verification techniques", IEEE TSE, 2011)."""
    BEAM = auto()
    """Each level keeps a random sample of its unseen successors."""
    NOVELTY = auto()
    """Short walks from the shallowest state in which a field has had a rarely seen value."""
    SIZES = auto()
    """Short walks with delays, from the shallowest state of a rarely seen *cell* (Ecoffet et al.,
    "First return, then explore", Nature, 2021).  A cell is given by the sizes of a few random
    fields, in set bits, and sometimes by the enabled actions.  Unlike values, sizes are few, and
    they tend to grow as logs fill and votes arrive: a rare one usually means progress."""


WALKS: Final = (Strategy.UNIFORM, Strategy.WEIGHTS, Strategy.PRIORITIES, Strategy.DELAYS)
"""The strategies that keep nothing but the current path."""

_SHARES: Final = {Strategy.DELAYS: 4, Strategy.SIZES: 8}
"""The relative budgets of the strategies that find most bugs soonest.  Any other has 1."""


@frozen(slots=True)
class Job:
    """One search, which ends after about `budget` successors.  `seed` has 64 bits."""

    strategy: Strategy
    seed: int
    budget: int
    max_depth: int


@frozen(slots=True)
class Schedule:
    """An endless sequence of jobs.  A round has one for each strategy, and doubles the budget.

    The budgets given are those of the strategy with the largest share.
    """

    seed: int
    strategies: Sequence[Strategy]
    first_budget: int
    max_budget: int
    """This bounds the memory of a job, and how long a violation waits for the lower jobs."""
    max_depth: int | None = None
    """If given, every job has this depth."""

    def job(self, number: int) -> Job:
        """Return the job with this number."""
        round_, index = divmod(number, len(self.strategies))
        strategy = self.strategies[index]
        random = Random(f"{self.seed} {number}")  # noqa: S311  # to be repeatable, not secret
        budget = min(self.max_budget, self.first_budget << min(round_, 64))
        largest_share = max(_SHARES.get(other, 1) for other in self.strategies)
        budget = budget * _SHARES.get(strategy, 1) // largest_share
        # Most bugs are within the usual depth, so only every other round goes beyond it.
        doublings = min(round_, _MAX_DEPTH_DOUBLINGS) if round_ % 2 else 0
        depth = _USUAL_DEPTH << random.randint(min(1, doublings), doublings)
        max_depth = depth if self.max_depth is None else self.max_depth
        return Job(strategy, random.getrandbits(64), budget, max_depth)


@frozen(slots=True)
class Finding:
    """A trace that ends in a violation, or in a cover."""

    hit: Hit
    trace: Trace


@dataclass(slots=True)
class Tally:
    """What one or more jobs have exercised, and their first finding for each claim and cover."""

    successors: int = 0
    depth: int = 0
    actions: Counter[int] = field(default_factory=Counter[int])
    covers: Counter[str] = field(default_factory=Counter[str])
    findings: dict[str, Finding] = field(default_factory=dict[str, Finding])
    has_goal: bool = False
    """Whether the job has ended early, at a claim or cover that the hunt is for."""

    @property
    def steps(self) -> int:
        """The successors that were moved to, and whose claims were evaluated."""
        return self.actions.total()

    def add(self, other: Tally) -> None:
        """Add the tally of a later job."""
        self.successors += other.successors
        self.depth = max(self.depth, other.depth)
        self.actions += other.actions
        self.covers += other.covers
        self.findings |= other.findings | self.findings


class Path(ABC):
    """The path by which a job has come to a state of `model`.  Its views are built on demand."""

    model: Model

    @abstractmethod
    def transitions(self) -> Sequence[Transition]:
        """Return its transitions, from the initial one."""

    def states(self) -> Sequence[ModelState]:
        """Return the targets of its transitions."""
        return target_states(self.transitions())

    def trace(self, hit: Hit) -> Trace:
        """Return the trace to a hit at its end.  For `FAILED_STEP`, that has one more step."""
        path = [*self.transitions()]
        if hit == FAILED_STEP and not isinstance(path[-1].target, StepError):
            steps = self.model.successors(path[-1].target)
            path.append(next(step for step in steps if isinstance(step.target, StepError)))
        return Trace(tuple(map(self.model.to_step, path)))


class KnownPath(Path):
    """A path that has its transitions at hand."""

    def __init__(self, model: Model, steps: list[Transition]) -> None:
        self.model, self.steps = model, steps

    def transitions(self) -> Sequence[Transition]:
        return self.steps


@frozen(slots=True)
class Targets:
    """What the jobs look for, by name.

    A job ends at the first of its `goals`.  It keeps a trace to each cover in `witnesses` too.
    """

    goals: frozenset[str]
    witnesses: frozenset[str] = frozenset()

    @property
    def names(self) -> frozenset[str]:
        return self.goals | self.witnesses

    def without(self, found: Iterable[str]) -> Targets:
        """Return the targets that are not among `found`."""
        return Targets(self.goals.difference(found), self.witnesses.difference(found))

    def record(self, hits: Sequence[Hit], path: Path, tally: Tally) -> None:
        """Count the covers among the `hits` at the end of `path`, and keep the new findings."""
        for hit in hits:
            if hit.kind is ClaimKind.COVER:
                tally.covers[hit.name] += 1
            if hit.name not in tally.findings and hit.name in self.names:
                tally.findings[hit.name] = Finding(hit, path.trace(hit))
                tally.has_goal |= hit.name in self.goals


class StutteringCheck(Protocol):
    """Decides temporal claims on a behaviour that follows a path, and then stutters forever."""

    @property
    def is_fair(self) -> Sequence[bool]:
        """For each action, whether a step of it is sure to make stuttering unfair."""
        ...

    def hits(self, states: Sequence[ModelState], /) -> list[Hit]:
        """Return the claims that this behaviour violates, if it is fair."""
        ...
