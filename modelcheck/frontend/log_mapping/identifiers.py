"""Count the identifiers of each sort in a log, and assign them to the sort's elements."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field, fields, is_dataclass
from typing import TYPE_CHECKING, Final

from modelcheck.frontend.log_mapping.conversion import MismatchError, show
from modelcheck.frontend.log_mapping.errors import InvalidMapping, UnplacedIdentifiers
from modelcheck.lang import Ordered
from modelcheck.lang.order import is_a
from modelcheck.lang.sorts import Sort
from modelcheck.source.diagnostic import ConfigError

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterable

    from modelcheck.frontend.log_mapping.actors import InferredActor
    from modelcheck.logs.mapping import Order
    from modelcheck.runtime.structure import PyObject
    from modelcheck.source.span import Span

_DIGITS: Final = re.compile(r"(^-[0-9]{1,100}$|[0-9]{1,100})")


@dataclass(frozen=True)
class Identifiers:
    """The identifiers in a log, by the name of their sort, in a deterministic order."""

    by_sort: dict[str, dict[str, None]] = field(default_factory=dict[str, dict[str, None]])
    doubtful_actors: list[InferredActor] = field(default_factory=list["InferredActor"])
    """The parameters whose identifiers are the names of processes, perhaps wrongly."""

    @property
    def sizes(self) -> dict[str, int]:
        """The size of each sort that the log names."""
        return {sort: len(names) for sort, names in self.by_sort.items() if names}

    def declare(self, order: Mapping[type[Sort], Order]) -> None:
        """Add the identifiers that a mapping lists."""
        for sort, listed in order.items():
            if not callable(listed):
                self.by_sort[sort.__name__] = dict.fromkeys(map(str, listed))

    def recorder(self, sort: type[Sort], *, is_listed: bool) -> Callable[[str], object]:
        """Return a function that adds an identifier, or else checks that it is listed."""
        names = self.by_sort.setdefault(sort.__name__, {})

        def check(name: str) -> None:
            if name not in names:
                raise MismatchError(name, f"one that `order=` lists for {sort.__name__}")

        return check if is_listed else names.setdefault

    def assign(
        self,
        sort: type[Sort],
        order: Order | None,
        span: Span,
        constants: Iterable[tuple[str, object]] = (),
    ) -> dict[str, Sort]:
        """Return the element of each identifier.  `span` is that of the mapping, if there is one.

        Raises: `ConfigError` if the sort is too small, or the log does not determine the positions.
        """
        title, elements = sort.__name__, [*sort]
        names = [*self.by_sort.get(title, ())]
        problem = f"`{title}` has size {len(elements)}, but the log names {len(names)}"
        if len(names) > len(elements):
            advice = f"declare `{title}` in the spec's file, where its size can be set"
            raise ConfigError(UnplacedIdentifiers(problem, advice))
        is_ordered = issubclass(sort, Ordered)
        if order is None and names and names[0].startswith(title):
            own = {repr(each): each for each in elements}
            if own.keys() >= set(names):
                return {name: own[name] for name in names}
        is_partial = 0 < len(names) < len(elements)
        may_be_guess = not is_ordered and names and (order is None or is_partial)
        if may_be_guess and (constant := _asymmetric_constant(elements, constants)):
            problem = f"`{constant}` distinguishes the elements of `{title}`, but the log does not"
            advice = (
                f"list them all in the mapping, from `{title}1` on, as in "
                f"`Log(..., order={{{title}: [{show(names[0])}, ...]}})`"
            )
            raise ConfigError(UnplacedIdentifiers(problem, advice))
        if is_ordered and is_partial:
            advice = (
                "the positions of the others matter, so list them all in the mapping, as in "
                f"`Log(..., order={{{title}: [{show(names[0])}, ...]}})`"
            )
            raise ConfigError(UnplacedIdentifiers(problem, advice))
        if callable(order):
            try:
                names.sort(key=order)
            except Exception as error:  # a key function is user code
                problem = f"the order of `{title}` raised {type(error).__name__}: {error}"
                advice = "pass a key function that accepts every identifier, as a string"
                raise ConfigError(InvalidMapping(problem, advice, span=span)) from error
        elif order is None and is_ordered:
            names.sort(key=natural_key)
        return dict(zip(names, elements, strict=False))


def _asymmetric_constant(
    elements: list[Sort], constants: Iterable[tuple[str, object]]
) -> str | None:
    """Return a constant that some permutation changes.  A swap and a rotation generate them all."""
    swap = dict(zip(elements[:2], elements[1::-1], strict=True))
    rotation = dict(zip(elements, elements[1:] + elements[:1], strict=True))
    for name, value in constants:
        if not name.startswith("__"):
            original = _permuted(value, {})
            if any(_permuted(value, each) != original for each in (swap, rotation)):
                return name
    return None


def _permuted(value: PyObject, images: Mapping[Sort, Sort]) -> Hashable:
    """Return a hashable form of a constant, with each element replaced by its image."""
    if is_a(value, (set, frozenset, Mapping)):
        items = value.items() if is_a(value, Mapping) else value
        return frozenset(_permuted(each, images) for each in items)
    if is_a(value, (tuple, list)):
        return tuple(_permuted(each, images) for each in value)
    if is_dataclass(type(value)):
        return tuple(_permuted(getattr(value, each.name, None), images) for each in fields(value))
    return images.get(value, value) if is_a(value, (Sort, int, str, range)) else id(value)


def natural_key(name: str) -> tuple[list[str | int], str]:
    """Return a key that compares runs of digits as numbers: `node-2` precedes `node-10`."""
    return [int(it) if n % 2 else it for n, it in enumerate(_DIGITS.split(name))], name
