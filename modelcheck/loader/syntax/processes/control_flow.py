"""Build the control-flow graph of a flattened process, and find its live locals.

This is the second pass: `expansion` gives it a `FlatProcess`, and `members` and `steps` read the
`ProcessGraph`. Each `Wait` is a location, and its frame saves the locals that are live there.

    Suspend('read')                  Wait 'read'                     saves nothing
    seen = self.count                Run  seen = self.count
    Suspend('write')           ->    Wait 'write'                    saves `seen`
    self.count = seen + 1            Run  self.count = seen + 1
    return                           end

The graph is built backwards. A statement is translated given `follow`, the node that comes after
it, and a `_Context`, which says where its jumps and exceptions lead. The result is its entry node.

Exceptions are edges. A `finally` is copied for each way out of its `try`, so a location says what
follows the cleanup, and no state has to hold an exception that nothing reads. If the body of a
`try` can both return and end normally, a `yield "release"` in its `finally` is two locations, with
the frames `run__at__release` and `run__at__release__2`.

Liveness is the usual backward data-flow analysis: a local is live before a node if the node reads
it, or if it is live in a successor and the node does not write it. The sets only grow, so the
iteration ends. An edge too many only makes a frame larger, while a missing edge would lose a value,
so edges are added wherever an exception may skip code. A local that is live just after its `Unbind`
may be read before it is assigned.

A node has two kinds of edges. Its `successors` serve the analysis, and lead through every
statement. The others (`follow`, `arms`, `exits`, `handlers`) serve the emission of code, and pass
over the insides of kept statements.

This decides how many states a spec has: `ProcessGraph` lists what a state holds for each instance.

Algorithm: live variable analysis, to turn a generator into a state machine.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field, replace
from functools import cache, partial
from typing import Final, NamedTuple, NoReturn, TypeAlias, cast

from modelcheck.ir.graph_search import breadth_first
from modelcheck.ir.processes import BUNDLED_COMPONENTS
from modelcheck.lang.processes import Site
from modelcheck.loader.errors.processes import InvalidLocal
from modelcheck.loader.syntax.processes import statements as flat
from modelcheck.loader.syntax.processes.context import STOPS_IF_CANCELLED
from modelcheck.loader.syntax.processes.exceptions import Error, TryBlock, is_caught
from modelcheck.loader.syntax.processes.flattening import FlatProcess
from modelcheck.loader.syntax.processes.generators import (
    Function,
    escapes,
    free_names,
    is_endless,
    is_irrefutable,
    lasting_closures,
    read_names,
)
from modelcheck.loader.syntax.processes.templates import clone, edited
from modelcheck.loader.syntax.traversal import bound_names, is_name, of_type, substitute, walk
from modelcheck.source.frozen import frozen
from modelcheck.source.span import is_generated, origin_of
from modelcheck.tier_runtime.failed_guards import CodeLine, RaiseNote

MAX_STATEMENTS: Final = 30_000
"""The most statements that one process may expand to, since nested `finally`s multiply."""

_JumpKind: TypeAlias = type[ast.stmt] | flat.Throw
"""`ast.Return`, `ast.Break` or `ast.Continue`, or a particular `Throw`."""


@dataclass(eq=False)
class Node:
    """A point that reads some names and then writes others; `live` holds before it."""

    successors: list[Node]
    reads: set[str] = field(default_factory=set[str], kw_only=True)
    writes: set[str] = field(default_factory=set[str], kw_only=True)
    live: set[str] = field(default_factory=set[str], kw_only=True)
    note: RaiseNote | None = field(default=None, kw_only=True)
    """For reports: the exception that begins or continues its jump here."""

    def live_writes(self) -> list[str]:
        """Return the names that this node writes and some later node may read."""
        after = self.successors
        return sorted(name for name in self.writes if any(name in node.live for node in after))


@dataclass(eq=False)
class Run(Node):
    """Statements that are kept whole; if they set a flag of `exits`, its node comes next."""

    code: Sequence[ast.stmt]
    follow: Node | None
    exits: dict[str, Node] = field(default_factory=dict[str, Node])


class OptionalStore(Run):
    """An assignment of an exception, which is left out unless its target is live."""


@dataclass(eq=False)
class Unbind(Node):
    """A point after which the locals in `writes` are unassigned."""

    line: int


@dataclass(eq=False)
class Protected(Node):
    """A real `try` around `body`, which leaves the exception in `variable`."""

    line: int
    body: Run
    variable: str | None
    handlers: dict[Error, Node]
    clauses: dict[Error, CodeLine | None]
    """For reports: the `except` that each class enters at once, if any."""


@dataclass(eq=False)
class Branch(Node):
    """An `if` or `match`, with a node for each of its blocks."""

    statement: ast.If | ast.Match
    arms: list[Node]
    follow: Node


@dataclass(eq=False)
class Region(Node):
    """The entry of an inlined helper or of a `try`, whose paths meet at `follow`."""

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
    line: int
    chain: tuple[Site, ...]
    throws: dict[str, Node]
    """Where each thrown exception leads; a resumption leads to the first successor."""
    loops: tuple[Loop, ...]

    def position(self) -> list[tuple[int, int]]:
        return [(site.line, site.column) for site in self.chain]


def is_wait(node: Node) -> bool:
    return isinstance(node, Wait)


def reachable(start: Node, is_barrier: Callable[[Node], bool] = lambda _: False) -> list[Node]:
    """Return the nodes that `start` leads to, breadth first, without passing a barrier."""
    return [*breadth_first([start], lambda node: () if is_barrier(node) else node.successors)]


class Thrown(NamedTuple):
    """The class and the expression of an exception that is thrown into a process."""

    error: Error
    value: ast.expr


class _ExceptClause(NamedTuple):
    classes: tuple[Error, ...]
    line: CodeLine


@frozen(eq=False)
class _Context:
    """Where the jumps of a statement lead. A target is built when the first jump needs it."""

    result: ast.expr | None
    """The local that `return` assigns."""
    jumps: Mapping[_JumpKind, Callable[[], Node]]
    catch: Callable[[Error], Node]
    """Returns the handler or the cleanup of the innermost `try` for a class."""
    variable: str | None = None
    """The local in which that `try` expects the exception."""
    blocks: tuple[TryBlock, ...] = (STOPS_IF_CANCELLED,)
    handled: Error = BaseException
    """The class that a bare `raise` raises."""
    loops: tuple[Loop, ...] = ()
    clauses: tuple[_ExceptClause, ...] = ()
    """For reports: those of the innermost `try`."""

    def clause_for(self, error: Error) -> CodeLine | None:
        """Return the `except` of the innermost `try` that takes `error`, if it has one."""
        return next((line for classes, line in self.clauses if issubclass(error, classes)), None)


class ProcessGraph:
    """The graph of a process into which the exceptions `thrown` may be thrown.

    Besides the fields, a state holds for each instance:

    - Its location: start, done, stopped, or a `yield` with the chain of `yield from`s that leads to
      it. Each way into a `finally` is another location, as is each class that enters a handler with
      a bare `raise`. Done and stopped hold no locals.
    - Its live locals, in every frame of that chain. Both outcomes of every test count, except that
      of `while True`. Any read counts, including an argument, `+=` and mutation.
    - Its pending values: operands that are already evaluated, a result that waits for a `finally`,
      and an exception whose name after `as` is read.
    - The position of each enclosing `for`, if a path reaches its next iteration. The loop variable
      is an ordinary local.

    Raises: `SpecError` (MC380, MC382) if it is too large, or two calls could share a closure.
    """

    def __init__(self, process: FlatProcess, thrown: Mapping[str, Thrown]) -> None:
        self.process, self.module, self.thrown = process, process.module, thrown
        self.end, self.stopped = Node([]), Node([])
        self._blocks: dict[tuple[object, ...], Node] = {}
        self._calls: dict[Region, Function | None] = {}
        self._earlier_reads: dict[Node, AbstractSet[str]] = {}
        self._handler_exits: list[Unbind] = []
        self._servers: list[Loop] = []
        context = _Context(None, {ast.Return: lambda: self.end}, lambda _: self.stopped)
        self.entry = self._block(process.body, self.end, context)
        self.throws_at_start = self._throws(process.line, context)
        self.nodes = reachable(Node([self.entry, *self.throws_at_start.values()]))
        self.waits = sorted((x for x in self.nodes if isinstance(x, Wait)), key=Wait.position)
        self._compute_liveness()
        self._check_closures()
        unbinds = [node for node in self.nodes if isinstance(node, Unbind)] + self._handler_exits
        self.unassigned = {name for unbind in unbinds for name in unbind.live_writes()}
        """The locals that some path reads without assigning them."""
        self.unassigned.update(self._unassigned_operands(unbinds))
        self.is_server = bool(self._servers)
        """Whether the process has a main `while True:` loop; see `inlining._mark_servers`."""
        # The first `yield`s of an iteration of such a loop, where an instance waits for work.
        self.idle = {
            node
            for loop in self._servers
            for node in reachable(loop, is_wait)
            if isinstance(node, Wait) and loop in node.loops
        }

    def saved(self, wait: Wait) -> list[str]:
        """Return the locals, temporaries and loop states that are live at a `yield`."""
        return [name for name in self.process.slots if name in wait.live]

    def reject_size(self) -> NoReturn:
        function = self.process.function
        problem = f"`{function.node.name}` expands to more than {MAX_STATEMENTS:,} statements"
        hint = "write repeated calls as a loop, and move a `try` in a `finally` to a plain method"
        function.module.reject(function.node, problem, hint)

    def _check_closures(self) -> None:
        """Reject a closure that the next call could change: inlined calls share their cells."""
        generators = {node.name for node in self.process.generators}
        for call, function in self._calls.items():
            for closure in lasting_closures(function.node, generators) if function else ():
                start = Node([call.follow, *call.successors])
                if function and call in reachable(start, is_wait):
                    problem = (
                        f"this could keep a local until `{function.node.name}` is called again"
                    )
                    hint = "pass the value as a default, as in `lambda x=x: ...`, or build a list"
                    function.module.reject(closure, problem, hint, InvalidLocal)

    def _unassigned_operands(self, unbinds: Sequence[Unbind]) -> Iterator[str]:
        """Yield the locals that may be unassigned where CPython reads them, but that are not live.

        Hoisting leaves `z` in place in `z + (yield from self.serve())`. If `serve` never returns,
        no node reads `z`. The same goes for an argument of a generator that is never run, and for
        the cause of a `raise`. If these counted as reads, frames would save `z` even where it
        certainly has a value, and a valid spec would have more states.
        """
        for reader, names in self._earlier_reads.items():
            for name in names - reader.live:  # liveness has found the others
                starts = [Node(unbind.successors) for unbind in unbinds if name in unbind.writes]
                if reader in reachable(Node(starts), lambda node, name=name: name in node.writes):
                    yield name

    def _compute_liveness(self) -> None:
        for node in self.nodes if self.process.nested else ():
            node.reads = self.process.with_captured(node.reads)
        is_changed = True
        while is_changed:
            is_changed = False
            for node in reversed(self.nodes):
                live = set[str]().union(*(successor.live for successor in node.successors))
                # A store that will be left out must not keep its operands live.
                if not isinstance(node, OptionalStore) or node.live_writes():
                    live = (live - node.writes) | node.reads
                is_changed |= live != node.live
                node.live = live

    # --- Statements.

    def _run(self, code: Sequence[ast.stmt], follow: Node | None) -> Node:
        """Return the first of a chain of nodes for simple statements."""
        if not code:
            return Run([follow] if follow else [], (), follow)
        for statement in reversed(code):
            follow = _with_accesses(Run([follow] if follow else [], [statement], follow), statement)
        return cast("Node", follow)

    def _block(self, block: Sequence[ast.stmt], follow: Node, context: _Context) -> Node:
        """Return the entry of a block that continues at `follow`."""
        key = (*block, follow, context)  # an arm that split tests share has its locations once
        if key not in self._blocks:
            if len(self._blocks) > MAX_STATEMENTS:
                self.reject_size()
            for statement in reversed(_merged(block)):
                follow = self._statement(statement, follow, context)
            self._blocks[key] = follow
        return self._blocks[key]

    def _statement(self, node: ast.stmt, follow: Node, context: _Context) -> Node:
        """Return the entry of a statement that continues at `follow`."""
        match node:
            case flat.Suspend(line, label, chain, value):
                throws = self._throws(line, context)
                wait = Wait([follow, *throws.values()], label, line, chain, throws, context.loops)
                # The label is read before the `Wait`, so that the frame need not save its names.
                return _with_accesses(self._run((), wait), value)
            case flat.Inlined(_, function, code, result, earlier_reads):
                inner = replace(context, result=result, jumps={ast.Return: lambda: follow})
                self._calls[call := Region([self._block(code, follow, inner)], follow)] = function
                self._earlier_reads[call] = earlier_reads
                return call
            case flat.Unbind(line, names):
                return Unbind([follow], line, writes={*names})
            # Within a kept statement, `_whole` has already made a way out for it.
            case flat.Throw() if node in context.jumps:
                return context.jumps[node]()
            case flat.Throw(line, None, value, statement):
                # The `raise` that a `with` or a computed `except` expands to only passes it on.
                is_written = not is_generated(statement) or origin_of(statement) is not None
                place = _written_line(statement, line) if is_written else None
                variable = cast("ast.Name", value).id
                target = self._reraise(context.handled, variable, line, context)
                if target is self.stopped:  # No `yield` follows, so no frame is renumbered.
                    target = self._run((), target)
                return self._noted(target, context.handled, place, context, source=variable)
            case flat.Throw(line, error, value, statement):
                target = self._raise(cast("Error", error), value, line, context)
                self._noted(target, cast("Error", error), _written_line(statement, line), context)
                throw = _with_accesses(self._run((), target), value)
                self._earlier_reads[throw] = read_names(statement)  # its cause is left out
                return throw
            case flat.Protected(line, body, errors):
                run, variable = self._whole(body, follow, context), context.variable
                handlers = {error: context.catch(error) for error in errors}
                # An exception may precede every assignment.
                caught = Node([*handlers.values()], writes={variable} if variable else set())
                self._note_unbinding(body, [caught])
                clauses = {error: context.clause_for(error) for error in errors}
                return Protected([run, caught], line, run, variable, handlers, clauses)
            case flat.Catch():
                return Region([self._catch(node, follow, context)], follow)
            case flat.Cleanup():
                return Region([self._cleanup(node, follow, context)], follow)
            case ast.Expr(ast.Constant()) | ast.Pass():
                return follow
            case ast.Return() | ast.Break() | ast.Continue():
                return self._run(self._before_jump(node, context), context.jumps[type(node)]())
            case ast.Raise():
                return self._run([node], None)
            case _ if not isinstance(node, ast.Match) and not hasattr(node, "body"):
                return self._run([node], follow)
            case ast.If() | ast.Match() | ast.While() if any(escapes(node)) or any(
                isinstance(part, flat.Statement) for part in walk(node)
            ):
                return self._compound(node, follow, context)
            case _:
                return self._whole([node], follow, context)

    def _before_jump(self, node: ast.stmt, context: _Context) -> list[ast.stmt]:
        """Return the statement that evaluates the value of a `return`, if one is needed."""
        if not isinstance(node, ast.Return):
            return []
        value = node.value or self.module.expression(node.lineno, "None")
        if context.result is not None:
            return self.module.statements(node.lineno, "$0 = $1", context.result, value)
        if isinstance(value, ast.Constant) or hasattr(value, "is_receiver"):
            return []
        return self.module.statements(node.lineno, f"{self.module.fresh('_result')} = $0", value)

    def _whole(self, block: list[ast.stmt], follow: Node, context: _Context) -> Run:
        """Return one `Run` for statements that are emitted as they are.

        Their insides get nodes too, but only for the analysis of liveness.
        """
        module, line, kept = self.module, block[0].lineno, clone(block)
        # The way out that each jump of the copy takes: all `return`s share one, as do all `break`s
        # and all `continue`s, while each `Throw` has its own.
        kinds = {
            copy: jump if isinstance(jump, flat.Throw) else type(jump)
            for jump, copy in zip(_jumps(block), _jumps(kept), strict=True)
        }
        # An `__exit__` runs after a jump has begun, and cancels it by raising. So the value of a
        # `return` is pending until the kept statements have been left.
        managers = of_type(walk(*kept), ast.With)
        is_cancellable = any(any(escapes(manager)) for manager in managers)
        result, commit = context.result, list[ast.stmt]()
        if is_cancellable and result is not None:
            pending = module.fresh("_pending")
            commit = module.statements(line, f"$0 = {pending}", result)
            result = module.statement(line, f"{pending} = 0").targets[0]
        # Each way out gets a node of its own, which is unreachable if the code never takes it.
        entry = after = self._run((), follow)
        exits: dict[_JumpKind, Node] = {}
        for kind in dict.fromkeys(kinds.values()):
            if isinstance(kind, type):
                target = context.jumps[kind]()
            else:
                target = self._statement(kind, follow, context)
            exits[kind] = self._run(commit if kind is ast.Return else (), target)
        jumps = {kind: partial(exits.__getitem__, kind) for kind in exits}
        inner = replace(context, result=result, jumps=jumps)
        for node in reversed(block):
            is_compound = isinstance(node, ast.Match) or hasattr(node, "body")
            entry = (self._compound if is_compound else self._statement)(node, entry, inner)
        if not kinds:
            return Run([entry], kept, after)
        words = {kind: getattr(kind, "__name__", "raise").lower() for kind in exits}
        flags = {kind: module.fresh(f"_{word}") for kind, word in words.items()}
        code = self._with_flags(kept, kinds, flags, inner, is_cancellable=is_cancellable)
        return Run([entry], code, after, {flag: exits[kind] for kind, flag in flags.items()})

    def _with_flags(
        self,
        kept: list[ast.stmt],
        kinds: Mapping[ast.stmt, _JumpKind],
        flags: Mapping[_JumpKind, str],
        context: _Context,
        *,
        is_cancellable: bool,
    ) -> list[ast.stmt]:
        """Return kept statements in which each jump sets its flag and breaks out of them.

        The step then tests the flags, and goes on at the target of the jump:

            for job in self.jobs:          _return = False
                if job > 1:                for job in self.jobs:
                    return           ->        if job > 1:
                                                   _return = True
                                                   break
        """
        module, line = self.module, kept[0].lineno
        reset = "\n".join(f"{flag} = False" for flag in flags.values())
        outer = kept[0]
        # A `break` needs a loop to leave, so other code is put in one that runs once.
        if len(kept) > 1 or not isinstance(outer, ast.For) or outer.orelse:
            once = module.statement(line, f"for {module.fresh('_once')} in $range(1): 0")
            outer = edited(once, body=kept)
        replacements: dict[ast.AST, list[ast.stmt]] = {}
        for jump, kind in kinds.items():
            leave = module.statements(jump.lineno, f"{flags[kind]} = True; break")
            replacements[jump] = [*self._before_jump(jump, context), *leave]
        for node in walk(outer)[1:]:
            if getattr(node, "finalbody", None):  # it can cancel a jump whose flag is already set
                for jump in (jump for jump in escapes(node) if jump in kinds):
                    problem = "a `try` that has a `finally` cannot be left by a jump here"
                    module.reject(jump, problem, "set a local, and jump after the `try`")
            if isinstance(node, ast.For | ast.While) and not kinds.keys().isdisjoint(walk(node)):
                # The `break` of a jump leaves only this inner loop, so pass it on.
                test = " or ".join(flags.values())
                replacements[node] = [node, module.statement(line, f"if {test}: break")]
            # Where a `try` or a `with` has swallowed the exception, no jump is under way.
            if is_cancellable and isinstance(node, ast.With):
                replacements[node] = [node, *module.statements(line, reset)]
            elif is_cancellable and isinstance(node, ast.ExceptHandler):
                node.body[:0] = module.statements(line, reset)
        substitute(outer, replacements)
        return [*module.statements(line, reset), outer]

    def _compound(self, node: ast.stmt, follow: Node, context: _Context) -> Node:
        """Return the entry of a Python statement with blocks.

        A `for`, a `with` or a `try` occurs only in kept code, so its nodes are never emitted.
        """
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
                return self._loop(node, None if is_endless(node) else test, (), follow, context)
            case ast.For(target, items):
                bind = self.module.statements(node.lineno, "$0 = None", target)
                header = self._loop(node, ast.Constant(None), bind, follow, context)
                return _with_accesses(Node([header]), items)
            case ast.With(items, body):
                # A context manager may suppress an exception, and so skip any assignment.
                entry = Node([self._block(body, follow, context), follow])
                self._note_unbinding(body, [follow])
                for item in reversed(items):
                    entry = _with_accesses(Node([entry]), item)
                return entry
            case _:
                # An exception may precede every assignment of the body.
                node = cast("ast.Try", node)
                final = self._block(node.finalbody, follow, context)
                body = self._block([*node.body, *node.orelse], final, context)
                handlers = [self._kept_handler(each, final, context) for each in node.handlers]
                unwinding = self._block(node.finalbody, Node([]), context)
                self._note_unbinding(node.body, [*handlers, unwinding])
                self._note_unbinding([*node.handlers, *node.orelse], [unwinding])
                return Node([body, *handlers, unwinding])

    def _kept_handler(self, node: ast.ExceptHandler, follow: Node, context: _Context) -> Node:
        """Return the entry of a real `except`, whose name is unassigned once it has been left."""
        exits = [follow]

        def record(jump: Callable[[], Node]) -> Node:
            exits.append(jump())
            return exits[-1]

        jumps = {kind: partial(record, jump) for kind, jump in context.jumps.items()}
        body = self._block(node.body, follow, replace(context, jumps=jumps))
        reached = reachable(body, exits.__contains__)
        self._note_unbinding([node], [target for target in exits if target in reached])
        caught = Node([body], writes={*bound_names([node])})
        return _with_accesses(caught, node.type) if node.type else caught

    def _note_unbinding(self, code: Sequence[ast.AST], targets: list[Node]) -> None:
        """Record that the real handlers in `code` may unbind their names on the way to `targets`.

        No edge leads to the new node: a longer path could renumber the frames of saved traces.
        """
        names = bound_names(of_type(walk(*code), ast.ExceptHandler))
        self._handler_exits.append(Unbind(targets, self.process.line, writes={*names}))

    def _loop(
        self,
        node: ast.For | ast.While,
        test: ast.expr | None,
        advance: Sequence[ast.stmt],
        follow: Node,
        context: _Context,
    ) -> Loop:
        """Return the header of a loop, endless without `test`; `advance` begins an iteration."""
        loop = Loop([], node.lineno, test, follow, context.loops)
        loops = (*context.loops, loop)
        # A loop over a live collection has `checks` before each further test.
        again = self._block(getattr(node, "checks", ()), loop, replace(context, loops=loops))
        jumps = {**context.jumps, ast.Break: lambda: follow, ast.Continue: lambda: again}
        if hasattr(node, "is_server"):
            self._servers.append(loop)
        inner = replace(context, jumps=jumps, loops=loops)
        loop.successors.append(self._run(advance, self._block(node.body, again, inner)))
        if test is not None:
            _with_accesses(loop, test).successors.append(self._block(node.orelse, follow, context))
        return loop

    # --- Exceptions.

    def _store(self, name: str | None, value: ast.expr, line: int, follow: Node) -> Node:
        """Return a node that leaves an exception in the local `name`, if there is one."""
        if name is None:
            return follow
        code = self.module.statements(line, f"{name} = $0", value)
        return _with_accesses(OptionalStore([follow], code, follow), code[0])

    def _raise(self, error: Error, value: ast.expr, line: int, context: _Context) -> Node:
        """Return the jump to the handler of `error`, or a real `raise` if nothing catches it."""
        if not is_caught(error, context.blocks):  # reported here, before any cleanup
            return self._run(self.module.statements(line, "raise $0", value), None)
        return self._store(context.variable, value, line, context.catch(error))

    def _reraise(self, error: Error, variable: str, line: int, context: _Context) -> Node:
        """Return the node that passes the exception in `variable` on to the enclosing `try`."""
        exceptions = self.process.exceptions
        # To report the object itself, every state on the way would have to hold it.
        value = variable
        if not is_caught(error, context.blocks) and not exceptions.has_constructor(error):
            value = f"{exceptions.reference(error)}('raised again, and not caught')"
        target = self._raise(error, self.module.expression(line, value), line, context)
        return self._noted(target, error, None, context, source=variable)

    def _throws(self, line: int, context: _Context) -> dict[str, Node]:
        """Return where each exception that is thrown into the process leads from a location."""
        targets: dict[str, Node] = {}
        for name, (error, value) in self.thrown.items():
            target = self._raise(error, value, line, context)
            victim = self.process.name
            targets[name] = self._noted(target, error, ("", line), context, victim=victim)
        return targets

    def _noted(
        self,
        target: Node,
        error: Error,
        place: CodeLine | None,
        context: _Context,
        *,
        source: str = "",
        victim: str = "",
    ) -> Node:
        """Attach a note to the result of `_raise`, and return it.

        A node of its own for the note would renumber the frames, which stored files name.
        """
        if target is not self.stopped:  # the only one that is shared
            handler = context.clause_for(error) if is_caught(error, context.blocks) else None
            variable = context.variable or ""
            target.note = RaiseNote(error.__name__, place, handler, variable, source, victim)
        return target

    def _catch(self, node: flat.Catch, follow: Node, context: _Context) -> Node:
        """Return the entry of a `try` with `except`; each handler is built on demand."""

        @cache
        def handle(handler: ast.ExceptHandler, error: Error) -> Node:
            body = self._block(handler.body, follow, replace(context, handled=error))
            value = self.module.expression(handler.lineno, node.variable)
            return self._store(handler.name, value, handler.lineno, body)

        @cache
        def catch(error: Error) -> Node:
            for handler, clause in zip(node.handlers, node.block.clauses, strict=True):
                if issubclass(error, clause.classes):
                    # Where a bare `raise` leads depends on the class, so a handler that has one is
                    # copied for each class. Any other is shared.
                    throws = of_type(walk(handler), flat.Throw)
                    is_copied = any(is_name(throw.value, node.variable) for throw in throws)
                    return handle(handler, error if is_copied else BaseException)
            return self._reraise(error, node.variable, node.lineno, context)

        blocks = (*context.blocks, node.block)
        clauses = tuple(
            _ExceptClause(clause.classes, _written_line(handler.type or handler, handler.lineno))
            for handler, clause in zip(node.handlers, node.block.clauses, strict=True)
        )
        inner = replace(
            context, catch=catch, variable=node.variable, blocks=blocks, clauses=clauses
        )
        return self._block(node.body, self._block(node.orelse, follow, context), inner)

    def _cleanup(self, node: flat.Cleanup, follow: Node, context: _Context) -> Node:
        """Return the entry of a `try` with `finally`, which is copied for each way out."""
        module, line = self.module, node.lineno

        @cache
        def leave(kind: _JumpKind) -> Node:
            code: list[ast.stmt] = []
            if kind is ast.Return and context.result is not None:
                code = module.statements(line, f"$0 = {node.pending}", context.result)
            return self._block(node.finalbody, self._run(code, context.jumps[kind]()), context)

        @cache
        def catch(error: Error) -> Node:
            after = self._reraise(error, node.variable, line, context)
            return self._block(node.finalbody, after, context)

        inner = replace(
            context,
            result=context.result and module.statement(line, f"{node.pending} = 0").targets[0],
            jumps={kind: partial(leave, kind) for kind in context.jumps},
            catch=catch,
            variable=node.variable,
            blocks=(*context.blocks, node.block),
            clauses=(),
        )
        normal = self._block(node.finalbody, follow, context)
        return Region([self._block(node.body, normal, inner)], normal)


def _written_line(node: ast.AST, line: int) -> CodeLine:
    """Return where the user wrote `node`, which is on `line` of the expanded module."""
    origin = next(filter(None, map(origin_of, ast.walk(node))), None)
    if origin is None or origin.path.startswith(BUNDLED_COMPONENTS):
        return "", line
    return origin.path, origin.line


def _with_accesses(node: Node, syntax: ast.AST) -> Node:
    """Record what a simple statement or an expression reads and writes, and return `node`."""
    node.writes.update(bound_names(free_names(syntax)))
    node.reads |= read_names(syntax)
    return node


def _jumps(block: Sequence[ast.stmt]) -> list[ast.stmt]:
    """Return the jumps that leave some kept statements."""
    throws = of_type(walk(*block), flat.Throw)
    return [*(jump for statement in block for jump in escapes(statement)), *throws]


def _merged(block: Sequence[ast.stmt]) -> list[ast.stmt]:
    """Join neighbouring protected statements, since each real `try` gets a copy of the handlers."""
    merged: list[ast.stmt] = []
    for node in block:
        match merged, node:
            # The first must bind no name, or a handler would see the old values live.
            case [*_, flat.Protected(line, first, errors)], flat.Protected(_, second, others) if (
                errors == others
                and not _jumps([*first, *second])
                and not any(bound_names(walk(merged[-1])))
            ):
                merged[-1] = flat.Protected(line, [*first, *second], errors)
            case _:
                merged.append(node)
    return merged
