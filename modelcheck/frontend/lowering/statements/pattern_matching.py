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
from modelcheck.frontend.lowering.core.narrowing import (
    is_narrowable,
    narrowing_maps,
    referenced_variables,
)
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.core.type_error_messages import (
    format_type,
    redefinition_error,
    type_mismatch_error,
)
from modelcheck.frontend.lowering.expressions.lvalues import (
    check_assignable_name,
    fresh_local_name,
    narrow_after_assignment,
)
from modelcheck.frontend.lowering.expressions.records import positional_fields
from modelcheck.frontend.lowering.resolution.name_resolution import (
    MISSING,
    lookup_global,
    lookup_qualified,
    resolve_class_type,
)
from modelcheck.frontend.lowering.statements.control_flow import (
    FlowState,
    merge_flow_states,
    restore_flow_state,
    save_flow_state,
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
    StrType,
    Type,
)
from modelcheck.ir.values import Atom


@dataclass(frozen=True)
class PatternTest:
    """A compiled pattern: the conditions on the subject, and the captured subexpressions."""

    conditions: tuple[Expr, ...]
    captures: tuple[tuple[str, Expr], ...] = ()


def lower_match(node: ast.Match, scope: Scope) -> tuple[tuple[Stmt, ...], bool]:
    """Lower a `match` to an `if` chain, and return whether control can fall through it."""
    subject = dispatch.lower_expr(node.subject, scope)
    prelude: tuple[Stmt, ...] = ()
    # Copy the subject if a case rebinds a name that it depends on.
    if not is_narrowable(subject) or _referenced_locals(subject) & _capture_names(node):
        name = fresh_local_name("subject", scope)
        type_ = erase_bounds(subject.type)
        scope.declare(name, type_)
        prelude = (Assign(LocalPlace(name, type_, span=subject.span), subject, span=subject.span),)
        subject = Local(name, type_, span=subject.span)
    ends: list[tuple[FlowState, bool]] = []
    chain = _lower_cases(node.cases, subject, scope, ends, frozenset())
    restore_flow_state(scope, merge_flow_states(ends, save_flow_state(scope)))
    return (*prelude, *chain), any(falls_through for _, falls_through in ends)


def _capture_names(node: ast.AST) -> set[str]:
    return {each.name for each in ast.walk(node) if isinstance(each, ast.MatchAs) and each.name}


def _referenced_locals(subject: Expr) -> set[str]:
    return {name for kind, name in referenced_variables(subject) if kind == "local"}


def _lower_cases(
    cases: list[ast.match_case],
    subject: Expr,
    scope: Scope,
    ends: list[tuple[FlowState, bool]],
    seen: frozenset[object],
) -> tuple[Stmt, ...]:
    """Lower the remaining cases; `seen` holds the enum members that earlier cases matched."""
    if not cases:
        ends.append((save_flow_state(scope), not _is_exhaustive(subject, scope, seen)))
        return ()
    case, *rest = cases
    narrowed = dispatch.apply_narrowing(_strip_narrowing(subject), scope)
    test = _compile_pattern_or_report(case.pattern, narrowed, scope)
    before = save_flow_state(scope)
    condition = _conjoin(test.conditions, case.pattern, scope)
    if condition is not None:
        restore_flow_state(scope, before, narrowing_maps(condition)[0])
    captured = _bind_captures(test, scope)
    guard, early_bindings = None, tuple[Stmt, ...]()
    if case.guard is not None:
        _check_guard(case, subject, scope)
        lowered_guard = dispatch.lower_condition(case.guard, scope)
        restore_flow_state(scope, save_flow_state(scope), narrowing_maps(lowered_guard)[0])
        guard = _substitute_captures(lowered_guard, dict(test.captures))
        early_bindings, captured = _bind_before_guard(test, captured, condition, before)
    then, falls_through = dispatch.lower_block(case.body, scope)
    ends.append((save_flow_state(scope), falls_through))
    tests = tuple(each for each in (condition, guard) if each is not None)
    if not tests:
        if rest and not _is_wildcard(rest[0].pattern):
            reason = "the cases before take every value"
            scope.report(UnreachableStatement(reason, span=scope.span(rest[0].pattern)))
        return (*captured, *then)
    full_test = tests[0] if len(tests) == 1 else And(tests, span=tests[0].span)
    restore_flow_state(scope, before, narrowing_maps(full_test)[1])
    for name in _capture_names(case.pattern) if early_bindings else ():
        scope.invalidate_narrowing("local", name)
    matched = seen if guard is not None else seen | _matched_members(full_test)
    if not rest and guard is None and _is_exhaustive(subject, scope, matched):
        return (*captured, *then)  # the last case needs no test, so its names are definitely bound
    otherwise = _lower_cases(rest, subject, scope, ends, matched)
    branch = If(full_test, (*captured, *then), otherwise, span=scope.span(case.pattern))
    return (*early_bindings, branch)


def _check_guard(case: ast.match_case, subject: Expr, scope: Scope) -> None:
    """Reject a guard whose comprehension variable shadows a capture or the subject."""
    names = _capture_names(case.pattern) | _referenced_locals(subject)
    guard = () if case.guard is None else ast.walk(case.guard)
    used = [each for each in guard if isinstance(each, ast.Name)]
    read = {each.id for each in used if isinstance(each.ctx, ast.Load)} | _referenced_locals(
        subject
    )
    for each in used:
        if isinstance(each.ctx, ast.Store) and each.id in names & read:
            problem = f"`{each.id}` is a name of this case already"
            hint = "give the comprehension's variable another name"
            raise LoweringError(UnsupportedPattern(problem, hint, span=scope.span(each)))


def _bind_before_guard(
    test: PatternTest, captured: tuple[Stmt, ...], condition: Expr | None, before: FlowState
) -> tuple[tuple[Stmt, ...], tuple[Stmt, ...]]:
    """Split a case's bindings into those made before and after its guard is tested.

    CPython binds first, and keeps the bindings if the guard fails. That is observable only if a
    name already had a value.
    """
    names = {name for name, _ in test.captures}
    if not names & before.assigned:
        return (), captured
    if condition is None:
        return captured, ()
    return (If(condition, captured, (), span=condition.span),), ()


def _is_wildcard(pattern: ast.pattern) -> bool:
    return isinstance(pattern, ast.MatchAs) and pattern.pattern is None


def _compile_pattern_or_report(pattern: ast.pattern, subject: Expr, scope: Scope) -> PatternTest:
    """Compile a pattern; on error, report it and return a test that never matches."""
    try:
        return _compile_pattern(pattern, subject, scope)
    except LoweringError as error:
        scope.context.report_error(error)
        scope.poisoned |= {*assigned_names(pattern)} - scope.locals.keys()
        return PatternTest((Literal(False, BOOL, span=scope.span(pattern)),))


def _substitute_captures(guard: Expr, captures: dict[str, Expr]) -> Expr:
    """Replace captures by the subject's subexpressions, since the guard is tested first."""

    def substitute(expr: Expr) -> Expr:
        return captures.get(expr.name, expr) if isinstance(expr, Local) else expr

    return rewrite(guard, substitute)


def _strip_narrowing(subject: Expr) -> Expr:
    return _strip_narrowing(subject.operand) if isinstance(subject, Narrow) else subject


def _is_exhaustive(subject: Expr, scope: Scope, seen: frozenset[object]) -> bool:
    narrowed = dispatch.apply_narrowing(_strip_narrowing(subject), scope)
    if narrowed.type == NEVER:
        return True
    if not isinstance(narrowed.type, EnumType) or isinstance(narrowed.type, StrType):
        return False
    names = {
        each.name
        for each in seen
        if isinstance(each, Atom) and each.type_name == narrowed.type.name
    }
    return names == {*narrowed.type.members}


def _matched_members(condition: Expr) -> frozenset[object]:
    """Return the enum members that satisfy a test of the subject."""
    match condition:
        case Compare(op=Relation.EQ, right=Literal(value=value)):
            return frozenset({value})
        case Or(operands=operands):
            return frozenset[object]().union(*(_matched_members(operand) for operand in operands))
        case _:
            return frozenset()


def _conjoin(conditions: tuple[Expr, ...], pattern: ast.pattern, scope: Scope) -> Expr | None:
    match conditions:
        case ():
            return None
        case (only,):
            return only
        case _:
            return And(conditions, span=scope.span(pattern))


def _bind_captures(test: PatternTest, scope: Scope) -> tuple[Stmt, ...]:
    statements: list[Stmt] = []
    for name, value in test.captures:
        type_ = erase_bounds(value.type)
        if name in scope.assigned and (declared := scope.locals.get(name)) is not None:
            if not is_assignable(type_, declared):
                raise LoweringError(redefinition_error(name, declared, type_, value.span))
            type_ = declared
        scope.declare(name, type_)
        place = LocalPlace(name, type_, span=value.span)
        narrow_after_assignment(place, value, scope)
        statements.append(Assign(place, value, span=value.span))
    return tuple(statements)


def _compile_pattern(pattern: ast.pattern, subject: Expr, scope: Scope) -> PatternTest:
    """Compile a pattern against `subject`.

    Raises: `LoweringError` if it is unsupported or can never match.
    """
    span = scope.span(pattern)
    match pattern:
        case ast.MatchAs(pattern=None, name=None):
            return PatternTest(())
        case ast.MatchAs(pattern=inner, name=name):
            test = PatternTest(()) if inner is None else _compile_pattern(inner, subject, scope)
            if name is None:
                return test
            check_assignable_name(name, scope, pattern)
            if inner is None:
                _check_capture_name(name, subject, pattern, scope)
            return PatternTest(
                test.conditions, (*test.captures, (name, _narrow_subject(subject, test)))
            )
        case ast.MatchSingleton(value=None):
            none = Literal(None, NONE, span=span)
            return PatternTest((Compare(Relation.EQ, subject, none, span=span),))
        case ast.MatchSingleton(value=value):
            return _compile_value_pattern(subject, Literal(value, BOOL, span=span))
        case ast.MatchValue(value=value):
            return _compile_value_pattern(subject, dispatch.lower_expr(value, scope))
        case ast.MatchOr(patterns=patterns):
            return _compile_or_pattern(
                pattern, [_compile_pattern(each, subject, scope) for each in patterns], scope
            )
        case ast.MatchClass():
            return _compile_class_pattern(pattern, subject, scope)
        case ast.MatchSequence(patterns=patterns):
            return _compile_sequence_pattern(pattern, patterns, subject, scope)
        case _:
            raise LoweringError(UnsupportedPattern(span=span))


def _check_capture_name(name: str, subject: Expr, pattern: ast.pattern, scope: Scope) -> None:
    """Reject a capture pattern whose name suggests an enum member or a constant."""
    enum = subject.type
    if type(enum) is EnumType and name in enum.members:
        hint = f"write `{enum.name}.{name}`"
    elif name.isupper() and lookup_global(name, scope) is not MISSING:
        hint = f"write `case each if each == {name}`"
    else:
        return
    problem = f"`{name}` is a new name here, which takes every value"
    raise LoweringError(UnsupportedPattern(problem, hint, span=scope.span(pattern)))


def _narrow_subject(subject: Expr, test: PatternTest) -> Expr:
    """Return the subject, narrowed by the pattern to the left of `as`."""
    place = _strip_narrowing(subject)
    types = (narrowing_maps(condition)[0].get(place) for condition in test.conditions)
    narrowed_type = next((each for each in types if each is not None), None)
    return subject if narrowed_type is None else Narrow(place, narrowed_type, span=subject.span)


def _compile_value_pattern(subject: Expr, value: Expr) -> PatternTest:
    if not is_comparable(subject.type, value.type):
        raise LoweringError(type_mismatch_error(subject.type, value.type, value.span))
    return PatternTest((Compare(Relation.EQ, subject, value, span=value.span),))


def _compile_or_pattern(
    pattern: ast.pattern, tests: list[PatternTest], scope: Scope
) -> PatternTest:
    if any(test.captures for test in tests):
        problem = "these alternatives give names to what they find"
        hint = "write a `case` for each of them, or leave the names out"
        raise LoweringError(UnsupportedPattern(problem, hint, span=scope.span(pattern)))
    if any(not test.conditions for test in tests):
        return PatternTest(())
    single_conditions = [test.conditions[0] for test in tests if len(test.conditions) == 1]
    instances = [each for each in single_conditions if isinstance(each, IsInstance)]
    if len(instances) == len(tests):
        options = tuple(option for each in instances for option in each.options)
        return PatternTest((replace(instances[0], options=options, span=scope.span(pattern)),))
    alternatives = tuple(
        test.conditions[0]
        if len(test.conditions) == 1
        else And(test.conditions, span=scope.span(pattern))
        for test in tests
    )
    return PatternTest((Or(alternatives, span=scope.span(pattern)),))


def _compile_sequence_pattern(
    pattern: ast.MatchSequence, patterns: list[ast.pattern], subject: Expr, scope: Scope
) -> PatternTest:
    """Compile a sequence pattern `(a, b)` against a tuple or `NamedTuple`."""
    span = scope.span(pattern)
    options = union_members(subject.type)
    sequences = [
        each
        for each in options
        if isinstance(each, ListType) or (isinstance(each, RecordType) and not each.by_class)
    ]
    record = sequences[0] if len(sequences) == 1 else None
    if not isinstance(record, RecordType):
        hint = "name the class, as in `Name(a, b)`; of a list, test its length with `if`"
        raise LoweringError(
            UnsupportedPattern("only a tuple can be unpacked this way", hint, span=span)
        )
    conditions = tuple[Expr, ...]()
    if len(options) > 1:
        conditions = (IsInstance(subject, (record,), span=span),)
        subject = Narrow(_strip_narrowing(subject), record, span=subject.span)
    fields = record.fields
    if len(fields) != len(patterns) or any(isinstance(each, ast.MatchStar) for each in patterns):
        problem = f"the value has {len(fields)} parts, whatever happens"
        raise LoweringError(UnsupportedPattern(problem, "write a pattern for each part", span=span))
    tests = [
        _compile_pattern(each, Attribute(subject, name, type_, span=scope.span(each)), scope)
        for (name, type_), each in zip(fields, patterns, strict=True)
    ]
    return PatternTest(
        (*conditions, *(condition for test in tests for condition in test.conditions)),
        tuple(capture for test in tests for capture in test.captures),
    )


def _compile_class_pattern(pattern: ast.MatchClass, subject: Expr, scope: Scope) -> PatternTest:
    span = scope.span(pattern)
    type_ = resolve_class_type(pattern.cls, scope)
    if not isinstance(type_, RecordType | SortType | EnumType):
        raise LoweringError(UnsupportedPattern(span=span))
    if type_ not in union_members(subject.type) and type_ in union_members(
        _strip_narrowing(subject).type
    ):
        reason = f"the value is {format_type(subject.type)} here, as is shown before"
        raise LoweringError(UnreachableStatement(reason, span=span))
    if type_ not in union_members(subject.type):
        raise LoweringError(type_mismatch_error(subject.type, type_, span))
    conditions: list[Expr] = []
    if subject.type != type_:
        conditions.append(IsInstance(subject, (type_,), span=span))
        subject = Narrow(_strip_narrowing(subject), type_, span=subject.span)
    captures: list[tuple[str, Expr]] = []
    for name, inner in _field_subpatterns(pattern, type_, scope):
        field_type = (type_.field_type(name) if isinstance(type_, RecordType) else None) or NEVER
        subtest = _compile_pattern(
            inner, Attribute(subject, name, field_type, span=scope.span(inner)), scope
        )
        conditions += subtest.conditions
        captures += subtest.captures
    return PatternTest(tuple(conditions), tuple(captures))


def _field_subpatterns(
    pattern: ast.MatchClass, type_: Type, scope: Scope
) -> list[tuple[str, ast.pattern]]:
    keywords = list(zip(pattern.kwd_attrs, pattern.kwd_patterns, strict=True))
    if not isinstance(type_, RecordType):
        if pattern.patterns or keywords:
            raise LoweringError(UnsupportedPattern(span=scope.span(pattern)))
        return []
    names = [name for name, _ in type_.fields]
    positional = positional_fields(cast("type", lookup_qualified(pattern.cls, scope)))
    positional_names = names if positional is None else positional
    if len(pattern.patterns) > len(positional_names):
        raise LoweringError(UnsupportedPattern(span=scope.span(pattern)))
    for name, inner in keywords:
        if name not in names:
            hint = f"its fields are {', '.join(names) or 'none'}"
            raise LoweringError(UnknownAttribute(type_.name, name, hint, span=scope.span(inner)))
    return [*zip(positional_names, pattern.patterns, strict=False), *keywords]
