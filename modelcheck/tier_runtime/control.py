"""The hooks that instrumented spec code calls: canonical set order, and a limit on loops.

`compiler/python_tier/instrumentation.py` inserts the calls.  Sets are iterated in canonical order
(decision 014), or in its reverse to test whether the order matters.  Dicts keep CPython's order.
"""

from __future__ import annotations

import builtins
import collections
import functools
import heapq
import itertools
import operator
from collections.abc import Callable, ItemsView, Iterable, Iterator, KeysView, ValuesView
from contextlib import AbstractContextManager, nullcontext
from dataclasses import fields
from operator import call
from types import BuiltinMethodType, GeneratorType, MethodType
from typing import Final, TypeAlias

from modelcheck.lang import Map
from modelcheck.lang.order import Place, class_of, in_order, is_a
from modelcheck.lang.sorts import Sort, SortMeta
from modelcheck.source.span import Span
from modelcheck.tier_runtime.searches import Search, is_unordered
from modelcheck.tier_runtime.structure import PyObject, is_generated, sort_key

_ALL, _FIRST, _SECOND, _REST = slice(None), slice(1), slice(1, 2), slice(1, None)
_CONSUMERS: Final[dict[PyObject, dict[str, slice]]] = {
    builtins: {
        **dict.fromkeys(("list", "tuple", "iter", "enumerate", "dict", "bytes"), _FIRST),
        **dict.fromkeys(("sorted", "min", "max", "sum"), _FIRST),
        "zip": _ALL,
        "map": _REST,
        "filter": _SECOND,
    },
    collections: dict.fromkeys(("deque", "Counter", "OrderedDict"), _FIRST),
    functools: {"reduce": _SECOND},
    heapq: {"nsmallest": _SECOND, "nlargest": _SECOND, "merge": _ALL},
    itertools: {
        **dict.fromkeys(("chain", "product", "zip_longest", "compress"), _ALL),
        **dict.fromkeys(("accumulate", "combinations", "combinations_with_replacement"), _FIRST),
        **dict.fromkeys(("permutations", "groupby", "islice", "pairwise", "batched"), _FIRST),
        **dict.fromkeys(("tee", "cycle"), _FIRST),
        **dict.fromkeys(("dropwhile", "takewhile", "filterfalse", "starmap"), _SECOND),
        **dict.fromkeys(("count", "repeat"), slice(0)),
    },
}
"""The functions that iterate over arguments, with the positions of those."""
_METHODS: Final = ("extend", "extendleft", "join", "fromkeys", "update", "from_iterable", "pop")
_DICTS: Final[PyObject] = (dict, type({}.keys()), type({}.values()), type({}.items()))
_SEQUENCES: Final = frozenset[object]({list, tuple, range, str, enumerate, zip, SortMeta})
_COMBINATORIAL: Final = (itertools.combinations, itertools.permutations, itertools.product)
_ITERATORS: Final = (GeneratorType, type(iter(list[object]())), map, filter, *_COMBINATORIAL)
_ORDERED: Final = _SEQUENCES | {int, *_ITERATORS, *_DICTS}
_COMPARING: Final = (sorted, min, max)
_comparisons: Final = operator.attrgetter("__eq__", "__lt__", "__gt__")
_ENDLESS: Final = (itertools.cycle, itertools.repeat)

CONSUMER_NAMES: Final = frozenset(_METHODS).union(*_CONSUMERS.values())
"""The names of the functions and methods that `StepControl.callee` adapts."""

Unpacking: TypeAlias = tuple[tuple[int, "Unpacking"], ...]
"""The items of an assignment target that are unpacked in turn, by their index."""

MAX_ITERATIONS: Final = 1_000_000
"""The number of loop iterations after which a step is taken not to end, on both tiers."""

CONTROL_NAME: Final = "__control__"
"""The global under which instrumented code finds its `StepControl`."""

LOCATION_PROBE: Final = "@"
"""The prefix of a probe that shows at which location a process is."""
GUARD_PROBE: Final = "?"
"""The prefix of a probe before a guard, which shows how far a disabled step has come."""

_MAX_ORDERS: Final = 256
_MAP_CLASSES: Final = frozenset({Map, KeysView, ItemsView, ValuesView})


class SkippedError(BaseException):
    """A search raises the cause only in some orders of the collection, described in `args[0]`."""


class IterationLimit(BaseException):
    """A step ran out of iterations; a spec's `except Exception` does not catch this."""


class NeedsThread(BaseException):
    """A step waits for a thread or leaves one.  `args` are the problem, a fix and any span."""


class StepControl:
    """The state of the hooks, for one execution of a spec's file."""

    def __init__(self) -> None:
        self.fuel = 1 << 62
        """The loop iterations that remain."""
        self.rotation = 0
        """By how many places a reversed order is rotated as well."""
        self.is_reversed = False
        self.saw_set_order = False
        """Whether code that may depend on the order has iterated over a set."""
        self.has_reversed_set = False
        """Whether that has ever led to a run in a second order.  Nothing clears it."""
        self.saw_map_order = False
        """Whether the keys of a `Map` have been sorted."""
        self.saw_ties = False
        """Whether the order of its items may have decided a `min`, `max`, `sorted` or `sum`."""
        self.has_default_dicts = False
        """Whether looking up a key may insert it."""
        self.view_of_field: Callable[[PyObject, str], PyObject] | None = None
        """Replaces `getattr` for a container that is consumed at once, while views are on."""
        self.presumes_values = False
        """Whether tuples and frozen records are interned although the spec uses `is`."""
        self.identity_operand: Callable[[PyObject], PyObject] = lambda obj: obj
        """Receives and returns the right operand of each `is`."""
        self.call: Callable[..., PyObject] = call
        """Calls spec code with arguments; it may watch for clocks, randomness and threads."""
        self.thread_use: tuple[str, Span] | None = None
        """What shows that the code is written for threads, such as "starts a thread", and where."""
        self.watch_default: Callable[[list[str]], AbstractContextManager[object]] = nullcontext
        """Does the same for the default of a field in the classes with these names."""
        self.accept_timer: Callable[[PyObject, PyObject], bool] = lambda _owner, _key: False
        """Returns whether an item or attribute may get a clock's value, as a library's statistic.

        If so, the engine goes on to check that nothing reads it.
        """
        self.hits: set[str] = set()
        """The probes on branches that have run; whoever reads them clears them first."""
        self.probe = self.hits.add
        self.len = len
        """The built-in function, whose name the spec may have rebound."""
        self.keys: dict[int, Place] = {}
        """The sort keys of immutable objects by `id`; whoever adds one keeps the object alive."""
        self.positions: dict[int, tuple[int, PyObject]] = {}
        """The position and object, by `id`, of members of sets that may differ only in sharing."""
        self.by_place: Callable[[Iterable[PyObject]], list[PyObject]] = list
        """Sorts objects by where the running instance holds them; it walks the state."""
        self._orders: dict[tuple[int, ...], tuple[PyObject, ...]] = {}
        self._plainly_ordered: set[int] = set()
        self._adapters = {
            id(function): self._adapter(function, positions)
            for module, functions in _CONSUMERS.items()
            for name, positions in functions.items()
            if (function := getattr(module, name, None)) is not None
        }

    def tick(self) -> bool:
        """Count an iteration.  Raises: `IterationLimit`."""
        self.fuel -= 1
        if self.fuel < 0:
            raise IterationLimit
        return True

    def key(self, obj: PyObject) -> Place:
        """Return the key of an object in the canonical order."""
        return self.keys.get(id(obj)) or sort_key(obj, self.key)

    def note_positions(self, members: Iterable[PyObject]) -> None:
        """Have `by_position` keep this order, until `positions` is cleared for another instance."""
        for member in members:  # An entry holds its object, so that the `id` is not reused.
            self.positions.setdefault(id(member), (len(self.positions), member))

    def by_position(self, members: PyObject) -> PyObject:
        """Order `members` so that a stable sort breaks their ties alike in each run of a step."""
        if not self.positions:
            return members
        return sorted(members, key=lambda obj: self.positions.get(id(obj), (-1,))[0])

    def _sorted(self, members: list[PyObject]) -> list[PyObject]:
        """Sort with a memo, since each binding, choice and order runs over the same sets."""
        ids = (*map(id, members),)
        if known := self._orders.get(ids):
            return [*known]
        if all(map(self.keys.__contains__, ids)):  # The key of any other object may change.
            members.sort(key=self.key)
            if len(self._orders) == _MAX_ORDERS:
                self._orders.clear()
            self._orders[ids] = (*members,)
            return members
        keys = dict(zip(ids, map(self.key, members), strict=True))
        if len({*keys.values()}) < len(members):
            members = self.by_position(self.by_place(members))
        return sorted(members, key=lambda obj: keys[id(obj)])

    def any_order(self, iterable: PyObject) -> PyObject:
        """Order a set for code whose errors, but not whose results, may depend on the order."""
        if type(iterable) in _ORDERED:
            return iterable
        if isinstance(iterable, (set, frozenset)):
            return self._sorted([*iterable]) if len(iterable) > 1 else iterable
        if type(iterable) in _MAP_CLASSES and _is_map(iterable):
            self.saw_map_order = True
            return in_order(iterable)
        return iterable

    def in_order(self, iterable: PyObject) -> PyObject:
        """Order a set for any code, and return other iterables as they are."""
        if type(iterable) in _ORDERED:
            return iterable
        ordered = self.any_order(iterable)
        if ordered is not iterable and is_a(iterable, (set, frozenset)):
            self.saw_set_order = True
            if self.is_reversed:
                self.has_reversed_set = True
                ordered.reverse()
                shift = self.rotation % len(ordered)
                ordered[:] = ordered[shift:] + ordered[:shift]
        return ordered

    def loop(self, iterable: PyObject) -> PyObject:
        """Order a set for a `for` statement, which fails as in CPython if the set changes size."""
        if type(iterable) in _ORDERED:
            return iterable
        ordered = self.in_order(iterable)
        if ordered is not iterable and is_a(iterable, set):
            return _while_unchanged(ordered, iterable)
        return ordered

    def unpack(self, value: PyObject, unpacking: Unpacking) -> PyObject:
        """Order the sets that an assignment target unpacks."""
        items = [*self.in_order(value)]
        for index, inner in unpacking:
            if -len(items) <= index < len(items):
                items[index] = self.unpack(items[index], inner)
        return items

    def unpack_each(self, iterable: PyObject, unpacking: Unpacking) -> PyObject:
        """Order the sets that the target of a loop unpacks."""
        if unpacking:
            return map(self.unpack, iterable, itertools.repeat(unpacking))
        return map(self.in_order, iterable)

    def search(self, iterable: PyObject, looks_up: bool) -> Search:
        """Return a search without side effects, unless it `looks_up` a key in a `defaultdict`.

        It runs to its end over a dict or set, and raises `SkippedError` if their order matters.
        """
        if type(iterable) in _SEQUENCES:
            return Search(iterable, iterable, None)
        is_map = type(iterable) in _MAP_CLASSES and _is_map(iterable)
        if (is_map or is_unordered(iterable)) and not (looks_up and self.has_default_dicts):
            return Search(iterable, self.any_order(iterable), SkippedError)
        return Search(iterable, self.in_order(iterable), None)

    def callee(self, function: PyObject) -> PyObject:
        """Return `function`, adapted to see sets in order if it iterates over its arguments."""
        adapter = self._adapters.get(id(function))
        if adapter is not None:
            return adapter
        if class_of(function) is BuiltinMethodType:
            owner, name = function.__self__, function.__name__
            if is_a(owner, set):
                return functools.partial(self._pop, owner) if name == "pop" else function
            if owner is itertools.chain:
                return self._chain_from_iterable
            if name != "pop" and name in _METHODS:
                return self._adapter(function, _FIRST)
        elif class_of(function) is MethodType and function.__func__ is collections.Counter.update:
            return self._adapter(function, _FIRST)
        return function

    def _chain_from_iterable(self, outer: PyObject) -> Iterator[PyObject]:
        return itertools.chain.from_iterable(map(self.in_order, self.in_order(outer)))

    def _pop(self, members: set[PyObject]) -> PyObject:
        if not members:
            return members.pop()
        first = next(iter(self.in_order(members)))
        members.remove(first)
        return first

    def _adapter(self, function: PyObject, positions: slice) -> Callable[..., PyObject]:
        if function is itertools.count:
            return self._count
        is_comparing, is_endless = function in _COMPARING, function in _ENDLESS
        is_plain = not is_endless and function is not map

        def call(*arguments: PyObject, **keywords: PyObject) -> PyObject:
            needs_order = not is_plain
            for argument in arguments:
                if type(argument) not in _ORDERED:
                    needs_order = True
            if not needs_order or (is_comparing and len(arguments) > 1):
                return function(*arguments, **keywords) if keywords else function(*arguments)
            is_total = is_comparing and "key" not in keywords and _is_totally_ordered(*arguments)
            order = self.any_order if is_total else self.in_order
            ordered = [*arguments]
            ordered[positions] = (_with_values(x, order(x)) for x in arguments[positions])
            if function is map and arguments:
                ordered[0] = self.callee(arguments[0])
            result = function(*ordered, **keywords)
            return self._counted(result) if is_endless else result

        def call_noting_ties(*arguments: PyObject, **keywords: PyObject) -> PyObject:
            result = call(*arguments, **keywords)
            if type(result) is not int and len(arguments) == 1 and "key" not in keywords:
                if function is not sorted:
                    self.saw_ties |= not _are_tie_free((result,))
                elif not (_are_tie_free(result) or self._is_strictly_sorted(result)):
                    self.saw_ties = True
            return result

        return call_noting_ties if is_comparing or function is sum else call

    def _is_strictly_sorted(self, items: list[PyObject]) -> bool:
        """Return whether sorted items are interned, and any permutation of them sorts alike."""
        for item in items:
            if id(item) not in self._plainly_ordered:
                if id(item) not in self.keys or not _has_plain_order(item):
                    return False
                self._plainly_ordered.add(id(item))
        return not any(map(operator.eq, items, items[1:]))

    def _counted(self, iterator: Iterable[PyObject]) -> Iterator[PyObject]:
        return (item for item in iterator if self.tick())

    @functools.cached_property
    def _count(self) -> type:
        """A subclass of `count` that uses fuel.  Unlike a generator, a state can hold it."""

        def advance(counter: PyObject) -> PyObject:
            self.tick()
            return itertools.count.__next__(counter)

        namespace = {"__slots__": (), "__module__": "itertools", "__next__": advance}
        return type("count", (itertools.count,), namespace)


def _is_map(iterable: PyObject) -> bool:
    return is_a(getattr(iterable, "_mapping", iterable), Map)


def _with_values(original: PyObject, ordered: PyObject) -> PyObject:
    """Return the ordered keys of a `Map` as a mapping, which `dict` and `update` treat as one."""
    return {key: original[key] for key in ordered} if class_of(original) is Map else ordered


def _is_totally_ordered(members: PyObject = ()) -> bool:
    """Return whether a set's members evidently have no ties."""
    is_set = is_a(members, (set, frozenset))
    return not is_set or all(is_a(member, (int, str, float, tuple, Sort)) for member in members)


def _are_tie_free(values: Iterable[PyObject]) -> bool:
    """Return whether the values are totally ordered, and cannot be told from equal ones."""
    for value in values:
        is_atom = type(value) is int or type(value) is str or is_a(value, Sort)
        if not (is_atom or (is_a(value, tuple) and _are_tie_free(value))):  # pyright: ignore[reportArgumentType]
            return False
    return True


def _has_plain_order(value: PyObject) -> bool:
    """Return whether a value compares as an integer, a string or a tuple of such values does."""
    cls = class_of(value)
    methods = _comparisons(cls)
    if methods == _comparisons(tuple):
        return all(map(_has_plain_order, tuple.__iter__(value)))
    if getattr(vars(cls).get("__dataclass_params__"), "order", False):
        return all(is_generated(method) for method in methods) and all(
            _has_plain_order(getattr(value, field.name, None)) for field in fields(value)
        )
    return methods in (_comparisons(int), _comparisons(str)) or is_a(value, Sort)


def _while_unchanged(ordered: list[PyObject], members: set[PyObject]) -> Iterator[PyObject]:
    for member in ordered:
        yield member
        if len(members) != len(ordered):
            message = "Set changed size during iteration"
            raise RuntimeError(message)
