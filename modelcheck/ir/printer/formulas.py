"""Pretty-print temporal claims.

temporal served(c: Client)
always(implies(c in waiting, eventually(holder == c)))
"""

from __future__ import annotations

from typing import TYPE_CHECKING, assert_never

from modelcheck.ir.expr import Local, Quantifier
from modelcheck.ir.printer.document import LINE, Doc, Group, bracket, join, render
from modelcheck.ir.printer.expressions import comprehension_doc, expr_doc
from modelcheck.ir.printer.statements import WIDTH, parameters_doc
from modelcheck.ir.temporal import (
    FormulaCall,
    Implies,
    Junction,
    QuantifiedFormula,
    StatePredicate,
    TemporalOp,
)

if TYPE_CHECKING:
    from modelcheck.ir.temporal import Formula, Temporal

_TEMPORAL_OPERATORS = {Quantifier.ALL: "always", Quantifier.ANY: "eventually"}
_CONNECTIVES = {Quantifier.ALL: "all_of", Quantifier.ANY: "any_of"}


def temporal_lines(claim: Temporal) -> list[str]:
    """Format a claim's signature, docstring summary and formula."""
    head = (f"temporal {claim.name}(", parameters_doc(claim.parameters), ")")
    doc = [f"  {line}" for line in claim.doc.strip().splitlines()[:1]]
    return [*render(head, WIDTH), *doc, *formula_lines(claim)]


def formula_lines(claim: Temporal) -> list[str]:
    """Format a claim's formula without its signature."""
    return [f"  {line}" for line in render(formula_doc(claim.formula), WIDTH, column=2)]


def formula_doc(formula: Formula) -> Doc:
    """Format a formula in the syntax of `modelcheck.lang`."""
    match formula:
        case StatePredicate(condition=condition):
            return expr_doc(condition)
        case TemporalOp(quantifier=quantifier, of=of):
            return bracket(f"{_TEMPORAL_OPERATORS[quantifier]}(", formula_doc(of), ")")
        case Implies(first=first, then=then):
            parts = join([formula_doc(first), formula_doc(then)], (",", LINE))
            return bracket("implies(", parts, ")")
        case Junction(quantifier=quantifier, of=parts):
            operands = join([formula_doc(each) for each in parts], (",", LINE))
            return bracket(f"{_CONNECTIVES[quantifier]}(", operands, ")")
        case QuantifiedFormula(quantifier=quantifier, generators=generators, of=of):
            inner = comprehension_doc(formula_doc(of), generators)
            return bracket(f"{_CONNECTIVES[quantifier]}(", inner, ")")
        case FormulaCall(parameters=parameters, arguments=arguments, of=of):
            bindings: list[Doc] = [
                (f"{each.name} = ", expr_doc(value))
                for each, value in zip(parameters, arguments, strict=True)
                if not (isinstance(value, Local) and value.name == each.name)
            ]
            if not bindings:
                return formula_doc(of)
            return Group((formula_doc(of), LINE, "where ", join(bindings, ", ")))
        case _:
            assert_never(formula)
