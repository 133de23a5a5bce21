"""Find the processes and generator helpers of classes, and check what their bodies contain."""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import cached_property
from typing import Final, NamedTuple

from modelcheck.lang.processes import DONE, START, STOPPED
from modelcheck.loader.errors.processes import InvalidLabel, InvalidLocal
from modelcheck.loader.syntax.language_imports import decorator_callee
from modelcheck.loader.syntax.processes.templates import ModuleEditor
from modelcheck.loader.syntax.traversal import bound_names, child_nodes, unqualified_name, walk

RESERVED_LABELS: Final = (START, DONE, STOPPED)
CAPTURES: Final = (ast.MatchAs, ast.MatchStar, ast.MatchMapping, ast.ExceptHandler)
"""The nodes that bind a name without an `ast.Name`."""

_REFLECTION: Final = ("locals", "vars", "eval", "exec")
_UNSUPPORTED: Final[dict[type[ast.AST], tuple[str, str]]] = {
    ast.NamedExpr: ("`:=`", "assign the local in a statement of its own"),
    ast.Global: ("`global`", "keep the value in a field"),
    ast.Nonlocal: ("`nonlocal`", "keep the value in a field"),
    ast.FunctionDef: ("a nested function", "make it a method"),
    ast.AsyncFunctionDef: ("a nested function", "make it a method"),
    ast.ClassDef: ("a nested class", "move it to the top level of the file"),
    ast.Import: ("an import", "move it to the top of the file"),
    ast.ImportFrom: ("an import", "move it to the top of the file"),
}


@dataclass(frozen=True, eq=False)
class Class:
    """A class statement as written; `mro` has it and those of its ancestors that have source."""

    node: ast.ClassDef
    editor: ModuleEditor
    members: dict[str, ast.stmt]
    mro: list[Class]

    def lookup(self, name: str, after: Class | None = None) -> Member | None:
        """Return the member that `self.name` means, or `super().name` in the class `after`."""
        owners = self.mro[self.mro.index(after) + 1 :] if after else self.mro
        return next((Member(x, x.members[name]) for x in owners if name in x.members), None)

    @cached_property
    def processes(self) -> dict[str, Member]:
        """The most derived definition of each process, inherited ones first."""
        return {
            name: Member(owner, statement)
            for owner in reversed(self.mro)
            for name, statement in owner.members.items()
            if process_decorator(statement, owner.editor)
        }


class Member(NamedTuple):
    """A statement in the body of `owner`."""

    owner: Class
    node: ast.stmt


class HandleCall(NamedTuple):
    """A call `receiver.process[index].operation(...)`, where the index is optional."""

    receiver: ast.expr
    process: str
    identifier: ast.expr | None
    operation: str


def handle_call(node: ast.AST) -> HandleCall | None:
    """Return the parts of a call that has the shape of an operation on a process."""
    match node:
        case ast.Call(ast.Attribute(handle, "at" | "local" | "restart" | "stop" as operation)):
            match handle:
                case ast.Attribute(receiver, name):
                    return HandleCall(receiver, name, None, operation)
                case ast.Subscript(ast.Attribute(receiver, name), index):
                    return HandleCall(receiver, name, index, operation)
                case _:
                    return None
        case _:
            return None


def process_decorator(node: ast.AST, editor: ModuleEditor) -> ast.expr | None:
    """Return the `@process` of a definition; a user's module may have passed the name on."""
    for decorator in getattr(node, "decorator_list", ()):
        callee = decorator_callee(decorator)
        if editor.api.resolve(callee) == "process":
            is_certain = not (isinstance(callee, ast.Name) and callee.id in editor.api.rebound)
            if is_certain or returns_steps(node) or has_yield(node):
                return decorator
        elif unqualified_name(callee) == "process" and (
            returns_steps(node) or (ast.unparse(callee) in editor.api.names and has_yield(node))
        ):
            definitions = (x for x in editor.tree.body if isinstance(x, ast.FunctionDef))
            if isinstance(callee, ast.Attribute) or all(x.name != "process" for x in definitions):
                return decorator
    return None


def returns_steps(node: ast.AST) -> bool:
    returns = getattr(node, "returns", None)
    text = "" if returns is None else ast.unparse(returns).strip("'")
    return text.partition("[")[0].rpartition(".")[2] == "Steps"


def has_yield(node: ast.AST) -> bool:
    return any(isinstance(child, ast.Yield | ast.YieldFrom) for child in walk(node))


def free_names(node: ast.AST, hidden: frozenset[str] = frozenset()) -> Iterator[ast.Name]:
    """Yield the names in `node` that no comprehension or lambda in it binds, except annotations."""
    outer, inner = child_nodes(node), list[ast.AST]()
    bound: Iterable[str] = ()
    match node:
        case ast.Name(id=name) if name not in hidden:
            yield node
        case ast.Lambda(arguments, body):
            outer, inner = [*arguments.defaults, *filter(None, arguments.kw_defaults)], [body]
            bound = (x.arg for x in child_nodes(arguments) if isinstance(x, ast.arg))
        case ast.ListComp() | ast.SetComp() | ast.DictComp() | ast.GeneratorExp():
            first = node.generators[0]
            outer, inner = [first.iter], [first.target, *first.ifs, *outer]
            inner.remove(first)
            bound = bound_names(x for loop in node.generators for x in walk(loop.target))
        case ast.AnnAssign(annotation=annotation):
            outer.remove(annotation)
        case _:
            pass
    for children, names in ((outer, hidden), (inner, hidden.union(bound))):
        for child in children:
            yield from free_names(child, names)


def parameters(function: ast.FunctionDef) -> list[ast.arg]:
    """Return the parameters after `self`."""
    return [*function.args.posonlyargs, *function.args.args, *function.args.kwonlyargs][1:]


def assigned_names(function: ast.FunctionDef) -> list[str]:
    """Return the locals that the body of a function binds."""
    names = (name for statement in function.body for name in free_names(statement))
    captures = (node for node in walk(function) if isinstance(node, CAPTURES))
    return [*dict.fromkeys(bound_names([*names, *captures]))]


def local_names(function: ast.FunctionDef) -> list[str]:
    """Return the parameters after `self`, and the other locals."""
    return [*dict.fromkeys([*bound_names(parameters(function)), *assigned_names(function)])]


def check_generator(function: ast.FunctionDef, editor: ModuleEditor) -> None:
    """Check that a process or helper has only forms whose meaning the expansion keeps.

    Raises: `SpecError` (MC380, MC381).
    """
    name, signature = function.name, function.args
    first = [x.arg for x in (*signature.posonlyargs, *signature.args)][:1]
    if first != ["self"] or signature.vararg or signature.kwarg:
        problem = f"`{name}` must take `self`, and no variadic parameters"
        editor.reject(function, problem, f"write `def {name}(self, ...)` with named parameters")
    if "self" in assigned_names(function):
        editor.reject(function, f"`{name}` assigns to `self`", "use another name for the local")
    if not has_yield(function) and not isinstance(function.body[-1], ast.Raise):
        hint = 'begin it with `yield "label"`'
        editor.reject(function, f"`{name}` has no `yield`, so it is not a generator", hint)
    nodes = [node for statement in function.body for node in walk(statement)]
    _check_locals(function, nodes, editor)
    suspensions: set[ast.AST] = set()
    labels: set[str] = set()
    for node in nodes:  # parents come first
        match node:
            case ast.Expr(ast.Yield() as suspension):
                suspensions.add(suspension)
                _check_label(suspension, labels, editor)
            case (
                ast.Expr(ast.YieldFrom() as suspension)
                | ast.Assign([_], ast.YieldFrom() as suspension)
                | ast.AnnAssign(value=ast.YieldFrom() as suspension)
            ):
                suspensions.add(suspension)
            case ast.Yield() if node not in suspensions:
                hint = 'write `yield "label"` on a line of its own; choose values with `oneof`'
                editor.reject(node, "`yield` is used as a value", hint)
            case ast.YieldFrom() if node not in suspensions:
                hint = "write `result = yield from ...` first, and use `result` here"
                editor.reject(node, "`yield from` is part of a larger statement", hint)
            case ast.Try() | ast.TryStar() | ast.With() if has_yield(node):
                inner = next(x for x in walk(node) if isinstance(x, ast.Yield | ast.YieldFrom))
                word = "with" if isinstance(node, ast.With) else "try"
                hint = "move it out, and write the cleanup as ordinary steps: a crash runs none"
                editor.reject(inner, f"a process cannot yield inside `{word}`", hint)
            case ast.Name(ctx=ast.Del()):
                hint = "remove the `del`: a local is dropped after its last use"
                editor.reject(node, "a process cannot delete a local", hint)
            case ast.Call(ast.Name(callee)) if callee in _REFLECTION:
                editor.reject(node, f"a process cannot call `{callee}`", "name the locals directly")
            case ast.stmt() | ast.expr() if type(node) in _UNSUPPORTED:
                what, hint = _UNSUPPORTED[type(node)]
                editor.reject(node, f"a process cannot contain {what}", hint)
            case _:
                pass


def _check_locals(function: ast.FunctionDef, nodes: list[ast.AST], editor: ModuleEditor) -> None:
    """Reject a local that a frame cannot hold: a private name, or the cell of a lasting closure."""
    names = local_names(function)
    for name in (x for x in names if x.startswith("__")):
        problem, hint = f"the local `{name}` begins with two underscores", "rename it"
        editor.reject(function, problem, hint, InvalidLocal)
    consumed = {x.value for x in nodes if isinstance(x, ast.keyword) and x.arg == "key"}
    for node in nodes:  # parents come first
        if isinstance(node, ast.Call) and unqualified_name(node.func) in {"map", "filter"}:
            consumed.update(node.args)
        elif isinstance(node, ast.YieldFrom):
            consumed.difference_update(x.value for x in getattr(node.value, "keywords", ()))
        elif isinstance(node, ast.Lambda) and node not in consumed:
            for name in (x.id for x in free_names(node.body) if x.id in names):
                if name not in bound_names(walk(node.args)):
                    problem = f"this lambda could keep the local `{name}` beyond the step"
                    hint = f"make it a method that takes `{name}`"
                    editor.reject(node, problem, hint, InvalidLocal)


def _check_label(node: ast.Yield, labels: set[str], editor: ModuleEditor) -> None:
    label = node.value.value if isinstance(node.value, ast.Constant) else None
    if not isinstance(label, str) or not label.isidentifier():
        problem, hint = "a label must be a literal identifier", 'write `yield "next_step"`'
    elif label in RESERVED_LABELS:
        problem, hint = f"the label `{label}` is reserved", f'rename it: `yield "{label}_step"`'
    elif label in labels:
        problem = f"the label `{label}` is used twice in one function"
        hint = f'rename one: `yield "{label}_again"`'
    else:
        labels.add(label)
        return
    editor.reject(node, problem, hint, InvalidLabel)
