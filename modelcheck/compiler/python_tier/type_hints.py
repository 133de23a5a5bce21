"""Normalise annotations to `TypeHint`s, from which bounds are checked and values are listed.

One type has many spellings: a string, an alias, a `NewType`, `Optional`.  `HintAnalyser` resolves
them, so that `bounds.py`, `bound_checks.py` and `finite_values.py` see one form:

    "list[Annotated[int, Le(3)]]"   ->   TypeHint(list, arguments=(item,))
                                         where item = TypeHint(int, limits=(("le", 3),))

The hint of a user's class also has the hints of its attributes.  A class may mention itself, so
hints form a graph with cycles: `_class_hint` caches an empty hint, and `_read_class` then fills it
in.  That hint is shared, so a bound on one use of the class goes on a copy (`replace`).  The copy
shares `attributes`, `items` and `alternatives` with it, so they must be filled in place.

Invariant: what is not understood becomes `TypeHint()`, which admits everything.  A hint that is too
narrow would drop arguments of an action, and so hide steps.  A bound that cannot be enforced
becomes a warning on its hint.

Tests: `tests/verdicts/test_annotations.py`, `tests/differential/constructs/test_bounds_matrix.py`.
"""

from __future__ import annotations

import re
import types
import typing
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sized
from dataclasses import is_dataclass, replace
from enum import Enum
from functools import cached_property
from itertools import permutations
from numbers import Number, Real
from typing import (
    Annotated,
    Any,
    Final,
    ForwardRef,
    Literal,
    NamedTuple,
    TypeVar,
    get_args,
    get_origin,
)

from modelcheck.ir.values import frame_label
from modelcheck.lang import Component, Spec
from modelcheck.lang.lazy_annotations import raw_annotations
from modelcheck.lang.order import is_a
from modelcheck.lang.sorts import Sort
from modelcheck.loader.declarations import annotations as type_annotations
from modelcheck.loader.declarations.classes import find_class_body
from modelcheck.loader.errors.typing import UncheckedBound, UnevaluableAnnotation
from modelcheck.loader.spec_file import LoadedFile
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import NO_SPAN, Span
from modelcheck.tier_runtime.description import LENGTH_LIMITS, TypeHint
from modelcheck.tier_runtime.structure import PyObject

_QUALIFIERS: Final = ("Final", "Required", "NotRequired", "ReadOnly")
_SCALARS: Final = (int, str, float, bytes, Sort, Enum, types.NoneType)

Variables = Mapping[object, TypeHint]
"""The hint for which each type variable stands."""


class AnnotationScope(NamedTuple):
    """Where an annotation is written, which gives its names their meaning."""

    namespace: Mapping[str, object]
    """The names with which its quoted parts are evaluated."""
    variables: Variables
    span: Span
    """Where its warnings go: its own location if known, or else that of a use of its class."""
    expanding: tuple[object, ...] = ()
    """The enclosing annotations that are being expanded, to end a recursive definition."""


class HintAnalyser:
    """Converts annotations; `namespace_of` gives the globals of a user module, or else `{}`.

    `extended` has the `TypedDict`s that have a subclass, whose dicts they must admit.  With `file`,
    the annotations in the methods of its classes are read too.
    """

    def __init__(
        self,
        namespace_of: Callable[[str], Mapping[str, object]],
        extended: Iterable[type] = (),
        file: LoadedFile | None = None,
    ) -> None:
        self._file = file
        self._namespace_of = namespace_of
        self._extended_keys = {*map(self._keys, extended)}
        self._classes: dict[type, TypeHint] = {}
        """The shared hint of each class, without type arguments."""
        self._instantiating: set[type] = set()
        """The generic classes that are being read with type arguments, to end a recursion."""

    @staticmethod
    def for_file(file: LoadedFile) -> HintAnalyser:
        def namespace_of(module: str) -> Mapping[str, object]:
            return getattr(file.local_module(module) or file.user_module(module), "namespace", {})

        return HintAnalyser(namespace_of, type_annotations.extended_typed_dicts(file), file)

    def analyse(
        self,
        annotation: PyObject,
        namespace: Mapping[str, object],
        variables: Variables,
        span: Span | None = None,
    ) -> TypeHint:
        """Return the hint of an annotation.  One that cannot be evaluated admits everything.

        Quoted parts are evaluated in `namespace`, and warnings are located at `span`.  The result
        may be shared, so the caller must not change it.
        """
        return self._analyse(annotation, AnnotationScope(namespace, variables, span or NO_SPAN))

    @cached_property
    def bounded_classes(self) -> dict[type, TypeHint]:
        """The record classes of the file that restrict an attribute, with their hints."""
        modules = self._file.local_modules() if self._file else ()
        hints = {
            cls: self._class_hint(cls, NO_SPAN)
            for module in modules
            for cls in _classes_in(module.namespace)
            if not issubclass(cls, (Spec, Component, dict))
            # Skip the generated classes that hold the locals of a suspended process.  The hint of
            # the process's field already names them all.
            if frame_label(cls.__name__) is None
        }
        return {cls: hint for cls, hint in hints.items() if _has_constraints(hint)}

    def with_records(self, hint: TypeHint) -> TypeHint:
        """Return the hint with its `records`, unless it names the class of every part.

        A field of type `list[Any]` may hold a record whose class declares bounds.  With `records`,
        those are found by the class of the value.  Apply this to a whole field or parameter.
        """
        is_open = any(map(_is_open, hint.walk()))
        return replace(hint, records=self.bounded_classes) if is_open else hint

    def _analyse(self, annotation: PyObject, scope: AnnotationScope) -> TypeHint:
        """Convert an annotation by its outermost form.  A new form of annotation belongs here.

        `Hints` in `conformance/mapping/interface.py` overrides this method, so every nested
        annotation must pass through it.
        """
        if isinstance(annotation, str | ForwardRef):
            if annotation in scope.expanding:
                return TypeHint()
            scope = scope._replace(expanding=(*scope.expanding, annotation))
        annotation = type_annotations.evaluate_annotation(annotation, scope.namespace)

        def analyse(inner: PyObject) -> TypeHint:
            return self._analyse(inner, scope)

        origin, arguments = get_origin(annotation), get_args(annotation)
        if isinstance(annotation, type_annotations.InvalidAnnotation):
            help_ = annotation.hint or UnevaluableAnnotation.instead
            warning = UncheckedBound("this annotation", annotation.reason, help_, span=scope.span)
            return TypeHint(warnings=(warning,))
        if annotation is Any:
            return TypeHint()
        if getattr(origin, "_name", None) in _QUALIFIERS:
            return analyse(arguments[0])
        if isinstance(annotation, TypeVar):
            return scope.variables.get(annotation) or TypeHint()
        if isinstance(annotation, typing.NewType):
            return analyse(annotation.__supertype__)
        if origin is Annotated:
            return self._with_metadata(analyse(arguments[0]), arguments[1:], scope.span)
        if origin is Literal:
            return TypeHint(literals=arguments)
        if origin is typing.Union or origin is types.UnionType:
            return self._union_hint(tuple(map(analyse, arguments)))
        if origin is tuple and ... not in arguments:
            return TypeHint(tuple, attributes={str(n): analyse(a) for n, a in enumerate(arguments)})
        return self._generic_hint(annotation, scope)

    def _union_hint(self, options: tuple[TypeHint, ...]) -> TypeHint:
        """Return the hint of a union, and record in each `TypedDict` the keys of the others.

        A dict has no class at run time, so only its keys distinguish the members.  This changes the
        shared hint of the `TypedDict`, and so applies to all its uses.
        """
        for option, other in permutations(options, 2):
            is_open = option.keys is None or option.keys in self._extended_keys
            if not is_open and other.keys and other.keys not in option.alternatives:
                option.alternatives.append(other.keys)
        return TypeHint(options=options)

    def _generic_hint(self, annotation: PyObject, scope: AnnotationScope) -> TypeHint:
        """Return the hint of a class, with or without type arguments."""
        cls = types.NoneType if annotation is None else get_origin(annotation) or annotation
        if not isinstance(cls, type) or getattr(cls, "_is_protocol", False):
            return TypeHint()
        arguments = tuple(
            self._analyse(argument, scope)
            for argument in get_args(annotation)
            if argument is not ...
        )
        hint = self._class_hint(cls, scope.span)
        if any(argument.has_bounds for argument in arguments) and cls not in self._instantiating:
            hint = self._instantiate(cls, arguments, scope.span)
        # The arguments of a `TypedDict` must not be taken for the key and value types of a dict.
        is_typed_dict = hint.keys is not None
        return replace(hint, arguments=arguments) if arguments and not is_typed_dict else hint

    def _instantiate(self, cls: type, arguments: Iterable[TypeHint], span: Span) -> TypeHint:
        """Return a new hint for a generic class, with `arguments` in place of its type variables.

        In `Box[Small]`, the attribute `item: T` gets the bounds of `Small`.  Where `Box` mentions
        itself, it gets the attributes of the shared hint, in which `T` admits everything.
        """
        variables = dict(zip(type_annotations.type_variables(cls), arguments, strict=False))
        hint = replace(self._class_hint(cls, span), attributes={}, items={})
        self._instantiating.add(cls)
        self._read_class(cls, hint, variables, span)
        hint.items.update(self._inherited_items(cls, variables, span))
        self._instantiating.remove(cls)
        return hint

    def _variables_by_class(
        self, cls: type, variables: Variables, span: Span
    ) -> dict[type, Variables]:
        """Return what the type variables mean in `cls`, where they are given, and in each base.

        With `class Tagged(Box[int], Generic[T])`, the `T` of `Box` is `int` in any `Tagged[...]`.
        With a bare `Box` as the base, it admits everything.
        """
        by_class = {cls: variables}
        for subclass in cls.__mro__:
            namespace = self._namespace_of(subclass.__module__)
            given = by_class.get(subclass, {})
            for alias in vars(subclass).get("__orig_bases__", ()):
                base: PyObject = get_origin(alias)
                arguments = get_args(alias)
                hints = (self.analyse(argument, namespace, given, span) for argument in arguments)
                own = dict(zip(type_annotations.type_variables(base), hints, strict=False))
                by_class[base] = {**by_class.get(base, {}), **own}
        return by_class

    def _inherited_items(self, cls: type, variables: Variables, span: Span) -> dict[str, TypeHint]:
        """Return the items that a `TypedDict` inherits, with the type arguments of their bases.

        Its bases are not in its `__mro__`, so `_read_class` takes all its items for its own.
        """
        namespace = self._namespace_of(cls.__module__)
        items: dict[str, TypeHint] = {}
        for alias in vars(cls).get("__orig_bases__", ()):
            base = getattr(alias, "__origin__", alias)
            items |= {
                name: hint
                for name, hint in self.analyse(alias, namespace, variables, span).items.items()
                if raw_annotations(cls)[name] == raw_annotations(base)[name]  # not redeclared
            }
        return items

    def _with_metadata(self, hint: TypeHint, metadata: Iterable[object], span: Span) -> TypeHint:
        """Add each limit to the members that it fits, and a warning for each other restriction."""
        members, warnings = hint.members, list[Diagnostic]()
        for item, limit in type_annotations.read_metadata(metadata):
            fitting = [member for member in members if limit and self._fits(*limit, member.cls)]
            if limit and fitting:
                members = [
                    replace(member, limits=(*member.limits, limit)) if member in fitting else member
                    for member in members
                ]
            else:
                why = "unsupported for this type" if limit else "it is not a supported bound"
                text = re.sub(r"<function (\S+) at \w+>| at 0x\w+", r"\1", repr(item))
                warnings.append(UncheckedBound(f"`{text}`", why, span=span))
        hint = replace(hint, options=tuple(members)) if hint.options else members[0]
        return replace(hint, warnings=(*hint.warnings, *warnings))

    def _fits(self, name: str, limit: PyObject, cls: type) -> bool:
        """Return whether a limit, such as "le" 3, can be enforced on the instances of `cls`."""
        if not is_a(limit, Number):
            return False
        if name == "multiple_of" and (limit == 0 or limit % 1):  # 0.3 % 0.1 is not 0
            return False
        if cls is object:  # It depends on the value.
            return True
        if name not in LENGTH_LIMITS:
            # A numeric limit on a `Counter` applies to its counts.
            return issubclass(cls, (Real, Counter))
        # Compiled code cannot call the `__len__` of a record.
        is_record = self._namespace_of(cls.__module__) and not issubclass(cls, Collection)
        return issubclass(cls, (Sized, Iterable)) and not is_record

    def _keys(self, cls: PyObject) -> tuple[frozenset[str], frozenset[str]]:
        """Return the keys that a `TypedDict` certainly requires, and all its keys.

        `__required_keys__` overlooks a quoted `NotRequired`, so each item is evaluated again.
        """
        required: set[str] = set()
        items = raw_annotations(cls)
        for key in cls.__required_keys__:
            item = items[key]
            module = getattr(item, "__forward_module__", None) or cls.__module__
            item = type_annotations.evaluate_annotation(item, self._namespace_of(module))
            item = get_args(item)[0] if get_origin(item) is Annotated else item
            is_unknown = isinstance(item, type_annotations.InvalidAnnotation)
            if not is_unknown and get_origin(item) is not typing.NotRequired:
                required.add(key)
        return frozenset(required), frozenset(items)

    def _class_hint(self, cls: type, span: Span) -> TypeHint:
        """Return the shared hint of a class.  It is incomplete while that class is being read."""
        if cls in self._classes:
            return self._classes[cls]
        is_dict = type_annotations.is_typed_dict(cls)
        hint = TypeHint(dict, keys=self._keys(cls)) if is_dict else TypeHint(cls)
        # Cache it before its attributes are analysed, since they may mention the class.
        self._classes[cls] = hint
        if not issubclass(cls, Sort | Enum):
            self._read_class(cls, hint, {}, span)
        if is_dict:
            hint.items.update(self._inherited_items(cls, {}, span))
        return hint

    def _read_class(self, cls: type, hint: TypeHint, given: Variables, span: Span) -> None:
        """Fill in the attributes or items of `hint` in place, from `cls` and its bases.

        `given` has the type arguments of `cls`.  `span` is where the class is used, which locates
        the warnings of those annotations whose source is not available.
        """
        by_class = self._variables_by_class(cls, given, span)
        parts = hint.attributes if hint.keys is None else hint.items
        for base in reversed(cls.__mro__):
            if not (namespace := self._namespace_of(base.__module__)):
                continue
            variables = by_class.get(base, {})
            body = self._file and find_class_body(base, self._file)
            spans = body.annotation_spans if body else {}
            for name, annotation in raw_annotations(base).items():
                names = type_annotations.annotation_scope(base, name, namespace)
                # A `TypedDict` has copies of the items of its bases, which may be in other modules.
                home = self._namespace_of(getattr(annotation, "__forward_module__", None) or "")
                parts[name] = self.analyse(
                    annotation, home or names, variables, spans.get(name, span)
                )
            # An annotation such as `self.n: Small = 0` exists only in the source.  It counts if it
            # restricts the value, and never replaces a class-level annotation.
            if body and (constructor := body.definitions.get("__init__")):
                for store in body.stores(constructor):
                    own = self.analyse(store.annotation or Any, namespace, variables, store.span)
                    if _has_constraints(own):
                        parts.setdefault(store.name, own)


def _classes_in(namespace: Mapping[str, object], prefix: str = "") -> Iterator[type]:
    """Yield the classes of a namespace, and those that are defined within them."""
    for value in namespace.values():
        if isinstance(value, type) and value.__qualname__.startswith(prefix):
            yield value
            yield from _classes_in(vars(value), f"{value.__qualname__}.")


def _is_open(hint: TypeHint) -> bool:
    """Return whether a value may have a class, or direct parts, that the hint does not describe."""
    cls = hint.cls
    if hint.options or hint.literals or hint.keys or issubclass(cls, _SCALARS):
        return False
    if is_dataclass(cls):
        return bool(cls.__subclasses__())
    return not (issubclass(cls, Collection) and (hint.arguments or hint.attributes))


def is_compound(hint: TypeHint) -> bool:
    """Return whether a hint admits records or tuples, for which a guard gives a smaller domain."""
    return bool(hint.attributes) or any(map(is_compound, hint.options))


def is_immutable(hint: TypeHint, enclosing: tuple[type, ...] = ()) -> bool:
    """Return whether a hint admits only scalars, and tuples, frozen sets and records of them."""
    cls, parts = hint.cls, (*hint.options, *hint.arguments, *hint.attributes.values())
    if issubclass(cls, _SCALARS) or hint.literals is not None:
        return True
    if hint.options or cls in enclosing:  # A caller checks the attributes of an enclosing class.
        return all(is_immutable(part, enclosing) for part in (*hint.options, *hint.arguments))
    options = getattr(cls, "__dataclass_params__", None)
    is_record = options is not None and options.frozen and options.eq
    is_frozen = is_record or (issubclass(cls, (tuple, frozenset)) and bool(parts))
    inner = enclosing if cls in {tuple, frozenset} else (*enclosing, cls)
    return is_frozen and all(is_immutable(part, inner) for part in parts)


def _has_constraints(hint: TypeHint) -> bool:
    return any(part.limits or part.literals or part.warnings for part in hint.walk())
