"""Take nested functions out of a process, so that no state has to hold one.

Once the locals of a process have distinct names, a nested function means the same anywhere in it.
So `inlining` calls `extract` to remove each `def`, and a direct call is inlined where that is
possible. For any other use, `members` puts the `definitions` at the start of the step, where they
capture the locals that the step loads from its frame:

    limit = self.count                             def run_pick(self) -> None:
    def distance(n):                                   ...
        return abs(n - limit)               ->         def distance(n):
    yield "pick"                                           return abs(n - limit)
    self.count = min(self.items,                       limit = frame.limit
                     key=distance)                     self.count = min(self.items, key=distance)

A use of `distance` counts as a read of `limit`, which is therefore live at "pick".

This is right only if the function does not escape: the next step has other locals, and all
executions of a `def` in one step share one function and its defaults. `check_uses` therefore
accepts a list of known uses, such as a call or the `key=` of `min`, and rejects all others.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator

from modelcheck.loader.syntax.processes import generators
from modelcheck.loader.syntax.processes.calls import Callee
from modelcheck.loader.syntax.processes.context import Flattener
from modelcheck.loader.syntax.processes.generators import Function, free_names, own_nodes
from modelcheck.loader.syntax.processes.hoisting import eager_nodes
from modelcheck.loader.syntax.processes.templates import clone
from modelcheck.loader.syntax.traversal import (
    bound_names,
    defaults,
    is_name,
    of_type,
    scope_blocks,
    substitute,
    unqualified_name,
    walk,
)


def extract(process: Flattener, code: ast.Module) -> None:
    """Move each `def` of some renamed code to `process.nested`; its defaults are evaluated there.

    Raises: `SpecError` (MC380) unless each use of its name certainly means that function.
    """
    module, later = process.module, dict[str, set[ast.AST]]()
    replacements: dict[ast.AST, list[ast.stmt]] = {}
    stores = [*bound_names([*free_names(code), *own_nodes(code)])]
    stores += (name for node in of_type(walk(code), ast.Nonlocal) for name in node.names)
    for block in scope_blocks(code.body):
        for index, node in enumerate(block, 1):
            if not isinstance(node, ast.FunctionDef):
                continue
            if stores.count(node.name) > 1 or node.name in process.slots:
                problem = f"the nested function `{node.name}` shares its name with another value"
                module.reject(node, problem, "give each a name of its own; choose with `if`")
            # The `def` has certainly run for the nodes that follow it in its own block.
            later[node.name] = set(walk(*block[index:]))
            saves = [*_save_defaults(process, node)]
            replacements[node] = saves or module.statements(node.lineno, "pass")
            register(process, node)
    substitute(code, replacements)
    for use in (name for name in free_names(code) if name.id in later):
        for name in sorted(process.with_captured({use.id}) & later.keys()):
            if use not in later[name]:
                problem = f"the nested function `{name}` may not be defined yet"
                module.reject(use, problem, "move its `def` up, and out of any `if`, loop or `try`")


def register(process: Flattener, node: ast.FunctionDef) -> None:
    """Record a function whose free names are those of the process."""
    vars(node)["is_nested"] = True
    process.nested[node.name] = Function(node, process.module)
    process.nonlocals.update(generators.nonlocal_names(node))


def _save_defaults(process: Flattener, node: ast.FunctionDef) -> Iterator[ast.stmt]:
    """Replace each default that is no literal by a temporary, and yield its assignment."""
    for default in filter(None, (*node.args.defaults, *node.args.kw_defaults)):
        if not isinstance(default, ast.Constant):
            name = process.temporary(default)
            yield process.module.statement(node.lineno, f"{name} = $0", default)
            substitute(node.args, {default: process.module.expression(node.lineno, name)})


def definitions(process: Flattener, code: ast.AST) -> Iterator[ast.stmt]:
    """Yield the functions that the code of a step uses, to be defined at its start."""
    module = process.module
    for original in process.functions_used(code):
        node, line = clone(original), original.lineno
        signature, node.returns = node.args, None
        for parameter in of_type(walk(signature), ast.arg):
            parameter.annotation = None
        for parameter, default in defaults(signature):
            if getattr(default, "id", None) in process.slots:  # the step may assign it later
                substitute(signature, {default: module.expression(line, "$MISSING")})
                template = f"if {parameter.arg} is $MISSING: {parameter.arg} = $0"
                node.body[:0] = module.statements(line, template, default)
        yield node


def check_uses(process: Flattener, body: list[ast.stmt]) -> None:
    """Raise `SpecError` (MC380) if a function that was not inlined may escape or drop steps."""
    functions = process.functions_used(ast.Module(body, []))
    if not functions:
        return
    code, caller = ast.Module([*body, *functions], []), Callee(process.function)
    for call in of_type(walk(*functions), ast.Call):
        process.resolver.check_is_no_generator(call, caller)
    nodes = walk(code)
    consumed = _consumed_iterators(nodes)
    only_called: set[ast.AST] = set()
    for call in of_type(nodes, ast.Call):
        only_called.add(call.func)
        only_called.update(_called_arguments(process, call, caller))
        only_called.update(_builtin_callbacks(call, is_consumed=call in consumed))
        if call not in consumed:
            _check_is_no_nested_generator(process, call)
    for function in functions:
        for use in _uses(function, code):
            if use not in only_called:
                problem = f"the nested function `{use.id}` could be stored"
                hint = "only call it, or pass it to a helper that does; or make it a method"
                process.module.reject(use, problem, hint)


def _consumed_iterators(nodes: list[ast.AST]) -> set[ast.AST]:
    """Return the expressions whose iterators are used up at once."""
    consumed = generators.consumed_values(nodes)
    consumed.update(node.value for node in of_type(nodes, ast.YieldFrom))
    consumed.update(node.iter for node in of_type(nodes, ast.comprehension))
    return consumed


def _builtin_callbacks(call: ast.Call, *, is_consumed: bool) -> list[ast.expr]:
    """Return the arguments that a standard function calls, and does not keep."""
    name = unqualified_name(call.func)
    if name in {"max", "min", "sort", "sorted"}:
        return [keyword.value for keyword in call.keywords if keyword.arg == "key"]
    # A lazy iterator holds on to its function until it is used up.
    if name == "reduce" or (name in {"filter", "map"} and is_consumed):
        return call.args[:1]
    return []


def _check_is_no_nested_generator(process: Flattener, call: ast.Call) -> None:
    name = getattr(call.func, "id", "")
    if name in process.nested and generators.has_yield(process.nested[name].node):
        problem = f"`{name}` is a generator, so calling it does nothing"
        hint = f"write `yield from` before the call; for its values, `list({name}(...))`"
        process.module.reject(call.func, problem, hint)


def _uses(function: ast.FunctionDef, code: ast.Module) -> list[ast.Name]:
    """Return the names in `code` that refer to `function`, or to a function within it."""
    nodes = walk(function)
    inner = {definition.name for definition in of_type(nodes, ast.FunctionDef)}
    uses = [name for name in free_names(code) if name.id == function.name]
    return uses + [name for name in of_type(nodes, ast.Name) if name.id in inner]


def check_unassigned_reads(process: Flattener) -> None:
    """Raise `SpecError` (MC380) if a handler could tell a captured local from an ordinary one.

    Without a value, the first raises a plain `NameError`; once inlined, it is the second.
    """
    modules = {function.module for function in (process.function, *process.helpers)}
    if not any("UnboundLocalError" in module.names for module in modules):
        return
    for function in process.nested.values():
        for use in free_names(function.node):
            slot = process.slots.get(use.id)
            if slot and slot.name in process.unassigned:
                problem = f"a nested function may read `{slot.name}` before it has a value"
                process.module.reject(use, problem, "assign it before the `def`")


def _called_arguments(process: Flattener, call: ast.Call, caller: Callee) -> Iterator[ast.expr]:
    """Yield the arguments with which a plain helper does nothing but call them."""
    callee = process.resolver.plain(call, caller)
    if callee is None:
        return
    nodes = walk(callee.function.node)
    called = {node.func for node in of_type(eager_nodes(callee.function.node), ast.Call)}
    for parameter, value in (process.resolver.arguments(call, callee.function) or {}).items():
        if all(node in called for node in nodes if is_name(node, parameter.arg)):
            yield value
