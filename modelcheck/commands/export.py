"""Specs as modules of other checkers."""

from __future__ import annotations

import ast
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING

from modelcheck.commands.opening import (
    Target,
    chosen_twins,
    fitting,
    opened,
    ready,
    targets,
    with_model,
)
from modelcheck.commands.rejected import Rejected
from modelcheck.explicit.reference.claims import assumptions
from modelcheck.export.tla.module import Exported, export, twin_of
from modelcheck.frontend.texts import texts_below
from modelcheck.source.diagnostic import ConfigError, SpecError

if TYPE_CHECKING:
    from modelcheck.commands.request import Tell
    from modelcheck.frontend.loading import LoadedFile, SpecClass
    from modelcheck.manifests.given import Given


@dataclass(frozen=True)
class ExportRequest:
    """What to export: a spec, or a folder of them, and which broken twins beside it."""

    spec: str
    given: Given = ()
    model: str | None = None
    variant: str | None = None
    with_symmetry: bool = True


def exports(request: ExportRequest, tell: Tell) -> Iterator[tuple[Path, Exported] | Rejected]:
    """Yield the module of each spec and twin that the request names, with its source file.

    Raises: `ConfigError` when a folder has no spec (MC102).
    """
    for target in targets(request.spec, tell):
        try:
            yield from ((target.path, each) for each in _of_target(target, request))
        except (SpecError, ConfigError) as error:
            yield Rejected(str(target.path), error)


def _of_target(target: Target, request: ExportRequest) -> Iterator[Exported]:
    given = with_model(target, request.given, request.model)
    file, specs = opened(target, given, request.given)
    for spec in specs:
        base = _exported(target, given, file, spec, request)
        yield base
        for twin in chosen_twins(target.path, file, spec, request.variant):
            whole = _exported(target, given, file, twin, request)
            module = twin_of(whole, base)
            # A module that only extends the base depends on that, not on its own abstract specs.
            yield module if module.body == whole.body else replace(module, abstract=(base,))


def _exported(
    target: Target, given: Given, file: LoadedFile, spec: SpecClass, request: ExportRequest
) -> Exported:
    found = ready(target, fitting(given, spec, request.given), file, spec)
    about = ast.get_docstring(spec.node) or ""
    if spec.variant is None:
        about = "\n\n".join(filter(None, (ast.get_docstring(file.tree), about)))
    return export(
        found.loaded.module,
        about=about,
        texts=dict([*texts_below(file.tree.body), *texts_below(spec.node.body)]),
        false=[each.name for each in assumptions(found.program) if not each.holds],
        with_symmetry=request.with_symmetry,
    )
