"""Replace the processes of a module by fields and actions, and their handles by method calls.

This is the driver of the package; `parsed_module.py` calls `expand_processes` with a parsed file.

    class S(Spec):                  @dataclass(frozen=True)
        @process                    class run__at__work: ...   # and a class for each other frame
        def run(self):        ->    class S(Spec):
            yield "work"                run: run__at__work | ... = run__at__work()
                                        ...                    # actions, queries and a `@final`
                                    declare_layouts(S, ('run',), _ProcessLayout(...))

It checks the classes as they are written, computes the expansion of every class, and only then
changes the tree, so that no analysis sees generated members. Generator helpers are removed from
their classes, since they have been inlined. Handles are rewritten last.

Inlining fixes which method a call runs, so a subclass cannot always inherit an expansion. It gets
its own if it defines the process, overrides one of its helpers, or changes what an analysis finds
(see `_expands`). The new members have the names of the inherited ones, and so override them.

The pass goes on after most mistakes, and raises them together at the end, one for each place.

In this package, the *current module* is the one that is being expanded. The *home* of a definition
is the module in which it is written.

Saved traces and stores contain the generated names. Many are numbered in the order of their
creation, so reordering calls of `fresh`, `declare` or `temporary` can invalidate those files.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from functools import partial
from typing import Final, NamedTuple, cast

from modelcheck.lang.processes import ALL_ENDED, DONE, FAULTS, START, STOPPED
from modelcheck.loader.errors.classes import UncalledMethod
from modelcheck.loader.errors.processes import InvalidLabel
from modelcheck.loader.syntax.processes import generators, handles
from modelcheck.loader.syntax.processes.calls import Callee, CallResolver
from modelcheck.loader.syntax.processes.control_flow import ProcessGraph
from modelcheck.loader.syntax.processes.exceptions import Exceptions
from modelcheck.loader.syntax.processes.flattening import FlatProcess
from modelcheck.loader.syntax.processes.generators import Class, HandleCall, handle_call, is_helper
from modelcheck.loader.syntax.processes.handles import known_labels, known_locals
from modelcheck.loader.syntax.processes.members import (
    ProcessEmitter,
    action_name,
    class_attributes_read,
    query_name,
)
from modelcheck.loader.syntax.processes.objects import Objects
from modelcheck.loader.syntax.processes.program import Program
from modelcheck.loader.syntax.processes.templates import SourceModule
from modelcheck.loader.syntax.traversal import (
    bound_names,
    module_classes,
    of_type,
    scope_blocks,
    walk,
)
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.span import SourceFile, is_generated

_OPERATIONS: Final = ("at_", "local_", "restart", "stop", "throw_")
"""The names of generated methods start with `_`, the process, `_` and one of these."""


def expand_processes(tree: ast.Module, source: SourceFile) -> ast.Module:
    """Expand the processes in `tree`, which was parsed from `source`, in place.

    Raises: `SpecError` (MC280, MC282, MC380 to MC383) with every form that is not supported.
    """
    module = SourceModule(tree, source)
    with module.recovering():
        _Expander(module).expand()
    if module.errors:
        # Each class that inherits a mistake finds it again.
        by_place = {error.span: error for error in reversed(module.errors)}
        raise SpecError(*(by_place[span] for span in sorted(by_place)))
    return tree


class _ClassExpansion(NamedTuple):
    """The statements that go before a class, its new body, and those that go after it."""

    before: list[ast.stmt]
    body: list[ast.stmt]
    after: list[ast.stmt]


class _Expander:
    """Expands one module; it caches the flattened form and the graph of each process by class."""

    def __init__(self, module: SourceModule) -> None:
        self.module, self.program = module, Program(module)
        self.analyses: dict[Class, Exceptions] = {}
        self.processes: dict[tuple[Class, str], FlatProcess] = {}
        self.graphs: dict[tuple[Class, str], ProcessGraph] = {}

    def expand(self) -> None:
        module, tree = self.module, self.module.tree
        classes = [self.program.class_of(node, module) for node in module_classes(tree)]
        self._check_definitions(classes)
        specs = [cls for cls in classes if cls.processes]
        inlined: set[ast.stmt] = set()
        for cls in specs:
            for name in cls.processes:
                own = (x.node for x in self._process(cls, name).helpers if x.owner in cls.mro)
                inlined.update(node for node in own if node in self._process(cls, name).generators)
                with module.recovering():
                    handles.check_indirect_ends(self._graph(cls, name), partial(self._graph, cls))
            self._check_plain_methods(cls)
        if not module.errors:  # a misspelt call would be reported twice
            self._check_unused_helpers(specs, inlined)
        if not specs:
            return
        # Every class is analysed as written before any is changed.
        expansions = {cls: self._expand_class(cls, inlined) for cls in specs}
        for cls, (before, body, after) in expansions.items():
            block = next(block for block in scope_blocks(tree.body) if cls.node in block)
            index, cls.node.body = block.index(cls.node), body
            imports = self.program.imports(cls.node.lineno, [*before, *body])
            block[index : index + 1] = [*imports, *before, cls.node, *after]
        for cls in classes:  # a base without processes may supply helpers
            cls.node.body = [member for member in cls.node.body if member not in inlined]
            cls.node.body = cls.node.body or module.statements(cls.node.lineno, "pass")
        rewriter = handles.HandleRewriter(self.program, self.versions, specs, inlined)
        rewriter.visit(tree)
        # The docstring and the `__future__` imports must stay first.
        start = 0 if ast.get_docstring(tree) is None else 1
        while getattr(tree.body[start], "module", None) == "__future__":
            start += 1
        tree.body[start:start] = [*module.imports(tree.body[start].lineno), *rewriter.functions]

    # --- Checks of the classes as they are written.

    def _check_definitions(self, classes: list[Class]) -> None:
        module = self.module
        methods = {member: cls for cls in classes for member in cls.node.body}
        for node in walk(module.tree):
            if generators.process_decorator(node, module):
                with module.recovering():
                    self._check_definition(cast("ast.stmt", node), methods)
        for cls in classes:
            for name, definition in cls.processes.items():
                if (member := cls.lookup(name)) != definition and member is not None:
                    problem = f"`{name}` overrides a process, but is not one"
                    with module.recovering():
                        member.owner.module.reject(
                            member.node, problem, "rename it, or add `@process`"
                        )
                with module.recovering():
                    self._check_constants(cls, name)

    def _check_constants(self, cls: Class, name: str) -> None:
        """Reject a new value for a constant that `@process` has read, which Python would ignore."""
        owner, node = cls.processes[name]
        function = generators.Function(cast("ast.FunctionDef", node), owner.module, owner)
        for constant in class_attributes_read(function):
            home, definition = cast("generators.Member", cls.lookup(constant))
            if home is not owner or definition.lineno > node.lineno:
                problem = f"overriding `{constant}` does not change the process `{name}`"
                hint = f"set it with `-p {constant}=...`, or define the process again after it"
                home.module.reject(definition, problem, hint)

    def _check_definition(self, node: ast.stmt, methods: dict[ast.stmt, Class]) -> None:
        module = self.module
        if not isinstance(node, ast.FunctionDef):
            hint = 'write `def`, and `yield "label"` wherever others may run'
            module.reject(node, "a process is a generator, not an `async def`", hint)
        if node not in methods:
            module.reject(node, "only a spec can have a process", "move it into the spec")
        if node.name.startswith("_"):  # Python would mangle the names of its queries
            module.reject(node, "the name of a process cannot begin with `_`", "remove it")
        if methods[node].members[node.name] is not node:
            module.reject(node, f"`{node.name}` is defined twice", "rename one of them")

    def _check_plain_methods(self, cls: Class) -> None:
        """Reject a call of an object's generator, such as `self.queue.put(x)`, in an action."""
        resolver = CallResolver(self.analyses[cls].objects, {}, {})
        for method in filter(None, map(cls.method, cls.members)):
            has_steps = any(isinstance(x, ast.Yield | ast.YieldFrom) for x in walk(method.node))
            nodes = () if has_steps else walk(method.node)
            for call in of_type(nodes, ast.Call):
                with self.module.recovering():
                    resolver.check_is_no_generator(call, Callee(method))

    def _check_unused_helpers(self, specs: list[Class], inlined: set[ast.stmt]) -> None:
        """Reject a generator that nothing names, which probably lacks its `@process`."""
        module = self.module
        used = {node.attr for node in of_type(walk(module.tree), ast.Attribute)}
        used.update(bound_names(inlined))
        for node in (x for cls in specs for x in of_type(cls.node.body, ast.FunctionDef)):
            is_generator = is_helper(node, set()) and generators.has_yield(node)
            if node.name not in used and is_generator and "Steps" not in module.bound:
                span = module.source.name_span(node)
                module.errors.append(UncalledMethod(node.name, "`@process`", span=span))

    # --- The processes of each class.

    def _process(self, cls: Class, name: str) -> FlatProcess:
        if cls not in self.analyses:
            self.analyses[cls] = Exceptions(Objects(self.program, cls))
        if (cls, name) not in self.processes:
            self.processes[cls, name] = FlatProcess(self.analyses[cls], name)
        return self.processes[cls, name]

    def _graph(self, cls: Class, name: str) -> ProcessGraph:
        """Return the graph of a process, which may take several rounds of flattening.

        Only the graph shows which locals may be read before they are assigned. Such a read raises
        `UnboundLocalError`, which may reach a handler and so add paths to the graph. We flatten
        again until the set of those locals is stable. It only grows, so this ends.
        """
        process = self._process(cls, name)
        while (cls, name) not in self.graphs:
            graph = ProcessGraph(process, handles.thrown_exceptions(process))
            found = filter(None, map(process.stable_names.get, graph.unassigned))
            unassigned = {*found, *process.unassigned}
            if len(unassigned) == len(process.unassigned):
                self.graphs[cls, name] = graph
            else:  # their reads may now reach a handler
                process = FlatProcess(process.exceptions, name, unassigned)
        return self.graphs[cls, name]

    def versions(self, cls: Class, name: str) -> list[FlatProcess]:
        """Return a process as `cls` and as each of its ancestors run it."""
        return [self._process(owner, name) for owner in cls.mro if name in owner.processes]

    def _expands(self, cls: Class, name: str) -> bool:
        """Return whether `cls` needs its own expansion of a process, and cannot inherit one."""
        owners = (x for x in cls.mro[1:] if name in x.processes and self._expands(x, name))
        if (owner := next(owners, None)) is None:
            return True
        graph = self._graph(cls, name)
        if owner.module is not cls.module and (graph.process.decisions or graph.thrown):
            return True  # the analyses of that file did not see this one
        # The claims of a second base may query labels that the first does not know.
        own, inherited = (known_labels(self.versions(version, name)) for version in (cls, owner))
        return own != inherited or _dependencies(graph) != _dependencies(self._graph(owner, name))

    # --- One class.

    def _expand_class(self, cls: Class, inlined: set[ast.stmt]) -> _ClassExpansion:
        module, line = self.module, cls.node.lineno
        emitters: dict[ast.stmt, ProcessEmitter] = {}
        for name in cls.processes:
            with module.recovering():
                if self._expands(cls, name):
                    graph, versions = self._graph(cls, name), self.versions(cls, name)
                    for function in (graph.process.function, *graph.process.helpers):
                        for problem in generators.private_names(function, cls):
                            function.module.reject(*problem)
                    emitter = ProcessEmitter(graph, known_labels(versions), known_locals(versions))
                    emitters[versions[0].function.node] = emitter
        body: list[ast.stmt] = []
        # The members take the place of the `def`; those of an inherited process go at the end.
        for statement in (*cls.node.body, *(x for x in emitters if x not in cls.node.body)):
            if statement in emitters:
                body += emitters[statement].members
            elif not is_helper(statement, inlined):
                body.append(statement)
        with module.recovering():
            self._check_collisions(cls, body)
        has_stop = any(call.operation == "stop" for call in _handle_calls(cls.node))
        # A class that has none of these inherits its layouts and its `@final` unchanged.
        if not (emitters or has_stop or len(cls.node.bases) > 1):
            return _ClassExpansion([], body, [])
        body += self._final(cls)
        layouts = "".join(f", {emitter.layout()}" for emitter in emitters.values())
        frames = [frame for emitter in emitters.values() for frame in emitter.definitions()]
        declaration = f"$declare_layouts({cls.node.name}, {(*cls.processes,)}{layouts})"
        checks: list[ast.stmt] = []
        for emitter in emitters.values():
            checks += emitter.identifier_check(is_after_class=True)
        after = checks + module.statements(cls.node.end_lineno or line, declaration)
        return _ClassExpansion(frames, body, after)

    def _check_collisions(self, cls: Class, body: list[ast.stmt]) -> None:
        """Reject two meanings of the name of a generated method."""
        owners: dict[str, str] = {}
        generated = {getattr(member, "name", None) for member in body if is_generated(member)}
        for name in cls.processes:
            process = self._process(cls, name)
            meanings = [
                (action_name(name, label), f"the step `{label}` of `{name}`")
                for label in known_labels(self.versions(cls, name))
                if label in process.labels
                or (label == START and action_name(name, label) in generated)
            ]
            for option in (option for option in FAULTS if option in process.options):
                meanings.append((f"{name}_{option}", f"the counter for `{option}=`"))
                meanings.append((f"{name}_{FAULTS[option]}", f"the fault for `{option}=`"))
            for word, meaning in meanings:
                if (member := cls.lookup(word)) or owners.setdefault(word, meaning) != meaning:
                    owner, node = member or cls.processes[name]
                    problem = f"`{word}` is also the name of {meaning}"
                    if not member:
                        problem = f"`{word}` is the name of {owners[word]}, and of {meaning}"
                    owner.module.reject(node, problem, "rename one of them", InvalidLabel)
        for owner in cls.mro:
            prefixes = tuple(query_name(name, op) for name in cls.processes for op in _OPERATIONS)
            for name, node in owner.members.items():
                if name == ALL_ENDED or name.startswith(prefixes):
                    owner.module.reject(node, f"the name `{name}` is reserved", "rename it")

    def _final(self, cls: Class) -> list[ast.stmt]:
        """Return the `@final` that holds once all instances have ended, if that is possible."""
        tests: list[str] = []
        scopes = [owner.node for owner in cls.mro]
        functions = of_type(self.module.tree.body, ast.FunctionDef)
        calls = [call for scope in (*scopes, *functions) for call in _handle_calls(scope)]
        for name in cls.processes:
            graph = self._graph(cls, name)
            is_stopped = any(call.process == name and call.operation == "stop" for call in calls)
            is_stopped |= "crashes" in graph.process.options
            # One process that can never end keeps the spec from ending.
            if {graph.end, graph.stopped}.isdisjoint(graph.nodes) and not is_stopped:
                return []
            me = graph.process.identifier or ""
            test = " or ".join(f"self.{query_name(name, 'at', x)}({me})" for x in (DONE, STOPPED))
            tests.append(f"$all({test} for {me} in self.{name})" if me else f"({test})")
        members = ((owner.module, member) for owner in cls.mro for member in owner.members.values())
        # The user's own `@final` takes precedence.
        if any("final" in module.api.decorators(member) for module, member in members):
            return []
        template = f"@$final\ndef {ALL_ENDED}(self) -> $bool: return {' and '.join(tests)}"
        return self.module.statements(cls.node.lineno, template)


def _dependencies(graph: ProcessGraph) -> list[object]:
    """Return the inputs of an expansion that a subclass can change; if equal, it is inherited."""
    process = graph.process
    helpers = [helper for helper in process.helpers if not generators.is_nested(helper)]
    return [process.function, helpers, process.decisions, sorted(graph.thrown)]


def _handle_calls(scope: ast.AST) -> Iterator[HandleCall]:
    return filter(None, map(handle_call, walk(scope)))
