"""Specialise a helper for the functions that a call passes to it, by closure conversion.

The IR has no function values.  So `helper_calls.py` lowers a copy of such a helper for the call, in
which the function stands in the place of its parameter:

    def ping(self, send):                     def ping(self, send, *, n_1):
        send(Ping())                    ->        m_1 = Ping()
                                                  spec_1.post(n_1, m_1)
    node.ping(lambda m: self.post(n, m))      node.ping(None, n_1=n)

The locals that a function captures, here `n`, become keyword parameters, and `spec_1` names the
caller's `self`.  A method of an object captures that object: `node.ping(outbox.append)` passes
`outbox`, and the copy calls `send.append`.  A generator is a helper that calls its consumer at each
`yield` (see `statements/generator_loops.py`), so their effects interleave as in CPython:

    def replies(self):                        def replies(self, *, consumer_1):
        yield Ack()                     ->        m_1 = Ack()
                                                  spec_1.post(m_1)
    for m in node.replies(): self.post(m)     node.replies(consumer_1=None)

`_ClosureConverter` rewrites the call and the signature, and then `_Substituter` rewrites the body.

Invariant: every name in a moved function means in the helper what it meant at the call.  Its locals
get fresh names.  Its globals cannot be renamed, so the call is refused if the helper is in another
module, or has a local that would hide one of them.  The defaults of a lambda are not captured,
because lowering refuses every call of a lambda that has one.

Tests: `tests/differential/constructs/test_function_forms.py`.
"""

from __future__ import annotations

import ast
from copy import copy, deepcopy
from itertools import chain, count
from types import BuiltinFunctionType, FunctionType
from typing import Final, NamedTuple, NoReturn

from modelcheck.compiler.lowering.core import dispatch
from modelcheck.compiler.lowering.core.context import GeneratorCall, LoweringError
from modelcheck.compiler.lowering.core.scope import Scope, block_locals
from modelcheck.compiler.lowering.resolution.name_resolution import (
    is_sort_or_enum,
    lookup_qualified,
)
from modelcheck.ir.collection_methods import MUTATING_METHODS
from modelcheck.ir.type_relations import union_members
from modelcheck.ir.types import RecordType
from modelcheck.loader.errors.expressions import UnsupportedCall
from modelcheck.loader.syntax.leading_guards import names_in
from modelcheck.loader.syntax.traversal import (
    all_names,
    bound_names,
    is_name,
    located,
    renamed,
    walk,
)

CONSUMER: Final = "the consumer"
"""The keyword by which a generator is given the function to call at each `yield`."""


class LoopBody(ast.expr):
    """The body of a `for`, as a function of its target.

    Only `generator_loops.consume` creates one.  It has checked that the body has no `break` or
    `return`, and assigns no local that is used outside the loop; inlining relies on both.
    """

    _fields = ("target", "body")  # `ast` visits the children that `_fields` names
    target: ast.expr
    body: list[ast.stmt]


class Specialisation(NamedTuple):
    """The copies of a helper and of a call, which no longer pass a function."""

    definition: ast.FunctionDef
    call: ast.Call
    spec_name: str
    """The copy's name for the caller's `self`."""
    outdated_annotations: list[str]
    """The parameters that were functions, and "return" for a generator."""


def specialise(
    definition: ast.FunctionDef,
    call: ast.Call,
    scope: Scope,
    spec_name: str | None,
    *,
    is_method: bool,
    is_same_module: bool,
) -> Specialisation | None:
    """Substitute each function that `call` passes; return `None` if it passes none.

    `definition` and `call` stay unchanged.
    `scope` is the caller's, and `spec_name` is the helper's name for the caller's `self`, if any.
    Requires: the helper is not recursive, belongs to the caller's component, and is not called
    through `old`.  So `self` means the same state in the helper as at the call.
    Raises: `LoweringError` if a function cannot move into the helper.
    """
    # The converter edits these copies in place.  It replaces arguments, but never edits one.
    definition_copy = deepcopy(definition)
    call_copy = located(ast.Call(call.func, [*call.args], [*map(copy, call.keywords)]), call)
    converter = _ClosureConverter(
        definition_copy, call_copy, scope, spec_name, is_same_module=is_same_module
    )
    converter.convert_positional_arguments(is_method=is_method)
    consumer = converter.convert_keyword_arguments()
    functions = converter.functions
    if not functions:
        return None

    block = ast.Module(definition_copy.body, [])
    if rebound := functions.keys() & bound_names(walk(block)):
        converter.refuse(f"do not assign to its parameter `{min(rebound)}`")
    definition_copy.body = _Substituter(functions, consumer, converter.names).visit(block).body
    outdated = [*functions, "return"] if consumer else [*functions]
    return Specialisation(definition_copy, call_copy, converter.spec_name, outdated)


class _NameSupply:
    """Makes names that occur nowhere in a helper or its call, whether bound or free."""

    def __init__(self, definition: ast.FunctionDef, call: ast.Call) -> None:
        self._taken = {*all_names(definition, call), *bound_names(walk(definition))}

    def fresh(self, hint: str) -> str:
        name = next(name for n in count(1) if (name := f"{hint}_{n}") not in self._taken)
        self._taken.add(name)
        return name


class _ClosureConverter:
    """Replaces each function in a copy of a call by the values that the function captures."""

    def __init__(
        self,
        definition: ast.FunctionDef,
        call: ast.Call,
        scope: Scope,
        spec_name: str | None,
        *,
        is_same_module: bool,
    ) -> None:
        self.definition = definition
        self.scope = scope
        self.call = call
        self.is_same_module = is_same_module
        self.names = _NameSupply(definition, call)
        self.spec_name = spec_name or self.names.fresh("spec")
        self.functions: dict[str, ast.expr] = {}
        """For each parameter that is given a function, the expression that replaces it."""

    def convert_positional_arguments(self, *, is_method: bool) -> None:
        signature, call = self.definition.args, self.call
        positional = [*signature.posonlyargs, *signature.args]
        if is_method:
            positional = positional[1:]
        for index, parameter in enumerate(positional[: len(call.args)]):
            call.args[index] = self._convert(parameter.arg, call.args[index])

    def convert_keyword_arguments(self) -> ast.Name | None:
        """Convert the keywords; for a generator, return the parameter added for its consumer."""
        consumer = None
        for keyword in self.call.keywords.copy():  # `_capture` appends more.
            if keyword.arg == CONSUMER:
                keyword.arg = self._add_parameter("consumer")
                consumer = ast.Name(keyword.arg, ast.Load())
            keyword.value = self._convert(str(keyword.arg), keyword.value)
        return consumer

    def _convert(self, parameter: str, argument: ast.expr) -> ast.expr:
        """Return what to pass in the place of `argument`, which is itself for a plain value."""
        is_global = _is_global_function(argument, self.scope)
        if self.scope.is_bound_helper(argument):
            # `self.post` names no global, so it can move to any module.
            return self._move_function(parameter, argument)
        if (
            is_global
            or isinstance(argument, ast.Lambda | LoopBody)
            or self._is_consumed_at_once(parameter, argument)
        ):
            if not self.is_same_module:
                self.refuse(
                    "it is in another file: pass it only bound methods, and make it return a list "
                    "if it yields"
                )
            return self._move_function(parameter, argument)
        if isinstance(argument, ast.Attribute) and _is_method_of_value(argument, self.scope):
            return self._pass_receiver(parameter, argument)
        return argument

    def _move_function(self, parameter: str, function: ast.expr) -> ast.expr:
        self.functions[parameter] = self._capture(function)
        # The parameter is now unused.  It stays so that the other arguments keep their positions.
        return located(ast.Constant(None), function)

    def _pass_receiver(self, parameter: str, method: ast.Attribute) -> ast.expr:
        receiver = ast.Name(parameter, ast.Load())
        self.functions[parameter] = ast.Attribute(receiver, method.attr, ast.Load())
        return method.value

    def _is_consumed_at_once(self, parameter: str, argument: ast.expr) -> bool:
        """Return whether `argument` calls a generator, and nothing runs before its only use.

        The call can then move to that use, which is `for m in parameter:` or `x.extend(parameter)`
        as the helper's first statement.
        """
        body = self.definition.body
        if ast.get_docstring(self.definition):
            body = body[1:]
        match body:
            case [ast.For(iter=use) | ast.Expr(ast.Call(func=ast.Attribute(), args=[use])), *_]:
                is_used_once = all_names(self.definition).count(parameter) == 1
                return (
                    is_name(use, parameter)
                    and is_used_once
                    and _is_generator_call(argument, self.scope)
                )
            case _:
                return False

    def _capture(self, function: ast.expr) -> ast.expr:
        """Pass the caller's locals that `function` reads; return it in the helper's names."""
        scope = self.scope
        free = _free_names(function)
        renaming = {scope.self_name: self.spec_name} if scope.self_name else {}
        for name in sorted(free & scope.all_local_names()):
            renaming[name] = self._add_parameter(name)
            keyword = ast.keyword(renaming[name], ast.Name(name, ast.Load()))
            self.call.keywords.append(located(keyword, function))
        used_globals = free - renaming.keys()
        if hidden := used_globals & _names_with_local_meaning(self.definition):
            self.refuse(f"`{min(hidden)}` has another meaning in it: use another name")
        # The copy has the new names in nested scopes too, binders included, so shadowing is kept.
        return renamed(function, renaming)

    def _add_parameter(self, hint: str) -> str:
        name = self.names.fresh(hint)
        self.definition.args.kwonlyargs.append(located(ast.arg(name), self.definition))
        self.definition.args.kw_defaults.append(None)
        return name

    def refuse(self, hint: str) -> NoReturn:
        name, span = ast.unparse(self.call.func), self.scope.span(self.call)
        raise LoweringError(UnsupportedCall(name, hint, span=span))


class _Substituter(ast.NodeTransformer):
    """Rewrites the body of the helper's copy, in place."""

    def __init__(
        self, functions: dict[str, ast.expr], consumer: ast.Name | None, names: _NameSupply
    ) -> None:
        self.functions = functions
        self.consumer = consumer
        """For a generator, the added parameter that each `yield` calls."""
        self.names = names

    def visit_Name(self, node: ast.Name) -> ast.expr:
        """Replace a parameter by its function."""
        if node.id not in self.functions:
            return node
        function = deepcopy(self.functions[node.id])
        # A bound method may be written in another file, but its line numbers would be read as those
        # of the helper's file.  Every other function comes from the same file.
        if isinstance(function, ast.Attribute):
            for part in walk(function):
                ast.copy_location(part, node)
            # Only diagnostics read this (`member_access._written_text`), to quote the user's
            # `send` instead of `send.append`.
            vars(function)["written_as"] = node.id
        return function

    def visit_Expr(self, node: ast.Expr) -> ast.stmt | list[ast.stmt]:
        """Turn a `yield` into a call of the consumer, and inline a call that is a statement."""
        match node.value:
            case ast.YieldFrom(items) if self.consumer:
                item = self.names.fresh("item")
                body = ast.Expr(ast.Yield(ast.Name(item, ast.Load())))
                loop = ast.For(ast.Name(item, ast.Store()), items, [body], [])
                return self.visit(located(loop, node))
            case ast.Yield(ast.expr() as value) if self.consumer:
                node.value = located(ast.Call(copy(self.consumer), [value], []), node)
            case _:
                pass
        self.generic_visit(node)
        return self._inline_calls(node)

    def _inline_calls(self, node: ast.stmt) -> list[ast.stmt]:
        """Expand `(lambda m: ...)(value)` or the call of a `LoopBody`; keep any other statement."""
        match node:
            case ast.Expr(
                ast.Call(ast.Lambda() | LoopBody() as function, args=values, keywords=[])
            ):
                fresh = {
                    name: self.names.fresh(name)
                    for name in sorted(_parameters_and_locals(function))
                }
                inlined = _inline(renamed(function, fresh), values)
                parts = (self._inline_calls(located(statement, node)) for statement in inlined)
                # If `_inline` has declined, the call stays, and is lowered as an expression.
                return [*chain.from_iterable(parts)] or [node]
            case _:
                return [node]


def _inline(function: ast.expr, values: list[ast.expr]) -> list[ast.stmt]:
    """Return the statements of a call whose result is unused; none unless the arguments match."""
    match function:
        case LoopBody(target=target, body=body) if ast.Continue in map(type, walk(function)):
            # A `continue` needs a loop of its own, which has one iteration.
            return [ast.For(target, ast.List(values, ast.Load()), body, [])]
        case LoopBody(target=target, body=body):
            return [ast.Assign([target], values[0]), *body]
        case ast.Lambda(
            ast.arguments(
                posonlyargs=[], args=names, vararg=None, kwonlyargs=[], kwarg=None, defaults=[]
            ),
            result,
        ) if len(names) == len(values):
            pairs = zip(names, values, strict=True)
            stores = (ast.Assign([ast.Name(name.arg, ast.Store())], value) for name, value in pairs)
            return [*stores, ast.Expr(result)]
        case _:
            return []


# --- Names.  In `lambda m: self.post(n, m)`, `m` is a parameter, and `self` and `n` are free.


def _free_names(function: ast.expr) -> set[str]:
    """Return the names that a passed function takes from its caller or from its module."""
    # `names_in` leaves out the variables of comprehensions, but not those of the function.
    return names_in(function) - _parameters_and_locals(function)


def _names_with_local_meaning(helper: ast.FunctionDef) -> set[str]:
    """Return `super`, and every name that is bound in `helper` or in a scope nested in it."""
    _def_statement, *inner_nodes = walk(helper)
    return {"super", *bound_names(inner_nodes)}


def _parameters_and_locals(function: ast.expr) -> set[str]:
    """Return the parameters and locals of a lambda or a `LoopBody`, outside its nested scopes."""
    if isinstance(function, ast.Lambda):
        return {*bound_names(walk(function.args)), *block_locals([function.body])}
    return set(block_locals([function]))


# --- Kinds of arguments.  Only lowering knows types, so these may lower a node and discard the IR.
# That emits no statement: lowering raises `NeedsStatement` for an expression with an effect.


def _is_generator_call(node: ast.expr, scope: Scope) -> bool:
    """Return whether `node` itself, and not just an operand of it, calls a generator."""
    try:
        dispatch.lower_expr(node, scope)
    except GeneratorCall as request:
        return request.node is node
    return False


def _is_global_function(node: ast.expr, scope: Scope) -> bool:
    """Return whether `node` names a function, or a class that is passed as its constructor."""
    obj = lookup_qualified(node, scope)
    is_class = isinstance(node, ast.Name) and isinstance(obj, type) and not is_sort_or_enum(obj)
    return is_class or type(obj) in {FunctionType, BuiltinFunctionType}


def _is_method_of_value(node: ast.Attribute, scope: Scope) -> bool:
    """Return whether `node` is a method of a record, or a mutating method of a container."""
    try:
        members = union_members(dispatch.lower_expr(node.value, scope).type)
    except LoweringError:
        return False
    return all(
        isinstance(getattr(scope.context.classes.get(member.name), node.attr, None), FunctionType)
        if isinstance(member, RecordType)
        else node.attr in MUTATING_METHODS
        for member in members
    )
