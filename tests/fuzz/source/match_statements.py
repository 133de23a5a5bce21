"""Generate `match` statements on enums, strings, lists, records and unions."""

from __future__ import annotations

from dataclasses import replace

from fuzz.source import expressions, statements
from fuzz.source.declarations import Var
from fuzz.source.draw import Lines, RandomSource, indented
from fuzz.source.scope import Scope
from fuzz.source.values.scalars import render_record
from fuzz.source.values.strings import render_member
from modelcheck.ir.types import (
    BOOL,
    NONE,
    BoolType,
    EnumType,
    IntType,
    ListType,
    RecordType,
    SortType,
    Type,
    UnionType,
    is_mutable,
)
from modelcheck.ir.values import is_tuple


def random_match(rng: RandomSource, scope: Scope) -> tuple[Lines, Scope]:
    options = [
        each
        for each in scope.vars
        if isinstance(each.type, EnumType | UnionType | RecordType | ListType)
    ]
    if not options:
        return statements.random_if(rng, scope)
    var = rng.pick(options)
    lines: Lines = [f"match {var.text}:"]
    afters: list[Scope] = []
    inside = scope.without_fields([var.root]) if var.root else scope.without_vars(var.text)
    for pattern, new in _random_cases(rng, var.type):
        inner = inside.with_vars(*new)
        guard = ""
        if pattern != "_" and rng.one_in(4):
            guard = f" if {expressions.random_expr(rng, inner.without_choices(), BOOL)}"
            inner = inner.after_test(guard)
        lines.append(f"    case {pattern}{guard}:")
        body, after = statements.random_block(rng, inner, rng.number(1, 2))
        lines += indented(indented(body))
        afters.append(after)
    gone = statements.join_scopes(scope, [scope if not var.root else after for after in afters])
    return lines, replace(
        statements.join_scopes(inside, afters),
        vars=_variables_after_match(var, inside, afters, gone),
    )


def _variables_after_match(
    var: Var, inside: Scope, afters: list[Scope], gone: Scope
) -> tuple[Var, ...]:
    """Return the variables in scope after the `match`, restoring the subject if it is a local."""
    rest = statements.join_scopes(inside, afters).vars
    return rest if var.root or var not in gone.vars else (var, *rest)


def _random_cases(rng: RandomSource, type_: Type) -> list[tuple[str, list[Var]]]:
    match type_:
        case EnumType():
            return _random_enum_cases(rng, type_)
        case ListType(element):
            last = Var(rng.fresh_name("v"), statements.without_int_bounds(element))
            if is_mutable(element):
                return [("[_]", []), ("_", [])]
            return [("[]", []), (rng.pick((f"[*_, {last.text}]", f"[{last.text}, _]")), [last])]
        case UnionType(options):
            cases = [
                _random_member_pattern(rng, each) for each in sorted(options, key=_needs_wildcard)
            ]
            return [*cases[:-1], ("_", [])] if rng.one_in(3) else cases
        case RecordType():
            first = _random_record_pattern(rng, type_, inner=True)
            return [first, ("_", [])]
        case _:
            message = f"{type_} cannot be matched"
            raise AssertionError(message)


def _needs_wildcard(option: Type) -> bool:
    """Return whether only a wildcard can match values of this type."""
    return option != NONE and not isinstance(option, RecordType | SortType | EnumType)


def _random_enum_cases(rng: RandomSource, enum: EnumType) -> list[tuple[str, list[Var]]]:
    first, *rest = (render_member(enum, member) for member in enum.members)
    if len(rest) == 1 or rng.one_in(3):
        return [(first, []), (rng.pick(("_", " | ".join(rest))), [])]
    return [(first, []), (rest[0], []), (rng.pick(("_", " | ".join(rest[1:]))), [])]


def _random_member_pattern(rng: RandomSource, option: Type) -> tuple[str, list[Var]]:
    if option == NONE:
        return "None", []
    match option:
        case RecordType():
            return _random_record_pattern(rng, option, inner=False)
        case EnumType(members=members) if rng.one_in(3):
            return render_member(option, rng.pick(members)), []
        case SortType(name) | EnumType(name):
            captured = rng.fresh_name("v")
            return f"{name}() as {captured}", [Var(captured, option)]
        case _:
            return "_", []


def _random_record_pattern(
    rng: RandomSource, record: RecordType, *, inner: bool
) -> tuple[str, list[Var]]:
    """Generate a record pattern that captures or tests each field."""
    parts: list[str] = []
    new: list[Var] = []
    by_name = rng.one_in(2) and not is_tuple(record.name)
    for name, type_ in record.fields:
        prefix = f"{name}=" if by_name else ""
        value = _random_value_pattern(rng, type_) if inner or rng.one_in(4) else None
        if value is not None:
            parts.append(f"{prefix}{value}")
        elif by_name and rng.one_in(2):
            continue
        else:
            captured = rng.fresh_name("v")
            parts.append(f"{prefix}{captured}")
            new.append(Var(captured, statements.without_int_bounds(type_)))
    if inner and not any("=" not in part for part in parts) and not parts:
        return f"{record.name}()", new
    return render_record(record, parts), new


def _random_value_pattern(rng: RandomSource, type_: Type) -> str | None:
    match type_:
        case EnumType(members=members):
            return render_member(type_, rng.pick(members))
        case BoolType():
            return rng.pick(("True", "False"))
        case IntType(int(low), int(high)):
            return str(rng.number(low, high))
        case _:
            return None
