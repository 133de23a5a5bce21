"""Cone-of-influence analysis: find ghost fields that no claim depends on.

pressed: Ghost[int]      read by `@invariant never_twice`: it is needed
presses: Ghost[int]      read by nothing but its own changes
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.passes.effects import effects
from modelcheck.passes.stuttering import uses_action_predicates
from modelcheck.passes.unobserved_actions import read_set

if TYPE_CHECKING:
    from modelcheck.ir.module import Module


def unused_ghosts(module: Module) -> tuple[str, ...]:
    """Give the ghosts of the spec's own file that no claim, constraint or mapping depends on.

    None where it matters which steps there are, as a step may change a ghost alone: to claims about
    whole runs, and where a claim asks what an action does.
    """
    ghosts = [each for each in module.fields if each.ghost and each.span.path == module.path]
    judging = module.evaluated_claims().values()
    if not ghosts or module.temporal or module.fair or any(map(uses_action_predicates, judging)):
        return ()
    needed = {name for function in judging for name in read_set(function)}
    # What is read where a field is written may decide about what is written.
    writing = [
        (set(effects(body.body).fields), set(read_set(body)))
        for body in (module.init, *(each.function for each in module.actions))
    ]
    owned = {each.name for each in module.fields if each.ghost}
    while True:
        more = {
            name
            for written, read in writing
            if written & needed & owned
            for name in read
            if name not in needed
        }
        if not more:
            return tuple(each.name for each in ghosts if each.name not in needed)
        needed |= more
