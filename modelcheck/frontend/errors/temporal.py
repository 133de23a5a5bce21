"""Diagnostics for temporal formulas and fairness constraints."""

from __future__ import annotations

from typing import ClassVar

from modelcheck.source.diagnostic import Diagnostic


class BooleanOperatorOnFormula(Diagnostic):
    """`and`, `or`, `not` join formulas, which are neither true nor false by themselves."""

    code: ClassVar[str] = "MC240"
    says: ClassVar[str] = "`{operator}` has no meaning between formulas"
    advises: ClassVar[str] = "write `{instead}`"

    operator: str
    instead: str


class StateReadOutsidePredicate(Diagnostic):
    """A formula is made by reading the state, though no moment is looked at yet."""

    code: ClassVar[str] = "MC241"
    says: ClassVar[str] = "`{text}` reads the state outside of a condition, so at no moment"
    advises: ClassVar[str] = "read it in a condition: `lambda: {example}`"

    text: str
    example: str


class LateBoundLoopVariable(Diagnostic):
    """A condition reads the variable of a comprehension, which has its last value by then."""

    code: ClassVar[str] = "MC242"
    says: ClassVar[str] = "the condition reads `{name}`, which Python gives its last value by then"
    advises: ClassVar[str] = (
        "write a method with the parameter `{name}` that returns the formula, and call it here"
    )

    name: str


class NotAnAction(Diagnostic):
    """`happened` or `possible` is asked of something that makes no step by itself."""

    code: ClassVar[str] = "MC243"
    says: ClassVar[str] = "`{word}` takes an action, and `{name}` is not one"
    advises: ClassVar[str] = "{advice}"

    word: str
    name: str
    advice: str


class MisplacedActionPredicate(Diagnostic):
    """`happened` or `possible` stands where no step, or no claim, is looked at."""

    code: ClassVar[str] = "MC244"
    says: ClassVar[str] = "`{word}` cannot be asked in {where}"
    advises: ClassVar[str] = "{instead}"

    word: str
    where: str
    instead: str


class NotAFormula(Diagnostic):
    """Something else stands where a formula or a condition belongs."""

    code: ClassVar[str] = "MC245"
    says: ClassVar[str] = "`{text}` {problem}"
    advises: ClassVar[str] = "{instead}"

    text: str
    problem: str
    instead: str


class FormulaAsValue(Diagnostic):
    """A formula stands in a condition, or in another body that gives values."""

    code: ClassVar[str] = "MC246"
    says: ClassVar[str] = "`{text}` is a formula, which has no value at any one moment"
    advises: ClassVar[str] = (
        "formulas belong to what a @temporal method returns, outside of conditions: "
        "join them with `all_of`, `any_of` or `implies`"
    )

    text: str


TEMPORAL: tuple[type[Diagnostic], ...] = (
    BooleanOperatorOnFormula,
    StateReadOutsidePredicate,
    LateBoundLoopVariable,
    NotAnAction,
    MisplacedActionPredicate,
    NotAFormula,
    FormulaAsValue,
)
