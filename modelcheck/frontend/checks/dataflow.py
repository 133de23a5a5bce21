"""A forward dataflow framework over structured IR, with loops iterated to a fixpoint.

A subclass supplies the join and the transfer functions of simple statements; `ForwardAnalysis`
handles branches, loops and jumps.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from dataclasses import dataclass
from typing import Generic, TypeVar, assert_never

from modelcheck.ir.expr import Expr, Literal
from modelcheck.ir.stmt import (
    Assign,
    Break,
    CallStmt,
    Continue,
    Fail,
    For,
    If,
    Require,
    Return,
    Stmt,
)

S = TypeVar("S")


@dataclass(frozen=True, slots=True)
class Exits(Generic[S]):
    """The abstract state at each kind of exit from a body; `None` if there is no such exit."""

    next: S | None = None
    broken: S | None = None
    continued: S | None = None
    returned: S | None = None


class ForwardAnalysis(ABC, Generic[S]):
    """A forward dataflow analysis with abstract states of type `S`."""

    @abstractmethod
    def join(self, left: S, right: S) -> S:
        """Return the join of two states; ascending chains must be finite."""

    @abstractmethod
    def assign(self, statement: Assign, state: S) -> S:
        """Return the state after an assignment."""

    @abstractmethod
    def visit_expr(self, expr: Expr, state: S) -> S:
        """Return the state after evaluating a guard or branch condition."""

    @abstractmethod
    def perform(self, statement: CallStmt, state: S) -> S | None:
        """Return the state after a call, or `None` if it never returns."""

    @abstractmethod
    def visit_return(self, statement: Return, state: S) -> S:
        """Return the state after evaluating a `return` statement's value."""

    @abstractmethod
    def enter_loop(self, loop: For, state: S) -> S:
        """Return the state after evaluating the loop's iterable."""

    @abstractmethod
    def enter_iteration(self, loop: For, state: S) -> S:
        """Return the state after binding the loop's targets to the next element."""

    def exit_loop(self, loop: For, state: S) -> S:
        """Return the state after the loop."""
        del loop
        return state

    def run(self, body: tuple[Stmt, ...], state: S) -> Exits[S]:
        """Return the states at the exits of `body`, given the state at its entry."""
        at_break: S | None = None
        at_continue: S | None = None
        at_return: S | None = None
        current: S | None = state
        for statement in body:
            if current is None:
                break
            exits = self._statement(statement, current)
            current = exits.next
            at_break = self._either(at_break, exits.broken)
            at_continue = self._either(at_continue, exits.continued)
            at_return = self._either(at_return, exits.returned)
        return Exits(current, at_break, at_continue, at_return)

    def outcome(self, body: tuple[Stmt, ...], state: S) -> S | None:
        """Return the state after a function body, joining returns and fall-through."""
        exits = self.run(body, state)
        return self._either(exits.next, exits.returned)

    def _statement(self, statement: Stmt, state: S) -> Exits[S]:
        match statement:
            case Assign():
                return Exits(self.assign(statement, state))
            case Fail() | Require(Literal(False)):
                return Exits()
            case Require(test):
                return Exits(self.visit_expr(test, state))
            case If(test, then, otherwise):
                state = self.visit_expr(test, state)
                left, right = self.run(then, state), self.run(otherwise, state)
                return Exits(
                    self._either(left.next, right.next),
                    self._either(left.broken, right.broken),
                    self._either(left.continued, right.continued),
                    self._either(left.returned, right.returned),
                )
            case For():
                return self._loop(statement, self.enter_loop(statement, state))
            case Break():
                return Exits(broken=state)
            case Continue():
                return Exits(continued=state)
            case Return():
                return Exits(returned=self.visit_return(statement, state))
            case CallStmt():
                return Exits(self.perform(statement, state))
            case _:
                assert_never(statement)

    def _loop(self, loop: For, state: S) -> Exits[S]:
        while True:
            exits = self.run(loop.body, self.enter_iteration(loop, state))
            back_edge = self._either(exits.next, exits.continued)
            before = state
            state = before if back_edge is None else self.join(before, back_edge)
            if state == before:
                break
        after = self._either(state, exits.broken)
        return Exits(
            None if after is None else self.exit_loop(loop, after), returned=exits.returned
        )

    def _either(self, left: S | None, right: S | None) -> S | None:
        if left is None or right is None:
            return right if left is None else left
        return self.join(left, right)
