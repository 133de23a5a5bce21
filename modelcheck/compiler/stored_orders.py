"""Make compiled code store the insertion orders of the same dicts as the Python tier does.

The Python *tier* runs a spec on CPython.  Where the spec may observe a dict's order, the tier takes
`{a: 1, b: 2}` and `{b: 2, a: 1}` for two states.  `accelerator.py` compiles such a spec, and must
get the same states.  Compiled dicts have no order, so it *lists* them: they become lists of pairs.

The tier's analysis of the source (`SpecDescription`) gives each attribute an *order mask*, whose
bit n is set if the order of the dicts n levels inside it is stored.  If a spec iterates only
`self.votes[node]`, then `votes` has 0b10: the inner dicts keep their order, and the outer one does
not.  An attribute of a record has a mask too, which is added wherever that record is stored.

There are two rewrites.  `keep_insertion_order` lists dicts *by variable*: it changes the given
fields, and optionally the locals.  `_TypeBasedRewrite` lists them *by type*, which also reaches
nested dicts, but may list more than necessary.  What happens at a set bit depends on the dict:

    a field whose keys never change            nothing, since it has only one order
    a `Map` (`frozen`)                         nothing: only mutable dicts keep an order
    a field that is a plain `dict`             listed by variable, or else by type
    a nested dict or a `defaultdict`           listed by type, like all dicts of that type
    an `OrderedDict` (`is_ordered`)            listed by type
    a dict as a record (`is_dict_record`)      refused
    a `Counter` (`BagType`)                    its order is lost, which `has_counter` reports

Invariant: after each *step* (an action or `@init`), a listed dict of the state is in insertion
order if its bit is set, and sorted otherwise.

Tests: in `tests/differential/engines/test_nested_orders.py`,
`test_a_spec_has_the_states_and_verdicts_of_the_tier` checks the invariant.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial
from typing import NamedTuple, cast

from modelcheck.compiler.checks.call_graph import CallGraph
from modelcheck.compiler.rewrites.insertion_order import fixed_key_sources
from modelcheck.compiler.rewrites.nested_dicts import DictLister, can_list_state
from modelcheck.compiler.rewrites.order_masks import OrderMask, masked_types
from modelcheck.compiler.rewrites.ordered_dicts import VIEWS, is_plain_dict, keep_insertion_order
from modelcheck.compiler.value_semantics import with_all_claim_bodies
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Domain, FieldRead, GetOr
from modelcheck.ir.graph_search import depth_first
from modelcheck.ir.module import Field, Module, Typed
from modelcheck.ir.stmt import Assign, CallStmt, FieldPlace, Function, Return, Stmt, read_variable
from modelcheck.ir.traversal import (
    Node,
    children,
    expand_statements,
    is_expr,
    walk_with_callees,
)
from modelcheck.ir.type_relations import erase_bounds, find_types, is_assignable
from modelcheck.loader.errors.checks import UnknownOrder
from modelcheck.passes.effects import block_effects
from modelcheck.source.diagnostic import SpecError
from modelcheck.tier_runtime.description import SpecDescription


class _KeptOrder(NamedTuple):
    """A type within `field`, at a depth where the tier stores the insertion order of a dict."""

    field: Field
    type: ty.Type

    @property
    def is_whole_field(self) -> bool:
        """Whether this is the field's own type, which `masked_types` yields without copying it."""
        return self.type is self.field.type

    @property
    def is_mutable_dict(self) -> bool:
        return isinstance(self.type, ty.MapType) and not self.type.frozen

    def can_list_by_variable(self) -> bool:
        """Return whether a mutable dict is a field that is a plain `dict`."""
        table = cast("ty.MapType", self.type)
        return self.is_whole_field and is_plain_dict(table) and not table.is_ordered


def _fields_with_fixed_keys(module: Module) -> set[str]:
    """Return the dict fields whose keys never change, so that their order splits no states."""
    fixed = {process.name for process in module.processes}
    sources = fixed_key_sources(module)
    for field in module.fields:
        # Only a dict that CPython always has in canonical order has an expression for its keys.
        keys = sources.get(field.name)
        if keys is None:
            continue
        # If they are a whole sort (a `Domain`), a wider key type leaves room for others.
        key_type = cast("ty.MapType", field.type).key
        admits_more_keys = isinstance(keys, Domain) and keys.of != key_type
        if not admits_more_keys:
            fixed.add(field.name)
    return fixed


class _OrderMasks:
    """Looks up the tier's order masks by the names that fields and records have in the IR."""

    def __init__(self, description: SpecDescription, classes: Mapping[str, type]) -> None:
        self._description = description
        self._classes = classes

    def of_field(self, field_name: str) -> OrderMask:
        # The field of a component has a dotted name, such as `network.messages`.
        *path, attribute = field_name.split(".")
        owner = self._description.root
        for name in path:
            owner = owner.components[name]
        return OrderMask(self._description.order_mask(owner.cls, attribute), self._of_attribute)

    def _of_attribute(self, record: str, attribute: str) -> int:
        """Return the order mask that an attribute has wherever its record is stored."""
        return self._description.order_mask(self._classes.get(record, tuple), attribute)


class StoredOrders:
    """The dicts whose order is part of the tier's states, and the rewrites that keep just those."""

    def __init__(
        self, module: Typed, description: SpecDescription, classes: Mapping[str, type]
    ) -> None:
        self._module = module
        self._masks = _OrderMasks(description, classes)
        self._kept: list[_KeptOrder] = []
        fixed = _fields_with_fixed_keys(module)
        for field in module.fields:
            # This visits the field's type and those within it, each with its bit of the mask.
            for part, is_stored in masked_types(field.type, self._masks.of_field(field.name)):
                order = _KeptOrder(field, part)
                if is_stored and not (order.is_whole_field and field.name in fixed):
                    self._kept.append(order)
        self.has_counter = any(isinstance(kept.type, ty.BagType) for kept in self._kept)
        """Whether the tier stores the order of a `Counter`, which no rewrite can keep."""

    @property
    def stored_dicts(self) -> list[ty.Type]:
        """The types of the dicts, and of the records for dicts, whose order the tier stores."""
        kept = self._kept
        return [x.type for x in kept if x.is_mutable_dict or ty.is_dict_record(x.type)]

    def _reject_dict_records(self) -> None:
        """Raise `SpecError` if the tier stores the order of a dict that is compiled as a record."""
        for field, part in self._kept:
            if ty.is_dict_record(part):
                what = f"a dict that serves as a record, in `self.{field.name}`"
                raise SpecError(UnknownOrder(what, "use a dataclass instead", span=field.span))

    def rewrites(self) -> Iterator[Callable[[], Typed]]:
        """Yield the rewrites to try.  Later ones turn more dicts into lists, which are slower.

        Each starts from the same module, and raises `SpecError` when called if it does not apply.
        Its result may still observe the order of an unlisted dict, so the caller must check that.
        `accelerator._first_accepted_rewrite` takes the first result that observes none.

        Raises: `SpecError`, before it yields any, if the order of a dict record is stored.
        """
        self._reject_dict_records()
        module = self._module
        stored = [kept for kept in self._kept if kept.is_mutable_dict]
        # By variable: list just these fields, and then the local dicts as well.
        if all(map(_KeptOrder.can_list_by_variable, stored)):
            fields = {kept.field.name for kept in stored}
            yield partial(keep_insertion_order, module, fields, with_locals=False)
            yield partial(keep_insertion_order, module, fields, with_locals=True)

        # By type: list the stored dicts, and then more and more of the iterated ones.
        nodes = list(CallGraph().all_nodes(with_all_claim_bodies(module)))
        by_type = _TypeBasedRewrite(module, self._masks, nodes)
        stored_types = [kept.type for kept in stored]
        if stored_types:
            yield partial(by_type.apply, stored_types)
        iterated = [node.operand for node in nodes if isinstance(node, VIEWS)]
        iterated_non_fields = [table for table in iterated if not isinstance(table, FieldRead)]
        for tables in (iterated_non_fields, iterated):
            seeds = stored_types + [table.type for table in tables]
            yield partial(by_type.apply, seeds)


class _TypeBasedRewrite:
    """Turns all dicts of certain types into lists of pairs, wherever they occur in a module."""

    def __init__(self, module: Typed, masks: _OrderMasks, all_nodes: Sequence[Node]) -> None:
        self._module = module
        self._masks = masks
        self._nodes = all_nodes
        """The nodes of all steps and claims of `module`, and of their callees."""

    def apply(self, seeds: Sequence[ty.Type]) -> Typed:
        """List the dicts of these types, and of all types from or to which they may flow.

        Raises: `SpecError` if one of those dicts cannot be listed.
        """
        module = self._module
        lister = self._lister_for(seeds)
        self._reject_unlistable(lister)
        # Sorting is written in terms of dicts, so it is added before they become lists.
        with_sorting = partial(self._with_sorting, lister)
        actions = tuple(
            replace(action, function=with_sorting(action.function)) for action in module.actions
        )
        return lister.visit(Typed(replace(module, init=with_sorting(module.init), actions=actions)))

    def _lister_for(self, seeds: Sequence[ty.Type]) -> DictLister:
        """Return the rewriter that lists the dict types connected with `seeds` by assignability.

        Both sides of an assignment need the same representation.  To list a type needlessly adds no
        states, because `_with_sorting` removes the orders that the tier lacks.
        """
        module = self._module
        types = {getattr(node, "type", ty.NONE) for node in (*self._nodes, *module.fields)}
        tables = {_shape(table) for type_ in types for table in find_types(ty.MapType, type_)}

        def related(table: ty.Type) -> list[ty.Type]:
            return [
                other
                for other in tables
                if is_assignable(other, table) or is_assignable(table, other)
            ]

        roots = [_shape(seed) for seed in seeds if isinstance(seed, ty.MapType)]
        chosen = set(depth_first(roots, related))
        # The dict that holds the frames of a process has fixed keys, and is never listed.
        processes = {process.name for process in module.processes}
        frames = {field.type for field in module.fields if field.name in processes}

        @cache
        def is_chosen(table: ty.MapType) -> bool:
            return table not in frames and _shape(table) in chosen

        return DictLister(is_chosen)

    def _reject_unlistable(self, lister: DictLister) -> None:
        """Raise `SpecError` if a listed dict cannot be stored, or may get the wrong order."""
        module = self._module
        for field in module.fields:
            if not can_list_state(replace(module, fields=(field,)), lister):
                hint = "keep it out of tuples, frozen records and unions with a list"
                raise SpecError(UnknownOrder(f"a dict in `{field.name}`", hint, span=field.span))
        for node in self._nodes:
            if _may_swap_insertions(node, lister):
                what = "a `defaultdict` that one statement reads at two keys"
                hint = "read each key in a statement of its own"
                raise SpecError(UnknownOrder(what, hint, span=node.span))

    def _with_sorting(self, lister: DictLister, step: Function) -> Function:
        """Return a step that ends by sorting the listed dicts whose order the tier drops.

        Dicts are listed by type, so a field may get an order that the tier does not store.  Without
        sorting, one state of the tier would become several.
        """
        sorting: list[Stmt] = []
        for name, type_ in block_effects(step.body).fields.items():
            place = FieldPlace(name, type_, span=step.span)
            value = read_variable(place)
            sorted_value = lister.sort_dicts(value, self._masks.of_field(name))
            if sorted_value is not value:  # With nothing to sort, it returns its argument.
                sorting.append(Assign(place, sorted_value, span=step.span))
        body = expand_statements(
            step.body,
            lambda statement: (
                [*sorting, statement] if isinstance(statement, Return) else [statement]
            ),
        )
        return replace(step, body=(*body, *sorting))


def _shape(table: ty.MapType) -> ty.Type:
    """Return a dict's type without its bounds and options, which may differ along a flow."""
    return erase_bounds(ty.MapType(table.key, table.value))


def _may_swap_insertions(statement: Node, lister: DictLister) -> bool:
    """Return whether a statement reads a listed `defaultdict` at two keys, in an uncertain order.

    Reading a missing key inserts it, so the order of the reads decides the order of the list.
    Lowering does not always keep CPython's order of evaluation within a statement.
    """
    if not isinstance(statement, Stmt):
        return False
    operands = children(statement.call if isinstance(statement, CallStmt) else statement)
    reads = {
        (erase_bounds(table), node.key)
        for node in walk_with_callees(*filter(is_expr, operands))
        if isinstance(node, GetOr) and isinstance(table := node.operand.type, ty.MapType)
        if table.default is not None and lister.is_listed(table)
    }
    keys_by_table = dict(reads)  # It keeps only one key for each type of dict.
    return len(keys_by_table) < len(reads)
