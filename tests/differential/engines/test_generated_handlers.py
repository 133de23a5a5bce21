"""Handlers that return their messages keep symmetry reduction only if no order is observable."""

from __future__ import annotations

from pathlib import Path
from random import Random
from textwrap import indent

import pytest
from support.engines import native_options
from support.fuzzing import fuzz_spec_count
from support.nearby_states import LazyStateSpace
from support.oracles.brute_force_orbits import all_permutations, reachable_states
from support.oracles.semantics_comparison import SemanticsComparison
from support.oracles.smt_comparison import SmtComparison, first_states_with_steps

from modelcheck.compiler.checks.driver import ORDER_DIAGNOSTICS
from modelcheck.compiler.pipeline import lower
from modelcheck.engines.options import OptLevel
from modelcheck.engines.symmetry_group import permute_state, symmetry_group
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.passes.normal_form import normalise
from modelcheck.proofs.one_size.encoding.encoder import encode_system
from modelcheck.proofs.smt.integers import BitVectorEncoding
from modelcheck.results.verdict import Limits
from modelcheck.runner.drivers.native import explore
from modelcheck.runner.drivers.python import Options
from modelcheck.runner.spec_loading import build_program
from modelcheck.source.diagnostic import SpecError

SPEC = """\
from dataclasses import dataclass
from enum import Enum
from modelcheck import Spec, Symmetric, action, require
class Node(Symmetric, size=3): ...
class Level(Enum):
    HIGH = 1
    LOW = 0
@dataclass(frozen=True)
class Send:
    to: Node
    body: int
@dataclass(frozen=True)
class Timer:
    delay: int
@dataclass
class Peer:
    me: Node
    calls: int = 0
    def others(self):
        return [p for p in Node if p != self.me]
    def probe(self, p, src):
        if p == src:
            return []
        return [ITEM(p, 2), ITEM(p, 1)]
    def handle(self, src: Node) -> list[TYPE]:
        self.calls += 1
        if src == self.me:
            return [ITEM(src, 0)]
        rank = {p: 0 if p == self.me else 1 if p == src else 2 for p in Node}
        out: list[TYPE] = []
PRODUCER
        return out
class S(Spec):
    nodes: dict[Node, Peer] = {n: Peer(n) for n in Node}
    links: dict[tuple[Node, Node], list[int]] = {(a, b): [] for a in Node for b in Node}
    inbox: dict[Node, list[int]] = {n: [] for n in Node}
    log: list[int] = []
    last: tuple[Node, Node] | None = None
    def send(self, a, b, m):
        self.links[a, b].append(m)
    def redirect(self, a: Node, b: Node, m: int):
        b = a
        self.inbox[b].append(m)
    def send_all(self, me, out):
CONSUMER
    @action
    def step(self, me: Node, src: Node):
        require(self.last is None)
        self.last = (me, src)
        self.send_all(me, self.nodes[me].handle(src))
"""
BROADCAST = "out += [ITEM(p, rank[p]) for p in Node]"
PRODUCERS = (
    BROADCAST,
    "out = [ITEM(src, 3)] + out + [ITEM(p, 1) for p in self.others()]",
    "out.extend(ITEM(p, n) for p in Node for n in [2, 1])",
    "out += [ITEM(p, n) for n in range(2) for p in {src, self.me}]",
    "out += [ITEM(p, n) for p, n in rank.items()] if self.calls else []",
    "for p in Node:\n if p == src: continue\n out.append(ITEM(p, 2))\n out.append(ITEM(p, 0))",
    "for p in self.others():\n out.extend(self.probe(p, src))",
    "for p in Node:\n q = p\n item = ITEM(q, rank[p])\n out.append(item)",
    "ns = list(rank.values())\nns.sort()\nout += [ITEM(src, n) for n in ns]",
    "ns = list(rank.values())\nns.sort(key=lambda n: -n)\nout.append(ITEM(src, ns[0]))",
    "out.append(ITEM(src, max({Level.LOW, Level.HIGH}, key=lambda e: e.value).value))",
)
ASYMMETRIC_PRODUCERS = (
    "out += [ITEM(src, rank[p]) for p in Node]",
    "out += [ITEM(p, rank[q]) for p in Node for q in Node]",
    "out += [ITEM(p, rank[q]) for q in Node for p in Node]",
    "out += [ITEM(p, rank[q]) for p, q in {(src, r) for r in Node}]",
    "out += [ITEM(src if p == self.me else p, rank[p]) for p in Node]",
    "out += [ITEM(p, n) for p, n in rank.items() for p in [src]]",
    "for p in Node:\n out.append(ITEM(p, 2))\n out.append(ITEM(src, 0))",
    "for p in Node:\n n = rank[p]\n if n == 0: p = src\n out.append(ITEM(p, n))",
    "for p in Node:\n out.append(ITEM(p, len(out)))",
    "for p in Node:\n out.append(ITEM(p, 1))\n break",
    "for p in Node:\n out = [ITEM(p, 1)]",
    "q = src\nfor p in Node:\n out.append(ITEM(q, rank[p]))\n q = p",
    "two = [ITEM(p, rank[p]) for p in Node]\nfor p in Node:\n out += two\n out.append(ITEM(p, 3))",
    "ns = list(rank.values())\nif self.calls > 1: ns.sort()\nout.append(ITEM(src, ns[0]))",
    "ns = list(rank.values())\nns.sort(key=lambda n: n % 2)\nout.append(ITEM(src, ns[0]))",
    "ns = [0]\nns.sort()\nfor p in Node: ns.append(rank[p])\nout.append(ITEM(src, ns[1]))",
    "ps = list(Node)\nout.append(ITEM(max(ps, key=lambda p: rank[p] > 0), 1))",
    "ps = [p for p in Node if p == p]\nout.append(ITEM(ps[0], 1))",
    "out.append(next(ITEM(p, 1) for p in Node if 2 // rank[p] if p == src))",
)
SEND = "self.send(me, to, m)"
CONSUMERS = (
    SEND,
    "self.inbox[to].append(m)",
    "queue = self.links[me, to]\nif len(queue) < 2: queue.append(m)",
    "require(len(self.inbox[to]) < 4)\nself.inbox[to].append(m)",
    "self.send(me, to, len(self.inbox[to]))\nself.inbox[to] = [m]",
)
ASYMMETRIC_CONSUMERS = (
    "self.log.append(m)",
    "self.inbox[me].append(m)",
    "self.inbox[to].append(len(self.inbox[me]))",
    "self.send(me, to, m)\nself.send(me, me, m)",
    "if m == 1: to = me\nself.send(me, to, m)",
    "self.redirect(me, to, m)",
    "self.send(me, to, m)\nif m == 1: return",
)
TIMER = "self.log.append(len(self.inbox[me]))\n   for p in Node: self.send(me, p, delay)"
STYLES = {  # an item's constructor, its type, and the head of the loop that sends it
    "pairs": ("", "tuple[Node, int]", "for to, m in out:"),
    "records": ("Send", "Send", "for e in out:\n   to, m = e.to, e.body"),
    "effects": (
        "Send",
        "Send | Timer",
        f"for e in out:\n match e:\n  case Timer(delay):\n   {TIMER}\n  case Send(to, m):",
    ),
}


def spec_text(style, producers, consumer):
    item, type_, loop = STYLES[style]
    if style == "effects":
        producers = [f"{producer}\nout.append(Timer(3))" for producer in producers]
    text = SPEC.replace("PRODUCER", indent("\n".join(producers), " " * 8))
    text = text.replace("CONSUMER", indent(f"{loop}\n{indent(consumer, '   ')}", " " * 8))
    return text.replace("ITEM", item).replace("TYPE", type_)


def compile_unless_order_matters(text):
    try:
        return lower(load_spec_file(Path("spec.py"), {}, text=text), "S")
    except SpecError as error:
        if all(isinstance(diagnostic, ORDER_DIAGNOSTICS) for diagnostic in error.diagnostics):
            return None
        raise


def count_orbits(program):
    """Count the orbits of CPython's states, which must be closed under permutation."""
    states = set(reachable_states(program))
    group = list(all_permutations(symmetry_group(program.module)))
    orbits = {frozenset(permute_state(state, each) for each in group) for state in states}
    assert len(group) == 6
    assert len(states) > 1
    assert set().union(*orbits) == states
    return len(orbits)


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("index", range(len(PRODUCERS)))
def test_a_symmetric_handler_is_newly_compiled(index):
    style, consumer = [*STYLES][index % len(STYLES)], CONSUMERS[index % len(CONSUMERS)]
    spec = compile_unless_order_matters(spec_text(style, [PRODUCERS[index]], consumer))
    assert spec is not None
    assert spec.is_newly_compiled
    assert count_orbits(build_program(spec)) == 3  # no step yet; `me` is `src`, or is not
    assert SemanticsComparison(LazyStateSpace(spec)).compare_states(1).errors == 0


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("style", "producer", "consumer"),
    [
        *(("pairs", producer, SEND) for producer in ASYMMETRIC_PRODUCERS),
        *(("records", BROADCAST, consumer) for consumer in ASYMMETRIC_CONSUMERS),
        ("effects", "for p in Node: out.append(Timer(rank[p]))", SEND),
        ("effects", "for p in Node:\n out.append(Send(p, 1))\n out.append(Timer(0))", SEND),
        ("effects", BROADCAST, "self.log.append(m)"),
        ("pairs", "pass", "for p in Node: self.redirect(me, p, 1 if p == me else 0)"),
    ],
)
def test_a_nearly_symmetric_handler_is_not_compiled(style, producer, consumer):
    assert compile_unless_order_matters(spec_text(style, [producer], consumer)) is None


@pytest.mark.thorough_except("5")
@pytest.mark.parametrize("seed", range(fuzz_spec_count(8)))
def test_the_reduced_search_finds_the_orbits_of_the_unreduced_one(seed):
    rng = Random(seed)  # noqa: S311
    producers = rng.choices(PRODUCERS * 8 + ASYMMETRIC_PRODUCERS, k=2)
    consumer = rng.choice(CONSUMERS * 4 + ASYMMETRIC_CONSUMERS)
    spec = compile_unless_order_matters(spec_text(rng.choice([*STYLES]), producers, consumer))
    if spec is None:
        assert not {*producers, consumer} <= {*PRODUCERS, *CONSUMERS}
        return
    program = build_program(spec)
    options = Options(Limits(states=100), keep_going=True)
    reduced = explore(program, options, native_options(opt_level=OptLevel.NONE))
    assert reduced.statistics.distinct == count_orbits(program)


WRAPPED = """\
from typing import Annotated
from annotated_types import MaxLen
from modelcheck import Spec, Symmetric, action, require
class Node(Symmetric, size=3): ...
def send(me, src):
    return [(TARGET, m) for p in Node for m in [p == me, False]]
def optional(me, src):
    if me == src:
        return None
    return send(me, src)
def functional(me, src):
    if me == src:
        return False, []
    return True, send(me, src)
class S(Spec):
    inbox: dict[Node, Annotated[list[bool], MaxLen(2)]] = {n: [] for n in Node}
    flag: bool = False
    @action
    def step(self, me: Node, src: Node):
        require(not self.inbox[me])
BODY
        for to, m in out:
            self.inbox[to].append(m)
"""
UNWRAPPINGS = (
    "out = optional(me, src) or []",
    "self.flag, out = functional(me, src)",
    "out = optional(me, src)\nif out is None: return",
    "out = None\nif me != src: out = send(me, src)\nif not out: return",
    "out = functional(me, src)[1]",
    "require(me != src)\nout = list([(TARGET, p == me) for p in Node] if me != src else None)",
    "pair = (send(me, src), 1) if me != src else ([], 0)\nout, _ = pair",
)


def compile_wrapped(body, target="p"):
    text = WRAPPED.replace("BODY", indent(body, " " * 8)).replace("TARGET", target)
    return compile_unless_order_matters(text)


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("body", UNWRAPPINGS)
def test_a_list_keeps_its_partial_order_when_optional_or_in_a_tuple(body):
    assert compile_wrapped(body, target="src") is None
    spec = compile_wrapped(body)
    assert spec.is_newly_compiled
    assert count_orbits(build_program(spec)) == 2
    assert SemanticsComparison(LazyStateSpace(spec)).compare_states(1).errors == 0


@pytest.mark.thorough_except(
    "self.flag = (optional(me, src) or [(me, True)])[0][1]",
    "self.flag = functional(me, src)[1][0][1]",
)
@pytest.mark.parametrize(
    "observation",
    [
        "self.flag = (optional(me, src) or [(me, True)])[0][1]",
        "self.flag = functional(me, src)[1][0][1]",
        "self.flag = optional(me, src) == optional(src, me)",
        "self.flag = functional(me, src) == functional(src, me)",
        "self.flag = [(1, tuple(send(me, src)))][0][1][0][1]",
        "nested = ((1, tuple(send(me, src))), ())\nself.flag = nested[0][1][0][1]",
        "maybe = optional(me, src)\nif maybe:\n maybe[0] = (me, True)\n out = maybe",
        "maybe = optional(me, src)\nif maybe:\n maybe.pop()\n out = maybe",
        "for p in Node:\n _, more = functional(p, src)\n out += more",
        "for p in Node: out += optional(p, src) or []",
    ],
)
def test_a_tuple_or_optional_does_not_hide_the_order_of_its_list(observation):
    assert compile_wrapped(f"out = [(me, True)]\n{observation}") is None


@pytest.mark.thorough
@pytest.mark.parametrize("body", UNWRAPPINGS[:2])
def test_the_back_ends_take_an_unordered_list_that_is_optional_or_in_a_tuple(body):
    spec = compile_wrapped(body)
    options = Options(Limits(states=100), keep_going=True)
    reduced = explore(build_program(spec), options, native_options(opt_level=OptLevel.NONE))
    assert reduced.statistics.distinct == 2
    comparison = SmtComparison(encode_system(normalise(spec.module), BitVectorEncoding()))
    comparison.compare_states(first_states_with_steps(spec.module, 1))


BOUNDED = """\
from typing import Annotated
from annotated_types import MaxLen
from modelcheck import Spec, Symmetric, action, require
class Node(Symmetric, size=2): ...
class S(Spec):
    inbox: dict[Node, Annotated[list[bool], MaxLen(3)]] = {n: [] for n in Node}
    @action
    def step(self, me: Node):
        require(not self.inbox[me])
        out = [(me, True)]
        out.extend((p, m) for p in Node for m in [True, False])
        for to, m in out:
            self.inbox[to].append(m)
"""


@pytest.mark.thorough
def test_the_smt_encoding_keeps_the_order_of_the_messages_for_one_target():
    module = compile_unless_order_matters(BOUNDED).module
    comparison = SmtComparison(encode_system(normalise(module), BitVectorEncoding()))
    comparison.compare_states(first_states_with_steps(module, 1))
