"""Substitute must-alias facts into IR: replace each local by the place that holds its object.

A *place* is a variable, or an attribute or item of a place.  `propagation.py` calls this for each
statement, with the facts (`must_alias.Env`) that are true before it:

    the fact                                  the code            the result
    `job` is a `Reference` to self.jobs[k]    job.runs += 1       self.jobs[k].runs += 1
                                              job is None         False
    `due` is `Listed`, with saved `keys`      due[0].runs         self.jobs[keys[0]].runs
                                              for job in due      a loop over the view of `due`

The *view* of a `Listed` local builds a new list of the same objects, such as
`[self.jobs[k] for k in keys]`.  So it can stand only where the list's identity does not matter.

Invariant: given the facts, the result means in CPython what the code does, errors included.  It is
always safe to leave a local as it is: the alias analysis then judges its uses.

Tests: `tests/differential/constructs/test_references.py`.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TypeVar, cast

from modelcheck.compiler.lowering.core import access_paths, builders, effects
from modelcheck.compiler.references import variables
from modelcheck.compiler.references.must_alias import (
    Env,
    Fact,
    Listed,
    Reference,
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
                and isinstance(env.get(base.name), Listed)
            ):
                item = cast("Expr", _read_lists(access_paths.read_place(place), env))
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
    # A fact is not applied if a comprehension anywhere in `node` binds one of its names.
    shadowed = variables.bound_names(node)
    lists = {
        fact.local.name: fact
        for fact in list_facts(env)
        # Any constant will do as the key, since only the element's other locals matter.
        if shadowed.isdisjoint(variables.local_names([fact.local, fact.items.at(TRUE)]))
    }

    def known_type(expr: Expr) -> Type:
        is_none = isinstance(expr, ex.Local) and env.get(expr.name) is Fact.IS_NONE
        return NONE if is_none and expr.name not in shadowed else expr.type

    def visit(original: Node) -> Node:
        result = replace_children(original, visit)
        if lists:
            result = _read_lists(result, lists)
        match result:
            case ex.Local(name) if isinstance(fact := env.get(name), Reference):
                if shadowed & {name, *variables.local_names([fact.place])}:
                    return result
                return replace(read_as(fact.place, fact.type), span=result.span)
            case ex.Local(name) if env.get(name) in {Fact.IS_TRUE, Fact.IS_FALSE}:
                is_true = env[name] is Fact.IS_TRUE
                return result if name in shadowed else ex.Literal(is_true, BOOL, span=result.span)
            # The place that has replaced the operand may already have the narrow type.
            case ex.Narrow(operand, type_) if result is not original and is_assignable(
                operand.type, type_
            ):
                return operand
            case ex.Compare(ex.Relation.EQ | ex.Relation.NE as op, operand, ex.Literal(None)) if (
                _tests_local(original)
            ):
                type_ = known_type(operand)
                is_none = type_ == NONE
                if is_none or NONE not in union_members(type_):
                    outcome = is_none if op is ex.Relation.EQ else not is_none
                    return ex.Literal(outcome, BOOL, span=result.span)
            case ex.IsInstance(operand, options) if _tests_local(original):
                members = union_members(known_type(operand))
                matching = [
                    member
                    for member in members
                    if any(is_consistent(member, option) for option in options)
                ]
                if len(matching) in {0, len(members)}:
                    return ex.Literal(bool(matching), BOOL, span=result.span)
                return replace(result, options=tuple(matching))
            case _:
                pass
        is_condition = result is not original and is_expr(result) and result.type == BOOL
        return simplify_root(cast("Expr", result)) if is_condition else result

    return cast("_N", visit(node))


def _tests_local(test: Node) -> bool:
    """Return whether a test is about a local, whose evaluation can be dropped.

    Pass the test from before the substitution.  Any other operand, such as `table[k]`, may raise.
    """
    operand = test.left if isinstance(test, ex.Compare) else cast("ex.IsInstance", test).operand
    return isinstance(access_paths.as_place(operand), st.LocalPlace)


def as_view(node: _N, env: Env) -> _N | Expr:
    """Return the view of a `Listed` local; any other node as it is."""
    fact = env.get(node.name) if isinstance(node, ex.Local) else None
    return fact.items.view() if isinstance(fact, Listed) else node


def _read_lists(node: Node, env: Env) -> Node:
    """Return `node` with views for its `Listed` operands, if it neither keeps nor changes them."""
    match node:
        case ex.Index(ex.Local(name), index) if isinstance(fact := env.get(name), Listed):
            if access_paths.as_place(fact.items.element) and not may_choose(index):
                return fact.items.at(builders.item_at(fact.items.keys, index))
        case ex.Size(ex.Local(name)) if isinstance(fact := env.get(name), Listed):
            return replace(node, operand=fact.items.keys)
        # A callee can keep the list only by returning it or by a mutation.
        case ex.Call(function) if not effects.is_mutable_inside(node.type):
            if effects.may_mutate(function):
                return node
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
            pass
        case _:
            return node
    return replace_children(node, lambda operand: as_view(operand, env))
