"""IR nodes for parameterised LTL formulas and fairness constraints.

    leads_to(lambda: r in self.unsat[c], lambda: r in self.alloc[c])

is `Over(ALL, Implies(Now(r in unsat[c]), Over(ANY, Now(r in alloc[c]))))`.  What they mean is in
`semantics/ltl/lasso.py`, once `semantics/ltl/grounding.py` has given their parameters values.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Literal, TypeAlias

from modelcheck.ir.stmt import Function
from modelcheck.source.span import NO_SPAN, Span

if TYPE_CHECKING:
    from modelcheck.ir.expr import Expr, Generator, Quantifier
    from modelcheck.ir.stmt import Parameter


FairKind: TypeAlias = Literal["weak", "strong"]
"""How a run is fair to a set of steps."""


@dataclass(frozen=True, slots=True)
class StatePredicate:
    """The condition is true at this moment."""

    condition: Expr


@dataclass(frozen=True, slots=True)
class TemporalOp:
    """At all moments from this one on (`always`), or at any of them (`eventually`)."""

    quantifier: Quantifier
    of: Formula


@dataclass(frozen=True, slots=True)
class Implies:
    """If `first` is true now, so is `then`."""

    first: Formula
    then: Formula


@dataclass(frozen=True, slots=True)
class Junction:
    """All of the parts are true now (`all_of`), or any of them (`any_of`)."""

    quantifier: Quantifier
    of: tuple[Formula, ...]


@dataclass(frozen=True, slots=True)
class QuantifiedFormula:
    """The same of a formula for every round of a comprehension, which reads no state."""

    quantifier: Quantifier
    generators: tuple[Generator, ...]
    of: Formula


@dataclass(frozen=True, slots=True)
class FormulaCall:
    """What a helper returns for these arguments, which read no state."""

    name: str
    parameters: tuple[Parameter, ...]
    arguments: tuple[Expr, ...]
    of: Formula


Formula: TypeAlias = (
    StatePredicate | TemporalOp | Implies | Junction | QuantifiedFormula | FormulaCall
)


@dataclass(frozen=True, slots=True)
class Temporal:
    """A claim about the first moment of every fair run, for all values of its parameters.

    `bodies` has one for each expression in it, whose parameters are the names that it may read:
    what bodies must not do is looked for in these.
    """

    name: str
    parameters: tuple[Parameter, ...]
    formula: Formula
    bodies: tuple[Function, ...]
    doc: str = field(default="", kw_only=True, compare=False)
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)

    @property
    def head(self) -> Function:
        """The method without its body: a name, parameters and a place."""
        return Function(self.name, self.parameters, (), None, doc=self.doc, span=self.span)


@dataclass(frozen=True, slots=True)
class FairnessConstraint:
    """Steps to which runs are fair: a set for each value of the parameters of `function`.

    It says of a step whether it is in the set.
    """

    kind: FairKind
    function: Function

    @property
    def name(self) -> str:
        """The method's name."""
        return self.function.name
