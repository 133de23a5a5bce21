"""Convert a module to value semantics, and check that it still means what its class does.

CPython shares objects and keeps dicts in insertion order.  The IR copies values, and its sets and
dicts have no order.  `check_module` runs the analyses in `checks/`, which report each place where
that could matter (a *violation*), and the rewrites that remove such places.  For example,
`log = self.logs[n]; log.append(1)` mutates an alias, and becomes `self.logs[n].append(1)`.

The stages run in this order:

1. A read of a `defaultdict` becomes a write, which the alias analysis must see.  With
   `Fallback.OBJECTS`, a loop that changes what its generator expression reads is fused with it.
2. References become the places that they refer to, and all general checks run.
3. If objects are still shared, a suspended process keeps their keys in place of the objects.
4. `OrderedDict`s become lists, which requires that no alias is left.  That provides new orders, so
   the orders are checked again.
5. A store to a record's attribute becomes a store of the record.  The analyses above need the
   original form.
6. A spec with monotonic sorts must be invariant under shifting them.

Invariant: a module without violations means what the class does.  The exception is an
*accelerator*: compiled code for a spec that otherwise runs on CPython because it may observe an
order.  It has `options.defers_order_checks`, and `accelerator.py` checks its orders later.

Passes that few specs need are imported where they are used, to save start-up time.
Tests: `tests/unit/compiler/checks/`, `tests/differential/constructs/test_saved_references.py`.

The rewrites in `references/` preserve CPython's meaning.  The alias analysis then accepts a spec
only if no object is mutated while a second name for it is still read, and no two places share an
object that a step may mutate.  Values and references then agree
(`tests/differential/constructs/test_references.py`).
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import NamedTuple

from modelcheck.compiler.checks.alias_analysis import ALIAS_DIAGNOSTICS, check_aliasing
from modelcheck.compiler.checks.call_graph import CallGraph
from modelcheck.compiler.checks.counter_zero_entries import find_library_reads
from modelcheck.compiler.checks.driver import ORDER_DIAGNOSTICS, check_orders, run_checks
from modelcheck.compiler.checks.unordered_choices import has_chosen_iterable
from modelcheck.compiler.lowering.core.coercions import is_variadic_tuple
from modelcheck.compiler.lowering.core.context import (
    LoweringContext,
)
from modelcheck.compiler.lowering.declarations import spec_class as spec_classes
from modelcheck.compiler.processes import as_held_object, with_saved_locals
from modelcheck.compiler.references.inlining import with_distinct_sites, writes_in_expressions
from modelcheck.compiler.references.record_updates import eliminate_record_places, has_record_places
from modelcheck.compiler.release_history import Fallback, Imitation, ReleaseHistory
from modelcheck.compiler.rewrites.function_map import map_functions
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Claim, Module, Typed
from modelcheck.ir.traversal import is_expr
from modelcheck.ir.type_relations import nested_types
from modelcheck.ir.types import is_mutable
from modelcheck.ir.values import is_tuple
from modelcheck.source.diagnostic import Diagnostic, SpecError


class Checked(NamedTuple):
    """A module after some of the stages, with the violations that are left in it."""

    module: Typed
    violations: tuple[Diagnostic, ...]

    @property
    def non_order_violations(self) -> tuple[Diagnostic, ...]:
        return tuple(error for error in self.violations if not isinstance(error, ORDER_DIAGNOSTICS))


def check_module(lowered: Typed, context: LoweringContext) -> Checked:
    """Run all stages on the module that was lowered in `context`.

    The `has_*` flags of `context` say which constructs lowering has met.
    Raises: `SpecError` if a rewrite does not apply.
    """
    if context.list_in_tuple and _stores_list_in_tuple(with_all_claim_bodies(lowered)):
        return Checked(lowered, (context.list_in_tuple,))
    if context.has_defaultdicts:
        from modelcheck.compiler.rewrites.default_reads import insert_defaults

        lowered = insert_defaults(lowered)

    graph = CallGraph()
    # A stale generator is an alias violation, which requests this fallback.  It marks the spec as
    # newly compiled, and the attempt without it decides which mistakes reject the spec.
    if context.releases.fallback >= Fallback.OBJECTS:
        from modelcheck.compiler.loop_fusion import fuse_stale_generators

        lowered = fuse_stale_generators(lowered, graph)
    resolved = _without_references(lowered, context, graph)
    if _alias_violations(resolved.violations) and _request_object_fallback(context.releases):
        module, violations = _retry_with_keyed_frames(lowered, resolved, context, graph)
    else:
        module, violations = _with_known_orders(resolved, context)

    if has_record_places(with_all_claim_bodies(module)):
        module = eliminate_record_places(module)
    if context.has_monotonic_sorts and not violations:
        from modelcheck.compiler.checks.shift_invariance import check_shift_invariance

        violations = check_shift_invariance(module, context.monotonic_calls)
    return Checked(module, violations)


def with_all_claim_bodies(module: Typed) -> Typed:
    """Add temporal, fairness and refinement bodies as claims, so that the same checks apply.

    The result is only for analyses.  A search of it would check those bodies as real claims.
    """
    bodies = [body for claim in module.temporal for body in claim.bodies]
    bodies += [constraint.function for constraint in module.fair]
    claims = [Claim(ClaimKind.STEP_INVARIANT, body, over_steps=True) for body in bodies]
    claims += map(spec_classes.mapping_as_claim, module.refinements)
    return Typed(replace(module, claims=(*module.claims, *claims))) if claims else module


def drops_library_zeros(context: LoweringContext) -> bool:
    """Return the `LoadedSpec` attribute of this name.  Requires: `check_module` has passed."""
    libraries = context.loaded.library_sources()
    if not libraries or context.resolved_aliases is None:
        return False
    module, _ = context.resolved_aliases  # Stage 5 hides the decrements from the analysis.
    return bool(find_library_reads(with_all_claim_bodies(module), libraries))


def _request_object_fallback(releases: ReleaseHistory) -> bool:
    """Return whether `Fallback.OBJECTS` is on; if not, ask `retries.py` for it after a failure.

    Here it allows stage 3, and the more precise forms of stages 2 and 4.

    Call it only once a simpler rewrite has failed.  Stores identify a spec by its IR, so a spec
    that compiles without it must keep doing so:
    `test_a_spec_that_compiles_without_following_lists_keeps_its_released_digest`.
    """
    return releases.uses(Fallback.OBJECTS)


def _stores_list_in_tuple(module: Module) -> bool:
    """Return whether a tuple with a list is in a field or another value, or passes as immutable."""
    types = {node.type for node in CallGraph().all_nodes(module) if is_expr(node)}
    parts = set(module.stored_types())
    for type_ in types:
        itself, *inner = nested_types(type_)
        parts.update(inner)
        if not is_mutable(itself):  # A temporary tuple that is typed as mutable is tracked.
            parts.add(itself)
    tuples = (
        part for part in parts if is_variadic_tuple(part) or is_tuple(getattr(part, "name", ""))
    )
    return any(is_mutable(item) for part in tuples for item in nested_types(part))


def _run_checks(
    module: Typed, graph: CallGraph, aliases: Iterable[Diagnostic], context: LoweringContext
) -> tuple[Diagnostic, ...]:
    loaded, options = context.loaded, context.options
    # A parameter may have too many values to list (MC229) if the sizes come from a log or a proof
    # has dropped bounds.  So may that of an action whose arguments a log supplies.
    return run_checks(
        module,
        graph,
        aliases,
        limits_bindings=not (options.is_grown or options.has_dropped_bounds),
        lists_actions=not options.has_logged_arguments,
        libraries=loaded.library_sources(),
    )


def _alias_violations(violations: Iterable[Diagnostic]) -> list[Diagnostic]:
    return [error for error in violations if isinstance(error, ALIAS_DIAGNOSTICS)]


# --- Stage 2: references.


def _without_references(lowered: Typed, context: LoweringContext, graph: CallGraph) -> Checked:
    """Replace references by their places, and run the general checks."""
    # The cache only saves time: an accelerator checks the same `lowered` with a copy of `context`.
    if context.resolved_aliases is None:
        context.resolved_aliases = _resolve_aliases(lowered, graph, context.releases)
    module, aliases = context.resolved_aliases
    violations = _run_checks(with_all_claim_bodies(module), graph, aliases, context)
    return Checked(module, violations)


def _resolve_aliases(
    original: Typed, graph: CallGraph, releases: ReleaseHistory
) -> tuple[Typed, tuple[Diagnostic, ...]]:
    """Replace references by places until no mutation has an alias; return the aliases left."""
    module = original
    is_precise = releases.fallback >= Fallback.OBJECTS  # This does not request the fallback.
    aliases = check_aliasing(with_all_claim_bodies(module), graph, is_precise=is_precise)
    # The second try also follows objects through temporary lists.  Each starts from the original.
    for by_keys in (False, True):
        if not _alias_violations(aliases):
            break
        if by_keys and not _request_object_fallback(releases):
            break
        from modelcheck.compiler.references import key_propagation, propagation  # start-up time

        if by_keys:
            resolved = key_propagation.resolve_references_by_keys(original)
        else:
            resolved = propagation.resolve_references(original)
        # Discard a result in which an expression writes a field, which the IR forbids.
        if not writes_in_expressions(with_all_claim_bodies(resolved)):
            module = resolved
            aliases = check_aliasing(with_all_claim_bodies(module), graph, is_precise=is_precise)
    # This comes last, so that a spec that compiles without it keeps its IR.
    if is_precise and _alias_violations(aliases):
        from modelcheck.compiler.references import key_propagation, selection  # start-up time

        saved = map_functions(original, selection.with_saved_zip_operands)
        if saved != original:
            resolved = key_propagation.resolve_references_by_keys(saved)
            module = module if writes_in_expressions(with_all_claim_bodies(resolved)) else resolved
        aliases = _check_distinct_sites(module, graph)
    return module, aliases


def _check_distinct_sites(module: Typed, graph: CallGraph) -> tuple[Diagnostic, ...]:
    """Run the precise alias analysis, with the inlined copies of a helper told apart."""
    distinct = with_distinct_sites(with_all_claim_bodies(module))
    return check_aliasing(distinct, graph, is_precise=True)


# --- Stage 3: objects that a process holds across a `yield`.


def _retry_with_keyed_frames(
    lowered: Typed, resolved: Checked, context: LoweringContext, graph: CallGraph
) -> Checked:
    """Run stages 3 and 4, given the input of stage 2 and its result, which still has aliases."""
    keyed = _with_keyed_frames(lowered, context, graph) or resolved
    keyed = Checked(keyed.module, with_saved_locals(keyed.violations, keyed.module))
    result = _with_known_orders(keyed, context)
    if keyed.non_order_violations or not result.violations:
        return result
    # Only order violations are left, which callers take to mean that an accelerator is possible.
    # But an accelerator cannot use stage 3, so report the aliases that it would still have:
    # `test_a_held_object_is_named_if_it_prevents_the_acceleration`.
    held = with_saved_locals(_alias_violations(resolved.violations), lowered)
    return Checked(result.module, (*result.violations, *map(as_held_object, held)))


def _with_keyed_frames(module: Typed, context: LoweringContext, graph: CallGraph) -> Checked | None:
    """Return `module` with references in its frames, and its diagnostics, if that is possible.

    A *frame* holds the locals of a suspended process: see `references/frames.py`.  `module` must be
    the one from before `_resolve_aliases`, since the rewrite resolves references itself.

    On success, `context` gets the classes of the references, and records the presumption.
    """
    from modelcheck.compiler.references import frames, validity_checks  # start-up time

    # The rewrite needs a presumption.  An accelerator must have the states that the class has on
    # CPython, whose frames hold objects.
    if not context.options.allows_presumptions or context.is_for_accelerator():
        return None
    if (rewritten := frames.with_references(module)) is None:
        return None
    result, keyed = rewritten
    if writes_in_expressions(with_all_claim_bodies(result)):
        return None
    context.classes.update(keyed.classes())
    context.inference.is_speculative = True
    checked = with_all_claim_bodies(result)
    aliases = _check_distinct_sites(result, graph)
    violations = _run_checks(checked, graph, aliases, context)
    result = validity_checks.with_presumptions(frames.without_marks(result), keyed)
    return Checked(result, violations)


# --- Stage 4: iteration orders.


def _with_known_orders(checked: Checked, context: LoweringContext) -> Checked:
    """Turn `OrderedDict`s into lists and recheck the orders; other violations stay."""
    module, others = checked.module, checked.non_order_violations
    has_association_lists = context.has_ordered_dicts and not others
    if has_association_lists:
        module = _without_ordered_dicts(module, context)
    if context.options.defers_order_checks:
        return Checked(module, others)
    has_order_violations = len(others) < len(checked.violations)
    if has_association_lists or has_order_violations or _imitates_refined_orders(module, context):
        return _refine_order(module, others, context)
    return checked


def _imitates_refined_orders(module: Typed, context: LoweringContext) -> bool:
    """Return whether to refine as 0.5.0 did, which decided that for each spec of a refinement."""
    if Imitation.REFINED_ORDERS not in context.options.imitations:
        return False
    return any(map(has_chosen_iterable, CallGraph().all_nodes(with_all_claim_bodies(module))))


def _without_ordered_dicts(module: Typed, context: LoweringContext) -> Typed:
    """Store each `OrderedDict` as a list of pairs: by variable if possible, or else by type."""
    from modelcheck.compiler.rewrites.association_lists import store_as_association_lists

    try:
        return store_as_association_lists(module)
    except SpecError:
        from modelcheck.compiler.rewrites.nested_dicts import DictLister, can_list_state

        lister = DictLister()
        if module.refinements or not can_list_state(module, lister):
            raise
        # An accelerator lists them together with its plain dicts.
        return module if context.options.defers_order_checks else lister.visit(module)


def _refine_order(
    module: Typed, others: tuple[Diagnostic, ...], context: LoweringContext
) -> Checked:
    """Check the iteration orders again, more precisely; the `others` violations stand."""
    plain = _recheck_orders(module, others, follows_calls=False)
    has_order_violations = len(plain.violations) > len(others)
    # The extended analysis, which follows lists through calls, rests on a presumption.
    if not has_order_violations or context.options.has_misspeculated:
        return plain
    extended = _recheck_orders(module, others, follows_calls=True)
    if extended.violations:  # Both fail, so report only what the more precise one finds.
        return extended
    if _request_object_fallback(context.releases):
        return extended
    return plain  # This attempt fails, and the requested one gets `extended`.


def _recheck_orders(
    module: Typed, others: tuple[Diagnostic, ...], *, follows_calls: bool
) -> Checked:
    from modelcheck.compiler.rewrites.order_refinement import refine_order

    refined = refine_order(module, follows_calls=follows_calls)
    kept = (*others, *check_orders(with_all_claim_bodies(refined), tracks_lists=follows_calls))
    return Checked(refined, tuple(sorted(kept, key=lambda error: (error.span, error.code))))
