"""Devirtualise `getattr(self, name)(m)` and `table[key](m)` to a chain of `if` statements.

The IR has no function values, so a statement that selects a method at run time fails to lower.
`statement_visitor.lower_block` then tries `lower_dispatch`.  `calls/call_targets.py` lists the
methods that may be selected, and the statements that use the selection are copied once for each:

    handler = getattr(self, "on_" + m.kind, None)        if m.kind == "ack":
    if handler is not None:                        ->        self.on_ack(m)
        handler(m)                                       elif m.kind == "ping":
                                                             self.on_ping(m)

A *selection* is `getattr(owner, key)`, or `{...}[key]` or `{...}.get(key)` on a dict display of
methods.  A call of a selection is first hoisted into an assignment like the one above.  A local
that holds such a display is replaced by the display, which turns its lookups into selections.

Invariant: the chain calls the method that CPython would select, on the same receiver.  It evaluates
the key once for each test, and the receiver only at the call, so neither may change in between.
Each `refuse_unless` states such a precondition.  If one fails, the caller reports the statement's
original error, so it is always safe to refuse.

The rewrite is on the AST.  `lower_expr` serves to inspect an operand, and emits no statement.

The owner may be conditional, as in `self.leader or self.backup`, if no call can change which one it
is.

Tests: `tests/differential/constructs/test_function_forms.py`.
"""

from __future__ import annotations

import ast
from copy import deepcopy
from itertools import filterfalse, product
from typing import Final, cast

from modelcheck.compiler.lowering.calls.call_targets import (
    NO_DEFAULT,
    CallTargets,
    as_selection,
    check_table,
    find_targets,
    refuse_unless,
)
from modelcheck.compiler.lowering.core import dispatch
from modelcheck.compiler.lowering.core.access_paths import (
    may_change_item,
    may_overlap,
    places_read,
    selected_field,
    steps,
)
from modelcheck.compiler.lowering.core.context import Block, LoweringError
from modelcheck.compiler.lowering.core.effects import is_mutable_inside
from modelcheck.compiler.lowering.core.scope import Scope
from modelcheck.compiler.lowering.resolution.source_lookup import bound_name
from modelcheck.compiler.lowering.statements.side_effect_hoisting import hoist
from modelcheck.ir import expr as ex
from modelcheck.ir.stmt import Assign, FieldPlace, For, Stmt
from modelcheck.ir.traversal import Node, children, find_nodes, is_expr
from modelcheck.ir.traversal import walk as walk_ir
from modelcheck.ir.type_relations import is_consistent, nested_types
from modelcheck.ir.types import is_mutable
from modelcheck.ir.writes import object_writes, writes
from modelcheck.loader.syntax.traversal import (
    all_names,
    bound_names,
    is_name,
    located,
    of_type,
    walk,
)
from modelcheck.passes.expr_properties import is_trivial

_SHALLOW: Final = (
    *(ex.Attribute, ex.Narrow, ex.IsInstance, ex.Size, ex.Conditional, ex.Generator),
    *(ex.Lookup, ex.Index, ex.GetOr, ex.Keys, ex.MapValues, ex.Items),
)
"""The operators that pass a record on, or read only the field that they name."""


def lower_dispatch(first: ast.stmt, rest: list[ast.stmt], scope: Scope) -> Block:
    """Lower a block that starts by selecting a method.  Raises: `LoweringError` otherwise.

    `first` has failed to lower, and `rest` is the remainder of its block.  The result covers both,
    so the caller must not lower `rest` again.  It is the IR, and whether control can reach its end.
    """
    match first:
        case ast.Assign([ast.Name(name)], value) if type(value) is ast.Dict or as_selection(value):
            # The local disappears, so nothing else may assign it.
            is_bound_once = [*bound_names(scope.nodes())].count(name) <= 1
            refuse_unless(is_bound_once and name not in scope.locals)
        case _:
            return dispatch.lower_block([*_hoist_selection(first, scope), *rest], scope)

    # Only the statements up to the last use of the local are copied.
    end = max((index + 1 for index, node in enumerate(rest) if name in all_names(node)), default=0)
    copied, after = rest[:end], rest[end:]
    copied_nodes = walk(*copied)
    refuse_unless(copied)
    rebound_operands = set(all_names(value)).intersection(bound_names(copied_nodes))
    refuse_unless(not rebound_operands)

    presumptions: tuple[Stmt, ...] = ()
    if selection := as_selection(value):
        targets = find_targets(selection, scope)
        methods, presumptions = targets.methods, targets.presumptions
        chain = _if_chain(targets, copied, name)
    else:
        table = cast("ast.Dict", value)
        check_table(table, scope)
        methods = table.values
        chain = _substituted(copied, name, table)
    chain = [located(statement, first) for statement in chain]
    # A receiver that is a plain name stays the same, since no copied statement assigns it.
    bound_methods = of_type(methods, ast.Attribute)
    receivers = [method.value for method in bound_methods if type(method.value) is not ast.Name]
    if receivers:
        _check_single_call(copied_nodes)
    if receivers and _may_write_before_call(copied_nodes):
        body, falls_through = _lower_with_stable_receivers(chain, receivers, copied_nodes, scope)
        if falls_through:
            remainder, falls_through = dispatch.lower_block(after, scope)
            body += remainder
    else:
        body, falls_through = dispatch.lower_block([*chain, *after], scope)
    return (*presumptions, *body), falls_through


def _if_chain(targets: CallTargets, copied: list[ast.stmt], name: str) -> list[ast.stmt]:
    """Build a branch for each case: a copy of `copied` with its method for the local `name`."""
    chain = _substituted(copied, name, targets.otherwise)
    for case in reversed(targets.cases):
        body = _substituted(copied, name, case.method)
        chain = list[ast.stmt]([ast.If(case.test, body, orelse=chain)])
    return chain


def _substituted(block: list[ast.stmt], name: str, function: ast.expr) -> list[ast.stmt]:
    """Return a copy of `block` with `function` for `name`, and without the tests for `None`."""
    if function is NO_DEFAULT:
        # This stands for the `KeyError` of a dict and for the `AttributeError` of `getattr`.  No
        # compiled handler sees its class: `try_statements.py` catches neither around a dispatch.
        return [ast.Raise(bound_name(LookupError))]
    # Decide a leading `if handler:` here, since a method cannot be lowered as a condition.
    is_set = isinstance(function, ast.Attribute | ast.Dict)
    tests = dict.fromkeys((name, f"{name} is not None"), is_set)
    tests |= dict.fromkeys((f"not {name}", f"{name} is None"), not is_set)
    if isinstance(first := block[0], ast.If) and ast.unparse(first.test) in tests:
        taken = first.body if tests[ast.unparse(first.test)] else first.orelse
        exits = taken and isinstance(taken[-1], ast.Return | ast.Raise | ast.Continue)
        block = taken if exits else [*taken, *block[1:]]
    copies = {
        id(use): located(deepcopy(function), use) for use in walk(*block) if is_name(use, name)
    }
    # `deepcopy` takes an entry of its memo as the copy of the node with that `id`.
    return deepcopy(block, memo=copies)


def _hoist_selection(statement: ast.stmt, scope: Scope) -> list[ast.stmt]:
    """Rewrite `getattr(self, name)(m)` to `callee = getattr(self, name); callee(m)`."""
    for node in of_type(walk(statement), ast.Call):
        if selection := as_selection(node.func):
            find_targets(selection, scope)  # Refuse now, while the original error can be reported.
            hoisted = hoist(statement, node.func, scope) or []
            refuse_unless(hoisted)
            return hoisted
    raise LoweringError(None)


# --- The receiver.  CPython evaluates it at the selection, but the chain does so at each call.


def _check_single_call(copied_nodes: list[ast.AST]) -> None:
    """Refuse a second statement or call, which might replace the receiver first."""
    refuse_unless(len(of_type(copied_nodes, ast.stmt)) == 1)
    refuse_unless(len(of_type(copied_nodes, ast.Call)) == 1)


def _may_write_before_call(copied_nodes: list[ast.AST]) -> bool:
    """Return whether a write may precede the only call of a statement."""
    # Of the comprehensions, only that of a list may have a call with an effect.
    return bool(of_type(copied_nodes, ast.ListComp)) or _has_call_among_targets(copied_nodes)


def _has_call_among_targets(copied_nodes: list[ast.AST]) -> bool:
    """Return whether a store may precede the call, as in `self.node, xs[handler(m)] = ...`."""
    accesses = of_type(copied_nodes, ast.Attribute, ast.Subscript)
    targets = [node for node in accesses if not isinstance(getattr(node, "ctx", None), ast.Load)]
    return len(targets) > 1 and bool(of_type(walk(*targets), ast.Call))


def _lower_with_stable_receivers(
    chain: list[ast.stmt], receivers: list[ast.expr], copied_nodes: list[ast.AST], scope: Scope
) -> Block:
    """Lower `chain`, but refuse if it may replace a receiver before a call reads that again.

    In `[handler(m) for m in ms]`, a method of `self.node` may assign `self.node.term`, but not
    `self.node` itself: CPython would go on calling the old object.  See
    `test_a_selected_method_is_not_compiled_if_its_receiver_may_be_replaced_first`.
    """
    objects = filterfalse(scope.resolve_instance, receivers)  # A component is never replaced.
    values = [dispatch.lower_expr(receiver, scope) for receiver in objects]
    body, falls_through = dispatch.lower_block(chain, scope)
    # A comprehension with an effect has become a loop.  The statement's own stores follow the last
    # call, unless that is in a target.
    earlier = body if _has_call_among_targets(copied_nodes) else (*find_nodes(For, *body),)
    # The list that a comprehension builds is newer than anything that a receiver reads.
    new_lists = {*map(scope.span, of_type(copied_nodes, ast.ListComp))}
    for write, receiver in product([*writes(earlier), *object_writes(earlier)], values):
        refuse_unless(write.place.span in new_lists or not _may_replace(write, receiver))
    return body, falls_through


def _may_replace(write: Assign, receiver: ex.Expr) -> bool:
    """Return whether `receiver` may evaluate to another object after `write`."""
    match receiver:
        case ex.Conditional(test, then, otherwise):
            replaces = _may_replace(write, then) or _may_replace(write, otherwise)
            return replaces or _may_change_value(write, test)
        case ex.Narrow(operand):
            return _may_replace(write, operand)
        case ex.GetOr(default=default):
            return _may_replace(write, default) or _may_change_value(write, receiver)
        case _ if is_trivial(receiver):  # a path, such as `self.node.role`
            fields = {read.name for read in find_nodes(ex.FieldRead, receiver)}
            rebinds = isinstance(write.place, FieldPlace) and write.place.name in fields
            return may_change_item(write, receiver) or (rebinds and not write.in_place)
        case _:  # It may create an object each time, which matters only if that can change.
            return is_mutable_inside(receiver.type) or _may_change_value(write, receiver)


def _may_change_value(write: Assign, expr: ex.Expr) -> bool:
    """Return whether `write` may change anything that `expr` reads, perhaps through an alias."""
    places = [*places_read(expr)]
    if selected_field(write.place) and not write.in_place and all(map(_is_shallow, walk_ir(expr))):
        return may_change_item(write, expr)
    # `len(xs)` or `a == b` may look at all of an object.  Any alias of a part has that part's type.
    parts = filter(is_mutable, (part for read in places for part in nested_types(read.type)))
    mutated = steps(write.place) if write.in_place else steps(write.place)[:-1]
    is_aliased = any(is_consistent(obj.type, part) for obj, part in product(mutated[-1:], parts))
    return is_aliased or any(may_overlap(write.place, read) for read in places)


def _is_shallow(node: Node) -> bool:
    """Return whether `node` names each field of a mutable record that it reads, unlike `==`."""
    match node:
        case ex.Compare(right=operand) | ex.Membership(operand):
            return not is_mutable_inside(operand.type)
        case _:
            operands = filter(is_expr, children(node))
            return isinstance(node, _SHALLOW) or not any(
                is_mutable_inside(operand.type) for operand in operands
            )
