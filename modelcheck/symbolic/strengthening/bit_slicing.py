"""Bit-sliced evaluation of z3 formulas on many states at once.

A Boolean is such a column, a bit-vector a list of them, its lowest bit first; what z3 would do to
one state, `&`, `|` and `^` of long integers do to all.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from functools import cached_property, reduce
from typing import TypeAlias

from modelcheck.semantics.packed_states import BitField, BitSlice, PackedStates
from modelcheck.symbolic.smt.terms import Formula, Term, z3
from modelcheck.symbolic.values.algebra import EncodingError

_Bits: TypeAlias = list[BitSlice]


@dataclass(frozen=True, eq=False)
class BitSlicedEvaluator:
    """The columns of formulas over one population of states."""

    states: PackedStates
    _cells: Mapping[int, BitField]
    """Where the constants of a state stand in it, by their numbers."""
    _known: dict[int, tuple[Term, _Bits]] = field(default_factory=dict[int, "tuple[Term, _Bits]"])
    """By the number of a term, which is its own as long as the term is kept."""

    @cached_property
    def all_ones(self) -> BitSlice:
        """The column of what is always true."""
        return self.states.all_ones

    def evaluate(self, formula: Formula) -> BitSlice:
        """Give the column of a formula over the state before a step.

        Raises: `EncodingError` for what is neither logic nor simple arithmetic.
        """
        if isinstance(formula, bool):
            return self.all_ones if formula else 0
        return self._bits(formula)[0]

    def holds_everywhere(self, formula: Formula) -> bool:
        """Tell whether a formula is true in every state; not where it has no column."""
        try:
            return self.evaluate(formula) == self.all_ones
        except EncodingError:
            return False

    def _bits(self, term: Term) -> _Bits:
        waiting = [term]
        while waiting:  # not by recursion: terms are deep
            each = waiting[-1]
            if each.get_id() in self._known:
                waiting.pop()
                continue
            parts = each.children()
            open_ = [part for part in parts if part.get_id() not in self._known]
            if open_:
                waiting += open_
                continue
            waiting.pop()
            made = self._made(each, [self._known[part.get_id()][1] for part in parts])
            self._known[each.get_id()] = each, made
        return self._known[term.get_id()][1]

    def _made(self, term: Term, parts: list[_Bits]) -> _Bits:  # a case per operation
        full = self.all_ones
        match term.decl().kind():
            case z3.Z3_OP_UNINTERPRETED if term.get_id() in self._cells:
                size = 1 if z3.is_bool(term) else term.size()
                return self._held(self._cells[term.get_id()], size)
            case z3.Z3_OP_TRUE:
                return [full]
            case z3.Z3_OP_FALSE:
                return [0]
            case z3.Z3_OP_AND:
                return [reduce(int.__and__, (each[0] for each in parts), full)]
            case z3.Z3_OP_OR:
                return [reduce(int.__or__, (each[0] for each in parts), 0)]
            case z3.Z3_OP_NOT | z3.Z3_OP_BNOT:
                return [each ^ full for each in parts[0]]
            case z3.Z3_OP_IMPLIES:
                return [parts[0][0] ^ full | parts[1][0]]
            case z3.Z3_OP_EQ | z3.Z3_OP_IFF:
                return [self._equal(*parts)]
            case z3.Z3_OP_DISTINCT if len(parts) == 2:  # noqa: PLR2004  # `!=`
                return [self._equal(*parts) ^ full]
            case z3.Z3_OP_XOR:
                return [parts[0][0] ^ parts[1][0]]
            case z3.Z3_OP_ITE:
                (test,), then, otherwise = parts
                pairs = zip(then, otherwise, strict=True)
                return [test & one | (test ^ full) & other for one, other in pairs]
            case z3.Z3_OP_BNUM:
                value = term.as_long()
                return [full if value >> at & 1 else 0 for at in range(term.size())]
            case z3.Z3_OP_ZERO_EXT:
                return parts[0] + [0] * (term.size() - len(parts[0]))
            case z3.Z3_OP_SIGN_EXT:
                return parts[0] + parts[0][-1:] * (term.size() - len(parts[0]))
            case z3.Z3_OP_EXTRACT:
                high, low = term.params()
                return parts[0][low : high + 1]
            case z3.Z3_OP_BADD:
                return reduce(lambda one, other: self._sum(one, other, 0), parts)
            case z3.Z3_OP_BSUB:
                opposite = [each ^ full for each in parts[1]]
                return self._sum(parts[0], opposite, full)
            case z3.Z3_OP_SLT:
                return [self._less(*parts)]
            case z3.Z3_OP_SGT:
                return [self._less(*parts[::-1])]
            case z3.Z3_OP_SLEQ:
                return [self._less(*parts[::-1]) ^ full]
            case z3.Z3_OP_SGEQ:
                return [self._less(*parts) ^ full]
            case _:
                message = f"{term.decl().name()} in a condition"
                raise EncodingError(message)

    def _held(self, cell: BitField, size: int) -> _Bits:
        """Give what stands in a cell of each state, as a number of so many bits."""
        there = self.all_ones
        for option, numbers in cell.options:
            there &= self._is_one_of(option, numbers)
        if cell.numbers is not None:
            among = [self._is_one_of(cell, (at,)) & there for at, _ in enumerate(cell.numbers)]
            return [
                reduce(
                    int.__or__,
                    (one for one, n in zip(among, cell.numbers, strict=True) if n >> bit & 1),
                    0,
                )
                for bit in range(size)
            ]
        held = [
            there and self.states.column(cell.offset + bit) & there for bit in range(cell.width)
        ]
        held = (held + [0] * size)[:size]
        if cell.low == 0:
            return held
        low = [self.all_ones if cell.low >> bit & 1 else 0 for bit in range(size)]
        return self._sum(held, low, 0)

    def _is_one_of(self, cell: BitField, numbers: Iterable[int]) -> BitSlice:
        found = 0
        for number in numbers:
            same = self.all_ones
            for bit in range(cell.width):
                column = self.states.column(cell.offset + bit)
                same &= column if number >> bit & 1 else column ^ self.all_ones
            found |= same
        return found

    def _equal(self, left: _Bits, right: _Bits) -> BitSlice:
        different = (one ^ other for one, other in zip(left, right, strict=True))
        return reduce(int.__or__, different, 0) ^ self.all_ones

    def _sum(self, left: _Bits, right: _Bits, carry: BitSlice) -> _Bits:
        found: _Bits = []
        for one, other in zip(left, right, strict=True):
            either = one ^ other
            found.append(either ^ carry)
            carry = one & other | either & carry
        return found

    def _less(self, left: _Bits, right: _Bits) -> BitSlice:
        """Compare signed numbers: from the lowest bit on, the last that differs decides."""
        less = 0
        for one, other in zip(left[:-1], right[:-1], strict=True):
            less = other & ~one | less & ~(one ^ other)
        one, other = left[-1], right[-1]
        return (one & ~other | less & ~(one ^ other)) & self.all_ones


def make_evaluator(constants: Iterable[Term], states: PackedStates) -> BitSlicedEvaluator:
    """Give the columns of formulas over these constants, those of a state in their order."""
    pairs = zip(constants, states.cells, strict=True)
    return BitSlicedEvaluator(states, {term.get_id(): cell for term, cell in pairs})
