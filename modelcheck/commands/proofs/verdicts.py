"""Turn each proof attempt into a verdict, with a counterexample to induction if any."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Final

from modelcheck.commands.common.loader import PreparedSpec
from modelcheck.commands.proofs.assumption_analysis import (
    AssumptionAnalysis,
    required_assumptions,
    small_counterexamples,
    unknown_needs,
)
from modelcheck.commands.proofs.counterexample_replay import (
    instantiate_spec,
    violated,
    with_error_message,
)
from modelcheck.commands.proofs.counterexample_search import (
    CounterexampleSearch,
    find_counterexamples,
)
from modelcheck.commands.proofs.errors import (
    RefusedSizes,
)
from modelcheck.commands.proofs.request import ProveRequest
from modelcheck.commands.proofs.time_budget import TimeBudget
from modelcheck.explicit.cpython.claims import check_assumptions
from modelcheck.explicit.engines.reachability import is_reachable
from modelcheck.semantics.results.proof import (
    AssumptionNecessity,
    ClaimProof,
    CounterexampleToInduction,
)
from modelcheck.semantics.results.verdict import (
    Completeness,
    Inconclusive,
    Reason,
    Verdict,
)
from modelcheck.semantics.trace import Binding, Trace
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.symbolic.induction.k_induction import (
    Goal,
    InductionFailure,
    Proof,
    Proved,
    Refuted,
)
from modelcheck.symbolic.smt.solver import Unknown

_REACHABILITY_MAX_STATES: Final = 20_000
"""The state limit when checking whether a counterexample to induction is reachable."""
_REACHABILITY_TIMEOUT_S: Final = 2.0
_MAX_READABLE_SIZE: Final = 7
"""A counterexample with a larger or negative parameter is replaced by a small one if possible."""
_NOT_SEARCHED: Final = CounterexampleSearch({}, is_complete=False)


@dataclass(eq=False)
class VerdictBuilder:
    """Converts a spec's proof results to verdicts; `unproved` names the open claims."""

    spec: PreparedSpec
    request: ProveRequest
    work: TimeBudget
    leaving: AssumptionAnalysis | None
    invariants: Mapping[str, tuple[str, ...]]
    needed: Mapping[str, tuple[AssumptionNecessity, ...]]
    """The assumptions that each proof needs, where already computed."""
    open: Sequence[str]

    def told(self, goal: Goal, proof: Proof) -> tuple[Verdict, ClaimProof]:
        """Return a claim's verdict; after cancellation, do no further analysis."""
        if self.work.stopped is None:
            with self.work.ending():
                return self._told_in_full(goal, proof)
        return self._told_in_full(goal, proof)

    def _told_in_full(self, goal: Goal, proof: Proof) -> tuple[Verdict, ClaimProof]:
        match proof:
            case Proved(k, used):
                names = tuple(each for each in used if each != goal.name)
                needed = self._needs(goal)
                lines = self.invariants.get(goal.name, ())
                claim = ClaimProof(goal.name, k, names, needs=needed, found=lines)
                return Completeness(self.request.method, cutoff=None).verdict(), claim
            case Refuted(_, values):
                if any(not 0 <= each <= _MAX_READABLE_SIZE for each in values.values()):
                    for small in self._refuted_at_small_sizes(goal):
                        return self._refuted(goal, small)
                return self._refuted(goal, proof)
            case InductionFailure():
                return self._stuck(goal, proof)
            case Unknown(reason, message):
                violation = self._broken(goal) if reason in {Reason.TIME, Reason.UNKNOWN} else None
                return violation or (Inconclusive(reason), ClaimProof(goal.name, says=message))

    def _broken(self, goal: Goal) -> tuple[Verdict, ClaimProof] | None:
        """Return the explicit-state counterexample to an unproved claim, if there is one."""
        violation = self._looked.broken.get(goal.name)
        if violation is None:
            return None
        return violation.verdict, ClaimProof(
            goal.name, values=symbolic_constant_values(self.spec, self.request)
        )

    def _stuck(self, goal: Goal, proof: InductionFailure) -> tuple[Verdict, ClaimProof]:
        """Report the counterexample to induction, or a real counterexample if one is found."""
        for refuted in self._refuted_at_small_sizes(goal):
            return self._refuted(goal, refuted)
        violation = self._broken(goal)
        if violation is not None:
            return violation
        is_reachable = self._is_reachable(proof)
        values = tuple(proof.values.items())
        trace = self._with_message(proof)
        obstacle = CounterexampleToInduction(trace, values, is_reachable, proof.breaks)
        lines = self.invariants.get(goal.name, ())
        claim = ClaimProof(goal.name, proof.k, obstacle=obstacle, found=lines)
        return Inconclusive(Reason.INDUCTION), claim

    def _with_message(self, proof: InductionFailure) -> Trace:
        """Return the failing step, with CPython's error message if it raises."""
        *_, last = proof.trace.steps
        if last.error is None:
            return proof.trace
        try:
            spec = instantiate_spec(self.spec, proof.values)
        except (SpecError, ConfigError):
            return proof.trace
        return with_error_message(spec, proof.trace)

    @cached_property
    def _looked(self) -> CounterexampleSearch:
        """The explicit-state search of all unproved claims, at the spec's declared sizes."""
        if self.work.stopped is Reason.INTERRUPTED or (
            self.request.for_all
            and not all(each.holds for each in check_assumptions(self.spec.program))
        ):
            return _NOT_SEARCHED
        with self.work.ending():
            return find_counterexamples(self.spec, self.open, self.work.clock)
        return _NOT_SEARCHED

    def _needs(self, goal: Goal) -> tuple[AssumptionNecessity, ...]:
        """Report the assumptions that a selected claim needs; only with `--for-all`."""
        claim_names = {each.name for each in self.spec.loaded.module.claims if not each.lemma}
        wanted = self.request.properties
        is_wanted = goal.name in claim_names and (not wanted or goal.name in wanted)
        if not (self.request.for_all and is_wanted):
            return ()
        if self.leaving is None:
            return self.needed.get(goal.name, ())
        if self.work.stopped is not None:
            return unknown_needs(self.leaving)
        return required_assumptions(self.leaving, goal)

    def _is_reachable(self, proof: InductionFailure) -> bool | None:
        state = proof.trace.steps[0].state
        if self.request.for_all or state is None or self.work.stopped is not None:
            return None
        if proof.breaks is None and self._looked.is_complete:
            return False  # otherwise the next step would violate the claim
        seconds = min(_REACHABILITY_TIMEOUT_S, self.work.clock.seconds)
        return is_reachable(
            self.spec.program, state, most=_REACHABILITY_MAX_STATES, seconds=seconds
        )

    def _refuted_at_small_sizes(self, goal: Goal) -> Iterator[Refuted]:
        """Yield counterexamples to `goal` at small values of the symbolic parameters."""
        if self.request.for_all and self.leaving is not None and self.work.stopped is None:
            yield from small_counterexamples(self.leaving.theory, goal)

    def _refuted(self, goal: Goal, refuted: Refuted) -> tuple[Verdict, ClaimProof]:
        """Replay a counterexample in CPython with its parameter values, and report it."""
        try:
            spec = instantiate_spec(self.spec, refuted.values)
        except SpecError as error:
            (first, *_) = error.diagnostics
            sizes = ", ".join(f"{name}={value}" for name, value in refuted.values.items())
            diagnostic = RefusedSizes(
                sizes, self.spec.loaded.module.name, first.message, span=first.span
            )
            raise ConfigError(diagnostic) from error
        verdict = violated(spec, goal.name, refuted.trace) or Inconclusive(Reason.EVALUATION)
        values = tuple(refuted.values.items())
        return verdict, ClaimProof(goal.name, values=values, module=spec.loaded.module)


def symbolic_constant_values(spec: PreparedSpec, request: ProveRequest) -> Binding:
    """Return the concrete values that the symbolic constants have in the loaded spec."""
    return tuple(each for each in spec.loaded.module.parameters if each[0] in request.for_all)
