"""Diagnostics for temporal formulas and fairness constraints."""

from __future__ import annotations

from typing import ClassVar

from modelcheck.source.diagnostic import Diagnostic, LikelyMistake


class BooleanOperatorOnFormula(Diagnostic):
    """`and`, `or` or `not` is applied to a temporal formula."""

    code: ClassVar[str] = "MC240"
    message_template: ClassVar[str] = "`{operator}` has no meaning between formulas"
    help_template: ClassVar[str] = "write `{instead}`"

    operator: str
    instead: str


class StateReadOutsidePredicate(Diagnostic):
    """A temporal method reads the state outside a state predicate."""

    code: ClassVar[str] = "MC241"
    message_template: ClassVar[str] = (
        "`{text}` reads the state outside a condition, where there is no current state"
    )
    help_template: ClassVar[str] = "read it in a condition: `lambda: {example}`"

    text: str
    example: str


class LateBoundLoopVariable(Diagnostic):
    """A state predicate captures a comprehension variable, which Python binds late."""

    code: ClassVar[str] = "MC242"
    message_template: ClassVar[str] = (
        "the condition reads `{name}`, which Python gives its last value by then"
    )
    help_template: ClassVar[str] = (
        "write a method with the parameter `{name}` that returns the formula, and call it here"
    )

    name: str


class NotAnAction(Diagnostic):
    """The argument of `happened` or `possible` is not an action."""

    code: ClassVar[str] = "MC243"
    message_template: ClassVar[str] = "`{word}` takes an action, and `{name}` is not one"
    help_template: ClassVar[str] = "{advice}"

    word: str
    name: str
    advice: str


class MisplacedActionPredicate(Diagnostic):
    """`happened` or `possible` is used outside a claim, or where there is no step."""

    code: ClassVar[str] = "MC244"
    message_template: ClassVar[str] = "`{word}` cannot be used in {where}"
    help_template: ClassVar[str] = "{instead}"

    word: str
    where: str
    instead: str


class NotAFormula(LikelyMistake):
    """A formula or state predicate is expected, but something else is found."""

    code: ClassVar[str] = "MC245"
    message_template: ClassVar[str] = "`{text}` {problem}"
    help_template: ClassVar[str] = "{instead}"

    text: str
    problem: str
    instead: str


class FormulaAsValue(Diagnostic):
    """A temporal formula is used where a value is expected."""

    code: ClassVar[str] = "MC246"
    message_template: ClassVar[str] = (
        "`{text}` is a temporal formula, which has no value in a single state"
    )
    help_template: ClassVar[str] = (
        "formulas belong to what a @temporal method returns, outside of conditions: "
        "join them with `all_of`, `any_of` or `implies`"
    )

    text: str


TEMPORAL_DIAGNOSTICS: tuple[type[Diagnostic], ...] = (
    BooleanOperatorOnFormula,
    StateReadOutsidePredicate,
    LateBoundLoopVariable,
    NotAnAction,
    MisplacedActionPredicate,
    NotAFormula,
    FormulaAsValue,
)
