"""A forward dataflow framework over structured IR, with loops iterated to a fixpoint.

A subclass supplies the join and the transfer functions of simple statements; `ForwardAnalysis`
handles branches, loops and jumps.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import Generic, TypeVar, assert_never

from modelcheck.ir import stmt as st
from modelcheck.ir.expr import Expr, Literal
from modelcheck.ir.stmt import Stmt
from modelcheck.source.frozen import frozen

S = TypeVar("S")


@frozen(slots=True)
class Exits(Generic[S]):
    """The abstract state at each kind of exit from a body; `None` if there is no such exit."""

    fallthrough: S | None = None
    at_break: S | None = None
    at_continue: S | None = None
    at_return: S | None = None


class ForwardAnalysis(ABC, Generic[S]):
    """A forward dataflow analysis with abstract states of type `S`."""

    @abstractmethod
    def join(self, left: S, right: S) -> S:
        """Return the join of two states; ascending chains must be finite."""

    @abstractmethod
    def visit_assign(self, statement: st.Assign, state: S) -> S:
        """Return the state after an assignment."""

    @abstractmethod
    def visit_expr(self, expr: Expr, state: S) -> S:
        """Return the state after evaluating an expression whose value is not stored."""

    @abstractmethod
    def visit_call(self, statement: st.CallStmt, state: S) -> S | None:
        """Return the state after a call, or `None` if it never returns."""

    def visit_return(self, statement: st.Return, state: S) -> S:
        """Return the state after evaluating a `return` statement's value."""
        return state if statement.value is None else self.visit_expr(statement.value, state)

    def enter_loop(self, loop: st.For, state: S) -> S:
        """Return the state after evaluating the loop's iterable."""
        return self.visit_expr(loop.iterable, state)

    def enter_iteration(self, loop: st.For, state: S) -> S:
        """Return the state after binding the loop's targets to the next element."""
        return state

    def exit_loop(self, loop: st.For, state: S) -> S:
        """Return the state after the loop."""
        return state

    def analyse_block(self, body: tuple[Stmt, ...], state: S) -> Exits[S]:
        """Return the states at the exits of `body`, given the state at its entry."""
        exits = Exits(state)
        for statement in body:
            if exits.fallthrough is None:
                break
            later = self._analyse_statement(statement, exits.fallthrough)
            exits = self._with_jumps(later.fallthrough, exits, later)
        return exits

    def analyse_branches(self, branch: st.If, state: S) -> tuple[Exits[S], Exits[S]]:
        """Return the exits of `then` and of `otherwise`, given the state after the test."""
        return self.analyse_block(branch.then, state), self.analyse_block(branch.otherwise, state)

    def analyse_function_body(self, body: tuple[Stmt, ...], state: S) -> S | None:
        """Return the state after a function body, joining returns and fall-through."""
        exits = self.analyse_block(body, state)
        return self._join_optional(exits.fallthrough, exits.at_return)

    def _analyse_statement(self, statement: Stmt, state: S) -> Exits[S]:
        match statement:
            case st.Assign():
                return Exits(self.visit_assign(statement, state))
            case st.Fail() | st.Require(Literal(False)):
                return Exits()
            case st.Require(test):
                return Exits(self.visit_expr(test, state))
            case st.If(test):
                left, right = self.analyse_branches(statement, self.visit_expr(test, state))
                end = self._join_optional(left.fallthrough, right.fallthrough)
                return self._with_jumps(end, left, right)
            case st.For():
                return self._analyse_loop(statement, self.enter_loop(statement, state))
            case st.Break():
                return Exits(at_break=state)
            case st.Continue():
                return Exits(at_continue=state)
            case st.Return():
                return Exits(at_return=self.visit_return(statement, state))
            case st.CallStmt():
                return Exits(self.visit_call(statement, state))
            case _:
                assert_never(statement)

    def _analyse_loop(self, loop: st.For, state: S) -> Exits[S]:
        while True:
            exits = self.analyse_block(loop.body, self.enter_iteration(loop, state))
            back_edge = self._join_optional(exits.fallthrough, exits.at_continue)
            before = state
            state = before if back_edge is None else self.join(before, back_edge)
            if state == before:
                break
        # `state` includes the one before the loop, since there may be no iteration.
        after = self._join_optional(state, exits.at_break)
        return Exits(
            None if after is None else self.exit_loop(loop, after), at_return=exits.at_return
        )

    def _with_jumps(self, fallthrough: S | None, left: Exits[S], right: Exits[S]) -> Exits[S]:
        return Exits(
            fallthrough,
            self._join_optional(left.at_break, right.at_break),
            self._join_optional(left.at_continue, right.at_continue),
            self._join_optional(left.at_return, right.at_return),
        )

    def _join_optional(self, left: S | None, right: S | None) -> S | None:
        if left is None or right is None:
            return right if left is None else left
        return self.join(left, right)
