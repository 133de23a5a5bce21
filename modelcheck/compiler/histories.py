"""Find the histories of a spec, and the places in the user's source that make their promises."""

from __future__ import annotations

import ast
import inspect
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from functools import cache, partial
from typing import TYPE_CHECKING, Final

from modelcheck.ir.module import History, Typed
from modelcheck.lang.lazy_annotations import raw_annotations
from modelcheck.loader.declarations.component_defaults import default_stores
from modelcheck.loader.syntax.traversal import all_names, of_type, walk

if TYPE_CHECKING:
    from types import CodeType

    from modelcheck.compiler.loaded_spec import LoadedSpec
    from modelcheck.loader.execution import UserModule
    from modelcheck.source.span import Span

_EVENT_METHODS: Final = {
    "BroadcastHistory": ("broadcast", "submit", "deliver"),
    "MulticastHistory": ("multicast", "submit_to", "broadcast", "submit", "deliver"),
    "ByzantineBroadcastHistory": ("broadcast", "deliver"),
    "ConsensusHistory": ("propose", "submit", "decide"),
    "CallHistory": ("call", "respond"),
}


def with_histories(spec: LoadedSpec) -> LoadedSpec:
    """Return the spec with `Module.histories` filled in."""
    classes = classes_by_path(spec)
    histories = tuple(
        _describe_history(spec, classes, path, base.__name__)
        for path, cls in classes.items()
        for base in _bundled_histories(cls)[:1]
    )
    module = Typed(replace(spec.module, histories=histories))
    return replace(spec, module=module) if histories else spec


def event_methods(spec: LoadedSpec) -> list[CodeType]:
    """Return the code objects of the bundled methods that record the spec's events."""
    return [
        inspect.unwrap(getattr(base, name)).__code__
        for cls in classes_by_path(spec).values()
        for base in _bundled_histories(cls)
        for name in _EVENT_METHODS[base.__name__]
    ]


def event_names(cls: type) -> list[str]:
    """Return the event methods of a history; none if a subclass may let one do more than record."""
    bases = _bundled_histories(cls)
    # An event method may call any other method, and an override of that may disable the step.
    inherited = {ancestor for base in bases for ancestor in base.__mro__}
    own = {name for base in cls.__mro__ if base not in inherited for name in vars(base)}
    if any(hasattr(base, name) for base in bases for name in own if not name.startswith("__")):
        return []
    return [name for base in bases for name in _EVENT_METHODS[base.__name__]]


def _bundled_histories(cls: type) -> list[type]:
    return [base for base in cls.__mro__ if _is_bundled(base) and base.__name__ in _EVENT_METHODS]


def classes_by_path(spec: LoadedSpec) -> dict[str, type]:
    """Return the classes of the spec, whose path is empty, and of its components."""
    if spec.description is None:
        return {"": spec.spec_class} | {
            component.path: component.cls for component in spec.components
        }
    objects = [spec.description.root]
    # The list grows during the iteration.
    for obj in objects:
        objects += obj.components.values()
    return {obj.path: obj.cls for obj in objects}


def _is_bundled(cls: type) -> bool:
    # Each load executes the package afresh, so its classes are known by name only.
    return cls.__module__.startswith("modelcheck.")


def _describe_history(
    spec: LoadedSpec, classes: Mapping[str, type], path: str, kind: str
) -> History:
    subclasses = [base for base in classes[path].__mro__ if not _is_bundled(base)]
    added = {
        name for subclass in subclasses for name in (*vars(subclass), *raw_annotations(subclass))
    }

    def is_inherited(name: str) -> bool:
        member = name.removeprefix(f"{path}.")
        return member != name and member.partition(".")[0] not in added

    module = spec.module
    find_creation = cache(partial(_find_creation, spec, classes))  # It walks whole modules.

    def span_of(claim: str) -> Span:
        owner, _, guarantee = claim.rpartition(".")
        creation = find_creation(owner)
        return module.span if creation is None else _promise_span(*creation, guarantee)

    return History(
        path,
        kind,
        frozenset(field.name for field in module.fields if is_inherited(field.name)),
        tuple((name, span_of(name)) for name in module.evaluated_claims() if is_inherited(name)),
    )


def _find_creation(
    spec: LoadedSpec, classes: Mapping[str, type], path: str
) -> tuple[UserModule, ast.expr] | None:
    """Return the expression in the user's source that creates the history at `path`.

    For a history inside a bundled component, it is the expression that creates that component.
    """
    while path:
        path, _, attribute = path.rpartition(".")
        for creation in _assigned_values(spec, classes[path], attribute):
            return creation
    return None


def _promise_span(module: UserModule, creation: ast.expr, guarantee: str) -> Span:
    """Return the string that names the guarantee, or else the whole `creation` of the history."""
    nodes = walk(creation, *_constants_used(module.tree, creation))
    literals = (node for node in of_type(nodes, ast.Constant) if node.value == guarantee)
    return module.source.span(next(literals, creation))


def _assigned_values(
    spec: LoadedSpec, owner: type, attribute: str
) -> Iterator[tuple[UserModule, ast.expr]]:
    """Yield what the user's classes assign to an attribute, in method resolution order."""
    store = default_stores(owner, spec.file).get(attribute)
    if store and store.call and not _is_bundled(store.body.cls):
        yield store.body.module, store.call
    for cls in owner.__mro__:
        module = None if _is_bundled(cls) else spec.file.user_module(cls.__module__)
        if module is None:
            continue
        for definition in of_type(walk(module.tree), ast.ClassDef):
            if definition.name == cls.__name__:
                for target, value in _assignments(walk(definition)):
                    if isinstance(target, ast.Attribute) and target.attr == attribute:
                        yield module, value


def _constants_used(tree: ast.Module, expression: ast.expr) -> Iterator[ast.expr]:
    """Yield the values of the module's constants that an expression mentions."""
    names = all_names(expression)
    for target, value in _assignments(tree.body):
        if isinstance(target, ast.Name) and target.id in names:
            yield value


def _assignments(nodes: Iterable[ast.AST]) -> Iterator[tuple[ast.expr, ast.expr]]:
    for node in nodes:
        match node:
            case ast.Assign([target, *_], value) | ast.AnnAssign(target, _, value) if value:
                yield target, value
            case _:
                pass
