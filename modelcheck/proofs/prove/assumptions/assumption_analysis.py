"""Find which assumptions a proof needs by dropping or weakening each in turn.

A failed proof shows only that the proof needs the assumption.  That the claim needs it is shown by
a replayed counterexample whose parameters satisfy all the other assumptions.

`verdicts` asks for this after a proof with symbolic integers; `assumption_witnesses` does the same
for sorts.  For example, drop `N > 3 * F` and run Houdini and the induction again.  If the claim is
still proved, the assumption is not needed.  If not, bounded model checking looks for a violation at
small values where it is false: first with `N >= 3 * F`, to show that the bound is tight, and then
without.  None of this changes a verdict.

The bounded check covers traces of up to eight steps, and values up to ten.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from dataclasses import replace
from functools import cached_property
from typing import Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import And, Arith, ArithOp, Compare, Expr, Literal, Relation
from modelcheck.ir.printer.expressions import show_expr
from modelcheck.ir.types import INT
from modelcheck.loader.syntax.parser import parse
from modelcheck.proofs.one_size.encoding.transition_system import SymbolicSystem
from modelcheck.proofs.one_size.induction import k_induction
from modelcheck.proofs.one_size.induction.k_induction import prove_by_induction
from modelcheck.proofs.one_size.induction.model_minimisation import (
    SMALL_PARAMETER_RANGES,
    parameter_range,
)
from modelcheck.proofs.prove.explicit.counterexamples import (
    confirm_violation,
    false_assumptions,
    instantiate_if_valid,
)
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.proofs.smt.terms import Formula, conj, conj_all, neg
from modelcheck.results.proof import AssumptionNecessity, ParameterCounterexample
from modelcheck.results.verdict import Reason
from modelcheck.runner.iteration_limits import limited_loops, may_raise_spuriously
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.source.frozen import frozen

_MAX_TRACE_LENGTH: Final = 8


@frozen(eq=False)
class Assumption:
    """An assumption as an IR condition, and the formula that it is not false."""

    name: str
    condition: Expr
    formula: Formula


@frozen(eq=False)
class _DroppedAssumption:
    """The proof context without one assumption; `unknown` is set if Houdini gave up."""

    assumption: Assumption
    others: Formula
    context: k_induction.ProofContext
    unknown: Unknown | None


@frozen(eq=False)
class AssumptionAnalysis:
    """The state needed to retry proofs without each assumption."""

    spec: PreparedSpec
    context: k_induction.ProofContext
    candidates: tuple[k_induction.Goal, ...]
    max_k: int

    @cached_property
    def dropped_assumptions(self) -> tuple[_DroppedAssumption, ...]:
        """The proof context without each assumption in turn."""
        return tuple(map(self._drop_assumption, spec_assumptions(self.context.system)))

    def _drop_assumption(self, assumption: Assumption) -> _DroppedAssumption:
        assumptions = spec_assumptions(self.context.system)
        others = conj_all(other.formula for other in assumptions if other.name != assumption.name)
        context = replace(self.context, assumptions=others, invariants=())
        lemmas, unknown = k_induction.houdini(context, self.candidates)
        context = replace(context, invariants=lemmas).with_shared_solvers()
        return _DroppedAssumption(assumption, others, context, unknown)


def required_assumptions(
    analysis: AssumptionAnalysis, goal: k_induction.Goal
) -> tuple[AssumptionNecessity, ...]:
    """Report for each assumption whether the proof of `goal` needs it, as time permits."""
    if analysis.context.deadline.has_expired:
        return undecided_assumptions(analysis)
    return tuple(
        _check_necessity(analysis, goal, assumption) for assumption in analysis.dropped_assumptions
    )


def undecided_assumptions(analysis: AssumptionAnalysis) -> tuple[AssumptionNecessity, ...]:
    """Return every assumption as undecided: an empty result would say that none is needed."""
    names = (assumption.name for assumption in spec_assumptions(analysis.context.system))
    return tuple(
        AssumptionNecessity(name, assumption_source(analysis.spec, name), is_needed=None)
        for name in names
    )


def assumption_source(spec: PreparedSpec, name: str) -> str:
    """Return the expression that an assumption returns, or its call if it has other statements."""
    span = spec.loaded.module.claim_spans()[name]
    source = spec.loaded.sources.get(span.path)
    for node in ast.walk(parse(source)) if source else ():
        if isinstance(node, ast.FunctionDef) and node.lineno == span.line:
            match node.body:
                case [ast.Return(value)] | [ast.Expr(ast.Constant()), ast.Return(value)] if value:
                    return ast.unparse(value)
                case _:
                    break
    return f"{name}()"


def has_limit(spec: PreparedSpec, name: str) -> bool:
    """Return whether an assumption is compiled with an unrolled loop, a table or a prefetch."""
    module = spec.loaded.module
    roots = [claim.function for claim in module.claims if claim.name == name]
    return bool(limited_loops(module, roots) or may_raise_spuriously(module, roots))


def spec_assumptions(system: SymbolicSystem) -> tuple[Assumption, ...]:
    """Return the spec's assumptions."""
    conditions = {claim.name: claim.condition for claim in system.normal.claims}
    return tuple(
        Assumption(claim.claim.name, conditions[claim.claim.name], claim.may_hold)
        for claim in system.claims_of_kind(ClaimKind.ASSUME)
    )


def _check_necessity(
    analysis: AssumptionAnalysis, goal: k_induction.Goal, dropped: _DroppedAssumption
) -> AssumptionNecessity:
    """Prove `goal` without one assumption; if that fails, look for a counterexample."""
    name = dropped.assumption.name
    text = assumption_source(analysis.spec, name)
    deadline = dropped.context.deadline
    if deadline.has_expired:
        return AssumptionNecessity(name, text, is_needed=None)
    proof = dropped.unknown or prove_by_induction(dropped.context, goal, analysis.max_k)
    if isinstance(proof, k_induction.Proved):
        return AssumptionNecessity(name, text, is_needed=False)
    counterexample = _find_necessity_counterexample(
        analysis, goal, dropped.assumption, dropped.others
    )
    # A violation outside the bounds is conclusive; any other `Unknown` means that z3 gave up.
    gave_up = isinstance(proof, Unknown) and proof.reason is not Reason.CONSTRAINT
    is_cut_short = deadline.has_expired or deadline.is_out_of_memory()
    is_decided = counterexample is not None or not (gave_up or is_cut_short)
    return AssumptionNecessity(
        name, text, is_needed=True if is_decided else None, counterexample=counterexample
    )


def _find_necessity_counterexample(
    analysis: AssumptionAnalysis, goal: k_induction.Goal, assumption: Assumption, others: Formula
) -> ParameterCounterexample | None:
    """Find a counterexample that violates only `assumption`, and as slightly as possible."""
    for text, weakened in _weakened_assumptions(analysis, assumption):
        assumed = conj_all((others, neg(assumption.formula), weakened))
        context = replace(analysis.context, assumptions=assumed, invariants=())
        for refuted in small_counterexamples(context, goal):
            spec = instantiate_if_valid(analysis.spec, refuted.values)
            if spec is None or false_assumptions(spec) != [assumption.name]:
                continue
            if violation := confirm_violation(spec, goal.name, refuted.trace):
                return ParameterCounterexample(text, tuple(refuted.values.items()), violation.trace)
    return None


def small_counterexamples(
    context: k_induction.ProofContext, goal: k_induction.Goal
) -> Iterator[k_induction.Refuted]:
    """Yield counterexamples to `goal` for increasing parameter ranges."""
    for low, high in SMALL_PARAMETER_RANGES:
        if context.deadline.has_expired:
            return
        small = parameter_range(context.system, low, high)
        refuted = k_induction.find_counterexample(
            replace(context, assumptions=conj(context.assumptions, small)), goal, _MAX_TRACE_LENGTH
        )
        if refuted is not None:
            yield refuted


def _weakened_assumptions(
    analysis: AssumptionAnalysis, assumption: Assumption
) -> Iterator[tuple[str | None, Formula]]:
    """Yield each weakening as text and formula, and finally no condition at all."""
    is_readable = not has_limit(analysis.spec, assumption.name)
    for condition in weakenings(assumption.condition) if is_readable else ():
        yield show_expr(condition), analysis.context.system.encode_constant_condition(condition)
    yield None, True


def weakenings(expr: Expr) -> Iterator[Expr]:
    """Yield the one-step weakenings of a comparison, or of a conjunction of comparisons."""
    match expr:
        case And(operands):
            for index, operand in enumerate(operands):
                for weakened in weakenings(operand):
                    yield replace(
                        expr, operands=(*operands[:index], weakened, *operands[index + 1 :])
                    )
        case Compare(op=(Relation.GT | Relation.LT) as op):
            yield replace(expr, op=Relation.GE if op is Relation.GT else Relation.LE)
        case Compare(op=Relation.LE, right=right):
            yield replace(expr, right=_add_offset(right, 1))
        case Compare(op=Relation.GE, right=right):
            yield replace(expr, right=_add_offset(right, -1))
        case _:
            return


def _add_offset(expr: Expr, amount: int) -> Expr:
    """Return `expr + amount`, simplified for the reader."""
    if isinstance(expr, Literal) and isinstance(expr.value, int):
        return replace(expr, value=expr.value + amount)
    match expr:
        case Arith(ArithOp.ADD, left, Literal(value)) if value == -amount:
            return left
        case _:
            pass
    op = ArithOp.ADD if amount > 0 else ArithOp.SUB
    return Arith(op, expr, Literal(abs(amount), INT), span=expr.span)
