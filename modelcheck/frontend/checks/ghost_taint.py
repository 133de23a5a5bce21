"""Taint analysis: ghost fields must not influence non-ghost state or enabledness.

Taint flows through locals and helper results, and implicitly to anything written under a tainted
condition.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import TypeAlias

from modelcheck.frontend.checks.call_graph import transition_functions
from modelcheck.frontend.errors.checks import GhostRead
from modelcheck.frontend.lowering.core.effects import root_place
from modelcheck.ir.expr import Call, Expr, FieldRead, Local, OneOf
from modelcheck.ir.free_variables import walk_with_binders
from modelcheck.ir.module import Module
from modelcheck.ir.stmt import (
    Assign,
    Break,
    CallStmt,
    Continue,
    Fail,
    FieldPlace,
    For,
    If,
    KeyPlace,
    Place,
    Require,
    Return,
    Stmt,
)
from modelcheck.ir.traversal import Node, walk
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import Span


@dataclass(frozen=True)
class _TaintSource:
    """The ghost field that a value depends on, and the location of the read."""

    name: str
    span: Span


_Taint: TypeAlias = Mapping[str, _TaintSource]
"""The tainted locals."""


def check_ghost_flow(module: Module) -> tuple[Diagnostic, ...]:
    """Report ghosts that influence guards, choices, parameters or other fields (MC192)."""
    ghosts = frozenset(each.name for each in module.fields if each.ghost)
    if not ghosts:
        return ()
    with_state = {_owner(each.name) for each in module.fields if not each.ghost}
    analysis = _TaintAnalysis(ghosts, frozenset(map(_owner, ghosts)) - with_state - {""})
    for function in transition_functions(module):
        for parameter in function.parameters:
            if parameter.domain is not None:
                analysis.require_untainted(
                    parameter.domain, {}, "a parameter's domain depends on it here"
                )
        analysis.call_stack = [function.name]
        analysis.analyse_block(function.body, {}, None)
        analysis.return_taint = None
    return tuple(dict.fromkeys(analysis.diagnostics))


def _owner(name: str) -> str:
    """Return the path of the component that has a field or method; it is empty for the spec."""
    return name.rpartition(".")[0]


@dataclass
class _TaintAnalysis:
    ghosts: frozenset[str]
    observers: frozenset[str]
    diagnostics: list[Diagnostic] = field(default_factory=list[Diagnostic])
    result_taint: _TaintSource | None = None
    """The taint of the current helper's result."""
    loop_exit_taint: _TaintSource | None = None
    """The taint of a `break` or `continue`, which controls the rest of the current loop."""
    return_taint: _TaintSource | None = None
    """The taint of a `return`, which controls the rest of the current body."""
    call_stack: list[str] = field(default_factory=list[str])
    """The qualified names of the function that is being analysed and of its callers."""

    def analyse_block(
        self, body: tuple[Stmt, ...], taint: _Taint, control: _TaintSource | None
    ) -> _Taint:
        """Report illegal uses of ghosts in `body`, and return the taint after it."""
        for statement in body:
            taint = self._analyse_statement(
                statement, taint, control or self.loop_exit_taint or self.return_taint
            )
        return taint

    def require_untainted(self, expr: Expr, taint: _Taint, usage: str) -> None:
        """Report `expr` if it depends on a ghost."""
        source = self._find_taint_source(expr, taint)
        if source is not None:
            self._report(source, usage)

    def _is_in_observer(self) -> bool:
        """Return whether a component that has only ghost fields, such as a history, is running.

        It may reject what it is told. That is an evaluation error, so it cannot hide a behaviour.
        """
        return any(_owner(each) in self.observers for each in self.call_stack)

    def _is_precondition(self, control: _TaintSource) -> bool:
        """Return whether a component's method fails because of a ghost of its own."""
        return _owner(control.name) == _owner(self.call_stack[-1]) != ""

    def _report(self, source: _TaintSource | None, usage: str) -> None:
        if source is not None:
            self.diagnostics.append(GhostRead(source.name, usage, span=source.span))

    def _analyse_statement(
        self, statement: Stmt, taint: _Taint, control: _TaintSource | None
    ) -> _Taint:
        match statement:
            case Assign(place, value):
                self._check_choices(value, taint)
                return self._propagate_to_place(
                    place, self._find_taint_source(value, taint) or control, taint
                )
            case Require(test):
                self.require_untainted(test, taint, "a guard depends on it here")
                self._report(control, "it decides whether a guard is evaluated")
                return taint
            case Fail(is_limit=True):
                return taint
            case Fail() if control and (self._is_precondition(control) or self._is_in_observer()):
                return taint
            case Fail():
                self._report(control, "it decides whether the step fails")
                return taint
            case If(test, then, otherwise):
                inner = self._find_taint_source(test, taint) or control
                then_taint = self.analyse_block(then, taint, inner)
                return {**self.analyse_block(otherwise, taint, inner), **then_taint}
            case For():
                return self._analyse_loop(statement, taint, control)
            case Break() | Continue():
                self.loop_exit_taint = self.loop_exit_taint or control
                return taint
            case Return(value):
                self.return_taint = self.return_taint or control
                value_taint = None if value is None else self._find_taint_source(value, taint)
                self.result_taint = self.result_taint or value_taint or control
                return taint
            case CallStmt():
                return self._analyse_call_statement(statement, taint, control)

    def _propagate_to_place(
        self, place: Place, source: _TaintSource | None, taint: _Taint
    ) -> _Taint:
        keys = self._find_taint_source(place, taint)
        root = root_place(place)
        if isinstance(root, FieldPlace):
            if root.name not in self.ghosts:
                self._report(keys or source, f"`self.{root.name}` depends on it")
            return taint
        source = source or keys
        if source is not None:
            return {**taint, root.name: taint.get(root.name, source)}
        if isinstance(place, KeyPlace):
            return taint
        return {name: each for name, each in taint.items() if name != root.name}

    def _analyse_loop(self, loop: For, taint: _Taint, control: _TaintSource | None) -> _Taint:
        outer = self.loop_exit_taint
        source = self._find_taint_source(loop.iterable, taint)
        self._check_choices(loop.iterable, taint)
        inner = source or control
        while True:
            targets = {} if source is None else dict.fromkeys(loop.targets, source)
            jumped = self.loop_exit_taint
            after = {**self.analyse_block(loop.body, {**taint, **targets}, inner), **taint}
            if after.keys() == taint.keys() and jumped == self.loop_exit_taint:
                break
            taint = after
        self.loop_exit_taint = outer
        return after

    def _analyse_call_statement(
        self, statement: CallStmt, taint: _Taint, control: _TaintSource | None
    ) -> _Taint:
        call = statement.call
        for argument in call.arguments:
            self._check_choices(argument, taint)
        result = self._analyse_callee(call, taint, control)
        return (
            taint
            if statement.result is None
            else self._propagate_to_place(statement.result, result, taint)
        )

    def _analyse_callee(
        self, call: Call, taint: _Taint, control: _TaintSource | None
    ) -> _TaintSource | None:
        """Analyse a callee, and return the taint of its result."""
        parameter_taint: dict[str, _TaintSource] = {}
        for parameter, argument in zip(call.function.parameters, call.arguments, strict=True):
            source = self._find_taint_source(argument, taint)
            if source is not None:
                parameter_taint[parameter.name] = source
        outer = (self.result_taint, self.loop_exit_taint, self.return_taint)
        self.call_stack.append(call.function.name)
        self.result_taint, self.loop_exit_taint, self.return_taint = None, None, None
        self.analyse_block(call.function.body, parameter_taint, control)
        result = self.result_taint
        self.result_taint, self.loop_exit_taint, self.return_taint = outer
        self.call_stack.pop()
        return result

    def _check_choices(self, expr: Expr, taint: _Taint) -> None:
        """Report choices whose options depend on a ghost."""
        for node in walk(expr):
            if isinstance(node, OneOf):
                self.require_untainted(node.options, taint, "a choice depends on it here")

    def _find_taint_source(self, node: Node, taint: _Taint) -> _TaintSource | None:
        """Return the first ghost that the value of `node` depends on, if any."""
        for each, shadowed in walk_with_binders(node):
            source: _TaintSource | None = None
            match each:
                case FieldRead(name) if name in self.ghosts:
                    source = _TaintSource(name, each.span)
                case Local(name) if name in taint and name not in shadowed:
                    source = replace(taint[name], span=each.span)
                case Call():
                    visible = {
                        name: origin for name, origin in taint.items() if name not in shadowed
                    }
                    inner = self._analyse_callee(each, visible, None)
                    source = None if inner is None else replace(inner, span=each.span)
                case _:
                    pass
            if source is not None:
                return source
        return None
