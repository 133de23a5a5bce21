"""Parse `modelcheck.toml`: a folder's minimum counts, exclusions and summary pages.

The name cannot clash with a spec's manifest, because no spec can be called `modelcheck.py`.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from pathlib import Path
from typing import TYPE_CHECKING, Final

from modelcheck.manifests.parser import manifest_source, read_tables
from modelcheck.source.diagnostic import ConfigError

if TYPE_CHECKING:
    from collections.abc import Mapping

    from modelcheck.manifests.toml_tables import Table
    from modelcheck.source.span import Span

FOLDER_MANIFEST: Final = "modelcheck.toml"

_TABLE: Final = "folder"
_SPECS, _RUNS, _LEFT, _PAGES = "leastSpecs", "leastRuns", "leaveOut", "pages"


@dataclass(frozen=True)
class FolderManifest:
    """A parsed `modelcheck.toml`. `places` maps each key to its source span."""

    folder: Path
    least_specs: int
    least_runs: int
    left_out: tuple[str, ...]
    places: Mapping[str, Span] = field(compare=False, repr=False)
    pages: str | None = None
    """Path of the summary pages, relative to the folder and without a suffix."""

    @property
    def path(self) -> Path:
        return self.folder / FOLDER_MANIFEST

    def leaves_out(self, path: Path) -> bool:
        """Return whether `path` matches a `leaveOut` glob. `*` does not match `/`."""
        parts = path.relative_to(self.folder).parts
        return any(_matches_pattern(parts, tuple(each.split("/"))) for each in self.left_out)


def _matches_pattern(parts: tuple[str, ...], pattern: tuple[str, ...]) -> bool:
    return len(parts) == len(pattern) and all(map(fnmatchcase, parts, pattern))


def read_folder_manifest(folder: Path) -> FolderManifest | None:
    """Return the folder's manifest, or `None` if it has none.

    Raises: `ConfigError` listing all errors (MC314 to MC317).
    """
    path = folder / FOLDER_MANIFEST
    source = manifest_source(path)
    if source is None:
        return None
    top = read_tables(source)
    top.refuse_others((_TABLE,))
    table = top.table(_TABLE, f"[{_TABLE}]")
    if table is not None:
        table.refuse_others((_SPECS, _RUNS, _LEFT, _PAGES))
        specs, runs = _read_minimum(table, _SPECS), _read_minimum(table, _RUNS)
        exclusions = _paths(table)
        pages = table.text(_PAGES) if _PAGES in table.entries else None
        if pages == "":
            table.wrong(_PAGES, pages, "a path without a suffix", f'{_PAGES} = "reports/verified"')
        if not top.findings:
            spans = {key: table.span(key) for key in table.entries}
            return FolderManifest(folder, specs, runs, exclusions, spans, pages)
    raise ConfigError(*top.findings)


def _read_minimum(table: Table, key: str) -> int:
    return (table.count(key, least=1) or 0) if key in table.entries else 0


def _paths(table: Table) -> tuple[str, ...]:
    """Return the `leaveOut` globs, reporting any that point outside the folder."""
    paths = table.names(_LEFT)
    for pattern in paths:
        if not pattern or any(part in {"", ".", "..", "**"} for part in pattern.split("/")):
            expected = "a relative path within the folder (`*` matches part of a name)"
            table.wrong(_LEFT, pattern, expected, f'{_LEFT} = ["drafts", "tests/test_*.py"]')
    return paths
