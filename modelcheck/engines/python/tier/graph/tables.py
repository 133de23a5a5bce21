"""An object graph as a table of rows, and how to rebuild its objects.

Row `n` describes object `n`, by a shape and a *reference* to each child.  A reference is the heap's
node of a value or a constant, or else `~m` for object `m`.  The first objects are the *owners*,
such as the spec and its components.  They exist outside the table, and their rows are `OWNER`.  The
next object is the list of the *roots*, such as the fields.  With `self.a = self.b = [self]`:

    0  OWNER
    1  list (~2, ~2)
    2  list (~0,)

Nodes are positive and `~m` is negative, so the sign distinguishes them.  The children of an object
are its contents and then its attributes; the contents of a mapping are its keys and then its
values.

A *shape* (`tier_runtime/structure.py`) has the object's class `cls`, the `names` of its attributes,
and `base`, the built-in class that holds its contents.  For the classes of `natives.py`, `base` is
`None`, and `detail` knows how to make the object.

`numbering.py` makes tables.  `GraphBuilder` is its inverse, and runs before every step: in the
example, it allocates two lists, and then stores list 2 twice in list 1, and the spec in list 2.
The copy must be indistinguishable from the original, so no `__init__`, property or `__setattr__`
runs.  `places.py` names the objects of a table, and shows them in a trace.

The tests are in `tests/verdicts/test_object_graphs.py`.
"""

from __future__ import annotations

from collections import OrderedDict, deque
from collections.abc import Callable, Sequence
from functools import cache, partial
from operator import setitem
from types import (
    CellType,
    GetSetDescriptorType,
    MemberDescriptorType,
    SimpleNamespace,
)
from typing import Final, TypeAlias

from modelcheck.engines.python.tier.state.heap import Heap
from modelcheck.lang import Map
from modelcheck.lang.order import is_a
from modelcheck.tier_runtime import structure
from modelcheck.tier_runtime.structure import PyObject, Shape

Reference: TypeAlias = int
_Setter: TypeAlias = Callable[[PyObject, PyObject, PyObject], None]
"""Stores a child, given the parent, the attribute or key, and the child."""
_Link: TypeAlias = tuple[_Setter, PyObject, Reference]
"""One child to store in an object: the setter, the attribute or key, and the child."""

LIST: Final = structure.decompose([])[0]
DICT: Final = structure.decompose({})[0]
_MUTABLE_BASES: Final = (object, SimpleNamespace, list, deque, set, CellType)
"""The built-in classes, besides dicts, whose instances can be created empty and filled later."""


def object_numbers(references: Sequence[Reference]) -> tuple[int, ...]:
    """Return the numbers of the objects among `references`."""
    return tuple(~reference for reference in references if reference < 0)


class Row:
    """One object, with a plan for building it.  Equal rows are identical.

    Rows compare by identity, and all tables share them.  So create one only through
    `GraphCodec.add_row`, and never change it afterwards.

    The plan has three parts: `allocate` makes a *shell*, which is the object without some of its
    children, and `links` and `contents` supply the rest.  `values` has the object of each node.
    """

    __slots__ = ("allocate", "contents", "is_hashed", "links", "members", "references", "shape")

    def __init__(
        self, shape: Shape, references: tuple[Reference, ...], values: dict[int, PyObject]
    ) -> None:
        self.shape, self.references = shape, references
        self.is_hashed = shape.is_set or shape.is_mapping
        """Whether building it hashes keys that may be unfinished.

        It is false if the row copies a prototype, whose keys are all values or constants.
        """
        count = len(references) - len(shape.names)
        self.contents = references[:count]
        """The items to give it all at once: on construction, or else after the links."""
        self.members = object_numbers(self.contents) if shape.is_set else ()
        """The numbers of the objects in a set."""
        self.allocate: Callable[[], PyObject] = type(None)  # Calling it gives `None`.
        """Returns its shell, or `None` if it is made from its contents, as a tuple is."""
        setters = map(partial(_attribute_setter, shape.cls), shape.names)
        self.links: list[_Link]
        """The attributes and items to set one by one."""
        self.links = [*zip(setters, shape.names, references[count:], strict=True)]
        self._plan_shell(values)

    def _plan_shell(self, values: dict[int, PyObject]) -> None:
        """Choose how to allocate a mutable object.  All cases but the last are short cuts."""
        shape, references, count = self.shape, self.references, len(self.contents)
        items = [*map(values.get, references)]  # with `None` in the place of each object
        half = count // 2
        if shape is LIST:
            self._use_prototype(items.copy, setitem, range(count), references)
        elif shape is DICT and not object_numbers(references[:half]):
            prototype = dict(zip(items, items[half:], strict=False))
            self._use_prototype(prototype.copy, setitem, items[:half], references[half:])
        elif structure.has_only_dict(shape.cls):
            allocate = partial(_new_instance, shape.cls, dict(zip(shape.names, items, strict=True)))
            self._use_prototype(allocate, _set_in_dict, shape.names, references)
        elif shape.cls in (set, deque) and not self.children:
            self._use_prototype(structure.compose(shape, items).copy, setitem, (), ())
        elif shape.base in _MUTABLE_BASES or (shape.is_mapping and shape.base is not Map):
            self.allocate = partial(structure.with_contents, shape, ())

    @property
    def children(self) -> tuple[int, ...]:
        """The numbers of the objects that it holds."""
        return object_numbers(self.references)

    def _use_prototype(
        self,
        allocate: Callable[[], PyObject],
        setter: _Setter,
        keys: Sequence[PyObject],
        references: Sequence[Reference],
    ) -> None:
        """Start from a copy that has all the values, so that only objects remain to be linked.

        `allocate` returns that copy.  `keys` and `references` are parallel: `setter` stores each
        child under its key, which is an index, a key of a dict or the name of an attribute.
        """
        self.allocate, self.contents, self.is_hashed = allocate, (), False
        pairs = zip(keys, references, strict=True)
        self.links = [(setter, key, reference) for key, reference in pairs if reference < 0]


Table: TypeAlias = tuple[Row, ...]


def _new_instance(cls: type, attributes: dict[str, PyObject]) -> PyObject:
    obj: PyObject = object.__new__(cls)
    obj.__dict__.update(attributes)
    return obj


def _set_in_dict(obj: PyObject, name: str, value: PyObject) -> None:
    obj.__dict__[name] = value


@cache
def _attribute_setter(cls: type, name: str) -> _Setter:
    """Return a function that stores an attribute without running a property or `__setattr__`."""
    for base in cls.__mro__:
        slot: PyObject = vars(base).get(name)
        if is_a(slot, (MemberDescriptorType, GetSetDescriptorType)):
            return lambda obj, _, value: slot.__set__(obj, value)
    return _set_in_dict


OWNER: Final = Row(LIST, (), {})
"""The row of an owner, which is recognised by identity and never built."""


class _Unfinished(Exception):
    """A `frozenset` or a `Map` is needed before its keys are ready to be hashed."""


class GraphBuilder:
    """Makes new objects from a table.

    A builder makes one copy, so call `build` once.  `owners` must match those with which the table
    was made, in number and order.

    Every cycle passes through a mutable object.  So those are allocated first, as empty shells,
    and an immutable object is constructed when a link needs it.  Keys are hashed last, because a
    `__hash__` may read any attribute.  A `frozenset` or a `Map` may still hash a key before a deque
    or a set within that key is filled.  `build` then raises, and the state is refused.
    """

    def __init__(self, heap: Heap, table: Table, owners: Sequence[PyObject]) -> None:
        self._table, self._values, self._start = table, heap.immutable, len(owners)
        self.objects = [*owners, *[row.allocate() for row in table[len(owners) :]]]
        """The objects by number, with `None` for an immutable one that is not yet constructed."""
        self._may_hash = False
        """Whether the first round of links is done, so that keys have their attributes."""

    def build(self) -> list[PyObject]:
        """Return the roots.  Raises: `MutatedKey`, or what a key's `__hash__` raises."""
        objects, table = self.objects, self._table
        # Children mostly have higher numbers than their parents, and are best finished first.
        numbers = range(len(table) - 1, self._start - 1, -1)
        # List the shells that need filling now, before linking constructs the immutable objects,
        # which get their contents at once.
        shells = [n for n in numbers if table[n].contents and objects[n] is not None]
        postponed = self._link(numbers)
        self._may_hash = True
        self._link(postponed)
        # Fill sets and mappings last, since the hash of a key may depend on a sequence.
        for number in sorted(shells, key=lambda number: table[number].is_hashed):
            _fill(objects[number], table[number].shape, [*map(self._get, table[number].contents)])
        for number in numbers:
            # A key's hash may depend on a container that was filled after the key was inserted.
            if table[number].is_hashed:
                structure.check_keys(objects[number], table[number].shape.base)
        return objects[self._start]

    def _link(self, numbers: Sequence[int]) -> list[int]:
        """Set the links of these objects, and return those that have to be linked again."""
        get, objects, table, postponed = self._get, self.objects, self._table, list[int]()
        for number in numbers:
            for setter, key, reference in table[number].links:
                obj = objects[number]
                child = objects[~reference] if reference < 0 else None
                if obj is not None and child is not None:  # the usual case: both are shells
                    setter(obj, key, child)
                    continue
                try:
                    setter(get(~number), key, get(reference))
                except _Unfinished:
                    postponed.append(number)
                    if self.objects[number] is not None:  # Keep the order of the attributes.
                        setter(self.objects[number], key, None)
        return [*dict.fromkeys(postponed)]

    def _get(self, reference: Reference) -> PyObject:
        """Return the object for a reference, constructing it if need be.  Raises: `_Unfinished`."""
        if reference > 0:
            return self._values[reference]
        obj = self.objects[~reference]
        if obj is None:
            obj = self.objects[~reference] = self._construct(self._table[~reference])
        return obj

    def _construct(self, row: Row) -> PyObject:
        if row.is_hashed and not self._may_hash:
            raise _Unfinished
        shape, items = row.shape, [*map(self._get, row.contents)]
        if shape.base is None:  # a class from `natives.py`
            return shape.detail.make(shape.cls, *items)
        return structure.with_contents(shape, items)


def _fill(shell: PyObject, shape: Shape, items: list[PyObject]) -> None:
    """Give an empty shell its contents, without calling a method of a subclass."""
    if shape.is_mapping:
        base: PyObject = OrderedDict if shape.base is OrderedDict else dict
        for key, value in zip(items, items[len(items) // 2 :], strict=False):
            base.__setitem__(shell, key, value)
    elif shape.is_set:
        set.update(shell, items)
    elif shape.base is CellType:
        (shell.cell_contents,) = items
    else:
        shape.base.extend(shell, items)
