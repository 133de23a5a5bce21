"""Stack unwinding in real generators: where a process departs from CPython.

A discarded generator and a disabled step run no handler, `finally` or `__exit__`.  Any other
exception unwinds as usual.  But the engines report one that nothing could catch before its cleanup,
so an exception that no `except` is sure to catch is recorded: the step may have failed with it.
"""

from __future__ import annotations

import ast
import sys
from collections.abc import Callable, Iterator
from inspect import CO_GENERATOR, isgenerator
from operator import attrgetter
from types import CodeType, FrameType, SimpleNamespace
from typing import Final, TypeAlias

from modelcheck.crosscheck.values import PyObject, Undecidable
from modelcheck.lang import Cancelled, Disabled

_Handlers: TypeAlias = tuple[tuple[tuple[tuple[str, ...], bool], ...], ...]
"""The clauses of each enclosing `try`: the names of their classes, and whether they re-raise."""

_HANDLERS: Final = ".handlers"
"""The local that has the `_Handlers` of a frame's latest `yield from`."""
_SCOPES: Final = (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda, ast.ClassDef)


class Unwinding:
    """The functions that rewritten generators call before any cleanup."""

    NAME: Final = "__unwinding__"

    def __init__(self) -> None:
        self.process_code: set[CodeType] = set()
        """The functions in which a process has waited.  Other generators are closed as usual."""
        self.uncaught: list[BaseException] = []

    def skipped(self, handlers: _Handlers) -> tuple[type[BaseException], ...]:
        """Return the class of the current exception if it must run no cleanup, or else nothing."""
        _, error, traceback = sys.exc_info()
        if error is None or traceback is None or not _is_generator(frame := traceback.tb_frame):
            return ()
        if isinstance(error, GeneratorExit):
            return (GeneratorExit,) if frame.f_code in self.process_code else ()
        if isinstance(error, Disabled | Undecidable):
            return () if _is_caught(error, handlers, frame) else (type(error),)
        if not isinstance(error, Cancelled) and not _is_caught(error, handlers, frame):
            self.uncaught.append(error)
        return ()

    def guard(self, handlers: _Handlers, manager: object) -> object:
        """Return a context manager whose `__exit__` is skipped like a `finally`."""
        if isgenerator(generator := getattr(manager, "gen", None)):  # of a `@contextmanager`
            self.process_code.add(generator.gi_code)
        return _Guard(manager, lambda: self.skipped(handlers))


class _Guard:
    def __init__(self, manager: PyObject, is_skipped: Callable[[], object]) -> None:
        self._manager, self._is_skipped = manager, is_skipped

    def __enter__(self) -> object:
        return self._manager.__enter__()

    def __exit__(self, *exception: object) -> PyObject:
        return not self._is_skipped() and self._manager.__exit__(*exception)


def _is_generator(frame: FrameType) -> bool:
    return bool(frame.f_code.co_flags & CO_GENERATOR)


def _is_caught(error: BaseException, handlers: _Handlers, frame: FrameType) -> bool:
    def matches(name: str) -> bool:
        scope = SimpleNamespace(**frame.f_builtins | frame.f_globals | {**frame.f_locals})
        try:
            cls = attrgetter(name)(scope)
            is_signal = isinstance(error, Disabled | Undecidable)  # caught only by its name
            return cls is type(error) if is_signal else isinstance(error, cls)
        except (AttributeError, TypeError):  # it is computed
            return False

    for clauses in handlers:
        if next((not reraises for names, reraises in clauses if any(map(matches, names))), False):
            return True
    if (caller := frame.f_back) is None or not _is_generator(caller):
        return False
    return _is_caught(error, caller.f_locals.get(_HANDLERS, ()), caller)


def rewrite(function: ast.FunctionDef) -> None:
    """Route a generator's cleanup through `Unwinding`, in place.  A debugger sees no new line."""
    for node, handlers in [*_walk(function, ())]:
        match node:
            case ast.Try(handlers=clauses, finalbody=cleanup):
                if clauses:
                    skipped = _hook("skipped", _inside(node, handlers))
                    clause = ast.ExceptHandler(skipped, None, [ast.Raise()])
                    clauses.insert(0, _on_line(clauses[0].lineno, clause))
                if cleanup:
                    test = ast.UnaryOp(ast.Not(), _hook("skipped", handlers))
                    node.finalbody = [_on_line(cleanup[0].lineno, ast.If(test, cleanup, []))]
            case ast.withitem(context_expr=manager):
                node.context_expr = _on_line(manager.lineno, _hook("guard", handlers, manager))
            case ast.YieldFrom(value=callee):
                saved = ast.NamedExpr(ast.Name(_HANDLERS, ast.Store()), ast.Constant(handlers))
                pair = ast.Tuple([callee, saved], ast.Load())
                node.value = _on_line(node.lineno, ast.Subscript(pair, ast.Constant(0), ast.Load()))
            case _:
                pass


def _walk(parent: ast.AST, outer: _Handlers) -> Iterator[tuple[ast.AST, PyObject]]:
    """Yield the nodes of a scope, each with the handlers that protect it."""
    for node in ast.iter_child_nodes(parent):
        if not isinstance(node, _SCOPES):
            handlers = outer
            if isinstance(parent, ast.Try) and node in parent.body:
                handlers = _inside(parent, outer)
            yield node, handlers
            yield from _walk(node, handlers)


def _inside(statement: ast.Try, outer: _Handlers) -> _Handlers:
    def describe(clause: ast.ExceptHandler) -> tuple[tuple[str, ...], bool]:
        caught, last = clause.type or ast.Name("BaseException"), clause.body[-1]
        classes = caught.elts if isinstance(caught, ast.Tuple) else [caught]
        return tuple(map(ast.unparse, classes)), isinstance(last, ast.Raise) and last.exc is None

    return (*outer, tuple(map(describe, statement.handlers)))


def _hook(name: str, handlers: PyObject, *arguments: ast.expr) -> ast.Call:
    method = ast.Attribute(ast.Name(Unwinding.NAME, ast.Load()), name, ast.Load())
    return ast.Call(method, [ast.Constant(handlers), *arguments], [])


def _on_line(line: int, node: PyObject) -> PyObject:
    node.lineno = node.end_lineno = line
    node.col_offset = node.end_col_offset = 0
    return node
