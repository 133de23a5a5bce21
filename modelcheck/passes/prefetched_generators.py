"""Find the generators that the IR runs to their end, although CPython may stop them early.

The IR has no lazy `zip`, `enumerate`, `chain` or `islice`: it first makes a list of each operand.
If the operand is a generator, that *prefetches* items which CPython may never ask for:

    for entry, term in zip(self.log, (self.terms[i] for i in range(N))):

If `terms` is as short as `log`, the IR raises, and CPython goes on.  Each engine deals with that:

- Machine code leaves a step that raises to the Python engine.
- The formulas of one size lack the step, so a proof must show that it does not raise
  (`proofs/prove/side_conditions/iteration_order.py`), and `mc bmc` searches without z3.
- The first-order formulas admit both the step and the error.
- TLC may stop with an error.

A prefetched choice without options would disable the step, which no engine can notice.  So
`compiler/checks/unordered_choices.py` refuses to compile it.

Requires: the typed IR, since later passes may drop the marks that lowering sets on an iterator.

Tests: `tests/differential/constructs/test_prefetched_generators.py`.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir.expr import Expr
from modelcheck.ir.traversal import Node, children, has_node, reaches_node
from modelcheck.ir.types import IterableType, ListType
from modelcheck.passes.fallible_searches import lazy_parts, may_raise

_LOOPS: Final = (st.For, ex.ListComprehension, ex.SetComprehension, ex.MapComprehension)


def fallible_prefetches(function: st.Function) -> list[Expr]:
    """Return the prefetched generators of a function that may raise; its callees are left out."""
    return [*filter(_may_raise_later, prefetched_generators(function, stops_at_errors=False))]


def prefetched_generators(function: st.Function, *, stops_at_errors: bool) -> Iterator[Expr]:
    """Yield the prefetched generators of a function.

    With `stops_at_errors`, a loop that may raise counts as one that may stop early.
    """

    def visit(node: Node, *, is_exhausted: bool) -> Iterator[Expr]:
        if not is_exhausted and (generator := _listed_generator(node)):
            yield generator
        exhausts = _exhausts_operands(node, is_exhausted=is_exhausted)
        if stops_at_errors and isinstance(node, _LOOPS):
            exhausts = exhausts and not may_raise([node])
        for child in children(node):
            yield from visit(child, is_exhausted=exhausts)

    for root in (*function.domains, *function.body):
        yield from visit(root, is_exhausted=True)


def _listed_generator(node: Node) -> Expr | None:
    """Return the generator whose items `node` puts into a list that CPython does not make."""
    match node:
        case ex.Convert(ex.ListComprehension(first_only=True) | ex.Reversed()):
            return None  # `next` takes one item in the IR too, and `reversed` has a list already.
        case ex.Convert(operand, ListType(), is_implicit=True) if lazy_parts(operand):
            return operand
        case _:
            return None


def _exhausts_operands(node: Node, *, is_exhausted: bool) -> bool:
    """Return whether CPython fetches all items of the iterators among the children of `node`.

    `is_exhausted` says the same of `node` itself, which may be an iterator or a part of one.
    """
    match node:
        case st.For(body=body):
            leaves = has_node((st.Break, st.Return), *body)
            return not leaves and not reaches_node((st.Require, ex.OneOf), *body)
        case st.Assign(value=value) | st.Return(value) if value is not None:
            return not isinstance(value.type, IterableType)  # Its consumer is elsewhere.
        case (
            ex.Quantified()  # also a part of `takewhile` and `dropwhile`
            | ex.Membership()
            | ex.Call()
            | ex.ListComprehension(first_only=True)
            | ex.Generator(iterable=ex.Range(stop=ex.MinMax()))  # `zip`
            | ex.Generator(iterable=ex.Slice(is_implicit=True))  # `islice`
        ):
            return False
        case (
            ex.ListComprehension(type=ListType())
            | ex.ListComprehension(operands=ex.OperandUse.AT_ONCE)
            | ex.SetComprehension()
            | ex.MapComprehension()
            | ex.Convert(is_implicit=False)
            | ex.MinMax(operand=ex.ListComprehension())
            | ex.Sorted()
            | ex.Sum(ex.ListComprehension())
        ):
            return True
        case _:
            return is_exhausted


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
