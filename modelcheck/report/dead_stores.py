"""Find assignments to locals that are never read, by backward live-variable analysis.

A dead store is usually a lost write: `job = job._replace(...)` leaves the state unchanged.
The analysis reads the syntax tree, because the IR omits code that the parameters disable.
"""

from __future__ import annotations

import ast
import warnings
from typing import TYPE_CHECKING, Final, TypeAlias

from modelcheck.ir.graph_search import depth_first
from modelcheck.ir.stmt import Function
from modelcheck.ir.traversal import direct_callees
from modelcheck.report.errors import DeadStore
from modelcheck.report.explanations.source_text import enclosing_definition

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from modelcheck.ir.module import Module
    from modelcheck.results.outcome import Outcome
    from modelcheck.source.span import SourceFile

_Names: TypeAlias = frozenset[str]

_BUNDLED: Final = ("modelcheck/components/", "modelcheck/guarantees/")


def dead_stores(outcome: Outcome) -> tuple[DeadStore, ...]:
    """Return a warning for each dead store in the functions that a spec uses.

    A variant gets none: dropping a write is a common way to break a spec on purpose.
    """
    if outcome.declared is not None or not outcome.module.has_bodies:
        return ()
    # The bundled components have none, and are often longer than the spec.
    own = (source for path, source in outcome.sources.items() if not path.startswith(_BUNDLED))
    candidates = [
        (source, function, target)
        for source in own
        for function in _function_definitions(source)
        for target in dead_store_targets(function)
    ]
    used = _used_functions(outcome.module) if candidates else set[tuple[str, int]]()
    # The actions of a process stand on the lines of its `yield`s, and its helpers are inlined.
    yields = {site for x in outcome.module.processes for y in x.places for site in y.sites}
    used |= {
        (path, node.lineno)
        for path, line in yields
        if path in outcome.sources and (node := enclosing_definition(outcome.sources[path], line))
    }
    return tuple(
        DeadStore(target.id, span=source.span(target))
        for source, function, target in candidates
        if (source.path, function.lineno) in used
    )


def _function_definitions(source: SourceFile) -> Iterator[ast.FunctionDef]:
    with warnings.catch_warnings(action="ignore"):  # such as invalid escapes in docstrings
        pending: list[ast.AST] = [ast.parse(source.text)]
    for node in pending:
        if isinstance(node, ast.FunctionDef):
            yield node
        elif not isinstance(node, ast.expr):
            pending.extend(ast.iter_child_nodes(node))  # a breadth-first queue


def _used_functions(module: Module) -> set[tuple[str, int]]:
    """Return the file and line of each method and helper that the spec can run."""
    roots = [*module.transition_functions(), *module.evaluated_claims().values()]
    roots += [body for claim in module.temporal for body in claim.bodies]

    def place(function: Function) -> tuple[str, int]:
        return function.span.path, function.span.line

    return set(map(place, depth_first(roots, direct_callees, place)))


def _names_read(*nodes: ast.AST | None) -> _Names:
    return frozenset(
        inner.id
        for node in nodes
        if node is not None
        for inner in ast.walk(node)
        if isinstance(inner, ast.Name) and isinstance(inner.ctx, ast.Load)
    )


def dead_store_targets(function: ast.FunctionDef) -> list[ast.Name]:
    """Return the targets of a function's dead stores, in source order.

    Exempt are names that start with `_`, unpacked tuples, and defaults that are overwritten.
    """
    if all(isinstance(statement, (ast.Expr, ast.Return)) for statement in function.body):
        return []  # most claims
    liveness = _Liveness()
    liveness.live_before_block(function.body, frozenset(), frozenset())
    stores = sorted(liveness.is_live, key=lambda store: store.lineno)
    dead = [
        store for store in stores if not liveness.is_live[store] and not store.id.startswith("_")
    ]
    if not dead:
        return []
    # A closure reads its variables when it is called, which may be after any store.
    inner = (node for statement in function.body for node in ast.walk(statement))
    captured = _names_read(
        *(node for node in inner if isinstance(node, ast.Lambda | ast.FunctionDef))
    )
    names = [node for node in ast.walk(function) if isinstance(node, ast.Name)]
    # Later entries overwrite earlier ones, so this keeps each name's first occurrence.
    first = {name.id: name for name in sorted(names, key=lambda name: -name.lineno)}
    used = {store.id for store in stores if liveness.is_live[store]}

    def is_default(target: ast.Name) -> bool:
        return target is first[target.id] and target.id in used

    return [store for store in dead if store.id not in captured and not is_default(store)]


class _Liveness:
    """Live-variable analysis of one function.  When in doubt, a variable is live."""

    def __init__(self) -> None:
        self.is_live: dict[ast.Name, bool] = {}
        """Whether the target of each assignment is live after it."""

    def live_before_block(self, body: Sequence[ast.stmt], live: _Names, at_jump: _Names) -> _Names:
        """Return what is live before `body`, given what is live after it and after a jump."""
        for statement in reversed(body):
            live = self._live_before_statement(statement, live, at_jump)
        return live

    def _live_before_statement(self, statement: ast.stmt, live: _Names, at_jump: _Names) -> _Names:
        match statement:
            case (
                ast.Assign(targets=[ast.Name() as target], value=value)
                | ast.AnnAssign(target=ast.Name() as target, value=ast.expr() as value)
            ):
                self.is_live[target] = target.id in live
                return (live - {target.id}) | _names_read(value)
            case ast.AugAssign(target=ast.Name() as target, value=value):
                self.is_live[target] = target.id in live
                return live | {target.id} | _names_read(value)
            case ast.If(test=test, body=body, orelse=orelse):
                before = _names_read(test) | self.live_before_block(body, live, at_jump)
                return before | self.live_before_block(orelse, live, at_jump)
            case ast.Match(subject=subject, cases=cases):
                before = live | _names_read(subject)
                for case in cases:
                    before |= self.live_before_block(case.body, live, at_jump)
                    before |= _names_read(case.guard)
                return before
            case ast.For(target=target, iter=iterable, body=body, orelse=orelse):
                bound = {node.id for node in ast.walk(target) if isinstance(node, ast.Name)}
                head = live | self.live_before_block(orelse, live, at_jump)
                # Iterate to a fixed point: the next iteration may read what this one stores.
                while not (entry := self.live_before_block(body, head, head) - bound) <= head:
                    head |= entry
                return head | _names_read(iterable)
            case ast.Break() | ast.Continue():
                return at_jump
            case ast.Return(value=value):
                return _names_read(value)
            case _:
                updated = (x.target for x in ast.walk(statement) if isinstance(x, ast.AugAssign))
                names = {target.id for target in updated if isinstance(target, ast.Name)}
                return live | names | _names_read(statement)
