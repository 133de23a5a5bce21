"""The instance tree of a spec and its components, flattened to dotted field names.

A component's state is part of the spec's: `self.net` in the component `links` is the spec's field
`links.net`.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

from modelcheck.ir.types import Type
from modelcheck.lang.components import Wiring
from modelcheck.source.span import Span


@dataclass(frozen=True, eq=False)
class Callback:
    """A bound method, or a lambda lifted to one, that is passed to a component's constructor."""

    instance: Instance
    name: str
    function: Callable[..., object]


@dataclass(eq=False)
class Instance:
    """The spec or one instantiation of a component; a class may have several instances."""

    cls: type
    wiring: Wiring | None = None
    """How the component is instantiated; `None` for the spec."""
    type_arguments: dict[object, Type] = field(default_factory=dict[object, Type])
    """Type arguments of a generic component."""
    inferred_variables: dict[object, str] = field(default_factory=dict[object, str])
    """The type variables that are inferred, each with its key in `Inference.fields`."""
    omitted_fields: set[str] = field(default_factory=set[str])
    """The fields that a component's `has_field` switches off."""
    fields: dict[str, Type] = field(default_factory=dict[str, Type])
    """The instance's own fields, by unqualified name."""
    inferred_fields: set[str] = field(default_factory=set[str])
    """The fields whose types are inferred, in part or in whole."""
    defaults: dict[str, tuple[type, ast.expr]] = field(
        default_factory=dict[str, tuple[type, ast.expr]]
    )
    """The default of each field that has one, with the class that gives it."""
    constants: set[str] = field(default_factory=set[str])
    """The class attributes that are not fields."""
    poisoned: set[str] = field(default_factory=set[str])
    """Members that already have a diagnostic; their uses are not reported again."""
    arguments: dict[str, object] = field(default_factory=dict[str, object])
    """Constructor arguments; a method is stored as a `Callback`."""
    constant_names: dict[str, str] = field(default_factory=dict[str, str])
    """The name in the spec of each constant argument."""
    constant_files: dict[str, str] = field(default_factory=dict[str, str])
    """The file that defines each of those names."""
    components: dict[str, Instance] = field(default_factory=dict[str, "Instance"])
    assignment: ast.stmt | None = None
    """The statement that instantiates the component."""
    site: Span | None = None
    """The constructor's name in that statement."""
    declaring_class: type | None = None
    """The class that contains that statement."""

    def qualified_name(self, name: str) -> str:
        """Return the dotted name of the member `name`, relative to the spec."""
        return f"{self.wiring.path}.{name}" if self.wiring else name

    def descendants(self) -> Iterator[Instance]:
        """Yield all nested components in pre-order."""
        for component in self.components.values():
            yield component
            yield from component.descendants()
