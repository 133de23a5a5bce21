"""Convert imperative bodies to guarded parallel assignments.

action pour(j: Jug)                       action pour(j: Jug)
  require(holds[j] > 0)                     when  holds[j] > 0
  room = SIZE - holds[other]                let   poured = min([holds[j], SIZE - holds[other]])
  poured = min([holds[j], room])            then  holds'[j] = holds[j] - poured
  holds[j] = holds[j] - poured                    holds'[other] = holds[other] + poured
  holds[other] = holds[other] + poured
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.ir.expr import Expr, FieldRead, Local
from modelcheck.ir.module import GuardedCommand, NormalClaim, NormalModule
from modelcheck.ir.types import BOOL
from modelcheck.passes.continuations import value_continuations
from modelcheck.passes.fresh_names import NameSupply
from modelcheck.passes.inline_policy import passes_state_argument
from modelcheck.passes.let_inlining import inline_lets
from modelcheck.passes.name_compaction import compact_names, compact_step_names
from modelcheck.passes.predicated_ops import clauses, conform
from modelcheck.passes.select_folding import fold_selects
from modelcheck.passes.symbolic_execution import SymbolicExecutor

if TYPE_CHECKING:
    from collections.abc import Mapping

    from modelcheck.ir.module import Claim, Typed
    from modelcheck.ir.stmt import Function, Parameter


def normalise(module: Typed, *, keeps: bool = False) -> NormalModule:
    """Give the normal form of `module`: the same states, steps, errors and claims.

    Helpers are unfolded; with `keeps`, calls stay where they can, as people read them.
    Cost: linear in the size of the bodies with helpers unfolded.
    """
    fields = _reads(module)
    return NormalModule(
        module,
        _step(module, module.init, {}, keeps=keeps),
        tuple(_step(module, action.function, fields, keeps=keeps) for action in module.actions),
        tuple(_claim(claim, fields, keeps=keeps) for claim in module.claims),
    )


def function_as_expression(module: Typed, function: Function) -> Expr:
    """Give what a helper, claim or condition of `module` returns, in which calls stay."""
    return _value(function, _reads(module), keeps=True)


def _reads(module: Typed) -> dict[str, Expr]:
    return {
        each.name: FieldRead(each.name, old=False, type=each.type, span=each.span)
        for each in module.fields
    }


def _step(
    module: Typed, function: Function, fields: Mapping[str, Expr], *, keeps: bool
) -> GuardedCommand:
    taken = [*(each.name for each in module.fields), *_names(function)]
    names = NameSupply(taken)
    run = SymbolicExecutor(names, fields, _locals(function.parameters), keeps=keeps)
    run.perform(function.body)
    changed = [
        each.name
        for each in module.fields
        if each.name in run.fields and run.fields[each.name] != fields.get(each.name)
    ]
    tidied = inline_lets(run.trail, [run.fields[name] for name in changed])
    trail, values = fold_selects(*tidied)
    found, optional = clauses(trail)
    updates = [
        (name, conform(value, optional)) for name, value in zip(changed, values, strict=True)
    ]
    step = GuardedCommand(
        function.name, function.parameters, tuple(found), tuple(updates), span=function.span
    )
    return compact_step_names(step, taken, names.wish)


def _claim(claim: Claim, fields: Mapping[str, Expr], *, keeps: bool) -> NormalClaim:
    function = claim.function
    condition = _value(function, fields, keeps=keeps)
    if keeps and claim.over_steps and passes_state_argument(condition):
        condition = _value(function, fields, keeps=False)
    return NormalClaim(
        claim.kind, claim.name, function.parameters, condition, claim.lemma, span=function.span
    )


def _value(function: Function, fields: Mapping[str, Expr], *, keeps: bool) -> Expr:
    taken = [*fields, *_names(function)]
    names = NameSupply(taken)
    shape = value_continuations(function.result or BOOL)
    run = SymbolicExecutor(names, fields, _locals(function.parameters), shape=shape, keeps=keeps)
    run.block(function.body)
    return compact_names(run.expression(), taken, names.wish)


def _locals(parameters: tuple[Parameter, ...]) -> dict[str, Expr]:
    return {each.name: Local(each.name, each.type, span=each.span) for each in parameters}


def _names(function: Function) -> list[str]:
    return [each.name for each in function.parameters]
