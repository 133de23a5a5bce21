"""Mine predicates with `any` or a count, so that a universal clause can state an existential lemma.

    any(x.key == k for x in moving)                 a projection of a stored relation
    any(p not in faulty for p in asked)             a subformula of a claim or guard
    any(k in asked[p] and db[k] == v for k in Key)  a join of two relations
    len(faulty) <= F                                a bound, which gives a quorum an honest member

Bounds and the parts of claims are tried first.  Projections, and last of all joins, are added only
when the search fails without them.

Source: the bottom-up refinement of J. Yao et al., "DuoAI", OSDI 2022.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import combinations, pairwise, permutations, product
from typing import Final

from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Bind, NormalModule
from modelcheck.ir.stmt import Parameter
from modelcheck.ir.traversal import free_variables, rename, rewrite, walk
from modelcheck.proofs.strengthening import vocabulary
from modelcheck.proofs.strengthening.predicate_templates import Template, bound_names
from modelcheck.proofs.strengthening.separation import OpenAtom, SampleTable
from modelcheck.proofs.strengthening.vocabulary import conjunction, conjuncts, variable_kind
from modelcheck.source.frozen import frozen

_MAX_PROJECTION_PARAMETERS: Final = 3
_MAX_JOIN_PARAMETERS: Final = 2
_MAX_JOIN_VARIABLES: Final = 5
_MAX_JOINS: Final = 150


def subformulas(conditions: Iterable[Expr], kinds: tuple[type[Expr], ...]) -> Iterator[Template]:
    """Yield the nodes of these kinds that test the state, and whose free variables are elements."""
    nodes = [x for x in walk(*conditions) if isinstance(x, kinds)]
    # The operands of an inlined helper, such as `is_honest(p)`, are merged with their neighbours.
    junctions = [x for x in nodes if isinstance(x, ex.And | ex.Or)]
    nodes += (replace(x, operands=pair) for x in junctions for pair in pairwise(x.operands))
    for node in dict.fromkeys(nodes):
        test = rewrite(node, _before_insertion)
        free = {x.name: Parameter(x.name, x.type) for x in free_variables(test)}
        # The test that justifies a cast of anything but a bound variable may be outside the node.
        casts = ({y.name for y in free_variables(x)} for x in walk(test) if type(x) is ex.Narrow)
        if (
            fields_read(test)
            and all(isinstance(x.type, ty.SortType) for x in free.values())
            and not any(map(bound_names(test).isdisjoint, casts))
        ):
            yield Template(test, (*free.values(),))


def before_insertions(predicates: Mapping[str, Template]) -> dict[str, Template]:
    """Return `predicates` with `len(votes) > F` in place of `len(votes | {p}) > F`."""
    result: dict[str, Template] = {}
    for key, template in predicates.items():
        test = rewrite(template.condition, _before_insertion)
        if test is template.condition or any(
            type(x.type) is ty.IntType for x in template.parameters
        ):
            result[key] = template
        else:
            result |= vocabulary.by_text([replace(template, condition=test)])
    return result


def _before_insertion(expr: Expr) -> Expr:
    match expr:
        case ex.SetBinary(ex.SetOp.UNION, left, ex.SetLiteral()) if fields_read(left):
            return left
        case ex.Lookup(ex.Store(_, key, value), wanted) if key == wanted:
            return value
        case _:
            return expr


def fields_read(expr: Expr) -> list[str]:
    """Return the name of the field in each read of the state."""
    return [x.name for x in walk(expr) if isinstance(x, ex.FieldRead)]


def is_relation(template: Template) -> bool:
    """Return whether a predicate tests one part of the state, without quantifiers or sizes."""
    test = conjuncts(template.condition)[-1]
    has_size = any(isinstance(x, ex.Size) for x in walk(test))
    return len(fields_read(test)) == 1 and not template.generator_count and not has_size


# Bounds


def bounds(normal: NormalModule, predicates: Iterable[Template]) -> Iterator[Template]:
    """Yield candidate invariants that limit the sizes of sets as `@init` and the guards do."""
    fields = {x.name: ex.FieldRead(x.name, old=False, type=x.type) for x in normal.module.fields}
    clauses, updates = normal.init.clauses, normal.init.updates
    stored: dict[Expr, Expr] = {value: fields[name] for name, value in updates}
    for clause in reversed(clauses):
        if isinstance(clause, Bind) and (x := stored.get(ex.Local(clause.name, clause.value.type))):
            stored[clause.value] = x
    sources = ((x.operand if isinstance(x, ex.Convert) else x, to) for x, to in stored.items())
    values = {x.name: field for x, field in sources if isinstance(x, ex.Local)}
    initial = [x.value if isinstance(x, Bind) else x.test for x in clauses] + [*stored]
    initial = [rename(vocabulary.inline(x), {}, values) for x in initial]
    limits = [x.maximum for x in walk(*initial) if isinstance(x, ex.Subsets) and x.maximum]
    for test in walk(*initial, *(x for x, _ in vocabulary.conditions_of(normal))):
        match test:
            case ex.Compare(_, left, right) if any(map(vocabulary.counted_sort, walk(test))):
                if isinstance(left.type, ty.IntType):
                    tests = [
                        ex.Compare(ex.Relation.LE, x, y) for x, y in permutations((left, right))
                    ]
                    yield from subformulas([test, *tests], (ex.Compare,))
                    limits += (x for x in (left, right) if isinstance(x, ex.Constant))
            case _:
                pass
    unary = [x for x in predicates if len(x.parameters) == 1 and not x.generator_count]
    unions = [
        replace(left, condition=ex.Or((left.condition, right.condition)))
        for left, right in combinations(filter(is_relation, unary), 2)
        if left.parameters == right.parameters
    ]
    complements = [replace(x, condition=ex.Not(x.condition)) for x in unary]
    for limit, members in product(dict.fromkeys(limits), (*unary, *complements, *unions)):
        if isinstance(members.parameters[0].type, ty.SortType) and not any(free_variables(limit)):
            size = vocabulary.count_of(members.condition, *members.parameters)
            yield Template(ex.Compare(ex.Relation.LE, size, limit), ())


# Projections


def projections(predicates: Iterable[Template]) -> Iterator[Template]:
    """Yield each relation with some parameters, and some fields of its records, left open."""
    for relation in dict.fromkeys(x for y in filter(is_relation, predicates) for x in _widened(y)):
        for free in _free_parameters(relation, _MAX_PROJECTION_PARAMETERS):
            yield from _exists(relation, free)


def _widened(relation: Template) -> Iterator[Template]:
    """Yield `relation`, also with a variable for each field of its record that has alternatives."""

    def patterns(pattern: Expr, type_: ty.Type, name: str) -> Iterator[Expr]:
        if isinstance(pattern, ex.MakeRecord):
            pairs = zip(pattern.values, pattern.type.fields, strict=True)
            options = (patterns(value, inner, f"{name}.{key}") for value, (key, inner) in pairs)
            yield from (replace(pattern, values=values) for values in product(*options))
        else:
            yield pattern
        if isinstance(type_, ty.EnumType | ty.BoolType | ty.UnionType):
            yield ex.Local(name, type_)

    *guards, test = conjuncts(relation.condition)
    if not isinstance(test, ex.Membership) or not isinstance(test.element, ex.MakeRecord):
        yield relation
        return
    for pattern in patterns(test.element, test.element.type, "any"):
        condition = conjunction([*guards, replace(test, element=pattern)])
        variables = {Parameter(x.name, x.type): None for x in free_variables(condition)}
        yield Template(condition, (*variables,))


def _free_parameters(body: Template, max_count: int) -> Iterator[tuple[str, ...]]:
    elements = [x.name for x in body.parameters if isinstance(x.type, ty.SortType)]
    for count in range(min(max_count + 1, len(body.parameters))):
        yield from combinations(elements, count)


def _exists(body: Template, free: Sequence[str]) -> Iterator[Template]:
    """Yield that some values of the other parameters satisfy `body`, if Python can say that."""
    hidden = [x for x in body.parameters if x.name not in free]
    drawn = {x.name for x in hidden if not isinstance(x.type, ty.SortType)}
    tests = conjuncts(body.condition)
    for test in tests:
        if isinstance(test, ex.Membership) and isinstance(test.element, ex.MakeRecord):
            keys = {x.name for x in free_variables(test.container)}
            drawn |= {x.name for x in free_variables(test.element)} - keys - {*free}
            # `bind_integers` searches the collection of the first membership test.
            tests = (
                *(x for x in tests[: tests.index(test)] if type(x) is not ex.Membership),
                test,
                *tests,
            )
            break
    if (condition := vocabulary.bind_integers([*dict.fromkeys(tests)], drawn)) is not None:
        if generators := [y for x in hidden if x.name not in drawn for y in vocabulary.over(x)]:
            condition = ex.Quantified(ex.Quantifier.ANY, condition, (*generators,))
        yield Template(condition, tuple(x for x in body.parameters if x.name in free))


# Joins


@frozen
class Join:
    """A quantified conjunction of two literals, described independently of the size."""

    literals: tuple[tuple[OpenAtom, bool], ...]
    free: tuple[str, ...] = ()
    is_counted: bool = False
    """Whether a quorum of the one other variable must satisfy it, rather than any values."""

    def body(self, templates: Sequence[Template]) -> Template:
        """Return the conjunction, with all its variables as parameters."""
        tests, variables = list[Expr](), dict[str, Parameter]()
        for atom, polarity in self.literals:
            template = templates[atom.template]
            pairs = [*zip(template.parameters, atom.variables, strict=True)]
            variables |= {f"x{at}_": replace(x, name=f"x{at}_") for x, at in pairs}
            test = rename(template.condition, {x.name: f"x{at}_" for x, at in pairs})
            tests.append(test if polarity else ex.Not(test))
        return Template(conjunction(tests), (*variables.values(),))

    def instantiate(
        self, templates: Sequence[Template], quorums: vocabulary.Quorums
    ) -> Iterator[Template]:
        """Yield its predicates at the size of `templates`."""
        body = self.body(templates)
        if self.is_counted:
            return vocabulary.counts(quorums, [body], self.free)
        return _exists(body, self.free)


def choose_joins(tables: Sequence[SampleTable], quorums: vocabulary.Quorums) -> list[Join]:
    """Return the smallest joins of the tables' predicates."""
    ranked: list[tuple[int, Join]] = []
    for join in _independent_pairs(tables):
        body = join.body(tables[0].templates)
        (left, _), (right, _) = join.literals
        shared = {f"x{at}_" for at in left.variables if at in right.variables}
        for free in _free_parameters(body, _MAX_JOIN_PARAMETERS):
            if shared - {*free}:  # or else the quantifier distributes over the literals
                witness, *others = (x for x in body.parameters if x.name not in free)
                ranked.append(
                    (len(body.parameters) + len(free) - len(shared), replace(join, free=free))
                )
                if not others and any(witness.type == sort for _, sort in quorums):
                    ranked.append((0, replace(join, free=free, is_counted=True)))
    return [join for _, join in sorted(ranked, key=lambda x: x[0])[:_MAX_JOINS]]


def _independent_pairs(tables: Sequence[SampleTable]) -> Iterator[Join]:
    """Yield pairs of literals of which, in the samples, neither implies or excludes the other.

    Any other conjunction is equivalent to something simpler, given a universal lemma.
    """
    signatures = {
        at: [variable_kind(x.type) for x in template.parameters]
        for at, template in enumerate(tables[0].templates)
        if is_relation(template)
    }
    for (first, own), (second, wanted) in permutations(signatures.items(), 2):
        left = OpenAtom(first, (*range(len(own)),))
        # The second literal may have one new variable.
        for variables in permutations(range(len(own) + 1), len(wanted)):
            right = OpenAtom(second, variables)
            kinds = dict(zip(variables, wanted, strict=True)) | dict(enumerate(own))
            if [kinds[x] for x in variables] != wanted or len(kinds) > _MAX_JOIN_VARIABLES:
                continue
            is_canonical = (len(wanted), second) < (len(own), first)
            for sign in (True, False) if is_canonical else (False,):
                cases = ((True, sign), (True, not sign), (False, sign))
                cubes = ([(left, x), (right, y)] for x, y in cases)
                if all(any(x.find_example(cube, kinds) for x in tables) for cube in cubes):
                    yield Join(((left, True), (right, sign)))
