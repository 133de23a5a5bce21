"""The benchmark systems, their sizes, and their expected state counts."""

from __future__ import annotations

import re
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

BENCHMARKS_DIR: Final = Path(__file__).resolve().parents[1]
"""The `benchmarks` folder."""

_LIBRARY: Final = BENCHMARKS_DIR.parent / "specs"
_PORTS: Final = BENCHMARKS_DIR / "specs" / "implementations"
_LARGE: Final = BENCHMARKS_DIR / "specs" / "large"


@dataclass(frozen=True)
class Counts:
    """Distinct and generated states; generated states are initial states plus all transitions."""

    distinct: int
    generated: int


@dataclass(frozen=True)
class System:
    """A benchmark system, with its model for each checker.

    `parameters` names its sizes in our spec and `constants` in the peers' models, in the same
    order; `default_sizes` has the values in those files. A peer without a model is not run.
    """

    spec: Path
    parameters: tuple[str, ...]
    tla: Path | None = None
    is_exported: bool = False
    """Whether TLC checks the output of `mc export`, instead of `tla`."""

    promela: Path | None = None
    is_spin_breadth_first: bool = False
    """Whether SPIN's breadth-first search is faster here than its depth-first search."""

    murphi: Path | None = None
    c_baseline: Path | None = None
    constants: tuple[str, ...] = ()
    default_sizes: tuple[int, ...] = ()
    claims: tuple[str, ...] = ()
    """The claims to check: those that the peers check, without lemmas.  Empty means all."""

    safety_claims: tuple[str, ...] = ()
    """The claims that remain without liveness and lemmas, if there is a liveness claim."""

    temporal_claims: tuple[str, ...] = ()
    """The liveness claims of a spec that also has lemmas, to be measured without those."""


@dataclass(frozen=True)
class Case:
    """A system at one size, and the counts that every checker must report."""

    name: str
    title: str
    system: System
    sizes: tuple[int, ...]
    counts: Counts
    uses_symmetry: bool = False
    peer_counts: Counts | None = None
    """The peers' counts, if their model merges choices that lead to the same successor."""


GRID: Final = System(
    spec=BENCHMARKS_DIR / "specs" / "grid.py",
    tla=BENCHMARKS_DIR / "peers" / "tlc" / "Grid.tla",
    promela=BENCHMARKS_DIR / "peers" / "spin" / "grid.pml",
    is_spin_breadth_first=True,
    murphi=BENCHMARKS_DIR / "peers" / "rumur" / "grid.m",
    parameters=("Counter", "TOP"),
    constants=("COUNTERS", "TOP"),
    default_sizes=(7, 7),
)

TWO_PHASE: Final = System(
    spec=_LIBRARY / "two_phase_commit.py",
    tla=BENCHMARKS_DIR / "peers" / "tlc" / "TwoPhaseCommit.tla",
    promela=BENCHMARKS_DIR / "peers" / "spin" / "two_phase_commit.pml",
    murphi=BENCHMARKS_DIR / "peers" / "rumur" / "two_phase_commit.m",
    c_baseline=BENCHMARKS_DIR / "peers" / "c" / "two_phase_commit.c",
    parameters=("ResourceManager",),
    constants=("N",),
    default_sizes=(8,),
    claims=("tc_consistent",),
)

DECIDED: Final = System(
    spec=BENCHMARKS_DIR / "specs" / "decided.py",
    tla=BENCHMARKS_DIR / "peers" / "tlc" / "Decided.tla",
    parameters=("ResourceManager",),
    constants=("N",),
    default_sizes=(8,),
    safety_claims=("tc_consistent", "deadlock"),
)

TURNS: Final = System(
    spec=BENCHMARKS_DIR / "specs" / "turns.py",
    tla=BENCHMARKS_DIR / "peers" / "tlc" / "Turns.tla",
    parameters=("Client",),
    constants=("N",),
    default_sizes=(8,),
    safety_claims=("deadlock",),
)

ALTERNATING_BIT: Final = System(
    spec=BENCHMARKS_DIR / "specs" / "alternating_bit.py",
    tla=BENCHMARKS_DIR / "peers" / "tlc" / "AlternatingBit.tla",
    parameters=("ROOM",),
    constants=("ROOM",),
    default_sizes=(24,),
    safety_claims=("deadlock",),
)

SYSTEMS: Final = (GRID, TWO_PHASE, DECIDED, TURNS, ALTERNATING_BIT)
"""The systems whose models for the peers are in `benchmarks/peers`."""

RAFT: Final = System(
    spec=_LIBRARY / "raft_messages.py",
    parameters=("Server", "Value", "TERMS", "ENTRIES", "IN_FLIGHT"),
    is_exported=True,
    claims=(
        "election_safety",
        "log_matching",
        "leader_completeness",
        "state_machine_safety",
    ),
)

MULTI_PAXOS: Final = System(
    spec=_LIBRARY / "multi_paxos.py",
    parameters=("Acceptor", "Value", "BALLOTS", "SLOTS"),
    is_exported=True,
    claims=("agreement", "proposals_keep_chosen_values"),
)

BAG: Final = System(
    spec=BENCHMARKS_DIR / "specs" / "bag_of_messages.py",
    parameters=("LENGTH",),
    is_exported=True,
    claims=("logs_agree",),
)

DASK: Final = System(
    spec=_PORTS / "dask_work_stealing.py::WorkStealingFixed",
    parameters=("MAX_STEALS", "MAX_RELEASES"),
    is_exported=True,
    claims=("worker_knows_its_tasks",),
)

HINDSIGHT: Final = System(
    spec=_PORTS / "held_out" / "hindsight_stale_cache_fill.py::XFixed",
    parameters=("REQUESTS", "MUTATIONS"),
    is_exported=True,
    claims=("no_stale_response", "no_stale_entry"),
)

PULSAR: Final = System(
    spec=_PORTS / "pulsar_deduplication.py::PulsarDedupFixed",
    parameters=("MAX_FAULTS",),
    is_exported=True,
    claims=("acknowledged_is_stored", "stored_once"),
)

NUMBERED_PAXOS: Final = System(
    spec=_LARGE / "paxos_numbered_nodes.py::PaxosFixed",
    parameters=("MAX_ROUND",),
    is_exported=True,
    claims=("history.validity", "history.integrity", "history.uniform_agreement"),
)

HOTSTUFF: Final = System(
    spec=_LARGE / "hotstuff_signers.py::HotStuffFixed",
    parameters=("ROUNDS", "MAX_BLOCKS"),
    is_exported=True,
    claims=("one_vote_per_round", "history.integrity", "history.agreement"),
)

JGROUPS: Final = System(
    spec=_LARGE / "jgroups_toa.py::ToaFixed",
    parameters=("MAX_MESSAGES", "MAX_DESTINATIONS"),
    is_exported=True,
    claims=("history.no_duplication", "history.global_order"),
)

ISIS: Final = System(
    spec=_LIBRARY / "isis.py", parameters=("Message", "Receiver"), claims=("total_order",)
)
TWO_PHASE_ALONE: Final = System(
    spec=TWO_PHASE.spec, parameters=TWO_PHASE.parameters, claims=TWO_PHASE.claims
)

PLAIN_ISIS: Final = replace(
    ISIS,
    claims=(),
    safety_claims=(
        "total_order",
        "pairwise_total_order",
        "no_duplication",
        "all_delivered_when_quiet",
    ),
    temporal_claims=("delivery",),
)

PLAIN_BRACHA: Final = System(
    spec=_LIBRARY / "bracha_broadcast.py",
    parameters=("N", "T", "F"),
    safety_claims=("agreement", "totality_when_quiet", "validity_when_quiet", "integrity"),
    temporal_claims=("totality", "validity"),
)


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


def measured_case(
    name: str, system: System, sizes: tuple[int, ...], counts: Counts, *, uses_symmetry: bool
) -> Case:
    """Return a case whose counts have no closed form, with a title that lists its parameters."""
    values = ", ".join(f"{key}={size}" for key, size in zip(system.parameters, sizes, strict=True))
    return Case(
        name=f"{name} symmetry" if uses_symmetry else name,
        title=f"`{system.spec.name}` {'with' if uses_symmetry else 'without'} symmetry, {values}",
        system=system,
        sizes=sizes,
        counts=counts,
        uses_symmetry=uses_symmetry,
    )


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


def plain_two_phase_commit(managers: int) -> Case:
    """Return two-phase commit with its lemmas and covers, beside TLC with the invariant alone."""
    return replace(
        two_phase_commit(managers),
        name=f"2pc-{managers} plain",
        title=f"two-phase commit with its lemmas and covers, N={managers}",
        system=replace(TWO_PHASE, claims=(), promela=None, murphi=None, c_baseline=None),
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
