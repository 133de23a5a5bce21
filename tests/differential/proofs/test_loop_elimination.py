"""Eliminating the loops over a handler's results keeps every successor and every error."""

import re
from itertools import islice
from textwrap import indent

import pytest
from support.oracles.first_order_comparison import load_finite_instance

from modelcheck.passes.normal_form import normalise
from modelcheck.proofs.every_size.proof_form.loop_elimination import Elimination
from modelcheck.proofs.every_size.proof_form.pipeline import proof_form
from modelcheck.results.proof import LoopForm
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.semantics.interpreter.transition_system import (
    normal_successors,
    reachable_steps,
    successors,
)

ELIMINATION = Elimination(LoopForm.UNROLLED_CONSTANTS, symbolic={"SYMBOLIC"})
HEADER = """
from dataclasses import dataclass, field
from typing import Annotated
from annotated_types import MaxLen
from modelcheck.lang import *
class P(Ordered, size=2): ...
BITS, PAIRS, MIXED, LONG = (0, 1), [(1, True), (2, False)], (None, 2, "a"), (0, 1, 2, 3, 4)
FIXED, SYMBOLIC = 3, 3
@dataclass(frozen=True)
class Ask:
    to: P
@dataclass(frozen=True)
class Ack:
    to: P
@dataclass
class Node:
    is_up: bool = True
    got: set[Ask | Ack] = field(default_factory=set)
class Example(Spec):
 seen: set[P] = set()
 def asks(self, p: P) -> list[Ask | Ack]:
  return [Ask(q) for q in P if q != p]
 def many(self, p: P) -> list[Ask | Ack]:
  if p in self.seen: return []
  self.seen.add(p)
  out: list[Ask | Ack] = [Ack(p)]
  if len(self.seen) > 1: out += self.asks(p)
  return out
 def ask(self, p: P) -> set[Ask]:
  return {Ask(p)}
 def both(self, p: P) -> tuple[list[Ask | Ack], list[P]]:
  if p in self.seen: return [], []
  return self.asks(p), [p]
 def few(self, p: P) -> tuple[bool, list[P]]:
  if p in self.seen: return False, []
  out = [p]
  if self.seen: out.append(min(self.seen))
  self.seen.add(p)
  return True, out
"""
FIELDS = {
    "net": "set[Ask | Ack] = set()",
    "inbox": "dict[P, set[Ask | Ack]] = {p: set() for p in P}",
    "link": "dict[P, dict[P, set[P]]] = {p: {q: set() for q in P} for p in P}",
    "node": "dict[P, Node] = {p: Node() for p in P}",
    "log": "Annotated[list[P], MaxLen(3)] = []",
    "last": "P | None = None",
    "number": "int = 0",
}
MANY = "for m in self.many(p):\n "
FEW = "_, out = self.few(p)\nfor q in out:\n "
DIGIT = "self.number = (3 * self.number + i) % 11"
ELIMINATED = [
    "self.net.update(self.many(p))",
    "out = self.many(p) + [Ack(q) for q in sorted(self.seen)]\nif out: self.net |= set(out)",
    MANY + "if m.to != p: self.net.add(m)",
    MANY + "if m.to == p: continue\n self.inbox[m.to].add(m)",
    MANY + "if isinstance(m, Ask): self.link[p][m.to].add(p)\n else: self.net.add(m)",
    MANY + "if self.node[m.to].is_up: self.node[m.to].got.add(m)\nself.node[p].is_up = False",
    MANY + "assert m.to == p\n self.inbox[m.to].add(m)",
    MANY + "self.inbox[m.to].add(m)\nself.inbox.pop(p, None)",
    MANY + "for q in P: self.link[m.to][q].add(p)",
    "for q, m in [(x.to, x) for x in self.many(p)]: self.inbox[q].add(m)",
    (
        "out = self.many(p)\nfor q in self.seen:\n out.append(Ack(q))\n out.extend(self.asks(q))\n"
        "self.net.update(out)"
    ),
    (
        "out: set[Ask | Ack] = self.ask(p)\nfor q in self.many(p): out.add(q)\n"
        "for x in out: self.inbox[x.to].add(x)"
    ),
    ("out, qs = self.both(p)\nself.net.update(out)\nfor q in qs: self.last = q"),
    "asks = {Ask(p)}\nout: set[Ask | Ack] = set(asks)\n" + MANY + "out |= {m, Ack(p)}\n"
    "for x in out: self.inbox[x.to].add(x)",
    FEW + "self.log.append(q)",
    FEW + "if q != p: self.log.append(q)",
    FEW + "if q not in self.log: self.log.append(q)\n self.last = q",
    FEW + "self.last = q\n if q == min(P): break",
    FEW + "require(q != self.last)\n self.last = oneof([p, q])",
    FEW + "del self.inbox[q]",
    "for q, is_new in [(p, True), (min(P), False)]: self.last = q if is_new else self.last",
    "for i in BITS: " + DIGIT,
    "for i in reversed(BITS): " + DIGIT,
    "for i in range(FIXED): " + DIGIT,
    "for i in range(7, 0, -2): " + DIGIT,
    "for i, is_last in PAIRS:\n " + DIGIT + "\n if is_last: break",
    "for i in MIXED:\n if isinstance(i, int): " + DIGIT,
    "bits = BITS if self.number else (1,)\nfor i in bits: " + DIGIT,
]
SPLIT = [
    "for i in LONG: " + DIGIT,
    "i = 2\nwhile i > 0:\n i -= 1\n " + DIGIT,
    "for i in range(SYMBOLIC): " + DIGIT,
    "for i in reversed(range(1, SYMBOLIC)): " + DIGIT,
    "for i in range(len(P)): " + DIGIT,
    MANY + "self.last = m.to",
    MANY + "if Ack(p) not in self.net: self.net.add(m)",
    MANY + "if not self.inbox[p]: self.inbox[m.to].add(m)",
    MANY + "self.inbox[m.to] = self.inbox[p] | {m}",
    MANY + "self.inbox[m.to] |= self.net\n self.net.add(m)",
    MANY + "self.net.discard(Ack(p))\n self.net.add(m)",
    MANY + "self.net.add(m)\n if m.to == p: break",
    MANY + "self.net.add(m)\n self.last = self.last if m.to == p else None",
    "for q in self.log: self.last = q",
]


@pytest.fixture
def write_spec(write):
    def fill_in(body):
        names = sorted(FIELDS.keys() & re.findall(r"self\.(\w+)", body))
        members = [
            *(f"{name}: {FIELDS[name]}" for name in names),
            "@action",
            "def fill_in(self, p: P):",
        ]
        return write("example.py", HEADER + indent("\n".join([*members, indent(body, " ")]), " "))

    return fill_in


def outcomes(steps):
    return {(step.arguments, "raises" if step.error else step.state) for step in steps}


@pytest.mark.thorough_except("self.net.update(self.many(p))", "body5", "body11")
@pytest.mark.parametrize("body", ELIMINATED + SPLIT)
def test_the_rewritten_action_has_the_steps_of_the_original(body, write_spec):
    module = prepare_single_spec(str(write_spec(body)), ()).loaded.module
    normal = normalise(module)
    assert bool(proof_form(normal, elimination=ELIMINATION).cuts) == (body in SPLIT)
    rewritten = ELIMINATION.apply(normal)
    for state in {step.state for _, step in islice(reachable_steps(module), 40) if not step.error}:
        assert outcomes(normal_successors(rewritten, state)) == outcomes(successors(module, state))


@pytest.mark.thorough
@pytest.mark.parametrize("body", ELIMINATED)
def test_the_formulas_have_the_steps_of_the_python_engine(body, write_spec):
    instance = load_finite_instance(write_spec(body), None, {"P": 2}, ELIMINATION.apply)
    assert instance.compare_states(4) > 1
