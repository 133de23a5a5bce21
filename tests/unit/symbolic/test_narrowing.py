"""What a formula takes a value for whose kind its context knows."""

from __future__ import annotations

import pytest

from modelcheck.ir.types import BoolType, IntType, TupleType
from modelcheck.symbolic.encoding.environment import SideConditions, SymbolicEnv
from modelcheck.symbolic.encoding.operators import narrow
from modelcheck.symbolic.smt.integers import BitVectorEncoding
from modelcheck.symbolic.values.algebra import Algebra, EncodingError
from modelcheck.symbolic.values.collections import unpack
from modelcheck.symbolic.values.types import Nothing


def test_what_is_known_to_be_none_can_be_taken_apart_where_it_is_said_not_to_be() -> None:
    # What a loop leaves to do, known to be nothing, was taken apart without end.
    scope = SymbolicEnv(Algebra.over(BitVectorEncoding(), ()), {}, {}, SideConditions(""))
    value = narrow(Nothing(), TupleType((BoolType(), IntType(0, 3))), scope)
    assert len(unpack(value, scope.algebra)) == 2


def test_what_has_no_parts_is_not_taken_apart() -> None:
    algebra = Algebra.over(BitVectorEncoding(), ())
    with pytest.raises(EncodingError):
        unpack(Nothing(), algebra)
