"""Make `--for-all` integer parameters symbolic, with the definitions derived from them.

Nothing that depends on an unknown keeps the value that it has under the parameters: what is not
understood is refused.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator, Mapping
from enum import Enum
from typing import Final

from modelcheck.frontend.errors.parametric import (
    ConstantNameCollision,
    NoInteger,
    NoSuchSymbolicParameter,
    NotCounters,
    SymbolicDomainSize,
    UnknownSize,
)
from modelcheck.frontend.loader.loader import LoadedFile
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.parametric.dependency_analysis import (
    Dependencies,
    analyse_dependencies,
    format_names,
)
from modelcheck.frontend.parametric.symbolic_bounds import field_annotations, field_bounds
from modelcheck.frontend.pipeline import LoadedSpec
from modelcheck.frontend.syntax.parameters import Declarations, ParameterValue, find_parameters
from modelcheck.ir.expr import Constant
from modelcheck.ir.module import Module
from modelcheck.ir.printer.statements import transitive_callees
from modelcheck.ir.symbolic_parameters import Bounds, SymbolicParameters
from modelcheck.ir.traversal import walk
from modelcheck.ir.types import SortType
from modelcheck.source.diagnostic import ConfigError, Diagnostic
from modelcheck.source.span import SourceFile
from modelcheck.source.spelling import did_you_mean

_HERE: Final = "prove the spec in the file that declares it, or declare the constant in this one"


def analyse_symbolic_parameters(
    loaded: LoadedFile, spec: LoadedSpec, names: tuple[str, ...]
) -> SymbolicParameters:
    """Give what of `spec`, a class of the file `loaded`, follows from the parameters `names`.

    Raises: `ConfigError` with every finding: a name is not an integer parameter (MC340, MC341);
    when a sort's size depends on one (MC342), a constant does in a way that is not followed
    (MC343), a field is not a counter (MC344), a parameter of an action or claim has unknown bounds
    (MC345), or a constant of another file has the name of one (MC346).
    """
    names = tuple(dict.fromkeys(names))
    dependence = dependencies_of(loaded, names, {})
    findings = [*dependence.findings]
    bounds: list[tuple[str, Bounds]] = []
    annotations = _annotations(loaded, spec, dependence)
    for field in spec.module.fields:
        try:
            bounds.append(
                (field.name, field_bounds(field, annotations.get(field.name), dependence))
            )
        except LoweringError as found:
            findings += [each for each in [found.diagnostic] if each is not None]
    findings += _components(spec, loaded.source, annotations)
    if not any(isinstance(each, UnknownSize) for each in findings):
        findings += _symbolic_domains(loaded, spec, dependence)
    constants = {*names, *(name for name, _ in dependence.definitions)}
    findings += find_name_collisions(spec.module, constants)
    if findings:
        raise ConfigError(*findings)
    return SymbolicParameters(names, dependence.definitions, tuple(bounds))


def dependencies_of(
    loaded: LoadedFile, names: tuple[str, ...], sorts: Mapping[str, SortType]
) -> Dependencies:
    """Give what of a file depends on the parameters `names`, of which some are `sorts`.

    Raises: `ConfigError` when one of them cannot be unknown (MC340, MC341).
    """
    if findings := [*_invalid_names(loaded, names)]:
        raise ConfigError(*findings)
    integers = {name: each for name, each in loaded.namespace.items() if type(each) is int}
    modules = {name: module.namespace for name, module in loaded.imported.items()}
    return analyse_dependencies(loaded.source, names, integers, modules, sorts)


def _invalid_names(loaded: LoadedFile, names: tuple[str, ...]) -> Iterator[Diagnostic]:
    parameters = {each.name: each for each in loaded.parameters}
    integers = [name for name, each in parameters.items() if _kind(each) is None]
    present = f"it may name {', '.join(f'`{each}`' for each in integers)}"
    advice = present if integers else "declare an integer constant: `N: Final[int] = 3`"
    declared = find_parameters(loaded.tree, loaded.source)
    computed = declared.computed
    for name in names:
        if name in computed:
            constant = computed[name]
            size = ast.unparse(constant.expression)
            if isinstance(loaded.namespace.get(name), type):
                what, text = "number of elements", f"it has `{size}`"
                own = f"give it a size of its own, and an `@assume` of `len({name}) >= {size}`"
            else:
                what, text, own = "integer", f"it is computed, as `{size}`", advice
            yield NoInteger(name, text, own, what, span=constant.span)
        elif (module := _module_of(name, loaded, declared)) is not None:
            yield NoInteger(name, f"`{module}` defines it, and this is `{loaded.name}`", _HERE)
        elif name not in parameters:
            yield NoSuchSymbolicParameter(name, did_you_mean(name, integers) or advice)
        elif (kind := _kind(parameters[name])) is not None:
            yield NoInteger(name, kind, advice, span=parameters[name].span)


def _module_of(name: str, loaded: LoadedFile, declared: Declarations) -> str | None:
    """Give the module of the author's that `name` is from, if that is not the file itself."""
    module = name.rpartition(".")[0] or declared.imported.get(name, "")
    return module if module != loaded.name and loaded.authored(module) is not None else None


def _kind(parameter: ParameterValue) -> str | None:
    """Say what a parameter is, if it is neither an integer nor a sort."""
    match parameter:
        case ParameterValue(value=bool()):
            return "it is true or false"
        case ParameterValue(value=Enum() as member):
            return f"it is a member of `{type(member).__name__}`"
        case ParameterValue(value=tuple()):
            return "it is several integers"
        case _:
            return None


def _annotations(
    loaded: LoadedFile, spec: LoadedSpec, dependence: Dependencies
) -> Mapping[str, ast.expr]:
    """Give the annotations of the spec's fields, as far as they stand in its own file."""
    found: dict[str, ast.expr] = {}
    for node in _own_classes(loaded, spec, dependence):
        found |= dict(field_annotations(node))
    return found


def _own_classes(
    loaded: LoadedFile, spec: LoadedSpec, dependence: Dependencies
) -> Iterator[ast.ClassDef]:
    """Give the classes of the file that the spec is made of, bases first."""
    for cls in reversed(spec.spec_class.__mro__):
        if cls.__module__ == loaded.name and cls.__name__ in dependence.classes:
            yield dependence.classes[cls.__name__]


def _components(
    spec: LoadedSpec, source: SourceFile, annotations: Mapping[str, ast.expr]
) -> Iterator[Diagnostic]:
    for wiring in spec.components:
        why = f"it is a `{wiring.cls.__name__}`, and what components are given is not followed"
        annotation = annotations.get(wiring.path.partition(".")[0])
        span = spec.module.span if annotation is None else source.span(annotation)
        yield NotCounters(wiring.path, why, span=span)


def _symbolic_domains(
    loaded: LoadedFile, spec: LoadedSpec, dependence: Dependencies
) -> Iterator[Diagnostic]:
    actions = {each.name for each in spec.module.actions}
    claims = {each.name for each in spec.module.claims}
    for node in _own_classes(loaded, spec, dependence):
        for method in node.body:
            if not isinstance(method, ast.FunctionDef) or method.name not in actions | claims:
                continue
            for each in method.args.args:
                if each.annotation is not None and (found := dependence.of(each.annotation)):
                    chosen = "choose in the body: `k = oneof(range(N + 1))`"
                    every = "claim it of the state alone: not every value can be tried"
                    advice = chosen if method.name in actions else every
                    span = loaded.source.span(each)
                    yield SymbolicDomainSize(
                        each.arg, method.name, format_names(found), advice, span=span
                    )


def find_name_collisions(module: Module, constants: set[str]) -> Iterator[Diagnostic]:
    """Find constants of other files that the IR does not tell from those that are unknown."""
    bodies = [module.init, *(each.function for each in module.actions)]
    bodies += [each.function for each in module.claims]
    for body in (*bodies, *transitive_callees(bodies)):
        for node in (each for statement in body.body for each in walk(statement)):
            match node:
                case Constant(name) if name in constants and node.path != module.path:
                    yield ConstantNameCollision(name, module.path, span=node.span)
                case _:
                    pass
