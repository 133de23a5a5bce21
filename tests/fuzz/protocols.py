"""Generate random protocols whose invariants need lemmas.

An action usually requires the effect of an earlier one, and effects are rarely undone. So many
claims hold only because of the history, and are not inductive on their own.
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
    """Generated."""

'''


@dataclass(frozen=True)
class Deed:
    """A statement executed by process `p`, its postcondition `fact`, and its guard."""

    text: str
    fact: str
    condition: str = ""


@dataclass(frozen=True)
class Field:
    """A field, with its updates and other predicates about it, over processes `p` and `q`.

    `PHASE` is a placeholder for one phase, the same throughout an effect.
    """

    declared: str
    start: str
    deeds: tuple[Deed, ...]
    facts: tuple[str, ...]
    careless: tuple[Deed, ...]
    """Updates that may raise or exceed a bound."""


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
    """The building blocks of a protocol. `names` maps method parameters to their sorts."""

    declared: str
    fields: tuple[Field, ...]
    names: Mapping[str, str]
    assumed: Lines = ()


PROCESSES: Final = World(DECLARED, (*SETS, _LOG), {"p": "Proc", "q": "Proc"})

_CLAIMS: Final = 4


def protocol(rng: Pen, world: World = PROCESSES) -> MadeUp:
    """Generate a protocol class named `Made`, valid for any size of `Proc`."""
    names, fields = world.names, rng.some(world.fields, 3, 4)
    chosen = [
        _of_a_phase(rng, effect)
        for each in fields
        for effect in rng.some(each.deeds, 1, rng.pick((1, 1, 2)))
    ]
    chosen += [
        _of_a_phase(rng, effect) for each in fields for effect in each.careless if rng.one_in(8)
    ]
    facts = [each.fact for each in chosen]
    others = facts + [_phase(rng, fact) for each in fields for fact in each.facts]
    start = ["@init", "def start(self) -> None:"]
    start += [f"    self.{each.declared.split(':')[0]} = {each.start}" for each in fields]
    parts = [
        [each.declared for each in fields],
        start,
        *([world.assumed] if world.assumed else []),
        *(
            _action(rng, names, index, each, facts[:index], others)
            for index, each in enumerate(chosen)
        ),
        *(_claim(rng, names, index, facts, others) for index in range(_CLAIMS)),
        _of_steps(rng, names, others),
    ]
    text = "\n\n".join("\n".join(indented(each)) for each in parts)
    return MadeUp(f"{HEADER}{world.declared}{_CLASS}{text}\n", "Made")


def _phase(rng: Pen, text: str) -> str:
    return text.replace("PHASE", f"Phase.{rng.pick(('BUSY', 'DONE', 'IDLE'))}")


def _of_a_phase(rng: Pen, effect: Deed) -> Deed:
    return Deed(*_phase(rng, f"{effect.text}\n{effect.fact}\n{effect.condition}").split("\n"))


def _action(
    rng: Pen,
    names: Mapping[str, str],
    number: int,
    effect: Deed,
    before: list[str],
    others: list[str],
) -> Lines:
    """Generate an action that usually requires the postcondition of an earlier one."""
    guards = [rng.pick(before)] if before and rng.mostly() else []
    guards += [f"not ({rng.pick(others)})"] if rng.one_in(4) else []
    guards += [effect.condition] if effect.condition else []
    body = [*(f"require({each})" for each in guards), effect.text]
    return _method(names, "@action", f"act_{number}", "None", body)


def _claim(
    rng: Pen, names: Mapping[str, str], number: int, facts: list[str], others: list[str]
) -> Lines:
    """Generate an invariant, usually that one effect implies an earlier one."""
    if rng.one_in(3):
        disjuncts = [
            f"not ({each})" if rng.one_in(2) else f"({each})" for each in rng.some(others, 2, 3)
        ]
    else:
        first, *then = reversed(rng.some(facts, 2, 3))
        disjuncts = [f"not ({first})", *(f"({each})" for each in then)]
    kind = "@invariant(lemma=True)" if rng.one_in(8) else "@invariant"
    return _method(names, kind, f"claim_{number}", "bool", [f"return {' or '.join(disjuncts)}"])


def _of_steps(rng: Pen, names: Mapping[str, str], facts: list[str]) -> Lines:
    """Generate a step invariant that a fact is stable, possibly under a condition."""
    fact, *others = rng.some(facts, 1, 2)
    disjuncts = [f"not ({fact})".replace("self", "old(self)"), f"({fact})"]
    disjuncts += [f"({each})" for each in others]
    return _method(names, "@step_invariant", "steps", "bool", [f"return {' or '.join(disjuncts)}"])


def _method(names: Mapping[str, str], kind: str, name: str, return_type: str, body: Lines) -> Lines:
    """Render a method with the parameters that its body mentions."""
    named = [each for each in names if re.search(rf"\b{each}\b", "\n".join(body))]
    parameters = "".join(f", {each}: {names[each]}" for each in named)
    return [kind, f"def {name}(self{parameters}) -> {return_type}:", *indented(body)]
