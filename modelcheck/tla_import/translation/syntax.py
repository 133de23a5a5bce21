r"""Build Python syntax trees from templates, and spell TLA+ names and comments in Python.

The other modules import this one as `py`.  It knows nothing of the TLA+ tree.  A template is Python
text with the placeholders `_0` to `_9`.  Trees are substituted, not text, so precedence needs no
care: for `n \in 1..2`, `expr("_0 in _1", item, items)` gives `n in range(1, 3)`.

Some constructors simplify as they build.  `plus` has folded `2 + 1` in that range, `negation` gives
`self.x != 1` for `x # 1`, and `junction` flattens `and` and `or`.

Python's `ast` has no comments.  A comment is therefore a statement that consists of a `Name` whose
text starts with `#`, which `ast.unparse` prints as it is.
"""

from __future__ import annotations

import ast
import builtins
import keyword
import re
import textwrap
from collections.abc import Container, Iterable, Sequence
from functools import partial
from itertools import chain, count
from typing import Final, TypeAlias

from modelcheck.loader.syntax.traversal import substitute_names

Argument: TypeAlias = "ast.expr | int | str | None"

_OPPOSITES: Final[dict[type[ast.cmpop], type[ast.cmpop]]] = {
    ast.Eq: ast.NotEq,
    ast.NotEq: ast.Eq,
    ast.In: ast.NotIn,
    ast.NotIn: ast.In,
    ast.Is: ast.IsNot,
    ast.IsNot: ast.Is,
}
BUILTINS: Final = frozenset({*dir(builtins), "self", "l", "I", "O"})
"""The names that generated code should not bind: builtins, `self`, and those that look like digits.

`fresh_name` avoids them only if its caller passes them as taken, as in `Output.reserved`.
"""


def _argument_for(arguments: Sequence[Argument], node: ast.Name) -> ast.expr:
    if not re.fullmatch(r"_\d", node.id):
        return node
    argument = arguments[int(node.id[1])]
    return argument if isinstance(argument, ast.expr) else constant(argument)


def expr(template: str, *arguments: Argument) -> ast.expr:
    """Return the expression with the arguments in place of `_0`, `_1`...

    An argument that is no tree becomes a constant: a `str` is a string literal, and is not parsed.
    """
    return substitute_names(
        ast.parse(template, mode="eval").body, partial(_argument_for, arguments)
    )


def stmt(template: str, *arguments: Argument) -> ast.stmt:
    return substitute_names(ast.parse(template).body[0], partial(_argument_for, arguments))


def constant(value: int | str | None) -> ast.expr:
    if isinstance(value, int) and value < 0:  # `ast.unparse` would print `-1 ** n`
        return ast.UnaryOp(ast.USub(), ast.Constant(-value))
    return ast.Constant(value)


def name(identifier: str) -> ast.expr:
    return ast.Name(identifier, ast.Load())


def attribute(owner: ast.expr, identifier: str) -> ast.expr:
    return ast.Attribute(owner, identifier, ast.Load())


def call(function: str | ast.expr, /, *arguments: ast.expr, **keywords: ast.expr) -> ast.expr:
    callee = name(function) if isinstance(function, str) else function
    return ast.Call(callee, [*arguments], [ast.keyword(*pair) for pair in keywords.items()])


def tuple_of(items: Iterable[ast.expr]) -> ast.expr:
    return ast.Tuple([*items], ast.Load())


def alternatives(types: Sequence[ast.expr]) -> ast.expr:
    """Return the union `A | B | ...` of at least one type."""
    if len(types) == 1:
        return types[0]
    return expr("_0 | _1", alternatives(types[:-1]), types[-1])


def is_literal(node: ast.expr, value: bool | None) -> bool:
    return isinstance(node, ast.Constant) and node.value is value


def is_same(left: ast.AST, right: ast.AST) -> bool:
    return ast.dump(left) == ast.dump(right)


def mentions(nodes: Iterable[ast.AST], identifier: str) -> bool:
    inner = (node for outer in nodes for node in ast.walk(outer))
    return any(isinstance(node, ast.Name) and node.id == identifier for node in inner)


def has_strings(node: ast.AST, constants: Container[str]) -> bool:
    """Check for a string, or one of these names of strings, that may become a part of the value."""
    match node:
        case ast.Constant(str()):
            return True
        case ast.Name(identifier):
            return identifier in constants
        case ast.Compare() | ast.Attribute() | ast.keyword():
            return False
        case _:
            return any(has_strings(child, constants) for child in ast.iter_child_nodes(node))


def unwrapped(node: ast.expr, constructor: str) -> ast.expr:
    """Return the argument of a call to `constructor`, or else the node."""
    match node:
        case ast.Call(ast.Name(callee), [argument]) if callee == constructor:
            return argument
        case _:
            return node


def any_set(node: ast.expr) -> ast.expr:
    """Return a frozenset as a set display, if that is shorter."""
    inner = unwrapped(node, "frozenset")
    if isinstance(inner, ast.GeneratorExp):
        return ast.SetComp(inner.elt, inner.generators)
    return inner if isinstance(inner, ast.Set | ast.SetComp) else node


def collection(node: ast.expr) -> ast.expr:
    """Return a frozenset as anything that has the same `in` and `len`, such as a range."""
    inner = unwrapped(any_set(node), "frozenset")
    # Of calls, only `range` is known to have both.  Any other, such as `subsets(s)`, stays wrapped.
    return node if isinstance(inner, ast.Call) and not mentions([inner.func], "range") else inner


def negation(node: ast.expr) -> ast.expr:
    """Return `not node`, simplified.  Requires: it is a `bool`, as is any `x` in `not x`."""
    match node:
        case ast.Constant(bool(value)):
            return constant(not value)
        case ast.UnaryOp(ast.Not(), operand):
            return operand
        case ast.Compare(left, [op], rights) if type(op) in _OPPOSITES:
            return ast.Compare(left, [_OPPOSITES[type(op)]()], rights)
        case _:
            return expr("not _0", node)


def junction(op: str, operands: Iterable[ast.expr]) -> ast.expr:
    """Join Booleans by `and` or `or`, leaving out the operands that cannot matter."""
    kind, neutral = (ast.And, True) if op == "and" else (ast.Or, False)
    values: list[ast.expr] = []
    for operand in operands:
        if isinstance(operand, ast.BoolOp) and isinstance(operand.op, kind):
            values += operand.values
        elif not is_literal(operand, neutral):
            values.append(operand)
        if is_literal(operand, not neutral):
            break
    if len(values) > 1:
        return ast.BoolOp(kind(), values)
    return values[0] if values else constant(neutral)


def plus(node: ast.expr, amount: int) -> ast.expr:
    """Return `node + amount`, folded into the node's own constant if it has one."""
    match node:
        case ast.Constant(int(value)):
            return constant(value + amount)
        case ast.BinOp(left, ast.Add() | ast.Sub() as op, ast.Constant(int(value))):
            return plus(left, amount + (value if isinstance(op, ast.Add) else -value))
        case _:
            if amount == 0:
                return node
            return expr("_0 + _1" if amount > 0 else "_0 - _1", node, abs(amount))


def snake_case(text: str) -> str:
    words = re.sub(r"(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z]{2})", "_", text)
    return re.sub(r"[^a-z0-9]+", "_", words.lower()).strip("_")


def camel_case(text: str) -> str:
    words: list[str] = re.findall(r"[A-Za-z0-9]+", text.lower() if text.isupper() else text)
    return "".join(word[0].upper() + word[1:] for word in words)


def fresh_name(wish: str, *taken: Container[str]) -> str:
    """Return an identifier that resembles `wish`, and is in none of the containers."""
    base = re.sub(r"[^A-Za-z0-9]+", "_", wish).strip("_")[:60]
    base = base if base[:1].isalpha() else f"x{base}"
    is_builtin = keyword.iskeyword(base) or base in BUILTINS
    # The candidates are `x`, `x_2`, `x_3`...; for a builtin, `sum`, `sum_`, `sum_3`...
    first_suffixes = ("", "_" if is_builtin else "_2")
    suffixes = chain(first_suffixes, (f"_{number}" for number in count(3)))
    return next(
        candidate
        for candidate in (base + suffix for suffix in suffixes)
        if not keyword.iskeyword(candidate) and not any(candidate in names for names in taken)
    )


def _lines(text: str, width: int) -> list[str]:
    lines = ("".join(filter(str.isprintable, line)) for line in text.expandtabs().splitlines())
    return [part for line in lines for part in textwrap.wrap(line, width) or [""]]


def comment(text: str) -> list[ast.stmt]:
    """Return statements that print as comments, which no tool takes for a directive."""
    text = re.sub(
        r"(?i)\b(fmt|type|ruff|isort|yapf|flake8|coding)\s*:|\b(no)(?=qa)", r"\1\2 -", text
    )
    return [ast.Expr(name(f"# {line}".rstrip())) for line in _lines(text, 78)]


def docstring(text: str) -> list[ast.stmt]:
    lines = _lines(text.strip(), 82)
    ending = "\n" if len(lines) > 1 else ""
    return [ast.Expr(constant("\n".join(lines) + ending))] if lines else []


def quantified(op: str, body: ast.expr, loops: list[ast.comprehension]) -> ast.expr:
    """Return `all` for `forall` and `any` for `exists`, merged with a nested one."""
    function = "all" if op == "forall" else "any"
    if isinstance(inner := unwrapped(body, function), ast.GeneratorExp):
        body, loops = inner.elt, loops + inner.generators
    return call(function, ast.GeneratorExp(body, loops))


def never_completes(body: Sequence[ast.stmt]) -> bool:
    """Check that every path through the statements ends in `require(False)` or `fail(...)`."""
    match body:
        case [*_, ast.Expr(value)]:
            return (
                is_literal(unwrapped(value, "require"), False)
                or unwrapped(value, "fail") is not value
            )
        case [*_, ast.If(_, yes, no)]:
            return never_completes(yes) and never_completes(no)
        case _:
            return False
