"""pytest collector for spec files; parses them without importing them."""

from __future__ import annotations

import ast
import os
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from modelcheck.frontend.syntax.base_classes import BaseClassResolver, Classification
from modelcheck.frontend.syntax.outline import spec_outlines
from modelcheck.frontend.syntax.parser import parse, read_source
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.testing.items import SharedCheck, SpecTest
from modelcheck.testing.marks import parse_marks
from modelcheck.testing.parametrization import (
    check_patterns,
    parameters_from_config,
    parameters_from_marks,
)

if TYPE_CHECKING:
    from collections.abc import Iterator

_PATTERNS_CHECKED = pytest.StashKey[bool]()


def is_spec_file(path: Path) -> bool:
    """Return whether a file's source defines a spec; an unparsable file counts as one.

    Nothing is executed, so a spec that only an import would reveal is not collected.
    """
    try:
        return BaseClassResolver().classify_file(path) is Classification.SPEC
    except (SpecError, ConfigError):
        return True


def _find_python_files(root: Path) -> Iterator[Path]:
    """Yield the Python files at or under `root`, skipping hidden folders and environments."""
    if root.is_file():
        yield root
    for folder, subfolders, names in os.walk(root, followlinks=True):  # as pytest does
        if "pyvenv.cfg" in names:
            subfolders.clear()
        subfolders[:] = sorted(each for each in subfolders if not each.startswith("."))
        yield from (Path(folder, each) for each in sorted(names) if each.endswith(".py"))


class SpecFile(pytest.File):
    """A file that defines specs."""

    def collect(self) -> Iterator[SpecTest]:
        """Yield a test for each spec, claim and variant, once for each set of parameters."""
        try:
            tree = parse(read_source(self.path, str(self.path)))
        except (SpecError, ConfigError):  # The check reports the error.
            tree = ast.Module([], [])
        try:
            marks = parse_marks(tree)
            lines: list[str] = self.config.getini("spec_parameters")
            models = [*parameters_from_marks(marks), *parameters_from_config(lines, self.path)]
            if _PATTERNS_CHECKED not in self.config.stash:
                self.config.stash[_PATTERNS_CHECKED] = True  # One error fails the session.
                check_patterns(lines, self._find_project_specs())
        except ValueError as error:
            raise self.CollectError(str(error)) from None
        for parameters in models or [{}]:
            label = " ".join(f"{name}={value}" for name, value in parameters.items())
            search = SharedCheck(self.path, tuple(parameters.items()))
            for each in self._make_tests(tree, search, f"[{label}]" if label else ""):
                for mark in marks:
                    each.add_marker(mark)
                if each.variant is None and self.config.pluginmanager.hasplugin("xdist"):
                    group = each.spec or each.name  # for `--dist loadgroup`
                    each.add_marker(pytest.mark.xdist_group(group))
                yield each

    def _find_project_specs(self) -> Iterator[Path]:
        """Yield the spec files of this run, then the others under pytest's root directory."""
        yield self.path
        start = self.config.invocation_params.dir
        arguments = [
            Path(os.path.normpath(start / each.partition("::")[0])) for each in self.config.args
        ]
        for root in (*arguments, self.config.rootpath):
            for path in _find_python_files(root):
                with suppress(OSError):
                    if b"modelcheck" in path.read_bytes() and is_spec_file(path):
                        yield path

    def _make_tests(self, tree: ast.Module, search: SharedCheck, model: str) -> Iterator[SpecTest]:
        specs = spec_outlines(tree)
        for spec in specs:
            name = spec.name
            yield self._make_test(f"{name}{model}", search, spec.line, name)
            for claim, line in spec.claims:
                yield self._make_test(f"{name}.{claim}{model}", search, line, name, claim=claim)
            for variant, line in spec.variants:
                yield self._make_test(f"{variant}{model}", search, line, name, variant=variant)
        if not specs:  # Only running the check can find the spec, or the error.
            yield self._make_test(f"{self.path.stem}{model}", search, 1, None)

    def _make_test(
        self,
        name: str,
        search: SharedCheck,
        line: int,
        spec: str | None,
        claim: str | None = None,
        variant: str | None = None,
    ) -> SpecTest:
        return SpecTest.from_parent(  # pyright: ignore[reportUnknownMemberType]  # untyped in pytest
            self, name=name, search=search, line=line, spec=spec, claim=claim, variant=variant
        )
