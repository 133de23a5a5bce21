"""Partial evaluation of a function's `*args` and `**kwargs` for the arguments of one call.

def put(self, *keys, **options):          put(a, ttl=2)      def put(self, keys_0, options_ttl):
    self.set(*keys, options.get("ttl"))        ->                self.set(keys_0, options_ttl)
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Mapping
from copy import copy, deepcopy

from modelcheck.loader.syntax.traversal import (
    all_names,
    bound_names,
    is_name,
    located,
    of_type,
    substitute,
    walk,
)


def specialise(
    definition: ast.FunctionDef,
    call: ast.Call,
    *,
    is_method: bool,
    on_splice: Callable[[], None] | None = None,
) -> tuple[ast.FunctionDef, ast.Call]:
    """Return both with a plain parameter for each argument that `*args` or `**kwargs` takes.

    The names of the new parameters identify the result.  Both are returned as they are if the
    function is not variadic, or assigns such a parameter.  Requires: `call` has no `*` or `**`.
    With `on_splice`, which it then calls, it lists the keywords in `{"type": t, **kwargs}`.
    """
    vararg, kwarg = definition.args.vararg, definition.args.kwarg
    variadic = {parameter.arg for parameter in (vararg, kwarg) if parameter}
    if not variadic:
        return definition, call
    assigned = {*bound_names(walk(*definition.body))}
    if variadic & assigned:
        return definition, call
    taken = {*all_names(definition), *bound_names(walk(definition))}
    definition, call = deepcopy(definition), copy(call)
    signature = definition.args

    def declare(origin: ast.arg, suffix: object, parameters: list[ast.arg]) -> ast.expr:
        separator = "_"
        while any(name.startswith(origin.arg + separator) for name in taken):
            separator += "_"
        name = f"{origin.arg}{separator}{suffix}"
        parameters.append(located(ast.arg(name), origin))
        return located(ast.Name(name, ast.Load()), origin)

    by_name = {parameter.arg for parameter in (*signature.args, *signature.kwonlyargs)}
    if vararg:
        surplus = len(call.args) + is_method - len(signature.posonlyargs) - len(signature.args)
        items = [declare(vararg, index, signature.args) for index in range(surplus)]
        signature.defaults = [] if items else signature.defaults
        uses = (x for x in walk(definition) if is_name(x, vararg.arg))
        _replace(definition, {x: located(ast.Tuple(deepcopy(items), ast.Load()), x) for x in uses})
    if kwarg:
        call.keywords, values = [*map(copy, call.keywords)], dict[str, ast.expr]()
        for keyword in (x for x in call.keywords if x.arg not in by_name):
            values[str(keyword.arg)] = declare(kwarg, keyword.arg, signature.kwonlyargs)
            signature.kw_defaults.append(None)
            keyword.arg = signature.kwonlyargs[-1].arg
        for display in (x for x in of_type(walk(definition), ast.Dict) if x.keys):
            is_spread = display.keys[-1] is None and is_name(display.values[-1], kwarg.arg)
            if is_spread and all_names(definition).count(kwarg.arg) == 1 and on_splice:
                on_splice()
                rest = located(_display(values), display)
                display.keys[-1:], display.values[-1:] = rest.keys, rest.values
        if is_only_read(definition, kwarg.arg, values):
            fold_keywords(definition, kwarg.arg, values)
        else:
            store = ast.Assign([ast.Name(kwarg.arg, ast.Store())], _display(values))
            definition.body.insert(ast.get_docstring(definition) is not None, located(store, kwarg))
    signature.vararg = signature.kwarg = None
    return definition, call


def is_only_read(code: ast.AST, name: str, values: Mapping[str, ast.expr]) -> bool:
    """Return whether `fold_keywords` replaces every use, so that none can modify the dict."""
    return len(_known_reads(code, name, values)) == all_names(code).count(name)


def fold_keywords(code: ast.AST, name: str, values: Mapping[str, ast.expr]) -> None:
    """Replace the reads of the dict `name`, whose items are the constant `values`, in place."""
    reads = _known_reads(code, name, values)
    _replace(code, {old: located(deepcopy(new), old) for old, new in reads.items()})


def _known_reads(
    code: ast.AST, name: str, values: Mapping[str, ast.expr]
) -> dict[ast.AST, ast.expr]:
    folded: dict[ast.AST, ast.expr] = {}
    nodes = walk(code)
    for node in nodes:
        match node:
            case ast.Call(
                ast.Attribute(ast.Name(owner), "get"), [ast.Constant(key), *default], []
            ) if owner == name and len(default) <= 1 and ast.Starred not in map(type, default):
                # Python evaluates the default even if it is not needed.
                if name not in all_names(*default) and key not in values:
                    folded[node] = default[0] if default else ast.Constant(None)
                elif all(_is_literal(part) for part in default):
                    folded[node] = values[str(key)]
            case ast.Subscript(ast.Name(owner), ast.Constant(str(key)), ast.Load()) if (
                owner == name and key in values
            ):
                folded[node] = values[key]
            case ast.Compare(ast.Constant(key), [ast.In() | ast.NotIn() as op], [ast.Name(owner)]):
                if owner == name:
                    folded[node] = ast.Constant((key in values) == isinstance(op, ast.In))
            case ast.Call(ast.Attribute(ast.Name(owner), "items" | "keys" | "values"), [], []) if (
                owner == name
                and not values
                and any(getattr(x, "iter", None) is node for x in nodes)
            ):
                folded[node] = ast.Tuple([], ast.Load())
            case ast.keyword(None, use) if is_name(use, name):
                folded[use] = _display(values)
            case _:
                pass
    return folded


def spread(call: ast.Call) -> ast.Call:
    """Return a call with the items of each display in place of its `*` or `**`."""
    result = ast.copy_location(ast.Call(call.func, [], []), call)
    for argument in (*call.args, *call.keywords):
        match argument:
            case ast.Starred(ast.Tuple(items)):
                result.args += items
            case ast.keyword(None, ast.Dict(keys, items)) if all(
                type(key) is ast.Constant and type(key.value) is str for key in keys
            ):
                result.keywords += (
                    ast.copy_location(ast.keyword(vars(key)["value"], item), argument)
                    for key, item in zip(keys, items, strict=True)
                )
            case ast.keyword():
                result.keywords.append(argument)
            case _:
                result.args.append(argument)
    return result


def _is_literal(node: ast.expr) -> bool:
    return isinstance(node.operand if isinstance(node, ast.UnaryOp) else node, ast.Constant)


def _display(values: Mapping[str, ast.expr]) -> ast.Dict:
    return ast.Dict([*map(ast.Constant, values)], [*values.values()])


def _replace(code: ast.AST, replacements: Mapping[ast.AST, ast.expr]) -> None:
    """Replace nodes in place, and spread the displays that calls then unpack."""
    substitute(code, replacements)
    inserted = {*replacements.values()}
    for call in of_type(walk(code), ast.Call):
        if not inserted.isdisjoint(walk(call)):
            flat = spread(call)
            call.args, call.keywords = flat.args, flat.keywords
