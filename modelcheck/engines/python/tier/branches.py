"""Record which branches the actions of a spec take on the Python tier.

The cross-check can afford to compare only some states, and wants some for every branch.  This
module selects them: a *witness* of a branch is a state in which a run takes it for the 1st, 4th,
16th, ... time (`WITNESS_RANKS`).

The probes of `compiler/python_tier/branch_probes.py` add their names to a set, and `runs.py` calls
`end_run` after each run of an action.  A memoised step runs no probe, but it reads the same values
as an earlier run, and so takes the same branches.  The first state that takes a branch is thus
always seen.

For example, let an action be `require(a); require(b)`.  A run that fails at `b` has hit the probes
of both guards, and has two branches that are not taken; the second tells it from a run that fails
at `a`.  A run that passes both has one branch, which is taken.
"""

from __future__ import annotations

from collections import Counter
from typing import Final, TypeAlias

from modelcheck.engines.model import WITNESS_RANKS, Branch, BranchRun, StepError
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.tier_runtime.control import GUARD_PROBE, LOCATION_PROBE

_MAX_PATHS: Final = 1 << 12

_Path: TypeAlias = tuple[int, bool, frozenset[str]]
"""An action, whether its run is a step, and the probes that it has hit.

It is a plain tuple because each run builds one.
"""


class BranchLog:
    """Turns the hits of probes into branches: of an action, at the locations that it resumes."""

    def __init__(self, hits: set[str]) -> None:
        self._hits = hits
        self._paths: dict[_Path, set[Branch]] = {}
        """The branches of each combination of hits so far."""
        self._common_paths: set[_Path] = set()
        """Those whose branches have all their witnesses."""
        self._counts = Counter[Branch]()
        """The number of runs that have taken each branch, up to the last of `WITNESS_RANKS`."""
        self.state: InternedState | None = None
        """The state that is being expanded."""
        self.witnesses: dict[InternedState, set[Branch]] = {}
        """The branches of which each state is a witness."""
        self.runs: list[BranchRun] | None = None
        """If it is a list, it receives every run, which then counts for no witness."""

    def end_run(self, action: int, target: object) -> None:
        """Record the hits of a run of an action, which has no `target` if it is disabled."""
        path = action, target is not None, frozenset(self._hits)
        branches = self._paths.get(path)
        if branches is None:
            if len(self._paths) == _MAX_PATHS:
                self._paths.clear()
                self._common_paths.clear()
            branches = self._paths[path] = _branches(*path)
        if self.runs is None:
            self._count(path, branches)
        elif not isinstance(target, StepError):
            self.runs.append(BranchRun(None if target is None else action, target, branches))

    def _count(self, path: _Path, branches: set[Branch]) -> None:
        """Count a run, and make the state a witness of each branch that reaches a rank."""
        if self.state is None or path in self._common_paths:
            return
        self._counts.update(branches)
        if due := {branch for branch in branches if self._counts[branch] in WITNESS_RANKS}:
            self.witnesses.setdefault(self.state, set()).update(due)
        if all(self._counts[branch] >= WITNESS_RANKS[-1] for branch in branches):
            self._common_paths.add(path)


def _branches(action: int, is_taken: bool, hits: frozenset[str]) -> set[Branch]:
    """Return the branches of a run.

    A probe counts separately for each location of a process, since one action may resume several.
    A step has passed its guards, so their probes say nothing about it.
    """
    locations = frozenset(probe for probe in hits if probe.startswith(LOCATION_PROBE))
    probes = {*hits}
    if is_taken:
        probes = {probe for probe in hits if not probe.startswith(GUARD_PROBE)}
        probes.add("")  # An action without conditions has one branch too.
    return {Branch((action, locations, probe), is_taken) for probe in probes}
