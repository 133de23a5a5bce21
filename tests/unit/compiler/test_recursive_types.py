"""Type inference gives up on a type that grows without bound, and only on such a type."""

from itertools import permutations

import pytest

import modelcheck
from modelcheck.compiler.tiers import select_tier
from modelcheck.loader.spec_file import load_spec_file

SPEC = """
from modelcheck import Spec, action, init, invariant

{classes}

class S(Spec):
    turns: int = 0

    @init
    def start(self) -> None:
        {start}

    @action
    def turn(self) -> None:
        self.turns = (self.turns + 1) % 3

    @invariant
    def few(self) -> bool:
        return self.turns < 2
"""


def plain_class(name, fields):
    parameters = ", ".join(f"{field}=None" for field in fields)
    stores = "; ".join(f"self.{field} = {field}" for field in fields)
    return f"class {name}:\n    def __init__(self, {parameters}): {stores}\n"


LINKED_LIST = SPEC.format(
    classes=plain_class("Link", ["before", "after"]),
    start="self.head = last = Link()\n"
    "        for _ in range(8): last.after = Link(last); last = last.after",
)
LETTERS = "abcdefghi"
SHAPES = {
    "graph": (
        "class N:\n    def __init__(self): self.into = []; self.out = {}",
        "self.a = N(); self.b = N(); self.a.out[1] = self.b; self.b.into.append(self.a)",
    ),
    "wide tree": (
        plain_class("N", LETTERS),
        "; ".join(["self.root = N()", *(f"self.root.{x} = N()" for x in LETTERS)]),
    ),
    "classes that all refer to each other": (
        "".join(plain_class(x.upper(), LETTERS) for x in LETTERS),
        "; ".join(
            [f"self.{x} = {x.upper()}()" for x in LETTERS]
            + [f"self.{x}.{y} = self.{y}" for x, y in permutations(LETTERS, 2)]
        ),
    ),
    "constant tree": (
        (
            "from collections import namedtuple\nP = namedtuple('P', 'l r')\n"
            "def tree(n): return P(tree(n - 1), tree(n - 1)) if n else None\nTREE = tree(8)"
        ),
        "self.n = len(TREE)",
    ),
    "dict": ("", "self.d = {}; self.d['l'] = self.d; self.d['r'] = [self.d]"),
    "list": ("", "self.xs = []; self.xs.append(self.xs); self.xs.append({1: self.xs})"),
    "local tuple": ("", "t = None\n        for _ in range(2): t = (t, t, t)"),
}


def load(write, classes, start):
    path = write("spec.py", SPEC.format(classes=classes, start=start))
    return select_tier(load_spec_file(path, {}), "S")


@pytest.mark.thorough
def test_a_doubly_linked_list_is_checked_on_the_python_tier(mc, write):
    done = mc("check", write("spec.py", LINKED_LIST))
    assert done.code == 12
    assert "[MC225]" in done.flat


@pytest.mark.thorough
@pytest.mark.parametrize("shape", SHAPES)
def test_a_type_that_contains_itself_is_not_compiled(write, shape):
    assert [reason.code for reason in load(write, *SHAPES[shape]).reasons] == ["MC225"]


def test_a_deep_but_finite_type_is_compiled(write):
    start = "a = (0, 0); b = (a, a); c = (b, b); d = (c, c); e = (d, d); self.t = (e, e)"
    assert not load(write, "", start).reasons


@pytest.mark.thorough
def test_a_finite_type_with_thousands_of_parts_is_compiled(write):
    levels = (f"t{n + 1} = (t{n}, t{n}, t{n}, t{n}, t{n})" for n in range(5))
    assert not load(write, "", "; ".join(["t0 = 0", *levels, "self.t = t5"])).reasons


def test_a_special_method_is_not_to_be_renamed_to_a_keyword(write):
    classes = plain_class("N", "a") + "    def __del__(self): pass"
    (reason,) = load(write, classes, "self.n = N(1)").reasons
    assert "rename that to `del_`" in reason.help


BLOCKS = """
from __future__ import annotations
from dataclasses import dataclass
from modelcheck import Spec, action, final, oneof, require

@dataclass(frozen=True)
class Block:
    round: int
    {parent}

class S(Spec):
    blocks: {blocks}
    last: int = 0

    @action
    def propose(self) -> None:
        require(len(self.blocks) < 4)
        {propose}

    @final
    def done(self) -> bool:
        return len(self.blocks) == 4
"""
RECURSIVE = {
    "parent": "parent: Block | None",
    "blocks": "set[Block] = {Block(0, None)}",
    "propose": "self.blocks.add(Block(len(self.blocks), oneof(self.blocks)))",
}
TO_ROOT = "while tip.parent is not None: tip = tip.parent\n        "
REWRITES = {
    "key": {
        "parent": "parent: int | None",
        "blocks": "dict[int, Block] = {0: Block(0, None)}",
        "propose": "n = len(self.blocks); self.blocks[n] = Block(n, oneof(self.blocks.keys()))",
    },
    "tuple": {
        "parent": "",
        "blocks": "set[tuple[Block, ...]] = {(Block(0),)}",
        "propose": "self.blocks.add((*oneof(self.blocks), Block(len(self.blocks))))",
    },
}


@pytest.mark.thorough
@pytest.mark.parametrize("rewrite", REWRITES)
def test_the_rewrites_for_a_recursive_record_compile_and_keep_its_states(write, rewrite):
    original = modelcheck.check(write("original.py", BLOCKS.format(**RECURSIVE)))
    (reason,) = original.not_compiled
    assert rewrite in reason.help
    path = write("rewritten.py", BLOCKS.format(**REWRITES[rewrite]))
    rewritten = modelcheck.check(path, engine="native")
    assert original.figures.distinct == rewritten.figures.distinct == 1 + 1 + 2 + 6


@pytest.mark.parametrize(
    ("use", "codes"),
    [
        ("for block in self.blocks: self.last = block.round", ["MC187"]),
        ("self.last = len(hex(tip.round))", ["MC134"]),
        ("tip = max(self.blocks, key=lambda block: block.round)", ["MC186"]),
        (f"{TO_ROOT}self.last = tip.round", []),
        (f"{TO_ROOT}self.last = int(0.7**self.last)", ["MC135"]),
    ],
)
def test_a_recursive_record_hides_no_limit_in_the_code_that_uses_it(write, use, codes):
    propose = f"tip = oneof(self.blocks)\n        {use}"
    path = write("spec.py", BLOCKS.format(**RECURSIVE | {"propose": propose}))
    reasons = select_tier(load_spec_file(path, {}), "S").reasons
    assert [reason.code for reason in reasons] == ["MC225", *codes]
