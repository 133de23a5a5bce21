"""Symbolic execution with state merging: express each variable over the pre-state.

The executor makes one pass over the statements, keeps a trivial expression for each variable, and
emits predicated lets, guards and failures.  Both branches of an `if` are executed under their path
conditions, and variables that differ are merged with conditional expressions.  A loop body, or a
helper called inside an expression, gets a nested executor that produces one expression.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Self, assert_never

from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir.expr import Expr
from modelcheck.ir.stmt import Stmt
from modelcheck.ir.type_relations import unbounded_join
from modelcheck.ir.types import NONE, BagType, ListType, MapType, Type
from modelcheck.passes.effects import may_disable_or_fail, may_recurse, never_falls_through
from modelcheck.passes.expr_properties import is_nondeterministic, is_small, is_trivial
from modelcheck.passes.normalisation import predicated_ops
from modelcheck.passes.normalisation.fresh_names import NameSupply
from modelcheck.passes.normalisation.let_inlining import inline_lets
from modelcheck.passes.normalisation.substitution import Substitution, can_keep_call
from modelcheck.passes.simplify import (
    FALSE,
    TRUE,
    conjunction,
    disjunction,
    negation,
    simplify,
    simplify_root,
)
from modelcheck.source.frozen import frozen
from modelcheck.source.span import NO_SPAN, Span


@frozen
class _SymbolicState:
    """The environment and path condition at a program point; `path` is `None` if unreachable."""

    fields: Mapping[str, Expr]
    locals: Mapping[str, Expr]
    path: predicated_ops.PathCondition | None


@dataclass
class _InlineFrame:
    """A helper being inlined: the path condition at the call, and the state at each return."""

    path: predicated_ops.PathCondition
    returns: list[tuple[_SymbolicState, Expr]] = field(
        default_factory=list[tuple["_SymbolicState", Expr]]
    )


class SymbolicExecutor(ABC):
    """Symbolically executes one body.  `loop_folds.LoopExecutor` adds the loops."""

    def __init__(
        self,
        names: NameSupply,
        fields: Mapping[str, Expr],
        locals_: Mapping[str, Expr],
        continuations: predicated_ops.Continuations | None = None,
        *,
        old: bool = False,
        keep_calls: bool = False,
    ) -> None:
        """Start from the given environment; without `continuations`, the body is a step.

        With `keep_calls`, calls are not inlined where `can_keep_call` allows it.
        """
        self.names = names
        self.fields = dict(fields)
        self.locals = dict(locals_)
        self.old = old
        self.keep_calls = keep_calls
        self.path: predicated_ops.PathCondition | None = ()
        self.ops: list[predicated_ops.PredicatedOp] = []
        self._continuations = continuations
        self._exits: list[tuple[predicated_ops.PathCondition, Expr]] = []
        self._frames: list[_InlineFrame] = []
        self.definitions: dict[str, Expr] = {}

    # Environment

    def translate(self, expr: Expr) -> Expr:
        """Return `expr` in terms of the pre-state, without emitting its evaluation."""
        inline_call = self._inline_call_expression
        substitution = Substitution(
            self.fields, self.locals, self.old, self.names, inline_call, self.definitions
        )
        return substitution(expr)

    def bind_temporary(self, expr: Expr, hint: str, span: Span = NO_SPAN) -> Expr:
        """Emit a let for the translated `expr`, unless it is trivial, and return its reference."""
        if is_trivial(expr) or self.path is None:
            return expr
        name = self.names.fresh(hint)
        self.ops.append(predicated_ops.LetOp(name, expr, self.path, span=span))
        if isinstance(expr, ex.Store) and is_trivial(expr.value) and is_trivial(expr.key):
            self.definitions[name] = expr
        return ex.Local(name, expr.type, span=expr.span)

    def nested_executor(
        self,
        continuations: predicated_ops.Continuations,
        fields: Mapping[str, Expr],
        locals_: Mapping[str, Expr],
    ) -> Self:
        """Return an executor for a nested body that will become one expression."""
        executor = type(self)(
            self.names, fields, locals_, continuations, old=self.old, keep_calls=self.keep_calls
        )
        executor.definitions = self.definitions
        return executor

    def to_expression(self) -> Expr:
        """Return everything executed so far as one expression.

        Requires: the executor has continuations.
        """
        continuations = self._require_continuations()
        exits = list(self._exits)
        if self.path is not None:
            exits.append((self.path, self._finish(predicated_ops.ExitKind.THROUGH, None)))
        if not exits:
            ops, _ = inline_lets(self.ops, [])
            return predicated_ops.ops_to_expression(ops, None, continuations.aborts)
        result = exits[-1][1]
        for path, value in reversed(exits[:-1]):
            test = conjunction(path)
            type_ = unbounded_join(value.type, result.type)
            result = ex.Conditional(test, value, result, type_, span=value.span)
        ops, (result,) = inline_lets(self.ops, [result])
        return predicated_ops.ops_to_expression(ops, result, continuations.aborts)

    # Statements

    def execute_block(self, body: tuple[Stmt, ...]) -> None:
        """Execute statements until the path becomes unreachable."""
        for statement in body:
            if self.path is None:
                return
            self._execute_statement(statement, self.path)

    @abstractmethod
    def execute_loop(self, loop: st.For) -> None:
        """Execute a `for` statement, whose body needs a nested executor."""

    def _execute_statement(self, statement: Stmt, path: predicated_ops.PathCondition) -> None:
        match statement:
            case st.Assign(place, value):
                translated = self._translate_operand(value)
                if self.path is not None:
                    self.store(place, translated, statement.span)
            case st.Require(test):
                self.emit_guard(self._translate_operand(test), statement.span)
            case st.Fail(why):
                self.ops.append(predicated_ops.FailOp(TRUE, why, path, span=statement.span))
                self.path = None
            case st.If(test, then, otherwise):
                translated_test = self.translate(test)
                self._execute_if(self.bind_condition(translated_test, test.span), then, otherwise)
            case st.For():
                self.execute_loop(statement)
            case st.Break():
                self.exit_body(predicated_ops.ExitKind.BREAK, None)
            case st.Continue():
                self.exit_body(predicated_ops.ExitKind.CONTINUE, None)
            case st.Return(value):
                translated = None if value is None else self._translate_operand(value)
                self.exit_body(
                    predicated_ops.ExitKind.RETURN,
                    translated and self.bind_temporary(translated, "result", translated.span),
                )
            case st.CallStmt(call, place):
                result = self._execute_call(call)
                if place is not None and self.path is not None:
                    self.store(place, result, statement.span)
            case _:
                assert_never(statement)

    def _translate_operand(self, value: Expr) -> Expr:
        """Translate a statement's operand, inlining a helper that may disable or fail."""
        if isinstance(value, ex.Call) and may_disable_or_fail(value.function):
            # The levels of a recursion would each repeat the path conditions of all the outer ones.
            return (
                self.translate(value) if may_recurse(value.function) else self._execute_call(value)
            )
        return self.translate(value)

    def emit_guard(self, test: Expr, span: Span) -> None:
        """Emit a guard on the translated `test`."""
        if self.path is None or test == TRUE:
            return
        if is_nondeterministic(test):
            test = self.bind_temporary(test, "chosen", span)
        self.ops.append(predicated_ops.GuardOp(test, self.path, span=span))
        if test == FALSE:
            self.path = None

    def emit_failure(self, test: Expr, why: str, span: Span) -> None:
        """Emit an evaluation error for when the translated `test` is true."""
        if self.path is not None:
            self.ops.append(predicated_ops.FailOp(test, why, self.path, span=span))

    def bind_condition(self, test: Expr, span: Span) -> Expr:
        """Return the translated `test`, let-bound if it is too large to duplicate."""
        return test if is_small(test) else self.bind_temporary(test, "test", span)

    def exit_body(self, exit_kind: predicated_ops.ExitKind, value: Expr | None) -> None:
        """Exit the helper being inlined or, if there is none, the whole body."""
        if self.path is None:
            return
        if self._frames:
            returned = ex.Literal(None, NONE) if value is None else value
            self._frames[-1].returns.append((self._snapshot(), returned))
        else:
            self._exits.append((self.path, self._finish(exit_kind, value)))
        self.path = None

    def exit_body_if(
        self, test: Expr, exit_kind: predicated_ops.ExitKind, value: Expr | None
    ) -> None:
        """Exit the body if `test`, which must be duplicable, is true."""
        if self._can_emit_return():
            self.ops.append(predicated_ops.ReturnOp(test, self._finish(exit_kind, value)))
            return
        before = self._snapshot()
        self._restore_assuming(before, test)
        self.exit_body(exit_kind, value)
        self._restore_assuming(before, negation(test))

    def store(self, place: st.Place, value: Expr, span: Span) -> None:
        """Assign the translated `value`, then evaluate the keys of the place."""
        root = place
        keys: list[tuple[Expr, st.Place]] = []
        while isinstance(root, st.KeyPlace):
            keys.insert(0, (root.key, root.base))
            root = root.base
        hint = root.name
        if keys:
            value = self.bind_temporary(value, _key_name_hint(root.name, keys[-1][0]), span)
        containers: list[tuple[Expr, Expr]] = []
        root_value = self.translate(st.read_variable(root))
        for depth, (key, base) in enumerate(keys):
            container = root_value if depth == 0 else self._read_element(containers[-1], base.type)
            translated = self.translate(key)
            # The container is read before the key, whose choice may disable the step.
            if is_nondeterministic(translated):
                container = self.bind_temporary(container, hint)
            if not is_small(translated):
                translated = self.bind_temporary(translated, "key", key.span)
            containers.append((container, translated))
        for container, subscript in reversed(containers):
            type_ = container.type
            if not isinstance(type_, MapType | ListType | BagType):
                message = f"{hint} is not subscriptable"
                raise TypeError(message)
            value = self.bind_temporary(
                ex.Store(container, subscript, value, type_, span=span), hint, span
            )
        value = self.bind_temporary(value, hint, span)
        (self.fields if isinstance(root, st.FieldPlace) else self.locals)[root.name] = value

    def _read_element(self, container: tuple[Expr, Expr], type_: Type) -> Expr:
        base, key = container
        written = self.definitions.get(base.name) if isinstance(base, ex.Local) else None
        if isinstance(written, ex.Store) and written.key == key:
            return written.value
        if isinstance(base.type, ListType):
            return ex.Index(base, key, type_)
        return simplify_root(ex.Lookup(base, key, type_))

    # Branches

    def _execute_if(self, test: Expr, then: tuple[Stmt, ...], otherwise: tuple[Stmt, ...]) -> None:
        if test in {TRUE, FALSE}:
            self.execute_block(then if test == TRUE else otherwise)
        elif _is_require_false(then):
            self.emit_guard(negation(test), test.span)
            self.execute_block(otherwise)
        elif _is_require_false(otherwise):
            self.emit_guard(test, test.span)
            self.execute_block(then)
        elif self._can_emit_return() and never_falls_through(then):
            self.ops.append(predicated_ops.ReturnOp(test, self._block_to_expression(then)))
            self.execute_block(otherwise)
        elif self._can_emit_return() and never_falls_through(otherwise):
            self.ops.append(
                predicated_ops.ReturnOp(negation(test), self._block_to_expression(otherwise))
            )
            self.execute_block(then)
        else:
            before = self._snapshot()
            self._restore_assuming(before, test)
            self.execute_block(then)
            first = self._snapshot()
            self._restore_assuming(before, negation(test))
            self.execute_block(otherwise)
            self._merge_branches(test, before, first, self._snapshot())

    def _can_emit_return(self) -> bool:
        """Return whether an exit here can be emitted as a top-level `ReturnOp`."""
        return self._continuations is not None and not self._frames and not self.path

    def _block_to_expression(self, body: tuple[Stmt, ...]) -> Expr:
        executor = self.nested_executor(self._require_continuations(), self.fields, self.locals)
        executor.execute_block(body)
        return executor.to_expression()

    def _snapshot(self) -> _SymbolicState:
        return _SymbolicState(dict(self.fields), dict(self.locals), self.path)

    def _restore_assuming(self, state: _SymbolicState, test: Expr | None) -> None:
        self.fields, self.locals = dict(state.fields), dict(state.locals)
        path = state.path
        self.path = path if path is None or test is None else (*path, test)

    def _merge_branches(
        self, test: Expr, before: _SymbolicState, first: _SymbolicState, second: _SymbolicState
    ) -> None:
        if first.path is None or second.path is None or before.path is None:
            self._restore_assuming(first if second.path is None else second, None)
            return
        depth = len(before.path)
        self.path = before.path
        # A longer path means that a branch has exited under some further condition.
        if len(first.path) != depth + 1 or len(second.path) != depth + 1:
            branch_paths = (conjunction(first.path[depth:]), conjunction(second.path[depth:]))
            falls_through = self.bind_condition(disjunction(branch_paths), NO_SPAN)
            self.path = (*before.path, falls_through)
        self.fields = self._merge_environments(test, first.fields, second.fields)
        self.locals = self._merge_environments(test, first.locals, second.locals)

    def _merge_environments(
        self, test: Expr, then: Mapping[str, Expr], otherwise: Mapping[str, Expr]
    ) -> dict[str, Expr]:
        """Merge two environments, selecting on `test` where they differ."""
        merged: dict[str, Expr] = {}
        for name in dict.fromkeys((*then, *otherwise)):
            then_value, else_value = then.get(name), otherwise.get(name)
            if then_value is None or else_value is None:
                continue  # a local defined in one branch only is dead afterwards
            merged[name] = self._select(test, then_value, else_value, name)
        return merged

    def _select(self, test: Expr, then: Expr, otherwise: Expr, hint: str) -> Expr:
        if then == otherwise:
            return then
        merged = ex.Conditional(test, then, otherwise, unbounded_join(then.type, otherwise.type))
        return self.bind_temporary(simplify_root(merged), hint)

    # Helpers

    def _execute_call(self, call: ex.Call) -> Expr:
        """Execute a call inline and return its result."""
        if self.path is None:
            return ex.Literal(None, NONE)
        arguments = self._bind_arguments(call)
        before = self._snapshot()
        if call.old:
            self.fields = {}
        was_old, self.old = self.old, self.old or call.old
        self.locals = arguments
        result = self.execute_function_body(call.function.body)
        self.old = was_old
        self.locals = dict(before.locals)
        if call.old:
            self.fields = dict(before.fields)
        return result

    def execute_function_body(self, body: tuple[Stmt, ...]) -> Expr:
        """Execute a function body inline, merging its returns, and return its result."""
        if self.path is None:
            return ex.Literal(None, NONE)
        frame = _InlineFrame(self.path)
        self._frames.append(frame)
        self.execute_block(body)
        end = self._snapshot()
        if end.path is not None:
            frame.returns.append((end, ex.Literal(None, NONE)))
        self._frames.pop()
        return self._merge_returns(frame)

    def _bind_arguments(self, call: ex.Call) -> dict[str, Expr]:
        return {
            parameter.name: self.bind_temporary(self.translate(value), parameter.name, value.span)
            for parameter, value in zip(call.function.parameters, call.arguments, strict=True)
        }

    def _merge_returns(self, frame: _InlineFrame) -> Expr:
        """Merge the states at all returns of an inlined helper, and return its result."""
        if not frame.returns:
            self.path = None
            return ex.Literal(None, NONE)
        *others, (last, result) = frame.returns
        self.path = frame.path
        depth = len(frame.path)
        fields = last.fields
        for state, value in reversed(others):
            test = self.bind_condition(conjunction((state.path or ())[depth:]), NO_SPAN)
            fields = self._merge_environments(test, state.fields, fields)
            if value != result:
                result = self._select(test, value, result, "result")
        self.fields = dict(fields)
        return result

    def _inline_call_expression(self, call: ex.Call, arguments: tuple[Expr, ...]) -> Expr:
        """Return the expression for a call that occurs inside an expression."""
        if self.keep_calls and can_keep_call(call.function, {} if call.old else self.fields):
            return replace(call, arguments=arguments, old=self.old or call.old)
        lets: list[tuple[str, Expr]] = []
        bindings: dict[str, Expr] = {}
        for parameter, argument in zip(call.function.parameters, arguments, strict=True):
            if is_trivial(argument):
                bindings[parameter.name] = argument
            else:
                name = self.names.fresh(parameter.name)
                lets.append((name, argument))
                bindings[parameter.name] = ex.Local(name, argument.type, span=argument.span)
        continuations = predicated_ops.value_continuations(call.type)
        executor = self.nested_executor(continuations, {} if call.old else self.fields, bindings)
        executor.old = self.old or call.old
        executor.execute_block(call.function.body)
        result = executor.to_expression()
        for name, value in reversed(lets):
            result = ex.Let(name, value, result, result.type, span=call.span)
        return simplify(result)

    def _finish(self, exit_kind: predicated_ops.ExitKind, value: Expr | None) -> Expr:
        return self._require_continuations().finish(self.fields, self.locals, exit_kind, value)

    def _require_continuations(self) -> predicated_ops.Continuations:
        if self._continuations is None:
            message = "cannot convert a step to an expression: the executor has no continuations"
            raise TypeError(message)
        return self._continuations


def _is_require_false(body: tuple[Stmt, ...]) -> bool:
    """Return whether the body is `require(False)`, which makes its `if` a guard."""
    match body:
        case (st.Require(ex.Literal(False)),):
            return True
        case _:
            return False


def _key_name_hint(name: str, key: Expr) -> str:
    return f"{name}_{key.name}" if isinstance(key, ex.Local) else f"new_{name}"
