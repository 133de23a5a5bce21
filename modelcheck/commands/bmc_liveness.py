"""Bounded liveness checking: find lassos with z3, adding fairness constraints lazily.

When a candidate lasso violates a fairness constraint, that constraint is added and the query
repeated. A bad prefix is reported for a claim that has no lasso within the bound.
"""

from __future__ import annotations

from collections.abc import Callable

from modelcheck.commands.bmc_vacuity import vacuous_claims
from modelcheck.commands.common.loader import PreparedSpec
from modelcheck.explicit.cpython.temporal_claims import PropositionError
from modelcheck.explicit.liveness.lasso_validation import confirm_bad_prefix, validate_lasso
from modelcheck.explicit.liveness.result import LivenessResult
from modelcheck.explicit.options import Options
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.monotonic import has_monotonic_parameter
from modelcheck.limits import CancelledError, Deadline
from modelcheck.semantics.results.vacuity import VacuousPass
from modelcheck.semantics.results.verdict import (
    Completeness,
    Holds,
    Inconclusive,
    Method,
    PropertyResult,
    Reason,
    Verdict,
    Violated,
)
from modelcheck.symbolic.bmc.liveness import LassoSearch, LtlQuery
from modelcheck.symbolic.encoding.encoder import SpecialisedTransitions
from modelcheck.symbolic.smt.cancellation import translate_z3_errors
from modelcheck.symbolic.smt.integers import TooWideError
from modelcheck.symbolic.smt.solver import Unknown
from modelcheck.symbolic.values.algebra import EncodingError


def check_liveness_bounded(
    spec: PreparedSpec,
    steps: SpecialisedTransitions,
    options: Options,
    depth: int,
    clock: Deadline,
    observe: Callable[[int], None],
) -> LivenessResult:
    """Check the temporal claims on traces of up to `depth` steps.

    `steps` is the spec's encoded transition relation. `observe` is called with each length before
    it is searched.
    """
    module, names = spec.loaded.module, options.properties
    selected = [each.name for each in module.temporal if names is None or each.name in names]
    verdicts: dict[str, Verdict] = {
        each.name: Inconclusive(Reason.NOT_ENCODABLE)
        for each in module.temporal
        if each.name in selected and has_monotonic_parameter(each)
    }
    names = frozenset(selected).difference(verdicts)
    if not names:
        return LivenessResult(
            tuple(PropertyResult(each, ClaimKind.TEMPORAL, verdicts[each]) for each in selected)
        )
    prefixes: dict[str, Violated] = {}
    untested: tuple[VacuousPass, ...] = ()
    try:
        with translate_z3_errors(clock.is_out_of_memory):
            lassos = LassoSearch(steps, module, names, clock)
            default_verdict = _search_lassos(
                spec, options, lassos, depth, observe, verdicts, prefixes
            )
            is_constrained = default_verdict == Inconclusive(Reason.CONSTRAINT)
            if isinstance(default_verdict, Holds) or is_constrained:
                remaining = {*selected} - {*verdicts, *prefixes}
                claims = [each for each in module.temporal if each.name in remaining]
                untested = vacuous_claims(spec, steps, claims, clock, is_cut=lassos.may_prune)
    except (EncodingError, TooWideError):
        default_verdict = Inconclusive(Reason.NOT_ENCODABLE)
    except CancelledError as error:
        default_verdict = Inconclusive(error.reason)
    except MemoryError:
        default_verdict = Inconclusive(Reason.MEMORY)
    except KeyboardInterrupt:
        default_verdict = Inconclusive(Reason.INTERRUPTED)
    errors = [
        PropertyResult(name, ClaimKind.EVALUATION, verdict)
        for name, verdict in verdicts.items()
        if name not in selected
    ]
    decided = prefixes | verdicts
    results = (
        PropertyResult(each, ClaimKind.TEMPORAL, decided.get(each, default_verdict))
        for each in selected
    )
    return LivenessResult((*results, *errors), untested)


def _search_lassos(
    spec: PreparedSpec,
    options: Options,
    lassos: LassoSearch,
    depth: int,
    observe: Callable[[int], None],
    verdicts: dict[str, Verdict],
    prefixes: dict[str, Violated],
) -> Verdict:
    """Fill in `verdicts` and `prefixes`, and return the verdict of all remaining claims."""
    queries: tuple[LtlQuery, ...] = lassos.queries
    for length in range(depth + 1):
        observe(length)
        can_extend = (
            _add_bad_prefixes(spec, lassos, queries, prefixes) or lassos.apply_constraints()
        )
        if isinstance(can_extend, Unknown):
            return Inconclusive(can_extend.reason)
        if not can_extend:
            cutoff = Reason.CONSTRAINT if lassos.may_prune else None
            return Completeness(Method.BOUNDED, cutoff).verdict()
        while queries:
            candidate = lassos.find_lasso(queries) or lassos.find_evaluation_error(queries)
            if candidate is None:
                break
            if isinstance(candidate, Unknown):
                return Inconclusive(candidate.reason)
            try:
                outcome = validate_lasso(
                    spec.program, candidate.name, candidate.binding, candidate.trace, candidate.loop
                )
            except PropositionError as error:
                verdict = Violated(candidate.trace, (), error.message, error.name)
                verdicts.setdefault(ClaimKind.EVALUATION.value, verdict)
                outcome = Inconclusive(Reason.EVALUATION)
            if isinstance(outcome, tuple):
                lassos.add_fairness(outcome)
                continue
            verdicts[candidate.name] = outcome
            queries = tuple(each for each in queries if each.name != candidate.name)
            if isinstance(outcome, Violated) and not options.keep_going:
                return Inconclusive(Reason.STOPPED)
        if not queries:
            break
        if length < depth:
            lassos.add_step()
    return Inconclusive(Reason.DEPTH)


def _add_bad_prefixes(
    spec: PreparedSpec,
    lassos: LassoSearch,
    queries: tuple[LtlQuery, ...],
    prefixes: dict[str, Violated],
) -> Unknown | None:
    """Add a bad prefix of the current length for each claim that has none yet."""
    while True:
        prefix = lassos.find_bad_prefix([each for each in queries if each.name not in prefixes])
        if prefix is None or isinstance(prefix, Unknown):
            return prefix
        name = prefix.name
        prefixes[name] = confirm_bad_prefix(spec.program, name, prefix.binding, prefix.trace)
