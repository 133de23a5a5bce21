"""Discover the specs and manifests under a folder, and report what was skipped."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from itertools import islice
from pathlib import Path
from typing import Final

from modelcheck.frontend.errors.loading import FolderWithoutSpecs, UnreadableFile
from modelcheck.frontend.loader.discovery import Undetermined, defines_spec
from modelcheck.frontend.syntax.base_classes import BaseClassResolver
from modelcheck.manifests.folder import FOLDER_MANIFEST, FolderManifest, read_folder_manifest
from modelcheck.source.diagnostic import ConfigError

_IGNORED_DIRS: Final = ("__pycache__", "node_modules", "site-packages")
"""Folders that tools fill, beside the hidden ones and virtual environments."""

_MAX_DIRS_SCANNED: Final = 1000
"""In how many folders a file of Python is looked for, to say that it was passed over."""

_LONGEST_PATH: Final = 1024

_SHOWN: Final = 3
"""How many names a note lists."""


@dataclass(frozen=True)
class DiscoveryResult:
    """What was found under a folder, in sorted order.

    `specs` has what cannot be read too: to check it says what is wrong.  `tables` are its TOML
    files, `declared` the manifests of folders.
    """

    specs: tuple[Path, ...]
    tables: tuple[Path, ...]
    declared: tuple[FolderManifest, ...]
    left_out: tuple[Path, ...]
    notes: tuple[str, ...]
    """What was passed over, a sentence for each reason."""


def find_specs(folder: Path) -> tuple[Path, ...]:
    """Give the files under `folder` that define a spec; see `discover`."""
    return discover(folder).specs


def discover(folder: Path) -> DiscoveryResult:
    """Find the files under `folder` that define a class derived from `Spec`, whatever their names.

    Links are followed; a folder to which several lead is searched once.
    Raises: `ConfigError` when there is no such folder, or it cannot be read (MC101), when no file
    has a spec (MC102), and for faults in the manifests of folders (MC314 to MC317).
    """
    if not folder.is_dir():
        finding = UnreadableFile(
            str(folder), "is not a folder", "name a file that ends in `.py`, or a folder of them"
        )
        raise ConfigError(finding)
    seen = _WalkState()
    _walk(folder, seen)
    ancestry = BaseClassResolver()
    specs, unsure = [*seen.unreadable], dict[str, list[Path]]()
    for path in seen.files:
        match defines_spec(path, ancestry):
            case Undetermined(why):
                unsure.setdefault(why, []).append(path)
            case found:
                specs += [path] if found else []
    if not specs:
        raise ConfigError(FolderWithoutSpecs(str(folder)))
    return DiscoveryResult(
        specs=tuple(sorted(specs)),
        tables=tuple(sorted(seen.tables)),
        declared=tuple(seen.declared),
        left_out=tuple(sorted(seen.left_out)),
        notes=tuple(_notes(seen, unsure)),
    )


@dataclass(frozen=True)
class _WalkState:
    """What a walk has met so far."""

    files: list[Path] = field(default_factory=list[Path])
    tables: list[Path] = field(default_factory=list[Path])
    unreadable: list[Path] = field(default_factory=list[Path])
    passed_over: list[Path] = field(default_factory=list[Path])
    left_out: list[Path] = field(default_factory=list[Path])
    declared: list[FolderManifest] = field(default_factory=list[FolderManifest])


def _walk(folder: Path, seen: _WalkState) -> None:
    """Meet all that is under `folder`: links last, so that files are known by their own path."""
    folders, links = [folder], list[Path]()
    known: set[tuple[int, int]] = set()
    while folders or links:
        place = folders.pop(0) if folders else links.pop(0)
        try:
            status = place.stat()
            inner = sorted(place.iterdir())
        except OSError:
            seen.unreadable.append(place)
            continue
        if (status.st_dev, status.st_ino) in known:
            continue
        known.add((status.st_dev, status.st_ino))
        if place / FOLDER_MANIFEST in inner:
            declared = read_folder_manifest(place)
            seen.declared.extend([] if declared is None else [declared])
        for each in inner:
            if _is_left_out(each, seen.declared):
                seen.left_out.append(each)
            elif each.name.startswith(".") or _is_of_tools(each):
                seen.passed_over.append(each)
            elif each.is_dir():
                (links if each.is_symlink() else folders).append(each)
            elif each.suffix.lower() == ".py":
                seen.files.append(each)
            elif (target := _link_in_text(each)) is not None:
                links.append(target)
            elif each.suffix in {"", ".toml"} and not each.exists():
                seen.unreadable.append(each)  # a link to what was a folder or a manifest
            elif each.suffix == ".toml" and each.name != FOLDER_MANIFEST:
                seen.tables.append(each)


def _link_in_text(path: Path) -> Path | None:
    """Give the folder to which a file leads that git wrote where there are no links.

    It holds the path that the link had, and nothing else.
    """
    if path.suffix or not path.is_file() or path.stat().st_size > _LONGEST_PATH:
        return None
    text = os.fsdecode(path.read_bytes())
    is_path = "/" in text and text.isprintable()
    return path.parent / text if is_path and (path.parent / text).is_dir() else None


def _is_left_out(path: Path, declared: Iterable[FolderManifest]) -> bool:
    return any(path.is_relative_to(each.folder) and each.leaves_out(path) for each in declared)


def _is_of_tools(path: Path) -> bool:
    return path.name in _IGNORED_DIRS or (path / "pyvenv.cfg").exists()


def _notes(seen: _WalkState, unsure: dict[str, list[Path]]) -> Iterator[str]:
    hidden = [each for each in seen.passed_over if _may_hold_python(each)]
    if hidden:
        yield f"passed over {format_paths(hidden)}: hidden, or of tools"
    if seen.left_out:
        manifests = sorted({str(each.path) for each in seen.declared if each.left_out})
        yield f"passed over {format_paths(seen.left_out)}: left out by {', '.join(manifests)}"
    for why, paths in sorted(unsure.items()):
        yield f"passed over {format_paths(paths)}: {why}"


def _may_hold_python(path: Path) -> bool:
    """Tell whether this is a file of Python, or a folder that has one or is too large to say."""
    folders = [names for _, _, names in islice(os.walk(path), _MAX_DIRS_SCANNED)]
    python = any(name.endswith(".py") for names in [[path.name], *folders] for name in names)
    return python or len(folders) == _MAX_DIRS_SCANNED


def format_paths(paths: list[Path]) -> str:
    """Name the first of some files or folders, and count the others."""
    names = [f"`{each}`" for each in sorted(paths)]
    more = len(names) - _SHOWN
    return ", ".join(names[:_SHOWN]) + (f" and {more} more" if more > 0 else "")
