"""Cache gate results, keyed by sources, parameters, expectations and tool versions.

Only runs are kept that came to their end.  One that was not as declared is made anew by each gate,
and taken only where a manifest is made from what it found.  Each stands under a name made from all
that decides it: the texts of the spec and of the modules it imports, the parameters, what the
manifest declares, the checker with its own files, Python, and the packages that both use.  Of a
spec that reads anything else while it is imported, nothing is kept.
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
from modelcheck.host.build_id import build_id, package_changed
from modelcheck.source.exit_codes import ExitCode

if TYPE_CHECKING:
    from modelcheck.frontend.loader.loader import LoadedFile
    from modelcheck.gate.job import Job
    from modelcheck.report.results.gate import GateRow

_KEY_PACKAGES: Final = (*sorted(ALLOWED_PACKAGES), "llvmlite")


def source_digest(file: LoadedFile) -> str | None:
    """Give the hash of all texts that decide what a file defines; `None` where more decides it."""
    return file.hash if is_hermetic(file.modules()) else None


def load_cached_row(job: Job, *, as_declared: bool = True) -> GateRow | None:
    """Give the row that an earlier gate has kept of the same run.

    Unless it is to be `as_declared`, the manifest may have said something else then.
    """
    key = _key(job, as_declared=as_declared)
    entry = None if key is None else default_cache().load(key)
    if entry is None:
        return None
    found: GateRow = pickle.loads(entry)  # noqa: S301  # nobody else can have written it: see `Cache`
    return replace(found, is_remembered=True)


def store_row(job: Job, row: GateRow, text: str) -> None:
    """Keep the row of a run that came to its end, if nothing decides it but the texts of `job`.

    `text` is the hash of what was run: the files may have changed since it was planned.
    """
    if row.found is None or job.text != text or package_changed():
        return
    kept = pickle.dumps(row)
    for as_declared in [False, *([True] if row.exit_code == ExitCode.HOLDS else [])]:
        key = _key(job, as_declared=as_declared)
        if key is not None:
            default_cache().store(key, kept)


def _key(job: Job, *, as_declared: bool) -> str | None:
    if job.text is None or (job.findings and as_declared):
        return None
    parts = [job.spec, job.model, repr(job.parameters), str(job.expected.orbits is None)]
    if as_declared:
        expected = job.expected
        parts.append(repr(replace(expected, places={}, excused=frozenset())))
        parts.append(repr(sorted(expected.excused)))
    return cache_key(("verdict", *_environment_key(), job.text, *parts))


@cache
def _environment_key() -> tuple[str, ...]:
    """Name the checker, Python, and the packages that were found."""
    return build_id(), str(sys.flags.optimize), *map(_package, _KEY_PACKAGES)


def _package(name: str) -> str:
    found = PathFinder.find_spec(name)
    if found is None or found.origin is None:
        return f"no {name}"
    stat = os.stat(found.origin)  # noqa: PTH116  # in half of the time
    return f"{found.origin} {stat.st_size} {stat.st_mtime_ns} {stat.st_ctime_ns}"
