"""Enumerate arguments and choices that may be arbitrary objects, mutable ones included."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple, NoReturn

from modelcheck.explicit.cpython.value_conversion import Labelled, to_value
from modelcheck.explicit.python_tier.heap import Heap, Node
from modelcheck.explicit.python_tier.unfreezable import freeze_or_refuse
from modelcheck.ir.values import Atom, Value, format_value
from modelcheck.lang.intrinsics import OutsideRunError
from modelcheck.runtime.description import TypeHint
from modelcheck.runtime.structure import PyObject

MAX_CHOICES: Final = 500
"""The number of choices in one step after which it is taken not to end."""
_MAX_CACHED_OFFERS: Final = 1 << 16
_ONLY_IN_CLAIMS: Final = "only claims can use old(...), happened(...) and possible(...)"


class ChoiceLimit(BaseException):
    """A step made more than `MAX_CHOICES` choices."""


class Option(Labelled):
    """Stands in a transition for an object that is mutable, or that `to_value` cannot convert.

    `occurrence` numbers distinct mutable objects with equal contents.
    """

    def __init__(self, heap: Heap, node: Node, occurrence: int) -> None:
        self._heap, self.node, self.occurrence = heap, node, occurrence

    @property
    def value(self) -> Value:
        value = self._heap.value(self.node)
        number = self.occurrence + 1
        return Atom("object", f"{format_value(value)} #{number}", number) if number > 1 else value

    def __eq__(self, other: object) -> bool:
        if isinstance(other, Option):
            return (self.node, self.occurrence) == (other.node, other.occurrence)
        return bool(self._heap.thawers[self.node]() == other)

    def __hash__(self) -> int:
        return self.node


class Offer(NamedTuple):
    """Options in canonical order.  Another run can use the objects only if all are immutable."""

    labels: list[PyObject]
    objects: list[PyObject]
    is_reusable: bool


class Options:
    """Puts the members of collections in canonical order, without duplicates."""

    def __init__(self, heap: Heap) -> None:
        self._heap = heap
        self._labels: dict[Node, PyObject] = {}
        self._cache: dict[tuple[object, ...], Offer] = {}

    def ordered(self, members: Iterable[PyObject], hint: TypeHint | None = None) -> Offer:
        """Return the members that `hint` admits.  Raises: `Unfreezable`."""
        heap, objects = self._heap, list(members)
        nodes: list[PyObject] = [*map(heap.by_id.get, map(id, objects))]
        if None in nodes:
            nodes = [freeze_or_refuse(heap, each, 0, "a choice") for each in objects]
        key = (hint, *nodes)
        cached = self._cache.get(key)
        if cached is not None:
            return cached
        if hint is not None:
            objects = [*map(hint.as_argument, objects)]
            nodes = [heap.freeze(each, 0) for each in objects]
        distinct = {
            node if node in heap.immutable else -id(obj): (node, heap.immutable.get(node, obj))
            for node, obj in zip(nodes, objects, strict=True)
            if hint is None or (hint.admits_argument(obj) and not hint.excludes_integer(obj))
        }
        pairs = sorted(distinct.values(), key=lambda pair: (heap.key(pair[0]), pair[0]))
        objects, counts = [obj for _, obj in pairs], Counter[Node]()
        labels: list[PyObject] = []
        for node, _ in pairs:
            is_immutable = node in heap.immutable
            labels.append(self._label(node) if is_immutable else Option(heap, node, counts[node]))
            counts[node] += 1
        offer = Offer(labels, objects, all(each in heap.immutable for each in counts))
        if offer.is_reusable:
            if len(self._cache) >= _MAX_CACHED_OFFERS:
                self._cache.clear()
            self._cache[key] = offer
        return offer

    def copy(self, obj: PyObject) -> PyObject:
        """Return an object that is equal to `obj` and shares nothing mutable with it."""
        return self._heap.thawers[self._heap.freeze(obj, -1)]()

    def _label(self, node: Node) -> PyObject:
        if node not in self._labels:
            obj = self._heap.immutable[node]
            try:
                is_plain = to_value(obj) == self._heap.value(node)
            except TypeError:
                is_plain = False
            self._labels[node] = obj if is_plain else Option(self._heap, node, 0)
        return self._labels[node]


class StepChooser:
    """The context of a step, which enumerates its choices depth first by running it again."""

    def __init__(self, options: Options) -> None:
        self._options = options
        self.script: list[tuple[Offer, int]] = []
        """The options of each choice, and the index of the chosen one."""
        self.position = 0
        self.has_diverged = False
        """Whether a run offered other options than an earlier one with the same choices."""

    def choose(self, options: Sequence[PyObject]) -> PyObject:
        position = self.position
        self.position += 1
        if position < len(self.script):
            offer, chosen = self.script[position]
            if not offer.is_reusable:
                labels, offer = offer.labels, self._options.ordered(options)
                self.has_diverged |= offer.labels != labels
            return offer.objects[chosen % len(offer.objects)]
        offer = self._options.ordered(options)
        is_long = position >= MAX_CHOICES and len(offer.labels) > 1
        if is_long and sum(len(each.labels) > 1 for each, _ in self.script) >= MAX_CHOICES:
            raise ChoiceLimit
        self.script.append((offer, 0))
        return offer.objects[0]

    @property
    def choices(self) -> tuple[PyObject, ...]:
        """The labels of the last run's choices."""
        return tuple([offer.labels[chosen] for offer, chosen in self.script])

    def advance(self) -> bool:
        """Backtrack to the next sequence of choices; return whether there is one."""
        script = self.script
        while script:
            offer, chosen = script.pop()
            if chosen + 1 < len(offer.labels):
                script.append((offer, chosen + 1))
                return True
        return False

    def before(self, state: object) -> NoReturn:
        raise OutsideRunError(_ONLY_IN_CLAIMS)

    def happened(self, action: object, first: tuple[object, ...]) -> NoReturn:
        raise OutsideRunError(_ONLY_IN_CLAIMS)

    def possible(self, action: object, first: tuple[object, ...]) -> NoReturn:
        raise OutsideRunError(_ONLY_IN_CLAIMS)
