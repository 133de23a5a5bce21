"""Enumerate the bindings of an action or a claim, and memoise runs by what they read.

`runs.py` and `claims.py` make a `Callee` for each method.  It lists the bindings one parameter at
a time, since a domain may depend on the state and on earlier arguments.  Bindings of immutable
arguments form a trie, so the same arguments give the same `Binding` in every state, and that object
can own the cache of its runs.  A mutable argument belongs to one instance, so each run looks it up
again by its *label*: what stands for it in a transition (see `choices.py`).

The cache is a decision tree (`ReadCache`).  It assumes that spec code is deterministic, which is
tested only on a sample.  A run then has the same result in every state that agrees on all that it
has read.  For example, the action

    require(self.on)
    self.x = self.y

after runs in the states (on, x, y) = (False, 0, 0) and (True, 0, 5) has the tree

    on is False: no effects
    on is True:  y is 5: write 5 to x

Now (False, 3, 4) and (True, 9, 5) are hits.  (True, 0, 6) is a miss, and its run adds a branch.

A second cache saves walking the tree of each binding.  `Callee.enabled` has the leaves of all the
bindings, by the *projection* of the state on every field that some run of the method has read.
Both caches are bounded and start again when they are full, which costs time, never correctness.

`require(x in c)` gives `x` the members of `c`, converted to its type where they are equal, as `2.0`
and `2` are.  If `c` has its own `__contains__`, another guard or the type must give the values
(MC161).
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cached_property
from operator import attrgetter, itemgetter
from typing import Final, Generic, Literal, TypeAlias, TypeVar

from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.parameter_domains import Arguments, DomainError
from modelcheck.engines.python.tier.choices import CHECKER_EXCEPTIONS, Offer, Options
from modelcheck.engines.python.tier.memo.views import Edits, Writes
from modelcheck.engines.python.tier.state.entries import Probe, fields_of
from modelcheck.engines.python.tier.state.heap import Node
from modelcheck.engines.python.value_conversion import to_value
from modelcheck.ir.values import format_value
from modelcheck.lang import Disabled
from modelcheck.lang.order import class_of
from modelcheck.tier_runtime.description import MethodDescription
from modelcheck.tier_runtime.structure import PyObject

Effect: TypeAlias = tuple[tuple[PyObject, ...], Writes, Edits]
"""The choices of a run, and what it changes."""

Enabled: TypeAlias = list[tuple["Binding", list[Effect] | None]]
"""Bindings, each with its effects in some state, or `None` if the cache does not have them."""

_MAX_KEPT_BINDINGS: Final = 4096
_MAX_PROJECTIONS: Final = 1 << 13

_T = TypeVar("_T")

_MAX_ENTRIES: Final = 1 << 15
_TESTS_PER_ENTRY: Final = 4
"""A long path counts as several entries, since each test takes memory."""
CONVERTED: Final = "converted"
"""Stands for a member of a domain that is not itself the argument; see `member_binding`."""

_TRIAL_MISSES: Final = 4096
"""The number of misses after which the hit rate of a method is judged, again and again."""
_TRIAL_ACCESSES: Final = 1 << 16
"""This many accesses through views end a trial early."""
_ACCESSES_PER_RUN: Final = 6
"""Recording this many accesses takes about as long as a short run without views."""


class Binding:
    """The leading arguments of a call, as labels and as objects, or the error of the next domain.

    The objects can be used in another run only if `is_reusable`.
    """

    __slots__ = (
        "_last_extensions",
        "_last_offer",
        "effects",
        "error",
        "extensions",
        "is_reusable",
        "labels",
        "objects",
    )

    def __init__(
        self,
        labels: tuple[PyObject, ...],
        objects: tuple[PyObject, ...],
        *,
        is_reusable: bool,
        error: BaseException | None = None,
    ) -> None:
        self.labels, self.objects, self.is_reusable = labels, objects, is_reusable
        self.error = error
        self.effects: ReadCache[list[Effect]] = ReadCache()
        self.extensions: dict[int, Binding] = {}
        """The bindings with one more argument, by the `id` of that interned object."""
        self._last_offer: Offer | None = None
        self._last_extensions: list[Binding] = []

    def extended(self, offer: Offer) -> list[Binding]:
        """Return a binding for each option of the next parameter, reusing them if possible."""
        if not (self.is_reusable and offer.is_reusable):
            return [
                Binding((*self.labels, label), (*self.objects, obj), is_reusable=False)
                for label, obj in zip(offer.labels, offer.objects, strict=True)
            ]
        if offer is self._last_offer:
            return self._last_extensions
        extensions = self.extensions
        if len(extensions) > _MAX_KEPT_BINDINGS:
            extensions.clear()
        for label, obj in zip(offer.labels, offer.objects, strict=True):
            if id(obj) not in extensions:
                labels, objects = (*self.labels, label), (*self.objects, obj)
                extensions[id(obj)] = Binding(labels, objects, is_reusable=True)
        self._last_offer = offer
        self._last_extensions = [*map(extensions.__getitem__, map(id, offer.objects))]
        return self._last_extensions


class Callee:
    """A method, with the means to enumerate its bindings."""

    def __init__(self, method: MethodDescription, index: int, options: Options) -> None:
        self.method, self.index, self._options = method, index, options
        self.function = method.function
        self.owner = attrgetter(method.path) if method.path else None
        self._empty = Binding((), (), is_reusable=True)
        self.cached_bindings: ReadCache[list[Binding]] = ReadCache()
        """The bindings, by what the guards that give their domains have read."""
        self.drawn_from: tuple[int, Callable[[Node], PyObject]] | None = None
        """The field that is the domain of its only parameter, and `member_binding` by node."""
        self.uses_views = True
        self.lookups = self._misses = 0
        """The counts of the current trial of views (see `count_miss`)."""
        self.recorded_runs = self.accesses = 0
        """The runs with views in this trial, and how often they have asked for one."""
        self._fields_read: set[int] = set()
        self.project: Callable[[InternedState], object] = len
        """Returns the nodes of all fields that a cached run has read; at first, a constant."""
        self.enabled: dict[object, Enabled] = {}
        """The results of `look_up` without a miss, by the projection of the state."""

    def note_reads(self, reads: Sequence[int | Probe]) -> None:
        """Extend the projection by the fields of `reads`, dropping `enabled` if it grows.

        Requires: this precedes each `look_up` that depends on them.
        """
        if self._fields_read.issuperset(reads):
            return
        fields = set(fields_of(reads))
        if not fields <= self._fields_read:
            self._fields_read |= fields
            self.project = itemgetter(*self._fields_read)
            self.enabled.clear()

    def look_up(self, bindings: list[Binding], state: InternedState) -> Enabled:
        """Return the bindings of a state that the cache does not show to be disabled."""
        enabled: Enabled = []
        is_complete = True
        self.lookups += len(bindings)
        for binding in bindings:
            node = binding.effects.root
            while class_of(node) is tuple:  # `ReadCache.get`, inlined
                field, answers, subtrees = node
                node = subtrees.get(state[field] if answers is None else answers(state[field]))
            if node is None:  # a miss
                is_complete = False
            elif not node:  # no effects, so the binding is disabled
                continue
            enabled.append((binding, node))
        if is_complete:
            if len(self.enabled) == _MAX_PROJECTIONS:
                self.enabled.clear()
            self.enabled[self.project(state)] = enabled
        return enabled

    def count_miss(self) -> None:
        """Switch views off for good if recording costs more than the hits save.

        The cache divides the number of runs by `lookups / misses`.  Views make a run at least a
        third slower, and several times slower if it uses them in a loop.  Both costs are judged at
        the end of a *trial*, after which the counts start again.
        """
        self._misses += 1
        if self._misses == _TRIAL_MISSES:
            if self.lookups <= _TRIAL_MISSES * 4 // 3:
                self.uses_views = False
        elif self.accesses < _TRIAL_ACCESSES:
            return
        affordable = _ACCESSES_PER_RUN * self.recorded_runs * self.lookups // self._misses
        if self.accesses > affordable:
            self.uses_views = False
        self.lookups = self._misses = self.recorded_runs = self.accesses = 0

    @cached_property
    def _offers(self) -> list[Offer | None]:
        """The options of each parameter, or `None` where a guard computes them from the state."""
        return [
            None if callable(domain.values) else self._options.ordered(domain.values)
            for domain in self.method.domains
        ]

    @cached_property
    def fixed(self) -> list[Binding] | None:
        """The bindings, if no guard is needed to find them."""
        return None if None in self._offers else self.bindings(None)

    def bindings(self, instance: PyObject) -> list[Binding]:
        """Return the bindings in the state of `instance`, in lexicographic order."""
        bindings = [self._empty]
        for position in range(len(self._offers)):
            longer: list[Binding] = []
            for binding in bindings:
                longer += self._extend(binding, position, instance)
            bindings = longer
        return bindings

    def member_binding(
        self, objects: Mapping[Node, PyObject], node: Node
    ) -> Binding | Literal["converted"] | None:
        """Return the binding of the only parameter to an interned member of its domain.

        Return `None` if its annotation excludes the member, and `CONVERTED` if it converts it, as
        from `2.0` to `2`.  The caller must then run the guard, which sorts and merges the results.
        """
        member = objects[node]
        offer = self._options.ordered([member], self.method.domains[0].hint)
        if not offer.objects:
            return None
        if offer.objects[0] is not member:
            return CONVERTED
        return self._empty.extended(offer)[0]

    def binding_of(self, arguments: Arguments | DomainError) -> Binding | None:
        """Return the binding with these objects, or `None` if one of them is mutable."""
        objects = arguments.arguments if isinstance(arguments, DomainError) else arguments
        offers = [self._options.ordered([obj]) for obj in objects]
        if not all(offer.is_reusable for offer in offers):
            return None
        labels = tuple(offer.labels[0] for offer in offers)
        if isinstance(arguments, DomainError):
            return Binding(labels, (), is_reusable=False, error=arguments.error)
        return Binding(labels, tuple(offer.objects[0] for offer in offers), is_reusable=True)

    def _extend(self, binding: Binding, position: int, instance: PyObject) -> list[Binding]:
        """Return the extensions of a binding; one with the error if their domain raises."""
        if binding.error is not None:
            return [binding]
        try:
            return binding.extended(self._offer(position, instance, binding.objects))
        except Disabled:
            return []
        except CHECKER_EXCEPTIONS:
            raise
        except BaseException as error:  # noqa: BLE001  # user code may raise anything
            return [Binding(binding.labels, (), is_reusable=False, error=error)]

    def arguments(self, instance: PyObject, labels: tuple[PyObject, ...]) -> tuple[PyObject, ...]:
        """Return the objects of `instance` that `labels` stand for."""
        arguments: list[PyObject] = []
        for position, label in enumerate(labels):
            if id(label) in self._options.heap.by_id:  # An interned value is its own label.
                arguments.append(label)
                continue
            offer = self._offer(position, instance, tuple(arguments))
            # Identity first, since the labels `1`, `1.0` and `True` are equal.
            indexes = [n for n, offered in enumerate(offer.labels) if offered is label]
            obj = offer.objects[indexes[0] if indexes else offer.labels.index(label)]
            # A mutable member of a constant domain is copied, or the run could change the domain.
            is_template = offer is self._offers[position] and not offer.is_reusable
            arguments.append(self._options.copy(obj) if is_template else obj)
        return tuple(arguments)

    def _offer(self, position: int, instance: PyObject, earlier: tuple[PyObject, ...]) -> Offer:
        domain = self.method.domains[position]
        if not callable(domain.values):
            return self._offers[position] or self._options.ordered(domain.values)
        owner = instance if self.owner is None else self.owner(instance)
        return self._options.ordered(domain.values(owner, *earlier), domain.hint)

    def describe(self, labels: tuple[PyObject, ...]) -> str:
        """Return the call as it appears in a trace."""
        return f"{self.method.name}({', '.join(format_value(to_value(label)) for label in labels)})"


class ReadCache(Generic[_T]):
    """A decision tree of results.  Each holds in every state that agrees on all that was read.

    An inner node is a tuple: the index of a field, the table of a probe or `None` for the whole
    field, and the subtree for each answer.  A leaf is a result, which is neither a tuple nor
    `None`.  LTSmin caches transitions in a similar way, by whole fields.
    """

    __slots__ = ("_size", "hits", "root")

    def __init__(self) -> None:
        self.root: PyObject = None
        self._size = self.hits = 0

    def get(self, state: InternedState) -> _T | None:
        """Return the result for a state, or `None` on a miss."""
        node: PyObject = self.root
        while class_of(node) is tuple:
            field, answers, subtrees = node
            node = subtrees.get(state[field] if answers is None else answers(state[field]))
        if node is not None:
            self.hits += 1
        return node

    def put(self, state: InternedState, reads: Iterable[int | Probe], result: _T) -> bool:
        """Store a result, unless no other state can use it; return whether it is stored.

        The path to its leaf tests all of `reads`, whatever other runs have put before them.  A test
        too many costs hits, but only a test too few could give a wrong result.
        """
        tests: dict[PyObject, None] = dict.fromkeys(reads)
        if all(map(tests.__contains__, range(len(state)))):  # It has read every field whole.
            return False
        if self._size >= _MAX_ENTRIES:
            self.root, self._size = None, 0
        # Follow the existing path, crossing off its tests.  `parent[key]` is the current position;
        # `top` gives the root a parent too.
        top: dict[int, PyObject] = {0: self.root}
        parent: PyObject = top
        key: int = 0
        while class_of(node := parent.get(key)) is tuple:
            field, answers, parent = node
            key = state[field] if answers is None else answers(state[field])
            tests.pop(field if answers is None else (field, answers), None)
        # Extend the path by the remaining tests.
        self._size += 1 + len(tests) // _TESTS_PER_ENTRY
        for test in tests:
            field, answers = (test, None) if type(test) is int else test
            subtrees: dict[int, PyObject] = {}
            parent[key] = field, answers, subtrees
            parent, key = subtrees, state[field] if answers is None else answers(state[field])
        parent[key] = result
        self.root = top[0]
        return True
