"""Split sampled values into their parts, and count the distinct values of each part.

The profile of `mc check` shows where the states come from. `sampling.py` builds one `Part` for each
field, which splits itself into a tree, and `advice.py` reads those trees. If a field `nodes` is
`{a: Node(term=0, up=True), b: Node(term=t, up=True)}` for t = 1 and t = 2, the tree is:

    nodes               2 values
      nodes[*]          3 values     the members of a collection are pooled
        nodes[*].term   3 values     `.up` and `.keys()` never vary, so they are left out

A collection of several *kinds* of record, such as the message types in a network, is split by kind
first: `network[Vote]` is the network with only its votes, and `network[Vote].term` pools their
terms. A dict whose order matters may appear as a list of pairs, in which `[1]` is the value.

Each part keeps only distinct values, so a value that many states share is split once. With each
value it keeps the least search depth at which it occurs, from which `_is_growing` guesses whether
the part lacks a bound. The figures are advice: no verdict depends on them.

Values have the immutable forms of `ir/values.py`. A list is a `tuple`, a set a `frozenset`, a dict
a `MapValue`, and a `Counter` a `BagValue`. An object or a tuple of fixed length is a `Record`. An
`Atom` is an element of a sort or enum, and a `Text` is a string stored as a tuple of characters.

Tests: `tests/cli/reports/test_profile.py`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator
from typing import Final, TypeAlias

from modelcheck.ir import values as val
from modelcheck.ir.values import Value
from modelcheck.results.profile import PartProfile

Depths: TypeAlias = dict[Value, int]
"""Distinct values, each with the least depth at which the sample has it."""

_MAX_NESTING: Final = 6
"""Parts below this level are not split, which bounds the work for recursive structures."""
_MIN_RISES: Final = 3
"""A growing part has reached a new maximum at this many depths after its first."""
_TAG_NAMES: Final = frozenset({"kind", "type", "mtype", "tag", "0"})
"""The attributes that usually hold a message's type.  "0" is the first item of a tuple."""


class Part:
    """The sampled values at a path, and the parts of those that vary.

    The constructor builds the whole subtree by calling `_split`, so an override of that can use
    only the attributes that are set before the call. Parts are compared and hashed by identity.
    """

    def __init__(
        self, path: str, depths: Depths, nesting: int = 0, *, is_kind: bool = False
    ) -> None:
        self.path = path
        """The name in the report, such as `nodes[*].log`."""
        self.depths = depths
        self.nesting = nesting
        """The level in the tree; 0 for a field."""
        self.is_kind = is_kind
        """Whether this part selects one kind of member from its parent, like `network[Vote]`."""
        self.kinds = _kinds({member for value in depths for member in members(value)})
        """The kind of each member; empty unless the values hold several kinds of record."""
        inner = self._split() if len(depths) > 1 and nesting < _MAX_NESTING else ()
        self.children = sorted((part for part in inner if part.count > 1), key=largest_first)

    @property
    def count(self) -> int:
        """The number of distinct values."""
        return len(self.depths)

    @property
    def is_indexed(self) -> bool:
        """Whether the path leads through a subscript."""
        return "[" in self.path

    def has_only(self, cls: type) -> bool:
        """Return whether all values have exactly this class; a `bool` is no `int` here."""
        return all(type(value) is cls for value in self.depths)

    def walk(self) -> Iterator[Part]:
        """Yield this part and all within it, in preorder."""
        yield self
        for child in self.children:
            yield from child.walk()

    def summary(self, frontier_depth: int | None) -> PartProfile:
        """Return the figures for the report, with the range of a length or of an integer.

        `frontier_depth` is the depth at which the search was cut off. It is `None` for a finished
        search, in which nothing can be unbounded.
        """
        # An amount is the length of a collection, or else the value of an integer.
        lengths = [(depth, _length(value)) for value, depth in self.depths.items()]
        amounts = [(depth, length) for depth, length in lengths if length is not None]
        is_collection = bool(amounts)
        if not is_collection:
            amounts = [(depth, value) for value, depth in self.depths.items() if type(value) is int]
        numbers = [amount for _, amount in amounts]
        low, high = min(numbers, default=None), max(numbers, default=None)
        grows = frontier_depth is not None and _is_growing(amounts, frontier_depth)
        return PartProfile(self.path, self.nesting, self.count, is_collection, low, high, grows)

    def _split(self) -> Iterator[Part]:
        """Yield the parts one level down, each with the pieces of all values under one selector."""
        by_kind = bool(self.kinds) and not self.is_kind
        kinds = set(self.kinds.values())
        inner = defaultdict[str, Depths](dict)
        for value, depth in self.depths.items():
            pieces = self._by_kind(value, kinds) if by_kind else self._pieces(value)
            for selector, piece in pieces:
                inner[selector][piece] = min(depth, inner[selector].get(piece, depth))
        for selector, depths in inner.items():
            yield Part(self.path + selector, depths, self.nesting + 1, is_kind=by_kind)

    def _by_kind(self, value: Value, kinds: set[str]) -> Iterator[tuple[str, Value]]:
        """Yield each kind's selector, and the members of that kind, even if there are none."""
        groups: dict[str, list[Value]] = {kind: [] for kind in kinds}
        for member in members(value):
            groups[self.kinds[member]].append(member)
        for kind, group in groups.items():
            yield f"[{kind}]", _restricted(value, group)

    def _pieces(self, value: Value) -> Iterator[tuple[str, Value]]:
        """Yield the pieces of a value, each after its selector: the suffix for its path."""
        if isinstance(value, val.MapValue):
            yield from (("[*]", item) for _, item in value.items)
            yield ".keys()", frozenset(value)
        elif isinstance(value, val.BagValue):
            yield from ((".values()", count) for _, count in value.counts)
        yield from _attributes(value)
        for member in members(value):
            # A kind skips the level of its members: `[Vote].term`, not `[Vote][*].term`.
            yield from _attributes(member) if self.is_kind else [("[*]", member)]


class OrderedDictPart(Part):
    """A dict that is stored as the list of its pairs, so that each order counts as a value."""

    def __init__(self, path: str, depths: Depths) -> None:
        super().__init__(path, depths)
        # `_kinds` takes the string key of a pair for the tag of a message, and `advice.py` would
        # then treat the dict as a network.
        self.kinds = {}

    def _split(self) -> Iterator[Part]:
        """Yield the parts that a plain dict with the same entries would have."""
        tables: Depths = {}
        for value, depth in self.depths.items():
            pairs = (pair.values for pair in members(value) if isinstance(pair, val.Record))
            table = val.MapValue((key, item) for key, item in pairs)
            tables[table] = min(depth, tables.get(table, depth))
        yield from Part(self.path, tables).children


def largest_first(part: Part) -> tuple[int, str]:
    """Return the key that sorts parts by their number of values."""
    return -part.count, part.path


def members(value: Value) -> Collection[Value]:
    """Return the members of a set or list, or the distinct ones of a bag; otherwise none."""
    if isinstance(value, val.BagValue):
        return [member for member, _ in value.counts]
    return value if isinstance(value, (tuple, frozenset)) and type(value) is not val.Text else ()


def _restricted(collection: Value, kept: list[Value]) -> Value:
    """Return a set, list or bag with only the members `kept`."""
    if isinstance(collection, val.BagValue):
        return val.BagValue((member, collection.count(member)) for member in kept)
    return frozenset(kept) if isinstance(collection, frozenset) else tuple(kept)


def _attributes(value: Value) -> Iterator[tuple[str, Value]]:
    if isinstance(value, val.Record):
        for name, item in zip(value.names, value.values, strict=True):
            yield val.format_selector(val.written_name(name)), item


def _length(value: Value) -> int | None:
    if isinstance(value, val.BagValue):
        return sum(count for _, count in value.counts)
    return len(value) if isinstance(value, (tuple, frozenset, val.MapValue)) else None


def _kinds(values: Collection[Value]) -> dict[Value, str]:
    """Return the kind of each value, or nothing unless they are records of several kinds."""
    records = [value for value in values if isinstance(value, val.Record)]
    if len(records) < len(values):
        return {}
    kinds: dict[Value, str] = {record: _kind(record) for record in records}
    if len(set(kinds.values())) > 1:
        return kinds
    # The records may be envelopes of one class. Then use the first attribute whose values are of
    # several kinds.
    for column in zip(*(record.values for record in records), strict=False):
        if payloads := _kinds(column):
            return {record: payloads[item] for record, item in zip(records, column, strict=True)}
    return {}


def _kind(record: val.Record) -> str:
    """Return the record's tag if it has one, or else the label of its frame or its class.

    A frame is the record of a suspended process, and its label names the place where it waits.
    """
    for name, item in zip(record.names, record.values, strict=True):
        # An atom at the start of a tuple is more likely a sender than a tag.
        is_label = isinstance(item, str) or (isinstance(item, val.Atom) and name != "0")
        if name in _TAG_NAMES and is_label:
            return val.format_value(item)
    return val.frame_label(record.type_name) or record.type_name


def _is_growing(amounts: list[tuple[int, int]], frontier_depth: int) -> bool:
    """Return whether the magnitude keeps reaching new maxima, up to the frontier.

    `amounts` has pairs of a depth and an amount. A bounded part also rises at first, so the last
    maximum must be in the final quarter of the depths.
    """
    peak, peak_depths = -1, set[int]()
    for depth, amount in sorted(amounts):
        if abs(amount) > peak:
            peak = abs(amount)
            peak_depths.add(depth)
    final_quarter = frontier_depth - max(1, frontier_depth // 4)
    return len(peak_depths) > _MIN_RISES and max(peak_depths) >= final_quarter
