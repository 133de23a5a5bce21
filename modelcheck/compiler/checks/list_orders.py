"""Find which items of a list may change places: abstract interpretation over Mazurkiewicz traces.

    out = [(sender, ACK)] + [(peer, HELLO) for peer in Node]
    for target, message in out:
        self.links[me, target].append(message)

`Node` is a symmetric sort, so `out` has no defined order, and two appends do not commute in
general.  Yet this loop always has the same result, because the items for any one target keep their
order.  This analysis shows that, so that `loop_commutativity.py` and `iteration_order.py` accept
the spec.  `check_module` asks `checks/driver.py` for it only after those checks fail without it.

The analysis gives each expression a `Value` of `swap_domain.py`, whose header has those of this
example.  Its *swaps* say which neighbouring items of a list may be exchanged: in `out`, only two
with different targets.  Its *copies* say which parts come from the element of a loop.  The key
`(me, target)` has a copy of the target, so it *separates* that swap: exchanged iterations write to
different entries, and so commute.

It is safe to add a swap or to forget a copy.  The opposite can give a false `holds`.

The facts presume two things, which the checks that use them verify:

- What an iteration appends does not depend on the order of the iterations: `find_symmetry_breaks`.
- A list really has an order if `has_defined_order` says so: `check_order_independence`.

That is not circular: the facts hold up to the first operation that observes an order, so that
operation is reported.

Each rule of `_SwapAnalysis` has its argument in its docstring, and `key_positions` has the one for
a loop that writes under a key.  Where no rule applies, the list must have no exchanges left, or the
operation must ignore order.

A fact about a helper covers all its calls.  Early exits get no benefit, since the engines may run
such a loop to its end.  Every back end must keep the order of a concatenation and of nested
clauses, even in a list that is marked as unordered.

Tests: in `tests/differential/engines/test_generated_handlers.py`,
`test_a_nearly_symmetric_handler_is_not_compiled` lists near misses, to which a new rule adds one.
`test_a_symmetric_handler_is_newly_compiled` guards the precision.
"""

from __future__ import annotations

from collections.abc import Generator, Hashable, Iterable
from contextlib import contextmanager
from dataclasses import replace
from functools import reduce

from modelcheck.compiler.checks.dataflow import Exits, ForwardAnalysis
from modelcheck.compiler.checks.swap_domain import (
    ANY_CLASS,
    EMPTY_LIST,
    UNKNOWN,
    ItemClass,
    Locals,
    Loop,
    Value,
    classes_of,
    copies_in,
    singleton,
    swaps_of_unequal,
)
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.iteration_order import has_defined_order
from modelcheck.ir.module import Module
from modelcheck.ir.traversal import Node, children_with_binders, is_expr
from modelcheck.ir.type_relations import element_type
from modelcheck.passes.expr_properties import is_generator_expression


class _LoopFacts:
    """What is known of one node with respect to one loop around it, over all contexts so far."""

    def __init__(self) -> None:
        self.may_be_reordered = False
        """Whether an iteration that may be exchanged evaluates the node."""
        self.key_positions: set[Hashable] = set()
        """Where the node has its separating copies in those iterations; `None` if it lacks one."""


class ListOrders:
    """The facts about the nodes of a module, by identity.  Each holds in all calling contexts.

    The facts are keyed by `id`, so the caller must keep `module` alive, and build new facts after
    any rewrite.  For a node that was never evaluated, each query gives the answer that proves
    nothing.

    Requires: `refine_order` has set `ordered=False` in the types of locals with unordered lists.
    Cost: each body is analysed once per call path, and to a fixpoint in loops.
    """

    def __init__(self, module: Module) -> None:
        self._is_ordered: dict[int, bool] = {}
        """By the `id` of a node: whether it has had no swaps in any context."""
        self._in_loop: dict[tuple[int, int], _LoopFacts] = {}
        """By the `id`s of a node and of a loop around it."""
        claims = module.claim_functions()
        for function in (*module.transition_functions(), *claims):
            analysis = _SwapAnalysis(self, callers_loops=[])
            for domain in function.domains:
                analysis.visit_expr(domain, {})
            analysis.analyse_block(function.body, {})

    def record(self, node: Node, value: Value, loops: Iterable[Loop]) -> None:
        """Weaken the facts about `node` to cover one more context."""
        was_ordered = self._is_ordered.get(id(node), True)
        self._is_ordered[id(node)] = was_ordered and not value.swaps
        for loop in loops:
            facts = self._in_loop.setdefault((id(node), id(loop.node)), _LoopFacts())
            if loop.may_be_reordered:
                facts.may_be_reordered = True
                facts.key_positions.add(loop.key_position(value.copies))

    def is_ordered(self, items: Expr) -> bool:
        """Return whether no items may change places."""
        return self._is_ordered.get(id(items), False)

    def is_never_reordered(self, node: Node, loop: st.For) -> bool:
        """Return whether only iterations with a fixed place in `loop` evaluate `node`."""
        facts = self._in_loop.get((id(node), id(loop)))
        return facts is not None and not facts.may_be_reordered

    def key_positions(self, key: Expr, loop: st.For) -> set[Hashable]:
        """Return at most one position.  Keys that share it differ between exchanged iterations.

        `loop_commutativity.py` uses this to show that accesses to a dict touch different entries.
        The set is empty unless `key` separates all swaps, at the same position in every context.

        Exchanged iterations use different entries if all reads and writes have the differing part
        at one position of the key.
        """
        positions = self._in_loop.get((id(key), id(loop)), _LoopFacts()).key_positions
        return positions - {None} if len(positions) == 1 else set()


class _SwapAnalysis(ForwardAnalysis[Locals]):
    """The analysis of one call.

    A fact must cover every context of its node.  So `_transfer` evaluates all operands before it
    picks a case, and a new case cannot skip one.

    For a `for` statement, `ForwardAnalysis` calls `enter_loop` once, `enter_iteration` before each
    pass over the body until the locals are stable, and then `exit_loop`.  It compares the old
    locals with the new, so no method may change a `state` in place.  Fields are not tracked.
    """

    def __init__(self, facts: ListOrders, callers_loops: list[Loop]) -> None:
        self.facts = facts
        self.loops = [*callers_loops]
        """The enclosing loops, also those of callers.  The index of each is its `depth`."""
        self.appended: list[dict[str, Value]] = []
        """For each enclosing `for` statement of this call, what it appends to each local.

        The values only grow by joins, so another pass over the body does no harm.
        """
        self.results: list[Value] = []
        """The value of each `return` so far."""

    def join(self, left: Locals, right: Locals) -> Locals:
        return {name: left[name].join(right[name]) for name in left.keys() & right.keys()}

    def visit_expr(self, expr: Expr, state: Locals) -> Locals:
        self._evaluate(expr, state)
        return state

    def visit_assign(self, statement: st.Assign, state: Locals) -> Locals:
        match statement.place, statement.value:
            # An append.  `loop_commutativity` lets an unordered loop neither read the list
            # nor update it in another way, so its new swaps can wait until `exit_loop`.
            case st.LocalPlace(name), ex.Concat(left=ex.Local(read), right=added) if name == read:
                block = self._evaluate(added, state)
                for blocks in self.appended:
                    blocks[name] = blocks.get(name, EMPTY_LIST).join(block)
            case _:
                pass
        return self._store(statement.place, self._evaluate(statement.value, state), state)

    def visit_call(self, statement: st.CallStmt, state: Locals) -> Locals:
        result = self._evaluate(statement.call, state)
        return state if statement.result is None else self._store(statement.result, result, state)

    def visit_return(self, statement: st.Return, state: Locals) -> Locals:
        value = statement.value
        self.results.append(self._evaluate(value, state) if value else EMPTY_LIST)
        return state

    def enter_loop(self, loop: st.For, state: Locals) -> Locals:
        self._push_loop(loop, state)
        self.appended.append({})
        return state

    def enter_iteration(self, loop: st.For, state: Locals) -> Locals:
        return self.loops[-1].bind(state)

    def exit_loop(self, loop: st.For, state: Locals) -> Locals:
        ended = self.loops.pop()  # `enter_loop` has pushed both.
        appended = self.appended.pop()
        after = dict(state)
        for name, block in appended.items():
            # One block for each iteration: where iterations may be exchanged, so may their items.
            all_blocks = ended.concatenate(block)
            after[name] = after.get(name, UNKNOWN).join(all_blocks)
        return after

    def analyse_branches(self, branch: st.If, state: Locals) -> tuple[Exits[Locals], Exits[Locals]]:
        """Let each branch of `if isinstance(element, C)` see only its own classes of elements.

        If only `Send` items may be exchanged, the branch for `Deliver` runs at fixed places.  So a
        branch of a `match` or `isinstance` may write any field if no unordered loop makes items of
        its class.
        """
        if isinstance(branch.test, ex.IsInstance):
            operand = self._evaluate(branch.test.operand, state)
            tested = classes_of(branch.test.options)
            for loop in self.loops:
                are_classes_known = ANY_CLASS not in tested | loop.swapped_classes
                if loop.is_element(operand) and are_classes_known:
                    with self._narrowed(loop, loop.swapped_classes & tested):
                        then = self.analyse_block(branch.then, state)
                    with self._narrowed(loop, loop.swapped_classes - tested):
                        return then, self.analyse_block(branch.otherwise, state)
        return super().analyse_branches(branch, state)

    @contextmanager
    def _narrowed(self, loop: Loop, classes: frozenset[ItemClass]) -> Generator[None]:
        self.loops[loop.depth] = replace(loop, swapped_classes=classes)
        yield
        self.loops[loop.depth] = loop

    def _push_loop(self, node: st.For | ex.Generator, state: Locals) -> None:
        """Enter a loop or a clause of a comprehension.

        In a set, dict or sort, exchanged elements are unequal, and a dict's items have unequal
        keys.
        """
        iterable = self._evaluate(node.iterable, state, is_iterated=True)
        self.loops.append(Loop.over(node, iterable, depth=len(self.loops)))

    def _store(self, place: st.Place, value: Value, state: Locals) -> Locals:
        """Return the locals after an assignment.  A write to a part of a local forgets it all."""
        self._evaluate(place, state)
        root = st.root_place(place)
        if isinstance(root, st.FieldPlace):
            return state
        return {**state, root.name: value if root is place else UNKNOWN}

    def _evaluate(self, node: Node, state: Locals, *, is_iterated: bool = False) -> Value:
        """Return and record the facts about `node`.

        `is_iterated` means that a loop or a conversion consumes the value directly.
        """
        value = self._transfer(node, state)
        if is_expr(node) and has_defined_order(node):
            value = value.in_fixed_order()
        elif is_generator_expression(node) and not is_iterated:
            value = UNKNOWN  # The interpreter sorts its items, which the swaps do not cover.
        self.facts.record(node, value, self.loops)
        return value

    def _transfer(self, node: Node, state: Locals) -> Value:
        """Evaluate the operands of `node`, and combine their facts.

        In a concatenation, a branch or a call, an exchange lies within one operand.

        If a list is optional or in a tuple, the whole value is marked, with the exchanges of all
        its lists.  It may only be passed on, tested for `None` or taken apart.  A helper may so
        return the list, `None`, or a tuple with no other list.
        """
        if isinstance(node, ex.ListComprehension):
            return self._comprehension(node, state)
        operands: list[Value] = []  # in the order of the node's fields
        for child, bound in children_with_binders(node, frozenset()):
            visible = {**state, **dict.fromkeys(bound, UNKNOWN)}
            operands.append(self._evaluate(child, visible, is_iterated=type(node) is ex.Convert))
        match node:
            case ex.Local(name):
                return state.get(name, UNKNOWN)
            # A cast, as after `if out is not None`, does not change the value.
            case ex.Narrow():
                return operands[0]
            # `None` adds no items to `out if ready else None`.
            case ex.Literal(None):
                return EMPTY_LIST
            # The tuple in `return count, out` has the items of all its lists together.
            case ex.MakeRecord(values):
                fields = zip(values, operands, strict=True)
                lists = (facts for value, facts in fields if isinstance(value.type, ty.ListType))
                items = reduce(Value.join, lists, EMPTY_LIST)
                return replace(items, copies=copies_in(node, operands))
            # What is true of all lists in such a tuple is true of the one that is taken out.
            case ex.Attribute(type=ty.ListType(ordered=False)):
                return replace(operands[0], copies=frozenset())
            case ex.Conditional():
                _, then, otherwise = operands
                return then.join(otherwise)
            # `a + b` and `list(a)` keep the order of each operand, and so add no exchange.
            case ex.Concat() | ex.Convert(type=ty.ListType()):
                return reduce(Value.join, operands, EMPTY_LIST)
            case ex.ListLiteral(elements):
                return reduce(Value.join, map(singleton, elements, operands), EMPTY_LIST)
            case ex.Items(table):  # Two items of a dict differ in their keys, at the path `(0,)`.
                return Value(swaps=frozenset(swaps_of_unequal(element_type(table.type), (0,))))
            case ex.Call(callee):
                return self._call(callee, operands)
            case _:  # Nothing is known of its items, which is always safe.
                return Value(copies=copies_in(node, operands))

    def _call(self, callee: st.Function, arguments: list[Value]) -> Value:
        analysis = _SwapAnalysis(self.facts, self.loops)
        names = callee.parameter_names
        body = (*callee.body, st.Return(None))  # It may fall off its end.
        analysis.analyse_block(body, dict(zip(names, arguments, strict=True)))
        return reduce(Value.join, analysis.results or [UNKNOWN])

    def _comprehension(self, node: ex.ListComprehension, state: Locals) -> Value:
        for clause in node.generators:
            self._push_loop(clause, state)
            state = self.loops[-1].bind(state)
            for condition in clause.conditions:
                self._evaluate(condition, state)
                # `next` skips the elements after the match, and so their errors.
                if not node.first_only:
                    self._filter_innermost_loop(condition, state)
        result = singleton(node.element, self._evaluate(node.element, state))
        for _ in node.generators:  # Pop the loops that were pushed above, innermost first.
            result = self.loops.pop().concatenate(result)
        return result

    def _filter_innermost_loop(self, condition: Expr, state: Locals) -> None:
        """After `if key == wanted`, drop the swaps of elements that cannot both pass.

        An argument `key=` is lowered to such a filter too.  If the keys of two elements differ, one
        of their blocks is empty.  This does not hold in a `next` that may raise, which skips the
        errors of later elements.
        """
        loop = self.loops[-1]
        match condition:
            # The loop does not bind `wanted`, so it is the same in all iterations.
            case ex.Compare(op=ex.Relation.EQ, left=key, right=ex.Local(wanted)) if (
                wanted not in loop.node.targets
            ):
                self.loops[-1] = loop.filtered_by(self._evaluate(key, state).copies)
            case _:
                pass
