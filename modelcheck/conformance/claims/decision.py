"""Search for an explaining trace that keeps the claims, in a model pruned of their violations.

A claim joins the search only once a trace has violated it (counterexample-guided refinement).
Claims that fail only jointly are reduced to a minimal set by deletion, as for an unsat core.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Final, NamedTuple

from modelcheck.conformance.claims.determinacy import Determinacy
from modelcheck.conformance.claims.histories import (
    EVENTS,
    RecordedHistory,
    direct_claims,
    sources_first,
)
from modelcheck.conformance.search.problem import (
    Decision,
    Move,
    Problem,
    SearchResult,
    SearchStatus,
)
from modelcheck.conformance.search.witness import ClaimViolation, TraceClaims, replay_witness
from modelcheck.engines.model import Model, StepError, Transition
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.spec_model import SpecModel
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.limits import Deadline
from modelcheck.results.conformance import BrokenClaim, ClaimResults
from modelcheck.source.frozen import frozen
from modelcheck.traces.formatter import ObjectFormatter

_MISLED: Final = SearchResult(
    SearchStatus.LIMIT, (), detail="a message may have been delivered before it was sent"
)
"""A history cannot see the predecessors of such a message, so its invariant prunes too little."""


class _PrunedModel(SpecModel):
    """A spec without the states and steps that violate some of its claims."""

    def __init__(self, program: Program, names: Collection[str]) -> None:
        super().__init__(TransitionSystem(program))
        self._names = frozenset(names)
        self._claims = self.claims(self._names)

    def initial_transitions(self) -> Iterator[Transition]:
        return self._kept(None, super().initial_transitions())

    def matching_successors(
        self, action: int, arguments: tuple[object, ...], state: InternedState, /
    ) -> Iterator[Transition]:
        return self._kept(state, super().matching_successors(action, arguments, state))

    def _kept(
        self, before: InternedState | None, transitions: Iterable[Transition]
    ) -> Iterator[Transition]:
        for transition in tuple(transitions):  # A claim may itself enumerate transitions.
            after = transition.target
            hits = () if isinstance(after, StepError) else self._claims.arrival_hits(before, after)
            if not any((hit.raiser or hit.name) in self._names for hit in hits):
                yield transition


class _Trace(NamedTuple):
    """An explaining trace that the class has replayed."""

    moves: tuple[Move, ...]
    claims: TraceClaims
    histories: Mapping[str, RecordedHistory]
    """The history of each claim that the direct procedure has decided."""
    determinacy: Determinacy

    @property
    def broken(self) -> list[str]:
        return [violation.claim for violation in self.claims.violations]


@frozen
class ClaimDecider:
    """Decides the claims in `properties`, or else all but the lemmas, for one key of a log."""

    program: Program
    problem: Problem
    properties: Sequence[str]
    names: Mapping[object, str]
    """The log's name of each element."""
    search: Callable[[Model, Problem], SearchResult]
    deadline: Callable[[], Deadline]

    def decide(self, moves: tuple[Move, ...]) -> Decision:
        """Return a trace that keeps the claims, or else one like `moves`, which explain the log."""
        trace = self._replay(moves)
        if isinstance(trace, str):
            return Decision(moves, trace)
        if not trace.broken or trace.determinacy.is_unique():
            return _decision(trace, trace.broken)
        if not (trace := self._reordered(trace)).broken:
            return _decision(trace)
        certain = {
            name
            for name in trace.histories.keys() & trace.broken
            if trace.histories[name].is_unavoidable(name, self.problem, trace.moves)
        }
        if certain:
            return _decision(trace, [*certain, *self._unavoidable({*trace.broken} - certain)])
        return self._refine(trace, sorted(trace.broken))

    def _reordered(self, trace: _Trace) -> _Trace:
        """Return the same steps with each broadcast before its deliveries, if that is no worse."""
        events = [history.events for history in dict.fromkeys(trace.histories.values())]
        moves = sources_first(self.problem, trace.moves, events)
        if moves is None or moves == trace.moves:
            return trace
        other = self._replay(moves)
        return trace if isinstance(other, str) or {*other.broken} - {*trace.broken} else other

    def _refine(self, trace: _Trace, claims: list[str]) -> Decision:
        """Search for a trace that keeps `claims`, which include those that `trace` violates."""
        found = self._search(claims)
        if found.status is SearchStatus.FOUND:
            other = self._replay(found.moves)
            if isinstance(other, str):
                return Decision(found.moves, other)
            if {*other.broken} - {*claims}:
                return self._refine(other, sorted({*claims, *other.broken}))
            return _decision(other, stop=_MISLED if other.broken else None)
        if found.status is not SearchStatus.EXHAUSTED:
            return _decision(trace, stop=found)
        if certain := claims if len(claims) == 1 else self._unavoidable(trace.broken):
            return _decision(trace, certain)
        for claim in tuple(claims):
            others = [other for other in claims if other != claim]
            if len(others) > 1 and self._search(others).status is SearchStatus.EXHAUSTED:
                claims = others
        return _decision(trace, claims, is_joint=True)

    def _unavoidable(self, claims: Collection[str]) -> list[str]:
        return [c for c in sorted(claims) if self._search([c]).status is SearchStatus.EXHAUSTED]

    def _search(self, claims: Collection[str]) -> SearchResult:
        return self.search(_PrunedModel(self.program, claims), self.problem)

    def _replay(self, moves: tuple[Move, ...]) -> _Trace | str:
        """Return the trace with the claims along it, or why the class does not replay it."""
        return self.deadline().run_with_limits(lambda: self._check(moves))

    def _check(self, moves: tuple[Move, ...]) -> _Trace | str:
        program, problem, module = self.program, self.problem, self.program.module
        direct = direct_claims(module)
        replay = partial(
            replay_witness, program, problem, moves, checks_claims=True, properties=self.properties
        )
        witness = replay(trusted=direct, recorded=EVENTS if direct else ())
        if (claims := witness.claims) is None:
            return str(witness.failure)
        determinacy = Determinacy(module, problem, moves)
        recorded = {
            history: RecordedHistory(
                module, history, witness, determinacy, ObjectFormatter(self.names)
            )
            for history in direct.values()
        }
        results = {c: recorded[direct[c]].check(c) for c in claims.holding if c in direct}
        decided = {claim: recorded[direct[claim]] for claim in results if results[claim]}
        if len(decided) < len(results):
            witness = replay(trusted=decided)
            if (claims := witness.claims) is None:
                return str(witness.failure)
        found = {c: result for c, result in results.items() if isinstance(result, ClaimViolation)}
        claims = replace(
            claims,
            holding=tuple(claim for claim in claims.holding if claim not in found),
            violations=tuple(sorted((*claims.violations, *found.values()), key=lambda v: v.claim)),
        )
        return _Trace(moves, claims, decided, determinacy)


def _decision(
    trace: _Trace,
    violated: Sequence[str] = (),
    *,
    is_joint: bool = False,
    stop: SearchResult | None = None,
) -> Decision:
    claims, broken = trace.claims, list[BrokenClaim]()
    for violation in claims.violations:
        if violation.claim in violated:
            taken = trace.moves[1 : violation.move + 1]
            step = sum(move.action is not None for move in taken)
            origins = (move.event.origin for move in reversed(taken) if move.event)
            path, line = next(origins, (None, None))
            broken.append(BrokenClaim(violation.claim, step, path, line, violation.error))
    results = ClaimResults(
        tuple(name for name in claims.holding if name not in violated),
        tuple(broken),
        claims.too_costly,
        claims.not_safety,
        claims.unselected,
        jointly=tuple(violated) if is_joint else (),
        unsettled=tuple(name for name in trace.broken if name not in violated),
    )
    return Decision(trace.moves, None, results, stop)
