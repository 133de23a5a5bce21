"""The environment of symbolic evaluation: path condition, inputs and error conditions."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from modelcheck.symbolic.smt.integers import SymbolicInt
from modelcheck.symbolic.smt.terms import Formula, Term, conj, disj, disj_all, neg, z3
from modelcheck.symbolic.values.algebra import Algebra
from modelcheck.symbolic.values.collections import unpack as part_values
from modelcheck.symbolic.values.flattening import BoolLeaf, IntLeaf, Leaf
from modelcheck.symbolic.values.types import Symbolic


@dataclass(frozen=True, slots=True)
class Input:
    """A constant of z3 that a run is free to choose: for a leaf of a parameter, or a choice."""

    leaf: Leaf
    term: Term


@dataclass(frozen=True, slots=True, eq=False)
class GuardedChoice:
    """A choice that is made where `path` is true, and what is chosen."""

    path: Formula
    value: Symbolic


@dataclass
class SideConditions:
    """What the evaluation of one body has met.

    `faults` say when CPython raises; `limits` are true of every choice that can be made.
    """

    prefix: str
    faults: list[Formula] = field(default_factory=list[Formula])
    limits: list[Formula] = field(default_factory=list[Formula])
    inputs: list[Input] = field(default_factory=list[Input])
    chosen: list[GuardedChoice] = field(default_factory=list[GuardedChoice])

    @property
    def fault(self) -> Formula:
        """Whether anything raises."""
        return disj_all(self.faults)

    def bit(self, wish: str) -> Formula:
        """Give a formula that is free."""
        name = f"{self.prefix}{wish}#{len(self.inputs)}"
        term = z3.Bool(name)
        self.inputs.append(Input(BoolLeaf(name), term))
        return term


class ActionOracle(Protocol):
    """Tells of the steps to and from a moment."""

    def happened(self, action: str | None, first: Sequence[Symbolic], /) -> Formula:
        """Give that a step of the action, with these first arguments, led here."""
        ...

    def possible(self, action: str, first: Sequence[Symbolic], /, *, is_after: bool) -> Formula:
        """Give that one leads on to another state: `is_after` the step, or from before it."""
        ...


@dataclass(frozen=True, slots=True)
class SymbolicEnv:
    """A moment of an evaluation; it comes to pass where `path` is true."""

    algebra: Algebra
    constants: Mapping[str, Symbolic]
    """Those that are not known: the others have their values in the IR."""
    fields: Mapping[str, Symbolic]
    notes: SideConditions
    before: Mapping[str, Symbolic] | None = None
    locals: Mapping[str, Symbolic] = field(default_factory=dict[str, Symbolic])
    path: Formula = True
    asking: ActionOracle | None = None
    """What tells of steps: claims may ask."""

    def assuming(self, test: Formula) -> SymbolicEnv:
        """Give the moment where `test` is true as well."""
        return self if test is True else self._at(self.locals, conj(self.path, test))

    def with_local(self, name: str, value: Symbolic) -> SymbolicEnv:
        """Give the moment after `name = value`."""
        return self._at({**self.locals, name: value}, self.path)

    def with_locals(self, names: Sequence[str], values: Sequence[Symbolic]) -> SymbolicEnv:
        """Give the moment after `names` got `values`, one each."""
        return self._at({**self.locals, **dict(zip(names, values, strict=True))}, self.path)

    def bound(self, targets: tuple[str, ...], element: Symbolic, *, unpack: bool) -> SymbolicEnv:
        """Give the moment after `targets` got the element, taken apart if `unpack`."""
        if not unpack:
            return self.with_local(targets[0], element)
        return self.with_locals(targets, part_values(element, self.algebra))

    def _at(self, own: Mapping[str, Symbolic], path: Formula) -> SymbolicEnv:
        given = self.algebra, self.constants, self.fields, self.notes, self.before
        return SymbolicEnv(*given, own, path, self.asking)

    def raises(self, test: Formula) -> None:
        """Note that CPython raises here where `test` is true."""
        fault = conj(self.path, test)
        if fault is not False:
            self.notes.faults.append(fault)

    def limit(self, test: Formula) -> None:
        """Note that a choice made here is one for which `test` is true."""
        limit = disj(neg(self.path), self.notes.fault, test)
        if limit is not True:
            self.notes.limits.append(limit)

    def fresh_int(self, wish: str, low: int | None, high: int | None) -> SymbolicInt:
        """Give a number that is free within its bounds."""
        name = f"{self.notes.prefix}{wish}#{len(self.notes.inputs)}"
        term, number = self.algebra.numbers.variable(name, low, high)
        self.notes.limits.append(self.algebra.numbers.within(term, low, high))
        self.notes.inputs.append(Input(IntLeaf(name, low, high), term))
        return number
