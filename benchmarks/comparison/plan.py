"""The benchmark suites: which cases run, in what order and how often."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final

from comparison.jobs import Job, our_jobs
from comparison.models import (
    BAG,
    DASK,
    HINDSIGHT,
    HOTSTUFF,
    ISIS,
    JGROUPS,
    LINKS,
    MULTI_PAXOS,
    NUMBERED_PAXOS,
    PLAIN_BRACHA,
    PLAIN_ISIS,
    PULSAR,
    RAFT,
    TWO_PHASE_ALONE,
    Case,
    Counts,
    grid,
    lock,
    measured_case,
    plain_two_phase_commit,
    two_phase_commit,
    two_phase_commit_liveness,
)
from comparison.peers import C_BASELINE, Tools, peer_jobs

_BAG: Final = measured_case("bag", BAG, (3,), Counts(186_562, 574_321), uses_symmetry=False)
_ISIS_ORBITS: Final = Counts(623_527, 2_960_957)

FULL: Final = (
    measured_case(
        "raft", RAFT, (2, 1, 2, 1, 4), Counts(2_175_983, 18_756_213), uses_symmetry=False
    ),
    measured_case("raft", RAFT, (3, 1, 2, 2, 1), Counts(1_896_549, 10_690_363), uses_symmetry=True),
    measured_case(
        "paxos", MULTI_PAXOS, (3, 2, 2, 2), Counts(1_137_497, 8_242_484), uses_symmetry=False
    ),
    measured_case(
        "paxos", MULTI_PAXOS, (4, 1, 2, 2), Counts(160_390, 1_446_300), uses_symmetry=True
    ),
    _BAG,
    two_phase_commit(9),
    grid(7, 7),
    measured_case("isis", ISIS, (3, 3), _ISIS_ORBITS, uses_symmetry=True),
    measured_case("2pc-20", TWO_PHASE_ALONE, (20,), Counts(54_922, 1_454_413), uses_symmetry=True),
)
"""Raft and Multi-Paxos are sized so that TLC needs one to two and a half minutes on two cores."""

LARGE: Final = (
    measured_case(
        "raft-large", RAFT, (3, 1, 2, 2, 1), Counts(11_371_539, 64_099_540), uses_symmetry=False
    ),
    measured_case(
        "paxos-large",
        MULTI_PAXOS,
        (3, 5, 2, 2),
        Counts(17_345_609, 126_160_238),
        uses_symmetry=False,
    ),
)
"""Models with over 10 million states, whose search outweighs the fixed cost."""

PORTS: Final = (
    measured_case("dask", DASK, (4, 2), Counts(113_870, 452_598), uses_symmetry=True),
    measured_case("hindsight", HINDSIGHT, (3, 3), Counts(104_956, 345_323), uses_symmetry=False),
    measured_case("pulsar", PULSAR, (32,), Counts(102_806, 480_904), uses_symmetry=False),
    measured_case(
        "numbered-paxos", NUMBERED_PAXOS, (2,), Counts(748_538, 3_903_962), uses_symmetry=False
    ),
    replace(
        measured_case("hotstuff", HOTSTUFF, (5, 3), Counts(103_991, 1_763_417), uses_symmetry=True),
        peer_counts=Counts(103_991, 300_321),
    ),
    measured_case("jgroups", JGROUPS, (3, 2), Counts(763_072, 2_865_892), uses_symmetry=False),
)
"""Ported implementations, whose nodes are objects, with 100,000 to 800,000 states."""

QUICK: Final = (
    measured_case("raft", RAFT, (2, 1, 2, 1, 1), Counts(1_727, 6_719), uses_symmetry=False),
    measured_case("raft", RAFT, (2, 1, 2, 1, 1), Counts(872, 3_388), uses_symmetry=True),
    measured_case("paxos", MULTI_PAXOS, (2, 2, 2, 2), Counts(4_268, 19_785), uses_symmetry=False),
    measured_case("paxos", MULTI_PAXOS, (2, 2, 2, 2), Counts(1_262, 5_891), uses_symmetry=True),
    _BAG,
    two_phase_commit(6),
    grid(4, 7),
    lock(3),
    measured_case("dask", DASK, (2, 1), Counts(1_212, 3_408), uses_symmetry=True),
)
"""Small models, to test the harness and the peers' installation."""

LIVENESS: Final = (
    measured_case("isis", PLAIN_ISIS, (3, 3), _ISIS_ORBITS, uses_symmetry=True),
    measured_case("bracha-10", PLAIN_BRACHA, (10, 3, 3), Counts(8_112, 65_127), uses_symmetry=True),
    measured_case(
        "bracha-13", PLAIN_BRACHA, (13, 4, 4), Counts(37_841, 401_950), uses_symmetry=True
    ),
    plain_two_phase_commit(8),
    lock(8),
    LINKS,
    two_phase_commit_liveness(8),
)


def schedule_jobs(
    cases: Sequence[Case], tools: Tools, cache: Path, repetitions: int
) -> Iterator[Job]:
    """Yield the jobs in running order: every job once, and then the repetitions.

    Only modelcheck and the C baseline are repeated: the other checkers take minutes.

    Requires: no other process uses the `cache` folder.
    """
    for repetition in range(repetitions):
        for case in cases:
            yield from our_jobs(case, cache)
            for job in peer_jobs(case, tools):
                if repetition == 0 or job.checker == C_BASELINE:
                    yield job
