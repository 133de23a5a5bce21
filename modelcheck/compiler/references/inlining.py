"""Inline a helper that receives or returns a mutable object, since IR calls pass values.

def find(self, n):                 job = self.find(k)   ->   if k in self.jobs:
    if n in self.jobs:                                           job = self.jobs[k]
        return self.jobs[n]                                  else:
    return None                                                  job = None
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from itertools import chain, product

from modelcheck.compiler.checks.call_graph import CallGraph
from modelcheck.compiler.lowering.core.access_paths import (
    as_place,
    has_same_root,
    key_places,
    may_rebind,
    mutated_place,
    places_read,
)
from modelcheck.compiler.lowering.core.effects import (
    is_mutable_inside,
    may_mutate,
    may_return_alias,
)
from modelcheck.compiler.references.variables import NameSupply, bound_names, local_names
from modelcheck.compiler.rewrites.function_map import map_body, map_functions
from modelcheck.ir import stmt as st
from modelcheck.ir.expr import Call, Expr, FieldRead, Literal, Local
from modelcheck.ir.module import Typed
from modelcheck.ir.stmt import Stmt
from modelcheck.ir.traversal import (
    Node,
    expand_statements,
    find_nodes,
    has_node,
    rename,
    replace_children,
    return_in_loop,
    walk_with_callees,
)
from modelcheck.ir.type_relations import is_consistent
from modelcheck.ir.writes import block_writes, writes
from modelcheck.source.frozen import memoised
from modelcheck.source.span import Span

Body = tuple[Stmt, ...]
Originals = dict[int, st.Function]
"""Each function as it was written, by the identity of its resolved form."""


def resolve_in_each_function(
    module: Typed, resolve: Callable[[st.Function, Originals], st.Function]
) -> Typed:
    """Resolve the references of each function, after those of its callees."""
    originals: Originals = {}

    def rewrite(function: st.Function) -> st.Function:
        resolved = resolve(function, originals)
        originals[id(resolved)] = function  # `map_functions` keeps `resolved` alive.
        return resolved

    return map_functions(module, rewrite)


def inlinable(call: Call, originals: Originals) -> Call:
    """Return `call` with its helper in the form that may be inlined, and then resolved again.

    Resolving takes different variables to hold different objects, which the alias analysis checks
    afterwards.  But resolving again may turn two variables into one, and leave nothing to check:

        def drop(self, items):          resolved          inlined, for `self.drop(self.jobs)`
            job = items[0]
            del self.jobs[0]
            job.runs += 1               items[0].runs     self.jobs[0].runs, which is the next job

    Where that is possible, the result has the helper as it was written.  Elsewhere, such as where
    each argument has a field to itself, it keeps the resolved form, which released digests need.
    """
    suspects = _locals_taken_as_distinct(call.function)
    if not suspects or suspects <= _parameters_with_own_field(call):
        return call
    return replace(call, function=originals.get(id(call.function), call.function))


@memoised
def _locals_taken_as_distinct(function: st.Function) -> set[str]:
    """Return the locals that, as aliases, would let a write displace another variable's item."""
    all_writes = [*writes(function.body)]
    used = [write.place for write in all_writes]
    used += chain.from_iterable(map(places_read, function.body))
    items = {item for place in used for item in key_places(place) if is_mutable_inside(item.type)}
    return {
        root.name
        for write, item in product(all_writes, items)
        if _may_displace_through_alias(write, item)
        for root in map(st.root_place, (write.place, item))
        if isinstance(root, st.LocalPlace)  # Two fields stay two.
    }


def _may_displace_through_alias(write: st.Assign, item: st.KeyPlace) -> bool:
    """Return whether `write` may rebind `item`, if it mutates its container under another name."""
    container = mutated_place(write)
    return (
        container is not None
        and not has_same_root(container, item)
        and is_consistent(container.type, item.base.type)
        and may_rebind(write, replace(item, base=container))
    )


def _parameters_with_own_field(call: Call) -> set[str]:
    """Return the parameters whose argument is in a field that the helper cannot reach otherwise."""
    if any(is_mutable_inside(local.type) for local in find_nodes(Local, *call.arguments)):
        return set()  # The local may be another name for the field.
    nodes = walk_with_callees(call)
    mentions = Counter(x.name for x in nodes if isinstance(x, FieldRead | st.FieldPlace))
    rebindings = (write.place for write in block_writes(call.function.body) if not write.in_place)
    rebound = {place.name for place in rebindings if isinstance(place, st.LocalPlace)}
    own: set[str] = set()
    for name, argument in zip(call.function.parameter_names, call.arguments, strict=True):
        place = as_place(argument)
        root = place and st.root_place(place)
        if isinstance(root, st.FieldPlace) and mentions[root.name] == 1:
            own.add(name)
    return own - rebound


def inline_call(
    statement: Stmt, names: NameSupply, tail: Body | None, originals: Originals
) -> Body | None:
    """Return the statements that replace a call; `None` for other statements, or if it must stay.

    `tail` is all that runs after the statement, up to a `return`; `None` inside a loop.  A `return`
    from a loop of the helper continues with a copy of it.
    """
    if isinstance(statement, st.CallStmt):
        call, result = statement.call, statement.result
        takes_objects = any(is_mutable_inside(argument.type) for argument in call.arguments)
    elif (
        isinstance(statement, st.Assign)
        and isinstance(statement.value, Call)
        and not statement.in_place
    ):
        call, result, takes_objects = statement.value, statement.place, False
    else:
        return None
    binds_alias = isinstance(result, st.LocalPlace) and may_return_alias(call.function)
    is_needed = (takes_objects or binds_alias) and not call.old
    return inline_body(inlinable(call, originals), result, names, tail) if is_needed else None


def inline_body(
    call: Call, result: st.Place | None, names: NameSupply, tail: Body | None
) -> Body | None:
    """Return the body of the callee, which stores into `result`; see `inline_call`."""
    function = call.function
    used = local_names(function.body) | set(function.parameter_names)
    renaming = {name: names.fresh(name) for name in sorted(used)}
    shadowed = set[str]().union(*map(bound_names, function.body))
    values: dict[str, Expr] = {}
    setup: list[Stmt] = []
    for parameter, argument in zip(function.parameters, call.arguments, strict=True):
        is_plain = isinstance(argument, Local) and argument.type == parameter.type
        if is_plain and not is_mutable_inside(argument.type) and parameter.name not in shadowed:
            values[parameter.name] = argument  # the checks of loops recognise their variables
        else:
            place = st.LocalPlace(renaming[parameter.name], parameter.type, span=argument.span)
            setup.append(st.Assign(place, argument, span=argument.span))

    def store(value: Expr | None) -> Body:
        if value is None or (result is None and isinstance(value, Literal | Local)):
            return ()
        place = result or st.LocalPlace(names.fresh("unused"), value.type, span=value.span)
        return (st.Assign(place, value, span=call.span),)

    renamed = (rename(statement, renaming, values) for statement in function.body)
    # Clear the marks of moves: at this call, the helper may store the object back.
    body = expand_statements(
        renamed, lambda x: [replace(x, is_move=False) if isinstance(x, st.Assign) else x]
    )
    if tail is None and return_in_loop(body):
        return None
    body = tuple(_inlined_at(statement, call.span) for statement in body)
    return (*setup, *_without_returns(body, store, tail or ()))


def _inlined_at(statement: Stmt, call: Span) -> Stmt:
    """Record the call in the statement's span, so that a report can mark its line as executed."""
    span = statement.span
    return replace(statement, span=replace(span, inlined_at=(*span.inlined_at, call)))


def _returns(statement: Stmt) -> bool:
    return has_node(st.Return, statement)


def _without_returns(body: Body, store: Callable[[Expr | None], Body], tail: Body) -> Body:
    """Return a body that stores its result and falls through, by moving code into branches."""
    result: list[Stmt] = []
    for index, statement in enumerate(body):
        match statement:
            case st.Return(value):
                return (*result, *store(value))
            case st.If(test, then, otherwise) if _returns(statement):
                rest = body[index + 1 :]
                branches = (_without_returns((*x, *rest), store, tail) for x in (then, otherwise))
                return (*result, st.If(test, *branches, span=statement.span))
            case st.For():
                result += expand_statements(
                    [statement],
                    lambda x: (*store(x.value), *tail) if isinstance(x, st.Return) else [x],
                )
            case _:
                result.append(statement)
    return tuple(result)


def with_distinct_sites(module: Typed) -> Typed:
    """Return an equal module in which no two statements of a function share a node.

    The alias analysis identifies an allocation site by its node.  The inlined copies of a helper
    share those without variables, such as `set()`, and so would seem to allocate one object.
    Within a statement a shared node stays shared, since it may stand for one evaluation.
    """

    def copy(copies: dict[int, Node], node: Node) -> Node:
        if isinstance(node, Stmt):
            return replace(replace_children(node, partial(copy, {})))
        if id(node) not in copies:
            copies[id(node)] = replace(replace_children(node, partial(copy, copies)))
        return copies[id(node)]

    return map_functions(module, lambda function: map_body(function, partial(copy, {})))


def writes_in_expressions(module: Typed) -> bool:
    """Return whether an expression calls a helper that writes a field, which the IR forbids."""
    nodes = list(CallGraph().all_nodes(module))
    statements = {id(node.call) for node in nodes if isinstance(node, st.CallStmt)}
    return any(
        isinstance(st.root_place(write.place), st.FieldPlace)
        or (node.function.follows_lists and may_mutate(node.function))
        for node in nodes
        if isinstance(node, Call) and id(node) not in statements
        for write in writes(node.function.body)
    )
