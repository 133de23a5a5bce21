"""Turn a part of a control-flow graph back into structured code: the body of one step.

`members` calls `StepEmitter.step` with the node at which a location resumes. The code follows the
graph from there, and each path ends at the next location by storing its frame and returning.

    while self.count < 3:            self.count += 1                  # the step from "add"
        yield "add"                  if self.count < 3:
        self.count += 1        ->        self.run = run__at__add(); return
    self.done = True                 self.done = True
                                     self.run = run__at__done(); return

Python has no `goto`, and a step may begin in the middle of a loop. So a jump is replaced by a copy
of the code at its target (tail duplication), with two exceptions. Where the arms of a branch meet,
the code is emitted once, after the branch. And a loop that can repeat without a `yield` becomes a
real `while`, whose jumps are `break` and `continue`. Every other cycle passes a `yield`, so the
copying ends. Above, each iteration yields, and the loop has become an `if`.

Copies can grow exponentially. A step that exceeds its budget is emitted again as a `while True:`
that dispatches on a block number, with a block for each node at which paths join.
"""

from __future__ import annotations

import ast
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Final, cast

from modelcheck.loader.syntax.processes import control_flow as flow
from modelcheck.loader.syntax.processes.generators import is_irrefutable
from modelcheck.loader.syntax.processes.templates import clone, edited

_COPY_BUDGET: Final = 3000
"""The statements that a process may have with copies; each step may always have a tenth of them."""


class _TooManyCopies(Exception):
    """Abandons a step that has exceeded its budget of copies."""


@dataclass
class _OpenLoop:
    """A `while` that is being emitted, with the flags of the outer loops that it continues."""

    header: flow.Loop
    flags: dict[flow.Node, str] = field(default_factory=dict[flow.Node, str])
    has_break: bool = False


class StepEmitter:
    """Emits the steps of one graph.

    `ends` has the line and the template of the code that ends a step at a node, and `unassigned`
    is the template of the value of an unassigned local.
    """

    def __init__(
        self, graph: flow.ProcessGraph, ends: Mapping[flow.Node, tuple[int, str]], unassigned: str
    ) -> None:
        self.graph, self.module = graph, graph.module
        self._ends, self._unassigned = ends, unassigned
        self._reachable, self._emitted = {*graph.nodes}, 0
        self._limit = _COPY_BUDGET
        self._counter = ""
        """The local with the number of the next block, while a dispatch loop is emitted."""
        self._numbers: dict[flow.Node, int] = {}
        self._in_degrees = Counter(x for node in graph.nodes for x in node.successors)

    def step(self, start: flow.Node) -> list[ast.stmt]:
        """Return the code from `start` on. Raises: `SpecError` (MC380) once there is too much."""
        before = self._emitted
        self._limit = max(_COPY_BUDGET, before + _COPY_BUDGET // 10)
        try:
            return self._block(start, None, [])[0]
        except _TooManyCopies:
            self._emitted = before
            return self._dispatch_loop(start)

    def _dispatch_loop(self, start: flow.Node) -> list[ast.stmt]:
        """Return the code from `start` on without copies: a block wherever paths join."""
        module, line = self.module, self.graph.process.line
        self._counter, self._numbers = module.fresh("_block"), {start: 0}
        blocks: list[ast.stmt] = []
        # Emitting a block numbers the targets of its jumps, which then need blocks too.
        while pending := [*self._numbers][len(blocks) :]:
            for node in pending:
                test = module.statement(line, f"if {self._counter} == {len(blocks)}: pass")
                blocks.append(edited(test, body=self._block(node, None, [], is_entry=True)[0]))
        setup, loop = module.statements(line, f"{self._counter} = 0\nwhile True: pass")
        self._counter = ""
        return [setup, edited(loop, body=blocks)]

    def _block(
        self,
        node: flow.Node | None,
        stop: flow.Node | None,
        loops: list[_OpenLoop],
        *,
        is_entry: bool = False,
    ) -> tuple[list[ast.stmt], bool]:
        """Return the code from `node` up to `stop`, and whether control can fall through to `stop`.

        `stop` is where the caller goes on emitting, and `loops` are the real `while`s around the
        code. `is_entry` begins a block of the dispatch loop, which must not jump to itself.
        """
        code: list[ast.stmt] = []
        while node in self._reachable and node is not None:  # pyright: ignore[reportUnnecessaryComparison]
            if node is stop:
                return code, True
            if not is_entry and (jump := self._jump(node, loops)):
                return code + jump, False
            is_entry = False
            self._count(node)
            if node.note is not None:  # The IR ignores it, and `protect_guards` makes it a call.
                code.append(self.module.statement(self.graph.process.line, "pass"))
                vars(code[-1])["note"] = node.note
            match node:
                case flow.Region():
                    block, falls = self._block(node.successors[0], node.follow, loops)
                    code += block
                    node = node.follow if falls else None
                case flow.Protected():
                    block, falls = self._try(node, stop, loops)
                    return code + block, falls
                case flow.Unbind():
                    for name in node.live_writes():
                        code += self.module.statements(node.line, f"{name} = {self._unassigned}")
                    node = node.successors[0]
                case flow.OptionalStore() if not node.live_writes():
                    node = node.follow
                case flow.Run():
                    code += map(clone, node.code)
                    if node.exits:
                        code += self._dispatch(node.exits, node.code[-1].lineno, loops)
                    node = node.follow
                case flow.Loop() if not self._counter and _is_cyclic(node):
                    node = self._while(node, code, loops)
                case flow.Loop(test=None):
                    node = node.successors[0]
                case flow.Loop(test=ast.expr() as test):
                    choice = self.module.statement(node.line, "if $0: 0", test)
                    node = self._branch(choice, node.successors, node.follow, code, loops)
                case _:
                    node = cast("flow.Branch", node)
                    choice = _header(node.statement)
                    join = _join(node, stop, loops)
                    node = self._branch(choice, node.arms, join, code, loops)
        return code, False

    def _count(self, node: flow.Node) -> None:
        """Charge a node to the budget of the step, and to the limit of the process."""
        if isinstance(node, flow.Run):
            self._emitted += len(node.code)
        elif not isinstance(node, flow.Unbind):
            self._emitted += 1
        if self._emitted > flow.MAX_STATEMENTS:
            self.graph.reject_size()
        if self._emitted > self._limit and not self._counter:
            raise _TooManyCopies

    def _try(
        self, node: flow.Protected, stop: flow.Node | None, loops: list[_OpenLoop]
    ) -> tuple[list[ast.stmt], bool]:
        """Return a real `try`, then the handlers and the code that follows, as `_block` does.

        An `except` only sets a flag, which an `if` after the `try` tests to run the handler.
        """
        module, line, exceptions = self.module, node.line, self.graph.process.exceptions
        flags = {
            target: module.fresh("_caught") for target in dict.fromkeys(node.handlers.values())
        }
        lines = [*(f"{flag} = False" for flag in flags.values()), "try: pass"]
        for error, target in node.handlers.items():
            # Python unbinds the name after `as` at the end of its clause, so it is copied.
            is_read = node.variable in target.live
            binding = (
                f" as {node.variable}_: {node.variable} = {node.variable}_;" if is_read else ":"
            )
            lines.append(f"except {exceptions.reference(error)}{binding} {flags[target]} = True")
        code = module.statements(line, "\n".join(lines))
        for clause, error in zip(cast("ast.Try", code[-1]).handlers, node.handlers, strict=True):
            vars(clause).update(handler=node.clauses[error], variable=node.variable)
        code[-1] = edited(code[-1], body=[*map(clone, node.body.code)])
        rest, falls = self._block(node.body.follow, stop, loops)
        rest[:0] = self._dispatch(node.body.exits, line, loops)
        for target, flag in flags.items():
            handler, handler_falls = self._block(target, stop, loops)
            test = module.statement(line, f"if {flag}: pass")
            test.body, falls = handler or test.body, falls or handler_falls
            rest = [edited(test, orelse=rest)] if handler_falls else [test, *rest]
        return code + rest, falls

    def _jump(self, node: flow.Node, loops: list[_OpenLoop]) -> list[ast.stmt]:
        """Return the code that ends the step or an iteration at `node`, if one ends there."""
        if node in self._ends:
            return self.module.statements(*self._ends[node])
        if self._counter and self._in_degrees[node] > 1:
            number = self._numbers.setdefault(node, len(self._numbers))
            template = f"{self._counter} = {number}; continue"
            return self.module.statements(self.graph.process.line, template)
        if not loops:
            return []
        inner = loops[-1]
        if node is inner.header:
            template = "continue"
        elif node is inner.header.follow:
            template, inner.has_break = "break", True
        elif any(node is outer.header for outer in loops):
            # Python cannot continue an outer loop: leave the inner one with a flag set.
            template = f"{inner.flags.setdefault(node, self.module.fresh('_again'))} = True; break"
        else:
            return []
        return self.module.statements(inner.header.line, template)

    def _dispatch(
        self, exits: dict[str, flow.Node], line: int, loops: list[_OpenLoop]
    ) -> Iterator[ast.stmt]:
        """Yield a test of each flag, with the code that follows if it is set."""
        for flag, target in exits.items():
            if code := self._block(target, None, loops)[0]:
                test = self.module.statement(line, f"if {flag}: 0")
                test.body = code
                yield test

    def _branch(
        self,
        choice: ast.If | ast.Match,
        arms: list[flow.Node],
        follow: flow.Node,
        code: list[ast.stmt],
        loops: list[_OpenLoop],
    ) -> flow.Node | None:
        """Append `choice` with the code of its arms, and return the node that comes next."""
        blocks, falls = zip(*(self._block(arm, follow, loops) for arm in arms), strict=True)
        bodies = [block or self.module.statements(choice.lineno, "pass") for block in blocks]
        code.append(choice)
        if isinstance(choice, ast.If):
            choice.body, choice.orelse = bodies[0], blocks[1]
            return follow if any(falls) else None
        for case, body in zip(choice.cases, bodies, strict=True):
            case.body = body
        last = choice.cases[-1]
        is_total = last.guard is None and is_irrefutable(last.pattern)
        return follow if any(falls) or not is_total else None

    def _while(
        self, header: flow.Loop, code: list[ast.stmt], loops: list[_OpenLoop]
    ) -> flow.Node | None:
        """Append a loop that can repeat within a step, and return the node that comes next."""
        module, line, own = self.module, header.line, _OpenLoop(header)
        inner, loop = [*loops, own], module.statement(line, "while True: pass")
        loop.body = self._block(header.successors[0], header, inner)[0] or loop.body
        if header.test is not None and header.successors[1] is header.follow:
            loop.test, own.has_break = clone(header.test), True
        elif header.test is not None:
            leave = module.statement(line, "if not $0: pass", header.test)
            leave.body = self._block(header.successors[1], None, inner)[0] or leave.body
            loop.body.insert(0, leave)
        code += (module.statement(line, f"{flag} = False") for flag in own.flags.values())
        code.append(loop)
        code += self._dispatch({flag: node for node, flag in own.flags.items()}, line, loops)
        return header.follow if own.has_break else None


def _join(branch: flow.Branch, stop: flow.Node | None, loops: list[_OpenLoop]) -> flow.Node:
    """Return where the arms meet: `stop` after an early exit to it, which then needs no copy.

    Either choice keeps the meaning, except that a `match` may have no arm to take.
    """
    if stop is None or isinstance(branch.statement, ast.Match):
        return branch.follow
    barriers = {branch.follow, stop, *(loop.header for loop in loops)}
    for arm in branch.arms:
        path = flow.reachable(arm, lambda node: flow.is_wait(node) or node in barriers)
        if stop in path and branch.follow not in path:
            return stop
    return branch.follow


def _is_cyclic(loop: flow.Loop) -> bool:
    """Return whether an iteration can lead to the next one without a `yield`."""
    barriers = (loop, *loop.enclosing)
    body = loop.successors[0]
    return loop in flow.reachable(body, lambda node: flow.is_wait(node) or node in barriers)


def _header(choice: ast.If | ast.Match) -> ast.If | ast.Match:
    """Return a copy of a statement without its blocks."""
    if isinstance(choice, ast.If):
        return edited(choice, test=clone(choice.test))
    return clone(edited(choice, cases=[edited(case, body=[]) for case in choice.cases]))
