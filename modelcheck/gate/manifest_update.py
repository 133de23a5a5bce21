"""Compute updated manifests for `mc gate --write`, preserving order and comments."""

from __future__ import annotations

import tomllib
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING, Final

from modelcheck.commands.common.loader import applicable_parameters
from modelcheck.frontend.claim_digest import claim_digest
from modelcheck.gate.cache import source_digest
from modelcheck.gate.collection import classes_of, default_variant_expectation, error_row
from modelcheck.gate.job import Job
from modelcheck.gate.request import GateRequest
from modelcheck.gate.runner import Observer, cached_rows, run_jobs
from modelcheck.gate.summary_pages import render_summary_pages, text_at
from modelcheck.gate.variant_check import breaks_mismatches
from modelcheck.manifests.discovery import discover
from modelcheck.manifests.editing import KeyPath, updated_toml
from modelcheck.manifests.errors import BrokenManifest
from modelcheck.manifests.manifest import Mode, Model, TimeClass, expect_violations
from modelcheck.manifests.parser import (
    DEFAULT_MODEL,
    EXPECTATION_KEYS,
    manifest_path,
    manifest_source,
    read_manifest,
    read_tables,
)
from modelcheck.manifests.toml_spans import file_span
from modelcheck.report.results.gate import GateRow
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.exit_codes import ExitCode

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping
    from pathlib import Path

    from modelcheck.manifests.folder import FolderManifest
    from modelcheck.manifests.manifest import Expectation, Manifest
    from modelcheck.source.toml import TomlValue

_HOLDS: Final = "holds"
_RECORDED: Final = "the manifest records this as the expected result, so the gate will pass"


@dataclass(frozen=True)
class ManifestUpdate:
    """A manifest as it is, and as it would be right; `before` is empty where there is none."""

    path: Path
    before: str
    after: str
    is_page: bool = False
    warnings: tuple[str, ...] = ()


@dataclass(frozen=True)
class UpdatePlan:
    """What is to be written, and the runs of which nothing is known that could be."""

    manifests: tuple[ManifestUpdate, ...]
    failed: tuple[GateRow, ...]


@dataclass(frozen=True)
class _Plan:
    """What has to be run of a spec to know what belongs into its manifest."""

    path: Path
    before: str
    """The text of the manifest before the runs."""
    manifest: Manifest | None
    claims: str
    jobs: dict[tuple[str, str | None], Job]
    """By model and twin; of the spec itself, the twin is `None`."""
    gone: tuple[tuple[str, str], ...]
    """The twins in the manifest that the spec does not have, by model."""


def plan_updates(request: GateRequest, observer: Observer) -> UpdatePlan:
    """Run what the request names, and give the manifests that would be right.

    A manifest says as much as it did; a new one says all.  It stays as it is where a run did not
    come to its end, or a twin does not break what it declares.
    Raises: `ConfigError` when there is no such folder (MC101), or no spec in it (MC102).
    """
    folder = None if request.path.is_file() else discover(request.path)
    paths = [request.path] if folder is None else list(folder.specs)
    plans, failed = list[_Plan](), list[GateRow]()
    for path in paths:
        try:
            plans.append(_plan(path, slow=request.slow))
        except (SpecError, ConfigError) as error:
            failed.append(error_row(str(path), None, error))
    jobs = [job for plan in plans for job in plan.jobs.values()]
    rows = {} if request.fresh else cached_rows(jobs, as_declared=False)
    rest = [job for job in jobs if job not in rows]
    rows |= zip(rest, run_jobs(rest, request, observer), strict=True)
    manifests: list[ManifestUpdate] = []
    for plan in plans:
        own = {key: rows[job] for key, job in plan.jobs.items()}
        wrong = [*filter(None, (_failed_row(job, rows[job]) for job in plan.jobs.values()))]
        failed += wrong
        if not wrong:
            try:
                manifests += _of_spec(plan, own)
            except ConfigError as error:
                failed.append(error_row(str(plan.path), None, error))
    declared = () if folder is None or failed else folder.declared
    for each in declared:
        if each.folder == request.path:
            manifests += _folder_manifest_update(each, {job: rows[job] for job in jobs})
    return UpdatePlan(tuple(manifests), tuple(failed))


def _failed_row(job: Job, row: GateRow) -> GateRow | None:
    """Give the row if no manifest can be made from it, with the reason."""
    if row.found is None:
        return row
    if not job.is_twin:
        return None
    violated = row.found.get("violated")
    names = violated if isinstance(violated, dict) else {}  # without the key, none
    findings = tuple(breaks_mismatches(job.class_name, names, job.expected, job.look))
    return replace(row, findings=findings, exit_code=ExitCode.UNREACHED) if findings else None


def _folder_manifest_update(
    declared: FolderManifest, rows: dict[Job, GateRow]
) -> Iterator[ManifestUpdate]:
    """Give the manifest of a folder with the numbers of its specs and runs, and its pages."""
    source = manifest_source(declared.path)
    if source is None:
        return
    data = dict(read_tables(source).entries)
    runs = sum(not each.is_slow for each in rows)
    numbers = {"leastSpecs": len({each.path for each in rows}), "leastRuns": runs}
    said = {key: number for key, number in numbers.items() if key in declared.places}
    _merge(_table_at(data, ("folder",)), said)
    after = _updated(declared.path, source.text, data)
    if after != source.text:
        yield ManifestUpdate(declared.path, source.text, after)
    for path, page in render_summary_pages(declared, rows.items()):
        before = text_at(path) or ""
        if page != before:
            yield ManifestUpdate(path, before, page, is_page=True)


def _plan(path: Path, *, slow: bool) -> _Plan:
    source = manifest_source(manifest_path(path))
    before, manifest = ("", None) if source is None else (source.text, read_manifest(path))
    place = file_span(str(manifest_path(path)))
    nothing = replace(expect_violations((), frozenset(), place), holds=())
    models = (
        (Model(DEFAULT_MODEL, TimeClass.FAST, Mode.EXHAUSTIVE, (), nothing, ()),)
        if manifest is None
        else manifest.models
    )
    file, main, known = classes_of(path, models[0])
    text = source_digest(file)
    jobs: dict[tuple[str, str | None], Job] = {}
    gone: list[tuple[str, str]] = []
    for model in models:
        listed = [name for name, _ in model.twins]
        gone += [(model.name, name) for name in listed if name not in known]
        if model.time is TimeClass.SLOW and not slow:
            continue
        is_slow = model.time is TimeClass.SLOW
        make = partial(Job, path, text=text, is_slow=is_slow)
        given, expected = model.parameters, model.expected
        jobs[model.name, None] = make(main.name, model.name, given, expected)
        names = [name for name in listed if name in known]
        if model.name == DEFAULT_MODEL:
            names += [name for name in known if name not in listed]
        orbits = {name: each.orbits for name, each in model.twins}
        for name in names:
            own = applicable_parameters(given, known[name])
            expected = replace(default_variant_expectation(known[name]), orbits=orbits.get(name))
            jobs[model.name, name] = make(name, model.name, own, expected)
    return _Plan(path, before, manifest, claim_digest(file, main.cls), jobs, tuple(gone))


def _of_spec(plan: _Plan, rows: dict[tuple[str, str | None], GateRow]) -> Iterator[ManifestUpdate]:
    """Yield the manifest that records `rows`, unless it does already."""
    manifest = plan.manifest
    data: dict[str, TomlValue] = tomllib.loads(plan.before)
    if manifest is None or manifest.claims is not None:
        data["claims"] = plan.claims
    models = {} if manifest is None else {each.name: each.expected for each in manifest.models}
    headers: set[KeyPath] = {("models",)}
    warnings: list[str] = []
    for (model, twin), row in rows.items():
        found, path, expected = dict(row.found or {}), ("models", model), models.get(model)
        headers |= {path, (*path, "twins")}
        if twin is None:
            warnings += _violation_warnings(row, expected)
            if manifest is None or expected is None:
                _merge(_table_at(data, path), {"time": "fast", **found})
            else:
                said = {key: value for key, value in found.items() if _keeps_key(expected, key)}
                table = _table_at(data, () if manifest.is_short else path)
                _merge(table, said, (*EXPECTATION_KEYS, _HOLDS))
        elif expected is None or not expected.is_brief:
            headers.add((*path, "twins", twin))
            _merge(_table_at(data, (*path, "twins", twin)), found, EXPECTATION_KEYS)
    for model, twin in plan.gone:
        twins = _table_at(data, ("models", model, "twins"))
        del twins[twin]
        if not twins:
            del _table_at(data, ("models", model))["twins"]
    after = _updated(manifest_path(plan.path), plan.before, data, headers)
    if after != plan.before:
        yield ManifestUpdate(manifest_path(plan.path), plan.before, after, warnings=tuple(warnings))


def _violation_warnings(row: GateRow, expected: Expectation | None) -> Iterator[str]:
    """Warn if the spec itself violates claims that its manifest does not list as violated yet."""
    violated = (row.found or {}).get("violated")
    declared = {} if expected is None else dict(expected.violated)
    names = violated if isinstance(violated, dict) else {}
    new = ", ".join(f"`{name}`" for name in names if name not in declared)
    if new:
        is_brief = expected is not None and expected.is_brief
        effect = "the gate keeps failing" if is_brief else _RECORDED
        yield f"{row.title} violates {new}, and it is not a variant: {effect}"


def _table_at(data: dict[str, TomlValue], path: KeyPath) -> dict[str, TomlValue]:
    """Return the table at `path`, creating it if it is missing."""
    for key in path:
        inner = data.get(key)
        data[key] = inner = inner if isinstance(inner, dict) else {}
        data = inner
    return data


def _merge(
    table: dict[str, TomlValue], entries: Mapping[str, TomlValue], owned: Collection[str] = ()
) -> None:
    """Set `entries` and delete the other `owned` keys; existing names keep their order."""
    for key in {*owned} - {*entries}:
        table.pop(key, None)
    for key, new in entries.items():
        old = table.get(key)
        if isinstance(old, dict) and isinstance(new, dict):
            _merge(old, new, old)
        elif isinstance(old, list) and isinstance(new, list):
            kept = [each for each in old if each in new]
            table[key] = [*kept, *(each for each in new if each not in kept)]
        else:
            table[key] = new


def _updated(
    path: Path, text: str, data: Mapping[str, TomlValue], headers: Collection[KeyPath] = ()
) -> str:
    """Return `updated_toml`.  Raises: `ConfigError` (MC314) if that fails."""
    try:
        return updated_toml(text, data, headers)
    except ValueError as error:
        why, advice = f"cannot be updated: {error}", "give each table a `[header]` of its own"
        raise ConfigError(
            BrokenManifest(str(path), why, advice, span=file_span(str(path)))
        ) from error


def _keeps_key(expected: Expectation, key: str) -> bool:
    """Tell whether a manifest that said this much has the key."""
    return key in expected.places or not (expected.is_brief or key in {"untested", "vacuous"})
