"""Bounded liveness checking: find lassos with z3, adding fairness constraints lazily.

Fairness is asked for as it is needed.  Where a set of steps objects to a run, the next ones are
fair to it.  A bad prefix is reported for a claim that has no lasso within the bound.
"""

from __future__ import annotations

from collections.abc import Callable

from modelcheck.commands.bmc_vacuity import vacuous_claims
from modelcheck.commands.common.loader import PreparedSpec
from modelcheck.explicit.cpython.temporal_claims import PropositionError
from modelcheck.explicit.liveness.lasso_validation import confirmed_prefix, validate_lasso
from modelcheck.explicit.liveness.result import LivenessResult
from modelcheck.explicit.options import Options
from modelcheck.ir.claims import ClaimKind
from modelcheck.semantics.results.vacuity import Untested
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
from modelcheck.symbolic.smt.cancellation import CancelledError
from modelcheck.symbolic.smt.integers import TooWideError
from modelcheck.symbolic.smt.solver import Deadline, Unknown
from modelcheck.symbolic.values.algebra import EncodingError


def check_liveness_bounded(
    spec: PreparedSpec,
    steps: SpecialisedTransitions,
    options: Options,
    depth: int,
    clock: Deadline,
    observe: Callable[[int], None],
) -> LivenessResult:
    """Give what runs of up to `depth` steps say of the claims about whole runs.

    `steps` are those of the spec.  `observe` is told each length before runs of it are looked at.
    """
    module, names = spec.loaded.module, options.properties
    asked = [each.name for each in module.temporal if names is None or each.name in names]
    if not asked:
        return LivenessResult(())
    found: dict[str, Verdict] = {}
    prefixes: dict[str, Violated] = {}
    untested: tuple[Untested, ...] = ()
    try:
        lassos = LassoSearch(steps, module, names, clock)
        otherwise = _search_lassos(spec, options, lassos, depth, observe, found, prefixes)
        if isinstance(otherwise, Holds) or otherwise == Inconclusive(Reason.CONSTRAINT):
            left = {*asked} - {*found, *prefixes}
            claims = [each for each in module.temporal if each.name in left]
            untested = vacuous_claims(spec, steps, claims, clock, is_cut=lassos.is_cut)
    except (EncodingError, TooWideError):
        otherwise = Inconclusive(Reason.BEYOND)
    except CancelledError as error:
        otherwise = Inconclusive(error.reason)
    except MemoryError:
        otherwise = Inconclusive(Reason.MEMORY)
    except KeyboardInterrupt:
        otherwise = Inconclusive(Reason.INTERRUPTED)
    raising = [
        PropertyResult(name, ClaimKind.EVALUATION, verdict)
        for name, verdict in found.items()
        if name not in asked
    ]
    known = prefixes | found
    judged = (
        PropertyResult(each, ClaimKind.TEMPORAL, known.get(each, otherwise)) for each in asked
    )
    return LivenessResult((*judged, *raising), untested)


def _search_lassos(
    spec: PreparedSpec,
    options: Options,
    lassos: LassoSearch,
    depth: int,
    observe: Callable[[int], None],
    found: dict[str, Verdict],
    prefixes: dict[str, Violated],
) -> Verdict:
    """Add verdicts to `found`, and bad prefixes to `prefixes`; give that on all other claims."""
    questions: tuple[LtlQuery, ...] = lassos.questions
    for length in range(depth + 1):
        observe(length)
        goes_on = _add_bad_prefixes(spec, lassos, questions, prefixes) or lassos.stay_within()
        if isinstance(goes_on, Unknown):
            return Inconclusive(goes_on.reason)
        if not goes_on:
            cutoff = Reason.CONSTRAINT if lassos.is_cut else None
            return Completeness(Method.BOUNDED, cutoff).verdict()
        while questions:
            candidate = lassos.find(questions) or lassos.find_raising(questions)
            if candidate is None:
                break
            if isinstance(candidate, Unknown):
                return Inconclusive(candidate.reason)
            try:
                judged = validate_lasso(
                    spec.program, candidate.name, candidate.binding, candidate.trace, candidate.loop
                )
            except PropositionError as error:
                verdict = Violated(candidate.trace, (), error.message, error.name)
                found.setdefault(ClaimKind.EVALUATION.value, verdict)
                judged = Inconclusive(Reason.EVALUATION)
            if isinstance(judged, tuple):
                lassos.add_fairness(judged)
                continue
            found[candidate.name] = judged
            questions = tuple(each for each in questions if each.name != candidate.name)
            if isinstance(judged, Violated) and not options.keep_going:
                return Inconclusive(Reason.STOPPED)
        if not questions:
            break
        if length < depth:
            lassos.extend()
    return Inconclusive(Reason.DEPTH)


def _add_bad_prefixes(
    spec: PreparedSpec,
    lassos: LassoSearch,
    questions: tuple[LtlQuery, ...],
    prefixes: dict[str, Violated],
) -> Unknown | None:
    """Add a bad prefix of the current length for each claim that has none yet."""
    while True:
        found = lassos.find_bad_prefix([each for each in questions if each.name not in prefixes])
        if found is None or isinstance(found, Unknown):
            return found
        name = found.name
        prefixes[name] = confirmed_prefix(spec.program, name, found.binding, found.trace)
