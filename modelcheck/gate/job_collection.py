"""Collect the gate's jobs, and warn about regressions that the manifests would not detect."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import TypeAlias

from modelcheck.gate.cache import source_digest
from modelcheck.gate.claim_digest import combined_claim_digest, user_modules
from modelcheck.gate.comparison import exempt_claims, format_claim_names, unknown_name_diagnostic
from modelcheck.gate.job import HUNT_MODEL, Job, failed_row
from modelcheck.gate.moved_specs import moved_specs, orphan_manifests
from modelcheck.ir.claims import ClaimNames
from modelcheck.loader.declarations.classes import marks_of
from modelcheck.loader.errors.loading import EachLengthMismatch, InvalidSortSize
from modelcheck.loader.spec_file import LoadedFile, SpecClass
from modelcheck.loader.syntax.parser import parse, read_source
from modelcheck.manifests import errors
from modelcheck.manifests.discovery import discover, format_paths
from modelcheck.manifests.folder_config import FOLDER_MANIFEST, FolderManifest
from modelcheck.manifests.manifest import (
    Expectation,
    HuntedVariant,
    Manifest,
    Model,
    ResultKind,
    TimeClass,
    expect_violations,
)
from modelcheck.manifests.parameters import RawParameters
from modelcheck.manifests.parser import DEFAULT_MODEL, manifest_path, read_manifest
from modelcheck.results.gate import GateRow, SkippedModel
from modelcheck.runner.exit_status import exit_code_for_error, required_breaks
from modelcheck.runner.isolation import call_isolated
from modelcheck.runner.spec_loading import (
    RejectedSpec,
    Target,
    applicable_parameters,
    load_target,
    variant_owners,
)
from modelcheck.source.diagnostic import ConfigError, Diagnostic, SpecError
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import shell_quote
from modelcheck.source.span import NO_SPAN, file_span

_Step: TypeAlias = Job | GateRow | SkippedModel
_Jobs: TypeAlias = Mapping[Path, Sequence[Job]]


@frozen
class GatePlan:
    """The gate's jobs in a fixed order. A spec that cannot be checked has an error row instead."""

    steps: tuple[Job | GateRow, ...]
    skipped: tuple[SkippedModel, ...]
    notes: tuple[str, ...]
    """Notes on skipped paths."""
    warnings: tuple[str, ...] = ()
    """Warnings about regressions that the manifests would not detect."""
    specs: tuple[Path, ...] = ()
    folder: FolderManifest | None = None
    """The manifest of the top-level folder, if any."""


def collect_jobs(path: Path, *, slow: bool) -> GatePlan:
    """Collect the jobs for a folder or a single spec. `slow` includes the slow models.

    Raises: `ConfigError` if the folder does not exist (MC101), contains no spec (MC102), or has an
    invalid folder manifest.
    """
    if path.is_file():
        steps = tuple(_collect_spec_or_error(path, slow=slow))
        return GatePlan(_without_skipped(steps), _skipped_models(steps), (), specs=(path,))
    folder = discover(path)
    moved = moved_specs(folder)
    steps_by_spec = {
        spec: (_moved_row(spec, moved[spec], path),)
        if spec in moved
        else tuple(_collect_spec_or_error(spec, slow=slow))
        for spec in folder.specs
    }
    orphans = [orphan for orphan in orphan_manifests(folder) if orphan not in moved.values()]
    steps = tuple(step for group in steps_by_spec.values() for step in group)
    too_few = [
        row
        for declared in folder.declared
        for row in _check_minimum_counts(declared, steps_by_spec)
    ]
    runnable = (
        *_without_skipped(steps),
        *(_orphan_row(orphan, path if too_few else None) for orphan in orphans),
        *too_few,
    )
    jobs = {
        spec: [step for step in spec_steps if isinstance(step, Job)]
        for spec, spec_steps in steps_by_spec.items()
    }
    warnings = tuple(_manifest_warnings(path, folder.declared, jobs, slow=slow))
    folder_manifest = folder.manifest_of(path)
    runnable = tuple(
        for_pages(step, folder_manifest) if isinstance(step, Job) else step for step in runnable
    )
    return GatePlan(
        runnable, _skipped_models(steps), folder.notes, warnings, folder.specs, folder_manifest
    )


def for_pages(job: Job, folder: FolderManifest | None) -> Job:
    """Have `job` count its states if the folder has a summary page that shows them."""
    is_shown = folder is not None and folder.pages is not None and not job.is_variant
    return replace(job, counts_states=True) if is_shown and not job.is_slow else job


def _without_skipped(steps: tuple[_Step, ...]) -> tuple[Job | GateRow, ...]:
    return tuple(step for step in steps if not isinstance(step, SkippedModel))


def _skipped_models(steps: tuple[_Step, ...]) -> tuple[SkippedModel, ...]:
    return tuple(step for step in steps if isinstance(step, SkippedModel))


def _collect_spec_or_error(path: Path, *, slow: bool) -> Iterator[_Step]:
    try:
        source = read_source(path, str(path))
        if not manifest_path(path).exists():
            parse(source)  # report a syntax error before a missing manifest
        yield from call_isolated(str(path), _list_jobs, path, slow)
    except (SpecError, ConfigError) as error:
        yield error_row(str(path), None, error)


def error_row(spec: str, model: str | None, error: SpecError | ConfigError) -> GateRow:
    """Return the result row for a spec or model that could not be checked."""
    return failed_row(spec, model, error.diagnostics, exit_code_for_error(error))


def rejected_row(job: Job, rejected: RejectedSpec) -> GateRow:
    """Return the result row of a job whose spec was rejected."""
    error = rejected.error
    if isinstance(error, ConfigError):
        error = locate_in_manifest(error, job.expected, job.parameters)
    return replace(error_row(job.spec, job.model, error), exit_code=rejected.exit_code)


def _list_jobs(path: Path, slow: bool) -> list[_Step]:
    return list(_collect_spec_jobs(path, slow=slow))  # A child process cannot send a generator.


def _collect_spec_jobs(path: Path, *, slow: bool) -> Iterator[_Step]:
    manifest = read_manifest(path)
    default = next(model for model in manifest.models if model.name == DEFAULT_MODEL)
    file, specs, variants = load_specs_and_variants(path, default)
    main, siblings = specs[0], {spec.name: spec for spec in specs[1:]}
    models = [model for model in manifest.models if slow or model.time is TimeClass.FAST]
    if diagnostics := (
        *_sibling_mismatches(path, models, [*siblings]),
        *_variant_mismatches(path, manifest, main, variants),
    ):
        has_slow_model = any(model.time is TimeClass.SLOW for model in manifest.models)
        yield replace(failed_row(str(path), None, diagnostics), involves_slow_model=has_slow_model)
        return
    if not models:
        raise ConfigError(errors.NoFastModel(manifest.path, span=file_span(manifest.path)))
    changed, source_hash = tuple(_check_claim_digest(manifest, file, specs)), source_digest(file)
    for model in manifest.models:
        if model.time is TimeClass.SLOW and not slow:
            yield SkippedModel(f"{path}::{main.name}", model.name, model.expected.is_brief)
            continue
        job = model_job(path, model, source_hash, main, model.expected)
        yield replace(job, claim_digest=manifest.claims, diagnostics=changed)
        changed = ()  # report this for the first model only
        for name, expected in model.siblings:
            job = model_job(path, model, source_hash, siblings[name], expected)
            yield replace(job, claim_digest=manifest.claims)
        for name, expected in _variant_expectations(model, manifest, variants):
            job = model_job(path, model, source_hash, variants[name], expected)
            if expected.is_brief:  # That it violates nothing but its `breaks` needs every state.
                job = replace(job, recorded_states=0, may_give_up=False)
            yield replace(job, claim_digest=manifest.claims)
    for hunt in manifest.hunts:
        if hunt.time is TimeClass.SLOW and not slow:
            yield SkippedModel(f"{path}::{hunt.name}", HUNT_MODEL)
        else:
            job = hunt_job(path, hunt, source_hash, variants[hunt.name])
            yield replace(job, claim_digest=manifest.claims)


def hunt_job(path: Path, hunt: HuntedVariant, source_hash: str | None, variant: SpecClass) -> Job:
    """Return the job that hunts for the violations that a variant declares."""
    expected = expect_violations(variant.breaks, frozenset(), hunt.span)
    parameters = applicable_parameters(hunt.parameters, variant)
    job = Job(path, variant.name, HUNT_MODEL, parameters, expected, source_hash=source_hash)
    return replace(job, is_slow=hunt.time is TimeClass.SLOW, hunt_seed=hunt.seed)


def model_job(
    path: Path, model: Model, source_hash: str | None, spec: SpecClass, expected: Expectation
) -> Job:
    """Return the job that checks a spec or one of its variants under `model`."""
    parameters = applicable_parameters(model.parameters, spec)
    job = Job(path, spec.name, model.name, parameters, expected, source_hash=source_hash)
    job = replace(job, drops_dead_messages=model.drops_dead_messages)
    listed = dict(model.variants).get(spec.name)
    job = replace(job, counts_states=expected.distinct is not None or expected.is_partial)
    if not model.resources.is_sharded:
        job = replace(job, recorded_states=(listed or expected).distinct or 0, may_give_up=True)
    return replace(job, is_slow=model.time is TimeClass.SLOW, resources=model.resources)


def _variant_expectations(
    model: Model, manifest: Manifest, variants: dict[str, SpecClass]
) -> Iterator[tuple[str, Expectation]]:
    """Yield the variants of `model` with their expectations; a brief `default` uses `breaks`."""
    yield from model.variants
    if lists_variants(model):
        return
    for name, variant in variants.items():
        if not manifest.is_hunted(name) and name not in dict(model.variants):
            yield name, default_variant_expectation(variant)


def default_variant_expectation(variant: SpecClass) -> Expectation:
    """Return the expectation of an unlisted variant: it violates the claims in its `breaks`."""
    return expect_violations(variant.breaks, exempt_claims(variant.cls), variant.span)


def lists_variants(model: Model) -> bool:
    """Return whether `model` determines which variants are checked; a brief `default` need not."""
    has_counts = any(not expected.is_partial for _, expected in model.variants)
    return has_counts or model.name != DEFAULT_MODEL or not model.expected.is_brief


def _check_claim_digest(
    manifest: Manifest, file: LoadedFile, specs: Sequence[SpecClass]
) -> Iterator[Diagnostic]:
    """Yield a diagnostic if the digest of the claims differs from the manifest's."""
    digest = combined_claim_digest(file, specs)
    if manifest.claims not in {None, digest}:
        files = format_paths([Path(user.source.path) for user in user_modules(file).values()])
        line = f'`claims = "{digest}"`'
        review = f"review the changes in {files}; they give {line}"
        hint = review if manifest.claims else f"write {line}"
        names = "` or `".join(spec.name for spec in specs)
        yield errors.ClaimsChanged(names, hint, span=manifest.claims_span)


def load_specs_and_variants(
    path: Path, model: Model
) -> tuple[LoadedFile, tuple[SpecClass, ...], dict[str, SpecClass]]:
    """Load `path` and return the file, its main specs, and their variants by name."""
    try:
        file, specs = load_target(Target(path, None, selects_each=True), model.parameters)
    except ConfigError as error:
        raise locate_in_manifest(error, model.expected, model.parameters) from None
    return file, specs, {name: file.get_spec(name) for name in variant_owners(file, specs)}


def _sibling_mismatches(
    path: Path, models: Sequence[Model], siblings: list[str]
) -> Iterator[Diagnostic]:
    """Yield a diagnostic unless each model lists exactly the specs that follow the file's first."""
    for model in models:
        listed, span = dict(model.siblings), model.expected.key_span("")
        for name, expected in model.siblings:
            if name not in siblings:
                where = expected.key_span("")
                yield unknown_name_diagnostic(str(path), "further spec", name, siblings, where)
        for name in siblings:
            if name not in listed:
                yield errors.UnlistedVariant(str(path), name, str(path), "spec", span=span)


def locate_in_manifest(
    error: ConfigError, expected: Expectation, parameters: RawParameters
) -> ConfigError:
    """Relocate diagnostics about parameters, or without a span, to the manifest's `parameters`."""
    span, names = expected.key_span("parameters"), dict(parameters)

    def relocate(found: Diagnostic) -> Diagnostic:
        is_size = isinstance(found, InvalidSortSize | EachLengthMismatch) and found.name in names
        return replace(found, span=span) if is_size or found.span == NO_SPAN else found

    return ConfigError(*map(relocate, error.diagnostics))


def _variant_mismatches(
    path: Path, manifest: Manifest, main: SpecClass, variants: dict[str, SpecClass]
) -> Iterator[Diagnostic]:
    """Yield a diagnostic for each disagreement between the manifest's variants and the spec's."""
    for model in manifest.models:
        listed = dict(model.variants)
        for name, expected in model.variants:
            span = expected.key_span("")
            if name not in variants:
                yield unknown_name_diagnostic(main.name, "variant", name, list(variants), span)
                continue
            breaks, violated = _with_same_names(variants[name], [*dict(expected.violated)])
            exempt = exempt_claims(variants[name].cls)
            if set(breaks) != set(required_breaks(violated, breaks, exempt)):
                span = expected.key_span("violated")
                yield errors.BreaksMismatch(
                    name, format_claim_names(violated), format_claim_names(breaks), span=span
                )
        if model.name == DEFAULT_MODEL and lists_variants(model):
            span = model.expected.key_span("")
            yield from (
                errors.UnlistedVariant(main.name, n, str(path), span=span)
                for n in variants
                if n not in listed and not manifest.is_hunted(n)
            )
    broken = [name for name, variant in variants.items() if variant.breaks]
    for hunt in manifest.hunts:
        if hunt.name not in broken:
            yield unknown_name_diagnostic(main.name, "variant", hunt.name, broken, hunt.span)


def _with_same_names(variant: SpecClass, violated: list[str]) -> Iterator[tuple[str, ...]]:
    """Yield the variant's `breaks`, then `violated`, with one spelling for each claim.

    The variant is not lowered yet, so the components' claims are known only if they are mentioned.
    Its job resolves both lists again, and rejects a name that turns out to be ambiguous.
    """
    mentioned = (*variant.breaks, *violated, *dict(variant.aliases).values())
    declared = (*marks_of(variant.cls), *(name for name in mentioned if "." in name))
    for names in (variant.breaks, violated):
        yield ClaimNames(declared, variant.aliases).resolve_all(names)


def orphan_diagnostic(orphan: Path) -> errors.OrphanManifest:
    path = str(orphan)
    return errors.OrphanManifest(path, str(orphan.with_suffix(".py")), span=file_span(path))


def _orphan_row(orphan: Path, short_folder: Path | None) -> GateRow:
    """Return the error for an orphan.  `short_folder` has fewer specs than it declares, if any."""
    diagnostic = orphan_diagnostic(orphan)
    if short_folder is not None:
        write = f"`mc gate {shell_quote(str(short_folder))} --write`"
        advice = f"{diagnostic.advice}, and lower `leastSpecs` and `leastRuns` with {write}"
        diagnostic = replace(diagnostic, advice=advice)
    return error_row(str(orphan), None, ConfigError(diagnostic))


def _moved_row(spec: Path, orphan: Path, folder: Path) -> GateRow:
    advice = (
        f"its spec has moved to `{spec}`; move the manifest to `{manifest_path(spec)}`, "
        f"as `mc gate {shell_quote(str(folder))} --write` does"
    )
    diagnostic = replace(orphan_diagnostic(orphan), advice=advice)
    return error_row(str(spec), None, ConfigError(diagnostic))


def _check_minimum_counts(
    manifest: FolderManifest, steps_by_spec: Mapping[Path, tuple[_Step, ...]]
) -> Iterator[GateRow]:
    """Yield an error row if a folder has fewer specs or jobs than its manifest requires.

    The job count is not checked if a spec was rejected, since that is reported already.
    """
    below = {
        path: steps for path, steps in steps_by_spec.items() if path.is_relative_to(manifest.folder)
    }
    steps = [step for spec_steps in below.values() for step in spec_steps]
    runs = sum(isinstance(step, Job) for step in steps)
    all_loaded = not any(isinstance(step, GateRow) for step in steps)
    counts = [("leastSpecs", manifest.min_specs, len(below))]
    counts += [("leastRuns", manifest.min_runs, runs)] if all_loaded else []
    diagnostics = tuple(
        errors.FewerThanDeclared(
            key, minimum, str(manifest.folder), count, span=manifest.spans[key]
        )
        for key, minimum, count in counts
        if count < minimum
    )
    if diagnostics:
        yield failed_row(str(manifest.path), None, diagnostics)


def _manifest_warnings(
    path: Path, declared: Sequence[FolderManifest], jobs: _Jobs, *, slow: bool
) -> Iterator[str]:
    """Yield a warning, with a fix, for each kind of regression that would go undetected.

    `jobs` maps each spec to its jobs, including those of slow models if `slow` is set.
    """
    yield from _missing_minimum_warnings(path, declared, jobs)
    for manifest in declared:
        yield from _stale_minimum_warnings(manifest, jobs, slow=slow)

    def manifests_with(test: Callable[[Job], bool]) -> str:
        found = [manifest_path(spec) for spec, runs in jobs.items() if any(map(test, runs))]
        return format_paths(found)

    def lacks_untested(job: Job) -> bool:
        is_exhaustive = job.expected.result is not ResultKind.NO_VIOLATION_FOUND
        may_list = is_exhaustive and not (job.is_variant or job.expected.is_partial)
        return may_list and job.expected.untested is None

    if where := manifests_with(lambda job: job.claim_digest is None):
        yield (
            "to detect weakened claims, set "
            f'`claims = ""` at the top of {where}; the gate then prints the digest'
        )
    if where := manifests_with(lacks_untested):
        yield f"to fail when a claim becomes vacuous, set `untested = []` in the models of {where}"
    yield from _duplicate_warnings(jobs)


def _missing_minimum_warnings(
    path: Path, declared: Sequence[FolderManifest], jobs: _Jobs
) -> Iterator[str]:
    counted = [config.folder for config in declared if config.min_specs and config.min_runs]
    if not all(any(spec.is_relative_to(below) for below in counted) for spec in jobs):
        runs = sum(not job.is_slow for own in jobs.values() for job in own)
        settings = f"`leastSpecs = {len(jobs)}` and `leastRuns = {runs}`"
        where = f"under [folder] in `{path / FOLDER_MANIFEST}`"
        yield f"to detect deleted specs, set {settings} {where}"


def _stale_minimum_warnings(declared: FolderManifest, jobs: _Jobs, *, slow: bool) -> Iterator[str]:
    below = [runs for spec, runs in jobs.items() if spec.is_relative_to(declared.folder)]
    counts = [("leastSpecs", declared.min_specs, len(below))]
    counts += [] if slow else [("leastRuns", declared.min_runs, sum(map(len, below)))]
    more = [f"`{key} = {count}`" for key, minimum, count in counts if 0 < minimum < count]
    if more:
        what = f"`{declared.folder}` has more than `{declared.path}` declares"
        yield f"{what}; to detect deletions, set {' and '.join(more)}"


def _duplicate_warnings(jobs: _Jobs) -> Iterator[str]:
    """Yield a warning for identical spec files and for models with identical parameters."""
    texts: dict[bytes, list[Path]] = {}
    for spec, runs in jobs.items():
        if runs:
            texts.setdefault(spec.read_bytes(), []).append(spec)
        models: dict[object, str] = {}
        for run in runs:
            if run.is_variant:
                continue
            first = models.setdefault(
                (frozenset(run.parameters), run.drops_dead_messages), run.model
            )
            if first != run.model:
                where = f"`{run.model}` of `{manifest_path(spec)}`"
                yield f"the model {where} has the parameters of `{first}`, so it is redundant"
    for same in texts.values():
        if len(same) > 1:
            yield f"{format_paths(same)} are identical, so one of them is redundant"
