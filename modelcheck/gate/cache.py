"""Cache gate results, keyed by sources, parameters, expectations and tool versions.

Only finished checks are cached. The gate reruns a cached failure; only `--write` reuses it. The key
covers the source of the spec and its imports, the parameters, the expected result, and the versions
of the checker, Python and the packages they use. A spec that reads anything else at import time is
never cached.
"""

from __future__ import annotations

import os
import pickle
import sys
from dataclasses import replace
from functools import cache
from importlib.machinery import PathFinder
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.jit.cache import cache_key, default_cache
from modelcheck.frontend.hermeticity import ALLOWED_PACKAGES, is_hermetic
from modelcheck.host.build_id import build_id, has_package_changed
from modelcheck.source.exit_codes import ExitCode

if TYPE_CHECKING:
    from modelcheck.frontend.loader.loader import LoadedFile
    from modelcheck.gate.job import Job
    from modelcheck.report.results.gate import GateRow

_KEY_PACKAGES: Final = (*sorted(ALLOWED_PACKAGES), "llvmlite")


def source_digest(file: LoadedFile) -> str | None:
    """Return the hash of the file and its imports, or `None` if it has other inputs."""
    return file.hash if is_hermetic(file.local_modules()) else None


def load_cached_row(job: Job, *, as_declared: bool = True) -> GateRow | None:
    """Return the cached result of `job`, if any.

    With `as_declared`, only a result that passed against the same expectation is returned.
    """
    key = _job_cache_key(job, as_declared=as_declared)
    entry = None if key is None else default_cache().load(key)
    if entry is None:
        return None
    row: GateRow = pickle.loads(entry)  # noqa: S301  # only this user can write it: see `Cache`
    return replace(row, is_cached=True)


def store_cached_row(job: Job, row: GateRow, source_hash: str) -> None:
    """Cache the result of a finished, hermetic job.

    `source_hash` identifies the source that was checked, which may have changed since the job was
    collected.
    """
    if (
        row.found is None
        or job.source_hash != source_hash
        or job.cross_check is not None
        or has_package_changed()
    ):
        return
    pickled = pickle.dumps(row)
    for as_declared in [False, *([True] if row.exit_code == ExitCode.HOLDS else [])]:
        key = _job_cache_key(job, as_declared=as_declared)
        if key is not None:
            default_cache().store(key, pickled)


def _job_cache_key(job: Job, *, as_declared: bool) -> str | None:
    if job.source_hash is None or (job.diagnostics and as_declared):
        return None
    parts = [job.spec, job.model, repr(job.parameters), str(job.expected.orbits is None)]
    if as_declared:
        expected = job.expected
        parts.append(repr(replace(expected, spans={}, exempt=frozenset())))
        parts.append(repr(sorted(expected.exempt)))
    return cache_key(("verdict", *_environment_key(), job.source_hash, *parts))


@cache
def _environment_key() -> tuple[str, ...]:
    """Return the part of the key that identifies the checker, Python and the packages."""
    return build_id(), str(sys.flags.optimize), *map(_package_fingerprint, _KEY_PACKAGES)


def _package_fingerprint(name: str) -> str:
    module_spec = PathFinder.find_spec(name)
    if module_spec is None or module_spec.origin is None:
        return f"no {name}"
    stat = os.stat(module_spec.origin)  # noqa: PTH116  # twice as fast as `Path.stat`
    return f"{module_spec.origin} {stat.st_size} {stat.st_mtime_ns} {stat.st_ctime_ns}"
