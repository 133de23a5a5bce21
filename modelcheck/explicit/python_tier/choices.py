"""Enumerate arguments and choices that may be arbitrary objects, mutable ones included."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import Final, NoReturn

from modelcheck.explicit.cpython.value_conversion import Labelled, to_value
from modelcheck.explicit.python_tier.heap import Heap, Node
from modelcheck.explicit.python_tier.instances import freeze_or_refuse
from modelcheck.ir.values import Atom, Value, format_value
from modelcheck.lang.intrinsics import OutsideRunError
from modelcheck.runtime.description import TypeHint
from modelcheck.runtime.structure import PyObject

MAX_CHOICES: Final = 500
"""The number of choices in one step after which it is taken not to end."""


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


class Options:
    """Puts the members of collections in canonical order, without duplicates."""

    def __init__(self, heap: Heap) -> None:
        self._heap = heap
        self._labels: dict[Node, PyObject] = {}
        self._cache: dict[tuple[object, ...], tuple[list[PyObject], list[PyObject]]] = {}

    def ordered(
        self, members: Iterable[PyObject], hint: TypeHint | None = None
    ) -> tuple[list[PyObject], list[PyObject] | None, list[PyObject]]:
        """Return the members that `hint` admits, as labels, as reusable objects and as objects.

        Objects can be reused in another run only if all are immutable.  Raises: `Unfreezable`.
        """
        heap, objects = self._heap, [*members]
        known = heap.by_id.get
        nodes = [known(id(e)) or freeze_or_refuse(heap, e, 0, "a choice") for e in objects]
        key = (hint, *nodes)
        cached = self._cache.get(key)
        if cached is not None:
            return cached[0], cached[1], cached[1]
        distinct = {
            node if node in heap.immutable else -id(obj): (node, heap.immutable.get(node, obj))
            for node, obj in zip(nodes, objects, strict=True)
            if hint is None or hint.admits_class_of(obj)
        }
        pairs = sorted(distinct.values(), key=lambda pair: (heap.key(pair[0]), pair[0]))
        objects, counts = [obj for _, obj in pairs], Counter[Node]()
        labels: list[PyObject] = []
        for node, _ in pairs:
            is_immutable = node in heap.immutable
            labels.append(self._label(node) if is_immutable else Option(heap, node, counts[node]))
            counts[node] += 1
        if all(each in heap.immutable for each in counts):
            self._cache[key] = labels, objects
            return labels, objects, objects
        return labels, None, objects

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
        self.script: list[tuple[list[PyObject], list[PyObject] | None, int]] = []
        """For each choice: the labels, the reusable objects, and the chosen index."""
        self.position = 0
        self.has_diverged = False
        """Whether a run offered other options than an earlier one with the same choices."""

    def choose(self, options: Sequence[PyObject]) -> PyObject:
        position = self.position
        self.position += 1
        if position < len(self.script):
            labels, objects, chosen = self.script[position]
            if objects is None:
                again, _, objects = self._options.ordered(options)
                self.has_diverged |= again != labels
            return objects[chosen % len(objects)]
        labels, reusable, objects = self._options.ordered(options)
        is_long = position >= MAX_CHOICES and len(labels) > 1
        if is_long and sum(len(each[0]) > 1 for each in self.script) >= MAX_CHOICES:
            raise ChoiceLimit
        self.script.append((labels, reusable, 0))
        return objects[0]

    @property
    def choices(self) -> tuple[PyObject, ...]:
        """The labels of the last run's choices."""
        return tuple([labels[chosen] for labels, _, chosen in self.script])

    def advance(self) -> bool:
        """Backtrack to the next sequence of choices; return whether there is one."""
        script = self.script
        while script:
            labels, objects, chosen = script.pop()
            if chosen + 1 < len(labels):
                script.append((labels, objects, chosen + 1))
                return True
        return False

    def _refuse(self, *_: object) -> NoReturn:
        message = "only claims can use old(...), happened(...) and possible(...)"
        raise OutsideRunError(message)

    before = happened = possible = _refuse
