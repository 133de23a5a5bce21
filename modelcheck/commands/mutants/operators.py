"""Mutation operators: find mutation sites in the IR and produce source edits.

Only what steps do is changed: no claim, no helper that a claim uses as well, no field that only
claims read, and nothing that stands in another file.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.ir.expr import (
    And,
    BagBinary,
    BagOp,
    Call,
    Compare,
    CountOf,
    Literal,
    Quantified,
    Quantifier,
    Relation,
    Removed,
    SetBinary,
    SetOp,
    Size,
    Sum,
    Total,
)
from modelcheck.ir.stmt import Assign, CallStmt, FieldPlace, KeyPlace, Require
from modelcheck.ir.traversal import children, walk
from modelcheck.ir.types import BagType, IntType, ListType, MapType, RecordType, SetType, UnionType
from modelcheck.passes.effects import effects
from modelcheck.report.results.mutants import Mutation, MutationKind
from modelcheck.source.edits import text_at

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from modelcheck.ir.expr import Expr
    from modelcheck.ir.module import Module
    from modelcheck.ir.stmt import Function, Place, Stmt
    from modelcheck.ir.traversal import Node
    from modelcheck.ir.types import Type
    from modelcheck.source.span import SourceFile, Span

_ORDER: Final = (Relation.LT, Relation.LE, Relation.GT, Relation.GE)
_SWAPPED_QUANTIFIER: Final = {Quantifier.ALL: "any", Quantifier.ANY: "all"}


def find_mutations(module: Module, source: SourceFile) -> tuple[Mutation, ...]:
    """Give every change of the protocol that stands in `source`, in the order of the text.

    Two that give the same text are one.
    """
    claims = _called_by(module.evaluated_claims().values())
    claims |= _called_by(body for each in module.temporal for body in each.bodies)
    ghosts = frozenset(each.name for each in module.fields if each.ghost)
    finder = _MutationFinder(source, ghosts, claims)
    for action in module.actions:
        finder.body(action.function, is_step=True)
    different = {(each.span, each.text): each for each in finder.found}
    return tuple(sorted(different.values(), key=lambda each: (each.span, each.kind.value)))


def _called_by(functions: Iterable[Function]) -> set[Span]:
    """Give the places of these functions and of all that they call."""
    found: set[Span] = set()
    pending = list(functions)
    while pending:
        function = pending.pop()
        if function.span not in found:
            found.add(function.span)
            pending += [each.function for each in _calls(function)]
    return found


def _calls(function: Function) -> Iterator[Call]:
    for statement in function.body:
        for node in walk(statement):
            if isinstance(node, Call):
                yield node


class _MutationFinder:
    """Collects the changes of bodies, each looked at once."""

    def __init__(self, source: SourceFile, ghosts: frozenset[str], claims: set[Span]) -> None:
        self.found: list[Mutation] = []
        self._source = source
        self._ghosts = ghosts
        self._seen = set(claims)
        """The functions that are not to be looked at, or not again."""

    def body(self, function: Function, *, is_step: bool) -> None:
        """Look at a function and all that it calls; one that `is_step` is called by no other."""
        if function.span in self._seen:
            return
        self._seen.add(function.span)
        is_here = function.span.path == self._source.path
        if is_here:
            for statement in function.body:
                self._look(statement)
            if is_step:
                self._crashes(function)
        for call in _calls(function):
            # What a component calls is to the author what a step is.
            self.body(call.function, is_step=not is_here)

    def _add(self, kind: MutationKind, span: Span, text: str) -> None:
        self.found.append(Mutation(kind, span, text))

    def _look(self, node: Node) -> None:
        """Find how a node can be changed, and what is in it."""
        match node:
            case Assign(place) if _root_field(place) in self._ghosts:
                return
            case Assign(place):
                if _root_field(place) is not None:
                    self._add(MutationKind.ASSIGNMENT, node.span, "pass")
            case Require(test):
                for each in test.operands if isinstance(test, And) else (test,):
                    self._add(MutationKind.GUARD, each.span, "True")
            case Compare(op, left, right) if _is_threshold(op, left, right):
                for text in _off_by_one(right, text_at(self._source, right.span)):
                    self._add(MutationKind.THRESHOLD, right.span, text)
            case Quantified(quantifier):
                text, word = text_at(self._source, node.span), quantifier.value
                if text.startswith(word):
                    swapped = _SWAPPED_QUANTIFIER[quantifier] + text[len(word) :]
                    self._add(MutationKind.QUANTIFIER, node.span, swapped)
            case _:
                pass
        if _sends(node, self._source.path):
            text = f"if oneof(bool): {text_at(self._source, node.span)}"
            self._add(MutationKind.MESSAGE, node.span, text)
        for inner in children(node):
            self._look(inner)

    def _crashes(self, function: Function) -> None:
        """Let a step end after each change of the state but the last.

        Where only a message is left to be sent, that is as if it was lost.
        """
        changing = [each for each in function.body if self._changes(each)]
        for each in changing[1:]:
            if each is changing[-1] and _sends(each, self._source.path):
                break
            text = text_at(self._source, each.span)
            indent = " " * (each.span.column - 1)
            stop = f"if oneof(bool): return\n{indent}{text}"
            self._add(MutationKind.CRASH, each.span, stop)

    def _changes(self, statement: Stmt) -> bool:
        """Tell whether a statement may change a field that the protocol reads."""
        return any(name not in self._ghosts for name in effects((statement,)).fields)


def _root_field(place: Place) -> str | None:
    """Give the field that a place is in, if it is none of a local name."""
    while isinstance(place, KeyPlace):
        place = place.base
    return place.name if isinstance(place, FieldPlace) else None


def _is_threshold(op: Relation, left: Expr, right: Expr) -> bool:
    """Tell whether two numbers are compared, one of which counts something or has a limit."""
    if not (isinstance(left.type, IntType) and isinstance(right.type, IntType)):
        return False
    return op in _ORDER or isinstance(left, Size | Sum | Total | CountOf)


def _off_by_one(limit: Expr, text: str) -> tuple[str, str]:
    """Give the text of a limit that is one less, and one more."""
    if isinstance(limit, Literal) and isinstance(limit.value, int):
        return str(limit.value - 1), str(limit.value + 1)
    return f"{text} - 1", f"{text} + 1"


def _sends(node: Node, path: str) -> bool:
    """Tell whether a statement puts a message on its way: into a link, or among records."""
    match node:
        case CallStmt(call, None):
            return call.function.span.path != path and bool(effects(call.function.body).fields)
        case Assign(place, value, in_place=True) if _root_field(place) is not None:
            is_more = not isinstance(value, Removed | SetBinary | BagBinary) or (
                getattr(value, "op", None) in {SetOp.UNION, BagOp.SUM, BagOp.UPDATE}
            )
            return is_more and _holds_records(place.type)
        case _:
            return False


def _holds_records(type_: Type) -> bool:
    """Tell whether a collection has records, as those of messages on their way have."""
    match type_:
        case MapType(_, inner):
            return _holds_records(inner)
        case SetType(element) | ListType(element) | BagType(element):
            options = element.options if isinstance(element, UnionType) else (element,)
            return any(isinstance(each, RecordType) for each in options)
        case _:
            return False
