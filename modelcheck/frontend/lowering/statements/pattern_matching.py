"""Compile `match` statements to chains of `if` tests."""

from __future__ import annotations

import ast
from dataclasses import dataclass, replace
from typing import cast

from modelcheck.frontend.errors.statements import UnreachableStatement, UnsupportedPattern
from modelcheck.frontend.errors.typing import UnknownAttribute
from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.assigned_names import assigned_names
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.messages import format_type, mismatch, redefinition_error
from modelcheck.frontend.lowering.core.narrowing import is_place, narrowing_maps, roots_of
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.expressions.lvalues import fresh, local_target, record_assignment
from modelcheck.frontend.lowering.expressions.records import positional_fields
from modelcheck.frontend.lowering.resolution.name_resolution import (
    MISSING,
    lookup_global,
    lookup_qualified,
    named_type,
)
from modelcheck.frontend.lowering.statements.control_flow import (
    FlowState,
    merge_states,
    restore,
    snapshot,
)
from modelcheck.ir.expr import (
    And,
    Attribute,
    Compare,
    Expr,
    IsInstance,
    Literal,
    Local,
    Narrow,
    Or,
    Relation,
)
from modelcheck.ir.stmt import Assign, If, LocalPlace, Stmt
from modelcheck.ir.traversal import rewrite
from modelcheck.ir.type_relations.accessors import union_members
from modelcheck.ir.type_relations.bounds import erase_bounds
from modelcheck.ir.type_relations.compatibility import is_assignable, is_comparable
from modelcheck.ir.types import (
    BOOL,
    NEVER,
    NONE,
    EnumType,
    ListType,
    RecordType,
    SortType,
    Type,
)
from modelcheck.ir.values import Atom


@dataclass(frozen=True)
class PatternTest:
    """What a pattern asks of its subject, and the names that it gives to parts of it."""

    conditions: tuple[Expr, ...]
    captures: tuple[tuple[str, Expr], ...] = ()


def lower_match(node: ast.Match, scope: Scope) -> tuple[tuple[Stmt, ...], bool]:
    """Give a `match` as a chain of `if`s, and whether the body may go on after it."""
    subject = dispatch.lower_expr(node.subject, scope)
    before: tuple[Stmt, ...] = ()
    # The names that a case binds may be those of the subject, which it takes apart all the same.
    if not is_place(subject) or _locals_of(subject) & _captures(node):
        name = fresh("subject", scope)
        type_ = erase_bounds(subject.type)
        scope.declare(name, type_)
        before = (Assign(LocalPlace(name, type_, span=subject.span), subject, span=subject.span),)
        subject = Local(name, type_, span=subject.span)
    ends: list[tuple[FlowState, bool]] = []
    chain = _cases(node.cases, subject, scope, ends, frozenset())
    restore(scope, merge_states(ends, snapshot(scope)))
    return (*before, *chain), any(goes_on for _, goes_on in ends)


def _captures(node: ast.AST) -> set[str]:
    """Give the names that the patterns in `node` bind."""
    return {each.name for each in ast.walk(node) if isinstance(each, ast.MatchAs) and each.name}


def _locals_of(subject: Expr) -> set[str]:
    return {name for kind, name in roots_of(subject) if kind == "local"}


def _cases(
    cases: list[ast.match_case],
    subject: Expr,
    scope: Scope,
    ends: list[tuple[FlowState, bool]],
    seen: frozenset[object],
) -> tuple[Stmt, ...]:
    """Give the chain of the cases; `seen` are the enum members that cases before have taken."""
    if not cases:
        ends.append((snapshot(scope), not _is_exhaustive(subject, scope, seen)))
        return ()
    case, *rest = cases
    now = dispatch.apply_narrowing(_bare(subject), scope)
    test = _test(case.pattern, now, scope)
    before = snapshot(scope)
    condition = _all_of(test.conditions, case.pattern, scope)
    if condition is not None:
        restore(scope, before, narrowing_maps(condition)[0])
    captured = _captured(test, scope)
    guard, bound = None, tuple[Stmt, ...]()
    if case.guard is not None:
        _check_guard(case, subject, scope)
        asked = dispatch.lower_condition(case.guard, scope)
        restore(scope, snapshot(scope), narrowing_maps(asked)[0])
        guard = _substitute_captures(asked, dict(test.captures))
        bound, captured = _bind_before_guard(test, captured, condition, before)
    then, goes_on = dispatch.lower_block(case.body, scope)
    ends.append((snapshot(scope), goes_on))
    tests = tuple(each for each in (condition, guard) if each is not None)
    if not tests:
        if rest and not _is_wildcard(rest[0].pattern):
            why = "the cases before take every value"
            scope.report(UnreachableStatement(why, span=scope.span(rest[0].pattern)))
        return (*captured, *then)
    whole = tests[0] if len(tests) == 1 else And(tests, span=tests[0].span)
    restore(scope, before, narrowing_maps(whole)[1])
    for name in _captures(case.pattern) if bound else ():
        scope.invalidate("local", name)
    taken = seen if guard is not None else seen | _members(whole)
    if not rest and guard is None and _is_exhaustive(subject, scope, taken):
        return (*captured, *then)  # what is left: names have values on this path as well
    otherwise = _cases(rest, subject, scope, ends, taken)
    chosen = If(whole, (*captured, *then), otherwise, span=scope.span(case.pattern))
    return (*bound, chosen)


def _check_guard(case: ast.match_case, subject: Expr, scope: Scope) -> None:
    """Check that no comprehension in a guard has a variable named as what the guard is about."""
    names = _captures(case.pattern) | _locals_of(subject)
    guard = () if case.guard is None else ast.walk(case.guard)
    used = [each for each in guard if isinstance(each, ast.Name)]
    read = {each.id for each in used if isinstance(each.ctx, ast.Load)} | _locals_of(subject)
    for each in used:
        if isinstance(each.ctx, ast.Store) and each.id in names & read:
            problem = f"`{each.id}` is a name of this case already"
            instead = "give the comprehension's variable another name"
            raise LoweringError(UnsupportedPattern(problem, instead, span=scope.span(each)))


def _bind_before_guard(
    test: PatternTest, captured: tuple[Stmt, ...], condition: Expr | None, before: FlowState
) -> tuple[tuple[Stmt, ...], tuple[Stmt, ...]]:
    """Give what binds a case's names before its guard is tested, and what does so afterwards.

    In CPython they are bound first, and stay bound if the guard is false.  That shows where one
    of them had a value already.
    """
    names = {name for name, _ in test.captures}
    if not names & before.assigned:
        return (), captured
    if condition is None:
        return captured, ()
    return (If(condition, captured, (), span=condition.span),), ()


def _is_wildcard(pattern: ast.pattern) -> bool:
    return isinstance(pattern, ast.MatchAs) and pattern.pattern is None


def _test(pattern: ast.pattern, subject: Expr, scope: Scope) -> PatternTest:
    """Give what a case asks; of a case with a finding nothing, so that the others are read."""
    try:
        return _pattern(pattern, subject, scope)
    except LoweringError as found:
        scope.context.keep(found)
        scope.poisoned |= {*assigned_names(pattern)} - scope.locals.keys()
        return PatternTest((Literal(False, BOOL, span=scope.span(pattern)),))


def _substitute_captures(guard: Expr, parts: dict[str, Expr]) -> Expr:
    """Give a case's guard over the subject's parts: it is tested before the names are bound."""

    def part(expr: Expr) -> Expr:
        return parts.get(expr.name, expr) if isinstance(expr, Local) else expr

    return rewrite(guard, part)


def _bare(subject: Expr) -> Expr:
    return _bare(subject.operand) if isinstance(subject, Narrow) else subject


def _is_exhaustive(subject: Expr, scope: Scope, seen: frozenset[object]) -> bool:
    now = dispatch.apply_narrowing(_bare(subject), scope)
    if now.type == NEVER:
        return True
    if not isinstance(now.type, EnumType):
        return False
    names = {
        each.name for each in seen if isinstance(each, Atom) and each.type_name == now.type.name
    }
    return names == {*now.type.members}


def _members(condition: Expr) -> frozenset[object]:
    """Give the enum members for which a test of a subject holds."""
    match condition:
        case Compare(op=Relation.EQ, right=Literal(value=value)):
            return frozenset({value})
        case Or(operands=operands):
            return frozenset[object]().union(*(_members(operand) for operand in operands))
        case _:
            return frozenset()


def _all_of(conditions: tuple[Expr, ...], pattern: ast.pattern, scope: Scope) -> Expr | None:
    match conditions:
        case ():
            return None
        case (only,):
            return only
        case _:
            return And(conditions, span=scope.span(pattern))


def _captured(test: PatternTest, scope: Scope) -> tuple[Stmt, ...]:
    statements: list[Stmt] = []
    for name, part in test.captures:
        type_ = erase_bounds(part.type)
        if name in scope.assigned and (known_type := scope.locals.get(name)) is not None:
            if not is_assignable(type_, known_type):
                raise LoweringError(redefinition_error(name, known_type, type_, part.span))
            type_ = known_type
        scope.declare(name, type_)
        place = LocalPlace(name, type_, span=part.span)
        record_assignment(place, part, scope)
        statements.append(Assign(place, part, span=part.span))
    return tuple(statements)


def _pattern(pattern: ast.pattern, subject: Expr, scope: Scope) -> PatternTest:
    """Give what a pattern asks of `subject`.

    Raises: `LoweringError` when the pattern is outside of the language, or can never match.
    """
    span = scope.span(pattern)
    match pattern:
        case ast.MatchAs(pattern=None, name=None):
            return PatternTest(())
        case ast.MatchAs(pattern=inner, name=name):
            test = PatternTest(()) if inner is None else _pattern(inner, subject, scope)
            if name is None:
                return test
            local_target(name, scope, pattern)
            if inner is None:
                _check_capture(name, subject, pattern, scope)
            return PatternTest(test.conditions, (*test.captures, (name, _narrowed(subject, test))))
        case ast.MatchSingleton(value=None):
            none = Literal(None, NONE, span=span)
            return PatternTest((Compare(Relation.EQ, subject, none, span=span),))
        case ast.MatchSingleton(value=value):
            return _equals(subject, Literal(value, BOOL, span=span))
        case ast.MatchValue(value=value):
            return _equals(subject, dispatch.lower_expr(value, scope))
        case ast.MatchOr(patterns=patterns):
            return _or_pattern(
                pattern, [_pattern(each, subject, scope) for each in patterns], scope
            )
        case ast.MatchClass():
            return _class(pattern, subject, scope)
        case ast.MatchSequence(patterns=patterns):
            return _sequence(pattern, patterns, subject, scope)
        case _:
            raise LoweringError(UnsupportedPattern(span=span))


def _check_capture(name: str, subject: Expr, pattern: ast.pattern, scope: Scope) -> None:
    """Check that a name that takes any value is not meant as the one value that it reads as."""
    enum = subject.type
    if isinstance(enum, EnumType) and name in enum.members:
        instead = f"write `{enum.name}.{name}`"
    elif name.isupper() and lookup_global(name, scope) is not MISSING:
        instead = f"write `case each if each == {name}`"
    else:
        return
    problem = f"`{name}` is a new name here, which takes every value"
    raise LoweringError(UnsupportedPattern(problem, instead, span=scope.span(pattern)))


def _narrowed(subject: Expr, test: PatternTest) -> Expr:
    """Give the subject as the pattern that stands before `as` has shown it to be."""
    place = _bare(subject)
    known = (narrowing_maps(condition)[0].get(place) for condition in test.conditions)
    fact = next((each for each in known if each is not None), None)
    return subject if fact is None else Narrow(place, fact, span=subject.span)


def _equals(subject: Expr, value: Expr) -> PatternTest:
    if not is_comparable(subject.type, value.type):
        raise LoweringError(mismatch(subject.type, value.type, value.span))
    return PatternTest((Compare(Relation.EQ, subject, value, span=value.span),))


def _or_pattern(pattern: ast.pattern, tests: list[PatternTest], scope: Scope) -> PatternTest:
    if any(test.captures for test in tests):
        problem = "these alternatives give names to what they find"
        instead = "write a `case` for each of them, or leave the names out"
        raise LoweringError(UnsupportedPattern(problem, instead, span=scope.span(pattern)))
    if any(not test.conditions for test in tests):
        return PatternTest(())
    kinds = [test.conditions[0] for test in tests if len(test.conditions) == 1]
    instances = [kind for kind in kinds if isinstance(kind, IsInstance)]
    if len(instances) == len(tests):
        options = tuple(option for each in instances for option in each.options)
        return PatternTest((replace(instances[0], options=options, span=scope.span(pattern)),))
    parts = tuple(
        test.conditions[0]
        if len(test.conditions) == 1
        else And(test.conditions, span=scope.span(pattern))
        for test in tests
    )
    return PatternTest((Or(parts, span=scope.span(pattern)),))


def _sequence(
    pattern: ast.MatchSequence, patterns: list[ast.pattern], subject: Expr, scope: Scope
) -> PatternTest:
    """Give what `(a, b)` asks of a tuple, or of a `NamedTuple`, which is one."""
    span = scope.span(pattern)
    options = union_members(subject.type)
    sequences = [
        each
        for each in options
        if isinstance(each, ListType) or (isinstance(each, RecordType) and not each.by_class)
    ]
    record = sequences[0] if len(sequences) == 1 else None
    if not isinstance(record, RecordType):
        instead = "name the class, as in `Name(a, b)`; of a list, test its length with `if`"
        raise LoweringError(
            UnsupportedPattern("only a tuple is taken apart so", instead, span=span)
        )
    conditions = tuple[Expr, ...]()
    if len(options) > 1:
        conditions = (IsInstance(subject, (record,), span=span),)
        subject = Narrow(_bare(subject), record, span=subject.span)
    fields = record.fields
    if len(fields) != len(patterns) or any(isinstance(each, ast.MatchStar) for each in patterns):
        problem = f"the value has {len(fields)} parts, whatever happens"
        raise LoweringError(UnsupportedPattern(problem, "write a pattern for each part", span=span))
    tests = [
        _pattern(each, Attribute(subject, name, type_, span=scope.span(each)), scope)
        for (name, type_), each in zip(fields, patterns, strict=True)
    ]
    return PatternTest(
        (*conditions, *(condition for test in tests for condition in test.conditions)),
        tuple(capture for test in tests for capture in test.captures),
    )


def _class(pattern: ast.MatchClass, subject: Expr, scope: Scope) -> PatternTest:
    span = scope.span(pattern)
    type_ = named_type(pattern.cls, scope)
    if not isinstance(type_, RecordType | SortType | EnumType):
        raise LoweringError(UnsupportedPattern(span=span))
    if type_ not in union_members(subject.type) and type_ in union_members(_bare(subject).type):
        why = f"the value is {format_type(subject.type)} here, as is shown before"
        raise LoweringError(UnreachableStatement(why, span=span))
    if type_ not in union_members(subject.type):
        raise LoweringError(mismatch(subject.type, type_, span))
    conditions: list[Expr] = []
    if subject.type != type_:
        conditions.append(IsInstance(subject, (type_,), span=span))
        subject = Narrow(_bare(subject), type_, span=subject.span)
    captures: list[tuple[str, Expr]] = []
    for name, inner in _parts(pattern, type_, scope):
        part_type = (type_.field_type(name) if isinstance(type_, RecordType) else None) or NEVER
        part = _pattern(inner, Attribute(subject, name, part_type, span=scope.span(inner)), scope)
        conditions += part.conditions
        captures += part.captures
    return PatternTest(tuple(conditions), tuple(captures))


def _parts(pattern: ast.MatchClass, type_: Type, scope: Scope) -> list[tuple[str, ast.pattern]]:
    named = list(zip(pattern.kwd_attrs, pattern.kwd_patterns, strict=True))
    if not isinstance(type_, RecordType):
        if pattern.patterns or named:
            raise LoweringError(UnsupportedPattern(span=scope.span(pattern)))
        return []
    names = [name for name, _ in type_.fields]
    unnamed = positional_fields(cast("type", lookup_qualified(pattern.cls, scope)))
    by_number = names if unnamed is None else unnamed
    if len(pattern.patterns) > len(by_number):
        raise LoweringError(UnsupportedPattern(span=scope.span(pattern)))
    for name, inner in named:
        if name not in names:
            advice = f"its fields are {', '.join(names) or 'none'}"
            raise LoweringError(UnknownAttribute(type_.name, name, advice, span=scope.span(inner)))
    return [*zip(by_number, pattern.patterns, strict=False), *named]
