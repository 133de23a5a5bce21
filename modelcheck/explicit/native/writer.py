"""What expressions and statements are written with: one function of machine code in the making."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import TypeAlias

from modelcheck.explicit.native.emitter import FunctionEmitter, Value
from modelcheck.explicit.native.frames import Scope
from modelcheck.explicit.native.unsupported import Unsupported
from modelcheck.explicit.native.values import TypedValue
from modelcheck.ir.expr import Expr, Happened, Possible

ExprEmitter: TypeAlias = Callable[["LoweringContext", Expr, Scope], TypedValue]
"""Writes an expression, and gives its value."""


@dataclass(frozen=True)
class LoweringContext:
    """Writes expressions with `evaluate`, which is `expressions.value`, in an emitter's function.

    Loops and statements have expressions in them, and expressions loops and helpers' statements:
    all of them come back to `evaluate` through this, and import nothing of each other for it.

    `ask` writes what a claim asks about the steps to and from a moment, in what is a claim.
    `choices` is where the run's choices are, if there can be any.  `is_thorough` looks at all
    elements of what has no order, also after one has decided: whether one of them raises then
    does not depend on names (see docs/soundness.md).
    """

    emitter: FunctionEmitter
    evaluate: ExprEmitter
    choices: Value = None
    is_thorough: bool = False
    ask: Callable[[LoweringContext, Happened | Possible, Scope], Value] | None = None

    def value(self, expr: Expr, frame: Scope) -> TypedValue:
        """Give the value of an expression; `Unsupported` is raised when no bits stand for it."""
        try:
            return self.evaluate(self, expr, frame)
        except Unsupported as unsupported:
            unsupported.at(expr.span)
            raise

    def truth(self, expr: Expr, frame: Scope) -> Value:
        """Give the value of a condition, as one bit."""
        return self.value(expr, frame).only
