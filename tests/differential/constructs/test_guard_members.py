"""A guard offers the members that have a parameter's shape, whatever their bounds."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from support.oracles.semantics_comparison import SemanticsComparison
from support.oracles.tlc import needs_tlc
from support.oracles.tlc_comparison import tlc_disagreements
from support.spec_library import cached_state_space

from modelcheck.cli.main import run

SPEC = """
from dataclasses import dataclass
from typing import Annotated, Literal, NamedTuple, TypedDict

from annotated_types import Ge, Interval, MaxLen
from modelcheck import Spec, action, final, invariant, require

Small = Annotated[int, Interval(ge=0, le=1)]
Large = Annotated[int, Interval(ge=0, le=3)]

class Named(NamedTuple):
    n: Small

@dataclass(frozen=True)
class Frozen:
    n: Small

class Short(TypedDict):
    a: int

class Long(TypedDict):
    a: int
    b: int

TAKEN, OTHER = {taken}, {other}

class Members(Spec):
    pool: {pool} = {initial}
    count: Large = 3
    took: bool = False
    strayed: bool = False
    {extra}

    def members(self):
        return self.pool

    @invariant
    def has_members(self):
        return len(self.members()) >= 0

    @action
    def take(self, m: {parameter}):
        require({guard})
        self.took = self.took or {is_taken}
        self.strayed = self.strayed or not ({is_taken})

    @invariant
    def not_taken(self):
        return not self.took

    @invariant
    def not_strayed(self):
        return not self.strayed

    @final
    def anywhere(self):
        return True
"""


def case(parameter, element, taken, other=None, **parts):
    """Return a spec whose action must be offered `taken`, and must not be offered `other`."""
    defaults = {
        "pool": f"set[{element}]",
        "initial": "{TAKEN, OTHER}" if other else "{TAKEN}",
        "guard": "m in self.pool",
        "is_taken": "m == TAKEN",
    }
    return defaults | parts | {"parameter": parameter, "taken": taken, "other": other}


PAIR, WIDE = "tuple[Small, Small]", "tuple[Large, Large]"
TAGGED, ANY_TAG = "tuple[Literal['a'], Small]", "tuple[Literal['a', 'b'], Large]"
CASES = {
    "bound": case(PAIR, WIDE, "(0, 3)"),
    "unbounded": case(PAIR, "tuple[int, int]", "(0, 3)"),
    "nested": case(
        f"tuple[bool, {TAGGED}]", f"tuple[bool, {ANY_TAG}]", "(True, ('a', 3))", "(True, ('b', 0))"
    ),
    "length": case(PAIR, f"{WIDE} | tuple[Small, Small, Small]", "(0, 3)", "(0, 0, 0)"),
    "none": case(PAIR, f"{WIDE} | None", "(0, 3)", "None"),
    "none_item": case(PAIR, "tuple[Large, Large | None]", "(0, 3)", "(0, None)"),
    "optional_item": case("tuple[bool, Small | None]", "tuple[bool, Large | None]", "(True, 3)"),
    "string_tag": case(TAGGED, ANY_TAG, "('a', 3)", "('b', 0)"),
    "free_string": case(TAGGED, "tuple[str, int]", "('a', 3)", "('b', 0)"),
    "tag_in_union": case(TAGGED, f"{ANY_TAG} | None", "('a', 3)", "('b', 0)"),
    "integer_tag": case("tuple[Literal[1, 3], Small]", WIDE, "(1, 3)", "(2, 0)"),
    "tag_or_bound": case("tuple[bool, Small | Literal[-2]]", "tuple[bool, Large]", "(True, 3)"),
    "set_item": case(
        "tuple[bool, frozenset[Small]]", "tuple[bool, frozenset[Large]]", "(True, frozenset({3}))"
    ),
    "long_tuple": case(
        "Annotated[tuple[Small, ...], MaxLen(1)]",
        "Annotated[tuple[Large, ...], MaxLen(2)]",
        "(3,)",
        "(0, 1)",
    ),
    "list": case(
        TAGGED,
        "",
        "('a', 3)",
        "('b', 0)",
        pool=f"Annotated[list[{ANY_TAG}], MaxLen(2)]",
        initial="[OTHER, TAKEN]",
    ),
    "keys": case(
        TAGGED,
        "",
        "('a', 3)",
        "('b', 0)",
        pool=f"dict[{ANY_TAG}, bool]",
        initial="{OTHER: True, TAKEN: True}",
    ),
    "helper": case(TAGGED, ANY_TAG, "('a', 3)", "('b', 0)", guard="m in self.members()"),
    "computed": case(PAIR, WIDE, "(0, 3)", guard="m == (0, self.count)"),
    "named": case(
        "Named", "bool", "3", initial="set()", guard="m == Named(self.count)", is_taken="m.n == 3"
    ),
    "dataclass": case(
        "Frozen", "bool", "3", initial="set()", guard="m == Frozen(self.count)", is_taken="m.n == 3"
    ),
    "classes": case("Named", "Named | Frozen", "Named(1)", "Frozen(1)"),
    "dict_keys": case(
        "Short",
        "",
        "1",
        "2",
        is_taken="m['a'] == TAKEN",
        pool="list[Short | Long]",
        initial="[{'a': 1}, {'a': 2, 'b': 1}]",
    ),
    # The bounds of an integer parameter are its range.
    "integer": case("Small", "Large", "1", "3"),
    "half_bounded": case("Annotated[int, Ge(1)]", "Large", "3", "0"),
}
COMPILED = [name for name in CASES if name != "none_item"]
ENCODED = [name for name in COMPILED if name != "helper"]
PYTHON_TIER = "ratio: complex = 1j"
NATIVE = "check --keep-going --engine native --cross-check off"
PYTHON = "check --keep-going --engine python"


def write_case(write, name: str, extra: str = "") -> Path:
    return write("members.py", SPEC.format(**CASES[name], extra=extra))


def verdicts(command: str, path: Path, capsys) -> dict[str, str]:
    name, *flags = command.split()
    run([name, str(path), *flags, "--json"])
    report = json.loads(capsys.readouterr().out)
    assert "properties" in report, report["findings"]
    sampled = report.get("cross_check", {})
    assert (sampled.get("refuted"), sampled.get("disagreement")) == (None, None)
    return {each["name"]: each["verdict"] for each in report["properties"]}


@pytest.mark.thorough
@pytest.mark.parametrize("command", [NATIVE, PYTHON])
@pytest.mark.parametrize("name", COMPILED)
def test_an_action_takes_the_members_of_its_shape(name, command, write, capsys):
    found = verdicts(command, write_case(write, name), capsys)
    assert (found["not_taken"], found["not_strayed"]) == ("violated", "holds")


@pytest.mark.thorough_except(
    "long_tuple-bmc --max-depth 2 --keep-going", "dict_keys-bmc --max-depth 2 --keep-going"
)
@pytest.mark.parametrize("command", ["bmc --max-depth 2 --keep-going", "prove"])
@pytest.mark.parametrize("name", ENCODED)
def test_the_encoding_takes_the_same_members(name, command, write, capsys):
    found = verdicts(command, write_case(write, name), capsys)
    assert found["not_taken"] == "violated"
    assert found["not_strayed"] in {"holds", "inconclusive"}


@pytest.mark.thorough
@pytest.mark.parametrize("name", CASES)
def test_the_python_tier_takes_the_same_members(name, write, capsys):
    found = verdicts(PYTHON, write_case(write, name, PYTHON_TIER), capsys)
    assert (found["not_taken"], found["not_strayed"]) == ("violated", "holds")


DICTS = """
from typing import NotRequired

class Noted(TypedDict):
    a: int
    note: "NotRequired[int]"

class Derived(Short):
    c: int

TAKEN, OTHER ="""


@pytest.mark.thorough
@pytest.mark.parametrize("extra", ["", PYTHON_TIER], ids=["plain", "python_tier"])
@pytest.mark.parametrize(
    ("parameter", "element", "member"),
    [
        ("Noted", "Noted", "{'a': 1}"),
        ("Short", "Derived", "{'a': 1, 'c': 1}"),
        ("Short", "Derived | Long", "{'a': 1, 'c': 1}"),
        ("Short", "Short | Derived", "{'a': 1, 'c': 1}"),
        ("Short | Noted", "Short | Noted | Derived", "{'a': 1, 'c': 1}"),
        ("Short", "Long", "{'a': 1, 'b': 1}"),
        ("Short", "Short", "{'a': 1, 'undeclared': 1}"),
    ],
)
def test_a_dict_that_may_have_the_type_is_offered(parameter, element, member, extra, write, capsys):
    parts = case(parameter, "", "1", is_taken="m['a'] == 1", pool=f"list[{element}]")
    source = SPEC.format(**parts | {"initial": f"[{member}]"}, extra=extra)
    path = write("members.py", source.replace("\nTAKEN, OTHER =", DICTS))
    assert verdicts("check --keep-going", path, capsys)["not_taken"] == "violated"


SUBCLASS_PLACES = {
    "class": """
class Messages:
    class Derived(Short):
        c: int

Derived = Messages.Derived""",
    "other_folder": "from distant_dicts import Derived, Short",
}
DISTANT_DICTS = """
from typing import TypedDict

class Short(TypedDict):
    a: int

class Derived(Short):
    c: int
"""


@pytest.mark.thorough_except("other_folder")
@pytest.mark.parametrize("place", SUBCLASS_PLACES)
def test_a_subclass_is_offered_wherever_it_is_defined(write, place, tmp_path, monkeypatch, capsys):
    for folder in ("library", "specs"):
        (tmp_path / folder).mkdir()
    (tmp_path / "library" / "distant_dicts.py").write_text(DISTANT_DICTS)
    monkeypatch.syspath_prepend(tmp_path / "library")
    parts = case("Short", "", "1", is_taken="m['a'] == 1", pool="list[Short | Derived]")
    source = SPEC.format(**parts | {"initial": "[{'a': 1, 'c': 1}]"}, extra="")
    source = source.replace("\nTAKEN, OTHER =", f"\n{SUBCLASS_PLACES[place]}\nTAKEN, OTHER =")
    path = write("specs/members.py", source)
    assert verdicts("check --keep-going", path, capsys)["not_taken"] == "violated"


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("name", COMPILED)
def test_the_interpreter_takes_the_same_members(name, write):
    space = cached_state_space(write_case(write, name), "Members")
    assert SemanticsComparison(space).compare_states().complete


@needs_tlc
@pytest.mark.thorough
@pytest.mark.parametrize("name", ["tag_in_union", "integer_tag", "half_bounded"])
def test_tlc_takes_the_same_members(write, name, tmp_path):
    path = write(
        "members.py",
        SPEC.format(**CASES[name], extra="").replace("return not self.took", "return True"),
    )
    assert tlc_disagreements(path, "Members", tmp_path) == []


TAGGED_POOL = """
from typing import Annotated, Literal

from annotated_types import Interval
from modelcheck import *

Message = tuple[Literal["a"], Annotated[int, Interval(ge=0, le=1)]]
TAGGED = frozenset({("a", 0), ("a", 3)})
ALL = TAGGED | {("b", 0)}

class Pool(Spec):
    pool: set[tuple[Literal["a", "b"], Annotated[int, Interval(ge=0, le=3)]]] = set(ALL)

    @action
    def take(self, m: Message):
        require(m in self.pool)
        self.pool.remove(m)

    @final
    def anywhere(self):
        return True
"""
CLAIMS = """
    @{kind}
    def small(self, m: Message):
        {guard}
        return {wrap}(m[1] < 3)

    @{kind}
    def tagged(self, m: Message):
        {guard}
        return {wrap}(m[0] == "a")
"""


@pytest.mark.thorough
@pytest.mark.parametrize("command", ["check --keep-going --cross-check off", PYTHON])
@pytest.mark.parametrize("collection", ["self.pool", "ALL", "TAGGED"])
@pytest.mark.parametrize("guard", ["require(m in {})", "if m not in {}: return True"])
def test_an_invariant_takes_the_members_of_its_shape(guard, collection, command, write, capsys):
    claims = CLAIMS.format(kind="invariant", guard=guard.format(collection), wrap="")
    found = verdicts(command, write("members.py", TAGGED_POOL + claims), capsys)
    assert (found["small"], found["tagged"]) == ("violated", "holds")


@pytest.mark.thorough_except("TAGGED")
@pytest.mark.parametrize("collection", ["ALL", "TAGGED"])
def test_a_temporal_claim_takes_the_members_of_its_shape(collection, write, capsys):
    claims = CLAIMS.format(kind="temporal", guard=f"require(m in {collection})", wrap="always")
    source = TAGGED_POOL + claims.replace("always(", "always(lambda: ")
    found = verdicts("check --keep-going", write("members.py", source), capsys)
    assert (found["small"], found["tagged"]) == ("violated", "holds")


DRAINED = """
    @temporal
    def drained(self):
        return eventually(lambda: len(self.pool) == 1)
"""
FAIR_METHOD = """
    @fair("weak")
    def takes(self, m: Message):
        require(m in ALL)
        return happened(self.take, m)
"""


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("command", ["check", PYTHON])
@pytest.mark.parametrize(
    "source",
    [TAGGED_POOL.replace("@action", '@action(fair="weak")'), TAGGED_POOL + FAIR_METHOD],
    ids=["option", "method"],
)
def test_fairness_covers_a_member_that_exceeds_a_bound(source, command, write, capsys):
    assert verdicts(command, write("members.py", source + DRAINED), capsys)["drained"] == "holds"


FOR_ALL = """
from typing import Annotated, Literal

from annotated_types import Interval
from modelcheck import Spec, Symmetric, action, invariant, require

class Process(Symmetric, size=2): ...

class Pool(Spec):
    pool: set[tuple[Literal["a", "b"], Process, int]] = set()
    took_large: bool = False
    took_other: bool = False

    @action
    def send(self, p: Process):
        self.pool.add(("a", p, 3))
        self.pool.add(("b", p, 0))

    @action
    def take(self, m: tuple[Literal["a"], Process, Annotated[int, Interval(ge=0, le=1)]]):
        require(m in self.pool)
        self.took_large = self.took_large or m[2] > 1
        self.took_other = self.took_other or m[0] != "a"

    @invariant
    def small(self):
        return not self.took_large

    @invariant
    def tagged(self):
        return not self.took_other
"""


@pytest.mark.thorough
def test_a_proof_for_all_sizes_takes_the_members_of_its_shape(write, capsys):
    found = verdicts("prove --for-all Process", write("members.py", FOR_ALL), capsys)
    assert (found["small"], found["tagged"]) == ("violated", "holds")
