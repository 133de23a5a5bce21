"""Instrument the clauses of claims with coverage probes for vacuity detection.

    return not self.quiet() or self.shipped
    return not self.quiet() or <1: self.shipped>

    if not self.quiet():                        if not self.quiet():
        return True                                 return True
    return all(m in log for m in self.sent)     return <1: all(<2: m in log> for m in self.sent)>

A clause that is marked must be as it is wherever it is asked: if it were otherwise, the claim
would be false there.  So if it is never asked, the claim would hold whatever stood in its place.
Clauses that only spare a claim the rest are not marked: a claim may be stronger than it needs
to be.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from modelcheck.ir.expr import (
    And,
    Call,
    Conditional,
    CoverageProbe,
    Expr,
    Literal,
    Narrow,
    Not,
    Or,
    Quantified,
    Quantifier,
)
from modelcheck.ir.module import Claim
from modelcheck.ir.stmt import Break, Continue, For, If, Return, Stmt
from modelcheck.ir.traversal import walk
from modelcheck.semantics.results.vacuity import (
    ConstantGuard,
    EarlyReturn,
    EmptyDomain,
    Since,
    UnreachedClause,
)

if TYPE_CHECKING:
    from collections.abc import Iterator
    from collections.abc import Set as AbstractSet

    from modelcheck.ir.module import Module


@dataclass(frozen=True, slots=True)
class Clause:
    """A part of a claim that may never be asked.

    If it `is_due`, it must be as it is wherever it is asked, or the claim would be false there;
    else it stands before one that is.  `since` is why it is not asked, if it never is while the
    clause of the number `under` is, without which it cannot be.
    """

    claim: str
    expr: Expr
    since: Since
    under: int | None
    is_due: bool


@dataclass(frozen=True, slots=True)
class InstrumentedClaims:
    """The claims of a module, those that are to hold with marks; a clause per mark."""

    claims: tuple[Claim, ...]
    clauses: tuple[Clause, ...]

    def claim(self, plain: Claim) -> Claim:
        """Give a claim with its marks."""
        return next(each for each in self.claims if each.name == plain.name)

    def of(self, name: str) -> tuple[int, ...]:
        """Give the numbers of the clauses of a claim."""
        return tuple(n for n, each in enumerate(self.clauses) if each.claim == name)

    def told(self, unasked: AbstractSet[int]) -> Iterator[tuple[str, UnreachedClause]]:
        """Give what is to be said of the clauses that were never asked, by claim.

        Of those that are not asked for the same reason, only the first is told.
        """
        reasons: set[int] = set()
        for number, clause in enumerate(self.clauses):
            if number not in unasked or not clause.is_due:
                continue
            reason = number
            while (under := self.clauses[reason].under) is not None and under in unasked:
                reason = under
            if reason not in reasons:
                reasons.add(reason)
                yield clause.claim, UnreachedClause(clause.expr, self.clauses[reason].since)


def instrument_claims(module: Module) -> InstrumentedClaims:
    """Give the claims of `module` with marks; what they say is unchanged."""
    clauses: list[Clause] = []
    claims = tuple(
        _claim(each, clauses) if each.kind.has_counterexamples else each for each in module.claims
    )
    return InstrumentedClaims(claims, tuple(clauses))


def _claim(claim: Claim, clauses: list[Clause]) -> Claim:
    writer = _Instrumenter(claim.name, clauses)
    body, _ = writer.body(claim.function.body, _PathContext(held=True))
    return replace(claim, function=replace(claim.function, body=body))


@dataclass(frozen=True, slots=True)
class _PathContext:
    """How control comes to a place in a body, which must return `held` there.

    `since` is what it would come down to that it never does; `None` where it always does.
    """

    held: bool
    under: int | None = None
    since: Since | None = None


@dataclass(frozen=True, slots=True)
class _Instrumenter:
    """Puts marks into the bodies of a claim, and of the helpers that it rests on."""

    claim: str
    clauses: list[Clause] = field(repr=False)

    def marked(self, expr: Expr, way: _PathContext) -> Expr:
        """Give `expr`, which must be as the way says, with a mark if it may never be asked."""
        if isinstance(expr, Literal):
            return expr
        if way.since is None:
            return self.due(expr, held=way.held, under=way.under)
        number = self._number(expr, way.since, way.under, is_due=True)
        return CoverageProbe(self.due(expr, held=way.held, under=number), number, span=expr.span)

    def _number(self, expr: Expr, since: Since, under: int | None, *, is_due: bool) -> int:
        self.clauses.append(Clause(self.claim, expr, since, under, is_due))
        return len(self.clauses) - 1

    def _passed(self, test: Expr, way: _PathContext) -> tuple[Expr, int | None]:
        """Give a test on the way to what is due, with a mark if it may never be asked."""
        if way.since is None:
            return test, way.under
        number = self._number(test, way.since, way.under, is_due=False)
        return CoverageProbe(test, number, span=test.span), number

    def due(self, expr: Expr, *, held: bool, under: int | None) -> Expr:
        """Give `expr`, which must be `held` wherever it is asked, with marks inside."""
        match expr:
            case Not(operand):
                return replace(expr, operand=self.due(operand, held=not held, under=under))
            case Narrow(operand):
                return replace(expr, operand=self.due(operand, held=held, under=under))
            case And(operands) | Or(operands):
                if isinstance(expr, And) is held:
                    every = (self.due(each, held=held, under=under) for each in operands)
                    return replace(expr, operands=tuple(every))
                return replace(expr, operands=self._one_of(operands, held=held, under=under))
            case Conditional(test, then, otherwise):
                yes = _PathContext(held, under, ConstantGuard(test, held=False))
                no = _PathContext(held, under, ConstantGuard(test, held=True))
                return replace(
                    expr, then=self.marked(then, yes), otherwise=self.marked(otherwise, no)
                )
            case Quantified(quantifier, body, generators):
                if (quantifier is Quantifier.ALL) is not held:
                    return expr
                conditions = tuple(test for each in generators for test in each.conditions)
                way = _PathContext(held, under, EmptyDomain(generators[0].iterable, conditions))
                return replace(expr, body=self.marked(body, way))
            case Call(function):
                body, _ = self.body(function.body, _PathContext(held, under))
                return replace(expr, function=replace(function, body=body))
            case _:
                return expr

    def _one_of(
        self, operands: tuple[Expr, ...], *, held: bool, under: int | None
    ) -> tuple[Expr, ...]:
        """Mark operands of which one must be `held`: it is the last that the others leave it to."""
        way, found = _PathContext(held, under), list[Expr]()
        for operand in operands[:-1]:
            test, asked = self._passed(operand, way)
            found.append(test)
            way = _PathContext(held, asked, ConstantGuard(operand, held))
        return *found, self.marked(operands[-1], way)

    def body(
        self, statements: tuple[Stmt, ...], way: _PathContext
    ) -> tuple[tuple[Stmt, ...], _PathContext]:
        """Give statements with marks, and how control comes to what follows them."""
        found: list[Stmt] = []
        for statement in statements:
            written, way = self._statement(statement, way)
            found.append(written)
        return tuple(found), way

    def _statement(self, statement: Stmt, way: _PathContext) -> tuple[Stmt, _PathContext]:
        match statement:
            case Return(value) if value is not None:
                return replace(statement, value=self.marked(value, way)), way
            case If(test, then, otherwise):
                return self._if(statement, test, then, otherwise, way)
            case For(iterable=iterable, body=body):
                inside = replace(way, since=EmptyDomain(iterable))
                written = replace(statement, body=self.body(body, inside)[0])
                nodes = (node for each in body for node in walk(each))
                returns = any(
                    isinstance(node, Return) and _may_be(node, way.held) for node in nodes
                )
                return written, replace(way, since=EarlyReturn()) if returns else way
            case _:
                return statement, way

    def _if(
        self,
        statement: If,
        test: Expr,
        then: tuple[Stmt, ...],
        otherwise: tuple[Stmt, ...],
        way: _PathContext,
    ) -> tuple[Stmt, _PathContext]:
        """Mark both branches; a test of which one outcome breaks the claim is a clause itself."""
        if _returns_constant(then, not way.held):
            new = self.marked(test, replace(way, held=False))
            return replace(statement, test=new, otherwise=self.body(otherwise, way)[0]), way
        if _returns_constant(otherwise, not way.held):
            new = self.marked(test, replace(way, held=True))
            return replace(statement, test=new, then=self.body(then, way)[0]), way
        new, asked = self._passed(test, way)
        yes = _PathContext(way.held, asked, ConstantGuard(test, held=False))
        no = _PathContext(way.held, asked, ConstantGuard(test, held=True))
        written = replace(
            statement, test=new, then=self.body(then, yes)[0], otherwise=self.body(otherwise, no)[0]
        )
        match _may_exit_early(then), _may_exit_early(otherwise):
            case False, False:
                return written, way
            case True, False:
                return written, no
            case False, True:
                return written, yes
            case _:
                return written, _PathContext(way.held, asked, EarlyReturn())


def _may_exit_early(body: tuple[Stmt, ...]) -> bool:
    """Tell whether what follows the body may not be come to after it."""
    nodes = (node for statement in body for node in walk(statement))
    return any(isinstance(node, Return | Break | Continue) for node in nodes)


def _may_be(statement: Return, value: bool) -> bool:  # a value, not a flag
    """Tell whether the statement may return this value."""
    return not isinstance(statement.value, Literal) or statement.value.value is value


def _returns_constant(body: tuple[Stmt, ...], value: bool) -> bool:  # a value, not a flag
    """Tell whether the body does nothing but return this value, written out."""
    match body:
        case (Return(Literal(given)),):
            return given is value
        case _:
            return False
