"""Emit the frames, the field, the actions and the query methods of one process.

    yield "swap"                 def increment_swap(self, t):
    if self.counter == seen:         require(isinstance(self.increment[t], increment__at__swap))
        return              ->       seen = ...  # from the frame
    yield "read"                     if self.counter == seen:
                                         self.increment[t] = increment__at__done(); return
                                     self.increment[t] = increment__at__read()

An action runs the graph from a `yield` to the next ones. A jump is replaced by a copy of the code
at its target, unless it closes a cycle or the enclosing block ends there.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator
from copy import deepcopy
from dataclasses import dataclass, field
from typing import Final, NamedTuple, cast

from modelcheck.lang.processes import DONE, START, STOPPED, Site
from modelcheck.loader.errors.loading import InvalidDecoratorArguments
from modelcheck.loader.errors.processes import InvalidLabel
from modelcheck.loader.syntax.processes import control_flow as flow
from modelcheck.loader.syntax.processes import generators
from modelcheck.loader.syntax.traversal import bound_names, walk
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.quoting import did_you_mean, quote_names

_MAX_STATEMENTS: Final = 3000
"""The most statements that are emitted for one process, since copies can grow exponentially."""


def query_name(process: str, *words: str) -> str:
    """Return the name of the method for an operation on a process, such as `at` with a label."""
    return "_".join(("", process, *words))


def label_hint(label: str, labels: Iterable[str]) -> str:
    known = sorted(labels)
    return did_you_mean(label, known) or f"its labels are {quote_names(known)}"


class _Frame(NamedTuple):
    """A location: the name of its class, the locals that it saves, and where it resumes."""

    label: str
    line: int
    resume: flow.Node | None = None
    saved: tuple[str, ...] = ()
    chain: tuple[Site, ...] = ()
    name: str = ""


@dataclass
class _OpenLoop:
    """A `while` that is being emitted, with the flags of the outer loops that it continues."""

    header: flow.Loop
    flags: dict[flow.Node, str] = field(default_factory=dict[flow.Node, str])
    has_break: bool = False


class ProcessEmitter:
    """Generates the code of a process, with queries for all of `labels` and `local_names`."""

    def __init__(self, graph: flow.ProcessGraph, labels: list[str], local_names: list[str]) -> None:
        self.graph, self.editor, self.line = graph, graph.editor, graph.function.lineno
        self._reachable, self._emitted = {*graph.nodes}, 0
        self._read_decorator(labels)
        name, me = graph.name, graph.identifier
        self._place = f"self.{name}[{me}]" if me else f"self.{name}"
        self._frame = self.editor.fresh("frame")
        self._frames: dict[flow.Node | str, _Frame] = {}
        if not _begins_at_yield(graph.function):
            self._add_frame(START, _Frame(START, self.line, graph.entry))
        for wait in graph.waits:  # in source order, so one at which the process begins is first
            saved, line = tuple(graph.saved(wait)), wait.chain[-1].line
            self._add_frame(wait, _Frame(wait.label, line, wait.successors[0], saved, wait.chain))
        if graph.end in self._reachable:
            self._add_frame(graph.end, _Frame(DONE, graph.function.end_lineno or self.line))
        self._add_frame(STOPPED, _Frame(STOPPED, self.line))
        self._initial = f"{next(iter(self._frames.values())).name}()"
        steps = dict.fromkeys(frame.label for frame in self._frames.values() if frame.resume)
        self.members: list[ast.AnnAssign | ast.FunctionDef] = [
            self._field(),
            *map(self._action, steps),
            *map(self._at, labels),
            *map(self._local, local_names),
            self._query(["restart"], " -> None", f"{self._place} = {self._initial}"),
            self._query(["stop"], " -> None", f"{self._place} = {self._frames[STOPPED].name}()"),
        ]

    def _read_decorator(self, known: list[str]) -> None:
        function, editor = self.graph.function, self.editor
        decorator = cast("ast.expr", generators.process_decorator(function, editor))
        call = decorator if isinstance(decorator, ast.Call) else ast.Call(decorator, [], [])
        options = {keyword.arg: keyword.value for keyword in call.keywords}
        self.ids, self._fair = next(iter(call.args), None), options.pop("fair", None)
        unfair = options.pop("unfair", ast.Tuple([]))
        labels = [getattr(x, "value", None) for x in getattr(unfair, "elts", [unfair, None])]
        if options or call.args[1:] or not all(isinstance(label, str) for label in labels):
            problem = "`@process` takes identifiers, `fair`, and a tuple of literals as `unfair`"
            hint = 'write `@process(Thread, fair="weak", unfair=("idle",))`'
            span = editor.source.span(decorator)
            raise SpecError(InvalidDecoratorArguments(problem, hint, span=span))
        self._unfair = cast("list[str]", labels)
        for label in (x for x in self._unfair if x not in known):
            problem = f"`{function.name}` has no label `{label}`"
            editor.reject(unfair, problem, label_hint(label, known), InvalidLabel)
        if len(function.decorator_list) > 1:
            editor.reject(function, "a process cannot have another decorator", "remove the other")
        declared = generators.parameters(function)
        self._type = declared[0].annotation if declared else None
        if len(declared) != len(call.args) or (declared and self._type is None):
            problem = f"the parameters of `{function.name}` do not match its `@process`"
            hint = "write `@process` with `(self)`, or `@process(Thread)` with `(self, t: Thread)`"
            editor.reject(function, problem, hint)
        if self.ids:
            for name in generators.free_names(self.ids):
                if name.id in self.graph.member.owner.members:
                    problem = f"the identifiers depend on the class attribute `{name.id}`"
                    editor.reject(name, problem, "make it a constant at the top level of the file")

    def _add_frame(self, key: flow.Node | str, frame: _Frame) -> None:
        name = self.editor.fresh(f"{self.graph.name}__at__{frame.label}", "__")
        self._frames[key] = frame._replace(name=name)

    def _test(self, value: str, frames: Iterable[_Frame]) -> str:
        names = [frame.name for frame in frames]
        classes = names[0] if len(names) == 1 else f"({', '.join(names)})"
        return f"$isinstance({value}, {classes})" if names else "False"

    # --- Module-level code.

    def frame_classes(self) -> Iterator[ast.stmt]:
        """Yield a check that the identifiers are a collection, and the class of each frame."""
        graph = self.graph
        if self.ids and not self._has_all_values():  # an annotation may never be evaluated
            yield self.editor.statement(self.line, "$element_type($0)", self.ids)
        for frame in self._frames.values():
            lines = [f"@$dataclass(frozen=True)\nclass {frame.name}:\n pass"]
            for name in frame.saved:
                # Quoted, since the annotation of a local may name a later class.
                type_ = graph.annotations.get(name) or graph.bounds.get(name)
                text = "$Any" if type_ is None else repr(ast.unparse(type_)).replace("$", r"\x24")
                lines.append(f" {graph.slots[name].attribute}: {text}")
            yield self.editor.statement(frame.line, "\n".join(lines))

    def layout(self) -> str:
        """Return the template of the process's `ProcessLayout`."""
        graph = self.graph
        locations = ""
        for frame in self._frames.values():
            action = f"{graph.name}_{frame.label}" if frame.resume else None
            details = f"{action!r}, {frame.chain}, {tuple(graph.slots[x] for x in frame.saved)}"
            details = details.replace("Site(", "$Site(").replace("Slot(", "$Slot(")
            locations += f"$Location({frame.label!r}, {frame.name}, {details}), "
        helpers = tuple(dict.fromkeys(bound_names(helper.node for helper in graph.helpers)))
        members = (graph.name, *bound_names(self.members[1:]))
        return (
            f"$ProcessLayout({graph.name!r}, {graph.identifier!r}, __name__, __file__, "
            f"{self.line}, ({locations}), {helpers}, {members})"
        )

    # --- Members.

    def _has_all_values(self) -> bool:
        """Return whether the identifiers are those of their type, as for a sort."""
        return not (self.ids and self._type) or ast.dump(self.ids) == ast.dump(self._type)

    def _field(self) -> ast.AnnAssign:
        union = " | ".join(frame.name for frame in self._frames.values())
        name, me = self.graph.name, self.graph.identifier
        if self.ids is None or self._type is None:
            return self.editor.statement(self.line, f"{name}: {union} = {self._initial}")
        key = "$1" if self._has_all_values() else "$element_type($0, $1)"
        template = f"{name}: $dict[{key}, {union}] = {{{me}: {self._initial} for {me} in $0}}"
        return self.editor.statement(self.line, template, self.ids, self._type)

    def _method(self, line: int, head: str, returns: str, body: str) -> ast.FunctionDef:
        """Return `head(self, identifier)`; in it, `$1` is the identifiers and `$2` the fairness."""
        me = self.graph.identifier
        template = f"{head}(self{f', {me}: $0' if me else ''}){returns}:\n {body}"
        parts = (part or ast.Constant(None) for part in (self._type, self.ids, self._fair))
        return self.editor.statement(line, template, *parts)

    def _query(self, words: list[str], returns: str, body: str) -> ast.FunctionDef:
        me = self.graph.identifier
        if me and words[0] in {"restart", "stop"}:
            body = f"if {me} not in $1: raise $KeyError({me})\n {body}"
        return self._method(self.line, f"def {query_name(self.graph.name, *words)}", returns, body)

    def _at(self, label: str) -> ast.FunctionDef:
        test = self._test(self._place, (x for x in self._frames.values() if x.label == label))
        return self._query(["at", label], " -> $bool", f"return {test}")

    def _local(self, name: str) -> ast.FunctionDef:
        lines = [f"{self._frame} = {self._place}"]
        lines += (
            f"if {self._test(self._frame, [frame])}: return {self._frame}.{name}"
            for frame in self._frames.values()
            if any(self.graph.slots[saved].attribute == name for saved in frame.saved)
        )
        returns = "" if lines[1:] else self._expected_type(name)
        message = (
            f"`{name}` is not live where `{self.graph.name}` waits: "
            "test `at` first, or keep it in a field if the process never reads it again"
        )
        lines.append(f"raise $UnboundLocalError({message!r})")
        return self._query(["local", name], returns, "\n ".join(lines))

    def _expected_type(self, name: str) -> str:
        """Return the result annotation for a local that is never live, from a claim about it."""
        for node in (node for owner in self.graph.cls.mro for node in walk(owner.node)):
            match node:
                case ast.Call(ast.Attribute(attr="local"), [ast.Constant(text), cls]) if (
                    text == name
                ):
                    return f" -> {ast.unparse(cls)!r}"
                case _:
                    pass
        return ""

    def _action(self, label: str) -> ast.FunctionDef:
        graph, editor, me = self.graph, self.editor, self.graph.identifier
        frames = [frame for frame in self._frames.values() if frame.label == label]
        line, fair = frames[0].line, ", fair=$2" if self._fair and label not in self._unfair else ""
        guards = [] if self._has_all_values() else [f"$require({me} in $1)"]
        guards.append(f"$require({self._test(self._place, frames)})")
        if frames[0].saved or frames[1:]:
            guards.append(f"{self._frame} = {self._place}")
            guards.append(f"$require({self._test(self._frame, frames)})")
        head = f"@$action(by={me or graph.name!r}{fair})\ndef {graph.name}_{label}"
        action = self._method(line, head, " -> None", "\n ".join(guards))
        body: list[ast.stmt] = []
        for frame in reversed(frames):
            loads = (f"{x} = {self._frame}.{graph.slots[x].attribute}" for x in frame.saved)
            code = editor.statements(frame.line, "\n".join(loads))
            code += self._block(cast("flow.Node", frame.resume), None, [])[0]
            if body:
                choice = editor.statement(frame.line, f"if {self._test(self._frame, [frame])}: 0")
                choice.body, choice.orelse, code = code, body, [choice]
            body = code
        stored = {*bound_names(node for statement in body for node in walk(statement))}
        for name, annotation in graph.annotations.items():
            if name in stored:
                action.body += editor.statements(line, f"{name}: $0", annotation)
        action.body += body
        return action

    # --- The body of an action.

    def _block(
        self, node: flow.Node | None, stop: flow.Node | None, loops: list[_OpenLoop]
    ) -> tuple[list[ast.stmt], bool]:
        """Return the code from `node` on, and whether its end can be reached, which is `stop`."""
        code: list[ast.stmt] = []
        while node in self._reachable and node is not None:
            if node is stop:
                return code, True
            if jump := self._jump(node, loops):
                return code + jump, False
            self._count(node)
            match node:
                case flow.Call():
                    block, falls = self._block(node.successors[0], node.follow, loops)
                    code += block
                    node = node.follow if falls else None
                case flow.Run():
                    code += deepcopy(node.code)
                    if node.exits:
                        code += self._dispatch(node.exits, node.code[-1].lineno, loops)
                    node = node.follow
                case flow.Loop() if _is_cyclic(node):
                    node = self._while(node, code, loops)
                case flow.Loop(test=None):
                    node = node.successors[0]
                case flow.Loop(test=ast.expr() as test):
                    choice = self.editor.statement(node.line, "if $0: 0", test)
                    node = self._branch(choice, node.successors, node.follow, code, loops)
                case _:
                    node = cast("flow.Branch", node)
                    choice = deepcopy(node.statement)
                    join = _join(node, stop, loops)
                    node = self._branch(choice, node.arms, join, code, loops)
        return code, False

    def _count(self, node: flow.Node) -> None:
        self._emitted += len(node.code) if isinstance(node, flow.Run) else 1
        if self._emitted > _MAX_STATEMENTS:
            problem = f"`{self.graph.name}` expands to more than {_MAX_STATEMENTS:,} statements"
            hint = (
                "write repeated calls as a loop, and `if`/`else` in place of a nested `return`,"
                " `break` or `continue`"
            )
            self.editor.reject(self.graph.function, problem, hint)

    def _jump(self, node: flow.Node, loops: list[_OpenLoop]) -> list[ast.stmt]:
        """Return the code that ends the step or an iteration at `node`, if one ends there."""
        if frame := self._frames.get(node):
            template = f"{self._place} = {frame.name}({', '.join(frame.saved)}); return"
            return self.editor.statements(frame.line, template)
        if not loops:
            return []
        inner = loops[-1]
        if node is inner.header:
            template = "continue"
        elif node is inner.header.follow:
            template, inner.has_break = "break", True
        elif any(node is outer.header for outer in loops):
            template = f"{inner.flags.setdefault(node, self.editor.fresh('_again'))} = True; break"
        else:
            return []
        return self.editor.statements(inner.header.line, template)

    def _dispatch(
        self, exits: dict[str, flow.Node], line: int, loops: list[_OpenLoop]
    ) -> Iterator[ast.stmt]:
        """Yield a test of each flag, with the code that follows if it is set."""
        for flag, target in exits.items():
            if code := self._block(target, None, loops)[0]:
                test = self.editor.statement(line, f"if {flag}: 0")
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
        bodies = [block or self.editor.statements(choice.lineno, "pass") for block in blocks]
        code.append(choice)
        if isinstance(choice, ast.If):
            choice.body, choice.orelse = bodies[0], blocks[1]
            return follow if any(falls) else None
        for case, body in zip(choice.cases, bodies, strict=True):
            case.body = body
        last = choice.cases[-1]
        is_total = last.guard is None and flow.is_irrefutable(last.pattern)
        return follow if any(falls) or not is_total else None

    def _while(
        self, header: flow.Loop, code: list[ast.stmt], loops: list[_OpenLoop]
    ) -> flow.Node | None:
        """Append a loop that can repeat within a step, and return the node that comes next."""
        editor, line, own = self.editor, header.line, _OpenLoop(header)
        inner, loop = [*loops, own], editor.statement(line, "while True: pass")
        loop.body = self._block(header.successors[0], header, inner)[0] or loop.body
        if header.test is not None and header.successors[1] is header.follow:
            loop.test, own.has_break = deepcopy(header.test), True
        elif header.test is not None:
            leave = editor.statement(line, "if not $0: pass", header.test)
            leave.body = self._block(header.successors[1], None, inner)[0] or leave.body
            loop.body.insert(0, leave)
        code += (editor.statement(line, f"{flag} = False") for flag in own.flags.values())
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
        path = flow.reachable(arm, lambda x: isinstance(x, flow.Wait) or x in barriers)
        if stop in path and branch.follow not in path:
            return stop
    return branch.follow


def _is_cyclic(loop: flow.Loop) -> bool:
    """Return whether an iteration can lead to the next one without a `yield`."""
    barriers = (loop, *loop.enclosing)
    body = loop.successors[0]
    return loop in flow.reachable(body, lambda x: isinstance(x, flow.Wait) or x in barriers)


def _begins_at_yield(function: ast.FunctionDef) -> bool:
    """Return whether only a docstring and `while True:` headers precede a plain `yield`."""
    first = function.body[ast.get_docstring(function) is not None]
    while isinstance(first, ast.While) and getattr(first.test, "value", None) is True:
        first = first.body[0]
    return isinstance(first, ast.Expr) and isinstance(first.value, ast.Yield)
