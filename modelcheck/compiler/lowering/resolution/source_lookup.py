"""Map Python functions and classes to their AST definitions and spans."""

from __future__ import annotations

import ast
from collections.abc import Sequence
from copy import copy
from functools import lru_cache
from types import FunctionType
from typing import Any, Final, TypeVar

from modelcheck.compiler.lowering.core.context import LoweringContext, LoweringError
from modelcheck.compiler.lowering.resolution.record_classes import is_decorated
from modelcheck.lang.lazy_annotations import raw_annotations
from modelcheck.loader.declarations.annotations import evaluated_annotations
from modelcheck.loader.declarations.rules import missing_self_error, special_parameter_error
from modelcheck.loader.errors.classes import SourceNotFound
from modelcheck.loader.errors.expressions import NotAFunction
from modelcheck.loader.errors.typing import UnsupportedType
from modelcheck.loader.execution import UserModule
from modelcheck.loader.syntax.traversal import (
    CACHED_MODULES,
    module_classes,
    of_type,
    walk,
)
from modelcheck.source.span import Span

GENERATED_DEFINITION: Final = "modelcheck_definition"
"""The attribute in which a function that the front end generates keeps its `def`."""

BOUND_CLASS: Final = "modelcheck_class"
"""The attribute in which a name such as `cls` keeps the class that it stands for."""

_Definition = TypeVar("_Definition", ast.ClassDef, ast.FunctionDef)


def find_source_unit(module: str, context: LoweringContext, name: str, span: Span) -> UserModule:
    """Return the source unit of a module.

    Raises: `LoweringError` (MC173) at `span` if it is not a user module.
    """
    user_module = context.loaded.local_module(module)
    if user_module is None:
        raise LoweringError(SourceNotFound(name, span=span))
    return user_module


def find_definition(
    function: object, context: LoweringContext, span: Span, name: str
) -> tuple[UserModule, ast.FunctionDef]:
    """Return the source unit and `def` statement of a function, called `name` in diagnostics.

    Raises: `LoweringError` at `span` if it is not a plain function or its source is missing.
    """
    if not isinstance(function, FunctionType):
        raise LoweringError(NotAFunction(name, span=span))
    unit = find_source_unit(function.__module__, context, name, span)
    if GENERATED_DEFINITION in vars(function):
        return unit, vars(function)[GENERATED_DEFINITION]
    if function.__name__ == "<lambda>":
        line = function.__code__.co_firstlineno
        lambdas = [node for node in of_type(walk(unit.tree), ast.Lambda) if node.lineno == line]
        named = [node for node in map(named_lambda, unit.tree.body) if node and node.lineno == line]
        if len(lambdas) != 1 or not named or named[0].args is not lambdas[0].args:
            raise LoweringError(NotAFunction(name, span=span))
        return unit, named[0]
    owner, _, function_name = function.__qualname__.rpartition(".")
    body = class_body(owner, unit) if owner else unit.tree.body
    definition = _last_definition(body, ast.FunctionDef, function_name)
    # Another line means that the name was rebound, so this `def` is not the function's.
    if definition is None or not _starts_at_line(definition, function.__code__.co_firstlineno):
        raise LoweringError(SourceNotFound(name, span=span))
    return unit, definition


def class_body(dotted_name: str, unit: UserModule) -> list[ast.stmt]:
    """Return the statements of a module's class, which may be nested in another."""
    body: list[ast.stmt] = [*_classes(unit.tree)]
    for name in dotted_name.split("."):
        cls = _last_definition(body, ast.ClassDef, name)
        body = cls.body if cls else []
    return body


def bind_class(node: ast.Name, cls: type) -> None:
    """Make a name stand for a class, which its module need not know."""
    node.id = cls.__name__
    setattr(node, BOUND_CLASS, cls)


def bound_name(obj: object) -> ast.Name:
    """Return a name for a class or a builtin, which no variable can hide."""
    setattr(node := ast.Name(getattr(obj, "__name__", ""), ast.Load()), BOUND_CLASS, obj)
    return node


def copy_function(
    method: FunctionType,
    definition: ast.FunctionDef,
    inferred: Sequence[str],
    context: LoweringContext,
) -> FunctionType:
    """Return a function with another definition, and without the annotations of `inferred`."""
    function = FunctionType(
        method.__code__, method.__globals__, None, method.__defaults__, method.__closure__
    )
    function.__kwdefaults__ = method.__kwdefaults__
    function.__annotations__ = evaluated_annotations(method, context.loaded) | dict.fromkeys(
        inferred, Any
    )
    setattr(function, GENERATED_DEFINITION, definition)
    return function


def specialised_method(
    method: FunctionType, cls: type, definition: ast.FunctionDef, context: LoweringContext
) -> FunctionType:
    """Return the copy of a method for `cls`, with `definition` and an inferred result."""
    function = copy_function(method, definition, ["return"], context)
    function.__qualname__ = f"{cls.__name__}.{method.__name__}"
    key = method, cls, ast.unparse(definition.args)
    return context.specialised_methods.setdefault(key, function)


@lru_cache(maxsize=CACHED_MODULES)
def _classes(tree: ast.Module) -> tuple[ast.ClassDef, ...]:
    return tuple(module_classes(tree))


def _last_definition(
    body: list[ast.stmt], kind: type[_Definition], name: str
) -> _Definition | None:
    definitions = (statement for statement in reversed(body) if isinstance(statement, kind))
    return next((definition for definition in definitions if definition.name == name), None)


def named_lambda(statement: ast.stmt) -> ast.FunctionDef | None:
    """Return the `def` that means `name = lambda ...`, or `None` for another statement."""
    match statement:
        case ast.Assign(targets=[ast.Name(id=name)], value=ast.Lambda(args=arguments, body=body)):
            result = ast.copy_location(ast.Return(body), body)
            return make_definition(name, arguments, [result], statement)
        case _:
            return None


def make_definition(
    name: str, parameters: ast.arguments, body: Sequence[ast.stmt], origin: ast.AST
) -> ast.FunctionDef:
    # By `**`, because the constructor's signature differs between versions of Python.
    fields: dict[str, Any] = {"name": name, "args": parameters, "body": [*body]}
    return ast.copy_location(ast.FunctionDef(**fields, decorator_list=[], returns=None), origin)


def annotation_spans(definition: ast.FunctionDef, unit: UserModule) -> dict[str, Span]:
    """Return the spans of a function's annotations, by parameter name and `"return"`."""
    annotations = {arg.arg: arg.annotation for arg in definition.args.args}
    annotations["return"] = definition.returns
    return {name: unit.span(node) for name, node in annotations.items() if node is not None}


def with_plain_parameters(definition: ast.FunctionDef) -> ast.FunctionDef:
    """Return a definition without its `/` and `*` markers; defaults stay with the function."""
    old = definition.args
    if not (old.posonlyargs or old.kwonlyargs):
        return definition
    plain = copy(definition)
    names = [*old.posonlyargs, *old.args, *old.kwonlyargs]
    plain.args = ast.arguments([], names, old.vararg, [], [], old.kwarg, [])
    return plain


def check_positional_parameters(
    definition: ast.FunctionDef, unit: UserModule, *, is_method: bool
) -> ast.arguments:
    """Check that a function has only plain parameters, with `self` for a method; return them.

    The first parameter may have another name than `self` only if it has no annotation.
    Raises: `LoweringError` (MC170) otherwise.
    """
    if error := special_parameter_error(definition, unit):
        raise LoweringError(error)
    if is_method and not _takes_self(definition.args.args):
        raise LoweringError(missing_self_error(definition, unit))
    return definition.args


def _takes_self(parameters: list[ast.arg]) -> bool:
    return bool(parameters) and (parameters[0].arg == "self" or parameters[0].annotation is None)


def _starts_at_line(node: ast.FunctionDef, line: int) -> bool:
    return line in {node.lineno, *(decorator.lineno for decorator in node.decorator_list)}


def read_docstring(node: ast.FunctionDef | ast.ClassDef | ast.Module) -> str:
    """Return the dedented docstring, or an empty string."""
    return ast.get_docstring(node) or ""


def qualified_name(function: object) -> str:
    return f"{getattr(function, '__module__', '')}.{getattr(function, '__qualname__', '')}"


def member_error(
    cls: type, name: str, hint: str, context: LoweringContext, span: Span
) -> LoweringError:
    """Build MC203 at the line that defines a member of `cls`, or else at `span`."""
    for base in cls.__mro__:
        if (unit := context.loaded.local_module(base.__module__)) is None:
            continue
        for statement in class_body(base.__qualname__, unit):
            match statement:
                case (
                    ast.FunctionDef(name=found)
                    | ast.AnnAssign(ast.Name(found))
                    | ast.Assign([ast.Name(found)])
                ) if found == name:
                    is_method = isinstance(statement, ast.FunctionDef)
                    span = unit.source.name_span(statement) if is_method else unit.span(statement)
                    return LoweringError(UnsupportedType(cls.__name__, hint, span=span))
                case _:
                    pass
    return LoweringError(UnsupportedType(cls.__name__, hint, span=span))


def find_default_factory(
    cls: type, name: str, context: LoweringContext
) -> tuple[ast.expr, UserModule] | None:
    """Return the expression that a field's `default_factory` evaluates, and its source unit."""
    bases = filter(is_decorated, cls.__mro__)
    owner = next((base for base in bases if name in raw_annotations(base)), cls)
    module = context.loaded.local_module(owner.__module__)
    if module is None:
        return None
    for statement in class_body(owner.__qualname__, module):
        match statement:
            case ast.AnnAssign(target=ast.Name(id=target), value=ast.Call(keywords=keywords)) if (
                target == name
            ):
                factory = next((x.value for x in keywords if x.arg == "default_factory"), None)
                if isinstance(factory, ast.Lambda):
                    return None if ast.unparse(factory.args) else (factory.body, module)
                while isinstance(factory, ast.Subscript):  # `list[int]`
                    factory = factory.value
                if factory is not None:
                    return ast.copy_location(ast.Call(factory, [], []), factory), module
            case _:
                pass
    return None
