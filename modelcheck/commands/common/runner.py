"""Shared driver: load each requested spec, run an engine on it and build the outcome.

The one place that joins the front end, an engine and what the reports are made from.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass, replace
from functools import partial
from typing import Protocol, TypeAlias, TypeVar

from modelcheck.commands.common.errors import (
    TimeoutBeforeLoad,
    UnknownConstraint,
    UnknownProperty,
)
from modelcheck.commands.common.exit_status import InconclusiveError, spec_status
from modelcheck.commands.common.isolation import stream_isolated
from modelcheck.commands.common.loader import (
    NoteCallback,
    PreparedSpec,
    Target,
    applicable_parameters,
    load_target,
    prepare_spec,
    targets,
    with_model,
)
from modelcheck.commands.common.rejected_spec import RejectedSpec
from modelcheck.commands.common.request import CheckRequest
from modelcheck.commands.common.unused_ghosts import unused_ghost_warning
from modelcheck.explicit.cpython.claims import check_assumptions
from modelcheck.explicit.limits import (
    LimitMonitor,
    TimeLimitExceeded,
)
from modelcheck.frontend.loader.loader import LoadedFile, SpecClass
from modelcheck.host.supervisor import ProgressCallback
from modelcheck.ir.claims import IMPLICIT_CLAIMS, ClaimKind
from modelcheck.ir.module import Module
from modelcheck.manifests.parameters import RawParameters
from modelcheck.report.results.outcome import Outcome, Timings
from modelcheck.semantics.results.verdict import (
    AssumptionResult,
    CoverResult,
    Inconclusive,
    Limits,
    Method,
    PropertyResult,
    Reason,
    Result,
    Statistics,
)
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.spelling import did_you_mean

_T = TypeVar("_T")

SpecResult: TypeAlias = Outcome | RejectedSpec

Engine: TypeAlias = Callable[[PreparedSpec], Result]
"""Looks at a spec whose assumptions hold, or at a variant."""


class Request(Protocol):
    """What every call has that names specs."""

    @property
    def spec(self) -> str:
        """The file, class or folder."""
        ...

    @property
    def given(self) -> RawParameters:
        """The parameters."""
        ...

    @property
    def limits(self) -> Limits:
        """Where the work ends."""
        ...

    @property
    def tell(self) -> NoteCallback:
        """Hears what of a folder is passed over."""
        ...


@dataclass(frozen=True)
class SpecContext:
    """A class in an executed file, and when the work on it began."""

    target: Target
    given: RawParameters
    file: LoadedFile
    spec: SpecClass
    limits: Limits
    start: float
    on_progress: ProgressCallback | None


def for_each_spec(
    request: Request,
    work: Callable[[SpecContext], Iterator[SpecResult]],
    model: str | None = None,
    on_progress: ProgressCallback | None = None,
) -> Iterator[SpecResult]:
    """Run `work` on each requested spec, until Ctrl-C; `model` names a model of the manifest.

    Each file of a folder gets a child process, so `request` and `work` must be picklable.  A single
    file runs in this process, which the caller has set aside for it.
    """
    for target in targets(request.spec, request.tell):
        run = partial(_of_target, target, request, work, model)
        results = (
            stream_isolated(_shown(target), run, on_progress)
            if target.of_folder
            else run(on_progress)
        )
        for found in results:
            yield found
            if isinstance(found, Outcome) and found.result.stopped is Reason.INTERRUPTED:
                return


def run_engine(
    request: CheckRequest, engine: Callable[[PreparedSpec, LoadedFile], Result]
) -> Iterator[SpecResult]:
    """Let an engine of another kind look at what the request names, twins aside.

    It is given the spec and its file; where an assumption is false it is asked only if the
    request says so, or of a variant.
    """
    return for_each_spec(request, partial(_run_engine_on_spec, request, engine), request.model)


def _run_engine_on_spec(
    request: CheckRequest, engine: Callable[[PreparedSpec, LoadedFile], Result], one: SpecContext
) -> Iterator[SpecResult]:
    regardless = request.regardless or one.spec.variant is not None
    found = outcome_of(one, lambda spec: engine(spec, one.file), regardless=regardless)
    yield replace(found, model=request.model)


def _of_target(
    target: Target,
    request: Request,
    work: Callable[[SpecContext], Iterator[SpecResult]],
    model: str | None,
    on_progress: ProgressCallback | None,
) -> Iterator[SpecResult]:
    """Do `work` on the classes that `target` means; what is wrong with one spoils no other."""
    start = time.perf_counter()
    try:
        given = with_model(target, request.given, model)
        file, specs = _within(
            request.limits, _shown(target), lambda: load_target(target, given, request.given)
        )
    except (SpecError, ConfigError) as error:
        yield RejectedSpec(_shown(target), error)
        return
    for spec in specs:
        try:
            fits = applicable_parameters(given, spec, request.given)
            limits = request.limits
            yield from work(SpecContext(target, fits, file, spec, limits, start, on_progress))
        except (SpecError, ConfigError) as error:
            yield RejectedSpec(f"{target.path}::{spec.name}", error)
        start = time.perf_counter()


def _within(limits: Limits, spec: str, work: Callable[[], _T]) -> _T:
    """Give what `work` gives, which has to be done before anything can be said of a spec.

    Raises: `InconclusiveError` (MC385) where the time is over first; what `work` raises.
    """
    try:
        return LimitMonitor(limits, None).in_time(work)
    except TimeLimitExceeded:
        raise InconclusiveError(TimeoutBeforeLoad(spec)) from None


def _shown(target: Target) -> str:
    return f"{target.path}{'' if target.class_name is None else f'::{target.class_name}'}"


def check_names(spec: PreparedSpec, names: tuple[str, ...]) -> None:
    """Make sure that `names` are claims or covers of `spec`.

    Raises: `ConfigError` (MC301) for those that are not.
    """
    module = spec.loaded.module
    mapping = [each.name for each in module.refinements]
    known = [each.name for each in module.claims if each.kind.is_selectable]
    known += [*(each.name for each in module.temporal), *mapping, *IMPLICIT_CLAIMS]
    unknown = [name for name in names if name not in known]
    present = ", ".join(f"`{name}`" for name in known)
    findings = [
        UnknownProperty(
            module.name, name, present, did_you_mean(name, known) or "name one of these"
        )
        for name in unknown
    ]
    if findings:
        raise ConfigError(*findings)


def check_constraints(spec: PreparedSpec, names: tuple[str, ...]) -> None:
    """Make sure that `names` are constraints of `spec`.

    Raises: `ConfigError` (MC386) for those that are not.
    """
    module = spec.loaded.module
    known = [each.name for each in module.of_kind(ClaimKind.CONSTRAINT)]
    present = ", ".join(f"`{name}`" for name in known) or "none"
    otherwise = "name one of these" if known else "leave `--within` out: no state is cut off"
    findings = [
        UnknownConstraint(module.name, name, present, did_you_mean(name, known) or otherwise)
        for name in names
        if name not in known
    ]
    if findings:
        raise ConfigError(*findings)


def outcome_of(
    opened: SpecContext,
    engine: Engine,
    *,
    regardless: bool,
    lemmas: Collection[str] | None = None,
    lists_lemmas: bool = False,
) -> Outcome:
    """Run `engine` on the class, or say that nothing was explored since an assumption is false.

    `regardless` runs it all the same.  Where `lemmas` are named, the class is looked at as one that
    has no others; with `lists_lemmas`, a second search checks these.
    """
    before = time.perf_counter() - opened.start

    def prepared() -> tuple[PreparedSpec, tuple[AssumptionResult, ...]]:
        spec = prepare_spec(opened.target, opened.given, opened.file, opened.spec)
        return spec, check_assumptions(spec.program)

    name = f"{opened.target.path}::{opened.spec.name}"
    spec, assumed = _within(opened.limits.after(before), name, prepared)
    skipped: list[str] = []
    whole = spec
    if lemmas is not None:
        skipped = [c.name for c in whole.loaded.module.claims if c.lemma and c.name not in lemmas]
        spec = whole.with_lemmas(lemmas)
    module = spec.loaded.module
    start = time.perf_counter()
    if regardless or all(each.holds for each in assumed):
        result = engine(spec)
        result = replace(result, note=result.note or _false_abstract_assumptions(spec, result))
        if result.unread:
            result = replace(
                result, note=result.note or unused_ghost_warning(spec.spec, module, result)
            )
    else:
        result = _skipped_result(spec.loaded.module, assumed)
    skipped_results: tuple[PropertyResult, ...] = ()
    if skipped and lists_lemmas:
        # With more claims to violate, this search ends no later than the first.
        skipped_results = tuple(each for each in engine(whole).properties if each.name in skipped)
    end = time.perf_counter()
    verdict, reason, exit_code = spec_status(result)
    return Outcome(
        spec=spec.spec,
        spec_hash=spec.loaded.hash,
        module=spec.loaded.module,
        sources=spec.loaded.sources,
        result=result,
        verdict=verdict,
        reason=reason,
        exit_code=exit_code,
        seconds=Timings(before + spec.seconds, end - start, end - opened.start),
        engine=result.engine,
        given=spec.given,
        skipped_lemmas=skipped_results,
    )


def _false_abstract_assumptions(spec: PreparedSpec, result: Result) -> str | None:
    """Say which assumptions of refined specs are false where this one's hold."""
    if not all(each.holds for each in result.assumptions):
        return None
    said: list[str] = []
    for each in result.matched:
        assumed = check_assumptions(spec.program.abstract[each.name])
        false = [assumption.name for assumption in assumed if not assumption.holds]
        if false:
            claimed = f"what is claimed of {each.abstract} may be false here"
            said.append(f"{claimed}: it assumes {', '.join(false)}")
    return "; ".join(said) or None


def _skipped_result(module: Module, assumed: tuple[AssumptionResult, ...]) -> Result:
    """Give the result of not looking, since an assumption is false."""
    reason = Reason.ASSUMPTION
    wanted = [(each.name, each.kind) for each in module.claims if each.kind.has_counterexamples]
    wanted += [(each.name, ClaimKind.TEMPORAL) for each in module.temporal]
    wanted += [(each.name, ClaimKind.REFINEMENT) for each in module.refinements]
    return Result(
        method=Method.EXHAUSTIVE,
        figures=Statistics(0, 0, 0),
        complete=False,
        stopped=reason,
        properties=tuple(PropertyResult(name, kind, Inconclusive(reason)) for name, kind in wanted),
        covers=tuple(CoverResult(each.name, None, ()) for each in module.of_kind(ClaimKind.COVER)),
        actions=(),
        assumptions=assumed,
    )
