"""Check that a spec is uniform in the sizes of its `--for-all` sorts.

A spec is lowered at concrete sizes, so anything that depends on them must be rejected. Two
lowerings at different sizes are compared, and constants are traced as for symbolic integers.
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
from modelcheck.frontend.parametric.symbolic_parameters import (
    analyse_file_dependencies,
    find_name_collisions,
)
from modelcheck.frontend.syntax.forward_references import normalise_annotations
from modelcheck.frontend.syntax.parser import parse
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Module, NormalModule
from modelcheck.ir.printer.modules import show_normal_claim, show_step
from modelcheck.ir.types import SortType, show_type
from modelcheck.source.diagnostic import ConfigError, Diagnostic


@dataclass(frozen=True)
class UnboundedSorts:
    """The sorts of symbolic size, the symbolic integers, and the constants derived from them.

    `definitions` is in dependency order.
    """

    sorts: Mapping[str, SortType]
    integers: tuple[str, ...]
    definitions: tuple[tuple[str, Expr], ...]


def sorts_among(module: Module, names: tuple[str, ...]) -> Mapping[str, SortType]:
    """Return the spec's sorts that are among `names`."""
    sorts = {each.type.name: each.type for each in module.named if isinstance(each.type, SortType)}
    return {name: sorts[name] for name in names if name in sorts}


def analyse_unbounded_sorts(
    loaded: LoadedFile, module: Module, names: tuple[str, ...]
) -> UnboundedSorts:
    """Analyse what depends on the parameters `names`, some of which are sorts.

    Raises: `ConfigError` if one cannot be symbolic (MC340, MC341), has an unsupported dependant
    (MC342, MC343), or shares its name with another constant (MC346).
    """
    sorts = sorts_among(module, names)
    dependencies = analyse_file_dependencies(loaded, names, sorts)
    diagnostics = [
        *dependencies.diagnostics,
        *_reject_dependent_bounds(loaded, dependencies, sorts),
    ]
    integers = tuple(name for name in names if name not in sorts)
    diagnostics += find_name_collisions(
        module, {*integers, *(name for name, _ in dependencies.definitions)}
    )
    if diagnostics:
        raise ConfigError(*diagnostics)
    return UnboundedSorts(sorts, integers, dependencies.definitions)


def _reject_dependent_bounds(
    loaded: LoadedFile, dependencies: Dependencies, sorts: Mapping[str, SortType]
) -> Iterator[Diagnostic]:
    """Report types whose bounds depend on a parameter: they were lowered at one value of it."""
    tree = normalise_annotations(parse(loaded.source))
    dependent_names = {
        name for name, parameters in dependencies.by_name.items() if parameters - sorts.keys()
    }
    dependent_names |= {name for name, _ in dependencies.definitions}

    def is_dependent(expression: ast.expr) -> bool:
        calls = (each for each in ast.walk(expression) if isinstance(each, ast.Call))
        return bool(_mentioned_names(expression) & dependent_names) or any(
            _mentioned_names(each) & sorts.keys() for each in calls
        )

    for name, value in dependencies.aliases.items():
        if is_dependent(value):
            dependent_names.add(name)
    for node in ast.walk(tree):
        match node:
            case ast.AnnAssign(target=target, annotation=annotation) if is_dependent(annotation):
                description = f"the type of `{ast.unparse(target)}`"
            case ast.arg(arg=name, annotation=ast.expr() as annotation) if is_dependent(annotation):
                description = f"the type of `{name}`"
            case _:
                continue
        parameters = symbolic_dependencies(annotation, dependencies.by_name)
        text, span = ast.unparse(annotation), loaded.source.span(annotation)
        if parameters <= sorts.keys():
            yield SizeDependentSpec(
                description, format_names(parameters), text, min(parameters), span=span
            )
        else:
            yield UnsupportedDependency(description, format_names(parameters), text, span=span)


def _mentioned_names(expression: ast.expr) -> frozenset[str]:
    return frozenset(each.id for each in ast.walk(expression) if isinstance(each, ast.Name))


def check_size_independent(
    first: NormalModule, second: NormalModule, sorts: Mapping[str, SortType]
) -> None:
    """Check that two lowerings of a spec differ only in the sizes of `sorts`.

    Raises: `ConfigError` (MC347) at the first other difference.
    """
    for (description, text), (_, other_text) in zip(
        _printed_definitions(first), _printed_definitions(second), strict=True
    ):
        if text != other_text:
            lines = zip(text.splitlines(), other_text.splitlines(), strict=False)
            difference = next((line for line, other_line in lines if line != other_line), text)
            sort_names = ", ".join(f"`{name}`" for name in sorts)
            raise ConfigError(
                SizeDependentSpec(description, sort_names, difference.strip(), next(iter(sorts)))
            )


def _printed_definitions(normal: NormalModule) -> Iterator[tuple[str, str]]:
    """Yield a description and the printed IR of every type, step and claim."""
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
