"""A call graph of the user's source by names alone, for the search for dead code.

A name refers to every definition of that name: `self.log.repair()` may call the `repair` of any
class. An assignment is a definition too, so `HANDLERS = {"ack": on_ack}` leads from `HANDLERS` to
`on_ack`. That overestimates the calls, and needs no types.

The *roots* are the actions and processes. A process is a generator that the loader *expands* into
one action for each `yield`, inlining the generators that it calls. A *probe* is the code that sets
a statement's *flag* when CPython runs it.

`CallGraph` says which code a name may run, and `Exemptions` which code `finder.py` should not
report although its flag is unset. Neither reads the flags, or changes once it is built. They
affect only a note in the report, and no verdict.

Tests: `tests/verdicts/test_dead_code.py`.
"""

from __future__ import annotations

import ast
from collections import defaultdict
from collections.abc import Iterable
from types import SimpleNamespace
from typing import Final, NamedTuple

from modelcheck.compiler.loaded_spec import LoadedSpec
from modelcheck.lang import Spec
from modelcheck.loader.execution import UserModule
from modelcheck.loader.syntax.line_probes import decorator_names
from modelcheck.loader.syntax.parser import parse
from modelcheck.loader.syntax.traversal import (
    bound_names,
    of_type,
    walk,
)
from modelcheck.loader.user_modules import is_component_module
from modelcheck.runner.dead_code.switches import Switches, contains, mentioned_names
from modelcheck.semantics.results.verdict import Result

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


class Exemptions:
    """The reasons why code with an unset flag is no finding.

    To exempt too much only loses a finding, so that is the safe choice in doubt.
    """

    def __init__(self, graph: CallGraph, spec: LoadedSpec, result: Result) -> None:
        self._graph, self._spec = graph, spec
        processes = (root for root in graph.roots if root.may_be_process)
        self._inlined = graph.closure(name for root in processes for name in root.names)
        """The definitions that the expansion of a process may have inlined."""
        self._never_taken = [
            spec.module.action(action.name) for action in result.actions if not action.taken
        ]

    def is_in_model(self, definition: Definition) -> bool:
        """Return whether a function is a part of this model, and not overridden or a variant's."""
        name, owner, spec_class = definition.name, definition.owner, self._spec.spec_class
        if owner is None:
            return True
        if owner in spec_class.__mro__:
            return owner is next((cls for cls in spec_class.__mro__ if name in vars(cls)), None)
        # If a related class has the same method, the model may be using only that one.
        family = (*owner.__mro__[1:], *type.__subclasses__(owner))
        has_alternative = any(name in vars(cls) for cls in family)
        return definition not in self._graph.roots and not has_alternative

    def switches(self, definition: Definition) -> Switches:
        """Return the constants that a function sees: globals, and upper-case class attributes."""
        cls, local_names = self._spec.spec_class, {*bound_names(walk(definition.node))}
        owner = cls if definition.owner in cls.__mro__ else definition.owner
        of_class = {
            name: getattr(owner, name)
            for name in definition.names
            if name.isupper() and hasattr(owner, name)
        }
        visible = {
            name: value
            for name, value in definition.file.namespace.items()
            if name not in local_names
        }
        return Switches(
            {**visible, "self": SimpleNamespace(**of_class), "__builtins__": {"len": len}}
        )

    def has_untaken_action(self, definition: Definition) -> bool:
        """Return whether the function is an action that was never taken, or a process with one."""
        lines = line_range(definition.node)
        spans = (action.function.span for action in self._never_taken)
        return any(
            span.path == definition.file.source.path and span.line in lines for span in spans
        )

    def may_lack_probe(self, definition: Definition, statement: ast.stmt) -> bool:
        """Return whether a process may run a statement without setting its flag.

        The expansion of a process moves or drops jumps and the calls that it inlines.  So only an
        assignment or expression that neither yields nor calls a function with a `raise` is trusted.
        The case "process" of `test_exactly_the_dead_lines_are_reported` runs the real expansion.
        """
        if definition.node not in self._inlined and not definition.may_be_process:
            return False
        is_plain = isinstance(statement, ast.Assign | ast.AugAssign | ast.Expr)
        may_raise = any(
            contains(callee.node, ast.Raise)
            for name in mentioned_names(walk(statement))
            for callee in self._graph.definitions.get(name, ())
        )
        return not is_plain or may_raise or contains(statement, ast.Yield, ast.YieldFrom)
