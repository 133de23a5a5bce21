"""Replace the processes of a module by fields and actions, and their handles by method calls.

A class gets a new expansion of a process if it defines the process or overrides one of its
helpers. Base classes in other files are found statically, since nothing has run yet.
"""

from __future__ import annotations

import ast
import os
from collections.abc import Iterator
from copy import deepcopy
from pathlib import Path
from types import new_class
from typing import Final, cast

from modelcheck.lang.processes import ALL_ENDED, DONE, STOPPED
from modelcheck.loader.errors.classes import UncalledMethod
from modelcheck.loader.errors.processes import InvalidLabel, InvalidLocal, InvalidProcessUse
from modelcheck.loader.syntax.base_classes import BaseClassResolver, statement_names
from modelcheck.loader.syntax.parser import read_source
from modelcheck.loader.syntax.processes import generators
from modelcheck.loader.syntax.processes.control_flow import ProcessGraph, is_own_end
from modelcheck.loader.syntax.processes.generators import Class, HandleCall, handle_call
from modelcheck.loader.syntax.processes.members import ProcessEmitter, label_hint, query_name
from modelcheck.loader.syntax.processes.templates import ModuleEditor
from modelcheck.loader.syntax.traversal import (
    is_name,
    module_classes,
    scope_blocks,
    unqualified_name,
    walk,
)
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.quoting import did_you_mean, quote_names
from modelcheck.source.span import SourceFile, is_generated

_OPERATIONS: Final = ("at_", "local_", "restart", "stop")


def expand_processes(tree: ast.Module, source: SourceFile) -> ast.Module:
    """Expand the processes in `tree`, which was parsed from `source`, in place.

    Raises: `SpecError` (MC282, MC380 to MC383) for a form that is not supported.
    """
    _Expander(tree, source).expand()
    return tree


class _Expander:
    def __init__(self, tree: ast.Module, source: SourceFile) -> None:
        self.editor = ModuleEditor(tree, source)
        self.path = Path(source.location or source.path).resolve()
        self.resolver = BaseClassResolver()
        self.resolver.add_module(self.path, tree)
        self.editors = {self.path: self.editor}
        self.classes: dict[ast.ClassDef, Class] = {}
        self.types: dict[Class, type] = {}
        self.graphs: dict[tuple[Class, str], ProcessGraph] = {}

    def expand(self) -> None:
        editor, tree = self.editor, self.editor.tree
        classes = [self._class(node, self.path) for node in module_classes(tree)]
        self._check_definitions(classes)
        specs = [cls for cls in classes if cls.processes]
        graphs = [self._graph(cls, name) for cls in specs for name in cls.processes]
        inlined = {helper.node for graph in graphs for helper in graph.helpers}
        self._check_unused_helpers(classes)
        if not specs:
            return
        # Every class is analysed as written before any is changed.
        expansions = {cls: self._expand_class(cls, inlined) for cls in specs}
        for cls, (before, body, after) in expansions.items():
            block = next(block for block in scope_blocks(tree.body) if cls.node in block)
            index, cls.node.body = block.index(cls.node), body
            block[index : index + 1] = [*before, cls.node, *after]
        for cls in classes:  # a base without processes may supply helpers
            cls.node.body = [x for x in cls.node.body if x not in inlined]
            cls.node.body = cls.node.body or editor.statements(cls.node.lineno, "pass")
        rewriter = _HandleRewriter(self, specs, inlined)
        rewriter.visit(tree)
        start = int(ast.get_docstring(tree) is not None)
        while getattr(tree.body[start], "module", None) == "__future__":
            start += 1
        tree.body[start:start] = [*editor.imports(tree.body[start].lineno), *rewriter.functions]

    # --- The class hierarchy.

    def _class(self, node: ast.ClassDef, path: Path) -> Class:
        if node in self.classes:
            return self.classes[node]
        if path not in self.editors:
            source = read_source(path, os.path.relpath(path))
            self.editors[path] = ModuleEditor(self.resolver.tree(path), source)
        members = {name: x for x in node.body for name in statement_names(x)}
        cls = self.classes[node] = Class(node, self.editors[path], members, [])
        found = (self.resolver.find_class(base, path) for base in node.bases)
        bases = [self._class(base, file) for file, base in filter(None, found)]
        try:  # CPython linearises stand-ins for the classes
            stand_in = new_class(node.name, tuple(self.types[x] for x in bases if x in self.types))
        except TypeError:  # executing the file reports it
            stand_in = new_class(node.name)
        self.types[cls] = stand_in
        by_type = {stand_in: owner for owner, stand_in in self.types.items()}
        cls.mro.extend(by_type[base] for base in stand_in.__mro__[:-1])
        return cls

    def _check_definitions(self, classes: list[Class]) -> None:
        editor = self.editor
        methods = {member: cls for cls in classes for member in cls.node.body}
        for node in walk(editor.tree):
            if not generators.process_decorator(node, editor):
                continue
            node = cast("ast.FunctionDef", node)
            if not isinstance(node, ast.FunctionDef):
                hint = 'write `def`, and `yield "label"` wherever others may run'
                editor.reject(node, "a process is a generator, not an `async def`", hint)
            if node not in methods:
                editor.reject(node, "only a spec can have a process", "move it into the spec")
            if node.name.startswith("_"):  # Python would mangle the names of its queries
                editor.reject(node, "the name of a process cannot begin with `_`", "remove it")
            if methods[node].members[node.name] is not node:
                editor.reject(node, f"`{node.name}` is defined twice", "rename one of them")
        for cls in classes:
            for name, definition in cls.processes.items():
                if (member := cls.lookup(name)) != definition and member is not None:
                    problem = f"`{name}` overrides a process, but is not one"
                    member.owner.editor.reject(member.node, problem, "rename it, or add `@process`")

    def _check_unused_helpers(self, classes: list[Class]) -> None:
        """Reject a generator that nothing names, which probably lacks its `@process`."""
        editor = self.editor
        used = {x.attr for x in walk(editor.tree) if isinstance(x, ast.Attribute)}
        for node in (x for cls in classes for x in cls.node.body if isinstance(x, ast.FunctionDef)):
            is_generator = _is_helper(node, set()) and generators.has_yield(node)
            if node.name not in used and is_generator and "Steps" not in editor.bound:
                span = editor.source.name_span(node)
                raise SpecError(UncalledMethod(node.name, "`@process`", span=span))

    def _graph(self, cls: Class, name: str) -> ProcessGraph:
        if (cls, name) not in self.graphs:
            graph = self.graphs[cls, name] = ProcessGraph(cls, name)
            _check_indirect_ends(graph)
        return self.graphs[cls, name]

    def versions(self, cls: Class, name: str) -> list[ProcessGraph]:
        """Return a process as `cls` and as each of its ancestors run it."""
        return [self._graph(owner, name) for owner in cls.mro if name in owner.processes]

    def _expands(self, cls: Class, name: str) -> bool:
        """Return whether `cls` needs its own expansion of a process, and cannot inherit one."""
        owners = (x for x in cls.mro[1:] if name in x.processes and self._expands(x, name))
        if (owner := next(owners, None)) is None:
            return True
        own, inherited = self.versions(cls, name), self.versions(owner, name)
        # The claims of a second base may query labels that the first does not know.
        has_new_labels = own[0].editor is cls.editor and _labels(own) != _labels(inherited)
        return has_new_labels or _sources(own[0]) != _sources(inherited[0])

    # --- One class.

    def _expand_class(
        self, cls: Class, inlined: set[ast.stmt]
    ) -> tuple[list[ast.stmt], list[ast.stmt], list[ast.stmt]]:
        """Return the statements before the class, its new body, and the statements after it."""
        editor, line = self.editor, cls.node.lineno
        emitters: dict[ast.stmt, ProcessEmitter] = {}
        for name in cls.processes:
            own, *_ = versions = self.versions(cls, name)
            if self._expands(cls, name):
                if own.editor is not editor:
                    problem = f"`{cls.node.name}` changes a generator helper of another file"
                    editor.reject(cls.node, problem, f"override the process `{name}` too")
                _check_private_names(own)
                emitters[own.function] = ProcessEmitter(own, _labels(versions), _locals(versions))
        body: list[ast.stmt] = []
        for statement in (*cls.node.body, *(x for x in emitters if x not in cls.node.body)):
            if statement in emitters:
                body += emitters[statement].members
            elif not _is_helper(statement, inlined):
                body.append(statement)
        self._check_collisions(cls, body)
        has_stop = any(call.operation == "stop" for call in _handle_calls(cls.node))
        if not (emitters or has_stop or cls.node.bases[1:]):
            return [], body, []
        body += self._final(cls)
        layouts = "".join(f", {emitter.layout()}" for emitter in emitters.values())
        frames = [frame for emitter in emitters.values() for frame in emitter.frame_classes()]
        declaration = f"$declare_layouts({cls.node.name}, {(*cls.processes,)}{layouts})"
        return frames, body, editor.statements(cls.node.end_lineno or line, declaration)

    def _check_collisions(self, cls: Class, body: list[ast.stmt]) -> None:
        """Reject two meanings of the name of a generated method."""
        owners: dict[str, str] = {}
        for name in cls.processes:
            labels = _labels(self.versions(cls, name))
            for label in (x for x in labels if x not in {DONE, STOPPED}):
                action, graph = f"{name}_{label}", self._graph(cls, name)
                is_step = label in graph.labels or any(
                    is_generated(x) and getattr(x, "name", None) == action for x in body
                )
                if is_step and (cls.lookup(action) or owners.setdefault(action, name) != name):
                    owner, node = cls.lookup(action) or graph.member
                    problem = f"`{action}` is also the name of the step `{label}` of `{name}`"
                    owner.editor.reject(node, problem, "rename one of them", InvalidLabel)
        for owner in cls.mro:
            prefixes = tuple(query_name(x, y) for x in cls.processes for y in _OPERATIONS)
            for name, node in owner.members.items():
                if name == ALL_ENDED or name.startswith(prefixes):
                    owner.editor.reject(node, f"the name `{name}` is reserved", "rename it")

    def _final(self, cls: Class) -> list[ast.stmt]:
        """Return the `@final` that holds once all instances have ended, if that is possible."""
        tests: list[str] = []
        scopes = [owner.node for owner in cls.mro]
        functions = (x for x in self.editor.tree.body if isinstance(x, ast.FunctionDef))
        calls = [call for scope in (*scopes, *functions) for call in _handle_calls(scope)]
        for name in cls.processes:
            graph = self._graph(cls, name)
            is_stopped = any(x.process == name and x.operation == "stop" for x in calls)
            if graph.end not in graph.nodes and not is_stopped:
                return []
            me = graph.identifier or ""
            test = " or ".join(f"self.{query_name(name, 'at', x)}({me})" for x in (DONE, STOPPED))
            tests.append(f"$all({test} for {me} in self.{name})" if me else f"({test})")
        members = ((owner.editor, x) for owner in cls.mro for x in owner.members.values())
        if any("final" in editor.api.decorators(member) for editor, member in members):
            return []
        template = f"@$final\ndef {ALL_ENDED}(self) -> $bool: return {' and '.join(tests)}"
        return self.editor.statements(cls.node.lineno, template)


def _sources(graph: ProcessGraph) -> list[generators.Member]:
    return [graph.member, *graph.helpers]


def _labels(versions: list[ProcessGraph]) -> list[str]:
    return sorted({*generators.RESERVED_LABELS, *(x for graph in versions for x in graph.labels)})


def _locals(versions: list[ProcessGraph]) -> list[str]:
    return sorted({x for graph in versions for x in generators.assigned_names(graph.function)})


def _is_helper(member: ast.stmt, inlined: set[ast.stmt]) -> bool:
    is_plain = isinstance(member, ast.FunctionDef) and not member.decorator_list
    return member in inlined or (is_plain and generators.returns_steps(member))


def _handle_calls(scope: ast.AST) -> Iterator[HandleCall]:
    return filter(None, map(handle_call, walk(scope)))


def _check_private_names(graph: ProcessGraph) -> None:
    """Reject a `__name` in inherited code, which Python mangles with the name of its class."""
    for owner, function in _sources(graph):
        if owner is not graph.cls:
            for node in walk(function):
                name = unqualified_name(node) or ""
                if name.startswith("__") and not name.endswith("__"):
                    problem = f"`{name}` would change its meaning in `{graph.cls.node.name}`"
                    owner.editor.reject(cast("ast.expr", node), problem, f"rename it `{name[1:]}`")


def _check_indirect_ends(graph: ProcessGraph) -> None:
    """Reject a plain method through which a process could restart or stop itself."""
    members = _sources(graph)
    direct = len(members)
    for index, (owner, function) in enumerate(members):  # grows during iteration
        for node in walk(function):
            if index >= direct and (call := handle_call(node)) and is_own_end(call, graph.name):
                problem = f"`{graph.name}` calls this method, so it could {call.operation} itself"
                hint = f"call `{call.operation}` in the process, on another instance"
                owner.editor.reject(cast("ast.Call", node), problem, hint, InvalidProcessUse)
            name = unqualified_name(node)
            if isinstance(node, ast.Name):
                functions = (x for x in owner.editor.tree.body if isinstance(x, ast.FunctionDef))
                callees = [generators.Member(owner, x) for x in functions if x.name == name]
            elif isinstance(node, ast.Attribute) and name not in graph.cls.processes:
                is_super = isinstance(node.value, ast.Call)
                callees = [graph.cls.lookup(name, after=owner if is_super else None)]
            else:
                continue
            members += [x for x in callees if x is not None and x not in members]


class _HandleRewriter(ast.NodeTransformer):
    """Rewrites `self.p[i].at("a")` to `self._p_at_a(i)`, which a variant's expansion overrides."""

    def __init__(self, expander: _Expander, specs: list[Class], inlined: set[ast.stmt]) -> None:
        self.expander, self.editor = expander, expander.editor
        self.specs, self.inlined = specs, inlined
        self.cls: Class | None = None
        self.functions: list[ast.stmt] = []
        """The functions that check the class of a local."""

    def visit_ClassDef(self, node: ast.ClassDef) -> ast.AST:
        outer, self.cls = self.cls, self.expander.classes.get(node)
        self.generic_visit(node)
        self.cls = outer
        return node

    def visit_Attribute(self, node: ast.Attribute) -> ast.AST:
        if self.cls and _is_self(node.value) and not is_generated(node):
            name, member = node.attr, self.cls.lookup(node.attr)
            if name in self.cls.processes:
                index = "[i]" if self.expander.versions(self.cls, name)[0].identifier else ""
                problem = f"the process `{name}` is not a value or an action"
                hint = (
                    f'write `self.{name}{index}.at("label")`, or call `local`, `restart` or `stop`;'
                    " for a step, test `at` on `old(self)` and on `self`"
                )
                self.editor.reject(node, problem, hint, InvalidProcessUse)
            if member and self.cls.processes and _is_helper(member.node, self.inlined):
                problem = f"`{name}` is a generator, so calling it does nothing"
                hint = f"write `yield from self.{name}(...)`, in a `@process`"
                self.editor.reject(node, problem, hint)
        return self.generic_visit(node)

    def visit_Call(self, node: ast.Call) -> ast.AST:
        call = handle_call(node)
        if call is None or not (versions := self._versions(call)):
            return self.generic_visit(node)
        editor, line, name = self.editor, node.lineno, call.process
        if (call.identifier is None) != (versions[0].identifier is None):
            many = call.identifier is None
            problem = f"`{name}` has {'several instances' if many else 'only one instance'}"
            hint = f"write `self.{name}{'[i]' if many else ''}.{call.operation}(...)`"
            editor.reject(node, problem, hint, InvalidProcessUse)
        parts = [self.visit(deepcopy(x)) for x in (call.receiver, call.identifier) if x]
        argument = "$1" if call.identifier else ""
        match call.operation, node.keywords or node.args:
            case "at", [_, *_] if not node.keywords:
                labels = [self._label(label, versions) for label in node.args]
                # An index that may have an effect is evaluated once.
                is_shared = labels[1:] and any(isinstance(x, ast.Call) for x in walk(parts[-1]))
                item = editor.fresh("_instance") if is_shared and argument else argument
                template = " or ".join(f"$0.{query_name(name, 'at', x)}({item})" for x in labels)
                if item != argument:
                    template = f"$any({template} for {item} in [$1])"
            case "local", [ast.Constant(str(local)) as literal, ast.expr() as cls]:
                checked = self._class_check(literal, local, cls, versions)
                template = f"{checked}($0.{query_name(name, 'local', local)}({argument}))"
            case "restart" | "stop", []:
                template = f"$0.{query_name(name, call.operation)}({argument})"
            case _:
                hint = 'write `at("label", ...)`, `local("name", int)`, `restart()` or `stop()`'
                problem = f"`{call.operation}` has the wrong arguments"
                editor.reject(node, problem, hint, InvalidProcessUse)
        return ast.copy_location(editor.expression(line, template, *parts), node)

    def _versions(self, call: HandleCall) -> list[ProcessGraph]:
        """Return the processes that `call` may refer to."""
        if self.cls is not None and _is_self(call.receiver):
            return self.expander.versions(self.cls, call.process)
        specs = self.specs if isinstance(call.receiver, ast.Name) else ()
        return [graph for cls in specs for graph in self.expander.versions(cls, call.process)]

    def _label(self, node: ast.expr, versions: list[ProcessGraph]) -> str:
        label, known = getattr(node, "value", None), _labels(versions)
        if not isinstance(label, str):
            problem, hint = "a label must be a literal", 'list the labels: `at("read", "swap")`'
        elif label not in known:
            problem, hint = f"`{versions[0].name}` has no label `{label}`", label_hint(label, known)
        else:
            return label
        return self.editor.reject(node, problem, hint, InvalidLabel)

    def _class_check(
        self, literal: ast.expr, local: str, cls: ast.expr, versions: list[ProcessGraph]
    ) -> str:
        """Add a function that returns its argument if that is a `cls`, and return its name."""
        editor, known = self.editor, _locals(versions)
        if local not in known:
            listed = f"its locals are {quote_names(known)}" if known else "it has none"
            problem = f"the body of `{versions[0].name}` assigns no local `{local}`"
            editor.reject(literal, problem, did_you_mean(local, known) or listed, InvalidLocal)
        if is_name(cls, "object"):  # for a local of several classes, such as `Node | None`
            return ""
        name, value = editor.fresh(f"_checked_local_{len(self.functions)}"), editor.fresh("_value")
        message = f"`{local}` is not an instance of `{ast.unparse(cls)}`"
        template = (
            f"def {name}({value}):\n"
            f" if not $isinstance({value}, $0): raise $TypeError({message!r})\n"
            f" return {value}"
        )
        self.functions += editor.statements(literal.lineno, template, cls)
        return name


def _is_self(node: ast.expr) -> bool:
    """Return whether `node` is `self` or `old(self)`."""
    if isinstance(node, ast.Call) and unqualified_name(node.func) == "old" and node.args:
        node = node.args[0]
    return is_name(node, "self")
