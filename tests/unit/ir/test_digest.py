"""A spec's digest covers all of its semantics and is the same in every process."""

from __future__ import annotations

import subprocess
import sys
from dataclasses import fields, is_dataclass, make_dataclass, replace
from enum import Enum
from importlib import import_module
from pathlib import Path

import pytest

from modelcheck.ir import expr
from modelcheck.ir.digest import module_digest, stored_name
from modelcheck.ir.module import Field, Module, NamedConstant
from modelcheck.ir.stmt import Function, Return
from modelcheck.ir.types import BOOL, INT
from modelcheck.ir.values import Atom, MapValue, Value
from modelcheck.runner.spec_loading import prepare_single_spec

CLASSES = [
    cls
    for name in ("module", "stmt", "temporal", "types", "values", "expr")
    for cls in vars(import_module(f"modelcheck.ir.{name}")).values()
    if isinstance(cls, type)
]
KINDS = [cls for cls in CLASSES if is_dataclass(cls)]
RELEASED_NAMES = Path(__file__).parents[2] / "golden" / "released" / "digest_names.txt"
NON_SEMANTIC_FIELDS = {
    "span",
    "inlined_at",  # a part of the span
    "doc",
    "path",
    "given_in",
    "_index",
    "unused_parameters",
    "fixed",
    "histories",
    "processes",
    "aliases",
    "record_styles",
    "may_spin",  # derived from "processes"; a store drops the liveness facts of another build
    "is_fragment",  # set only inside a proof, on a module that has no digest
    "is_by_declared",  # only for reports
    "is_by_recipient",  # only for reports
    "follows_lists",  # only steers the front end, whose result the digest covers
    "is_while",  # the loop's body, which the digest covers, ends as a `while` does
    "temporal_claim",  # like "role", set only inside a proof, on a cover whose name repeats it
    "role",
    "shown",  # like "is_reference", only in the values of a report, which no spec has
    "is_reference",
}
"""Fields that no step or claim depends on: documentation, locations and derived data."""
SPELLING_FIELDS = {
    "IntType": {"is_literal"},
    "BagType": {"is_count_declared"},
    "StatePredicate": {"is_branch_test"},
    "For": {"has_inline_generator"},
    "ListComprehension": {"operands"},
    "MaybeImplicit": {"is_implicit"},
    "Convert": {"is_implicit", "exhausts_operand"},
    **{name: {"is_implicit"} for name in ("Slice", "Reversed", "MapComprehension")},
}
"""How a node was written.  A tag's effect is the filter in a parameter's domain, which the digest
covers, and a declared count only lets a proof assume it.  An `if` in a formula has the truth value
of its two implications.  A generator's origin only decides whether its loop is fused or refused,
and so does that of a copy, or whether a proof needs `evaluation`.  Released stores have none of
these."""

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


def digest_with_constant(value: object) -> str:
    constant = NamedConstant("X", 0, parameter=False)
    object.__setattr__(constant, "value", value)
    return module_digest(replace(EMPTY, constants=(constant,)))


@pytest.mark.parametrize("kind", dict.fromkeys(KINDS), ids=lambda kind: kind.__name__)
def test_every_semantic_field_of_a_node_affects_the_digest(kind: type) -> None:
    def node(changed: str | None) -> object:
        instance = object.__new__(kind)
        for each in fields(kind):
            object.__setattr__(instance, each.name, "new" if each.name == changed else each.name)
        return instance

    baseline = digest_with_constant(node(None))
    ignored = {
        each.name for each in fields(kind) if digest_with_constant(node(each.name)) == baseline
    }
    assert ignored <= NON_SEMANTIC_FIELDS | SPELLING_FIELDS.get(kind.__name__, set())


def test_node_classes_have_unique_names() -> None:
    assert len({kind.__name__ for kind in KINDS}) == len(set(KINDS))


def digest_names(cls):
    """Return the names that a class contributes to digests."""
    if issubclass(cls, Enum):
        return {f"{stored_name(cls)}.{member.name}" for member in cls}
    optional = [field.name for field in fields(cls) if "digest_if_set" in field.metadata]
    return {stored_name(cls), *(f"{stored_name(cls)}.{name}" for name in optional)}


def test_no_name_in_the_digests_of_released_stores_has_changed() -> None:
    enums = [cls for cls in CLASSES if issubclass(cls, Enum)]
    current = {name for cls in KINDS + enums for name in digest_names(cls)}
    assert set(RELEASED_NAMES.read_text().split()) <= current


def test_a_node_class_that_is_renamed_and_moved_keeps_its_digest() -> None:
    namespace = {"stored_name": "Return", "__module__": "elsewhere"}
    renamed = make_dataclass("Exit", ["value"], namespace=namespace)
    assert digest_with_constant(renamed(None)) == digest_with_constant(Return(None))


def test_every_expression_class_is_covered_by_these_tests() -> None:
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
    assert len({digest_with_constant(each) for each in DIFFERENT}) == len(DIFFERENT)


def test_an_arbitrarily_large_integer_has_a_digest() -> None:
    assert digest_with_constant(10**5000) != digest_with_constant(10**5000 + 1)


def test_the_digest_ignores_docs_paths_and_object_sharing() -> None:
    same = Function("one", (), (Return(None),), None)
    other = Function("one", (), (Return(None),), None, doc="Documentation only.")
    assert module_digest(replace(EMPTY, init=same, doc="An empty spec.")) == module_digest(
        replace(EMPTY, init=other, path="elsewhere.py")
    )
    assert digest_with_constant(((1, 2), (1, 2))) == digest_with_constant((pair := (1, 2), pair))


def test_a_helper_reached_through_many_call_paths_is_hashed_once() -> None:
    helper = Function("leaf", (), (Return(None),), BOOL)
    for depth in range(60):  # 2**60 call paths lead to the leaf
        call = expr.Call(helper, (), old=False, type=BOOL)
        helper = Function(f"at{depth}", (), (Return(expr.And((call, call))),), BOOL)
    assert module_digest(replace(EMPTY, init=helper)) != module_digest(EMPTY)


SCRIPT = """
from dataclasses import replace
from test_digest import EMPTY, digest_with_constant
from modelcheck.ir.values import Atom
names = "north", "east", "south", "west"
print(digest_with_constant(frozenset(Atom("Side", name, at) for at, name in enumerate(names))))
"""


@pytest.mark.thorough
def test_the_digest_is_the_same_in_every_process() -> None:
    # Set iteration order depends on the hash seed.
    path = f"import sys; sys.path.insert(0, {str(Path(__file__).parent)!r})"
    digests = {
        subprocess.run(
            [sys.executable, "-c", path + SCRIPT],
            env={"PYTHONHASHSEED": seed},
            capture_output=True,
            text=True,
            check=True,
        ).stdout
        for seed in ("1", "2")
    }
    assert len(digests) == 1


def test_the_bounds_of_a_field_affect_the_digest() -> None:
    one = replace(EMPTY, fields=(Field("n", INT),))
    assert module_digest(one) != module_digest(
        replace(EMPTY, fields=(Field("n", replace(INT, high=3)),))
    )


INFERRED_LATE = """
from modelcheck import Spec, action, init, invariant

class Copies(Spec):
    @init
    def start(self) -> None:
        self.made = set()
        self.seen = set()

    @action
    def copy(self) -> None:
        for item in self.made:
            self.seen.add(item)

    @action
    def make(self) -> None:
        self.made.add(0)

    @invariant
    def small(self) -> bool:
        items = []
        for item in sorted(self.seen):
            items.append(item)
        items.append(None)
        return len(items) < 9
"""


def test_a_claim_about_inferred_fields_has_its_released_digest(tmp_path: Path) -> None:
    # The rounds of inference decide whether `items` holds `None | int` or `int | None`.
    (path := tmp_path / "copies.py").write_text(INFERRED_LATE)
    module = prepare_single_spec(str(path), ()).loaded.module
    assert module_digest(module).startswith("b21d1c46edb02c83")  # from e2e03c6e
