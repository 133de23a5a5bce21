"""Breadth-first search of a spec in plain CPython, over all iteration orders.

It imports nothing from `modelcheck`.  It runs a *twin* of the source, in which whatever is iterated
first passes through a function that chooses a permutation:

    for k in self.s:        for k in run.permuted(self.s):

Each step and claim is re-executed for every sequence of permutations and `oneof` choices.  It is
*order-dependent* in a state if two runs have chosen the same values, and then end differently or
are offered different options.

It knows only the forms of `fuzz/order_sites.py`.  In particular, no claim raises or has parameters.
"""

from __future__ import annotations

import ast
from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, ItemsView, Iterator, KeysView, ValuesView
from dataclasses import dataclass, field
from enum import Enum
from functools import cache
from itertools import combinations, permutations, product
from typing import Any, Final, NamedTuple, TypeAlias

MAX_RUNS: Final = 200_000
"""The budget of one search: a few seconds."""
_CONSUMERS: Final = frozenset(
    {"all", "any", "enumerate", "iter", "list", "max", "min", "reduce", "sorted", "sum", "tuple"}
)
_ORDERED_METHODS: Final = frozenset({"elements", "most_common", "popitem"})
_KINDS: Final = ("action", "init", "invariant", "step_invariant", "cover", "constraint", "final")
_DISABLED: Final = "disabled"
_RAISED: Final = "raised"

Fields: TypeAlias = dict[str, Any]


class Orders(Enum):
    """The orders that a search tries."""

    ALL = "all"
    """Each iteration of a set, dict or sort has any order, and a state stores none."""
    OF_SETS = "of sets"
    """What CPython may do: only sets have any order, and equal sets have the same within a run."""
    TWO = "two"
    """As `ALL`, but each iteration is ascending or descending."""


class TooLargeError(Exception):
    """The search needs more than `MAX_RUNS` runs."""


@dataclass
class Exploration:
    """What a search has found, in any order."""

    states: int = 0
    hits: dict[str, int] = field(default_factory=dict[str, int])
    """The least depth of a violation of each claim, `deadlock` and `evaluation`, or of a cover."""
    dependences: dict[str, int] = field(default_factory=dict[str, int])
    """The least depth at which each method is order-dependent, other than a settled claim."""
    dependent_states: int = 0
    orders_dict_by_set: bool = False
    """With `Orders.OF_SETS`: whether the order of a set decides that of a stored dict."""
    only_reorders: bool = False
    """With `Orders.OF_SETS`: whether a step only reorders a dict."""


def explore(text: str, orders: Orders, *, settles_invariants: bool = True) -> Exploration:
    """Search the spec `S` of `text` to the end.

    A claim that is hit in every order is *settled*, and not evaluated again.  Without
    `settles_invariants`, only a cover is.
    Raises: `TooLargeError`.
    """
    return _Search(text, orders, settles_invariants=settles_invariants).explore()


# --- The twin.


class _Twin(ast.NodeTransformer):
    """Routes each iteration through the global `run`, and drops the import of `modelcheck`."""

    def visit(self, node: ast.AST) -> Any:
        self.generic_visit(node)
        match node:
            case ast.ImportFrom(module="modelcheck"):
                return None
            case ast.For() | ast.comprehension():
                node.iter = _hook("permuted", node.iter)
            case ast.Call(func=ast.Name(name)) if name in _CONSUMERS:
                node.args = [_hook("permuted", argument) for argument in node.args]
            case ast.Call(func=ast.Attribute(receiver, "pop"), args=[]):
                return _hook("pop", receiver)
            case ast.Attribute(receiver, name) if name in _ORDERED_METHODS:
                node.value = _hook("reordered", receiver)
            case _:
                pass
        return node


def _hook(name: str, argument: ast.expr) -> ast.expr:
    return ast.Call(ast.Attribute(ast.Name("run", ast.Load()), name, ast.Load()), [argument], [])


class _DisabledError(Exception):
    """A guard is false."""


class _Sort(type):
    """The metaclass of a sort, whose elements are strings."""

    elements: list[str]

    def __new__(cls, name: str, bases: tuple[type, ...], body: Fields, size: int = 0) -> _Sort:
        elements = [f"{name}{index + 1}" for index in range(size)]
        return super().__new__(cls, name, bases, {**body, "elements": elements})

    def __iter__(cls) -> Iterator[str]:
        return iter(cls.elements)

    def __len__(cls) -> int:
        return len(cls.elements)


def _require(condition: object) -> None:
    if not condition:
        raise _DisabledError


def _subsets(items: set[int]) -> list[frozenset[int]]:
    sizes = range(len(items) + 1)
    return [frozenset(subset) for size in sizes for subset in combinations(items, size)]


def _decorator(kind: str) -> Callable[..., Any]:
    def decorate(method: Any = None, *, timeout: bool = False, within: bool = False) -> Any:
        del within  # Every constraint is accepted.
        if method is None:
            return _decorator("timeout" if timeout else kind)
        method.kind = kind
        return method

    return decorate


@cache
def _permutations(size: int, orders: Orders) -> list[tuple[int, ...]]:
    every = list(permutations(range(size)))
    return [every[0], every[-1]] if orders is Orders.TWO and size > 1 else every


class _Run:
    """Makes the choices of one execution after the other, depth first."""

    def __init__(self, orders: Orders) -> None:
        self._orders = orders
        self._stack: list[list[int]] = []
        """The index and the number of options of each choice."""
        self._position = 0
        self._set_orders: dict[frozenset[Any], list[Any]] = {}
        self.chosen: tuple[Hashable, ...] = ()
        self.events: list[tuple[tuple[Hashable, ...], Hashable]] = []
        """The options of each `oneof`, after the values that had been chosen by then."""

    def advance(self) -> bool:
        """Prepare the next execution, and return whether there is one."""
        self._position, self._set_orders, self.chosen, self.events = 0, {}, (), []
        while self._stack and self._stack[-1][0] + 1 == self._stack[-1][1]:
            self._stack.pop()
        if self._stack:
            self._stack[-1][0] += 1
        return bool(self._stack)

    def _choose(self, options: list[Any]) -> Any:
        if self._position == len(self._stack):
            self._stack.append([0, len(options)])
        self._position += 1
        return options[self._stack[self._position - 1][0]]

    def _shuffled(self, items: Any) -> list[Any]:
        ascending = sorted(items)
        return [ascending[index] for index in self._choose(_permutations(len(items), self._orders))]

    def oneof(self, options: Any) -> Any:
        values: list[Any] = [False, True] if options is bool else list(options)
        self.events.append((self.chosen, frozenset(values)))
        _require(values)
        value = self._choose(values)
        self.chosen += (value,)
        return value

    def permuted(self, items: Any) -> Any:
        """Return an iterator in a chosen order, or `items` if it has an order or is no iterable."""
        source: Any = items
        if self._orders is Orders.OF_SETS:
            if not isinstance(items, set | frozenset):
                return items
            if (members := frozenset[Any](source)) not in self._set_orders:
                self._set_orders[members] = self._shuffled(members)
            return _live(source, self._set_orders[members])
        if isinstance(items, set | frozenset | dict | KeysView | _Sort):
            return _live(source, self._shuffled(source))
        if isinstance(items, ValuesView | ItemsView):
            table = source.mapping
            keys = _live(table, self._shuffled(table))
            has_keys = isinstance(items, ItemsView)
            return ((key, table[key]) if has_keys else table[key] for key in keys)
        return items

    def pop(self, members: set[Any]) -> Any:
        member = list(self.permuted(members))[0]  # noqa: RUF015  # An empty set raises.
        members.remove(member)
        return member

    def reordered(self, table: dict[Any, Any]) -> dict[Any, Any]:
        for key in list(self.permuted(table)):
            table[key] = table.pop(key)
        return table


def _live(collection: Any, order: list[Any]) -> Iterator[Any]:
    """Yield `order`, and raise as CPython does if the collection changes its size meanwhile."""
    for item in order:
        yield item
        if len(collection) != len(order):
            raise RuntimeError


# --- States.


def _copy(value: Any) -> Any:
    """Return a deep copy, in which a `Counter` has no zero counts."""
    kind: Any = type(value)
    if kind is Counter:
        return +value
    if kind in (dict, defaultdict):
        table = value.copy()
        table.update((key, _copy(item)) for key, item in value.items())
        return table
    return value.copy() if kind is set else value


def _freeze(value: Any, container: Callable[..., Hashable]) -> Hashable:
    """Return a hashable value, in which each dict is a `container` of its items."""
    kind: Any = type(value)
    if kind in (dict, defaultdict, Counter):
        return container([(key, _freeze(item, container)) for key, item in value.items()])
    return frozenset(value) if kind is set else value


class _Outcomes(NamedTuple):
    """The results of one call in all orders: truth values, `_DISABLED`, `_RAISED` or fields."""

    results: list[Any]
    is_dependent: bool


class _Search:
    """One breadth-first search."""

    def __init__(self, text: str, orders: Orders, *, settles_invariants: bool) -> None:
        self._run, self._runs = _Run(orders), 0
        self._settles_invariants = settles_invariants
        self._container = tuple if orders is Orders.OF_SETS else frozenset
        self._found = Exploration()
        self._settled: dict[str, int] = {}
        """The least depth at which each claim is hit in every order."""
        self._dependent: set[Hashable] = set()
        names: Fields = {kind: _decorator(kind) for kind in _KINDS}
        names |= {"Spec": object, "Symmetric": _Sort("Symmetric", (), {}), "run": self._run}
        names |= {"require": _require, "oneof": self._run.oneof, "subsets": _subsets}
        twin = ast.fix_missing_locations(_Twin().visit(ast.parse(text)))
        exec(compile(twin, "<twin>", "exec"), names)  # noqa: S102  # generated by the tests
        self._names, self._class = names, names["S"]

    def _methods(self, *kinds: str) -> list[Any]:
        members = vars(self._class).values()
        return [member for member in members if getattr(member, "kind", None) in kinds]

    def _instance(self, state: Fields) -> Any:
        instance = self._class()
        instance.__dict__ = {name: _copy(value) for name, value in state.items()}
        return instance

    def _key(self, state: Fields) -> Hashable:
        return _freeze(state, self._container)

    def _call(self, method: Any, state: Fields, *arguments: int) -> _Outcomes:
        results: dict[Hashable, Any] = {}
        events: defaultdict[Hashable, set[Hashable]] = defaultdict(set)
        ordered_ends: defaultdict[Hashable, set[Hashable]] = defaultdict(set)
        while True:
            self._runs += 1
            if self._runs > MAX_RUNS:
                raise TooLargeError
            instance = self._instance(state)
            try:
                result = method(instance, *arguments)
            except _DisabledError:
                result = _DISABLED
            except (AssertionError, ArithmeticError, LookupError, RuntimeError, StopIteration):
                result = _RAISED
            result = _copy(vars(instance)) if result is None else result
            key = self._key(result)
            results[key] = result
            for chosen, options in self._run.events:
                events[chosen].add(options)
            if key not in ordered_ends[self._run.chosen]:
                ordered_ends[self._run.chosen].add(key)
                events[self._run.chosen].add(_freeze(result, frozenset))
            if not self._run.advance():
                break
        self._found.orders_dict_by_set |= any(len(ends) > 1 for ends in ordered_ends.values())
        return _Outcomes([*results.values()], any(len(seen) > 1 for seen in events.values()))

    def _note_dependence(self, method: Any, state: Fields, depth: int) -> None:
        self._found.dependences.setdefault(method.__name__, depth)
        self._dependent.add(self._key(state))

    def _steps(self, kind: str, state: Fields, depth: int) -> list[Any]:
        """Return the successors by the methods of this kind, and `_RAISED` for each error."""
        successors: list[Any] = []
        for method in self._methods(kind):
            for arguments in product(range(3), repeat=method.__code__.co_argcount - 1):
                outcomes = self._call(method, state, *arguments)
                if outcomes.is_dependent:
                    self._note_dependence(method, state, depth)
                successors += [result for result in outcomes.results if result != _DISABLED]
        return successors

    def _truths(self, claim: Any, state: Fields, depth: int) -> list[bool]:
        outcomes = self._call(claim, state)
        assert _RAISED not in outcomes.results, "the oracle has no claims that raise"
        if outcomes.is_dependent:
            self._note_dependence(claim, state, depth)
        return outcomes.results

    def _check_claims(self, kinds: tuple[str, ...], state: Fields, depth: int) -> None:
        for claim in self._methods(*kinds):
            if claim.__name__ in self._settled:
                continue
            truths, hit = self._truths(claim, state, depth), claim.kind == "cover"
            if hit in truths:
                self._found.hits.setdefault(claim.__name__, depth)
            if truths == [hit] and (claim.kind == "cover" or self._settles_invariants):
                self._settled[claim.__name__] = depth

    def _expand(self, state: Fields, depth: int) -> list[Fields]:
        """Check a state and its steps, and return its successors."""
        found = self._found
        self._check_claims(("invariant", "cover"), state, depth)
        truths = [self._truths(claim, state, depth) for claim in self._methods("constraint")]
        if [False] in truths:
            return []
        steps = self._steps("action", state, depth)
        found.only_reorders |= any(x == state and self._key(x) != self._key(state) for x in steps)
        if all(step == state for step in steps if step != _RAISED):
            steps += self._steps("timeout", state, depth)
        if not steps:
            truths = [self._truths(claim, state, depth) for claim in self._methods("final")]
            if [True] not in truths:
                found.hits.setdefault("deadlock", depth)
        if _RAISED in steps:
            found.hits.setdefault("evaluation", depth + 1)
        successors = [*{self._key(step): step for step in steps if step != _RAISED}.values()]
        before = self._instance(state)
        self._names["old"] = lambda _: before
        for successor in successors:
            self._check_claims(("step_invariant",), successor, depth + 1)
        return successors

    def explore(self) -> Exploration:
        found = self._found
        defaults = {name: getattr(self._class, name) for name in self._class.__annotations__}
        level = self._steps("init", defaults, 0) if self._methods("init") else [defaults]
        seen: set[Hashable] = set()
        depth = 0
        while level:
            new = {key: state for state in level if (key := self._key(state)) not in seen}
            seen.update(new)
            level = [after for state in new.values() for after in self._expand(state, depth)]
            depth += 1
        # A claim need not be evaluated in the rest of the level that settles it.
        for name, depth in self._settled.items():
            if found.dependences.get(name) == depth:
                del found.dependences[name]
        found.states, found.dependent_states = len(seen), len(self._dependent)
        return found
