"""Lowering context: the symbol table of a body and the expression-emitter callback."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import TypeAlias

from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.codegen.llvm.emitter import Block, FunctionEmitter, Value
from modelcheck.explicit.codegen.values.representation import TypedValue
from modelcheck.ir.expr import Expr, Happened, Possible
from modelcheck.ir.types import Type


@dataclass(frozen=True)
class Scope:
    """The names of a body.

    `fields` and `locals` are variables; `before` are the fields of the state before the step,
    where a claim over steps is compiled; `bound` are the values of comprehensions' variables.
    `returned` is the variable of the result, `leave` where `return` goes to; `loop` is where
    `continue` and `break` go to.
    """

    fields: Mapping[str, TypedValue]
    before: Mapping[str, TypedValue] | None = None
    locals: Mapping[str, TypedValue] = field(default_factory=dict[str, TypedValue])
    bound: Mapping[str, TypedValue] = field(default_factory=dict[str, TypedValue])
    returned: TypedValue | None = None
    leave: Block = None
    loop: tuple[Block, Block] | None = None

    def types(self) -> dict[str, Type]:
        """Give the bounds of all names."""
        return {
            **{name: value.type for name, value in self.locals.items()},
            **{name: value.type for name, value in self.bound.items()},
        }

    def binding(self, names: Mapping[str, TypedValue]) -> Scope:
        """Give the frame with more variables of comprehensions."""
        return replace(self, bound={**self.bound, **names})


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
