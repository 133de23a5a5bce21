"""Compile a spec that may observe an iteration order, presuming that no order changes a result.

    self.price = max(self.offers.values(), key=lambda offer: offer.price).price

The order analysis refuses this, since a tie goes to the first offer.  Yet all that tie have the
same price.  So the iteration becomes an *order site* (`ir/any_order.py`), and the search runs the
step in every order.  Dicts stay unordered and sorts stay symmetric, as in any compiled spec.

Why that is sound: if no reachable step or claim differs, each has one result for all orders.
CPython's order is among them, so the class can serve as the Python engine.  That result commutes
with renaming, so symmetry reduction applies.  And nothing observes the order of a dict, so a state
need not hold it.  If one differs, or has too many orders, the search raises `UntestedOrder`, and
`runner/speculation.py` starts again with the accelerator.

Each evaluation of a site gets its own order, even of one unchanged dict.  That can only make the
presumption fail needlessly.

Tests: `tests/differential/engines/test_order_presumption.py`.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from modelcheck.compiler import accelerator
from modelcheck.compiler.loaded_spec import LoadedSpec
from modelcheck.compiler.search_sites import find_search_sites
from modelcheck.compiler.stored_orders import StoredOrders
from modelcheck.compiler.value_semantics import with_all_claim_bodies
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.module import Typed
from modelcheck.ir.traversal import walk_with_callees
from modelcheck.ir.type_relations import erase_bounds, find_types, nested_types
from modelcheck.ir.writes import writes
from modelcheck.limits import STOP_EXCEPTIONS


def presume_any_order(spec: LoadedSpec) -> LoadedSpec:
    """Return a spec on the Python tier as a compiled one with order sites, or else as it is."""
    try:
        return _compile(spec) or spec
    except STOP_EXCEPTIONS:
        raise
    except Exception:  # noqa: BLE001  # A refusal, or a crash: CPython can still run the spec.
        return spec


def _compile(spec: LoadedSpec) -> LoadedSpec | None:
    """Return the compiled spec.  Raises: `SpecError` if it observes an order that is no site."""
    lowered, description = accelerator.lower_with_any_orders(spec)
    module = lowered.module
    # Only an accelerator turns the `OrderedDict`s that are left into lists.
    if any(table.is_ordered for table in _dict_types(module)):
        return None
    orders = StoredOrders(module, description, lowered.classes)
    merge = accelerator.find_state_merge(lowered, description, has_counter=orders.has_counter)
    if merge is not None and any(accelerator.merge_observers(module, merge)):
        return None
    if _notices_merged_orders(module, orders):
        return None
    module = accelerator.in_every_order(module)
    searches = find_search_sites(with_all_claim_bodies(module), lowered.file.local_modules())
    if searches and not module.has_order_sites:  # Nothing would start again after an MC409.
        return None
    return replace(
        lowered,
        module=module,
        options=replace(lowered.options, defers_order_checks=False, presumes_any_order=True),
        searches=searches,
        warnings=spec.warnings,
        is_newly_compiled=True,
    )


def _dict_types(module: Typed) -> Iterator[ty.MapType]:
    functions = (*module.transition_functions(), *with_all_claim_bodies(module).claim_functions())
    nodes = walk_with_callees(*(line for function in functions for line in function.body))
    for type_ in {getattr(node, "type", ty.NONE) for node in (*nodes, *module.fields)}:
        yield from find_types(ty.MapType, type_)


def _notices_merged_orders(module: Typed, orders: StoredOrders) -> bool:
    """Return whether a verdict may change because states that differ only in an order are one.

    A step that only reorders a dict becomes a stutter, which matters to fairness and timeouts.  And
    two actions that insert the same keys in different orders become alike for `happened`.
    """
    tables = {erase_bounds(table) for table in orders.stored_dicts}
    claims = with_all_claim_bodies(module).claims
    nodes = [*walk_with_callees(*(line for claim in claims for line in claim.function.body))]
    if tables and any(isinstance(node, ex.Happened) and node.action for node in nodes):
        return True
    asks_about_steps = any(claim.over_steps for claim in claims)
    asks_about_steps |= any(isinstance(node, ex.Possible) for node in nodes)
    if not (asks_about_steps or module.stutter_observers()):
        return False
    return any(_may_reorder(x.function, table) for x in module.actions for table in tables)


def _may_reorder(action: st.Function, table: ty.Type) -> bool:
    """Return whether an action may leave a dict of this type with its items in another order.

    That takes a removal and an insertion, or a dict that comes from elsewhere.
    """
    removes = inserts = False
    for write in writes(action.body):
        place = write.place
        inserts |= isinstance(place, st.KeyPlace) and erase_bounds(place.base.type) == table
        if table not in nested_types(erase_bounds(place.type)):
            continue
        match write.value:
            case ex.Removed() | ex.MapLiteral(items=()):
                removes = True
            case ex.Store():
                inserts = True
            case _:
                return True
    return removes and inserts
