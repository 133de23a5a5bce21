"""Find the loops whose order decides whether an error is raised, and run them to their end.

`any(log[-1] for log in self.logs.values())` has one value in every order, but an empty log raises
only if it comes before the deciding one.  CPython's order of a dict or set is not part of a state,
so both engines run such a loop to its end.  Every other loop may stop early.

`mc bmc` runs these loops to their end too.  One that the class cannot run in this way, such as
`any(map(...))`, is not compiled (`compiler/search_sites.py`).

Under symmetry, an error could occur only in a permuted state.  With a nontrivial group, compiled
code therefore runs every iteration over an unordered collection, or a list built from one.  A state
then raises exactly if its permutations do, and the slow path turns symmetry reduction off.  A
choice without options has the same problem.  So a step that is disabled inside such a search takes
the slow path too, and a loop that returns may contain neither such a choice nor a `require`
(MC189).

`mc prove` encodes the canonical order, so it, the gate and a recheck apply
`proofs/prove/side_conditions/iteration_order.py`.  An exhaustive search can establish the first two
of those conditions, but only up to 200,000 states, and if no parameter is symbolic.  A proof for
all sizes of a sort needs none: its encoding has no order, and raises if any element does.

None of this covers a search in a temporal property.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import replace
from typing import Final

from modelcheck.ir import expr as ex
from modelcheck.ir import traversal
from modelcheck.ir.expr import Expr
from modelcheck.ir.iteration_order import has_defined_order
from modelcheck.ir.module import GuardedCommand, NormalModule
from modelcheck.ir.stmt import Fail, For, KeyPlace, Require, Return
from modelcheck.ir.types import BOOL, INT, EnumType, IterableType, ListType, SetType
from modelcheck.ir.values import Atom
from modelcheck.passes.expr_properties import is_partial_operator
from modelcheck.passes.simplify import FALSE, TRUE
from modelcheck.source.span import Span

_TEMPORARY: Final = "the value"  # cannot clash with a name of the spec


def fallible_loops(node: traversal.Node) -> list[For | ex.Generator]:
    """Return the loops of `node` itself over a dict or set that may both raise and stop early."""
    match node:
        case For(iterable=iterable, body=body) if any(order_sources(iterable)):
            stops = traversal.has_node(Return, *body) or traversal.reaches_node(
                (Require, ex.OneOf), *body
            )
            return [node] if stops and may_raise((*lazy_parts(iterable), *body)) else []
        case ex.Quantified(_, item, generators) | ex.Membership(
            _, ex.ListComprehension(item, generators, IterableType())
        ):
            return [
                generator
                for index, generator in enumerate(generators)
                if any(order_sources(generator.iterable))
                and may_raise(_repeated_parts(generators[index:], item))
            ]
        case ex.Membership(_, items) if lazy_parts(items):
            loop = ex.Generator(("item",), False, items, (), span=node.span)
            return [loop] if any(order_sources(items)) and may_raise([items]) else []
        case _:
            return []


def order_sources(iterable: Expr) -> Iterator[Expr]:
    """Yield the collections from which `iterable` may inherit an order that is not CPython's."""
    match iterable:
        case ex.Domain() | ex.Subsets():
            pass  # their order is the same in CPython, even for a symmetric sort
        case ex.ListComprehension(generators=generators):
            for generator in generators:
                yield from order_sources(generator.iterable)
        case ex.Convert(operand, ListType()):
            yield from order_sources(operand)
        case ex.Concat(left, right) | ex.Conditional(_, left, right):
            yield from (*order_sources(left), *order_sources(right))
        case _:
            if not has_defined_order(iterable):
                yield iterable


def _repeated_parts(generators: tuple[ex.Generator, ...], item: Expr) -> list[traversal.Node]:
    """Return what a comprehension evaluates for each element of its first iterable."""
    first, *rest = generators
    return [*lazy_parts(first.iterable), *first.conditions, *rest, item]


def lazy_parts(iterable: Expr) -> list[traversal.Node]:
    """Return what CPython may evaluate only when it fetches an element."""
    match iterable:
        case ex.Keys() | ex.MapValues() | ex.Items() | ex.Domain() | ex.Range() | ex.Subsets():
            return []
        case ex.ListComprehension(item, generators, IterableType()):
            return _repeated_parts(generators, item)
        case _:
            return [iterable] if isinstance(iterable.type, IterableType) else []


def may_raise(code: Iterable[traversal.Node]) -> bool:
    """Return whether the code or its helpers may raise.  A choice without options is no error."""
    return any(
        isinstance(node, Fail | KeyPlace | ex.Happened | ex.Possible)
        or (
            traversal.is_expr(node)
            and not isinstance(node, ex.Call | ex.OneOf)
            and is_partial_operator(node)
        )
        for node in traversal.walk_with_callees(*code)
    )


# --- Rewrite the searches of dicts and sets to run to their end, as the explicit engines run them.
#
# The encoding visits elements in canonical order, where one that stops a search hides the errors of
# later ones.  The rewritten spec raises if any element does, and is otherwise unchanged.


def run_searches_to_end(normal: NormalModule, loops: AbstractSet[Span]) -> NormalModule:
    """Return `normal` with no early exit from `loops`, except by an error.

    A choice without options in such a loop would also end it, so it becomes an error.
    """

    def is_search(expr: Expr) -> bool:
        # A `for` statement has become a fold, a comprehension or a quantifier.
        is_loop = isinstance(
            expr, ex.Fold | ex.ListComprehension | ex.MapComprehension | ex.SetComprehension
        )
        spans = (
            child.span for child in traversal.children(expr) if isinstance(child, ex.Generator)
        )
        return (is_loop and expr.span in loops) or not loops.isdisjoint(spans)

    def rule(expr: Expr) -> Expr:
        match traversal.rewrite(expr, _require_options) if is_search(expr) else expr:
            case ex.Quantified(quantifier, body, generators) if is_search(expr):
                return _quantify(quantifier, body, generators, loops)
            case ex.Membership(
                wanted, ex.ListComprehension(item, generators, IterableType()) as items
            ) if is_search(items):
                is_wanted = ex.Compare(ex.Relation.EQ, item, ex.Local(_TEMPORARY, wanted.type))
                is_found = _quantify(ex.Quantifier.ANY, is_wanted, generators, loops)
                return ex.Let(_TEMPORARY, wanted, is_found, BOOL)
            case (
                ex.Fold(until=ex.Compare(left=ex.Local(type=EnumType() as type_) as status)) as fold
            ) if is_search(expr):
                return _continue_until_failure(fold, status, type_)
            case other:
                return other

    def rewrite(expr: Expr) -> Expr:
        return traversal.rewrite(expr, rule)

    def rewrite_child(child: traversal.Node) -> traversal.Node:
        return rewrite(child) if traversal.is_expr(child) else child

    def rewrite_step(step: GuardedCommand) -> GuardedCommand:
        parameters = tuple(
            replace(parameter, domain=parameter.domain and rewrite(parameter.domain))
            for parameter in step.parameters
        )
        clauses = (traversal.replace_children(clause, rewrite_child) for clause in step.clauses)
        updates = tuple((name, rewrite(value)) for name, value in step.updates)
        return replace(step, parameters=parameters, clauses=tuple(clauses), updates=updates)

    if not loops:
        return normal
    claims = tuple(replace(claim, condition=rewrite(claim.condition)) for claim in normal.claims)
    actions = tuple(map(rewrite_step, normal.actions))
    return replace(normal, init=rewrite_step(normal.init), actions=actions, claims=claims)


def _quantify(
    quantifier: ex.Quantifier,
    body: Expr,
    generators: Sequence[ex.Generator],
    loops: AbstractSet[Span],
) -> Expr:
    """Return a quantifier that short-circuits only those generators that are not in `loops`."""
    if not generators:
        return body
    first, *rest = generators
    inner = _quantify(quantifier, body, rest, loops)
    if first.span not in loops:
        return ex.Quantified(quantifier, inner, (first,))
    # Unlike a quantifier, a comprehension evaluates its body for every element.
    outcomes = ex.SetComprehension(inner, (first,), SetType(BOOL))
    if quantifier is ex.Quantifier.ANY:
        return ex.Membership(TRUE, outcomes)
    return ex.Not(ex.Membership(FALSE, outcomes))


def _continue_until_failure(fold: ex.Fold, status: ex.Local, type_: EnumType) -> ex.Fold:
    """Go on after an iteration returns or is disabled; only a failure replaces that status."""

    def has_status(value: Expr, *prefixes: str) -> Expr:
        members = (Atom(type_.name, name, index) for index, name in enumerate(type_.members))
        wanted = (
            ex.Literal(member, type_) for member in members if member.name.startswith(prefixes)
        )
        return ex.Or((FALSE, *(ex.Compare(ex.Relation.EQ, value, literal) for literal in wanted)))

    after = ex.Local(_TEMPORARY, fold.type)
    items: list[Expr] = [ex.TupleItem(after, *item) for item in enumerate(fold.type.items)]
    at = fold.names.index(status.name)
    is_replaced = ex.Or((has_status(status, "running"), has_status(items[at], "failed")))
    items[at] = ex.Conditional(is_replaced, items[at], status, type_)
    step = ex.Let(_TEMPORARY, fold.step, ex.MakeTuple(tuple(items), fold.type), fold.type)
    return replace(fold, step=step, until=has_status(status, "left", "failed"))


def _require_options(expr: Expr) -> Expr:
    match expr:
        case ex.OneOf(ex.Subsets(_, ex.Literal(0), None)):
            return expr
        case ex.OneOf(options, type_):
            raises_if_empty = ex.Arith(ex.ArithOp.FLOORDIV, ex.Literal(0, INT), ex.Size(options))
            return ex.Let("the check", raises_if_empty, expr, type_)
        case _:
            return expr
