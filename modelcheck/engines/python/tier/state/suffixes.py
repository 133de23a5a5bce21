"""Intern the sharing of a state as one integer, which cached steps test and edit like a field.

A state is a tuple with a *node* for each field: the number of its value in the heap, where
`heap.parts[node]` gives its shape and the nodes of its children.  Nodes do not say which *places*
(paths of child indexes) hold one and the same object.  A *pattern* of aliases does, which
`aliasing.find_pattern` computes.  A state may also have a *mirror*: the state that the same steps
reach if sets are iterated in reverse.  With either, it ends with one more integer, its *suffix*.

The fields that aliases connect form a *group*.  What a run can learn from a field is determined by
its node and the aliases of its group, so the caches test both.  A step that touches one field of a
group may change them all: it reads and stores the whole group, and replaces the group's aliases.

For example, let `b` be an alias of `a`, and `d` one of `c`.  The step `self.b = []` is cached under
the answer of `probes[b]`, the suffix with the first alias alone.  Its effect includes
`edits(({a, b}, ()))`, which removes that alias.  So it is reused whether or not `d` is `c`, and
leaves that as it is.

The invariant is that equal sharing has one id, whether it comes from a run or from an edit.

`test_the_caches_change_no_result_of_a_spec_with_sharing`, in
`tests/unit/engines/python/tier/test_slow_modes.py`, compares cached steps with plain runs.
"""

from __future__ import annotations

from collections.abc import Container, Sequence
from functools import partial
from typing import Final, NamedTuple, TypeAlias

from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.tier.state.entries import Table, memoised
from modelcheck.engines.python.tier.state.heap import NO_ORDER, Heap, Node
from modelcheck.engines.python.tier.state.layouts import Slot
from modelcheck.tier_runtime.structure import Shape

Path: TypeAlias = tuple[int, ...]
"""A field's index, and then a child's index in each node."""


class Alias(NamedTuple):
    """The object at `place` is the one at `target`, or the constant with that `id`."""

    place: Path
    target: Path | int
    has_identity: bool
    """Whether `==` can tell the object from a copy.

    If not, `PythonTierInstances.split` may drop the alias from the state that the search sees.
    """


Pattern: TypeAlias = tuple[Alias, ...]
"""The aliases of a state, in the order in which `find_pattern` meets them."""

SuffixId: TypeAlias = int
"""An index into the `SuffixTable`."""

NO_SHARING: Final[SuffixId] = 0
"""The suffix without aliases or a mirror.  Only the step cache appends it to a state."""


class Suffix:
    """What a state has besides its nodes: its pattern, and its mirror (`comparison.py`)."""

    def __init__(self, pattern: Pattern, mirror: InternedState | None) -> None:
        self.pattern, self.mirror = pattern, mirror
        self.targets = {alias.place: alias.target for alias in pattern}
        self.prefixes: dict[Path, dict[int, Path]] = {}
        """The places above an alias or a target, parents first, with the children on the way.

        For the target (0, 2), this is `{(0,): {2: (0, 2)}}`.  Only the objects at these places have
        to be built part by part.
        """
        self.groups: dict[int, set[int]] = {}
        """The group of each field that is in one."""
        for place, target, _ in pattern:
            ends = [place] if isinstance(target, int) else [place, target]
            group: set[int] = set()  # the union of the groups at both ends
            for end in ends:
                for depth in range(1, len(end)):
                    self.prefixes.setdefault(end[:depth], {})[end[depth]] = end[: depth + 1]
                field = end[0]
                group.update(self.groups.get(field, [field]))  # A new field is its own group.
            self.groups.update(dict.fromkeys(group, group))


class SuffixTable(list[Suffix]):
    """The suffixes by their ids, with the tables by which the step cache tests and edits them.

    `frame_fields` has the indexes of the fields that hold the saved locals of processes, if a step
    may mutate an object through such a local.  Otherwise it is empty.
    """

    def __init__(self, slots: Sequence[Slot], frame_fields: Container[int]) -> None:
        order = _visiting_order(slots, frame_fields)
        self.order = order
        """The indexes of the fields, in the order in which `find_pattern` must be given them."""
        self._ids: dict[tuple[Pattern, InternedState | None], SuffixId] = {}
        self.intern(pattern=())  # This gets the id `NO_SHARING`.
        self._with_extra_order: set[tuple[int, Node]] = set()
        self.probes = {field: memoised(partial(self._group_aliases, field)) for field in order}
        """For each field, a table from a suffix to that of the field's group alone.

        A *table* is a memoised function, here between the ids of suffixes.  A cached run that has
        stored the field is reused only in states for which the table gives the same answer.
        """
        self._frame_fields = frame_fields
        self.read_probes = self.probes | {
            field: memoised(partial(self._field_aliases, field))
            for field in order
            if frame_fields and field not in frame_fields
        }
        """Like `probes`, for a run that only reads the field.

        Such a run cannot tell whether a saved local refers to the field, so these tables ignore the
        aliases there, and the run is reused in more states.
        """
        self.edits = memoised(self._edit_table)
        """`edits((fields, pattern))` is a table from the suffix before a step to that after it.

        `fields` must consist of whole groups, and `pattern` replaces their aliases.  The result has
        no mirror: `comparison.with_mirrors` adds one later.
        """

    def intern(self, pattern: Pattern, mirror: InternedState | None = None) -> SuffixId:
        if (pattern, mirror) not in self._ids:
            self.append(Suffix(pattern, mirror))
            self._ids[pattern, mirror] = len(self) - 1
        return self._ids[pattern, mirror]

    def note_extra_order(self, field: int, node: Node) -> None:
        """Record that a field's node keeps the order of a dict only because a saved local sees it.

        The next step may have to drop that order without touching the field, so a state with this
        node is not separable.  This is called while that state is built, so before `is_separable`.
        """
        self._with_extra_order.add((field, node))

    def is_separable(self, heap: Heap, state: InternedState) -> bool:
        """Return whether each field is rebuilt alike whatever the others hold, and in any order.

        Only such a state can have its objects built on demand, and have its steps memoised.
        """
        suffix = self[state[-1]]  # The state must have one.
        if suffix.mirror is not None or not self._with_extra_order.isdisjoint(enumerate(state)):
            return False
        nodes: dict[Path, Node] = {(field,): state[field] for field in suffix.groups}
        # `Suffix` inserts each place after its parent, whose turn has then put it into `nodes`.
        for prefix, branches in suffix.prefixes.items():
            shape, children = heap.parts[nodes[prefix]]
            if shape.is_set and has_tied_members(shape, children):
                return False
            for index, place in branches.items():
                nodes[place] = children[index]
        # The nodes differ if only the target keeps the order of a dict.
        pairs = suffix.targets.items()
        return all(
            isinstance(target, int) or nodes[place] == nodes[target] for place, target in pairs
        )

    def _group_aliases(self, field: int, suffix: SuffixId) -> SuffixId:
        """Return the suffix that has only the aliases of a field's group."""
        group, pattern = self[suffix].groups.get(field, ()), self[suffix].pattern
        return self.intern(tuple(alias for alias in pattern if alias.place[0] in group))

    def _field_aliases(self, field: int, suffix: SuffixId) -> SuffixId:
        """Like `_group_aliases`, but first drop the aliases in saved locals."""
        aliases = (
            alias for alias in self[suffix].pattern if alias.place[0] not in self._frame_fields
        )
        return self.probes[field](self.intern(tuple(aliases)))

    def _edit_table(self, change: tuple[frozenset[int], Pattern]) -> Table:
        fields, pattern = change
        return memoised(partial(self._replaced, fields, pattern))

    def _replaced(self, fields: frozenset[int], new: Pattern, suffix: SuffixId) -> SuffixId:
        """Return the suffix with `new` in place of the aliases within `fields`."""
        kept = [alias for alias in self[suffix].pattern if alias.place[0] not in fields]
        # Restore the order of `find_pattern`, so that equal sharing has one id.  The aliases of a
        # field are all kept or all new, so a stable sort by field is enough.
        aliases = sorted((*kept, *new), key=lambda alias: self.order.index(alias.place[0]))
        return self.intern(tuple(aliases))


def _visiting_order(slots: Sequence[Slot], frame_fields: Container[int]) -> list[int]:
    """Return the order of the fields that decides which place of a shared object is the target.

    Saved locals come last, so that no alias in another field has its target there.  `read_probes`
    can then drop their aliases without losing the sharing between two other fields.

    Apart from that, the fields that keep the order of a dict come first.  A shared object is
    rebuilt from the node at its target, so that node must have the order if any place needs it.
    """
    ordered = sorted(slots, key=lambda slot: (slot.index in frame_fields, slot.mask == NO_ORDER))
    return [slot.index for slot in ordered]


def has_tied_members(shape: Shape, nodes: Sequence[Node]) -> bool:
    """Return whether a set has distinct members with equal contents, and so with one node.

    It is false for an instance of a subclass that has attributes, which `shape.names` lists.
    """
    return shape.is_set and not shape.names and len({*nodes}) < len(nodes)
