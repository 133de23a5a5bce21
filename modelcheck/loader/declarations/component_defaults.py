"""Components that a class body constructs, as the statements of `@init` that they stand for.

history: BroadcastHistory[P, M] = BroadcastHistory(P)   ->   self.history = BroadcastHistory(P)
"""

from __future__ import annotations

import ast
import inspect
from collections.abc import Iterable, Iterator
from copy import deepcopy
from typing import Final, cast

from modelcheck.lang import Component
from modelcheck.lang.components import default_components
from modelcheck.lang.lazy_annotations import signature_of
from modelcheck.lang.marks import NO_INIT, Role
from modelcheck.loader.declarations import classes
from modelcheck.loader.declarations.annotations import is_constant_annotation
from modelcheck.loader.errors.classes import ComponentNotInstantiated
from modelcheck.loader.spec_file import LoadedFile
from modelcheck.loader.syntax.component_arguments import as_factory, selects_claims
from modelcheck.loader.syntax.leading_guards import MethodSite, names_in
from modelcheck.loader.syntax.traversal import (
    named_assignments,
    of_type,
    substitute_names,
    without_subscript,
)

SELF: Final = "<self>"
"""A name for the instance that no default can mention."""


def default_assignment(name: str, owner: type, default: ast.expr) -> ast.Assign:
    """Return `self.name = default`, for an expression in the body of the class `owner`."""
    in_class = names_in(default) & vars(owner).keys()

    def qualified(name: ast.Name) -> ast.expr:
        if name.id not in in_class:
            return name
        cls = ast.Name(owner.__name__, ast.Load())
        return ast.copy_location(ast.Attribute(cls, name.id, name.ctx), name)

    value = substitute_names(deepcopy(default), qualified)
    target = ast.Attribute(ast.Name(SELF, ast.Load()), name, ast.Store())
    return ast.fix_missing_locations(ast.copy_location(ast.Assign([target], value), default))


def default_stores(cls: type, loaded: LoadedFile) -> dict[str, classes.Store]:
    """Return the valid constructions of components by defaults, each in a method of its own."""
    return {x.name: x for x in _constructions(cls, loaded) if isinstance(x, classes.Store)}


def default_errors(cls: type, loaded: LoadedFile) -> dict[str, ComponentNotInstantiated]:
    """Return MC290 for each default that is a component, but not one that can be copied."""
    return {x.name: x for x in _constructions(cls, loaded) if not isinstance(x, classes.Store)}


def initialiser(cls: type, bodies: Iterable[classes.ClassBody]) -> ast.FunctionDef | None:
    """Return the `@init` of a class, or else its `__init__`.  `bodies` are in the MRO's order."""
    inits = [name for name, mark in classes.marks_of(cls).items() if mark.role is Role.INIT]
    methods = (body.definitions.get(inits[0] if inits else "__init__") for body in bodies)
    return next(filter(None, methods), None)


def _constructions(
    cls: type, loaded: LoadedFile
) -> Iterator[classes.Store | ComponentNotInstantiated]:
    if not (names := default_components(cls)):
        return
    bodies = [*filter(None, (classes.find_class_body(base, loaded) for base in cls.__mro__))]
    init = initialiser(cls, bodies)
    stores = classes.initial_stores(init, bodies) if init else ()
    replaced = {store.name for store in stores}
    for name in (name for name in names if name not in replaced):
        body = next((body for body in bodies if name in vars(body.cls)), bodies[0])
        found = [x for x in named_assignments(body.node.body) if x[1].id == name and x[2]]
        statement, _, value = found[-1] if found else (None, None, None)
        annotation = isinstance(statement, ast.AnnAssign) and body.evaluate(statement.annotation)
        if not is_constant_annotation(annotation):
            problem = _problem(getattr(cls, name), value, body, cls)
        elif selects_claims(type(getattr(cls, name))):  # its claims would be ignored
            problem = "a class constant is not part of the state"
        else:
            continue
        if problem is None and value is not None:
            yield _store(default_assignment(name, body.cls, value), body)
        else:
            hint = (
                f"construct it in {'`__init__`' if issubclass(cls, Component) else '`@init`'}, "
                f"as `self.{name} = {type(getattr(cls, name)).__name__}(...)`, "
                "and pass methods as `self.method`"
            )
            span = body.module.span(statement) if statement else body.span
            yield ComponentNotInstantiated(name, problem or "", hint, span=span)


def _problem(
    component: Component, value: ast.expr | None, body: classes.ClassBody, cls: type
) -> str | None:
    """Return why a copy of a default would not be the component that the source describes."""
    callee = without_subscript(value.func) if isinstance(value, ast.Call) else None
    site = MethodSite(cls, body.cls, body.module.tree, body.module.namespace)
    factory = as_factory(callee and site.resolve(callee))
    if value is None or factory is None or factory.cls is not type(component):
        return "its default is not a call of its class"
    lambdas = of_type(ast.walk(value), ast.Lambda)
    captured = set[str]().union(*map(names_in, lambdas)) - body.module.namespace.keys()
    captured -= {node.arg for node in of_type(ast.walk(value), ast.arg)}
    members = [member for base in cls.__mro__ for member in vars(base).values()]
    arguments = signature_of(type(component).__init__).parameters
    # The copy of a default would call an unbound method, or a copy of another component.
    needs_self = any(
        isinstance(getattr(argument, "__self__", argument), Component)
        or (inspect.isfunction(argument) and argument in members)
        for argument in (vars(component).get(name) for name in arguments)
    )
    if needs_self or captured & {"self", *dir(cls)}:
        return "its arguments need `self`, which a default does not have"
    return None


def _store(assignment: ast.Assign, body: classes.ClassBody) -> classes.Store:
    method = cast("ast.FunctionDef", ast.parse(f"def {NO_INIT}(self): ...").body[0])
    method.args.args[0].arg = SELF
    method.body = [assignment]
    return classes.Store(body, method, cast("ast.Attribute", assignment.targets[0]), assignment)
