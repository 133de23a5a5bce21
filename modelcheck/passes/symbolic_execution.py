"""Symbolic execution with state merging: express each variable over the pre-state.

A run goes through the statements once, with an environment of short expressions, and
leaves a trail of names, checks and failures.  Both branches of an `if` are taken, each
under its condition; after them every place that differs is a conditional expression.  The
body of a loop, and of a helper in the middle of an expression, is a run of its own that
gives one expression.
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
    """The environment at one point, and the condition to be there; no path: never there."""

    fields: Mapping[str, Expr]
    locals: Mapping[str, Expr]
    path: PathCondition | None


@dataclass
class _InlineFrame:
    """A helper that is being run in place: where the path was, and how it returned."""

    path: PathCondition
    returns: list[tuple[_SymbolicState, Expr]] = field(
        default_factory=list[tuple["_SymbolicState", Expr]]
    )


class SymbolicExecutor:
    """The symbolic execution of one body; see the module."""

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
        """Start with this environment; a run without a shape is that of a step.

        One that `keeps` helpers leaves the call of one where it can: see `passes/inline_policy.py`.
        """
        self.names = names
        self.fields = dict(fields)
        self.locals = dict(locals_)
        self.old = old
        self.keeps = keeps
        self.path: PathCondition | None = ()
        self.trail: list[PredicatedOp] = []
        self._shape = shape
        self._ways_out: list[tuple[PathCondition, Expr]] = []
        self._frames: list[_InlineFrame] = []
        self._definitions: dict[str, Expr] = {}

    # What is in the environment

    def translate(self, expr: Expr) -> Expr:
        """Give `expr` in terms of the state before the step, not evaluated yet."""
        unfold = self._unfold
        look = Substitution(
            self.fields, self.locals, self.old, self.names, unfold, self._definitions
        )
        return look(expr)

    def short(self, expr: Expr, wish: str, span: Span = NO_SPAN) -> Expr:
        """Give a short expression for what translated `expr` is at this point, evaluated here."""
        if is_trivial(expr) or self.path is None:
            return expr
        name = self.names.fresh(wish)
        self.trail.append(LetOp(name, expr, self.path, span=span))
        if isinstance(expr, Store) and is_trivial(expr.value) and is_trivial(expr.key):
            self._definitions[name] = expr
        return Local(name, expr.type, span=expr.span)

    def inner(
        self, shape: Continuations, fields: Mapping[str, Expr], locals_: Mapping[str, Expr]
    ) -> SymbolicExecutor:
        """Give a run of its own for a body that is to be one expression here."""
        run = SymbolicExecutor(
            self.names, fields, locals_, shape=shape, old=self.old, keeps=self.keeps
        )
        run._definitions = self._definitions
        return run

    def expression(self) -> Expr:
        """Give the whole run as one expression.

        Requires: a run with a shape.
        """
        shape = self._needed_shape()
        ways = list(self._ways_out)
        if self.path is not None:
            ways.append((self.path, shape.finish(self.fields, self.locals, ExitKind.THROUGH, None)))
        if not ways:
            trail, _ = inline_lets(self.trail, [])
            return as_expression(trail, None, shape.ends)
        result = ways[-1][1]
        for path, value in reversed(ways[:-1]):
            test = conjunction(path)
            type_ = unbounded_join(value.type, result.type)
            result = Conditional(test, value, result, type_, span=value.span)
        trail, (result,) = inline_lets(self.trail, [result])
        return as_expression(trail, result, shape.ends)

    # Statements

    def block(self, body: tuple[Stmt, ...]) -> None:
        """Execute statements until control cannot go on."""
        for statement in body:
            if self.path is None:
                return
            self._statement(statement, self.path)

    def _statement(self, statement: Stmt, path: PathCondition) -> None:
        match statement:
            case Assign(place, value):
                given = self._value(value)
                if self.path is not None:
                    self.store(place, given, statement.span)
            case Require(test):
                self.require(self._value(test), statement.span)
            case Fail(why):
                self.trail.append(FailOp(TRUE, why, path, span=statement.span))
                self.path = None
            case If(test, then, otherwise):
                decided = self.translate(test)
                self._branch(self.condition(decided, test.span), then, otherwise)
            case For():
                execute_loop(self, statement)
            case Break():
                self.end(ExitKind.BREAK, None)
            case Continue():
                self.end(ExitKind.CONTINUE, None)
            case Return(value):
                given = None if value is None else self._value(value)
                self.end(ExitKind.RETURN, given and self.short(given, "result", given.span))
            case CallStmt(call, place):
                result = self._perform(call)
                if place is not None and self.path is not None:
                    self.store(place, result, statement.span)
            case _:
                assert_never(statement)

    def _value(self, value: Expr) -> Expr:
        """Give a statement's expression; a helper with guards is run in place."""
        if isinstance(value, Call) and may_disable_or_fail(value.function):
            return self._perform(value)
        return self.translate(value)

    def require(self, test: Expr, span: Span) -> None:
        """Disable the step where the translated `test` is false."""
        if self.path is None or test == TRUE:
            return
        if is_nondeterministic(test):
            test = self.short(test, "chosen", span)
        self.trail.append(GuardOp(test, self.path, span=span))
        if test == FALSE:
            self.path = None

    def refuse(self, test: Expr, why: str, span: Span) -> None:
        """Make the step an evaluation error where the translated `test` is true."""
        if self.path is not None:
            self.trail.append(FailOp(test, why, self.path, span=span))

    def condition(self, test: Expr, span: Span) -> Expr:
        """Give translated `test`, evaluated here, short enough to be repeated."""
        return test if is_small(test) else self.short(test, "test", span)

    def end(self, ending: ExitKind, value: Expr | None) -> None:
        """Leave the body here: the helper that runs in place, else the whole run."""
        if self.path is None:
            return
        if self._frames:
            given = Literal(None, NONE) if value is None else value
            self._frames[-1].returns.append((self._moment(), given))
        else:
            shape = self._needed_shape()
            self._ways_out.append(
                (self.path, shape.finish(self.fields, self.locals, ending, value))
            )
        self.path = None

    def end_where(self, test: Expr, ending: ExitKind, value: Expr | None) -> None:
        """Leave the body where the short `test` is true."""
        before = self._moment()
        if self._is_plain():
            shape = self._needed_shape()
            self.trail.append(ReturnOp(test, shape.finish(self.fields, self.locals, ending, value)))
            return
        self._enter(before, test)
        self.end(ending, value)
        self._enter(before, negation(test))

    def store(self, place: Place, value: Expr, span: Span) -> None:
        """Assign the translated `value`, then evaluate the keys of the place."""
        root = place
        keys: list[tuple[Expr, Place]] = []
        while isinstance(root, KeyPlace):
            keys.insert(0, (root.key, root.base))
            root = root.base
        wish = root.name
        if keys:
            value = self.short(value, _key_name_hint(root.name, keys[-1][0]), span)
        containers: list[tuple[Expr, Expr]] = []
        whole = self._held(root)
        for number, (key, base) in enumerate(keys):
            below = whole if number == 0 else self._element(containers[-1], base.type)
            translated = self.translate(key)
            if is_nondeterministic(translated):
                below = self.short(below, wish)
            under = translated if is_small(translated) else self.short(translated, "key", key.span)
            containers.append((below, under))
        for below, under in reversed(containers):
            type_ = below.type
            if not isinstance(type_, MapType | ListType | BagType):
                message = f"{wish} has no keys"
                raise TypeError(message)
            value = self.short(Store(below, under, value, type_, span=span), wish, span)
        value = self.short(value, wish, span)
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
        below, key = container
        written = self._definitions.get(below.name) if isinstance(below, Local) else None
        if isinstance(written, Store) and written.key == key:
            return written.value
        if isinstance(below.type, ListType):
            return Index(below, key, type_)
        return simplify_root(Lookup(below, key, type_))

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
        """Tell whether a way out here can simply end the expression that this run becomes."""
        return self._shape is not None and not self._frames and not self.path

    def _apart(self, body: tuple[Stmt, ...]) -> Expr:
        run = self.inner(self._needed_shape(), self.fields, self.locals)
        run.block(body)
        return run.expression()

    def _moment(self) -> _SymbolicState:
        return _SymbolicState(dict(self.fields), dict(self.locals), self.path)

    def _enter(self, moment: _SymbolicState, test: Expr | None) -> None:
        self.fields, self.locals = dict(moment.fields), dict(moment.locals)
        path = moment.path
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
            ways = (conjunction(first.path[depth:]), conjunction(second.path[depth:]))
            goes_on = self.condition(disjunction(ways), NO_SPAN)
            self.path = (*before.path, goes_on)
        self.fields = self._either(test, first.fields, second.fields)
        self.locals = self._either(test, first.locals, second.locals)

    def _either(
        self, test: Expr, then: Mapping[str, Expr], otherwise: Mapping[str, Expr]
    ) -> dict[str, Expr]:
        """Give, for all places, what holds under `test` or else the other."""
        merged: dict[str, Expr] = {}
        for name in dict.fromkeys((*then, *otherwise)):
            one, other = then.get(name), otherwise.get(name)
            if one is None or other is None:
                continue  # a local that only one branch has is read nowhere after
            if one == other:
                merged[name] = one
            else:
                value = Conditional(test, one, other, unbounded_join(one.type, other.type))
                merged[name] = self.short(simplify_root(value), name)
        return merged

    # Helpers

    def _perform(self, call: Call) -> Expr:
        """Run a helper here; give what it returns."""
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
        """Run a whole body here, in which `return` leads to its end; give what it returns."""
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
        given: dict[str, Expr] = {}
        for parameter, argument in zip(call.function.parameters, call.arguments, strict=True):
            given[parameter.name] = self.short(
                self.translate(argument), parameter.name, argument.span
            )
        return given

    def _returned(self, frame: _InlineFrame) -> Expr:
        """Join the ways in which a helper has ended; all of them come back to the caller."""
        if not frame.returns:
            self.path = None
            return Literal(None, NONE)
        *others, (last, result) = frame.returns
        self.path = frame.path
        depth = len(frame.path)
        fields = last.fields
        for moment, value in reversed(others):
            test = self.condition(conjunction((moment.path or ())[depth:]), NO_SPAN)
            fields = self._either(test, moment.fields, fields)
            if value != result:
                both = Conditional(test, value, result, unbounded_join(value.type, result.type))
                result = self.short(simplify_root(both), "result")
        self.fields = dict(fields)
        return result

    def _unfold(self, call: Call, arguments: tuple[Expr, ...]) -> Expr:
        """Give the expression for a helper in the middle of an expression."""
        if self.keeps and can_keep_call(call.function, {} if call.old else self.fields):
            return replace(call, arguments=arguments, old=self.old or call.old)
        named: list[tuple[str, Expr]] = []
        given: dict[str, Expr] = {}
        for parameter, argument in zip(call.function.parameters, arguments, strict=True):
            if is_trivial(argument):
                given[parameter.name] = argument
            else:
                name = self.names.fresh(parameter.name)
                named.append((name, argument))
                given[parameter.name] = Local(name, argument.type, span=argument.span)
        shape = value_continuations(call.type)
        run = self.inner(shape, {} if call.old else self.fields, given)
        run.old = self.old or call.old
        run.block(call.function.body)
        result = run.expression()
        for name, value in reversed(named):
            result = Let(name, value, result, result.type, span=call.span)
        return simplify(result)

    def _needed_shape(self) -> Continuations:
        if self._shape is None:
            message = "a step is not one expression"
            raise TypeError(message)
        return self._shape


def _is_require_false(body: tuple[Stmt, ...]) -> bool:
    """Tell whether the body is `require(False)`: `if x is None: require(False)` is a guard."""
    match body:
        case (Require(Literal(False)),):
            return True
        case _:
            return False


def _key_name_hint(name: str, key: Expr) -> str:
    return f"{name}_{key.name}" if isinstance(key, Local) else f"new_{name}"
