"""Generate `match` statements on enums, records and unions."""

from __future__ import annotations

from dataclasses import replace

from fuzz.source import expressions, statements
from fuzz.source.declarations import Var
from fuzz.source.draw import Lines, Pen, indented
from fuzz.source.scalars import called
from fuzz.source.scope import Scope
from modelcheck.ir.types import (
    BOOL,
    NONE,
    BoolType,
    EnumType,
    IntType,
    RecordType,
    SortType,
    Type,
    UnionType,
)
from modelcheck.ir.values import is_tuple


def matched(rng: Pen, scope: Scope) -> tuple[Lines, Scope]:
    options = [
        each for each in scope.vars if isinstance(each.type, EnumType | UnionType | RecordType)
    ]
    if not options:
        return statements.branch(rng, scope)
    var = rng.pick(options)
    lines: Lines = [f"match {var.text}:"]
    afters: list[Scope] = []
    inside = scope.without([var.root]) if var.root else scope.dropping(var.text)
    for pattern, new in _cases(rng, var.type):
        inner = inside.with_vars(*new)
        guard = ""
        if pattern != "_" and rng.one_in(4):
            guard = f" if {expressions.expr(rng, inner.without_choices(), BOOL)}"
            inner = inner.after_test(guard)
        lines.append(f"    case {pattern}{guard}:")
        body, after = statements.block(rng, inner, rng.number(1, 2))
        lines += indented(indented(body))
        afters.append(after)
    gone = statements.kept(scope, [scope if not var.root else after for after in afters])
    return lines, replace(statements.kept(inside, afters), vars=_with(var, inside, afters, gone))


def _with(var: Var, inside: Scope, afters: list[Scope], gone: Scope) -> tuple[Var, ...]:
    """Return the variables in scope after the `match`, restoring the subject if it is a local."""
    rest = statements.kept(inside, afters).vars
    return rest if var.root or var not in gone.vars else (var, *rest)


def _cases(rng: Pen, type_: Type) -> list[tuple[str, list[Var]]]:
    match type_:
        case EnumType(name, members):
            return _members(rng, name, members)
        case UnionType(options):
            cases = [_option(rng, each) for each in sorted(options, key=_is_open)]
            return [*cases[:-1], ("_", [])] if rng.one_in(3) else cases
        case RecordType():
            first = _record(rng, type_, inner=True)
            return [first, ("_", [])]
        case _:
            message = f"{type_} cannot be matched"
            raise AssertionError(message)


def _is_open(option: Type) -> bool:
    """Return whether only a wildcard can match values of this type."""
    return option != NONE and not isinstance(option, RecordType | SortType | EnumType)


def _members(rng: Pen, name: str, members: tuple[str, ...]) -> list[tuple[str, list[Var]]]:
    first, *rest = (f"{name}.{member}" for member in members)
    if len(rest) == 1 or rng.one_in(3):
        return [(first, []), (rng.pick(("_", " | ".join(rest))), [])]
    return [(first, []), (rest[0], []), (rng.pick(("_", " | ".join(rest[1:]))), [])]


def _option(rng: Pen, option: Type) -> tuple[str, list[Var]]:
    if option == NONE:
        return "None", []
    match option:
        case RecordType():
            return _record(rng, option, inner=False)
        case EnumType(name, members) if rng.one_in(3):
            return f"{name}.{rng.pick(members)}", []
        case SortType(name) | EnumType(name):
            captured = rng.fresh("v")
            return f"{name}() as {captured}", [Var(captured, option)]
        case _:
            return "_", []


def _record(rng: Pen, record: RecordType, *, inner: bool) -> tuple[str, list[Var]]:
    """Generate a record pattern that captures or tests each field."""
    parts: list[str] = []
    new: list[Var] = []
    by_name = rng.one_in(2) and not is_tuple(record.name)
    for name, type_ in record.fields:
        prefix = f"{name}=" if by_name else ""
        value = _value(rng, type_) if inner or rng.one_in(4) else None
        if value is not None:
            parts.append(f"{prefix}{value}")
        elif by_name and rng.one_in(2):
            continue
        else:
            captured = rng.fresh("v")
            parts.append(f"{prefix}{captured}")
            new.append(Var(captured, statements.unbounded(type_)))
    if inner and not any("=" not in part for part in parts) and not parts:
        return f"{record.name}()", new
    return called(record, parts), new


def _value(rng: Pen, type_: Type) -> str | None:
    match type_:
        case EnumType(name, members):
            return f"{name}.{rng.pick(members)}"
        case BoolType():
            return rng.pick(("True", "False"))
        case IntType(int(low), int(high)):
            return str(rng.number(low, high))
        case _:
            return None
