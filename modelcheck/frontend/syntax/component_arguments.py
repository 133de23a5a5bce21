"""Evaluate the constant arguments of a component's constructor, and the claims that they select.

Both tiers need these before `@init` runs.
"""

from __future__ import annotations

import ast
import builtins
from collections.abc import Callable, Collection, Iterable, Mapping
from copy import deepcopy
from functools import partial
from types import SimpleNamespace
from typing import Final, Literal, NamedTuple, cast, get_args, get_origin

from modelcheck.frontend.errors.components import InvalidComponentArgument, UnsupportedComponent
from modelcheck.frontend.syntax.guards.leading_guards import names_in
from modelcheck.lang import Component
from modelcheck.lang.marks import Role
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import SourceFile, Span
from modelcheck.source.spelling import did_you_mean

NOT_CONSTANT: Final = object()

CLAIM_ROLES: Final = (Role.INVARIANT, Role.STEP_INVARIANT, Role.TEMPORAL, Role.COVER)
"""The claims that a component can have, and that `Component.has_claim` selects."""

MAX_NESTING: Final = 4
"""How many components of one class may enclose each other before that counts as a cycle."""


class Factory(NamedTuple):
    """A component class, with the arguments that a `functools.partial` gives it."""

    cls: type[Component]
    keywords: Mapping[str, object]


def as_factory(value: object) -> Factory | None:
    """Recognise a component class, or a `partial` of one without positional arguments."""
    keywords: Mapping[str, object] = {}
    if type(value) is partial and not value.args:
        value, keywords = cast("object", value.func), value.keywords
    if isinstance(value, type) and issubclass(value, Component):
        return Factory(value, keywords)
    return None


def factory_product(annotation: object) -> type[Component] | None:
    """Return the component class `C` of an annotation `type[C]` or `Callable[..., C]`."""
    if get_origin(annotation) not in {type, Callable} or not get_args(annotation):
        return None
    product: object = get_args(annotation)[-1]
    factory = as_factory(get_origin(product)) or as_factory(product)
    return None if factory is None else factory.cls


def check_factory(
    cls: type, name: str, annotation: object, value: object, span: Span
) -> Diagnostic | None:
    """Check an argument that is annotated as a component's class."""
    product, factory = factory_product(annotation), as_factory(value)
    if product is None or (factory and issubclass(factory.cls, product)):
        return None
    problem = f"is not given a subclass of `{product.__name__}`"
    hint = "pass the class without calling it, or `functools.partial(Class, name=constant)`"
    return InvalidComponentArgument(name, cls.__name__, problem, hint, span=span)


def evaluate_argument(
    node: ast.expr,
    function: ast.FunctionDef,
    namespace: Mapping[str, object],
    known: Mapping[str, object],
) -> object:
    """Return the value of an expression in `function`, or `NOT_CONSTANT`.

    It may read globals, and the `known` parameters of `function`.
    """
    local_names = {each.arg for each in ast.walk(function.args) if isinstance(each, ast.arg)}
    local_names -= known.keys()
    for statement in function.body:
        local_names |= _assigned_names(statement)
    scope = {**vars(builtins), **namespace, **known}
    if any(each in local_names or each not in scope for each in names_in(node)):
        return NOT_CONSTANT
    code = compile(ast.Expression(deepcopy(node)), str(namespace.get("__file__")), "eval")
    try:
        value = eval(code, scope)  # noqa: S307  # the user's own expression
    except Exception:  # noqa: BLE001  # running `@init` reports it
        return NOT_CONSTANT
    has_lambda = any(isinstance(each, ast.Lambda) for each in ast.walk(node))
    return NOT_CONSTANT if has_lambda and callable(value) else value


def class_constants(cls: type, names: Iterable[str]) -> SimpleNamespace:
    """Return a stand-in for `self` in an argument, which has only these attributes of `cls`."""
    return SimpleNamespace(**{name: getattr(cls, name) for name in names})


def _assigned_names(node: ast.AST) -> set[str]:
    if isinstance(node, ast.Name):
        return {node.id} if isinstance(node.ctx, ast.Store) else set()
    children = (each for each in ast.iter_child_nodes(node) if type(each) is not ast.comprehension)
    return set[str]().union(*map(_assigned_names, children))


def as_elements(value: object) -> tuple[object, ...] | None:
    """Return the members of an `Elements` argument that is a built-in collection, not a sort."""
    is_builtin = type(value) in {range, list, tuple, set, frozenset, dict}
    return tuple(cast("Collection[object]", value)) if is_builtin else None


def check_options(
    cls: type, name: str, annotation: object, value: object, node: ast.expr, source: SourceFile
) -> Diagnostic | None:
    """Check an argument that is annotated as a `Literal`, or as a collection of one."""
    span = source.span(node)
    is_collection = get_origin(annotation) is not Literal
    literal = next(iter(get_args(annotation)), None) if is_collection else annotation
    origin = get_origin(annotation)
    if get_origin(literal) is not Literal or (
        is_collection and not (isinstance(origin, type) and issubclass(origin, Collection))
    ):
        return None
    options = get_args(literal)
    if is_collection and (isinstance(value, str) or not isinstance(value, Collection)):
        example = value if value in options else options[0]
        problem, hint = "is not a collection", f'write a tuple: `{name}=("{example}",)`'
        return InvalidComponentArgument(name, cls.__name__, problem, hint, span=span)
    given = cast("Collection[object]", value) if is_collection else (value,)
    for each in sorted(given, key=repr):
        if each not in options:
            names = [*map(str, options)]
            listed = f"the options are {', '.join(f'`{option}`' for option in names)}"
            hint = " ".join(filter(None, (did_you_mean(str(each), names), listed)))
            problem = f"has no option `{each}`"
            literals = (
                x for x in ast.walk(node) if isinstance(x, ast.Constant) and x.value == each
            )
            span = source.span(next(literals, node))
            return InvalidComponentArgument(name, cls.__name__, problem, hint, span=span)
    return None


def is_selected(
    cls: type[Component], arguments: Mapping[str, object], selector: str, name: str, span: Span
) -> bool | Diagnostic:
    """Call `has_claim` or `has_field` of a component that has only these constant arguments.

    Return a diagnostic if that does not decide it.
    """
    component = object.__new__(cls)
    vars(component).update(arguments)
    try:
        return bool(getattr(component, selector)(name))
    except AttributeError as error:
        problem = f"`{cls.__name__}` selects its claims by `{error.name}`, which is not a constant"
        hint = "pass a literal or a module-level constant for it to the constructor"
    except Exception as error:  # noqa: BLE001  # user code can raise anything
        problem = f"`{cls.__name__}.{selector}` raises {type(error).__name__}: {error}"
        hint = "make it return `True` or `False` for every name"
    return UnsupportedComponent(problem, hint, span=span)
