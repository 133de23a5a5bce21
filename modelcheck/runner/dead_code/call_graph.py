"""A call graph of the user's source by names alone, for the search for dead code.

A name refers to every definition of that name: `self.log.repair()` may call the `repair` of any
class. An assignment is a definition too, so `HANDLERS = {"ack": on_ack}` leads from `HANDLERS` to
`on_ack`. That overestimates the calls, and needs no types.

The *roots* are the actions and processes. The graph does not change once it is built. It affects
only a note in the report, and no verdict.

Tests: `tests/verdicts/test_dead_code.py`.
"""

from __future__ import annotations

import ast
from collections import defaultdict
from collections.abc import Iterable
from typing import Final, NamedTuple

from modelcheck.compiler.loaded_spec import LoadedSpec
from modelcheck.lang import Spec
from modelcheck.loader.execution import UserModule
from modelcheck.loader.syntax.line_probes import decorator_names
from modelcheck.loader.syntax.parser import parse
from modelcheck.loader.syntax.traversal import (
    bound_names,
    of_type,
    unqualified_name,
    walk,
)
from modelcheck.loader.user_modules import is_component_module
from modelcheck.results.verdict import Result

_ROOTS: Final = frozenset({"action", "process"})
"""The decorators of the functions at which the walk starts."""
_HELPERS: Final = frozenset({"staticmethod", "classmethod", "property", "override"})
"""The decorators that leave a function an ordinary helper, which runs only when it is named."""
_INITIALISERS: Final = frozenset({"init", "__init__"})


class Definition(NamedTuple):
    """A function or an assignment, at the top of a module or of the class `owner`."""

    name: str
    """The name of a function; empty for an assignment."""
    node: ast.stmt
    file: UserModule
    owner: type | None
    names: set[str]
    """The names and attributes that it mentions: its edges in the call graph."""

    @property
    def may_be_process(self) -> bool:
        """Whether it mentions `process`, as `@process` does.  A false match only exempts more."""
        return "process" in self.names


def mentioned_names(nodes: Iterable[ast.AST]) -> set[str]:
    return {unqualified_name(node) for node in of_type(nodes, ast.Name, ast.Attribute)}


def line_range(node: ast.stmt) -> range:
    return range(node.lineno, (node.end_lineno or 0) + 1)


class CallGraph:
    """The user's definitions by name, and those at which execution may start."""

    def __init__(self, spec: LoadedSpec, result: Result) -> None:
        self._spec, self.is_native = spec, result.engine == "native"
        self.definitions = defaultdict[str, list[Definition]](list)
        """The definitions of each name, without the roots."""
        self.roots: list[Definition] = []
        self.entry_points: set[str] = set()
        """The names of the functions that may run without being named, such as claims."""
        handlers = (handler for part in spec.components for handler in part.handlers.values())
        self.callbacks = {handler for handler in handlers if isinstance(handler, str)}
        """The methods that components call, so that no action has to name them."""
        for file in spec.file.local_modules():
            if not is_component_module(file.name):
                self._index(parse(file.source).body, file)

    def _index(self, body: list[ast.stmt], file: UserModule, owner: type | None = None) -> None:
        """Record the definitions of a module or class, but not those of other specs or variants."""
        for node in body:
            name = getattr(node, "name", "")
            if isinstance(node, ast.ClassDef) and isinstance(cls := file.namespace.get(name), type):
                if not issubclass(cls, Spec) or issubclass(self._spec.spec_class, cls):
                    self._index(node.body, file, cls)
            elif isinstance(node, ast.FunctionDef | ast.Assign | ast.AnnAssign):
                definition = Definition(name, node, file, owner, mentioned_names(walk(node)))
                if decorator_names(node) & _ROOTS:
                    self.roots.append(definition)
                    continue
                may_run_unnamed = decorator_names(node) - _HELPERS or name.startswith("__")
                if may_run_unnamed:
                    definition = self._add_entry_point(definition)
                for bound in [name] if name else bound_names(walk(node)):
                    self.definitions[bound].append(definition)

    def _add_entry_point(self, definition: Definition) -> Definition:
        """Record an entry point, and return it without its edges to the callbacks known so far.

        `Bell(heard=self.on_ring)` in `@init` passes `on_ring` on, and does not call it.
        After a native search all callbacks are known from the start.  Otherwise an entry point that
        precedes the initialiser keeps such an edge, which is one more overestimate of the calls.
        """
        name, node = definition.name, definition.node
        self.entry_points.add(name)
        called = mentioned_names(call.func for call in of_type(walk(node), ast.Call))
        is_initialiser = not _INITIALISERS.isdisjoint({name, *decorator_names(node)})
        if is_initialiser and not self.is_native:
            # The Python tier does not know the handlers of components, so anything that an
            # initialiser names without calling it may be one.
            self.callbacks |= definition.names - called
        only_passed = self.callbacks - called
        return definition._replace(names=definition.names - only_passed)

    def closure(self, names: Iterable[str]) -> set[ast.stmt]:
        """Return the definitions that code with these names may reach."""
        reached, pending = set[ast.stmt](), [*names]
        for name in pending:
            for definition in self.definitions.get(name, ()):
                if definition.node not in reached:
                    reached.add(definition.node)
                    pending += definition.names
        return reached

    def possible_callees(self, nodes: list[ast.AST]) -> set[str]:
        """Return the names that `nodes` mention, and those that a `getattr` there may build."""
        names = mentioned_names(nodes)
        if "getattr" in names:  # as in `getattr(self, "on_" + kind)`
            prefixes = tuple(str(constant.value) for constant in of_type(nodes, ast.Constant))
            names.update(name for name in self.definitions if name.startswith(prefixes))
        return names
