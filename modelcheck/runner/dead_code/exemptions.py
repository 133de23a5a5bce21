"""Decide which code `finder.py` should not report as dead, although its flag is unset.

A *probe* is the code that sets a statement's *flag* when CPython runs it. An unset flag is no
finding, or none of its own, in these cases:

    a constant disables the block, as in `if FIXED:`     `Switches`, by constant folding
    the model overrides the method, or does not use it   `Exemptions.is_in_model`
    the statement is meant to be unreachable             `is_assertion`
    the report already lists the action as never taken   `Exemptions.has_untaken_action`
    the expansion of a process may have moved the probe  `Exemptions.may_lack_probe`

A process is a generator. The loader *expands* it into one action for each `yield`, and inlines the
generators that it calls.

Nothing here reads the flags, so the answers stay valid as more code runs. To exempt too much only
loses a finding, so that is the safe choice in doubt.

Tests: `tests/verdicts/test_dead_code.py`.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from contextlib import suppress
from types import SimpleNamespace
from typing import Final, NamedTuple

from modelcheck.compiler.loaded_spec import LoadedSpec
from modelcheck.loader.syntax.line_probes import is_inert
from modelcheck.loader.syntax.traversal import (
    bound_names,
    child_nodes,
    of_type,
    walk,
)
from modelcheck.results.verdict import Result
from modelcheck.runner.dead_code.call_graph import (
    CallGraph,
    Definition,
    line_range,
    mentioned_names,
)

_ASSERTIONS: Final = frozenset({"AssertionError", "NotImplementedError", "assert_never", "fail"})
"""The names that mark a statement as meant to be unreachable."""


def is_assertion(statement: ast.stmt) -> bool:
    """Return whether a statement says that it must never run."""
    if isinstance(statement, ast.Assert):
        return isinstance(statement.test, ast.Constant)
    is_simple = isinstance(statement, ast.Raise | ast.Expr)
    return is_simple and bool(mentioned_names(walk(statement)) & _ASSERTIONS)


def _contains(node: ast.AST, *kinds: type) -> bool:
    return any(isinstance(part, kinds) for part in walk(node))


class Switches(NamedTuple):
    """Folds conditions, to skip the code that a constant such as `FIXED` switches off."""

    constants: dict[str, object]
    """The globals in which conditions are evaluated. Any other name depends on the state."""

    def truth(self, test: ast.expr) -> bool | None:
        """Return the value of a condition, or `None` if it depends on the state."""
        match test:
            case ast.UnaryOp(ast.Not(), operand):
                value = self.truth(operand)
                return None if value is None else not value
            case ast.BoolOp(operator, operands):
                values, decisive = {*map(self.truth, operands)}, isinstance(operator, ast.Or)
                if decisive in values:
                    return decisive
                return None if None in values else not decisive
            case _:
                # Evaluate only what calls none of the user's functions, and assigns nothing.
                callees = (node.func for node in of_type(walk(test), ast.Call))
                if mentioned_names(callees) <= {"len"} and not _contains(test, ast.NamedExpr):
                    with suppress(Exception):  # It reads a local or a field.
                        code = compile(ast.Expression(test), "<switch>", "eval")
                        return bool(eval(code, self.constants))  # noqa: S307  # the user's test
                return None

    def enabled(self, block: list[ast.stmt]) -> list[ast.stmt]:
        """Return the statements of a block, up to one that control cannot pass."""
        end = next(
            (index + 1 for index, statement in enumerate(block) if self._exits(statement)), None
        )
        return [statement for statement in block[:end] if not is_inert(statement)]

    def _exits(self, statement: ast.stmt) -> bool:
        """Return whether control certainly does not reach the statement after this one."""
        match statement:
            case ast.If():
                return all(any(map(self._exits, arm)) for arm in self.blocks(statement))
            case ast.Expr(ast.Call(ast.Name("require"), [test, *_])):
                return self.truth(test) is False
            case _:
                return isinstance(statement, ast.Return | ast.Raise | ast.Break | ast.Continue)

    def blocks(self, node: ast.AST) -> list[list[ast.stmt]]:
        """Return the blocks of a statement that are not switched off."""
        match node:
            case ast.If() | ast.While() if (value := self.truth(node.test)) is not None:
                return [node.body if value else node.orelse]
            case ast.Match(subject, cases) if self.truth(subject) is None:
                return [
                    arm.body for arm in cases if not arm.guard or self.truth(arm.guard) is not False
                ]
            case _:
                # A `match` on a constant also comes here. It has none of these attributes, so all
                # its cases count as switched off.
                blocks = [getattr(node, part, None) for part in ("body", "orelse", "finalbody")]
                blocks += (handler.body for handler in getattr(node, "handlers", ()))
                return [block for block in blocks if isinstance(block, list)]

    def walk(self, node: ast.AST) -> Iterator[ast.AST]:
        """Yield a node and its descendants, except in its blocks and in switched-off operands."""
        yield node
        children = child_nodes(node)
        if isinstance(node, ast.IfExp) and (value := self.truth(node.test)) is not None:
            children = [node.body if value else node.orelse]
        elif isinstance(node, ast.BoolOp) and self.truth(node) is not None:
            return
        for child in children:
            if not isinstance(child, ast.stmt):
                yield from self.walk(child)


class Exemptions:
    """The exemptions that depend on the model, and on the result of its search."""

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
            _contains(callee.node, ast.Raise)
            for name in mentioned_names(walk(statement))
            for callee in self._graph.definitions.get(name, ())
        )
        return not is_plain or may_raise or _contains(statement, ast.Yield, ast.YieldFrom)
