"""Make compiled code store the insertion orders of the same dicts as the Python tier does.

The Python *tier* runs a spec on CPython.  Where the spec may observe a dict's order, the tier takes
`{a: 1, b: 2}` and `{b: 2, a: 1}` for two states.  `accelerator.py` compiles such a spec, and must
get the same states.  Compiled dicts have no order, so it *lists* them: they become lists of pairs.

The tier's analysis of the source (`SpecDescription`) gives each attribute an *order mask*, whose
bit n is set if the order of the dicts n levels inside it is stored.  If a spec iterates only
`self.votes[node]`, then `votes` has 0b10: the inner dicts keep their order, and the outer one does
not.  An attribute of a record has a mask too, which is added wherever that record is stored.

What happens at a set bit depends on the kind of dict:

    a field whose keys never change            nothing, since it has only one order
    a `Map` (`frozen`)                         nothing: only mutable dicts keep an order
    a field that is a plain `dict`             listed by variable, or else by type
    a nested dict or a `defaultdict`           listed by type, like all dicts of that type
    an `OrderedDict` (`is_ordered`)            listed by type
    a dict as a record (`is_dict_record`)      refused
    a `Counter` (`BagType`)                    its order is lost, which `has_counter` reports

Invariant: after each *step* (an action or `@init`), a listed dict of the state is in insertion
order if its bit is set, and sorted otherwise.  No static check verifies this.  The tests compare
the states with the tier's: `tests/differential/engines/test_nested_orders.py`.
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
from modelcheck.runtime.description import SpecDescription
from modelcheck.source.diagnostic import SpecError


class _KeptOrder(NamedTuple):
    """A type within `field`, at a depth where the tier stores the insertion order of a dict."""

    field: Field
    type: ty.Type

    @property
    def is_whole_field(self) -> bool:
        return self.type is self.field.type


def _fields_with_fixed_keys(module: Module) -> set[str]:
    """Return the dict fields whose keys never change, so that their order splits no states."""
    fixed = {process.name for process in module.processes}
    sources = fixed_key_sources(module)
    for field in module.fields:
        # `sources` has the keys of each dict that CPython keeps in canonical order.  If those are a
        # whole sort (a `Domain`), the key type must be that sort: a wider one admits more keys.
        if (keys := sources.get(field.name)) and (
            not isinstance(keys, Domain) or keys.of == cast("ty.MapType", field.type).key
        ):
            fixed.add(field.name)
    return fixed


class StoredOrders:
    """The dicts whose order is part of the tier's states, and the rewrites that keep just those."""

    def __init__(
        self, module: Typed, description: SpecDescription, classes: Mapping[str, type]
    ) -> None:
        self._module, self._description, self._classes = module, description, classes
        self._kept: list[_KeptOrder] = []
        fixed = _fields_with_fixed_keys(module)
        for field in module.fields:
            for part, is_stored in masked_types(field.type, self._field_mask(field.name)):
                order = _KeptOrder(field, part)
                if is_stored and not (order.is_whole_field and field.name in fixed):
                    self._kept.append(order)
        self.has_counter = any(isinstance(kept.type, ty.BagType) for kept in self._kept)
        """Whether the tier stores the order of a `Counter`, which no rewrite can keep."""

    def _field_mask(self, field_name: str) -> OrderMask:
        # The field of a component has a dotted name, such as `network.messages`.
        *path, attribute = field_name.split(".")
        owner = self._description.root
        for name in path:
            owner = owner.components[name]
        return OrderMask(self._description.order_mask(owner.cls, attribute), self._attribute_mask)

    def _attribute_mask(self, record: str, attribute: str) -> int:
        """Return the order mask that an attribute has wherever its record is stored."""
        return self._description.order_mask(self._classes.get(record, tuple), attribute)

    def rewrites(self) -> Iterator[Callable[[], Typed]]:
        """Yield the rewrites to try.  Later ones turn more dicts into lists, which are slower.

        Each starts from the same module, and raises `SpecError` if it does not apply.  The iterator
        itself raises it, before its first item, if no rewrite can apply.
        """
        module = self._module
        stored: list[tuple[Field, ty.MapType]] = []
        for field, part in self._kept:
            if ty.is_dict_record(part):
                what = f"a dict that serves as a record, in `self.{field.name}`"
                raise SpecError(UnknownOrder(what, "use a dataclass instead", span=field.span))
            if isinstance(part, ty.MapType) and not part.frozen:
                stored.append((field, part))
        # If each such dict is a whole field, it may suffice to change single variables.
        if all(
            part is field.type and is_plain_dict(part) and not part.is_ordered
            for field, part in stored
        ):
            fields = {field.name for field, _ in stored}
            yield partial(keep_insertion_order, module, fields, with_locals=False)
            yield partial(keep_insertion_order, module, fields, with_locals=True)
        # Otherwise choose dicts by type: the stored ones, then also the iterated ones that are not
        # fields, and then all iterated ones.
        nodes = list(CallGraph().all_nodes(with_all_claim_bodies(module)))
        viewed = [node.operand for node in nodes if isinstance(node, VIEWS)]
        inner = [table for table in viewed if not isinstance(table, FieldRead)]
        for tables in ((), inner, viewed) if stored else (inner, viewed):
            seeds = [*(part for _, part in stored), *(table.type for table in tables)]
            yield partial(self._list_by_type, seeds, nodes)

    def _list_by_type(self, seeds: Sequence[ty.Type], nodes: Sequence[Node]) -> Typed:
        """List the dicts of these types, and of all types from or to which they may flow."""
        module = self._module
        types = {getattr(node, "type", ty.NONE) for node in (*nodes, *module.fields)}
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

        lister = DictLister(is_chosen)
        for field in module.fields:
            if not can_list_state(replace(module, fields=(field,)), lister):
                hint = "keep it out of tuples, frozen records and unions with a list"
                raise SpecError(UnknownOrder(f"a dict in `{field.name}`", hint, span=field.span))
        for node in nodes:
            if _may_swap_insertions(node, lister):
                what = "a `defaultdict` that one statement reads at two keys"
                hint = "read each key in a statement of its own"
                raise SpecError(UnknownOrder(what, hint, span=node.span))
        step = partial(self._with_sorting, lister)
        actions = tuple(
            replace(action, function=step(action.function)) for action in module.actions
        )
        return lister.visit(Typed(replace(module, init=step(module.init), actions=actions)))

    def _with_sorting(self, lister: DictLister, step: Function) -> Function:
        """Return a step that ends by sorting the listed dicts whose order the tier drops.

        Dicts are listed by type, so a field may get an order that the tier does not store.  Without
        sorting, one state of the tier would become several.
        """
        sorting: list[Stmt] = []
        for name, type_ in block_effects(step.body).fields.items():
            value = read_variable(place := FieldPlace(name, type_, span=step.span))
            copy = lister.sort_dicts(value, self._field_mask(name))
            if copy is not value:
                sorting.append(Assign(place, copy, span=step.span))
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
