"""Keep the insertion order of plain dicts, by storing them as association lists.

    for k in self.waiting             iterates over the list
    self.waiting == other             compares the dict of the pairs, which has no order

Only a view and an assignment to another such variable pass the order on.  Any other use sees a dict
without one, so the order analysis, which must run on the result, reports whatever still needs it.

This module only selects variables for `association_lists.py`.  `nested_dicts.py` selects by type,
so it also lists unrelated dicts: they must be sorted after each step, and built in a known order.
"""

from __future__ import annotations

from collections.abc import Set as AbstractSet
from dataclasses import replace
from typing import Final, TypeVar, cast

from modelcheck.compiler.rewrites.association_lists import store_as_association_lists
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Field, Typed
from modelcheck.ir.traversal import map_parts, walk_function, walk_statements
from modelcheck.ir.types import MapType, Type
from modelcheck.ir.writes import written_fields, written_locals
from modelcheck.passes.effects import block_effects
from modelcheck.passes.fallible_searches import fallible_loops

_T = TypeVar("_T")
VIEWS: Final = (ex.Keys, ex.MapValues, ex.Items)
_BUILDERS: Final = (ex.MapLiteral, ex.MapComprehension, ex.Merge, ex.Convert)


def keep_insertion_order(module: Typed, fields: AbstractSet[str], *, with_locals: bool) -> Typed:
    """Return a module in which `fields` keep their order; `with_locals`, so do local dicts.

    Requires: each of `fields` `is_plain_dict`.
    Raises: `SpecError` if one is assigned a dict whose order is unknown.
    """
    marked = _Marker(fields, with_locals=with_locals).visit(module)
    return store_as_association_lists(marked, with_locals=True)


def is_plain_dict(type_: Type) -> bool:
    """Return whether the type is `dict`; a `defaultdict` may gain its keys in another order."""
    return isinstance(type_, MapType) and not type_.frozen and type_.default is None


def is_fallible_search(loop: st.For) -> bool:
    """Return whether the Python tier may run `loop` to its end, to see if some element raises.

    Compiled code does so only while the loop has no order, so it must not be given one.
    """
    effects = block_effects(loop.body)
    return effects.return_literal is not None and not effects.fields and bool(fallible_loops(loop))


class _Marker:
    """Gives the chosen variables the type of an `OrderedDict`."""

    def __init__(self, fields: AbstractSet[str], *, with_locals: bool) -> None:
        self._fields, self._with_locals = fields, with_locals
        self._locals: AbstractSet[str] = frozenset()
        self._functions: dict[int, st.Function] = {}
        """By `id`, so that a shared helper stays shared."""

    def visit(self, node: _T) -> _T:
        return cast("_T", self._rewrite(node))

    def _rewrite(self, node: object) -> object:
        match node:
            case st.Function():
                return self._function(node)
            case Field() | st.FieldPlace() | st.LocalPlace() if self._is_chosen(node):
                return _marked(node)
            case ex.FieldRead() | ex.Local() if self._is_chosen(node):
                return ex.Convert(
                    _marked(node), cast("MapType", node.type), span=node.span, is_implicit=True
                )
            case ex.Keys(table) | ex.MapValues(table) | ex.Items(table):
                return replace(node, operand=self._with_order(table))
            case ex.Removed(table, key):
                return replace(node, operand=self._with_order(table), key=self.visit(key))
            case ex.Quantified(body=body, generators=generators):  # a search, as in the tier
                clauses = tuple(
                    replace(
                        clause,
                        iterable=self._without_order(clause.iterable),
                        conditions=self.visit(clause.conditions),
                    )
                    for clause in generators
                )
                return replace(node, body=self.visit(body), generators=clauses)
            case st.For(iterable=iterable) if is_fallible_search(node) or sees_own_writes(node):
                unordered = self._without_order(iterable)
                return replace(node, iterable=unordered, body=self.visit(node.body))
            case _:
                return map_parts(node, self._rewrite)

    def _function(self, function: st.Function) -> st.Function:
        if id(function) not in self._functions:
            outer = self._locals
            self._locals = _local_dicts(function) if self._with_locals else frozenset()
            self._functions[id(function)] = cast("st.Function", map_parts(function, self._rewrite))
            self._locals = outer
        return self._functions[id(function)]

    def _is_chosen(self, variable: object) -> bool:
        match variable:
            case Field(name) | st.FieldPlace(name) | ex.FieldRead(name):
                return name in self._fields
            case st.LocalPlace(name, type_) | ex.Local(name, type_):
                return name in self._locals and is_plain_dict(type_)
            case _:
                return False

    def _with_order(self, table: Expr) -> Expr:
        source = table
        while isinstance(source, ex.Convert) and is_plain_dict(source.type):  # a copy
            source = source.operand
        return _marked(source) if self._is_chosen(source) else self.visit(table)

    def _without_order(self, iterable: Expr) -> Expr:
        if isinstance(iterable, VIEWS):
            return replace(iterable, operand=self.visit(iterable.operand))
        return self.visit(iterable)


def _marked(variable: _T) -> _T:
    typed = cast("Field", variable)
    return cast("_T", replace(typed, type=replace(cast("MapType", typed.type), is_ordered=True)))


def _local_dicts(function: st.Function) -> set[str]:
    """Return the locals that the function builds as dicts, and that nothing else binds."""
    built, bound = set[str](), set(function.parameter_names)
    for node in walk_function(function):
        match node:
            case st.Assign(st.LocalPlace(name, type_), value) if isinstance(value, _BUILDERS):
                (built if is_plain_dict(type_) else bound).add(name)
            case st.For(targets) | ex.Generator(targets):
                bound.update(targets)
            case ex.Let(name):
                bound.add(name)
            case _:
                pass
    return built - bound


def sees_own_writes(loop: st.For) -> bool:
    """Return whether a loop may write a value that CPython, unlike a list of pairs, reads later."""
    match loop.iterable:
        case ex.Items(ex.FieldRead(name) | ex.Local(name)):
            pass
        case _:
            return False
    own_key = loop.targets[0] if loop.unpack else None
    if own_key in written_locals(loop.body):
        own_key = None
    for node in walk_statements(loop.body):
        match node:
            case st.Assign(st.KeyPlace(_, ex.Local(key)) as place) if (
                key == own_key and place.base == st.root_place(place)
            ):
                pass
            case st.If() | st.For():
                pass
            case _:
                if name in {*written_fields([node]), *written_locals([node])}:
                    return True
    return False
