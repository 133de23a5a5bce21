"""Find the generators that the IR runs to their end, although CPython may stop them early.

The IR evaluates a generator lazily only directly in a loop, a comprehension, `in` or `next`.
Anywhere else it computes all items at once: in `zip`, `chain` or `isdisjoint`, in a conditional
expression, or as a helper's argument.  That *prefetches* items which CPython may never ask for:

    for entry, term in zip(self.log, (self.terms[i] for i in range(N))):

If `terms` is as short as `log`, the IR raises, and CPython goes on.  Each engine deals with that:

- Machine code leaves a step that raises to the Python engine.
- The formulas of one size lack the step, so a proof must show that it does not raise
  (`proofs/prove/side_conditions/iteration_order.py`), and `mc bmc` searches without z3.
- The first-order formulas admit both the step and the error.
- TLC may stop with an error.

A prefetched choice without options would disable the step, which no engine can notice.  So
machine code, the formulas of one size and the export refuse a spec with a `prefetched_choice`.

A generator counts as prefetched unless it is in a lazy position, or known to be read to its end.

Requires: the typed IR, since later passes may drop the marks that lowering sets on an iterator.

Tests: `tests/differential/constructs/test_prefetched_generators.py`.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from typing import Final, NamedTuple

from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir.expr import Expr
from modelcheck.ir.graph_search import depth_first
from modelcheck.ir.module import Module
from modelcheck.ir.traversal import (
    Node,
    callees_in,
    children,
    has_node,
    is_expr,
    reaches_node,
    walk_function,
)
from modelcheck.ir.types import IterableType, ListType, SetType
from modelcheck.passes.expr_properties import is_generator_expression
from modelcheck.passes.fallible_searches import lazy_parts, may_raise
from modelcheck.passes.option_counts import OptionCounts
from modelcheck.source.span import Span

_CONSUMERS: Final = (
    *(st.For, ex.Generator, ex.Conditional, ex.Convert, ex.Sorted),
    *(ex.Sum, ex.MinMax, ex.UniqueElement, ex.OneOf, ex.Subsets),
)
"""The nodes that read an iterator or hand it to their parent.  Any other may store it."""


class PrefetchedChoice(NamedTuple):
    """A prefetched generator whose choice may have no options, and the words for its refusal."""

    span: Span
    what: str = "a choice that may be empty, in a generator that may stop early"
    advice: str = "put the generator directly in its loop, `any` or `all`"


def prefetched_choice(module: Module, symbolic: Collection[str] = ()) -> PrefetchedChoice | None:
    """Return the first such generator of any step; the constants `symbolic` may have any value."""
    steps = module.transition_functions()
    counts = OptionCounts(steps, symbolic)
    for function in depth_first(steps, lambda caller: callees_in(walk_function(caller)), id):
        for generator in _prefetched_generators(function, may_raise):
            if counts.may_disable(*lazy_parts(generator)):
                return PrefetchedChoice(generator.span)
    return None


def fallible_prefetches(function: st.Function) -> list[Expr]:
    """Return the prefetched generators of a function that may raise; its callees are left out."""
    return [*filter(_may_raise_later, _prefetched_generators(function, _may_disable))]


def _may_disable(code: Sequence[Node]) -> bool:
    return reaches_node((st.Require, ex.OneOf), *code)


def _prefetched_generators(
    function: st.Function, may_abort: Callable[[Sequence[Node]], bool]
) -> Iterator[Expr]:
    """Yield the prefetched generators of a function.

    A loop also counts as stopping early if `may_abort` is true of what it repeats.  An iteration
    that disables the step hides a later item's error, and one that raises hides its empty choice.
    """

    def visit(node: Node, *, is_exhausted: bool) -> Iterator[Expr]:
        exhausts = _exhausts_operands(node, is_exhausted=is_exhausted)
        exhausts = exhausts and not may_abort(_repeated_parts(node))
        for child in children(node):
            is_stored = _is_iterator(child) and not isinstance(node, _CONSUMERS)
            reaches_end = exhausts and not is_stored
            if is_generator_expression(child) and not (reaches_end or _is_lazy(child, node)):
                yield child
            yield from visit(child, is_exhausted=reaches_end)

    for root in (*function.domains, *function.body):
        yield from visit(root, is_exhausted=True)


def _is_iterator(node: Node) -> bool:
    return is_expr(node) and isinstance(node.type, IterableType)


def _is_lazy(generator: ex.ListComprehension, parent: Node) -> bool:
    """Return whether the IR fetches only those items of the generator that `parent` asks for."""
    return generator.first_only or isinstance(parent, st.For | ex.Generator | ex.Membership)


def _exhausts_operands(node: Node, *, is_exhausted: bool) -> bool:
    """Return whether CPython fetches all items of the iterators that `node` consumes.

    `is_exhausted` says the same of `node` itself, which may be an iterator or a part of one.
    """
    match node:
        case st.For(body=body):
            return not has_node((st.Break, st.Return), *body)
        case (
            ex.ListComprehension(type=ListType(), first_only=False)
            | ex.ListComprehension(operands=ex.OperandUse.AT_ONCE)
            | ex.SetComprehension()
            | ex.MapComprehension()
            | ex.Convert(is_implicit=False)
            | ex.Convert(exhausts_operand=True)
            | ex.MinMax(operand=ex.ListComprehension())
            | ex.Sum(ex.ListComprehension())
            | ex.Sorted()
        ):
            return True
        case (
            ex.Quantified()  # also a part of `takewhile` and `dropwhile`
            | ex.Membership()
            | ex.ListComprehension(first_only=True)
            | ex.Convert(type=SetType())  # `isdisjoint` and the like
            | ex.Generator(iterable=ex.Range(stop=ex.MinMax()))  # `zip`
            | ex.Generator(iterable=ex.Slice(is_implicit=True))  # `islice`
        ):
            return False
        case _:
            is_statement = not (is_expr(node) or isinstance(node, ex.Generator))
            return is_exhausted or is_statement


def _repeated_parts(node: Node) -> Sequence[Node]:
    """Return what a loop or comprehension runs for each item; nothing for another node."""
    match node:
        case st.For(body=body):
            return body
        case (
            ex.ListComprehension(generators=(first, *_))
            | ex.SetComprehension(generators=(first, *_))
            | ex.MapComprehension(generators=(first, *_))
        ):
            return [*first.conditions, *(child for child in children(node) if child is not first)]
        case _:
            return ()


def _may_raise_later(items: Expr) -> bool:
    """Return whether fetching an item may raise, other than in an operand that is prefetched."""
    match items:
        case ex.ListComprehension(
            _, (ex.Generator(iterable=ex.Range(stop=ex.MinMax(ex.Extremum.MAX))),), IterableType()
        ):
            return True  # `zip` with `strict=True`
        case ex.ListComprehension(operands=ex.OperandUse()):
            return False  # A builtin only reads its lists, within their lengths.
        case ex.ListComprehension(item, (first, *rest), IterableType()):
            return _may_raise_later(first.iterable) or may_raise([*first.conditions, *rest, item])
        case _:
            return may_raise(lazy_parts(items))
