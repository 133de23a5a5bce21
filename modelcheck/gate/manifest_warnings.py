"""Warn about regressions that the manifests are too weak to detect."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from modelcheck.manifests.discovery import format_paths
from modelcheck.manifests.folder_config import FOLDER_MANIFEST, FolderManifest
from modelcheck.manifests.parser import manifest_path

if TYPE_CHECKING:
    from modelcheck.gate.job import Job

    Jobs = Mapping[Path, Sequence[Job]]


def manifest_warnings(
    path: Path, declared: Sequence[FolderManifest], jobs: Jobs, *, slow: bool
) -> Iterator[str]:
    """Yield a warning, with a fix, for each kind of regression that would go undetected.

    `jobs` maps each spec to its jobs, including those of slow models if `slow` is set.
    """
    yield from _missing_minimum_warnings(path, declared, jobs)
    for each in declared:
        yield from _stale_minimum_warnings(each, jobs, slow=slow)
    without_digest = [
        spec for spec, runs in jobs.items() if any(each.claims is None for each in runs)
    ]
    if without_digest:
        where = format_paths([manifest_path(each) for each in without_digest])
        yield (
            "to detect weakened claims, set "
            f'`claims = ""` at the top of {where}; the gate then prints the digest'
        )
    without_untested = [
        spec
        for spec, runs in jobs.items()
        if any(each.expected.holds is not None and each.expected.untested is None for each in runs)
    ]
    if without_untested:
        where = format_paths([manifest_path(each) for each in without_untested])
        yield (
            f"to fail when a claim becomes vacuous, set `untested = []` in the models of {where}"
        )
    yield from _duplicate_warnings(jobs)


def _missing_minimum_warnings(
    path: Path, declared: Sequence[FolderManifest], jobs: Jobs
) -> Iterator[str]:
    counted = [each.folder for each in declared if each.min_specs and each.min_runs]
    if not all(any(spec.is_relative_to(below) for below in counted) for spec in jobs):
        runs = sum(map(len, jobs.values()))
        settings = f"`leastSpecs = {len(jobs)}` and `leastRuns = {runs}`"
        where = f"under [folder] in `{path / FOLDER_MANIFEST}`"
        yield f"to detect deleted specs, set {settings} {where}"


def _stale_minimum_warnings(declared: FolderManifest, jobs: Jobs, *, slow: bool) -> Iterator[str]:
    below = [runs for spec, runs in jobs.items() if spec.is_relative_to(declared.folder)]
    counts = [("leastSpecs", declared.min_specs, len(below))]
    counts += [] if slow else [("leastRuns", declared.min_runs, sum(map(len, below)))]
    more = [f"`{key} = {count}`" for key, minimum, count in counts if 0 < minimum < count]
    if more:
        what = f"`{declared.folder}` has more than `{declared.path}` declares"
        yield f"{what}; to detect deletions, set {' and '.join(more)}"


def _duplicate_warnings(jobs: Jobs) -> Iterator[str]:
    """Yield a warning for identical spec files and for models with identical parameters."""
    texts: dict[bytes, list[Path]] = {}
    for spec, runs in jobs.items():
        if runs:
            texts.setdefault(spec.read_bytes(), []).append(spec)
        models: dict[object, str] = {}
        for each in runs:
            if each.expected.holds is None:  # a variant
                continue
            first = models.setdefault(frozenset(each.parameters), each.model)
            if first != each.model:
                where = f"`{each.model}` of `{manifest_path(spec)}`"
                yield f"the model {where} has the parameters of `{first}`, so it is redundant"
    for same in texts.values():
        if len(same) > 1:
            yield f"{format_paths(same)} are identical, so one of them is redundant"
