"""Generate `@init` and actions, with parameters, guards and updates that make progress."""

from __future__ import annotations

from dataclasses import replace

from fuzz.source import expressions, statements
from fuzz.source.declarations import Var, annotation, either
from fuzz.source.draw import Lines, Pen, indented
from fuzz.source.scalars import called
from fuzz.source.scope import Scope
from fuzz.source.updates import change, whole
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
    Type,
    UnionType,
)


def init(rng: Pen, scope: Scope) -> Lines:
    """Generate the `@init` method, which assigns every field."""
    rng.choices = 2
    body: Lines = []
    init_scope = replace(scope, vars=(), helpers=(), chooses=True, total=True, depth=2)
    world = scope.world
    for var in (*world.fields, *([world.ghost] if world.ghost else [])):
        body.append(f"{var.text} = {whole(rng, init_scope, var)}")
    if rng.one_in(8):
        inner = replace(_after_progress(scope), helpers=(), depth=2)
        body.append(_weak(rng, inner))
    return ["@init", f"def {rng.fresh('start')}(self) -> None:", *indented(body)]


def _weak(rng: Pen, scope: Scope) -> str:
    """Generate a guard that is usually true."""
    first = expressions.expr(rng, scope, BOOL)
    return f"require({first} or {expressions.expr(rng, scope.after_test(first), BOOL)})"


def action(rng: Pen, scope: Scope, index: int, action_count: int) -> tuple[Lines, str]:
    """Generate action number `index` of `action_count`; return its source and name.

    Each action makes progress on its own share of the fields.
    """
    name = rng.named("act", ("start", "step", "init", "change"))
    if index == 0:
        plain = Stir(rng, scope, 0, 1, most=2)
        lines = plain.lines(2, 3)
        return _shown(name, plain.given, lines), name
    parameters, guards = _parameters(rng, scope) if rng.one_in(2) else ([], [])
    rng.choices = 2
    progress = Stir(rng, scope, index, action_count, most=0 if parameters else rng.number(1, 2))
    updates = progress.lines(1, 2)
    parameters = [*parameters, *progress.given]
    rng.choices = 2 if len(parameters) < 2 else 1  # a pair has many values
    inner = replace(
        scope.with_vars(*parameters), steps=True, chooses=True, lowers=True, depth=rng.depth(3)
    )
    body = list(guards)
    if rng.one_in(6):
        body.append(_weak(rng, replace(inner, depth=2)))
        inner = inner.after_test(body[-1])
    if rng.one_in(2):
        more, after = statements.block(rng, _after_progress(inner), rng.number(0, 2))
        body += updates + more
    else:
        more, after = statements.block(rng, inner, rng.number(1, 2))
        body += more + updates
        after = _after_progress(after)
    if scope.world.ghost is not None and rng.one_in(3):
        body += _ghost(rng, after, scope.world.ghost)
    if rng.one_in(8):
        test = expressions.expr(rng, after, BOOL)
        body += [f"if {test}:", "    return"]
        after = after.after_test(test)
        more, after = statements.block(rng, after, 1)
        body += more
    return _shown(name, parameters, body), name


def _shown(name: str, parameters: list[Var], body: Lines) -> Lines:
    parameter_text = "".join(f", {each.text}: {annotation(each.type)}" for each in parameters)
    return ["@action", f"def {name}(self{parameter_text}) -> None:", *indented(body)]


def _after_progress(scope: Scope) -> Scope:
    bags = [each.root for each in scope.vars if isinstance(each.type, BagType)]
    unions = [each.root for each in scope.vars if isinstance(each.type, UnionType)]
    return scope.without([each for each in (*bags, *unions) if each])


def _ghost(rng: Pen, scope: Scope, ghost: Var) -> Lines:
    update = change(rng, replace(scope, chooses=False), ghost)
    return [f"if {update.test}:", *indented(update.lines)] if update.test else update.lines


def _parameters(rng: Pen, scope: Scope) -> tuple[list[Var], Lines]:
    """Generate parameters, and the membership guards that bound record parameters."""
    world = scope.world
    plain: list[Type] = [
        *world.sorts,
        world.enum,
        BOOL,
        IntType(0, 2),
        UnionType((world.sorts[1], NONE)),
        either(rng, world),
    ]
    if world.net is not None and rng.one_in(3):
        return _of_net(rng, world.net)
    boxes = [each for each in world.fields if _is_box(each)]
    if boxes and rng.one_in(2):
        box = rng.pick(boxes)
        assert isinstance(box.type, MapType)
        assert isinstance(box.type.value, SetType)
        owner, member = (
            Var(rng.fresh("q"), box.type.key),
            Var(rng.fresh("m"), box.type.value.element),
        )
        return [owner, member], [f"require({member.text} in {box.text}[{owner.text}])"]
    return [Var(rng.fresh("q"), rng.pick(plain)) for _ in range(rng.number(0, 1))], []


def _is_box(var: Var) -> bool:
    match var.type:
        case MapType(_, SetType(RecordType())):
            return var.total
        case _:
            return False


def _of_net(rng: Pen, net: Var) -> tuple[list[Var], Lines]:
    assert isinstance(net.type, SetType | BagType)
    packet = net.type.element
    if isinstance(packet, UnionType) and rng.one_in(2):
        packet = rng.pick(packet.options)
    member = Var(rng.fresh("m"), packet)
    guards = [f"require({member.text} in {net.text})"]
    if rng.one_in(2):
        guards = [f"require({member.text} in {net.text} and {rng.pick(('FAST', 'LIMIT > 1'))})"]
    taken = f"{net.text}.remove({member.text})"
    if isinstance(net.type, BagType):
        taken = f"del {net.text}[{member.text}]"
    return [member], [*guards, *([taken] if rng.one_in(2) else [])]


class Stir:
    """Generates in-bounds updates that change the state, adding parameters as needed."""

    def __init__(self, rng: Pen, scope: Scope, turn: int, turns: int, *, most: int) -> None:
        self.given: list[Var] = []
        self._pen = rng
        # These lines may follow others that zeroed a count or narrowed a union.
        plain = _after_progress(scope)
        self._scope = replace(plain, depth=1, chooses=False, helpers=())
        fields = [each for each in scope.world.fields if _can_stir(each)]
        self._fields = fields[turn::turns] or fields
        self._most = most

    def lines(self, least: int, most: int) -> Lines:
        """Generate between `least` and `most` updates, each to a different field."""
        rng = self._pen
        return [
            self._line(each) for each in rng.some(self._fields, min(least, len(self._fields)), most)
        ]

    def _line(self, var: Var) -> str:
        match var.type:
            case IntType(0, int(high)):
                return f"{var.text} = ({var.text} + 1) % {high + 1}"
            case SetType(element, frozen=False):
                return f"{var.text} ^= {{{self._value(element)}}}"
            case MapType(key, value, frozen=False) if var.total:
                at = Var(f"{var.text}[{self._value(key)}]", value)
                return self._line(at)
            case MapType(key, value, frozen=False):
                return f"{var.text}[{self._value(key)}] = {self._value(value)}"
            case ListType(element, most):
                return f"{var.text} = ([{self._value(element)}] + {var.text})[:{most}]"
            case BagType(element, most):
                at = f"{var.text}[{self._value(element)}]"
                return f"{at} = min({at} + 1, {most})"
            case _:
                return f"{var.text} = {self._value(var.type)}"

    def _value(self, type_: Type) -> str:
        if len(self.given) < self._most and _is_listed(type_):
            fields = [each.root for each in self._scope.world.fields]
            self.given.append(Var(self._pen.named("q", fields), type_))
            return self.given[-1].text
        if isinstance(type_, RecordType) and self._pen.mostly():
            return called(type_, [self._value(part) for _, part in type_.fields])
        return expressions.expr(self._pen, self._scope.with_vars(*self.given), type_, fresh=True)


def _can_stir(var: Var) -> bool:
    match var.type:
        case SetType(frozen=frozen) | MapType(frozen=frozen):
            return not frozen
        case ListType() | BagType() | IntType() | EnumType() | SortType():
            return True
        case BoolType():
            return True
        case UnionType():
            return _is_listed(var.type)
        case RecordType():
            return True
        case _:
            return False


def _is_listed(type_: Type) -> bool:
    """Return whether a parameter of this type needs no container to bound it."""
    match type_:
        case UnionType(options):
            return all(map(_is_listed, options))
        case SortType() | EnumType() | BoolType() | NoneType():
            return True
        case IntType(low):
            return low is not None
        case _:
            return False
