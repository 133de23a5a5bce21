"""The digest of a spec: all that counts of it, and nothing that differs between processes."""

from __future__ import annotations

import subprocess
import sys
from dataclasses import fields, is_dataclass, replace
from importlib import import_module
from itertools import chain
from pathlib import Path

import pytest

from modelcheck.ir import expr
from modelcheck.ir.digest import digest_of
from modelcheck.ir.module import Field, Module, NamedConstant
from modelcheck.ir.stmt import Function, Return
from modelcheck.ir.types import BOOL, INT
from modelcheck.ir.values import Atom, MapValue, Value

MODULES = (
    *(f"modelcheck.ir.{each}" for each in ("module", "stmt", "temporal", "types", "values")),
)
EXPRESSIONS = (
    *(
        f"modelcheck.ir.expr.{each}"
        for each in ("scalars", "collections", "binders", "action_predicates")
    ),
)
KINDS = [
    kind
    for kind in chain.from_iterable(
        vars(import_module(name)).values() for name in (*MODULES, *EXPRESSIONS)
    )
    if isinstance(kind, type) and is_dataclass(kind)
]
TOLD = {"span", "doc", "path", "given_in", "_index", "idle", "fixed"}
"""What no step and no claim depends on: it is told to people, or follows from the rest."""

EMPTY = Module(
    name="Empty",
    path="empty.py",
    doc="",
    named=(),
    constants=(),
    parameters=(),
    fields=(),
    init=Function("start", (), (), None),
    actions=(),
    claims=(),
)


def with_value(value: object) -> str:
    constant = NamedConstant("X", 0, parameter=False)
    object.__setattr__(constant, "value", value)
    return digest_of(replace(EMPTY, constants=(constant,)))


@pytest.mark.parametrize("kind", dict.fromkeys(KINDS), ids=lambda kind: kind.__name__)
def test_every_part_of_a_node_counts_that_is_not_only_told(kind: type) -> None:
    def node(changed: str | None) -> object:
        made = object.__new__(kind)
        for each in fields(kind):
            object.__setattr__(made, each.name, "new" if each.name == changed else each.name)
        return made

    as_it_is = with_value(node(None))
    ignored = {each.name for each in fields(kind) if with_value(node(each.name)) == as_it_is}
    assert ignored <= TOLD


def test_nodes_of_different_kinds_have_different_names() -> None:
    assert len({kind.__name__ for kind in KINDS}) == len(set(KINDS))


def test_all_nodes_are_looked_at() -> None:
    assert set(expr.Expr.__args__) <= set(KINDS)


DIFFERENT: list[Value] = [
    0,
    1,
    -1,
    10,
    16,
    True,
    False,
    None,
    (),
    (1,),
    (1, 1),
    ((1,), 1),
    ((1, 1),),
    frozenset(),
    frozenset({1}),
    frozenset({(1,)}),
    Atom("Stage", "SENT", 0),
    Atom("Stage", "LOST", 0),
    MapValue([(1, 2)]),
    MapValue([(2, 1)]),
]


def test_different_values_have_different_digests() -> None:
    assert len({with_value(each) for each in DIFFERENT}) == len(DIFFERENT)


def test_a_number_of_any_length_has_a_digest() -> None:
    assert with_value(10**5000) != with_value(10**5000 + 1)


def test_equal_modules_have_one_digest_whatever_they_share() -> None:
    same = Function("one", (), (Return(None),), None)
    other = Function("one", (), (Return(None),), None, doc="Told to people.")
    assert digest_of(replace(EMPTY, init=same, doc="An empty spec.")) == digest_of(
        replace(EMPTY, init=other, path="elsewhere.py")
    )
    assert with_value(((1, 2), (1, 2))) == with_value((pair := (1, 2), pair))


def test_a_helper_that_calls_lead_to_in_many_ways_is_looked_at_once() -> None:
    helper = Function("leaf", (), (Return(None),), BOOL)
    for depth in range(60):  # 2 to the 60 ways lead to the leaf
        call = expr.Call(helper, (), old=False, type=BOOL)
        helper = Function(f"at{depth}", (), (Return(expr.And((call, call))),), BOOL)
    assert digest_of(replace(EMPTY, init=helper)) != digest_of(EMPTY)


SCRIPT = """
from dataclasses import replace
from test_digest import EMPTY, with_value
from modelcheck.ir.values import Atom
names = "north", "east", "south", "west"
print(with_value(frozenset(Atom("Side", name, at) for at, name in enumerate(names))))
"""


def test_every_process_gives_the_same_digest() -> None:
    # Sets are iterated in another order in each.
    path = f"import sys; sys.path.insert(0, {str(Path(__file__).parent)!r})"
    found = {
        subprocess.run(
            [sys.executable, "-c", path + SCRIPT],
            env={"PYTHONHASHSEED": seed},
            capture_output=True,
            text=True,
            check=True,
        ).stdout
        for seed in ("1", "2")
    }
    assert len(found) == 1


def test_a_bound_and_a_type_count() -> None:
    one = replace(EMPTY, fields=(Field("n", INT),))
    assert digest_of(one) != digest_of(replace(EMPTY, fields=(Field("n", replace(INT, high=3)),)))
