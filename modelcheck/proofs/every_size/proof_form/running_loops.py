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

An exemption needs a parameter of the invariant, or a field of one, to equal a local that the loop
reads and does not assign.  Otherwise nothing of the invariant is known while the loop runs.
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
from modelcheck.ir.writes import written_locals
from modelcheck.proofs.every_size.proof_form.loop_splitting import Cut, jump_of, live_locals
from modelcheck.results.proof import LoopExemption

RUNNING: Final = st.FieldPlace("#running", ty.INT)
"""The number of the loop at which the run is, or 0 between steps."""
BETWEEN_STEPS: Final = 0


def is_running(number: int) -> ex.Expr:
    """Return the condition that the program counter has this value."""
    return _equals(RUNNING, ex.Literal(number, ty.INT))


def _equals(ghost: st.FieldPlace, value: ex.Expr) -> ex.Expr:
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
    assigned = written_locals([cut.loop, *cut.iteration.body])
    return identifiers(local for local in cut.iteration.parameters if local.name not in assigned)


class TrackedModule(NamedTuple):
    """A module with ghost fields that say which loop is running."""

    module: Typed
    cuts: dict[str, list[Cut]]
    """By action.  They keep their order, since a `return` names a loop by its position."""
    ghosts: dict[str, int | None]
    """The value of each ghost field between steps."""


def track_running_loops(
    module: Typed, cuts: Mapping[str, Sequence[Cut]], exemptions: Sequence[LoopExemption]
) -> TrackedModule:
    """Add the ghost fields to the `module` and `cuts` that `split_loops` has returned."""
    all_cuts = [cut for action_cuts in cuts.values() for cut in action_cuts]
    counter = _ProgramCounter(all_cuts, module.claims, exemptions)
    claims = tuple(counter.weaken(claim) for claim in module.claims)
    # The fragments of loops are rebuilt from the cuts.  `module` lacks those that had no effect,
    # but now each has one: it moves the program counter.
    loop_fragments = {fragment.name for cut in all_cuts for fragment in cut.fragments}
    actions: list[Action] = []
    tracked_cuts: dict[str, list[Cut]] = {}
    for action in module.actions:
        if action.name in loop_fragments:
            continue
        action_cuts = cuts.get(action.name, ())
        entry = counter.instrument(action.function, start=None, cuts=action_cuts)
        actions.append(replace(action, function=entry))
        for cut in action_cuts:
            exit_ = cut.exit and counter.instrument(cut.exit, cut, action_cuts)
            tracked = Cut(cut.loop, counter.instrument(cut.iteration, cut, action_cuts), exit_)
            tracked_cuts.setdefault(action.name, []).append(tracked)
            actions += (replace(action, function=fragment) for fragment in tracked.fragments)
    idle = counter.idle_values()
    initialisers = (_assign(place, value) for place, value in idle.items())
    init = replace(module.init, body=(*initialisers, *module.init.body))
    fields = *module.fields, *(Field(place.name, place.type) for place in idle)
    result = replace(module, fields=fields, init=init, actions=tuple(actions), claims=claims)
    ghosts = {place.name: value for place, value in idle.items()}
    return TrackedModule(Typed(result), tracked_cuts, ghosts)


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


class _Location(NamedTuple):
    """A value of the program counter: the head of one loop, or the point between two steps."""

    number: int
    saved: dict[st.FieldPlace, ex.Expr]
    """The ghost fields that are in use here, and the loop's argument that each holds."""

    def guards(self) -> Iterator[ex.Expr]:
        """Yield the conditions that the run is here, with the arguments that were saved."""
        yield is_running(self.number)
        for ghost, argument in self.saved.items():
            yield _equals(ghost, argument)

    def jump_to(self, target: _Location) -> Iterator[st.Assign]:
        """Yield the assignments to ghost fields that move the run from here to `target`."""
        # Clear first: a loop that repeats saves into the same fields again.
        for ghost in self.saved:
            yield _assign(ghost, None)
        for ghost, argument in target.saved.items():
            yield st.Assign(ghost, argument)
        yield _assign(RUNNING, target.number)


class _ProgramCounter:
    """Adds the ghost fields to actions and claims.  It does not change after construction."""

    def __init__(
        self, cuts: Sequence[Cut], claims: Sequence[Claim], exemptions: Sequence[LoopExemption]
    ) -> None:
        """Exemptions may come from a certificate, so names that do not exist are ignored."""
        by_name = {cut.iteration.name: cut for cut in cuts}
        self._between_steps = _Location(BETWEEN_STEPS, saved={})
        self._loops = {
            name: _Location(number, saved={})
            for number, name in enumerate(by_name, BETWEEN_STEPS + 1)
        }
        """The head of each loop, by a name such as `receive.loop1`."""
        self._exempt_if: dict[str, list[ex.Expr]] = {}
        """By the name of an invariant, the test of each exemption.  All fail between steps."""
        invariants = (claim for claim in claims if claim.kind.is_state_invariant)
        for claim, exemption in product(invariants, exemptions):
            if exemption.claim == claim.name and exemption.loop in by_name:
                loop = self._loops[exemption.loop]
                test = is_running(loop.number)
                for match in _matches(exemption, claim, by_name[exemption.loop]):
                    loop.saved[match.ghost] = match.argument
                    test = ex.And((test, _equals(match.ghost, match.parameter)))
                self._exempt_if.setdefault(claim.name, []).append(test)

    def idle_values(self) -> dict[st.FieldPlace, int | None]:
        """Return every ghost field with its value between steps."""
        arguments = {place: None for loop in self._loops.values() for place in loop.saved}
        return {RUNNING: BETWEEN_STEPS, **arguments}

    def weaken(self, claim: Claim) -> Claim:
        """Make an invariant true where it is exempt."""
        body = claim.function.body
        for is_exempt in self._exempt_if.get(claim.name, ()):
            body = st.If(is_exempt, (st.Return(ex.Literal(True, ty.BOOL)),), ()), *body
        return replace(claim, function=replace(claim.function, body=body))

    def instrument(
        self, function: st.Function, start: Cut | None, cuts: Sequence[Cut]
    ) -> st.Function:
        """Return `function`, with guards on the ghost fields, and updates before each `return`.

        `start` is the loop at which the function begins, or `None` if it begins its action.  `cuts`
        are that action's split loops.  If it has none, it only gets the guard that no loop runs.
        """
        here = self._head_of(start) if start else self._between_steps

        def with_ghost_updates(statement: st.Stmt) -> Iterator[st.Stmt]:
            if cuts and isinstance(statement, st.Return):
                jump = jump_of(statement)
                target = self._head_of(cuts[jump.index]) if jump else self._between_steps
                yield from here.jump_to(target)
            yield statement

        # `ProofForm.is_added_guard` tells these from the spec's own by their reading a ghost.
        guards = (st.Require(test, span=function.span) for test in here.guards())
        body = *guards, *expand_statements(function.body, with_ghost_updates)
        # A fragment may now read a local only in order to save it, which makes that a parameter.
        known = {parameter.name for parameter in function.parameters}
        live = live_locals(body) if start else {}
        added = (st.Parameter(name, type_) for name, type_ in live.items() if name not in known)
        return replace(function, parameters=(*function.parameters, *added), body=body)

    def _head_of(self, cut: Cut) -> _Location:
        return self._loops[cut.iteration.name]
