"""Find which items of a list may change places: abstract interpretation over Mazurkiewicz traces.

    out = [(sender, ACK)] + [(peer, HELLO) for peer in Node]
    for target, message in out:
        self.links[me, target].append(message)

`Node` is a symmetric sort, so `out` has no defined order, and two appends do not commute in
general.  Yet this loop always has the same result, because the items for any one target keep their
order.  This analysis shows that, so that `loop_commutativity.py` and `iteration_order.py` accept
the spec.  `check_module` asks `checks/driver.py` for it only after those checks fail without it.

Terms:

- A *path* leads to a part of a value.  `(0,)` is its first field, and `()` is the whole value.
- An *exchange* transposes two neighbouring items of a list.
- A *swap* is a set of paths.  It permits the exchange of two items that differ at all those paths.
  So the empty swap permits any exchange, and a list without swaps has a defined order.
- A *copy* is a part of a value that equals a part of the current element of an enclosing loop.
- A value *separates* a swap of a loop if it has a copy of one of the swap's paths.  It then differs
  between any two iterations that this swap may exchange.

Invariant: any two orders that a list may have are connected by exchanges that its swaps permit.  It
is safe to add a swap or to forget a copy.  The opposite can give a false `holds`.

In the example, two peers differ, so the loop over `Node` has the swap `{()}`.  The item
`(peer, HELLO)` has a copy of the peer at `(0,)`, which gives the comprehension, and then `out`, the
swap `{(0,)}`.  In the `for`, `target` is a copy of `(0,)`, so the key `(me, target)` separates the
only swap: exchanged iterations write to different entries, and so commute.

The rules:

- A concatenation, or a join of branches, has the swaps of both sides.
- A comprehension, or a loop that appends, makes a block of items from each element.  To exchange
  two elements is to exchange each item of one block with each of the other.  Those differ wherever
  all items hold a copy of a part in which the elements differ.
- A filter `key == k` passes at most one of two elements that `key` separates, so that swap
  disappears.  This covers `sorted`, `min` and `max` with a key on which unequal elements cannot
  tie.
- The classes of the items that may be exchanged are tracked too.  A branch for any other class runs
  only in iterations that have a fixed place.

The facts presume that a block does not depend on the exchange, and that a list whose type is not
marked as unordered has a defined order.  The two checks verify both with the help of these facts.
That is not circular: the facts hold up to the first operation that observes an order, so that
operation is reported.

Tests: `tests/differential/engines/test_generated_handlers.py`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import reduce
from typing import Final, NamedTuple, TypeAlias

from modelcheck.compiler.checks.dataflow import Exits, ForwardAnalysis
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.iteration_order import has_defined_order
from modelcheck.ir.module import Module
from modelcheck.ir.traversal import Node, children_with_binders, is_expr
from modelcheck.ir.type_relations import element_type, union_members
from modelcheck.ir.values import MapValue
from modelcheck.passes.expr_properties import is_generator_expression
from modelcheck.source.frozen import frozen

_Path: TypeAlias = tuple[Hashable, ...]
"""Each step is a field index, or an injective function, which also preserves differences.

For example, `-x` has a copy of `x` at the path `(Negate,)`.
"""
_Swap: TypeAlias = frozenset[_Path]
_Class: TypeAlias = str | None
"""The name of a record class; `None` for any value."""

_ANY_EXCHANGE: Final[_Swap] = frozenset()
_MAX_PATH_LENGTH: Final = 6
"""Deeper copies are forgotten, so that every fixpoint is reached."""


class _Copy(NamedTuple):
    """A value has, at `path`, the part `source` of the current element of the loop at `depth`."""

    path: _Path
    depth: int
    source: _Path


_Copies: TypeAlias = frozenset[_Copy]


@frozen
class _Value:
    """What is known of a value; by default nothing.  All but `copies` describe its items.

    The items of a tuple are those of its lists, and `None` has none.
    """

    copies: _Copies = frozenset()
    """The copies that the value itself certainly has."""
    items: frozenset[_Copies] = frozenset({frozenset()})
    """Each item has the copies of one of these alternatives."""
    classes: frozenset[_Class] = frozenset({None})
    """The classes that an item may have."""
    swaps: frozenset[_Swap] = frozenset({_ANY_EXCHANGE})
    swapped_classes: frozenset[_Class] = frozenset({None})
    """The classes of the items that may take part in an exchange."""

    def join(self, other: _Value) -> _Value:
        """Return what is known of a value that is either of the two."""
        return _Value(
            self.copies & other.copies,
            self.items | other.items,
            self.classes | other.classes,
            self.swaps | other.swaps,
            self.swapped_classes | other.swapped_classes,
        )

    def common_copies(self) -> _Copies:
        """Return the copies that every item has."""
        return frozenset[_Copy]().union(*self.items).intersection(*self.items)

    def outside(self, depth: int) -> _Value:
        """Forget the copies from the loops at `depth` and deeper."""

        def kept(copies: _Copies) -> _Copies:
            return frozenset(copy for copy in copies if copy.depth < depth)

        return replace(self, copies=kept(self.copies), items=frozenset(map(kept, self.items)))


_UNKNOWN: Final = _Value()
_EMPTY_LIST: Final = _Value(frozenset(), frozenset(), frozenset(), frozenset(), frozenset())
"""A value without items.  A join with it keeps the other's items, and drops its own `copies`."""
_Locals: TypeAlias = Mapping[str, _Value]
"""A missing local is unknown."""


class _Loop:
    """A `for` statement or clause whose body is being analysed, inside `depth` others."""

    def __init__(self, node: st.For | ex.Generator, iterable: _Value, depth: int) -> None:
        self.node, self.depth = node, depth
        self.iterable = iterable.outside(depth)
        self.swaps = iterable.swaps
        """Which iterations may be exchanged.  The filters of a comprehension remove some swaps."""
        if _ANY_EXCHANGE in self.swaps:  # To exchange equal elements changes nothing.
            self.swaps = frozenset(_swaps_of_unequal(element_type(node.iterable.type)))
        self.swapped_classes = iterable.swapped_classes
        """The classes of the exchanged elements that may reach the current branch."""
        self.appended = defaultdict[str, _Value](lambda: _EMPTY_LIST)
        """What the iterations append to each local."""

    def bind(self, state: _Locals) -> _Locals:
        """Return the locals at the start of an iteration."""
        # The element is a copy of itself, as a whole and at each path that a swap names.
        paths = {()}.union(*self.swaps)
        copies = self.iterable.common_copies() | {_Copy(path, self.depth, path) for path in paths}
        # A copy that a local got in an earlier iteration is not one of the current element.
        bound = {name: value.outside(self.depth) for name, value in state.items()}
        for index, name in enumerate(self.node.targets):
            bound[name] = _Value(_field(copies, index) if self.node.unpack else copies)
        return bound

    def separating(self, copies: _Copies, swap: _Swap) -> dict[_Path, _Path]:
        """Return the paths, and their sources, at which a value differs across `swap`."""
        return {
            path: source for path, depth, source in copies if depth == self.depth and source in swap
        }

    def key_position(self, key: _Copies) -> Hashable:
        """Return where a key has its separating copies, or `None` unless it separates all swaps.

        The result is only compared.  The keys `(me, target)` and `(target, me)` have different
        positions: each differs from itself in another iteration, but it may equal the other.
        """
        parts = [self.separating(key, swap).items() for swap in self.swaps]
        return frozenset[Hashable]().union(*parts) if all(parts) else None

    def concatenate(self, block: _Value) -> _Value:
        """Return the list to which each iteration adds a `block`."""
        # The blocks of a loop without swaps keep their places, so only their own swaps remain.
        if not self.swaps:
            return block
        copies = block.common_copies()
        # If the items have no copy that separates a swap, it becomes `_ANY_EXCHANGE`.
        swaps = {frozenset(self.separating(copies, swap)) for swap in self.swaps}
        return replace(block, swaps=block.swaps | swaps, swapped_classes=block.classes)


class ListOrders:
    """The facts about the nodes of a module, by identity.  Each holds in all calling contexts.

    The facts are keyed by `id`, so the caller must keep `module` alive, and build new facts after
    any rewrite.  For a node that was never evaluated, each query gives the answer that proves
    nothing.

    Requires: `refine_order` has marked the unordered lists.
    Cost: each body is analysed once per call path, and to a fixpoint in loops.
    """

    def __init__(self, module: Module) -> None:
        self._swaps: dict[int, set[_Swap]] = {}
        """By the `id` of a node: its swaps in all contexts.  A missing node is unknown."""
        self._positions: dict[tuple[int, int], set[Hashable]] = {}
        """By the `id`s of a node and a loop around it: its `key_position` in each context.

        The set is empty if no iteration that may be exchanged evaluates the node.
        """
        claims = module.claim_functions()
        for function in (*module.transition_functions(), *claims):
            analysis = _SwapAnalysis(self, [])
            for domain in function.domains:
                analysis.visit_expr(domain, {})
            analysis.analyse_block(function.body, {})

    def record(self, node: Node, value: _Value, loops: Iterable[_Loop]) -> None:
        """Weaken the facts about `node` to cover one more context."""
        self._swaps.setdefault(id(node), set()).update(value.swaps)
        for loop in loops:
            positions = self._positions.setdefault((id(node), id(loop.node)), set())
            if loop.swapped_classes:
                positions.add(loop.key_position(value.copies))

    def is_ordered(self, items: Expr) -> bool:
        """Return whether no items may change places."""
        return self._swaps.get(id(items)) == set()

    def is_never_reordered(self, node: Node, loop: st.For) -> bool:
        """Return whether only iterations with a fixed place in `loop` evaluate `node`."""
        return self._positions.get((id(node), id(loop))) == set()

    def key_positions(self, key: Expr, loop: st.For) -> set[Hashable]:
        """Return at most one position.  Keys that share it differ between exchanged iterations.

        `loop_commutativity.py` uses this to show that accesses to a dict touch different entries.
        The set is empty unless `key` separates all swaps, at the same position in every context.
        """
        positions = self._positions.get((id(key), id(loop)), set())
        return positions - {None} if len(positions) == 1 else set()


class _SwapAnalysis(ForwardAnalysis[_Locals]):
    """The analysis of one call.  It must evaluate every node, or a fact would miss a context.

    For a `for` statement, `ForwardAnalysis` calls `enter_loop` once, `enter_iteration` before each
    pass over the body until the locals are stable, and then `exit_loop`.  It compares the old
    locals with the new, so no method may change a `state` in place.  Fields are not tracked.
    """

    def __init__(self, facts: ListOrders, callers_loops: list[_Loop]) -> None:
        self.facts = facts
        self.loops = [*callers_loops]
        """The enclosing loops, outermost first.  Those before `entry_depth` are in callers."""
        self.entry_depth = len(callers_loops)
        self.results: list[_Value] = []
        """The value of each `return` so far."""

    def join(self, left: _Locals, right: _Locals) -> _Locals:
        return {name: left[name].join(right[name]) for name in left.keys() & right.keys()}

    def visit_expr(self, expr: Expr, state: _Locals) -> _Locals:
        self._evaluate(expr, state)
        return state

    def visit_assign(self, statement: st.Assign, state: _Locals) -> _Locals:
        match statement:
            # An append.  `loop_commutativity` lets an unordered loop neither read the list
            # nor update it in another way, so its new swaps can wait until `exit_loop`.
            case st.Assign(st.LocalPlace(name), ex.Concat(ex.Local(read), added)) if name == read:
                block = self._evaluate(added, state)
                for loop in self.loops[self.entry_depth :]:
                    loop.appended[name] = loop.appended[name].join(block)
            case _:
                pass
        return self._store(statement.place, self._evaluate(statement.value, state), state)

    def visit_call(self, statement: st.CallStmt, state: _Locals) -> _Locals:
        result = self._evaluate(statement.call, state)
        return state if statement.result is None else self._store(statement.result, result, state)

    def visit_return(self, statement: st.Return, state: _Locals) -> _Locals:
        value = statement.value
        self.results.append(self._evaluate(value, state) if value else _EMPTY_LIST)
        return state

    def enter_loop(self, loop: st.For | ex.Generator, state: _Locals) -> _Locals:
        iterable = self._evaluate(loop.iterable, state, is_iterated=True)
        self.loops.append(_Loop(loop, iterable, len(self.loops)))
        return state

    def enter_iteration(self, loop: st.For | ex.Generator, state: _Locals) -> _Locals:
        return self.loops[-1].bind(state)

    def exit_loop(self, loop: st.For, state: _Locals) -> _Locals:
        ended, after = self.loops.pop(), dict(state)
        for name, block in ended.appended.items():
            after[name] = after.get(name, _UNKNOWN).join(ended.concatenate(block))
        return after

    def _analyse_statement(self, statement: st.Stmt, state: _Locals) -> Exits[_Locals]:
        match statement:
            case st.If(ex.IsInstance(operand, options)):
                copies, tested = self._evaluate(operand, state).copies, _classes(options)
                for loop in self.loops:
                    # The operand must be the whole element of this loop.  `None` stands for any
                    # class, so with it the set operations of `_analyse_dispatch` would be wrong.
                    is_element = _Copy((), loop.depth, ()) in copies
                    if is_element and None not in tested | loop.swapped_classes:
                        return self._analyse_dispatch(statement, tested, loop, state)
            case _:
                pass
        return super()._analyse_statement(statement, state)

    def _analyse_dispatch(
        self, branch: st.If, tested: frozenset[_Class], loop: _Loop, state: _Locals
    ) -> Exits[_Locals]:
        """Analyse a test of whether the element of `loop` has one of the `tested` classes."""
        self._evaluate(branch.test, state)
        classes = loop.swapped_classes
        loop.swapped_classes = classes & tested
        then = self.analyse_block(branch.then, state)
        loop.swapped_classes = classes - tested
        otherwise = self.analyse_block(branch.otherwise, state)
        loop.swapped_classes = classes
        end = self._join_optional(then.fallthrough, otherwise.fallthrough)
        return self._with_jumps(end, then, otherwise)

    def _store(self, place: st.Place, value: _Value, state: _Locals) -> _Locals:
        """Return the locals after an assignment.  A write to a part of a local forgets it all."""
        self._evaluate(place, state)
        root = st.root_place(place)
        if isinstance(root, st.FieldPlace):
            return state
        return {**state, root.name: value if root is place else _UNKNOWN}

    def _evaluate(self, node: Node, state: _Locals, *, is_iterated: bool = False) -> _Value:
        """Return and record the facts about `node`.

        `is_iterated` means that a loop or a conversion consumes the value directly.
        """
        value = self._transfer(node, state)
        if is_expr(node) and has_defined_order(node):
            value = replace(value, swaps=frozenset(), swapped_classes=frozenset())
        elif is_generator_expression(node) and not is_iterated:
            value = _UNKNOWN  # The interpreter sorts its items, which the swaps do not cover.
        self.facts.record(node, value, self.loops)
        return value

    def _transfer(self, node: Node, state: _Locals) -> _Value:
        """Evaluate the operands of `node`, and combine their facts."""
        if isinstance(node, ex.ListComprehension):
            return self._comprehension(node, state)
        operands: list[_Value] = []
        for child, bound in children_with_binders(node, frozenset()):
            visible = {**state, **dict.fromkeys(bound, _UNKNOWN)}
            operands.append(self._evaluate(child, visible, is_iterated=type(node) is ex.Convert))
        match node:
            case ex.Local(name):
                return state.get(name, _UNKNOWN)
            case ex.Narrow():
                return operands[0]
            case ex.Literal(None):
                return _EMPTY_LIST
            case ex.MakeRecord(values):
                fields = zip(values, operands, strict=True)
                lists = (facts for value, facts in fields if isinstance(value.type, ty.ListType))
                items = reduce(_Value.join, lists, _EMPTY_LIST)
                return replace(items, copies=_copies_in(node, operands))
            case ex.Attribute(type=ty.ListType(ordered=False)):
                return replace(operands[0], copies=frozenset())
            case ex.Conditional():
                _, then, otherwise = operands
                return then.join(otherwise)
            case ex.Concat() | ex.Convert(_, ty.ListType()):
                return reduce(_Value.join, operands, _EMPTY_LIST)
            case ex.ListLiteral(elements):
                return reduce(_Value.join, map(_singleton, elements, operands), _EMPTY_LIST)
            case ex.Items(table):  # Two items of a dict differ in their keys, at the path `(0,)`.
                return _Value(swaps=frozenset(_swaps_of_unequal(element_type(table.type), (0,))))
            case ex.Call(callee):
                return self._call(callee, operands)
            case _:
                return _Value(_copies_in(node, operands))

    def _call(self, callee: st.Function, arguments: list[_Value]) -> _Value:
        analysis = _SwapAnalysis(self.facts, self.loops)
        names = callee.parameter_names
        body = (*callee.body, st.Return(None))  # It may fall off its end.
        analysis.analyse_block(body, dict(zip(names, arguments, strict=True)))
        return reduce(_Value.join, analysis.results or [_UNKNOWN])

    def _comprehension(self, node: ex.ListComprehension, state: _Locals) -> _Value:
        for clause in node.generators:
            state = self.enter_iteration(clause, self.enter_loop(clause, state))
            loop = self.loops[-1]
            for condition in clause.conditions:
                self._evaluate(condition, state)
                match condition:
                    case ex.Compare(ex.Relation.EQ, key, ex.Local(k)) if (
                        # `next` skips the elements after the match, and so their errors.
                        k not in clause.targets and not node.first_only
                    ):
                        # This is the rule for filters.  `k` is not bound by this clause, so it is
                        # the same in all its iterations.
                        copies = self._evaluate(key, state).copies
                        loop.swaps -= {swap for swap in loop.swaps if loop.separating(copies, swap)}
                    case _:
                        pass
        result = _singleton(node.element, self._evaluate(node.element, state))
        for _ in node.generators:
            result = self.loops.pop().concatenate(result)
        return result


def _copies_in(node: Node, operands: list[_Value]) -> _Copies:
    """Return the copies that the value of `node` takes over from its operands."""
    match node:
        case ex.MakeRecord() | ex.MakeTuple():
            return frozenset[_Copy]().union(*map(_nested, range(len(operands)), operands))
        case ex.Attribute(record, name):
            # The members of a union may have the field at different indexes.
            indexes = {_field_index(member, name) for member in union_members(record.type)}
            return _field(operands[0].copies, indexes.pop()) if len(indexes) == 1 else frozenset()
        case ex.Negate() | ex.Not():
            return _nested(type(node), operands[0])
        case ex.Lookup(ex.Literal(MapValue() as table)) if _is_injective(table):
            return _nested(table, operands[1])  # such as the values of an enum
        case _:
            return frozenset()


def _is_injective(table: MapValue) -> bool:
    return len(set(dict(table.items).values())) == len(table)


def _nested(step: Hashable, part: _Value) -> _Copies:
    """Return the copies of a value that has `part` at `step`."""
    kept = (copy for copy in part.copies if len(copy.path) < _MAX_PATH_LENGTH)
    return frozenset(copy._replace(path=(step, *copy.path)) for copy in kept)


def _field_index(type_: ty.Type, name: str) -> int | None:
    names = type_.field_names if isinstance(type_, ty.RecordType) else ()
    return names.index(name) if name in names else None


def _field(copies: _Copies, index: int | None) -> _Copies:
    """Return the copies of one field of a value that has `copies`: the inverse of `_nested`."""
    return frozenset(
        copy._replace(path=copy.path[1:]) for copy in copies if copy.path[:1] == (index,)
    )


def _singleton(item: Expr, value: _Value) -> _Value:
    """Return the facts about `[item]`, given those about `item`."""
    classes = _classes(union_members(item.type))
    return replace(_EMPTY_LIST, items=frozenset({value.copies}), classes=classes)


def _classes(types: Iterable[ty.Type]) -> frozenset[_Class]:
    return frozenset(type_.name if isinstance(type_, ty.RecordType) else None for type_ in types)


def _swaps_of_unequal(type_: ty.Type, path: _Path = ()) -> Iterator[_Swap]:
    """Yield a swap for each part in which two values of a type, at `path`, may differ."""
    if isinstance(type_, ty.RecordType):
        for index, (_, field_type) in enumerate(type_.fields):
            yield from _swaps_of_unequal(field_type, (*path, index))
    else:
        yield frozenset({path})
