"""Emit the frames, the field, the actions and the query methods of one process.

This is the third pass. `expansion` makes a `ProcessEmitter` of a graph, and puts its `definitions`
before the class, its `members` in the class and its `layout` after the class. The layout maps the
generated names back to the source, for reports.

Each location becomes a frame class, and the field holds one frame for each instance. Each label
becomes an action, which requires a frame with that label, loads the locals from it, and runs the
code that `steps` emits:

    yield "write"                  @dataclass(frozen=True)
    self.count = seen + 1          class add__at__write:
                                       seen: Any

                             ->    @action(by='t')
                                   def add_write(self, t: Thread) -> None:
                                       require(isinstance(self.add[t], add__at__write))
                                       frame = self.add[t]
                                       require(isinstance(frame, add__at__write))
                                       seen = frame.seen
                                       self.count = seen + 1
                                       self.add[t] = add__at__done(); return

A frame has only live locals, so states that differ in a dead one are equal. Three locations have no
`yield`: "start" if code precedes the first one, "done" if the body can end, and "stopped". A local
that may be read before it is assigned holds a sentinel until then, and each read checks for it.

One frame for each location keeps proofs short: a counter with a dict for each local would need
lemmas to exclude a `KeyError`.

The other members are the methods that `handles` calls, such as `_add_at_write`, `_add_local_seen`
and `_add_stop`, and a counter and an action for each fault budget, such as `crashes=`.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator, Mapping
from itertools import filterfalse
from typing import Final, NamedTuple, cast
from zlib import crc32

from modelcheck.ir.processes import frame_name, label_identifier
from modelcheck.ir.values import local_query
from modelcheck.lang.processes import DONE, FAULTS, START, STOPPED, Site, Slot, ancestry
from modelcheck.loader.errors.loading import InvalidDecoratorArguments
from modelcheck.loader.errors.processes import InvalidLabel
from modelcheck.loader.syntax.processes import control_flow as flow
from modelcheck.loader.syntax.processes import generators, nested_functions
from modelcheck.loader.syntax.processes.steps import StepEmitter
from modelcheck.loader.syntax.processes.templates import clone, edited, literal
from modelcheck.loader.syntax.traversal import (
    all_names,
    bound_names,
    of_type,
    substitute,
    unqualified_name,
    walk,
)
from modelcheck.loader.syntax.variadics import fold_keywords
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.quoting import did_you_mean, quote_names

_MAX_CHAIN: Final = 128
"""A longer chain of `elif` or `|` would exceed the recursion limit of later passes."""


def query_name(process: str, *words: str) -> str:
    """Return the name of the method for an operation on a process, such as `at` with a label."""
    return "_".join(("", process, *map(_word, words)))


def _word(text: str) -> str:
    """Return a part of a name; a checksum keeps apart texts that give the same identifier."""
    name = label_identifier(text)
    return name if name == text else f"{name}_{crc32(ascii(text).encode()):x}"


def action_name(process: str, label: str) -> str:
    return f"{process}_{label_identifier(label)}"


def label_hint(label: str, labels: Iterable[str]) -> str:
    known = sorted(labels)
    return did_you_mean(label, known) or f"its labels are {quote_names(known)}"


def class_attributes_read(process: generators.Function) -> list[str]:
    """Return the attributes of its class that give a process its identifiers or fault budgets."""
    call = generators.decorator_call(process.node, process.module)
    arguments = (*call.args, *(keyword.value for keyword in call.keywords if keyword.arg in FAULTS))
    names = (name.id for argument in arguments for name in generators.free_names(argument))
    return [name for name in names if process.owner and name in process.owner.members]


class _Frame(NamedTuple):
    """A location: the name of its class, the locals that it saves, and where it resumes."""

    label: str
    line: int
    resume: flow.Node | None = None
    saved: tuple[str, ...] = ()
    chain: tuple[Site, ...] = ()
    throws: Mapping[str, flow.Node] = {}
    name: str = ""
    queries: Mapping[str, str] = {}
    """The saved local for each name that `local` can read."""


class ProcessEmitter:
    """Generates the code of a process, with queries for all of `labels` and `local_names`."""

    def __init__(self, graph: flow.ProcessGraph, labels: list[str], local_names: list[str]) -> None:
        self.graph, self.module, self.process = graph, graph.module, graph.process
        process, definition = graph.process, graph.process.function.node
        self.name, self.line, me = process.name, process.line, process.identifier
        self._constants = class_attributes_read(process.function)
        self._read_decorator(labels)
        self._place = f"self.{self.name}[{me}]" if me else f"self.{self.name}"
        self._frame = self.module.fresh("frame")
        self._sentinel = self.module.fresh("_Unassigned")
        self._checks = {x: self.module.fresh(f"_assigned_{x}") for x in sorted(graph.unassigned)}
        self._frames: dict[flow.Node, _Frame] = {}
        if not _begins_at_yield(definition):
            start = _Frame(START, self.line, graph.entry, throws=graph.throws_at_start)
            self._add_frame(flow.Node([]), start)
        for wait in graph.waits:  # in source order, so one at which the process begins is first
            saved, resume = tuple(graph.saved(wait)), wait.successors[0]
            frame = _Frame(wait.label, wait.line, resume, saved, wait.chain, wait.throws)
            self._add_frame(wait, frame)
        if graph.end in graph.nodes:
            is_own = process.function.module is self.module
            last_line = (definition.end_lineno or self.line) if is_own else self.line
            self._add_frame(graph.end, _Frame(DONE, last_line))
        self._add_frame(graph.stopped, _Frame(STOPPED, self.line))
        first, stopped = next(iter(self._frames.values())), self._frames[graph.stopped]
        # No code has run yet, so each local of the first frame is unassigned.
        self._initial = f"{first.name}({f'{self._sentinel}(),' * len(first.saved)})"
        ends = {
            node: (frame.line, f"{self._place} = {frame.name}({', '.join(frame.saved)}); return")
            for node, frame in self._frames.items()
        }
        self._steps = StepEmitter(graph, ends, f"{self._sentinel}()")
        self.labels = [*dict.fromkeys(x.label for x in self._frames.values() if x.resume)]
        """Those that have an action."""
        self.members: list[ast.AnnAssign | ast.FunctionDef] = [
            self._field(),
            *map(self._action, self.labels),
            *map(self._at, labels),
            *map(self._local, local_names),
            self._query(["restart"], " -> None", f"{self._place} = {self._initial}"),
            self._query(["stop"], " -> None", f"{self._place} = {stopped.name}()"),
            *map(self._throw, graph.thrown),
            *(member for option in self.faults for member in self._fault(option)),
        ]
        if self._constants:
            _quote_annotations(self.members)

    def _read_decorator(self, known: list[str]) -> None:
        """Check the `@process`, and record its identifiers, their type, its fairness and faults."""
        function, module, owner = self.process.function
        call = generators.decorator_call(function, module)
        options = {keyword.arg: keyword.value for keyword in call.keywords}
        self.faults = {x: self._qualify(options.pop(x)) for x in FAULTS if x in options}
        self.ids = self._qualify(call.args[0]) if call.args else None
        # The body of the class that defines the constants cannot name that class.
        is_own = call.args and owner is self.process.cls
        self._ids_in_body = self._adopt(call.args[0]) if is_own else None
        self._fair = self._adopt(options.pop("fair")) if "fair" in options else None
        unfair = options.pop("unfair", ast.Tuple([]))
        # Anything but a display of literals gives a `None` here, which is rejected below.
        labels = [getattr(item, "value", None) for item in getattr(unfair, "elts", [unfair, None])]
        if options or len(call.args) > 1 or not all(isinstance(label, str) for label in labels):
            problem = (
                "`@process` takes identifiers, `fair`, a tuple of literals as `unfair`,"
                " `cancels`, `crashes` and `restarts`"
            )
            hint = 'write `@process(Thread, fair="weak", unfair=("idle",))`'
            span = module.source.span(call)
            raise SpecError(InvalidDecoratorArguments(problem, hint, span=span))
        self._unfair = cast("list[str]", labels)
        for label in (label for label in self._unfair if label not in known):
            problem = f"`{function.name}` has no label `{label}`"
            module.reject(unfair, problem, label_hint(label, known), InvalidLabel)
        if len(function.decorator_list) > 1:
            module.reject(function, "a process cannot have another decorator", "remove the other")
        declared = generators.parameters(function)
        annotation = declared[0].annotation if declared else None
        self._type = annotation and self._qualify(annotation)
        if self.ids and not annotation:
            is_sort = self.process.program.find_class(call.args[0], module) is not None
            inferred = self.module.expression(self.line, "$identifier_type($0)", self.ids)
            self._type = self.ids if is_sort else inferred
        if len(declared) != len(call.args) or function.args.vararg or function.args.kwarg:
            problem = f"the parameters of `{function.name}` do not match its `@process`"
            hint = "write `@process` with `(self)`, or `@process(Thread)` with `(self, t: Thread)`"
            module.reject(function, problem, hint)

    def _qualify(self, node: ast.expr) -> ast.expr:
        """Adopt an expression of the class body for use in a method: `N` becomes `Class.N`."""
        owner, root = self.process.function.owner, ast.Expr(clone(node))
        if owner and self._constants:
            names = (name for name in generators.free_names(root) if name.id in owner.members)
            cls = owner.node.name
            substitute(root, {x: self.module.expression(x.lineno, f"{cls}.{x.id}") for x in names})
        return self._adopt(root.value)

    def _adopt(self, node: ast.expr) -> ast.expr:
        return self.process.program.adopt(node, self.process.function.module, self.line)

    def _add_frame(self, key: flow.Node, frame: _Frame) -> None:
        """Name the frame of a location, and find the saved local that each `local` query reads."""
        name = self.module.fresh(frame_name(self.name, frame.label), "__")
        slots, scopes = self.process.slots, self.process.scopes
        visible = (local for local in frame.saved if not scopes[frame.chain].hides(slots[local]))
        # Several calls or loops may have a local of one name. The innermost sorts last, and wins.
        by_depth = sorted(visible, key=lambda local: local_query(slots[local].attribute)[1])
        names = {local: local_query(slots[local].attribute)[0] for local in by_depth}
        queries = {query: local for local, query in names.items() if query}
        self._frames[key] = frame._replace(name=name, queries=queries)

    def _test(self, value: str, frames: Iterable[_Frame]) -> str:
        """Return the template of a test that `value` is one of the frames."""
        names = [frame.name for frame in frames]
        classes = names[0] if len(names) == 1 else f"({', '.join(names)})"
        return f"$isinstance({value}, {classes})" if names else "False"

    # --- Module-level code.

    def identifier_check(self, *, is_after_class: bool) -> Iterator[ast.stmt]:
        """Yield a check of the identifiers against their type, as soon as they can be evaluated."""
        is_due = is_after_class == bool(self._constants)
        if is_due and self.ids and self._type and not self._has_all_values():
            # The field's annotation has the same check, but the import may not evaluate it.
            template = "$check_identifiers($0, lambda: $1)"
            yield self.module.statement(self.line, template, self.ids, self._type)

    def definitions(self) -> Iterator[ast.stmt]:
        """Yield a check that the identifiers are a collection, and what the members refer to."""
        module, slots = self.module, self.process.slots
        yield from self.identifier_check(is_after_class=False)
        if self._checks:
            yield module.statement(
                self.line, f"@$dataclass(frozen=True)\nclass {self._sentinel}: pass"
            )
        for name, check in self._checks.items():
            error = f"$UnboundLocalError('`{slots[name].name}` is read before it is assigned')"
            test = f"if $isinstance(value, {self._sentinel}): raise {error}"
            yield module.statement(self.line, f"def {check}(value):\n {test}\n return value")
        for frame in self._frames.values():
            lines = [f"@$dataclass(frozen=True)\nclass {frame.name}:\n pass"]
            for name in frame.saved:
                # Quoted, since the annotation of a local may name a later class.
                type_ = self._local_type(name)
                text = "$Any" if type_ is None else literal(ast.unparse(type_))
                lines.append(f" {slots[name].attribute}: {text}")
            yield module.statement(frame.line, "\n".join(lines))

    def _local_type(self, name: str) -> ast.expr | None:
        type_ = self.process.annotations.get(name) or self.process.bounds.get(name)
        if type_ is not None and name in self._checks:
            return self.module.expression(self.line, f"$Union[$0, {self._sentinel}]", type_)
        return type_

    def layout(self) -> str:
        """Return the template of the process's `ProcessLayout`."""
        process, (definition, home, _) = self.process, self.process.function
        locations = ""
        for node, frame in self._frames.items():
            action = action_name(self.name, frame.label) if frame.resume else None
            slots = tuple(process.slots[name] for name in frame.saved)
            flags = frame.label in self._unfair, node in self.graph.idle
            queries = tuple(
                (query, process.slots[local].attribute) for query, local in frame.queries.items()
            )
            details = ", ".join(map(_template, (action, frame.chain, slots, *flags, queries)))
            locations += f"$Location({literal(frame.label)}, {frame.name}, {details}), "
        own = [helper for helper in process.helpers if helper.owner in process.cls.mro]
        others = tuple(
            Site(
                f"{owner.node.name}.{node.name}" if owner else node.name,
                node.lineno,
                0,
                str(module.path),
            )
            for node, module, owner in filterfalse(generators.is_nested, process.helpers)
            if owner not in process.cls.mro
        )
        helpers = tuple(dict.fromkeys(helper.node.name for helper in own))
        members = tuple(bound_names(getattr(member, "target", member) for member in self.members))
        details = _template((helpers, members, self.graph.is_server, (*self.faults,), others))[1:-1]
        assumed = process.exceptions.assumed
        if exceptions := tuple((*place, ancestry(assumed[place])) for place in sorted(assumed)):
            details += f"exceptions={_template(exceptions)}"
        name_and_file = "__name__, __file__"
        if home is not self.module:
            name_and_file = f"{process.program.module_name(home)!r}, {literal(str(home.path))}"
        return (
            f"$ProcessLayout({self.name!r}, {process.identifier!r}, {name_and_file}, "
            f"{definition.lineno}, ({locations}), {details})"
        )

    # --- Members.

    def _has_all_values(self) -> bool:
        """Return whether the identifiers are those of their type, as for a sort."""
        return not (self.ids and self._type) or ast.dump(self.ids) == ast.dump(self._type)

    def _field(self) -> ast.AnnAssign:
        """Return the field: a frame, or a dict with a frame for each identifier."""
        names = [frame.name for frame in self._frames.values()]
        union = " | ".join(names) if len(names) <= _MAX_CHAIN else f"$Union[{', '.join(names)}]"
        name, me = self.name, self.process.identifier
        if self.ids is None or self._type is None:
            return self.module.statement(self.line, f"{name}: {union} = {self._initial}")
        key = "$1" if self._has_all_values() else "$element_type($0, $1)"
        template = f"{name}: $dict[{key}, {union}] = {{{me}: {self._initial} for {me} in $2}}"
        ids = self._ids_in_body or self.ids
        return self.module.statement(self.line, template, self.ids, self._type, ids)

    def _method(self, line: int, head: str, returns: str, body: str) -> ast.FunctionDef:
        """Return `head(self, identifier)`; in it, `$1` is the identifiers and `$2` the fairness."""
        me = self.process.identifier
        template = f"{head}(self{f', {me}: $0' if me else ''}){returns}:\n {body}"
        parts = (part or ast.Constant(None) for part in (self._type, self.ids, self._fair))
        return self.module.statement(line, template, *parts)

    def _query(self, words: list[str], returns: str, body: str) -> ast.FunctionDef:
        """Return the method for an operation on a handle; `words` are those of `query_name`."""
        me = self.process.identifier
        if me and words[0] in generators.INTERRUPTIONS:
            body = f"if {me} not in $1: raise $KeyError({me})\n {body}"
        return self._method(self.line, f"def {query_name(self.name, *words)}", returns, body)

    def _at(self, label: str) -> ast.FunctionDef:
        has_ended = label in {DONE, STOPPED}  # a `yield` may have such a label too
        frames = (frame for frame in self._frames.values() if frame.label == label)
        test = self._test(self._place, (x for x in frames if not (has_ended and x.resume)))
        return self._query(["at", label], " -> $bool", f"return {test}")

    def _local(self, name: str) -> ast.FunctionDef:
        """Return the method that reads a local, and raises at a location where it is not live."""
        lines, slots = [f"{self._frame} = {self._place}"], self.process.slots
        lines += (
            f"if {self._test(self._frame, [frame])}: "
            f"return {self._checks.get(saved, '')}({self._frame}.{slots[saved].attribute})"
            for frame in self._frames.values()
            if (saved := frame.queries.get(name))
        )
        returns = "" if len(lines) > 1 else self._expected_type(name)
        message = (
            f"`{name}` is not live where `{self.name}` waits: "
            "test `at` first, or keep it in a field if the process never reads it again"
        )
        lines.append(f"raise $UnboundLocalError({message!r})")
        return self._query(["local", name], returns, "\n ".join(lines))

    def _expected_type(self, name: str) -> str:
        """Return the result annotation for a local that is never live, from a claim about it."""
        for node in (node for owner in self.process.cls.mro for node in walk(owner.node)):
            match node:
                case ast.Call(ast.Attribute(attr="local"), [ast.Constant(text), cls]) if (
                    text == name
                ):
                    return f" -> {ast.unparse(cls)!r}"
                case _:
                    pass
        return ""

    def _action(self, label: str) -> ast.FunctionDef:
        """Return the action that runs a step from any location with this label."""
        me = self.process.identifier
        frames = [frame for frame in self._frames.values() if frame.label == label and frame.resume]
        line, fair = frames[0].line, ", fair=$2" if self._fair and label not in self._unfair else ""
        guards = [] if self._has_all_values() else [f"$require({me} in $1)"]
        guards.append(f"$require({self._test(self._place, frames)})")
        if frames[0].saved or len(frames) > 1:
            guards.append(f"{self._frame} = {self._place}")
            guards.append(f"$require({self._test(self._frame, frames)})")
        head = f"@$action(by={me or self.name!r}{fair})\ndef {action_name(self.name, label)}"
        action = self._method(line, head, " -> None", "\n ".join(guards))
        action.body += self._resume([(x, cast("flow.Node", x.resume)) for x in frames], [])
        return action

    def _throw(self, exception: str) -> ast.FunctionDef:
        """Return the method that runs an instance from its handler; an ended one is left alone."""
        method = self._query(["throw", exception], " -> None", f"{self._frame} = {self._place}")
        targets = [(x, x.throws[exception]) for x in self._frames.values() if x.resume]
        method.body += self._resume(targets, self.module.statements(self.line, "return"))
        vars(method)["is_throw"] = True  # for `protect_guards`
        return method

    def _fault(self, option: str) -> Iterator[ast.AnnAssign | ast.FunctionDef]:
        """Yield the counter and the action for an option such as `crashes=`."""
        counter, budget, me = f"{self.name}_{option}", self.faults[option], self.process.identifier
        yield self.module.statement(
            self.line, f"{counter}: $element_type($range($0 + 1)) = 0", budget
        )
        ended = self._test(self._place, (x for x in self._frames.values() if not x.resume))
        words = {"cancels": ("throw", "Cancelled"), "crashes": ("stop",), "restarts": ("restart",)}
        guards = [] if self._has_all_values() else [f"$require({me} in $1)"]
        head = f"@$action(by={me or self.name!r}, fault=True)\ndef {self.name}_{FAULTS[option]}"
        action = self._method(
            self.line, head, " -> None", "\n ".join([*guards, f"$require(not {ended})"])
        )
        template = (
            f"$require(self.{counter} < $0); self.{counter} += 1\n"
            f"self.{query_name(self.name, *words[option])}({me or ''})"
        )
        action.body += self.module.statements(self.line, template, budget)
        yield action

    def _resume(
        self, targets: list[tuple[_Frame, flow.Node]], body: list[ast.stmt]
    ) -> list[ast.stmt]:
        """Return the code that finds the current frame in `targets`, and runs from its node.

        `body` runs if the frame is none of them. If `body` is empty, the caller has checked that it
        is one of them, and the last needs no test. The tests are built from the last to the first.
        """
        module, slots = self.module, self.process.slots
        is_chain = not body and len(targets) <= _MAX_CHAIN
        for frame, target in reversed(targets):
            live = (name for name in frame.saved if name in target.live)
            code = module.statements(
                frame.line, "\n".join(f"{x} = {self._frame}.{slots[x].attribute}" for x in live)
            )
            code += self._steps.step(target)
            if body:
                choice = module.statement(frame.line, f"if {self._test(self._frame, [frame])}: 0")
                choice.body = code
                # Every step ends in a `return`, so a test for each location need not be nested.
                code = [edited(choice, orelse=body)] if is_chain else [choice, *body]
            body = code
        root = ast.Module(body, [])
        body[:0] = nested_functions.definitions(self.process, root)
        for name in self.process.empty_dicts:
            uses = [use for use in generators.free_names(root) if use.id == name]
            if len(uses) == all_names(root).count(name):  # no inner scope has that name too
                fold_keywords(root, name, {})
        self._check_reads(root)
        self._reset_handler_names(root)
        # Flattening removed the annotations, so declare the locals that this step assigns.
        stored, line = {*bound_names(generators.own_nodes(root))}, targets[0][0].line
        annotated = [name for name in self.process.annotations if name in stored]
        types = [(name, self._local_type(name)) for name in annotated]
        declared = [module.statement(line, f"{name}: $0", type_) for name, type_ in types if type_]
        return [*declared, *body]

    def _check_reads(self, code: ast.Module) -> None:
        """Make each read of a local that may be unassigned raise if it is; saving it is no read."""
        if not self._checks:
            return
        module, nodes, frames = self.module, walk(code), {x.name for x in self._frames.values()}
        calls = (x for x in of_type(nodes, ast.Call) if unqualified_name(x.func) in frames)
        saved = {argument for call in calls for argument in call.args}
        updates = {node.target: node for node in of_type(nodes, ast.AugAssign)}
        checked: dict[ast.AST, ast.AST | list[ast.stmt]] = {}
        for name in (use for use in generators.free_names(code) if use.id in self._checks):
            read = f"{self._checks[name.id]}({name.id})"
            if name in updates:
                checked[updates[name]] = [
                    module.statement(name.lineno, f"{name.id} = {read}"),
                    updates[name],
                ]
            elif isinstance(name.ctx, ast.Load) and name not in saved:
                checked[name] = ast.copy_location(module.expression(name.lineno, read), name)
        substitute(code, checked)

    def _reset_handler_names(self, code: ast.Module) -> None:
        """Make a real `except` leave the sentinel in its name, since a frame may save that."""
        for handler in of_type(generators.own_nodes(code), ast.ExceptHandler):
            if (name := handler.name) in self._checks:
                handler.name = self.module.fresh("_error")
                template = f"{name} = {handler.name}\ntry: 0\nfinally: {name} = {self._sentinel}()"
                store, cleanup = self.module.statements(handler.lineno, template)
                handler.body = [store, edited(cleanup, body=handler.body)]


def _quote_annotations(members: Iterable[ast.AnnAssign | ast.FunctionDef]) -> None:
    """Defer the types of fields and parameters, which may name the class that is being defined."""
    for member in members:
        for node in [member] if isinstance(member, ast.AnnAssign) else member.args.args:
            if node.annotation is not None:
                quoted = ast.Constant(ast.unparse(node.annotation))
                node.annotation = ast.copy_location(quoted, node.annotation)


def _template(value: object) -> str:
    """Return the template of a part of a layout."""
    if isinstance(value, Site | Slot):
        return f"${type(value).__name__}{_template((*vars(value).values(),))}"
    if isinstance(value, tuple):
        return f"({''.join(f'{_template(item)}, ' for item in cast('tuple[object, ...]', value))})"
    return literal(value)


def _begins_at_yield(function: ast.FunctionDef) -> bool:
    """Return whether only a docstring and `while True:` headers precede a plain `yield`."""
    first = function.body[0 if ast.get_docstring(function) is None else 1]
    while generators.is_endless(first):
        first = first.body[0]
    # A label that takes a call to compute needs a step.
    is_plain = not any(isinstance(node, ast.Call | ast.NamedExpr) for node in walk(first))
    return isinstance(first, ast.Expr) and isinstance(first.value, ast.Yield) and is_plain
