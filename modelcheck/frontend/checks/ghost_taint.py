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
from modelcheck.frontend.lowering.core.effects import root_of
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
    analysis = _TaintAnalysis(ghosts)
    for function in transition_functions(module):
        for parameter in function.parameters:
            if parameter.domain is not None:
                analysis.use(parameter.domain, {}, "bounds a parameter here")
        analysis.body(function.body, {}, None)
        analysis.left = None
    return tuple(dict.fromkeys(analysis.findings))


@dataclass
class _TaintAnalysis:
    ghosts: frozenset[str]
    findings: list[Diagnostic] = field(default_factory=list[Diagnostic])
    result: _TaintSource | None = None
    """The taint of the current helper's result."""
    jumped: _TaintSource | None = None
    """The taint of a `break` or `continue`, which controls the rest of the current loop."""
    left: _TaintSource | None = None
    """The taint of a `return`, which controls the rest of the current body."""

    def body(self, body: tuple[Stmt, ...], taint: _Taint, control: _TaintSource | None) -> _Taint:
        """Report illegal uses of ghosts in `body`, and return the taint after it."""
        for statement in body:
            taint = self._statement(statement, taint, control or self.jumped or self.left)
        return taint

    def use(self, expr: Expr, taint: _Taint, usage: str) -> None:
        """Report `expr` if it depends on a ghost."""
        source = self._source(expr, taint)
        if source is not None:
            self._report(source, usage)

    def _report(self, source: _TaintSource | None, usage: str) -> None:
        if source is not None:
            self.findings.append(GhostRead(source.name, usage, span=source.span))

    def _statement(self, statement: Stmt, taint: _Taint, control: _TaintSource | None) -> _Taint:
        match statement:
            case Assign(place, value):
                self._choices(value, taint)
                return self._put(place, self._source(value, taint) or control, taint)
            case Require(test):
                self.use(test, taint, "a guard depends on it here")
                self._report(control, "decides whether there is a guard here")
                return taint
            case Fail():
                self._report(control, "decides about `fail` here")
                return taint
            case If(test, then, otherwise):
                inner = self._source(test, taint) or control
                then_taint = self.body(then, taint, inner)
                return {**self.body(otherwise, taint, inner), **then_taint}
            case For():
                return self._loop(statement, taint, control)
            case Break() | Continue():
                self.jumped = self.jumped or control
                return taint
            case Return(value):
                self.left = self.left or control
                value_taint = None if value is None else self._source(value, taint)
                self.result = self.result or value_taint or control
                return taint
            case CallStmt():
                return self._perform(statement, taint, control)

    def _put(self, place: Place, source: _TaintSource | None, taint: _Taint) -> _Taint:
        keys = self._source(place, taint)
        root = root_of(place)
        if isinstance(root, FieldPlace):
            if root.name not in self.ghosts:
                self._report(keys or source, f"`self.{root.name}` would depend on it")
            return taint
        source = source or keys
        if source is not None:
            return {**taint, root.name: taint.get(root.name, source)}
        if isinstance(place, KeyPlace):
            return taint
        return {name: each for name, each in taint.items() if name != root.name}

    def _loop(self, loop: For, taint: _Taint, control: _TaintSource | None) -> _Taint:
        outer = self.jumped
        source = self._source(loop.iterable, taint)
        self._choices(loop.iterable, taint)
        inner = source or control
        while True:
            targets = {} if source is None else dict.fromkeys(loop.targets, source)
            jumped = self.jumped
            after = {**self.body(loop.body, {**taint, **targets}, inner), **taint}
            if after.keys() == taint.keys() and jumped == self.jumped:
                break
            taint = after
        self.jumped = outer
        return after

    def _perform(self, statement: CallStmt, taint: _Taint, control: _TaintSource | None) -> _Taint:
        call = statement.call
        for argument in call.arguments:
            self._choices(argument, taint)
        result = self._inside(call, taint, control)
        return taint if statement.result is None else self._put(statement.result, result, taint)

    def _inside(
        self, call: Call, taint: _Taint, control: _TaintSource | None
    ) -> _TaintSource | None:
        """Analyse a callee, and return the taint of its result."""
        parameter_taint: dict[str, _TaintSource] = {}
        for parameter, argument in zip(call.function.parameters, call.arguments, strict=True):
            source = self._source(argument, taint)
            if source is not None:
                parameter_taint[parameter.name] = source
        outer = (self.result, self.jumped, self.left)
        self.result, self.jumped, self.left = None, None, None
        self.body(call.function.body, parameter_taint, control)
        result = self.result
        self.result, self.jumped, self.left = outer
        return result

    def _choices(self, expr: Expr, taint: _Taint) -> None:
        """Report choices whose options depend on a ghost."""
        for node in walk(expr):
            if isinstance(node, OneOf):
                self.use(node.options, taint, "decides about a choice here")

    def _source(self, node: Node, taint: _Taint) -> _TaintSource | None:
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
                    inner = self._inside(each, visible, None)
                    source = None if inner is None else replace(inner, span=each.span)
                case _:
                    pass
            if source is not None:
                return source
        return None
