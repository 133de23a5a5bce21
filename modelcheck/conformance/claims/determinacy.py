"""What all the traces that explain a log have in common: a taint analysis of their steps."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from functools import cache
from itertools import compress, pairwise
from typing import Final

from modelcheck.conformance.search.problem import Move, Problem
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir.module import Module
from modelcheck.ir.traversal import free_variables, walk, walk_with_callees
from modelcheck.logs.events import LogEvent

_JUMP: Final = (st.Return, st.Break, st.Continue)


class Determinacy:
    """Generalises from one explaining trace to all of them.  A false answer means "unknown"."""

    def __init__(self, module: Module, problem: Problem, moves: Sequence[Move]) -> None:
        self._module, self._problem, self._moves = module, problem, moves
        self._positions = {
            event: (number, index)
            for number, chain in enumerate(problem.chains)
            for index, event in enumerate(chain)
        }
        self._is_complete = not problem.truncated and not any(
            event.is_optional for event in self._positions
        )

    def is_unique(self) -> bool:
        """Return whether no other trace explains the log."""
        start, *steps = self._moves
        if not self._is_complete or self._problem.hidden or start.choices:
            return False
        events = [move.event for move in steps if move.event is not None]
        return self.is_ordered(events) and all(
            [(each.arguments, each.choices or ()) for each in event.patterns]
            == [(move.arguments, move.choices)]
            for event, move in zip(events, steps, strict=True)
        )

    def is_ordered(self, events: Iterable[LogEvent]) -> bool:
        """Return whether the log relates each of these events of the trace to the next."""
        for earlier, later in pairwise(events):
            chain, index = self._positions[earlier]
            has_edge = any(other == chain and count > index for other, count in later.after)
            if self._positions[later][0] != chain and not has_edge:
                return False
        return True

    def fixes(self, methods: Collection[str], fields: Collection[str]) -> bool:
        """Return whether each event of the log makes the same calls of `methods` in every trace.

        Outside those calls, steps may only add elements to `fields`, and the log must fix these
        too, so that the order of the steps does not affect the final values.
        """
        module, start = self._module, self._moves[0]
        if not (module.has_bodies and self._is_complete):
            return False
        taint = _Taint(methods, fields)
        writers = {n for n, each in enumerate(module.actions) if taint.writes(*each.function.body)}
        if not writers.isdisjoint(self._problem.hidden):
            return False
        if start.choices and not taint.is_fixed(module.init.body, set(), is_init=True):
            return False

        @cache
        def is_fixed(action: int, logged: tuple[bool, ...]) -> bool:
            function = module.actions[action].function
            names = (parameter.name for parameter in function.parameters)
            return taint.is_fixed(function.body, set(compress(names, logged)))

        for event, action, arguments, *_ in self._moves:
            if event is None or writers.isdisjoint(each.action for each in event.patterns):
                continue
            if action is None or len(event.patterns) > 1:
                return False
            pairs = zip(event.patterns[0].arguments, arguments, strict=True)  # pyright: ignore[reportGeneralTypeIssues]
            if not is_fixed(action, tuple(logged == actual for logged, actual in pairs)):
                return False
        return True


class _Taint:
    """Checks that writes depend on neither the state, nor choices, nor locals that do."""

    def __init__(self, methods: Collection[str], fields: Collection[str]) -> None:
        self._methods, self._fields = methods, fields

    def writes(self, *body: st.Stmt) -> bool:
        nodes = walk_with_callees(*body)
        return any(isinstance(node, st.FieldPlace) and node.name in self._fields for node in nodes)

    def is_fixed(self, body: Sequence[st.Stmt], known: set[str], *, is_init: bool = False) -> bool:
        """Check a body in which the locals in `known` have the same value in every trace."""
        may_have_left = False
        for statement in body:
            if self.writes(statement) and (
                may_have_left or not self._is_fixed_write(statement, known, is_init=is_init)
            ):
                return False
            may_have_left |= any(isinstance(node, _JUMP) for node in walk(statement))
            match statement:
                case st.Assign(st.LocalPlace(name), value) if _is_known(value, known):
                    known = known | {name}
                case _:
                    known = known - _assigned(statement)
        return True

    def _is_fixed_write(self, statement: st.Stmt, known: set[str], *, is_init: bool) -> bool:
        match statement:
            case st.CallStmt(ex.Call(function, arguments), None | st.LocalPlace()):
                are_known = [_is_known(argument, known) for argument in arguments]
                if function.name in self._methods:
                    return all(are_known)
                names = (parameter.name for parameter in function.parameters)
                inner = set(compress(names, are_known))
                return self.is_fixed(function.body, inner, is_init=is_init)
            case st.If(test, then, otherwise):
                return _is_known(test, known) and all(
                    self.is_fixed(branch, known, is_init=is_init) for branch in (then, otherwise)
                )
            case st.For(targets, _, iterable, body):
                if any(isinstance(node, _JUMP) for node in walk(*body)):
                    return False
                inner = (known - _assigned(statement)) | {*targets}
                return _is_known(iterable, known) and self.is_fixed(body, inner, is_init=is_init)
            case st.Assign(st.FieldPlace(), value) if is_init:
                return _is_known(value, known)
            case st.Assign(
                st.FieldPlace(name), ex.SetBinary(ex.SetOp.UNION, ex.FieldRead(read), added)
            ):
                return name == read and _is_known(added, known)
            case _:
                return False


def _assigned(statement: st.Stmt) -> set[str]:
    nodes = list(walk(statement))
    names = {node.name for node in nodes if isinstance(node, st.LocalPlace)}
    return names.union(*(node.targets for node in nodes if isinstance(node, st.For)))


def _is_known(value: ex.Expr, known: set[str]) -> bool:
    unknown = ex.FieldRead | ex.OneOf | ex.Happened | ex.Possible
    return all(local.name in known for local in free_variables(value)) and not any(
        isinstance(node, unknown) for node in walk_with_callees(value)
    )
