"""Reject a comprehension that makes a choice for each element of an unordered iterable (MC191).

A choice is a `oneof`.  A whole sort (a `Domain`) is exempt, since every engine goes through it in
the order of its elements, and all combinations of choices are explored.

Released versions compile one more form: a helper chooses, and the first iterable has a choice too,
as in `any(toss(x) for x in oneof(tables))`.  It is rejected only if the order can change the
outcome, which takes one element that disables the step, and another that stops the loop or raises.
If `toss(x)` is `oneof(range(x)) > 0`, the example can be true for the keys 3 and 0, but only if 3
comes first.

The reason for the check is that a trace records its choices as a plain list.  Compiled code has no
order for the elements of a set, so in another engine the second choice could belong to a different
element, and the trace would not replay.  To stay compiled, a spec can write `oneof(subsets(...))`,
or iterate over the sort with a condition.

Rejected: recording choices by element would add a second trace format for a rare case.

Tests: `tests/verdicts/test_unordered_choices.py`.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import TypeAlias

from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.iteration_order import has_defined_order
from modelcheck.ir.traversal import Node, find_nodes, generator_targets
from modelcheck.loader.errors.checks import ChoiceInUnordered
from modelcheck.passes.expr_properties import may_choose, uses_any_local
from modelcheck.passes.fallible_searches import lazy_parts, may_raise
from modelcheck.passes.option_counts import OptionCounts
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import Span

_Comprehension: TypeAlias = (
    ex.ListComprehension | ex.SetComprehension | ex.MapComprehension | ex.Quantified
)


@dataclass(frozen=True)
class ChoiceCheck(OptionCounts):
    """The check, with what is known about the values of fields and constants."""

    def check(self, node: Node) -> Iterator[Diagnostic]:
        """Report `node` itself, if it is such a comprehension."""
        if not isinstance(node, _Comprehension):
            return
        first, *rest = node.generators
        for generator in node.generators:
            if has_defined_order(generator.iterable) or isinstance(generator.iterable, ex.Domain):
                continue
            # Leave out the first iterable.  It is evaluated once, so it may contain a choice.
            placeholder = ex.Local("the iterable", first.iterable.type)
            repeated = replace(node, generators=(replace(first, iterable=placeholder), *rest))
            if chosen := [*find_nodes(ex.OneOf, repeated)]:
                yield _diagnostic(generator.iterable, chosen[0].span)
            elif self._has_rejected_helper_choice(repeated, first.iterable):
                yield _diagnostic(generator.iterable, node.span)
            return

    def _has_rejected_helper_choice(self, repeated: _Comprehension, first_iterable: Expr) -> bool:
        if not may_choose(first_iterable):
            return may_choose(repeated)
        uses_element = uses_any_local(repeated, generator_targets(repeated.generators))
        elements_differ = uses_element or may_raise(lazy_parts(first_iterable))
        return elements_differ and self.may_disable(repeated) and _may_stop_early(repeated)


def has_chosen_iterable(node: Node) -> bool:
    """Return whether `node` is a comprehension with a choice in its first iterable."""
    return isinstance(node, _Comprehension) and may_choose(node.generators[0].iterable)


def _may_stop_early(expr: _Comprehension) -> bool:
    match expr:
        case (
            ex.Quantified()
            | ex.ListComprehension(first_only=True)
            | ex.ListComprehension(type=ty.IterableType())
        ):
            return True
        case _:
            return may_raise([expr])


def _diagnostic(iterable: Expr, span: Span) -> Diagnostic:
    from modelcheck.compiler.checks import order_diagnostics  # start-up time

    return ChoiceInUnordered(order_diagnostics.describe_iterable(iterable), span=span)
