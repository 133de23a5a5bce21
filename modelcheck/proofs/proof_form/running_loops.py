"""A ghost program counter for split loops, by which an invariant may be false inside a step.

`loop_splitting` turns each iteration of a loop into a step, a *fragment*.  An invariant such as "no
deliverable message waits" is true after each real step, but not between the iterations of the loop
that delivers.  `early_failures` sees that in sampled runs, and proposes a `LoopExemption`.
`pipeline` then calls `track_running_loops`, which adds ghost fields for the running loop and its
arguments, and weakens the invariant for just those arguments:

    action receive(p, m)                    action receive.loop1(p)
      require(running == 0)                   require(running == 1 and saved == p)
      buffer[p].add(m)                        if has_next(p): deliver(p)
      running, saved = 1, p                   else: running, saved = 0, None

    invariant nothing_waits(q): (running == 1 and saved == q) or not has_next(q)

A `Cut` is a split loop with its fragments: the iteration, and for a `for` the code after it.  A
fragment has the locals that it reads as parameters.  The names of the ghost fields contain `#`, so
no field of a spec can have one of them.

Soundness, for any `LoopExemption`s, which are therefore untrusted hints:

- Every path through a fragment ends in a `return` that says where the run goes on, also for a
  `break`, an early return or a nested loop.  The ghost is assigned there, and nowhere else.  So it
  is empty after the last fragment of a step, as it is after `@init`, whose loops are never split.
- From that `return` to the next fragment, no local changes but the targets of a `for`, which are
  never saved.  So the fragments of a real step pass the new guards, and no step is lost.
- With an empty ghost, a weakened invariant evaluates the original one.  So that holds, without
  raising, in every reachable state of the spec.

`replay` tests the first two on real steps.  Tests: `tests/unit/proofs/test_running_loops.py`.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import product
from typing import Final, NamedTuple

from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.module import Action, Claim, Field, Typed
from modelcheck.ir.traversal import expand_statements
from modelcheck.proofs.proof_form.loop_splitting import Cut, assigned_locals, jump_of, live_locals
from modelcheck.semantics.results.proof import LoopExemption

RUNNING: Final = st.FieldPlace("#running", ty.INT)
"""The number of the loop at which the run is, or 0 between steps."""
BETWEEN_STEPS: Final = 0


def is_running(number: int) -> ex.Expr:
    """Return the condition that the program counter has this value."""
    return _holds(RUNNING, ex.Literal(number, ty.INT))


def _holds(ghost: st.FieldPlace, value: ex.Expr) -> ex.Expr:
    return ex.Compare(ex.Relation.EQ, st.read_variable(ghost), value)


def identifiers(parameters: Iterable[st.Parameter]) -> dict[str, ex.Expr]:
    """Return the parts of parameters that may identify a process, by paths such as `m.source`.

    `early_failures` puts these paths into `LoopExemption.matches`, which certificates store.  So
    their spelling must not change.
    """
    by_path: dict[str, ex.Expr] = {}
    pending: list[tuple[str, ex.Expr]] = [
        (parameter.name, ex.Local(parameter.name, parameter.type)) for parameter in parameters
    ]
    while pending:
        path, part = pending.pop(0)
        if isinstance(part.type, ty.SortType | ty.EnumType | ty.IntType):
            by_path[path] = part
        elif isinstance(part.type, ty.RecordType):
            for name, type_ in part.type.fields:
                pending.append((f"{path}.{name}", ex.Attribute(part, name, type_)))
    return by_path


def loop_arguments(cut: Cut) -> dict[str, ex.Expr]:
    """Return the `identifiers` of the locals that a loop reads and does not assign.

    Only these may be saved.  The target of a `for` changes between two fragments, so a guard on its
    saved value would disable a real step.
    """
    assigned = assigned_locals([cut.loop, *cut.iteration.body])
    return identifiers(local for local in cut.iteration.parameters if local.name not in assigned)


def track_running_loops(
    module: Typed, cuts: Mapping[str, Sequence[Cut]], exemptions: Sequence[LoopExemption]
) -> tuple[Typed, dict[str, list[Cut]], dict[str, int | None]]:
    """Add the ghost fields to the `module` and `cuts` that `split_loops` has returned.

    Return the new module, its cuts by action, and each ghost field's value between steps.  The cuts
    of an action keep their order, since a fragment's `return` names a loop by its position.
    """
    all_cuts = [cut for action_cuts in cuts.values() for cut in action_cuts]
    ghost = _Ghost(all_cuts, module.claims, exemptions)
    claims = tuple(ghost.weaken(claim) for claim in module.claims)
    # The fragments of loops are rebuilt from the cuts.  `module` lacks those that had no effect,
    # but now each has one: it moves the program counter.
    loop_fragments = {fragment.name for cut in all_cuts for fragment in cut.fragments}
    actions: list[Action] = []
    tracked_cuts: dict[str, list[Cut]] = {}
    for action in module.actions:
        if action.name in loop_fragments:
            continue
        action_cuts = cuts.get(action.name, ())
        entry = ghost.track(action.function, start=None, cuts=action_cuts)
        actions.append(replace(action, function=entry))
        for cut in action_cuts:
            exit_ = cut.exit and ghost.track(cut.exit, cut, action_cuts)
            tracked = Cut(cut.loop, ghost.track(cut.iteration, cut, action_cuts), exit_)
            tracked_cuts.setdefault(action.name, []).append(tracked)
            actions += (replace(action, function=fragment) for fragment in tracked.fragments)
    idle = ghost.idle_values()
    initialisers = (_assign(place, value) for place, value in idle.items())
    init = replace(module.init, body=(*initialisers, *module.init.body))
    fields = *module.fields, *(Field(place.name, place.type) for place in idle)
    result = replace(module, fields=fields, init=init, actions=tuple(actions), claims=claims)
    return Typed(result), tracked_cuts, {place.name: value for place, value in idle.items()}


def _assign(ghost: st.FieldPlace, value: int | None) -> st.Assign:
    return st.Assign(ghost, ex.Literal(value, ty.NONE if value is None else ty.INT))


class _Match(NamedTuple):
    """A ghost field that saves a loop's `argument`, to be compared with a claim's `parameter`."""

    ghost: st.FieldPlace
    argument: ex.Expr
    parameter: ex.Expr


def _matches(exemption: LoopExemption, claim: Claim, cut: Cut) -> Iterator[_Match]:
    """Look up the pairs of a claim's parameter and a loop's argument that an exemption names.

    To skip an unknown pair only exempts the claim for more arguments while the loop runs.
    """
    parameters, arguments = identifiers(claim.function.parameters), loop_arguments(cut)
    for parameter, name in exemption.matches:
        if parameter in parameters and (argument := arguments.get(name)):
            type_ = ty.UnionType((argument.type, ty.NONE))
            ghost = st.FieldPlace(f"{exemption.loop}#{name}", type_)
            yield _Match(ghost, argument, parameters[parameter])


class _Ghost:
    """The ghost fields of one module.  No method changes what the constructor has decided."""

    def __init__(
        self, cuts: Sequence[Cut], claims: Sequence[Claim], exemptions: Sequence[LoopExemption]
    ) -> None:
        """Exemptions may come from a certificate, so names that do not exist are ignored."""
        by_name = {cut.iteration.name: cut for cut in cuts}
        self._numbers = {name: number for number, name in enumerate(by_name, BETWEEN_STEPS + 1)}
        """The value of `RUNNING` at each loop, by a name such as `receive.loop1`."""
        values = BETWEEN_STEPS, *self._numbers.values()
        self._saved = {number: dict[st.FieldPlace, ex.Expr]() for number in values}
        """For each value of `RUNNING`, the ghost fields in use and the argument that each holds."""
        self._exempt_if: dict[str, list[ex.Expr]] = {}
        """By the name of an invariant, the test of each exemption.  All fail between steps."""
        invariants = (claim for claim in claims if claim.kind.is_state_invariant)
        for claim, exemption in product(invariants, exemptions):
            if exemption.claim == claim.name and exemption.loop in by_name:
                number = self._numbers[exemption.loop]
                test = is_running(number)
                for match in _matches(exemption, claim, by_name[exemption.loop]):
                    self._saved[number][match.ghost] = match.argument
                    test = ex.And((test, _holds(match.ghost, match.parameter)))
                self._exempt_if.setdefault(claim.name, []).append(test)

    def idle_values(self) -> dict[st.FieldPlace, int | None]:
        """Return every ghost field with its value between steps."""
        arguments = {place: None for saved in self._saved.values() for place in saved}
        return {RUNNING: BETWEEN_STEPS, **arguments}

    def weaken(self, claim: Claim) -> Claim:
        """Make an invariant true where it is exempt."""
        body = claim.function.body
        for is_exempt in self._exempt_if.get(claim.name, ()):
            body = st.If(is_exempt, (st.Return(ex.Literal(True, ty.BOOL)),), ()), *body
        return replace(claim, function=replace(claim.function, body=body))

    def track(self, function: st.Function, start: Cut | None, cuts: Sequence[Cut]) -> st.Function:
        """Return `function`, guarded by the ghost, and updating the ghost before each `return`.

        It starts at the loop `start`, or with `None` at the top of its action.  `cuts` are those
        of that action.  An action without any only gets the guard that no loop is running.
        """
        number = self._numbers[start.iteration.name] if start else BETWEEN_STEPS

        def with_ghost_updates(statement: st.Stmt) -> Iterator[st.Stmt]:
            if cuts and isinstance(statement, st.Return):
                jump = jump_of(statement)
                target = self._numbers[cuts[jump.index].iteration.name] if jump else BETWEEN_STEPS
                # Clear first: a loop that repeats saves into the same fields again.
                yield from (_assign(place, None) for place in self._saved[number])
                yield from (st.Assign(place, value) for place, value in self._saved[target].items())
                yield _assign(RUNNING, target)
            yield statement

        are_saved = (_holds(place, value) for place, value in self._saved[number].items())
        # `ProofForm.is_added_guard` tells these from the spec's own by their reading a ghost.
        guards = (st.Require(test, span=function.span) for test in (is_running(number), *are_saved))
        body = *guards, *expand_statements(function.body, with_ghost_updates)
        # A fragment may now read a local only in order to save it, which makes that a parameter.
        known = {parameter.name for parameter in function.parameters}
        live = live_locals(body) if start else {}
        added = (st.Parameter(name, type_) for name, type_ in live.items() if name not in known)
        return replace(function, parameters=(*function.parameters, *added), body=body)
