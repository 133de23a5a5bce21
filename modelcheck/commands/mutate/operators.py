"""Mutation operators: find mutation sites in the IR and produce source edits.

Only actions and processes are mutated: not claims, helpers shared with claims, ghost fields,
generated code, or code in other files.

    drops a guard         replaces one condition of a `require` with `True`
    moves a threshold     changes a numeric bound by one; `if items:` is `if len(items) > 0:`
    swaps a quantifier    replaces `all` with `any`, or the reverse
    skips an assignment   leaves a field unchanged
    loses a message       allows a sent message to be lost
    stops half way        allows a step to stop between two assignments, as in a crash

A history's events are not mutated either. An invalid mutant does not count, which includes one that
removes an action's only assignment.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator
from typing import Final

from modelcheck.commands.mutate.report import Mutation, MutationKind
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.graph_search import depth_first
from modelcheck.ir.module import Module
from modelcheck.ir.stmt import Stmt
from modelcheck.ir.traversal import Node, children, direct_callees
from modelcheck.ir.types import Type
from modelcheck.ir.writes import written_fields
from modelcheck.loader.syntax.parser import parse
from modelcheck.loader.syntax.traversal import of_type
from modelcheck.passes.effects import block_effects
from modelcheck.source.span import SourceFile, Span, text_at

_ORDER_RELATIONS: Final = (ex.Relation.LT, ex.Relation.LE, ex.Relation.GT, ex.Relation.GE)
_SWAPPED_QUANTIFIER: Final = {ex.Quantifier.ALL: "any", ex.Quantifier.ANY: "all"}


def find_mutations(module: Module, source: SourceFile) -> tuple[Mutation, ...]:
    """Return the distinct mutations of the actions defined in `source`, in source order."""
    claims = _reachable_functions(module.evaluated_claims().values())
    claims |= _reachable_functions(body for claim in module.temporal for body in claim.bodies)
    ghosts = frozenset(field.name for field in module.fields if field.ghost)
    finder = _MutationFinder(source, ghosts, claims)
    for action in module.actions:
        finder.visit_function(action.function, is_step=True)
    distinct = {(mutation.span, mutation.text): mutation for mutation in finder.mutations}
    return tuple(sorted(distinct.values(), key=lambda edit: (edit.span, edit.kind.value)))


def _definition(function: st.Function) -> Span | str:
    """Return what identifies a function's source.  Generated functions share empty spans."""
    return function.name if function.span.is_generated else function.span


def _reachable_functions(functions: Iterable[st.Function]) -> set[Span | str]:
    """Return the definitions of `functions` and of everything they call, transitively."""
    return {*map(_definition, depth_first(functions, direct_callees, _definition))}


class _MutationFinder:
    """Collects the mutations of function bodies, visiting each function once."""

    def __init__(self, source: SourceFile, ghosts: frozenset[str], claims: set[Span | str]) -> None:
        self.mutations: list[Mutation] = []
        self._source = source
        self._syntax = SyntaxIndex(source)
        self._ghosts = ghosts
        self._seen = set(claims)
        """The definitions of the functions that are excluded or already visited."""

    def _add(self, kind: MutationKind, span: Span, text: str) -> None:
        self.mutations.append(Mutation(kind, span, text))

    def visit_function(self, function: st.Function, *, is_step: bool) -> None:
        """Visit `function` and its callees. `is_step` means that it is an entry point."""
        if _definition(function) in self._seen:
            return
        self._seen.add(_definition(function))
        is_here = function.span.path == self._source.path
        if is_here:
            for statement in function.body:
                self._visit_node(statement)
            if is_step:
                self._add_crash_mutations(function)
        for callee in direct_callees(function):
            # To the user, a callback from a component is an entry point, like an action.
            self.visit_function(callee, is_step=not is_here)

    def _visit_node(self, node: Node) -> None:
        """Collect the mutations of `node` and its descendants."""
        match node:
            case st.Assign(place) if _root_field(place) in self._ghosts:
                return
            case st.If(_, then, ()) if then and all(map(self._is_event, then)):
                return
            case st.Assign(place):
                if _root_field(place) is not None and self._syntax.is_statement(node.span):
                    self._add(MutationKind.ASSIGNMENT, node.span, "pass")
            case st.Require(test):
                for expr in test.operands if isinstance(test, ex.And) else (test,):
                    if (guard := self._syntax.conjunct(node.span, expr.span)) is not None:
                        self._add(MutationKind.GUARD, self._source.span(guard), "True")
            case ex.Compare(op, left, right) if _is_threshold(op, left, right):
                self._add_threshold_mutations(node)
            case ex.Quantified(quantifier) if node.span.path == self._source.path:
                text, word = text_at(self._source, node.span), quantifier.value
                if text.partition("(")[0].rstrip() == word:
                    swapped = _SWAPPED_QUANTIFIER[quantifier] + text[len(word) :]
                    self._add(MutationKind.QUANTIFIER, node.span, swapped)
            case _:
                pass
        if (
            _sends_message(node, self._source.path)
            and self._syntax.is_statement(node.span)
            and not self._only_records(node)
        ):
            text = f"if oneof(bool): {text_at(self._source, node.span)}"
            self._add(MutationKind.MESSAGE, node.span, text)
        for inner in children(node):
            self._visit_node(inner)

    def _add_threshold_mutations(self, node: ex.Compare) -> None:
        """Move a limit by one; `if items:` counts as `if len(items) > 0:`."""
        if (limit := self._syntax.right_operand(node.span, node.right.span)) is not None:
            span = self._source.span(limit)
            text = text_at(self._source, span)
            texts = _off_by_one_texts(node.right, f"({text})" if _binds_loosely(limit) else text)
        elif (count := self._tested_count(node)) is not None:
            tested, text = count
            negation = self._syntax.negation(tested)
            span, op = self._source.span(negation or tested), ">" if negation is None else "<="
            texts = f"{text} {op} -1", f"{text} {op} 1"
        else:
            return
        for shifted in texts:
            self._add(MutationKind.THRESHOLD, span, shifted)

    def _tested_count(self, node: ex.Compare) -> tuple[ast.expr, str] | None:
        """Return the condition that `node` tests for truth, and the source text of its count."""
        tested = self._syntax.expression(node.right.span)
        if tested is None or not self._syntax.is_condition(tested):
            return None
        text = text_at(self._source, node.right.span)
        if isinstance(node.left, ex.Size) and node.left.operand.span == node.right.span:
            return tested, f"len({text})"
        is_length = isinstance(tested, ast.Call) and ast.unparse(tested.func) == "len"
        return (tested, text) if is_length else None

    def _add_crash_mutations(self, function: st.Function) -> None:
        """Add a mutation that returns early between each two state changes.

        A return before a final send is skipped, since it equals losing that message.
        """
        changing = [statement for statement in function.body if self._writes_state(statement)]
        for stmt in changing[1:]:
            if stmt is changing[-1] and _sends_message(stmt, self._source.path):
                break
            if not self._syntax.is_statement(stmt.span):
                continue
            text = text_at(self._source, stmt.span)
            indent = self._source.line(stmt.span.line)[: stmt.span.column - 1]
            stop = f"if oneof(bool): return\n{indent}{text}"
            self._add(MutationKind.CRASH, stmt.span, stop)

    def _only_records(self, node: Node) -> bool:
        """Return whether `node` is a call that writes only ghosts, such as a history's event."""
        return isinstance(node, st.CallStmt) and not self._writes_state(node)

    def _is_event(self, statement: Stmt) -> bool:
        """Return whether `statement` is a call that writes some ghost and has no other effect."""
        effects = block_effects((statement,))
        has_other_effect = effects.guards or effects.locals
        return self._only_records(statement) and bool(effects.fields) and not has_other_effect

    def _writes_state(self, statement: Stmt) -> bool:
        """Return whether `statement` may write a non-ghost field."""
        return any(name not in self._ghosts for name in written_fields([statement]))


def _root_field(place: st.Place) -> str | None:
    """Return the field that `place` belongs to, or `None` for a local."""
    root = st.root_place(place)
    return root.name if isinstance(root, st.FieldPlace) else None


def _is_threshold(op: ex.Relation, left: Expr, right: Expr) -> bool:
    """Return whether this is an integer ordering, or a comparison with a count."""
    if not (isinstance(left.type, ty.IntType) and isinstance(right.type, ty.IntType)):
        return False
    return op in _ORDER_RELATIONS or isinstance(left, ex.Size | ex.Sum | ex.Total | ex.CountOf)


def _binds_loosely(node: ast.expr) -> bool:
    """Return whether `node` needs parentheses as the left operand of `+`."""
    if isinstance(node, ast.BinOp):
        return isinstance(node.op, ast.LShift | ast.RShift | ast.BitAnd | ast.BitOr | ast.BitXor)
    return isinstance(node, ast.IfExp | ast.BoolOp | ast.NamedExpr)


def _off_by_one_texts(limit: Expr, text: str) -> tuple[str, str]:
    """Return the source text of `limit` minus one and plus one."""
    if isinstance(limit, ex.Literal) and isinstance(limit.value, int):
        return str(limit.value - 1), str(limit.value + 1)
    return f"{text} - 1", f"{text} + 1"


def _sends_message(node: Node, path: str) -> bool:
    """Return whether `node` sends a message: by a component, or by storing a record."""
    match node:
        case st.CallStmt(call, None):
            is_foreign = call.function.span.path != path
            return is_foreign and bool(block_effects(call.function.body).fields)
        case st.Assign(place, value, in_place=True) if _root_field(place) is not None:
            is_insertion = not isinstance(value, ex.Removed | ex.SetBinary | ex.BagBinary) or (
                getattr(value, "op", None) in {ex.SetOp.UNION, ex.BagOp.SUM, ex.BagOp.UPDATE}
            )
            return is_insertion and _holds_records(place.type)
        case _:
            return False


def _holds_records(type_: Type) -> bool:
    """Return whether `type_` is a collection of records, as a network typically is."""
    match type_:
        case ty.MapType(_, inner):
            return _holds_records(inner)
        case ty.SetType(element) | ty.ListType(element) | ty.BagType(element):
            members = element.options if isinstance(element, ty.UnionType) else (element,)
            return any(isinstance(member, ty.RecordType) for member in members)
        case _:
            return False


class SyntaxIndex:
    """The expressions and statements of a file as it is written, by span.

    Lowering generates comparisons, guards and assignments of its own, which borrow the span of some
    other construct.  Editing such a span as if it were that node would give unrelated Python.
    """

    def __init__(self, source: SourceFile) -> None:
        nodes = [*ast.walk(parse(source))]
        self._parents = {child: node for node in nodes for child in ast.iter_child_nodes(node)}
        self._statements = {source.span(node) for node in of_type(nodes, ast.stmt)}
        self._expressions = {source.span(n): n for n in of_type(nodes, ast.expr)}

    def is_statement(self, span: Span) -> bool:
        return span in self._statements

    def expression(self, span: Span) -> ast.expr | None:
        return self._expressions.get(span)

    def negation(self, node: ast.expr) -> ast.expr | None:
        """Return the `not` whose operand is `node`, if there is one."""
        parent = self._parents[node]
        return parent if isinstance(parent, ast.UnaryOp) and type(parent.op) is ast.Not else None

    def conjunct(self, guard: Span, part: Span) -> ast.expr | None:
        """Return the conjunct that contains `part`, of the `require` call at `guard`."""
        call = self.expression(guard)
        if not isinstance(call, ast.Call) or not call.args or not self.is_statement(guard):
            return None
        conjuncts = [*_conjuncts(call.args[0])]
        ancestors = self._ancestors(self.expression(part))
        return next((node for node in ancestors if node in conjuncts), None)

    def right_operand(self, comparison: Span, right: Span) -> ast.expr | None:
        """Return the operand at `right`, if the comparison is written in the source."""
        operand = self.expression(right)
        if operand is None or right == comparison:
            return None
        written = self.expression(comparison)
        if not isinstance(written, ast.Compare) or written not in self._ancestors(operand):
            return operand if isinstance(self._parents[operand], ast.Compare) else None
        # A shift, or a read of a `TypedDict`, has the span of its first operand.
        while isinstance(parent := self._parents[operand], ast.Subscript | ast.BinOp):
            operand = parent
        return operand

    def is_condition(self, node: ast.expr) -> bool:
        """Return whether only the truth value of `node` is used."""
        match parent := self._parents[node]:
            case ast.If(test) | ast.While(test) | ast.IfExp(test) | ast.Assert(test):
                return test is node
            case ast.comprehension(ifs=tests):
                return node in tests
            case ast.BoolOp():
                return self.is_condition(parent)
            case ast.Call(ast.Name(name) | ast.Attribute(attr=name)):
                return name in {"require", "bool"}
            case _:
                return self.negation(node) is not None

    def _ancestors(self, node: ast.AST | None) -> Iterator[ast.expr]:
        """Yield `node` and the expressions that enclose it, innermost first."""
        while node is not None:
            if isinstance(node, ast.expr):
                yield node
            node = self._parents.get(node)


def _conjuncts(test: ast.expr) -> Iterator[ast.expr]:
    yield test
    if isinstance(test, ast.BoolOp) and isinstance(test.op, ast.And):
        for node in test.values:
            yield from _conjuncts(node)
