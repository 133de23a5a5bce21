"""Build the control-flow graph of a process with its helpers inlined, and find its live locals.

A node's `successors` serve the analysis, and lead through every statement. Its other edges serve
the emission of code, and pass over the statements that neither yield nor jump out.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterable, Iterator, Sequence
from copy import deepcopy
from dataclasses import dataclass, field, replace
from typing import Final, Literal, cast

from modelcheck.lang.processes import Site, Slot
from modelcheck.loader.errors.processes import InvalidLocal, InvalidProcessUse
from modelcheck.loader.syntax.processes import generators
from modelcheck.loader.syntax.processes.generators import Class, Member, free_names, has_yield
from modelcheck.loader.syntax.traversal import bound_names, is_name, unqualified_name, walk

_MAX_CALLS: Final = 200
_SNAPSHOTS: Final = ("range", "tuple", "list", "sorted")
_ITERATORS: Final = ("iter", "map", "filter", "zip", "enumerate", "reversed")
_VIEWS: Final = ("keys", "values", "items")
_PURE: Final = (*_SNAPSHOTS, "len", "min", "max", "zip", "enumerate", "reversed")


@dataclass(eq=False)
class Node:
    """A point that reads some names and then writes others; `live` holds before it."""

    successors: list[Node]
    reads: list[ast.Name] = field(default_factory=list[ast.Name], kw_only=True)
    writes: set[str] = field(default_factory=set[str], kw_only=True)
    live: set[str] = field(default_factory=set[str], kw_only=True)


@dataclass(eq=False)
class Run(Node):
    """Statements that are kept whole; if they set a flag of `exits`, its node comes next."""

    code: Sequence[ast.stmt]
    follow: Node | None
    exits: dict[str, Node] = field(default_factory=dict[str, Node])


@dataclass(eq=False)
class Branch(Node):
    """An `if` or `match`, with a node for each of its blocks."""

    statement: ast.If | ast.Match
    arms: list[Node]
    follow: Node


@dataclass(eq=False)
class Call(Node):
    """The entry of an inlined helper, which returns to `follow`."""

    follow: Node


@dataclass(eq=False)
class Loop(Node):
    """The header of a loop. Its successors are the body and, if it has a `test`, the `else`."""

    line: int
    test: ast.expr | None
    follow: Node
    enclosing: tuple[Loop, ...]


@dataclass(eq=False)
class Wait(Node):
    """A `yield`, reached through the `yield from`s that precede it in `chain`."""

    label: str
    chain: tuple[Site, ...]

    def position(self) -> list[tuple[int, int]]:
        return [(site.line, site.column) for site in self.chain]


def reachable(start: Node, is_barrier: Callable[[Node], bool] = lambda _: False) -> list[Node]:
    """Return the nodes that `start` leads to, breadth first, without passing a barrier."""
    nodes, seen = [start], {start}
    for node in nodes:  # grows during iteration
        if not is_barrier(node):
            for successor in node.successors:
                if successor not in seen:
                    seen.add(successor)
                    nodes.append(successor)
    return nodes


@dataclass(frozen=True)
class _Context:
    """The function that a statement is in, and where its jumps lead."""

    callers: tuple[Member, ...]
    chain: tuple[Site, ...]
    result: ast.expr | None
    """The local that `return` assigns."""
    jumps: dict[type[ast.stmt], Node]
    loops: tuple[Loop, ...] = ()

    def site(self, node: ast.expr | ast.stmt) -> Site:
        return Site(
            cast("ast.FunctionDef", self.callers[-1].node).name, node.lineno, node.col_offset
        )


class ProcessGraph:
    """The graph of the process `name` as `cls` runs it. Locals have distinct names in it.

    Raises: `SpecError` (MC380 to MC383) if the process has an unsupported form.
    """

    def __init__(self, cls: Class, name: str) -> None:
        self.cls, self.name, self.member = cls, name, cls.processes[name]
        self.function = function = cast("ast.FunctionDef", self.member.node)
        self.editor = self.member.owner.editor
        self.helpers: dict[Member, None] = {}
        self.labels: dict[str, None] = {}
        self.slots: dict[str, Slot] = {}
        self.annotations: dict[str, ast.expr] = {}
        """The types that the user gave to locals."""
        self.bounds: dict[str, ast.expr] = {}
        """The types that are generated for the state and the targets of loops."""
        self.identifier: str | None = None
        self._taken = {"self", *_global_names(cls)}
        self._single_stores: set[str] = set()
        self._entries: list[Node] = []
        self._calls = 0
        self.end = Node([])
        context = _Context((self.member,), (), None, {ast.Return: self.end})
        names = {x.arg: self._local(x.arg) for x in generators.parameters(function)}
        self.identifier = next(iter(names.values()), None)
        for node in (x for statement in function.body for x in free_names(statement)):
            if node.id in names and isinstance(node.ctx, ast.Store):
                problem = f"`{node.id}` identifies the process, and cannot be assigned"
                self.editor.reject(node, problem, "use another name for the local", InvalidLocal)
        self.entry = self._function(names, context)
        self.nodes = reachable(self.entry)
        self.waits = sorted((x for x in self.nodes if isinstance(x, Wait)), key=Wait.position)
        self._compute_liveness()
        self._check_locals()
        self._check_transients()

    def saved(self, wait: Wait) -> list[str]:
        """Return the locals and loop states that are live at a `yield`."""
        return [name for name in self.slots if name in wait.live]

    def _compute_liveness(self) -> None:
        is_changed = True
        while is_changed:
            is_changed = False
            for node in reversed(self.nodes):
                after = set[str]().union(*(successor.live for successor in node.successors))
                live = (after - node.writes) | {name.id for name in node.reads}
                is_changed |= live != node.live
                node.live = live

    def _check_locals(self) -> None:
        for entry in self._entries:
            for name in sorted(entry.writes & entry.successors[0].live):
                path = reachable(entry.successors[0], lambda node, name=name: name in node.writes)
                read = next(x for node in path for x in node.reads if x.id == name)
                shown = self.slots[name].name
                hint = f"assign `{shown}` on every path that leads here, or before them all"
                self.editor.reject(read, f"`{shown}` may be unassigned", hint, InvalidLocal)

    def _check_transients(self) -> None:
        """Reject a lambda, iterator or view that assignments pass on to a saved local."""
        stores = [(node, x) for node in self.nodes for x in _stored_values(node)]
        origins = {node: value for node, value in stores if _is_transient(value)}
        pending = [*origins]
        for store in pending:  # grows during iteration
            for name in sorted(store.writes):
                path = reachable(store.successors[0], lambda node, name=name: name in node.writes)
                if any(isinstance(node, Wait) and name in node.live for node in path):
                    self._reject_transient(name, origins[store])
                for node, value in stores:
                    if is_name(value, name) and node not in origins and node in path:
                        origins[node] = origins[store]
                        pending.append(node)

    def _reject_transient(self, name: str, value: ast.expr) -> None:
        is_function = isinstance(value, ast.Lambda)
        what = "a function" if is_function else "an iterator or a view"
        problem = f"`{self.slots[name].name}` holds {what} across a `yield`"
        hint = "make it a method" if is_function else "save its items with `tuple(...)`"
        self.editor.reject(value, problem, hint, InvalidLocal)

    # --- Functions.

    def _local(self, name: str) -> str:
        unique = self.editor.fresh(name) if name in self._taken else name
        self._taken.add(unique)
        return unique

    def _declare(self, name: str, depth: int) -> str:
        unique = self._local(name)
        self.slots[unique] = Slot(f"call{depth}__{name}" if depth else name, name, depth)
        return unique

    def _function(self, names: dict[str, str], context: _Context) -> Node:
        """Return the entry of the innermost caller, whose parameters are called `names`."""
        owner, definition = context.callers[-1]
        function = deepcopy(cast("ast.FunctionDef", definition))
        generators.check_generator(function, self.editor)
        assigned = generators.assigned_names(function)
        own = {x: self._declare(x, len(context.chain)) for x in assigned if x not in names}
        renamed = names | own
        variables = [name for statement in function.body for name in free_names(statement)]
        for name in variables:
            name.id = renamed.get(name.id, name.id)
        captures = [node for node in walk(function) if isinstance(node, generators.CAPTURES)]
        for node in captures:
            attribute = "rest" if isinstance(node, ast.MatchMapping) else "name"
            setattr(node, attribute, renamed.get(getattr(node, attribute)))
        stores = [*bound_names([*variables, *captures]), *names.values()]
        self._single_stores |= {name for name in stores if stores.count(name) == 1}
        _Normaliser(self, is_inherited=owner is not self.cls).generic_visit(function)
        end = self.editor.statement(function.end_lineno or function.lineno, "return")
        body = self._block([*function.body, end], self.end, context)
        # A call starts with unassigned locals, whatever an earlier call has left.
        self._entries.append(Run([body], (), body, writes={*own.values()}))
        return self._entries[-1]

    def _call(
        self, node: ast.YieldFrom, target: ast.expr | None, follow: Node, context: _Context
    ) -> Node:
        helper, call = self._resolve_helper(node, context)
        function, line = cast("ast.FunctionDef", helper.node), node.lineno
        self.helpers[helper] = None
        self._calls += 1
        if self._calls > _MAX_CALLS:
            problem = (
                f"`{self.name}` has more than {_MAX_CALLS} `yield from`s once they are inlined"
            )
            self.editor.reject(self.function, problem, "write repeated calls as a loop")
        if target is not None and not isinstance(target, ast.Name):
            result = self.editor.fresh("result")
            follow = self._run(self.editor.statements(line, f"$0 = {result}", target), follow)
            target = self.editor.statement(line, f"{result} = None").targets[0]
        arguments, names = self._arguments(call, function), dict[str, str]()
        rebound = {*bound_names(x for statement in function.body for x in walk(statement))}
        code: list[ast.stmt] = []
        for parameter, value in arguments.items():
            me = self.identifier
            if me and is_name(value, me) and rebound.isdisjoint((me, parameter.arg)):
                names[parameter.arg] = me
                continue
            name = names[parameter.arg] = self._declare(parameter.arg, len(context.chain) + 1)
            if parameter.annotation is not None:
                self.annotations[name] = parameter.annotation
            code += self.editor.statements(line, f"{name} = $0", value)
        callers, chain = (*context.callers, helper), (*context.chain, context.site(node))
        inner = _Context(callers, chain, target, {ast.Return: follow}, context.loops)
        return self._run(code, Call([self._function(names, inner)], follow))

    def _resolve_helper(self, node: ast.YieldFrom, context: _Context) -> tuple[Member, ast.Call]:
        match node.value:
            case ast.Call(ast.Attribute(ast.Name("self"), name)) as call:
                helper = self.cls.lookup(name)
            case ast.Call(ast.Attribute(ast.Call(ast.Name("super"), []), name)) as call:
                helper = self.cls.lookup(name, after=context.callers[-1].owner)
            case _:
                hint = "make the generator a method, and write `yield from self.helper(...)`"
                self.editor.reject(node, "`yield from` must call a method of the spec", hint)
        if helper is None or not isinstance(helper.node, ast.FunctionDef):
            hint = f"define it in the class: `def {name}(self) -> Steps:`"
            self.editor.reject(call, f"`{self.cls.node.name}` has no generator `{name}`", hint)
        if helper.owner.editor is not self.editor:
            if helper.owner.editor is self.cls.editor:
                hint = f"move this class to that file, or override the process `{self.name}` too"
                problem = f"`{name}` overrides a generator helper of another file"
                self.cls.editor.reject(helper.node, problem, hint)
            hint = f"copy `{name}` into this class"
            self.editor.reject(call, f"the generator helper `{name}` is in another file", hint)
        if helper.node.decorator_list:
            hint = "move the steps to a method without a decorator, and call that"
            self.editor.reject(call, f"the generator helper `{name}` has a decorator", hint)
        if helper in context.callers:
            self.editor.reject(call, f"`{name}` is recursive", "write it as a `while` loop")
        return helper, call

    def _arguments(self, call: ast.Call, function: ast.FunctionDef) -> dict[ast.arg, ast.expr]:
        """Return the argument of each parameter, in the order of evaluation."""
        signature, declared = function.args, generators.parameters(function)
        positional = [*signature.posonlyargs, *signature.args][1:]
        by_name = {x.arg: x for x in declared if x not in signature.posonlyargs}
        given = dict(zip(positional, call.args, strict=False))
        given |= {by_name[x.arg]: x.value for x in call.keywords if x.arg in by_name}
        is_valid = len(given) == len(call.args) + len(call.keywords)
        defaults = [
            *zip(positional[::-1], signature.defaults[::-1], strict=False),
            *zip(signature.kwonlyargs, signature.kw_defaults, strict=True),
        ]
        # Any other default is evaluated once, in the scope of the class.
        given |= {x: it for x, it in defaults if x not in given and it and _is_literal(it)}
        if not is_valid or _has_star(call) or len(given) != len(declared):
            problem = f"the arguments do not match the parameters of `{function.name}`"
            form = f"self.{function.name}({', '.join(x.arg for x in declared)})"
            self.editor.reject(call, problem, f"pass each one, without `*`: `{form}`")
        return given

    # --- Statements.

    def _run(self, code: Sequence[ast.stmt], follow: Node | None) -> Node:
        """Return the first of a chain of nodes for simple statements."""
        if not code:
            return Run([follow] if follow else [], (), follow)
        for statement in reversed(code):
            follow = _with_accesses(Run([follow] if follow else [], [statement], follow), statement)
        return cast("Node", follow)

    def _block(self, block: Sequence[ast.stmt], follow: Node, context: _Context) -> Node:
        for statement in reversed(block):
            follow = self._statement(statement, follow, context)
        return follow

    def _statement(self, node: ast.stmt, follow: Node, context: _Context) -> Node:
        match node:
            case ast.Expr(ast.Yield(ast.Constant(str(label))) as suspension):
                self.labels[label] = None
                return Wait([follow], label, (*context.chain, context.site(suspension)))
            case ast.Expr(ast.YieldFrom() as call):
                return self._call(call, None, follow, context)
            case ast.Assign([target], ast.YieldFrom() as call):
                return self._call(call, target, follow, context)
            case ast.Expr(ast.Constant()) | ast.Pass():
                return follow
            case ast.Return() | ast.Break() | ast.Continue():
                return self._run(self._before_jump(node, context), context.jumps[type(node)])
            case ast.Raise():
                return self._run([node], None)
            case _ if not isinstance(node, ast.Match) and not hasattr(node, "body"):
                return self._run([node], follow)
            case ast.For() if has_yield(node):
                return self._yielding_for(node, follow, context)
            case ast.If() | ast.Match() | ast.While() if has_yield(node) or any(_escapes(node)):
                return self._compound(node, follow, context)
            case _:
                return self._whole(node, follow, context)

    def _before_jump(self, node: ast.stmt, context: _Context) -> list[ast.stmt]:
        """Return the statement that evaluates the value of a `return`, if one is needed."""
        if not isinstance(node, ast.Return):
            return []
        value = node.value or self.editor.expression(node.lineno, "None")
        if context.result is not None:
            return self.editor.statements(node.lineno, "$0 = $1", context.result, value)
        if isinstance(value, ast.Constant):
            return []
        return self.editor.statements(node.lineno, f"{self.editor.fresh('_result')} = $0", value)

    def _whole(self, node: ast.stmt, follow: Node, context: _Context) -> Node:
        """Return the node of a compound statement without a `yield`; its jumps set flags."""
        # Each way out gets a node of its own, which is unreachable if the statement never takes it.
        after, line = self._run((), follow), node.lineno
        jumps = {kind: self._run((), target) for kind, target in context.jumps.items()}
        entry = self._compound(node, after, replace(context, jumps=jumps))
        kept = deepcopy(node)
        escapes = [*_escapes(kept)]
        if not escapes:
            return Run([entry], [kept], after)
        for inner in walk(kept):  # a `finally` can cancel a jump whose flag is already set
            if getattr(inner, "finalbody", None):
                for jump in _escapes(inner):
                    if jump in escapes:
                        problem = "a process cannot jump out of a `try` that has a `finally`"
                        self.editor.reject(jump, problem, "set a local, and jump after the `try`")
        kinds = dict.fromkeys(type(jump) for jump in escapes)
        flags = {kind: self.editor.fresh(f"_{kind.__name__.lower()}") for kind in kinds}
        if not isinstance(kept, ast.For) or kept.orelse:
            once = self.editor.statement(line, f"for {self.editor.fresh('_once')} in $range(1): 0")
            once.body, kept = [kept], once
        replacements: dict[ast.AST, list[ast.stmt]] = {}
        for jump in escapes:
            leave = self.editor.statements(jump.lineno, f"{flags[type(jump)]} = True; break")
            replacements[jump] = [*self._before_jump(jump, context), *leave]
        for loop in walk(kept)[1:]:
            if isinstance(loop, ast.For | ast.While) and not {*escapes}.isdisjoint(walk(loop)):
                test = " or ".join(flags.values())
                replacements[loop] = [loop, self.editor.statement(line, f"if {test}: break")]
        for parent in walk(kept):
            for name, block in ast.iter_fields(parent):
                if name in {"body", "orelse", "finalbody"} and isinstance(block, list):
                    statements = cast("list[ast.stmt]", block)
                    statements[:] = [new for x in statements for new in replacements.get(x, [x])]
        code = [*(self.editor.statement(line, f"{x} = False") for x in flags.values()), kept]
        return Run([entry], code, after, {flag: jumps[kind] for kind, flag in flags.items()})

    def _compound(self, node: ast.stmt, follow: Node, context: _Context) -> Node:
        match node:
            case ast.If(test, body, orelse):
                arms = [self._block(block, follow, context) for block in (body, orelse)]
                return _with_accesses(Branch(arms, node, arms, follow), test)
            case ast.Match(subject, cases):
                arms = [self._block(case.body, follow, context) for case in cases]
                rest = follow
                for case, arm in zip(cases[::-1], arms[::-1], strict=True):
                    guard = _with_accesses(Node([arm, rest]), case.guard) if case.guard else arm
                    captures = Node([guard], writes={*bound_names(walk(case.pattern))})
                    choices = [captures] if is_irrefutable(case.pattern) else [captures, rest]
                    rest = _with_accesses(Node(choices), case.pattern)
                return _with_accesses(Branch([rest], node, arms, follow), subject)
            case ast.While(test):
                is_endless = isinstance(test, ast.Constant) and test.value is True
                return self._loop(node, None if is_endless else test, (), follow, context)
            case ast.For(target, items):
                bind = self.editor.statements(node.lineno, "$0 = None", target)
                header = self._loop(node, ast.Constant(None), bind, follow, context)
                return _with_accesses(Node([header]), items)
            case ast.With(items, body):
                # A context manager may suppress an exception, and so skip any assignment.
                entry = Node([self._block(body, follow, context), follow])
                for item in reversed(items):
                    entry = _with_accesses(Node([entry]), item)
                return entry
            case _:
                # An exception may precede every assignment of the body.
                node = cast("ast.Try", node)
                final = self._block(node.finalbody, follow, context)
                ways = [self._block([*node.body, *node.orelse], final, context)]
                for handler in node.handlers:
                    body = self._block(handler.body, final, context)
                    caught = Node([body], writes={*bound_names([handler])})
                    ways.append(_with_accesses(caught, handler.type) if handler.type else caught)
                return Node([*ways, self._block(node.finalbody, Node([]), context)])

    def _loop(
        self,
        node: ast.For | ast.While,
        test: ast.expr | None,
        advance: Sequence[ast.stmt],
        follow: Node,
        context: _Context,
    ) -> Loop:
        loop = Loop([], node.lineno, test, follow, context.loops)
        jumps = {**context.jumps, ast.Break: follow, ast.Continue: loop}
        inner = replace(context, jumps=jumps, loops=(*context.loops, loop))
        loop.successors.append(self._run(advance, self._block(node.body, loop, inner)))
        if test is not None:
            _with_accesses(loop, test).successors.append(self._block(node.orelse, follow, context))
        return loop

    def _yielding_for(self, node: ast.For, follow: Node, context: _Context) -> Node:
        """Return the entry of a `for` whose position is saved in a hidden local."""
        editor, line, items = self.editor, node.lineno, node.iter
        self._check_iterable(items)
        kind: Literal["next", "index", "rest"]
        values: ast.expr | None = items if self._is_constant(items) else None
        match items:
            case ast.Call(ast.Name("range"), [*start, stop]) if (
                len(start) <= 1 and self._is_constant(stop) and not _has_star(items)
            ):
                first = start[0] if start else editor.expression(line, "0")
                kind, parts = "next", (first, stop)
                templates = "# = $0", "# < $1", "$2 = #; # = # + 1", "$range($0, $1 + 1)"
            case _ if values is not None:
                listed = ast.copy_location(editor.expression(line, "$list($0)", items), items)
                is_list = isinstance(items, ast.Call) and is_name(items.func, "sorted")
                kind, parts = "index", (items if is_list else listed, items)
                templates = "# = 0", "# < $len($0)", "$2 = $0[#]; # = # + 1", "$range($len($0) + 1)"
            case _:
                if isinstance(items, ast.Tuple):  # its length must not be part of its type
                    items = ast.copy_location(ast.List(items.elts, ast.Load()), items)
                saved = ast.copy_location(editor.expression(line, "$tuple($0)", items), items)
                kind, parts = "rest", (saved, items)
                templates = "# = $0", "$len(#) > 0", "$2 = #[0]; # = #[1:]", ""
        state, target = editor.fresh(f"_{kind}"), getattr(node.target, "id", "")
        setup, test, advance, positions = (x.replace("#", state) for x in templates)
        name = self.slots[target].name if target in self.slots else "item"
        number = sum(slot.loop is not None for slot in self.slots.values())
        attribute, depth = f"{kind}{number}__{name}", len(context.chain)
        self.slots[state] = Slot(attribute, name, depth, kind, context.site(node))
        if values is not None:
            self.bounds[state] = editor.expression(line, f"$element_type({positions})", *parts)
            if target in self._single_stores:
                self.bounds[target] = editor.expression(line, "$element_type($0)", values)
        step = editor.statements(line, advance, *parts, node.target)
        header = self._loop(node, editor.expression(line, test, *parts), step, follow, context)
        return self._run(editor.statements(line, setup, *parts), header)

    def _check_iterable(self, items: ast.expr) -> None:
        """Reject a collection that could change while the loop waits."""
        if isinstance(items, ast.Subscript) and isinstance(items.slice, ast.Slice):
            return
        root = items
        while isinstance(root, ast.Attribute | ast.Subscript):
            is_member = is_name(root.value, "self") and isinstance(root, ast.Attribute)
            if is_member and self._is_class_constant(unqualified_name(root)):
                return
            root = root.value
        match root:
            # An item of a display or of a snapshot may be shared with a field.
            case ast.Tuple() | ast.List() | ast.Set() | ast.Dict() if root is items:
                return
            case ast.Call(callee) if root is items and self._is_builtin(callee, _SNAPSHOTS):
                return
            case ast.Name() | ast.Constant() | ast.Tuple() if self._is_constant(root):
                return
            case _:
                text = ast.unparse(items)
                problem = f"a `for` that yields needs a snapshot, and `{text}` is not one"
                self.editor.reject(items, problem, f"iterate over `tuple({text})`")

    def _is_class_constant(self, name: str) -> bool:
        members = (owner.members.get(name) for owner in self.cls.mro)
        annotation = next((x.annotation for x in members if isinstance(x, ast.AnnAssign)), None)
        qualifier = annotation.value if isinstance(annotation, ast.Subscript) else annotation
        return qualifier is not None and unqualified_name(qualifier) in {"Final", "ClassVar"}

    def _is_constant(self, node: ast.expr) -> bool:
        variables = {"self", self.identifier, *self.slots}
        callees = (x.func for x in walk(node) if isinstance(x, ast.Call))
        return all(name.id not in variables for name in free_names(node)) and all(
            self._is_builtin(callee, _PURE) for callee in callees
        )

    def _is_builtin(self, node: ast.expr, names: Iterable[str]) -> bool:
        return getattr(node, "id", None) in {*names} - self.editor.globals - self.slots.keys()


class _Normaliser(ast.NodeTransformer):
    """Moves the annotations of locals to the graph, and keeps a process from stopping itself."""

    def __init__(self, graph: ProcessGraph, *, is_inherited: bool) -> None:
        self.graph, self.editor, self.is_inherited = graph, graph.editor, is_inherited

    def visit_AnnAssign(self, node: ast.AnnAssign) -> ast.AST:
        annotation = node.annotation
        if isinstance(annotation, ast.Subscript) and unqualified_name(annotation.value) == "Final":
            annotation = annotation.slice
        if isinstance(node.target, ast.Name) and unqualified_name(annotation) != "Final":
            self.graph.annotations.setdefault(node.target.id, annotation)
        plain = ast.Assign([node.target], node.value) if node.value else ast.Pass()
        return self.generic_visit(ast.copy_location(plain, node))

    def visit_YieldFrom(self, node: ast.YieldFrom) -> ast.AST:
        if isinstance(call := node.value, ast.Call):  # a `super()` here is resolved statically
            for argument in (*call.args, *call.keywords):
                self.visit(argument)
        return node

    def visit_Expr(self, node: ast.Expr) -> ast.AST | list[ast.stmt]:
        call, me = generators.handle_call(node.value), self.graph.identifier
        if not (call and is_own_end(call, self.graph.name) and me and call.identifier):
            return self.generic_visit(node)
        if is_name(call.identifier, me):
            return self.generic_visit(node)
        other, message = self.editor.fresh("_other"), f"a process cannot {call.operation} itself"
        template = f"{other} = $0\nif {other} == {me}: raise $RuntimeError({message!r})"
        check = self.editor.statements(node.lineno, template, call.identifier)
        handle = next(x for x in walk(node) if isinstance(x, ast.Subscript))
        handle.slice = self.editor.expression(node.lineno, other)
        return [*check, node]

    def visit_Call(self, node: ast.Call) -> ast.AST:
        if (call := generators.handle_call(node)) and is_own_end(call, self.graph.name):
            hint = "write `return`" if call.operation == "stop" else "loop with `while True:`"
            problem = f"a process cannot {call.operation} itself"
            self.editor.reject(node, problem, hint, InvalidProcessUse)
        if is_name(node.func, "super") and self.is_inherited:
            problem = f"`super()` would change its meaning in `{self.graph.cls.node.name}`"
            self.editor.reject(node, problem, "move the call to a method that does not yield")
        return self.generic_visit(node)


def is_own_end(call: generators.HandleCall, process: str) -> bool:
    """Return whether `call` restarts or stops an instance of `process`."""
    return call.process == process and call.operation in {"restart", "stop"}


def _with_accesses(node: Node, syntax: ast.AST) -> Node:
    """Record what a simple statement or an expression reads and writes, and return `node`."""
    updated = syntax.target if isinstance(syntax, ast.AugAssign) else None
    for name in free_names(syntax):
        if isinstance(name.ctx, ast.Store):
            node.writes.add(name.id)
        if isinstance(name.ctx, ast.Load) or name is updated:
            node.reads.append(name)
    return node


def _escapes(node: ast.AST, *, is_in_loop: bool = False) -> Iterator[ast.stmt]:
    """Yield the jumps that leave a statement."""
    is_loop_jump = isinstance(node, ast.Break | ast.Continue) and not is_in_loop
    if is_loop_jump or isinstance(node, ast.Return):
        yield cast("ast.stmt", node)
    body = node.body if isinstance(node, ast.For | ast.While) else []
    for child in ast.iter_child_nodes(node):
        if not isinstance(child, ast.expr):
            yield from _escapes(child, is_in_loop=is_in_loop or child in body)


def is_irrefutable(pattern: ast.pattern) -> bool:
    if isinstance(pattern, ast.MatchOr):
        return is_irrefutable(pattern.patterns[-1])
    return isinstance(pattern, ast.MatchAs) and (
        pattern.pattern is None or is_irrefutable(pattern.pattern)
    )


def _is_literal(node: ast.expr) -> bool:
    return isinstance(node.operand if isinstance(node, ast.UnaryOp) else node, ast.Constant)


def _has_star(call: ast.Call) -> bool:
    return any(isinstance(argument, ast.Starred) for argument in call.args)


def _stored_values(node: Node) -> list[ast.expr]:
    """Return the expressions whose values an assignment may store, whole or in a display."""
    code = node.code if isinstance(node, Run) else ()
    assignments = (x for x in code if isinstance(x, ast.Assign))
    values = [x.value for x in assignments if isinstance(x.targets[0], ast.Name)]
    for value in values:  # grows during iteration
        if isinstance(value, ast.IfExp):
            values += (value.body, value.orelse)
        elif isinstance(value, ast.Tuple | ast.List | ast.Set):
            values += value.elts
        elif isinstance(value, ast.Dict | ast.BoolOp):
            values += value.values
    return values


def _is_transient(value: ast.expr) -> bool:
    match value:
        case ast.Call(ast.Name(name)):
            return name in _ITERATORS
        case ast.Call(ast.Attribute(receiver, name), []):
            return name in _VIEWS and not is_name(receiver, "self")
        case _:
            return isinstance(value, ast.Lambda | ast.GeneratorExp)


def _global_names(cls: Class) -> Iterable[str]:
    """Yield the globals that the generators of a class read, which no local may hide."""
    for function in (member for owner in cls.mro for member in owner.members.values()):
        if isinstance(function, ast.FunctionDef) and has_yield(function):
            used = {name.id for statement in function.body for name in free_names(statement)}
            decorators = (name.id for x in function.decorator_list for name in free_names(x))
            yield from (*used.difference(generators.local_names(function)), *decorators)
