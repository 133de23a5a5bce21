"""Flatten `raise`, `try` and `with` to statements whose exception classes are resolved.

A real `try` cannot span two steps. So flattening turns one that yields into a `Catch` or a
`Cleanup`, for which `control_flow` adds edges. A bare `raise` in a handler, or one of a known class
that a handler catches, normally becomes a `Throw`, which is a plain jump:

    try:                                     Catch:
        yield "check"                            Suspend('check')
        if self.count > 1:              ->       if self.count > 1:
            raise ValueError("full")                 Throw(ValueError, ValueError('full'))
    except ValueError:                       except ValueError:
        yield "retry"                            Suspend('retry')

Unless its constructor may have an effect, the exception is built only if some code reads it, so
most frames hold none. A `raise` stays a real one within a kept `try`, or if its class is unknown,
nothing catches it, or its constructor or cause may fail. `Flattener.protect` then adds a real `try`
if a handler may apply.

A `with` that cannot be kept is first rewritten to a `try`, in the simplest form that its manager
allows. `contextlib.suppress` becomes an `except`, and a `@contextmanager` is inlined around the
body.

The result differs from CPython in two ways. Some exceptions are evaluation errors where they are
raised, as `flatten_try` lists. And there are no tracebacks: `__exit__` gets a placeholder, which is
not `None`. `docs/reference/language/processes.md` says this to users.

Exceptions are thus edges of the graph, and a `finally` is copied for each way out.  The result is
an ordinary spec, so symmetry, proofs and export need no case for it.  A form that this pass cannot
express is refused.  Copies can grow exponentially, so a process has a size limit.

Classes are resolved before the file runs.  Each guess of an object's class is checked when the call
runs, and an exception that the analysis misses is an evaluation error.  So neither can end as
`holds`.

Rejected: a second engine that runs the generators.  CPython cannot copy a suspended one.  A
generator that is rebuilt by replay refers to old objects unless the whole trace is replayed, which
is hundreds of times slower than compiled code.  A resumable rewrite would be a second
implementation of Python's control flow, and would replace no part of this pass.
"""

from __future__ import annotations

import ast
from dataclasses import replace
from typing import Final, cast

from modelcheck.lang.intrinsics import Disabled
from modelcheck.lang.processes import Cancelled
from modelcheck.loader.syntax.processes import generators, inlining
from modelcheck.loader.syntax.processes import statements as flat
from modelcheck.loader.syntax.processes.calls import returns_receiver
from modelcheck.loader.syntax.processes.context import Flattener, ManagedBlock, Scope
from modelcheck.loader.syntax.processes.exceptions import (
    Clause,
    Error,
    TryBlock,
    is_caught,
    only_cleans_up,
)
from modelcheck.loader.syntax.processes.generators import escapes, has_yield
from modelcheck.loader.syntax.processes.hoisting import Hoister, eager_nodes
from modelcheck.loader.syntax.processes.templates import clone, edited
from modelcheck.loader.syntax.traversal import (
    all_names,
    bound_names,
    is_name,
    of_type,
    returned_values,
    substitute,
    walk,
)
from modelcheck.source.diagnostic import SpecError

# The forms of a `with`, in which `$0` is the manager and `pass` stands for the body. The plain one
# is for an `__exit__` that ignores the exception, the observing one for an `__exit__` that reads it
# but never suppresses it, and the general one for all others.
_PLAIN_WITH: Final = "try: pass\nfinally: $0.__exit__(None, None, None)"
_GENERAL_WITH: Final = """{is_normal} = True
try: pass
except $BaseException as {error}:
    {is_normal} = False
    if not $0.__exit__($type({error}), {error}, ...): raise
finally:
    if {is_normal}: $0.__exit__(None, None, None)"""
_OBSERVING_WITH: Final = _GENERAL_WITH.replace("if not $0", "$0").replace(": raise", "; raise")


def has_jump(process: Flattener, root: ast.AST, scope: Scope) -> bool:
    """Return whether a statement has a `finally`, or a `raise` that can become a jump."""
    nodes = [*eager_nodes(root)]
    if any(isinstance(x, ast.ExceptHandler) and _classes(process, x) is None for x in nodes):
        return False
    try:
        blocks = [_try_block(process, node, scope) for node in of_type(nodes, ast.Try)]
    except SpecError:  # CPython can still run it
        return False
    scope = replace(scope, blocks=(*scope.blocks, *blocks))
    return any(
        getattr(node, "finalbody", None)
        or (
            isinstance(node, ast.Raise)
            and (_caught(process, node, scope) or (scope.handled and not node.exc))
        )
        or (isinstance(node, ast.Call) and process.raising_callee(node, scope))
        for node in nodes
    )


def _is_global(process: Flattener, node: ast.expr | None) -> bool:
    """Return whether an expression mentions no local, so that it can be resolved statically."""
    return node is None or process.sources.keys().isdisjoint(all_names(node))


def _caught(process: Flattener, node: ast.Raise, scope: Scope) -> Error | None:
    """Return the class of a `raise`, if it is known and a handler catches it."""
    if not (node.exc and scope.blocks and _is_global(process, getattr(node.exc, "func", node.exc))):
        return None
    error = process.exceptions.resolve(node.exc, process.module)
    return error if error and error is not Disabled and is_caught(error, scope.blocks) else None


def flatten_raise(
    process: Flattener, node: ast.Raise, hoister: Hoister, scope: Scope
) -> list[ast.stmt]:
    """Return a `Throw` if the handler of a `raise` is known, and otherwise a real `raise`."""
    line, value = node.lineno, node.exc
    if value is None and scope.handled:
        again = process.module.expression(line, scope.handled)
        jump = flat.Throw(line, None, again, node)
        return [edited(node, exc=again) if scope.kept == "try" else jump]
    if value is None or scope.kept == "try" or not (error := _caught(process, node, scope)):
        return process.protect(node, [node], scope)
    if node.cause and not _is_valid_cause(process, node.cause, scope):
        return process.protect(node, [node], scope)
    if not isinstance(value, ast.Call):
        value = cast("ast.Call", process.module.expression(line, "$0()", value))
    # The exception is built only where it is read, unless building it could have an effect.
    if value.keywords or process.exceptions.has_constructor(error):
        value = hoister.save(value)
    elif not process.exceptions.accepts(error, value.args):
        # The constructor may fail, or return another class.
        return process.protect(node, [edited(node, exc=value)], scope)
    else:
        value = edited(value, args=[process.evaluate(arg, hoister) for arg in value.args])
    if node.cause:
        hoister.evaluate(node.cause)
    return [*process.block(hoister.code, scope), flat.Throw(line, error, value, node)]


def _is_valid_cause(process: Flattener, cause: ast.expr, scope: Scope) -> bool:
    """Return whether a cause is certainly `None` or an exception, so that it need not be saved."""

    def is_exception(value: ast.expr) -> bool:
        if isinstance(value, ast.Name) and value.id in process.sources:
            return not process.sources[value.id]  # no assignment binds it, so `as` does
        is_none = isinstance(value, ast.Constant) and value.value is None
        return is_none or process.exceptions.resolve(value, process.module) is not None

    if not (isinstance(cause, ast.Name) and cause.id in process.sources):
        return is_exception(cause)
    # It has a value as a parameter, in its handler, or after `last = None` outside every block.
    nodes = walk(*scope.body)
    binders = [node for node in nodes if cause.id in bound_names([node])]
    handlers = of_type(binders, ast.ExceptHandler)
    earlier = (x for x in of_type(scope.body, ast.Assign) if x.lineno < cause.lineno)
    is_bound = (
        not binders
        or any(x.lineno <= cause.lineno <= (x.end_lineno or x.lineno) for x in handlers)
        or any(target in binders for statement in earlier for target in statement.targets)
    )
    return is_bound and all(map(is_exception, process.sources[cause.id]))


def _try_block(process: Flattener, node: ast.Try, scope: Scope) -> TryBlock:
    """Return what a `try` catches. Raises: `SpecError` (MC380) if it cannot be flattened."""
    process.exceptions.check_is_self_contained([*node.handlers, *node.finalbody])
    parts = (part for handler in node.handlers for part in walk(handler)[1:])
    inner = (part for part in parts if type(part) is ast.ExceptHandler)
    nested = [
        error
        for handler in inner
        for error in process.exceptions.caught_by(handler.type, process.module) or ()
    ]
    clauses, raises_again = list[Clause](), False
    for handler in node.handlers:
        classes = _classes(process, handler) or ()
        if Disabled in classes:
            problem = "a process cannot catch a failed `require`"
            process.module.reject(handler.type or handler, problem, "test its condition with `if`")
        lookalikes = {error.__name__ for error in classes} & {"Cancelled", "CancelledError"}
        if "cancels" in process.options and lookalikes and Cancelled not in classes:
            problem = "this does not catch what `cancels=` throws"
            hint = "catch `Cancelled`, with `from modelcheck import Cancelled`"
            process.module.reject(handler.type or handler, problem, hint)
        # A handler that only cleans up still handles the exception if it may raise another one that
        # an outer handler catches.
        replaces = process.exceptions.raises_caught(handler.body, process.module, scope.blocks)
        clauses.append(Clause(classes, replaces or not only_cleans_up(handler)))
        # What a handler for every class raises again, outer ones see as if it had passed by.
        if nested or {Exception, BaseException}.isdisjoint(classes):
            raises = of_type(walk(handler), ast.Raise)
            raises_again |= any(not isinstance(again.exc, ast.Call) for again in raises)
    is_named = any(TypeError in clause.classes for clause in clauses)
    return TryBlock((*clauses,), (*nested,), is_named or not has_yield(node), raises_again)


def flatten_try(process: Flattener, node: ast.Try, scope: Scope) -> list[ast.stmt]:
    """Return a `Cleanup` or a `Catch`; with both `finally` and `except`, one within the other.

    The result differs from CPython in these ways:

    - An exception that no handler could catch is an evaluation error where it is raised, before any
      cleanup. A handler whose only way out is a bare `raise` counts as cleanup. A `finally` that
      may jump, or raise a caught class, counts as a handler.
    - Around a `yield`, a `TypeError` from an operand of the wrong type is an evaluation error
      unless a handler names that class. So is any exception in the guard of a `case`. Where CPython
      catches that, the cross-check disagrees, and the result is inconclusive.
    - If a handler may raise its exception again, one whose class derives from two handled classes
      can be an evaluation error, unless an `except` names it. `io.UnsupportedOperation` is an
      example.
    """
    line, variable = node.lineno, process.temporary()
    if node.finalbody:
        # A `finally` handles the exception if it can drop it, by a jump or by raising another one.
        discards = any(jump for statement in node.finalbody for jump in escapes(statement))
        discards |= process.exceptions.raises_caught(node.finalbody, process.module, scope.blocks)
        block = TryBlock((Clause((BaseException,), discards),))
        process.exceptions.check_is_self_contained(node.finalbody)
        rest = [edited(node, finalbody=[])] if node.handlers else node.body
        body = process.block(rest, replace(scope, blocks=(*scope.blocks, block)))
        final = process.block(node.finalbody, replace(scope, handled=None))
        return [flat.Cleanup(line, body, block, variable, final, process.temporary())]
    if any(_classes(process, handler) is None for handler in node.handlers):
        node = edited(node, handlers=[_testing_handler(process, node.handlers)])
    # If the `try` is rejected, it catches nothing, and we go on to find further mistakes.
    block = TryBlock((Clause((), handles=False),) * len(node.handlers))
    with process.module.recovering():
        block = _try_block(process, node, scope)
    body = process.block(node.body, replace(scope, blocks=(*scope.blocks, block)))
    handlers = [_handler(process, x, replace(scope, handled=variable)) for x in node.handlers]
    return [flat.Catch(line, body, block, variable, handlers, process.block(node.orelse, scope))]


def _classes(process: Flattener, handler: ast.ExceptHandler) -> tuple[Error, ...] | None:
    """Return the classes that a handler catches, or `None` if they are computed at run time."""
    is_global = _is_global(process, handler.type)
    return process.exceptions.caught_by(handler.type, process.module) if is_global else None


def _testing_handler(process: Flattener, handlers: list[ast.ExceptHandler]) -> ast.ExceptHandler:
    """Return one handler that tests the exception against classes which are computed."""
    module, error = process.module, process.temporary()
    # Any class may be named, so operands of the wrong type count too.
    template = f"try: pass\nexcept ($BaseException, $TypeError) as {error}: raise"
    (merged,) = module.statement(handlers[0].lineno, template).handlers
    for handler in reversed(handlers):
        classes = handler.type or module.expression(handler.lineno, "$BaseException")
        test = module.statement(handler.lineno, f"if $isinstance({error}, $0): pass", classes)
        # This binds the name, and unbinds it again, as the original clause does.
        again = module.statement(handler.lineno, "try: raise\nexcept: pass")
        again.handlers = [edited(handler, type=None)]
        merged.body = [edited(test, body=[again], orelse=merged.body)]
    return merged


def _handler(process: Flattener, node: ast.ExceptHandler, scope: Scope) -> ast.ExceptHandler:
    """Return a handler with its body flattened; its `as` name is unbound afterwards if need be."""
    name, line = node.name, node.lineno
    if name is None:
        return edited(node, body=process.block(node.body, scope))
    node = clone(node)
    if [*bound_names(walk(node))].count(name) == 1:
        # As a bare `raise`, `raise error` needs no object.
        for statement in node.body:
            for again in generators.bare_raises(statement, name):
                again.exc = None
    body = process.block(node.body, scope)
    nodes = walk(*scope.body)
    binders = (part for part in nodes if getattr(part, "name", None) == name)
    inside = set(walk(*binders))
    if any(is_name(part, name) and part not in inside for part in nodes):  # Python unbinds it
        final: list[ast.stmt] = [flat.Unbind(line, (name,))]
        body = [
            flat.Cleanup(line, body, TryBlock(()), process.temporary(), final, process.temporary())
        ]
    return edited(node, body=body)


def is_suppression(process: Flattener, node: ast.With, scope: Scope) -> bool:
    """Return whether the first manager of a `with` is `suppress(...)` of known classes."""
    match node.items[0]:
        case ast.withitem(ast.Call(callee, classes, []), None) if not scope.kept:
            is_known = process.exceptions.caught_by(ast.Tuple(classes), process.module) is not None
            return (
                is_known
                and process.program.resolve(callee, process.module) == "contextlib.suppress"
            )
        case _:
            return False


def flatten_with(process: Flattener, node: ast.With, scope: Scope) -> list[ast.stmt]:
    """Expand a `with` as PEP 343 does, or more simply if `__exit__` allows that.

    If `__exit__` is known, ignores its arguments and never suppresses an exception:

        with self.guard:               expect_method(self.guard, Guard, '__exit__')
            yield "work"               self.guard.__enter__()
                                 ->    Cleanup:
                                           Suspend('work')
                                       finally:
                                           self.guard.__exit__(None, None, None)
    """
    module, line, (item, *others) = process.module, node.lineno, node.items
    body = [edited(node, items=others)] if others else node.body
    if is_suppression(process, node, scope):
        statement = module.statement(line, "try: pass\nexcept (): pass")
        statement.handlers[0].type.elts = cast("ast.Call", item.context_expr).args
        return process.block([edited(statement, body=body)], scope)
    hoister = process.hoister(line, {*bound_names(walk(node))}, scope)
    if _is_generator_manager(process, item.context_expr, scope):
        call = hoister.value(item.context_expr)
        code = _inline_manager(process, edited(node, body=body), call, scope)
        return [*process.block(hoister.code, scope), *code]
    manager = _manager(process, item.context_expr, hoister, scope)
    exits = process.resolver.candidates(ast.Attribute(manager, "__exit__"), scope.callers[-1])
    template = _GENERAL_WITH
    if len(exits) == 1 and _never_suppresses(method := exits[0].function.node):
        hoister.code += inlining.expect_method(process, exits[0], line)
        process.helpers[exits[0].function] = None
        read = {*bound_names(walk(method.args))} & {*all_names(*method.body)}
        template = _PLAIN_WITH if read <= {"self"} else _OBSERVING_WITH
    enter = "$0.__enter__()"
    if item.optional_vars is not None:
        entered = process.temporary(module.expression(line, enter, manager))
        enter = f"{entered} = {enter}"
        body = [module.statement(line, f"$0 = {entered}", item.optional_vars), *body]
    template = template.format(is_normal=process.temporary(), error=process.temporary())
    code = module.statements(line, f"{enter}\n{template}", manager)
    substitute(code[-1], dict.fromkeys(of_type(walk(code[-1]), ast.Pass), body))
    return process.block([*hoister.code, *code], scope)


def _is_generator_manager(process: Flattener, node: ast.expr, scope: Scope) -> bool:
    """Return whether `node` calls a `@contextmanager`. Raises: `SpecError` for an unusual one."""
    found = (
        process.resolver.candidates(node.func, scope.callers[-1]) if type(node) is ast.Call else []
    )
    if not any(has_yield(callee.function.node) for callee in found):
        return False
    function, home, _ = found[0].function
    decorators = [process.program.resolve(decorator, home) for decorator in function.decorator_list]
    nodes = walk(function)
    first, *others = of_type(nodes, ast.Yield, ast.YieldFrom)
    statements = [*function.body]
    for statement in statements:  # grows during iteration
        statements += statement.body if isinstance(statement, ast.Try | ast.With) else ()
    # The `yield` is certain if only `try` and `with` enclose it, and no `return` precedes it.
    is_certain = any(getattr(x, "value", None) is first for x in statements) and not any(
        isinstance(part, ast.Return) and part.lineno <= first.lineno for part in nodes
    )
    is_plain = decorators == ["contextlib.contextmanager"] and isinstance(first, ast.Yield)
    if len(found) > 1 or others or not (is_plain and is_certain):
        problem = f"`{function.name}` must be a `@contextmanager` with one unconditional `yield`"
        hint = "it cannot wait: write `yield from` before the `with`, or `try` and `finally`"
        process.module.reject(node, problem, hint)
    return True


def _inline_manager(
    process: Flattener, node: ast.With, call: ast.expr, scope: Scope
) -> list[ast.stmt]:
    """Inline a `@contextmanager`, with the body of the `with` in place of its `yield`.

    A `return`, `break` or `continue` in the body must wait until the rest of the generator has run.
    So the body only records its way out in the local `way`, and the jump is taken after the inlined
    call. `way` is -1 before the body, 0 for its normal end, and n for its nth jump.
    """
    module, line, body = process.module, node.lineno, ast.Module(clone(node.body), [])
    way = process.temporary()
    setup, *after = module.statements(
        line, f'{way} = -1\nif {way} < 0: raise $RuntimeError("generator didn\'t yield")'
    )
    returns: dict[ast.stmt, list[ast.stmt]] = {}
    results: list[str] = []
    for number, jump in enumerate(escapes(body), 1):
        returns[jump], later = module.statements(jump.lineno, f"return {number}"), jump
        if isinstance(jump, ast.Return) and jump.value:
            results.append(result := process.temporary(jump.value))
            returns[jump][:0] = module.statements(jump.lineno, f"{result} = $0", jump.value)
            later = module.statement(jump.lineno, f"return {result}")
        after.append(edited(module.statement(line, f"if {way} == {number}: pass"), body=[later]))
    substitute(body, returns)

    def flatten(value: ast.expr | None, inner: Scope) -> list[ast.stmt]:
        hoister, target = process.hoister(line, (), inner), node.items[0].optional_vars
        value = hoister.save(value or module.expression(line, "None"))
        template = f"{way} = 0; $1 = $0" if target else f"{way} = 0"
        bind = module.statements(line, template, value, target or value)
        process.sources[getattr(target, "id", way)].append(value)
        code = process.block([*bind, *body.body], replace(scope, blocks=inner.blocks))
        return [
            *process.block(hoister.code, inner),
            flat.Inlined(line, None, code, cast("ast.Assign", setup).targets[0]),
        ]

    code = inlining.inline_call(process, call, None, scope, ManagedBlock(node, flatten))
    # Liveness does not see that a result is read only on its own way out.
    return [flat.Unbind(line, (*results,)), setup, *code, *process.block(after, scope)]


def _manager(process: Flattener, node: ast.expr, hoister: Hoister, scope: Scope) -> ast.expr:
    """Evaluate a context manager, and return an expression that keeps its value."""
    match node:
        case ast.YieldFrom(ast.Call(ast.Attribute(receiver) as method) as call):
            callee, _ = process.resolver.generator(node, scope.callers[-1])
            # In `with (yield from lock.acquire()):` the manager is `lock`, which can stay a path.
            if callee.receiver is receiver and returns_receiver(callee.function.node):
                manager = hoister.pin(hoister.value(receiver), is_owner=True)
                call = edited(call, func=edited(method, value=manager))
                hoister.code += process.module.statements(
                    node.lineno, "$0", edited(node, value=call)
                )
                return manager
        case _:
            pass
    return hoister.pin(hoister.value(node), is_owner=True)


def _never_suppresses(method: ast.FunctionDef) -> bool:
    """Return whether an `__exit__` certainly returns no true value."""
    results = (getattr(value, "value", None) for value in returned_values(method))
    return not method.decorator_list and all(result is False for result in results)
