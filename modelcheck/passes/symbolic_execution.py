"""Symbolic execution with state merging: express each variable over the pre-state.

The executor makes one pass over the statements, keeps a trivial expression for each variable, and
emits predicated lets, guards and failures.  Both branches of an `if` are executed under their path
conditions, and variables that differ are merged with conditional expressions.  A loop body, or a
helper called inside an expression, gets a nested executor that produces one expression.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, assert_never

from modelcheck.ir.expr import (
    Call,
    Conditional,
    Expr,
    FieldRead,
    Index,
    Let,
    Literal,
    Local,
    Lookup,
    Store,
)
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
    LocalPlace,
    Place,
    Require,
    Return,
    Stmt,
)
from modelcheck.ir.type_relations.joins import unbounded_join
from modelcheck.ir.types import NONE, BagType, ListType, MapType, Type
from modelcheck.passes.continuations import Continuations, ExitKind, value_continuations
from modelcheck.passes.effects import may_disable_or_fail, never_falls_through
from modelcheck.passes.expr_properties import is_nondeterministic, is_small, is_trivial
from modelcheck.passes.inline_policy import can_keep_call
from modelcheck.passes.let_inlining import inline_lets
from modelcheck.passes.loop_folds import execute_loop
from modelcheck.passes.predicated_ops import (
    FailOp,
    GuardOp,
    LetOp,
    PathCondition,
    PredicatedOp,
    ReturnOp,
    as_expression,
)
from modelcheck.passes.simplify import (
    FALSE,
    TRUE,
    conjunction,
    disjunction,
    negation,
    simplify,
    simplify_root,
)
from modelcheck.passes.substitution import Substitution
from modelcheck.source.span import NO_SPAN, Span

if TYPE_CHECKING:
    from modelcheck.passes.fresh_names import NameSupply


@dataclass(frozen=True)
class _SymbolicState:
    """The environment and path condition at a program point; `path` is `None` if unreachable."""

    fields: Mapping[str, Expr]
    locals: Mapping[str, Expr]
    path: PathCondition | None


@dataclass
class _InlineFrame:
    """A helper being inlined: the path condition at the call, and the state at each return."""

    path: PathCondition
    returns: list[tuple[_SymbolicState, Expr]] = field(
        default_factory=list[tuple["_SymbolicState", Expr]]
    )


class SymbolicExecutor:
    """Symbolically executes one body."""

    def __init__(
        self,
        names: NameSupply,
        fields: Mapping[str, Expr],
        locals_: Mapping[str, Expr],
        *,
        shape: Continuations | None = None,
        old: bool = False,
        keeps: bool = False,
    ) -> None:
        """Start from the given environment; without `continuations`, the body is a step.

        With `keep_calls`, calls are not inlined where `passes/inline_policy.py` allows it.
        """
        self.names = names
        self.fields = dict(fields)
        self.locals = dict(locals_)
        self.old = old
        self.keeps = keeps
        self.path: PathCondition | None = ()
        self.trail: list[PredicatedOp] = []
        self._continuations = shape
        self._exits: list[tuple[PathCondition, Expr]] = []
        self._frames: list[_InlineFrame] = []
        self._definitions: dict[str, Expr] = {}

    # Environment

    def translate(self, expr: Expr) -> Expr:
        """Return `expr` in terms of the pre-state, without emitting its evaluation."""
        inline_call = self._unfold
        substitution = Substitution(
            self.fields, self.locals, self.old, self.names, inline_call, self._definitions
        )
        return substitution(expr)

    def short(self, expr: Expr, hint: str, span: Span = NO_SPAN) -> Expr:
        """Emit a let for the translated `expr`, unless it is trivial, and return its reference."""
        if is_trivial(expr) or self.path is None:
            return expr
        name = self.names.fresh(hint)
        self.trail.append(LetOp(name, expr, self.path, span=span))
        if isinstance(expr, Store) and is_trivial(expr.value) and is_trivial(expr.key):
            self._definitions[name] = expr
        return Local(name, expr.type, span=expr.span)

    def inner(
        self, continuations: Continuations, fields: Mapping[str, Expr], locals_: Mapping[str, Expr]
    ) -> SymbolicExecutor:
        """Return an executor for a nested body that will become one expression."""
        executor = SymbolicExecutor(
            self.names, fields, locals_, shape=continuations, old=self.old, keeps=self.keeps
        )
        executor._definitions = self._definitions
        return executor

    def expression(self) -> Expr:
        """Return everything executed so far as one expression.

        Requires: the executor has continuations.
        """
        continuations = self._needed_shape()
        exits = list(self._exits)
        if self.path is not None:
            exits.append(
                (self.path, continuations.finish(self.fields, self.locals, ExitKind.THROUGH, None))
            )
        if not exits:
            ops, _ = inline_lets(self.trail, [])
            return as_expression(ops, None, continuations.ends)
        result = exits[-1][1]
        for path, value in reversed(exits[:-1]):
            test = conjunction(path)
            type_ = unbounded_join(value.type, result.type)
            result = Conditional(test, value, result, type_, span=value.span)
        ops, (result,) = inline_lets(self.trail, [result])
        return as_expression(ops, result, continuations.ends)

    # Statements

    def block(self, body: tuple[Stmt, ...]) -> None:
        """Execute statements until the path becomes unreachable."""
        for statement in body:
            if self.path is None:
                return
            self._statement(statement, self.path)

    def _statement(self, statement: Stmt, path: PathCondition) -> None:
        match statement:
            case Assign(place, value):
                translated = self._value(value)
                if self.path is not None:
                    self.store(place, translated, statement.span)
            case Require(test):
                self.require(self._value(test), statement.span)
            case Fail(why):
                self.trail.append(FailOp(TRUE, why, path, span=statement.span))
                self.path = None
            case If(test, then, otherwise):
                translated_test = self.translate(test)
                self._branch(self.condition(translated_test, test.span), then, otherwise)
            case For():
                execute_loop(self, statement)
            case Break():
                self.end(ExitKind.BREAK, None)
            case Continue():
                self.end(ExitKind.CONTINUE, None)
            case Return(value):
                translated = None if value is None else self._value(value)
                self.end(
                    ExitKind.RETURN,
                    translated and self.short(translated, "result", translated.span),
                )
            case CallStmt(call, place):
                result = self._perform(call)
                if place is not None and self.path is not None:
                    self.store(place, result, statement.span)
            case _:
                assert_never(statement)

    def _value(self, value: Expr) -> Expr:
        """Translate a statement's operand, inlining a helper that may disable or fail."""
        if isinstance(value, Call) and may_disable_or_fail(value.function):
            return self._perform(value)
        return self.translate(value)

    def require(self, test: Expr, span: Span) -> None:
        """Emit a guard on the translated `test`."""
        if self.path is None or test == TRUE:
            return
        if is_nondeterministic(test):
            test = self.short(test, "chosen", span)
        self.trail.append(GuardOp(test, self.path, span=span))
        if test == FALSE:
            self.path = None

    def refuse(self, test: Expr, why: str, span: Span) -> None:
        """Emit an evaluation error for when the translated `test` is true."""
        if self.path is not None:
            self.trail.append(FailOp(test, why, self.path, span=span))

    def condition(self, test: Expr, span: Span) -> Expr:
        """Return the translated `test`, let-bound if it is too large to duplicate."""
        return test if is_small(test) else self.short(test, "test", span)

    def end(self, exit_kind: ExitKind, value: Expr | None) -> None:
        """Exit the helper being inlined or, if there is none, the whole body."""
        if self.path is None:
            return
        if self._frames:
            returned = Literal(None, NONE) if value is None else value
            self._frames[-1].returns.append((self._moment(), returned))
        else:
            continuations = self._needed_shape()
            self._exits.append(
                (self.path, continuations.finish(self.fields, self.locals, exit_kind, value))
            )
        self.path = None

    def end_where(self, test: Expr, exit_kind: ExitKind, value: Expr | None) -> None:
        """Exit the body if `test`, which must be duplicable, is true."""
        before = self._moment()
        if self._is_plain():
            continuations = self._needed_shape()
            self.trail.append(
                ReturnOp(test, continuations.finish(self.fields, self.locals, exit_kind, value))
            )
            return
        self._enter(before, test)
        self.end(exit_kind, value)
        self._enter(before, negation(test))

    def store(self, place: Place, value: Expr, span: Span) -> None:
        """Assign the translated `value`, then evaluate the keys of the place."""
        root = place
        keys: list[tuple[Expr, Place]] = []
        while isinstance(root, KeyPlace):
            keys.insert(0, (root.key, root.base))
            root = root.base
        hint = root.name
        if keys:
            value = self.short(value, _key_name_hint(root.name, keys[-1][0]), span)
        containers: list[tuple[Expr, Expr]] = []
        root_value = self._held(root)
        for depth, (key, base) in enumerate(keys):
            container = root_value if depth == 0 else self._element(containers[-1], base.type)
            translated = self.translate(key)
            if is_nondeterministic(translated):
                container = self.short(container, hint)
            subscript = (
                translated if is_small(translated) else self.short(translated, "key", key.span)
            )
            containers.append((container, subscript))
        for container, subscript in reversed(containers):
            type_ = container.type
            if not isinstance(type_, MapType | ListType | BagType):
                message = f"{hint} is not subscriptable"
                raise TypeError(message)
            value = self.short(Store(container, subscript, value, type_, span=span), hint, span)
        value = self.short(value, hint, span)
        match root:
            case FieldPlace(name):
                self.fields[name] = value
            case LocalPlace(name):
                self.locals[name] = value
            case _:
                assert_never(root)

    def _held(self, root: FieldPlace | LocalPlace) -> Expr:
        match root:
            case FieldPlace(name, type_):
                return self.translate(FieldRead(name, old=False, type=type_, span=root.span))
            case LocalPlace(name, type_):
                return self.translate(Local(name, type_, span=root.span))
            case _:
                assert_never(root)

    def _element(self, container: tuple[Expr, Expr], type_: Type) -> Expr:
        base, key = container
        written = self._definitions.get(base.name) if isinstance(base, Local) else None
        if isinstance(written, Store) and written.key == key:
            return written.value
        if isinstance(base.type, ListType):
            return Index(base, key, type_)
        return simplify_root(Lookup(base, key, type_))

    # Branches

    def _branch(self, test: Expr, then: tuple[Stmt, ...], otherwise: tuple[Stmt, ...]) -> None:
        if test in {TRUE, FALSE}:
            self.block(then if test == TRUE else otherwise)
        elif _is_require_false(then):
            self.require(negation(test), test.span)
            self.block(otherwise)
        elif _is_require_false(otherwise):
            self.require(test, test.span)
            self.block(then)
        elif self._is_plain() and never_falls_through(then):
            self.trail.append(ReturnOp(test, self._apart(then)))
            self.block(otherwise)
        elif self._is_plain() and never_falls_through(otherwise):
            self.trail.append(ReturnOp(negation(test), self._apart(otherwise)))
            self.block(then)
        else:
            before = self._moment()
            self._enter(before, test)
            self.block(then)
            first = self._moment()
            self._enter(before, negation(test))
            self.block(otherwise)
            self._join(test, before, first, self._moment())

    def _is_plain(self) -> bool:
        """Return whether an exit here can be emitted as a top-level `ReturnOp`."""
        return self._continuations is not None and not self._frames and not self.path

    def _apart(self, body: tuple[Stmt, ...]) -> Expr:
        executor = self.inner(self._needed_shape(), self.fields, self.locals)
        executor.block(body)
        return executor.expression()

    def _moment(self) -> _SymbolicState:
        return _SymbolicState(dict(self.fields), dict(self.locals), self.path)

    def _enter(self, state: _SymbolicState, test: Expr | None) -> None:
        self.fields, self.locals = dict(state.fields), dict(state.locals)
        path = state.path
        self.path = path if path is None or test is None else (*path, test)

    def _join(
        self, test: Expr, before: _SymbolicState, first: _SymbolicState, second: _SymbolicState
    ) -> None:
        if first.path is None or second.path is None or before.path is None:
            self._enter(first if second.path is None else second, None)
            return
        depth = len(before.path)
        self.path = before.path
        if len(first.path) != depth + 1 or len(second.path) != depth + 1:
            branch_paths = (conjunction(first.path[depth:]), conjunction(second.path[depth:]))
            falls_through = self.condition(disjunction(branch_paths), NO_SPAN)
            self.path = (*before.path, falls_through)
        self.fields = self._either(test, first.fields, second.fields)
        self.locals = self._either(test, first.locals, second.locals)

    def _either(
        self, test: Expr, then: Mapping[str, Expr], otherwise: Mapping[str, Expr]
    ) -> dict[str, Expr]:
        """Merge two environments, selecting on `test` where they differ."""
        merged: dict[str, Expr] = {}
        for name in dict.fromkeys((*then, *otherwise)):
            then_value, else_value = then.get(name), otherwise.get(name)
            if then_value is None or else_value is None:
                continue  # a local defined in one branch only is dead afterwards
            if then_value == else_value:
                merged[name] = then_value
            else:
                value = Conditional(
                    test, then_value, else_value, unbounded_join(then_value.type, else_value.type)
                )
                merged[name] = self.short(simplify_root(value), name)
        return merged

    # Helpers

    def _perform(self, call: Call) -> Expr:
        """Execute a call inline and return its result."""
        if self.path is None:
            return Literal(None, NONE)
        arguments = self._arguments(call)
        before = self._moment()
        if call.old:
            self.fields = {}
        was_old, self.old = self.old, self.old or call.old
        self.locals = arguments
        result = self.perform(call.function.body)
        self.old = was_old
        self.locals = dict(before.locals)
        if call.old:
            self.fields = dict(before.fields)
        return result

    def perform(self, body: tuple[Stmt, ...]) -> Expr:
        """Execute a function body inline, merging its returns, and return its result."""
        if self.path is None:
            return Literal(None, NONE)
        frame = _InlineFrame(self.path)
        self._frames.append(frame)
        self.block(body)
        end = self._moment()
        if end.path is not None:
            frame.returns.append((end, Literal(None, NONE)))
        self._frames.pop()
        return self._returned(frame)

    def _arguments(self, call: Call) -> dict[str, Expr]:
        bindings: dict[str, Expr] = {}
        for parameter, argument in zip(call.function.parameters, call.arguments, strict=True):
            bindings[parameter.name] = self.short(
                self.translate(argument), parameter.name, argument.span
            )
        return bindings

    def _returned(self, frame: _InlineFrame) -> Expr:
        """Merge the states at all returns of an inlined helper, and return its result."""
        if not frame.returns:
            self.path = None
            return Literal(None, NONE)
        *others, (last, result) = frame.returns
        self.path = frame.path
        depth = len(frame.path)
        fields = last.fields
        for state, value in reversed(others):
            test = self.condition(conjunction((state.path or ())[depth:]), NO_SPAN)
            fields = self._either(test, state.fields, fields)
            if value != result:
                merged = Conditional(test, value, result, unbounded_join(value.type, result.type))
                result = self.short(simplify_root(merged), "result")
        self.fields = dict(fields)
        return result

    def _unfold(self, call: Call, arguments: tuple[Expr, ...]) -> Expr:
        """Return the expression for a call that occurs inside an expression."""
        if self.keeps and can_keep_call(call.function, {} if call.old else self.fields):
            return replace(call, arguments=arguments, old=self.old or call.old)
        lets: list[tuple[str, Expr]] = []
        bindings: dict[str, Expr] = {}
        for parameter, argument in zip(call.function.parameters, arguments, strict=True):
            if is_trivial(argument):
                bindings[parameter.name] = argument
            else:
                name = self.names.fresh(parameter.name)
                lets.append((name, argument))
                bindings[parameter.name] = Local(name, argument.type, span=argument.span)
        continuations = value_continuations(call.type)
        executor = self.inner(continuations, {} if call.old else self.fields, bindings)
        executor.old = self.old or call.old
        executor.block(call.function.body)
        result = executor.expression()
        for name, value in reversed(lets):
            result = Let(name, value, result, result.type, span=call.span)
        return simplify(result)

    def _needed_shape(self) -> Continuations:
        if self._continuations is None:
            message = "cannot convert a step to an expression: the executor has no continuations"
            raise TypeError(message)
        return self._continuations


def _is_require_false(body: tuple[Stmt, ...]) -> bool:
    """Return whether the body is `require(False)`, which makes its `if` a guard."""
    match body:
        case (Require(Literal(False)),):
            return True
        case _:
            return False


def _key_name_hint(name: str, key: Expr) -> str:
    return f"{name}_{key.name}" if isinstance(key, Local) else f"new_{name}"
