"""Select the list lemmas that the claims need, by Houdini on demand.

All candidates are assumed, but only those in an unsat core are checked.  The selection is not
trusted: the claims are proved again with it.

There may be hundreds of candidates, of which a proof needs a few.  `_select` starts from the
claims.  It asks for an unsat core of each of their queries, and the lemmas in the core become
needed in turn.  If a query has no core, its lemma has failed, and the cores that used it are
forgotten.  Each iteration finds a core or adds a failure, and only a failure removes cores, so the
loop ends.  Every query of a needed lemma then has a core of needed lemmas: they are inductive.

For example, the claim's core is {A}, and A is not preserved.  So A fails, and the claim is tried
again without it.  Its new core is {B}, and that of B is {B}.  The result is the claim and B, and no
other candidate was ever checked.

`try_list_lemmas` does this for sorts of every size, and `list_lemmas_at_size` for one size.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final, TypeVar

from modelcheck.ir import types as ty
from modelcheck.ir.graph_search import depth_first
from modelcheck.ir.type_relations import nested_types
from modelcheck.limits import CancelledError, Deadline
from modelcheck.proofs.every_size.parameters.symbolic_parameters import sorts_among
from modelcheck.proofs.every_size.solving.induction import InductionProver
from modelcheck.proofs.find.lemma_trials import LemmaTrials
from modelcheck.proofs.find.lists.candidates import ListLemmas
from modelcheck.proofs.one_size.induction.k_induction import EVALUATION, no_error_goal, proof_goals
from modelcheck.proofs.prove.explicit.counterexamples import try_instantiate_spec
from modelcheck.proofs.prove.preparation.added_lemmas import add_inferred_lemmas
from modelcheck.proofs.prove.preparation.smt_encoding import encode_spec
from modelcheck.proofs.smt.terms import Term, conj, fresh_bool, implies, neg
from modelcheck.results.proof import InferredLemma
from modelcheck.results.verdict import Reason
from modelcheck.runner.spec_loading import PreparedSpec

_Query = TypeVar("_Query", bound=Hashable)

_SAMPLED_SIZE: Final = 3
_WALK_STEPS: Final = 4000
_FIXED_SIZE_WALK_STEPS: Final = 800
_MAX_PREMISES: Final = 2
_THOROUGH_ROUNDS: Final = 3


def has_lists(spec: PreparedSpec) -> bool:
    """Return whether there is a list in a field other than those of histories and processes."""
    module = spec.loaded.module
    hidden = {name for owner in (*module.histories, *module.processes) for name in owner.fields}
    fields = (field for field in module.fields if field.name not in hidden)
    types = (type_ for field in fields for type_ in nested_types(field.type))
    return any(isinstance(type_, ty.ListType) for type_ in types)


def try_list_lemmas(trials: LemmaTrials, deadline: Deadline) -> None:
    """Submit list lemmas to `trials`, until no claim is open or `deadline` expires.

    Raises: `CancelledError` for another limit.
    """
    spec = sampled = trials.spec
    module = spec.loaded.module
    sorts, sizes = sorts_among(module, trials.for_all), dict[str, int]()
    for name, value in module.parameters:
        # In lists of at most two items, too many lemmas hold by accident.
        is_free = name in sorts or (name in trials.for_all and value == _SAMPLED_SIZE - 1)
        if is_free and (resized := try_instantiate_spec(spec, {**sizes, name: _SAMPLED_SIZE})):
            sampled, sizes[name] = resized, _SAMPLED_SIZE
    failed: set[str] = set()
    try:
        for candidates, is_thorough in _rounds(ListLemmas(sampled, _WALK_STEPS, deadline), failed):
            lemmas, conditions = replace(trials, deadline=deadline).encode_valid(candidates)
            if conditions is None:
                return
            queries = {
                name: [x for x in own if not x.is_framed and x.raiser not in conditions.queries]
                for name, own in conditions.queries.items()
            }
            find_core = InductionProver(conditions, deadline).find_core
            is_quick = not (is_thorough or conditions.cardinalities)
            optional = {lemma.name for lemma in lemmas if is_quick}
            assumed = [*conditions.lemmas]
            needed = _select(trials.claims, assumed, queries, find_core, failed, optional)
            if not needed.isdisjoint(trials.best.open_claims):
                trials.try_lemmas([lemma for lemma in lemmas if lemma.name in needed])
            if not trials.best.open_claims:
                return
    except CancelledError as error:
        if error.reason is not Reason.TIME:
            raise


def list_lemmas_at_size(
    spec: PreparedSpec, claims: Sequence[str], deadline: Deadline
) -> tuple[InferredLemma, ...]:
    """Return list lemmas that make all `claims` inductive at the spec's size, or else none.

    Raises: as `encode_spec` and `add_inferred_lemmas` do.
    """
    lemmas = ListLemmas(spec, _FIXED_SIZE_WALK_STEPS, deadline).mine(1, ())
    context = encode_spec(add_inferred_lemmas(spec, lemmas), (), deadline)
    system, at, names = context.system, context.unrolling.at_frame, {lemma.name for lemma in lemmas}
    goals = {goal.name: goal for goal in proof_goals(system)}
    own = tuple(x for x in system.claims if x.claim.name not in names)
    goals[EVALUATION] = no_error_goal(replace(system, claims=own))
    # One solver answers all queries: a literal switches on each hypothesis, and each failure.
    switches = {x: fresh_bool() for x in goals if x != EVALUATION and not goals[x].over_steps}
    solver, step = context.make_solver(), at(system.step, 0)
    solver.add(at(system.domain, 0), at(system.domain, 1))
    solver.add(*(implies(on, at(goals[x].formula, 0)) for x, on in switches.items()))
    queries = {name: [fresh_bool()] for name in goals}
    for name, (query,) in queries.items():
        # An invariant fails after the step.  The other goals speak of the state before it.
        frame = 1 if name in switches else 0
        failure = neg(at(goals[name].formula, frame))
        solver.add(implies(query, conj(name == EVALUATION or step, failure)))

    def find_core(query: Term, assumed: Sequence[str], is_thorough: bool) -> frozenset[str] | None:
        answer = solver.unsat_core(query, [switches[name] for name in assumed])
        if not isinstance(answer, tuple):
            deadline.check_cancelled()
            return None
        core = frozenset(assumed[index] for index in answer)
        # A thorough search minimises the core, by trying it without each candidate in turn.
        for name in reversed(assumed) if is_thorough else ():
            if name in core & names:
                core = find_core(query, [x for x in assumed if x in core - {name}], False) or core
        return core

    needed = _select(claims, [*switches], queries, find_core, set())
    return tuple(lemma for lemma in lemmas if lemma.name in needed and needed.issuperset(claims))


def _rounds(source: ListLemmas, failed: set[str]) -> Iterator[tuple[list[InferredLemma], bool]]:
    """Yield each round's candidates, and whether it is thorough; the caller fills `failed`.

    Quick rounds allow more and more premises.  Thorough ones replace the lemmas that have failed.
    """
    banned = set[str]()
    for sizes, is_thorough in (
        (range(_MAX_PREMISES + 1), False),
        ([_MAX_PREMISES] * _THOROUGH_ROUNDS, True),
    ):
        seen = set[InferredLemma]()
        for size in sizes:
            if not seen.issuperset(candidates := source.mine(size, banned)):
                seen.update(candidates)
                failed.clear()
                yield candidates, is_thorough
                if is_thorough:
                    banned |= failed
        if failed.isdisjoint(lemma.name for lemma in seen):
            return  # the claims fail even if all candidates are assumed


def _select(
    claims: Sequence[str],
    hypotheses: Sequence[str],
    queries: Mapping[str, Sequence[_Query]],
    find_core: Callable[[_Query, Sequence[str], bool], frozenset[str] | None],
    failed: set[str],
    optional: Container[str] = (),
) -> set[str]:
    """Return the claims that can be proved, with the hypotheses that they use; add to `failed`.

    The last argument of `find_core` asks for a thorough search, which `optional` lemmas do not get.
    """
    cores: dict[_Query, frozenset[str]] = {}

    def support(name: str) -> list[str]:
        return [x for query in queries.get(name, ()) for x in sorted(cores.get(query, ()))]

    while True:
        needed = [*depth_first([claim for claim in claims if claim not in failed], support)]
        pending = ((x, query) for x in needed for query in queries.get(x, ()) if query not in cores)
        if (task := next(pending, None)) is None:
            return {*needed}
        name, query = task
        # Prefer the lemmas that are needed anyway: each new one brings queries of its own.
        core = find_core(query, [name for name in hypotheses if name in needed], False)
        if core is None:
            remaining = [other for other in hypotheses if other not in failed]
            core = find_core(query, remaining, name not in optional)
        if core is None:
            failed.add(name)
            cores = {x: used for x, used in cores.items() if name not in used}
        else:
            cores[query] = core
