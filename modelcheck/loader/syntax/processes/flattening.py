"""Flatten a process to one body: inline its calls, and desugar `for`, `with`, `try` and `raise`.

The result has the statements of `statements.py`, and its locals have distinct names. A compound
statement that neither yields nor jumps to a handler is *kept*: it stays ordinary Python.
"""

from __future__ import annotations

import ast
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, Literal, TypeVar, cast

from modelcheck.lang.intrinsics import Disabled
from modelcheck.lang.processes import Cancelled, Site, Slot
from modelcheck.loader.errors.processes import InvalidLabel, InvalidLocal, InvalidProcessUse
from modelcheck.loader.syntax.processes import generators
from modelcheck.loader.syntax.processes import statements as flat
from modelcheck.loader.syntax.processes.calls import (
    Callee,
    CallResolver,
    has_star,
    returns_receiver,
)
from modelcheck.loader.syntax.processes.exceptions import (
    Clause,
    Error,
    Exceptions,
    TryBlock,
    is_caught,
    only_cleans_up,
)
from modelcheck.loader.syntax.processes.generators import Function, escapes, free_names, has_yield
from modelcheck.loader.syntax.processes.hoisting import Hoister, eager_nodes, is_text
from modelcheck.loader.syntax.processes.iterables import Iterables
from modelcheck.loader.syntax.processes.templates import clone, edited, substitute
from modelcheck.loader.syntax.traversal import (
    all_names,
    bound_names,
    is_name,
    returned_values,
    walk,
)
from modelcheck.source.diagnostic import SpecError

_N = TypeVar("_N", bound=ast.AST)

STOPS_IF_CANCELLED: Final = TryBlock((Clause((Cancelled,), handles=True),))
"""The block around the body of a process."""

_MAX_CALLS: Final = 200


@dataclass(frozen=True)
class _Scope:
    """The calls and the `try`s around a statement."""

    callers: tuple[Callee, ...]
    chain: tuple[Site, ...]
    blocks: tuple[TryBlock, ...]
    body: Sequence[ast.stmt] = ()
    """That of the innermost caller."""
    texts: dict[str, str] = field(default_factory=dict[str, str])
    """The parameters that are known strings, which can be labels."""
    handled: str | None = None
    """The local for the exception that a bare `raise` raises."""
    kept: Literal["loop", "try"] | None = None
    """Whether it is within a kept statement, and whether one of those may catch."""


class FlatProcess:
    """The process `name` as a spec runs it. Unsupported forms are added to the host's `errors`."""

    def __init__(self, exceptions: Exceptions, name: str, unassigned: Collection[str] = ()) -> None:
        self.unassigned = unassigned
        """The locals, as the user names them, whose reads may raise `UnboundLocalError`."""
        self.exceptions, self.objects, self.program = (
            exceptions,
            exceptions.objects,
            exceptions.program,
        )
        self.cls, self.name, self.editor = self.objects.cls, name, self.program.host
        owner, definition = self.cls.processes[name]
        self.function = Function(cast("ast.FunctionDef", definition), owner.editor, owner)
        self.line = definition.lineno if owner.editor is self.editor else self.cls.node.lineno
        self.helpers: dict[Function, None] = {}
        self.generators: set[ast.FunctionDef] = set()
        self.options = {x.arg for x in generators.decorator_call(definition, owner.editor).keywords}
        self.labels: dict[str, None] = {}
        self.slots: dict[str, Slot] = {}
        self.annotations: dict[str, ast.expr] = {}
        """The types that the user gave to locals."""
        self.bounds: dict[str, ast.expr] = {}
        """The types that are generated for the state and the targets of loops."""
        self.decisions: list[object] = []
        """What the analyses of objects and exceptions have answered."""
        self._sources = defaultdict[str, list[ast.expr]](list)
        self._resolver = CallResolver(self.objects, self._sources)
        self._taken = {"self", *self._global_names()}
        self._single_stores: set[str] = set()
        self._flattened: dict[tuple[ast.stmt, str | None], list[ast.stmt]] = {}
        self._calls = 0
        names = {x.arg: self._local(x.arg) for x in generators.parameters(self.function.node)}
        self.identifier = next(iter(names.values()), None)
        for node in (x for it in self.function.node.body for x in free_names(it)):
            if node.id in names and isinstance(node.ctx, ast.Store):
                problem = f"`{node.id}` identifies the process, and cannot be assigned"
                with self.editor.recovering():
                    owner.editor.reject(
                        node, problem, "use another name for the local", InvalidLocal
                    )
        with self.editor.recovering():
            generators.check_is_generator(self.function)
        may_cancel = any(re.search("Cancelled|cancels", x.editor.source.text) for x in self.cls.mro)
        callee = Callee(self.function, self.editor.expression(self.line, "self"), self.cls)
        scope = _Scope((callee,), (), (STOPS_IF_CANCELLED,) * may_cancel)
        self.body = self._function(names, self.line, scope)

    # --- Locals.

    def _global_names(self) -> Iterator[str]:
        """Yield the globals that inlined code may read, which no local may hide."""
        has_raise = any(isinstance(node, ast.Raise) for _, node in self.objects.code)
        for function, home, _ in (x for it in self.objects.functions.values() for x in it):
            if home is self.editor and (has_raise or has_yield(function)):
                used = {name.id for statement in function.body for name in free_names(statement)}
                own = (*generators.assigned_names(function), *bound_names(walk(function.args)))
                yield from used.difference(own)
                defaults = filter(None, (*function.args.defaults, *function.args.kw_defaults))
                outside = (*function.decorator_list, *defaults)
                yield from (name.id for x in outside for name in free_names(x))

    def _local(self, name: str) -> str:
        unique = self.editor.fresh(name) if name in self._taken else name
        self._taken.add(unique)
        self.editor.names.add(unique)
        self._sources[unique] = []
        return unique

    def _declare(self, name: str, depth: int, function: Function) -> str:
        if function.editor is not self.editor:  # it could hide any name that generated code reads
            self._taken.add(name)
            self.editor.names.add(name)
        unique = self._local(name)
        self.slots[unique] = Slot(f"call{depth}__{name}" if depth else name, name, depth)
        return unique

    def _temporary(self, *sources: ast.expr) -> str:
        name = self.editor.fresh(f"_temp{len(self.slots)}")
        self.slots[name] = Slot(f"temp{len(self.slots)}__value", "value", 0, "temporary")
        self._sources[name] = [*sources]
        return name

    def _is_fixed(self, path: ast.expr) -> bool:
        self.decisions.append(is_fixed := self.objects.is_fixed(path))
        return is_fixed

    def _hoister(self, line: int, assigned: Collection[str], scope: _Scope) -> Hoister:
        return Hoister(
            self.objects,
            line,
            assigned,
            self._temporary,
            self._is_fixed,
            lambda call: self._raising_callee(call, scope) is not None,
            lambda value: not scope.kept and bool(self._to_catch(value, scope)),
        )

    # --- Functions.

    def _function(self, names: dict[str, str], line: int, scope: _Scope) -> list[ast.stmt]:
        """Return the body of the innermost caller, whose parameters are called `names`."""
        (function, receiver, _), editor = scope.callers[-1], self.editor
        for problem in generators.unsupported_forms(function, self.cls):
            with editor.recovering():
                function.editor.reject(*problem)
        code, annotations = self._without_annotations(function, line)
        for node in walk(code):
            if isinstance(node, ast.Yield | ast.YieldFrom | ast.For):
                file = "" if function.editor is self.function.editor else str(function.editor.path)
                vars(node)["site"] = Site(function.node.name, node.lineno, node.col_offset, file)
                # Messages and labels quote the code before its names change.
                part = node.iter if isinstance(node, ast.For) else node.value
                vars(node)["text"] = part and (
                    _template if type(node) is ast.Yield else ast.unparse
                )(part)
        if not scope.callers[1:]:
            _mark_servers(code.body)
        assigned = generators.assigned_names(function.node)
        code = self.program.adopt(code, function.editor, line, {"self", *assigned, *names})
        own = {x: self._declare(x, len(scope.chain), function) for x in assigned if x not in names}
        renamed, variables = names | own, [*free_names(code)]
        if receiver is not None and not is_name(receiver, "self"):
            substitute(
                code, {x: self._in_place_of(x, receiver) for x in variables if x.id == "self"}
            )
        for name in variables:
            name.id = renamed.get(name.id, name.id)
        captures = [node for node in walk(code) if isinstance(node, generators.CAPTURES)]
        for node in captures:
            attribute = "rest" if isinstance(node, ast.MatchMapping) else "name"
            setattr(node, attribute, renamed.get(getattr(node, attribute)))
        stores = [*bound_names([*variables, *captures]), *names.values()]
        self._single_stores |= {name for name in stores if stores.count(name) == 1}
        for local, annotation in annotations.items():
            self.annotations.setdefault(renamed[local], annotation)
            self._sources[renamed[local]].append(annotation)
        self._record_sources(code)
        self._guard_own_ends(code)
        if scope.callers[1:] and has_yield(code) and self._may_see_stop_iteration(code, scope):
            convert = "except $StopIteration: raise $RuntimeError('generator raised StopIteration')"
            code.body = [edited(editor.statement(line, f"try: pass\n{convert}"), body=code.body)]
        end = (function.editor is editor and function.node.end_lineno) or line
        body = [*code.body, editor.statement(end, "return")]
        # A call starts with unassigned locals, whatever an earlier call has left.
        return [flat.Unbind(line, (*own.values(),)), *self._block(body, replace(scope, body=body))]

    def _may_see_stop_iteration(self, code: ast.AST, scope: _Scope) -> bool:
        """Return whether a caller could notice that a generator converts it, as PEP 479 says."""
        if not any(is_caught(x, scope.blocks) for x in (StopIteration, RuntimeError)):
            return False
        is_named = any(StopIteration in x.classes for it in scope.blocks for x in it.clauses)
        return is_named or self.exceptions.may_raise(code, StopIteration)

    def _without_annotations(
        self, function: Function, line: int
    ) -> tuple[ast.Module, dict[str, ast.expr]]:
        """Return a copy of a function's body without annotations, and the types of its locals."""
        annotations: dict[str, ast.expr] = {}
        code, plain = ast.Module(clone(function.node.body), []), dict[ast.AST, ast.AST]()
        declarations = (x for x in walk(code) if isinstance(x, ast.AnnAssign))
        for node in sorted(declarations, key=lambda x: (x.lineno, x.col_offset)):
            annotation = self._resolver.annotation(node.annotation, function, line)
            if isinstance(node.target, ast.Name) and annotation:
                annotations.setdefault(node.target.id, annotation)
            statement = ast.Assign([node.target], node.value) if node.value else ast.Pass()
            plain[node] = ast.copy_location(statement, node)
        substitute(code, plain)
        return code, annotations

    def _in_place_of(self, name: ast.Name, receiver: ast.expr) -> ast.expr:
        self.editor.place(copy := clone(receiver), name.lineno)
        vars(copy).update(origin=self.editor.source.span(name), is_receiver=True)
        return copy

    def _record_sources(self, code: ast.AST) -> None:
        for node in walk(code):
            match node:
                case (
                    ast.Assign([ast.Name() | ast.Tuple() as target, *_], value)
                    | ast.NamedExpr(target, value)
                    | ast.For(target, value)
                    | ast.withitem(value, target)
                ) if target:
                    for name in bound_names(walk(target)):
                        self._sources[name].append(value)
                case _:
                    pass

    def _guard_own_ends(self, code: ast.AST) -> None:
        """Keep an instance from stopping itself: at run time, if it computes the identifier."""
        editor, me, nodes = self.editor, self.identifier, walk(code)
        statements = {x.value: x for x in nodes if isinstance(x, ast.Expr)}
        for node in (x for x in nodes if isinstance(x, ast.Call)):
            if not (
                (call := generators.handle_call(node)) and generators.is_own_end(call, self.name)
            ):
                continue
            problem = f"a process cannot {generators.INTERRUPTIONS[call.operation]} itself"
            if me and call.identifier and not is_name(call.identifier, me) and node in statements:
                other = editor.fresh("_other")
                template = f"{other} = $0\nif {other} == {me}: raise $RuntimeError({problem!r})"
                check = editor.statements(node.lineno, template, call.identifier)
                self._flattened[check[-1], None] = check[-1:]  # no handler may hide it
                substitute(node, {call.identifier: editor.expression(node.lineno, other)})
                substitute(code, {statements[node]: [*check, statements[node]]})
                continue
            hints = {"stop": "write `return`", "throw": "write `raise`"}
            hint = hints.get(call.operation, "loop with `while True:`")
            with editor.recovering():
                editor.reject(node, problem, hint, InvalidProcessUse)

    def _raising_callee(self, call: ast.Call, scope: _Scope) -> Callee | None:
        """Return the callee of a plain call that is inlined since a handler may catch a `raise`."""
        if scope.kept or not scope.blocks:
            return None
        callee = self._resolver.plain(call, scope.callers[-1])
        if callee is None or any(x.function == callee.function for x in scope.callers):
            return None
        node, home, _ = callee.function
        return callee if self.exceptions.raises_caught([node], home, scope.blocks) else None

    def _call(self, node: ast.expr, target: ast.expr | None, scope: _Scope) -> list[ast.stmt]:
        """Inline a `yield from`, or a plain call that raises."""
        editor, line, chain = self.editor, node.lineno, scope.chain
        if isinstance(node, ast.YieldFrom):
            callee, call = self._resolver.generator(node, scope.callers[-1])
            chain = (*chain, vars(node)["site"])
            self.generators.add(callee.function.node)
            generators.check_is_generator(callee.function)
        else:
            call = cast("ast.Call", node)
            callee = cast("Callee", self._raising_callee(call, scope))
        function, name = callee.function, callee.function.node.name
        if any(x.function == function for x in scope.callers):
            editor.reject(call, f"`{name}` is recursive", "write it as a `while` loop")
        self.helpers[function] = None
        self._calls += 1
        if self._calls > _MAX_CALLS:
            problem = f"`{self.name}` has more than {_MAX_CALLS} calls once they are inlined"
            self.function.editor.reject(
                self.function.node, problem, "write repeated calls as a loop"
            )
        if (arguments := self._resolver.arguments(call, function)) is None:
            problem = f"the arguments do not match the parameters of `{name}`"
            editor.reject(call, problem, "pass each one, without `*`")
        after: list[ast.stmt] = []
        if target is not None and not isinstance(target, ast.Name):
            result = editor.fresh("result")
            after = self._block(editor.statements(line, f"$0 = {result}", target), scope)
            target = editor.statement(line, f"{result} = None").targets[0]
        rebound = {*bound_names(x for statement in function.node.body for x in walk(statement))}
        hoister = self._hoister(line, {*rebound, *bound_names(walk(call))}, scope)
        if callee.receiver is not None:
            callee = callee._replace(receiver=hoister.pin(callee.receiver, is_owner=True))
        code = self._block(hoister.code, scope)
        # The generators of the spec itself are removed from its class.
        is_removed = function.owner in self.cls.mro and chain != scope.chain
        if isinstance(call.func, ast.Attribute) and not self._resolver.is_super(call.func.value):
            code += [] if is_removed else self._expect(callee, line)
        names, texts = dict[str, str](), dict[str, str]()
        for parameter, value in arguments.items():
            same = value.id if isinstance(value, ast.Name) else ""
            if same in {"self", self.identifier} and rebound.isdisjoint((same, parameter.arg)):
                names[parameter.arg] = same
                continue
            local = names[parameter.arg] = self._declare(parameter.arg, len(chain), function)
            annotation = self._resolver.annotation(parameter.annotation, function, line)
            self._sources[local].append(value)
            if annotation is not None and chain != scope.chain:
                self.annotations[local] = annotation
            if (text := _text(value, scope)) is not None and parameter.arg not in rebound:
                texts[local] = text
            code += self._block(editor.statements(line, f"{local} = $0", value), scope)
        inner = replace(
            scope, callers=(*scope.callers, callee), chain=chain, texts=texts, handled=None
        )
        body = self._function(names, line, inner)
        return [*code, flat.Inlined(line, function, body, target), *after]

    def _expect(self, callee: Callee, line: int) -> list[ast.stmt]:
        """Return the run-time check that an object has the method that was found for it."""
        (node, home, owner), receiver, _ = callee
        if owner is None or receiver is None:
            return []
        cls = self.program.reference(owner.node.name, home)
        return self.editor.statements(line, f"$expect_method($0, {cls}, {node.name!r})", receiver)

    # --- Statements.

    def _block(self, block: Sequence[ast.stmt], scope: _Scope) -> list[ast.stmt]:
        code: list[ast.stmt] = []
        for node in reversed(block):  # the order decides the numbers in stored frames
            if (key := (node, scope.kept)) not in self._flattened:  # split tests share their arms
                self._flattened[key] = []
                with self.editor.recovering():
                    self._flattened[key] = self._statement(node, scope)
            code[:0] = self._flattened[key]
        return code

    def _statement(self, node: ast.stmt, scope: _Scope) -> list[ast.stmt]:
        line, is_compound = node.lineno, isinstance(node, ast.Match) or hasattr(node, "body")
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            return []  # it has been reported
        if isinstance(node, ast.For) and self._needs_while(node, scope):
            return self._for_as_while(node, scope)
        for item in node.items if isinstance(node, ast.With) else ():
            self._resolver.check_is_acquired(item.context_expr, scope.callers[-1])
        if isinstance(node, ast.With) and (has_yield(node) or self._is_suppression(node, scope)):
            return self._with(node, scope)
        # An assignment stores last, so only a `:=` can change an operand.
        stores = (x.target.id for x in walk(node) if isinstance(x, ast.NamedExpr))
        hoister = self._hoister(line, {*stores}, scope)
        if is_compound and not scope.kept and self._is_kept(node, hoister, scope):
            return self._protect(node, self._statement(node, replace(scope, kept="loop")), scope)
        if hoister.rewrite(node):
            return self._block(hoister.code, scope)
        match node:
            case ast.Expr(ast.Yield() as suspension):
                return self._yield(suspension, hoister, scope)
            case ast.Expr(call) if hoister.is_call(call):
                return self._call(call, None, scope)
            case ast.Assign([target], call) if hoister.is_call(call):
                return self._call(call, target, scope)
            case ast.Raise():
                return self._raise(node, hoister, scope)
            case ast.Try() if not scope.kept:
                return self._try(node, scope)
            case _ if is_compound:
                return [self._with_blocks(node, scope)]
            case _:
                for call in (x for x in walk(node) if isinstance(x, ast.Call)):
                    self._resolver.check_is_no_generator(call, scope.callers[-1])
                return self._protect(node, [node], scope)

    def _is_kept(self, node: ast.stmt, hoister: Hoister, scope: _Scope) -> bool:
        match node:
            case ast.For(iter=items):
                return not hoister.needs(items)
            case ast.If() | ast.Match() | ast.While() | ast.Try() if has_yield(node):
                return False
            case ast.If() | ast.Match() | ast.While():
                return not any(escapes(node)) and not self._has_jump(node, scope)
            case ast.Try():
                return not self._has_jump(node, scope)
            case _:
                return True

    def _has_jump(self, root: ast.AST, scope: _Scope) -> bool:
        """Return whether a statement has a `finally`, or a `raise` that can become a jump."""
        nodes = [*eager_nodes(root)]
        try:
            blocks = [self._try_block(x, scope) for x in nodes if isinstance(x, ast.Try)]
        except SpecError:  # CPython can still run it
            return False
        scope = replace(scope, blocks=(*scope.blocks, *blocks))
        return any(
            getattr(x, "finalbody", None)
            or (
                isinstance(x, ast.Raise)
                and (self._caught(x, scope) or (scope.handled and not x.exc))
            )
            or (isinstance(x, ast.Call) and self._raising_callee(x, scope))
            for x in nodes
        )

    def _with_blocks(self, node: _N, scope: _Scope) -> _N:
        """Return a compound statement, or a clause of one, with its blocks flattened."""
        if isinstance(node, ast.Try | ast.TryStar | ast.With):
            scope = replace(scope, kept="try")
        elif isinstance(node, ast.ExceptHandler):
            scope = replace(scope, handled=None)
        fields: dict[str, object] = {}
        for name, block in ast.iter_fields(node):
            if name in {"body", "orelse", "finalbody"}:
                fields[name] = self._block(block, scope)
            elif name in {"cases", "handlers"}:
                fields[name] = [self._with_blocks(clause, scope) for clause in block]
        return edited(node, **fields)

    def _to_catch(self, code: ast.AST, scope: _Scope) -> tuple[Error, ...]:
        slots = map(self.slots.get, generators.read_names(code)) if self.unassigned else ()
        unbound = [UnboundLocalError for slot in slots if slot and slot.name in self.unassigned]
        return self.exceptions.to_catch(code, scope.blocks, unbound)

    def _protect(self, node: ast.stmt, code: list[ast.stmt], scope: _Scope) -> list[ast.stmt]:
        """Return the `code` of a statement, in a real `try` if a handler may be needed."""
        if scope.kept or not scope.blocks:
            return code
        if any(x and x.operation == "throw" for x in map(generators.handle_call, walk(node))):
            return code  # what leaves the other process is an evaluation error
        errors = self._to_catch(ast.Module(code, []), scope)
        self.decisions.append([error.__name__ for error in errors])
        return [flat.Protected(node.lineno, code, errors)] if errors else code

    def _yield(self, node: ast.Yield, hoister: Hoister, scope: _Scope) -> list[ast.stmt]:
        value = node.value
        if value is None or not (is_text(value) or isinstance(value, ast.Name | ast.Subscript)):
            hint = (
                "write `yield from`" if isinstance(value, ast.Call) else 'write `yield "next step"`'
            )
            self.editor.reject(node, "a label must be a string", hint, InvalidLabel)
        label = _text(value, scope) or vars(node)["text"]
        self.labels[label] = None
        chain = (*scope.chain, vars(node)["site"])
        suspension = flat.Suspend(node.lineno, label, chain, hoister.evaluate(value))
        return [*self._block(hoister.code, scope), suspension]

    def _needs_while(self, node: ast.For, scope: _Scope) -> bool:
        """Return whether a `for` yields, or has a `try` or a call that can then be flattened."""
        if has_yield(edited(node, iter=None)):
            return True
        if scope.kept or not self._iterables().is_snapshot(node.iter):
            return False
        parts = (
            x for it in node.body for x in eager_nodes(it) if isinstance(x, ast.Try | ast.Call)
        )
        return any(self._has_jump(part, scope) for part in parts)

    def _iterables(self) -> Iterables:
        return Iterables(self.objects, {"self", *self._sources})

    def _for_as_while(self, node: ast.For, scope: _Scope) -> list[ast.stmt]:
        """Return a `while` that saves the position of a `for` in a hidden local."""
        editor, line, items = self.editor, node.lineno, node.iter
        iterables = self._iterables()
        if not iterables.is_snapshot(items):
            problem = f"a `for` that yields needs a snapshot, and `{vars(node)['text']}` is not one"
            with editor.recovering():
                editor.reject(items, problem, f"iterate over `tuple({vars(node)['text']})`")
        kind: Literal["next", "index", "rest"]
        values: ast.expr | None = items if iterables.is_constant(items) else None
        match items:
            case ast.Call(ast.Name("range"), [*start, stop]) if (
                len(start) <= 1 and iterables.is_constant(stop) and not has_star(items)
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
        attribute, depth = f"{kind}{number}__{name}", len(scope.chain)
        self.slots[state] = Slot(attribute, name, depth, kind, vars(node)["site"])
        if values is not None:
            self.bounds[state] = editor.expression(line, f"$element_type({positions})", *parts)
            if target in self._single_stores:
                self.bounds[target] = editor.expression(line, "$element_type($0)", values)
        loop = editor.statement(line, f"while {test}: {advance}", *parts, node.target)
        loop.body += self._block(node.body, scope)
        loop.orelse = self._block(node.orelse, scope)
        return [*self._block(editor.statements(line, setup, *parts), scope), loop]

    # --- Exceptions.

    def _is_global(self, node: ast.expr | None) -> bool:
        return node is None or self._sources.keys().isdisjoint(all_names(node))

    def _caught(self, node: ast.Raise, scope: _Scope) -> Error | None:
        """Return the class of a `raise`, if it is known and a handler catches it."""
        if not (node.exc and scope.blocks and self._is_global(getattr(node.exc, "func", node.exc))):
            return None
        error = self.exceptions.resolve(node.exc, self.editor)
        return error if error and error is not Disabled and is_caught(error, scope.blocks) else None

    def _raise(self, node: ast.Raise, hoister: Hoister, scope: _Scope) -> list[ast.stmt]:
        line, value = node.lineno, node.exc
        if value is None and scope.handled:
            again = self.editor.expression(line, scope.handled)
            return [
                edited(node, exc=again) if scope.kept == "try" else flat.Throw(line, None, again)
            ]
        if value is None or scope.kept == "try" or not (error := self._caught(node, scope)):
            return self._protect(node, [node], scope)
        if not isinstance(value, ast.Call):
            value = cast("ast.Call", self.editor.expression(line, "$0()", value))
        if value.keywords or self.exceptions.has_constructor(error):
            value = hoister.save(value)
        else:
            value = edited(value, args=[*map(hoister.evaluate, value.args)])
        if node.cause:
            hoister.evaluate(node.cause)
        return [*self._block(hoister.code, scope), flat.Throw(line, error, value)]

    def _try_block(self, node: ast.Try, scope: _Scope) -> TryBlock:
        """Return what a `try` catches. Raises: `SpecError` (MC380) if that is not certain."""
        self.exceptions.check_is_self_contained([*node.handlers, *node.finalbody])
        clauses: list[Clause] = []
        for handler in node.handlers:
            classes = self.exceptions.caught_by(handler.type, self.editor)
            if classes is None or not self._is_global(handler.type):
                hint = (
                    "name classes of the top level of a file; test other conditions in the handler"
                )
                self.editor.reject(handler.type or handler, "cannot tell what this catches", hint)
            if Disabled in classes:
                problem = "a process cannot catch a failed `require`"
                self.editor.reject(handler.type or handler, problem, "test its condition with `if`")
            lookalikes = {x.__name__ for x in classes} & {"Cancelled", "CancelledError"}
            if "cancels" in self.options and lookalikes and Cancelled not in classes:
                problem = "this does not catch what `cancels=` throws"
                hint = "catch `Cancelled`, with `from modelcheck import Cancelled`"
                self.editor.reject(handler.type or handler, problem, hint)
            replaces = self.exceptions.raises_caught(handler.body, self.editor, scope.blocks)
            clauses.append(Clause(classes, replaces or not only_cleans_up(handler)))
        inner = (x for it in node.handlers for x in walk(it)[1:] if type(x) is ast.ExceptHandler)
        nested = (x for it in inner for x in self.exceptions.caught_by(it.type, self.editor) or ())
        is_named = any(TypeError in clause.classes for clause in clauses)
        return TryBlock((*clauses,), (*nested,), is_named or not has_yield(node))

    def _try(self, node: ast.Try, scope: _Scope) -> list[ast.stmt]:
        line, variable = node.lineno, self._temporary()
        if node.finalbody:
            discards = any(x for statement in node.finalbody for x in escapes(statement))
            discards |= self.exceptions.raises_caught(node.finalbody, self.editor, scope.blocks)
            block = TryBlock((Clause((BaseException,), discards),))
            self.exceptions.check_is_self_contained(node.finalbody)
            rest = [edited(node, finalbody=[])] if node.handlers else node.body
            body = self._block(rest, replace(scope, blocks=(*scope.blocks, block)))
            final = self._block(node.finalbody, replace(scope, handled=None))
            return [flat.Cleanup(line, body, block, variable, final, self._temporary())]
        block = TryBlock((Clause((), handles=False),) * len(node.handlers))
        with self.editor.recovering():
            block = self._try_block(node, scope)
        body = self._block(node.body, replace(scope, blocks=(*scope.blocks, block)))
        handlers = [self._handler(x, replace(scope, handled=variable)) for x in node.handlers]
        return [flat.Catch(line, body, block, variable, handlers, self._block(node.orelse, scope))]

    def _handler(self, node: ast.ExceptHandler, scope: _Scope) -> ast.ExceptHandler:
        name, line = node.name, node.lineno
        if name is None:
            return edited(node, body=self._block(node.body, scope))
        node = clone(node)
        if [*bound_names(walk(node))].count(name) == 1:
            # As a bare `raise`, `raise error` needs no object.
            for statement in node.body:
                for again in generators.bare_raises(statement, name):
                    again.exc = None
        body = self._block(node.body, scope)
        nodes = [x for statement in scope.body for x in walk(statement)]
        inside = {x for it in nodes if getattr(it, "name", None) == name for x in walk(it)}
        if any(is_name(x, name) and x not in inside for x in nodes):  # Python unbinds it
            final: list[ast.stmt] = [flat.Unbind(line, (name,))]
            body = [
                flat.Cleanup(line, body, TryBlock(()), self._temporary(), final, self._temporary())
            ]
        return edited(node, body=body)

    def _is_suppression(self, node: ast.With, scope: _Scope) -> bool:
        match node.items[0]:
            case ast.withitem(ast.Call(callee, classes, []), None) if not scope.kept:
                is_known = self.exceptions.caught_by(ast.Tuple(classes), self.editor) is not None
                return (
                    is_known and self.program.resolve(callee, self.editor) == "contextlib.suppress"
                )
            case _:
                return False

    def _with(self, node: ast.With, scope: _Scope) -> list[ast.stmt]:
        """Expand a `with` as PEP 343 does, or more simply if `__exit__` allows that."""
        editor, line, (item, *others) = self.editor, node.lineno, node.items
        body = [edited(node, items=others)] if others else node.body
        if self._is_suppression(node, scope):
            statement = editor.statement(line, "try: pass\nexcept (): pass")
            statement.handlers[0].type.elts = cast("ast.Call", item.context_expr).args
            return self._block([edited(statement, body=body)], scope)
        hoister = self._hoister(line, {*bound_names(walk(node))}, scope)
        manager = self._manager(item.context_expr, hoister, scope)
        exits = self._resolver.candidates(ast.Attribute(manager, "__exit__"), scope.callers[-1])
        template = _GENERAL_WITH
        if len(exits) == 1 and _never_suppresses(method := exits[0].function.node):
            hoister.code += self._expect(exits[0], line)
            self.helpers[exits[0].function] = None
            read = {*bound_names(walk(method.args))} & {*all_names(*method.body)}
            template = _PLAIN_WITH if read <= {"self"} else _OBSERVING_WITH
        enter = "$0.__enter__()"
        if item.optional_vars is not None:
            entered = self._temporary(editor.expression(line, enter, manager))
            enter = f"{entered} = {enter}"
            body = [editor.statement(line, f"$0 = {entered}", item.optional_vars), *body]
        template = template.format(is_normal=self._temporary(), error=self._temporary())
        code = editor.statements(line, f"{enter}\n{template}", manager)
        substitute(code[-1], {x: body for x in walk(code[-1]) if isinstance(x, ast.Pass)})
        return self._block([*hoister.code, *code], scope)

    def _manager(self, node: ast.expr, hoister: Hoister, scope: _Scope) -> ast.expr:
        """Evaluate a context manager, and return an expression that keeps its value."""
        match node:
            case ast.YieldFrom(ast.Call(ast.Attribute(receiver) as method) as call):
                callee, _ = self._resolver.generator(node, scope.callers[-1])
                if callee.receiver is receiver and returns_receiver(callee.function.node):
                    manager = hoister.pin(hoister.value(receiver), is_owner=True)
                    call = edited(call, func=edited(method, value=manager))
                    hoister.code += self.editor.statements(
                        node.lineno, "$0", edited(node, value=call)
                    )
                    return manager
            case ast.Call(function):
                found = self._resolver.candidates(function, scope.callers[-1])
                if any(has_yield(x.function.node) for x in found):
                    hint = (
                        "write `try` and `finally` here, or a class with `__enter__` and `__exit__`"
                    )
                    self.editor.reject(node, "a process cannot yield in a `@contextmanager`", hint)
            case _:
                pass
        return hoister.pin(hoister.value(node), is_owner=True)


_PLAIN_WITH: Final = "try: pass\nfinally: $0.__exit__(None, None, None)"
_GENERAL_WITH: Final = """{is_normal} = True
try: pass
except $BaseException as {error}:
    {is_normal} = False
    if not $0.__exit__($type({error}), {error}, ...): raise
finally:
    if {is_normal}: $0.__exit__(None, None, None)"""
_OBSERVING_WITH: Final = _GENERAL_WITH.replace("if not $0", "$0").replace(": raise", "; raise")


def _never_suppresses(method: ast.FunctionDef) -> bool:
    results = (getattr(x, "value", None) for x in returned_values(method))
    return not method.decorator_list and all(result is False for result in results)


def _text(node: ast.expr, scope: _Scope) -> str | None:
    """Return the value of a string literal, or of a parameter that was given one."""
    if isinstance(node, ast.Constant) and isinstance(node.value, str):
        return node.value
    return scope.texts.get(node.id) if isinstance(node, ast.Name) else None


def _template(label: ast.expr) -> str:
    """Return a label with its computed parts in braces, as in an f-string."""
    match label:
        case ast.Constant(str(text)):
            return text
        case ast.JoinedStr(parts):
            return "".join(map(_template, parts))
        case ast.BinOp(left, ast.Add(), right) if is_text(label):
            return _template(left) + _template(right)
        case ast.FormattedValue(value) | value:
            return f"{{{ast.unparse(value)}}}"


def _mark_servers(body: Sequence[ast.stmt]) -> None:
    """Mark each top-level `while True:`, also within a `try` or a `with`."""
    for node in body:
        if generators.is_endless(node):
            vars(node)["is_server"] = True
        elif isinstance(node, ast.Try | ast.With):
            _mark_servers(node.body)
