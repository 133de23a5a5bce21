"""Made-up protocols: processes tell each other things, and keep what they learn.

A step mostly asks for what another one has done, and little is taken back.  So many claims are
true, and only because of what was so before: an induction needs lemmas for them.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from fuzz.source.draw import Lines, Pen, indented
from fuzz.source.specs import HEADER, MadeUp

DECLARED: Final = '''
class Proc(Symmetric, size=2):
    """A process."""


class Phase(Enum):
    IDLE = 0
    BUSY = 1
    DONE = 2


class Note(NamedTuple):
    sender: Proc
    says: Phase
'''
_CLASS: Final = '''

class Made(Spec):
    """Made up."""

'''


@dataclass(frozen=True)
class Deed:
    """Something that a step of `p` does, after which `fact` is so."""

    text: str
    fact: str
    condition: str = ""


@dataclass(frozen=True)
class Field:
    """A field, with what is done to it, and what else can be said of it, of `p` and `q`.

    `PHASE` stands for a phase, the same in all of a deed.
    """

    declared: str
    start: str
    deeds: tuple[Deed, ...]
    facts: tuple[str, ...]
    careless: tuple[Deed, ...]
    """What raises in some states, or leaves a bound."""


SETS: Final = (
    Field(
        "phase: dict[Proc, Phase]",
        "{p: Phase.IDLE for p in Proc}",
        (
            Deed("self.phase[p] = PHASE", "self.phase[p] == PHASE", "self.phase[p] == Phase.IDLE"),
            Deed(
                "self.phase[p] = Phase.DONE",
                "self.phase[p] == Phase.DONE",
                "self.phase[p] == Phase.BUSY",
            ),
        ),
        ("self.phase[p] == self.phase[q]", "all(self.phase[r] != PHASE for r in Proc)"),
        (),
    ),
    Field(
        "notes: set[Note]",
        "set()",
        (
            Deed("self.notes.add(Note(p, PHASE))", "Note(p, PHASE) in self.notes"),
            Deed("self.notes.add(Note(p, oneof(Phase)))", "any(n.sender == p for n in self.notes)"),
        ),
        ("any(n.says == PHASE for n in self.notes)",),
        (),
    ),
    Field(
        "heard: set[Proc]",
        "set()",
        (
            Deed("self.heard.add(p)", "p in self.heard"),
            Deed("self.heard |= {p, q}", "p in self.heard", "p not in self.heard"),
        ),
        ("len(self.heard) == len(Proc)", "len(self.heard) * 2 > len(Proc)"),
        (Deed("self.heard.remove(p)", "p not in self.heard"),),
    ),
    Field(
        "known: dict[Proc, set[Proc]]",
        "{p: {p} for p in Proc}",
        (
            Deed("self.known[p].add(q)", "len(self.known[p]) > 1", "p != q"),
            Deed(
                "self.known[p] |= self.known[q]", "len(self.known[p]) > 1", "len(self.known[q]) > 1"
            ),
        ),
        ("self.known[p] >= self.known[q]", "p in self.known[p]"),
        (Deed("self.known[q].remove(p)", "p not in self.known[q]"),),
    ),
    Field(
        "leader: Proc | None",
        "None",
        (
            Deed("self.leader = p", "self.leader == p", "self.leader in {None, p}"),
            Deed("self.leader = oneof({p, q})", "self.leader in {p, q}"),
        ),
        ("self.leader == q",),
        (),
    ),
    Field(
        "turn: Annotated[int, Interval(ge=0, le=2)]",
        "0",
        (
            Deed("self.turn += 1", "self.turn > 0", "self.turn < 2"),
            Deed("self.turn = 2", "self.turn == 2", "self.turn == 0"),
        ),
        ("self.turn < len(Proc)",),
        (Deed("self.turn += 1", "3 // self.turn > 1"),),
    ),
    Field(
        "chosen: dict[Proc, Phase]",
        "{}",
        (
            Deed("self.chosen[p] = PHASE", "self.chosen.get(p) == PHASE", "p not in self.chosen"),
            Deed("self.chosen[p] = oneof(Phase)", "p in self.chosen"),
        ),
        ("len(self.chosen) == len(Proc)", "self.chosen.get(p) == self.chosen.get(q)"),
        (Deed("del self.chosen[q]", "self.chosen[p] == PHASE"),),
    ),
)

_LOG: Final = Field(
    "log: Annotated[list[Proc], MaxLen(2)]",
    "[]",
    (
        Deed("self.log.append(p)", "p in self.log", "len(self.log) < 2"),
        Deed("self.log = [p]", "self.log == [p]", "not self.log"),
    ),
    ("len(self.log) == 2", "self.log[:1] == [p]"),
    (Deed("self.log.append(p)", "self.log[0] == p"),),
)


@dataclass(frozen=True)
class World:
    """What protocols are made of; `names` are the arguments of methods, with their sorts."""

    declared: str
    fields: tuple[Field, ...]
    names: Mapping[str, str]
    assumed: Lines = ()


PROCESSES: Final = World(DECLARED, (*SETS, _LOG), {"p": "Proc", "q": "Proc"})

_CLAIMS: Final = 4


def protocol(pen: Pen, world: World = PROCESSES) -> MadeUp:
    """Make a protocol up; `Proc` may have any size, and the class is called `Made`."""
    names, fields = world.names, pen.some(world.fields, 3, 4)
    chosen = [
        _of_a_phase(pen, deed)
        for each in fields
        for deed in pen.some(each.deeds, 1, pen.pick((1, 1, 2)))
    ]
    chosen += [_of_a_phase(pen, deed) for each in fields for deed in each.careless if pen.one_in(8)]
    facts = [each.fact for each in chosen]
    others = facts + [_phase(pen, fact) for each in fields for fact in each.facts]
    start = ["@init", "def start(self) -> None:"]
    start += [f"    self.{each.declared.split(':')[0]} = {each.start}" for each in fields]
    parts = [
        [each.declared for each in fields],
        start,
        *([world.assumed] if world.assumed else []),
        *(_action(pen, names, at, each, facts[:at], others) for at, each in enumerate(chosen)),
        *(_claim(pen, names, at, facts, others) for at in range(_CLAIMS)),
        _of_steps(pen, names, others),
    ]
    text = "\n\n".join("\n".join(indented(each)) for each in parts)
    return MadeUp(f"{HEADER}{world.declared}{_CLASS}{text}\n", "Made")


def _phase(pen: Pen, text: str) -> str:
    return text.replace("PHASE", f"Phase.{pen.pick(('BUSY', 'DONE', 'IDLE'))}")


def _of_a_phase(pen: Pen, deed: Deed) -> Deed:
    return Deed(*_phase(pen, f"{deed.text}\n{deed.fact}\n{deed.condition}").split("\n"))


def _action(
    pen: Pen,
    names: Mapping[str, str],
    number: int,
    deed: Deed,
    before: list[str],
    others: list[str],
) -> Lines:
    """Give an action of `p` that mostly asks for what an earlier one does."""
    guards = [pen.pick(before)] if before and pen.mostly() else []
    guards += [f"not ({pen.pick(others)})"] if pen.one_in(4) else []
    guards += [deed.condition] if deed.condition else []
    body = [*(f"require({each})" for each in guards), deed.text]
    return _method(names, "@action", f"act_{number}", "None", body)


def _claim(
    pen: Pen, names: Mapping[str, str], number: int, facts: list[str], others: list[str]
) -> Lines:
    """Give a claim: mostly that something was done only after something else."""
    if pen.one_in(3):
        said = [
            f"not ({each})" if pen.one_in(2) else f"({each})" for each in pen.some(others, 2, 3)
        ]
    else:
        first, *then = reversed(pen.some(facts, 2, 3))
        said = [f"not ({first})", *(f"({each})" for each in then)]
    kind = "@invariant(lemma=True)" if pen.one_in(8) else "@invariant"
    return _method(names, kind, f"claim_{number}", "bool", [f"return {' or '.join(said)}"])


def _of_steps(pen: Pen, names: Mapping[str, str], facts: list[str]) -> Lines:
    """Give a claim that a fact stays so once it is, mostly under a condition."""
    fact, *others = pen.some(facts, 1, 2)
    said = [f"not ({fact})".replace("self", "old(self)"), f"({fact})"]
    said += [f"({each})" for each in others]
    return _method(names, "@step_invariant", "steps", "bool", [f"return {' or '.join(said)}"])


def _method(names: Mapping[str, str], kind: str, name: str, gives: str, body: Lines) -> Lines:
    """Give a method of the elements that its body names."""
    named = [each for each in names if re.search(rf"\b{each}\b", "\n".join(body))]
    given = "".join(f", {each}: {names[each]}" for each in named)
    return [kind, f"def {name}(self{given}) -> {gives}:", *indented(body)]
