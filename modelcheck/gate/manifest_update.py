"""Compute updated manifests for `mc gate --write`, preserving order and comments.

`mc gate SPEC --write` generates the manifest from the actual results. It shows a diff, and asks for
confirmation on a terminal. Elsewhere, pass `--yes`.

- A warning names each newly recorded violation of the spec itself, as opposed to a variant. Once a
  violation is the expected result, the gate passes.
- Before the diff, it lists each claim, cover, proof and variant that the gate will no longer check.
  A claim leaves `proved` if it is deleted or violated, or its proof fails.
- For a folder, it moves the manifest of a spec that has moved. It recognises such a spec by its
  file name, or by the digest of its claims. Any other manifest without a spec gets a warning.
- An existing manifest keeps its order, comments, file mode, encoding and line endings. Short names
  and aliases of claims are expanded.
- Nothing is written if the manifest is edited while the command runs or waits (MC373).
- Nothing is written while a variant's violations differ from its `breaks` (MC388).
"""

from __future__ import annotations

import tomllib
from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final

from modelcheck.gate import job_collection
from modelcheck.gate.cache import source_digest
from modelcheck.gate.claim_digest import combined_claim_digest
from modelcheck.gate.comparison import breaks_mismatches
from modelcheck.gate.job import GateRequest, Job
from modelcheck.gate.losses import list_losses, names_under
from modelcheck.gate.moved_specs import moved_specs, orphan_manifests
from modelcheck.gate.runner import GateObserver, cached_rows, run_jobs
from modelcheck.gate.summary_pages import names_under_key, read_page, render_summary_pages
from modelcheck.loader.spec_file import SpecClass
from modelcheck.manifests import manifest as manifest_types
from modelcheck.manifests import parser
from modelcheck.manifests.discovery import discover
from modelcheck.manifests.errors import IncompleteCheck, UnmetExpectation, UnreadableManifest
from modelcheck.manifests.folder_config import FolderManifest
from modelcheck.manifests.manifest import Expectation, Manifest, Model, TimeClass
from modelcheck.manifests.toml_editor import KeyPath, updated_toml
from modelcheck.results.gate import GateRow
from modelcheck.runner.isolation import call_isolated
from modelcheck.source.decoding import TomlValue
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.frozen import frozen
from modelcheck.source.span import file_span

_HOLDS: Final = "holds"
_PROVED: Final = "proved"
_RESULT: Final = "result"
_VIOLATION_RECORDED: Final = (
    "the manifest records this as the expected result, so the gate will pass"
)


@frozen
class ManifestUpdate:
    """The old and new text of a manifest or summary page. `before` is empty for a new file."""

    path: Path
    before: str
    after: str
    is_page: bool = False
    warnings: tuple[str, ...] = ()
    losses: tuple[str, ...] = ()
    """What the gate will no longer check."""
    moved_from: Path | None = None
    """The file that has the text `before`, if that is not `path`."""


@frozen
class UpdatePlan:
    """The files to write, and the checks whose results cannot be recorded."""

    manifests: tuple[ManifestUpdate, ...]
    failed: tuple[GateRow, ...]
    warnings: tuple[str, ...] = ()


@frozen
class _SpecPlan:
    """The jobs needed to regenerate one spec's manifest."""

    path: Path
    moved_from: Path | None
    before: str
    """The manifest's text before the jobs ran."""
    manifest: Manifest | None
    claims: str
    jobs: dict[tuple[str, str | None], Job]
    """Keyed by (model, class); the class is `None` for the file's first spec."""
    removed: tuple[tuple[str | None, str, str], ...]
    """The (model, key, class) of each table whose class is gone.  A hunt has no model."""
    hunts: tuple[Job, ...]
    """They record nothing in the manifest, but count for the folder and its pages."""


def plan_updates(request: GateRequest, observer: GateObserver) -> UpdatePlan:
    """Run the requested checks and return the manifest updates that record their results.

    An existing manifest keeps its level of detail; a new one gets all keys. A manifest is left
    unchanged if a check reached a limit or a variant does not violate what it declares.
    Raises: `ConfigError` if the folder does not exist (MC101) or contains no spec (MC102).
    """
    folder = None if request.path.is_file() else discover(request.path)
    paths = [request.path] if folder is None else list(folder.specs)
    settings = None if folder is None else folder.manifest_of(request.path)
    moved = {} if folder is None else moved_specs(folder)
    orphans = () if folder is None else orphan_manifests(folder)
    left = (job_collection.orphan_diagnostic(x) for x in orphans if x not in moved.values())
    warnings = tuple(f"{orphan.message}; {orphan.help}" for orphan in left)
    plans, failed = list[_SpecPlan](), list[GateRow]()
    for path in paths:
        try:
            plan_jobs = partial(_plan_spec_jobs, path, moved.get(path), settings, slow=request.slow)
            plans.append(call_isolated(str(path), plan_jobs))
        except (SpecError, ConfigError) as error:
            failed.append(job_collection.error_row(str(path), None, error))
    jobs = [job for plan in plans for job in (*plan.jobs.values(), *plan.hunts)]
    reusable = [job for job in jobs if not (request.fresh or job.expected.proved)]
    rows = cached_rows(reusable, as_declared=False)
    uncached = [job for job in jobs if job not in rows]
    rows |= zip(uncached, run_jobs(uncached, request, observer), strict=True)
    # A class that has outgrown its counts is recorded like a new one, as the gate will search it.
    outgrown = [job for job in jobs if job.recorded_states and rows[job].is_partial]
    as_new = [replace(job, recorded_states=0) for job in outgrown]
    rows |= zip(outgrown, run_jobs(as_new, request, observer), strict=True)
    manifests: list[ManifestUpdate] = []
    for plan in plans:
        spec_rows = {key: rows[job] for key, job in plan.jobs.items()}
        failures = [
            row
            for job in (*plan.jobs.values(), *plan.hunts)
            if (row := _unrecordable_row(job, rows[job]))
        ]
        failed += failures
        if not failures:
            try:
                manifests += _spec_manifest_update(plan, spec_rows)
            except ConfigError as error:
                failed.append(job_collection.error_row(str(plan.path), None, error))
    if settings is not None and not failed:
        manifests += _folder_manifest_update(settings, {job: rows[job] for job in jobs})
    return UpdatePlan(tuple(manifests), tuple(failed), warnings)


def _unrecordable_row(job: Job, row: GateRow) -> GateRow | None:
    """Return `row` with its diagnostics if its result must not be recorded, else `None`."""
    if row.found is None:
        if row.stopped is None or job.hunt_seed is not None:
            return row
        # Other differences from the old manifest are not why nothing is written.
        causes = (found for found in row.findings if isinstance(found, IncompleteCheck))
        findings = (*row.violation_findings, *causes)
        return replace(row, findings=findings, exit_code=ExitCode.INCONCLUSIVE)
    if not job.is_variant:
        is_short_form = job.expected.is_brief and bool(
            job.expected.spans.keys() & {_HOLDS, _RESULT}
        )
        return row if row.is_partial and is_short_form else None
    names = names_under_key(row, "violated")
    expected = job.expected.with_full_names(row.names.resolve)
    diagnostics = tuple(breaks_mismatches(job.class_name, names, expected, job.command))
    return replace(row, findings=diagnostics, exit_code=ExitCode.UNREACHED) if diagnostics else None


def _folder_manifest_update(
    declared: FolderManifest, rows: dict[Job, GateRow]
) -> Iterator[ManifestUpdate]:
    """Yield the updates to a folder's minimum counts and summary pages."""
    source = parser.read_manifest_source(declared.path)
    if source is None:
        return
    data = dict(parser.parse_root_table(source).entries)
    runs = sum(not row.is_slow for row in rows)
    counts = {"leastSpecs": len({row.path for row in rows}), "leastRuns": runs}
    entries = {key: number for key, number in counts.items() if key in declared.spans}
    _merge_entries(_ensure_table(data, ("folder",)), entries)
    after = _edit_manifest_text(declared.path, source.text, data)
    if after != source.text:
        yield ManifestUpdate(declared.path, source.text, after)
    for path, page in render_summary_pages(declared, rows.items()):
        before = read_page(path) or ""
        if page != before:
            yield ManifestUpdate(path, before, page, is_page=True)


def _plan_spec_jobs(
    path: Path, moved_from: Path | None, folder: FolderManifest | None, *, slow: bool
) -> _SpecPlan:
    owner = path if moved_from is None else moved_from.with_suffix(".py")
    source = parser.read_manifest_source(parser.manifest_path(owner))
    before, manifest = ("", None) if source is None else (source.text, parser.read_manifest(owner))
    span = file_span(str(parser.manifest_path(path)))
    empty = replace(manifest_types.expect_violations((), frozenset(), span), holds=())
    empty = replace(empty, is_partial=True)  # nothing is recorded yet
    new = Model(parser.DEFAULT_MODEL, TimeClass.FAST, manifest_types.Mode.EXHAUSTIVE, (), empty, ())
    models = (new,) if manifest is None else manifest.models
    hunts = () if manifest is None else manifest.hunts
    file, specs, variants = job_collection.load_specs_and_variants(path, models[0])
    main, siblings = specs[0], {spec.name: spec for spec in specs[1:]}
    source_hash = source_digest(file)
    jobs: dict[tuple[str, str | None], Job] = {}
    removed: list[tuple[str | None, str, str]] = []
    removed += [(None, "hunts", hunt.name) for hunt in hunts if hunt.name not in variants]
    for model in models:
        listed = [name for name, _ in model.variants]
        removed += [(model.name, "twins", name) for name in listed if name not in variants]
        recorded = dict(model.siblings)
        removed += [(model.name, parser.SIBLINGS, x) for x in recorded if x not in siblings]
        if model.time is TimeClass.SLOW and not slow:
            continue
        make_job = partial(_writing_job, path, model, source_hash, folder)
        jobs[model.name, None] = make_job(main, model.expected)
        for name, spec in siblings.items():
            jobs[model.name, name] = make_job(spec, recorded.get(name, empty))
        names = [name for name in listed if name in variants]
        if model.name == parser.DEFAULT_MODEL:
            hunted = [hunt.name for hunt in hunts]
            names += [name for name in variants if name not in (*listed, *hunted)]
        orbits = {name: expected.orbits for name, expected in model.variants}
        for name in names:
            expected = job_collection.default_variant_expectation(variants[name])
            expected = replace(expected, orbits=orbits.get(name))
            jobs[model.name, name] = make_job(variants[name], expected)
    hunt_jobs = tuple(
        job_collection.hunt_job(path, hunt, source_hash, variants[hunt.name])
        for hunt in hunts
        if hunt.name in variants and (slow or hunt.time is TimeClass.FAST)
    )
    digest = combined_claim_digest(file, specs)
    return _SpecPlan(path, moved_from, before, manifest, digest, jobs, tuple(removed), hunt_jobs)


def _writing_job(
    path: Path,
    model: Model,
    source_hash: str | None,
    folder: FolderManifest | None,
    spec: SpecClass,
    expected: Expectation,
) -> Job:
    """Return a job whose result has all that the table of `spec` may record."""
    job = job_collection.model_job(path, model, source_hash, spec, _asking_for_all(expected))
    table = model.expected if job.is_variant else expected
    is_listed = spec.name in dict(model.variants)
    job = replace(job, counts_states=is_listed or not table.is_brief, is_for_writing=True)
    return job_collection.for_pages(job, folder)


def _asking_for_all(expected: Expectation) -> Expectation:
    """Make a partial expectation search past its violations, and require the vacuity checks."""
    return replace(expected, is_partial=False, untested=()) if expected.is_partial else expected


def _spec_manifest_update(
    plan: _SpecPlan, rows: dict[tuple[str, str | None], GateRow]
) -> Iterator[ManifestUpdate]:
    """Yield the manifest that records `rows`, unless it does already."""
    draft = _ManifestDraft(plan)
    for (model, name), row in rows.items():
        job = plan.jobs[model, name]
        if row.is_partial:
            draft.warnings.append(_partial_warning(row))
        if name is None:
            draft.record_main_spec(model, row)
        elif job.is_variant:
            draft.record_variant(model, name, row)
        else:
            draft.record_sibling(model, name, row)
    file = parser.manifest_path(plan.path)
    if (after := draft.finish(file)) != plan.before or plan.moved_from:
        update = ManifestUpdate(file, plan.before, after, warnings=tuple(draft.warnings))
        yield replace(update, losses=draft.losses(), moved_from=plan.moved_from)


class _ManifestDraft:
    """The parsed TOML of a manifest, while results are merged into it.

    The file's first spec is recorded in the table of its model.  The other specs (its siblings)
    and the variants each have a table below that one.
    """

    def __init__(self, plan: _SpecPlan) -> None:
        manifest = plan.manifest
        self._before = plan.before
        self._data: dict[str, TomlValue] = tomllib.loads(plan.before)
        if manifest is None or manifest.claims is not None:
            self._data["claims"] = plan.claims
        self._models = {} if manifest is None else {model.name: model for model in manifest.models}
        """The models as they were recorded before; empty for a new manifest."""
        self._is_short = manifest is not None and manifest.is_short
        self._headers: set[KeyPath] = {("models",)}
        """The tables that are written with a `[header]`, and not inline."""
        self._removed = [*plan.removed]
        self._old_data: dict[str, TomlValue] = tomllib.loads(plan.before)
        """The old manifest, with the full names of claims."""
        self.warnings: list[str] = []

    def record_main_spec(self, model: str, row: GateRow) -> None:
        path = self._model_path(model)
        self._headers |= {(*path, "twins"), (*path, parser.SIBLINGS)}
        if model in self._models:
            self._record_spec(path, row, self._models[model].expected)
        else:
            _ensure_table(self._data, path)["time"] = "fast"
            self._record_spec(path, row, None)

    def record_sibling(self, model: str, name: str, row: GateRow) -> None:
        previous = dict(self._models[model].siblings).get(name) if self._models else None
        self._record_spec((*self._model_path(model), parser.SIBLINGS, name), row, previous)

    def record_variant(self, model: str, name: str, row: GateRow) -> None:
        """Record a variant.  A brief model needs a table only for one whose search is given up."""
        old_model = self._models.get(model)
        if old_model is not None and not row.is_partial:
            previous = dict(old_model.variants).get(name)
            was_partial = previous is not None and previous.is_partial
            if was_partial and not job_collection.lists_variants(old_model):
                self._removed.append((model, "twins", name))
                return
            if old_model.expected.is_brief and not was_partial:
                return
        path = (*self._model_path(model), "twins", name)
        self._headers.add(path)
        _merge_entries(_ensure_table(self._data, path), row.found or {}, parser.EXPECTATION_KEYS)

    def finish(self, file: Path) -> str:
        """Delete the outdated tables, and return the new text.  Raises: `ConfigError` (MC314)."""
        for model, key, name in self._removed:
            path = () if model is None else self._model_path(model)
            model_table = _ensure_table(self._data, path)
            del _ensure_table(model_table, (key,))[name]
            if not model_table[key]:
                del model_table[key]
        return _edit_manifest_text(file, self._before, self._data, self._headers)

    def losses(self) -> tuple[str, ...]:
        """Return what the gate will no longer check.  Requires: `finish` was called."""
        return tuple(list_losses(self._old_data, self._data))

    def _model_path(self, model: str) -> KeyPath:
        return () if self._is_short else ("models", model)

    def _record_spec(self, path: KeyPath, row: GateRow, previous: Expectation | None) -> None:
        """Record a spec that is not a variant, at the level of detail of its `previous` table."""
        self.warnings += _violation_warnings(row, previous)
        entries = row.found or {}
        if previous is not None and not previous.is_partial:
            entries = {key: entries[key] for key in entries if _should_record_key(previous, key)}
            if previous.vacuous is not None and _HOLDS in entries:  # for later temporal claims
                entries.setdefault("vacuous", [])
        if parser.CHECKED in (row.found or {}):  # It has only one level of detail.
            entries = row.found or {}
        self._headers.add(path)
        owned = (*parser.EXPECTATION_KEYS, _HOLDS, parser.CHECKED)
        table = _ensure_table(self._data, path)
        old_table = {} if previous is None else _ensure_table(self._old_data, path)
        _merge_entries(table, entries, owned)
        for key in (_HOLDS, parser.CHECKED, "covers", "unreachable"):  # These get full names.
            old_table[key] = [*map(row.names.resolve, names_under(old_table, key))]
        lost = {*names_under(old_table, _HOLDS)} - {*names_under(table, _HOLDS)}
        unmet = (found for found in row.findings if isinstance(found, UnmetExpectation))
        lost |= {found.name for found in unmet if found.key == _PROVED}
        if proved := names_under(table, _PROVED):
            table[_PROVED] = [name for name in proved if row.names.resolve(name) not in lost]


def _partial_warning(row: GateRow) -> str:
    why = "holds suspended code" if row.has_path_states else "has too many states"
    return f"{row.title} {why}, so only its violations are recorded"


def _violation_warnings(row: GateRow, expected: Expectation | None) -> Iterator[str]:
    """Warn if the spec itself violates claims that its manifest does not list as violated yet."""
    declared = (
        {} if expected is None else dict(expected.with_full_names(row.names.resolve).violated)
    )
    names = names_under_key(row, "violated")
    new = ", ".join(f"`{name}`" for name in names if name not in declared)
    if new:
        is_brief = expected is not None and expected.is_brief
        effect = "the gate keeps failing" if is_brief else _VIOLATION_RECORDED
        yield f"{row.title} violates {new}, and it is not a variant: {effect}"


def _ensure_table(data: dict[str, TomlValue], path: KeyPath) -> dict[str, TomlValue]:
    """Return the table at `path`, creating it if it is missing."""
    for key in path:
        inner = data.get(key)
        data[key] = inner = inner if isinstance(inner, dict) else {}
        data = inner
    return data


def _merge_entries(
    table: dict[str, TomlValue], entries: Mapping[str, TomlValue], owned: Collection[str] = ()
) -> None:
    """Set `entries` and delete the other `owned` keys; existing names keep their order."""
    for key in {*owned} - {*entries}:
        table.pop(key, None)
    for key, new in entries.items():
        old = table.get(key)
        if isinstance(old, dict) and isinstance(new, dict):
            _merge_entries(old, new, old)
        elif isinstance(old, list) and isinstance(new, list):
            kept = [item for item in old if item in new]
            table[key] = [*kept, *(item for item in new if item not in kept)]
        else:
            table[key] = new


def _edit_manifest_text(
    path: Path, text: str, data: Mapping[str, TomlValue], headers: Collection[KeyPath] = ()
) -> str:
    """Return `updated_toml`.  Raises: `ConfigError` (MC314) if that fails."""
    try:
        return updated_toml(text, data, headers)
    except ValueError as error:
        why, advice = f"cannot be updated: {error}", "write each table with its own `[header]`"
        span = file_span(str(path))
        raise ConfigError(UnreadableManifest(str(path), why, advice, span=span)) from error


def _should_record_key(expected: Expectation, key: str) -> bool:
    """Return whether `key` belongs in a manifest with the level of detail of `expected`."""
    if expected.result is manifest_types.ResultKind.NO_VIOLATION_FOUND:
        return key in {_HOLDS, "unreachable", "dead", "within"}  # It becomes a short model.
    if key == parser.VACUITY_CHECKED:
        return not expected.spans.keys().isdisjoint({key, "untested", "vacuous"})
    if key in {*expected.spans, "unreachable", "dead"}:
        return True
    return not (expected.is_brief or key in {"untested", "vacuous"})
