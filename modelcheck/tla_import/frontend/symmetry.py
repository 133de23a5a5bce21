r"""Find the sets that a SYMMETRY permutes, by partial evaluation of its definition.

The definition must be a union of `Permutations(S)`.  Names and calls are unfolded, and an IF takes
the branch that the configuration's constants select.  With `Node = {a, b}`, the definition
`IF Cardinality(Node) > 1 THEN Permutations(Node) ELSE {}` permutes `Node`.
"""

from __future__ import annotations

import operator
from collections.abc import Callable, Hashable, Iterator, Mapping
from contextlib import suppress
from typing import Final

from modelcheck.tla_import.frontend.scopes import is_library
from modelcheck.tla_import.tree import Node

_VARIADIC: Final[Mapping[str, Callable[[Iterator[Hashable]], Hashable]]] = {
    "set": frozenset,
    "and": all,
    "or": any,
}
_OPERATORS: Final[Mapping[str, Callable[..., Hashable]]] = {
    "Cardinality": len,
    "not": operator.not_,
    "=": operator.eq,
    "<": operator.lt,
    "<=": operator.le,
    ">": operator.gt,
    ">=": operator.ge,
}
"""With `_VARIADIC`, the operators that a condition may use."""


def permuted_sets(symmetry: Node) -> Iterator[Node | None]:
    """Yield the `S` of each `Permutations(S)` in a union, and `None` for any other part."""
    for part in _leaves(symmetry, "union"):
        if part.op == "set" and not part.args:
            continue
        if part.op != "UNION":
            yield _permuted_set(part)
            continue
        match _reduced(part.args[0]):
            case Node(op="set", args=members):
                for member in members:
                    yield from permuted_sets(member)
            case Node(op="map", args=(domain, body), binders=(bound,)):
                permuted, listed = _permuted_set(_reduced(body)), _reduced(domain)
                is_each_permuted = permuted and permuted.target is bound
                yield from listed.args if is_each_permuted and listed.op == "set" else [None]
            case _:
                yield None


def _leaves(root: Node, op: str) -> list[Node]:
    """Return the distinct operands of nested `op` nodes."""
    stack, seen, leaves = [root], set[Node](), list[Node]()
    while stack:
        if (node := stack.pop()) in seen:
            continue
        seen.add(node)
        if (value := _reduced(node)) is not node:
            stack.append(value)
        elif node.op == op:
            stack += reversed(node.args)
        else:
            leaves.append(node)
    return leaves


def _reduced(node: Node) -> Node:
    """Look through names, calls other than `Permutations`, and each IF that can be decided."""
    while node.op == "ref" and node.target and node.target.value:
        node = node.target.value
    if node.op == "call" and not _permuted_set(node):
        return _reduced(node.args[0])
    if node.op == "if":
        condition, then, otherwise = node.args
        with suppress(KeyError, TypeError):
            return _reduced(then if _value(condition) else otherwise)
    return node


def _value(node: Node) -> Hashable:
    """Evaluate a constant.  Raises: `KeyError` for another operator, `TypeError` if ill-typed."""
    node = _reduced(node)
    if node.op in {"literal", "model_value"}:
        return node.value if node.op == "literal" else (node.op, node.value)
    operands = map(_value, node.args)
    if node.op in _VARIADIC:
        return _VARIADIC[node.op](operands)
    return _OPERATORS[node.op](*operands)  # pyright: ignore[reportArgumentType]


def _permuted_set(node: Node) -> Node | None:
    """Return the `S` of `Permutations(S)`, under the name that the outermost caller gives it."""
    if not (node.target and node.target.name == "Permutations" and is_library(node.target.span)):
        return None
    argument = node.binders[0].value
    while argument and argument.target and argument.target.kind == "parameter":
        argument = argument.target.value
    return argument
