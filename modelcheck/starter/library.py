"""The protocol library: the repository's `specs/`, which the wheel has as `modelcheck/specs/`.

Its files are parsed, never executed.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True)
class ImportClosure:
    """The transitive imports of a spec."""

    files: tuple[Path, ...]
    """The modules in the spec's folder, each followed by its manifest if it has one."""
    top_level_names: frozenset[str]
    """The top-level name of every imported module, wherever it is."""


def library_folder() -> Path:
    """Return the library's folder, in the installed package or the source checkout."""
    package = Path(__file__).parents[1]
    installed = package / "specs"
    return installed if installed.is_dir() else package.parent / "specs"


def library_protocols() -> dict[str, Path]:
    """Return the specs that have a manifest, by name: `isis`, `all_n/bracha`."""
    folder = library_folder()
    paths = sorted(folder.rglob("*.py"), key=lambda path: (path.parent, path.stem))
    return {
        path.relative_to(folder).with_suffix("").as_posix(): path
        for path in paths
        if path.with_suffix(".toml").is_file()
    }


def summary_line(spec: Path) -> str:
    """Return the first line of a file's docstring."""
    return (ast.get_docstring(ast.parse(spec.read_bytes())) or "").partition("\n")[0]


def import_closure(spec: Path) -> ImportClosure:
    """Return what `spec` imports, directly or not, when its folder is on the module path."""
    root, modules, names = spec.parent, [spec], set[str]()
    for module in modules:  # grows during iteration
        for parts in _imported_names(module, root):
            names.add(parts[0])
            modules += [each for each in _module_files(parts, root) if each not in modules]
    files = (each for module in modules[1:] for each in (module, module.with_suffix(".toml")))
    return ImportClosure(tuple(filter(Path.is_file, files)), frozenset(names))


def _imported_names(module: Path, root: Path) -> Iterator[tuple[str, ...]]:
    """Yield the parts of each imported name; `from a import b` may import the module `a.b`."""
    for node in ast.walk(ast.parse(module.read_bytes())):
        if isinstance(node, ast.Import):
            yield from (tuple(each.name.split(".")) for each in node.names)
        elif isinstance(node, ast.ImportFrom):
            package = module.relative_to(root).parts[: -node.level] if node.level else ()
            origin = node.module.split(".") if node.module else []
            yield from ((*package, *origin, each.name) for each in node.names)


def _module_files(parts: tuple[str, ...], root: Path) -> Iterator[Path]:
    """Yield the files under `root` that importing a dotted name executes."""
    path = root
    for part in parts:
        path /= part
        yield from filter(Path.is_file, (path / "__init__.py", path.with_suffix(".py")))
