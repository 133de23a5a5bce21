"""Encode the iterations of a `while` after which it goes on, for the proof that it ends.

`proof_form/loop_splitting.py` splits an action at its loops into *fragments*, each of which is a
step of the proof.  A `Cut` is one such loop, with the fragments that start there.  Each path of a
fragment ends in a `return` that enters a loop, repeats one, or ends the action (`jump_of`).

    the action `drain`    its fragment `drain.loop1`    the step that is encoded here
    while queue:          if not queue:                 if not queue:
        queue.pop()           return (end)                  require(False)
                          queue.pop()                   queue.pop()
                          return (repeat loop 1)

`rule` proves that the step on the right changes the state.  A behaviour has only finitely many such
changes, so the loop ends.  The path that leaves the loop is disabled, since it need change nothing.

This module is trusted.  The step must keep every path after which the loop may repeat, or an
endless loop could be proved to end.  To keep too many paths only costs a proof.

Tests: tests/cli/test_prove_liveness.py.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from modelcheck.ir import expr as ex
from modelcheck.ir import module as ir
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.traversal import expand_statements, walk
from modelcheck.passes.normal_form import normalise
from modelcheck.proofs.first_order.transition_system import (
    FirstOrderSystem,
    Transition,
)
from modelcheck.proofs.proof_form.loop_splitting import Cut, jump_of
from modelcheck.proofs.proof_form.pipeline import ProofForm


def encode_repeating_iteration(
    system: FirstOrderSystem, form: ProofForm, name: str, index: int
) -> Transition:
    """Encode that step for the loop `form.cuts[name][index]`.  `system` must encode `form`."""
    module = system.normal.module
    # As the only action of a module, the iteration takes the same passes as any other.
    action = replace(module.action(name), function=_repeating_iteration(form.cuts[name], index))
    normal = normalise(ir.Typed(replace(module, actions=(action,), claims=())))
    (command,) = form.rewrite_loops(normal).actions  # for the inner loops that were not split
    # `encode_transition` looks `name` up among the actions, where an iteration without any effect
    # may be missing.  So the step gets the iteration's name only afterwards.
    step = system.encode_transition(name, command, system.fields)
    return replace(step, action=command.name)


def _repeating_iteration(cuts: Sequence[Cut], index: int) -> st.Function:
    """Return the iteration of `cuts[index]`, disabled on the paths that leave that loop."""

    def may_repeat(statement: st.Return) -> bool:
        if (jump := jump_of(statement)) is None:
            return False
        if jump.repeats:
            return jump.index == index
        # It enters another loop, after which this one may go on.
        nodes = (node for part in cuts[jump.index].fragments for node in walk(*part.body))
        return any(may_repeat(node) for node in nodes if isinstance(node, st.Return))

    def restrict(statement: st.Stmt) -> Iterator[st.Stmt]:
        if isinstance(statement, st.Return) and not may_repeat(statement):
            yield st.Require(ex.Literal(False, ty.BOOL))
        yield statement

    iteration = cuts[index].iteration
    return replace(iteration, body=expand_statements(iteration.body, restrict))
