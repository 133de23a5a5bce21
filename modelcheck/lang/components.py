"""Components: reusable parts of a spec, such as links, with their own state and actions.

A component's constructor arguments (callbacks, sorts and constants) are fixed, unless its methods
assign them. All its other fields are state.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import partial
from operator import attrgetter
from types import MethodType
from typing import Any, Protocol, Self, TypeAlias, TypeVar

from modelcheck.lang.defaults import assign_defaults, copy_default, find_sentinels

_E_co = TypeVar("_E_co", covariant=True)

Handler: TypeAlias = str | Callable[..., object]


class Component:
    """The base class of components.

    Subclass it, and also `Generic` if your component has type parameters:

    ```python
    P = TypeVar("P")


    class Counter(Component, Generic[P]):
        processes: Elements[P]  # constructor argument: the elements of a sort
        everybody: Callable[[], None]  # constructor argument: a callback
        spoken: set[P]  # state

        def __init__(self, processes: Elements[P], everybody: Callable[[], None]) -> None:
            self.processes = processes
            self.everybody = everybody
            self.spoken = set()

        @action
        def speak(self, p: P) -> None:
            require(p not in self.spoken)
            self.spoken.add(p)
            if len(self.spoken) == len(self.processes):
                self.everybody()
    ```

    `__init__` must store each sort and callback in an attribute of the same name, and assign every
    field that has no default. Its parameters may have defaults. They are of four kinds:

    - `Elements[P]` takes a sort, or a constant collection such as `range(3)`. An action's parameter
      of type `P` ranges over it.
    - A callback takes a module-level function, a lambda, a method of the owner or of an earlier
      component, or a callback that the owner received. A lambda reads the current state through
      `self`.
    - `type[Base]` or `Callable[..., Base]` takes a replaceable part, which `__init__` constructs.
      Pass a subclass of the component `Base`, or a `functools.partial` of one with constant
      keywords.
    - Any other parameter takes a constant. If another method assigns its attribute, that attribute
      is a field. The spec is not compiled if such a field starts from a mutable argument.

    A component may have helpers, actions, ghosts, covers, `@fair` methods and claims. `@final`,
    `@constraint`, `@assume` and `@refines` belong in the spec.

    Start a request with its preconditions, as in
    `if source == target: fail("a process sends to itself")`. They may read the component's ghosts.
    If all its fields are ghosts, they may also read ghosts that it is given.

    **Constructing one.** A field's default can construct a component, as in
    `jobs: Queue[int] = Queue(maxsize=2)`. For that, its arguments must need neither `self` nor
    another component, and its `__init__` must make no choice. Each initial state gets a copy,
    unless `@init` constructs another. A subclass inherits the default, or gives its own.

    Otherwise, construct it in one top-level statement of `@init`, or of the enclosing component's
    `__init__`. Type arguments are inferred if the field has none.

    **Changing one.** To bound a field, redeclare it in a subclass of the component. A variant can
    override a callback, or construct a subclass of the component in its own `@init`. Both `@init`s
    then call a helper for the other fields, as `Unordered` in `specs/chandy_lamport.py` does.
    """

    def __new__(cls, *_arguments: Any, **_keywords: Any) -> Self:  # noqa: ANN401  # any `__init__`
        """Create a component with its own copy of the data attributes of its class."""
        component = super().__new__(cls)
        names = (name for each in cls.__mro__ for name in vars(each) if not name.startswith("__"))
        present = (name for name in names if hasattr(cls, name))  # A descriptor may raise.
        fields = [name for name in present if is_data(getattr(cls, name))]
        assign_defaults(component, fields, partial(copy_default, find_sentinels(cls, fields)))
        return component

    def has_claim(self, name: str) -> bool:  # for overriding
        """Return whether the claim or cover `name` is checked; by default, all are.

        Override it to switch claims off before the search, as in `return name in self.promises`. An
        override may read constant constructor arguments, but no fields.
        """
        return True

    def has_field(self, name: str) -> bool:  # for overriding
        """Return whether the field `name` is part of the state; by default, all are.

        An override may read what `has_claim` may.  Use such a field only under an `if` that starts
        with `self.has_field("name")` or `self.has_claim("name")`.
        """
        return True


def default_components(cls: type) -> list[str]:
    """Return the attributes of a class, with the inherited ones, whose default is a component."""
    members = {name: it for base in reversed(cls.__mro__) for name, it in vars(base).items()}
    return [name for name, member in members.items() if issubclass(type(member), Component)]


def is_data(attribute: object) -> bool:
    """Return whether a class attribute is a value, and not a method or a descriptor."""
    return not callable(attribute) and not hasattr(attribute, "__get__")


class Elements(Protocol[_E_co]):
    """The type of a sort passed to a component: `Process` is an `Elements[Process]`."""

    def __iter__(self) -> Iterator[_E_co]:
        """Iterate over the elements, in index order."""
        ...

    def __len__(self) -> int:
        """Return the number of elements."""
        ...


@dataclass(frozen=True)
class Wiring:
    """The data needed to rebuild a component around a state without calling `__init__`.

    `path` is its attribute path from the spec, such as `order.links`. `handlers` maps each callback
    argument to the method's path from the component's owner, such as `links.send`, or to a function
    that takes the owner first. `things` holds the other arguments.
    """

    path: str
    cls: type[Component]
    handlers: Mapping[str, Handler] = field(default_factory=dict[str, Handler])
    things: Mapping[str, object] = field(default_factory=dict[str, object])

    def bound_handlers(self, owner: object) -> dict[str, object]:
        """Return each callback argument as a method of the component's `owner`."""
        return {
            name: attrgetter(it)(owner) if isinstance(it, str) else MethodType(it, owner)
            for name, it in self.handlers.items()
        }
