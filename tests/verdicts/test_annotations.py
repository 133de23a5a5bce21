"""An annotation means the same on both tiers, in every kind of method and in every command."""

from __future__ import annotations

import json
from pathlib import Path
from textwrap import dedent, indent
from unittest.mock import Mock

import pytest

from modelcheck.bounds import first_violation
from modelcheck.cli.main import run
from modelcheck.compiler import bound_checks
from modelcheck.crosscheck.bounds import DeclaredBounds
from modelcheck.engines.python.tier.system import HintedValues
from modelcheck.tier_runtime.description import ParameterDomain, TypeHint

PRELUDE = """\
from __future__ import annotations
from dataclasses import dataclass
from enum import Enum
from typing import *
from collections import Counter, OrderedDict
from annotated_types import Ge, Interval, Le, MaxLen, MinLen, MultipleOf, Predicate, Unit
from modelcheck import *
class Node(Symmetric, size=2): ...
N = 2
Small = Annotated[int, Interval(ge=0, le=3)]
Even = Annotated[int, MultipleOf(2)]
SmallEven = Annotated[Small, MultipleOf(2)]
"""
TIERS = pytest.mark.parametrize("tier", ["", "ratio: float = 0.5"], ids=["compiled", "python"])


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "200")


@pytest.fixture
def write_spec(write):
    def fill_in(*members: str, top: str = "") -> None:
        body = indent("\n".join(map(dedent, members)), "    ")
        write("spec.py", f"{PRELUDE}{dedent(top)}\nclass S(Spec):\n{body}\n")

    return fill_in


def exit_code(command: str) -> int:
    verb, *options = command.split()
    return run([verb, "spec.py::S", *options])


def step(body: str, parameters: str = "") -> str:
    return f"@action\ndef step(self, {parameters}):\n{indent(body, '    ')}"


RECORDS = """
    @dataclass(frozen=True)
    class Base: ...
    @dataclass(frozen=True)
    class Child(Base):
        n: Even
    class Ping(TypedDict):
        n: NotRequired[Even]
"""
GENERIC = """
    T = TypeVar("T")
    @dataclass
    class Box(Generic[T]):
        part: T
    class Cell(Component, Generic[T]):
        items: set[T]
        def __init__(self) -> None: self.items = set()
        def add(self, item: T) -> None: self.items.add(item)
"""
NESTED = "class Outer:\n    @dataclass\n    class Inner:\n        n: Even"
SLOTS = f"{RECORDS}\n    @dataclass(slots=True, kw_only=True)\n    class Box:\n        part: object"
VIOLATIONS = {  # the top of the file, the fields, the step and the error
    "initial state": ("", "x: Even = 1", "pass", "x is 1, not a multiple of 2"),
    "early return": ("", "x: Even = 0", "self.x = 1\nif self.x: return\nself.x = 0", "x is 1"),
    "helper": ("", "x: Even = 0\ndef put(self): self.x = 1", "self.put()", "x is 1"),
    "ghost": ("", "x: Ghost[Even] = 0", "self.x = 1", "x is 1"),
    "later store": ("", "x = 0", "self.x: Small = 4", "x is 4"),
    "open type": ("", "x: dict[Small, Any] = {}", "self.x[4] = 1", "a key of x is 4"),
    "subclass": (RECORDS, "x: Base = Child(0)", "self.x = Child(1)", "x.n is 1"),
    "optional key": (RECORDS, "x: Ping = {'n': 0}", "self.x['n'] = 1", "x.n is 1"),
    "generic record": (GENERIC, "x: Box[Even] = Box(0)", "self.x.part = 1", "x.part is 1"),
    "component": (GENERIC, "x: Cell[Even] = Cell()", "self.x.add(1)", "of x.items is 1"),
    "tuples": ("", "x: tuple[int] | tuple[int, Even] = (1,)", "self.x = (1, 1)", "x[1] is 1"),
    "count": ("", "x: Annotated[Counter[int], Ge(2)] = Counter()", "self.x[0] = 1", "x[0] is 1"),
    "ordered": ("", "x: OrderedDict[int, Even] = OrderedDict()", "self.x[0] = 1", "x[0] is 1"),
    "nested class": (NESTED, "x = Outer.Inner(0)", "self.x = Outer.Inner(1)", "x.n is 1"),
    "slot": (SLOTS, "x: Box = Box(part=Child(0))", "self.x.part = Child(1)", "x.part.n is 1"),
    "literals": ("", "x: Literal['a'] | None = None", "self.x = [3, 'a'][0]", "x is 3"),
    "two ranges": ("", "x: Annotated[Small, Le(9)] = 0", "self.x = 4", "outside 0..3"),
    "class constant": ("M = 9", "M = 1\nx: Annotated[int, Le(M)] = 0", "self.x = 2", "x is 2"),
}


@pytest.mark.thorough_except("count-compiled")
@TIERS
@pytest.mark.parametrize("name", VIOLATIONS)
def test_a_value_out_of_bounds_is_named(name: str, tier: str, capsys, write_spec) -> None:
    top, fields, body, error = VIOLATIONS[name]
    write_spec(fields, tier, step(body), top=top)
    assert exit_code("check") == 75
    assert error in capsys.readouterr().out


GENERIC_BASES = """
    T = TypeVar("T")
    @dataclass
    class Box(Generic[T]):
        part: T
    class Middle(Box[T]): ...
    class Plain(Generic[T]):
        def __init__(self, part: T) -> None: self.part: T = part
"""


@pytest.mark.thorough
@TIERS
@pytest.mark.parametrize(
    ("decorator", "base", "valid", "invalid"),
    [
        ("@dataclass", "Box[Literal[0, 1]]", "1", "2"),
        ("@dataclass", "Box[Literal['a', 'b']]", "'a'", "'c'"),
        ("", "Middle['Small']", "3", "4"),
        ("", "Plain[Even]", "2", "1"),
    ],
)
def test_a_record_inherits_the_bounds_of_its_generic_base(
    decorator: str, base: str, valid: str, invalid: str, tier: str, capsys, write_spec
) -> None:
    top = f"{dedent(GENERIC_BASES)}{decorator}\nclass Child({base}): ..."
    write_spec(f"x: Child = Child({valid})", tier, step(f"self.x = Child({invalid})"), top=top)
    assert exit_code("check") == 75
    assert f"x.part is {invalid}" in capsys.readouterr().out.replace('"', "'")


@TIERS
def test_a_bound_may_be_left_within_a_step(tier: str, write_spec) -> None:
    write_spec("x: Even = 0", tier, step("self.x += 1\nself.x = (self.x + 1) % 4"))
    assert exit_code("check") == 0


@pytest.mark.thorough
@TIERS
def test_annotations_see_the_constants_of_their_class_but_not_its_methods(
    tier: str, write_spec
) -> None:
    members = """
        MOST = 1
        x: set[Annotated[int, Le(MOST)]] = {0}
        def set(self, n): self.x = {n}
    """
    write_spec(members, tier, step("self.set(n)", "n: Annotated[int, Interval(ge=0, le=MOST)]"))
    assert exit_code("check") == exit_code("check -p MOST=3") == 0


@TIERS
def test_a_class_constant_does_not_hide_a_global_from_the_members_above_it(
    tier: str, write_spec
) -> None:
    bound = "Annotated[int, Interval(ge=0, le=N)]"
    claim = "@invariant\ndef low(self): return self.x < 2"
    write_spec(f"x: {bound} = 0", tier, step("self.x = n", f"n: {bound}"), claim, "N: Final = 1")
    assert exit_code("check") == 12


def test_a_field_may_have_the_name_of_its_class(write_spec) -> None:
    write_spec("PC: PC = PC.A", step("self.PC = to", "to: PC"), top="class PC(Enum): A = 1; B = 2")
    assert exit_code("check") == 0


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("top", "own"), [("Cap = 3", "Cap: int = 0"), ("cap = 0", "cap: Final = 3")]
)
def test_the_cross_check_accepts_a_name_of_both_module_and_class(
    top: str, own: str, write_spec
) -> None:
    write_spec(own, f"x: Annotated[int, Le({top[:3]})] = 0", step("self.x = 2"), top=top)
    assert exit_code("check") == 0


@pytest.mark.thorough
@TIERS
@pytest.mark.parametrize(("own", "n", "code"), [("int", 1, 0), ("Small", 1, 0), ("Small", 4, 75)])
def test_a_record_may_override_an_annotation(
    own: str, n: int, code: int, tier: str, write_spec
) -> None:
    top = f"{RECORDS}\n    @dataclass(frozen=True)\n    class Other(Child):\n        n: {own}"
    write_spec("x: Child = Child(0)", tier, step(f"self.x = Other({n})"), top=top)
    assert exit_code("check") == code


def test_the_mixin_of_another_spec_may_be_instantiated(write_spec) -> None:
    top = "class Mixin:\n    @action\n    def go(self): ...\nclass T(Mixin, Spec): ...\nMixin()"
    write_spec("ratio: float = 0.5", step("pass"), top=top)
    assert exit_code("check") == 0


def test_an_annotation_may_name_a_nested_enum(write_spec) -> None:
    write_spec(
        "class Mode(Enum):\n    A = 1\n    B = 2\nx: Mode = Mode.A", step("self.x = m", "m: Mode")
    )
    assert exit_code("check") == 0


CLAIMS = """
    x: Small = 0
    @action
    def put(self, n: SmallEven): self.x = n
    @fair("weak")
    def puts(self, n: SmallEven) -> bool: return self.x == n
    @invariant
    def has_parity(self, n: SmallEven): return (self.x + n) % 2 == 0
    @temporal
    def visits(self, n: SmallEven): return eventually(lambda: self.x == n)
"""


@pytest.mark.thorough
@TIERS
def test_a_bound_restricts_the_parameters_of_claims(tier: str, write_spec) -> None:
    write_spec(CLAIMS, tier)
    assert exit_code("check --cross-check all") == exit_code("check --engine python") == 0
    assert tier or exit_code("prove --property has_parity") == 0
    write_spec(CLAIMS, tier, "@cover\ndef odd(self, n: SmallEven): return n == 1")
    assert exit_code("check") not in {0, 150, 255}


@pytest.mark.thorough
@TIERS
def test_a_domain_is_not_evaluated_for_an_excluded_argument(tier: str, write_spec) -> None:
    fields = "x: dict[Small, set[Small]] = {0: {1}, 2: {1}}"
    write_spec(fields, tier, step("require(m in self.x[n])", "n: SmallEven, m: int"))
    assert exit_code("check") == 0
    assert tier or exit_code("bmc --max-depth 1") in {0, 20}


@pytest.mark.parametrize(("last", "status"), [(0, 0), (1, 13)])
def test_a_formula_is_not_built_for_an_excluded_argument(
    last: int, status: int, write_spec
) -> None:
    claim = """
        def reaches(self, m: Small): return eventually(lambda: self.x == m)
        @temporal
        def live(self, n: SmallEven): return all_of(*(self.reaches(m) for m in GOALS[n]))
    """
    top = f"GOALS = {{0: frozenset([0]), 2: frozenset([{last}])}}"
    write_spec("x: Small = 0", step("self.x = 2 - self.x"), claim, top=top)
    assert exit_code("check --engine python") == status


@TIERS
def test_an_action_without_valid_arguments_is_disabled(tier: str, write_spec) -> None:
    write_spec("x: int = 0", tier, step("require(n == 1)", "n: SmallEven"))
    assert exit_code("check") == 11


@pytest.mark.thorough
@TIERS
def test_a_mapping_must_keep_the_bounds_of_the_abstract_spec(tier: str, capsys, write_spec) -> None:
    top = "class A(Spec):\n    y: Even = 0\n    @action\n    def go(self): self.y = 2"
    mapping = "@refines(A)\ndef maps(self, a: A) -> None: a.y = self.x"
    write_spec("x: int = 0", tier, step("self.x = 1"), mapping, top=top)
    assert exit_code("check") == 75
    assert "y is 1, not a multiple of 2" in capsys.readouterr().out


@TIERS
@pytest.mark.parametrize(("numbers", "conforms"), [([0, 0], True), ([0, 2], False), ([1], False)])
def test_a_log_conforms_only_within_the_bounds(
    numbers: list[int], conforms: bool, tier: str, write_spec
) -> None:
    clear = "@action\ndef clear(self): self.x.clear()"
    write_spec(
        "x: Annotated[set[int], MaxLen(1)] = set()",
        tier,
        clear,
        step("self.x.add(n)", "n: SmallEven"),
    )
    events = [*({"action": "step", "n": n} for n in numbers), {"action": "clear"}]
    Path("log.jsonl").write_text("".join(f"{json.dumps(event)}\n" for event in events))
    code = exit_code("conform log.jsonl")
    assert code == 0 if conforms else code not in {0, 2, 150, 255}


FOREIGN = "@dataclass(frozen=True)\nclass Field:\n    gt: int"


@TIERS
def test_only_metadata_that_restricts_values_gets_a_warning(tier: str, capsys, write_spec) -> None:
    metadata = "'bytes', Unit('B'), Predicate(lambda n: n > 0), MaxLen(1), Field(gt=5)"
    write_spec(f"x: Annotated[int, {metadata}] = 0", tier, step("pass"), top=FOREIGN)
    assert exit_code("check") == 0
    lines = [line for line in capsys.readouterr().err.splitlines() if "warning[MC232]" in line]
    assert [line.split("`")[1].split("(")[0] for line in lines] == ["Field", "MaxLen", "Predicate"]


def test_an_annotation_that_cannot_be_evaluated_gets_a_warning(capsys, write_spec) -> None:
    top = """
        if TYPE_CHECKING:
            from limits import Tries
        class Job:
            tries: Tries = 0
    """
    write_spec("x: Job = Job()", step("self.x.tries = 3"), top=top)
    assert exit_code("check") == 0
    assert "is not checked: name 'Tries' is not defined" in capsys.readouterr().err


def ignore_bounds(patch: pytest.MonkeyPatch) -> None:
    """Lower specs as release 0.3.0 did."""
    patch.setattr(bound_checks, "with_bound_checks", lambda spec, _: spec)


def test_the_cross_check_notices_a_bound_that_the_engines_ignore(
    monkeypatch, capsys, write_spec
) -> None:
    write_spec("x: list[Even] = []", step("self.x = [1]"))
    ignore_bounds(monkeypatch)
    assert exit_code("check") != 0
    assert "out of bounds" in "".join(capsys.readouterr())


@pytest.mark.thorough
@pytest.mark.parametrize(("value", "code"), [(2, 0), (1, 75)])
def test_a_store_with_unchecked_states_is_searched_again(value: int, code: int, write_spec) -> None:
    write_spec("x: Even = 0", step(f"self.x = {value}"))
    with pytest.MonkeyPatch.context() as patch:
        ignore_bounds(patch)
        assert exit_code("check --store states --cross-check off") == 0
    assert exit_code("check --store states --cross-check off") == code


@pytest.mark.thorough
@pytest.mark.parametrize("options", ["", "--for-all Node"])
@pytest.mark.parametrize("increment", [1, 2])
def test_an_earlier_certificate_stands_if_the_bounds_hold(
    increment: int, options: str, write_spec
) -> None:
    claim = "@invariant\ndef natural(self): return self.x >= 0"
    write_spec("x: Even = 0", step(f"self.x += {increment}", "n: Node"), claim)
    with pytest.MonkeyPatch.context() as patch:
        ignore_bounds(patch)
        patch.setattr(DeclaredBounds, "admits", lambda *_: True)
        assert exit_code(f"prove {options} --certificate proof.json") == 0
    assert run(["prove", "--recheck", "proof.json"]) == (0 if increment == 2 else 2)


@pytest.mark.thorough
@pytest.mark.parametrize("options", ["", "--for-all Node"])
def test_an_earlier_proof_stands_if_a_bound_needs_a_lemma(options: str, write_spec) -> None:
    fields = "x: Annotated[set[Node], MaxLen(1)] = set()\nbusy: bool = False"
    write_spec(fields, step("require(not self.busy)\nself.x.add(n)\nself.busy = True", "n: Node"))
    with pytest.MonkeyPatch.context() as patch:
        ignore_bounds(patch)
        assert exit_code(f"prove {options} --certificate proof.json") == 0
    assert run(["prove", "--recheck", "proof.json"]) == 0


@pytest.mark.thorough
@pytest.mark.parametrize("options", ["", "--for-all Node", "--for-all N"])
def test_a_proof_does_not_assume_a_checked_bound(options: str, write_spec) -> None:
    members = """
        x: Annotated[int | None, Le(900)] = 0
        @invariant
        def false(self): return self.x is None or self.x <= 900
        @invariant
        def true(self): return self.x is None or self.x >= 0
    """
    write_spec(members, step("require(N > 0)\nif self.x is not None: self.x += 1", "n: Node"))
    assert exit_code(f"prove {options} --property false") == 20
    assert exit_code(f"prove {options} --property true") == 0


@pytest.mark.thorough_except("N-members0")
@pytest.mark.parametrize(
    "members",
    [
        ("x: Annotated[set[Small], MinLen(N // 90)] = {0}", step("self.x = {1}")),
        ("x: Annotated[set[Small], MaxLen(90 - N)] = {0}", step("self.x = {1}")),
        ("x: Annotated[int, MultipleOf(N // 90 + 2)] = 0", step("self.x = 2")),
        ("M = 90 - N\nx: Annotated[int, Le(M)] = 0", step("self.x = 2")),
        ("x: int = 0", step("assert n != 3", "n: Annotated[Small, MultipleOf(N // 90 + 2)]")),
    ],
)
@pytest.mark.parametrize("options", ["N", "N,Node"])
def test_a_bound_that_depends_on_a_constant_is_not_proved_for_all(
    members, options: str, capsys, write_spec
) -> None:
    write_spec(*members, "owner: Node | None = None\n@assume\ndef positive(self): return N > 0")
    code = exit_code(f"prove --for-all {options}")
    assert code in {2, 20, 75} or "bounds are dropped" in capsys.readouterr().out


def test_the_violation_in_an_optional_set_does_not_depend_on_its_order() -> None:
    negative = TypeHint(int, limits=(("lt", 0),))
    hint = TypeHint(options=(TypeHint(set, arguments=(negative,)), TypeHint(type(None))))
    for members in ([0, 8], [8, 0]):  # They collide, so the set keeps their order.
        assert first_violation({*members}, hint, "x", str) == "a member of x is 0, outside ..<0"


def test_an_infinite_bound_of_a_parameter_excludes_no_argument(capsys, write_spec) -> None:
    action = step("self.x = n", "n: Annotated[Small, Le(inf)]")
    claim = "@invariant\ndef small(self): return self.x < 3"
    write_spec("x: int = 0", action, claim, top="from math import inf")
    assert exit_code("check") == 12
    assert "internal error" not in capsys.readouterr().err


@pytest.mark.parametrize(("limit", "end"), [("lt=5 / 2", 2), ("gt=-0.5", 0)])
def test_a_fractional_bound_admits_the_nearest_argument(limit, end, write_spec) -> None:
    # The compiler stops at `rate`, before it can reject the bound (MC207).
    action = step("self.x = n", f"rate: Literal[0.5], n: Annotated[Small, Interval({limit})]")
    write_spec("x: int = 1", action, f"@invariant\ndef inner(self): return self.x != {end}")
    assert exit_code("check") == 12


def test_fractional_bounds_are_rounded_inwards() -> None:
    assert TypeHint(int, limits=(("ge", 0.5), ("le", 2.5))).integer_bounds == (1, 2)
    assert TypeHint(int, limits=(("ge", -2.5), ("le", -0.5))).integer_bounds == (-2, -1)


def test_a_note_quotes_float_literals_in_full(capsys, write_spec) -> None:
    write_spec("x: int = 0", step("self.x = int(n)", "n: Literal[0.5, 1.5]"))
    assert exit_code("check") == 0
    assert "`Literal[0.5, 1.5]`" in capsys.readouterr().err


def test_the_violation_of_a_set_argument_is_the_same_in_any_order() -> None:
    hint = TypeHint(set, arguments=(TypeHint(int, limits=(("lt", 0),)),))
    values = HintedValues("x", "", ParameterDomain((), hint), Mock())
    for members in ([0, 8], [8, 0]):  # They collide, so the set keeps their order.
        assert "x is 0" in str(values.bound_violation({*members}))


@pytest.mark.thorough
def test_a_process_from_another_folder_keeps_its_bounds(capsys, monkeypatch, tmp_path) -> None:
    def write(folder: str, name: str, header: str, start: str, then: str) -> None:
        (tmp_path / folder).mkdir()
        process = f" @process\n def {folder}(self):\n  k: T = {start}\n  yield 'a'\n  {then}"
        (tmp_path / folder / name).write_text(f"{PRELUDE}{header}\n{process}")

    base = "T = Small\nclass Base(Spec):\n n: int = 0"
    write("far", "far_base.py", base, "0", "k += 4; yield 'b'; self.n = k")
    child = "from far_base import Base\nT = list[int]\nclass S(Base):"
    write("near", "spec.py", child, "{1}", "self.n = len(k)")
    monkeypatch.syspath_prepend(tmp_path / "far")
    assert run(["check", "near/spec.py"]) == 75
    assert "far.k is 4, outside 0..3" in capsys.readouterr().out
