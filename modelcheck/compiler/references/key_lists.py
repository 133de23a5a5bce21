"""Represent a temporary list of mutable objects by the keys of their places.

A compiled list holds copies of its items, so a write through it would not reach the original
object.  A list of keys does, because it names the object's *place* in the state:

    free = [b for b in self.pool if b.idle]   ->   keys = [i for i in ... if self.pool[i].idle]
    free[0].load += 1                              self.pool[keys[0]].load += 1

`as_key_list` splits the list into `keys` and an *element*, `self.pool[key]`.  Its *view* is the
comprehension that rebuilds it, `[self.pool[key] for key in keys]`, for code that only reads it.
`key_propagation.py` saves the keys in a local, and `must_alias.py` tracks how long they stay valid.

Invariant: the view has the same objects as the original list, in the same order, and `keys` raises
if the original does.  The element is evaluated again at each use, so it must be *stable*: its keys
depend only on locals, never on the state.  It is always safe to return `None` for a list: it then
stays as it is, and the alias analysis rejects a write through it.

The recursion follows the nesting of the expression: a comprehension needs the keys of each clause
(`iterate_over_keys`), and a clause those of its iterable (`as_key_list` again).

Tests: `tests/differential/constructs/test_references.py`.  Its
`test_generated_actions_follow_cpython_or_are_not_compiled` compares the results with CPython's.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Any, Final, NamedTuple, cast

from modelcheck.compiler.checks.points_to import DISTINCT_KEY, has_distinct_objects
from modelcheck.compiler.lowering.core import builders
from modelcheck.compiler.lowering.core.access_paths import as_place, key_places
from modelcheck.compiler.lowering.core.effects import holds_objects, may_return_alias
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
from modelcheck.ir.traversal import Node, children, find_nodes, generator_targets, rename
from modelcheck.ir.type_relations import element_type
from modelcheck.ir.types import INT, ListType, MapType
from modelcheck.passes.expr_properties import may_choose, strip_narrowing
from modelcheck.source.frozen import frozen

_REPEATABLE_KEY: Final = "the listed key"
"""The variable of a view that may list an object twice.

A view that cannot has `DISTINCT_KEY`.  A view is an ordinary comprehension, so only this name tells
`has_distinct_objects` that its items are not aliases.  If in doubt, use `_REPEATABLE_KEY`.  Both
names have spaces, so neither is a user's variable.
"""


@frozen
class KeyList:
    """The objects `[element for variable in keys]`.  Only `keys` can raise."""

    element: Expr
    """A place, or a choice of places, whose keys depend on locals only."""
    variable: str
    keys: Expr

    @property
    def is_distinct(self) -> bool:
        """Whether it is known to list no object twice."""
        return self.variable == DISTINCT_KEY

    def at(self, key: Expr) -> Expr:
        """Return the object for a key."""
        return rename(self.element, names={}, values={self.variable: key})

    def view(self) -> Expr:
        """Return the list of the objects."""
        _, generator = builders.bind(self.variable, self.keys)
        type_ = ListType(self.element.type)
        return ex.ListComprehension(self.element, (generator,), type_, span=self.keys.span)


class _Entries(NamedTuple):
    """The keys of a container, and its item for a key variable: `range(len(xs))` and `xs[i]`."""

    keys: Expr
    item: Expr


def places_of(element: Expr) -> tuple[st.Place, ...]:
    """Return the places that the element of a `KeyList` may read."""
    if isinstance(element, ex.Conditional):
        return places_of(element.then) + places_of(element.otherwise)
    return tuple(filter(None, [as_place(element)]))


def as_key_list(items: Expr, names: NameSupply) -> KeyList | None:
    """Return the keys of the objects that `items` yields, if their places are known.

    The pairs of `table.items()` have no place; `_clause_entries` handles a clause that unpacks
    them.  An expression with a choice (`oneof`) is refused, since parts of it may be repeated.
    """
    if not holds_objects(items.type) or isinstance(items, ex.Items) or may_choose(items):
        return None
    match items:
        # It is already a view.
        case ex.ListComprehension(element, [ex.Generator(targets=[name], iterable=keys)]) if (
            _is_view_variable(name) and _is_stable(element)
        ):
            return KeyList(element, name, keys)
        case ex.ListComprehension():
            return _comprehension_keys(items, names)
        # These select items by position, so they can be applied to the keys instead.  A conversion
        # to a deque with a `maxlen` may drop items, and is not followed.
        case ex.Convert(operand) | ex.Slice(operand) | ex.Reversed(operand) | ex.Removed(operand):
            if getattr(items.type, "maxlen", None) or not (inner := as_key_list(operand, names)):
                return None
            keys = builders.as_list(inner.keys)
            if not isinstance(items, ex.Convert):
                type_ = replace(cast("Any", items.type), element=element_type(keys.type))
                keys = replace(items, operand=keys, type=type_)
            return replace(inner, keys=keys)
        # `[a, b]` has the keys 0 and 1, and the element `a if key == 0 else b`.
        case ex.ListLiteral((*others, element)) if others and all(map(_is_stable, items.elements)):
            for index, other in enumerate(others):
                test = builders.compare(ex.Local(_REPEATABLE_KEY, INT), "==", index)
                element = ex.Conditional(test, other, element, items.type.element, span=items.span)
            return KeyList(element, _REPEATABLE_KEY, builders.indexes(builders.size(items)))
        # It is a whole list, or the values of a dict.
        case _ if entries := _entries(items, DISTINCT_KEY):
            if _is_stable(entries.item):
                return KeyList(entries.item, DISTINCT_KEY, entries.keys)
            # As in `self.pools[self.current]`, the container's own key must be saved too.
            item, generator = builders.bind(names.fresh("item"), items)
            return _comprehension_keys(builders.iterator(item, [generator], items.span), names)
        case _:
            return None


def _is_view_variable(name: str) -> bool:
    return name in {_REPEATABLE_KEY, DISTINCT_KEY}


def _is_stable(element: Expr) -> bool:
    """Return whether `element` is a place, or a choice of places, that only locals determine."""
    if isinstance(element, ex.Conditional):
        branches = (element.then, element.otherwise)
        test = element.test
        is_by_key = isinstance(test, ex.Compare) and all(
            map(is_value_of_locals, (test.left, test.right))
        )
        return is_by_key and all(map(_is_stable, branches))
    place = as_place(element)
    return place is not None and all(is_value_of_locals(step.key) for step in key_places(place))


def _entries(items: Expr, name: str) -> _Entries | None:
    """Return the keys of a container that has a place, and its entry for the key `name`.

    Unlike the element of a `KeyList`, the entry need not be stable.  For `table.items()`, it is the
    value alone.
    """
    match items:
        case ex.MapValues(table) | ex.Items(table) if isinstance(table.type, MapType):
            keys = ex.Keys(table, replace(items.type, element=table.type.key), span=items.span)
            key = ex.Local(name, table.type.key)
            entry = ex.Lookup(table, key, table.type.value, span=items.span)
        case _ if isinstance(items.type, ListType):
            keys = builders.indexes(builders.size(items))
            entry = builders.item_at(items, ex.Local(name, INT))
        case _:
            return None
    return _Entries(keys, entry) if as_place(entry) and not may_choose(items) else None


def iterate_over_keys(
    generators: tuple[ex.Generator, ...], body: Expr, names: NameSupply
) -> tuple[tuple[ex.Generator, ...], Expr]:
    """Rewrite a comprehension so that its variables are keys, and its objects are places.

    `b.load for b in self.pool` becomes `self.pool[i].load for i in range(len(self.pool))`.
    A clause whose objects have no known place stays as it is.
    """
    if not generators:
        return (), body
    first, *later = generators
    variable = first.targets[-1]  # the one that holds the object
    key = first.targets[0] if first.unpack else names.fresh("key")
    entries = _clause_entries(first, key, names)
    uses = (*first.conditions, *later, body)
    if entries is not None and _can_substitute(variable, entries.item, uses):
        values = {variable: entries.item}
        tests = tuple(rename(test, names={}, values=values) for test in first.conditions)
        first = ex.Generator(
            targets=(key,), unpack=False, iterable=entries.keys, conditions=tests, span=first.span
        )
        later = [rename(clause, names={}, values=values) for clause in later]
        body = rename(body, names={}, values=values)
    rest, body = iterate_over_keys(tuple(later), body, names)
    return (first, *rest), body


def _can_substitute(variable: str, value: Expr, uses: tuple[Node, ...]) -> bool:
    """Return whether no scope within `uses` hides `variable`, or would capture a local of `value`.

    `rename` ignores scopes, so this is its precondition.
    """
    bound = set[str]().union(*map(bound_names, uses))
    return bound.isdisjoint({variable, *local_names([value])})


def _clause_entries(clause: ex.Generator, key: str, names: NameSupply) -> _Entries | None:
    """Return the keys over which a clause can iterate instead, and the object for `key`."""
    items = clause.iterable
    if isinstance(items, ex.Items):  # `for key, value in table.items()`
        is_key_free = key not in {clause.targets[-1], *local_names([items])}
        return _entries(items, key) if clause.unpack and is_key_free else None
    if clause.unpack or not holds_objects(items.type):
        return None
    if entries := _entries(items, key):
        return entries
    if listed := as_key_list(items, names):
        variable, _ = builders.bind(key, listed.keys)
        return _Entries(listed.keys, listed.at(variable))
    return None


def _comprehension_keys(items: ex.ListComprehension, names: NameSupply) -> KeyList | None:
    """Return the key list of a comprehension.  If several keys vary, they form a tuple.

    `[self.grid[r][c] for r, c in cells]` has the keys `[(r, c) for r, c in cells]`, and the element
    `self.grid[key[0]][key[1]]`.
    """
    generators, element = iterate_over_keys(items.generators, items.element, names)
    bound = generator_targets(generators)
    roots = map(st.root_place, places_of(element))
    if local_names(roots) & bound:
        return None  # The object is in a loop variable, which has no place afterwards.
    varying = [*dict.fromkeys(_varying_keys(element, bound))]
    if not varying:
        return None
    if not isinstance(strip_narrowing(items.element), ex.Local):
        # The element's key may be missing.  Evaluate it with the keys, to raise where CPython does.
        generators = (*generators, *builders.eager_clauses(builders.singleton(element)))

    name = DISTINCT_KEY if _lists_no_object_twice(items, names) else _REPEATABLE_KEY
    key = varying[0] if len(varying) == 1 else builders.make_tuple(varying, items.span)
    keys_type = replace(items.type, element=key.type)
    keys = replace(items, element=key, generators=generators, type=keys_type)
    saved_parts = _reads_of_saved_key(ex.Local(name, key.type), key, varying)
    return KeyList(replace_nodes(element, saved_parts), name, keys)


def _lists_no_object_twice(items: ex.ListComprehension, names: NameSupply) -> bool:
    # Distinct positions of a temporary list may still hold the same object.
    source = items.generators[-1].iterable
    has_place = _entries(source, _REPEATABLE_KEY) is not None
    temporary = None if has_place else as_key_list(source, names)
    may_repeat = temporary is not None and not temporary.is_distinct
    return has_distinct_objects(items.element, items.generators) and not may_repeat


def _reads_of_saved_key(saved: ex.Local, key: Expr, parts: list[Expr]) -> dict[Expr, Expr]:
    """For the key `(r, c)`, map `r` to `saved[0]`, `c` to `saved[1]`, and the whole to `saved`."""
    reads: dict[Expr, Expr] = {
        part: ex.Attribute(saved, str(index), part.type) for index, part in enumerate(parts)
    }
    reads[key] = saved  # A single part is not in a tuple, and so is overwritten here.
    return reads


def _varying_keys(element: Expr, loop_variables: set[str]) -> list[Expr]:
    """Return the parts of `element` that must be saved to find its object again."""
    if _is_stable(element):
        return [node for node in find_nodes(ex.Local, element) if node.name in loop_variables]
    place = as_place(element)
    if place is None:
        return []
    return [step.key for step in key_places(place) if not isinstance(step.key, ex.Literal)]


def select_by_key(binding: st.Assign, names: NameSupply) -> tuple[st.Stmt, ...] | None:
    """Return statements that mean `x = items[index]`, and that select a key first.

    `x` is then assigned from a place, as in `key = keys[index]; x = self.pool[key]`, which
    propagation can follow.  `None` means that the assignment stays as it is.
    """
    saves: list[st.Stmt] = []
    match binding.value:
        # `(items + [default])[0]`, as for `next` or `min` with a default.  The rewrite is right for
        # any expression of this shape.
        case ex.Index(
            operand=ex.Concat(left=items, right=ex.ListLiteral([ex.Literal() as default])),
            index=ex.Literal(0) as index,
        ) if listed := as_key_list(items, names):
            keys = names.save(builders.as_list(listed.keys), "keys", saves)
            present = replace(binding, value=listed.at(builders.item_at(keys, index)))
            is_empty = builders.compare(builders.size(keys), "==", 0)
            missing = replace(binding, value=default)
            choice = st.If(is_empty, then=(missing,), otherwise=(present,), span=binding.span)
            return (*saves, choice)
        # An item of a list that has a place already has a place itself.
        case ex.Index(items, index) if not as_place(items) and (
            listed := as_key_list(items, names)
        ):
            key = names.save(builders.item_at(builders.as_list(listed.keys), index), "key", saves)
            return (*saves, replace(binding, value=listed.at(key)))
        case _:
            return None


def leading_call(node: Node) -> ex.Call | None:
    """Return the call that an expression makes first, if it may list existing objects.

    Nothing is evaluated before such a call, so the caller can move it into a statement of its own.
    """
    if isinstance(node, ex.Call):
        is_list = holds_objects(node.type) and may_return_alias(node.function)
        return node if is_list and not node.old and not may_choose(node) else None
    # A comprehension evaluates its first clause before its element.
    operands = getattr(node, "generators", None) or children(node)
    return leading_call(operands[0]) if operands else None
