"""Monotonicity analysis: find the lists that an action reads only in ways that appends preserve.

A list is one location, so a step that reads it races with every append.  But most readers of a
shared log only wait for it to be long enough:

    require(m in self.ordered)
    require(i < len(self.ordered))
    self.applied[n].append(self.ordered[i])

If such a step succeeds, it does the same after any further append; before an earlier append it
does the same or is disabled.  No order of it and the appends has another effect, so one order
suffices.

The guard may be in a helper that only returns it.  A slice of the list is not such a use, nor is a
counter of its items.

The analysis lists the uses that are safe; any other mention disqualifies the field.  The rest is
checked as the steps run: that the index is not negative, and that the list only grows.

The read of a list is left out of an attempt if all of these hold:

- the action uses the list only in guards `x in items`, `i < len(items)` and `i <= len(items)`, and
  as `items[i]` after the second;
- the action's body succeeds, and no index is negative;
- no step of the search changes the list other than by appending.

Appends read the list, so they are ordered.  In the induction of `backtracker.py`, `e` therefore
sees a prefix or an extension of the list that it saw in the run.  Either way it has no step that it
lacked in the run, which is all that the induction needs.  An attempt that fails keeps its read,
since an append may enable it.  If a list is rewritten, or this search gives up, it is repeated with
all reads.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, TypeAlias

from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.traversal import Node, children, walk_with_callees

_InRange: TypeAlias = set[tuple[ex.Expr, ex.Expr]]
"""Pairs of a list and an index that a guard has shown to be less than its length."""

_TRANSPARENT: Final = (
    *(ex.And, ex.Or, ex.Not, ex.Compare, ex.Membership, ex.Arith, ex.Size, ex.Narrow),
    *(ex.Attribute, ex.Lookup, ex.MakeRecord, ex.ListLiteral, ex.SetLiteral),
    *(ex.Concat, ex.SetBinary, st.Assign, st.KeyPlace),
)
"""Nodes that bind no name and change nothing before their children are evaluated."""


def monotone_fields(action: st.Function) -> frozenset[str]:
    """Return the fields, lists or dicts of lists, that the action reads only monotonically."""
    nodes = list(walk_with_callees(*action.body))
    if any(isinstance(node, (ex.Possible, ex.Happened)) for node in nodes):
        return frozenset()  # These run other actions.
    read = {node.name for node in nodes if isinstance(node, ex.FieldRead) and _has_lists(node.type)}
    unsafe = set(_unsafe_in_block(action.body))
    for parameter in action.parameters:
        if parameter.domain is not None:
            unsafe.update(_unsafe_in_list(parameter.domain, set()))
    return frozenset(read - unsafe)


def _has_lists(type_: ty.Type) -> bool:
    if isinstance(type_, ty.MapType):
        return _has_lists(type_.value)
    return isinstance(type_, ty.ListType)


def _unsafe_in_block(block: Sequence[st.Stmt]) -> Iterator[str]:
    in_range: _InRange = set()
    for statement in block:
        match statement:
            case st.Require(test):
                yield from _unsafe_in_guard(test, in_range)
                continue
            case st.If(test, then, otherwise):
                yield from _unsafe_in(test, in_range)
                yield from _unsafe_in_block(then)
                yield from _unsafe_in_block(otherwise)
            case st.CallStmt(ex.Call(helper, arguments), result=None):
                for argument in arguments:
                    yield from _unsafe_in(argument, in_range)
                yield from _unsafe_in_block(helper.body)
            case _:
                yield from _unsafe_in(statement, in_range)
        in_range.clear()  # The statement may have changed an index.


def _unsafe_in_guard(test: ex.Expr, in_range: _InRange) -> Iterator[str]:
    """Yield the fields by whose growth a true guard may become false, and extend `in_range`."""
    match test:
        case ex.And(operands):
            for operand in operands:
                yield from _unsafe_in_guard(operand, in_range)
        case ex.Call(st.Function(body=(st.Return(value),)), arguments) if value is not None:
            for argument in arguments:
                yield from _unsafe_in(argument, in_range)
            yield from _unsafe_in_guard(value, set())  # The helper has its own local names.
        case ex.Membership(element, items):
            yield from _unsafe_in(element, in_range)
            yield from _unsafe_in_list(items, in_range)
        case ex.Compare(ex.Relation.GT | ex.Relation.GE as relation, left, right):
            yield from _unsafe_in_guard(ex.Compare(relation.converse, right, left), in_range)
        case ex.Compare(ex.Relation.LT | ex.Relation.LE as relation, bound, ex.Size(items)):
            yield from _unsafe_in(bound, in_range)
            yield from _unsafe_in_list(items, in_range)
            # A second evaluation of a call or a choice may have another value.
            is_repeatable = not any(
                isinstance(node, (ex.OneOf, ex.Call)) for node in walk_with_callees(test)
            )
            if relation is ex.Relation.LT and is_repeatable:
                in_range.add((items, bound))
        case _:
            yield from _unsafe_in(test, in_range)


def _unsafe_in_list(items: ex.Expr, in_range: _InRange) -> Iterator[str]:
    """Like `_unsafe_in`, but allow `items` itself to be `self.field` or `self.field[key]`."""
    match items:
        case ex.FieldRead():
            pass
        case ex.Lookup(operand, key):
            yield from _unsafe_in_list(operand, in_range)
            yield from _unsafe_in(key, in_range)
        case _:
            yield from _unsafe_in(items, in_range)


def _unsafe_in(node: Node, in_range: _InRange) -> Iterator[str]:
    """Yield the fields that `node` mentions, other than for an item that is known to exist."""
    if isinstance(node, ex.Index) and (node.operand, node.index) in in_range:
        yield from _unsafe_in_list(node.operand, in_range)
        yield from _unsafe_in(node.index, in_range)
    elif isinstance(node, _TRANSPARENT):
        for child in children(node):
            yield from _unsafe_in(child, in_range)
    else:
        for part in walk_with_callees(node):
            if isinstance(part, (ex.FieldRead, st.FieldPlace)):
                yield part.name
