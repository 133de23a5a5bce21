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

Tests: `test_a_trap_is_not_proved` in tests/cli/test_prove_liveness.py calls the prover directly on
loops that never end: `endless_loop`, `empty_loop`, and the nested `endless_outer_loop`.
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
    system: FirstOrderSystem, form: ProofForm, action: str, loop_index: int
) -> Transition:
    """Encode that step for the loop `form.cuts[action][loop_index]`.  `system` encodes `form`."""
    iteration = _repeating_iteration(form.cuts[action], loop_index)
    normal = _normalise_alone(system.normal.module, action, iteration)
    (command,) = form.rewrite_loops(normal).actions  # for the inner loops that were not split
    # The encoder uses the name to label the step, and to look up whether it is a fragment.  The
    # module may omit an iteration without any effect, but always has the first fragment, `action`.
    step = system.encode_transition(action, command, system.fields)
    return replace(step, action=command.name)


def _normalise_alone(module: ir.Module, action: str, function: st.Function) -> ir.NormalModule:
    """Turn `function` into the guards and updates that the encoder reads.

    `normalise` takes only whole modules, so the function becomes the only action of one.
    """
    only_action = replace(module.action(action), function=function)
    return normalise(ir.Typed(replace(module, actions=(only_action,), claims=())))


def _repeating_iteration(cuts: Sequence[Cut], loop_index: int) -> st.Function:
    """Return the iteration of `cuts[loop_index]`, disabled on the paths that leave that loop."""

    def disable_exit(statement: st.Stmt) -> Iterator[st.Stmt]:
        if isinstance(statement, st.Return) and not _may_repeat(cuts, loop_index, statement):
            yield st.Require(ex.Literal(False, ty.BOOL))
        yield statement

    iteration = cuts[loop_index].iteration
    return replace(iteration, body=expand_statements(iteration.body, disable_exit))


def _may_repeat(cuts: Sequence[Cut], loop_index: int, path_end: st.Return) -> bool:
    """Return whether the loop `cuts[loop_index]` may be repeated after `path_end`.

        while a:            its iteration ends the action, or enters the inner loop
            while b: ...    its iteration repeats the inner loop, or repeats the outer one

    So the outer loop may repeat after "enter the inner loop".  The inner loop does not repeat after
    "repeat the outer one": it has ended, and can only be entered anew.

    The recursion ends, since it follows only jumps that enter a loop.  These lead forwards in the
    action's code, whereas every jump backwards `repeats`.
    """
    jump = jump_of(path_end)
    if jump is None:  # The action ends.
        return False
    if jump.repeats:
        # Any other loop either encloses ours, or is one whose paths a caller is already trying.
        return jump.index == loop_index
    entered = cuts[jump.index]
    return any(
        _may_repeat(cuts, loop_index, node)
        for node in walk(*entered.statements)
        if isinstance(node, st.Return)
    )
