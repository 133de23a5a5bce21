"""The string pool: the finite set of strings that a spec can reach.

No IR operation makes a new string, so every string at run time occurs in a constant or in a
`Literal` type.  Back ends therefore treat `str` as an enum whose members are the pool.

An operation on strings is a table that CPython fills during lowering, until the pool is stable.
CPython may still use an input without an entry, since a field can leave its bounds within a step,
and `--for-all` has the bounds of one size.  The native engine then takes the slow path, and
`mc bmc` switches to explicit search.  A proof or a recheck counts only if `evaluation`, or a
separate induction, shows that no lookup misses.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import cast

from modelcheck.ir.expr import Constant, Literal
from modelcheck.ir.graph_search import breadth_first
from modelcheck.ir.module import Module, Typed
from modelcheck.ir.traversal import part_names, rewrite_with_types
from modelcheck.ir.types import STR, StrType
from modelcheck.ir.values import scalars_in


def string_pool(modules: Iterable[Module]) -> tuple[str, ...]:
    """Return the sorted strings in the modules' code and types; none if no type has strings."""
    strings: set[str] = set()
    has_strings = False
    for node in breadth_first(modules, _parts, key=id):
        if isinstance(node, StrType):
            has_strings = True
            strings.update(node.members)
        elif isinstance(node, Literal | Constant):
            strings.update(part for part in scalars_in(node.value) if isinstance(part, str))
    return tuple(sorted(strings or [""])) if has_strings else ()  # a type is never empty


def resolve_strings(module: Typed, pool: tuple[str, ...]) -> Typed:
    """Return `module` with the strings of `pool` as the members of each `str` type."""
    resolved = StrType(members=pool)
    if not pool:
        return module
    return rewrite_with_types(module, lambda part: resolved if part == STR else part)


def _parts(node: object) -> Sequence[object]:
    """Return the items of a tuple or the fields of a dataclass."""
    if type(node) is tuple:
        return cast("tuple[object, ...]", node)
    return [getattr(node, name) for name in part_names(type(node))]
