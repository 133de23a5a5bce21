"""Implementation of `mc check`: model-check each spec and its variants."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TypeAlias

from modelcheck.commands.common.engines import explore, preload_engines
from modelcheck.commands.common.errors import ExclusiveOptions
from modelcheck.commands.common.exit_status import compare_violations, variant_status
from modelcheck.commands.common.loader import (
    PreparedSpec,
    applicable_parameters,
    lemmas_shown_first,
    own_parameters,
    select_variants,
)
from modelcheck.commands.common.rejected_spec import RejectedSpec
from modelcheck.commands.common.request import CheckRequest
from modelcheck.commands.common.runner import (
    SpecContext,
    SpecResult,
    check_constraints,
    check_names,
    for_each_spec,
    outcome_of,
)
from modelcheck.explicit.explanation.explainer import first_doomed_step
from modelcheck.explicit.limits import (
    Observer,
)
from modelcheck.explicit.options import Options
from modelcheck.frontend.loader.loader import SpecClass
from modelcheck.host.supervisor import ProgressCallback
from modelcheck.manifests.parameters import RawParameters
from modelcheck.report.results.outcome import Outcome
from modelcheck.semantics.results.state_constraints import relative_to_constraints
from modelcheck.semantics.results.verdict import Result, Violated
from modelcheck.source.diagnostic import ConfigError, SpecError

Search: TypeAlias = Callable[[PreparedSpec, Options, ProgressCallback | None], Result]
"""Looks at a spec for what the options say."""


def check(request: CheckRequest, observer: Observer | None = None) -> Iterator[SpecResult]:
    """Check what the request names, one spec after the other; each twin after its spec.

    Raises: `ConfigError` when the request makes no sense before any spec is opened.
    """
    if Path(request.spec).is_dir():
        preload_engines()
    return check_with(request, partial(_explicit_search, request), observer)


def _explicit_search(
    request: CheckRequest, spec: PreparedSpec, options: Options, observer: Observer | None
) -> Result:
    result = explore(spec, options, request.means, observer)
    return _add_points_of_no_return(spec, result) if request.has_pictures else result


def _add_points_of_no_return(spec: PreparedSpec, result: Result) -> Result:
    """Say of each run that breaks a claim after which step it cannot be averted any more."""
    return replace(
        result,
        properties=tuple(
            replace(each, verdict=replace(found, lost=first_doomed_step(spec.program, each, found)))
            if isinstance(found := each.verdict, Violated)
            else each
            for each in result.properties
        ),
    )


def check_with(
    request: CheckRequest, search: Search, on_progress: ProgressCallback | None = None
) -> Iterator[SpecResult]:
    """Check as `check` does, by a search of another kind; its means are not asked for."""
    if request.properties and request.variant is not None:
        why = "a variant is checked against all claims"
        raise ConfigError(ExclusiveOptions("--property", "--variant", why))
    work = partial(_spec, request=request, search=search)
    yield from for_each_spec(request, work, request.model, on_progress)


def _spec(opened: SpecContext, request: CheckRequest, search: Search) -> Iterator[SpecResult]:
    options = Options(
        request.limits,
        request.keep_going,
        frozenset(request.properties) if request.properties else None,
        request.needs_fairness,
        request.has_pictures,
    )
    beside = select_variants(opened.target.path, opened.file, opened.spec, request.variant)

    def engine(spec: PreparedSpec) -> Result:
        check_names(spec, request.properties)
        check_constraints(spec, request.within)
        found = search(spec, _with_remaining_time(options, opened), opened.on_progress)
        return relative_to_constraints(found, spec.loaded.module, request.within)

    if not request.is_alone:
        regardless = request.regardless or opened.spec.variant is not None
        ends_early = not (request.keep_going or request.properties)
        lemmas = lemmas_shown_first(opened.spec) if ends_early else None
        found = outcome_of(
            opened, engine, regardless=regardless, lemmas=lemmas, lists_lemmas=request.lists_lemmas
        )
        found = replace(found, model=request.model)
        if request.variant is not None and not (beside or opened.target.of_folder):
            note = f"{opened.spec.name} declares no variant: nothing shows that its claims can fail"
            found = replace(found, result=replace(found.result, note=found.result.note or note))
        yield found

    for twin in beside:
        given = applicable_parameters(opened.given, twin)
        each = replace(opened, given=given, spec=twin, start=time.perf_counter())
        thorough = partial(_exhaustive_options, each, request, search)
        try:
            found = _apply_expected_violations(outcome_of(each, thorough, regardless=True), twin)
        except (SpecError, ConfigError) as error:
            yield RejectedSpec(f"{opened.target.path}::{twin.name}", error, twin=True)
            continue
        result = replace(
            found.result, note=found.result.note or _note_overridden_parameters(twin, request.given)
        )
        yield replace(found, model=request.model, result=result)


def _exhaustive_options(
    opened: SpecContext, request: CheckRequest, search: Search, spec: PreparedSpec
) -> Result:
    """Look at all there is, as the verdict on a twin asks for."""
    options = _with_remaining_time(Options(request.limits, keep_going=True), opened)
    found = search(spec, options, opened.on_progress)
    return relative_to_constraints(found, spec.loaded.module, request.within)


def _with_remaining_time(options: Options, opened: SpecContext) -> Options:
    """Give the options with the time that is left since the work on a class began."""
    passed = time.perf_counter() - opened.start
    return replace(options, limits=options.limits.after(passed))


def _note_overridden_parameters(twin: SpecClass, called: RawParameters) -> str | None:
    """Say that a twin keeps parameters of its own, where the call has other ones."""
    own = own_parameters(twin)
    kept = [f"{name}={own[name]}" for name, text in called if own.get(name, text) != text]
    return f"{twin.name} keeps {', '.join(kept)}, which it sets itself" if kept else None


def _apply_expected_violations(found: Outcome, twin: SpecClass) -> Outcome:
    breaks = twin.variant.breaks if twin.variant is not None else ()
    helps = {each.name for each in found.module.claims if each.lemma}
    helps |= {each.name for each in found.module.refinements}
    declared = compare_violations(breaks, found.result, frozenset(helps))
    verdict, reason, exit_code = variant_status(found.result, declared)
    return replace(found, verdict=verdict, reason=reason, exit_code=exit_code, declared=declared)
