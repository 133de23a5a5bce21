"""Find the shortest universal clauses that exclude a state and hold in samples of several sizes.

The elements of the state become the clause's variables.  A *row* is a sample with values for these
variables, as a bit mask of the atoms that are true in it.  A clause must disagree with each row in
some atom, so it is a hitting set.  Rows are generated on demand, and serve all later states.

Sources: J. Koenig et al., "First-order quantified separators", PLDI 2020; J. Yao et al., "DuoAI",
OSDI 2022.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property, reduce
from itertools import islice
from operator import or_
from typing import Final, NamedTuple

from modelcheck.ir.values import Value
from modelcheck.proofs.smt.cancellation import CancellationCheck
from modelcheck.proofs.strengthening.predicate_templates import Template
from modelcheck.proofs.strengthening.samples import Samples
from modelcheck.proofs.strengthening.vocabulary import variable_kind
from modelcheck.semantics.packed_states import BitSlice
from modelcheck.source.frozen import frozen

ANY_VALUE: Final = -1
"""In place of a variable or value of an atom: it is true if some value makes it so."""

_MAX_CLAUSES: Final = 12
_MAX_WORK: Final = 1_500_000
"""The number of comparisons with a row after which the search for one state gives up."""
_NODE_WORK: Final = 20


@frozen(eq=False)
class SampleTable:
    """The truth of each predicate in the samples of one size, computed on demand."""

    samples: Samples
    templates: list[Template]
    domains: Mapping[str, Sequence[Value]]
    """The values of each kind of variable.  Elsewhere a value is given by its index here."""
    _slices: dict[tuple[int, ...], BitSlice] = field(default_factory=dict)

    def truth(self, key: tuple[int, ...]) -> BitSlice:
        """Return where the template `key[0]` is true of the values `key[1:]`."""
        if (states := self._slices.get(key)) is not None:
            return states
        if ANY_VALUE in key:
            states = reduce(or_, map(self.truth, self.cases(key)), 0)
        else:
            template = self.templates[key[0]]
            pairs = zip(template.parameters, key[1:], strict=True)
            locals_ = {x.name: self.domains[variable_kind(x.type)][index] for x, index in pairs}
            states = self.samples.evaluate(template.condition, locals_).get(True, 0)
        self._slices[key] = states
        return states

    def cases(self, key: tuple[int, ...]) -> list[tuple[int, ...]]:
        """Return `key` with each value in place of its first `ANY_VALUE`."""
        at = key.index(ANY_VALUE)
        kind = variable_kind(self.templates[key[0]].parameters[at - 1].type)
        return [(*key[:at], index, *key[at + 1 :]) for index in range(len(self.domains[kind]))]

    def find_example(
        self, literals: Sequence[tuple[OpenAtom, bool]], kinds: Mapping[int, str]
    ) -> tuple[dict[int, int], BitSlice] | None:
        """Return values for the variables in `kinds`, and the samples where the literals hold."""
        order, values = [*kinds], {ANY_VALUE: ANY_VALUE}
        # Backtracking: a literal is tested as soon as its variables have values.
        ready: list[list[tuple[OpenAtom, bool]]] = [[] for _ in range(len(order) + 1)]
        for literal in literals:
            ready[max(map([ANY_VALUE, *order].index, literal[0].variables), default=0)].append(
                literal
            )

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

    def key(self, values: Sequence[int] | Mapping[int, int]) -> tuple[int, ...]:
        """Return its key in a `SampleTable`, for these values of the variables."""
        return self.template, *map(values.__getitem__, self.variables)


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
    _work: int = 0

    def separate(self, truth: int, allowed: int, max_length: int) -> list[int]:
        """Return some shortest sets of `allowed` atoms that agree with `truth` in no sample.

        All three are bit masks over the atoms.
        """
        self._truth, self._work = truth, 0
        # Iterative deepening, so that the first cubes found are the shortest.
        for length in range(1, max_length + 1):
            conflicts = sorted({(row ^ truth) & allowed for row in self._rows}, key=int.bit_count)
            cubes = self._extend(0, conflicts, len(self._rows), allowed, length)
            if found := [*islice(cubes, _MAX_CLAUSES)]:
                return found
        return []

    def _extend(
        self, chosen: int, conflicts: list[int], seen: int, allowed: int, left: int
    ) -> Iterator[int]:
        """Add up to `left` atoms; `conflicts` are the unhit ones of the first `seen` rows."""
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
        kinds = {x: self.variables[x][0] for atom, _ in literals for x in atom.variables}
        for table in self.tables:
            if example := table.find_example(literals, kinds):
                values = [
                    example[0].get(variable, index % len(table.domains[kind]))
                    for variable, (kind, index) in enumerate(self.variables)
                ]
                self._rows.append(self._closest_row(table, values, example[1], preferred))
                return True
        return False

    def _closest_row(
        self, table: SampleTable, values: Sequence[int], states: BitSlice, preferred: int
    ) -> int:
        """Greedily pick one of `states` that agrees with the state on many atoms."""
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


def set_bits(mask: int) -> list[int]:
    """Return the indexes of the bits that are set, lowest first."""
    return [index for index, digit in enumerate(reversed(f"{mask:b}")) if digit == "1"]
