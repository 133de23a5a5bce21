"""Effect analysis: what a body reads and writes, how it may exit, and what follows for a spec."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import assert_never

from modelcheck.ir import stmt as st
from modelcheck.ir.expr import Call, FieldRead, Literal, OneOf
from modelcheck.ir.graph_search import depth_first
from modelcheck.ir.module import Module
from modelcheck.ir.stmt import Stmt
from modelcheck.ir.traversal import (
    Node,
    expand_statements,
    is_expr,
    reaches_node,
    walk_function,
    walk_with_callees,
)
from modelcheck.ir.type_relations import interval_join, unbounded_join
from modelcheck.ir.types import NONE, Type
from modelcheck.ir.writes import direct_writes, written_fields
from modelcheck.passes.expr_properties import is_partial_operator
from modelcheck.passes.temporal_analysis import uses_action_predicates
from modelcheck.source.frozen import frozen


@frozen
class Effects:
    """What a body writes, in source order, and how it may exit early.

    `breaks` and `returns` describe the body itself, not its nested loops and helpers.
    """

    fields: Mapping[str, Type]
    locals: Mapping[str, Type]
    guards: bool = False
    fails: tuple[str, ...] = ()
    breaks: bool = False
    returns: Type | None = None
    """The type of the returned values (`NONE` for a bare `return`); `None` if it never returns."""
    return_literal: Literal | None = None
    """The return value, if it is always the same literal."""

    def followed_by(self, other: Effects) -> Effects:
        """Return the effects of this body followed by `other`."""
        return Effects(
            {**self.fields, **other.fields},
            {**self.locals, **other.locals},
            guards=self.guards or other.guards,
            fails=tuple(dict.fromkeys((*self.fails, *other.fails))),
            breaks=self.breaks or other.breaks,
            returns=_join_types(self.returns, other.returns),
            return_literal=_common_return_literal(self, other),
        )


NO_EFFECTS = Effects({}, {})


def block_effects(body: Iterable[Stmt]) -> Effects:
    total = NO_EFFECTS
    for statement in body:
        total = total.followed_by(_statement_effects(statement))
    return total


def may_recurse(function: st.Function) -> bool:
    """Return whether a helper is an unrolled recursion, or calls one."""
    return any(isinstance(x, st.Fail) and x.is_recursion for x in walk_with_callees(*function.body))


def may_disable_or_fail(function: st.Function) -> bool:
    """Return whether the function, or a transitive callee, contains a guard or `fail`."""
    return reaches_node((st.Require, st.Fail), *function.body)


def never_falls_through(body: tuple[Stmt, ...]) -> bool:
    """Return whether control syntactically cannot reach the end of `body`."""
    if not body:
        return False
    match body[-1]:
        case st.Return() | st.Break() | st.Continue() | st.Fail():
            return True
        case st.If(_, then, otherwise):
            return never_falls_through(then) and never_falls_through(otherwise)
        case _:
            return False


def with_epilogue(body: Iterable[Stmt], epilogue: Sequence[Stmt]) -> tuple[Stmt, ...]:
    """Return a body that runs `epilogue` however it returns."""

    def expand(statement: Stmt) -> tuple[Stmt, ...]:
        return (*epilogue, statement) if isinstance(statement, st.Return) else (statement,)

    return (*expand_statements(body, expand), *epilogue)


def _statement_effects(statement: Stmt) -> Effects:
    match statement:
        case st.Assign(_, value):
            return _call_effects(value).followed_by(_write_effects(statement))
        case st.Require(test):
            return Effects({}, {}, guards=True).followed_by(_call_effects(test))
        case st.Fail(why):
            return Effects({}, {}, fails=(why,))
        case st.If(_, then, otherwise):
            return block_effects(then).followed_by(block_effects(otherwise))
        case st.For(body=body):
            return replace(_write_effects(statement).followed_by(block_effects(body)), breaks=False)
        case st.Break():
            return Effects({}, {}, breaks=True)
        case st.Continue():
            return NO_EFFECTS
        case st.Return(value):
            if value is None:
                return Effects({}, {}, returns=NONE, return_literal=Literal(None, NONE))
            literal = value if isinstance(value, Literal) else None
            own = Effects({}, {}, returns=value.type, return_literal=literal)
            return _call_effects(value).followed_by(own)
        case st.CallStmt(call):
            return _callee_effects(call.function).followed_by(_write_effects(statement))
        case _:
            assert_never(statement)


def _call_effects(value: object) -> Effects:
    """Return the callee's effects if `value` calls a helper that may disable or fail."""
    if isinstance(value, Call) and may_disable_or_fail(value.function):
        return _callee_effects(value.function)
    return NO_EFFECTS


def _callee_effects(function: st.Function) -> Effects:
    effects = block_effects(function.body)
    return Effects(effects.fields, {}, guards=effects.guards, fails=effects.fails)


def _common_return_literal(first: Effects, second: Effects) -> Literal | None:
    if first.returns is None or second.returns is None:
        return first.return_literal or second.return_literal
    return first.return_literal if first.return_literal == second.return_literal else None


def _join_types(left: Type | None, right: Type | None) -> Type | None:
    return left or right if left is None or right is None else unbounded_join(left, right)


def _write_effects(statement: Stmt) -> Effects:
    effects: dict[type, dict[str, Type]] = {st.FieldPlace: {}, st.LocalPlace: {}}
    for write in direct_writes(statement):
        root = st.root_place(write.place)
        effects[type(root)][root.name] = root.type
    return Effects(effects[st.FieldPlace], effects[st.LocalPlace])


# --- A syntactic proof that a spec has neither a deadlock nor an evaluation error.


def is_trivially_safe(module: Module) -> bool:
    """Return whether some action is always enabled, and no action or claim can raise."""
    actions = [action.function for action in module.actions]
    functions = (*actions, *module.claim_functions())
    return (
        module.has_bodies
        and any(map(_is_always_enabled, actions))
        and not any(_may_raise(node) for function in functions for node in walk_function(function))
    )


def _is_always_enabled(action: st.Function) -> bool:
    has_guard = any(isinstance(node, st.Require | OneOf) for node in walk_function(action))
    return not has_guard and not action.parameters


def _may_raise(node: Node) -> bool:
    # A call counts as partial, so callees need not be searched.
    match node:
        case st.Fail() | st.KeyPlace():
            return True
        case st.Assign(st.FieldPlace(type=declared), value):
            return interval_join(declared, value.type) != declared
        case _:
            return is_expr(node) and is_partial_operator(node)


# --- Read/write-set analysis: find actions whose writes no other action reads.
#
#     clock():  self.tick = not self.tick        unobserved, if no other action reads `tick`
#     expire(): self.expired = True              observed, if another action requires `self.expired`
#
# Removing an unobserved action does not affect what the other actions can do.


def unobserved_actions(module: Module) -> frozenset[int]:
    """Return the indexes in `module.actions` of the unobserved actions."""
    reads = [set(read_set(action.function)) for action in module.actions]
    writes = [written_fields(action.function.body) for action in module.actions]
    has_timeouts = bool(module.timeouts())  # which observe every ordinary action
    return frozenset(
        index
        for index, written in enumerate(writes)
        if not any(written & read for other, read in enumerate(reads) if other != index)
        and not (has_timeouts and module.actions[index].is_ordinary)
    )


def read_set(function: st.Function) -> Iterator[str]:
    """Yield the fields that a function reads, directly or through helpers."""
    for node in walk_function(function):
        if isinstance(node, FieldRead):
            yield node.name
        elif isinstance(node, Call):
            yield from read_set(node.function)


# --- Cone-of-influence analysis: find ghost fields that no claim depends on.
#
# pressed: Ghost[int]      read by `@invariant never_twice`: it is needed
# presses: Ghost[int]      read by nothing but its own updates


def unused_ghosts(module: Module) -> tuple[str, ...]:
    """Return the ghosts of the spec's own file that no claim, constraint or mapping needs.

    A step may change only a ghost, so nothing is reported if the existence of steps matters: with
    temporal claims, fairness, timeouts, `happened` or `possible`.
    """
    ghosts = [field for field in module.fields if field.ghost and field.span.path == module.path]
    claim_functions = module.evaluated_claims().values()
    if (
        not ghosts
        or module.temporal
        or module.fair
        or module.timeouts()
        or any(map(uses_action_predicates, claim_functions))
    ):
        return ()
    # Anything that a body reads may influence what it writes.
    write_read_sets = [
        (written_fields(body.body), set(read_set(body))) for body in module.transition_functions()
    ]
    ghost_names = {field.name for field in module.fields if field.ghost}

    def influences(name: str) -> Iterator[str]:
        for written, read in write_read_sets:
            if name in written and name in ghost_names:
                yield from read

    claimed = (name for function in claim_functions for name in read_set(function))
    needed = set(depth_first(claimed, influences))
    return tuple(ghost.name for ghost in ghosts if ghost.name not in needed)
