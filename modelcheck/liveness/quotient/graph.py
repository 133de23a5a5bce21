"""The quotient of the state graph by a stabiliser, with a permutation on each edge.

A node is a real state that represents its orbit. It has an edge for each of its real successors,
so there are parallel edges, and self-loops that are real steps. Every edge keeps the invariant
`permute(edge.after, edge.renaming) == states[edge.target]`.

Let two processes pass a token back and forth. The states `holder = p0` and `holder = p1` form one
orbit, so there is one node, say the first. Its one edge is a self-loop, whose `after` is
`holder = p1` and whose `renaming` swaps the two. Two laps of that loop are the real cycle.

A claim about `p0` is not symmetric in `p0`. It is checked on `Quotient.fixing([p0])`, the quotient
by the *stabiliser* of `p0`: the permutations that leave it in place. In the example, that has both
states as nodes. `finder` asks for one such `QuotientGraph` for each set of fixed elements, and each
is built only as far as it is read. The second half of this file chooses the representatives.

Source: Emerson and Sistla, "Utilizing symmetry when model-checking under fairness assumptions",
TOPLAS 1997; Gyuris and Sistla, "On-the-fly model checking under fairness that exploits symmetry",
FMSD 1999.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache
from math import factorial, prod
from typing import Final, NamedTuple, TypeAlias

from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.claim_evaluator import ClaimEvaluator
from modelcheck.engines.python.parameter_domains import Arguments
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.python.value_conversion import to_value
from modelcheck.engines.symmetry_group import SymmetryGroup, permute_state, symmetry_group
from modelcheck.ir.values import Value
from modelcheck.liveness.quotient import terms
from modelcheck.source.frozen import frozen

_CACHED_FIELD_VALUES: Final = 1 << 14

_Fact: TypeAlias = tuple[int, tuple[int, ...]]
"""The hash of a place in a state, and the elements that occur together there."""


class NeedsFullGraph(Exception):
    """The question must be answered without symmetry reduction."""


class Edge(NamedTuple):
    """A step to the real state `after`, which `renaming` maps to the state of the node `target`."""

    after: InternedState
    target: int
    renaming: terms.Renaming


class Quotient:
    """The quotient graphs of a model, one for each set of fixed elements.

    Requires: the system's context is active.
    """

    def __init__(
        self,
        system: TransitionSystem,
        group: SymmetryGroup,
        starts: Sequence[InternedState],
        depth: int | None = None,
        max_nodes: int | None = None,
    ) -> None:
        """Take an initial state from each orbit of `group`, the group of the safety search.

        Only states of less than this `depth` take part. Once the graphs have `max_nodes` nodes
        in all, they raise `NeedsFullGraph`.
        """
        self.system, self.starts, self.depth = system, starts, depth
        self.encoder = terms.TermEncoder(group)
        self.constraints = ClaimEvaluator(system, frozenset())
        self.liveness_group = symmetry_group(system.program.module, for_liveness=True)
        self._named = _distinguished_elements(group, self.liveness_group)
        """The elements that every graph fixes, since liveness has less symmetry than safety."""
        self._spare_nodes = max_nodes
        self._graphs: dict[frozenset[int], QuotientGraph] = {}
        self._field_structure = lru_cache(_CACHED_FIELD_VALUES)(self._analyse_field)

    def fixing(self, values: Iterable[Value]) -> QuotientGraph:
        """Return the quotient by the permutations that fix each element in these values.

        They also fix the constants of the temporal claims and fairness constraints.
        """
        fixed = self.elements(values) | self._named
        if fixed not in self._graphs:
            self._graphs[fixed] = QuotientGraph(self, fixed)
        return self._graphs[fixed]

    def elements(self, values: Iterable[Value]) -> frozenset[int]:
        """Return the numbers of the elements in these values."""
        return frozenset(terms.elements_of(self.encoder.encode(tuple(values))))

    def structure(self, state: InternedState) -> Structure:
        """Return the state as a term, with what labelling needs."""
        return combine([self._field_structure(*field) for field in enumerate(state)])

    def _analyse_field(self, field: int, value_id: int) -> Structure:
        term = self.encoder.encode(self.system.instances.field_value(field, value_id))
        return analyse(term, field, len(self.encoder.identity))

    def permute(self, state: InternedState, renaming: terms.Renaming) -> InternedState:
        """Return the state with each element replaced by its image."""
        if renaming == self.encoder.identity:
            return state
        instances, images = self.system.instances, self.encoder.by_sort(renaming)
        return instances.intern_values(permute_state(instances.to_values(state), images))

    def count_node(self) -> None:
        """Charge a new node to the budget."""
        if self._spare_nodes is not None:
            self._spare_nodes -= 1
            if self._spare_nodes < 0:
                raise NeedsFullGraph


def _distinguished_elements(group: SymmetryGroup, subgroup: SymmetryGroup) -> frozenset[int]:
    """Return elements whose stabiliser in `group` lies in `subgroup`."""
    finer = {sort.sort.name: sort.classes for sort in subgroup.sorts}
    fixed, base = set[int](), 0
    for sort in group.sorts:
        for members in sort.classes:
            # The subgroup may split this class.  Its largest part stays free, and the rest is
            # fixed.
            parts = (set(members) & set(part) for part in finer.get(sort.sort.name, ()))
            free = max(parts, key=len, default=set[int]())
            fixed |= {base + index for index in members if index not in free}
        base += sort.sort.size
    return frozenset(fixed)


class QuotientGraph:
    """One quotient, built on demand. Nodes are numbered in BFS order."""

    def __init__(self, quotient: Quotient, fixed: frozenset[int]) -> None:
        self.quotient = quotient
        self.classes = _without(quotient.encoder.classes, fixed)
        """The classes of elements that are permuted."""
        self._labelling = Labelling(quotient.encoder, self.classes)
        self.states: list[InternedState] = []
        self._depths: list[int] = []
        self._ids: dict[terms.Term, int] = {}
        """The node of each representative, by its term."""
        self._edges: list[list[Edge]] = []
        self.cut_starts: list[InternedState] = []
        """The initial states that take no part."""
        for state in self._initial_states(fixed):
            if self._edge_to(None, state, 0) is None:
                self.cut_starts.append(state)
        self.starts = range(len(self.states))

    def _initial_states(self, fixed: frozenset[int]) -> Iterable[InternedState]:
        """Return an initial state from each orbit of the stabiliser of `fixed`.

        `quotient.starts` has one for each orbit of the whole group, and such an orbit splits when
        an element is fixed.  To swap that element with each member of its class reaches every part.
        So we fix one element at a time, along a chain of stabilisers, and drop the duplicates.
        """
        quotient, encoder = self.quotient, self.quotient.encoder
        states, classes = quotient.starts, encoder.classes
        for element in sorted(fixed):
            members = next(cls for cls in classes if element in cls)
            swaps = [encoder.rotation((element, member)) for member in members]
            classes = _without(classes, frozenset((element,)))
            labelling, split = Labelling(encoder, classes), dict[terms.Term, "InternedState"]()
            for image in (quotient.permute(state, swap) for state in states for swap in swaps):
                structure = quotient.structure(image)
                key = terms.rename(structure.term, labelling.renaming(structure))
                if key not in split:
                    quotient.count_node()
                    split[key] = image
            states = [*split.values()]
        return states

    def nodes(self) -> Iterator[int]:
        """Yield all nodes, building the graph on the way."""
        node = 0
        while node < len(self.states):
            self.edges(node)
            yield node
            node += 1

    def positions(self) -> Iterator[tuple[InternedState, InternedState]]:
        """Yield the real steps from each node, and its state twice for stuttering."""
        for node in self.nodes():
            state = self.states[node]
            yield state, state
            yield from ((state, edge.after) for edge in self.edges(node))

    def edges(self, node: int) -> Sequence[Edge]:
        """Return an edge for each other state that follows the node's and takes part."""
        # Nodes are expanded in order, which keeps their numbers and depths those of a BFS.
        while (source := len(self._edges)) <= node:
            edges = self._expand(self.states[source], self._depths[source] + 1)
            self._edges.append([*{edge.after: edge for edge in edges}.values()])
        return self._edges[node]

    def cut_successors(self, node: int) -> list[InternedState]:
        """Return the successors that lie beyond a constraint or the depth limit."""
        within = {edge.after for edge in self.edges(node)}
        steps = self._steps(self.states[node]).values()
        return [after for step in steps for after in step if after not in within]

    def _steps(self, state: InternedState) -> dict[tuple[str, Arguments], list[InternedState]]:
        """Return the other states to which each action leads with each binding."""
        targets: dict[tuple[str, Arguments], list[InternedState]] = {}
        for name, steps in self.quotient.system.predicates.steps_by_action(state).items():
            for arguments, after in steps:
                if after != state:
                    targets.setdefault((name, arguments), []).append(after)
        return targets

    def _expand(self, state: InternedState, depth: int) -> Iterator[Edge]:
        """Yield the edges from a state, labelling as few successors as possible.

        If the state does not tell `p1` from `p2`, then `ask(p1)` and `ask(p2)` lead to one orbit.
        So each step is first mapped to a standard one by an automorphism of the state, and only the
        first to reach that standard step is labelled.  The others compose its renaming with theirs.
        """
        encoder = self.quotient.encoder
        # For each standard step: its target node, and the renaming of its successor to that node.
        labelled: dict[terms.Term, tuple[int, terms.Renaming]] = {}
        cells = self._labelling.symmetric_cells(self.quotient.structure(state))
        for (name, arguments), targets in self._steps(state).items():
            step = encoder.encode((name, *map(to_value, arguments)))
            automorphism = encoder.minimising(step, cells)
            step = terms.rename(step, automorphism)
            if step in labelled:
                target, renaming = labelled[step]
                yield Edge(targets[0], target, terms.compose(automorphism, renaming))
                continue
            for edge in filter(None, (self._edge_to(state, after, depth) for after in targets)):
                if len(targets) == 1:  # with choices, we cannot tell which outcomes correspond
                    renaming = terms.compose(terms.inverse(automorphism), edge.renaming)
                    labelled[step] = edge.target, renaming
                yield edge

    def _edge_to(
        self, before: InternedState | None, after: InternedState, depth: int
    ) -> Edge | None:
        """Return the edge to `after`, adding its node if it is new; `None` if it is cut off."""
        quotient = self.quotient
        if before is not None and quotient.constraints.excludes_step(before, after):
            return None
        structure = quotient.structure(after)
        renaming = self._labelling.renaming(structure)
        key = terms.rename(structure.term, renaming)
        target = self._ids.get(key)
        if target is None:
            is_too_deep = quotient.depth is not None and depth >= quotient.depth
            if is_too_deep or quotient.constraints.excludes_step_or_state(None, after):
                return None
            quotient.count_node()
            target = self._ids[key] = len(self.states)
            self.states.append(quotient.permute(after, renaming))
            self._depths.append(depth)
        return Edge(after, target, renaming)


def _without(classes: Sequence[tuple[int, ...]], fixed: frozenset[int]) -> list[tuple[int, ...]]:
    return [tuple(member for member in members if member not in fixed) for members in classes]


# --- Choose an orbit's representative by colour refinement and individualisation, without search.
#
# Each element gets a colour: a hash of what the state says about it, which no renaming changes.
# Refinement mixes in the colours of related elements.  The representative is the state with the
# elements of each class sorted by colour.  For `pc = {p0: BUSY, p1: IDLE, p2: BUSY}`, p0 and p2
# share a colour, so they form a *cell*.  To swap them changes nothing, so their order is free.
# Where the order within a cell does matter, as in a ring, its first element gets a colour of its
# own, and refinement goes on.
#
# The result always lies in the orbit. On rare, regular structures an orbit gets several
# representatives, which makes the quotient larger and changes no verdict.


@frozen(slots=True)
class Structure:
    """A term, with a signature for what it says of each element alone, and its other facts."""

    term: terms.Term
    signatures: Sequence[int]
    relations: Sequence[_Fact]


def analyse(term: terms.Term, place: int, size: int) -> Structure:
    """Return the structure of the field with the index `place`, over `size` elements."""
    signatures, relations = [0] * size, list[_Fact]()
    for place_hash, elements in _facts(term, place, ()):
        if len(elements) == 1:
            signatures[elements[0]] += _mix(place_hash)
        elif len(elements) > 1:
            relations.append((place_hash, elements))
    return Structure(term, signatures, relations)


def combine(fields: Sequence[Structure]) -> Structure:
    """Return the structure of a state. Requires: it has a field."""
    return Structure(
        tuple(field.term for field in fields),
        [*map(sum, zip(*(field.signatures for field in fields), strict=True))],
        [fact for field in fields for fact in field.relations],
    )


def _mix(code: int) -> int:
    """Return a hash that can be summed: that of a tuple is almost linear in its items."""
    return code * code >> 32


def _facts(term: terms.Term, place: int, owners: tuple[int, ...]) -> Iterator[_Fact]:
    """Yield a fact for the term, and for each member of the sets within it.

    The place of a fact hashes everything but the elements, so a renaming changes only those.  The
    `owners` are the elements on the way to the term, such as the key under which a set is stored.
    """
    shape, elements, stack = [place], [*owners], [term]
    sets: list[frozenset[terms.Term]] = []
    while stack:
        part = stack.pop()
        if isinstance(part, tuple):
            stack += part
        elif isinstance(part, frozenset):
            sets.append(part)
        elif part < 0:
            shape.append(part)
        else:
            shape.append(0)
            elements.append(part)
    place, owners = hash(tuple(shape)), tuple(elements)
    yield place, owners
    for position, members in enumerate(sets):
        inner = hash((place, position))
        for member in members:
            yield from _facts(member, inner, owners)


class Labelling:
    """Labels states under the permutations that keep each element within its class."""

    def __init__(self, encoder: terms.TermEncoder, classes: Sequence[tuple[int, ...]]) -> None:
        """Elements outside `classes` are fixed."""
        self._encoder = encoder
        self._classes = [cls for cls in classes if len(cls) > 1]
        self._first_colours = [*encoder.identity]
        for members in self._classes:
            for member in members:
                self._first_colours[member] = members[0]

    def renaming(self, state: Structure) -> terms.Renaming:
        """Return a permutation that maps the state to its representative."""
        colours = self._colours(state)
        # Without relations, elements of one colour are interchangeable, but for hash collisions.
        while state.relations and (cell := self._asymmetric_cell(state, colours)):
            colours[cell[0]] = hash((colours[cell[0]], len(cell)))
            colours = _refine(colours, state.relations)
        images = [*self._encoder.identity]
        for members in self._classes:
            by_colour = sorted(members, key=colours.__getitem__)
            for member, image in zip(by_colour, members, strict=True):
                images[member] = image
        return tuple(images)

    def symmetric_cells(self, state: Structure) -> list[tuple[int, ...]]:
        """Return disjoint sets of elements whose permutations leave the state unchanged."""
        return [
            cell for cell in self._cells(self._colours(state)) if self._is_symmetric(state, cell)
        ]

    def min_orbit_size(self, state: Structure) -> int:
        """Return a lower bound on the size of the state's orbit.

        That size is the order of the group divided by the number of the state's automorphisms, and
        an automorphism can only permute elements within their cells.
        """
        order = prod(factorial(len(cls)) for cls in self._classes)
        return order // prod(factorial(len(cell)) for cell in self._cells(self._colours(state)))

    def _colours(self, state: Structure) -> list[int]:
        colours = [*map(hash, zip(self._first_colours, state.signatures, strict=True))]
        return _refine(colours, state.relations) if state.relations else colours

    def _cells(self, colours: Sequence[int]) -> Iterator[tuple[int, ...]]:
        """Yield the sets of two or more elements that share a class and a colour."""
        for members in self._classes:
            cells: dict[int, list[int]] = {}
            for member in members:
                cells.setdefault(colours[member], []).append(member)
            yield from (tuple(cells[cell]) for cell in sorted(cells) if len(cells[cell]) > 1)

    def _asymmetric_cell(self, state: Structure, colours: Sequence[int]) -> tuple[int, ...]:
        """Return the first elements of one colour whose order matters, if there are any."""
        return next(
            (cell for cell in self._cells(colours) if not self._is_symmetric(state, cell)), ()
        )

    def _is_symmetric(self, state: Structure, cell: tuple[int, ...]) -> bool:
        return all(
            terms.rename(state.term, generator) == state.term
            for generator in self._encoder.generators(cell)
        )


def _refine(colours: list[int], relations: Sequence[_Fact]) -> list[int]:
    """Split the colours by those of related elements, up to a fixpoint."""
    while True:
        sums = [0] * len(colours)
        for place, elements in relations:
            code = hash((place, *map(colours.__getitem__, elements)))
            for position, element in enumerate(elements):
                sums[element] += _mix(hash((code, position)))
        refined = [*map(hash, zip(colours, sums, strict=True))]
        if len(set(refined)) <= len(set(colours)):
            return colours
        colours = refined
