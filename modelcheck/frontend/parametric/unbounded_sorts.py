"""Check that a spec is uniform in the sizes of its `--for-all` sorts.

A spec is lowered at concrete sizes, so anything that depends on them must be rejected. Constants
are traced as for symbolic integers, and `uniformity` compares lowerings at different sizes.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from modelcheck.frontend.errors.parametric import SizeDependentSpec, UnsupportedDependency
from modelcheck.frontend.loader.loader import LoadedFile
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.parametric.dependency_analysis import (
    Dependencies,
    format_names,
)
from modelcheck.frontend.parametric.precomputed_values import reject_precomputed_values
from modelcheck.frontend.parametric.symbolic_bounds import field_bounds
from modelcheck.frontend.parametric.symbolic_parameters import (
    analyse_file_dependencies,
    find_name_collisions,
    local_field_annotations,
    reject_folded_constants,
)
from modelcheck.frontend.pipeline import LoadedSpec
from modelcheck.frontend.syntax.forward_references import normalise_annotations
from modelcheck.frontend.syntax.parser import parse
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Module
from modelcheck.ir.symbolic_parameters import Bounds
from modelcheck.ir.types import SortType
from modelcheck.source.diagnostic import ConfigError


@dataclass(frozen=True)
class UnboundedSorts:
    """The sorts of symbolic size, the symbolic integers, and the constants derived from them.

    `definitions` is in dependency order.  `counters` has the symbolic bounds of fields, by name.
    """

    sorts: Mapping[str, SortType]
    integers: tuple[str, ...]
    definitions: tuple[tuple[str, Expr], ...]
    counters: Mapping[str, Bounds]


def sorts_among(module: Module, names: tuple[str, ...]) -> Mapping[str, SortType]:
    """Return the spec's sorts that are among `names`."""
    sorts = {each.type.name: each.type for each in module.named if isinstance(each.type, SortType)}
    return {name: sorts[name] for name in names if name in sorts}


def analyse_unbounded_sorts(
    loaded: LoadedFile, spec: LoadedSpec, names: tuple[str, ...]
) -> UnboundedSorts:
    """Analyse what depends on the parameters `names`, some of which are sorts.

    Raises: `ConfigError` if one cannot be symbolic (MC340, MC341), has an unsupported dependant
    (MC342 to MC344, MC347), or shares its name with another constant (MC346).
    """
    module = spec.module
    sorts = sorts_among(module, names)
    dependencies = analyse_file_dependencies(loaded, names, sorts)
    diagnostics = [*dependencies.diagnostics]
    annotations = local_field_annotations(loaded, spec, dependencies)
    fields = {
        loaded.source.span(annotations[each.name]): each
        for each in module.fields
        if each.name in annotations
    }
    counters: dict[str, Bounds] = {}
    for name, annotation in _dependent_annotations(loaded, dependencies, sorts):
        span = loaded.source.span(annotation)
        if span in fields:
            try:
                counters[name] = field_bounds(fields[span], annotation, dependencies)
            except LoweringError as error:
                diagnostics += [each for each in [error.diagnostic] if each is not None]
            continue
        parameters = dependencies.parameters_in(annotation)
        subject = f"the type of `{name}`", format_names(parameters), ast.unparse(annotation)
        diagnostics.append(
            SizeDependentSpec(*subject, min(parameters), span=span)
            if parameters <= sorts.keys()
            else UnsupportedDependency(*subject, span=span)
        )
    integers = tuple(name for name in names if name not in sorts)
    diagnostics += find_name_collisions(
        module, {*integers, *(name for name, _ in dependencies.definitions)}
    )
    diagnostics = diagnostics or [*reject_precomputed_values(loaded, module, dependencies)]
    diagnostics = diagnostics or [*reject_folded_constants(spec, dependencies)]
    if diagnostics:
        raise ConfigError(*diagnostics)
    return UnboundedSorts(sorts, integers, dependencies.definitions, counters)


def _dependent_annotations(
    loaded: LoadedFile, dependencies: Dependencies, sorts: Mapping[str, SortType]
) -> Iterator[tuple[str, ast.expr]]:
    """Yield the names and annotations whose bounds depend on a parameter."""
    tree = normalise_annotations(parse(loaded.source))
    dependent_names = {
        name for name, parameters in dependencies.by_name.items() if parameters - sorts.keys()
    }
    dependent_names |= {name for name, _ in dependencies.definitions}

    def is_dependent(expression: ast.expr) -> bool:
        calls = (each for each in ast.walk(expression) if isinstance(each, ast.Call))
        return bool(_mentioned_names(expression) & dependent_names) or any(
            map(dependencies.parameters_in, calls)
        )

    for name, value in dependencies.aliases.items():
        if is_dependent(value):
            dependent_names.add(name)
    for node in ast.walk(tree):
        match node:
            case ast.AnnAssign(target=target, annotation=annotation) if is_dependent(annotation):
                yield ast.unparse(target), annotation
            case ast.arg(arg=name, annotation=ast.expr() as annotation) if is_dependent(annotation):
                yield name, annotation
            case _:
                pass


def _mentioned_names(expression: ast.expr) -> frozenset[str]:
    return frozenset(each.id for each in ast.walk(expression) if isinstance(each, ast.Name))
