"""The first-order evaluation environment: binders, path condition and side conditions."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

from modelcheck.symbolic.first_order.signature import Signature, applied, exists, forall
from modelcheck.symbolic.first_order.values import UNDEFINED, Struct, Value
from modelcheck.symbolic.smt.terms import Formula, Term, conj, disj, disj_all, neg
from modelcheck.symbolic.values.algebra import EncodingError


@dataclass(frozen=True, slots=True, eq=False)
class CardinalityDefinition:
    """A set of elements whose size has a `name`, for all values of the constants `places`.

    `said` tells whether `element` is a member.
    """

    name: str
    places: tuple[Term, ...]
    element: Term
    said: Formula


@dataclass(eq=False)
class SideConditions:
    """What the evaluation of one body has met; each formula is closed.

    `faults` say when CPython raises.  `limits` are guards: a step exists only if they hold.
    `definitions` are side axioms for auxiliary terms.  They are asserted even where a fault
    occurs, so they must be satisfiable in every state: a contradiction would prove everything.
    """

    faults: list[Formula] = field(default_factory=list[Formula])
    limits: list[Formula] = field(default_factory=list[Formula])
    definitions: list[Formula] = field(default_factory=list[Formula])
    possible: list[Formula] = field(default_factory=list[Formula])
    """For each choice, that there is something to choose."""
    counted: dict[str, CardinalityDefinition] = field(
        default_factory=dict[str, CardinalityDefinition]
    )

    @property
    def fault(self) -> Formula:
        """Whether anything raises."""
        return disj_all(self.faults)


@dataclass(frozen=True, slots=True)
class FirstOrderEnv:
    """A moment of an evaluation, for all values of the constants `bound`, where `path` is true."""

    world: Signature
    constants: Mapping[str, Value]
    """Those that are not known: the others have their values in the IR."""
    fields: Mapping[str, Value]
    notes: SideConditions
    before: Mapping[str, Value] | None = None
    locals: Mapping[str, Value] = field(default_factory=dict[str, Value])
    path: Formula = True
    bound: tuple[Term, ...] = ()
    free: tuple[Term, ...] = ()
    """The constants that an action's parameters are."""
    guesses: bool = False
    """Whether truths and numbers that no formula gives may be any: then only faults are asked."""
    limits_before_loop: tuple[Formula, ...] | None = None
    """The guards noted before the outermost enclosing comprehension; `None` outside of one."""
    is_lazy: bool = False
    """Whether this is inside a generator expression, whose consumer may stop early."""

    def fresh_term(self, sort: Term) -> Term:
        """Give a term of which nothing is known, another one for all values of `bound`."""
        return applied(self.world.unique("anything"), self.bound, sort)

    def assuming(self, test: Formula) -> FirstOrderEnv:
        """Give the moment where `test` is true as well."""
        return self if test is True else replace(self, path=conj(self.path, test))

    def within(self, bound: Sequence[Term]) -> FirstOrderEnv:
        """Give the moment for all values of further constants."""
        return replace(self, bound=(*self.bound, *bound)) if bound else self

    def in_loop(self, *, is_lazy: bool) -> FirstOrderEnv:
        """Return the scope of a comprehension's iterations, which run in an unknown order."""
        return replace(self, limits_before_loop=self._passed, is_lazy=self.is_lazy or is_lazy)

    @property
    def _passed(self) -> tuple[Formula, ...]:
        """The guards that hold whenever CPython gets here, in any iteration order."""
        before = self.limits_before_loop
        return tuple(self.notes.limits) if before is None else before

    def with_local(self, name: str, value: Value) -> FirstOrderEnv:
        """Give the moment after `name = value`."""
        return replace(self, locals={**self.locals, name: value})

    def with_locals(self, names: Sequence[str], values: Sequence[Value]) -> FirstOrderEnv:
        """Give the moment after `names` got `values`, one each."""
        return replace(self, locals={**self.locals, **dict(zip(names, values, strict=True))})

    def assigned(self, targets: tuple[str, ...], element: Value, *, unpack: bool) -> FirstOrderEnv:
        """Give the moment after `targets` got the element, taken apart if `unpack`."""
        if not unpack:
            return self.with_local(targets[0], element)
        if element is UNDEFINED:
            return self.with_locals(targets, [UNDEFINED] * len(targets))
        if not isinstance(element, Struct):
            raise EncodingError("taking apart one of several records")  # noqa: EM101, TRY003  # short
        return self.with_locals(targets, element.parts)

    def raises(self, test: Formula) -> None:
        """Note that CPython raises here where `test` is true."""
        # A choice without options averts the fault only if it is certainly made first.
        self.notes.faults.append(conj(*self._passed, exists(self.bound, self.path, test)))

    def chooses(self, test: Formula, possible: Formula) -> None:
        """Note that a choice made here satisfies `test`, and that there is no step otherwise.

        Requires: where `possible` holds, some value of the choice satisfies `test`.
        """
        self.notes.possible.append(forall(self.bound, self.path, possible))
        if self.limits_before_loop is not None:
            self.define(guarded_by(possible, test))
        # A short circuit may skip the choice, so its lack of options must not disable the step.
        if not self.is_lazy:
            self.notes.limits.append(forall(self.bound, self.path, test))

    def define(self, test: Formula) -> None:
        """Note a side axiom, which some value of a fresh term must satisfy in every state."""
        self.notes.definitions.append(forall(self.bound, True, test))


def guarded_by(test: Formula, formula: Formula) -> Formula:
    """Give the formula, or that `test` is false."""
    return disj(neg(test), formula)
