"""IR nodes for parameterised LTL formulas and fairness constraints.

    leads_to(lambda: r in self.unsat[c], lambda: r in self.alloc[c])

is `TemporalOp(ALL, Implies(p, TemporalOp(ANY, q)))`, where `p` and `q` are `StatePredicate`s.
`semantics/ltl.py` instantiates the parameters and defines the meaning.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import field
from typing import Literal, TypeAlias, assert_never

from modelcheck.ir.expr import Expr, Generator, Located, Quantifier
from modelcheck.ir.stmt import Function, Parameter
from modelcheck.source.frozen import frozen

FairKind: TypeAlias = Literal["weak", "strong"]
"""Weak or strong fairness."""


@frozen(slots=True)
class StatePredicate:
    """An atomic proposition: `condition` holds at the current position."""

    condition: Expr
    is_branch_test: bool = field(default=False, kw_only=True, compare=False, repr=False)
    """Whether it is the test of an `if` or `require`: what it guards is built only if it holds."""


@frozen(slots=True)
class TemporalOp:
    """`always` (`ALL`) or `eventually` (`ANY`), including the current position."""

    quantifier: Quantifier
    of: Formula


@frozen(slots=True)
class Implies:
    """Implication between formulas."""

    first: Formula
    then: Formula


@frozen(slots=True)
class Junction:
    """Conjunction (`all_of`) or disjunction (`any_of`) of formulas."""

    quantifier: Quantifier
    of: tuple[Formula, ...]


@frozen(slots=True)
class QuantifiedFormula:
    """`all_of` or `any_of` over a comprehension whose generators read no state."""

    quantifier: Quantifier
    generators: tuple[Generator, ...]
    of: Formula


@frozen(slots=True)
class FormulaCall:
    """The formula that a helper returns for `arguments`, which read no state."""

    name: str
    parameters: tuple[Parameter, ...]
    arguments: tuple[Expr, ...]
    of: Formula


Formula: TypeAlias = (
    StatePredicate | TemporalOp | Implies | Junction | QuantifiedFormula | FormulaCall
)


def subformulas(formula: Formula) -> Iterator[Formula]:
    """Yield a formula and all its subformulas, in pre-order."""
    yield formula
    match formula:
        case StatePredicate():
            operands = ()
        case Implies(first, then):
            operands = (first, then)
        case Junction():
            operands = formula.of
        case TemporalOp() | QuantifiedFormula() | FormulaCall():
            operands = (formula.of,)
        case _:
            assert_never(formula)
    for operand in operands:
        yield from subformulas(operand)


def state_conditions(formula: Formula) -> Iterator[Expr]:
    """Yield the condition of each atomic proposition, from left to right."""
    return (part.condition for part in subformulas(formula) if isinstance(part, StatePredicate))


@frozen(slots=True)
class Temporal(Located):
    """An LTL claim: the formula holds on every fair behaviour, for all parameter values.

    `bodies` wraps each expression of the formula in a function of the names in its scope, so that
    the static checks on function bodies apply to it.
    """

    name: str
    parameters: tuple[Parameter, ...]
    formula: Formula
    bodies: tuple[Function, ...]
    doc: str = field(default="", kw_only=True, compare=False)

    @property
    def head(self) -> Function:
        """The method's header: a function with its name, parameters and span but no body."""
        return Function(self.name, self.parameters, (), None, doc=self.doc, span=self.span)


@frozen(slots=True)
class FairnessConstraint:
    """A fairness constraint for each binding of the parameters of `function`.

    `function` is the step predicate that selects the steps to which the constraint applies.
    """

    kind: FairKind
    function: Function

    @property
    def name(self) -> str:
        """The method's name."""
        return self.function.name
