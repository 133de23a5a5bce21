"""A set of states as a quasi-reduced multi-valued decision diagram (MDD), and its clauses.

A state is a *row*: an integer with one bit for each pair of a state variable and its value.  A
*column* is the mask of one variable's bits.  A layer of the diagram tests several columns at once,
and an edge is labelled with a row's bits in them.

The order of the columns is chosen from the states.  For `specs/causal_broadcast.py`, that gives
about 5,000 edges, against 68,000 with one variable in each layer, in declaration order.  Membership
and non-membership have separate clauses: in a trial, z3 needed up to three times as long for one
nested formula and its negation.  The diagram is only a formula, and the search does not use one
(decision 043).
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import reduce
from operator import getitem, or_
from typing import Final, TypeAlias

from modelcheck.ir.bit_width import set_bits
from modelcheck.ir.types import Type
from modelcheck.ir.values import Value
from modelcheck.proofs.one_size.encoding.transition_system import SymbolicSystem, Variable
from modelcheck.proofs.one_size.encoding.unrolling import Unrolling
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.one_size.values.flattening import IntLeaf, flatten
from modelcheck.proofs.one_size.values.types import lift
from modelcheck.proofs.smt.cancellation import CancellationCheck
from modelcheck.proofs.smt.integers import SymbolicInt, concrete
from modelcheck.proofs.smt.terms import Formula, conj_all, disj, equal, iff, neg, z3
from modelcheck.semantics.trace import State
from modelcheck.source.frozen import frozen

_MAX_LABELS: Final = 32
"""A layer takes further columns up to this many labels.  z3 is slower with 2, and with 256."""

_Node: TypeAlias = tuple[tuple[int, int], ...]
"""The edges of a node: distinct labels, each with the index of a node in the next layer."""


@frozen(eq=False)
class DecisionDiagram:
    """The `layers` start at the root.  Bit `i` of a label stands for the formula `atoms[i]`."""

    atoms: Sequence[Formula]
    layers: Sequence[Sequence[_Node]]

    @property
    def edge_count(self) -> int:
        """The size of the diagram, and about the number of its clauses."""
        return sum(len(node) for layer in self.layers for node in layer)

    def encode(self, unrolling: Unrolling, frame: int, *, is_member: bool) -> Formula:
        """Return clauses that are satisfiable just if the state in `frame` is a member, or is not.

        They force an auxiliary variable for each node on the state's path.  A member's path never
        lacks an edge, and any other path never reaches the terminal.  The result must not be
        negated, and a query may have only one for each frame.
        """
        atoms = [unrolling.at_frame(atom, frame) for atom in self.atoms]
        clauses: list[Formula] = []
        children: list[Formula] = [is_member]
        for depth, layer in reversed([*enumerate(self.layers)]):
            labels = sorted({label for node in layer for label, _ in node})
            tests = {x: z3.Bool(f"the label {depth}.{n}@{frame}") for n, x in enumerate(labels)}
            clauses += (
                iff(tests[x], conj_all(atoms[n] for n in set_bits(x)[::-1])) for x in labels
            )
            fails = {label: neg(test) for label, test in tests.items()}
            on_path = [z3.Bool(f"the node {depth}.{n}@{frame}") for n in range(len(layer))]
            for off_path, node in zip(map(neg, on_path), layer, strict=True):
                if is_member:
                    clauses.append(disj(off_path, *(tests[label] for label, _ in node)))
                clauses += (disj(off_path, fails[label], children[child]) for label, child in node)
            children = on_path
        return conj_all([children[0], *clauses])


def build_diagram(
    system: SymbolicSystem, states: Sequence[State], check_cancelled: CancellationCheck
) -> DecisionDiagram:
    """Return the diagram of `states`, which does not depend on their order.

    Requires: there is a state.
    Raises: `EncodingError` if a state does not fit the system's types.
    """
    atoms: list[Formula] = []
    columns: list[int] = []
    fields: list[dict[Value, int]] = []
    for index, type_ in enumerate(system.types):
        bits = dict.fromkeys((state[index] for state in states), 0)
        leaves = [_leaf_values(system, type_, value, check_cancelled) for value in bits]
        for numbers in zip(*leaves, strict=True):
            masks = {x: 1 << n for n, x in enumerate(sorted({*numbers}), len(atoms))}
            atoms += (_has_value(system, system.variables[len(columns)], x) for x in masks)
            columns.append(sum(masks.values()))
            for value, number in zip(bits, numbers, strict=True):
                bits[value] |= masks[number]
        fields.append(bits)
    rows = sorted({sum(map(getitem, fields, state)) for state in states})
    constant = sum(column for column in columns if column.bit_count() == 1)
    declared = [column for column in columns if not column & constant]
    diagrams = (
        DecisionDiagram(atoms, _reduce(rows, [constant, *_merge(rows, order, check_cancelled)]))
        for order in (declared, _greedy_order(rows, declared))
    )
    return min(diagrams, key=lambda diagram: diagram.edge_count)


def _leaf_values(
    system: SymbolicSystem, type_: Type, value: Value, check_cancelled: CancellationCheck
) -> list[int]:
    check_cancelled()
    flat = flatten(type_, lift(value), system.algebra)
    if flat.fits is not True:  # two numbers could be the same bit-vector, and two labels overlap
        message = "a reachable value outside the bounds of its field"
        raise EncodingError(message)
    return [leaf.term if isinstance(leaf, SymbolicInt) else leaf for leaf in flat.leaf_values]


def _has_value(system: SymbolicSystem, variable: Variable, number: int) -> Formula:
    if not isinstance(leaf := variable.leaf, IntLeaf):
        return iff(variable.current, bool(number))
    term = system.algebra.numbers.to_variable_sort(concrete(number), leaf.low, leaf.high)
    return equal(variable.current, term)


def _greedy_order(rows: list[int], columns: Iterable[int]) -> Iterator[int]:
    """Yield next the column that adds the fewest prefixes, so that correlated ones are adjacent."""
    remaining, classes = [*columns], [rows]
    while remaining:
        # A class has the rows with one prefix.  Count for every bit the classes that have it, in
        # bit-sliced counters: `digits[n]` has the nth binary digit of each.
        digits = [0] * len(classes).bit_length()
        for members in classes:
            carry, n = reduce(or_, members), 0
            while carry:
                digits[n], carry, n = digits[n] ^ carry, digits[n] & carry, n + 1
        prefixes = {
            column: sum((digit & column).bit_count() << n for n, digit in enumerate(digits))
            for column in remaining
        }
        yield from (column for column in remaining if prefixes[column] == len(classes))
        remaining = [column for column in remaining if prefixes[column] > len(classes)]
        if remaining:
            yield (best := min(remaining, key=prefixes.__getitem__))
            remaining.remove(best)
            classes = [part for x in classes for part in _group(x, best).values() if len(part) > 1]


def _group(rows: Iterable[int], mask: int) -> dict[int, list[int]]:
    groups = defaultdict[int, list[int]](list)
    for row in rows:
        groups[row & mask].append(row)
    return groups


def _merge(
    rows: Sequence[int], columns: Iterable[int], check_cancelled: CancellationCheck
) -> Iterator[int]:
    """Yield the mask of each layer: a run of consecutive columns."""
    layer = 0
    for column in columns:
        check_cancelled()
        if layer and len({*map((layer | column).__and__, rows)}) > _MAX_LABELS:
            yield layer
            layer = 0
        layer |= column
    yield layer


def _reduce(rows: Sequence[int], masks: Sequence[int]) -> list[list[_Node]]:
    """Return the layers of the trie of `rows`, with equal subtrees shared from the bottom up."""
    layers: list[list[_Node]] = []
    node_of = dict.fromkeys(rows, 0)
    for mask in reversed(masks):
        nodes: dict[_Node, int] = {}
        node_of = {
            prefix: nodes.setdefault(tuple((x & mask, node_of[x]) for x in sorted(xs)), len(nodes))
            for prefix, xs in _group(node_of, ~mask).items()
        }
        layers.insert(0, [*nodes])
    return layers
