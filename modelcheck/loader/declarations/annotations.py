"""Annotations: evaluation, aliases, forward references, bounds, generic bases and open parts."""

from __future__ import annotations

import ast
import builtins
import re
import sys
import types
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import lru_cache, partial
from itertools import dropwhile
from types import CodeType, FunctionType
from typing import (
    Annotated,
    Any,
    ClassVar,
    Final,
    ForwardRef,
    Literal,
    TypeAlias,
    TypeVar,
    Union,
    cast,
    get_args,
    get_origin,
)

from modelcheck.lang import Component, Map
from modelcheck.lang.formulas import Formula
from modelcheck.lang.lazy_annotations import raw_annotations
from modelcheck.lang.values import GhostMark
from modelcheck.loader.spec_file import LoadedFile
from modelcheck.loader.syntax.language_imports import import_hint
from modelcheck.loader.syntax.traversal import of_type, walk, without_subscript
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import did_you_mean

if sys.version_info >= (3, 12):
    from typing import TypeAliasType
else:

    class TypeAliasType:
        """Stand-in for the result of a `type` statement before Python 3.12."""

        def __init__(self, name: str, value: object) -> None:
            self.__name__ = name
            self.__value__ = value


_CACHE_SIZE: Final = 512
"""Number of compiled annotations cached."""
_QUALIFIER: Final = re.compile(r"(\w+\.)?(Final|ClassVar|TypeAlias)\b")
_BUILTIN_TYPE_NAMES: Final = ("bool", "dict", "frozenset", "int", "list", "set")

_ARITIES: Final[tuple[tuple[object, int], ...]] = (
    *((cls, 1) for cls in (list, set, frozenset, deque, Counter)),
    *((cls, 2) for cls in (dict, defaultdict, OrderedDict, Map)),
)


def evaluated_annotations(
    owner: type | Callable[..., object], loaded: LoadedFile
) -> dict[str, object]:
    """Return the owner's own annotations, evaluated; failures become `InvalidAnnotation`."""
    module = loaded.local_module(owner.__module__)
    if isinstance(owner, FunctionType):
        namespace: Mapping[str, object] = owner.__globals__
    else:
        namespace = module.namespace if module else loaded.external_namespace(owner.__module__)
    annotations = raw_annotations(owner).items()
    if not annotations:
        return {}  # without the cost of a scope
    if isinstance(owner, type):
        return {
            name: evaluate_annotation(raw, annotation_scope(owner, name, namespace))
            for name, raw in annotations
        }
    names = annotation_scope(owner, owner.__name__, namespace)
    return {name: evaluate_annotation(raw, names) for name, raw in annotations}


def annotation_scope(
    owner: type | Callable[..., object], member: str, namespace: Mapping[str, object]
) -> dict[str, object]:
    """Return the names for the annotations of `member`, given its class or its function.

    The constants and nested classes above it hide globals, as they do when annotations are
    evaluated eagerly.  Fields and methods do not, so that `PC: PC = ...` and `def set` do no harm.
    """
    names = {**namespace, **_type_parameters(owner, namespace)}
    cls = owner if isinstance(owner, type) else namespace.get(owner.__qualname__.rpartition(".")[0])
    if not isinstance(cls, type):
        return names
    annotations = raw_annotations(cls)
    for name, value in vars(cls).items():
        if isinstance(value, FunctionType):  # most members
            continue
        if hasattr(type(value), "__get__") or name in vars(builtins):
            continue
        if name not in names:
            names[name] = value
        elif all(name not in dropwhile(member.__ne__, order) for order in (vars(cls), annotations)):
            is_constant = name not in annotations or _QUALIFIER.match(str(annotations[name]))
            if is_constant or (name.isupper() and type(value) is type(names[name])):
                names[name] = value
    return names


def returns_formula(function: object, loaded: LoadedFile) -> bool:
    """Return whether `function` is annotated to return `Formula`, or else builds one."""
    if not isinstance(function, FunctionType):
        return False
    annotations = evaluated_annotations(function, loaded)
    if "return" in annotations:
        return annotations["return"] is Formula
    called = map(function.__globals__.get, function.__code__.co_names)
    return any(getattr(callee, "__module__", None) == Formula.__module__ for callee in called)


def is_ghost(annotation: object) -> bool:
    """Return whether a field's annotation is `Ghost[...]`."""
    return any(isinstance(mark, GhostMark) for mark in getattr(annotation, "__metadata__", ()))


def is_constant_annotation(annotation: object) -> bool:
    """Return whether an annotation is `Final` or `ClassVar`."""
    return any(form is (get_origin(annotation) or annotation) for form in (Final, ClassVar))


def _type_parameters(
    owner: type | Callable[..., object], namespace: Mapping[str, object]
) -> dict[str, object]:
    """Return the PEP 695 type parameters of a function and its enclosing class."""
    outer = namespace.get(owner.__qualname__.partition(".")[0])
    lists = (getattr(scope, "__type_params__", ()) for scope in (outer, owner))
    return {parameter.__name__: parameter for parameters in lists for parameter in parameters}


@frozen
class InvalidAnnotation:
    """An annotation that failed to evaluate, with the reason and a hint."""

    reason: str
    hint: str | None = None


def evaluate_annotation(annotation: object, namespace: Mapping[str, object]) -> object:
    """Evaluate a possibly quoted annotation, returning `InvalidAnnotation` on failure."""
    try:
        # Under `from __future__ import annotations`, a quoted annotation is quoted twice.
        while isinstance(annotation, str | ForwardRef):
            text = annotation if isinstance(annotation, str) else annotation.__forward_arg__
            annotation = eval(_compile_annotation(text), dict(namespace))  # noqa: S307  # user code
        return _expand_aliases(annotation, ())
    except NameError as error:
        names = sorted({*namespace, *_BUILTIN_TYPE_NAMES})
        name = error.name or ""
        hint = import_hint(name) or did_you_mean(name, names, any_case=False)
        return InvalidAnnotation(str(error), hint)
    except Exception as error:  # noqa: BLE001  # annotations are user code
        return InvalidAnnotation(str(error) or type(error).__name__)


def is_typed_dict(cls: type) -> bool:
    """Like `typing.is_typeddict`, but also true of those from `typing_extensions`."""
    return dict in cls.__mro__ and hasattr(cls, "__required_keys__")


def extended_typed_dicts(loaded: LoadedFile) -> list[type]:
    """Return the `TypedDict`s with a subclass, which only the source shows before Python 3.12."""
    bases = (
        evaluate_annotation(ast.unparse(name), module.namespace)
        for module in loaded.all_modules()
        for node in of_type(walk(module.tree), ast.ClassDef)
        for base in node.bases
        for name in of_type([without_subscript(base)], ast.Name, ast.Attribute)
    )
    return [base for base in bases if isinstance(base, type) and is_typed_dict(base)]


@lru_cache(maxsize=_CACHE_SIZE)
def _compile_annotation(text: str) -> CodeType:
    """Compile an annotation. Cached, since most recur throughout a spec."""
    return compile(text.lstrip(" \t"), "<string>", "eval")


def _expand_aliases(annotation: object, expanding: tuple[object, ...]) -> object:
    """Expand `type` aliases; `expanding` holds those in progress.

    Raises: `TypeError` for a recursive alias, and whatever evaluating an alias raises.
    """
    origin, arguments = get_origin(annotation), get_args(annotation)
    alias = origin or annotation
    if isinstance(alias, TypeAliasType):
        if alias in expanding:
            message = f"`{alias.__name__}` is recursive"
            raise TypeError(message)
        value: Any = alias.__value__
        return _expand_aliases(value[arguments] if arguments else value, (*expanding, alias))
    expand = partial(_expand_aliases, expanding=expanding)
    if isinstance(annotation, list):  # the parameters of a `Callable`
        return [*map(expand, cast("list[object]", annotation))]
    return _map_arguments(annotation, expand)


def _map_arguments(annotation: object, transform: Callable[[object], object]) -> object:
    """Transform the type arguments, but no metadata; return `annotation` if none changes."""
    origin, arguments = get_origin(annotation), get_args(annotation)
    count = 1 if origin is Annotated else len(arguments)
    mapped = (*map(transform, arguments[:count]), *arguments[count:])
    if all(new is old for new, old in zip(mapped, arguments, strict=True)):
        return annotation
    generic: Any = Union if origin is types.UnionType else origin
    return generic[mapped]


# --- Read the metadata of `Annotated`.


def may_have_bounds(annotation: object) -> bool:
    """Return whether an annotation has a `Literal` or metadata, outside the classes it names."""
    metadata = getattr(annotation, "__metadata__", ())
    if get_origin(annotation) is Literal or any(type(item) is not GhostMark for item in metadata):
        return True
    return any(map(may_have_bounds, get_args(annotation)))


def restricts_values(annotation: object) -> bool:
    """Like `may_have_bounds`, but read the metadata, so that documentation does not count."""
    metadata = getattr(annotation, "__metadata__", ())
    if get_origin(annotation) is Literal or (metadata and any(read_metadata(metadata))):
        return True
    return any(map(restricts_values, get_args(annotation)))


def read_metadata(metadata: Iterable[object]) -> Iterator[tuple[object, tuple[str, Any] | None]]:
    """Yield each item that restricts values, with its limit, or `None` if it is not a bound.

    Groups are expanded: `Len(1)` gives `MinLen(1)` with `("min_length", 1)`.
    Strings, units and other documentation are skipped.
    """
    import annotated_types as at  # slow to load

    names = {at.Ge: "ge", at.Gt: "gt", at.Le: "le", at.Lt: "lt", at.MultipleOf: "multiple_of"}
    names |= {at.MinLen: "min_length", at.MaxLen: "max_length"}
    for item in metadata:
        if isinstance(item, at.GroupedMetadata) and not isinstance(item, type):
            yield from read_metadata(item)
        elif name := next((name for cls, name in names.items() if isinstance(item, cls)), None):
            yield item, (name, getattr(item, name))
        elif type(item).__name__ not in {"Unit", "Doc", "DocInfo", "deprecated"}:
            # Other libraries use validators, the same names, or a list of `annotated_types`.
            parts = (getattr(item, part, None) for part in (*names.values(), "func", "pattern"))
            is_foreign = callable(item) or any(part is not None for part in parts)
            if is_foreign or getattr(item, "metadata", None) or isinstance(item, at.BaseMetadata):
                yield item, None


# --- Normalise annotations: parse forward references and desugar `type` statements.

_TypeStatement: TypeAlias = Any  # `ast.TypeAlias` needs Python 3.12


def normalise_annotations(tree: ast.Module) -> ast.Module:
    """Parse the string annotations in `tree`, in place, and return it.

    The `type` statements of Python 3.12 become annotated assignments.
    Requires: `tree` is not shared.
    """
    _AnnotationNormaliser().visit(tree)
    return tree


class _AnnotationNormaliser(ast.NodeTransformer):
    def visit_AnnAssign(self, node: ast.AnnAssign) -> ast.AST:
        node.annotation = parse_forward_references(node.annotation)
        if node.value is not None and "TypeAlias" in ast.unparse(node.annotation):
            node.value = parse_forward_references(node.value)
        return self.generic_visit(node)

    def visit_TypeAlias(self, node: _TypeStatement) -> ast.AST:
        target = ast.Name(node.name.id, ast.Store())
        named = ast.AnnAssign(target, ast.Name("TypeAlias", ast.Load()), node.value, simple=1)
        return self.visit_AnnAssign(ast.fix_missing_locations(ast.copy_location(named, node)))

    def visit_Assign(self, node: ast.Assign) -> ast.AST:
        if isinstance(node.value, ast.Subscript):
            node.value = parse_forward_references(node.value)
        return self.generic_visit(node)

    def visit_arg(self, node: ast.arg) -> ast.AST:
        if node.annotation is not None:
            node.annotation = parse_forward_references(node.annotation)
        return node

    def visit_FunctionDef(self, node: ast.FunctionDef) -> ast.AST:
        if node.returns is not None:
            node.returns = parse_forward_references(node.returns)
        return self.generic_visit(node)


class _ForwardReferenceParser(ast.NodeTransformer):
    def visit_Subscript(self, node: ast.Subscript) -> ast.AST:
        is_literal = ast.unparse(node.value).rpartition(".")[2] == "Literal"
        return node if is_literal else self.generic_visit(node)

    def visit_Constant(self, node: ast.Constant) -> ast.expr:
        if not isinstance(node.value, str):
            return node
        text = node.value.lstrip(" \t")  # as `eval` does
        try:
            parsed = parse_forward_references(ast.parse(text, mode="eval").body)
        except (SyntaxError, ValueError, MemoryError, RecursionError):  # `ast.parse` raises each
            return node
        for child in ast.walk(parsed):
            ast.copy_location(child, node)
        return parsed


def parse_forward_references(node: ast.expr) -> ast.expr:
    """Return the type `node` with its strings parsed; its children are replaced in place."""
    return cast("ast.expr", _ForwardReferenceParser().visit(node))


# --- Relate the type variables of a generic component to those of its base classes.


def generic_bases(cls: type) -> Iterator[tuple[type[Component], tuple[object, ...]]]:
    """Yield the direct bases that are components, with their type arguments."""
    bases: tuple[object, ...] = vars(cls).get("__orig_bases__", cls.__bases__)
    for base in bases:
        origin = get_origin(base) or base
        if isinstance(origin, type) and issubclass(origin, Component):
            yield origin, get_args(base)


def type_variables(cls: object) -> tuple[object, ...]:
    """Return the type parameters of a class, in order."""
    return tuple(getattr(cls, "__parameters__", ()))


def variables_in(annotation: object) -> set[object]:
    """Return the type variables of an annotation, or the type parameters of a bare class."""
    return {annotation} if isinstance(annotation, TypeVar) else {*type_variables(annotation)}


def inherited_variables(cls: type, ancestor: object) -> dict[object, object]:
    """Map each type variable of `cls` to the variable of `ancestor` that it is passed for."""
    if cls is ancestor:  # pyright: ignore[reportUnnecessaryComparison]
        return {variable: variable for variable in type_variables(cls)}
    variables: dict[object, object] = {}
    for base, arguments in generic_bases(cls):
        inherited = inherited_variables(base, ancestor)
        for name, argument in zip(type_variables(base), arguments, strict=False):
            if name in inherited and isinstance(argument, TypeVar):
                variables[argument] = inherited[name]
    return variables


# --- Find the parts of an annotation that say nothing about a type, as in `dict[Node, list]`.

UNKNOWN = TypeVar("UNKNOWN")
"""Stands for a type that is inferred."""


def fill_open_parts(annotation: object) -> object:
    """Return the annotation with `UNKNOWN` for each open part; itself if there is none."""
    origin: Any = get_origin(annotation) or annotation
    arguments = get_args(annotation)
    if not arguments:
        if origin is Any or origin is object or origin is tuple:
            return UNKNOWN
        arity = next((count for cls, count in _ARITIES if cls is origin), 0)
        return origin[(UNKNOWN,) * arity] if arity else annotation
    return annotation if origin is Literal else _map_arguments(annotation, fill_open_parts)


def is_open(annotation: object) -> bool:
    """Return whether an annotation leaves a part of the type to inference."""
    return fill_open_parts(annotation) is not annotation
