"""Evaluate first-order formulas in a finite structure, by partial evaluation.

The elements of a sort are the integers below its size.  What a structure does not interpret, such
as a choice or an unbounded integer variable, remains as a z3 term for the solver.
"""

from __future__ import annotations

import operator
from collections.abc import Callable, Iterable, Mapping
from functools import partial, reduce
from itertools import combinations, product, starmap
from typing import Any, Final, TypeAlias

from modelcheck.symbolic.first_order.environment import CardinalityDefinition
from modelcheck.symbolic.smt.terms import (
    Formula,
    Term,
    as_term,
    conj_all,
    disj_all,
    implies,
    neg,
    z3,
)

Partial: TypeAlias = Any
"""A `bool`, an `int`, or a z3 term over integers and Booleans."""
Table: TypeAlias = dict[tuple[int, ...], int]
"""An interpretation of a symbol; it is false or 0 for all other arguments."""
_Code: TypeAlias = Callable[[tuple[Partial, ...]], Partial]
"""Evaluates a term, given the values of the bound variables, the innermost last."""

_MAX_WORK: Final = 60_000
"""The work after which the evaluation of one formula is abandoned."""
_TERM_WORK: Final = 40
"""The cost of reading or building a z3 term, relative to evaluating it."""


class UndecidedError(Exception):
    """A formula is too expensive to evaluate, or has an unknown operator."""


def _is_known(value: Partial) -> bool:
    return isinstance(value, int)


def _divide(left: Partial, right: Partial) -> Partial:
    """Return SMT-LIB's Euclidean quotient, which is arbitrary for a divisor of 0."""
    if not (_is_known(left) and _is_known(right)):
        return left / right
    return (left - left % abs(right)) // right if right else 0


def _modulo(left: Partial, right: Partial) -> Partial:
    return left - right * _divide(left, right)


def _are_distinct(*values: Partial) -> Formula:
    return conj_all(starmap(operator.ne, combinations(values, 2)))


def _folded(binary: Callable[[Partial, Partial], Partial]) -> Callable[..., Partial]:
    def apply(*values: Partial) -> Partial:
        return reduce(binary, values)

    return apply


_OPERATORS: Final[Mapping[int, Callable[..., Partial]]] = {
    z3.Z3_OP_TRUE: lambda: True,
    z3.Z3_OP_FALSE: lambda: False,
    z3.Z3_OP_NOT: neg,
    z3.Z3_OP_IMPLIES: implies,
    z3.Z3_OP_EQ: operator.eq,
    z3.Z3_OP_DISTINCT: _are_distinct,
    z3.Z3_OP_LE: operator.le,
    z3.Z3_OP_LT: operator.lt,
    z3.Z3_OP_GE: operator.ge,
    z3.Z3_OP_GT: operator.gt,
    z3.Z3_OP_ADD: _folded(operator.add),
    z3.Z3_OP_SUB: _folded(operator.sub),
    z3.Z3_OP_MUL: _folded(operator.mul),
    z3.Z3_OP_UMINUS: operator.neg,
    z3.Z3_OP_IDIV: _divide,
    z3.Z3_OP_MOD: _modulo,
}


class FiniteStructure:
    """Sorts of these sizes, with `tables` for the symbols that `is_interpreted` accepts."""

    def __init__(
        self,
        sizes: Mapping[str, int],
        is_interpreted: Callable[[str], bool],
        cardinalities: Mapping[str, CardinalityDefinition],
    ) -> None:
        self._sizes, self._is_interpreted = sizes, is_interpreted
        self._cardinalities = cardinalities
        self._codes: dict[int, tuple[Term, _Code, int]] = {}
        self._tables: Mapping[str, Table] = {}
        self._memo: dict[object, Partial] = {}
        self.work = self._max_work = 0

    def evaluate(self, formula: Formula, tables: Mapping[str, Table]) -> Formula:
        """Return what is left of a closed formula.  Raises: `UndecidedError`."""
        if isinstance(formula, bool):
            return formula
        code, _ = self._compile(formula)
        self._tables, self._max_work = tables, self.work + _MAX_WORK
        self._memo.clear()
        return code(())

    def _compile(self, term: Term) -> tuple[_Code, int]:
        """Return a term's code, and how many of the innermost variables it may read."""
        key = term.get_id()
        if key not in self._codes:
            self.work += _TERM_WORK
            code, depth = self._translate(term)
            self._codes[key] = term, code if depth else self._memoised(code), depth
        return self._codes[key][1:]

    def _memoised(self, code: _Code) -> _Code:
        def run(_: tuple[Partial, ...]) -> Partial:
            if code not in self._memo:
                self._memo[code] = code(())
            return self._memo[code]

        return run

    def _charge(self, value: Partial) -> Partial:
        self.work += 1 if isinstance(value, int) else _TERM_WORK
        if self.work > self._max_work:
            raise UndecidedError
        return value

    def _translate(self, term: Term) -> tuple[_Code, int]:
        if z3.is_var(term):
            index = z3.get_var_index(term)
            return operator.itemgetter(-1 - index), index + 1
        if z3.is_quantifier(term):
            body, depth = self._compile(term.body())
            return self._quantifier(term, body), max(0, depth - term.num_vars())
        if z3.is_int_value(term):
            number = term.as_long()
            return lambda _: number, 0
        compiled = [*map(self._compile, term.children())]
        codes = [code for code, _ in compiled]
        return self._application(term.decl(), codes), max((n for _, n in compiled), default=0)

    def _application(self, declaration: Term, codes: list[_Code]) -> _Code:
        kind, charge = declaration.kind(), self._charge
        if kind in {z3.Z3_OP_AND, z3.Z3_OP_OR}:
            combine = conj_all if kind == z3.Z3_OP_AND else disj_all
            return lambda env: charge(combine(code(env) for code in codes))
        if kind == z3.Z3_OP_ITE:
            test, then, otherwise = codes
            return lambda env: (
                (then if truth else otherwise)(env)
                if _is_known(truth := test(env))
                else charge(z3.If(truth, then(env), otherwise(env)))
            )
        is_symbol = kind == z3.Z3_OP_UNINTERPRETED
        if (apply := self._symbol(declaration) if is_symbol else _OPERATORS.get(kind)) is None:
            raise UndecidedError
        return lambda env: charge(apply(*[code(env) for code in codes]))

    def _size(self, sort: Term) -> int | None:
        """Return the size of a user's sort, which may have the name of one of z3's."""
        return self._sizes.get(sort.name()) if sort.kind() == z3.Z3_UNINTERPRETED_SORT else None

    def _quantifier(self, term: Term, body: _Code) -> _Code:
        sizes = [self._size(term.var_sort(n)) for n in range(term.num_vars())]
        is_universal = term.is_forall()

        def run(env: tuple[Partial, ...]) -> Partial:
            ranges: list[Iterable[Partial]] = [
                [z3.Int(f"bound {len(env) + n}")] if size is None else range(size)
                for n, size in enumerate(sizes)
            ]
            cases = (body(env + values) for values in product(*ranges))
            rest = conj_all(cases) if is_universal else disj_all(cases)
            integers = [each[0] for each in ranges if isinstance(each, list)]
            if _is_known(rest) or not integers:
                return rest
            return (z3.ForAll if is_universal else z3.Exists)(integers, rest)

        return run

    def _symbol(self, declaration: Term) -> Callable[..., Partial]:
        name, is_predicate = declaration.name(), declaration.range() == z3.BoolSort()
        if name.startswith("the order of "):
            return operator.lt
        if name in self._cardinalities:
            return self._cardinality(self._cardinalities[name])
        if self._is_interpreted(name):
            return partial(self._look_up, name, is_predicate=is_predicate)
        result = z3.BoolSort() if is_predicate else z3.IntSort()
        unknown = z3.Function(name, *[z3.IntSort()] * declaration.arity(), result)
        size = self._size(declaration.range())

        def element(*arguments: Partial) -> Partial:
            return unknown(*arguments) % size

        return unknown if size is None else element

    def _look_up(self, name: str, *arguments: Partial, is_predicate: bool) -> Partial:
        table, value = self._tables.get(name, {}), False if is_predicate else 0
        if all(map(_is_known, arguments)):
            return table.get(arguments, value)
        for row, entry in sorted(table.items()):
            if (matches := conj_all(map(operator.eq, arguments, row))) is not False:
                value = self._charge(z3.If(matches, entry, value))
        return value

    def _cardinality(self, definition: CardinalityDefinition) -> Callable[..., Partial]:
        variables = [*definition.formals, definition.element]
        is_member, _ = self._compile(z3.ForAll(variables, as_term(definition.membership)).body())
        size = self._sizes[definition.element.sort().name()]

        def count(*arguments: Partial) -> Partial:
            key = (is_member, *(each if _is_known(each) else str(each) for each in arguments))
            if key not in self._memo:
                members = (is_member((*arguments, element)) for element in range(size))
                self._memo[key] = sum(m if _is_known(m) else z3.If(m, 1, 0) for m in members)
            return self._memo[key]

        return count
