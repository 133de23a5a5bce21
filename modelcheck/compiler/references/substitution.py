"""Substitute must-alias facts into IR: replace each local by the place that holds its object.

A *place* is a variable, or an attribute or item of a place.  `propagation.py` calls this for each
statement, with the facts (`must_alias.Env`) that are true before it:

    the fact                                  the code            the result
    `job` is a `Reference` to self.jobs[k]    job.runs += 1       self.jobs[k].runs += 1
                                              job is None         False
    `due` is a `TemporaryList` with `keys`    due[0].runs         self.jobs[keys[0]].runs
                                              for job in due      a loop over the view of `due`

The *view* of a `TemporaryList` local builds a new list of the same objects, such as
`[self.jobs[k] for k in keys]`.  So it can stand only where the list's identity does not matter.

Invariant: given the facts, the result means in CPython what the code does, errors included.  It is
always safe to leave a local as it is: the alias analysis then judges its uses.

Tests: `tests/differential/constructs/test_references.py`, where
`test_generated_actions_follow_cpython_or_are_not_compiled` compares the results with CPython's.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TypeVar, cast

from modelcheck.compiler.lowering.core import access_paths, builders, effects
from modelcheck.compiler.references import variables
from modelcheck.compiler.references.must_alias import (
    Env,
    Fact,
    Reference,
    Status,
    TemporaryList,
    list_facts,
    read_as,
)
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir.expr import Expr
from modelcheck.ir.traversal import Node, is_expr, replace_children
from modelcheck.ir.type_relations import is_assignable, is_consistent, union_members
from modelcheck.ir.types import BOOL, NONE, Type
from modelcheck.passes.expr_properties import may_choose
from modelcheck.passes.simplify import TRUE, simplify_root

_N = TypeVar("_N", bound=Node)


def substitute_assignment(write: st.Assign, env: Env) -> st.Assign:
    place = substitute_target(write.place, env, in_place=write.in_place)
    return replace(write, place=place, value=substitute(write.value, env))


def substitute_target(place: st.Place, env: Env, *, in_place: bool = False) -> st.Place:
    """Return the target of a write, with its locals replaced by their places.

    `job = other` rebinds the local itself, so a whole local is replaced only if `in_place`.
    """
    match place:
        case st.KeyPlace(base, key):
            base = substitute_target(base, env, in_place=True)
            place = replace(place, base=base, key=substitute(key, env))
            if (
                in_place
                and isinstance(base, st.LocalPlace)
                and isinstance(env.get(base.name), TemporaryList)
            ):
                # The object `due[0]` is mutated.  Reading it gives `self.jobs[keys[0]]`, so that is
                # the place to write.
                item = cast("Expr", _with_list_views(access_paths.read_place(place), env))
                return access_paths.as_place(item) or place
            return place
        case st.LocalPlace(name) if in_place and isinstance(fact := env.get(name), Reference):
            return replace(fact.place, span=place.span)
        case _:
            return place


def substitute(node: _N, env: Env) -> _N:
    """Return `node` with locals replaced by their places, and decided tests folded."""
    if not env:
        return node
    return cast("_N", _Substituter(env, variables.bound_names(node)).visit(node))


class _Substituter:
    """Rewrites one node, bottom-up.

    `shadowed` has the names that a comprehension binds anywhere in the node.  A fact that mentions
    one of them is not applied.
    """

    def __init__(self, env: Env, shadowed: frozenset[str]) -> None:
        self._env = env
        self._shadowed = shadowed
        self._lists = {
            fact.local.name: fact
            for fact in list_facts(env)
            # Any constant will do as the key, since only the element's other locals matter.
            if shadowed.isdisjoint(variables.local_names([fact.local, fact.items.at(TRUE)]))
        }

    def visit(self, original: Node) -> Node:
        node = replace_children(original, self.visit)
        if self._lists:
            node = _with_list_views(node, self._lists)
        has_changed = node is not original  # Both steps return the same object if nothing changes.
        match node:
            case ex.Local():
                return self._value_of(node)
            # The place that has replaced the operand may already have the narrow type.
            case ex.Narrow(operand, type_) if has_changed and is_assignable(operand.type, type_):
                return operand
            case ex.Compare(ex.Relation.EQ | ex.Relation.NE as op, operand, ex.Literal(None)) if (
                _tests_local(original) and self._decides_none_test(operand)
            ):
                is_none = self._known_type(operand) == NONE
                outcome = is_none if op is ex.Relation.EQ else not is_none
                return ex.Literal(outcome, BOOL, span=node.span)
            case ex.IsInstance() if _tests_local(original):
                return self._fold_isinstance(node)
            case _ if has_changed and is_expr(node) and node.type == BOOL:
                return simplify_root(node)  # such as `not False`
            case _:
                return node

    def _fact_about(self, local: ex.Local) -> Fact | None:
        return None if local.name in self._shadowed else self._env.get(local.name)

    def _value_of(self, local: ex.Local) -> Expr:
        """Return the place or the Boolean constant that replaces a local, or else the local."""
        fact = self._fact_about(local)
        if isinstance(fact, Reference) and not self._shadowed & variables.local_names([fact.place]):
            return replace(read_as(fact.place, fact.type), span=local.span)
        if fact in {Status.IS_TRUE, Status.IS_FALSE}:
            return ex.Literal(fact is Status.IS_TRUE, BOOL, span=local.span)
        return local

    def _known_type(self, expr: Expr) -> Type:
        is_none = isinstance(expr, ex.Local) and self._fact_about(expr) is Status.IS_NONE
        return NONE if is_none else expr.type

    def _decides_none_test(self, operand: Expr) -> bool:
        """Return whether `operand` is always `None`, or never."""
        type_ = self._known_type(operand)
        return type_ == NONE or NONE not in union_members(type_)

    def _fold_isinstance(self, test: ex.IsInstance) -> Expr:
        """Decide the test if none or all of the operand's types match; else keep those that do."""
        members = union_members(self._known_type(test.operand))
        matching = [
            member
            for member in members
            if any(is_consistent(member, option) for option in test.options)
        ]
        if len(matching) in {0, len(members)}:
            return ex.Literal(bool(matching), BOOL, span=test.span)
        return replace(test, options=tuple(matching))


def _tests_local(test: Node) -> bool:
    """Return whether a test is about a local, whose evaluation can be dropped.

    Pass the test from before the substitution.  Any other operand, such as `table[k]`, may raise.
    """
    operand = test.left if isinstance(test, ex.Compare) else cast("ex.IsInstance", test).operand
    return isinstance(access_paths.as_place(operand), st.LocalPlace)


def as_view(node: _N, env: Env) -> _N | Expr:
    """Return the view of a `TemporaryList` local; any other node as it is."""
    fact = env.get(node.name) if isinstance(node, ex.Local) else None
    return fact.items.view() if isinstance(fact, TemporaryList) else node


def _with_list_views(node: Node, env: Env) -> Node:
    """Replace each operand that is a `TemporaryList` by its view, if `node` only reads it."""
    match node:
        case ex.Index(ex.Local(name), index) if isinstance(fact := env.get(name), TemporaryList):
            # `due[0]` becomes `self.jobs[keys[0]]`.  A `oneof` in the index must not be repeated.
            if access_paths.as_place(fact.items.element) and not may_choose(index):
                return fact.items.at(builders.item_at(fact.items.keys, index))
            return _with_viewed_operands(node, env)
        case ex.Size(ex.Local(name)) if isinstance(fact := env.get(name), TemporaryList):
            return replace(node, operand=fact.items.keys)
        case ex.Call(function):
            # A callee can keep the list only by returning it or by a mutation.
            may_keep_list = effects.is_mutable_inside(node.type) or effects.may_mutate(function)
            return node if may_keep_list else _with_viewed_operands(node, env)
        # These only read the items, and their result is never the operand itself.
        case (
            ex.Generator()
            | ex.Slice()
            | ex.Convert()
            | ex.Concat()
            | ex.Removed()
            | ex.Reversed()
            | ex.Compare()
        ):
            return _with_viewed_operands(node, env)
        case _:
            return node


def _with_viewed_operands(node: Node, env: Env) -> Node:
    return replace_children(node, lambda operand: as_view(operand, env))
