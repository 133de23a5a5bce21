"""The environment of symbolic evaluation: path condition, inputs and error conditions."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from modelcheck.ir.types import Type
from modelcheck.proofs.one_size.values.algebra import Algebra
from modelcheck.proofs.one_size.values.collections import unpack as unpack_items
from modelcheck.proofs.one_size.values.flattening import BoolLeaf, IntLeaf, Leaf
from modelcheck.proofs.one_size.values.types import Symbolic
from modelcheck.proofs.smt.integers import SymbolicInt
from modelcheck.proofs.smt.terms import Formula, Term, conj, disj, disj_all, neg, z3
from modelcheck.source.frozen import frozen


@frozen(slots=True)
class Input:
    """A free z3 variable of a transition: a leaf of an action parameter, or a choice."""

    leaf: Leaf
    term: Term


@frozen(slots=True, eq=False)
class GuardedChoice:
    """A nondeterministic choice: its path condition, and the chosen value with its type."""

    path: Formula
    value: Symbolic
    type: Type


@dataclass
class SideConditions:
    """What symbolic evaluation of one body accumulates.

    `error_conditions` say when CPython would raise; `input_constraints` restrict the choices.
    """

    prefix: str
    error_conditions: list[Formula] = field(default_factory=list[Formula])
    input_constraints: list[Formula] = field(default_factory=list[Formula])
    inputs: list[Input] = field(default_factory=list[Input])
    chosen: list[GuardedChoice] = field(default_factory=list[GuardedChoice])
    table_misses: list[Formula] = field(default_factory=list[Formula])
    """The error conditions of lookups in tables, where CPython may not raise."""

    @property
    def error_condition(self) -> Formula:
        """The condition under which evaluation raises."""
        return disj_all(self.error_conditions)

    def fresh_bool(self, name_hint: str) -> Formula:
        """Declare a fresh Boolean input."""
        name = f"{self.prefix}{name_hint}#{len(self.inputs)}"
        term = z3.Bool(name)
        self.inputs.append(Input(BoolLeaf(name), term))
        return term


class ActionOracle(Protocol):
    """Encodes `happened` and `possible` for claims."""

    def happened(self, action: str | None, leading_args: Sequence[Symbolic], /) -> Formula:
        """Encode that the last step was `action` with these leading arguments."""
        ...

    def possible(
        self, action: str, leading_args: Sequence[Symbolic], /, *, is_after: bool
    ) -> Formula:
        """Encode that `action` is enabled in the post-state (`is_after`) or the pre-state."""
        ...


@frozen(slots=True)
class SymbolicEnv:
    """An immutable evaluation environment, reached under the path condition `path`."""

    algebra: Algebra
    constants: Mapping[str, Symbolic]
    """The symbolic constants; concrete ones have their values in the IR."""
    fields: Mapping[str, Symbolic]
    side_conditions: SideConditions
    before: Mapping[str, Symbolic] | None = None
    locals: Mapping[str, Symbolic] = field(default_factory=dict[str, Symbolic])
    path: Formula = True
    oracle: ActionOracle | None = None
    """Available only while evaluating claims."""
    copies: int = 1
    """The product of the lengths of the constant ranges of the enclosing loops."""

    def assuming(self, test: Formula) -> SymbolicEnv:
        """Return the environment with `test` added to the path condition."""
        return self if test is True else self._copy_with(self.locals, conj(self.path, test))

    def with_local(self, name: str, value: Symbolic) -> SymbolicEnv:
        return self._copy_with({**self.locals, name: value}, self.path)

    def with_locals(self, names: Sequence[str], values: Sequence[Symbolic]) -> SymbolicEnv:
        """Return the environment with each of `names` bound to its value."""
        return self._copy_with({**self.locals, **dict(zip(names, values, strict=True))}, self.path)

    def bind_targets(
        self, targets: tuple[str, ...], element: Symbolic, *, unpack: bool
    ) -> SymbolicEnv:
        """Return the environment with `targets` bound to `element`, unpacked if `unpack`."""
        if not unpack:
            return self.with_local(targets[0], element)
        return self.with_locals(targets, unpack_items(element, self.algebra))

    def _copy_with(self, local_values: Mapping[str, Symbolic], path: Formula) -> SymbolicEnv:
        shared = self.algebra, self.constants, self.fields, self.side_conditions, self.before
        return SymbolicEnv(*shared, local_values, path, self.oracle, self.copies)

    def raise_if(self, test: Formula, *, is_table_miss: bool = False) -> None:
        """Record that CPython raises on this path if `test` is true."""
        fault = conj(self.path, test)
        if fault is not False:
            self.side_conditions.error_conditions.append(fault)
            if is_table_miss:
                self.side_conditions.table_misses.append(fault)

    def constrain_choice(self, test: Formula) -> None:
        """Record that a choice made on this path satisfies `test`."""
        # After an error CPython makes no choice, so a lack of options must not hide the error.
        limit = disj(neg(self.path), self.side_conditions.error_condition, test)
        if limit is not True:
            self.side_conditions.input_constraints.append(limit)

    def fresh_int(self, name_hint: str, low: int | None, high: int | None) -> SymbolicInt:
        """Declare a fresh integer input within the bounds.

        Requires: the bounds admit a value, since they hold on every path.
        """
        name = f"{self.side_conditions.prefix}{name_hint}#{len(self.side_conditions.inputs)}"
        term, number = self.algebra.numbers.declare_variable(name, low, high)
        self.side_conditions.input_constraints.append(
            self.algebra.numbers.within_bounds(term, low, high)
        )
        self.side_conditions.inputs.append(Input(IntLeaf(name, low, high), term))
        return number
