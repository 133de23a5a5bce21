"""The account of what statements write."""

from __future__ import annotations

from modelcheck.ir import expr as ex
from modelcheck.ir.stmt import FieldPlace, LocalPlace
from modelcheck.ir.types import INT
from modelcheck.ir.writes import writes


def test_an_unknown_statement_may_rebind_and_mutate_all_that_it_mentions():
    unknown = ex.Arith(ex.ArithOp.ADD, ex.FieldRead("total", False, INT), ex.Local("n", INT))
    found = {(write.place, write.in_place) for write in writes([unknown])}
    places = FieldPlace("total", INT), LocalPlace("n", INT)
    assert found == {(place, in_place) for place in places for in_place in (False, True)}
