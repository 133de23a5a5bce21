"""Rewrite a module into its *proof form*, which has a first-order encoding.

First-order logic cannot count the items of a list, or run a loop whose iterations depend on each
other.  `SafetyEncoding.form` calls `proof_form` to remove both.  The passes run in this order:

1. `loop_elimination`, if asked for, turns some of these loops into expressions.
2. `list_counters` replaces a count of a list's items by a new field.
3. `loop_splitting` makes each iteration of a remaining loop an action, called a *fragment*.
4. `running_loops`, if there are exemptions, adds ghost fields that say which loop is running.

For example, let `receive` end in `while has_next(p): log[p].append(...)`, and let a claim read
`log[p].count(m)`.  The proof form has the actions `receive` and `receive.loop1`, and a field `log#`
that each `append` increments.

Every step of the original must be a sequence of steps of the proof form, with the same effect on
the original fields.  Further steps can only cost a proof, but a lost step could give a false one.
The cross-check tests this on real steps, through `replay`.  A recheck builds the form again from
the options in the certificate, so the same options must keep giving the same form.

`SafetyEncoding` chooses the options; every choice is sound.  `prove/cross_check/comparison.py` and
`prove/explicit/early_failures.py` build the form again, so a new option must reach them too.

Tests: `tests/unit/proofs/test_proof_form.py`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import chain

from modelcheck.ir.expr import Expr, FieldRead, Literal
from modelcheck.ir.module import NormalModule
from modelcheck.ir.stmt import Require
from modelcheck.ir.traversal import walk
from modelcheck.ir.type_relations import nested_types
from modelcheck.ir.types import BOOL, ListType, SetType
from modelcheck.passes.normal_form import normalise
from modelcheck.proofs.every_size.proof_form.list_counters import ListCounter, count_in_fields
from modelcheck.proofs.every_size.proof_form.loop_elimination import (
    NO_ELIMINATION,
    Elimination,
    dependent_loops,
)
from modelcheck.proofs.every_size.proof_form.loop_splitting import Cut, split_loops
from modelcheck.proofs.every_size.proof_form.running_loops import (
    BETWEEN_STEPS,
    is_running,
    track_running_loops,
)
from modelcheck.results.proof import LoopExemption
from modelcheck.source.frozen import frozen


@frozen(eq=False)
class ProofForm:
    """A module that has every behaviour of the original.

    Its fields are those of the original, followed by the `counters` and the `ghosts`.
    """

    normal: NormalModule
    """The actions as guards and updates.  `normal.module` has their statements, without pass 1."""
    cuts: Mapping[str, Sequence[Cut]]
    """The split loops, by the name of the original action, which its first fragment keeps."""
    counters: tuple[ListCounter, ...]
    ghosts: Mapping[str, int | None]
    """The fields that say which loop is running, with their values between steps.

    Only pass 4 adds them.  Without them, any fragment may run in any state.
    """
    rewrite_loops: Callable[[NormalModule], NormalModule]
    """Pass 1, or the identity.  Whoever normalises a fragment again must apply it again."""

    @property
    def between_steps(self) -> Expr:
        """A condition that is true in every state between two steps of the original.

        Without `ghosts`, it is true inside a step too, so it does not show that no loop is running.
        """
        return is_running(BETWEEN_STEPS) if self.ghosts else Literal(True, BOOL)

    def is_added_guard(self, action: str, guard: Require) -> bool:
        """Return whether a pass has added this guard to a fragment of the split `action`.

        Every real iteration passes such a guard.  For `for q in peers: require(q in up)`:

            require(running == 1)    added by pass 4: it reads a ghost, which the spec cannot
            require(q in peers)      added by pass 3: it has the source span of the loop itself
            require(q in up)         the spec's own, as is any guard that is not recognised
        """
        reads_ghost = any(
            isinstance(node, FieldRead) and node.name in self.ghosts for node in walk(guard)
        )
        return reads_ghost or guard.span in {cut.loop.span for cut in self.cuts[action]}

    def forgetful_loop(self, action: str | None) -> int | None:
        """Return the line of the loop that `action` iterates, if it reads a local list or set.

        A fragment takes its locals as arbitrary parameters, so no lemma can say what they hold.
        This only serves to explain a failed proof.  `action` is `None` for a trace without a step.
        """
        for cut in chain.from_iterable(self.cuts.values()):
            if cut.iteration.name != action:
                continue
            locals_ = cut.iteration.parameters
            types = (part for local in locals_ for part in nested_types(local.type))
            if any(isinstance(type_, ListType | SetType) for type_ in types):
                return cut.loop.span.line
        return None

    def notes(self) -> Iterator[str]:
        """Yield what a proof of this form does not show about the original."""
        lines = {cut.loop.span.line for cuts in self.cuts.values() for cut in cuts}
        for line in sorted(lines):
            yield f"Each iteration of the loop in line {line} is a step. Termination is not proved."


def proof_form(
    normal: NormalModule,
    exemptions: Sequence[LoopExemption] = (),
    *,
    splits_loops: bool = True,
    elimination: Elimination = NO_ELIMINATION,
) -> ProofForm:
    """Apply the passes.  A module that needs none is returned as it is.

    `exemptions` name the invariants that need not hold between the iterations of a split loop.
    Without `splits_loops`, dependent loops stay, and the encoder refuses those that it reaches.
    """
    normal = elimination.apply(normal)
    roots = (
        node
        for action in normal.actions
        for node in (*action.clauses, *(value for _, value in action.updates))
    )
    # Only the normal form shows which loops are dependent, but passes 2 to 4 rewrite statements.
    # A loop is identified in both by its span.  Pass 3 splits each `while` too, dependent or not.
    loops = dependent_loops(*roots)
    module, counters = count_in_fields(normal.module)
    module, cuts = split_loops(module, loops) if splits_loops else (module, {})
    ghosts: dict[str, int | None] = {}
    if cuts and exemptions:
        module, cuts, ghosts = track_running_loops(module, cuts, exemptions)
    if cuts or counters:
        # Pass 1 has not changed the statements, so the loops that it eliminated are back.
        normal = elimination.apply(normalise(module))
    return ProofForm(normal, cuts, counters, ghosts, elimination.apply)
