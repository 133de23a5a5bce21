"""Generate the declarations of a spec: sorts, enums, records, constants and fields."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace

from fuzz.source.draw import Lines, RandomSource, indented
from fuzz.source.values.strings import random_mood_type
from modelcheck.ir.types import (
    BOOL,
    NONE,
    BagType,
    EnumType,
    IntType,
    ListType,
    MapType,
    RecordType,
    SetType,
    SortType,
    StrType,
    Type,
    UnionType,
    literal_type,
    show_type,
    tuple_type,
)
from modelcheck.ir.values import is_tuple


@dataclass(frozen=True)
class Var:
    """A variable or access path, with its source `text`.

    `root` is the field that contains it. A `total` dict always has every element of its key sort.
    """

    text: str
    type: Type
    root: str = ""
    total: bool = False
    is_assignable: bool = False
    """A local that may be reassigned."""
    is_narrowed: bool = False
    """A test has narrowed its type."""


@dataclass(frozen=True)
class Declarations:
    """The declarations of a spec, before its methods."""

    sorts: tuple[SortType, ...]
    enum: EnumType
    item: SortType
    mood: EnumType
    """A second sort and enum, whose indexes and names collide with those of the first."""
    big: int | None
    """In a few specs, an integer near a machine-word limit that some bounds are based on."""
    records: tuple[RecordType, ...]
    constants: tuple[Var, ...]
    declared: tuple[str, ...]
    """The source of the constants."""
    fields: tuple[Var, ...] = ()
    ghost: Var | None = None
    net: Var | None = None
    """The field whose members bound record parameters."""
    infers_ack: bool = False
    """Whether the record `Ack` is a `collections.namedtuple`, without field types."""


def render_annotation(type_: Type, *, bounded: bool = True) -> str:
    """Render a type annotation: with bounds for a field, without for a local."""

    def inner(part: Type) -> str:
        return render_annotation(part, bounded=bounded)

    match type_:
        case IntType(low, high):
            unbounded = not bounded or low is None
            return "int" if unbounded else f"Annotated[int, Interval(ge={low}, le={high})]"
        case SetType(element, frozen):
            return f"{'frozenset' if frozen else 'set'}[{inner(element)}]"
        case MapType(key, value, frozen):
            return f"{'Map' if frozen else 'dict'}[{inner(key)}, {inner(value)}]"
        case ListType(element, most):
            plain = f"list[{inner(element)}]"
            return f"Annotated[{plain}, MaxLen({most})]" if bounded else plain
        case BagType(element, most):
            plain = f"Counter[{inner(element)}]"
            return f"Annotated[{plain}, Interval(le={most})]" if bounded and most else plain
        case UnionType(options):
            return " | ".join(inner(option) for option in options)
        case RecordType(name, fields) if is_tuple(name):
            return f"tuple[{', '.join(inner(part) for _, part in fields)}]"
        case _:
            return show_type(type_)


def optional(type_: Type) -> UnionType:
    return UnionType((type_, NONE))


_BIG = (2**31, 2**32, 2**62, 2**63 - 1, 2 - 2**63, 2**64)


def random_declarations(rng: RandomSource, *, with_symmetry: bool = False) -> Declarations:
    """Generate declarations; `with_symmetry`, no constant distinguishes two of the processes."""
    processes = 3 if with_symmetry else rng.pick((2, 2, 3, 2, 3, 1))
    sorts = (
        SortType("Proc", processes, symmetric=True),
        SortType("Rank", rng.pick((2, 2, 3)), symmetric=False),
    )
    enum = EnumType("Phase", ("IDLE", "BUSY", "DONE", "LOST")[: rng.pick((2, 2, 3, 4))])
    item = SortType("Item", rng.pick((2, 2, 3)), symmetric=True)
    mood = random_mood_type(rng)
    big = rng.pick(_BIG) if rng.one_in(16) else None
    declared = _random_constants(rng, (*sorts, item), enum, with_symmetry=with_symmetry)
    world = Declarations(sorts, enum, item, mood, big, (), *declared)
    world = replace(world, records=_random_record_types(rng, world), infers_ack=rng.one_in(12))
    return _add_random_fields(rng, world)


def _random_constants(
    rng: RandomSource, sorts: tuple[SortType, ...], enum: EnumType, *, with_symmetry: bool
) -> tuple[tuple[Var, ...], tuple[str, ...]]:
    proc, rank, item = sorts
    limit = rng.number(2, 3)
    drawn = [str(rng.number(0, 2)) for _ in range(proc.size)]
    weights = ", ".join(drawn[:1] * proc.size if with_symmetry else drawn)
    declared = (
        f"LIMIT: Final[int] = {limit}",
        "HALF: Final[int] = LIMIT // 2 + 1",
        f"FAST: Final[bool] = {rng.one_in(2)}",
        f"START: Final = {enum.name}.{rng.pick(enum.members)}",
        "FIRST: Final = one(Proc)",
        "LEADER: Final = one(Rank)",
        "OTHER: Final = one(Item)",
        f"WEIGHT: Final = each(Proc, ({weights}{',' if proc.size == 1 else ''}))",
        "STEPS: Final = (1, 2, 2)",
    )
    constants = (
        Var("LIMIT", IntType(limit, limit)),
        Var("HALF", IntType(1, limit)),
        Var("FAST", BOOL),
        Var("START", enum),
        Var("FIRST", proc),
        Var("LEADER", rank),
        Var("OTHER", item),
        Var("WEIGHT", MapType(proc, IntType(0, 2), frozen=True), total=True),
    )
    return constants, declared


def _random_int_type(rng: RandomSource, world: Declarations) -> IntType:
    if world.big is not None and rng.with_high_probability():
        return IntType(world.big - 2, world.big)
    return IntType(0, rng.number(1, 3))


def _random_scalar_type(rng: RandomSource, world: Declarations) -> Type:
    return rng.pick(
        [*world.sorts, world.enum, BOOL, _random_int_type(rng, world), world.item, world.mood]
    )


def random_colliding_union(rng: RandomSource, world: Declarations) -> UnionType:
    """Generate a union whose members have colliding indexes or names."""
    (proc, rank), mood = world.sorts, world.mood
    pairs: tuple[tuple[Type, Type], ...] = (
        (proc, rank),
        (world.enum, literal_type(mood.members) if isinstance(mood, StrType) else mood),
        (rank, world.enum),
        (proc, world.item),
    )
    return UnionType(rng.pick(pairs))


def _random_record_types(rng: RandomSource, world: Declarations) -> tuple[RecordType, ...]:
    """Generate record types that cannot compare equal: their lengths or first fields differ."""
    proc, rank = world.sorts

    def part() -> Type:
        others: list[Type] = [
            _random_int_type(rng, world),
            rng.pick((world.enum, world.mood)),
            BOOL,
            optional(rng.pick(world.sorts)),
            SetType(proc, frozen=True),
            MapType(rank, _random_int_type(rng, world), frozen=True),
            IntType(-1, 1),
            random_colliding_union(rng, world),
        ]
        return rng.pick(others)

    message = RecordType("Msg", (("source", proc), ("body", part())))
    short = (("target", rng.pick(world.sorts)),)
    kind: Type = rng.pick((world.enum, BOOL))
    alike = (("target", world.item), ("kind", kind))
    ack = RecordType("Ack", rng.pick((short, short, alike)))
    ballot = RecordType(
        "Ballot",
        (("number", IntType(0, 2)), ("by", rank), ("seen", _random_ordered_type(rng, rank))),
    )
    last: tuple[Type, ...] = (ballot, message, ack, optional(ack), UnionType((message, ack)))
    stamped = RecordType(
        "Stamped", (("at", rng.pick(last)), ("a", part()), ("b", BOOL), ("of", proc))
    )
    return (message, ack, ballot, stamped)


def _random_ordered_type(rng: RandomSource, rank: SortType) -> Type:
    return rng.pick((IntType(0, 1), rank))


def _add_random_fields(rng: RandomSource, world: Declarations) -> Declarations:
    fields: list[Var] = []

    def add(name_hint: str, type_: Type, *, total: bool = False) -> Var:
        name = rng.fresh_or_odd_name(name_hint, ("action", "start", "step"))
        fields.append(Var(f"self.{name}", type_, name, total=total))
        return fields[-1]

    message, ack, ballot, stamped = world.records
    packet: Type = rng.pick((message, UnionType((message, ack)), ack, stamped))
    net = add("net", rng.pick((SetType(packet), SetType(packet), BagType(packet, 2))))
    add("count", _random_int_type(rng, world))
    kinds = rng.sample(range(_FIELD_SHAPES), *((1, 3) if rng.is_brief else (4, 6)))
    for kind in kinds:
        _add_field(rng, world, kind, add)
    ghost = None
    if rng.one_in(2):
        held = rng.pick((SetType(rng.pick(world.sorts)), IntType(0, 3), SetType(ballot)))
        ghost = Var("self.ghost", held, "ghost")
    return replace(world, fields=tuple(fields), ghost=ghost, net=net)


_FIELD_SHAPES = 20


def _add_field(rng: RandomSource, world: Declarations, kind: int, add: _AddField) -> None:
    """Add a field with the type shape numbered `kind`."""
    proc, rank = world.sorts
    message, ack, ballot, _ = world.records
    sort, other = (rng.pick((proc, rank, proc, rank, world.item)) for _ in range(2))
    number = _random_int_type(rng, world)
    plain = _random_scalar_type(rng, world)
    match kind:
        case 18 | 19:
            pair = tuple_type((sort, rng.pick((BOOL, number))))
            add("pairs", rng.pick((SetType(pair), MapType(pair, plain), ListType(pair, 2))))
        case 0:
            add("flag", BOOL)
        case 1:
            add("phase", rng.pick((world.enum, world.mood)))
        case 2:
            add(
                "leader", optional(rng.pick([*world.sorts, world.enum, world.mood, ballot, number]))
            )
        case 3:
            add("seen", SetType(rng.pick([sort, world.enum, ballot, number, optional(sort)])))
        case 4:
            add("state", MapType(sort, plain), total=True)
        case 5:
            add("heard", MapType(sort, SetType(rng.pick([other, number]))), total=True)
        case 6:
            add("table", MapType(sort, plain))
        case 7:
            add("grid", MapType(sort, MapType(other, plain)), total=True)
        case 8:
            element = rng.pick([sort, rank, number, ballot, world.enum, optional(rank)])
            add("log", ListType(element, rng.number(2, 3)))
        case 9:
            element = rng.pick([rank, number, proc])
            add("queue", MapType(sort, ListType(element, 2)), total=True)
        case 10:
            add("bag", BagType(rng.pick([sort, world.enum, ack]), rng.number(1, 2)))
        case 11:
            add("bags", MapType(sort, BagType(rng.pick([other, world.enum]), 2)), total=True)
        case 12:
            add("frozen", rng.pick([SetType(sort, frozen=True), MapType(sort, plain, frozen=True)]))
        case 13:
            inner = rng.pick([SetType(other, frozen=True), MapType(rank, BOOL, frozen=True)])
            add("views", rng.pick([SetType(inner), MapType(sort, inner), optional(inner)]))
        case 14:
            add("last", rng.pick([message, ballot, optional(message), UnionType((message, ack))]))
        case 15:
            add("rows", ListType(SetType(sort), 2))
        case 16:
            add("either", _random_container_type(rng, random_colliding_union(rng, world), plain))
        case _:
            held = rng.pick([SetType(sort), ListType(rank, 2), MapType(sort, BOOL)])
            add("maybe", optional(held))


def _random_container_type(rng: RandomSource, held: Type, plain: Type) -> Type:
    maps = (MapType(plain, held), MapType(held, plain))
    return rng.pick((held, held, SetType(held), *maps, BagType(held, 2), ListType(held, 2)))


class _AddField:
    """The signature of the callback that adds a field."""

    def __call__(self, name_hint: str, type_: Type, *, total: bool = False) -> Var:
        raise NotImplementedError


def render_declarations(world: Declarations, used: str) -> str:
    """Render the declarations that the source text `used` refers to, transitively."""
    needed: Lines = []
    for name, lines in reversed(list(_declaration_sources(world))):
        text = "\n".join(lines)
        if re.search(rf"\b{name}\b", used):
            needed.insert(0, text)
            used += text
    return "\n".join(needed)


def _declaration_sources(world: Declarations) -> Iterator[tuple[str, Lines]]:
    """Yield (name, source) for each declaration, in dependency order."""
    for sort in (*world.sorts, world.item):
        base = "Symmetric" if sort.symmetric else "Ordered"
        head = f"class {sort.name}({base}, size={sort.size}):"
        yield sort.name, [head, '    """A sort."""', "", ""]
    for enum in (world.enum, world.mood):
        values = enum.values or range(len(enum.members))
        members = [f"{each} = {value!r}" for each, value in zip(enum.members, values, strict=True)]
        mixin = f"{type(values[0]).__name__}, " if enum.values else ""
        if type(enum) is EnumType:
            yield enum.name, [f"class {enum.name}({mixin}Enum):", *indented(members), "", ""]
    for constant in world.declared:
        yield constant.split(":")[0], [constant]
    for record in world.records:
        parts = [f"{name}: {render_annotation(type_)}" for name, type_ in record.fields]
        methods = indented(_METHODS.get(record.name, []))
        if record.name == "Ack" and world.infers_ack:
            names = [name for name, _ in record.fields]
            yield "Ack", [f"Ack = namedtuple('Ack', {names})"]
            continue
        yield record.name, ["", "", f"class {record.name}(NamedTuple):", *indented(parts), *methods]
    yield "Spec", ["", ""]


_METHODS = {
    "Msg": ["", "def is_from(self, p: Proc) -> bool:", "    return self.source == p"],
    "Ballot": [
        "",
        "def above(self, other: Ballot) -> bool:",
        "    if self.number != other.number:",
        "        return self.number > other.number",
        "    return self.by > other.by",
    ],
}
