"""Encode integers as z3 Ints, or as bit-vectors sized by interval analysis.

Every term carries an interval, and each operation uses enough bits for its result, so none
overflows.
"""

from __future__ import annotations

import operator
from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from typing import Final, TypeAlias

from modelcheck.proofs.smt import terms as smt
from modelcheck.proofs.smt.terms import Formula, Term, z3
from modelcheck.source.frozen import frozen

MAX_WIDTH: Final = 512
"""The widest bit-vector allowed."""

_Interval: TypeAlias = tuple[int | None, int | None]
"""Inclusive bounds; `None` is unbounded."""


class TooWideError(Exception):
    """An integer is unbounded or needs more than `MAX_WIDTH` bits."""


@frozen(slots=True, eq=False)
class SymbolicInt:
    """An integer, as an `int` if concrete or else a z3 term, with optional bounds."""

    term: Term
    low: int | None
    high: int | None

    @property
    def concrete_value(self) -> int | None:
        """The value if it is concrete, else `None`."""
        return self.term if isinstance(self.term, int) else None


def concrete(value: int) -> SymbolicInt:
    """Wrap a Python `int`."""
    return SymbolicInt(value, value, value)


class IntEncoding(ABC):
    """An encoding of integers as z3 terms.  Constants are folded, and intervals are propagated."""

    @abstractmethod
    def declare_variable(
        self, name: str, low: int | None, high: int | None
    ) -> tuple[Term, SymbolicInt]:
        """Declare a z3 variable; return it and its value.

        The caller must assert `within_bounds`, since the variable can take other values.
        """

    @abstractmethod
    def within_bounds(self, constant: Term, low: int | None, high: int | None) -> Formula:
        """Encode that a variable declared with these bounds respects them."""

    @abstractmethod
    def to_variable_sort(self, number: SymbolicInt, low: int | None, high: int | None) -> Term:
        """Convert `number`, which is within the bounds, to the sort of such a variable."""

    @abstractmethod
    def decode(self, value: Term, low: int | None) -> int:
        """Decode the model value of a variable with lower bound `low`."""

    def plus(self, left: SymbolicInt, right: SymbolicInt) -> SymbolicInt:
        """Encode `left + right`."""
        return self._apply(left, right, operator.add, _sum_bounds(left, right))

    def minus(self, left: SymbolicInt, right: SymbolicInt) -> SymbolicInt:
        """Encode `left - right`."""
        return self._apply(left, right, operator.sub, _sum_bounds(left, _negate_bounds(right)))

    def times(self, left: SymbolicInt, right: SymbolicInt) -> SymbolicInt:
        """Encode `left * right`."""
        bounds = _bounds_from_corners(left, right, operator.mul)
        return self._apply(left, right, operator.mul, bounds)

    def floordiv(self, left: SymbolicInt, right: SymbolicInt) -> SymbolicInt:
        """Encode Python's `left // right`; unspecified if `right` is 0."""
        if left.concrete_value is not None and right.concrete_value is not None:
            return concrete(_floordiv_or_zero(left.concrete_value, right.concrete_value))
        return self._apply(left, right, self._division(left, right), _quotient_bounds(left, right))

    def mod(self, left: SymbolicInt, right: SymbolicInt) -> SymbolicInt:
        """Encode Python's `left % right`; unspecified if `right` is 0."""
        if left.concrete_value is not None and right.concrete_value is not None:
            return concrete(left.term % right.term if right.term else 0)
        product = self.times(right, self.floordiv(left, right))
        return SymbolicInt(self.minus(left, product).term, *_remainder_bounds(right))

    def less(self, left: SymbolicInt, right: SymbolicInt) -> Formula:
        """Encode `left < right`."""
        decided = _less_by_bounds(left, right)
        return operator.lt(*self._operands(left, right)) if decided is None else decided

    def equal(self, left: SymbolicInt, right: SymbolicInt) -> Formula:
        """Encode `left == right`."""
        if left.concrete_value is not None and right.concrete_value is not None:
            return left.concrete_value == right.concrete_value
        if _less_by_bounds(left, right) or _less_by_bounds(right, left):
            return False
        return self._equal_terms(*self._operands(left, right))

    def ite(self, test: Formula, then: SymbolicInt, otherwise: SymbolicInt) -> SymbolicInt:
        """Encode `then if test else otherwise`."""
        if isinstance(test, bool):
            return then if test else otherwise
        if then.concrete_value is not None and then.concrete_value == otherwise.concrete_value:
            return then
        term = self._ite_terms(test, *self._operands(then, otherwise))
        return SymbolicInt(term, *_interval_hull(then, otherwise))

    def _apply(
        self, left: SymbolicInt, right: SymbolicInt, op: Callable[..., Term], bounds: _Interval
    ) -> SymbolicInt:
        if left.concrete_value is not None and right.concrete_value is not None:
            return concrete(op(left.concrete_value, right.concrete_value))
        return SymbolicInt(op(*self._operands(left, right, bounds)), *bounds)

    @abstractmethod
    def _operands(
        self, left: SymbolicInt, right: SymbolicInt, result: _Interval = (0, 0)
    ) -> tuple[Term, Term]:
        """Return both operands in one sort, which can also hold every value in `result`."""

    @abstractmethod
    def _division(self, left: SymbolicInt, right: SymbolicInt) -> Callable[[Term, Term], Term]:
        """Return a floor division that is right for terms in the intervals of these operands."""

    @abstractmethod
    def _equal_terms(self, left: Term, right: Term) -> Term: ...

    @abstractmethod
    def _ite_terms(self, test: Term, then: Term, otherwise: Term) -> Term: ...


def less_or_equal(numbers: IntEncoding, left: SymbolicInt, right: SymbolicInt) -> Formula:
    """Encode `left <= right`."""
    return smt.neg(numbers.less(right, left))


def known_at_most(number: SymbolicInt, limit: SymbolicInt) -> SymbolicInt:
    """Lower the upper bound of `number` to that of `limit`.

    Requires: `number <= limit` in every state.
    """
    highs = [high for high in (number.high, limit.high) if high is not None]
    return SymbolicInt(number.term, number.low, min(highs, default=None))


def known_at_least(number: SymbolicInt, limit: SymbolicInt) -> SymbolicInt:
    """Raise the lower bound of `number` to that of `limit`.

    Requires: `number >= limit` in every state.
    """
    lows = [low for low in (number.low, limit.low) if low is not None]
    return SymbolicInt(number.term, max(lows, default=None), number.high)


def balanced_sum(numbers: IntEncoding, summands: Sequence[SymbolicInt]) -> SymbolicInt:
    """Encode a sum as a balanced adder tree, which keeps most bit-vectors narrow."""
    level = list(summands) or [concrete(0)]
    while len(level) > 1:
        pairs = zip(level[::2], level[1::2], strict=False)
        rest = level[-1:] if len(level) % 2 else []
        level = [numbers.plus(left, right) for left, right in pairs] + rest
    return level[0]


def count_true(numbers: IntEncoding, formulas: Sequence[Formula]) -> SymbolicInt:
    """Encode the number of true formulas."""
    return balanced_sum(numbers, [bool_to_int(numbers, formula) for formula in formulas])


def bool_to_int(numbers: IntEncoding, formula: Formula) -> SymbolicInt:
    """Encode `int(formula)`."""
    return numbers.ite(formula, concrete(1), concrete(0))


def _less_by_bounds(left: SymbolicInt, right: SymbolicInt) -> bool | None:
    """Decide `left < right` from the intervals alone, or return `None`."""
    if left.high is not None and right.low is not None and left.high < right.low:
        return True
    if left.low is not None and right.high is not None and left.low >= right.high:
        return False
    return None


def _floordiv_or_zero(left: int, right: int) -> int:
    return left // right if right else 0


class UnboundedIntEncoding(IntEncoding):
    """Integers as z3's mathematical integers."""

    def declare_variable(
        self, name: str, low: int | None, high: int | None
    ) -> tuple[Term, SymbolicInt]:
        constant = z3.Int(name)
        return constant, SymbolicInt(constant, low, high)

    def within_bounds(self, constant: Term, low: int | None, high: int | None) -> Formula:
        return smt.conj(
            True if low is None else constant >= low, True if high is None else constant <= high
        )

    def to_variable_sort(self, number: SymbolicInt, low: int | None, high: int | None) -> Term:
        return z3.IntVal(number.term) if isinstance(number.term, int) else number.term

    def decode(self, value: Term, low: int | None) -> int:  # only bit-vectors need `low`
        return int(value.as_long())

    def _operands(
        self, left: SymbolicInt, right: SymbolicInt, result: _Interval = (0, 0)
    ) -> tuple[Term, Term]:
        return left.term, right.term

    def _division(self, left: SymbolicInt, right: SymbolicInt) -> Callable[[Term, Term], Term]:
        def divide(a: Term, b: Term) -> Term:
            if isinstance(b, int):  # z3's division rounds down where the divisor is positive
                return a / b if b > 0 else (-a) / (-b)
            return z3.If(b > 0, a / b, (-a) / (-b))

        return divide

    def _equal_terms(self, left: Term, right: Term) -> Term:
        return left == right

    def _ite_terms(self, test: Term, then: Term, otherwise: Term) -> Term:
        return z3.If(test, then, otherwise)


class BitVectorEncoding(IntEncoding):
    """Integers as signed bit-vectors, each just wide enough for its interval.

    Requires: every integer is bounded.
    """

    def declare_variable(
        self, name: str, low: int | None, high: int | None
    ) -> tuple[Term, SymbolicInt]:
        lower, upper = _require_bounds(low, high)
        if lower == upper:
            return z3.BitVec(name, 1), concrete(lower)
        constant = z3.BitVec(name, _variable_width(lower, upper))
        # Terms are signed, but a variable that cannot be negative does not store its sign bit.
        extended = z3.ZeroExt(1, constant) if lower >= 0 else constant
        return constant, SymbolicInt(extended, low, high)

    def within_bounds(self, constant: Term, low: int | None, high: int | None) -> Formula:
        lower, upper = _require_bounds(low, high)
        if lower == upper:
            return constant == 0
        if lower < 0:
            return smt.conj(constant >= lower, constant <= upper)
        above = True if lower == 0 else z3.UGE(constant, lower)
        is_full = upper == (1 << constant.size()) - 1
        return above if is_full else smt.conj(above, z3.ULE(constant, upper))

    def to_variable_sort(self, number: SymbolicInt, low: int | None, high: int | None) -> Term:
        lower, upper = _require_bounds(low, high)
        width = _variable_width(lower, upper)
        return smt.bv_value(0, 1) if lower == upper else _to_bit_vector(number, width)

    def decode(self, value: Term, low: int | None) -> int:
        return int(value.as_long() if low is None or low >= 0 else value.as_signed_long())

    def mod(self, left: SymbolicInt, right: SymbolicInt) -> SymbolicInt:
        rest = super().mod(left, right)
        if rest.concrete_value is not None:
            return rest
        width = _signed_width(*_require_bounds(rest.low, rest.high))
        return SymbolicInt(_resize(rest.term, width), rest.low, rest.high)

    def _operands(
        self, left: SymbolicInt, right: SymbolicInt, result: _Interval = (0, 0)
    ) -> tuple[Term, Term]:
        ends = (*_require_bounds(*result), *_require_bounds(*_interval_hull(left, right)))
        width = _signed_width(min(ends), max(ends))
        return _to_bit_vector(left, width), _to_bit_vector(right, width)

    def _division(self, left: SymbolicInt, right: SymbolicInt) -> Callable[[Term, Term], Term]:
        def divide(a: Term, b: Term) -> Term:
            quotient = a / b  # rounds towards zero
            zero = smt.bv_value(0, smt.bv_width(a))
            uneven = z3.And(z3.SRem(a, b) != zero, (a < zero) != (b < zero))
            return z3.If(uneven, quotient - 1, quotient)

        is_unsigned = left.low is not None and left.low >= 0 and (right.low or 0) > 0
        return z3.UDiv if is_unsigned else divide

    def _equal_terms(self, left: Term, right: Term) -> Term:
        return smt.equal(left, right)

    def _ite_terms(self, test: Term, then: Term, otherwise: Term) -> Term:
        return smt.ite_term(test, then, otherwise, z3.BitVecRef)


def _to_bit_vector(number: SymbolicInt, width: int) -> Term:
    if isinstance(number.term, int):
        return smt.bv_value(number.term, width)
    return _resize(number.term, width)


def _resize(term: Term, width: int) -> Term:
    size = smt.bv_width(term)
    if size < width:
        return z3.SignExt(width - size, term)
    if size == width:
        return term
    if z3.is_app_of(term, z3.Z3_OP_ZERO_EXT) and smt.bv_width(term.arg(0)) == width:
        return term.arg(0)
    return z3.Extract(width - 1, 0, term)


def _require_bounds(low: int | None, high: int | None) -> tuple[int, int]:
    if low is None or high is None:
        message = "an integer without bounds"
        raise TooWideError(message)
    return low, high


def _signed_width(low: int, high: int) -> int:
    width = 1 + max(low, ~low, high, ~high).bit_length()  # `~n` is the magnitude of a negative `n`
    if width > MAX_WIDTH:
        message = f"an integer of {width} bits"
        raise TooWideError(message)
    return width


def _variable_width(low: int, high: int) -> int:
    return max(1, high.bit_length()) if low >= 0 else _signed_width(low, high)


def _negate_bounds(number: SymbolicInt) -> SymbolicInt:
    low = None if number.high is None else -number.high
    high = None if number.low is None else -number.low
    return SymbolicInt(number.term, low, high)


def _sum_bounds(left: SymbolicInt, right: SymbolicInt) -> _Interval:
    low = None if left.low is None or right.low is None else left.low + right.low
    high = None if left.high is None or right.high is None else left.high + right.high
    return low, high


def _interval_hull(left: SymbolicInt, right: SymbolicInt) -> _Interval:
    low = None if left.low is None or right.low is None else min(left.low, right.low)
    high = None if left.high is None or right.high is None else max(left.high, right.high)
    return low, high


def _bounds_from_corners(
    left: SymbolicInt, right: SymbolicInt, make: Callable[[int, int], int]
) -> _Interval:
    if left.low is None or left.high is None or right.low is None or right.high is None:
        return None, None
    corners = [make(a, b) for a in (left.low, left.high) for b in (right.low, right.high)]
    return min(corners), max(corners)


def _quotient_bounds(left: SymbolicInt, right: SymbolicInt) -> _Interval:
    """Bound the quotient, whose magnitude is greatest if the divisor is 1 or -1.

    Division by zero is reported separately; its bit-vector result is arbitrary.
    """
    if right.low is not None and right.low > 0:
        return _bounds_from_corners(left, right, _floordiv_or_zero)
    if left.low is None or left.high is None:
        return None, None
    upper = max(abs(left.low), abs(left.high)) + 1
    return -upper, upper


def _remainder_bounds(right: SymbolicInt) -> _Interval:
    low = None if right.low is None else min(0, right.low + 1)
    high = None if right.high is None else max(0, right.high - 1)
    return low, high
