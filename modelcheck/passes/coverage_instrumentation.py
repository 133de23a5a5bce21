"""Instrument the clauses of claims with coverage probes for vacuity detection.

    return not self.quiet() or self.shipped
    return not self.quiet() or <1: self.shipped>

    if not self.quiet():                        if not self.quiet():
        return True                                 return True
    return all(m in log for m in self.sent)     return <1: all(<2: m in log> for m in self.sent)>

A probed clause is an obligation: wherever it is evaluated, the opposite value would violate the
claim.  If it is never evaluated, the claim holds vacuously, whatever the clause says.  Clauses
that only short-circuit the rest are not reported, since a claim may be stronger than necessary.

Hits on the slow path count too.  One state per orbit suffices, because claims are evaluated for all
bindings.  `tests/differential/engines/test_vacuous_clauses.py` confirms this by editing each
clause.
"""

from __future__ import annotations

from collections.abc import Iterator
from collections.abc import Set as AbstractSet
from dataclasses import field, replace
from functools import partial
from typing import NamedTuple

from modelcheck.ir import expr as ex
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Claim, Module
from modelcheck.ir.stmt import Break, Continue, For, If, Return, Stmt
from modelcheck.ir.traversal import Node, has_node, walk
from modelcheck.passes.effects import may_recurse
from modelcheck.results.vacuity import (
    ConstantGuard,
    EarlyReturn,
    EmptyDomain,
    UnreachedClause,
    UnreachedReason,
)
from modelcheck.source.frozen import frozen


class Clause(NamedTuple):
    """A subexpression of a claim that might never be evaluated.

    With `is_obligation`, the opposite value would violate the claim; otherwise it is a test on the
    path to an obligation.  `parent` is the index of the clause that must be evaluated first.
    `reason` explains the case where the parent is evaluated and this clause never is.
    """

    claim: str
    expr: Expr
    reason: UnreachedReason
    parent: int | None
    is_obligation: bool


class InstrumentedClaims(NamedTuple):
    """A module's claims, with probes in those that can be violated, and each probe's clause."""

    claims: tuple[Claim, ...]
    clauses: tuple[Clause, ...]

    def instrumented_claim(self, original: Claim) -> Claim:
        return next(claim for claim in self.claims if claim.name == original.name)

    def clause_indexes(self, name: str) -> tuple[int, ...]:
        """Return the indexes of the clauses of the named claim."""
        return tuple(n for n, clause in enumerate(self.clauses) if clause.claim == name)

    def unreached_clauses(
        self, unevaluated: AbstractSet[int]
    ) -> Iterator[tuple[str, UnreachedClause]]:
        """Yield `(claim name, clause)` for the obligations that were never evaluated.

        Of several with the same root cause, only the first is reported.
        """
        reported_roots: set[int] = set()
        for index, clause in enumerate(self.clauses):
            if index not in unevaluated or not clause.is_obligation:
                continue
            root = index
            while (parent := self.clauses[root].parent) is not None and parent in unevaluated:
                root = parent
            if root not in reported_roots:
                reported_roots.add(root)
                yield clause.claim, UnreachedClause(clause.expr, self.clauses[root].reason)


def instrument_claims(module: Module) -> InstrumentedClaims:
    """Return the claims of `module` with coverage probes; their meaning is unchanged."""
    clauses: list[Clause] = []
    claims = tuple(
        _instrument_claim(claim, clauses) if claim.kind.is_safety else claim
        for claim in module.claims
    )
    return InstrumentedClaims(claims, tuple(clauses))


def _instrument_claim(claim: Claim, clauses: list[Clause]) -> Claim:
    instrumenter = _Instrumenter(claim.name, clauses)
    body, _ = instrumenter.instrument_block(claim.function.body, _PathContext(expected=True))
    return replace(claim, function=replace(claim.function, body=body))


@frozen(slots=True)
class _PathContext:
    """The path to a program point at which the claim requires the result `expected`.

    `reason` explains why the point might never be reached; it is `None` if it always is.
    """

    expected: bool
    parent: int | None = None
    reason: UnreachedReason | None = None


@frozen(slots=True)
class _Instrumenter:
    """Inserts probes into a claim's body and into the helpers that decide it."""

    claim: str
    clauses: list[Clause] = field(repr=False)

    def probe_obligation(self, expr: Expr, path: _PathContext) -> Expr:
        """Instrument an obligation, wrapping it in a probe if it might never be evaluated."""
        if isinstance(expr, ex.Literal) or expr.span.is_generated:
            return expr
        if path.reason is None:
            return self.instrument_expr(expr, expected=path.expected, parent=path.parent)
        number = self._register_clause(expr, path.reason, path.parent, is_obligation=True)
        inner = self.instrument_expr(expr, expected=path.expected, parent=number)
        return ex.CoverageProbe(inner, number, span=expr.span)

    def _register_clause(
        self, expr: Expr, reason: UnreachedReason, parent: int | None, *, is_obligation: bool
    ) -> int:
        self.clauses.append(Clause(self.claim, expr, reason, parent, is_obligation))
        return len(self.clauses) - 1

    def _probe_path_test(self, test: Expr, path: _PathContext) -> tuple[Expr, int | None]:
        """Probe a test on the path to an obligation; also return its clause index."""
        if path.reason is None:
            return test, path.parent
        number = self._register_clause(test, path.reason, path.parent, is_obligation=False)
        return ex.CoverageProbe(test, number, span=test.span), number

    def instrument_expr(self, expr: Expr, *, expected: bool, parent: int | None) -> Expr:
        """Insert probes inside `expr`, which must evaluate to `expected`."""
        instrument = partial(self.instrument_expr, expected=expected, parent=parent)
        match expr:
            case ex.Not(operand):
                return replace(expr, operand=instrument(operand, expected=not expected))
            case ex.Narrow(operand):
                return replace(expr, operand=instrument(operand))
            case ex.And(operands) | ex.Or(operands) if isinstance(expr, ex.And) is expected:
                return replace(expr, operands=tuple(map(instrument, operands)))
            case ex.And(operands) | ex.Or(operands):
                path = _PathContext(expected, parent)
                return replace(expr, operands=self._instrument_alternatives(operands, path))
            case ex.Conditional(test, then, otherwise):
                then_path = _PathContext(expected, parent, ConstantGuard(test, truth=False))
                else_path = _PathContext(expected, parent, ConstantGuard(test, truth=True))
                return replace(
                    expr,
                    then=self.probe_obligation(then, then_path),
                    otherwise=self.probe_obligation(otherwise, else_path),
                )
            case ex.Quantified(quantifier, body, generators):
                if (quantifier is ex.Quantifier.ALL) is not expected:
                    return expr
                conditions = tuple(
                    test for generator in generators for test in generator.conditions
                )
                reason = EmptyDomain(generators[0].iterable, conditions)
                path = _PathContext(expected, parent, reason)
                return replace(expr, body=self.probe_obligation(body, path))
            case ex.Call(function) if not may_recurse(function):  # deep levels are rarely reached
                body, _ = self.instrument_block(function.body, _PathContext(expected, parent))
                return replace(expr, function=replace(function, body=body))
            case _:
                return expr

    def _instrument_alternatives(
        self, operands: tuple[Expr, ...], path: _PathContext
    ) -> tuple[Expr, ...]:
        """Instrument operands of which one must be as expected; the last is the obligation."""
        instrumented: list[Expr] = []
        for operand in operands[:-1]:
            test, test_index = self._probe_path_test(operand, path)
            instrumented.append(test)
            path = _PathContext(path.expected, test_index, ConstantGuard(operand, path.expected))
        return *instrumented, self.probe_obligation(operands[-1], path)

    def instrument_block(
        self, statements: tuple[Stmt, ...], path: _PathContext
    ) -> tuple[tuple[Stmt, ...], _PathContext]:
        """Return the instrumented statements and the path context after them."""
        instrumented: list[Stmt] = []
        for statement in statements:
            rewritten, path = self._instrument_statement(statement, path)
            instrumented.append(rewritten)
        return tuple(instrumented), path

    def _instrument_statement(
        self, statement: Stmt, path: _PathContext
    ) -> tuple[Stmt, _PathContext]:
        match statement:
            case Return(value) if value is not None:
                return replace(statement, value=self.probe_obligation(value, path)), path
            case If():
                return self._instrument_if(statement, path)
            case For(iterable=iterable, body=body):
                inside = replace(path, reason=EmptyDomain(iterable))
                rewritten = replace(statement, body=self.instrument_block(body, inside)[0])
                returns = any(_may_return(node, path.expected) for node in walk(*body))
                return rewritten, replace(path, reason=EarlyReturn()) if returns else path
            case _:
                return statement, path

    def _instrument_if(self, statement: If, path: _PathContext) -> tuple[Stmt, _PathContext]:
        """Instrument both branches; a test with a violating outcome is itself an obligation."""
        test, then, otherwise = statement.test, statement.then, statement.otherwise
        if _returns_constant(then, not path.expected):
            test = self.probe_obligation(test, replace(path, expected=False))
            otherwise, _ = self.instrument_block(otherwise, path)
            return replace(statement, test=test, otherwise=otherwise), path
        if _returns_constant(otherwise, not path.expected):
            test = self.probe_obligation(test, replace(path, expected=True))
            then, _ = self.instrument_block(then, path)
            return replace(statement, test=test, then=then), path
        new_test, test_index = self._probe_path_test(test, path)
        then_path = _PathContext(path.expected, test_index, ConstantGuard(test, truth=False))
        else_path = _PathContext(path.expected, test_index, ConstantGuard(test, truth=True))
        rewritten = replace(
            statement,
            test=new_test,
            then=self.instrument_block(then, then_path)[0],
            otherwise=self.instrument_block(otherwise, else_path)[0],
        )
        match _may_exit_early(then), _may_exit_early(otherwise):
            case False, False:
                return rewritten, path
            case True, False:
                return rewritten, else_path
            case False, True:
                return rewritten, then_path
            case _:
                return rewritten, _PathContext(path.expected, test_index, EarlyReturn())


def _may_exit_early(body: tuple[Stmt, ...]) -> bool:
    return has_node((Return, Break, Continue), *body)


def _may_return(node: Node, value: bool) -> bool:  # a value, not a flag
    return isinstance(node, Return) and (
        not isinstance(node.value, ex.Literal) or node.value.value is value
    )


def _returns_constant(body: tuple[Stmt, ...], value: bool) -> bool:  # a value, not a flag
    """Return whether the body consists of returning the literal `value`."""
    match body:
        case (Return(ex.Literal(returned)),):
            return returned is value
        case _:
            return False
