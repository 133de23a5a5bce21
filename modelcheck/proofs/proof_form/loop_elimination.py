"""Replace the loops over a handler's results by expressions, so that they need not be split.

A *handler* is a method of a protocol that returns what to send or deliver, as `out` below.

A loop whose iterations depend on each other has no first-order encoding.  `loop_splitting` makes
each iteration a step, but then the locals are arbitrary, and a proof no longer knows what a handler
returned.  So `pipeline` may first call `eliminate_loops`, which has two rewrites.  Each must keep
the successors of every state, and the steps that raise.  A loop that fits neither stays as it is.

In the normal form, a loop is an `ex.Fold`.  Its *accumulators* (`names`) are the variables that the
body assigns, its `step` gives a tuple of their next values, and `until` ends it early.

*Unrolling.*  A list that is built from literals has a greatest length, whatever the sizes are:

    out = [] if m in seen else [m]
    for x in out: log[p].append(x)            if len(out) > 0: log[p].append(out[0])

*Reduction.*  A loop may only add to collections that it does not otherwise read:

    for q, x in out: inbox[q].add(x)          deltas = [the body, run on empty inboxes, for ...]
                                              inbox[k] |= {x for d in deltas for x in d[k]}, all k

Such a body maps `s` to `s | body(empty)`, and whether it raises does not depend on `s`.  So the
loop adds the union of these *deltas*.  The same holds for a list and `+`.  The result is made of
comprehensions, which the encoding iterates over without knowing their order.

Tests: `tests/differential/proofs/test_loop_elimination.py` runs each body in `ELIMINATED` with and
without the rewrites, and compares successors and errors.  Those in `SPLIT` must stay loops.
`tests/unit/proofs/test_handler_results.py` has the proofs.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial
from math import inf
from typing import Final, TypeAlias, cast

from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Bind, Clause, GuardedCommand, NormalModule
from modelcheck.ir.traversal import Node, children_with_binders, replace_children, walk
from modelcheck.ir.type_relations import element_type
from modelcheck.passes.expr_properties import is_nondeterministic
from modelcheck.passes.loop_dependence import Path, growing_collections
from modelcheck.passes.normalisation.loop_folds import only_failure_status
from modelcheck.passes.simplify import FALSE, conjunction, negation
from modelcheck.proofs.first_order.expressions import is_parallel
from modelcheck.source.span import Span

_MAX_UNROLLED: Final = 4
"""The formulas may grow exponentially with the number of iterations."""

_Selectors: TypeAlias = tuple[str | int, ...]
"""For unrolling: the way to a list within a value.  `("out", 1)` stands for `value.out[1]`."""

_Lengths: TypeAlias = Mapping[str, Callable[[_Selectors], float]]
"""The `_max_length` of each local in scope, as a function of the way to a list within it.

A handler may return `(messages, deliveries)`, of which only the second has a greatest length.
"""


def eliminate_loops(normal: NormalModule) -> NormalModule:
    """Rewrite those loops of the actions that have no encoding, as far as possible.

    A certificate records only whether this pass ran, and a recheck runs it again.  So to rewrite
    more loops, even by raising `_MAX_UNROLLED`, add an option that old certificates lack.
    """
    return replace(normal, actions=tuple(map(_rewrite_action, normal.actions)))


def has_eliminable_loops(normal: NormalModule) -> bool:
    """Return whether `eliminate_loops` changes anything."""
    return eliminate_loops(normal).actions != normal.actions


def dependent_loops(*roots: Node) -> set[Span]:
    """Return the spans of the loops that have no encoding.

    A `Fold` has the span of its `for` statement, by which `loop_splitting` finds that statement.
    `_rewrite` replaces only the children of a loop that stays, so its span is kept.
    """
    return {
        node.span for node in walk(*roots) if isinstance(node, ex.Fold) and not is_parallel(node)
    }


def _rewrite_action(action: GuardedCommand) -> GuardedCommand:
    lengths: _Lengths = {}
    clauses: list[Clause] = []
    for original in action.clauses:
        clause = replace_children(original, partial(_rewrite, lengths))
        clauses.append(clause)
        if isinstance(clause, Bind):
            lengths = _with_local(lengths, clause.name, clause.value)
    updates = tuple((name, _rewrite_expr(lengths, value)) for name, value in action.updates)
    return replace(action, clauses=tuple(clauses), updates=updates)


def _rewrite_expr(lengths: _Lengths, expr: Expr) -> Expr:
    return cast("Expr", _rewrite(lengths, expr))


def _rewrite(lengths: _Lengths, node: Node) -> Node:
    """Eliminate the loops in `node`, innermost first."""
    if isinstance(node, ex.Let):
        value = _rewrite_expr(lengths, node.value)
        body = _rewrite_expr(_with_local(lengths, node.name, value), node.body)
        return replace(node, value=value, body=body)
    # A variable that this node binds may hide a local whose length is known.  A loop's iterable is
    # outside the scope of those variables, so `_unroll` gets `lengths`, and not `inner`.
    inner = {**lengths}
    for _, shadowing in children_with_binders(node, frozenset()):
        inner |= dict.fromkeys(shadowing, _unknown_length)
    rewritten = replace_children(node, partial(_rewrite, inner))
    match rewritten:
        case ex.Fold() if dependent_loops(node):
            as_written = cast("ex.Fold", node)
            return _unroll(rewritten, lengths) or _reduce(rewritten, as_written) or rewritten
        case ex.Concat(start, ex.ListComprehension(item, (generator,)), type_):
            # This is the normal form of `for x in out: log.append(x)`, whose order matters.
            loop = _appending_loop(start, item, generator, type_)
            if unrolled := _unroll(replace(loop, span=node.span), lengths):
                (appended,) = _parts(unrolled)  # the only accumulator
                return replace(appended, span=node.span)
            return rewritten
        case _:
            return rewritten


def _temporary(name: str, type_: ty.Type) -> ex.Local:
    """Return a variable for a rewrite to bind, by `_let`, `_for_each` or as an accumulator.

    Its name starts with a dot.  No expression of the spec has such a free variable, and neither has
    the result of a rewrite, so nested rewrites capture nothing.
    """
    return ex.Local(f".{name}", type_)


def _let(names: Sequence[str], values: Iterable[Expr], body: Expr) -> Expr:
    """Bind the names in order around `body`; each value may read the earlier names."""
    for name, value in reversed([*zip(names, values, strict=True)]):
        body = ex.Let(name, value, body, body.type)
    return body


def _for_each(variable: ex.Local, items: Expr) -> ex.Generator:
    return ex.Generator((variable.name,), unpack=False, iterable=items, conditions=())


def _parts(whole: Expr) -> list[Expr]:
    """Return the fields of a record, or the items of a tuple."""
    if isinstance(whole.type, ty.RecordType):
        return [ex.Attribute(whole, name, type_) for name, type_ in whole.type.fields]
    items = cast("ty.TupleType", whole.type).items
    return [ex.TupleItem(whole, index, type_) for index, type_ in enumerate(items)]


# --- Unrolling.


def _unknown_length(_selectors: _Selectors) -> float:
    return inf


def _with_local(lengths: _Lengths, name: str, value: Expr) -> _Lengths:
    # Both branches of a conditional may read the same local, so without the cache a chain of
    # locals would take exponential time.
    return {**lengths, name: cache(partial(_max_length, value, lengths))}


def _max_length(expr: Expr, lengths: _Lengths, selectors: _Selectors = ()) -> float:
    """Bound the length of the list to which `selectors` lead through records and tuples.

    The result is `inf` if no bound is known.  One that is too small would drop iterations.
    Types are not consulted: only the bounds of fields are checked, and only after the step.
    """
    match expr:
        case ex.ListLiteral(items):
            return len(items)
        case ex.Literal(None):  # which cannot be iterated over
            return 0
        case ex.Concat(left, right):
            return _max_length(left, lengths) + _max_length(right, lengths)
        case ex.Conditional(_, then, otherwise):
            return max(
                _max_length(then, lengths, selectors), _max_length(otherwise, lengths, selectors)
            )
        case ex.Narrow(operand) | ex.Convert(operand, ty.ListType()):
            return _max_length(operand, lengths, selectors)
        case ex.Local(name) if name in lengths:
            return lengths[name](selectors)
        case ex.Let(name, value, body):
            return _max_length(body, _with_local(lengths, name, value), selectors)
        case ex.Attribute(operand, step) | ex.TupleItem(operand, step):
            return _max_length(operand, lengths, (step, *selectors))
        case ex.MakeRecord(values, record) if selectors:
            values_by_name = dict(zip(dict(record.fields), values, strict=True))
            field = values_by_name.get(str(selectors[0]))
            return _max_length(field, lengths, selectors[1:]) if field else inf
        case ex.MakeTuple(items):  # A transient tuple; one that can be stored is a record.
            return _max_length(items[int(selectors[0])], lengths, selectors[1:])
        case _:
            return inf


def _appending_loop(start: Expr, item: Expr, source: ex.Generator, type_: ty.ListType) -> ex.Fold:
    """Return `start + [item for source]` as a loop."""
    so_far, result = _temporary("list", type_), ty.TupleType((type_,))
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


def _unroll(loop: ex.Fold, lengths: _Lengths) -> Expr | None:
    """Return a guarded copy of the body for each index that the list may have, if they are few.

    The result has this form:

        let .state = the accumulators before the loop
            .items = the list
            .state = the body, run on .items[0], if 0 < len(.items) and not until, else .state
            .state = the same for 1, and so on
        in  .state
    """
    count, item_type = _max_length(loop.iterable, lengths), element_type(loop.iterable.type)
    if count > _MAX_UNROLLED or (loop.unpack and not isinstance(item_type, ty.RecordType)):
        return None
    state, items = _temporary("state", loop.type), _temporary("items", loop.iterable.type)
    # Built from the inside out: each copy rebinds `.state`, the accumulators, for those after it.
    result: Expr = state
    for position in reversed(range(int(count))):
        index = ex.Literal(position, ty.INT)
        item = ex.Index(items, index, item_type)
        has_item = ex.Compare(ex.Relation.LT, index, ex.Size(items))
        runs = conjunction((has_item, negation(loop.until or FALSE)))
        body = _let(loop.targets, _parts(item) if loop.unpack else [item], loop.step)
        after = _let(loop.names, _parts(state), ex.Conditional(runs, body, state, loop.type))
        result = _let([state.name], [after], result)
    start = ex.MakeTuple(loop.initial, loop.type)
    return replace(_let([state.name, items.name], [start, loop.iterable], result), span=loop.span)


# --- Reduction.
#
# A `Path` leads from the tuple of accumulators to collections: an index for each tuple or record,
# and `None` for every key of a dict.  If `inbox` is the first, `(0, None)` is every `inbox[k]`.


def _reduce(loop: ex.Fold, as_written: ex.Fold) -> Expr | None:
    """Return the start plus the deltas of all iterations, if the loop only adds to collections.

    The result has this form:

        let .start  = the accumulators before the loop
            .empty  = .start, with each growing collection emptied
            .deltas = [the body, run on .empty, for each item]
        in  .start, with each growing collection extended by its part of every delta
    """
    # If the body can fail, as in an `assert`, the last accumulator is a status.  `failed` is its
    # value after a failure, or `None` if the loop cannot fail or has another early exit too.
    failed = only_failure_status(loop)
    # The result runs all iterations.  That is right for a failure, which fails the whole step
    # whatever the others do, but not for a `break`.
    has_other_exit = loop.until and not failed
    if has_other_exit or is_nondeterministic(loop.step):
        return None
    data_count = len(loop.names) - 1 if failed else len(loop.names)
    # `as_written` is the same loop with its inner loops intact, as this analysis needs them.
    growing = growing_collections(as_written, data_count)
    if growing is None:  # The body reads a collection that it adds to, or writes something else.
        return None
    return _union_of_deltas(loop, growing, failed)


def _union_of_deltas(loop: ex.Fold, growing: Mapping[Path, ty.Type], failed: Expr | None) -> Expr:
    """Build the result of `_reduce`.  `growing` has the type of each set or list that grows."""
    start, empty = _temporary("start", loop.type), _temporary("empty", loop.type)
    delta = _temporary("delta", loop.type)
    deltas = _temporary("deltas", ty.ListType(delta.type))
    each_delta = _for_each(delta, deltas)

    def emptied(path: Path) -> Expr:
        type_ = cast("ty.SetType | ty.ListType", growing[path])
        return ex.Convert(ex.ListLiteral((), ty.ListType(type_.element)), type_)

    def extended(path: Path) -> Expr:
        """Return `start.path` plus `[item for delta in deltas for item in delta.path]`."""
        before, type_ = _select(path, start), growing[path]
        item = _temporary("item", element_type(type_))
        generators = each_delta, _for_each(item, _select(path, delta))
        added = ex.ListComprehension(item, generators, ty.ListType(item.type))
        if isinstance(type_, ty.SetType):
            return ex.SetBinary(ex.SetOp.UNION, before, ex.Convert(added, type_), type_)
        return ex.Concat(before, added, cast("ty.ListType", type_), span=loop.span)

    result = _replace_collections(start, growing, extended)
    if failed:
        result = _with_any_failure(result, failed, delta, deltas)
    iterations = ex.Generator(loop.targets, loop.unpack, loop.iterable, conditions=())
    body = _let(loop.names, _parts(empty), loop.step)
    bindings: dict[str, Expr] = {
        start.name: ex.MakeTuple(loop.initial, loop.type),
        empty.name: _replace_collections(start, growing, emptied),
        deltas.name: ex.ListComprehension(body, (iterations,), ty.ListType(delta.type)),
    }
    return replace(_let([*bindings], bindings.values(), result), span=loop.span)


def _with_any_failure(
    accumulators: ex.MakeTuple, failed: Expr, delta: ex.Local, deltas: Expr
) -> ex.MakeTuple:
    """Set the status, which is the last accumulator, to `failed` if that of any delta is."""
    *data, initial_status = accumulators.items
    *_, delta_status = _parts(delta)
    has_failed = ex.Compare(ex.Relation.EQ, delta_status, failed)
    any_failed = ex.Quantified(ex.Quantifier.ANY, has_failed, (_for_each(delta, deltas),))
    status = ex.Conditional(any_failed, then=failed, otherwise=initial_status, type=failed.type)
    return replace(accumulators, items=(*data, status))


def _replace_collections(
    root: Expr, paths: Collection[Path], build: Callable[[Path], Expr]
) -> ex.MakeTuple:
    """Return a copy of the accumulators `root`, with what `build` returns at each of `paths`.

    The path `(0, None)` gives `({.key1: build((0, None)) for .key1 in inbox}, ...)`.  So `build`
    may call `_select` with its path, whose key variables are bound here.
    """

    def copy(path: Path) -> Expr:
        if path in paths:
            return build(path)
        value = _select(path, root)
        has_collection = any(other[: len(path)] == path for other in paths)
        if path and not has_collection:  # The root is always rebuilt, to be a `MakeTuple`.
            return value
        if isinstance(value.type, ty.MapType):
            key = _key_variable(len(path), value.type)
            keys = _for_each(key, ex.Keys(value, ty.IterableType(key.type, ordered=False)))
            return ex.MapComprehension(key, copy((*path, None)), (keys,), value.type)
        parts = tuple(copy((*path, index)) for index in range(len(_parts(value))))
        if isinstance(value.type, ty.RecordType):
            return ex.MakeRecord(parts, value.type)
        return ex.MakeTuple(parts, cast("ty.TupleType", value.type))

    return cast("ex.MakeTuple", copy(()))


def _select(path: Path, value: Expr) -> Expr:
    """Return the part of `value` at `path`, in which each key is a `_key_variable`."""
    for depth, index in enumerate(path):
        if index is None:
            type_ = cast("ty.MapType", value.type)
            value = ex.Lookup(value, _key_variable(depth, type_), type_.value)
        else:
            value = _parts(value)[index]
    return value


def _key_variable(depth: int, type_: ty.MapType) -> ex.Local:
    """Return the variable for the key at this position of a path; nested dicts get one each."""
    return _temporary(f"key{depth}", type_.key)
