"""Decide whether the canonical order of a search hides an error that CPython's order may raise.

A search is a loop over a dict or set that can stop early, such as `any(1 // x == 1 for x in s)`.
The encoding visits the elements in canonical order.  If `s` is `{1, 0}` and 1 comes first, it stops
there, while CPython may start with 0 and raise.  Three things can go wrong:

- `hidden_error`: a step or claim raises in another order, which voids the proof of `evaluation`.
  It is ruled out by an induction with every search run to its end, or by an exhaustive search.
- `claim_may_hide_error`: the same for one claim that searches, if `evaluation` is not proved.
- `may_lose_step`: conversely, where the canonical order raises, CPython's may not.  The encoding
  then lacks a step, which voids every proof unless `evaluation` is proved.  The same goes for a
  generator that the encoding runs further than CPython does (`passes/prefetched_generators.py`).

The encoding also gives each order site (`ir/any_order.py`) the canonical order.  Nothing is proved
unless `untested_order` is `None`: an exhaustive search or an induction has shown that no other
order changes a step or claim.

If a side proof fails or runs out of time, the worst is assumed.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from contextlib import suppress
from dataclasses import field, replace
from functools import cached_property, partial
from typing import Final

from modelcheck.compiler.checks.call_graph import CallGraph
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import NormalModule
from modelcheck.ir.stmt import Function
from modelcheck.limits import CancelledError, Deadline, stop_reason
from modelcheck.passes.fallible_searches import fallible_loops, run_searches_to_end
from modelcheck.passes.normal_form import normalise
from modelcheck.proofs import budgets
from modelcheck.proofs.every_size.parameters.symbolic_parameters import (
    analyse_symbolic_parameters,
    is_first_order,
)
from modelcheck.proofs.one_size.encoding.encoder import NO_SYMBOLIC_PARAMETERS, encode_system
from modelcheck.proofs.one_size.encoding.unrolling import Unrolling
from modelcheck.proofs.one_size.induction import k_induction
from modelcheck.proofs.one_size.induction.k_induction import EVALUATION, Goal, Proved
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.prove.preparation.smt_encoding import encode_spec
from modelcheck.proofs.prove.side_conditions.order_sites import (
    describe_order_sites,
    with_order_tests,
)
from modelcheck.proofs.prove.side_conditions.side_proofs import (
    explore,
    explores_without_error,
    has_error,
    prove_side_goal,
)
from modelcheck.proofs.smt.cancellation import (
    CANCELLATIONS,
    time_share,
)
from modelcheck.proofs.smt.integers import TooWideError
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.proofs.smt.terms import conj, disj_all, neg
from modelcheck.results.verdict import Reason, Result
from modelcheck.runner.iteration_limits import prefetches
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.frozen import frozen
from modelcheck.source.span import Span

_BRIEF_SEARCH_STATES: Final = 20_000
_BRIEF_SEARCH_TIME_FRACTION: Final = 0.25


@frozen(eq=False)
class IterationOrder:
    """The side conditions on a spec's searches, with the parameters `for_all` symbolic."""

    spec: PreparedSpec
    for_all: tuple[str, ...]
    deadline: Deadline
    _hiding_claims: dict[str, bool] = field(default_factory=dict[str, bool], init=False)
    """The answers of `claim_may_hide_error`, each of which may need a solver."""

    @cached_property
    def untested_order(self) -> Unknown | None:
        """Why the canonical order of the spec's order sites may not stand for all, if it may not.

        Raises: `UntestedOrder` if an explicit-state search finds that it does not.
        """
        module = self.spec.loaded.module
        if not module.has_order_sites:
            return None
        try:
            is_searched = not self.for_all and explore(self.spec, self.deadline).complete
            share = self.deadline.with_processor_budget(budgets.ORDER_SITES_S)
            if is_searched or replace(self, deadline=share)._orders_agree():  # noqa: SLF001
                return None
            self.deadline.check_cancelled()
        except CANCELLATIONS as error:
            return Unknown(stop_reason(error), describe_order_sites(module))
        return Unknown(Reason.UNKNOWN, describe_order_sites(module))

    def _orders_agree(self) -> bool:
        """Prove `evaluation` of a form of the spec in which it fails if two orders differ."""
        with suppress(ConfigError, EncodingError, TooWideError, CancelledError):
            canonical = encode_spec(self.spec, self.for_all, self.deadline)
            if tested := with_order_tests(canonical.system.normal.module):
                context = self._encode_again(canonical, normalise(tested))
                goal = k_induction.no_error_goal(context.system)
                return isinstance(prove_side_goal(context, goal), Proved)
        return False

    @cached_property
    def hidden_error(self) -> Unknown | None:
        """Why a proof of `evaluation` does not cover every order of a search, if it does not.

        Raises: `SpecError` (MC409) if an explicit-state search finds an error that the order hides.
        """
        if self.untested_order is not None:
            return self.untested_order
        loops = search_loops(self.spec)
        # The first-order encoding has no order: it evaluates every element.
        if not loops or is_first_order(self.spec.loaded.module, self.for_all):
            return None
        try:
            if self._brief_search_suffices() or self._searches_hide_nothing(loops):
                return None
            if explores_without_error(self.spec, self.for_all, self.deadline):
                return None
            self.deadline.check_cancelled()
        except CANCELLATIONS as error:
            return Unknown(stop_reason(error), describe_searches(loops))
        return Unknown(Reason.UNKNOWN, describe_searches(loops))

    def _brief_search_suffices(self) -> bool:
        """Return whether a spec with lemmas has a small model in which nothing raises.

        The induction would prove all the lemmas again, which takes far longer than this search.
        """
        if self.for_all or not any(claim.lemma for claim in self.spec.loaded.module.claims):
            return False
        share = time_share(self.deadline, _BRIEF_SEARCH_TIME_FRACTION)
        share = share.with_processor_budget(budgets.ITERATION_ORDER_S)
        with suppress(ConfigError, SpecError):  # the induction may succeed where a search cannot
            limits = share.search_limits(_BRIEF_SEARCH_STATES)
            return explores_without_error(self.spec, (), self.deadline, limits)
        return False

    def _searches_hide_nothing(self, loops: frozenset[Span]) -> bool:
        """Prove `evaluation` with the searches run to their end, given that it holds without."""
        try:
            canonical = encode_spec(self.spec, self.for_all, self.deadline)
            context = self._encode_again(
                canonical, run_searches_to_end(canonical.system.normal, loops)
            )
        except (ConfigError, EncodingError, TooWideError):
            return False
        context = replace(context, invariants=(k_induction.no_error_goal(canonical.system),))
        goal = k_induction.no_error_goal(context.system)
        return isinstance(prove_side_goal(context, goal), Proved)

    def _encode_again(
        self, context: k_induction.ProofContext, normal: NormalModule
    ) -> k_induction.ProofContext:
        """Encode a rewritten form of the context's spec, over the same state variables."""
        unknowns = NO_SYMBOLIC_PARAMETERS
        if self.for_all:
            unknowns = analyse_symbolic_parameters(self.spec.loaded, self.for_all)
        # The same bounds and integers give both systems the same state variables.
        numbers, check_cancelled = context.system.algebra.numbers, self.deadline.check_cancelled
        system = encode_system(normal, numbers, unknowns, check_cancelled=check_cancelled)
        return k_induction.ProofContext(Unrolling(system), context.assumptions, self.deadline)

    def claim_may_hide_error(self, name: str) -> bool:
        """Return whether a claim that holds in canonical order may raise in another."""
        if name not in self._hiding_claims:
            is_safe = name not in self._searching_claims or self._holds_in_every_order(name)
            self._hiding_claims[name] = not (is_safe or self._has_no_reachable_error(name))
        return self._hiding_claims[name]

    @cached_property
    def _searching_claims(self) -> set[str]:
        """The safety claims with a search that is encoded in canonical order."""
        module, loops = self.spec.loaded.module, search_loops(self.spec)
        if not loops or is_first_order(module, self.for_all):
            return set()
        claims = (claim for claim in module.claims if claim.kind.is_safety)
        return {claim.name for claim in claims if _has_search(loops, claim.function)}

    def _holds_in_every_order(self, name: str) -> bool:
        """Prove a claim with its searches run to their end, given that it holds without."""
        with suppress(ConfigError, EncodingError, TooWideError, CancelledError):
            canonical, context = self._claims_run_to_end
            (known,) = k_induction.named_goals(canonical.system, [name])
            (goal,) = k_induction.named_goals(context.system, [name])
            return isinstance(prove_side_goal(replace(context, invariants=(known,)), goal), Proved)
        return False

    @cached_property
    def _claims_run_to_end(self) -> tuple[k_induction.ProofContext, k_induction.ProofContext]:
        """The ordinary encoding, and one in which the searches of claims run to their end."""
        canonical = encode_spec(self.spec, self.for_all, self.deadline)
        normal = canonical.system.normal
        # The actions stay as they are: run to its end, one would lose steps that CPython can take.
        claims = run_searches_to_end(normal, search_loops(self.spec)).claims
        return canonical, self._encode_again(canonical, replace(normal, claims=claims))

    def _has_no_reachable_error(self, name: str) -> bool:
        """Return whether an exhaustive search shows that neither this claim nor a step raises.

        Raises: `SpecError`, as `hidden_error`, but not for another claim.
        """
        if self.for_all:
            return False
        with suppress(ConfigError, CancelledError):  # the main proof reports these
            result = self._joint_search
            if result is None or has_error(result):  # the error may be that of another claim
                result = explore(self.spec, self.deadline, only=name)
            return result.complete and not has_error(result)
        return False

    @cached_property
    def _joint_search(self) -> Result | None:
        """One search that serves all claims, or `None` if an error ends it."""
        with suppress(SpecError):
            return explore(self.spec, self.deadline)
        return None

    @cached_property
    def may_lose_step(self) -> bool:
        """Whether a step or constraint may raise in a search or a prefetch, and CPython go on."""
        module = self.spec.loaded.module
        loops = {*search_loops(self.spec), *prefetches(module)}
        has_search = partial(_has_search, loops)
        if not loops or is_first_order(module, self.for_all):
            return False
        if has_search(*(claim.function for claim in module.claims_of_kind(ClaimKind.CONSTRAINT))):
            return True
        actions = {action.name for action in module.actions if has_search(action.function)}
        if not actions and not has_search(module.init):
            return False
        with suppress(ConfigError, CancelledError):  # the main proof reports these
            context = encode_spec(self.spec, self.for_all, self.deadline)
            steps = (step for step in context.system.transitions if step.action in actions)
            # A step that completes and leaves its bounds does so in every order.
            goal = Goal(EVALUATION, neg(disj_all(conj(x.raises, neg(x.completes)) for x in steps)))
            return not isinstance(prove_side_goal(context, goal), Proved)
        return True


def search_loops(spec: PreparedSpec) -> frozenset[Span]:
    """Return the loops of the steps and claims that the explicit engines run to their end."""
    iterables = {span for _, span in spec.loaded.searches.values()}
    graph = CallGraph()
    functions = graph.all_functions(spec.loaded.module) if iterables else ()
    loops = (loop for x in functions for node in graph.nodes(x) for loop in fallible_loops(node))
    return frozenset(loop.span for loop in loops if loop.iterable.span in iterables)


def describe_searches(loops: Iterable[Span]) -> str:
    """Return why a proof is withheld from a spec that searches a dict or set."""
    lines = " or ".join(map(str, sorted({loop.line for loop in loops})))
    return f"the search of a dict or set in line {lines} may raise in another order"


def _has_search(loops: Collection[Span], *roots: Function) -> bool:
    """Return whether these functions, or those that they call, contain one of the loops."""
    graph = CallGraph()
    nodes = (node for function in graph.reachable(*roots) for node in graph.nodes(function))
    return any(node.span in loops for node in nodes)
