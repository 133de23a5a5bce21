"""The benchmark systems, their sizes, and their expected state counts."""

from __future__ import annotations

import re
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

BENCHMARKS_DIR: Final = Path(__file__).resolve().parents[1]
"""The `benchmarks` folder."""


@dataclass(frozen=True)
class Counts:
    """Distinct and generated states; generated states are initial states plus all transitions.

    `generated` is `None` if it is not known.
    """

    distinct: int
    generated: int | None


@dataclass(frozen=True)
class System:
    """A benchmark system, with its model for each checker.

    `parameters` names its sizes in our spec and `constants` in the peers' models, in the same
    order; `default_sizes` has the values in those files. A peer without a model is not run: SPIN
    and Rumur have none for the liveness benchmarks.
    """

    title: str
    spec: Path
    tla: Path
    promela: Path | None
    murphi: Path | None
    parameters: tuple[str, ...]
    constants: tuple[str, ...]
    default_sizes: tuple[int, ...]
    claims: tuple[str, ...] = ()
    """The claims to check: those that the peers check, without lemmas.  Empty means all."""

    safety_claims: tuple[str, ...] = ()
    """The claims that remain without the liveness claim, if there is one."""


@dataclass(frozen=True)
class Case:
    """A system at one size, and the counts that every checker must report."""

    name: str
    title: str
    system: System
    sizes: tuple[int, ...]
    counts: Counts


GRID: Final = System(
    title="Grid: counters 0..7, each step adds one to one of them",
    spec=BENCHMARKS_DIR / "specs" / "grid.py",
    tla=BENCHMARKS_DIR / "peers" / "tlc" / "Grid.tla",
    promela=BENCHMARKS_DIR / "peers" / "spin" / "grid.pml",
    murphi=BENCHMARKS_DIR / "peers" / "rumur" / "grid.m",
    parameters=("Counter", "TOP"),
    constants=("COUNTERS", "TOP"),
    default_sizes=(7, 7),
)

TWO_PHASE: Final = System(
    title="Two-phase commit: N resource managers, no symmetry",
    spec=BENCHMARKS_DIR.parent / "specs" / "two_phase_commit.py",
    tla=BENCHMARKS_DIR / "peers" / "tlc" / "TwoPhaseCommit.tla",
    promela=BENCHMARKS_DIR / "peers" / "spin" / "two_phase_commit.pml",
    murphi=BENCHMARKS_DIR / "peers" / "rumur" / "two_phase_commit.m",
    parameters=("ResourceManager",),
    constants=("N",),
    default_sizes=(8,),
    claims=("tc_consistent", "all_committed", "all_aborted", "deadlock"),
)

DECIDED: Final = System(
    title="Two-phase commit: a commit eventually reaches every resource manager",
    spec=BENCHMARKS_DIR / "specs" / "decided.py",
    tla=BENCHMARKS_DIR / "peers" / "tlc" / "Decided.tla",
    promela=None,
    murphi=None,
    parameters=("ResourceManager",),
    constants=("N",),
    default_sizes=(8,),
    safety_claims=("tc_consistent", "deadlock"),
)

TURNS: Final = System(
    title="A starvation-free lock",
    spec=BENCHMARKS_DIR / "specs" / "turns.py",
    tla=BENCHMARKS_DIR / "peers" / "tlc" / "Turns.tla",
    promela=None,
    murphi=None,
    parameters=("Client",),
    constants=("N",),
    default_sizes=(8,),
    safety_claims=("deadlock",),
)

ALTERNATING_BIT: Final = System(
    title="The alternating bit protocol over lossy links",
    spec=BENCHMARKS_DIR / "specs" / "alternating_bit.py",
    tla=BENCHMARKS_DIR / "peers" / "tlc" / "AlternatingBit.tla",
    promela=None,
    murphi=None,
    parameters=("ROOM",),
    constants=("ROOM",),
    default_sizes=(24,),
    safety_claims=("deadlock",),
)

SYSTEMS: Final = (GRID, TWO_PHASE, DECIDED, TURNS, ALTERNATING_BIT)


def substitute_sizes(text: str, case: Case, sign: str) -> str:
    """Return the model `text` with each `NAME sign NUMBER` declaration set to the case's size.

    Raises: `ValueError` if a constant is not declared exactly once.
    """
    for name, size in zip(case.system.constants, case.sizes, strict=True):
        text, count = re.subn(rf"\b{name}{sign}\d+", f"{name}{sign}{size}", text)
        if count != 1:
            message = f"{name} is declared {count} times"
            raise ValueError(message)
    return text


def grid(counters: int, top: int) -> Case:
    """Return the grid of `counters` counters from 0 to `top`, with closed-form counts."""
    distinct = (top + 1) ** counters
    steps = counters * top * (top + 1) ** (counters - 1)
    return Case(
        name=f"grid-{counters}x{top}",
        title=f"grid, {counters} counters 0..{top}",
        system=GRID,
        sizes=(counters, top),
        counts=Counts(distinct, steps + 1),
    )


def two_phase_commit(managers: int) -> Case:
    """Return two-phase commit with 2 to 10 resource managers, with closed-form counts.

    A resource manager has 4 possible states while the transaction manager is undecided, 2 after
    commit, and 6 after abort (working; prepared, or aborted after preparing, each known to the
    transaction manager or not; aborted without preparing).
    """
    n = managers
    undecided, committed, aborted = 4**n, 2**n, 6**n
    steps_undecided = undecided + 1 + n * 4 * 4 ** (n - 1)
    steps_decided = n * committed + n * 8 * 6 ** (n - 1)
    return Case(
        name=f"2pc-{n}",
        title=f"two-phase commit, N={n}",
        system=TWO_PHASE,
        sizes=(n,),
        counts=Counts(undecided + committed + aborted, 1 + steps_undecided + steps_decided),
    )


def two_phase_commit_liveness(managers: int) -> Case:
    """Return two-phase commit with a liveness claim; the state space is the same."""
    return replace(
        two_phase_commit(managers),
        name=f"2pc-{managers} liveness",
        title=f"two-phase commit with liveness, N={managers}",
        system=DECIDED,
    )


def lock(clients: int) -> Case:
    """Return the lock with `clients` clients, with closed-form counts.

    Each client is waiting or not, and one that is not may hold the lock.
    """
    n = clients
    free, held = 2**n, n * 2 ** (n - 1)
    asks = n * 2 ** (n - 1) + n * (n - 1) * 2 ** (n - 2)
    takes = gives_back = held
    return Case(
        name=f"lock-{n} liveness",
        title=f"a lock with liveness, {n} clients",
        system=TURNS,
        sizes=(n,),
        counts=Counts(free + held, 1 + asks + takes + gives_back),
    )


LINKS: Final = Case(
    name="links-48 liveness",
    title="the alternating bit protocol with liveness, 48 messages each way",
    system=ALTERNATING_BIT,
    sizes=(48,),
    counts=Counts(240_000, 14_138_957),
)


ORBITS: Final = {2: 34, 3: 80, 4: 166, 5: 314, 6: 553, 7: 920, 8: 1461, 9: 2232, 10: 3300}
"""Distinct states of two-phase commit with symmetry reduction, by number of resource managers."""
