"""Choose the cube that blocks a counterexample to induction, for `uniform_search`.

A `Cube` is a candidate lemma.  `CubeFinder.separate` takes the pre-state of a counterexample, and
returns cubes that some values satisfy in that state, and that none satisfy in any sample:

    1. If the state exceeds a bound that all samples keep, such as `len(faulty) <= F`, take that.
    2. Lift the state to the atoms that matter to the step (`lifting`), and find the
       shortest cubes of those (`separation`).  If they are long, try all atoms for a shorter one.
       In a finite model, the last resort is a cube of any length.
    3. Take the cheapest: the one that is easiest to read and blocks the most states.
    4. Make it block still more, as long as no sample satisfies it: weaken its literals, and split
       its variables.

For example, the state `holding = {c1}, granted = {c1}` may give `c in holding and c in granted`.
That the two clients are the same is an accident of this state.  No sample satisfies
`d in holding and c in granted` either, so step 4 returns that.

Within `CubeFinder`, a set of atoms is a bit mask or a list of indexes, and `truth` is the mask of
the atoms that are true in the pre-state.  Each atom enters a cube with the sign that it has there.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from itertools import combinations, islice, product
from typing import Final

from modelcheck.ir import expr as ex
from modelcheck.ir.bit_width import set_bits
from modelcheck.ir.traversal import rename
from modelcheck.proofs.find.ic3 import existentials, vocabulary
from modelcheck.proofs.find.ic3.instances import Instance
from modelcheck.proofs.find.ic3.lifting import CounterexampleToInduction, Lifter
from modelcheck.proofs.find.ic3.predicate_templates import Template
from modelcheck.proofs.find.ic3.samples import BitSlice
from modelcheck.proofs.find.ic3.separation import (
    ANY_VALUE,
    AtomKey,
    OpenAtom,
    OpenLiteral,
    SampleTable,
    Separator,
)
from modelcheck.proofs.one_size.induction import k_induction
from modelcheck.proofs.smt.solver import unwrap_or_cancel
from modelcheck.proofs.smt.terms import Formula, as_term, int_value_in, z3
from modelcheck.source.frozen import frozen

_MAX_LITERALS: Final = 6
_MAX_ALTERNATIVES: Final = 3
"""The number of cubes among which the search in a finite model may choose."""
SHORT_CLAUSE: Final = 2
"""A longer clause from the lifted cube is compared with those from the whole state."""
_RIGID_COST: Final = 0.5
"""The cost of a state-independent atom.  Any other costs more than 1."""
_RARITY_COST: Final = 0.5
"""The extra cost of a literal that is true in no sample."""
_STRENGTH_COSTS: Final = {ex.Relation.EQ: 0.02, ex.Relation.LT: 0.01}
"""Of `==`, `<` and `<=` that no sample satisfies, the weakest blocks the most states."""


@frozen
class Cube:
    """A conjunction of literals over variables.  The lemma is that no values satisfy it."""

    kinds: tuple[str, ...]
    """For each variable, the name of its sort, or "int"."""
    literals: tuple[OpenLiteral, ...]

    def miniscoped(self) -> tuple[list[OpenLiteral], dict[int, str]]:
        """Return the literals with `ANY_VALUE` where possible, and the remaining variables.

        A variable that occurs once, in a positive literal, can be quantified within that literal.
        This saves a loop over its values around the whole cube.
        """
        uses = self._variable_uses()
        negated = {var for atom, sign in self.literals if not sign for var in atom.variables}
        kinds = {var: self.kinds[var] for var in uses if var in negated or uses.count(var) > 1}
        return [
            (OpenAtom(number, tuple(var if var in kinds else ANY_VALUE for var in variables)), sign)
            for (number, variables), sign in self.literals
        ], kinds

    def occurs_in(self, table: SampleTable) -> bool:
        """Return whether some values satisfy the cube in a sample, which refutes the lemma."""
        return table.find_example(*self.miniscoped()) is not None

    def splits(self) -> Iterator[Cube]:
        """Yield the cubes in which a new variable takes over one or two uses of an element.

        The new variable may equal the old one, so each of these cubes contains this one.
        """
        uses, new_variable = self._variable_uses(), len(self.kinds)
        for count, (variable, kind) in product((1, 2), enumerate(self.kinds)):
            places = [at for at, used in enumerate(uses) if used == variable]
            # To move more than half of the uses is the same as to move the others.
            if kind == "int" or 2 * count > len(places):
                continue
            for moved in combinations(places, count):
                # Each literal takes its arguments from the front of this one iterator.
                renamed = (new_variable if at in moved else used for at, used in enumerate(uses))
                literals = tuple(
                    (OpenAtom(number, tuple(islice(renamed, len(variables)))), sign)
                    for (number, variables), sign in self.literals
                )
                yield Cube((*self.kinds, kind), literals)

    def _variable_uses(self) -> list[int]:
        return [var for atom, _ in self.literals for var in atom.variables]


def close_integers(cube: Cube, templates: Sequence[Template]) -> ex.Expr | None:
    """Return the cube with its integers drawn from collections; `None` if one is in none.

    In the result, the variable with index 0 is the local `#0`, and so on.
    """
    tests: list[ex.Expr] = []
    for atom, polarity in cube.literals:
        template = templates[atom.template]
        names = {
            param.name: f"#{at}"
            for param, at in zip(template.parameters, atom.variables, strict=True)
        }
        condition = rename(template.condition, names)
        tests += vocabulary.conjuncts(condition) if polarity else [ex.Not(condition)]
    integers = {f"#{at}" for at, kind in enumerate(cube.kinds) if kind == "int"}
    return vocabulary.bind_integers(tests, integers)


@frozen(eq=False)
class _GroundAtom:
    """A template applied to values, which are given by their indexes in their domains."""

    number: int
    """The index of the template in a `SampleTable`."""
    template: Template
    values: tuple[int, ...]
    formula: Formula

    @property
    def key(self) -> AtomKey:
        return self.number, *self.values

    @property
    def has_distinct_arguments(self) -> bool:
        types = (param.type for param in self.template.parameters)
        return len({*zip(types, self.values, strict=True)}) == len(self.values)

    @property
    def cost(self) -> float:
        """An estimate of how hard it is to read."""
        template = self.template
        if template.is_rigid:
            return _RIGID_COST
        size = 1 + 0.05 * template.node_count + 0.1 * len(template.parameters)
        return size + 0.5 * template.generator_count

    @property
    def strength_cost(self) -> float:
        test = vocabulary.conjuncts(self.template.condition)[-1]  # the others are guards
        return _STRENGTH_COSTS.get(test.op, 0) if isinstance(test, ex.Compare) else 0

    def to_open(self, variables: Sequence[tuple[str, int]]) -> OpenAtom:
        """Replace each value by its index in `variables`, which has every kind and value."""
        kinds = (vocabulary.variable_kind(param.type) for param in self.template.parameters)
        arguments = zip(kinds, self.values, strict=True)
        return OpenAtom(self.number, tuple(map(variables.index, arguments)))


def _useful_atoms(
    instance: Instance, table: SampleTable, formulas: Mapping[AtomKey, Formula]
) -> list[_GroundAtom]:
    """Return the atoms that a cube may use, cheapest first, and only one for each formula."""
    atoms = [
        _GroundAtom(number, table.templates[number], tuple(values), formula)
        for (number, *values), formula in formulas.items()
    ]
    # A predicate raises in the samples where it has no value, and so could a lemma that uses it.
    raising = {
        number
        for number in {atom.number for atom in atoms}
        if any(
            sum(partition.values()) != table.samples.all_ones
            for partition in instance.truths(table.templates[number])
        )
    }
    distinct: dict[object, _GroundAtom] = {}
    for atom in sorted(atoms, key=lambda atom: atom.cost):
        if atom.number in raising:
            continue
        if not isinstance(atom.formula, bool):
            # `1 in ages` must not displace `n in ages`, which generalises.
            has_integers = instance.is_finite and vocabulary.integer_parameters(atom.template)
            distinct.setdefault((atom.formula.get_id(), bool(has_integers)), atom)
        elif atom.template.is_rigid and atom.has_distinct_arguments:
            # `c1 == c2` is a constant here, but a constraint once its elements are variables.
            distinct[atom] = atom
    return [*distinct.values()]


class CubeFinder:
    """Finds cubes for the counterexamples of one round, from the ground atoms of its size."""

    def __init__(
        self,
        context: k_induction.ProofContext,
        instance: Instance,
        formulas: Mapping[AtomKey, Formula],
        tables: Mapping[Instance, SampleTable],
    ) -> None:
        """Take the `formulas` of the atoms of `instance`, and the samples of every size."""
        table = tables[instance]
        self._templates, self._all_samples = table.templates, table.samples.all_ones
        self._is_finite = instance.is_finite
        atoms = _useful_atoms(instance, table, formulas)
        self._costs = [atom.cost for atom in atoms]
        self._strengths = [atom.strength_cost for atom in atoms]
        self._slices = [table.truth(atom.key) for atom in atoms]
        sample_count = max(1, self._all_samples.bit_count())
        self._frequencies = [states.bit_count() / sample_count for states in self._slices]
        self._unary_fields = {
            at: {*existentials.fields_read(template.condition)}
            for at, template in enumerate(atom.template for atom in atoms)
            if len(template.parameters) == 1
            and not template.generator_count
            and not instance.is_fixed
        }
        """The atoms that `_weaken` may exchange, with the fields that each reads."""
        self._lifted = [at for at, atom in enumerate(atoms) if not isinstance(atom.formula, bool)]
        """The atoms that the lifter knows."""
        self._rigid = sum(
            1 << at for at, atom in enumerate(atoms) if isinstance(atom.formula, bool)
        )
        bounds = () if instance.is_fixed else {*instance.bounds.values()}
        self._bounds = sum(1 << at for at, atom in enumerate(atoms) if atom.template in bounds)

        check_cancelled, at_frame = context.deadline.check_cancelled, context.unrolling.at_frame
        self.lifter = Lifter(context, [atoms[at].formula for at in self._lifted])
        one, zero = z3.BitVecVal(1, 1), z3.BitVecVal(0, 1)
        # One bit-vector of all atoms lets a single evaluation read them from a model.  The two
        # zeros are there because `Concat` needs at least two operands.
        bits = [z3.If(as_term(at_frame(atom.formula, 0)), one, zero) for atom in reversed(atoms)]
        self._truth = z3.Concat(zero, zero, *bits)

        # Every value of this size becomes a variable, which ranges over all values in the samples.
        variables = [
            (kind, at) for kind, values in table.domains.items() for at in range(len(values))
        ]
        open_atoms = [atom.to_open(variables) for atom in atoms]
        self.separator = Separator(open_atoms, variables, [*tables.values()], check_cancelled)

    def separate(self, cti: CounterexampleToInduction, *, any_length: bool) -> list[Cube]:
        """Return cubes that contain the pre-state and no sample, cheapest first."""
        truth = int_value_in(cti.model, self._truth)

        def shortest(allowed: int, max_length: int) -> list[Cube]:
            return self._cheapest(self.separator.separate(truth, allowed, max_length), truth)

        if found := shortest(self._bounds, max_length=1):
            return found
        truths = [bool(truth >> at & 1) for at in self._lifted]
        lifted = unwrap_or_cancel(self.lifter.lift(cti, truths))
        relevant = self._rigid | sum(1 << self._lifted[index] for index in lifted)
        every_atom = (1 << len(self._costs)) - 1
        found = shortest(relevant, _MAX_LITERALS)
        length = len(found[0].literals) if found else _MAX_LITERALS + 1
        # A short lemma is likelier to hold at other sizes.  At one size, relevance counts for more.
        is_good = bool(found) if self._is_finite else length <= SHORT_CLAUSE
        if not is_good and relevant != every_atom:
            found = shortest(every_atom, length - 1) or found
        if any_length and not found:
            greedy = partial(self.separator.separate_greedily, truth)
            found = self._cheapest(greedy(relevant) or greedy(every_atom), truth)
        return [*map(self._generalise, found)]

    def _generalise(self, cube: Cube) -> Cube:
        """Split variables while the samples allow: elements often coincide by chance."""
        while split := next(filter(self._is_unseen, cube.splits()), None):
            cube = split
        return cube

    def _cheapest(self, masks: Sequence[int], truth: int) -> list[Cube]:
        """Return the cheapest of the separator's cubes that can be written as a lemma."""

        def cost(indexes: Sequence[int]) -> float:
            # The share of the samples in which a literal is false: a rare one blocks few states.
            rarity = (abs((truth >> at & 1) - self._frequencies[at]) for at in indexes)
            # Negation reverses the order of strength: `!=` is weak.
            strength = (self._strengths[at] * (1 if truth >> at & 1 else -1) for at in indexes)
            size = sum(self._costs[at] for at in indexes)
            return size + _RARITY_COST * sum(rarity) + sum(strength)

        ranked = sorted(map(set_bits, masks), key=cost)
        cubes = (self._to_cube(self._weaken(indexes, truth), truth) for indexes in ranked)
        return [*islice(filter(None, cubes), _MAX_ALTERNATIVES if self._is_finite else 1)]

    def _weaken(self, indexes: Sequence[int], truth: int) -> Sequence[int]:
        """Replace tests of one element by weaker tests of the same fields, if the samples allow.

        For example, `pc[p] == DONE` may become `pc[p] != IDLE`.  Each replacement holds in more
        samples than the literal before it, so the recursion ends.
        """
        atoms = self.separator.atoms

        def samples_of(at: int) -> BitSlice:
            return self._slices[at] if truth >> at & 1 else self._all_samples ^ self._slices[at]

        def is_weaker(new: int, old: int) -> bool:
            more, fewer = samples_of(new), samples_of(old)
            return more != fewer and more | fewer == more

        for old, new in product(indexes, self._unary_fields):
            if (
                atoms[old].variables == atoms[new].variables
                and self._unary_fields[new] <= self._unary_fields.get(old, set())
                and is_weaker(new, old)
            ):
                weaker = [new if at == old else at for at in indexes]
                if (cube := self._to_cube(weaker, truth)) and self._is_unseen(cube):
                    return self._weaken(weaker, truth)
        return indexes

    def _is_unseen(self, cube: Cube) -> bool:
        return not any(cube.occurs_in(table) for table in self.separator.tables)

    def _to_cube(self, indexes: Sequence[int], truth: int) -> Cube | None:
        """Build the cube of these atoms, with its variables numbered in order of first use.

        A lemma must draw each integer from a collection (see `close_integers`).  If these atoms do
        not, try each true atom about their integers as one more literal.  `None` if none helps.
        In a finite model, an integer can range over its type instead.
        """
        atoms, variables = self.separator.atoms, self.separator.variables
        kinds = [kind for kind, _ in variables]
        integers = {var for at in indexes for var in atoms[at].variables if kinds[var] == "int"}
        additions = ((at,) for at in set_bits(truth) if integers.intersection(atoms[at].variables))
        for added in ((), *additions):
            chosen = sorted({*indexes, *added})
            order = [*dict.fromkeys(var for at in chosen for var in atoms[at].variables)]
            literals: list[OpenLiteral] = []
            for at in chosen:
                renumbered = tuple(map(order.index, atoms[at].variables))
                literals.append((OpenAtom(atoms[at].template, renumbered), bool(truth >> at & 1)))
            cube = Cube(tuple(kinds[var] for var in order), tuple(literals))
            if not integers or self._is_finite or close_integers(cube, self._templates):
                return cube
        return None
