"""The actions and fields of a spec or a sequential class, with their annotations."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterator, Mapping
from dataclasses import field, replace
from typing import Final, NamedTuple, NotRequired, Required, get_args, get_origin, is_typeddict

from modelcheck.compiler.pipeline import LoadedSpec
from modelcheck.compiler.python_tier.type_hints import AnnotationScope, HintAnalyser, Variables
from modelcheck.conformance.mapping.conversion import NOT_REQUIRED
from modelcheck.lang.lazy_annotations import raw_annotations, signature_of
from modelcheck.lang.processes import processes_of
from modelcheck.lang.sequential import public_methods
from modelcheck.lang.sorts import Sort
from modelcheck.loader.declarations.annotations import evaluate_annotation
from modelcheck.loader.spec_file import LoadedFile
from modelcheck.source.frozen import frozen
from modelcheck.tier_runtime.description import ObjectDescription, TypeHint
from modelcheck.tier_runtime.structure import PyObject

REQUIRED: Final = inspect.Parameter.empty
"""The default of a parameter that has none."""


class Parameter(NamedTuple):
    """A named parameter of an action or of a mapping's function."""

    name: str
    hint: TypeHint
    default: object


@frozen
class Operation:
    """An action of a spec, or a public method of a sequential class."""

    index: int
    name: str
    function: Callable[..., object]
    parameters: tuple[Parameter, ...]
    actor: str | None = None
    """The parameter that is the acting process, or the path to one of its fields."""
    result: TypeHint = field(default_factory=TypeHint)
    is_actor_declared: bool = False
    process: str | None = None
    """The sequential process of which it is a step."""

    @property
    def path(self) -> str:
        """The name, with a dot between a process and its label."""
        return self.name.replace(f"{self.process}_", f"{self.process}.", bool(self.process))

    @property
    def actor_sort(self) -> type[Sort] | None:
        """The sort of the parameter that is the actor."""
        classes = (
            parameter.hint.cls for parameter in self.parameters if parameter.name == self.actor
        )
        return next((cls for cls in classes if issubclass(cls, Sort)), None)


class Hints(HintAnalyser):
    """Also describes the keys of a `TypedDict` and the fields of a generic record."""

    def __init__(self, file: LoadedFile, fallback: Mapping[str, object]) -> None:
        """Resolve names in the modules of `file`, and those of other modules in `fallback`."""

        def namespace_of(module: str) -> Mapping[str, object]:
            found = file.local_module(module) or file.user_module(module)
            return fallback if found is None else found.namespace

        super().__init__(namespace_of)

    def parameters(self, function: PyObject, variables: Variables) -> tuple[Parameter, ...]:
        """Return the named parameters of a function, including `self`."""
        namespace = getattr(inspect.unwrap(function), "__globals__", {})
        annotations = raw_annotations(function)
        return tuple(
            Parameter(
                name, self.analyse(annotations.get(name, object), namespace, variables), it.default
            )
            for name, it in signature_of(function).parameters.items()
            if it.kind not in {it.VAR_POSITIONAL, it.VAR_KEYWORD}
        )

    def _analyse(self, annotation: PyObject, scope: AnnotationScope) -> TypeHint:
        evaluated = evaluate_annotation(annotation, scope.namespace)
        cls: PyObject = get_origin(evaluated) or evaluated
        if cls is Required or cls is NotRequired:
            hint = self._analyse(get_args(evaluated)[0], scope)
            return hint if cls is Required else replace(hint, limits=(NOT_REQUIRED,))
        hint = super()._analyse(annotation, scope)
        is_generic = hint.cls is cls and hint.arguments and hint.attributes
        if not (is_generic or is_typeddict(cls)) or cls in scope.expanding:
            return hint
        bound = dict(zip(getattr(cls, "__parameters__", ()), hint.arguments, strict=False))
        namespace = self._namespace_of(cls.__module__)
        inner = AnnotationScope(namespace, bound, scope.span, (*scope.expanding, cls))  # pyright: ignore[reportArgumentType]
        attributes = {
            name: self._analyse(declared, inner) for name, declared in raw_annotations(cls).items()
        }
        return replace(hint, cls=cls, attributes=hint.attributes | attributes)


@frozen
class Interface:
    """What a log can refer to.  Fields of components have dotted names."""

    cls: type
    file: LoadedFile
    operations: tuple[Operation, ...]
    fields: Mapping[str, TypeHint]
    is_sequential: bool

    def constants(self) -> list[tuple[str, object]]:
        """Return the globals of the spec's modules and the attributes of its class."""
        namespaces = [module.namespace for module in self.file.local_modules()]
        return [
            item for names in (*namespaces, *map(vars, self.cls.__mro__)) for item in names.items()
        ]


def spec_interface(loaded: LoadedSpec) -> Interface:
    """Return the interface of a spec on either tier."""
    # Sequential classes start faster without this import.
    from modelcheck.compiler.python_tier.members import MemberCollector

    hints = Hints(loaded.file, {})
    members = MemberCollector(loaded.file, hints)
    root = members.collect(loaded.spec_class, loaded.module.span)
    methods = {method.qualified_name: method for method in members.methods}
    layouts = processes_of(loaded.spec_class)
    processes = {place.action: layout.name for layout in layouts for place in layout.locations}
    operations: list[Operation] = []
    for index, action in enumerate(loaded.module.actions):
        method = methods[action.name]
        parameters = hints.parameters(
            method.function, members.variables[method.path][method.owner]
        )[1:]
        operation = Operation(index, action.name, method.function, parameters, action.by)
        is_declared, process = method.options.by is not None, processes.get(action.name)
        operations.append(replace(operation, is_actor_declared=is_declared, process=process))
    fields = {name: hint for name, hint in _fields(root) if name not in processes.values()}
    return Interface(loaded.spec_class, loaded.file, tuple(operations), fields, is_sequential=False)


def sequential_interface(cls: type, file: LoadedFile) -> Interface:
    """Return the interface of a plain class, whose public methods are its operations."""
    hints = Hints(file, {})
    operations: list[Operation] = []
    for index, (name, method) in enumerate(public_methods(cls).items()):
        annotation = raw_annotations(method).get("return", object)
        result = hints.analyse(annotation, inspect.unwrap(method).__globals__, {})
        parameters = hints.parameters(method, {})[1:]
        operations.append(Operation(index, name, method, parameters, result=result))
    fields = hints.analyse(cls, {}, {}).attributes
    return Interface(cls, file, tuple(operations), fields, is_sequential=True)


def _fields(description: ObjectDescription) -> Iterator[tuple[str, TypeHint]]:
    prefix = f"{description.path}." if description.path else ""
    yield from ((prefix + name, hint) for name, hint in description.fields.items())
    for component in description.components.values():
        yield from _fields(component)
