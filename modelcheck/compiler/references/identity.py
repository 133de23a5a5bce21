"""Decide at run time whether two places are the same, by comparing their keys.

Compiled values have no address, so `is` between objects cannot be evaluated as it stands.  It is
lowered to a call without an *answer* (`builders.identity_test`).  `key_propagation.py` replaces
locals by the *places* of their objects, such as `self.lamps[key]`, and then calls
`resolve_identity_tests` to fill in the answer:

    lamp = self.lamps[key]
    lamp is self.lamps[n]      ->      key % len(self.lamps) == n % len(self.lamps)

The `%` makes -1 equal to the last index.  The call keeps both operands, so it still raises if one
of them does not exist.

Invariant: distinct places hold distinct objects.  That is true only if nothing is shared, which the
alias analysis checks afterwards.  It also rejects an `is` that has got no answer, so it is always
safe to leave one open.

Tests: `tests/differential/constructs/test_references.py`.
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
from modelcheck.source.span import Span


def position(step: st.KeyPlace, key: Expr) -> Expr:
    """Return `key` for the container of `step`, without a negative index if that is a list.

    Requires: the place `step` exists, so that the list is not empty.
    """
    item = access_paths.read_place(step)
    if isinstance(item, ex.Index):
        return builders.arith(key, "%", builders.size(item.operand))
    return key


def same_place_test(place: st.Place, other: st.Place) -> Expr:
    """Build the test that `place`, which exists, is `other`.

    Keys are compared from the root outwards.  A later test is reached only if the containers are
    the same, so the container in `place` serves to normalise both indexes.
    """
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
    """Return the place that a call of a one-line helper reads, or else `operand`.

    With `def lamp(self, n): return self.lamps[n]`, `self.lamp(0)` becomes `self.lamps[0]`.
    """
    match operand:
        # A call with `old` reads the state before the step, which its body alone would not.
        case ex.Call(st.Function(body=(st.Return(value),)) as getter, arguments, old=False) if (
            value and (place := access_paths.as_place(value)) and not bound_names(value)
        ):
            values = dict(zip(getter.parameter_names, arguments, strict=True))
            # The call evaluates every argument once, but the body may skip or repeat one.  So none
            # may choose (`oneof`), and only the root of the place, which is read first, may raise.
            others = values.keys() - local_names([st.root_place(place)])
            if not may_choose(operand) and all(is_total(values[name]) for name in others):
                return rename(value, {}, values)
        case _:
            pass
    return operand


def _answer(left: Expr, right: Expr, span: Span) -> Expr | None:
    """Build the value of `left is right`, or return `None` unless both are places."""
    first, second = access_paths.as_place(left), access_paths.as_place(right)
    if first is None or second is None:
        return None
    is_same_place = same_place_test(first, second)
    if NONE in union_members(left.type) and NONE in union_members(right.type):
        # `None` is the one object that two places may share.
        are_none = (
            builders.compare(side, "==", builders.none(side.span)) for side in (left, right)
        )
        return ex.Or((ex.And(tuple(are_none)), is_same_place), span=span)
    return is_same_place


def resolve_identity_tests(node: Node, names: NameSupply) -> Node:
    """Return `node` with an answer for each `is` between two places."""
    if not any(map(is_identity_test, walk(node))):
        return node
    match node:
        # In `any(x is lamp for x in self.lamps)`, `x` has a place once the loop is over indexes.
        case ex.ListComprehension(element, generators) | ex.SetComprehension(element, generators):
            generators, element = iterate_over_keys(generators, element, names)
            node = replace(node, element=element, generators=generators)
        case ex.Quantified(_, body, generators):
            generators, body = iterate_over_keys(generators, body, names)
            node = replace(node, body=body, generators=generators)
        # A third argument is an earlier answer, which is computed afresh.
        case ex.Call(_, (left, right, *_)) if is_identity_test(node):
            left, right = _inline_getter(left), _inline_getter(right)
            # The answer evaluates the keys again, which would repeat a choice.
            answer = None if may_choose(node) else _answer(left, right, node.span)
            return builders.identity_test(left, right, answer, node.span)
        case _:
            pass
    return replace_children(node, lambda child: resolve_identity_tests(child, names))
