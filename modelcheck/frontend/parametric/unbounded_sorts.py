"""Check that a spec is uniform in the sizes of its `--for-all` sorts.

A spec is read under sizes that are known.  What follows from these is the same at every size, or
is refused: two readings are compared, and constants are followed as those of unknown integers.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from modelcheck.frontend.errors.parametric import SizeDependentSpec, UnsupportedDependency
from modelcheck.frontend.loader.loader import LoadedFile
from modelcheck.frontend.parametric.dependency_analysis import (
    Dependencies,
    format_names,
    symbolic_dependencies,
)
from modelcheck.frontend.parametric.symbolic_parameters import dependencies_of, find_name_collisions
from modelcheck.frontend.syntax.forward_references import normalise_annotations
from modelcheck.frontend.syntax.parser import parse
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Module, NormalModule
from modelcheck.ir.printer.modules import show_normal_claim, show_step
from modelcheck.ir.types import SortType, show_type
from modelcheck.source.diagnostic import ConfigError, Diagnostic


@dataclass(frozen=True)
class UnboundedSorts:
    """The `sorts` that may have any size, the `integers` that may be any, and what follows.

    `definitions` are the constants that are computed from them, each after those it reads.
    """

    sorts: Mapping[str, SortType]
    integers: tuple[str, ...]
    definitions: tuple[tuple[str, Expr], ...]


def sorts_among(module: Module, names: tuple[str, ...]) -> Mapping[str, SortType]:
    """Give those of the names that are sorts of the spec."""
    sorts = {each.type.name: each.type for each in module.named if isinstance(each.type, SortType)}
    return {name: sorts[name] for name in names if name in sorts}


def analyse_unbounded_sorts(
    loaded: LoadedFile, module: Module, names: tuple[str, ...]
) -> UnboundedSorts:
    """Give what follows from the parameters `names`, sorts among them.

    Raises: `ConfigError` when one cannot be unknown (MC340, MC341), something depends on one in a
    way that is not followed (MC342, MC343), or another constant has the name of one (MC346).
    """
    sorts = sorts_among(module, names)
    dependence = dependencies_of(loaded, names, sorts)
    findings = [*dependence.findings, *_dependent_bounds(loaded, dependence, sorts)]
    integers = tuple(name for name in names if name not in sorts)
    findings += find_name_collisions(
        module, {*integers, *(name for name, _ in dependence.definitions)}
    )
    if findings:
        raise ConfigError(*findings)
    return UnboundedSorts(sorts, integers, dependence.definitions)


def _dependent_bounds(
    loaded: LoadedFile, dependence: Dependencies, sorts: Mapping[str, SortType]
) -> Iterator[Diagnostic]:
    """Find types with bounds that follow from a parameter: they are read with one value of it."""
    tree = normalise_annotations(parse(loaded.source))
    numbers = {name for name, roots in dependence.roots.items() if roots - sorts.keys()}
    numbers |= {name for name, _ in dependence.definitions}

    def follows(part: ast.expr) -> bool:
        calls = (each for each in ast.walk(part) if isinstance(each, ast.Call))
        return bool(_names(part) & numbers) or any(_names(each) & sorts.keys() for each in calls)

    for name, value in dependence.aliases.items():
        if follows(value):
            numbers.add(name)
    for node in ast.walk(tree):
        match node:
            case ast.AnnAssign(target=target, annotation=annotation) if follows(annotation):
                what = f"the type of `{ast.unparse(target)}`"
            case ast.arg(arg=name, annotation=ast.expr() as annotation) if follows(annotation):
                what = f"the type of `{name}`"
            case _:
                continue
        roots = symbolic_dependencies(annotation, dependence.roots)
        text, span = ast.unparse(annotation), loaded.source.span(annotation)
        if roots <= sorts.keys():
            yield SizeDependentSpec(what, format_names(roots), text, min(roots), span=span)
        else:
            yield UnsupportedDependency(what, format_names(roots), text, span=span)


def _names(part: ast.expr) -> frozenset[str]:
    return frozenset(each.id for each in ast.walk(part) if isinstance(each, ast.Name))


def check_size_independent(
    one: NormalModule, other: NormalModule, sorts: Mapping[str, SortType]
) -> None:
    """Make sure that two readings differ in the sizes of the sorts only.

    Raises: `ConfigError` (MC347) with the first thing that does not.
    """
    for (what, text), (_, instead) in zip(_definitions(one), _definitions(other), strict=True):
        if text != instead:
            lines = zip(text.splitlines(), instead.splitlines(), strict=False)
            shown = next((mine for mine, theirs in lines if mine != theirs), text)
            named = ", ".join(f"`{name}`" for name in sorts)
            raise ConfigError(SizeDependentSpec(what, named, shown.strip(), next(iter(sorts))))


def _definitions(normal: NormalModule) -> Iterator[tuple[str, str]]:
    """Give everything that a spec says, by what it is."""
    for field in normal.module.fields:
        yield f"the type of `{field.name}`", show_type(field.type)
    for step in (normal.init, *normal.actions):
        for each in step.parameters:
            yield f"the type of `{each.name}`", show_type(each.type)
        yield f"`{step.name}`", show_step(step)
    for claim in normal.claims:
        for each in claim.parameters:
            yield f"the type of `{each.name}`", show_type(each.type)
        yield f"`{claim.name}`", show_normal_claim(claim)
