"""Syntactic termination analysis: find a counter or length that is strictly monotonic.

The number is a counter, or the length of a list, set or dict.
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
"""The methods that leave less of what is not empty, or raise."""
_NOT_MORE: Final = frozenset({"discard", "sort", "difference_update", "intersection_update"})
_MORE: Final = frozenset({"append", "insert"})
_READS: Final = frozenset(
    {
        *("copy", "count", "difference", "get", "index", "intersection", "isdisjoint", "issubset"),
        *("issuperset", "items", "keys", "symmetric_difference", "union", "values"),
    }
)


@dataclass(frozen=True, slots=True)
class _Delta:
    """What a statement does to a number: it does not rise, or fall, or surely changes."""

    rises: bool
    falls: bool
    surely: bool


_UP: Final = _Delta(rises=True, falls=False, surely=True)
_DOWN: Final = _Delta(rises=False, falls=True, surely=True)
_NOT_UP: Final = _Delta(rises=False, falls=True, surely=False)
_ANY: Final = _Delta(rises=True, falls=True, surely=False)


@dataclass(frozen=True, slots=True)
class Length:
    """What is known of a collection whose length is compared, while a loop goes on."""

    is_filled: bool
    """It has some element at the beginning of each round."""
    is_bag: bool
    """`del` leaves it as it is where there is no such element."""


def monotonic_direction(
    place: ast.expr, body: list[ast.stmt], scope: Scope, length: Length | None = None
) -> int:
    """Give 1 if each round raises the number, -1 if each lowers it, 0 if nothing shows that.

    It is the value of a place, or the `length` of what is there.
    Requires: the place is the same one in each round.
    """
    root = root_of(place, scope)
    if root is None:
        return 0
    number = _RankingTerm(ast.unparse(place), root, scope, length)
    changes = list(number.changes(body))
    for rises in (True, False):
        keeps = not any(each.falls if rises else each.rises for each in changes)
        if keeps and any(number.must_change(body)):
            return 1 if rises else -1
    return 0


def may_mutate_in_place(name: str, loop: ast.stmt, scope: Scope) -> bool:
    """Tell whether a loop may change the collection that a local has, without assigning to it."""
    held = _RankingTerm(name, name, scope, Length(is_filled=False, is_bag=False))
    return held.is_touched(loop)


def root_of(place: ast.expr, scope: Scope) -> str | None:
    """Give the local, or the field as `self.name`, that a place is in; `None` if it is in none."""
    match place:
        case ast.Name(id=name):
            return name
        case ast.Attribute(value=value, attr=name) if scope.is_self(value):
            return f"self.{name}"
        case ast.Subscript(value=value):
            return root_of(value, scope)
        case _:
            return None


@dataclass(frozen=True, slots=True)
class _RankingTerm:
    text: str
    root: str
    scope: Scope
    length: Length | None

    def changes(self, statements: Iterable[ast.stmt]) -> Iterator[_Delta]:
        """Give what each statement does to it, inner statements included."""
        for each in statements:
            heads = [node for node in ast.iter_child_nodes(each) if not isinstance(node, ast.stmt)]
            blocks = [node for node in ast.iter_child_nodes(each) if isinstance(node, ast.stmt)]
            if isinstance(each, ast.Match):
                heads = [each.subject, *(case.pattern for case in each.cases)]
                heads += [case.guard for case in each.cases if case.guard is not None]
                blocks = [inner for case in each.cases for inner in case.body]
            if blocks:
                if any(map(self.is_touched, heads)):
                    yield _ANY
                yield from self.changes(blocks)
            elif self.is_touched(each):
                yield self._change(each)

    def must_change(self, body: Iterable[ast.stmt]) -> Iterator[bool]:
        """Tell of the statements that every round comes to whether they change it."""
        for each in body:
            yield any(change.surely for change in self.changes([each])) and not _has_blocks(each)
            if any(isinstance(node, ast.Continue) for node in ast.walk(each)):
                return

    def is_touched(self, node: ast.AST) -> bool:
        """Tell whether something in a node may change what is under the root."""
        return any(self._touching(node))

    def _touching(self, node: ast.AST) -> Iterator[ast.expr]:
        for each in ast.walk(node):
            match each:
                case (
                    ast.Name(ctx=ast.Store() | ast.Del())
                    | ast.Attribute(ctx=ast.Store() | ast.Del())
                ):
                    if root_of(each, self.scope) == self.root:
                        yield each
                case ast.Subscript(ctx=ast.Store() | ast.Del()):
                    if root_of(each, self.scope) == self.root:
                        yield each
                case ast.MatchAs(name=name) | ast.MatchStar(name=name) if name == self.root:
                    yield ast.Name(self.root, ast.Store())
                case ast.Call() if self._is_called_with(each):
                    yield each
                case _:
                    pass

    def _is_called_with(self, call: ast.Call) -> bool:
        """Tell whether a call may change what is under the root."""
        given = [*call.args, *(each.value for each in call.keywords)]
        is_given = self.length is not None and any(
            root_of(each, self.scope) == self.root
            for each in chain.from_iterable(map(ast.walk, given))
            if isinstance(each, ast.expr)
        )
        match call.func:
            case ast.Attribute(value=value, attr=name):
                is_helper = self.scope.has_helpers(value)
                is_change = root_of(value, self.scope) == self.root and name not in _READS
                return is_change or (is_helper and (is_given or self.root.startswith("self.")))
            case ast.Name() as function:
                return is_given and self._is_authored(function)
            case _:
                return True

    def _is_authored(self, function: ast.Name) -> bool:
        """Tell whether the spec's author wrote a function: others change nothing."""
        module = getattr(lookup_qualified(function, self.scope), "__module__", None)
        return module is not None and self.scope.context.loaded.source_of(module) is not None

    def _change(self, statement: ast.stmt) -> _Delta:
        """Tell what a statement without others in it does, which touches the root."""
        first, *others = self._touching(statement)
        if others:
            return _ANY
        match first, statement:
            case ast.Call(func=ast.Attribute(value=held, attr=name), args=given), _ if (
                self.length is not None and self._is_it(held)
            ):
                return _of_method(name, len(given), self.length)
            case ast.Subscript(value=held, slice=key), ast.Delete() if (
                self.length is not None and self._is_it(held)
            ):
                return _NOT_UP if isinstance(key, ast.Slice) or self.length.is_bag else _DOWN
            case _, ast.AugAssign(target=target, op=op, value=value) if self._is_it(target):
                if self.length is not None:
                    return _NOT_UP if isinstance(op, ast.Sub | ast.BitAnd) else _ANY
                return _counted(op, value)
            case _, ast.Assign(
                targets=[target], value=ast.BinOp(left=left, op=op, right=right)
            ) if self._is_it(target) and self._is_it(left) and self.length is None:
                return _counted(op, right)
            case _:
                return _ANY

    def _is_it(self, node: ast.expr) -> bool:
        return ast.unparse(node) == self.text


def _has_blocks(statement: ast.stmt) -> bool:
    return isinstance(statement, ast.If | ast.For | ast.While | ast.Match)


def _counted(op: ast.operator, value: ast.expr) -> _Delta:
    match op, value:
        case ast.Add(), ast.Constant(value=int(step)) if step > 0:
            return _UP
        case ast.Sub(), ast.Constant(value=int(step)) if step > 0:
            return _DOWN
        case _:
            return _ANY


def _of_method(name: str, given: int, length: Length) -> _Delta:
    if name in _SHRINKING_METHODS:
        may_do_nothing = given > 1 or (name == "clear" and not length.is_filled)
        return _NOT_UP if may_do_nothing else _DOWN  # `pop` may have a default
    if name in _MORE:
        return _UP
    return _NOT_UP if name in _NOT_MORE else _ANY
