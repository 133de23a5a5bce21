"""Find the processes and generator helpers of classes, and check what their bodies contain.

Every pass uses these questions, which need only the syntax of one class or function:

- `Class`, `Member` and `Function` pair a definition with its module and its owner, since a process
  may inherit code from another file.
- `process_decorator`, `is_helper` and `handle_call` recognise the parts of the language. For
  example, `self.add[t].stop()` is the `HandleCall` of `self`, "add", `t` and "stop".
- `free_names`, `assigned_names` and their like follow Python's rules of scope, on which renaming
  and liveness depend. In `[n + k for n in items]`, the free names are `items` and `k`.
- `escapes` and `bare_raises` find the jumps that leave a statement. A `break` escapes from an `if`,
  but not from its own loop.
- `unsupported_forms`, `private_names` and `lasting_closures` find code whose meaning inlining would
  change. They yield their findings and do not raise, because the caller decides: a generator is
  rejected, while a plain function is just not inlined.

To forbid another kind of statement in a process, add it to `_UNSUPPORTED`.
"""

from __future__ import annotations

import ast
from collections.abc import Collection, Iterable, Iterator
from functools import cached_property
from typing import Final, NamedTuple, TypeGuard, cast

from modelcheck.lang.processes import DONE, START, STOPPED
from modelcheck.loader.errors.processes import InvalidLocal, ProcessDiagnostic, UnsupportedInProcess
from modelcheck.loader.syntax.language_imports import decorator_callee
from modelcheck.loader.syntax.processes.templates import SourceModule
from modelcheck.loader.syntax.traversal import (
    bound_names,
    child_nodes,
    is_name,
    of_type,
    unqualified_name,
    walk,
)
from modelcheck.source.frozen import frozen

RESERVED_LABELS: Final = (START, DONE, STOPPED)
INTERRUPTIONS: Final = {"restart": "restart", "stop": "stop", "throw": "throw into"}
"""The operations that move an instance, with their verbs."""
CAPTURES: Final = (ast.MatchAs, ast.MatchStar, ast.MatchMapping, ast.ExceptHandler)
"""The nodes that bind a name without an `ast.Name`."""

# The functions and methods that are done with an iterator or a `key=` when they return.
_CONSUMERS: Final = frozenset(
    {"all", "any", "dict", "frozenset", "list", "max", "min", "next", "set", "sorted", "sum"}
    | {"Counter", "Map", "deque", "extend", "join", "oneof", "sort", "the", "tuple", "update"}
    | {"ascending", "least"}
)
_REFLECTION: Final = ("locals", "vars", "eval", "exec")
_UNSUPPORTED: Final[dict[type[ast.AST], tuple[str, str]]] = {
    ast.Global: ("`global`", "keep the value in a field"),
    ast.AsyncFunctionDef: ("an `async def`", 'write `def`, and `yield "label"` where it waits'),
    ast.ClassDef: ("a nested class", "move it to the top level of the file"),
    ast.Import: ("an import", "move it to the top of the file"),
    ast.ImportFrom: ("an import", "move it to the top of the file"),
}


@frozen(eq=False)
class Class:
    """A class statement as written; `mro` has it and those of its ancestors that have source."""

    node: ast.ClassDef
    module: SourceModule
    members: dict[str, ast.stmt]
    mro: list[Class]

    def lookup(self, name: str, after: Class | None = None) -> Member | None:
        """Return the member that `self.name` means, or `super().name` in the class `after`."""
        owners = self.mro[self.mro.index(after) + 1 :] if after else self.mro
        return next((Member(x, x.members[name]) for x in owners if name in x.members), None)

    def method(self, name: str, after: Class | None = None) -> Function | None:
        """Return the result of `lookup` if that is a `def`."""
        match self.lookup(name, after):
            case Member(owner, ast.FunctionDef() as node):
                return Function(node, owner.module, owner)
            case _:
                return None

    @property
    def is_enum(self) -> bool:
        """Whether it derives from a class with a name like `Enum` or `IntEnum`."""
        return any("Enum" in ast.unparse(base) for x in self.mro for base in x.node.bases)

    @cached_property
    def processes(self) -> dict[str, Member]:
        """The most derived definition of each process, inherited ones first."""
        return {
            name: Member(owner, statement)
            for owner in reversed(self.mro)
            for name, statement in owner.members.items()
            if process_decorator(statement, owner.module)
        }


class Member(NamedTuple):
    """A statement in the body of `owner`."""

    owner: Class
    node: ast.stmt


class Function(NamedTuple):
    """A method of `owner`, or without one a function of the module."""

    node: ast.FunctionDef
    module: SourceModule
    owner: Class | None = None


class Problem(NamedTuple):
    """The arguments of `SourceModule.reject`."""

    node: ast.expr | ast.stmt
    problem: str
    instead: str
    kind: type[ProcessDiagnostic] = UnsupportedInProcess


class HandleCall(NamedTuple):
    """A call `receiver.process[index].operation(...)`, where the index is optional."""

    receiver: ast.expr
    process: str
    identifier: ast.expr | None
    operation: str


def handle_call(node: ast.AST) -> HandleCall | None:
    """Return the parts of a call that has the shape of an operation on a process."""
    match node:
        case ast.Call(
            ast.Attribute(handle, "at" | "local" | "restart" | "stop" | "throw" as operation)
        ):
            match handle:
                case ast.Attribute(receiver, name):
                    return HandleCall(receiver, name, None, operation)
                case ast.Subscript(ast.Attribute(receiver, name), index):
                    return HandleCall(receiver, name, index, operation)
                case _:
                    return None
        case _:
            return None


def is_own_end(call: HandleCall, process: str) -> bool:
    """Return whether `call` restarts, stops or throws into an instance of `process`."""
    return call.process == process and call.operation in INTERRUPTIONS


def process_decorator(node: ast.AST, module: SourceModule) -> ast.expr | None:
    """Return the `@process` of a definition; a user's module may have passed the name on."""
    for decorator in getattr(node, "decorator_list", ()):
        callee = decorator_callee(decorator)
        if module.api.resolve(callee) == "process":
            # If the file also binds the name to something else, we need another sign of a process.
            is_certain = not (isinstance(callee, ast.Name) and callee.id in module.api.rebound)
            if is_certain or returns_steps(node) or has_yield(node):
                return decorator
        elif unqualified_name(callee) == "process" and (
            returns_steps(node) or (ast.unparse(callee) in module.api.names and has_yield(node))
        ):
            definitions = of_type(module.tree.body, ast.FunctionDef)
            if isinstance(callee, ast.Attribute) or all(x.name != "process" for x in definitions):
                return decorator
    return None


def decorator_call(process: ast.stmt, module: SourceModule) -> ast.Call:
    """Return the `@process` of a process as a call."""
    node = cast("ast.expr", process_decorator(process, module))
    return node if isinstance(node, ast.Call) else ast.copy_location(ast.Call(node, [], []), node)


def returns_steps(node: ast.AST) -> bool:
    """Return whether a function is annotated `-> Steps`, even if quoted, qualified or generic."""
    returns = getattr(node, "returns", None)
    text = "" if returns is None else ast.unparse(returns).strip("'")
    return text.partition("[")[0].rpartition(".")[2] == "Steps"


def is_helper(member: ast.stmt, inlined: set[ast.stmt]) -> bool:
    """Return whether a member of a spec is a generator that only processes can call."""
    is_plain = isinstance(member, ast.FunctionDef) and not member.decorator_list
    return member in inlined or (is_plain and returns_steps(member))


def own_nodes(root: ast.AST) -> list[ast.AST]:
    """Return the nodes of `walk`, without the contents of the functions nested in `root`."""
    nodes = [root]
    for node in nodes:  # grows during iteration
        if node is root or not isinstance(node, ast.FunctionDef):
            nodes += child_nodes(node)
    return nodes


def has_yield(node: ast.AST) -> bool:
    """Return whether `node` has a `yield` or `yield from`, outside the functions nested in it."""
    return any(isinstance(child, ast.Yield | ast.YieldFrom) for child in own_nodes(node))


def is_nested(function: Function) -> bool:
    """Return whether `function` is a copy, with renamed locals, of one that a process defines."""
    return hasattr(function.node, "is_nested")


def free_names(node: ast.AST, hidden: frozenset[str] = frozenset()) -> Iterator[ast.Name]:
    """Yield the names in `node` that no scope within it binds, except annotated types."""
    # The `outer` children are evaluated in the enclosing scope, as a default or the first iterable
    # of a comprehension is. The `inner` ones see the names `bound` as well.
    outer, inner = child_nodes(node), list[ast.AST]()
    bound: Iterable[str] = ()
    match node:
        case ast.Name(id=name) if name not in hidden:
            yield node
        case ast.Lambda(arguments, body):
            outer, inner = [*arguments.defaults, *filter(None, arguments.kw_defaults)], [body]
            bound = (arg.arg for arg in of_type(child_nodes(arguments), ast.arg))
        case ast.FunctionDef(_, arguments, body):
            outer, inner = [arguments], [*body]
            own = (arg.arg for arg in of_type(child_nodes(arguments), ast.arg))
            bound = (*own, *assigned_names(node))
        case ast.ListComp() | ast.SetComp() | ast.DictComp() | ast.GeneratorExp():
            first = node.generators[0]
            outer, inner = [first.iter], [first.target, *first.ifs, *outer]
            inner.remove(first)
            bound = bound_names(part for loop in node.generators for part in walk(loop.target))
        case ast.AnnAssign(annotation=annotation):
            outer.remove(annotation)
        case _:
            pass
    for children, names in ((outer, hidden), (inner, hidden.union(bound))):
        for child in children:
            yield from free_names(child, names)


def read_names(node: ast.AST) -> set[str]:
    """Return the free names whose values some code needs.

    Those include the target of a `:=`, which keeps its value if the `:=` is not reached.
    """
    updated = {x.target for x in of_type(walk(node), ast.AugAssign, ast.NamedExpr)}
    return {x.id for x in free_names(node) if isinstance(x.ctx, ast.Load) or x in updated}


def parameters(function: ast.FunctionDef) -> list[ast.arg]:
    """Return the parameters after `self`."""
    return [*function.args.posonlyargs, *function.args.args, *function.args.kwonlyargs][1:]


def assigned_names(function: ast.FunctionDef) -> list[str]:
    """Return the locals that the body of a function binds."""
    nodes = own_nodes(function)[1:]
    own = {*nodes}
    names = (name for statement in function.body for name in free_names(statement) if name in own)
    others = (node for node in nodes if isinstance(node, (*CAPTURES, ast.FunctionDef)))
    outer = {name for node in of_type(nodes, ast.Nonlocal) for name in node.names}
    return [name for name in dict.fromkeys(bound_names([*names, *others])) if name not in outer]


def nonlocal_names(function: ast.FunctionDef) -> set[str]:
    """Return the outer locals that a function, or one within it, declares `nonlocal`."""
    declared, inherited = set[str](), set[str]()
    for node in own_nodes(function)[1:]:
        if isinstance(node, ast.Nonlocal):
            declared.update(node.names)
        elif isinstance(node, ast.FunctionDef):
            inherited |= nonlocal_names(node)
    return declared | (inherited - {*bound_names(walk(function.args)), *assigned_names(function)})


def local_names(function: ast.FunctionDef) -> list[str]:
    """Return the parameters after `self`, and the other locals."""
    return [*dict.fromkeys([*bound_names(parameters(function)), *assigned_names(function)])]


def escapes(node: ast.AST, *, is_in_loop: bool = False) -> Iterator[ast.stmt]:
    """Yield each `return`, `break` and `continue` that leaves a statement."""
    is_loop_jump = isinstance(node, ast.Break | ast.Continue) and not is_in_loop
    if is_loop_jump or isinstance(node, ast.Return):
        yield cast("ast.stmt", node)
    body = node.body if isinstance(node, ast.For | ast.While) else []
    for child in child_nodes(node):
        if not isinstance(child, ast.expr | ast.FunctionDef):
            yield from escapes(child, is_in_loop=is_in_loop or child in body)


def bare_raises(node: ast.AST, name: str = "") -> Iterator[ast.Raise]:
    """Yield each `raise`, or `raise name`, that is in no handler and no `finally` within `node`."""
    if isinstance(node, ast.Raise) and not node.cause and (not node.exc or is_name(node.exc, name)):
        yield node
    for child in child_nodes(node):
        if not isinstance(child, ast.ExceptHandler) and child not in getattr(node, "finalbody", ()):
            yield from bare_raises(child, name)


def lasting_closures(
    function: ast.FunctionDef, generators: Collection[str] = ()
) -> Iterator[ast.expr]:
    """Yield each lambda or generator expression that reads a local, and may outlive the call."""
    names = {*assigned_names(function), *bound_names(walk(function.args))} - {"self"}
    consumed = consumed_values(walk(function))
    for node in walk(function):  # parents come first
        if isinstance(node, ast.YieldFrom):  # `lambda: self.fetch(key)` is inlined
            lambdas = of_type(walk(node), ast.Lambda)
            consumed.update(
                thunk
                for thunk in lambdas
                if type(thunk.body) is ast.Call
                and unqualified_name(thunk.body.func) in generators
                and not thunk.args.args
            )
        elif isinstance(node, ast.Lambda | ast.GeneratorExp) and node not in consumed:
            eager = walk(node.args if isinstance(node, ast.Lambda) else node.generators[0].iter)
            if any(name.id in names and name not in eager for name in free_names(node)):
                yield node


def consumed_values(nodes: Iterable[ast.AST]) -> set[ast.AST]:
    """Return the expressions of a `walk` that a loop or a known function uses up at once."""
    consumed: set[ast.AST] = set()
    for node in nodes:  # parents come first
        if isinstance(node, ast.Call):
            callee = unqualified_name(node.func)
            if callee in _CONSUMERS or (node in consumed and callee in {"map", "filter"}):
                consumed.update((*node.args, *(x.value for x in node.keywords if x.arg == "key")))
        elif isinstance(node, ast.For):
            consumed.add(node.iter)
    return consumed


def is_endless(node: ast.AST) -> TypeGuard[ast.While]:
    """Return whether `node` is a `while True:`."""
    return isinstance(node, ast.While) and getattr(node.test, "value", None) is True


def check_is_generator(function: Function) -> None:
    """Raise `SpecError` (MC380) for a function without a `yield`, unless it is a stub."""
    node = function.node
    if not has_yield(node) and not isinstance(node.body[-1], ast.Raise):
        problem = f"`{node.name}` has no `yield`, so it is not a generator"
        function.module.reject(node, problem, 'begin it with `yield "label"`')


def unsupported_forms(function: Function, cls: Class) -> Iterator[Problem]:
    """Yield the forms that would change their meaning if `function` were inlined into `cls`."""
    definition, name, signature = function.node, function.node.name, function.node.args
    first = [arg.arg for arg in (*signature.posonlyargs, *signature.args)][:1]
    if function.owner and first != ["self"]:
        yield Problem(definition, f"`{name}` must take `self`", f"write `def {name}(self, ...)`")
    if "self" in assigned_names(definition):
        yield Problem(definition, f"`{name}` assigns to `self`", "use another name for the local")
    for local in (name for name in local_names(definition) if name.startswith("__")):
        problem = f"the local `{local}` begins with two underscores"
        yield Problem(definition, problem, "rename it", InvalidLocal)
    # A parent adds the nodes that are allowed in its context, or that its own problem covers.
    accepted: set[ast.AST] = set()
    for node in walk(*definition.body):  # parents first
        match node:
            case _ if node in accepted:
                pass
            case ast.Expr(ast.Yield() as inner) | ast.YieldFrom(
                ast.Call(ast.Attribute(ast.Call(ast.Name("super"), []) as inner))
            ):
                accepted.add(inner)
            case ast.Yield():
                hint = 'write `yield "label"` on a line of its own; choose values with `oneof`'
                yield Problem(node, "`yield` is used as a value", hint)
            case ast.TryStar() if has_yield(node):
                yield Problem(
                    node, "a process cannot yield in a `try` with `except*`", "use `except`"
                )
            case ast.match_case(guard=part) | ast.ExceptHandler(part) | (ast.Lambda() as part) if (
                isinstance(part, ast.expr) and has_yield(part)
            ):
                hint = "write `result = yield from ...` first, and use `result` here"
                yield Problem(part, "a process cannot yield here", hint)
            case ast.FunctionDef(decorator_list=[decorator, *_]):
                problem = "a nested function of a process cannot have a decorator"
                yield Problem(decorator, problem, "make it a method")
            case ast.FunctionDef() if "self" in bound_names(walk(node)):
                yield Problem(node, f"`{node.name}` hides `self`", "use another name for the local")
            case ast.Name(ctx=ast.Del()):
                hint = "remove the `del`: a local is dropped after its last use"
                yield Problem(node, "a process cannot delete a local", hint)
            case ast.Call(ast.Name(callee)) if callee in _REFLECTION:
                yield Problem(node, f"a process cannot call `{callee}`", "name the locals directly")
            case ast.Call(ast.Name("super")) if function.owner is not cls:
                problem = f"`super()` would change its meaning in `{cls.node.name}`"
                yield Problem(node, problem, "move the call to a method that does not yield")
            case ast.stmt() | ast.expr() if type(node) in _UNSUPPORTED:
                what, hint = _UNSUPPORTED[type(node)]
                yield Problem(node, f"a process cannot contain {what}", hint)
                accepted.update(walk(node))
            case _:
                pass


def private_names(function: Function, cls: Class) -> Iterator[Problem]:
    """Yield each `__name` that Python would mangle differently if it stood in `cls`."""
    for node in walk(function.node) if function.owner is not cls else ():
        if (word := unqualified_name(node)).startswith("__") and not word.endswith("__"):
            problem = f"`{word}` would change its meaning in `{cls.node.name}`"
            yield Problem(cast("ast.expr", node), problem, f"rename it `{word[1:]}`")


def is_irrefutable(pattern: ast.pattern) -> bool:
    """Return whether a pattern matches every value."""
    if isinstance(pattern, ast.MatchOr):
        return is_irrefutable(pattern.patterns[-1])
    return isinstance(pattern, ast.MatchAs) and (
        pattern.pattern is None or is_irrefutable(pattern.pattern)
    )
