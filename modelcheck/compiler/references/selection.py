"""Name mutable objects: the elements of loops, selected objects and moved ones.

job = self.jobs.get(n)       ->    if n in self.jobs:
                                       job = self.jobs[n]
                                   else:
                                       job = None
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from modelcheck.compiler.checks.update_patterns import key_path
from modelcheck.compiler.lowering.core.access_paths import (
    as_place,
    has_same_root,
    is_same_place,
    may_rebind,
    source_place,
)
from modelcheck.compiler.lowering.core.effects import is_mutable_inside, may_return_alias
from modelcheck.compiler.lowering.primitives.iterator_builtins import INDEX_VARIABLE
from modelcheck.compiler.references.key_lists import as_key_list, places_of
from modelcheck.compiler.references.variables import (
    NameSupply,
    bound_names,
    is_value_of_locals,
    local_names,
    replace_nodes,
)
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir.expr import Expr
from modelcheck.ir.stmt import Stmt
from modelcheck.ir.traversal import Node, find_nodes, has_node, rename, walk
from modelcheck.ir.type_relations import element_type, union_members
from modelcheck.ir.types import INT, IntType, IterableType, ListType, MapType, TupleType, is_mutable
from modelcheck.ir.writes import repeating_statements, writes
from modelcheck.passes.expr_properties import may_choose, uses_any_local
from modelcheck.source.frozen import frozen

_ZERO: Final = ex.Literal(0, IntType(0, 0))


def split_selection(binding: st.Assign, names: NameSupply) -> tuple[Stmt, ...] | None:
    """Return statements that mean `binding`, if it selects a mutable object for a local."""
    value, span = binding.value, binding.span
    is_object = any(map(is_mutable, union_members(value.type)))
    if binding.in_place or not isinstance(binding.place, st.LocalPlace) or not is_object:
        return None
    prelude: list[Stmt] = []

    def save(operand: Expr, hint: str) -> ex.Local:
        place = st.LocalPlace(names.fresh(hint), operand.type, span=operand.span)
        prelude.append(st.Assign(place, operand, span=span))
        return ex.Local(place.name, operand.type, span=operand.span)

    def choose(test: Expr, then: Expr, otherwise: Expr) -> tuple[Stmt, ...]:
        branches = ((replace(binding, value=choice),) for choice in (then, otherwise))
        return (*prelude, st.If(test, *branches, span=span))

    match value:
        case ex.Index(
            ex.Concat(items, ex.ListLiteral((ex.Literal() as default,))), ex.Literal(0)
        ) if found := _matching_indexes(items, names):
            indexes = save(found[1], "matches")  # `next(..., default)`
            is_empty = ex.Compare(ex.Relation.EQ, ex.Size(indexes), _ZERO, span=value.span)
            first = replace(found[0], index=ex.Index(indexes, _ZERO, INT, span=value.span))
            return choose(is_empty, default, first)
        case ex.Index(items, position) if found := _matching_indexes(items, names):
            index = ex.Index(found[1], position, INT, span=value.span)
            return (replace(binding, value=replace(found[0], index=index)),)
        case ex.Conditional(test, then, ex.Index(ex.ListLiteral(())) as error) if _may_borrow(then):
            save(error, "error")  # checked narrowing
            return st.If(test, (), tuple(prelude), span=span), replace(binding, value=then)
        case ex.Conditional(test, then, otherwise) if _may_borrow(value):
            return choose(test, then, otherwise)
        case ex.GetOr(table, key, default) if isinstance(table.type, MapType) and _may_borrow(
            table
        ):
            item = table.type.value
            if as_place(table) is None or may_choose(value):
                table = save(table, "table")
            key = key if is_value_of_locals(key) else save(key, "key")
            default = default if isinstance(default, ex.Literal) else save(default, "default")
            found = ex.Lookup(table, key, item, span=value.span)
            return choose(ex.Membership(key, table, span=value.span), found, default)
        case (
            ex.Lookup(operand) | ex.Index(operand) | ex.Attribute(operand) | ex.Narrow(operand)
        ) if as_place(value) is None and _may_borrow(operand) and not isinstance(operand, ex.Local):
            selected = replace(value, operand=save(operand, "value"))
            return (*prelude, replace(binding, value=selected))
        case _:
            return None


def _matching_indexes(items: Expr, names: NameSupply) -> tuple[ex.Index, Expr] | None:
    """For `[x for x in xs if test]`, return `xs[index]` and the indexes that pass the test."""
    match items.operand if isinstance(items, ex.Convert) else items:
        case ex.ListComprehension(
            ex.Local(name),
            (*outer, ex.Generator((target,), False, source) as tested),
            first_only=first_only,
        ) if (
            name == target
            and not any(uses_any_local(source, generator.targets) for generator in outer)
            and isinstance(source.type, ListType)
            and as_place(source) is not None
            and not may_choose(items)
        ):
            variable, indexes, element = _indexes_and_element(source, names)
            single = ex.ListLiteral((element,), ListType(element.type), span=source.span)
            generators = (
                *outer,  # the extreme key of `max(xs, key=...)`
                ex.Generator((variable,), False, indexes, ()),
                replace(tested, iterable=single),
            )
            return element, ex.ListComprehension(
                element.index, generators, ListType(INT), span=items.span, first_only=first_only
            )
        case _:
            return None


def _may_borrow(value: Expr) -> bool:
    """Return whether `value` may be an object that a variable holds, in a way that can be split."""
    match value:
        case ex.Conditional(_, then, otherwise):
            return _may_borrow(then) or _may_borrow(otherwise)
        case ex.Call(function):
            return may_return_alias(function)
        case (
            ex.Lookup(operand)
            | ex.Index(operand)
            | ex.Attribute(operand)
            | ex.Narrow(operand)
            | ex.GetOr(operand)
        ):
            return is_mutable_inside(value.type) and _may_borrow(operand)
        case _:
            return is_mutable_inside(value.type) and as_place(value) is not None


# --- Turn a loop over mutable elements into one over their keys, so that each has a place.
#
# for job in self.jobs:        ->    for index in range(len(self.jobs)):
#     job.age += 1                       job = self.jobs[index]
#                                        job.age += 1


@frozen
class KeyedLoop:
    """A loop over keys, and the places whose elements it binds to the original targets."""

    loop: st.For
    elements: tuple[st.Place, ...]
    has_distinct_keys: bool = True


def loop_over_keys(loop: st.For, names: NameSupply) -> KeyedLoop | None:
    """Return `loop` as one over keys, which is equivalent if it `keeps_elements`."""
    if not is_mutable_inside(element_type(loop.iterable.type)) or may_choose(loop.iterable):
        return None
    header = _keys_and_element(loop, loop.iterable, names)
    if header is None:
        return None
    key, iterable, element = header
    items = element.items if isinstance(element, ex.MakeTuple) else (element,)
    if loop.unpack != isinstance(element, ex.MakeTuple) or local_names(items) & (
        set(loop.targets) - {key}
    ):
        return None
    places = [as_place(item) for item in items if isinstance(item, ex.Index | ex.Lookup)]
    if None in places:
        return None
    bindings = tuple(
        st.Assign(st.LocalPlace(name, item.type, span=loop.span), item, span=loop.span)
        for name, item in zip(loop.targets, items, strict=True)
        if name != key
    )
    keyed = st.For((key,), False, iterable, (*bindings, *loop.body), span=loop.span)
    return KeyedLoop(keyed, tuple(place for place in places if place is not None))


def with_saved_zip_operands(function: st.Function) -> st.Function:
    """Save operands like the `BITS` of `zip(self.nodes, BITS)` in locals, which gives them places.

    `loop_over_keys` needs a place for every operand.
    """
    names = NameSupply(function)

    def rewrite(body: tuple[Stmt, ...]) -> tuple[Stmt, ...]:
        out: list[Stmt] = []
        for statement in body:
            match statement:
                case st.If(_, then, otherwise):
                    out.append(replace(statement, then=rewrite(then), otherwise=rewrite(otherwise)))
                case st.For(iterable=iterable):
                    operands = filter(_is_fixed_list, _zip_operands(iterable))
                    saved: dict[Expr, Expr] = {x: names.save(x, "items", out) for x in operands}
                    iterable = replace_nodes(iterable, saved)
                    out.append(replace(statement, iterable=iterable, body=rewrite(statement.body)))
                case _:
                    out.append(statement)
        return tuple(out)

    return replace(function, body=rewrite(function.body))


def _zip_operands(iterable: Expr) -> list[Expr]:
    """Return the lists that `iterable` zips, if it is a `zip` with mutable items.

    An operand that binds names may be a lazy generator, or give a name another meaning.
    """
    match iterable:
        case ex.ListComprehension(
            ex.MakeTuple(items), (ex.Generator((index,), False, ex.Range(), ()),)
        ) if index == INDEX_VARIABLE and is_mutable_inside(element_type(iterable.type)):
            operands = [item.operand for item in items if isinstance(item, ex.Index)]
            return [] if any(map(bound_names, operands)) else operands
        case _:
            return []


def _is_fixed_list(items: Expr) -> bool:
    """Return whether `zip`, which reads `items` lazily, gets what a copy before the loop has."""
    variables = find_nodes((ex.Local, ex.FieldRead), items)
    types = (element_type(items.type), *(variable.type for variable in variables))
    return not has_node(ex.Call, items) and not any(map(is_mutable_inside, types))


def loop_over_key_list(loop: st.For, names: NameSupply) -> KeyedLoop | None:
    """Like `loop_over_keys`, for a temporary list."""
    if loop.unpack or (listed := as_key_list(loop.iterable, names)) is None:
        return None
    key = ex.Local(names.fresh("key"), element_type(listed.keys.type), span=loop.span)
    target = st.LocalPlace(loop.targets[0], element_type(loop.iterable.type), span=loop.span)
    binding = st.Assign(target, listed.at(key), span=loop.span)
    keyed = st.For((key.name,), False, listed.keys, (binding, *loop.body), span=loop.span)
    return KeyedLoop(keyed, places_of(binding.value), listed.is_distinct)


def _keys_and_element(
    loop: st.For, iterable: Expr, names: NameSupply
) -> tuple[str, Expr, Expr] | None:
    """Return the key variable, its values, and the element for a key."""
    span = iterable.span
    match iterable:
        case ex.Items(table) | ex.MapValues(table) if isinstance(table.type, MapType):
            is_named = loop.unpack and isinstance(iterable, ex.Items)
            key = ex.Local(loop.targets[0] if is_named else names.fresh("key"), table.type.key)
            keys = ex.Keys(table, replace(iterable.type, element=key.type), span=span)
            element: Expr = ex.Lookup(table, key, table.type.value, span=span)
            if isinstance(iterable, ex.Items):
                element = ex.MakeTuple(
                    (key, element), TupleType((key.type, element.type)), span=span
                )
            return key.name, keys, element
        case ex.Convert(operand, ListType()) | ex.Slice(operand, None, None):
            header = _keys_and_element(loop, operand, names)
            if header is None or not isinstance(header[1], ex.Keys):
                return header
            snapshot = ListType(header[1].type.element)
            return header[0], ex.Convert(header[1], snapshot, span=span), header[2]
        # Only the index of `enumerate` or `zip` has a space in its name.
        case ex.ListComprehension(
            element, (ex.Generator((index,), False, ex.Range() as indexes, ()),)
        ) if " " in index:
            name = names.fresh("index")
            return name, indexes, rename(element, {index: name})
        case ex.Reversed(items) if isinstance(items.type, ListType):
            name, indexes, element = _indexes_and_element(items, names)
            numbers = ex.Convert(indexes, ListType(INT), span=span)
            return name, ex.Reversed(numbers, IterableType(INT, ordered=True), span=span), element
        case _ if isinstance(iterable.type, ListType):
            return _indexes_and_element(iterable, names)
        case _:
            return None


def _indexes_and_element(items: Expr, names: NameSupply) -> tuple[str, Expr, ex.Index]:
    """Return a new index variable for a list, its values, and the element at it."""
    span, index = items.span, ex.Local(names.fresh("index"), INT, span=items.span)
    zero, one = ex.Literal(0, IntType(0, 0), span=span), ex.Literal(1, IntType(1, 1), span=span)
    indexes = ex.Range(
        zero, ex.Size(items, span=span), one, IterableType(INT, ordered=True), span=span
    )
    return index.name, indexes, ex.Index(items, index, element_type(items.type), span=span)


def keeps_elements(keyed: KeyedLoop, body: tuple[Stmt, ...]) -> bool:
    """Return whether `body`, with its references resolved, leaves later elements in place."""
    assigned = [*writes(repeating_statements(body, is_coarse=True))]
    variables = {write.place.name for write in assigned if isinstance(write.place, st.LocalPlace)}
    variables.update(*(x.targets for x in find_nodes(st.For, *body)))
    for place in keyed.elements:
        keys = key_path(place)
        if variables & local_names(keys) or not all(map(is_value_of_locals, keys)):
            return False
        for write in assigned:
            is_own_entry = _is_dict_entry(place) and releases(write, place)
            is_own_item = not write.in_place and is_same_place(write.place, place)
            if may_rebind(write, place) and not (
                keyed.has_distinct_keys and (is_own_entry or is_own_item)
            ):
                return False
    return True


def _is_dict_entry(place: st.Place) -> bool:
    return isinstance(place, st.KeyPlace) and isinstance(place.base.type, MapType)


# --- Recognise an object that moves out of its container, and so has one owner afterwards.
#
# job = self.queue[0]                  self.done.append(self.running[w])
# del self.queue[0]                    self.running[w] = None


def releases(write: st.Assign, place: st.Place) -> bool:
    """Return whether an assignment certainly takes the object at `place` out of its container."""
    if isinstance(place, st.LocalPlace):
        return False
    if not write.in_place:
        return is_same_place(write.place, place) and not _reads_objects_of(write.value, place)
    match write.value:
        case ex.Removed(_, key) | ex.Conditional(ex.Membership(), ex.Removed(_, key)):
            return is_same_place(st.KeyPlace(write.place, key, place.type), place)
        case _:
            return False


def _reads_objects_of(node: Node, place: st.Place) -> bool:
    variables = (as_place(child) for child in find_nodes((ex.FieldRead, ex.Local), node))
    has_calls = any(hasattr(child, "function") for child in walk(node))
    return has_calls or any(variable and has_same_root(variable, place) for variable in variables)


def as_move(read: st.Assign, following: st.Assign, names: NameSupply) -> tuple[Stmt, ...] | None:
    """Return `read` with its object marked as moving, if the `following` assignment releases it."""
    match read.value:
        case ex.Concat(_, ex.ListLiteral((moved,))) if read.in_place:
            pass
        case moved if not read.in_place:
            pass
        case _:
            return None
    source = source_place(moved)
    if source is None or may_choose(moved) or not releases(following, source):
        return None
    if isinstance(read.place, st.LocalPlace) and not read.in_place:
        return None if read.place.name in local_names([source]) else (replace(read, is_move=True),)
    keys = key_path(source)
    may_change = any(not is_value_of_locals(k) and _reads_objects_of(k, read.place) for k in keys)
    if may_rebind(read, source) or may_change or may_choose(read):
        return None
    temporary = st.LocalPlace(names.fresh("moved"), moved.type, span=moved.span)
    value: Expr = ex.Local(temporary.name, moved.type, span=moved.span)
    if isinstance(read.value, ex.Concat) and isinstance(added := read.value.right, ex.ListLiteral):
        value = replace(read.value, right=replace(added, elements=(value,)))
    return st.Assign(temporary, moved, is_move=True, span=read.span), replace(read, value=value)
