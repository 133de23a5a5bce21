"""Lower each method of a spec class by its decorator, recovering from errors.

An error in one method is recorded, and lowering continues with the next.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from modelcheck.frontend.errors.classes import NoActions, NoInit, SeveralInits
from modelcheck.frontend.loader.loader import SpecClass
from modelcheck.frontend.loader.user_modules import is_component_module
from modelcheck.frontend.lowering.calls import helper_calls
from modelcheck.frontend.lowering.calls.field_defaults import lower_defaults
from modelcheck.frontend.lowering.core.context import LoweringContext, LoweringError
from modelcheck.frontend.lowering.declarations.decorated_methods import (
    PyDomain,
    lower_action,
    lower_claim,
    lower_init,
)
from modelcheck.frontend.lowering.declarations.temporal_claims import (
    check_formula_helper,
    lower_fairness,
    lower_temporal,
)
from modelcheck.frontend.lowering.resolution.annotation_evaluation import returns_formula
from modelcheck.frontend.lowering.resolution.class_members import Members, Method
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Action, Claim
from modelcheck.ir.stmt import Function
from modelcheck.ir.temporal import FairnessConstraint, Temporal
from modelcheck.lang.marks import NO_INIT, Mark, Role

_CLAIM_KIND_BY_ROLE: Final = {Role(each.value): each for each in ClaimKind if each.has_decorator}


def lower_spec_init(members: Members, spec: SpecClass, context: LoweringContext) -> Function | None:
    """Lower the spec's `@init`, reporting a diagnostic if there is none although one is needed."""
    inits = members.with_role(Role.INIT)
    defaults = lower_defaults(context.root, context)
    if not inits:
        if members.fields and len(context.root.defaults) == len(members.fields):
            return Function(NO_INIT, (), defaults, None, span=spec.span)
        if not context.root.poisoned:
            context.report(NoInit(spec.name, span=spec.span))
        return None
    (first, _), *others = inits
    if others:
        names = ", ".join(f"`{each.name}`" for each, _ in inits)
        context.report(SeveralInits(spec.name, names, span=others[0][0].span))
    try:
        init = lower_init(first, context)
    except LoweringError as error:
        context.report_error(error)
        return None
    return replace(init, body=(*defaults, *init.body))


def lower_actions(
    members: Members, spec: SpecClass, context: LoweringContext
) -> tuple[tuple[Action, ...], dict[tuple[str, str], PyDomain]]:
    """Return the actions, and their parameter domains keyed by (action, parameter)."""
    actions: list[Action] = []
    domains: dict[tuple[str, str], PyDomain] = {}
    methods = members.with_role(Role.ACTION)
    if not methods and not context.root.poisoned:
        context.report(NoActions(spec.name, span=spec.span))
    for method, mark in methods:
        try:
            lowered = lower_action(method, mark, context)
        except LoweringError as error:
            context.report_error(error)
            continue
        actions.append(lowered.action)
        domains |= lowered.domains
    return tuple(actions), domains


def lower_claims(members: Members, context: LoweringContext) -> tuple[Claim, ...]:
    """Lower the non-temporal claims, in source order."""
    claims: list[Claim] = []
    for method in members.methods:
        kind = _CLAIM_KIND_BY_ROLE.get(method.mark.role) if method.mark else None
        if kind is None:
            continue
        try:
            claims.append(lower_claim(method, kind, context))
        except LoweringError as error:
            context.report_error(error)
    return tuple(claims)


def lower_temporal_claims(
    members: Members, context: LoweringContext
) -> tuple[tuple[Temporal, ...], tuple[FairnessConstraint, ...]]:
    """Lower the temporal claims and the fairness constraints."""
    claims: list[Temporal] = []
    constraints: list[FairnessConstraint] = []
    for method in members.methods:
        try:
            match method.mark:
                case Mark(role=Role.TEMPORAL):
                    claims.append(lower_temporal(method, context))
                case Mark(role=Role.FAIR) as mark:
                    constraints.append(lower_fairness(method, mark, context))
                case _:
                    pass
        except LoweringError as error:
            context.report_error(error)
    return tuple(claims), tuple(constraints)


def _is_users(method: Method) -> bool:
    """Return whether a helper is the user's, and can run in a step or a claim."""
    is_selector = method.name in {"has_claim", "has_field"} and method.instance.wiring is not None
    return not is_selector and not is_component_module(method.owner.__module__)


def check_unused_helpers(members: Members, context: LoweringContext) -> None:
    """Lower uncalled helpers too, so that their errors are reported."""
    called = {key[0] for key in context.functions}
    for method in members.methods:
        if method.mark is None and method.function not in called and _is_users(method):
            try:
                if returns_formula(method.function, context):
                    check_formula_helper(method, context)
                else:
                    helper_calls.check_uncalled_helper(method, context)
            except LoweringError as error:
                context.report_error(error)
