"""Devirtualise `getattr(self, name)(m)` and `table[key](m)` to a chain of `if` statements.

The IR has no function values, so a statement that selects a method at run time fails to lower.
`statement_visitor.lower_block` then tries `lower_dispatch`.  It lists the methods that may be
selected, and copies the statements that use the selection once for each:

    handler = getattr(self, "on_" + m.kind, None)        if m.kind == "ack":
    if handler is not None:                        ->        self.on_ack(m)
        handler(m)                                       elif m.kind == "ping":
                                                             self.on_ping(m)

A *selection* is `getattr(owner, key)`, or `{...}[key]` or `{...}.get(key)` on a dict display of
methods.  A call of a selection is first hoisted into an assignment like the one above.  A local
that holds such a display is replaced by the display, which turns its lookups into selections.

Invariant: the chain calls the method that CPython would select, on the same receiver.  It evaluates
the key once for each test, and the receiver only at the call, so neither may change in between.
Each `_refuse_unless` states such a precondition.  If one fails, the caller reports the statement's
original error, so it is always safe to refuse.

The rewrite is on the AST.  `lower_expr` serves to inspect an operand, and emits no statement.

Tests: `tests/differential/constructs/test_function_forms.py`.
"""

from __future__ import annotations

import ast
from copy import deepcopy
from inspect import getattr_static, isfunction
from itertools import filterfalse, product
from typing import Final, NamedTuple, cast

from modelcheck.compiler.lowering.core import builders, dispatch
from modelcheck.compiler.lowering.core.access_paths import may_read_item, selected_field, writes
from modelcheck.compiler.lowering.core.context import Block, LoweringError
from modelcheck.compiler.lowering.core.scope import Scope
from modelcheck.compiler.lowering.expressions import dict_records, tabulation
from modelcheck.compiler.lowering.resolution.name_resolution import lookup_qualified
from modelcheck.compiler.lowering.resolution.source_lookup import bound_name
from modelcheck.compiler.lowering.statements.side_effect_hoisting import hoist
from modelcheck.ir import expr as ex
from modelcheck.ir.stmt import Assign, Fail, FieldPlace, For, If, KeyPlace, Stmt
from modelcheck.ir.traversal import callees_in, find_nodes, walk_with_callees
from modelcheck.ir.type_relations import union_members
from modelcheck.ir.types import STR, RecordType, StrType
from modelcheck.loader.syntax.traversal import (
    all_names,
    bound_names,
    is_name,
    is_none,
    located,
    of_type,
    walk,
)
from modelcheck.passes.expr_properties import is_total, is_trivial, may_choose

_ABSENT: Final = ast.Constant(...)
"""The default of a selection that raises for an unknown key.  It is compared by identity."""


class _Selection(NamedTuple):
    """An expression that selects a method by `key`."""

    owner: ast.expr
    """A dict display, or else the object that `getattr` is applied to."""
    key: ast.expr
    default: ast.expr = _ABSENT


class _Case(NamedTuple):
    """One branch of the chain.  The last one is the `else`, so its `test` is ignored."""

    test: ast.expr
    method: ast.expr
    """A bound method, or the default of the selection."""


def lower_dispatch(first: ast.stmt, rest: list[ast.stmt], scope: Scope) -> Block:
    """Lower a block that starts by selecting a method.  Raises: `LoweringError` otherwise.

    `first` has failed to lower, and `rest` is the remainder of its block.  The result covers both,
    so the caller must not lower `rest` again.  It is the IR, and whether control can reach its end.
    """
    match first:
        case ast.Assign([ast.Name(name)], value) if type(value) is ast.Dict or _as_selection(value):
            # The local disappears, so nothing else may assign it.
            is_bound_once = [*bound_names(scope.nodes())].count(name) <= 1
            _refuse_unless(is_bound_once and name not in scope.locals)
        case _:
            return dispatch.lower_block([*_hoist_selection(first, scope), *rest], scope)

    # Only the statements up to the last use of the local are copied.
    end = max((index + 1 for index, node in enumerate(rest) if name in all_names(node)), default=0)
    users, after = rest[:end], rest[end:]
    user_nodes = walk(*users)
    _refuse_unless(users)
    rebound_operands = set(all_names(value)).intersection(bound_names(user_nodes))
    _refuse_unless(not rebound_operands)

    presumptions: list[Stmt] = []
    if selection := _as_selection(value):
        cases, presumptions = _cases(selection, scope)
        methods = [case.method for case in cases]
        chain = _if_chain(cases, users, name)
    else:
        table = cast("ast.Dict", value)
        _check_table(table, scope)
        methods = table.values
        chain = _substituted(users, name, table)
    chain = [located(statement, first) for statement in chain]
    # A receiver that is a plain name stays the same, since no user binds it.
    bound_methods = of_type(methods, ast.Attribute)
    receivers = [method.value for method in bound_methods if type(method.value) is not ast.Name]
    if receivers:
        _check_single_call(user_nodes)
    if receivers and _may_write_before_call(user_nodes):
        body, falls_through = _lower_with_stable_receivers(chain, receivers, user_nodes, scope)
        if falls_through:
            remainder, falls_through = dispatch.lower_block(after, scope)
            body += remainder
    else:
        body, falls_through = dispatch.lower_block([*chain, *after], scope)
    return (*presumptions, *body), falls_through


def _if_chain(cases: list[_Case], users: list[ast.stmt], name: str) -> list[ast.stmt]:
    """Build a branch for each case: a copy of `users` with its method for the local `name`."""
    *tested, last = cases
    chain = _substituted(users, name, last.method)
    for case in reversed(tested):
        body = _substituted(users, name, case.method)
        chain = list[ast.stmt]([ast.If(case.test, body, orelse=chain)])
    return chain


def _hoist_selection(statement: ast.stmt, scope: Scope) -> list[ast.stmt]:
    """Rewrite `getattr(self, name)(m)` to `callee = getattr(self, name); callee(m)`."""
    for node in of_type(walk(statement), ast.Call):
        if selection := _as_selection(node.func):
            _cases(selection, scope)  # Refuse now, while the original error can be reported.
            hoisted = hoist(statement, node.func, scope) or []
            _refuse_unless(hoisted)
            return hoisted
    raise LoweringError(None)


def _check_single_call(user_nodes: list[ast.AST]) -> None:
    """Refuse a second statement or call, which might replace the receiver first."""
    _refuse_unless(len(of_type(user_nodes, ast.stmt)) == 1)
    _refuse_unless(len(of_type(user_nodes, ast.Call)) == 1)


def _may_write_before_call(user_nodes: list[ast.AST]) -> bool:
    """Return whether a write may precede the only call of a statement."""
    # Of the comprehensions, only that of a list may have a call with an effect.
    return bool(of_type(user_nodes, ast.ListComp)) or _has_call_among_targets(user_nodes)


def _has_call_among_targets(user_nodes: list[ast.AST]) -> bool:
    """Return whether a store may precede the call, as in `self.node, xs[handler(m)] = ...`."""
    accesses = of_type(user_nodes, ast.Attribute, ast.Subscript)
    targets = [node for node in accesses if not isinstance(getattr(node, "ctx", None), ast.Load)]
    return len(targets) > 1 and bool(of_type(walk(*targets), ast.Call))


def _lower_with_stable_receivers(
    chain: list[ast.stmt], receivers: list[ast.expr], user_nodes: list[ast.AST], scope: Scope
) -> Block:
    """Lower `chain`, but refuse if it may replace a receiver before a call reads that again.

    In `[handler(m) for m in ms]`, a method of `self.node` may assign `self.node.term`, but not
    `self.node` itself: CPython would go on calling the old object.  See
    `test_a_selected_method_is_not_compiled_if_its_receiver_may_be_replaced_first`.
    """
    objects = filterfalse(scope.resolve_instance, receivers)  # A component is never replaced.
    values = [dispatch.lower_expr(receiver, scope) for receiver in objects]
    body, falls_through = dispatch.lower_block(chain, scope)
    # A comprehension with an effect has become a loop.  The statement's own stores follow the last
    # call, unless that is in a target.
    earlier = body if _has_call_among_targets(user_nodes) else (*find_nodes(For, *body),)
    # `writes` alone would miss what a callee writes through its parameters.
    callee_bodies = (callee.body for callee in callees_in(walk_with_callees(*earlier)))
    statements = sum(callee_bodies, earlier)
    for write, receiver in product(writes(statements), values):
        _refuse_unless(is_trivial(receiver))  # Anything but a path may depend on any write.
        _refuse_unless(not _may_replace(write, receiver))
    return body, falls_through


def _may_replace(write: Assign, path: ex.Expr) -> bool:
    """Return whether a path such as `self.node.role` may lead to another object after `write`."""
    place = write.place
    if write.in_place:
        return may_read_item(path, place, None)
    if isinstance(place, KeyPlace):
        return may_read_item(path, place.base, selected_field(place))
    fields = {read.name for read in find_nodes(ex.FieldRead, path)}
    return isinstance(place, FieldPlace) and place.name in fields


def _refuse_unless(condition: object) -> None:
    """Give up on the rewrite, without a diagnostic, unless `condition` is true."""
    if not condition:
        raise LoweringError(None)


def _as_selection(node: ast.expr) -> _Selection | None:
    match node:
        case ast.Subscript(ast.Dict() as table, key):
            return _Selection(table, key)
        case ast.Call(ast.Attribute(ast.Dict() as table, "get"), [key], []):
            return _Selection(table, key, ast.Constant(None))
        case ast.Call(ast.Attribute(ast.Dict() as table, "get"), [key, default], []):
            return _Selection(table, key, default)
        case ast.Call(ast.Name("getattr"), [owner, _] | [owner, _, _], []) if (
            type(owner) is not ast.Dict
        ):
            return _Selection(*node.args)
        case _:
            return None


def _members(owner: ast.expr, scope: Scope) -> dict[str, bool]:
    """Map each attribute of a spec, component or record to whether it is a method.

    Refuse any other owner.
    """
    if instance := scope.resolve_instance(owner):
        cls, fields = instance.cls, [*instance.fields, *instance.components, *instance.arguments]
    else:
        value, classes = dispatch.lower_expr(owner, scope), scope.context.classes
        if not (type(value.type) is RecordType and value.type.name in classes and is_total(value)):
            raise LoweringError(None)
        cls, fields = classes[value.type.name], list(value.type.field_names)
    # Every dispatch comes here.  Earlier releases ran it on CPython, so a mistake that compiling it
    # reveals must be only a note (`new_forms.py`).  Recording that twice does no harm.
    scope.context.inference.note_new_form()
    _refuse_unless(not hasattr(cls, "__getattr__"))  # `dir` would not list every attribute.
    return {
        member: member not in fields and isfunction(getattr_static(cls, member))
        for member in (*dir(cls), *fields)
    }


def _check_method(node: ast.expr, scope: Scope) -> None:
    """Refuse anything but a bound method, such as `self.on_ack`."""
    _refuse_unless(isinstance(node, ast.Attribute) and _members(node.value, scope).get(node.attr))


def _check_table(table: ast.Dict, scope: Scope) -> None:
    """Refuse a dict display unless it maps classes or constants to methods."""
    _refuse_unless(table.keys and None not in table.keys)  # `**other` has the key `None`.
    for value in table.values:
        _check_method(value, scope)
    for key in filter(None, table.keys):
        if not isinstance(lookup_qualified(key, scope), type):
            _refuse_unless(isinstance(dispatch.lower_expr(key, scope), ex.Literal | ex.Constant))


def _cases(selection: _Selection, scope: Scope) -> tuple[list[_Case], list[Stmt]]:
    """Return the branches of the chain, and the presumptions that must run before it.

    A *presumption* is a check at run time of a guess that the compiler has made: see
    `_named_methods`.
    """
    presumptions: list[Stmt] = []
    owner, key, default = selection
    is_builtin_getattr = lookup_qualified(located(ast.Name("getattr"), key), scope) is getattr
    _refuse_unless(is_builtin_getattr)
    if default is not _ABSENT and not is_none(default):
        _check_method(default, scope)
    if isinstance(owner, ast.Dict):
        _check_table(owner, scope)
    for call in of_type(walk(key), ast.Call):
        if len(call.args) == 1 and lookup_qualified(call.func, scope) is type:
            return _cases_by_class(selection, call, scope), presumptions
    if isinstance(owner, ast.Dict):  # The last of two equal keys counts, so it is tested first.
        entries = [*zip(filter(None, owner.keys), owner.values, strict=True)][::-1]
    else:
        key, entries, presumptions = _named_methods(owner, key, scope)
    # Each test evaluates the key again, so it must have no `oneof`.
    _refuse_unless(not may_choose(dispatch.lower_expr(key, scope)))
    cases = [_Case(ast.Compare(key, [ast.Eq()], [value]), method) for value, method in entries]
    return [*cases, _Case(key, default)], presumptions


def _cases_by_class(selection: _Selection, type_call: ast.Call, scope: Scope) -> list[_Case]:
    """Return an `isinstance` branch for each class that `type(subject)` in the key may return."""
    (subject,) = type_call.args
    value = dispatch.lower_expr(subject, scope)
    classes: list[type] = []
    for member in union_members(value.type):
        if not isinstance(member, RecordType) or member.name not in scope.context.classes:
            raise LoweringError(None)
        classes.append(scope.context.classes[member.name])
    _refuse_unless(classes)
    _refuse_unless(is_total(value))  # It must not raise: a chain of one case never evaluates it.
    cases: list[_Case] = []
    # `isinstance` is also true of a subclass, so each class must come before its bases.
    for cls in sorted(classes, key=lambda cls: -len(cls.__mro__)):
        method = _method_for_class(selection, type_call, cls, scope)
        cases.append(
            _Case(ast.Call(bound_name(isinstance), [subject, bound_name(cls)], []), method)
        )
    return cases


def _method_for_class(
    selection: _Selection, type_call: ast.Call, cls: type, scope: Scope
) -> ast.expr:
    """Evaluate a selection at compile time, given that `type_call` returns `cls`."""
    owner, key, default = selection
    if isinstance(owner, ast.Dict):
        _refuse_unless(key is type_call)  # The whole key is `type(subject)`.
        classes = (lookup_qualified(written, scope) for written in filter(None, owner.keys))
        return dict(zip(classes, owner.values, strict=True)).get(cls, default)
    # With a literal for `type(subject).__name__`, lowering must fold the key to a string.
    class_name = f"{ast.unparse(type_call)}.__name__"
    replacements = {
        id(node): ast.Constant(cls.__name__)
        for node in walk(key)
        if ast.unparse(node) == class_name
    }
    folded = dispatch.lower_expr(located(deepcopy(key, memo=replacements), key), scope)
    name = getattr(folded, "value", None)
    is_method = _members(owner, scope)
    # A missing attribute selects the default.  One that exists but is no method is refused.
    _refuse_unless(isinstance(name, str) and is_method.get(name, True))
    return ast.Attribute(owner, str(name), ast.Load()) if name in is_method else default


class _NamedMethods(NamedTuple):
    tag: ast.expr
    entries: list[tuple[ast.expr, ast.expr]]
    """Each likely value of the tag, with its method."""
    presumptions: list[Stmt]


def _named_methods(owner: ast.expr, key: ast.expr, scope: Scope) -> _NamedMethods:
    """Return the *tag* of a name, as `m.kind` in `"on_" + m.kind`, and a method for each value.

    Only the likely values get a method: those that the tag's type admits or, for a plain `str`,
    those that are written somewhere in the spec's files.  The code presumes that the tag names no
    other attribute; `runner/speculation.py` handles the case that it does.
    """
    match key:
        # `"on_" + tag` or `f"on_{tag}"`.  The conversion -1 means that there is none, such as `!r`.
        case ast.BinOp(ast.Constant(str(prefix)), ast.Add(), part) | ast.JoinedStr(
            [ast.Constant(str(prefix)), ast.FormattedValue(part, conversion=-1, format_spec=None)]
        ) if isinstance(dispatch.lower_expr(part, scope).type, StrType):
            key = part  # A test of the tag itself narrows the message.
        case _:
            prefix = ""
    tag, is_method = dispatch.lower_expr(key, scope), _members(owner, scope)
    _refuse_unless(isinstance(tag.type, StrType))
    if tabulation.infer_type(tag, scope) == STR:
        trees = (file.tree for file in scope.context.loaded.local_modules())
        values = [node.value for node in of_type(walk(*trees), ast.Constant)]
    else:
        values = tabulation.possible_values(tag, scope) or ()
    tags = {name.removeprefix(prefix) for name in is_method if name.startswith(prefix)}
    likely = sorted(name for name in tags if name in values and is_method[prefix + name])
    _refuse_unless(likely)
    presumptions: list[Stmt] = []
    if others := sorted(tags.difference(likely)):  # For one of these, CPython takes over.
        presumptions.append(_presume_not_among(tag, others, scope))
    entries: list[tuple[ast.expr, ast.expr]] = [
        (ast.Constant(suffix), ast.Attribute(owner, prefix + suffix, ast.Load()))
        for suffix in likely
    ]
    return _NamedMethods(key, entries, presumptions)


def _presume_not_among(tag: ex.Expr, values: list[str], scope: Scope) -> Stmt:
    """Build a check of the guess `tag not in values`.  Refuse if the compiler may not guess."""
    _refuse_unless(scope.context.loaded.allows_presumptions)
    scope.context.inference.is_speculative = True
    guess = ex.Not(dict_records.is_among(tag, values), span=tag.span)
    # The IR has no expression statement, so an `If` evaluates the check, which is never false.
    unreachable = (Fail(""),)
    return If(builders.true_or_recompile(guess), then=(), otherwise=unreachable, span=tag.span)


def _substituted(block: list[ast.stmt], name: str, function: ast.expr) -> list[ast.stmt]:
    """Return a copy of `block` with `function` for `name`, and without the tests for `None`."""
    if function is _ABSENT:
        # This stands for the `KeyError` of a dict and for the `AttributeError` of `getattr`.  No
        # compiled handler sees its class: `try_statements.py` catches neither around a dispatch.
        return [ast.Raise(bound_name(LookupError))]
    # Decide a leading `if handler:` here, since a method cannot be lowered as a condition.
    is_set = isinstance(function, ast.Attribute | ast.Dict)
    tests = dict.fromkeys((name, f"{name} is not None"), is_set)
    tests |= dict.fromkeys((f"not {name}", f"{name} is None"), not is_set)
    if isinstance(first := block[0], ast.If) and ast.unparse(first.test) in tests:
        taken = first.body if tests[ast.unparse(first.test)] else first.orelse
        exits = taken and isinstance(taken[-1], ast.Return | ast.Raise | ast.Continue)
        block = taken if exits else [*taken, *block[1:]]
    copies = {
        id(use): located(deepcopy(function), use) for use in walk(*block) if is_name(use, name)
    }
    # `deepcopy` takes an entry of its memo as the copy of the node with that `id`.
    return deepcopy(block, memo=copies)
