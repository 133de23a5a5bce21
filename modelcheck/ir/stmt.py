"""IR statements, places (lvalues) and functions.

`self.log[p].append(m)` is `Assign(log[p], log[p] + [m])`: values have no identity.
"""

from __future__ import annotations

from dataclasses import field
from typing import Literal, TypeAlias

from modelcheck.ir.expr import Call, Expr, FieldRead, Local, Located
from modelcheck.ir.types import Type, added_field
from modelcheck.source.frozen import frozen


@frozen(slots=True)
class FieldPlace(Located):
    """A state variable as an assignment target."""

    name: str
    type: Type


@frozen(slots=True)
class LocalPlace(Located):
    """A local variable as an assignment target."""

    name: str
    type: Type


@frozen(slots=True)
class KeyPlace(Located):
    """`base[key]` of a map, list or bag."""

    base: Place
    key: Expr
    type: Type


Place: TypeAlias = FieldPlace | LocalPlace | KeyPlace


def root_place(place: Place) -> FieldPlace | LocalPlace:
    """Return the field or local at the base of an lvalue."""
    return root_place(place.base) if isinstance(place, KeyPlace) else place


def read_variable(place: FieldPlace | LocalPlace) -> Expr:
    """Return the expression that reads a field or a local."""
    if isinstance(place, FieldPlace):
        return FieldRead(place.name, old=False, type=place.type, span=place.span)
    return Local(place.name, place.type, span=place.span)


@frozen(slots=True)
class Assign(Located):
    """`place = value`; the value is evaluated before the keys of the place.

    `in_place` means that CPython mutates the object at `place` (`add`, `append`, `|=`) instead of
    rebinding it.  This matters only if the object is aliased.  So does `is_move`: the object that
    `value` reads from a container is about to leave it.
    """

    place: Place
    value: Expr
    in_place: bool = field(default=False, kw_only=True)
    is_move: bool = added_field(False, compare=False)


@frozen(slots=True)
class Require(Located):
    """A guard: the step is disabled if `test` is false."""

    test: Expr


@frozen(slots=True)
class Fail(Located):
    """`fail(why)`: raises an evaluation error.  `asserted` if it comes from an `assert`.

    With `is_limit`, CPython does not raise: a `while` loop goes on beyond its iteration limit or,
    with `is_recursion`, a helper beyond its depth limit.
    """

    why: str
    asserted: bool = field(default=False, kw_only=True)
    is_limit: bool = added_field(False, compare=False)
    is_recursion: bool = added_field(False, compare=False)


@frozen(slots=True)
class If(Located):
    """`if test: then else: otherwise`."""

    test: Expr
    then: tuple[Stmt, ...]
    otherwise: tuple[Stmt, ...]


@frozen(slots=True)
class For(Located):
    """`for targets in iterable: body`; with `unpack`, each element is destructured."""

    targets: tuple[str, ...]
    unpack: bool
    iterable: Expr
    body: tuple[Stmt, ...]
    is_while: bool = field(default=False, kw_only=True, compare=False, repr=False)
    """Whether it stands for a `while`: it ends by a `break`, and `iterable` is only a limit."""
    has_inline_generator: bool = field(default=False, kw_only=True, compare=False, repr=False)
    """Whether the source has a generator expression here, not a call that is lowered to one."""


@frozen(slots=True)
class Break(Located):
    """`break`."""


@frozen(slots=True)
class Continue(Located):
    """`continue`."""


@frozen(slots=True)
class Return(Located):
    """`return value`."""

    value: Expr | None


@frozen(slots=True)
class CallStmt(Located):
    """A call of a helper that may modify the state; its return value is stored in `result`."""

    call: Call
    result: Place | None


Stmt: TypeAlias = Assign | Require | Fail | If | For | Break | Continue | Return | CallStmt


@frozen(slots=True)
class Parameter(Located):
    """A parameter of an action, claim or helper.

    For a record parameter of an action, `domain` is the container named by the leading `require(m
    in ...)`: the parameter ranges over its members of this type.
    """

    name: str
    type: Type
    domain: Expr | None = None


Permutes: TypeAlias = Literal["all", "first"]
"""Which places of a list may get another element."""


@frozen(slots=True)
class Function(Located):
    """The parameters and body of an action, claim or helper.

    `result` is the return type, or `None` if nothing is returned.
    """

    name: str
    parameters: tuple[Parameter, ...]
    body: tuple[Stmt, ...]
    result: Type | None
    doc: str = field(default="", kw_only=True, compare=False)
    follows_lists: bool = field(default=False, kw_only=True, compare=False, repr=False)
    """Whether the analysis of its effects follows objects through temporary lists."""
    permutes: Permutes | None = added_field(None)
    """Set if it stands for any order of the list that it returns: see `ir/any_order.py`."""

    @property
    def parameter_names(self) -> tuple[str, ...]:
        return tuple(parameter.name for parameter in self.parameters)

    @property
    def domains(self) -> list[Expr]:
        """The domains of the parameters that have one."""
        return [parameter.domain for parameter in self.parameters if parameter.domain is not None]
