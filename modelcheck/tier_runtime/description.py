"""What the front end tells the Python engine: a spec that was not lowered, and action guards."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping
from contextlib import AbstractContextManager, nullcontext, suppress
from dataclasses import dataclass, field, replace
from functools import cached_property
from itertools import takewhile
from math import ceil, floor, inf
from numbers import Number
from typing import Final, NamedTuple

from modelcheck.lang.defaults import MemberSharing, find_members, find_sentinels
from modelcheck.lang.lazy_annotations import raw_annotations
from modelcheck.lang.order import STANDARD_PACKAGES
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import SourceFile, Span
from modelcheck.tier_runtime.caches import CacheMonitor
from modelcheck.tier_runtime.control import StepControl
from modelcheck.tier_runtime.library_counters import LibraryCounters
from modelcheck.tier_runtime.slow_modes import SlowMode
from modelcheck.tier_runtime.structure import PyObject

OUTPUT_PACKAGES: Final = ("logging", "loguru", "structlog", "prometheus_client", "opentelemetry")
"""The packages whose objects only receive output."""
LENGTH_LIMITS: Final = ("min_length", "max_length")
_COLLECTIONS: Final[tuple[object, ...]] = (set, frozenset, list, tuple)
_INERT_MODULES: Final = ("builtins.", "abc.", "typing.", "types.", "modelcheck.lang.")
"""The classes of these modules have no method that iterates over an attribute."""


@dataclass(eq=False)
class TypeHint:
    """An annotation in normal form.  The default admits every object."""

    cls: type[PyObject] = object
    options: tuple[TypeHint, ...] = ()
    """The members of a union."""
    literals: tuple[PyObject, ...] | None = None
    arguments: tuple[TypeHint, ...] = ()
    """The type arguments; for a tuple of fixed length, its items are in `attributes`."""
    attributes: dict[str, TypeHint] = field(default_factory=dict[str, "TypeHint"])
    """The annotated attributes of a class, which may refer back to this hint."""
    limits: tuple[tuple[str, PyObject], ...] = ()
    """The declared bounds, as `read_metadata` names them.  A union's are on its members."""
    warnings: tuple[Diagnostic, ...] = ()
    """What else the annotation restricts."""
    items: dict[str, TypeHint] = field(default_factory=dict[str, "TypeHint"])
    """The items of a `TypedDict`."""
    records: Mapping[type, TypeHint] = field(default_factory=dict[type, "TypeHint"])
    """The classes with bounds, if a value may hold instances that this hint does not name."""
    keys: tuple[frozenset[str], frozenset[str]] | None = None
    """The keys that a `TypedDict` certainly requires, and all its keys."""
    alternatives: list[tuple[frozenset[str], frozenset[str]]] = field(default_factory=list)
    """The `keys` of the `TypedDict`s that some union lists beside this one."""

    @property
    def members(self) -> list[TypeHint]:
        """The members of a union, flattened; or else this hint."""
        return [member for option in self.options for member in option.members] or [self]

    @property
    def length_limits(self) -> tuple[tuple[str, PyObject], ...]:
        return tuple(limit for limit in self.limits if limit[0] in LENGTH_LIMITS)

    @property
    def number_limits(self) -> tuple[tuple[str, PyObject], ...]:
        return tuple(limit for limit in self.limits if limit[0] not in LENGTH_LIMITS)

    @cached_property
    def counts(self) -> TypeHint:
        """The hint of the nonzero counts of a `Counter`."""
        return TypeHint(int, limits=(("ge", 0), *self.number_limits))

    @cached_property
    def outermost(self) -> TypeHint:
        """The hint without the bounds of its parts, which never exclude a member of a guard."""
        options = tuple(option.outermost for option in self.options)
        return TypeHint(self.cls, options, self.literals, limits=self.limits)

    def attributes_of(self, cls: type) -> dict[str, TypeHint]:
        """Return the `attributes`, except those that the subclass `cls` annotates again."""
        if cls is self.cls or not self.attributes or issubclass(cls, Collection):
            return self.attributes  # The subclasses of a collection are not among the `records`.
        subclasses = takewhile(lambda base: base is not self.cls, cls.__mro__)
        replaced = {name for base in subclasses for name in raw_annotations(base)}
        return {name: hint for name, hint in self.attributes.items() if name not in replaced}

    def walk(self) -> list[TypeHint]:
        """Return this hint and all that it refers to, each once."""
        found: list[TypeHint] = [self]
        seen = {*found}
        for hint in found:  # grows during iteration
            named = (*hint.attributes.values(), *hint.items.values(), *hint.records.values())
            parts = dict.fromkeys((*hint.options, *hint.arguments, *named))
            found += [part for part in parts if part not in seen]
            seen.update(parts)
        return found

    @cached_property
    def without_records(self) -> TypeHint | None:
        """The hint with only the bounds that it names itself, or `None` if there are none."""
        hint = replace(self, records={})
        return hint if hint.has_bounds else None

    @property
    def has_bounds(self) -> bool:
        """Whether some value could violate the hint."""
        return any(hint.limits or hint.literals or hint.cls is Counter for hint in self.walk())

    def describes(self, obj: PyObject) -> bool:
        """Return whether `obj` has this class, and the keys or the length that the hint fixes."""
        if not self.admits_class_of(obj):
            return False
        if self.keys is not None:
            return self.matches_shape(obj)
        return self.cls is not tuple or len(self.attributes) in {0, len(obj)}

    def matches_shape(self, obj: PyObject) -> bool:
        """Return whether a member of a guard's collection has this class, length and tags."""
        if self.options:
            return any(option.matches_shape(obj) for option in self.options)
        if not self.admits_argument(obj):
            return False
        if self.keys is not None:
            # A dict with further keys may be of a subtype, unless it is of an alternative.
            required, declared = self.keys
            is_other = any(least <= obj.keys() <= most for least, most in self.alternatives)
            return required <= obj.keys() and (obj.keys() <= declared or not is_other)
        if self.cls is not tuple or not self.attributes:
            return True
        items = self.attributes.values()
        return (
            isinstance(obj, (tuple, list))
            and len(obj) == len(items)
            and all(map(TypeHint.matches_shape, items, map(TypeHint.as_argument, items, obj)))
        )

    def admits_argument(self, obj: PyObject) -> bool:
        """Return whether an object has the class of a parameter, or is one of its literals.

        Any collection passes for another, so that a loose annotation does not disable an action.
        """
        if self.options:
            return any(option.admits_argument(obj) for option in self.options)
        if self.literals is not None:
            return obj in self.literals
        return self.admits_class_of(obj) or (self.cls in _COLLECTIONS and type(obj) in _COLLECTIONS)

    @property
    def integer_bounds(self) -> tuple[int, int] | None:
        """The least and the greatest value, if this is a finite range of integers."""
        if self.cls is not int:
            return None
        finite = [(name, n) for name, n in self.limits if abs(n) < inf]
        # A limit may be a fraction: `Lt(2.5)` admits 2.
        lows = [
            floor(n) + 1 if name == "gt" else ceil(n) for name, n in finite if name in {"ge", "gt"}
        ]
        highs = [
            ceil(n) - 1 if name == "lt" else floor(n) for name, n in finite if name in {"le", "lt"}
        ]
        return (max(lows), min(highs)) if lows and highs else None

    def as_argument(self, obj: PyObject) -> PyObject:
        """Return the value of this type that equals `obj`, such as `2` for `2.0`; or else `obj`."""
        if self.admits_argument(obj):
            return obj
        for option in self.options or (self,):
            cls: PyObject = option.cls
            if issubclass(option.cls, (Number, str, bytes, dict)):
                with suppress(Exception):  # a constructor may refuse in any way
                    if (converted := cls(obj)) == obj:
                        return converted
            is_named = type(obj) is tuple and issubclass(option.cls, tuple)
            names = getattr(option.cls, "_fields", None) if is_named else None
            if names is not None and len(names) == len(obj):
                hints = [option.attributes.get(name) or TypeHint() for name in names]
                items = [*map(TypeHint.as_argument, hints, obj)]
                if all(map(TypeHint.admits_argument, hints, items)):
                    return tuple.__new__(cls, items)
        return obj

    def admits_class_of(self, obj: PyObject) -> bool:
        """Return whether `obj` is an instance, whatever its contents and bounds."""
        if self.options:
            return any(option.admits_class_of(obj) for option in self.options)
        if self.literals is not None:
            return any(type(literal) is type(obj) for literal in self.literals)
        return isinstance(obj, (int, float) if self.cls is float else self.cls)


@dataclass(frozen=True, eq=False)
class ObjectDescription:
    """The spec, or the component at the dotted `path`, and the attributes of its instance.

    `hidden` attributes, such as a component's callbacks, are state too, but traces omit them.
    """

    path: str
    cls: type[PyObject]
    fields: Mapping[str, TypeHint]
    hidden: tuple[str, ...]
    components: Mapping[str, ObjectDescription]
    selections: Mapping[tuple[str, str], bool]
    """The results of a component's `has_claim` and `has_field`, as predicted from the source."""
    elements: Mapping[str, tuple[object, ...]]
    """The members of its `Elements` arguments, as predicted from the source."""


@dataclass(frozen=True, eq=False)
class ParameterDomain:
    """The values of a parameter: a fixed tuple, or a function of `self` and earlier arguments."""

    values: tuple[PyObject, ...] | Callable[..., Iterable[PyObject]]
    hint: TypeHint
    is_listed: bool = True
    """False if, at the sizes of a log, the hint admits too many values to list."""
    field: str | None = None
    """The attribute `f` if the values are just those for which `x in self.f`."""


@dataclass(frozen=True, eq=False)
class MethodDescription:
    """A decorated method of the object at `path`."""

    name: str
    path: str
    function: Callable[..., PyObject]
    domains: tuple[ParameterDomain, ...]
    span: Span


@dataclass(frozen=True)
class Observations:
    """What the spec's code may observe besides values.

    Bit `d` of an order mask is set if the insertion order of a dict at nesting depth `d` matters.
    """

    order_masks: Mapping[str, int]
    """By attribute name; a missing mask is 0."""
    is_reflective: bool
    """Whether an object is used as a whole, as in `vars(self)`, which may reveal any order."""
    slow_modes: Mapping[SlowMode, Span]
    """Those that the source shows, each with a line that causes it."""
    compares_identities: bool
    may_presume_values: bool
    """Whether only instrumented uses of `is` could tell equal records apart."""
    inspecting_classes: frozenset[str]
    """The classes whose special methods use `vars` or `__dict__`, and "" if other code does."""
    writes_frozen_objects: bool
    bypasses_attribute_lookup: bool
    """Whether code may reach an object's attributes without its class's `__getattribute__`."""
    reads_decimal_flags: bool
    """Whether code may see the flags that arithmetic sets in a `decimal.Context`."""
    has_default_dicts: bool
    lookup_tables: frozenset[str]
    """The global containers that are only read, or only gain defaults that nothing can observe."""
    exception_links: frozenset[str]
    """Those of `EXCEPTION_LINKS` that code names."""
    library_counters: LibraryCounters


@dataclass(frozen=True, eq=False)
class SpecDescription:
    """A spec on the Python tier.  `methods` includes `init`, and is keyed by qualified name."""

    root: ObjectDescription
    init: MethodDescription
    actions: tuple[MethodDescription, ...]
    methods: Mapping[str, MethodDescription]
    observations: Observations
    control: StepControl
    caches: CacheMonitor
    namespaces: tuple[Mapping[str, object], ...]
    """The globals of the user's modules."""
    import_scope: AbstractContextManager[None]
    """Within it, `sys.modules` has those modules.  The user's code must run there."""
    sources: Mapping[str, SourceFile]
    """The user's source files, by the file name of their code objects."""
    strict_modules: Collection[object]
    """The names of those of the user's modules whose globals may not even serve as a cache."""
    is_abstract: bool = False
    """Whether its states come from a refinement mapping."""
    has_reordered_constants: bool = False
    """Whether its import sorted a set or a `Map`, so that the compiler's constants may differ."""
    graph_cause: Diagnostic | None = None
    """If states are object graphs, the rejection that the spec gets with trees."""
    member_sharing: MemberSharing | None = None
    """Which members of the defaults keep their identity; `None` if only sentinels do."""
    warnings: dict[str, Diagnostic] = field(default_factory=dict[str, Diagnostic], repr=False)
    """What the engine has warned of while it ran the spec, by code."""
    engine_cache: dict[type, PyObject] = field(default_factory=dict[type, PyObject], repr=False)
    """Keeps the engine's tables, so that all its users agree on the ids of values."""

    @cached_property
    def sentinels(self) -> Mapping[int, PyObject]:
        """The parts of the defaults that always keep their identity, by `id`."""
        fields = {*self.root.fields, *self.root.components}
        with self.import_scope:
            return find_sentinels(self.root.cls, fields, self.member_sharing)

    @cached_property
    def shared_members(self) -> Mapping[str, Mapping[int, PyObject]]:
        """For each field, the parts of its default that keep theirs until a step changes one.

        The engine reads both before any step runs, since the class leads to its objects afterwards.
        """
        fields = {*self.root.fields, *self.root.components}
        with self.import_scope:
            return find_members(self.root.cls, fields, self.sentinels, self.member_sharing)

    def search_scope(self) -> AbstractContextManager[None]:
        """Return the import scope, so that each run, which enters it too, swaps no modules.

        A user's `queue.py` must not stay in `sys.modules` while the checker imports its own parts.
        """
        imported = (namespace.get("__name__") for namespace in self.namespaces[1:])
        return self.import_scope if STANDARD_PACKAGES.isdisjoint(imported) else nullcontext()

    def order_mask(self, cls: type, attribute: str) -> int:
        """Return the order mask of an attribute of an instance of `cls`."""
        if self.observations.is_reflective or not all(map(self._is_analysed, cls.__mro__)):
            return -1
        masks = self.observations.order_masks
        mask = masks.get(attribute, 0)
        for base in cls.__mro__:  # `self.__x` is stored as `_Class__x`
            mask |= masks.get(attribute.removeprefix(f"_{base.__name__.lstrip('_')}"), 0)
        return mask

    def _is_analysed(self, cls: type) -> bool:
        return f"{cls.__module__}.".startswith(_INERT_MODULES) or any(
            namespace.get("__name__") == cls.__module__
            and str(namespace.get("__file__")) in self.sources
            for namespace in self.namespaces
        )


# --- What an action's leading guards say about its arguments, as functions of an instance.


class ArgumentSource(NamedTuple):
    """A guard that is true only if the parameter at `position` equals one of `values(...)`.

    `values` takes the instance and all arguments, reads only those at `inputs`, and may raise.
    With `is_domain`, it is the parameter's first guard of the form `x in ...`.
    """

    position: int
    inputs: frozenset[int]
    values: Callable[..., Iterable[PyObject]]
    is_domain: bool = False


class ActionGuards(NamedTuple):
    """The sources of an action's arguments, most selective first, and tests that they must pass.

    A test takes the instance and all arguments, changes nothing, and may raise.
    """

    sources: tuple[ArgumentSource, ...] = ()
    tests: tuple[Callable[..., object], ...] = ()
