"""Generate random protocols whose invariants need lemmas.

An action usually requires the effect of an earlier one, and effects are rarely undone. So many
claims hold only because of the history, and are not inductive on their own.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from fuzz.source.draw import Lines, RandomSource, indented
from fuzz.source.specs import HEADER, GeneratedSpec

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
class Effect:
    """A statement executed by process `p`, its postcondition `fact`, and its guard."""

    text: str
    fact: str
    condition: str = ""


@dataclass(frozen=True)
class FieldTemplate:
    """A field, with its updates and other predicates about it, over processes `p` and `q`.

    `PHASE` is a placeholder for one phase, the same throughout an effect.
    """

    declared: str
    start: str
    effects: tuple[Effect, ...]
    facts: tuple[str, ...]
    unsafe_effects: tuple[Effect, ...]
    """Updates that may raise or exceed a bound."""


SETS: Final = (
    FieldTemplate(
        "phase: dict[Proc, Phase]",
        "{p: Phase.IDLE for p in Proc}",
        (
            Effect(
                "self.phase[p] = PHASE", "self.phase[p] == PHASE", "self.phase[p] == Phase.IDLE"
            ),
            Effect(
                "self.phase[p] = Phase.DONE",
                "self.phase[p] == Phase.DONE",
                "self.phase[p] == Phase.BUSY",
            ),
        ),
        ("self.phase[p] == self.phase[q]", "all(self.phase[r] != PHASE for r in Proc)"),
        (),
    ),
    FieldTemplate(
        "notes: set[Note]",
        "set()",
        (
            Effect("self.notes.add(Note(p, PHASE))", "Note(p, PHASE) in self.notes"),
            Effect(
                "self.notes.add(Note(p, oneof(Phase)))", "any(n.sender == p for n in self.notes)"
            ),
        ),
        ("any(n.says == PHASE for n in self.notes)",),
        (),
    ),
    FieldTemplate(
        "heard: set[Proc]",
        "set()",
        (
            Effect("self.heard.add(p)", "p in self.heard"),
            Effect("self.heard |= {p, q}", "p in self.heard", "p not in self.heard"),
        ),
        ("len(self.heard) == len(Proc)", "len(self.heard) * 2 > len(Proc)"),
        (Effect("self.heard.remove(p)", "p not in self.heard"),),
    ),
    FieldTemplate(
        "known: dict[Proc, set[Proc]]",
        "{p: {p} for p in Proc}",
        (
            Effect("self.known[p].add(q)", "len(self.known[p]) > 1", "p != q"),
            Effect(
                "self.known[p] |= self.known[q]", "len(self.known[p]) > 1", "len(self.known[q]) > 1"
            ),
        ),
        ("self.known[p] >= self.known[q]", "p in self.known[p]"),
        (Effect("self.known[q].remove(p)", "p not in self.known[q]"),),
    ),
    FieldTemplate(
        "leader: Proc | None",
        "None",
        (
            Effect("self.leader = p", "self.leader == p", "self.leader in {None, p}"),
            Effect("self.leader = oneof({p, q})", "self.leader in {p, q}"),
        ),
        ("self.leader == q",),
        (),
    ),
    FieldTemplate(
        "turn: Annotated[int, Interval(ge=0, le=2)]",
        "0",
        (
            Effect("self.turn += 1", "self.turn > 0", "self.turn < 2"),
            Effect("self.turn = 2", "self.turn == 2", "self.turn == 0"),
        ),
        ("self.turn < len(Proc)",),
        (Effect("self.turn += 1", "3 // self.turn > 1"),),
    ),
    FieldTemplate(
        "chosen: dict[Proc, Phase]",
        "{}",
        (
            Effect("self.chosen[p] = PHASE", "self.chosen.get(p) == PHASE", "p not in self.chosen"),
            Effect("self.chosen[p] = oneof(Phase)", "p in self.chosen"),
        ),
        ("len(self.chosen) == len(Proc)", "self.chosen.get(p) == self.chosen.get(q)"),
        (Effect("del self.chosen[q]", "self.chosen[p] == PHASE"),),
    ),
)

_LOG: Final = FieldTemplate(
    "log: Annotated[list[Proc], MaxLen(2)]",
    "[]",
    (
        Effect("self.log.append(p)", "p in self.log", "len(self.log) < 2"),
        Effect("self.log = [p]", "self.log == [p]", "not self.log"),
    ),
    ("len(self.log) == 2", "self.log[:1] == [p]"),
    (Effect("self.log.append(p)", "self.log[0] == p"),),
)


@dataclass(frozen=True)
class ProtocolVocabulary:
    """The building blocks of a protocol. `names` maps method parameters to their sorts."""

    declared: str
    fields: tuple[FieldTemplate, ...]
    names: Mapping[str, str]
    assumed: Lines = ()


PROCESSES: Final = ProtocolVocabulary(DECLARED, (*SETS, _LOG), {"p": "Proc", "q": "Proc"})

_CLAIMS: Final = 4


def random_protocol(rng: RandomSource, world: ProtocolVocabulary = PROCESSES) -> GeneratedSpec:
    """Generate a protocol class named `Made`, valid for any size of `Proc`."""
    names, fields = world.names, rng.sample(world.fields, 3, 4)
    chosen = [
        _fill_effect_phase(rng, effect)
        for each in fields
        for effect in rng.sample(each.effects, 1, rng.pick((1, 1, 2)))
    ]
    chosen += [
        _fill_effect_phase(rng, effect)
        for each in fields
        for effect in each.unsafe_effects
        if rng.one_in(8)
    ]
    facts = [each.fact for each in chosen]
    others = facts + [_fill_phase(rng, fact) for each in fields for fact in each.facts]
    start = ["@init", "def start(self) -> None:"]
    start += [f"    self.{each.declared.split(':')[0]} = {each.start}" for each in fields]
    parts = [
        [each.declared for each in fields],
        start,
        *([world.assumed] if world.assumed else []),
        *(
            _random_action(rng, names, index, each, facts[:index], others)
            for index, each in enumerate(chosen)
        ),
        *(_random_invariant(rng, names, index, facts, others) for index in range(_CLAIMS)),
        _random_step_invariant(rng, names, others),
    ]
    text = "\n\n".join("\n".join(indented(each)) for each in parts)
    return GeneratedSpec(f"{HEADER}{world.declared}{_CLASS}{text}\n", "Made")


def _fill_phase(rng: RandomSource, text: str) -> str:
    return text.replace("PHASE", f"Phase.{rng.pick(('BUSY', 'DONE', 'IDLE'))}")


def _fill_effect_phase(rng: RandomSource, effect: Effect) -> Effect:
    return Effect(
        *_fill_phase(rng, f"{effect.text}\n{effect.fact}\n{effect.condition}").split("\n")
    )


def _random_action(
    rng: RandomSource,
    names: Mapping[str, str],
    number: int,
    effect: Effect,
    before: list[str],
    others: list[str],
) -> Lines:
    """Generate an action that usually requires the postcondition of an earlier one."""
    guards = [rng.pick(before)] if before and rng.with_high_probability() else []
    guards += [f"not ({rng.pick(others)})"] if rng.one_in(4) else []
    guards += [effect.condition] if effect.condition else []
    body = [*(f"require({each})" for each in guards), effect.text]
    return _render_method(names, "@action", f"act_{number}", "None", body)


def _random_invariant(
    rng: RandomSource, names: Mapping[str, str], number: int, facts: list[str], others: list[str]
) -> Lines:
    """Generate an invariant, usually that one effect implies an earlier one."""
    if rng.one_in(3):
        disjuncts = [
            f"not ({each})" if rng.one_in(2) else f"({each})" for each in rng.sample(others, 2, 3)
        ]
    else:
        first, *then = reversed(rng.sample(facts, 2, 3))
        disjuncts = [f"not ({first})", *(f"({each})" for each in then)]
    kind = "@invariant(lemma=True)" if rng.one_in(8) else "@invariant"
    return _render_method(
        names, kind, f"claim_{number}", "bool", [f"return {' or '.join(disjuncts)}"]
    )


def _random_step_invariant(rng: RandomSource, names: Mapping[str, str], facts: list[str]) -> Lines:
    """Generate a step invariant that a fact is stable, possibly under a condition."""
    fact, *others = rng.sample(facts, 1, 2)
    disjuncts = [f"not ({fact})".replace("self", "old(self)"), f"({fact})"]
    disjuncts += [f"({each})" for each in others]
    return _render_method(
        names, "@step_invariant", "steps", "bool", [f"return {' or '.join(disjuncts)}"]
    )


def _render_method(
    names: Mapping[str, str], kind: str, name: str, return_type: str, body: Lines
) -> Lines:
    """Render a method with the parameters that its body mentions."""
    named = [each for each in names if re.search(rf"\b{each}\b", "\n".join(body))]
    parameters = "".join(f", {each}: {names[each]}" for each in named)
    return [kind, f"def {name}(self{parameters}) -> {return_type}:", *indented(body)]
