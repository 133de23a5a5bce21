"""Parse `modelcheck.toml`: a folder's minimum counts, exclusions and summary pages.

It is called `modelcheck.toml`, as no spec can be called `modelcheck.py`.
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
    """What a folder declares; `places` has where its keys stand."""

    folder: Path
    least_specs: int
    least_runs: int
    left_out: tuple[str, ...]
    places: Mapping[str, Span] = field(compare=False, repr=False)
    pages: str | None = None
    """Where the pages about what holds stand, from here, without their suffixes."""

    @property
    def path(self) -> Path:
        """Where it stands."""
        return self.folder / FOLDER_MANIFEST

    def leaves_out(self, path: Path) -> bool:
        """Tell whether a file or folder below is left out: `*` stands for a part of a name."""
        parts = path.relative_to(self.folder).parts
        return any(_matches_pattern(parts, tuple(each.split("/"))) for each in self.left_out)


def _matches_pattern(parts: tuple[str, ...], wanted: tuple[str, ...]) -> bool:
    return len(parts) == len(wanted) and all(map(fnmatchcase, parts, wanted))


def read_folder_manifest(folder: Path) -> FolderManifest | None:
    """Read the manifest of a folder, `None` if there is none.

    Raises: `ConfigError` with every fault, as for the manifest of a spec (MC314 to MC317).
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
        left_out = _paths(table)
        pages = table.text(_PAGES) if _PAGES in table.entries else None
        if pages == "":
            table.wrong(_PAGES, pages, "a path without a suffix", f'{_PAGES} = "reports/verified"')
        if not top.findings:
            places = {key: table.span(key) for key in table.entries}
            return FolderManifest(folder, specs, runs, left_out, places, pages)
    raise ConfigError(*top.findings)


def _read_minimum(table: Table, key: str) -> int:
    return (table.count(key, least=1) or 0) if key in table.entries else 0


def _paths(table: Table) -> tuple[str, ...]:
    """Give the paths under `leaveOut`, which lead down from the folder."""
    paths = table.names(_LEFT)
    for each in paths:
        if not each or any(part in {"", ".", "..", "**"} for part in each.split("/")):
            wanted = "a path that leads down from the folder, with `*` for a part of a name"
            table.wrong(_LEFT, each, wanted, f'{_LEFT} = ["drafts", "tests/test_*.py"]')
    return paths
