"""Generate `@init` and actions, with parameters, guards and updates that make progress."""

from __future__ import annotations

from dataclasses import replace

from fuzz.source import expressions, statements
from fuzz.source.declarations import Var, random_colliding_union, render_annotation
from fuzz.source.draw import Lines, RandomSource, indented
from fuzz.source.scope import Scope
from fuzz.source.updates import random_replacement, random_update
from fuzz.source.values import scalars
from fuzz.source.values.scalars import render_record
from modelcheck.ir.types import (
    BOOL,
    NONE,
    BagType,
    BoolType,
    EnumType,
    IntType,
    ListType,
    MapType,
    NoneType,
    RecordType,
    SetType,
    SortType,
    StrType,
    Type,
    UnionType,
)


def random_init(rng: RandomSource, scope: Scope) -> Lines:
    """Generate the `@init` method, which assigns every field."""
    rng.choices = 2
    body: Lines = []
    init_scope = replace(scope, vars=(), helpers=(), chooses=True, total=True, depth=2)
    world = scope.world
    for var in (*world.fields, *([world.ghost] if world.ghost else [])):
        body.append(f"{var.text} = {random_replacement(rng, init_scope, var)}")
    if world.infers_ack:  # its field types come from its constructions
        ack = scalars.random_record(rng, replace(init_scope, depth=0), world.records[1])
        body.append(f"print({ack}, end='')")
    if rng.one_in(8):
        inner = replace(_without_bags_and_unions(scope), helpers=(), depth=2)
        body.append(_random_weak_guard(rng, inner))
    return ["@init", f"def {rng.fresh_name('start')}(self) -> None:", *indented(body)]


def _random_weak_guard(rng: RandomSource, scope: Scope) -> str:
    """Generate a guard that is usually true."""
    first = expressions.random_expr(rng, scope, BOOL)
    return f"require({first} or {expressions.random_expr(rng, scope.after_test(first), BOOL)})"


def random_action(
    rng: RandomSource, scope: Scope, index: int, action_count: int
) -> tuple[Lines, str]:
    """Generate action number `index` of `action_count`; return its source and name.

    Each action makes progress on its own share of the fields.
    """
    name = rng.fresh_or_odd_name("act", ("start", "step", "init", "change"))
    if index == 0:
        plain = ProgressGenerator(rng, scope, 0, 1, most=2)
        lines = plain.random_updates(2, 3)
        return _render_action(name, plain.parameters, lines), name
    parameters, guards = _random_parameters(rng, scope) if rng.one_in(2) else ([], [])
    rng.choices = 2
    progress = ProgressGenerator(
        rng, scope, index, action_count, most=0 if parameters else rng.number(1, 2)
    )
    updates = progress.random_updates(1, 2)
    parameters = [*parameters, *progress.parameters]
    rng.choices = 2 if len(parameters) < 2 else 1  # a pair has many values
    inner = replace(
        scope.with_vars(*parameters),
        may_mutate=True,
        chooses=True,
        may_decrement=True,
        depth=rng.max_depth(3),
    )
    body = list(guards)
    if rng.one_in(6):
        body.append(_random_weak_guard(rng, replace(inner, depth=2)))
        inner = inner.after_test(body[-1])
    if rng.one_in(2):
        more, after = statements.random_block(
            rng, _without_bags_and_unions(inner), rng.number(0, 2)
        )
        body += updates + more
    else:
        more, after = statements.random_block(rng, inner, rng.number(1, 2))
        body += more + updates
        after = _without_bags_and_unions(after)
    if scope.world.ghost is not None and rng.one_in(3):
        body += _random_ghost_update(rng, after, scope.world.ghost)
    if rng.one_in(8):
        test = expressions.random_expr(rng, after, BOOL)
        body += [f"if {test}:", "    return"]
        after = after.after_test(test)
        more, after = statements.random_block(rng, after, 1)
        body += more
    return _render_action(name, parameters, body), name


def _render_action(name: str, parameters: list[Var], body: Lines) -> Lines:
    parameter_text = "".join(
        f", {each.text}: {render_annotation(each.type)}" for each in parameters
    )
    return ["@action", f"def {name}(self{parameter_text}) -> None:", *indented(body)]


def _without_bags_and_unions(scope: Scope) -> Scope:
    bags = [each.root for each in scope.vars if isinstance(each.type, BagType)]
    unions = [each.root for each in scope.vars if isinstance(each.type, UnionType)]
    return scope.without_fields([each for each in (*bags, *unions) if each])


def _random_ghost_update(rng: RandomSource, scope: Scope, ghost: Var) -> Lines:
    update = random_update(rng, replace(scope, chooses=False), ghost)
    return [f"if {update.test}:", *indented(update.lines)] if update.test else update.lines


def _random_parameters(rng: RandomSource, scope: Scope) -> tuple[list[Var], Lines]:
    """Generate parameters, and the membership guards that bound record parameters."""
    world = scope.world
    plain: list[Type] = [
        *world.sorts,
        world.enum,
        BOOL,
        IntType(0, 2),
        UnionType((world.sorts[1], NONE)),
        random_colliding_union(rng, world),
    ]
    if world.net is not None and rng.one_in(3):
        return _random_message_parameter(rng, world.net)
    boxes = [each for each in world.fields if _is_mailbox(each)]
    if boxes and rng.one_in(2):
        box = rng.pick(boxes)
        assert isinstance(box.type, MapType)
        assert isinstance(box.type.value, SetType)
        owner, member = (
            Var(rng.fresh_name("q"), box.type.key),
            Var(rng.fresh_name("m"), box.type.value.element),
        )
        return [owner, member], [f"require({member.text} in {box.text}[{owner.text}])"]
    return [Var(rng.fresh_name("q"), rng.pick(plain)) for _ in range(rng.number(0, 1))], []


def _is_mailbox(var: Var) -> bool:
    match var.type:
        case MapType(_, SetType(RecordType())):
            return var.total
        case _:
            return False


def _random_message_parameter(rng: RandomSource, net: Var) -> tuple[list[Var], Lines]:
    assert isinstance(net.type, SetType | BagType)
    packet = net.type.element
    if isinstance(packet, UnionType) and rng.one_in(2):
        packet = rng.pick(packet.options)
    member = Var(rng.fresh_name("m"), packet)
    guards = [f"require({member.text} in {net.text})"]
    if rng.one_in(2):
        guards = [f"require({member.text} in {net.text} and {rng.pick(('FAST', 'LIMIT > 1'))})"]
    taken = f"{net.text}.remove({member.text})"
    if isinstance(net.type, BagType):
        taken = f"del {net.text}[{member.text}]"
    return [member], [*guards, *([taken] if rng.one_in(2) else [])]


class ProgressGenerator:
    """Generates in-bounds updates that change the state, adding parameters as needed."""

    def __init__(
        self, rng: RandomSource, scope: Scope, turn: int, turns: int, *, most: int
    ) -> None:
        self.parameters: list[Var] = []
        self._rng = rng
        # These lines may follow others that zeroed a count or narrowed a union.
        plain = _without_bags_and_unions(scope)
        self._scope = replace(plain, depth=1, chooses=False, helpers=())
        fields = [each for each in scope.world.fields if _supports_progress(each)]
        self._fields = fields[turn::turns] or fields
        self._most = most

    def random_updates(self, least: int, most: int) -> Lines:
        """Generate between `least` and `most` updates, each to a different field."""
        rng = self._rng
        return [
            self._random_update(each)
            for each in rng.sample(self._fields, min(least, len(self._fields)), most)
        ]

    def _random_update(self, var: Var) -> str:
        match var.type:
            case IntType(0, int(high)):
                return f"{var.text} = ({var.text} + 1) % {high + 1}"
            case SetType(element, frozen=False):
                return f"{var.text} ^= {{{self._random_value(element)}}}"
            case MapType(key, value, frozen=False) if var.total:
                at = Var(f"{var.text}[{self._random_value(key)}]", value)
                return self._random_update(at)
            case MapType(key, value, frozen=False):
                return f"{var.text}[{self._random_value(key)}] = {self._random_value(value)}"
            case ListType(element, most):
                return f"{var.text} = ([{self._random_value(element)}] + {var.text})[:{most}]"
            case BagType(element, most):
                at = f"{var.text}[{self._random_value(element)}]"
                return f"{at} = min({at} + 1, {most})"
            case _:
                return f"{var.text} = {self._random_value(var.type)}"

    def _random_value(self, type_: Type) -> str:
        if len(self.parameters) < self._most and _is_enumerable(type_):
            fields = [each.root for each in self._scope.world.fields]
            self.parameters.append(Var(self._rng.fresh_or_odd_name("q", fields), type_))
            return self.parameters[-1].text
        if isinstance(type_, RecordType) and self._rng.with_high_probability():
            return render_record(type_, [self._random_value(part) for _, part in type_.fields])
        return expressions.random_expr(
            self._rng, self._scope.with_vars(*self.parameters), type_, fresh=True
        )


def _supports_progress(var: Var) -> bool:
    match var.type:
        case SetType(frozen=frozen) | MapType(frozen=frozen):
            return not frozen
        case ListType() | BagType() | IntType() | EnumType() | SortType():
            return True
        case BoolType():
            return True
        case UnionType():
            return _is_enumerable(var.type)
        case RecordType():
            return True
        case _:
            return False


def _is_enumerable(type_: Type) -> bool:
    """Return whether a parameter of this type needs no container to bound it."""
    match type_:
        case UnionType(options):
            return all(map(_is_enumerable, options))
        case StrType(is_literal=is_literal):
            return is_literal
        case SortType() | EnumType() | BoolType() | NoneType():
            return True
        case IntType(low):
            return low is not None
        case _:
            return False
