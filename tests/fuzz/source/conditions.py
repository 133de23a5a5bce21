"""Generate Boolean expressions: comparisons, membership, quantifiers and narrowing tests."""

from __future__ import annotations

from fuzz.source import comprehensions, expressions
from fuzz.source.access_paths import Way
from fuzz.source.declarations import Var
from fuzz.source.draw import Pen
from fuzz.source.scope import Scope, is_ordered
from modelcheck.ir.types import (
    BOOL,
    INT,
    NONE,
    BagType,
    BoolType,
    EnumType,
    IntType,
    ListType,
    MapType,
    RecordType,
    SetType,
    SortType,
    Type,
    UnionType,
)


def condition(rng: Pen, scope: Scope) -> str:
    if scope.depth <= 0:
        return _short(rng, scope)
    inner = scope.deeper()

    def operand() -> str:
        return expressions.expr(rng, inner, BOOL)

    def joined(operator: str) -> str:
        around, operands = inner, list[str]()
        for _ in range(rng.number(2, 3)):
            operands.append(expressions.expr(rng, around, BOOL))
            around = around.after_test(operands[-1])
        return f"({f' {operator} '.join(operands)})"

    productions: list[Way] = [
        lambda: _comparison(rng, inner),
        lambda: _equality(rng, inner),
        lambda: _membership(rng, inner),
        lambda: _membership(rng, inner),
        lambda: f"(not {operand()})",
        lambda: joined("and"),
        lambda: joined("or"),
        lambda: _quantified(rng, inner),
        lambda: _quantified(rng, inner),
        lambda: _inclusion(rng, inner),
        *_narrowing(rng, inner),
        *_asked(rng, inner),
    ]
    return rng.pick(productions)()


def _short(rng: Pen, scope: Scope) -> str:
    """Generate a non-recursive condition on a variable in scope."""
    productions = ["FAST"]
    for var in scope.vars:
        text = var.text
        match var.type:
            case BoolType():
                productions += [text, f"(not {text})"]
            case IntType():
                productions.append(
                    f"({text} {rng.pick(('>', '<', '!=', '<='))} {rng.number(0, 2)})"
                )
            case EnumType(name, members):
                productions.append(f"({text} {rng.pick(('==', '!='))} {name}.{rng.pick(members)})")
            case SortType():
                others = [each.text for each in scope.vars if each.type == var.type]
                productions.append(f"({text} {rng.pick(('==', '!='))} {rng.pick(others)})")
            case SetType() | ListType() | MapType():
                productions.append(f"(len({text}) {rng.pick(('>', '<', '=='))} {rng.number(1, 2)})")
            case UnionType(options) if NONE in options:
                productions.append(f"({text} {rng.pick(('is', 'is not'))} None)")
            case _:
                pass
    return productions[0] if len(productions) == 1 else rng.pick(productions[1:])


def _comparison(rng: Pen, scope: Scope) -> str:
    deterministic = scope.without_choices()
    kinds: list[Type] = [INT, INT, scope.world.sorts[1]]
    kinds += [each.type for each in scope.vars if is_ordered(each.type)]
    kind = rng.pick(kinds)
    relations = ("<", "<=", ">", ">=")
    left = expressions.expr(rng, scope, kind)
    if rng.one_in(4):
        middle = expressions.expr(rng, deterministic, kind)
        right = expressions.expr(rng, scope, kind)
        return f"({left} {rng.pick(relations)} {middle} {rng.pick(relations)} {right})"
    return f"({left} {rng.pick(relations)} {expressions.expr(rng, scope, kind)})"


def _equality(rng: Pen, scope: Scope) -> str:
    """Compare a variable with another value of its type."""
    relation = rng.pick(("==", "!="))
    if not scope.vars:
        return f"(LIMIT {relation} {expressions.expr(rng, scope, INT)})"
    var = rng.pick(scope.vars)
    return f"({var.text} {relation} {expressions.expr(rng, scope, var.type)})"


def _membership(rng: Pen, scope: Scope) -> str:
    operator = rng.pick(("in", "not in"))
    holders: list[tuple[str, Type]] = []
    for var in scope.vars:
        match var.type:
            case SetType(element) | ListType(element) | BagType(element) | MapType(key=element) if (
                not isinstance(element, SetType | MapType) or element.frozen
            ):
                holders.append((var.text, element))
            case _:
                pass
    if holders and rng.mostly():
        text, element = rng.pick(holders)
        return f"({expressions.expr(rng, scope, element)} {operator} {text})"
    kind: Type = rng.pick((*scope.world.sorts, scope.world.enum))
    element_text = expressions.expr(rng, scope, kind)
    held = comprehensions.held(scope, kind)
    if held and rng.one_in(3):
        return f"({element_text} {operator} {rng.pick(held)})"
    if rng.one_in(2):
        options = ", ".join(expressions.expr(rng, scope.without_choices(), kind) for _ in range(2))
        return f"({element_text} {operator} ({options}))"
    loop = comprehensions.rounds(rng, scope, stops_early=True)
    return f"({element_text} {operator} ({expressions.expr(rng, loop.scope, kind)} {loop.text}))"


def _quantified(rng: Pen, scope: Scope) -> str:
    held = comprehensions.held(scope, BOOL)
    if held and rng.one_in(2):
        return f"{rng.pick(('all', 'any'))}({rng.pick(held)})"
    loop = comprehensions.rounds(rng, scope, stops_early=True)
    body = expressions.expr(rng, loop.scope, BOOL)
    return f"{rng.pick(('all', 'any'))}({body} {loop.text})"


def _inclusion(rng: Pen, scope: Scope) -> str:
    sets = [each for each in scope.vars if isinstance(each.type, SetType)]
    if not sets:
        return _quantified(rng, scope)
    var = rng.pick(sets)
    other = expressions.expr(rng, scope, var.type)
    if rng.one_in(2):
        return f"({var.text} {rng.pick(('<=', '<', '>=', '>'))} {other})"
    operator = rng.pick(("issubset", "issuperset", "isdisjoint"))
    return f"{var.text}.{operator}({other})"


def _asked(rng: Pen, scope: Scope) -> list[Way]:
    """Return productions that call the Boolean methods of records."""
    world = scope.world
    productions: list[Way] = []
    for var in scope.vars:
        if var.type == world.records[0]:
            productions.append(
                lambda var=var: (
                    f"{var.text}.is_from({expressions.expr(rng, scope, world.sorts[0])})"
                )
            )
        if var.type == world.records[2]:
            productions.append(
                lambda var=var: (
                    f"{var.text}.above({expressions.expr(rng, scope, world.records[2])})"
                )
            )
    return productions


def _narrowing(rng: Pen, scope: Scope) -> list[Way]:
    """Return productions that narrow a union and then use the narrowed value."""
    productions: list[Way] = []
    for var in scope.vars:
        if not isinstance(var.type, UnionType):
            continue
        for option in var.type.options:
            productions += [lambda var=var, option=option: _narrowed(rng, scope, var, option)] * 2
            productions.append(lambda var=var, option=option: _told_apart(rng, scope, var, option))
    return productions


def _told_apart(rng: Pen, scope: Scope, var: Var, option: Type) -> str:
    """Compare a union-typed variable with a value of one of its members."""
    relation = rng.pick(("is", "is not") if option == NONE else ("==", "!="))
    return f"({var.text} {relation} {expressions.expr(rng, scope, option)})"


def _narrowed(rng: Pen, scope: Scope, var: Var, option: Type) -> str:
    assert isinstance(var.type, UnionType)
    others = [each for each in var.type.options if each != option]
    if option == NONE:
        rest = others[0] if len(others) == 1 else UnionType(tuple(others))
        inner = scope.dropping(var.text).with_vars(Var(var.text, rest, var.root))
        body = expressions.expr(rng, inner, BOOL)
        if rng.one_in(2):
            return f"({var.text} is None or {body})"
        return f"({var.text} is not None and {body})"
    inner = scope.dropping(var.text).with_vars(Var(var.text, option, var.root))
    if isinstance(option, RecordType) or _is_class(option):
        body = expressions.expr(rng, inner, BOOL)
        name = option.name  # type: ignore[union-attr]  # checked above
        if rng.one_in(3):
            return f"(not isinstance({var.text}, {name}) or {body})"
        return f"(isinstance({var.text}, {name}) and {body})"
    return f"({var.text} is not None and {expressions.expr(rng, inner, BOOL)})"


def _is_class(option: Type) -> bool:
    return hasattr(option, "name") and not isinstance(option, BoolType)
