"""Predicated operations that symbolic execution emits, and their conversion to clauses or a value.

    LetOp("n", latest[r] + 1, path=(c,))     if c: n = latest[r] + 1
    GuardOp(n < 3, path=(c,))                      require(n < 3)
    FailOp(m in seen, "twice", path=())      if m in seen: fail("twice")
    ReturnOp(c, 0)                           if c: return 0

A path condition lists the enclosing tests, outermost first.  A name bound under a path condition
has a value only where that condition holds.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from enum import Enum
from functools import partial
from typing import TypeAlias, assert_never

from modelcheck.ir import expr as ex
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Bind, Clause, FailIf, Guard
from modelcheck.ir.type_relations import make_optional, unbounded_join
from modelcheck.ir.types import NONE, ListType, SetType, Type
from modelcheck.passes.expr_properties import is_total
from modelcheck.passes.simplify import conjunction, disjunction, negation, simplify, substitute
from modelcheck.source.frozen import frozen

PathCondition: TypeAlias = tuple[Expr, ...]


@frozen(slots=True)
class LetOp(ex.Located):
    """Evaluates `value` and binds it to `name`."""

    name: str
    value: Expr
    path: PathCondition


@frozen(slots=True)
class GuardOp(ex.Located):
    """Disables the step if `test` is false."""

    test: Expr
    path: PathCondition


@frozen(slots=True)
class FailOp(ex.Located):
    """Raises an evaluation error if `test` is true."""

    test: Expr
    why: str
    path: PathCondition


@frozen(slots=True)
class ReturnOp(ex.Located):
    """Returns `value` from the body if `test` is true."""

    test: Expr
    value: Expr
    path: PathCondition = ()


PredicatedOp: TypeAlias = LetOp | GuardOp | FailOp | ReturnOp


def ops_to_clauses(ops: Sequence[PredicatedOp]) -> tuple[list[Clause], dict[str, Expr]]:
    """Return a step's clauses, and the substitution for names bound under a condition.

    Requires: `ops` contains no `ReturnOp`.
    """
    lowered, conditional_names = _lower(ops)
    clauses: list[Clause] = []
    for op, value in lowered:
        match op:
            case LetOp(name):
                clauses.append(Bind(name, value, span=op.span))
            case GuardOp():
                clauses.append(Guard(value, span=op.span))
            case FailOp(_, why):
                clauses.append(FailIf(value, why, span=op.span))
            case ReturnOp():
                message = "unexpected `ReturnOp` in a step"
                raise TypeError(message)
            case _:
                assert_never(op)
    return clauses, conditional_names


def ops_to_expression(
    ops: Sequence[PredicatedOp], result: Expr | None, aborts: AbortResults
) -> Expr:
    """Return the operations as one expression that ends in `result`.

    `result` is `None` if control never falls through; the last exit then needs no test.
    """
    lowered, conditional_names = _lower(ops)
    body = None if result is None else narrow_conditional_names(result, conditional_names)
    for op, value in reversed(lowered):
        match op:
            case LetOp(name):
                body = None if body is None else ex.Let(name, value, body, body.type, span=op.span)
                continue
            case GuardOp():
                exit_value, exit_test = aborts.disabled, negation(value)
            case FailOp(_, why):
                exit_value, exit_test = aborts.failed(why), value
            case ReturnOp(_, exit_value):
                exit_test = value
            case _:
                assert_never(op)
        exit_value = narrow_conditional_names(exit_value, conditional_names)
        if body is None and is_total(exit_test):
            body = exit_value
        else:
            rest = aborts.disabled if body is None else body
            type_ = unbounded_join(exit_value.type, rest.type)
            body = ex.Conditional(exit_test, exit_value, rest, type_, span=op.span)
    return simplify(aborts.disabled if body is None else body)


def _lower(ops: Sequence[PredicatedOp]) -> tuple[list[tuple[PredicatedOp, Expr]], dict[str, Expr]]:
    """Fold each path condition into the operation's value or test; off its path, a let is `None`.

    Also return what replaces each use of a name that is bound under a condition.
    """
    conditional_names: dict[str, Expr] = {}
    narrow = partial(narrow_conditional_names, conditional_names=conditional_names)
    lowered: list[tuple[PredicatedOp, Expr]] = []
    for op in ops:
        match op:
            case LetOp(_, value, ()):
                value = narrow(value)
            case LetOp(name, bound, path):
                test, bound = narrow(conjunction(path)), narrow(bound)
                type_ = make_optional(bound.type)
                value = ex.Conditional(test, bound, ex.Literal(None, NONE), type_, span=op.span)
                conditional_names[name] = ex.Narrow(ex.Local(name, type_), bound.type)
            case GuardOp(test, path):
                value = narrow(disjunction((*map(negation, path), test)))
            case FailOp(test, _, path) | ReturnOp(test, _, path):
                value = narrow(conjunction((*path, test)))
            case _:
                assert_never(op)
        lowered.append((op, value))
    return lowered, conditional_names


def narrow_conditional_names(expr: Expr, conditional_names: dict[str, Expr]) -> Expr:
    """Substitute the replacements of conditionally bound names into `expr`, and simplify."""
    return simplify(substitute(expr, conditional_names)) if conditional_names else simplify(expr)


# --- Continuations that build the result when a symbolically executed body exits.

Environment: TypeAlias = Mapping[str, Expr]
"""The symbolic values of fields, or of locals, at a program point."""


class ExitKind(Enum):
    """How control leaves a body."""

    THROUGH = "at its end"
    BREAK = "break"
    CONTINUE = "continue"
    RETURN = "return"


NormalContinuation: TypeAlias = Callable[[Environment, Environment, ExitKind, Expr | None], Expr]
"""Builds the result at an exit from the fields, locals, exit kind and return value."""


@frozen(slots=True)
class AbortResults:
    """The result when a guard is false, and the result of a failure with a given message."""

    disabled: Expr
    failed: Callable[[str], Expr]


@frozen
class Continuations:
    """The leaves of a body's expression: `finish` for normal exits, `aborts` for the others."""

    finish: NormalContinuation
    aborts: AbortResults


def value_continuations(type_: Type) -> Continuations:
    """Return the continuations for a body that returns a value of `type_`.

    A false guard becomes a choice from the empty set, which disables the step.  A failure becomes
    the unique element of the empty list, which is an evaluation error.
    """
    failure = ex.UniqueElement(ex.ListLiteral((), ListType(type_)), None, type_)
    disabled = ex.OneOf(ex.SetLiteral((), SetType(type_)), type_)
    return Continuations(_return_value_continuation, AbortResults(disabled, lambda _why: failure))


def _return_value_continuation(
    _fields: Environment, _locals: Environment, _exit_kind: ExitKind, value: Expr | None
) -> Expr:
    return ex.Literal(None, NONE) if value is None else value
