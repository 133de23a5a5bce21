"""Generate operations on strings and on enums that derive from `int` or `str`."""

from __future__ import annotations

from fuzz.source.draw import RandomSource
from modelcheck.ir.types import EnumType, StrType, literal_type


def random_mood_type(rng: RandomSource) -> EnumType:
    """Generate a plain enum, one with values, or strings that look like other values."""
    members = ("GOOD", "IDLE", "BUSY")[: rng.pick((2, 3))]
    strings = literal_type(("IDLE", rng.pick(("", "None", "ä\n")), "Proc1")[: len(members)])
    kinds = (
        EnumType("Mood", members),
        EnumType("Mood", members, values=(0, 3, rng.pick((2, 4)))[: len(members)]),
        EnumType("Mood", members, values=("", "b", "a")[: len(members)]),
        strings,
        StrType(members=strings.members),
    )
    return rng.pick(kinds)


def render_member(type_: EnumType, member: str) -> str:
    return repr(member) if isinstance(type_, StrType) else f"{type_.name}.{member}"


def random_round_trip(rng: RandomSource, text: str, type_: EnumType) -> str:
    """Generate an expression that equals `text`, through a conversion and its inverse."""
    if not isinstance(type_, StrType):
        return rng.pick((f"{type_.name}({text}.value)", f"{type_.name}[{text}.name]"))
    trips = [f"{text}[:]", f"str({text})", f"({text} or '')"]
    if type_.is_literal and text.startswith("self."):
        trips += [f"({text} + '_ack').removesuffix('_ack')", f"('%s!' % {text})[:-1]"]
    return rng.pick(trips)


def random_member_condition(rng: RandomSource, text: str, type_: EnumType) -> str:
    member = render_member(type_, rng.pick(type_.members))
    tests = [f"{text} {rng.pick(('==', '!='))} {member}"]
    if isinstance(type_, StrType):
        grown = f"(({text} if FAST else 'I') + {text})"
        tests += [f"{text} < {member}", f"len({text}) > 3", f"'L' in {text}", f"bool({text})"]
        tests += [f"{grown}.endswith({member})", f"{grown}[1:] >= {text}"]
    elif type_.values:
        value = rng.pick(type_.values)
        tests += [f"{text} <= {member}", f"{text} == {value!r}", f"{text} + {value!r} > {value!r}"]
    else:
        tests += [tests[0], f"{text}.value > 0"]
    return f"({rng.pick(tests)})"
