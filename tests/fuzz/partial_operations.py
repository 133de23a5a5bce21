"""Generate protocols with partial operations, for proofs over any number of processes.

Fields are nested and emptied dicts, optional records and sets of options.  Random expressions
read them with lookups that may raise, choices that may have no options, short circuits, and
records whose integers are out of bounds.  A second set of fields has lists, queues, bags, tuples
and unions, which are also read with `least`, `fail` and a recursive helper.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from math import prod
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from fuzz.protocols import Effect, FieldTemplate, ProtocolVocabulary, random_protocol
from fuzz.source.draw import RandomSource
from fuzz.source.specs import GeneratedSpec
from modelcheck.compiler.pipeline import lower
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.source.diagnostic import SpecError

_DECLARED: Final = """
class Proc(Symmetric, size=2): ...


class Phase(Enum):
    IDLE = 0
    BUSY = 1
    DONE = 2


Small = Annotated[int, Interval(ge=0, le=1)]


class Note(NamedTuple):
    sender: Proc
    number: Small


class Count(NamedTuple):
    number: Small


FIRST: Final = one(Proc)
COUNTS: Final = frozenset({Count(0), Count(3)})
"""

_MAX_BRANCHING: Final = 100
"""Choices in nested loops can have so many outcomes that the search takes minutes."""

# In templates, `<bool>`, `<int>` and so on stand for random expressions of that kind.  `<x>` and
# `<c>` are the process and the phase that a comprehension in the template binds.


@dataclass(frozen=True)
class _FieldTemplates:
    """A field: its initial values, the statements that write it, and templates that read it."""

    declared: str
    starts: tuple[str, ...]
    writes: tuple[str, ...]
    reads: dict[str, tuple[str, ...]]


_SHAPES: Final = (
    _FieldTemplates(
        "votes: dict[Proc, Small]",
        ("{}", "{x: 0 for x in Proc}", "{FIRST: 1}"),
        (
            "self.votes = {}",
            "self.votes[p] = 1",
            "self.votes[p] = <int>",
            "self.votes = {<x>: 1 for <x> in <procs>}",
            "require(p in self.votes); del self.votes[p]",
        ),
        {
            "bool": ("<proc> in self.votes",),
            "int": (
                "self.votes[<proc>]",
                "self.votes.get(<proc>, <int>)",
                "min((self.votes[<x>] for <x> in <procs>), default=1)",
                "max(self.votes.values(), default=0)",
            ),
            "procs": ("set(self.votes)",),
        },
    ),
    _FieldTemplates(
        "acks: dict[Proc, dict[Proc, bool]]",
        (
            "{}; self.acks[FIRST] = {}",
            "{}",
            "{x: {} for x in Proc}",
            "{x: {y: False for y in Proc} for x in Proc}",
        ),
        (
            "self.acks = {}",
            "self.acks = {}; self.acks[p] = {}",
            "self.acks[p] = {q: True}",
            "self.acks[p] = {<x>: True for <x> in Proc}",
            "require(p in self.acks); self.acks[p][q] = <bool>",
        ),
        {
            "bool": (
                "(p in self.acks and <proc> in self.acks[p])",
                "(p in self.acks and self.acks[p].get(<proc>, False))",
                "self.acks[<proc>][<proc>]",
                "all(len(self.acks[<x>]) == len(Proc) for <x> in self.acks)",
            ),
            "procs": ("set(self.acks)", "set(self.acks[<proc>])"),
        },
    ),
    _FieldTemplates(
        "last: Note | None",
        ("None", "Note(FIRST, 0)"),
        ("self.last = None", "self.last = <note>", "self.last = <note> if <bool> else None"),
        {
            "bool": ("self.last is None", "self.last == <note>"),
            "int": ("(0 if self.last is None else self.last.number)",),
            "note": ("(<note> if self.last is None else self.last)",),
        },
    ),
    _FieldTemplates(
        "inbox: dict[Proc, Note | None]",
        ("{}", "{x: None for x in Proc}"),
        ("self.inbox = {}", "self.inbox[p] = None", "self.inbox[p] = <note>"),
        {
            "bool": ("self.inbox[<proc>] is None", "self.inbox.get(<proc>) == <note>"),
            "int": ("max((n.number for n in self.inbox.values() if n is not None), default=0)",),
            "note": ("the((n for n in self.inbox.values() if n is not None), default=<note>)",),
        },
    ),
    _FieldTemplates(
        "options: dict[Phase, set[bool]]",
        (
            "{Phase.IDLE: {True}, Phase.BUSY: {False}, Phase.DONE: set()}",
            "{Phase.IDLE: {False, True}, Phase.BUSY: set()}",
        ),
        (
            "self.options[<phase>] = set()",
            "self.options[<phase>] = {<bool>}",
            "self.options = {<c>: {<bool>} for <c> in Phase if <bool>}",
        ),
        {
            "bool": ("True in self.options[<phase>]", "<phase> in self.options"),
            "bool choice": (
                "oneof(self.options[<phase>])",
                "any(oneof(self.options[<c>]) for <c> in Phase)",
                "(False in (oneof(self.options[<c>]) for <c> in Phase))",
            ),
        },
    ),
    _FieldTemplates(
        "heard: set[Proc]",
        ("set()", "{FIRST}", "set(oneof(subsets(Proc)))"),
        ("self.heard.add(p)", "self.heard = set()", "self.heard = <procs> | <procs>"),
        {"bool": ("<proc> in self.heard",), "procs": ("set(self.heard)",)},
    ),
)

_COLLECTION_HELPERS: Final = """
from modelcheck import least


def parity(n: int) -> int:
    return 0 if n <= 0 else 1 - parity(n - 1)
"""
_COLLECTIONS: Final = (
    _FieldTemplates(
        "log: Annotated[list[Small], MaxLen(3)]",
        ("[]", "[1, 0]"),
        (
            *("self.log.append(<int>)", "self.log = [<int>, *self.log[:2]]"),
            *("self.log[-1] = <int>", "self.log = self.log[<int> :]"),
            "require(self.log); self.log.pop()",
        ),
        {
            "bool": ("<int> in self.log", "self.log[: <int>] == [1]"),
            "int": ("len(self.log)", "self.log[<int> - 1]", "max(self.log, default=0)"),
        },
    ),
    _FieldTemplates(
        "queues: dict[Proc, Annotated[deque[Note], MaxLen(2)]]",
        ("{x: deque() for x in Proc}",),
        (
            "require(len(self.queues[p]) < 2); self.queues[p].append(<note>)",
            "for x in Proc: self.queues[x].appendleft(Note(p, 1))",
            "require(self.queues[p]); self.queues[q].append(self.queues[p].popleft())",
        ),
        {
            "bool": ("<note> in self.queues[p]", "self.queues[p] == self.queues[<proc>]"),
            "note": ("(self.queues[p][0] if self.queues[p] else <note>)",),
            "procs": ("{n.sender for n in self.queues[<proc>]}",),
        },
    ),
    _FieldTemplates(
        "bag: Annotated[Counter[Proc], Interval(le=2)]",
        ("Counter()",),
        ("self.bag[p] += 1", "self.bag[p] = <int>", "require(self.bag[p]); self.bag[p] -= 1"),
        {"bool": ("self.bag[<proc>] > 0",), "int": ("self.bag[<proc>]", "self.bag.total()")},
    ),
    _FieldTemplates(
        "pairs: set[tuple[Proc, Small]]",
        ("set()", "{(FIRST, 0), (FIRST, 1)}"),
        ("self.pairs |= {(p, <int>), (q, 0)}", "self.pairs -= {(p, 0), (<proc>, <int>)}"),
        {
            "bool": ("{(p, 0), (<proc>, <int>)} <= self.pairs",),
            "int": ("least({n for _, n in self.pairs} | {<int>})",),
        },
    ),
    _FieldTemplates(
        "held: Note | Count",
        ("Count(0)", "Note(FIRST, 1)"),
        ("self.held = <note>", "self.held = self.held._replace(number=<int>)"),
        {
            "bool": ("self.held._replace(number=0) == <note>", "(<bool> or fail('no case'))"),
            "int": ("self.held.number", "parity(self.held.number + <int>)"),
        },
    ),
)

_COMMON: Final = {
    "bool": (
        "<int> > <int>",
        "<int> == 1",
        "(<bool> or <bool>)",
        "(<bool> and <bool>)",
        "(not <bool>)",
        "any(<bool> for <x> in <procs>)",
        "all(<bool> for <c> in Phase)",
        "any(k.number > <int> for k in COUNTS)",
    ),
    "bool choice": (
        "oneof(<x> == p for <x> in <procs>)",
        "any(oneof(<procs>) == <x> for <x> in Proc)",
        "len(oneof(subsets({<note>, Note(p, 2)}))) > 1",
    ),
    "int": (
        "<note>.number",
        "(<int> if <bool> else <int>)",
        "min([<int>, 1], default=<int>)",
        "max(<int> for <x> in <procs>)",
    ),
    "int choice": ("oneof((<int>, 1))", "oneof(<int> for <x> in <procs>)"),
    "procs": ("{<x> for <x> in Proc if <bool>}", "(<procs> - {<proc>})"),
    "procs choice": ("set(oneof(subsets(<procs>, min=1)))",),
    "note": ("Note(<proc>, <int>)",),
    "note choice": ("oneof({<note>, Note(<proc>, 2)})",),
}
_LEAVES: Final = {
    "bool": ("self.hit", "True", "False"),
    "int": ("0", "1", "1", "2"),
    "procs": ("set(Proc)", "{<proc>}"),
    "note": ("Note(<proc>, 0)", "Note(<proc>, 1)"),
}


@dataclass(frozen=True)
class _Grammar:
    """Expands templates over the fields `shapes`, with the variables that are in scope."""

    rng: RandomSource
    shapes: Sequence[_FieldTemplates]
    may_choose: bool
    depth: int = 3
    procs: tuple[str, ...] = ("p", "p", "q", "FIRST")
    phases: tuple[str, ...] = ("Phase.IDLE", "Phase.BUSY", "Phase.DONE")

    def expand(self, template: str) -> str:
        """Return the template with a random expression in each hole."""
        x, c = self.rng.fresh_name("x"), self.rng.fresh_name("c")
        outer = replace(self, depth=self.depth - 1)
        inner = replace(
            outer,
            procs=(x,) if "<x>" in template else self.procs,
            phases=(c,) if "<c>" in template else self.phases,
        )
        # What a comprehension iterates over does not see its variable.
        text = re.sub(r"<x> in <procs>", lambda _: f"<x> in {outer.draw('procs')}", template)
        text = text.replace("<x>", x).replace("<c>", c)
        return re.sub(r"<(\w+)>", lambda hole: inner.draw(hole[1]), text)

    def draw(self, kind: str) -> str:
        """Return a random expression of a kind."""
        rng = self.rng
        if kind in {"proc", "phase"}:
            return rng.pick(self.procs if kind == "proc" else self.phases)
        if self.depth <= 0 or rng.one_in(5):
            return self.expand(rng.pick(_LEAVES[kind]))
        if self.may_choose and rng.may_choose():
            kind = f"{kind} choice"
        reads = [each for shape in self.shapes for each in shape.reads.get(kind, ())]
        return self.expand(rng.pick(reads if reads and rng.one_in(2) else _COMMON[kind]))


def random_partial_protocol(rng: RandomSource, *, with_collections: bool = False) -> GeneratedSpec:
    """Return a protocol over two of the fields above and a flag; `Proc` may have any size."""
    while True:
        if with_collections:
            spec = _random_candidate(rng, _COLLECTIONS, _DECLARED + _COLLECTION_HELPERS)
        else:
            spec = _random_candidate(rng, _SHAPES, _DECLARED)
        if _estimate_branching(ast.parse(spec.text)) > _MAX_BRANCHING:
            continue
        with TemporaryDirectory() as folder:
            path = Path(folder) / "generated.py"
            path.write_text(spec.text, encoding="utf-8")
            try:
                lower(load_spec_file(path, {}), spec.name)
            except SpecError:  # such as a choice in a loop over a set, or `require(False)`
                continue
        return spec


def _estimate_branching(node: ast.AST) -> int:
    """Estimate the outcomes of the widest statement, with three processes."""
    parts = [_estimate_branching(each) for each in ast.iter_child_nodes(node)]
    match node:
        case ast.Module() | ast.ClassDef() | ast.FunctionDef():
            return max(parts)
        case ast.Call(ast.Name("oneof" | "subsets")):
            return 3 * prod(parts)
        case ast.GeneratorExp() | ast.SetComp() | ast.DictComp():
            return prod(parts) ** 3
        case _:
            return prod(parts)


def _random_candidate(
    rng: RandomSource, options: Sequence[_FieldTemplates], declared: str
) -> GeneratedSpec:
    shapes = rng.sample(options, 2, 2)

    def statement(template: str) -> str:
        rng.choices = 2
        return _Grammar(rng, shapes, may_choose=True, depth=4).expand(template)

    def condition() -> str:
        return _Grammar(rng, shapes, may_choose=False).draw("bool")

    def field(shape: _FieldTemplates, fact: Callable[[], str]) -> FieldTemplate:
        effects = tuple(Effect(statement(each), fact()) for each in shape.writes)
        return FieldTemplate(shape.declared, rng.pick(shape.starts), effects, (condition(),), ())

    flag = _FieldTemplates("hit: bool", ("False",), ("self.hit = <bool>",) * 2, {})
    fields = (*(field(each, condition) for each in shapes), field(flag, lambda: "self.hit"))
    return random_protocol(rng, ProtocolVocabulary(declared, fields, {"p": "Proc", "q": "Proc"}))
