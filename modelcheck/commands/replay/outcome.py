"""Turn a replayed trace into an outcome, from which every format of `mc check` is rendered.

The claims are evaluated again, so a saved verdict is never trusted. No claim holds by a replay.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from modelcheck.commands.replay.command import LoadedTrace, replay_model
from modelcheck.commands.replay.cross_replay import ClaimStatus, evaluate_claim
from modelcheck.engines.python.claims import check_assumptions
from modelcheck.engines.replay import hits_along
from modelcheck.ir.claims import STUCK, ClaimKind
from modelcheck.results import verdict as verdicts
from modelcheck.results.outcome import Outcome, Timings
from modelcheck.results.verdict import PropertyResult, Reason, Violated
from modelcheck.runner.exit_status import spec_status
from modelcheck.runner.histories import explain_result
from modelcheck.runner.shown_expressions import ShownExpressions
from modelcheck.runner.spec_runner import with_blocked_actions
from modelcheck.source.explanation_faults import optional_explanation

_SPANNING_KINDS: Final = frozenset({ClaimKind.TEMPORAL, ClaimKind.RECOVERABLE, ClaimKind.STUCK})


def replay_outcome(loaded: LoadedTrace, show: str | None) -> Outcome:
    """Return the outcome of a trace.  Requires: the spec has replayed it."""
    start, spec = time.perf_counter(), loaded.spec
    result = _result(loaded)
    with optional_explanation("the explanations of the traces"):
        result = explain_result(spec, result, hides_witnesses=False)
        properties = (with_blocked_actions(spec, claim) for claim in result.properties)
        result = replace(result, properties=tuple(properties))
    result = ShownExpressions(spec, show).in_result(result)
    seconds = time.perf_counter() - start
    return Outcome(
        spec.spec,
        spec.loaded.hash,
        spec.loaded.module,
        spec.loaded.sources,
        result,
        *spec_status(result),
        seconds=Timings(spec.seconds, seconds, spec.seconds + seconds),
        parameters=spec.parameters,
        libraries=spec.loaded.libraries,
        not_compiled=tuple(spec.loaded.reasons),
    )


def _result(loaded: LoadedTrace) -> verdicts.Result:
    """Return a result with the trace's own claim or cover, or else with all that it violates."""
    spec, name, trace = loaded.spec, loaded.name, loaded.trace
    module = spec.loaded.module
    firsts: dict[str, PropertyResult] = {}
    covers: list[verdicts.CoverResult] = []
    for prefix, hit in hits_along(replay_model(spec), trace):
        if hit.kind.has_counterexamples:
            firsts.setdefault(hit.name, PropertyResult(hit.name, hit.kind, hit.violation(prefix)))
        elif hit.kind is ClaimKind.COVER and hit.name == name:
            covers.append(verdicts.CoverResult(name, prefix, hit.binding))
    firsts = {claim.name: claim for claim in _liveness_violations(loaded)} | firsts
    if covers:
        firsts = {}
    elif name in firsts:
        firsts = {name: firsts[name]}
    elif (kind := module.claim_kinds().get(name)) and kind.has_counterexamples:
        firsts[name] = PropertyResult(name, kind, verdicts.Inconclusive(Reason.REPLAY))
    is_shown = covers or any(claim.has_violation for claim in firsts.values())
    taken = Counter(step.action for step in trace.steps)
    return verdicts.Result(
        method=verdicts.Method.REPLAY,
        statistics=verdicts.Statistics(len({*trace.states}), len(trace.steps), trace.depth),
        complete=False,
        stopped=Reason.REPLAY,
        properties=tuple(firsts.values()),
        covers=tuple(covers[:1]),
        actions=tuple(verdicts.ActionCount(x.name, taken[x.name]) for x in module.actions),
        assumptions=() if spec.has_path_states else check_assumptions(spec.program),
        has_path_states=spec.has_path_states,
        walks=() if is_shown else (trace,),
    )


def _liveness_violations(loaded: LoadedTrace) -> Iterator[PropertyResult]:
    """Yield the violations that no single step shows.

    A trace that names no claim is tested against the temporal claims without parameters.
    """
    spec, module = loaded.spec, loaded.spec.loaded.module
    kinds = {STUCK: ClaimKind.STUCK} | module.claim_kinds()
    names = [loaded.name] if loaded.name in kinds else [claim.name for claim in module.temporal]
    for name in () if spec.has_path_states else names:
        found = evaluate_claim(spec, name, loaded.trace, loaded.loop, lambda: loaded.binding)
        if found is ClaimStatus.VIOLATED and kinds[name] in _SPANNING_KINDS:
            found = Violated(loaded.trace, loaded.binding)
        if isinstance(found, Violated):
            violation = replace(found, trace=loaded.trace, binding=loaded.binding or found.binding)
            yield PropertyResult(name, kinds[name], violation)
