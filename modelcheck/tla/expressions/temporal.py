"""Translate temporal claims and fairness conditions to TLA+ formulas.

A condition that reads the previous step (`happened`, `old`) becomes an action. TLA+ formulas are
invariant under stuttering, and TLC takes actions only as `[]<><<A>>_vars`, `<>[][A]_vars` and,
in a top-level conjunct, `[][A]_vars`. Other uses are rejected.

After a behaviour terminates, `happened` is false, so a formula also accounts for the condition's
value in that case.  `<>[][FALSE]_vars` means that the behaviour terminates, and `[]<><<TRUE>>_vars`
that it does not.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from itertools import groupby
from typing import TYPE_CHECKING, Final, assert_never

from modelcheck.ir import temporal
from modelcheck.ir.expr import Expr, Happened, Quantifier
from modelcheck.ir.traversal import free_variables, rewrite
from modelcheck.passes import temporal_analysis
from modelcheck.passes.normal_form import function_as_expression
from modelcheck.passes.simplify import FALSE, TRUE, negation, simplify
from modelcheck.tla.expressions.comprehensions import BoundVariable, as_set, bind_generator
from modelcheck.tla.syntax import (
    Precedence,
    Term,
    binder,
    concat,
    infix_operation,
    junction,
    one_line,
)
from modelcheck.tla.value_encoding import unsupported_error

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from modelcheck.ir.module import Typed
    from modelcheck.ir.stmt import Function, Parameter
    from modelcheck.tla.scope import TlaScope
    from modelcheck.tla.syntax import Doc

_TRUE: Final = Term("TRUE")
_ENDS: Final = Term("<>[][FALSE]_vars", Precedence.NOT)
_NEVER_ENDS: Final = Term("[]<><<TRUE>>_vars", Precedence.NOT)


def temporal_property(claim: temporal.Temporal, module: Typed, scope: TlaScope) -> Term:
    """Return `claim` for all values of its parameters, which `scope` binds.

    Raises: `SpecError` (MC610) for a step condition that TLC cannot check in its position.
    """
    actions: list[Term] = []
    body = _translate_formula(claim.formula, module, scope, actions)
    is_only_actions = body is _TRUE and actions
    conjuncts = (
        [] if is_only_actions else [quantify_parameters(r"\A", claim.parameters, scope, body)]
    )
    for action in actions:
        quantified = quantify_parameters(r"\A", claim.parameters, scope, action)
        conjuncts.append(Term(concat("[][", quantified.text, "]_vars"), Precedence.NOT))
    return junction("/\\", conjuncts)


def _translate_formula(
    formula: temporal.Formula, module: Typed, scope: TlaScope, actions: list[Term] | None
) -> Term:
    """Return `formula` in TLA+.

    If it is a conjunct of the whole claim, each `[][A]_vars` in it is omitted and `A` is
    appended to `actions`, since TLC does not take them under a quantifier. Otherwise it is `None`.
    """

    def operand(subformula: temporal.Formula) -> Term:
        return _translate_formula(subformula, module, scope, None)

    match formula:
        case temporal.StatePredicate(condition):
            return _state_predicate(_condition_when_stuttering(condition, module), scope)
        case temporal.TemporalOp(
            outer, temporal.TemporalOp(inner, temporal.StatePredicate(condition) as predicate)
        ) if outer is not inner and _has_step_condition(predicate):
            limit = _infinitely_often if outer is Quantifier.ALL else _eventually_always
            return limit(condition, module, scope)
        case temporal.TemporalOp(outer, temporal.TemporalOp(inner) as rest) if _has_step_condition(
            rest
        ) and (outer is inner or _is_prefix_independent(rest)):
            return _translate_formula(rest, module, scope, actions)
        case temporal.TemporalOp(
            Quantifier.ALL, temporal.StatePredicate(condition) as predicate
        ) if actions is not None and _has_step_condition(predicate):
            actions.append(Term(_as_action(condition, module, scope), Precedence.OPEN))
            return _holds_in_first_and_last_state(
                _condition_when_stuttering(condition, module), scope
            )
        case temporal.TemporalOp() if _has_step_condition(formula):
            what = "a condition on steps at this place in a temporal claim"
            advice = "record the step in a `Ghost` field, and state the claim about that field"
            condition = next(filter(_reads_step, temporal.state_conditions(formula)))
            raise unsupported_error(condition.span, what, advice)
        case temporal.TemporalOp(
            Quantifier.ALL, temporal.Implies(first, temporal.TemporalOp(Quantifier.ANY, then))
        ):
            return infix_operation(
                operand(_negation_normal_form(first)), "~>", operand(then), Precedence.IMPLIES
            )
        case temporal.TemporalOp(quantifier, inner):
            return _apply_temporal_operator(
                "[]" if quantifier is Quantifier.ALL else "<>", operand(inner)
            )
        case temporal.Implies(first, then):
            return infix_operation(
                operand(_negation_normal_form(first)), "=>", operand(then), Precedence.IMPLIES
            )
        case temporal.Junction(Quantifier.ALL, operands):
            terms = [_translate_formula(part, module, scope, actions) for part in operands]
            return junction("/\\", terms) if terms else _TRUE
        case temporal.Junction(_, operands):
            return junction("\\/", map(operand, operands)) if operands else Term("FALSE")
        case temporal.QuantifiedFormula(quantifier, generators, inner):
            variables: list[BoundVariable] = []
            for generator in generators:
                variables.append(
                    bind_generator(generator, variables[-1].scope if variables else scope)
                )
            operator = r"\A " if quantifier is Quantifier.ALL else r"\E "
            inner_actions = (
                None if actions is None or quantifier is Quantifier.ANY else list[Term]()
            )
            terms = [
                _translate_formula(inner, module, variables[-1].scope, inner_actions),
                *(inner_actions or ()),
            ]
            for variable in reversed(variables):
                terms = [binder(concat(operator, variable.head, " :"), term) for term in terms]
            if actions is not None:
                actions += terms[1:]
            return terms[0]
        case temporal.FormulaCall(_, parameters, arguments, inner):
            inside = scope
            for parameter, argument in zip(parameters, arguments, strict=True):
                inside = inside.with_alias(
                    parameter.name, partial(scope.translator, argument), scope
                )
            return _translate_formula(inner, module, inside, actions)
        case _:
            assert_never(formula)


def _negation_normal_form(
    formula: temporal.Formula, *, is_negated: bool = False
) -> temporal.Formula:
    """Return `formula`, or its negation, in negation normal form: without implications.

    TLC 2.15 reports false violations if a premise has an implication between temporal formulas.
    """
    recurse = partial(_negation_normal_form, is_negated=is_negated)

    def dual(quantifier: Quantifier) -> Quantifier:
        return Quantifier.ALL if (quantifier is Quantifier.ALL) != is_negated else Quantifier.ANY

    match formula:
        case temporal.StatePredicate(condition):
            return temporal.StatePredicate(negation(condition)) if is_negated else formula
        case temporal.Implies(first, then):
            premise = _negation_normal_form(first, is_negated=not is_negated)
            return temporal.Junction(dual(Quantifier.ANY), (premise, recurse(then)))
        case temporal.Junction(quantifier, operands):
            return temporal.Junction(dual(quantifier), tuple(map(recurse, operands)))
        case temporal.TemporalOp() | temporal.QuantifiedFormula():
            return replace(formula, quantifier=dual(formula.quantifier), of=recurse(formula.of))
        case temporal.FormulaCall():
            return replace(formula, of=recurse(formula.of))
        case _:
            assert_never(formula)


def formula_expressions(formula: temporal.Formula, module: Typed) -> Iterator[Expr]:
    """Yield the normalised expressions that `temporal_property` may write for `formula`."""
    for subformula in temporal.subformulas(formula):
        match subformula:
            case temporal.StatePredicate(condition):
                yield _condition_when_stuttering(condition, module)
                if _reads_step(condition):
                    yield _condition_after_step(condition, module)
            case temporal.QuantifiedFormula(generators=generators):
                yield from (x for one in generators for x in (one.iterable, *one.conditions))
            case temporal.FormulaCall(arguments=arguments):
                yield from arguments
            case _:
                pass


def _as_function(condition: Expr) -> Function:
    return temporal_analysis.abstract_free_variables(
        condition, {variable.name for variable in free_variables(condition)}
    )


def _reads_step(condition: Expr) -> bool:
    return temporal_analysis.is_step_dependent(_as_function(condition))


def _has_step_condition(formula: temporal.Formula) -> bool:
    return any(map(_reads_step, temporal.state_conditions(formula)))


def _is_prefix_independent(formula: temporal.Formula) -> bool:
    """Check whether `formula` is `[]<>f` or `<>[]f`, which holds at all positions or at none."""
    return (
        isinstance(formula, temporal.TemporalOp)
        and isinstance(formula.of, temporal.TemporalOp)
        and formula.quantifier is not formula.of.quantifier
    )


def _condition_when_stuttering(condition: Expr, module: Typed) -> Expr:
    """Return the condition as evaluated in the initial state and in final stuttering."""
    function = _as_function(condition)
    if temporal_analysis.is_step_dependent(function):
        function = temporal_analysis.specialise_to_stutter(function)
    return simplify(function_as_expression(module, function))


def _condition_after_step(condition: Expr, module: Typed) -> Expr:
    return function_as_expression(module, _as_function(condition))


def _state_predicate(condition: Expr, scope: TlaScope) -> Term:
    """Return `condition` so that it mentions the state.

    TLC 2.15 reports false violations of some temporal formulas with a constant operand.
    """
    if temporal_analysis.reads_state(condition):
        return scope(condition)
    return junction("/\\", [scope(condition), Term("vars = vars", Precedence.COMPARE)])


def _as_action(condition: Expr, module: Typed, scope: TlaScope) -> Doc:
    """Return the condition as an action on the steps that change the state."""

    def rule(expr: Expr) -> Expr:
        return TRUE if isinstance(expr, Happened) and expr.action is None else expr

    return replace(scope, primed=True)(
        simplify(rewrite(_condition_after_step(condition, module), rule))
    ).text


def _infinitely_often(condition: Expr, module: Typed, scope: TlaScope) -> Term:
    steps = Term(concat("[]<><<", _as_action(condition, module, scope), ">>_vars"), Precedence.NOT)
    at_end = _condition_when_stuttering(condition, module)
    if at_end == FALSE:
        return steps
    final = [] if at_end == TRUE else [_finally_always(at_end, scope)]
    return junction("\\/", [steps, junction("/\\", [_ENDS, *final])])


def _eventually_always(condition: Expr, module: Typed, scope: TlaScope) -> Term:
    steps = Term(concat("<>[][", _as_action(condition, module, scope), "]_vars"), Precedence.NOT)
    return junction(
        "/\\", [steps, *_holds_if_terminating(_condition_when_stuttering(condition, module), scope)]
    )


def _holds_in_first_and_last_state(condition: Expr, scope: TlaScope) -> Term:
    """Return that `condition` holds in the first state, and in the last if there is one."""
    if condition == TRUE:
        return _TRUE
    return junction(
        "/\\", [_state_predicate(condition, scope), *_holds_if_terminating(condition, scope)]
    )


def _holds_if_terminating(at_end: Expr, scope: TlaScope) -> list[Term]:
    """Return the conjuncts for: a finite behaviour ends in a state where `at_end` holds."""
    if at_end == TRUE:
        return []
    final = [] if at_end == FALSE else [_finally_always(at_end, scope)]
    return [junction("\\/", [_NEVER_ENDS, *final])]


def _finally_always(condition: Expr, scope: TlaScope) -> Term:
    return _apply_temporal_operator("<>[]", _state_predicate(condition, scope))


def _apply_temporal_operator(operator: str, operand: Term) -> Term:
    text = (
        operand.text
        if operand.level is Precedence.NOT
        else operand.parenthesized_for(Precedence.APPLIED)
    )
    return Term(concat(operator, text), Precedence.NOT)


def determines_next_state(condition: Expr) -> bool:
    """Return whether `condition` is an action that TLC can evaluate without a next state."""
    return isinstance(condition, Happened) and not any(
        map(temporal_analysis.reads_state, condition.arguments)
    )


def quantify_parameters(
    operator: str, parameters: Iterable[Parameter], scope: TlaScope, body: Term
) -> Term:
    r"""Return `body` under `\A` or `\E` over `parameters`, which `scope` binds."""
    heads: list[Doc] = []
    for type_, same_type in groupby(parameters, key=lambda parameter: parameter.type):
        group = list(same_type)
        names = ", ".join(scope.names[parameter.name].flat_text for parameter in group)
        domain = scope.values.type_set(type_, group[0].span)
        heads.append(concat(", " if heads else "", rf"{names} \in ", one_line(domain.text)))
    return binder(concat(f"{operator} ", *heads, " :"), body) if heads else body


def exists_action_parameters(
    parameters: tuple[Parameter, ...], scope: TlaScope, body: Term
) -> Term:
    """Return `body` for some values of an action's parameters, taken from their containers."""
    for index, parameter in enumerate(parameters):
        if parameter.domain is not None:
            domain = as_set(parameter.domain, scope).parenthesized_for(Precedence.MERGE)
            head = concat(r"\E ", scope.names[parameter.name].text, r" \in ", domain, " :")
            inner = binder(head, exists_action_parameters(parameters[index + 1 :], scope, body))
            return quantify_parameters(r"\E", parameters[:index], scope, inner)
    return quantify_parameters(r"\E", parameters, scope, body)
