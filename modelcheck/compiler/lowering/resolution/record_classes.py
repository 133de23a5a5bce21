"""Inspect the Python classes that compile to records, and find the classes that a value may have.

A *record* is an IR value with named fields.  Its class is a named tuple, a dataclass or a *plain
class*, whose `__init__` assigns all its fields.  A class is *decorated* if it has `@dataclass`
itself.  `type_analysis.py` builds the record types from the answers given here.

The IR has no subtyping, so an annotation that names a base class becomes a union of records:

    class Role: ...              # a plain class, with the subclasses `Follower` and `Leader`
    role: Role = Follower()      # a field
    self.role = Leader()         # in an action

Lowering repeats in *rounds* until the types are stable.  Before it has seen an instance,
`concrete_classes(Role)` guesses `[Role]`.  `observe_construction(Follower)` finds that guess
outdated, so inference starts again, and likewise for `Leader`.  The field ends up with the type
`Follower | Leader`.  The list of constructed classes only grows, so the restarts come to an end.

Invariant: in the last round, a union has every class of its hierarchy that the spec constructs.
Only those two functions keep state.  The others are queries about a class.

A frozen dataclass equals only instances of its own class, so it is disjoint from every other member
of a union.  A request and its reply with the same fields then need no tag, as `NamedTuple`s would.
A dataclass cannot be unpacked, is ordered only with `order=True`, and hashes more slowly in the
Python engine.  A custom base class was rejected, since type checkers would not know its
constructor.

Tests: `tests/differential/constructs/test_class_forms.py`.
"""

from __future__ import annotations

from abc import ABC, ABCMeta
from collections.abc import Iterator
from dataclasses import fields
from inspect import getattr_static, isabstract, unwrap
from types import FunctionType, MemberDescriptorType, MethodDescriptorType, WrapperDescriptorType
from typing import Any, Final, Generic, TypeGuard

from modelcheck.compiler.lowering.core.context import LoweringContext
from modelcheck.ir.type_relations import union_members
from modelcheck.ir.types import NONE, EnumType, RecordType, Type
from modelcheck.lang.order import field_names, is_standard

SPECIAL_METHODS: Final = frozenset(
    {"__bool__", "__len__", "__contains__", "__getitem__", "__lt__", "__le__", "__gt__", "__ge__"}
)
"""The special methods of a class that compiled code calls."""

CONTEXT_METHODS: Final = ("__enter__", "__exit__")
"""Ordinary methods to the compiler: in a process, `with` expands to explicit calls."""

_DISPLAY_METHODS: Final = ("__repr__", "__str__", "__format__")
"""Compiled code builds no text, so it displays no object whose class has its own."""


# --- Kinds of classes.


def is_decorated(cls: type) -> bool:
    """Return whether `cls` is itself a dataclass, and does not merely derive from one."""
    return "__dataclass_fields__" in vars(cls)


def is_frozen(cls: type) -> bool:
    """Return whether assigning to a field of an instance raises."""
    options = getattr(cls, "__dataclass_params__", None)
    return issubclass(cls, tuple) if options is None else options.frozen


def is_plain_class(cls: object, context: LoweringContext) -> bool:
    """Return whether `cls` has methods, and it and its bases are the user's and no dataclasses."""
    if not _has_harmless_metaclass(cls):
        return False
    bases = _own_bases(cls)
    if any(
        is_decorated(base) or context.loaded.local_module(base.__module__) is None for base in bases
    ):
        return False
    return any(isinstance(member, FunctionType) for base in bases for member in vars(base).values())


def _has_harmless_metaclass(obj: object) -> TypeGuard[type]:
    """Return whether `obj` is a class without a metaclass that could change how it behaves."""
    return type(obj) in {type, ABCMeta}


def _own_bases(cls: type) -> list[type]:
    return [base for base in cls.__mro__ if base not in {object, ABC, Generic}]


def is_predefined(definition: type | FunctionType) -> bool:
    """Return whether a class or function is from the standard library or `modelcheck.lang`."""
    # `functools.wraps` overwrites the `__module__` of a function, but not its globals.
    module = getattr(definition, "__globals__", {}).get("__name__", definition.__module__)
    return is_standard(definition) or str(module).startswith("modelcheck.lang.")


def is_newly_compiled(cls: type[Any]) -> bool:
    """Return whether an earlier release ran a spec with this record class on CPython.

    That is so for computed fields, `eq=False`, inheritance without a decorator, and a plain class
    without `__init__`.  This is a fixed list, with two effects, each of which has a test:

    - `test_a_mistake_that_only_a_compiled_class_reveals_is_a_note`
    - `test_an_object_that_the_spec_does_not_read_leaves_its_digest_alone`
    """
    if is_decorated(cls):
        is_computed = hasattr(cls, "__post_init__") or not all(field.init for field in fields(cls))
        return is_computed or not vars(cls)["__dataclass_params__"].eq
    if issubclass(cls, tuple):
        return "_fields" not in vars(cls)  # a subclass of a named tuple
    is_in_hierarchy = cls.__bases__ != (object,) or bool(cls.__subclasses__())
    return is_in_hierarchy or "__init__" not in vars(cls)


# --- Class hierarchies.


def concrete_classes(cls: type, context: LoweringContext) -> list[type]:
    """Return the record classes whose instances a value annotated with `cls` may be.

    A hierarchy of dataclasses has all its classes.  Any other has those that the spec constructs:
    rapid type analysis (Bacon and Sweeney, 1996).  The result is fixed for a round of lowering.
    """
    if cls not in context.hierarchies:
        context.hierarchies[cls] = _possible_classes(cls, context)
    return context.hierarchies[cls]


def observe_construction(cls: type, context: LoweringContext) -> None:
    """Record that the spec has instances of `cls`; inference restarts if it assumed otherwise."""
    inference = context.inference
    if cls not in inference.constructed and not issubclass(cls, tuple):
        inference.constructed.append(cls)
        inference.is_outdated |= _has_outdated_base(cls, context)


def _has_outdated_base(cls: type, context: LoweringContext) -> bool:
    """Return whether an answer of `concrete_classes` for `cls` or a base would now be different."""
    answers = context.hierarchies
    return any(
        answers[base] != _possible_classes(base, context) for base in cls.__mro__ if base in answers
    )


def _possible_classes(cls: type, context: LoweringContext) -> list[type]:
    """Compute `concrete_classes` from the constructions so far.  This changes no state."""
    hierarchy = dict.fromkeys((cls, *_subclasses(cls, context)))
    concrete = [record for record in hierarchy if not isabstract(record)]
    decorated = [*filter(is_decorated, concrete)]
    constructed = [record for record in context.inference.constructed if cls in record.__mro__]
    constructed_undecorated = [record for record in constructed if record not in decorated]
    if not constructed_undecorated:
        return decorated or _initial_guess(concrete, context)
    if all(map(is_frozen, constructed)):
        # An immutable record can also be an action's argument, which no code constructs.
        return [*decorated, *constructed_undecorated]
    return constructed


def _initial_guess(classes: list[type], context: LoweringContext) -> list[type]:
    """Return the first record class, if any, so that lowering can go on to find an instance."""
    records = [
        cls for cls in classes if field_names(cls) is not None or is_plain_class(cls, context)
    ]
    return records[:1]


def _subclasses(cls: type, context: LoweringContext) -> Iterator[type]:
    for subclass in type.__subclasses__(cls):
        module = context.loaded.local_module(subclass.__module__)
        # `slots=True` and earlier loads of the file leave behind classes that no name refers to.
        if module is not None and module.namespace.get(subclass.__name__) is subclass:
            yield subclass
            yield from _subclasses(subclass, context)


def instances_of(cls: object, type_: Type, context: LoweringContext) -> list[Type] | None:
    """Return the members of `type_` for which `isinstance(value, cls)` is true.

    This is for hierarchies with undecorated subclasses, where the union that `cls` names may still
    be a guess.  For any other `cls` it returns `None`, and the caller uses its declared type.
    """
    if not _has_harmless_metaclass(cls) or context.loaded.local_module(cls.__module__) is None:
        return None  # Only the user's own classes form such hierarchies.
    classes = {
        member: context.classes.get(member.name, object)
        for member in union_members(type_)
        if isinstance(member, RecordType | EnumType)
    }
    builtin_members = {*union_members(type_)} - {*classes, NONE}
    if type(cls) is ABCMeta and builtin_members:
        return None  # After `cls.register(int)`, an `int` is an instance too, but not in `classes`.
    derived = {member: record for member, record in classes.items() if issubclass(record, cls)}
    # If no member derives from `cls`, only `cls` itself shows the kind of its hierarchy.
    hierarchy = derived.values() or [cls]
    if classes and any(map(_is_undecorated_subclass, hierarchy)):
        return list[Type](derived)
    return None  # No undecorated subclass is involved, so the declared type will do.


def _is_undecorated_subclass(cls: type) -> bool:
    return not is_decorated(cls) and cls.__bases__ not in {(object,), (tuple,)}


# --- Members of a class.


def find_member(name: str, classes: tuple[type, ...]) -> tuple[type, object] | None:
    """Return the first of the classes that defines `name`, and the definition."""
    return next(((cls, vars(cls)[name]) for cls in classes if name in vars(cls)), None)


def is_property(cls: type, name: str) -> bool:
    return isinstance(getattr_static(cls, name, None), property)


def has_class_constant(cls: object, name: str, context: LoweringContext) -> TypeGuard[type]:
    """Return whether `cls.name` is plain data in a user's class.  Compiled code never writes it."""
    if not _has_harmless_metaclass(cls) or name.startswith("__"):
        return False
    owner, value = find_member(name, cls.__mro__) or (object, None)
    is_local = context.loaded.local_module(owner.__module__) is not None
    return is_local and not hasattr(type(value), "__get__")


def is_plain_attribute(cls: type, name: str) -> bool:
    """Return whether assigning to `name` on an instance stores the value under that name."""
    _, member = find_member(name, cls.__mro__) or (None, None)
    if name.startswith("__"):  # mangled
        return False
    if isinstance(member, MemberDescriptorType):  # one of `__slots__`
        return True
    if not cls.__dictoffset__:  # Its instances have no `__dict__`.
        return False
    return not any(hasattr(type(member), hook) for hook in ("__get__", "__set__"))


def is_standard_method(member: object) -> bool:
    """Return whether a method is built in, or comes from `dataclass`, `Enum` and the like."""
    function = unwrap(member) if isinstance(member, FunctionType) else member
    if not isinstance(function, FunctionType):
        return isinstance(function, WrapperDescriptorType | MethodDescriptorType)
    is_generated = function.__code__.co_filename.startswith("<")
    return is_generated or is_predefined(function)


def unsupported_method(cls: type) -> str | None:
    """Return a special method of a plain class that compiled code would not call, if any."""
    special = (
        name
        for base in _own_bases(cls)
        for name, member in vars(base).items()
        if name.startswith("__") and (callable(member) or isinstance(member, classmethod))
    )
    allowed = {*SPECIAL_METHODS, *_DISPLAY_METHODS, "__init__", "__annotate_func__", "__annotate__"}
    return next((name for name in special if name not in {*allowed, *CONTEXT_METHODS}), None)


def own_display_method(cls: type) -> str | None:
    """Return a method that may run the user's code when an instance is displayed, if any."""
    return next(
        (name for name in _DISPLAY_METHODS if not is_standard_method(getattr_static(cls, name))),
        None,
    )
