"""Parse `modelcheck.toml`: a folder's minimum counts, exclusions and summary pages.

The name cannot clash with a spec's manifest, because no spec can be called `modelcheck.py`.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Final

from modelcheck.manifests import schema
from modelcheck.manifests.parser import parse_root_table, read_manifest_source
from modelcheck.manifests.toml_tables import Table
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.frozen import frozen
from modelcheck.source.span import Span

FOLDER_MANIFEST: Final = "modelcheck.toml"

_TABLE: Final = "folder"
_SPECS, _RUNS, _LEAVE_OUT, _PAGES = "leastSpecs", "leastRuns", "leaveOut", "pages"


@frozen
class FolderManifest:
    """A parsed `modelcheck.toml`. `spans` maps each key to its source span."""

    folder: Path
    min_specs: int
    min_runs: int
    exclusions: tuple[str, ...]
    spans: Mapping[str, Span] = field(compare=False, repr=False)
    pages: str | None = None
    """Path of the summary pages, relative to the folder and without a suffix."""

    @property
    def path(self) -> Path:
        return self.folder / FOLDER_MANIFEST

    def excludes(self, path: Path) -> bool:
        """Return whether `path` matches a `leaveOut` glob. `*` does not match `/`."""
        parts = path.relative_to(self.folder).parts
        globs = (exclusion.split("/") for exclusion in self.exclusions)
        return any(len(glob) == len(parts) and all(map(fnmatchcase, parts, glob)) for glob in globs)


def read_folder_manifest(folder: Path) -> FolderManifest | None:
    """Return the folder's manifest, or `None` if it has none.

    Raises: `ConfigError` listing all errors (MC314 to MC317).
    """
    path = folder / FOLDER_MANIFEST
    source = read_manifest_source(path)
    if source is None:
        return None
    top = parse_root_table(source)
    top.reject_unknown_keys((_TABLE,))
    table = top.get_table(_TABLE, f"[{_TABLE}]")
    if table is not None:
        table.reject_unknown_keys(schema.keys_of(schema.Folder))
        specs, runs = _read_minimum(table, _SPECS), _read_minimum(table, _RUNS)
        exclusions = _read_exclusions(table)
        pages = table.get_string(_PAGES)
        if pages == "":
            table.report_invalid_value(
                _PAGES, pages, "a path without a suffix", f'{_PAGES} = "reports/verified"'
            )
        if not top.diagnostics:
            spans = {key: table.span(key) for key in table.entries}
            return FolderManifest(folder, specs, runs, exclusions, spans, pages)
    raise ConfigError(*top.diagnostics)


def _read_minimum(table: Table, key: str) -> int:
    return (table.get_count(key, minimum=1) or 0) if key in table.entries else 0


def _read_exclusions(table: Table) -> tuple[str, ...]:
    """Return the `leaveOut` globs, reporting any that point outside the folder."""
    paths = table.get_string_list(_LEAVE_OUT)
    for pattern in paths:
        if not pattern or any(part in {"", ".", "..", "**"} for part in pattern.split("/")):
            expected = "a relative path within the folder (`*` matches part of a name)"
            table.report_invalid_value(
                _LEAVE_OUT, pattern, expected, f'{_LEAVE_OUT} = ["drafts", "tests/test_*.py"]'
            )
    return paths
