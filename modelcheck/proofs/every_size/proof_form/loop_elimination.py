"""Replace the loops over a handler's results by expressions, so that they need not be split.

A *handler* is a method of a protocol that returns what to send or deliver, as `out` below.

A loop whose iterations depend on each other has no first-order encoding.  `loop_splitting` makes
each iteration a step, but then the locals are arbitrary, and a proof no longer knows what a handler
returned.  So `pipeline` may first apply an `Elimination`, which has two rewrites.  Each must keep
the successors of every state, and the steps that raise.  A loop that fits neither stays as it is.

In the normal form, a loop is an `ex.Fold`.  Its *accumulators* (`names`) are the variables that the
body assigns, its `step` gives a tuple of their next values, and `until` ends it early.

*Unrolling.*  A list that is built from literals has a greatest length, whatever the sizes are:

    out = [] if m in seen else [m]
    for x in out: log[p].append(x)            if len(out) > 0: log[p].append(out[0])

So has a constant such as `BITS = (0, 1)`, and `range(K)` if `K` is not symbolic.  These rewrites
rely on just those values that the encoder takes as fixed: every literal, and every constant that is
not symbolic.  `GeneralisedSpec` refuses a spec in which one of them depends on a size, as
`tuple(range(N))` does, and a symbolic constant is never a tuple.

*Reduction.*  A loop that only adds to collections becomes a union: see `loop_reduction`.

Only lists of at most four items are unrolled.  A loop over a sort, set or dict needs neither
rewrite if it only updates entries whose key has the loop variable.  Nor does a loop that constants
skip, as under `if BUG:`.

Tests: `tests/differential/proofs/test_loop_elimination.py` runs each body in `ELIMINATED` with and
without the rewrites, and compares successors and errors.  Those in `SPLIT` must stay loops.
`tests/unit/proofs/test_handler_results.py` has the proofs.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial
from itertools import pairwise
from math import inf
from typing import Final, TypeAlias, cast

from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Bind, Clause, GuardedCommand, NormalModule
from modelcheck.ir.stmt import For
from modelcheck.ir.traversal import (
    Node,
    children_with_binders,
    replace_children,
    walk,
    walk_with_callees,
)
from modelcheck.ir.type_relations import element_type
from modelcheck.ir.values import Value
from modelcheck.passes.normalisation.scope_check import check_step_scopes
from modelcheck.passes.simplify import FALSE, conjunction, negation
from modelcheck.proofs.every_size.encoding.expressions import is_parallel
from modelcheck.proofs.every_size.proof_form.expr_builders import components, let_all, temporary
from modelcheck.proofs.every_size.proof_form.loop_reduction import reduce_loop
from modelcheck.results.proof import LoopForm
from modelcheck.source.frozen import frozen
from modelcheck.source.span import Span

_MAX_UNROLLED: Final = 4
"""The formulas may grow exponentially with the number of iterations."""

_Selectors: TypeAlias = tuple[str | int, ...]
"""The position of a list within a value.  `("out", 1)` stands for `value.out[1]`."""


@frozen
class Elimination:
    """The options of this pass.

    A certificate records only the `form`, and a recheck runs the pass again.  So to rewrite more
    loops, even by raising `_MAX_UNROLLED`, add a `LoopForm`.
    """

    form: LoopForm
    symbolic: Collection[str]
    """The symbolic integers, and the constants that are derived from them."""

    def apply(self, normal: NormalModule) -> NormalModule:
        """Rewrite those loops of the actions that have no encoding, as far as `form` allows."""
        if self.form is LoopForm.SPLIT:
            return normal
        bodies = (
            statement for action in normal.module.actions for statement in action.function.body
        )
        nodes = walk_with_callees(*bodies)
        while_loops = {node.span for node in nodes if isinstance(node, For) and node.is_while}
        rewrite = partial(_rewrite_action, _ListLengths(self, while_loops, {}))
        actions = tuple(map(rewrite, normal.actions))
        for action in actions:
            check_step_scopes(action, may_shadow=True)  # nested rewrites repeat their temporaries
        return replace(normal, actions=actions)


NO_ELIMINATION: Final = Elimination(LoopForm.SPLIT, symbolic=())


def distinct_forms(normal: NormalModule, symbolic: Collection[str]) -> list[LoopForm]:
    """Return `SPLIT`, and then each form that eliminates more of `normal` than the one before."""
    actions = {form: Elimination(form, symbolic).apply(normal).actions for form in LoopForm}
    greater = (form for lesser, form in pairwise(LoopForm) if actions[form] != actions[lesser])
    return [LoopForm.SPLIT, *greater]


def dependent_loops(*roots: Node) -> set[Span]:
    """Return the spans of the loops that have no encoding.

    A `Fold` has the span of its `for` statement, by which `loop_splitting` finds that statement.
    `_rewrite` replaces only the children of a loop that stays, so its span is kept.
    """
    return {
        node.span for node in walk(*roots) if isinstance(node, ex.Fold) and not is_parallel(node)
    }


def _rewrite_action(lengths: _ListLengths, action: GuardedCommand) -> GuardedCommand:
    clauses: list[Clause] = []
    for original in action.clauses:
        clause = replace_children(original, partial(_rewrite, lengths))
        clauses.append(clause)
        if isinstance(clause, Bind):
            lengths = lengths.with_local(clause.name, clause.value)
    updates = tuple((name, _rewrite_expr(lengths, value)) for name, value in action.updates)
    return replace(action, clauses=tuple(clauses), updates=updates)


def _rewrite_expr(lengths: _ListLengths, expr: Expr) -> Expr:
    return cast("Expr", _rewrite(lengths, expr))


def _rewrite(lengths: _ListLengths, node: Node) -> Node:
    """Eliminate the loops in `node`, innermost first."""
    if isinstance(node, ex.Let):
        value = _rewrite_expr(lengths, node.value)
        body = _rewrite_expr(lengths.with_local(node.name, value), node.body)
        return replace(node, value=value, body=body)
    rewritten = replace_children(node, partial(_rewrite, lengths.inside(node)))
    # A loop's iterable is evaluated outside the loop, so `_unroll` gets the outer `lengths`.
    match rewritten:
        case ex.Fold() if dependent_loops(node):
            as_written = cast("ex.Fold", node)
            return _unroll(rewritten, lengths) or reduce_loop(rewritten, as_written) or rewritten
        case ex.Concat(start, ex.ListComprehension(item, (generator,)), type_):
            # This is the normal form of `for x in out: log.append(x)`, whose order matters.
            loop = _appending_loop(start, item, generator, type_)
            if unrolled := _unroll(replace(loop, span=node.span), lengths):
                (appended,) = components(unrolled)  # the only accumulator
                return replace(appended, span=node.span)
            return rewritten
        case _:
            return rewritten


# --- Unrolling.


@frozen(eq=False)
class _ListLengths:
    """Upper bounds on the lengths of lists, in the scope of some locals."""

    options: Elimination
    while_loops: Collection[Span]
    """The loops whose `range` is only the compiler's estimate, which may hold at just one size."""
    of_locals: Mapping[str, Callable[[_Selectors], float]]
    """For each local, a function that bounds the selected list within its value.

    A handler may return `(messages, deliveries)`, of which only the second has a greatest length.
    """

    def with_local(self, name: str, value: Expr) -> _ListLengths:
        """Return the scope after `name = value`."""
        # Both branches of a conditional may read the same local, so without the cache a chain of
        # locals would take exponential time.
        bound = cache(partial(self.max_length, value))
        return replace(self, of_locals={**self.of_locals, name: bound})

    def inside(self, node: Node) -> _ListLengths:
        """Return the scope of the children of `node`, without the locals that it shadows."""
        visible = dict(self.of_locals)
        for _, bound_names in children_with_binders(node, frozenset()):
            visible |= dict.fromkeys(bound_names, _unknown_length)
        return replace(self, of_locals=visible)

    def written_out(self, expr: Expr) -> Expr:
        """Return a short constant sequence as a list of literals, and anything else as it is."""
        if self.options.form < LoopForm.UNROLLED_CONSTANTS:
            return expr
        items = self._constant_items(expr)
        if items is None or len(items[: _MAX_UNROLLED + 1]) > _MAX_UNROLLED:  # A range may be huge.
            return expr
        item_type = element_type(expr.type)
        literals = tuple(ex.Literal(item, item_type) for item in items)
        return ex.ListLiteral(literals, ty.ListType(item_type), span=expr.span)

    def _constant_items(self, expr: Expr) -> Sequence[Value] | None:
        match expr:
            case ex.Range(start, stop, step):
                match [*map(self._fixed_value, (start, stop, step))]:
                    case int(first), int(end), int(stride) if stride != 0:
                        return range(first, end, stride)
                    case _:
                        return None
            case ex.Reversed(operand):
                items = self._constant_items(operand)
                return None if items is None else items[::-1]
            case _:
                value = self._fixed_value(expr)
                return value if type(value) is tuple else None

    def _fixed_value(self, expr: Expr) -> Value:
        """Return the value of a literal or of a constant that is not symbolic, or else `None`."""
        match expr:
            case ex.Literal(value):
                return value
            case ex.Constant(name, value) if name not in self.options.symbolic:
                return value
            case _:
                return None

    def max_length(self, expr: Expr, selectors: _Selectors = ()) -> float:
        """Bound the length of the list to which `selectors` lead through records and tuples.

        The result is `inf` if no bound is known.  One that is too small would drop iterations.
        Types are not consulted: only the bounds of fields are checked, and only after the step.
        """
        match expr:
            case ex.ListLiteral(items):
                return len(items)
            case ex.Constant() if isinstance(listed := self.written_out(expr), ex.ListLiteral):
                return len(listed.elements)
            case ex.Literal(None):  # which cannot be iterated over
                return 0
            case ex.Concat(left, right):
                return self.max_length(left) + self.max_length(right)
            case ex.Conditional(_, then, otherwise):
                return max(self.max_length(then, selectors), self.max_length(otherwise, selectors))
            case ex.Narrow(operand) | ex.Convert(operand, ty.ListType()):
                return self.max_length(operand, selectors)
            case ex.Local(name) if name in self.of_locals:
                return self.of_locals[name](selectors)
            case ex.Let(name, value, body):
                return self.with_local(name, value).max_length(body, selectors)
            case ex.Attribute(operand, step) | ex.TupleItem(operand, step):
                return self.max_length(operand, (step, *selectors))
            case ex.MakeRecord(values, record) if selectors:
                values_by_name = dict(zip(dict(record.fields), values, strict=True))
                field = values_by_name.get(str(selectors[0]))
                return self.max_length(field, selectors[1:]) if field else inf
            case ex.MakeTuple(items):  # A transient tuple; one that can be stored is a record.
                return self.max_length(items[int(selectors[0])], selectors[1:])
            case _:
                return inf


def _unknown_length(_selectors: _Selectors) -> float:
    return inf


def _appending_loop(start: Expr, item: Expr, source: ex.Generator, type_: ty.ListType) -> ex.Fold:
    """Return `start + [item for source]` as a loop."""
    so_far, result = temporary("list", type_), ty.TupleType((type_,))
    added = ex.Conditional(
        conjunction(source.conditions),
        ex.ListLiteral((item,), type_),
        ex.ListLiteral((), type_),
        type_,
    )
    step = ex.MakeTuple((ex.Concat(so_far, added, type_),), result)
    return ex.Fold(
        names=(so_far.name,),
        initial=(start,),
        targets=source.targets,
        iterable=source.iterable,
        step=step,
        until=None,
        type=result,
        unpack=source.unpack,
    )


def _unroll(loop: ex.Fold, lengths: _ListLengths) -> Expr | None:
    """Return a guarded copy of the body for each index that the list may have, if they are few.

    The result has this form:

        let .state = the accumulators before the loop
            .items = the list
            .state = the body, run on .items[0], if 0 < len(.items) and not until, else .state
            .state = the same for 1, and so on
        in  .state
    """
    if loop.span not in lengths.while_loops:
        loop = replace(loop, iterable=lengths.written_out(loop.iterable))
    count, item_type = lengths.max_length(loop.iterable), element_type(loop.iterable.type)
    if count > _MAX_UNROLLED or (loop.unpack and not isinstance(item_type, ty.RecordType)):
        return None
    state, items = temporary("state", loop.type), temporary("items", loop.iterable.type)
    # Built from the inside out: each copy rebinds `.state`, the accumulators, for those after it.
    result: Expr = state
    for position in reversed(range(int(count))):
        index = ex.Literal(position, ty.INT)
        item = ex.Index(items, index, item_type)
        has_item = ex.Compare(ex.Relation.LT, index, ex.Size(items))
        runs = conjunction((has_item, negation(loop.until or FALSE)))
        body = let_all(loop.targets, components(item) if loop.unpack else [item], loop.step)
        after = let_all(loop.names, components(state), ex.Conditional(runs, body, state, loop.type))
        result = let_all([state.name], [after], result)
    start = ex.MakeTuple(loop.initial, loop.type)
    return replace(
        let_all([state.name, items.name], [start, loop.iterable], result), span=loop.span
    )
