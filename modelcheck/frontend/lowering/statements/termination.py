"""Syntactic termination analysis: find a ranking term that is strictly monotonic.

The term is a counter, or the length of a list, set or dict.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import chain
from typing import TYPE_CHECKING, Final

from modelcheck.frontend.lowering.resolution.name_resolution import lookup_qualified

if TYPE_CHECKING:
    from modelcheck.frontend.lowering.core.scope import Scope

_SHRINKING_METHODS: Final = frozenset({"pop", "remove", "clear"})
"""Methods that either shrink a non-empty collection or raise."""
_NON_GROWING_METHODS: Final = frozenset(
    {"discard", "sort", "difference_update", "intersection_update"}
)
_GROWING_METHODS: Final = frozenset({"append", "insert"})
_PURE_METHODS: Final = frozenset(
    {
        *("copy", "count", "difference", "get", "index", "intersection", "isdisjoint", "issubset"),
        *("issuperset", "items", "keys", "symmetric_difference", "union", "values"),
    }
)


@dataclass(frozen=True, slots=True)
class _Delta:
    """The effect of a statement on the ranking term."""

    may_increase: bool
    may_decrease: bool
    is_strict: bool


_INCREASES: Final = _Delta(may_increase=True, may_decrease=False, is_strict=True)
_DECREASES: Final = _Delta(may_increase=False, may_decrease=True, is_strict=True)
_MAY_DECREASE: Final = _Delta(may_increase=False, may_decrease=True, is_strict=False)
_UNKNOWN_CHANGE: Final = _Delta(may_increase=True, may_decrease=True, is_strict=False)


@dataclass(frozen=True, slots=True)
class LengthFacts:
    """What is known in a loop about a collection whose length is the ranking term."""

    is_non_empty: bool
    """It is non-empty at the start of each iteration."""
    is_bag: bool
    """It is a `Counter`, where `del` of a missing element does nothing."""


def monotonic_direction(
    place: ast.expr, body: list[ast.stmt], scope: Scope, length: LengthFacts | None = None
) -> int:
    """Return 1 if every iteration provably increases the term, -1 if it decreases it, else 0.

    The term is the value of `place`, or its length if `length` is given.
    Requires: `place` denotes the same location in every iteration.
    """
    root = root_variable(place, scope)
    if root is None:
        return 0
    term = _RankingTerm(ast.unparse(place), root, scope, length)
    deltas = list(term.deltas(body))
    for is_increasing in (True, False):
        is_monotonic = not any(
            each.may_decrease if is_increasing else each.may_increase for each in deltas
        )
        if is_monotonic and any(term.definite_changes(body)):
            return 1 if is_increasing else -1
    return 0


def may_mutate_in_place(name: str, loop: ast.stmt, scope: Scope) -> bool:
    """Return whether a loop may mutate the collection in the local `name`."""
    term = _RankingTerm(name, name, scope, LengthFacts(is_non_empty=False, is_bag=False))
    return term.is_written_by(loop)


def root_variable(place: ast.expr, scope: Scope) -> str | None:
    """Return the local, or the field as `self.name`, at the base of `place`, or `None`."""
    match place:
        case ast.Name(id=name):
            return name
        case ast.Attribute(value=value, attr=name) if scope.is_self(value):
            return f"self.{name}"
        case ast.Subscript(value=value):
            return root_variable(value, scope)
        case _:
            return None


@dataclass(frozen=True, slots=True)
class _RankingTerm:
    text: str
    root: str
    scope: Scope
    length: LengthFacts | None

    def deltas(self, statements: Iterable[ast.stmt]) -> Iterator[_Delta]:
        """Yield the effect of each statement that writes the root, including nested ones."""
        for each in statements:
            heads = [node for node in ast.iter_child_nodes(each) if not isinstance(node, ast.stmt)]
            blocks = [node for node in ast.iter_child_nodes(each) if isinstance(node, ast.stmt)]
            if isinstance(each, ast.Match):
                heads = [each.subject, *(case.pattern for case in each.cases)]
                heads += [case.guard for case in each.cases if case.guard is not None]
                blocks = [inner for case in each.cases for inner in case.body]
            if blocks:
                if any(map(self.is_written_by, heads)):
                    yield _UNKNOWN_CHANGE
                yield from self.deltas(blocks)
            elif self.is_written_by(each):
                yield self._statement_delta(each)

    def definite_changes(self, body: Iterable[ast.stmt]) -> Iterator[bool]:
        """Yield whether each statement that `continue` cannot skip always changes the term."""
        for each in body:
            yield any(change.is_strict for change in self.deltas([each])) and not _has_blocks(each)
            if any(isinstance(node, ast.Continue) for node in ast.walk(each)):
                return

    def is_written_by(self, node: ast.AST) -> bool:
        """Return whether anything in `node` may write the root variable."""
        return any(self._writes(node))

    def _writes(self, node: ast.AST) -> Iterator[ast.expr]:
        for each in ast.walk(node):
            match each:
                case (
                    ast.Name(ctx=ast.Store() | ast.Del())
                    | ast.Attribute(ctx=ast.Store() | ast.Del())
                ):
                    if root_variable(each, self.scope) == self.root:
                        yield each
                case ast.Subscript(ctx=ast.Store() | ast.Del()):
                    if root_variable(each, self.scope) == self.root:
                        yield each
                case ast.MatchAs(name=name) | ast.MatchStar(name=name) if name == self.root:
                    yield ast.Name(self.root, ast.Store())
                case ast.Call() if self._is_mutated_by_call(each):
                    yield each
                case _:
                    pass

    def _is_mutated_by_call(self, call: ast.Call) -> bool:
        """Return whether a call may mutate the root variable."""
        arguments = [*call.args, *(each.value for each in call.keywords)]
        is_argument = self.length is not None and any(
            root_variable(each, self.scope) == self.root
            for each in chain.from_iterable(map(ast.walk, arguments))
            if isinstance(each, ast.expr)
        )
        match call.func:
            case ast.Attribute(value=value, attr=name):
                is_helper = self.scope.is_helper_receiver(value)
                is_mutation = (
                    root_variable(value, self.scope) == self.root and name not in _PURE_METHODS
                )
                return is_mutation or (is_helper and (is_argument or self.root.startswith("self.")))
            case ast.Name() as function:
                return is_argument and self._is_user_function(function)
            case _:
                return True

    def _is_user_function(self, function: ast.Name) -> bool:
        """Return whether a function is user code; others have no side effects."""
        module = getattr(lookup_qualified(function, self.scope), "__module__", None)
        return module is not None and self.scope.context.loaded.local_module(module) is not None

    def _statement_delta(self, statement: ast.stmt) -> _Delta:
        """Return the effect of a simple statement that writes the root."""
        first, *others = self._writes(statement)
        if others:
            return _UNKNOWN_CHANGE
        match first, statement:
            case ast.Call(func=ast.Attribute(value=receiver, attr=name), args=arguments), _ if (
                self.length is not None and self._is_same_place(receiver)
            ):
                return _method_length_delta(name, len(arguments), self.length)
            case ast.Subscript(value=receiver, slice=key), ast.Delete() if (
                self.length is not None and self._is_same_place(receiver)
            ):
                return (
                    _MAY_DECREASE
                    if isinstance(key, ast.Slice) or self.length.is_bag
                    else _DECREASES
                )
            case _, ast.AugAssign(target=target, op=op, value=value) if self._is_same_place(target):
                if self.length is not None:
                    return (
                        _MAY_DECREASE if isinstance(op, ast.Sub | ast.BitAnd) else _UNKNOWN_CHANGE
                    )
                return _counter_delta(op, value)
            case _, ast.Assign(
                targets=[target], value=ast.BinOp(left=left, op=op, right=right)
            ) if self._is_same_place(target) and self._is_same_place(left) and self.length is None:
                return _counter_delta(op, right)
            case _:
                return _UNKNOWN_CHANGE

    def _is_same_place(self, node: ast.expr) -> bool:
        return ast.unparse(node) == self.text


def _has_blocks(statement: ast.stmt) -> bool:
    return isinstance(statement, ast.If | ast.For | ast.While | ast.Match)


def _counter_delta(op: ast.operator, value: ast.expr) -> _Delta:
    match op, value:
        case ast.Add(), ast.Constant(value=int(step)) if step > 0:
            return _INCREASES
        case ast.Sub(), ast.Constant(value=int(step)) if step > 0:
            return _DECREASES
        case _:
            return _UNKNOWN_CHANGE


def _method_length_delta(name: str, argument_count: int, length: LengthFacts) -> _Delta:
    if name in _SHRINKING_METHODS:
        may_do_nothing = argument_count > 1 or (name == "clear" and not length.is_non_empty)
        return _MAY_DECREASE if may_do_nothing else _DECREASES  # `pop` may have a default
    if name in _GROWING_METHODS:
        return _INCREASES
    return _MAY_DECREASE if name in _NON_GROWING_METHODS else _UNKNOWN_CHANGE
