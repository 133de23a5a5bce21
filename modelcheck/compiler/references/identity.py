"""Decide at run time whether two places are the same, by comparing their keys.

    lamp is self.lamps[n]      ->      key % len(self.lamps) == n % len(self.lamps)

Distinct places hold distinct objects only if nothing is shared, which the alias analysis checks.
"""

from __future__ import annotations

from dataclasses import replace

from modelcheck.compiler.lowering.core import access_paths, builders
from modelcheck.compiler.lowering.core.effects import is_identity_test
from modelcheck.compiler.references.key_lists import iterate_over_keys
from modelcheck.compiler.references.variables import NameSupply, bound_names, local_names
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir.expr import Expr
from modelcheck.ir.traversal import Node, rename, replace_children, walk
from modelcheck.ir.type_relations import union_members
from modelcheck.ir.types import NONE
from modelcheck.passes.expr_properties import is_total, may_choose
from modelcheck.passes.simplify import FALSE, TRUE


def position(step: st.KeyPlace, key: Expr) -> Expr:
    """Return a key for the container of `step`, which exists, without a negative index."""
    container = access_paths.read_place(step)
    if isinstance(container, ex.Index):
        return builders.arith(key, "%", builders.size(container.operand))
    return key


def same_place_test(place: st.Place, other: st.Place) -> Expr:
    """Build the test that `place`, which exists, is `other`."""
    left, right = access_paths.key_places(place), access_paths.key_places(other)
    if len(left) != len(right) or not access_paths.may_overlap(place, other):
        return FALSE
    tests = [
        builders.compare(position(step, step.key), "==", position(step, second.key))
        for step, second in zip(left, right, strict=True)
        if step.key != second.key
    ]
    return builders.conjunction(tests or [TRUE], place.span)


def _inline_getter(operand: Expr) -> Expr:
    """Return the place that a call of a one-line helper reads, or else `operand`."""
    match operand:
        case ex.Call(st.Function(_, parameters, (st.Return(value),)), arguments, False) if (
            value and (place := access_paths.as_place(value)) and not bound_names(value)
        ):
            values = {x.name: argument for x, argument in zip(parameters, arguments, strict=True)}
            # Only the root is sure to be evaluated, so no other argument may raise.
            others = values.keys() - local_names([st.root_place(place)])
            if not may_choose(operand) and all(is_total(values[name]) for name in others):
                return rename(value, {}, values)
        case _:
            pass
    return operand


def resolve_identity_tests(node: Node, names: NameSupply) -> Node:
    """Return `node` with an answer for each `is` between two places."""
    if not any(map(is_identity_test, walk(node))):
        return node
    match node:
        case ex.ListComprehension(element, generators) | ex.SetComprehension(element, generators):
            generators, element = iterate_over_keys(generators, element, names)
            node = replace(node, element=element, generators=generators)
        case ex.Quantified(_, body, generators):
            generators, body = iterate_over_keys(generators, body, names)
            node = replace(node, body=body, generators=generators)
        case ex.Call(_, (left, right, *_)) if is_identity_test(node):
            left, right = _inline_getter(left), _inline_getter(right)
            first, second = access_paths.as_place(left), access_paths.as_place(right)
            if first is None or second is None or may_choose(node):
                return builders.identity_test(left, right, None, node.span)
            answer = same_place_test(first, second)
            if all(NONE in union_members(side.type) for side in (left, right)):
                tests = (builders.compare(x, "==", builders.none(x.span)) for x in (left, right))
                answer = ex.Or((ex.And(tuple(tests)), answer), span=node.span)
            return builders.identity_test(left, right, answer, node.span)
        case _:
            pass
    return replace_children(node, lambda child: resolve_identity_tests(child, names))
