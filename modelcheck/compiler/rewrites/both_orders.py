"""Run a step or claim with its sets in canonical and in reverse order, and fail if the two differ.

    def step(self, n):                     def step(self, n):
        require(n in self.up)                  require(n in self.up)
        for m in self.up:                      before = self.last
            self.last = m                      self.forward(n)      # for m in sorted(self.up)
                                               after, self.last = self.last, before
                                               self.backward(n)     # for m in reversed(sorted(...))
                                               if self.last != after: fail()

A guard in the repeated part ends the step before any comparison.  So a false guard is a failure
in the second run.  That shows that a step which is enabled forwards is enabled backwards.  For the
converse, an extra choice, which never yields a successor, makes the backward run first.

Whatever this pass cannot repeat stays as it is, for the order analysis to report.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Final

from modelcheck.compiler.lowering.core.builders import compare
from modelcheck.compiler.rewrites.function_map import map_body, map_functions
from modelcheck.compiler.rewrites.ordered_dicts import is_fallible_search
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.stmt import Function, Stmt
from modelcheck.ir.traversal import (
    Node,
    expand_statements,
    free_names,
    reaches_node,
    replace_children,
)
from modelcheck.ir.type_relations import erase_bounds, find_types
from modelcheck.passes.effects import block_effects
from modelcheck.passes.expr_properties import may_choose
from modelcheck.passes.simplify import FALSE, TRUE

_DIFFERENCE: Final = "the result depends on the order of a set"


def claim_in_both_orders(claim: Function) -> Function:
    """Return a claim that has the result of `claim`, or fails if that depends on the order."""
    span, result = claim.span, st.LocalPlace("the result", ty.BOOL)
    forward, backward = (
        _call(directed(claim, is_reversed=is_reversed)) for is_reversed in (False, True)
    )
    body = (
        st.Assign(result, forward, span=span),
        _fail_if(compare(st.read_variable(result), "!=", backward)),
        st.Return(st.read_variable(result), span=span),
    )
    return replace(claim, body=body)


def claim_probe(claim: Function, direct: Callable[..., Function]) -> Function:
    """Return an action without successors that fails if the two orders give a claim two values."""
    forward, backward = (_call(direct(claim, is_reversed=flag)) for flag in (False, True))
    body = (_fail_if(compare(forward, "!=", backward)), st.Require(FALSE))
    return replace(claim, name=f"orders of {claim.name}", body=body, result=None)


def step_in_both_orders(
    step: Function,
    depends_on_order: Callable[[Function], bool],
    direct: Callable[..., Function],
    *,
    is_init: bool,
) -> Function:
    """Return a method that has the successors of `step`, or fails if they depend on the order.

    `direct` gives a function one of the two orders, as `directed` does.
    """
    # Both runs must make the same choices, so those come first and run once.  So do the leading
    # guards, from which the back end prunes the bindings.
    start = max((n + 1 for n, line in enumerate(step.body) if may_choose(line)), default=0)
    if is_init and start:
        return step  # The fields that are set so far would have to be restored.
    for statement in step.body[start:]:
        is_guard = isinstance(statement, st.Require)
        if not is_guard or depends_on_order(replace(step, body=(statement,))):
            break
        start += 1
    once, repeated = step.body[:start], step.body[start:]
    parameters = _inputs(step, once, repeated)
    if parameters is None:
        return step
    rest = replace(step, parameters=parameters, body=repeated)
    forward, backward = direct(rest, is_reversed=False), direct(rest, is_reversed=True)
    written = block_effects(repeated).fields
    save, restore, _ = _snapshot({} if is_init else written, "before")
    keep, _, differences = _snapshot(written, "after")

    def run(function: Function) -> Stmt:
        return st.CallStmt(_call(function), None, span=step.span)

    body = [*once, *save]
    if reaches_node(st.Require, *repeated):
        is_probe = ex.OneOf(ex.ListLiteral((FALSE, TRUE), ty.ListType(ty.BOOL)), ty.BOOL)
        probe = (run(backward), *restore, run(_without_guards(forward)), st.Require(FALSE))
        body.append(st.If(is_probe, probe, (), span=step.span))
    body += (run(forward), *keep, *restore, run(_without_guards(backward)))
    return replace(step, body=(*body, *map(_fail_if, differences)))


def _inputs(
    step: Function, once: Sequence[Stmt], repeated: Sequence[Stmt]
) -> tuple[st.Parameter, ...] | None:
    """Return the variables that `repeated` takes over; `None` if one may be unassigned."""
    assigned = {parameter.name: parameter.type for parameter in step.parameters}
    for statement in once:
        match statement:
            case st.Assign(st.LocalPlace(name, type_)) | st.CallStmt(_, st.LocalPlace(name, type_)):
                assigned[name] = type_
            case _:
                pass
    # A store into a local reads it too.
    used = free_names(*repeated)
    used.update(block_effects(repeated).locals)
    if not used.isdisjoint(block_effects(once).locals.keys() - assigned.keys()):
        return None
    return tuple(st.Parameter(name, type_) for name, type_ in assigned.items() if name in used)


def _snapshot(
    fields: Mapping[str, ty.Type], when: str
) -> tuple[list[Stmt], list[Stmt], list[Expr]]:
    """Return the statements that copy `fields`, those that copy them back, and tests of change."""
    save, restore, differences = list[Stmt](), list[Stmt](), list[Expr]()
    for name, type_ in fields.items():
        field = st.FieldPlace(name, type_)
        copy = st.LocalPlace(f"{name} {when}", erase_bounds(type_))
        save.append(st.Assign(copy, st.read_variable(field)))
        restore.append(st.Assign(field, st.read_variable(copy)))
        differences.append(compare(st.read_variable(field), "!=", st.read_variable(copy)))
    return save, restore, differences


def _call(function: Function) -> ex.Call:
    """Build a call that passes each parameter the local of the same name."""
    parameters = tuple(replace(parameter, domain=None) for parameter in function.parameters)
    arguments = tuple(ex.Local(parameter.name, parameter.type) for parameter in parameters)
    callee = replace(function, parameters=parameters)
    return ex.Call(callee, arguments, False, function.result or ty.NONE, span=function.span)


def _fail_if(test: Expr) -> Stmt:
    return st.If(test, (st.Fail(_DIFFERENCE, span=test.span),), (), span=test.span)


def _without_guards(root: Function) -> Function:
    """Return `root` with a failure wherever it, or a helper, would disable the step."""

    def expand(statement: Stmt) -> list[Stmt]:
        is_guard = isinstance(statement, st.Require)
        return [_fail_if(ex.Not(statement.test)) if is_guard else statement]

    return map_functions(
        root, lambda function: replace(function, body=expand_statements(function.body, expand))
    )


def directed(root: Function, *, is_reversed: bool) -> Function:
    """Return `root` and its helpers with each set sorted whose order may be observed."""

    def ordered(items: Expr) -> Expr:
        if not isinstance(items.type, ty.SetType):
            return items
        if find_types(ty.ListType, items.type):
            return items  # The tier sorts tuples by their length first, and the IR does not.
        return ex.Sorted(items, is_reversed, ty.ListType(items.type.element), span=items.span)

    def visit(node: Node) -> Node:
        node = replace_children(node, visit)
        match node:
            case st.For(iterable=iterable) if not is_fallible_search(node):
                return replace(node, iterable=ordered(iterable))
            case ex.ListComprehension() | ex.MapComprehension():
                clauses = (
                    replace(clause, iterable=ordered(clause.iterable)) for clause in node.generators
                )
                return replace(node, generators=tuple(clauses))
            case ex.Convert(operand, ty.ListType()):
                return replace(node, operand=ordered(operand))
            case _:
                return node

    return map_functions(root, lambda function: map_body(function, visit))
