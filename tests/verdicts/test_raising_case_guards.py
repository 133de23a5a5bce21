"""A handler of a process catches an exception in the guard of a `case`."""

from __future__ import annotations

import ast
from textwrap import indent

import pytest
from support.oracles.generator_tree import compare_expansion

from modelcheck.loader.syntax.parsed_module import with_processes_expanded
from modelcheck.source.span import SourceFile

pytestmark = pytest.mark.mostly_thorough

SPEC = """
from dataclasses import dataclass
from modelcheck import Spec, Steps, invariant, oneof, process
{definitions}
class Base(Spec):
    a: int = 0
    caught: bool = False
    table: dict[int, int] = {table}{fields}
    def read(self, key: int) -> int:
        return self.table[key]
    def bump(self) -> int:
        self.a += 1
        return self.table[self.a]
    @process
    def work(self) -> Steps:
        try:
            self.a = 1 if oneof(bool) else 0
            yield "go"
{body}
            self.a += 10
        except KeyError:
            self.caught = True
        yield "end"
    @invariant
    def never(self) -> bool:
        return not self.caught
"""
MESSAGES = """
@dataclass(frozen=True)
class Ping:
    key: int
@dataclass(frozen=True)
class Pong:
    reply: int
"""
COMPILED = {
    "returns": "match self.a:\n case 0 | 1 if self.table[self.a] == 3: return",
    "yields": 'match self.a:\n case 0 | 1 if self.table[self.a] == 0: yield "in"',
    "stays in its step": "match self.a:\n case 0 | 1 if self.table[self.a] == 0: self.a = 5",
    "captures": 'match self.a:\n case x if self.table[x] == 1: yield "in"; self.a = x + 3',
    "chooses": 'match self.a:\n case 1 if self.table[1] == 1 and oneof(bool): yield "in"',
    "narrows": """
message: Ping | Pong = Ping(self.a) if oneof(bool) else Pong(1)
match message:
 case Ping() if self.read(message.key) == 1: self.a = message.key; yield "in"
 case Pong(): self.a = message.reply""",
    "narrows in the guard": """
key: int | None = self.a if oneof(bool) else None
match self.a:
 case _ if key is not None and self.table[key] == 1: self.a = key + 1; yield 'in'""",
    "narrows beside a defaultdict": """
message: Ping | Pong = Ping(self.a) if oneof(bool) else Pong(1)
match self.table:
 case {0: _} if isinstance(message, Ping) and self.table[self.a] == 0:
  self.last = message; yield 'in'""",
    "narrows after a member of an enum": """
message: Ping | Pong = Ping(self.a) if oneof(bool) else Pong(1)
match Kind.A:
 case Kind.A if isinstance(message, Ping) and self.table[self.a] == 0:
  self.last = message; yield 'in'""",
    "narrows after a constant": """
message: Ping | Pong = Ping(self.a) if oneof(bool) else Pong(1)
match self.a:
 case Keys.ZERO | 1 if isinstance(message, Ping) and self.table[self.a] == 0:
  self.last = message; yield 'in'""",
    "assigns in every case": """
match self.a:
 case k if self.table[k] == 1 and oneof(bool): yield "in"; result = k
 case k: result = k + 1
self.a = result""",
}
WITH_EFFECTS = {
    "captures beside an effect": """
match self.a:
 case k if self.bump() == 1: yield "in"; result = k
 case k: result = k + 1
self.a = result""",
    "reads a later capture": """
k = 0
def earlier() -> int: return k
match self.a:
 case 1 if self.table[earlier()] == 1: yield "one"
 case k if self.table[k] == 1: yield 'two'""",
    "changes a field": """
match self.a:
 case 0 if self.bump() == 7: yield "one"
 case 0 | 1 if self.table[self.a - 1] == 0: yield "two"
 case 1: yield 'three'""",
    "changes the subject": """
items = [0, self.a]
match items:
 case [_, _] if self.table[items.pop()] == 1: yield "one"
 case [x]: self.a = x + 3""",
    "captures the subject": """
pair = (self.a, 0)
match pair:
 case (x, pair) if self.table[x] == 1: yield 'in'""",
    "adds a key": """
seen = defaultdict(int)
match self.a:
 case x if x not in seen and seen[x] == self.table[x]: yield 'in'""",
    "adds a key to the subject": """
seen = defaultdict(int)
match seen:
 case {1: _}: yield "one"
 case _ if seen[1] == 0: yield 'two'""",
    "calls an alias": """
items = [0, self.a]
get = items.pop
match items:
 case [_]: yield "one"
 case _ if self.table[get()] == 1: yield 'two'""",
    "passes a method": """
items = [0, self.a]
match items:
 case [*_, last] if self.table[max([1], key=items.pop)] == 1: self.a = last + 3; yield 'in'""",
    "runs a lazy call": """
items = [0, self.a]
popped = map(items.pop, [1])
match items:
 case [_, _] if self.table[sum(popped)] == 1: yield 'in'""",
    "advances an iterator": """
keys = iter((0, 1))
match self.a:
 case x if self.table[x] in keys: yield 'in'""",
}
FIELDS = {
    "self.last": "last: Ping = Ping(0); unused: defaultdict[int, int] = defaultdict(int)",
    "self.pick": "@property\n    def pick(self) -> int: return 1 if oneof(bool) else 0",
    "self.seen": "seen: defaultdict[int, int] = defaultdict(int)",
}
FULL_TABLE = {0: 0, 1: 1}


def spec(body, table):
    fields = "".join(f"\n    {text}" for word, text in FIELDS.items() if word in body)
    needed = {
        "Ping": MESSAGES,
        "Kind": "from enum import Enum\nclass Kind(Enum): A = 1; B = 2\n",
        "Keys": "class Keys: ZERO = 0\n",
        "Box": "@dataclass\nclass Box: ZERO: dict[int, int]\n",
        "defaultdict": "from collections import defaultdict",
    }
    definitions = "".join(text for word, text in needed.items() if word in body + fields)
    return SPEC.format(
        definitions=definitions, fields=fields, body=indent(body, 12 * " "), table=table
    )


@pytest.mark.parametrize("name", [*COMPILED, *WITH_EFFECTS])
@pytest.mark.parametrize("table", [{0: 0}, {1: 1}, FULL_TABLE], ids=str)
def test_the_steps_are_those_of_a_generator(name, table):
    assert compare_expansion(spec((COMPILED | WITH_EFFECTS)[name], table))["whole trees"]


@pytest.mark.parametrize("name", COMPILED)
def test_a_claim_that_the_handler_violates_is_not_proved(mc, write, name):
    path = write("spec.py", spec(COMPILED[name], {0: 0}))
    assert "violated never" in mc("check --cross-check off", path).flat
    proof = mc("prove --property never --cross-check off", path).flat
    assert "violated never" in proof or "cannot compile catching an exception" in proof


@pytest.mark.parametrize("name", COMPILED)
def test_a_guard_that_never_raises_does_not_prevent_a_proof(mc, write, name):
    path = write("spec.py", spec(COMPILED[name], FULL_TABLE))
    assert "proved never" in mc("prove --property never --cross-check off", path).flat


@pytest.mark.parametrize("pattern", ["{1: _}", "{1: 0}", "self.table"])
def test_a_key_that_a_guard_adds_selects_no_earlier_case(mc, write, pattern):
    body = f"""
match self.seen:
 case {pattern}: yield "one"
 case _ if self.seen[1] == 0: self.caught = True; yield 'two'"""
    path = write("spec.py", spec(body, {1: 0}))
    assert "violated never" in mc("check --cross-check off", path).flat


@pytest.mark.parametrize("name", ["other", "ping"])
def test_a_later_capture_does_not_change_an_earlier_value_pattern(mc, write, name):
    body = f"""
ping = Ping(0)
match (1, Ping(1)):
 case (ping.key, _): yield "one"
 case (_, {name}) if self.table[0] == 0: self.caught = True; yield 'two'"""
    path = write("spec.py", spec(body, FULL_TABLE))
    assert "violated never" in mc("check --cross-check off", path).flat


@pytest.mark.parametrize("name", ["box", "Keys"])
def test_a_local_that_hides_a_class_may_hold_a_dict(mc, write, name):
    body = f"""
{name} = Box({{0: 0}})
match self.seen:
 case {name}.ZERO: yield "one"
 case _ if self.seen[0] == 0: self.caught = True; yield 'two'"""
    path = write("spec.py", spec(body, FULL_TABLE))
    assert "violated never" in mc("check --cross-check off", path).flat


@pytest.mark.parametrize("first", ["self.a", "self.pick"])
def test_a_property_in_a_value_pattern_chooses_once(mc, write, first):
    body = f"""
match 1:
 case {first} if self.table[0] == 0: yield "one"
 case 1 if self.table[0] == 0: yield "two"
 case _: self.caught = True"""
    path = write("spec.py", spec(body, FULL_TABLE))
    assert mc("check --json --cross-check off", path).verdicts["never"] == "holds"


@pytest.mark.parametrize("guard", ["", "if self.seen[1] == 0"])
def test_the_rest_of_a_mapping_is_captured_before_the_guard(mc, write, guard):
    body = f"match self.seen:\n case {{**rest}} {guard}: self.caught = len(rest) == 0; yield 'in'"
    path = write("spec.py", spec(body, FULL_TABLE))
    assert "violated never" in mc("check --cross-check off", path).flat


@pytest.mark.parametrize("name", [*COMPILED, *WITH_EFFECTS])
def test_the_frames_are_those_without_a_handler(name):
    def frames(text):
        tree = with_processes_expanded(ast.parse(text), SourceFile("spec.py", text))
        classes = [node for node in ast.walk(tree) if isinstance(node, ast.ClassDef)]
        return [ast.unparse(node) for node in classes if node.name.startswith("work__at__")]

    text = spec((COMPILED | WITH_EFFECTS)[name], FULL_TABLE)
    assert frames(text) == frames(text.replace("except KeyError", "except OSError")) != []
