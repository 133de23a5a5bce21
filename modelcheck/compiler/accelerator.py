"""Compile a spec that depends on iteration orders, so that it has the same states as on CPython.

Compiled sets and dicts have no order, so the compiler refuses a spec that may observe one, as
`next(iter(self.waiting))` does.  Unless no order matters (`order_presumption.py`), such a spec runs
on CPython: the *Python tier*.  To search it faster, `runner/engine_selection.py` asks for an
*accelerator*, a compiled module in which

- a symmetric sort is iterated in the order of its elements, and so has no symmetry;
- a dict is a list of pairs wherever the tier stores its insertion order (`stored_orders.py`);
- code that may observe the order of a set runs in every order (`rewrites/order_sites.py`).  If
  there are too many, it runs in two, and fails if the results differ (`rewrites/both_orders.py`).

If `waiting` is a dict, it becomes a list of pairs, and the example reads the key of the first pair.
As on the tier, `{a: 1, b: 2}` and `{b: 2, a: 1}` are then two states.

Invariant: an accelerator has the tier's states and steps, or else an evaluation error, after which
the tier searches instead.  `compile_accelerator` names the only states that it may merge.  The
order analysis must accept the rewritten module, so a use that the rewrites miss leaves the spec
without an accelerator, and never with a wrong one.  Whoever runs an accelerator must replay each
trace on the tier (`runner/accelerator/tier_replay.py`).

A *step* is an action or `@init`.  The spec's `description` is the tier's analysis of its source.

`docs/errors/MC186.md` lists the constructs that leave a spec without an accelerator.  Keep that
list current.

Tests: in `tests/differential/engines/test_accelerator.py`,
`test_a_generated_spec_has_the_result_of_the_tier` checks the invariant.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from modelcheck.compiler.checks.call_graph import CallGraph
from modelcheck.compiler.checks.iteration_order import check_order_independence
from modelcheck.compiler.checks.loop_commutativity import find_symmetry_breaks
from modelcheck.compiler.histories import with_histories
from modelcheck.compiler.loaded_spec import LoadedSpec
from modelcheck.compiler.pipeline import lower_for_accelerator
from modelcheck.compiler.processes import with_processes
from modelcheck.compiler.rewrites import both_orders, order_sites
from modelcheck.compiler.rewrites.order_refinement import refine_function_order, refine_order
from modelcheck.compiler.stored_orders import StoredOrders
from modelcheck.compiler.value_semantics import with_all_claim_bodies
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Domain, Happened, OneOf, Possible
from modelcheck.ir.module import Module, Typed
from modelcheck.ir.stmt import Function
from modelcheck.ir.traversal import (
    rewrite_with_types,
    walk_with_callees,
)
from modelcheck.loader.errors import checks
from modelcheck.loader.errors.checks import NoAccelerator, UnknownOrder
from modelcheck.source.diagnostic import Diagnostic, SpecError
from modelcheck.source.span import NO_SPAN
from modelcheck.tier_runtime.description import SpecDescription


class _RefusalError(SpecError):
    """There is no accelerator, so the tier searches the spec.  To refuse is always safe.

    Its diagnostics only add to `spec.reasons`, which say why the spec does not compile, so there
    may be none.
    """


def compile_accelerator(
    spec: LoadedSpec, *, keeps_counts: bool = False, tries_every_order: bool = True
) -> LoadedSpec:
    """Return the accelerator of a spec on the Python tier, with the same claims.

    The tier may store the order of a `Counter`, and which immutable objects are shared.  Compiled
    code cannot observe either, so it merges those states; with `keeps_counts`, it is refused then.
    The gate sets that, because it compares the number of states with a manifest.  It also
    merges the states that differ only in a library's zero counts, if no read can see those.

    Raises: `SpecError`, perhaps without diagnostics, if there is no accelerator.
    """
    lowered, description = lower_with_any_orders(spec)
    module = _without_symmetry(lowered.module)
    orders = StoredOrders(module, description, lowered.classes)
    merge = find_state_merge(lowered, description, has_counter=orders.has_counter)
    if merge is not None:
        obstacles = [*merge_observers(module, merge)]
        if obstacles or (keeps_counts and merge.changes_counts):
            raise _RefusalError(*obstacles)
    lowered = replace(lowered, merges_tier_states=merge is not None)
    if tries_every_order:
        with suppress(SpecError):
            in_sets = partial(in_every_order, sets_only=True)
            return replace(lowered, module=_first_accepted_rewrite(orders, spec.reasons, in_sets))
    rewritten = _first_accepted_rewrite(orders, spec.reasons, _in_both_orders)
    return replace(lowered, module=rewritten, tries_two_orders=True)


def lower_with_any_orders(spec: LoadedSpec) -> tuple[LoadedSpec, SpecDescription]:
    """Lower a spec on the Python tier without the checks of orders; also return its description.

    Raises: `SpecError` if it has any other obstacle.
    """
    limited, description = spec.order_limits, spec.description
    if limited is None or description is None:  # The spec has other limits than its orders.
        raise _RefusalError
    if obstacles := [*_declaration_obstacles(spec.module, description)]:
        raise _RefusalError(*obstacles)
    lowered = with_processes(with_histories(lower_for_accelerator(limited, spec.module.name)))
    return replace(lowered, module=_with_claims_of(spec.module, lowered.module)), description


def _with_claims_of(original: Module, lowered: Typed) -> Typed:
    """Drop the lemmas that the caller has removed from `original`, and lowering brought back."""
    wanted = original.claim_kinds()
    claims = tuple(claim for claim in lowered.claims if claim.name in wanted)
    module = Typed(replace(lowered, claims=claims))
    if module.claim_kinds() != wanted:
        raise _RefusalError
    return module


def _first_accepted_rewrite(
    orders: StoredOrders, reasons: Sequence[Diagnostic], test_orders: Callable[[Typed], Typed]
) -> Typed:
    """Return the fastest form of a module that observes no unknown order, or raise `SpecError`."""
    remaining: Sequence[Diagnostic] = ()
    for rewrite in orders.rewrites():
        try:
            # Dicts come first: code that only iterates listed ones needs no test of orders.
            return test_orders(rewrite())
        except SpecError as error:
            remaining = error.diagnostics
    # Report what remains after the last rewrite, which keeps the most orders.
    raise _RefusalError(*(_as_obstacle(dependence, reasons) for dependence in remaining))


def _accepted(module: Typed) -> Typed:
    """Return a module that the order analysis accepts, or raise `SpecError`."""
    # This gives equivalent code of which the analysis accepts more.  For example, the first element
    # of a set becomes its only one, after a guard on its size.
    refined = refine_order(module)
    if remaining := _order_dependences(with_all_claim_bodies(refined)):
        raise SpecError(*([*_late_choices(refined)] or remaining))
    return refined


def _declaration_obstacles(module: Module, description: SpecDescription) -> Iterator[Diagnostic]:
    """Yield the features that rule out an accelerator before anything is lowered."""
    for refinement in module.refinements:
        hint = "to check the other claims natively, move this method to a subclass"
        yield NoAccelerator("a refinement", hint, span=refinement.function.span)
    if description.has_reordered_constants:
        hint = "write `sorted(...)` where a constant iterates a set or a `Map`"
        yield NoAccelerator("a constant that takes an order on import", hint, span=module.span)
    if description.observations.inspecting_classes:
        yield NoAccelerator("`vars` or `__dict__`", "name each attribute instead", span=module.span)


class _StateMerge(NamedTuple):
    """Why the accelerator may have one state where the tier has several."""

    cause: str
    """The construct that makes the tier distinguish them, as a diagnostic names it."""
    hint: str
    changes_happened: bool
    """Whether `happened` may then have another value than on the tier."""
    changes_counts: bool = True
    """Whether released manifests have the counts without the merge."""


def find_state_merge(
    lowered: LoadedSpec, description: SpecDescription, *, has_counter: bool
) -> _StateMerge | None:
    """Return why states may be merged, or `None` if the accelerator has exactly the tier's."""
    if has_counter:
        hint = "loop over all its possible keys, and look each up"
        return _StateMerge("an iterated `Counter`", hint, changes_happened=True)
    if _tier_may_store_sharing(lowered.module, description):
        hint = "compare the keys of objects instead of using `is`"
        # If the tier stores equal records as one object, it merges the same states.
        is_shared = description.observations.may_presume_values and not lowered.drops_library_zeros
        return _StateMerge("`is`", hint, changes_happened=not is_shared)
    if lowered.drops_library_zeros:  # Manifests of 0.4.0 have the counts without these zeros.
        hint = "add `import modelcheck` to the library"
        return _StateMerge(
            "a library's `Counter`", hint, changes_happened=True, changes_counts=False
        )
    return None


def _tier_may_store_sharing(module: Module, description: SpecDescription) -> bool:
    """Return whether the tier may distinguish states by which immutable objects are shared.

    The test is `test_an_identity_test_of_objects_merges_only_the_sharing_of_frozen_records`.
    """
    uses_is_operator = description.observations.compares_identities
    return uses_is_operator and any(map(_is_immutable_object, module.stored_types()))


def _is_immutable_object(type_: ty.Type) -> bool:
    return isinstance(type_, ty.RecordType | ty.ListType) and not ty.is_mutable(type_)


def merge_observers(module: Module, merge: _StateMerge) -> Iterator[Diagnostic]:
    """Yield what compares two states, and so would notice that they have been merged.

    A step between merged states becomes a stutter, and a step to one of them matches `happened`
    for an action that leads to the other.  The test is
    `test_states_are_not_merged_if_it_matters_whether_a_step_stutters`.

    `happened` is no obstacle if the only cause is `is`, and the tier may presume that it meets no
    record (`runner/speculation.py`).
    """
    lines = (line for claim in module.claims for line in claim.function.body)
    nodes = [*walk_with_callees(*lines)]
    observers = {
        **module.stutter_observers(),
        "`possible`": [node.span for node in nodes if isinstance(node, Possible)],
    }
    if merge.changes_happened:
        observers["`happened`"] = [node.span for node in nodes if isinstance(node, Happened)]
    for what, spans in observers.items():
        if spans:
            yield NoAccelerator(f"{what} beside {merge.cause}", merge.hint, span=spans[0])


def _late_choices(module: Module) -> Iterator[Diagnostic]:
    """Yield the last choice of each action that keeps it from running in both orders."""
    for step in (action.function for action in module.actions):
        choices = {node.span for node in walk_with_callees(*step.body) if isinstance(node, OneOf)}
        choices.discard(NO_SPAN)
        if not choices or not _is_dependent(step, module):
            continue
        # If one fixed direction removes the dependence, only the choice is in the way.
        if not _is_dependent(both_orders.directed(step, is_reversed=False), module):
            hint = "choose at the start of the step, or make the loop independent of the order"
            yield NoAccelerator("this `oneof` beside a loop over a set", hint, span=max(choices))


def _as_obstacle(dependence: Diagnostic, reasons: Sequence[Diagnostic]) -> Diagnostic:
    """Return the note for a dependence on an order that no rewrite has removed.

    Its help comes from the spec's own `reasons`: here, even a symmetric sort looks sortable.
    """
    if isinstance(dependence, NoAccelerator | checks.ChoiceInUnordered):
        return replace(dependence, prevents_accelerator=True)
    span = dependence.span
    hint = "remove the other dependences on an order, as their helps say"
    for reason in reasons:
        if (span.path, span.line) in _lines_of(reason):
            hint = reason.help
    # A dependence in an expression describes its collection, but one in a `for` statement does not.
    what = getattr(dependence, "what", "this loop's collection")
    return UnknownOrder(what, hint, span=span)


def _lines_of(reason: Diagnostic) -> set[tuple[str, int]]:
    """Return the path and line of a reason, and of its collection.  They only select a help."""
    lines = {(reason.span.path, reason.span.line)}
    if isinstance(reason, checks.OrderDependence):
        lines.add((reason.collection.span.path, reason.collection.span.line))
    return lines


def _without_symmetry(module: Typed) -> Typed:
    """Return `module` with each symmetric sort turned into an ordered one."""

    def rule(node: object) -> object:
        if isinstance(node, ty.SortType) and node.symmetric:
            return replace(node, symmetric=False)
        if isinstance(node, Domain):
            return replace(node, type=replace(node.type, ordered=True))
        return node

    return rewrite_with_types(module, rule)


def in_every_order(module: Typed, *, sets_only: bool = False) -> Typed:
    """Add the order sites that the order analysis needs.  Raises: `SpecError` if it needs more."""
    with_sites = order_sites.with_order_sites(module, _dependence_test(module), sets_only=sets_only)
    return order_sites.without_sorting(_accepted(with_sites))


def _dependence_test(module: Typed) -> Callable[[Function], bool]:
    refine = refine_function_order(module)  # `refine_order`, for one function at a time
    return lambda function: _is_dependent(refine(function), module)


def _in_both_orders(module: Typed) -> Typed:
    """Like `in_every_order`, but run the steps and claims with their sets in two orders."""
    is_dependent = _dependence_test(module)

    def step(function: Function) -> Function:
        if not is_dependent(function):
            return function
        return both_orders.step_in_both_orders(
            function, is_dependent, both_orders.directed, is_init=function is module.init
        )

    actions = tuple(replace(action, function=step(action.function)) for action in module.actions)
    claims = tuple(
        replace(claim, function=both_orders.claim_in_both_orders(claim.function))
        if is_dependent(claim.function)
        else claim
        for claim in module.claims
    )
    return _accepted(Typed(replace(module, init=step(module.init), actions=actions, claims=claims)))


def _is_dependent(function: Function, module: Module) -> bool:
    """Return whether one step or claim of `module`, with its callees, may observe an order."""
    # The analysis takes a whole module, and `init` is the one function that a module must have.
    isolated = replace(module, init=function, actions=(), claims=())
    return bool(_order_dependences(isolated))


def _order_dependences(module: Module) -> Sequence[Diagnostic]:
    """Run the order analysis: on expressions and, if they pass, on `for` statements."""
    call_graph = CallGraph()
    return check_order_independence(module, call_graph) or find_symmetry_breaks(module, call_graph)
