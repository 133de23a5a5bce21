"""Implementation of `mc doc`: collect the documentation of a spec and its variants."""

from __future__ import annotations

import ast
import inspect
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import TypeAlias

from modelcheck.commands.common.isolation import call_isolated
from modelcheck.commands.common.loader import (
    NoteCallback,
    Target,
    applicable_parameters,
    find_variants,
    ignore_note,
    load_target,
    prepare_spec,
    resolve_targets,
    variant_parameters,
)
from modelcheck.commands.common.rejected_spec import RejectedSpec
from modelcheck.frontend.loader.loader import LoadedFile, SpecClass
from modelcheck.frontend.pipeline import LoadedSpec
from modelcheck.frontend.syntax.attribute_docstrings import attribute_docstrings
from modelcheck.frontend.tiers import require_compiled
from modelcheck.ir.module import GuardedCommand, Typed
from modelcheck.ir.temporal import FairKind
from modelcheck.manifests.parameters import RawParameters
from modelcheck.passes.normal_form import normalise
from modelcheck.report.markdown.spec_page import SpecDoc, VariantDoc, spec_page
from modelcheck.source.diagnostic import ConfigError, SpecError

LowerSpec: TypeAlias = Callable[[SpecClass, RawParameters], LoadedSpec]
"""Lowers a class of the spec's file to typed IR, with the given parameters."""


@dataclass(frozen=True)
class SpecPage:
    """The Markdown page of the spec at the path `spec`."""

    spec: str
    text: str


def generate_pages(
    spec: str, parameters: RawParameters = (), on_note: NoteCallback = ignore_note
) -> Iterator[SpecPage | RejectedSpec]:
    """Yield the page of a spec, or of each spec in a folder. The output is deterministic.

    Raises: `ConfigError` if a folder has no spec (MC102).
    """
    for target in resolve_targets(spec, on_note):
        try:
            yield call_isolated(str(target.path), _generate_page, target, parameters)
        except (SpecError, ConfigError) as error:
            yield RejectedSpec(str(target.path), error)


def _generate_page(target: Target, parameters: RawParameters) -> SpecPage:
    return SpecPage(str(target.path), spec_page(load_spec_doc(target, parameters)))


def load_spec_doc(target: Target, parameters: RawParameters) -> SpecDoc:
    """Load the only spec in a file and collect its documentation.

    Raises: `SpecError` and `ConfigError`.
    """
    file, (main, *_) = load_target(target, parameters)

    def lower_spec(spec: SpecClass, overrides: RawParameters) -> LoadedSpec:
        reloaded = (
            file if overrides == parameters else load_target(target, overrides, parameters)[0]
        )
        loaded = prepare_spec(target, overrides, reloaded, reloaded.get_spec(spec.name)).loaded
        require_compiled(loaded, "`mc doc`")
        return loaded

    return build_spec_doc(str(target.path), file, main, parameters, lower_spec)


def build_spec_doc(
    path: str, file: LoadedFile, main: SpecClass, parameters: RawParameters, lower_spec: LowerSpec
) -> SpecDoc:
    """Collect the documentation of `main`, displaying its file as `path`.

    Raises: whatever `lower_spec` raises.
    """
    loaded = lower_spec(main, parameters)
    docstrings = dict(
        [*attribute_docstrings(file.tree.body), *attribute_docstrings(main.node.body)]
    )
    docstrings |= dict(_component_field_docs(loaded, docstrings))
    variants = tuple(
        _variant_doc(each, main, loaded.module, parameters, lower_spec)
        for each in find_variants(file, main)
    )
    doc = ast.get_docstring(file.tree) or ""
    return SpecDoc(path, doc, normalise(loaded.module), docstrings, variants)


def _variant_doc(
    variant: SpecClass,
    main: SpecClass,
    base: Typed,
    parameters: RawParameters,
    lower_spec: LowerSpec,
) -> VariantDoc:
    """Describe how `variant` differs from `main`, whose typed IR is `base`."""
    own = variant_parameters(variant)
    module = lower_spec(variant, applicable_parameters(parameters, variant)).module
    if own:  # use the variant's parameters, so that only its own changes show
        base = lower_spec(main, tuple({**dict(parameters), **own}.items())).module
    base_actions, fair = _differing_actions(base, module), _action_fairness(base)
    return VariantDoc(
        name=variant.name,
        doc=ast.get_docstring(variant.node) or "",
        breaks=variant.breaks,
        parameters=tuple(own.items()),
        steps=tuple(
            step
            for name, step in _differing_actions(module, base).items()
            if base_actions.get(name) != step
        ),
        fairness=tuple(
            each for each in _action_fairness(module).items() if each not in fair.items()
        ),
    )


def _differing_actions(module: Typed, other: Typed) -> dict[str, GuardedCommand]:
    """Return the normal form of `init` and of the actions that differ from `other`'s."""
    actions = tuple(each for each in module.actions if each not in other.actions)
    normal = normalise(Typed(replace(module, actions=actions, claims=())))
    return {each.name: each for each in (normal.init, *normal.actions)}


def _action_fairness(module: Typed) -> dict[str, FairKind | None]:
    """Return the fairness of each action, or nothing if there are no temporal claims."""
    return {each.name: each.fair for each in module.actions if module.temporal}


def _component_field_docs(
    loaded: LoadedSpec, spec_docs: Mapping[str, str]
) -> Iterator[tuple[str, str]]:
    """Yield each component field with the spec's docstring for it, else the component's."""
    docs = {each.path: inspect.getdoc(each.cls) or "" for each in loaded.components}
    for field in loaded.module.fields:
        path = field.name.rpartition(".")[0]
        if path:
            yield field.name, spec_docs.get(path, docs[path].split("\n\n", maxsplit=1)[0])
