"""Specialise a proposition to a position with no incoming step: initial or stuttering.

happened(self.take, c) and old(self).holder is None         False and self.holder is None
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, cast

from modelcheck.ir.expr import Call, FieldRead, Happened, Literal, Possible
from modelcheck.ir.traversal import replace_children, walk
from modelcheck.ir.types import BOOL

if TYPE_CHECKING:
    from modelcheck.ir.stmt import Function, Stmt
    from modelcheck.ir.traversal import Node


def specialise_to_stutter(function: Function) -> Function:
    """Rewrite a predicate for a position without a step, so that it reads one state."""
    return _StutterRewriter().rewrite_function(function)


def is_step_dependent(function: Function) -> bool:
    """Return whether a function depends on the incoming step or the pre-state."""
    for statement in function.body:
        for node in walk(statement):
            match node:
                case FieldRead(old=True) | Call(old=True) | Happened():
                    return True
                case Call(function=inner) if is_step_dependent(inner):
                    return True
                case _:
                    pass
    return False


def uses_action_predicates(function: Function) -> bool:
    """Return whether a function uses `happened` or `possible`, which read the whole state."""
    for statement in function.body:
        for node in walk(statement):
            match node:
                case Happened() | Possible():
                    return True
                case Call(function=inner) if uses_action_predicates(inner):
                    return True
                case _:
                    pass
    return False


def reads_state(node: Node) -> bool:
    """Return whether the value of `node` depends on the position in the trace."""
    for each in walk(node):
        match each:
            case FieldRead() | Happened() | Possible():
                return True
            case Call(function=inner) if any(map(reads_state, inner.body)):
                return True
            case _:
                pass
    return False


class _StutterRewriter:
    """Rewrites functions with memoisation, so that shared helpers stay shared."""

    def __init__(self) -> None:
        self._cache: dict[int, tuple[Function, Function]] = {}

    def rewrite_function(self, function: Function) -> Function:
        cached = self._cache.get(id(function))
        if cached is None:
            body = tuple(cast("Stmt", self._rewrite_node(each)) for each in function.body)
            cached = self._cache[id(function)] = function, replace(function, body=body)
        return cached[1]

    def _rewrite_node(self, node: Node) -> Node:
        changed = replace_children(node, self._rewrite_node)
        match changed:
            case FieldRead(old=True):
                return replace(changed, old=False)
            case Call(function=function):
                return replace(changed, function=self.rewrite_function(function), old=False)
            case Happened(span=span):
                return Literal(False, BOOL, span=span)
            case _:
                return changed
