"""The interpreter's environment: state, pre-state, locals and choice sequence."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextvars import ContextVar
from typing import TYPE_CHECKING, Final, NamedTuple

from modelcheck.ir.tuple_values import as_declared
from modelcheck.semantics.interpreter.operations import unpack as unpack_items
from modelcheck.source.frozen import frozen
from modelcheck.source.span import Span

if TYPE_CHECKING:
    from modelcheck.ir.expr import Call, Expr
    from modelcheck.ir.module import Module
    from modelcheck.ir.stmt import Require
    from modelcheck.ir.values import Value

    _Offer = tuple[Expr, Sequence[Value]]


class EvaluationError(Exception):
    """A run-time error in the spec: a missing key, a division by zero, a `fail`.

    `message` names the values and `span` is the source location.  If an operation failed, `context`
    holds its expression and environment.
    """

    def __init__(self, message: str, span: Span, context: tuple[Expr, Env] | None = None) -> None:
        """Record the error and its location."""
        super().__init__(message, span, context)
        self.message = message
        self.span = span
        self.context = context

    def __str__(self) -> str:
        """Return the message."""
        return self.message


IS_SPECULATING: Final = ContextVar("IS_SPECULATING", default=False)
"""Whether the caller handles `Misspeculation`.  A report does not, and sees an ordinary error."""


class Misspeculation(BaseException):  # a spec's `except Exception` must not catch it
    """The compiler has presumed wrongly.  `text` shows the integers that a table lacks, if any."""

    def __init__(self, text: str = "", site: tuple[str, int, int] | None = None) -> None:
        super().__init__(text)
        self.site = site
        """The `try` that has caught an exception, if that is the cause."""
        self.text = text


class Presumptions(NamedTuple):
    """The `CompileOptions` that say what the compiler presumes; by default, nothing."""

    presumed_integers: frozenset[int] | None = None
    needs_handlers: bool = False
    omits_handlers: bool = False

    @property
    def rank(self) -> tuple[int, ...]:
        """A key that grows whenever a presumption fails, and is greatest if there is none."""
        if self.presumed_integers is None:
            return 2, not self.omits_handlers
        return not self.presumed_integers, len(self.presumed_integers), self.needs_handlers


class StoredPresumptions(Misspeculation):
    """A store holds this search, but of the IR that results from other `presumptions`."""

    def __init__(self, presumptions: Presumptions) -> None:
        super().__init__()
        self.presumptions = presumptions


class UntestedOrder(Misspeculation):
    """An iteration order may change a step or claim in `state`, or `@init` if that is `None`."""

    def __init__(
        self, state: tuple[Value, ...] | None = None, before: tuple[Value, ...] | None = None
    ) -> None:
        super().__init__()
        self.state = state
        self.before = before
        """The source of the step that has led to `state`, if that step was being checked."""


PRESUMES_COPIES: Final = ContextVar("PRESUMES_COPIES", default=False)
"""Whether the Python tier may store a saved local as a copy: the caller handles `HeldReference`."""


class HeldReference(Misspeculation):
    """A step of a spec with processes depends on sharing that its state does not record."""


PRESUMES_VALUES: Final = ContextVar("PRESUMES_VALUES", default=False)
"""Whether the Python tier may intern records despite `is`: the caller handles `ComparedValue`."""

LIBRARY_RESETS: Final = ContextVar[list[Callable[[], None]]]("LIBRARY_RESETS")
"""What to call after an attempt at a spec, so that the next finds the libraries as they were."""


class ComparedValue(HeldReference):
    """`is` has been applied to an immutable value, whose identity the state does not record."""


class ActionDisabled(Exception):  # a false guard is not an error
    """The step is disabled: a guard is false, or a choice has no options.

    `context` holds the false guard and its environment.
    """

    def __init__(self, context: tuple[Require, Env] | None = None) -> None:
        """Record the false guard, if there is one."""
        super().__init__(context)
        self.context = context


class ChoiceSequence:
    """Resolves the choices of one execution: a forced prefix, then always the first option.

    This is the interpreter's only mutable object besides the probe set.  To enumerate all choices
    depth first, re-execute with `next_sequence()` until it returns `None`.
    """

    def __init__(self, forced: Sequence[int] = (), known: Sequence[_Offer] = ()) -> None:
        """Force the first choices to these indexes; `known` has the last execution's `offers`."""
        self._forced = tuple(forced)
        self._decisions: list[tuple[int, Sequence[Value]]] = []
        self._known = known[: len(forced)]
        self.choice_exprs: list[Expr] = []
        """The `OneOf` expressions evaluated so far, in order."""

    @property
    def taken(self) -> tuple[Value, ...]:
        """The options chosen so far, in order."""
        pairs = zip(self.choice_exprs, self._decisions, strict=True)
        return tuple(as_declared(options[index], expr.type) for expr, (index, options) in pairs)

    @property
    def offers(self) -> list[_Offer]:
        """The expression and the options of each choice so far."""
        return [*zip(self.choice_exprs, (options for _, options in self._decisions), strict=True)]

    def known_options(self, expr: Expr) -> Sequence[Value] | None:
        """Return the options of `expr`, if the previous execution chose from them at this point."""
        if len(self._decisions) >= len(self._known):
            return None
        known_expr, options = self._known[len(self._decisions)]
        return options if known_expr is expr else None  # Otherwise its options contain a choice.

    def choose(self, options: Sequence[Value]) -> Value:
        """Choose from `options`, which must be non-empty, distinct and in canonical order."""
        index = len(self._decisions)
        position = self._forced[index] if index < len(self._forced) else 0
        self._decisions.append((position, options))
        return options[position]

    def next_sequence(self) -> tuple[int, ...] | None:
        """Return the forced prefix of the next execution, or `None` after the last."""
        positions = [position for position, _ in self._decisions]
        for index in reversed(range(len(self._decisions))):
            position, options = self._decisions[index]
            if position + 1 < len(options):
                return (*positions[:index], position + 1)
        return None


class RecordedChoices(ChoiceSequence):
    """Replays the choices of a recorded step."""

    def __init__(self, taken: Sequence[Value]) -> None:
        super().__init__()
        self._remaining = iter(taken)

    def choose(self, options: Sequence[Value]) -> Value:
        """Return the recorded choice, or the first option if the step failed before it."""
        return next(self._remaining, options[0])


@frozen(slots=True)
class Env:
    """An immutable evaluation environment.

    `init` starts with no fields; `before` is the pre-state, or `None` outside a step.  Without
    `choices`, a choice is an evaluation error.  `hit_probes` collects the numbers of the coverage
    probes that are hit.  `module` supplies the actions for `happened` and `possible`.
    `assignments` collects every value that is assigned to a field, with the field's name.
    `probe_envs` collects the number and the environment of each probe that is hit, in order.
    `charge` is told the work done: 1 for each assignment, iteration, call and listed subset.
    `permute` gives the list of an order site its order; without it, that is the canonical one.
    """

    fields: Mapping[str, Value]
    locals: Mapping[str, Value]
    before: Mapping[str, Value] | None = None
    choices: ChoiceSequence | None = None
    hit_probes: set[int] | None = None
    module: Module | None = None
    assignments: list[tuple[str, Value]] | None = None
    probe_envs: list[tuple[int, Env]] | None = None
    charge: Callable[[int], None] | None = None
    permute: Callable[[Call, Value], Value] | None = None

    def with_field(self, name: str, value: Value) -> Env:
        """Return the environment after `self.name = value`."""
        if self.assignments is not None:
            self.assignments.append((name, value))
        return self._with_variables({**self.fields, name: value}, self.locals)

    def with_local(self, name: str, value: Value) -> Env:
        """Return the environment after `name = value`."""
        return self._with_variables(self.fields, {**self.locals, name: value})

    def with_locals(self, names: Sequence[str], values: Sequence[Value]) -> Env:
        """Return the environment with `names` bound pairwise to `values`."""
        return self._with_variables(
            self.fields, {**self.locals, **dict(zip(names, values, strict=True))}
        )

    def with_loop_targets(self, targets: tuple[str, ...], element: Value, *, unpack: bool) -> Env:
        """Return the environment with loop `targets` bound to, or unpacked from, `element`.

        Requires: with `unpack`, `element` is a tuple or record with one item per target.
        """
        if not unpack:
            return self.with_local(targets[0], element)
        return self.with_locals(targets, unpack_items(element))

    def for_call(self, names: Sequence[str], arguments: Sequence[Value], *, old: bool) -> Env:
        """Return a callee's initial environment; with `old`, its state is the pre-state."""
        fields = self.before or {} if old else self.fields
        return self._with_variables(fields, dict(zip(names, arguments, strict=True)))

    def _with_variables(self, fields: Mapping[str, Value], locals_: Mapping[str, Value]) -> Env:
        if self.charge is not None:
            self.charge(1)
        return Env(
            fields,
            locals_,
            self.before,
            self.choices,
            self.hit_probes,
            self.module,
            self.assignments,
            self.probe_envs,
            self.charge,
            self.permute,
        )
