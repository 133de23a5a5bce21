"""The benchmark schedule, full or quick: which jobs run, in what order and how often."""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

from comparison.jobs import Job, case_arguments, our_jobs, our_safety_only_job
from comparison.models import (
    BENCHMARKS_DIR,
    LINKS,
    ORBITS,
    Case,
    Counts,
    grid,
    lock,
    two_phase_commit,
    two_phase_commit_liveness,
)
from comparison.peers import Tools, peer_jobs

LIMIT_S: Final = 300.0
LIVENESS_LIMIT_S: Final = 1200.0
SPECS: Final = BENCHMARKS_DIR.parent / "specs"
MAIN_CASES: Final = (grid(7, 7), two_phase_commit(8))
"""The cases with the most repetitions."""

LIVENESS_CASES: Final = (lock(8), LINKS, two_phase_commit_liveness(8))
"""The liveness cases; TLC takes minutes on the last one."""

SCALING_CASES: Final = tuple(two_phase_commit(n) for n in range(4, 11))
OURS_ONLY_ROW: Final = "2pc-10"
"""The case that only modelcheck runs."""

ORBIT_SIZES: Final = (*ORBITS, 20)
ISIS: Final = "isis"
ISIS_LARGE: Final = "isis-3x3"


@dataclass(frozen=True)
class Group:
    """Jobs that run in sequence, `repetitions` times."""

    name: str
    jobs: tuple[Job, ...]
    repetitions: int


def symmetry_row_name(managers: int) -> str:
    """Return the row name for two-phase commit with symmetry reduction."""
    return f"2pc-{managers} orbits"


def plan_benchmarks(
    tools: Tools, cache: Path, repetitions: int, *, quick: bool
) -> tuple[Group, ...]:
    """Return the groups in running order, with the largest models last.

    Requires: no other process uses the `cache` folder.
    """
    reduced_repetitions = 1 if quick else min(repetitions, 3)
    main = [Group(case.name, _case_jobs(case, tools, cache), repetitions) for case in MAIN_CASES]
    isis = Group(
        ISIS, _jobs_without_expected_counts(ISIS, (str(SPECS / "isis.py"),), cache), repetitions
    )
    orbits = [
        Group(symmetry_row_name(n), _symmetry_jobs(n, cache), reduced_repetitions)
        for n in ORBIT_SIZES
    ]
    small = [c for c in SCALING_CASES if c.counts.distinct < MAIN_CASES[1].counts.distinct]
    large = [c for c in SCALING_CASES if c.counts.distinct > MAIN_CASES[1].counts.distinct]
    growth = [
        Group(case.name, _case_jobs(case, tools, cache), reduced_repetitions) for case in small
    ]
    if quick:
        return (isis, *main, *orbits, *growth)
    sizes = ("-p", "Message=3", "-p", "Receiver=3")
    larger = _jobs_without_expected_counts(ISIS_LARGE, (str(SPECS / "isis.py"), *sizes), cache)
    growth += [Group(case.name, _case_jobs(case, tools, cache), 1) for case in large]
    liveness = [
        Group(case.name, _liveness_jobs(case, tools, cache), reduced_repetitions)
        for case in LIVENESS_CASES[:-1]
    ]
    liveness.append(
        Group(LIVENESS_CASES[-1].name, _liveness_jobs(LIVENESS_CASES[-1], tools, cache), 1)
    )
    return (isis, *main, *orbits, Group(ISIS_LARGE, larger[:1], 1), *liveness, *growth)


def _case_jobs(case: Case, tools: Tools, cache: Path) -> tuple[Job, ...]:
    ours = our_jobs(case.name, case_arguments(case), case.counts, cache, LIMIT_S)
    return ours if case.name == OURS_ONLY_ROW else (*ours, *peer_jobs(case, tools, LIMIT_S))


def _liveness_jobs(case: Case, tools: Tools, cache: Path) -> tuple[Job, ...]:
    jobs = (our_safety_only_job(case, cache, LIMIT_S), *_case_jobs(case, tools, cache))
    return tuple(replace(job, limit_s=LIVENESS_LIMIT_S) for job in jobs)


def _jobs_without_expected_counts(
    row: str, arguments: tuple[str, ...], cache: Path
) -> tuple[Job, ...]:
    return our_jobs(row, arguments, None, cache, LIMIT_S)


def _symmetry_jobs(managers: int, cache: Path) -> tuple[Job, ...]:
    arguments = (str(SPECS / "two_phase_commit.py"), "-p", f"ResourceManager={managers}")
    orbits = ORBITS.get(managers)
    counts = None if orbits is None else Counts(orbits, None)
    return our_jobs(symmetry_row_name(managers), arguments, counts, cache, LIMIT_S)
