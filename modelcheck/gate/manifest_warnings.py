"""Warn about regressions that the manifests are too weak to detect."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from modelcheck.manifests.discovery import format_paths
from modelcheck.manifests.folder import FOLDER_MANIFEST, FolderManifest
from modelcheck.manifests.parser import manifest_path

if TYPE_CHECKING:
    from modelcheck.gate.job import Job

    Jobs = Mapping[Path, Sequence[Job]]


def manifest_warnings(
    path: Path, declared: Sequence[FolderManifest], jobs: Jobs, *, slow: bool
) -> Iterator[str]:
    """Yield what nobody would miss of the specs under `path`, and what to write against that.

    `jobs` has the runs of each spec, those of slow models too if `slow`.
    """
    yield from _missing_minimums(path, declared, jobs)
    for each in declared:
        yield from _stale_minimums(each, jobs, slow=slow)
    unclaimed = [spec for spec, runs in jobs.items() if any(each.claims is None for each in runs)]
    if unclaimed:
        where = format_paths([manifest_path(each) for each in unclaimed])
        yield (
            "a claim that says less than before is seen only where a twin breaks it: write "
            f'`claims = ""` at the top of {where}, and the gate says what belongs there'
        )
    unasked = [
        spec
        for spec, runs in jobs.items()
        if any(each.expected.holds is not None and each.expected.untested is None for each in runs)
    ]
    if unasked:
        where = format_paths([manifest_path(each) for each in unasked])
        yield (
            "that a claim is no longer put to the test is only a note: write `untested = []` "
            f"in the models of {where}"
        )
    yield from _duplicates(jobs)


def _missing_minimums(path: Path, declared: Sequence[FolderManifest], jobs: Jobs) -> Iterator[str]:
    counted = [each.folder for each in declared if each.least_specs and each.least_runs]
    if not all(any(spec.is_relative_to(below) for below in counted) for spec in jobs):
        runs = sum(map(len, jobs.values()))
        least = f"`leastSpecs = {len(jobs)}` and `leastRuns = {runs}`"
        where = f"under [folder] in `{path / FOLDER_MANIFEST}`"
        yield f"nobody would miss a spec that is deleted with its manifest: write {least} {where}"


def _stale_minimums(declared: FolderManifest, jobs: Jobs, *, slow: bool) -> Iterator[str]:
    below = [runs for spec, runs in jobs.items() if spec.is_relative_to(declared.folder)]
    counts = [("leastSpecs", declared.least_specs, len(below))]
    counts += [] if slow else [("leastRuns", declared.least_runs, sum(map(len, below)))]
    more = [f"`{key} = {found}`" for key, least, found in counts if 0 < least < found]
    if more:
        what = f"`{declared.folder}` has more than `{declared.path}` declares"
        yield f"{what}, and nobody would miss it: write {' and '.join(more)}"


def _duplicates(jobs: Jobs) -> Iterator[str]:
    """Yield the specs and models that look at what others look at: one of the two was lost."""
    texts: dict[bytes, list[Path]] = {}
    for spec, runs in jobs.items():
        if runs:
            texts.setdefault(spec.read_bytes(), []).append(spec)
        models: dict[object, str] = {}
        for each in runs:
            if each.expected.holds is None:  # a twin
                continue
            first = models.setdefault(frozenset(each.parameters), each.model)
            if first != each.model:
                where = f"`{each.model}` of `{manifest_path(spec)}`"
                yield f"the model {where} has the parameters of `{first}`, and finds nothing else"
    for same in texts.values():
        if len(same) > 1:
            yield f"{format_paths(same)} have the same text: one of them checks nothing"
