"""Temporal claims as TLA+ formulas, and quantifiers over parameters.

A condition that reads the previous step (`happened`, `old`) becomes an action. TLA+ formulas are
invariant under stuttering, and TLC takes actions only as `[]<><<A>>_vars`, `<>[][A]_vars` and,
in a top-level conjunct, `[][A]_vars`. Other uses are refused.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from itertools import groupby
from typing import TYPE_CHECKING, Final, assert_never

from modelcheck.export.tla.layout import beside, one_line
from modelcheck.export.tla.pieces import Level, Piece, bound, infix, junction
from modelcheck.export.tla.rounds import Round, elements, round_of
from modelcheck.export.tla.world import unsayable
from modelcheck.ir.expr import Expr, Happened, Quantifier
from modelcheck.ir.free import free_locals
from modelcheck.ir.temporal import Applied, Each, Formula, Implies, Joined, Now, Over, Temporal
from modelcheck.ir.walk import rewrite
from modelcheck.passes.moments import opened
from modelcheck.passes.normalise import value_of
from modelcheck.passes.simplify import FALSE, TRUE, negation, simplify
from modelcheck.passes.still import looks_back, reads_state, still
from modelcheck.source.diagnostic import SpecError

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from modelcheck.export.tla.layout import Text
    from modelcheck.export.tla.scope import Scope
    from modelcheck.ir.module import Typed
    from modelcheck.ir.stmt import Function, Parameter

_TRUE: Final = Piece("TRUE")
_ENDS: Final = Piece("<>[][FALSE]_vars", Level.NOT)
_NEVER_ENDS: Final = Piece("[]<><<TRUE>>_vars", Level.NOT)


def temporal_property(claim: Temporal, module: Typed, scope: Scope) -> Piece:
    """Return `claim` for all values of its parameters, which `scope` binds.

    Raises: `SpecError` (MC610) for a step condition that TLC cannot check in its position.
    """
    actions: list[Piece] = []
    body = _formula(claim.formula, module, scope, actions)
    rows = [] if body is _TRUE and actions else [for_each(r"\A", claim.parameters, scope, body)]
    for action in actions:
        every = for_each(r"\A", claim.parameters, scope, action)
        rows.append(Piece(beside("[][", every.text, "]_vars"), Level.NOT))
    return junction("/\\", rows)


def _formula(of: Formula, module: Typed, scope: Scope, actions: list[Piece] | None) -> Piece:
    """Return `of` in TLA+.

    If it is a conjunct of the whole claim, its parts `[][A]_vars` are left out and each `A` is
    appended to `actions`, since TLC does not take them under a quantifier. Else that is `None`.
    """

    def operand(each: Formula) -> Piece:
        return _formula(each, module, scope, None)

    match of:
        case Now(condition):
            return _state_predicate(_without_step(condition, module), scope)
        case Over(outer, Over(inner, Now(condition) as now)) if (
            outer is not inner and _is_about_steps(now)
        ):
            limit = _infinitely_often if outer is Quantifier.ALL else _eventually_always
            return limit(condition, module, scope)
        case Over(outer, Over(inner) as rest) if _is_about_steps(rest) and (
            outer is inner or _is_prefix_independent(rest)
        ):
            return _formula(rest, module, scope, actions)
        case Over(Quantifier.ALL, Now(condition) as now) if actions is not None and _is_about_steps(
            now
        ):
            actions.append(Piece(_action(condition, module, scope), Level.OPEN))
            return _at_both_ends(_without_step(condition, module), scope)
        case Over() if _is_about_steps(of):
            what = "a condition on steps at this place in a temporal claim"
            advice = "record the step in a `Ghost` field, and state the claim about that field"
            raise SpecError(
                unsayable(what, next(filter(_reads_step, _conditions(of))).span, advice)
            )
        case Over(Quantifier.ALL, Implies(first, Over(Quantifier.ANY, then))):
            return infix(operand(_normal_form(first)), "~>", operand(then), Level.IMPLIES)
        case Over(quantifier, inner):
            return _temporal("[]" if quantifier is Quantifier.ALL else "<>", operand(inner))
        case Implies(first, then):
            return infix(operand(_normal_form(first)), "=>", operand(then), Level.IMPLIES)
        case Joined(Quantifier.ALL, parts):
            pieces = [_formula(each, module, scope, actions) for each in parts]
            return junction("/\\", pieces) if pieces else _TRUE
        case Joined(_, parts):
            return junction("\\/", map(operand, parts)) if parts else Piece("FALSE")
        case Each(quantifier, generators, inner):
            rounds: list[Round] = []
            for each in generators:
                rounds.append(round_of(each, rounds[-1].scope if rounds else scope))
            sign = r"\A " if quantifier is Quantifier.ALL else r"\E "
            inner_actions = (
                None if actions is None or quantifier is Quantifier.ANY else list[Piece]()
            )
            pieces = [
                _formula(inner, module, rounds[-1].scope, inner_actions),
                *(inner_actions or ()),
            ]
            for each in reversed(rounds):
                pieces = [bound(beside(sign, each.head, " :"), piece) for piece in pieces]
            if actions is not None:
                actions += pieces[1:]
            return pieces[0]
        case Applied(_, parameters, arguments, inner):
            inside = scope
            for parameter, argument in zip(parameters, arguments, strict=True):
                inside = inside.aliasing(parameter.name, partial(scope.write, argument), scope)
            return _formula(inner, module, inside, actions)
        case _:
            assert_never(of)


def _normal_form(of: Formula, *, is_negated: bool = False) -> Formula:
    """Return `of`, or its negation, in negation normal form: without implications.

    TLC 2.15 reports false violations if a premise has an implication between temporal formulas.
    """
    part = partial(_normal_form, is_negated=is_negated)

    def dual(quantifier: Quantifier) -> Quantifier:
        return Quantifier.ALL if (quantifier is Quantifier.ALL) != is_negated else Quantifier.ANY

    match of:
        case Now(condition):
            return Now(negation(condition)) if is_negated else of
        case Implies(first, then):
            premise = _normal_form(first, is_negated=not is_negated)
            return Joined(dual(Quantifier.ANY), (premise, part(then)))
        case Joined(quantifier, parts):
            return Joined(dual(quantifier), tuple(map(part, parts)))
        case Over() | Each():
            return replace(of, quantifier=dual(of.quantifier), of=part(of.of))
        case Applied():
            return replace(of, of=part(of.of))
        case _:
            assert_never(of)


def expressions_in(of: Formula, module: Typed) -> Iterator[Expr]:
    """Yield the normalised expressions that `temporal_property` may write for `of`."""
    for each in _subformulas(of):
        match each:
            case Now(condition):
                yield _without_step(condition, module)
                if _reads_step(condition):
                    yield _after_step(condition, module)
            case Each(generators=generators):
                yield from (x for one in generators for x in (one.iterable, *one.conditions))
            case Applied(arguments=arguments):
                yield from arguments
            case _:
                pass


def _subformulas(of: Formula) -> Iterator[Formula]:
    yield of
    match of:
        case Now():
            parts = ()
        case Implies(first, then):
            parts = (first, then)
        case Joined():
            parts = of.of
        case Over() | Each() | Applied():
            parts = (of.of,)
    for each in parts:
        yield from _subformulas(each)


def _conditions(of: Formula) -> Iterator[Expr]:
    return (each.condition for each in _subformulas(of) if isinstance(each, Now))


def _function(condition: Expr) -> Function:
    return opened(condition, {each.name for each in free_locals(condition)})


def _reads_step(condition: Expr) -> bool:
    return looks_back(_function(condition))


def _is_about_steps(of: Formula) -> bool:
    return any(map(_reads_step, _conditions(of)))


def _is_prefix_independent(of: Formula) -> bool:
    """Check whether `of` is `[]<>f` or `<>[]f`, which is true at all moments or at none."""
    return (
        isinstance(of, Over) and isinstance(of.of, Over) and of.quantifier is not of.of.quantifier
    )


def _without_step(condition: Expr, module: Typed) -> Expr:
    """Return the condition as it is at the first moment, and after a behaviour has ended."""
    function = _function(condition)
    return simplify(value_of(module, still(function) if looks_back(function) else function))


def _after_step(condition: Expr, module: Typed) -> Expr:
    return value_of(module, _function(condition))


def _state_predicate(condition: Expr, scope: Scope) -> Piece:
    """Return `condition` so that it mentions the state.

    TLC 2.15 reports false violations of some temporal formulas with a constant operand.
    """
    if reads_state(condition):
        return scope(condition)
    return junction("/\\", [scope(condition), Piece("vars = vars", Level.COMPARE)])


def _action(condition: Expr, module: Typed, scope: Scope) -> Text:
    """Return the condition as an action on the steps that change the state."""

    def rule(expr: Expr) -> Expr:
        return TRUE if isinstance(expr, Happened) and expr.action is None else expr

    return replace(scope, primed=True)(simplify(rewrite(_after_step(condition, module), rule))).text


def _infinitely_often(condition: Expr, module: Typed, scope: Scope) -> Piece:
    steps = Piece(beside("[]<><<", _action(condition, module, scope), ">>_vars"), Level.NOT)
    at_end = _without_step(condition, module)
    if at_end == FALSE:
        return steps
    final = [] if at_end == TRUE else [_temporal("<>[]", _state_predicate(at_end, scope))]
    return junction("\\/", [steps, junction("/\\", [_ENDS, *final])])


def _eventually_always(condition: Expr, module: Typed, scope: Scope) -> Piece:
    steps = Piece(beside("<>[][", _action(condition, module, scope), "]_vars"), Level.NOT)
    return junction("/\\", [steps, *_if_it_ends(_without_step(condition, module), scope)])


def _at_both_ends(condition: Expr, scope: Scope) -> Piece:
    """Return that `condition` holds in the first state, and in the last if there is one."""
    if condition == TRUE:
        return _TRUE
    return junction("/\\", [_state_predicate(condition, scope), *_if_it_ends(condition, scope)])


def _if_it_ends(at_end: Expr, scope: Scope) -> list[Piece]:
    """Return the conjuncts for: a finite behaviour ends in a state where `at_end` holds."""
    if at_end == TRUE:
        return []
    final = [] if at_end == FALSE else [_temporal("<>[]", _state_predicate(at_end, scope))]
    return [junction("\\/", [_NEVER_ENDS, *final])]


def _temporal(sign: str, operand: Piece) -> Piece:
    text = operand.text if operand.level is Level.NOT else operand.at(Level.APPLIED)
    return Piece(beside(sign, text), Level.NOT)


def for_each(sign: str, parameters: Iterable[Parameter], scope: Scope, body: Piece) -> Piece:
    r"""Return `body` under `\A` or `\E` over `parameters`, which `scope` binds."""
    heads: list[Text] = []
    for type_, same in groupby(parameters, key=lambda each: each.type):
        group = list(same)
        names = ", ".join(scope.names[each.name].shown for each in group)
        of = scope.world.set_of(type_, group[0].span)
        heads.append(beside(", " if heads else "", rf"{names} \in ", one_line(of.text)))
    return bound(beside(f"{sign} ", *heads, " :"), body) if heads else body


def for_some_step(parameters: tuple[Parameter, ...], scope: Scope, body: Piece) -> Piece:
    """Return `body` for some values of an action's parameters, taken from their containers."""
    for number, one in enumerate(parameters):
        if one.domain is not None:
            of = elements(one.domain, scope).at(Level.MERGE)
            head = beside(r"\E ", scope.names[one.name].text, r" \in ", of, " :")
            inner = bound(head, for_some_step(parameters[number + 1 :], scope, body))
            return for_each(r"\E", parameters[:number], scope, inner)
    return for_each(r"\E", parameters, scope, body)
