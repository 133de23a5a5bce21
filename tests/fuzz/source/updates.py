"""Generate updates of one variable or entry, which usually stay within its bounds."""

from __future__ import annotations

from dataclasses import dataclass, replace

from fuzz.source import expressions
from fuzz.source.declarations import Var
from fuzz.source.draw import Lines, RandomSource, indented
from fuzz.source.scope import Scope, is_ordered
from modelcheck.ir.types import (
    INT,
    BagType,
    BoolType,
    IntType,
    ListType,
    MapType,
    SetType,
    Type,
    is_mutable,
)


@dataclass(frozen=True)
class Change:
    """Statements, their precondition, and whether they may drop a bag count to 0."""

    lines: Lines
    test: str = ""
    lowers: bool = False


def random_update(rng: RandomSource, scope: Scope, var: Var) -> Change:
    """Generate an update of `var`: a field, an entry of one, or an unaliased local."""
    match var.type:
        case IntType():
            return _random_int_update(rng, scope, var, var.type)
        case BoolType():
            test = expressions.random_expr(rng, scope, var.type)
            return Change([f"{var.text} = {rng.pick((f'not {var.text}', test))}"])
        case SetType(frozen=False):
            return _random_set_update(rng, scope, var.text, var.type)
        case MapType(frozen=False):
            return _random_map_update(rng, scope, var, var.type)
        case ListType():
            return _random_list_update(rng, scope, var.text, var.type)
        case BagType():
            return _random_bag_update(rng, scope, var.text, var.type)
        case SetType() | MapType() if rng.one_in(2):
            return Change([f"{var.text} |= {expressions.random_expr(rng, scope, var.type)}"])
        case _:
            return Change([f"{var.text} = {random_replacement(rng, scope, var)}"])


def random_replacement(rng: RandomSource, scope: Scope, var: Var) -> str:
    """Generate a replacement value for `var`; a total dict stays total."""
    if var.total and isinstance(var.type, MapType):
        name = rng.fresh_name("k")
        inner = scope.with_less_depth().with_vars(Var(name, var.type.key))
        inner = replace(inner, chooses=scope.chooses and rng.choices > 1)
        value = expressions.random_expr(rng, inner, var.type.value, fresh=True)
        return f"{{{name}: {value} for {name} in {expressions.domain_name(var.type.key)}}}"
    return expressions.random_expr(rng, scope, var.type, fresh=True)


def render_guarded(rng: RandomSource, scope: Scope, update: Change) -> Lines:
    """Render an update under its precondition, as an `if` or a `require`."""
    if not update.test:
        return update.lines
    if scope.may_mutate and not scope.in_loop and rng.one_in(4):
        return [f"require({update.test})", *update.lines]
    return [f"if {update.test}:", *indented(update.lines)]


def _random_int_update(rng: RandomSource, scope: Scope, var: Var, type_: IntType) -> Change:
    text, low, high = var.text, type_.low, type_.high
    if low is None or high is None:
        amount = expressions.random_expr(rng, scope, INT)
        return Change([f"{text} {rng.pick(('+=', '-=', '*='))} {amount}"])
    if low == 0 and rng.one_in(2):
        return Change([f"{text} = ({text} + {rng.number(1, 2)}) % {high + 1}"])
    match rng.number(0, 3):
        case 0:
            return Change([f"{text} += 1"], "" if rng.takes_risk() else f"{text} < {high}")
        case 1:
            return Change([f"{text} -= 1"], f"{text} > {low}")
        case 2:
            return Change([f"{text} = {expressions.random_expr(rng, scope, type_)}"])
        case _:
            return Change(
                [f"{text} = min({text} + {expressions.random_expr(rng, scope, type_)}, {high})"]
            )


def _random_set_update(rng: RandomSource, scope: Scope, text: str, type_: SetType) -> Change:
    element = expressions.random_expr(rng, scope, type_.element)
    plain = scope.without_choices()
    match rng.number(0, 9):
        case 0 | 1 | 2:
            return Change([f"{text}.add({element})"])
        case 3:
            return Change([f"{text}.discard({element})"])
        case 4:
            method = rng.pick(
                (
                    "update",
                    "difference_update",
                    "intersection_update",
                    "symmetric_difference_update",
                )
            )
            kind: Type = type_ if rng.one_in(2) else ListType(type_.element, 2)
            more = f", {{{element}}}" if method == "update" and rng.one_in(3) else ""
            return Change([f"{text}.{method}({expressions.random_expr(rng, scope, kind)}{more})"])
        case 5:
            sign = rng.pick(("|=", "-=", "&=", "^="))
            return Change([f"{text} {sign} {expressions.random_expr(rng, scope, type_)}"])
        case 6:
            return Change([f"{text}.clear()"], f"len({text}) > 1")
        case 7:
            sought = expressions.random_expr(rng, plain, type_.element)
            return Change([f"{text}.remove({sought})"], f"{sought} in {text}")
        case 8 if rng.takes_risk():
            return Change([f"{text}.remove({element})"])
        case _:
            sign = rng.pick(("|", "-", "^"))
            return Change([f"{text} = {text} {sign} {{{element}}}"])


def _random_map_update(rng: RandomSource, scope: Scope, var: Var, type_: MapType) -> Change:
    text = var.text
    plain = scope.without_choices()
    key = expressions.random_expr(rng, scope, type_.key)
    if var.total:
        return _random_total_map_update(rng, scope, text, type_, key)

    def value() -> str:
        return expressions.random_expr(rng, scope, type_.value, fresh=True)

    sought = expressions.random_expr(rng, plain, type_.key)
    match rng.number(0, 8):
        case 0 | 1:
            return Change([f"{text}[{key}] = {value()}"])
        case 2:
            return Change([f"{text}.setdefault({key}, {value()})"])
        case 3:
            other = expressions.random_expr(rng, scope, type_, fresh=True)
            return Change([rng.pick((f"{text}.update({other})", f"{text} |= {other}"))])
        case 4:
            return Change(
                [f"del {text}[{sought}]"], "" if rng.takes_risk() else f"{sought} in {text}"
            )
        case 5 if not is_mutable(type_.value):
            return Change(
                [f"{text}.pop({key}, {expressions.random_expr(rng, scope, type_.value)})"]
            )
        case 6:
            return Change([f"{text}.clear()"], f"len({text}) > 1")
        case 7:
            inner = random_update(rng, plain, Var(f"{text}[{sought}]", type_.value))
            test = f"{sought} in {text}" + (f" and {inner.test}" if inner.test else "")
            return Change(inner.lines, test, inner.lowers)
        case _:
            return Change([f"{text}[{sought}] = {value()}"], f"{sought} not in {text}")


def _random_total_map_update(
    rng: RandomSource, scope: Scope, text: str, type_: MapType, key: str
) -> Change:
    if rng.one_in(6):
        entry = f"{key}: {expressions.random_expr(rng, scope, type_.value, fresh=True)}"
        return Change([f"{text}.update({{{entry}}})"])
    if rng.one_in(2):
        key = expressions.random_expr(rng, scope.without_choices(), type_.key)
    if "oneof" in key or rng.one_in(5):
        value = expressions.random_expr(rng, scope, type_.value, fresh=True)
        return Change([f"{text}[{key}] = {value}"])
    return random_update(rng, scope, Var(f"{text}[{key}]", type_.value))


def _random_list_update(rng: RandomSource, scope: Scope, text: str, type_: ListType) -> Change:
    element, most = type_.element, type_.max_length or 2
    has_room, is_nonempty = f"len({text}) < {most}", f"len({text}) > 0"

    def item() -> str:
        return expressions.random_expr(rng, scope, element, fresh=True)

    match rng.number(0, 9):
        case 0 | 1 | 2:
            return Change([f"{text}.append({item()})"], "" if rng.takes_risk() else has_room)
        case 3:
            return Change([f"{text}.insert({rng.pick(('0', '1', '-1'))}, {item()})"], has_room)
        case 4:
            if scope.chooses and rng.may_choose():
                return Change([f"{text}.pop(oneof([0, -1]))"], is_nonempty)
            return Change([f"{text}.pop({rng.pick(('', '0', '-1'))})"], is_nonempty)
        case 5:
            if is_mutable(element):
                inner = random_update(rng, scope.without_choices(), Var(f"{text}[0]", element))
                test = f"{is_nonempty} and {inner.test}" if inner.test else is_nonempty
                return Change(inner.lines, test, inner.lowers)
            sought = expressions.random_expr(rng, scope.without_choices(), element)
            return Change([f"{text}.remove({sought})"], f"{sought} in {text}")
        case 6:
            added = expressions.random_expr(rng, scope, ListType(element, 1), fresh=True)
            return Change([rng.pick((f"{text}.extend({added})", f"{text} += {added}"))], has_room)
        case 7:
            index = (
                expressions.random_expr(rng, scope, INT)
                if rng.takes_risk()
                else rng.pick(("0", "-1"))
            )
            return Change(
                [rng.pick((f"{text}[{index}] = {item()}", f"del {text}[{index}]"))], is_nonempty
            )
        case 8 if is_ordered(element):
            return Change([f"{text}.sort()"], f"len({text}) > 1")
        case _:
            return Change([f"{text}.clear()"], f"len({text}) == {most}")


def _random_bag_update(rng: RandomSource, scope: Scope, text: str, type_: BagType) -> Change:
    most = type_.max_count or 2
    plain = scope.without_choices()
    key = expressions.random_expr(rng, plain, type_.element)
    match rng.number(0, 6):
        case 0 | 1:
            return Change(
                [f"{text}[{key}] += 1"], "" if rng.takes_risk() else f"{text}[{key}] < {most}"
            )
        case 2 if scope.may_decrement and not scope.in_loop:
            return Change([f"{text}[{key}] -= 1"], f"{text}[{key}] > 0", lowers=True)
        case 3:
            return Change([f"{text}[{expressions.random_expr(rng, scope, type_.element)}] = 1"])
        case 4:
            return Change([f"del {text}[{key}]"])
        case 5:
            sign = rng.pick(("-=", "|=", "&="))
            return Change([f"{text} {sign} {expressions.random_expr(rng, scope, type_)}"])
        case _:
            items = f"[{expressions.random_expr(rng, plain, type_.element)}]"
            other = rng.pick((items, f"Counter({items})"))
            return Change([f"{text}.update({other})"], f"{text}.total() == 0")
