"""Explain why a lasso violates a temporal formula.

with c = Client1, after step 1 this is true:
c in self.waiting
and from then on, this is never true:
self.holder == c
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.ir.values import format_value
from modelcheck.report.explanations.source_text import source_text, truncate
from modelcheck.semantics.interpreter.environment import EvaluationError
from modelcheck.semantics.ltl.bad_prefix import is_refuted
from modelcheck.semantics.ltl.formula import (
    Always,
    Conjunction,
    Disjunction,
    Eventually,
    Formula,
    Implies,
    Proposition,
)
from modelcheck.semantics.ltl.grounding import GroundFormula, lasso_of
from modelcheck.semantics.ltl.grounding import ground as grounded
from modelcheck.semantics.ltl.lasso import Lasso, satisfies

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from modelcheck.ir.module import Module
    from modelcheck.semantics.results.verdict import Violated
    from modelcheck.semantics.trace import Binding
    from modelcheck.source.span import SourceFile


def explain_liveness_violation(
    module: Module, sources: Mapping[str, SourceFile], name: str, violated: Violated
) -> list[str]:
    """Give the lines that say why the claim `name` is false of a run."""
    (claim,) = [each for each in module.temporal if each.name == name]
    ground, loop = grounded(claim, violated.binding), violated.loop
    start = violated.trace.depth if loop is None else loop.start
    try:
        lasso = lasso_of(module, ground, violated.trace, start)
    except EvaluationError:
        return []
    teller = _LassoExplainer(sources, ground, lasso, violated.binding, is_prefix=loop is None)
    given = ", ".join(f"{each} = {format_value(value)}" for each, value in violated.binding)
    first, *others = teller.why_false(ground.formula, 0)
    return [f"with {given}, {first}" if given else first, *others]


@dataclass(frozen=True)
class _LassoExplainer:
    """Tells what is so of a run, moment by moment."""

    sources: Mapping[str, SourceFile]
    ground: GroundFormula
    lasso: Lasso
    binding: Binding
    is_prefix: bool
    """Whether the trace is a bad prefix, so that nothing follows from its last position."""

    def why_false(self, formula: Formula, at: int) -> Iterator[str]:
        """Give what makes a formula false at a moment."""
        match formula:
            case Proposition():
                yield f"{self._when(at)}this is false:"
                yield from self._text(formula)
            case Always(of=of):
                yield from self.why_false(of, self._first_false(of, at))
            case Eventually(of=Always(of=Proposition() as of)):
                yield "this is false infinitely often:"
                yield from self._text(of)
            case Eventually(of=of):
                yield f"{self._since(at)}this is never true:"
                yield from self._text(of)
            case Implies(first=first, then=then):
                yield f"{self._when(at)}this is true:"
                yield from self._text(first)
                inner = self.why_false(then, at)
                yield f"and {next(inner)}"
                yield from inner
            case Conjunction(of=parts):
                part = next(each for each in parts if self._is_false(each, at))
                yield from self.why_false(part, at)
            case Disjunction(of=parts):
                if not parts:
                    yield "the disjunction is empty"
                for number, each in enumerate(parts):
                    inner = self.why_false(each, at)
                    yield f"{'and ' if number else ''}{next(inner)}"
                    yield from inner

    def _is_false(self, formula: Formula, at: int) -> bool:
        if self.is_prefix:
            return is_refuted(formula, [each.truths for each in self.lasso.moments[:-1]], at)
        return not satisfies(formula, self.lasso, at)

    def _first_false(self, formula: Formula, at: int) -> int:
        """Give the first moment from here on at which a formula is false."""
        later = [*range(at, len(self.lasso.moments)), *range(self.lasso.loop, at)]
        return next(each for each in later if self._is_false(formula, each))

    def _when(self, at: int) -> str:
        return f"after step {self._step(at)} " if at else "initially "

    def _since(self, at: int) -> str:
        return f"from step {self._step(at)} on, " if at else ""

    def _step(self, at: int) -> int:
        """Give the number of the step that led to a moment; after the end it is the last."""
        is_end = self.lasso.loop == len(self.lasso.moments) - 1
        return min(at, len(self.lasso.moments) - (2 if is_end else 1))

    def _text(self, formula: Formula) -> Iterator[str]:
        """Give a formula in the author's words, a condition on a line."""
        match formula:
            case Proposition(number=number):
                asked = self.ground.conditions[number]
                known = dict(self.binding)
                others = [(name, each) for name, each in asked.names if known.get(name) != each]
                text = truncate(source_text(asked.condition, self.sources), 60)
                given = ", ".join(f"{name} = {format_value(each)}" for name, each in others)
                yield f"  {text}{f', with {given}' if given else ''}"
            case Always(of=of) | Eventually(of=of):
                word = "always:" if isinstance(formula, Always) else "eventually:"
                yield f"  {word}"
                yield from (f"  {line}" for line in self._text(of))
            case Implies(first=first, then=then):
                yield from self._text(first)
                yield "  implies"
                yield from self._text(then)
            case Conjunction(of=parts) | Disjunction(of=parts):
                for each in parts:
                    yield from self._text(each)
