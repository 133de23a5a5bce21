"""Find the shortest universal clauses that exclude a state and hold in samples of several sizes.

`cubes` gives a `Separator` the truth of each atom in a state, whose elements it treats as
variables.  A *row* is a sample with values for these variables, as a bit mask of the atoms that are
true in it.  The *conflict* of a row is the set of atoms in which it differs from the state.  A cube
of the state's literals is false in a row exactly if it has an atom of that row's conflict.  So the
cubes that we want are the hitting sets of all conflicts.

                free    c in holding    c in granted    conflict
    the state   1       1               0
    row 1       1       0               0               {holding}
    row 2       0       1               0               {free}

Here the only shortest hitting set gives the cube `free and c in holding`.

There are far too many rows to list, so they are generated on demand.  Whenever a set hits all known
rows, `SampleTable.find_example` searches the samples for values that satisfy its cube.  If there
are none, the cube is a result.  Otherwise they give a new row, and the search goes on.  So every
result has been tested against all samples.  Rows do not depend on the state, and serve later states
too.  The search gives up after `_MAX_WORK`, so it may miss a cube.

Sources: J. Koenig et al., "First-order quantified separators", PLDI 2020; J. Yao et al., "DuoAI",
OSDI 2022.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property, reduce
from itertools import islice
from operator import or_
from typing import Final, NamedTuple, TypeAlias

from modelcheck.ir.bit_width import set_bits
from modelcheck.ir.values import Value
from modelcheck.proofs.find.ic3.predicate_templates import Template
from modelcheck.proofs.find.ic3.samples import BitSlice, Samples
from modelcheck.proofs.find.ic3.vocabulary import variable_kind
from modelcheck.proofs.smt.cancellation import CancellationCheck
from modelcheck.source.frozen import frozen

ANY_VALUE: Final = -1
"""In place of a variable or value of an atom: it is true if some value makes it so."""

AtomKey: TypeAlias = tuple[int, ...]
"""A ground atom: the index of its template, then the index of each argument in its domain.

It is a flat tuple because the innermost loop of the search builds and hashes one for each test.
"""

_MAX_CLAUSES: Final = 12
_MAX_WORK: Final = 1_500_000
"""The number of comparisons with a row after which the search for one state gives up."""
_NODE_WORK: Final = 20
"""The work that is charged for each branch of the search, besides its comparisons."""


@frozen(eq=False)
class SampleTable:
    """The truth of each predicate in the samples of one size, computed on demand."""

    samples: Samples
    templates: list[Template]
    domains: Mapping[str, Sequence[Value]]
    """The values of each kind of variable.  Elsewhere a value is given by its index here."""
    _slices: dict[AtomKey, BitSlice] = field(default_factory=dict)

    def truth(self, key: AtomKey) -> BitSlice:
        """Return the samples in which an atom is true.  It is not true where it raises."""
        if (states := self._slices.get(key)) is not None:
            return states
        if ANY_VALUE in key:
            states = reduce(or_, map(self.truth, self.cases(key)), 0)
        else:
            number, *arguments = key
            template = self.templates[number]
            pairs = zip(template.parameters, arguments, strict=True)
            locals_ = {x.name: self.domains[variable_kind(x.type)][index] for x, index in pairs}
            states = self.samples.evaluate(template.condition, locals_).get(True, 0)
        self._slices[key] = states
        return states

    def cases(self, key: AtomKey) -> list[AtomKey]:
        """Return `key` with each value in place of its first `ANY_VALUE`."""
        at = key.index(ANY_VALUE)
        template = self.templates[key[0]]
        kind = variable_kind(template.parameters[at - 1].type)
        return [(*key[:at], index, *key[at + 1 :]) for index in range(len(self.domains[kind]))]

    def find_example(
        self, literals: Sequence[OpenLiteral], kinds: Mapping[int, str]
    ) -> tuple[dict[int, int], BitSlice] | None:
        """Find values for the variables in `kinds` with which all literals hold in some sample.

        Return these values and all such samples, or `None`.
        """
        order, values = [*kinds], {ANY_VALUE: ANY_VALUE}
        # Backtracking: a literal is tested as soon as its variables have values.
        ready: list[list[OpenLiteral]] = [[] for _ in range(len(order) + 1)]
        depth_of = [ANY_VALUE, *order].index
        for atom, polarity in literals:
            ready[max(map(depth_of, atom.variables), default=0)].append((atom, polarity))

        def search(depth: int, states: BitSlice) -> BitSlice:
            for atom, polarity in ready[depth]:
                truth = self.truth(atom.key(values))
                if not (states := states & (truth if polarity else ~truth)):
                    return 0
            if depth == len(order):
                return states
            if depth == 0 or depth < len(order) - 2:  # the two innermost loops are short
                self.samples.check_cancelled()
            for index in range(len(self.domains[kinds[order[depth]]])):
                values[order[depth]] = index
                if found := search(depth + 1, states):
                    return found
            return 0

        return (values, states) if (states := search(0, self.samples.all_ones)) else None


class OpenAtom(NamedTuple):
    """A template applied to variables, which are given by their indexes."""

    template: int
    variables: tuple[int, ...]

    def key(self, values: Sequence[int] | Mapping[int, int]) -> AtomKey:
        """Return its key in a `SampleTable`, for these values of the variables."""
        return self.template, *map(values.__getitem__, self.variables)


OpenLiteral: TypeAlias = tuple[OpenAtom, bool]
"""An atom and its sign, which is `False` if it is negated."""


@dataclass(eq=False)
class Separator:
    """Separates states from the samples in `tables`, to which the caller may add."""

    atoms: Sequence[OpenAtom]
    """Cheapest first."""
    variables: Sequence[tuple[str, int]]
    """The kind of each variable, and the index of the value that it has in the states."""
    tables: list[SampleTable]
    check_cancelled: CancellationCheck
    _rows: list[int] = field(default_factory=list)
    _truth: int = 0
    """The atoms that are true in the state that is being separated."""
    _work: int = 0

    def separate(self, truth: int, allowed: int, max_length: int) -> list[int]:
        """Return some shortest sets of `allowed` atoms that agree with `truth` in no sample.

        `truth`, `allowed` and each result are bit masks over the atoms.
        """
        self._truth, self._work = truth, 0
        # Iterative deepening, so that the first cubes found are the shortest.
        for length in range(1, max_length + 1):
            conflicts = sorted({(row ^ truth) & allowed for row in self._rows}, key=int.bit_count)
            cubes = self._extend(0, conflicts, len(self._rows), allowed, length)
            if found := [*islice(cubes, _MAX_CLAUSES)]:
                return found
        return []

    def separate_greedily(self, truth: int, allowed: int) -> list[int]:
        """Like `separate`, but return one minimal set of any length, whenever there is one."""
        self._truth, chosen = truth, 0
        while self._add_row(chosen, allowed):
            if not (conflict := (self._rows[-1] ^ truth) & allowed):
                return []
            chosen |= conflict & -conflict
        for at in reversed(set_bits(chosen)):
            if not self._add_row(fewer := chosen ^ 1 << at, allowed):
                chosen = fewer
        return [chosen]

    def _extend(
        self, chosen: int, conflicts: list[int], seen: int, allowed: int, left: int
    ) -> Iterator[int]:
        """Yield the hitting sets that add up to `left` of the `allowed` atoms to `chosen`.

        `conflicts` are those of the first `seen` rows that `chosen` does not hit.
        """
        while self._work < _MAX_WORK:
            # A conflict is the set of atoms in which a row differs from the state.  Deeper calls
            # add rows, so catch up with them on every pass.
            fresh = (row ^ self._truth for row in self._rows[seen:])
            conflicts += [conflict for conflict in fresh if not conflict & chosen]
            seen = len(self._rows)
            self._work += _NODE_WORK
            if not conflicts:
                # `chosen` hits every known row.  Either no sample agrees with it, or the one that
                # does becomes a row and the search goes on.
                if not self._add_row(chosen, allowed):
                    yield chosen
                    return
                continue
            candidates = allowed if left else 0
            # Every solution hits the first conflict, so it suffices to branch on that.  The last
            # atom must hit all that remain.
            for conflict in conflicts if left == 1 else conflicts[:1]:
                candidates &= conflict
                if not candidates:
                    return
            # The lowest bit is the cheapest atom.  Its branch covers every set that contains it, so
            # the later branches leave it out.
            bit = candidates & -candidates
            allowed ^= bit
            self._work += len(conflicts)
            unhit = [conflict for conflict in conflicts if not conflict & bit]
            yield from self._extend(chosen | bit, unhit, seen, allowed, left - 1)

    def _add_row(self, cube: int, preferred: int) -> bool:
        """Add a row that agrees with the state on `cube`; return whether there is one."""
        self.check_cancelled()
        literals = [(self.atoms[at], bool(self._truth >> at & 1)) for at in set_bits(cube)]
        kinds = {var: self.variables[var][0] for atom, _ in literals for var in atom.variables}
        for table in self.tables:
            if example := table.find_example(literals, kinds):
                bound, states = example
                # The variables that the cube does not use may have any value of this size.
                values = [
                    bound.get(variable, index % len(table.domains[kind]))
                    for variable, (kind, index) in enumerate(self.variables)
                ]
                self._rows.append(self._closest_row(table, values, states, preferred))
                return True
        return False

    def _closest_row(
        self, table: SampleTable, values: Sequence[int], states: BitSlice, preferred: int
    ) -> int:
        """Return the row of one of `states`, picked greedily to be close to the state.

        Its conflict is then small, and so leaves few branches.  The `preferred` atoms come first.
        """
        row = self._truth
        for at in (*set_bits(preferred), *set_bits(self._every_atom & ~preferred)):
            truth = table.truth(self.atoms[at].key(values))
            if fewer := states & (truth if row >> at & 1 else ~truth):
                states = fewer
            else:
                row ^= 1 << at
        return row

    @cached_property
    def _every_atom(self) -> int:
        return (1 << len(self.atoms)) - 1
