"""Lower `if`, `for` and a loop's `else`, merging definedness and narrowed types at join points."""

from __future__ import annotations

import ast
from collections.abc import Callable, Mapping
from copy import copy, deepcopy
from dataclasses import replace
from math import isqrt
from typing import Final, NamedTuple

from modelcheck.compiler.lowering.core import dispatch, narrowing
from modelcheck.compiler.lowering.core.builders import as_list, none
from modelcheck.compiler.lowering.core.context import Block, LoweringError, NeedsStatement
from modelcheck.compiler.lowering.core.scope import Scope, block_locals
from modelcheck.compiler.lowering.core.type_errors import format_type
from modelcheck.compiler.lowering.expressions import comprehensions, lvalues
from modelcheck.compiler.lowering.statements.side_effect_hoisting import new_temporary
from modelcheck.compiler.lowering.variable_inference import observe_stores, rebinding_error
from modelcheck.compiler.release_history import Fallback
from modelcheck.ir import type_relations
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr, Items, Literal, Local, MapValues, Narrow, Or
from modelcheck.ir.iteration_order import has_defined_order
from modelcheck.ir.stmt import Assign, Break, Continue, For, If, LocalPlace, Stmt
from modelcheck.ir.types import Type
from modelcheck.ir.writes import repeating_statements
from modelcheck.loader.errors.typing import NotNarrowed
from modelcheck.loader.syntax.component_arguments import is_selected, selects_claims
from modelcheck.loader.syntax.traversal import located, of_type, walk
from modelcheck.passes.expr_properties import may_choose
from modelcheck.source.span import is_in_source_order

_LONG_CHAIN: Final = 16
_MAX_CHAIN: Final = 450  # Later passes over the syntax tree take two frames for each test.


class FlowState(NamedTuple):
    """The dataflow state at a program point: definitely assigned locals and narrowed types.

    `types` has the locals' types, since the cases of a `match` may bind one name at different
    types.
    """

    assigned: frozenset[str]
    narrowed: narrowing.TypeMap
    types: Mapping[str, Type]


def save_flow_state(scope: Scope) -> FlowState:
    return FlowState(frozenset(scope.assigned), dict(scope.narrowed), dict(scope.locals))


def restore_flow_state(
    scope: Scope, state: FlowState, extra: narrowing.TypeMap | None = None
) -> None:
    """Reset the scope to `state`, adding the narrowed types in `extra`."""
    scope.assigned = set(state.assigned)
    scope.narrowed = {**state.narrowed, **(extra or {})}


def merge_flow_states(ends: list[tuple[FlowState, bool]], before: FlowState) -> FlowState:
    """Return the meet of the states of the branches that fall through."""
    live_ends = [end for end, falls_through in ends if falls_through]
    if not live_ends:
        return before
    assigned = live_ends[0].assigned
    types = live_ends[0].types
    for end in live_ends:
        assigned &= end.assigned
        assigned -= {name for name in assigned if end.types.get(name) != types.get(name)}
    first, *others = (end.narrowed for end in live_ends)
    narrowed = {
        place: type_
        for place, type_ in first.items()
        if all(other.get(place) == type_ for other in others)
    }
    return FlowState(assigned, narrowed, types)


def lower_if(node: ast.If, condition: ast.expr, scope: Scope) -> Block:
    """Lower an `if` whose test folds to `condition`."""
    if scope.context.options.groups_chains and (grouped := _lower_long_chain(node, scope)):
        return grouped
    test = dispatch.lower_condition(condition, scope)
    before = save_flow_state(scope)
    branches: list[tuple[Stmt, ...]] = []
    ends: list[tuple[FlowState, bool]] = []
    for block, types in zip((node.body, node.orelse), narrowing.narrowing_maps(test), strict=True):
        restore_flow_state(scope, before, types)
        # A process copies cleanup such as `if x is not None:` to where `x` is always `None`.
        # So does inference, for a helper that is passed `None` or inlined in a constructor.
        is_dead = ty.NEVER in types.values() and (
            not is_in_source_order(scope.statements) or scope.context.is_retry()
        )
        # A spec may test for a subclass that only another spec constructs.
        is_false = isinstance(test, Literal) and test.value is False
        is_dead |= is_false and block is node.body and "isinstance(" in ast.unparse(condition)
        if is_dead and scope.context.releases.uses(Fallback.CONVERSIONS):
            branches.append(())
            ends.append((before, True))
            continue
        statements, falls_through = dispatch.lower_block(block, scope)
        branches.append(statements)
        ends.append((save_flow_state(scope), falls_through))
    restore_flow_state(scope, merge_flow_states(ends, before))
    lowered = If(test, branches[0], branches[1], span=scope.span(node))
    return (lowered,), any(falls_through for _, falls_through in ends)


def _lower_repeatable_test(node: ast.If, scope: Scope) -> Expr | None:
    """Lower the test, unless it folds, chooses or has a side effect."""
    is_omitted_handler = getattr(node.test, "id", None) in scope.false_flags
    if is_omitted_handler or fold_condition(node.test, scope) is not node.test:
        return None
    observe_stores(node, scope)
    try:
        test = dispatch.lower_condition(node.test, scope)
    except NeedsStatement:
        return None
    return None if may_choose(test) else test


def _lower_long_chain(first: ast.If, scope: Scope) -> Block | None:
    """Lower n `elif`s to a depth of 2 sqrt(n), in groups: `if a or b: (if a: A else: B) else: ...`.

    A test may run twice.  The first that must not starts the `else`; if it is `first`, or the
    chain is short, return `None`.  Raises: `RecursionError` if later passes would.
    """
    chain = [first]
    while len(orelse := chain[-1].orelse) == 1 and isinstance(orelse[0], ast.If):
        chain.append(orelse[0])
    if len(chain) < _LONG_CHAIN:
        return None
    if len(chain) > _MAX_CHAIN:
        raise RecursionError
    before, arms, ends = save_flow_state(scope), list[If](), list[tuple[FlowState, bool]]()
    for node in chain:
        untested = save_flow_state(scope)
        if (test := _lower_repeatable_test(node, scope)) is None:
            restore_flow_state(scope, untested)
            break
        tested, (if_true, if_false) = save_flow_state(scope), narrowing.narrowing_maps(test)
        restore_flow_state(scope, tested, if_true)
        body, falls_through = dispatch.lower_block(node.body, scope)
        arms.append(If(test, body, (), span=scope.span(node)))
        ends.append((save_flow_state(scope), falls_through))
        restore_flow_state(scope, tested, if_false)
    if not arms:
        return None
    rest, falls_through = dispatch.lower_block(chain[len(arms) - 1].orelse, scope)
    ends.append((save_flow_state(scope), falls_through))
    restore_flow_state(scope, merge_flow_states(ends, before))
    size = isqrt(len(arms))
    for start in reversed(range(0, len(arms), size)):
        group = arms[start : start + size]
        body, span = group[-1].then, group[0].span
        for arm in reversed(group[:-1]):
            body = (replace(arm, otherwise=body),)
        test = Or(tuple(arm.test for arm in group), span=span) if len(group) > 1 else group[0].test
        rest = (If(test, body, rest, span=span),)
    return rest, any(falls_through for _, falls_through in ends)


def lower_for(node: ast.For, scope: Scope) -> tuple[For, list[set[str]]]:
    """Lower a `for` without its `else`; also return the locals assigned at each `break`."""
    iterable = comprehensions.lower_iterable(node.iter, scope)
    if isinstance(iterable, MapValues) and isinstance(table := iterable.operand.type, ty.MapType):
        # The keys distinguish the iterations.
        pairs = replace(iterable.type, element=ty.TupleType((table.key, table.value)))
        iterable = Items(iterable.operand, pairs, span=iterable.span)
        key = located(ast.Name(lvalues.fresh_local_name("key", scope), ast.Store()), node.target)
        node = copy(node)
        node.target = ast.copy_location(ast.Tuple([key, node.target], ast.Store()), node.target)
    if has_defined_order(iterable) and not type_relations.has_iteration_order(iterable.type):
        iterable = as_list(iterable)
    names, nested = comprehensions.loop_targets(node.target, iterable, scope)
    before = save_flow_state(scope)
    invalidate_narrowing(node, scope)
    names = {lvalues.local_name_for(name, type_, scope): type_ for name, type_ in names.items()}
    for name, type_ in names.items():
        _declare_target(name, type_, node.target, scope)
    unpacking: list[ast.stmt] = [
        located(ast.Assign([subtarget], ast.Name(name)), subtarget) for subtarget, name in nested
    ]
    outer_breaks, outer_overwritten = scope.breaks, scope.overwritten
    entry = save_flow_state(scope)
    while True:  # a write in the body also invalidates narrowing in the next iteration
        scope.breaks, scope.overwritten = list[set[str]](), set[Expr]()
        declared = dict(scope.locals), scope.local_names
        body, _ = dispatch.lower_block([*unpacking, *node.body], scope)
        if scope.overwritten.isdisjoint(entry.narrowed):
            lost = narrowing.undone_by([*repeating_statements(body)], entry.narrowed)
            if not lost:
                break
            # With the same temporaries, a body that has not used the narrowing keeps its digest.
            scope.locals, scope.local_names = declared
            scope.overwritten |= lost
        entry, before = (_without(state, scope.overwritten) for state in (entry, before))
        outer_overwritten |= scope.overwritten
        restore_flow_state(scope, entry)
    breaks, scope.breaks = scope.breaks, outer_breaks
    scope.overwritten |= outer_overwritten
    # The body may run zero times.
    preceding = [*repeating_statements(body, (Continue, Break))]
    restore_flow_state(scope, _without(before, narrowing.undone_by(preceding, before.narrowed)))
    invalidate_narrowing(node, scope)
    unpack = comprehensions.is_unpacked_by_loop(node.target, nested)
    is_inline = isinstance(node.iter, ast.GeneratorExp)
    loop = For(tuple(names), unpack, iterable, body, span=scope.span(node))
    return replace(loop, has_inline_generator=is_inline), breaks


def _without(state: FlowState, references: set[Expr]) -> FlowState:
    narrowed = {place: type_ for place, type_ in state.narrowed.items() if place not in references}
    return FlowState(state.assigned, narrowed, state.types)


def _declare_target(name: str, type_: Type, target: ast.expr, scope: Scope) -> None:
    lvalues.check_assignable_name(name, scope, target)
    declared = scope.locals.get(name, type_relations.erase_bounds(type_))
    if not type_relations.is_assignable(type_, declared):
        raise rebinding_error(name, declared, type_, target, scope)
    scope.declare(name, declared)
    scope.invalidate_narrowing("local", name)


def invalidate_narrowing(node: ast.For | ast.Try, scope: Scope) -> None:
    """Discard the narrowed types of the locals that a statement binds, and of `guessed_writes`."""
    names = set(block_locals([node]))
    fields, calls_helper = guessed_writes(node, scope)
    scope.discard_narrowing(
        lambda kind, name: name in names if kind == "local" else calls_helper or name in fields
    )


def guessed_writes(node: ast.stmt, scope: Scope) -> tuple[set[str], bool]:
    """Return the fields that a statement seems to write, and whether it calls a method.

    This is a guess for code that has no IR yet: it misses closures, for one.  Nothing may rest on
    it but an estimate or the loss of a fact.  It stays as released, since it shapes the digest.
    """
    fields: set[str] = set()
    calls_helper = False
    for child in ast.walk(node):
        match child:
            case ast.Attribute(value=ast.Name(), attr=name, ctx=ast.Store()):
                fields.add(scope.instance.qualified_name(name))
            case ast.Attribute(value=owner, ctx=ast.Store()) if scope.writable_instance(owner):
                fields |= _mentioned_fields(child, scope)
            case ast.Subscript(value=receiver, ctx=ast.Store() | ast.Del()):
                fields |= _mentioned_fields(receiver, scope)
            case ast.Call(func=ast.Attribute(value=receiver)):
                fields |= _mentioned_fields(receiver, scope)
                calls_helper = calls_helper or scope.is_helper_receiver(receiver)
            case ast.Call(ast.Name("getattr")):
                calls_helper = True
            case ast.Attribute():
                calls_helper = calls_helper or scope.is_bound_helper(child)  # as a callback
            case _:
                pass
    return fields, calls_helper


def _mentioned_fields(node: ast.expr, scope: Scope) -> set[str]:
    attributes = of_type(walk(node), ast.Attribute)
    owners = ((scope.writable_instance(x.value), x.attr) for x in attributes)
    return {instance.qualified_name(name) for instance, name in owners if instance}


# --- Lower loops that are left by `break`, or else run a final block.
#
#     for x in xs:                 exhausted = True; last_x = None
#         if ok(x):                for x in xs:
#             break         ->         if ok(x):
#     else:                                exhausted = False; last_x = x; break
#         return                   if exhausted: return
#     use(x)                       else: x = last_x
#
# A local that a loop assigns does not outlive it in the IR, so those that are assigned at every
# `break` are passed on in an optional.


def lower_for_statement(node: ast.For, scope: Scope) -> Block:
    """Lower a `for` and its `else`."""
    loop, breaks = lower_for(node, scope)
    if not node.orelse:
        return (loop,), True
    source = ast.copy_location(ast.For(node.target, node.iter, node.body, []), node)
    source.end_lineno = node.body[-1].end_lineno
    return add_else(loop, source, breaks, lambda: dispatch.lower_block(node.orelse, scope), scope)


def add_else(
    loop: For, node: ast.stmt, breaks: list[set[str]], lower_else: Callable[[], Block], scope: Scope
) -> Block:
    """Return `loop`, followed by a block that runs unless a `break` ends it.

    `breaks` has the locals that are assigned at each `break` of `node`, the loop's source.
    """
    before = save_flow_state(scope)
    carried = sorted(_carried_names(node, breaks, scope))
    types = dict(scope.locals)
    otherwise, falls_through = lower_else()
    if not breaks:
        return (loop, *otherwise), falls_through
    span = loop.span
    exhausted = LocalPlace(new_temporary("exhausted", scope), ty.BOOL, span=span)
    setup = [Assign(exhausted, Literal(True, ty.BOOL, span=span), span=span)]
    save = [Assign(exhausted, Literal(False, ty.BOOL, span=span), span=span)]
    restore: list[Stmt] = []
    for name in carried:
        type_, optional = types[name], type_relations.make_optional(types[name])
        last = LocalPlace(new_temporary(f"last_{name}", scope), optional, span=span)
        setup.append(Assign(last, none(span), span=span))
        save.append(Assign(last, Local(name, type_, span=span), span=span))
        saved = Local(last.name, optional, span=span)
        value = saved if optional == type_ else Narrow(saved, type_, span=span)
        restore.append(Assign(LocalPlace(name, type_, span=span), value, span=span))
    broken = FlowState(before.assigned | set(carried), before.narrowed, types)
    ends = [(broken, True), (save_flow_state(scope), falls_through)]
    restore_flow_state(scope, merge_flow_states(ends, before))
    loop = replace(loop, body=replace_breaks(loop.body, lambda jump: (*save, jump)))
    test = Local(exhausted.name, ty.BOOL, span=span)
    return (*setup, loop, If(test, otherwise, tuple(restore), span=span)), True


def _carried_names(node: ast.stmt, breaks: list[set[str]], scope: Scope) -> set[str]:
    """Return the locals that the loop is first to assign, and that later lines may read."""
    names = of_type(scope.nodes(), ast.Name)
    if is_in_source_order(scope.statements):
        read_later = {name.id for name in names if name.lineno > (node.end_lineno or node.lineno)}
    else:
        read_later = {name.id for name in {*names}.difference(ast.walk(node))}
    return (read_later & set(block_locals([node]))).intersection(*breaks) - scope.assigned


def replace_breaks(
    body: tuple[Stmt, ...], replacement: Callable[[Break], tuple[Stmt, ...]]
) -> tuple[Stmt, ...]:
    """Return a loop's body with its own `break` statements replaced."""
    result: list[Stmt] = []
    for statement in body:
        match statement:
            case Break():
                result += replacement(statement)
            case If(test, then, otherwise):
                branches = replace_breaks(then, replacement), replace_breaks(otherwise, replacement)
                result.append(If(test, *branches, span=statement.span))
            case _:
                result.append(statement)
    return tuple(result)


# --- Tail duplication for a local that names one of two collections of different types.
#
# queue = self.data if c else self.acks    ->    if c: queue = self.data; queue.pop()
# queue.pop()                                    else: queue = self.acks; queue.pop()


def split_conditional_alias(node: ast.Assign, scope: Scope) -> None:
    """Duplicate the rest of the function's body for the next round, if `node` needs that.

    Raises: `LoweringError` if so, which ends this round.
    """
    match node:
        case ast.Assign(
            [ast.Name()], ast.IfExp(test, ast.Attribute() as first, ast.Attribute() as second)
        ) if scope.is_self(first.value) and scope.is_self(second.value):
            left, right = (scope.instance.fields.get(field.attr) for field in (first, second))
        case _:
            return
    collection, definition = ty.ListType | ty.SetType | ty.MapType, scope.facts.definition
    if not (isinstance(left, collection) and isinstance(right, collection)):
        return
    joined = type_relations.assignable_join(left, right)  # pyright: ignore[reportArgumentType]
    if definition is None or node not in definition.body:
        return
    if not isinstance(joined, ty.UnionType) or type_relations.is_partial_type(joined):
        return
    index = definition.body.index(node)
    rest = definition.body[index + 1 :]
    then, otherwise = (
        deepcopy([ast.copy_location(ast.Assign(node.targets, source), node), *rest])
        for source in (first, second)
    )
    scope.facts.definition = result = deepcopy(definition)
    result.body[index:] = [ast.copy_location(ast.If(test, then, otherwise), node)]
    error = NotNarrowed(format_type(joined), "elements", span=scope.span(node))
    scope.context.inference.unsettled = error
    raise LoweringError(error)


# --- Fold the conditions that a component's arguments decide, if it selects its claims or fields.


def fold_condition(test: ast.expr, scope: Scope) -> bool | ast.expr:
    """Return the truth of a condition if it is constant, or else what is left to evaluate."""
    wiring = scope.instance.wiring
    match test:
        case ast.Call(
            func=ast.Attribute(value=receiver, attr="has_claim" | "has_field" as selector),
            args=[ast.Constant(value=str(name))],
            keywords=[],
        ) if wiring is not None and scope.is_self(receiver):
            answer = is_selected(wiring.cls, wiring.things, selector, name, scope.span(test))
            return answer is True  # a diagnostic was reported with the component's members
        case ast.Compare(
            ast.Name(id=name), [ast.NotIn()], [ast.Attribute(value=receiver, attr=argument)]
        ) if selects_claims(scope.instance.cls) and scope.is_self(receiver):
            type_, elements = scope.locals.get(name), scope.instance.arguments.get(argument)
            is_sort = isinstance(type_, ty.SortType)
            return False if is_sort and elements is scope.context.classes[type_.name] else test
        case ast.UnaryOp(op=ast.Not(), operand=operand):
            folded = fold_condition(operand, scope)
            return not folded if isinstance(folded, bool) else test
        case ast.BoolOp(op=op, values=[first, *others]):
            folded = fold_condition(first, scope)
            if not isinstance(folded, bool):
                return test
            if folded is isinstance(op, ast.Or):
                return folded
            rest = ast.copy_location(ast.BoolOp(op, others), test) if others[1:] else others[0]
            return fold_condition(rest, scope)
        case _:
            return test
