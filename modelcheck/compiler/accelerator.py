"""Compile a spec that only its iteration orders keep on the Python tier, under that tier's rules.

Compiled sets and dicts have no order, so the compiler refuses a spec that may observe one, as
`next(iter(self.waiting))` does.  Such a spec runs on CPython: the *Python tier*.  To search it
faster, `runner/engine_selection.py` asks for an *accelerator*, a compiled module in which

- a symmetric sort is iterated in the order of its elements, and so has no symmetry;
- a dict is a list of pairs wherever the tier stores its insertion order
  (`rewrites/ordered_dicts.py` for whole variables, or else `rewrites/nested_dicts.py`);
- code that may observe the order of a set runs in two orders, and fails if the results differ
  (`rewrites/both_orders.py`).

If `waiting` is a dict, it becomes a list of pairs, and the example reads the key of the first pair.
As on the tier, `{a: 1, b: 2}` and `{b: 2, a: 1}` are then two states.

Invariant: an accelerator has the tier's states and steps, or else an evaluation error, after which
the tier searches instead.  `compile_accelerator` names the only states that it may merge.  The
order analysis must accept the rewritten module, so a use that the rewrites miss leaves the spec
without an accelerator, and never with a wrong one.  Only `runner/accelerated_search.py` may run an
accelerator, since it replays each trace on the tier.

To *list* a dict is to turn it into such a list of pairs.  A *step* is an action or `@init`.  The
spec's `description` is the tier's analysis of its source.  It gives each attribute an *order mask*,
whose bit n is set if the tier stores the order of the dicts n levels inside that attribute.

Tests: `tests/differential/engines/test_accelerator.py` and `test_nested_orders.py` beside it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial
from typing import NamedTuple, cast

from modelcheck.compiler.checks.call_graph import CallGraph
from modelcheck.compiler.checks.iteration_order import check_order_independence
from modelcheck.compiler.checks.loop_commutativity import find_symmetry_breaks
from modelcheck.compiler.histories import with_histories
from modelcheck.compiler.loaded_spec import LoadedSpec
from modelcheck.compiler.pipeline import lower_for_accelerator, with_all_claim_bodies
from modelcheck.compiler.processes import with_processes
from modelcheck.compiler.rewrites import both_orders
from modelcheck.compiler.rewrites.insertion_order import fixed_key_sources
from modelcheck.compiler.rewrites.nested_dicts import (
    DictLister,
    can_list_state,
)
from modelcheck.compiler.rewrites.order_masks import OrderMask, masked_types
from modelcheck.compiler.rewrites.order_refinement import refine_function_order, refine_order
from modelcheck.compiler.rewrites.ordered_dicts import VIEWS, is_plain_dict, keep_insertion_order
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Domain, FieldRead, GetOr, Happened, OneOf, Possible
from modelcheck.ir.graph_search import depth_first
from modelcheck.ir.module import Field, Module, Typed
from modelcheck.ir.stmt import Assign, CallStmt, FieldPlace, Function, Return, Stmt, read_variable
from modelcheck.ir.traversal import (
    Node,
    children,
    expand_statements,
    is_expr,
    rewrite_with_types,
    walk_with_callees,
)
from modelcheck.ir.type_relations import erase_bounds, find_types, is_assignable
from modelcheck.loader.errors import checks
from modelcheck.loader.errors.checks import NoAccelerator, UnknownOrder
from modelcheck.passes.effects import block_effects
from modelcheck.runtime.description import SpecDescription
from modelcheck.source.diagnostic import Diagnostic, SpecError
from modelcheck.source.span import NO_SPAN


def compile_accelerator(spec: LoadedSpec, *, keeps_counts: bool = False) -> LoadedSpec:
    """Return the accelerator of a spec on the Python tier, with the same claims.

    The tier may store the order of a `Counter`, and which immutable objects are shared.  Compiled
    code cannot observe either, so it merges those states; with `keeps_counts`, it is refused then.
    The gate sets that, because it compares the number of states with a manifest.

    Raises: `SpecError` if there is no accelerator.  Its diagnostics add to `spec.reasons`, which
    say why the spec does not compile, so there may be none.
    """
    file, description = spec.order_dependent_file, spec.description
    if file is None or description is None:  # The spec has other limits than its orders.
        raise SpecError
    if obstacles := [*_declaration_obstacles(spec.module, description)]:
        raise SpecError(*obstacles)
    lowered = with_processes(with_histories(lower_for_accelerator(file, spec.module.name)))
    # Lowering the file again brings back any lemmas that the caller has removed from `spec`.
    names = spec.module.claim_kinds()
    claims = tuple(claim for claim in lowered.module.claims if claim.name in names)
    module = _without_symmetry(Typed(replace(lowered.module, claims=claims)))
    if module.claim_kinds() != names:
        raise SpecError
    uses_is = description.observations.compares_identities
    orders = _StoredOrders(module, description, lowered.classes)
    merges_states = orders.has_counter or (uses_is and _may_store_identities(module))
    if merges_states:
        obstacles = [*_merge_observers(module, description, has_counter=orders.has_counter)]
        if obstacles or keeps_counts:
            raise SpecError(*obstacles)
    remaining: Sequence[Diagnostic] = ()
    for rewrite in orders.rewrites():
        try:
            checked = refine_order(_in_both_orders(rewrite()))
        except SpecError as error:
            remaining = error.diagnostics
            continue
        remaining = _order_dependences(with_all_claim_bodies(checked))
        if not remaining:
            return replace(lowered, module=checked, merges_tier_states=merges_states)
        remaining = [*_late_choices(checked)] or remaining
    # Report what remains after the last rewrite, which keeps the most orders.
    raise SpecError(*(_as_obstacle(dependence, spec.reasons) for dependence in remaining))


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


def _merge_observers(
    module: Module, description: SpecDescription, *, has_counter: bool
) -> Iterator[Diagnostic]:
    """Yield what compares two states, and so would notice that they have been merged.

    A step between merged states becomes a stutter, and a step to one of them matches `happened`
    for an action that leads to the other.
    """
    cause, hint = "`is`", "compare the keys of objects instead of using `is`"
    if has_counter:
        cause, hint = "an iterated `Counter`", "loop over all its possible keys, and look each up"
    lines = (line for claim in module.claims for line in claim.function.body)
    nodes = [*walk_with_callees(*lines)]
    observers = {
        **module.stutter_observers(),
        "`possible`": [node.span for node in nodes if isinstance(node, Possible)],
    }
    # With `may_presume_values`, the tier stores equal records as one object.  Unless a `Counter` is
    # involved, it then merges the same states, and `happened` means the same on both.
    if has_counter or not description.observations.may_presume_values:
        observers["`happened`"] = [node.span for node in nodes if isinstance(node, Happened)]
    for what, spans in observers.items():
        if spans:
            yield NoAccelerator(f"{what} beside {cause}", hint, span=spans[0])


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
    span, hint = dependence.span, "remove the other dependences on an order, as their helps say"
    for reason in reasons:
        # A reason matches on its own line, or on that of the collection that it iterates.
        loop = getattr(reason, "collection", reason).span
        if (span.path, span.line) in {(reason.span.path, reason.span.line), (loop.path, loop.line)}:
            hint = reason.help
    return UnknownOrder(getattr(dependence, "what", "this loop's collection"), hint, span=span)


def _may_store_identities(module: Module) -> bool:
    """Return whether the tier may distinguish states by which immutable objects are shared."""
    parts = module.stored_types()
    return any(
        isinstance(part, ty.RecordType | ty.ListType) and not ty.is_mutable(part) for part in parts
    )


def _without_symmetry(module: Typed) -> Typed:
    """Return `module` with each symmetric sort turned into an ordered one."""

    def rule(node: object) -> object:
        if isinstance(node, ty.SortType) and node.symmetric:
            return replace(node, symmetric=False)
        if isinstance(node, Domain):
            return replace(node, type=replace(node.type, ordered=True))
        return node

    return rewrite_with_types(module, rule)


class _KeptOrder(NamedTuple):
    """A type within `field`, at a depth where the tier stores the insertion order of a dict."""

    field: Field
    type: ty.Type


class _StoredOrders:
    """The dicts whose order is part of the tier's states, and the rewrites that keep just those."""

    def __init__(
        self, module: Typed, description: SpecDescription, classes: Mapping[str, type]
    ) -> None:
        self._module, self._description, self._classes = module, description, classes
        self._masks: dict[str, OrderMask] = {}
        """By the name of the field."""
        self._fixed = {process.name for process in module.processes}
        """The dict fields whose keys never change, so that their order distinguishes no states."""
        sources = fixed_key_sources(module)
        for field in module.fields:
            # The field of a component has a dotted name, such as `network.messages`.
            *path, attribute = field.name.split(".")
            owner = description.root
            for name in path:
                owner = owner.components[name]
            depths = description.order_mask(owner.cls, attribute)
            self._masks[field.name] = OrderMask(depths, self._own_mask)
            # `sources` has the keys of each dict that CPython keeps in canonical order.  If those
            # are a whole sort (a `Domain`), the key type must be that sort: a wider one has room
            # for more keys.
            if (keys := sources.get(field.name)) and (
                not isinstance(keys, Domain) or keys.of == cast("ty.MapType", field.type).key
            ):
                self._fixed.add(field.name)
        self._kept = [
            _KeptOrder(field, part)
            for field in module.fields
            for part, is_kept in masked_types(field.type, self._masks[field.name])
            if is_kept and not (part is field.type and field.name in self._fixed)
        ]
        self.has_counter = any(isinstance(kept.type, ty.BagType) for kept in self._kept)
        """Whether the tier stores the order of a `Counter`, which no rewrite can keep."""

    def _own_mask(self, record: str, attribute: str) -> int:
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
            copy = lister.sort_dicts(value, self._masks[name])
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


def _in_both_orders(module: Typed) -> Typed:
    """Rewrite the steps and claims that the order analysis does not accept."""
    refine = refine_function_order(module)

    def is_dependent(function: Function) -> bool:
        return _is_dependent(refine(function), module)

    def step(function: Function) -> Function:
        if not is_dependent(function):
            return function
        return both_orders.step_in_both_orders(
            function, is_dependent, is_init=function is module.init
        )

    actions = tuple(replace(action, function=step(action.function)) for action in module.actions)
    claims = tuple(
        replace(claim, function=both_orders.claim_in_both_orders(claim.function))
        if is_dependent(claim.function)
        else claim
        for claim in module.claims
    )
    return Typed(replace(module, init=step(module.init), actions=actions, claims=claims))


def _is_dependent(function: Function, module: Module) -> bool:
    """Return whether one function may observe an order, by checking a module that has only it."""
    return bool(_order_dependences(replace(module, init=function, actions=(), claims=())))


def _order_dependences(module: Module) -> Sequence[Diagnostic]:
    call_graph = CallGraph()
    return check_order_independence(module, call_graph) or find_symmetry_breaks(module, call_graph)
