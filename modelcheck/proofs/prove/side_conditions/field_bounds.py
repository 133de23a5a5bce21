"""Prove the bounds that an induction has assumed, or else prove its claims without them.

Every encoding takes the pre-state to be within the types of the fields, but CPython reads no bound.
So an induction covers a run only up to its first *overflow*, a step that leaves those types.  A
proof of `evaluation` shows that there is none.  Without one, `EncodingLimits` and a recheck ask
`FieldBounds` which proved claims *stand*, and which are *void*: they may be false after an
overflow, and become inconclusive.  It tries in turn:

1. that the proved claims exclude an overflow, which usually takes one query (`overflows.py`);
2. at one size, an exhaustive search;
3. Houdini on the bounds (`bounds_houdini.py`): drop those that are not proved, until all that
   remain are.  A claim stands if it is proved without the dropped bounds;
4. the same with inferred lemmas.  These can make a false bound hard to refute, so this step has one
   budget, and each search and each proof may use half of what is left of it.

`evaluation` is the built-in claim that nothing raises or overflows.  An `Encoding` is either a
`SymbolicSystem`, whose sorts have fixed sizes, or the first-order `VerificationConditions`.

For example, let `taken` range from 0 to 3 and count any number of clients.  The upper bound is
dropped, and the lower one is proved.  Then `taken != -1` is proved again, and `taken <= 5` is not.

A claim is void until a step shows otherwise, so a step that fails or is skipped only loses proofs.

The report lists every unproved bound, whether or not a given claim needs it.  A bound cannot be
dropped if the spec has no encoding without it, or if a parameter ranges over the class that
declares it.  Nor can the lower bound 0 of a `Counter`.  A `@constraint` proves no bound.

Tests: `tests/verdicts/test_bounds_in_proofs.py`.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass
from time import process_time
from typing import Final, TypeAlias

from modelcheck.limits import CancelledError, Deadline
from modelcheck.passes.normal_form import normalise
from modelcheck.proofs import budgets
from modelcheck.proofs.every_size.encoding.verification_conditions import VerificationConditions
from modelcheck.proofs.every_size.parameters.symbolic_parameters import is_first_order
from modelcheck.proofs.every_size.proof_form.loop_elimination import distinct_forms
from modelcheck.proofs.one_size.encoding.transition_system import SymbolicSystem
from modelcheck.proofs.one_size.induction.k_induction import EVALUATION
from modelcheck.proofs.prove.preparation.added_lemmas import InvalidLemmaError, add_lemmas
from modelcheck.proofs.prove.preparation.parameterized_encoding import EncodingChoices
from modelcheck.proofs.prove.preparation.smt_encoding import can_enumerate
from modelcheck.proofs.prove.side_conditions import overflows, side_proofs
from modelcheck.proofs.prove.side_conditions.bounds_houdini import Blame, BoundsHoudini
from modelcheck.proofs.smt.cancellation import time_share
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.source.diagnostic import ConfigError, SpecError

Encoding: TypeAlias = SymbolicSystem | VerificationConditions
LemmaSearch: TypeAlias = Callable[[PreparedSpec, tuple[str, ...], list[str], Deadline], list[str]]
"""Proposes methods for a spec, its symbolic parameters and some claims.  It is not trusted."""

_SHARE: Final = 0.5
"""The part of the remaining time for one search or proof, so that the next gets some too."""
_PROOF_ALLOWANCE: Final = 4
"""The budget of step 4 grows by this multiple of the time that step 3 took."""


@dataclass(eq=False)
class FieldBounds:
    """The side condition on the bounds of a spec, with the parameters `for_all` symbolic."""

    spec: PreparedSpec
    for_all: tuple[str, ...]
    deadline: Deadline
    search_lemmas: LemmaSearch | None = None
    max_k: int = 1
    """The depth of the inductions, if it is more than side proofs use anyway."""

    def __post_init__(self) -> None:
        self._all_bounds_hold = False
        """Whether step 1 or 2 has excluded every overflow, so that all claims stand."""
        self._stands: dict[str, bool] = {}
        """For each claim that has been through steps 3 and 4, whether it stands.  Those steps read
        neither `lemmas` nor `encodings`, so the answer is valid for later calls too."""
        self._blame = Blame()
        """The bounds for `describe`.  `_houdini` writes them, and no verdict depends on them."""
        self._houdini = BoundsHoudini(
            self.spec, self.for_all, self.max_k, EncodingChoices(), self._blame
        )

    def void_claims(
        self, proved: Collection[str], encodings: Sequence[Encoding], lemmas: Collection[str] = ()
    ) -> set[str]:
        """Return those of the claims `proved` that may be false after an overflow.

        Requires: they and `lemmas` are proved up to the first overflow, in `encodings`.
        Raises: `CancelledError` and `KeyboardInterrupt` from the deadline.
        """
        # `module.claims` has no temporal claim.  Those are never void: the queries of each include
        # those of `evaluation` about the steps (`Rule.extend`), so its proof excludes an overflow.
        names = {claim.name for claim in self.spec.loaded.module.claims if claim.name in proved}
        if EVALUATION in proved or self._all_bounds_hold:
            return set()
        if pending := names - self._stands.keys():
            follow = any(self._follow_from({*proved, *lemmas}, encoding) for encoding in encodings)
            self._all_bounds_hold = follow or self.hold_in_search()
            if self._all_bounds_hold:
                return set()
            standing = self._prove_again(pending)
            self._stands |= {name: name in standing for name in pending}
        return {name for name in names if not self._stands[name]}

    def describe(self) -> str:
        """Return why claims are void."""
        bounds = " and ".join(sorted(self._blame.bounds)) or "the bounds of the fields"
        return f"the induction assumes {bounds}, which could not be proved"

    def _follow_from(self, proved: Collection[str], encoding: Encoding) -> bool:
        """Take step 1: return whether no step overflows from a state that satisfies `proved`."""
        deadline = self.deadline
        # This step gets a little time even after a limit, or every proof so far would be lost.
        if deadline.has_expired or deadline.is_interrupted():
            deadline = deadline.after_limit(budgets.BOUNDS_GRACE_S, budgets.BOUNDS_GRACE_S)
        if isinstance(encoding, VerificationConditions):
            return overflows.excluded_at_all_sizes(self.spec, encoding, proved, deadline)
        return overflows.excluded_at_fixed_sizes(
            self.spec, self.for_all, encoding, proved, deadline
        )

    def hold_in_search(self) -> bool:
        """Take step 2: return whether an exhaustive search of the only model finds no error."""
        if not self.for_all and can_enumerate(self.spec):
            with suppress(ConfigError, SpecError):
                deadline = time_share(self.deadline, _SHARE).with_processor_budget(budgets.BOUNDS_S)
                return side_proofs.explores_without_error(self.spec, (), deadline)
        return False

    def _prove_again(self, names: set[str]) -> set[str]:
        """Take steps 3 and 4, and return the claims that stand."""
        started_at = process_time()
        standing = self._prove_with_split_loops(names)
        if standing == names:
            return standing
        fixpoint = self._houdini.run(self.spec, names - standing, self.deadline)
        standing |= fixpoint.standing
        budget = self._lemma_budget(houdini_s=process_time() - started_at)
        # Lemmas may prove the bounds, or else take the place of those that Houdini has dropped.
        searches = [(self.spec, [EVALUATION])]
        if fixpoint.has_dropped_bounds_of(self.spec):
            searches.append((fixpoint.relaxed, [*sorted(names - standing), EVALUATION]))
        for spec, goals in searches:
            if standing == names:
                break
            standing |= self._prove_with_lemmas(spec, goals, names, budget)
        if standing != names:
            self.deadline.check_cancelled()  # Unlike the end of `budget`, the user's limit raises.
        return standing

    def _lemma_budget(self, houdini_s: float) -> Deadline:
        """Return the end of step 4: two searches, each followed by a proof like that of step 3."""
        proofs_s = _PROOF_ALLOWANCE * houdini_s
        return self.deadline.with_processor_budget(2 * budgets.BOUNDS_S, extra_s=proofs_s)

    def _prove_with_lemmas(
        self, spec: PreparedSpec, goals: list[str], names: set[str], budget: Deadline
    ) -> set[str]:
        """Take step 4: infer lemmas for `goals`, and return those of `names` that then stand.

        None does if the lemmas cannot be compiled or encoded, or if the budget ends.
        """
        if self.search_lemmas is None:
            return set()
        with suppress(ConfigError, SpecError, InvalidLemmaError, CancelledError):
            if methods := self.search_lemmas(spec, self.for_all, goals, time_share(budget, _SHARE)):
                extended = add_lemmas(spec, methods)
                return self._houdini.run(extended, names, time_share(budget, _SHARE)).standing
        return set()

    def _prove_with_split_loops(self, names: set[str]) -> set[str]:
        """Take step 3 with a step for each iteration of a loop, if that is not the only encoding.

        Either is sound, but z3 may succeed with just one.  A failure here blames no bound.
        """
        module = self.spec.loaded.module
        if not is_first_order(module, self.for_all):
            return set()
        standing: set[str] = set()
        # The caller tries the greatest form.  This only lists forms: each proof builds its own.
        for form in distinct_forms(normalise(module), self.for_all)[:-1]:
            choices = EncodingChoices(loop_form=form)
            split = BoundsHoudini(self.spec, self.for_all, self.max_k, choices, Blame())
            standing |= split.run(self.spec, names, self.deadline).standing
        return standing
