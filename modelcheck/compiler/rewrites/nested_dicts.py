"""Store all dicts of some types as association lists, at any depth: a type-directed translation.

A compiled dict has no insertion order, but a list of `(key, value)` pairs has.
`association_lists.py` converts dicts that are whole variables.  For one inside a record or a
container, this pass converts every dict of its type, which is then *listed*.  `check_module` lists
only `OrderedDict`s; `accelerator.py` also chooses types of plain dicts.
An *accelerator* is compiled code that must have the same states as the *Python tier*, which runs
the spec on CPython and stores the insertion order of only some dicts: see `order_masks.py`.

    node.hits[k]              node.hits[keys(node.hits).index(k)][1]
    node.hits[k] = 1          node.hits = the pairs, with (k, 1) in the place of k or at the end
    for k in node.hits        for k in keys(node.hits)
    node == other             compares copies whose plain dicts are sorted by key

Each function takes two steps.  `_StatementExpander` turns its writes to entries into writes of
whole dicts, still with the old types.  `DictLister` then translates types and expressions.  It
decides by the type of the original node, and gets the translated operands from `visit`.

Invariant: a listed dict has distinct keys, in CPython's insertion order, and `check_flow` sees to
it that no value passes between a listed and an unlisted type.  Where the order is not known, the
pass raises MC186.  An unlisted dict has no order, and the order analysis, which must run on the
result, reports whatever still needs one.  The alias analysis must have accepted the input, since
the translation copies dicts.

Tests: `tests/differential/engines/test_nested_orders.py`,
`tests/differential/constructs/test_ordered_dicts.py`.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import NamedTuple, TypeAlias, TypeVar, cast

from modelcheck.compiler.lowering.core.access_paths import key_places, read_place
from modelcheck.compiler.lowering.core.builders import as_list
from modelcheck.compiler.rewrites import association_lists as lists
from modelcheck.compiler.rewrites.dict_listing import DictListing, bind_items, unknown_order
from modelcheck.compiler.rewrites.function_map import map_body
from modelcheck.compiler.rewrites.order_masks import NO_ORDERS, OrderMask, sort_dicts
from modelcheck.compiler.rewrites.ordered_dicts import VIEWS, is_fallible_search
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.iteration_order import has_defined_order
from modelcheck.ir.module import Module
from modelcheck.ir.traversal import (
    Node,
    children,
    expand_statements,
    has_node,
    is_expr,
    map_parts,
    replace_children,
    walk,
)
from modelcheck.ir.type_relations import erase_bounds, find_types, nested_types, union_members
from modelcheck.ir.types import Type
from modelcheck.ir.values import MapValue, Record, Value, make_tuple_value
from modelcheck.passes.effects import block_effects
from modelcheck.passes.expr_properties import may_choose, used_local_names
from modelcheck.passes.fallible_searches import fallible_loops
from modelcheck.source.span import Span

_T = TypeVar("_T")
_Loop = TypeVar("_Loop", st.For, ex.Generator)

_Translated: TypeAlias = Expr
"""An expression whose listed dicts are lists already.  It must not be visited again."""


class _Translation(NamedTuple):
    original: object
    """Kept alive so that no other node gets its `id`."""
    result: object


class DictLister:
    """Translates a module.  Raises: `SpecError` where an order or a dict's class is unknown."""

    def __init__(self, is_chosen: Callable[[ty.MapType], bool] | None = None) -> None:
        """List each `OrderedDict`, and each type of plain dict that `is_chosen` accepts.

        Only an accelerator may pass `is_chosen`.  The result can then have evaluation errors that
        CPython does not have, after which the Python tier takes over.
        """
        self._listing = DictListing(is_chosen)
        self._translations: dict[int, _Translation] = {}
        """The results of `visit`, by the `id` of the original node."""

    def is_listed(self, type_: Type) -> bool:
        return self._listing.is_listed(type_)

    def sort_dicts(self, value: Expr, mask: OrderMask) -> Expr:
        """Sort the listed dicts whose order `mask` does not keep.  The result is not translated."""
        return sort_dicts(value, mask, self._listing)

    def visit(self, node: _T) -> _T:
        """Return the translation of a module or any part of one, such as a type.

        `node` must have the original types.  Statements must be visited through their function,
        since only `_function` checks and expands them.
        """
        if id(node) not in self._translations:
            self._translations[id(node)] = _Translation(node, self._rewrite(node))
        return cast("_T", self._translations[id(node)].result)

    def _visit_parts(self, node: _T) -> _T:
        """Return `node` with its operands and its type translated, but not the operation itself."""
        return cast("_T", map_parts(node, self.visit, with_types=True))

    def _rewrite(self, node: object) -> object:
        """Translate an original node.  Only `visit` calls this, so shared nodes stay shared.

        The cases are disjoint, so their order does not matter, except for the default.
        """
        match node:
            case ty.MapType() if self.is_listed(node):
                return lists.list_type(self._visit_parts(node))
            case st.Function():
                return self._function(node)
            case st.For() if is_fallible_search(node):
                return self._fallible_search(node)
            case ex.Quantified(generators=clauses) if fallible_loops(node):
                return replace(
                    self._visit_parts(node), generators=tuple(map(self._fallible_search, clauses))
                )
            case ex.Constant() | ex.Literal() if self._listing.has_listed(node.type):
                value = _translate_constant(node.value, node.type, node, self._listing)
                return ex.Literal(value, self.visit(node.type), span=node.span)
            # A list is evaluated before the call, and so may raise where a lazy argument does not.
            case ex.Call() if self._listing.allows_extra_errors:
                return _with_ordered_arguments(self._visit_parts(node))
            # A generator expression has an order once the dicts that it iterates over have one.
            case ex.ListComprehension(type=ty.IterableType(ordered=False)):
                items = self._visit_parts(node)
                return replace(items, type=replace(items.type, ordered=has_defined_order(items)))
            case ex.MapLiteral() | ex.MapComprehension() | ex.Merge() | ex.Convert() if (
                self.is_listed(node.type)
            ):
                return self._as_pairs(node)
            case ex.Merge(left, right) if not self.is_listed(node.type):
                return replace(
                    self._visit_parts(node), left=self._as_map(left), right=self._as_map(right)
                )
            case _:
                return self._operation(node) or self._comparison(node) or self._visit_parts(node)

    def _function(self, function: st.Function) -> st.Function:
        """Check and expand the body while it has the original types, and then translate it."""
        self._listing.check_flows(function)
        expander = _StatementExpander(self._listing, self._differs_with_order)
        expanded = expand_statements(function.body, expander.expand)
        return self._visit_parts(replace(function, body=expanded))

    def _operation(self, node: object) -> _Translated | None:
        """Translate an operation on a listed dict, if this is one."""
        match node:
            case ex.Keys(table) | ex.MapValues(table) | ex.Items(table) if self.is_listed(
                table.type
            ):
                return lists.view(node, self.visit(table))
            case ex.Membership(key, table) if self.is_listed(table.type):
                return replace(self._visit_parts(node), container=lists.keys_of(self.visit(table)))
            case ex.Convert(table) if self.is_listed(table.type):
                is_map = isinstance(node.type, ty.MapType | ty.BagType)
                source = self._as_map(table) if is_map else lists.keys_of(self.visit(table))
                return replace(self._visit_parts(node), operand=source)
            case (
                ex.Lookup(table, key)
                | ex.Removed(table, key)
                | ex.GetOr(table, key)
                | ex.Store(table, key)
            ) if self.is_listed(table.type):
                return self._access_entry(node, key.span)
            case _:
                return None

    def _access_entry(self, node: Expr, key_span: Span) -> _Translated:
        """Apply `_keyed_operation` within `Let`s, which evaluate each operand once and in order."""
        operands = [*map(self.visit, _operands(node))]
        names = [
            ex.Local(self._listing.fresh_name(), value.type, span=key_span) for value in operands
        ]
        result = _keyed_operation(self._visit_parts(node), *names)
        for local, operand in reversed([*zip(names, operands, strict=True)]):
            result = ex.Let(local.name, operand, result, result.type, span=node.span)
        return result

    def _comparison(self, node: object) -> _Translated | None:
        """Translate a test of equality, which ignores the order of plain dicts, if this is one."""
        if not isinstance(node, ex.Compare | ex.Membership | ex.CountOf | ex.IndexOf):
            return None
        operands = _operands(node)
        tables = [find_types(ty.MapType, operand.type) for operand in operands]
        has_listed = any(self._listing.has_listed(operand.type) for operand in operands)
        if not (all(tables) and has_listed):
            return None
        if len({table.is_ordered for table in tables[0] if self.is_listed(table)}) > 1:
            raise unknown_order(node.span, "a value with both a dict and an `OrderedDict`")
        self._listing.check_flow(operands[0], operands[1].type)
        self._listing.check_flow(operands[1], operands[0].type)
        # Every plain dict is sorted.  An `OrderedDict` is compared in order.
        copies = {
            id(operand): self.visit(self.sort_dicts(operand, NO_ORDERS)) for operand in operands
        }
        return cast("Expr", map_parts(node, lambda part: copies.get(id(part), part)))

    def _fallible_search(self, loop: _Loop) -> _Loop:
        """Translate a loop that may stop early, and some of whose iterations may raise.

        An example is `any(10 // n > 1 for n in table.values())`, where the order decides whether a
        zero is reached.  Over a plain dict, the Python tier runs such a loop to its end to see if
        some element raises.  Compiled code does that only for an unordered loop, so it stays one.
        """
        view = loop.iterable
        if not isinstance(view, VIEWS) or lists.is_ordered_dict(view.operand.type):
            return self._visit_parts(loop)
        unordered = replace(self._visit_parts(view), operand=self._as_map(view.operand))
        return replace(self._visit_parts(loop), iterable=unordered)

    def _as_map(self, table: Expr) -> _Translated:
        """Translate a dict, listed or not, to an ordinary dict without an order."""
        return lists.as_map(self.visit(table)) if self.is_listed(table.type) else self.visit(table)

    def _as_pairs(self, table: Expr) -> _Translated:
        """Return the pairs of a dict, listed or not, in insertion order."""
        if not isinstance(table.type, ty.MapType) or table.type.frozen:
            raise unknown_order(table.span, f"a {ty.show_type(table.type)}")
        span = table.span
        type_ = lists.list_type(self._visit_parts(erase_bounds(table.type)))
        record = cast("ty.RecordType", type_.element)
        empty = ex.ListLiteral((), type_, span=span)  # A merge into it removes duplicate keys.
        match table:
            case ex.Convert(operand):
                return self._as_pairs(operand)
            case ex.Merge(left, right):
                return lists.merge(self._as_pairs(left), self._as_pairs(right), type_)
            case ex.MapLiteral(items):
                pairs = tuple(ex.MakeRecord(self.visit(item), record, span=span) for item in items)
                added: Expr = replace(empty, elements=pairs)
                return lists.merge(empty, added, type_) if len(items) > 1 else added
            case ex.MapComprehension(key, value, clauses):
                pair = ex.MakeRecord(self.visit((key, value)), record, span=span)
                added = ex.ListComprehension(pair, self.visit(clauses), type_, span=span)
                return added if _has_distinct_keys(table) else lists.merge(empty, added, type_)
            case _ if self.is_listed(table.type):
                return self.visit(table)
            case _:
                # Iterate over the unlisted dict, and leave the result to the order analysis.
                return self._as_pairs(self._listing.map_values(table, lambda value: value))

    def _differs_with_order(self, left: Expr, right: Expr, span: Span) -> Expr:
        """Build an untranslated `left != right` that also compares the order of inner dicts."""
        test = ex.Compare(ex.Relation.NE, left, right, span=span)
        # Record its translation now, or else `visit` would have `_comparison` sort those dicts.
        self._translations[id(test)] = _Translation(test, self._visit_parts(test))
        return test


class _StatementExpander:
    """Rewrites the statements that rely on a listed dict being updated in place.

    This is the first step for each function.  Its results still have the original types.
    `differs_with_order` builds a `!=` whose operands the second step will not sort.
    """

    def __init__(
        self, listing: DictListing, differs_with_order: Callable[[Expr, Expr, Span], Expr]
    ) -> None:
        self._listing = listing
        self._differs_with_order = differs_with_order

    def expand(self, statement: st.Stmt) -> list[st.Stmt]:
        match statement:
            case st.Assign(st.KeyPlace() as place) | st.CallStmt(_, st.KeyPlace() as place):
                return self._store(statement, place)
            case st.For(iterable=ex.Items(table) | ex.MapValues(table)) if self._listing.is_listed(
                table.type
            ):
                return [self._with_live_values(statement, table)]
            case _:
                return [statement]

    def _store(self, statement: st.Assign | st.CallStmt, place: st.KeyPlace) -> list[st.Stmt]:
        """Replace a store into an entry of a listed dict by one of the whole dict.

        With `entry` as the outermost such entry, here `table[k]`:

            table[k].n = 1    ->    value = 1; item = table[k]; item.n = value
                                    table = Store(table, k, item)

        The value comes first, since CPython evaluates it before the keys.
        """
        for entry in key_places(place):
            if any(map(self._listing.is_listed, union_members(entry.base.type))):
                break
        else:
            return [statement]
        span, lookup = statement.span, read_place(entry)
        if not isinstance(lookup, ex.Lookup) or may_choose(lookup):
            raise unknown_order(span, "this dict", "assign the key to a local first")
        value, item = (
            st.LocalPlace(self._listing.fresh_name(), erase_bounds(part.type), span=span)
            for part in (place, entry)
        )
        body: list[st.Stmt] = [
            replace(statement, result=value)
            if isinstance(statement, st.CallStmt)
            else st.Assign(value, statement.value, span=span)
        ]
        if entry is not place:
            inner = st.Assign(lists.rebased(place, entry, item), read_place(value), span=span)
            body += (st.Assign(item, lookup, span=span), *self.expand(inner))
            value = item
        type_ = cast("ty.MapType", erase_bounds(lookup.operand.type))
        updated = ex.Store(lookup.operand, entry.key, read_place(value), type_, span=span)
        return [*body, st.Assign(entry.base, updated, span=span)]

    def _with_live_values(self, loop: st.For, table: Expr) -> st.For:
        """Make a loop over a dict's values fail at a value that an earlier iteration has changed.

        CPython would read the new value, but the compiled loop runs over a copy of the pairs.
        """
        effects, span = block_effects(loop.body), loop.iterable.span
        reads_state = has_node((ex.FieldRead, ex.Call), table)
        reads_written_local = any(name in effects.locals for name in used_local_names(table))
        if not (reads_written_local or (reads_state and effects.fields)):
            return loop
        is_items = isinstance(loop.iterable, ex.Items)
        # The failure is not CPython's, so only an accelerator may have it.  The test also needs the
        # value in a variable of its own, which `for pair in table.items()` does not provide.
        if not self._listing.allows_extra_errors or loop.unpack != is_items or may_choose(table):
            what = "a dict whose values the loop may change"
            raise unknown_order(span, what, "loop over its keys, and look each value up")
        names = loop.targets if is_items else (self._listing.fresh_name(), *loop.targets)
        key, value, clause = bind_items(table, *names)
        live = ex.Lookup(table, key, value.type, span=span)
        is_stale = self._differs_with_order(live, value, span)
        test = st.If(is_stale, (st.Fail("a value has changed", span=span),), (), span=span)
        return st.For(
            names, unpack=True, iterable=clause.iterable, body=(test, *loop.body), span=loop.span
        )


def can_list_state(module: Module, lister: DictLister) -> bool:
    """Return whether the engines can convert the fields' listed dicts to and from objects.

    They cannot for a dict inside an immutable value, or in a union that has another list.
    """
    for type_ in module.stored_types():
        if isinstance(type_, ty.UnionType):
            members = lister.visit(type_).options
            has_two_lists = sum(isinstance(member, ty.ListType) for member in members) > 1
            if has_two_lists and any(map(lister.is_listed, type_.options)):
                return False
        elif not ty.is_mutable(type_) and any(map(lister.is_listed, nested_types(type_))):
            return False
    return True


def _operands(node: Expr) -> list[Expr]:
    return [*filter(is_expr, children(node))]


def _translate_constant(
    value: Value, type_: Type, source: ex.Constant | ex.Literal, listing: DictListing
) -> Value:
    """Translate `value`, which is the part of the constant `source` that has `type_`."""
    if not listing.has_listed(type_) or not isinstance(value, (MapValue, Record, tuple)):
        return value
    match value, type_:
        case MapValue(), ty.MapType(value=item) if _has_cpython_order(source) or len(value) <= 1:
            # `as_given` has the keys in the order in which the value was built.
            pairs = [
                (key, _translate_constant(value[key], item, source, listing))
                for key in value.as_given
            ]
            is_listed = listing.is_listed(type_)
            return tuple(map(make_tuple_value, pairs)) if is_listed else MapValue(pairs)
        case Record(name, labels, values), ty.RecordType(_, fields):
            parts = zip(values, dict(fields).values(), strict=True)
            return Record(
                name, labels, tuple(_translate_constant(*part, source, listing) for part in parts)
            )
        case tuple(), ty.ListType(element):
            return tuple(_translate_constant(part, element, source, listing) for part in value)
        case _:
            raise unknown_order(source.span, f"a constant {ty.show_type(type_)}")


def _has_cpython_order(constant: ex.Constant | ex.Literal) -> bool:
    """Return whether it is a constant of the user's module, and no argument of a component.

    Any other value may have been computed by the IR's interpreter, which sorts dicts.
    """
    return isinstance(constant, ex.Constant) and constant.given_in is None


def _with_ordered_arguments(call: ex.Call) -> ex.Call:
    """Pass an ordered view as a list: the helper's parameter was typed before it had an order.

    `first(table.keys())` becomes `first(list(table.keys()))`, and calls a copy of `first` whose
    parameter is a list.  It is safe to leave a call as it is: the order analysis then judges it.
    """
    callee = call.function
    arguments = dict(zip(callee.parameter_names, call.arguments, strict=True))
    views = {
        parameter.name: as_list(argument)
        for parameter, argument in zip(callee.parameters, call.arguments, strict=True)
        if isinstance(parameter.type, ty.IterableType) and has_defined_order(argument)
        # The pairs of `items()` can only be unpacked by a loop, and are not values in a list.
        if not isinstance(parameter.type.element, ty.TupleType)
        if parameter.name not in block_effects(callee.body).locals
    }
    # A loop that may stop before an error stays unordered: see `DictLister._fallible_search`.
    if not views or any(map(fallible_loops, walk(*callee.body))):
        return call

    def visit(node: Node) -> Node:
        node = replace_children(node, visit)
        match node:
            case ex.Local(name, ty.IterableType()) if name in views:
                return replace(node, type=views[name].type)
            case _:
                return _with_ordered_arguments(node) if isinstance(node, ex.Call) else node

    parameters = tuple(
        replace(parameter, type=views.get(parameter.name, parameter).type)
        for parameter in callee.parameters
    )
    copy = replace(map_body(callee, visit), parameters=parameters)
    return replace(call, function=copy, arguments=tuple((arguments | views).values()))


def _keyed_operation(
    node: _Translated, pairs: ex.Local, key: ex.Local, *values: ex.Local
) -> _Translated:
    """Translate a `Lookup`, `GetOr`, `Removed` or `Store`, given locals that hold its operands.

    `values` has the default of a `GetOr`, or the new value of a `Store`.
    """
    span, type_ = node.span, cast("ty.ListType", pairs.type)
    index, has_key = lists.index_of(pairs, key), ex.Membership(key, lists.keys_of(pairs), span=span)
    stored_value = lists.pair_item(ex.Index(pairs, index, type_.element, span=span), 1)
    match node:
        case ex.GetOr():
            return ex.Conditional(has_key, stored_value, values[0], node.type, span=span)
        case ex.Removed():
            return ex.Removed(pairs, index, type_, span=span)
        case ex.Store(type=ty.ListType(ty.RecordType() as record) as result):
            return lists.with_pair(pairs, ex.MakeRecord((key, *values), record, span=span), result)
        case _:
            return stored_value


def _has_distinct_keys(table: ex.MapComprehension) -> bool:
    """Return whether the key is the variable of the only loop, over a dict's keys or a sort."""
    match table.key, table.generators:
        case ex.Local(name), [
            ex.Generator(
                [target], unpack=False, iterable=ex.Keys() | ex.Sorted(ex.Keys()) | ex.Domain()
            )
            | ex.Generator([target, _], unpack=True, iterable=ex.Items())
        ]:
            return name == target
        case _:
            return False
