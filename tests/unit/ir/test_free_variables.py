"""Names that expressions bind are told from those around them."""

from __future__ import annotations

from support.ir_builder import every_one, less, local, num, over, plus, read, within

from modelcheck.ir.expr import Expr, Fold, Let
from modelcheck.ir.free_variables import free_variables
from modelcheck.ir.types import INT, TupleType

a, b = local("a"), local("b")


def free(expr: Expr) -> list[str]:
    return [each.name for each in free_variables(expr)]


def test_a_comprehension_reads_its_first_container_before_it_binds_its_names() -> None:
    assert free(every_one(less(a, b), over("a", a))) == ["b", "a"]


def test_later_containers_and_conditions_read_the_names_that_are_bound_before() -> None:
    rounds = (over("a", read("seen"), less(a, b)), over("b", a, within(b, b)))
    assert free(every_one(plus(a, b), *rounds)) == ["b"]


def test_a_name_stands_for_its_value_in_the_body_only() -> None:
    assert free(Let("a", plus(a, num(1)), less(a, b), INT)) == ["a", "b"]


def test_a_loop_binds_its_names_in_every_round_but_not_before() -> None:
    loop = Fold(("a",), (a,), ("b",), b, plus(a, b), less(a, b), TupleType((INT,)))
    assert free(loop) == ["a", "b"]
