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
    ignore_note,
    load_target,
    own_parameters,
    prepare_spec,
    targets,
    twins,
)
from modelcheck.commands.common.rejected_spec import RejectedSpec
from modelcheck.frontend.loader.loader import LoadedFile, SpecClass
from modelcheck.frontend.pipeline import LoadedSpec
from modelcheck.frontend.syntax.attribute_docstrings import attribute_docstrings
from modelcheck.ir.module import GuardedCommand, Typed
from modelcheck.ir.temporal import FairKind
from modelcheck.manifests.parameters import RawParameters
from modelcheck.passes.normal_form import normalise
from modelcheck.report.markdown.spec_page import SpecDoc, VariantDoc, spec_page
from modelcheck.source.diagnostic import ConfigError, SpecError

LowerSpec: TypeAlias = Callable[[SpecClass, RawParameters], LoadedSpec]
"""Gives a class of a spec's file as typed IR, under these parameters."""


@dataclass(frozen=True)
class SpecPage:
    """The page of the spec in a file."""

    spec: str
    text: str


def generate_pages(
    spec: str, given: RawParameters = (), tell: NoteCallback = ignore_note
) -> Iterator[SpecPage | RejectedSpec]:
    """Give the page of a spec, or of each file in a folder; the same spec gives the same page.

    Raises: `ConfigError` when a folder has no spec (MC102).
    """
    for target in targets(spec, tell):
        try:
            yield call_isolated(str(target.path), _generate_page, target, given)
        except (SpecError, ConfigError) as error:
            yield RejectedSpec(str(target.path), error)


def _generate_page(target: Target, given: RawParameters) -> SpecPage:
    return SpecPage(str(target.path), spec_page(load_spec_doc(target, given)))


def load_spec_doc(target: Target, given: RawParameters) -> SpecDoc:
    """Give what the page of the one spec in a file is made from.

    Raises: `SpecError` and `ConfigError`.
    """
    file, (main, *_) = load_target(target, given)

    def lowered(spec: SpecClass, under: RawParameters) -> LoadedSpec:
        again = file if under == given else load_target(target, under, given)[0]
        return prepare_spec(target, under, again, again.named(spec.name)).loaded

    return build_spec_doc(str(target.path), file, main, given, lowered)


def build_spec_doc(
    path: str, file: LoadedFile, main: SpecClass, given: RawParameters, lowered: LowerSpec
) -> SpecDoc:
    """Give what the page of `main` is made from, whose file is shown as `path`.

    Raises: what `lowered` does.
    """
    loaded = lowered(main, given)
    texts = dict([*attribute_docstrings(file.tree.body), *attribute_docstrings(main.node.body)])
    texts |= dict(_of_components(loaded, texts))
    found = tuple(
        _variant_doc(each, main, loaded.module, given, lowered) for each in twins(file, main)
    )
    doc = ast.get_docstring(file.tree) or ""
    return SpecDoc(path, doc, normalise(loaded.module), texts, found)


def _variant_doc(
    twin: SpecClass, main: SpecClass, like: Typed, given: RawParameters, lowered: LowerSpec
) -> VariantDoc:
    """Give what is said of a twin: what it does otherwise than `main`, which is `like` this."""
    own = own_parameters(twin)
    module = lowered(twin, applicable_parameters(given, twin)).module
    if own:  # under the twin's parameters, so that only what it does otherwise differs
        like = lowered(main, tuple({**dict(given), **own}.items())).module
    known, fair = _steps(like, module), _fairness(like)
    return VariantDoc(
        name=twin.name,
        doc=ast.get_docstring(twin.node) or "",
        breaks=twin.breaks,
        parameters=tuple(own.items()),
        steps=tuple(step for name, step in _steps(module, like).items() if known.get(name) != step),
        fairness=tuple(each for each in _fairness(module).items() if each not in fair.items()),
    )


def _steps(module: Typed, other: Typed) -> dict[str, GuardedCommand]:
    """Give the normal form of the steps that another spec does not have word for word."""
    actions = tuple(each for each in module.actions if each not in other.actions)
    normal = normalise(Typed(replace(module, actions=actions, claims=())))
    return {each.name: each for each in (normal.init, *normal.actions)}


def _fairness(module: Typed) -> dict[str, FairKind | None]:
    """Give how runs are fair to the actions, if anything is claimed of whole runs."""
    return {each.name: each.fair for each in module.actions if module.temporal}


def _of_components(loaded: LoadedSpec, own: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    """Give the fields of components, with what the spec or else the component says of it."""
    docs = {each.path: inspect.getdoc(each.cls) or "" for each in loaded.components}
    for field in loaded.module.fields:
        path = field.name.rpartition(".")[0]
        if path:
            yield field.name, own.get(path, docs[path].split("\n\n", maxsplit=1)[0])
