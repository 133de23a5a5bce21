"""The symmetry group of a spec: its detection, its permutations and their action on values.

    SENDER: Final = one(Process)              Process1 | Process2 Process3
    WEIGHT: Final = each(Voter, (2, 1, 2))    Voter1 Voter3 | Voter2

Two elements of a symmetric sort are interchangeable if swapping them changes no constant that the
spec reads.  The group consists of the permutations that keep each element within its class.  Each
is a product of such swaps, so it preserves the constants too.

Constants that only a variant reads do not count.  A sort of three or more elements gets a note if
its constants tell them all apart.

The search stores one *canonical state* from each orbit.  Write `pi s` for the state `s` permuted by
`pi`.  The reduction is sound because:

1. Steps are equivariant: if `s` leads to `t`, then `pi s` leads to `pi t`.  Elements are only
   compared for equality, used as keys and copied, and nothing that distinguishes them is compiled
   (`compiler/checks/loop_commutativity.py`, `iteration_order.py`).  The initial states are closed
   under the group too.  By induction over traces, every reachable orbit is stored, at its true
   depth.
2. A state claim is invariant when taken over all bindings.  So such claims, and deadlock, are
   evaluated only in canonical states.  This does not cover temporal claims, which follow one
   binding through several states (`liveness/quotient/`).
3. Step claims are evaluated before canonicalisation, since `s` may have no step to the canonical
   state of `t`.
4. A path of canonical states need not be a trace, so the trace is rebuilt from a real initial state
   (decision 013).  By 1, some step always leads to the next orbit.

Nor does symmetry change which counterexample is reported.  A shortest trace follows the BFS levels,
and the least number of remaining faults is the same throughout an orbit.  All further tie-breaking
uses the real steps (`tests/properties/test_best_traces.py`).

Equivariance concerns values.  `passes/fallible_searches.py` extends it to errors.

Algorithm: symmetry reduction by scalarsets, which are the sorts of `lang/sorts.py`.

Source: Ip and Dill, 1996.
"""

from __future__ import annotations

from collections.abc import Container, Iterator, Mapping, Sequence
from math import factorial, prod
from typing import Final, TypeAlias, assert_never

from modelcheck.ir import types as ty
from modelcheck.ir.expr import Constant, Literal
from modelcheck.ir.graph_search import depth_first
from modelcheck.ir.module import Module
from modelcheck.ir.stmt import Function
from modelcheck.ir.traversal import callees_in, walk_function
from modelcheck.ir.type_relations import nested_types
from modelcheck.ir.types import Type
from modelcheck.ir.values import Atom, BagValue, MapValue, Record, Value, scalars_in
from modelcheck.results.slowdown import Cause
from modelcheck.semantics.trace import State
from modelcheck.source.frozen import frozen

_PAIR: Final = 2

Permutation: TypeAlias = Mapping[str, tuple[int, ...]]
"""The new index of each element, by sort name and old index. Other sorts are fixed."""


def symmetry_group(module: Module, *, for_liveness: bool = False) -> SymmetryGroup:
    """Return the symmetry group of a model.

    With `for_liveness`, it also preserves the temporal properties and the fairness constraints.

    Cost: one pass over the constants for each pair of elements of a sort.
    """
    read = [
        *_constants_read(module),
        *(_constants_in_functions(_temporal_bodies(module)) if for_liveness else ()),
    ]
    constants = [constant.value for constant in read if any(_mentioned_sorts(constant.value))]
    partitions: list[SortPartition] = []
    for sort in symmetric_sorts(module):
        relevant = [constant for constant in constants if sort.name in _mentioned_sorts(constant)]
        classes = _equivalence_classes(sort, relevant)
        if len(classes) < sort.size:
            partitions.append(SortPartition(sort, classes))
    return SymmetryGroup(tuple(partitions))


def asymmetric_constants(module: Module, group: SymmetryGroup) -> list[Cause]:
    """Return, for each symmetric sort of the state that `group` lacks, the constant at fault.

    That is the first after which no two elements are interchangeable.  A sort of two elements is
    left out, because naming one of them, such as a sender, is normal.
    """
    causes: list[Cause] = []
    for sort in dict.fromkeys(_state_sorts(module)):
        if not sort.symmetric or sort.size <= _PAIR or sort.name in group.names:
            continue
        values: list[Value] = []
        for constant in _constants_read(module):
            if sort.name not in _mentioned_sorts(constant.value) or constant.value in values:
                continue
            values.append(constant.value)
            if len(_equivalence_classes(sort, values)) == sort.size:
                reason = f"with this constant, no two elements of `{sort.name}` are interchangeable"
                fix = f"choose the value with `oneof` in `@init`, or make `{sort.name}` `Ordered`"
                causes.append(Cause(reason, fix, constant.span))
                break
    return causes


def asymmetric_values(module: Module, sort: ty.SortType) -> list[Value]:
    """Return the distinct values that the spec reads and that a permutation of `sort` changes."""
    values = dict.fromkeys(constant.value for constant in _constants_read(module))
    return [value for value in values if len(_equivalence_classes(sort, [value])) > 1]


def _equivalence_classes(sort: ty.SortType, constants: list[Value]) -> tuple[tuple[int, ...], ...]:
    classes: list[list[int]] = []
    for element in range(sort.size):
        for members in classes:
            if _are_interchangeable(sort, members[0], element, constants):
                members.append(element)
                break
        else:
            classes.append([element])
    return tuple(map(tuple, classes))


def _are_interchangeable(sort: ty.SortType, a: int, b: int, constants: list[Value]) -> bool:
    images = list(range(sort.size))
    images[a], images[b] = b, a
    swap = {sort.name: tuple(images)}
    return all(permute_value(constant, swap) == constant for constant in constants)


def symmetric_sorts(module: Module) -> tuple[ty.SortType, ...]:
    """Return the symmetric sorts: the declared ones, then those that occur only in field types."""
    declared = [named.type for named in module.named if isinstance(named.type, ty.SortType)]
    used = _state_sorts(module)
    return tuple(sort for sort in dict.fromkeys((*declared, *used)) if sort.symmetric)


def _state_sorts(module: Module) -> list[ty.SortType]:
    return [sort for field in module.fields for sort in sorts_in(field.type)]


def mentions_sort(type_: Type, names: Container[str]) -> bool:
    """Return whether one of the named sorts occurs in a type."""
    return any(sort.name in names for sort in sorts_in(type_))


def sorts_in(type_: Type) -> Iterator[ty.SortType]:
    """Yield the sorts that occur in a type, possibly with repeats."""
    return (part for part in nested_types(type_) if isinstance(part, ty.SortType))


def _constants_read(module: Module) -> Iterator[Constant | Literal]:
    """Yield the constants and literals that the spec's functions read.

    A constant that none reads (a variant might) does not break symmetry.
    """
    bodies = [*module.transition_functions(), *(claim.function for claim in module.claims)]
    for refinement in module.refinements:
        bodies.append(refinement.function)
        yield from _constants_read(refinement.abstract)
    yield from _constants_in_functions(bodies)


def _temporal_bodies(module: Module) -> list[Function]:
    bodies = [body for claim in module.temporal for body in claim.bodies]
    specs = [
        module,
        *(refinement.abstract for refinement in module.refinements if refinement.compares_fairness),
    ]
    return bodies + [method.function for spec in specs for method in spec.fair]


def _constants_in_functions(bodies: list[Function]) -> Iterator[Constant | Literal]:
    """Yield the constants in these functions and in the helpers that they call."""
    for function in depth_first(bodies, lambda caller: callees_in(walk_function(caller)), id):
        yield from (
            node for node in walk_function(function) if isinstance(node, Constant | Literal)
        )


def _mentioned_sorts(value: Value) -> set[str]:
    """Return the names of the sorts and enums whose elements occur in a value."""
    return {scalar.type_name for scalar in scalars_in(value) if isinstance(scalar, Atom)}


@frozen(slots=True)
class SortPartition:
    """A sort's elements, by index, partitioned into classes of interchangeable ones.

    Classes are ordered by their first element, and elements by index.
    """

    sort: ty.SortType
    classes: tuple[tuple[int, ...], ...]


@frozen(slots=True)
class SymmetryGroup:
    """The symmetries of a spec: the sorts that have interchangeable elements."""

    sorts: tuple[SortPartition, ...]

    @property
    def order(self) -> int:
        """The number of permutations, including the identity."""
        return prod(factorial(len(cls)) for sort in self.sorts for cls in sort.classes)

    @property
    def names(self) -> tuple[str, ...]:
        """The names of the sorts, in declaration order."""
        return tuple(sort.sort.name for sort in self.sorts)


def is_orbit_minimum(values: Sequence[Value], group: SymmetryGroup) -> bool:
    """Return whether `values` is the lexicographically least tuple of its orbit.

    That is so if the elements of each class first occur in order.

    Requires: each value is a sort element or contains none.
    """
    distinct_atoms = tuple(dict.fromkeys(value for value in values if isinstance(value, Atom)))
    for sort in group.sorts:
        for members in sort.classes:
            of_class = [
                atom.index
                for atom in distinct_atoms
                if atom.type_name == sort.sort.name and atom.index in members
            ]
            if tuple(of_class) != members[: len(of_class)]:
                return False
    return True


TRIVIAL_GROUP: Final = SymmetryGroup(())
"""The identity alone: no symmetry reduction."""


def permute_value(value: Value, renaming: Permutation) -> Value:
    """Return the value with each sort element replaced by its image."""
    match value:
        case None | bool() | int() | str():
            return value
        case Atom(type_name=name, index=index):
            if name not in renaming:
                return value
            after = renaming[name][index]
            return Atom(name, f"{name}{after + 1}", after)
        case Record(type_name=name, names=names, values=values):
            return Record(name, names, tuple(permute_value(part, renaming) for part in values))
        case frozenset():
            return frozenset(permute_value(member, renaming) for member in value)
        case tuple():
            return tuple(permute_value(item, renaming) for item in value)
        case MapValue(items=items):
            return MapValue(
                (permute_value(key, renaming), permute_value(item, renaming)) for key, item in items
            )
        case BagValue(counts=counts):
            return BagValue((permute_value(element, renaming), count) for element, count in counts)
        case _:
            assert_never(value)


def permute_state(state: State, renaming: Permutation) -> State:
    """Return the state with each sort element replaced by its image."""
    return tuple(permute_value(value, renaming) for value in state)
