"""Implementation of `mc export`: translate specs and their variants to TLA+."""

from __future__ import annotations

import ast
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final

from modelcheck.engines.python.claims import check_assumptions
from modelcheck.loader.spec_file import LoadedFile, SpecClass
from modelcheck.loader.syntax.outline import attribute_docstrings
from modelcheck.manifests.parameters import RawParameters
from modelcheck.runner import spec_loading
from modelcheck.runner.isolation import stream_isolated
from modelcheck.runner.iteration_limits import prefetches
from modelcheck.runner.request import NoteCallback
from modelcheck.runner.speculation import prepare_compiled
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.frozen import frozen
from modelcheck.tla.module import TlaModule, export_module, variant_module

_PRESUMPTIONS: Final = (
    "Tables list the integers that the spec formats, and test that a stored value is not None.\n"
    "If TLC stops because one lacks an entry, export again with the same constants as TLC's."
)
_ONE_ORDER: Final = (
    "Where the spec iterates a set or dict, this module takes one order. TLC does not test that\n"
    "no other matters. `mc check` does, so run it with the same constants too."
)
_PREFETCHES: Final = (
    "A generator that is passed on, as to `zip` or a helper, runs to its end here.\n"
    "So TLC may stop with an error in an item that Python never asks for."
)
_OMITTED_HANDLERS: Final = (
    "The handlers of implicit exceptions are omitted. This module means the same as the spec\n"
    "for the constants with which `mc check --engine native` searches every state."
)


@frozen
class ExportRequest:
    """The arguments of `mc export`: a spec or folder, and the variants to include."""

    spec: str
    parameters: RawParameters = ()
    model: str | None = None
    variant: str | None = None
    with_symmetry: bool = True


def export_specs(
    request: ExportRequest, on_note: NoteCallback
) -> Iterator[tuple[Path, TlaModule] | spec_loading.RejectedSpec]:
    """Yield the source path and TLA+ module of each requested spec and variant.

    Raises: `ConfigError` if a folder has no spec (MC102).
    """
    for target in spec_loading.resolve_targets(request.spec, on_note):
        yield from stream_isolated(str(target.path), partial(_export_file, target, request))


def _export_file(
    target: spec_loading.Target, request: ExportRequest, _on_progress: object
) -> Iterator[tuple[Path, TlaModule] | spec_loading.RejectedSpec]:
    try:
        yield from ((target.path, module) for module in _export_target(target, request))
    except (SpecError, ConfigError) as error:
        yield spec_loading.RejectedSpec(str(target.path), error)


def _export_target(target: spec_loading.Target, request: ExportRequest) -> Iterator[TlaModule]:
    parameters = spec_loading.merge_model_parameters(target, request.parameters, request.model)
    file, specs = spec_loading.load_target(target, parameters, request.parameters)
    for spec in specs:
        base = _export_class(target, parameters, file, spec, request)
        yield base
        for variant in spec_loading.select_variants(target.path, file, spec, request.variant):
            standalone = _export_class(target, parameters, file, variant, request)
            module = variant_module(standalone, base)
            # A module that only extends the base depends on that, not on its own abstract specs.
            yield module if module.body == standalone.body else replace(module, abstract=(base,))


def _export_class(
    target: spec_loading.Target,
    parameters: RawParameters,
    file: LoadedFile,
    spec: SpecClass,
    request: ExportRequest,
) -> TlaModule:
    overrides = spec_loading.applicable_parameters(parameters, spec, request.parameters)
    prepared = prepare_compiled(target, overrides, file, spec, "`mc export`")
    about = ast.get_docstring(spec.node) or ""
    if spec.variant is None:
        about = "\n\n".join(filter(None, (ast.get_docstring(file.tree), about)))
    if prepared.loaded.omitted_handlers:
        about = f"{about}\n\n{_OMITTED_HANDLERS}".lstrip()
    if prepared.loaded.is_speculative:
        about = f"{about}\n\n{_PRESUMPTIONS}".lstrip()
    if prepared.loaded.module.has_order_sites:
        about = f"{about}\n\n{_ONE_ORDER}".lstrip()
    if prefetches(prepared.loaded.module):
        about = f"{about}\n\n{_PREFETCHES}".lstrip()
    assumptions = check_assumptions(prepared.program)
    return export_module(
        prepared.loaded.module,
        about=about,
        docs=dict([*attribute_docstrings(file.tree.body), *attribute_docstrings(spec.node.body)]),
        false_assumptions=[result.name for result in assumptions if not result.holds],
        with_symmetry=request.with_symmetry,
        is_strict=bool(prepared.loaded.omitted_handlers),
    )
