"""Effect queries on IR: mutation, guards and results that alias the state.

An IR expression cannot change the state or disable a step, but a Python call can.  The lowering of
a call asks `has_effect` whether it needs a statement of its own.  The passes in `references/` ask
`may_mutate` and `may_return_alias` whether they must look into the callee.

A helper may change the objects that it has made itself.  So the queries first find the *borrowed*
locals, which may refer to an object of the state or of an argument:

    def bump(self, n):
        seen = set()
        seen.add(n)              # no effect: `seen` is not borrowed
        node = self.nodes[n]     # `node` is borrowed, ...
        node.term += 1           # ... so `may_mutate` is true,
        return node              # and so is `may_return_alias`.

The analysis is flow-insensitive.  It does not follow an object into a new record or dict, or
through `append`.  That is left to `checks/alias_analysis.py`, which runs on the finished IR and
refuses a mutation of a shared object (MC180): see
`test_an_object_that_is_shared_and_mutated_is_not_compiled`.

A changed answer changes a spec's IR.  So `_is_borrowed` stays as released, and a new form of
expression gets a case in `_is_or_lists_borrowed`.

Tests: `tests/differential/constructs/test_references.py` and `test_helper_forms.py` beside it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final, TypeAlias

from modelcheck.compiler.lowering.core.context import LoweringContext
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir.expr import Expr
from modelcheck.ir.traversal import (
    Node,
    children,
    find_nodes,
    has_node,
    is_expr,
    return_values,
    walk_statements,
    walk_with_callees,
)
from modelcheck.ir.types import (
    IterableType,
    ListType,
    RecordType,
    TupleType,
    Type,
    UnionType,
    is_mutable,
)
from modelcheck.ir.writes import block_writes
from modelcheck.loader.errors.expressions import ImpureCallInExpression, IndirectMutation
from modelcheck.passes.effects import may_recurse
from modelcheck.passes.expr_properties import used_local_names
from modelcheck.source.frozen import memoised
from modelcheck.source.quoting import quote_names
from modelcheck.source.span import Span

IDENTITY: Final = "operator.is_"
"""The name of the generated function for `is`."""

_BorrowTest: TypeAlias = Callable[[Expr, set[str]], bool]
"""`_is_borrowed` or `_is_or_lists_borrowed`: judges a value, given the borrowed locals."""


# --- Mutable objects.


def is_mutable_inside(type_: Type) -> bool:
    """Return whether a value of the type may be, or contain, a mutable object."""
    match type_:
        case UnionType(parts) | TupleType(parts):
            return any(map(is_mutable_inside, parts))
        case RecordType(fields=fields):
            return is_mutable(type_) or any(is_mutable_inside(part) for _, part in fields)
        case IterableType():
            return True
        case _:
            return is_mutable(type_)


def holds_objects(type_: Type) -> bool:
    """Return whether a type is that of a list or an iterable of mutable objects."""
    return isinstance(type_, ListType | IterableType) and is_mutable_inside(type_.element)


def is_identity_test(node: Node) -> bool:
    """Return whether a node is an `is` between objects."""
    return isinstance(node, ex.Call) and node.function.name == IDENTITY


# --- The effects of a helper.


@memoised
def has_effect(function: st.Function) -> bool:
    """Return whether a helper may mutate the state or its arguments, or disable the step."""
    return _body_has_effect(function, count_guards=True)


@memoised
def may_mutate(function: st.Function) -> bool:
    """Return whether a helper or its callees may mutate the state or its arguments."""
    return _body_has_effect(function, count_guards=False)


def caught_raises(context: LoweringContext, *code: Node) -> dict[Span, st.Fail]:
    """Return the `raise` statements of `code` and its callees that an enclosing `try` catches."""
    # `caught` has the classes that are handled around the code being lowered, also in its callers.
    # `raised` has the class of each `raise`; any other `Fail` gets `object`, and is not caught.
    if not context.caught:
        return {}
    return {
        node.span: node
        for node in walk_with_callees(*code)
        if isinstance(node, st.Fail)
        and issubclass(context.raised.get(node.span, object), context.caught)
    }


def mutating_callees(function: st.Function) -> Iterator[str]:
    """Yield the names of the mutating helpers to which it or its callees pass a mutable object."""
    for node in find_nodes(st.CallStmt, *function.body):
        if may_mutate(callee := node.call.function):
            if any(is_mutable_inside(parameter.type) for parameter in callee.parameters):
                yield callee.name
            yield from mutating_callees(callee)


def impure_call_error(function: st.Function, name: str, span: Span) -> ImpureCallInExpression:
    """Build the diagnostic for a call, inside an expression, of a helper that `has_effect`."""
    # `may_mutate` does not ask whose object a callee changes: it may be the helper's own.
    if callees := [*dict.fromkeys(mutating_callees(function))]:
        return IndirectMutation(name, quote_names(callees), span=span)
    effect = (
        "changes the state or an argument" if may_mutate(function) else "acts as a guard or check"
    )
    return ImpureCallInExpression(name, effect, span=span)


@memoised
def may_return_alias(function: st.Function) -> bool:
    """Return whether a helper may return a mutable object of the state or of its arguments."""
    if function.result is None or not is_mutable_inside(function.result):
        return False
    # The IR unrolls recursion to a fixed depth, and the alias analysis must see the call to allow
    # for deeper ones.  A "yes" would inline the call, so it is avoided for a recursive helper.
    follows_lists = function.follows_lists and not may_recurse(function)
    borrows = _is_or_lists_borrowed if follows_lists else _is_borrowed
    borrowed = _borrowed_locals(function, borrows)
    return any(borrows(result, borrowed) for result in return_values(function))


def _borrowed_locals(function: st.Function, borrows: _BorrowTest) -> set[str]:
    """Return the locals that may refer to an object of the state or of an argument.

    An `in_place` assignment stands for a mutation, such as `append`, and so binds nothing.
    """
    borrowed = set(function.parameter_names)
    nodes = [*walk_statements(function.body)]
    # Iterate to a fixpoint: in a loop, a local may borrow from one that is assigned later.
    count = -1
    while count < len(borrowed):
        count = len(borrowed)
        for node in nodes:
            match node:
                case (
                    st.Assign(place=st.LocalPlace(name), value=value, in_place=False)
                    | st.CallStmt(result=st.LocalPlace(name), call=value)
                ) if borrows(value, borrowed):
                    borrowed.add(name)
                case st.For(targets=targets, iterable=iterable) if _reads_borrowed(
                    iterable, borrowed
                ):
                    borrowed.update(targets)
                case _:
                    pass
    return borrowed


def _is_borrowed(value: Expr, borrowed: set[str]) -> bool:
    """Return whether `value` may be a mutable part of a field or of a `borrowed` local.

    Add no cases here: the answers shape the IR, whose hash identifies saved searches and proofs.
    See `test_a_spec_that_compiles_without_following_lists_keeps_its_released_digest`.
    """
    match value:
        case _ if not is_mutable_inside(value.type):
            return False
        case ex.Conditional(then=first, otherwise=second) | ex.GetOr(operand=first, default=second):
            return _is_borrowed(first, borrowed) or _is_borrowed(second, borrowed)
        case ex.Lookup(operand) | ex.Index(operand) | ex.Attribute(operand) | ex.Narrow(operand):
            return _is_borrowed(operand, borrowed)
        case ex.Call(function):
            return may_return_alias(function)
        case _:
            return isinstance(value, ex.FieldRead | ex.Local) and _reads_borrowed(value, borrowed)


def _is_or_lists_borrowed(value: Expr, borrowed: set[str]) -> bool:
    """Like `_is_borrowed`, but also true of a new list of borrowed objects, and of its items.

    Examples are `[node]` and `nodes[1:]`.  This applies to a function with `follows_lists`, which
    `functions.lower_function` sets if it changes no answer, or if the spec needs the more precise
    mode of lowering (`Fallback.OBJECTS`).
    """
    match value:
        case _ if not is_mutable_inside(value.type):
            return False
        case ex.ListComprehension(element, generators):
            for generator in generators:
                if _is_or_lists_borrowed(generator.iterable, borrowed):
                    borrowed = borrowed.union(generator.targets)
            return _is_or_lists_borrowed(element, borrowed)
        case ex.Call() | ex.FieldRead() | ex.Local():
            return _is_borrowed(value, borrowed)
        case _ if holds_objects(value.type) or isinstance(value, ex.Index | ex.Attribute):
            return any(
                is_expr(operand) and _is_or_lists_borrowed(operand, borrowed)
                for operand in children(value)
            )
        case _:
            return _is_borrowed(value, borrowed)


def _reads_borrowed(value: Expr, borrowed: set[str]) -> bool:
    """Return whether `value` mentions a field or one of the `borrowed` locals anywhere."""
    return has_node(ex.FieldRead, value) or not borrowed.isdisjoint(used_local_names(value))


def _body_has_effect(function: st.Function, *, count_guards: bool) -> bool:
    """Return `may_mutate`, or with `count_guards`, `has_effect`.  A guard is a `require`."""
    mutated: set[str] = set()  # the locals whose object changes
    deeply_mutated: set[str] = set()  # the same, except lists that only gain or lose objects
    for write in block_writes(function.body):
        place, root = write.place, st.root_place(write.place)
        if isinstance(root, st.FieldPlace):
            return True
        if write.in_place:  # `place.append(...)`
            changed = place
        elif isinstance(place, st.KeyPlace):  # `base[key] = ...`
            changed = place.base
        else:  # Rebinding a local changes no object.
            continue
        mutated.add(root.name)
        if isinstance(changed, st.KeyPlace) or not holds_objects(changed.type):
            deeply_mutated.add(root.name)
    for node in walk_statements(function.body):
        match node:
            case st.Require() if count_guards:
                return True
            # Any call that has a statement of its own counts as a possible guard.
            case st.CallStmt(call=call) if count_guards or may_mutate(call.function):
                return True
            case _:
                pass
    # After `picked = [self.node]`, `picked[0].term = 1` is an effect, but `picked.pop()` is none.
    # So a list of borrowed objects counts only if the mutation goes deeper than the list itself.
    return _has_borrowed(mutated, function, _is_borrowed) or (
        function.follows_lists and _has_borrowed(deeply_mutated, function, _is_or_lists_borrowed)
    )


def _has_borrowed(names: set[str], function: st.Function, borrows: _BorrowTest) -> bool:
    """Return whether one of `names` is a borrowed local of `function`."""
    return bool(names) and not names.isdisjoint(_borrowed_locals(function, borrows))
