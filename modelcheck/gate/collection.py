"""Collect the gate's jobs: one for each model of each spec and variant."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING

from modelcheck.commands.common.exit_status import exit_of, to_declare
from modelcheck.commands.common.loader import Target, applicable_parameters, load_target, twins
from modelcheck.frontend.claim_digest import claim_digest, user_modules
from modelcheck.frontend.errors.loading import InvalidSortSize, SeveralSpecs, WrongLength
from modelcheck.frontend.exempt_claims import exempt_claims
from modelcheck.frontend.syntax.parser import parse, read_source
from modelcheck.gate.cache import source_digest
from modelcheck.gate.comparison import unknown_name
from modelcheck.gate.job import Job
from modelcheck.gate.manifest_warnings import manifest_warnings
from modelcheck.gate.variant_check import format_claim_names
from modelcheck.manifests.discovery import DiscoveryResult, discover, format_paths
from modelcheck.manifests.errors import (
    ClaimsChanged,
    FewerThanDeclared,
    NoSpecBeside,
    NothingRuns,
    OtherBreaks,
    UnlistedVariant,
)
from modelcheck.manifests.folder import FolderManifest
from modelcheck.manifests.manifest import TimeClass, expect_violations
from modelcheck.manifests.parser import DEFAULT_MODEL, manifest_path, read_manifest
from modelcheck.manifests.toml_spans import file_span
from modelcheck.report.results.gate import GateRow, SkippedModel
from modelcheck.source.diagnostic import ConfigError, Diagnostic, SpecError
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.span import NO_SPAN

if TYPE_CHECKING:
    from modelcheck.frontend.loader.loader import LoadedFile, SpecClass
    from modelcheck.manifests.manifest import Expectation, Manifest, Model
    from modelcheck.manifests.parameters import RawParameters


@dataclass(frozen=True)
class Plan:
    """What a gate has to run, in a fixed order; what cannot be run is a row with the reason."""

    steps: tuple[Job | GateRow, ...]
    not_run: tuple[SkippedModel, ...]
    notes: tuple[str, ...]
    """What of a folder was passed over."""
    unmissed: tuple[str, ...] = ()
    """What could be lost without a red run, since no manifest speaks of it."""
    specs: tuple[Path, ...] = ()
    """The files of the specs."""
    folder: FolderManifest | None = None
    """The manifest of the folder itself, if it has one."""


def collect_jobs(path: Path, *, slow: bool) -> Plan:
    """Give what is to be run under `path`, a folder or one spec.  `slow` takes slow models too.

    Raises: `ConfigError` when there is no such folder (MC101), no spec in it (MC102), or the
    manifest of a folder is wrong.
    """
    if path.is_file():
        steps = tuple(_of_spec(path, slow=slow))
        return Plan(_to_run(steps), _slow(steps), (), specs=(path,))
    folder = discover(path)
    found = {each: tuple(_of_spec(each, slow=slow)) for each in folder.specs}
    steps = tuple(step for each in found.values() for step in each)
    too_few = [row for each in folder.declared for row in _too_few(each, found)]
    run = (*_to_run(steps), *_orphan_manifests(folder), *too_few)
    jobs = {spec: [each for each in of if isinstance(each, Job)] for spec, of in found.items()}
    notes = tuple(manifest_warnings(path, folder.declared, jobs, slow=slow))
    own = next((each for each in folder.declared if each.folder == path), None)
    return Plan(run, _slow(steps), folder.notes, notes, folder.specs, own)


def _to_run(steps: tuple[Job | GateRow | SkippedModel, ...]) -> tuple[Job | GateRow, ...]:
    return tuple(each for each in steps if not isinstance(each, SkippedModel))


def _slow(steps: tuple[Job | GateRow | SkippedModel, ...]) -> tuple[SkippedModel, ...]:
    return tuple(each for each in steps if isinstance(each, SkippedModel))


def _of_spec(path: Path, *, slow: bool) -> Iterator[Job | GateRow | SkippedModel]:
    try:
        source = read_source(path, str(path))
        if not manifest_path(path).exists():
            parse(source)  # what is not Python needs a cure before a manifest
        yield from _jobs(path, slow=slow)
    except (SpecError, ConfigError) as error:
        yield error_row(str(path), None, error)


def error_row(spec: str, model: str | None, error: SpecError | ConfigError) -> GateRow:
    """Give the row of what cannot be run."""
    return GateRow(spec, model, None, None, None, 0.0, error.diagnostics, exit_of(error))


def _jobs(path: Path, *, slow: bool) -> Iterator[Job | GateRow | SkippedModel]:
    manifest = read_manifest(path)
    default = next(each for each in manifest.models if each.name == DEFAULT_MODEL)
    file, main, known = classes_of(path, default)
    if findings := tuple(_variant_mismatches(path, manifest, main, known)):
        yield GateRow(str(path), None, None, None, None, 0.0, findings, ExitCode.UNREACHED)
        return
    if not slow and all(each.time is TimeClass.SLOW for each in manifest.models):
        raise ConfigError(NothingRuns(manifest.path, span=file_span(manifest.path)))
    changed, text = tuple(_other_claims(manifest, file, main)), source_digest(file)
    for model in manifest.models:
        if model.time is TimeClass.SLOW and not slow:
            yield SkippedModel(f"{path}::{main.name}", model.name)
            continue
        given, claims, is_slow = model.parameters, manifest.claims, model.time is TimeClass.SLOW
        yield Job(
            path, main.name, model.name, given, model.expected, claims, changed, text, is_slow
        )
        changed = ()  # it is said once
        for name, expected in _twins(model, known):
            given = applicable_parameters(model.parameters, known[name])
            yield Job(path, name, model.name, given, expected, claims, text=text, is_slow=is_slow)


def _twins(model: Model, known: dict[str, SpecClass]) -> Iterator[tuple[str, Expectation]]:
    """Give the twins of a model, and what each must give: where it is brief, what they declare."""
    yield from model.twins
    if _speaks_of_twins(model):
        return
    for name, twin in known.items():
        yield name, default_variant_expectation(twin)


def default_variant_expectation(twin: SpecClass) -> Expectation:
    """Give what a twin must give of which no manifest speaks: it breaks what it declares."""
    return expect_violations(twin.breaks, exempt_claims(twin.cls), twin.span)


def _speaks_of_twins(model: Model) -> bool:
    """Tell whether a model says what twins must give; a brief `default` need not."""
    return bool(model.twins) or model.name != DEFAULT_MODEL or not model.expected.is_brief


def _other_claims(manifest: Manifest, file: LoadedFile, main: SpecClass) -> Iterator[Diagnostic]:
    """Find that a spec does not ask what it asked when its manifest was written."""
    asked = claim_digest(file, main.cls)
    if manifest.claims not in {None, asked}:
        files = format_paths([Path(each.source.path) for each in user_modules(file).values()])
        look = f"look at what has changed in {files}; if that is as it should be, "
        advice = f'{look if manifest.claims else ""}write `claims = "{asked}"`'
        yield ClaimsChanged(main.name, advice, span=manifest.place)


def classes_of(path: Path, model: Model) -> tuple[LoadedFile, SpecClass, dict[str, SpecClass]]:
    """Give a file, its one spec, and the twins of that."""
    try:
        file, (main,) = load_target(Target(path, None), model.parameters)
    except ConfigError as error:
        raise locate_in_manifest(error, model.expected, model.parameters) from None
    except SpecError as error:
        raise SpecError(*map(_one_each, error.diagnostics)) from None
    return file, main, {each.name: each for each in twins(file, main)}


def _one_each(finding: Diagnostic) -> Diagnostic:
    """Say of several specs in a file that each needs its own, as a manifest speaks of one."""
    if isinstance(finding, SeveralSpecs):
        return replace(finding, advice="give each spec a file and a manifest of its own")
    return finding


def locate_in_manifest(
    error: ConfigError, expected: Expectation, given: RawParameters
) -> ConfigError:
    """Give the error at the parameters in the manifest, if it is about those or has no place."""
    place, names = expected.place("parameters"), dict(given)

    def is_about_given(found: Diagnostic) -> bool:
        return isinstance(found, InvalidSortSize | WrongLength) and found.name in names

    return ConfigError(
        *(
            replace(each, span=place) if each.span == NO_SPAN or is_about_given(each) else each
            for each in error.diagnostics
        )
    )


def _variant_mismatches(
    path: Path, manifest: Manifest, main: SpecClass, known: dict[str, SpecClass]
) -> Iterator[Diagnostic]:
    """Find where the twins of the manifest are not those of the spec."""
    for model in manifest.models:
        listed = dict(model.twins)
        for name, expected in model.twins:
            place = expected.place("")
            if name not in known:
                yield unknown_name(main.name, "twin", name, list(known), place)
                continue
            breaks = known[name].breaks
            violated = tuple(claim for claim, _ in expected.violated)
            if set(breaks) != set(to_declare(violated, breaks, exempt_claims(known[name].cls))):
                place = expected.place("violated")
                yield OtherBreaks(
                    name, format_claim_names(violated), format_claim_names(breaks), span=place
                )
        if model.name == DEFAULT_MODEL and _speaks_of_twins(model):
            place = model.expected.place("")
            yield from (
                UnlistedVariant(main.name, n, str(path), span=place)
                for n in known
                if n not in listed
            )


def _orphan_manifests(folder: DiscoveryResult) -> Iterator[GateRow]:
    """Give the manifests that stand beside no spec, be it one that is left out."""
    known = {manifest_path(each) for each in (*folder.specs, *folder.left_out)}
    for each in folder.tables:
        if each not in known and _speaks_of_models(each):
            spec = each.with_suffix(".py")
            finding = NoSpecBeside(str(each), str(spec), span=file_span(str(each)))
            yield error_row(str(each), None, ConfigError(finding))


def _speaks_of_models(path: Path) -> bool:
    """Tell whether a file may be a manifest, in whatever encoding of Unicode."""
    return b"[models" in path.read_bytes().replace(b"\0", b"")


def _too_few(
    declared: FolderManifest, found: Mapping[Path, tuple[Job | GateRow | SkippedModel, ...]]
) -> Iterator[GateRow]:
    """Say where there are fewer specs or runs than a folder declares.

    A spec that is refused has no runs: that is said of the spec.
    """
    below = {path: steps for path, steps in found.items() if path.is_relative_to(declared.folder)}
    steps = [each for one in below.values() for each in one]
    runs = sum(isinstance(each, Job) for each in steps)
    is_whole = not any(isinstance(each, GateRow) for each in steps)
    counts = [("leastSpecs", declared.least_specs, len(below))]
    counts += [("leastRuns", declared.least_runs, runs)] if is_whole else []
    findings = tuple(
        FewerThanDeclared(key, least, str(declared.folder), number, span=declared.places[key])
        for key, least, number in counts
        if number < least
    )
    if findings:
        yield GateRow(str(declared.path), None, None, None, None, 0.0, findings, ExitCode.UNREACHED)
