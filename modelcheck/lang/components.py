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
    """Base class of components: annotated fields, request methods, actions and claims.

    Declare one as `links: PerfectLinks[Process, Message]` and create it in `@init` with `self.links
    = PerfectLinks(Process, deliver=self.delivered)`. `__init__` must store each argument under its
    parameter's name and assign every field that has no default.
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

        An override may read constant constructor arguments, but no fields.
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
