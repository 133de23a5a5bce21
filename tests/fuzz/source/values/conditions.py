"""Generate Boolean expressions: comparisons, membership, quantifiers and narrowing tests."""

from __future__ import annotations

from fuzz.source import expressions
from fuzz.source.access_paths import TextThunk
from fuzz.source.declarations import Var
from fuzz.source.draw import RandomSource
from fuzz.source.scope import Scope, is_ordered
from fuzz.source.values import comprehensions
from fuzz.source.values.strings import random_member_condition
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


def random_condition(rng: RandomSource, scope: Scope) -> str:
    if scope.depth <= 0:
        return _random_atomic_condition(rng, scope)
    inner = scope.with_less_depth()

    def operand() -> str:
        return expressions.random_expr(rng, inner, BOOL)

    def joined(operator: str) -> str:
        around, operands = inner, list[str]()
        for _ in range(rng.number(2, 3)):
            operands.append(expressions.random_expr(rng, around, BOOL))
            around = around.after_test(operands[-1])
        return f"({f' {operator} '.join(operands)})"

    productions: list[TextThunk] = [
        lambda: _random_comparison(rng, inner),
        lambda: _random_equality(rng, inner),
        lambda: _random_membership(rng, inner),
        lambda: _random_membership(rng, inner),
        lambda: f"(not {operand()})",
        lambda: joined("and"),
        lambda: joined("or"),
        lambda: _random_quantifier(rng, inner),
        lambda: _random_quantifier(rng, inner),
        lambda: _random_subset_test(rng, inner),
        *_narrowing_productions(rng, inner),
        *_record_method_productions(rng, inner),
    ]
    return rng.pick(productions)()


def _random_atomic_condition(rng: RandomSource, scope: Scope) -> str:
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
            case EnumType():
                productions.append(random_member_condition(rng, text, var.type))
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


def _random_comparison(rng: RandomSource, scope: Scope) -> str:
    deterministic = scope.without_choices()
    kinds: list[Type] = [INT, INT, scope.world.sorts[1]]
    kinds += [each.type for each in scope.vars if is_ordered(each.type)]
    kind = rng.pick(kinds)
    relations = ("<", "<=", ">", ">=")
    left = expressions.random_expr(rng, scope, kind)
    if rng.one_in(4):
        middle = expressions.random_expr(rng, deterministic, kind)
        right = expressions.random_expr(rng, scope, kind)
        return f"({left} {rng.pick(relations)} {middle} {rng.pick(relations)} {right})"
    return f"({left} {rng.pick(relations)} {expressions.random_expr(rng, scope, kind)})"


def _random_equality(rng: RandomSource, scope: Scope) -> str:
    """Compare a variable with another value of its type."""
    relation = rng.pick(("==", "!="))
    if not scope.vars:
        return f"(LIMIT {relation} {expressions.random_expr(rng, scope, INT)})"
    var = rng.pick(scope.vars)
    return f"({var.text} {relation} {expressions.random_expr(rng, scope, var.type)})"


def _random_membership(rng: RandomSource, scope: Scope) -> str:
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
    if holders and rng.with_high_probability():
        text, element = rng.pick(holders)
        return f"({expressions.random_expr(rng, scope, element)} {operator} {text})"
    kind: Type = rng.pick((*scope.world.sorts, scope.world.enum))
    element_text = expressions.random_expr(rng, scope, kind)
    held = comprehensions.collections_in_scope(scope, kind)
    if held and rng.one_in(3):
        return f"({element_text} {operator} {rng.pick(held)})"
    if rng.one_in(2):
        options = ", ".join(
            expressions.random_expr(rng, scope.without_choices(), kind) for _ in range(2)
        )
        return f"({element_text} {operator} ({options}))"
    loop = comprehensions.random_clauses(rng, scope, stops_early=True)
    return (
        f"({element_text} {operator} "
        f"({expressions.random_expr(rng, loop.scope, kind)} {loop.text}))"
    )


def _random_quantifier(rng: RandomSource, scope: Scope) -> str:
    held = comprehensions.collections_in_scope(scope, BOOL)
    if held and rng.one_in(2):
        return f"{rng.pick(('all', 'any'))}({rng.pick(held)})"
    loop = comprehensions.random_clauses(rng, scope, stops_early=True)
    body = expressions.random_expr(rng, loop.scope, BOOL)
    return f"{rng.pick(('all', 'any'))}({body} {loop.text})"


def _random_subset_test(rng: RandomSource, scope: Scope) -> str:
    sets = [each for each in scope.vars if isinstance(each.type, SetType)]
    if not sets:
        return _random_quantifier(rng, scope)
    var = rng.pick(sets)
    other = expressions.random_expr(rng, scope, var.type)
    if rng.one_in(2):
        return f"({var.text} {rng.pick(('<=', '<', '>=', '>'))} {other})"
    operator = rng.pick(("issubset", "issuperset", "isdisjoint"))
    return f"{var.text}.{operator}({other})"


def _record_method_productions(rng: RandomSource, scope: Scope) -> list[TextThunk]:
    """Return productions that call the Boolean methods of records."""
    world = scope.world
    productions: list[TextThunk] = []
    for var in scope.vars:
        if var.type == world.records[0]:
            productions.append(
                lambda var=var: (
                    f"{var.text}.is_from({expressions.random_expr(rng, scope, world.sorts[0])})"
                )
            )
        if var.type == world.records[2]:
            productions.append(
                lambda var=var: (
                    f"{var.text}.above({expressions.random_expr(rng, scope, world.records[2])})"
                )
            )
    return productions


def _narrowing_productions(rng: RandomSource, scope: Scope) -> list[TextThunk]:
    """Return productions that narrow a union and then use the narrowed value."""
    productions: list[TextThunk] = []
    for var in scope.vars:
        if not isinstance(var.type, UnionType):
            continue
        for option in var.type.options:
            productions += [
                lambda var=var, option=option: _random_narrowing_test(rng, scope, var, option)
            ] * 2
            productions.append(
                lambda var=var, option=option: _random_union_comparison(rng, scope, var, option)
            )
    return productions


def _random_union_comparison(rng: RandomSource, scope: Scope, var: Var, option: Type) -> str:
    """Compare a union-typed variable with a value of one of its members."""
    relation = rng.pick(("is", "is not") if option == NONE else ("==", "!="))
    return f"({var.text} {relation} {expressions.random_expr(rng, scope, option)})"


def _random_narrowing_test(rng: RandomSource, scope: Scope, var: Var, option: Type) -> str:
    assert isinstance(var.type, UnionType)
    others = [each for each in var.type.options if each != option]
    if option == NONE:
        rest = others[0] if len(others) == 1 else UnionType(tuple(others))
        inner = scope.without_vars(var.text).with_vars(Var(var.text, rest, var.root))
        body = expressions.random_expr(rng, inner, BOOL)
        if rng.one_in(2):
            return f"({var.text} is None or {body})"
        return f"({var.text} is not None and {body})"
    inner = scope.without_vars(var.text).with_vars(Var(var.text, option, var.root))
    if isinstance(option, RecordType) or _is_named_type(option):
        body = expressions.random_expr(rng, inner, BOOL)
        name = option.name  # type: ignore[union-attr]  # checked above
        if rng.one_in(3):
            return f"(not isinstance({var.text}, {name}) or {body})"
        return f"(isinstance({var.text}, {name}) and {body})"
    return f"({var.text} is not None and {expressions.random_expr(rng, inner, BOOL)})"


def _is_named_type(option: Type) -> bool:
    return hasattr(option, "name") and not isinstance(option, BoolType)
